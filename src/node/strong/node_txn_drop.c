/* node_txn_drop.c: deleting several keys without a transaction record.
 *
 * An ordinary lock rewrites the key's value, which takes too long for large values and needs free
 * disk space. This is strict two-phase locking without undo instead:
 *
 *   TAKE every key, which deletes its value in the same write --> DO unlocks every key
 *
 * If DO finds every lock still in place, all were held at once and no client has seen a part of the
 * deletion. Otherwise the client gets an error, and keys that were deleted stay deleted. A waiter
 * breaks a lock as it does for any transaction that has no record.
 *
 * An older owner takes an ordinary lock and deletes the key at DO, which is just as correct. */
#include "edit.h"
#include "node_txn.h"

#define WOUND_US INSTANT_MS(250) /* for which a deletion waits before it aborts a lock's holder */

/* The mark is an `other` side that no client can send and that changes nothing. */
void node_drop_mark(struct node *node, struct txn_ask *ask)
{
    struct writer out = effects_writer(node->fx, EDIT_STEP_SIZE);

    edit_put(&out, &(struct edit_step){.kind = EDIT_FORGET});
    ask->step = TXN_TAKE;
    ask->other = writer_done(&out);
}

bool node_drop_is_marked(const struct txn_ask *ask)
{
    struct reader in = reader_over(ask->other);

    return ask->step == TXN_TAKE && ask->other.size == EDIT_STEP_SIZE &&
           edit_take(&in).kind == EDIT_FORGET;
}

/* A deletion cannot release locks to avoid a deadlock. So it aborts the other transaction, which
 * starts again, long before that one would abort the deletion. */
void node_drop_waits(struct node *node, const struct node_task *task, const struct dot *holder)
{
    const struct task_round *round = &node_strong_round(node, task)->round;

    if (round->bar.stamp == holder->stamp && round->bar.actor == holder->actor && node_txns(node) &&
        node->now - round->barred_since > WOUND_US + node_txn_latency(node))
        node_txn_stuck(node, holder);
}

/* Nobody uses the value that such a read returns, so this only decides when a lock is broken. */
bool node_drop_is_spared(struct node *node, const struct node_task *task,
                         const struct crdt_order *order)
{
    if (task->kind != TASK_CLIENT || task->op.kind != OP_GET || !task->is_cancelled ||
        crdt_stamp_ms(order->lock.stamp) + REQUEST_TIMEOUT_MAX_MS < node_wall_ms(node))
        return false;
    for (unsigned i = 0; i < order->count; i++)
        if (order->done[i].answers.size > 0 && order->done[i].answers.data[0] == TOLD_DROPPED)
            return true;
    return false;
}
