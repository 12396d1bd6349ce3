/* node_layout_test.c: when enough owners have said that they hold a partition for others to drop
 * what they have of it. */
#include "net.h"

/* Three owners count and three are to: the last of these four takes the place of the first. */
static const struct place_owners moving = {
    .count = 4,
    .base_count = 3,
    .target_count = 3,
    .peers = {{1, true, false}, {2, true, true}, {3, true, true}, {4, false, true}}};

/* None of them is there to be asked: a majority of both sets decides. */
TEST(test_D16_a_majority_of_both_sets_is_enough)
{
    struct net *net = net_formed(1, 1);

    for (uint16_t said = 0; said < 16; said++) {
        unsigned base = (said & 1u) + (said >> 1 & 1u) + (said >> 2 & 1u);
        unsigned target = (said >> 1 & 1u) + (said >> 2 & 1u) + (said >> 3 & 1u);

        assert_int_equal(node_handoff_is_enough(net->peers[0].node, &moving, said),
                         base >= 2 && target >= 2);
    }
    net_delete(net);
}

TEST(test_D16_who_is_there_has_to_say_so)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[0].node;
    uint16_t dead;
    struct place_owners owners = place_owners(node->place, 0);

    assert_int_equal(owners.count, 3);
    dead = (uint16_t)(1u << place_owners_find(&owners, net->peers[2].node->self));
    assert_true(node_handoff_is_enough(node, &owners, 7));
    assert_false(node_handoff_is_enough(node, &owners, 7 ^ dead));
    net_kill(net, 2);
    for (unsigned s = 0; s < 60 && node_rank(node, owners.peers[dead >> 1].id8) != RANK_DEAD; s++)
        net_run(net, 1000);
    assert_true(node_handoff_is_enough(node, &owners, 7 ^ dead));
    assert_false(node_handoff_is_enough(node, &owners, dead));
    net_delete(net);
}
