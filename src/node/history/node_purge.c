/* node_purge.c: removes a key with its history, or the contents of one version.
 *
 * A purge deletes all rows of the key: the head, its elements and chunks, and their versions. Its
 * tombstones are marked, so replicas do not retain what they replace. It needs all replicas,
 * because one that is down would keep its copy, and ends after a pass in which they all show
 * nothing else. The first row is deleted alone: it is the head, which would otherwise link to
 * versions that are gone if the purge failed.
 *
 * An erased version keeps its row, whose name links the versions before and after it. */
#include "node_past_impl.h"
#include "log/node_log.h"

#define PASS_PAUSE_US INSTANT_MS(10)
#define PAUSE_DOUBLINGS 6u

static void purge_run(struct node *node, struct node_task *task);

static bool purge_is_erase(const struct op *op)
{
    return op->purge.version.actor != 0;
}

/* Returns whether a retained row is the version to erase. A run has several, which were written
 * before the namespace became a bucket, and cannot lose one of them. */
static bool purge_erases(struct node *node, struct node_task *task, const struct version *version)
{
    struct log_run_query query = {task->op.purge.version, UINT64_MAX, 1, true};
    uint32_t count;

    if (version->run.size == 0)
        return version->revision == query.last.actor;
    (void)node_log_run_versions(node, version, &query, &count);
    if (count > 0)
        task->past->status = STATUS_UNSUPPORTED;
    return false;
}

/* Returns whether a scanned row still has to be overwritten. */
static bool purge_wants(struct node *node, struct node_task *task, const struct result_item *item)
{
    const struct op *op = &task->op;
    struct crdt_object *row = &node->object_a;
    struct version version;

    if (purge_is_erase(op))
        return node_version_open(node, item, row, &version) && purge_erases(node, task, &version) &&
               (!version.is_erased || item->is_apart);
    if (crdt_object_decode(item->object, row) == STATUS_OK &&
        (crdt_object_is_purged(row) ||
         (crdt_object_is_dead(row, 0) && crdt_object_has_removal(row)) ||
         (crdt_order_is_closed(row) && crdt_order_revision(row) == 0)))
        return item->is_apart;
    task->pauses = 0; /* a client may be writing the key, and the next pass must not wait for it */
    return true;
}

static void purge_heard(struct node *node, struct node_task *child,
                        const struct node_outcome *outcome)
{
    struct node_task *task = node_past_parent(node, child, outcome);
    const struct result_scan *page = outcome->status == STATUS_OK ? outcome->page : NULL;

    for (uint32_t i = 0; task && page && i < page->item_count; i++) {
        struct slice name = page->items[i].key;
        uint8_t size[2] = {(uint8_t)(name.size >> 8), (uint8_t)name.size};

        if (purge_wants(node, task, &page->items[i]) &&
            (!buffer_append(&task->past->rows, size, 2) ||
             !buffer_append(&task->past->rows, name.data, name.size)))
            task->past->status = STATUS_MEMORY;
    }
    if (task && page) {
        node_past_continue(task->past, page);
        task->past->is_truncated &= !purge_is_erase(&task->op);
    }
    node_task_end(node, child);
    if (task)
        purge_run(node, task);
}

void node_purge_begin(struct node *node, struct node_task *task)
{
    struct op op = node_past_op(task, OP_SCAN);
    uint8_t name[VERSION_NAME_MAX];
    struct past *past = task->past;

    past->rows.size = past->at = 0;
    past->is_truncated = false;
    if (purge_is_erase(&task->op)) {
        op.scan.rows = SCAN_VERSIONS;
        op.scan.after = node_version_prefix(op.key, task->op.purge.version.stamp, name);
        op.scan.limit = PAST_OPEN_MAX;
    } else {
        op.at = 0;
        op.consistency = CONSISTENCY_ALL;
        op.scan.rows = SCAN_WHOLE_KEY;
        op.scan.after = buffer_slice(&past->after);
    }
    node_past_child(node, task, &op, purge_heard, 0);
}

static bool purge_row(struct node *node, struct node_task *task)
{
    struct past *past = task->past;
    struct reader in = {.data = past->rows.data, .size = past->rows.size, .at = past->at};
    struct op op = node_past_op(task, purge_is_erase(&task->op) ? OP_PUT : OP_DELETE);

    if (past->open > 0 && past->count == 1)
        return false;
    op.at = 0;
    op.key = read_slice(&in, read_u16(&in));
    op.kv.ttl_ms = CRDT_EXPIRES_MAX;
    if (op.kind == OP_DELETE) {
        op.consistency = CONSISTENCY_ALL;
        op.kv.is_emptied = true;
        op.kv.expires_ms = CRDT_PURGED;
    }
    past->at = in.at;
    past->count++;
    task->coord.is_created = true;
    node_past_child(node, task, &op, purge_heard, 0);
    return true;
}

/* The pause doubles with each pass that finds only differences between replicas. Otherwise one that
 * lags by more would always differ, and its row would be deleted again and again. */
static uint64_t purge_pause_us(struct node_task *task)
{
    return PASS_PAUSE_US << (task->pauses < PAUSE_DOUBLINGS ? task->pauses++ : PAUSE_DOUBLINGS);
}

static void purge_run(struct node *node, struct node_task *task)
{
    struct past *past = task->past;

    if (!node_past_run(node, task, PAST_OPEN_MAX, purge_row))
        return;
    if (past->is_truncated)
        node_purge_begin(node, task);
    else if (past->count > 0 && !purge_is_erase(&task->op))
        node_task_pause_for(node, task, purge_pause_us(task));
    else
        node_finish(node, task, &(struct node_outcome){.is_unchanged = !task->coord.is_created});
}
