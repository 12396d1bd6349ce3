/* edge_route_test.c: the table as clients see it. */
#include "edge_client.h"

static void expect(const char *line, const char *status, const char *part)
{
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_false(client_ask(&client, line, ""));
    reply = client_take(&client);
    assert_has(reply, status);
    assert_has(reply, part);
    client_close(&client);
}

TEST(test_unknown_and_reserved)
{
    expect("GET /v1", " 404 ", "not-found");
    expect("GET /v1/kv", " 404 ", "not-found");
    expect("GET /v1/query", " 501 ", "not-implemented");
    expect("PATCH /v1/jobs/1", " 404 ", "not-found");
    expect("POST /v1/cluster/else", " 501 ", "not-implemented");
}

TEST(test_a_request_after_its_deadline_is_refused)
{
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "DELETE /v1/kv/app/k", "Gossamer-Deadline: soon\r\n"));
    assert_has(client_take(&client), " 400 ");
    assert_false(
        client_ask(&client, "PUT /v1/files/app/k", "Gossamer-Deadline: 1795257599999\r\n"));
    assert_has(client_take(&client), " 408 ");
    assert_false(client_ask(&client, "PUT /v1/kv/app/k",
                            "Gossamer-Deadline: 1795257600000\r\nContent-Length: 1\r\n"));
    edge_set_wall(client.edge, CLIENT_WALL_MS + 1);
    assert_false(client_send(&client, "v"));
    assert_has(client_take(&client), "\"outcome\":\"not-stored\"");
    edge_set_wall_status(client.edge, STATUS_INCOMPLETE, CLIENT_WALL_MS + 6000); /* a VM resumes */
    assert_false(
        client_ask(&client, "DELETE /v1/kv/app/k", "Gossamer-Deadline: 1795257600001\r\n"));
    assert_has(client_take(&client), " 408 ");
    edge_set_wall_status(client.edge, STATUS_OK, CLIENT_WALL_MS + 6000);
    assert_true(client_ask(&client, "DELETE /v1/kv/app/k", "Gossamer-Deadline: 1795257600001\r\n"));
    client_close(&client);
    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/kv/app/k", "Gossamer-Deadline: 1795257630000\r\n"));
    assert_int_equal(client.op.timeout_ms, 2000);
    client_close(&client);
}

TEST(test_an_idempotency_key_may_apply_only_to_strong_keys)
{
    static const char field[] = "Gossamer-Strong-Idempotency-Key: a\r\n";
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "DELETE /v1/kv/strong/k", field));
    assert_int_equal(client.op.idempotency.size, 1);
    assert_true(client_ask(&client, "DELETE /v1/kv/app/k", field));
    assert_int_equal(client.op.idempotency.size, 0);
    client_close(&client);
}

TEST(test_methods)
{
    expect("POST /v1/kv/app/k", " 405 ", "Allow: GET, HEAD, PUT, DELETE, OPTIONS\r\n");
    expect("POST /v1/kv/app/k", " 405 ", "use PUT to store a body");
    expect("PUT /livez", " 405 ", "Allow: GET, HEAD, OPTIONS\r\n");
    expect("GET /v1/cluster/leave", " 405 ", "Allow: POST, OPTIONS\r\n");
    expect("OPTIONS /v1/kv/app", " 204 ", "Allow: GET, HEAD, POST, DELETE, OPTIONS\r\n");
    expect("OPTIONS /nowhere", " 404 ", "not-found");
}

TEST(test_every_op_has_a_route)
{
    static const struct {
        const char *line;
        enum op_kind kind;
    } rows[] = {
        {"GET /v1/kv/a/b", OP_GET},
        {"HEAD /v1/kv/a/b", OP_GET},
        {"PUT /v1/kv/a/b", OP_PUT},
        {"DELETE /v1/kv/a/b", OP_DELETE},
        {"POST /v1/kv/a", OP_PUT},
        {"GET /v1/kv/a", OP_LIST},
        {"GET /v1/self", OP_SELF},
        {"GET /v1/members", OP_MEMBERS},
        {"GET /v1/members/x", OP_MEMBERS},
        {"GET /v1/rtt", OP_MEMBERS},
        {"GET /v1/cluster", OP_CLUSTER},
        {"GET /readyz", OP_READY},
        {"GET /metrics", OP_METRICS},
        {"DELETE /v1/self/block", OP_BLOCK},
        {"POST /v1/cluster/leave", OP_LEAVE},
        {"POST /v1/backup", OP_SCAN},
        {"POST /v1/restore", OP_RESTORE},
        {"GET /v1/ring/lookup?ns=a&key=b", OP_LOOKUP},
        {"GET /v1/overlay/lookup?ns=a&key=b", OP_OVERLAY},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct client client;

        client_open(&client, NULL);
        assert_true(client_ask(&client, rows[i].line, ""));
        assert_int_equal(client.op.kind, rows[i].kind);
        client_close(&client);
    }
}

/* Browsers never send a segment of dots. */
TEST(test_keys_of_dots)
{
    static const struct {
        const char *line, *key;
        enum op_kind kind;
    } rows[] = {
        {"GET /v1/kv/app%2F..", "..", OP_GET},     {"PUT /v1/kv/app%2f.", ".", OP_PUT},
        {"DELETE /v1/kv/app%2F.", ".", OP_DELETE}, {"GET /v1/kv/app/%2F..", "/..", OP_GET},
        {"GET /v1/kv/app/b%2F..", "b/..", OP_GET},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct client client;

        client_open(&client, NULL);
        assert_true(client_ask(&client, rows[i].line, ""));
        assert_int_equal(client.op.kind, rows[i].kind);
        assert_slice(client.op.ns, "app");
        assert_slice(client.op.key, rows[i].key);
        client_close(&client);
    }
    expect("GET /v1/kv/app%2Fb", " 400 ", "a namespace name must");
    expect("GET /v1/kv/%2F..", " 400 ", "a namespace name must");
    expect("GET /v1/kv/app%2F...", " 400 ", "a namespace name must");
}
