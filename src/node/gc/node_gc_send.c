/* node_gc_send.c: sends the GC ballot of a partition to another peer, which compares it with its
 * own (node_gc_level.c). */
#include "node_gc_impl.h"

void node_gc_level_send(struct node *node, uint64_t peer, uint32_t partition)
{
    struct writer out = writer_local(SYNC_BALLOT_SIZE_MAX);
    struct message level = {.kind = MESSAGE_GC_LEVEL,
                            .gc_level = {.partition = (uint16_t)partition}};
    uint32_t count;

    sync_ballot_write(sync_ballot(node->sync, partition), &out);
    level.gc_level.ballot = writer_done(&out);
    if (node_is_counted(node))
        level.gc_level.rows = sync_fingerprint(node->sync, partition, &count);
    if (peer != 0 && peer != node->self)
        (void)node_send_plain(node, peer, &level);
}
