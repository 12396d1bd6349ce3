/* node_txn_rerun.c: runs scripts again after their validation has failed. The participants have
 * returned their current values with the locks. The transaction briefly keeps those locks, so that
 * the second run cannot conflict, and also locks any further keys that this run uses. */
#include "node_txn_impl.h"

#define HOLD_US INSTANT_MS(50) /* for which locks are held for a rerun */
#define HOLD_KEY_US 200u       /* added for each key */
#define HOLD_DOUBLINGS_MAX 4u
#define HOLD_RESET_US INSTANT_S(10) /* without a late script, after which HOLD_US applies again */
#define RECHUNK_SIZE 512u           /* a smaller value is not checked for new chunks */

struct node_task *node_script_alarm(struct node *node, uint64_t txn, uint64_t after)
{
    struct op op = {.kind = OP_UPDATE, .kv.update = UPDATE_TXN, .kv.is_multi_row = true};
    struct node_task *task = node_task_for(node, TASK_CLIENT, &op);

    if (!task)
        return NULL;
    task->is_cancelled = true;
    task->txn = txn;
    task->deadline = node->now + after;
    node_task_go(task, STEP_GROUP);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    return task;
}

void node_script_cancel_alarm(struct node *node, struct node_task **alarm)
{
    if (*alarm)
        node_task_end(node, *alarm);
    *alarm = NULL;
}

/* Moves the queued scripts that depend on a failed transaction to `lost`, and reverts their
 * writes. */
static void script_undo(struct node *node, const struct node_txn *txn, struct list *lost)
{
    struct working_copies *copies = node->state.txns->copies;
    uint32_t mark = ++copies->last_mark;

    list_init(lost);
    for (uint32_t i = 0; i < txn->count; i++)
        node_txn_copy(node, txn, i)->mark = mark;
    node_script_mark_dependent(copies, mark);
    list_each_safe (struct txn_script, script, &copies->queue, in_list) {
        if (!node_script_is_marked(script, mark))
            continue;
        list_remove(&script->in_list);
        list_push_back(lost, &script->in_list);
        for (uint32_t i = 0; i < script->count; i++)
            node_copy_revert_to_submitted(node, script->parts[i].copy);
    }
}

/* Makes scripts run again. Returns how many are expected to join the transaction `txn`. */
static uint32_t script_restart(struct node *node, struct list *scripts, uint64_t txn)
{
    struct txn_script *script;
    uint32_t count = 0;

    while ((script = node_script_first(scripts))) {
        bool is_inside = script->task && !script->task->is_cancelled;

        for (uint32_t i = 0; i < script->count; i++)
            is_inside &= !script->parts[i].copy->is_large &&
                         (script->parts[i].copy->txn == txn || script->parts[i].copy->txn == 0);
        count += is_inside;
        node_script_finish(node, script, false);
    }
    return count;
}

/* How long a transaction keeps its locks for scripts that run again. It doubles whenever a script
 * is late, because the scripts of an overloaded peer would otherwise never commit. */
static uint64_t script_hold_us(struct node *node, const struct node_txn *txn)
{
    struct working_copies *copies = node->state.txns->copies;

    if (node->now > copies->late_at + HOLD_RESET_US)
        copies->hold_doublings = 0;
    return (HOLD_US << copies->hold_doublings) + txn->count * HOLD_KEY_US +
           node_txn_latency(node) / 2;
}

void node_script_rerun(struct node *node, struct node_txn *txn)
{
    struct list lost;

    script_undo(node, txn, &lost);
    for (uint32_t i = 0; i < txn->count; i++) {
        struct working_copy *copy = node_txn_copy(node, txn, i);

        if (txn->keys[i].answer)
            node_copy_reload(node, copy, blob_slice(txn->keys[i].answer));
        else
            node_copy_revert(node, copy);
        blob_drop(&txn->keys[i].answer);
    }
    txn->awaited = script_restart(node, &txn->scripts, txn->number);
    txn->awaited += script_restart(node, &lost, txn->number);
    txn->phase = PHASE_RERUN;
    if (txn->awaited > 0)
        txn->alarm = node_script_alarm(node, txn->number, script_hold_us(node, txn));
    if (!txn->alarm)
        node_script_resume(node, txn);
}

/* Replaces a transaction by one with the same name and more keys. NULL: overloaded. */
static struct node_txn *script_widen(struct node *node, struct node_txn *txn, struct slice request)
{
    enum status error;
    struct node_txn *wide = node_txn_new(node, request, &error);
    uint32_t mark = ++node->state.txns->copies->last_mark;

    if (!wide)
        return NULL;
    for (uint32_t i = 0; i < txn->count; i++)
        node_txn_copy(node, txn, i)->mark = mark;
    wide->purpose = txn->purpose;
    wide->name = txn->name;
    wide->name_floor = txn->name_floor;
    wide->wall_ms = txn->wall_ms;
    list_take_all(&wide->scripts, &txn->scripts);
    for (uint32_t i = 0; i < wide->count; i++)
        wide->keys[i].is_requested = node_txn_copy(node, wide, i)->mark == mark;
    node_txn_free(node, txn);
    return wide;
}

/* Every key that the scripts used is requested again, although most are locked already: the owners
 * validate the working copy and check that the new changes can be applied. */
static void script_relock(struct node *node, struct node_txn *txn)
{
    uint32_t mark = ++node->state.txns->copies->last_mark;

    list_each (const struct txn_script, script, &txn->scripts, in_list)
        for (uint32_t i = 0; i < script->count; i++)
            script->parts[i].copy->mark = mark;
    for (uint32_t i = 0; i < txn->count; i++) {
        struct working_copy *copy = node_txn_copy(node, txn, i);

        txn->keys[i].is_locked = txn->keys[i].holds = copy->mark != mark;
        txn->keys[i].error[1] = STATUS_OK;
        node_copy_submit(copy, txn->number);
    }
    txn->is_then = true;
    node_txn_enter(node, txn, list_is_empty(&txn->scripts) ? PHASE_UNLOCK : PHASE_LOCK);
}

/* Builds the new request from the scripts that have run again. Returns the transaction that
 * continues, which replaces `txn` if the scripts use more keys; NULL: they cannot be committed. */
static struct node_txn *script_rebuild(struct node *node, struct node_txn *txn,
                                       struct working_copy **all, uint32_t count)
{
    struct slice request;

    if (!node_script_is_serial(&txn->scripts, all, count))
        return NULL;
    request = node_script_request(node, &txn->scripts, all, count);
    if (count > txn->count)
        return script_widen(node, txn, request);
    return node_txn_refill(node, txn, request) ? txn : NULL;
}

void node_script_resume(struct node *node, struct node_txn *txn)
{
    uint32_t count;
    struct working_copy **all = node_script_copies(node, txn, &txn->scripts, &count);
    struct node_txn *next;

    if (txn->alarm && node->now >= txn->alarm->deadline) {
        node->state.txns->copies->hold_doublings +=
            node->state.txns->copies->hold_doublings < HOLD_DOUBLINGS_MAX;
        node->state.txns->copies->late_at = node->now;
    }
    node_script_cancel_alarm(node, &txn->alarm);
    next = script_rebuild(node, txn, all, count);
    if (!next) {
        for (uint32_t i = txn->count; i < count; i++)
            all[i]->txn = 0;
        node_script_reject(node, &txn->scripts, all, count);
    }
    script_relock(node, next ? next : txn);
}

/* Updates the working copies of large values, whose chunks the commit may have replaced. */
static void script_rechunk(struct node *node, const struct node_txn *txn)
{
    const struct list *queue = &node->state.txns->copies->queue;
    uint32_t count;
    struct working_copy **all = node_script_copies(node, txn, queue, &count);

    node_script_chain(queue, all, count);
    for (uint32_t i = 0; i < txn->count; i++)
        if (txn->keys[i].part.then.size > 0 && all[i]->base && all[i]->base->size > RECHUNK_SIZE)
            node_copy_rechunk(node, all[i]);
}

void node_script_ended(struct node *node, struct node_txn *txn)
{
    bool is_committed = txn->phase == PHASE_APPLY, is_undone = false;
    struct list lost;

    /* The transaction still has the working copies, so the replies name no revisions: a script
     * may have seen an earlier state than the last one of its batch. */
    if (is_committed)
        node_script_finish_all(node, &txn->scripts, STATUS_OK, OUTCOME_NONE);
    list_init(&lost);
    for (uint32_t i = 0; i < txn->count; i++) {
        const struct working_copy *copy = node_txn_copy(node, txn, i);

        is_undone |= !is_committed && copy->submitted != copy->base;
    }
    if (is_undone)
        script_undo(node, txn, &lost);
    for (uint32_t i = 0; i < txn->count; i++) {
        struct working_copy *copy = node_txn_copy(node, txn, i);

        copy->txn = 0;
        if (is_committed)
            node_copy_committed(copy,
                                txn->keys[i].answer ? txn->keys[i].observed : REVISION_UNKNOWN);
        else if (is_undone)
            node_copy_revert(node, copy);
        if (txn->is_unknown)
            copy->revision = REVISION_UNKNOWN;
    }
    if (is_committed)
        script_rechunk(node, txn);
    node_script_finish_all(node, &txn->scripts,
                           txn->status == STATUS_OK ? STATUS_DEADLINE : txn->status,
                           txn->is_unknown ? OUTCOME_UNKNOWN : OUTCOME_NOT_STORED);
    (void)script_restart(node, &lost, 0);
    node_script_start(node);
}
