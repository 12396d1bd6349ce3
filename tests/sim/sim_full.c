/* sim_full.c: the profile `full`: the clients, faults and safety checks of the profile `strong`,
 * while disks fill up and get space again, and the scrubber runs. A write that one replica refuses
 * and others accept must not break linearizability or atomicity. */
#include "sim_strong.h"
#include "sim_upkeep.h"

static void full_draw(uint64_t seed, struct sim_plan *plan)
{
    sim_strong_draw(seed, plan);
    plan->is_strong_late = false;
    plan->fault_every_ms = plan->fault_every_ms / 3;
    plan->safety_s = 15;
}

static void full_configure(const struct sim_node *peer, struct node_config *config)
{
    config->scrub_period_s = peer->sim->seed % 2 ? 3 : 0;
}

/* Two of three faults change the free space of one disk or of all. */
bool sim_full_fault(struct sim *sim)
{
    static const enum sim_space_left LEVELS[] = {SPACE_RESERVE, SPACE_SCARCE, SPACE_EXHAUSTED,
                                                 SPACE_AMPLE, SPACE_AMPLE};
    uint64_t one = prng_below(&sim->rng, sim->node_count), draw = prng_below(&sim->rng, 12);
    bool is_all = prng_chance(&sim->rng, 1, 4);

    for (uint32_t i = 0; draw < 8 && i < sim->node_count; i++) {
        if (i != one && !is_all)
            continue;
        if (draw < 3)
            sim_disk_fill_after(&sim->nodes[i], prng_below(&sim->rng, 2000));
        else
            sim_disk_fill(&sim->nodes[i], LEVELS[draw - 3]);
    }
    return draw < 8;
}

/* All disks have space again when the faults end. */
void sim_full_sample(struct sim *sim)
{
    for (uint32_t i = 0; !sim->is_faulty && i < sim->node_count; i++)
        sim_disk_fill(&sim->nodes[i], SPACE_AMPLE);
}

const struct sim_profile SIM_FULL = {.name = "full",
                                     .draw = full_draw,
                                     .configure = full_configure,
                                     .fault = sim_full_fault,
                                     .sample = sim_full_sample};
