/* sim_hot.c: profile `hot`: all the world reads one key through every peer while somebody writes
 * it, and nobody fails.
 *
 *   B10  a read at consistency `one` shows what was acknowledged a second before it began, whoever
 *        answers; any other read is answered by owners, and shows what was acknowledged before it
 */
#include <stdio.h>
#include <stdlib.h>

#include "sim_hot.h"
#include "sim.h"

#define READERS 24u
#define WRITES_MAX 1024u
#define READ_US INSTANT_MS(20)
#define WRITE_US INSTANT_MS(150)
#define COPY_US INSTANT_S(1)
#define LAG_US INSTANT_MS(250) /* an owner may get a write so much later than the others */

struct hot_client {
    ticket ticket; /* 0: it asks nothing */
    uint32_t node, floor;
    bool is_one;
};

struct sim_hot {
    struct prng rng;
    struct hot_client clients[READERS + 1]; /* the last one writes */
    uint32_t written;
    instant acked_at[WRITES_MAX]; /* of each number; 0: not yet */
};

void sim_hot_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0x407ull);
    plan->is_hot = true;
    plan->peers = plan->hosts = (uint32_t)prng_between(&rng, 5, 7);
    plan->replicas = 3;
    plan->clients = 1;
    plan->crash = plan->pause = plan->cut = plan->skew = plan->churn = 0;
    plan->loss = plan->corrupt = plan->reset = plan->sync_fail = 0;
    plan->safety_s = 20;
}

static void hot_later(struct sim *sim, uint32_t index)
{
    uint64_t pause = index == READERS ? WRITE_US : READ_US;

    sim_after(sim, prng_between(&sim->hot->rng, pause / 2, pause * 2), SIM_HOT, SLICE_NONE)->node =
        index;
}

void sim_hot_start(struct sim *sim)
{
    if (!sim->plan.is_hot)
        return;
    sim->hot = calloc(1, sizeof(*sim->hot));
    ensure(sim->hot != NULL);
    prng_init(&sim->hot->rng, sim->seed ^ 0x408ull);
    for (uint32_t i = 0; i <= READERS; i++)
        hot_later(sim, i);
}

void sim_hot_close(struct sim *sim)
{
    free(sim->hot);
    sim->hot = NULL;
}

/* The newest number that was acknowledged at `until`. */
static uint32_t hot_acked(const struct sim_hot *hot, instant until)
{
    uint32_t number = hot->written;

    while (number > 0 && (hot->acked_at[number] == 0 || hot->acked_at[number] > until))
        number--;
    return number;
}

void sim_hot_act(struct sim *sim, uint32_t index)
{
    struct sim_hot *hot = sim->hot;
    struct hot_client *client = &hot->clients[index];
    struct sim_node *peer = &sim->nodes[prng_below(&hot->rng, sim->node_count)];
    struct event request = {.kind = EVENT_REQUEST};
    struct op *op = &request.request.op;
    uint64_t old = 0; /* what was acknowledged so long ago must be shown */
    char value[32];

    hot_later(sim, index);
    if (!sim->are_clients_on || client->ticket || !peer->node || hot->written + 1 == WRITES_MAX)
        return;
    *client = (struct hot_client){.ticket = ++sim->tickets, .node = peer->index};
    op->ns = slice_text("sim");
    op->key = slice_text("hot");
    op->kind = OP_GET;
    if (index == READERS) {
        op->kind = OP_PUT;
        op->kv.body = slice_of(value, (size_t)snprintf(value, sizeof(value), "%u", ++hot->written));
    } else if (prng_chance(&hot->rng, 9, 10)) {
        op->consistency = CONSISTENCY_ONE;
        client->is_one = true;
        old = COPY_US + LAG_US;
    }
    client->floor = hot_acked(hot, sim->now > old ? sim->now - old : 0);
    request.request.ticket = client->ticket;
    sim_step(sim, peer, &request);
}

static void hot_check(struct sim *sim, const struct hot_client *client, const struct result *result)
{
    char text[32] = "0";

    if (result->value_count > 0 && result->values[0].body.size < sizeof(text))
        memcpy(text, result->values[0].body.data, result->values[0].body.size);
    if (strtoul(text, NULL, 10) < client->floor)
        sim_fail(sim, "B10: peer-%u shows %s, %u was acknowledged %s", client->node, text,
                 client->floor, client->is_one ? "a second before" : "before");
    if (result->is_copy && !client->is_one)
        sim_fail(sim, "B10: peer-%u answers a read at a quorum from a copy", client->node);
}

void sim_hot_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                   const struct result *result)
{
    for (uint32_t i = 0; sim->hot && i <= READERS; i++) {
        struct hot_client *client = &sim->hot->clients[i];

        if (client->ticket != asked || client->node != peer->index)
            continue;
        client->ticket = 0;
        if (result->status == STATUS_OK && i == READERS)
            sim->hot->acked_at[sim->hot->written] = sim->now;
        else if (result->status == STATUS_OK || result->status == STATUS_MISSING)
            hot_check(sim, client, result);
    }
}
