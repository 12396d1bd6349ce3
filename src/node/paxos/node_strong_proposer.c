/* node_strong_proposer.c: the proposer of CASPaxos. It runs one attempt of a Paxos round.
 *
 *   LOAD the local row --this peer's last version is chosen: skip the prepare phase--.
 *    |                                                                               v
 *    '-> PROMISE (locally) -> PREPARE (a quorum) -> PREPARED: apply the changes -> ACCEPT -> reply
 *
 * If a phase fails, the round backs off and starts again with a higher ballot. If no change has
 * any effect and the prepare phase was skipped, CONFIRM replaces ACCEPT: a quorum must still have
 * the same version. A large value may add FETCH_CHUNKS before the changes are applied, and
 * STORE_CHUNKS and CHUNKS_STORED before ACCEPT.
 *
 * The phases use the quorums and messages of ordinary reads and writes. node_strong_round.c
 * queues the requests, and starts and retries the attempts. */
#include "node_strong_impl.h"

#define LOCAL_POLLS_MAX 8u /* checks of a lock in the local row, before a quorum is asked */

static void round_prepare(struct node *node, struct node_task *round, const struct hash16 *before);
static void round_query(struct node *node, struct node_task *round, enum round_phase phase);
static void round_apply(struct node *node, struct node_task *round, const struct hash16 *before);
static void round_chunks_ready(struct node *node, struct node_task *round);
static node_task_done round_chunk_done;
static void round_accept(struct node *node, struct node_task *round, const struct hash16 *before);

/* --- the local row decides the next phase */

/* Returns whether the next batch restores a revision above `version`, from another cluster. That
 * needs a new ballot, because revisions have the time of their ballot and must not decrease. */
static bool round_restores_later(const struct node_task *round, uint64_t version)
{
    unsigned count = 0;

    list_each (struct node_task, task, &round->round.waiting, in_load) {
        const struct op *op = &task->op;

        if (count++ == CRDT_ONCE_MAX)
            break;
        if (op->kind == OP_UPDATE && op->kv.update == UPDATE_RESTORE &&
            op->kv.archived.revision > version)
            return true;
    }
    return false;
}

/* Returns whether this peer may continue from `version` without a prepare phase. A peer with an
 * outdated GC epoch may not, because it takes the epoch for its write from the promises. */
static bool round_can_skip_prepare(struct node *node, struct node_task *round, uint64_t version)
{
    uint64_t row;
    const struct strong_chosen *chosen = node_strong_chosen(node, round, &row);

    if (!node_strong_is_chosen(node, chosen, row, version) || !node_strong_may_vote(node, round))
        return false;
    if (sync_is_outdated(node->sync, place_partition(node->place, round->hash_prefix)))
        return false;
    if (round_restores_later(round, version))
        return false;
    round->round.version = version;
    round->round.ballot = crdt_order_ballot(version);
    round->round.layout = chosen->layout;
    round->gc = node_gc_number(node, round->hash_prefix);
    return true;
}

/* Resumes the round that node_strong_prepare_record has begun. False: its promises are void. */
static bool round_take_promises(struct node *node, struct node_task *round)
{
    struct crdt_object *blank = &node->object_b;
    uint64_t row, ballot = node_strong_promised(node, round);

    /* What a collected row leaves behind may equal a chosen version, but that is not a ballot. */
    if (!txn_is_record(round->op.ns) || ballot != crdt_order_ballot(ballot) ||
        !round_can_skip_prepare(node, round, ballot))
        return false;
    node_strong_chosen(node, round, &row)->row = 0; /* only one first version may use the ballot */
    crdt_object_clear(blank);
    crdt_order_promise(blank, round->round.ballot);
    blob_drop(&round->object);
    round->object = node_object_blob(blank);
    round->round.ballot_floor = round->round.ballot;
    round->round.phase = ROUND_PREPARED;
    return true;
}

/* Returns whether only blocked reads wait, and the local row shows the lock that blocked them. Any
 * owner may have such reads, and a prepare at each check would keep outbidding the proposer that is
 * trying to unlock the key. A quorum is still asked now and then, as the local row may be stale. */
static bool round_stays_blocked(struct node *node, const struct node_task *round)
{
    struct dot lock;

    if (round->round.polls == 0 || round->round.polls > LOCAL_POLLS_MAX)
        return false;
    list_each (const struct node_task, task, &round->round.waiting, in_load)
        if (!node_task_runs(task) || task->op.kind != OP_GET)
            return false;
    lock = crdt_order_locked(&node->object_a);
    return lock.stamp != 0 && lock.stamp == round->round.lock_holder.stamp &&
           lock.actor == round->round.lock_holder.actor;
}

void node_proposer_loaded(struct node *node, struct node_task *round, enum status status,
                          struct slice row)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct hash16 before;
    bool is_found = node_coord_found(node, round, node_task_key(round, buffer),
                                     status == STATUS_OK ? &row : NULL, &before);

    if (status == STATUS_OK && is_found && round_stays_blocked(node, round)) {
        list_take_all(&round->round.blocked, &round->round.waiting);
        node_round_idle(node, round);
        return;
    }
    round->round.polls = 0;
    if ((status != STATUS_OK && status != STATUS_MISSING && status != STATUS_CORRUPT) ||
        node_gc_is_purging(node, round->hash_prefix)) {
        node_round_retry(node, round, STATUS_LAYOUT);
    } else if (round->round.phase == ROUND_LOAD && is_found &&
               crdt_order_promised(&node->object_a) ==
                   crdt_order_ballot(crdt_order_version(&node->object_a)) &&
               round_can_skip_prepare(node, round, crdt_order_version(&node->object_a))) {
        blob_drop(&round->object);
        round->object = blob_keep(row);
        round_apply(node, round, &before);
    } else if (round->round.phase == ROUND_LOAD && status == STATUS_MISSING &&
               round_take_promises(node, round)) {
        round_apply(node, round, &before);
    } else if (round->round.phase == ROUND_LOAD && is_found && status != STATUS_CORRUPT &&
               node_strong_only_reads(node, round)) {
        round->round.is_read_only = true;
        round->round.version = crdt_order_version(&node->object_a);
        round->gc = node_gc_number(node, round->hash_prefix);
        blob_drop(&round->object);
        round->object = blob_keep(row);
        round_apply(node, round, &before);
    } else if (round->round.phase == ROUND_LOAD && node_round_hand_back(node, round)) {
        node_round_start(node, round); /* for the remaining tasks */
    } else if (round->round.phase == ROUND_LOAD) {
        round_prepare(node, round, &before);
    } else if (node_strong_promised(node, round) > round->round.ballot) {
        node_round_retry(node, round, STATUS_CONFLICT);
    } else if (round->gc < node_gc_number(node, round->hash_prefix)) {
        node_round_retry(node, round, STATUS_LAYOUT); /* the version may predate a GC round */
    } else if (round->round.phase == ROUND_CHUNKS_STORED &&
               ((uint8_t)list_count(&round->round.batch) < round->round.batch_size ||
                node_chunks_are_old(node, round))) {
        node_round_retry(node, round, STATUS_LAYOUT); /* a task has failed, or the chunks are old */
    } else if (round->round.phase == ROUND_CHUNKS_STORED && !node_strong_is_dated(node, round)) {
        node_round_retry(node, round, STATUS_LAYOUT);
    } else if (round->round.phase == ROUND_CHUNKS_STORED) {
        if (crdt_object_decode(blob_slice(round->object), &node->object_b) != STATUS_OK)
            ensure_unreachable(); /* node_strong_apply */
        round_accept(node, round, &before);
    } else {
        round_apply(node, round, &before);
    }
}

/* --- prepare */

/* Phase 1. Chooses a ballot above all known ones, promises it locally, and then asks the others. */
static void round_prepare(struct node *node, struct node_task *round, const struct hash16 *before)
{
    struct crdt_object *ours = &node->object_a;
    uint64_t floor = node_strong_promised(node, round);
    bool is_absent;

    floor = floor > round->round.ballot_floor ? floor : round->round.ballot_floor;
    round->round.ballot = node_strong_ballot(node, floor);
    round->round.ballot_floor = round->round.version = round->round.ballot;
    round->gc = node_gc_number(node, round->hash_prefix);
    blob_drop(&round->object);
    if (!node_strong_may_vote(node, round)) {
        round_query(node, round, ROUND_PREPARE);
        return;
    }
    is_absent = ours->entry_count == 0;
    crdt_order_promise(ours, round->round.ballot);
    round->object = node_object_blob(ours);
    node_strong_note_promise(node, round, node->self, blob_slice(round->object).size);
    if (is_absent && node_strong_absent_promise(node, round, round->round.ballot)) {
        round_query(node, round, ROUND_PREPARE);
        return;
    }
    round->round.phase = ROUND_PROMISE;
    node_task_go(round, STEP_COMMIT);

    enum status status = node_write_object(node, round, blob_slice(round->object), ours, before);

    if (status != STATUS_OK)
        node_round_retry(node, round, status);
}

static void round_request(struct node *node, struct node_task *round,
                          struct quorum_request *request, struct quorum_owner owners[SET_MAX])
{
    round->deadline = node_round_deadline(node, round);
    node_coord_request(node, round, request, owners);
    request->object = blob_slice(round->object);
    request->is_local_counted = node_strong_may_vote(node, round);
}

/* Reads the row from a quorum. ROUND_PREPARE also asks for promises. ROUND_CONFIRM only checks that
 * no other proposer has written a later version. */
static void round_query(struct node *node, struct node_task *round, enum round_phase phase)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    enum status status;

    round_request(node, round, &request, owners);
    node_balance_order(node, round, &request, owners);
    request.hedge_us = balance_hedge_after(node->balance, BALANCE_COPY);
    request.is_local_counted &= !round->round.is_unpromised;
    request.ballot = phase == ROUND_PREPARE ? round->round.ballot : 0;
    round->round.layout = request.layout;
    round->round.phase = phase;
    node_task_go(round, STEP_READ);
    status = quorum_get(node->quorum, node->now, &request);
    if (status != STATUS_OK)
        node_round_retry(node, round, status);
}

/* --- apply and accept */

bool node_proposer_lacks_time(struct node *node, struct node_task *round)
{
    if (node->clocks.is_known ||
        crdt_object_decode(blob_slice(round->object), &node->object_a) != STATUS_OK ||
        !node_clock_may_misjudge(node, &node->object_a, CONSISTENCY_QUORUM))
        return false;
    node_round_retry(node, round, STATUS_UNREACHABLE);
    return true;
}

void node_proposer_fetch(struct node *node, struct node_task *round)
{
    enum chunks_progress progress;

    round->round.phase = ROUND_FETCH_CHUNKS;
    progress = node_chunks_fetch(node, round, round_chunk_done);
    if (progress == CHUNKS_DONE)
        round_chunks_ready(node, round);
    else if (progress == CHUNKS_NONE)
        node_round_start(node, round);
}

/* Applies the waiting changes to `round->object`. Missing chunks are fetched, and new ones are
 * stored, before the version is sent. */
static void round_apply(struct node *node, struct node_task *round, const struct hash16 *before)
{
    enum chunks_progress progress;
    bool is_new;

    if (node_proposer_lacks_time(node, round))
        return;
    is_new = node_strong_apply(node, round);
    if (is_new && node_proposer_lacks_time(node, round))
        return;
    if (!is_new && !list_is_empty(&round->round.batch)) {
        round_query(node, round, ROUND_CONFIRM);
        return;
    }
    if (is_new && round->round.is_read_only) {
        node_round_retry(node, round, STATUS_NO_SPACE); /* it has no ballot */
        return;
    }
    /* Otherwise chunks are fetched only in an attempt without a prepare phase, and a peer that may
     * not vote makes none. */
    if (list_is_empty(&round->round.batch) && node_chunks_are_missing(round) &&
        !node_strong_may_vote(node, round))
        is_new = false;
    if (!is_new) {
        node_proposer_fetch(node, round);
        return;
    }
    round->round.phase = ROUND_STORE_CHUNKS;
    round->round.batch_size = (uint8_t)list_count(&round->round.batch);
    round->may_use_reserve = node_strong_may_use_reserve(round);
    progress = node_chunks_write(node, round, round_chunk_done);
    if (progress == CHUNKS_DONE)
        round_chunks_ready(node, round);
    else if (progress == CHUNKS_NONE)
        round_accept(node, round, before);
}

/* Continues after the round's chunks have been fetched or stored, or one of them has failed. */
static void round_chunks_ready(struct node *node, struct node_task *round)
{
    enum status status = node_chunks_status(round);
    uint64_t row;

    if (status == STATUS_MISSING || status == STATUS_CORRUPT) /* the root may be outdated */
        node_strong_chosen(node, round, &row)->row = 0;
    if (status == STATUS_MISSING && node_space_is_together(node, round->op.ns)) {
        node_together_confirm(node, round);
    } else if (status != STATUS_OK) {
        node_round_retry(node, round, status == STATUS_MISSING ? STATUS_LAYOUT : status);
    } else if (round->round.phase == ROUND_FETCH_CHUNKS) {
        node_round_start(node, round);
    } else {
        round->round.phase = ROUND_CHUNKS_STORED;
        node_task_load(node, round);
    }
}

static void round_chunk_done(struct node *node, struct node_task *child,
                             const struct node_outcome *outcome)
{
    struct node_task *round = node_chunk_done(node, child, outcome);

    if (round)
        round_chunks_ready(node, round);
}

/* Phase 2. Sends the new version to all acceptors, including this peer. */
static void round_accept(struct node *node, struct node_task *round, const struct hash16 *before)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    enum status status;

    round_request(node, round, &request, owners);
    list_each (struct node_task, task, &round->round.batch, in_load)
        request.is_awaited |= node_strong_succeeds_at_all(task);
    round->round.phase = ROUND_ACCEPT;
    node_task_go(round, STEP_WRITE);
    status = request.layout != round->round.layout ? STATUS_LAYOUT
                                                   : quorum_put(node->quorum, node->now, &request);
    if (status != STATUS_OK) {
        node_round_retry(node, round, status);
        return;
    }
    list_each (struct node_task, task, &round->round.batch, in_load)
        if (node_task_runs(task))
            task->coord.is_sent = true;
    status = node_strong_accept(node, round, blob_slice(round->object), before);
    if (status != STATUS_OK)
        quorum_stored(node->quorum, node->now, round->id, status);
}

void node_proposer_stored(struct node *node, struct node_task *round, enum status status)
{
    /* A refused promise may still be stored with the next write of its row. It does not count. */
    if (round->round.phase == ROUND_PROMISE && status == STATUS_UNKNOWN_OUTCOME && node->is_full)
        status = STATUS_NO_SPACE;
    if (round->round.phase == ROUND_ACCEPT) {
        if (status == STATUS_OK && !node_strong_may_vote(node, round))
            status = STATUS_RECOVERING;
        quorum_stored(node->quorum, node->now, round->id, status);
    } else if (status == STATUS_OK) {
        round_query(node, round, ROUND_PREPARE);
    } else if (status == STATUS_NO_SPACE && node_strong_has_client(round)) {
        round->round.is_unpromised = true; /* a quorum of the other replicas is enough */
        blob_drop(&round->object);
        round_query(node, round, ROUND_PREPARE);
    } else {
        node_round_retry(node, round, status);
    }
}

/* --- a quorum has responded */

/* Returns whether a quorum holds the version that the batch has read, and no later one. A sequencer
 * that knows its tail to be chosen may also count replicas that are still storing it. */
static bool round_is_confirmed(struct node *node, const struct node_task *round,
                               const struct quorum_output *done)
{
    struct crdt_object *latest = &node->object_a;

    return (done->is_settled || (node_op_is_of_log(&round->op) && !round->round.is_read_only)) &&
           crdt_object_decode(done->object, latest) == STATUS_OK &&
           crdt_order_version(latest) == round->round.version;
}

/* Two proposers can choose ballots in the same millisecond. The later one then takes a new ballot,
 * so that the millisecond and the count alone order a key's versions: Consul's indexes use them. */
static bool round_is_tied(struct node *node, const struct node_task *round, struct slice latest)
{
    return crdt_object_decode(latest, &node->object_a) == STATUS_OK &&
           crdt_stamp_ms(crdt_order_version(&node->object_a)) == crdt_stamp_ms(round->round.ballot);
}

/* Returns whether this peer has seen a quorum accept the version that a prepare has found. */
static bool round_has_chosen(struct node *node, const struct node_task *round, struct slice latest)
{
    uint64_t row;
    const struct strong_chosen *chosen = node_strong_chosen(node, round, &row);

    return chosen->row == row && crdt_object_decode(latest, &node->object_a) == STATUS_OK &&
           chosen->version == crdt_order_version(&node->object_a);
}

/* Returns whether a quorum has promised a ballot for a transaction record that does not exist, and
 * no request for it has arrived yet. */
static bool round_is_early(struct node *node, const struct node_task *round,
                           const struct quorum_output *done)
{
    return list_is_empty(&round->round.waiting) && txn_is_record(round->op.ns) &&
           done->gc >= node_gc_number(node, round->hash_prefix) &&
           crdt_object_decode(done->object, &node->object_a) == STATUS_OK &&
           crdt_order_version(&node->object_a) <= 1 && !crdt_order_is_before(&node->object_a);
}

void node_proposer_finish(struct node *node, struct node_task *round,
                          const struct node_outcome *outcome, const struct quorum_output *done)
{
    node_chunks_finish(node, round, CHUNKS_CHOSEN);
    round->round.tries = 0;
    round->round.is_full = false;
    node_strong_reply(node, round, outcome, done);
    node_round_start(node, round);
}

void node_strong_quorum_done(struct node *node, struct node_task *round,
                             const struct quorum_output *done)
{
    uint64_t row;
    struct strong_chosen *chosen = node_strong_chosen(node, round, &row);

    if (done->status != STATUS_OK) {
        if (chosen->row == row)
            chosen->row = 0;
        node_round_retry(node, round, done->status);
    } else if (round->round.phase == ROUND_CONFIRM && !round_is_confirmed(node, round, done)) {
        chosen->row = 0;
        node_round_retry(node, round, STATUS_CONFLICT);
    } else if (round->round.phase == ROUND_PREPARE && round_is_tied(node, round, done->object)) {
        node_round_retry(node, round, STATUS_CONFLICT);
    } else if (round->round.phase == ROUND_PREPARE && round_is_early(node, round, done)) {
        *chosen = (struct strong_chosen){row, round->round.ballot, round->round.layout};
        node_round_start(node, round);
    } else if (round->round.phase == ROUND_PREPARE) {
        round->gc = done->gc;
        round->round.is_settled = done->is_settled || round_has_chosen(node, round, done->object);
        blob_drop(&round->object);
        round->object = blob_keep(done->object);
        round->round.phase = ROUND_PREPARED;
        node_task_load(node, round);
    } else {
        struct node_outcome outcome = {0};

        if (round->round.phase == ROUND_ACCEPT && !node_space_is_together(node, round->op.ns)) {
            node_strong_set_chosen(node, round, round->round.version, round->round.layout);
            if (node_strong_hand_over(node, round))
                chosen->row = 0;
        }
        node_quorum_outcome(node, done, &outcome);
        node_proposer_finish(node, round, &outcome, done);
    }
}
