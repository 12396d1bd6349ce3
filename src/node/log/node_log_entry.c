/* node_log_entry.c: the entries that the sequencer is filling or committing. A request's changes
 * all join the last queued entry, or a new one if that is full. */
#include <stdlib.h>

#include "node_log_impl.h"

#define ENTRY_SIZE_MAX (1u << 20) /* bytes, unless one request has more */
#define CHUNKED_KEYS_MAX 4u       /* whose chunks are written at once */

struct log_entry *node_log_entry_new(struct node_log *log)
{
    struct log_entry *entry = calloc(1, sizeof(*entry));

    ensure(entry);
    entry->number = ++log->entry_count;
    entry->keys = log->keys;
    entry->locks = log->locks;
    entry->version = log->version;
    buffer_init(&entry->changes, SIZE_MAX);
    list_init(&entry->in_log);
    list_init(&entry->waiters);
    list_init(&entry->barriers);
    list_init(&entry->chunks_new);
    list_init(&entry->chunks_writing);
    list_init(&entry->chunks_stored);
    return entry;
}

/* Returns the entry that takes `size` more bytes. */
static struct log_entry *entry_open(struct node *node, struct node_log *log, size_t size)
{
    struct log_entry *entry = log_entry_at(&log->queue, log->queue.prev);

    ensure(log->state == LOG_LEADING);
    if (!entry || (size > 0 && entry->size > 0 && entry->size + size > ENTRY_SIZE_MAX)) {
        entry = node_log_entry_new(log);
        list_push_back(&log->queue, &entry->in_log);
    }
    if (log->driver == 0)
        node_logs_wake(node, node->now);
    return entry;
}

void node_log_end_chunks(struct node *node, struct list *holders, enum chunks_outcome outcome)
{
    list_drain (struct node_task, holder, holders, in_load) {
        if (node->fx)
            node_chunks_finish(node, holder, outcome);
        node_chunks_free(holder);
        if (node->fx)
            node_task_end(node, holder);
    }
}

void node_log_entry_free(struct node *node, struct node_log *log, struct log_entry *entry,
                         struct list *waiters)
{
    struct log_change *changes = entry ? (void *)entry->changes.data : NULL;

    if (!entry)
        return;
    for (size_t i = 0; i < entry->changes.size / sizeof(*changes); i++) {
        node_log_row_unpin(node, log, changes[i].row);
        blob_drop(&changes[i].value);
        blob_drop(&changes[i].base);
    }
    list_move_all(waiters, &entry->waiters);
    list_move_all(waiters, &entry->barriers);
    node_log_end_chunks(node, &entry->chunks_new, CHUNKS_UNKNOWN);
    node_log_end_chunks(node, &entry->chunks_writing, CHUNKS_UNKNOWN);
    node_log_end_chunks(node, &entry->chunks_stored, CHUNKS_UNKNOWN);
    list_remove(&entry->in_log);
    buffer_close(&entry->changes);
    blob_drop(&entry->encoded);
    free(entry);
}

static size_t write_size(struct slice key, size_t row_size)
{
    return LOG_ROW_OVERHEAD + key.size + row_size;
}

/* Returns the version of a row, and adds 1 to `keys` if it has a value, and to `locks` if a
 * transaction has locked it. */
static uint64_t write_inspect(struct slice row, uint64_t *keys, uint32_t *locks)
{
    SCRATCH struct crdt_object object;

    if (row.size == 0 || crdt_object_decode(row, &object) != STATUS_OK)
        return 0;
    *locks += crdt_order_is_locked(&object);
    *keys += !crdt_object_is_dead(&object, 0) && crdt_order_version(&object) > 1;
    return object.entry_count == 1 ? crdt_order_version(&object) : 0;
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

size_t node_log_write_size(const struct log_write *write, bool has_history)
{
    uint64_t version;

    return write_size(write->key, blob_slice(write->row).size) +
           (write_repeats_tombstone(write, has_history, &version)
                ? write_size(write->key, write->before.size)
                : 0);
}

static struct log_change *entry_append(struct log_entry *entry, struct log_row *row)
{
    struct log_change *change = (void *)buffer_reserve(&entry->changes, sizeof(*change));

    ensure(change);
    *change = (struct log_change){.row = row};
    row->entry = entry->number;
    row->position = (uint32_t)(entry->changes.size / sizeof(*change));
    entry->changes.size += sizeof(*change);
    return change;
}

/* History needs every version. Without it, an entry has only the last version of each key. */
static void entry_add(struct node_log *log, struct log_entry *entry, const struct log_write *write,
                      bool has_history)
{
    struct log_row *row = node_log_row_pin(log, write->key);
    uint32_t was_locked = 0;
    uint64_t had = 0, has = 0, base = write_inspect(write->before, &had, &was_locked);
    struct log_change *change;
    uint64_t version;

    if (row->entry != entry->number && write_repeats_tombstone(write, has_history, &version)) {
        change = entry_append(entry, row);
        change->value = blob_keep(write->before);
        change->version = version;
        entry->size += write_size(write->key, write->before.size);
        row->pins++;
    }
    if (row->entry == entry->number && !has_history) {
        change = (struct log_change *)(void *)entry->changes.data + row->position;
        row->pins--;
        entry->size -= write_size(write->key, change->value->size);
        blob_drop(&change->value);
    } else {
        bool has_base = !has_history && had && base != 0 && write->before.size >= DELTA_SIZE_MIN &&
                        write->before.size <= DELTA_SIZE_MAX;

        change = entry_append(entry, row);
        change->base_version = base;
        if (has_base)
            change->base = row->value ? blob_take(row->value) : blob_keep(write->before);
    }
    change->value = blob_take(write->row);
    change->version = write_inspect(blob_slice(write->row), &has, &log->locks);
    log->locks -= was_locked <= log->locks ? was_locked : 0;
    if (was_locked) /* if a move has brought that lock, another one is now missing in the count */
        node_log_count_reset(log);
    node_log_walks_note(log, write->key, blob_slice(write->row));
    change->writer = write->writer;
    blob_drop(&row->value);
    row->value = blob_take(write->row);
    entry->size += write_size(write->key, write->row->size);
    entry->adds_data |= write->adds_data;
    if (write->chunks)
        list_push_back(&entry->chunks_new, &write->chunks->in_load);
    if (change->version > log->version)
        log->version = change->version;
    if (log->keys != LOG_KEYS_UNKNOWN) /* it can be too low only after most replicas were lost */
        log->keys = log->keys + has < had ? LOG_KEYS_UNKNOWN : log->keys + has - had;
}

void node_log_put(struct node *node, struct node_log *log, const struct log_write *writes,
                  uint32_t count)
{
    bool has_history = node_history_is_on(node, log->ns);
    struct log_entry *entry;
    size_t size = 0;

    for (uint32_t i = 0; i < count; i++)
        size += node_log_write_size(&writes[i], has_history);
    ensure(size <= LOG_CHANGES_SIZE_MAX);
    entry = entry_open(node, log, size);
    log->queued_size -= entry->size;
    for (uint32_t i = 0; i < count; i++)
        entry_add(log, entry, &writes[i], has_history);
    log->queued_size += entry->size;
    entry->needs_write = true;
    entry->is_undated |= !has_history;
    entry->keys = log->keys;
    entry->locks = log->locks;
    entry->version = log->version;
}

uint64_t node_log_touch(struct node *node, struct node_log *log)
{
    struct log_entry *entry = entry_open(node, log, 0);

    entry->needs_write = true;
    return entry->number;
}

void node_log_await_commit(struct node *node, struct node_log *log, struct node_task *task)
{
    list_push_back(&entry_open(node, log, 0)->waiters, &task->in_load);
}

void node_log_await_install(struct node *node, struct node_log *log, struct node_task *task,
                            uint64_t time)
{
    if (time > log->closed) {
        struct log_entry *entry = entry_open(node, log, 0);

        log->closed = time;
        entry->version = log->version = time > log->version ? time : log->version;
        entry->needs_write = true;
    }
    node_history_raise(node, time);
    list_push_back(&entry_open(node, log, 0)->barriers, &task->in_load);
}

/* --- chunks */

static void log_chunk_done(struct node *node, struct node_task *child,
                           const struct node_outcome *outcome)
{
    struct node_task *holder = node_chunk_done(node, child, outcome);

    if (holder) {
        node_task_go(holder, STEP_START);
        node_logs_wake(node, node->now);
    }
}

enum status node_log_store_chunks(struct node *node, struct log_entry *entry)
{
    enum status status = STATUS_OK;
    unsigned writing = 0;
    struct list *link;

    list_each_safe (struct node_task, holder, &entry->chunks_writing, in_load) {
        writing += holder->step == STEP_READ;
        if (holder->step == STEP_READ)
            continue;
        status = status == STATUS_OK ? node_chunks_status(holder) : status;
        list_remove(&holder->in_load);
        list_push_back(&entry->chunks_stored, &holder->in_load);
    }
    while (writing++ < CHUNKED_KEYS_MAX && (link = list_pop_front(&entry->chunks_new))) {
        struct node_task *holder = list_entry(link, struct node_task, in_load);

        list_push_back(&entry->chunks_writing, link);
        if (node_chunks_write(node, holder, log_chunk_done) != CHUNKS_PENDING) {
            node_task_go(holder, STEP_START);
            node_logs_wake(node, node->now);
        }
    }
    list_each (struct node_task, task, &entry->chunks_stored, in_load)
        if (status == STATUS_OK && node_chunks_are_old(node, task))
            status = STATUS_LAYOUT;
    return status != STATUS_OK || list_is_empty(&entry->chunks_writing) ? status : STATUS_COLD;
}
