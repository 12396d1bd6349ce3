/* sim_script.c: scripts that move money between the accounts of sim_txn.c, under the same faults.
 * Each is a program at its entry peer, which also counts its client's runs in a third key. The
 * auditor of sim_txn.c sees whether anything is lost or made.
 *
 *   J6  each script that was acknowledged counts once, no other that was refused, and what it was
 *       told before it ended is what came of it
 *   J7  when all is well again every script comes to its end */
#include <stdio.h>
#include <stdlib.h>

#include "redis_program.h"
#include "sim_strong.h"

#define SCRIPTERS 3u
#define ACCOUNTS 4u
#define THINK_US INSTANT_MS(200)
#define TRIES 20u
#define LAST_S 15u

struct script_client {
    ticket ticket;
    uint32_t node, boot;
    uint32_t accounts[2];
    uint32_t tries;
    uint32_t made, unknown;
    bool is_last;
};

struct sim_script {
    struct prng rng;
    struct script_client clients[SCRIPTERS];
};

static void script_later(struct sim *sim, uint32_t index, uint64_t after)
{
    sim_after(sim, after, SIM_STRONG, SLICE_NONE)->node = SIM_SCRIPT_FIRST + index;
}

void sim_script_start(struct sim *sim)
{
    sim->script = calloc(1, sizeof(*sim->script));
    ensure(sim->script);
    prng_init(&sim->script->rng, sim->seed ^ 0x5c21ull);
    for (uint32_t i = 0; i < SCRIPTERS; i++)
        script_later(sim, i, 1 + i * THINK_US);
}

void sim_script_close(struct sim *sim)
{
    free(sim->script);
    sim->script = NULL;
}

/* --- asking */

/* The third key is not declared, so it is loaded while the script runs. */
static const char SOURCE[] = "redis.call('set', KEYS[1], (redis.call('get', KEYS[1]) or 0) - 7) "
                             "redis.call('incrby', KEYS[2], 7) return redis.call('incr', ARGV[1])";
static const char SHA[] = "5c21000000000000000000000000000000000000";

static void script_ask(struct sim *sim, uint32_t index)
{
    struct script_client *client = &sim->script->clients[index];
    struct sim_node *peer = &sim->nodes[client->node];
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};
    buffer_auto text = {.max = 1024};
    char keys[3][24];
    struct slice args[4] = {slice_text(SHA)};

    if (!peer->node || peer->boot != client->boot)
        return; /* its connection broke: the client gives up */
    for (unsigned i = 0; i < 3; i++) {
        (void)snprintf(keys[i], sizeof keys[i], i < 2 ? "account-%u" : "script-%u",
                       i < 2 ? client->accounts[i] : index);
        args[1 + i] = slice_text(keys[i]);
    }
    ensure(program_put_head(
               &text, &(struct program_head){.deletes_max = UINT32_MAX, .trace_us = UINT32_MAX}) &&
           program_put_source(&text, SHA, slice_text(SOURCE)) &&
           program_put_command(&text, PROGRAM_EVAL, 2, args, 4));
    request.request.op = (struct op){.kind = OP_PROGRAM,
                                     .ns = slice_text(SIM_STRONG_SPACE),
                                     .program.text = buffer_slice(&text)};
    client->ticket = request.request.ticket;
    sim_step(sim, peer, &request);
}

static void script_begin(struct sim *sim, uint32_t index, const struct sim_node *peer)
{
    struct script_client *client = &sim->script->clients[index];

    client->node = peer->index;
    client->boot = peer->boot;
    client->tries = 0;
    client->accounts[0] = (uint32_t)prng_below(&sim->script->rng, ACCOUNTS);
    client->accounts[1] =
        (client->accounts[0] + 1 + (uint32_t)prng_below(&sim->script->rng, ACCOUNTS - 1)) %
        ACCOUNTS;
    script_ask(sim, index);
}

void sim_script_act(struct sim *sim, uint32_t index)
{
    struct sim_node *peer = sim_awake_peer(sim, &sim->script->rng);
    uint32_t client = index % SCRIPTERS;

    if (index >= SCRIPTERS) { /* another try */
        if (!sim->script->clients[client].ticket)
            script_ask(sim, client);
        return;
    }
    script_later(sim, index, prng_between(&sim->script->rng, THINK_US / 2, THINK_US * 2));
    if (sim->are_clients_on && !sim->script->clients[client].ticket && peer)
        script_begin(sim, client, peer);
}

/* --- judging */

static void script_ended(struct sim *sim, uint32_t index, struct slice reply)
{
    struct script_client *client = &sim->script->clients[index];
    struct reader in = reader_over(reply);
    struct program_record record;
    long long count =
        program_take(&in, &record) && record.kind == PROGRAM_REPLY && record.text.data[0] == ':'
            ? strtoll((const char *)record.text.data + 1, NULL, 10)
            : -1;

    client->made++;
    client->is_last = false;
    if (count < client->made || count > client->made + client->unknown)
        sim_fail(sim, "J6: script %u of client %u is number %lld, %u are unknown", client->made,
                 index, count, client->unknown);
}

void sim_script_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                      const struct result *result)
{
    for (uint32_t i = 0; sim->script && i < SCRIPTERS; i++) {
        struct script_client *client = &sim->script->clients[i];

        if (client->ticket != asked || client->node != peer->index)
            continue;
        client->ticket = 0;
        client->unknown += result->status != STATUS_OK && result->outcome != OUTCOME_NOT_STORED;
        if (result->status == STATUS_OK)
            script_ended(sim, i, result->values[0].body);
        else if (client->is_last && ++client->tries < TRIES)
            script_later(sim, SCRIPTERS + i, INSTANT_MS(100));
        return;
    }
}

void sim_script_lost(struct sim *sim, const struct sim_node *peer)
{
    for (uint32_t i = 0; sim->script && i < SCRIPTERS; i++) {
        struct script_client *client = &sim->script->clients[i];

        if (!client->ticket || client->node != peer->index || client->boot != peer->boot)
            continue;
        client->ticket = 0;
        client->unknown++;
    }
}

void sim_script_final(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    for (uint32_t i = 0; sim->script && i < SCRIPTERS && !sim->failure[0]; i++) {
        struct script_client *client = &sim->script->clients[i];
        uint32_t at = i % sim->node_count;

        while (!sim->nodes[at].node)
            at = (at + 1) % sim->node_count;
        if (sim->is_verbose)
            fprintf(stderr, "script client %u: %u made, %u unknown\n", i, client->made,
                    client->unknown);
        client->is_last = true;
        script_begin(sim, i, &sim->nodes[at]);
        for (unsigned s = 0; client->is_last && s <= LAST_S; s++)
            samples(sim, sim->now + INSTANT_S(1));
        if (client->is_last)
            sim_fail(sim, "J7: script %u does not come to its end at peer-%u", i, at);
    }
}
