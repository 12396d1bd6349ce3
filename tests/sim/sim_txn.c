/* sim_txn.c: money on its way in profile `strong` (docs/internals/transactions.md), beside the
 * clients of sim_strong.c and under the same faults. Each client moves something from one account
 * to another and counts that at two keys of its own, in one transaction. Whether a test holds
 * decides how much, at all keys alike. An auditor reads all accounts, in one transaction too, and a
 * reader the two counts one after the other.
 *
 *   J1  who reads all accounts at once finds that nothing is lost or made
 *   J2  each transfer that was acknowledged counts once, no other that was refused
 *   J3  who reads a count alone finds what was acknowledged, or read at the other key, before
 *   J4  when all is well again every account can be read, and changed
 *   J5  then also who waits for news of a key hears of a change through another peer */
#include <stdio.h>
#include <stdlib.h>

#include "edit.h"
#include "redis.h"
#include "sim_strong.h"
#include "txn.h"

#define MOVERS 3u
#define ADD_ROOM 32u /* bytes of a command that counts */
#define ACCOUNTS 4u
#define THINK_US INSTANT_MS(250)
#define LAST_S 15u           /* keys that were left behind are let go after 3 s each */
#define AUDITOR MOVERS       /* client */
#define READER (MOVERS + 1u) /* client: reads one count after the other */
#define CLIENTS (MOVERS + 2u)
#define WAIT_MS 2000u
#define READER_NOW CLIENTS /* event: it has read the first one */

struct txn_client {
    ticket ticket;
    uint32_t node, boot;
    uint32_t about;   /* READER: whose count; a mover: which account it tests */
    int64_t least;    /* of that count */
    uint32_t made;    /* transfers that were acknowledged */
    uint32_t unknown; /* that may have been made */
    char seen[24];    /* what it last knew of the account that it tests */
    bool is_second;   /* READER: it is at the second key */
    bool is_last;
};

struct sim_txn {
    struct prng rng;
    ticket bell[2];    /* of who changes the key "bell", and of who waits for that */
    uint64_t revision; /* of it; 0: the change has not been answered */
    struct txn_client clients[CLIENTS];
};

static void txn_later(struct sim *sim, uint32_t index, uint64_t after)
{
    sim_after(sim, after, SIM_STRONG, SLICE_NONE)->node = SIM_TXN_FIRST + index;
}

void sim_txn_start(struct sim *sim)
{
    sim->txn = calloc(1, sizeof(*sim->txn));
    ensure(sim->txn);
    prng_init(&sim->txn->rng, sim->seed ^ 0x7a11ull);
    for (uint32_t i = 0; i < CLIENTS; i++)
        txn_later(sim, i, 1 + i * THINK_US);
    sim_script_start(sim);
}

void sim_txn_close(struct sim *sim)
{
    sim_script_close(sim);
    free(sim->txn);
    sim->txn = NULL;
}

/* --- asking */

static void txn_part(struct writer *out, const char *key, const struct edit_step *then,
                     const struct edit_step *other)
{
    uint8_t rooms[2][128];
    struct writer steps[2] = {writer_over(rooms[0], 128), writer_over(rooms[1], 128)};
    struct txn_part part = {
        .ns = slice_text(SIM_STRONG_SPACE), .key = slice_text(key), .type = UPDATE_EDIT};

    for (; then->kind; then++)
        edit_put(&steps[0], then);
    for (; other && other->kind; other++)
        edit_put(&steps[1], other);
    part.then = writer_done(&steps[0]);
    part.other = writer_done(&steps[1]);
    txn_part_put(out, &part);
}

/* A command that counts; `room` keeps it. */
static struct edit_step txn_add(int number, uint8_t room[ADD_ROOM])
{
    char text[16];
    struct slice args[] = {slice_text("incrby"), slice_text("key"), SLICE_NONE};
    struct writer out = writer_over(room, ADD_ROOM);

    (void)snprintf(text, sizeof(text), "%d", number);
    args[2] = slice_text(text);
    redis_call_put(&out, args, 3);
    return (struct edit_step){.kind = EDIT_CALL, .text = writer_done(&out)};
}

/* The number that it replied; -1: an error. */
static int64_t txn_sum(struct reader *in)
{
    struct edit_answer answer = edit_take_answer(in);
    char text[32] = "";

    if (answer.text.size < sizeof(text) && answer.text.size > 0)
        memcpy(text, answer.text.data, answer.text.size);
    return text[0] == ':' ? strtoll(text + 1, NULL, 10) : -1;
}

/* One from here to there if the test holds, a hundred if not. */
static void txn_transfer(struct sim *sim, uint32_t index, struct writer *out)
{
    struct txn_client *client = &sim->txn->clients[index];
    uint32_t from = (uint32_t)prng_below(&sim->txn->rng, ACCOUNTS);
    uint32_t to = (from + 1 + (uint32_t)prng_below(&sim->txn->rng, ACCOUNTS - 1)) % ACCOUNTS;
    uint8_t rooms[4][ADD_ROOM];
    struct edit_step tested[] = {
        {.kind = EDIT_IF_TEXT, .text = slice_text(client->seen)}, txn_add(-1, rooms[0]), {0}};
    struct edit_step less[] = {txn_add(-100, rooms[1]), {0}};
    struct edit_step one[] = {txn_add(1, rooms[2]), {0}};
    struct edit_step more[] = {txn_add(100, rooms[3]), {0}};
    char key[16];

    client->about = from;
    (void)snprintf(key, sizeof(key), "account-%u", from);
    txn_part(out, key, tested, less);
    (void)snprintf(key, sizeof(key), "count-%u", index);
    txn_part(out, key, one, one);
    (void)snprintf(key, sizeof(key), "again-%u", index);
    txn_part(out, key, one, one);
    (void)snprintf(key, sizeof(key), "account-%u", to);
    txn_part(out, key, one, more);
}

static void txn_issue(struct sim *sim, uint32_t index, struct sim_node *peer)
{
    static const struct edit_step GET[] = {{.kind = EDIT_GET}, {0}};
    struct txn_client *client = &sim->txn->clients[index];
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};
    struct op *op = &request.request.op;
    uint8_t room[1024];
    struct writer out = writer_over(room, sizeof(room));
    char key[16];

    *op = (struct op){.kind = OP_UPDATE,
                      .kv.update = UPDATE_TXN,
                      .kv.is_multi_row = true,
                      .kv.returns_value = true,
                      .ns = slice_text(SIM_STRONG_SPACE),
                      .timeout_ms = (client->is_last ? LAST_S : 1) * SIM_WRITE_US / 1000u};
    if (index < MOVERS)
        txn_transfer(sim, index, &out);
    for (uint32_t i = 0; index == AUDITOR && i < ACCOUNTS; i++) {
        (void)snprintf(key, sizeof(key), "account-%u", i);
        txn_part(&out, key, GET, NULL);
    }
    if (index == READER) {
        if (!client->is_second) {
            client->about = (uint32_t)prng_below(&sim->txn->rng, MOVERS);
            client->least = sim->txn->clients[client->about].made;
        }
        (void)snprintf(key, sizeof(key), "%s-%u", client->is_second ? "again" : "count",
                       client->about);
        op->kind = OP_GET;
        op->kv.update = 0;
        op->kv.is_multi_row = false;
        op->key = slice_text(key);
    }
    ensure(!out.is_full);
    op->kv.body = writer_done(&out);
    client->ticket = request.request.ticket;
    client->node = peer->index;
    client->boot = peer->boot;
    sim_step(sim, peer, &request);
}

void sim_txn_act(struct sim *sim, uint32_t index)
{
    struct sim_node *peer;

    if (index >= SIM_SCRIPT_FIRST - SIM_TXN_FIRST) {
        sim_script_act(sim, index - (SIM_SCRIPT_FIRST - SIM_TXN_FIRST));
        return;
    }
    peer = sim_awake_peer(sim, &sim->txn->rng);
    if (index == READER_NOW)
        index = READER;
    else
        txn_later(sim, index, prng_between(&sim->txn->rng, THINK_US / 2, THINK_US * 2));
    if (sim->are_clients_on && !sim->txn->clients[index].ticket && peer)
        txn_issue(sim, index, peer);
}

/* --- judging */

static void txn_moved(struct sim *sim, uint32_t index, struct txn_reply *reply)
{
    struct txn_client *client = &sim->txn->clients[index];
    struct reader in = reader_over(txn_answer_take(reply));
    int64_t count;

    (void)snprintf(client->seen, sizeof(client->seen), "%lld", (long long)txn_sum(&in));
    in = reader_over(txn_answer_take(reply));
    count = txn_sum(&in);
    client->made++;
    if (count < client->made || count > client->made + client->unknown)
        sim_fail(sim, "J2: transfer %u of client %u is number %lld, %u are unknown", client->made,
                 index, (long long)count, client->unknown);
}

static void txn_audited(struct sim *sim, struct txn_reply *reply)
{
    int64_t sum = 0;

    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        struct reader in = reader_over(txn_answer_take(reply));
        struct edit_answer answer = edit_take_answer(&in);
        char text[24] = "";

        if (answer.kind == ANSWER_TEXT && answer.text.size < sizeof(text))
            memcpy(text, answer.text.data, answer.text.size);
        sum += strtoll(text, NULL, 10);
    }
    if (sum != 0)
        sim_fail(sim, "J1: the accounts hold %lld together", (long long)sum);
}

static void txn_counted(struct sim *sim, struct txn_client *client, const struct result *result)
{
    const struct txn_client *mover = &sim->txn->clients[client->about];
    char text[24] = "0";
    bool is_second = client->is_second;
    int64_t count;

    client->is_second = false;
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return;
    if (result->value_count > 0 && result->values[0].body.size < sizeof(text) &&
        !result->values[0].is_tombstone) {
        memcpy(text, result->values[0].body.data, result->values[0].body.size);
        text[result->values[0].body.size] = 0;
    }
    count = strtoll(text, NULL, 10);
    if (count < client->least || count > mover->made + mover->unknown + 1)
        sim_fail(sim, "J3: client %u made %lld transfers, %lld were told before", client->about,
                 (long long)count, (long long)client->least);
    if (is_second)
        return;
    client->is_second = true;
    client->least = count;
    txn_later(sim, READER_NOW, 1);
}

void sim_txn_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                   const struct result *result)
{
    sim_script_reply(sim, peer, asked, result);
    if (sim->txn && asked == sim->txn->bell[0])
        sim->txn->revision = result->status == STATUS_OK ? result->revision : 0;
    if (sim->txn && asked == sim->txn->bell[1])
        sim->txn->bell[1] = 0;
    for (uint32_t i = 0; sim->txn && i < CLIENTS; i++) {
        struct txn_client *client = &sim->txn->clients[i];
        struct txn_reply reply;

        if (client->ticket != asked || client->node != peer->index)
            continue;
        client->ticket = 0;
        if (sim->is_verbose)
            fprintf(stderr, "%10.6f transaction of client %u at peer-%u: status %d outcome %d\n",
                    (double)sim->now / 1e6, i, peer->index, (int)result->status,
                    (int)result->outcome);
        if (client->is_last && result->status != STATUS_OK)
            sim_fail(sim, "J4: client %u is told %d after heal", i, (int)result->status);
        if (i == READER)
            txn_counted(sim, client, result);
        else if (result->status != STATUS_OK)
            client->unknown += result->outcome != OUTCOME_NOT_STORED;
        else if (result->value_count == 0 || !txn_reply_open(result->values[0].body, &reply))
            sim_fail(sim, "J2: client %u is told nothing", i);
        else if (i == AUDITOR)
            txn_audited(sim, &reply);
        else
            txn_moved(sim, i, &reply);
    }
}

void sim_txn_lost(struct sim *sim, const struct sim_node *peer)
{
    sim_script_lost(sim, peer);
    for (uint32_t i = 0; sim->txn && i < CLIENTS; i++) {
        struct txn_client *client = &sim->txn->clients[i];

        if (!client->ticket || client->node != peer->index || client->boot != peer->boot)
            continue;
        client->ticket = 0;
        client->is_second = false;
        client->unknown++;
    }
}

/* Sends an op about the key "bell": number 0 changes it, number 1 waits until it has changed. */
static void bell_ask(struct sim *sim, uint32_t number, struct sim_node *peer)
{
    struct edit_step known[] = {{.kind = EDIT_IF_REVISION, .number = (int64_t)sim->txn->revision},
                                {0}};
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};
    uint8_t room[256];
    struct writer out = writer_over(room, sizeof(room));

    txn_part(&out, "bell", known, NULL);
    request.request.op = (struct op){.kind = number ? OP_UPDATE : OP_PUT,
                                     .kv.update = number ? UPDATE_TXN : 0,
                                     .kv.is_multi_row = number,
                                     .kv.returns_value = number,
                                     .wait_ms = number ? WAIT_MS : 0,
                                     .ns = slice_text(SIM_STRONG_SPACE),
                                     .key = slice_text(number ? "" : "bell"),
                                     .kv.body = number ? writer_done(&out) : slice_text("rings"),
                                     .timeout_ms = 3 * WAIT_MS};
    sim->txn->bell[number] = request.request.ticket;
    sim_step(sim, peer, &request);
}

/* Changes the key, and tells whether somebody who waits hears of it soon. */
static bool txn_ring(struct sim *sim, struct sim_node *const peers[2], bool has_listener,
                     void (*samples)(struct sim *sim, instant until))
{
    if (has_listener)
        bell_ask(sim, 1, peers[1]);
    samples(sim, sim->now + INSTANT_MS(200));
    if (has_listener && !sim->txn->bell[1])
        sim_fail(sim, "J5: who waits is told of news, and there are none");
    sim->txn->revision = 0;
    bell_ask(sim, 0, peers[0]);
    for (unsigned i = 0; i < 500 && !sim->txn->revision; i++)
        samples(sim, sim->now + INSTANT_MS(10));
    /* In the profile `all`, both peers may keep proposing for themselves. The waiter then polls. */
    samples(sim, sim->now + INSTANT_MS(strcmp(sim->plan.profile, "all") ? 100 : WAIT_MS / 4));
    return !sim->txn->revision || !sim->txn->bell[1];
}

/* The owner that knows who waits may not be needed for a change: then he hears of it later. */
static void txn_rings(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    struct sim_node *peers[2] = {NULL, NULL};
    bool is_heard = false;

    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].node)
            peers[peers[0] != NULL] = &sim->nodes[i];
    if (!peers[1])
        return;
    (void)txn_ring(sim, peers, false, samples);
    for (unsigned i = 0; i < 4 && !is_heard; i++) {
        is_heard = txn_ring(sim, peers, true, samples);
        while (sim->txn->bell[1])
            samples(sim, sim->now + INSTANT_MS(100));
    }
    if (!is_heard)
        sim_fail(sim, "J5: who waits does not hear of a change");
}

void sim_txn_final(struct sim *sim, void (*samples)(struct sim *sim, instant until))
{
    if (sim->txn && sim_fault_heal_clocks(sim))
        samples(sim, sim->now + INSTANT_S(10));
    for (uint32_t i = 0; sim->txn && i < CLIENTS && !sim->failure[0]; i++) {
        struct txn_client *client = &sim->txn->clients[i];
        uint32_t at = i % sim->node_count;

        while (!sim->nodes[at].node)
            at = (at + 1) % sim->node_count;
        client->is_last = i != READER; /* who has made nothing has no count */
        txn_issue(sim, i, &sim->nodes[at]);
        for (unsigned s = 0; client->ticket && s <= LAST_S; s++)
            samples(sim, sim->now + INSTANT_S(1));
        if (client->ticket)
            sim_fail(sim, "J4: peer-%u never answers client %u", at, i);
    }
    sim_script_final(sim, samples);
    if (sim->txn && !sim->failure[0])
        txn_rings(sim, samples);
}
