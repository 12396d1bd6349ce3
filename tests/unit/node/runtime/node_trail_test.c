/* node_trail_test.c: one client writes one key in order, through whatever peers; one of them was
 * away in between. One value is left, and the answer knows that there was one before. */
#include "net.h"

static void assert_replaces(struct net *net, unsigned back)
{
    struct op all = net_op(OP_GET, "k", NULL);
    const struct net_reply *reply = net_put(net, back, "k", "three");

    assert_int_equal(reply->status, STATUS_OK);
    assert_false(reply->is_created);
    all.consistency = CONSISTENCY_ALL;
    net_run(net, 10000);
    for (unsigned i = 0; i < net->count; i++) {
        reply = net_do(net, i, &all);
        assert_int_equal(reply->values, 1);
        assert_string_equal(reply->bodies[0], "three");
    }
}

/* Written through the first while the last is away. */
static void write_without(struct net *net, unsigned last)
{
    uint64_t id8 = id_prefix(&net->peers[last].identity.id);

    for (unsigned s = 0; s < 60 && node_rank(net->peers[0].node, id8) != RANK_DEAD; s++)
        net_run(net, 1000);
    assert_int_equal(node_rank(net->peers[0].node, id8), RANK_DEAD);
    assert_true(net_put(net, 0, "k", "one")->is_created);
    assert_false(net_put(net, 0, "k", "two")->is_created);
}

TEST(test_a_start_knows_that_it_may_lack_rows)
{
    struct net *net = net_formed(3, 3);

    net_kill(net, 2);
    write_without(net, 2);
    net_boot(net, 2);
    while (!node_is_ready(net->peers[2].node))
        net_run(net, 1);
    assert_true(net->peers[2].node->state.net->is_trailing);
    assert_replaces(net, 2);
    net_run(net, 10000);
    for (unsigned i = 0; i < 3; i++)
        assert_false(
            net->peers[i].node->state.net->is_trailing); /* and nobody asks first any more */
    net_delete(net);
}

TEST(test_a_peer_that_was_cut_off_may_lack_rows)
{
    struct net *net = net_formed(3, 3);

    net->cut[2][0] = net->cut[2][1] = net->cut[0][2] = net->cut[1][2] = true;
    write_without(net, 2);
    memset(net->cut, 0, sizeof(net->cut));
    while (!node_peer_is_reachable(net->peers[2].node, net->peers[0].node->self) &&
           !node_peer_is_reachable(net->peers[2].node, net->peers[1].node->self))
        net_run(net, 1);
    assert_replaces(net, 2);
    net_delete(net);
}

/* It stood still and believes that nothing happened. */
TEST(test_a_peer_that_stood_still_may_lack_rows)
{
    struct net *net = net_formed(3, 3);

    net->peers[2].sleeps_until = INSTANT_NEVER;
    write_without(net, 2);
    net->peers[2].sleeps_until = 0;
    assert_replaces(net, 2);
    net_delete(net);
}
