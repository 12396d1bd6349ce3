/* node_txn_direct.c: sends a transaction within one `together` namespace to its sequencer, which
 * runs it without locks (docs/internals/log.md#requests). If the sequencer declines, the
 * transaction begins again, and uses two-phase commit. */
#include "node_txn_impl.h"

static void direct_done(struct node *node, struct node_task *child,
                        const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, child->parent);
    struct node_outcome result = *outcome;

    node_task_end(node, child);
    if (outcome->status == STATUS_UNSUPPORTED && outcome->outcome == OUTCOME_NOT_STORED) {
        task->coord.is_decided = true;
        node_task_timed(node, task, task->op.timeout_ms);
        node_txn_begin(node, task);
        return;
    }
    metric_add(&node->metrics, METRIC_TXNS, outcome->status == STATUS_OK);
    result.revision = 0;
    node_finish(node, task, &result);
}

bool node_txn_send_direct(struct node *node, struct node_task *task, struct node_txn *txn)
{
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_DIRECT,
                    .kv.body = task->op.kv.body,
                    .kv.returns_value = true,
                    .is_brief = true,
                    .writer = task->op.writer,
                    .trace = task->op.trace,
                    .ns = txn->keys[0].part.ns,
                    .key = slice_text(LOG_ANY_KEY)};
    struct node_task *child;

    if (task->coord.is_decided || task->op.wait_ms || task->op.lock || task->op.kv.txn.is_drop ||
        task->op.kv.txn.holds_locks || !node_space_is_together(node, op.ns))
        return false;
    for (uint32_t i = 0; i < txn->count; i++)
        if (txn->keys[i].part.type != UPDATE_EDIT || !slice_equal(txn->keys[i].part.ns, op.ns))
            return false;
    node_txn_add_time(node, task, txn->count);
    child = node_own_task(node, &op, task->deadline);
    if (!child)
        return false;
    heap_remove(&node->timers, &task->timer.in_timers); /* the child has the same deadline */
    node_task_go(task, STEP_GROUP);
    node_task_child(child, direct_done, task->id, 0);
    child->retry.is_enabled = true;
    node_txn_free(node, txn);
    node_task_begin(node, child);
    return true;
}
