/* edge_otlp_test.c: traced requests as a collector of OpenTelemetry reads them. */
#include "edge_client.h"

static struct client client;

static void ask(const char *line, uint64_t took_us)
{
    struct route_hop hops[] = {{{6, "peer-2"}, ROLE_COORD, 700},
                               {{6, "peer-3"}, ROLE_REPLICA | ROLE_FAILED, 300}};
    struct result result = {.route_count = 2, .route = hops};
    char text[400];

    snprintf(text, sizeof text,
             "%s HTTP/1.1\r\nHost: localhost\r\n"
             "traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01\r\n\r\n",
             line);
    assert_int_equal(edge_conn_receive(client.conn, 5000, slice_text(text)), STATUS_OK);
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    result.kind = client.op.kind;
    result.status = STATUS_MISSING;
    edge_conn_reply(client.conn, client.slot, 5000 + took_us, &result);
    client_take(&client);
}

TEST(test_a_request_is_a_span_with_one_for_each_peer)
{
    uint64_t from = 0;
    json_t *json;
    char *text;

    client_open(&client, NULL);
    ask("GET /v1/kv/app/b", 1000);
    text = edge_traces_otlp(client.edge, &from);
    assert_has(text, "{\"resourceSpans\":[{\"resource\":{\"attributes\":[{\"key\":\"service.name\","
                     "\"value\":{\"stringValue\":\"gossamer\"}}");
    assert_has(text, "\"traceId\":\"4bf92f3577b34da6a3ce929d0e0e4736\"");
    assert_has(text, "\"kind\":2,\"name\":\"GET /v1/kv/{ns}/{key...}\",\"parentSpanId\":"
                     "\"00f067aa0ba902b7\"");
    assert_has(text, "{\"key\":\"http.response.status_code\",\"value\":{\"intValue\":\"404\"}}");
    assert_has(text, "\"name\":\"peer-2 coord\"");
    assert_has(text, "\"name\":\"peer-3 replica\"");
    assert_has(text, "\"status\":{\"code\":2}");
    json = json_loads(text, 0, NULL);
    assert_non_null(json);
    json_decref(json);
    free(text);
    assert_int_equal(from, edge_traces_count(client.edge));
    text = edge_traces_otlp(client.edge, &from);
    assert_has(text, "\"spans\":[]");
    free(text);
    client_close(&client);
}

/* A collector that was away gets those that are still known. */
TEST(test_old_ones_are_forgotten)
{
    uint64_t from = 0;
    char *text;

    client_open(&client, NULL);
    ask("GET /v1/kv/app/oldest", 10);
    for (unsigned i = 0; i < 128; i++)
        ask("GET /v1/kv/app/b", 10);
    text = edge_traces_otlp(client.edge, &from);
    assert_null(strstr(text, "oldest"));
    assert_has(text, "/v1/kv/app/b");
    assert_int_equal(from, 129);
    free(text);
    client_close(&client);
}
