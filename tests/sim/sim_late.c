/* sim_late.c: profile `late`: blind writes through peers that hold no replica, while replicas are
 * paused and connections stall for seconds. A write fails over from a silent replica, which finds
 * it in its socket afterwards. D11 and D4 (sim_client.c) check that
 *
 *   - an acknowledged write never undoes a later one, whatever the clocks do
 *     (docs/internals/requests.md#abandoned-attempts);
 *   - a failed write does so only until its timeout, if all clocks run equally fast
 *     (docs/internals/requests.md#deadlines).
 *
 * In every second seed, a paused peer's clocks may stop with it, as under a hypervisor. */
#include "sim.h"

#define LATE_SLACK_US INSTANT_MS(5) /* a way may be that much longer than the shortest */

/* The event comes just before the peer resumes, and its bytes are the length of the pause. */
static void late_resume(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *peer = &sim->nodes[event->node];
    uint64_t us = bytes_load_u64(event->bytes.data);

    if (!peer->node || peer->boot != event->boot)
        return;
    us = instant_min(us, sim->now - peer->stepped); /* a crash of another peer can interrupt it */
    peer->base += us;
    peer->wall_offset_ms -= (int64_t)(us / 1000);
}

static bool late_freeze(struct sim *sim)
{
    struct sim_node *peer = sim_awake_peer(sim, &sim->rng);
    uint64_t us = INSTANT_MS(prng_between(&sim->rng, 500, 5000));
    struct sim_event *resume;
    uint8_t bytes[8];

    if (!peer || prng_chance(&sim->rng, 2, 3))
        return false;
    bytes_store_u64(bytes, us);
    resume = sim_after(sim, us, SIM_PROFILE, slice_of(bytes, sizeof(bytes)));
    resume->node = peer->index;
    resume->boot = peer->boot;
    peer->paused_until = sim->now + us + 1;
    return true;
}

void sim_late_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0x1a7eull);
    plan->is_blind = true;
    plan->peers = (uint32_t)prng_between(&rng, 4, 7);
    plan->hosts = plan->peers;
    plan->replicas = 3;
    plan->registers = (uint32_t)prng_between(&rng, 1, 4);
    plan->clients = (uint32_t)prng_between(&rng, 3, 8);
    plan->deletes = (uint32_t)prng_between(&rng, 1, 15);
    plan->pause = 4;
    plan->cut = (uint32_t)prng_between(&rng, 0, 3);
    plan->crash = prng_chance(&rng, 1, 3) ? 1 : 0;
    plan->skew = plan->sync_fail = 0;
    plan->fault_every_ms = (uint32_t)prng_between(&rng, 200, 1000);
    plan->safety_s = 40;
    if (seed % 2 == 0)
        return;
    plan->hooks.fault = late_freeze;
    plan->hooks.act = late_resume;
}

bool sim_late_may_discard(const struct sim *sim, const struct sim_register *reg, uint32_t number,
                          uint32_t acked)
{
    if (!reg->deletes[number] && !reg->blinds[number])
        return false;
    if (number > acked)
        return true;
    if (reg->kinds[number] == WRITE_UNKNOWN &&
        (sim->plan.skew || sim->plan.hooks.fault == late_freeze))
        return true; /* its deadline is kept as well as clocks are */
    return reg->kinds[number] == WRITE_UNKNOWN &&
           reg->begun[number] + SIM_WRITE_US + LATE_SLACK_US >= reg->begun[acked];
}
