/* node_names.c: asks the sequencer of a `together` namespace for a listing that needs no values
 * (log/node_log_names.c). If the sequencer declines, the listing runs as in any other namespace. */
#include "node_nslock_impl.h"
#include "log/node_log.h"

bool node_names_serves(const struct node *node, const struct op *op)
{
    return (op->list.is_snapshot || op->list.is_names_only) && op->at == 0 && op->lock == 0 &&
           op->consistency != CONSISTENCY_ALL && node_space_is_together(node, op->ns);
}

static void names_fall_back(struct node *node, struct node_task *task)
{
    if (!task->op.list.is_snapshot || node_nslock_check(node, &task->op) == STATUS_UNSUPPORTED) {
        node_task_begin(node, task);
        return;
    }
    node_nslock_ask(node, &task->op, task->ticket);
    node_task_end(node, task);
}

static void names_done(struct node *node, struct node_task *child,
                       const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, child->parent);
    struct crdt_object *answer = &node->object_a;
    uint64_t left_us = child->deadline > node->now ? child->deadline - node->now : 0;
    struct result_list list;

    node_task_end(node, child);
    if (!task)
        return;
    if (task->is_cancelled) {
        node_task_end(node, task);
    } else if (outcome->status == STATUS_OK &&
               crdt_object_decode(outcome->object, answer) == STATUS_OK &&
               answer->value_count == 1 &&
               node_log_names_reply(node, &task->op.list, answer->values[0].body, &list)) {
        node_reply_status(node, &task->op, task->ticket, STATUS_OK)->list = list;
        node_pace_done(node, &task->op, task->started, STATUS_OK);
        node_task_end(node, task);
    } else if (outcome->status == STATUS_DEADLINE || outcome->status == STATUS_UNREACHABLE) {
        node_task_fail(node, task, outcome->status);
    } else {
        if (task->op.timeout_ms == 0)
            node_task_timed(node, task, (uint32_t)(left_us / 1000) + 1);
        names_fall_back(node, task);
    }
}

void node_names_begin(struct node *node, struct node_task *task)
{
    struct op op = node_barrier_op(task->op.ns);
    struct node_task *child;

    op.kv.body = node_log_names_request(node, &task->op.list);
    op.kv.returns_value = true;
    child = node_own_task(node, &op, task->deadline);
    if (!child) {
        node_task_fail(node, task, STATUS_OVERLOAD);
        return;
    }
    node_task_go(task, STEP_BARRIER);
    /* The child times out for both, because a busy sequencer may extend its deadline. */
    if (task->op.timeout_ms == 0)
        heap_remove(&node->timers, &task->timer.in_timers);
    node_task_child(child, names_done, task->id, 0);
    child->retry.is_enabled = true;
    node_task_begin(node, child);
}
