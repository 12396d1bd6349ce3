/* store_split.c: divides a large record into its head and its bodies
 * (docs/internals/storage.md#volumes). */
#include "store.h"

#include "crdt.h"
#include "ensure.h"

#define LOG_BODY_MIN (512u << 10) /* bytes, which cost more to copy than a second sync does */

/* The rows of a log and the chunks of collections are soon replaced. They often never leave the
 * engine's memory, and a second sync would delay every commit of a queue. */
static bool split_is_useful(struct slice row_key, size_t size)
{
    struct slice ns, name;
    uint64_t prefix;

    if (store_key_split(row_key, &prefix, &ns, &name) != STATUS_OK)
        return false;
    return slice_equal(ns, slice_text(LOG_NAMESPACE))
               ? size >= LOG_BODY_MIN
               : !store_name_is_element(name) || store_name_is_version(name);
}

/* Only plain values are opaque to garbage collection and to the other readers of metadata. */
static struct slice split_find_bodies(const struct crdt_object *object)
{
    const uint8_t *first = NULL, *end = NULL;

    array_each (const struct crdt_value, value, object->values, object->value_count) {
        if (value->body.size == 0)
            continue;
        if (value->kind != CRDT_VALUE)
            return SLICE_NONE;
        first = first ? first : value->body.data;
        end = value->body.data + value->body.size;
    }
    return first ? slice_of(first, (size_t)(end - first)) : SLICE_NONE;
}

/* A retained row holds a whole object. Its body is that of the object, so that it equals the body
 * of the row which it replaces. */
static struct slice split_unwrap(struct slice body)
{
    struct crdt_object object;
    struct slice inner =
        crdt_object_decode(body, &object) == STATUS_OK ? split_find_bodies(&object) : SLICE_NONE;

    return inner.size >= STORE_BODY_MIN ? inner : body;
}

struct blob *store_record_split(struct slice row_key, struct slice record, struct slice *body)
{
    struct crdt_object object;
    struct writer out;
    struct blob *head;

    if (record.size <= STORE_RECORD_HEADER || !split_is_useful(row_key, record.size) ||
        crdt_object_decode(
            slice_of(record.data + STORE_RECORD_HEADER, record.size - STORE_RECORD_HEADER),
            &object) != STATUS_OK)
        return NULL;
    *body = split_find_bodies(&object);
    if (object.value_count == 1 && store_key_is_version(row_key))
        *body = split_unwrap(*body);
    crdt_object_strip(&object);
    head = body->size > 0 ? store_record_new(crdt_object_size(&object), &out) : NULL;
    if (!head)
        return NULL;
    if (crdt_object_encode(&object, &out) != STATUS_OK)
        ensure_unreachable();
    store_record_seal(STORE_OBJ, row_key, head);
    return head;
}

bool store_range_takes_head(const struct store_range *range, struct slice row_key)
{
    struct slice ns, name;
    uint64_t prefix;

    return range->is_brief && (range->whole_size == 0 ||
                               (store_key_split(row_key, &prefix, &ns, &name) == STATUS_OK &&
                                !slice_equal(ns, slice_of(range->whole, range->whole_size))));
}
