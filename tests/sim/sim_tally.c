/* sim_tally.c: clients that count, and give what they counted a time to live (profile `ttl`,
 * docs/internals/types.md#expiry). A tally is a counter that lives through one round and is never
 * used again:
 *
 *      counted by all ........... its time is set ... still counted | no more ....... read ........
 *                                 |------------------ ttl --------------------|
 *                                                  nothing is missing ^       ^ nothing is left
 *
 *   T3  before its time is over no acknowledged count is missing
 *   T1  afterwards nobody who asks is shown anything of it
 *
 * A count that was not told may happen whenever its peer wakes up: then nothing is said of that
 * round's end. Nor when a peer had started shortly before, because stamps are then seconds ahead of
 * the clocks that the time goes by. Draws come from a generator of its own. */
#include <stdio.h>
#include <stdlib.h>

#include "sim.h"

#define THINK_US INSTANT_MS(60)
#define TIMEOUT_MS 1000u
#define SLACK_MS 4000u  /* clocks differ by 2 s at most; a try of the edge may run twice */
#define AHEAD_MS 12000u /* after a start */
#define REST_MS 4000u   /* how long a tally that is over is looked at */
#define TALLIES 3
#define ACTORS 5
#define COUNTS_MIN 4

enum tally_deed { DEED_READ, DEED_COUNT, DEED_END };

struct tally {
    uint32_t round, acked;
    uint64_t ttl_ms;
    bool is_unsure;
    instant begun, set,
        told; /* first count; asked for and told of its time: INSTANT_NEVER before */
};

struct tally_actor {
    bool is_busy;
    enum tally_deed deed;
    uint32_t node, boot, tally, round, floor;
    instant asked;
    ticket ticket;
};

struct sim_tally {
    struct prng rng;
    uint32_t boots; /* of all peers together, and since when */
    instant quiet_since;
    struct tally tally[TALLIES];
    struct tally_actor actor[ACTORS];
};

static void tally_open(struct tally *tally)
{
    *tally = (struct tally){.round = tally->round + 1,
                            .begun = INSTANT_NEVER,
                            .set = INSTANT_NEVER,
                            .told = INSTANT_NEVER};
}

void sim_tally_start(struct sim *sim)
{
    struct sim_tally *all = calloc(1, sizeof(*all));

    ensure(all && !sim->tally);
    sim->tally = all;
    prng_init(&all->rng, sim->seed ^ 0x7a117ull);
    for (uint32_t i = 0; i < TALLIES; i++)
        tally_open(&all->tally[i]);
    for (uint32_t i = 0; i < ACTORS; i++)
        sim_after(sim, prng_below(&all->rng, THINK_US), SIM_TALLY, SLICE_NONE)->node = i;
}

void sim_tally_close(struct sim *sim)
{
    free(sim->tally);
    sim->tally = NULL;
}

/* When the time of a tally is over, by the clock of whoever is `slack` early or late. */
static instant tally_end(instant from, const struct tally *tally, int64_t slack_ms)
{
    return from == INSTANT_NEVER ? from
                                 : from + INSTANT_MS((uint64_t)((int64_t)tally->ttl_ms + slack_ms));
}

static enum tally_deed tally_choose(struct sim *sim, struct tally *tally)
{
    struct prng *rng = &sim->tally->rng;
    instant last = tally_end(tally->set, tally, -(int64_t)(SLACK_MS + TIMEOUT_MS));

    if (tally->acked >= COUNTS_MIN && tally->set == INSTANT_NEVER && prng_chance(rng, 1, 8))
        return DEED_END;
    return sim->now < last && prng_chance(rng, 1, 2) ? DEED_COUNT : DEED_READ;
}

/* Peers that start have stamps ahead of the clocks. */
static void tally_watch(struct sim *sim)
{
    uint32_t boots = 0;

    for (uint32_t i = 0; i < sim->plan.peers; i++)
        boots += sim->nodes[i].boot;
    if (boots != sim->tally->boots)
        sim->tally->quiet_since = sim->now;
    sim->tally->boots = boots;
}

void sim_tally_act(struct sim *sim, uint32_t index)
{
    struct sim_tally *all = sim->tally;
    struct tally_actor *actor = &all->actor[index];
    struct sim_node *peer = sim_awake_peer(sim, &all->rng);
    struct event request = {.kind = EVENT_REQUEST};
    struct op *op = &request.request.op;
    char name[32];
    uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    struct tally *tally;

    sim_after(sim, prng_between(&all->rng, THINK_US / 2, THINK_US * 2), SIM_TALLY, SLICE_NONE)
        ->node = index;
    tally_watch(sim);
    if (!sim->are_clients_on || actor->is_busy || !peer)
        return;
    *actor = (struct tally_actor){
        .is_busy = true, .node = peer->index, .boot = peer->boot, .asked = sim->now};
    actor->ticket = ++sim->tickets;
    actor->tally = (uint32_t)prng_below(&all->rng, TALLIES);
    tally = &all->tally[actor->tally];
    if (sim->now > tally_end(tally->told, tally, SLACK_MS + REST_MS))
        tally_open(tally);
    actor->round = tally->round;
    actor->floor = tally->acked;
    actor->deed = tally_choose(sim, tally);
    op->ns = slice_text("tally");
    op->key =
        slice_of(name, (size_t)snprintf(name, sizeof(name), "t/%u/%u", actor->tally, actor->round));
    op->timeout_ms = TIMEOUT_MS;
    op->kind = actor->deed == DEED_READ ? OP_GET : OP_UPDATE;
    op->kv.update = actor->deed == DEED_END     ? UPDATE_EXPIRY
                    : actor->deed == DEED_COUNT ? UPDATE_COUNTER
                                                : 0;
    if (actor->deed == DEED_COUNT) {
        op->kv.body = slice_of(one, sizeof(one));
        tally->begun = instant_min(tally->begun, sim->now);
    } else if (actor->deed == DEED_END) {
        op->kv.ttl_ms = tally->ttl_ms = prng_between(&all->rng, 6000, 9000);
        tally->set = sim->now;
    }
    request.request.ticket = actor->ticket;
    sim_step(sim, peer, &request);
}

/* For how long after a start stamps may be ahead of the clocks: of a peer whose clock is far ahead
 * others follow the first packets, as far as they follow anybody. */
static uint64_t tally_ahead_ms(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].wall_offset_ms > (int64_t)SLACK_MS)
            return CRDT_CLOCK_AHEAD_MS + SLACK_MS;
    return AHEAD_MS;
}

static void tally_read(struct sim *sim, const struct tally_actor *actor, const struct tally *tally,
                       const struct result *result)
{
    int64_t number = result->status == STATUS_OK ? result->number : 0;
    bool is_quiet = sim->tally->quiet_since + INSTANT_MS(tally_ahead_ms(sim)) < tally->begun;

    sim->reads++;
    if (number < actor->floor && sim->now < tally_end(tally->set, tally, -(int64_t)SLACK_MS))
        sim_fail(sim, "T3: tally %u/%u shows %lld, %u were acknowledged", actor->tally,
                 actor->round, (long long)number, actor->floor);
    if (number > 0 && is_quiet && !tally->is_unsure &&
        actor->asked > tally_end(tally->told, tally, SLACK_MS))
        sim_fail(sim, "T1: tally %u/%u shows %lld, its time is over", actor->tally, actor->round,
                 (long long)number);
}

static void tally_answered(struct sim *sim, struct tally_actor *actor, const struct result *result)
{
    struct tally *tally = &sim->tally->tally[actor->tally];
    bool is_refused = result->status != STATUS_OK && result->outcome == OUTCOME_NOT_STORED;

    actor->is_busy = false;
    if (actor->round != tally->round)
        return;
    if (actor->deed == DEED_READ) {
        if (result->status == STATUS_OK || result->status == STATUS_MISSING)
            tally_read(sim, actor, tally, result);
        return;
    }
    if (sim->is_verbose)
        fprintf(stderr, "%10.6f client at peer-%u: tally %u/%u %s: status %d\n",
                (double)sim->now / 1e6, actor->node, actor->tally, actor->round,
                actor->deed == DEED_END ? "gets a time" : "is counted", (int)result->status);
    sim->acked += result->status == STATUS_OK;
    if (actor->deed == DEED_COUNT) {
        tally->acked += result->status == STATUS_OK;
        tally->is_unsure |= result->status != STATUS_OK && !is_refused;
    } else if (result->status == STATUS_OK) {
        tally->told = sim->now;
    } else if (is_refused) {
        tally->set = INSTANT_NEVER;
    } else {
        tally_open(tally); /* nobody knows whether it has a time */
    }
}

void sim_tally_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result)
{
    for (uint32_t i = 0; sim->tally && i < ACTORS; i++) {
        struct tally_actor *actor = &sim->tally->actor[i];

        if (actor->is_busy && actor->ticket == asked && actor->node == peer->index)
            tally_answered(sim, actor, result);
    }
}

void sim_tally_lost(struct sim *sim, const struct sim_node *peer)
{
    const struct result lost = {.status = STATUS_CLOSED, .outcome = OUTCOME_UNKNOWN};

    for (uint32_t i = 0; sim->tally && i < ACTORS; i++) {
        struct tally_actor *actor = &sim->tally->actor[i];

        if (actor->is_busy && actor->node == peer->index && actor->boot == peer->boot)
            tally_answered(sim, actor, &lost);
    }
}

bool sim_tally_is_idle(const struct sim *sim)
{
    for (uint32_t i = 0; sim->tally && i < ACTORS; i++)
        if (sim->tally->actor[i].is_busy)
            return false;
    return true;
}
