/* edge_cluster_test.c: administrative requests become ops. */
#include "edge_client.h"

static struct client client;

static bool send_json(const char *line, const char *body)
{
    char fields[64];

    snprintf(fields, sizeof fields, "Content-Length: %zu\r\n", strlen(body));
    return client_ask(&client, line, fields) || client_send(&client, body);
}

TEST(test_lists)
{
    client_open(&client, NULL);
    assert_true(send_json("PUT /v1/self/block", "{\"peers\":[\"peer-2\",\"9c41b07e\"]}"));
    assert_int_equal(client.op.kind, OP_BLOCK);
    assert_slice(client.op.block.peers, "peer-2,9c41b07e");
    assert_true(send_json("PUT /v1/self/block", "{\"peers\":[]}"));
    assert_int_equal(client.op.block.peers.size, 0);
    assert_true(client_ask(&client, "DELETE /v1/self/block", ""));
    assert_int_equal(client.op.block.peers.size, 0);
    assert_true(send_json("POST /v1/cluster/join", "{\"seeds\":[\"[::1]:18001\",\"n2\"]}"));
    assert_int_equal(client.op.kind, OP_JOIN);
    assert_slice(client.op.join.seeds, "[::1]:18001,n2");
    client_close(&client);
}

#define AN_ID "70451163390b682c70451163390b682c70451163390b682c70451163390b682c"

TEST(test_forget_and_drain)
{
    client_open(&client, NULL);
    assert_false(client_ask(&client, "DELETE /v1/members/" AN_ID, ""));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    assert_false(client_ask(&client, "DELETE /v1/members/peer-1?confirm=peer-1", ""));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    assert_true(client_ask(&client, "DELETE /v1/members/" AN_ID "?confirm=" AN_ID, ""));
    assert_int_equal(client.op.kind, OP_FORGET);
    assert_int_equal(client.op.forget.id.size, NODE_ID_SIZE);
    assert_int_equal(client.op.forget.id.data[1], 0x45);
    assert_true(client_ask(&client, "POST /v1/self/drain", "Content-Length: 0\r\n"));
    assert_int_equal(client.op.kind, OP_DRAIN);
    assert_true(client.op.drain.is_enabled);
    assert_true(client_ask(&client, "DELETE /v1/self/drain", ""));
    assert_false(client.op.drain.is_enabled);
    client_close(&client);
}

TEST(test_rejoin)
{
    struct result result = {.kind = OP_REJOIN, .status = STATUS_CONFLICT};

    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/self/rejoin", "Content-Length: 0\r\n"));
    assert_int_equal(client.op.kind, OP_REJOIN);
    client_reply(&client, &result);
    assert_has(client_take(&client), "no other peer is alive, and there are no seeds");
    assert_true(client_ask(&client, "POST /v1/self/rejoin", "Content-Length: 0\r\n"));
    result.status = STATUS_OK;
    client_reply(&client, &result);
    assert_has(client_take(&client), "HTTP/1.1 202 ");
    client_close(&client);
}

TEST(test_invite)
{
    struct result result = {.kind = OP_JOIN, .status = STATUS_FOREIGN};

    client_open(&client, NULL);
    assert_true(send_json("POST /v1/cluster/join", "{\"token\":\"gossamer_AbC-_9\"}"));
    assert_slice(client.op.join.seeds, "gossamer_AbC-_9");
    client_reply(&client, &result);
    assert_has(client_take(&client), "/problems/already-clustered");
    assert_false(send_json("POST /v1/cluster/join", "{\"token\":\"n2\"}"));
    assert_has(client_take(&client), "HTTP/1.1 400 ");
    client_close(&client);
}

TEST(test_bad_lists)
{
    static const char *const bad[] = {"{}",
                                      "{\"seeds\":[]}",
                                      "{\"seeds\":\"a\"}",
                                      "{\"seeds\":[\"a b\"]}",
                                      "{\"seeds\":[\"\"]}",
                                      "{\"seeds\":[\"a\"],\"x\":1}",
                                      "{\"seeds\":[null]}",
                                      "nonsense"};

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(send_json("POST /v1/cluster/join", bad[i]));
        assert_has(client_take(&client), "HTTP/1.1 400 ");
    }
    client_close(&client);
}

TEST(test_lookups)
{
    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/ring/lookup?ns=a&key=b%2Fc&verify=true", ""));
    assert_true(client.op.kv.is_verify);
    assert_slice(client.op.ns, "a");
    assert_slice(client.op.key, "b/c");
    assert_true(client_ask(&client,
                           "GET /v1/overlay/lookup?id="
                           "00ff00ff00ff00ff00ff00ff00ff00ff00ff00ff00ff00ff00ff00ff00ff00ff",
                           ""));
    assert_int_equal(client.op.overlay.id.size, 32);
    assert_memory_equal(client.op.overlay.id.data, "\0\xff\0\xff", 4);
    assert_int_equal(client.op.ns.size, 0);
    client_close(&client);
}
