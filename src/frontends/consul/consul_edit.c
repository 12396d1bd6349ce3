/* consul_edit.c: read-modify-write of registrations (consul_entity.h). */
#include <stdlib.h>

#include "consul_entity.h"

static struct consul_edit *edit_of(const struct http_slot *slot)
{
    return slot->route_data;
}

/* --- running a plan */

/* A heartbeat names only its check, so an application must not take over the id of another. */
static bool edit_takes_check(const struct edge_call *call, const struct service *service)
{
    const struct catalog *catalog = call->edge->config.catalog;

    for (uint32_t i = 0; i < catalog_all(catalog); i++) {
        const struct catalog_instance *other = catalog_any(catalog, i);
        struct reader checks = reader_over(service->checks);
        struct service_check check;

        while (other->home == call->edge->config.id8 && !(other->flags & SERVICE_GONE) &&
               !edge_sees_service(call->slot, other->service.name) &&
               service_check_next(&checks, &check))
            if (service_has_check(other->service.checks, check.id))
                return true;
    }
    return false;
}

/* Returns whether a write concerns only an application's own service. False: call->fault. */
static bool edit_is_allowed(struct edge_call *call)
{
    const struct op_service *write = &call->op->service;
    const struct catalog_instance *old = consul_live(call->edge, write->home, write->id);
    struct service service = {0};

    if (call->slot->app.size == 0)
        return true;
    if (write->step != SERVICE_PUT || write->home != call->edge->config.id8 ||
        !service_read(write->record, &service))
        return edge_refuse(call->fault, PROBLEM_FORBIDDEN,
                           "an application registers its service under /v1/agent");
    if (edit_takes_check(call, &service))
        return edge_refuse(call->fault, PROBLEM_CONFLICT,
                           "another service at this peer has a check with this id");
    return edge_may_use_service(call, service.name) && edge_call_has_port(call) &&
           (!old || edge_sees_service(call->slot, old->service.name) ||
            edge_refuse(call->fault, PROBLEM_CONFLICT, SERVICE_ID_TAKEN));
}

static enum edge_verdict edit_plan(struct edge_call *call, struct consul_edit *edit)
{
    enum edge_verdict verdict;
    json_auto_t *json = edit->ask.name.size > 0 /* the path says everything */
                            ? json_object()
                            : edge_json_read(call, slice_of(edit->body, edit->body_size));

    if (!json)
        return VERDICT_FAULT;
    *call->op = (struct op){.kind = OP_SERVICE, .service.step = SERVICE_PUT};
    verdict = edit->plan(call, edit, json);
    return verdict != VERDICT_OP || edit_is_allowed(call) ? verdict : VERDICT_FAULT;
}

static bool edit_next(struct flow *flow, const struct result *result)
{
    struct consul_edit *edit = edit_of(flow->context);
    struct op op;
    struct edge_call call = {
        .edge = edit->edge, .slot = flow->context, .op = &op, .fault = &edit->fault};
    bool is_done = result->status == STATUS_OK ||
                   (result->status == STATUS_MISSING && flow->op.service.step == SERVICE_REMOVE);
    enum edge_verdict verdict;

    if (!is_done && result->status != STATUS_PRECONDITION)
        return false;
    edit->step += is_done;
    verdict = edit_plan(&call, edit);
    edit->has_fault = verdict == VERDICT_FAULT;
    if (verdict == VERDICT_LOCAL)
        edit->plan = NULL;
    return verdict == VERDICT_OP && flow_continue(flow, &op);
}

enum edge_verdict consul_edit(struct edge_call *call, struct slice body, consul_plan *plan)
{
    struct consul_edit *edit = calloc(1, sizeof *edit + body.size);
    enum edge_verdict verdict;

    if (!edit)
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    edit->ask = *consul_ask_of(call->slot);
    free(call->slot->route_data);
    call->slot->route_data = edit;
    call->slot->kind = OP_SERVICE;
    call->slot->serves_apps = true; /* see edit_is_allowed */
    edit->edge = call->edge;
    edit->plan = plan;
    edit->body_size = body.size;
    if (body.size > 0)
        memcpy(edit->body, body.data, body.size);
    verdict = edit_plan(call, edit);
    if (verdict != VERDICT_LOCAL)
        return verdict == VERDICT_OP ? edge_call_steps(call, &edit->flow, edit_next) : verdict;
    /* There is nothing to do, unless this peer has not received the catalog yet. */
    *call->op = (struct op){.kind = OP_SERVICE, .service.step = SERVICE_WAIT};
    return VERDICT_OP;
}

static void edit_reply(struct edge_answer *answer, const struct result *result, const char *body)
{
    const struct consul_edit *edit = edit_of(answer->slot);

    if (edit->has_fault)
        edge_answer_fault(answer, &edit->fault, NULL);
    else if (!edit->plan || result->status == STATUS_OK)
        edge_answer_text(answer, 200, "application/json", slice_text(body));
    else
        consul_reply_done(answer, result);
}

void consul_edit_reply(struct edge_answer *answer, const struct result *result)
{
    if (answer->slot->flow)
        edit_reply(answer, result, "");
    else
        consul_reply_done(answer, result);
}

void consul_edit_true(struct edge_answer *answer, const struct result *result)
{
    if (answer->slot->flow)
        edit_reply(answer, result, "true\n");
    else if (!consul_has_failed(answer, result))
        edge_answer_text(answer, 200, "application/json", slice_text("true\n"));
}

/* --- writes */

const struct catalog_instance *consul_live(const struct edge *edge, uint64_t home, struct slice id)
{
    const struct catalog_instance *found =
        edge->config.catalog ? catalog_find(edge->config.catalog, home, id) : NULL;

    return found && !(found->flags & SERVICE_GONE) ? found : NULL;
}

void consul_edit_guard(struct edge_call *call, uint64_t home)
{
    const struct catalog *catalog = call->edge->config.catalog;
    const struct catalog_instance *old =
        catalog ? catalog_find(catalog, home, call->op->service.id) : NULL;

    call->op->service.home = home;
    call->op->service.known_change = !catalog ? 0 : old ? old->stamp : 1;
}

static void edit_name(struct edge_call *call, uint64_t home, struct slice id)
{
    struct consul_edit *edit = edit_of(call->slot);

    memcpy(edit->id, id.data, id.size);
    call->op->service.id = slice_of(edit->id, id.size);
    consul_edit_guard(call, home);
}

enum edge_verdict consul_edit_remove(struct edge_call *call, const struct catalog_instance *old)
{
    call->op->service.step = SERVICE_REMOVE;
    edit_name(call, old->home, old->id);
    return VERDICT_OP;
}

void consul_draft_open(struct consul_draft *draft, uint64_t home, struct slice id,
                       const struct service *service)
{
    const struct service node = {.name = slice_text(CATALOG_NODE_SERVICE), .weight = 1};

    draft->home = home;
    draft->id = id;
    draft->service = service ? *service : node;
    draft->removed = SLICE_NONE;
    draft->meta = edge_json_pairs(draft->service.meta);
    draft->extra = consul_extra(&draft->service);
    if (!json_is_object(draft->extra)) {
        json_decref(draft->extra);
        draft->extra = json_object();
    }
    draft->checks = (struct consul_definitions){
        .out = writer_over(draft->buffer, sizeof draft->buffer), .notes = json_object()};
}

unsigned consul_keep_checks(struct consul_definitions *all, struct slice earlier,
                            const json_t *extra, struct slice removed)
{
    const json_t *notes = json_object_get(extra, "Notes");
    struct reader in = reader_over(earlier);
    struct service_check check;
    unsigned count = 0;

    while (service_check_next(&in, &check)) {
        const char *id = (const char *)check.id.data;

        if (slice_equal(check.id, removed) ||
            service_has_check(slice_of(all->out.data, all->out.size), check.id))
            continue;
        count++;
        service_check_write(&check, &all->out);
        (void)json_object_setn(all->notes, id, check.id.size,
                               json_object_getn(notes, id, check.id.size));
    }
    return count;
}

static void draft_write_meta(struct consul_draft *draft, struct writer *out)
{
    const char *name;
    json_t *value;
    char *extra;

    (void)json_object_del(draft->meta, CONSUL_EXTRA);
    json_object_foreach (draft->meta, name, value)
        service_meta_write(name, edge_json_slice(value), out);
    if (json_object_size(draft->checks.notes) > 0)
        (void)json_object_set(draft->extra, "Notes", draft->checks.notes);
    else
        (void)json_object_del(draft->extra, "Notes");
    if (json_object_size(draft->extra) == 0)
        return;
    extra = json_dumps(draft->extra, JSON_COMPACT);
    if (extra)
        service_meta_write(CONSUL_EXTRA, slice_text(extra), out);
    out->is_full |= !extra;
    free(extra);
}

static enum edge_verdict draft_write(struct edge_call *call, struct consul_draft *draft)
{
    struct consul_edit *edit = edit_of(call->slot);
    SCRATCH_WRITER(meta, SERVICE_RECORD_MAX);
    struct writer out = writer_over(edit->record, sizeof edit->record);
    unsigned kept =
        consul_keep_checks(&draft->checks, draft->service.checks, draft->extra, draft->removed);

    if (draft->checks.at + kept > SERVICE_CHECKS_MAX)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "a service or node may have at most 16 checks");
    draft_write_meta(draft, &meta);
    draft->service.meta = slice_of(meta.data, meta.size);
    draft->service.checks = slice_of(draft->checks.out.data, draft->checks.out.size);
    service_write(&draft->service, &out);
    if (meta.is_full || draft->checks.out.is_full || out.is_full)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the registration has more than 16384 bytes");
    call->op->service.record = writer_done(&out);
    edit_name(call, draft->home, draft->id);
    return VERDICT_OP;
}

enum edge_verdict consul_draft_close(struct edge_call *call, struct consul_draft *draft,
                                     bool is_valid)
{
    enum edge_verdict verdict = is_valid ? draft_write(call, draft) : VERDICT_FAULT;

    json_decref(draft->meta);
    json_decref(draft->extra);
    json_decref(draft->checks.notes);
    return verdict;
}

enum edge_verdict consul_edit_drop(struct edge_call *call, uint64_t home, struct slice check,
                                   struct slice except)
{
    const struct catalog *catalog = call->edge->config.catalog;
    SCRATCH struct consul_draft draft;

    for (uint32_t i = 0; catalog && i < catalog_all(catalog); i++) {
        const struct catalog_instance *old = catalog_any(catalog, i);

        if (old->home != home || old->flags & SERVICE_GONE || slice_equal(old->id, except) ||
            !edge_sees_service(call->slot, old->service.name) ||
            !service_has_check(old->service.checks, check))
            continue;
        consul_draft_open(&draft, home, old->id, &old->service);
        draft.removed = check;
        return consul_draft_close(call, &draft, true);
    }
    return VERDICT_LOCAL;
}
