/* node_class.c: which class of replicas a namespace is of, as far as this peer knows
 * (docs/internals/namespaces.md#classes). What is known of classes is part of the layout: a quorum
 * counts peers of one opinion only. Whether everybody has followed a change: move/node_swept.c. */
#include "node_core_impl.h"
#include "txn.h"

/* The class of transaction records with their own number of replicas. When the last namespace
 * leaves that class its partitions have no owners, so the remaining rows move to class 0. */
static unsigned class_of_records(const struct node *node, uint8_t replicas)
{
    unsigned class = place_class(node->place, replicas);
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
    return place_class(node->place, place_spaces_replicas(node->spaces, ns));
}

bool node_space_is_together(const struct node *node, struct slice ns)
{
    return node->classes != 0 && node_class(node, ns) == node->founding.replicas &&
           !slice_equal(ns, slice_text(LOG_NAMESPACE));
}

void node_space_partitions(const struct node *node, struct slice ns, uint32_t *first,
                           uint32_t *count)
{
    *first = place_class_first(node->place, node_class(node, ns));
    *count = place_class_count(node->place, node_class(node, ns));
}

uint64_t node_key_prefix(const struct node *node, struct slice ns, struct slice key)
{
    struct hash16 hash = hash_key(node->founding.hash_seed, ns, key);

    if (!node->place)
        return hash_key_prefix(&hash);
    return place_prefix(node->place, hash_key_prefix(&hash), node_class(node, ns));
}

bool node_row_is_misplaced(const struct node *node, struct slice row_key)
{
    struct slice ns, key;
    uint64_t prefix;

    return node->classes != 0 && store_key_split(row_key, &prefix, &ns, &key) == STATUS_OK &&
           place_prefix_class(node->place, prefix) != node_class(node, ns);
}
