/* node_gc_doubt.c: whether a peer with a damaged or older store has forgotten a vote
 * (docs/internals/deletion.md#forgotten-votes).
 *
 * Another replica's newer vote does not prove it, because that round may have failed. If two such
 * peers discarded their rows for a failed round, they would lose the writes that only they hold. So
 * a peer in doubt first collects the ballots of the other replicas. One that has not voted in the
 * round either shows that nothing was dropped. */
#include <stdlib.h>

#include "node_gc_impl.h"

/* Returns the entry of the replica with this rank; NULL if there is no memory. */
static struct gc_voter *doubt_voter(struct node *node, uint32_t partition, unsigned rank)
{
    struct node_gc *gc = node->state.gc;

    if (!gc->voters)
        gc->voters =
            calloc((size_t)place_partition_max(node->place) * SET_MAX, sizeof(*gc->voters));
    return gc->voters ? &gc->voters[partition * SET_MAX + rank] : NULL;
}

bool node_gc_is_in_doubt(const struct node *node, uint32_t partition)
{
    return node->is_torn || (node->has_unpurged && sync_is_outdated(node->sync, partition));
}

void node_gc_doubt_heard(struct node *node, uint64_t peer, uint32_t partition,
                         const struct sync_ballot *theirs)
{
    struct place_owners owners;
    struct gc_voter *voter;
    int rank;

    if (!node_gc_is_in_doubt(node, partition) ||
        theirs->begun != sync_ballot(node->sync, partition)->begun)
        return;
    owners = place_owners(node->place, partition);
    rank = place_owners_find(&owners, peer);
    voter = rank < 0 ? NULL : doubt_voter(node, partition, (unsigned)rank);
    /* The first ballot is kept, because a later one may only be copied from a third replica. */
    if (!voter || voter->id8 == peer)
        return;
    *voter = (struct gc_voter){.id8 = peer, .confirmed = theirs->confirmed};
    voter->is_adopted =
        sync_ballot_judge(sync_ballot(node->sync, partition), theirs, peer, true) == SYNC_BEHIND;
    if (theirs->number >= sync_number(node->sync, partition))
        node_gc_level_send(node, peer, partition); /* it may be in doubt too */
}

/* Returns whether N - W + 1 other replicas have voted, or may still report that. They hold every
 * quorum write, and a replica that denies the round may have lost its vote too. This counts only on
 * an older disk, because a power loss must not lose a write with consistency=one. */
static bool doubt_may_be_confirmed(struct node *node, uint32_t partition)
{
    unsigned count = 0, replicas;
    struct place_owners owners = place_owners(node->place, partition);

    for (uint8_t i = 0; i < owners.count; i++) {
        const struct gc_voter *voter = doubt_voter(node, partition, i);
        uint64_t id8 = owners.peers[i].id8;

        count += id8 != node->self && owners.peers[i].is_base &&
                 (voter->id8 != id8 || voter->confirmed > sync_number(node->sync, partition));
    }
    replicas = owners.base_count + owners.gone_count;
    return count >= replicas - replicas / 2;
}

bool node_gc_doubt_is_refuted(struct node *node, uint32_t partition,
                              const struct sync_ballot *theirs)
{
    const struct sync_ballot *ours = sync_ballot(node->sync, partition);

    for (unsigned i = 0; node->state.gc->voters && i < SET_MAX; i++) {
        const struct gc_voter *voter = doubt_voter(node, partition, i);

        if (voter->id8 != 0 && voter->confirmed <= ours->number &&
            sync_ballot_judge(ours, theirs, voter->id8, true) != SYNC_BEHIND)
            return !node->is_outdated || !doubt_may_be_confirmed(node, partition);
    }
    return false;
}

/* Returns whether nothing shows that the store has lost a commit, as after a power loss. */
static bool doubt_seems_intact(const struct node *node)
{
    return node->has_found_sequence && !node->is_outdated && !node->is_damage_new;
}

bool node_gc_doubt_waits(struct node *node, uint32_t partition)
{
    bool waits = false, is_denied = false, is_any_down = false;
    struct place_owners owners = place_owners(node->place, partition);

    for (uint8_t i = 0; node_gc_is_in_doubt(node, partition) && i < owners.count; i++) {
        uint64_t id8 = owners.peers[i].id8;
        const struct gc_voter *voter = doubt_voter(node, partition, i);

        if (id8 == node->self || !owners.peers[i].is_base)
            continue;
        if (!node_peer_is_reachable(node, id8)) {
            is_any_down = true;
        } else if (voter && voter->id8 == id8) {
            is_denied |= voter->confirmed <= sync_number(node->sync, partition);
        } else {
            node_gc_level_send(node, id8, partition); /* it replies if it is ahead */
            waits = true;
        }
    }
    /* A replica that is down may be the only one to deny the round, or may decide a dispute. */
    return waits || (is_any_down && (doubt_seems_intact(node) || (node->is_outdated && is_denied)));
}

bool node_gc_doubt_is_unprovable(struct node *node, uint32_t partition,
                                 const struct sync_ballot *theirs)
{
    struct place_owners owners;

    if (!doubt_seems_intact(node) || !node->state.gc->voters ||
        sync_ballot_judge(sync_ballot(node->sync, partition), theirs, node->self, true) ==
            SYNC_BEHIND)
        return false;
    owners = place_owners(node->place, partition);
    for (unsigned i = 0; i < theirs->count; i++) {
        int rank = place_owners_find(&owners, theirs->owners[i].id8);

        /* The replicas that have yet to answer may still prove that this disk is older. */
        if (rank < 0 || !owners.peers[rank].is_base ||
            doubt_voter(node, partition, (unsigned)rank)->is_adopted)
            return !node_gc_doubt_waits(node, partition);
    }
    return false;
}
