/* sim_regain.c: the profile `regain`: a peer is down while it loses partitions and regains them.
 * With even seeds the replication factor goes from 5 to 3 and back. With odd seeds another peer
 * joins and leaves. In between, all keys are deleted and GC has time to run. Some keys
 * are then written and deleted once more. GC would wait for the peer, so with most seeds the others
 * lose their record of that wait, as if an older release had made the move.
 *
 *   D19  when the peer returns, no quorum read, listing or scan shows one of its deleted values */
#include <stdio.h>
#include <stdlib.h>

#include "sim.h"

#define REGAIN_KEYS 32u
#define REGAIN_ABSENT 4u /* the peer that is down; the next one joins and leaves */
#define REGAIN_PROBES 600u

struct regain {
    struct prng rng;
    ticket open;        /* the request for which regain_do waits */
    enum status status; /* its result */
    bool is_probing;
    uint32_t answered; /* probes that did not fail */
};

static void regain_draw(uint64_t seed, struct sim_plan *plan)
{
    plan->late = seed % 2;
    plan->peers = plan->hosts = REGAIN_ABSENT + 1 + plan->late;
    plan->replicas = plan->late ? 3 : 5;
    plan->partition_bits = seed / 4 % 2 ? 6 : 3;
    plan->gc_ms = 50;
    plan->loss = plan->corrupt = plan->reset = plan->slow = plan->sync_fail = 0;
}

static ticket regain_ask(struct sim *sim, uint32_t index, struct op op)
{
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets, .op = op}};

    sim_step(sim, &sim->nodes[index], &request);
    return request.request.ticket;
}

static void regain_do(struct sim *sim, uint32_t index, struct op op)
{
    struct regain *regain = sim->state;

    regain->open = sim->tickets + 1;
    (void)regain_ask(sim, index, op);
    while (regain->open && !sim->failure[0])
        sim_run(sim, sim->now + INSTANT_MS(1));
    if (regain->status != STATUS_OK)
        sim_fail(sim, "LIVE: a request fails without a fault: %s", status_text(regain->status));
}

static struct op regain_op(enum op_kind kind, uint32_t key, char name[16])
{
    struct op op = {.kind = kind, .ns = slice_text("regain")};

    (void)snprintf(name, 16, "k%u", key);
    op.key = slice_text(name);
    if (kind == OP_PUT)
        op.kv.body = slice_text("deleted");
    return op;
}

static void regain_write(struct sim *sim, enum op_kind kind, uint32_t count)
{
    char name[16];

    for (uint32_t i = 0; i < count; i++)
        regain_do(sim, 0, regain_op(kind, i, name));
    sim_run(sim, sim->now + INSTANT_S(1));
}

static void regain_move(struct sim *sim, bool is_back)
{
    struct space_settings settings = {.set = SPACE_REPLICAS, .replicas = is_back ? 5 : 3};

    if (!sim->plan.late)
        regain_do(sim, 0,
                  (struct op){.kind = OP_SPACE_PUT,
                              .ns = slice_text("_default"),
                              .space = {.settings = settings, .is_forced = true}});
    else if (is_back)
        (void)regain_ask(sim, REGAIN_ABSENT + 1, (struct op){.kind = OP_LEAVE});
    else
        sim_boot(sim, &sim->nodes[REGAIN_ABSENT + 1]);
    sim_run(sim, sim->now + INSTANT_S(20));
}

/* Restarts each peer without the row of node_owed.c. */
static void regain_stop_waiting(struct sim *sim)
{
    const struct store_row row = {
        .family = STORE_SYS, .is_delete = true, .key = slice_text("owed")};

    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *peer = &sim->nodes[i];
        struct store disk;

        if (!peer->node)
            continue;
        sim_crash(sim, peer, false);
        disk = store_memory_ports(peer->disk.synced);
        if (disk.apply(disk.context, &row, 1) != STATUS_OK)
            ensure_unreachable();
        sim_boot(sim, peer);
        sim_run(sim, sim->now + INSTANT_S(5));
    }
}

static void regain_probe(struct sim *sim, struct prng *rng)
{
    uint32_t index =
        prng_chance(rng, 1, 2) ? REGAIN_ABSENT : (uint32_t)prng_below(rng, REGAIN_ABSENT);
    uint32_t key = (uint32_t)prng_below(rng, REGAIN_KEYS);
    char name[16];
    struct op op = regain_op(OP_GET, key, name);

    if (prng_chance(rng, 1, 8))
        op = (struct op){.kind = OP_LIST, .ns = op.ns};
    else if (prng_chance(rng, 1, 4))
        op = (struct op){.kind = OP_SCAN,
                         .scan = {.partition = key % (1u << sim->plan.partition_bits),
                                  .is_onward = prng_chance(rng, 1, 2)}};
    if (sim->nodes[index].node)
        (void)regain_ask(sim, index, op);
    sim_run(sim, sim->now + prng_between(rng, 1, INSTANT_MS(10)));
}

static void regain_run(struct sim *sim)
{
    struct regain *regain = sim->state = calloc(1, sizeof(*regain));

    ensure(regain != NULL);
    prng_init(&regain->rng, sim->seed ^ 0x4e6a12ull);
    regain_write(sim, OP_PUT, REGAIN_KEYS);
    sim_crash(sim, &sim->nodes[REGAIN_ABSENT], false);
    sim_run(sim, sim->now + INSTANT_S(10));
    regain_move(sim, false);
    if (sim->seed / 32 % 4 != 1)
        regain_stop_waiting(sim);
    regain_write(sim, OP_DELETE, REGAIN_KEYS);
    sim_run(sim, sim->now + INSTANT_S(20));
    regain_move(sim, true);
    if (sim->seed / 2 % 2) {
        regain_write(sim, OP_PUT, REGAIN_KEYS);
        regain_write(sim, OP_DELETE, REGAIN_KEYS);
    }
    sim_boot(sim, &sim->nodes[REGAIN_ABSENT]);
    regain->is_probing = true;
    for (uint32_t i = 0; i < REGAIN_PROBES && !sim->failure[0]; i++)
        regain_probe(sim, &regain->rng);
    sim_run(sim, sim->now + INSTANT_S(5));
    if (regain->answered < REGAIN_PROBES / 2)
        sim_fail(sim, "LIVE: only %u reads succeeded after the peer's return", regain->answered);
}

static bool regain_shows_value(const struct result *result)
{
    static struct crdt_object object;

    for (uint32_t i = 0; result->kind == OP_SCAN && i < result->scan.item_count; i++)
        if (crdt_object_decode(result->scan.items[i].object, &object) != STATUS_OK ||
            !crdt_object_is_dead(&object, 0))
            return true;
    return result->kind == OP_GET || (result->kind == OP_LIST && result->list.item_count > 0);
}

static void regain_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                         const struct result *result)
{
    struct regain *regain = sim->state;

    if (regain && asked == regain->open) {
        regain->open = 0;
        regain->status = result->status;
    }
    if (!regain || !regain->is_probing)
        return;
    regain->answered += result->status == STATUS_OK || result->status == STATUS_MISSING;
    if (result->status == STATUS_OK && regain_shows_value(result))
        sim_fail(sim, "D19: a %s at peer-%u shows a deleted value",
                 result->kind == OP_GET    ? "read"
                 : result->kind == OP_LIST ? "listing"
                                           : "scan",
                 peer->index);
}

static void regain_close(struct sim *sim)
{
    free(sim->state);
}

const struct sim_profile SIM_REGAIN = {.name = "regain",
                                       .draw = regain_draw,
                                       .run = regain_run,
                                       .reply = regain_reply,
                                       .close = regain_close};
