/* node_peer_test.c: finding a peer by its name. */
#include "net.h"
#include "room.h"

TEST(test_a_name_means_the_live_peer_and_not_one_that_it_replaced)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;

    for (unsigned number = 1; number < 5; number++) {
        net_meet(net, 0, number, 0);
        assert_int_equal(node_rank(node, node_peer_named(node, slice_text("stranger"))),
                         RANK_ALIVE);
        net_run(net, 30000); /* it never replies, and is declared dead */
    }
    net_delete(net);
}
