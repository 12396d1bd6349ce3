/* crdt_copy.c: values that are written again only to change their expiry, as by Redis's EXPIRE
 * (docs/internals/types.md#expiry). Such a **copy** has a new dot, so it would survive a concurrent
 * delete of its **original**, the value that a client wrote. The metadata of a copy therefore
 * starts with a mark. A merge discards the copy if the other side has replaced the original, and
 * among siblings the copy is as old as its original.
 *
 *   META_COPY u8 | 24 u16 | the copy's actor u64 | the original's actor u64 | its stamp u64
 *
 * A restore gives a value a new actor. That invalidates the mark, so the value is an original. */
#include "crdt_room.h"

#define MARK_HEAD "\0\0\30"
#define MARK_HEAD_SIZE 3u

struct slice crdt_copy_meta(const struct crdt_value *value)
{
    struct slice meta = value->meta;

    if (meta.size < CRDT_COPY_MARK_SIZE || value->actor == CRDT_ORDER_ACTOR ||
        memcmp(meta.data, MARK_HEAD, MARK_HEAD_SIZE) != 0)
        return meta;
    return slice_of(meta.data + CRDT_COPY_MARK_SIZE, meta.size - CRDT_COPY_MARK_SIZE);
}

/* Returns the dot of a copy's original, and the own dot of any other value. */
static struct dot copy_original(const struct crdt_value *value)
{
    const uint8_t *mark = value->meta.data;

    if (crdt_copy_meta(value).size == value->meta.size ||
        bytes_load_u64(mark + MARK_HEAD_SIZE) != value->actor)
        return (struct dot){value->actor, value->stamp};
    return (struct dot){bytes_load_u64(mark + MARK_HEAD_SIZE + 8),
                        bytes_load_u64(mark + MARK_HEAD_SIZE + 16)};
}

void crdt_copy_mark(const struct crdt_object *object, const struct crdt_value *source,
                    uint64_t actor, struct writer *meta)
{
    struct dot original = copy_original(source);

    if (!crdt_object_covers(object, &original, 1)) /* its actor was pruned */
        original = (struct dot){source->actor, source->stamp};
    write_slice(meta, slice_of((const uint8_t *)MARK_HEAD, MARK_HEAD_SIZE));
    write_u64(meta, actor);
    write_u64(meta, original.actor);
    write_u64(meta, original.stamp);
}

bool crdt_value_is_older(const struct crdt_value *a, const struct crdt_value *b)
{
    uint64_t first = copy_original(a).stamp, second = copy_original(b).stamp;

    if (first != second)
        return first < second;
    return a->stamp != b->stamp ? a->stamp < b->stamp : a->actor < b->actor;
}

static bool copy_is_in(const struct crdt_object *object, const struct crdt_value *value)
{
    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].actor == value->actor && object->values[i].stamp == value->stamp)
            return true;
    return false;
}

/* Like last-writer-wins, this discards a value only for a newer one, so some value always stays. */
bool crdt_copy_is_replaced(const struct crdt_value *copy, const struct crdt_object *side,
                           const struct crdt_object *merged)
{
    struct dot original = copy_original(copy);
    bool is_replaced = false;

    if (original.stamp == copy->stamp || !crdt_object_covers(side, &original, 1) ||
        copy_is_in(side, copy))
        return false;
    for (unsigned i = 0; i < side->value_count; i++) {
        const struct crdt_value *value = &side->values[i];
        struct dot other = copy_original(value);
        bool is_later = crdt_value_is_older(copy, value) && copy_is_in(merged, value);

        if (other.actor == original.actor && other.stamp == original.stamp)
            return is_later; /* the original itself, or another copy of it */
        is_replaced |= is_later;
    }
    return is_replaced;
}
