/* edge_fence_test.c: a write under a lock is made while its token holds it, and only then. */
#include "edge_lock_core.h"

static struct table_core core;

static int setup(void **state)
{
    struct client client;

    (void)state;
    memset(&core, 0, sizeof core);
    client_open(&client, NULL);
    core_ask(&core, &client, "POST /v1/locks/app/a/b", "");
    client_close(&client);
    return 0;
}

TEST_WITH(test_the_token_goes_with_the_write, setup, NULL)
{
    struct client client;
    struct dot fence;

    client_open(&client, NULL);
    assert_false(
        client_ask(&client, "PUT /v1/kv/app/k?fence=app/a/b:1&ttl=1h", "Content-Length: 5\r\n"));
    assert_true(client_send(&client, "hello"));
    assert_int_equal(client.op.kind, OP_GET);
    assert_slice(client.op.ns, "app");
    assert_slice(client.op.key, "a/b");
    assert_int_equal(client.op.consistency, CONSISTENCY_QUORUM);
    assert_true(client.op.kv.is_fresh);
    assert_true(core_answer(&core, &client, 0));
    assert_int_equal(client.op.kind, OP_PUT);
    assert_slice(client.op.key, "k");
    assert_slice(client.op.kv.body, "hello");
    assert_true(client.op.kv.ttl_ms == 3600000);
    fence = client.op.kv.fence;
    assert_true(fence.stamp == 1 && fence.actor != 0);
    client_reply(&client, &(struct result){.kind = OP_PUT, .is_created = true});
    assert_has(client_take(&client), " 201 ");
    assert_true(client_ask(&client, "DELETE /v1/kv/app/k?fence=app/a/b:1", ""));
    assert_true(core_answer(&core, &client, 0));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_true(client.op.kv.fence.actor == fence.actor);
    client_reply(&client, &(struct result){.kind = OP_DELETE});
    assert_has(client_take(&client), " 204 ");
    assert_true(client_ask(&client, "DELETE /v1/kv/app/k", "If-Fence: app/a/b:1\r\n"));
    assert_true(core_answer(&core, &client, 0));
    assert_int_equal(client.op.kind, OP_DELETE);
    assert_true(client.op.kv.fence.actor == fence.actor && client.op.kv.fence.stamp == 1);
    client_close(&client);
}

TEST_WITH(test_a_change_of_a_counter, setup, NULL)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "POST /v1/crdt/app/n?add=2&fence=app/a/b:1", ""));
    assert_true(core_answer(&core, &client, 0));
    assert_int_equal(client.op.kind, OP_UPDATE);
    assert_int_equal(client.op.kv.update, UPDATE_COUNTER);
    assert_true(client.op.kv.fence.stamp == 1);
    client_close(&client);
}

/* Holders of a semaphore do not fence each other off. */
TEST_WITH(test_all_holders_may_write, setup, NULL)
{
    struct client client;
    uint64_t tokens[2];
    char line[96];

    client_open(&client, NULL);
    core_expire(&core, 1);
    for (unsigned i = 0; i < 2; i++) {
        assert_has(core_ask(&core, &client, "POST /v1/locks/app/a/b?limit=2", ""), " 201 ");
        tokens[i] = core.revision;
    }
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(line, sizeof line, "DELETE /v1/kv/app/k?fence=app/a/b:%u",
                       (unsigned)tokens[1 - i]);
        assert_true(client_ask(&client, line, ""));
        assert_true(core_answer(&core, &client, 0));
        assert_true(client.op.kv.fence.stamp == tokens[0]);
        client_reply(&client, &(struct result){.kind = OP_DELETE});
        assert_has(client_take(&client), " 204 ");
    }
    client_close(&client);
}

TEST_WITH(test_a_lost_lock_writes_nothing, setup, NULL)
{
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    core_expire(&core, 1);
    assert_true(client_ask(&client, "PUT /v1/kv/app/k?fence=app/a/b:1", ""));
    assert_false(core_answer(&core, &client, 0));
    reply = client_take(&client);
    assert_has(reply, " 412 ");
    assert_has(reply, "the token does not hold this lock any more: app/a/b");
    assert_has(reply, "\"outcome\":\"not-stored\"");
    client_close(&client);
}

/* The lock passed on between the read and the write: the owners of the key have noticed. */
TEST_WITH(test_a_later_token_was_there, setup, NULL)
{
    struct client client;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "PUT /v1/kv/app/k?fence=app/a/b:1", ""));
    assert_true(core_answer(&core, &client, 0));
    client_reply(&client, &(struct result){.kind = OP_PUT, .status = STATUS_PRECONDITION});
    assert_has(client_take(&client),
               "the key was already written with a later token of this lock: app/a/b");
    client_close(&client);
}

TEST_WITH(test_a_lock_that_cannot_be_read, setup, NULL)
{
    struct client client;
    const char *reply;

    client_open(&client, NULL);
    assert_true(client_ask(&client, "PUT /v1/kv/app/k?fence=app/a/b:1", ""));
    client_reply(&client, &(struct result){.kind = OP_GET, .status = STATUS_DEADLINE});
    reply = client_take(&client);
    assert_has(reply, " 503 ");
    assert_has(reply, "\"outcome\":\"not-stored\"");
    client_close(&client);
}

TEST_WITH(test_what_is_no_fence, setup, NULL)
{
    static const char *const fences[] = {"",       "app",  "app/a",    "app/a:", "app/a:x",
                                         "app/:1", "/a:1", "_sys/a:1", "app:1",  "a:1/b"};
    struct client client;
    char line[128];

    client_open(&client, NULL);
    for (size_t i = 0; i < sizeof fences / sizeof fences[0]; i++) {
        snprintf(line, sizeof line, "PUT /v1/kv/app/k?fence=%s", fences[i]);
        assert_false(client_ask(&client, line, ""));
        assert_has(client_take(&client), " 40");
    }
    assert_false(client_ask(&client, "PUT /v1/kv/app/k?fence=app/a/b:1",
                            "If-Unmodified-Since: Sat, 21 Nov 2026 10:40:00 GMT\r\n"));
    assert_has(client_take(&client), "use If-Match");
    client_close(&client);
}
