/* node_restore.c: restores the rows of an archive (docs/internals/storage.md#backups). Any peer
 * does this for any row: hash, partition and owners are those of this cluster.
 *
 *   request  rows r1 r2 r3 ...    validated as a whole before the first is written
 *      |---- TASK_ROW r1: quorum read, decide (node_replace.c), quorum write
 *      |---- TASK_ROW r2: a strong key: one Paxos round decides (paxos/node_strong_restore.c)
 *      |---- TASK_ROW r3: an element of a set or map, once all other rows are durable
 *      '---- all durable: OK, with the rows that were left alone; else the first failure
 *
 * node_restore_row.c has the work on each row. */
#include "node_restore_impl.h"
#include "rebalance/node_move.h"
#include "quota/node_quota.h"

#define KEPT_NAMED_MAX 1000u /* differing rows that one answer names */

bool node_restore_is_internal(struct slice ns, struct slice name)
{
    size_t path = store_name_key(name).size + 1;

    return txn_is_record(ns) || (name.size > path && name.data[path] == 0);
}

static bool restore_has_pages(struct node *node, const struct row *row)
{
    struct crdt_object *object = &node->object_b;

    return crdt_object_decode(row->object, object) == STATUS_OK &&
           node_value_has_chunks(node, object);
}

struct row node_restore_row_at(const struct node_task *task, uint32_t offset)
{
    struct reader in = reader_over(
        slice_of(task->op.restore.rows.data + offset, task->op.restore.rows.size - offset));
    struct row row;

    if (row_read(&in, &row) != STATUS_OK)
        ensure_unreachable(); /* the body was validated */
    return row;
}

/* Validates every row. Their timestamps advance the clock. */
static bool restore_is_sound(struct node *node, struct node_task *task)
{
    struct reader in = reader_over(task->op.restore.rows);
    struct slice previous = SLICE_NONE;
    enum status status;
    struct row row;

    while ((status = row_read(&in, &row)) == STATUS_OK) {
        if (crdt_object_decode(row.object, &node->object_b) != STATUS_OK)
            return false;
        node_observe(node, crdt_object_stamp_max(&node->object_b));
        if (crdt_object_types(&node->object_b) == 0)
            continue;
        task->op.restore.has_hidden_rows |=
            crdt_path_conflict(previous, store_name_path(row.name)) > 0;
        previous = store_name_path(row.name);
    }
    return status == STATUS_END;
}

/* Names the rows that differ from the archive and were left alone. The task's object holds their
 * offsets in the body. */
static void restore_show_kept(struct node *node, const struct node_task *task,
                              struct result *result)
{
    uint32_t count = RESTORE(task)->kept < KEPT_NAMED_MAX ? RESTORE(task)->kept : KEPT_NAMED_MAX;
    struct result_item *items = effects_alloc(node->fx, count * sizeof(*items) + 1);

    for (uint32_t i = 0; i < count; i++) {
        struct row row =
            node_restore_row_at(task, (uint32_t)bytes_load_u64(task->object->data + 8 * i));

        items[i] = (struct result_item){.ns = effects_copy(node->fx, row.ns),
                                        .key = effects_copy(node->fx, row.name)};
    }
    result->restore.kept_count = RESTORE(task)->kept;
    result->restore.items = items;
    result->restore.item_count = count;
}

/* Tells the client when nothing is in work and nothing will be. */
static void restore_settle(struct node *node, struct node_task *task)
{
    struct node_outcome outcome = {.status = RESTORE(task)->status};
    uint32_t rows = RESTORE(task)->rows, known = RESTORE(task)->known;

    if (RESTORE(task)->open > 0) /* restore_fill has started a row if any is left */
        return;
    if (!task->is_cancelled) {
        struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

        node_quota_show(node, task->op.ns, result);
        result->restore.row_count = rows;
        result->restore.known_count = known;
        restore_show_kept(node, task, result);
    }
    node_task_end(node, task);
}

/* How many rows may be in work: they take a task here and one where they are stored, and clients
 * go on. */
static uint32_t restore_room(const struct node *node)
{
    uint32_t share = node->config.operations_max / 4;

    return share == 0 ? 1 : share < RESTORE_ROWS_MAX ? share : RESTORE_ROWS_MAX;
}

/* Moves to the next row of the present pass. False: none is left, or the first pass is unfinished.
 */
static bool restore_next_row(struct node *node, struct node_task *task, struct row *row)
{
    for (;; RESTORE(task)->used += (uint32_t)row_size(row)) {
        if (RESTORE(task)->used == task->op.restore.rows.size) {
            if (RESTORE(task)->is_at_elements || RESTORE(task)->open > 0 ||
                RESTORE(task)->used == 0)
                return false;
            RESTORE(task)->is_at_elements = true;
            RESTORE(task)->used = 0;
        }
        *row = node_restore_row_at(task, RESTORE(task)->used);
        if ((node_row_collection(row->name) != 0) == RESTORE(task)->is_at_elements)
            return true;
        if (RESTORE(task)->is_at_elements)
            node_restore_note_root(node, task, row);
    }
}

/* Starts rows while there is room for them. */
static void restore_fill(struct node *node, struct node_task *task)
{
    struct row row;

    ensure(task->op.kind == OP_RESTORE && !RESTORE(task)->is_filling);
    RESTORE(task)->is_filling = true;
    while (RESTORE(task)->status == STATUS_OK && RESTORE(task)->open < restore_room(node) &&
           restore_next_row(node, task, &row)) {
        struct op op = {.kind = OP_RESTORE, .consistency = task->op.consistency};
        struct node_task *child;

        if (RESTORE(task)->open > 0 && restore_has_pages(node, &row))
            break; /* its chunks come before it, and must be durable first */
        op.restore.replace_id =
            node_restore_is_internal(row.ns, row.name) ? 0 : task->op.restore.replace_id;
        op.restore.is_foreign = task->op.restore.is_foreign;
        op.writer = task->op.writer;
        op.ns = row.ns;
        op.key = node_restore_name(node, &row);
        child = node_replica_task(node, TASK_ROW, &op, row.object);
        if (!child) {
            if (RESTORE(task)->open == 0) /* else those in work make room */
                RESTORE(task)->status = STATUS_OVERLOAD;
            break;
        }
        RESTORE_ROW(child)->needs_root = node_restore_needs_root(node, task, &row);
        child->request = RESTORE(task)->used;
        RESTORE(task)->used += (uint32_t)row_size(&row);
        RESTORE(task)->open++;
        child->origin = task->id;
        child->deadline = task->deadline;
        node_task_begin(node, child);
    }
    RESTORE(task)->is_filling = false;
}

/* Tells whether a row has no place in a namespace with one order: rounds would take what was not
 * agreed on for nothing. A record of a repeated write (node_idempotency.c) has. */
static bool restore_is_foreign(struct node *node, const struct row *row)
{
    if (row->name.size > store_name_key(row->name).size + 1 && node_row_collection(row->name) == 0)
        return false;
    return crdt_object_decode(row->object, &node->object_b) == STATUS_OK &&
           !crdt_order_is_closed(&node->object_b) &&
           !crdt_object_is_dead(&node->object_b, node_wall_ms(node));
}

/* Refuses all rows if a strong namespace cannot take one of them, and names that key. */
static bool restore_is_refused(struct node *node, struct node_task *task)
{
    const struct node_outcome outcome = {.status = STATUS_ONE_ORDER, .outcome = OUTCOME_NOT_STORED};
    struct reader in = reader_over(task->op.restore.rows);
    struct row row;

    while (row_read(&in, &row) == STATUS_OK) {
        struct slice key = store_name_key(row.name);
        struct writer out;

        if (!node_space_is_strong(node, row.ns, key) || !restore_is_foreign(node, &row))
            continue;
        out = effects_writer(node->fx, row.ns.size + 1 + key.size);
        write_slice(&out, row.ns);
        write_u8(&out, '/');
        write_slice(&out, key);
        node_reply_client(node, &task->op, task->ticket, &outcome)->restore.refused_key =
            writer_done(&out);
        node_task_end(node, task);
        return true;
    }
    return false;
}

void node_restore_begin(struct node *node, struct node_task *task)
{
    node_task_go(task, STEP_WRITE);
    if (task->op.restore.rows.size > RESTORE_BODY_MAX || !restore_is_sound(node, task)) {
        node_task_fail(node, task, STATUS_BAD);
        return;
    }
    if (node_has_strong(node) && restore_is_refused(node, task))
        return;
    if (!task->object && !(task->object = blob_new(8 * KEPT_NAMED_MAX))) {
        node_task_fail(node, task, STATUS_MEMORY);
        return;
    }
    restore_fill(node, task);
    restore_settle(node, task);
}

/* A row is durable, or failed; the next ones take its place. */
void node_restore_ended(struct node *node, struct node_task *child, enum status status)
{
    struct node_task *task = node_task_find(node, child->origin);
    bool is_known = RESTORE_ROW(child)->is_known, is_kept = RESTORE_ROW(child)->is_kept;
    uint64_t offset = child->request;

    quorum_cancel(node->quorum, child->id);
    if (child->row.is_carried) {
        node_misplaced_ended(node, child, status);
        return;
    }
    node_task_end(node, child);
    if (!task)
        return; /* told already: its time was up */
    ensure(RESTORE(task)->open > 0);
    RESTORE(task)->open--;
    RESTORE(task)->rows += status == STATUS_OK;
    RESTORE(task)->known += status == STATUS_OK && is_known;
    if (is_kept && RESTORE(task)->kept < KEPT_NAMED_MAX)
        bytes_store_u64(task->object->data + 8 * RESTORE(task)->kept, offset);
    RESTORE(task)->kept += is_kept;
    if (status != STATUS_OK && RESTORE(task)->status == STATUS_OK)
        RESTORE(task)->status = status;
    if (RESTORE(task)->is_filling)
        return;
    restore_fill(node, task);
    restore_settle(node, task);
}
