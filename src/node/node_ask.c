/* node_ask.c: dispatches requests. Each kind has one row in `ask_kinds` and one handler, which is
 * of one of three sorts:
 *
 *   answer   fills in the result from this peer's own state, in any phase
 *   begin    starts a task, because other peers or the disk take part; the node must be open
 *   serve    replies by itself, or chooses between the two other ways */
#include "node_room.h"
#include "events/node_watch.h"
#include "events/node_channel.h"
#include "rebalance/node_move.h"
#include "restore/node_rollback.h"
#include "services/node_service.h"
#include "query/node_sql.h"
#include "metadata/node_metadata.h"
#include "txn/node_txn.h"

typedef void ask_begin(struct node *node, struct node_task *task);

static bool ask_is_open(const struct node *node)
{
    return node->phase == NODE_OPEN && node->is_founded;
}

/* Replies with STATUS_OK, and returns the result for the caller to complete. */
static struct result *ask_reply(struct node *node, const struct op *op, ticket asker)
{
    return node_reply_status(node, op, asker, STATUS_OK);
}

static void ask_refuse(struct node *node, const struct op *op, ticket asker, enum status status)
{
    struct node_outcome outcome = {.status = status};

    if (status != STATUS_NOT_READY || node_op_is_write(op))
        outcome.outcome = OUTCOME_NOT_STORED;
    (void)node_reply_client(node, op, asker, &outcome);
}

/* Refuses the request, and returns false, unless the node is open and the session token valid. */
static bool ask_admit(struct node *node, const struct op *op, ticket asker)
{
    if (ask_is_open(node) && node_session_is_good(node, op))
        return true;
    ask_refuse(node, op, asker, ask_is_open(node) ? STATUS_SESSION : STATUS_NOT_READY);
    return false;
}

static void ask_task(struct node *node, const struct op *op, ticket asker, ask_begin *begin)
{
    struct node_task *task;

    if (!ask_admit(node, op, asker))
        return;
    node_hot_seen(node, op);
    if (node_local_get(node, op, asker) || node_local_write(node, op, asker))
        return;
    ensure(node_update_is_sound(node, op));
    task = node_task_for(node, TASK_CLIENT, op);
    if (!task) {
        ask_refuse(node, op, asker, STATUS_OVERLOAD);
        return;
    }
    task->ticket = asker;
    node->asked += op_is_kv(op) || op->kind == OP_LIST;
    node_task_timed(node, task, op->timeout_ms);
    begin(node, task);
}

/* --- the start of a task */

static void ask_row(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;

    if ((op->kind == OP_GET || node_op_is_write(op)) && node_space_is_strong(node, op->ns, op->key))
        node_txn_add_time(node, task, 0);
    node_task_hash(node, task);
    node_idempotency_name(node, task);
    if (op_is_kv(op) && op->kv.field_check != FIELD_UNCHECKED)
        node_field_check(node, task);
    else
        node_task_begin(node, task);
}

/* One row goes to its coordinator. Several rows become a group of tasks, or a transaction. */
static void ask_write(struct node *node, struct node_task *task)
{
    struct op *op = &task->op;

    if (op->kind == OP_DELETE && node_space_is_strong(node, op->ns, op->key))
        op->kv.is_multi_row = false; /* there are no collections */
    if (node_op_is_direct(op)) {
        op->key = slice_text(LOG_ANY_KEY);
        op->kv.is_multi_row = false;
    }
    if (op->kind == OP_DELETE && op->lock)
        op->kv.time = node_nslock_time(node, op->lock);
    if (node_nslock_declines(node, op))
        node_task_fail(node, task, STATUS_UNSUPPORTED);
    else if (!op->kv.is_multi_row)
        ask_row(node, task);
    else if (op->kv.update != UPDATE_TXN)
        node_group_begin(node, task);
    else
        node_txn_begin(node, task);
}

static void ask_list(struct node *node, struct node_task *task)
{
    if (task->op.at == 0 && (task->op.list.with_values || task->op.list.marks_empty))
        node_group_begin(node, task);
    else
        node_task_begin(node, task);
}

/* --- kinds that need a task only sometimes, or never */

static void ask_get(struct node *node, const struct op *op, ticket asker)
{
    if (op->wait_ms == 0 || op->at != 0)
        ask_task(node, op, asker, ask_row);
    else if (ask_admit(node, op, asker))
        node_watch_begin(node, op, asker);
}

static void ask_keys(struct node *node, const struct op *op, ticket asker)
{
    if (ask_is_open(node) && node_names_serves(node, op))
        ask_task(node, op, asker, node_names_begin);
    else if (op->list.is_snapshot && op->at == 0 && ask_is_open(node) &&
             node_nslock_check(node, op) != STATUS_UNSUPPORTED)
        node_nslock_ask(node, op, asker);
    else
        ask_task(node, op, asker, ask_list);
}

static void ask_lookup(struct node *node, const struct op *op, ticket asker)
{
    if (ask_is_open(node) && !op->kv.is_verify &&
        node_key_is_in_cell(node, node_key_prefix(node, op->ns, op->key)))
        node_query_owners(node, op, ask_reply(node, op, asker));
    else
        ask_task(node, op, asker, ask_row);
}

static void ask_erase(struct node *node, const struct op *op, ticket asker)
{
    if (op->lock)
        node_nslock_ask(node, op, asker);
    else
        node_erase_begin(node, op, asker);
}

static void ask_space(struct node *node, const struct op *op, ticket asker)
{
    if (node_mesh_asks_all(node, op))
        ask_task(node, op, asker, node_spaces_begin);
    else
        node_space_query(node, op, ask_reply(node, op, asker));
}

static void ask_service(struct node *node, const struct op *op, ticket asker)
{
    if (op->service.step == SERVICE_WAIT)
        node_service_wait(node, op, asker);
    else if (op->service.step == SERVICE_CONFIRM)
        node_death_confirm(node, op, asker);
    else
        ask_task(node, op, asker, node_services_begin);
}

static void ask_cluster(struct node *node, const struct op *op, ticket asker)
{
    if (node_census_is_wide(node, op))
        ask_task(node, op, asker, node_census_begin);
    else
        node_query_status(node, op, ask_reply(node, op, asker));
}

static void ask_feed(struct node *node, const struct op *op, ticket asker)
{
    node_watchers_query(node, op, asker, ask_reply(node, op, asker));
}

static void ask_leave(struct node *node, const struct op *op, ticket asker)
{
    struct node_outcome outcome = {.status =
                                       ask_is_open(node) ? node_leave(node) : STATUS_NOT_READY};

    (void)node_reply_client(node, op, asker, &outcome); /* its job shows the progress */
}

static enum status forget_apply(struct node *node, const struct op *op)
{
    struct node_id id;

    if (op->forget.id.size != NODE_ID_SIZE)
        return STATUS_BAD;
    memcpy(id.bytes, op->forget.id.data, NODE_ID_SIZE);
    if (!op->forget.is_forced && node_forget_is_blind(node) && id_prefix(&id) != node->self)
        return STATUS_UNREACHABLE;
    return op->forget.expels ? node_expel(node, &id) : node_forget_now(node, id_prefix(&id));
}

static void forget_stored(struct node *node, struct node_task *task, enum status status)
{
    node_finish(node, task, &(struct node_outcome){.status = status});
}

/* The reply waits for the disk, because a restart would otherwise undo the change. */
static void ask_forget(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.stored = forget_stored};
    enum status status = forget_apply(node, &task->op);

    task->handlers = &handlers;
    if (status == STATUS_OK)
        node_persist_for(node, task);
    else
        forget_stored(node, task, status);
}

/* Runs an operator's command that needs no task. */
static void ask_change(struct node *node, const struct op *op, struct result *result)
{
    if (op->kind == OP_JOIN)
        result->status = node_join_through(node, op->join.seeds);
    else if (op->kind == OP_REJOIN)
        result->status = node_rejoin(node);
    else if (op->kind == OP_BLOCK)
        result->status = node_block(node, op->block.peers);
    else
        node_machine_drain(node, op->drain.is_enabled);
}

static void ask_pause(struct node *node, const struct op *op, ticket asker)
{
    if (ask_is_open(node))
        (void)node_clock_waits(node);
    (void)ask_reply(node, op, asker);
}

static const struct ask_kind {
    void (*answer)(struct node *node, const struct op *op, struct result *result);
    ask_begin *begin;
    void (*serve)(struct node *node, const struct op *op, ticket asker);
    bool needs_open;  /* `serve` runs only after ask_admit */
    bool needs_lists; /* it reads or changes the settings or tokens, which a joining peer lacks */
} ask_kinds[OP_KINDS] = {
    [OP_GET] = {.serve = ask_get},
    [OP_PUT] = {.begin = ask_write},
    [OP_DELETE] = {.begin = ask_write},
    [OP_UPDATE] = {.begin = ask_write},
    [OP_LOOKUP] = {.serve = ask_lookup},
    [OP_COLLECTION] = {.begin = node_group_begin},
    [OP_LIST] = {.serve = ask_keys},
    [OP_WATCH] = {.serve = node_watch_begin, .needs_open = true},
    [OP_ERASE] = {.serve = ask_erase},
    [OP_NSLOCK] = {.serve = node_nslock_ask, .needs_open = true},
    [OP_SCAN] = {.begin = ask_row},
    [OP_SQL] = {.serve = node_sql_ask, .needs_open = true},
    [OP_INDEXES] = {.begin = node_index_begin},
    [OP_RESTORE] = {.begin = ask_row},
    [OP_VERSIONS] = {.begin = ask_row},
    [OP_PURGE] = {.begin = ask_row},
    [OP_SNAPSHOT] = {.begin = node_task_begin},
    [OP_ROLLBACK] = {.serve = node_rollback_ask, .needs_open = true},
    [OP_SPACE_GET] = {.answer = node_space_query, .needs_lists = true},
    [OP_SPACE_PUT] = {.begin = node_space_put, .needs_lists = true},
    [OP_SPACE_LIST] = {.serve = ask_space, .needs_lists = true},
    [OP_SPACE_DELETE] = {.begin = node_space_change, .needs_lists = true},
    [OP_PUBLISH] = {.serve = node_publish, .needs_open = true},
    [OP_SUBSCRIBE] = {.serve = node_listen, .needs_open = true},
    [OP_CHANNELS] = {.begin = node_mesh_begin},
    [OP_NOTIFY] = {.serve = node_notes_set, .needs_open = true},
    [OP_SERVICE] = {.serve = ask_service},
    [OP_SELF] = {.answer = node_query_self},
    [OP_MEMBERS] = {.serve = ask_feed},
    [OP_CLUSTER] = {.serve = ask_cluster},
    [OP_READY] = {.answer = node_query_ready},
    [OP_METRICS] = {.answer = node_query_status},
    [OP_EVENTS] = {.serve = ask_feed},
    [OP_HOT] = {.answer = node_view_work},
    [OP_CONFLICTS] = {.answer = node_view_work},
    [OP_GOSSIP] = {.answer = node_gossip_show},
    [OP_MESH] = {.begin = node_mesh_begin},
    [OP_RING] = {.answer = node_ring},
    [OP_OVERLAY] = {.begin = node_overlay_begin},
    [OP_PREVIEW] = {.answer = node_preview},
    [OP_JOIN] = {.answer = ask_change},
    [OP_REJOIN] = {.answer = ask_change},
    [OP_LEAVE] = {.serve = ask_leave},
    [OP_FORGET] = {.begin = ask_forget},
    [OP_DRAIN] = {.answer = ask_change},
    [OP_BLOCK] = {.answer = ask_change},
    [OP_WEIGHT] = {.begin = node_weight_begin},
    [OP_JOBS] = {.begin = node_jobs_begin},
    [OP_KEYS] = {.begin = node_keys_begin},
    [OP_INVITE] = {.begin = node_invite_make},
    [OP_TOKENS] = {.begin = node_tokens_begin, .needs_lists = true},
    [OP_BACKUPS] = {.begin = node_backups_begin, .needs_lists = true},
    [OP_PAUSE] = {.serve = ask_pause},
    [OP_PROGRAM] = {.serve = node_program_ask, .needs_open = true},
    [OP_DIGEST] = {.serve = node_digest_begin},
};

void node_ask(struct node *node, const struct op *op, ticket asker)
{
    const struct ask_kind *kind;

    ensure(op->kind > 0 && op->kind < OP_KINDS);
    kind = &ask_kinds[op->kind];
    if (kind->needs_lists && node->is_place_due)
        ask_refuse(node, op, asker, STATUS_NOT_READY);
    else if (node_history_forbids(node, op))
        ask_refuse(node, op, asker, STATUS_OBJECT_LOCK);
    else if (kind->answer)
        kind->answer(node, op, ask_reply(node, op, asker));
    else if (kind->begin)
        ask_task(node, op, asker, kind->begin);
    else if (!kind->needs_open || ask_admit(node, op, asker))
        kind->serve(node, op, asker);
}
