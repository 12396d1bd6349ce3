/* node_table_test.c: two tables that differ become equal, and a small difference in a large table
 * costs little. */
#include "net.h"
#include "room.h"

#define STRANGERS 200u

/* Lets the first peer compare its table with that of the second; bytes both have sent. */
static uint64_t compare(struct net *net)
{
    struct node *a = net->peers[0].node, *b = net->peers[1].node;
    uint64_t before =
        a->metrics.values[METRIC_MESH_BYTES_OUT] + b->metrics.values[METRIC_MESH_BYTES_OUT];

    a->fx = &net->fx;
    node_table_soon(a, b->self);
    node_flush(a, &net->fx);
    for (uint32_t i = 0; i < net->fx.count; i++)
        net_effect(net, &net->peers[0], &net->fx.items[i]);
    effects_reset(&net->fx);
    a->fx = NULL;
    net_run(net, 200); /* a link may have to be made */
    return a->metrics.values[METRIC_MESH_BYTES_OUT] + b->metrics.values[METRIC_MESH_BYTES_OUT] -
           before;
}

static struct net *large_tables(void)
{
    struct net *net = net_formed(2, 2);

    for (unsigned i = 0; i < STRANGERS; i++) {
        net_meet(net, 0, i, SELF_LEFT);
        net_meet(net, 1, i, SELF_LEFT);
    }
    net_run(net, 60000); /* news of them has gone round */
    assert_true(node_digest(net->peers[0].node) == node_digest(net->peers[1].node));
    return net;
}

TEST(test_one_difference_in_a_large_table_costs_little)
{
    struct net *net = large_tables();
    uint64_t bytes;

    for (unsigned from = 0; from < 2; from++) {
        net->cut[0][1] = net->cut[1][0] = true; /* gossip of it is lost */
        net_meet(net, from, STRANGERS + from, SELF_LEFT);
        net_run(net, 1500);
        net->cut[0][1] = net->cut[1][0] = false;
        net_run(net, 300);
        bytes = compare(net);
        net_run(net, 2000);
        assert_true(node_digest(net->peers[0].node) == node_digest(net->peers[1].node));
        assert_int_equal(swim_count(net->peers[1 - from].node->swim), STRANGERS + 3 + from);
        assert_in_range(bytes, 600, 5000); /* all rows of both: 7,000 and more */
    }
    net_delete(net);
}

TEST(test_equal_tables_cost_their_sums)
{
    struct net *net = large_tables();

    assert_in_range(compare(net), 1024, 2500);
    net_delete(net);
}

TEST(test_small_tables_are_listed_at_once)
{
    struct net *net = net_formed(2, 2);

    net_run(net, 2000);
    net_meet(net, 1, 0, SELF_LEFT);
    assert_in_range(compare(net), 100, 2500);
    assert_int_equal(swim_count(net->peers[0].node->swim), 3);
    net_delete(net);
}
