/* log_model.h: an exhaustive model of the log of a `together` namespace (docs/internals/log.md). It
 * shares no code with the product.
 *
 * Three owners store the tail register and the rows of one or two keys. A fourth may replace the
 * first. A term is the time in which one sequencer uses one ballot under one layout. Every tail
 * that was ever proposed may arrive at any time, and repeatedly. An acceptor stores the tail and
 * installs each row in separate steps and in any order, so a crash is a step that no other one
 * follows. A prepare is one step, because strong_model.h covers its interleavings. GC epochs are
 * left out.
 *
 * Entries are numbered from 1 as they are executed, and that number is the version of their rows.
 * The first entry writes all keys, and the others write key 0. */
#ifndef GOSSAMER_LOG_MODEL_H
#define GOSSAMER_LOG_MODEL_H

#include <stdbool.h>
#include <xxhash.h>

#include "test.h"

#define OWNERS 4u
#define JOINER 3u
#define BEFORE 0x7u /* the owners before the move, as a mask */
#define AFTER 0xEu
#define KEYS_MAX 2u
#define TERMS_MAX 3u
#define TAILS_MAX 12u /* of one term */
#define DELETE 2u     /* the entry that deletes key 0 in a world with garbage collection */
#define STEPS_MAX 160u

/* A layout is a set of these changes. Each owner learns of them at its own time. */
#define MOVING 1u
#define MOVED 2u
#define LOST 4u

enum rule {
    RULE_NONE,
    RULE_CHOSEN,       /* an acceptor installs the chosen entry, not the proposed one */
    RULE_INSTALL,      /* it acknowledges only after installing, even if it has the tail already */
    RULE_LAYOUT,       /* and only if the layout is still the same */
    RULE_MAY_VOTE,     /* and only if it may vote in the partitions of the rows */
    RULE_CURRENT,      /* it writes no row of a tail that a later one has replaced */
    RULE_AGAIN,        /* a takeover proposes the tail that it finds again */
    RULE_EMPTY,        /* and then an empty entry */
    RULE_MEMORY,       /* the sequencer reads the entries that are not installed from memory */
    RULE_CONFIRM,      /* a read waits until a quorum shows no later tail */
    RULE_DIGESTS,      /* the sequencer trusts its rows only if a quorum has the same */
    RULE_LATE_DIGESTS, /* digests count only after the takeover */
    RULE_LOCAL,        /* trust ends if an entry leaves memory before it is installed locally */
    RULE_TRUST_LAYOUT, /* and when the layout changes */
    RULE_RECOVERED,    /* a replica that has lost rows counts for no read and no digest */
    RULE_JOINT,        /* a move needs a quorum of both sets of owners */
    RULE_VOTE,         /* a GC vote needs the row's entry to be chosen in the stored tail */
    RULE_VOTE_LEFT     /* and to have left that tail */
};

enum move { MOVE_NONE, MOVE_JOIN, MOVE_FORGET };

struct world {
    enum rule broken;
    uint8_t terms, entries, keys;
    uint8_t move;
    uint8_t losers; /* one of these owners may lose its disk, or start with an older one */
    bool has_trust, has_gc;
};

/* All of the state consists of bytes, so that it can be hashed. */
struct tail {
    uint8_t chosen, proposed; /* 0 is an empty entry */
    uint8_t log;              /* a bit for each entry up to the proposed one */
};

struct owner {
    uint8_t promise, version; /* a term; and a term times TAILS_MAX plus an index */
    struct tail tail;
    uint8_t rows[KEYS_MAX];
    uint8_t layout;
    bool lacks_tail, lacks_rows;
    uint8_t copied; /* the owners whose rows it has copied while it lacks rows */
};

enum phase { PHASE_AGAIN, PHASE_EMPTY, PHASE_SERVING };

struct term {
    struct tail tails[TAILS_MAX];
    uint8_t last; /* the index of the latest tail */
    uint8_t peer, layout, phase;
    uint8_t acks;
    bool is_acked;   /* by a quorum */
    uint8_t memory;  /* a bit for each entry whose rows the sequencer holds in memory */
    uint8_t matched; /* the owners that have shown the sequencer's digest */
};

struct state {
    struct owner owners[OWNERS];
    struct term terms[TERMS_MAX];
    uint8_t term_count, entry_count;
    uint8_t layout, loser;
    uint8_t committed; /* a bit for each entry that clients know to be committed */
    uint8_t installed; /* and for each that a barrier may have promised */
    uint8_t votes, vote_layout;
    bool is_collected;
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

/* --- quorums */

static bool is_two(unsigned peers)
{
    return (peers & (peers - 1)) != 0;
}

static unsigned base_set(const struct model *model, unsigned layout)
{
    if (layout & MOVED)
        return AFTER;
    return layout & MOVING && model->world.move == MOVE_FORGET ? BEFORE & AFTER : BEFORE;
}

static unsigned owner_set(const struct model *model, unsigned layout)
{
    return base_set(model, layout) | (layout & MOVING ? AFTER : 0);
}

static bool is_quorum(const struct model *model, unsigned peers, unsigned layout)
{
    return is_two(peers & base_set(model, layout)) &&
           (!(layout & MOVING) || !has_rule(model, RULE_JOINT) || is_two(peers & AFTER));
}

static bool is_member(const struct model *model, const struct state *state, unsigned peer,
                      unsigned layout)
{
    return state->owners[peer].layout == layout && owner_set(model, layout) >> peer & 1;
}

/* A joining owner has forgotten nothing, so it votes while it copies. */
static bool has_lost(const struct state *state, unsigned peer, bool lacks)
{
    return lacks && state->loser >> peer & 1;
}

static unsigned tail_voters(const struct model *model, const struct state *state, unsigned layout)
{
    unsigned peers = 0;

    for (unsigned i = 0; i < OWNERS; i++)
        if (is_member(model, state, i, layout) && !has_lost(state, i, state->owners[i].lacks_tail))
            peers |= 1u << i;
    return peers;
}

static unsigned row_voters(const struct model *model, const struct state *state, unsigned layout)
{
    unsigned peers = 0;

    for (unsigned i = 0; i < OWNERS; i++)
        if (is_member(model, state, i, layout) &&
            !(has_lost(state, i, state->owners[i].lacks_rows) && has_rule(model, RULE_RECOVERED)))
            peers |= 1u << i;
    return peers;
}

static unsigned holders(const struct state *state, unsigned version)
{
    unsigned peers = 0;

    for (unsigned i = 0; i < OWNERS; i++)
        peers |= (unsigned)(state->owners[i].version == version) << i;
    return peers;
}

/* --- entries and rows */

static uint8_t bit_of(unsigned entry)
{
    return (uint8_t)(1u << entry & ~1u);
}

/* The last of these entries that writes the key, or 0. */
static unsigned latest(unsigned entries, unsigned key)
{
    return 31u - (unsigned)__builtin_clz((key == 0 ? entries : entries & bit_of(1)) | 1u);
}

static bool is_prefix(unsigned part, unsigned whole)
{
    return (whole & ((2u << latest(part, 0)) - 1)) == part;
}

/* A row that was collected reads as its tombstone. */
static unsigned read_as(const struct state *state, unsigned key, unsigned row)
{
    return key == 0 && row == 0 && state->is_collected ? DELETE : row;
}

static bool has_entry(const struct model *model, const struct owner *owner, unsigned entry)
{
    for (unsigned key = 0; key < model->world.keys; key++)
        if (owner->rows[key] < latest(bit_of(entry), key))
            return false;
    return true;
}

/* The oldest version that a quorum read can return, or UINT8_MAX if there is no quorum. */
static unsigned oldest_read(const struct model *model, const struct state *state, unsigned layout,
                            unsigned key)
{
    unsigned voters = row_voters(model, state, layout), oldest = UINT8_MAX;

    for (unsigned peers = voters; peers; peers = (peers - 1) & voters) {
        unsigned row = 0;

        if (!is_quorum(model, peers, layout))
            continue;
        for (unsigned i = 0; i < OWNERS; i++)
            if (peers >> i & 1 && state->owners[i].rows[key] > row)
                row = state->owners[i].rows[key];
        if (read_as(state, key, row) < oldest)
            oldest = read_as(state, key, row);
    }
    return oldest;
}

/* --- acceptors */

static bool would_accept(const struct model *model, const struct state *state, unsigned peer,
                         unsigned version)
{
    const struct owner *owner = &state->owners[peer];

    return is_member(model, state, peer, state->terms[version / TAILS_MAX].layout) &&
           owner->promise <= version / TAILS_MAX && owner->version < version;
}

static bool may_install(const struct model *model, const struct state *state, unsigned peer,
                        unsigned version)
{
    const struct owner *owner = &state->owners[peer];
    bool is_same = is_member(model, state, peer, state->terms[version / TAILS_MAX].layout);

    if (owner->version == version)
        return is_same || !has_rule(model, RULE_LAYOUT);
    return has_rule(model, RULE_CURRENT) ? would_accept(model, state, peer, version) : is_same;
}

static void deliver(struct model *model, const struct state *state, unsigned peer, unsigned version)
{
    const struct tail *tail = &state->terms[version / TAILS_MAX].tails[version % TAILS_MAX];
    unsigned entries = bit_of(tail->chosen);
    struct state next;

    if (would_accept(model, state, peer, version)) {
        next = *state;
        next.owners[peer].promise = (uint8_t)(version / TAILS_MAX);
        next.owners[peer].version = (uint8_t)version;
        next.owners[peer].tail = *tail;
        step(model, &next, peer, "stores tail", version);
    }
    if (!has_rule(model, RULE_CHOSEN))
        entries |= bit_of(tail->proposed);
    for (unsigned key = 0; key < model->world.keys; key++)
        if (state->owners[peer].rows[key] < latest(entries, key) &&
            may_install(model, state, peer, version)) {
            next = *state;
            next.owners[peer].rows[key] = (uint8_t)latest(entries, key);
            step(model, &next, peer, "installs a row of tail", version);
        }
}

static bool acknowledges(const struct model *model, const struct state *state, unsigned peer,
                         unsigned version)
{
    const struct owner *owner = &state->owners[peer];

    return owner->version == version && may_install(model, state, peer, version) &&
           !has_lost(state, peer, owner->lacks_tail) &&
           (!has_lost(state, peer, owner->lacks_rows) || owner->tail.chosen == 0 ||
            !has_rule(model, RULE_MAY_VOTE)) &&
           (has_entry(model, owner, owner->tail.chosen) || !has_rule(model, RULE_INSTALL));
}

/* --- sequencers */

/* Acknowledgements are counted at once. A sequencer that acts late has the same effect as a delay.
 */
static void count_acks(struct model *model, struct state *state, unsigned t)
{
    struct term *term = &state->terms[t];
    const struct tail *tail = &term->tails[term->last];

    for (unsigned i = 0; i < OWNERS && !term->is_acked; i++)
        if (acknowledges(model, state, i, t * TAILS_MAX + term->last))
            term->acks |= (uint8_t)(1u << i);
    if (!is_quorum(model, term->acks, term->layout))
        return;
    require(model, is_prefix(state->committed, tail->log) || is_prefix(tail->log, state->committed),
            "a committed entry is lost");
    state->committed |= tail->log;
    state->installed |= (uint8_t)(tail->log & ~bit_of(tail->proposed));
    term->is_acked = true;
    term->acks = 0;
    term->memory &= (uint8_t)~bit_of(tail->chosen);
    if (term->phase == PHASE_SERVING && has_rule(model, RULE_LOCAL) &&
        !has_entry(model, &state->owners[term->peer], tail->chosen))
        term->matched = 0;
    if (term->phase == PHASE_EMPTY || !has_rule(model, RULE_EMPTY))
        term->phase = PHASE_SERVING;
}

static void propose(struct model *model, const struct state *state, unsigned t, unsigned entry)
{
    struct state next = *state;
    struct term *term = &next.terms[t];
    struct tail tail = term->tails[term->last];

    assert_true(term->last + 1u < TAILS_MAX);
    term->tails[++term->last] =
        (struct tail){tail.proposed, (uint8_t)entry, tail.log | bit_of(entry)};
    term->is_acked = false;
    if (term->phase == PHASE_AGAIN)
        term->phase = PHASE_EMPTY;
    if (entry)
        next.entry_count++;
    if (has_rule(model, RULE_MEMORY))
        term->memory |= bit_of(entry);
    step(model, &next, term->peer, "proposes entry", entry);
}

static void take_over(struct model *model, const struct state *state, unsigned peer,
                      unsigned promised)
{
    struct state next = *state;
    struct term *term = &next.terms[next.term_count++];
    unsigned highest = 0;

    term->peer = model->world.has_trust ? (uint8_t)peer : 0;
    term->layout = state->owners[peer].layout;
    for (unsigned i = 0; i < OWNERS; i++) {
        if (!(promised >> i & 1))
            continue;
        next.owners[i].promise = state->term_count;
        if (state->owners[i].version >= highest) {
            highest = state->owners[i].version;
            term->tails[0] = state->owners[i].tail;
        }
    }
    if (!has_rule(model, RULE_AGAIN)) {
        term->tails[0] = (struct tail){term->tails[0].proposed, 0, term->tails[0].log};
        term->phase = PHASE_EMPTY;
    }
    step(model, &next, peer, "takes over with the promises of set", promised);
}

static void compare_digests(struct model *model, const struct state *state, unsigned t)
{
    const struct term *term = &state->terms[t];
    unsigned voters = row_voters(model, state, term->layout);

    if (!model->world.has_trust || !(voters >> term->peer & 1) ||
        is_quorum(model, term->matched, term->layout) ||
        (term->phase != PHASE_SERVING && has_rule(model, RULE_LATE_DIGESTS)))
        return;
    for (unsigned i = 0; i < OWNERS; i++) {
        struct state next = *state;

        if (i == term->peer || !((voters & ~term->matched) >> i & 1) ||
            (memcmp(state->owners[i].rows, state->owners[term->peer].rows, KEYS_MAX) != 0 &&
             has_rule(model, RULE_DIGESTS)))
            continue;
        next.terms[t].matched |= (uint8_t)(1u << i | 1u << term->peer);
        if (is_quorum(model, next.terms[t].matched, term->layout))
            next.terms[t].matched = BEFORE | AFTER;
        step(model, &next, term->peer, "has the same digest as peer", i);
    }
}

static void sequencer_steps(struct model *model, const struct state *state, unsigned t)
{
    const struct term *term = &state->terms[t];
    const struct tail *tail = &term->tails[term->last];

    compare_digests(model, state, t);
    if (!term->is_acked)
        return;
    if (term->phase != PHASE_SERVING || tail->proposed || (tail->chosen && model->world.has_gc))
        propose(model, state, t, 0);
    if (term->phase == PHASE_SERVING && state->entry_count < model->world.entries)
        propose(model, state, t, state->entry_count + 1u);
}

/* --- anti-entropy, recovery and moves */

static void copy_rows(struct model *model, const struct state *state, unsigned from, unsigned to)
{
    const struct owner *theirs = &state->owners[from];
    struct state next;

    for (unsigned key = 0; key < model->world.keys; key++)
        if (theirs->rows[key] > state->owners[to].rows[key]) {
            next = *state;
            next.owners[to].rows[key] = theirs->rows[key];
            step(model, &next, to, "copies a row from peer", from);
        }
    if (!state->owners[to].lacks_rows || theirs->lacks_rows ||
        !has_entry(model, &state->owners[to], theirs->rows[0]) ||
        state->owners[to].rows[1] < theirs->rows[1])
        return;
    next = *state;
    next.owners[to].copied |= (uint8_t)(1u << from);
    if (is_two(next.owners[to].copied & base_set(model, theirs->layout)))
        next.owners[to].copied = next.owners[to].lacks_rows = false;
    step(model, &next, to, "has copied all rows from peer", from);
}

/* The rules CHOSEN, ALIKE and BACK of strong_model.h. A repair brings the tail without its rows. */
static void recover_tail(struct model *model, const struct state *state, unsigned peer)
{
    const struct owner *ours = &state->owners[peer];
    unsigned voters = tail_voters(model, state, ours->layout) & ~(1u << peer), not_later = 0;
    struct state next;

    for (unsigned i = 0; i < OWNERS; i++) {
        const struct owner *theirs = &state->owners[i];

        if (!(voters >> i & 1))
            continue;
        if (theirs->version <= ours->version) {
            not_later |= 1u << i;
        } else if (is_quorum(model, voters & holders(state, theirs->version), ours->layout)) {
            next = *state;
            next.owners[peer].version = theirs->version;
            next.owners[peer].tail = theirs->tail;
            if (ours->promise < theirs->version / TAILS_MAX)
                next.owners[peer].promise = theirs->version / TAILS_MAX;
            step(model, &next, peer, "copies the tail from peer", i);
        }
    }
    if (state->loser >> peer & 1 ? is_quorum(model, not_later, ours->layout)
                                 : is_two(not_later & base_set(model, ours->layout))) {
        next = *state;
        next.owners[peer].lacks_tail = false;
        step(model, &next, peer, "has recovered tail", ours->version);
    }
}

static void set_layout(const struct model *model, struct state *state, unsigned peer,
                       unsigned layout)
{
    state->owners[peer].layout = (uint8_t)layout;
    state->owners[peer].copied = 0;
    if (peer == 0 && layout & MOVED)
        state->owners[peer] = (struct owner){.layout = (uint8_t)layout};
    for (unsigned t = 0; t < state->term_count; t++)
        if (state->terms[t].peer == peer && has_rule(model, RULE_TRUST_LAYOUT))
            state->terms[t].matched = 0;
}

/* An older disk has the rows of the first entry, and may still have the tail. */
static void lose_disk(struct model *model, const struct state *state, unsigned peer, bool is_older)
{
    struct state next = *state;
    struct owner *owner = &next.owners[peer];

    if (is_older && (model->world.has_gc || !(state->committed & bit_of(1)) || !owner->rows[0]))
        return;
    if (is_older)
        owner->rows[0] = 1;
    else
        *owner = (struct owner){0};
    owner->promise = 0;
    owner->lacks_tail = owner->lacks_rows = true;
    next.layout |= LOST;
    next.loser = (uint8_t)(1u << peer);
    set_layout(model, &next, peer, next.layout);
    step(model, &next, peer,
         is_older ? "starts with an older disk, layout" : "loses its disk, layout", next.layout);
}

static void layout_steps(struct model *model, const struct state *state, unsigned peer)
{
    const struct owner *owner = &state->owners[peer];
    unsigned change = state->layout & MOVING ? MOVED : MOVING;
    struct state next = *state;

    if (owner->layout != state->layout && (peer != 0 || model->world.move != MOVE_FORGET) &&
        (peer != JOINER || model->world.move)) {
        set_layout(model, &next, peer, state->layout);
        step(model, &next, peer, "learns layout", state->layout);
    }
    if (peer == JOINER && model->world.move && !(state->layout & MOVED) &&
        (change == MOVING || !(owner->lacks_rows || owner->lacks_tail))) {
        next = *state;
        next.layout |= (uint8_t)change;
        set_layout(model, &next, peer, owner->layout | change);
        step(model, &next, peer, "announces layout", next.layout);
    }
    if (model->world.losers >> peer & 1 && !state->loser &&
        owner_set(model, state->layout) >> peer & 1) {
        lose_disk(model, state, peer, false);
        lose_disk(model, state, peer, true);
    }
}

/* --- garbage collection */

static bool may_vote(const struct model *model, const struct owner *owner)
{
    unsigned entries = owner->tail.log & ~bit_of(owner->tail.proposed);

    if (has_rule(model, RULE_VOTE_LEFT))
        entries &= ~bit_of(owner->tail.chosen);
    return !owner->lacks_rows && (entries & bit_of(DELETE) || !has_rule(model, RULE_VOTE));
}

static void collect(struct model *model, const struct state *state, unsigned peer)
{
    const struct owner *owner = &state->owners[peer];
    struct state next = *state;

    if (owner->rows[0] != DELETE || (state->votes && owner->layout != state->vote_layout))
        return;
    if (state->is_collected) {
        next.owners[peer].rows[0] = 0;
        step(model, &next, peer, "drops the tombstone of entry", DELETE);
    } else if (may_vote(model, owner)) {
        next.votes |= (uint8_t)(1u << peer);
        next.vote_layout = owner->layout;
        next.is_collected = next.votes == owner_set(model, owner->layout);
        step(model, &next, peer, "votes to drop the tombstone of entry", DELETE);
    }
}

/* --- properties */

/* A sequencer never reads a row that is older than its log. It may read a newer one after it was
 * deposed, but can then neither commit an entry (count_acks) nor confirm a read. */
static void check_reads(struct model *model, const struct state *state, unsigned t)
{
    const struct term *term = &state->terms[t];
    unsigned log = term->tails[term->last].log;
    unsigned unchanged = tail_voters(model, state, term->layout);

    for (unsigned i = 0; i < OWNERS; i++)
        if (state->owners[i].version > t * TAILS_MAX + term->last)
            unchanged &= ~(1u << i);
    if (term->phase != PHASE_SERVING)
        return;
    for (unsigned key = 0; key < model->world.keys; key++) {
        unsigned local = read_as(state, key, state->owners[term->peer].rows[key]);

        if (latest(term->memory, key))
            continue;
        require(model, oldest_read(model, state, term->layout, key) >= latest(log, key),
                "an execution reads an old row from a quorum");
        require(model, !is_quorum(model, term->matched, term->layout) || local >= latest(log, key),
                "an execution trusts an old row");
    }
    if (term->is_acked &&
        (is_quorum(model, unchanged, term->layout) || !has_rule(model, RULE_CONFIRM)))
        require(model, log == state->committed, "a read misses a committed entry");
    /* A forwarded read does not wait for the tail that is being proposed. */
    if (is_quorum(model, unchanged, term->layout))
        require(model, is_prefix(state->committed, log), "an early read misses a committed entry");
}

static void check_rows(struct model *model, const struct state *state)
{
    for (unsigned i = 0; i < OWNERS; i++) {
        const struct owner *owner = &state->owners[i];

        require(model,
                !state->is_collected || owner->rows[0] != 1 || owner->layout < state->vote_layout,
                "a collected key returns");
        for (unsigned key = 0; key < model->world.keys; key++) {
            require(model, !(bit_of(owner->rows[key]) & ~state->committed),
                    "a stored row is not committed");
            if (i == 0 || owner->layout != state->owners[i - 1].layout)
                require(model,
                        oldest_read(model, state, owner->layout, key) >=
                            latest(state->installed, key),
                        "a listing misses a row after a barrier");
        }
    }
}

/* --- the search */

/* Erases the tails that can have no more effect, so that equivalent states are equal. */
static void erase_old_tails(const struct model *model, struct state *state, unsigned t)
{
    struct term *term = &state->terms[t];

    for (unsigned n = 0; n < term->last; n++) {
        unsigned version = t * TAILS_MAX + n;
        bool has_effect = !has_rule(model, RULE_CURRENT);

        for (unsigned i = 0; i < OWNERS; i++) {
            const struct owner *owner = &state->owners[i];

            has_effect |=
                owner_set(model, term->layout) >> i & 1 && !(owner->layout & ~term->layout) &&
                (owner->version == version || (owner->version < version && owner->promise <= t));
        }
        if (!has_effect)
            term->tails[n] = (struct tail){0};
    }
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

static void owner_steps(struct model *model, const struct state *state, unsigned peer)
{
    const struct owner *owner = &state->owners[peer];
    unsigned voters = tail_voters(model, state, owner->layout);

    for (unsigned t = 0; t < state->term_count; t++)
        for (unsigned n = 0; n <= state->terms[t].last; n++)
            deliver(model, state, peer, t * TAILS_MAX + n);
    layout_steps(model, state, peer);
    if (!is_member(model, state, peer, owner->layout))
        return;
    for (unsigned set = voters; set && state->term_count < model->world.terms;
         set = (set - 1) & voters)
        if (set >> peer & 1 && is_quorum(model, set, owner->layout))
            take_over(model, state, peer, set);
    for (unsigned from = 0; from < OWNERS; from++)
        if (from != peer && is_member(model, state, from, owner->layout))
            copy_rows(model, state, from, peer);
    if (owner->lacks_tail)
        recover_tail(model, state, peer);
    if (has_lost(state, peer, owner->lacks_rows)) {
        struct state next = *state;

        memset(next.owners[peer].rows, 0, KEYS_MAX);
        next.owners[peer].copied = 0;
        step(model, &next, peer, "purges the rows that it has copied in layout", owner->layout);
    }
    if (model->world.has_gc)
        collect(model, state, peer);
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
    for (unsigned t = 0; t < next->term_count; t++) {
        count_acks(model, next, t);
        erase_old_tails(model, next, t);
    }
    if (is_new(model, next)) {
        check_rows(model, next);
        for (unsigned t = 0; t < next->term_count; t++)
            check_reads(model, next, t);
        for (unsigned t = 0; t < next->term_count && !model->failure; t++)
            sequencer_steps(model, next, t);
        for (unsigned i = 0; i < OWNERS && !model->failure; i++)
            owner_steps(model, next, i);
    }
    if (!model->failure)
        model->depth--;
}

/* Returns whether all properties hold in a world of at most `states` states. At the start, peer 0
 * is the sequencer of an empty log. */
static bool is_right(struct model *model, const struct world *world, size_t states)
{
    struct state state = {.term_count = 1, .terms = {{.phase = PHASE_SERVING, .is_acked = true}}};

    state.owners[JOINER].lacks_tail = state.owners[JOINER].lacks_rows = true;
    *model = (struct model){.world = *world, .seen_max = states / 2 * 3 + 1001};
    model->seen = calloc(model->seen_max, sizeof(*model->seen));
    assert_non_null(model->seen);
    step(model, &state, 0, "starts with term", 0);
    free(model->seen);
    return !model->failure;
}

#endif
