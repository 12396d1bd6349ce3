/* edge_traces.c: the last requests that belong to a trace: a client asked for it, it was sampled
 * (trace.sample), or they took long (trace.slow). The ordinary request pays for it with a counter
 * and a comparison. Streams and requests that wait for news are not slow, they are patient. */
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

const char *edge_trace_method(const struct edge_traced *kept)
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
    json_t *object = json_object(), *list = json_array();

    for (unsigned i = 0; i < sizeof roles / sizeof roles[0]; i++)
        if (hop->roles & roles[i].role)
            (void)json_array_append_new(list, json_string(roles[i].name));
    edge_json_put(object, "peer", edge_json_label(&hop->name));
    edge_json_put(object, "roles", list);
    edge_json_put(object, "ms", hop->took_us ? edge_json_thousandths(hop->took_us) : json_null());
    return object;
}

static json_t *trace_json(const struct edge_traced *kept)
{
    json_t *object = json_object(), *hops = json_array();

    edge_json_put(object, "id", edge_json_hex(kept->id.bytes, sizeof kept->id.bytes));
    edge_json_put(object, "at", edge_json_time(kept->wall_ms));
    edge_json_put(object, "method", json_string(edge_trace_method(kept)));
    edge_json_put(object, "route", json_string(kept->route->pattern));
    edge_json_put(object, "path", edge_json_text(slice_of(kept->path, kept->path_size)));
    edge_json_put(object, "status", json_integer(kept->status));
    edge_json_put(object, "ms", edge_json_thousandths(kept->took_us));
    for (unsigned i = 0; i < kept->hop_count; i++)
        (void)json_array_append_new(hops, trace_hop(&kept->hops[i]));
    edge_json_put(object, "peers", hops);
    return object;
}

void edge_traces_reply(struct edge_answer *answer, const struct result *result)
{
    const struct edge_traces *traces = &http_peer(answer->edge)->traces;
    json_t *body = json_object(), *list = json_array();

    for (uint64_t i = traces->count; i > 0 && traces->count - i < TRACES_MAX; i--)
        (void)json_array_append_new(list, trace_json(&traces->items[(i - 1) % TRACES_MAX]));
    edge_json_put(body, "peer", edge_json_label(&answer->edge->config.name));
    edge_json_put(body, "traces", list);
    edge_json_reply(answer, 200, result, body);
}
