/* node_loss.c: detects that a forgotten peer has taken the history of some keys with it
 * (docs/reference/history.md#lost-history). Peers that are only down do not count, because they may
 * return. node_lack.c detects the loss of disks. */
#include "node_move_impl.h"
#include "gc/node_gc.h"

/* Returns whether most replicas of a partition were forgotten or are recovering. */
static bool loss_has_majority(struct node *node, uint32_t partition,
                              const struct place_owners *owners)
{
    unsigned replicas = place_replicas(node->place, place_partition_class(node->place, partition));
    unsigned ranks = owners->base_count + owners->gone_count, intact = 0;

    for (uint8_t i = 0; i < owners->base_count; i++)
        intact += !node_available_lacks(node, owners->peers[i].id8, partition);
    return 2 * intact < (ranks < replicas ? ranks : replicas);
}

static bool loss_is_forgetting(const struct node *node)
{
    place_each (record, node->place)
        if (record->state == PLACE_GONE)
            return true;
    return false;
}

void node_loss_check(struct node *node)
{
    unsigned classes = 0;
    struct place_owners owners;

    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        owners = place_owners(node->place, p);
        if (owners.is_lost || (owners.gone_count > 0 && loss_has_majority(node, p, &owners)))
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

bool node_is_forgotten_mutually(const struct node *node, uint64_t id8)
{
    for (unsigned step = 0; step < FORGET_CHAIN_MAX; step++) {
        const struct place_record *record = place_find(node->place, id8);

        if (!record || !node_is_forgotten(record))
            return false;
        id8 = record->by;
    }
    return true;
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
    unsigned classes = 0;
    struct place_owners owners;

    if (!loss_is_forgetting(node) || !loss_has_pulled(node))
        return 0;
    for (uint32_t p = 0; p < place_partition_count(node->place); p++) {
        unsigned class = place_partition_class(node->place, p);

        if (!node_lacks(node, p))
            continue;
        owners = place_owners(node->place, p);
        if (node_is_in_base(node, &owners) && owners.gone_count > 0 &&
            loss_has_majority(node, p, &owners))
            classes |= 1u << class;
    }
    return classes;
}
