/* node_mesh_test.c: a question to all peers at once: who is silent holds nobody up for long. */
#include "net.h"

static const struct op sizes = {.kind = OP_SPACE_LIST, .space.with_sizes = true};

TEST(test_who_is_silent_is_counted)
{
    struct net *net = net_formed(4, 3);
    instant begun;

    net_fill(net, 4, 10);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 0);
    net->peers[2].sleeps_until = net->now + INSTANT_MS(1500); /* it is not suspected yet */
    begun = net->now;
    assert_int_equal(net_do(net, 0, &sizes)->silent, 1);
    assert_int_equal(net->reply.space_count, 1);
    assert_true(net->now - begun <= INSTANT_MS(1100));
    net_run(net, 5000);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 0);
    net_delete(net);
}

TEST(test_one_peer_asks_nobody)
{
    struct net *net = net_formed(1, 3);

    net_fill(net, 1, 10);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 0);
    assert_int_equal(net->reply.spaces[0].keys, 10);
    net_delete(net);
}

/* An answer that nobody waits for any more is no answer to anything else. */
TEST(test_late_answers_are_dropped)
{
    struct net *net = net_formed(3, 3);

    net->peers[2].sleeps_until = net->now + INSTANT_MS(1300);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 1);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 0);
    assert_int_equal(net->reply.spaces[0].keys, 1);
    net_delete(net);
}
