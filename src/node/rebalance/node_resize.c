/* node_resize.c: changes the replication factor of a class of partitions while it holds data
 * (docs/internals/namespaces.md#changing-the-replication-factor).
 *
 * The peer that received the request coordinates the change. It is a move in that peer's placement
 * record, so it is queued with joins and leaves, survives restarts, and uses joint quorums:
 *
 *   ACTIVE -> WEIGHING, waiting -> WEIGHING, begun --------------------> ACTIVE with the new factor
 *                                  base: the first N peers of a ranking,
 *                                  target: the first M
 *
 * Unlike in other moves, the replicas that stay must copy too: a write that 3 of 5 replicas have
 * acknowledged may be missing from the one that remains. */
#include "node_move_impl.h"

/* A peer with a full disk cannot copy its share, so as a future replica it counts as down. */
static bool resize_can_copy(struct node *node, uint64_t id8)
{
    if (id8 == node->self)
        return !node->is_full;
    return node_peer_is_up(node, id8) && !(swim_find(node->swim, id8)->record->flags & SELF_FULL);
}

/* Returns whether every partition would have a quorum with this factor, even if all peers that
 * cannot copy or are recovering were among its replicas. */
static bool resize_has_quorums(struct node *node, unsigned replicas)
{
    unsigned peers = 0, down = 0;

    place_each (record, node->place) {
        if (!place_is_in_base(record->state) || record->weight == 0)
            continue;
        peers++;
        down += !resize_can_copy(node, id_prefix(&record->id)) ||
                node_available_is_recovering(node, id_prefix(&record->id));
    }
    return 2 * down < (replicas < peers ? replicas : peers);
}

enum status node_resize_check(struct node *node, struct place_resize resize)
{
    if (place_cell(node->place)->epoch > 0)
        return STATUS_UNSUPPORTED;
    if (node_place_state(node) != PLACE_ACTIVE || node->is_leaving || node->is_place_due ||
        place_replicas_planned(node->place, resize.class) !=
            place_replicas(node->place, resize.class))
        return STATUS_BUSY;
    return resize_has_quorums(node, resize.replicas) && !node_forget_is_blind(node)
               ? STATUS_OK
               : STATUS_PERMISSION;
}

struct place_resize node_resize_own(const struct node *node)
{
    const struct place_record *own = place_find(node->place, node->self);

    return own ? own->resize : (struct place_resize){0};
}

void node_resize_cancel(struct node *node)
{
    if (!node->place || node->phase != NODE_OPEN || node_resize_own(node).replicas == 0)
        return;
    node_trace(node, TRACE_RESIZE_CANCELLED, 0, 0, 0);
    node_place_resize(node, (struct place_resize){0});
}

void node_resize_inherit(struct node *node)
{
    struct place_resize resize = {.class = (uint8_t)place_class_together(node->place),
                                  .replicas = place_replicas(node->place, 0)};

    if (place_replicas_planned(node->place, resize.class) != resize.replicas &&
        place_replicas_planned(node->place, 0) == resize.replicas &&
        place_spaces_is_together(node->spaces, slice_text(LOG_NAMESPACE)) &&
        node_together_inherits(node) && node_resize_check(node, resize) == STATUS_OK) {
        node_trace(node, TRACE_RESIZE_QUEUED, place_replicas(node->place, resize.class),
                   resize.replicas, 0);
        node_place_resize(node, resize);
    }
}

/* Returns whether this peer has the lowest id of the active peers that are up. */
static bool resize_is_first(struct node *node)
{
    place_each (record, node->place)
        if (record->state == PLACE_ACTIVE && node_peer_is_up(node, id_prefix(&record->id)))
            return id_prefix(&record->id) == node->self;
    return false;
}

void node_resize_tick(struct node *node)
{
    const struct place_record *own = place_find(node->place, node->self);
    bool has_gone = false;

    /* After a restart or a partition, we must first learn whether we were forgotten ourselves: a
     * new record would override that. */
    if (!own || place_factors(node->place) == 0 || !node->state.forget->has_majority ||
        node->now < node->majority_since + 2 * profile_numbers(node->config.profile)->differ_us)
        return;
    if (own->resize.replicas == 0) {
        if (resize_is_first(node))
            node_resize_inherit(node);
        return;
    }
    for (uint32_t i = 0; i < place_count(node->place); i++)
        has_gone |= place_at(node->place, i)->state == PLACE_GONE;
    if (place_cell(node->place)->epoch > 0) /* the cluster has split while the change waited */
        node_resize_cancel(node);
    else if (own->is_begun && has_gone && node->state.handoffs->drop_open == 0)
        node_place_resize(node, own->resize); /* that peer may be the only future replica */
}

bool node_resize_covers(const struct node *node, uint32_t partition)
{
    struct place_resize resize = place_resizing(node->place);

    return resize.replicas > 0 && resize.class == place_partition_class(node->place, partition);
}

static bool resize_shrinks(const struct place_owners *owners)
{
    return owners->target_count < owners->base_count;
}

void node_resize_verify(struct node *node)
{
    struct place_resize resize = place_resizing(node->place);
    uint32_t first = place_class_first(node->place, resize.class);
    uint32_t count = resize.replicas > 0 ? place_class_count(node->place, resize.class) : 0;

    for (uint32_t p = first; p < first + count; p++) {
        uint32_t rows;
        int rank;
        struct place_owners owners = place_owners(node->place, p);

        rank = place_owners_find(&owners, node->self);
        (void)sync_fingerprint(node->sync, p, &rows);
        if (rows > 0 && rank >= 0 && owners.peers[rank].is_target && resize_shrinks(&owners))
            node_recount_want(node, p);
    }
}

bool node_resize_has_copied(struct node *node, uint32_t partition)
{
    unsigned sources = node_marks_count(&node->state.move->pulled[partition]), up = 0, full, needed;
    int rank;
    struct place_owners owners = place_owners(node->place, partition);

    rank = place_owners_find(&owners, node->self);
    if (rank < 0 || !owners.peers[rank].is_target)
        return true;
    if (resize_shrinks(&owners) &&
        (node_recount_is_due(node, partition) || node_partition_is_quarantined(node, partition)))
        return false;
    sources += owners.peers[rank].is_base;
    for (uint8_t i = 0; i < owners.base_count; i++)
        up += node_peer_is_up(node, owners.peers[i].id8);
    full = owners.base_count + owners.gone_count;
    needed = full - full / 2; /* N - W + 1 */
    /* One more if possible, because a source may be recovering from the loss of its disk. */
    return sources >= needed + (up > needed);
}

bool node_resize_is_confirmed(struct node *node)
{
    unsigned class = place_resizing(node->place).class;
    uint32_t first = place_class_first(node->place, class);

    for (uint32_t p = first; p < first + place_class_count(node->place, class); p++) {
        unsigned confirmed = 0;
        struct place_owners owners = place_owners(node->place, p);

        for (uint8_t i = 0; i < owners.count; i++) {
            if (!owners.peers[i].is_target)
                continue;
            if (node_forget_agrees(node, owners.peers[i].id8, FORGET_DONE))
                confirmed++;
            else if (resize_can_copy(node, owners.peers[i].id8))
                return false;
        }
        if (owners.count > 0 && 2 * confirmed <= owners.target_count)
            return false;
    }
    return true;
}
