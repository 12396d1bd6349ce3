/* sim_strong.c: profile `strong`: keys with one order (docs/internals/order.md), written and read
 * through every peer while peers crash, lose their disk, are cut off, come and go, tombstones are
 * collected and clocks jump. Each change writes a number of its own, and each answer names the
 * revision it is about. So every answer can be judged at once:
 *
 *   L1  who asks after somebody was told of a revision is told of it, or of a later one
 *   L2  a revision has one value, a value one revision: nothing is made twice
 *   L3  between what a conditional change saw and what it wrote there is nothing
 *   L4  a change is refused only if somebody else made one; one that was refused is never seen
 *   L5  when all is well again every peer shows the same, and takes a change
 *
 * Draws are of a generator of its own. */
#include <stdio.h>
#include <stdlib.h>

#include "sim_strong.h"

#define KEYS 3u /* in half of the seeds; in the others so many, some of them rarely touched: */
#define KEYS_MANY 40u
#define KEYS_BORN 1024u /* profile `born`: as many more, one after the other */
#define BORN_US INSTANT_MS(150)
#define CLIENTS 8u
#define CHANGES 8192u
#define THINK_US INSTANT_MS(60)
#define REST_US INSTANT_S(15) /* in which owners that were passed over are compared */

enum change_state { CHANGE_OPEN, CHANGE_MADE, CHANGE_UNKNOWN, CHANGE_REFUSED };

struct strong_change { /* its number is the value it writes */
    enum change_state state;
    bool is_delete;
    uint32_t key;
    uint64_t revision; /* 0: nobody has seen it */
    uint64_t base;     /* what it replaced, if it said so */
};

struct strong_client {
    ticket ticket;                    /* 0: it asks nothing */
    uint32_t node, boot, key, change; /* change 0: a read */
    uint64_t floor;                   /* what somebody was told before */
    uint64_t base;                    /* revision that If-Match names; 0: none */
    bool is_last;                     /* one of L5 */
};

struct strong_key {
    uint64_t told;                         /* the largest revision anybody was told */
    uint64_t seen[CLIENTS], etag[CLIENTS]; /* what each client saw last */
};

struct sim_strong {
    struct prng rng;
    bool is_set;
    struct strong_client clients[CLIENTS + 1]; /* the last one is L5's */
    struct strong_key keys[KEYS_MANY + 1 + KEYS_BORN];
    struct strong_change changes[CHANGES];
    uint32_t count;
};

void sim_strong_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0x5720469ull);
    plan->peers = (uint32_t)prng_between(&rng, 3, 6);
    plan->hosts = plan->peers;
    plan->replicas = prng_chance(&rng, 1, 6) ? 5 : 3;
    plan->partition_bits = (uint8_t)prng_between(&rng, 2, 4);
    plan->clients = 1;
    plan->elastic = prng_chance(&rng, 1, 2) ? (uint32_t)prng_between(&rng, 1, 2) : 0;
    if (prng_chance(&rng, 1, 2)) {
        plan->gc_ms = (uint32_t)prng_between(&rng, 20, 300);
        plan->deletes = (uint32_t)prng_between(&rng, 20, 60);
    }
    plan->strong = prng_chance(&rng, 1, 2) ? KEYS_MANY : KEYS;
    plan->is_strong_late = plan->strong == KEYS_MANY && prng_chance(&rng, 1, 2);
    if (plan->strong == KEYS_MANY && prng_chance(&rng, 1, 2)) /* copies are often compared */
        plan->sync_ms = (uint32_t)prng_between(&rng, 100, 1000);
}

void sim_born_draw(uint64_t seed, struct sim_plan *plan)
{
    sim_strong_draw(seed, plan);
    plan->is_strong_late = false;
    plan->is_strong_born = true;
}

static void strong_later(struct sim *sim, uint32_t client, uint64_t after)
{
    sim_after(sim, after, SIM_STRONG, SLICE_NONE)->node = client;
}

void sim_strong_close(struct sim *sim)
{
    sim_early_close(sim);
    sim_lock_close(sim);
    sim_txn_close(sim);
    sim_pages_close(sim);
    free(sim->strong);
    sim->strong = NULL;
}

static void strong_ask(struct sim *sim, struct strong_client *client, struct sim_node *peer,
                       struct op *op)
{
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};

    client->ticket = request.request.ticket;
    client->node = peer->index;
    client->boot = peer->boot;
    request.request.op = *op;
    sim_step(sim, peer, &request);
}

/* Makes the namespace what it is about. */
static void strong_set(struct sim *sim, struct sim_node *peer)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(SIM_STRONG_SPACE),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    sim->strong->clients[0].key = KEYS_MANY;
    strong_ask(sim, &sim->strong->clients[0], peer, &op);
}

/* In most seeds that happens while nothing is amiss. */
void sim_strong_warm(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    if (!sim->plan.strong || sim->plan.strong == SIM_STRONG_EARLY || sim->failure[0])
        return;
    sim->strong = calloc(1, sizeof(*sim->strong));
    ensure(sim->strong != NULL);
    prng_init(&sim->strong->rng, sim->seed ^ 0x5720470ull);
    if (sim->plan.is_strong_late)
        return;
    strong_set(sim, &sim->nodes[0]);
    samples(sim, sim->now + INSTANT_S(5));
    if (!sim->strong->is_set)
        sim_fail(sim, "L5: a namespace cannot be given an order");
}

void sim_strong_start(struct sim *sim)
{
    sim_early_start(sim);
    if (!sim->strong)
        return;
    sim_lock_start(sim);
    sim_txn_start(sim);
    sim_pages_start(sim);
    for (uint32_t i = 0; i < CLIENTS; i++)
        strong_later(sim, i, 1 + i * THINK_US / CLIENTS);
}

static void strong_change(struct sim *sim, struct strong_client *client, uint32_t index,
                          struct op *op, char text[16])
{
    struct sim_strong *strong = sim->strong;
    struct strong_key *key = &strong->keys[client->key];
    struct strong_change *change = &strong->changes[++strong->count];

    client->change = strong->count;
    *change =
        (struct strong_change){.key = client->key, .is_delete = prng_chance(&strong->rng, 1, 6)};
    op->kind = change->is_delete ? OP_DELETE : OP_PUT;
    if (!change->is_delete)
        op->kv.body = slice_of(text, (size_t)snprintf(text, 16, "%u", client->change));
    if (index < CLIENTS && key->etag[index] && prng_chance(&strong->rng, 2, 3)) {
        op->condition = CONDITION_MATCH;
        op->etags[op->etag_count++] = key->etag[index];
        client->base = change->base = key->seen[index];
    }
}

/* Of many keys the first ones are busy, the last ones nearly forgotten. */
static uint32_t strong_draw_key(struct sim *sim)
{
    struct prng *rng = &sim->strong->rng;
    uint64_t keys = sim->plan.strong;

    if (sim->plan.is_strong_born) /* all clients want the same new key at the same time */
        return KEYS_MANY + 1 + (uint32_t)(sim->now / BORN_US % KEYS_BORN);
    return (uint32_t)prng_below(rng, keys == KEYS ? keys : prng_below(rng, keys) + 1);
}

void sim_strong_act(struct sim *sim, uint32_t index)
{
    struct sim_strong *strong = sim->strong;
    struct strong_client *client;
    struct sim_node *peer;
    struct op op = {
        .kind = OP_GET, .ns = slice_text(SIM_STRONG_SPACE), .timeout_ms = SIM_WRITE_US / 1000u};
    char name[16], text[16];

    if (index >= SIM_PAGES_FIRST) {
        sim_pages_act(sim, index - SIM_PAGES_FIRST);
        return;
    }
    if (index >= SIM_EARLY_FIRST) {
        sim_early_act(sim, index - SIM_EARLY_FIRST);
        return;
    }
    if (index >= SIM_TXN_FIRST) {
        sim_txn_act(sim, index - SIM_TXN_FIRST);
        return;
    }
    if (index >= SIM_LOCK_FIRST) {
        sim_lock_act(sim, index - SIM_LOCK_FIRST);
        return;
    }
    client = &strong->clients[index];
    peer = sim_awake_peer(sim, &strong->rng);
    strong_later(sim, index, prng_between(&strong->rng, THINK_US / 2, THINK_US * 2));
    if (!sim->are_clients_on || client->ticket || !peer || strong->count + 2 >= CHANGES)
        return;
    if (!strong->is_set) {
        if (index == 0)
            strong_set(sim, peer);
        return;
    }
    *client = (struct strong_client){0};
    client->key = strong_draw_key(sim);
    client->floor = strong->keys[client->key].told;
    op.key = slice_of(name, (size_t)snprintf(name, sizeof(name), "k%u", client->key));
    if (prng_chance(&strong->rng, 1, 2))
        strong_change(sim, client, index, &op, text);
    strong_ask(sim, client, peer, &op);
}

/* --- judging */

/* L2: notes which revision a change is. */
static void strong_note(struct sim *sim, uint32_t number, uint64_t revision)
{
    struct strong_change *change = &sim->strong->changes[number];

    if (change->revision && change->revision != revision)
        sim_fail(sim, "L2: change %u is revision %llx and %llx", number,
                 (unsigned long long)change->revision, (unsigned long long)revision);
    if (change->state == CHANGE_REFUSED)
        sim_fail(sim, "L4: change %u was refused, and is there", number);
    change->revision = revision;
    for (uint32_t i = 1; i <= sim->strong->count; i++) {
        const struct strong_change *other = &sim->strong->changes[i];

        if (other->key != change->key || i == number || !other->revision)
            continue;
        if (other->revision == revision)
            sim_fail(sim, "L2: revision %llx is change %u and %u", (unsigned long long)revision, i,
                     number);
        if (change->base && other->revision > change->base && other->revision < revision)
            sim_fail(sim, "L3: change %u replaced %llx, but %u is in between", number,
                     (unsigned long long)change->base, i);
        if (other->base && revision > other->base && revision < other->revision)
            sim_fail(sim, "L3: change %u replaced %llx, but %u is in between", i,
                     (unsigned long long)other->base, number);
    }
}

/* Tells whether a delete may have taken effect behind a revision: nobody has seen which it was. */
static bool strong_may_be_gone(const struct sim *sim, uint32_t key, uint64_t revision)
{
    for (uint32_t i = 1; i <= sim->strong->count; i++) {
        const struct strong_change *change = &sim->strong->changes[i];

        if (change->key == key && change->is_delete && change->state != CHANGE_REFUSED &&
            (!change->revision || change->revision >= revision))
            return true;
    }
    return false;
}

static void strong_told(struct sim *sim, const struct strong_client *client, uint64_t revision)
{
    struct strong_key *key = &sim->strong->keys[client->key];

    if (revision < client->floor || (client->change && revision == client->floor))
        sim_fail(sim, "L1: peer-%u tells of k%u %llx, %llx was told before", client->node,
                 client->key, (unsigned long long)revision, (unsigned long long)client->floor);
    key->told = revision > key->told ? revision : key->told;
}

static void strong_read(struct sim *sim, const struct strong_client *client, uint32_t index,
                        const struct result *result)
{
    struct strong_key *key = &sim->strong->keys[client->key];
    bool has_value = result->value_count > 0 && !result->values[0].is_tombstone;
    char text[16] = "";

    sim->reads++;
    if (!has_value) {
        if (client->floor && !strong_may_be_gone(sim, client->key, client->floor))
            sim_fail(sim, "L1: peer-%u shows nothing of k%u, %llx was told before", client->node,
                     client->key, (unsigned long long)client->floor);
        return;
    }
    if (result->value_count > 1)
        sim_fail(sim, "L2: k%u has %u values", client->key, result->value_count);
    if (result->values[0].body.size < sizeof(text))
        memcpy(text, result->values[0].body.data, result->values[0].body.size);
    strong_told(sim, client, result->revision);
    strong_note(sim, (uint32_t)strtoul(text, NULL, 10), result->revision);
    if (index < CLIENTS) {
        key->seen[index] = result->revision;
        key->etag[index] = result->etag;
    }
}

void sim_strong_stored(struct sim *sim, struct slice ns, struct slice key,
                       const struct crdt_object *row)
{
    uint64_t revision = crdt_order_revision(row);
    char name[16] = "", text[16] = "", *end;
    struct strong_key *known;
    unsigned long number;

    if (!sim->strong || !slice_equal(ns, slice_text(SIM_STRONG_SPACE)) || key.size >= sizeof(name))
        return;
    memcpy(name, key.data, key.size);
    number = strtoul(name + 1, &end, 10);
    if (name[0] != 'k' || *end || end == name + 1)
        return;
    known = &sim->strong->keys[number];
    known->told = revision > known->told ? revision : known->told;
    for (const struct crdt_value *value = row->values; value < row->values + row->value_count;
         value++)
        if (value->kind == CRDT_VALUE && value->body.size < sizeof(text))
            memcpy(text, value->body.data, value->body.size);
    strong_note(sim, (uint32_t)strtoul(text, NULL, 10), revision);
}

/* L4: nobody else can have changed what was named. */
static bool strong_is_alone(const struct sim *sim, const struct strong_client *client)
{
    for (uint32_t i = 1; i <= sim->strong->count; i++) {
        const struct strong_change *change = &sim->strong->changes[i];

        if (i != client->change && change->key == client->key && change->state != CHANGE_REFUSED &&
            (!change->revision || change->revision > client->base))
            return false;
    }
    return true;
}

static void strong_wrote(struct sim *sim, const struct strong_client *client, uint32_t index,
                         const struct result *result)
{
    struct strong_key *key = &sim->strong->keys[client->key];
    struct strong_change *change = &sim->strong->changes[client->change];

    if (sim->is_verbose)
        fprintf(stderr, "%10.6f change %u of k%u at peer-%u: status %d outcome %d revision %llx\n",
                (double)sim->now / 1e6, client->change, client->key, client->node,
                (int)result->status, (int)result->outcome, (unsigned long long)result->revision);
    if (result->status != STATUS_OK) {
        change->state = result->outcome == OUTCOME_NOT_STORED ? CHANGE_REFUSED : CHANGE_UNKNOWN;
        sim->refused += change->state == CHANGE_REFUSED;
        sim->unknown += change->state == CHANGE_UNKNOWN;
        if (result->status == STATUS_PRECONDITION && strong_is_alone(sim, client))
            sim_fail(sim, "L4: change %u of %llx is refused, and nobody else made one",
                     client->change, (unsigned long long)client->base);
        if (index < CLIENTS)
            key->etag[index] = 0;
        return;
    }
    change->state = CHANGE_MADE;
    sim->acked++;
    if (!result->revision && change->is_delete)
        return; /* nothing was there */
    strong_told(sim, client, result->revision);
    strong_note(sim, client->change, result->revision);
    if (index < CLIENTS) {
        key->seen[index] = result->revision;
        key->etag[index] = change->is_delete ? 0 : result->etag;
    }
}

void sim_strong_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                      const struct result *result)
{
    sim_early_reply(sim, peer, asked, result);
    sim_lock_reply(sim, peer, asked, result);
    sim_txn_reply(sim, peer, asked, result);
    sim_pages_reply(sim, peer, asked, result);
    for (uint32_t i = 0; sim->strong && i <= CLIENTS; i++) {
        struct strong_client *client = &sim->strong->clients[i];

        if (client->ticket != asked || client->node != peer->index)
            continue;
        client->ticket = 0;
        if (client->key == KEYS_MANY) {
            sim->strong->is_set = result->status == STATUS_OK;
        } else if (client->change) {
            strong_wrote(sim, client, i, result);
        } else if (result->status == STATUS_OK || result->status == STATUS_MISSING) {
            strong_read(sim, client, i, result);
        }
        if (client->is_last && result->status != STATUS_OK && result->status != STATUS_MISSING)
            sim_fail(sim, "L5: peer-%u answers k%u with status %d after heal", client->node,
                     client->key, (int)result->status);
        return;
    }
}

void sim_strong_lost(struct sim *sim, const struct sim_node *peer)
{
    sim_early_lost(sim, peer);
    sim_lock_lost(sim, peer);
    sim_txn_lost(sim, peer);
    sim_pages_lost(sim, peer);
    for (uint32_t i = 0; sim->strong && i <= CLIENTS; i++) {
        struct strong_client *client = &sim->strong->clients[i];

        if (!client->ticket || client->node != peer->index || client->boot != peer->boot)
            continue;
        client->ticket = 0;
        if (client->change)
            sim->strong->changes[client->change].state = CHANGE_UNKNOWN;
    }
}

/* L5: one peer shows a key and changes it. */
static void strong_last(struct sim *sim, struct sim_node *peer, uint32_t key, bool is_change,
                        void (*samples)(struct sim *sim, instant until))
{
    struct strong_client *client = &sim->strong->clients[CLIENTS];
    struct op op = {.kind = OP_GET, .ns = slice_text(SIM_STRONG_SPACE)};
    char name[16], text[16];

    *client =
        (struct strong_client){.key = key, .floor = sim->strong->keys[key].told, .is_last = true};
    op.key = slice_of(name, (size_t)snprintf(name, sizeof(name), "k%u", key));
    if (is_change)
        strong_change(sim, client, CLIENTS, &op, text);
    strong_ask(sim, client, peer, &op);
    samples(sim, sim->now + (sim->plan.strong == KEYS ? INSTANT_MS(200) : INSTANT_MS(20)));
    for (unsigned more = 0; client->ticket && more < 60; more++)
        samples(sim, sim->now + INSTANT_MS(100));
    if (client->ticket)
        sim_fail(sim, "L5: peer-%u never answers about k%u", peer->index, key);
}

void sim_strong_final(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    sim_early_final(sim, samples);
    if (!sim->strong)
        return;
    for (uint32_t key = 0; key < sim->plan.strong; key++)
        for (uint32_t i = 0; i < 2 * sim->node_count && !sim->failure[0]; i++)
            if (sim->nodes[i / 2].node && (key < KEYS || i % 2 == 0))
                strong_last(sim, &sim->nodes[i / 2], key, i % 2, samples);
    sim_lock_final(sim, samples);
    sim_txn_final(sim, samples);
    sim_pages_final(sim, samples);
    samples(sim, sim->now + REST_US);
}
