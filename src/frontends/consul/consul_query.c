/* consul_query.c: what a request says in its path and query. Consul ignores parameters it does not
 * know, and software counts on that.
 *
 *   GET ...                 X-Consul-Index: 41        the state it shows
 *   GET ...?index=41        held until it is another, or `wait` is over (5 minutes, at most 10) */
#include "consul_impl.h"

#define WAIT_DEFAULT_MS 300000u

enum param_kind { PARAM_TEXT, PARAM_FLAG, PARAM_NUMBER, PARAM_WAIT, PARAM_TAG, PARAM_SCOPE };

static const struct {
    const char *name;
    enum param_kind kind;
    size_t at; /* in struct consul_ask */
} params[] = {
#define PARAM(name, kind, field) {name, PARAM_##kind, offsetof(struct consul_ask, field)}
    PARAM("index", NUMBER, index),
    PARAM("wait", WAIT, wait_ms),
    PARAM("dc", TEXT, datacenter),
    PARAM("tag", TAG, tags),
    PARAM("passing", FLAG, is_passing),
    PARAM("filter", TEXT, filter),
    PARAM("near", TEXT, near),
    PARAM("node-meta", TAG, node_metas),
    PARAM("hash", TEXT, hash),
    PARAM("enable", FLAG, is_enabled),
    PARAM("reason", TEXT, reason),
    PARAM("note", TEXT, note),
    PARAM("format", TEXT, format),
    PARAM("recurse", FLAG, is_recursive),
    PARAM("keys", FLAG, is_keys),
    PARAM("raw", FLAG, is_raw),
    PARAM("separator", TEXT, separator),
    PARAM("seperator", TEXT, separator), /* Consul accepts this misspelling */
    PARAM("cas", NUMBER, cas),
    PARAM("flags", TEXT, flags),
    PARAM("acquire", TEXT, acquire),
    PARAM("release", TEXT, release),
    PARAM("stale", FLAG, is_stale),
    PARAM("consistent", FLAG, is_consistent),
    PARAM("replace-existing-checks", FLAG, replaces_checks),
    {"ns", PARAM_SCOPE, 0},
    {"partition", PARAM_SCOPE, 0},
    {"peer", PARAM_SCOPE, 0},
#undef PARAM
};
#define PARAM_COUNT (sizeof params / sizeof params[0])

/* As Go reads them; a name without a value says yes. */
static bool flag_read(struct slice text, bool *is_on)
{
    *is_on = text.size == 0 || edge_words_have("1 t T true TRUE True", text);
    return *is_on || edge_words_have("0 f F false FALSE False", text);
}

static bool number_read(struct slice text, uint64_t *number)
{
    int64_t read;

    if (text.size == 0 || !edge_number_parse(text, &read) || read < 0)
        return false;
    *number = (uint64_t)read;
    return true;
}

/* Appends the value of a parameter that may be repeated. */
static bool param_append(struct slice *list, unsigned *count, struct slice value)
{
    if (value.size > 0 && *count == CONSUL_TAGS_MAX)
        return false;
    if (value.size > 0)
        list[(*count)++] = value;
    return true;
}

/* Only the default namespace and partition exist. A request for another must not use their data. */
static bool scope_is_default(struct slice name)
{
    return name.size == 0 || slice_equal(name, slice_text("default"));
}

static bool param_take(struct consul_ask *ask, size_t row, struct slice value)
{
    void *field = (char *)ask + params[row].at;

    switch (params[row].kind) {
    case PARAM_TEXT:
        ask->has_acquire |= field == &ask->acquire;
        ask->has_release |= field == &ask->release;
        *(struct slice *)field = value;
        return true;
    case PARAM_FLAG:
        ask->has_enable |= field == &ask->is_enabled;
        return flag_read(value, field);
    case PARAM_NUMBER:
        ask->has_cas |= field == &ask->cas;
        return number_read(value, field);
    case PARAM_SCOPE:
        return scope_is_default(value);
    case PARAM_WAIT:
        return consul_duration(value, field);
    case PARAM_TAG:
        return param_append(field, field == ask->tags ? &ask->tag_count : &ask->node_meta_count,
                            value);
    }
    return false;
}

/* One "name=value" of the query; false: call->fault. */
static bool param_read(struct edge_call *call, struct consul_ask *ask, struct slice pair)
{
    struct slice raw = pair, name = text_split(&raw, '='), value;
    size_t row = 0;

    while (row < PARAM_COUNT && !slice_equal(name, slice_text(params[row].name)))
        row++;
    if (row == PARAM_COUNT)
        return true;
    /* Consul ignores the value of these, so DELETE with recurse=false deletes the whole prefix.
     * Earlier versions of Gossamer deleted one key. Either could be meant, so it is refused. */
    if (call->head->method == EDGE_DELETE && slice_equal(name, slice_text("recurse")) &&
        !(flag_read(raw, &ask->is_recursive) && ask->is_recursive))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "omit `recurse` to delete one key, or send it without a value to "
                           "delete all keys with the prefix");
    if (edge_words_have("recurse keys raw consistent", name))
        raw = SLICE_NONE;
    if (edge_percent_decode(&call->slot->base.text, raw, ' ', &value) &&
        param_take(ask, row, value))
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "the parameter ", params[row].name,
                       " has an invalid value");
}

struct consul_ask *consul_ask_read(struct edge_call *call)
{
    struct slice left = call->head->query, own = slice_text(call->edge->config.datacenter);
    struct consul_ask *ask = edge_call_state(call, sizeof *ask);

    if (!ask)
        return NULL;
    if (!scope_is_default(call->head->fields[EDGE_FIELD_CONSUL_NAMESPACE]) ||
        !scope_is_default(call->head->fields[EDGE_FIELD_CONSUL_PARTITION]))
        return edge_call_null(call, PROBLEM_BAD_REQUEST,
                              "X-Consul-Namespace and X-Consul-Partition must be empty or default");
    if (!strstr(call->slot->route->pattern, "{id...}")) {
        ask->name = edge_call_copy(call, call->parts[0]);
    } else if (call->parts[0].size == 0 ||
               !edge_percent_decode(&call->slot->base.text, call->parts[0], '+', &ask->name))
        return edge_call_null(call, PROBLEM_BAD_REQUEST, "the ID is missing or badly encoded");
    while (left.size > 0) {
        struct slice pair = text_split(&left, '&');

        if (pair.size > 0 && !param_read(call, ask, pair))
            return NULL;
    }
    if (ask->wait_ms == 0)
        ask->wait_ms = WAIT_DEFAULT_MS;
    if (ask->wait_ms > WAIT_MAX_MS)
        ask->wait_ms = WAIT_MAX_MS;
    if (ask->datacenter.size == 0 || slice_equal(ask->datacenter, own))
        return ask;
    return edge_call_null(call, PROBLEM_BAD_REQUEST, "No path to datacenter; this one is ",
                          call->edge->config.datacenter, " (consul.datacenter)");
}

enum edge_verdict consul_wait(struct edge_call *call, bool is_of_one, const char *fields)
{
    struct consul_ask *ask = consul_ask_read(call);

    if (!ask || !consul_filter_check(call->fault, ask->filter, fields))
        return VERDICT_FAULT;
    call->slot->serves_apps = true; /* the reply shows only what edge_sees_service allows */
    if (is_of_one && !edge_may_use_service(call, ask->name))
        return VERDICT_FAULT;
    *call->op = (struct op){.kind = OP_SERVICE,
                            .service.step = SERVICE_WAIT,
                            .service.name = is_of_one ? ask->name : call->slot->app,
                            .service.known_change = ask->index,
                            .service.is_global = true};
    call->slot->kind = OP_SERVICE;
    ask->is_of_one = is_of_one;
    if (ask->index == 0)
        return VERDICT_OP;
    /* Those who wait for the same do not all come again at once. */
    call->op->wait_ms =
        ask->wait_ms + (uint32_t)(prng_next(&call->edge->prng) % (ask->wait_ms / 16 + 1));
    call->slot->is_stream = true; /* nothing is read behind it meanwhile */
    return VERDICT_OP;
}
