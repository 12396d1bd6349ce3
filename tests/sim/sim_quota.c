/* sim_quota.c: profile `quota`: clients fill a namespace that has a quota, first up to half of it,
 * then as far as it goes, and delete meanwhile. In half of the seeds nobody fails; in the others
 * peers crash, stand still and are cut off, and tombstones are collected.
 *
 *   N4  nothing is refused while the namespace never held more than half of its quota, and no
 *       delete ever; where nobody fails, nothing is added to one that has been full for five
 *       seconds; when all is quiet every peer knows what it holds
 *
 * Each client writes keys of its own, one at a time, so what a key holds lies between two sizes. */
#include "sim_quota.h"

#include <stdio.h>
#include <stdlib.h>

#include "store.h"

#define CLIENTS 6u
#define KEYS_EACH 8u
#define QUOTA 65536u
#define SIZE_MAX_EACH 6000u
#define ROW_SIZE 500u    /* more than a key, its clocks and a few actors take */
#define GOING_SIZE 2000u /* of tombstones that go while we look */
#define THINK_US INSTANT_MS(60)
#define LOST_US INSTANT_S(4)
#define KNOWN_US INSTANT_S(5) /* so long after it was filled everybody refuses */
#define HALF_US INSTANT_S(8)  /* so long it is filled to half of its quota */

struct quota_key {
    uint32_t least, most; /* bytes of its value */
};

struct quota_client {
    ticket ticket; /* 0: it asks nothing */
    uint32_t node, key, size;
    instant since;
    bool is_delete, is_late; /* is_late: the namespace had been full for long */
    struct quota_key keys[KEYS_EACH];
};

struct sim_quota {
    struct prng rng;
    instant set_at;     /* when somebody acknowledged the quota; 0: not yet */
    instant full_since; /* 0: it may have room */
    uint64_t refused, used;
    bool is_asking;
    struct quota_client clients[CLIENTS];
};

void sim_quota_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    sim_gc_draw(seed, plan);
    prng_init(&rng, seed ^ 0x900741ull);
    plan->has_quota = true;
    plan->peers = plan->hosts = (uint32_t)prng_between(&rng, 1, 6);
    plan->clients = 1;
    plan->late = plan->churn = 0;
    plan->safety_s = 30;
    if (prng_chance(&rng, 1, 2))
        return;
    plan->is_calm = true;
    plan->crash = plan->pause = plan->cut = plan->skew = 0;
    plan->loss = plan->corrupt = plan->reset = plan->sync_fail = 0;
}

void sim_quota_start(struct sim *sim)
{
    if (!sim->plan.has_quota)
        return;
    sim->quota = calloc(1, sizeof(*sim->quota));
    ensure(sim->quota != NULL);
    prng_init(&sim->quota->rng, sim->seed ^ 0x900742ull);
    for (uint32_t i = 0; i < CLIENTS; i++)
        sim_after(sim, prng_below(&sim->quota->rng, THINK_US), SIM_QUOTA, SLICE_NONE)->node = i;
}

void sim_quota_close(struct sim *sim)
{
    if (sim->quota && sim->is_verbose)
        fprintf(stderr, "%llu writes refused\n", (unsigned long long)sim->quota->refused);
    free(sim->quota);
    sim->quota = NULL;
}

/* What the namespace holds at least, and at most. */
static struct quota_key quota_held(const struct sim_quota *quota)
{
    struct quota_key held = {0, 0};

    for (uint32_t i = 0; i < CLIENTS * KEYS_EACH; i++) {
        const struct quota_key *key = &quota->clients[i / KEYS_EACH].keys[i % KEYS_EACH];

        held.least += key->least;
        held.most += key->most + ROW_SIZE;
    }
    return held;
}

static void quota_watch(struct sim *sim)
{
    struct sim_quota *quota = sim->quota;

    if (quota_held(quota).least < QUOTA)
        quota->full_since = 0;
    else if (quota->full_since == 0)
        quota->full_since = sim->now;
}

/* A key and a size, or a delete. False: this time nothing. */
static bool quota_choose(struct sim *sim, struct quota_client *client)
{
    struct sim_quota *quota = sim->quota;
    struct quota_key *key;

    client->key = (uint32_t)prng_below(&quota->rng, KEYS_EACH);
    client->size = (uint32_t)prng_between(&quota->rng, 1, SIZE_MAX_EACH);
    client->is_delete = prng_chance(&quota->rng, 1, 8);
    client->is_late = quota->full_since && sim->now > quota->full_since + KNOWN_US;
    key = &client->keys[client->key];
    if (client->is_delete)
        return true;
    if (sim->now < quota->set_at + HALF_US && quota_held(quota).most + client->size > QUOTA / 2)
        return false;
    client->is_late &= client->size > key->most;
    if (client->size > key->most)
        key->most = client->size;
    return true;
}

static struct slice quota_name(uint32_t index, uint32_t key, char room[16])
{
    return slice_of(room, (size_t)snprintf(room, 16, "%u/%u", index, key));
}

static void quota_ask(struct quota_client *client, uint32_t index, struct op *op, char room[16])
{
    static const uint8_t body[SIZE_MAX_EACH];

    op->ns = slice_text("full");
    op->timeout_ms = 1500;
    op->key = quota_name(index, client->key, room);
    op->kind = client->is_delete ? OP_DELETE : OP_PUT;
    if (!client->is_delete)
        op->kv.body = slice_of(body, client->size);
}

void sim_quota_act(struct sim *sim, uint32_t index)
{
    struct sim_quota *quota = sim->quota;
    struct quota_client *client = &quota->clients[index];
    struct sim_node *peer = &sim->nodes[prng_below(&quota->rng, sim->node_count)];
    struct event request = {.kind = EVENT_REQUEST};
    char room[16];

    sim_after(sim, prng_between(&quota->rng, THINK_US / 2, THINK_US * 2), SIM_QUOTA, SLICE_NONE)
        ->node = index;
    if (client->ticket && sim->now > client->since + LOST_US) {
        client->ticket = 0; /* its peer died: anything may be stored */
        if (client->size < client->keys[client->key].least || client->is_delete)
            client->keys[client->key].least = client->is_delete ? 0 : client->size;
    }
    if (!sim->are_clients_on || client->ticket || !peer->node || peer->is_removed ||
        (quota->set_at == 0 && index > 0))
        return;
    if (quota->set_at == 0) {
        request.request.op.kind = OP_SPACE_PUT;
        request.request.op.ns = slice_text("full");
        request.request.op.space.settings =
            (struct space_settings){.set = SPACE_QUOTA, .quota = QUOTA};
        if (sim->plan.is_together) {
            request.request.op.space.settings.set |= SPACE_CONFLICT;
            request.request.op.space.settings.conflict = CONFLICT_STRONG;
        }
    } else if (quota_choose(sim, client)) {
        quota_ask(client, index, &request.request.op, room);
    } else {
        return;
    }
    client->node = peer->index;
    client->since = sim->now;
    request.request.ticket = client->ticket = ++sim->tickets;
    sim_step(sim, peer, &request);
}

static void quota_answered(struct sim *sim, struct quota_client *client,
                           const struct result *result)
{
    struct sim_quota *quota = sim->quota;
    struct quota_key *key = &client->keys[client->key];
    uint32_t size = client->is_delete ? 0 : client->size;

    client->ticket = 0;
    if (result->kind == OP_SPACE_PUT) {
        quota->set_at = result->status == STATUS_OK ? sim->now : 0;
        return;
    }
    if (result->status == STATUS_OK || result->status == STATUS_MISSING) {
        *key = (struct quota_key){size, size};
        if (client->is_late && sim->plan.is_calm)
            sim_fail(sim, "N4: peer-%u took %u bytes more for a full namespace", client->node,
                     size);
    } else if (size < key->least) {
        key->least = size;
    }
    if (result->status == STATUS_QUOTA) {
        quota->refused++;
        if (client->is_delete || sim->now < quota->set_at + HALF_US)
            sim_fail(sim, "N4: peer-%u refused %s, %llu bytes used", client->node,
                     client->is_delete ? "a delete" : "a write below half of the quota",
                     (unsigned long long)result->quota_used);
    }
    quota_watch(sim);
}

void sim_quota_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result)
{
    if (sim->quota && sim->quota->is_asking && result->spaces.count > 0)
        sim->quota->used = result->spaces.items[0].used;
    for (uint32_t i = 0; sim->quota && i < CLIENTS; i++)
        if (sim->quota->clients[i].ticket == asked && sim->quota->clients[i].node == peer->index)
            quota_answered(sim, &sim->quota->clients[i], result);
}

/* What lies on the disks: the smallest copies of all rows, and the greatest. */
static struct quota_key quota_stored(struct sim *sim)
{
    static struct crdt_object object;
    struct quota_key stored = {0, 0};

    for (uint32_t i = 0; i < CLIENTS * KEYS_EACH; i++) {
        uint8_t row[STORE_KEY_SIZE_MAX];
        struct quota_key copies = {UINT32_MAX, 0};
        char room[16];
        struct slice key = quota_name(i / KEYS_EACH, i % KEYS_EACH, room);

        for (uint32_t p = 0; p < sim->node_count; p++) {
            const struct sim_node *peer = &sim->nodes[p];
            struct node_id owners[REPLICAS_MAX];
            struct slice row_key = node_row_key(peer->node, slice_text("full"), key, row);
            uint32_t partition = node_partition_of(peer->node, slice_text("full"), key), size = 0;
            bool is_owner = false;

            for (unsigned o = node_owners(peer->node, partition, owners); o-- > 0;)
                is_owner |= memcmp(&owners[o], node_self(peer->node), sizeof(owners[o])) == 0;
            if (!is_owner)
                continue;
            if (sim_disk_get(peer, row_key, &object) && !crdt_object_is_dead(&object, 0))
                size = (uint32_t)(row_key.size + STORE_RECORD_HEADER + crdt_object_size(&object));
            copies.least = size < copies.least ? size : copies.least;
            copies.most = size > copies.most ? size : copies.most;
        }
        stored.least += copies.least;
        stored.most += copies.most;
    }
    return stored;
}

/* All is quiet: every peer knows what there is. Tombstones may have gone just now. */
void sim_quota_final(struct sim *sim)
{
    struct quota_key stored;

    if (!sim->quota || sim->quota->set_at == 0)
        return;
    stored = quota_stored(sim);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct event request = {.kind = EVENT_REQUEST};

        request.request.op.kind = OP_SPACE_GET;
        request.request.op.ns = slice_text("full");
        request.request.ticket = ++sim->tickets;
        sim->quota->used = 0;
        sim->quota->is_asking = true;
        sim_step(sim, &sim->nodes[i], &request);
        sim->quota->is_asking = false;
        if (sim->quota->used < stored.least || sim->quota->used > stored.most + GOING_SIZE)
            sim_fail(sim, "N4: peer-%u knows of %llu bytes, there are %u to %u", i,
                     (unsigned long long)sim->quota->used, stored.least, stored.most);
    }
}
