/* balance_rank.c: the one engine behind all policies (proto/balance.def). Whoever may be asked
 * becomes a row of figures, the smaller the better, and the rows are sorted:
 *
 *      health           later             first, second             id8
 *      in, suspect,     what the policy   what the policy           so that nothing is left
 *      ejected          takes last        goes by                   to chance
 *
 * Health comes first, then the zone, then the policy. A policy is one function that fills in the
 * middle of a row, and turns are one more: who was chosen pays what all were given (smooth weighted
 * round robin, as in nginx), so that turns are kept over whatever peers are asked about together.
 *
 *      weights 2 1 1      credit  +2 +1 +1  ->  A pays 4  ->  -2  1  1
 *                                  0  2  2  ->  B pays 4  ->   0 -2  2      A B C A
 *
 * Random choices come from the generator of the caller. */
#include "balance_room.h"

#include "ensure.h"
#include "prng.h"

#define HOT_LEAST_US 100u         /* what a hot peer takes at least: nothing may be known yet */
#define HOT_COUNTED 1024          /* requests in flight told apart */
#define HOT_KEPT_US INSTANT_MS(1) /* a count of all peers serves so long */
#define HOT_HEARD_US INSTANT_S(1) /* who was silent for longer does not count */

enum balance_health { HEALTH_IN, HEALTH_SUSPECT, HEALTH_OUT };

/* One candidate, made comparable. */
struct balance_rating {
    enum balance_health health;
    bool is_remote, is_later;
    uint64_t first, second;
    uint64_t id8;
};

/* What the policies see of one ranking. */
struct balance_ranking {
    const struct balance_choice *choice;
    instant now;
    unsigned drawn[2]; /* places of two candidates, drawn at random */
    uint64_t load;     /* of all candidates together */
    uint32_t hot_above;
};

/* A candidate as its policy sees it. */
struct balance_seen {
    const struct balance_candidate *candidate;
    struct balance_peer peer; /* all zero for a stranger */
    uint64_t load;
    unsigned place;
};

static uint64_t balance_mix(uint64_t a, uint64_t b)
{
    uint64_t mixed = (a ^ b * 0x9e3779b97f4a7c15u) * 0xbf58476d1ce4e5b9u; /* as in splitmix64 */

    mixed = (mixed ^ mixed >> 27) * 0x94d049bb133111ebu;
    return mixed ^ mixed >> 31;
}

/* --- policies */

typedef void balance_rate(const struct balance_ranking *ranking, const struct balance_seen *seen,
                          struct balance_rating *rating);

static int64_t balance_weight(const struct balance_choice *choice, unsigned place)
{
    return choice->policy == BALANCE_WRR ? choice->candidates[place].weight : 1;
}

/* Whoever is owed most. */
static void rate_wrr(const struct balance_ranking *ranking, const struct balance_seen *seen,
                     struct balance_rating *rating)
{
    int64_t credit = seen->peer.credit + balance_weight(ranking->choice, seen->place);

    rating->first = (uint64_t)(INT64_MAX / 2 - credit);
}

static void rate_rr(const struct balance_ranking *ranking, const struct balance_seen *seen,
                    struct balance_rating *rating)
{
    rate_wrr(ranking, seen, rating);
}

/* The better of two is exponentially better than one; a third adds little (Mitzenmacher, "The Power
 * of Two Choices", 2001). And a herd that goes by the same old news does not form. */
static void rate_least_conn(const struct balance_ranking *ranking, const struct balance_seen *seen,
                            struct balance_rating *rating)
{
    rating->is_later = seen->place != ranking->drawn[0] && seen->place != ranking->drawn[1];
    rating->first = seen->load;
    rating->second = seen->place != ranking->drawn[0];
}

/* Peak: a slow answer counts at once, a fast one only as the old ones fade (Finagle). */
static void rate_p2c_ewma(const struct balance_ranking *ranking, const struct balance_seen *seen,
                          struct balance_rating *rating)
{
    rate_least_conn(ranking, seen, rating);
    rating->first = balance_faded(&seen->peer, ranking->now, seen->peer.peak_us) * (1 + seen->load);
}

/* The fastest, unless it is hot: has more in flight than most (Prequal, section 4.2). Prequal takes
 * any cold server before every hot one, of sixteen. We choose from two or three, and then that rule
 * hands requests to the one slow owner whenever the other has one more than usual: so a hot one is
 * taken for four times slower, and more the longer its queue is. */
static void rate_hcl(const struct balance_ranking *ranking, const struct balance_seen *seen,
                     struct balance_rating *rating)
{
    uint64_t latency = balance_faded(&seen->peer, ranking->now, seen->peer.latency_us);

    rating->first = latency;
    if (seen->load > ranking->hot_above)
        rating->first = (latency + HOT_LEAST_US) * seen->load / ranking->hot_above;
    rating->second = seen->load;
}

/* Rendezvous hashing: when a peer goes, only what went to it goes elsewhere. */
static void rate_ip_hash(const struct balance_ranking *ranking, const struct balance_seen *seen,
                         struct balance_rating *rating)
{
    rating->first = balance_mix(ranking->choice->client, seen->candidate->id8);
}

/* The same by key, but nobody gets more than 5/4 of the mean ("Consistent Hashing with Bounded
 * Loads", Mirrokni et al. 2018). */
static void rate_key_hash(const struct balance_ranking *ranking, const struct balance_seen *seen,
                          struct balance_rating *rating)
{
    uint64_t count = ranking->choice->count, bound = 5 * (ranking->load + 1);

    rating->is_later = seen->load >= (bound + 4 * count - 1) / (4 * count);
    rating->first = balance_mix(ranking->choice->key, seen->candidate->id8);
}

static void rate_random(const struct balance_ranking *ranking, const struct balance_seen *seen,
                        struct balance_rating *rating)
{
    (void)seen;
    rating->first = prng_next(ranking->choice->prng);
}

static balance_rate *const balance_policies[BALANCE_POLICIES] = {
#define BALANCE(NAME, name, meaning) [BALANCE_##NAME] = rate_##name,
#include "balance.def"
#undef BALANCE
};

/* --- the engine */

/* What most peers have in flight is usual, however much it is: 21 of 25 do (Prequal takes the same
 * quantile). A fixed number would call all of them hot under load, and then the shortest queue
 * wins, which is that of the peer that has just been given up by everybody because it is slow. */
static uint32_t balance_hot_above(struct balance *balance, instant now)
{
    uint16_t peers[HOT_COUNTED] = {0};
    uint32_t known = 0, below = 0, at = 0;

    if (balance->hot_above && now < balance->hot_at + HOT_KEPT_US)
        return balance->hot_above;
    array_each (const struct balance_peer, peer, balance->peers, balance->count) {
        uint64_t load = balance_load(peer, now);

        if (now >= peer->heard + HOT_HEARD_US)
            continue;
        peers[load < HOT_COUNTED ? load : HOT_COUNTED - 1]++;
        known++;
    }
    for (; known > 0 && at < HOT_COUNTED - 1; at++) {
        below += peers[at];
        if (below > (known - 1) * 21 / 25)
            break;
    }
    balance->hot_at = now;
    balance->hot_above = at > BALANCE_HOT_ABOVE ? at : BALANCE_HOT_ABOVE;
    return balance->hot_above;
}

static struct balance_ranking balance_ranking(struct balance *balance, instant now,
                                              const struct balance_choice *choice)
{
    struct balance_ranking ranking = {.choice = choice, .now = now};

    if (choice->policy == BALANCE_HCL)
        ranking.hot_above = balance_hot_above(balance, now);

    for (unsigned i = 0; i < choice->count; i++) {
        const struct balance_peer *peer = balance_find(balance, choice->candidates[i].id8);

        ranking.load += peer ? balance_load(peer, now) : 0;
    }
    if ((choice->policy == BALANCE_LEAST_CONN || choice->policy == BALANCE_P2C_EWMA) &&
        choice->count > 1) {
        unsigned step = 1 + (unsigned)prng_below(choice->prng, choice->count - 1u);

        ranking.drawn[0] = (unsigned)prng_below(choice->prng, choice->count);
        ranking.drawn[1] = (ranking.drawn[0] + step) % choice->count;
    }
    return ranking;
}

static struct balance_rating balance_rating(const struct balance *balance,
                                            const struct balance_ranking *ranking, unsigned place)
{
    const struct balance_candidate *candidate = &ranking->choice->candidates[place];
    const struct balance_peer *peer = balance_find(balance, candidate->id8);
    struct balance_rating rating = {.id8 = candidate->id8, .is_remote = candidate->is_remote};
    struct balance_seen seen = {.candidate = candidate, .place = place};

    if (peer) {
        seen.peer = *peer;
        seen.load = balance_load(peer, ranking->now);
    }
    if (candidate->is_suspect)
        rating.health = HEALTH_SUSPECT;
    if (peer && balance_is_out(peer, ranking->now))
        rating.health = HEALTH_OUT;
    balance_policies[ranking->choice->policy](ranking, &seen, &rating);
    return rating;
}

static bool balance_is_better(const struct balance_rating *a, const struct balance_rating *b)
{
    if (a->health != b->health)
        return a->health < b->health;
    if (a->is_remote != b->is_remote)
        return b->is_remote;
    if (a->is_later != b->is_later)
        return b->is_later;
    if (a->first != b->first)
        return a->first < b->first;
    if (a->second != b->second)
        return a->second < b->second;
    return a->id8 < b->id8;
}

/* Whoever could have been chosen is given its weight, and the one whose turn it is pays for all. */
static void balance_take_turn(struct balance *balance, instant now,
                              const struct balance_choice *choice,
                              const struct balance_rating *ratings, unsigned chosen)
{
    struct balance_peer *peer;
    int64_t sum = 0;

    for (unsigned i = 0; i < choice->count; i++) {
        if (ratings[i].health != ratings[chosen].health ||
            ratings[i].is_remote != ratings[chosen].is_remote)
            continue;
        peer = balance_find_or_add(balance, now, ratings[i].id8);
        if (peer)
            peer->credit += balance_weight(choice, i);
        sum += balance_weight(choice, i);
    }
    peer = balance_find(balance, ratings[chosen].id8);
    if (peer)
        peer->credit -= sum;
}

void balance_rank(struct balance *balance, instant now, const struct balance_choice *choice,
                  uint8_t *order)
{
    SCRATCH struct balance_rating ratings[SET_MAX];
    struct balance_ranking ranking;
    unsigned out = 0;

    ensure(choice->count <= SET_MAX);
    ensure(choice->policy > BALANCE_DEFAULT && choice->policy < BALANCE_POLICIES);
    ranking = balance_ranking(balance, now, choice);
    for (unsigned i = 0; i < choice->count; i++) {
        ratings[i] = balance_rating(balance, &ranking, i);
        out += ratings[i].health == HEALTH_OUT;
    }
    for (unsigned i = 0; i < choice->count; i++) {
        unsigned at = i;

        if (out * 2 > choice->count)
            ratings[i].health = HEALTH_IN;
        for (; at > 0 && balance_is_better(&ratings[i], &ratings[order[at - 1]]); at--)
            order[at] = order[at - 1];
        order[at] = (uint8_t)i;
    }
    if (choice->count > 0 && (choice->policy == BALANCE_RR || choice->policy == BALANCE_WRR))
        balance_take_turn(balance, now, choice, ratings, order[0]);
}
