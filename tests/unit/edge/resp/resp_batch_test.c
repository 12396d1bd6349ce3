/* resp_batch_test.c: consecutive pipelined commands run as one op. */
#include "resp_owner.h"

static void says_all(struct owner *owner, const char *lines, unsigned ops, const char *reply)
{
    bool is_open = redis_ask_all(&owner->client, lines);

    owner->ops = 0;
    while (is_open)
        is_open = owner_answer(owner);
    redis_hears(&owner->client, reply);
    assert_int_equal(owner->ops, ops);
}

TEST(test_changes_of_one_key_are_one_op)
{
    struct owner *owner = owner_open();

    says_all(owner, "INCR k;INCRBY k 5;incr k;EXPIRE k 9", 1, ":1\r\n:6\r\n:7\r\n:1\r\n");
    says_all(owner, "RPUSH l a b;LPUSH l c;RPUSH l d;LPOP l", 1, ":2\r\n:3\r\n:4\r\n$1\r\nc\r\n");
    says_all(owner, "INCR k;INCR m;INCR m", 1, ":8\r\n:1\r\n:2\r\n");
    says_all(owner, "INCR k;GET k;INCR k", 1, ":9\r\n$1\r\n9\r\n:10\r\n");
    owner_close(owner);
}

/* One that fails leaves the others alone, and one that is wrong is never sent. */
TEST(test_errors_stand_where_they_belong)
{
    struct owner *owner = owner_open();

    says_all(owner, "INCR k;RPUSH k a;INCR k", 1,
             ":1\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n:2\r\n");
    says_all(owner, "INCR k;INCR k k;INCR k", 2,
             ":3\r\n-ERR wrong number of arguments for 'incr' command\r\n:4\r\n");
    owner_close(owner);
}

TEST(test_each_is_told_that_all_failed)
{
    struct client client;
    const char *told;

    redis_open_strong(&client);
    assert_true(redis_ask_all(&client, "INCR k;INCR k"));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE,
                                                       .status = STATUS_DEADLINE,
                                                       .outcome = OUTCOME_UNKNOWN,
                                                       .required = 2}));
    told = client_take(&client);
    assert_memory_equal(told, "-NOQUORUM unknown 0/2 ", 22);
    told = strstr(told, "\r\n-NOQUORUM unknown 0/2 ");
    assert_non_null(told);
    assert_null(strstr(told + 2, "\r\n-"));
    client_close(&client);
}

/* Others have made it a counter: there each is an op of its own, one after the other. */
TEST(test_a_counter_is_counted_in_order)
{
    const struct result counter = {
        .kind = OP_UPDATE, .status = STATUS_TYPE, .types = 1u << TYPE_COUNTER};
    struct client client;
    struct op op;
    uint32_t slot;

    redis_open_strong(&client);
    assert_true(redis_ask_all(&client, "INCR k;INCR k;INCR k"));
    assert_true(redis_reply(&client, &counter));
    for (int i = 1; i <= 3; i++) {
        assert_true(redis_reply(&client, &counter));
        assert_int_equal(client.op.kv.update, UPDATE_COUNTER);
        assert_false(edge_conn_next(client.conn, &op, &slot));
        assert_int_equal(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .number = i}),
                         i < 3);
    }
    redis_hears(&client, ":1\r\n:2\r\n:3\r\n");
    client_close(&client);
}

TEST(test_commands_on_different_keys_are_one_op)
{
    struct owner *owner = owner_open();

    says_all(owner, "SET b 1;INCR a;GET b;RPUSH b x;DEL b;GET b;INCR a;TTL c;INCR a;LPOP l", 1,
             "+OK\r\n:1\r\n$1\r\n1\r\n"
             "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
             ":1\r\n$-1\r\n:2\r\n:-2\r\n:3\r\n$-1\r\n");
    says_all(owner, "INCR a;SET a 7 GET", 1, ":4\r\n$1\r\n4\r\n");
    owner_close(owner);
}

#define EIGHT "INCR h;INCR g;INCR f;INCR e;INCR d;INCR c;INCR b;INCR a"
#define TIMES_8(text) text text text text text text text text

TEST(test_a_transaction_with_an_unknown_outcome_is_not_repeated)
{
    struct client client;
    unsigned errors = 0;

    redis_open_strong(&client);
    assert_true(redis_ask_all(&client, EIGHT));
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE,
                                                       .status = STATUS_DEADLINE,
                                                       .outcome = OUTCOME_UNKNOWN}));
    for (const char *at = client_take(&client); (at = strstr(at, "-NOQUORUM unknown")); at++)
        errors++;
    assert_int_equal(errors, 8);
    client_close(&client);
}

TEST(test_a_refused_batch_runs_one_by_one)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask_all(&owner->client, "INCR a;INCR a;INCR a"));
    assert_true(redis_reply(&owner->client, &(struct result){.kind = OP_UPDATE,
                                                             .status = STATUS_QUOTA,
                                                             .outcome = OUTCOME_NOT_STORED}));
    while (owner_answer(owner))
        assert_int_equal(owner->client.op.kv.update, UPDATE_EDIT);
    assert_int_equal(owner->ops, 3);
    redis_hears(&owner->client, ":1\r\n:2\r\n:3\r\n");
    says_all(owner, "INCR b;INCR b", 1, ":1\r\n:2\r\n");
    owner_close(owner);
}
