/* node_log_request.c: how requests read and change keys at the sequencer. A direct request works on
 * open keys, and a round on whole rows. */
#include "node_log_impl.h"

#define CURRENT_CHANGES_MAX (32u << 10) /* bytes, above which a round first needs a checkpoint */
#define REWRITE_SIZE_MIN (16u << 10)    /* bytes of a change that is not worth writing twice */
#define IN_PLACE_SIZE_MIN 1024u         /* bytes of a string, below which a copy is cheaper */
#define BACKLOG_MIN 4096u               /* changed keys, above which a request counts as large */

/* --- direct requests */

static struct log_row *key_row(struct log_key *key)
{
    return (struct log_row *)(void *)((char *)key - offsetof(struct log_row, key));
}

struct log_key *node_log_open(struct node *node, struct node_log *log, struct slice name)
{
    struct log_row *row = node_log_row(node, log, name);

    if (!row || (log_row_is_dirty(row) && node_log_is_overdue(node, log, row) &&
                 !node_log_checkpoint(node, log, row)))
        return NULL;
    node_log_key_open(row);
    if (row->key.now.value.kind == CRDT_VALUE &&
        row->key.now.value.body.size >= instant_min(IN_PLACE_SIZE_MIN, node_log_memory(node) / 256))
        node->value_type->lend(&row->key.now.open, row->key.now.value.body, &row->key.now.body);
    list_remove(&row->in_cached);
    row->pins++;
    return &row->key;
}

void node_log_release(struct node *node, struct node_log *log, struct log_key *key)
{
    node->value_type->rollback(key->now.open, NULL);
    node_log_row_charge(node, key_row(key));
    node_log_row_unpin(node, log, key_row(key));
}

static void key_commit(struct node *node, struct node_log *log, const struct log_update *update,
                       struct slice encoded)
{
    struct log_row *row = key_row(update->key);
    struct log_value *now = &row->key.now;
    bool had = now->value.kind != CRDT_TOMBSTONE;

    if (list_is_empty(&row->in_unlogged)) {
        list_push_back(&log->redo.unlogged, &row->in_unlogged);
        log->redo.unlogged_size += log_row_unlogged_size(row);
        log->redo.unlogged_count++;
    }
    log->redo.unlogged_size += encoded.size;
    if (!node_log_key_change(node, log, row, encoded, update->value->body))
        ensure_unreachable();
    node_log_count_key(log, had, now->value.kind != CRDT_TOMBSTONE);
}

/* Returns whether a change is large, and has replaced most of a string. */
static bool key_is_rewritten(const struct log_row *row, struct slice change)
{
    return change.size >= REWRITE_SIZE_MIN && row->key.now.value.kind == CRDT_VALUE &&
           2 * change.size >= row->key.now.value.body.size;
}

bool node_log_commit(struct node *node, struct node_log *log, const struct log_commit *commit)
{
    struct slice *changes = effects_alloc(node->fx, (commit->count + 1) * sizeof(*changes));
    size_t size = node_log_reply_size(&commit->reply);
    struct log_entry *entry;

    for (uint32_t i = 0; i < commit->count; i++) {
        changes[i] = node_log_change_encode(node, &commit->updates[i], commit);
        size += LOG_RECORD_OVERHEAD + key_row(commit->updates[i].key)->name_size + changes[i].size;
    }
    if (size > LOG_COMMIT_SIZE_MAX)
        return false;
    entry = node_log_entry_open(node, log, size);
    for (uint32_t i = 0; i < commit->count; i++) {
        key_commit(node, log, &commit->updates[i], changes[i]);
        key_row(commit->updates[i].key)->changed_in = entry->number;
    }
    node_log_reply_keep(node, log, commit->id, &commit->reply);
    node_log_entry_touch(log, entry);
    if (commit->count == 0)
        return true;
    if (commit->count > BACKLOG_MIN)
        log->redo.backlog += commit->count;
    entry->has_changes = true;
    entry->adds_data |= commit->adds_data;
    entry->is_undated |= commit->time == 0;
    log->changed_at = node->now;
    log->is_idle_scanned = false;
    for (uint32_t i = 0; i < commit->count; i++) {
        struct log_row *row = key_row(commit->updates[i].key);

        if (key_is_rewritten(row, changes[i]) || node_log_is_overdue(node, log, row))
            (void)node_log_checkpoint_soon(node, log, row); /* or before its next use */
    }
    return true;
}

/* --- rounds and barriers */

bool node_log_get(struct node *node, struct node_log *log, struct slice key, struct slice *value)
{
    struct log_row *row = node_log_row(node, log, key);
    struct blob *latest;

    if (!row)
        return false;
    if (log_row_is_dirty(row) &&
        (row->chunks || node_log_is_overdue(node, log, row) ||
         (row->key.now.open && row->changes.size > CURRENT_CHANGES_MAX &&
          node->value_type->encoded_size(row->key.now.open) > CURRENT_CHANGES_MAX)) &&
        !node_log_checkpoint(node, log, row))
        return false;
    latest = log_row_is_dirty(row) ? node_log_current_row(node, row) : row->value;
    effects_hold_blob(node->fx, blob_take(latest));
    *value = blob_slice(latest);
    return true;
}

void node_log_put(struct node *node, struct node_log *log, const struct log_write *write)
{
    struct log_facts before = node_log_inspect(write->before);
    struct log_facts after = node_log_inspect(blob_slice(write->row));
    bool has_history = node_history_is_on(node, log->ns);
    struct log_row *row = node_log_row_pin(log, write->key);
    struct log_entry *entry;

    if (log_row_is_dirty(row))
        node_log_checkpoint_current(node, log, row);
    node_log_key_close(node, log, row);
    node_log_entry_put(node, log, write, has_history);
    node_log_row_charge(node, row);
    node_log_row_unpin(node, log, row);
    log->locks += after.is_locked;
    log->locks -= before.is_locked && log->locks > 0;
    if (before.is_locked) /* if a move has brought that lock, another one is now missing in the
                             count */
        node_log_count_reset(log);
    node_log_count_key(log, before.has_value, after.has_value);
    entry = node_log_entry_open(node, log, 0);
    entry->has_changes = true;
    entry->is_undated |= !has_history;
    node_log_entry_touch(log, entry);
}

void node_log_await_install(struct node *node, struct node_log *log, struct node_task *task,
                            uint64_t time)
{
    struct log_entry *entry = node_log_entry_open(node, log, 0);

    if (time != 0 && time <= log->installed_time &&
        slice_equal(task->op.key, slice_text(LOG_PAST_KEY))) {
        list_push_back(&entry->barriers, &task->in_load);
        return;
    }
    if (time > log->closed) {
        log->closed = time;
        log->version = time > log->version ? time : log->version;
        node_log_entry_touch(log, entry);
    }
    node_history_raise(node, time);
    task->coord.next.stamp = log->barrier_page = log->redo.extent.next_page + 1;
    list_push_back(&log->barriers, &task->in_load);
}
