/* sim_torn.c: the profile `torn`: as many peers as the cluster can spare are down for good. The
 * others crash again and again in the middle of writes, which tears their logs.
 *
 *   U2  the remaining peers serve every key again, without an operator
 *   D1  every acknowledged write can be read */
#include <stdio.h>
#include <stdlib.h>

#include "sim.h"

#define TORN_ROUNDS 16u
#define TORN_BURST 6u /* writes in flight at a crash */
#define TORN_KEYS (TORN_ROUNDS * (TORN_BURST + 2))
#define TORN_RETURN_US INSTANT_S(20) /* from a restart until requests must succeed */

struct torn {
    struct prng rng;
    uint32_t alive; /* the peers below this index */
    uint32_t keys;  /* written so far */
    ticket writes[TORN_KEYS];
    bool is_acked[TORN_KEYS];
    ticket open;        /* the request for which torn_do waits */
    enum status status; /* its result */
};

static void torn_draw(uint64_t seed, struct sim_plan *plan)
{
    plan->peers = plan->hosts = plan->replicas = seed % 4 == 0 ? 5 : 3;
    plan->gc_ms = seed % 2 ? 500 : 0;
    plan->loss = plan->corrupt = plan->reset = plan->slow = plan->sync_fail = plan->skew = 0;
}

/* Even keys are in a strong namespace. */
static struct op torn_op(enum op_kind kind, uint32_t key, char name[16])
{
    struct op op = {.kind = kind, .ns = slice_text(key % 2 ? "eventual" : "strong")};

    (void)snprintf(name, 16, "k%u", key);
    op.key = slice_text(name);
    if (kind == OP_PUT)
        op.kv.body = op.key;
    return op;
}

static void torn_ask(struct sim *sim, struct op op, ticket *asked)
{
    struct torn *torn = sim->state;
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets, .op = op}};

    *asked = request.request.ticket;
    sim_step(sim, &sim->nodes[prng_below(&torn->rng, torn->alive)], &request);
}

/* Repeats a request until it succeeds or finds no key. */
static enum status torn_do(struct sim *sim, struct op op)
{
    struct torn *torn = sim->state;
    instant end = sim->now + TORN_RETURN_US;

    while (!sim->failure[0]) {
        torn_ask(sim, op, &torn->open);
        while (torn->open && sim->now < end && !sim->failure[0])
            sim_run(sim, sim->now + INSTANT_MS(1));
        if (!torn->open && (torn->status == STATUS_OK || torn->status == STATUS_MISSING))
            return torn->status;
        if (sim->now >= end) {
            sim_fail(sim, "U2: %u of %u replicas are up and intact, but requests fail: %s",
                     torn->alive, sim->node_count, status_text(torn->status));
            break;
        }
        sim_run(sim, sim->now + INSTANT_MS(200));
    }
    return STATUS_UNREACHABLE;
}

static void torn_crash(struct sim *sim)
{
    struct torn *torn = sim->state;
    struct sim_node *victim = &sim->nodes[prng_below(&torn->rng, torn->alive)];
    bool is_power_failure = prng_chance(&torn->rng, 1, 3);
    char name[16];

    for (uint32_t i = 0; i < TORN_BURST; i++, torn->keys++) {
        torn_ask(sim, torn_op(OP_PUT, torn->keys, name), &torn->writes[torn->keys]);
        sim_run(sim, sim->now + prng_below(&torn->rng, INSTANT_MS(10)));
    }
    for (unsigned i = 0; i < 1000 && !victim->disk.first; i++)
        sim_run(sim, sim->now + 50);
    for (uint32_t i = 0; i < torn->alive; i++)
        if (is_power_failure || i == victim->index)
            sim_crash(sim, &sim->nodes[i], false);
    sim_run(sim, sim->now + prng_below(&torn->rng, INSTANT_S(3)));
    for (uint32_t i = 0; i < torn->alive; i++)
        sim_boot(sim, &sim->nodes[i]);
}

/* Writes a key in each namespace, and reads the acknowledged keys from `first` on. */
static void torn_check(struct sim *sim, uint32_t first)
{
    struct torn *torn = sim->state;
    char name[16];

    for (uint32_t i = 0; i < 2 && torn->keys < TORN_KEYS; i++, torn->keys++)
        torn->is_acked[torn->keys] = torn_do(sim, torn_op(OP_PUT, torn->keys, name)) == STATUS_OK;
    for (uint32_t key = first; key < torn->keys; key++)
        if (torn->is_acked[key] && torn_do(sim, torn_op(OP_GET, key, name)) == STATUS_MISSING)
            sim_fail(sim, "D1: the acknowledged key %s is missing", name);
}

static void torn_run(struct sim *sim)
{
    struct torn *torn = sim->state = calloc(1, sizeof(*torn));

    ensure(torn != NULL);
    prng_init(&torn->rng, sim->seed ^ 0x7012ull);
    torn->alive = sim->node_count / 2 + 1;
    (void)torn_do(
        sim, (struct op){.kind = OP_SPACE_PUT,
                         .ns = slice_text("strong"),
                         .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}});
    sim_run(sim, sim->now + INSTANT_S(5));
    for (uint32_t i = torn->alive; i < sim->node_count; i++)
        sim_crash(sim, &sim->nodes[i], false);
    for (uint32_t round = 0; round < TORN_ROUNDS && !sim->failure[0]; round++) {
        uint32_t first = torn->keys;

        torn_crash(sim);
        torn_check(sim, first);
    }
    torn_check(sim, 0);
}

static void torn_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                       const struct result *result)
{
    struct torn *torn = sim->state;

    (void)peer;
    if (!torn)
        return;
    if (asked == torn->open) {
        torn->open = 0;
        torn->status = result->status;
    }
    for (uint32_t key = 0; key < TORN_KEYS; key++)
        torn->is_acked[key] |= asked == torn->writes[key] && result->status == STATUS_OK;
}

static void torn_close(struct sim *sim)
{
    free(sim->state);
}

const struct sim_profile SIM_TORN = {
    .name = "torn", .draw = torn_draw, .run = torn_run, .reply = torn_reply, .close = torn_close};
