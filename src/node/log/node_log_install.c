/* node_log_install.c: the work of every replica. An acceptor that stores a tail installs its chosen
 * entry at the same time, and acknowledges the tail when both are durable. Each row has a task of
 * its own, and the rows that are in memory share the sync of the tail. */
#include <stdlib.h>

#include "node_log_impl.h"
#include "gc/node_gc.h"

#define READ_US INSTANT_S(4)
#define FOLLOWED_US INSTANT_S(1)
#define FLUSH_US INSTANT_S(5)
#define REDO_TICKS 8u /* a sequencer that is alive empties an idle redo log sooner */

struct log_install {
    struct list in_installs;
    struct node_log *log;
    uint64_t task; /* that writes the tail */
    uint64_t layout;
    uint64_t id, stable; /* of the tail */
    uint64_t version;    /* of the register with it */
    struct blob *entry;  /* the rows */
    struct reader rows;  /* that have no task yet */
    uint32_t in_flight;
    struct list loading;     /* the tasks that have not queued their write yet, by `in_named` */
    enum status status;      /* why a row has failed */
    enum status tail_status; /* COLD: the tail is being written */
    bool is_running;
};

static struct log_install *install_at(struct list *link)
{
    return list_entry(link, struct log_install, in_installs);
}

static struct log_install *install_find(const struct node *node, uint64_t task)
{
    list_each (struct log_install, install, &node->state.logs->installs, in_installs)
        if (install->task == task)
            return install;
    return NULL;
}

bool node_log_is_installing(const struct node *node, const struct node_log *log, uint64_t tail)
{
    list_each (struct log_install, install, &node->state.logs->installs, in_installs)
        if (install->log == log && (tail == 0 || install->id == tail))
            return true;
    return false;
}

static void install_free(struct log_install *install)
{
    list_remove(&install->in_installs);
    blob_drop(&install->entry);
    free(install);
}

/* A row that was written under an earlier layout may have been missed by a peer that copied this
 * one, so it must not count. */
static void install_finish(struct node *node, struct log_install *install)
{
    enum status status = install->tail_status != STATUS_OK ? install->tail_status : install->status;
    struct node_log *log = install->log;
    uint64_t task = install->task, id = install->id, version = install->version;
    struct list *link = node->state.logs->installs.next;

    if (status == STATUS_OK && install->layout != place_layout(node->place))
        status = STATUS_LAYOUT;
    while (install_at(link)->log != log)
        link = link->next;
    if (install_at(link) == install && install->tail_status == STATUS_OK)
        log->stable = install->stable; /* no older entry is still being installed */
    if (status == STATUS_OK) {
        log->accepted_layout = install->layout;
        log->accepted_at = node->now;
    }
    install_free(install);
    node_log_installed(node, log, id, status == STATUS_OK);
    node_task_stored(node, task, status);
    if (status == STATUS_OK)
        node_log_early_accepted(node, log, id, version);
}

static bool install_start_row(struct node *node, struct log_install *install,
                              const struct log_item *item)
{
    struct node_task *task = node_task_new(node, TASK_LOG);

    if (!task)
        return false;
    task->memory = blob_take(install->entry);
    task->op.kind = OP_GET;
    task->op.ns = node_log_row_namespace(install->log, item->key);
    task->op.key = item->key;
    task->op.kv.body = item->bytes;
    task->op.writer = item->writer;
    task->deadline = node->now + READ_US;
    task->may_use_reserve = true;
    *LOG_TASK(task) = (struct task_log){LOG_INSTALL_ROW, install->task, item->version, item->base};
    install->in_flight++;
    list_push_back(&install->loading, &task->in_named);
    node_task_hash(node, task);
    task->gc = node_gc_number(node, task->hash_prefix);
    node_task_load(node, task);
    return true;
}

/* Returns whether a row must wait for an earlier version of its key. With history, an entry may
 * have several, and each is retained when the next one replaces it. */
static bool install_awaits_key(const struct node *node, const struct log_install *install,
                               struct slice key)
{
    if (!node_history_is_on(node, install->log->ns))
        return false;
    list_each (struct node_task, task, &install->loading, in_named)
        if (slice_equal(task->op.key, key))
            return true;
    return false;
}

/* Starts as many rows as allowed. One that finishes at once re-enters this function; the outer loop
 * then continues. */
static void install_run(struct node *node, struct log_install *install)
{
    struct log_item item;

    if (install->is_running)
        return;
    install->is_running = true;
    while (install->status == STATUS_OK && install->in_flight < node_log_window(node)) {
        struct reader rest = install->rows;

        if (!node_log_item_take(&rest, &item)) {
            install->status = rest.is_bad ? STATUS_BAD : STATUS_OK;
            break;
        }
        if (install_awaits_key(node, install, item.key))
            break;
        if (!install_start_row(node, install, &item)) {
            install->status = install->in_flight > 0 ? STATUS_OK : STATUS_OVERLOAD;
            break;
        }
        install->rows = rest;
    }
    install->is_running = false;
    if (install->in_flight == 0 && install->tail_status != STATUS_COLD)
        install_finish(node, install);
}

/* Returns the entries of the tails that the sequencer has skipped. Garbage collection may have
 * dropped the rows of an entry that has left the stored tail, and they must not return. */
static struct slice install_skipped(const struct node *node, const struct node_task *task,
                                    struct slice old)
{
    struct reader in = reader_over(task->kind == TASK_PUT ? task->op.kv.meta : SLICE_NONE);
    uint64_t stable = read_u64(&in);
    struct log_tail tail;

    return !in.is_bad && node_log_tail_open(node, task->op.key, old, &tail) && tail.id != 0 &&
                   tail.stable <= stable
               ? read_slice(&in, reader_left(&in))
               : SLICE_NONE;
}

void node_log_install(struct node *node, const struct node_task *task, struct slice old,
                      struct slice bytes, uint64_t version)
{
    struct slice skipped = install_skipped(node, task, old);
    struct node_log *log = node_log_of(node, task->op.key);
    struct log_install *install = calloc(1, sizeof(*install));
    struct log_tail tail;
    struct writer out;

    ensure(log && install);
    *install = (struct log_install){.log = log,
                                    .task = task->id,
                                    .version = version,
                                    .layout = place_layout(node->place),
                                    .tail_status = STATUS_COLD};
    list_init(&install->loading);
    if (!node_log_tail_open(node, log->ns, bytes, &tail))
        install->status = STATUS_BAD;
    install->id = tail.id;
    install->stable = install->status == STATUS_OK ? tail.stable : 0;
    install->entry = blob_new(skipped.size + tail.chosen.size);
    ensure(install->entry);
    out = writer_over(install->entry->data, install->entry->size);
    write_slice(&out, tail.id != 0 ? skipped : SLICE_NONE);
    write_slice(&out, tail.chosen);
    install->entry->size = out.size;
    install->rows = reader_over(blob_slice(install->entry));
    list_push_back(&node->state.logs->installs, &install->in_installs);
    install_run(node, install);
}

bool node_log_tail_stored(struct node *node, uint64_t task, enum status status)
{
    struct log_install *install = node->state.logs ? install_find(node, task) : NULL;

    if (!install)
        return false;
    install->tail_status = status;
    install_run(node, install);
    return true;
}

void node_log_installs_close(struct node *node)
{
    while (!list_is_empty(&node->state.logs->installs))
        install_free(install_at(node->state.logs->installs.next));
}

/* --- one row */

void node_log_item_done(struct node *node, struct node_task *task, enum status status)
{
    struct log_install *install = install_find(node, LOG_TASK(task)->parent);

    node_retain_stored(node, task, status);
    node_task_end(node, task);
    install->in_flight--;
    if (install->status == STATUS_OK)
        install->status = status;
    install_run(node, install);
}

/* Returns the row that an item makes of `base`, which lasts for this step, or an empty slice. */
static struct slice item_patch(struct node *node, const struct node_task *task, struct slice base)
{
    struct crdt_object *object = &node->object_c;
    struct blob *bare = NULL, *row;

    /* A row from another namespace or an archive may have brought a promise along. */
    if (crdt_object_decode(base, object) == STATUS_OK && object->entry_count > 1 &&
        object->value_count > 0) {
        object->values[0] = object->values[object->value_count - 1];
        object->entries[0] = (struct crdt_entry){
            .actor = CRDT_ORDER_ACTOR, .seen = LOG_TASK(task)->base, .value_count = 1};
        object->entry_count = object->value_count = 1;
        object->gone_count = 0;
        base = blob_slice(bare = node_object_blob(object));
    }
    row = node_log_delta_apply(base, task->op.kv.body);
    blob_drop(&bare);
    if (row)
        effects_hold_blob(node->fx, row);
    return blob_slice(row);
}

/* Returns the row to write, given the one that a quorum has shown. If that is older than the base,
 * most replicas were lost, and the key continues from the latest version that is left. */
static struct slice item_from_quorum(struct node *node, const struct node_task *task)
{
    struct slice shown = blob_slice(task->object);

    if (crdt_object_decode(shown, &node->object_b) != STATUS_OK)
        return SLICE_NONE;
    return crdt_order_version(&node->object_b) == LOG_TASK(task)->base
               ? item_patch(node, task, shown)
               : shown;
}

/* Writes the row of an item, unless that is empty. */
static void item_write(struct node *node, struct node_task *task, struct slice next,
                       const struct hash16 *before)
{
    struct crdt_object *object = &node->object_b;
    enum status status;

    if (next.size == 0 || crdt_object_decode(next, object) != STATUS_OK) {
        node_log_item_done(node, task, next.size == 0 ? STATUS_OK : STATUS_BAD);
        return;
    }
    node_task_go(task, STEP_WRITE);
    status = node_write_object(node, task, next, object, before);
    list_remove(&task->in_named);
    if (status != STATUS_OK)
        node_log_item_done(node, task, status);
    else
        install_run(node, install_find(node, LOG_TASK(task)->parent));
}

/* A retained row never changes, except that a purge replaces it. */
static void item_retain(struct node *node, struct node_task *task, struct slice row_key,
                        struct slice kept, const struct hash16 *before)
{
    if (node->object_a.entry_count > 0) {
        item_write(node, task, kept, before);
        return;
    }
    if (crdt_object_decode(task->op.kv.body, &node->object_b) == STATUS_OK)
        node_policy_count(node, task->op.ns, place_partition(node->place, task->hash_prefix),
                          row_key.size + STORE_RECORD_HEADER + task->op.kv.body.size,
                          crdt_object_stamp_max(&node->object_b));
    item_write(node, task, task->op.kv.body, before);
}

void node_log_item_loaded(struct node *node, struct node_task *task, enum status status,
                          struct slice row)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, buffer);
    struct crdt_object *ours = &node->object_a, *theirs = &node->object_b;
    /* A queued write may still fail, so a task that relies on it waits for one of its own. */
    struct slice kept =
        status == STATUS_OK && store_pending_get(node->pending, row_key) ? row : SLICE_NONE;
    struct slice next = task->op.kv.body;
    struct hash16 before;
    uint64_t version;

    (void)node_coord_found(node, task, row_key, status == STATUS_OK ? &row : NULL, &before);
    version = crdt_order_version(ours);
    if (status != STATUS_OK && status != STATUS_MISSING && status != STATUS_CORRUPT) {
        node_log_item_done(node, task, status);
        return;
    }
    /* A replica that is recovering the partition may still discard it. */
    if (node_lacks_prefix(node, task->hash_prefix) || node_gc_is_purging(node, task->hash_prefix)) {
        node_log_item_done(node, task, STATUS_RECOVERING);
        return;
    }
    if (store_name_is_version(task->op.key)) {
        item_retain(node, task, row_key, kept, &before);
        return;
    }
    if (LOG_TASK(task)->base != 0 && version < LOG_TASK(task)->version) {
        if (version != LOG_TASK(task)->base && !task->object) {
            node_log_read_quorum(node, task, status, row);
            return;
        }
        next = version == LOG_TASK(task)->base ? item_patch(node, task, row)
                                               : item_from_quorum(node, task);
    } else if (LOG_TASK(task)->base != 0) {
        next = row;
    }
    if (crdt_object_decode(next, theirs) != STATUS_OK || (next.size == 0 && !task->object)) {
        node_log_item_done(node, task, STATUS_BAD);
        return;
    }
    if (version > LOG_TASK(task)->version && LOG_TASK(task)->base == 0)
        node_retain_copy(node, task, next, ours);
    item_write(node, task, version >= crdt_order_version(theirs) ? kept : next, &before);
}

/* --- the stored tail */

bool node_log_is_followed(struct node *node, struct slice ns)
{
    const struct node_log *log = node_log_find(node, ns);

    return log && log->accepted_layout == place_layout(node->place) &&
           node->now < log->accepted_at + FOLLOWED_US;
}

bool node_log_keeps(struct node *node, struct slice ns, uint64_t version)
{
    struct node_log *log = node_log_find(node, ns);

    if (log && version > log->kept && version < crdt_stamp_of(node->wall_ms))
        log->kept = version;
    return !log || version > log->stable;
}

static void tail_flushed(struct node *node, struct node_task *barrier,
                         const struct node_outcome *outcome)
{
    (void)outcome; /* the next tick tries again */
    node_log_find(node, barrier->op.ns)->is_flushing = false;
    node_task_end(node, barrier);
}

/* Has the sequencer install its last entry, or makes some owner take over. The versions up to
 * `time` then become stable, even those of rows that came from outside the log. */
static void tail_flush(struct node *node, struct node_log *log, uint64_t time)
{
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_BARRIER,
                    .kv.closes = time,
                    .is_brief = true,
                    .ns = log->ns,
                    .key = slice_text(LOG_ANY_KEY)};
    struct node_task *barrier = node_own_task(node, &op, node->now + FLUSH_US);

    if (!barrier)
        return;
    log->is_flushing = true;
    node_task_child(barrier, tail_flushed, 0, 0);
    node_task_begin(node, barrier);
}

void node_log_tail_loaded(struct node *node, struct node_task *task, enum status status,
                          struct slice row)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    SCRATCH struct crdt_order order;
    struct crdt_object *object = &node->object_a;
    struct node_log *log = node_log_find(node, task->op.key);
    struct slice row_key = node_task_key(task, buffer);
    bool is_busy =
        store_pending_get(node->pending, row_key) || node_log_is_installing(node, log, 0);
    struct log_tail tail;

    log->is_reading = false;
    node_task_end(node, task);
    if (is_busy || (status != STATUS_OK && status != STATUS_MISSING) ||
        crdt_object_decode(status == STATUS_OK ? row : SLICE_NONE, object) != STATUS_OK)
        return;
    node_log_note_register(log, object);
    crdt_order_open(object, &order);
    if (!node_log_tail_open(node, log->ns,
                            object->value_count > 0 ? object->values[0].body : SLICE_NONE, &tail))
        return;
    log->stable = tail.stable;
    log->seen_ticks = tail.id == log->seen_id ? log->seen_ticks + 1 : 0;
    if (log->seen_ticks > 0 && !log->is_flushing &&
        (tail.chosen.size + tail.proposed.size > 0 || log->kept > tail.stable ||
         (tail.redo.has_work && log->seen_ticks >= REDO_TICKS)))
        tail_flush(node, log, log->kept > tail.version ? log->kept : 0);
    log->kept = 0;
    log->seen_id = tail.id;
}

static void tail_load(struct node *node, struct slice ns)
{
    struct op op = {.kind = OP_GET, .ns = slice_text(LOG_NAMESPACE), .key = ns};
    uint64_t prefix = node_key_prefix(node, op.ns, op.key);
    struct node_log *log = place_owns(node->place, place_partition(node->place, prefix), node->self)
                               ? node_log_of(node, ns)
                               : NULL;
    struct node_task *task = log && !log->is_reading ? node_task_for(node, TASK_LOG, &op) : NULL;

    if (!task)
        return;
    log->is_reading = true;
    task->hash_prefix = prefix;
    LOG_TASK(task)->purpose = LOG_LOAD_TAIL;
    node_task_load(node, task);
}

void node_logs_tick(struct node *node)
{
    for (uint32_t i = 0; node->classes != 0 && i < place_spaces_count(node->spaces); i++) {
        const struct space_record *record = place_spaces_at(node->spaces, i);
        struct slice ns = slice_of(record->name, record->name_size);

        if (node_space_is_together(node, ns))
            tail_load(node, ns);
    }
    if (!node->state.logs)
        return;
    list_each_safe (struct node_log, log, &node->state.logs->all, in_logs) {
        node_log_rows_trim(node, log);
        node_log_recount(node, log);
        if (!node_space_is_together(node, log->ns))
            node_log_drop(node, log);
    }
}
