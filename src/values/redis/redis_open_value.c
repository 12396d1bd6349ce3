/* redis_open_value.c: the memory of an open value. Its blocks come from an arena, so a change frees
 * nothing. The garbage is bounded by the changes, and is dropped when the value is stored: it is
 * then decoded again from the new body, and keeps only the chunks that it has read. */
#include <stdlib.h>

#include "blob.h"
#include "ensure.h"
#include "redis_open_value.h"

#define AREA_SIZE_MIN 1024u
#define AREA_SIZE_MAX 65536u
#define SEQ_HEAD_SIZE 8u

struct open_area {
    struct open_area *next;
    uint64_t data[];
};

struct open_page {
    struct open_page *next;
    struct redis_page *page;
    struct blob *bytes;
};

static uint8_t *open_add_area(struct value_open *open, size_t size)
{
    struct open_area *area = malloc(sizeof *area + size);

    ensure(area);
    area->next = open->areas;
    open->areas = area;
    open->memory += size;
    return (uint8_t *)area->data;
}

void *redis_open_alloc(struct value_open *open, size_t size)
{
    size_t next = open->memory < AREA_SIZE_MIN   ? AREA_SIZE_MIN
                  : open->memory < AREA_SIZE_MAX ? open->memory
                                                 : AREA_SIZE_MAX;

    size = (size + sizeof(uint64_t)) & ~(sizeof(uint64_t) - 1);
    if (size > open->free_size && size > next / 2)
        return open_add_area(open, size);
    if (size > open->free_size)
        open->free = open_add_area(open, open->free_size = next);
    open->free_size -= size;
    open->free += size;
    return open->free - size;
}

void redis_open_keep_page(struct redis_page *page, struct blob *bytes)
{
    struct value_open *open = page->open;
    struct open_page *kept = redis_open_alloc(open, sizeof *kept);

    *kept = (struct open_page){open->pages, page, bytes};
    open->pages = kept;
    open->memory += bytes->size;
    page->data = bytes->data;
}

static void open_free(struct value_open *open)
{
    for (struct open_page *kept = open->pages; kept; kept = kept->next)
        blob_drop(&kept->bytes);
    for (struct open_area *area = open->areas, *next; area; area = next) {
        next = area->next;
        free(area);
    }
    buffer_close(&open->changes);
    buffer_close(&open->patches);
}

void redis_open_close(struct value_open *open)
{
    if (open)
        open_free(open);
    free(open);
}

struct value_open *redis_open_of(struct value_open **open)
{
    if (!*open) {
        *open = calloc(1, sizeof **open);
        ensure(*open);
        buffer_init(&(*open)->changes, SIZE_MAX / 2);
    }
    return *open;
}

static void *open_alloc(void *open, size_t size)
{
    return redis_open_alloc(open, size);
}

static void open_count_page(void *open, const uint8_t *name)
{
    (void)name;
    ((struct value_open *)open)->page_count++;
}

bool redis_open_decode(struct value_open *open, enum redis_type type, struct slice body,
                       struct redis_parts *parts)
{
    const struct redis_edit edit = {.alloc = open_alloc, .context = open};
    const struct redis_call call = {.edit = &edit};
    uint32_t count = redis_tree_count(type);
    struct redis_tree *trees =
        count <= open->spare_count ? open->spare : redis_open_alloc(open, count * sizeof *trees);
    bool is_good;

    open->spare_count = 0;
    for (uint8_t i = 0; i < count; i++)
        trees[i] = (struct redis_tree){.open = open, .number = i};
    if (body.size > 0)
        body.data = memcpy(redis_open_alloc(open, body.size), body.data, body.size);
    *parts = redis_parts_new(&call, type, trees);
    is_good = redis_parts_decode(&call, body, parts);
    for (uint32_t i = 0; i < count; i++)
        parts->seqs[i].call = NULL;
    redis_list_chunks(body, open_count_page, open);
    return is_good;
}

void redis_open_attach(struct redis_value *value, struct value_open **open)
{
    struct redis_parts parts;

    value->open = open;
    if (!redis_has_parts(value->type))
        return;
    if (redis_open_of(open)->parts.count == 0) {
        if (!redis_open_decode(*open, value->type, value->body, &parts))
            return; /* the commands that read it report that */
        (*open)->parts = parts;
    }
    value->parts = (*open)->parts;
    value->body = SLICE_NONE;
}

/* Continues from the body that was encoded from a layout of the value. */
static void open_reload(const struct redis_call *call, struct value_open *open,
                        const struct redis_layout *layout, struct slice body)
{
    struct value_open old = *open;
    struct redis_layout new;

    *open = (struct value_open){.summaries = old.summaries, .changes.max = old.changes.max};
    if (!redis_open_decode(open, old.parts.type, body, &open->parts))
        ensure_unreachable();
    if (layout->page_count > 0) {
        new = redis_layout_of(call, &open->parts);
        redis_layout_list_pages(call, &new);
        for (const struct open_page *kept = old.pages; kept; kept = kept->next)
            if (kept->page->place < new.page_count &&
                layout->pages[kept->page->place] == kept->page)
                redis_open_keep_page(new.pages[kept->page->place], blob_take(kept->bytes));
    }
    open_free(&old);
}

struct slice redis_open_encode(const struct redis_edit *edit)
{
    const struct redis_call call = {.edit = edit};
    struct value_open *open = *edit->open;
    struct redis_layout layout = redis_layout_of(&call, &open->parts);
    struct slice body;

    ensure(open->parts.count > 0 && !open->undo);
    if (edit->chunks)
        redis_pages_make(&call, &layout);
    body = redis_layout_encode(&call, &layout);
    if (edit->chunks)
        open_reload(&call, open, &layout, body);
    return body;
}

bool redis_open_load(const struct redis_edit *edit)
{
    const struct redis_call call = {.edit = edit};
    struct redis_layout layout = redis_layout_of(&call, &(*edit->open)->parts);

    redis_layout_list_pages(&call, &layout);
    for (uint32_t i = 0; i < layout.parts->count; i++)
        pointer_each (struct redis_block, block, layout.blocks[i], layout.counts[i])
            if (block->page && block->size < block->page->size && block->page->live > 0) {
                block->page->live = 0; /* so that it is requested only once */
                (void)redis_page_data(&call, block->page);
            }
    return !edit->chunks->is_missing;
}

size_t redis_open_encoded_size(const struct value_open *open)
{
    size_t size = 0;

    for (uint32_t i = 0; open && i < open->parts.count; i++)
        size += SEQ_HEAD_SIZE + open->parts.seqs[i].tree->encoded_size;
    return size > 0 ? size + 1 + sizeof(uint64_t) + open->page_count * PAGE_HEAD_SIZE : 0;
}

size_t redis_open_memory(const struct value_open *open)
{
    return open ? sizeof *open + open->memory + open->changes.capacity : 0;
}
