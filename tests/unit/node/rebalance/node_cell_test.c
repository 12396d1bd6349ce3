/* node_cell_test.c: what cells still share, and what a restart knows of its own. */
#include "cell_net.h"

TEST(test_N1_settings_reach_other_cells)
{
    struct net *net = cell_net_parted();
    unsigned other = cell_other(net, 0);
    struct op put = {.kind = OP_SPACE_PUT, .ns = slice_text("n")};
    struct space_settings got;

    put.space.settings.set = SPACE_TTL;
    put.space.settings.ttl_ms = 77000;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    net_run(net, NET_FOREVER);
    for (unsigned i = 0; i < 8; i++) {
        node_space_settings(net->peers[i].node, slice_text("n"), &got);
        assert_int_equal(got.ttl_ms, 77000);
    }
    assert_false(node_is_in_cell(net->peers[0].node, &net->peers[other].identity.id));
    net_delete(net);
}

TEST(test_a_restart_is_in_its_cell)
{
    struct net *net = cell_net_parted();
    unsigned depth = node_cell_depth(net->peers[2].node);
    uint32_t members = swim_count(net->peers[2].node->swim);

    net_kill(net, 2);
    net_boot(net, 2);
    net_run(net, 10);
    assert_int_equal(node_cell_depth(net->peers[2].node), depth);
    assert_int_equal(swim_count(net->peers[2].node->swim), members);
    cell_await(net, 1);
    cell_find_all(net);
    net_delete(net);
}
