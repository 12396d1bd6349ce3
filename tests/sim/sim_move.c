/* sim_move.c: profile `move`: a cluster that grows and shrinks all the time. Peers leave, and come
 * back with the disk they left with, while clients write and faults strike; with one replica as
 * with three. Everything here draws from a generator of its own, so that other profiles run as they
 * did. In half of the seeds weights change as well, asked for at any peer, also while peers come,
 * go and fail. What must hold beside the rest (D16): at the end nobody keeps a row of a partition
 * that others own, and nothing is lost on the way there. */
#include <stdio.h>

#include "sim.h"

#define MOVE_ALIVE_MIN 2
#define LEFTOVERS_US INSTANT_S(60) /* as long as everything else has after heal */
#define MOVES_US INSTANT_S(300)    /* no move is waited for after that */

void sim_move_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0x303eull);
    plan->peers = (uint32_t)prng_between(&rng, 3, 6);
    plan->hosts = plan->peers;
    plan->replicas = prng_chance(&rng, 1, 3) ? 1 : prng_chance(&rng, 1, 2) ? 2 : 3;
    plan->elastic = (uint32_t)prng_between(&rng, 1, 3);
    plan->fault_every_ms = (uint32_t)prng_between(&rng, 500, 3000);
    plan->safety_s = 40;
    prng_init(&rng, seed ^ 0x3e16ull);
    plan->weighs = prng_chance(&rng, 1, 2) ? (uint32_t)prng_between(&rng, 1, 4) : 0;
    plan->is_immediate = prng_chance(&rng, 1, 2);
}

/* Some peer is asked to give another, or itself, a new weight. */
static void move_weigh(struct sim *sim)
{
    static const uint16_t weights[] = {0, 64, 128, 256, 256, 512, 1024};
    struct event weigh = {.kind = EVENT_REQUEST};
    struct sim_node *asked, *peer;
    char name[16];

    if (sim->weights.state[0] == 0)
        prng_init(&sim->weights, sim->seed ^ 0x3e17ull);
    if (!prng_chance(&sim->weights, sim->plan.weighs, 8))
        return;
    asked = &sim->nodes[prng_below(&sim->weights, sim->node_count)];
    peer = &sim->nodes[prng_below(&sim->weights, sim->node_count)];
    weigh.request.op.kind = OP_WEIGHT;
    weigh.request.op.weight.value = weights[prng_below(&sim->weights, 7)];
    if (!asked->node || (peer->index == 0 && weigh.request.op.weight.value == 0))
        return;
    (void)snprintf(name, sizeof(name), "peer-%u", peer->index);
    weigh.request.op.weight.peer = slice_text(name);
    weigh.request.ticket = ++sim->tickets;
    sim_step(sim, asked, &weigh);
}

void sim_leave(struct sim *sim, struct sim_node *peer)
{
    struct event leave = {.kind = EVENT_REQUEST};

    peer->is_leaving = true;
    leave.request.ticket = ++sim->tickets;
    leave.request.op.kind = OP_LEAVE;
    sim_step(sim, peer, &leave);
}

/* One step of growing or shrinking; false where the drawn peer can do neither. */
bool sim_move_fault(struct sim *sim)
{
    struct sim_node *peer;
    uint32_t alive = 0;

    if (sim->moves.state[0] == 0)
        prng_init(&sim->moves, sim->seed ^ 0x303ffull);
    move_weigh(sim);
    if (!prng_chance(&sim->moves, sim->plan.elastic, 4))
        return false;
    peer = &sim->nodes[prng_below(&sim->moves, sim->node_count)];
    for (uint32_t i = 0; i < sim->node_count; i++)
        alive += !sim->nodes[i].is_removed;
    if (peer->is_removed) {
        peer->is_removed = false;
        sim_after(sim, 1, SIM_BOOT, SLICE_NONE)->node = peer->index;
        return true;
    }
    if (peer->index == 0 || alive <= MOVE_ALIVE_MIN || !peer->node || !node_is_ready(peer->node))
        return false;
    sim_leave(sim, peer);
    return true;
}

/* Finds a row at a peer that does not own it. */
static bool leftover_find(struct sim *sim, struct sim_node *any, uint32_t *peer, uint32_t *row)
{
    static struct crdt_object object;
    char key[32];
    uint8_t room[STORE_KEY_SIZE_MAX];

    for (uint32_t k = 0; k < sim->once_count; k++) {
        struct slice ns = slice_text("sim"), name = sim_once_key(k, key);
        struct slice row_key = node_row_key(any->node, ns, name, room);
        struct node_id owners[REPLICAS_MAX];
        unsigned count = node_owners(any->node, node_partition_of(any->node, ns, name), owners);

        for (uint32_t i = 0; i < sim->node_count; i++) {
            bool is_owner = false;

            for (unsigned o = 0; o < count; o++)
                is_owner |= id_equal(&owners[o], &sim->nodes[i].identity.id);
            if (!sim->nodes[i].node || is_owner || !sim_disk_get(&sim->nodes[i], row_key, &object))
                continue;
            *peer = i;
            *row = k;
            return true;
        }
    }
    return false;
}

/* D16: a row stands at its owners only, soon after the last move. Who was forgotten, or joined
 * while much was deleted, gets its share when it has all rows: that may be just now, or still to
 * come. */
void sim_move_final(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    instant end = sim->now + LEFTOVERS_US, last = sim->now + MOVES_US;
    uint64_t layout = 0;
    uint32_t any = 0, peer, row;

    if (!sim->plan.elastic && !sim->plan.forget_s && !sim->plan.sloppy)
        return;
    while (any + 1 < sim->node_count && !sim->nodes[any].node)
        any++;
    while (!sim->failure[0] && leftover_find(sim, &sim->nodes[any], &peer, &row)) {
        if (layout != node_layout(sim->nodes[any].node) && sim->now < last)
            end = sim->now + LEFTOVERS_US;
        layout = node_layout(sim->nodes[any].node);
        if (sim->now >= end)
            sim_fail(sim, "D16: peer-%u keeps key %u, which others own", peer, row);
        else
            samples(sim, sim->now + INSTANT_S(1));
    }
}
