/* node_founding.c: adopts the founding record of a cluster, and creates what depends on it. */
#include "node_membership_impl.h"
#include "rebalance/node_move.h"

/* The rooms that need the founding record: placement and comparison. False: no memory. */
static bool node_founding_create(struct node *node)
{
    struct place_config place = node_place_config(node);
    struct sync_config sync = {.rounds_max = 4,
                               .serves_max = 8,
                               .round_timeout_us = INSTANT_S(10),
                               .emit = node_sync_emit,
                               .is_shared = node_sync_shares,
                               .is_offered = node_handoff_offers,
                               .context = node};

    memcpy(sync.seed, node->founding.hash_seed, HASH_SEED_SIZE);
    place.cell = (struct place_cell){0}; /* it is another cluster, or we shall hear */
    place_delete(node->place);
    place_spaces_delete(node->spaces);
    sync_delete(node->sync);
    node->place = place_new(&place);
    node->spaces = place_spaces_new(node->founding.hash_seed);
    if (!node->place)
        return false;
    sync.partitions = place_partition_max(node->place);
    node->sync = sync_new(&sync);
    if (!node->spaces || !node->sync)
        return false;
    node_each_hook (node, founded, it)
        if (!(*it)->founded(node))
            return false;
    sync_use(node->sync, place_partition_count(node->place));
    node->classes = 0;
    node_cell_follow(node);
    return true;
}

void node_founding_adopt(struct node *node, const struct founding_record *record)
{
    node->founding = *record;
    node->is_founded = true;
    if (!node_founding_create(node))
        ensure_unreachable(); /* sizes are bounded by the record's own checks */
    swim_seed(node->swim, record->hash_seed);
    node_persist_soon(node);
    node_persist(node); /* before any row: a start without it would not count those it finds */
    node->is_place_due = true; /* once we know what the others know of us */
    node_wake(node, SUBSYSTEM_LOOP, node->now + INSTANT_S(1));
    if (node->state.join->is_uncounted || node->phase == NODE_SCANNING)
        node_recount_all(node); /* our own record was damaged: rows were here before it */
    node->state.join->is_uncounted = false;
}
