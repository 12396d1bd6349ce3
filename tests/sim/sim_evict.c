/* sim_evict.c: the profile `evict`: clients overfill a namespace that evicts. The seed selects its
 * `conflict` setting, its policy, and whether faults are injected. Under volatile-lru, a write is
 * often followed within milliseconds by one that removes the TTL of the oldest key, which is the
 * key that is about to be evicted.
 *
 *   N5  a key that the policy protects is never evicted
 *   N6  an evicted key does not come back, and a read never returns a replaced value
 *   N7  the namespace ends within its quota; without faults, it refuses no write and stays half
 * full
 *
 * A key has one request at a time. After a write with an unknown outcome, it gets a new name. */
#include <stdio.h>
#include <stdlib.h>

#include "sim.h"
#include "store.h"

#define EVICT_KEYS 96u
#define EVICT_QUOTA 48000u
#define EVICT_VALUE_SIZE 1000u
#define EVICT_PROTECTED_MAX 10u
#define EVICT_THINK_US INSTANT_MS(80)
#define EVICT_RACE_US INSTANT_MS(12)
#define EVICT_SPREAD_US INSTANT_S(3) /* until an eventual tombstone is at all replicas */

enum { ACTOR_CLIENT, ACTOR_RACER };
enum evict_action { DO_READ, DO_CACHE, DO_KEEP, DO_PERSIST };

struct evict_key {
    uint32_t generation;           /* part of its name */
    uint32_t version;              /* of the last write that was sent; 0: there is none */
    bool is_protected, is_checked; /* is_checked: a read has found it since */
    instant used;
    instant absent_since; /* when a read first missed this version; 0: none has */
    ticket open;
    uint32_t node; /* that has the open request */
    enum evict_action action;
};

struct evict {
    struct prng rng;
    struct space_settings settings;
    ticket setting; /* the request that stores the settings */
    bool is_set, is_final;
    uint32_t cached, present; /* acknowledged writes; keys that the final reads have found */
    struct evict_key keys[EVICT_KEYS];
};

static void evict_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0xe71c71ull);
    plan->peers = plan->hosts = (uint32_t)prng_between(&rng, 3, 5);
    plan->replicas = 3;
    plan->partition_bits = (uint8_t)prng_between(&rng, 3, 6);
    plan->gc_ms = (uint32_t)prng_between(&rng, 20, 300);
    plan->clients = 1;
    plan->safety_s = 20;
    plan->keeps_disks = true;
    if (seed % 3 + 1 == CONFLICT_LWW) { /* otherwise an earlier write may win */
        plan->has_equal_clocks = true;
        plan->skew = 0;
    }
    if (prng_chance(&rng, 2, 3))
        return;
    plan->is_calm = true;
    plan->peers = plan->hosts = (uint32_t)prng_between(&rng, 1, 5);
    plan->crash = plan->pause = plan->cut = plan->skew = plan->churn = 0;
    plan->loss = plan->corrupt = plan->reset = plan->sync_fail = 0;
}

static void evict_send(struct sim *sim, uint32_t node, const struct op *op)
{
    struct event request = {.kind = EVENT_REQUEST,
                            .request = {.ticket = ++sim->tickets, .op = *op}};

    sim_step(sim, &sim->nodes[node], &request);
}

static void evict_start(struct sim *sim)
{
    struct evict *evict = sim->state = calloc(1, sizeof(*evict));

    ensure(evict != NULL);
    prng_init(&evict->rng, sim->seed ^ 0xe71c72ull);
    evict->settings = (struct space_settings){
        .set = SPACE_CONFLICT | SPACE_QUOTA,
        .conflict = sim->plan.is_together ? CONFLICT_STRONG : (uint8_t)(sim->seed % 3 + 1),
        .quota = EVICT_QUOTA,
        .eviction = sim->seed / 3 % 4 == 3 ? EVICTION_ANY_KEY : EVICTION_TTL_ONLY};
    for (unsigned tries = 0; !evict->is_set && tries < 10; tries++) {
        evict->setting = sim->tickets + 1;
        evict_send(sim, 0,
                   &(struct op){.kind = OP_SPACE_PUT,
                                .ns = slice_text("cache"),
                                .space.settings = evict->settings});
        sim_run(sim, sim->now + INSTANT_S(3));
    }
    if (!evict->is_set)
        sim_fail(sim, "LIVE: the settings of the cache were refused");
    sim_after(sim, 1, SIM_PROFILE, SLICE_NONE)->node = ACTOR_CLIENT;
}

static struct slice evict_name(const struct evict *evict, const struct evict_key *key,
                               char name[32])
{
    (void)snprintf(name, 32, "%u.%u", (unsigned)(key - evict->keys), key->generation);
    return slice_text(name);
}

/* Returns whether a disk has a value of the key. Clients may not have noticed its eviction yet. */
static bool evict_is_stored(const struct sim *sim, const struct evict_key *key)
{
    static struct crdt_object object;
    uint8_t row[STORE_KEY_SIZE_MAX];
    char name[32];

    for (const struct sim_node *peer = sim->nodes; peer < sim->nodes + sim->node_count; peer++)
        if (peer->node && sim_disk_get(peer,
                                       node_row_key(peer->node, slice_text("cache"),
                                                    evict_name(sim->state, key, name), row),
                                       &object))
            return !crdt_object_is_dead(&object, 0);
    return false;
}

static void evict_ask(struct sim *sim, struct evict_key *key, enum evict_action action)
{
    struct evict *evict = sim->state;
    uint32_t node = (uint32_t)prng_below(&evict->rng, sim->node_count);
    uint8_t body[EVICT_VALUE_SIZE] = {0};
    char name[32];
    struct op op = {.kind = action == DO_READ ? OP_GET : OP_PUT, .ns = slice_text("cache")};

    if (key->open || !sim->nodes[node].node || sim->nodes[node].is_removed)
        return;
    op.key = evict_name(evict, key, name);
    if (action == DO_CACHE || action == DO_KEEP) {
        bytes_store_u64(body, ++key->version);
        op.kv.body = slice_of(body, sizeof(body));
        op.kv.ttl_ms = action == DO_CACHE ? TTL_MAX_MS : 0;
        key->absent_since = 0;
    }
    if (action == DO_PERSIST) { /* as from a client whose entity tag is outdated */
        op.kv.retime = RETIME_CURRENT;
        op.condition = CONDITION_MATCH;
        op.etag_count = 1;
    }
    key->action = action;
    key->node = node;
    key->used = sim->now;
    key->open = sim->tickets + 1;
    evict_send(sim, node, &op);
}

/* Removes the TTL of the least recently used key. So that protected keys do not fill the
 * namespace, they get a TTL again once they have been checked. */
static void evict_race(struct sim *sim)
{
    struct evict *evict = sim->state;
    struct evict_key *oldest[2] = {NULL, NULL};
    uint32_t protected = 0;

    for (struct evict_key *key = evict->keys; key < evict->keys + EVICT_KEYS; key++) {
        struct evict_key **best = &oldest[key->is_protected];

        protected += key->is_protected;
        if (key->version > 0 && !key->absent_since && !key->open &&
            (!*best || key->used < (*best)->used) &&
            (key->is_protected || evict_is_stored(sim, key)))
            *best = key;
    }
    if (oldest[1] && protected >= EVICT_PROTECTED_MAX / 2)
        evict_ask(sim, oldest[1], DO_READ);
    for (struct evict_key *key = evict->keys; key < evict->keys + EVICT_KEYS; key++)
        if (key->is_checked)
            evict_ask(sim, key, DO_CACHE);
    if (oldest[0] && protected < EVICT_PROTECTED_MAX)
        evict_ask(sim, oldest[0],
                  evict->settings.conflict != CONFLICT_STRONG && prng_chance(&evict->rng, 1, 2)
                      ? DO_PERSIST
                      : DO_KEEP);
}

static void evict_act(struct sim *sim, const struct sim_event *event)
{
    struct evict *evict = sim->state;
    struct evict_key *key = &evict->keys[prng_below(&evict->rng, EVICT_KEYS)];

    if (event->node == ACTOR_CLIENT)
        sim_after(sim, prng_between(&evict->rng, 1, EVICT_THINK_US), SIM_PROFILE, SLICE_NONE)
            ->node = ACTOR_CLIENT;
    if (!sim->are_clients_on)
        return;
    if (event->node == ACTOR_RACER) {
        evict_race(sim);
        return;
    }
    if (key->version > 0 && !key->absent_since) {
        evict_ask(sim, key, DO_READ);
        return;
    }
    evict_ask(sim, key, key->version > 0 && prng_chance(&evict->rng, 1, 4) ? DO_READ : DO_CACHE);
    if (evict->settings.eviction == EVICTION_TTL_ONLY && prng_chance(&evict->rng, 1, 2))
        sim_after(sim, prng_below(&evict->rng, EVICT_RACE_US), SIM_PROFILE, SLICE_NONE)->node =
            ACTOR_RACER;
}

static void evict_rename(struct evict_key *key)
{
    *key = (struct evict_key){.generation = key->generation + 1};
}

static void evict_check_read(struct sim *sim, struct evict_key *key, const struct result *result)
{
    struct evict *evict = sim->state;
    unsigned index = (unsigned)(key - evict->keys);
    bool is_settled = evict->settings.conflict == CONFLICT_STRONG || evict->is_final ||
                      (sim->plan.is_calm && key->used > key->absent_since + EVICT_SPREAD_US);

    if (result->status == STATUS_MISSING && key->is_protected)
        sim_fail(sim, "N5: key %u.%u was evicted although it has no TTL", index, key->generation);
    if (result->status == STATUS_MISSING && !key->absent_since)
        key->absent_since = sim->now;
    if (result->status != STATUS_OK)
        return;
    evict->present += evict->is_final;
    if (key->absent_since && is_settled)
        sim_fail(sim, "N6: key %u.%u came back after its eviction", index, key->generation);
    if (bytes_load_u64(result->values[0].body.data) != key->version)
        sim_fail(sim, "N6: key %u.%u has a value that was replaced", index, key->generation);
    key->is_checked = key->is_protected;
}

static void evict_answered(struct sim *sim, struct evict_key *key, const struct result *result)
{
    struct evict *evict = sim->state;

    if (sim->is_verbose)
        fprintf(stderr,
                "%10.6f cache/%u.%u at peer-%u since %.6f: action %d version %u status %d\n",
                (double)sim->now / 1e6, (unsigned)(key - evict->keys), key->generation, key->node,
                (double)key->used / 1e6, (int)key->action, key->version, (int)result->status);
    key->open = 0;
    if (key->action == DO_READ) {
        evict_check_read(sim, key, result);
    } else if (result->status == STATUS_OK && !result->is_repeat) {
        key->is_protected = key->action != DO_CACHE;
        key->is_checked = false;
        evict->cached++;
    } else if (key->action == DO_PERSIST && result->status == STATUS_MISSING &&
               result->outcome == OUTCOME_NOT_STORED) {
        key->absent_since = sim->now;
    } else {
        if (result->status == STATUS_QUOTA && sim->plan.is_calm)
            sim_fail(sim, "N7: a write was refused with %llu bytes in use",
                     (unsigned long long)result->quota_used);
        evict_rename(key);
    }
}

static void evict_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                        const struct result *result)
{
    struct evict *evict = sim->state;

    if (evict && asked == evict->setting)
        evict->is_set = result->status == STATUS_OK;
    for (uint32_t i = 0; evict && i < EVICT_KEYS; i++)
        if (evict->keys[i].open == asked && evict->keys[i].node == peer->index)
            evict_answered(sim, &evict->keys[i], result);
}

static void evict_lost(struct sim *sim, const struct sim_node *peer)
{
    struct evict *evict = sim->state;

    for (uint32_t i = 0; evict && i < EVICT_KEYS; i++) {
        struct evict_key *key = &evict->keys[i];

        if (key->open && key->node == peer->index && key->action != DO_READ)
            evict_rename(key);
        else if (key->node == peer->index)
            key->open = 0;
    }
}

static void evict_final(struct sim *sim)
{
    struct evict *evict = sim->state;

    evict->is_final = true;
    for (uint32_t i = 0; i < EVICT_KEYS; i++) {
        if (evict->keys[i].version > 0)
            evict_ask(sim, &evict->keys[i], DO_READ);
        sim_run(sim, sim->now + INSTANT_MS(20));
    }
    sim_run(sim, sim->now + INSTANT_S(3));
    if (sim->is_verbose)
        fprintf(stderr, "%u writes, %u keys are left\n", evict->cached, evict->present);
    if (evict->present * EVICT_VALUE_SIZE > EVICT_QUOTA ||
        (sim->plan.is_calm && evict->present * EVICT_VALUE_SIZE < EVICT_QUOTA / 2))
        sim_fail(sim, "N7: %u bytes of values are left, with a quota of %u",
                 evict->present * EVICT_VALUE_SIZE, EVICT_QUOTA);
}

static void evict_close(struct sim *sim)
{
    free(sim->state);
    sim->state = NULL;
}

const struct sim_profile SIM_EVICT = {.name = "evict",
                                      .draw = evict_draw,
                                      .start = evict_start,
                                      .act = evict_act,
                                      .reply = evict_reply,
                                      .lost = evict_lost,
                                      .final = evict_final,
                                      .close = evict_close};
