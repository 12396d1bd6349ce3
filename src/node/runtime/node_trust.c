/* node_trust.c: how far this peer may go by its own rows. It may lack what it once acknowledged: of
 * all partitions after its store was lost or came back from an earlier time, of a single one when
 * rows of it went without the vote of the other owners. Its copies of such a partition take writes
 * and do not count in reads (rebalance/node_lack.c ends that). Rows may be damaged, sums not
 * counted yet, and what was read before a drop may be of another time. */
#include "node_core_impl.h"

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

uint64_t node_partition_hash(const struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];

    if (!node_is_counted(node) || node->is_lacking || node->is_read_only ||
        node->quarantined.count > 0 ||
        store_pending_get(node->pending, node_task_key(task, buffer)))
        return 0;
    return sync_partition_hash(node->sync, place_partition(node->place, task->hash_prefix));
}
