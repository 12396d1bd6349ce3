/* edge_apps.c: the routes under /v1/apps. Each change is a flow that can be repeated after an
 * interruption. The application's record (edge_apps_record.c) has the state in brackets meanwhile:
 *
 *   add      check the names --> [adding] create the namespaces, and a token --> [ready]
 *   rotate   create a token; or, to finish, revoke all but the newest
 *   remove   [removing] revoke the tokens and S3 keys --> end their generation --> remove routes,
 *            instances, sessions and indexes --> empty and delete each namespace --> [removed]
 */
#include "edge_apps.h"

#include <stdlib.h>

#include "catalog.h"

#define HISTORY_MS UINT64_C(86400000)
#define ERASES_MAX 3u /* of one namespace: writes may have been in flight at the revocation */
/* The namespaces by index: the bucket, the databases from the last, and the keys. The two that show
 * the application to exist come last, so that they are created and deleted last. */
#define SPACE_BUCKET 0u
#define SPACE_FIRST_DATABASE (DATABASE_LAST + 1u)
#define SPACE_KEYS (DATABASE_LAST + 2u)

_Static_assert(INDEX_FIELD_MAX <= SERVICE_ID_MAX, "app_flow.id holds either");

static struct slice app_space(struct app_flow *app, unsigned at)
{
    struct slice name = label_slice(&app->name);

    app->ns = at == SPACE_BUCKET ? app->name
              : at == SPACE_KEYS ? app_namespace(name, APP_KEYS)
                                 : app_database(name, SLICE_NONE, SPACE_FIRST_DATABASE - at);
    return label_slice(&app->ns);
}

static void app_close(void *state)
{
    struct app_flow *app = state;

    file_bucket_delete_close(&app->deletion);
    buffer_close(&app->s3_key);
    json_decref(app->environment);
}

static bool app_done(struct flow *flow, const struct result *result)
{
    ((struct app_flow *)flow)->is_done = result->status == STATUS_OK;
    return false;
}

/* Fails because the application is in a state that the request cannot change. */
static bool app_refuse_state(struct app_flow *app)
{
    static const struct {
        const char *detail, *hint;
    } rows[] = {
        [APP_REMOVED] = {"there is no application with this name",
                         "`gossamer app list` shows the applications"},
        [APP_ADDING] = {"an application with this name is being created",
                        "if that was interrupted, `gossamer app add NAME --force` continues it"},
        [APP_READY] = {"an application with this name exists",
                       "`gossamer app rotate` gives it new credentials"},
        [APP_REMOVING] = {"the application is being removed",
                          "if that was interrupted, `gossamer app rm` continues it"}};
    enum app_state state = app->record.state;

    (void)app_fail(app, state == APP_REMOVED ? PROBLEM_NOT_FOUND : PROBLEM_CONFLICT,
                   rows[state].detail);
    edge_fault_hint(&app->fault, rows[state].hint, NULL);
    return false;
}

static bool app_is_ipv6(struct slice text)
{
    const uint8_t *colon = memchr(text.data, ':', text.size);

    return text_is_alnum(text, ".:") && colon &&
           memchr(colon + 1, ':', text.size - (size_t)(colon + 1 - text.data));
}

/* Returns the state of a request for the application in its path. NULL: call->fault. */
static struct app_flow *app_begin(struct edge_call *call)
{
    struct slice name = call->parts[0], address = slice_text("127.0.0.1");
    struct app_flow *app;

    if (!app_is_name(name))
        return edge_call_null(call, PROBLEM_BAD_REQUEST,
                              "the name of an application must be 3 to 40 of a-z, 0-9 and -, "
                              "begin with a letter, and not end with -");
    if (edge_auth_is_pending(&call->edge->config))
        return edge_call_null(call, PROBLEM_NOT_READY, "the peer has not joined its cluster yet");
    if (edge_query_get(call, "address", &address) &&
        (address.size == 0 || address.size > APP_HOST_MAX ||
         !(text_is_alnum(address, "-._") || app_is_ipv6(address))))
        return edge_call_null(call, PROBLEM_BAD_REQUEST,
                              "`address` must be a host name or an IP address, without a port");
    if (!(app = edge_call_state(call, sizeof *app)))
        return NULL;
    call->slot->close = app_close;
    call->slot->kind = call->op->kind = OP_TOKENS;
    app->edge = call->edge;
    app->name = label_make(name);
    app->prefix = app_channel_prefix(name);
    app->prefix.size--; /* without its colon */
    memcpy(app->address, address.data, address.size);
    return app;
}

/* Returns a route to the application's service, or else one of its instances, or NULL. */
static const struct catalog_instance *app_find_service(const struct app_flow *app)
{
    const struct catalog *catalog = app->edge->config.catalog;

    for (uint32_t i = 0; catalog && i < catalog_routes(catalog); i++)
        if (service_name_compare(route_read(&catalog_route(catalog, i)->service).service,
                                 label_slice(&app->name)) == 0)
            return catalog_route(catalog, i);
    catalog_each (instance, catalog)
        if (!instance->is_remote &&
            service_name_compare(instance->service.name, label_slice(&app->name)) == 0)
            return instance;
    return NULL;
}

/* --- tokens */

static flow_step add_finish;

static bool app_token_made(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    if (result->status != STATUS_OK)
        return false;
    app->kept = token_id(result->tokens.items);
    app->environment =
        edge_app_environment(app->edge, app->address, result->tokens.items, result->tokens.secret);
    return app->record.state == APP_ADDING ? app_hold(app, add_finish) : app_done(flow, result);
}

/* Creates a token of the record's generation. During a removal, that token only ends the earlier
 * generations, and is revoked from the start. */
static bool app_make_token(struct app_flow *app, flow_step *step)
{
    return app_next(app, step,
                    &(struct op){.kind = OP_TOKENS,
                                 .tokens = {.step = TOKENS_CREATE,
                                            .name = label_slice(&app->name),
                                            .prefix = label_slice(&app->prefix),
                                            .scopes = TOKEN_READ | TOKEN_WRITE,
                                            .generation = app->record.generation,
                                            .has_generation = true,
                                            .is_revoked = app->record.state == APP_REMOVING}});
}

/* Returns whether a token is valid and was made by `add` or `rotate`. */
static bool app_is_main_token(const struct app_flow *app, const struct token *token)
{
    return !token->is_revoked && slice_equal(token_app(token), label_slice(&app->name)) &&
           slice_equal(slice_of(token->name, token->name_size), label_slice(&app->name));
}

static flow_step remove_generation;

/* Revokes the next token: with `kept`, another main one, and otherwise any that is limited to the
 * application's data. */
static bool app_revoke(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;
    const struct tokens *tokens = app->edge->config.tokens;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return false;
    for (uint32_t i = 0; i < tokens_count(tokens); i++) {
        const struct token *token = tokens_at(tokens, i);

        if (app->kept
                ? app_is_main_token(app, token) && token_id(token) != app->kept
                : !token->is_revoked && slice_equal(token_owner(token), label_slice(&app->name)))
            return app_next(app, app_revoke,
                            &(struct op){.kind = OP_TOKENS,
                                         .tokens = {.step = TOKENS_REVOKE, .id = token_id(token)}});
    }
    app->is_done = app->kept != 0;
    return !app->is_done && app_keys_visit(app, remove_generation);
}

static bool app_synced(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    return result->status == STATUS_OK && app_load(app, app->then);
}

/* Makes a flow begin with a quorum's view of the settings and with the record, so that a peer that
 * is cut off fails before it has changed anything. */
static enum edge_verdict app_run(struct edge_call *call, flow_step *step)
{
    struct app_flow *app = call->slot->route_data;

    app->then = step;
    (void)app_next(app, app_synced,
                   &(struct op){.kind = OP_SPACE_LIST, .consistency = CONSISTENCY_QUORUM});
    return edge_call_flow(call, &app->flow);
}

static bool rotate_begin(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    (void)result;
    if (app->record.state == APP_REMOVED ||
        (app->record.is_stored && app->record.state != APP_READY))
        return app_refuse_state(app);
    return app->record.is_stored ? app_make_token(app, app_token_made)
                                 : app_store(app, APP_READY, rotate_begin);
}

static bool rotate_finish(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;
    const struct tokens *tokens = app->edge->config.tokens;
    uint64_t newest_ms = 0;

    if (app->record.state != APP_READY)
        return app_refuse_state(app);
    for (uint32_t i = 0; i < tokens_count(tokens); i++)
        if (app_is_main_token(app, tokens_at(tokens, i)) &&
            tokens_at(tokens, i)->made_ms >= newest_ms) {
            newest_ms = tokens_at(tokens, i)->made_ms;
            app->kept = token_id(tokens_at(tokens, i));
        }
    return app->kept ? app_revoke(flow, result)
                     : app_fail(app, PROBLEM_CONFLICT, "the application has no token");
}

enum edge_verdict edge_app_rotate(struct edge_call *call)
{
    bool finishes;

    if (!app_begin(call) || !edge_query_flag(call, "finish", &finishes) ||
        !edge_tokens_check_first(call))
        return VERDICT_FAULT;
    return app_run(call, finishes ? rotate_finish : rotate_begin);
}

/* --- adding */

/* An interrupted attempt may have left a token. The new one is shown even if revoking that fails.
 */
static bool add_finished(struct flow *flow, const struct result *result)
{
    (void)app_done(flow, result);
    return app_revoke(flow, result);
}

static bool add_finish(struct flow *flow, const struct result *result)
{
    (void)result;
    return app_store((struct app_flow *)flow, APP_READY, add_finished);
}

/* Creates the next namespace. One that has settings keeps them, except for its bucket mark. The
 * record is stored first, unless the cluster needs a strong namespace before it can have one. */
static bool add_space(struct flow *flow, const struct result *result)
{
    static const unsigned spaces[] = {SPACE_BUCKET, SPACE_FIRST_DATABASE, SPACE_KEYS};
    struct app_flow *app = (struct app_flow *)flow;
    struct op op = {.kind = OP_SPACE_PUT, .condition = CONDITION_ABSENT, .space = app->space};

    if (result->status != STATUS_OK && result->status != STATUS_PRECONDITION)
        return false;
    if (result->status == STATUS_PRECONDITION &&
        edge_bucket_mark(app->edge, flow->op.ns) != flow->op.space.settings.bucket) {
        op.space =
            (struct op_space){.settings.bucket = flow->op.space.settings.bucket, .is_patch = true};
        op.condition = CONDITION_EXISTS;
        op.ns = flow->op.ns;
        return app_next(app, add_space, &op);
    }
    if (!app->written[0] && (app->at > 0 || edge_is_strong(app->edge, slice_text(APPS_NAMESPACE))))
        return app_store(app, APP_ADDING, add_space);
    if (app->at == sizeof spaces / sizeof *spaces)
        return app_make_token(app, app_token_made);
    if (spaces[app->at] == SPACE_FIRST_DATABASE) {
        op.space.settings.placement = PLACEMENT_PREFERRED;
        op.space.has_history_bytes = op.space.history_ms > 0;
        op.space.history_bytes =
            op.space.history_ms > 0 ? app_history_bytes(op.space.settings.quota) : 0;
    }
    op.space.settings.bucket = spaces[app->at] == SPACE_BUCKET ? BUCKET_YES : BUCKET_NO;
    op.ns = app_space(app, spaces[app->at++]);
    return app_next(app, add_space, &op);
}

/* A new application must not inherit anything. Its generation ends the tokens for its names that
 * this peer does not know. */
static bool add_check_unused(struct app_flow *app)
{
    const struct tokens *tokens = app->edge->config.tokens;

    if (app_find_service(app))
        return app_refuse_existing(app, "the service ", label_slice(&app->name),
                                   " has instances or routes");
    for (uint32_t i = 0; i < tokens_count(tokens); i++) {
        const struct token *token = tokens_at(tokens, i);

        if (token_is_live(token, app->edge->wall_ms) &&
            token->generation >= app->record.generation &&
            slice_equal(token_owner(token), label_slice(&app->name)))
            return app_refuse_existing(app, "the token ", slice_of(token->name, token->name_size),
                                       " was made for data with this name");
    }
    app->record.generation++;
    return app_keys_visit(app, add_space);
}

static bool add_checked(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;
    char name[NS_SIZE_MAX + 1];

    if (result->status != STATUS_OK)
        return false;
    array_each (const struct result_space, space, result->spaces.items, result->spaces.count) {
        if (!slice_equal(app_of(space->name), label_slice(&app->name)) ||
            (space->keys == 0 && space->own.set == 0)) /* it has only tombstones */
            continue;
        edge_text_copy(name, sizeof name, space->name);
        if (!edge_is_strong(app->edge, space->name))
            return app_fail(app, PROBLEM_CONFLICT, "the namespace ", name,
                            " exists and is not strong; choose another name, or wait some seconds "
                            "if it was just removed");
        if (!app->adopts)
            return app_refuse_existing(app, "the namespace ", space->name, " exists");
    }
    return app->adopts ? add_space(flow, result) : add_check_unused(app);
}

/* Requests carry no credential between peers. So a peer that has missed the removal of an earlier
 * application would let that one reach the data of its successor. */
static bool add_confirmed(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;
    char text[UINT8_MAX + 1];

    if (result->status != STATUS_OK)
        return false;
    for (struct slice names = result->tokens.unconfirmed; names.size > 0;) {
        struct slice state = text_trim(text_split(&names, ',')), name = text_split(&state, ';');

        if (state.size == 0)
            return app_fail(app, PROBLEM_CONFLICT, edge_text_copy(text, sizeof text, name),
                            " does not answer, and may still accept the credentials of a removed "
                            "application with this name; reconnect, stop or forget that peer, or "
                            "choose another name");
    }
    return app_next(app, add_checked,
                    &(struct op){.kind = OP_SPACE_LIST,
                                 .space = {.with_sizes = true, .app = label_slice(&app->name)}});
}

static bool add_begin(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;
    const struct app_record *record = &app->record;

    (void)result;
    if (record->is_stored
            ? record->state != APP_ADDING || !app->adopts
            : record->state == APP_READY &&
                  app_has_tokens(app->edge->config.tokens, label_slice(&app->name), false))
        return app_refuse_state(app);
    if (record->is_stored || record->generation == 0)
        return add_confirmed(flow, &(struct result){.status = STATUS_OK});
    return app_next(app, add_confirmed,
                    &(struct op){.kind = OP_TOKENS, .tokens.step = TOKENS_CONFIRM});
}

/* A restore has brought the namespaces, and may bring the tokens. */
static bool add_restored(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    (void)result;
    if (app->record.is_stored)
        return app_refuse_state(app);
    app->record.created_ms = app->restored_ms;
    return app_store(app, APP_READY, app_done);
}

enum edge_verdict edge_app_add(struct edge_call *call)
{
    if (app_is_name(call->parts[0]) && (edge_bucket_is_reserved(call->edge, call->parts[0]) ||
                                        slice_equal(call->parts[0], slice_text(SITE_BUCKET))))
        return edge_call_fault(call, PROBLEM_CONFLICT,
                               "the cluster uses a namespace with this name; choose another one");
    return app_begin(call) ? VERDICT_OP : VERDICT_FAULT;
}

enum edge_verdict edge_app_add_body(struct edge_call *call, struct slice body)
{
    struct app_flow *app = call->slot->route_data;
    json_auto_t *json = body.size > 0 ? edge_json_read(call, body) : json_object();
    json_t *history = json_object_get(json, "history"),
           *quota = json_object_get(json, "quota_bytes");
    json_t *adopt = json_object_get(json, "adopt");

    if (!json)
        return VERDICT_FAULT;
    if (json_object_size(json) == 1 &&
        date_read_rfc3339(edge_json_slice(json_object_get(json, "created")), &app->restored_ms))
        return app_run(call, add_restored);
    if (edge_json_unknown(json, "history quota_bytes adopt") || (adopt && !json_is_boolean(adopt)))
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "the body may have `history`, `quota_bytes` and `adopt`, or only the time `created`");
    call->op->space =
        (struct op_space){.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG},
                          .has_history = true,
                          .history_ms = HISTORY_MS};
    if ((history && !edge_space_field(call, "history", history)) ||
        (quota && !edge_space_field(call, "quota_bytes", quota)))
        return VERDICT_FAULT;
    app->space = call->op->space;
    app->adopts = json_is_true(adopt);
    return edge_tokens_check_first(call) ? app_run(call, add_begin) : VERDICT_FAULT;
}

/* --- removing */

static flow_step remove_space, remove_erase;

/* Runs a flow of files.h as a part of this one, and then continues with `then`. */
static bool remove_in_bucket(struct app_flow *app, const struct result *result, flow_step *self,
                             flow_step *then)
{
    struct file_flow *bucket = &app->deletion.collect.base;

    if (!result || flow_resume(&bucket->flow, result, app->flow.elapsed))
        return app_next(app, self, &bucket->flow.op);
    if (bucket->outcome == FILE_NOT_EMPTY && app->erases < ERASES_MAX)
        return remove_erase(&app->flow, &(struct result){.status = STATUS_OK});
    app->has_fault = bucket->outcome != FILE_OK;
    if (app->has_fault)
        edge_file_fault(&app->fault, bucket);
    return !app->has_fault && then(&app->flow, NULL);
}

static bool remove_delete(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    if (!result)
        file_bucket_delete(&app->deletion);
    return remove_in_bucket(app, result, remove_delete, remove_space);
}

static bool remove_uploads(struct flow *flow, const struct result *result)
{
    return remove_in_bucket((struct app_flow *)flow, result, remove_uploads, remove_delete);
}

static bool remove_erased(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    if (result->status != STATUS_OK)
        return false;
    file_bucket_delete_close(&app->deletion);
    app->deletion = (struct file_bucket_delete){0};
    edge_file_prepare(app->edge, &app->deletion.collect.base, label_slice(&app->ns), SLICE_NONE);
    app->deletion.collect.base.wall_ms -= flow->elapsed / 1000;
    app->deletion.collect.base.flow.elapsed = flow->elapsed;
    file_bucket_clear(&app->deletion);
    return remove_uploads(flow, NULL);
}

static bool remove_erase(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    app->erases++;
    return result->status == STATUS_OK && app_next(app, remove_erased,
                                                   &(struct op){.kind = OP_ERASE,
                                                                .ns = label_slice(&app->ns),
                                                                .erase.ends_locks = true,
                                                                .awaits_job = true});
}

/* Begins with the next namespace by discarding its history. */
static bool remove_held(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    (void)result;
    app->erases = 0;
    while (app->at <= SPACE_KEYS)
        if (edge_is_strong(app->edge, app_space(app, app->at++)))
            return app_next(app, remove_erase,
                            &(struct op){.kind = OP_SPACE_PUT,
                                         .ns = label_slice(&app->ns),
                                         .space = {.is_patch = true, .has_history = true}});
    return app_store(app, APP_REMOVED, app_done);
}

/* After another request has finished the removal, the namespaces may be a new application's. */
static bool remove_space(struct flow *flow, const struct result *result)
{
    (void)result;
    return app_hold((struct app_flow *)flow, remove_held);
}

static flow_step remove_index;

static bool remove_list_indexes(struct flow *flow, const struct result *result)
{
    return (result->status == STATUS_OK || result->status == STATUS_MISSING) &&
           app_next((struct app_flow *)flow, remove_index, &(struct op){.kind = OP_INDEXES});
}

static bool remove_index(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    if (result->status != STATUS_OK)
        return false;
    array_each (const struct result_index, index, result->indexes.items, result->indexes.count) {
        if (!slice_equal(app_of(index->ns), label_slice(&app->name)))
            continue;
        app->ns = label_make(index->ns);
        memcpy(app->id, index->field.data, index->field.size);
        return app_next(app, remove_list_indexes,
                        &(struct op){.kind = OP_INDEXES,
                                     .ns = label_slice(&app->ns),
                                     .indexes = {.is_drop = true,
                                                 .field = slice_of(app->id, index->field.size)}});
    }
    return remove_space(flow, NULL);
}

/* The names of its Consul sessions begin with the namespace of its keys. */
static bool remove_sessions(struct app_flow *app)
{
    struct slice ns = slice_text(SESSIONS_NAMESPACE);

    app->ns = app_namespace(label_slice(&app->name), APP_KEYS);
    return edge_is_strong(app->edge, ns)
               ? app_next(app, remove_list_indexes,
                          &(struct op){.kind = OP_ERASE,
                                       .ns = ns,
                                       .erase.prefix = label_slice(&app->ns),
                                       .awaits_job = true})
               : remove_list_indexes(&app->flow, &(struct result){.status = STATUS_OK});
}

static bool remove_after_functions(struct flow *flow, const struct result *result)
{
    return (result->status == STATUS_OK || result->status == STATUS_MISSING) &&
           remove_sessions((struct app_flow *)flow);
}

static bool remove_functions(struct app_flow *app)
{
    struct op op = {.kind = OP_DELETE, .ns = slice_text(FUNCTIONS_NAMESPACE)};

    app->id[0] = '@';
    memcpy(app->id + 1, label_slice(&app->name).data, app->name.size);
    op.key = slice_of(app->id, 1u + app->name.size);
    return edge_is_strong(app->edge, op.ns) ? app_next(app, remove_after_functions, &op)
                                            : remove_sessions(app);
}

static bool remove_services(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;
    const struct catalog_instance *found = app_find_service(app);

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return false;
    if (!found)
        return remove_functions(app);
    memcpy(app->id, found->id.data, found->id.size);
    return app_next(
        app, remove_services,
        &(struct op){.kind = OP_SERVICE,
                     .service = {.step = found->home == ROUTE_HOME ? SERVICE_ROUTE : SERVICE_REMOVE,
                                 .id = slice_of(app->id, found->id.size),
                                 .home = found->home}});
}

/* A full list of tokens must not prevent a removal. It has no space for a successor either. */
static bool remove_generation_ended(struct flow *flow, const struct result *result)
{
    return (result->status == STATUS_OK || result->status == STATUS_FULL) &&
           app_hold((struct app_flow *)flow, remove_services);
}

/* Ends the tokens that only a peer that is down or cut off knows. */
static bool remove_generation(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    return tokens_generation(app->edge->config.tokens, label_slice(&app->name)) <
                   app->record.generation
               ? app_make_token(app, remove_generation_ended)
               : remove_generation_ended(flow, result);
}

static bool remove_begin(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;

    (void)result;
    if (app->record.state == APP_REMOVED)
        return app_refuse_state(app);
    app->record.generation += app->record.state != APP_REMOVING;
    return app_store(app, APP_REMOVING, app_revoke);
}

enum edge_verdict edge_app_remove(struct edge_call *call)
{
    struct slice confirm = SLICE_NONE;

    if (!app_begin(call))
        return VERDICT_FAULT;
    (void)edge_query_get(call, "confirm", &confirm);
    if (!slice_equal(confirm, call->parts[0]))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "this deletes all data of the application; repeat its name in the "
                               "parameter `confirm`");
    call->slot->is_patient = true;
    return app_run(call, remove_begin);
}

/* --- responses */

void edge_app_changed(struct edge_answer *answer, const struct result *result)
{
    const struct app_flow *app = answer->slot->route_data;

    if (app->has_fault)
        edge_answer_fault(answer, &app->fault, NULL);
    else if (app->is_done && app->environment)
        edge_json_reply(answer, 201, result,
                        EDGE_JSON({"name", edge_json_label(&app->name)},
                                  {"environment", json_incref(app->environment)}));
    else if (app->is_done)
        edge_answer_no_content(answer, NULL);
    else if (result->kind == OP_TOKENS)
        edge_tokens_reply(answer, result);
    else if (result->kind == OP_SPACE_PUT)
        edge_space_reply(answer, result);
    else
        edge_answer_refuse(answer, result);
}
