/* redis_page.c: encodes a collection, and keeps most entries of a large one in chunks of a few
 * thousand each. The body lists the chunks at its end:
 *
 *   type u8 | sequences x (size u32 | sequence) | chunks x (name | size u32)
 *
 * A block refers to a *page*, which is normally one chunk. A large entry is a page of its own, and
 * is cut into several chunks. The sizes of those after the first have PAGE_CONTINUED set.
 *
 * A chunk never changes. Entries that are added among its own are inline, and so is the list of the
 * blocks into which that and removals split it. These *loose* bytes are written again with every
 * later version. When there are too many, the stretch that has most of them becomes a new chunk,
 * and one block. So a change writes a share of a chunk, and the body stays small.
 *
 * An open value is stored after many changes, which may be scattered over all of its pages. A page
 * with few of them only gets a patch (redis_patch.c), which is listed after its earlier chunks.
 *
 * A chunk that is not in memory is read as if its blocks were empty. The result of the steps is
 * then void, and they run again when it has arrived (chunk_store.is_missing). */
#include "ensure.h"
#include "hash.h"
#include "redis_room.h"

#define PAGE_FULL_MIN 4096u   /* bytes; else twice inline_max, unless one block has more */
#define PAGE_FULL_MAX 262144u /* the same of very many pages */
#define PAGE_GROWS 512u       /* for each page there is */
#define CHUNK_SIZE_MAX (VALUE_SIZE_MAX - 64)
#define LARGE_ENTRY_CHUNKS 4u  /* an entry is cut if it has more than so many of PAGE_FULL_MAX */
#define BYTES_PER_VISIT 256u   /* of joining the chunks of a page, as work */
#define LOOSE_SHARE 200u       /* of inline_max may be loose for each page, */
#define LOOSE_PAGES 12u        /* as if there were so many at least */
#define LOOSE_PAGES_DELTAS 72u /* or this many, if a larger value costs no more traffic */
#define PATCHES_LEAST 4u       /* a page may have so many patches, */
#define PATCHES_SPREAD 8u      /* and up to so many more, so that pages are rewritten in turn */
#define PATCH_BLOCK_SIZE 3u    /* bytes of a patch for each block, about */
#define VOID_SHARE 64u         /* so many void bytes of a page count as a loose one */
/* Many scattered changes would rewrite all chunks at once, and stall the requests meanwhile. So
 * some stay loose, in a body that is a little smaller than that at which a sequencer stores it
 * again. */
#define REWRITE_MAX (16u << 20)
#define PATCHED_SHARE 16u /* so many bytes of a page that gets a patch count as a rewritten one */
#define BODY_SIZE_MAX ((3u << 20) - (128u << 10))

void redis_shelf_read(const struct redis_call *call, struct reader *in, struct redis_shelf *shelf)
{
    struct redis_page *page = NULL;

    shelf->count = 0;
    shelf->pages = redis_room(call, reader_left(in) / PAGE_HEAD_SIZE * sizeof *shelf->pages);
    while (reader_left(in) >= PAGE_HEAD_SIZE) {
        const uint8_t *head = read_slice(in, CHUNK_NAME_SIZE).data;
        uint32_t size = read_u32(in);

        if (!page || !(size & PAGE_CONTINUED))
            *(page = &shelf->pages[shelf->count++]) = (struct redis_page){.chunks = head};
        if ((size & PAGE_PATCH) == PAGE_PATCH) {
            page->patch_count++;
            page->size = 0;
        }
        size &= ~PAGE_PATCH;
        in->is_bad |= size > UINT32_MAX - page->size;
        page->size += size;
        page->chunk_count++;
        in->is_bad |= page->patch_count > 0 &&
                      (page->patch_count != page->chunk_count - 1 ||
                       page->patch_count > PAGE_PATCHES_MAX || page->size > CHUNK_SIZE_MAX);
    }
}

static uint32_t page_head_size(const uint8_t *head)
{
    return read_u32(&(struct reader){.data = head + CHUNK_NAME_SIZE, .size = 4}) & ~PAGE_PATCH;
}

/* Returns a chunk of a page, or nothing if it is not in memory. */
static struct slice page_read(const struct redis_call *call, const struct redis_page *page,
                              uint32_t index)
{
    const uint8_t *head = page->chunks + (size_t)index * PAGE_HEAD_SIZE;
    bool is_patch = index > 0 && page->patch_count > 0;
    struct chunk_store *chunks = call->edit->chunks;
    struct slice bytes;

    if (call->is_too_long) /* nobody will see the reply: it needs no more of them */
        return SLICE_NONE;
    if (chunks->read(chunks->context, head, &bytes) &&
        (is_patch ? bytes.size > 0 : bytes.size == page_head_size(head)))
        return bytes;
    chunks->is_missing = true;
    if (page->chunk_count > 1 && call->edit->lacks_large_entry)
        *call->edit->lacks_large_entry = true;
    return SLICE_NONE;
}

struct slice redis_page_start(const struct redis_call *call, const struct redis_page *page)
{
    return page_read(call, page, 0);
}

/* Returns a writer for the contents of a page. `blob` gets their memory if the value is open. */
static struct writer page_writer(const struct redis_call *call, const struct redis_page *page,
                                 struct blob **blob)
{
    *blob = page->open ? blob_new(page->size) : NULL;
    ensure(*blob || !page->open);
    return writer_over(*blob ? (*blob)->data : redis_room(call, page->size), page->size);
}

const uint8_t *redis_page_data(const struct redis_call *call, struct redis_page *page)
{
    struct slice only, *all = &only;
    bool is_loaded = true;
    struct writer out;
    struct blob *blob;

    if (page->data || page->is_missing || call->is_too_long)
        return page->data;
    if (page->chunk_count > 1)
        all = redis_room(call, page->chunk_count * sizeof *all);
    for (uint32_t i = 0; i < page->chunk_count; i++)
        is_loaded &= (all[i] = page_read(call, page, i)).size > 0;
    if (!is_loaded) {
        page->is_missing = !page->open; /* an open value outlives the request */
        return NULL;
    }
    if (page->chunk_count == 1 && !page->open)
        return page->data = all->data;
    out = page_writer(call, page, &blob);
    for (uint32_t i = 0; i < page->chunk_count && page->patch_count == 0; i++)
        write_slice(&out, all[i]);
    if (page->patch_count > 0 && !redis_patch_apply(all, page->patch_count, &out)) {
        call->edit->chunks->is_missing = true;
        blob_drop(&blob);
        return NULL;
    }
    if (blob)
        redis_open_keep_page(page, blob);
    if (call->value && page->chunk_count > 1)
        call->value->visits += page->size / BYTES_PER_VISIT;
    return page->data = out.data;
}

uint32_t redis_page_chunk_size(const struct redis_edit *edit, uint32_t count, uint32_t size)
{
    uint32_t large = edit->plain_max ?: LARGE_ENTRY_CHUNKS * PAGE_FULL_MAX;

    return size > (count == 1 ? large : CHUNK_SIZE_MAX) ? large / LARGE_ENTRY_CHUNKS : size;
}

void redis_page_put_size(uint8_t *head, uint32_t offset, uint32_t size)
{
    write_u32(&(struct writer){head + CHUNK_NAME_SIZE, .capacity = 4},
              size | (offset > 0 ? PAGE_CONTINUED : 0));
}

/* --- encoding */

struct redis_layout redis_layout_of(const struct redis_call *call, const struct redis_parts *parts)
{
    struct redis_layout layout = {.parts = parts};

    for (uint32_t i = 0; i < parts->count; i++) {
        const struct redis_tree *tree = parts->seqs[i].tree;

        layout.blocks[i] = redis_room(call, tree->block_count * sizeof(struct redis_block *));
        for (struct redis_block *block = tree->first; block; block = block->next)
            layout.blocks[i][layout.counts[i]++] = block;
    }
    return layout;
}

void redis_layout_list_pages(const struct redis_call *call, struct redis_layout *layout)
{
    size_t paged = 0;

    for (uint32_t i = 0; i < layout->parts->count && !layout->is_inlined; i++)
        pointer_each (struct redis_block, block, layout->blocks[i], layout->counts[i])
            if (block->page) {
                block->page->live = 0;
                paged++;
            }
    layout->pages = paged > 0 ? redis_room(call, paged * sizeof(struct redis_page *)) : NULL;
    layout->page_count = layout->chunk_count = 0;
    for (uint32_t i = 0; i < layout->parts->count && paged > 0; i++)
        pointer_each (struct redis_block, block, layout->blocks[i], layout->counts[i]) {
            if (block->page && block->page->live == 0) {
                layout->pages[block->page->place = layout->page_count++] = block->page;
                layout->chunk_count += block->page->chunk_count;
            }
            if (block->page)
                block->page->live += block->size;
        }
}

static bool layout_is_paged(const struct redis_layout *layout, const struct redis_block *block)
{
    return block->page && !layout->is_inlined;
}

static size_t layout_seq_size(const struct redis_layout *layout, uint32_t seq)
{
    size_t size = 4;

    pointer_each (const struct redis_block, block, layout->blocks[seq], layout->counts[seq])
        size += BLOCK_HEAD_SIZE + (layout_is_paged(layout, block) ? BLOCK_PLACE_SIZE : block->size);
    return size;
}

static void layout_write_seq(const struct redis_layout *layout, uint32_t seq, struct writer *out)
{
    write_u32(out, (uint32_t)layout_seq_size(layout, seq));
    write_u32(out, layout->counts[seq]);
    pointer_each (const struct redis_block, block, layout->blocks[seq], layout->counts[seq]) {
        write_u32(out, block->count | (layout_is_paged(layout, block) ? BLOCK_PAGED : 0));
        write_u32(out, block->size);
    }
    pointer_each (const struct redis_block, block, layout->blocks[seq], layout->counts[seq])
        if (layout_is_paged(layout, block)) {
            write_u32(out, block->page->place);
            write_u32(out, block->from);
        } else {
            write_bytes(out, block->data, block->size);
        }
}

struct slice redis_layout_encode(const struct redis_call *call, struct redis_layout *layout)
{
    const struct redis_parts *parts = layout->parts;
    size_t size = parts->next_expiry ? 9 : 1;
    struct writer out;

    redis_layout_list_pages(call, layout);
    size += layout->chunk_count * PAGE_HEAD_SIZE;
    for (uint32_t i = 0; i < parts->count; i++)
        size += 4 + layout_seq_size(layout, i);
    out = writer_over(redis_room(call, size), size);
    write_u8(&out, parts->next_expiry ? REDIS_EXPIRING_HASH : (uint8_t)parts->type);
    if (parts->next_expiry)
        write_u64(&out, parts->next_expiry);
    for (uint32_t i = 0; i < parts->count; i++)
        layout_write_seq(layout, i, &out);
    pointer_each (const struct redis_page, page, layout->pages, layout->page_count)
        write_bytes(&out, page->chunks, page->chunk_count * PAGE_HEAD_SIZE);
    return writer_done(&out);
}

/* --- making chunks */

/* Blocks that would become a chunk together: what is left of one, and what was added there. */
struct page_stretch {
    uint32_t seq, from, to;           /* indexes in a layout */
    size_t size;                      /* bytes of their entries */
    size_t loose;                     /* bytes of the body that they would not need as a chunk */
    const struct redis_page *patched; /* the page that a patch would do for, or NULL */
    size_t patch_size;                /* about */
    bool is_chosen;
};

static bool page_is_whole(const struct redis_block *block)
{
    return block->page && block->size == block->page->size;
}

/* Returns whether a stretch in one page should become a patch. The patches of a page stay smaller
 * than the page, which keeps about the size of its first chunk. */
static bool page_takes_patch(const struct redis_page *page, const struct page_stretch *stretch,
                             size_t full)
{
    uint64_t most = PATCHES_LEAST + hash_xxh64(0, page->chunks, CHUNK_NAME_SIZE) % PATCHES_SPREAD;

    return page->open && page->chunk_count == page->patch_count + 1 && page->patch_count < most &&
           stretch->patch_size * most <= stretch->size && stretch->size <= 2 * full &&
           stretch->size >= page_head_size(page->chunks) / 4 * 3;
}

/* Returns the stretch that begins at a block. A short one continues with the next chunk. */
static struct page_stretch page_stretch(const struct redis_layout *layout, uint32_t seq,
                                        uint32_t from, size_t full)
{
    struct page_stretch stretch = {.seq = seq, .from = from};
    const struct redis_page *page = NULL;
    unsigned pages = 0;

    for (stretch.to = from; stretch.to < layout->counts[seq]; stretch.to++) {
        const struct redis_block *block = layout->blocks[seq][stretch.to];

        if (block->page && page && block->page != page && stretch.size >= full / 4)
            break;
        if (block->page && block->page != page) {
            stretch.loose += (block->page->size - block->page->live) / VOID_SHARE;
            pages++;
        }
        if (!block->page)
            stretch.loose += block->size;
        stretch.loose += stretch.to > from ? BLOCK_HEAD_SIZE + BLOCK_PLACE_SIZE : 0;
        stretch.size += block->size;
        stretch.patch_size += PATCH_BLOCK_SIZE + (block->page ? 0 : block->size);
        page = block->page ? block->page : page;
    }
    stretch.patched = pages == 1 && page_takes_patch(page, &stretch, full) ? page : NULL;
    return stretch;
}

/* Stores the contents of a new page as chunks. */
static void page_write(const struct redis_call *call, struct redis_page *page, uint32_t count)
{
    struct chunk_store *chunks = call->edit->chunks;
    uint32_t most = redis_page_chunk_size(call->edit, count, page->size);
    uint8_t *head;

    page->chunk_count = (page->size + most - 1) / most;
    page->chunks = head = redis_room(call, page->chunk_count * PAGE_HEAD_SIZE);
    for (uint32_t at = 0; at < page->size; at += most, head += PAGE_HEAD_SIZE) {
        struct slice bytes = slice_of(page->data + at, instant_min(most, page->size - at));

        if (!chunks->is_missing || call->edit->open) /* otherwise the result is void */
            chunks->write(chunks->context, bytes, head);
        redis_page_put_size(head, at, (uint32_t)bytes.size);
    }
}

/* Returns one block with the entries of several, in a new page that has no chunks yet. The page has
 * no contents if those of a block are not in memory. */
static struct redis_block *page_join(const struct redis_call *call, struct redis_block **blocks,
                                     uint32_t count)
{
    struct redis_page *page = redis_room(call, sizeof *page);
    struct redis_block *made = redis_room(call, sizeof *made);
    bool is_loaded = true;
    struct writer out;
    struct blob *blob;

    *made = (struct redis_block){.page = page};
    pointer_each (const struct redis_block, block, blocks, count) {
        made->count += block->count;
        made->size += block->size;
        is_loaded &= block->data || block->page->data;
    }
    *page = (struct redis_page){.size = made->size,
                                .open = call->edit->open ? *call->edit->open : NULL};
    if (!is_loaded)
        return made;
    out = page_writer(call, page, &blob);
    pointer_each (const struct redis_block, block, blocks, count)
        write_bytes(&out, block->data ?: block->page->data + block->from, block->size);
    made->data = page->data = out.data;
    if (blob)
        redis_open_keep_page(page, blob);
    return made;
}

static struct redis_block *page_make(const struct redis_call *call, struct redis_block **blocks,
                                     uint32_t count)
{
    struct redis_block *made = page_join(call, blocks, count);

    page_write(call, made->page, made->count);
    return made;
}

/* Returns one block in a page that has one more patch than that of these blocks, or NULL. */
static struct redis_block *page_patch(const struct redis_call *call, const struct redis_page *old,
                                      struct redis_block **blocks, uint32_t count)
{
    struct slice patch = old ? redis_patch_make(call, old, blocks, count) : SLICE_NONE;
    struct redis_block *made = patch.size > 0 ? page_join(call, blocks, count) : NULL;
    size_t size = made ? (old->chunk_count + 1) * PAGE_HEAD_SIZE : 0;
    struct writer out;

    if (!made)
        return NULL;
    out = writer_over(redis_room(call, size), size);
    write_bytes(&out, old->chunks, size - PAGE_HEAD_SIZE);
    call->edit->chunks->write(call->edit->chunks->context, patch,
                              write_room(&out, CHUNK_NAME_SIZE));
    write_u32(&out, PAGE_PATCH | made->size);
    made->page->chunks = out.data;
    made->page->patch_count = old->chunk_count;
    made->page->chunk_count = old->chunk_count + 1;
    return made;
}

/* Turns a stretch into chunks of about equal size. A block that is not in memory stays as it is. So
 * do the entries next to it if they have less than `least` bytes, or each might become a chunk. */
static void page_renew(const struct redis_call *call, struct redis_layout *layout,
                       const struct page_stretch *stretch, size_t full, size_t least)
{
    const struct redis_seq seq = {.call = call};
    struct redis_block **blocks = layout->blocks[stretch->seq];
    size_t goal = stretch->size / ((stretch->size + full - 1) / full);
    uint32_t made = stretch->from, *count = &layout->counts[stretch->seq];
    struct redis_block *patched =
        page_patch(call, stretch->patched, blocks + made, stretch->to - made);
    bool is_cold = false;

    if (patched)
        blocks[made++] = patched;
    for (uint32_t i = stretch->from; !patched && i < stretch->to; i++)
        is_cold |= blocks[i]->page && !page_is_whole(blocks[i]) && !redis_seq_has(&seq, blocks[i]);
    for (uint32_t from = made, to; !patched && from < stretch->to; from = to) {
        size_t size = blocks[from]->size;
        bool is_loaded = (size <= goal || !page_is_whole(blocks[from])) &&
                         redis_seq_has(&seq, blocks[from]); /* a large entry is not read */

        for (to = from + 1; is_loaded && to < stretch->to && size + blocks[to]->size / 2 <= goal &&
                            redis_seq_has(&seq, blocks[to]);
             to++)
            size += blocks[to]->size;
        if (is_loaded && !(to == from + 1 && page_is_whole(blocks[from])) &&
            !(is_cold && size < least))
            blocks[made++] = page_make(call, blocks + from, to - from);
        else
            while (from < to)
                blocks[made++] = blocks[from++];
    }
    memmove(blocks + made, blocks + stretch->to,
            (*count - stretch->to) * sizeof(struct redis_block *));
    *count -= stretch->to - made;
}

/* Chooses the stretches with the most loose bytes, until these add up to `wanted`. If they add up
 * to `needed`, it also stops when it has chosen enough to rewrite. */
static void page_choose(struct page_stretch *all, uint32_t count, size_t wanted, size_t needed)
{
    size_t rewritten = 0;

    for (size_t chosen = 0; chosen < wanted && (chosen < needed || rewritten < REWRITE_MAX);) {
        struct page_stretch *most = NULL;

        for (uint32_t i = 0; i < count; i++)
            if (!all[i].is_chosen && (!most || all[i].loose > most->loose))
                most = &all[i];
        ensure(most);
        most->is_chosen = true;
        chosen += most->loose;
        rewritten += most->patched              ? most->size / PATCHED_SHARE
                     : most->size > most->loose ? most->size - most->loose
                                                : 0;
    }
}

void redis_pages_make(const struct redis_call *call, struct redis_layout *layout)
{
    size_t inline_max = call->edit->chunks->inline_max, loose = 0, paged, most, full, body;
    size_t least = call->edit->chunks->has_deltas ? LOOSE_PAGES_DELTAS : LOOSE_PAGES;
    struct page_stretch *all;
    uint32_t count = 0;

    redis_layout_list_pages(call, layout);
    paged = layout->page_count;
    most = inline_max * (paged > least ? paged : least) / LOOSE_SHARE;
    full = paged < PAGE_FULL_MAX / PAGE_GROWS ? paged * PAGE_GROWS : PAGE_FULL_MAX;
    full = full > 2 * inline_max ? full : 2 * inline_max;
    full = full > PAGE_FULL_MIN ? full : PAGE_FULL_MIN;
    for (uint32_t i = 0; i < layout->parts->count; i++)
        count += layout->counts[i];
    all = redis_room(call, count * sizeof *all);
    count = 0;
    for (uint32_t i = 0; i < layout->parts->count; i++)
        for (uint32_t from = 0; from < layout->counts[i]; from = all[count++].to) {
            all[count] = page_stretch(layout, i, from, full);
            loose += all[count].loose;
        }
    if (loose <= (paged > 0 ? most : inline_max))
        return;
    body =
        loose + layout->chunk_count * PAGE_HEAD_SIZE + paged * (BLOCK_HEAD_SIZE + BLOCK_PLACE_SIZE);
    page_choose(all, count, loose - most, body > BODY_SIZE_MAX ? body - BODY_SIZE_MAX : 0);
    while (count-- > 0) /* backwards, because the later blocks move */
        if (all[count].is_chosen)
            page_renew(call, layout, &all[count], full, body > BODY_SIZE_MAX ? 0 : full / 4);
}
