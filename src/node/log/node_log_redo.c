/* node_log_redo.c: the redo log, a write-ahead log of the changes that no row has yet, and of the
 * replies for retries (docs/internals/log.md#the-redo-log). Only a new sequencer reads it.
 *
 *   record   kind u8 | size varint | name | size varint | bytes
 *
 * A CHANGES record has changes of the key `name` (node_log_change.c). A CHECKPOINT record cancels
 * the earlier ones of that key, whose row may since have been deleted and collected.
 *
 * The recent records are a part of the tail. When they reach PAGE_SIZE_MIN, they become a page: the
 * row `namespace 0 0 J number` in LOG_NAMESPACE, which an entry installs like any other row. If
 * they can be compressed, the page has a single PACKED record with their zstd frame.
 *
 * If they are too large for a tail, they are cut into the bytes of a BEGIN record and of MORE
 * records, each in the page of a part. They count only when their own entry adds a page with an END
 * record. */
#include "node_log_impl.h"

#define PAGE_SIZE_MIN 4096u
/* These bound the work of a takeover. */
#define REDO_SIZE_MAX (16u << 20)
#define REDO_PAGES_MAX 4096u
#define PAGES_DELETED_MAX 256u /* by one entry */
#define PART_SIZE (4u << 20)   /* two of them fit into a tail */
#define RECENT_KEPT (1u << 20) /* bytes of the buffer */

static void redo_put(struct buffer *records, const struct log_record *record)
{
    struct writer out =
        buffer_writer(records, LOG_RECORD_OVERHEAD + record->name.size + record->bytes.size);

    write_u8(&out, (uint8_t)record->kind);
    write_varint(&out, record->name.size);
    write_slice(&out, record->name);
    write_varint(&out, record->bytes.size);
    write_slice(&out, record->bytes);
    ensure(!out.is_full);
    records->size += out.size;
}

void node_log_redo_put(struct node_log *log, const struct log_record *record)
{
    redo_put(&log->redo.recent, record);
}

bool node_log_redo_take(struct reader *in, struct log_record *record)
{
    uint8_t kind;

    if (reader_left(in) == 0)
        return false;
    kind = read_u8(in);
    record->name = read_slice(in, read_varint(in));
    record->bytes = read_slice(in, read_varint(in));
    record->kind = (enum log_record_kind)kind;
    in->is_bad |= kind > RECORD_PACKED;
    return !in->is_bad;
}

/* --- pages */

struct slice node_log_page_name(const struct node_log *log, uint64_t page,
                                uint8_t buffer[LOG_PAGE_NAME_MAX])
{
    struct writer out = writer_over(buffer, LOG_PAGE_NAME_MAX);

    write_slice(&out, log->ns);
    write_u16(&out, 0);
    write_u8(&out, LOG_PAGE_TAG);
    write_u64(&out, page);
    return writer_done(&out);
}

/* Stops counting the oldest page towards the limits. */
static void redo_pass_page(struct log_redo *redo)
{
    redo->size -= bytes_load_u64(redo->page_sizes.data);
    buffer_consume(&redo->page_sizes, sizeof(uint64_t));
    redo->excess_page++;
}

void node_log_redo_count(const struct node *node, struct node_log *log, size_t size)
{
    struct log_redo *redo = &log->redo;
    struct writer out = buffer_writer(&redo->page_sizes, sizeof(uint64_t));

    write_u64(&out, size);
    ensure(!out.is_full);
    redo->page_sizes.size += out.size;
    redo->size += size;
    while (redo->size > instant_min(REDO_SIZE_MAX, node_log_memory(node) / 4) ||
           redo->page_sizes.size > REDO_PAGES_MAX * sizeof(uint64_t))
        redo_pass_page(redo);
}

/* Adds a page to an entry, or without `records`, its tombstone. */
static void redo_put_page(struct node_log *log, struct log_entry *entry, uint64_t page,
                          const struct buffer *records)
{
    struct log_value value = {
        .value = {.kind = records ? CRDT_VALUE : CRDT_TOMBSTONE, .stamp = entry->version}};
    SCRATCH struct crdt_order order;
    uint8_t name[LOG_PAGE_NAME_MAX];

    order = (struct crdt_order){0};
    node_log_entry_put_other(log, entry, node_log_page_name(log, page, name),
                             node_log_value_row(&value,
                                                records ? buffer_slice(records) : SLICE_NONE,
                                                &order, entry->version));
}

/* Makes the recent records the next page. */
static void redo_end_page(struct node *node, struct node_log *log, struct log_entry *entry)
{
    struct log_redo *redo = &log->redo;
    struct slice frame = node_log_pack(node, buffer_slice(&redo->recent));

    node_log_redo_count(node, log, redo->recent.size);
    if (frame.size > 0) {
        redo->recent.size = 0;
        node_log_redo_put(log, &(struct log_record){.kind = RECORD_PACKED, .bytes = frame});
    }
    redo_put_page(log, entry, redo->extent.next_page++, &redo->recent);
    buffer_clear(&redo->recent, RECENT_KEPT);
}

/* Moves the recent records into parts, which are queued before their entry. Their pages are made
 * later, one at a time, because copying them all would stall the loop. */
static void redo_split(struct node *node, struct node_log *log, struct log_entry *entry)
{
    struct log_redo *redo = &log->redo;
    struct reader in = reader_over(buffer_slice(&redo->recent));
    size_t most = instant_min(PART_SIZE, in.size / 2 + 1);

    entry->split = redo->recent;
    redo->recent = (struct buffer){.max = entry->split.max};
    while (reader_left(&in) > 0) {
        struct log_entry *part = node_log_entry_new(log);

        part->number = entry->number;
        part->is_first_part = in.at == 0;
        part->part = read_slice(&in, instant_min(reader_left(&in), most));
        part->size = part->part.size;
        part->adds_data = entry->adds_data;
        part->recent = blob_keep(SLICE_NONE);
        part->redo.next_page = ++redo->extent.next_page;
        log->queued_size += part->size;
        node_log_redo_count(node, log, part->size);
        list_push_back(&entry->in_log, &part->in_log);
    }
    node_log_redo_put(log, &(struct log_record){.kind = RECORD_END});
    redo_end_page(node, log, entry);
}

void node_log_redo_fill_part(struct node_log *log, struct log_entry *part)
{
    buffer_auto records = {.max = SIZE_MAX / 2};

    log->queued_size -= part->size;
    part->size = 0;
    part->version = log->last.version; /* a successor's tombstone for the page must be later */
    redo_put(&records,
             &(struct log_record){.kind = part->is_first_part ? RECORD_BEGIN : RECORD_MORE,
                                  .bytes = part->part});
    redo_put_page(log, part, part->redo.next_page - 1, &records);
}

/* Returns the first page that must stay. The replies before the page `moved` are logged again if
 * that frees pages which a barrier or the limits want gone. */
static uint64_t redo_first_kept(const struct node_log *log, const struct log_entry *entry,
                                uint64_t *moved)
{
    const struct log_redo *redo = &log->redo;
    uint64_t first = instant_min(node_log_redo_needed(log), redo->extent.next_page), replies;
    size_t size = entry ? entry->size + redo->recent.size + redo->unlogged_size : 0;

    replies = node_log_replies_needed(log, first, &size);
    *moved = replies < first && size <= LOG_CHANGES_SIZE_MAX &&
                     (replies < redo->excess_page || !list_is_empty(&log->barriers) ||
                      (entry && !list_is_empty(&entry->barriers)))
                 ? first
                 : 0;
    return *moved ? first : instant_min(first, replies);
}

bool node_log_redo_has_garbage(const struct node_log *log)
{
    return redo_first_kept(log, NULL, &(uint64_t){0}) > log->redo.extent.first_page;
}

/* Deletes the oldest pages. Returns the page before which the replies must be logged again. */
static uint64_t redo_truncate(struct node *node, struct node_log *log, struct log_entry *entry)
{
    struct log_redo *redo = &log->redo;
    uint64_t moved, first = redo_first_kept(log, entry, &moved);

    first = instant_min(first, redo->extent.first_page + PAGES_DELETED_MAX);
    if (first > redo->extent.first_page) {
        (void)node_log_version(node, log, 0);
        node_log_entry_touch(log, entry);
    }
    for (; redo->extent.first_page < first; redo->extent.first_page++)
        redo_put_page(log, entry, redo->extent.first_page, NULL);
    while (redo->excess_page < first)
        redo_pass_page(redo);
    return moved;
}

/* --- closing an entry */

static bool redo_has_work(const struct node_log *log)
{
    return node_log_redo_needed(log) != UINT64_MAX ||
           log->redo.extent.first_page < log->redo.extent.next_page;
}

void node_log_redo_close(struct node *node, struct node_log *log, struct log_entry *entry)
{
    struct log_redo *redo = &log->redo;
    uint64_t moved;

    node_log_replies_trim(node, log);
    moved = redo_truncate(node, log, entry);
    entry->needs_write |= redo->extent.has_work != redo_has_work(log);
    /* Unless a page or a dirty key needs them, the recent records start again with the replies. */
    if (entry->needs_write && !redo_has_work(log)) {
        redo->recent.size = 0;
        moved = UINT64_MAX;
    }
    list_drain (struct log_row, row, &redo->unlogged, in_unlogged) {
        node_log_redo_put(log, &(struct log_record){RECORD_CHANGES, log_row_name(row),
                                                    slice_of(row->changes.data + row->logged,
                                                             row->changes.size - row->logged)});
        row->logged = row->changes.size;
    }
    node_log_replies_log(log, moved);
    redo->unlogged_size = redo->unlogged_count = 0;
    if (redo->recent.size > (node->config.split_size ?: PART_SIZE))
        redo_split(node, log, entry);
    /* Keys that become dirty after a barrier must not share a page with those that it waits for. */
    if (redo->recent.size >= instant_min(PAGE_SIZE_MIN, node_log_memory(node) / 256) ||
        (!list_is_empty(&log->barriers) && redo->extent.next_page < log->barrier_page))
        redo_end_page(node, log, entry);
    redo->extent.has_work = redo_has_work(log);
    entry->redo = redo->extent;
    entry->recent = blob_keep(buffer_slice(&redo->recent));
}
