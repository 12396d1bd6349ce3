/* resp_option_test.c: which options go together, and when a key ends that they speak of. */
#include "resp_client.h"

TEST(test_options_that_exclude_each_other)
{
    static const char *const bad[] = {
        "SET k v NX XX",    "SET k v EX 5 PX 5", "SET k v KEEPTTL EX 5", "SET k v EX",
        "SET k v GT",       "SET k v PERSIST",   "GETEX k PERSIST EX 5", "EXPIRE k 5 GT LT",
        "EXPIRE k 5 NX GT", "SCAN 0 NX",         "SCAN 0 MATCH"};
    static const char *const good[] = {"SET k v NX NX", "SET k v EX 5 EX 6", "SET k v XX GET",
                                       "EXPIRE k 5 XX GT", "SCAN 0 COUNT 5 MATCH a MATCH b"};
    struct client client;

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        redis_open(&client);
        assert_false(redis_ask(&client, bad[i]));
        redis_hears(&client, "-ERR syntax error\r\n");
        client_close(&client);
    }
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        redis_open(&client);
        assert_true(redis_ask(&client, good[i]));
        client_close(&client);
    }
}

TEST(test_when_a_value_ends)
{
    static const struct {
        const char *words;
        uint64_t ttl_ms;
    } rows[] = {{"SET k v", 0},
                {"SET k v PX 1", 1},
                {"SET k v PX 500", 500},
                {"SET k v EX 5 EX 6", 6000},
                {"SETEX k 7 v", 7000},
                {"PSETEX k 7 v", 7},
                {"SET k v EXAT 1795257601", 1000},
                {"SET k v PXAT 1795257600001", 1},
                {"SET k v PXAT 1", 1}, /* it is over */
                {"SET k v EX 4000000000", UINT64_C(4000000000000)}};
    static const char *const bad[] = {"SET k v PX 0", "SET k v EX -1", "SET k v EXAT 0",
                                      "SET k v EX 9223372036854775", "SETEX k 0 v"};
    struct client client;

    redis_open(&client);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_true(redis_ask(&client, rows[i].words));
        assert_int_equal(client.op.kv.ttl_ms, rows[i].ttl_ms);
        assert_slice(client.op.kv.body, "v");
        assert_false(redis_reply(&client, &(struct result){.kind = OP_PUT}));
        redis_hears(&client, "+OK\r\n");
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(redis_ask(&client, bad[i]));
        assert_memory_equal(client_take(&client), "-ERR invalid expire time in 'set", 32);
    }
    client_close(&client);
}
