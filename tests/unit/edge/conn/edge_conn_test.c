/* edge_conn_test.c: order, back-pressure and the end of a connection. */
#include "api/edge_api_impl.h"
#include "bounds.h"
#include "edge_client.h"

#define GET_KEY "GET /v1/kv/app/k HTTP/1.1\r\nHost: localhost\r\n\r\n"
#define LIVE "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"
static const struct result MISSING = {.kind = OP_GET, .status = STATUS_MISSING};

TEST(test_answers_leave_in_order)
{
    struct client client;
    struct op op;
    uint32_t slots[2];
    const char *text;

    client_open(&client, NULL);
    assert_int_equal(edge_conn_receive(client.conn, 0, slice_text(GET_KEY LIVE GET_KEY LIVE)), 0);
    assert_true(edge_conn_next(client.conn, &op, &slots[0]));
    assert_true(edge_conn_next(client.conn, &op, &slots[1]));
    assert_false(edge_conn_next(client.conn, &op, &client.slot));
    assert_int_equal(edge_conn_pending(client.conn), 2);
    edge_conn_reply(client.conn, slots[1], 0, &MISSING);
    assert_int_equal(edge_conn_output(client.conn).size, 0);
    edge_conn_reply(client.conn, slots[0], 0, &MISSING);
    text = strstr(client_take(&client), "404");
    text = strstr(text + 3, "HTTP/1.1 200");
    text = strstr(text + 3, "HTTP/1.1 404");
    assert_non_null(strstr(text + 3, "HTTP/1.1 200"));
    assert_int_equal(edge_conn_pending(client.conn), 0);
    client_close(&client);
}

TEST(test_slices_of_an_op_live_until_its_answer)
{
    struct client client;
    struct op first, other;
    uint32_t slot, slots[40];

    client_open(&client, NULL);
    assert_true(client_send(&client, GET_KEY));
    first = client.op;
    slot = client.slot;
    for (unsigned i = 0; i < 40; i++) {
        assert_int_equal(edge_conn_receive(client.conn, 0, slice_text(GET_KEY)), STATUS_OK);
        assert_true(edge_conn_next(client.conn, &other, &slots[i]));
    }
    assert_slice(first.key, "k");
    edge_conn_reply(client.conn, slot, 0, &MISSING);
    for (unsigned i = 40; i > 0; i--)
        edge_conn_reply(client.conn, slots[i - 1], 0, &MISSING);
    client_close(&client);
}

TEST(test_pipeline_is_bounded)
{
    struct client client;
    struct op op;
    uint32_t slot, first = 0;
    unsigned count = 0;

    client_open(&client, NULL);
    for (unsigned i = 0; i < EDGE_PIPELINE_MAX + 5; i++)
        assert_int_equal(edge_conn_receive(client.conn, 0, slice_text(GET_KEY)), STATUS_OK);
    while (edge_conn_next(client.conn, &op, &slot))
        first = count++ ? first : slot;
    assert_int_equal(count, EDGE_PIPELINE_MAX);
    assert_false(edge_conn_wants_read(client.conn));
    assert_int_equal(edge_conn_deadline(client.conn), INSTANT_NEVER); /* not the client's fault */
    edge_conn_reply(client.conn, first, 0, &MISSING);
    assert_true(edge_conn_wants_read(client.conn));
    assert_true(edge_conn_next(client.conn, &op, &slot));
    client_close(&client);
}

TEST(test_unsent_output_stops_reading)
{
    static uint8_t value[EDGE_OUTPUT_HIGH + 1];
    struct result_value values = {.etag = 1, .body = {value, sizeof value}, .size = sizeof value};
    struct client client;
    struct op op;
    uint32_t slot;

    client_open(&client, NULL);
    assert_true(client_send(&client, GET_KEY));
    assert_int_equal(edge_conn_receive(client.conn, 0, slice_text(GET_KEY)), STATUS_OK);
    client_reply(&client, &(struct result){.kind = OP_GET, .value_count = 1, .values = &values});
    assert_false(edge_conn_wants_read(client.conn));
    assert_false(edge_conn_next(client.conn, &op, &slot));
    while (edge_conn_output(client.conn).size)
        edge_conn_sent(client.conn, (edge_conn_output(client.conn).size + 1) / 2);
    assert_true(edge_conn_wants_read(client.conn));
    assert_true(edge_conn_next(client.conn, &op, &slot));
    client_close(&client);
}

TEST(test_end_of_input_answers_what_was_asked)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_send(&client, GET_KEY));
    edge_conn_end(client.conn);
    assert_false(edge_conn_wants_close(client.conn));
    client_reply(&client, &MISSING);
    assert_has(client_take(&client), "404");
    assert_true(edge_conn_wants_close(client.conn));
    client_close(&client);
}

/* Who has nothing to say leaves its buffers to others; half a head is something. */
TEST(test_idle_connections_hold_no_buffers)
{
    struct edge_conn *other;
    struct client client;
    struct op op;
    uint32_t slot;

    client_open(&client, NULL);
    other = edge_conn_new(client.edge, LISTENER_HTTP, true, 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(client_send(&client, GET_KEY));
        client_reply(&client, &MISSING);
        assert_int_equal(client.edge->spare_count, 0);
        assert_has(client_take(&client), "404");
        assert_int_equal(client.edge->spare_count, 1);
    }
    assert_int_equal(edge_conn_receive(other, 0, slice_text("GET /v1/kv/app/mine HT")), STATUS_OK);
    assert_int_equal(client.edge->spare_count, 0);
    assert_false(edge_conn_next(other, &op, &slot));
    edge_conn_sent(other, 0);
    assert_true(client_send(&client, GET_KEY));
    assert_int_equal(edge_conn_receive(other, 0, slice_text("TP/1.1\r\nHost: localhost\r\n\r\n")),
                     STATUS_OK);
    assert_true(edge_conn_next(other, &op, &slot));
    assert_slice(op.key, "mine");
    assert_slice(client.op.key, "k");
    edge_conn_delete(other);
    client_close(&client);
}

TEST(test_a_client_over_the_limit_gets_one_refusal)
{
    struct client client;

    client_open(&client, NULL);
    edge_conn_over_limit(client.conn, "too many clients");
    assert_false(client_ask(&client, "GET /v1/kv/n/k", ""));
    assert_has(client_take(&client), "too many clients");
    client_close(&client);
}

TEST(test_a_peer_that_is_stopping_asks_clients_to_disconnect)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/kv/n/k", ""));
    assert_false(edge_conn_is_polling(client.conn, client.slot) ||
                 edge_conn_is_uploading(client.conn));
    edge_leave(client.edge);
    client_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING});
    assert_has(client_take(&client), "Connection: close\r\n");
    client_close(&client);
}
