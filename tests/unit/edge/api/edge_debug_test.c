/* edge_debug_test.c: what a peer tells of its own work. */
#include "edge_client.h"

TEST(test_keys_that_stand_out)
{
    struct result_key found = {.rate = 700, .since_ms = CLIENT_WALL_MS};
    struct result result = {
        .kind = OP_HOT, .found.items = &found, .found.count = 1, .found.total = 4};
    struct client client;

    found.ns = slice_text("app");
    found.key = slice_text("img/7");
    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/debug/hotkeys", ""));
    assert_int_equal(client.op.kind, OP_HOT);
    client_reply(&client, &result);
    assert_has(client_take(&client),
               "{\"peer\":\"peer-1\",\"keys\":[{\"ns\":\"app\",\"key\":\"img/7\",\"rate\":700}]}");
    assert_true(client_ask(&client, "GET /v1/debug/conflicts", ""));
    assert_int_equal(client.op.kind, OP_CONFLICTS);
    result.kind = OP_CONFLICTS;
    client_reply(&client, &result);
    assert_has(client_take(&client), "\"total\":4,\"keys\":[{\"ns\":\"app\",\"key\":\"img/7\","
                                     "\"since\":\"2026-11-21T10:40:00.000Z\"}]}");
    client_close(&client);
}

TEST(test_gossip)
{
    struct result_gossip gossip = {.health = 2,
                                   .health_max = 8,
                                   .period_us = 1500000,
                                   .members = 5,
                                   .live = 4,
                                   .suspects = 1,
                                   .messages_in = 12345};
    struct result result = {.kind = OP_GOSSIP, .gossip = &gossip};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "GET /v1/debug/gossip", ""));
    assert_int_equal(client.op.kind, OP_GOSSIP);
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "\"health\":2,\"health_max\":8,\"period_ms\":1500,");
    assert_has(reply, "\"members\":5,\"live\":4,\"suspects\":1,");
    assert_has(reply, "\"messages_in\":12345,");
    client_close(&client);
}

/* More connections than are listed. */
static void many(void *context, edge_visit *visit, void *visitor)
{
    struct edge_client from = {.listener = edge_listener(LISTENER_HTTP),
                               .from = {.family = 4, .ip = {127, 0, 0, 1}, .port = 99},
                               .age_ms = 61000,
                               .requests = 7,
                               .unsent = 5};

    assert_null(context);
    visit(visitor, &from);
    from = (struct edge_client){.listener = edge_listener(LISTENER_RESP)};
    for (unsigned i = 0; i < CLIENTS_SHOWN_MAX + 10; i++)
        visit(visitor, &from);
}

TEST(test_connections)
{
    struct edge_config config = {.version = "1.2.3", .value_max = 1000, .clients = many};
    struct client client;
    const char *reply;
    json_t *json;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "GET /v1/debug/connections", "")); /* nobody tells */
    assert_has(client_take(&client), "\"count\":0,");
    client_close(&client);
    config.metrics[0] = &client.metrics;
    client.edge = edge_new(&config);
    client.conn = edge_conn_new(client.edge, LISTENER_HTTP, true, 0);
    assert_false(client_ask(&client, "GET /v1/debug/connections", ""));
    reply = client_take(&client);
    assert_has(reply, "\"connections\":[{\"from\":\"127.0.0.1:99\",\"protocol\":\"http\","
                      "\"age_s\":61,\"age_ms\":61000,\"requests\":7,\"open\":0,"
                      "\"unread\":0,\"unsent\":5},"
                      "{\"from\":\"unix\",\"protocol\":\"redis\",");
    json = client_json(reply);
    assert_int_equal(json_integer_value(json_object_get(json, "count")), CLIENTS_SHOWN_MAX + 11);
    assert_int_equal(json_integer_value(json_object_get(json, "redis")), CLIENTS_SHOWN_MAX + 10);
    assert_int_equal(json_array_size(json_object_get(json, "connections")), CLIENTS_SHOWN_MAX);
    json_decref(json);
    client_close(&client);
}

/* What is told of a connection comes from the connection itself. */
TEST(test_what_a_connection_tells)
{
    struct edge_client shown = {0};
    struct client client;

    client_open(&client, NULL);
    assert_false(client_ask(&client, "GET /livez", ""));
    assert_true(client_ask(&client, "GET /v1/self", ""));
    assert_false(client_send(&client, "GET /v1"));
    edge_conn_show(client.conn, &shown);
    assert_ptr_equal(shown.listener, edge_listener(LISTENER_HTTP));
    assert_int_equal(shown.requests, 2);
    assert_int_equal(shown.open, 1);
    assert_int_equal(shown.unread, 7);
    assert_int_equal(shown.unsent, edge_conn_output(client.conn).size);
    client_close(&client);
}
