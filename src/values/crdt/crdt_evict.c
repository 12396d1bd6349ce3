/* crdt_evict.c: the tombstone of an evicted plain value (docs/internals/namespaces.md#eviction).
 *
 * An ordinary tombstone has the current time. It would therefore win against a concurrent PERSIST,
 * and under last-writer-wins also against a concurrent SET. An eviction must lose against both, so
 * its tombstone has the date of the newest value that it replaces. A peer's own actor cannot issue
 * such an old stamp, so each key has one actor for its evictions, which all peers share. Two peers
 * may then issue the same dot, which is harmless, because their tombstones are equal. */
#include "crdt_room.h"

bool crdt_object_is_plain(const struct crdt_object *object)
{
    array_each (const struct crdt_value, value, object->values, object->value_count)
        if (value->kind != CRDT_VALUE &&
            (value->kind != CRDT_TOMBSTONE || crdt_value_is_removal(value)))
            return false;
    return true;
}

static bool evict_replace(struct crdt_object *object, struct dot dot)
{
    struct crdt_entry *own = dot.stamp > 0 ? crdt_entry_of(object, dot.actor) : NULL;

    if (!own || own->seen >= dot.stamp || own->gone_count > 0)
        return false;
    for (unsigned i = 0; i < object->entry_count; i++) {
        object->entries[i].value_first = &object->entries[i] > own;
        object->entries[i].value_count = 0;
    }
    own->seen = dot.stamp;
    own->value_count = object->value_count = 1;
    object->values[0] =
        (struct crdt_value){.actor = dot.actor, .stamp = dot.stamp, .kind = CRDT_TOMBSTONE};
    return true;
}

bool crdt_object_evict(struct crdt_object *object, struct dot *dot)
{
    uint64_t date = 0;

    for (unsigned i = 0; i < object->value_count; i++)
        if (crdt_copy_date(&object->values[i]) > date)
            date = crdt_copy_date(&object->values[i]);
    if (!evict_replace(object, (struct dot){dot->actor, date}))
        return false;
    dot->stamp = date;
    return true;
}

void crdt_object_backdate(struct crdt_object *object, struct dot dot)
{
    if (crdt_object_is_plain(object))
        (void)evict_replace(object, dot);
}
