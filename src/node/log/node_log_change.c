/* node_log_change.c: the stored form of a change, and how it makes the next version of a key. The
 * sequencer, its successor and the readers of history all apply changes with this code.
 *
 *   change   size | flags u8 | revision u64 | [revision - before] | [time - revision] |
 *            [writer u32] | [expires] | [size | metadata] | [kept front | kept back] | body
 *
 * Other numbers are varints, and a negative one has the lowest bit set. The low bits of the flags
 * are the kind of the value, and the others say which optional fields are present. The body of a
 * collection is a list of changes of the value type. Any other body is the part that differs from
 * the previous one. If that part has few differences, the kind is CHANGE_SPARSE, and the body is:
 *
 *   n x (offset | size | bytes), each of which overwrites or extends the previous value */
#include "node_log_impl.h"

#define CHANGE_FIXED_MAX (13u + 7 * VARINT_SIZE_MAX)
#define KEPT_SIZE_MIN 64u /* bytes of a body, below which it is logged whole */
#define SPARSE_SIZE_MIN 512u
#define COMPARED_AT_ONCE 256u
#define PATCH_STEP 16u /* bytes that are compared at once for the end of a patch */

enum {
    CHANGE_SPARSE = 3,
    CHANGE_KIND_MASK = 3,
    CHANGE_HAS_BEFORE = 1 << 2,
    CHANGE_HAS_TIME = 1 << 3,
    CHANGE_HAS_WRITER = 1 << 4,
    CHANGE_HAS_EXPIRY = 1 << 5,
    CHANGE_HAS_META = 1 << 6,
    CHANGE_HAS_KEPT = 1 << 7,
};

static const enum crdt_kind CHANGE_KINDS[] = {CRDT_TOMBSTONE, CRDT_VALUE, CRDT_REDIS, CRDT_VALUE};

/* --- values */

void node_log_value_open(struct log_value *value, struct blob *row, struct crdt_order *order)
{
    SCRATCH struct crdt_object object;

    if (crdt_object_decode(blob_slice(row), &object) != STATUS_OK)
        crdt_object_clear(&object);
    crdt_order_open(&object, order);
    *value = (struct log_value){.exists = object.value_count > 0,
                                .time = order->time,
                                .row = blob_take(row),
                                .body.max = SIZE_MAX / 2};
    value->value = value->exists ? object.values[0] : (struct crdt_value){.kind = CRDT_TOMBSTONE};
}

void node_log_value_close(const struct node *node, struct log_value *value)
{
    node->value_type->close(value->open);
    blob_drop(&value->row);
    blob_drop(&value->meta);
    buffer_close(&value->body);
    *value = (struct log_value){0};
}

struct slice node_log_value_body(struct node *node, struct log_value *value,
                                 struct chunk_store *chunks)
{
    struct value_call call = node_value_call(node, 0);

    call.open = &value->open;
    call.chunks = chunks;
    return value->value.kind == node->value_type->kind
               ? node->value_type->encode(&call, value->value.body)
               : value->value.body;
}

struct blob *node_log_value_row(const struct log_value *value, struct slice body,
                                struct crdt_order *order, uint64_t version)
{
    SCRATCH struct crdt_object object;
    SCRATCH uint8_t meta[META_SIZE_MAX];

    crdt_object_clear(&object);
    object.values[object.value_count++] = value->value;
    object.values[0].body = body;
    object.values[0].body_size = (uint32_t)body.size;
    order->revision = value->value.stamp;
    order->time = value->time;
    order->closed = 0;
    crdt_order_close(&object, order, version, meta);
    return node_object_blob(&object);
}

/* --- encoding */

/* Returns how many of `limit` bytes are equal at the start of two texts, or at their end. */
static size_t change_common(struct slice a, struct slice b, size_t limit, bool is_back)
{
    size_t same = 0;

    for (size_t step = COMPARED_AT_ONCE; step > 0; step /= 16)
        while (same + step <= limit &&
               memcmp(a.data + (is_back ? a.size - same - step : same),
                      b.data + (is_back ? b.size - same - step : same), step) == 0)
            same += step;
    return same;
}

/* Returns the patches that make `new` of `old`, which is not longer. The result is empty if they
 * need more than a quarter of the change's body. */
static struct slice change_patches(struct node *node, const struct log_change *change,
                                   struct slice old, struct slice new)
{
    size_t limit = change->body.size / 4;
    buffer_auto patches = {.max = limit};

    for (size_t at = change->kept_front, end;; at = end) {
        struct writer out;

        if (at < old.size)
            at += change_common(slice_of(old.data + at, old.size - at),
                                slice_of(new.data + at, new.size - at), old.size - at, false);
        if (at == new.size)
            return effects_copy(node->fx, buffer_slice(&patches));
        for (end = at; end + PATCH_STEP <= old.size && end - at <= limit &&
                       memcmp(old.data + end, new.data + end, PATCH_STEP) != 0;)
            end += PATCH_STEP;
        end = end + PATCH_STEP > old.size ? new.size : end;
        out = buffer_writer(&patches, 2 * VARINT_SIZE_MAX + end - at);
        if (!out.data)
            return SLICE_NONE;
        write_varint(&out, at);
        write_varint(&out, end - at);
        write_bytes(&out, new.data + at, end - at);
        patches.size += out.size;
    }
}

/* Commands such as SETBIT can change bytes that are far apart in one commit. */
static void change_thin_out(struct node *node, struct log_change *change, struct slice old,
                            struct slice new)
{
    struct slice patches =
        change->kind == CRDT_VALUE && change->body.size >= SPARSE_SIZE_MIN && new.size >= old.size
            ? change_patches(node, change, old, new)
            : SLICE_NONE;

    if (patches.size == 0)
        return;
    change->is_sparse = true;
    change->kept_front = change->kept_back = 0;
    change->body = patches;
}

static struct log_change change_of(struct node *node, const struct log_update *update)
{
    const struct log_value *old = &update->key->now;
    const struct crdt_value *new = update->value;
    struct log_change change = {.revision = new->stamp,
                                .expires = new->expires,
                                .kind = new->kind,
                                .meta = new->meta,
                                .body = new->body};
    size_t limit = old->value.body.size < new->body.size ? old->value.body.size : new->body.size;
    struct slice patches = node->value_type->patches(old->open);

    if (new->kind == node->value_type->kind) {
        change.body = node->value_type->changes(old->open);
        change.before = old->value.kind == new->kind ? old->value.stamp : 0;
    } else if (limit >= KEPT_SIZE_MIN && (new->body.data == old->value.body.data ||
                                          new->body.data == old->body.data)) { /* in place */
        change.is_sparse = patches.size > 0;
        change.kept_front = change.is_sparse ? 0 : new->body.size;
        change.body = patches;
        change.before = old->value.stamp;
    } else if (old->value.kind == new->kind && limit >= KEPT_SIZE_MIN) {
        if (patches.size > 0) /* a copy has replaced the patched string since */
            node->value_type->rollback(old->open, NULL);
        change.kept_front = change_common(old->value.body, new->body, limit, false);
        change.kept_back =
            change_common(old->value.body, new->body, limit - change.kept_front, true);
        change.body = slice_of(new->body.data + change.kept_front,
                               new->body.size - change.kept_front - change.kept_back);
        change_thin_out(node, &change, old->value.body, new->body);
        change.before = change.body.size < new->body.size ? old->value.stamp : 0;
    }
    return change;
}

static void change_write(struct writer *out, const struct log_change *change)
{
    uint8_t *flags = write_room(out, 1);

    *flags = change->kind == CRDT_TOMBSTONE ? 0 : change->kind == CRDT_VALUE ? 1 : 2;
    *flags = change->is_sparse ? CHANGE_SPARSE : *flags;
    ensure(CHANGE_KINDS[*flags] == change->kind);
    write_u64(out, change->revision);
    if (change->before) {
        *flags |= CHANGE_HAS_BEFORE;
        write_varint(out, change->revision - change->before);
    }
    if (change->time) {
        *flags |= CHANGE_HAS_TIME;
        write_varint(out, change->time >= change->revision
                              ? (change->time - change->revision) << 1
                              : (change->revision - change->time) << 1 | 1);
    }
    if (change->writer) {
        *flags |= CHANGE_HAS_WRITER;
        write_u32(out, change->writer);
    }
    if (change->expires) {
        *flags |= CHANGE_HAS_EXPIRY;
        write_varint(out, change->expires);
    }
    if (change->meta.size > 0) {
        *flags |= CHANGE_HAS_META;
        write_varint(out, change->meta.size);
        write_slice(out, change->meta);
    }
    if (change->kept_front + change->kept_back > 0) {
        *flags |= CHANGE_HAS_KEPT;
        write_varint(out, change->kept_front);
        write_varint(out, change->kept_back);
    }
    write_slice(out, change->body);
}

struct slice node_log_change_encode(struct node *node, const struct log_update *update,
                                    const struct log_commit *commit)
{
    struct log_change change = change_of(node, update);
    struct writer out =
        effects_writer(node->fx, CHANGE_FIXED_MAX + change.meta.size + change.body.size);
    struct writer size = writer_local(VARINT_SIZE_MAX);
    size_t start;

    change.time = commit->time;
    change.writer = commit->time != 0 ? commit->writer : 0;
    out.size = VARINT_SIZE_MAX;
    change_write(&out, &change);
    write_varint(&size, out.size - VARINT_SIZE_MAX);
    start = VARINT_SIZE_MAX - size.size;
    return slice_of(memcpy(out.data + start, size.data, size.size), out.size - start);
}

bool node_log_change_take(struct reader *changes, struct log_change *change)
{
    struct reader in;
    uint64_t distance;
    uint8_t flags;

    if (reader_left(changes) == 0)
        return false;
    in = reader_over(read_slice(changes, read_varint(changes)));
    flags = read_u8(&in);
    *change = (struct log_change){.revision = read_u64(&in)};
    change->before = flags & CHANGE_HAS_BEFORE ? change->revision - read_varint(&in) : 0;
    if (flags & CHANGE_HAS_TIME) {
        distance = read_varint(&in);
        change->time = change->revision + (distance & 1 ? -(distance >> 1) : distance >> 1);
    }
    change->writer = flags & CHANGE_HAS_WRITER ? read_u32(&in) : 0;
    change->expires = flags & CHANGE_HAS_EXPIRY ? read_varint(&in) : 0;
    change->meta = flags & CHANGE_HAS_META ? read_slice(&in, read_varint(&in)) : SLICE_NONE;
    change->kept_front = flags & CHANGE_HAS_KEPT ? read_varint(&in) : 0;
    change->kept_back = flags & CHANGE_HAS_KEPT ? read_varint(&in) : 0;
    change->body = read_slice(&in, reader_left(&in));
    change->kind = CHANGE_KINDS[flags & CHANGE_KIND_MASK];
    change->is_sparse = (flags & CHANGE_KIND_MASK) == CHANGE_SPARSE;
    changes->is_bad |= in.is_bad || change->meta.size > META_SIZE_MAX;
    return !changes->is_bad;
}

/* --- applying */

/* Replaces the middle of a body, in place once the value has its own copy. */
static bool change_splice(struct log_value *value, size_t front, size_t back, struct slice middle)
{
    struct slice old = value->value.body;
    struct buffer *body = &value->body;
    size_t size = front + middle.size + back;
    bool is_own = old.data == body->data;

    if (front > old.size || back > old.size - front || size > VALUE_SIZE_MAX)
        return false;
    body->size = 0;
    if (front + back == 0)
        buffer_clear(body, 4 * size + KEPT_SIZE_MIN);
    if (size > 0 && !buffer_reserve(body, size))
        ensure_unreachable();
    if (is_own)
        old.data = body->data;
    else if (front > 0)
        memcpy(body->data, old.data, front);
    if (back > 0 && (!is_own || size != old.size))
        memmove(body->data + size - back, old.data + old.size - back, back);
    if (middle.size > 0)
        memmove(body->data + front, middle.data, middle.size);
    body->size = size;
    value->value.body = buffer_slice(body);
    value->value.body_size = (uint32_t)size;
    return true;
}

static bool change_patch(struct log_value *value, struct slice patches)
{
    struct reader in = reader_over(patches);

    do {
        size_t size = value->value.body.size;
        uint64_t at = read_varint(&in);
        struct slice bytes = read_slice(&in, read_varint(&in));

        if (in.is_bad || at > size ||
            !change_splice(value, at, size - instant_min(at + bytes.size, size), bytes))
            return false;
    } while (reader_left(&in) > 0);
    return true;
}

bool node_log_change_apply(struct node *node, struct log_value *value,
                           const struct log_change *change, struct slice summary)
{
    struct value_call call = node_value_call(node, 0);
    struct slice middle = change->body;

    if (change->before != 0 && (change->before != value->value.stamp || !value->exists))
        return false;
    if (change->kind != node->value_type->kind) {
        node->value_type->close(value->open);
        value->open = NULL;
    } else if (summary.size > 0) {
        node->value_type->commit(value->open);
        middle = summary;
    } else {
        call.open = &value->open;
        middle = change->before != 0 ? value->value.body : SLICE_NONE;
        if (!node->value_type->replay(&call, change->body, &middle))
            return false;
    }
    if (change->is_sparse ? !change_patch(value, middle)
                          : !change_splice(value, change->kept_front, change->kept_back, middle))
        return false;
    if (change->meta.size == 0 || !slice_equal(change->meta, blob_slice(value->meta))) {
        blob_drop(&value->meta);
        value->meta = change->meta.size > 0 ? blob_keep(change->meta) : NULL;
    }
    blob_drop(&value->row);
    value->value.meta = blob_slice(value->meta);
    value->value.kind = change->kind;
    value->value.actor = CRDT_SHOWN_ACTOR;
    value->value.stamp = change->revision;
    value->value.expires = change->expires;
    value->time = change->time;
    value->exists = true;
    return true;
}
