/* node_strong_time.c: gives each version of a strong key its time, while its namespace has history
 * (docs/internals/history.md#strong-keys).
 *
 * Times increase, and are above the floor of a quorum. A lock and a read of the past may close the
 * key up to a time, and the next version is then later. A transaction commits after all of its
 * keys are closed, and gives them one time. So does a deletion under a namespace lock. */
#include "node_strong_impl.h"

static uint64_t time_closed(const struct crdt_order *order)
{
    return order->time > order->closed ? order->time : order->closed;
}

uint64_t node_strong_next_time(struct node *node, struct node_task *round,
                               const struct crdt_order *order)
{
    uint64_t time = node_history_next_time(node, round->op.ns, time_closed(order));

    if (round->dated == DATED_NOTHING || time < round->dated)
        round->dated = time;
    return time;
}

bool node_strong_is_dated(const struct node *node, const struct node_task *task)
{
    if (node_op_is_of_log(&task->op)) /* barriers take the place of the floor */
        return task->dated != 0 || !node_history_is_on(node, task->op.key);
    return !node_history_is_on(node, task->op.ns) || task->dated == DATED_NOTHING ||
           task->dated > node_history_floor(node, task->op.ns);
}

bool node_strong_must_wait(const struct node_task *task, const struct crdt_order *order)
{
    return time_closed(order) < task->op.kv.closes;
}

void node_strong_close_key(struct node *node, const struct node_task *task,
                           struct crdt_order *order)
{
    if (task->op.kv.closes > HISTORY_ANY_TIME && node_strong_must_wait(task, order))
        order->closed = node_history_next_time(node, task->op.ns, task->op.kv.closes - 1);
}

/* Returns whether a change may share its version with others of the same sort. */
static bool time_may_share(const struct node *node, const struct node_task *task)
{
    const struct op *op = &task->op;

    if (op_is_update(op, UPDATE_TXN) || node_op_is_purge(op))
        return false;
    return !node_history_is_set(node, op->ns) ||
           (op->kind == OP_UPDATE && op->kv.update != UPDATE_RESTORE);
}

bool node_strong_ends_batch(const struct node *node, const struct node_task *round,
                            const struct strong_base *base, const struct node_task *task)
{
    if (round->dated == 0 || !node_task_runs(task))
        return false;
    if (!base->is_chosen)
        return true;
    if (!base->is_changed)
        return false;
    return task->op.kv.closes != 0 ||
           (task->op.kind != OP_GET && !(time_may_share(node, task) &&
                                         (!base->by || (time_may_share(node, base->by) &&
                                                        base->by->op.writer == task->op.writer))));
}

void node_strong_date(struct node *node, struct node_task *round, const struct strong_base *base,
                      struct crdt_order *order)
{
    const struct op *op = base->by ? &base->by->op : &round->op;
    struct txn_message message = {0};
    uint64_t before = order->time;

    round->op.writer = op->writer;
    order->creator = 0;
    if (node_op_is_purge(op))
        order->purged = order->revision;
    if (op_is_update(op, UPDATE_TXN))
        (void)txn_message_take(op->kv.body, &message);
    /* A transaction without a commit time has locked its keys before the history began. */
    if (round->dated == 0 || node_op_is_purge(op) ||
        (message.step == TXN_APPLY && message.time == 0)) {
        order->closed = round->dated == 0 ? 0 : time_closed(order);
        order->time = 0;
        order->previous = (struct dot){0};
        node_order_date(node, order);
        return;
    }
    if (op->kind == OP_DELETE && base->by && op->kv.time != 0)
        message.time = op->kv.time > time_closed(order) ? op->kv.time : time_closed(order) + 1;
    order->previous = base->revision > 1 ? (struct dot){base->revision, before} : (struct dot){0};
    order->time = message.time == 0       ? node_strong_next_time(node, round, order)
                  : message.time > before ? message.time
                                          : before + 1;
    if (order->closed <= order->time)
        order->closed = 0;
}
