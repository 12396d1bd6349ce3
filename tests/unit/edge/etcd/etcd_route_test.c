/* etcd_route_test.c: which routes there are, and who may take them. */
#include "etcd_client.h"

static struct etcd etcd;

FIXTURE(setup)
{
    etcd_open_with(&etcd, "secret");
    return 0;
}

FIXTURE(teardown)
{
    etcd_close(&etcd);
    return 0;
}

TEST_ANEW(test_routes_that_need_a_token)
{
    static const char *const paths[] = {"kv/range",           "kv/put",
                                        "kv/deleterange",     "kv/txn",
                                        "kv/compaction",      "watch",
                                        "lease/grant",        "lease/keepalive",
                                        "lease/revoke",       "lease/leases",
                                        "lease/timetolive",   "kv/lease/revoke",
                                        "kv/lease/leases",    "maintenance/status",
                                        "kv/lease/timetolive"};
    char path[64];

    for (unsigned i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        (void)snprintf(path, sizeof path, "/v3/%s", paths[i]);
        assert_has(etcd_post(&etcd, path, "{}"), "HTTP/1.1 401 ");
    }
}

/* Clients ask for these before they have one. */
TEST_ANEW(test_routes_that_need_none)
{
    assert_false(client_ask(&etcd.client, "GET /version", ""));
    assert_has(client_take(&etcd.client), "HTTP/1.1 200 ");
    assert_true(client_ask(&etcd.client, "POST /v3/cluster/member/list", ""));
}

TEST_ANEW(test_what_is_not_there)
{
    const char *reply = etcd_post(&etcd, "/v3/kv/nothing", "{}");

    assert_has(reply, "HTTP/1.1 404 ");
    assert_has(reply, "\"error\":\"there is no such route\"");
    assert_false(client_ask(&etcd.client, "GET /v3/kv/range", ""));
    assert_has(client_take(&etcd.client), "HTTP/1.1 405 ");
    assert_false(client_ask(&etcd.client, "GET /v1/kv/a/b", "")); /* Gossamer's own */
    assert_has(client_take(&etcd.client), "HTTP/1.1 404 ");
}
