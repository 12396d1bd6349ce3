/* node_lack.c: partitions of which this peer may lack what it once acknowledged: all of them after
 * its store was lost or came back from an earlier time, a single one when rows of it went without
 * the vote of the other owners (node_gc_level.c). Its copies of such a partition take writes and do
 * not count in reads. Each partition counts again as soon as it was pulled from N-W+1 other owners,
 * whatever the rest still waits for.
 *
 * What it promised about strong keys went too, and nobody can give that back. So where there are
 * any, this peer begins another life: that is of the layout, and owners count answers of one layout
 * only (docs/internals/ownership.md#lost-promises).
 *
 *   rows lost --> life + 1 on the list, on disk, told --> pulled under that layout --> counts again
 *
 * A start finds the loss where the partitions are named that lack rows, or in the row of
 * node_owed.c. */
#include "node_move_impl.h"
#include "gc/node_gc.h"

static bool lack_has_place(const struct node *node)
{
    unsigned state = node_place_state(node);

    return state != 0 && state != PLACE_OUT && state != PLACE_GONE;
}

void node_lack_follow(struct node *node)
{
    if (!node->is_life_due || !node_has_strong(node) || !lack_has_place(node) ||
        node->is_place_due || node->phase != NODE_OPEN || node->is_read_only ||
        pool_used(&node->writes) == node->writes.capacity)
        return;
    node->is_life_due = false;
    node_place_relive(node);
    node->state.move->life_write = node_last_write(node);
    node_owed_write(node);
}

/* Tells whether promises were lost, and the list on our disk does not say so yet. */
static bool lack_is_untold(struct node *node)
{
    bool is_untold = node->is_life_due;

    if (!node_has_strong(node) || !lack_has_place(node))
        return false; /* when there is something to tell, and whom */
    pool_each (const struct node_write, write, &node->writes)
        is_untold |= write->ticket != 0 && write->ticket >> 32 <= node->state.move->life_write;
    return is_untold;
}

static bool lack_is_only_replica(struct node *node, uint32_t partition)
{
    struct place_owners owners = place_owners(node->place, partition);

    return owners.base_count == 1 && node_is_in_base(node, &owners);
}

bool node_has_lost_rows(const struct node *node)
{
    return node->state.move->has_lost_rows || node_quarantine_has_lost(node);
}

/* Recovery cannot bring back what no other peer has. A store in memory is expected to lose it.
 * The settings of a namespace may arrive after its partitions count as recovered. */
static void lack_report_loss(struct node *node)
{
    unsigned used = 1; /* the default class */

    /* A crash can also start a recovery, but loses no acknowledged version. */
    if (node->state.sequence->is_rolled_back) {
        node_history_note_loss(node, node->lost_classes & ~node->state.move->noted_classes);
        node->state.move->noted_classes = node->lost_classes;
    }
    if (node_has_lost_rows(node) || node->lost_classes == 0 || node->ports.store.is_immediate)
        return;
    place_spaces_each (record, node->spaces)
        used |= 1u << node_class(node, slice_of(record->name, record->name_size));
    if (!(used & node->lost_classes))
        return;
    node->state.move->has_lost_rows = true;
    node_trace(node, TRACE_ROWS_LOST, 0, 0, 0);
    swim_renew(node->swim, node->now);
}

static void lack_end(struct node *node)
{
    ensure(node->is_lacking);
    node_lack_none(node);
    if (!node->is_recovering) {
        node_owed_write(node);
        return;
    }
    node_owed_begin(node);
    node_sequence_recovered(node);
    node->is_recovering = node->is_torn = false;
    node->lost_classes = node->state.move->noted_classes = 0;
    node_trace(node, TRACE_RECOVERED, 0, 0, 0);
}

/* Looks which partitions are whole by now. */
void node_lack_tick(struct node *node)
{
    bool is_any = false;

    if (node->is_damage_new && node->is_recovering) {
        node->is_damage_new = false;
        node_sequence_lost(node); /* a restart must remember the loss too */
    }
    node_lack_follow(node);
    if (!node->is_lacking || node->state.move->marks_layout != place_layout(node->place))
        return; /* the evidence is of another layout */
    if (node->is_recovering)
        node->lost_classes |= (uint8_t)node_loss_in_recovery(node);
    if (lack_is_untold(node))
        return;
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        if (!node_lacks(node, p))
            continue;
        /* If it voted before its purge, that would need a new life, which restarts the recovery. */
        if (!node_move_is_whole(node, p, PLACE_ACTIVE) || node_gc_awaits_purge(node, p)) {
            is_any = true;
            continue;
        }
        node_lack_end(node, p);
        if (!node->is_recovering) { /* the disk names it (node_gc_ballot_row) */
            node_gc_level_write(node, p);
        } else if (lack_is_only_replica(node, p)) {
            node->lost_classes |= (uint8_t)(1u << place_partition_class(node->place, p));
            if (node->state.sequence->is_rolled_back)
                node_gc_anew_lost(node, p);
        }
    }
    if (node->is_recovering)
        lack_report_loss(node);
    if (!is_any)
        lack_end(node);
}
