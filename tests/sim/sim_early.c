/* sim_early.c: profile `early`: namespaces are made strong while clients write to them through all
 * peers, under the faults of `store`. Such a write is refused, or the key keeps it
 * (docs/internals/order.md#the-first-version):
 *
 *   L11  what was acknowledged is shown after heal, what was refused is not, and a counter holds
 *        each count that was acknowledged once
 *   Q8   `conflict=strong` and `replicas` both hold after heal if they were acknowledged, although
 *        two operators set them at the same time (in even seeds, which have the namespace lock).
 *        In every fourth seed, they send patches, and two more operators set `ttl` and `sloppy`.
 *
 * Whether a namespace is strong in the end does not matter for that: one that was not empty, or
 * whose change failed, is not. Draws are of a generator of its own. */
#include <stdio.h>
#include <stdlib.h>

#include "sim_strong.h"

#define CELLS_MAX 8u
#define CELLS_PEERS 10u
#define SPACES 16u
#define KEYS 12u    /* of each: written once, but for the first, which is counted */
#define CLIENTS 8u  /* who write; one more makes namespaces strong */
#define REPLICAS 4u /* that the first client sets meanwhile */
#define EVERY_US INSTANT_MS(1800)
#define THINK_US INSTANT_MS(4)
#define REST_US INSTANT_S(15)    /* in which owners that were passed over are compared */
#define WHILE_US INSTANT_MS(200) /* so long after it was begun clients write */

struct early_key {
    bool is_begun;
    enum sim_write_state state;
    uint32_t acked, unknown; /* the first key: counts */
};

struct early_client {
    ticket ticket; /* 0: it asks nothing */
    uint32_t node, boot, space, key;
    bool is_last;
    uint8_t setting; /* the SPACE_* bit of the setting that the request changes, if any */
};

struct sim_early {
    struct prng rng;
    instant begun; /* when clients begin to write to the latest namespace */
    uint32_t count;
    struct early_key keys[SPACES][KEYS];
    uint8_t settings[SPACES]; /* those that were acknowledged */
    struct early_client clients[CLIENTS + 1];
};

void sim_early_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0xea71ull);
    plan->strong = SIM_STRONG_EARLY;
    plan->peers = (uint32_t)prng_between(&rng, 3, 6);
    plan->hosts = plan->peers;
    plan->replicas = prng_chance(&rng, 1, 6) ? 5 : 3;
    plan->clients = 1;
    plan->elastic = prng_chance(&rng, 1, 3) ? 1 : 0;
    plan->gc_ms = prng_chance(&rng, 1, 2) ? (uint32_t)prng_between(&rng, 20, 300) : 0;
    if (seed % 2 == 0)
        return;
    plan->cell_max = CELLS_MAX; /* cells have no namespace lock, so writes are not delayed */
    plan->hosts = plan->peers = CELLS_PEERS;
    plan->replicas = 3;
    plan->elastic = 0;
}

void sim_early_start(struct sim *sim)
{
    if (sim->plan.strong != SIM_STRONG_EARLY)
        return;
    sim->early = calloc(1, sizeof(*sim->early));
    ensure(sim->early != NULL);
    prng_init(&sim->early->rng, sim->seed ^ 0xea72ull);
    for (uint32_t i = 0; i <= CLIENTS; i++)
        sim_after(sim, INSTANT_MS(i + 1), SIM_STRONG, SLICE_NONE)->node = SIM_EARLY_FIRST + i;
}

void sim_early_close(struct sim *sim)
{
    free(sim->early);
    sim->early = NULL;
}

static void early_ask(struct sim *sim, struct early_client *client, struct sim_node *peer,
                      struct op *op)
{
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};
    char ns[16], key[16];

    op->ns = slice_of(ns, (size_t)snprintf(ns, sizeof(ns), "early%u", client->space));
    if (client->key < KEYS)
        op->key = slice_of(key, (size_t)snprintf(key, sizeof(key), "k%u", client->key));
    client->ticket = request.request.ticket;
    client->node = peer->index;
    client->boot = peer->boot;
    request.request.op = *op;
    sim_step(sim, peer, &request);
}

/* Changes one setting of the latest namespace. */
static void early_change(struct sim *sim, struct early_client *client, struct sim_node *peer,
                         struct space_settings settings)
{
    struct op op = {.kind = OP_SPACE_PUT, .space.settings = settings};

    *client =
        (struct early_client){.space = sim->early->count - 1, .key = KEYS, .setting = settings.set};
    op.space.is_patch = sim->seed % 4 == 0;
    op.space.changes = op.space.is_patch ? settings.set : 0;
    early_ask(sim, client, peer, &op);
}

/* One more namespace becomes strong. */
static void early_set(struct sim *sim, struct early_client *client, struct sim_node *peer)
{
    struct sim_early *early = sim->early;

    if (early->count == SPACES)
        return;
    early->count++;
    early->begun = sim->now + (sim->plan.cell_max ? 0 : prng_below(&early->rng, WHILE_US));
    early_change(sim, client, peer,
                 (struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG});
    if (!sim->plan.cell_max && !early->clients[0].ticket &&
        (peer = sim_awake_peer(sim, &early->rng)))
        early_change(sim, early->clients, peer,
                     (struct space_settings){.set = SPACE_REPLICAS, .replicas = REPLICAS});
    for (unsigned i = 1; sim->seed % 4 == 0 && i <= 2; i++)
        if (!early->clients[i].ticket && (peer = sim_awake_peer(sim, &early->rng)))
            early_change(sim, &early->clients[i], peer,
                         i == 1
                             ? (struct space_settings){.set = SPACE_TTL}
                             : (struct space_settings){.set = SPACE_SLOPPY, .sloppy = SLOPPY_NO});
}

static void early_write(struct sim *sim, struct early_client *client, struct sim_node *peer)
{
    static const uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    struct sim_early *early = sim->early;
    struct op op = {.kind = OP_PUT, .kv.body = slice_text("early"), .timeout_ms = 1000};
    uint32_t space = early->count - 1, key = (uint32_t)prng_below(&early->rng, KEYS);

    if (key > 0 && early->keys[space][key].is_begun)
        return;
    *client = (struct early_client){.space = space, .key = key};
    early->keys[space][key].is_begun = true;
    early->keys[space][key].state = WRITE_OPEN;
    if (key == 0) {
        op.kind = OP_UPDATE;
        op.kv.update = UPDATE_COUNTER;
        op.kv.body = slice_of(one, sizeof(one));
    }
    early_ask(sim, client, peer, &op);
}

void sim_early_act(struct sim *sim, uint32_t index)
{
    struct sim_early *early = sim->early;
    struct early_client *client = &early->clients[index];
    struct sim_node *peer = sim_awake_peer(sim, &early->rng);
    bool is_now = early->count > 0 && sim->now < early->begun + WHILE_US;
    uint64_t pause = prng_between(&early->rng, 1, 2 * THINK_US);

    if (index == CLIENTS)
        pause = prng_between(&early->rng, EVERY_US / 2, EVERY_US);
    else if (!is_now && early->count > 0 && early->begun + EVERY_US / 2 > sim->now + pause)
        pause = early->begun + EVERY_US / 2 - sim->now;
    sim_after(sim, pause, SIM_STRONG, SLICE_NONE)->node = SIM_EARLY_FIRST + index;
    if (!sim->are_clients_on || client->ticket || !peer)
        return;
    if (index == CLIENTS)
        early_set(sim, client, peer);
    else if (is_now && sim->now >= early->begun)
        early_write(sim, client, peer);
}

/* --- judging */

static void early_wrote(struct sim *sim, const struct early_client *client,
                        const struct result *result)
{
    struct early_key *key = &sim->early->keys[client->space][client->key];

    key->state = result->status == STATUS_OK             ? WRITE_ACKED
                 : result->outcome == OUTCOME_NOT_STORED ? WRITE_REFUSED
                                                         : WRITE_UNKNOWN;
    key->acked += key->state == WRITE_ACKED;
    key->unknown += key->state == WRITE_UNKNOWN;
    sim->acked += key->state == WRITE_ACKED;
    sim->unknown += key->state == WRITE_UNKNOWN;
    sim->refused += key->state == WRITE_REFUSED;
}

static void early_read(struct sim *sim, const struct early_client *client,
                       const struct result *result)
{
    const struct early_key *key = &sim->early->keys[client->space][client->key];
    bool is_there = result->value_count > 0 && !result->values[0].is_tombstone;
    int64_t count = result->types & 1u << CRDT_COUNTER ? result->number : 0;

    sim->reads++;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        sim_fail(sim, "L11: peer-%u answers early%u/k%u with status %d after heal", client->node,
                 client->space, client->key, (int)result->status);
    else if (client->key == 0 && (count < key->acked || count > key->acked + key->unknown))
        sim_fail(sim, "L11: early%u/k0 is %lld, %u were counted, and perhaps %u more",
                 client->space, (long long)count, key->acked, key->unknown);
    else if (client->key > 0 && key->state == WRITE_ACKED && !is_there)
        sim_fail(sim, "L11: early%u/k%u was acknowledged, and is gone", client->space, client->key);
    else if (client->key > 0 && key->state == WRITE_REFUSED && is_there)
        sim_fail(sim, "L11: early%u/k%u was refused, and is there", client->space, client->key);
}

static void early_settings_read(struct sim *sim, const struct early_client *client,
                                const struct result *result)
{
    uint8_t acked = sim->early->settings[client->space];
    struct space_settings own =
        result->status == STATUS_OK ? result->spaces.items[0].own : (struct space_settings){0};

    if ((own.set & acked) != acked)
        sim_fail(sim, "Q8: early%u has the settings %#x, but %#x were acknowledged", client->space,
                 own.set, acked);
}

void sim_early_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result)
{
    for (uint32_t i = 0; sim->early && i <= CLIENTS; i++) {
        struct early_client *client = &sim->early->clients[i];

        if (client->ticket != asked || client->node != peer->index)
            continue;
        client->ticket = 0;
        if (sim->is_verbose)
            fprintf(stderr, "%10.6f early%u/k%u at peer-%u: status %d outcome %d\n",
                    (double)sim->now / 1e6, client->space, client->key, client->node,
                    (int)result->status, (int)result->outcome);
        if (client->is_last && client->key == KEYS)
            early_settings_read(sim, client, result);
        else if (client->is_last)
            early_read(sim, client, result);
        else if (client->key < KEYS)
            early_wrote(sim, client, result);
        else if (result->status == STATUS_OK)
            sim->early->settings[client->space] |= client->setting;
    }
}

void sim_early_lost(struct sim *sim, const struct sim_node *peer)
{
    const struct result lost = {.status = STATUS_CLOSED, .outcome = OUTCOME_UNKNOWN};

    for (uint32_t i = 0; sim->early && i <= CLIENTS; i++) {
        struct early_client *client = &sim->early->clients[i];

        if (!client->ticket || client->node != peer->index || client->boot != peer->boot)
            continue;
        client->ticket = 0;
        if (client->key < KEYS)
            early_wrote(sim, client, &lost);
    }
}

void sim_early_final(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    for (uint32_t i = 0; sim->early && i < sim->early->count * (KEYS + 1) && !sim->failure[0];
         i++) {
        struct early_client *client = &sim->early->clients[CLIENTS];
        struct sim_node *peer = sim_awake_peer(sim, &sim->early->rng);
        uint32_t space = i / (KEYS + 1), key = i % (KEYS + 1);
        struct op op = {.kind = key < KEYS ? OP_GET : OP_SPACE_GET};

        *client = (struct early_client){.space = space, .key = key, .is_last = true};
        if (!peer || (key < KEYS && !sim->early->keys[space][key].is_begun))
            continue;
        early_ask(sim, client, peer, &op);
        for (unsigned more = 0; client->ticket && more < 400; more++)
            samples(sim, sim->now + INSTANT_MS(10));
        if (client->ticket)
            sim_fail(sim, "L11: peer-%u never answers", client->node);
    }
    if (sim->early)
        samples(sim, sim->now + REST_US);
}
