/* node_created.c: carries META_CREATED and META_LOCK (op.h) from one value of a key to the next.
 * They are part of the client's metadata, so listings and backups pass them on. */
#include "node_request_impl.h"

#define CREATED_FIELD_SIZE (3u + 8u)
#define LOCK_DELETES_AT 3u /* offsets in a META_LOCK field with its tag and length */
#define LOCK_INDEX_AT 22u
#define LOCK_FIELD_SIZE 26u

/* Removes META_CREATED, the last field, from `meta` and reads it. False: there is none. */
static bool created_take(struct slice *meta, uint64_t *created)
{
    for (struct reader in = reader_over(*meta); reader_left(&in) > 0 && !in.is_bad;) {
        uint8_t tag = read_u8(&in);
        struct slice field = read_slice(&in, read_u16(&in));

        if (tag == META_CREATED && field.size == sizeof(*created) && reader_is_done(&in)) {
            *created = bytes_load_u64(field.data);
            meta->size -= CREATED_FIELD_SIZE;
            return true;
        }
    }
    return false;
}

static void created_put(struct writer *out, uint64_t created)
{
    write_u8(out, META_CREATED);
    write_u16(out, sizeof(created));
    write_u64(out, created);
}

/* Returns the META_LOCK field with its tag and length, or an empty slice. */
static struct slice created_lock(struct slice meta)
{
    for (struct reader in = reader_over(meta); reader_left(&in) > 0 && !in.is_bad;) {
        size_t start = in.at;
        uint8_t tag = read_u8(&in);
        struct slice field = read_slice(&in, read_u16(&in));

        if (tag == META_LOCK && field.size > 0)
            return slice_of(meta.data + start, in.at - start);
    }
    return SLICE_NONE;
}

struct slice node_created_holder(const struct crdt_value *value)
{
    static const uint8_t none[16];
    struct reader in = reader_over(created_lock(value->meta));
    struct slice session;

    (void)read_slice(&in, 3 + 1); /* the tag, the length and `deletes` */
    session = read_slice(&in, sizeof none);
    return value->kind != CRDT_VALUE || in.is_bad || memcmp(session.data, none, sizeof none) == 0
               ? SLICE_NONE
               : session;
}

static void created_carry(struct node *node, const struct crdt_value *old, struct crdt_value *new)
{
    struct slice before = old->meta, meta = new->meta, lock;
    uint64_t first = 0, given = 0;
    struct writer out;
    bool is_wanted;

    if (old->kind != CRDT_VALUE || new->kind != CRDT_VALUE)
        return;
    is_wanted = created_take(&meta, &given);
    if (given == META_RECREATED || (!created_take(&before, &first) && !is_wanted))
        return;
    first = first == META_RECREATED ? 0 : first;
    if (first == 0 && old->actor == CRDT_SHOWN_ACTOR)
        first = old->stamp;
    else if (first == 0)
        first = crdt_stamp_ms(old->stamp) << 16 | (uint16_t)crdt_etag(old->actor, old->stamp);
    lock = created_lock(meta).size == 0 ? created_lock(before) : SLICE_NONE;
    out = effects_writer(node->fx, meta.size + lock.size + CREATED_FIELD_SIZE);
    write_slice(&out, meta);
    write_slice(&out, lock);
    /* Other APIs do not check whether the session has already ended, so its end must not delete
     * the value that they write. */
    if (lock.size > 0 && !is_wanted)
        out.data[meta.size + LOCK_DELETES_AT] = false;
    created_put(&out, first);
    new->meta = writer_done(&out);
}

void node_created_keep(struct node *node, const struct crdt_value *old, struct crdt_value *new,
                       uint64_t default_expiry)
{
    struct slice holder;

    if (old)
        created_carry(node, old, new);
    holder = node_created_holder(new);
    if (holder.size > 0 &&
        (new->expires == default_expiry || !old || !slice_equal(holder, node_created_holder(old))))
        new->expires = 0;
}

void node_created_restore(struct node *node, const struct crdt_value *present,
                          struct crdt_value *past)
{
    struct slice now = created_lock(present->meta), then = created_lock(past->meta);
    struct slice meta = past->meta, before = present->meta;
    uint8_t lock[LOCK_FIELD_SIZE] = {META_LOCK, 0, LOCK_FIELD_SIZE - 3};
    uint64_t created = 0;
    struct writer out;

    if (past->kind != CRDT_VALUE || (now.size != sizeof(lock) && then.size != sizeof(lock)))
        return;
    if (now.size == sizeof(lock))
        memcpy(lock, now.data, sizeof(lock));
    if (then.size == sizeof(lock) && then.data[LOCK_DELETES_AT] &&
        node_created_holder(past).size > 0 && node_created_holder(present).size == 0) {
        *past = (struct crdt_value){.kind = CRDT_TOMBSTONE};
        return;
    }
    if (then.size == sizeof(lock) && memcmp(then.data + LOCK_INDEX_AT, lock + LOCK_INDEX_AT, 4) > 0)
        memcpy(lock + LOCK_INDEX_AT, then.data + LOCK_INDEX_AT, 4);
    if (!created_take(&meta, &created))
        (void)created_take(&before, &created);
    if (then.size > 0) /* only META_CREATED follows it */
        meta.size = (size_t)(then.data - meta.data);
    out = effects_writer(node->fx, meta.size + sizeof(lock) + CREATED_FIELD_SIZE);
    write_slice(&out, meta);
    write_bytes(&out, lock, sizeof(lock));
    created_put(&out, created);
    past->meta = writer_done(&out);
}
