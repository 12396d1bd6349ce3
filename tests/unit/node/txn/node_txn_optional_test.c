/* node_txn_optional_test.c: an optional transaction gives way whenever locks would do harm. */
#include "paxos/script_net.h"

/* A transaction that increments the keys "a" and "k". */
static struct op increments(bool is_optional)
{
    struct op op = script_op(SCRIPT_NONE);
    struct writer out = writer_over(script_room, sizeof script_room);

    for (unsigned i = 0; i < 2; i++) {
        struct buffer steps;

        buffer_init(&steps, 1000);
        script_put_add(&steps, i ? "k" : "a", "1");
        script_put_part(&out, i ? "k" : "a", &steps);
        buffer_close(&steps);
    }
    op.kv.body = writer_done(&out);
    op.kv.txn.is_optional = is_optional;
    return op;
}

static bool commits(struct net *net, unsigned peer)
{
    struct op op = increments(true);

    if (net_do(net, peer, &op)->status == STATUS_OK)
        return true;
    assert_int_equal(net->reply.status, STATUS_CONFLICT);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    return false;
}

/* Starts an ordinary transaction at peer 0, which stalls for a second when it has locked "k". */
static void hold_locks(struct net *net)
{
    struct op op = increments(false);

    (void)net_ask(net, 0, &op);
    for (unsigned ms = 0; !crdt_order_is_locked(strong_row(net, 1)); ms++) {
        assert_in_range(ms, 0, 100);
        net_run(net, 1);
    }
    net->peers[0].sleeps_until = net->now + INSTANT_S(1);
}

TEST(test_a_large_value_is_not_rewritten)
{
    static char large[20000];
    struct net *net = strong_net(3);
    uint64_t version;

    memset(large, 'x', sizeof large - 1);
    assert_int_equal(strong_do(net, 0, OP_PUT, large)->status, STATUS_OK);
    net_run(net, 100);
    version = crdt_order_version(strong_row(net, 0));
    for (unsigned peer = 0; peer < 3; peer++)
        assert_false(commits(net, peer));
    net_run(net, 100);
    assert_int_equal(crdt_order_version(strong_row(net, 0)), version);
    assert_int_equal(script_number(net, 0, "a"), 0);
    assert_int_equal(strong_do(net, 0, OP_PUT, "1")->status, STATUS_OK);
    assert_true(commits(net, 0));
    net_delete(net);
}

TEST(test_a_locked_key_aborts_it)
{
    struct net *net = strong_net(3);

    assert_true(commits(net, 1));
    hold_locks(net);
    assert_false(commits(net, 1));
    net_run(net, 3000);
    assert_int_equal(script_number(net, 2, "a"), 2);
    assert_int_equal(script_number(net, 2, "k"), 2);
    net_delete(net);
}

TEST(test_a_key_whose_lock_delayed_a_request_is_not_locked_for_a_while)
{
    struct net *net = strong_net(3);

    assert_true(commits(net, 1));
    hold_locks(net);
    assert_int_equal(strong_do(net, 1, OP_PUT, "7")->status, STATUS_OK);
    net_run(net, 2000);
    assert_false(commits(net, 1));
    net_run(net, 10000);
    assert_true(commits(net, 1));
    assert_int_equal(script_number(net, 2, "k"), 8);
    net_delete(net);
}

TEST(test_it_locks_nothing_near_a_quota)
{
    struct net *net = strong_net(3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space.settings = {.set = SPACE_CONFLICT | SPACE_QUOTA,
                                       .conflict = CONFLICT_STRONG,
                                       .quota = 1u << 30}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_true(commits(net, 0));
    op.space.settings.quota = 100000;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_false(commits(net, 0));
    net_delete(net);
}
