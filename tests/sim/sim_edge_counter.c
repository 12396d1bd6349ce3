/* sim_edge_counter.c: Redis clients that increment counters in an eventual namespace. Two counters,
 * a key and a field of a hash, generate ids. Two clients drain a third one with GETDEL. All
 * clients also claim members of a set with SADD, and race to remove tokens.
 *
 *   F21 an increment's reply includes all increments that were acknowledged before it was sent, and
 *       no two replies are equal; draining neither loses nor doubles an increment; likewise, only
 *       one SADD reports a member as new; at most one removal counts a token, and without
 *       faults exactly one; a removed token never returns, even if EXPIRE raced with the removal */
#include "sim_edge.h"

#define COUNTER_SELECT "SELECT counters"

enum counter_kind { COUNTER_KEY, COUNTER_FIELD, COUNTER_DRAINED, COUNTER_KINDS };

static const char *const counter_increments[COUNTER_KINDS] = {"INCR id", "HINCRBY ids f 1",
                                                              "INCR hits"};

/* A token is a member, a field, a string or a whole set. Each has a number. */
static const struct {
    const char *create, *with, *remove, *exists;
} counter_tokens[] = {{"SADD tokens ", "", "SREM tokens ", "SISMEMBER tokens "},
                      {"HSET fields ", " x", "HDEL fields ", "HEXISTS fields "},
                      {"SET string", " x", "DEL string", "EXISTS string"},
                      {"SADD set", " a b c", "DEL set", "SCARD set"},
                      {"SADD single", " a", "DEL single", "SCARD single"},
                      {"SET short", " 1", NULL, "GET short"}};
#define TOKEN_FIELD 1  /* the field is a counter first, so that it has two rows */
#define TOKEN_STRING 2 /* some clients extend its TTL instead */
#define TOKEN_SINGLE 4 /* some clients remove its only member instead */
#define TOKEN_SHORT 5  /* one client overwrites it with a 0 that expires at once */
#define TOKEN_KINDS (sizeof(counter_tokens) / sizeof(counter_tokens[0]))

struct counter {
    uint32_t possible, acknowledged; /* increments that were not refused; that have succeeded */
    bool was_returned[FRONT_IDS_MAX];
};

struct counter_state {
    struct counter counters[COUNTER_KINDS];
    uint32_t member;               /* the next one to claim */
    bool was_added[FRONT_IDS_MAX]; /* a SADD has returned 1 */
    uint32_t tokens_sent, tokens;  /* being created or created; the latest that exists */
    struct {
        uint32_t open, counted; /* removals without a reply; with the reply 1 */
        bool is_done;           /* one of them has succeeded */
        bool may_return;        /* an increment with an unknown outcome has created the token too */
    } removals[FRONT_IDS_MAX];
    int64_t drained;
    bool is_drain_unknown; /* a GETDEL may have removed an amount that no client has seen */
};

/* The tag holds the kind of counter, and its acknowledged increments when the request was sent. */
static void counter_on_increment(struct front_client *client, uint32_t tag,
                                 const struct front_reply *reply)
{
    struct counter *counter =
        &((struct counter_state *)client->state)->counters[tag % COUNTER_KINDS];
    struct sim *sim = client->front->sim;
    long long value = front_number(reply->value);

    counter->possible -= reply->outcome == FRONT_REFUSED;
    if (reply->outcome != FRONT_DONE)
        return;
    counter->acknowledged++;
    client->successes++;
    if (tag % COUNTER_KINDS == COUNTER_DRAINED)
        return;
    if (value <= tag / COUNTER_KINDS || value > counter->possible)
        sim_fail(sim, "F21: an increment returns %lld, expected %u to %u", value,
                 tag / COUNTER_KINDS + 1, counter->possible);
    else if (counter->was_returned[value])
        sim_fail(sim, "F21: two increments return %lld", value);
    else
        counter->was_returned[value] = true;
}

static void counter_on_drain(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    struct counter_state *state = client->state;

    (void)tag;
    state->is_drain_unknown |= reply->outcome == FRONT_UNKNOWN;
    state->drained += front_number(reply->value);
    /* GETDEL is refused while the counter keeps changing, which F12 does not count. */
    client->front->errors -= reply->outcome == FRONT_REFUSED && reply->value;
}

static void counter_on_claim(struct front_client *client, uint32_t member,
                             const struct front_reply *reply)
{
    struct counter_state *state = client->state;
    struct sim *sim = client->front->sim;

    if (reply->outcome != FRONT_DONE)
        return;
    state->member += member == state->member;
    if (front_number(reply->value) == 0)
        return;
    if (state->was_added[member])
        sim_fail(sim, "F21: two SADD commands report member %u as new", member);
    state->was_added[member] = true;
}

static void counter_claim(struct front_client *client)
{
    const struct counter_state *state = client->state;
    uint32_t member = state->member - (state->member > 0 && prng_below(&client->front->rng, 2));

    ensure(member < FRONT_IDS_MAX);
    front_resp(client, FRONT_ON(counter_on_claim, member), "SADD claims %u", member);
}

static void counter_on_token(struct front_client *client, uint32_t token,
                             const struct front_reply *reply)
{
    if (reply->outcome == FRONT_DONE)
        ((struct counter_state *)client->state)->tokens = token;
}

static void counter_on_token_increment(struct front_client *client, uint32_t token,
                                       const struct front_reply *reply)
{
    struct counter_state *state = client->state;

    state->removals[token].may_return = reply->outcome == FRONT_UNKNOWN;
}

static void counter_on_removal(struct front_client *client, uint32_t token,
                               const struct front_reply *reply)
{
    struct counter_state *state = client->state;
    struct sim *sim = client->front->sim;

    if (reply->outcome != FRONT_DONE || state->removals[token].may_return)
        return;
    state->removals[token].is_done = true;
    state->removals[token].counted += (uint32_t)front_number(reply->value);
    state->removals[token].open--;
    if (state->removals[token].counted > 1 ||
        (sim->plan.is_calm && state->removals[token].open + state->removals[token].counted == 0))
        sim_fail(sim, "F21: %u removals count token %u", state->removals[token].counted, token);
}

static void counter_on_overwrite(struct front_client *client, uint32_t token,
                                 const struct front_reply *reply)
{
    struct counter_state *state = client->state;

    state->removals[token].is_done = reply->outcome == FRONT_DONE;
}

static void counter_take_token(struct front_client *client)
{
    struct counter_state *state = client->state;
    uint32_t token = state->tokens;

    if (token % TOKEN_KINDS == TOKEN_STRING && client->rank % 3 > 0) {
        front_resp(client, FRONT_IGNORE, "EXPIRE string%u 1000000", token);
    } else if (token % TOKEN_KINDS == TOKEN_SHORT) {
        if (state->removals[token].open++ == 0)
            front_resp(client, FRONT_ON(counter_on_overwrite, token), "SET short%u 0 PX 1", token);
    } else if (token > 0) {
        state->removals[token].open++;
        if (token % TOKEN_KINDS == TOKEN_SINGLE && client->rank % 2)
            front_resp(client, FRONT_ON(counter_on_removal, token), "SREM single%u a", token);
        else
            front_resp(client, FRONT_ON(counter_on_removal, token), "%s%u",
                       counter_tokens[token % TOKEN_KINDS].remove, token);
    }
    if (client->rank != 0)
        return;
    token = ++state->tokens_sent;
    ensure(token < FRONT_IDS_MAX);
    if (token % TOKEN_KINDS == TOKEN_FIELD)
        front_resp(client, FRONT_ON(counter_on_token_increment, token), "HINCRBY fields %u 1",
                   token);
    front_resp(client, FRONT_ON(counter_on_token, token), "%s%u%s",
               counter_tokens[token % TOKEN_KINDS].create, token,
               counter_tokens[token % TOKEN_KINDS].with);
}

static void counter_next(struct front_client *client)
{
    uint32_t kind = (uint32_t)prng_below(&client->front->rng, COUNTER_KINDS);
    struct counter *counter = &((struct counter_state *)client->state)->counters[kind];

    front_resp(client, FRONT_IGNORE, COUNTER_SELECT);
    counter_take_token(client);
    if (client->rank < 2 && kind == COUNTER_DRAINED) {
        front_resp(client, FRONT_ON(counter_on_drain, 0), "GETDEL hits");
        return;
    }
    if (kind == COUNTER_KEY)
        counter_claim(client);
    for (uint64_t i = prng_between(&client->front->rng, 1, 2); i > 0; i--) {
        counter->possible++;
        ensure(counter->possible < FRONT_IDS_MAX);
        front_resp(client,
                   FRONT_ON(counter_on_increment, counter->acknowledged * COUNTER_KINDS + kind),
                   "%s", counter_increments[kind]);
    }
}

static void counter_ask_final(struct front_client *client, uint32_t tag)
{
    front_resp(client, FRONT_IGNORE, COUNTER_SELECT);
    front_resp(client, FRONT_ON(front_keep, tag), "GET hits");
}

static void counter_ask_token(struct front_client *client, uint32_t token)
{
    front_resp(client, FRONT_IGNORE, COUNTER_SELECT);
    front_resp(client, FRONT_ON(front_keep, token), "%s%u",
               counter_tokens[token % TOKEN_KINDS].exists, token);
}

static void counter_audit(struct front_client *client)
{
    const struct counter_state *state = client->state;
    const struct counter *hits = &state->counters[COUNTER_DRAINED];
    const struct front_reply *reply = front_await(client, counter_ask_final, 0);
    long long sum = reply ? state->drained + front_number(reply->value) : 0;

    if (reply && (sum > hits->possible || (sum < hits->acknowledged && !state->is_drain_unknown)))
        sim_fail(client->front->sim, "F21: %lld increments were drained or left, expected %u to %u",
                 sum, hits->acknowledged, hits->possible);
    for (uint32_t token = 1; reply && token <= state->tokens_sent; token++) {
        if (state->removals[token].is_done &&
            (reply = front_await(client, counter_ask_token, token)) && front_number(reply->value))
            sim_fail(client->front->sim, "F21: token %u exists after its removal", token);
    }
}

const struct front_workload FRONT_COUNTER = {"counter", FRONT_RESP, sizeof(struct counter_state),
                                             counter_next, counter_audit};
