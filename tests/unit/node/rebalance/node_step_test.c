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

/* Makes eight peers whose ids begin with the three bits in `prefixes`. */
static struct net *net_with_prefixes(const uint8_t prefixes[NET_PEERS])
{
    static const char *const seeds[NET_PEERS] = {"", "0", "0", "0", "0", "0", "0", "0"};
    struct net *net = net_new(NET_PEERS, 1, seeds);
    uint8_t seed[SEAL_SEED_SIZE] = {0};

    for (unsigned i = 0; i < NET_PEERS; i++) {
        net_kill(net, i);
        do {
            seed[0]++;
            assert_int_equal(seal_identity_from_seed(&net->peers[i].identity, seed), STATUS_OK);
        } while (net->peers[i].identity.id.bytes[0] >> 5 != prefixes[i]);
    }
    for (unsigned i = 0; i < NET_PEERS; i++)
        net_boot(net, i);
    return net;
}

/* The last peer leaves a cell of two. The other half of that cell is split once, or twice. */
TEST(test_K15_a_small_cell_merges_with_a_half_that_is_split)
{
    static const uint8_t prefixes[][NET_PEERS] = {{4, 4, 4, 6, 6, 6, 0, 0},
                                                  {4, 4, 6, 6, 7, 7, 0, 0}};

    net_cell_max = 4;
    for (unsigned run = 0; run < 2; run++) {
        struct net *net = net_with_prefixes(prefixes[run]);
        struct op leave = {.kind = OP_LEAVE};

        net_run(net, 90000);
        cell_await(net, 1);
        assert_int_equal(node_cell_depth(net->peers[5].node), 2 + run);
        for (unsigned k = 0; k < CELL_KEYS; k++)
            assert_int_equal(net_put(net, k % 8, cell_key(k), "v")->status, STATUS_OK);
        (void)net_do(net, 7, &leave);
        for (unsigned ms = 0; ms < NET_FOREVER && !net->peers[7].stops; ms += 100)
            net_run(net, 100);
        net_kill(net, 7);
        net_run(net, 120000);
        cell_await(net, 0);
        for (unsigned i = 0; i < 7; i++)
            assert_int_equal(node_cell_depth(net->peers[i].node), 0);
        cell_find_all(net);
        net_delete(net);
    }
}
