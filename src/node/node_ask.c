/* node_ask.c: what clients and operators ask, and which way it goes.
 *
 *   request -+-> this peer knows the answer --------------------> node_query
 *            +-> it is not open, or has nothing to wait for ----> node_request_plain
 *            +-> somebody wants to hear of changes -------------> node_watch_begin
 *            +-> it is about channels --------------------------> node_publish, node_listen
 *            '-> others have a part in it, or the disk: a task -> as its kind begins (ask_kinds) */
#include "node_room.h"
#include "watch/node_watch.h"
#include "channel/node_channel.h"
#include "keys/node_keys.h"
#include "request/node_request.h"
#include "service/node_service.h"
#include "strong/node_strong.h"

/* One row goes to its coordinator; many are worked on as a group. */
static void ask_rows(struct node *node, struct node_task *task)
{
    const struct op *op = &task->op;

    if (op->kind == OP_DELETE && node_space_is_strong(node, op->ns, op->key))
        task->op.is_many = false; /* there are no collections */
    if (op->is_many) {
        if (op->type == TYPE_TXN && op->script != 0)
            node_script_begin(node, task);
        else if (op->type == TYPE_TXN)
            node_txn_begin(node, task);
        else
            node_group_begin(node, task);
        return;
    }
    if ((op->kind == OP_GET || node_op_is_write(op)) && node_space_is_strong(node, op->ns, op->key))
        node_txn_allow(node, task, 0);
    node_task_hash(node, task);
    node_idempotency_name(node, task);
    node_task_begin(node, task);
}

static void ask_list(struct node *node, struct node_task *task)
{
    if (task->op.shows)
        node_group_begin(node, task);
    else
        node_task_begin(node, task);
}

/* By kind of operation: whether others have a part in it, or the disk, and how its task begins.
 * What is not here this peer answers from what it knows. */
static const struct ask_kind {
    bool is_shared; /* always; without it only if ask_is_shared says so */
    void (*begin)(struct node *node, struct node_task *task); /* NULL: it never is a task */
} ask_kinds[] = {[OP_GET] = {true, ask_rows},
                 [OP_PUT] = {true, ask_rows},
                 [OP_DELETE] = {true, ask_rows},
                 [OP_UPDATE] = {true, ask_rows},
                 [OP_LOOKUP] = {true, ask_rows},
                 [OP_SCAN] = {true, ask_rows},
                 [OP_RESTORE] = {true, ask_rows},
                 [OP_LIST] = {true, ask_list},
                 [OP_COLLECTION] = {true, node_group_begin},
                 [OP_WATCH] = {true, NULL},
                 [OP_OVERLAY] = {true, node_overlay_begin},
                 [OP_LEAVE] = {true, NULL},
                 [OP_JOBS] = {true, node_jobs_begin},
                 [OP_WEIGHT] = {true, node_weight_begin},
                 [OP_KEYS] = {true, node_keys_begin},
                 [OP_TOKENS] = {true, node_tokens_begin},
                 [OP_SERVICE] = {true, node_services_begin},
                 [OP_CLUSTER] = {false, node_census_begin},
                 [OP_MESH] = {true, node_mesh_begin},
                 [OP_PUBLISH] = {true, NULL},
                 [OP_SUBSCRIBE] = {true, NULL},
                 [OP_NOTIFY] = {true, NULL},
                 [OP_CHANNELS] = {true, node_mesh_begin},
                 [OP_SPACE_LIST] = {false, node_mesh_begin},
                 [OP_SPACE_PUT] = {false, node_space_change},
                 [OP_SPACE_DELETE] = {false, node_space_change}};

static bool ask_is_shared(const struct node *node, const struct op *op)
{
    return (op->kind < sizeof(ask_kinds) / sizeof(ask_kinds[0]) && ask_kinds[op->kind].is_shared) ||
           node_space_asks_all(node, op) || node_census_is_wide(node, op) ||
           node_mesh_asks_all(node, op);
}

/* Tells whether a request is answered at once although its kind is not. */
static bool ask_is_plain(struct node *node, const struct op *op)
{
    return node->phase != NODE_OPEN || !node->is_founded || op->kind == OP_LEAVE ||
           (op->kind == OP_LOOKUP && !op->is_verify &&
            node_key_is_in_cell(node, node_key_prefix(node, op->ns, op->key)));
}

static void ask_refuse(struct node *node, const struct op *op, ticket asker, enum status status)
{
    struct node_outcome outcome = {.status = status, .outcome = OUTCOME_NOT_STORED};

    (void)node_reply_client(node, op, asker, &outcome);
}

static void ask_task(struct node *node, const struct op *op, ticket asker)
{
    struct node_task *task = node_task_new(node, TASK_CLIENT);

    if (!task || !node_task_keep(task, op)) {
        if (task)
            node_task_end(node, task);
        ask_refuse(node, op, asker, STATUS_OVERLOAD);
        return;
    }
    task->ticket = asker;
    node->asked += op->kind <= OP_LOOKUP || op->kind == OP_UPDATE;
    node_task_timed(node, task, op->timeout_ms);
    ensure(ask_kinds[op->kind].begin);
    ask_kinds[op->kind].begin(node, task);
}

void node_request(struct node *node, const struct event *event)
{
    const struct op *op = &event->request.op;
    ticket asker = event->request.ticket;

    if (op->kind == OP_ERASE && op->wait_ms > 0) {
        node_erase_waited(node, op, asker);
    } else if (op->kind == OP_SERVICE && op->service_step == SERVICE_WAIT) {
        node_service_wait(node, op, asker);
    } else if (!ask_is_shared(node, op)) {
        node_query(node, op, asker);
    } else if (ask_is_plain(node, op)) {
        node_request_plain(node, op, asker);
    } else if (!node_session_is_good(node, op)) {
        ask_refuse(node, op, asker, STATUS_SESSION);
    } else if (op->kind == OP_WATCH || (op->kind == OP_GET && op->wait_ms)) {
        node_watch_begin(node, op, asker);
    } else if (op->kind == OP_PUBLISH) {
        node_publish(node, op, asker);
    } else if (op->kind == OP_SUBSCRIBE) {
        node_listen(node, op, asker);
    } else if (op->kind == OP_NOTIFY) {
        node_notes_set(node, op, asker);
    } else {
        node_hot_seen(node, op);
        if (node_local_get(node, op, asker) || node_local_write(node, op, asker))
            return;
        ensure(node_update_is_sound(op));
        ask_task(node, op, asker);
    }
}
