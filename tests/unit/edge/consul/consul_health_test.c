/* consul_health_test.c: what a query chooses, and what it refuses. */
#include "conn/edge_conn.h"
#include "consul_client.h"

static struct consul consul;

FIXTURE(setup)
{
    consul_open(&consul);
    consul_add(&consul, HOME, 0, WEB1);
    consul_add(&consul, OTHER, 0, WEB2);
    consul_add(&consul, OTHER, 0, "{\"Name\":\"db\",\"Port\":5432}");
    return 0;
}

FIXTURE(teardown)
{
    consul_close(&consul);
    return 0;
}

TEST(test_what_is_asked_for)
{
    consul_counts(&consul, "/v1/health/service/web?passing=false", 2);
    consul_counts(&consul, "/v1/health/service/web?passing", 1);
    consul_counts(&consul, "/v1/health/service/web?passing=1&tag=v2", 1);
    consul_counts(&consul, "/v1/health/service/web?tag=v1&tag=blue", 1);
    consul_counts(&consul, "/v1/health/service/web?tag=v1&tag=green", 0);
    consul_counts(&consul, "/v1/health/service/web?node-meta=a:b", 0);
    consul_counts(&consul, "/v1/health/service/nobody", 0);
    consul_counts(&consul, "/v1/health/service/web?dc=dc1&filter=Service.Meta.env%20%3D%3D%20prod",
                  1);
    consul_counts(&consul, "/v1/health/service/web?filter=Checks.Type+%3D%3D+grpc", 0);
    consul_counts(&consul, "/v1/health/service/web?filter=Checks.Status+%3D%3D+%22critical%22", 1);
    consul_counts(&consul, "/v1/health/checks/web", 2);
    consul_counts(&consul, "/v1/health/state/any", 4); /* two peers, two checks */
    consul_counts(&consul, "/v1/health/state/critical", 1);
    consul_counts(&consul, "/v1/health/node/peer-2", 2);
    consul_counts(&consul, "/v1/health/node/peer-9", 0);
}

static bool is_isolated(void *context)
{
    (void)context;
    return true;
}

TEST(test_a_peer_without_a_majority_does_not_claim_to_be_current)
{
    consul_counts(&consul, "/v1/health/service/web?consistent", 2);
    consul.client.edge->config.isolated = is_isolated;
    assert_true(client_ask(&consul.client, "GET /v1/health/service/web", ""));
    assert_has(consul_done(&consul, STATUS_OK), "X-Consul-KnownLeader: false");
    assert_true(client_ask(&consul.client, "GET /v1/health/service/web?consistent", ""));
    assert_has(consul_done(&consul, STATUS_OK), " 503 ");
    consul.client.edge->config.isolated = NULL;
}

static const char *without_a_cell(const char *line)
{
    assert_true(client_ask(&consul.client, line, ""));
    assert_true(consul.client.op.service.is_global);
    client_reply(&consul.client, &(struct result){.kind = OP_SERVICE, .lacks_cell = true});
    return client_take(&consul.client);
}

TEST(test_a_listing_that_lacks_a_cell_needs_stale)
{
    assert_has(without_a_cell("GET /v1/health/service/web"), " 200 ");
    assert_has(without_a_cell("GET /v1/health/service/web?consistent"), " 503 ");
    assert_has(without_a_cell("GET /v1/catalog/services"), "another cell");
    assert_has(without_a_cell("GET /v1/catalog/services?stale"), " 200 ");
    assert_true(client_ask(&consul.client, "GET /v1/agent/services", ""));
    assert_false(consul.client.op.service.is_global);
    (void)consul_done(&consul, STATUS_OK);
}

TEST(test_a_removed_peer_is_not_a_failed_node)
{
    struct catalog_peer peer = {.id8 = 77, .name = {.text = "gone", .size = 4}};

    for (unsigned listed = 2; listed-- > 0; peer.is_removed = true) {
        assert_true(catalog_meet(consul.catalog, &peer));
        consul_counts(&consul, "/v1/health/node/gone", listed);
        consul_counts(&consul, "/v1/health/state/critical", 1 + listed);
        consul_counts(&consul, "/v1/catalog/nodes", 2 + listed);
        consul_counts(&consul, "/v1/agent/members", 2 + listed);
    }
}

TEST(test_a_name_means_the_live_peer_and_not_one_that_it_replaced)
{
    consul_meet(&consul, 1, false); /* an earlier peer-2, whose id sorts first */
    consul_counts(&consul, "/v1/health/node/peer-2", 2);
    consul_counts(&consul, "/v1/health/state/critical", 1);
    consul_counts(&consul, "/v1/catalog/nodes", 2);
    consul_counts(&consul, "/v1/agent/members", 2);
    consul_add(&consul, 1, 0, "{\"Name\":\"stale\",\"Port\":1,\"Check\":{\"TTL\":\"9s\"}}");
    consul_counts(&consul, "/v1/health/state/critical", 2);
    assert_true(consul_send(&consul, "PUT /v1/catalog/deregister",
                            "{\"Node\":\"peer-2\",\"ServiceID\":\"stale\"}"));
    assert_int_equal(consul.client.op.service.home, 1);
    assert_has(consul_done(&consul, STATUS_OK), " 200 ");
}

TEST(test_what_is_refused)
{
    static const char *const bad[][2] = {
        {"GET /v1/health/service/web?passing=maybe", "passing"},
        {"GET /v1/health/service/web?index=x", "index"},
        {"GET /v1/health/service/web?wait=5", "wait"},
        {"GET /v1/health/service/web?dc=dc2", "No path to datacenter"},
        {"GET /v1/health/service/web?filter=Name+%3D%3D+web", "no field Name"},
    };

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        const char *reply;

        assert_false(client_ask(&consul.client, bad[i][0], ""));
        reply = client_take(&consul.client);
        assert_has(reply, "HTTP/1.1 400 ");
        assert_has(reply, bad[i][1]);
    }
}

TEST_FILE(setup, teardown);
