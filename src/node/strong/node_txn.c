/* node_txn.c: changes of several keys as one, at the peer that a client asked, or at one that ends
 * what another began (docs/internals/transactions.md). Each key has its own owners and its own
 * order; what is done at a key is node_txn_key.c.
 *
 *   TAKE every key --all had--> COMMIT the record --> DO it at every key --> told, record deleted
 *        |                           |
 *        |                           '--somebody gave it up--> LET all go, begin anew
 *        '--somebody has one---------------------------------> LET all go, TAKE them in order
 *
 * The record is the one thing that decides. Who waits for a key for too long, or finds a record
 * that nobody deletes, asks it: what is made is done to the end, and what is not never will be.
 *
 * All keys are taken at once. Whoever finds that others have some of them waits for the first of
 * these in the order of their names, keeps what is in front of it, and lets go what is behind it;
 * then he takes the others once more. So nobody waits in a circle, everybody has his turn, and
 * those who want the same keys wait for one of them and not for each. */
#include "redis.h"
#include "field.h"
#include "node_txn.h"

#define ASKED_MAX 64u   /* keys at once */
#define ASKED_IDLE 512u /* while few tasks are taken: they share a commit */
#define LOOKS_MAX 5u    /* of one that only reads */

/* --- asking */

/* What is asked in each phase. */
static const enum txn_step STEPS[] = {
    [PHASE_LOOK] = TXN_LOOK,     [PHASE_TAKE] = TXN_TRY, [PHASE_BACK] = TXN_LET,
    [PHASE_COMMIT] = TXN_COMMIT, [PHASE_DO] = TXN_DO,    [PHASE_LET] = TXN_LET,
    [PHASE_ASK] = TXN_ABORT,     [PHASE_WAIT] = TXN_WAIT};

/* Tells whether more is to be asked now. */
static bool txn_asks(const struct node *node, const struct node_txn *txn)
{
    bool is_idle = !txn->is_drop && pool_used(&node->tasks) < node->tasks.capacity / 8;
    uint32_t most = is_idle ? ASKED_IDLE : ASKED_MAX;
    bool is_record = txn->phase == PHASE_COMMIT || txn->phase == PHASE_ASK;

    if (txn->phase == PHASE_HOLD || txn->phase == PHASE_QUEUED ||
        (txn->phase == PHASE_LOOK && txn->status != STATUS_OK))
        return false;
    return txn->next < (is_record ? 1 : txn->count) && txn->open < most &&
           !(txn->phase == PHASE_TAKE && (txn->is_met || txn->status != STATUS_OK));
}

/* Tells whether a key has nothing to do with the phase. */
static bool txn_skips(const struct node_txn *txn, const struct txn_key *key)
{
    bool is_let =
        txn->phase == PHASE_LET || (txn->phase == PHASE_BACK && key != &txn->keys[txn->busy]);

    return (is_let && !key->is_asked) || (txn->phase == PHASE_TAKE && key->is_had);
}

/* What taking a key, or the change of it, consists of. */
static void txn_put_sides(struct node *node, struct node_txn *txn, struct txn_key *key,
                          struct txn_ask *ask)
{
    ask->then = key->part.then;
    ask->other = key->part.other;
    key->is_asked = true;
    if (txn->is_drop && txn->phase != PHASE_DO)
        node_drop_mark(node, ask);
    if (txn->use != USE_SCRIPTS || txn->phase == PHASE_DO)
        return;
    ask->then = node->txns->scripts->test(node, txn, (uint32_t)(key - txn->keys));
    if (ask->then.size == 0)
        txn->status = STATUS_OVERLOAD; /* there was no memory for its test */
}

static void txn_step(struct node *node, struct node_txn *txn)
{
    struct txn_key *key = &txn->keys[txn->next++];
    struct txn_ask ask = {.step = STEPS[txn->phase],
                          .name = txn->name,
                          .wall_ms = txn->wall_ms,
                          .is_then = txn->is_then,
                          .type = key->part.type};

    if (txn_skips(txn, key))
        return;
    if (txn->phase == PHASE_BACK && key == &txn->keys[txn->busy])
        ask.step = TXN_TAKE;
    if (txn->phase == PHASE_LOOK || txn->phase == PHASE_WAIT)
        ask.then = key->part.then;
    if (ask.step == TXN_TRY || ask.step == TXN_TAKE || ask.step == TXN_DO)
        txn_put_sides(node, txn, key, &ask);
    if (txn->phase == PHASE_WAIT && txn->client)
        ask.wall_ms = txn->client->op.wait_ms;
    if (txn->phase == PHASE_WAIT && txn->client)
        ask.is_then = txn->client->op.kv.txn.will_take;
    if (txn->phase == PHASE_COMMIT)
        ask.then = node_txn_rest(node, txn);
    if (txn->status == STATUS_OK || txn->phase >= PHASE_COMMIT)
        if (!node_txn_ask(node, txn, (uint32_t)(key - txn->keys), &ask) &&
            txn->phase != PHASE_LET && txn->status == STATUS_OK)
            txn->status = STATUS_OVERLOAD;
}

/* --- what they answer */

static void txn_taken(struct node *node, struct node_txn *txn, struct txn_key *key,
                      enum txn_told told, struct reader *in)
{
    uint32_t place = (uint32_t)(key - txn->keys);

    if (told == TOLD_BUSY) {
        key->is_asked = false;
        txn->busy = txn->is_met && txn->busy < place ? txn->busy : place;
        txn->is_met = true;
        return;
    }
    key->is_had = true;
    if (told == TOLD_DROPPED) {
        key->holds = true;
        key->answer = blob_copy(read_slice(in, reader_left(in)));
        txn->status = key->answer ? txn->status : STATUS_OVERLOAD;
        return;
    }
    key->holds = read_u8(in) != 0;
    key->why[1] = status_from_wire(read_u8(in));
    key->why[0] = status_from_wire(read_u8(in));
    key->sizes[1] = read_u32(in);
    key->sizes[0] = read_u32(in);
    if (txn->use == USE_SCRIPTS)
        blob_drop(&key->answer);
    if (txn->use == USE_SCRIPTS && !key->holds)
        key->answer = blob_copy(read_slice(in, reader_left(in)));
    if (key->holds || !node_txn_is_once(&key->part))
        return;
    key->holds = true; /* it says nothing about the others */
    if (txn->client && !txn->is_repeated) {
        txn->is_repeated = true;
        txn->status = node_txn_repeated(node, txn->client->op.kv.body,
                                        read_slice(in, reader_left(in)), &txn->was_then);
    }
}

/* A key behind the one that is waited for. */
static void txn_let(struct node_txn *txn, struct txn_key *key, enum status status)
{
    key->is_had = false;
    key->is_asked = status != STATUS_OK;
    txn->is_lost |= status != STATUS_OK; /* it may still be let go, at any time */
}

static void txn_answered(struct txn_key *key, struct reader *in)
{
    blob_drop(&key->answer); /* of an earlier look */
    key->answer = blob_copy(read_slice(in, reader_left(in)));
}

static void txn_seen(struct node_txn *txn, struct txn_key *key, struct reader *in, uint64_t absence)
{
    bool holds = read_u8(in) != 0;
    uint64_t revision = read_u64(in) + 1;

    txn->is_then &= holds;
    txn->is_moving |= key->seen != revision;
    txn->is_unproven |=
        revision <= 2 && txn->count > 1 && (key->absence != absence || absence == 1);
    key->seen = revision;
    key->absence = absence;
    txn->shown += 4 + reader_left(in);
    if (txn->use == USE_CLIENT && txn->shown >= VALUE_SIZE_MAX)
        txn->status = STATUS_TOO_LARGE;
    txn_answered(key, in);
}

static void txn_run(struct node *node, struct node_txn *txn);
static void txn_tell(struct node *node, struct node_txn *txn, enum status status,
                     enum outcome unless_ok);

/* The record has spoken of a transaction that another peer began. */
static void txn_resume(struct node *node, const struct node_txn *met, struct reader *in)
{
    bool is_then = read_u8(in) != 0;
    uint64_t wall_ms = read_u64(in);
    enum status why;
    struct node_txn *txn = node_txn_new(node, read_slice(in, reader_left(in)), &why);

    if (!txn)
        return;
    txn->phase = PHASE_DO;
    txn->name = met->name;
    txn->is_then = is_then;
    txn->wall_ms = wall_ms;
    txn_run(node, txn);
}

static void txn_decided(struct node *node, struct node_txn *txn, enum txn_told told,
                        struct reader *in)
{
    if (txn->phase == PHASE_ASK && told == TOLD_MADE) {
        if (!node_txn_is_ending(node, &txn->name, NULL))
            txn_resume(node, txn, in);
        txn->keys[0].is_asked = false;
    } else if (txn->phase == PHASE_COMMIT && told != TOLD_MADE) {
        txn->is_met = true;
        txn->above = read_u64(in);
    }
}

void node_txn_heard(struct node *node, uint64_t number, uint32_t part,
                    const struct node_outcome *outcome)
{
    struct node_txn *txn = node_txn_find(node, number);
    SCRATCH struct crdt_object shown;
    struct txn_key *key;
    struct reader in;
    enum txn_told told;

    if (!txn)
        return;
    ensure(txn->open > 0 && part < txn->count);
    txn->open--;
    key = &txn->keys[part];
    if (txn->phase == PHASE_LET) {
        txn_run(node, txn); /* who needs a key that is still had asks the record */
        return;
    }
    if (txn->phase == PHASE_BACK && part != txn->busy) {
        txn_let(txn, key, outcome->status);
        txn_run(node, txn);
        return;
    }
    if (outcome->status != STATUS_OK || crdt_object_decode(outcome->object, &shown) != STATUS_OK ||
        shown.value_count == 0) {
        if (txn->status == STATUS_OK)
            txn->status = outcome->status == STATUS_OK ? STATUS_CORRUPT : outcome->status;
        txn->is_unknown |= txn->phase == PHASE_COMMIT && outcome->outcome != OUTCOME_NOT_STORED;
        txn_run(node, txn);
        return;
    }
    if (txn->phase == PHASE_WAIT) {
        for (uint32_t i = 0; i < txn->count && node->txns->scripts; i++)
            node->txns->scripts->news(node, txn->keys[i].part.ns, txn->keys[i].part.key);
        if (txn->client)
            node_strong_answer(txn->client, SLICE_NONE, txn->name.stamp);
        txn_tell(node, txn, STATUS_OK, OUTCOME_NONE);
        txn_run(node, txn);
        return;
    }
    in = reader_over(shown.values[0].body);
    told = (enum txn_told)read_u8(&in);
    if (txn->phase == PHASE_LOOK)
        txn_seen(txn, key, &in, shown.values[0].stamp);
    else if (txn->phase == PHASE_TAKE || txn->phase == PHASE_BACK)
        txn_taken(node, txn, key, told, &in);
    else if (txn->phase == PHASE_COMMIT || txn->phase == PHASE_ASK)
        txn_decided(node, txn, told, &in);
    else if (told == TOLD_DONE && !(txn->is_drop && key->answer))
        txn_answered(key, &in);
    else if (told != TOLD_DONE && txn->is_drop)
        txn->status = STATUS_CONFLICT; /* a waiter has broken the lock */
    if (txn->is_drop && txn->client)
        node_txn_renew(node, txn->client);
    if (txn->phase == PHASE_DO)
        key->seen = outcome->revision;
    txn_run(node, txn);
}

/* --- telling the client */

static bool txn_reply(struct node *node, struct node_txn *txn)
{
    struct slice reply = txn->client ? node_txn_reply(node, txn) : SLICE_NONE;

    if (reply.size > 0)
        node_strong_answer(txn->client, reply, txn->name.stamp);
    return reply.size > 0;
}

static void txn_tell(struct node *node, struct node_txn *txn, enum status status,
                     enum outcome unless_ok)
{
    struct node_task *client = txn->client;
    struct node_outcome outcome = {.status = status};

    if (!client)
        return;
    if (status == STATUS_OK)
        outcome.object = blob_slice(client->object);
    else
        outcome.outcome = txn->is_drop ? OUTCOME_UNKNOWN : unless_ok;
    txn->client = NULL;
    client->txn = 0;
    node_finish(node, client, &outcome);
}

/* --- from phase to phase */

static void txn_go(struct node_txn *txn, enum txn_phase phase)
{
    txn->phase = phase;
    txn->next = 0;
    txn->shown = 0;
}

/* Begins, or begins anew under another name: nobody can do anything for the old one any more. */
static void txn_start(struct node *node, struct node_txn *txn)
{
    node_txn_name(node, txn);
    txn->wall_ms = node_wall_ms(node);
    txn->is_met = txn->is_lost = false;
    for (uint32_t i = 0; i < txn->count; i++) {
        txn->keys[i].is_asked = txn->keys[i].is_had = false;
        blob_drop(&txn->keys[i].answer); /* of a look: it may be old when the key is taken */
    }
    txn->is_then = true;
    txn->busy = node_txn_hot(node, txn);
    txn_go(txn, txn->busy < txn->count ? PHASE_BACK : PHASE_TAKE);
    txn->next = txn->busy < txn->count ? txn->busy : 0;
}

/* Puts together what all keys have told. */
static void txn_judge(struct node_txn *txn)
{
    size_t size = 0;

    txn->is_then = true;
    for (uint32_t i = 0; i < txn->count; i++)
        txn->is_then &= txn->keys[i].holds;
    for (uint32_t i = 0; i < txn->count && txn->status == STATUS_OK; i++) {
        size += 4 + txn->keys[i].sizes[txn->is_then];
        txn->status = txn->use == USE_CLIENT && size >= VALUE_SIZE_MAX
                          ? STATUS_TOO_LARGE
                          : txn->keys[i].why[txn->is_then];
    }
}

/* Every key has answered whether it is had, or one has refused. */
static void txn_took(struct node *node, struct node_txn *txn)
{
    bool is_made = txn->is_repeated && txn->status == STATUS_OK;

    if (txn->status == STATUS_OK && txn->is_met && !is_made) {
        txn->is_met = false;
        node_txn_met(node, txn);
        txn_go(txn, PHASE_BACK);
        txn->next = txn->busy;
        return;
    }
    if (txn->status == STATUS_OK && !is_made)
        txn_judge(txn);
    if (txn->use == USE_SCRIPTS && txn->status == STATUS_OK && !txn->is_then) {
        node->txns->scripts->moved(node, txn);
        return;
    }
    txn_go(txn, txn->status != STATUS_OK || is_made ? PHASE_LET
                : txn->is_drop                      ? PHASE_DO
                                                    : PHASE_COMMIT);
    if (is_made) {
        uint8_t reply = (uint8_t)(TXN_REPEATED | txn->was_then);

        node_strong_answer(txn->client, slice_of(&reply, 1), txn->name.stamp);
        txn_tell(node, txn, STATUS_OK, OUTCOME_NONE);
    } else if (txn->status != STATUS_OK) {
        txn_tell(node, txn, txn->status, OUTCOME_NOT_STORED);
    }
}

/* A read takes no locks: if two passes agree, all keys had these values at the moment between them.
 * A script's first pass is its working copies, unless it read an absent key. False: it is over. */
static bool txn_looked(struct node *node, struct node_txn *txn)
{
    bool is_unproven = txn->is_unproven;

    txn->is_unproven = false;
    if (txn->use == USE_CHECK && txn->status == STATUS_OK && is_unproven && !txn->is_moving &&
        txn->looks++ == 0) {
        txn_go(txn, PHASE_LOOK);
        return true;
    }
    txn->is_moving |= is_unproven;
    if (txn->use != USE_CLIENT) {
        node->txns->scripts->looked(node, txn);
        return false;
    }
    if (txn->status != STATUS_OK) {
        txn_tell(node, txn, txn->status, OUTCOME_NOT_STORED);
        return false;
    }
    if (!txn->is_moving) {
        if (txn_reply(node, txn))
            txn_tell(node, txn, STATUS_OK, OUTCOME_NONE);
        return false;
    }
    if (!txn->client)
        return false;
    /* Writers keep changing a key, so it takes the locks before its time runs out. */
    if (++txn->looks > LOOKS_MAX ||
        (txn->looks > 1 &&
         node->now > txn->client->started + (txn->client->deadline - txn->client->started) / 4)) {
        node_txn_renew(node, txn->client);
        node_txn_enqueue(node, txn);
        return false;
    }
    txn->is_moving = false;
    txn->is_then = true;
    txn_go(txn, PHASE_LOOK);
    return true;
}

/* Tells whether somebody still waits for it. */
static bool txn_is_wanted(const struct node_txn *txn)
{
    list_for_each (&txn->scripts, link)
        if (list_entry(link, struct txn_script, in_list)->task)
            return true;
    return txn->client != NULL;
}

/* All is answered that was asked in a phase. False: that was the last one. */
static bool txn_turn(struct node *node, struct node_txn *txn)
{
    switch (txn->phase) {
    case PHASE_LOOK:
        return txn_looked(node, txn);
    case PHASE_TAKE:
        txn_took(node, txn);
        return true;
    case PHASE_BACK: /* a name that was let go too late is of no use any more */
        txn_go(txn, txn->status == STATUS_OK && !txn->is_lost ? PHASE_TAKE : PHASE_LET);
        return true;
    case PHASE_COMMIT:
        if (txn->is_unknown) { /* whoever waits for a key will find out */
            txn_tell(node, txn, STATUS_DEADLINE, OUTCOME_UNKNOWN);
            return false;
        }
        if (txn->status != STATUS_OK)
            txn_tell(node, txn, txn->status, OUTCOME_NOT_STORED);
        txn_go(txn, txn->status == STATUS_OK && !txn->is_met ? PHASE_DO : PHASE_LET);
        return true;
    case PHASE_DO:
        metric_add(&node->metrics, METRIC_TXNS, txn->client || txn->use == USE_SCRIPTS);
        if (txn->status == STATUS_OK && !txn->is_drop)
            node_txn_forget(node, txn);
        if (txn->status != STATUS_OK && txn->is_drop)
            return false;
        if (txn_reply(node, txn))
            txn_tell(node, txn, STATUS_OK, OUTCOME_NONE);
        else
            txn_tell(node, txn, STATUS_DEADLINE, OUTCOME_UNKNOWN);
        return false;
    case PHASE_LET:
        if (!txn_is_wanted(txn) || txn->status != STATUS_OK)
            return false;
        txn_start(node, txn);
        return true;
    case PHASE_ASK:
        txn_go(txn, PHASE_LET);
        return txn->status == STATUS_OK;
    case PHASE_QUEUED:
    case PHASE_HOLD:
    case PHASE_WAIT:
        return false;
    }
    ensure_unreachable();
}

/* Starts those that have left the queue. One may finish at once and admit the next: that is left
 * to the outermost call, so the stack does not grow with the queue. */
static void txn_start_ready(struct node *node)
{
    struct list *link;

    if (node->txns->is_starting)
        return;
    node->txns->is_starting = true;
    while ((link = list_pop_front(&node->txns->ready)))
        node_txn_start(node, list_entry(link, struct node_txn, in_queue));
    node->txns->is_starting = false;
}

/* Asks what can be asked. A question that is answered at once comes back here: the loop goes on. */
static void txn_run(struct node *node, struct node_txn *txn)
{
    if (txn->is_running)
        return;
    txn->is_running = true;
    do
        while (txn_asks(node, txn))
            txn_step(node, txn);
    while (txn->open == 0 && txn_turn(node, txn));
    txn->is_running = false;
    if (txn->open > 0 || txn->phase == PHASE_HOLD)
        return;
    if (txn->phase != PHASE_QUEUED) {
        txn_tell(node, txn, txn->status, OUTCOME_NOT_STORED); /* unless the client has a reply */
        if (txn->use == USE_SCRIPTS)
            node->txns->scripts->ended(node, txn);
        node_txn_dequeue(node, txn);
    }
    txn_start_ready(node);
}

void node_txn_start(struct node *node, struct node_txn *txn)
{
    txn_start(node, txn);
    txn_run(node, txn);
}

void node_txn_go(struct node *node, struct node_txn *txn, enum txn_phase phase)
{
    txn_go(txn, phase);
    txn_run(node, txn);
}

void node_txn_look(struct node *node, struct node_txn *txn)
{
    txn_start(node, txn); /* questions have a name */
    node_txn_go(node, txn, PHASE_LOOK);
}

void node_txn_begin(struct node *node, struct node_task *task)
{
    enum status why = STATUS_OVERLOAD;
    struct node_txn *txn = NULL;

    if (task->op.kv.body.size > VALUE_SIZE_MAX - TXN_RECORD_FIXED)
        why = STATUS_TOO_LARGE;
    else if (node_txn_has_room(node))
        txn = node_txn_new(node, node_txn_once(node, task), &why);
    if (!txn) {
        node_finish(node, task,
                    &(struct node_outcome){.status = why, .outcome = OUTCOME_NOT_STORED});
        return;
    }
    node_task_go(task, STEP_GROUP);
    node_txn_allow(node, task, txn->count);
    task->txn = txn->number;
    txn->client = task;
    txn->is_drop = task->op.kv.txn.is_drop;
    if (task->op.wait_ms || node_txn_reads(txn)) {
        txn_start(node, txn);
        node_txn_go(node, txn, task->op.wait_ms ? PHASE_WAIT : PHASE_LOOK);
        return;
    }
    node_txn_enqueue(node, txn);
    txn_start_ready(node);
}

void node_txn_expired(struct node *node, struct node_task *task)
{
    struct node_txn *txn = node_txn_find(node, task->txn);
    bool is_open;

    if (node->txns->scripts && node->txns->scripts->expired(node, task))
        return;
    is_open = txn->phase <= PHASE_BACK || txn->phase == PHASE_LET;
    if (node_txn_extend(node, task, txn->phase == PHASE_COMMIT || txn->phase == PHASE_DO))
        return;
    if (is_open)
        txn->status = STATUS_DEADLINE; /* its keys are let go as soon as they have answered */
    txn_tell(node, txn, STATUS_DEADLINE, is_open ? OUTCOME_NOT_STORED : OUTCOME_UNKNOWN);
    if (txn->phase == PHASE_QUEUED) {
        list_remove(&txn->in_queue);
        node_txn_free(node, txn);
    }
}

/* --- ending what others began */

void node_txn_help(struct node *node, const struct dot *name, struct slice ns, struct slice key)
{
    const struct edit_step step = {.kind = EDIT_GET}; /* the key's part is not known yet */
    struct txn_part part = {.ns = ns, .key = key, .type = UPDATE_EDIT};
    uint8_t steps[EDIT_STEP_SIZE];
    struct writer out = writer_over(steps, sizeof(steps));
    enum status why;
    struct node_txn *txn;

    if (node_txn_is_ending(node, name, &part) || !node_txn_may_help(node))
        return;
    edit_put(&out, &step);
    part.then = writer_done(&out);
    out = effects_writer(node->fx, txn_part_size(&part));
    txn_part_put(&out, &part);
    txn = node_txn_new(node, writer_done(&out), &why);
    if (!txn)
        return; /* it is looked at again */
    metric_add(&node->metrics, METRIC_TXNS_HELPED, 1);
    node_txn_stuck(node, name);
    txn->name = *name;
    txn->keys[0].is_asked = !txn_is_record(ns) || key.size != TXN_RECORD_NAME;
    txn_go(txn, PHASE_ASK);
    txn_run(node, txn);
}

void node_txn_left(struct node *node, struct slice ns, struct slice key)
{
    struct dot name;

    if (field_hex(slice_of(key.data, 16), &name.actor) == 16 &&
        field_hex(slice_of(key.data + 16, key.size - 16), &name.stamp) == 16)
        node_txn_help(node, &name, ns, key);
}
