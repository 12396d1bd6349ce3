/* redis_compose_set.c: commands on several sets or sorted sets. redis_compose_join.c computes
 * unions, intersections and differences. */
#include "redis_job.h"

void compose_smove(struct compose *c)
{
    struct slice from = c->args[1], to = c->args[2], member = c->args[3];
    bool is_same = slice_equal(from, to);
    int64_t found = PART(c, is_same ? "sismember" : "srem", from, member).number;

    if (!is_same && found)
        PART(c, "sadd", to, member);
    else if (!is_same && PART(c, "exists", from).number == 1)
        PART(c, "scard", to); /* fails if it has another type */
    reply_number(&c->out, found);
}

/* SUNION, SINTER, SDIFF and their STORE forms. */
void compose_sets(struct compose *c)
{
    uint32_t first = 1u + c->call->command->writes;

    compose_join(c, first, c->count - first);
}

/* ZUNION, ZINTER, ZDIFF, their STORE forms, and ZINTERCARD. */
void compose_zsets(struct compose *c)
{
    uint32_t first = 2u + c->call->command->writes;
    int64_t keys;

    if (!redis_integer(c->args[first - 1], &keys))
        (void)compose_fail(c, REPLY_NO_INTEGER);
    else if (keys < 1)
        (void)compose_fail(c, "ERR at least 1 input key is needed for '%s' command",
                           c->call->command->name);
    else if (keys > c->count - first)
        (void)compose_fail(c, REPLY_SYNTAX);
    else
        compose_join(c, first, (uint32_t)keys);
}

static bool sintercard_read(struct compose *c, int64_t *keys)
{
    int64_t limit;

    if (!redis_integer(c->args[1], keys) || *keys < 1)
        return compose_fail(c, "ERR numkeys should be greater than 0");
    if (*keys > c->count - 2)
        return compose_fail(c, "ERR Number of keys can't be greater than number of args");
    for (uint32_t i = 2 + (uint32_t)*keys; i < c->count; i += 2) {
        if (!redis_word(c->args[i], "limit") || i + 1 == c->count)
            return compose_fail(c, REPLY_SYNTAX);
        if (!redis_integer(c->args[i + 1], &limit) || limit < 0)
            return compose_fail(c, "ERR LIMIT can't be negative");
    }
    return true;
}

void compose_sintercard(struct compose *c)
{
    int64_t keys;

    if (sintercard_read(c, &keys))
        compose_join(c, 2, (uint32_t)keys);
}

/* Runs the collected part, whose key is args[from_at], and stores its selection as a sorted set. */
static void range_store(struct compose *c, uint32_t from_at, uint32_t key_at)
{
    buffer_auto selection = {};

    if (compose_select(c, from_at, key_at))
        compose_finish_into(c, &selection);
    compose_store(c, key_at, REDIS_ZSET, &selection);
}

/* ZRANGESTORE and GEOSEARCHSTORE. */
void compose_range_store(struct compose *c)
{
    compose_begin(c, compose_is(c, "zrangestore") ? "zranged" : "geosearchof", c->args[2]);
    compose_add_args(c, 3, c->count);
    range_store(c, 2, 1);
}

/* GEORADIUS and GEORADIUSBYMEMBER. */
void compose_georadius(struct compose *c)
{
    bool has_point = compose_is(c, "georadius");
    uint32_t store_at = 0;

    compose_begin(c, has_point ? "georadiusof" : "georadiusbymemberof", c->args[1]);
    for (uint32_t i = 2; i < c->count; i++)
        if (i > 4u + has_point && i + 1 < c->count &&
            (redis_word(c->args[i], "store") || redis_word(c->args[i], "storedist")))
            store_at = i++;
        else
            compose_add(c, c->args[i]);
    if (store_at == 0) {
        compose_begin(c, has_point ? "georadius_ro" : "georadiusbymember_ro", c->args[1]);
        compose_add_args(c, 2, c->count);
        compose_forward(c);
        return;
    }
    if (redis_word(c->args[store_at], "storedist"))
        compose_add(c, c->args[store_at]);
    range_store(c, 1, store_at + 1);
}
