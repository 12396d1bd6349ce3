/* sim_day_check.c: what must hold in profile `day`, beside what sim_check_views looks at:
 *
 *   M1   a peer that is down is dead everywhere in bounded time
 *   M2   nobody who is well is declared dead by anybody who is
 *   M10  half a minute after the last trouble all views are equal, and true
 *   M11  at rest a peer sends next to nothing
 *   K1   contacts lie in the bucket of their prefix, no two of one id, never self
 *   K4   each of them answered from there: it is where its address says
 *   K5   a lookup finds the nearest; K6  it ends in time, with a bounded number of questions
 *   K7   one layout leads to one set of owners, whoever looks, whoever is alive
 *   K11  owners of one partition are of different hosts and zones while there are others */
#include "kad.h"
#include "sim_day.h"

#define REST_BYTES 400u /* a second, of one peer */
/* Of shorter rests the first half is none: peers join again, and links wait to be closed. */
#define REST_LEAST_US INSTANT_S(60)
#define LOOKUP_US INSTANT_S(13)
#define RECALL_PERCENT 99
#define LOST_MAX 5 /* questions, in a short day */

/* --- membership */

/* M1 of docs/internals/invariants.md, doubled because datagrams may be lost: each peer finds it by
 * itself. */
static uint64_t day_detect_us(const struct sim *sim)
{
    const struct profile_numbers *numbers = profile_numbers(sim->plan.network);
    uint64_t periods = 2 * sim->node_count - 1 + 8;

    return 2 *
           (periods * numbers->period_us + 2ull * numbers->suspicion_span * numbers->suspicion_us);
}

static instant day_later(instant a, instant b)
{
    return a > b ? a : b;
}

void sim_day_check_dead(struct sim *sim)
{
    const struct sim_day *day = sim->day;

    for (uint32_t s = 0; s < sim->node_count && day->cut == DAY_CUT_NOT; s++) {
        const struct sim_node *subject = &sim->nodes[s];

        if (subject->node || subject->is_removed)
            continue;
        for (uint32_t v = 0; v < sim->node_count; v++) {
            const struct sim_node *viewer = &sim->nodes[v];
            instant since = day_later(day_later(day->down_at[s], day->mended_at),
                                      day_later(viewer->base, viewer->paused_until));
            int rank = viewer->node ? node_member_rank(viewer->node, &subject->identity.id) : -1;

            if (rank >= 0 && rank < RANK_DEAD && sim->now > since + day_detect_us(sim))
                sim_fail(sim, "M1: peer-%u sees peer-%u as %d, %.0f s after it died", v, s, rank,
                         (double)(sim->now - since) / 1e6);
        }
    }
}

void sim_day_note(struct sim *sim, const struct sim_node *viewer, uint64_t id8)
{
    struct sim_day *day = sim->day;
    uint32_t i = 0;

    if (!day)
        return;
    while (i < sim->node_count && id_prefix(&sim->nodes[i].identity.id) != id8)
        i++;
    ensure(i < sim->node_count);
    if (day->ill_until[i] > sim->now || day->ill_until[viewer->index] > sim->now ||
        day->cut == DAY_CUT_PARTLY || !sim->nodes[i].node ||
        (day->cut == DAY_CUT_SIDES && (day->side >> i & 1) != (day->side >> viewer->index & 1)))
        return;
    sim_fail(sim, "M2: peer-%u declares peer-%u dead, and both are well", viewer->index, i);
}

/* How a viewer should see a subject: the incarnation it gives itself, alive; or gone. */
static bool day_is_true(const struct sim_node *viewer, const struct sim_node *subject)
{
    int rank = node_member_rank(viewer->node, &subject->identity.id);

    if (!subject->node)
        return rank < 0 || rank >= RANK_DEAD;
    return rank == RANK_ALIVE && node_member_incarnation(viewer->node, &subject->identity.id) ==
                                     node_member_incarnation(subject->node, &subject->identity.id);
}

static bool day_find_untrue(struct sim *sim, uint32_t *viewer, uint32_t *subject)
{
    for (*viewer = 0; *viewer < sim->node_count; ++*viewer)
        for (*subject = 0; *subject < sim->node_count && sim->nodes[*viewer].node; ++*subject)
            if (!day_is_true(&sim->nodes[*viewer], &sim->nodes[*subject]))
                return true;
    return false;
}

bool sim_day_agrees(struct sim *sim)
{
    uint32_t viewer, subject;

    return !day_find_untrue(sim, &viewer, &subject);
}

void sim_day_explain(struct sim *sim)
{
    uint32_t viewer, subject;

    if (day_find_untrue(sim, &viewer, &subject))
        sim_fail(sim, "M10: peer-%u sees peer-%u (%s) as %d after trouble %u", viewer, subject,
                 sim->nodes[subject].node ? "up" : "down",
                 node_member_rank(sim->nodes[viewer].node, &sim->nodes[subject].identity.id),
                 sim->day->troubles);
}

/* --- overlay */

static void day_check_contact(struct sim *sim, const struct sim_node *peer, unsigned bucket,
                              unsigned index)
{
    const struct kad *kad = node_kad(peer->node);
    const struct contact *contact = kad_bucket_at(kad, bucket, index);
    unsigned prefix = id_shared_bits(&contact->id, &peer->identity.id);
    int at = sim_node_at(sim, &contact->address);

    if (id_equal(&contact->id, &peer->identity.id) ||
        (prefix < KAD_BUCKETS_KEPT ? prefix : KAD_BUCKETS_KEPT - 1) != bucket)
        sim_fail(sim, "K1: bucket %u of peer-%u holds an id with prefix %u", bucket, peer->index,
                 prefix);
    for (unsigned i = 0; i < index; i++)
        if (id_equal(&kad_bucket_at(kad, bucket, i)->id, &contact->id))
            sim_fail(sim, "K1: bucket %u of peer-%u names an id twice", bucket, peer->index);
    if (at < 0 || !id_equal(&sim->nodes[at].identity.id, &contact->id))
        sim_fail(sim, "K4: a contact of peer-%u never was where it is said to be", peer->index);
}

static void day_check_buckets(struct sim *sim, const struct sim_node *peer)
{
    for (unsigned bucket = 0; bucket < KAD_BUCKETS_KEPT; bucket++) {
        unsigned count = kad_bucket_count(node_kad(peer->node), bucket);

        if (count > KAD_K || kad_bucket_waiting(node_kad(peer->node), bucket) > KAD_REPLACEMENTS)
            sim_fail(sim, "K1: bucket %u of peer-%u is too full", bucket, peer->index);
        for (unsigned i = 0; i < count; i++)
            day_check_contact(sim, peer, bucket, i);
    }
}

void sim_day_look(struct sim *sim)
{
    struct sim_day *day = sim->day;
    struct sim_node *peer = sim_awake_peer(sim, &day->rng);
    struct event look = {.kind = EVENT_REQUEST};

    if (day->ticket && sim->now > day->asked_at + LOOKUP_US &&
        sim->nodes[day->asker].base < day->asked_at)
        sim_fail(sim, "K6: a lookup of peer-%u did not end", day->asker);
    if (!peer)
        return;
    for (unsigned i = 0; i < NODE_ID_SIZE; i++)
        day->target.bytes[i] = (uint8_t)prng_next(&day->rng);
    day->ticket = look.request.ticket = ++sim->tickets;
    day->asked_at = sim->now;
    day->asker = peer->index;
    look.request.op.kind = OP_OVERLAY;
    look.request.op.overlay.id = slice_of(day->target.bytes, NODE_ID_SIZE);
    look.request.op.timeout_ms = 20000;
    sim_step(sim, peer, &look);
}

void sim_day_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                   const struct result *result)
{
    struct sim_day *day = sim->day;

    if (!day || day->ticket != asked)
        return;
    day->ticket = 0;
    if (sim->now > day->asked_at + LOOKUP_US || result->overlay.hop_count > sim->node_count)
        sim_fail(sim, "K6: a lookup took %.1f s and %u peers",
                 (double)(sim->now - day->asked_at) / 1e6, result->overlay.hop_count);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        unsigned nearer = 0;

        for (uint32_t k = 0; k < sim->node_count; k++)
            nearer +=
                k != peer->index && sim->nodes[k].node &&
                id_closer(&day->target, &sim->nodes[k].identity.id, &sim->nodes[i].identity.id);
        if (i == peer->index || !sim->nodes[i].node || nearer >= KAD_K)
            continue;
        day->wanted++;
        for (uint32_t h = 0; h < result->overlay.hop_count; h++)
            day->found += result->overlay.hops[h].is_answered &&
                          id_equal(&result->overlay.hops[h].id, &sim->nodes[i].identity.id);
    }
}

/* --- placement */

static uint64_t day_spread_of(struct sim *sim, const struct node_id *owners, unsigned count,
                              uint32_t groups)
{
    uint64_t used = 0;

    for (unsigned o = 0; o < count; o++)
        for (uint32_t i = 0; i < sim->node_count; i++)
            if (id_equal(&owners[o], &sim->nodes[i].identity.id))
                used |= 1ull << (i % sim->plan.hosts % groups);
    return used;
}

/* How many hosts or zones those on a peer's list stand in. */
static unsigned day_spread_max(struct sim *sim, const struct sim_node *peer, uint32_t groups)
{
    uint64_t there = 0;

    for (uint32_t i = 0; i < sim->node_count; i++)
        if (place_is_in_base(node_place_of(peer->node, &sim->nodes[i].identity.id)))
            there |= 1ull << (i % sim->plan.hosts % groups);
    return (unsigned)__builtin_popcountll(there);
}

/* Owners are of as many hosts and zones as there are, if there are so many owners: the rank of a
 * peer that is being forgotten stands empty. */
static void day_check_owners(struct sim *sim, const struct sim_node *peer)
{
    struct sim_day *day = sim->day;
    uint64_t layout = node_layout(peer->node), hash = 0;
    unsigned hosts_max = day_spread_max(sim, peer, sim->plan.hosts);
    unsigned zones_max = day_spread_max(sim, peer, sim->plan.zones);

    for (uint32_t p = 0; layout && p < node_partitions(peer->node); p++) {
        struct node_id owners[REPLICAS_MAX];
        unsigned count = node_owners(peer->node, p, owners);
        uint64_t hosts = day_spread_of(sim, owners, count, sim->plan.hosts);
        uint64_t zones = day_spread_of(sim, owners, count, sim->plan.zones);

        hash = hash_xxh64(hash, owners, count * sizeof(*owners));
        if ((unsigned)__builtin_popcountll(hosts) < (count < hosts_max ? count : hosts_max) ||
            (unsigned)__builtin_popcountll(zones) < (count < zones_max ? count : zones_max))
            sim_fail(sim, "K11: owners of partition %u share a host or a zone", p);
    }
    for (uint32_t i = 0; i < DAY_LAYOUTS; i++)
        if (layout && day->layouts[i].layout == layout) {
            if (day->layouts[i].owners != hash)
                sim_fail(sim, "K7: peer-%u makes other owners of one list", peer->index);
            return;
        }
    day->layouts[day->layout_at].layout = layout;
    day->layouts[day->layout_at].owners = hash;
    day->layout_at = (day->layout_at + 1) % DAY_LAYOUTS;
}

void sim_day_check_rest(struct sim *sim, uint64_t sent, uint64_t lasted)
{
    uint64_t rate = sent * 1000000u / lasted / sim->node_count;

    if (lasted >= REST_LEAST_US && rate > REST_BYTES)
        sim_fail(sim, "M11: %llu bytes a second of each peer at rest", (unsigned long long)rate);
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].node) {
            day_check_buckets(sim, &sim->nodes[i]);
            day_check_owners(sim, &sim->nodes[i]);
        }
}

void sim_day_check_end(struct sim *sim)
{
    const struct sim_day *day = sim->day;
    uint64_t lost = sim->plan.loss + sim->plan.corrupt;                /* of a thousand datagrams */
    uint64_t silent = day->wanted * (2 * lost) * (2 * lost) / 1000000; /* both tries */

    if ((day->found + silent + LOST_MAX) * 100 < day->wanted * RECALL_PERCENT)
        sim_fail(sim, "K5: lookups found %llu of %llu", (unsigned long long)day->found,
                 (unsigned long long)day->wanted);
}
