/* node_log_tail.c: the stored form of a tail. All numbers are big-endian.
 *
 *   tail    format u8 | id u64 | origin u64 | stable u64 | version u64 | closed u64 | keys u64 |
 *           locks u32 | chosen entry | proposed entry | replies (node_log_replies.c)
 *   entry   size u32 | n x row
 *   row     key size u16 | key | version u64 | base u64 | writer u32 | size u32 | bytes
 *
 * If `base` is 0, the bytes are an encoded object. Otherwise they are the difference from the
 * object with that version (node_log_delta.c). */
#include "node_log_impl.h"

#define TAIL_FORMAT 1u
#define TAIL_FIXED (1u + 6 * 8 + 3 * 4)

struct blob *node_log_tail_encode(const struct log_tail *tail)
{
    struct blob *bytes =
        blob_new(TAIL_FIXED + tail->chosen.size + tail->proposed.size + tail->replies.size);
    struct writer out;

    ensure(bytes && bytes->size <= LOG_TAIL_SIZE_MAX);
    out = writer_over(bytes->data, bytes->size);
    write_u8(&out, TAIL_FORMAT);
    write_u64(&out, tail->id);
    write_u64(&out, tail->origin);
    write_u64(&out, tail->stable);
    write_u64(&out, tail->version);
    write_u64(&out, tail->closed);
    write_u64(&out, tail->keys);
    write_u32(&out, tail->locks);
    write_sized32(&out, tail->chosen);
    write_sized32(&out, tail->proposed);
    write_slice(&out, tail->replies);
    return bytes;
}

bool node_log_tail_decode(struct slice bytes, struct log_tail *tail)
{
    struct reader in = reader_over(bytes);

    *tail = (struct log_tail){0};
    if (bytes.size == 0)
        return true;
    if (read_u8(&in) != TAIL_FORMAT)
        return false;
    tail->id = read_u64(&in);
    tail->origin = read_u64(&in);
    tail->stable = read_u64(&in);
    tail->version = read_u64(&in);
    tail->closed = read_u64(&in);
    tail->keys = read_u64(&in);
    tail->locks = read_u32(&in);
    tail->chosen = read_slice(&in, read_u32(&in));
    tail->proposed = read_slice(&in, read_u32(&in));
    tail->replies = read_slice(&in, reader_left(&in));
    return !in.is_bad;
}

bool node_log_tail_open(const struct node *node, struct slice ns, struct slice bytes,
                        struct log_tail *tail)
{
    const struct space_record *record = place_spaces_find(node->spaces, ns);
    uint64_t origin = record ? record->replicas_stamp : 0;

    if (!node_log_tail_decode(bytes, tail))
        return false;
    /* Timestamps are normally even, but the one that ends a move of keys is odd. */
    if (tail->origin != origin)
        *tail = (struct log_tail){
            .origin = origin, .version = tail->version, .keys = origin % 2 ? LOG_KEYS_UNKNOWN : 0};
    return true;
}

static void tail_put_row(struct writer *out, const struct log_change *change)
{
    struct slice value = blob_slice(change->value);
    struct writer whole;
    uint8_t *sizes;

    write_u16(out, change->row->key_size);
    write_slice(out, slice_of(change->row->key, change->row->key_size));
    write_u64(out, change->version);
    whole = *out;
    if (change->base) {
        write_u64(out, change->base_version);
        write_u32(out, change->writer);
        sizes = out->data + out->size;
        write_u32(out, 0);
        if (node_log_delta_put(out, blob_slice(change->base), value)) {
            write_u32(&(struct writer){sizes, .capacity = 4},
                      (uint32_t)(out->data + out->size - sizes - 4));
            return;
        }
    }
    *out = whole;
    write_u64(out, 0);
    write_u32(out, change->writer);
    write_sized32(out, value);
}

struct blob *node_log_entry_encode(const struct log_entry *entry)
{
    const struct log_change *changes = (const void *)entry->changes.data;
    struct blob *bytes = blob_new(entry->size);
    struct writer out;

    ensure(bytes);
    out = writer_over(bytes->data, bytes->size);
    for (size_t i = 0; i < entry->changes.size / sizeof(*changes); i++)
        tail_put_row(&out, &changes[i]);
    ensure(!out.is_full);
    bytes->size = out.size;
    return bytes;
}

bool node_log_item_take(struct reader *in, struct log_item *item)
{
    if (reader_left(in) == 0 || in->is_bad)
        return false;
    item->key = read_slice(in, read_u16(in));
    item->version = read_u64(in);
    item->base = read_u64(in);
    item->writer = read_u32(in);
    item->bytes = read_slice(in, read_u32(in));
    in->is_bad |= !store_name_is_sound(item->key);
    return !in->is_bad;
}
