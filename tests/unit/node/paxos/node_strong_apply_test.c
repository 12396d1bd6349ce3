/* node_strong_apply_test.c: what changes do to a value, and what each is told. */
#include "gc_net.h"
#include "strong_net.h"

static struct op one_more(uint64_t stamp)
{
    static const uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    struct op op = strong_op(OP_UPDATE, NULL);

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, sizeof(one));
    op.kv.returns_value = true;
    op.kv.once = (struct dot){77, stamp};
    return op;
}

TEST(test_a_change_that_is_repeated_counts_once)
{
    struct net *net = strong_net(5);
    struct op first = one_more(1000), second = one_more(2000);

    assert_int_equal(net_do(net, 0, &first)->number, 1);
    assert_int_equal(net_do(net, 1, &second)->number, 2);
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(net_do(net, i, &first)->status, STATUS_OK);
    first.kv.once.stamp++;
    assert_int_equal(net_do(net, 2, &first)->number, 3);
    net_delete(net);
}

/* A context is what a client has seen: it changes that, or nothing. */
TEST(test_a_context_that_is_old_is_refused)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "mine");
    char context[CONTEXT_SIZE_MAX];

    (void)strong_do(net, 0, OP_PUT, "a");
    memcpy(context, strong_do(net, 1, OP_GET, NULL)->context, sizeof(context));
    op.kv.context = slice_of(context, net->reply.context_size);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_PRECONDITION);
    assert_string_equal(net->reply.bodies[0], "mine");
    net_delete(net);
}

TEST(test_nobody_sees_a_value_again_whose_time_is_up)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "short");

    op.kv.ttl_ms = 1000;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_string_equal(strong_do(net, 1, OP_GET, NULL)->bodies[0], "short");
    net_run(net, 1500);
    assert_int_equal(strong_do(net, 0, OP_GET, NULL)->status, STATUS_MISSING);
    op.kv.ttl_ms = 0;
    op.condition = CONDITION_ABSENT;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_PRECONDITION);
    net_delete(net);
}

/* Who held the lock before writes late: the store has seen the next holder's token. */
TEST(test_a_write_under_an_old_token_is_refused)
{
    struct net *net = strong_net(5);
    struct op late = strong_op(OP_PUT, "late"), next = strong_op(OP_PUT, "next"), other = late;

    late.kv.fence = (struct dot){7, 100};
    next.kv.fence = (struct dot){7, 200};
    other.kv.fence = (struct dot){8, 50};
    assert_int_equal(net_do(net, 0, &late)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &next)->status, STATUS_OK);
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(net_do(net, i, &late)->status, STATUS_PRECONDITION);
    assert_string_equal(strong_do(net, 2, OP_GET, NULL)->bodies[0], "next");
    assert_int_equal(net_do(net, 3, &next)->status, STATUS_OK);
    assert_int_equal(net_do(net, 4, &other)->status, STATUS_OK); /* tokens of one lock compare */
    net_delete(net);
}

TEST(test_a_deleted_key_keeps_its_token_while_a_write_can_be_delayed)
{
    for (unsigned exists = 0; exists < 2; exists++) {
        struct net *net = strong_net(3);
        struct op late = strong_op(OP_PUT, "late"), next = strong_op(OP_DELETE, NULL);

        late.kv.fence = (struct dot){7, 100};
        next.kv.fence = (struct dot){7, 200};
        for (unsigned i = 0; i < 3; i++)
            gc_on(net, i);
        if (exists)
            assert_int_equal(net_do(net, 0, &late)->status, STATUS_OK);
        assert_int_equal(net_do(net, 1, &next)->status, STATUS_OK);
        net_run(net, REQUEST_TIMEOUT_MAX_MS);
        assert_int_equal(net_do(net, 2, &late)->status, STATUS_PRECONDITION);
        net_run(net, CRDT_ONCE_KEEP_MS + 15000);
        assert_int_equal(net_do(net, 2, &late)->status, STATUS_OK); /* the row was collected */
        net_delete(net);
    }
}

/* Clients at three peers create one key while its empty namespace moves to other partitions. */
TEST(test_a_key_is_created_once_while_an_empty_namespace_changes_its_replicas)
{
    for (unsigned delay_ms = 0; delay_ms < 12; delay_ms++) {
        struct net *net = strong_net(5);
        struct op create = strong_op(OP_PUT, "v");
        struct op change = {.kind = OP_SPACE_PUT,
                            .ns = slice_text(LOCKS),
                            .space.settings = {.set = SPACE_REPLICAS, .replicas = 1}};
        ticket changed = net_ask(net, 0, &change), asked[3];
        unsigned created = 0;

        create.condition = CONDITION_ABSENT;
        net_run(net, delay_ms);
        for (unsigned i = 0; i < 3; i++) {
            asked[i] = net_ask(net, i + 1, &create);
            net_run(net, 3);
        }
        net_run(net, 3000);
        for (unsigned i = 0; i < 3; i++)
            created += net->answered[asked[i] % NET_ANSWERS] > 0;
        assert_int_equal(created, 1);
        assert_true(delay_ms < 11 || net->answered[changed % NET_ANSWERS] > 0);
        net_delete(net);
    }
}

/* What is refused for want of room leaves the value as it was. */
TEST(test_a_full_namespace_takes_no_more)
{
    struct net *net = strong_net(3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space.settings = {.set = SPACE_CONFLICT | SPACE_QUOTA,
                                       .conflict = CONFLICT_STRONG,
                                       .quota = 1000}};
    static char large[1500];

    assert_int_equal(strong_do(net, 0, OP_PUT, "v")->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    memset(large, 'x', sizeof(large) - 1);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(strong_do(net, i, OP_PUT, large)->status, STATUS_QUOTA);
    assert_string_equal(strong_do(net, 1, OP_GET, NULL)->bodies[0], "v");
    assert_int_equal(strong_do(net, 1, OP_PUT, "w")->status, STATUS_OK);
    assert_int_equal(strong_do(net, 2, OP_DELETE, NULL)->status, STATUS_OK);
    net_delete(net);
}

/* An owner stands still, so the edge asks the next one. When the first wakes up the condition
 * holds, or there is something to delete. */
TEST(test_what_was_refused_is_not_done_later)
{
    struct net *net = strong_net(3);

    for (unsigned i = 0; i < 30; i++) {
        unsigned sleeper = i % 6, edge = (sleeper + 1) % 3;
        struct op op = strong_op(sleeper < 3 ? OP_PUT : OP_DELETE, sleeper < 3 ? "late" : NULL);

        if (sleeper < 3) {
            assert_int_equal(strong_do(net, edge, OP_PUT, "first")->status, STATUS_OK);
            op.condition = CONDITION_ABSENT;
        }
        net->peers[sleeper % 3].sleeps_until = net->now + INSTANT_MS(1500 + i / 6 * 300);
        assert_int_equal(net_do(net, edge, &op)->status,
                         sleeper < 3 ? STATUS_PRECONDITION : STATUS_OK);
        assert_int_equal(
            strong_do(net, edge, sleeper < 3 ? OP_DELETE : OP_PUT, sleeper < 3 ? NULL : "new")
                ->status,
            STATUS_OK);
        net_run(net, 6000);
        assert_string_equal(
            strong_do(net, edge, OP_GET, NULL)->status == STATUS_OK ? net->reply.bodies[0] : "",
            sleeper < 3 ? "" : "new");
        if (sleeper >= 3)
            assert_int_equal(strong_do(net, edge, OP_DELETE, NULL)->status, STATUS_OK);
    }
    net_delete(net);
}

TEST(test_the_time_of_a_strong_key_is_that_of_its_last_change)
{
    struct net *net = strong_net(3);
    struct op refused = strong_op(OP_PUT, "c");
    uint64_t first, second;

    assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
    first = strong_do(net, 1, OP_GET, NULL)->modified_ms;
    for (unsigned i = 1; i <= 3; i++) { /* these changes share a ballot */
        net_run(net, 5000);
        assert_int_equal(strong_do(net, 0, OP_PUT, "b")->status, STATUS_OK);
        second = strong_do(net, 1, OP_GET, NULL)->modified_ms;
        assert_in_range(second - first, i * 5000, i * 5000 + 200);
    }
    net_run(net, 5000);
    refused.condition = CONDITION_ABSENT;
    assert_int_equal(net_do(net, 0, &refused)->status, STATUS_PRECONDITION);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->modified_ms, second);
    net_delete(net);
}
