/* node_log_rows.c: the sequencer's view of the rows. A row is in memory while it is dirty, or in an
 * entry that is not installed. Any other row comes from the store if its partition is trusted, and
 * otherwise from a quorum. It then stays in memory for as long as it is in use. */
#include <stdlib.h>

#include "node_log_impl.h"

#define LOAD_WORK                                                                                  \
    1500u /* units (script.h) of reading a row from the store, and writing it later                \
           */
#define CACHED_US INSTANT_S(600)
#define PRESSED_US                                                                                 \
    INSTANT_S(10) /* the same once half of the memory is in use, which other logs may need */
#define MEMORY_DEFAULT (64u << 20)
#define LOAD_US INSTANT_S(4)

struct slice node_log_row_namespace(const struct node_log *log, struct slice name)
{
    return store_name_is_element(name) && !store_name_is_version(name) ? slice_text(LOG_NAMESPACE)
                                                                       : log->ns;
}

struct node_log *node_log_of_row(const struct node *node, struct slice ns, struct slice name)
{
    return node_log_find(node,
                         slice_equal(ns, slice_text(LOG_NAMESPACE)) ? store_name_key(name) : ns);
}

/* --- memory */

static struct log_row *row_new(struct node_log *log, struct slice name)
{
    struct log_row *row = calloc(1, sizeof(*row) + name.size);

    ensure(row);
    row->name_size = (uint16_t)name.size;
    memcpy(row->name, name.data, name.size);
    list_init(&row->waiters);
    list_init(&row->in_cached);
    list_init(&row->in_dirty);
    list_init(&row->in_unlogged);
    buffer_init(&row->changes, SIZE_MAX / 2);
    if (map_put(&log->rows, name, row) != STATUS_OK)
        ensure_unreachable();
    return row;
}

void node_log_row_charge(struct node *node, struct log_row *row)
{
    size_t size = sizeof(*row) + 2u * row->name_size + blob_slice(row->value).size +
                  blob_slice(row->current).size + row->changes.capacity +
                  row->key.now.body.capacity + node->value_type->memory(row->key.now.open);

    node->state.logs->memory += size - row->charged;
    row->charged = size;
}

size_t node_log_memory(const struct node *node)
{
    return node->config.log_memory ? node->config.log_memory : MEMORY_DEFAULT;
}

size_t node_log_memory_excess(const struct node *node)
{
    size_t limit = node_log_memory(node);

    return node->state.logs->memory > limit ? node->state.logs->memory - limit : 0;
}

static void row_cache(const struct node *node, struct node_log *log, struct log_row *row)
{
    list_remove(&row->in_cached);
    row->used = node->now;
    list_push_back(&log->cached, &row->in_cached);
}

void node_log_row_free(struct node *node, struct node_log *log, struct log_row *row)
{
    node_log_key_close(node, log, row);
    ensure(row->pins == 0 && list_is_empty(&row->waiters));
    list_remove(&row->in_cached);
    if (log->missed == row)
        log->missed = NULL;
    (void)map_remove(&log->rows, log_row_name(row));
    node->state.logs->memory -= row->charged;
    blob_drop(&row->value);
    free(row);
}

struct log_row *node_log_row_pin(struct node_log *log, struct slice key)
{
    struct log_row *row = map_get(&log->rows, key);

    ensure(row && row->value); /* it was read in this step */
    list_remove(&row->in_cached);
    row->pins++;
    return row;
}

void node_log_row_unpin(struct node *node, struct node_log *log, struct log_row *row)
{
    if (--row->pins == 0)
        row_cache(node, log, row);
}

void node_log_rows_trim(struct node *node, struct node_log *log)
{
    while (!list_is_empty(&log->cached)) {
        struct log_row *row = list_entry(log->cached.next, struct log_row, in_cached);
        bool is_pressed = node->state.logs->memory > node_log_memory(node) / 2;

        if (node_log_memory_excess(node) == 0 &&
            node->now < row->used + (is_pressed ? PRESSED_US : CACHED_US))
            return;
        node_log_row_free(node, log, row);
    }
}

void node_log_rows_clear(struct node *node, struct node_log *log, struct list *waiters)
{
    void *row;

    while (map_next(&log->rows, NULL, NULL, &row)) {
        list_move_all(waiters, &((struct log_row *)row)->waiters);
        node_log_row_free(node, log, row);
    }
}

/* --- loading */

static void row_set(struct node *node, struct node_log *log, struct log_row *row,
                    struct slice value)
{
    row->value = blob_keep(value);
    row_cache(node, log, row);
    if (log->redo.unreplayed.count > 0 && log->redo.is_read)
        node_log_replay(node, log, row);
    node_log_row_charge(node, row);
}

/* Takes a row from the store, or starts to load it unless too many are being loaded. */
static void row_load(struct node *node, struct node_log *log, struct slice name)
{
    struct op op = {.kind = OP_GET, .ns = node_log_row_namespace(log, name), .key = name};
    uint64_t hash_prefix = node_key_prefix(node, op.ns, name);
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice value, stored = store_key_obj(hash_prefix, op.ns, name, buffer);
    enum status status =
        node_log_trusts(node, log, hash_prefix) && !node_row_is_quarantined(node, stored)
            ? node_row_get(node, stored, true, &value)
            : STATUS_COLD;
    bool is_known = status == STATUS_OK || status == STATUS_MISSING;
    struct node_task *task =
        !is_known && log->loads < node_log_window(node) ? node_task_for(node, TASK_LOG, &op) : NULL;
    struct log_row *row = is_known || task ? row_new(log, name) : NULL;

    if (row)
        row->key.hash_prefix = hash_prefix;
    if (is_known)
        row_set(node, log, row, status == STATUS_OK ? value : SLICE_NONE);
    if (!task)
        return;
    log->loads++;
    task->hash_prefix = hash_prefix;
    task->deadline = node->now + LOAD_US;
    *LOG_TASK(task) = (struct task_log){.purpose = LOG_LOAD_ROW, .parent = log->term};
    node_task_load(node, task);
}

struct log_row *node_log_row(struct node *node, struct node_log *log, struct slice name)
{
    struct log_row *row = map_get(&log->rows, name);

    if (!row) {
        node_log_charge(node, log, LOAD_WORK);
        row_load(node, log, name);
        row = map_get(&log->rows, name);
    }
    if (!row || !row->value) {
        log->missed = row ? row : log->missed;
        return NULL;
    }
    if (row->pins == 0)
        row_cache(node, log, row);
    return row;
}

void node_log_await_row(struct node *node, struct node_log *log, struct node_task *task)
{
    /* Without such a row, chunks or too many rows are being loaded, or a load has failed at once.
     */
    bool is_loading = log->loads > 0 || log->chunks_missed_at == node->now;
    struct node_outcome outcome = {.status = is_loading ? STATUS_LAYOUT : STATUS_UNREACHABLE};

    if (log->missed)
        list_push_back(&log->missed->waiters, &task->in_load);
    else
        node_task_call(task, logged, node, task, &outcome);
}

void node_log_row_loaded(struct node *node, struct node_task *task, enum status status,
                         struct slice value)
{
    struct node_log *log = node_log_of_row(node, task->op.ns, task->op.key);
    struct log_row *row =
        log->term == LOG_TASK(task)->parent ? map_get(&log->rows, task->op.key) : NULL;
    struct list waiters;

    log->loads--;
    node_task_end(node, task);
    if (!row)
        return;
    list_take_all(&waiters, &row->waiters);
    if (log->missed == row)
        log->missed = NULL;
    if (status == STATUS_OK) {
        row_set(node, log, row, value);
    } else {
        log->load_status = status;
        node_log_row_free(node, log, row);
    }
    if (log->hold)
        log->continue_at = node->now;
    if (log->hold || !log->redo.is_read || log->redo.unreplayed.count > 0 ||
        !list_is_empty(&log->barriers))
        node_logs_wake(node, node->now);
    node_log_resume(node, &waiters,
                    &(struct node_outcome){.status = status == STATUS_OK ? STATUS_COLD : status});
}
