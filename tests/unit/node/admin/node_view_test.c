/* node_view_test.c: what a peer tells people of its cluster. */
#include "keys.h"
#include "room.h"

static const struct result_cluster *cluster_of(struct net *net, unsigned peer)
{
    struct op op = {.kind = OP_CLUSTER};

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    return &net->reply.cluster;
}

static void forget(struct net *net, unsigned through, unsigned subject, bool is_expelled)
{
    const struct node_id *id = &net->peers[subject].identity.id;
    struct op op = {.kind = OP_FORGET,
                    .forget.expels = is_expelled,
                    .forget.id = slice_of(id->bytes, sizeof(id->bytes))};

    assert_int_equal(net_do(net, through, &op)->status, STATUS_OK);
}

/* It is no dead peer any more that somebody should see to, nor one whose keys are waited for. */
TEST(test_who_is_given_up_is_missed_by_nobody)
{
    for (unsigned is_expelled = 0; is_expelled < 2; is_expelled++) {
        struct net *net = net_formed(4, 3);
        uint16_t second;

        net_kill(net, 3);
        net_run(net, 10000);
        assert_int_equal(cluster_of(net, 0)->dead, 1);
        assert_int_equal(net_metric(net, 0, METRIC_MEMBERS_DEAD), 1);
        assert_int_equal(step(net, 0, KEY_INSTALL, 0)->status, STATUS_OK);
        second = net->reply.key_ids[1];
        assert_int_equal(step(net, 1, KEY_USE, second)->status, STATUS_CONFLICT);
        forget(net, 0, 3, is_expelled);
        net_run(net, 20000);
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(cluster_of(net, i)->dead, 0);
            assert_int_equal(net->reply.cluster.left, 1);
            assert_int_equal(net->reply.cluster.away_count, 0);
            assert_int_equal(net_metric(net, i, METRIC_MEMBERS_DEAD), 0);
        }
        assert_int_equal(step(net, 1, KEY_USE, second)->status, STATUS_OK);
        assert_int_equal(net->reply.key_missing, 0);
        net_delete(net);
    }
}

/* Cuts the peers below `side` from the others, without a word to either. */
static void part(struct net *net, unsigned side)
{
    net->is_silent = true;
    for (unsigned i = 0; i < net->count; i++)
        for (unsigned j = 0; j < net->count; j++)
            net->cut[i][j] = (i < side) != (j < side);
}

static bool is_ready(struct net *net, unsigned peer)
{
    struct op op = {.kind = OP_READY};

    return net_do(net, peer, &op)->status == STATUS_OK;
}

/* Milliseconds until a peer says that it is not. */
static unsigned ready_for(struct net *net, unsigned peer)
{
    instant from = net->now;

    while (is_ready(net, peer) && net->now < from + INSTANT_MS(NET_FOREVER))
        net_run(net, 100);
    return (unsigned)((net->now - from) / 1000);
}

TEST(test_who_is_cut_off_is_not_ready)
{
    for (unsigned side = 1; side <= 2; side++) {
        struct net *net = net_formed(5, 3);

        for (unsigned i = 0; i < 100; i++, net_run(net, 100))
            assert_true(is_ready(net, 0));
        part(net, side);
        assert_true(ready_for(net, 0) < 4000);
        assert_true(net->reply.cluster.partitions_unavailable > 0);
        part(net, 0);
        net_run(net, 20000);
        assert_true(is_ready(net, 0));
        net_delete(net);
    }
}

TEST(test_where_members_answer_http)
{
    struct net *net = net_formed(3, 3);
    struct address http;
    unsigned ports = 0;

    for (uint32_t i = 0; i < 3; i++) {
        assert_true(node_http_at(net->peers[0].node, i, &http));
        assert_int_not_equal(http.family, 0);
        ports += http.port;
    }
    assert_int_equal(ports, 8000 + 8001 + 8002);
    assert_false(node_http_at(net->peers[0].node, 3, &http));
    assert_int_equal(http.family, 0);
    net_delete(net);
}
