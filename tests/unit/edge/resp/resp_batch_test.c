/* resp_batch_test.c: consecutive pipelined commands run as one op. */
#include "bounds.h"
#include "conn/edge_conn.h"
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

TEST(test_commands_on_different_keys_run_one_after_the_other)
{
    struct owner *owner = owner_open();

    says_all(owner, "SET b 1;INCR a;GET b;RPUSH b x;DEL b;GET b;INCR a;TTL c;INCR a;LPOP l", 7,
             "+OK\r\n:1\r\n$1\r\n1\r\n"
             "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
             ":1\r\n$-1\r\n:2\r\n:-2\r\n:3\r\n$-1\r\n");
    says_all(owner, "INCR a;SET a 7 GET", 2, ":4\r\n$1\r\n4\r\n");
    owner_close(owner);
}

#define EIGHT "INCR h;INCR g;INCR f;INCR e;INCR d;INCR c;INCR b;INCR a"
#define TIMES_8(text) text text text text text text text text

TEST(test_a_long_run_of_writes_is_one_optional_transaction)
{
    struct owner *owner = owner_open();

    says_all(owner, "SET a 1;SET b 1;SET c 1;SET d 1;SET e 1;SET f 1;SET g 1", 7,
             "+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n");
    says_all(
        owner, "SET h 1;RPUSH h x;" EIGHT ";INCR h", 1,
        "+OK\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n" TIMES_8(
            ":2\r\n") ":3\r\n");
    says_all(owner, "STRLEN a;STRLEN b;STRLEN c;STRLEN d;STRLEN e;STRLEN f;STRLEN g;STRLEN h;DEL a",
             9, TIMES_8(":1\r\n") ":1\r\n");
    assert_true(redis_ask_all(&owner->client, EIGHT));
    assert_true(owner->client.op.kv.update == UPDATE_TXN && owner->client.op.kv.txn.is_optional);
    owner_close(owner);
}

/* Sends eight writes, and declines their transaction. Returns whether there was one. */
static bool declines(struct owner *owner)
{
    bool is_txn;

    assert_true(redis_ask_all(&owner->client, EIGHT));
    is_txn = owner->client.op.kv.update == UPDATE_TXN;
    if (is_txn)
        assert_true(redis_reply(&owner->client, &(struct result){.kind = OP_UPDATE,
                                                                 .status = STATUS_CONFLICT,
                                                                 .outcome = OUTCOME_NOT_STORED}));
    for (char key = 'h'; key >= 'a'; key--) {
        assert_int_equal(owner->client.op.key.data[0], key);
        assert_int_equal(owner_answer(owner), key > 'a');
    }
    return is_txn;
}

TEST(test_declined_transactions_run_one_by_one_and_become_rare)
{
    struct owner *owner = owner_open();
    unsigned tries = 0;

    assert_true(declines(owner));
    redis_hears(&owner->client, TIMES_8(":1\r\n"));
    for (unsigned i = 0; i < 100; i++)
        tries += declines(owner);
    assert_in_range(tries, 5, 8);
    owner_close(owner);
}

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

/* The input buffer is compacted while the op is in flight. */
TEST(test_a_batch_survives_more_input)
{
    static char word[1000], echo[1100];
    struct owner *owner = owner_open();
    struct client *client = &owner->client;

    memset(word, 'x', sizeof word - 1);
    snprintf(echo, sizeof echo, "SET b %s GET", word);
    assert_true(redis_ask(client, echo));
    client->op.key = slice_text("b"); /* as the core would copy it before more input arrives */
    for (unsigned i = 0; i < 2 * EDGE_KEEP_MAX / sizeof word; i++)
        assert_false(redis_ask(client, echo));
    assert_false(redis_ask_all(client, "INCR first;INCR first"));
    while (!resp_of(client->conn)->batch) {
        assert_true(owner_answer(owner));
        (void)client_take(client);
    }
    assert_false(redis_ask(client, "PING"));
    assert_int_equal(client->conn->start, 0);
    assert_false(owner_answer(owner));
    redis_hears(client, ":1\r\n:2\r\n+PONG\r\n");
    owner_close(owner);
}

/* --- local batches */

static bool takes_batches(void *context, struct slice ns)
{
    (void)context;
    (void)ns;
    return true;
}

/* Sends a pipeline to a single peer, and returns the number of parts in its local batch, or 0. */
static uint32_t local_parts(struct client *client, const char *lines)
{
    client->conn->edge->config.batches = takes_batches;
    assert_true(redis_ask_all(client, lines));
    return client->op.kv.txn.is_local ? txn_count(client->op.kv.body) : 0;
}

TEST(test_an_eventual_batch_takes_only_unconditional_sets)
{
    static const char *const others[] = {"SET c 1 NX",      "SETNX c 1",    "SET c 1 GET", "SET c",
                                         "SET c 1 KEEPTTL", "SET c 1 EX x", "INCR c",      "GET c"};

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        struct client client;
        char lines[100];

        redis_open(&client);
        (void)snprintf(lines, sizeof lines, "SET a 1;SETEX b 9 1;%s;SET d 1", others[i]);
        assert_int_equal(local_parts(&client, lines), 2);
        client_close(&client);
    }
}

TEST(test_commands_that_a_local_batch_left_out_run_next)
{
    static const struct edit_answer stored[2];
    static const char *const replies[] = {"", "+OK\r\n", "+OK\r\n+OK\r\n"};

    for (unsigned done = 0; done < 3; done++) {
        struct client client;

        redis_open(&client);
        assert_int_equal(local_parts(&client, "SET a 1;SET b 1;SET c 1;SET d 1"), 4);
        assert_true(redis_answer(&client, stored, done));
        redis_hears(&client, replies[done]);
        assert_int_equal(client.op.kind, OP_PUT);
        assert_int_equal(client.op.key.data[0], 'a' + done);
        client_close(&client);
    }
}
