/* node_commit.c: a write has ended: who hears of it. */
#include "edit.h"
#include "node_room.h"
#include "quota/node_quota.h"
#include "watch/node_watch.h"
#include "bulk/node_bulk.h"
#include "gc/node_gc.h"
#include "history/node_history.h"
#include "repair/node_repair.h"
#include "move/node_move.h"
#include "request/node_request.h"
#include "sql/node_sql.h"
#include "strong/node_strong.h"

/* A commit failed or its outcome is unknown. Nothing is stored until the store is reopened. */
static void write_unknown(struct node *node)
{
    node_trace(node, TRACE_STORE_FAILED, 0, 0, 0);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_store_reopen(node);
}

static void write_finish(struct node *node, struct node_write *write, const struct event *event)
{
    ensure(!write->is_object || (write->row_key && write->record));

    struct node_write done = *write;
    enum status status = event->stored.status;

    write->ticket = 0;
    write->row_key = write->record = NULL;
    pool_give(&node->writes, write);
    if (status != STATUS_OK && status != STATUS_NO_SPACE)
        node->is_read_only = true;
    /* Other replicas may have the write that this row lacks. They would discard it for the next
     * write of the same actor, which a request in flight can make even at a read-only peer. */
    if (status != STATUS_OK && done.is_object)
        node_actor_end(node, done.partition);
    if (status == STATUS_OK && done.promised > node->promised_synced)
        node->promised_synced = done.promised;
    if (status == STATUS_OK && done.places > node->places_synced)
        node->places_synced = done.places;
    if (status == STATUS_OK && done.spaces > node->spaces_synced)
        node->spaces_synced = done.spaces;
    node_sequence_stored(node, done.ticket, status);
    if (!done.is_object)
        node_policies_stored(node, done.ticket, status);
    node_full_learn(node, &done, status);
    if (status == STATUS_NO_SPACE)
        status = node_write_refused(node, &done);
    if (done.is_object)
        node_row_stored(node, &done, blob_slice(done.row_key), status);
    if (done.gc)
        node_gc_stored(node, &done, status);
    if (done.is_anew)
        node_gc_anew_stored(node, status);
    if (done.is_index)
        node_index_stored(node, status);
    if (!node_log_tail_stored(node, done.task, status))
        node_task_stored(node, done.task, status);
    if (event->stored.status != STATUS_OK && event->stored.status != STATUS_NO_SPACE)
        write_unknown(node);
    else if (node->is_read_only && !node->is_reopening)
        node_store_reopen(node);
    if (node->phase == NODE_ENDING)
        node_sums_step(node, event->stored.status);
}

/* Finishes all parts of an atomic write, and then resumes the tasks that wait for such rows. */
static void write_finish_atomic(struct node *node, const struct event *event)
{
    struct list waiters, *link;

    for (uint64_t next = event->stored.write; next != 0;) {
        struct node_write *write = pool_at(&node->writes, (uint32_t)next);

        next = write->next_joined;
        write_finish(node, write, event);
        if (node->phase == NODE_STOPPED)
            return;
    }
    node->atomic_writes--;
    list_take_all(&waiters, &node->atomic_waiters);
    while ((link = list_pop_front(&waiters)))
        node_task_load(node, list_entry(link, struct node_task, in_load));
}

void node_stored(struct node *node, const struct event *event)
{
    struct node_write *write = pool_at(&node->writes, (uint32_t)event->stored.write);

    if (!write || write->ticket != event->stored.write)
        return;
    if (write->is_joined)
        write_finish_atomic(node, event);
    else
        write_finish(node, write, event);
}

static void row_counts(struct node *node, const struct node_write *done)
{
    ensure(done->partition < place_partition_max(node->place));
    sync_change(node->sync, done->partition, &done->before, &done->after);
    sync_dead_add(node->sync, done->partition, (int)done->is_dead - (int)done->was_dead);
    node->siblings += done->is_split;
    node->siblings -= done->was_split && node->siblings > 0;
    if (done->is_delete) {
        node->keys -= node->keys > 0;
        node->bytes -= done->bytes < node->bytes ? done->bytes : node->bytes;
    } else {
        node->keys += !done->had_before;
        node->bytes += done->bytes;
        node->bytes -= done->had_bytes < node->bytes ? done->had_bytes : node->bytes;
    }
}

/* Returns whether a write only marks a strong key that was absent already. Reading such a key can
 * leave a tombstone without a revision, and WATCH leaves one that expires far in the future. Only
 * the replica can know this: a watch may find the same tombstones after a real deletion. */
static bool row_stays_absent(const struct node *node, const struct node_write *write,
                             const struct crdt_object *object)
{
    const struct crdt_value *value = object->values;

    return (!write->had_before || write->was_dead) && object->value_count == 1 &&
           value->actor == CRDT_ORDER_ACTOR && value->kind == CRDT_TOMBSTONE &&
           (crdt_order_revision(object) == 0 ||
            value->expires > node_wall_ms(node) + EDIT_HOLD_MS / 2);
}

/* An element that arrives by repair or handoff may be later than the check of node_roots.c. */
static void row_check_root(struct node *node, const struct node_write *write,
                           const struct crdt_object *object)
{
    const struct node_task *task = node_task_find(node, write->task);
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    SCRATCH struct crdt_object root;
    struct slice key, row;
    enum status status;

    if (!task || task->kind != TASK_MERGE || !node_row_collection(task->op.key) ||
        crdt_object_types(object) == 0)
        return;
    key = store_name_key(task->op.key);
    status =
        node_row_get(node, store_key_obj(task->hash_prefix, task->op.ns, key, buffer), true, &row);
    if (status != STATUS_OK || crdt_object_decode(row, &root) != STATUS_OK ||
        !(crdt_object_types(&root) & CRDT_ROOT_TYPES))
        node_roots_note(node, task->op.ns, key);
}

/* A row is on its way to the disk. */
void node_row_queued(struct node *node, struct node_write *write, struct slice row_key,
                     const struct crdt_object *object)
{
    write->newest = node_watch_is_asked(node) ? crdt_object_stamp_max(object) : 0;
    write->is_quiet |= row_stays_absent(node, write, object) || store_key_is_version(row_key);
    write->is_evictable = node_evict_permits_row(node, row_key, object);
    node_gc_note_history(node, write->partition, row_key, object);
    node_gc_touch(node, write->partition, row_key);
    node_gc_written(node, row_key, object);
    write->gc_due = node_gc_note(node, write->partition, object);
    node_orphans_seen(node, row_key, object);
    node_leases_seen(node, row_key, object);
    row_check_root(node, write, object);
    node_sequence_commit(node);
}

void node_row_stored(struct node *node, struct node_write *done, struct slice row_key,
                     enum status status)
{
    node_row_changed(node, row_key);
    node_sql_stored(node, row_key, done->partition, done->is_delete);
    if (done->ticket && !done->is_delete && node_row_is_misplaced(node, row_key))
        node_misplaced_wake(node); /* it was under way when its namespace changed */
    node_gc_touch(node, done->partition, row_key);
    /* A GC round that began meanwhile has cleared the schedule, and has not seen this row. */
    node_gc_due_by(node, done->partition, done->gc_due);
    if (status == STATUS_OK)
        node_cache_stored(node, row_key, done->is_copy ? SLICE_NONE : blob_slice(done->record));
    store_pending_end(node->pending, row_key, done->ticket);
    if (status == STATUS_OK && node->sync) {
        node_recount_stored(node, done, row_key);
        node_quota_stored(node, done, row_key);
        node_quarantine_written(node, row_key);
        if (!node_recount_is_unknown(node, done->partition))
            row_counts(node, done);
    }
    if (status == STATUS_OK && (done->is_split || done->was_split))
        node_conflicts_note(node, row_key, done->is_split ? blob_slice(done->record) : SLICE_NONE);
    if (status == STATUS_OK && !done->is_delete && !done->is_quiet)
        node_watch_stored(node, done, row_key);
    if (status == STATUS_OK && !done->is_delete && node->nslocks)
        node_nslock_stored(node, done, row_key);
    blob_drop(&done->row_key);
    blob_drop(&done->record);
    node_drop_stored(node, done);
}
