/* resp_program_publish_test.c: PUBLISH in scripts and in MULTI. */
#include "resp_owner.h"

/* Runs commands in a MULTI. The core answers PUBLISH op number i with counts[i]; -1: it is refused.
 */
static const char *exec(struct owner *owner, const char *commands, const int *counts)
{
    bool is_open;

    owner_says(owner, "MULTI", "+OK\r\n");
    assert_false(redis_ask_all(&owner->client, commands));
    (void)client_take(&owner->client);
    for (is_open = redis_ask(&owner->client, "EXEC"); is_open;) {
        struct result result = {.kind = OP_PUBLISH};

        if (owner->client.op.kind != OP_PUBLISH) {
            is_open = owner_answer(owner);
            continue;
        }
        result.publish.receivers = *counts++;
        result.status = result.publish.receivers < 0 ? STATUS_OVERLOAD : STATUS_OK;
        is_open = redis_reply(&owner->client, &result);
    }
    return client_take(&owner->client);
}

TEST(test_EXEC_reports_the_number_of_subscribers)
{
    struct owner *owner = owner_open();

    assert_string_equal(exec(owner, "PUBLISH c m", (const int[]){12}), "*1\r\n:12\r\n");
    owner_says(owner, "WATCH k", "+OK\r\n");
    assert_string_equal(exec(owner, "EXISTS k;PUBLISH c m;MSET a 1 b 2;SPUBLISH c m;MGET a b",
                             (const int[]){345, 6}),
                        "*5\r\n:0\r\n:345\r\n+OK\r\n:6\r\n*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
    owner_close(owner);
}

TEST(test_a_script_gets_a_count_at_once_and_publishes_after_its_commit)
{
    struct owner *owner = owner_open();
    const struct op *op = &owner->client.op;

    assert_true(redis_ask(&owner->client, "EVAL return~redis.call('incrby','k',"
                                          "redis.call('publish','c','m')) 0"));
    while (op->kind != OP_PUBLISH)
        assert_true(owner_answer(owner));
    assert_true(op->publish.mode == PUBLISH_COMMITTED);
    assert_slice(op->publish.message, "m");
    assert_slice(owner_object(owner, slice_text("k"))->values[0].body, "2");
    assert_false(
        redis_reply(&owner->client, &(struct result){.kind = OP_PUBLISH, .publish.receivers = 9}));
    redis_hears(&owner->client, ":2\r\n");
    assert_string_equal(
        exec(owner, "EVAL return~redis.call('publish','c','m') 0;PUBLISH c m", (const int[]){7, 8}),
        "*2\r\n:2\r\n:8\r\n");
    owner_close(owner);
}

TEST(test_a_refused_message_is_an_error_among_the_replies)
{
    struct owner *owner = owner_open();

    assert_string_equal(exec(owner, "PUBLISH c m;INCR k", (const int[]){-1}),
                        "*2\r\n-OVERLOADED the message was not published\r\n:1\r\n");
    assert_has(owner_ask(owner, "EVAL redis.call('publish',('c'):rep(5000),'m')"
                                "redis.call('incr','k') 0"),
               "4096 bytes");
    owner_says(owner, "GET k", "$1\r\n1\r\n");
    owner_close(owner);
}

TEST(test_a_killed_client_publishes_the_messages_of_its_script)
{
    for (int is_together = 0; is_together < 2; is_together++) {
        struct owner *owner = is_together ? owner_open_together() : owner_open();
        struct client *victim = &owner->client, admin = {.edge = victim->edge};
        unsigned published = 0;
        bool is_open = redis_ask(victim, "EVAL redis.call('incr','k')~redis.call('publish','c','a')"
                                         "~redis.call('publish','c','b') 0");

        assert_true(is_open);
        assert_int_equal(edge_conn_receive(victim->conn, 0, slice_text("SET later 1\r\n")),
                         STATUS_OK);
        admin.conn = edge_conn_new(admin.edge, LISTENER_RESP, true, 0);
        assert_true(redis_ask(&admin, "CLIENT KILL TYPE normal"));
        assert_false(redis_reply(&admin, &(struct result){.kind = OP_PAUSE}));
        redis_hears(&admin, ":1\r\n");
        while (is_open) {
            bool is_publish = victim->op.kind == OP_PUBLISH;

            assert_false(slice_equal(victim->op.key, slice_text("later")));
            published += is_publish && victim->op.publish.mode == PUBLISH_COMMITTED;
            is_open = is_publish ? redis_reply(victim, &(struct result){.kind = OP_PUBLISH})
                                 : owner_answer(owner);
        }
        assert_int_equal(published, 2);
        assert_true(edge_conn_is_finished(victim->conn));
        edge_conn_delete(admin.conn);
        owner_close(owner);
    }
}
