/* node_trust.c: how far this peer may go by its own rows. It may lack what it once acknowledged: of
 * all partitions after its store was lost or came back from an earlier time, of a single one when
 * rows of it went without the vote of the other owners. Its copies of such a partition take writes
 * and do not count in reads (rebalance/node_lack.c ends that). Rows may be damaged, sums not
 * counted yet, and what was read before a drop may be of another time. */
#include "node_core_impl.h"

void node_lack_damaged(struct node *node)
{
    node->is_damage_new = true;
    node_lack_all(node);
}

void node_outdated(struct node *node, uint64_t boot_seen)
{
    node->is_outdated = true;
    if (node->is_recovering)
        return;
    node_lack_all(node);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_IDENTITY_BEHIND, boot_seen, node->boot_counter, 0);
}

bool node_lacks_prefix(const struct node *node, uint64_t hash_prefix)
{
    return node->is_lacking && node_lacks(node, place_partition(node->place, hash_prefix));
}

bool node_is_counted(const struct node *node)
{
    return node->phase == NODE_OPEN && node->unknown_count == 0;
}

uint32_t node_uncounted(const struct node *node)
{
    return node->unknown_count;
}

bool node_row_is_quarantined(const struct node *node, struct slice row_key)
{
    return node->quarantined.count > 0 && map_get(&node->quarantined, row_key);
}

bool node_task_is_quarantined(const struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];

    return node->quarantined.count > 0 && node_row_is_quarantined(node, node_task_key(task, room));
}

uint32_t node_gc_number(struct node *node, uint64_t hash_prefix)
{
    return sync_number(node->sync, place_partition(node->place, hash_prefix));
}

bool node_gc_is_new(const struct node *node, uint32_t partition, uint64_t id8)
{
    ensure(node->sync);
    return sync_number(node->sync, partition) > 0 &&
           !sync_ballot_knows(sync_ballot(node->sync, partition), id8);
}

struct slice node_sloppy_says(struct node *node, uint32_t partition,
                              uint8_t room[SYNC_BALLOT_SIZE_MAX])
{
    struct writer out = writer_over(room, SYNC_BALLOT_SIZE_MAX);

    sync_ballot_write(sync_ballot(node->sync, partition), &out);
    return writer_done(&out);
}

/* --- damage the engine itself finds. A row that fails our own checksum has a name and
 * can be repaired alone (node_quarantine.c); a block that fails the engine's is a hole in the
 * store. */

bool node_store_damaged(struct node *node)
{
    if (node->state.io->damage.is_found)
        return true;
    if (node->now >= node->state.io->damage.at + INSTANT_S(STORE_REPLACE_PERIOD_S))
        node->state.io->damage.count = 0;
    if (node->state.io->damage.count == STORE_REPLACE_MAX)
        return false;
    node->state.io->damage.count++;
    node->state.io->damage.is_found = true;
    node->state.io->damage.at = node->now;
    metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_STORE_DAMAGED, 0, 0, 0);
    node_store_reopen(node);
    return true;
}
