/* sim_replace.c: profile `replace`: machines that die are replaced, in a cluster whose partitions
 * have collected tombstones, while clients write and read.
 *
 * First registers are written and deleted until every partition has dropped rows: from then on
 * copies carry numbers, and a copy with a smaller one is refused
 * (docs/internals/deletion.md#garbage-collection). Then come scenes: peers die, are cut off or lose
 * their disk, and around that others join, leave, change their weight, are forgotten by an
 * operator, and return. After each scene moves have to come to an end although somebody may still
 * be away. What must hold stands in sim_replace_check.c. Draws are of a generator of its own. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim_replace.h"

#define FILL_US INSTANT_S(6)     /* clients write and delete */
#define COLLECT_US INSTANT_S(60) /* then every tombstone has gone */
#define SETTLE_US INSTANT_S(45)  /* all are back, nothing moves on, and each is where it ends */
#define RETURN_US INSTANT_S(240) /* whatever moves on */
#define SCENE_US INSTANT_S(30)   /* moves of a scene are waited for no longer */

void sim_replace_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0x4e91aceull);
    plan->late = (uint32_t)prng_between(&rng, 1, 2);
    plan->peers = (uint32_t)prng_between(&rng, 4, 6) + plan->late;
    plan->hosts = plan->peers;
    plan->replicas = 3;
    plan->partition_bits = (uint8_t)prng_between(&rng, 2, 4);
    plan->clients = (uint32_t)prng_between(&rng, 3, 6);
    plan->registers = (uint32_t)prng_between(&rng, 8, 40);
    plan->deletes = (uint32_t)prng_between(&rng, 20, 50);
    plan->gc_ms = (uint32_t)prng_between(&rng, 50, 200);
    plan->replace = (uint32_t)prng_between(&rng, 2, 5);
    plan->is_dark = prng_chance(&rng, 1, 2);
    plan->crash = plan->pause = plan->cut = plan->skew = plan->churn = 0;
    plan->loss = plan->corrupt = plan->reset = plan->slow = plan->sync_fail = 0;
}

/* --- who comes and goes */

static struct sim_node *replace_peer(struct sim *sim)
{
    return &sim->nodes[prng_below(&sim->replace->rng, sim->node_count)];
}

static uint32_t replace_well(const struct sim *sim)
{
    uint32_t well = 0;

    for (uint32_t i = 0; i < sim->node_count; i++)
        well += sim_replace_is_well(sim, i);
    return well;
}

static uint32_t replace_away(const struct sim *sim)
{
    uint32_t away = 0;

    for (uint32_t i = 0; i < sim->node_count; i++)
        away += sim->nodes[i].boot > 0 && !sim->nodes[i].is_removed && !sim_replace_is_well(sim, i);
    return away;
}

static void replace_say(const struct sim *sim, uint32_t peer, const char *what)
{
    if (sim->is_verbose)
        fprintf(stderr, "%10.6f peer-%u -- %s\n", (double)sim->now / 1e6, peer, what);
}

/* A peer comes or goes. */
static void replace_note(struct sim *sim, uint32_t peer, const char *what)
{
    sim->replace->changed_at[peer] = sim->now;
    replace_say(sim, peer, what);
}

static void replace_side(struct sim *sim, uint32_t peer, uint32_t side)
{
    struct sim_replace *replace = sim->replace;

    replace_note(sim, peer, side ? "is cut off" : "is connected again");
    replace->healed_at = side ? replace->healed_at : sim->now;
    replace->side[peer] = (uint8_t)side;
    for (uint32_t i = 0; i < sim->node_count; i++)
        sim->cut[i][peer] = sim->cut[peer][i] = replace->side[i] != side;
}

/* The power fails, or the network. */
static void replace_take(struct sim *sim, struct sim_node *peer, bool is_cut)
{
    uint32_t side = prng_chance(&sim->replace->rng, 1, 2) ? 1 : 2 + peer->index;

    if (is_cut) {
        replace_side(sim, peer->index, side);
        return;
    }
    replace_note(sim, peer->index, "dies");
    sim_crash(sim, peer, false);
}

static void act_lose(struct sim *sim)
{
    struct sim_node *peer = replace_peer(sim);

    if (sim_replace_is_well(sim, peer->index) && replace_away(sim) == 0)
        replace_take(sim, peer, prng_chance(&sim->replace->rng, 1, 3));
}

/* Several at once: no majority may be left, nor an owner of every key. */
static void act_lose_many(struct sim *sim)
{
    bool is_cut = prng_chance(&sim->replace->rng, 1, 3);

    for (uint32_t n = (uint32_t)prng_between(&sim->replace->rng, 2, sim->node_count - 1); n > 0;
         n--) {
        struct sim_node *peer = replace_peer(sim);

        if (sim_replace_is_well(sim, peer->index) && replace_well(sim) > 1)
            replace_take(sim, peer, is_cut);
    }
}

/* A disk is lost while everybody else is there, and an empty one takes its place. */
static void act_wipe(struct sim *sim)
{
    struct sim_node *peer = replace_peer(sim);

    if (peer->index == 0 || !peer->node || replace_away(sim) > 0 || sim_replace_is_moving(sim) ||
        sim->replace->is_unsure || !sim_check_is_spare(sim, peer))
        return;
    replace_note(sim, peer->index, "loses its disk");
    sim_crash(sim, peer, true);
    sim->replace->is_lost[peer->index] = true;
    sim_boot(sim, peer);
}

static void replace_bring(struct sim *sim, struct sim_node *peer)
{
    if (sim->replace->side[peer->index])
        replace_side(sim, peer->index, 0);
    if (peer->node || peer->is_removed || peer->boot == 0)
        return;
    replace_note(sim, peer->index, "returns");
    sim_boot(sim, peer);
    sim->replace->is_lost[peer->index] |= peer->node && node_is_recovering(peer->node);
}

static void act_return(struct sim *sim)
{
    for (uint32_t i = 0, n = 0; i < sim->node_count && n == 0; i++)
        if (!sim_replace_is_well(sim, i) && sim->nodes[i].boot > 0 && !sim->nodes[i].is_removed &&
            !sim->replace->is_lost[i] && ++n)
            replace_bring(sim, &sim->nodes[i]);
}

static void act_return_all(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        replace_bring(sim, &sim->nodes[i]);
}

/* A new machine, or one that left comes back with its disk. */
static void act_come(struct sim *sim)
{
    for (uint32_t i = sim->node_count; i-- > 0;) {
        struct sim_node *peer = &sim->nodes[i];

        if (peer->node || (peer->boot > 0 && !peer->is_removed))
            continue;
        replace_note(sim, i, peer->is_removed ? "comes again" : "is new");
        peer->is_removed = false;
        sim_boot(sim, peer);
        return;
    }
}

static void act_leave(struct sim *sim)
{
    struct sim_node *peer = replace_peer(sim);

    if (peer->index != 0 && replace_well(sim) > 3 && sim_replace_is_well(sim, peer->index) &&
        node_is_ready(peer->node)) {
        replace_say(sim, peer->index, "is told to leave");
        sim_leave(sim, peer);
    }
}

/* What an operator types at some peer, whoever hears it. */
static void replace_tell(struct sim *sim, struct sim_node *asked, const struct op *op)
{
    struct event told = {.kind = EVENT_REQUEST, .request = {.op = *op, .ticket = ++sim->tickets}};

    sim_step(sim, asked, &told);
}

static void act_weigh(struct sim *sim)
{
    static const uint16_t weights[] = {64, 128, 256, 512, 1024};
    struct sim_node *asked = sim_awake_peer(sim, &sim->replace->rng);
    struct op op = {.kind = OP_WEIGHT, .weight.value = weights[prng_below(&sim->replace->rng, 5)]};
    char name[16];

    (void)snprintf(name, sizeof(name), "peer-%u", replace_peer(sim)->index);
    op.weight.peer = slice_text(name);
    if (asked)
        replace_tell(sim, asked, &op);
}

/* Somebody is told to forget one or all of the others who are dead in its eyes: perhaps a minority,
 * perhaps while others are away as well. */
static void act_forget(struct sim *sim)
{
    struct sim_node *asked = sim_awake_peer(sim, &sim->replace->rng);
    bool are_all = prng_chance(&sim->replace->rng, 1, 2);

    for (uint32_t i = 0; asked && i < sim->node_count; i++) {
        const struct node_id *id = &sim->nodes[i].identity.id;
        unsigned state = node_place_of(asked->node, id);

        if (node_member_rank(asked->node, id) != RANK_DEAD || !place_is_in_base(state))
            continue;
        sim->replace->is_unsure |= !sim_replace_is_covered(sim) || sim->replace->side[asked->index];
        replace_say(sim, i, "is to be forgotten");
        sim->replace->is_forgotten[i] = true;
        replace_tell(sim, asked,
                     &(struct op){.kind = OP_FORGET,
                                  .forget.is_forced = true,
                                  .forget.id = slice_of(id->bytes, NODE_ID_SIZE)});
        if (!are_all)
            return;
    }
}

/* --- scenes */

typedef void replace_act(struct sim *sim);

static void replace_scene(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    static replace_act *const acts[] = {act_lose,  act_lose,   act_lose,   act_come,  act_come,
                                        act_leave, act_return, act_forget, act_weigh, act_wipe};
    struct prng *rng = &sim->replace->rng;
    instant end;

    if (sim->plan.is_dark && prng_chance(rng, 1, 3)) {
        act_lose_many(sim);
        samples(sim, sim->now + prng_below(rng, INSTANT_S(8)));
    }
    for (uint64_t i = prng_between(rng, 1, 4); i > 0 && !sim->failure[0]; i--) {
        acts[prng_below(rng, sizeof(acts) / sizeof(acts[0]))](sim);
        samples(sim, sim->now + prng_below(rng, INSTANT_S(4)));
    }
    end = sim->now + SCENE_US;
    samples(sim, sim->now + INSTANT_S(3));
    while (sim->now < end && !sim->failure[0] && sim_replace_is_moving(sim))
        samples(sim, sim->now + INSTANT_S(1));
}

/* Tombstones are kept until every forgotten peer has returned
 * (docs/internals/deletion.md#forgotten-owners). That includes a peer that left on one side of a
 * network partition and was forgotten on the other. */
static void replace_recall(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count && !sim->failure[0]; i++) {
        if (!sim->replace->is_forgotten[i] || !sim->nodes[i].is_removed)
            continue;
        sim->replace->is_forgotten[i] = sim->nodes[i].is_removed = false;
        replace_bring(sim, &sim->nodes[i]);
    }
}

/* Runs until `until`, and recalls the forgotten peers that have left meanwhile. */
static void replace_wait(struct sim *sim, void (*samples)(struct sim *sim, instant until),
                         instant until)
{
    samples(sim, until);
    replace_recall(sim);
}

/* D18: all are back, and each finds its place. They join one after the other. */
static void replace_settle(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    instant begun = sim->now;
    const char *why = "";
    int astray = 0;

    if (!sim->failure[0])
        act_return_all(sim);
    sim->replace->still_since = begun;
    replace_wait(sim, samples,
                 begun + INSTANT_S(3)); /* before, each is content with what it knows */
    while (!sim->failure[0] && (astray = sim_replace_astray(sim, &why)) >= 0 &&
           sim->now < sim->replace->still_since + SETTLE_US && sim->now < begun + RETURN_US)
        replace_wait(sim, samples, sim->now + INSTANT_S(1));
    if (astray >= 0)
        sim_fail(sim, "D18: all are there for %llu s, and peer-%d %s",
                 (unsigned long long)((sim->now - begun) / 1000000u), astray, why);
    if (sim->replace->is_unsure)
        sim->replace->sure_at = sim->now;
    sim->replace->is_unsure = false;
    memset(sim->replace->is_forgotten, 0, sizeof(sim->replace->is_forgotten));
}

static uint64_t replace_tombstones(struct sim *sim)
{
    uint64_t left = 0, absent;

    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].node)
            left += node_tombstones(sim->nodes[i].node, &absent);
    return left;
}

void sim_replace_live(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    instant end;

    sim->is_faulty = true;
    sim_clients_start(sim);
    samples(sim, sim->now + FILL_US);
    sim->are_clients_on = false;
    end = sim->now + COLLECT_US;
    while (sim->now < end && !sim->failure[0] && replace_tombstones(sim) > 0)
        samples(sim, sim->now + INSTANT_MS(500));
    sim->are_clients_on = true;
    sim->replace = calloc(1, sizeof(*sim->replace));
    ensure(sim->replace != NULL);
    prng_init(&sim->replace->rng, sim->seed ^ 0x4e91acfull);
    sim_after(sim, 1, SIM_REPLACE, SLICE_NONE);
    for (uint32_t i = 0; i < sim->plan.replace && !sim->failure[0]; i++) {
        replace_scene(sim, samples);
        if (i + 1 == sim->plan.replace || prng_chance(&sim->replace->rng, 1, 3))
            replace_settle(sim, samples);
    }
}

void sim_replace_close(struct sim *sim)
{
    free(sim->replace);
}
