/* edge_cluster.c: requests about the peer, the cluster and the ring become ops. */
#include "edge_api_impl.h"

#define EDGE_TOKEN_MAX 512u /* bytes of an invite */

enum edge_verdict edge_cluster_metrics(struct edge_call *call)
{
    if (edge_accepts(call, "application/openmetrics-text"))
        call->slot->type = slice_text("application/openmetrics-text; version=1.0.0; charset=utf-8");
    return VERDICT_OP;
}

enum edge_verdict edge_cluster_drain(struct edge_call *call)
{
    const struct edge_config *config = &call->edge->config;
    bool disconnects;

    if (!edge_query_flag(call, "disconnect", &disconnects))
        return VERDICT_FAULT;
    if (disconnects && config->disconnect)
        config->disconnect(config->context);
    call->op->drain.is_enabled = true;
    return VERDICT_OP;
}

enum edge_verdict edge_cluster_ready(struct edge_call *call)
{
    (void)edge_page_build(call);
    if (edge_query_choice(call, "exclude", "founding store draining writable quorum seeds") == -2)
        return VERDICT_FAULT;
    (void)edge_query_get(call, "exclude", &call->slot->filter);
    return VERDICT_OP;
}

/* The tags that are asked for, spelled as in a self_record, for the answer. */
static void edge_cluster_tags(struct edge_call *call)
{
    struct slice *tags = &call->slot->prefix;

    array_each (const struct edge_param, param, call->params, call->param_count) {
        if (!slice_has_prefix(param->name, slice_text("tag.")))
            continue;

        struct slice name = slice_of(param->name.data + 4, param->name.size - 4);
        size_t size = name.size + 1 + param->value.size;
        uint8_t spelled = size < TAGS_SIZE_MAX ? (uint8_t)size : 0; /* none is so long */
        const struct slice parts[] = {slice_of(&spelled, 1), name, slice_text("="), param->value};

        if (tags->size == 0)
            tags->data = call->slot->base.text.data + call->slot->base.text.size;
        for (unsigned k = 0; k < (spelled ? 4u : 1u); k++)
            tags->size += edge_call_copy(call, parts[k]).size;
    }
}

enum edge_verdict edge_cluster_members(struct edge_call *call)
{
    if (edge_query_choice(call, "state", "alive suspect dead left") == -2)
        return VERDICT_FAULT;
    (void)edge_query_get(call, "state", &call->slot->filter);
    (void)edge_query_get(call, "zone", &call->slot->key);
    edge_cluster_tags(call);
    call->slot->is_stream = call->op->feed.is_followed = edge_stream_is_asked(call);
    return VERDICT_OP;
}

/* ns and key as query parameters, both needed. */
static bool edge_cluster_target(struct edge_call *call)
{
    struct slice ns;

    if (!edge_query_get(call, "ns", &ns) || !edge_query_get(call, "key", &call->op->key))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "the parameters `ns` and `key` are required");
    if (!edge_path_ns(call, ns, &call->op->ns) || !edge_call_key(call, &call->op->key))
        return false;
    call->slot->ns = call->op->ns;
    call->slot->key = call->op->key;
    return true;
}

enum edge_verdict edge_cluster_ring(struct edge_call *call)
{
    if (!edge_query_bool(call, "verify", &call->slot->is_verbose) || !edge_cluster_target(call) ||
        !edge_query_timeout(call))
        return VERDICT_FAULT;
    call->op->kv.is_verify = call->slot->is_verbose;
    return VERDICT_OP;
}

/* 64 hex digits are an id: 32 bytes in op.key, and no namespace. */
static bool edge_cluster_id(struct edge_call *call, struct slice text, struct slice *parsed)
{
    uint8_t id[NODE_ID_SIZE];

    if (text.size != EDGE_ID_TEXT || !edge_hex_read(text, id))
        return false;
    *parsed = edge_call_copy(call, slice_of(id, sizeof id));
    return true;
}

/* What cannot be undone names its object twice. */
enum edge_verdict edge_cluster_forget(struct edge_call *call)
{
    struct slice confirm;

    if (!edge_query_get(call, "confirm", &confirm) || !slice_equal(confirm, call->parts[0]) ||
        !edge_cluster_id(call, confirm, &call->op->forget.id))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the path must contain the peer id as 64 hex digits, and the "
                               "parameter `confirm` must repeat that id");
    if (!edge_query_flag(call, "revoke", &call->op->forget.expels) ||
        !edge_query_flag(call, "force", &call->op->forget.is_forced))
        return VERDICT_FAULT;
    return VERDICT_OP;
}

enum edge_verdict edge_cluster_overlay(struct edge_call *call)
{
    struct slice id;

    if (!edge_query_timeout(call))
        return VERDICT_FAULT;
    if (!edge_query_get(call, "id", &id))
        return edge_cluster_target(call) ? VERDICT_OP : VERDICT_FAULT;
    if (call->param_count > 1 || !edge_cluster_id(call, id, &call->op->overlay.id))
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "`id` must be 64 hex digits, and cannot be combined with `ns` or `key`");
    return VERDICT_OP;
}

/* --- JSON bodies */

/* Appends one text to the comma separated list; false when it is no seed or name. */
static bool edge_list_add(struct buffer *list, const json_t *item)
{
    const char *text = json_string_value(item);
    size_t size = text ? json_string_length(item) : 0;

    return size > 0 && size <= 255 && text_is_alnum(slice_of(text, size), ".-_:[]~") &&
           (list->size == 0 || buffer_append(list, ",", 1)) && buffer_append(list, text, size);
}

/* {"name":["a","b"]} and nothing else becomes "a,b" in op.key, kept in the slot's echo buffer. */
static enum edge_verdict edge_cluster_list(struct edge_call *call, struct slice body,
                                           const char *name, size_t count_min, struct slice *joined)
{
    json_auto_t *json = edge_json_read(call, body);
    const json_t *items = json_object_get(json, name);
    struct buffer *list = &call->slot->base.body;
    bool is_good = json_is_array(items) && json_array_size(items) <= SEEDS_MAX &&
                   json_array_size(items) >= count_min;
    const char *field = edge_json_unknown(json, name);
    char text[40];

    if (!json)
        return VERDICT_FAULT;
    if (field) {
        edge_text_copy(text, sizeof text, slice_text(field));
        (void)edge_call_fault(call, PROBLEM_UNKNOWN_PARAMETER, "unknown field \"", text, "\"");
        edge_fault_hint(call->fault, "the body must be {\"", name, "\":[...]}", NULL);
        return VERDICT_FAULT;
    }
    for (size_t i = 0; is_good && i < json_array_size(items); i++)
        is_good = edge_list_add(list, json_array_get(items, i));
    if (!is_good)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "\"", name,
                               "\" must be a list of at most 64 names or addresses");
    *joined = slice_of(list->data, list->size);
    return VERDICT_OP;
}

/* {"token":"gossamer_..."}: an invite in op.key. False: the body is another one. */
static bool edge_cluster_invite(struct edge_call *call, struct slice body)
{
    json_auto_t *json = edge_json_read(call, body);
    const json_t *token = json_object_get(json, "token");
    struct buffer *text = &call->slot->base.body;
    bool is_invite = json_is_string(token) && json_object_size(json) == 1 &&
                     json_string_length(token) <= EDGE_TOKEN_MAX &&
                     strncmp(json_string_value(token), "gossamer_", 9) == 0 &&
                     buffer_append(text, json_string_value(token), json_string_length(token));

    if (is_invite)
        call->op->join.seeds = slice_of(text->data, text->size);
    return is_invite;
}

enum edge_verdict edge_cluster_join_body(struct edge_call *call, struct slice body)
{
    if (edge_cluster_invite(call, body))
        return VERDICT_OP;
    return edge_cluster_list(call, body, "seeds", 1, &call->op->join.seeds);
}

enum edge_verdict edge_cluster_block_body(struct edge_call *call, struct slice body)
{
    return edge_cluster_list(call, body, "peers", 0, &call->op->block.peers);
}
