/* node_log_rows.c: the sequencer's view of the rows. A row is in memory while an entry that changes
 * it is not installed. Any other row comes from the store if its partition is trusted, and
 * otherwise from a quorum. Such a row is cached briefly, so that its request can run again. */
#include <stdlib.h>

#include "node_log_impl.h"

#define CACHED_US INSTANT_S(2)
#define CACHED_SIZE_MAX (32u << 20)
#define CACHED_ROW_MIN (16u << 10) /* the node's own cache holds smaller rows */
#define LOAD_US INSTANT_S(4)

static struct slice row_key(const struct log_row *row)
{
    return slice_of(row->key, row->key_size);
}

static size_t row_size(const struct log_row *row)
{
    return sizeof(*row) + row->key_size + blob_slice(row->value).size;
}

static struct log_row *row_new(struct node_log *log, struct slice key)
{
    struct log_row *row = calloc(1, sizeof(*row) + key.size);

    ensure(row);
    row->key_size = (uint16_t)key.size;
    memcpy(row->key, key.data, key.size);
    list_init(&row->waiters);
    list_init(&row->in_cached);
    if (map_put(&log->rows, key, row) != STATUS_OK)
        ensure_unreachable();
    return row;
}

static void row_uncache(struct node_log *log, struct log_row *row)
{
    if (!list_is_empty(&row->in_cached))
        log->cached_size -= row_size(row);
    list_remove(&row->in_cached);
}

static void row_cache(const struct node *node, struct node_log *log, struct log_row *row)
{
    row_uncache(log, row);
    row->used = node->now;
    list_push_back(&log->cached, &row->in_cached);
    log->cached_size += row_size(row);
}

static void row_free(struct node_log *log, struct log_row *row)
{
    ensure(row->pins == 0 && list_is_empty(&row->waiters));
    row_uncache(log, row);
    if (log->missed == row)
        log->missed = NULL;
    (void)map_remove(&log->rows, row_key(row));
    blob_drop(&row->value);
    free(row);
}

struct log_row *node_log_row_pin(struct node_log *log, struct slice key)
{
    struct log_row *row = map_get(&log->rows, key);

    ensure(!row || row->value); /* node_log_get has succeeded */
    row = row ? row : row_new(log, key);
    row_uncache(log, row);
    row->pins++;
    return row;
}

void node_log_row_unpin(struct node *node, struct node_log *log, struct log_row *row)
{
    if (--row->pins > 0)
        return;
    if (log->untrusted > 0 || row->value->size >= CACHED_ROW_MIN)
        row_cache(node, log, row);
    else
        row_free(log, row);
}

void node_log_rows_trim(struct node *node, struct node_log *log)
{
    while (!list_is_empty(&log->cached)) {
        struct log_row *row = list_entry(log->cached.next, struct log_row, in_cached);

        if (log->cached_size <= CACHED_SIZE_MAX && node->now < row->used + CACHED_US)
            return;
        row_free(log, row);
    }
}

void node_log_rows_clear(struct node_log *log, struct list *waiters)
{
    void *row;

    while (map_next(&log->rows, NULL, NULL, &row)) {
        list_move_all(waiters, &((struct log_row *)row)->waiters);
        row_free(log, row);
    }
}

/* Starts to load a row, unless too many are being loaded. */
static void row_load(struct node *node, struct node_log *log, uint64_t hash_prefix,
                     struct slice key)
{
    struct op op = {.kind = OP_GET, .ns = log->ns, .key = key};
    struct node_task *task =
        log->loads < node_log_window(node) ? node_task_for(node, TASK_LOG, &op) : NULL;

    if (!task)
        return;
    (void)row_new(log, key);
    log->loads++;
    task->hash_prefix = hash_prefix;
    task->deadline = node->now + LOAD_US;
    *LOG_TASK(task) = (struct task_log){.purpose = LOG_LOAD_ROW, .parent = log->term};
    node_task_load(node, task);
}

bool node_log_get(struct node *node, struct node_log *log, uint64_t hash_prefix, struct slice key,
                  struct slice *value)
{
    struct log_row *row = map_get(&log->rows, key);

    if (!row && node_log_trusts(node, log, hash_prefix)) {
        SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
        struct slice stored = store_key_obj(hash_prefix, log->ns, key, buffer);
        enum status status = node_row_is_quarantined(node, stored)
                                 ? STATUS_CORRUPT
                                 : node_row_get(node, stored, true, value);

        if (status == STATUS_OK || status == STATUS_MISSING)
            return true;
    }
    if (!row) {
        row_load(node, log, hash_prefix, key);
        row = map_get(&log->rows, key);
    }
    if (!row || !row->value) {
        log->missed = row ? row : log->missed;
        return false;
    }
    if (row->pins == 0)
        row_cache(node, log, row);
    effects_hold_blob(node->fx, blob_take(row->value));
    *value = blob_slice(row->value);
    return true;
}

void node_log_await_row(struct node *node, struct node_log *log, struct node_task *task)
{
    /* Without such a row, too many others are being loaded, or its load has failed at once. */
    struct node_outcome outcome = {.status = log->loads > 0 ? STATUS_LAYOUT : STATUS_UNREACHABLE};

    if (log->missed)
        list_push_back(&log->missed->waiters, &task->in_load);
    else
        node_task_call(task, logged, node, task, &outcome);
}

void node_log_row_loaded(struct node *node, struct node_task *task, enum status status,
                         struct slice value)
{
    struct node_log *log = node_log_find(node, task->op.ns);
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
        row->value = blob_keep(value);
        row_cache(node, log, row);
    } else {
        row_free(log, row);
    }
    node_log_resume(node, &waiters,
                    &(struct node_outcome){.status = status == STATUS_OK ? STATUS_COLD : status});
}
