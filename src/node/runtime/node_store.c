/* node_store.c: tickets for reads and writes, and the one way an object reaches the disk. Two rules
 * of visibility: a merge sees what is queued (store_pending), or two writes of one turn would lose
 * each other; a client sees only what is committed, or a crash could take back what it read. */
#include "node_core_impl.h"

#include "txn.h"

enum status node_row_get(struct node *node, struct slice row_key, bool is_merge,
                         struct slice *object)
{
    struct store_pin pin = {0};
    struct blob *known = is_merge ? store_pending_get(node->pending, row_key) : NULL;
    struct slice record = blob_slice(known);
    enum status status;

    *object = SLICE_NONE;
    if (known && known->size == 0)
        return STATUS_MISSING; /* its deletion or its drop is queued */
    known = known ? blob_take(known) : node_cache_get(node, row_key, &record);
    if (known) {
        metric_add(&node->metrics, METRIC_STORE_READ_CACHE, 1);
        effects_hold_blob(node->fx, known);
        return store_record_open(STORE_OBJ, row_key, record, object);
    }
    status = node->ports.store.get(node->ports.store.context, STORE_OBJ, row_key, &pin);
    if (status == STATUS_CORRUPT)
        node_store_damaged(node);
    if (status != STATUS_OK)
        return status;
    effects_hold_pin(node->fx, &node->ports.store, pin);
    metric_add(&node->metrics, METRIC_STORE_READ_CACHE, 1);
    return node_cache_loaded(node, &(struct store_row){.key = row_key, .value = pin.value}, object);
}

bool node_row_decode(const struct store_row *row, struct crdt_object *object)
{
    struct slice body;

    return store_record_open(STORE_OBJ, row->key, row->value, &body) == STATUS_OK &&
           (row->full_size ? crdt_object_decode_head(body, object)
                           : crdt_object_decode(body, object)) == STATUS_OK;
}

/* --- writes */

struct node_write *node_write_start(struct node *node, const struct store_row *rows, uint32_t count)
{
    struct node_write *write = pool_take(&node->writes);

    ensure(rows);
    if (!write)
        return NULL;
    write->ticket = (++node->state.io->write_ticket << 32) | pool_index(&node->writes, write);

    struct effect *effect = effects_push(node->fx, EFFECT_WRITE);

    effect->write.write = write->ticket;
    effect->write.rows = rows;
    effect->write.count = count;
    metric_add(&node->metrics, METRIC_STORE_COMMITS, 1);
    metric_add(&node->metrics, METRIC_STORE_COMMIT_ROWS, count);
    return write;
}

void node_write_rows(struct node *node, const struct store_row *rows, uint32_t count)
{
    if (!node->is_read_only && count > 0 && !node_write_start(node, rows, count))
        node_persist_soon(node); /* again at the next tick */
}

static bool write_is_promise(const struct node_task *task)
{
    return task->kind == TASK_PROMISE ||
           (task->kind == TASK_ROUND && task->round.phase == ROUND_PROMISE);
}

/* Decides how much of the disk's reserve a row may use (docs/internals/storage.md#full-disks).
 * Deletes and what they depend on get the most, or a full cluster could not be emptied. */
static void write_reserve(const struct node_task *task, const struct crdt_object *object,
                          struct store_row *row)
{
    bool is_repair =
        task->kind == TASK_MERGE || task->kind == TASK_REPAIR || task->kind == TASK_QUARANTINE;
    bool has_value = false;

    for (unsigned i = 0; i < object->value_count; i++)
        has_value |= object->values[i].kind != CRDT_TOMBSTONE;
    /* A log cannot continue, even with a delete, before its chosen entry is installed. */
    if (!has_value || write_is_promise(task) || task->kind == TASK_LOG ||
        (task->may_use_reserve && node_op_is_of_log(&task->op))) {
        row->may_use_reserve = true;
        return;
    }
    row->may_use_reserve = is_repair || task->may_use_reserve;
    /* A new version of a strong key may differ from the old one by its metadata. */
    row->adds_data = is_repair || row->replaced == 0 ||
                     row->key.size + row->value.size > row->replaced + META_SIZE_MAX;
}

/* Notes what the commit of `object` will change. write->before is the fingerprint of what the row
 * held, zero for nothing. */
static void write_note(struct node *node, struct node_write *write, const struct node_task *task,
                       struct slice row_key, const struct crdt_object *object)
{
    static const struct hash16 none;

    write->is_object = true;
    write->is_copy = task->kind == TASK_MERGE;
    write->partition = place_partition(node->place, task->hash_prefix);
    write->had_before = memcmp(&write->before, &none, sizeof(none)) != 0;
    write->after = crdt_object_fingerprint(node->founding.hash_seed, row_key, object);
    write->was_dead = task->old.is_dead;
    write->is_dead = crdt_object_is_dead(object, 0);
    write->changes_listing = crdt_order_is_locked(object) ||
                             crdt_object_gone(object) != (write->had_before ? task->old.gone : 1);
    write->gone = crdt_object_gone(object);
    write->had_gone = task->old.gone;
    write->was_volatile = task->old.is_volatile;
    write->is_volatile = node_value_is_volatile(node, object);
    write->was_split = task->old.is_split;
    write->is_split = node_object_has_conflict(object);
    write->bytes = row_key.size + write->record->size;
    write->had_bytes = write->had_before ? row_key.size + STORE_RECORD_HEADER + task->old.size : 0;
    write->has_chunks = task->old.has_chunks;
    write->deletes_root = task->old.is_root && crdt_object_types(object) == 0;
    node_call_hooks(row_queued, node, write, row_key, object);
}

/* Returns whether a key's index row can stay when `object` replaces its row. The index row has the
 * expiry time. In a `together` namespace, it also shows whether the key is locked. */
static bool write_is_indexed(const struct node *node, const struct node_task *task,
                             const struct crdt_object *object, const struct hash16 *before)
{
    static const struct hash16 none;

    return store_name_is_element(task->op.key) ||
           (memcmp(before, &none, sizeof(none)) != 0 &&
            task->old.gone == crdt_object_gone(object) &&
            (task->old.is_locked == crdt_order_is_locked(object) ||
             !node_space_is_together(node, task->op.ns)));
}

/* Tells whether clients see nothing of a write: it is a promise, or a version that leaves the value
 * as the row had it. */
static bool write_is_quiet(const struct node_task *task, const struct crdt_object *object,
                           bool is_queued)
{
    if (write_is_promise(task))
        return true;
    return !is_queued &&
           (task->kind == TASK_ROUND || task->kind == TASK_PUT || task->kind == TASK_LOG) &&
           crdt_order_is_closed(object) && crdt_order_revision(object) == task->old.revision;
}

/* The rows of a write of an object: its own, the row of the key index unless that is up to date,
 * and the entries of secondary indexes. */
struct write_rows {
    struct store_row *all, own[2];
    uint32_t count, own_count;
    uint8_t index[STORE_INDEX_SIZE];
    /* The row of the index has a time even if the key never expires. A sequencer lists keys from
     * the index alone, and cannot rely on an empty value, which repairs write for any key.
     * A locked key gets an empty value for that reason. */
    bool is_explicit;
};

/* Finds the number of rows. It reads the old object, so the new one must not be queued yet. */
static void write_count(struct node *node, struct slice row_key, struct slice object,
                        bool is_indexed, struct write_rows *out)
{
    struct slice ns;

    out->is_explicit = !is_indexed && node->classes != 0 && node_row_namespace(row_key, &ns) &&
                       node_space_is_together(node, ns);
    out->count = 0;
    out->own_count = is_indexed ? 1 : 2;
    out->all = node->above->index_rows(node, row_key, object, out->own_count, &out->count);
    out->all = out->all ? out->all : out->own;
    out->count += out->own_count;
}

/* Fills in the rows of such a write. */
static void write_rows(const struct node_write *write, const struct node_task *task,
                       struct slice row_key, const struct crdt_object *object,
                       struct write_rows *out)
{
    struct store_row *rows = out->all;

    rows[0] = (struct store_row){.family = STORE_OBJ,
                                 .is_dependent = write->is_dependent,
                                 .replaced = (uint32_t)write->had_bytes,
                                 .key = row_key,
                                 .value = blob_slice(write->record),
                                 .blob = write->record};
    /* Chunks of files are purged all the time. A user's purge also reaches the file's own row. */
    rows[0].is_purge =
        crdt_object_is_purged(object) && !slice_has_prefix(task->op.key, slice_text(FILE_RESERVED));
    write_reserve(task, object, &rows[0]);
    if (out->own_count > 1) {
        uint64_t gone = crdt_object_gone(object);

        if (gone == UINT64_MAX && out->is_explicit && !crdt_order_is_locked(object))
            gone--;
        rows[1] = (struct store_row){.family = STORE_IDX, .key = store_key_listed(row_key)};
        rows[1].value = store_index_value(rows[1].key, gone, out->index);
    }
    for (uint32_t i = 1; i < out->count; i++)
        rows[i].may_use_reserve = rows[0].may_use_reserve;
}

enum status node_write_row(struct node *node, struct node_task *task, struct slice bytes,
                           const struct crdt_object *object, const struct hash16 *before)
{
    SCRATCH uint8_t key[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_task_key(task, key);
    struct write_rows *out = effects_alloc(node->fx, sizeof(*out));

    if (node->is_read_only || node->phase != NODE_OPEN)
        return STATUS_READ_ONLY;
    if (node_row_is_misplaced(node, row_key))
        return STATUS_LAYOUT; /* its namespace changed while it waited */

    struct blob *record = store_record_write(STORE_OBJ, row_key, bytes);
    /* What is queued may still be refused, and its index row with it. */
    bool is_queued = store_pending_get(node->pending, row_key) != NULL;
    bool is_indexed = write_is_indexed(node, task, object, before) &&
                      (store_name_is_element(task->op.key) || !is_queued);
    const struct node_write *ahead = is_queued ? node_row_write(node, row_key) : NULL;
    struct node_write *write;

    write_count(node, row_key, bytes, is_indexed, out);
    write = record ? node_write_start(node, out->all, out->count) : NULL;
    if (!write) {
        blob_drop(&record);
        return STATUS_OVERLOAD;
    }
    write->is_dependent = ahead && (ahead->is_joined || ahead->is_dependent);
    write->row_key = blob_keep(row_key);
    if (store_pending_put(node->pending, write->row_key, record, write->ticket) != STATUS_OK)
        ensure_unreachable(); /* as many places as writes */
    effects_hold_blob(node->fx, record);
    write->record = blob_take(record);
    write->task = task->id;
    write->is_quiet = write_is_quiet(task, object, is_queued);
    write->before = *before;
    row_key = blob_slice(write->row_key);
    write_note(node, write, task, row_key, object);
    effects_hold_blob(node->fx, blob_take(write->row_key));
    write_rows(write, task, row_key, object, out);
    node_journal_write(node, write, row_key);
    return STATUS_OK;
}

enum status node_write_object(struct node *node, struct node_task *task, struct slice bytes,
                              const struct crdt_object *object, const struct hash16 *before)
{
    uint32_t first = node->fx->count;
    enum status retained = task->old.retained && !write_is_promise(task)
                               ? node_retain(node, task, bytes, object)
                               : STATUS_NOT_MODIFIED;
    enum status status = retained == STATUS_OK || retained == STATUS_NOT_MODIFIED
                             ? node_write_row(node, task, bytes, object, before)
                             : retained;

    if (node->history.newest && !write_is_promise(task))
        node_retain_written(node, task, status == STATUS_OK ? object : NULL, retained == STATUS_OK);
    task->old.retained = NULL;
    if (retained == STATUS_OK && status == STATUS_OK)
        node_atomic_join(node, first);
    return status;
}

void node_row_stored(struct node *node, struct node_write *done, struct slice row_key,
                     enum status status)
{
    node_row_changed(node, row_key);
    if (status == STATUS_OK)
        node_cache_stored(node, row_key, done->is_copy ? NULL : done->record);
    store_pending_end(node->pending, row_key, done->ticket);
    node_call_hooks(row_stored, node, done, row_key, status);
    blob_drop(&done->row_key);
    blob_drop(&done->record);
}

enum status node_write_now(struct node *node, const struct node_task *task, struct slice row_key,
                           const struct crdt_object *object, const struct hash16 *before)
{
    const struct store *store = &node->ports.store;
    struct writer out;
    struct node_write write = {.before = *before,
                               .record = store_record_new(crdt_object_size(object), &out)};
    struct write_rows rows;
    enum status status;

    ensure(store->is_immediate);
    if (!write.record)
        return STATUS_OVERLOAD;
    if (crdt_object_encode(object, &out) != STATUS_OK)
        ensure_unreachable();
    store_record_seal(STORE_OBJ, row_key, write.record);
    write_count(node, row_key, writer_done(&out), write_is_indexed(node, task, object, before),
                &rows);
    write_note(node, &write, task, row_key, object);
    write_rows(&write, task, row_key, object, &rows);
    status = store->apply(store->context, rows.all, rows.count);
    if (status != STATUS_OK) {
        blob_drop(&write.record);
        return status;
    }
    metric_add(&node->metrics, METRIC_STORE_COMMITS, 1);
    metric_add(&node->metrics, METRIC_STORE_COMMIT_ROWS, rows.count);
    node_row_stored(node, &write, row_key, STATUS_OK);
    return STATUS_OK;
}

void node_row_changed(struct node *node, struct slice row_key)
{
    struct node_read *read = node_row_read(node, row_key);

    if (read)
        read->is_stale = true;
    node_retain_changed(node, row_key);
}

void node_store_reopen(struct node *node)
{
    node->is_read_only = true;
    if (!node->state.io->is_reopening && pool_used(&node->writes) == 0) {
        node->state.io->is_reopening = true;
        effects_push(node->fx, EFFECT_REOPEN);
    }
}

struct node_write *node_write_next(struct node *node, uint64_t write_ticket, struct slice row_key)
{
    struct node_write *next = NULL;

    pool_each (struct node_write, write, &node->writes)
        if (write->ticket > write_ticket && write->is_object &&
            slice_equal(blob_slice(write->row_key), row_key) &&
            (!next || write->ticket < next->ticket))
            next = write;
    return next;
}

static void write_probe(struct node *node, const struct store_row *row, bool is_repair)
{
    struct store_row *again = effects_alloc(node->fx, sizeof(*again));
    struct node_write *write = node->is_read_only ? NULL : node_write_start(node, again, 1);

    *again = *row;
    again->may_use_reserve = again->adds_data = is_repair;
    if (write)
        write->partition = is_repair ? NODE_TRIAL_RESERVE : NODE_TRIAL;
}

void node_full_try(struct node *node, const struct store_row *row)
{
    ensure(row->family == STORE_SYS);
    if (node->is_full)
        write_probe(node, row, true);
    write_probe(node, row, false);
}

bool node_object_is_split(const struct crdt_object *object)
{
    unsigned count = 0;

    for (uint16_t i = 0; i < object->value_count; i++)
        count +=
            object->values[i].kind == CRDT_VALUE && !node_version_is_intact(&object->values[i]);
    return count > 1;
}

bool node_object_has_conflict(const struct crdt_object *object)
{
    unsigned types = crdt_object_types(object);

    return (types & (types - 1)) != 0 || node_object_is_split(object);
}

uint64_t node_last_write(const struct node *node)
{
    return node->state.io->write_ticket;
}

void node_store_opened(struct node *node)
{
    node->is_read_only = node->state.io->is_reopening = node->state.io->damage.is_found = false;
    node_cache_clear(node);
    node_reads_outdate(node);
}

static bool io_open(struct node *node)
{
    struct node_io *io = node->state.io;
    uint32_t capacity = node_tasks_max(node);

    node->ports.entropy.fill(node->ports.entropy.context, io->map_seed, HASH_SEED_SIZE);
    node_map_init(node, &io->read_by_key, capacity);
    node->pending = store_pending_new(capacity + GC_ROUNDS_MAX * GC_CHUNK_ROWS);
    return node->pending && node_cache_open(node, bytes_load_u64(io->map_seed)) &&
           pool_init(&node->writes, sizeof(struct node_write), capacity) == STATUS_OK &&
           pool_init(&io->reads, sizeof(struct node_read), capacity) == STATUS_OK;
}

static void io_close(struct node *node)
{
    struct node_io *io = node->state.io;

    for (uint32_t i = 0; i < io->reads.capacity; i++) {
        struct node_write *write = pool_at(&node->writes, i);
        struct node_read *read = pool_at(&io->reads, i);

        blob_drop(&write->row_key);
        blob_drop(&write->record);
        list_init(&read->tasks);
        if (read->ticket != 0)
            node_read_end(node, read);
    }
    node->value_type->free_cache(io->value_cache);
    store_pending_delete(node->pending);
    node_cache_close(node);
    map_close(&io->read_by_key);
    pool_close(&node->writes);
    pool_close(&io->reads);
}

void node_persist_row(struct node *node, struct store_row *row, struct slice key, struct slice body)
{
    struct blob *record = store_record_write(STORE_SYS, key, body);

    ensure(record);
    effects_hold_blob(node->fx, record);
    *row = (struct store_row){.family = STORE_SYS,
                              .may_use_reserve = true,
                              .key = effects_copy(node->fx, key),
                              .value = blob_slice(record)};
}

void node_persist_soon(struct node *node)
{
    node->state.persist->is_dirty = true;
}

/* --- damage the engine itself finds. A row that fails our own checksum has a name and
 * can be repaired alone (node_quarantine.c); a block that fails the engine's is a hole in the
 * store. */

bool node_store_damaged(struct node *node)
{
    if (node->state.io->damage.is_found)
        return true;
    if (node->now >= node->state.io->damage.at + INSTANT_S(STORE_REPLACE_PERIOD_S))
        node->state.io->damage.count = 0;
    if (node->state.io->damage.count == STORE_REPLACE_MAX)
        return false;
    node->state.io->damage.count++;
    node->state.io->damage.is_found = true;
    node->state.io->damage.at = node->now;
    metric_add(&node->metrics, METRIC_STORE_CORRUPT, 1);
    metric_add(&node->metrics, METRIC_INCIDENTS, 1);
    node_trace(node, TRACE_STORE_DAMAGED, 0, 0, 0);
    node_store_reopen(node);
    return true;
}

const struct node_subsystem node_io_subsystem = {
    .state_size = sizeof(struct node_io), .open = io_open, .close = io_close};
