/* redis_long_string_test.c: a string in pieces answers every command like a plain one. */
#include <stdio.h>

#include "hash.h"
#include "prng.h"
#include "redis_call.h"

#define COMMANDS 1500u

/* Returns an offset that is often next to the border of a piece, or to its 128th byte. */
static long random_offset(struct prng *rng)
{
    long offset = (long)prng_below(rng, 70) * 128;

    return offset + (long)(prng_chance(rng, 1, 2) ? prng_below(rng, 4) : prng_below(rng, 128)) - 2;
}

static const char *random_command(struct prng *rng)
{
    static const char *const others[] = {
        "GET k",  "STRLEN k",    "TYPE k",          "BITCOUNT k",     "BITPOS k 0",   "BITPOS k 1",
        "INCR k", "PFADD k a",   "LPUSH k a",       "SETNX k a",      "EXPIRE k 100", "TTL k",
        "DUMP k", "DELIFEQ k a", "GETEX k PERSIST", "INCRBYFLOAT k 1"};
    static char line[4000], text[3000];
    long a = random_offset(rng), b = random_offset(rng) * (prng_chance(rng, 1, 4) ? -1 : 1);
    long bit = 8 * a + (long)prng_below(rng, 8);
    int size = 1 + (int)prng_below(rng, prng_chance(rng, 1, 4) ? sizeof text - 1 : 130);

    for (int i = 0; i < size; i++)
        text[i] = (char)('a' + prng_below(rng, 26));
    text[size] = 0;
#define FORMAT(...) (snprintf(line, sizeof line, __VA_ARGS__) > 0 ? line : NULL)
    switch (prng_below(rng, 12)) {
    case 0:
        return FORMAT("APPEND k %s", text);
    case 1:
        return FORMAT("SETRANGE k %ld %s", a, text);
    case 2:
        return FORMAT("GETRANGE k %ld %ld", a, b);
    case 3:
        return FORMAT("SETBIT k %ld %d", bit, size % 2);
    case 4:
        return FORMAT("GETBIT k %ld", bit);
    case 5:
        return FORMAT("BITCOUNT k %ld %ld %s", size % 2 ? bit : a, b, size % 2 ? "BIT" : "BYTE");
    case 6:
        return FORMAT("BITPOS k %d %ld", size % 2, b);
    case 7:
        return FORMAT("BITFIELD k INCRBY i64 %ld %ld GET u13 %ld SET u5 #%ld 9", bit, b, bit, a);
    case 8:
        return size % 3 ? FORMAT("GETSET k %s", text) : size % 2 ? "GETDEL k" : "GET k";
    default:
        return others[prng_below(rng, sizeof others / sizeof *others)];
    }
}

TEST(test_random_commands_get_the_replies_of_a_plain_string)
{
    static uint64_t replies[COMMANDS];
    unsigned long_count = 0;

    for (uint32_t plain_max = 0; plain_max <= 300; plain_max += 300) {
        struct prng rng;

        prng_init(&rng, 7);
        call_new();
        call_pages(1000);
        call_plain_max = plain_max;
        for (unsigned i = 0; i < COMMANDS; i++) {
            const char *line = random_command(&rng);
            const char *reply = strcmp(call("EXISTS k"), ":1") == 0 ? call(line) : call("SET k v");
            uint64_t digest = hash_xxh64(0, reply, call_reply_size);

            if (plain_max > 0 && digest != replies[i])
                fail_msg("command %u: %.60s: %.60s", i, line, reply);
            replies[i] = digest;
            long_count += strcmp(redis_type_name(call_row()), "string") == 0 && plain_max > 0;
        }
    }
    assert_in_range(long_count, COMMANDS / 2, COMMANDS);
}

TEST(test_a_change_reads_only_its_own_chunk)
{
    call_new();
    call_pages(32768);
    SAYS("SETBIT k 100000000 1", ":0");
    call_pages(32768);
    SAYS("SETBIT k 50000000 1", ":0");
    SAYS("STRLEN k", ":12500001");
    SAYS("GETBIT k 100000000", ":1");
    assert_in_range(call_fetched, 0, 2);
    assert_in_range(call_roomed, 0, 1 << 20);
    SAYS("SETBIT k 536870912 1", "-ERR string exceeds maximum allowed size (64 MiB)");
    SAYS("BITCOUNT k", ":2");
}
