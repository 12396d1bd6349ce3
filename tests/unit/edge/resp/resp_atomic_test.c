/* resp_atomic_test.c: commands on several keys are atomic in a strong namespace. */
#include "bounds.h"
#include "resp_owner.h"

TEST(test_a_command_on_several_keys_is_one_op)
{
    struct owner *owner = owner_open();

    owner_says(owner, "MSET a 1 b 2 a 3 c 4", "+OK\r\n");
    owner_says(owner, "MGET a b", "*2\r\n$1\r\n3\r\n$1\r\n2\r\n");
    owner_says(owner, "DEL a none b a", ":2\r\n");
    owner_says(owner, "UNLINK c c", ":1\r\n");
    assert_int_equal(owner->ops, 4);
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
    owner_says(owner, "EXISTS a", ":0\r\n");
    owner_close(owner);
}

TEST(test_keys_are_deleted_under_a_namespace_lock_if_that_is_the_only_way)
{
    static const struct {
        enum status cause;
        bool locks;
    } rows[] = {{STATUS_TYPE, true},
                {STATUS_NO_SPACE, true},
                {STATUS_TOO_LARGE, true},
                {STATUS_DEADLINE, false},
                {STATUS_READ_ONLY, false}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct result refused = {.status = rows[i].cause, .outcome = OUTCOME_NOT_STORED};
        struct client client;

        redis_open_strong(&client);
        assert_true(redis_ask(&client, "MSET a 1 b 2"));
        assert_false(redis_reply(&client, &refused));
        assert_int_equal(client_take(&client)[0], '-');
        assert_true(redis_ask(&client, "DEL a b"));
        assert_int_equal(redis_reply(&client, &refused), rows[i].locks);
        assert_true(rows[i].locks ? client.op.kind == OP_NSLOCK : client_take(&client)[0] == '-');
        client_close(&client);
    }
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
