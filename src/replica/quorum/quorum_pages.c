/* Pages: rows of several peers, each page in key order, merged row by row like copies of a key are.
 *
 * A page that ends early says nothing about rows behind its end, so the merged page ends at the
 * smallest end of all that do (quorum_list.c draws it). A page is (key length u16 | key | length
 * u32 | object) n times; who keeps one has checked it. */
#include "ensure.h"
#include "quorum_room.h"

void quorum_pages_drop(struct quorum *quorum, struct quorum_page *pages, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        if (pages[i].bytes)
            quorum->list_bytes -= pages[i].bytes->size;
        blob_drop(&pages[i].bytes);
        blob_drop(&pages[i].epochs);
    }
}

enum status quorum_page_keep(struct quorum *quorum, struct quorum_page *page,
                             const struct quorum_answer *answer, struct slice last)
{
    size_t items = answer->items.size;
    /* of a LIST it lies in the rows; of a SCAN it comes beside them */
    bool is_row = items > 0 && last.size > 0 && last.data >= answer->items.data &&
                  last.data < answer->items.data + items;

    if (items + last.size > LIST_BYTES_MAX - quorum->list_bytes)
        return STATUS_OVERLOAD;
    page->bytes = blob_new(items + (is_row ? 0 : last.size));
    if (!page->bytes)
        return STATUS_MEMORY;
    if (items > 0)
        memcpy(page->bytes->data, answer->items.data, items);
    if (!is_row && last.size > 0)
        memcpy(page->bytes->data + items, last.data, last.size);
    quorum->list_bytes += page->bytes->size;
    page->is_last = answer->is_last;
    page->has_passed = answer->has_passed;
    page->rows_size = items;
    page->last = SLICE_NONE;
    if (last.size > 0)
        page->last = slice_of(page->bytes->data +
                                  (is_row ? (size_t)(last.data - answer->items.data) : items),
                              last.size);
    return STATUS_OK;
}

void quorum_page_next(struct quorum_page *page)
{
    page->has_row = reader_left(&page->rest) > 0;
    if (!page->has_row)
        return;
    page->key = read_slice(&page->rest, read_u16(&page->rest));
    page->object = read_slice(&page->rest, read_u32(&page->rest));
    ensure(!page->rest.is_bad);
}

enum status quorum_page_add(struct quorum *quorum, struct quorum_page *page, struct slice items)
{
    struct quorum_page old = {.rest = reader_over(slice_of(page->bytes->data, page->rows_size))};
    struct quorum_page new = {.rest = reader_over(items)};
    struct blob *bytes = NULL;
    struct writer out;

    if (items.size > LIST_BYTES_MAX - quorum->list_bytes)
        return STATUS_OVERLOAD;
    bytes = blob_new(page->rows_size + items.size);
    if (!bytes)
        return STATUS_MEMORY;
    out = writer_over(bytes->data, bytes->size);
    quorum_page_next(&old);
    quorum_page_next(&new);
    while (old.has_row || new.has_row) {
        int order = !old.has_row ? 1 : !new.has_row ? -1 : slice_compare(old.key, new.key);
        struct quorum_page *next = order < 0 ? &old : &new;

        write_u16(&out, (uint16_t)next->key.size);
        page->last = slice_of(bytes->data + out.size, next->key.size);
        write_slice(&out, next->key);
        write_u32(&out, (uint32_t)next->object.size);
        write_slice(&out, next->object);
        if (order == 0)
            quorum_page_next(&old);
        quorum_page_next(next);
    }
    quorum->list_bytes += bytes->size - page->bytes->size;
    blob_drop(&page->bytes);
    page->bytes = bytes;
    page->rows_size = out.size;
    return STATUS_OK;
}

bool quorum_pages_bound(const struct quorum_page *pages, unsigned count, struct slice *bound)
{
    bool is_bounded = false;

    for (unsigned i = 0; i < count; i++) {
        if (!pages[i].bytes || pages[i].is_last)
            continue;
        if (!is_bounded || slice_compare(pages[i].last, *bound) < 0)
            *bound = pages[i].last;
        is_bounded = true;
    }
    return is_bounded;
}

void quorum_pages_rewind(struct quorum_page *pages, unsigned count, struct slice after)
{
    for (unsigned i = 0; i < count; i++) {
        pages[i].has_row = false;
        if (!pages[i].bytes)
            continue;
        pages[i].rest = reader_over(slice_of(pages[i].bytes->data, pages[i].rows_size));
        do
            quorum_page_next(&pages[i]);
        while (pages[i].has_row && after.size > 0 && slice_compare(pages[i].key, after) <= 0);
    }
}

bool quorum_pages_first(const struct quorum_page *pages, unsigned count, struct slice *key)
{
    bool is_found = false;

    for (unsigned i = 0; i < count; i++)
        if (pages[i].has_row && (!is_found || slice_compare(pages[i].key, *key) < 0)) {
            *key = pages[i].key;
            is_found = true;
        }
    return is_found;
}

static void page_decode(const struct quorum_page *page, struct crdt_object *object)
{
    enum status status = page->is_head ? crdt_object_decode_head(page->object, object)
                                       : crdt_object_decode(page->object, object);

    ensure(status == STATUS_OK);
}

enum status quorum_pages_merge(struct quorum *quorum, struct quorum_page *pages, unsigned count,
                               struct slice key)
{
    struct slice merged = SLICE_NONE;
    enum status result = STATUS_OK;

    crdt_object_clear(&quorum->a);
    array_each (struct quorum_page, page, pages, count) {
        if (!page->has_row || !slice_equal(page->key, key))
            continue;
        if (merged.size == 0 || !slice_equal(page->object, merged)) {
            enum status status;

            page_decode(page, &quorum->b);
            status = crdt_object_merge(&quorum->a, &quorum->b);
            if (status == STATUS_OK)
                merged = page->object;
            else
                result = status;
        }
        quorum_page_next(page);
    }
    return result;
}

struct quorum_page *quorum_pages_outdated(struct quorum *quorum, struct quorum_page *pages,
                                          unsigned count, struct slice key)
{
    uint32_t newest = 0;

    for (unsigned i = 0; i < count; i++)
        if (pages[i].bytes && pages[i].gc > newest)
            newest = pages[i].gc;
    crdt_object_clear(&quorum->a);
    for (unsigned i = 0; i < count; i++) {
        if (!pages[i].has_row || !slice_equal(pages[i].key, key) || pages[i].gc < newest)
            continue;
        page_decode(&pages[i], &quorum->b);
        if (crdt_object_merge(&quorum->a, &quorum->b) != STATUS_OK)
            return NULL; /* quorum_pages_merge reports it */
    }
    for (unsigned i = 0; i < count; i++) {
        if (!pages[i].has_row || !slice_equal(pages[i].key, key) || pages[i].gc == newest)
            continue;
        page_decode(&pages[i], &quorum->b);
        if (!crdt_object_is_dead(&quorum->b, 0) && !crdt_object_dominates(&quorum->a, &quorum->b))
            return &pages[i];
    }
    return NULL;
}
