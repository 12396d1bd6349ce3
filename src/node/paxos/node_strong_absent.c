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
 * a namespace with history, where a scan must find the keys that a minority may have created.
 *
 * Rows share slots. Each slot has the highest ballot with its row, and the next highest for all
 * other rows. A ballot that is too high only costs a retry; one too low could lose a write. */
#include <stdlib.h>

#include "node_strong_impl.h"

struct node_absent {
    uint64_t row, ballot; /* the id of a row, and the ballot promised for it */
    uint64_t others;      /* at least the ballot promised for any other row with this slot */
};

/* Returns the slot of a row, or NULL if nothing has been promised yet. */
static struct node_absent *absent_at(const struct node *node, struct slice row_key, uint64_t *row)
{
    *row = node_gc_row_id(node, row_key);
    return node->state.absent ? &node->state.absent[*row % ABSENT_SLOTS] : NULL;
}

uint64_t node_strong_absent_promised(const struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, buffer);
    uint64_t row, promised = node_promised_before(node);
    const struct node_absent *slot = absent_at(node, row_key, &row);

    if (slot && slot->others > promised)
        promised = slot->others;
    return slot && slot->row == row && slot->ballot > promised ? slot->ballot : promised;
}

bool node_strong_absent_promise(struct node *node, const struct node_task *task, uint64_t ballot)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, buffer);
    struct node_absent *slot, next = {.ballot = ballot};

    if (ballot >= node_promised_synced(node) || node_history_is_on(node, task->op.ns) ||
        store_pending_get(node->pending, row_key) ||
        (!node->state.absent &&
         !(node->state.absent = calloc(ABSENT_SLOTS, sizeof(*node->state.absent)))))
        return false;
    slot = absent_at(node, row_key, &next.row);
    next.others = slot->others;
    if (slot->row != next.row) {
        uint64_t lower = slot->ballot < ballot ? slot->ballot : ballot;

        next.others = lower > next.others ? lower : next.others;
    }
    if (slot->row == next.row || slot->ballot < ballot)
        *slot = next;
    else
        slot->others = next.others;
    return true;
}

const struct node_subsystem node_absent_subsystem = {0};
