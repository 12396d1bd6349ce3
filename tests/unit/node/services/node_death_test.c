/* node_death_test.c: a death counts only when a majority cannot reach the peer. */
#include "service_net.h"

/* Asks as the Consul front end does, for at most three seconds. */
static enum status confirm(struct net *net, unsigned asker, uint64_t id8, uint64_t incarnation)
{
    struct op op = {.kind = OP_SERVICE,
                    .service = {.step = SERVICE_CONFIRM, .home = id8, .known_change = incarnation}};
    enum status status = STATUS_OK;

    for (unsigned i = 0; i < 12 && status == STATUS_OK; i++)
        status = net_do(net, asker, &op)->status;
    return status;
}

static const struct swim_view *view_of(struct net *net, unsigned viewer, uint64_t id8)
{
    return swim_find(net->peers[viewer].node->swim, id8);
}

TEST(test_a_death_is_confirmed_once_for_all_earlier_sessions)
{
    struct net *net = net_formed(3, 3);
    uint64_t id8 = net->peers[2].node->self, incarnation = view_of(net, 0, id8)->incarnation;
    instant start;

    assert_int_equal(confirm(net, 0, id8, incarnation), STATUS_PRECONDITION);
    net_kill(net, 2);
    net_run(net, 10000);
    assert_int_equal(confirm(net, 0, id8, incarnation), STATUS_MISSING);
    start = net->now;
    assert_int_equal(confirm(net, 0, id8, incarnation - 1), STATUS_MISSING);
    assert_true(net->now < start + INSTANT_MS(100));
    net_kill(net, 1); /* a later session needs a new majority */
    assert_int_equal(confirm(net, 0, id8, incarnation + 1), STATUS_OK);
    net_delete(net);
}

TEST(test_CL4_a_peer_that_rejoins_confirms_no_death)
{
    struct net *net = net_formed(3, 3);
    uint64_t id8 = net->peers[2].node->self, incarnation = view_of(net, 0, id8)->incarnation;

    for (unsigned i = 1; i < 3; i++)
        net->cut[0][i] = net->cut[i][0] = true;
    for (unsigned s = 0; s < 120 && view_of(net, 0, id8)->rank != RANK_DEAD; s++)
        net_run(net, 1000);
    assert_int_equal(confirm(net, 0, id8, incarnation), STATUS_OK);
    net->cut[0][1] = net->cut[1][0] = false;
    for (unsigned i = 0; i < 10; i++)
        assert_int_not_equal(confirm(net, 0, id8, incarnation), STATUS_MISSING);
    net_delete(net);
}
