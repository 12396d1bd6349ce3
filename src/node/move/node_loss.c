/* node_loss.c: detects that a forgotten peer has taken the history of some keys with it
 * (docs/reference/history.md#lost-history). Peers that are only down do not count, because they may
 * return. node_lack.c detects the loss of disks. */
#include "node_move_impl.h"

/* Returns whether most replicas of a partition were forgotten or are recovering. With fewer peers
 * than replicas, the peers that were forgotten `earlier` have left no empty ranks. */
static bool loss_has_majority(struct node *node, uint32_t partition, unsigned earlier)
{
    unsigned replicas = place_replicas(node->place, place_partition_class(node->place, partition));
    unsigned ranks, intact = 0;
    struct place_owners owners;

    place_owners(node->place, partition, &owners);
    if (owners.gone_count == 0 || owners.is_lost)
        return owners.is_lost;
    for (uint8_t i = 0; i < owners.base_count; i++)
        intact += !node->above->lacks(node, owners.peers[i].id8, partition);
    ranks = owners.base_count + owners.gone_count + earlier;
    return 2 * intact < (ranks < replicas ? ranks : replicas);
}

void node_loss_check(struct node *node)
{
    unsigned earlier = 0, classes = 0;

    for (uint32_t i = 0; i < place_count(node->place); i++) {
        const struct place_record *record = place_at(node->place, i);

        earlier += record->state == PLACE_OUT && record->by != id_prefix(&record->id);
    }
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (loss_has_majority(node, p, earlier))
            classes |= 1u << place_partition_class(node->place, p);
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

    for (uint32_t i = 0; i < place_count(node->place); i++) {
        const struct place_record *record = place_at(node->place, i);

        if (place_is_in_base(record->state))
            return false;
        has_forgotten |= node_is_forgotten(record);
    }
    return has_forgotten;
}
