/* sim_lock.c: contenders for one lock in profile `strong` (docs/internals/tables.md#locks), beside
 * the clients of sim_strong.c and under the same faults. Each takes its place in the queue, renews
 * it, holds the lock for a while, and gives it back, or stands still until it is over. A reader
 * follows the events of the table.
 *
 *   L6  never do two believe that they hold the lock
 *   L7  tokens rise from holder to holder
 *   L8  when all is well again the lock is free in time, whoever has left it behind
 *   L9  who follows a table is told of every change, or that some are forgotten
 *
 * A holder believes from the answer on, until the time to live is over since it *sent* what was
 * answered last. */
#include <stdio.h>
#include <stdlib.h>

#include "sim_strong.h"
#include "table.h"

#define CONTENDERS 4u
#define TTL_MS 2000u
#define TOKENS 4096u
#define THINK_US INSTANT_MS(300)
#define KEY "lock"

enum lock_asks { ASKS_NOTHING, ASKS_PLACE, ASKS_RENEWAL, ASKS_RELEASE, ASKS_EVENTS };

struct lock_client {
    ticket ticket;
    enum lock_asks asks;
    uint32_t node, boot;
    instant sent;   /* when it asked */
    instant until;  /* until when it may believe in its lease */
    uint64_t token; /* 0: it has no place in the queue */
    bool is_holder;
    uint8_t left; /* renewals until it gives the lock back */
};

struct sim_lock {
    struct prng rng;
    struct lock_client clients[CONTENDERS + 1]; /* the last one follows the events */
    uint64_t latest;                            /* token of the last holder */
    uint64_t tokens[TOKENS];                    /* that were told to a contender */
    bool are_seen[TOKENS];
    uint32_t count;
    uint64_t followed; /* the reader knows all events up to this revision */
};

static void lock_later(struct sim *sim, uint32_t index, uint64_t after)
{
    sim_after(sim, after, SIM_STRONG, SLICE_NONE)->node = SIM_LOCK_FIRST + index;
}

void sim_lock_start(struct sim *sim)
{
    sim->lock = calloc(1, sizeof(*sim->lock));
    ensure(sim->lock);
    prng_init(&sim->lock->rng, sim->seed ^ 0x10c4ull);
    for (uint32_t i = 0; i <= CONTENDERS; i++)
        lock_later(sim, i, 1 + i * THINK_US);
}

void sim_lock_close(struct sim *sim)
{
    free(sim->lock);
    sim->lock = NULL;
}

/* --- asking */

static struct slice lock_request(const struct lock_client *client, uint8_t *room, size_t size)
{
    static const struct table_op PLACE[] = {
        {.kind = TABLE_GRANT, .flags = TABLE_SEQUENTIAL, .ttl_ms = TTL_MS},
        {.kind = TABLE_PUT, .flags = TABLE_SEQUENTIAL},
    };
    struct table_op act = {.kind = client->asks == ASKS_RELEASE ? TABLE_REVOKE : TABLE_RENEW,
                           .lease = client->token};
    struct table_op all = {.kind = TABLE_GET, .range = {SLICE_NONE, slice_of("", 1)}};
    struct table_builder ask;

    table_build_begin(&ask, room, size);
    table_build_then(&ask);
    for (unsigned i = 0; client->asks == ASKS_PLACE && i < 2; i++)
        table_build_op(&ask, &PLACE[i]);
    if (client->asks != ASKS_PLACE)
        table_build_op(&ask, &act);
    table_build_op(&ask, &all);
    table_build_else(&ask);
    ensure(!ask.out.is_full);
    return table_build_end(&ask);
}

static void lock_ask(struct sim *sim, struct lock_client *client, struct sim_node *peer)
{
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};
    struct op *op = &request.request.op;
    uint8_t room[512];

    *op = (struct op){.kind = OP_GET,
                      .ns = slice_text(SIM_STRONG_SPACE),
                      .key = slice_text(KEY),
                      .timeout_ms = SIM_WRITE_US / 1000u};
    if (client->asks != ASKS_EVENTS) {
        op->kind = OP_UPDATE;
        op->kv.update = UPDATE_TABLE;
        op->kv.returns_value = true;
        op->kv.body = lock_request(client, room, sizeof(room));
    }
    client->ticket = request.request.ticket;
    client->node = peer->index;
    client->boot = peer->boot;
    client->sent = sim->now;
    sim_step(sim, peer, &request);
}

static void lock_drop(struct lock_client *client)
{
    client->token = 0;
    client->is_holder = false;
}

/* With many keys contenders wait with half of their renewals until it is nearly too late. */
static uint64_t lock_think(struct sim *sim, const struct lock_client *client)
{
    struct prng *rng = &sim->lock->rng;
    uint64_t after = prng_between(rng, THINK_US / 2, THINK_US * 2), late;

    if (sim->plan.strong == 3 || !client->token || prng_chance(rng, 1, 2))
        return after;
    late = prng_below(rng, INSTANT_MS(100)) + 1;
    return client->until > sim->now + late ? client->until - sim->now - late : after;
}

void sim_lock_act(struct sim *sim, uint32_t index)
{
    struct sim_lock *lock = sim->lock;
    struct lock_client *client = &lock->clients[index];
    struct sim_node *peer = sim_awake_peer(sim, &lock->rng);

    lock_later(sim, index, lock_think(sim, client));
    if (client->token && !client->ticket && sim->now >= client->until)
        lock_drop(client);
    if (!sim->are_clients_on || client->ticket || !peer || lock->count + 2 >= TOKENS)
        return;
    if (index == CONTENDERS)
        client->asks = ASKS_EVENTS;
    else if (!client->token)
        client->asks = ASKS_PLACE;
    else if (!client->is_holder || client->left-- > 0)
        client->asks = ASKS_RENEWAL;
    else if (prng_chance(&lock->rng, 1, 3)) { /* it stands still, and comes back much later */
        lock_drop(client);
        return;
    } else {
        client->asks = ASKS_RELEASE;
        client->is_holder = false;
    }
    lock_ask(sim, client, peer);
}

/* --- judging */

static void lock_held(struct sim *sim, struct lock_client *client)
{
    struct sim_lock *lock = sim->lock;

    for (uint32_t i = 0; i < CONTENDERS; i++) {
        const struct lock_client *other = &lock->clients[i];

        if (other != client && other->is_holder && sim->now < other->until)
            sim_fail(sim, "L6: %llx and %llx hold the lock", (unsigned long long)client->token,
                     (unsigned long long)other->token);
    }
    if (client->is_holder)
        return;
    if (client->token <= lock->latest)
        sim_fail(sim, "L7: token %llx after %llx", (unsigned long long)client->token,
                 (unsigned long long)lock->latest);
    if (sim->is_verbose)
        fprintf(stderr, "%10.6f contender %u holds the lock by %llx\n", (double)sim->now / 1e6,
                (unsigned)(client - lock->clients), (unsigned long long)client->token);
    lock->latest = client->token;
    client->is_holder = true;
    client->left = (uint8_t)prng_below(&lock->rng, 6);
}

/* Finds out whether the first entry of the table is the client's. */
static void lock_place(struct sim *sim, struct lock_client *client, struct table_reply *reply)
{
    struct table_result result;
    struct table_entry entry = {0};
    bool is_there = true;

    for (uint16_t left = reply->count; left > 0; left--) {
        ensure(table_reply_result(reply, &result));
        is_there = is_there && !result.is_missing;
    }
    if (!is_there || result.count == 0) {
        lock_drop(client);
        return;
    }
    client->until = client->sent + INSTANT_MS(TTL_MS);
    if (table_reply_entry(reply, &entry) && entry.lease == client->token &&
        sim->now < client->until)
        lock_held(sim, client);
}

static void lock_answered(struct sim *sim, struct lock_client *client, const struct result *result)
{
    struct sim_lock *lock = sim->lock;
    struct table_reply reply;

    if (client->asks == ASKS_RELEASE)
        lock_drop(client); /* known or not: it believes in nothing any more */
    if (client->asks == ASKS_RELEASE || result->status != STATUS_OK || result->value_count == 0 ||
        !table_reply_open(result->values[0].body, &reply))
        return;
    if (client->asks == ASKS_PLACE) {
        client->token = reply.revision;
        client->until = client->sent + INSTANT_MS(TTL_MS);
        lock->tokens[lock->count++] = reply.revision;
    }
    if (reply.outcome == TABLE_THEN)
        lock_place(sim, client, &reply);
}

/* L9: each token that was told in between is among the events. */
static void lock_follow(struct sim *sim, const struct result *result)
{
    static struct table table;
    struct sim_lock *lock = sim->lock;

    if (result->status != STATUS_OK || result->value_count == 0 || result->values[0].is_tombstone ||
        !table_read(result->values[0].body, &table))
        return;
    for (uint32_t i = 0; i < table.event_count; i++)
        for (uint32_t k = 0; k < lock->count; k++)
            lock->are_seen[k] |= lock->tokens[k] == table.events[i].revision;
    for (uint32_t k = 0; k < lock->count && table.compacted <= lock->followed; k++)
        if (lock->tokens[k] > lock->followed && lock->tokens[k] <= result->revision &&
            !lock->are_seen[k])
            sim_fail(sim, "L9: nobody tells of %llx, all since %llx is known",
                     (unsigned long long)lock->tokens[k], (unsigned long long)lock->followed);
    lock->followed = result->revision > lock->followed ? result->revision : lock->followed;
}

void sim_lock_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                    const struct result *result)
{
    for (uint32_t i = 0; sim->lock && i <= CONTENDERS; i++) {
        struct lock_client *client = &sim->lock->clients[i];

        if (client->ticket != asked || client->node != peer->index)
            continue;
        client->ticket = 0;
        if (client->asks == ASKS_EVENTS)
            lock_follow(sim, result);
        else
            lock_answered(sim, client, result);
    }
}

void sim_lock_lost(struct sim *sim, const struct sim_node *peer)
{
    for (uint32_t i = 0; sim->lock && i <= CONTENDERS; i++) {
        struct lock_client *client = &sim->lock->clients[i];

        if (!client->ticket || client->node != peer->index || client->boot != peer->boot)
            continue;
        client->ticket = 0;
        if (client->asks == ASKS_RELEASE)
            lock_drop(client); /* it does not ask again whether that was heard */
    }
}

/* L8: nobody has renewed anything for a while. */
void sim_lock_final(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    struct lock_client *client;

    if (!sim->lock || sim->failure[0])
        return;
    client = &sim->lock->clients[0];
    samples(sim, sim->now + INSTANT_MS(3 * TTL_MS) + INSTANT_S(2));
    *client = (struct lock_client){.asks = ASKS_PLACE};
    for (uint32_t i = 0; i < sim->node_count && !client->ticket; i++)
        if (sim->nodes[i].node)
            lock_ask(sim, client, &sim->nodes[i]);
    samples(sim, sim->now + INSTANT_S(1));
    if (!client->is_holder)
        sim_fail(sim, "L8: the lock is not free");
}
