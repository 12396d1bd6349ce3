/* edge_trace_test.c: which trace a request belongs to, and what its reply says of the time. */
#include "edge_client.h"

/* Sends a traceparent with a request that is refused, and returns the reply. */
static const char *refused(const char *parent)
{
    static char reply[65536];
    struct client client;
    char field[200];

    client_open(&client, NULL);
    snprintf(field, sizeof field, "traceparent: %s\r\n", parent);
    assert_false(client_ask(&client, "GET /nowhere", field));
    snprintf(reply, sizeof reply, "%s", client_take(&client));
    client_close(&client);
    return reply;
}

TEST(test_trace_id)
{
    assert_has(refused("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"),
               "\"trace_id\":\"4bf92f3577b34da6a3ce929d0e0e4736\"");
    assert_lacks(refused("00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01"), "4bf92f3577");
    assert_lacks(refused("00-00000000000000000000000000000000-00f067aa0ba902b7-01"), "0000000000");
    assert_has(refused("01-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"), "4bf92f3577");
    assert_lacks(refused("ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"), "4bf92f3577");
}

static struct hash16 trace; /* of the op that went out */
static struct route_hop hops[3];
static uint8_t hop_count;

/* Asks to delete, is answered 1,234 us later, and returns the reply. */
static const char *traced(const char *target, const char *fields)
{
    struct result result = {
        .kind = OP_DELETE, .acks = 2, .total = 3, .route_count = hop_count, .route = hops};
    static char reply[65536];
    struct client client;
    char text[400];

    client_open(&client, NULL);
    snprintf(text, sizeof text, "DELETE %s HTTP/1.1\r\nHost: localhost\r\n%s\r\n", target, fields);
    assert_int_equal(edge_conn_receive(client.conn, 1000, slice_text(text)), STATUS_OK);
    if (edge_conn_next(client.conn, &client.op, &client.slot))
        edge_conn_reply(client.conn, client.slot, 2234, &result);
    trace = client.op.trace;
    snprintf(reply, sizeof reply, "%s", client_take(&client));
    client_close(&client);
    return reply;
}

TEST(test_what_a_traced_request_is_told)
{
    static const char parent[] =
        "traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01\r\n";
    const char *reply = traced("/v1/kv/app/k", "");

    assert_has(reply, "HTTP/1.1 204 ");
    assert_lacks(reply, "Trace-Id"); /* nobody asked */
    assert_lacks(reply, "Server-Timing");
    reply = traced("/v1/kv/app/k?timing=false", parent);
    assert_has(reply, "\r\nGossamer-Trace-Id: 4bf92f3577b34da6a3ce929d0e0e4736\r\n");
    assert_lacks(reply, "Server-Timing");
    assert_memory_equal(trace.bytes, "\x4b\xf9\x2f\x35\x77\xb3\x4d\xa6\xa3\xce\x92\x9d", 12);
    reply = traced("/v1/kv/app/k?timing=true", "");
    assert_has(reply, "\r\nServer-Timing: edge;dur=1.234\r\n");
    assert_has(reply, "\r\nGossamer-Trace-Id: ");
    assert_has(traced("/v1/kv/app/k?timing=1", ""), "HTTP/1.1 400 ");
    reply = traced("/v1/kv/app/k?timing=true&nonsense=1", "");
    assert_has(reply, "HTTP/1.1 400 ");
    assert_null(strstr(strstr(reply, "Gossamer-Trace-Id") + 1, "Gossamer-Trace-Id")); /* once */
}

TEST(test_where_the_time_went)
{
    const char *reply;

    hop_count = 3;
    hops[0] = (struct route_hop){label_make(slice_text("peer-1")), ROLE_EDGE, 0};
    hops[1] = (struct route_hop){label_make(slice_text("peer-2")), ROLE_COORD, 900};
    hops[2] = (struct route_hop){label_make(slice_text("peer-3")), ROLE_REPLICA, 700};
    reply = traced("/v1/kv/app/k?timing=true", "");
    assert_has(reply, "peer-1;edge, peer-2;coord;us=900, peer-3;replica;us=700\r\n");
    assert_has(reply, "\r\nServer-Timing: mesh;dur=0.334, store;dur=0.200, "
                      "repl;dur=0.700;desc=\"2/3\"\r\n");
    assert_lacks(traced("/v1/kv/app/k", ""), "us="); /* nobody asked */
    hops[0] = (struct route_hop){label_make(slice_text("peer-1")), ROLE_EDGE | ROLE_COORD, 9999};
    hops[1] = hops[2];
    hop_count = 2;
    assert_has(traced("/v1/kv/app/k?timing=true", ""),
               "\r\nServer-Timing: edge;dur=0.000, store;dur=0.534, repl;dur=0.700;");
    hop_count = 0;
}
