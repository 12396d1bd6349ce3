/* redis_value_test.c: a value stays taken apart between commands that are made together. */
#include "hash.h"
#include "prng.h"
#include "redis_call.h"

#define FILLER "................................................................"
#define COMMANDS 1500u
#define FORMS 12u

/* Commands of each type; # is a number, and some of them fail half way. */
static const char *const FORMS_OF[][FORMS] = {
    {"RPUSH k #" FILLER " #" FILLER, "LPUSH k #" FILLER " #", "RPUSH k #", "LPOP k", "RPOP k",
     "LSET k # #", "LINSERT k AFTER # #", "LREM k -1 #", "LINDEX k #", "LTRIM k 1 -1", "LLEN k",
     "RPUSH k # #" FILLER},
    {"SADD k #" FILLER " #", "SADD k #.#" FILLER, "SREM k #" FILLER " #", "SISMEMBER k #",
     "SCARD k", "LPUSH k #"},
    {"HSET k # #" FILLER " # #", "HSETNX k #.# " FILLER, "HDEL k # #", "HINCRBY k # #", "HGET k #",
     "HLEN k"},
    {"ZADD k # #" FILLER " # #", "ZADD k GT CH # #", "ZINCRBY k inf #", "ZINCRBY k -inf #",
     "ZREM k #", "ZPOPMAX k", "ZRANK k #", "ZREVRANGE k # #", "ZADD k # #.#" FILLER,
     "ZREMRANGEBYSCORE k # 3"},
    {"XADD k 1-* a #" FILLER, "XADD k MAXLEN 99# 1-* b #", "XGROUP CREATE k g 0 MKSTREAM",
     "XDEL k 1-#", "XCLAIM k g c# 0 1-# FORCE JUSTID", "XACK k g 1-#",
     "XAUTOCLAIM k g c# 0 1-# COUNT 2 JUSTID", "XGROUP DELCONSUMER k g c#", "XPENDING k g - + 2",
     "XGROUP CREATECONSUMER k g c#", "XLEN k"},
};

static const char *drawn(struct prng *prng, const char *const *forms)
{
    static char line[512];
    const char *form;
    size_t size = 0;

    while (!(form = forms[prng_below(prng, FORMS)]))
        continue;
    for (; *form; form++)
        if (*form == '#')
            size += (size_t)snprintf(line + size, 8, "%u", (unsigned)prng_below(prng, 100));
        else
            line[size++] = *form;
    line[size] = 0;
    return line;
}

/* The replies to all commands and what the value holds behind them, as a hash. */
static uint64_t made_in(unsigned together, unsigned type, uint32_t inline_max)
{
    static const char *const all[] = {"LRANGE k 0 -1", "SMEMBERS k", "HGETALL k",
                                      "ZRANGE k 0 -1 WITHSCORES", "XINFO STREAM k FULL COUNT 0"};
    const char *told;
    uint64_t sum = 0;
    struct prng prng;

    prng_init(&prng, type);
    call_new();
    call_pages(inline_max);
    for (unsigned i = 1; i <= COMMANDS; i++) {
        call_queue(drawn(&prng, FORMS_OF[type]));
        for (const char *at = i % together == 0 ? call_exec() : ""; *at; at++)
            sum = *at == ' ' ? sum : sum * 31 + (uint8_t)*at;
    }
    assert_int_equal(redis_has_chunks(call_row()), inline_max < UINT32_MAX);
    told = call(all[type]);
    assert_in_range(strlen(told), 8192, SIZE_MAX);
    return hash_xxh64(sum, told, strlen(told));
}

/* Wherever the entries lie: in the value, in parts of pages, or in whole ones. */
TEST(test_together_is_as_one_after_the_other)
{
    static const uint32_t insides[] = {UINT32_MAX, 4096, 0};
    static const unsigned togethers[] = {1, 10, 500};

    for (unsigned type = 0; type < sizeof FORMS_OF / sizeof FORMS_OF[0]; type++) {
        uint64_t alone = made_in(1, type, insides[0]);

        for (unsigned i = 1; i < 9; i++)
            assert_int_equal(made_in(togethers[i % 3], type, insides[i / 3]), alone);
    }
}

/* A MULTI of 40,000 pushes wrote the list 40,000 times, and its owner stood still for seconds. */
TEST(test_a_step_costs_what_it_changes)
{
    static const char *const forms[][FORMS] = {{"RPUSH k #"}, {"SADD k #.#.#", "SISMEMBER k #"}};

    for (unsigned type = 0; type < 2; type++) {
        struct prng prng;

        prng_init(&prng, 1);
        call_new();
        for (unsigned i = 0; i < 20000; i++)
            call_queue(drawn(&prng, forms[type]));
        (void)call_exec();
        assert_in_range(call_roomed, 1, 20000 * 200);
    }
}
