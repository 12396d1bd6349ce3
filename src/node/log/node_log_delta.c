/* node_log_delta.c: the difference between two versions of a row, so that a push onto a list does
 * not send the list. As in rsync, the old version is cut into blocks, which are looked up at every
 * position of the new one.
 *
 *   delta   size of the new version u32 | n x (size u32 | new bytes | offset u32 | size u32)
 *
 * The offset and the second size select bytes of the old version. */
#include "node_log_impl.h"

#define DELTA_SLOT_BITS 10u
#define DELTA_BLOCK_MIN 32u
#define DELTA_MATCH_MIN 24u /* a shorter match saves too little */

/* Hashes 16 bytes. */
static uint32_t delta_slot(const uint8_t *bytes)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);

    return (uint32_t)((bytes_load_u64(bytes) * odd + bytes_load_u64(bytes + 8)) * odd >>
                      (64 - DELTA_SLOT_BITS));
}

static size_t delta_common(const uint8_t *a, const uint8_t *b, size_t most)
{
    size_t size = 0;

    while (size + 64 <= most && memcmp(a + size, b + size, 64) == 0)
        size += 64;
    while (size < most && a[size] == b[size])
        size++;
    return size;
}

static void delta_put_pair(struct writer *out, struct slice added, size_t offset, size_t size)
{
    write_sized32(out, added);
    write_u32(out, (uint32_t)offset);
    write_u32(out, (uint32_t)size);
}

bool node_log_delta_put(struct writer *out, struct slice base, struct slice value)
{
    size_t block = base.size >> (DELTA_SLOT_BITS - 1), done = 0, at = 0;
    struct writer delta = writer_over(out->data + out->size, value.size / 2);
    uint32_t offsets[1u << DELTA_SLOT_BITS] = {0};

    if (value.size < DELTA_SIZE_MIN || value.size > DELTA_SIZE_MAX)
        return false;
    block = block > DELTA_BLOCK_MIN ? block : DELTA_BLOCK_MIN;
    for (size_t offset = 0; offset + DELTA_MATCH_MIN <= base.size; offset += block)
        offsets[delta_slot(base.data + offset)] = (uint32_t)offset;
    write_u32(&delta, (uint32_t)value.size);
    while (at + DELTA_MATCH_MIN <= value.size && at - done < value.size / 2) {
        size_t offset = offsets[delta_slot(value.data + at)];
        size_t most = base.size - offset < value.size - at ? base.size - offset : value.size - at;
        size_t size = delta_common(base.data + offset, value.data + at, most);

        if (size < DELTA_MATCH_MIN) {
            at++;
            continue;
        }
        for (; at > done && offset > 0 && base.data[offset - 1] == value.data[at - 1]; size++) {
            offset--;
            at--;
        }
        delta_put_pair(&delta, slice_of(value.data + done, at - done), offset, size);
        done = at += size;
    }
    delta_put_pair(&delta, slice_of(value.data + done, value.size - done), 0, 0);
    if (!delta.is_full)
        out->size += delta.size;
    return !delta.is_full;
}

struct blob *node_log_delta_apply(struct slice base, struct slice delta)
{
    struct reader in = reader_over(delta);
    size_t total = read_u32(&in);
    struct blob *value = total <= DELTA_SIZE_MAX ? blob_new(total) : NULL;
    struct writer out = writer_over(value ? value->data : NULL, value ? total : 0);

    while (value && reader_left(&in) > 0 && !in.is_bad) {
        size_t offset, size;

        write_slice(&out, read_slice(&in, read_u32(&in)));
        offset = read_u32(&in);
        size = read_u32(&in);
        in.is_bad |= offset + size > base.size;
        if (!in.is_bad)
            write_slice(&out, slice_of(base.data + offset, size));
    }
    if (in.is_bad || out.is_full || out.size != total)
        blob_drop(&value);
    return value;
}
