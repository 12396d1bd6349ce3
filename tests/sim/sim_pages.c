/* sim_pages.c: a long list in profile `strong`, whose pieces lie beside its value in pages
 * (node_chunk.c), under the same faults. Clients push items that are all different at its
 * end, pop them at its beginning, and read all of it. Some do so by programs at their peer.
 *
 *   G1  nobody pops an item twice, or one that was refused
 *   G2  who reads all finds every item that was acknowledged and cannot have been popped, in order
 *   G3  when all is well again the list can be read, and changed, through every peer */
#include <stdio.h>
#include <stdlib.h>

#include "edit.h"
#include "redis.h"
#include "redis_program.h"
#include "sim_strong.h"

#define CLIENTS 4u
#define SCRIPTERS 2u /* the last ones of them */
#define ITEMS 4096u
#define ITEM_SIZE 500u /* so there are many boxes in a short list */
#define GOAL 80u       /* items, as long as pushes are answered */
#define THINK_US INSTANT_MS(150)
#define LAST_S 15u

enum item_state { ITEM_NONE, ITEM_OPEN, ITEM_THERE, ITEM_REFUSED, ITEM_POPPED };

struct pages_client {
    ticket ticket;
    uint32_t node, boot;
    enum { ASK_PUSH, ASK_POP, ASK_ALL } ask;
    uint32_t item;           /* ASK_PUSH */
    uint8_t seen[ITEMS + 1]; /* ASK_ALL: enum item_state when it asked */
    bool is_last;
};

struct sim_pages {
    struct prng rng;
    struct pages_client clients[CLIENTS];
    uint8_t items[ITEMS + 1]; /* enum item_state */
    uint32_t count;           /* pushed, or tried */
    uint32_t lost;            /* pops of which nobody knows what came */
    uint32_t length;          /* of the list, as it was told last */
};

static void pages_later(struct sim *sim, uint32_t index, uint64_t after)
{
    sim_after(sim, after, SIM_STRONG, SLICE_NONE)->node = SIM_PAGES_FIRST + index;
}

void sim_pages_start(struct sim *sim)
{
    sim->pages = calloc(1, sizeof(*sim->pages));
    ensure(sim->pages);
    prng_init(&sim->pages->rng, sim->seed ^ 0x9a6e5ull);
    for (uint32_t i = 0; i < CLIENTS; i++)
        pages_later(sim, i, 1 + i * THINK_US);
}

void sim_pages_close(struct sim *sim)
{
    free(sim->pages);
    sim->pages = NULL;
}

/* --- asking */

static void pages_ask(struct sim *sim, uint32_t index, struct sim_node *peer)
{
    static const char *const POP[] = {"lpop", "long"}, *const ALL[] = {"lrange", "long", "0", "-1"};
    struct sim_pages *pages = sim->pages;
    struct pages_client *client = &pages->clients[index];
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};
    struct slice args[4] = {slice_text("rpush"), slice_text("long")};
    uint32_t count = client->ask == ASK_ALL ? 4 : client->ask == ASK_POP ? 2 : 3;
    char item[ITEM_SIZE + 1];
    buffer_auto program = {.max = 2 * ITEM_SIZE};
    struct buffer steps;

    (void)snprintf(item, sizeof(item), "%0*u", (int)ITEM_SIZE, client->item);
    for (uint32_t i = 0; i < count && client->ask != ASK_PUSH; i++)
        args[i] = slice_text(client->ask == ASK_POP ? POP[i] : ALL[i]);
    if (client->ask == ASK_PUSH)
        args[2] = slice_text(item);
    buffer_init(&steps, 2 * ITEM_SIZE);
    ensure(redis_step_put(&steps, EDIT_CALL, false, args, count));
    request.request.op =
        (struct op){.kind = OP_UPDATE,
                    .kv.update = UPDATE_EDIT,
                    .kv.returns_value = true,
                    .ns = slice_text(SIM_STRONG_SPACE),
                    .key = slice_text("long"),
                    .kv.body = slice_of(steps.data, steps.size),
                    .timeout_ms = (client->is_last ? LAST_S : 1) * SIM_WRITE_US / 1000u};
    ensure(program_put_head(&program, &(struct program_head){.deletes_max = UINT32_MAX}) &&
           program_put_command(&program, PROGRAM_CALL, 0, args, count));
    if (index >= CLIENTS - SCRIPTERS)
        request.request.op = (struct op){.kind = OP_PROGRAM,
                                         .ns = slice_text(SIM_STRONG_SPACE),
                                         .program.text = buffer_slice(&program)};
    client->ticket = request.request.ticket;
    client->node = peer->index;
    client->boot = peer->boot;
    memcpy(client->seen, pages->items, sizeof(client->seen));
    sim_step(sim, peer, &request);
    buffer_close(&steps);
}

/* Chooses what a client asks next. */
static void pages_draw(struct sim_pages *pages, struct pages_client *client)
{
    uint64_t lot = prng_below(&pages->rng, 10);

    client->ask = lot == 0 ? ASK_ALL : lot <= (pages->length < GOAL ? 2 : 7) ? ASK_POP : ASK_PUSH;
    if (client->ask == ASK_PUSH && pages->count == ITEMS)
        client->ask = ASK_POP;
    if (client->ask == ASK_PUSH) {
        client->item = ++pages->count;
        pages->items[client->item] = ITEM_OPEN;
    }
}

void sim_pages_act(struct sim *sim, uint32_t index)
{
    struct sim_pages *pages = sim->pages;
    struct pages_client *client = &pages->clients[index % CLIENTS];
    struct sim_node *peer;

    peer = sim_awake_peer(sim, &pages->rng);
    pages_later(sim, index, prng_between(&pages->rng, THINK_US / 2, THINK_US * 2));
    if (!sim->are_clients_on || client->ticket || !peer)
        return;
    pages_draw(pages, client);
    pages_ask(sim, index, peer);
}

/* --- judging */

/* The number in an item that was replied; 0: it is none. */
static uint32_t pages_item(struct reader *in)
{
    char text[ITEM_SIZE + 1] = "";
    struct slice item;

    while (reader_left(in) > 0 && read_u8(in) != '\n') /* its length */
        continue;
    item = read_slice(in, ITEM_SIZE);
    (void)read_slice(in, 2);
    if (!in->is_bad)
        memcpy(text, item.data, item.size);
    return (uint32_t)strtoul(text, NULL, 10);
}

static void pages_popped(struct sim *sim, struct reader *in)
{
    struct sim_pages *pages = sim->pages;
    uint32_t item = pages_item(in);

    if (sim->is_verbose)
        fprintf(stderr, "%10.6f item %u is popped\n", (double)sim->now / 1e6, item);
    if (item == 0 || item > pages->count || pages->items[item] == ITEM_POPPED ||
        pages->items[item] == ITEM_REFUSED)
        sim_fail(sim, "G1: item %u is popped, which is in state %u", item,
                 item <= pages->count ? pages->items[item] : 0);
    else
        pages->items[item] = ITEM_POPPED;
}

static void pages_read(struct sim *sim, const struct pages_client *client, struct reader *in)
{
    struct sim_pages *pages = sim->pages;
    uint32_t missing = 0, last = 0, pops = pages->lost;
    uint8_t found[ITEMS + 1] = {0};

    while (reader_left(in) > 0 && read_u8(in) != '\n') /* how many there are */
        continue;
    for (pages->length = 0; reader_left(in) > 0; pages->length++) {
        uint32_t item = pages_item(in);

        if (item == 0 || item > pages->count || found[item]++ ||
            client->seen[item] == ITEM_POPPED || client->seen[item] == ITEM_REFUSED) {
            sim_fail(sim, "G2: peer-%u shows item %u %u times, which was in state %u", client->node,
                     item, item <= ITEMS ? found[item] : 0, item <= ITEMS ? client->seen[item] : 0);
            return;
        }
    }
    for (uint32_t i = 0; i < CLIENTS; i++)
        pops += pages->clients[i].ticket != 0 && pages->clients[i].ask == ASK_POP;
    for (uint32_t i = 1; i <= pages->count; i++) {
        if (client->seen[i] != ITEM_THERE || found[i] || pages->items[i] != ITEM_THERE)
            continue;
        missing++;
        last = i;
    }
    if (missing > pops)
        sim_fail(sim, "G2: peer-%u shows %u items, %u are missing up to %u, and %u may be popped",
                 client->node, pages->length, missing, last, pops);
}

static void pages_told(struct sim *sim, struct pages_client *client, const struct result *result)
{
    struct sim_pages *pages = sim->pages;
    struct reader in = reader_over(result->value_count ? result->values[0].body : SLICE_NONE);
    struct edit_answer answer;

    if (result->status != STATUS_OK) {
        if (client->ask == ASK_PUSH && result->outcome == OUTCOME_NOT_STORED)
            pages->items[client->item] = ITEM_REFUSED;
        pages->lost += client->ask == ASK_POP && result->outcome != OUTCOME_NOT_STORED;
        return;
    }
    answer = edit_take_answer(&in);
    in = reader_over(answer.text);
    if (client->ask == ASK_PUSH)
        pages->items[client->item] =
            pages->items[client->item] == ITEM_OPEN ? ITEM_THERE : pages->items[client->item];
    else if (client->ask == ASK_ALL)
        pages_read(sim, client, &in);
    else if (answer.text.size > 5) /* else there was none */
        pages_popped(sim, &in);
}

/* Encodes the reply of a program as the answer to an edit. The caller frees it. */
static struct blob *pages_answer_of(struct slice reply)
{
    struct reader in = reader_over(reply);
    struct blob *answer = blob_new(EDIT_ANSWER_SIZE + reply.size);
    struct writer out = writer_over(answer->data, answer->size);
    struct program_record record;

    ensure(program_take(&in, &record) && record.kind == PROGRAM_REPLY);
    edit_put_answer(&out, &(struct edit_answer){.kind = ANSWER_TEXT, .text = record.text});
    return answer;
}

void sim_pages_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                     const struct result *result)
{
    for (uint32_t i = 0; sim->pages && i < CLIENTS; i++) {
        struct pages_client *client = &sim->pages->clients[i];
        struct result_value value = {.type = TYPE_VALUE};
        struct result last = *result;
        struct blob *answer = NULL;

        if (client->ticket != asked || client->node != peer->index)
            continue;
        if (result->kind == OP_PROGRAM && result->status == STATUS_OK) {
            value.body = blob_slice(answer = pages_answer_of(result->values[0].body));
            last.values = &value;
        }
        client->ticket = 0;
        if (sim->is_verbose)
            fprintf(stderr,
                    "%10.6f long list, client %u at peer-%u: ask %d (%u) status %d outcome %d\n",
                    (double)sim->now / 1e6, i, peer->index, (int)client->ask, client->item,
                    (int)result->status, (int)result->outcome);
        if (client->is_last && result->status != STATUS_OK)
            sim_fail(sim, "G3: peer-%u answers %d after heal", peer->index, (int)result->status);
        pages_told(sim, client, &last);
        blob_drop(&answer);
    }
}

void sim_pages_lost(struct sim *sim, const struct sim_node *peer)
{
    for (uint32_t i = 0; sim->pages && i < CLIENTS; i++) {
        struct pages_client *client = &sim->pages->clients[i];

        if (!client->ticket || client->node != peer->index || client->boot != peer->boot)
            continue;
        client->ticket = 0;
        sim->pages->lost += client->ask == ASK_POP;
    }
}

void sim_pages_final(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    struct pages_client *client = sim->pages ? &sim->pages->clients[0] : NULL;

    for (uint32_t i = 0; client && i < 3 * sim->node_count && !sim->failure[0]; i++) {
        if (!sim->nodes[i / 3].node)
            continue;
        pages_draw(sim->pages, client);
        client->ask = i % 3 == 0 ? ASK_ALL : client->ask;
        client->is_last = true;
        pages_ask(sim, 0, &sim->nodes[i / 3]);
        for (unsigned s = 0; client->ticket && s <= 10 * LAST_S; s++)
            samples(sim, sim->now + INSTANT_MS(100));
        if (client->ticket)
            sim_fail(sim, "G3: peer-%u never answers about the long list", i / 3);
    }
}
