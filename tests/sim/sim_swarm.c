/* sim_swarm.c: the phases of a run: warm-up without faults, safety with them, then heal, after
 * which all peers must agree (docs/internals/simulator.md). */
#include "sim_day.h"
#include "sim_quota.h"
#include "sim_replace.h"
#include "sim_hot.h"
#include "sim_services.h"
#include "sim_strong.h"

#define WARM_UP_US INSTANT_S(8)
/* From the end of all faults to the last check: a minute. */
#define HEAL_US INSTANT_S(42)
#define SAMPLE_US INSTANT_S(1)
#define DRAIN_US INSTANT_S(3)
#define QUIET_US INSTANT_S(15) /* two rounds of anti-entropy */

void sim_samples(struct sim *sim, instant until)
{
    while (sim->now < until && !sim->failure[0]) {
        instant next = sim->now + SAMPLE_US;

        sim_run(sim, next < until ? next : until);
        if (!sim->failure[0])
            sim_check_views(sim);
        if (!sim->failure[0])
            sim_check_budget(sim);
        if (!sim->failure[0])
            sim_check_hints(sim);
        if (!sim->failure[0])
            sim_check_keys(sim);
        if (!sim->failure[0] && sim->plan.forget_s)
            sim_check_forgotten(sim);
        if (!sim->failure[0])
            sim_check_replaced(sim);
        if (!sim->failure[0])
            sim_check_guests(sim);
        if (!sim->failure[0])
            sim_check_services(sim);
        if (!sim->failure[0] && sim->plan.hooks.sample)
            sim->plan.hooks.sample(sim);
    }
}

static void swarm_warm_up(struct sim *sim)
{
    unsigned tries_max = sim->plan.network == PROFILE_WAN ? 180 : 60; /* its timers are slower */

    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *peer = &sim->nodes[i];

        peer->drift = sim->plan.skew ? (int32_t)prng_between(&sim->rng, 0, 200) - 100 : 0;
        peer->wall_offset_ms = (int64_t)prng_below(&sim->rng, 2000) - 1000;
        if (sim->plan.has_equal_clocks)
            peer->wall_offset_ms = 0;
        if (i + sim->plan.late < sim->node_count)
            sim_after(sim, i ? prng_below(&sim->rng, INSTANT_S(1)) : 0, SIM_BOOT, SLICE_NONE)
                ->node = i;
    }
    sim_ttl_clocks(sim);
    sim_samples(sim, sim->now + WARM_UP_US);
    for (unsigned tries = 0; tries < tries_max && !sim_check_is_settled(sim); tries++)
        sim_samples(sim, sim->now + SAMPLE_US);
    if (!sim->failure[0] && !sim_check_is_settled(sim))
        sim_fail(sim, "LIVE: the cluster does not form without faults");
    sim_strong_warm(sim, sim_samples);
}

void sim_swarm_clients(struct sim *sim)
{
    sim->is_faulty = true;
    sim_relay_cut(sim);
    sim_clients_start(sim);
    sim_ttl_start(sim);
    if (!strcmp(sim->plan.profile, "ttl"))
        sim_tally_start(sim);
    sim_watch_start(sim);
    sim_rot_start(sim);
    sim_rows_start(sim);
    sim_space_start(sim);
    sim_replicas_start(sim);
    sim_types_start(sim);
    sim_mass_start(sim);
    sim_keys_start(sim);
    sim_services_start(sim);
}

void sim_swarm_faults(struct sim *sim)
{
    instant end = sim->now + INSTANT_S(sim->plan.safety_s);

    sim->is_faulty = true;
    while (sim->now < end && !sim->failure[0]) {
        sim_samples(sim, sim->now +
                             prng_between(&sim->rng, 1, INSTANT_MS(2 * sim->plan.fault_every_ms)));
        if (!sim->failure[0])
            sim_fault(sim);
    }
}

void sim_swarm_heal(struct sim *sim)
{
    uint64_t incarnations[SIM_PEERS_MAX];
    instant end;

    sim->is_faulty = false;
    sim_net_heal(sim);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        if (!sim->nodes[i].node && !sim->nodes[i].is_removed)
            sim_after(sim, prng_below(&sim->rng, INSTANT_S(1)), SIM_BOOT, SLICE_NONE)->node = i;
    }
    sim_samples(sim, sim->now + DRAIN_US);
    sim->are_clients_on = false;
    end = sim->now + HEAL_US;
    sim_samples(sim, sim->now + INSTANT_S(20));
    while (sim->now < end && !sim->failure[0] && !sim_check_is_settled(sim))
        sim_samples(sim, sim->now + SAMPLE_US);
    sim_check_rest(sim, incarnations, true);
    sim_samples(sim, sim->now + QUIET_US);
    sim_check_rest(sim, incarnations, false);
    if (!sim->failure[0] &&
        (!sim_clients_are_idle(sim) || !sim_ttl_is_idle(sim) || !sim_tally_is_idle(sim) ||
         !sim_space_is_idle(sim) || !sim_replicas_are_idle(sim) || !sim_types_are_idle(sim) ||
         !sim_mass_is_idle(sim)))
        sim_fail(sim, "LIVE: a request was never answered");
    sim_hints_final(sim, sim_samples);
    sim_gc_final(sim, sim_samples);
    sim_churn_final(sim, sim_samples);
    sim_mass_settle(sim, sim_samples);
    sim_move_final(sim, sim_samples);
    sim_cells_final(sim, sim_samples);
    sim_watch_final(sim, sim_samples);
    sim_strong_final(sim, sim_samples);
    if (!sim->failure[0])
        sim_keys_final(sim);
    if (!sim->failure[0])
        sim_check_final(sim);
    if (!sim->failure[0])
        sim_rows_final(sim);
    if (!sim->failure[0])
        sim_replicas_final(sim);
    if (!sim->failure[0])
        sim_check_types(sim);
    if (!sim->failure[0])
        sim_mass_final(sim);
    if (!sim->failure[0])
        sim_quota_final(sim);
    if (!sim->failure[0])
        sim_services_final(sim);
    if (!sim->failure[0] && sim->plan.hooks.final)
        sim->plan.hooks.final(sim);
}

bool sim_swarm_seed(struct sim *sim, uint64_t seed, const char *profile, bool is_canary)
{
    struct sim_plan plan;

    sim_plan_draw(seed, profile, &plan);
    bool is_verbose = sim->is_verbose;
    const char *without = sim->without;
    sim_open(sim, seed, &plan);
    sim->is_verbose = is_verbose;
    sim->without = without;
    if (sim->scale) {
        sim_scale_live(sim);
        return sim->failure[0] == 0;
    }
    swarm_warm_up(sim);
    if (!sim->failure[0] && plan.hooks.start)
        plan.hooks.start(sim);
    if (plan.hooks.run) {
        if (!sim->failure[0])
            plan.hooks.run(sim);
        return sim->failure[0] == 0;
    }
    if (sim->replay)
        sim_replay_play(sim, sim_samples);
    if (!sim->failure[0] && sim->plan.day_s) {
        sim_day_live(sim);
    } else if (!sim->failure[0] && sim->plan.replace) {
        sim_replace_live(sim, sim_samples);
    } else if (!sim->failure[0] && !sim->replay) {
        sim_swarm_clients(sim);
        sim_swarm_faults(sim);
    }
    if (!sim->failure[0] && !sim->replay)
        sim_swarm_heal(sim);
    if (is_canary)
        sim_fail(sim, "CANARY: this check always fails");
    return sim->failure[0] == 0;
}
