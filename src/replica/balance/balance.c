/* balance.c: what is known of peers, and when one is left alone for a while. Who is asked first
 * follows from it by one of several policies (balance_rank.c); how many are asked beside them has a
 * budget (balance_budget.c).
 *
 * Summing load and latency into one figure loses to looking at them one after the other (Prequal,
 * section 4.2): while a peer is not busy its latency says all, once it is busy its latency lags
 * behind its queue. So both are kept apart here, and queues count only where they are longer than
 * most (docs/internals/requests.md#choosing-an-owner).
 *
 * Four things keep the loop from feeding on itself.
 *  - Our own unanswered requests count at once, so that many requests in one millisecond do not all
 *    go to the peer whose last report was best.
 *  - A failure enters the latency as a slow answer, so that a peer which fails quickly does not
 *    attract the load (the fast 503).
 *  - The latency is an average over time: see balance_learn_for.
 *  - The latency fades while nobody asks: a peer that was slow once is tried again.
 *
 * A peer that fails five times in a row is ejected:
 *
 *            5 failures in a row, or its connection broke
 *      IN -------------------------> EJECTED 1 s x times (at most 30 s)
 *       ^                             ^   |
 *       | success       failure,      |   | time is over
 *       |               times + 1     |   v
 *       +--------------------------- TRIAL: one request at a time */
#include "balance_room.h"

#include <stdlib.h>
#include <string.h>

#include "ensure.h"
#include "bisect.h"

#define BALANCE_LOAD_FRESH INSTANT_S(1)     /* a load older than this is not believed (Prequal) */
#define BALANCE_FADE INSTANT_S(10)          /* the latency halves in this time without an answer */
#define BALANCE_MEMORY INSTANT_S(1)         /* what the average latency is taken over */
#define BALANCE_SAMPLE_MAX INSTANT_MS(100)  /* of it that one answer stands for, at most */
#define BALANCE_FAILURE_COST INSTANT_MS(50) /* a failure counts as an answer at least so slow */
#define BALANCE_EJECT_STEP INSTANT_S(1)     /* first ejection; each failed trial adds one */
#define BALANCE_EJECT_TIMES_MAX 30          /* 30 s at most: a mended peer is back within that */
#define BALANCE_LATENCY_UNIT_US 16u         /* of the load word */

struct balance *balance_new(const struct balance_config *config)
{
    struct balance *balance = calloc(1, sizeof *balance);

    ensure(config->peers_max > 0);
    if (!balance)
        return NULL;
    balance->config = *config;
    balance_budget_init(balance);
    balance->peers = calloc(config->peers_max, sizeof *balance->peers);
    if (!balance->peers) {
        free(balance);
        return NULL;
    }
    return balance;
}

void balance_delete(struct balance *balance)
{
    if (!balance)
        return;
    free(balance->peers);
    free(balance);
}

uint32_t balance_load_pack(uint32_t in_flight, uint32_t latency_us)
{
    uint32_t units = latency_us / BALANCE_LATENCY_UNIT_US;

    return (in_flight < UINT16_MAX ? in_flight : UINT16_MAX) << 16 |
           (units < UINT16_MAX ? units : UINT16_MAX);
}

/* --- records */

/* The index of `id8`, or of the first record behind where it would stand. */
static uint32_t balance_search(const struct balance *balance, uint64_t id8)
{
    uint32_t at;

    BISECT(at, balance->count, balance->peers[at].id8 < id8);
    return at;
}

struct balance_peer *balance_find(const struct balance *balance, uint64_t id8)
{
    uint32_t index = balance_search(balance, id8);

    if (index < balance->count && balance->peers[index].id8 == id8)
        return &balance->peers[index];
    return NULL;
}

static void balance_drop(struct balance *balance, uint32_t index)
{
    ensure(index < balance->count);
    balance->count--;
    memmove(&balance->peers[index], &balance->peers[index + 1],
            (balance->count - index) * sizeof *balance->peers);
}

/* Gives up the idle record heard of least recently; false if every peer is busy. */
static bool balance_make_room(struct balance *balance)
{
    uint32_t oldest = UINT32_MAX;

    if (balance->count < balance->config.peers_max)
        return true;
    for (uint32_t i = 0; i < balance->count; i++)
        if (balance->peers[i].in_flight == 0 &&
            (oldest == UINT32_MAX || balance->peers[i].heard < balance->peers[oldest].heard))
            oldest = i;
    if (oldest == UINT32_MAX)
        return false;
    balance_drop(balance, oldest);
    return true;
}

struct balance_peer *balance_find_or_add(struct balance *balance, instant now, uint64_t id8)
{
    struct balance_peer *peer = balance_find(balance, id8);
    uint32_t index;

    if (peer || !balance_make_room(balance))
        return peer;
    index = balance_search(balance, id8);
    memmove(&balance->peers[index + 1], &balance->peers[index],
            (balance->count - index) * sizeof *balance->peers);
    balance->count++;
    balance->peers[index] = (struct balance_peer){.id8 = id8, .heard = now};
    return &balance->peers[index];
}

/* --- what is learned */

uint64_t balance_faded(const struct balance_peer *peer, instant now, uint64_t latency_us)
{
    uint64_t halvings = now > peer->latency_at ? (now - peer->latency_at) / BALANCE_FADE : 0;

    return halvings < 64 ? latency_us >> halvings : 0;
}

uint64_t balance_load(const struct balance_peer *peer, instant now)
{
    bool is_fresh = peer->load_at && now < instant_add(peer->load_at, BALANCE_LOAD_FRESH);

    return (uint64_t)peer->in_flight + (is_fresh ? peer->reported : 0);
}

/* An average over time, not over answers: a peer that stands still answers hardly ever, and when it
 * runs again a hundred quick answers in a millisecond would make it the fastest of all. */
static void balance_learn_for(struct balance_peer *peer, instant now, uint64_t sample,
                              uint64_t weight_us)
{
    uint64_t old = balance_faded(peer, now, peer->latency_us);
    uint64_t peak = balance_faded(peer, now, peer->peak_us);

    peer->peak_us = sample > peak ? sample : peak - (peak - sample) * weight_us / BALANCE_FADE;
    peer->latency_us =
        old ? (old * BALANCE_MEMORY + sample * weight_us) / (BALANCE_MEMORY + weight_us) : sample;
    peer->latency_at = now;
}

static void balance_learn_latency(struct balance_peer *peer, instant now, uint64_t sample)
{
    uint64_t since = now - peer->latency_at;

    balance_learn_for(peer, now, sample, since < BALANCE_SAMPLE_MAX ? since : BALANCE_SAMPLE_MAX);
}

static void balance_learn_load(struct balance_peer *peer, instant now, uint32_t load)
{
    peer->reported = load >> 16;
    peer->load_at = now;
    if (peer->latency_us == 0)
        balance_learn_latency(peer, now, (uint64_t)(load & UINT16_MAX) * BALANCE_LATENCY_UNIT_US);
}

static void balance_eject(struct balance *balance, struct balance_peer *peer, instant now)
{
    balance->ejections++;
    if (peer->times < BALANCE_EJECT_TIMES_MAX)
        peer->times++;
    peer->failures = 0;
    peer->ejected_until = instant_add(now, peer->times * BALANCE_EJECT_STEP);
}

/* What brought nothing was slow, however fast it came. */
static void balance_learn_cost(struct balance_peer *peer, instant now, uint32_t rtt_us)
{
    uint64_t sample = balance_faded(peer, now, peer->latency_us) * 4;

    if (sample < BALANCE_FAILURE_COST)
        sample = BALANCE_FAILURE_COST;
    if (sample > INSTANT_S(10))
        sample = INSTANT_S(10); /* repeated failures must not grow without bound */
    balance_learn_for(peer, now, sample > rtt_us ? sample : rtt_us, BALANCE_SAMPLE_MAX);
}

static void balance_learn_failure(struct balance *balance, struct balance_peer *peer, instant now,
                                  uint32_t rtt_us)
{
    balance_learn_cost(peer, now, rtt_us);
    if (peer->times > 0 && now < peer->ejected_until)
        return; /* sent before the ejection: already judged */
    peer->failures++;
    if (peer->times > 0 || peer->failures >= BALANCE_FAILURES_MAX)
        balance_eject(balance, peer, now);
}

void balance_started(struct balance *balance, instant now, uint64_t id8)
{
    struct balance_peer *peer = balance_find_or_add(balance, now, id8);

    if (!peer)
        return;
    peer->heard = now;
    peer->in_flight++;
}

void balance_cancelled(struct balance *balance, uint64_t id8)
{
    struct balance_peer *peer = balance_find(balance, id8);

    if (peer && peer->in_flight > 0)
        peer->in_flight--;
}

void balance_outrun(struct balance *balance, instant now, uint64_t id8,
                    const struct balance_result *result)
{
    struct balance_peer *peer = balance_find(balance, id8);

    balance_cancelled(balance, id8);
    if (!peer)
        return;
    if (result->rtt_us > balance_faded(peer, now, peer->latency_us))
        balance_learn_latency(peer, now, result->rtt_us);
    if (result->rtt_us > balance->budget.tail_us[result->class])
        balance_tail_learn(balance, result->class, result->rtt_us);
}

void balance_broken(struct balance *balance, instant now, uint64_t id8, bool is_refused)
{
    struct balance_peer *peer = balance_find(balance, id8);

    if (peer && (is_refused || peer->in_flight > 0) &&
        !(peer->times > 0 && now < peer->ejected_until))
        balance_eject(balance, peer, now);
}

void balance_finished(struct balance *balance, instant now, uint64_t id8,
                      const struct balance_result *result)
{
    struct balance_peer *peer = balance_find_or_add(balance, now, id8);

    if (!peer)
        return;
    peer->heard = now;
    if (peer->in_flight > 0)
        peer->in_flight--;
    if (result->has_load)
        balance_learn_load(peer, now, result->load);
    if (!result->is_ok) {
        balance_learn_failure(balance, peer, now, result->rtt_us);
        return;
    }
    peer->failures = 0;
    peer->times = 0;
    if (result->is_busy) {
        balance_learn_cost(peer, now, result->rtt_us);
        return;
    }
    balance_learn_latency(peer, now, result->rtt_us);
    balance_tail_learn(balance, result->class, result->rtt_us);
}

void balance_heard(struct balance *balance, instant now, uint64_t id8, uint32_t load)
{
    struct balance_peer *peer = balance_find(balance, id8);

    if (!peer)
        return;
    peer->heard = now;
    balance_learn_load(peer, now, load);
}

void balance_forget(struct balance *balance, uint64_t id8)
{
    struct balance_peer *peer = balance_find(balance, id8);

    if (peer)
        balance_drop(balance, (uint32_t)(peer - balance->peers));
}

uint64_t balance_ejections(const struct balance *balance)
{
    return balance->ejections;
}

uint32_t balance_in_flight(const struct balance *balance, uint64_t id8)
{
    const struct balance_peer *peer = balance_find(balance, id8);

    return peer ? peer->in_flight : 0;
}

bool balance_is_out(const struct balance_peer *peer, instant now)
{
    if (peer->times == 0)
        return false;
    return now < peer->ejected_until || peer->in_flight > 0;
}

bool balance_is_ejected(const struct balance *balance, instant now, uint64_t id8)
{
    const struct balance_peer *peer = balance_find(balance, id8);

    return peer && balance_is_out(peer, now);
}
