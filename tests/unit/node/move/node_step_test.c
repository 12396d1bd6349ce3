/* node_step_test.c: cells split when they are full and merge when they are small, and no key is
 * lost on the way. */
#include "cell_net.h"

TEST(test_K5_a_full_cell_splits)
{
    struct net *net = cell_net_parted();

    for (unsigned i = 0; i < 8; i++)
        for (unsigned j = 0; j < 8; j++)
            assert_int_equal(swim_find(net->peers[i].node->swim, net->peers[j].node->self) != NULL,
                             node_is_in_cell(net->peers[i].node, &net->peers[j].identity.id));
    cell_find_all(net);
    net_run(net, 70000); /* what was left behind is looked for once a minute */
    for (unsigned i = 0; i < 8; i++)
        for (uint32_t p = 0; p < 64; p++)
            assert_false(node_handoff_is_left(net->peers[i].node, p));
    net_delete(net);
}

/* One cell after the other loses its peers, until two hosts are left. */
TEST(test_D1_small_cells_merge)
{
    struct net *net = cell_net_parted();
    struct op leave = {.kind = OP_LEAVE};

    for (unsigned i = 7; i >= 2; i--) {
        (void)net_do(net, i, &leave);
        for (unsigned ms = 0; ms < 2 * NET_FOREVER && !net->peers[i].stops; ms += 100)
            net_run(net, 100);
        assert_int_equal(net->peers[i].stops, 1);
        net_kill(net, i);
        cell_await(net, 0);
        cell_find_all(net);
    }
    assert_int_equal(node_cell_depth(net->peers[0].node), 0);
    cell_find_all(net);
    net_delete(net);
}
