/* sim_conditions.c: the profile `conditions`: clients race to change eventual keys. Each reads a
 * key, appends the number of its operation, and writes with If-Match or If-None-Match, at any
 * level. Some retry with an idempotency key. Every other key is also deleted with If-Match, so that
 * garbage collection drops its row. Short cuts, pauses and crashes produce competing proposers.
 *
 *   O3  of the writes that name one entity tag, at most one succeeds, and no key gets siblings
 *   O4  a key ends with each acknowledged number once, and with none that was refused */
#include <stdio.h>
#include <stdlib.h>

#include "sim.h"

#define RACERS 6u
#define RACE_KEYS 4u
#define RACE_WRITES 8192u
#define RACE_TRIES 4u

struct race_write {
    enum sim_write_state state;
    uint32_t key;
    uint64_t etag; /* that it names; 0: the key must be absent */
};

struct racer {
    ticket open;
    uint32_t node, key, tries;
    uint16_t number; /* of the write that it sends next or waits for; 0: it reads */
    bool is_delete, is_idempotent;
    size_t count;
    uint16_t value[RACE_WRITES];
};

struct race {
    struct prng rng;
    uint16_t count; /* of `writes`, whose first element is unused */
    uint32_t won;
    struct racer racers[RACERS];
    struct race_write writes[RACE_WRITES];
};

static bool race_is_deleted(uint32_t key)
{
    return key % 2;
}

static struct slice race_key(uint32_t key, char name[16])
{
    return slice_of(name, (size_t)snprintf(name, 16, "race/%u", key));
}

static void race_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    if (seed % 4 == 3)
        sim_move_draw(seed, plan); /* peers join and leave */
    prng_init(&rng, seed ^ 0xc0d1710ull);
    plan->replicas = plan->replicas < 3 ? 3 : plan->replicas;
    plan->clients = 1;
    plan->safety_s = 15;
    plan->fault_every_ms = (uint32_t)prng_between(&rng, 100, 700);
    plan->gc_ms = (uint32_t)prng_between(&rng, 20, 300);
    plan->keeps_disks |= seed % 2 == 0;
}

static void race_later(struct sim *sim, uint32_t index)
{
    struct race *race = sim->state;

    sim_after(sim, prng_between(&race->rng, 1, INSTANT_MS(20)), SIM_PROFILE, SLICE_NONE)->node =
        index;
}

static void race_start(struct sim *sim)
{
    struct race *race = sim->state = calloc(1, sizeof(*race));

    ensure(race);
    prng_init(&race->rng, sim->seed ^ 0xba1107ull);
    for (uint32_t i = 0; i < RACERS; i++)
        race_later(sim, i);
}

/* Cuts some directions of one peer's links, pauses it or crashes it, each only briefly. */
static bool race_fault(struct sim *sim)
{
    struct sim_node *peer = sim_awake_peer(sim, &sim->rng);
    uint64_t length = prng_between(&sim->rng, 1000, INSTANT_MS(1500));
    uint64_t draw = prng_below(&sim->rng, 8);

    if (!peer || draw >= 6)
        return false;
    if (draw == 0) {
        sim_crash(sim, peer, false);
        sim_after(sim, length, SIM_BOOT, SLICE_NONE)->node = peer->index;
    } else if (draw < 3) {
        peer->paused_until = sim->now + length;
    } else {
        sim_net_heal(sim);
        for (uint32_t i = 0; draw < 5 && i < sim->node_count; i++)
            sim->cut[peer->index][i] = sim->cut[i][peer->index] =
                i != peer->index && prng_chance(&sim->rng, 1, 2);
    }
    return true;
}

static void race_describe(struct race *race, struct racer *racer, struct op *op)
{
    const struct race_write *write = &race->writes[racer->number];

    op->kind = racer->is_delete ? OP_DELETE : OP_PUT;
    op->consistency = prng_chance(&race->rng, 1, 4) ? CONSISTENCY_ONE : CONSISTENCY_DEFAULT;
    op->sloppy = prng_chance(&race->rng, 1, 4) ? SLOPPY_YES : SLOPPY_DEFAULT;
    op->condition = write->etag ? CONDITION_MATCH : CONDITION_ABSENT;
    op->etags[0] = write->etag;
    op->etag_count = write->etag != 0;
    if (!racer->is_delete)
        op->kv.body = slice_of(racer->value, racer->count * sizeof(racer->value[0]));
    if (racer->is_idempotent)
        op->idempotency = slice_of(&racer->number, sizeof(racer->number));
}

static void race_act(struct sim *sim, const struct sim_event *event)
{
    struct race *race = sim->state;
    struct racer *racer = &race->racers[event->node];
    struct sim_node *peer = sim_awake_peer(sim, &race->rng);
    struct event request = {.kind = EVENT_REQUEST};
    char name[16];

    if (!sim->is_faulty && !sim->are_clients_on && race->won >= RACE_KEYS)
        return;
    race_later(sim, event->node);
    if (racer->open || !peer || (racer->number == 0 && race->count + RACERS >= RACE_WRITES))
        return;
    if (racer->number == 0)
        racer->key = (uint32_t)prng_below(&race->rng, RACE_KEYS);
    request.request.op = (struct op){.kind = OP_GET,
                                     .timeout_ms = 1500,
                                     .ns = slice_text("sim"),
                                     .key = race_key(racer->key, name)};
    if (racer->number != 0)
        race_describe(race, racer, &request.request.op);
    racer->node = peer->index;
    racer->open = request.request.ticket = ++sim->tickets;
    sim_step(sim, peer, &request);
}

static void race_read(struct sim *sim, struct racer *racer, const struct result *result)
{
    struct race *race = sim->state;
    bool is_there = result->status == STATUS_OK;

    if (!is_there && result->status != STATUS_MISSING)
        return;
    if (result->value_count > 1)
        sim_fail(sim, "O3: key %u has %u siblings", racer->key, result->value_count);
    racer->count = is_there ? result->values[0].body.size / sizeof(racer->value[0]) : 0;
    if (is_there)
        memcpy(racer->value, result->values[0].body.data, result->values[0].body.size);
    racer->value[racer->count++] = racer->number = ++race->count;
    racer->is_delete = is_there && race_is_deleted(racer->key) && prng_chance(&race->rng, 1, 3);
    racer->is_idempotent = prng_chance(&race->rng, 1, 3);
    racer->tries = 0;
    race->writes[racer->number] = (struct race_write){
        .state = WRITE_OPEN, .key = racer->key, .etag = is_there ? result->etag : 0};
}

static void race_won(struct sim *sim, struct race_write *write)
{
    struct race *race = sim->state;

    array_each (const struct race_write, other, race->writes, race->count + 1u)
        if (other->state == WRITE_ACKED && other->key == write->key && other->etag == write->etag &&
            (write->etag != 0 || !race_is_deleted(write->key)))
            sim_fail(sim, "O3: writes %td and %td of key %u both succeeded", other - race->writes,
                     write - race->writes, write->key);
    write->state = WRITE_ACKED;
    race->won++;
}

/* `result` is NULL if the peer has crashed. */
static void race_wrote(struct sim *sim, struct racer *racer, const struct result *result)
{
    struct race *race = sim->state;
    struct race_write *write = &race->writes[racer->number];

    if (result && result->status == STATUS_OK)
        race_won(sim, write);
    else if (result && (result->status == STATUS_PRECONDITION ||
                        (result->outcome == OUTCOME_NOT_STORED && write->state == WRITE_OPEN)))
        write->state = WRITE_REFUSED;
    else
        write->state = WRITE_UNKNOWN;
    if (write->state != WRITE_UNKNOWN || !racer->is_idempotent || ++racer->tries == RACE_TRIES)
        racer->number = 0;
}

static void race_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                       const struct result *result)
{
    struct race *race = sim->state;

    for (uint32_t i = 0; race && i < RACERS; i++) {
        struct racer *racer = &race->racers[i];

        if (!racer->open || racer->node != peer->index || (result && racer->open != asked))
            continue;
        racer->open = 0;
        if (racer->number != 0)
            race_wrote(sim, racer, result);
        else if (result)
            race_read(sim, racer, result);
    }
}

static void race_lost(struct sim *sim, const struct sim_node *peer)
{
    race_reply(sim, peer, 0, NULL);
}

static void race_check_value(struct sim *sim, uint32_t key, struct slice value)
{
    const struct race *race = sim->state;
    uint8_t counts[RACE_WRITES] = {0};
    uint16_t number;

    for (size_t at = 0; at < value.size; at += sizeof(number)) {
        memcpy(&number, value.data + at, sizeof(number));
        counts[number]++;
    }
    for (number = 1; number <= race->count; number++) {
        const struct race_write *write = &race->writes[number];

        if (write->key == key && (counts[number] > (write->state != WRITE_REFUSED) ||
                                  counts[number] < (write->state == WRITE_ACKED)))
            sim_fail(sim, "O4: key %u has write %u %u times, which was %s", key, number,
                     counts[number], write->state == WRITE_ACKED ? "acknowledged" : "refused");
    }
}

static void race_final(struct sim *sim)
{
    static struct crdt_object object;
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    char name[16];

    if (((const struct race *)sim->state)->won < RACE_KEYS)
        sim_fail(sim, "LIVE: hardly any conditional write has succeeded");
    for (uint32_t key = 0; key < RACE_KEYS; key += 2)
        array_each (struct sim_node, peer, sim->nodes, sim->node_count) {
            struct slice ns = slice_text("sim");

            if (peer->node &&
                sim_disk_get(peer, node_row_key(peer->node, ns, race_key(key, name), buffer),
                             &object))
                race_check_value(sim, key, object.value_count ? object.values[0].body : SLICE_NONE);
        }
}

static void race_close(struct sim *sim)
{
    free(sim->state);
}

const struct sim_profile SIM_CONDITIONS = {.name = "conditions",
                                           .draw = race_draw,
                                           .start = race_start,
                                           .fault = race_fault,
                                           .act = race_act,
                                           .reply = race_reply,
                                           .lost = race_lost,
                                           .final = race_final,
                                           .close = race_close};
