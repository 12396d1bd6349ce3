/* node_condition_test.c: what quorum says of an operation, as it is told to whoever asked. */
#include "net.h"

static struct node_outcome told(const struct quorum_role *roles, uint8_t count, enum status status)
{
    struct net *net = net_formed(1, 1);
    struct quorum_output done = {.status = status, .roles = roles, .role_count = count};
    struct node_outcome outcome = {.route_count = 0};

    net->peers[0].node->self = 1;
    node_quorum_outcome(net->peers[0].node, &done, &outcome);
    net->peers[0].node->self = id_prefix(&net->peers[0].identity.id);
    net_delete(net);
    return outcome;
}

TEST(test_the_route_says_what_each_peer_did)
{
    static const struct quorum_role roles[] = {
        {.id8 = 1, .is_answered = true},
        {.id8 = 2, .is_answered = true, .took_us = 70},
        {.id8 = 3, .status = STATUS_DEADLINE},
        {.id8 = 4, .is_answered = true, .is_fallback = true},
    };
    static const uint8_t expected[] = {ROLE_COORD, ROLE_REPLICA, ROLE_FAILED, ROLE_HINT};
    struct node_outcome outcome = told(roles, 4, STATUS_OK);

    assert_int_equal(outcome.route_count, 4); /* this peer once: it coordinates */
    for (uint8_t i = 0; i < 4; i++) {
        assert_int_equal(outcome.route[i].id8, i + 1);
        assert_int_equal(outcome.route[i].roles, expected[i]);
    }
    assert_int_equal(outcome.route[1].took_us, 70);
}

/* An owner that is full explains a refusal for want of room, one that was silent does not. */
TEST(test_the_owners_to_blame_are_named)
{
    static const struct quorum_role roles[] = {
        {.id8 = 2, .status = STATUS_DEADLINE},
        {.id8 = 3, .status = STATUS_NO_SPACE},
        {.id8 = 4, .status = STATUS_UNREACHABLE},
        {.id8 = 5, .status = STATUS_NO_SPACE, .is_fallback = true},
    };

    struct node_outcome outcome = told(roles, 4, STATUS_NO_SPACE);

    assert_int_equal(outcome.absent_count, 1);
    assert_int_equal(outcome.absent[0], 3);
    assert_int_equal(told(roles, 4, STATUS_UNREACHABLE).absent[0], 4);
    assert_int_equal(told(roles, 4, STATUS_OVERLOAD).absent_count, 3); /* for want of better: all */
    outcome = told(roles + 3, 1, STATUS_NO_SPACE);
    assert_int_equal(outcome.absent_count, 0); /* it stood in, it owns nothing */
}
