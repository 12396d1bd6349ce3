/* node_promise.h: a slot in a hash table of Paxos promises. Rows share slots. Each slot has the
 * highest ballot with its row, and the next highest for all other rows. A ballot that is too high
 * only costs a retry; one too low could lose a write. */
#ifndef GOSSAMER_NODE_PROMISE_H
#define GOSSAMER_NODE_PROMISE_H

#include <stdint.h>

#define NODE_SYS_BALLOT "ballot/" /* the rows of `sys` with the slots of node_promise.c */

struct promise_slot {
    uint64_t row, ballot; /* the id of a row, and the ballot promised for it */
    uint64_t others;      /* at least the ballot promised for any other row with this slot */
};

/* Returns at least the highest ballot that was promised for a row. */
static inline uint64_t promise_slot_get(const struct promise_slot *slot, uint64_t row)
{
    return slot->row == row && slot->ballot > slot->others ? slot->ballot : slot->others;
}

/* Records a ballot, which must be above promise_slot_get. */
static inline void promise_slot_put(struct promise_slot *slot, uint64_t row, uint64_t ballot)
{
    uint64_t lower = slot->ballot < ballot ? slot->ballot : ballot;

    if (slot->row != row && lower > slot->others)
        slot->others = lower;
    if (slot->row == row || slot->ballot < ballot)
        *slot = (struct promise_slot){row, ballot, slot->others};
}

#endif
