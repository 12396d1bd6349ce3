/* sim_resize.c: the profile `resize`: an operator changes replication factors, first from 3 to 5
 * to 1, and sometimes cancels a change. The clients, faults and invariants of the profile `strong`
 * or `mix` run meanwhile. The seed chooses whether the default changes or two namespaces with
 * classes of their own do, and one of the scenes below.
 *
 *   Q5  after the faults, no change is pending, and each key has as many owners as is reported
 *   Q6  in a calm scene, no read or write fails
 *   Q7  in a calm scene, changes finish, although a peer may be down throughout */
#include <stdio.h>
#include <stdlib.h>

#include "sim_strong.h"

#define PROBE_US INSTANT_MS(40)
#define CALM_CHANGE_US INSTANT_S(10) /* a change takes at most this long in a calm scene */

enum resize_scene {
    SCENE_CALM,    /* no faults; factors from 1 */
    SCENE_DOWN,    /* no faults, but one peer is down throughout; factors from 3 */
    SCENE_FAULTS,  /* crashes, pauses, partitions and clock jumps; factors from 1 */
    SCENE_ELASTIC, /* peers also leave, join and change their weights; factors from 2 */
    SCENE_DISKS,   /* peers also lose their disks; factors from 3 */
    SCENE_FORGET,  /* peers also die and are forgotten; factors from 3 */
    SCENES
};

enum resize_actor { ACTOR_OPERATOR, ACTOR_READER };

struct resize {
    struct prng rng;
    bool has_groups;
    uint32_t accepted;          /* changes */
    ticket change, probe, look; /* open requests; 0: none */
    uint32_t coordinator;       /* the peer that was last asked for a change */
    instant idle_at;            /* when no change was last seen pending */
    struct result_space shown;  /* the answer to `look` */
};

static const char *const RESIZE_SPACES[] = {"sim", SIM_STRONG_SPACE};

static enum resize_scene resize_scene(uint64_t seed)
{
    return (enum resize_scene)(seed % 8 < SCENES ? seed % 8 : SCENE_FAULTS);
}

static bool resize_is_calm(const struct sim *sim)
{
    return resize_scene(sim->seed) <= SCENE_DOWN;
}

static void resize_draw(uint64_t seed, struct sim_plan *plan)
{
    enum resize_scene scene = resize_scene(seed);

    if (scene == SCENE_FORGET)
        sim_forget_draw(seed, plan);
    if (seed / 24 % 3 == 2) { /* in place of strong keys: CRDTs, listings, sessions and watches */
        sim_mix_draw(seed, plan);
        plan->has_watchers = seed / 72 % 2;
    } else {
        sim_strong_draw(seed, plan);
    }
    plan->peers = plan->hosts = 5 + (uint32_t)(seed / 8 % 3);
    plan->replicas = 3;
    plan->partition_bits = 4;
    plan->clients = 3;
    plan->is_strong_late = false;
    plan->is_immediate = seed / 16 % 2;
    plan->elastic = scene == SCENE_ELASTIC;
    plan->weighs = 2 * plan->elastic;
    plan->keeps_disks = scene != SCENE_DISKS;
    if (scene > SCENE_DOWN)
        return;
    plan->crash = plan->pause = plan->cut = plan->skew = 0;
    plan->loss = plan->corrupt = plan->reset = plan->slow = plan->sync_fail = 0;
    plan->disk_us = 50 + plan->disk_us / 10; /* simulated disks have no group commit */
    plan->safety_s = 20;
}

static void resize_ask(struct sim *sim, struct sim_node *peer, const struct op *op, ticket *open)
{
    struct event request = {.kind = EVENT_REQUEST,
                            .request = {.ticket = ++sim->tickets, .op = *op}};

    if (open)
        *open = request.request.ticket;
    sim_step(sim, peer, &request);
}

static struct op resize_op(const char *ns, uint8_t replicas)
{
    struct op op = {
        .kind = OP_SPACE_PUT,
        .ns = slice_text(ns),
        .space = {.is_forced = true, .settings = {.set = SPACE_REPLICAS, .replicas = replicas}}};

    if (!strcmp(ns, SIM_STRONG_SPACE)) {
        op.space.settings.set |= SPACE_CONFLICT;
        op.space.settings.conflict = CONFLICT_STRONG;
    }
    return op;
}

static const struct result_space *resize_look(struct sim *sim, struct sim_node *peer,
                                              const char *ns)
{
    struct resize *resize = sim->state;

    resize->shown = (struct result_space){0};
    resize_ask(sim, peer, &(struct op){.kind = OP_SPACE_GET, .ns = slice_text(ns)}, &resize->look);
    return &resize->shown;
}

static const char *resize_name(const struct resize *resize, unsigned which)
{
    return resize->has_groups ? RESIZE_SPACES[which] : "_default";
}

static void resize_start(struct sim *sim)
{
    struct resize *resize = sim->state = calloc(1, sizeof(*resize));

    ensure(resize != NULL);
    prng_init(&resize->rng, sim->seed ^ 0x7e512eull);
    resize->has_groups = prng_chance(&resize->rng, 1, 3);
    for (unsigned i = 0; resize->has_groups && i < 2; i++) {
        struct op op = resize_op(RESIZE_SPACES[i], (uint8_t)(4 + 2 * i));

        resize_ask(sim, &sim->nodes[0], &op, NULL);
        sim_samples(sim, sim->now + INSTANT_S(4));
        /* With a key, the namespace stays in its class. */
        op = (struct op){.kind = OP_PUT, .ns = op.ns, .key = slice_text("anchor")};
        resize_ask(sim, &sim->nodes[0], &op, NULL);
        sim_samples(sim, sim->now + INSTANT_S(4));
    }
    if (resize_scene(sim->seed) == SCENE_DOWN) {
        sim_crash(sim, &sim->nodes[sim->node_count - 1], false);
        sim_samples(sim, sim->now + INSTANT_S(10));
    }
    sim_after(sim, INSTANT_S(1), SIM_PROFILE, SLICE_NONE)->node = ACTOR_OPERATOR;
    if (resize_is_calm(sim))
        sim_after(sim, PROBE_US, SIM_PROFILE, SLICE_NONE)->node = ACTOR_READER;
}

static void resize_operate(struct sim *sim, struct sim_node *peer)
{
    static const uint8_t LEAST[SCENES] = {1, 3, 1, 2, 3, 3};
    struct resize *resize = sim->state;
    uint8_t least = LEAST[resize_scene(sim->seed)];
    uint8_t drawn = (uint8_t)prng_between(&resize->rng, least, REPLICAS_MAX);
    const char *ns = resize_name(resize, resize->accepted < 2 || prng_chance(&resize->rng, 1, 2));
    bool is_pending = resize_look(sim, peer, resize_name(resize, 0))->replicas_next ||
                      resize_look(sim, peer, resize_name(resize, 1))->replicas_next;
    struct op op = resize_op(ns, resize->accepted == 0 ? 5 : resize->accepted % 2 ? least : drawn);
    char name[16];

    if (!is_pending)
        resize->idle_at = sim->now;
    if (resize_is_calm(sim) && is_pending && sim->now > resize->idle_at + CALM_CHANGE_US)
        sim_fail(sim, "Q7: a change of replicas does not finish");
    if (is_pending && resize->accepted > 2 && prng_chance(&resize->rng, 1, 6)) {
        (void)snprintf(name, sizeof(name), "peer-%u", resize->coordinator);
        op = (struct op){.kind = OP_JOBS,
                         .jobs = {.peer = slice_text(name), .cancels_resize = true}};
        resize_ask(sim, peer, &op, NULL);
    } else if (!is_pending || !resize_is_calm(sim)) {
        resize->coordinator = is_pending ? resize->coordinator : peer->index;
        resize_ask(sim, peer, &op, &resize->change);
    }
}

/* Reads a key that the clients write, or writes one that they do not read. */
static void resize_probe(struct sim *sim, struct sim_node *peer, bool is_strong)
{
    struct resize *resize = sim->state;
    char key[32];
    struct op op = {.kind = OP_GET,
                    .ns = slice_text(RESIZE_SPACES[is_strong]),
                    .key = is_strong ? slice_text("k1") : sim_register_key(0, key)};

    if (prng_chance(&resize->rng, 1, 2)) {
        op.kind = OP_PUT;
        op.key = slice_text("anchor");
    }
    resize_ask(sim, peer, &op, &resize->probe);
}

static void resize_act(struct sim *sim, const struct sim_event *event)
{
    struct resize *resize = sim->state;
    struct sim_node *peer = sim_awake_peer(sim, &resize->rng);
    bool is_reader = event->node == ACTOR_READER, is_strong = prng_chance(&resize->rng, 1, 2);

    if (!sim->is_faulty)
        return;
    sim_after(sim, is_reader ? PROBE_US : prng_between(&resize->rng, 1, INSTANT_S(1)), SIM_PROFILE,
              SLICE_NONE)
        ->node = event->node;
    if (peer && !is_reader)
        resize_operate(sim, peer);
    else if (peer && !resize->probe)
        resize_probe(sim, peer, is_strong);
}

static void resize_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                         const struct result *result)
{
    struct resize *resize = sim->state;

    if (!resize)
        return;
    if (asked == resize->look && result->status == STATUS_OK)
        resize->shown = result->spaces.items[0];
    if (asked == resize->change && result->status == STATUS_OK)
        resize->accepted += result->spaces.items[0].replicas_next != 0;
    if (asked != resize->probe)
        return;
    resize->probe = 0;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        sim_fail(sim, "Q6: peer-%u refuses a %s: %s", peer->index,
                 result->kind == OP_GET ? "read" : "write", status_text(result->status));
}

static bool resize_fault(struct sim *sim)
{
    for (uint32_t i = 0; sim->plan.keeps_disks && i < sim->node_count; i++) {
        store_memory_delete(sim->nodes[i].old); /* so that sim_gc.c cannot roll the disk back */
        sim->nodes[i].old = NULL;
    }
    return resize_is_calm(sim);
}

static void resize_final(struct sim *sim)
{
    struct resize *resize = sim->state;

    if (resize_is_calm(sim) && resize->accepted < 2)
        sim_fail(sim, "Q7: only %u changes were accepted", resize->accepted);
    for (uint32_t i = 0; i < 2 * sim->node_count; i++) {
        struct sim_node *peer = &sim->nodes[i / 2];
        const struct result_space *shown;
        struct node_id owners[REPLICAS_MAX];
        unsigned count;

        if (!peer->node)
            continue;
        shown = resize_look(sim, peer, resize_name(resize, i % 2));
        count = node_owners(
            peer->node,
            node_partition_of(peer->node, slice_text(RESIZE_SPACES[i % 2]), slice_text("k1")),
            owners);
        if (shown->replicas_next || count > shown->full.replicas ||
            (count < shown->full.replicas && count < sim->node_count && !sim->plan.elastic &&
             !sim->plan.forget_s))
            sim_fail(sim, "Q5: peer-%u has %u owners for %u replicas, changing to %u", peer->index,
                     count, shown->full.replicas, shown->replicas_next);
    }
}

static void resize_close(struct sim *sim)
{
    free(sim->state);
}

const struct sim_profile SIM_RESIZE = {.name = "resize",
                                       .draw = resize_draw,
                                       .start = resize_start,
                                       .fault = resize_fault,
                                       .act = resize_act,
                                       .reply = resize_reply,
                                       .final = resize_final,
                                       .close = resize_close};
