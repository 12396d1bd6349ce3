/* sim_guests.c: profile `guests`: a small cluster with peers that are another at each start, as
 * containers without a volume are. Many more identities come and go than the tables have room for.
 * One at a time: it joins, stays a while, and leaves or dies and is forgotten. Now and then one of
 * long ago comes with the disk it had. Draws are of a generator of its own.
 *
 * K17: whoever comes finds a place, and who was dropped is no owner before it has joined anew. */
#include "sim.h"

#define JOIN_US INSTANT_S(60)
#define ANEW_US INSTANT_MS(1900) /* a newcomer waits two seconds before it counts */

void sim_guests_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0x90e575ull);
    plan->late = (uint32_t)prng_between(&rng, 14, 24);
    plan->peers = (uint32_t)prng_between(&rng, 3, 5);
    plan->members = plan->peers + (uint32_t)prng_between(&rng, 2, 5);
    plan->peers += plan->late;
    plan->hosts = plan->peers;
    plan->replicas = 3;
    plan->crash = plan->pause = plan->cut = plan->skew = plan->churn = 0;
    plan->sync_fail = 0;
    plan->loss = plan->loss > 50 ? 50 : plan->loss;
    plan->clients = plan->clients > 3 ? 3 : plan->clients;
    plan->registers = 12;
    plan->fault_every_ms = (uint32_t)prng_between(&rng, 500, 4000);
    plan->safety_s = 300;
}

/* Tells whether the residents hold a guest for somebody who is there, or was just now. */
static bool guests_know(const struct sim *sim, uint32_t residents, uint32_t guest)
{
    for (uint32_t i = 0; i < residents; i++) {
        unsigned state = node_place_of(sim->nodes[i].node, &sim->nodes[guest].identity.id);

        if (state != 0 && state != PLACE_OUT)
            return true;
    }
    return false;
}

/* An operator gives up whoever is dead. True: somebody is still to be given up. */
static bool guests_forget(struct sim *sim, uint32_t residents)
{
    bool is_open = false;

    for (uint32_t i = residents; i < sim->node_count; i++) {
        const struct node_id *id = &sim->nodes[i].identity.id;
        struct event told = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};

        if (sim->nodes[i].node || sim->nodes[i].boot == 0 || !guests_know(sim, residents, i))
            continue;
        is_open = true;
        told.request.op =
            (struct op){.kind = OP_FORGET, .forget.id = slice_of(id->bytes, NODE_ID_SIZE)};
        if (node_member_rank(sim->nodes[0].node, id) == RANK_DEAD)
            sim_step(sim, &sim->nodes[0], &told);
    }
    return is_open;
}

/* Somebody new, or one of long ago. */
static void guests_invite(struct sim *sim, uint32_t residents)
{
    uint32_t next = residents, old;

    while (next < sim->node_count && sim->nodes[next].boot > 0)
        next++;
    old = next > residents ? (uint32_t)prng_between(&sim->moves, residents, next - 1) : next;
    if (next == sim->node_count || (old < next && prng_chance(&sim->moves, 1, 6)))
        next = old;
    sim->nodes[next].is_removed = false;
    sim_boot(sim, &sim->nodes[next]);
}

/* True: the profile is another's. */
bool sim_guests_fault(struct sim *sim)
{
    uint32_t residents = sim->node_count - sim->plan.late;
    struct sim_node *guest = NULL;

    if (sim->plan.members == 0)
        return false;
    if (sim->moves.state[0] == 0)
        prng_init(&sim->moves, sim->seed ^ 0x90e576ull);
    for (uint32_t i = residents; i < sim->node_count; i++) {
        sim->nodes[i].is_removed |= !sim->nodes[i].node; /* comes when it is asked */
        guest = sim->nodes[i].node ? &sim->nodes[i] : guest;
    }
    if (!guest && !guests_forget(sim, residents)) {
        guests_invite(sim, residents);
    } else if (guest && node_is_ready(guest->node) &&
               node_place_of(sim->nodes[0].node, &guest->identity.id) == PLACE_ACTIVE) {
        if (prng_chance(&sim->moves, 1, 3)) {
            guest->leave_boot = guest->boot;
            sim_leave(sim, guest);
        } else {
            sim_crash(sim, guest, false);
        }
    }
    return true;
}

/* Each second, while one comes after the other. */
void sim_check_guests(struct sim *sim)
{
    uint32_t end = sim->plan.members > 0 && sim->is_faulty ? sim->node_count : 0;

    for (uint32_t i = sim->node_count - sim->plan.late; i < end; i++) {
        const struct sim_node *guest = &sim->nodes[i];
        unsigned state = node_place_of(sim->nodes[0].node, &guest->identity.id);

        if (guest->node && guest->leave_boot != guest->boot && sim->now > guest->base + JOIN_US &&
            (state == 0 || state == PLACE_OUT))
            sim_fail(sim, "K17: peer-%u came %llu s ago and has no place", i,
                     (unsigned long long)((sim->now - guest->base) / 1000000u));
        if (guest->node && sim->now < guest->base + ANEW_US && place_is_in_base(state))
            sim_fail(sim, "K17: peer-%u was dropped and is an owner at once", i);
    }
}
