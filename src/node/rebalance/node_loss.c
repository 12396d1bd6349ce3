/* node_loss.c: detects that a forgotten peer has taken the history of some keys with it
 * (docs/reference/history.md#lost-history). Peers that are only down do not count, because they may
 * return. node_lack.c detects the loss of disks. */
#include "node_move_impl.h"
#include "gc/node_gc.h"

/* Returns whether most replicas of a partition were forgotten or are recovering. With fewer peers
 * than replicas, the peers that were forgotten `earlier` have left no empty ranks. */
static bool loss_has_majority(struct node *node, uint32_t partition,
                              const struct place_owners *owners, unsigned earlier)
{
    unsigned replicas = place_replicas(node->place, place_partition_class(node->place, partition));
    unsigned ranks = owners->base_count + owners->gone_count + earlier, intact = 0;

    for (uint8_t i = 0; i < owners->base_count; i++)
        intact += !node_available_lacks(node, owners->peers[i].id8, partition);
    return 2 * intact < (ranks < replicas ? ranks : replicas);
}

/* Counts the peers in `state` that another peer has removed. */
static unsigned loss_count_forgotten(const struct node *node, enum place_state state)
{
    unsigned count = 0;

    place_each (record, node->place)
        count += record->state == state && node_is_forgotten(record);
    return count;
}

void node_loss_check(struct node *node)
{
    unsigned earlier = loss_count_forgotten(node, PLACE_OUT), classes = 0;
    struct place_owners owners;

    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        owners = place_owners(node->place, p);
        if (owners.is_lost ||
            (owners.gone_count > 0 && loss_has_majority(node, p, &owners, earlier)))
            classes |= 1u << place_partition_class(node->place, p);
    }
    node_history_note_loss(node, classes);
}

bool node_is_forgotten(const struct place_record *record)
{
    return record->state == PLACE_GONE ||
           (record->state == PLACE_OUT && record->by != id_prefix(&record->id));
}

bool node_is_ownerless(const struct node *node)
{
    bool has_forgotten = false;

    place_each (record, node->place) {
        if (place_is_in_base(record->state))
            return false;
        has_forgotten |= node_is_forgotten(record);
    }
    return has_forgotten;
}

void node_ownerless_note(struct node *node, uint64_t id8)
{
    for (unsigned step = 0; step < FORGET_CHAIN_MAX; step++) {
        const struct place_record *record = place_find(node->place, id8);

        if (!record || !node_is_forgotten(record))
            return;
        id8 = record->by;
    }
    node_history_note_loss(node, (1u << PREFIX_CLASSES) - 1);
}

void node_ownerless_restored(struct node *node)
{
    node->state.handoffs->is_join_due = false;
    node_gc_all_unseen(node);
}

/* An empty store receives the member list in parts. A pull shows that it was complete. */
static bool loss_has_pulled(struct node *node)
{
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (node_marks_count(&node->state.move->pulled[p]) > 0)
            return true;
    return false;
}

unsigned node_loss_in_recovery(struct node *node)
{
    unsigned earlier = loss_count_forgotten(node, PLACE_OUT), classes = 0;
    struct place_owners owners;

    if (earlier + loss_count_forgotten(node, PLACE_GONE) == 0 || !loss_has_pulled(node))
        return 0;
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        unsigned class = place_partition_class(node->place, p);

        if (!node_lacks(node, p))
            continue;
        owners = place_owners(node->place, p);
        if (node_is_in_base(node, &owners) &&
            owners.base_count < place_replicas(node->place, class) &&
            loss_has_majority(node, p, &owners, earlier))
            classes |= 1u << class;
    }
    return classes;
}
