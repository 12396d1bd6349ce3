/* node_read.c: reads that touch the disk: tickets, pages, and the tasks that wait for one cold row.
 * What is asked for here comes back as LOADED, in another step. */
#include "node_core_impl.h"

#define COUNTED_BYTES_MAX (1u << 20) /* of rows in one page */

struct node_read *node_read_start(struct node *node, enum node_read_kind kind,
                                  const struct store_range *range)
{
    bool is_boot = kind == READ_SYS || kind == READ_SCAN;
    struct node_read *read;

    /* The last place is kept for the scan after a reopening: it cannot be refused. */
    if (!is_boot && pool_used(&node->reads) + 1 >= node->reads.capacity)
        return NULL;
    read = pool_take(&node->reads);
    if (!read)
        return NULL;
    read->kind = kind;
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

struct node_read *node_read_counted(struct node *node, enum node_read_kind kind, uint32_t partition,
                                    const struct blob *cursor)
{
    uint8_t bounds[16];
    struct store_range range = node_partition_rows(node, partition, bounds);

    if (cursor)
        range.from = blob_slice(cursor);
    range.bytes_max = COUNTED_BYTES_MAX;
    range.is_passing = true;
    return node_read_start(node, kind, &range);
}

uint64_t node_count_pause(const struct node *node, instant began, const struct event *page)
{
    const uint64_t pause_per_read_time = 3, us_per_byte_max = 2;
    uint64_t bytes = 0;

    if (pool_used(&node->tasks) == 0)
        return 0;
    for (uint32_t i = 0; i < page->loaded.count; i++)
        bytes += page->loaded.rows[i].key.size + page->loaded.rows[i].value.size;
    return instant_min(pause_per_read_time * (node->now - began), us_per_byte_max * bytes);
}

struct prefix_cut node_cut(const struct node *node)
{
    return (struct prefix_cut){.bits = node->founding.partition_bits,
                               .together = node->founding.replicas};
}

void node_read_page(struct node *node, struct node_read *read, const struct store_range *range)
{
    struct effect *effect = effects_push(node->fx, EFFECT_READ);

    read->ticket = (++node->read_ticket << 32) | pool_index(&node->reads, read);
    effect->read.read = read->ticket;
    effect->read.is_point = read->kind == READ_ROW;
    effect->read.range = *range;
    memcpy(effect->read.range.hash_seed, node->founding.hash_seed, HASH_SEED_SIZE);
    effect->read.range.cut = node_cut(node);
    effect->read.range.from = effects_copy(node->fx, range->from);
    effect->read.range.until = effects_copy(node->fx, range->until);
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
    pool_give(&node->reads, read);
}

bool node_row_wait(struct node *node, struct node_task *task, struct slice row_key)
{
    struct node_read *read = map_get(&node->read_by_key, row_key);

    ensure(task->step == STEP_LOAD);
    task->old.headed = 0; /* it gets all of the row */
    if (node_atomic_holds(node, row_key)) {
        list_push_back(&node->atomic_waiters, &task->in_load);
        return true;
    }
    if (!read) {
        struct store_range range = {.family = STORE_OBJ, .from = row_key, .rows_max = 1};

        read = node_read_start(node, READ_ROW, &range);
        if (!read)
            return false;
        read->row_key = blob_keep(row_key);
        if (map_put(&node->read_by_key, row_key, read) != STATUS_OK)
            ensure_unreachable(); /* as many places as reads */
    }
    ensure(read->kind == READ_ROW);
    list_push_back(&read->tasks, &task->in_load);
    return true;
}

struct node_read *node_row_read(const struct node *node, struct slice row_key)
{
    return node->read_by_key.count > 0 ? map_get(&node->read_by_key, row_key) : NULL;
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
