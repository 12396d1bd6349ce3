/* sim_edge_move.c: Redis clients that move counters between databases with MOVE, which is a
 * transaction over two namespaces. Others increment a counter with a script, where they find it.
 *
 *   F28 each counter ends in exactly one database, and has every acknowledged increment once */
#include "sim_edge.h"

#define COUNTERS 3u
#define MOVE_SCRIPT                                                                                \
    "if\tredis.call('EXISTS',KEYS[1])==1\tthen\treturn\tredis.call('INCR',KEYS[1])end\treturn\t0"

static const unsigned DATABASES[] = {0, 8, 9}; /* FRONT_NS and FRONT_MOVE_NS */

struct move_state {
    /* A creation that has failed may happen later, so its key is not used again. */
    uint32_t names[COUNTERS];
    bool is_created[COUNTERS], is_creating[COUNTERS];
    uint32_t acked[COUNTERS], unknown[COUNTERS];
};

static void move_on_create(struct front_client *client, uint32_t counter,
                           const struct front_reply *reply)
{
    struct move_state *move = client->state;

    move->is_created[counter] = reply->outcome == FRONT_DONE;
    move->is_creating[counter] = false;
    move->names[counter] += !move->is_created[counter];
}

static void move_on_move(struct front_client *client, uint32_t counter,
                         const struct front_reply *reply)
{
    (void)counter;
    client->successes += reply->outcome == FRONT_DONE && front_number(reply->value) == 1;
}

static void move_on_increment(struct front_client *client, uint32_t counter,
                              const struct front_reply *reply)
{
    struct move_state *move = client->state;

    move->acked[counter] += reply->outcome == FRONT_DONE && front_number(reply->value) > 0;
    move->unknown[counter] += reply->outcome == FRONT_UNKNOWN;
}

static void move_next(struct front_client *client)
{
    struct move_state *move = client->state;
    struct prng *rng = &client->front->rng;
    uint32_t counter = (uint32_t)prng_below(rng, COUNTERS), name = move->names[counter];
    uint64_t from = prng_below(rng, FRONT_COUNT(DATABASES));
    uint64_t to =
        (from + prng_between(rng, 1, FRONT_COUNT(DATABASES) - 1)) % FRONT_COUNT(DATABASES);

    if (move->is_creating[counter])
        return;
    front_resp(client, FRONT_IGNORE, "SELECT %u", DATABASES[from]);
    if (!move->is_created[counter]) {
        move->is_creating[counter] = true;
        front_resp(client, FRONT_ON(move_on_create, counter), "SET moved%u.%u 1", counter, name);
    } else if (prng_chance(rng, 1, 2)) {
        front_resp(client, FRONT_ON(move_on_move, counter), "MOVE moved%u.%u %u", counter, name,
                   DATABASES[to]);
    } else {
        front_resp(client, FRONT_ON(move_on_increment, counter),
                   "EVAL " MOVE_SCRIPT " 1 moved%u.%u", counter, name);
    }
}

static void move_ask_final(struct front_client *client, uint32_t tag)
{
    const struct move_state *move = client->state;

    front_resp(client, FRONT_IGNORE, "SELECT %u", DATABASES[tag / COUNTERS]);
    front_resp(client, FRONT_ON(front_keep, 0), "GET moved%u.%u", tag % COUNTERS,
               move->names[tag % COUNTERS]);
}

static void move_audit(struct front_client *client)
{
    const struct move_state *move = client->state;

    for (uint32_t counter = 0; counter < COUNTERS; counter++) {
        uint32_t copies = 0, acked = move->acked[counter];
        int64_t increments = 0;

        if (!move->is_created[counter])
            continue;
        for (uint32_t db = 0; db < FRONT_COUNT(DATABASES); db++) {
            const struct front_reply *reply =
                front_await(client, move_ask_final, db * COUNTERS + counter);

            if (reply && !json_is_null(reply->value)) {
                copies++;
                increments = front_number(reply->value) - 1;
            }
        }
        if (copies != 1 || increments < acked || increments > acked + move->unknown[counter])
            sim_fail(client->front->sim,
                     "F28: counter %u is in %u databases, with %lld of %u acknowledged increments",
                     counter, copies, (long long)increments, acked);
    }
}

const struct front_workload FRONT_MOVE = {"move", FRONT_RESP, sizeof(struct move_state), move_next,
                                          move_audit};
