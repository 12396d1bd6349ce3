/* sim_fault.c: the faults that all profiles share: crashes, pauses, network partitions, clock
 * jumps and peers that leave. */
#include "sim.h"

static struct sim_node *fault_peer(struct sim *sim)
{
    return &sim->nodes[prng_below(&sim->rng, sim->node_count)];
}

static unsigned fault_down(const struct sim *sim)
{
    unsigned down = 0;

    for (uint32_t i = 0; i < sim->node_count; i++)
        down += !sim->nodes[i].node && !sim->nodes[i].is_removed;
    return down;
}

/* Two owners that forgot what they promised are a majority. */
static bool fault_may_wipe(const struct sim *sim)
{
    for (uint32_t i = 0; sim->plan.strong && i < sim->node_count; i++)
        if (sim->nodes[i].node && node_is_recovering(sim->nodes[i].node))
            return false;
    return true;
}

static void fault_crash(struct sim *sim)
{
    struct sim_node *peer = fault_peer(sim);
    uint64_t down = prng_between(&sim->rng, INSTANT_MS(10), INSTANT_S(8));
    /* Wiped disks stay few enough that the claim covers them: one at a time, others whole. */
    bool is_wiped = sim->plan.replicas >= 3 && prng_chance(&sim->rng, 1, 10) &&
                    fault_down(sim) == 0 && sim_check_is_settled(sim) && peer->index != 0 &&
                    !sim->plan.sync_fail && !sim->plan.sessions && !sim->plan.retriers &&
                    !sim->plan.has_replicas;

    is_wiped = is_wiped && !sim->plan.keeps_disks && fault_may_wipe(sim);
    is_wiped &= !sim->plan.has_rot; /* there the copy that counts is at the others */
    is_wiped = is_wiped && (!sim->plan.sloppy || sim_check_is_spare(sim, peer));
    if (!peer->node)
        return;
    sim_crash(sim, peer, is_wiped);
    sim_after(sim, down, SIM_BOOT, SLICE_NONE)->node = peer->index;
    if (prng_chance(&sim->rng, 1, 6)) /* the whole site loses power */
        for (uint32_t i = 0; i < sim->node_count; i++) {
            if (!sim->nodes[i].node)
                continue;
            sim_crash(sim, &sim->nodes[i], false);
            sim_after(sim, down + prng_below(&sim->rng, INSTANT_S(2)), SIM_BOOT, SLICE_NONE)->node =
                i;
        }
}

static void fault_cut(struct sim *sim)
{
    bool is_one_way = prng_chance(&sim->rng, 1, 3);
    uint64_t side = prng_next(&sim->rng);

    sim_net_heal(sim);
    if (prng_chance(&sim->rng, 1, 3))
        return;
    for (uint32_t i = 0; i < sim->node_count; i++)
        for (uint32_t j = 0; j < sim->node_count; j++) {
            bool is_left = side >> i & 1, is_right = !(side >> j & 1);

            if (is_left && is_right) {
                sim->cut[i][j] = true;
                sim->cut[j][i] |= !is_one_way;
            }
        }
}

static void fault_skew(struct sim *sim)
{
    static const int64_t jumps[] = {1000, 60000, 3600000, 31536000000};
    struct sim_node *peer = fault_peer(sim);
    int64_t jump = jumps[prng_below(&sim->rng, 4)];

    peer->wall_offset_ms += prng_chance(&sim->rng, 1, 2) ? jump : -jump;
    if (peer->wall_offset_ms > 2 * jumps[3] || peer->wall_offset_ms < -2 * jumps[3])
        peer->wall_offset_ms = 0;
}

bool sim_fault_heal_clocks(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        uint32_t agreeing = 0;

        for (uint32_t j = 0; j < sim->node_count; j++) {
            int64_t ahead_ms = sim->nodes[j].wall_offset_ms - sim->nodes[i].wall_offset_ms;

            agreeing += !sim->nodes[j].is_removed && !sim->nodes[j].is_leaving && ahead_ms >= 0 &&
                        ahead_ms < 4500;
        }
        if (2 * agreeing > sim->node_count)
            return false;
    }
    for (uint32_t i = 0; i < sim->node_count; i++)
        sim->nodes[i].wall_offset_ms = 0;
    return true;
}

static void fault_churn(struct sim *sim)
{
    uint32_t alive = sim->node_count - fault_down(sim);
    struct sim_node *peer = fault_peer(sim);

    for (uint32_t i = 0; i < sim->node_count; i++)
        alive -= sim->nodes[i].is_removed;
    if (alive <= 4 || !peer->node || peer->index == 0 || !node_is_ready(peer->node))
        return;
    sim_leave(sim, peer);
}

static void fault_pause(struct sim *sim)
{
    struct sim_node *peer = fault_peer(sim);
    instant until = sim->now + prng_between(&sim->rng, INSTANT_MS(50), INSTANT_S(10));

    if (peer->paused_until <= sim->now) /* never moved: what waits keeps its order */
        peer->paused_until = until;
}

void sim_fault(struct sim *sim)
{
    const struct sim_plan *plan = &sim->plan;
    uint32_t total = plan->crash + plan->pause + plan->cut + plan->skew + plan->churn;
    uint32_t draw = total ? (uint32_t)prng_below(&sim->rng, total) : 0;

    if (plan->hooks.fault && plan->hooks.fault(sim))
        return;
    if (sim_guests_fault(sim) || sim_sides_fault(sim) || sim_cells_fault(sim) ||
        (plan->elastic && sim_move_fault(sim)) || (plan->forget_s && sim_forget_fault(sim)) ||
        sim_gc_fault(sim) || sim_sloppy_fault(sim) || sim_stop_fault(sim) || sim_sick_fault(sim) ||
        sim_slow_fault(sim) || total == 0)
        return;
    if (draw < plan->crash)
        fault_crash(sim);
    else if ((draw -= plan->crash) < plan->pause)
        fault_pause(sim);
    else if ((draw -= plan->pause) < plan->cut)
        fault_cut(sim);
    else if (draw - plan->cut < plan->skew)
        fault_skew(sim);
    else
        fault_churn(sim);
}
