/* resp_around_test.c: a key by chance, its size, owners, and other databases. */
#include "resp_client.h"

TEST(test_a_key)
{
    struct result_item item = {.key = slice_text("a\x01\x01"), .value = {.size = 7}};
    struct result result = {.kind = OP_LIST, .list.item_count = 1, .list.items = &item};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "RANDOMKEY"));
    redis_reply(&client, &result);
    assert_memory_equal(client_take(&client), "$2\r\na\0\r\n", 8);
    assert_true(redis_ask(&client, "RANDOMKEY"));
    redis_reply(&client, &(struct result){.kind = OP_LIST});
    redis_hears(&client, "$-1\r\n");
    item.key = slice_text("page");
    assert_true(redis_ask(&client, "MEMORY USAGE page SAMPLES 0"));
    assert_slice(client.op.list.prefix, "page");
    redis_reply(&client, &result);
    redis_hears(&client, ":11\r\n");
    assert_false(redis_ask(&client, "MEMORY USAGE page SAMPLES -1"));
    redis_hears(&client, "-ERR syntax error\r\n");
    assert_true(redis_ask(&client, "MEMORY USAGE pa"));
    redis_reply(&client, &result);
    redis_hears(&client, "$-1\r\n");
    client_close(&client);
}

TEST(test_wait_counts_no_replica_that_a_write_has_not_waited_for)
{
    struct result_space space = {
        .full = {.replicas = 3, .consistency = CONSISTENCY_ONE, .conflict = CONFLICT_SIBLINGS}};
    const struct result result = {.kind = OP_SPACE_GET, .spaces.count = 1, .spaces.items = &space};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "WAIT 1 0"));
    redis_reply(&client, &result);
    redis_hears(&client, ":0\r\n");
    space.full.conflict = CONFLICT_STRONG; /* its writes always need a quorum */
    assert_true(redis_ask(&client, "WAIT 1 0"));
    redis_reply(&client, &result);
    redis_hears(&client, ":1\r\n");
    assert_true(redis_ask(&client, "WAITAOF 1 2 0"));
    redis_reply(&client, &result);
    redis_hears(&client, "*2\r\n:1\r\n:1\r\n");
    space.replicas_missing = 2; /* a cluster of one peer */
    assert_true(redis_ask(&client, "WAIT 1 0"));
    redis_reply(&client, &result);
    redis_hears(&client, ":0\r\n");
    assert_false(redis_ask(&client, "WAITAOF 2 0 0"));
    assert_has(client_take(&client), "out of range");
    client_close(&client);
}

TEST(test_owners_and_databases)
{
    const struct result_space space = {.full = {.replicas = 5}};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "WAIT 1 0"));
    assert_int_equal(client.op.kind, OP_SPACE_GET);
    assert_slice(client.op.ns, "default");
    assert_true(
        redis_reply(&client, &(struct result){.kind = OP_SPACE_GET, .status = STATUS_MISSING}));
    assert_slice(client.op.ns, "_default");
    redis_reply(&client,
                &(struct result){.kind = OP_SPACE_GET, .spaces.count = 1, .spaces.items = &space});
    redis_hears(&client, ":2\r\n");
    assert_false(redis_ask(&client, "SWAPDB 0 1"));
    assert_has(client_take(&client), "databases are namespaces");
    client_close(&client);
}

TEST(test_RANDOMKEY_continues_after_its_last_page_and_wraps_around)
{
    const struct result_item items[] = {
        {.key = slice_text("a")}, {.key = slice_text("bb")}, {.key = slice_text("c")}};
    const struct result first = {
        .list.item_count = 2, .list.items = items, .list.is_truncated = true};
    const struct result last = {.list.item_count = 1, .list.items = items + 2};
    unsigned seen[3] = {0};
    struct client client;

    redis_open(&client);
    assert_true(redis_ask(&client, "RANDOMKEY"));
    assert_false(redis_reply(&client, &first));
    (void)client_take(&client);
    for (unsigned i = 0; i < 300; i++) {
        assert_true(redis_ask(&client, "RANDOMKEY"));
        assert_slice(client.op.list.after, "bb");
        assert_true(redis_reply(&client, &last));
        assert_true(client.op.list.after.size == 0 && client.op.list.limit == 999);
        assert_false(redis_reply(&client, &first));
        seen[client_take(&client)[4] - 'a']++;
    }
    for (unsigned i = 0; i < 3; i++)
        assert_in_range(seen[i], 70, 130);
    client_close(&client);
}
