/* edge_apps_record.c: the record of an application. Every change is a compare-and-swap, so of
 * several requests that add or remove an application, only the last one to begin can finish. */
#include "edge_apps.h"

#include <stdio.h>

static const char *const app_states[] = {"removed", "adding", "ready", "removing"};

const char *app_state_text(enum app_state state)
{
    return app_states[state];
}

/* Releases up to 0.3.0 had no records, and their applications get one with their next change.
 * Namespaces alone, which a restore may bring, are an application that still lacks credentials. */
static void record_derive(const struct edge *edge, struct slice name, struct app_record *record)
{
    struct label keys = app_namespace(name, APP_KEYS), first = app_database(name, SLICE_NONE, 0);
    bool has_keys = edge_is_strong(edge, label_slice(&keys));
    const struct tokens *tokens = edge->config.tokens;
    uint32_t known = tokens_generation(tokens, name);

    if (!record->is_stored && app_has_tokens(tokens, name, has_keys))
        record->state = APP_READY;
    else if (has_keys && edge_is_strong(edge, label_slice(&first)))
        record->state = APP_ADDING;
    record->generation = known > record->generation ? known : record->generation;
    record->is_stored = false;
    record->created_ms = edge->wall_ms;
    for (uint32_t i = 0; record->state == APP_READY && i < tokens_count(tokens); i++)
        if (slice_equal(token_app(tokens_at(tokens, i)), name) &&
            tokens_at(tokens, i)->made_ms < record->created_ms)
            record->created_ms = tokens_at(tokens, i)->made_ms;
}

struct app_record app_record_of(const struct edge *edge, struct slice name, struct slice stored)
{
    json_auto_t *json = json_loadb((const char *)stored.data, stored.size, 0, NULL);
    struct app_record record = {
        .generation = (uint32_t)json_integer_value(json_object_get(json, "generation")),
        .created_ms = (uint64_t)json_integer_value(json_object_get(json, "created_ms")),
        .is_stored = json != NULL};

    for (enum app_state state = APP_REMOVED; state <= APP_REMOVING; state++)
        if (slice_equal(edge_json_slice(json_object_get(json, "state")),
                        slice_text(app_states[state])))
            record.state = state;
    if (record.state == APP_REMOVED)
        record_derive(edge, name, &record);
    return record;
}

static struct op record_op(const struct app_flow *app, enum op_kind kind)
{
    return (struct op){.kind = kind,
                       .consistency = CONSISTENCY_QUORUM,
                       .sloppy = SLOPPY_NO,
                       .ns = slice_text(APPS_NAMESPACE),
                       .key = label_slice(&app->name)};
}

static bool record_continue(struct app_flow *app)
{
    return app->then(&app->flow, &(struct result){.status = STATUS_OK});
}

static bool record_abandoned(struct flow *flow, const struct result *result)
{
    (void)flow;
    (void)result;
    return false;
}

/* A request that loses revokes the token that it has created. */
static bool record_lost(struct app_flow *app)
{
    (void)app_fail(app, PROBLEM_CONFLICT, "another request is adding or removing this application");
    return app->environment &&
           app_next(
               app, record_abandoned,
               &(struct op){.kind = OP_TOKENS, .tokens = {.step = TOKENS_REVOKE, .id = app->kept}});
}

/* Keeps the entity tag of the result of a read, and returns its value. */
static struct slice record_value(struct app_flow *app, const struct result *result)
{
    app->has_key = result->value_count > 0 && !result->values[0].is_tombstone;
    app->etag = app->has_key ? result->values[0].etag : 0;
    return app->has_key ? result->values[0].body : SLICE_NONE;
}

static bool record_loaded(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return false;
    app->record = app_record_of(app->edge, label_slice(&app->name), record_value(app, result));
    return record_continue(app);
}

bool app_load(struct app_flow *app, flow_step *then)
{
    struct op op = record_op(app, OP_GET);

    app->then = then;
    return app_next(app, record_loaded, &op);
}

static bool record_held(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return false;
    return slice_equal(record_value(app, result), slice_text(app->written)) ? record_continue(app)
                                                                            : record_lost(app);
}

bool app_hold(struct app_flow *app, flow_step *then)
{
    return app_load(app, then) && (app->flow.step = record_held);
}

static bool record_stored(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    if (result->status == STATUS_PRECONDITION)
        return record_lost(app);
    return result->status == STATUS_OK && record_continue(app);
}

/* `request` is random, so that app_hold recognizes the write. */
bool app_store(struct app_flow *app, enum app_state state, flow_step *then)
{
    struct op op = record_op(app, OP_PUT);

    app->then = then;
    app->record.state = state;
    app->record.is_stored = true;
    (void)snprintf(app->written, sizeof app->written,
                   "{\"state\":\"%s\",\"generation\":%u,\"created_ms\":%llu,\"request\":\"%llx\"}",
                   app_states[state], app->record.generation,
                   (unsigned long long)app->record.created_ms,
                   (unsigned long long)prng_next(&app->edge->prng));
    op.condition = app->has_key ? CONDITION_MATCH : CONDITION_ABSENT;
    op.etags[0] = app->etag;
    op.etag_count = app->has_key;
    op.kv.body = slice_text(app->written);
    op.kv.needs_strong = true;
    file_put_permanently(&op);
    return app_next(app, record_stored, &op);
}
