/* node_cover.c: decides whether a set of peers is a quorum of every partition. */
#include "node_core_impl.h"

#define COVERING_MAX 16u

struct node_covers {
    uint64_t known[COVERING_MAX]; /* hashes of sets that have a quorum of every partition */
};

static bool cover_has_peer(const uint64_t *peers, unsigned count, uint64_t id8)
{
    while (count > 0 && peers[count - 1] != id8)
        count--;
    return count > 0;
}

/* Returns whether these peers are a quorum of both sets of owners in every partition of a class. */
static bool cover_check(struct node *node, unsigned class, enum consistency consistency,
                        const uint64_t *peers, unsigned count)
{
    uint32_t first = place_class_first(node->place, class);

    for (uint32_t p = first; p < first + place_class_count(node->place, class); p++) {
        struct place_owners owners;
        uint8_t base = 0, target = 0;

        if (!place_is_ours(node->place, p))
            continue;
        place_owners(node->place, p, &owners);
        for (uint8_t i = 0; i < owners.count; i++) {
            bool is_in = cover_has_peer(peers, count, owners.peers[i].id8);

            base = (uint8_t)(base + (is_in && owners.peers[i].is_base));
            target = (uint8_t)(target + (is_in && owners.peers[i].is_target));
        }
        if (owners.base_count == 0 || base < quorum_required(consistency, owners.base_count) ||
            target < quorum_required(consistency, owners.target_count))
            return false;
    }
    return true;
}

/* A set that is too small usually fails at one of the first partitions. One that is enough takes
 * milliseconds to check, and is remembered. */
bool node_list_covers(struct node *node, unsigned class, enum consistency consistency,
                      const uint64_t *peers, unsigned count)
{
    uint64_t hash = hash_xxh64(place_layout(node->place) + 4 * class + consistency, peers,
                               count * sizeof(*peers));
    uint64_t *known = node->state.covers->known;

    for (unsigned i = 0; i < COVERING_MAX; i++)
        if (known[i] == hash)
            return true;
    if (!cover_check(node, class, consistency, peers, count))
        return false;
    memmove(known + 1, known, (COVERING_MAX - 1) * sizeof(*known));
    known[0] = hash;
    return true;
}

const struct node_subsystem node_covers_subsystem = {.state_size = sizeof(struct node_covers)};
