/* node_log_recovery.c: a new sequencer reads the redo log, and sorts its changes by key. It then
 * serves requests. The changes of a key are replayed when its row is loaded, for a request or in
 * the background, so the pause does not depend on how many keys are dirty. */
#include <stdlib.h>

#include "node_log_impl.h"

#define REPLAYS_AT_ONCE 256u
#define LOAD_AGAIN_US INSTANT_MS(100)

void node_log_recovery_clear(struct node_log *log)
{
    void *changes;

    for (const struct map_entry *at = NULL;
         (at = map_next(&log->redo.unreplayed, at, NULL, &changes));)
        node_log_changes_free(changes);
    map_close(&log->redo.unreplayed);
    log->load_status = STATUS_OK;
}

static void recovery_add(struct node_log *log, const struct log_record *record)
{
    struct buffer *changes = map_get(&log->redo.unreplayed, record->name);

    if (!changes) {
        changes = malloc(sizeof(*changes));
        ensure(changes);
        buffer_init(changes, SIZE_MAX / 2);
        if (map_put(&log->redo.unreplayed, record->name, changes) != STATUS_OK)
            ensure_unreachable();
    }
    if (!buffer_append(changes, record->bytes.data, record->bytes.size))
        ensure_unreachable();
}

/* Reads records that belong to a page, or begin there. */
static void recovery_read(struct node *node, struct node_log *log, struct slice records,
                          uint64_t page)
{
    struct reader in = reader_over(records);
    struct log_record record;

    while (node_log_redo_take(&in, &record))
        if (record.kind == RECORD_REPLY)
            node_log_reply_recover(node, log, &record, page);
        else if (record.kind == RECORD_CHECKPOINT)
            node_log_changes_free(map_remove(&log->redo.unreplayed, record.name));
        else if (store_name_is_sound(record.name) && !store_name_is_element(record.name))
            recovery_add(log, &record);
}

static void recovery_drop_parts(struct log_redo *redo)
{
    buffer_clear(&redo->parts, 0);
    redo->parts_page = 0;
}

/* Parts without an END were never committed. Those without a BEGIN are no longer needed. */
static void recovery_read_page(struct node *node, struct node_log *log, struct slice records)
{
    struct log_redo *redo = &log->redo;
    struct reader in = reader_over(records);
    struct log_record first;

    if (!node_log_redo_take(&in, &first) || first.kind < RECORD_BEGIN) {
        recovery_read(node, log, records, redo->read_page);
        return;
    }
    if (first.kind == RECORD_BEGIN) {
        recovery_drop_parts(redo);
        redo->parts_page = redo->read_page + 1;
    }
    if (redo->parts_page != 0 && !buffer_append(&redo->parts, first.bytes.data, first.bytes.size))
        ensure_unreachable();
    if (first.kind == RECORD_END) {
        recovery_read(node, log, buffer_slice(&redo->parts), redo->parts_page - 1);
        recovery_drop_parts(redo);
    }
}

/* Returns the records of a page's row, or NULL if they are lost. */
static struct blob *recovery_records(struct slice row)
{
    SCRATCH struct crdt_object object;
    struct log_record first;
    struct reader in;

    if (crdt_object_decode(row, &object) != STATUS_OK || crdt_object_is_dead(&object, 0))
        return NULL;
    in = reader_over(object.values[0].body);
    return node_log_redo_take(&in, &first) && first.kind == RECORD_PACKED
               ? node_log_unpack(first.bytes)
               : blob_keep(object.values[0].body);
}

static struct log_row *recovery_page(struct node *node, struct node_log *log, uint64_t page)
{
    uint8_t name[LOG_PAGE_NAME_MAX];

    return node_log_row(node, log, node_log_page_name(log, page, name));
}

/* Reads the pages in order, and loads the following ones meanwhile. False: some are not loaded. */
static bool recovery_read_pages(struct node *node, struct node_log *log)
{
    struct log_redo *redo = &log->redo;
    struct log_row *row;

    for (; redo->read_page < redo->extent.next_page &&
           (row = recovery_page(node, log, redo->read_page));
         redo->read_page++) {
        struct blob *records = recovery_records(blob_slice(row->value));

        if (records) {
            recovery_read_page(node, log, blob_slice(records));
        } else {
            log_note_loss(log);
            recovery_drop_parts(redo);
        }
        node_log_redo_count(node, log, blob_slice(records).size);
        blob_drop(&records);
        node_log_row_free(node, log, row);
        node_log_keep_alive(node, log);
    }
    for (uint64_t page = redo->read_page;
         page < redo->extent.next_page && page < redo->read_page + node_log_window(node); page++)
        (void)recovery_page(node, log, page);
    return redo->read_page == redo->extent.next_page;
}

/* Loads the rows of the first few keys, which replays their changes. */
static void recovery_load_rows(struct node *node, struct node_log *log)
{
    struct slice names[REPLAYS_AT_ONCE];
    const struct map_entry *at = NULL;
    uint32_t count = 0, left = log->redo.unreplayed.count;
    void *changes;

    while (count < REPLAYS_AT_ONCE &&
           (at = map_next(&log->redo.unreplayed, at, &names[count], &changes))) {
        names[count] = effects_copy(node->fx, names[count]);
        count++;
    }
    for (uint32_t i = 0; i < count; i++)
        (void)node_log_row(node, log, names[i]);
    log->redo.load_at = log->redo.unreplayed.count == 0     ? INSTANT_NEVER
                        : log->redo.unreplayed.count < left ? node->now + 1
                                                            : node->now + LOAD_AGAIN_US;
}

enum status node_log_recover(struct node *node, struct node_log *log)
{
    struct log_redo *redo = &log->redo;
    enum status failure = log->load_status;

    log->load_status = STATUS_OK;
    if (!redo->is_read) {
        redo->load_at = node->now + LOAD_AGAIN_US;
        if (failure != STATUS_OK || !recovery_read_pages(node, log))
            return failure;
        recovery_drop_parts(redo);
        recovery_read(node, log, log->last.recent, redo->read_page);
        if (!buffer_append(&redo->recent, log->last.recent.data, log->last.recent.size))
            ensure_unreachable();
        redo->is_read = true;
        redo->backlog = redo->unreplayed.count;
        node_log_resume(node, &log->waiters, &(struct node_outcome){.status = STATUS_COLD});
    }
    if (failure != STATUS_OK && redo->unreplayed.count > 0)
        redo->load_at = node->now + LOAD_AGAIN_US;
    else if (redo->load_at != INSTANT_NEVER)
        recovery_load_rows(node, log);
    return STATUS_OK;
}
