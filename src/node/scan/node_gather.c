/* node_gather.c: a scan that goes on from partition to partition until its page is full. Most
 * partitions hold few rows; asking for each by itself would cost a client one round trip per
 * partition. Those behind each other that the same peers own are asked for at once. Rows wait
 * packed in the task's object. */
#include "node_bulk_impl.h"

#define GATHER_US INSTANT_MS(250) /* then the page is told as it is, so that progress shows */

/* Appends the rows of one partition's page. OK; FULL: there is no room beside what is there;
 * MEMORY; CORRUPT: a name that is none of ours. */
static enum status gather_keep(struct node_task *task, const struct quorum_output *done)
{
    struct reader in = reader_over(done->object);
    struct writer out;

    if (done->item_count == 0)
        return STATUS_OK;
    if (SCAN(task)->used == 0) { /* packed here a row is shorter: its hash stays behind */
        blob_drop(&task->object);
        task->object = blob_new(SCAN_BYTES_MAX + done->object.size);
        if (!task->object)
            return STATUS_MEMORY;
    }
    ensure(SCAN(task)->used <= task->object->size);
    out = writer_over(task->object->data + SCAN(task)->used, task->object->size - SCAN(task)->used);
    for (uint32_t i = 0; i < done->item_count; i++) {
        struct slice row_key = read_slice(&in, read_u16(&in));
        struct row row = {.object = read_slice(&in, read_u32(&in))};

        if (!node_row_split(row_key, &row.ns, &row.name) || row.ns.size == 0)
            return STATUS_CORRUPT;
        row_write(&out, &row);
    }
    if (out.is_full)
        return STATUS_FULL;
    SCAN(task)->used += (uint32_t)out.size;
    return STATUS_OK;
}

/* Lists the rows gathered so far; they live with the effects. */
static struct result_item *gather_items(struct node *node, const struct node_task *task,
                                        uint32_t *count)
{
    struct slice rows = effects_copy(
        node->fx, slice_of(SCAN(task)->used ? task->object->data : NULL, SCAN(task)->used));
    struct reader in = reader_over(rows);
    struct result_item *items;
    struct row row;

    for (*count = 0; row_read(&in, &row) == STATUS_OK; ++*count)
        continue;
    items = effects_alloc(node->fx, *count * sizeof(*items) + 1);
    in = reader_over(rows);
    for (uint32_t i = 0; row_read(&in, &row) == STATUS_OK; i++)
        items[i] = (struct result_item){.key = row.name, .ns = row.ns, .object = row.object};
    return items;
}

/* Tells what was gathered; the next page begins in `partition` behind `next`. */
static void gather_tell(struct node *node, struct node_task *task, uint32_t partition,
                        struct slice next)
{
    struct result_scan page = {.next = effects_copy(node->fx, next),
                               .partition = partition,
                               .partition_count = place_partition_count(node->place)};

    page.items = gather_items(node, task, &page.item_count);
    page.is_truncated = partition < page.partition_count;
    node_scan_reply(node, task, &(struct node_outcome){.page = &page});
}

void node_gather_end(struct node *node, struct node_task *task)
{
    gather_tell(node, task, place_partition_count(node->place), SLICE_NONE);
}

/* Returns the next partition to read. A namespace has rows only in the partitions of its class. */
static uint32_t gather_next(struct node *node, const struct node_task *task)
{
    uint32_t next = place_partition_next(node->place, SCAN(task)->last);
    uint32_t end = place_partition_count(node->place);
    unsigned class, wanted;

    if (next == end || task->op.ns.size == 0 || task->op.scan.is_degraded_only)
        return next;
    class = place_partition_class(node->place, next);
    wanted = node_class(node, task->op.ns);
    return class == wanted ? next : class < wanted ? place_class_first(node->place, wanted) : end;
}

/* A page of the present partition has come. */
void node_gather(struct node *node, struct node_task *task, const struct quorum_output *done)
{
    enum status status = gather_keep(task, done);
    uint32_t next = gather_next(node, task);

    ensure(task->op.kind == OP_SCAN && task->op.scan.is_onward);
    if (status == STATUS_FULL) {
        gather_tell(node, task, task->op.scan.partition, task->op.scan.after);
    } else if (status != STATUS_OK) {
        node_task_fail(node, task, status);
    } else if (done->is_truncated) {
        gather_tell(node, task, place_partition(node->place, bytes_load_u64(done->reach.data)),
                    done->reach);
    } else if (next == place_partition_count(node->place) ||
               SCAN(task)->used >= SCAN_BYTES_MAX / 2 || node->now - task->started >= GATHER_US ||
               task->is_cancelled) {
        gather_tell(node, task, next, SLICE_NONE);
    } else {
        node_task_number(node, task); /* a late answer about this one is none about the next */
        task->op.scan.partition = next;
        task->op.scan.after = SLICE_NONE;
        node_scan_begin(node, task);
    }
}
