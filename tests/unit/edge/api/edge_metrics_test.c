/* edge_metrics_test.c: every metric stands once, under one HELP and one TYPE. */
#include "edge_client.h"
#include "edge_loaded.h"
#include "api/edge_api_impl.h"

TEST(test_text)
{
    struct metrics tables[2] = {0};
    struct edge_config config = {.version = "9", .metrics = {&tables[0], NULL, &tables[1]}};
    struct buffer buffer;
    struct edge_out out;
    char *text;

    tables[0].values[METRIC_KEYS] = 40;
    tables[1].values[METRIC_KEYS] = 2;
    tables[0].values[METRIC_LAG_1S] = 3;
    tables[0].values[METRIC_LAG_SUM] = 12045;
    tables[0].values[METRIC_LAG_COUNT] = 4;
    buffer_init(&buffer, 1u << 20);
    edge_out_begin(&out, &buffer, 16);
    edge_metrics_put(&out, &config);
    edge_put_char(&out, 0);
    assert_true(edge_out_end(&out, 0));
    text = (char *)buffer.data;
    assert_has(text, "gossamer_build_info{version=\"9\"} 1\n");
    assert_has(text, "# TYPE gossamer_keys gauge\ngossamer_keys 42\n");
    assert_has(text, "gossamer_members{state=\"dead\"} 0\n");
    assert_has(text, "# TYPE gossamer_replication_lag_seconds histogram\n"
                     "gossamer_replication_lag_seconds_bucket{le=\"0.01\"} 0\n");
    assert_has(text, "gossamer_replication_lag_seconds_bucket{le=\"1\"} 3\n");
    assert_has(text, "gossamer_replication_lag_seconds_sum 12.045\n"
                     "gossamer_replication_lag_seconds_count 4\n");
    for (char *line = text; (line = strstr(line, "# TYPE ")); line++) {
        char name[80] = "\n# TYPE ";
        size_t size = strcspn(line + 7, " ");

        snprintf(name, sizeof name, "\n# TYPE %.*s ", (int)size, line + 7);
        assert_null(strstr(line + 1, name)); /* rows of one metric stand together */
    }
    buffer_close(&buffer);
}

/* What the core took counts; what the edge answers by itself and what waits for news does not. */
TEST(test_durations)
{
    static const char *const lines[] = {"GET /v1/self", "GET /livez", "GET /v1/kv/a/b?wait=1s"};
    struct result result = {.kind = OP_SELF, .status = STATUS_MISSING};
    const uint64_t *values;
    struct client client;

    client_open(&client, NULL);
    values = client.metrics.values;
    for (unsigned i = 0; i < 3; i++) {
        char text[128];

        snprintf(text, sizeof text, "%s HTTP/1.1\r\nHost: localhost\r\n\r\n", lines[i]);
        assert_int_equal(edge_conn_receive(client.conn, 1000, slice_text(text)), STATUS_OK);
        if (edge_conn_next(client.conn, &client.op, &client.slot))
            edge_conn_reply(client.conn, client.slot, 1000 + 6500, &result);
    }
    assert_int_equal(values[METRIC_HTTP_TOOK_5MS], 0);
    assert_int_equal(values[METRIC_HTTP_TOOK_10MS], 1);
    assert_int_equal(values[METRIC_HTTP_TOOK_5S], 1);
    assert_int_equal(values[METRIC_HTTP_TOOK_ANY], 1);
    assert_int_equal(values[METRIC_HTTP_TOOK_COUNT], 1);
    assert_int_equal(values[METRIC_HTTP_TOOK_SUM], 6); /* ms */
    client_close(&client);
}

/* Prometheus asks for it first. */
TEST(test_openmetrics)
{
    struct result result = {.kind = OP_METRICS};
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(
        client_ask(&client, "GET /metrics",
                   "Accept: application/openmetrics-text;version=1.0.0;q=0.5,*/*;q=0.1\r\n"));
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "Content-Type: application/openmetrics-text; version=1.0.0;");
    assert_has(reply, "\n# TYPE gossamer_suspicions counter\ngossamer_suspicions_total 0\n");
    assert_has(reply, "\n# TYPE gossamer_keys gauge\n");
    assert_null(strstr(reply, "_total counter"));
    assert_string_equal(reply + strlen(reply) - 7, "\n# EOF\n");
    assert_true(client_ask(&client, "GET /metrics", ""));
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply, "Content-Type: text/plain; version=0.0.4;");
    assert_null(strstr(reply, "# EOF"));
    client_close(&client);
}

static bool tally_at(void *context, unsigned index, struct edge_tally *tally)
{
    (void)context;
    *tally = (struct edge_tally){slice_text(index == 0 ? "shop" : "a\"b"), 5, 2, 1234567, 3};
    return index < 2;
}

TEST(test_services)
{
    struct result result = {.kind = OP_METRICS};
    struct catalog *catalog = loaded_new();
    struct client client;
    const char *reply;

    loaded_tell(catalog, "api", "api-1", LOAD_UNKNOWN);
    loaded_tell(catalog, "shop", "shop-1", 75);
    client_open(&client, NULL);
    client.edge->config.tally = tally_at;
    client.edge->config.catalog = catalog;
    assert_true(client_ask(&client, "GET /metrics", ""));
    client_reply(&client, &result);
    reply = client_take(&client);
    assert_has(reply,
               "# TYPE gossamer_proxy_service_requests_total counter\n"
               "gossamer_proxy_service_requests_total{service=\"shop\",result=\"answered\"} 5\n");
    assert_has(reply, "{service=\"a\\\"b\",result=\"failed\"} 2\n");
    assert_has(reply, "gossamer_proxy_service_seconds_total{service=\"shop\"} 1.234\n");
    assert_has(reply, "gossamer_service_waits{service=\"shop\"} 3\n");
    assert_has(reply,
               "# TYPE gossamer_service_load gauge\ngossamer_service_load{service=\"shop\"} 75\n");
    client_close(&client);
    catalog_delete(catalog);
}

TEST(test_answers_are_counted_by_class)
{
    struct client client;

    client_open(&client, NULL);
    client_ask(&client, "GET /livez", "");
    client_ask(&client, "GET /nowhere", "");
    client_ask(&client, "GET /v1/query", "");
    assert_int_equal(client.metrics.values[METRIC_HTTP_REQUESTS_2XX], 1);
    assert_int_equal(client.metrics.values[METRIC_HTTP_REQUESTS_4XX], 1);
    assert_int_equal(client.metrics.values[METRIC_HTTP_REQUESTS_OTHER], 1);
    assert_int_equal(client.metrics.values[METRIC_HTTP_REQUESTS_5XX], 0);
    assert_true(client_ask(&client, "GET /v1/kv/app/k", ""));
    client_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_UNREACHABLE});
    assert_int_equal(client.metrics.values[METRIC_HTTP_REQUESTS_5XX], 1);
    client_connect(&client, LISTENER_S3);
    assert_true(client_ask(&client, "POST /strong/k?restore", ""));
    client_reply(&client, &(struct result){.kind = OP_PAUSE});
    assert_has(client_take(&client), "HTTP/1.1 501 ");
    assert_int_equal(client.metrics.values[METRIC_S3_REQUESTS_OTHER], 1);
    assert_int_equal(client.metrics.values[METRIC_HTTP_REQUESTS_5XX], 1);
    client_close(&client);
}
