/* crdt_copy.c: values that are written a second time, to change their expiry or to replace their
 * siblings (docs/internals/versions.md#copies). Such a **copy** has a new dot, so it would survive
 * a concurrent delete of its **original**, the value that a client wrote. The metadata of a copy
 * therefore starts with a mark, which names the original and has the copy's **date**:
 *
 *   META_COPY u8 | 32 u16 | the copy's actor u64 | original actor u64, stamp u64 | date u64
 *
 * Siblings are ordered by date. That of an original is its stamp, and that of a copy is the latest
 * date of the values that it replaces. So every value is newer than those that it has replaced.
 * If two dates are equal, a copy that has taken its date from a sibling is newer than that sibling
 * and its copies.
 * A restore gives a value a new actor. That invalidates the mark, so the value is an original. */
#include "crdt_room.h"

#define MARK_HEAD "\0\0\40"
#define MARK_HEAD_SIZE 3u

struct slice crdt_copy_meta(const struct crdt_value *value)
{
    struct slice meta = value->meta;

    if (crdt_attempt_of(value).stamp != 0)
        return slice_of(meta.data + CRDT_ATTEMPT_MARK_SIZE, meta.size - CRDT_ATTEMPT_MARK_SIZE);
    if (meta.size < CRDT_COPY_MARK_SIZE || value->actor == CRDT_ORDER_ACTOR ||
        memcmp(meta.data, MARK_HEAD, MARK_HEAD_SIZE) != 0)
        return meta;
    return slice_of(meta.data + CRDT_COPY_MARK_SIZE, meta.size - CRDT_COPY_MARK_SIZE);
}

struct mark {
    struct dot original;
    uint64_t date;
};

/* Reads the mark of a copy. Any other value is its own original. */
static struct mark copy_mark_of(const struct crdt_value *value)
{
    struct mark own = {{value->actor, value->stamp}, value->stamp}, mark;
    struct reader in = reader_over(value->meta);

    if (crdt_copy_meta(value).size + CRDT_COPY_MARK_SIZE != value->meta.size)
        return own;
    (void)read_slice(&in, MARK_HEAD_SIZE);
    if (read_u64(&in) != value->actor)
        return own;
    mark.original.actor = read_u64(&in);
    mark.original.stamp = read_u64(&in);
    mark.date = read_u64(&in);
    return mark;
}

struct dot crdt_copy_original(const struct crdt_value *value)
{
    return copy_mark_of(value).original;
}

uint64_t crdt_copy_date(const struct crdt_value *value)
{
    return copy_mark_of(value).date;
}

void crdt_copy_mark(const struct crdt_object *object, const struct crdt_value *source,
                    bool replaces_all, uint64_t actor, struct writer *meta)
{
    struct mark mark = copy_mark_of(source);

    if (!crdt_object_covers(object, &mark.original, 1)) /* its actor was pruned */
        mark.original = (struct dot){source->actor, source->stamp};
    for (unsigned i = 0; replaces_all && i < object->value_count; i++)
        if (copy_mark_of(&object->values[i]).date > mark.date)
            mark.date = copy_mark_of(&object->values[i]).date;
    write_slice(meta, slice_of((const uint8_t *)MARK_HEAD, MARK_HEAD_SIZE));
    write_u64(meta, actor);
    write_u64(meta, mark.original.actor);
    write_u64(meta, mark.original.stamp);
    write_u64(meta, mark.date);
}

bool crdt_value_is_older(const struct crdt_value *a, const struct crdt_value *b)
{
    struct mark first = copy_mark_of(a), second = copy_mark_of(b);

    if (first.date != second.date)
        return first.date < second.date;
    if ((first.date > first.original.stamp) != (second.date > second.original.stamp))
        return second.date > second.original.stamp;
    return a->stamp != b->stamp ? a->stamp < b->stamp : a->actor < b->actor;
}

const struct crdt_value *crdt_copy_find(const struct crdt_object *object, struct dot original)
{
    for (unsigned i = 0; i < object->value_count; i++) {
        struct dot dot = crdt_copy_original(&object->values[i]);

        if (dot.actor == original.actor && dot.stamp == original.stamp)
            return &object->values[i];
    }
    return NULL;
}

static bool copy_is_in(const struct crdt_object *object, const struct crdt_value *value)
{
    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].actor == value->actor && object->values[i].stamp == value->stamp)
            return true;
    return false;
}

/* Like last-writer-wins, this discards a value only for a newer one, so the newest always stays. */
bool crdt_copy_is_replaced(const struct crdt_value *copy, const struct crdt_object *side,
                           const struct crdt_object *merged)
{
    struct dot original = crdt_copy_original(copy);
    const struct crdt_value *version;

    if (original.stamp == copy->stamp || !crdt_object_covers(side, &original, 1) ||
        copy_is_in(side, copy))
        return false;
    version = crdt_copy_find(side, original);
    array_each (const struct crdt_value, value, side->values, side->value_count)
        if ((!version || value == version) && crdt_value_is_older(copy, value) &&
            copy_is_in(merged, value))
            return true;
    return false;
}
