/* node_page.c: one peer's part of a listing: a page of its index under one layout. Rows of
 * partitions it does not own are passed over, for what a former owner still has may be older than
 * anybody's memory of it; and a page during which the layout changed is refused, or one peer might
 * stop counting a partition before the next one begins to. */
#include "node_bulk_impl.h"
#include "events/node_watch.h"
#include "repair/node_repair.h"

#define PAGE_BYTES_MAX (1u << 20) /* bytes of one peer's page */
/* Values that are not in a volume are read with their metadata. A page ends early after this time,
 * so that they or a slow disk do not delay it beyond the request's deadline. */
#define PAGE_US INSTANT_MS(500)
/* Keys that are requested by name are read in ranges, because each read takes a loop iteration. A
 * range has this many rows for each named key that the previous one has covered. */
#define NAMED_ROWS_PER_KEY 8u
#define NAMED_ROWS_MAX 256u

/* Tells whether this peer is among the owners of a row. */
static bool page_owns(struct node *node, uint64_t prefix)
{
    return node_is_owner(node, place_partition(node->place, prefix));
}

/* Gives a page to whoever asked for it; perhaps it is this peer. */
void node_page_answer(struct node *node, uint64_t peer, uint64_t request,
                      const struct node_page *page)
{
    if (peer == node->self) {
        struct quorum_answer answer = {.from = peer,
                                       .status = page->status,
                                       .items = page->items,
                                       .is_last = page->is_last,
                                       .has_passed = page->has_passed,
                                       .epochs = page->epochs};

        quorum_rows(node->quorum, node->now, request, &answer);
        return;
    }

    struct message rows = {.kind = MESSAGE_ROWS,
                           .rows = {.status = (uint8_t)page->status,
                                    .is_last = page->is_last,
                                    .layout = node->place ? place_layout(node->place) : 0,
                                    .items = page->items,
                                    .has_passed = page->has_passed,
                                    .epochs = page->epochs}};

    node_send_reply(node, peer, request, &rows);
}

static void list_answer(struct node *node, uint64_t peer, uint64_t request, enum status status,
                        const struct node_read *read)
{
    struct node_page page = {.status = status};

    if (read) {
        page.items = buffer_slice(&read->rows);
        page.is_last = read->is_last;
        page.has_passed = read->has_passed;
        page.epochs = buffer_slice(&read->epochs);
    }
    node_page_answer(node, peer, request, &page);
}

/* The index row of a name of the listed namespace: what follows the prefix in a row key. */
static struct slice list_index(const struct node *node, const struct message_list *list,
                               struct slice name, uint8_t room[STORE_KEY_SIZE_MAX])
{
    struct slice key = store_key_obj(node_key_prefix(node, list->ns, name), list->ns, name, room);

    return slice_of(key.data + HASH_PREFIX_SIZE, key.size - HASH_PREFIX_SIZE);
}

/* Makes the half-open range of index rows behind `after` that begin with `prefix`. */
static void list_range(struct node *node, const struct message_list *list,
                       struct store_range *range, struct slice *until)
{
    uint8_t room[STORE_KEY_SIZE_MAX + 1];
    struct slice low = list_index(node, list, list->prefix, room);
    uint8_t *high = effects_alloc(node->fx, low.size);
    size_t size = low.size;

    memcpy(high, low.data, low.size);
    while (size > 0 && high[size - 1] == 0xff)
        size--;
    if (size > 0)
        high[size - 1]++;
    *until = slice_of(high, size);
    if (slice_compare(list->after, list->prefix) >= 0 && list->after.size) {
        low = list_index(node, list, list->after, room);
        room[HASH_PREFIX_SIZE + low.size++] = 0; /* the smallest key behind it */
    }
    *range = (struct store_range){.family = STORE_IDX,
                                  .is_brief = true,
                                  .is_joined = true,
                                  .from = effects_copy(node->fx, low),
                                  .until = *until,
                                  .rows_max = SCAN_ROWS_MAX,
                                  .bytes_max = PAGE_BYTES_MAX,
                                  .gone_ms = list->gone_ms};
}

/* Returns the GC epoch for a named key, or 0 if this peer is not its owner. */
static uint32_t page_epoch(struct node *node, const struct node_read *read, struct slice key)
{
    struct slice ns = slice_of(read->until->data, read->until->size - 1); /* without the class */
    uint64_t prefix = node_key_prefix(node, ns, key);

    return page_owns(node, prefix) ? node_gc_number(node, prefix) : 0;
}

/* Returns the index key of a named key, followed by a zero byte. */
static struct slice page_behind(struct node *node, const struct node_read *read, struct slice key)
{
    struct writer out = effects_writer(node->fx, read->until->size + key.size + 1);

    write_slice(&out, blob_slice(read->until));
    write_slice(&out, key);
    write_u8(&out, 0);
    return writer_done(&out);
}

/* Starts reading the range of the next named keys, and records their GC epochs. Returns OK, END if
 * no key is left, BAD or MEMORY. */
static enum status page_read_named(struct node *node, struct node_read *read, uint32_t rows)
{
    struct store_range range = {.family = STORE_IDX,
                                .is_joined = true,
                                .is_brief = true,
                                .rows_max = rows,
                                .bytes_max = PAGE_BYTES_MAX};
    struct reader in = reader_over(blob_slice(read->row_key));
    struct slice last = SLICE_NONE;

    in.at = read->key_from;
    for (uint32_t i = 0; i < rows && reader_left(&in) > 0; i++) {
        struct slice key = read_slice(&in, read_u16(&in));
        uint8_t entry[LIST_EPOCH_SIZE];
        struct writer out = writer_over(entry, sizeof(entry));

        if (in.is_bad || key.size > KEY_SIZE_MAX || slice_compare(key, last) <= 0)
            return STATUS_BAD;
        write_u8(&out, 0);
        write_u32(&out, page_epoch(node, read, key));
        if (!buffer_append(&read->epochs, entry, sizeof(entry)))
            return STATUS_MEMORY;
        if (i == 0) {
            range.from = page_behind(node, read, key);
            range.from.size--;
        }
        last = key;
    }
    if (last.size == 0)
        return STATUS_END;
    read->key_at = in.at;
    range.until = page_behind(node, read, last);
    node_read_page(node, read, &range);
    return STATUS_OK;
}

static void list_scan(struct node *node, uint64_t peer, uint64_t request,
                      const struct message_list *list)
{
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct store_range range;
    struct slice until;
    struct node_read *read;

    list_range(node, list, &range, &until);
    if (list->limit < range.rows_max)
        range.rows_max = list->limit + 1;
    if (list->keys.size) {
        until = list_index(node, list, SLICE_NONE, room);
        range.until = range.from; /* nothing; page_named_loaded continues */
    }
    read = node_read_start(node, node_list_loaded, &range);
    if (!read) {
        list_answer(node, peer, request, STATUS_OVERLOAD, NULL);
        return;
    }
    read->peer = peer;
    read->request = request;
    read->limit = list->limit;
    read->layout = list->layout;
    read->gone_ms = list->gone_ms;
    read->ends = node->now + PAGE_US;
    read->until = blob_keep(until);
    read->row_key = blob_keep(list->keys);
    buffer_init(&read->rows, 2 * PAGE_BYTES_MAX);
    buffer_init(&read->epochs, PAGE_BYTES_MAX);
}

void node_list_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message)
{
    const struct message_list *list = &message->list;
    enum status status = STATUS_OK;

    if (node->phase != NODE_OPEN || !node->is_founded)
        status = STATUS_NOT_READY;
    else if (list->span > 0) {
        node_span_asked(node, peer, frame, list);
        return;
    } else if (list->layout != place_layout(node->place))
        status = STATUS_LAYOUT;
    else if (node->is_lacking)
        status = STATUS_RECOVERING;
    if (status == STATUS_LAYOUT)
        node_table_soon(node, peer);
    if (status == STATUS_OK)
        status = node_history_admits(node, list->ns, list->at);
    if (status == STATUS_OK) {
        if (!slice_has_prefix(list->ns, slice_text("_")))
            node_watch_log_open(node); /* a client that lists keys may watch them next */
        list_scan(node, peer, frame->request, list);
    } else {
        list_answer(node, peer, frame->request, status, NULL);
    }
}

/* Packs one object row as (key length u16 | key | length u32 | head). False: the page is full, or
 * must not count (is_bad): who trusts it would take a damaged row for missing. */
static bool list_pack(struct node *node, struct node_read *read, const struct store_row *row)
{
    struct crdt_object *object = &node->object_a;
    struct slice ns, key = SLICE_NONE;
    uint64_t prefix = 0;
    size_t size;
    uint8_t *room;
    struct writer out;

    if (row->family == STORE_IDX && row->value.size > 0 && store_index_end(row, &prefix)) {
        read->has_passed = true;
        return true;
    }
    if (row->family == STORE_IDX)
        node_index_corrupt(node, row);
    else if (!node_row_decode(row, object) ||
             store_key_split(row->key, &prefix, &ns, &key) != STATUS_OK)
        node_row_quarantine(node, row->key);
    read->is_bad = row->family == STORE_IDX || node_row_is_quarantined(node, row->key);
    if (read->is_bad)
        return false;
    if (!page_owns(node, prefix))
        return true;
    if (read->count >= read->limit)
        return false;
    crdt_object_strip(object);
    size = 6 + key.size + crdt_object_size(object);
    room = buffer_reserve(&read->rows, size);
    if (!room)
        return false;
    out = writer_over(room, size);
    write_sized16(&out, key);
    write_u32(&out, (uint32_t)crdt_object_size(object));
    if (crdt_object_encode(object, &out) != STATUS_OK)
        ensure_unreachable();
    read->rows.size += out.size;
    read->count++;
    return true;
}

static struct slice page_index_key(const struct store_row *row)
{
    return row->family == STORE_IDX ? row->key : store_key_listed(row->key);
}

/* Returns the key of a row that was read for named keys. */
static struct slice page_name(const struct node_read *read, const struct store_row *row)
{
    struct slice key = page_index_key(row);

    return slice_of(key.data + read->until->size, key.size - read->until->size);
}

/* Packs the rows of the named keys that a read has covered. A GC round may have run meanwhile, so a
 * row keeps the epoch from before the read, and its absence gets the one from after. Returns false
 * if the page is full. */
static bool page_take_named(struct node *node, struct node_read *read, const struct event *event)
{
    struct reader in = {.data = read->row_key->data, .size = read->key_at, .at = read->key_from};
    const struct store_row *rows = event->loaded.rows;
    uint32_t at = 0, count = event->loaded.count;
    bool is_full = false;

    while (reader_left(&in) > 0 && !is_full) {
        struct slice key = read_slice(&in, read_u16(&in));
        struct writer out =
            writer_over(read->epochs.data + read->named * LIST_EPOCH_SIZE, LIST_EPOCH_SIZE);
        uint32_t packed = read->count;

        while (at < count && slice_compare(page_name(read, &rows[at]), key) < 0)
            at++;
        if (at == count && count > 0 && event->loaded.status == STATUS_OK)
            break; /* the read has ended before this key */
        if (at < count && slice_equal(page_name(read, &rows[at]), key) &&
            !list_pack(node, read, &rows[at])) {
            is_full = true;
            break;
        }
        if (read->count == packed) {
            write_u8(&out, 1);
            write_u32(&out, page_epoch(node, read, key));
        }
        read->key_from = in.at;
        read->named++;
        is_full = read->rows.size >= PAGE_BYTES_MAX;
    }
    read->epochs.size = read->named * LIST_EPOCH_SIZE;
    return !is_full;
}

static void page_finish(struct node *node, struct node_read *read, enum status status, bool is_full)
{
    read->is_last = !is_full;
    if (read->is_bad)
        status = STATUS_CORRUPT;
    if (status == STATUS_END)
        status = STATUS_OK;
    if (read->layout != place_layout(node->place))
        status = STATUS_LAYOUT;
    list_answer(node, read->peer, read->request, status, read);
    node_read_end(node, read);
}

static void page_named_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    enum status status = event->loaded.status;
    uint32_t before = read->named, rows;

    if ((status != STATUS_OK && status != STATUS_END) || !page_take_named(node, read, event)) {
        page_finish(node, read, status, true);
        return;
    }
    rows = (read->named > before ? read->named - before : 1) * NAMED_ROWS_PER_KEY;
    status = page_read_named(node, read, rows < NAMED_ROWS_MAX ? rows : NAMED_ROWS_MAX);
    if (status != STATUS_OK)
        page_finish(node, read, status, false);
}

void node_list_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    enum status status = event->loaded.status;
    const struct store_row *last = NULL;
    bool is_full = false;

    if (blob_slice(read->row_key).size > 0) {
        page_named_loaded(node, read, event);
        return;
    }
    for (uint32_t i = 0; i < event->loaded.count && !is_full; i++) {
        last = &event->loaded.rows[i];
        is_full = !list_pack(node, read, last);
    }
    /* A page that is not the last needs a key to continue after. */
    is_full |= status == STATUS_OK && node->now >= read->ends && read->count > 0;
    is_full |= read->rows.size >= PAGE_BYTES_MAX;
    if (status == STATUS_OK && last && !is_full) {
        struct writer out = writer_local(STORE_KEY_SIZE_MAX + 1);

        write_slice(&out, page_index_key(last));
        write_u8(&out, 0);

        struct store_range range = {.family = STORE_IDX,
                                    .is_brief = true,
                                    .is_joined = true,
                                    .from = writer_done(&out),
                                    .until = blob_slice(read->until),
                                    .rows_max = SCAN_ROWS_MAX,
                                    .bytes_max = PAGE_BYTES_MAX,
                                    .gone_ms = read->gone_ms};

        node_read_page(node, read, &range);
        return;
    }
    page_finish(node, read, status, is_full);
}
