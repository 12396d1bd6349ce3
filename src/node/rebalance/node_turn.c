/* node_turn.c: whose move begins. Moves wait in line, the oldest record first, and only one is
 * under way. Two sides of a cut do not know the same line: each would begin, and end, a move of its
 * own, and afterwards a quorum of the one need not meet one of the other. So the first in line
 * asks, and begins only when it was told yes, under one and the same layout, by
 *
 *   - most of those that count in base: any two moves that begin have asked one peer in common, and
 *     the later of the two is told of the earlier
 *   - everybody who waits in line: whoever said yes knows that it is not the next
 *
 * The question is that of node_new_owner.c, about a move that has not begun. A yes means "I act
 * under this layout". Nothing is promised and nothing expires, since nobody goes back to an older
 * list. A peer that waits and is away holds the others up until it is back or forgotten
 * (docs/internals/ownership.md#permission-to-rebalance). */
#include "node_move_impl.h"

/* While the list is of two cells, those of the one the move is in; of both if it is a step. */
static bool turn_is_agreed(struct node *node)
{
    unsigned own = place_half(node->place, node->self);
    uint32_t listed[2] = {0}, agreed[2] = {0};
    bool is_step = place_is_step(node->place, node->self);

    place_each (record, node->place) {
        unsigned half = place_half(node->place, id_prefix(&record->id));
        bool is_yes = node_forget_agrees(node, id_prefix(&record->id), FORGET_DONE);

        if (half != own && !is_step)
            continue;
        if (place_may_begin(record->state) && !is_yes)
            return false;
        listed[half] += place_is_in_base(record->state);
        agreed[half] += place_is_in_base(record->state) && is_yes;
    }
    return 2 * agreed[own] > listed[own] && (listed[!own] == 0 || 2 * agreed[!own] > listed[!own]);
}

/* Begins our move when it is our turn. */
void node_turn_tick(struct node *node)
{
    if (place_next(node->place, node->self) != node->self || node->state.handoffs->drop_open > 0)
        return;
    if ((place_is_step(node->place, node->self) && place_factors(node->place) != 0) ||
        (node_resize_own(node).replicas > 0 && place_cell(node->place)->epoch > 0))
        return; /* cells and changed replication factors exclude each other; it will be withdrawn */
    node_forget_ask(node, FORGET_DONE, node->self);
    if (turn_is_agreed(node))
        node_place_begin(node);
}
