/* node_trust_test.c: how far a peer may go by its own rows. */
#include "net.h"
#include "room.h"

TEST(test_one_partition_is_lacked_and_no_other)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;

    for (uint32_t p = 0; p < 64; p++)
        assert_false(node_lacks(node, p));
    node_lack(node, 9);
    for (uint32_t p = 0; p < 64; p++)
        assert_int_equal(node_lacks(node, p), p == 9);
    assert_false(node->is_recovering);
    node_lack_all(node);
    for (uint32_t p = 0; p < 1u << PARTITION_BITS_MAX; p++)
        assert_true(node_lacks(node, p));
    assert_true(node->is_recovering);
    net_delete(net);
}

/* Sums say something when the store is open and every partition was counted. */
TEST(test_sums_count_when_all_is_counted)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;

    node->phase = NODE_SCANNING;
    assert_false(node_is_counted(node));
    node->phase = NODE_OPEN;
    assert_true(node_is_counted(node));
    node->state.recount->unknown[2] = 1;
    node->unknown_count = 1;
    assert_true(node_recount_is_unknown(node, 16));
    assert_false(node_recount_is_unknown(node, 17));
    assert_false(node_is_counted(node));
    assert_int_equal(node_uncounted(node), 1);
    net_delete(net);
}
