/* change_log_model.h: an exhaustive model of a replicated log of changes, whose owners come from
 * the placement. It shares no code with the product.
 *
 * A **term** is the time in which one sequencer uses one ballot under one layout. It begins as
 * Paxos does: a quorum promises the ballot, and the sequencer adopts the log whose last entry has
 * the highest ballot, the longest of those. It continues as Raft does: the sequencer appends an
 * empty **first entry**, an owner accepts an entry only after a matching prefix, and only entries
 * from the first one on are committed by counting. The first entry thus records where the earlier
 * terms end, and no register is needed for that.
 *
 * The log has no entries about membership. A change of layout needs a new term instead. An owner
 * that has lost its disk changes the layout, and is **recovering** until it has the first entry of
 * a term under that layout. A move ends when a term of the joint layout has committed an entry.
 *
 * Three owners hold the log, and a fourth may replace the first. An entry is named by its position
 * and its ballot. Every message of a term may arrive at any time, and repeatedly. The sequencer
 * sends an entry before its own disk has it, so that disk is an owner like the others. A crash is a
 * step that no other one of the term follows. */
#ifndef GOSSAMER_CHANGE_LOG_MODEL_H
#define GOSSAMER_CHANGE_LOG_MODEL_H

#include <stdbool.h>
#include <xxhash.h>

#include "test.h"

#define OWNERS 4u
#define BEFORE 0x7u /* the owners before the move, as a mask */
#define AFTER 0xEu
#define TERMS_MAX 4u
#define LOG_MAX 6u
#define STEPS_MAX 120u

/* A layout is a set of these changes. Each owner learns of them at its own time. */
#define MOVING 1u
#define MOVED 2u
#define LOST 4u

enum rule {
    RULE_NONE,
    RULE_FENCE,       /* an owner accepts no entry below its promise */
    RULE_LAYOUT,      /* and none of another layout */
    RULE_PREFIX,      /* and only after the entry that precedes it in the term's log */
    RULE_TRUNCATE,    /* it truncates its log only at an entry that differs */
    RULE_SNAPSHOT,    /* a snapshot whose last entry it has does not replace its log */
    RULE_APPLY,       /* it applies only as far as its log is known to match */
    RULE_ADOPT,       /* a higher ballot wins over a longer log */
    RULE_FIRST_ENTRY, /* adopted entries are committed only together with the first entry */
    RULE_JOINT,       /* a move needs a quorum of both sets of owners */
    RULE_MOVE_END,    /* and ends only after a commit under the joint layout */
    RULE_RECOVERING,  /* a recovering owner makes no promise */
    RULE_RECOVERED,   /* it has recovered only with the first entry, and not with any entry */
    /* A follower may pass on the reply that came with an entry, once it has synced the entry: */
    RULE_REPLY_NOTICE, /* if the sequencer has reported its own sync */
    RULE_REPLY_QUORUM, /* and the two are a quorum */
    /* A read that a follower has forwarded needs no round: */
    RULE_READ_BALLOT, /* if the follower's promise was the term's ballot */
    RULE_READ_LAYOUT, /* and its layout that of the term */
    RULE_READ_OWN,    /* and both are still true of the sequencer's peer */
    RULE_READ_QUORUM, /* and the two are a quorum */
};

enum move { MOVE_NONE, MOVE_JOIN, MOVE_FORGET };

struct world {
    enum rule broken;
    uint8_t terms, writes;
    uint8_t move;
    uint8_t losers; /* one of these owners may lose its disk, or start with an older one */
};

/* All of the state consists of bytes, so that it can be hashed. Ballots are numbered from 1. */
struct log {
    uint8_t length;
    uint8_t ballots[LOG_MAX]; /* 0 after the end */
};

struct owner {
    uint8_t promise, layout;
    bool is_recovering;
    struct log log;
};

enum phase { PHASE_UNUSED, PHASE_FENCING, PHASE_SERVING };

struct term {
    uint8_t phase, peer, layout;
    bool has_crashed; /* its peer has lost its disk; its messages may still arrive */
    uint8_t promised; /* PHASE_FENCING: a mask of owners */
    struct log log;   /* PHASE_FENCING: the best one so far */
    uint8_t first;    /* the length of the log with the first entry */
    uint8_t commit;
    uint8_t acked[OWNERS]; /* the length that each owner has acknowledged */
    /* The most entries that were committed when each owner could forward a read for this term. */
    uint8_t must_read[OWNERS];
};

struct state {
    struct owner owners[OWNERS];
    struct term terms[TERMS_MAX + 1]; /* by ballot */
    struct log committed;             /* what clients may have been told */
    uint8_t layout, writes;
    bool may_end_move;
};

struct model {
    struct world world;
    uint64_t *seen;
    size_t seen_max, count;
    const char *failure;
    unsigned depth;
    struct {
        const char *what;
        unsigned peer, number;
    } path[STEPS_MAX];
};

static void step(struct model *model, struct state *next, unsigned peer, const char *what,
                 unsigned number);

static bool has_rule(const struct model *model, enum rule rule)
{
    return model->world.broken != rule;
}

static void require(struct model *model, bool holds, const char *failure)
{
    if (!holds && !model->failure)
        model->failure = failure;
}

/* --- logs and quorums */

static struct log log_prefix(struct log log, unsigned length)
{
    memset(log.ballots + length, 0, LOG_MAX - length);
    log.length = (uint8_t)length;
    return log;
}

static void log_append(struct log *log, unsigned ballot)
{
    assert_true(log->length < LOG_MAX);
    log->ballots[log->length++] = (uint8_t)ballot;
}

/* Returns the ballot of the entry at a position from 1, or 0 if there is none. */
static unsigned log_at(const struct log *log, unsigned position)
{
    return position > 0 ? log->ballots[position - 1] : 0;
}

static bool logs_agree(const struct log *a, const struct log *b, unsigned length)
{
    return memcmp(a->ballots, b->ballots, length) == 0;
}

static unsigned least(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

/* A forgotten owner still counts for the size of a quorum, but takes no part. */
static unsigned members(const struct model *model, unsigned layout)
{
    return layout & MOVED || (layout & MOVING && model->world.move == MOVE_FORGET) ? AFTER
           : layout & MOVING                                                       ? BEFORE | AFTER
                                                                                   : BEFORE;
}

static bool is_quorum(const struct model *model, unsigned set, unsigned layout)
{
    bool of_before = __builtin_popcount(set & members(model, layout) & BEFORE) >= 2;
    bool of_after = __builtin_popcount(set & AFTER) >= 2;

    if (layout & MOVED)
        return of_after;
    return layout & MOVING ? of_after && (of_before || !has_rule(model, RULE_JOINT)) : of_before;
}

/* --- fencing */

static void promise(struct model *model, const struct state *state, unsigned peer, unsigned ballot)
{
    struct state next = *state;
    struct owner *owner = &next.owners[peer];
    struct term *term = &next.terms[ballot];
    unsigned ours = log_at(&owner->log, owner->log.length);
    unsigned best = log_at(&term->log, term->log.length);

    if (term->phase == PHASE_UNUSED)
        *term = (struct term){PHASE_FENCING, (uint8_t)peer, .layout = owner->layout};
    if (term->phase != PHASE_FENCING || term->has_crashed || owner->promise >= ballot ||
        owner->layout != term->layout || (owner->is_recovering && has_rule(model, RULE_RECOVERING)))
        return;
    owner->promise = (uint8_t)ballot;
    term->promised |= (uint8_t)(1u << peer);
    if (ours != best && has_rule(model, RULE_ADOPT) ? ours > best
                                                    : owner->log.length > term->log.length)
        term->log = owner->log;
    if (is_quorum(model, term->promised, term->layout)) {
        log_append(&term->log, ballot);
        term->first = term->log.length;
        term->phase = PHASE_SERVING;
        term->promised = 0;
    }
    step(model, &next, peer, "promises ballot", ballot);
}

/* --- replication */

static bool may_accept(const struct model *model, const struct state *state, unsigned peer,
                       unsigned ballot)
{
    const struct owner *owner = &state->owners[peer];
    const struct term *term = &state->terms[ballot];

    return term->phase == PHASE_SERVING && members(model, term->layout) >> peer & 1 &&
           (owner->promise <= ballot || !has_rule(model, RULE_FENCE)) &&
           (owner->layout == term->layout || !has_rule(model, RULE_LAYOUT));
}

/* The owner has synced the term's log up to a position. It acknowledges, and applies entries. */
static void acknowledge(struct model *model, struct state *next, unsigned peer, unsigned ballot,
                        unsigned position)
{
    struct owner *owner = &next->owners[peer];
    struct term *term = &next->terms[ballot];
    unsigned applied =
        least(term->commit, has_rule(model, RULE_APPLY) ? position : owner->log.length);

    require(model, logs_agree(&owner->log, &next->committed, applied),
            "an owner applies an entry that is not committed");
    if (owner->promise < ballot)
        owner->promise = (uint8_t)ballot;
    if (term->acked[peer] < position)
        term->acked[peer] = (uint8_t)position;
    if (position >= term->first || !has_rule(model, RULE_RECOVERED))
        owner->is_recovering = false;
}

static void accept_entry(struct model *model, const struct state *state, unsigned peer,
                         unsigned ballot, unsigned position)
{
    const struct log *sent = &state->terms[ballot].log;
    struct state next = *state;
    struct log *log = &next.owners[peer].log;

    if (log->length + 1u < position ||
        (log_at(log, position - 1) != log_at(sent, position - 1) && has_rule(model, RULE_PREFIX)))
        return;
    if (log_at(log, position) != log_at(sent, position) || !has_rule(model, RULE_TRUNCATE)) {
        *log = log_prefix(*log, position - 1);
        log_append(log, log_at(sent, position));
    }
    acknowledge(model, &next, peer, ballot, position);
    step(model, &next, peer, "accepts an entry of ballot", ballot);
}

/* A snapshot stands for the committed entries up to a position. */
static void accept_snapshot(struct model *model, const struct state *state, unsigned peer,
                            unsigned ballot, unsigned position)
{
    const struct log *sent = &state->terms[ballot].log;
    struct state next = *state;
    struct log *log = &next.owners[peer].log;

    if (log_at(log, position) != log_at(sent, position) || !has_rule(model, RULE_SNAPSHOT))
        *log = log_prefix(*sent, position);
    acknowledge(model, &next, peer, ballot, position);
    step(model, &next, peer, "installs a snapshot of ballot", ballot);
}

/* Returns whether the sequencer or a follower may answer the write at a position. */
static bool is_committed(const struct model *model, const struct term *term, unsigned position)
{
    unsigned acked = 0, own = 1u << term->peer;

    for (unsigned i = 0; i < OWNERS; i++)
        acked |= (term->acked[i] >= position ? 1u : 0u) << i;
    if (position < term->first && has_rule(model, RULE_FIRST_ENTRY))
        return false;
    for (unsigned i = 0; i < OWNERS; i++)
        if (i != term->peer && acked >> i & 1 &&
            (acked & own || !has_rule(model, RULE_REPLY_NOTICE)) &&
            (is_quorum(model, own | 1u << i, term->layout) || !has_rule(model, RULE_REPLY_QUORUM)))
            return true;
    return is_quorum(model, acked, term->layout);
}

/* Commits as early as possible, which leaves the most to be lost. */
static void commit(struct model *model, struct state *state, struct term *term)
{
    for (unsigned position = term->log.length; position > term->commit; position--) {
        if (!is_committed(model, term, position))
            continue;
        require(model,
                logs_agree(&term->log, &state->committed, least(position, state->committed.length)),
                "a committed entry is replaced");
        if (position > state->committed.length)
            state->committed = log_prefix(term->log, position);
        term->commit = (uint8_t)position;
        state->may_end_move |= term->layout & MOVING;
    }
}

/* --- reads */

static bool follows(const struct model *model, const struct state *state, unsigned peer,
                    unsigned ballot)
{
    const struct owner *owner = &state->owners[peer];

    return (owner->promise == ballot || !has_rule(model, RULE_READ_BALLOT)) &&
           (owner->layout == state->terms[ballot].layout || !has_rule(model, RULE_READ_LAYOUT));
}

/* A read must see whatever was committed before the follower forwarded it. Its reply waits until
 * the entries that it has seen are committed too. */
static void check_reads(struct model *model, struct state *state, unsigned ballot)
{
    struct term *term = &state->terms[ballot];
    const struct owner *own = &state->owners[term->peer];
    bool serves = term->phase == PHASE_SERVING && term->commit == term->log.length &&
                  ((own->promise == ballot && own->layout == term->layout) ||
                   !has_rule(model, RULE_READ_OWN));

    for (unsigned i = 0; i < OWNERS && term->phase != PHASE_UNUSED && !term->has_crashed; i++) {
        if (i == term->peer || (!is_quorum(model, 1u << i | 1u << term->peer, term->layout) &&
                                has_rule(model, RULE_READ_QUORUM)))
            continue;
        if (follows(model, state, i, ballot) && state->committed.length > term->log.length)
            term->must_read[i] = state->committed.length;
        require(model, !serves || term->must_read[i] <= term->log.length,
                "a read misses a committed entry");
    }
}

/* --- layouts */

static void learn(struct model *model, const struct state *state, unsigned peer, unsigned change)
{
    struct state next = *state;

    next.owners[peer].layout |= (uint8_t)change;
    next.layout |= (uint8_t)change;
    step(model, &next, peer, "has layout", next.owners[peer].layout);
}

/* An older disk is detected, and its log is discarded. It has an older promise and layout. */
static void lose_disk(struct model *model, const struct state *state, unsigned peer,
                      unsigned promise)
{
    struct state next = *state;

    next.owners[peer] = (struct owner){(uint8_t)promise, LOST, .is_recovering = true};
    next.layout |= LOST;
    for (unsigned ballot = 1; ballot <= TERMS_MAX; ballot++)
        next.terms[ballot].has_crashed |=
            next.terms[ballot].phase != PHASE_UNUSED && next.terms[ballot].peer == peer;
    step(model, &next, peer, "loses its disk, and keeps promise", promise);
}

static void layout_steps(struct model *model, const struct state *state, unsigned peer)
{
    if (model->world.move != MOVE_NONE)
        learn(model, state, peer, MOVING);
    if (state->may_end_move || (state->layout & MOVING && !has_rule(model, RULE_MOVE_END)))
        learn(model, state, peer, MOVING | MOVED);
    if (state->layout & LOST)
        learn(model, state, peer, LOST);
    else if (model->world.losers >> peer & 1)
        for (unsigned promise = 0; promise <= state->owners[peer].promise; promise++)
            lose_disk(model, state, peer, promise);
}

/* --- the search */

static void owner_steps(struct model *model, const struct state *state, unsigned peer)
{
    for (unsigned ballot = 1; ballot <= model->world.terms; ballot++) {
        const struct term *term = &state->terms[ballot];

        if (members(model, state->owners[peer].layout) >> peer & 1)
            promise(model, state, peer, ballot);
        for (unsigned n = 1; n <= term->log.length && may_accept(model, state, peer, ballot); n++) {
            accept_entry(model, state, peer, ballot, n);
            if (n <= term->commit)
                accept_snapshot(model, state, peer, ballot, n);
        }
    }
    if (peer < 3 || model->world.move != MOVE_NONE)
        layout_steps(model, state, peer);
}

static void write_steps(struct model *model, const struct state *state)
{
    for (unsigned ballot = 1; ballot <= TERMS_MAX && state->writes < model->world.writes;
         ballot++) {
        struct state next = *state;
        struct term *term = &next.terms[ballot];

        if (term->phase != PHASE_SERVING || term->has_crashed)
            continue;
        log_append(&term->log, ballot);
        next.writes++;
        step(model, &next, term->peer, "executes a write under ballot", ballot);
    }
}

/* Erases the acknowledgements that can commit nothing more, so that equivalent states are equal. */
static void erase_old_acks(const struct model *model, struct term *term)
{
    for (unsigned i = 0; i < OWNERS; i++)
        if (term->acked[i] <= term->commit ||
            (term->acked[i] < term->first && has_rule(model, RULE_FIRST_ENTRY)))
            term->acked[i] = 0;
}

static bool is_new(struct model *model, const struct state *state)
{
    uint64_t hash = XXH3_64bits(state, sizeof(*state)) | 1;
    size_t at = hash % model->seen_max;

    while (model->seen[at] != 0 && model->seen[at] != hash)
        at = (at + 1) % model->seen_max;
    if (model->seen[at] == hash)
        return false;
    model->seen[at] = hash;
    assert_true(++model->count < model->seen_max / 4 * 3);
    return true;
}

/* Continues from `next`. After a failure, `path` holds the steps that led to it. */
static void step(struct model *model, struct state *next, unsigned peer, const char *what,
                 unsigned number)
{
    if (model->failure)
        return;
    assert_true(model->depth < STEPS_MAX);
    model->path[model->depth].what = what;
    model->path[model->depth].peer = peer;
    model->path[model->depth++].number = number;
    for (unsigned ballot = 1; ballot <= model->world.terms; ballot++) {
        commit(model, next, &next->terms[ballot]);
        erase_old_acks(model, &next->terms[ballot]);
    }
    for (unsigned ballot = 1; ballot <= model->world.terms; ballot++)
        check_reads(model, next, ballot);
    if (!model->failure && is_new(model, next)) {
        write_steps(model, next);
        for (unsigned i = 0; i < OWNERS; i++)
            owner_steps(model, next, i);
    }
    if (!model->failure)
        model->depth--;
}

/* Returns whether all properties hold in a world of at most `states` states. At the start, peer 0
 * is the sequencer of an empty log. */
static bool is_right(struct model *model, const struct world *world, size_t states)
{
    struct state state = {.owners = {{.promise = 1}, {.promise = 1}, {.promise = 1}},
                          .terms[1].phase = PHASE_SERVING};

    *model = (struct model){.world = *world, .seen_max = states / 2 * 3 + 1001};
    model->seen = calloc(model->seen_max, sizeof(*model->seen));
    assert_non_null(model->seen);
    step(model, &state, 0, "starts with ballot", 1);
    free(model->seen);
    return !model->failure;
}

#endif
