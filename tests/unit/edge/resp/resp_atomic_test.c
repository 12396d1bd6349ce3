/* resp_atomic_test.c: commands on several keys are atomic in a strong namespace. */
#include "bounds.h"
#include "resp_owner.h"

static const char *finish(struct owner *owner)
{
    while (owner_answer(owner))
        continue;
    return client_take(&owner->client);
}

TEST(test_a_write_is_one_transaction)
{
    struct owner *owner = owner_open();

    owner_says(owner, "MSET a 1 b 2 a 3 c 4", "+OK\r\n");
    assert_int_equal(owner->ops, 1);
    owner_says(owner, "MGET a b", "*2\r\n$1\r\n3\r\n$1\r\n2\r\n");
    owner->ops = 0;
    owner_says(owner, "DEL a none b a", ":2\r\n");
    owner_says(owner, "UNLINK c c", ":1\r\n");
    assert_int_equal(owner->ops, 4 + 1 + 2 + 1); /* the sizes, then the transaction */
    owner_close(owner);
}

TEST(test_a_refused_MSET_writes_nothing)
{
    char words[1200] = "MSET a 1 ";
    struct owner *owner = owner_open();

    owner->client.edge->config.value_max = 2000;
    memset(words + 9, 'k', 1100);
    memcpy(words + 1109, " 2", 3);
    assert_has(owner_ask(owner, words), "-ERR invalid key");
    assert_int_equal(owner->ops, 0);
    owner_close(owner);
}

/* Both keys change between the reads of the first and of the second. */
TEST(test_a_read_never_sees_half_of_a_write)
{
    struct owner *owner = owner_open();

    owner_says(owner, "MSET a 1 b 1", "+OK\r\n");
    assert_true(redis_ask(&owner->client, "MGET a b"));
    assert_true(owner_answer(owner));
    owner_other(owner, "INCR a");
    owner_other(owner, "INCR b");
    assert_string_equal(finish(owner), "*2\r\n$1\r\n2\r\n$1\r\n2\r\n");
    assert_true(redis_ask(&owner->client, "EXISTS a b"));
    assert_true(owner_answer(owner));
    owner_other(owner, "DEL a");
    owner_other(owner, "DEL b");
    assert_string_equal(finish(owner), ":0\r\n");
    owner_close(owner);
}

TEST(test_a_read_of_busy_keys_becomes_a_transaction)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, "MGET b a none"));
    for (unsigned i = 0; i < 3 * 3; i++) {
        owner_other(owner, "INCR a");
        assert_true(owner_answer(owner));
    }
    owner_other(owner, "RPUSH b x");
    assert_int_equal(owner->client.op.kv.update, UPDATE_TXN);
    assert_string_equal(finish(owner), "*3\r\n$-1\r\n$1\r\n9\r\n$-1\r\n");
    owner_close(owner);
}

/* Sends DEL a b and answers the reads of both sizes. */
static void begin_del(struct owner *owner)
{
    assert_true(redis_ask(&owner->client, "DEL a b"));
    assert_true(owner_answer(owner));
    assert_true(owner_answer(owner));
}

static void expect_no_record(struct owner *owner)
{
    assert_true(owner->client.op.kv.update == UPDATE_TXN && owner->client.op.kv.txn.is_drop);
    assert_int_equal(finish(owner)[0], ':');
}

TEST(test_keys_are_deleted_without_a_record_if_that_is_the_only_way)
{
    static const enum status causes[] = {STATUS_TYPE, STATUS_NO_SPACE, STATUS_DEADLINE};
    struct owner *owner = owner_open();
    struct client *client = &owner->client;

    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        const struct result refused = {.status = causes[i], .outcome = OUTCOME_NOT_STORED};

        begin_del(owner);
        assert_int_equal(client->op.kv.update, UPDATE_TXN);
        assert_int_equal(redis_reply(client, &refused), causes[i] == STATUS_TYPE);
        if (causes[i] == STATUS_TYPE)
            expect_no_record(owner);
        else
            assert_int_equal(client_take(client)[0], '-');
        assert_true(redis_ask(client, "DEL a b")); /* the first size cannot be read */
        assert_true(redis_reply(client, &refused));
        if (causes[i] == STATUS_DEADLINE)
            assert_has(finish(owner), "-NOQUORUM not-stored");
        else
            expect_no_record(owner);
        assert_true(redis_ask(client, "MSET a 1 b 2"));
        assert_false(redis_reply(client, &refused));
        assert_int_equal(client_take(client)[0], '-');
    }
    begin_del(owner);
    assert_false(redis_reply(
        client, &(struct result){.status = STATUS_DEADLINE, .outcome = OUTCOME_UNKNOWN}));
    assert_has(client_take(client), "-NOQUORUM unknown");
    owner_close(owner);
}

TEST(test_a_reopening_store_does_not_make_a_deletion_partial)
{
    struct owner *owner = owner_open();

    assert_true(redis_ask(&owner->client, "DEL a b"));
    assert_true(redis_reply(&owner->client, &(struct result){.status = STATUS_READ_ONLY,
                                                             .outcome = OUTCOME_NOT_STORED}));
    assert_int_equal(finish(owner)[0], '-');
    owner_close(owner);
}

TEST(test_large_values_are_deleted_without_a_record)
{
    struct owner *owner = owner_open();

    owner_other(owner, "SETRANGE a 600000 x");
    begin_del(owner);
    assert_true(owner->client.op.kv.update == UPDATE_TXN && !owner->client.op.kv.txn.is_drop);
    assert_string_equal(finish(owner), ":1\r\n");
    owner_other(owner, "SETRANGE a 600000 x");
    owner_other(owner, "SETRANGE b 600000 x");
    begin_del(owner);
    assert_false(redis_reply(
        &owner->client, &(struct result){.status = STATUS_CONFLICT, .outcome = OUTCOME_UNKNOWN}));
    assert_has(client_take(&owner->client), "carried out in part)");
    begin_del(owner);
    expect_no_record(owner);
    owner_close(owner);
}

/* Sends a command with `count` arguments, all of them different. */
static bool ask_many(struct owner *owner, const char *name, unsigned count)
{
    char text[64];

    snprintf(text, sizeof text, "*%u\r\n$%zu\r\n%s\r\n", count + 1, strlen(name), name);
    for (unsigned i = 0; i < count; i++) {
        assert_false(client_send(&owner->client, text));
        snprintf(text, sizeof text, "$6\r\nk%05u\r\n", i);
    }
    return client_send(&owner->client, text);
}

TEST(test_many_keys_are_deleted_without_a_record_after_a_failed_transaction)
{
    const struct result refused = {.status = STATUS_DEADLINE, .outcome = OUTCOME_NOT_STORED};
    struct owner *owner = owner_open();

    assert_true(ask_many(owner, "DEL", 101));
    while (owner->client.op.kv.update != UPDATE_TXN)
        assert_true(owner_answer(owner));
    assert_true(redis_reply(&owner->client, &refused));
    expect_no_record(owner);
    owner_close(owner);
}

TEST(test_a_deletion_under_the_lock_is_not_limited_by_the_pipeline)
{
    struct owner *owner = owner_open();
    struct client *client = &owner->client;
    unsigned open = 1;

    assert_true(ask_many(owner, "DEL", TXN_PARTS_MAX + 1));
    assert_true(redis_reply(client, &(struct result){.kind = OP_NSLOCK, .lock = 7}));
    while (edge_conn_next(client->conn, &client->op, &client->slot))
        open++;
    assert_int_equal(open, 256);
    owner_close(owner);
}

TEST(test_a_blocking_pop_of_too_many_keys_names_the_limit)
{
    struct owner *owner = owner_open();
    char text[64];

    snprintf(text, sizeof text, "*%u\r\n$5\r\nBLPOP\r\n", TXN_PARTS_MAX + 3);
    for (unsigned i = 0; i <= TXN_PARTS_MAX + 1; i++) {
        assert_false(client_send(&owner->client, text));
        snprintf(text, sizeof text, "$5\r\n%05u\r\n", i);
    }
    assert_false(client_send(&owner->client, text));
    assert_has(client_take(&owner->client), "at most 10,000 keys");
    owner_close(owner);
}

TEST(test_more_keys_than_a_transaction_takes)
{
    struct owner *owner = owner_open();

    assert_false(ask_many(owner, "MSET", 2 * (TXN_PARTS_MAX + 1)));
    assert_has(client_take(&owner->client), "at most 10,000 keys");
    owner_other(owner, "SET k10000 v");
    assert_true(ask_many(owner, "EXISTS", TXN_PARTS_MAX + 1));
    assert_string_equal(finish(owner), ":1\r\n");
    assert_int_equal(owner->ops, 2 * (TXN_PARTS_MAX + 1));
    assert_true(ask_many(owner, "DEL", TXN_PARTS_MAX + 1));
    assert_int_equal(owner->client.op.kind, OP_NSLOCK);
    assert_slice(owner->client.op.nslock.prefix, "k");
    assert_true(redis_reply(&owner->client, &(struct result){.kind = OP_NSLOCK, .lock = 7}));
    while (owner->client.op.kind == OP_DELETE) {
        assert_int_equal(owner->client.op.lock, 7);
        assert_true(redis_reply(&owner->client, &(struct result){.kind = OP_DELETE, .total = 3}));
    }
    assert_true(owner->client.op.kind == OP_NSLOCK && owner->client.op.lock == 7);
    assert_false(redis_reply(&owner->client, &(struct result){.kind = OP_NSLOCK}));
    redis_hears(&owner->client, ":10001\r\n");
    owner_close(owner);
}

TEST(test_a_collected_tombstone_is_no_change_but_a_new_one_is)
{
    struct owner *owner = owner_open();

    for (unsigned passes = 2; passes <= 3; passes++) {
        owner_other(owner, "SET a 1");
        owner_other(owner, "DEL a");
        owner->ops = 0;
        assert_true(redis_ask(&owner->client, "EXISTS a b"));
        assert_true(owner_answer(owner));
        crdt_object_clear(owner_object(owner, slice_text("a")));
        if (passes == 3) {
            owner_other(owner, "SET a 1");
            owner_other(owner, "DEL a");
        }
        assert_string_equal(finish(owner), ":0\r\n");
        assert_int_equal(owner->ops, 2 * passes);
    }
    owner_close(owner);
}

/* One of the two keys exists at every moment, but each read of the first two passes misses it. */
TEST(test_slow_reads_of_an_absent_key_do_not_agree)
{
    static const char *const moves[][3] = {
        {"SET a 1", "DEL b", "b"}, {"SET b 1", "DEL a", "a"}, {"SET a 1", "DEL b", "b"}};
    struct owner *owner = owner_open();

    owner_other(owner, "SET b 1");
    assert_true(redis_ask(&owner->client, "EXISTS a b"));
    for (unsigned i = 0; i < 3; i++) {
        assert_true(owner_answer(owner));
        owner_other(owner, moves[i][0]);
        owner_other(owner, moves[i][1]);
        owner->now += INSTANT_S(2);
        crdt_object_clear(owner_object(owner, slice_text(moves[i][2])));
    }
    assert_string_equal(finish(owner), ":1\r\n");
    owner_close(owner);
}

TEST(test_slow_reads_of_many_absent_keys_lock_or_mark_them)
{
    static const unsigned counts[] = {1001, TXN_PARTS_MAX + 1};

    for (unsigned i = 0; i < 2; i++) {
        struct owner *owner = owner_open();
        bool is_open = ask_many(owner, "EXISTS", counts[i]);

        while (is_open && owner->client.op.kv.update != UPDATE_TXN) {
            owner->now += INSTANT_MS(2);
            is_open = owner_answer(owner);
        }
        if (i == 0)
            assert_true(is_open);
        else
            assert_string_equal(client_take(&owner->client), ":0\r\n");
        assert_int_equal(owner_object(owner, slice_text("k00007"))->value_count, i);
        owner_close(owner);
    }
}
