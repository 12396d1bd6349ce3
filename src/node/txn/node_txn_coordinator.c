/* node_txn_coordinator.c: the coordinator of two-phase commit. The functions follow the path of a
 * transaction. In each phase it sends a message to every key, and waits for all responses.
 *
 *   LOCK every key --all locked--> COMMIT the record --> APPLY at every key --> reply
 *    ^   |                           |
 *    |   | a key is busy             '--a peer has aborted it--> UNLOCK all, start again
 *    |   v
 *   BACK_OFF
 *
 * All locks are requested in parallel. If some keys are busy, the coordinator waits for the first
 * of them in key order, keeps the locks before it, and releases those after it. Then it requests
 * the others again. This prevents deadlock and starvation, and transactions that need the same keys
 * wait for one of them instead of each. */
#include <stdlib.h>

#include "node_txn_impl.h"
#include "nslock/node_nslock.h"

#define READ_PASSES_MAX 5u /* then a read-only transaction takes locks */

static void txn_run(struct node *node, struct node_txn *txn);
static bool txn_next_phase(struct node *node, struct node_txn *txn);
static bool txn_set_reply(struct node *node, struct node_txn *txn);
static void txn_finish_client(struct node *node, struct node_txn *txn, enum status status,
                              enum outcome unless_ok);

/* --- starting */

static void txn_enter(struct node_txn *txn, enum txn_phase phase)
{
    txn->phase = phase;
    txn->next = 0;
    txn->answers_size = 0;
}

/* Starts an attempt under a new name, so that late messages of the last one have no effect. */
static void txn_start(struct node *node, struct node_txn *txn, bool will_lock)
{
    node_txn_name(node, txn, will_lock && !txn->is_delete);
    txn->wall_ms = node_wall_ms(node);
    txn->time = 0;
    txn->has_conflict = txn->may_lose_lock = false;
    for (uint32_t i = 0; i < txn->count; i++) {
        txn->keys[i].is_requested = txn->keys[i].is_locked = false;
        blob_drop(&txn->keys[i].answer); /* a read may be outdated when the key is locked */
    }
    txn->is_then = true;
    txn->busy = node_txn_hot(node, txn);
    txn_enter(txn, txn->busy < txn->count ? PHASE_BACK_OFF : PHASE_LOCK);
    txn->next = txn->busy < txn->count ? txn->busy : 0;
}

/* Starts the transactions that have left the queue. One may finish at once and admit the next. That
 * is left to the outermost call, so the stack does not grow with the queue. */
static void txn_start_ready(struct node *node)
{
    if (node->state.txns->is_starting)
        return;
    node->state.txns->is_starting = true;
    list_drain (struct node_txn, txn, &node->state.txns->ready, in_queue) {
        txn_start(node, txn, true);
        txn_run(node, txn);
    }
    node->state.txns->is_starting = false;
}

/* Starts a wait. One that only gives up a client's claims is answered at once. */
static void txn_wait(struct node *node, struct node_txn *txn)
{
    struct txn_ticket own = txn_ticket_find(txn->keys[0].part.then);

    txn_start(node, txn, false);
    node_task_park(node, txn->client);
    if (txn->client->op.kv.txn.will_take && own.flags & TICKET_LEAVES) {
        txn->next = txn->count;
        node_txn_withdraw(node, txn, NULL, own);
        node_task_answer(txn->client, SLICE_NONE, txn->name.stamp);
        txn_finish_client(node, txn, STATUS_OK, OUTCOME_NONE);
    }
    node_txn_enter(node, txn, PHASE_WAIT);
}

static struct node_txn *txn_held(const struct node *node, uint64_t number)
{
    struct node_txn *txn = node_txn_find(node, number);

    return txn && txn->phase == PHASE_HOLD ? txn : NULL;
}

struct slice node_txn_vote(const struct node *node, uint64_t number, struct slice ns,
                           struct slice key)
{
    struct node_txn *txn = txn_held(node, number);
    const struct txn_key *found =
        txn ? node_txn_key(txn, &(struct txn_part){.ns = ns, .key = key}) : NULL;

    return found ? blob_slice(found->answer) : SLICE_NONE;
}

void node_txn_release(struct node *node, uint64_t number)
{
    if (txn_held(node, number))
        node_txn_enter(node, txn_held(node, number), PHASE_UNLOCK);
}

void node_txn_begin(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.begin = node_txn_begin};
    uint32_t keys = txn_count(task->op.kv.body);
    enum status error = STATUS_OVERLOAD;
    struct node_txn *txn = NULL, *held;
    bool is_resumed;

    task->handlers = &handlers;
    if (node_clock_holds(node, task))
        return;
    if (node_clock_check(node, &task->op) != STATUS_OK)
        error = STATUS_UNREACHABLE;
    else if (!task->done && node_history_forbids(node, &task->op))
        error = STATUS_OBJECT_LOCK;
    else if (task->op.kv.body.size > VALUE_SIZE_MAX - TXN_RECORD_FIXED)
        error = STATUS_TOO_LARGE;
    else if (keys > TXN_PARTS_MAX && !task->op.is_brief) /* only Redis scripts may have more */
        error = STATUS_BAD;
    else if (!node_txn_is_recoverable(node, keys))
        error = STATUS_FOREIGN;
    else if (node_txn_has_capacity(node))
        txn = node_txn_new(node, node_txn_with_idempotency(node, task), &error);
    if (txn && node_txn_send_direct(node, task, txn))
        return;
    if (!txn) {
        node_finish(node, task,
                    &(struct node_outcome){.status = error, .outcome = OUTCOME_NOT_STORED});
        return;
    }
    held = txn_held(node, task->op.kv.txn.resumes);
    is_resumed = held && node_txn_inherit(node, txn, held);
    if (!is_resumed)
        node_txn_release(node, task->op.kv.txn.resumes);
    node_task_go(task, STEP_GROUP);
    node_txn_add_time(node, task, txn->count);
    task->txn = txn->number;
    txn->client = task;
    txn->writer = task->op.writer;
    txn->nslock = task->op.lock;
    txn->is_delete = task->op.kv.txn.is_drop;
    txn->holds_locks = task->op.kv.txn.holds_locks;
    if (is_resumed) {
        node_txn_enter(node, txn, PHASE_LOCK);
    } else if (task->op.wait_ms) {
        txn_wait(node, txn);
    } else if (!txn->holds_locks && node_txn_is_read_only(node, txn)) {
        txn_start(node, txn, false); /* even reads carry a name */
        node_txn_enter(node, txn, PHASE_READ);
    } else {
        node_txn_enqueue(node, txn);
        txn_start_ready(node);
    }
}

void node_txn_enter(struct node *node, struct node_txn *txn, enum txn_phase phase)
{
    txn_enter(txn, phase);
    txn_run(node, txn);
}

/* Sends messages and advances through the phases until a response is outstanding. A response that
 * arrives at once re-enters this function; the outer loop then continues. */
static void txn_run(struct node *node, struct node_txn *txn)
{
    if (txn->is_running)
        return;
    txn->is_running = true;
    do
        while (node_txn_can_send(node, txn))
            node_txn_send(node, txn, &txn->keys[txn->next++]);
    while (txn->in_flight == 0 && txn_next_phase(node, txn));
    txn->is_running = false;
    if (txn->in_flight > 0 || txn->phase == PHASE_HOLD)
        return;
    if (txn->phase != PHASE_QUEUED) {
        txn_finish_client(node, txn, txn->status, OUTCOME_NOT_STORED); /* if it still waits */
        node_txn_dequeue(node, txn);
    }
    txn_start_ready(node);
}

/* --- receiving the responses */

static void txn_locked(struct node *node, struct node_txn *txn, struct txn_key *key,
                       enum txn_response response, struct reader *in)
{
    uint32_t position = (uint32_t)(key - txn->keys);

    if (response == TXN_BUSY) {
        key->is_requested = false;
        txn->busy = txn->has_conflict && txn->busy < position ? txn->busy : position;
        txn->has_conflict = true;
        return;
    }
    key->is_locked = true;
    if (response == TXN_LOCKED_AT ||
        (response == TXN_LOCKED && node_history_is_on(node, key->part.ns))) {
        uint64_t closed = response == TXN_LOCKED_AT ? read_u64(in) : 0;

        /* The floor covers a lock that was proposed before a read, or even before the history
         * began, but was chosen after that read. */
        closed = closed > node->history.floor ? closed : node->history.floor;
        txn->time = txn->time > closed ? txn->time : closed + 1;
    }
    if (response == TXN_DELETED) {
        key->holds = true;
        key->answer = blob_copy(read_slice(in, reader_left(in)));
        txn->status = key->answer ? txn->status : STATUS_OVERLOAD;
        return;
    }
    key->holds = read_u8(in) != 0;
    key->error[1] = status_from_wire(read_u8(in));
    key->error[0] = status_from_wire(read_u8(in));
    key->sizes[1] = read_u32(in);
    key->sizes[0] = read_u32(in);
    if (txn->holds_locks)
        blob_drop(&key->answer);
    if (txn->holds_locks && !key->holds)
        key->answer = blob_keep(read_slice(in, reader_left(in)));
    if (key->holds || !node_txn_is_idempotency(&key->part))
        return;
    key->holds = true; /* it does not choose the branch */
    if (txn->client && !txn->is_repeated) {
        txn->is_repeated = true;
        txn->status = node_txn_repeated(node, txn->client->op.kv.body,
                                        read_slice(in, reader_left(in)), &txn->was_then);
    }
}

/* Handles the response to unlocking a key during PHASE_BACK_OFF. */
static void txn_unlocked(struct node_txn *txn, struct txn_key *key, enum status status)
{
    key->is_locked = false;
    key->is_requested = status != STATUS_OK;
    txn->may_lose_lock |= status != STATUS_OK; /* the unlock may still take effect */
}

static void txn_keep_answer(struct txn_key *key, struct reader *in)
{
    blob_drop(&key->answer); /* from an earlier pass */
    key->answer = blob_keep(read_slice(in, reader_left(in)));
}

static void txn_value_read(struct node_txn *txn, struct txn_key *key, struct reader *in,
                           uint64_t absence)
{
    bool holds = read_u8(in) != 0;
    uint64_t revision = read_u64(in) + 1;

    txn->is_then &= holds;
    txn->has_changed |= key->observed != revision;
    txn->is_unproven |=
        revision <= 2 && txn->count > 1 && (key->absence != absence || absence == 1);
    key->observed = revision;
    key->absence = absence;
    txn->answers_size += 4 + reader_left(in);
    if (txn->answers_size >= ANSWERS_SIZE_MAX)
        txn->status = STATUS_TOO_LARGE;
    txn_keep_answer(key, in);
}

/* Recovery has found a commit record. Applies the transaction that it contains. */
static void txn_redo(struct node *node, const struct node_txn *stuck, struct reader *in)
{
    uint64_t time;
    bool is_then = txn_branch_take(in, &time);
    uint64_t wall_ms = read_u64(in);
    enum status error;
    struct node_txn *txn = node_txn_new(node, read_slice(in, reader_left(in)), &error);

    if (!txn)
        return;
    txn->phase = PHASE_APPLY;
    txn->name = stuck->name;
    txn->is_then = is_then;
    txn->time = time;
    txn->wall_ms = wall_ms;
    txn_run(node, txn);
}

static void txn_decided(struct node *node, struct node_txn *txn, enum txn_response response,
                        struct reader *in)
{
    if (txn->phase == PHASE_RECOVER && response == TXN_COMMITTED) {
        if (!node_txn_is_applying(node, &txn->name))
            txn_redo(node, txn, in);
        txn->keys[0].is_requested = false;
    } else if (txn->phase == PHASE_RECOVER) {
        node_txn_note_aborted(node, &txn->name);
    } else if (txn->phase == PHASE_COMMIT && response != TXN_COMMITTED) {
        txn->has_conflict = true;
        txn->name_floor = read_u64(in);
    }
}

/* The first key that responds ends the wait, and the client gets the rest of that response. */
static void txn_woken(struct node *node, struct node_txn *txn, const struct txn_key *key,
                      struct reader *in)
{
    bool takes = txn->client && txn->client->op.kv.txn.will_take;
    struct reader reply = *in;
    bool is_woken = read_u8(&reply) != WAIT_TIMED_OUT;
    bool renews = !is_woken && txn_ticket_find(key->part.then).flags & TICKET_RENEWS;
    struct txn_ticket own = {is_woken || renews ? read_u64(&reply) : 0, renews ? TICKET_RENEWS : 0};

    if (!txn->client)
        return;
    node_task_answer(txn->client, read_slice(in, reader_left(in)), txn->name.stamp);
    txn_finish_client(node, txn, STATUS_OK, OUTCOME_NONE);
    txn->in_flight++; /* a response that arrives at once must not free the transaction */
    if (takes)
        node_txn_withdraw(node, txn, key, own);
    txn->in_flight--;
}

void node_txn_responded(struct node *node, struct node_task *child,
                        const struct node_outcome *outcome)
{
    struct node_txn *txn = node_txn_find(node, child->parent);
    uint32_t part = child->part;
    SCRATCH struct crdt_object decoded;
    struct txn_key *key;
    struct reader in;
    enum txn_response response;

    if (txn && txn->is_delete)
        node_txn_adjust_window(node, txn, node->now - child->started);
    node_task_end(node, child);
    if (!txn)
        return;
    ensure(txn->in_flight > 0 && part < txn->count);
    txn->in_flight--;
    key = &txn->keys[part];
    if (txn->phase == PHASE_UNLOCK) {
        txn_run(node, txn); /* if unlocking failed, a waiter will start recovery */
        return;
    }
    if (txn->phase == PHASE_BACK_OFF && part != txn->busy) {
        txn_unlocked(txn, key, outcome->status);
        txn_run(node, txn);
        return;
    }
    if (outcome->status != STATUS_OK ||
        crdt_object_decode(outcome->object, &decoded) != STATUS_OK || decoded.value_count == 0) {
        if (txn->status == STATUS_OK)
            txn->status = outcome->status == STATUS_OK ? STATUS_CORRUPT : outcome->status;
        key->is_applied = false;
        txn->is_unknown |= txn->phase == PHASE_COMMIT && outcome->outcome != OUTCOME_NOT_STORED;
        txn_run(node, txn);
        return;
    }
    in = reader_over(decoded.values[0].body);
    response = (enum txn_response)read_u8(&in);
    if (txn->phase == PHASE_WAIT)
        txn_woken(node, txn, key, &in);
    else if (txn->phase == PHASE_READ)
        txn_value_read(txn, key, &in, decoded.values[0].stamp);
    else if (txn->phase == PHASE_LOCK || txn->phase == PHASE_BACK_OFF)
        txn_locked(node, txn, key, response, &in);
    else if (txn->phase == PHASE_COMMIT || txn->phase == PHASE_RECOVER)
        txn_decided(node, txn, response, &in);
    else if (response == TXN_APPLIED && !(txn->is_delete && key->answer))
        txn_keep_answer(key, &in);
    else if (response != TXN_APPLIED && txn->is_delete)
        txn->status = STATUS_CONFLICT; /* a waiter has broken the lock */
    if (txn->is_delete && txn->client)
        node_txn_renew(node, txn->client);
    if (txn->phase == PHASE_APPLY) {
        key->observed = response == TXN_APPLIED ? outcome->revision : 0;
        txn->has_progress = true;
    }
    txn_run(node, txn);
}

/* --- choosing the next phase */

/* Chooses the branch from the votes of all keys, and checks that every key can apply it. */
static void txn_count_votes(struct node_txn *txn)
{
    size_t size = 0;

    txn->is_then = true;
    for (uint32_t i = 0; i < txn->count; i++)
        txn->is_then &= txn->keys[i].holds;
    for (uint32_t i = 0; i < txn->count && txn->status == STATUS_OK; i++) {
        size += 4 + txn->keys[i].sizes[txn->is_then];
        txn->status =
            size >= ANSWERS_SIZE_MAX ? STATUS_TOO_LARGE : txn->keys[i].error[txn->is_then];
    }
}

/* All requests for locks have been answered. Decides whether to commit, back off or abort. */
static void txn_locks_done(struct node *node, struct node_txn *txn)
{
    bool is_committed = txn->is_repeated && txn->status == STATUS_OK;

    /* Other clients may have written the keys since the namespace lock was lost. */
    if (txn->status == STATUS_OK && !is_committed && txn->nslock &&
        !node_nslock_is_held(node, txn->nslock))
        txn->status = STATUS_UNREACHABLE;
    if (txn->status == STATUS_OK && txn->has_conflict && !is_committed) {
        txn->has_conflict = false;
        node_txn_note_contention(node, txn);
        txn_enter(txn, PHASE_BACK_OFF);
        txn->next = txn->busy;
        return;
    }
    if (txn->status == STATUS_OK && !is_committed)
        txn_count_votes(txn);
    if (txn->holds_locks && txn->status == STATUS_OK && !txn->is_then) {
        txn_enter(txn, PHASE_HOLD);
        node_task_answer(txn->client, slice_of("", 1), txn->name.stamp);
        txn_finish_client(node, txn, STATUS_OK, OUTCOME_NONE);
        return;
    }
    txn_enter(txn, txn->status != STATUS_OK || is_committed ? PHASE_UNLOCK
                   : txn->is_delete                         ? PHASE_APPLY
                                                            : PHASE_COMMIT);
    if (is_committed) {
        uint8_t reply = (uint8_t)(TXN_REPEATED | txn->was_then);

        node_task_answer(txn->client, slice_of(&reply, 1), txn->name.stamp);
        txn_finish_client(node, txn, STATUS_OK, OUTCOME_NONE);
    } else if (txn->status != STATUS_OK) {
        txn_finish_client(node, txn, txn->status, OUTCOME_NOT_STORED);
    }
}

/* A read takes no locks: if two passes agree, all keys had these values at the moment between them.
 * Returns false if the transaction has finished. */
static bool txn_reads_done(struct node *node, struct node_txn *txn)
{
    txn->has_changed |= txn->is_unproven;
    txn->is_unproven = false;
    if (txn->status != STATUS_OK) {
        txn_finish_client(node, txn, txn->status, OUTCOME_NOT_STORED);
        return false;
    }
    if (!txn->has_changed) {
        if (txn_set_reply(node, txn))
            txn_finish_client(node, txn, STATUS_OK, OUTCOME_NONE);
        return false;
    }
    if (!txn->client)
        return false;
    /* Writers keep changing a key, so it takes the locks before its time runs out. */
    if (++txn->passes > READ_PASSES_MAX ||
        (txn->passes > 1 &&
         node->now > txn->client->started + (txn->client->deadline - txn->client->started) / 4)) {
        node_txn_renew(node, txn->client);
        node_txn_enqueue(node, txn);
        return false;
    }
    txn->has_changed = false;
    txn->is_then = true;
    txn_enter(txn, PHASE_READ);
    return true;
}

/* A pass over the keys has ended. If no client waits, the keys that have failed are tried again for
 * as long as some respond, because the next recovery would start with the first key again. Returns
 * false if the transaction has finished. */
static bool txn_applied(struct node *node, struct node_txn *txn)
{
    if (txn->status != STATUS_OK && txn->has_progress && !txn->is_delete && !txn->client) {
        txn->status = STATUS_OK;
        txn->has_progress = false;
        txn_enter(txn, PHASE_APPLY);
        return true;
    }
    metric_add(&node->metrics, METRIC_TXNS, txn->client != NULL);
    if (txn->status == STATUS_OK && !txn->is_delete)
        node_txn_delete_record(node, txn);
    if (txn->status != STATUS_OK && txn->is_delete)
        return false;
    if (txn_set_reply(node, txn))
        txn_finish_client(node, txn, STATUS_OK, OUTCOME_NONE);
    else
        txn_finish_client(node, txn, STATUS_DEADLINE, OUTCOME_UNKNOWN);
    return false;
}

/* All responses of a phase have arrived. Enters the next phase, or returns false if there is
 * none. */
static bool txn_next_phase(struct node *node, struct node_txn *txn)
{
    switch (txn->phase) {
    case PHASE_READ:
        return txn_reads_done(node, txn);
    case PHASE_LOCK:
        txn_locks_done(node, txn);
        return true;
    case PHASE_BACK_OFF: /* after a failed unlock, the name cannot be used again */
        txn_enter(txn, txn->status == STATUS_OK && !txn->may_lose_lock ? PHASE_LOCK : PHASE_UNLOCK);
        return true;
    case PHASE_COMMIT:
        if (txn->is_unknown) { /* recovery will find out */
            txn_finish_client(node, txn, STATUS_DEADLINE, OUTCOME_UNKNOWN);
            return false;
        }
        if (txn->status != STATUS_OK)
            txn_finish_client(node, txn, txn->status, OUTCOME_NOT_STORED);
        txn_enter(txn, txn->status == STATUS_OK && !txn->has_conflict ? PHASE_APPLY : PHASE_UNLOCK);
        return true;
    case PHASE_APPLY:
        return txn_applied(node, txn);
    case PHASE_UNLOCK:
        if (!txn->client || txn->status != STATUS_OK)
            return false;
        txn_start(node, txn, true);
        return true;
    case PHASE_RECOVER:
        txn_enter(txn, PHASE_UNLOCK);
        return txn->status == STATUS_OK;
    case PHASE_QUEUED:
    case PHASE_HOLD:
    case PHASE_WAIT:
        return false;
    }
    ensure_unreachable();
}

/* --- replying to the client */

static bool txn_set_reply(struct node *node, struct node_txn *txn)
{
    struct slice reply = txn->client ? node_txn_reply(node, txn) : SLICE_NONE;

    if (reply.size > 0)
        node_task_answer(txn->client, reply, txn->name.stamp);
    return reply.size > 0;
}

static void txn_finish_client(struct node *node, struct node_txn *txn, enum status status,
                              enum outcome unless_ok)
{
    struct node_task *client = txn->client;
    struct node_outcome outcome = {.status = status,
                                   .held = txn->phase == PHASE_HOLD ? txn->number : 0};

    if (!client)
        return;
    if (status == STATUS_OK)
        outcome.object = blob_slice(client->object);
    else
        outcome.outcome = txn->is_delete ? OUTCOME_UNKNOWN : unless_ok;
    txn->client = NULL;
    client->txn = 0;
    node_finish(node, client, &outcome);
}

void node_txn_expired(struct node *node, struct node_task *task)
{
    struct node_txn *txn = node_txn_find(node, task->txn);
    bool is_undecided = txn->phase <= PHASE_BACK_OFF || txn->phase == PHASE_UNLOCK;

    if (node_txn_extend(node, task, txn->phase == PHASE_COMMIT || txn->phase == PHASE_APPLY))
        return;
    if (txn->holds_locks && txn->phase == PHASE_APPLY && txn_set_reply(node, txn))
        txn_finish_client(node, txn, STATUS_OK, OUTCOME_NONE);
    if (is_undecided)
        txn->status = STATUS_DEADLINE; /* it unlocks its keys when they have responded */
    txn_finish_client(node, txn, STATUS_DEADLINE,
                      is_undecided ? OUTCOME_NOT_STORED : OUTCOME_UNKNOWN);
    if (txn->phase == PHASE_QUEUED) {
        list_remove(&txn->in_queue);
        node_txn_free(node, txn);
    }
}

static void node_txns_close(struct node *node)
{
    for (uint32_t i = 0; node->state.txns && i < TXNS_MAX; i++)
        if (node->state.txns->all[i])
            node_txn_free(node, node->state.txns->all[i]);
    free(node->state.txns);
    node->state.txns = NULL;
}

const struct node_subsystem node_txns_subsystem = {.close = node_txns_close,
                                                   .keeps_row = node_txn_is_live};
