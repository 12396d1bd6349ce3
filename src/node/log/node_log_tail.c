/* node_log_tail.c: the stored form of a tail. All numbers are big-endian.
 *
 *   tail    format u8 | id u64 | origin u64 | stable u64 | version u64 | closed u64 | keys u64 |
 *           locks u32 | chosen entry | proposed entry | redo | actors (node_log_replies.c)
 *   redo    first page u64 | next page u64 | has work u8 | size u32 | records (node_log_redo.c)
 *   entry   size u32 | n x row
 *   row     key size u16 | key | version u64 | base u64 | writer u32 | size u32 | bytes
 *
 * If `base` is 0, the bytes are an encoded object. Otherwise they are the difference from the
 * object with that version (node_log_delta.c). A tail of format 1 has no redo log. */
#include "node_log_impl.h"

#define TAIL_FORMAT 2u
#define TAIL_FIXED (2u + 8 * 8 + 4 * 4)

struct blob *node_log_tail_encode(const struct log_tail *tail)
{
    struct blob *bytes = blob_new(TAIL_FIXED + tail->chosen.size + tail->proposed.size +
                                  tail->recent.size + tail->actors.size);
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
    write_u64(&out, tail->redo.first_page);
    write_u64(&out, tail->redo.next_page);
    write_u8(&out, tail->redo.has_work);
    write_sized32(&out, tail->recent);
    write_slice(&out, tail->actors);
    return bytes;
}

bool node_log_tail_decode(struct slice bytes, struct log_tail *tail)
{
    struct reader in = reader_over(bytes);
    uint8_t format = read_u8(&in), has_work = 0;

    *tail = (struct log_tail){0};
    if (bytes.size == 0)
        return true;
    if (format == 0 || format > TAIL_FORMAT)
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
    if (format > 1) {
        tail->redo.first_page = read_u64(&in);
        tail->redo.next_page = read_u64(&in);
        has_work = read_u8(&in);
        tail->redo.has_work = has_work;
        tail->recent = read_slice(&in, read_u32(&in));
    }
    tail->actors = read_slice(&in, reader_left(&in));
    return !in.is_bad && has_work <= 1 && tail->redo.first_page <= tail->redo.next_page;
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
            .origin = origin,
            .version = tail->version,
            .keys = origin % 2 ? LOG_KEYS_UNKNOWN : 0,
            .redo = {.first_page = tail->redo.next_page, .next_page = tail->redo.next_page}};
    return true;
}

static void tail_put_row(struct writer *out, const struct log_put *put)
{
    struct slice value = blob_slice(put->value);
    struct writer whole;
    uint8_t *sizes;

    write_sized16(out, put->row ? log_row_name(put->row) : blob_slice(put->name));
    write_u64(out, put->version);
    whole = *out;
    if (put->base) {
        write_u64(out, put->base_version);
        write_u32(out, put->writer);
        sizes = out->data + out->size;
        write_u32(out, 0);
        if (node_log_delta_put(out, blob_slice(put->base), value)) {
            write_u32(&(struct writer){sizes, .capacity = 4},
                      (uint32_t)(out->data + out->size - sizes - 4));
            return;
        }
    }
    *out = whole;
    write_u64(out, 0);
    write_u32(out, put->writer);
    write_sized32(out, value);
}

struct blob *node_log_entry_encode(const struct log_entry *entry)
{
    const struct log_put *puts = (const void *)entry->puts.data;
    struct blob *bytes = blob_new(entry->size);
    struct writer out;

    ensure(bytes);
    out = writer_over(bytes->data, bytes->size);
    for (size_t i = 0; i < entry->puts.size / sizeof(*puts); i++)
        tail_put_row(&out, &puts[i]);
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
