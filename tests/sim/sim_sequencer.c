/* sim_sequencer.c: the profile `sequencer`: the clients and invariants of `frontend`, on `together`
 * namespaces. Most faults are short and hit the peer that is likely to be the sequencer, so that
 * takeovers follow each other and overlap. Depending on the seed, disks also fill up, and an
 * operator changes the number of replicas or the placement, adds namespaces, or forgets the
 * sequencer. */
#include "sim_all.h"
#include "sim_together.h"
#include "sim_upkeep.h"

static void sequencer_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    front_draw(seed << 3 | 6, plan); /* no plan that is meant for a certain workload */
    prng_init(&rng, seed ^ 0x5e90e7ull);
    plan->is_together = plan->has_stale_reads = true;
    plan->is_calm = false;
    plan->plain_max = 10000;
    plan->replicas = plan->replicas == 1 ? 3 : plan->replicas;
    plan->fault_every_ms = (uint32_t)prng_between(&rng, 100, 700);
    plan->safety_s = 6;
    plan->gc_ms = (uint32_t)prng_between(&rng, 20, 200);
    plan->sync_ms = prng_chance(&rng, 1, 2) ? (uint32_t)prng_between(&rng, 100, 1000) : 0;
    plan->weighs = plan->elastic && prng_chance(&rng, 1, 2) ? 2 : 0;
    /* Real peers always share syncs. Without that, the copies alone saturate a slow disk. */
    plan->has_group_commit = prng_chance(&rng, 1, 2) || plan->disk_us > 6000;
    plan->has_full_disks = prng_chance(&rng, 1, 5) || seed % 8 == 4; /* sequencer_stall_tails */
    plan->has_placement_moves = seed % 4 == 3;
    plan->keeps_disks = seed % 4 == 1; /* a forgotten peer counts as the one lost disk */
}

static void sequencer_start(struct sim *sim)
{
    static const char *const strong[] = {FRONT_NS, FRONT_KEYS_NS, FRONT_MOVE_NS, NULL};
    static const struct front_workload *const others[] = {
        &FRONT_PIPELINE, &FRONT_QUEUE, &FRONT_BANK, &FRONT_MSET, &FRONT_DROP,
        &FRONT_WATCH,    &FRONT_LOCK,  &FRONT_KEYS, &FRONT_MOVE};
    struct front *front = front_open(sim);

    front->strong = strong;
    front_add_clients(front, &FRONT_APPEND, 4);
    front_add_clients(front, &FRONT_TXN, 2);
    for (uint32_t i = 0; i < 2; i++)
        front_add_clients(front, others[prng_below(&front->rng, FRONT_COUNT(others))], 4);
    if (sim->seed % 4 != 0)
        front_add_clients(front, &FRONT_COPIES, 1);
    if (sim->seed % 3 == 0)
        front_add_clients(front, &FRONT_SCATTER, 1);
    front_make_strong(front);
}

/* Returns the first owner that is running and not paused, or NULL. */
static struct sim_node *sequencer_guess(struct sim *sim)
{
    struct sim_node *viewer = sim_awake_peer(sim, &sim->rng);
    struct node_id owners[REPLICAS_MAX];
    unsigned count;

    if (!viewer || !node_layout(viewer->node))
        return NULL;
    count =
        node_owners(viewer->node,
                    node_partition_of(viewer->node, slice_text(FRONT_NS), slice_text("k")), owners);
    for (unsigned i = 0; i < count; i++)
        for (struct sim_node *peer = sim->nodes; peer < sim->nodes + sim->node_count; peer++)
            if (id_equal(&owners[i], &peer->identity.id) && peer->node &&
                peer->paused_until <= sim->now)
                return peer;
    return NULL;
}

/* Cuts each direction of each of the peer's links with probability 1/2. Peers then disagree about
 * the sequencer, and followers miss entries. */
static void sequencer_cut(struct sim *sim, const struct sim_node *peer)
{
    sim_net_heal(sim);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        sim->cut[peer->index][i] = i != peer->index && prng_chance(&sim->rng, 1, 2);
        sim->cut[i][peer->index] = i != peer->index && prng_chance(&sim->rng, 1, 2);
    }
}

static void sequencer_resize(struct sim *sim, struct sim_node *peer)
{
    struct event event = {.kind = EVENT_REQUEST, .request.ticket = ++sim->tickets};

    event.request.op =
        (struct op){.kind = OP_SPACE_PUT,
                    .ns = slice_text("_default"),
                    .space = {.is_forced = true,
                              .settings = {.set = SPACE_REPLICAS,
                                           .replicas = (uint8_t)prng_between(&sim->rng, 3, 5)}}};
    sim_step(sim, peer, &event);
}

/* Q9: moves the keys of a namespace to the other placement. The clients' invariants must hold. */
static void sequencer_move(struct sim *sim, struct sim_node *peer)
{
    struct event event = {.kind = EVENT_REQUEST, .request.ticket = ++sim->tickets};
    struct slice ns = slice_text(prng_chance(&sim->rng, 2, 3) ? FRONT_NS : FRONT_KEYS_NS);
    uint8_t placement = node_is_together(peer->node, ns) ? PLACEMENT_SPREAD : PLACEMENT_TOGETHER;

    if (!node_is_ordered(peer->node, ns))
        return;
    sim_net_heal(sim);
    event.request.op = (struct op){
        .kind = OP_SPACE_PUT,
        .ns = ns,
        .space = {.is_patch = true, .settings = {.placement = placement, .is_moving = true}}};
    sim_step(sim, peer, &event);
}

/* That changes the layout, but not the owners of any log. */
static void sequencer_add_namespace(struct sim *sim)
{
    struct event event = {.kind = EVENT_REQUEST, .request.ticket = ++sim->tickets};
    struct sim_node *peer;
    char name[16];

    (void)snprintf(name, sizeof(name), "added%u", (unsigned)prng_below(&sim->rng, 100));
    event.request.op =
        (struct op){.kind = OP_SPACE_PUT,
                    .ns = slice_text(name),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    sim_net_heal(sim);
    peer = sim_awake_peer(sim, &sim->rng);
    if (peer)
        sim_step(sim, peer, &event);
}

/* Only one disk may be lost at a time, and not that of the peer through which the others join. */
static bool sequencer_may_wipe(struct sim *sim, const struct sim_node *peer)
{
    for (const struct sim_node *other = sim->nodes; other < sim->nodes + sim->node_count; other++)
        if (other->node ? node_is_recovering(other->node) : !other->is_removed)
            return false;
    return !sim->plan.keeps_disks && !sim->plan.sync_fail && peer->index != 0 &&
           sim_check_is_settled(sim);
}

static bool sequencer_fault(struct sim *sim)
{
    struct sim_node *peer = sequencer_guess(sim);
    uint64_t length = prng_between(&sim->rng, 1000, prng_chance(&sim->rng, 1, 2) ? 50000 : 1500000);
    uint64_t draw = prng_below(&sim->rng, 12);

    for (uint32_t i = 0; sim->plan.keeps_disks && i < sim->node_count; i++) {
        store_memory_delete(sim->nodes[i].old); /* so that sim_gc.c cannot roll the disk back */
        sim->nodes[i].old = NULL;
    }
    if (sim->plan.has_full_disks && prng_chance(&sim->rng, 1, 3) && sim_full_fault(sim))
        return true;
    if (!peer || draw >= 9)
        return false;
    if (draw < 2) {
        sim_crash(sim, peer, draw == 0 && sequencer_may_wipe(sim, peer));
        sim_after(sim, length, SIM_BOOT, SLICE_NONE)->node = peer->index;
    } else if (draw < 4) {
        peer->paused_until = sim->now + length;
    } else if (draw < 6) {
        sequencer_cut(sim, peer);
    } else if (draw == 8 && sim->seed % 4 == 2) {
        sequencer_resize(sim, peer);
    } else if (sim->plan.has_placement_moves) {
        sequencer_move(sim, peer);
    } else if (sim->seed % 8 == 0 || sim->seed % 8 == 5) {
        sequencer_add_namespace(sim);
    } else {
        sim_net_heal(sim);
    }
    return true;
}

/* L15: the disks have space for rows, but not for the next tail. The replicas thus install an entry
 * that their stored tail only proposes, and garbage collection has time to drop its tombstones. The
 * next sequencer installs the entry before it once more. */
static void sequencer_stall_tails(struct sim *sim)
{
    front_set_clients(sim->state, true);
    for (unsigned i = 0; i < 2 && !sim->failure[0]; i++) {
        sim_samples(sim, sim->now + INSTANT_MS(500));
        sim->refuses_tails = true;
        sim_samples(sim, sim->now + INSTANT_S(5));
        sim->refuses_tails = false;
    }
}

static void sequencer_run(struct sim *sim)
{
    struct front *front = sim->state;
    struct sim_node *peer = sequencer_guess(sim);

    if (sim->plan.keeps_disks && peer && peer->index != 0 && sim->node_count > sim->plan.replicas) {
        front_set_clients(front, true);
        sim_samples(sim, sim->now + INSTANT_MS(500));
        sim_all_forget(sim, peer);
    }
    if (sim->seed % 8 == 4)
        sequencer_stall_tails(sim);
    front_run(sim);
    if (!sim->failure[0] && sim->seed % 8 == 0)
        sim_swarm_heal(sim); /* replicas converge, and all tombstones are collected */
}

const struct sim_profile SIM_SEQUENCER = {.name = "sequencer",
                                          .draw = sequencer_draw,
                                          .start = sequencer_start,
                                          .run = sequencer_run,
                                          .fault = sequencer_fault,
                                          .act = front_act,
                                          .reply = front_reply,
                                          .lost = front_lost,
                                          .stored = front_stored,
                                          .sample = sim_full_sample,
                                          .close = front_close};
