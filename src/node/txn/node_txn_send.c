/* node_txn_send.c: the messages that a coordinator sends in each phase of a transaction
 * (node_txn_coordinator.c), and how many of them may be in flight. Each message is an ordinary
 * update of one key, in a task of its own. */
#include "node_txn_impl.h"

#define IN_FLIGHT_MAX 64u   /* messages of one transaction */
#define IN_FLIGHT_IDLE 512u /* if few tasks are in use; they share a disk commit */
#define IN_FLIGHT_MIN 4u    /* of a large deletion, at first and while responses are slow */
#define SLOW_US INSTANT_MS(250)

/* The message that each phase sends. */
static const enum txn_step STEPS[] = {[PHASE_READ] = TXN_READ,       [PHASE_LOCK] = TXN_TRY_LOCK,
                                      [PHASE_BACK_OFF] = TXN_UNLOCK, [PHASE_COMMIT] = TXN_COMMIT,
                                      [PHASE_APPLY] = TXN_APPLY,     [PHASE_UNLOCK] = TXN_UNLOCK,
                                      [PHASE_RECOVER] = TXN_ABORT,   [PHASE_WAIT] = TXN_WAIT};

void node_txn_adjust_window(struct node *node, struct node_txn *txn, uint64_t latency_us)
{
    if (latency_us > SLOW_US + node_txn_latency(node))
        txn->credit -= txn->credit > 0;
    else if (IN_FLIGHT_MIN + txn->credit < IN_FLIGHT_MAX)
        txn->credit++;
}

bool node_txn_can_send(const struct node *node, const struct node_txn *txn)
{
    bool is_idle = node_tasks_active(node) < node_tasks_max(node) / 8;
    uint32_t most = is_idle ? IN_FLIGHT_IDLE : IN_FLIGHT_MAX;
    bool is_record = txn->phase == PHASE_COMMIT || txn->phase == PHASE_RECOVER;

    if (txn->is_delete)
        most = IN_FLIGHT_MIN + txn->credit;
    /* A transaction that finds no free task after its commit cannot report its outcome. */
    if (txn->phase != PHASE_WAIT && node_tasks_active(node) >= node_tasks_max(node) / 4 * 3)
        most = 1;
    if (txn->phase == PHASE_HOLD || txn->phase == PHASE_QUEUED ||
        (txn->phase == PHASE_READ && txn->status != STATUS_OK) ||
        (txn->phase == PHASE_WAIT && !txn->client))
        return false;
    return txn->next < (is_record ? 1 : txn->count) && txn->in_flight < most &&
           !(txn->phase == PHASE_LOCK && (txn->has_conflict || txn->status != STATUS_OK));
}

/* Returns whether a key needs no message in this phase. */
static bool txn_skips(const struct node_txn *txn, const struct txn_key *key)
{
    bool is_unlocking = txn->phase == PHASE_UNLOCK ||
                        (txn->phase == PHASE_BACK_OFF && key != &txn->keys[txn->busy]);

    return (is_unlocking && !key->is_requested) || (txn->phase == PHASE_LOCK && key->is_locked) ||
           (txn->phase == PHASE_APPLY && key->is_applied);
}

/* Marks a message as part of a large deletion. The mark is an `other` branch that no client can
 * send and that changes nothing. */
static void txn_mark(struct node *node, struct txn_message *message, enum txn_step step)
{
    struct writer out = effects_writer(node->fx, EDIT_STEP_SIZE);

    edit_put(&out, &(struct edit_step){.kind = EDIT_ROLLBACK});
    message->step = step;
    message->other = writer_done(&out);
}

/* Adds the steps of a key to a message that locks it or applies the change. */
static void txn_put_branches(struct node *node, struct node_txn *txn, struct txn_key *key,
                             struct txn_message *message)
{
    message->then = key->part.then;
    message->other = key->part.other;
    key->is_requested = true;
    if (txn->is_delete && txn->phase != PHASE_APPLY)
        txn_mark(node, message, TXN_LOCK);
    else if (txn->is_delete && txn->time != 0 && key->answer)
        txn_mark(node, message, TXN_APPLY); /* its lock deleted it, just before a history began */
}

/* Returns the deadline of a message of `size` bytes. The response to an abort may be a record of
 * any size. The bytes travel to the proposer, and between it and the other replicas. */
static instant txn_deadline(struct node *node, const struct node_txn *txn, size_t size)
{
    if (txn->client && (txn->phase == PHASE_LOCK || txn->phase == PHASE_BACK_OFF))
        return txn->client->deadline;
    /* An owner gets half of the time, which must be enough for the whole wait. */
    if (txn->client && txn->phase == PHASE_WAIT &&
        INSTANT_MS(txn->client->op.wait_ms) > BACKGROUND_US / 2)
        return node->now + 2 * INSTANT_MS(txn->client->op.wait_ms) + BACKGROUND_US;
    return node->now + BACKGROUND_US + node_txn_slack(node) +
           2 * node_transfer_us(txn->phase == PHASE_RECOVER ? VALUE_SIZE_MAX : size);
}

/* Sends a message to a key, or to the record. False: no task is free. */
static bool txn_send(struct node *node, struct node_txn *txn, uint32_t position,
                     const struct txn_message *message)
{
    bool is_record = message->step == TXN_COMMIT || message->step == TXN_ABORT;
    char name[TXN_RECORD_NAME];
    struct txn_part part = is_record ? node_txn_record(&txn->name, name) : txn->keys[position].part;
    struct node_task *child;
    struct writer out =
        effects_writer(node->fx, TXN_MESSAGE_SIZE + message->then.size + message->other.size);
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_TXN,
                    .kv.returns_value = true,
                    .is_brief = true,
                    .writer = txn->writer,
                    .ns = part.ns,
                    .key = part.key};

    txn_message_put(&out, message);
    op.kv.body = writer_done(&out);
    child = node_own_task(node, &op, txn_deadline(node, txn, op.kv.body.size));
    if (!child)
        return false;
    node_task_child(child, node_txn_responded, txn->number, position);
    if (message->step == TXN_WAIT)
        node_task_park(node, child);
    child->retry.is_enabled = true;
    txn->keys[position].is_applied = message->step == TXN_APPLY;
    txn->in_flight++;
    node_task_begin(node, child);
    return true;
}

void node_txn_send(struct node *node, struct node_txn *txn, struct txn_key *key)
{
    struct txn_message message = {.step = STEPS[txn->phase],
                                  .name = txn->name,
                                  .wall_ms = txn->wall_ms,
                                  .is_then = txn->is_then,
                                  .time = txn->phase == PHASE_APPLY ? txn->time : 0,
                                  .type = key->part.type};

    if (txn_skips(txn, key))
        return;
    if (txn->phase == PHASE_BACK_OFF && key == &txn->keys[txn->busy])
        message.step = TXN_LOCK;
    if (txn->phase == PHASE_READ || txn->phase == PHASE_WAIT)
        message.then = key->part.then;
    if (message.step == TXN_TRY_LOCK || message.step == TXN_LOCK || message.step == TXN_APPLY)
        txn_put_branches(node, txn, key, &message);
    if (txn->phase == PHASE_WAIT) {
        message.wall_ms = txn->client->op.wait_ms;
        message.is_then = txn->client->op.kv.txn.will_take;
    }
    if (txn->phase == PHASE_COMMIT)
        message.then = node_txn_record_value(node, txn);
    if (txn->status == STATUS_OK || txn->phase >= PHASE_COMMIT)
        if (!txn_send(node, txn, (uint32_t)(key - txn->keys), &message) &&
            txn->phase != PHASE_UNLOCK && txn->status == STATUS_OK)
            txn->status = STATUS_OVERLOAD;
}

void node_txn_withdraw(struct node *node, const struct node_txn *txn, const struct txn_key *except,
                       struct txn_ticket own)
{
    struct txn_message message = {
        .step = TXN_WAIT, .name = txn->name, .is_then = true, .type = UPDATE_EDIT};
    struct writer steps = effects_writer(node->fx, TXN_TICKET_SIZE);
    struct writer out = effects_writer(node->fx, TXN_MESSAGE_SIZE + TXN_TICKET_SIZE);
    struct op op = {
        .kind = OP_UPDATE, .kv.update = UPDATE_TXN, .kv.returns_value = true, .is_brief = true};
    struct node_task *task;

    txn_ticket_put(&steps, own);
    message.then = writer_done(&steps);
    txn_message_put(&out, &message);
    op.kv.body = writer_done(&out);
    for (uint32_t i = 0; i < txn->next && i < IN_FLIGHT_MAX; i++) {
        op.ns = txn->keys[i].part.ns;
        op.key = txn->keys[i].part.key;
        if (&txn->keys[i] == except ||
            !(task = node_own_task(node, &op, node->now + BACKGROUND_US)))
            continue; /* the wait then times out */
        task->is_cancelled = true;
        node_task_begin(node, task);
    }
}
