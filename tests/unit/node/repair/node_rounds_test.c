/* node_rounds_test.c: pings tell whether copies match; rounds are for when they do not. */
#include "net.h"
#include "room.h"

static uint64_t rounds_of(struct net *net)
{
    return net->peers[0].node->metrics.values[METRIC_SYNC_ROUNDS] +
           net->peers[1].node->metrics.values[METRIC_SYNC_ROUNDS];
}

static struct net *pair_at_rest(void)
{
    struct net *net = net_formed(2, 2);

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_run(net, 10000);
    return net;
}

TEST(test_equal_copies_need_no_rounds)
{
    struct net *net = pair_at_rest();
    uint64_t before = rounds_of(net),
             told = node_rows_told(net->peers[0].node, net->peers[1].node->self);

    assert_true(told != 0);
    assert_true(told == node_rows_told(net->peers[1].node, net->peers[0].node->self));
    net_run(net, 60000); /* sixty times the interval */
    assert_int_equal(rounds_of(net), before);
    net_delete(net);
}

TEST(test_a_difference_is_found_and_mended)
{
    struct net *net = pair_at_rest();
    struct node *node = net->peers[1].node;
    struct hash16 odd = {{1}}, none = {{0}};
    uint64_t before = rounds_of(net);

    sync_change(node->sync, 7, 0, &none, &odd); /* as if a row were there */
    net_run(net, 10000);
    assert_true(rounds_of(net) > before);
    net_delete(net);
}

TEST(test_nothing_is_told_while_it_changes)
{
    struct net *net = pair_at_rest();
    struct node *node = net->peers[0].node;
    uint64_t other = net->peers[1].node->self;

    node_lack(node, 0);
    assert_int_equal(node_rows_told(node, other), 0);
    node->is_lacking = false;
    assert_true(node_rows_told(node, other) != 0);
    net_delete(net);
}

/* Two of many peers hear each other rarely: what was equal rests the longer. */
TEST(test_more_peers_make_no_more_rounds)
{
    struct net *net = pair_at_rest();
    struct node *node = net->peers[0].node;
    uint64_t other = net->peers[1].node->self, told = node_rows_told(node, other);
    uint64_t interval = INSTANT_MS(node->config.sync_interval_ms);
    struct node_peer *peer = node_peer(node, other);

    node_rows_heard(node, other, told);
    assert_int_equal(peer->sync_at, node->now + interval);
    for (unsigned i = 0; i < 100; i++)
        net_meet(net, 0, i, 0);
    node_rows_heard(node, other, told);
    assert_int_equal(peer->sync_at, node->now + 6 * interval);
    node_rows_heard(node, other, told + 1);
    assert_int_equal(peer->sync_at, node->now + 2 * interval);
    net_delete(net);
}

TEST(test_only_a_recovering_peer_pulls_from_a_peer_that_pulls_from_it)
{
    static const uint8_t root[12] = {1};
    struct net *net = pair_at_rest();
    struct node *node = net->peers[0].node;
    uint64_t other = net->peers[1].node->self, layout = place_layout(node->place);
    struct message ask = {
        .kind = MESSAGE_AE_ROOT,
        .ae_root = {.layout = layout, .round = 77, .root = slice_of(root, sizeof(root))}};

    node->fx = &net->fx;
    sync_receive(node->sync, node->now, other, layout, &ask);
    node_peer(node, other)->sync_at = 0;
    node_sync_tick(node);
    assert_false(sync_is_pulling(node->sync));
    node_lack(node, 0);
    node_sync_tick(node);
    assert_true(sync_is_pulling(node->sync));
    effects_reset(&net->fx);
    net_delete(net);
}
