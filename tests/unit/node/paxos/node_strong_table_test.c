/* node_strong_table_test.c: tables through any peer of a cluster. */
#include "table_net.h"

TEST(test_every_peer_sees_what_was_put)
{
    struct net *net = strong_net(5);
    struct table_told told = table_put(net, 0, "a", "one", 0), got;

    assert_int_equal(told.status, STATUS_OK);
    assert_int_equal(told.reply.outcome, TABLE_THEN);
    for (unsigned i = 0; i < 5; i++) {
        got = table_get(net, i, "a");
        assert_int_equal(got.result.total, 1);
        assert_memory_equal(got.entry.value.data, "one", 3);
        assert_int_equal(got.entry.created, told.reply.revision);
    }
    net_delete(net);
}

TEST(test_a_request_that_is_repeated_is_done_once)
{
    struct net *net = strong_net(3);
    struct table_op act = {
        .kind = TABLE_PUT, .range = {slice_text("a"), SLICE_NONE}, .value = slice_text("x")};
    struct table_told first = table_do(net, 0, &act, 1000), again = table_do(net, 1, &act, 1000);

    assert_int_equal(again.reply.outcome, TABLE_THEN);
    assert_int_equal(again.reply.revision, first.reply.revision);
    assert_int_equal(table_get(net, 2, "a").entry.version, 1);

    act.flags = TABLE_OLD; /* a long reply is not kept: what was done is */
    first = table_do(net, 0, &act, 2000);
    assert_int_equal(first.result.count, 1);
    again = table_do(net, 1, &act, 2000);
    assert_int_equal(again.reply.outcome, TABLE_REPEATED);
    assert_true(again.reply.is_then);
    assert_int_equal(again.reply.revision, first.reply.revision);
    assert_int_equal(table_get(net, 2, "a").entry.version, 2);
    net_delete(net);
}

/* Who goes on from there must not miss the next change. */
TEST(test_what_changes_nothing_tells_the_latest_revision)
{
    struct net *net = strong_net(3);
    uint64_t put = table_put(net, 0, "a", "x", 0).etag;

    assert_true(put != 0);
    assert_int_equal(table_get(net, 1, "a").etag, put);
    assert_int_equal(table_get(net, 1, "b").etag, put);
    assert_true(table_put(net, 0, "b", "x", 0).etag != put);
    net_delete(net);
}

TEST(test_a_key_is_a_table_or_something_else)
{
    struct net *net = strong_net(3);

    assert_int_equal(table_put(net, 0, "a", "x", 0).status, STATUS_OK);
    assert_int_equal(strong_do(net, 1, OP_PUT, "text")->status, STATUS_TYPE);
    assert_int_equal(strong_do(net, 1, OP_DELETE, NULL)->status, STATUS_OK);
    assert_int_equal(strong_do(net, 1, OP_PUT, "text")->status, STATUS_OK);
    assert_int_equal(table_put(net, 0, "a", "x", 0).status, STATUS_TYPE);
    net_delete(net);
}

TEST(test_other_namespaces_keep_no_tables)
{
    struct net *net = net_formed(3, 3);

    assert_int_equal(table_put(net, 0, "a", "x", 0).status, STATUS_NO_ORDER);
    net_delete(net);
}

/* Whoever watches hears that the last entry went: it is among the events of what stays. */
TEST(test_an_empty_table_stays_with_its_events)
{
    struct net *net = strong_net(3);
    struct table_op act = {.kind = TABLE_DELETE, .range = {slice_text("a"), SLICE_NONE}};

    assert_int_equal(table_put(net, 0, "a", "x", 0).status, STATUS_OK);
    assert_int_equal(table_do(net, 1, &act, 0).result.total, 1);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->types, 1u << TYPE_TABLE);
    assert_int_equal(strong_do(net, 2, OP_DELETE, NULL)->status, STATUS_OK);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->status, STATUS_MISSING);
    net_delete(net);
}

/* A lock that nobody holds leaves no row; its tokens go on rising. */
TEST(test_a_table_goes_with_its_last_lease)
{
    struct net *net = strong_net(3);
    uint64_t before;

    (void)table_lease(net, 0, TABLE_GRANT, 5000);
    assert_int_equal(table_put(net, 0, "a", "x", 9).status, STATUS_OK);
    before = table_lease(net, 1, TABLE_REVOKE, 0).reply.revision;
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->status, STATUS_MISSING);
    assert_true(table_put(net, 2, "a", "x", 0).reply.revision > before);
    assert_int_equal(table_get(net, 0, "a").entry.version, 1);
    net_delete(net);
}

/* Whoever waits for another version of the table sleeps through renewals. */
TEST(test_renewals_are_no_news)
{
    struct net *net = strong_net(3);
    uint64_t etag;

    (void)table_lease(net, 0, TABLE_GRANT, 9000);
    assert_int_equal(table_put(net, 0, "a", "x", 9).status, STATUS_OK);
    etag = strong_do(net, 1, OP_GET, NULL)->etag;
    assert_false(table_lease(net, 2, TABLE_RENEW, 0).result.is_missing);
    for (unsigned i = 0; i < 3; i++)
        assert_true(strong_do(net, i, OP_GET, NULL)->etag == etag);
    assert_int_equal(table_put(net, 0, "a", "y", 9).status, STATUS_OK);
    assert_true(strong_do(net, 1, OP_GET, NULL)->etag != etag);
    net_delete(net);
}

/* A client that repeats a request by its key is told which way it went, also the other way. */
TEST(test_a_request_with_a_key_is_told_the_same_again)
{
    struct net *net = strong_net(3);
    struct table_condition test = {.range = {slice_text("a"), SLICE_NONE}, .field = TABLE_VERSION};
    struct table_op act = {.kind = TABLE_PUT, .range = test.range, .value = slice_text("x")};
    struct op op = strong_op(OP_UPDATE, NULL);
    struct table_reply reply;
    struct table_builder ask;
    uint8_t room[512];

    table_build_begin(&ask, room, sizeof(room));
    table_build_if(&ask, &test);
    table_build_then(&ask);
    table_build_op(&ask, &act);
    table_build_else(&ask);
    op.kv.update = UPDATE_TABLE;
    op.kv.body = table_build_end(&ask);
    op.kv.returns_value = true;
    for (unsigned i = 0; i < 4; i++) {
        op.idempotency = slice_text(i < 2 ? "first" : "second");
        assert_int_equal(net_do(net, i % 3, &op)->status, STATUS_OK);
        assert_true(table_reply_open(slice_of(net->reply.bodies[0], 64), &reply));
        assert_int_equal(
            reply.outcome == TABLE_REPEATED ? reply.is_then : reply.outcome == TABLE_THEN, i < 2);
    }
    assert_int_equal(table_get(net, 0, "a").entry.version, 1);
    net_delete(net);
}

TEST(test_a_retry_of_a_refused_request_is_refused)
{
    struct net *net = strong_net(3);
    struct table_op act = {.kind = TABLE_PUT, .lease = 9, .range = {slice_text("a"), SLICE_NONE}};
    struct op op = strong_op(OP_UPDATE, NULL);
    struct table_reply reply;
    struct table_builder ask;
    uint8_t buffer[512];

    table_build_begin(&ask, buffer, sizeof(buffer));
    table_build_then(&ask);
    table_build_op(&ask, &act);
    table_build_else(&ask);
    op.kv.update = UPDATE_TABLE;
    op.kv.body = table_build_end(&ask);
    op.kv.returns_value = true;
    op.idempotency = slice_text("once");
    for (unsigned peer = 0; peer < 3; peer++) {
        assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
        assert_true(table_reply_open(slice_of(net->reply.bodies[0], 64), &reply));
        assert_int_equal(reply.outcome, TABLE_LEASE_GONE);
        (void)table_lease(net, 0, TABLE_GRANT, 9000); /* a new request would succeed now */
    }
    assert_int_equal(table_get(net, 0, "a").result.total, 0);
    net_delete(net);
}

static const struct table_op ENQUEUE[] = {
    {.kind = TABLE_GRANT, .flags = TABLE_SEQUENTIAL, .ttl_ms = 60000},
    {.kind = TABLE_PUT, .flags = TABLE_SEQUENTIAL}};

TEST(test_the_entries_of_a_lock_cannot_be_edited)
{
    struct net *net = strong_net(3);
    uint64_t token = table_do_all(net, 0, ENQUEUE, 2, 0).reply.revision;
    uint8_t name[TABLE_SEQUENTIAL_SIZE];
    struct table_op op = {.kind = TABLE_PUT, .range.from = table_sequential_name(token, name)};

    assert_int_equal(table_put(net, 1, "a", "x", 0).status, STATUS_TYPE);
    assert_int_equal(table_do(net, 2, &op, 0).status, STATUS_TYPE);
    op.kind = TABLE_DELETE;
    assert_int_equal(table_do(net, 0, &op, 0).status, STATUS_TYPE);
    op.kind = TABLE_GET;
    assert_int_equal(table_do(net, 1, &op, 0).entry.changed, token);
    op.kind = TABLE_PUT;
    op.flags = TABLE_KEEP_LEASE; /* the holder replaces its note */
    assert_int_equal(table_do(net, 2, &op, 0).status, STATUS_OK);
    op = (struct table_op){.kind = TABLE_REVOKE, .lease = token};
    assert_int_equal(table_do(net, 0, &op, 0).status, STATUS_OK);
    assert_int_equal(table_put(net, 1, "a", "x", 0).status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_lock_request_leaves_no_trace_in_an_ordinary_table)
{
    struct net *net = strong_net(3);
    uint64_t revision = table_put(net, 0, "007", "x", 0).reply.revision;

    assert_int_equal(table_do_all(net, 1, ENQUEUE, 2, 0).status, STATUS_TYPE);
    assert_int_equal(table_get(net, 2, "007").reply.revision, revision);
    net_delete(net);
}
