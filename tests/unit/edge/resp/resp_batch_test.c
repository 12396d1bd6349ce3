/* resp_batch_test.c: changes of one key that a client sends together are one op. */
#include "bounds.h"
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
    says_all(owner, "RPUSH l a b;LPUSH l c;RPUSH l d;LPOP l", 2, ":2\r\n:3\r\n:4\r\n$1\r\nc\r\n");
    says_all(owner, "INCR k;INCR m;INCR m", 2, ":8\r\n:1\r\n:2\r\n");
    says_all(owner, "INCR k;GET k;INCR k", 3, ":9\r\n$1\r\n9\r\n:10\r\n");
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
        assert_int_equal(client.op.type, TYPE_COUNTER);
        assert_false(edge_conn_next(client.conn, &op, &slot));
        assert_int_equal(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .number = i}),
                         i < 3);
    }
    redis_hears(&client, ":1\r\n:2\r\n:3\r\n");
    client_close(&client);
}

/* The input that they came in goes while their op is out. */
TEST(test_arguments_are_kept)
{
    const struct result counter = {
        .kind = OP_UPDATE, .status = STATUS_TYPE, .types = 1u << TYPE_COUNTER};
    static char set[1100] = "SET b ";
    struct client client;
    uint32_t slot;

    memset(set + 6, 'x', 1000);
    redis_open_strong(&client);
    assert_true(redis_ask_all(&client, "INCR first;INCR first"));
    slot = client.slot;
    for (unsigned i = 0; i < 2 * EDGE_KEEP_MAX / 1000; i++)
        if (redis_ask(&client, set))
            (void)redis_reply(&client, &(struct result){.kind = OP_PUT, .status = STATUS_OVERLOAD});
    assert_true(edge_ring_at(&client.conn->ring, slot + 1)->resp.count > 0); /* copied */
    client.slot = slot;
    assert_true(redis_reply(&client, &counter));
    assert_slice(client.op.key, "first");
    assert_true(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .number = 1}));
    assert_slice(client.op.key, "first");
    assert_false(redis_reply(&client, &(struct result){.kind = OP_UPDATE, .number = 2}));
    assert_memory_equal(client_take(&client), ":1\r\n:2\r\n-", 9);
    client_close(&client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_changes_of_one_key_are_one_op),
        cmocka_unit_test(test_errors_stand_where_they_belong),
        cmocka_unit_test(test_each_is_told_that_all_failed),
        cmocka_unit_test(test_a_counter_is_counted_in_order),
        cmocka_unit_test(test_arguments_are_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
