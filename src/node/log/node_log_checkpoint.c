/* node_log_checkpoint.c: decides when the row of a dirty key is written, and writes it
 * (docs/internals/log.md#checkpoints). The longer a key waits, the more changes share its row. */
#include "node_log_impl.h"
#include "events/node_channel.h"
#include "events/node_watch.h"
#include "quota/node_quota.h"

/* Bytes of a key's changes, and of a collection's row without new chunks. */
#define KEY_SIZE_LIMIT (3u << 20)
/* Bytes of a key's last row and its changes, which bound its run. That must fit into an entry. */
#define RUN_SIZE_LIMIT (VALUE_SIZE_MAX - (64u << 10))
#define AHEAD_SIZE (960u << 10) /* further bytes of changes while chunks are written ahead */
/* Bytes of a change that would be written twice if its row did not replace it at once. */
#define LARGE_CHANGE_SIZE (960u << 10)
#define COLD_SIZE_LIMIT (KEY_SIZE_LIMIT + (256u << 10))
#define DIRTY_MAX 16384u    /* keys; a barrier waits for them all */
#define ROWS_PER_ENTRY 256u /* more than it has changed keys */
#define ROWS_PER_BARRIER 1024u
#define ROWS_PER_PAUSE 16u      /* between the requests of a busy namespace */
#define ROWS_ALONG 4u           /* with those requests, and one more for so many changed keys */
#define CHEAP_SIZE 1024u        /* bytes by which a cheap row may exceed twice its changes */
#define IDLE_US INSTANT_MS(200) /* without any change, after which cheap rows are written */
#define CHEAP_AGE_US INSTANT_S(10)
#define UNCHANGED_US INSTANT_S(5) /* after which any row is written */
#define AGE_US INSTANT_S(600)
#define SCAN_US INSTANT_S(1)
#define RETRY_US INSTANT_MS(5)
#define REDO_SLACK 64u /* pages by which checkpoints may lag behind the redo log's limits */

/* --- one key */

/* Encodes the row of a dirty key. */
static struct blob *checkpoint_encode(struct node *node, struct log_row *row, struct slice body,
                                      uint64_t version)
{
    uint32_t partition = place_partition(node->place, row->key.hash_prefix);
    uint64_t collected = sync_ballot(node->sync, partition)->stamp;
    SCRATCH struct crdt_object object;
    SCRATCH struct crdt_order order;

    if (crdt_object_decode(blob_slice(row->value), &object) != STATUS_OK)
        crdt_object_clear(&object);
    crdt_order_open(&object, &order);
    if (order.version <= 1 && collected > order.forgotten)
        order.forgotten = collected;
    order.previous = row->last.previous;
    order.creator = order.previous.actor == 0 ? row->last.writer : 0;
    order.revision = row->key.now.value.stamp;
    order.time = row->key.now.time;
    node_order_date(node, &order);
    return node_log_value_row(&row->key.now, body, &order, version);
}

struct blob *node_log_current_row(struct node *node, struct log_row *row)
{
    if (!row->current) {
        row->current = checkpoint_encode(node, row, node_log_value_body(node, &row->key.now, NULL),
                                         row->key.version);
        node_log_row_charge(node, row);
    }
    return row->current;
}

/* Returns a task with the chunks that a new row has created and replaced, or NULL. */
static struct node_task *checkpoint_detach(struct node *node, struct node_task *round,
                                           struct slice before, struct slice row)
{
    SCRATCH struct crdt_object old, new;
    struct node_task *holder = NULL;

    if (crdt_object_decode(before, &old) != STATUS_OK)
        crdt_object_clear(&old);
    if (crdt_object_decode(row, &new) != STATUS_OK)
        ensure_unreachable();
    node_chunks_compare(node, round, &old, &new);
    if (!node_chunks_detach(node, round, &holder)) /* there are no new ones */
        node_orphans_possible(node, round->hash_prefix);
    node_chunks_free(round);
    return holder;
}

/* Returns whether a collection is too large for a row until its chunks have been read and can be
 * rewritten. That happens when the changes of a large request are replayed. */
static bool checkpoint_awaits_chunks(struct node *node, struct node_log *log, struct log_row *row,
                                     struct node_task *round)
{
    struct value_call call;

    if (node->value_type->encoded_size(row->key.now.open) <= COLD_SIZE_LIMIT)
        return false;
    call = node_value_call(node, 0);
    call.open = &row->key.now.open;
    call.chunks = node_chunks_store(node, round);
    if (node->value_type->load(&call))
        return false;
    node_chunks_prefetch(node, round);
    node_chunks_free(round);
    node_log_row_charge(node, row);
    log->missed = NULL;
    log->chunks_missed_at = node->now;
    return true;
}

/* Watches, expiry events, quotas, the count of keys and reads of one replica all follow the stored
 * rows. */
static bool checkpoint_may_wait(struct node *node, const struct node_log *log)
{
    uint64_t growth = 4 * log_dirty_bytes(log);

    return log->keys != LOG_KEYS_UNKNOWN && !node_reads_one(node, log->ns) &&
           !node_watch_has_namespace(node, log->ns) &&
           !(node_notify_classes(node, log->ns) & NOTIFY_EXPIRED) &&
           node_quota_has_space(node, log->ns, growth) &&
           !node_evict_is_behind(node, log->ns, growth);
}

static struct node_task checkpoint_round(const struct node_log *log, const struct log_row *row)
{
    return (struct node_task){.kind = TASK_ROUND,
                              .op = {.ns = log->ns, .key = log_row_name(row)},
                              .hash_prefix = row->key.hash_prefix,
                              .may_use_reserve = true};
}

/* Encodes the value of a key. `round` gets its new chunks. False: that is not possible yet. */
static bool checkpoint_body(struct node *node, struct node_log *log, struct log_row *row,
                            struct node_task *round, struct slice *body)
{
    bool makes_chunks =
        !row->chunks || node->value_type->encoded_size(row->key.now.open) > KEY_SIZE_LIMIT;

    if (node_tasks_active(node) >= node_tasks_max(node) / 16 * 15 ||
        checkpoint_awaits_chunks(node, log, row, round))
        return false;
    *body = node_log_value_body(node, &row->key.now,
                                makes_chunks ? node_chunks_store(node, round) : NULL);
    return true;
}

/* Adds the history of a key and its row to an entry. Without `body`, that is its current row. */
static void checkpoint_put(struct node *node, struct node_log *log, struct log_row *row,
                           struct node_task *round, const struct slice *body)
{
    bool has_run = row->last.start >= row->last.first_end;
    struct log_write write = {.key = round->op.key,
                              .before = blob_slice(row->value),
                              .writer =
                                  has_run || row->last.previous.actor == 0 ? 0 : row->last.writer};
    uint64_t version = row->key.version;

    if (has_run)
        node_log_run_put(node, log, row);
    if (body) /* garbage collection takes the version of a row for its place in the log */
        version = node_log_version(node, log, version);
    write.row = body ? checkpoint_encode(node, row, *body, version)
                     : blob_take(node_log_current_row(node, row));
    write.chunks = checkpoint_detach(node, round, write.before, blob_slice(write.row));
    effects_hold_blob(node->fx, blob_take(row->value));
    node_log_entry_put(node, log, &write, row->key.now.time != 0);
    if (row->logged > 0)
        node_log_redo_put(log, &(struct log_record){RECORD_CHECKPOINT, write.key, SLICE_NONE});
    node_log_key_clean(node, log, row);
    row->key.version = version;
    row->key.closed = 0;
    blob_drop(&write.row);
    node_log_row_charge(node, row);
    metric_add(&node->metrics, METRIC_LOG_CHECKPOINTS, 1);
}

bool node_log_checkpoint(struct node *node, struct node_log *log, struct log_row *row)
{
    struct node_task round = checkpoint_round(log, row);
    struct slice body;

    if (!checkpoint_body(node, log, row, &round, &body))
        return false;
    checkpoint_put(node, log, row, &round, &body);
    return true;
}

/* Returns whether requests would wait for the chunks of a checkpoint, and nothing for its row. */
static bool checkpoint_may_follow(struct node *node, const struct node_log *log,
                                  const struct log_row *row)
{
    return node->now < log->requested_at + IDLE_US && list_is_empty(&log->barriers) &&
           row->changes.size - row->logged < LARGE_CHANGE_SIZE && checkpoint_may_wait(node, log);
}

bool node_log_checkpoint_soon(struct node *node, struct node_log *log, struct log_row *row)
{
    struct node_task round = checkpoint_round(log, row);
    struct slice body;

    if (row->chunks)
        return checkpoint_may_follow(node, log, row) || node_log_checkpoint(node, log, row);
    if (!checkpoint_body(node, log, row, &round, &body))
        return false;
    if (round.round.chunks && checkpoint_may_follow(node, log, row) &&
        node_log_write_ahead(node, log, row, &round))
        node_log_row_charge(node, row);
    else
        checkpoint_put(node, log, row, &round, &body);
    return true;
}

void node_log_checkpoint_current(struct node *node, struct node_log *log, struct log_row *row)
{
    struct node_task round = checkpoint_round(log, row);

    checkpoint_put(node, log, row, &round, NULL);
}

/* S3 erases single versions, so each version in a bucket needs a row of its own. */
bool node_log_is_overdue(const struct node *node, const struct node_log *log,
                         const struct log_row *row)
{
    return node_bucket_mark(node, log->ns) == BUCKET_YES ||
           row->changes.size > KEY_SIZE_LIMIT + (row->chunks ? AHEAD_SIZE : 0) ||
           blob_slice(row->value).size + row->changes.size > RUN_SIZE_LIMIT ||
           node->value_type->encoded_size(row->key.now.open) > KEY_SIZE_LIMIT;
}

/* --- which keys are due */

/* Returns whether a key has waited long enough. A row that is much larger than its changes waits
 * longer, because history retains the one that it replaces. */
static bool checkpoint_is_old(const struct node *node, const struct log_row *row, bool is_idle)
{
    const struct crdt_value *value = &row->key.now.value;
    uint64_t weight = value->kind == node->value_type->kind ? node->value_type->weight(value->body)
                                                            : value->body.size;
    bool is_cheap = weight <= CHEAP_SIZE + 2 * row->changes.size;

    return (is_cheap && (is_idle || node->now >= row->dirty_at + CHEAP_AGE_US)) ||
           node->now >= row->changed_at + UNCHANGED_US || node->now >= row->dirty_at + AGE_US;
}

/* Returns whether the open entry is the next to be proposed, and has capacity for more rows. */
static bool checkpoint_has_capacity(const struct node_log *log)
{
    const struct log_entry *entry = log_entry_at(&log->queue, log->queue.next);

    return !entry || (!entry->recent && entry->size < LOG_ENTRY_SIZE / 2);
}

/* Returns whether checkpoints lag so far that requests must wait for them. Those of a large request
 * would stall the others for seconds, so they may lag further. */
static bool checkpoint_is_behind(const struct log_redo *redo, const struct log_row *oldest)
{
    return redo->dirty_count > DIRTY_MAX + redo->backlog ||
           oldest->first_page + REDO_SLACK + redo->backlog / ROWS_PER_ENTRY < redo->excess_page;
}

/* Returns how many keys the open entry may take. Every replica installs them before the next
 * commit, so while there are requests, each entry takes only a few. */
static uint32_t checkpoint_share(const struct node *node, const struct node_log *log, bool hurries)
{
    const struct log_redo *redo = &log->redo;

    if (!list_is_empty(&log->barriers) || redo->backlog > 0)
        return redo->unlogged_count + ROWS_PER_BARRIER;
    if (hurries || node->now >= log->requested_at + IDLE_US)
        return redo->unlogged_count + ROWS_PER_ENTRY;
    if (!list_is_empty(&log->queue))
        return redo->unlogged_count / ROWS_ALONG + ROWS_ALONG;
    return node->now >= log->driven_at + RETRY_US ? ROWS_PER_PAUSE : 0;
}

/* Returns false if keys are left for the next entry. */
static bool checkpoint_keys(struct node *node, struct node_log *log, bool scans, bool is_idle)
{
    struct log_redo *redo = &log->redo;
    uint64_t until = !checkpoint_may_wait(node, log)  ? UINT64_MAX
                     : !list_is_empty(&log->barriers) ? log->barrier_page
                                                      : redo->excess_page;
    size_t freed = 0, excess = list_is_empty(&log->cached) ? node_log_memory_excess(node) : 0;
    uint32_t left = checkpoint_share(node, log, until == UINT64_MAX || excess > 0);
    bool has_capacity = true;

    for (struct list *link = redo->dirty.next, *next; link != &redo->dirty; link = next) {
        struct log_row *row = list_entry(link, struct log_row, in_dirty);
        bool is_pressed =
            row->first_page < until || redo->dirty_count > DIRTY_MAX || freed < excess;

        next = link->next;
        if (!is_pressed && !scans)
            break;
        if (!is_pressed && redo->scanned) {
            next = redo->scanned;
            redo->scanned = NULL;
            continue;
        }
        if (!is_pressed && !checkpoint_is_old(node, row, is_idle))
            continue;
        if ((left == 0 || !has_capacity) && !checkpoint_is_behind(redo, row)) {
            redo->scanned = is_pressed ? redo->scanned : link;
            return false;
        }
        freed += row->charged;
        if (excess > 0 || checkpoint_is_behind(redo, row)
                ? !node_log_checkpoint(node, log, row)
                : !node_log_checkpoint_soon(node, log, row))
            return false;
        if (excess > 0)
            node_log_key_close(node, log, row);
        node_log_row_charge(node, row);
        left -= left > 0;
        has_capacity = checkpoint_has_capacity(log);
    }
    return true;
}

/* Passes the barriers whose changes are all in rows to the open entry. */
static void checkpoint_release(struct node *node, struct node_log *log)
{
    list_each_safe (struct node_task, task, &log->barriers, in_load) {
        if (task->coord.next.stamp > node_log_redo_needed(log))
            break;
        list_remove(&task->in_load);
        list_push_back(&node_log_entry_open(node, log, 0)->barriers, &task->in_load);
    }
}

void node_log_checkpoint_due(struct node *node, struct node_log *log)
{
    struct log_redo *redo = &log->redo;
    struct log_entry *entry = log_entry_at(&log->queue, log->queue.next);
    bool is_idle = node->now >= log->changed_at + IDLE_US;
    bool scans = node->now >= log->scan_at || (is_idle && !log->is_idle_scanned);
    struct log_row *row;
    bool is_done;

    if (entry && entry->has_checkpoints) /* it is waiting for its chunks */
        return;
    while ((row = node_log_written_ahead(log)) && node_log_checkpoint(node, log, row))
        ;
    is_done = checkpoint_keys(node, log, scans, is_idle) && !row;
    redo->backlog =
        (uint32_t)instant_min(redo->backlog, redo->dirty_count + redo->unreplayed.count);
    checkpoint_release(node, log);
    if (scans && is_done) {
        log->scan_at = node->now + SCAN_US;
        log->is_idle_scanned = is_idle;
        node_log_replies_trim(node, log);
    }
    if (list_is_empty(&log->queue) && node_log_redo_has_garbage(log))
        (void)node_log_entry_open(node, log, 0);
    if ((entry = log_entry_at(&log->queue, log->queue.next)))
        entry->has_checkpoints = true;
    if (!is_done)
        log->checkpoint_at = node->now + RETRY_US;
    else if (redo->dirty_count > 0 && !log->is_idle_scanned)
        log->checkpoint_at = log->changed_at + IDLE_US;
    else
        log->checkpoint_at = redo->extent.has_work ? log->scan_at : INSTANT_NEVER;
}
