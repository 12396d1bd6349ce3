/* edge_metrics.c: the counters of node, edge and host as one Prometheus text (0.0.4). Rows of one
 * metric stand together in the table, so HELP and TYPE are written where the name changes. */
#include "edge_api_impl.h"

#include "catalog.h"

#define COUNTER "counter"
#define GAUGE "gauge"
#define HISTOGRAM "histogram"

static const struct {
    const char *name, *kind, *labels, *help;
} EDGE_METRIC_ROWS[] = {
#define METRIC(NAME, name, kind, labels, help) {name, kind, labels, help},
#include "metrics.def"
#undef METRIC
};

static uint64_t edge_metric_sum(const struct edge_config *config, unsigned metric)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < EDGE_METRICS; i++)
        if (config->metrics[i])
            sum += config->metrics[i]->values[metric];
    return sum;
}

/* The name HELP and TYPE are written for: rows of a histogram have a word behind it. */
static struct slice edge_metric_base(unsigned metric)
{
    const char *name = EDGE_METRIC_ROWS[metric].name;
    const char *end = strrchr(name, '_');

    if (strcmp(EDGE_METRIC_ROWS[metric].kind, HISTOGRAM) != 0)
        return slice_text(name);
    return slice_of(name, (size_t)(end - name));
}

/* Seconds are counted in milliseconds where they are summed up. */
static void edge_metric_value(struct edge_out *out, unsigned metric, uint64_t value)
{
    struct slice name = slice_text(EDGE_METRIC_ROWS[metric].name);

    if (edge_metric_base(metric).size + 4 != name.size) {
        edge_put_number(out, value);
        return;
    }
    edge_put_number(out, value / 1000);
    EDGE_PUT(out, ".");
    edge_put_digits(out, value, 3);
}

static void edge_metric_head(struct edge_out *out, struct slice name, const char *kind,
                             const char *help)
{
    EDGE_PUT(out, "# HELP ");
    edge_put_slice(out, name);
    edge_put_texts(out, " ", help, "\n# TYPE ", NULL);
    edge_put_slice(out, name);
    edge_put_texts(out, " ", kind, "\n", NULL);
}

void edge_metrics_put(struct edge_out *out, const struct edge_config *config)
{
    struct slice last = SLICE_NONE;

    EDGE_PUT(out, "# HELP gossamer_build_info The version of this peer.\n"
                  "# TYPE gossamer_build_info gauge\n"
                  "gossamer_build_info{version=\"");
    edge_put_text(out, config->version);
    EDGE_PUT(out, "\"} 1\n");
    for (unsigned i = 0; i < METRIC_COUNT; i++) {
        if (!slice_equal(last, edge_metric_base(i))) {
            last = edge_metric_base(i);
            edge_metric_head(out, last, EDGE_METRIC_ROWS[i].kind, EDGE_METRIC_ROWS[i].help);
        }
        edge_put_text(out, EDGE_METRIC_ROWS[i].name);
        if (EDGE_METRIC_ROWS[i].labels[0])
            edge_put_texts(out, "{", EDGE_METRIC_ROWS[i].labels, "}", NULL);
        EDGE_PUT(out, " ");
        edge_metric_value(out, i, edge_metric_sum(config, i));
        EDGE_PUT(out, "\n");
    }
}

/* Metrics with a row for each service; those of one metric stand together, and only the first of
 * them says what it means. */
enum service_metric {
    SERVICE_ANSWERED,
    SERVICE_FAILED,
    SERVICE_SECONDS,
    SERVICE_WAITS,
    SERVICE_LOADS, /* of all services; the rest is what the proxy has done */
    SERVICE_METRICS
};
static const struct {
    const char *name, *kind, *result, *help;
} SERVICE_METRIC_ROWS[SERVICE_METRICS] = {
    [SERVICE_ANSWERED] = {"gossamer_proxy_service_requests_total", COUNTER, "answered",
                          "Proxy requests by service and `result` (answered or failed)."},
    [SERVICE_FAILED] = {"gossamer_proxy_service_requests_total", COUNTER, "failed", ""},
    [SERVICE_SECONDS] = {"gossamer_proxy_service_seconds_total", COUNTER, "",
                         "Total time that proxy requests waited for a response to start."},
    [SERVICE_WAITS] = {"gossamer_service_waits", GAUGE, "",
                       "Proxy requests queued because every instance is at `max_requests`."},
    [SERVICE_LOADS] = {"gossamer_service_load", GAUGE, "",
                       "Mean load in percent reported by the instances in service. Covers the "
                       "first 100 services that report a load."},
};
#define LOADS_MAX 100u

static void service_metric_put(struct edge_out *out, enum service_metric metric,
                               struct slice service, uint64_t value)
{
    edge_put_text(out, SERVICE_METRIC_ROWS[metric].name);
    EDGE_PUT(out, "{service=");
    edge_put_json(out, service);
    if (SERVICE_METRIC_ROWS[metric].result[0])
        edge_put_texts(out, ",result=\"", SERVICE_METRIC_ROWS[metric].result, "\"", NULL);
    EDGE_PUT(out, "} ");
    edge_put_number(out, metric == SERVICE_SECONDS ? value / 1000000 : value);
    if (metric == SERVICE_SECONDS) {
        EDGE_PUT(out, ".");
        edge_put_digits(out, value / 1000 % 1000, 3);
    }
    EDGE_PUT(out, "\n");
}

static void service_metric_loads(struct edge_out *out, const struct catalog *catalog)
{
    uint32_t at = 0, told = 0;

    while (catalog && at < catalog_count(catalog) && told < LOADS_MAX) {
        struct slice service = catalog_at(catalog, at)->service.name;
        struct service_load load = catalog_load_of(catalog, service, &at);

        if (load.mean == LOAD_UNKNOWN)
            continue;
        service_metric_put(out, SERVICE_LOADS, service, load.mean);
        told++;
    }
}

static void edge_metrics_services(struct edge_out *out, const struct edge_config *config)
{
    struct edge_tally tally;

    for (unsigned i = 0; i < SERVICE_METRICS; i++) {
        if (SERVICE_METRIC_ROWS[i].help[0])
            edge_metric_head(out, slice_text(SERVICE_METRIC_ROWS[i].name),
                             SERVICE_METRIC_ROWS[i].kind, SERVICE_METRIC_ROWS[i].help);
        if (i == SERVICE_LOADS)
            service_metric_loads(out, config->catalog);
        for (unsigned k = 0;
             i != SERVICE_LOADS && config->tally && config->tally(config->context, k, &tally);
             k++) {
            const uint64_t values[] = {[SERVICE_ANSWERED] = tally.answered,
                                       [SERVICE_FAILED] = tally.failed,
                                       [SERVICE_SECONDS] = tally.us,
                                       [SERVICE_WAITS] = tally.waiting};

            service_metric_put(out, (enum service_metric)i, tally.service, values[i]);
        }
    }
}

/* The same as OpenMetrics 1.0: HELP and TYPE name a counter without _total, and there is an end. */
static void edge_metrics_open(struct edge_out *out, struct slice text)
{
    while (text.size) {
        const uint8_t *mark = memchr(text.data, '\n', text.size);
        size_t size = (size_t)(mark - text.data) + 1;
        const uint8_t *total = text.data[0] == '#' ? memmem(text.data, size, "_total ", 7) : NULL;

        if (total) {
            edge_put(out, text.data, (size_t)(total - text.data));
            edge_put(out, total + 6, size - (size_t)(total - text.data) - 6);
        } else {
            edge_put(out, text.data, size);
        }
        text = slice_of(text.data + size, text.size - size);
    }
    EDGE_PUT(out, "# EOF\n");
}

void edge_metrics_reply(struct edge_answer *answer, const struct result *result)
{
    struct slice wanted = answer->slot->type; /* a media type, or the usual one */
    struct edge_scratch text, open;
    struct edge_out *out = edge_scratch_open(&text, 8192, 1u << 20);

    (void)result;
    edge_metrics_put(out, &answer->edge->config);
    edge_metrics_services(out, &answer->edge->config);
    for (uint32_t i = 0; i < answer->edge->listener_count; i++)
        if (answer->edge->listeners[i].protocol->put_metrics)
            answer->edge->listeners[i].protocol->put_metrics(out, answer->edge);
    if (wanted.size == 0 || !edge_out_end(out, 0)) {
        edge_answer_scratch(answer, 200, "text/plain; version=0.0.4; charset=utf-8", &text);
        return;
    }
    edge_metrics_open(edge_scratch_open(&open, text.buffer.size + 16, 1u << 20),
                      slice_of(text.buffer.data, text.buffer.size));
    edge_answer_scratch(answer, 200, (const char *)wanted.data, &open);
    buffer_close(&text.buffer);
}
