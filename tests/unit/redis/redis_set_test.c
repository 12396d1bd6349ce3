/* redis_set_test.c: what commands about a set reply, as redis-server does. */
#include "redis_call.h"

#define WRONG_TYPE "-WRONGTYPE Operation against a key holding the wrong kind of value"

TEST(test_members)
{
    call_new();
    SAYS("SCARD s", ":0");
    SAYS("SMEMBERS s", "*0");
    SAYS("SADD s b a b ''", ":3");
    SAYS("SADD s a c", ":1");
    SAYS("SMEMBERS s", "*4 $0  $1 a $1 b $1 c");
    SAYS("SCARD s", ":4");
    SAYS("SISMEMBER s b", ":1");
    SAYS("SISMEMBER s x", ":0");
    SAYS("SMISMEMBER s x a", "*2 :0 :1");
    SAYS("SMISMEMBER s a", "*1 :1");
    SAYS("SREM s a x a", ":1");
    SAYS("SREM s x", ":0");
    SAYS("SSCAN s 0 MATCH [bc] COUNT 1", "*2 $1 0 *2 $1 b $1 c");
    SAYS("SREM s '' b c", ":3");
    SAYS("EXISTS s", ":0");
    SAYS("SREM s a", ":0");
}

TEST(test_by_lot)
{
    unsigned seen = 0;

    call_new();
    SAYS("SPOP s", "$-1");
    SAYS("SPOP s 2", "*0");
    SAYS("SRANDMEMBER s", "$-1");
    SAYS("SRANDMEMBER s -3", "*0");
    SAYS("SPOP s -1", "-ERR value is out of range, must be positive");
    SAYS("SPOP s 1 2", "-ERR syntax error");
    SAYS("SRANDMEMBER s 1 2", "-ERR syntax error");
    SAYS("SADD s a b c", ":3");
    for (uint64_t seed = 0; seed < 100; seed++) {
        const char *one;

        call_seed(seed);
        one = call("SRANDMEMBER s");
        assert_memory_equal(one, "$1 ", 3);
        seen |= 1u << (one[3] - 'a');
    }
    assert_int_equal(seen, 7); /* each has its turn */
    SAYS("SRANDMEMBER s 5", "*3 $1 a $1 b $1 c");
    assert_memory_equal(call("SRANDMEMBER s -5"), "*5 $1 ", 6);
    SAYS("SPOP s 0", "*0");
    assert_memory_equal(call("SPOP s 2"), "*2 $1 ", 6);
    SAYS("SCARD s", ":1");
    assert_memory_equal(call("SPOP s"), "$1 ", 3);
    SAYS("EXISTS s", ":0");
}

TEST(test_a_small_sample_has_different_members_and_reads_only_their_chunks)
{
    static unsigned picked[320];
    uint32_t looked;
    char line[64];

    call_new();
    for (unsigned i = 0; i < 320; i++) {
        snprintf(line, sizeof line, "SADD s m%03u", i);
        SAYS(line, ":1");
    }
    for (uint64_t seed = 0; seed < 400; seed++) {
        unsigned count = 0;
        long last = -1;

        call_seed(seed << 8);
        for (const char *at = call("SRANDMEMBER s 20"); (at = strchr(at, 'm')); count++) {
            long number = strtol(++at, NULL, 10);

            assert_true(number > last);
            picked[last = number]++;
        }
        assert_int_equal(count, 20);
    }
    for (unsigned i = 0; i < 320; i++)
        assert_in_range(picked[i], 5, 50); /* 25 on average */
    for (unsigned i = 0; i < 4000; i++) {
        snprintf(line, sizeof line, "SADD s %040u", i);
        SAYS(line, ":1");
    }
    looked = call_looked;
    (void)call("SRANDMEMBER s 2");
    assert_in_range(call_looked - looked, 1, 6);
}

TEST(test_newer_protocol)
{
    call_new();
    call_protocol(3);
    SAYS("SPOP s", "_");
    SAYS("SADD s a", ":1");
    SAYS("SMEMBERS s", "~1 $1 a");
    SAYS("SPOP s 3", "~1 $1 a");
}

/* What is read before the value is looked at, and what is not. */
TEST(test_errors)
{
    call_new();
    SAYS("SSCAN s 0 COUNT", "*2 $1 0 *0");
    SAYS("SSCAN s x", "-ERR invalid cursor");
    SAYS("SET s text", "+OK");
    SAYS("SADD s a", WRONG_TYPE);
    SAYS("SMEMBERS s", WRONG_TYPE);
    SAYS("SSCAN s x", "-ERR invalid cursor");
    SAYS("SSCAN s 0 COUNT", WRONG_TYPE);
    SAYS("SRANDMEMBER s x", "-ERR value is not an integer or out of range");
    SAYS("SPOP s x", "-ERR value is out of range, must be positive");
    SAYS("SPOP s", WRONG_TYPE);
    call_new();
    SAYS("SADD s a", ":1");
    SAYS("SSCAN s 0 COUNT", "-ERR syntax error");
    SAYS("SSCAN s 0 COUNT 0", "-ERR syntax error");
    SAYS("GET s", WRONG_TYPE);
}

/* Enough of them for many boxes. */
TEST(test_many)
{
    char line[64];

    call_new();
    for (unsigned i = 0; i < 3000; i++) {
        snprintf(line, sizeof(line), "SADD s member:%u", i * 7919 % 3000);
        SAYS(line, ":1");
    }
    for (unsigned i = 0; i < 3000; i += 3) {
        snprintf(line, sizeof(line), "SREM s member:%u", i);
        SAYS(line, ":1");
    }
    SAYS("SCARD s", ":2000");
    for (unsigned i = 0; i < 3000; i++) {
        snprintf(line, sizeof(line), "SISMEMBER s member:%u", i);
        SAYS(line, i % 3 ? ":1" : ":0");
    }
}
