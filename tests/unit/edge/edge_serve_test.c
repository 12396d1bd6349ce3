/* edge_serve_test.c: bodies of requests, and what clients hear meanwhile. */
#include "edge_client.h"
#include "api/edge_api_impl.h"

#define GET_KEY "GET /v1/kv/app/k HTTP/1.1\r\nHost: localhost\r\n\r\n"
static const struct result MISSING = {.kind = OP_GET, .status = STATUS_MISSING};

TEST(test_end_of_input_inside_a_body)
{
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "PUT /v1/kv/app/k", "Content-Length: 9\r\n"));
    edge_conn_end(client.conn);
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

TEST(test_continue_waits_for_earlier_answers)
{
    struct client client;
    uint32_t slot;

    client_open(&client, NULL);
    assert_true(client_send(&client, GET_KEY));
    slot = client.slot;
    assert_false(client_pipeline(&client, "PUT /v1/kv/app/k",
                                 "Expect: 100-continue\r\nContent-Length: 2\r\n"));
    assert_int_equal(edge_conn_output(client.conn).size, 0);
    edge_conn_reply(client.conn, slot, 0, &MISSING);
    assert_false(client_send(&client, ""));
    assert_has(client_take(&client), "HTTP/1.1 100 Continue\r\n\r\n");
    assert_true(client_send(&client, "hi"));
    assert_slice(client.op.kv.body, "hi");
    client_close(&client);
}

/* Returns whether `second` begins while `first` is in flight. If not, it must begin afterwards. */
static bool overlaps(const char *first, const char *second)
{
    struct client client;
    bool is_parallel;

    client_open(&client, NULL);
    assert_true(client_ask(&client, first, ""));
    is_parallel = client_pipeline(&client, second, "");
    if (!is_parallel) {
        assert_int_equal(edge_conn_deadline(client.conn), INSTANT_NEVER);
        client_reply(&client, &(struct result){.kind = client.op.kind, .status = STATUS_OVERLOAD});
        assert_true(client_send(&client, ""));
    }
    client_close(&client);
    return is_parallel;
}

TEST(test_pipelined_requests_take_effect_in_order)
{
    assert_false(overlaps("PUT /v1/kv/app/a", "GET /v1/kv/app/a"));
    assert_false(overlaps("PUT /v1/kv/app/a", "PUT /v1/kv/app/b"));
    assert_false(overlaps("GET /v1/kv/app/a", "DELETE /v1/kv/app/a"));
    assert_false(overlaps("GET /v1/kv/strong/a", "GET /v1/kv/strong/b"));
    assert_false(overlaps("GET /v1/kv/strong", "GET /v1/kv/strong/b"));
    assert_true(overlaps("GET /v1/kv/app/a", "GET /v1/kv/app/b"));
}

TEST(test_end_of_input_keeps_requests_that_wait)
{
    const struct result stored = {.kind = OP_PUT};
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "PUT /v1/kv/app/a", ""));
    assert_false(client_pipeline(&client, "PUT /v1/kv/app/b", ""));
    edge_conn_end(client.conn);
    client_reply(&client, &stored);
    assert_false(edge_conn_wants_read(client.conn));
    assert_true(client_send(&client, ""));
    assert_slice(client.op.key, "b");
    client_reply(&client, &stored);
    assert_false(client_send(&client, ""));
    assert_has(strstr(client_take(&client), "HTTP/1.1 20") + 1, "HTTP/1.1 20");
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}
