/* node_class.c: which class of replicas a namespace is of, as far as this peer knows
 * (docs/internals/namespaces.md#classes). What is known of classes is part of the layout: a quorum
 * counts peers of one opinion only. Whether everybody has followed a change:
 * rebalance/node_swept.c. */
#include "node_core_impl.h"
#include "txn.h"

/* The class of transaction records with their own number of replicas. When the last namespace
 * leaves that class its partitions have no owners, so the remaining rows move to class 0. */
static unsigned class_of_records(const struct node *node, uint8_t replicas)
{
    unsigned class = place_has_classes(node->place) ? replicas : 0;
    uint32_t first = place_class_first(node->place, class);

    return class > 0 && place_partition_next(node->place, first - 1) == first &&
                   first < place_partition_count(node->place)
               ? class
               : 0;
}

unsigned node_class(const struct node *node, struct slice ns)
{
    if (node->classes == 0)
        return 0;
    if (txn_record_replicas(ns) > 0)
        return class_of_records(node, txn_record_replicas(ns));
    return place_spaces_class(node->spaces, node->place, ns);
}

bool node_space_is_together(const struct node *node, struct slice ns)
{
    return node->classes != 0 && place_spaces_is_together(node->spaces, ns) && ns.data[0] != '_';
}

bool node_space_is_moving(const struct node *node, struct slice ns)
{
    const struct space_record *record;

    if (node->classes == 0 || !place_spaces_is_together(node->spaces, slice_text(LOG_NAMESPACE)))
        return false;
    for (uint32_t i = 0; ns.size == 0 && i < place_spaces_count(node->spaces); i++)
        if (place_spaces_at(node->spaces, i)->settings.is_moving)
            return true;
    record = place_spaces_find(node->spaces, ns);
    return record && record->settings.is_moving;
}

bool node_together_inherits(const struct node *node)
{
    for (uint32_t i = 0; i < place_spaces_count(node->spaces); i++) {
        const struct space_settings *own = &place_spaces_at(node->spaces, i)->settings;

        if (space_is_together(own) && own->set & SPACE_REPLICAS)
            return false;
    }
    return true;
}

void node_space_partitions(const struct node *node, struct slice ns, uint32_t *first,
                           uint32_t *count)
{
    struct prefix_cut cut = node_cut(node);

    *first = prefix_group_first(&cut, node->founding.hash_seed, ns);
    *count = prefix_group_size(&cut, cut.together);
}

uint64_t node_key_prefix(const struct node *node, struct slice ns, struct slice key)
{
    struct prefix_cut cut = node_cut(node);

    return prefix_of_key(&cut, node->founding.hash_seed, node_class(node, ns), ns, key);
}

bool node_row_is_misplaced(const struct node *node, struct slice row_key)
{
    struct slice ns, key;
    uint64_t prefix;

    return node->classes != 0 && store_key_split(row_key, &prefix, &ns, &key) == STATUS_OK &&
           place_prefix_class(node->place, prefix) != node_class(node, ns);
}

struct prefix_cut node_cut(const struct node *node)
{
    return (struct prefix_cut){.bits = node->founding.partition_bits,
                               .together = node->founding.replicas};
}
