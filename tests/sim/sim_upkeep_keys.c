/* sim_upkeep_keys.c: the clients of the profile `upkeep`. Each key has one client, which numbers
 * its writes and sends one request at a time. The number is the value, or for a list the value of
 * the items that the write appends.
 *
 *   U8  a read returns the last acknowledged write, one with an unknown outcome, or one that was
 *       restored; never a refused write, and never half a transaction */
#include <stdio.h>
#include <stdlib.h>

#include "edit.h"
#include "redis.h"
#include "sim_upkeep.h"
#include "txn.h"

#define DIGITS 8u
#define VALUE_MAX 400u /* bytes; every list item has this size */
#define LIST_FIRST 30u /* items that make a new list large */
#define LIST_RANGE "-60"
#define TIMEOUT_MS 2000u
#define RETRY_US INSTANT_S(12) /* a few abandoned locks in a row take 3 s each */
#define LATE_US INSTANT_S(15)  /* a write with an unknown outcome takes effect within this time */
#define SKEW_MS 2500u          /* between the clocks of two peers */

static bool key_is(uint32_t key, uint32_t keys)
{
    return keys >> key & 1;
}

static uint64_t keys_time_ms(const struct sim *sim)
{
    return sim->now / 1000u + sim->skipped_ms;
}

struct slice upkeep_key_ns(uint32_t key)
{
    return slice_text(key_is(key, KEYS_PLAIN) ? UPKEEP_PLAIN : UPKEEP_STRONG);
}

struct slice upkeep_key_name(uint32_t key, uint32_t part, char name[16])
{
    const char *kind = key_is(key, KEYS_LISTS) ? "list" : key_is(key, KEYS_PAIRS) ? "pair" : "key";

    (void)snprintf(name, 16, "%s-%u%s", kind, key % 100, part ? "b" : "");
    return slice_text(name);
}

/* --- requests */

/* Values differ in size, so that some writes grow a row and others shrink it. */
static struct slice keys_value(uint32_t key, uint32_t number, char text[VALUE_MAX])
{
    memset(text, '.', VALUE_MAX);
    (void)snprintf(text, DIGITS + 1, "%08u", number % UPKEEP_WRITES_MAX);
    text[DIGITS] = '.';
    return slice_of(text, key_is(key, KEYS_LISTS) ? VALUE_MAX : DIGITS + number * 37 % 100);
}

static void keys_command(struct buffer *steps, const char *name, const char *first,
                         const char *second)
{
    struct slice args[] = {slice_text(name), slice_text("list"), slice_text(first ? first : ""),
                           slice_text(second ? second : "")};

    ensure(redis_step_put(steps, EDIT_CALL, false, args, second ? 4 : first ? 3 : 2));
}

/* Turns the request for a value into the commands for a list. */
static void keys_list_op(struct upkeep *upkeep, const struct upkeep_key *client, struct op *op,
                         struct buffer *steps)
{
    struct slice args[2 + LIST_FIRST] = {slice_text("rpush"), slice_text("list")};
    const struct upkeep_write *last = &client->writes[client->acked];
    bool is_new =
        last->is_delete || (last->expires_ms && !op->kv.ttl_ms) || prng_chance(&upkeep->rng, 1, 16);
    uint32_t count = is_new ? LIST_FIRST : (uint32_t)prng_between(&upkeep->rng, 1, 2);
    char ttl[24];

    (void)snprintf(ttl, sizeof(ttl), "%llu", (unsigned long long)op->kv.ttl_ms);
    for (uint32_t i = 0; i < count; i++)
        args[2 + i] = op->kv.body;
    if (op->kind == OP_GET) {
        keys_command(steps, "lrange", "0", "-1");
    } else if (op->kind == OP_DELETE) {
        keys_command(steps, "del", NULL, NULL);
    } else {
        ensure(redis_step_put(steps, EDIT_CALL, false, args, 2 + count));
        keys_command(steps, "ltrim", LIST_RANGE, "-1");
        keys_command(steps, op->kv.ttl_ms ? "pexpire" : "persist", op->kv.ttl_ms ? ttl : NULL,
                     NULL);
    }
    *op = (struct op){.kind = OP_UPDATE,
                      .kv.update = UPDATE_EDIT,
                      .kv.returns_value = true,
                      .ns = op->ns,
                      .key = op->key,
                      .kv.body = slice_of(steps->data, steps->size)};
}

/* Turns the request for a value into a transaction that does the same to both keys of a pair. */
static void keys_pair_op(uint32_t key, struct op *op, struct writer *out)
{
    uint8_t bytes[EDIT_STEP_SIZE + VALUE_MAX];
    struct writer steps = writer_over(bytes, sizeof(bytes));
    enum edit_kind kind = op->kind == OP_GET   ? EDIT_GET
                          : op->kind == OP_PUT ? EDIT_SET
                                               : EDIT_DELETE;
    char name[16];

    edit_put(&steps, &(struct edit_step){.kind = kind, .text = op->kv.body});
    for (uint32_t part = 0; part < 2; part++)
        txn_part_put(out, &(struct txn_part){.ns = op->ns,
                                             .key = upkeep_key_name(key, part, name),
                                             .type = UPDATE_EDIT,
                                             .then = writer_done(&steps)});
    ensure(!out->is_full);
    *op = (struct op){.kind = OP_UPDATE,
                      .kv.update = UPDATE_TXN,
                      .kv.is_multi_row = true,
                      .kv.returns_value = true,
                      .ns = op->ns,
                      .kv.body = writer_done(out)};
}

/* Adds a write or a delete to the history of the key and fills in the request for it. */
static void keys_write_op(struct sim *sim, uint32_t key, struct op *op, char text[VALUE_MAX])
{
    struct upkeep *upkeep = sim->state;
    struct upkeep_key *client = &upkeep->keys[key];
    bool is_delete = client->action == ACTION_DELETE ||
                     (client->action == ACTION_EXPIRE && key_is(key, KEYS_PAIRS));

    ensure(++client->count < UPKEEP_WRITES_MAX);
    op->kind = is_delete ? OP_DELETE : OP_PUT;
    if (!is_delete)
        op->kv.body = keys_value(key, client->count, text);
    if (!is_delete && client->action == ACTION_EXPIRE)
        op->kv.ttl_ms = 1000;
    else if (!is_delete && key_is(key, KEYS_MORTAL))
        op->kv.ttl_ms = prng_chance(&upkeep->rng, 1, 2) ? 1000 : 3 * UPKEEP_HOUR_MS;
    client->writes[client->count] =
        (struct upkeep_write){.state = WRITE_OPEN,
                              .is_delete = is_delete,
                              .begun = sim->now,
                              .expires_ms = op->kv.ttl_ms ? keys_time_ms(sim) + op->kv.ttl_ms : 0};
}

static void keys_send(struct sim *sim, uint32_t key, enum upkeep_action action,
                      struct sim_node *peer)
{
    struct upkeep *upkeep = sim->state;
    struct upkeep_key *client = &upkeep->keys[key];
    struct event request = {.kind = EVENT_REQUEST, .request = {.ticket = ++sim->tickets}};
    struct op *op = &request.request.op;
    char name[16], text[VALUE_MAX];
    uint8_t parts[4 * VALUE_MAX];
    struct writer out = writer_over(parts, sizeof(parts));
    struct buffer steps;

    client->ticket = request.request.ticket;
    client->node = peer->index;
    client->action = action;
    *op = (struct op){.kind = OP_GET,
                      .consistency = upkeep->is_thorough && key_is(key, KEYS_PLAIN)
                                         ? CONSISTENCY_ALL
                                         : CONSISTENCY_QUORUM,
                      .kv.has_siblings = action == ACTION_READ,
                      .ns = upkeep_key_ns(key),
                      .key = upkeep_key_name(key, 0, name)};
    if (action != ACTION_READ)
        keys_write_op(sim, key, op, text);
    buffer_init(&steps, 2 * LIST_FIRST * VALUE_MAX);
    if (key_is(key, KEYS_LISTS))
        keys_list_op(upkeep, client, op, &steps);
    if (key_is(key, KEYS_PAIRS))
        keys_pair_op(key, op, &out);
    op->timeout_ms = TIMEOUT_MS;
    sim_step(sim, peer, &request);
    buffer_close(&steps);
}

static void keys_later(struct sim *sim, uint32_t key)
{
    struct upkeep *upkeep = sim->state;
    uint64_t think_us = upkeep->think_us / (key_is(key, KEYS_LISTS) ? 2 : 1);

    sim_after(sim, prng_between(&upkeep->rng, 1, 2 * think_us), SIM_PROFILE, SLICE_NONE)->node =
        key;
}

void upkeep_keys_start(struct sim *sim)
{
    struct upkeep *upkeep = sim->state;

    for (uint32_t key = 0; key < UPKEEP_KEYS; key++) {
        upkeep->keys[key].writes[0] = (struct upkeep_write){WRITE_ACKED, .is_delete = true};
        keys_later(sim, key);
    }
}

void upkeep_keys_act(struct sim *sim, const struct sim_event *event)
{
    struct upkeep *upkeep = sim->state;
    uint32_t key = event->node;
    struct sim_node *peer = sim_awake_peer(sim, &upkeep->rng);
    uint64_t draw = prng_below(&upkeep->rng, key_is(key, KEYS_LISTS) ? 32 : 8);

    keys_later(sim, key);
    if (peer && !upkeep->keys[key].ticket && !key_is(key, upkeep->held))
        keys_send(sim, key,
                  draw == 0       ? ACTION_DELETE
                  : draw % 4 == 1 ? ACTION_READ
                                  : ACTION_WRITE,
                  peer);
}

uint32_t upkeep_keys_do(struct sim *sim, enum upkeep_action action, uint32_t keys)
{
    struct upkeep *upkeep = sim->state;
    uint32_t held = upkeep->held, sent = 0, busy = 0;
    instant end = sim->now + RETRY_US, next[UPKEEP_KEYS] = {0};

    upkeep->held |= keys;
    while (keys && !sim->failure[0] && (sim->now < end || busy)) {
        busy = 0;
        for (uint32_t key = 0; key < UPKEEP_KEYS; key++) {
            const struct upkeep_key *client = &upkeep->keys[key];

            if (!client->ticket && key_is(key, sent) && client->status == STATUS_OK)
                keys &= ~(1u << key);
            if (!client->ticket && key_is(key, keys) && sim->now < end && sim->now >= next[key]) {
                sent |= 1u << key;
                next[key] = sim->now + INSTANT_MS(500);
                keys_send(sim, key, action, upkeep_entry(sim));
            }
            busy += client->ticket && key_is(key, keys);
        }
        upkeep_wait(sim, INSTANT_MS(20));
        if (sim->now > end + RETRY_US)
            sim_fail(sim, "LIVE: a request was never answered");
    }
    upkeep->held = held;
    return keys;
}

/* --- replies */

/* Returns whether the last acknowledged write, or one that may have followed it, left no value. */
static bool keys_may_be_absent(const struct sim *sim, const struct upkeep_key *client)
{
    for (uint32_t n = 0; n <= client->count; n++) {
        const struct upkeep_write *write = &client->writes[n];
        bool is_late = write->state == WRITE_UNKNOWN &&
                       write->begun + LATE_US >= client->writes[client->acked].begun;

        if ((n == client->acked || is_late) &&
            (write->is_delete ||
             (write->expires_ms && write->expires_ms <= keys_time_ms(sim) + SKEW_MS)))
            return true;
    }
    return false;
}

/* Returns the number of the write that a value comes from, which must not have been refused. */
static uint32_t keys_number(struct sim *sim, uint32_t key, struct slice value)
{
    const struct upkeep_key *client = &((struct upkeep *)sim->state)->keys[key];
    char text[VALUE_MAX] = "";
    uint32_t number;

    if (value.size >= DIGITS)
        memcpy(text, value.data, DIGITS);
    number = (uint32_t)strtoul(text, NULL, 10);
    if (number == 0 || number > client->count ||
        !slice_equal(value, keys_value(key, number, text))) {
        sim_fail(sim, "U8: key %u has a value of %zu bytes that was never written", key,
                 value.size);
        return 0;
    }
    if (client->writes[number].state == WRITE_REFUSED)
        sim_fail(sim, "U8: key %u has the value of write %u, which was refused", key, number);
    return number;
}

/* Returns the number of the last item in the reply to LRANGE. */
static uint32_t keys_list_read(struct sim *sim, uint32_t key, struct slice answers)
{
    struct reader steps = reader_over(answers), in = reader_over(edit_take_answer(&steps).text);
    uint32_t number = 0;

    if (read_u8(&in) != '*')
        sim_fail(sim, "U8: the reply to LRANGE of key %u is not an array", key);
    while (reader_left(&in) > 0 && read_u8(&in) != '\n')
        continue;
    while (reader_left(&in) > 0 && !in.is_bad) {
        while (reader_left(&in) > 0 && read_u8(&in) != '\n')
            continue;
        number = keys_number(sim, key, read_slice(&in, VALUE_MAX));
        (void)read_slice(&in, 2);
    }
    return number;
}

/* A backup is not a snapshot, so after a restore the two keys may differ. */
static uint32_t keys_pair_read(struct sim *sim, uint32_t key, struct slice bytes)
{
    const struct upkeep_key *client = &((struct upkeep *)sim->state)->keys[key];
    uint32_t numbers[2];
    struct txn_reply reply;

    ensure(txn_reply_open(bytes, &reply));
    for (uint32_t part = 0; part < 2; part++) {
        struct reader in = reader_over(txn_answer_take(&reply));
        struct edit_answer answer = edit_take_answer(&in);

        numbers[part] = answer.kind == ANSWER_TEXT ? keys_number(sim, key, answer.text) : 0;
    }
    if (numbers[0] != numbers[1] &&
        (numbers[0] > client->archived || numbers[1] > client->archived))
        sim_fail(sim, "U8: the keys of pair %u have the values of writes %u and %u", key,
                 numbers[0], numbers[1]);
    return numbers[0] < numbers[1] ? numbers[0] : numbers[1];
}

/* A write without a context at a replica that lags behind leaves the previous value as a sibling,
 * which outlives it if it expires. A delete reads first and removes both. */
static bool keys_may_be_sibling(const struct upkeep_key *client, uint32_t number)
{
    for (uint32_t n = number; n <= client->acked; n++)
        if (client->writes[n].state == WRITE_ACKED && client->writes[n].is_delete)
            return false;
    return true;
}

static void keys_read(struct sim *sim, uint32_t key, const struct result *result)
{
    struct upkeep_key *client = &((struct upkeep *)sim->state)->keys[key];
    uint32_t seen = 0;
    bool is_possible;

    for (uint32_t i = 0; result->status == STATUS_OK && i < result->value_count; i++) {
        struct slice body = result->values[i].body;
        uint32_t number = key_is(key, KEYS_LISTS)          ? keys_list_read(sim, key, body)
                          : key_is(key, KEYS_PAIRS)        ? keys_pair_read(sim, key, body)
                          : result->values[i].is_tombstone ? 0
                                                           : keys_number(sim, key, body);

        seen = number > seen ? number : seen;
    }
    client->seen = seen;
    if (seen == client->acked || (seen > 0 && client->writes[seen].state == WRITE_UNKNOWN))
        return;
    is_possible =
        seen <= client->archived || (key_is(key, KEYS_PLAIN) && keys_may_be_sibling(client, seen));
    if (!is_possible || !keys_may_be_absent(sim, client))
        sim_fail(sim, "U8: key %u has the value of write %u (0: none), but %u was acknowledged",
                 key, seen, client->acked);
}

void upkeep_keys_reply(struct sim *sim, ticket asked, const struct result *result)
{
    struct upkeep *upkeep = sim->state;

    for (uint32_t key = 0; key < UPKEEP_KEYS; key++) {
        struct upkeep_key *client = &upkeep->keys[key];
        struct upkeep_write *write = &client->writes[client->count];

        if (client->ticket != asked)
            continue;
        client->ticket = 0;
        client->status = result->status == STATUS_MISSING ? STATUS_OK : result->status;
        if (sim->is_verbose)
            fprintf(stderr, "%10.6f key %u at peer-%u: action %d, write %u: %s, outcome %d\n",
                    (double)sim->now / 1e6, key, client->node, (int)client->action, client->count,
                    status_text(result->status), (int)result->outcome);
        if (client->action == ACTION_READ && client->status == STATUS_OK) {
            sim->reads++;
            keys_read(sim, key, result);
        } else if (client->action != ACTION_READ && client->status == STATUS_OK) {
            sim->acked++;
            write->state = WRITE_ACKED;
            client->acked = client->count;
        } else if (client->action != ACTION_READ) {
            write->state = result->outcome == OUTCOME_NOT_STORED ? WRITE_REFUSED : WRITE_UNKNOWN;
            sim->refused += write->state == WRITE_REFUSED;
            sim->unknown += write->state == WRITE_UNKNOWN;
        }
    }
}

void upkeep_keys_lost(struct sim *sim, const struct sim_node *peer)
{
    struct upkeep *upkeep = sim->state;

    for (uint32_t key = 0; key < UPKEEP_KEYS; key++)
        if (upkeep->keys[key].ticket && upkeep->keys[key].node == peer->index)
            upkeep_keys_reply(
                sim, upkeep->keys[key].ticket,
                &(struct result){.status = STATUS_CLOSED, .outcome = OUTCOME_UNKNOWN});
}
