/* node_ownerless.c: recovers a cell in which every owner has been forgotten
 * (docs/internals/ownership.md#forgetting).
 *
 * The two sides of a network partition can each be forced to forget the other. Their merged
 * placement list then has no owner, so nobody could finish a removal, take a handoff or permit a
 * join. One peer therefore makes itself ACTIVE. The other forgotten peers hand off their rows to it
 * and join again.
 *
 * An incomplete list can look the same, so all other members must first confirm the layout. */
#include "node_move_impl.h"
#include "gc/node_gc.h"

/* Rates a peer as the first owner by how much data it is likely to hold. 0: it is no candidate. */
static unsigned ownerless_rating(const struct place_record *record)
{
    if (node_is_forgotten(record))
        return record->state == PLACE_GONE ? 3 : 2;
    return record->state == PLACE_JOINING;
}

/* Returns the reachable peer with the best rating, and among those the smallest id. */
static uint64_t ownerless_choose(struct node *node)
{
    uint64_t chosen = 0;
    unsigned best = 0;

    for (uint32_t i = 0; i < place_count(node->place); i++) {
        const struct place_record *record = place_at(node->place, i);
        uint64_t id8 = id_prefix(&record->id);

        if (ownerless_rating(record) > best &&
            (id8 == node->self || node_peer_is_reachable(node, id8))) {
            best = ownerless_rating(record);
            chosen = id8;
        }
    }
    return chosen;
}

/* Returns whether all other members, and at least one, have confirmed the layout. A member that is
 * down may know of an owner, so it is skipped only if it has left or was removed. */
static bool ownerless_is_confirmed(struct node *node)
{
    bool has_witness = false;

    for (uint32_t i = 0; i < swim_count(node->swim); i++) {
        const struct swim_view *view = swim_at(node->swim, i);
        uint64_t id8 = id_prefix(&view->id);
        const struct place_record *record = place_find(node->place, id8);
        unsigned state = record ? record->state : 0;

        if (id8 == node->self || view->rank == RANK_LEFT ||
            (view->rank == RANK_DEAD && (state == PLACE_GONE || state == PLACE_OUT)))
            continue;
        if (!node_forget_agrees(node, id8, FORGET_DONE))
            return false;
        has_witness = true;
    }
    return has_witness;
}

void node_ownerless_tick(struct node *node)
{
    if (node->is_place_due || !node_is_counted(node) || node->handoffs->drop_open > 0 ||
        !node_is_ownerless(node) || ownerless_choose(node) != node->self)
        return;
    node_forget_ask(node, FORGET_DONE, node->self);
    if (!ownerless_is_confirmed(node))
        return;
    node_trace(node, TRACE_OWNERLESS, 0, 0, 0);
    node->handoffs->is_join_due = false;
    node_gc_all_unseen(node);
    node_place_set(node, PLACE_ACTIVE);
}
