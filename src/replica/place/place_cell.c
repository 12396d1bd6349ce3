/* place_cell.c: cells. A cell is all peers whose ids begin with the same bits, and the partitions
 * whose numbers do: a full view, a placement list and moves of its own. It splits when it grows and
 * merges with its sibling when both shrink. Each step is a move like any other: it stands in the
 * record of the peer that sees to it, waits in line, is begun by most, and when it ends that very
 * record says what holds from then on (place.h, `cell`).
 *
 *            owners share   the list shares   what moves
 *   one cell       d              d
 *   split         d+1             d           target first, then base: halves own their partitions
 *   parted        d+1            d+1          nobody's rows: the lists are cut in two
 *   joined        d+1             d           nobody's rows: the lists become one again
 *   merged         d              d           target first, then base
 *
 * Steps are numbered, so whoever missed some takes the last. Another cell counts on its own; but
 * who hears that a peer on its list is in a deeper cell knows that the cell of both has parted
 * since (our own; the cells are the leaves of the tree whose branches are Kademlia's buckets). */
#include "ensure.h"
#include "hash.h"
#include "place_private.h"

uint64_t place_cell_pack(const struct place_cell *cell)
{
    return (uint64_t)cell->epoch << 16 | (uint64_t)cell->depth << 8 | cell->view;
}

bool place_cell_unpack(uint64_t packed, struct place_cell *cell)
{
    *cell = (struct place_cell){.epoch = (uint32_t)(packed >> 16),
                                .depth = (uint8_t)(packed >> 8),
                                .view = (uint8_t)packed};
    return packed >> 48 == 0 && cell->depth <= CELL_DEPTH_MAX &&
           (cell->depth == cell->view || cell->depth == cell->view + 1) &&
           (cell->epoch > 0 || packed == 0);
}

/* Returns whether another cell wants to merge with ours. Ours must agree in a step of its own,
 * because it may have moves in progress. The epochs are equal if both cells took a step at once. */
static bool cell_calls(const struct place_cell *ours, const struct place_cell *theirs,
                       unsigned shared)
{
    return theirs->epoch >= ours->epoch && shared >= theirs->view && shared < theirs->depth &&
           shared < ours->view;
}

/* Learns from the cell of a peer. False: nothing new. */
static bool cell_hear(struct place_cell *ours, uint64_t self8, const struct place_cell *theirs,
                      uint64_t peer8)
{
    unsigned shared = id8_prefix(self8, peer8);

    if (theirs->epoch < ours->epoch || cell_calls(ours, theirs, shared))
        return false;
    if (shared >= theirs->view) {
        if (place_cell_pack(theirs) <= place_cell_pack(ours))
            return false;
        *ours = *theirs;
        return true;
    }
    if (ours->view > shared || theirs->epoch == ours->epoch)
        return false;
    *ours = (struct place_cell){
        .epoch = ours->epoch + 1, .depth = (uint8_t)(shared + 1), .view = (uint8_t)(shared + 1)};
    return true;
}

/* --- halves: while the list is of two cells, each has its own owners and moves */

unsigned place_half(const struct place *place, uint64_t id8)
{
    const struct place_cell *cell = &place->config.cell;

    return cell->depth > cell->view ? id8 >> (63 - cell->view) & 1 : 0;
}

bool place_cell_has(const struct place *place, unsigned depth, unsigned half, uint64_t id8)
{
    unsigned view = place->config.cell.view;

    return place_is_listed(place, id8) && (depth == view || (id8 >> (63 - view) & 1) == half);
}

void place_cell_range(const struct place *place, unsigned class, unsigned depth, unsigned half,
                      struct place_input *input)
{
    uint32_t count = prefix_class_count(&place->cut, class) >> depth;
    unsigned view = place->config.cell.view;
    uint64_t number = view == 0 ? 0 : place->config.self8 >> (64 - view);

    ensure(count > 0 && depth - view <= 1);
    if (depth > view)
        number = number << 1 | half;
    input->first = prefix_class_first(&place->cut, class) + (uint32_t)number * count;
    input->row_count = count;
    input->group_size = prefix_group_size(&place->cut, class);
}

/* --- the cell of a list */

bool place_cell_fits(const struct place *place, const struct place_cell *cell)
{
    return prefix_class_count(&place->cut, prefix_has_classes(&place->cut)) >> cell->depth > 0;
}

bool place_hear(struct place *place, uint64_t packed, uint64_t id8)
{
    struct place_cell theirs, ours = place->config.cell;

    if (!place_cell_unpack(packed, &theirs) || !place_cell_fits(place, &theirs) ||
        !cell_hear(&ours, place->config.self8, &theirs, id8))
        return false;
    place_cell_set(place, &ours);
    return true;
}

bool place_calls(const struct place *place, uint64_t packed, uint64_t id8)
{
    struct place_cell theirs;

    return place_cell_unpack(packed, &theirs) &&
           cell_calls(&place->config.cell, &theirs, id8_prefix(place->config.self8, id8));
}

bool place_is_beside(const struct place *place, uint64_t id8)
{
    return id8_prefix(place->config.self8, id8) + 1 == place->config.cell.view;
}

bool place_shares(const struct place *place, uint64_t packed, uint64_t id8)
{
    unsigned shared = id8_prefix(place->config.self8, id8);
    struct place_cell theirs;

    return place_cell_unpack(packed, &theirs) && shared >= theirs.view &&
           shared >= place->config.cell.view;
}

const struct place_cell *place_cell(const struct place *place)
{
    return &place->config.cell;
}

bool place_is_ours(const struct place *place, uint32_t partition)
{
    const struct place_cell *cell = &place->config.cell;
    struct place_input input;

    place_cell_range(place, prefix_partition_class(&place->cut, partition), cell->depth,
                     place_half(place, place->config.self8), &input);
    return partition - input.first < input.row_count;
}

bool place_is_listed(const struct place *place, uint64_t id8)
{
    return id8_prefix(place->config.self8, id8) >= place->config.cell.view;
}

uint64_t place_partition_hash(const struct place *place, uint32_t partition)
{
    unsigned class = prefix_partition_class(&place->cut, partition);
    uint32_t count = prefix_class_count(&place->cut, class);

    return count == 1 ? 0
                      : (uint64_t)(partition - prefix_class_first(&place->cut, class))
                            << (64 - (unsigned)__builtin_ctz(count));
}
