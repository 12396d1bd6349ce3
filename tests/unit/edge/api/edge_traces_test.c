/* edge_traces_test.c: which requests are remembered, how many, and what is told of them. */
#include "edge_client.h"

#define SLOW_US 100000u

static struct client client;

FIXTURE(setup)
{
    client_open(&client, NULL);
    return 0;
}

FIXTURE(teardown)
{
    client_close(&client);
    return 0;
}

/* Asks and is answered `took_us` later; returns the reply. */
static const char *ask(const char *line, const char *fields, uint64_t took_us)
{
    struct route_hop hop = {{6, "peer-2"}, ROLE_COORD, 70};
    struct result result = {.route_count = 1, .route = &hop};
    char text[400];

    snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: localhost\r\n%s\r\n", line, fields);
    assert_int_equal(edge_conn_receive(client.conn, 5000, slice_text(text)), STATUS_OK);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    result.kind = client.op.kind;
    result.status = result.kind == OP_DELETE ? STATUS_OK : STATUS_MISSING;
    edge_conn_reply(client.conn, client.slot, 5000 + took_us, &result);
    return client_take(&client);
}

static json_t *traces(void)
{
    json_t *json, *list;

    assert_false(client_ask(&client, "GET /v1/debug/traces", ""));
    json = client_json(client_take(&client));
    list = json_incref(json_object_get(json, "traces"));
    json_decref(json);
    return list;
}

static size_t count(void)
{
    json_t *list = traces();
    size_t size = json_array_size(list);

    json_decref(list);
    return size;
}

TEST_ANEW(test_only_what_a_client_wants_traced)
{
    json_t *list, *hop;
    char *text;

    ask("GET /v1/kv/app/a", "", 10 * SLOW_US);
    assert_int_equal(count(), 0);
    ask("GET /v1/kv/app/b",
        "traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01\r\n", 1234);
    list = traces();
    assert_int_equal(json_array_size(list), 1);
    text = json_dumps(json_array_get(list, 0), JSON_COMPACT);
    assert_has(text, "{\"id\":\"4bf92f3577b34da6a3ce929d0e0e4736\",\"at\":\"2026-11-21T10:40:00."
                     "000Z\",\"method\":\"GET\",\"route\":\"/v1/kv/{ns}/{key...}\",\"path\":"
                     "\"/v1/kv/app/b\",\"status\":404,\"ms\":1.234,");
    hop = json_array_get(json_object_get(json_array_get(list, 0), "peers"), 0);
    assert_string_equal(json_string_value(json_object_get(hop, "peer")), "peer-2");
    free(text);
    json_decref(list);
}

TEST_ANEW(test_slow_requests)
{
    edge_trace_policy(client.edge, SLOW_US, 0);
    assert_has(ask("DELETE /v1/kv/app/a", "", SLOW_US), "Gossamer-Trace-Id: ");
    assert_int_equal(count(), 1);
    assert_lacks(ask("DELETE /v1/kv/app/a", "", SLOW_US - 1), "Gossamer-Trace-Id: ");
    assert_int_equal(count(), 1);
    ask("GET /v1/kv/app/a?wait=30s", "", 100 * SLOW_US); /* it was asked to take long */
    assert_int_equal(count(), 1);
}

TEST_ANEW(test_lot_falls_on_one_in_so_many)
{
    size_t before = 0, now;

    edge_trace_policy(client.edge, SLOW_US, EDGE_SHARE_ALL / 10);
    for (unsigned i = 0; i < 500; i++) {
        ask("HEAD /v1/kv/app/a", "", 1);
        before += memcmp(&client.op.trace, &(struct hash16){{0}}, sizeof(struct hash16)) != 0;
    }
    now = count();
    assert_int_equal(now, before); /* the whole request was traced, not only its end */
    assert_in_range(now, 30, 80);
    edge_trace_policy(client.edge, SLOW_US, EDGE_SHARE_ALL);
    for (unsigned i = 0; i < 2 * TRACES_MAX; i++)
        ask("HEAD /v1/kv/app/all", "", 1);
    assert_int_equal(count(), TRACES_MAX);
}
