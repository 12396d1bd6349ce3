/* sim_all.c: the plan, the faults and the phases of the profile `all` (sim_all.h).
 *
 * A *part* is another profile that runs inside this one. Each part has a `sim->state` of its own,
 * and receives the SIM_PROFILE events that were scheduled while it was the current part.
 *
 * A run has a few *seasons*. In each, all machines are suspended for hours or days in the middle of
 * their work, and then suffer faults. Afterwards the cluster heals, and may lose a peer. */
#include "sim_all.h"
#include "sim_upkeep.h"

#define SEASONS 3u
#define SEASON_S 8u
#define THINK_US 60000u /* added to the pauses of clients, which are many */
#define SETTLE_US INSTANT_S(120)
#define SUSPEND_HOURS_MAX 120u

extern const struct sim_profile SIM_ROLLBACK, SIM_LOCKS, SIM_EVICT, SIM_SCRIPTS, SIM_QUERY,
    SIM_FILES, SIM_SITES, SIM_VERSIONS, SIM_HISTORY, SIM_TRACKING, SIM_DIALOGS, SIM_RETENTION,
    SIM_APPS, SIM_AUDIT, SIM_CERTS;

/* --- parts that exist only here */

static void all_start_transactions(struct sim *sim)
{
    static const struct front_workload *const workloads[] = {
        &FRONT_APPEND, &FRONT_TXN,  &FRONT_CONSUL_CAS, &FRONT_ETCD_CAS, &FRONT_PIPELINE,
        &FRONT_MSET,   &FRONT_DROP, &FRONT_TREE,       &FRONT_WATCH,    &FRONT_COUNTER};
    struct front *front = front_open(sim);

    front_add_clients(front, &FRONT_BANK, 2);
    front_add_clients(front, &FRONT_QUEUE, 3);
    front_add_clients(front, &FRONT_LOCK, 2);
    for (uint32_t i = 0; i < 3; i++)
        front_add_clients(front, workloads[prng_below(&front->rng, FRONT_COUNT(workloads))], 3);
    front_make_strong(front);
}

static void all_start_operator(struct sim *sim)
{
    static const char *const strong[] = {ALL_TWINS_NS, NULL};
    struct front *front = front_open(sim);

    front->strong = strong;
    front->expects_rejections = true;
    front_add_clients(front, &ALL_TWINS, 3);
    for (uint32_t i = 0; i < ALL_OPERATOR_COUNT; i++)
        front_add_clients(front, &ALL_OPERATORS[i], i == 0 ? 2 : 1);
    front_make_strong(front);
}

static void all_start_large(struct sim *sim)
{
    static const char *const strong[] = {ALL_LARGE_NS, NULL};
    struct front *front = front_open(sim);

    front->strong = strong;
    front_add_clients(front, &ALL_LARGE, 2);
    front_make_strong(front);
}

#define FRONT_PART(start_)                                                                         \
    {.start = (start_),                                                                            \
     .run = front_run,                                                                             \
     .act = front_act,                                                                             \
     .reply = front_reply,                                                                         \
     .lost = front_lost,                                                                           \
     .close = front_close}
static const struct sim_profile ALL_TRANSACTIONS = FRONT_PART(all_start_transactions),
                                ALL_OPERATIONS = FRONT_PART(all_start_operator),
                                ALL_LARGE_VALUES = FRONT_PART(all_start_large);

/* --- the plan */

/* The invariants of some clients need right clocks, and those of others intact disks. So a run has
 * at most one of these hazards, and leaves out the clients that cannot judge it. */
enum all_hazard { HAZARD_NONE, HAZARD_LOST_DISKS, HAZARD_FAILED_SYNCS, HAZARD_ROT, HAZARD_CLOCK };

static enum all_hazard all_hazard(uint64_t seed)
{
    return seed % 2 ? (enum all_hazard)(HAZARD_LOST_DISKS + seed / 2 % 4) : HAZARD_NONE;
}

static void all_draw(uint64_t seed, struct sim_plan *plan)
{
    enum all_hazard hazard = all_hazard(seed);
    struct prng rng;

    prng_init(&rng, seed ^ 0xa11a11ull);
    plan->peers = plan->hosts = (uint32_t)prng_between(&rng, 4, FRONT_PEERS_MAX);
    plan->replicas = 3;
    plan->partition_bits = (uint8_t)prng_between(&rng, 3, 4);
    plan->delay_min_us /= 4;
    plan->delay_mean_us /= 10;
    plan->disk_us = 50 + plan->disk_us / 10;
    plan->has_group_commit = plan->has_stale_reads = true;
    plan->is_immediate = prng_chance(&rng, 1, 2);
    plan->hints = 1000;
    plan->gc_ms = (uint32_t)prng_between(&rng, 200, 600);
    plan->deletes = 30;
    plan->safety_s = SEASON_S;
    plan->fault_every_ms = (uint32_t)prng_between(&rng, 500, 2000);
    plan->elastic = prng_chance(&rng, 1, 2);
    plan->weighs = prng_chance(&rng, 1, 2);
    plan->stops = prng_chance(&rng, 1, 2);
    plan->has_keys = !plan->elastic; /* W6 includes the key files of peers that have left */
    plan->keeps_disks = hazard != HAZARD_LOST_DISKS;
    plan->skew = hazard == HAZARD_CLOCK;
    plan->has_equal_clocks = !plan->skew;
    plan->sync_fail = hazard == HAZARD_FAILED_SYNCS ? (uint32_t)prng_between(&rng, 20, 300) : 0;
    plan->has_rot = hazard == HAZARD_ROT;
    plan->sessions = hazard == HAZARD_NONE ? 2 : 0;
    plan->clients = 1;
    plan->strong = 3;
    plan->has_reader = plan->has_types = plan->has_watchers = plan->has_quota = true;
    plan->has_services = !plan->skew;
    plan->has_rollbacks = true;
    plan->has_full_disks = seed % 3 == 0;
    plan->is_together = seed % 7 >= 3;
}

static void all_configure(const struct sim_node *peer, struct node_config *config)
{
    config->scrub_period_s = peer->sim->seed / 8 % 2 || peer->sim->plan.has_rot ? 10 : 24 * 3600;
    config->operations_max = 1024;
}

/* --- parts */

/* Returns the part that uses the bucket. Only one can, and `retention` needs right clocks. */
static const struct sim_profile *all_bucket_part(const struct sim *sim)
{
    static const struct sim_profile *const parts[] = {
        &SIM_FILES,     &SIM_VERSIONS, &SIM_FILES,     &SIM_SITES, &SIM_RETENTION, &SIM_FILES,
        &SIM_RETENTION, &SIM_VERSIONS, &SIM_RETENTION, &SIM_SITES, &SIM_RETENTION};
    const struct sim_profile *part = parts[sim->seed % FRONT_COUNT(parts)];

    return part == &SIM_RETENTION && sim->plan.skew ? &SIM_FILES : part;
}

/* Returns a part of this run, or NULL. The parts are checked in this order. */
static const struct sim_profile *all_part(const struct sim *sim, uint32_t index)
{
    bool is_plain = all_hazard(sim->seed) == HAZARD_NONE;
    bool keeps_disks = sim->plan.keeps_disks, has_right_clocks = !sim->plan.skew;
    const struct sim_profile *const parts[SIM_PARTS_MAX] = {
        NULL,
        is_plain ? &SIM_ROLLBACK : NULL,
        is_plain ? &SIM_EVICT : NULL,
        &ALL_TRANSACTIONS,
        &SIM_LOCKS,
        &SIM_SCRIPTS,
        &SIM_TRACKING,
        &SIM_QUERY,
        all_bucket_part(sim),
        keeps_disks && has_right_clocks ? &SIM_DIALOGS : NULL,
        keeps_disks ? &SIM_APPS : NULL,
        keeps_disks && has_right_clocks ? &SIM_AUDIT : NULL,
        has_right_clocks ? &SIM_CERTS : NULL,
        &ALL_LARGE_VALUES,
        &ALL_OPERATIONS,
        &SIM_HISTORY,
        keeps_disks ? &ALL_RESTORES : NULL};

    return parts[index];
}

/* Makes a part the current one, and returns the previous one. */
static uint32_t all_enter(struct sim *sim, uint32_t part)
{
    uint32_t previous = sim->part;

    sim->states[previous] = sim->state;
    sim->state = sim->states[part];
    sim->part = part;
    return previous;
}

/* Evaluates a call for each part for which a condition holds. Both may use `part`. */
#define FOR_PARTS(sim, condition, call)                                                            \
    for (uint32_t index = 0; index < SIM_PARTS_MAX; index++) {                                     \
        const struct sim_profile *part = all_part(sim, index);                                     \
        uint32_t previous = all_enter(sim, index);                                                 \
                                                                                                   \
        if (part && (condition))                                                                   \
            call;                                                                                  \
        (void)all_enter(sim, previous);                                                            \
    }

static void all_act(struct sim *sim, const struct sim_event *event)
{
    uint32_t previous = all_enter(sim, event->part);

    all_part(sim, event->part)->act(sim, event);
    (void)all_enter(sim, previous);
}

static void all_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                      const struct result *result)
{
    FOR_PARTS(sim, sim->state, part->reply(sim, peer, asked, result));
}

static void all_lost(struct sim *sim, const struct sim_node *peer)
{
    FOR_PARTS(sim, part->lost, part->lost(sim, peer));
}

static void all_close(struct sim *sim)
{
    FOR_PARTS(sim, sim->state, part->close(sim));
}

/* --- faults */

static bool all_fault(struct sim *sim)
{
    bool is_done = false;

    for (uint32_t i = 0; sim->plan.keeps_disks && i < sim->node_count; i++) {
        store_memory_delete(sim->nodes[i].old); /* so that sim_gc.c cannot roll the disk back */
        sim->nodes[i].old = NULL;
    }
    if (sim->plan.has_full_disks && prng_chance(&sim->rng, 1, 2) && sim_full_fault(sim))
        return true;
    FOR_PARTS(sim, part == &SIM_HISTORY, is_done = part->fault(sim)); /* one wrong clock */
    return is_done;
}

static bool all_is_healthy(struct sim *sim)
{
    for (const struct sim_node *peer = sim->nodes; peer < sim->nodes + sim->node_count; peer++)
        if (!peer->node || peer->paused_until > sim->now || node_is_recovering(peer->node) ||
            node_place_state(peer->node) != PLACE_ACTIVE)
            return false;
    return sim_check_is_settled(sim);
}

/* Ends all faults. Peers that have left join again. */
static void all_heal(struct sim *sim)
{
    instant end = sim->now + SETTLE_US;

    sim->is_faulty = false;
    sim_net_heal(sim);
    do {
        for (uint32_t i = 0; i < sim->node_count; i++) {
            sim->nodes[i].is_removed = false;
            sim_boot(sim, &sim->nodes[i]);
        }
        sim_samples(sim, sim->now + INSTANT_S(1));
    } while (!sim->failure[0] && !all_is_healthy(sim) && sim->now < end);
    if (!all_is_healthy(sim))
        sim_fail(sim, "M10: views, layouts or readiness still differ after heal");
}

void sim_all_forget(struct sim *sim, struct sim_node *peer)
{
    struct event forget = {.kind = EVENT_REQUEST, .request.ticket = ++sim->tickets};
    instant end = sim->now + SETTLE_US;

    sim_crash(sim, peer, false);
    while (!sim->failure[0] && sim->now < end && !peer->node && /* a restart may be pending */
           node_member_rank(sim->nodes[0].node, &peer->identity.id) < RANK_DEAD)
        sim_samples(sim, sim->now + INSTANT_S(1));
    forget.request.op = (struct op){.kind = OP_FORGET,
                                    .forget.id = slice_of(peer->identity.id.bytes, NODE_ID_SIZE)};
    sim_step(sim, &sim->nodes[0], &forget);
    sim_samples(sim, sim->now + prng_below(&sim->rng, INSTANT_S(4)));
}

/* --- phases */

static bool all_is_front(const struct sim *sim, const struct sim_profile *part)
{
    return part->run == front_run && !sim->failure[0];
}

/* Clients rest while the cluster heals, because that can take long. */
static void all_recover(struct sim *sim)
{
    sim->are_clients_on = false;
    all_heal(sim);
    FOR_PARTS(sim, all_is_front(sim, part), front_set_clients(sim->state, true));
}

static void all_play_season(struct sim *sim)
{
    sim_samples(sim, sim->now + prng_below(&sim->rng, INSTANT_S(2)));
    if (!sim->failure[0])
        sim_suspend(sim, INSTANT_S(3600) * prng_between(&sim->rng, 1, SUSPEND_HOURS_MAX));
    sim_swarm_faults(sim);
    all_recover(sim);
    if (!sim->failure[0] && !sim->plan.has_keys && prng_chance(&sim->rng, 1, 3)) {
        sim_all_forget(sim, &sim->nodes[prng_between(&sim->rng, 1, sim->node_count - 1)]);
        all_recover(sim);
    }
}

static void all_run(struct sim *sim)
{
    FOR_PARTS(sim, !sim->failure[0], part->start(sim));
    if (sim->failure[0])
        return;
    /* Each part has its own front end at a peer, and only one of those can have subscribers. */
    FOR_PARTS(sim, part == &SIM_TRACKING, front_add_clients(sim->state, &FRONT_PUBSUB, 6));
    sim_swarm_clients(sim);
    FOR_PARTS(sim, all_is_front(sim, part), ((struct front *)sim->state)->think_us += THINK_US);
    all_recover(sim);
    for (uint32_t i = 0; i < SEASONS && !sim->failure[0]; i++)
        all_play_season(sim);
    FOR_PARTS(sim, all_is_front(sim, part), front_await_progress(sim->state));
    sim->are_clients_on = false;
    FOR_PARTS(sim, part->final && !sim->failure[0], part->final(sim));
    FOR_PARTS(sim, all_is_front(sim, part), front_audit(sim->state));
    if (!sim->failure[0])
        sim_swarm_heal(sim);
}

const struct sim_profile SIM_ALL = {.name = "all",
                                    .draw = all_draw,
                                    .configure = all_configure,
                                    .run = all_run,
                                    .fault = all_fault,
                                    .act = all_act,
                                    .reply = all_reply,
                                    .lost = all_lost,
                                    .sample = sim_full_sample,
                                    .close = all_close};
