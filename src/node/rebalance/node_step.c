/* node_step.c: when a cell splits, and when it merges with the one beside it (place_cell.c has the
 * steps).
 *
 *   split   there are `cell_max` peers, a quarter of them and a host more than copies in each half
 *   merge   one of two has not more hosts than copies, or both together are few; if the other
 *           half of such a cell is itself split, the parts of that half merge first
 *
 * One peer sees to a step, the one with the smallest id, or one that was asked by the cell beside
 * ours. It puts the step into its own placement record and waits in line like anybody who moves:
 * most must agree that it is its turn (node_turn.c), all who take partitions over pull them first
 * (node_new_owner.c), and when the record is plain again the step is made. So a step is never half
 * known, and if that peer is forgotten on the way the new owners of its place end the step as well.
 * Before a list is cut in two, all have handed over what the other half owns. */
#include "node_move_impl.h"

#define STEP_CALLED_US INSTANT_S(30) /* whoever wants to merge with us says so each second */
#define STEP_BOTH 2u                 /* as a half: everybody */

/* Tells whether a half of the list has more hosts that count than there are copies. */
static bool step_has_hosts(struct node *node, unsigned half)
{
    const struct label *hosts[REPLICAS_MAX + 1];
    unsigned view = node_cell_view(node), count = 0;

    for (uint32_t i = 0; i < place_count(node->place) && count <= node->founding.replicas; i++) {
        const struct place_record *record = place_at(node->place, i);
        unsigned at = 0;

        if ((record->state != PLACE_ACTIVE && record->state != PLACE_WEIGHING) ||
            (half != STEP_BOTH && (id_prefix(&record->id) >> (63 - view) & 1) != half))
            continue;
        while (at < count && !label_equal(hosts[at], &record->host))
            at++;
        if (at == count)
            hosts[count++] = &record->host;
    }
    return count > node->founding.replicas;
}

/* Counts those on the list, by halves. False: one of them is away. */
static bool step_count(struct node *node, uint32_t count[2])
{
    unsigned view = node_cell_view(node);
    bool are_there = true;

    count[0] = count[1] = 0;
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (record->state == PLACE_OUT)
            continue;
        are_there &= record->state != PLACE_GONE && node_peer_is_up(node, id8);
        count[id8 >> (63 - view) & 1]++;
    }
    return are_there;
}

static bool step_is_called(const struct node *node)
{
    return node->cells.called_at && node->now < node->cells.called_at + STEP_CALLED_US;
}

/* Returns the depth to which a shallower cell needs this one to merge, or UINT8_MAX. */
static unsigned step_wanted_depth(const struct node *node)
{
    const struct node_cells *cells = &node->cells;

    return cells->wanted_at && node->now < cells->wanted_at + STEP_CALLED_US ? cells->wanted_depth
                                                                             : UINT8_MAX;
}

static bool step_is_too_deep(const struct node *node)
{
    return node_cell_depth(node) > step_wanted_depth(node);
}

/* Notes whether the packed `cell` of a peer waits for this one to merge with its own other half. */
void node_step_heard(struct node *node, uint64_t peer, uint64_t cell)
{
    struct place_cell theirs;

    if (!place_calls(node->place, cell, peer) || !place_cell_unpack(cell, &theirs) ||
        theirs.depth >= node_cell_depth(node) || theirs.depth > step_wanted_depth(node))
        return;
    node->cells.wanted_depth = theirs.depth;
    node->cells.wanted_at = node->now;
}

/* Tells whether so many peers are too few for two cells. */
static bool step_are_few(const struct node *node, uint32_t count)
{
    return 8 * count <= 3 * node->config.cell_max;
}

/* Tells whether our cell, alone on its list, has to merge. */
static bool step_is_small(struct node *node, uint32_t count)
{
    const struct node_cells *cells = &node->cells;
    struct place_cell beside;

    return !step_has_hosts(node, STEP_BOTH) || step_is_too_deep(node) ||
           (place_cell_unpack(cells->beside, &beside) && beside.depth == node_cell_depth(node) &&
            step_are_few(node, count + cells->beside_peers));
}

/* What follows while the list is of two cells: they become one, or part. */
static bool step_of_two(struct node *node, const uint32_t count[2], struct place_cell *next)
{
    bool is_alone = count[0] == 0 || count[1] == 0;

    if (is_alone && (step_is_called(node) || step_is_small(node, count[0] + count[1])))
        return false; /* the other one has not come yet */
    if (!is_alone && (!step_has_hosts(node, 0) || !step_has_hosts(node, 1) ||
                      step_is_too_deep(node) || step_are_few(node, count[0] + count[1])))
        next->depth--;
    else
        next->view++;
    return true;
}

/* The step that is due; false: none. */
static bool step_next(struct node *node, struct place_cell *next)
{
    uint32_t max = node->config.cell_max, count[2];
    bool are_there = step_count(node, count);

    *next = *place_cell(node->place);
    next->epoch++;
    if (next->depth > next->view)
        return step_of_two(node, count, next);
    if (next->depth > 0 && node->cells.beside &&
        (step_is_called(node) || step_is_small(node, count[0] + count[1]))) {
        uint32_t beside = (uint32_t)(node->cells.beside >> 16);

        next->epoch = beside >= next->epoch ? beside + 1 : next->epoch;
        next->view--;
        return true;
    }
    next->depth++;
    if (node_cell_depth(node) >= step_wanted_depth(node))
        return false; /* a split would undo the merge that another cell waits for */
    return max > 0 && place_factors(node->place) == 0 && !place_spaces_has_together(node->spaces) &&
           are_there && count[0] + count[1] >= max && count[0] >= max / 4 && count[1] >= max / 4 &&
           place_cell_fits(node->place, next) && step_has_hosts(node, 0) && step_has_hosts(node, 1);
}

/* --- seeing to it */

/* Tells whether this peer does: the smallest id of those who are there, or who was called; unless
 * another does already. */
static bool step_is_mine(struct node *node)
{
    bool is_first = true;

    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (id8 != node->self && place_is_step(node->place, id8))
            return false;
        is_first &= id8 >= node->self || record->state != PLACE_ACTIVE ||
                    !node_peer_is_reachable(node, id8);
    }
    return is_first || step_is_called(node) || step_is_too_deep(node);
}

/* Tells whether we wait for the other of two cells to come on our list. */
bool node_step_is_lonely(struct node *node)
{
    uint32_t count[2];

    if (node_cell_depth(node) == node_cell_view(node))
        return false;
    (void)step_count(node, count);
    return count[0] == 0 || count[1] == 0;
}

/* Tells whether the step under way cuts the list in two. */
bool node_step_parts(const struct node *node)
{
    struct place_cell next;

    ensure(node->place);
    return place_cell_next(node->place, &next) && next.view > place_cell(node->place)->view;
}

/* Tells whether we must stay for now, to end a step or a change of a replication factor, or because
 * we are the last of our cell, which merges with another then; we leave afterwards. */
bool node_step_keeps(struct node *node)
{
    const struct place_record *own = node->place ? place_find(node->place, node->self) : NULL;
    bool is_last = own && (own->state == PLACE_ACTIVE || own->state == PLACE_WEIGHING) &&
                   node_cell_depth(node) > 0 && !node_move_has_new_owners(node);

    node->cells.is_leave_due = is_last || (own && own->resize.replicas > 0) ||
                               (own && own->is_begun && place_is_step(node->place, node->self));
    return node->cells.is_leave_due;
}

static void step_see_to(struct node *node)
{
    const struct place_record *own = place_find(node->place, node->self);
    bool is_stepping = place_is_step(node->place, node->self), is_due;
    struct place_cell next;

    if (!own || own->is_begun || (own->state != PLACE_ACTIVE && !is_stepping))
        return;
    is_due = step_is_mine(node) && step_next(node, &next);
    if (is_due && !is_stepping)
        node_place_step(node, place_cell_pack(&next));
    else if (is_stepping && !is_due)
        node_place_step(node, node->cells.own); /* it has not begun: not any more */
}

void node_step_tick(struct node *node)
{
    /* Both cells have met. If they part again, an old request would make them meet for ever. */
    if (node_cell_depth(node) > node_cell_view(node) && !node_step_is_lonely(node))
        node->cells.called_at = 0;
    step_see_to(node);
    if (node->cells.is_leave_due && !node_step_keeps(node) && node_leave(node) != STATUS_OK)
        node_trace(node, TRACE_LEAVE_REFUSED, 0, 0, 0);
}
