/* etcd_reply_test.c: errors as clients tell them apart. */
#include "etcd_client.h"

static struct etcd etcd;

FIXTURE(setup)
{
    etcd_open(&etcd);
    return 0;
}

FIXTURE(teardown)
{
    etcd_close(&etcd);
    return 0;
}

/* Never a success without `succeeded`: that would read as "somebody else is the leader". */
TEST_ANEW(test_what_cannot_be_done_now)
{
    const char *reply;

    etcd.status = STATUS_OVERLOAD;
    reply = etcd_post(&etcd, "/v3/kv/txn", "{}");
    assert_has(reply, "HTTP/1.1 503 ");
    assert_has(reply, "{\"error\":\"etcdserver: no leader\","
                      "\"message\":\"etcdserver: no leader\",\"code\":14}");
}

TEST_ANEW(test_full_disks)
{
    etcd.status = STATUS_NO_SPACE;
    assert_has(etcd_post(&etcd, "/v3/kv/txn", "{}"), "database space exceeded: the disks are full");
}

/* The connection ends: clients then ask another peer, which may see more owners. */
TEST_ANEW(test_too_few_owners)
{
    etcd.status = STATUS_UNREACHABLE;
    assert_string_equal(etcd_post(&etcd, "/v3/kv/txn", "{}"), "");
    assert_true(edge_conn_wants_close(etcd.client.conn));
}

TEST_ANEW(test_an_unknown_outcome)
{
    const struct result result = {
        .kind = OP_UPDATE, .status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN};

    etcd_fill(&etcd, "YQ==", "MQ==");
    assert_false(client_ask(&etcd.client, "POST /v3/kv/put", "Content-Length: 14\r\n"));
    assert_true(client_send(&etcd.client, "{\"key\":\"YQ==\"}"));
    client_reply(&etcd.client, &result);
    assert_string_equal(client_take(&etcd.client), "");
    assert_true(edge_conn_wants_close(etcd.client.conn));
}

TEST_ANEW(test_a_key_that_is_no_table)
{
    const char *reply;

    etcd.status = STATUS_TYPE;
    reply = etcd_post(&etcd, "/v3/kv/put", "{\"key\":\"YQ==\"}");
    assert_has(reply, "HTTP/1.1 412 ");
    assert_has(reply, "holds other data");
}

TEST_ANEW(test_what_is_zero_is_left_out)
{
    json_t *json;

    etcd_fill(&etcd, "YQ==", "");
    json = etcd_json(&etcd, "/v3/kv/range", "{\"key\":\"YQ==\"}");
    assert_etcd(json, "kvs.0.key", "YQ==");
    assert_etcd(json, "kvs.0.value", NULL);
    assert_etcd(json, "kvs.0.lease", NULL);
    assert_null(json_object_get(json, "more"));
    json_decref(json);
}
