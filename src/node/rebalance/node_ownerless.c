/* node_ownerless.c: recovers a cell in which every owner has been forgotten
 * (docs/internals/ownership.md#forgetting).
 *
 * The two sides of a network partition can each be forced to forget the other. Their merged
 * placement list then has no owner, so nobody could finish a removal, take a handoff or permit a
 * join. One peer therefore makes the larger side ACTIVE again. That restores the layout in which
 * this side has stored its data, as if only it had forgotten the other. A part of the side would
 * not do, because strong keys are never taken from a forgotten peer. Peers that a side has admitted
 * since mark themselves as forgotten too (node_place.c), and so return or rejoin with their side.
 *
 * An incomplete list can look the same, so all other members must first confirm the layout. */
#include "node_move_impl.h"

#define SETTLE_US INSTANT_S(5) /* until the peers no longer take each other for dead */

/* A reachable peer that could become an owner. */
struct candidate {
    uint64_t id8, side;
    unsigned rating;
    bool stores; /* its weight is not 0 */
};

/* Rates a peer by how much data it is likely to hold. 0: it is no candidate. */
static unsigned ownerless_rating(const struct place_record *record)
{
    if (node_is_forgotten(record))
        return record->state == PLACE_GONE ? 3 : 2;
    return record->state == PLACE_JOINING;
}

/* Returns a number that the peers of one side share. Each was forgotten by a peer of the other
 * side, so a chain of such peers alternates between the sides, and ends in a cycle. */
static uint64_t ownerless_side(const struct node *node, uint64_t id8)
{
    uint64_t side = UINT64_MAX;

    for (unsigned step = 0; step < 2 * FORGET_CHAIN_MAX; step++) {
        const struct place_record *record = place_find(node->place, id8);

        if (!record || !node_is_forgotten(record))
            return id8 + step % 2;
        if (step >= FORGET_CHAIN_MAX && step % 2 == 0 && id8 < side)
            side = id8;
        id8 = record->by;
    }
    return side;
}

static uint32_t ownerless_list(struct node *node, struct candidate *list)
{
    uint32_t count = 0;

    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (ownerless_rating(record) > 0 && node_peer_is_up(node, id8))
            list[count++] = (struct candidate){id8, ownerless_side(node, id8),
                                               ownerless_rating(record), record->weight > 0};
    }
    return count;
}

/* Returns the first peer of the largest side, or NULL. The rating decides between equal sides. */
static const struct candidate *ownerless_choose(const struct candidate *list, uint32_t count)
{
    const struct candidate *chosen = NULL;
    uint32_t best = 0;

    for (const struct candidate *first = list; first < list + count; first++) {
        uint32_t score = first->rating;

        for (const struct candidate *other = list; other < list + count; other++)
            score += other->side == first->side && other->stores ? 4 : 0;
        if (score > best) {
            best = score;
            chosen = first;
        }
    }
    return chosen;
}

/* Returns whether all other members, and at least one, have confirmed the layout. A member that is
 * down may know of an owner, so it is skipped only if it has left or was removed. */
static bool ownerless_is_confirmed(struct node *node)
{
    bool has_witness = false;

    swim_each (view, node->swim) {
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
    const struct candidate *chosen;
    struct candidate *list;
    uint32_t count;

    if (node->is_place_due || !node_is_counted(node) || node->state.handoffs->drop_open > 0 ||
        !node_is_ownerless(node) || node->state.handoffs->layout != place_layout(node->place) ||
        node->now < node->state.handoffs->rest_until + SETTLE_US)
        return;
    list = effects_alloc(node->fx, place_count(node->place) * sizeof(*list));
    count = ownerless_list(node, list);
    chosen = ownerless_choose(list, count);
    if (!chosen || chosen->id8 != node->self)
        return;
    node_forget_ask(node, FORGET_DONE, node->self);
    if (!ownerless_is_confirmed(node))
        return;
    node_trace(node, TRACE_OWNERLESS, 0, 0, 0);
    node_ownerless_restored(node);
    node_place_set(node, PLACE_ACTIVE);
    for (const struct candidate *other = list; other < list + count; other++)
        if (other != chosen && other->side == chosen->side)
            node_place_other(node, other->id8, PLACE_ACTIVE);
}
