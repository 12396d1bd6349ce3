/* sim_plan.c: turns a seed into a plan: the configuration, which faults are on, and how often they
 * occur (docs/internals/simulator.md). */
#include "sim_day.h"
#include "sim_quota.h"
#include "sim_services.h"
#include "sim_hot.h"
#include "sim_strong.h"
#include "sim_together.h"
#include "sim_upkeep.h"
#include "sim_replace.h"

#define ERAS_FROM 2000000u        /* smaller seeds start in 2026, except in the profile `clocks` */
#define STALE_READS_FROM 1000000u /* the seeds in seeds.txt are smaller */

static const char *const plan_profiles[] = {"store", "membership", "rebalance", "routing"};

extern const struct sim_profile SIM_CONDITIONS, SIM_CLOCKS;
extern const struct sim_profile SIM_FRONTEND, SIM_ROLLBACK, SIM_ALL, SIM_DIALOGS;
extern const struct sim_profile SIM_RESIZE, SIM_REGAIN, SIM_LOCKS, SIM_EVICT, SIM_SCRIPTS, SIM_TORN;
extern const struct sim_profile SIM_TRIPS, SIM_QUERY, SIM_FILES, SIM_SITES, SIM_AUDIT, SIM_HISTORY,
    SIM_VERSIONS, SIM_CERTS, SIM_TRACKING, SIM_DISCOVERY, SIM_APPS, SIM_RETENTION, SIM_FUNCTIONS,
    SIM_FIELDS;
extern const struct sim_profile SIM_ADDRESSES, SIM_CLONES;

/* The profiles that have hooks. */
static const struct sim_profile *const plan_hooks[] = {
    &SIM_FRONTEND,   &SIM_UPKEEP,    &SIM_FULL,     &SIM_REGIONS,   &SIM_BULK,      &SIM_RESIZE,
    &SIM_REGAIN,     &SIM_TRIPS,     &SIM_QUERY,    &SIM_FILES,     &SIM_SITES,     &SIM_AUDIT,
    &SIM_HISTORY,    &SIM_ROLLBACK,  &SIM_VERSIONS, &SIM_CERTS,     &SIM_LOCKS,     &SIM_EVICT,
    &SIM_SCRIPTS,    &SIM_TRACKING,  &SIM_ALL,      &SIM_DIALOGS,   &SIM_CLOCKS,    &SIM_TORN,
    &SIM_DISCOVERY,  &SIM_SEQUENCER, &SIM_APPS,     &SIM_RETENTION, &SIM_FUNCTIONS, &SIM_FIELDS,
    &SIM_CONDITIONS, &SIM_ADDRESSES, &SIM_CLONES,   NULL,
};

/* Half of the seeds have a fault, each with an intensity of its own. */
static uint32_t plan_maybe(struct prng *rng, uint32_t low, uint32_t high)
{
    return prng_chance(rng, 1, 2) ? (uint32_t)prng_between(rng, low, high) : 0;
}

/* Profiles about what becomes of values. They draw nothing: their clients have generators. */
static void plan_draw_values(const char *profile, struct sim_plan *plan)
{
    if (!strcmp(profile, "spaces")) { /* peers come and go between two pages of a walk */
        plan->has_spaces = true;
        plan->clients = 1;
        plan->churn = 3;
    }
    if (!strcmp(profile, "rot")) { /* one disk rots; the others must be whole */
        plan->has_rot = true;
        plan->replicas = plan->replicas < 3 ? 3 : plan->replicas;
    }
    if (!strcmp(profile, "watch")) {
        plan->has_watchers = true;
        plan->clients = 1;
    }
    if (!strcmp(profile, "ttl")) { /* clocks differ by a second or two and stay so */
        plan->has_mortals = true;
        plan->skew = 0;
        plan->clients = 1;
        plan->peers = plan->peers > 5 ? 5 : plan->peers;
    }
}

/* In profiles that are asked for owners stay behind for longer without hints: what those profiles
 * are about. */
static void plan_draw_hints(uint64_t seed, struct sim_plan *plan)
{
    for (unsigned i = 0; i < sizeof(plan_profiles) / sizeof(plan_profiles[0]); i++)
        plan->hints = !strcmp(plan->profile, plan_profiles[i]) ? 1000 : plan->hints;
    if (!strcmp(plan->profile, "mix"))
        plan->hints = 1000;
    if (!strcmp(plan->profile, "hints"))
        sim_hints_draw(seed, plan);
}

/* Profiles that draw from generators of their own. */
static void plan_draw_more(uint64_t seed, const char *profile, struct sim_plan *plan)
{
    if (!strcmp(profile, "move"))
        sim_move_draw(seed, plan);
    if (!strcmp(profile, "cells"))
        sim_cells_draw(seed, plan);
    if (!strcmp(profile, "sides"))
        sim_sides_draw(seed, plan);
    if (!strcmp(profile, "gc"))
        sim_gc_draw(seed, plan);
    if (!strcmp(profile, "churn"))
        sim_churn_draw(seed, plan);
    if (!strcmp(profile, "deletes"))
        sim_mass_draw(seed, plan);
    if (!strcmp(profile, "forget"))
        sim_forget_draw(seed, plan);
    if (!strcmp(profile, "guests"))
        sim_guests_draw(seed, plan);
    if (!strcmp(profile, "replicas"))
        sim_replicas_draw(seed, plan);
    if (!strcmp(profile, "mix"))
        sim_mix_draw(seed, plan);
    if (!strcmp(profile, "slow"))
        sim_slow_draw(seed, plan);
    if (!strcmp(profile, "hot"))
        sim_hot_draw(seed, plan);
    if (!strcmp(profile, "quota"))
        sim_quota_draw(seed, plan);
    if (!strcmp(profile, "services"))
        sim_services_draw(seed, plan);
    if (!strcmp(profile, "strong"))
        sim_strong_draw(seed, plan);
    if (!strcmp(profile, "early"))
        sim_early_draw(seed, plan);
    if (!strcmp(profile, "born"))
        sim_born_draw(seed, plan);
    if (!strcmp(profile, "sick"))
        sim_sick_draw(seed, plan);
    if (!strcmp(profile, "stop"))
        sim_stop_draw(seed, plan);
    if (!strcmp(profile, "keys"))
        sim_keys_draw(seed, plan);
    if (!strcmp(profile, "replay"))
        sim_replay_draw(seed, plan);
    if (!strcmp(profile, "relay"))
        sim_relay_draw(seed, plan);
    if (!strcmp(profile, "late"))
        sim_late_draw(seed, plan);
    if (!strcmp(profile, "sloppy"))
        sim_sloppy_draw(seed, plan);
    if (!strcmp(profile, "day"))
        sim_day_draw(seed, plan);
    if (!strcmp(profile, "scale"))
        sim_scale_draw(seed, plan);
    if (!strcmp(profile, "replace"))
        sim_replace_draw(seed, plan);
}

static void plan_draw_hooks(uint64_t seed, struct sim_plan *plan)
{
    for (const struct sim_profile *const *hooks = plan_hooks; *hooks; hooks++)
        if (!strcmp(plan->profile, (*hooks)->name))
            plan->hooks = **hooks;
    if (plan->hooks.draw)
        plan->hooks.draw(seed, plan);
}

uint64_t sim_plan_era(uint64_t era)
{
    static const uint64_t starts_s[] = {1790000000, 1, (1ull << 31) - 25, (1ull << 32) - 25};

    return starts_s[era < 4 ? era : 0] * 1000; /* clocks are up to a second behind */
}

static void plan_draw(uint64_t seed, const char *profile, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0x5eedull);
    if (!profile)
        profile = plan_profiles[prng_chance(&rng, 1, 2) ? 0 : 1 + prng_below(&rng, 3)];
    *plan = (struct sim_plan){.profile = profile,
                              .peers = (uint32_t)prng_between(&rng, 3, 7),
                              .clients = (uint32_t)prng_between(&rng, 1, 8),
                              .registers = (uint32_t)prng_between(&rng, 1, 12),
                              .replicas = 3,
                              .partition_bits = (uint8_t)prng_between(&rng, 3, 6),
                              .delay_min_us = (uint32_t)prng_between(&rng, 0, 2000),
                              .delay_mean_us = (uint32_t)prng_between(&rng, 100, 5000),
                              .loss = plan_maybe(&rng, 1, 150),
                              .duplicate = plan_maybe(&rng, 1, 300),
                              .corrupt = plan_maybe(&rng, 1, 50),
                              .reset = plan_maybe(&rng, 1, 10),
                              .slow = plan_maybe(&rng, 10, 300),
                              .cold = plan_maybe(&rng, 10, 700),
                              .sync_fail = plan_maybe(&rng, 10, 2000),
                              .disk_us = (uint32_t)prng_between(&rng, 50, 8000),
                              .crash = plan_maybe(&rng, 1, 4),
                              .pause = plan_maybe(&rng, 1, 4),
                              .cut = plan_maybe(&rng, 1, 4),
                              .skew = plan_maybe(&rng, 1, 4),
                              .fault_every_ms = (uint32_t)prng_between(&rng, 500, 6000),
                              .safety_s = 30};
    plan->wall_start_ms = sim_plan_era(seed >= ERAS_FROM ? seed / 3 % 4 : 0);
    plan->hosts = prng_chance(&rng, 1, 3) ? (plan->peers + 1) / 2 : plan->peers;
    if (prng_chance(&rng, 1, 8))
        plan->replicas = prng_chance(&rng, 1, 2) ? 1 : 5;
    if (!strcmp(profile, "rebalance"))
        plan->churn = 3;
    if (!strcmp(profile, "membership")) {
        plan->peers = (uint32_t)prng_between(&rng, 5, 16);
        plan->hosts = plan->peers;
        plan->clients = 0;
    }
    if (!strcmp(profile, "session")) { /* clients that wander, reads and writes at one owner */
        plan->sessions = 2 + plan->clients % 5;
        plan->clients = 0;
        plan->sync_fail = 0;
    }
    if (!strcmp(profile, "retry")) { /* operations that are repeated and must count once */
        plan->retriers = 2 + plan->clients % 5;
        plan->clients = 0;
        plan->skew = 0; /* records end by the wall clock */
        plan->sync_fail = 0;
    }
    if (!strcmp(profile, "routing")) { /* cells of about eight: the overlay finds the others */
        plan->peers = (uint32_t)prng_between(&rng, 16, 32);
        plan->hosts = plan->peers;
        plan->cell_max = 8;
        plan->partition_bits = (uint8_t)(plan->partition_bits + 2); /* some for each cell */
        plan->clients = 2;
        plan->crash = plan->cut = plan->skew = 0;
        plan->safety_s = 15;
    }
    plan_draw_values(profile, plan);
    plan->has_reader = !strcmp(profile, "rows");
    plan_draw_more(seed, profile, plan);
    plan_draw_hints(seed, plan);
    plan_draw_hooks(seed, plan);
    sim_types_draw(plan);
    plan->has_stale_reads |= seed > STALE_READS_FROM && seed % 3 != 0;
}

void sim_plan_draw(uint64_t seed, const char *profile, struct sim_plan *plan)
{
    const char *scenario = profile ? sim_together_scenario(seed, profile) : NULL;

    plan_draw(seed, scenario ? scenario : profile, plan);
    plan->is_together |= scenario != NULL;
    if (plan->is_together && plan->partition_bits < 4)
        plan->partition_bits += 2; /* so that a namespace has several partitions */
}
