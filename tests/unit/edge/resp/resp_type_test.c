/* resp_type_test.c: counters, sets and estimates: the rows their commands name. */
#include "resp_client.h"

static const struct result CREATED = {.kind = OP_UPDATE, .total = 3, .is_created = true};
static const struct result KNOWN = {.kind = OP_UPDATE, .total = 3};

TEST(test_counting)
{
    const struct result sum = {.kind = OP_UPDATE, .types = 1u << TYPE_COUNTER, .number = -3};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "DECRBY hits 5"));
    assert_int_equal(client.op.kind, OP_UPDATE);
    assert_int_equal(client.op.kv.update, UPDATE_COUNTER);
    assert_true(client.op.kv.returns_value);
    assert_int_equal((int64_t)bytes_load_u64(client.op.kv.body.data), -5);
    redis_reply(&client, &sum);
    redis_hears(&client, ":-3\r\n");
    assert_true(redis_ask(&client, "INCR hits"));
    assert_int_equal(bytes_load_u64(client.op.kv.body.data), 1);
    redis_reply(&client, &(struct result){.kind = OP_UPDATE, .status = STATUS_OVERFLOW});
    assert_non_null(strstr(client_take(&client), "would overflow"));
    assert_false(redis_ask(&client, "INCRBY hits 1.5"));
    redis_hears(&client, "-ERR value is not an integer or out of range\r\n");
    assert_false(redis_ask(&client, "DECRBY hits -9223372036854775808"));
    assert_non_null(strstr(client_take(&client), "would overflow"));
    client_close(&client);
}

TEST(test_members_are_rows)
{
    struct client client;
    uint32_t first;

    redis_open(&client);
    assert_true(redis_ask(&client, "SADD s a b"));
    assert_int_equal(client.op.kv.update, UPDATE_ADD);
    assert_int_equal(client.op.key.size, 4);
    assert_memory_equal(client.op.key.data, "s\0\003a", 4);
    first = client.slot;
    assert_true(edge_conn_next(client.conn, &client.op, &client.slot));
    assert_memory_equal(client.op.key.data, "s\0\003b", 4);
    assert_false(redis_ask(&client, "SCARD s")); /* waits for both */
    assert_false(redis_reply(&client, &KNOWN));
    client.slot = first;
    assert_true(redis_reply(&client, &CREATED));
    redis_hears(&client, ":1\r\n");
    assert_int_equal(client.op.kind, OP_COLLECTION);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING}));
    redis_hears(&client, ":0\r\n");
    assert_true(redis_ask(&client, "SREM s a"));
    assert_int_equal(client.op.kv.update, UPDATE_REMOVE);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE}));
    redis_hears(&client, ":0\r\n"); /* no owner was asked to store anything */
    assert_true(redis_ask(&client, "SISMEMBER s a"));
    assert_int_equal(client.op.kind, OP_GET);
    assert_true(redis_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_MISSING}));
    assert_slice(client.op.key, "s");
    assert_false(redis_reply(&client, &(struct result){.kind = OP_GET, .types = 1u << TYPE_SET}));
    redis_hears(&client, ":0\r\n");
    assert_false(redis_ask(&client, "SADD s \xff"));
    assert_memory_equal(client_take(&client), "-ERR invalid member", 19);
    client_close(&client);
}

TEST(test_the_outcome_of_a_write_is_unknown_after_a_failover)
{
    static const struct {
        const char *command;
        bool is_created;
    } cases[] = {{"SADD s a", false}, {"HSET h f v", false}, {"PFADD u a", false},
                 {"SREM s a", true},  {"HDEL h f", true},    {"DEL k", true},
                 {"SADD s a", true},  {"HSET h f v", true},  {"SET k v", true}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct client client;

        redis_open(&client);
        assert_true(redis_ask(&client, cases[i].command));
        if (client.op.kind == OP_GET) /* HDEL reads first */
            assert_true(redis_reply(&client, &(struct result){.kind = OP_GET}));
        assert_false(redis_reply(&client, &(struct result){.kind = client.op.kind,
                                                           .total = 3,
                                                           .is_created = cases[i].is_created,
                                                           .is_unchanged = true,
                                                           .is_repeat = true}));
        assert_has(client_take(&client), "-NOQUORUM unknown");
        client_close(&client);
    }
}

TEST(test_a_field_that_was_written_is_not_reported_as_refused)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "HSET h f v"));
    assert_true(redis_reply(&client, &CREATED));
    assert_false(
        redis_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_UNREACHABLE}));
    assert_has(client_take(&client), "-NOQUORUM unknown");
    client_close(&client);
}

TEST(test_estimates)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "PFADD u a bc"));
    assert_int_equal(client.op.kv.update, UPDATE_HLL);
    assert_int_equal(client.op.kv.body.size, 7);
    assert_memory_equal(client.op.kv.body.data, "\0\001a\0\002bc", 7);
    assert_false(redis_reply(&client, &KNOWN));
    redis_hears(&client, ":1\r\n");
    assert_true(redis_ask(&client, "PFCOUNT u"));
    assert_false(redis_reply(
        &client, &(struct result){.kind = OP_GET, .types = 1u << TYPE_HLL, .number = 2}));
    redis_hears(&client, ":2\r\n");
    client_close(&client);
}
