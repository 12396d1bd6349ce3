/* node_left.c: rows of a partition we do not own, left from a time when we did or kept for
 * owners that were away (node_handoff.c). An owner that gave its vote in a round we know nothing of
 * takes them for rows of before a drop. It may not have heard yet that the round failed. A drop
 * needs the vote of all, so one owner that gave none since is proof that there was no drop
 * (sync_stable.c), and only when every owner that is there says the same our rows are old. */
#include "node_move_impl.h"
#include "gc/node_gc.h"

#define ASK_US INSTANT_MS(500) /* between two questions to the same owners */

bool node_gc_left_is_old(struct node *node, uint64_t peer, uint32_t partition)
{
    struct node_handoff *handoff = node_handoff_find(node->state.handoffs, partition);
    int owner;
    struct place_owners owners = place_owners(node->place, partition);

    owner = place_owners_find(&owners, peer);
    if (!handoff || owner < 0)
        return false; /* we look for owners first */
    if (node->now >= handoff->ask_at) {
        handoff->ask_at = node->now + ASK_US;
        handoff->ahead = 0;
        for (uint8_t i = 0; i < owners.count; i++)
            if (i != owner)
                node_gc_level_send(node, owners.peers[i].id8, partition);
    }
    handoff->ahead |= (uint16_t)(1u << owner);
    return node_handoff_is_enough(node, &owners, handoff->ahead);
}
