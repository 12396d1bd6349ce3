/* node_created.c: carries META_CREATED (op.h) from one value of a key to the next. It is part of
 * the client's metadata, so older peers, listings and backups pass it on unchanged. */
#include "node_request_impl.h"

#define CREATED_FIELD_SIZE (3u + 8u)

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

void node_created_keep(struct node *node, const struct crdt_value *old, struct crdt_value *new)
{
    struct slice before = old->meta, meta = new->meta;
    uint64_t first = 0, unused;
    struct writer out;
    bool is_wanted;

    if (old->kind != CRDT_VALUE || new->kind != CRDT_VALUE)
        return;
    is_wanted = created_take(&meta, &unused);
    if (!created_take(&before, &first) && !is_wanted)
        return;
    if (first == 0 && old->actor == CRDT_SHOWN_ACTOR)
        first = old->stamp;
    else if (first == 0)
        first = crdt_stamp_ms(old->stamp) << 16 | (uint16_t)crdt_etag(old->actor, old->stamp);
    out = effects_writer(node->fx, meta.size + CREATED_FIELD_SIZE);
    write_slice(&out, meta);
    write_u8(&out, META_CREATED);
    write_u16(&out, sizeof(first));
    write_u64(&out, first);
    new->meta = writer_done(&out);
}
