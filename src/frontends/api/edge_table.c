/* edge_table.c: the entries of a table, and everything that happens to them:
 *
 *   GET /v1/txn/{ns}/{table...}      what there is now
 *   GET /v1/watch/{ns}/{table...}    read --> events since `next` --> wait for another version --.
 *                                                   ^                                             |
 *                                                   '---------------------------------------------'
 *
 * Each version has its latest events in it, so a watcher is told each once and in order, however
 * many versions went by; or `reset`, with all entries, where some are forgotten. */
#include <stdlib.h>

#include "edge_txn.h"

#define WATCH_WAIT_MS 15000u /* then owners are asked whether that is still the table */

struct table_watch {
    struct flow flow;
    struct edge *edge;
    struct op op;    /* the read, without conditions */
    uint64_t next;   /* events from this revision on are to be told; 0: first all entries */
    bool is_checked; /* there can be a table */
};

static bool table_open(const struct result *result, struct table *table)
{
    bool is_there = result->status == STATUS_OK && result->value_count > 0;

    if (is_there && result->values[0].type != TYPE_TABLE)
        return false;
    return table_read(is_there ? result->values[0].body : SLICE_NONE, table);
}

/* --- what there is */

enum edge_verdict edge_table_get(struct edge_call *call)
{
    edge_kv_kind(call, OP_GET);
    if (!edge_kv_target(call) || !edge_query_at(call) || !edge_query_version(call))
        return VERDICT_FAULT;
    call->op->condition = 0; /* of the table nothing but the entries is known to clients */
    if (edge_query_get(call, "prefix", &call->slot->prefix))
        call->slot->prefix = edge_call_copy(call, call->slot->prefix);
    return VERDICT_OP;
}

static json_t *table_state(const struct edge_answer *answer, const struct table *table,
                           uint64_t revision)
{
    return EDGE_JSON({"revision", edge_json_decimal(revision)},
                     {"entries", edge_table_entries(table, answer->slot->prefix)});
}

void edge_table_reply(struct edge_answer *answer, const struct result *result)
{
    SCRATCH struct table table;

    if (table_open(result, &table))
        edge_json_reply(answer, 200, result, table_state(answer, &table, result->revision));
    else
        edge_txn_mismatch(answer, result);
}

/* --- what happens */

/* Asks for the next version. */
static bool watch_wait(struct http_slot *slot, const struct result *result)
{
    struct table_watch *watch = slot->route_data;
    struct op op = watch->op;

    op.wait_ms = WATCH_WAIT_MS;
    if (result->status == STATUS_OK && result->kind == OP_GET) {
        op.condition = CONDITION_NONE_MATCH;
        op.etags[op.etag_count++] = result->etag;
    }
    return flow_continue(slot->flow, &op);
}

static void watch_tell(struct edge_answer *answer, const struct table *table, uint64_t revision)
{
    struct table_watch *watch = answer->slot->route_data;
    json_auto_t *events = NULL;
    json_t *event;
    size_t i;

    if (watch->next == 0 || watch->next <= table->compacted ||
        (revision == 0 && watch->next > 1)) { /* it is gone, and nobody knows since when */
        edge_stream_event(answer, "reset", edge_json_decimal(revision),
                          table_state(answer, table, revision));
        return;
    }
    events = edge_table_events(table, answer->slot->prefix, watch->next - 1);
    json_array_foreach (events, i, event) {
        json_auto_t *name = json_incref(json_object_get(event, "event"));
        json_t *id = json_object_get(event, "revision");
        json_t *next = json_object_get(json_array_get(events, i + 1), "revision");

        (void)json_object_del(event, "event");
        /* One change has one revision: whoever comes back behind it has seen all of it. */
        edge_stream_event(answer, json_string_value(name),
                          json_equal(id, next) ? NULL : json_incref(id), json_incref(event));
    }
}

/* There is no table: can there be one, in such a namespace? A request that asks nothing says so. */
static bool watch_check(struct http_slot *slot)
{
    static const uint8_t NOTHING[6];
    struct table_watch *watch = slot->route_data;
    struct op op = watch->op;

    watch->is_checked = true;
    op.kind = OP_UPDATE;
    op.kv.update = UPDATE_TABLE;
    op.kv.body = slice_of(NOTHING, sizeof NOTHING);
    return flow_continue(slot->flow, &op);
}

/* Tells what is new, into the part of the answer that waits to be sent. False: the stream ends. */
static bool watch_step(struct flow *flow, const struct result *result)
{
    struct http_slot *slot = flow->context;
    struct table_watch *watch = slot->route_data;
    struct edge_answer answer = {.edge = watch->edge, .slot = slot};
    bool is_gone = result->status == STATUS_MISSING || result->kind == OP_UPDATE;
    SCRATCH struct table table;

    if (result->status == STATUS_NOT_MODIFIED)
        return watch_wait(slot, result);
    if (result->status == STATUS_MISSING && !watch->is_checked)
        return watch_check(slot);
    if ((result->status != STATUS_OK && result->status != STATUS_MISSING) ||
        !(is_gone ? table_read(SLICE_NONE, &table) : table_open(result, &table)))
        return false;
    watch->is_checked = true;
    edge_answer_begin(&answer, &slot->base.reply, 0);
    if (!slot->is_begun)
        edge_stream_begin(&answer, result);
    if (!is_gone || watch->next != 1)
        watch_tell(&answer, &table, is_gone ? 0 : result->revision);
    watch->next = is_gone ? 1 : result->revision + 1;
    return edge_out_end(&answer.out, answer.start) && watch_wait(slot, result);
}

enum edge_verdict edge_table_watch(struct edge_call *call)
{
    struct table_watch *watch = calloc(1, sizeof *watch);
    struct http_slot *slot = call->slot;
    struct slice since = SLICE_NONE;
    enum edge_verdict verdict = edge_table_get(call);

    slot->route_data = watch;
    if (verdict != VERDICT_OP || edge_query_choice(call, "every", "true false") == -2)
        return VERDICT_FAULT;
    if (!watch)
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for a watcher");
    if (call->head->seen[EDGE_FIELD_LAST_EVENT_ID])
        since = call->head->fields[EDGE_FIELD_LAST_EVENT_ID];
    else
        (void)edge_query_get(call, "since", &since);
    if (!edge_decimal(since, &watch->next))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "`since` or Last-Event-ID is not a table revision");
    watch->next += since.size > 0;
    watch->edge = call->edge;
    watch->op = *call->op;
    slot->is_stream = true;
    slot->is_lines = edge_accepts(call, "application/x-ndjson");
    return edge_call_steps(call, &watch->flow, watch_step);
}

void edge_table_watch_reply(struct edge_answer *answer, const struct result *result)
{
    if (answer->slot->is_begun) { /* the client comes again with the last id */
        if (!answer->slot->is_http10)
            EDGE_PUT(&answer->out, "0\r\n\r\n");
    } else if (result->status == STATUS_OK || result->status == STATUS_TYPE) {
        edge_txn_mismatch(answer, result);
    } else {
        edge_answer_refuse(answer, result);
    }
}
