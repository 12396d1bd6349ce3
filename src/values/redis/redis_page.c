/* redis_page.c: pages of a large collection: entries of its sequences (redis_seq.c) that lie beside
 * the value, some thousand in a page. They are listed at its end:
 *
 *   type u8 | sequences x (size u32 | sequence) | pages x (name | size u32)
 *
 * A page never changes. What is added among its entries lies in the value, and so does the list of
 * the parts that this and removals leave of it: a few bytes for each change, which are written
 * again with every later one. When they are too many, the stretch that has most of them becomes a
 * page anew, and one box. So a change writes a share of a page, and the value stays small.
 *
 * A page that is not at hand is read as if its boxes were empty. That is noted, and the steps are
 * made again when it is here (chunk_store.is_missing): what they have said and done is void. */
#include "ensure.h"
#include "redis_room.h"

#define PAGE_FULL_MIN 4096u   /* bytes; else twice inline_max, unless one box has more */
#define PAGE_FULL_MAX 262144u /* the same of very many pages */
#define PAGE_GROWS 512u       /* for each page there is */
#define PAGE_BOX_MAX (VALUE_SIZE_MAX - 64) /* bytes of a box that may have one */
#define LOOSE_SHARE 200u                   /* of inline_max may be loose for each page, */
#define LOOSE_PAGES 12u                    /* as if there were so many at least */
#define LOOSE_PAGES_DELTAS 72u /* or this many, if a larger value costs no more traffic */
#define VOID_SHARE 64u         /* so many void bytes of a page count as a loose one */
#define BOX_HEAD_SIZE 16u      /* bytes of the value for a box in a page */
#define PAGE_HEAD_SIZE (CHUNK_NAME_SIZE + 4u)

void redis_shelf_read(const struct redis_call *call, struct reader *in, struct redis_shelf *shelf)
{
    shelf->count = (uint32_t)(reader_left(in) / PAGE_HEAD_SIZE);
    shelf->pages = redis_room(call, shelf->count * sizeof *shelf->pages);
    for (uint32_t i = 0; i < shelf->count; i++) {
        shelf->pages[i] = (struct redis_page){.name = read_slice(in, CHUNK_NAME_SIZE).data};
        shelf->pages[i].size = read_u32(in);
    }
}

const uint8_t *redis_page_data(const struct redis_call *call, struct redis_page *page)
{
    struct chunk_store *pages = call->edit->chunks;
    struct slice bytes;

    if (page->data || page->is_missing)
        return page->data;
    if (call->is_too_long) /* nobody will see the reply: it needs no more of them */
        return NULL;
    if (pages->read(pages->context, page->name, &bytes) && bytes.size == page->size)
        page->data = bytes.data;
    else
        pages->is_missing = page->is_missing = true;
    return page->data;
}

uint32_t redis_pages_count(struct redis_parts *parts)
{
    uint32_t count = 0;

    for (int is_first = 1; is_first >= 0; is_first--)
        for (uint32_t i = 0; i < parts->count; i++)
            array_each (const struct redis_box, box, parts->seqs[i].boxes,
                        parts->seqs[i].box_count) {
                if (!box->page)
                    continue;
                if (is_first)
                    box->page->live = 0;
                else if (box->page->live == 0)
                    box->page->place = count++;
                if (!is_first)
                    box->page->live += box->size;
            }
    return count;
}

size_t redis_pages_size(uint32_t count)
{
    return (size_t)count * PAGE_HEAD_SIZE;
}

void redis_pages_write(const struct redis_parts *parts, struct writer *out)
{
    uint32_t next = 0; /* they have their places in the order of the boxes */

    for (uint32_t i = 0; i < parts->count; i++)
        for (uint32_t k = 0; k < parts->seqs[i].box_count; k++) {
            const struct redis_page *page = parts->seqs[i].boxes[k].page;

            if (!page || page->place != next)
                continue;
            write_bytes(out, page->name, CHUNK_NAME_SIZE);
            write_u32(out, page->size);
            next++;
        }
}

/* --- making them */

/* Neighbours that would become a page together: what is left of one, and what was added there. */
struct page_stretch {
    uint32_t seq, from, to; /* boxes */
    size_t size;            /* bytes of their entries */
    size_t loose;           /* bytes of the value that they would not need as a page */
    bool is_chosen;
};

static bool page_is_whole(const struct redis_box *box)
{
    return box->page ? box->size == box->page->size : box->size > PAGE_BOX_MAX;
}

/* The stretch that begins at a box. One that is short goes on with the next page. */
static struct page_stretch page_stretch(const struct redis_seq *seq, uint32_t from, size_t full)
{
    struct page_stretch stretch = {.from = from};
    const struct redis_page *page = NULL;

    for (stretch.to = from; stretch.to < seq->box_count; stretch.to++) {
        const struct redis_box *box = &seq->boxes[stretch.to];

        if (box->page && page && box->page != page && stretch.size >= full / 4)
            break;
        if (box->page && box->page != page)
            stretch.loose += (box->page->size - box->page->live) / VOID_SHARE;
        if (!box->page && box->size <= PAGE_BOX_MAX)
            stretch.loose += box->size;
        stretch.loose += stretch.to > from ? BOX_HEAD_SIZE : 0;
        stretch.size += box->size;
        page = box->page ? box->page : page;
    }
    return stretch;
}

/* One box in a new page, in the place of several. */
static struct redis_box page_make(const struct redis_seq *seq, struct redis_box *boxes,
                                  uint32_t count, size_t size)
{
    struct chunk_store *pages = seq->call->edit->chunks;
    struct redis_page *page = redis_room(seq->call, sizeof *page);
    uint8_t *name = redis_room(seq->call, CHUNK_NAME_SIZE);
    struct writer out = writer_over(redis_room(seq->call, size), size);
    struct redis_box made = {.data = out.data, .page = page, .size = (uint32_t)size};

    *page = (struct redis_page){.name = name, .data = out.data, .size = made.size};
    for (uint32_t i = 0; i < count; i++) {
        if (redis_seq_has(seq, &boxes[i]))
            write_bytes(&out, boxes[i].data, boxes[i].size);
        made.count += boxes[i].count;
    }
    if (!pages->is_missing) /* else nothing comes of the steps */
        pages->write(pages->context, writer_done(&out), name);
    return made;
}

/* Makes pages of a stretch, of about equal size. */
static void page_renew(struct redis_seq *seq, const struct page_stretch *stretch, size_t full)
{
    size_t goal = stretch->size / ((stretch->size + full - 1) / full);
    uint32_t made = stretch->from;

    for (uint32_t from = made, to; from < stretch->to; from = to) {
        size_t size = seq->boxes[from].size;

        for (to = from + 1; to < stretch->to && size + seq->boxes[to].size / 2 <= goal; to++)
            size += seq->boxes[to].size;
        seq->boxes[made++] = to == from + 1 && page_is_whole(&seq->boxes[from])
                                 ? seq->boxes[from]
                                 : page_make(seq, seq->boxes + from, to - from, size);
    }
    memmove(seq->boxes + made, seq->boxes + stretch->to,
            (seq->box_count - stretch->to) * sizeof *seq->boxes);
    seq->box_count -= stretch->to - made;
}

/* Chooses those that have most loose bytes, until `over` of them are chosen. */
static void page_choose(struct page_stretch *all, uint32_t count, size_t over)
{
    for (size_t chosen = 0; chosen < over;) {
        struct page_stretch *most = NULL;

        for (uint32_t i = 0; i < count; i++)
            if (!all[i].is_chosen && (!most || all[i].loose > most->loose))
                most = &all[i];
        ensure(most);
        most->is_chosen = true;
        chosen += most->loose;
    }
}

bool redis_pages_make(const struct redis_call *call, struct redis_parts *parts)
{
    size_t inline_max = call->edit->chunks->inline_max, paged = redis_pages_count(parts), loose = 0;
    size_t least = call->edit->chunks->has_deltas ? LOOSE_PAGES_DELTAS : LOOSE_PAGES;
    size_t most = inline_max * (paged > least ? paged : least) / LOOSE_SHARE;
    size_t full = paged < PAGE_FULL_MAX / PAGE_GROWS ? paged * PAGE_GROWS : PAGE_FULL_MAX;
    struct page_stretch *all;
    uint32_t count = 0, room = 0;

    for (uint32_t i = 0; i < parts->count; i++)
        room += parts->seqs[i].box_count;
    all = redis_room(call, room * sizeof *all);
    full = full > 2 * inline_max ? full : 2 * inline_max;
    full = full > PAGE_FULL_MIN ? full : PAGE_FULL_MIN;
    for (uint32_t i = 0; i < parts->count; i++)
        for (uint32_t from = 0; from < parts->seqs[i].box_count; from = all[count++].to) {
            all[count] = page_stretch(&parts->seqs[i], from, full);
            all[count].seq = i;
            loose += all[count].loose;
        }
    if (loose <= (paged > 0 ? most : inline_max))
        return false;
    page_choose(all, count, loose - most);
    while (count-- > 0) /* from behind, for boxes move */
        if (all[count].is_chosen)
            page_renew(&parts->seqs[all[count].seq], &all[count], full);
    return true;
}
