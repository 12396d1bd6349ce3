/* node_new_owner.c: taking over what others give up. Whoever stands in the target set of a
 * partition and not in its base set is a new owner in the current move and pulls it from N-W+1 of
 * the owners in base before base becomes the target:
 *
 *   GONE      a forgotten peer left base at once, its rank stands empty, and nobody moves up before
 *             it has the rows. The owner of the smallest id asks all new owners, then writes OUT.
 *   WEIGHING  a peer takes a larger share from others or leaves a part of its own to them. It asks
 *             them itself, then counts with its new weight.
 *             So too when a cell splits (node_step.c), which stands in the record of one peer.
 *   JOINING   the newcomer is the new owner itself (node_move.c). Where hosts and zones are shared
 *             its coming may move another peer up as well: then it asks too. */
#include "node_move_impl.h"
#include "gc/node_gc.h"

static unsigned new_owner_state(const struct node *node, uint64_t id8)
{
    const struct place_record *record = place_find(node->place, id8);

    return record ? record->state : 0;
}

/* While the list is of two cells, the other may have a move of its own. */
static bool new_owner_concerns(struct node *node, uint32_t partition)
{
    struct place_cell next;

    return place_is_ours(node->place, partition) || place_cell_next(node->place, &next);
}

bool node_is_shrinking(const struct place_owners *owners)
{
    return owners->gone_count > 0 && owners->target_count < owners->base_count + owners->gone_count;
}

/* If no peer replaces a forgotten one, a write that it acknowledged may be on a minority of the
 * remaining replicas. So a majority of those must have compared their rows. */
static bool new_owner_rest_said(struct node *node, const struct place_owners *owners)
{
    unsigned done = 0;

    for (uint8_t i = 0; i < owners->base_count; i++)
        done += node_forget_agrees(node, owners->peers[i].id8, FORGET_DONE);
    return owners->base_count == 0 || 2 * done > owners->base_count;
}

/* Tells whether every new owner beside this peer said that it has pulled its share; if nobody was
 * asked yet, whether there is none. */
static bool new_owner_others_said(struct node *node, bool is_asked)
{
    /* A removal that is queued after a join compares the remaining replicas when its turn comes.
     * During the join they have nothing to copy, and so do not answer. */
    bool is_join = new_owner_state(node, place_current(node->place)) == PLACE_JOINING;

    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        struct place_owners owners;

        if (!new_owner_concerns(node, p))
            continue;
        owners = place_owners(node->place, p);
        if (!is_join && node_is_shrinking(&owners) && !new_owner_rest_said(node, &owners))
            return false;
        for (uint8_t i = owners.base_count; i < owners.count; i++)
            if (owners.peers[i].id8 != node->self &&
                !(is_asked && node_forget_agrees(node, owners.peers[i].id8, FORGET_DONE)))
                return false;
    }
    return true;
}

bool node_new_owner_gains(struct node *node)
{
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        struct place_owners owners;

        if (!new_owner_concerns(node, p))
            continue;
        owners = place_owners(node->place, p);
        for (uint8_t i = 0; i < owners.count; i++)
            if (owners.peers[i].id8 == node->self && owners.peers[i].is_target &&
                (!owners.peers[i].is_base || node_resize_covers(node, p)))
                return true;
    }
    return false;
}

/* The layout changed: are we to take over a share? */
void node_new_owner_begin(struct node *node)
{
    uint64_t current = place_current(node->place), new_owner_of = 0;
    unsigned state = new_owner_state(node, current);

    if (place_is_in_base(node_place_state(node)) &&
        (state == PLACE_GONE || state == PLACE_WEIGHING ||
         (state == PLACE_JOINING && node_new_owner_gains(node))))
        new_owner_of = current;
    if (new_owner_of && new_owner_of != node->state.move->new_owner_of)
        node_marks_reset(node); /* evidence of another time */
    node->state.move->new_owner_of = new_owner_of;
}

/* Tells whether we have pulled all we take over by the move of `subject`. Where the list is cut in
 * two nobody takes over anything, but what the other half owns is to be with it. */
bool node_new_owner_is_done(struct node *node, uint64_t subject)
{
    return node->state.move->new_owner_of == subject && !node->is_lacking &&
           node_gc_anew_is_saved(node) && node_move_is_complete(node, PLACE_GONE) &&
           (!node_step_parts(node) ||
            (node_handoff_is_clean(node) && node_misplaced_is_clean(node)));
}

/* Tells whether everybody who is there said so. */
static bool new_owner_all_said(struct node *node)
{
    for (uint32_t i = 0; i < place_count(node->place); i++) {
        uint64_t id8 = id_prefix(&place_at(node->place, i)->id);

        if (node_peer_is_reachable(node, id8) &&
            place_is_in_base(place_at(node->place, i)->state) &&
            !node_forget_agrees(node, id8, FORGET_DONE))
            return false;
    }
    return true;
}

/* The owner of the smallest id asks; two who think so do no harm. Of a peer that is there, itself.
 */
static bool new_owner_asks(struct node *node, uint64_t subject)
{
    if (new_owner_state(node, subject) != PLACE_GONE)
        return subject == node->self;
    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (id8 < node->self && record->state == PLACE_ACTIVE && node_peer_is_reachable(node, id8))
            return false;
    }
    return true;
}

/* Tells whether every other new owner in the current move has its share, and asks those who did not
 * say so. */
bool node_new_owner_all_done(struct node *node)
{
    uint64_t subject = place_current(node->place);
    bool is_parting = node_step_parts(node);

    if (place_resizing(node->place).replicas > 0) {
        node_forget_ask(node, FORGET_DONE, subject);
        return node_resize_is_confirmed(node);
    }
    if (new_owner_state(node, subject) != PLACE_GONE && !is_parting &&
        new_owner_others_said(node, false))
        return true;
    node_forget_ask(node, FORGET_DONE, subject);
    return is_parting ? new_owner_all_said(node) : new_owner_others_said(node, true);
}

void node_new_owner_tick(struct node *node)
{
    uint64_t subject = node->state.move->new_owner_of;

    node_resize_tick(node);
    if (!subject)
        return;
    if (new_owner_state(node, subject) == PLACE_GONE && node->state.forget->wait == FORGET_NOBODY) {
        node->state.forget->wait = FORGET_NEW_OWNERS;
        node->state.forget->waiting = subject;
    }
    if (subject != place_current(node->place) || !new_owner_asks(node, subject) ||
        !node_new_owner_all_done(node) || !node_new_owner_is_done(node, subject))
        return;
    if (subject == node->self) {
        const struct place_record *own = place_find(node->place, subject);

        if (own->resize.replicas > 0)
            node_trace(node, TRACE_RESIZED, own->resize.replicas, 0, 0);
        else
            node_trace(node, TRACE_WEIGHED, own->weight_next, 0, 0);
        node_place_set(node, PLACE_ACTIVE);
        node_resize_inherit(node);
        return;
    }
    node_trace(node, TRACE_FORGET_TAKEN_OVER, subject, 0, 0);
    node_place_other(node, subject, PLACE_OUT);
}
