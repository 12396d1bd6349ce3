/* node_full.c: a write that found no room on the disk. Nothing of it is stored, but a write of the
 * same row that was queued behind it was merged with it, and may still find room.
 *
 * A full disk is told to people. Only the driver knows how much is free, and says so with each
 * write. So whenever the clock's limit is written, it is written once more the way a client's value
 * would be: refused, the disk is full; taken, it has room again. The last outcome is kept in
 * node->is_full and gossiped in this peer's record. Proposers of strong keys refuse new data
 * when too many replicas report a full disk (paxos/node_strong_space.c). While the disk is
 * full, a second probe is written the way a repair would be, to find out if the reserve is used up.
 */
#include "node_repair_impl.h"
#include "hint/node_hint.h"

void node_full_learn(struct node *node, const struct node_write *done, enum status status)
{
    bool was_full = node->is_full, is_full = status == STATUS_NO_SPACE;

    if (done->partition == NODE_TRIAL_RESERVE && was_full && is_full != node->is_out_of_reserve) {
        node->is_out_of_reserve = is_full;
        swim_renew(node->swim, node->now);
    }
    if (is_full == was_full || (!is_full && (status != STATUS_OK || done->partition != NODE_TRIAL)))
        return;
    node->is_full = is_full;
    node->is_out_of_reserve = false;
    node_trace(node, is_full ? TRACE_STORE_FULL : TRACE_STORE_ROOM, 0, 0, 0);
    swim_renew(node->swim, node->now);
}

enum status node_write_refused(struct node *node, const struct node_write *done)
{
    struct node_write *next =
        done->is_object ? node_write_next(node, done->ticket, blob_slice(done->row_key)) : NULL;

    ensure(!next || next->is_object);
    if (!done->is_object && done->partition != NODE_TRIAL &&
        done->partition != NODE_TRIAL_RESERVE) {
        node_persist_again(node);
        node_hints_unsave(node);
    }
    if (done->is_object) /* the other replicas may have the write that this row lacks */
        node_trail_all(node);
    if (!next)
        return STATUS_NO_SPACE;
    next->before = done->before;
    next->had_before = done->had_before;
    next->had_bytes = done->had_bytes;
    next->had_gone = done->had_gone;
    next->was_volatile = done->was_volatile;
    next->was_dead = done->was_dead;
    next->was_split = done->was_split;
    return STATUS_UNKNOWN_OUTCOME;
}
