/* crdt_evict.c: the tombstone of an evicted plain value (docs/internals/namespaces.md#eviction).
 *
 * An ordinary tombstone has the current time. It would therefore win against a concurrent PERSIST,
 * and under last-writer-wins also against a concurrent SET. An eviction must lose against both, so
 * its tombstone has the date of the newest value that it replaces. A peer's own actor cannot issue
 * such an old stamp, so each key has one actor for its evictions, which all peers share. Two peers
 * may then issue the same dot, which is harmless, because their tombstones are equal. */
#include <string.h>

#include "crdt_room.h"

bool crdt_object_is_plain(const struct crdt_object *object)
{
    for (unsigned i = 0; i < object->value_count; i++) {
        const struct crdt_value *value = &object->values[i];

        if (value->kind != CRDT_VALUE &&
            (value->kind != CRDT_TOMBSTONE || crdt_value_is_removal(value)))
            return false;
    }
    return true;
}

/* Returns the entry of an actor, which is added if necessary. NULL: there is no space. */
static struct crdt_entry *evict_entry(struct crdt_object *object, uint64_t actor)
{
    struct crdt_entry *entry = object->entries, *end = entry + object->entry_count;
    uint16_t gone_first = 0;

    for (; entry < end && entry->actor < actor; entry++)
        gone_first += entry->gone_count;
    if (entry < end && entry->actor == actor)
        return entry;
    if (object->entry_count == OBJECT_ENTRIES_MAX)
        return NULL;
    memmove(entry + 1, entry, (size_t)(end - entry) * sizeof(*entry));
    object->entry_count++;
    *entry = (struct crdt_entry){.actor = actor, .gone_first = gone_first};
    return entry;
}

bool crdt_object_evict(struct crdt_object *object, struct dot *dot)
{
    struct crdt_entry *own;
    uint64_t date = 0;

    for (unsigned i = 0; i < object->value_count; i++)
        if (crdt_copy_date(&object->values[i]) > date)
            date = crdt_copy_date(&object->values[i]);
    own = date > 0 ? evict_entry(object, dot->actor) : NULL;
    if (!own || own->seen >= date || own->gone_count > 0)
        return false;
    for (unsigned i = 0; i < object->entry_count; i++) {
        object->entries[i].value_first = &object->entries[i] > own;
        object->entries[i].value_count = 0;
    }
    own->seen = date;
    own->value_count = object->value_count = 1;
    object->values[0] =
        (struct crdt_value){.actor = dot->actor, .stamp = date, .kind = CRDT_TOMBSTONE};
    dot->stamp = date;
    return true;
}
