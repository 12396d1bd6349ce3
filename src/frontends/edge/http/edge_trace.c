/* edge_trace.c: the trace a request belongs to (W3C Trace Context), and where its time went. Each
 * microsecond is in one part only:
 *
 *   read                                                                     answered
 *    |-- edge, or mesh if another peer coordinates --|-- store --|-- repl ------|
 *                                                    the coordinator's time
 *                                                                the slowest replica that counted
 */
#include "edge_http.h"

/* traceparent "00-<32 hex>-<16 hex>-<2 hex>"; a later version may go on behind "-" (W3C Trace
 * Context sections 3.2 and 4.3). Anything else is ignored and a new id is made when one is needed.
 */
void edge_trace_read(struct http_slot *slot, struct slice parent)
{
    static const struct hash16 none;
    struct hash16 trace;
    uint8_t version, span[8];

    if (parent.size < 55 || !edge_hex_read(slice_of(parent.data, 2), &version) || version == 0xff ||
        (parent.size > 55 && (version == 0 || parent.data[55] != '-')) || parent.data[2] != '-' ||
        parent.data[35] != '-' ||
        !edge_hex_read(slice_of(parent.data + 3, 2 * sizeof trace.bytes), trace.bytes) ||
        !edge_hex_read(slice_of(parent.data + 36, 2 * sizeof span), span))
        return;
    slot->parent = bytes_load_u64(span);
    slot->trace = trace;
    slot->has_trace = memcmp(&trace, &none, sizeof none) != 0;
}

void edge_trace_make(struct edge *edge, struct http_slot *slot)
{
    if (slot->has_trace)
        return;
    bytes_store_u64(slot->trace.bytes, prng_next(&edge->prng));
    bytes_store_u64(slot->trace.bytes + 8, prng_next(&edge->prng) | 1);
    slot->has_trace = true;
}

static void edge_put_part(struct edge_out *out, const char *name, uint64_t took_us)
{
    edge_put_text(out, name);
    EDGE_PUT(out, ";dur=");
    edge_put_number(out, took_us / 1000);
    EDGE_PUT(out, ".");
    edge_put_digits(out, took_us % 1000, 3);
}

void edge_trace_times(struct edge_answer *answer, const struct result *result)
{
    struct edge_out *out = &answer->out;
    uint64_t rest = edge_latency_us(answer), coord = 0, replica = 0;
    bool is_here = true;

    for (unsigned i = 0; result && i < result->route_count && i < ROUTE_MAX; i++) {
        const struct route_hop *hop = &result->route[i];

        if (hop->roles & ROLE_COORD) {
            coord = hop->took_us < rest ? hop->took_us : rest;
            is_here = hop->roles & ROLE_EDGE;
        } else if ((hop->roles & ROLE_REPLICA) && hop->took_us > replica) {
            replica = hop->took_us;
        }
    }
    if (answer->slot->is_batch) { /* it is not known yet: batch_end tells */
        if (!answer->slot->is_http10)
            EDGE_PUT(out, "Trailer: Server-Timing\r\n");
        return;
    }
    replica = replica < coord ? replica : coord;
    EDGE_PUT(out, "Server-Timing: ");
    edge_put_part(out, is_here ? "edge" : "mesh", rest - coord);
    if (coord)
        edge_put_part(out, ", store", coord - replica);
    if (replica) {
        edge_put_part(out, ", repl", replica);
        EDGE_PUT(out, ";desc=\"");
        edge_put_number(out, result->acks);
        EDGE_PUT(out, "/");
        edge_put_number(out, result->total);
        EDGE_PUT(out, "\"");
    }
    EDGE_PUT(out, "\r\n");
}

/* Each bucket holds all that took no longer than its bound. */
static void edge_metrics_took(struct edge *edge, uint64_t took_us)
{
    static const uint32_t bounds[] = {500,    1000,   5000,    10000,  50000,
                                      100000, 500000, 1000000, 5000000};
    struct metrics *metrics = edge->config.metrics[0];

    for (unsigned i = sizeof bounds / sizeof bounds[0]; i > 0 && took_us <= bounds[i - 1]; i--)
        metric_add(metrics, (enum metric)(METRIC_HTTP_TOOK_500US + i - 1), 1);
    metric_add(metrics, METRIC_HTTP_TOOK_ANY, 1);
    metric_add(metrics, METRIC_HTTP_TOOK_COUNT, 1);
    http_peer(edge)->took_us += took_us;
    metric_set(metrics, METRIC_HTTP_TOOK_SUM, http_peer(edge)->took_us / 1000);
}

void edge_metrics_count(const struct edge_answer *answer, const struct edge_listener *listener)
{
    static const enum metric rows[] = {METRIC_HTTP_REQUESTS_2XX, METRIC_HTTP_REQUESTS_3XX,
                                       METRIC_HTTP_REQUESTS_4XX, METRIC_HTTP_REQUESTS_5XX,
                                       METRIC_HTTP_REQUESTS_OTHER};
    static const enum metric s3_rows[] = {METRIC_S3_REQUESTS_2XX, METRIC_S3_REQUESTS_3XX,
                                          METRIC_S3_REQUESTS_4XX, METRIC_S3_REQUESTS_5XX,
                                          METRIC_S3_REQUESTS_OTHER};
    const struct http_slot *slot = answer->slot;
    bool is_other = answer->status == 501 || answer->status == 505 ||
                    (answer->status >= 500 && answer->is_expected);
    unsigned row = is_other ? 4 : answer->status / 100 - 2;

    metric_add(answer->edge->config.metrics[0], rows[row], 1);
    if (strcmp(listener->name, "s3") == 0)
        metric_add(answer->edge->config.metrics[0], s3_rows[row], 1);
    if (slot->asked && !slot->is_stream && !slot->is_patient)
        edge_metrics_took(answer->edge, edge_latency_us(answer));
}
