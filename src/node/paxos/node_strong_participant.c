/* node_strong_participant.c: a key as a participant in two-phase commit (txn/node_txn.h). The
 * proposer applies each message of a coordinator like any other change, so locks are replicated.
 *
 *   unlocked --TRY_LOCK, LOCK--> locked: other requests wait --APPLY---> changed, unlocked
 *                                                            '--UNLOCK--> unchanged, unlocked
 *
 * Locking a key evaluates its conditions and tries both branches, including the checks of quota and
 * disk space. Neither the value nor its expiry changes under the lock. APPLY repeats no check and
 * may use the disk's reserve, so a committed transaction can be applied.
 *
 * A transaction record is a key that is decided once. COMMIT stores the request as its value, and
 * ABORT stores no value. Both leave the transaction's name in the row, like that of any change.
 *
 * A large deletion (docs/internals/transactions.md#large-deletions) has no record, because a lock
 * would rewrite each value. LOCK deletes the value in the same write, and APPLY only unlocks. If
 * APPLY finds every lock in place, no client has seen a partial deletion. In a namespace with
 * history, all keys must get the same time, so a peer takes an ordinary lock and deletes the key at
 * APPLY. */
#include "node_strong_impl.h"
#include "table.h"

static bool key_is_locked_by(const struct crdt_order *order, const struct txn_message *message)
{
    return order->lock.stamp == message->name.stamp && order->lock.actor == message->name.actor;
}

/* Returns whether the coordinator has marked a message with txn_mark. */
static bool key_is_marked(const struct txn_message *message)
{
    struct reader in = reader_over(message->other);

    return message->other.size == EDIT_STEP_SIZE && edit_take(&in).kind == EDIT_ROLLBACK;
}

static bool key_is_delete(const struct txn_message *message)
{
    return message->step == TXN_LOCK && key_is_marked(message);
}

/* Returns whether a task is a read by the garbage collector that would abort a running large
 * deletion. Its result is unused, so this only decides when the lock is broken. */
static bool key_spares_delete(struct node *node, const struct node_task *task,
                              const struct crdt_order *order)
{
    if (task->kind != TASK_CLIENT || task->op.kind != OP_GET || !task->is_cancelled ||
        crdt_stamp_ms(order->lock.stamp) + REQUEST_TIMEOUT_MAX_MS < node_wall_ms(node))
        return false;
    for (unsigned i = 0; i < order->count; i++)
        if (order->done[i].answers.size > 0 && order->done[i].answers.data[0] == TXN_DELETED)
            return true;
    return false;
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

bool node_participant_blocks(struct node *node, struct node_task *task,
                             const struct crdt_object *object, const struct crdt_order *order)
{
    const struct task_round *round;
    struct txn_message message;

    if (order->lock.stamp == 0 || !node_task_runs(task))
        return false;
    if (task->op.kv.closes > HISTORY_ANY_TIME)
        return node_strong_must_wait(task, order);
    if (task->op.kind != OP_UPDATE || task->op.kv.update != UPDATE_TXN)
        return !key_is_read_before(node, task, object, order) &&
               !key_spares_delete(node, task, order);
    if (!txn_message_take(task->op.kv.body, &message) || key_is_locked_by(order, &message))
        return false;
    round = key_is_delete(&message) ? &node_strong_round(node, task)->round : NULL;
    if (round && round->lock_holder.stamp == order->lock.stamp &&
        round->lock_holder.actor == order->lock.actor)
        node_txn_wound(node, &order->lock, node->now - round->blocked_since);
    return message.step == TXN_LOCK || message.step == TXN_READ;
}

static void key_respond(struct node *node, struct node_task *task, enum txn_response response,
                        struct slice more)
{
    struct writer out = effects_writer(node->fx, more.size + 1);

    write_u8(&out, (uint8_t)response);
    write_slice(&out, more);
    node_task_answer(task, writer_done(&out), task->coord.next.stamp);
}

bool node_participant_waits(struct node *node, struct node_task *task,
                            const struct crdt_object *object)
{
    uint64_t revision = crdt_object_stamp_max(object);
    struct txn_message message;
    struct reader in;

    if (task->op.kind != OP_UPDATE || task->op.kv.update != UPDATE_TXN ||
        !txn_message_take(task->op.kv.body, &message) || message.step != TXN_WAIT ||
        message.is_then)
        return false;
    in = reader_over(message.then);
    if (task->coord.parked_until == 0) {
        task->coord.parked_until = node->now + INSTANT_MS(message.wall_ms);
        node_task_park(node, task);
        node_task_park(node, node_strong_round(node, task));
    }
    return edit_take(&in).number == (int64_t)(revision > 1 ? revision : 0) &&
           node->now < task->coord.parked_until;
}

static void key_end_wait(struct node *node, struct node_task *task)
{
    uint8_t bytes[1 + 8] = {task->coord.wait.outcome};

    bytes_store_u64(bytes + 1, task->coord.wait.ticket);
    key_respond(node, task, TXN_VALUE,
                task->coord.wait.is_released ? slice_of(bytes, sizeof(bytes)) : SLICE_NONE);
}

/* --- the two branches of a part */

static struct slice key_table(struct node *node, const struct txn_message *message,
                              enum table_part part)
{
    struct writer out = effects_writer(node->fx, message->then.size + 6);

    return table_request_part(message->then, part, &out);
}

/* Applies one branch as an operation of its own type, and sets the task's answer. */
static enum status key_run(struct node *node, struct node_task *task, struct crdt_object *object,
                           const struct txn_message *message, bool is_then)
{
    struct op whole = task->op;
    enum status status = STATUS_NOT_MODIFIED;

    task->op.kv.update = message->type;
    task->op.kv.body = is_then ? message->then : message->other;
    task->coord.wall_ms = message->wall_ms;
    if (message->type == TYPE_TABLE) {
        task->op.kv.body = key_table(node, message, is_then ? TABLE_THEN_OPS : TABLE_ELSE_OPS);
        status = node_strong_table(node, task, object);
    } else if (task->op.kv.body.size > 0) {
        status = node_strong_edit(node, task, object);
    } else {
        node_task_answer(task, SLICE_NONE, task->coord.next.stamp);
    }
    task->op = whole;
    return status;
}

/* Returns the task's answer, which is valid until the task gets another. */
static struct slice key_answer(const struct node_task *task)
{
    SCRATCH struct crdt_object shown;

    if (crdt_object_decode(blob_slice(task->object), &shown) != STATUS_OK)
        ensure_unreachable(); /* node_task_answer */
    return shown.values[0].body;
}

/* Returns the error in the reply to a table request, or OK. */
static enum status key_refusal(struct slice answer)
{
    struct table_reply reply;

    if (!table_reply_open(answer, &reply))
        return STATUS_CORRUPT;
    return reply.outcome == TABLE_FULL         ? STATUS_TOO_LARGE
           : reply.outcome == TABLE_LEASE_GONE ? STATUS_CONFLICT
                                               : STATUS_OK;
}

/* Returns whether a branch could be applied, and leaves the object unchanged. */
static enum status key_dry_run(struct node *node, struct node_task *task,
                               struct crdt_object *object, const struct txn_message *message,
                               bool is_then)
{
    struct crdt_object *before = &node->object_a;
    enum status status;

    crdt_object_copy(before, object);
    task->old.size = object->value_count > 0 ? (uint32_t)crdt_object_size(object) : 0;
    task->coord.is_dry_run = true;
    status = key_run(node, task, object, message, is_then);
    task->coord.is_dry_run = false;
    if (status == STATUS_OK)
        status = node_strong_admits(node, task, before, object);
    if (message->type == TYPE_TABLE && (status == STATUS_OK || status == STATUS_NOT_MODIFIED))
        status = key_refusal(key_answer(task));
    blob_drop(&task->events.packed);
    crdt_object_copy(object, before);
    return status == STATUS_NOT_MODIFIED ? STATUS_OK : status;
}

static bool key_table_holds(struct node *node, const struct crdt_object *object,
                            const struct txn_message *message)
{
    SCRATCH struct table table;
    struct table_reply response;
    struct writer reply = effects_writer(node->fx, TABLE_REPEATED_SIZE);

    (void)table_read(object->value_count > 0 ? object->values[0].body : SLICE_NONE, &table);
    (void)table_change(&table, key_table(node, message, TABLE_CONDITIONS), 1, &reply);
    return table_reply_open(writer_done(&reply), &response) && response.outcome == TABLE_THEN;
}

/* Returns whether the conditions were true in the steps that have just run. */
static bool key_steps_hold(const struct node_task *task)
{
    struct reader in = reader_over(key_answer(task));

    while (reader_left(&in) > 0)
        if (edit_take_answer(&in).kind == ANSWER_STOP)
            return false;
    return true;
}

/* --- the coordinator's messages */

static enum status key_lock(struct node *node, struct node_task *task, struct crdt_object *object,
                            struct crdt_order *order, const struct txn_message *message)
{
    struct node_task *round = node_strong_round(node, task);
    struct slice answers = SLICE_NONE;
    enum status other, then;
    uint32_t other_size;
    struct writer out;
    bool holds;

    if (order->lock.stamp != 0 && !key_is_locked_by(order, message)) {
        key_respond(node, task, TXN_BUSY, SLICE_NONE);
        return STATUS_NOT_MODIFIED;
    }
    if (message->type == TYPE_TABLE && !node_strong_table_admits(object, message->then))
        return STATUS_TYPE;
    other = key_dry_run(node, task, object, message, false);
    other_size = other == STATUS_OK ? (uint32_t)key_answer(task).size : 0;
    then = key_dry_run(node, task, object, message, true);
    if (then == STATUS_COLD || other == STATUS_COLD)
        return STATUS_COLD;
    if (then == STATUS_TYPE || then == STATUS_CORRUPT)
        return then;
    holds = message->type == TYPE_TABLE ? key_table_holds(node, object, message)
                                        : then != STATUS_OK || key_steps_hold(task);
    if (!holds && message->type == UPDATE_EDIT)
        answers = key_answer(task);
    out = effects_writer(node->fx, 27 + answers.size);
    if (round->dated != 0) {
        order->closed = node_strong_next_time(node, round, order);
        write_u64(&out, order->closed);
    }
    write_u8(&out, holds);
    write_u8(&out, (uint8_t)then);
    write_u8(&out, (uint8_t)other);
    write_u32(&out, then == STATUS_OK ? (uint32_t)key_answer(task).size : 0);
    write_u32(&out, other_size);
    write_slice(&out, answers);
    if (answers.size > 0)
        write_u64(&out, order->revision);
    order->lock = message->name;
    task->coord.is_quiet = true;
    key_respond(node, task, round->dated != 0 ? TXN_LOCKED_AT : TXN_LOCKED, writer_done(&out));
    return STATUS_OK;
}

/* Locks a key and deletes its value, of whatever type, unless that is a client's lock. */
static enum status key_lock_and_delete(struct node *node, struct node_task *task,
                                       struct crdt_object *object, struct crdt_order *order,
                                       const struct txn_message *message)
{
    struct crdt_value *value = object->values;
    enum status status;

    crdt_object_copy(&node->object_a, object);
    if (!crdt_object_is_dead(object, 0)) {
        if (value->kind == CRDT_TABLE && table_is_lock(value->body))
            return STATUS_TYPE;
        value->kind = CRDT_VALUE; /* the steps would refuse a value of another type */
    }
    status = key_run(node, task, object, message, true);
    if (status != STATUS_OK)
        crdt_object_copy(object, &node->object_a);
    if (status != STATUS_OK && status != STATUS_NOT_MODIFIED)
        return status;
    task->coord.is_quiet = status == STATUS_NOT_MODIFIED;
    order->lock = message->name;
    key_respond(node, task, TXN_DELETED, key_answer(task));
    return STATUS_OK;
}

/* A read without locks, which the coordinator repeats until two passes agree.
 *
 * A key without a revision has none again after it was set, deleted and garbage collected. So the
 * response carries `order->forgotten`. The first read leaves a row, which keeps that number, and
 * the next row after a collection gets a higher one (node_strong_apply). The timestamp 1 proves
 * nothing: a repeated request is answered with it. */
static enum status key_read(struct node *node, struct node_task *task, struct crdt_object *object,
                            const struct crdt_order *order, const struct txn_message *message)
{
    enum status status = key_dry_run(node, task, object, message, true);
    struct slice answers;
    struct writer out;

    if (status != STATUS_OK)
        return status;
    answers = key_answer(task);
    out = effects_writer(node->fx, 10 + answers.size);
    write_u8(&out, TXN_VALUE);
    write_u8(&out, key_steps_hold(task));
    write_u64(&out, order->revision);
    write_slice(&out, answers);
    node_task_answer(task, writer_done(&out), order->forgotten % (CRDT_STAMP_MAX - 1) + 2);
    return STATUS_NOT_MODIFIED;
}

static enum status key_apply(struct node *node, struct node_task *task, struct crdt_object *object,
                             struct crdt_order *order, const struct txn_message *message)
{
    enum status status;

    task->coord.is_quiet = false;
    status = key_run(node, task, object, message, message->is_then);
    if (status != STATUS_OK && status != STATUS_NOT_MODIFIED)
        return status; /* no memory, or corruption: recovery will retry */
    task->coord.is_quiet |= status == STATUS_NOT_MODIFIED;
    order->lock = (struct dot){0};
    order->closed = order->closed > message->time ? order->closed : message->time;
    /* The other keys exist until the commit time, but this one's value was not retained. */
    if (key_is_marked(message) && message->time != 0 && order->revision > 1) {
        order->time = message->time;
        order->previous = (struct dot){.actor = VERSION_LOST};
    }
    key_respond(node, task, TXN_APPLIED, key_answer(task));
    return STATUS_OK;
}

/* Writes a commit or an abort into a transaction record. The first decision is final. */
static enum status key_decide(struct node *node, struct node_task *task, struct crdt_object *object,
                              struct crdt_order *order, const struct txn_message *message)
{
    struct dot *dot = &task->coord.next;
    struct crdt_value value = {.kind = CRDT_VALUE, .body = message->then};
    uint64_t forgot = crdt_order_forgot(order, message->name.actor);
    uint8_t buffer[8];

    if (object->value_count > 0 && object->values[0].kind == CRDT_VALUE) {
        key_respond(node, task, TXN_COMMITTED,
                    message->step == TXN_ABORT ? object->values[0].body : SLICE_NONE);
        return STATUS_NOT_MODIFIED;
    }
    if (crdt_order_find(order, &message->name) || message->name.stamp <= forgot) {
        bytes_store_u64(buffer, forgot);
        key_respond(node, task, TXN_FINISHED, slice_of(buffer, sizeof(buffer)));
        return STATUS_NOT_MODIFIED;
    }
    crdt_order_note(order, &(struct crdt_once){.id = message->name, .revision = dot->stamp});
    if (message->step == TXN_ABORT) {
        bytes_store_u64(buffer, 0);
        key_respond(node, task, TXN_FINISHED, slice_of(buffer, sizeof(buffer)));
        return STATUS_OK;
    }
    task->coord.is_quiet = false;
    value.body_size = (uint32_t)value.body.size;
    key_respond(node, task, TXN_COMMITTED, SLICE_NONE);
    return crdt_object_write(object, NULL, dot->actor, dot->stamp, &value);
}

enum status node_participant_apply(struct node *node, struct node_task *task,
                                   struct crdt_object *object, struct crdt_order *order)
{
    struct txn_message message;
    enum status status;

    ensure(txn_message_take(task->op.kv.body, &message)); /* node_update_is_sound */
    task->coord.is_quiet = true;
    task->coord.is_created = false;
    if (message.step == TXN_COMMIT || message.step == TXN_ABORT) {
        status = key_decide(node, task, object, order, &message);
    } else if (key_is_delete(&message) && !node_history_is_on(node, task->op.ns)) {
        status = key_lock_and_delete(node, task, object, order, &message);
    } else if (message.step == TXN_TRY_LOCK || message.step == TXN_LOCK) {
        status = key_lock(node, task, object, order, &message);
    } else if (message.step == TXN_WAIT) {
        key_end_wait(node, task);
        return STATUS_NOT_MODIFIED;
    } else if (message.step == TXN_READ) {
        return key_read(node, task, object, order, &message);
    } else if (!key_is_locked_by(order, &message)) {
        key_respond(node, task, TXN_FINISHED, SLICE_NONE);
        return STATUS_NOT_MODIFIED;
    } else if (message.step == TXN_APPLY) {
        status = key_apply(node, task, object, order, &message);
    } else {
        order->lock = (struct dot){0};
        key_respond(node, task, TXN_FINISHED, SLICE_NONE);
        status = STATUS_OK;
    }
    if (status == STATUS_OK && order->revision == 0)
        order->revision = 1; /* a new key gets the revision that a promise would give it */
    return status;
}
