/* sim_addresses.c: the profiles `addresses` and `clones`. Clients run throughout.
 *
 * In `addresses`, some or all peers restart with other addresses, which are partly those that other
 * peers had. In `clones`, a second machine starts with a copy of a peer's disk. With odd seeds the
 * original is down at that time, and starts later.
 *
 *   M16  peers that can find each other through a remembered address do so, and none of them stops
 *   M17  of two processes with one identity exactly one stops, and a start of that one stops again
 *        before it sends a datagram; a clone that starts beside its original never sends one */
#include "sim.h"

#define REUNITE_US INSTANT_S(150) /* a majority dials its missing members once a minute */
#define DECIDE_US INSTANT_S(30)

static void addresses_draw(uint64_t seed, struct sim_plan *plan)
{
    plan->peers = plan->hosts = 3 + seed / 2 % 4;
    plan->replicas = 3;
    plan->late = 0;
    plan->loss = plan->corrupt = plan->reset = plan->slow = plan->sync_fail = plan->skew = 0;
}

static bool addresses_are_united(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        for (uint32_t k = 0; k < sim->node_count; k++)
            if (!sim->nodes[i].node || !node_is_joined(sim->nodes[i].node) ||
                node_member_rank(sim->nodes[i].node, &sim->nodes[k].identity.id) != RANK_ALIVE)
                return false;
    return sim_check_is_settled(sim);
}

/* Shuffles the addresses that are in use and one fewer unused ones, so that at least one peer gets
 * an address that all remember. A peer whose address stays the same may keep running. */
static void addresses_shuffle(struct sim *sim, uint32_t round)
{
    uint32_t count = sim->node_count, slots[2 * SIM_PEERS_USUAL] = {0};

    for (uint32_t i = 0; i < 2 * count - 1; i++) {
        uint32_t at = (uint32_t)prng_below(&sim->rng, i + 1);

        slots[i] = slots[at];
        slots[at] = i < count ? i + sim->nodes[i].moved_by : (round + 1) * 2 * count + i;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (slots[i] == i + sim->nodes[i].moved_by && prng_chance(&sim->rng, 1, 2))
            continue;
        sim_crash(sim, &sim->nodes[i], false);
        sim->nodes[i].moved_by = slots[i] - i;
        sim_after(sim, prng_below(&sim->rng, INSTANT_S(3)), SIM_BOOT, SLICE_NONE)->node = i;
    }
}

static void addresses_run(struct sim *sim)
{
    sim_swarm_clients(sim);
    for (uint32_t round = 0; round < 2 && !sim->failure[0]; round++) {
        instant end;

        sim_samples(sim, sim->now + INSTANT_S(3));
        addresses_shuffle(sim, round);
        end = sim->now + REUNITE_US;
        while (sim->now < end && !sim->failure[0] && !addresses_are_united(sim))
            sim_samples(sim, sim->now + INSTANT_S(1));
        if (!addresses_are_united(sim))
            sim_fail(sim, "M16: peers that restarted with other addresses stay apart");
    }
    if (!sim->failure[0])
        sim_swarm_heal(sim);
}

const struct sim_profile SIM_ADDRESSES = {
    .name = "addresses", .draw = addresses_draw, .run = addresses_run};

/* --- clones. The last machine is the second one. */

static void clones_draw(uint64_t seed, struct sim_plan *plan)
{
    addresses_draw(seed, plan);
    plan->late = 1;
    plan->hosts = ++plan->peers;
}

/* In one seed of four, the clone also has a copy of the setting mesh.advertise. */
static void clones_configure(const struct sim_node *peer, struct node_config *config)
{
    const struct sim *sim = peer->sim;

    config->has_fixed_address = sim->seed % 4 == 2;
    for (uint32_t i = 0; i < peer->index; i++) {
        if (!id_equal(&sim->nodes[i].identity.id, &peer->identity.id))
            continue;
        config->host =
            label_make(slice_text((char[]){'h', 'o', 's', 't', '-', (char)('0' + i), 0}));
        if (config->has_fixed_address)
            config->addresses[0] = sim_address(i);
    }
}

static bool clones_copy_row(void *context, const struct store_row *row)
{
    struct store disk = store_memory_ports(context);

    if (disk.apply(disk.context, row, 1) != STATUS_OK)
        ensure_unreachable();
    return true;
}

static void clones_copy(const struct sim_node *original, struct sim_node *clone)
{
    clone->identity = original->identity;
    clone->disk.boot_counter = original->disk.boot_counter;
    for (unsigned family = 0; family < STORE_FAMILY_COUNT; family++)
        sim_disk_each(original, (enum store_family)family, clones_copy_row, clone->disk.synced);
}

static void clones_expect_stop(struct sim *sim, struct sim_node *peer)
{
    uint64_t datagrams = peer->datagrams;

    peer->is_removed = false;
    sim_boot(sim, peer);
    sim_run(sim, sim->now + INSTANT_S(5));
    if (peer->node || peer->datagrams != datagrams)
        sim_fail(sim, "M17: peer-%u joins in although its twin is running", peer->index);
}

/* The sampled checks take each identity for one machine, so they do not run while there are two. */
static void clones_run(struct sim *sim)
{
    struct sim_node *clone = &sim->nodes[sim->node_count - 1], *stopped = clone;
    struct sim_node *original = &sim->nodes[prng_between(&sim->rng, 1, clone->index - 1)];
    struct seal_identity unused = clone->identity;

    sim_swarm_clients(sim);
    sim_samples(sim, sim->now + INSTANT_S(3));
    if (sim->seed % 2)
        sim_crash(sim, original, false);
    clones_copy(original, clone);
    if (sim->seed % 2) {
        sim_boot(sim, clone);
        sim_run(sim, sim->now + prng_below(&sim->rng, INSTANT_S(10)));
        sim_boot(sim, original);
        sim_run(sim, sim->now + DECIDE_US);
        if (!clone->node == !original->node)
            sim_fail(sim, "M17: %s of two twins stopped", clone->node ? "neither" : "each");
        stopped = clone->node ? original : clone;
    }
    for (unsigned i = 0; i < 2 && !sim->failure[0]; i++)
        clones_expect_stop(sim, stopped);
    if (!(stopped == clone ? original : clone)->node)
        sim_fail(sim, "M17: each of two twins stopped");
    stopped->identity = unused;
    if (!sim->failure[0])
        sim_swarm_heal(sim);
}

const struct sim_profile SIM_CLONES = {
    .name = "clones", .draw = clones_draw, .configure = clones_configure, .run = clones_run};
