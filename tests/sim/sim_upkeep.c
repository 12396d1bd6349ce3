/* sim_upkeep.c: the scenes of the profile `upkeep`. A run plays a few scenes while the clients
 * work, and then deletes everything. Each scene begins and ends with a healthy cluster. Faults stay
 * unchanged for a while, so that it is known which requests have to succeed. */
#include <stdio.h>
#include <stdlib.h>

#include "sim_upkeep.h"

#define SCENES 3u
#define THINK_US INSTANT_MS(1200)
#define SETTLE_S 90u

/* Most clusters have as many peers as replicas or one more, so that every fault hits many keys. */
static uint8_t upkeep_draw_cluster(uint64_t seed, struct sim_plan *plan)
{
    static const uint8_t REPLICAS[] = {1, 3, 3, 5};
    struct prng rng;
    uint8_t replicas;

    prng_init(&rng, seed ^ 0xda75ull);
    replicas = REPLICAS[prng_below(&rng, 4)];
    plan->replicas = prng_chance(&rng, 1, 2) ? 3 : replicas;
    plan->peers = (replicas > 3 ? replicas : 3u) + prng_chance(&rng, 1, 3);
    plan->hosts = plan->peers;
    return replicas;
}

static void upkeep_draw(uint64_t seed, struct sim_plan *plan)
{
    (void)upkeep_draw_cluster(seed, plan);
    plan->partition_bits = (uint8_t)(3 + seed % 2);
    plan->clients = 0;
    plan->skew = 0;
    plan->crash++;
    plan->keeps_disks = true;
    plan->has_group_commit = true;
    plan->hints = 1000;
    plan->sync_ms = 2000;
}

/* A third of the seeds scrub once a day, the default. */
static void upkeep_configure(const struct sim_node *peer, struct node_config *config)
{
    static const uint32_t PERIODS_S[] = {1, 4, 24 * 3600};

    config->scrub_period_s = PERIODS_S[peer->sim->seed % 3];
    config->gc_interval_ms = 200;
}

/* --- the operator */

void upkeep_wait(struct sim *sim, uint64_t us)
{
    sim_samples(sim, sim->now + us);
}

uint64_t upkeep_wall_ms(struct sim *sim)
{
    return sim_wall_ms(sim, &sim->nodes[0]);
}

struct sim_node *upkeep_entry(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    uint32_t first = (uint32_t)prng_below(&upkeep->rng, sim->node_count);

    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *peer = &sim->nodes[(first + i) % sim->node_count];

        if (peer->node && node_is_ready(peer->node) && sim_disk_level(peer) != SPACE_EXHAUSTED)
            return peer;
    }
    return &sim->nodes[0];
}

enum status upkeep_call(struct sim_node *peer, const struct op *op, upkeep_take *take,
                        void *context)
{
    struct sim *sim = peer->sim;
    struct upkeep *upkeep = sim->state;
    struct event request = {.kind = EVENT_REQUEST, .request = {++sim->tickets, *op}};

    upkeep->call.ticket = request.request.ticket;
    upkeep->call.status = STATUS_DEADLINE;
    upkeep->call.take = take;
    upkeep->call.context = context;
    sim_step(sim, peer, &request);
    for (uint32_t i = 0; upkeep->call.ticket && i < 1000; i++)
        upkeep_wait(sim, INSTANT_MS(10));
    if (upkeep->call.ticket)
        sim_fail(sim, "LIVE: a request of kind %d was never answered", (int)op->kind);
    upkeep->call.ticket = 0;
    return upkeep->call.status;
}

static void upkeep_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                         const struct result *result)
{
    struct upkeep *upkeep = sim->state;

    (void)peer;
    if (!upkeep)
        return;
    upkeep_keys_reply(sim, asked, result);
    if (asked != upkeep->call.ticket)
        return;
    upkeep->call.ticket = 0;
    upkeep->call.status = result->status;
    if (result->status == STATUS_OK && upkeep->call.take)
        upkeep->call.take(upkeep->call.context, result);
}

/* --- faults */

static void upkeep_note(const struct sim *sim, const char *what, uint64_t number)
{
    if (sim->is_verbose)
        fprintf(stderr, "%10.6f upkeep: %s %llu\n", (double)sim->now / 1e6, what,
                (unsigned long long)number);
}

static bool upkeep_is_healthy(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (!sim->nodes[i].node || node_is_recovering(sim->nodes[i].node) ||
            sim->nodes[i].paused_until > sim->now)
            return false;
    return sim_check_is_settled(sim);
}

/* Ends all faults and waits until the cluster is healthy. */
static void upkeep_heal(struct sim *sim)
{
    upkeep_note(sim, "heal, peers:", sim->node_count);
    sim->is_faulty = false;
    sim_net_heal(sim);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        sim_disk_fill(&sim->nodes[i], SPACE_AMPLE);
        sim_boot(sim, &sim->nodes[i]);
    }
    for (uint32_t i = 0; i < 2 * SETTLE_S && !upkeep_is_healthy(sim); i++)
        upkeep_wait(sim, INSTANT_MS(500));
    if (!upkeep_is_healthy(sim))
        sim_fail(sim, "M10: views, layouts or readiness still differ after heal");
}

/* Runs the clients at a much higher rate for a moment, so that a fault meets requests in flight. */
static void upkeep_rush(struct sim *sim, uint64_t us)
{
    struct upkeep *upkeep = sim->state;

    upkeep->think_us = THINK_US / 10;
    upkeep_wait(sim, us);
    upkeep->think_us = THINK_US;
}

static void upkeep_skip_hours(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    uint64_t hours = prng_between(&upkeep->rng, 2, prng_chance(&upkeep->rng, 1, 2) ? 4 : 100);

    upkeep_note(sim, "skip hours:", hours);
    sim_skip(sim, hours * UPKEEP_HOUR_MS);
}

/* Crashes peers other than the first, which is the seed of the others. Usually they are a minority
 * of the replicas. One of them may return at once without its disk. */
static void upkeep_crash_some(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    uint32_t others = sim->node_count - 1, first = (uint32_t)prng_below(&upkeep->rng, others);
    uint32_t count =
        upkeep->replicas / 2u + (upkeep->replicas == 1 || prng_chance(&upkeep->rng, 1, 3));
    bool is_wiped = upkeep->replicas >= 3 && prng_chance(&upkeep->rng, 1, 2);

    for (uint32_t i = 0; i < count; i++) {
        struct sim_node *peer = &sim->nodes[1 + (first + i) % others];

        upkeep_note(sim, is_wiped && i == 0 ? "wipe peer" : "crash peer", peer->index);
        sim_crash(sim, peer, is_wiped && i == 0);
    }
    if (is_wiped)
        sim_boot(sim, &sim->nodes[1 + first]);
}

/* Waits until every running peer is ready and knows which others are running. */
static void upkeep_detect(struct sim *sim)
{
    bool is_known = false;

    for (uint32_t s = 0; s < SETTLE_S && !is_known; s++) {
        upkeep_wait(sim, INSTANT_S(1));
        is_known = true;
        for (uint32_t i = 0; i < sim->node_count; i++)
            for (uint32_t j = 0; sim->nodes[i].node && j < sim->node_count; j++)
                is_known &= node_member_rank(sim->nodes[i].node, &sim->nodes[j].identity.id) ==
                            (sim->nodes[j].node ? RANK_ALIVE : RANK_DEAD);
    }
}

/* Lets the clients fill one, some or all disks. Then other files take enough space that deletes do
 * not end the shortage; sometimes they take the reserve of one disk too. */
static void upkeep_fill_some(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    uint64_t draw = prng_below(&upkeep->rng, 3), bits = prng_next(&upkeep->rng);
    uint32_t one = (uint32_t)prng_below(&upkeep->rng, sim->node_count);
    uint64_t peers = 1ull << one | (draw == 0 ? 0 : draw == 1 ? bits : UINT64_MAX);
    enum sim_space_left level = prng_chance(&upkeep->rng, 1, 4) ? SPACE_SCARCE : SPACE_RESERVE;

    for (uint32_t i = 0; i < sim->node_count; i++)
        if (peers >> i & 1) {
            upkeep_note(sim, "fill the disk of peer", i);
            sim_disk_fill_after(&sim->nodes[i], prng_below(&upkeep->rng, 20000));
        }
    upkeep_rush(sim, INSTANT_MS(1500));
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (peers >> i & 1)
            sim_disk_fill(&sim->nodes[i], level);
    if (one > 0 && prng_chance(&upkeep->rng, 1, 6)) {
        upkeep_note(sim, "exhaust the disk of peer", one);
        sim_disk_fill(&sim->nodes[one], SPACE_EXHAUSTED);
    }
    upkeep_wait(sim, INSTANT_S(2));
}

/* --- scenes */

static void upkeep_scene_outage(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;

    upkeep_rush(sim, INSTANT_S(1));
    upkeep_crash_some(sim);
    upkeep_detect(sim);
    if (prng_chance(&upkeep->rng, 1, 4))
        upkeep_skip_hours(sim);
    if (prng_chance(&upkeep->rng, 1, 4))
        upkeep_fill_some(sim);
    upkeep_check_service(sim);
}

static void upkeep_scene_full(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;
    struct sim_node *peer = &sim->nodes[prng_below(&upkeep->rng, sim->node_count)];

    upkeep_fill_some(sim);
    if (prng_chance(&upkeep->rng, 1, 4))
        upkeep_skip_hours(sim);
    if (prng_chance(&upkeep->rng, 1, 4) && sim_disk_level(peer) != SPACE_EXHAUSTED) {
        upkeep_note(sim, "restart peer", peer->index);
        sim_crash(sim, peer, false);
        sim_boot(sim, peer);
        upkeep_detect(sim);
    }
    upkeep_check_service(sim);
}

/* The scrubber meets old chunks of lists that are being written. */
static void upkeep_scene_days(struct sim *sim)
{
    for (uint32_t i = 0; i < 2; i++) {
        upkeep_skip_hours(sim);
        upkeep_rush(sim, INSTANT_S(2));
    }
}

/* The faults of the profile `store`. Only safety is checked while they last. */
static void upkeep_scene_storm(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;

    sim->is_faulty = true;
    if (prng_chance(&upkeep->rng, 1, 2))
        upkeep_fill_some(sim);
    for (uint32_t i = 0; i < 4 && !sim->failure[0]; i++) {
        upkeep_rush(sim, prng_between(&upkeep->rng, 1, INSTANT_MS(1500)));
        sim_fault(sim);
    }
    upkeep_wait(sim, INSTANT_S(2));
}

static void upkeep_start(struct sim *sim)
{
    struct upkeep *upkeep = sim->state = calloc(1, sizeof(*upkeep));
    struct sim_plan plan;
    struct op op = {.kind = OP_SPACE_PUT, .space.settings = {.set = SPACE_CONFLICT}};

    ensure(upkeep);
    prng_init(&upkeep->rng, sim->seed ^ 0xda76ull);
    upkeep->replicas = upkeep_draw_cluster(sim->seed, &plan);
    upkeep->think_us = THINK_US;
    upkeep->held = KEYS_SPARE;
    if (upkeep->replicas != plan.replicas) {
        op.space.settings.set |= SPACE_REPLICAS;
        op.space.settings.replicas = upkeep->replicas;
    }
    for (uint32_t i = 0; i < 2; i++) {
        op.ns = slice_text(i ? UPKEEP_STRONG : UPKEEP_PLAIN);
        op.space.settings.conflict = i ? CONFLICT_STRONG : CONFLICT_SIBLINGS;
        if (upkeep_call(&sim->nodes[0], &op, NULL, NULL) != STATUS_OK)
            sim_fail(sim, "LIVE: a namespace cannot be created without faults");
    }
    upkeep_wait(sim, INSTANT_S(3));
    upkeep_heal(sim);
    upkeep_keys_start(sim);
}

static void upkeep_finish(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;

    upkeep->held |= KEYS_WORKING;
    upkeep_check_service(sim);
    upkeep_check_empty(sim);
    upkeep_heal(sim);
    if (!sim->failure[0])
        sim_check_final(sim);
}

static void upkeep_run(struct sim *sim)
{
    static void (*const PLAYS[])(struct sim *) = {
        upkeep_scene_outage, upkeep_scene_outage, upkeep_scene_full,    upkeep_scene_full,
        upkeep_scene_days,   upkeep_scene_storm,  upkeep_check_restore, upkeep_check_expiry};
    struct upkeep *upkeep = sim->state;

    for (uint32_t i = 0; i < SCENES && !sim->failure[0]; i++) {
        uint64_t scene = prng_below(&upkeep->rng, sizeof(PLAYS) / sizeof(*PLAYS));

        upkeep_require(sim, ACTION_WRITE, KEYS_WORKING);
        upkeep_note(sim, "scene", scene);
        if (!sim->failure[0])
            PLAYS[scene](sim);
        if (!sim->failure[0])
            upkeep_heal(sim);
    }
    if (!sim->failure[0])
        upkeep_finish(sim);
    if (sim->failure[0] && sim->is_verbose)
        upkeep_print_rows(sim);
}

static void upkeep_close(struct sim *sim)
{
    free(sim->state);
}

const struct sim_profile SIM_UPKEEP = {.name = "upkeep",
                                       .draw = upkeep_draw,
                                       .configure = upkeep_configure,
                                       .start = upkeep_start,
                                       .run = upkeep_run,
                                       .act = upkeep_keys_act,
                                       .reply = upkeep_reply,
                                       .lost = upkeep_keys_lost,
                                       .close = upkeep_close};
