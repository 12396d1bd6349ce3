/* node_restore.c: rows of an archive come in. Each is merged with whatever its owners hold, durably
 * at W of them, like the write of a coordinator that knows the new state already; no dot is made,
 * so restoring twice changes nothing, and what the cluster knows to be overwritten or deleted stays
 * so. Any peer does this for any row: hash, partition and owners are those of this cluster.
 *
 *   request  rows r1 r2 r3 ...    checked as a whole before the first is written
 *      |---- TASK_ROW r1 --quorum_put--> owners        at most RESTORE_ROWS_MAX at once
 *      |---- TASK_ROW r2 ...
 *      '---- all durable: OK; else why the first one that failed did, when the others have ended
 *
 * Owners may refuse the version of a key with one order as too old. Then a round decides, as about
 * any change of the key (strong/node_strong_edit.c). */
#include "rows.h"
#include "node_request_impl.h"
#include "move/node_move.h"
#include "redis.h"
#include "table.h"
#include "txn.h"

#define PAGES_REPLACE 1u /* the number of every restore, for pages */

/* What transactions keep of their own is merged, also where the rows of users are replaced. */
static uint64_t restore_replaces(const struct node_task *task, const struct row *row)
{
    return txn_is_record(row->ns) ? 0 : task->op.replace;
}

/* A page of a large value is needed if that comes back, however long ago it was deleted here. */
static bool restore_is_page(struct node *node, const struct row *row)
{
    struct crdt_object *page = &node->object_b;

    return redis_page_of_row(row->name) && crdt_object_decode(row->object, page) == STATUS_OK &&
           crdt_object_live_count(page) == 1;
}

/* Makes the page of the archive (object_b) one of now, or scrubbing might take it for left behind
 * before its value has come. Its name stands for its bytes: one that is there (object_a) stays. */
static enum status restore_page(struct node *node)
{
    struct crdt_object *page = &node->object_b;
    struct crdt_value value;
    uint16_t at;

    if (crdt_object_live_count(&node->object_a) > 0 || !crdt_object_winner(page, &at))
        return STATUS_OK;
    value = page->values[at];
    value.stamp =
        crdt_clock_next(&node->clock, node->wall_ms, crdt_object_stamp_max(&node->object_a));
    crdt_object_clear(page);
    return crdt_object_write(page, NULL, PAGES_REPLACE, value.stamp, &value) == STATUS_OK
               ? node_replace(node, PAGES_REPLACE)
               : STATUS_BAD;
}

/* Looks at every row. Stamps of other times move the clock as any peer's do, and no further. */
static bool restore_is_sound(struct node *node, struct slice body)
{
    struct reader in = reader_over(body);
    enum status status;
    struct row row;

    while ((status = row_read(&in, &row)) == STATUS_OK) {
        if (crdt_object_decode(row.object, &node->object_b) != STATUS_OK)
            return false;
        crdt_clock_observe(&node->clock, node->wall_ms, crdt_object_stamp_max(&node->object_b));
    }
    return status == STATUS_END;
}

/* Tells the client when nothing is in work and nothing will be. */
static void restore_settle(struct node *node, struct node_task *task)
{
    struct node_outcome outcome = {.status = task->restore.status};
    uint32_t rows = task->restore.rows, known = task->restore.known;

    if (task->restore.open > 0 ||
        (task->restore.status == STATUS_OK && task->restore.used < (uint32_t)task->op.body.size))
        return;
    if (!task->is_cancelled) {
        struct result *result = node_reply_client(node, &task->op, task->ticket, &outcome);

        result->row_count = rows;
        result->known_count = known;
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

/* Starts rows while there is room for them. */
static void restore_fill(struct node *node, struct node_task *task)
{
    ensure(task->op.kind == OP_RESTORE && !task->restore.is_filling);
    task->restore.is_filling = true;
    while (task->restore.status == STATUS_OK && task->restore.open < restore_room(node) &&
           task->restore.used < task->op.body.size) {
        struct reader in = reader_over(slice_of(task->op.body.data + task->restore.used,
                                                task->op.body.size - task->restore.used));
        struct op op = {.kind = OP_RESTORE, .consistency = task->op.consistency};
        struct node_task *child;
        struct row row;

        if (row_read(&in, &row) != STATUS_OK)
            ensure_unreachable(); /* it was read before */
        op.replace = restore_is_page(node, &row) ? PAGES_REPLACE : restore_replaces(task, &row);
        op.ns = row.ns;
        op.key = row.name;
        child = node_replica_task(node, TASK_ROW, &op, row.object);
        if (!child) {
            if (task->restore.open == 0) /* else those in work make room */
                task->restore.status = STATUS_OVERLOAD;
            break;
        }
        task->restore.used += (uint32_t)row_size(&row);
        task->restore.open++;
        child->origin = task->id;
        child->deadline = task->deadline;
        node_task_begin(node, child);
    }
    task->restore.is_filling = false;
}

/* Tells whether a row has no place in a namespace with one order: rounds would take what was not
 * agreed on for nothing. A record of a repeated write (node_idempotency.c) has. */
static bool restore_is_foreign(struct node *node, const struct row *row)
{
    size_t path = store_name_key(row->name).size + 1;

    if (row->name.size > path && row->name.data[path] != CRDT_SET &&
        row->name.data[path] != CRDT_MAP)
        return false;
    return crdt_object_decode(row->object, &node->object_b) == STATUS_OK &&
           !crdt_order_is_closed(&node->object_b) &&
           !crdt_object_is_dead(&node->object_b, node_wall_ms(node));
}

/* Refuses all rows if keys with one order cannot take one of them, and names its key; of those that
 * are to be superseded the namespace. */
static bool restore_is_refused(struct node *node, struct node_task *task)
{
    const struct node_outcome outcome = {.status = STATUS_ONE_ORDER, .outcome = OUTCOME_NOT_STORED};
    struct reader in = reader_over(task->op.body);
    struct row row;

    while (row_read(&in, &row) == STATUS_OK) {
        struct slice key = store_name_key(row.name);
        struct writer out;

        if (!node_space_is_strong(node, row.ns, key) ||
            (!restore_replaces(task, &row) && !restore_is_foreign(node, &row)))
            continue;
        out = effects_writer(node->fx, row.ns.size + 1 + key.size);
        write_slice(&out, row.ns);
        if (!task->op.replace) {
            write_u8(&out, '/');
            write_slice(&out, key);
        }
        node_reply_client(node, &task->op, task->ticket, &outcome)->key = writer_done(&out);
        node_task_end(node, task);
        return true;
    }
    return false;
}

void node_restore_begin(struct node *node, struct node_task *task)
{
    node_task_go(task, STEP_WRITE);
    if (task->op.body.size > RESTORE_BODY_MAX || !restore_is_sound(node, task->op.body)) {
        node_task_fail(node, task, STATUS_BAD);
        return;
    }
    if (node_has_strong(node) && restore_is_refused(node, task))
        return;
    restore_fill(node, task);
    restore_settle(node, task);
}

/* Reads what is there of a row that is to be superseded: a scan of this one row. */
static enum status restore_read(struct node *node, struct node_task *child)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    uint8_t *until = effects_alloc(node->fx, STORE_KEY_SIZE_MAX + 1);
    struct slice row_key = store_key_obj(child->hash_prefix, child->op.ns, child->op.key, until);

    until[row_key.size] = 0; /* the smallest row key behind it */
    node_coord_request(node, child, &request, owners);
    request.ns = request.key = SLICE_NONE;
    request.from = row_key;
    request.until = slice_of(until, row_key.size + 1);
    request.limit = 1;
    request.bytes_max = SCAN_BYTES_MAX;
    node_task_go(child, STEP_READ);
    return quorum_scan(node->quorum, node->now, &request);
}

/* The row as it was at R owners, or nothing: makes the state that takes its place. */
static enum status restore_supersede(struct node *node, struct node_task *child, struct slice rows)
{
    struct reader in = reader_over(rows);
    struct slice present = SLICE_NONE;
    enum status status;
    struct writer out;
    struct blob *made;

    if (reader_left(&in) > 0) {
        (void)read_slice(&in, read_u16(&in));
        present = read_slice(&in, read_u32(&in));
    }
    status = crdt_object_decode(present, &node->object_a);
    if (status == STATUS_OK)
        status = crdt_object_decode(blob_slice(child->object), &node->object_b);
    if (status == STATUS_OK) {
        crdt_order_release(&node->object_b); /* it may have been saved in a strong namespace */
        status = redis_page_of_row(child->op.key) ? restore_page(node)
                                                  : node_replace(node, child->op.replace);
    }
    if (status != STATUS_OK)
        return status;
    made = blob_new(crdt_object_size(&node->object_a));
    if (!made)
        return STATUS_MEMORY;
    out = writer_over(made->data, made->size);
    status = crdt_object_encode(&node->object_a, &out);
    ensure(status == STATUS_OK);
    blob_drop(&child->object);
    child->object = made;
    child->row.is_read = true;
    return STATUS_OK;
}

/* Tells whether the owners of a task's rows are known, be they of another cell. False: they are
 * looked for, and the task begins again. */
bool node_rows_located(struct node *node, struct node_task *task)
{
    struct place_owners owners;
    uint64_t layout;

    if (node_owners_known(node, place_partition(node->place, task->hash_prefix), &owners, &layout))
        return true;
    node_locate(node, task);
    return false;
}

static bool restore_is_ordered(const struct node *node, const struct node_task *child)
{
    return node_space_is_strong(node, child->op.ns, child->op.key);
}

/* One row: this peer counts, its owners store; perhaps it is one of them. */
static void restore_row(struct node *node, struct node_task *child)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    enum status status;
    struct frame head = {.request = child->id};
    struct message put = {.kind = MESSAGE_PUT_OBJ};
    bool is_ours = false;

    ensure(child->kind == TASK_ROW && child->object);
    if (child->op.replace && restore_is_ordered(node, child)) {
        node_restore_ended(node, child, STATUS_ONE_ORDER);
        return;
    }
    node_task_go(child, STEP_WRITE);
    heap_set(&node->timers, &child->timer.in_timers, child->deadline);
    if (!node_rows_located(node, child))
        return;
    if (child->op.replace && !child->row.is_read) {
        status = restore_read(node, child);
    } else {
        node_coord_request(node, child, &request, owners);
        request.object = blob_slice(child->object);
        request.gc = GC_RESTORED;
        status = quorum_put(node->quorum, node->now, &request);
        for (uint8_t i = 0; i < request.owner_count; i++)
            is_ours |= owners[i].is_self;
    }
    if (status == STATUS_OVERLOAD)
        node_task_pause(node, child);
    else if (status != STATUS_OK)
        node_restore_ended(node, child, status);
    if (status != STATUS_OK)
        return;
    if (!is_ours) /* or it is only read as yet */
        return;
    put.put_obj = (struct message_put_obj){.layout = place_layout(node->place),
                                           .ns = child->op.ns,
                                           .key = child->op.key,
                                           .object = request.object,
                                           .gc = GC_RESTORED};
    node_replica_asked(node, node->self, &head, &put);
}

/* Begins or takes up again what works on rows: a scan, a restore, one of its rows. */
void node_rows_begin(struct node *node, struct node_task *task)
{
    if (task->kind == TASK_ROW)
        restore_row(node, task);
    else if (task->op.kind == OP_SCAN)
        node_scan_begin(node, task);
    else
        node_restore_begin(node, task);
}

/* Asks for a round about a value whose version was refused. False: it is passed over. So is what
 * transactions keep, and a lock: who held it then does not come back. */
static bool restore_again(struct node *node, struct node_task *child)
{
    struct crdt_object *saved = &node->object_b;
    const struct crdt_value *value = saved->values;
    SCRATCH struct crdt_order order;
    struct node_task *change;
    struct op op;

    if (child->row.is_carried || txn_is_record(child->op.ns) ||
        crdt_object_decode(blob_slice(child->object), saved) != STATUS_OK)
        return false;
    crdt_order_open(saved, &order);
    if (crdt_object_is_dead(saved, node_wall_ms(node)) ||
        (value->kind == CRDT_TABLE && table_is_lock(value->body)))
        return false;
    op = (struct op){.kind = OP_UPDATE,
                     .type = TYPE_SAVED,
                     .ns = child->op.ns,
                     .key = child->op.key,
                     .etags = {order.revision, value->kind},
                     .etag_count = 2,
                     .fence = order.fence,
                     .ends_ms = value->expires,
                     .meta = value->meta,
                     .body = value->body};
    change = node_own_task(node, &op, child->deadline);
    if (!change) {
        node_task_pause(node, child);
        return true;
    }
    change->restores = child->id;
    node_task_begin(node, change);
    return true;
}

void node_restore_changed(struct node *node, struct node_task *change,
                          const struct node_outcome *outcome)
{
    struct node_task *child = node_task_find(node, change->restores);
    bool is_fenced = outcome->status == STATUS_PRECONDITION; /* by somebody who came later */

    node_task_end(node, change);
    if (!child)
        return;
    child->row.is_known = !outcome->is_created;
    node_restore_ended(node, child, is_fenced ? STATUS_OK : outcome->status);
}

void node_restore_done(struct node *node, struct node_task *child, const struct quorum_output *done)
{
    enum status status = done->status;
    bool is_read = child->step == STEP_READ;

    if (status == STATUS_OK && is_read)
        status = restore_supersede(node, child, done->object);
    if (status == STATUS_LAYOUT)
        node_locate_forget(node, child->hash_prefix);
    if (status == STATUS_LAYOUT || status == STATUS_OVERLOAD) {
        node_task_pause(node, child);
    } else if (status == STATUS_OK && is_read) {
        node_task_number(node, child);
        restore_row(node, child);
    } else if (status != STATUS_CONFLICT || !restore_is_ordered(node, child)) {
        child->row.is_known = done->is_known;
        node_restore_ended(node, child, status);
    } else if (!restore_again(node, child)) {
        child->row.is_known = true;
        node_restore_ended(node, child, STATUS_OK);
    }
}

/* A row is durable, or failed; the next ones take its place. */
void node_restore_ended(struct node *node, struct node_task *child, enum status status)
{
    struct node_task *task = node_task_find(node, child->origin);
    bool is_known = child->row.is_known;

    quorum_cancel(node->quorum, child->id);
    if (child->row.is_carried)
        node_misplaced_ended(node, child, status);
    node_task_end(node, child);
    if (!task)
        return; /* told already: its time was up */
    ensure(task->restore.open > 0);
    task->restore.open--;
    task->restore.rows += status == STATUS_OK;
    task->restore.known += status == STATUS_OK && is_known;
    if (status != STATUS_OK && task->restore.status == STATUS_OK)
        task->restore.status = status;
    if (task->restore.is_filling)
        return;
    restore_fill(node, task);
    restore_settle(node, task);
}
