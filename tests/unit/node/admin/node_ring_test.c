/* node_ring_test.c: who owns how much adds up, and names the owners that a lookup does. */
#include "net.h"
#include "room.h"

/* Asks the node itself: what is told lives as long as its effects. */
static const struct result_ring *ring(struct net *net, unsigned through, bool is_many,
                                      struct result *result)
{
    struct node *node = net->peers[through].node;
    struct op op = {.kind = OP_RING, .ns = slice_text("n"), .ring.with_partitions = is_many};

    node->fx = &net->fx;
    node_ring(node, &op, result);
    assert_int_equal(result->status, STATUS_OK);
    return result->ring.shares;
}

TEST(test_shares_add_up)
{
    struct net *net = net_formed(4, 3);
    struct result result = {0};
    const struct result_ring *all = ring(net, 1, true, &result);
    uint32_t copies = 0, firsts = 0;

    assert_int_equal(all->partitions, 8);
    assert_int_equal(all->share_count, 4);
    for (uint32_t i = 0; i < all->share_count; i++) {
        copies += all->shares[i].partitions;
        firsts += all->shares[i].first;
        assert_int_equal(all->shares[i].weight, 256);
    }
    assert_int_equal(copies, 8 * 3);
    assert_int_equal(firsts, 8);
    assert_int_equal(all->under, 0);
    for (uint32_t p = 0; p < 8; p++) {
        struct node_id ids[SET_MAX];
        unsigned count = node_owners(net->peers[2].node, p, ids);

        assert_int_equal(all->parts[p].count, count);
        for (unsigned i = 0; i < count; i++)
            assert_int_equal(all->shares[all->parts[p].owners[i]].id8, id_prefix(&ids[i]));
    }
    net_delete(net);
}

TEST(test_the_dead_are_missed)
{
    struct net *net = net_formed(3, 3);
    struct result result = {0};
    const struct result_ring *all;

    net_kill(net, 0);
    net_run(net, 5000);
    all = ring(net, 1, false, &result);
    assert_null(all->parts);
    assert_int_equal(all->under, 8);
    assert_int_equal(all->unavailable, 0);
    net_kill(net, 2);
    net_run(net, 5000);
    assert_int_equal(ring(net, 1, false, &result)->unavailable, 8);
    net_delete(net);
}
