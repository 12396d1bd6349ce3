/* node_strong.c: changes of keys with one order, at the owner that proposes them: CASPaxos (Rystsov
 * 2018) with the quorums, rows and messages of ordinary writes (docs/internals/order.md). The other
 * side is node_strong_vote.c, what a change does to the value node_strong_apply.c.
 *
 *   LOOK --we wrote the version that is here--------------------------------.
 *    |                                                                       v
 *    '-> PROMISE (our own, durable) -> READ (owners promise, and show) -> WRITE --quorum--> told
 *    ^                                                                       |
 *    '----- a while later, under a higher ballot <--- refused, or silence ---'
 *
 * A large value has pages beside it (node_strong_pages.c). Before a change they are read if they
 * are not here (FETCH), and new ones are written before the version that names them (PAGES, PAGED).
 *
 * A round is a task of its own, one for each key at a time: changes that come meanwhile wait, and
 * go all together into the next. Who was chosen goes on without asking, for nobody else can have
 * written since: that costs one message to each owner and one answer, like an ordinary write.
 *
 * Nothing but a round writes rows of such keys. An owner that lacks one, or has another, has it
 * written anew (node_strong_vote.c); copying what one owner accepted would make it look chosen. */
#include <stdlib.h>

#include "node_strong_impl.h"
#include "script.h"

#define TRY_US INSTANT_S(2)            /* of one round */
#define PAUSE_MAX 6u                   /* doublings of a pause between two tries */
#define BARRED_US INSTANT_MS(50)       /* a key that a transaction has is looked at again */
#define PARKED_US INSTANT_MS(500)      /* and one that others only wait for */
#define BALLOT_LEFT CRDT_ONCE_MAX + 1u /* versions a ballot must have for one more round */

void node_strong_close(struct node *node)
{
    const struct map_entry *at = NULL;
    void *round;

    while (node->strong && (at = map_next(&node->strong->rounds, at, NULL, &round)))
        node_pages_end(round);
    if (node->strong)
        map_close(&node->strong->rounds);
    node_pages_close(node);
    script_texts_delete(node->texts);
    node->texts = NULL;
    free(node->strong);
    free(node->absent);
    node->strong = NULL;
    node->absent = NULL;
}

/* --- the tasks of a round */

static void round_end(struct node *node, struct node_task *round)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];

    ensure(list_is_empty(&round->round.waiting) && list_is_empty(&round->round.working) &&
           list_is_empty(&round->round.barred) && list_is_empty(&round->round.parked));
    (void)map_remove(&node->strong->rounds, strong_key(round, room));
    node_pages_end(round);
    node_task_end(node, round);
}

/* How long nobody's time is up. */
static uint64_t round_parked(const struct node *node, const struct node_task *round)
{
    uint64_t pause = PARKED_US;

    list_for_each (&round->round.parked, link) {
        instant until = list_entry(link, struct node_task, in_load)->coord.parked;

        pause = until > node->now + pause ? pause : until > node->now ? until - node->now : 1;
    }
    return pause;
}

/* Nobody is left, or all who are wait for a transaction. Whoever ends that wakes them, if he comes
 * here. */
static void round_rest(struct node *node, struct node_task *round)
{
    struct slice ns = effects_copy(node->fx, round->op.ns);
    struct slice key = effects_copy(node->fx, round->op.key);
    struct dot bar = round->round.bar;
    bool is_over = list_is_empty(&round->round.barred) && list_is_empty(&round->round.parked);
    bool is_stuck =
        bar.stamp != 0 &&
        node_txn_is_stuck(node, &bar, is_over ? 0 : node->now - round->round.barred_since);

    if (is_over) {
        round_end(node, round);
    } else if (list_is_empty(&round->round.barred)) {
        uint64_t pause = round_parked(node, round);

        round->round.phase = ROUND_BARRED;
        round->deadline = node->now + pause + TRY_US;
        node_task_pause_for(node, round, pause);
        return;
    } else {
        round->round.phase = ROUND_BARRED;
        round->round.barred_since = is_stuck ? node->now : round->round.barred_since;
        round->deadline = node->now + BARRED_US + TRY_US;
        node_task_pause_for(node, round, BARRED_US);
    }
    if (is_stuck)
        node_txn_help(node, &bar, ns, key);
}

/* Begins to look at our own row, if anybody is left who wants something. */
static void round_start(struct node *node, struct node_task *round)
{
    struct place_owners owners;
    struct list *link;

    ensure(list_is_empty(&round->round.working));
    if (list_is_empty(&round->round.waiting)) {
        round_rest(node, round);
        return;
    }
    place_owners(node->place, place_partition(node->place, round->hash_prefix), &owners);
    if (place_owners_find(&owners, node->self) < 0) {
        struct list left;

        node_strong_release(round);
        node_strong_unpark(round, true);
        list_take_all(&left, &round->round.waiting);
        round_end(node, round);
        while ((link = list_pop_front(&left))) {
            struct node_task *task = list_entry(link, struct node_task, in_load);

            if (node_task_runs(task))
                node_task_begin(node, task); /* others own it now */
            else
                node_replica_stored(node, task, STATUS_LAYOUT);
        }
        return;
    }
    heap_remove(&node->timers, &round->timer.in_timers);
    node_task_number(node, round); /* late answers to the last one are none to this */
    round->started = node->now;
    round->deadline = node->now + TRY_US;
    round->round.phase = ROUND_LOOK;
    round->round.is_unpromised = round->round.is_read_only = false;
    node_task_go(round, STEP_START);
    node_task_load(node, round);
}

void node_strong_again(struct node *node, struct node_task *round)
{
    node_strong_release(round);
    node_strong_unpark(round, true);
    round_start(node, round);
}

/* The round failed: some owners may have what it wrote. Whoever sent nothing yet hears of it when
 * that goes on; the others are tried until their time is up, and never count twice. */
static void round_retry(struct node *node, struct node_task *round, enum status status)
{
    uint64_t pause = INSTANT_MS(1)
                     << (round->round.tries < PAUSE_MAX ? round->round.tries : PAUSE_MAX);
    struct list *link, failed;

    list_init(&failed);
    while ((link = round->round.working.prev) != &round->round.working) {
        list_remove(link);
        list_push_front(&round->round.waiting, link);
    }
    round->round.tries++;
    if (status == STATUS_UNREACHABLE && round->round.is_unpromised)
        status = STATUS_NO_SPACE;
    round->round.is_full = status == STATUS_NO_SPACE;
    node_pages_rest(node, round, round->round.phase == ROUND_WRITE ? PAGES_UNKNOWN : PAGES_VOID);
    if (status == STATUS_CONFLICT)
        pause += instant_min(node_strong_contended(node, round), TRY_US);
    list_for_each_safe (&round->round.waiting, waiting) {
        struct node_task *task = list_entry(waiting, struct node_task, in_load);

        if (round->round.tries > TRIES_MAX && status != STATUS_CONFLICT &&
            status != STATUS_LAYOUT && !(node_task_runs(task) && task->coord.is_sent)) {
            list_remove(waiting);
            list_push_back(&failed, waiting);
        }
    }
    if (list_is_empty(&round->round.waiting))
        round->round.tries = 0; /* tasks that come later get attempts of their own */
    round->deadline = node->now + pause + TRY_US;
    node_task_pause_for(node, round, prng_below(&node->prng, pause) + 1);
    while ((link = list_pop_front(&failed))) {
        struct node_task *task = list_entry(link, struct node_task, in_load);

        if (node_task_runs(task))
            node_task_fail(node, task, status);
        else
            node_strong_alone(node, task, status);
    }
}

/* Gives those changes back that another owner should make by now. False: there are none. */
static bool round_return(struct node *node, struct node_task *round)
{
    struct list *link, back;

    list_init(&back);
    list_for_each_safe (&round->round.waiting, waiting) {
        struct node_task *task = list_entry(waiting, struct node_task, in_load);

        if (node_task_runs(task) && node_forward_returns(node, task)) {
            list_remove(waiting);
            list_push_back(&back, waiting);
        }
    }
    if (list_is_empty(&back))
        return false;
    while ((link = list_pop_front(&back))) {
        struct node_task *task = list_entry(link, struct node_task, in_load);

        if (task->kind == TASK_OP)
            node_task_fail(node, task, STATUS_NOT_OWNER); /* its entry peer sends it again */
        else
            node_task_begin(node, task);
    }
    return true;
}

void node_strong_begin(struct node *node, struct node_task *task, uint64_t above)
{
    struct node_strong *strong = node_strong_state(node);
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row_key = strong_key(task, room);
    struct op op = {
        .kind = OP_PUT, .consistency = CONSISTENCY_QUORUM, .ns = task->op.ns, .key = task->op.key};
    struct node_task *round = strong ? map_get(&strong->rounds, row_key) : NULL;
    bool is_new = !round, has_room = strong && (task->memory || node_task_keep(task, &task->op));

    if (has_room && is_new && (round = node_task_new(node, TASK_ROUND))) {
        list_init(&round->round.waiting);
        list_init(&round->round.working);
        list_init(&round->round.barred);
        list_init(&round->round.parked);
        round->hash_prefix = task->hash_prefix;
        if (!node_task_keep(round, &op) || map_put(&strong->rounds, row_key, round) != STATUS_OK) {
            node_task_end(node, round);
            round = NULL;
        }
    }
    if (!has_room || !round) {
        if (node_task_runs(task))
            node_task_fail(node, task, STATUS_OVERLOAD);
        else
            node_replica_stored(node, task, STATUS_OVERLOAD);
        return;
    }
    if (above > round->round.above)
        round->round.above = above;
    node_task_go(task, STEP_ROUND);
    list_push_back(&round->round.waiting, &task->in_load);
    if (is_new || round->round.phase == ROUND_BARRED)
        round_start(node, round);
}

void node_strong_agree(struct node *node, struct node_task *task)
{
    node_strong_begin(node, task, 0);
}

/* --- agreeing on the next version */

static void round_request(struct node *node, struct node_task *round,
                          struct quorum_request *request, struct quorum_owner owners[SET_MAX])
{
    node_coord_request(node, round, request, owners);
    request->object = blob_slice(round->object);
    request->is_local_counted = node_strong_votes(node, round);
}

/* Asks the owners what they hold. READ: and for their promise. CHECK: nothing is to be written, but
 * what the tasks are told must still be so, for somebody else may have gone on. */
static void round_ask(struct node *node, struct node_task *round, enum round_phase phase)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    enum status status;

    round_request(node, round, &request, owners);
    node_balance_order(node, round, &request, owners);
    request.hedge_us = balance_hedge_after(node->balance, BALANCE_COPY);
    request.is_local_counted &= !round->round.is_unpromised;
    request.ballot = phase == ROUND_READ ? round->round.ballot : 0;
    round->round.layout = request.layout;
    round->round.phase = phase;
    node_task_go(round, STEP_READ);
    status = quorum_get(node->quorum, node->now, &request);
    if (status != STATUS_OK)
        round_retry(node, round, status);
}

/* Chooses a ballot above all that are known, and gives it our own promise. */
static void round_promise(struct node *node, struct node_task *round, const struct hash16 *before)
{
    struct crdt_object *ours = &node->object_a;
    uint64_t above = node_strong_below(node, round), stamp;
    bool is_absent;

    above = above > round->round.above ? above : round->round.above;
    stamp = crdt_clock_next(&node->clock, node->wall_ms, above);
    round->round.ballot = crdt_stamp_of(crdt_stamp_ms(stamp) + 1) |
                          ((node->self ^ node->actor) & 15) * CRDT_BALLOT_VERSIONS;
    round->round.above = round->round.version = round->round.ballot;
    round->gc = node_gc_number(node, round->hash_prefix);
    blob_drop(&round->object);
    if (!node_strong_votes(node, round)) {
        round_ask(node, round, ROUND_READ);
        return;
    }
    is_absent = ours->entry_count == 0;
    crdt_order_promise(ours, round->round.ballot);
    round->object = node_strong_blob(ours);
    if (is_absent && round->object && node_strong_remembers(node, round, round->round.ballot)) {
        round_ask(node, round, ROUND_READ);
        return;
    }
    round->round.phase = ROUND_PROMISE;
    node_task_go(round, STEP_COMMIT);

    enum status status =
        round->object ? node_write_object(node, round, blob_slice(round->object), ours, before)
                      : STATUS_MEMORY;

    if (status != STATUS_OK)
        round_retry(node, round, status);
}

/* Returns whether the version in our row is ours and a quorum has it. A peer with an outdated GC
 * epoch cannot skip the promises, because it takes the epoch for its write from them. */
static bool round_goes_on(struct node *node, struct node_task *round)
{
    uint64_t row, version = crdt_order_version(&node->object_a);
    const struct strong_held *held = node_strong_held(node, round, &row);

    if (version == 0 || held->row != row || held->version != version ||
        !node_strong_votes(node, round) || held->layout != place_layout(node->place) ||
        crdt_order_promised(&node->object_a) != crdt_order_ballot(version) ||
        crdt_order_ballot(version + BALLOT_LEFT) != crdt_order_ballot(version))
        return false;
    if (sync_is_outdated(node->sync, place_partition(node->place, round->hash_prefix)))
        return false;
    round->round.version = version;
    round->round.ballot = crdt_order_ballot(version);
    round->round.layout = held->layout;
    round->gc = node_gc_number(node, round->hash_prefix);
    return true;
}

/* Sends the next version to all owners. */
static void round_send(struct node *node, struct node_task *round, const struct hash16 *before)
{
    struct quorum_owner owners[SET_MAX];
    struct quorum_request request;
    enum status status;

    round_request(node, round, &request, owners);
    round->round.phase = ROUND_WRITE;
    node_task_go(round, STEP_WRITE);
    status = request.layout != round->round.layout ? STATUS_LAYOUT
                                                   : quorum_put(node->quorum, node->now, &request);
    if (status != STATUS_OK) {
        round_retry(node, round, status);
        return;
    }
    list_for_each (&round->round.working, link)
        if (node_task_runs(list_entry(link, struct node_task, in_load)))
            list_entry(link, struct node_task, in_load)->coord.is_sent = true;
    status = node_write_object(node, round, blob_slice(round->object), &node->object_b, before);
    if (status != STATUS_OK)
        quorum_stored(node->quorum, node->now, round->id, status);
}

static uint8_t round_working(const struct node_task *round)
{
    uint8_t count = 0;

    list_for_each (&round->round.working, link)
        count++;
    return count;
}

/* Pages of a round have been read or written, or one could not be. */
static void round_paged(struct node *node, struct node_task *round)
{
    enum status status = node_pages_status(round);
    uint64_t row;

    if (status == STATUS_MISSING) { /* there is a later value, which does not name it */
        node_strong_held(node, round, &row)->row = 0;
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        round_retry(node, round, status);
    } else if (round->round.phase == ROUND_FETCH) {
        round_start(node, round);
    } else {
        round->round.phase = ROUND_PAGED;
        round->deadline = node->now + TRY_US;
        node_task_load(node, round);
    }
}

void node_strong_page(struct node *node, struct node_task *child,
                      const struct node_outcome *outcome)
{
    struct node_task *round = node_pages_heard(node, child, outcome);

    if (round)
        round_paged(node, round);
}

/* Makes the changes to `round->object`. What they need or make beside the value comes first. */
static void round_write(struct node *node, struct node_task *round, const struct hash16 *before)
{
    bool is_new = node_strong_apply(node, round);
    enum pages_way way;

    if (!is_new && !list_is_empty(&round->round.working)) {
        round_ask(node, round, ROUND_CHECK);
        return;
    }
    if (is_new && round->round.is_read_only) {
        round_retry(node, round, STATUS_NO_SPACE); /* it has no ballot */
        return;
    }
    round->round.phase = is_new ? ROUND_PAGES : ROUND_FETCH;
    round->round.changes = round_working(round);
    round->may_use_reserve = node_strong_may_use_reserve(round);
    way = is_new ? node_pages_store(node, round) : node_pages_fetch(node, round);
    if (way == PAGES_READY)
        round_paged(node, round);
    else if (way == PAGES_NONE && is_new)
        round_send(node, round, before);
    else if (way == PAGES_NONE)
        round_start(node, round);
}

void node_strong_look(struct node *node, struct node_task *round, enum status status,
                      struct slice row)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct hash16 before;
    bool is_found = node_coord_found(node, round, strong_key(round, room),
                                     status == STATUS_OK ? &row : NULL, &before);

    if ((status != STATUS_OK && status != STATUS_MISSING && status != STATUS_CORRUPT) ||
        node_gc_is_purging(node, round->hash_prefix)) {
        round_retry(node, round, STATUS_LAYOUT);
    } else if (round->round.phase == ROUND_LOOK && is_found && round_goes_on(node, round)) {
        blob_drop(&round->object);
        round->object = blob_copy(row);
        round_write(node, round, &before);
    } else if (round->round.phase == ROUND_LOOK && is_found && status != STATUS_CORRUPT &&
               node_strong_only_reads(node, round)) {
        round->round.is_read_only = true;
        round->round.version = crdt_order_version(&node->object_a);
        round->gc = node_gc_number(node, round->hash_prefix);
        blob_drop(&round->object);
        round->object = blob_copy(row);
        round_write(node, round, &before);
    } else if (round->round.phase == ROUND_LOOK && round_return(node, round)) {
        round_start(node, round); /* for those who are left */
    } else if (round->round.phase == ROUND_LOOK) {
        round_promise(node, round, &before);
    } else if (node_strong_below(node, round) > round->round.ballot) {
        round_retry(node, round, STATUS_CONFLICT);
    } else if (round->gc < node_gc_number(node, round->hash_prefix)) {
        round_retry(node, round, STATUS_LAYOUT); /* what was shown may be older than a drop */
    } else if (round->round.phase == ROUND_PAGED &&
               (round_working(round) < round->round.changes || node_pages_are_old(node, round))) {
        round_retry(node, round, STATUS_LAYOUT); /* somebody was told that his is not made */
    } else if (round->round.phase == ROUND_PAGED) {
        if (crdt_object_decode(blob_slice(round->object), &node->object_b) != STATUS_OK)
            ensure_unreachable(); /* node_strong_apply */
        round_send(node, round, &before);
    } else {
        round_write(node, round, &before);
    }
}

void node_strong_wrote(struct node *node, struct node_task *round, enum status status)
{
    if (round->round.phase == ROUND_WRITE) {
        if (status == STATUS_OK && !node_strong_votes(node, round))
            status = STATUS_RECOVERING;
        quorum_stored(node->quorum, node->now, round->id, status);
    } else if (status == STATUS_OK) {
        round_ask(node, round, ROUND_READ);
    } else if (status == STATUS_NO_SPACE && node_strong_has_client(round)) {
        round->round.is_unpromised = true; /* a quorum of the other replicas is enough */
        blob_drop(&round->object);
        round_ask(node, round, ROUND_READ);
    } else {
        round_retry(node, round, status);
    }
}

/* Tells whether a quorum holds the version that the tasks have looked at, and no later one. */
static bool round_still_holds(struct node *node, const struct node_task *round,
                              const struct quorum_output *done)
{
    struct crdt_object *latest = &node->object_a;

    return done->is_settled && crdt_object_decode(done->object, latest) == STATUS_OK &&
           crdt_order_version(latest) == round->round.version;
}

/* Two proposers can choose ballots in the same millisecond. The later one then takes a new ballot,
 * so that the millisecond and the count alone order a key's versions: Consul's indexes use them. */
static bool round_is_tied(struct node *node, const struct node_task *round, struct slice latest)
{
    return crdt_object_decode(latest, &node->object_a) == STATUS_OK &&
           crdt_stamp_ms(crdt_order_version(&node->object_a)) == crdt_stamp_ms(round->round.ballot);
}

void node_strong_done(struct node *node, struct node_task *round, const struct quorum_output *done)
{
    uint64_t row;
    struct strong_held *held = node_strong_held(node, round, &row);

    if (done->status != STATUS_OK || node->now >= round->deadline) {
        if (held->row == row)
            held->row = 0;
        round_retry(node, round, done->status == STATUS_OK ? STATUS_DEADLINE : done->status);
    } else if (round->round.phase == ROUND_CHECK && !round_still_holds(node, round, done)) {
        held->row = 0;
        round_retry(node, round, STATUS_CONFLICT);
    } else if (round->round.phase == ROUND_READ && round_is_tied(node, round, done->object)) {
        round_retry(node, round, STATUS_CONFLICT);
    } else if (round->round.phase == ROUND_READ) {
        round->gc = done->gc;
        blob_drop(&round->object);
        round->object = blob_copy(done->object);
        round->round.phase = ROUND_BASE;
        node_task_load(node, round);
    } else {
        if (round->round.phase == ROUND_WRITE) {
            *held = (struct strong_held){row, round->round.version, round->round.layout};
            node_strong_heard(node, round, node->self);
            if (node_strong_gives(node, round))
                held->row = 0;
        }
        node_pages_rest(node, round, PAGES_CHOSEN);
        round->round.tries = 0;
        round->round.is_full = false;
        node_strong_tell(node, round, done);
        round_start(node, round);
    }
}
