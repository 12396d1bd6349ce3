/* place_class.c: partitions and their classes, as prefix.h cuts them, and which of them are in use.
 */
#include "place_private.h"

unsigned place_class(const struct place *place, uint8_t replicas)
{
    return replicas == place->config.replicas || !place_has_classes(place) ? 0 : replicas;
}

unsigned place_class_together(const struct place *place)
{
    return place_has_classes(place) ? place->cut.together : 0;
}

void place_classes(struct place *place, uint8_t used, uint64_t version)
{
    if (place->version == version)
        return;
    place->version = version;
    place->is_fresh = place->is_fresh && place->classes == (used | 1);
    place->classes = used | 1;
}

void place_strict(struct place *place, bool is_strict)
{
    place->is_strict = is_strict;
}

bool place_has_classes(const struct place *place)
{
    return prefix_has_classes(&place->cut);
}

uint64_t place_prefix(const struct place *place, uint64_t hash_prefix, unsigned class)
{
    return prefix_of(&place->cut, hash_prefix, class);
}

unsigned place_prefix_class(const struct place *place, uint64_t prefix)
{
    return prefix_class(&place->cut, prefix);
}

uint32_t place_partition(const struct place *place, uint64_t prefix)
{
    return prefix_partition(&place->cut, prefix);
}

uint32_t place_class_first(const struct place *place, unsigned class)
{
    return prefix_class_first(&place->cut, class);
}

uint32_t place_class_count(const struct place *place, unsigned class)
{
    return prefix_class_count(&place->cut, class);
}

unsigned place_partition_class(const struct place *place, uint32_t partition)
{
    return prefix_partition_class(&place->cut, partition);
}

uint32_t place_partition_max(const struct place *place)
{
    return prefix_count(&place->cut);
}

static bool place_uses(const struct place *place, unsigned class)
{
    return place->classes >> class & 1;
}

uint32_t place_partition_count(const struct place *place)
{
    unsigned class = PREFIX_CLASSES - 1;

    while (!place_uses(place, class))
        class--;
    return prefix_class_first(&place->cut, class) + prefix_class_count(&place->cut, class);
}

uint32_t place_partition_next(const struct place *place, uint32_t partition)
{
    uint32_t count = place_partition_count(place);

    for (partition++; partition < count;) {
        unsigned class = prefix_partition_class(&place->cut, partition);

        if (place_uses(place, class))
            return partition;
        partition = prefix_class_first(&place->cut, class + 1);
    }
    return count;
}

uint32_t place_partitions_used(const struct place *place)
{
    uint32_t count = 0;

    for (unsigned class = 0; class < PREFIX_CLASSES; class++)
        if (place_uses(place, class))
            count += prefix_class_count(&place->cut, class);
    return count;
}
