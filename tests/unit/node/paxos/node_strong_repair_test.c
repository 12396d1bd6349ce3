#include "net.h"

static uint64_t rounds(struct net *net)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < net->count && net->peers[i].node; i++)
        sum += net_metric(net, i, METRIC_ROUNDS_AGREED);
    return sum;
}

static struct net *formed(void)
{
    struct net *net = net_formed(3, 3);
    struct op space = {.kind = OP_SPACE_PUT,
                       .ns = slice_text("n"),
                       .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    assert_int_equal(net_do(net, 0, &space)->status, STATUS_OK);
    net_run(net, 5000);
    return net;
}

TEST(test_versions_that_a_majority_holds_are_copied_without_rounds)
{
    struct net *net = formed();
    uint64_t before;

    net_kill(net, 2);
    net_run(net, 20000);
    net_fill(net, 2, 50);
    before = rounds(net);
    net_boot(net, 2);
    net_run(net, 20000);
    assert_int_equal(net->peers[2].node->keys, net->peers[0].node->keys);
    assert_int_equal(rounds(net), before);
    net_delete(net);
}

TEST(test_a_version_that_one_replica_holds_takes_a_round)
{
    struct net *net = formed();
    struct node_id owners[REPLICAS_MAX];
    unsigned first = 0;
    uint64_t before;

    assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
    net_run(net, 1000);
    (void)node_owners(net->peers[0].node,
                      node_partition_of(net->peers[0].node, slice_text("n"), slice_text("k")),
                      owners);
    while (!id_equal(&net->peers[first].identity.id, owners))
        first++;
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].commit = i == first ? STATUS_OK : STATUS_NO_SPACE;
    assert_int_not_equal(net_put(net, first, "k", "failed")->status, STATUS_OK);
    before = rounds(net);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].commit = STATUS_OK;
    net_run(net, 30000);
    assert_true(rounds(net) > before);
    net_delete(net);
}
