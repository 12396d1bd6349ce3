/* node_txn_key.c: a key's part in transactions, run by the owner that proposes like any other
 * change of it (docs/internals/transactions.md).
 *
 *   free --TRY, TAKE--> had: nobody else reads or changes it --DO--> changed, free
 *                                                          '--LET--> as before, free
 *
 * Locking a key evaluates its conditions and tries both sides, including the checks of quota and
 * disk space. Neither the value nor its expiry changes under the lock. DO repeats no check and may
 * use the disk's reserve, so a committed transaction can be applied.
 *
 * The record of a transaction is a key of its own, which is decided once: COMMIT keeps what is to
 * be done as its value, ABORT nothing. The name of the transaction stays in the row, like that of
 * any operation, and so does the latest that is forgotten. */
#include "edit.h"
#include "node_txn.h"
#include "table.h"

static bool key_is_taken(const struct crdt_order *order, const struct txn_ask *ask)
{
    return order->lock.stamp == ask->name.stamp && order->lock.actor == ask->name.actor;
}

/* Returns whether a read may return the value under the lock, because the transaction cannot have
 * changed it before the read began (docs/internals/transactions.md#reads-of-locked-keys). */
static bool key_is_read_before(struct node *node, struct node_task *task,
                               const struct crdt_object *object, const struct crdt_order *order)
{
    const struct dot *first = &task->coord.first.lock;

    if (!task->coord.first.is_known || order->revision < task->coord.first.revision)
        return false;
    /* A deletion without a record may have made this tombstone when it took the lock. */
    if (order->revision > task->coord.first.revision && crdt_object_is_dead(object, 0)) {
        task->coord.first.revision = order->revision;
        task->coord.first.lock = order->lock;
    }
    /* The transaction may extend the life of a value that the read would report as expired. */
    if (!crdt_object_is_dead(object, 0) &&
        crdt_object_is_dead(object, node_wall_ms(node) + REQUEST_TIMEOUT_MAX_MS))
        return false;
    return order->revision > task->coord.first.revision || order->lock.stamp != first->stamp ||
           order->lock.actor != first->actor;
}

bool node_txn_holds_up(struct node *node, struct node_task *task, const struct crdt_object *object,
                       const struct crdt_order *order)
{
    struct txn_ask ask;

    if (order->lock.stamp == 0 || !node_task_runs(task))
        return false;
    if (task->op.kind != OP_UPDATE || task->op.kv.update != UPDATE_TXN)
        return !key_is_read_before(node, task, object, order) &&
               !node_drop_is_spared(node, task, order);
    if (!txn_ask_take(task->op.kv.body, &ask) || key_is_taken(order, &ask))
        return false;
    if (node_drop_is_marked(&ask))
        node_drop_waits(node, task, &order->lock);
    return ask.step == TXN_TAKE || ask.step == TXN_LOOK;
}

static void key_tell(struct node *node, struct node_task *task, enum txn_told told,
                     struct slice more)
{
    struct writer out = effects_writer(node->fx, more.size + 1);

    write_u8(&out, (uint8_t)told);
    write_slice(&out, more);
    node_strong_answer(task, writer_done(&out), task->coord.next.stamp);
}

bool node_txn_waits(struct node *node, struct node_task *task, const struct crdt_object *object)
{
    uint64_t revision = crdt_object_stamp_max(object);
    struct txn_ask ask;
    struct reader in;

    if (task->op.kind != OP_UPDATE || task->op.kv.update != UPDATE_TXN ||
        !txn_ask_take(task->op.kv.body, &ask) || ask.step != TXN_WAIT)
        return false;
    in = reader_over(ask.then);
    if (task->coord.parked == 0)
        task->coord.parked = node->now + INSTANT_MS(ask.wall_ms);
    task->coord.takes = ask.is_then;
    return ((ask.is_then && crdt_object_is_dead(object, node_wall_ms(node))) ||
            edit_take(&in).number == (int64_t)(revision > 1 ? revision : 0)) &&
           node->now < task->coord.parked;
}

/* --- the two sides of a part */

static struct slice key_table(struct node *node, const struct txn_ask *ask, enum table_part part)
{
    struct writer out = effects_writer(node->fx, ask->then.size + 6);

    return table_request_part(ask->then, part, &out);
}

/* Makes the change of one side, as an operation of its own kind. The task has the answer then. */
static enum status key_run(struct node *node, struct node_task *task, struct crdt_object *object,
                           const struct txn_ask *ask, bool is_then)
{
    struct op whole = task->op;
    enum status status = STATUS_NOT_MODIFIED;

    task->op.kv.update = ask->type;
    task->op.kv.body = is_then ? ask->then : ask->other;
    task->coord.wall_ms = ask->wall_ms;
    if (ask->type == TYPE_TABLE) {
        task->op.kv.body = key_table(node, ask, is_then ? TABLE_THEN_ACTS : TABLE_ELSE_ACTS);
        status = node_strong_table(node, task, object);
    } else if (task->op.kv.body.size > 0) {
        status = node_strong_edit(node, task, object);
    } else {
        node_strong_answer(task, SLICE_NONE, task->coord.next.stamp);
    }
    task->op = whole;
    return status;
}

/* The answer that the task has; it lives as long as that has it. */
static struct slice key_answer(const struct node_task *task)
{
    SCRATCH struct crdt_object shown;

    if (crdt_object_decode(blob_slice(task->object), &shown) != STATUS_OK)
        ensure_unreachable(); /* node_strong_answer */
    return shown.values[0].body;
}

/* What a table says of a request that it could not do. */
static enum status key_refusal(struct slice answer)
{
    struct table_reply reply;

    if (!table_reply_open(answer, &reply))
        return STATUS_CORRUPT;
    return reply.end == TABLE_FULL         ? STATUS_TOO_LARGE
           : reply.end == TABLE_LEASE_GONE ? STATUS_CONFLICT
                                           : STATUS_OK;
}

/* Tells whether a side could be done. The object is as before. */
static enum status key_try(struct node *node, struct node_task *task, struct crdt_object *object,
                           const struct txn_ask *ask, bool is_then)
{
    struct crdt_object *before = &node->object_a;
    enum status status;

    crdt_object_copy(before, object);
    task->old.size = object->value_count > 0 ? (uint32_t)crdt_object_size(object) : 0;
    status = key_run(node, task, object, ask, is_then);
    if (status == STATUS_OK)
        status = node_strong_admits(node, task, before, object);
    if (ask->type == TYPE_TABLE && (status == STATUS_OK || status == STATUS_NOT_MODIFIED))
        status = key_refusal(key_answer(task));
    crdt_object_copy(object, before);
    return status == STATUS_NOT_MODIFIED ? STATUS_OK : status;
}

static bool key_table_holds(struct node *node, const struct crdt_object *object,
                            const struct txn_ask *ask)
{
    SCRATCH struct table table;
    struct table_reply told;
    struct writer reply = effects_writer(node->fx, TABLE_AGAIN_ROOM);

    (void)table_read(object->value_count > 0 ? object->values[0].body : SLICE_NONE, &table);
    (void)table_change(&table, key_table(node, ask, TABLE_TESTS), 1, &reply);
    return table_reply_open(writer_done(&reply), &told) && told.end == TABLE_THEN;
}

/* Tells whether the tests among the steps of a string held, which have just been tried: they end at
 * one that does not. */
static bool key_text_holds(const struct node_task *task)
{
    struct reader in = reader_over(key_answer(task));

    while (reader_left(&in) > 0)
        if (edit_take_answer(&in).kind == ANSWER_STOP)
            return false;
    return true;
}

/* --- what is asked */

static enum status key_take(struct node *node, struct node_task *task, struct crdt_object *object,
                            struct crdt_order *order, const struct txn_ask *ask)
{
    struct slice answers = SLICE_NONE;
    enum status other, then;
    uint32_t other_size;
    struct writer out;
    bool holds;

    if (order->lock.stamp != 0 && !key_is_taken(order, ask)) {
        key_tell(node, task, TOLD_BUSY, SLICE_NONE);
        return STATUS_NOT_MODIFIED;
    }
    other = key_try(node, task, object, ask, false);
    other_size = other == STATUS_OK ? (uint32_t)key_answer(task).size : 0;
    then = key_try(node, task, object, ask, true);
    if (then == STATUS_COLD || other == STATUS_COLD)
        return STATUS_COLD;
    if (then == STATUS_TYPE || then == STATUS_CORRUPT)
        return then;
    holds = ask->type == TYPE_TABLE ? key_table_holds(node, object, ask)
                                    : then != STATUS_OK || key_text_holds(task);
    if (!holds && ask->type == UPDATE_EDIT)
        answers = key_answer(task);
    out = effects_writer(node->fx, 19 + answers.size);
    write_u8(&out, holds);
    write_u8(&out, (uint8_t)then);
    write_u8(&out, (uint8_t)other);
    write_u32(&out, then == STATUS_OK ? (uint32_t)key_answer(task).size : 0);
    write_u32(&out, other_size);
    write_slice(&out, answers);
    if (answers.size > 0)
        write_u64(&out, order->revision);
    order->lock = ask->name;
    task->coord.is_quiet = true;
    key_tell(node, task, TOLD_TAKEN, writer_done(&out));
    return STATUS_OK;
}

/* Locks a key and deletes its value, of whatever type, unless that is a client's lock. */
static enum status key_drop(struct node *node, struct node_task *task, struct crdt_object *object,
                            struct crdt_order *order, const struct txn_ask *ask)
{
    struct crdt_value *value = object->values;
    enum status status;

    crdt_object_copy(&node->object_a, object);
    if (!crdt_object_is_dead(object, 0)) {
        if (value->kind == CRDT_TABLE && table_is_lock(value->body))
            return STATUS_TYPE;
        value->kind = CRDT_VALUE; /* for the DEL command, which knows only the types of Redis */
    }
    status = key_run(node, task, object, ask, true);
    if (status != STATUS_OK)
        crdt_object_copy(object, &node->object_a);
    if (status != STATUS_OK && status != STATUS_NOT_MODIFIED)
        return status;
    task->coord.is_quiet = status == STATUS_NOT_MODIFIED;
    order->lock = ask->name;
    key_tell(node, task, TOLD_DROPPED, key_answer(task));
    return STATUS_OK;
}

/* A read without locks, which the coordinator repeats until two passes agree (node_txn.c).
 *
 * A key without a revision has none again after it was set, deleted and garbage collected. So the
 * reply is stamped with `order->forgotten`. The first read leaves a row, which keeps that number,
 * and the next row after a collection gets a higher one (node_strong_apply). The stamp 1 proves
 * nothing: a repeated request is answered with it. */
static enum status key_look(struct node *node, struct node_task *task, struct crdt_object *object,
                            const struct crdt_order *order, const struct txn_ask *ask)
{
    enum status status = key_try(node, task, object, ask, true);
    struct slice answers;
    struct writer out;

    if (status != STATUS_OK)
        return status;
    answers = key_answer(task);
    out = effects_writer(node->fx, 10 + answers.size);
    write_u8(&out, TOLD_SEEN);
    write_u8(&out, key_text_holds(task));
    write_u64(&out, order->revision);
    write_slice(&out, answers);
    node_strong_answer(task, writer_done(&out), order->forgotten % (CRDT_STAMP_MAX - 1) + 2);
    return STATUS_NOT_MODIFIED;
}

static enum status key_do(struct node *node, struct node_task *task, struct crdt_object *object,
                          struct crdt_order *order, const struct txn_ask *ask)
{
    enum status status;

    task->coord.is_quiet = false;
    status = key_run(node, task, object, ask, ask->is_then);
    if (status != STATUS_OK && status != STATUS_NOT_MODIFIED)
        return status; /* memory, or damage: whoever finds the record tries again */
    task->coord.is_quiet |= status == STATUS_NOT_MODIFIED;
    order->lock = (struct dot){0};
    key_tell(node, task, TOLD_DONE, key_answer(task));
    return STATUS_OK;
}

/* The record. Whoever comes first decides. */
static enum status key_decide(struct node *node, struct node_task *task, struct crdt_object *object,
                              struct crdt_order *order, const struct txn_ask *ask)
{
    struct dot *dot = &task->coord.next;
    struct crdt_value value = {.kind = CRDT_VALUE, .body = ask->then};
    uint64_t forgot = crdt_order_forgot(order, ask->name.actor);
    uint8_t room[8];

    if (object->value_count > 0 && object->values[0].kind == CRDT_VALUE) {
        key_tell(node, task, TOLD_MADE,
                 ask->step == TXN_ABORT ? object->values[0].body : SLICE_NONE);
        return STATUS_NOT_MODIFIED;
    }
    if (crdt_order_find(order, &ask->name) || ask->name.stamp <= forgot) {
        bytes_store_u64(room, forgot);
        key_tell(node, task, TOLD_OVER, slice_of(room, sizeof(room)));
        return STATUS_NOT_MODIFIED;
    }
    crdt_order_note(order, &(struct crdt_once){.id = ask->name, .revision = dot->stamp});
    if (ask->step == TXN_ABORT) {
        bytes_store_u64(room, 0);
        key_tell(node, task, TOLD_OVER, slice_of(room, sizeof(room)));
        return STATUS_OK;
    }
    task->coord.is_quiet = false;
    value.body_size = (uint32_t)value.body.size;
    key_tell(node, task, TOLD_MADE, SLICE_NONE);
    return crdt_object_write(object, NULL, dot->actor, dot->stamp, &value);
}

enum status node_txn_key(struct node *node, struct node_task *task, struct crdt_object *object,
                         struct crdt_order *order)
{
    struct txn_ask ask;
    enum status status;

    ensure(txn_ask_take(task->op.kv.body, &ask)); /* node_update_is_sound */
    task->coord.is_quiet = true;
    task->coord.is_created = false;
    if (ask.step == TXN_COMMIT || ask.step == TXN_ABORT) {
        status = key_decide(node, task, object, order, &ask);
    } else if (node_drop_is_marked(&ask)) {
        status = key_drop(node, task, object, order, &ask);
    } else if (ask.step == TXN_TRY || ask.step == TXN_TAKE) {
        status = key_take(node, task, object, order, &ask);
    } else if (ask.step == TXN_WAIT) {
        key_tell(node, task, TOLD_SEEN, SLICE_NONE);
        return STATUS_NOT_MODIFIED;
    } else if (ask.step == TXN_LOOK) {
        return key_look(node, task, object, order, &ask);
    } else if (!key_is_taken(order, &ask)) {
        key_tell(node, task, TOLD_OVER, SLICE_NONE);
        return STATUS_NOT_MODIFIED;
    } else if (ask.step == TXN_DO) {
        status = key_do(node, task, object, order, &ask);
    } else {
        order->lock = (struct dot){0};
        key_tell(node, task, TOLD_OVER, SLICE_NONE);
        status = STATUS_OK;
    }
    if (status == STATUS_OK && order->revision == 0)
        order->revision = 1; /* nobody had heard of the key: as if it had been promised */
    return status;
}
