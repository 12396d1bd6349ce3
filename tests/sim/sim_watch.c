/* sim_watch.c: clients that watch keys while others write them (profile `watch`). A watcher does
 * what docs/reference/watching.md tells: it lists when it is live and after each `reset`, applies
 * the events on top, and when its peer dies it goes on at another one from its last cursor, or
 * begins anew. Some list first, and watch from where the listing began.
 *
 *   E1  when all is quiet, what a watcher believes of every key is what there is to read
 *
 * Some take what they are told late. Draws come from a generator of its own. */
#include <stdio.h>
#include <stdlib.h>

#include "sim.h"

#define KEYS 24u
#define WATCHERS_MAX 4u
#define WRITERS_MAX 4u
#define THINK_US INSTANT_MS(20)
#define TIMEOUT_MS 1000u
#define FINAL_S 60u

/* A request of one key; etag 0: it has no value. */
struct watch_read {
    ticket ticket; /* 0: none is under way */
    uint32_t node, boot;
    uint64_t etag;
    bool is_good;
};

struct watch_actor {
    ticket ticket; /* of the stream; 0: none */
    uint32_t node, boot;
    bool is_slow, is_told; /* is_told: something was not taken yet */
    bool is_live, is_resumed, is_listing;
    struct watch_cursor cursor;
    uint32_t listed; /* keys read since it had to list; KEYS: all */
    struct watch_read read;
    uint64_t believed[KEYS]; /* etags */
    bool is_heard[KEYS];     /* by an event, since it began to list */
};

struct sim_watch {
    struct prng rng;
    uint32_t watchers, writers;
    struct watch_actor actor[WATCHERS_MAX];
    struct watch_read writer[WRITERS_MAX];
    uint64_t events, resets;
};

/* Makes the namespace strong, and thereby `together`, before the faults begin. */
static void watch_set_together(struct sim *sim)
{
    struct event event = {.kind = EVENT_REQUEST, .request.ticket = ++sim->tickets};
    bool is_faulty = sim->is_faulty;

    event.request.op =
        (struct op){.kind = OP_SPACE_PUT,
                    .ns = slice_text("seen"),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    sim->is_faulty = false;
    sim_step(sim, &sim->nodes[0], &event);
    sim_run(sim, sim->now + INSTANT_S(5));
    sim->is_faulty = is_faulty;
    if (!node_is_together(sim->nodes[0].node, event.request.op.ns))
        sim_fail(sim, "E1: the namespace does not become `together`");
}

void sim_watch_start(struct sim *sim)
{
    struct sim_watch *watch;

    if (!sim->plan.has_watchers)
        return;
    if (sim->plan.is_together && !strcmp(sim->plan.profile, "watch"))
        watch_set_together(sim);
    watch = sim->watch = calloc(1, sizeof(*sim->watch));
    ensure(watch != NULL);
    prng_init(&watch->rng, sim->seed ^ 0x3a7c4e5ull);
    watch->watchers = (uint32_t)prng_between(&watch->rng, 1, WATCHERS_MAX);
    watch->writers = (uint32_t)prng_between(&watch->rng, 1, WRITERS_MAX);
    for (uint32_t i = 0; i < WATCHERS_MAX; i++)
        watch->actor[i].is_slow = prng_chance(&watch->rng, 1, 4);
    for (uint32_t i = 0; i < watch->watchers + watch->writers; i++)
        sim_after(sim, prng_below(&watch->rng, THINK_US), SIM_WATCH, SLICE_NONE)->node = i;
}

void sim_watch_close(struct sim *sim)
{
    free(sim->watch);
    sim->watch = NULL;
}

/* Sends an operation about a key; `read` hears of its answer. */
static void watch_ask(struct sim *sim, struct watch_read *read, enum op_kind kind, uint32_t key)
{
    struct sim_node *peer = sim_awake_peer(sim, &sim->watch->rng);
    struct event request = {.kind = EVENT_REQUEST};
    struct op *op = &request.request.op;
    char name[16], value[24];

    if (!peer)
        return;
    *read = (struct watch_read){.ticket = ++sim->tickets, .node = peer->index, .boot = peer->boot};
    op->kind = kind;
    op->ns = slice_text("seen");
    op->key = slice_of(name, (size_t)snprintf(name, sizeof(name), "k%u", key));
    op->timeout_ms = TIMEOUT_MS;
    op->kv.has_siblings = kind == OP_GET;
    if (kind == OP_PUT)
        op->kv.body = slice_of(value, (size_t)snprintf(value, sizeof(value), "%llu",
                                                       (unsigned long long)read->ticket));
    request.request.ticket = read->ticket;
    sim_step(sim, peer, &request);
}

static void watch_tell(struct sim *sim, const struct watch_actor *actor, enum event_kind kind)
{
    struct sim_node *peer = &sim->nodes[actor->node];
    struct event event = {.kind = kind};

    event.cancel.ticket = actor->ticket;
    if (peer->node && peer->boot == actor->boot)
        sim_step(sim, peer, &event);
}

/* --- watchers */

static void watch_list(struct watch_actor *actor)
{
    actor->listed = 0;
    actor->read.ticket = 0;
    memset(actor->is_heard, 0, sizeof(actor->is_heard));
}

/* Lists all keys, to go on from there. */
static void watch_first(struct sim *sim, struct watch_actor *actor)
{
    struct sim_node *peer = sim_awake_peer(sim, &sim->watch->rng);
    struct event request = {.kind = EVENT_REQUEST};

    if (!peer)
        return;
    actor->read = (struct watch_read){++sim->tickets, peer->index, peer->boot, 0, false};
    actor->is_listing = true;
    request.request.ticket = actor->read.ticket;
    request.request.op =
        (struct op){.kind = OP_LIST, .ns = slice_text("seen"), .timeout_ms = TIMEOUT_MS};
    sim_step(sim, peer, &request);
}

static void watch_begin(struct sim *sim, struct watch_actor *actor)
{
    struct sim_node *peer = sim_awake_peer(sim, &sim->watch->rng);
    struct event request = {.kind = EVENT_REQUEST};

    if (!peer)
        return;
    actor->ticket = ++sim->tickets;
    actor->node = peer->index;
    actor->boot = peer->boot;
    actor->is_live = actor->is_told = actor->is_listing = false;
    actor->is_resumed = actor->cursor.stamp && prng_chance(&sim->watch->rng, 3, 4);
    request.request.ticket = actor->ticket;
    request.request.op = (struct op){.kind = OP_WATCH, .ns = slice_text("seen")};
    if (actor->is_resumed)
        request.request.op.watch.cursor = actor->cursor;
    sim_step(sim, peer, &request);
}

static void watch_act(struct sim *sim, struct watch_actor *actor)
{
    struct prng *rng = &sim->watch->rng;

    if (!actor->ticket && actor->read.ticket && actor->is_listing) {
        return;
    } else if (!actor->ticket && sim->are_clients_on && prng_chance(rng, 1, 4)) {
        watch_first(sim, actor);
    } else if (!actor->ticket) {
        watch_begin(sim, actor);
    } else if (sim->are_clients_on && prng_chance(rng, 1, 500)) {
        watch_tell(sim, actor, EVENT_CANCEL);
        actor->ticket = 0;
    } else if (actor->is_told && (!actor->is_slow || prng_chance(rng, 1, 50))) {
        actor->is_told = false;
        watch_tell(sim, actor, EVENT_TAKEN);
    } else if (actor->is_live && actor->listed < KEYS && !actor->read.ticket) {
        watch_ask(sim, &actor->read, OP_GET, actor->listed);
    }
}

void sim_watch_act(struct sim *sim, uint32_t index)
{
    struct sim_watch *watch = sim->watch;

    sim_after(sim, prng_between(&watch->rng, THINK_US / 2, THINK_US * 2), SIM_WATCH, SLICE_NONE)
        ->node = index;
    if (index < watch->watchers)
        watch_act(sim, &watch->actor[index]);
    else if (sim->are_clients_on && !watch->writer[index - watch->watchers].ticket)
        watch_ask(sim, &watch->writer[index - watch->watchers],
                  prng_chance(&watch->rng, 1, 6) ? OP_DELETE : OP_PUT,
                  (uint32_t)prng_below(&watch->rng, KEYS));
}

/* --- what they hear */

static uint32_t watch_key(struct slice name)
{
    uint32_t key = 0;

    for (size_t i = 1; i < name.size; i++)
        key = key * 10 + (uint32_t)(name.data[i] - '0');
    return key % KEYS;
}

static void watch_event(struct sim *sim, struct watch_actor *actor, const struct result *result)
{
    sim->watch->events++;
    actor->is_told = true;
    if (result->status != STATUS_OK) { /* not ready, or too many */
        actor->ticket = 0;
        return;
    }
    if (result->watch.cursor.stamp == CRDT_STAMP_MAX)
        sim_fail(sim, "E1: a cursor is after all future changes");
    if (result->watch.cursor.stamp)
        actor->cursor = result->watch.cursor;
    if (result->watch.event == WATCH_RESET ||
        (result->watch.event == WATCH_READY && !actor->is_resumed))
        watch_list(actor);
    sim->watch->resets += result->watch.event == WATCH_RESET;
    actor->is_live |= result->watch.event == WATCH_READY;
    if (result->watch.key.size) {
        uint32_t key = watch_key(result->watch.key);

        actor->believed[key] = result->watch.event == WATCH_DELETE ? 0 : result->values[0].etag;
        actor->is_heard[key] = true;
    }
}

/* What is not in the listing has no value. */
static void watch_listed(struct watch_actor *actor, const struct result *result)
{
    actor->is_listing = false;
    actor->read.ticket = 0;
    if (result->status != STATUS_OK || result->list.is_truncated || !result->list.cursor.stamp)
        return;
    actor->cursor = result->list.cursor;
    memset(actor->believed, 0, sizeof(actor->believed));
    for (uint32_t i = 0; i < result->list.item_count; i++)
        actor->believed[watch_key(result->list.items[i].key)] = result->list.items[i].value.etag;
    actor->listed = KEYS;
}

static bool watch_read_ended(struct watch_read *read, const struct result *result)
{
    read->ticket = 0;
    read->is_good = result->status == STATUS_OK || result->status == STATUS_MISSING;
    read->etag = result->status == STATUS_OK && result->value_count ? result->values[0].etag : 0;
    return read->is_good;
}

void sim_watch_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result)
{
    struct sim_watch *watch = sim->watch;

    for (uint32_t i = 0; watch && i < WRITERS_MAX; i++)
        if (watch->writer[i].ticket == asked)
            (void)watch_read_ended(&watch->writer[i], result);
    for (uint32_t i = 0; watch && i < watch->watchers; i++) {
        struct watch_actor *actor = &watch->actor[i];

        if (actor->ticket == asked && actor->node == peer->index)
            watch_event(sim, actor, result);
        if (actor->read.ticket == asked && actor->is_listing) {
            watch_listed(actor, result);
            continue;
        }
        if (actor->read.ticket != asked || !watch_read_ended(&actor->read, result))
            continue;
        if (!actor->is_heard[actor->listed])
            actor->believed[actor->listed] = actor->read.etag;
        actor->listed++;
    }
}

void sim_watch_lost(struct sim *sim, const struct sim_node *peer)
{
    struct sim_watch *watch = sim->watch;

    for (uint32_t i = 0; watch && i < WRITERS_MAX; i++)
        if (watch->writer[i].node == peer->index)
            watch->writer[i].ticket = 0;
    for (uint32_t i = 0; watch && i < watch->watchers; i++) {
        struct watch_actor *actor = &watch->actor[i];

        if (actor->node == peer->index)
            actor->ticket = 0;
        if (actor->read.node == peer->index)
            actor->read.ticket = 0;
    }
}

/* --- E1 */

/* Tells how many keys somebody believes something else of, and names one. */
static uint32_t watch_wrong(const struct sim *sim, const uint64_t *etags, uint32_t *who,
                            uint32_t *what)
{
    uint32_t wrong = 0;

    for (uint32_t i = 0; i < sim->watch->watchers; i++) {
        const struct watch_actor *actor = &sim->watch->actor[i];

        for (uint32_t key = 0; key < KEYS; key++)
            if (!actor->is_live || actor->listed < KEYS || actor->believed[key] != etags[key]) {
                wrong++;
                *who = i;
                *what = key;
            }
    }
    return wrong;
}

void sim_watch_final(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    uint64_t etags[KEYS] = {0};
    uint32_t who = 0, what = 0;

    if (!sim->watch || sim->failure[0])
        return;
    for (uint32_t key = 0; key < KEYS && !sim->failure[0]; key++) {
        struct watch_read *read = &sim->watch->writer[0];

        read->is_good = false;
        for (unsigned tries = 0; tries < 20 && !read->is_good && !sim->failure[0]; tries++) {
            watch_ask(sim, read, OP_GET, key);
            for (unsigned i = 0; i < 20 && read->ticket; i++)
                samples(sim, sim->now + INSTANT_MS(100));
        }
        etags[key] = read->etag;
    }
    for (unsigned i = 0; i < FINAL_S && watch_wrong(sim, etags, &who, &what); i++)
        samples(sim, sim->now + INSTANT_S(1));
    if (!sim->failure[0] && watch_wrong(sim, etags, &who, &what))
        sim_fail(sim, "E1: watcher %u at peer-%u believes %llx of key %u, which is %llx", who,
                 sim->watch->actor[who].node,
                 (unsigned long long)sim->watch->actor[who].believed[what], what,
                 (unsigned long long)etags[what]);
    if (sim->is_verbose)
        fprintf(stderr, "%llu events, %llu resets\n", (unsigned long long)sim->watch->events,
                (unsigned long long)sim->watch->resets);
}
