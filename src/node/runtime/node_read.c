/* node_read.c: reads that touch the disk: tickets, pages, and the tasks that wait for one cold row.
 * What is asked for here comes back as LOADED, in another step. */
#include "node_core_impl.h"

/* The tasks that may not need the body try the cache, which now has the head. */
static void row_head_loaded(struct node *node, struct node_read *read)
{
    list_drain (struct node_task, task, &read->tasks, in_load) {
        task->old.needs_body = true;
        if (task->old.awaits_head)
            node_task_load(node, task);
        else if (!node_row_wait(node, task, blob_slice(read->row_key)))
            node_task_loaded(node, task, blob_slice(read->row_key), STATUS_OVERLOAD, SLICE_NONE);
    }
}

static void row_loaded(struct node *node, struct node_read *read, const struct event *event)
{
    struct slice row_key = blob_slice(read->row_key), object = SLICE_NONE;
    enum status status = event->loaded.status;

    ensure(read->row_key);
    if (read->is_stale) { /* a write of this row was committed while it was being read */
        read->is_stale = false;
        node_read_page(node, read,
                       &(struct store_range){.family = STORE_OBJ, .from = row_key, .rows_max = 1});
        return;
    }
    if ((status == STATUS_OK || status == STATUS_END) && event->loaded.count > 0) {
        struct store_row row = event->loaded.rows[0];

        row.blob = row.blob ? blob_take(row.blob) : blob_keep(row.value);
        row.value = blob_slice(row.blob);
        effects_hold_blob(node->fx, row.blob);
        status = node_cache_loaded(node, &row, &object);
    } else if (status == STATUS_OK || status == STATUS_END) {
        status = STATUS_MISSING;
    }
    map_remove(&node->state.io->read_by_key, row_key);
    if (status == STATUS_OK && event->loaded.rows->full_size)
        row_head_loaded(node, read);
    list_drain (struct node_task, task, &read->tasks, in_load)
        node_task_loaded(node, task, row_key, status, object);
    node_read_end(node, read);
}

void node_loaded(struct node *node, const struct event *event)
{
    struct node_read *read = pool_at(&node->state.io->reads, (uint32_t)event->loaded.read);

    if (!read || read->ticket != event->loaded.read)
        return;
    if (event->loaded.status == STATUS_CORRUPT)
        node_store_damaged(node);
    read->loaded(node, read, event);
}

void node_reads_outdate(struct node *node)
{
    const struct map_entry *at = NULL;
    void *read;

    while ((at = map_next(&node->state.io->read_by_key, at, NULL, &read)))
        ((struct node_read *)read)->is_stale = true;
}

struct node_read *node_read_start(struct node *node, node_read_loaded *loaded,
                                  const struct store_range *range)
{
    struct node_io *io = node->state.io;
    struct node_read *read;

    /* The last place is kept for the scan after a reopening: it cannot be refused. */
    if (node->phase >= NODE_OPEN && pool_used(&io->reads) + 1 >= io->reads.capacity)
        return NULL;
    read = pool_take(&io->reads);
    if (!read)
        return NULL;
    read->loaded = loaded;
    list_init(&read->tasks);
    node_read_page(node, read, range);
    return read;
}

struct store_range node_partition_rows(const struct node *node, uint32_t partition,
                                       uint8_t bounds[16])
{
    bool has_end = store_key_partition(node->founding.partition_bits, partition, bounds);

    return (struct store_range){.family = STORE_OBJ,
                                .from = slice_of(bounds, 8),
                                .until = has_end ? slice_of(bounds + 8, 8) : SLICE_NONE,
                                .rows_max = SCAN_ROWS_MAX};
}

void node_read_page(struct node *node, struct node_read *read, const struct store_range *range)
{
    struct effect *effect = effects_push(node->fx, EFFECT_READ);

    read->ticket = (++node->state.io->read_ticket << 32) | pool_index(&node->state.io->reads, read);
    effect->read.read = read->ticket;
    effect->read.is_point = read->loaded == row_loaded;
    effect->read.range = *range;
    memcpy(effect->read.range.hash_seed, node->founding.hash_seed, HASH_SEED_SIZE);
    effect->read.range.cut = node_cut(node);
    effect->read.range.from = effects_copy(node->fx, range->from);
    effect->read.range.until = effects_copy(node->fx, range->until);
    effect->read.range.prefixes = effects_copy(node->fx, range->prefixes);
    metric_add(&node->metrics, METRIC_STORE_READ_DISK, 1);
}

void node_read_end(struct node *node, struct node_read *read)
{
    ensure(read->ticket != 0 && list_is_empty(&read->tasks));
    blob_drop(&read->row_key);
    blob_drop(&read->until);
    blob_drop(&read->head_key);
    buffer_close(&read->rows);
    buffer_close(&read->epochs);
    read->ticket = 0;
    pool_give(&node->state.io->reads, read);
}

bool node_row_wait(struct node *node, struct node_task *task, struct slice row_key)
{
    struct node_read *read = map_get(&node->state.io->read_by_key, row_key);

    ensure(task->step == STEP_LOAD);
    task->old.headed = 0; /* it gets all of the row */
    task->old.awaits_head = (task->kind == TASK_GET || task->kind == TASK_PUT) &&
                            !task->old.needs_body && node->history.on_count == 0 &&
                            node->state.io->cache.limit > 0;
    if (!read) {
        struct store_range range = {
            .family = STORE_OBJ, .from = row_key, .rows_max = 1, .is_brief = task->old.awaits_head};

        read = node_read_start(node, row_loaded, &range);
        if (!read)
            return false;
        read->row_key = blob_keep(row_key);
        if (map_put(&node->state.io->read_by_key, row_key, read) != STATUS_OK)
            ensure_unreachable(); /* as many places as reads */
    }
    list_push_back(&read->tasks, &task->in_load);
    return true;
}

struct node_read *node_row_read(const struct node *node, struct slice row_key)
{
    return node->state.io->read_by_key.count > 0 ? map_get(&node->state.io->read_by_key, row_key)
                                                 : NULL;
}

struct blob *node_key_behind(struct slice key)
{
    struct blob *behind = blob_new(key.size + 1);

    ensure(behind);
    if (key.size)
        memcpy(behind->data, key.data, key.size);
    behind->data[key.size] = 0;
    return behind;
}

bool node_reads_are_few(const struct node *node)
{
    return pool_used(&node->state.io->reads) < node->state.io->reads.capacity / 2;
}

struct slice node_key_after(struct node *node, struct slice key)
{
    struct blob *behind = node_key_behind(key);

    effects_hold_blob(node->fx, behind);
    return blob_slice(behind);
}
