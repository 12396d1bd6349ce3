/* sim_sloppy.c: profile `sloppy`: most writes may use fallbacks, and often two of three owners are
 * away. A read may miss what fallbacks took (docs/internals/absence.md#sloppy-quorums), so D11 is
 * not asked for; all else holds as ever:
 *
 *   D14  an acknowledged write lies on the disks of W peers, whoever they are
 *   D1   in the end every owner holds it, though disks are lost and tombstones collected meanwhile
 *   D4   what was deleted does not come back from a fallback's copy
 *   D16  no fallback keeps a copy
 *
 * Draws are of a generator of its own. */
#include "sim.h"

void sim_sloppy_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    sim_gc_draw(seed, plan);
    prng_init(&rng, seed ^ 0x510bbull);
    plan->sloppy = (uint32_t)prng_between(&rng, 50, 100);
    plan->peers = (uint32_t)prng_between(&rng, 4, 7);
    plan->hosts = plan->peers;
    plan->late = plan->churn = 0;
    plan->sync_fail = 0;
    plan->hints = 1000;
    plan->crash = (uint32_t)prng_between(&rng, 2, 6);
    plan->cut = (uint32_t)prng_between(&rng, 0, 4);
    plan->pause = (uint32_t)prng_between(&rng, 0, 3);
    plan->fault_every_ms = (uint32_t)prng_between(&rng, 300, 2000);
}

static bool sloppy_is_quiet(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].node ? node_is_recovering(sim->nodes[i].node)
                               : sim->nodes[i].down_since == INSTANT_NEVER)
            return false;
    return true;
}

/* Once in a run, at any moment: a peer loses its disk, though it may be the only owner that has
 * what fallbacks took. No other disk is being refilled, and no acknowledged key is on this one
 * alone. */
bool sim_sloppy_fault(struct sim *sim)
{
    struct sim_node *peer;

    if (!sim->plan.sloppy || sim->has_lost_disk || !prng_chance(&sim->gc_rng, 1, 6))
        return false;
    peer = &sim->nodes[1 + prng_below(&sim->gc_rng, sim->node_count - 1)];
    if (!peer->node || !sloppy_is_quiet(sim) || !sim_check_is_spare(sim, peer))
        return false;
    sim->has_lost_disk = true;
    sim_crash(sim, peer, true);
    sim_after(sim, prng_between(&sim->gc_rng, INSTANT_MS(10), INSTANT_S(8)), SIM_BOOT, SLICE_NONE)
        ->node = peer->index;
    return true;
}
