/* node_log_entry.c: the entries that the sequencer is filling or committing. A request's changes
 * all join the last queued entry, or a new one if that is full. */
#include <stdlib.h>

#include "node_log_impl.h"

struct log_entry *node_log_entry_new(struct node_log *log)
{
    struct log_entry *entry = calloc(1, sizeof(*entry));

    ensure(entry);
    entry->number = ++log->entry_count;
    entry->keys = log->keys;
    entry->locks = log->locks;
    entry->version = log->version;
    buffer_init(&entry->puts, SIZE_MAX);
    list_init(&entry->in_log);
    list_init(&entry->waiters);
    list_init(&entry->barriers);
    list_init(&entry->chunks_new);
    list_init(&entry->chunks_writing);
    list_init(&entry->chunks_stored);
    return entry;
}

struct log_entry *node_log_entry_open(struct node *node, struct node_log *log, size_t size)
{
    struct log_entry *entry = log_entry_at(&log->queue, log->queue.prev);
    size_t used = entry ? entry->size + log->redo.unlogged_size : 0;

    ensure(log->state == LOG_LEADING);
    if (entry && !entry->recent && size > 0 && used > 0 && used + size > LOG_ENTRY_SIZE)
        node_log_redo_close(node, log, entry);
    if (!entry || entry->recent) {
        entry = node_log_entry_new(log);
        list_push_back(&log->queue, &entry->in_log);
    }
    if (log->driver == 0)
        node_logs_wake(node, node->now);
    return entry;
}

void node_log_entry_touch(struct node_log *log, struct log_entry *entry)
{
    entry->needs_write = true;
    entry->keys = log->keys;
    entry->locks = log->locks;
    entry->version = log->version;
}

void node_log_entry_free(struct node *node, struct node_log *log, struct log_entry *entry,
                         struct list *waiters)
{
    if (!entry)
        return;
    node_log_walks_note(log, entry);
    array_each (struct log_put, put, (struct log_put *)(void *)entry->puts.data,
                entry->puts.size / sizeof(struct log_put)) {
        if (put->row)
            node_log_row_unpin(node, log, put->row);
        blob_drop(&put->name);
        blob_drop(&put->value);
        blob_drop(&put->base);
    }
    list_move_all(waiters, &entry->waiters);
    list_move_all(waiters, &entry->barriers);
    node_chunks_end(node, &entry->chunks_new, CHUNKS_UNKNOWN);
    node_chunks_end(node, &entry->chunks_writing, CHUNKS_UNKNOWN);
    node_chunks_end(node, &entry->chunks_stored, CHUNKS_UNKNOWN);
    list_remove(&entry->in_log);
    buffer_close(&entry->puts);
    buffer_close(&entry->split);
    blob_drop(&entry->recent);
    blob_drop(&entry->encoded);
    free(entry);
}

static size_t write_size(struct slice key, size_t row_size)
{
    return LOG_ROW_OVERHEAD + key.size + row_size;
}

struct log_facts node_log_inspect(struct slice row)
{
    SCRATCH struct crdt_object object;

    if (row.size == 0 || crdt_object_decode(row, &object) != STATUS_OK)
        return (struct log_facts){0};
    return (struct log_facts){.version = object.entry_count == 1 ? crdt_order_version(&object) : 0,
                              .has_value = !crdt_object_is_dead(&object, 0) &&
                                           crdt_order_version(&object) > 1,
                              .is_locked = crdt_order_is_locked(&object)};
}

/* With history, a new version names the one before it. Garbage collection may drop a tombstone
 * before its successor is installed. The entry therefore repeats it, so that it is retained. */
static bool write_repeats_tombstone(const struct log_write *write, bool has_history,
                                    uint64_t *version)
{
    SCRATCH struct crdt_object object;

    if (!has_history || write->before.size == 0 ||
        crdt_object_decode(write->before, &object) != STATUS_OK)
        return false;
    *version = crdt_order_version(&object);
    return crdt_object_is_dead(&object, 0) && crdt_order_revision(&object) > 1;
}

static struct log_put *entry_append(struct node_log *log, struct log_entry *entry, size_t size)
{
    struct log_put *put = (void *)buffer_reserve(&entry->puts, sizeof(*put));

    ensure(put);
    *put = (struct log_put){0};
    entry->puts.size += sizeof(*put);
    entry->size += size;
    log->queued_size += size;
    return put;
}

static struct log_put *entry_append_key(struct node_log *log, struct log_entry *entry,
                                        struct log_row *row, struct blob *value)
{
    struct log_put *put = entry_append(log, entry, write_size(log_row_name(row), value->size));

    put->row = row;
    put->value = value;
    row->entry = entry->number;
    row->position = (uint32_t)(entry->puts.size / sizeof(*put) - 1);
    return put;
}

void node_log_entry_put_other(struct node_log *log, struct log_entry *entry, struct slice name,
                              struct blob *value)
{
    struct log_put *put = entry_append(log, entry, write_size(name, value->size));

    put->name = blob_keep(name);
    put->value = value;
    entry->needs_write = true;
}

/* History needs every version. Without it, an entry has only the last version of each key. */
static struct log_put *entry_add(struct node_log *log, struct log_entry *entry, struct log_row *row,
                                 const struct log_write *write, bool has_history)
{
    struct log_facts before = node_log_inspect(write->before);
    struct log_put *put;

    if (row->entry == entry->number && !has_history) {
        put = (struct log_put *)(void *)entry->puts.data + row->position;
        row->pins--;
        entry->size += write->row->size - put->value->size;
        log->queued_size += write->row->size - put->value->size;
        blob_drop(&put->value);
        put->value = blob_take(write->row);
        return put;
    }
    put = entry_append_key(log, entry, row, blob_take(write->row));
    put->base_version = before.version;
    if (!has_history && before.has_value && before.version != 0 &&
        write->before.size >= DELTA_SIZE_MIN && write->before.size <= DELTA_SIZE_MAX)
        put->base = row->value ? blob_take(row->value) : blob_keep(write->before);
    return put;
}

void node_log_entry_put(struct node *node, struct node_log *log, const struct log_write *write,
                        bool has_history)
{
    uint64_t version;
    bool repeats = write_repeats_tombstone(write, has_history, &version);
    struct log_row *row = node_log_row_pin(log, write->key);
    size_t size = write_size(write->key, write->row->size) +
                  (repeats ? write_size(write->key, write->before.size) : 0);
    size_t unlogged = row->changes.size - row->logged; /* which the row replaces */
    struct log_entry *entry = log_entry_at(&log->queue, log->queue.prev);
    struct log_put *put;

    if (unlogged < size / 2 ||
        entry->size + log->redo.unlogged_size - unlogged + size > LOG_CHANGES_SIZE_MAX)
        entry = node_log_entry_open(node, log, size);
    if (repeats && row->entry != entry->number) {
        entry_append_key(log, entry, row, blob_keep(write->before))->version = version;
        row->pins++;
    }
    put = entry_add(log, entry, row, write, has_history);
    put->version = node_log_inspect(blob_slice(write->row)).version;
    put->writer = write->writer;
    blob_drop(&row->value);
    row->value = blob_take(write->row);
    entry->adds_data |= write->adds_data;
    if (write->chunks)
        list_push_back(&entry->chunks_new, &write->chunks->in_load);
    if (row->chunks) {
        list_remove(&row->chunks->in_load);
        list_push_back(&entry->chunks_writing, &row->chunks->in_load);
        row->chunks = NULL;
    }
    if (put->version > log->version)
        log->version = put->version;
    node_log_entry_touch(log, entry);
}

void node_log_await_commit(struct node *node, struct node_log *log, struct node_task *task)
{
    list_push_back(&node_log_entry_open(node, log, 0)->waiters, &task->in_load);
}
