/* node_strong_round.c: the life of a Paxos round and the requests that wait for it. Each key has at
 * most one round at this peer. Requests that arrive during an attempt (node_strong_proposer.c)
 * wait, and form the batch of the next version. */
#include <stdlib.h>

#include "node_strong_impl.h"

#define PAUSE_MAX 6u              /* doublings of the backoff */
#define TIMEOUT_DOUBLINGS 4u      /* of the timeout of a phase */
#define BLOCKED_US INSTANT_MS(50) /* how often a locked key is checked */
#define PARKED_US INSTANT_MS(500) /* the same if tasks only wait for a change */

static void round_load(struct node *node, struct node_task *round);
static void round_end(struct node *node, struct node_task *round);

/* --- a request joins a round */

/* Creates the round for a task's key, which has none. NULL: overloaded. */
static struct node_task *round_new(struct node *node, const struct node_task *task)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct op op = {
        .kind = OP_PUT, .consistency = CONSISTENCY_QUORUM, .ns = task->op.ns, .key = task->op.key};
    struct node_task *round = node_task_for(node, TASK_ROUND, &op);

    if (!round)
        return NULL;
    list_init(&round->round.waiting);
    list_init(&round->round.batch);
    list_init(&round->round.blocked);
    list_init(&round->round.parked);
    list_init(&round->round.queue);
    round->hash_prefix = task->hash_prefix;
    if (map_put(&node->state.strong->rounds, node_task_key(task, buffer), round) == STATUS_OK)
        return round;
    node_task_end(node, round);
    return NULL;
}

void node_strong_enqueue(struct node *node, struct node_task *task, uint64_t floor)
{
    struct node_strong *strong = node_strong_state(node);
    struct node_task *round = strong ? node_strong_round(node, task) : NULL;
    bool is_new = !round, has_memory = strong && (task->memory || node_task_keep(task, &task->op));

    if (has_memory && is_new)
        round = round_new(node, task);
    if (!has_memory || !round) {
        if (node_task_runs(task))
            node_task_fail(node, task, STATUS_OVERLOAD);
        else
            node_replica_stored(node, task, STATUS_OVERLOAD);
        return;
    }
    if (floor > round->round.ballot_floor)
        round->round.ballot_floor = floor;
    round->round.polls = 0;
    node_task_go(task, STEP_ROUND);
    list_push_back(&round->round.waiting, &task->in_load);
    if (is_new || round->round.phase == ROUND_BLOCKED)
        node_round_start(node, round);
}

void node_strong_propose(struct node *node, struct node_task *task)
{
    if (node_strong_lacks_replica(node, task))
        node_task_fail(node, task, STATUS_UNREACHABLE);
    else if (node_op_is_direct(&task->op))
        node->above->run_direct(node, task);
    else
        node_strong_enqueue(node, task, 0);
}

void node_strong_prepare_record(struct node *node, struct slice ns, struct slice key)
{
    struct node_task record = {.op = {.ns = ns, .key = key}}, *round;

    node_task_hash(node, &record);
    if (node_strong_state(node) && !node_strong_round(node, &record) &&
        (round = round_new(node, &record)))
        round_load(node, round);
}

/* Another peer proposes from now on, so no task may stay here to wait for a change. */
static void round_unpark_all(struct node_task *round)
{
    node_strong_unpark(round);
    while (!list_is_empty(&round->round.queue))
        node_queue_poll(round);
}

void node_round_start(struct node *node, struct node_task *round)
{
    ensure(list_is_empty(&round->round.batch));
    if (list_is_empty(&round->round.waiting)) {
        node_round_idle(node, round);
        return;
    }
    if (!node_is_owner(node, place_partition(node->place, round->hash_prefix)) ||
        place_prefix_class(node->place, round->hash_prefix) != node_class(node, round->op.ns)) {
        struct list left;

        node_strong_unblock(round);
        round_unpark_all(round);
        list_take_all(&left, &round->round.waiting);
        round_end(node, round);
        list_drain (struct node_task, task, &left, in_load) {
            if (node_task_runs(task))
                node_task_begin(node, task); /* the key has other owners or another partition now */
            else
                node_replica_stored(node, task, STATUS_LAYOUT);
        }
        return;
    }
    if (node_strong_yields(node, round)) {
        round->deadline = node->now + BLOCKED_US + ATTEMPT_US;
        node_task_pause_for(node, round, BLOCKED_US);
        return;
    }
    round_load(node, round);
}

/* An attempt begins by loading the local row. */
static void round_load(struct node *node, struct node_task *round)
{
    heap_remove(&node->timers, &round->timer.in_timers);
    node_task_number(node, round); /* so that late replies to the last attempt are ignored */
    round->started = node->now;
    round->deadline = node->now + ATTEMPT_US;
    round->round.phase = ROUND_LOAD;
    round->round.is_unpromised = round->round.is_read_only = false;
    node_task_go(round, STEP_START);
    if (node_space_is_together(node, round->op.ns))
        node_together_attempt(node, round);
    else
        node_task_load(node, round);
}

void node_strong_resume(struct node *node, struct node_task *round)
{
    if (round->round.phase == ROUND_BLOCKED && !list_is_empty(&round->round.blocked))
        round->round.polls++;
    node_strong_unblock(round);
    node_strong_unpark(round);
    node_queue_poll(round);
    node_round_start(node, round);
}

/* --- taking tasks out of a round */

bool node_round_take(struct node *node, struct node_task *round, round_filter *filter,
                     struct list *taken)
{
    list_each_safe (struct node_task, task, &round->round.waiting, in_load) {
        if (filter(node, task)) {
            list_remove(&task->in_load);
            list_push_back(taken, &task->in_load);
        }
    }
    return !list_is_empty(taken);
}

static bool round_returns(struct node *node, const struct node_task *task)
{
    return node_task_runs(task) && node_forward_returns(node, task);
}

bool node_round_hand_back(struct node *node, struct node_task *round)
{
    struct list back;

    list_init(&back);
    if (!node_round_take(node, round, round_returns, &back))
        return false;
    round_unpark_all(round);
    list_drain (struct node_task, task, &back, in_load) {
        if (task->kind == TASK_OP)
            node_task_fail(node, task, STATUS_NOT_OWNER); /* its entry peer sends it again */
        else
            node_task_begin(node, task);
    }
    return true;
}

/* --- retrying and finishing */

/* Returns the latest of `deadline` and those of the requests in a list. */
static instant round_latest(const struct list *tasks, instant deadline)
{
    list_each (const struct node_task, task, tasks, in_load)
        if (node_task_runs(task) && task->deadline > deadline)
            deadline = task->deadline;
    return deadline;
}

/* The timeout doubles with each failed attempt, but only as far as some request will wait. Safety
 * does not depend on it (docs/internals/order.md#timeouts). */
instant node_round_deadline(const struct node *node, const struct node_task *round)
{
    uint64_t timeout = ATTEMPT_US + node_transfer_us(blob_slice(round->object).size);
    instant deadline = node->now + timeout;

    if (round->round.tries == 0)
        return deadline;
    deadline = round_latest(&round->round.batch, round_latest(&round->round.waiting, deadline));
    timeout <<= instant_min(round->round.tries, TIMEOUT_DOUBLINGS);
    return instant_min(deadline, node->now + timeout);
}

static bool round_is_unsent(struct node *node, const struct node_task *task)
{
    (void)node;
    return !node_task_runs(task) || !task->coord.is_sent;
}

static bool round_is_of_sequencer(struct node *node, const struct node_task *task)
{
    (void)node;
    return op_is_update(&task->op, UPDATE_LOG);
}

/* An attempt has failed, and some acceptors may have its version. After TRIES_MAX retries, changes
 * that were never sent fail. The others are retried until they time out; their names keep them from
 * being applied twice. */
void node_round_retry(struct node *node, struct node_task *round, enum status status)
{
    uint64_t pause = INSTANT_MS(1)
                     << (round->round.tries < PAUSE_MAX ? round->round.tries : PAUSE_MAX);
    struct list *link, failed;

    list_init(&failed);
    while ((link = round->round.batch.prev) != &round->round.batch) {
        list_remove(link);
        list_push_front(&round->round.waiting, link);
    }
    round->round.tries++;
    if (status == STATUS_UNREACHABLE && round->round.is_unpromised)
        status = STATUS_NO_SPACE;
    round->round.is_full = status == STATUS_NO_SPACE;
    if (round->round.phase == ROUND_PREPARE && status == STATUS_UNREACHABLE)
        node_strong_note_no_quorum(node, round);
    node_chunks_finish(node, round,
                       round->round.phase == ROUND_ACCEPT ? CHUNKS_UNKNOWN : CHUNKS_NOT_SENT);
    /* A log has its own backoff, and the time that a round has waited for it means nothing. */
    if (status == STATUS_CONFLICT && !node_space_is_together(node, round->op.ns))
        pause += instant_min(node_strong_contended(node, round),
                             node_round_deadline(node, round) - node->now);
    if (round->round.tries > TRIES_MAX && status != STATUS_CONFLICT && status != STATUS_LAYOUT)
        (void)node_round_take(node, round, round_is_unsent, &failed);
    /* A deposed sequencer backs off by itself. One without space must refuse some requests. */
    if (status == STATUS_NO_SPACE ||
        (status == STATUS_CONFLICT && round->round.phase != ROUND_PREPARE))
        (void)node_round_take(node, round, round_is_of_sequencer, &failed);
    if (list_is_empty(&round->round.waiting))
        round->round.tries = 0; /* tasks that come later get attempts of their own */
    round->deadline = node->now + pause + ATTEMPT_US;
    node_task_pause_for(node, round, prng_below(&node->prng, pause) + 1);
    list_drain (struct node_task, task, &failed, in_load) {
        if (node_task_runs(task))
            node_task_fail(node, task, status);
        else
            node_strong_copy_failed(node, task, status);
    }
}

static void round_end(struct node *node, struct node_task *round)
{
    SCRATCH uint8_t buffer[STORE_KEY_SIZE_MAX];

    ensure(list_is_empty(&round->round.waiting) && list_is_empty(&round->round.batch) &&
           list_is_empty(&round->round.blocked) && list_is_empty(&round->round.parked) &&
           list_is_empty(&round->round.queue));
    node_notify_round(node, round, KEY_EVENT_LOST);
    (void)map_remove(&node->state.strong->rounds, node_task_key(round, buffer));
    node_chunks_free(round);
    node_task_end(node, round);
}

/* Returns how long the round may sleep before a parked task times out. */
static uint64_t round_park_time(const struct node *node, const struct node_task *round)
{
    instant until = instant_min(node->now + PARKED_US, node_queue_deadline(node, round));

    list_each (struct node_task, task, &round->round.parked, in_load)
        until = instant_min(until, task->coord.parked_until);
    return until > node->now ? until - node->now : 1;
}

void node_round_idle(struct node *node, struct node_task *round)
{
    struct slice ns = effects_copy(node->fx, round->op.ns);
    struct slice key = effects_copy(node->fx, round->op.key);
    struct dot holder = round->round.lock_holder;
    bool is_unused = list_is_empty(&round->round.blocked) && list_is_empty(&round->round.parked) &&
                     node_queue_deadline(node, round) == INSTANT_NEVER;
    bool is_stuck =
        holder.stamp != 0 &&
        node_txn_is_stuck(node, &holder, is_unused ? 0 : node->now - round->round.blocked_since);

    if (is_unused) {
        round_end(node, round);
    } else if (list_is_empty(&round->round.blocked)) {
        uint64_t pause = round_park_time(node, round);

        round->round.phase = ROUND_BLOCKED;
        round->deadline = node->now + pause + ATTEMPT_US;
        node_task_pause_for(node, round, pause);
        return;
    } else {
        round->round.phase = ROUND_BLOCKED;
        round->round.blocked_since = is_stuck ? node->now : round->round.blocked_since;
        round->deadline = node->now + BLOCKED_US + ATTEMPT_US;
        node_task_pause_for(node, round, BLOCKED_US);
    }
    if (is_stuck)
        node_txn_recover(node, &holder, ns, key);
}

static void node_strong_close(struct node *node)
{
    const struct map_entry *at = NULL;
    void *round;

    while (node->state.strong && (at = map_next(&node->state.strong->rounds, at, NULL, &round)))
        node_chunks_free(round);
    if (node->state.strong) {
        map_close(&node->state.strong->rounds);
        free(node->state.strong->chosen);
    }
    free(node->state.strong);
    node->state.strong = NULL;
}

const struct node_subsystem node_strong_subsystem = {.close = node_strong_close,
                                                     .tick = node_strong_grow_chosen};
