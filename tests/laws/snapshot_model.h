/* snapshot_model.h: an exhaustive model of reading strong keys at one past time T
 * (docs/internals/history.md#strong-keys). It shares no code with the product.
 *
 * Key X has three acceptors, whose messages may be delayed or lost. Any number of readers scan it.
 * A transaction also writes key Y, whose rounds are atomic. A time is either early (up to T) or
 * late, and a proposer chooses an early one whenever the rules allow that. A prepare is one step.
 *
 * A round's number is also its ballot, and names the revision that it creates. 0 is the absent key.
 * The model fails if two reads of X differ, if reads of X and Y show half of the transaction, or if
 * a quorum lacks a revision that a reader needs. */
#ifndef GOSSAMER_SNAPSHOT_MODEL_H
#define GOSSAMER_SNAPSHOT_MODEL_H

#include <stdbool.h>
#include <xxhash.h>

#include "test.h"

#define ROUNDS_MAX 3u
#define ALL 7u /* the acceptors, as a mask */
#define SEEN_BITS 21u

enum rule {
    RULE_NONE,
    RULE_FLOOR,       /* an acceptor that has served a read rejects early times */
    RULE_ALL,         /* a head that is not closed is final only if all acceptors have it */
    RULE_LINKS,       /* a reader follows the links, and ignores other retained revisions */
    RULE_SETTLE,      /* a proposer rewrites a version that it does not know to be chosen */
    RULE_LOCK,        /* a reader waits for an early lock */
    RULE_PROMISE,     /* a backup does not trust an acceptor that has promised a later ballot */
    RULE_ONE_TIME,    /* all keys of a transaction get the commit time */
    RULE_AFTER_LOCKS, /* the commit time is late if the time of a lock is */
    RULE_COMMIT_FLOOR /* or if a round that took a lock has seen a floor */
};

struct world {
    enum rule broken;
    uint8_t rounds;
    bool has_txn;   /* otherwise clients write X alone */
    bool is_backup; /* each key is read once, and X from a quorum */
};

enum job { JOB_PUT, JOB_LOCK, JOB_APPLY, JOB_CLOSE, JOB_REWRITE };
enum answer { UNREAD, READ_ABSENT /* plus the revision */ };

struct round {
    uint8_t job, revision, accepted;
    bool is_locked, is_closed; /* of the version that it proposes */
    bool assigns_early, saw_floor;
    uint8_t previous; /* of the revision that it creates */
    bool is_late;     /* same */
};

struct state {
    struct round rounds[ROUNDS_MAX + 1];
    uint8_t count;
    uint8_t promised[3], head[3];
    uint8_t held[3]; /* a bit for each revision that is the head or is retained */
    uint8_t floors;
    uint8_t scanned, scanned_head; /* the acceptors that have shown a reader the same version */
    bool has_x, is_commit_late;    /* what the coordinator knows */
    bool is_y_locked, is_y_applied, is_y_late, has_y_floor;
    uint8_t x, y; /* enum answer */
};

struct model {
    struct world world;
    uint64_t *seen;
    size_t count;
    bool has_failed;
};

static void explore(struct model *model, const struct state *state);

static bool has(const struct model *model, enum rule rule)
{
    return model->world.broken != rule;
}

static bool is_quorum(unsigned mask)
{
    return (mask & (mask - 1)) != 0;
}

static bool is_closed(const struct state *state, const struct round *version)
{
    return version->is_closed || state->rounds[version->revision].is_late;
}

static bool is_committed(const struct state *state)
{
    return state->has_x && (state->is_y_locked || state->is_y_applied);
}

/* --- readers */

static void answer(struct model *model, struct state *state, uint8_t *key, uint8_t revision)
{
    model->has_failed |= *key != UNREAD && *key != READ_ABSENT + revision;
    *key = (uint8_t)(READ_ABSENT + revision);
    model->has_failed |= state->x != UNREAD && state->y != UNREAD &&
                         (state->x == READ_ABSENT) != (state->y == READ_ABSENT);
}

/* Finds the revision at T from a final head, through each quorum of retained rows. */
static void resolve(struct model *model, struct state *state, uint8_t head)
{
    for (unsigned missing = 0; missing < 3; missing++) {
        unsigned held = 1u | state->held[(missing + 1) % 3] | state->held[(missing + 2) % 3];
        uint8_t revision = head;

        while (state->rounds[revision].is_late) {
            revision = has(model, RULE_LINKS) ? state->rounds[revision].previous : revision - 1;
            while (!has(model, RULE_LINKS) && !(held >> revision & 1))
                revision--;
            model->has_failed |= !(held >> revision & 1);
        }
        answer(model, state, &state->x, revision);
    }
}

static void scan(struct model *model, struct state state, unsigned acceptor)
{
    const struct round *version = &state.rounds[state.head[acceptor]];
    bool is_enough = model->world.is_backup || !has(model, RULE_ALL);

    if (model->world.is_backup && state.x != UNREAD)
        return;
    state.floors |= (uint8_t)(1u << acceptor);
    state.scanned = state.scanned_head == state.head[acceptor] ? state.scanned : 0;
    state.scanned |= (uint8_t)(1u << acceptor);
    state.scanned_head = state.head[acceptor];
    if (model->world.is_backup && state.promised[acceptor] > state.head[acceptor] &&
        !is_closed(&state, version) && has(model, RULE_PROMISE))
        state.scanned = state.scanned_head = 0;
    if (is_quorum(state.scanned) &&
        (is_closed(&state, version) || ((!version->is_locked || !has(model, RULE_LOCK)) &&
                                        (state.scanned == ALL || is_enough)))) {
        resolve(model, &state, version->revision);
        state.scanned = state.scanned_head = 0;
    }
    explore(model, &state);
}

/* --- the rounds of X */

/* Turns the version that a prepare has found into a proposal. False: the job must wait. */
static bool propose(const struct model *model, struct state *state, struct round *round)
{
    bool is_late = round->saw_floor || is_closed(state, round);

    if (round->job == JOB_CLOSE) {
        if (round->is_locked && !is_closed(state, round))
            return false;
        round->is_closed = true;
    } else if (round->job == JOB_LOCK && !round->is_locked) {
        round->is_locked = true;
        round->is_closed = is_late;
        round->assigns_early = !is_late;
    } else if (round->job == JOB_PUT || (round->job == JOB_APPLY && round->is_locked)) {
        bool has_commit_time = round->job == JOB_APPLY && has(model, RULE_ONE_TIME);

        round->is_late = has_commit_time ? state->is_commit_late : is_late;
        round->assigns_early = !has_commit_time && !is_late;
        round->previous = round->revision;
        round->revision = state->count;
        round->is_locked = false;
    }
    return true;
}

static void prepare(struct model *model, struct state state, enum job job, unsigned missing)
{
    unsigned a = (missing + 1) % 3, b = (missing + 2) % 3;
    struct round base = state.rounds[state.head[a] > state.head[b] ? state.head[a] : state.head[b]];
    struct round *round = &state.rounds[++state.count];
    bool is_settled = state.head[a] == state.head[b] || !has(model, RULE_SETTLE);

    if (is_settled == (job == JOB_REWRITE))
        return;
    *round = (struct round){.job = (uint8_t)job,
                            .revision = base.revision,
                            .is_locked = base.is_locked,
                            .is_closed = base.is_closed,
                            .saw_floor = (state.floors & ~(1u << missing)) != 0};
    state.promised[a] = state.promised[b] = state.count;
    if (!propose(model, &state, round))
        return;
    round->job = job == JOB_CLOSE ? JOB_CLOSE : JOB_REWRITE; /* what is not needed any more */
    round->saw_floor &= round->is_locked && !state.has_x;
    explore(model, &state);
}

/* The proposer of the latest chosen version needs no prepare. The model allows that once. */
static void skip_prepare(struct model *model, struct state state, enum job job)
{
    state.rounds[++state.count].job = (uint8_t)job;
    if (propose(model, &state, &state.rounds[state.count]))
        explore(model, &state);
}

static void deliver(struct model *model, struct state state, uint8_t ballot, unsigned acceptor)
{
    struct round *round = &state.rounds[ballot];
    bool was_chosen = is_quorum(round->accepted);

    if (state.promised[acceptor] > ballot || state.head[acceptor] == ballot ||
        (round->assigns_early && state.floors >> acceptor & 1 && has(model, RULE_FLOOR)))
        return;
    state.promised[acceptor] = state.head[acceptor] = ballot;
    state.held[acceptor] |= (uint8_t)(1u << round->revision);
    round->accepted |= (uint8_t)(1u << acceptor);
    if (!was_chosen && is_quorum(round->accepted)) {
        round->accepted = ALL;
        if (round->job == JOB_CLOSE && !(model->world.is_backup && state.x != UNREAD))
            resolve(model, &state, round->revision);
        if (round->is_locked && !state.has_x) {
            state.has_x = true;
            state.is_commit_late |= (round->is_closed && has(model, RULE_AFTER_LOCKS)) ||
                                    (round->saw_floor && has(model, RULE_COMMIT_FLOOR));
        }
    }
    explore(model, &state);
}

/* --- key Y */

static void write_y(struct model *model, struct state state)
{
    if (!state.is_y_locked && !state.is_y_applied) {
        state.is_y_locked = true;
        state.is_y_late = state.has_y_floor;
        state.is_commit_late |= state.is_y_late && has(model, RULE_AFTER_LOCKS);
    } else if (state.is_y_locked && is_committed(&state)) {
        state.is_y_locked = false;
        state.is_y_applied = true;
        state.is_y_late = has(model, RULE_ONE_TIME) ? state.is_commit_late : state.has_y_floor;
    }
    explore(model, &state);
}

static void read_y(struct model *model, struct state state)
{
    state.has_y_floor = true;
    if (!state.is_y_locked || state.is_y_late || !has(model, RULE_LOCK))
        answer(model, &state, &state.y, state.is_y_applied && !state.is_y_late);
    explore(model, &state);
}

/* --- the search */

/* The acceptors are interchangeable, so their parts of the hash are added up. */
static uint64_t hash_of(struct state state)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < 3; i++) {
        uint8_t own[5 + ROUNDS_MAX] = {state.promised[i], state.head[i], state.held[i],
                                       state.floors >> i & 1, state.scanned >> i & 1};

        for (unsigned k = 0; k < ROUNDS_MAX; k++)
            own[5 + k] = state.rounds[k + 1].accepted >> i & 1;
        sum += XXH64(own, sizeof(own), 0);
        state.promised[i] = state.head[i] = state.held[i] = 0;
    }
    for (unsigned k = 1; k <= ROUNDS_MAX; k++)
        state.rounds[k].accepted = 0;
    state.floors = state.scanned = 0;
    return XXH64(&state, sizeof(state), sum);
}

static bool is_new(struct model *model, const struct state *state)
{
    uint64_t hash = hash_of(*state) | 1;
    size_t at = hash >> (64 - SEEN_BITS);

    while (model->seen[at] != 0 && model->seen[at] != hash)
        at = (at + 1) % (1u << SEEN_BITS);
    if (model->seen[at] == hash)
        return false;
    model->seen[at] = hash;
    assert_true(++model->count < 3u << (SEEN_BITS - 2));
    return true;
}

static void explore(struct model *model, const struct state *state)
{
    enum job write = !model->world.has_txn ? JOB_PUT : is_committed(state) ? JOB_APPLY : JOB_LOCK;

    if (model->has_failed || !is_new(model, state))
        return;
    if (state->count == 0)
        skip_prepare(model, *state, write);
    for (unsigned missing = 0; missing < 3 && state->count < model->world.rounds; missing++) {
        if (write != JOB_LOCK || !state->has_x)
            prepare(model, *state, write, missing);
        prepare(model, *state, JOB_REWRITE, missing);
        if (is_quorum(state->floors))
            prepare(model, *state, JOB_CLOSE, missing);
    }
    for (unsigned acceptor = 0; acceptor < 3; acceptor++) {
        for (uint8_t ballot = 1; ballot <= state->count; ballot++)
            deliver(model, *state, ballot, acceptor);
        scan(model, *state, acceptor);
    }
    if (model->world.has_txn) {
        write_y(model, *state);
        read_y(model, *state);
    }
}

/* Returns whether no order of events makes the model fail. */
static bool is_right(struct model *model, const struct world *world)
{
    *model = (struct model){.world = *world, .seen = calloc(1u << SEEN_BITS, sizeof(uint64_t))};
    assert_non_null(model->seen);
    explore(model, &(struct state){0});
    free(model->seen);
    return !model->has_failed;
}

#endif
