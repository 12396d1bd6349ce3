/* sim_script.c: scripts that move money between the accounts of sim_txn.c, under the same faults.
 * Each asks what three keys reply, and then has all of its changes made, or begins anew. The
 * auditor of sim_txn.c sees whether anything is lost or made.
 *
 *   J6  each script that was acknowledged counts once, no other that was refused, and what it was
 *       told before it ended is what came of it
 *   J7  when all is well again every script comes to its end */
#include <stdio.h>
#include <stdlib.h>

#include "edit.h"
#include "redis.h"
#include "sim_strong.h"
#include "txn.h"

#define SCRIPTERS 3u
#define ACCOUNTS 4u
#define PARTS 3u
#define THINK_US INSTANT_MS(200)
#define TRIES 20u
#define LAST_S 15u

struct script_client {
    ticket ticket;
    uint32_t node, boot;
    uint32_t accounts[2];
    uint32_t step, tries; /* the next question; PARTS: the end */
    uint64_t turns[PARTS];
    int64_t told; /* its count, as the script has seen it */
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

static void script_put_part(struct writer *out, const struct script_client *client, uint32_t index,
                            uint32_t part)
{
    bool is_end = client->step == PARTS;
    char key[24];
    uint8_t room[128], call[64];
    struct writer steps = writer_over(room, sizeof(room)), text = writer_over(call, sizeof(call));
    struct slice args[] = {slice_text("incrby"), slice_text("key"),
                           slice_text(part == 0   ? "-7"
                                      : part == 1 ? "7"
                                                  : "1")};
    struct txn_part own = {.ns = slice_text(SIM_STRONG_SPACE), .type = UPDATE_EDIT};

    if (part < 2)
        (void)snprintf(key, sizeof(key), "account-%u", client->accounts[part]);
    else
        (void)snprintf(key, sizeof(key), "script-%u", index);
    redis_call_put(&text, args, 3);
    if (is_end)
        edit_put(&steps, &(struct edit_step){.kind = EDIT_IF_REVISION,
                                             .number = (int64_t)client->turns[part]});
    edit_put(&steps, &(struct edit_step){.kind = EDIT_CLOCK, .number = 1});
    edit_put(&steps, &(struct edit_step){.kind = EDIT_CALL, .text = writer_done(&text)});
    if (!is_end)
        edit_put(&steps, &(struct edit_step){.kind = EDIT_ROLLBACK});
    own.key = slice_text(key);
    own.then = writer_done(&steps);
    txn_part_put(out, &own);
}

static void script_ask(struct sim *sim, uint32_t index)
{
    struct script_client *client = &sim->script->clients[index];
    struct sim_node *peer = &sim->nodes[client->node];
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};
    uint8_t room[1024];
    struct writer out = writer_over(room, sizeof(room));

    if (!peer->node || peer->boot != client->boot)
        return; /* its connection broke: the client gives up */
    for (uint32_t i = client->step % PARTS; i < (client->step == PARTS ? PARTS : client->step + 1);
         i++)
        script_put_part(&out, client, index, i);
    ensure(!out.is_full);
    request.request.op =
        (struct op){.kind = OP_UPDATE,
                    .kv.update = UPDATE_TXN,
                    .kv.is_multi_row = true,
                    .kv.returns_value = true,
                    .is_brief = true,
                    .kv.txn.script = client->step == 0       ? SCRIPT_FIRST_QUERY
                                     : client->step == PARTS ? SCRIPT_COMMIT
                                                             : SCRIPT_QUERY,
                    .ns = slice_text(SIM_STRONG_SPACE),
                    .timeout_ms = (client->is_last ? LAST_S : 1) * SIM_WRITE_US / 1000u,
                    .kv.body = writer_done(&out)};
    client->ticket = request.request.ticket;
    sim_step(sim, peer, &request);
}

static void script_begin(struct sim *sim, uint32_t index, const struct sim_node *peer)
{
    struct script_client *client = &sim->script->clients[index];

    client->node = peer->index;
    client->boot = peer->boot;
    client->step = client->tries = 0;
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

    if (index >= SCRIPTERS) { /* the next question */
        if (!sim->script->clients[client].ticket)
            script_ask(sim, client);
        return;
    }
    script_later(sim, index, prng_between(&sim->script->rng, THINK_US / 2, THINK_US * 2));
    if (sim->are_clients_on && !sim->script->clients[client].ticket && peer)
        script_begin(sim, client, peer);
}

/* --- judging */

/* The number that a command replied. */
static int64_t script_number(struct slice answers)
{
    struct reader in = reader_over(answers);
    struct edit_answer answer = edit_take_answer(&in);
    char text[32] = "";

    if (answer.text.size > 0 && answer.text.size < sizeof(text))
        memcpy(text, answer.text.data, answer.text.size);
    return text[0] == ':' ? strtoll(text + 1, NULL, 10) : INT64_MIN;
}

static void script_ended(struct sim *sim, uint32_t index, struct slice reply)
{
    struct script_client *client = &sim->script->clients[index];
    struct txn_reply told;

    if (!txn_reply_open(reply, &told)) {
        sim_fail(sim, "J6: script %u is told nothing", index);
    } else if (told.is_then) {
        client->made++;
        client->is_last = false;
        if (client->told < client->made || client->told > client->made + client->unknown)
            sim_fail(sim, "J6: script %u of client %u is number %lld, %u are unknown", client->made,
                     index, (long long)client->told, client->unknown);
    } else if (++client->tries < TRIES) {
        client->step = 0;
        script_later(sim, SCRIPTERS + index, 1);
    }
}

void sim_script_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                      const struct result *result)
{
    for (uint32_t i = 0; sim->script && i < SCRIPTERS; i++) {
        struct script_client *client = &sim->script->clients[i];

        if (client->ticket != asked || client->node != peer->index)
            continue;
        client->ticket = 0;
        if (result->status != STATUS_OK) {
            client->unknown += client->step == PARTS && result->outcome != OUTCOME_NOT_STORED;
            if (client->is_last && ++client->tries < TRIES) {
                client->step = 0;
                script_later(sim, SCRIPTERS + i, INSTANT_MS(100));
            }
        } else if (client->step == PARTS) {
            script_ended(sim, i, result->values[0].body);
        } else {
            client->turns[client->step] = result->revision;
            if (client->step == PARTS - 1)
                client->told = script_number(result->values[0].body);
            client->step++;
            script_later(sim, SCRIPTERS + i, 1);
        }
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
        client->unknown += client->step == PARTS;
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
