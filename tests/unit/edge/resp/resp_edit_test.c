/* resp_edit_test.c: commands in a namespace whose keys have one order: the owner of a key carries
 * them out, and its reply is the client's. */
#include "resp_owner.h"

TEST(test_one_command_is_one_op)
{
    static const struct {
        const char *words, *reply;
    } rows[] = {
        {"INCR k", ":1\r\n"},
        {"SET k v KEEPTTL XX", "+OK\r\n"},
        {"INCR k", "-ERR value is not an integer or out of range\r\n"},
        {"HSET h a 1 b 2", ":2\r\n"},
        {"HMGET h a c", "*2\r\n$1\r\n1\r\n$-1\r\n"},
        {"HINCRBY h a 4", ":5\r\n"},
        {"SADD s a b a", ":2\r\n"},
        {"RPUSH l 1 2 3", ":3\r\n"},
        {"TYPE l", "+list\r\n"},
        {"GETSET l v", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"},
        {"DEL nothing", ":0\r\n"},
        {"EXPIRE h 100", ":1\r\n"},
        {"TTL h", ":100\r\n"},
    };
    struct owner *owner = owner_open();

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        owner->ops = 0;
        owner_says(owner, rows[i].words, rows[i].reply);
        assert_int_equal(owner->ops, 1);
    }
    owner_close(owner);
}

TEST(test_newer_clients_get_newer_replies)
{
    struct owner *owner = owner_open();

    (void)owner_ask(owner, "HELLO 3");
    (void)owner_ask(owner, "HSET h a 1");
    owner_says(owner, "HGETALL h", "%1\r\n$1\r\na\r\n$1\r\n1\r\n");
    owner_says(owner, "HGET h b", "_\r\n");
    owner_close(owner);
}

/* Others have made it a counter: it goes on as one. */
TEST(test_keys_that_hold_counters)
{
    const struct result counter = {
        .kind = OP_UPDATE, .status = STATUS_TYPE, .types = 1u << TYPE_COUNTER};
    struct client client;

    redis_open_strong(&client);
    assert_true(redis_ask(&client, "INCR k"));
    assert_true(redis_reply(&client, &counter));
    assert_int_equal(client.op.kv.update, UPDATE_COUNTER);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .number = 3}));
    redis_hears(&client, ":3\r\n");
    assert_true(redis_ask(&client, "GETDEL k"));
    assert_true(redis_reply(&client, &counter));
    assert_int_equal(client.op.kind, OP_GET);
    assert_false(redis_reply(&client, &(struct result){.status = STATUS_MISSING}));
    redis_hears(&client, "$-1\r\n");
    assert_true(redis_ask(&client, "SADD k v"));
    assert_true(redis_reply(&client, &counter));
    assert_false(
        redis_reply(&client, &(struct result){.kind = OP_UPDATE, .status = STATUS_ONE_ORDER}));
    assert_memory_equal(client_take(&client), "-WRONGTYPE ", 11);
    assert_true(redis_ask(&client, "APPEND k v"));
    assert_false(redis_reply(&client, &counter));
    assert_memory_equal(client_take(&client), "-WRONGTYPE ", 11);
    client_close(&client);
}

/* A write that may have been made is told as that. */
TEST(test_outcomes_are_honest)
{
    struct client client;

    redis_open_strong(&client);
    assert_true(redis_ask(&client, "INCR k"));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE,
                                                       .status = STATUS_DEADLINE,
                                                       .outcome = OUTCOME_UNKNOWN,
                                                       .required = 2}));
    assert_memory_equal(client_take(&client), "-NOQUORUM unknown 0/2 ", 22);
    assert_true(redis_ask(&client, "INCR k"));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE,
                                                       .status = STATUS_DEADLINE,
                                                       .outcome = OUTCOME_UNKNOWN}));
    assert_has(client_take(&client), "may have been applied");
    assert_true(redis_ask(&client, "LLEN k"));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE,
                                                       .status = STATUS_DEADLINE,
                                                       .outcome = OUTCOME_UNKNOWN}));
    assert_has(client_take(&client), "the read did not finish in time");
    client_close(&client);
}

TEST(test_ordinary_namespaces)
{
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "INCR k"));
    assert_int_equal(client.op.kv.update, UPDATE_COUNTER);
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .number = 1}));
    client_take(&client);
    assert_false(redis_ask(&client, "APPEND k v"));
    assert_has(client_take(&client), "conflict=strong");
    assert_true(redis_ask(&client, "GETRANGE k -2 9"));
    {
        struct result_value value = {.type = TYPE_VALUE, .body = slice_text("abc")};

        assert_false(redis_reply(&client, &(struct result){.kind = OP_GET,
                                                           .types = 1u << TYPE_VALUE,
                                                           .value_count = 1,
                                                           .values = &value}));
    }
    redis_hears(&client, "$2\r\nbc\r\n");
    client_close(&client);
}

TEST(test_only_SET_takes_a_value_of_the_maximum_size)
{
    static const char *const commands[] = {"3\r\nSET", "6\r\nAPPEND"};
    static char piece[4096];
    char head[64];

    for (unsigned i = 0; i < 2; i++) {
        struct client client;

        redis_open_strong(&client);
        client.edge->config.value_max = VALUE_SIZE_MAX;
        (void)snprintf(head, sizeof head, "*3\r\n$%s\r\n$1\r\nk\r\n$%u\r\n", commands[i],
                       VALUE_SIZE_MAX);
        assert_false(client_send(&client, head));
        for (size_t at = 0; at < VALUE_SIZE_MAX; at += sizeof piece) {
            assert_int_equal(edge_conn_receive(client.conn, 0, slice_of(piece, sizeof piece)),
                             STATUS_OK);
            assert_false(redis_next(&client));
        }
        assert_int_equal(client_send(&client, "\r\n"), i == 0);
        if (i == 0)
            assert_int_equal(client.op.kv.body.size, VALUE_SIZE_MAX);
        else
            assert_has(client_take(&client), "exceeds the maximum size");
        client_close(&client);
    }
}
