/* redis_patch.c: a *patch* is a chunk with the difference between two versions of a page
 * (redis_page.c), like a delta record of the Bw-tree (Levandoski et al., 2013).
 *
 *   patch   n x (bytes to skip | bytes to copy | size | new bytes); numbers are varints
 *
 * A patch reads the previous version only forwards. So a chain of them is applied in one pass,
 * which copies each byte once. */
#include "ensure.h"
#include "redis_room.h"

struct slice redis_patch_make(const struct redis_call *call, const struct redis_page *page,
                              struct redis_block **blocks, uint32_t count)
{
    size_t size = 0;
    uint32_t read = 0;
    struct writer out;

    pointer_each (const struct redis_block, block, blocks, count)
        size += 3 * VARINT_SIZE_MAX + (block->page ? 0 : block->size);
    out = writer_over(redis_room(call, size), size);
    for (uint32_t i = 0; i < count;) {
        const struct redis_block *copied = blocks[i]->page ? blocks[i++] : NULL;
        const struct redis_block *added = i < count && !blocks[i]->page ? blocks[i++] : NULL;

        if (copied && (copied->page != page || copied->from < read))
            return SLICE_NONE;
        write_varint(&out, copied ? copied->from - read : 0);
        write_varint(&out, copied ? copied->size : 0);
        write_varint(&out, added ? added->size : 0);
        write_slice(&out, added ? slice_of(added->data, added->size) : SLICE_NONE);
        read = copied ? copied->from + copied->size : read;
    }
    ensure(!out.is_full);
    return writer_done(&out);
}

/* A position in one version of a page. */
struct patch_cursor {
    struct reader in;    /* the rest of its chunk */
    uint64_t copied;     /* bytes that follow from the previous version */
    struct reader added; /* and after those */
};

/* Passes `size` bytes of a version, and appends them to `out` unless that is NULL. */
static bool patch_read(struct patch_cursor *cursors, uint32_t version, uint64_t size,
                       struct writer *out)
{
    struct patch_cursor *cursor = &cursors[version];

    while (size > 0) {
        uint64_t taken = instant_min(size, cursor->copied ?: reader_left(&cursor->added));

        if (cursor->copied > 0) {
            cursor->copied -= taken;
            if (!patch_read(cursors, version - 1, taken, out))
                return false;
        } else if (taken > 0) {
            struct slice bytes = read_slice(&cursor->added, taken);

            if (out)
                write_slice(out, bytes);
        } else {
            uint64_t skipped = read_varint(&cursor->in);

            cursor->copied = read_varint(&cursor->in);
            cursor->added = reader_over(read_slice(&cursor->in, read_varint(&cursor->in)));
            if (cursor->in.is_bad || !patch_read(cursors, version - 1, skipped, NULL))
                return false;
        }
        size -= taken;
    }
    return true;
}

bool redis_patch_apply(const struct slice *chunks, uint32_t patch_count, struct writer *out)
{
    struct patch_cursor cursors[PAGE_PATCHES_MAX + 1] = {{.added = reader_over(chunks[0])}};

    for (uint32_t i = 1; i <= patch_count; i++)
        cursors[i].in = reader_over(chunks[i]);
    return patch_read(cursors, patch_count, out->capacity, out);
}
