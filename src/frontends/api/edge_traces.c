/* edge_traces.c: the last requests that belong to a trace: a client asked for it, it was sampled
 * (trace.sample), or they took long (trace.slow). The ordinary request pays for it with a counter
 * and a comparison. Streams and requests that wait for news are not slow, they are patient. */
#include "hash.h"
#include "edge_api_impl.h"

void edge_trace_policy(struct edge *edge, uint64_t slow_us, uint32_t share)
{
    http_peer(edge)->traces.slow_us = slow_us;
    http_peer(edge)->traces.gap = share ? EDGE_SHARE_ALL / share : 0;
    http_peer(edge)->traces.left = http_peer(edge)->traces.gap;
}

/* The next one comes after a gap drawn around the mean: requests come in rhythms. */
void edge_trace_draw(struct edge *edge, struct http_slot *slot)
{
    struct edge_traces *traces = &http_peer(edge)->traces;

    traces->left = 1 + (uint32_t)prng_below(&edge->prng, 2 * traces->gap - 1);
    edge_trace_make(edge, slot);
}

void edge_trace_keep(const struct edge_answer *answer, const struct result *result)
{
    struct edge_traces *traces = &http_peer(answer->edge)->traces;
    const struct http_slot *slot = answer->slot;
    struct edge_traced *kept = &traces->items[traces->count++ % TRACES_MAX];
    size_t size = slot->instance.size;

    kept->id = slot->trace;
    kept->parent = slot->parent;
    kept->wall_ms = answer->edge->wall_ms;
    kept->route = slot->route;
    kept->is_head = slot->is_head;
    kept->status = answer->status;
    kept->took_us = answer->now - slot->asked;
    kept->path_size = (uint8_t)(size < sizeof kept->path ? size : sizeof kept->path);
    memcpy(kept->path, slot->instance.data, kept->path_size);
    kept->hop_count = result->route_count <= ROUTE_MAX ? result->route_count : 0;
    for (unsigned i = 0; i < kept->hop_count; i++)
        kept->hops[i] = result->route[i];
}

uint64_t edge_traces_count(const struct edge *edge)
{
    return http_peer(edge)->traces.count;
}

/* --- for people */

static const char *edge_trace_method(const struct edge_traced *kept)
{
    unsigned methods = kept->route->methods;

    if (kept->is_head)
        return "HEAD";
    return methods & EDGE_GET      ? "GET"
           : methods & EDGE_PUT    ? "PUT"
           : methods & EDGE_POST   ? "POST"
           : methods & EDGE_DELETE ? "DELETE"
                                   : "PATCH";
}

static json_t *trace_hop(const struct route_hop *hop)
{
    static const struct {
        unsigned role;
        const char *name;
    } roles[] = {{ROLE_EDGE, "edge"},
                 {ROLE_COORD, "coord"},
                 {ROLE_REPLICA, "replica"},
                 {ROLE_HINT, "hint"},
                 {ROLE_FAILED, "failed"}};
    json_t *list = json_array();

    for (unsigned i = 0; i < sizeof roles / sizeof roles[0]; i++)
        if (hop->roles & roles[i].role)
            edge_json_add(list, json_string(roles[i].name));
    return EDGE_JSON({"peer", edge_json_label(&hop->name)}, {"roles", list},
                     {"ms", hop->took_us ? edge_json_thousandths(hop->took_us) : json_null()});
}

static json_t *trace_json(const struct edge_traced *kept)
{
    json_t *hops = json_array();

    for (unsigned i = 0; i < kept->hop_count; i++)
        edge_json_add(hops, trace_hop(&kept->hops[i]));

    return EDGE_JSON({"id", edge_json_hex(kept->id.bytes, sizeof kept->id.bytes)},
                     {"at", edge_json_time(kept->wall_ms)},
                     {"method", json_string(edge_trace_method(kept))},
                     {"route", json_string(kept->route->pattern)},
                     {"path", edge_json_text(slice_of(kept->path, kept->path_size))},
                     {"status", json_integer(kept->status)},
                     {"ms", edge_json_thousandths(kept->took_us)}, {"peers", hops});
}

void edge_traces_reply(struct edge_answer *answer, const struct result *result)
{
    const struct edge_traces *traces = &http_peer(answer->edge)->traces;
    json_t *list = json_array();

    for (uint64_t i = traces->count; i > 0 && traces->count - i < TRACES_MAX; i--)
        edge_json_add(list, trace_json(&traces->items[(i - 1) % TRACES_MAX]));
    edge_json_reply(
        answer, 200, result,
        EDGE_JSON({"peer", edge_json_label(&answer->edge->config.name)}, {"traces", list}));
}

/* --- requests that were traced, as spans for a collector: OTLP in JSON, whose ids are in
 * hex, kinds are numbers, and numbers of 64 bits are text.
 *
 *   GET /v1/kv/{ns}/{key...}   |------------------------|   SERVER, below the span of the client
 *     peer-2 coord                |------------------|      INTERNAL: how long it took is known,
 * when peer-3 replica                 |-------|              it began is not: it stands in the
 * middle */

#define KIND_INTERNAL 1
#define KIND_SERVER 2
#define STATUS_ERROR 2

static void otlp_attribute(json_t *list, const char *key, const char *type, json_t *value)
{
    edge_json_add(list, EDGE_JSON({"key", json_string(key)}, {"value", EDGE_JSON({type, value})}));
}

/* A number that no other span has. */
static uint64_t otlp_span(const struct edge_traced *kept, unsigned hop)
{
    uint64_t parts[] = {kept->wall_ms, kept->took_us, hop, bytes_load_u64(kept->id.bytes + 8)};

    return hash_xxh64(bytes_load_u64(kept->id.bytes), parts, sizeof parts) | 1;
}

static json_t *otlp_begin(const struct edge_traced *kept, unsigned hop, uint64_t took_us)
{
    uint64_t end = kept->wall_ms * 1000 - (kept->took_us - took_us) / 2;

    return EDGE_JSON({"traceId", edge_json_hex(kept->id.bytes, sizeof kept->id.bytes)},
                     {"spanId", edge_json_u64(otlp_span(kept, hop))},
                     {"startTimeUnixNano", edge_json_decimal((end - took_us) * 1000)},
                     {"endTimeUnixNano", edge_json_decimal(end * 1000)},
                     {"kind", json_integer(hop ? KIND_INTERNAL : KIND_SERVER)});
}

static json_t *otlp_request(const struct edge_traced *kept)
{
    json_t *span = otlp_begin(kept, 0, kept->took_us), *attributes = json_array();
    const char *method = edge_trace_method(kept);

    edge_json_put(span, "name", json_sprintf("%s %s", method, kept->route->pattern));
    if (kept->parent)
        edge_json_put(span, "parentSpanId", edge_json_u64(kept->parent));
    otlp_attribute(attributes, "http.request.method", "stringValue", json_string(method));
    otlp_attribute(attributes, "http.route", "stringValue", json_string(kept->route->pattern));
    otlp_attribute(attributes, "url.path", "stringValue",
                   edge_json_text(slice_of(kept->path, kept->path_size)));
    otlp_attribute(attributes, "http.response.status_code", "intValue",
                   edge_json_decimal(kept->status));
    edge_json_put(span, "attributes", attributes);
    if (kept->status >= 500)
        edge_json_put(span, "status", json_pack("{s:i}", "code", STATUS_ERROR));
    return span;
}

static json_t *otlp_hop(const struct edge_traced *kept, unsigned at)
{
    const struct route_hop *hop = &kept->hops[at];
    json_t *span = otlp_begin(kept, at + 1, hop->took_us);
    const char *role = hop->roles & ROLE_COORD ? "coord" : "replica";

    edge_json_put(span, "name", json_sprintf("%s %s", hop->name.text, role));
    edge_json_put(span, "parentSpanId", edge_json_u64(otlp_span(kept, 0)));
    if (hop->roles & ROLE_FAILED)
        edge_json_put(span, "status", json_pack("{s:i}", "code", STATUS_ERROR));
    return span;
}

char *edge_traces_otlp(const struct edge *edge, uint64_t *from)
{
    const struct edge_traces *traces = &http_peer(edge)->traces;
    json_t *spans = json_array(), *attributes = json_array();
    json_auto_t *whole = NULL;

    if (traces->count - *from > TRACES_MAX)
        *from = traces->count - TRACES_MAX;
    for (; *from < traces->count; ++*from) {
        const struct edge_traced *kept = &traces->items[*from % TRACES_MAX];

        edge_json_add(spans, otlp_request(kept));
        for (unsigned i = 0; i < kept->hop_count; i++)
            if (kept->hops[i].took_us > 0 && kept->hops[i].took_us <= kept->took_us)
                edge_json_add(spans, otlp_hop(kept, i));
    }
    otlp_attribute(attributes, "service.name", "stringValue", json_string("gossamer"));
    otlp_attribute(attributes, "service.version", "stringValue", json_string(GOSSAMER_VERSION));
    otlp_attribute(attributes, "service.instance.id", "stringValue",
                   edge_json_label(&edge->config.name));
    whole =
        json_pack("{s:[{s:{s:o}, s:[{s:{s:s}, s:o}]}]}", "resourceSpans", "resource", "attributes",
                  attributes, "scopeSpans", "scope", "name", "gossamer", "spans", spans);
    return json_dumps(whole, JSON_COMPACT);
}
