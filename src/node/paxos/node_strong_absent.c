/* node_strong_absent.c: an acceptor's promises for rows that are not stored. Writing each into a
 * row would double the synced commits for a new key. So they are kept in memory, and only an upper
 * bound is durable:
 *
 *        ballots promised           `promised` in sys, written ahead with the limit of the clock
 *   --------|--|-----|-------------------|--------------------> timestamps
 *   after a start: promised up to here <-'
 *
 * A ballot above the bound is written into the row. So is one for a row whose deletion is not yet
 * durable: after a crash that row would be back, without the later promise. So is every ballot in
 * a namespace with history, where a scan must find the keys that a minority may have created. */
#include <stdlib.h>

#include "node_strong_impl.h"

struct node_absent {
    struct promise_slot slots[ABSENT_SLOTS];
};

/* Returns the slot of a row, or NULL if nothing has been promised yet. */
static struct promise_slot *absent_at(const struct node *node, struct slice row_key, uint64_t *row)
{
    *row = node_gc_row_id(node, row_key);
    return node->state.absent ? &node->state.absent->slots[*row % ABSENT_SLOTS] : NULL;
}

uint64_t node_strong_absent_promised(const struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, buffer);
    uint64_t row, promised = node_promised_before(node);
    const struct promise_slot *slot = absent_at(node, row_key, &row);
    uint64_t own = slot ? promise_slot_get(slot, row) : 0;

    return own > promised ? own : promised;
}

bool node_strong_absent_promise(struct node *node, const struct node_task *task, uint64_t ballot)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, buffer);
    struct promise_slot *slot;
    uint64_t row;

    if (ballot >= node_promised_synced(node) || node_history_is_on(node, task->op.ns) ||
        store_pending_get(node->pending, row_key) ||
        (!node->state.absent && !(node->state.absent = calloc(1, sizeof(*node->state.absent)))))
        return false;
    slot = absent_at(node, row_key, &row);
    promise_slot_put(slot, row, ballot);
    return true;
}

const struct node_subsystem node_absent_subsystem = {0};
