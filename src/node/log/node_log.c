/* node_log.c: the sequencer. It commits its entries by running one round at a time on the
 * register that holds the tail.
 *
 *   FOLLOWING --propose the found tail again--> RECOVERING --propose an empty entry--> LEADING
 *       ^-------------- another tail is found, the owners change, or a round fails -------'
 *
 * The round is an ordinary one (node/paxos), whose only request is the `driver` task. Rounds start
 * from the timer, so that all requests of a loop iteration share an entry. */
#include <stdlib.h>

#include "node_log_impl.h"

#define QUEUE_SIZE_MAX (32u << 20) /* bytes of entries, above which requests wait */
#define FLUSH_US INSTANT_MS(20)    /* an idle log installs its last entry after this time */
#define PAUSE_US INSTANT_S(3)      /* as long as the lease of a namespace lock */
#define LATE_US INSTANT_MS(750)    /* a write that takes so long shows an overload */
#define DRIVER_US INSTANT_S(10)
#define FULL_US INSTANT_S(1)
#define CONFLICT_US INSTANT_S(2) /* for which a conflict lengthens the backoff */
#define BACKOFF_DOUBLINGS 9u
#define FIRST_OWNER_US 250u /* at which the backoff of the first owner starts */
#define BACKOFF_MAX_US INSTANT_S(1)

static node_task_done log_round_done;

/* --- the sequencer's state */

static bool log_is_ready(struct node *node, const struct node_log *log)
{
    return node_log_is_leading(node, log) && log->redo.is_read &&
           log->queued_size < QUEUE_SIZE_MAX && !node_log_is_busy(log);
}

enum status node_log_admit(struct node *node, struct node_log *log, struct node_task *task)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;

    if (node_tasks_active(node) > node_tasks_max(node) / 8 * 7)
        return STATUS_OVERLOAD; /* the log needs tasks to finish the others */
    if (node->now < log->paused_until && log->paused_layout == place_layout(node->place) &&
        !op_is_update(&task->op, UPDATE_BARRIER))
        return STATUS_LAYOUT;
    node_coord_request(node, task, &request, owners);
    request.consistency = CONSISTENCY_QUORUM;
    if (!quorum_is_possible(&request))
        return STATUS_UNREACHABLE;
    if (node_op_is_direct(&task->op) && task->coord.adds_data &&
        node_log_awaits_eviction(node, log, task)) {
        list_push_back(&log->waiters, &task->in_load);
        return STATUS_COLD;
    }
    log->requested_at = node->now;
    if (log_is_ready(node, log))
        return STATUS_OK;
    /* A request that was rolled back to wait for a key has already had its turn in this queue. */
    if (node_op_is_direct(&task->op) && task->retry.waits > 0)
        list_push_front(&log->waiters, &task->in_load);
    else
        list_push_back(&log->waiters, &task->in_load);
    if (log->driver == 0 && !node_log_is_busy(log))
        node_logs_wake(node, node->now);
    return STATUS_COLD;
}

void node_log_pause(struct node *node, struct node_log *log)
{
    log->paused_until = node->now + PAUSE_US;
    log->paused_layout = place_layout(node->place);
}

uint64_t node_log_since(const struct node_log *log)
{
    return log->since;
}

uint64_t node_log_keys(const struct node_log *log)
{
    return log->keys;
}

bool node_log_is_full(const struct node *node, const struct node_log *log)
{
    return node->now < log->full_until;
}

/* Discards all that is not installed, and moves the tasks that depend on it to `waiters`. */
static void log_clear(struct node *node, struct node_log *log, struct list *waiters)
{
    struct log_entry *entry;

    node_log_unhold(node, log, waiters);
    log->state = LOG_FOLLOWING;
    log->term++;
    log->fast_count = 0;
    node_log_send_delayed(node, log);
    node_log_distrust(node, log);
    node_log_entry_free(node, log, log->chosen, waiters);
    node_log_entry_free(node, log, log->proposed, waiters);
    while ((entry = log_entry_at(&log->queue, log->queue.next)))
        node_log_entry_free(node, log, entry, waiters);
    while ((entry = log_entry_at(&log->installed, log->installed.next)))
        node_log_entry_free(node, log, entry, waiters);
    node_log_walks_clear(log, waiters);
    list_move_all(waiters, &log->barriers);
    node_chunks_end(node, &log->chunks_ahead, CHUNKS_UNKNOWN);
    node_log_rows_clear(node, log, waiters);
    node_log_recovery_clear(log);
    node_log_redo_clear(log);
    node_log_replies_clear(log);
    log->chosen = log->proposed = NULL;
    log->queued_size = 0;
    log->barrier_page = log->installed_time = 0;
    log->flush_at = log->checkpoint_at = INSTANT_NEVER;
    blob_drop(&log->next);
}

static bool log_is_first_owner(struct node *node, const struct node_log *log)
{
    struct place_owners owners =
        place_owners(node->place, node_partition_of(node, log->ns, slice_text(LOG_ANY_KEY)));

    return place_owners_find(&owners, node->self) == 0;
}

/* Two sequencers depose each other until one is left alone for long enough. That should be the
 * first owner, to which new requests go. A takeover needs several rounds, so the backoff of the
 * others starts at the length of the round that has failed. */
static void log_back_off(struct node *node, struct node_log *log)
{
    uint64_t unit = log_is_first_owner(node, log)
                        ? FIRST_OWNER_US
                        : instant_min(node->now - log->driven_at, BACKOFF_MAX_US) + INSTANT_MS(1);

    if (node->now >= log->resume_at + CONFLICT_US)
        log->conflicts = 0;
    if (log->conflicts < BACKOFF_DOUBLINGS)
        log->conflicts++;
    log->resume_at =
        node->now + prng_below(&node->prng, instant_min(unit << log->conflicts, BACKOFF_MAX_US));
}

static void log_fail(struct node *node, struct node_log *log, enum status status)
{
    struct list waiters;

    list_init(&waiters);
    log->driver = 0; /* a round that is still running is ignored */
    log_clear(node, log, &waiters);
    blob_drop(&log->found);
    list_move_all(&waiters, &log->waiters);
    if (status == STATUS_CONFLICT)
        log_back_off(node, log);
    if (status == STATUS_NO_SPACE)
        log->full_until = node->now + FULL_US;
    node_log_resume(node, &waiters, &(struct node_outcome){.status = status});
}

/* --- proposing */

static bool log_has_rows(const struct log_entry *entry)
{
    return entry && blob_slice(entry->encoded).size > 0;
}

/* Makes a tail propose an entry. Apart from its page, a part leaves the log as it was. */
static void log_describe(struct log_tail *tail, struct log_entry *entry)
{
    entry->encoded = node_log_entry_encode(entry);
    entry->floor = tail->version;
    tail->proposed = blob_slice(entry->encoded);
    if (entry->part.size > 0) {
        tail->redo.next_page = entry->redo.next_page;
        tail->redo.has_work = true;
        return;
    }
    tail->version = entry->version > tail->version ? entry->version : tail->version;
    tail->keys = entry->keys;
    tail->locks = entry->locks;
    tail->redo = entry->redo;
    tail->recent = blob_slice(entry->recent);
}

/* Takes the next entry from the queue, and builds the tail that proposes it. */
static void log_seal(struct node *node, struct node_log *log)
{
    struct slice chosen = log->chosen ? blob_slice(log->chosen->encoded) : SLICE_NONE;
    struct log_entry *entry = log_entry_at(&log->queue, log->queue.next);
    struct log_tail tail = log->last;

    if (entry && !entry->recent) {
        node_log_redo_close(node, log, entry);
        entry = log_entry_at(&log->queue, log->queue.next); /* it may be a part now */
    }
    if (entry && entry->part.size > 0 && entry->puts.size == 0)
        node_log_redo_fill_part(log, entry);
    if (entry && entry->size + chosen.size <= LOG_ENTRY_SIZE_MAX) {
        list_remove(&entry->in_log);
        log->queued_size -= entry->size;
        log->proposed = entry;
        if (!entry->needs_write && node->now < log->flush_at &&
            (list_is_empty(&entry->barriers) || !log->chosen))
            return;
        log_describe(&tail, entry);
    }
    tail.id = prng_next(&node->prng) | 1;
    tail.stable = log->chosen              ? log->chosen->floor
                  : tail.proposed.size > 0 ? log->last.version
                                           : tail.version;
    tail.closed = log->closed;
    tail.chosen = chosen;
    tail.actors = node_log_actors_encode(node, log);
    log->next = node_log_tail_encode(&tail);
    log->next_id = tail.id;
    if (log->chosen)
        log->chosen->installer = tail.id;
}

static bool entry_has_tasks(const struct log_entry *entry)
{
    return entry && (!list_is_empty(&entry->waiters) || !list_is_empty(&entry->barriers));
}

/* Returns whether another peer has begun a takeover, and this one has only checkpoints to write.
 * Each of those would preempt the takeover, which needs several rounds in a row. */
static bool log_gives_way(const struct node_log *log)
{
    if (log->state != LOG_LEADING || log->stored.promised <= log->ballot || log->hold ||
        !list_is_empty(&log->waiters) || !list_is_empty(&log->barriers) ||
        entry_has_tasks(log->chosen))
        return false;
    list_each (const struct log_entry, entry, &log->queue, in_log)
        if (entry_has_tasks(entry))
            return false;
    return true;
}

/* Does the work that precedes a round. Returns OK, COLD if no round is to start, or why the log
 * fails. */
static enum status log_prepare(struct node *node, struct node_log *log)
{
    enum status status = STATUS_OK;
    struct log_entry *entry;

    if (log->state == LOG_FOLLOWING && (list_is_empty(&log->waiters) || node->now < log->resume_at))
        return STATUS_COLD;
    if (!node_space_is_together(node, log->ns) ||
        (log->state != LOG_FOLLOWING && log->placement != node_log_placement(node, log)))
        return STATUS_LAYOUT;
    if (log_gives_way(log) && !log_is_first_owner(node, log))
        return STATUS_CONFLICT;
    if (log->state == LOG_LEADING)
        status = node_log_recover(node, log);
    if (log->redo.is_read && !log->hold)
        node_log_checkpoint_due(node, log);
    entry = log_entry_at(&log->queue, log->queue.next);
    if (status != STATUS_OK || log->state == LOG_FOLLOWING)
        return status;
    if (!entry)
        return node->now < log->flush_at ? STATUS_COLD : STATUS_OK;
    status = node_log_store_chunks(node, entry);
    return status == STATUS_OK && entry->is_undated && node_history_is_on(node, log->ns)
               ? STATUS_LAYOUT
               : status;
}

/* Starts a round on the register, if there is a reason to. */
static void log_drive(struct node *node, struct node_log *log)
{
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_LOG,
                    .kv.once.stamp = 1, /* only so that it counts as a strong write */
                    .is_brief = true,
                    .ns = slice_text(LOG_NAMESPACE),
                    .key = log->ns};
    enum status status = log_prepare(node, log);
    struct node_task *driver;

    if (status != STATUS_OK) {
        if (status != STATUS_COLD)
            log_fail(node, log, status);
        return;
    }
    driver = node_task_for(node, TASK_RECORD, &op);
    if (!driver) {
        log_fail(node, log, STATUS_OVERLOAD);
        return;
    }
    if (log->state != LOG_FOLLOWING)
        log_seal(node, log);
    node_log_try_entry_peer(node, log);
    log->early.version = 0;
    log->driver = driver->id;
    log->driven_at = node->now;
    node_task_hash(node, driver);
    node_task_child(driver, log_round_done, driver->id, 0);
    driver->deadline = node->now + DRIVER_US + 4 * node_transfer_us(blob_slice(log->next).size);
    heap_set(&node->timers, &driver->timer.in_timers, driver->deadline);
    node->above->propose(node, driver);
}

struct slice node_log_propose(struct node *node, struct node_task *round, struct node_task *task,
                              struct slice found)
{
    struct node_log *log = node_log_find(node, task->op.key);
    struct log_tail tail, next = {0};
    bool is_current;

    round->dated = DATED_NOTHING;
    task->coord.adds_data = false;
    task->coord.verdict = !log || log->driver != task->parent                ? STATUS_CONFLICT
                          : !node_log_tail_open(node, log->ns, found, &tail) ? STATUS_CORRUPT
                                                                             : STATUS_OK;
    if (task->coord.verdict != STATUS_OK)
        return SLICE_NONE;
    log->ballot = round->round.is_read_only ? log->ballot : round->round.ballot;
    is_current = !log->found && log->state != LOG_FOLLOWING &&
                 log->placement == node_log_placement(node, log);
    if (log->next && !node_log_tail_decode(blob_slice(log->next), &next))
        ensure_unreachable();
    if (is_current && log->next && tail.id == next.id) /* an earlier attempt has stored it */
        return blob_slice(log->next);
    if (is_current && tail.id == log->last.id) {
        task->coord.adds_data = log->proposed && log->proposed->adds_data;
        round->dated = log->proposed && log->proposed->is_undated ? 0 : DATED_NOTHING;
        return blob_slice(log->next);
    }
    if (tail.id == 0) { /* the first tail; the rows so far are not from the log */
        tail.id = prng_next(&node->prng) | 1;
        tail.stable = tail.version = crdt_clock_next(&node->clock, node->wall_ms, tail.version);
    }
    blob_drop(&log->found);
    log->found = node_log_tail_encode(&tail);
    log->found_placement = node_log_placement(node, log);
    return blob_slice(log->found);
}

/* --- a round has succeeded */

/* Frees the entries that are installed on a majority, once this peer has finished with them. */
static void log_retire(struct node *node, struct node_log *log)
{
    struct log_entry *entry;

    while ((entry = log_entry_at(&log->installed, log->installed.next)) &&
           !node_log_is_installing(node, log, entry->installer)) {
        if (!entry->is_in_store)
            node_log_distrust(node, log);
        node_log_entry_free(node, log, entry, NULL);
    }
    node_log_rows_trim(node, log);
    node_log_recount(node, log);
}

void node_log_installed(struct node *node, struct node_log *log, uint64_t tail, bool is_done)
{
    if (log->chosen && log->chosen->installer == tail)
        log->chosen->is_in_store |= is_done;
    list_each (struct log_entry, entry, &log->installed, in_log)
        if (entry->installer == tail)
            entry->is_in_store |= is_done;
    log_retire(node, log);
}

static void log_note_tail(struct node *node, struct node_log *log, const struct log_tail *tail)
{
    bool is_empty = tail->chosen.size == 0 && tail->proposed.size == 0;

    blob_drop(&log->last_recent);
    log->last_recent = blob_keep(tail->recent);
    log->last = *tail;
    log->last.recent = blob_slice(log->last_recent);
    log->last.chosen = log->last.proposed = log->last.actors = SLICE_NONE;
    log->flush_at = is_empty ? INSTANT_NEVER : node->now + FLUSH_US;
}

/* Continues from a tail of another sequencer, or from before a failure. */
static void log_adopt(struct node *node, struct node_log *log, struct list *deposed)
{
    struct log_tail tail;

    if (!node_log_tail_decode(blob_slice(log->found), &tail))
        ensure_unreachable();
    log_clear(node, log, deposed);
    log_note_tail(node, log, &tail);
    log->state = LOG_RECOVERING;
    log->placement = log->found_placement;
    log->since = node_stamp(node);
    log->version = tail.version;
    log->keys = tail.keys;
    log->locks = tail.locks;
    log->closed = node_history_is_far(node, tail.closed) ? 0 : tail.closed;
    node_history_raise(node, log->closed);
    log->redo.extent = tail.redo;
    log->redo.read_page = log->redo.excess_page = tail.redo.first_page;
    node_log_actors_decode(node, log, tail.actors);
    if (tail.proposed.size > 0) {
        log->chosen = node_log_entry_new(log);
        log->chosen->encoded = blob_keep(tail.proposed);
        log->chosen->floor = tail.stable;
        log->flush_at = node->now;
    }
    blob_drop(&log->found);
    metric_add(&node->metrics, METRIC_LOG_TAKEOVERS, 1);
}

/* Returns whether the log has more work than it can do, given the entry that it has committed. */
static bool log_is_behind(const struct node *node, const struct node_log *log,
                          const struct log_entry *entry)
{
    if (log->queued_size > LOG_ENTRY_SIZE || node_log_is_busy(log) ||
        node->state.logs->stall_us > 0)
        return true;
    return entry && !list_is_empty(&entry->waiters) &&
           node->now >=
               list_entry(entry->waiters.next, struct node_task, in_load)->started + LATE_US;
}

static void log_finish_barriers(struct node_log *log, struct log_entry *entry, struct list *done)
{
    list_each (const struct node_task, task, &entry->barriers, in_load)
        if (task->op.kv.closes > log->installed_time)
            log->installed_time = task->op.kv.closes;
    list_move_all(done, &entry->barriers);
}

/* Advances the entries, and moves the tasks that are finished to `done`. */
static void log_commit(struct node *node, struct node_log *log, struct list *done)
{
    struct log_entry *entry = log->proposed;
    struct log_tail tail;

    if (log->next && node_log_tail_decode(blob_slice(log->next), &tail))
        log_note_tail(node, log, &tail);
    if (log->next && log->chosen) {
        log_finish_barriers(log, log->chosen, done);
        list_push_back(&log->installed, &log->chosen->in_log);
        log->chosen = NULL;
    }
    blob_drop(&log->next);
    log->proposed = NULL;
    metric_add(&node->metrics, METRIC_LOG_ENTRIES, entry && entry->has_changes);
    if (log_is_behind(node, log, entry))
        node_log_keep_alive(node, log);
    if (log_has_rows(entry)) {
        log->chosen = entry;
        list_move_all(done, &entry->waiters);
        node_chunks_end(node, &entry->chunks_stored, CHUNKS_CHOSEN);
        if (!list_is_empty(&entry->barriers))
            log->flush_at = node->now;
    } else if (entry) {
        log_finish_barriers(log, entry, done);
        node_log_entry_free(node, log, entry, done);
    }
    log_retire(node, log);
}

static void log_round_done(struct node *node, struct node_task *driver,
                           const struct node_outcome *outcome)
{
    struct node_log *log = node_log_find(node, driver->op.key);
    bool is_current = log && log->driver == driver->parent;
    struct node_outcome common = {.status = outcome->status};
    struct list tasks;
    bool is_write = is_current && log->next;

    node_task_end(node, driver);
    if (!is_current)
        return;
    if (outcome->status != STATUS_OK) {
        log_fail(node, log, outcome->status == STATUS_NOT_OWNER ? STATUS_LAYOUT : outcome->status);
        return;
    }
    list_init(&tasks);
    log->driver = 0;
    if (log->found) {
        log_adopt(node, log, &tasks);
        /* Checkpoints alone are no reason to depose a sequencer that has requests. */
        if (list_is_empty(&tasks) && list_is_empty(&log->waiters))
            log_clear(node, log, &tasks);
        common.status = STATUS_CONFLICT;
    } else {
        log_commit(node, log, &tasks);
        common = *outcome;
        common.revision = 0;
    }
    if (log->state == LOG_RECOVERING && !log->chosen) {
        log->state = LOG_LEADING;
        node_log_distrust(node, log);
    }
    node_logs_wake(node, node->now);
    node_log_resume(node, &tasks, &common);
    if (is_write && log->state == LOG_LEADING) {
        node_log_note_quorum(node, log, outcome);
        node_log_early_finish(node, log);
    }
    if (log->state == LOG_LEADING && log->redo.is_read && !node_log_is_busy(log))
        node_log_resume(node, &log->waiters, &(struct node_outcome){.status = STATUS_COLD});
}

/* --- the timer */

/* Returns when a log needs the timer, apart from the events that wake it. */
static instant log_deadline(const struct node_log *log)
{
    if (log->driver != 0)
        return log->compare_at;
    if (log->state == LOG_FOLLOWING)
        return list_is_empty(&log->waiters) ? INSTANT_NEVER : log->resume_at;
    if (!list_is_empty(&log->queue))
        return log->compare_at;
    return instant_min(
        instant_min(log->flush_at, log->compare_at),
        instant_min(log->hold ? INSTANT_NEVER : log->checkpoint_at, log->redo.load_at));
}

static void node_logs_expire(struct node *node)
{
    node_logs_note_stall(node);
    node->state.logs->due = INSTANT_NEVER;
    list_each (struct node_log, log, &node->state.logs->all, in_logs) {
        bool continues = node_log_continue(node, log);

        if (log->compare_at <= node->now)
            node_log_compare(node, log);
        if (log->driver == 0)
            log_drive(node, log);
        if (continues && log_is_ready(node, log)) /* only now, or no checkpoint might ever run */
            node_log_resume(node, &log->waiters, &(struct node_outcome){.status = STATUS_COLD});
        if (log->send_at <= node->now)
            node_log_send_delayed(node, log);
        node_logs_wake(node, node_log_break_silence(node, log));
        node_logs_wake(node,
                       instant_min(log_deadline(log), instant_min(log->send_at, log->continue_at)));
    }
}

static void log_free(struct node *node, struct node_log *log)
{
    struct list waiters, *link;

    list_init(&waiters);
    log_clear(node, log, &waiters);
    list_move_all(&waiters, &log->early.held);
    while ((link = list_pop_front(&waiters)))
        ensure(!node->fx); /* only when the node is deleted */
    (void)map_remove(&node->state.logs->by_name, log->ns);
    list_remove(&log->in_logs);
    blob_drop(&log->found);
    blob_drop(&log->last_recent);
    map_close(&log->rows);
    map_close(&log->replies);
    free(log);
}

void node_log_drop(struct node *node, struct node_log *log)
{
    if (log->driver == 0 && !log->hold && log->loads == 0 && !log->is_reading &&
        !log->is_flushing && !log->chosen && list_is_empty(&log->queue) &&
        list_is_empty(&log->waiters) && list_is_empty(&log->barriers) &&
        list_is_empty(&log->early.held) && !node_log_is_installing(node, log, 0))
        log_free(node, log);
}

static void node_logs_close(struct node *node)
{
    if (!node->state.logs)
        return;
    node_log_installs_close(node);
    while (!list_is_empty(&node->state.logs->all))
        log_free(node, list_entry(node->state.logs->all.next, struct node_log, in_logs));
    map_close(&node->state.logs->by_name);
    node_log_packer_close(node->state.logs);
    free(node->state.logs);
    node->state.logs = NULL;
}

/* A log could still install a version of a key, or an older one. */
static bool logs_keep_row(struct node *node, struct slice row_key, const struct crdt_object *object)
{
    uint64_t version = crdt_order_version(object);
    struct slice ns, name;

    if (version <= 1 || !node_row_split(row_key, &ns, &name))
        return false;
    if (slice_equal(ns, slice_text(LOG_NAMESPACE)) && store_name_is_element(name))
        ns = store_name_key(name); /* a page of that namespace's redo log */
    return node_space_is_together(node, ns) && node_log_keeps(node, ns, version);
}

const struct node_subsystem node_logs_subsystem = {.close = node_logs_close,
                                                   .timer = node_logs_expire,
                                                   .tick = node_logs_tick,
                                                   .row_queued = node_log_row_queued,
                                                   .keeps_row = logs_keep_row};
