/* node_relay_test.c: two peers between which nothing passes speak through a third. */
#include "net.h"
#include "room.h"

/* Breaks what stands between two peers and swallows all that follows, dials too. */
static void cut(struct net *net, unsigned a, unsigned b)
{
    net->is_silent = true;
    net->cut[a][b] = net->cut[b][a] = true;
    for (int at = 0; at < NET_LINKS; at++)
        for (unsigned side = 0; side < 2; side++)
            if (net->links[at].is_open[side] && net->links[at].peer[side] == a &&
                net->links[at].peer[!side] == b) {
                net_push(net, NET_DOWN, a, SLICE_NONE)->link = net->links[at].link[side];
                net_push(net, NET_DOWN, b, SLICE_NONE)->link = net->links[at].link[!side];
                net->links[at].is_open[0] = net->links[at].is_open[1] = false;
            }
}

static const struct node_link *link_between(struct net *net, unsigned from, unsigned to)
{
    return node_peer(net->peers[from].node, id_prefix(node_self(net->peers[to].node)))->link;
}

/* Peer 0 writes to all three owners: number of copies within the time of the request. */
static unsigned write_to_all(struct net *net)
{
    struct op op = net_op(OP_PUT, "k", "v");

    op.consistency = CONSISTENCY_ALL;
    return net_do(net, 0, &op)->status == STATUS_OK ? net->reply.acks : 0;
}

static bool comes_through(struct net *net)
{
    for (unsigned tries = 0; tries < 10; tries++) {
        if (write_to_all(net) == 3)
            return true;
        net_run(net, 1000);
    }
    return false;
}

TEST(test_a_third_peer_passes_on)
{
    struct net *net = net_formed(3, 3);

    cut(net, 0, 1);
    assert_true(comes_through(net));
    assert_int_equal(link_between(net, 0, 1)->relay.via, id_prefix(node_self(net->peers[2].node)));
    assert_true(net_metric(net, 2, METRIC_MESH_RELAYED) > 0);
    assert_int_equal(net_metric(net, 0, METRIC_MESH_RELAYED), 0);
    net_delete(net);
}

TEST(test_the_direct_way_takes_over_again)
{
    struct net *net = net_formed(3, 3);

    cut(net, 0, 1);
    assert_true(comes_through(net));
    memset(net->cut, 0, sizeof(net->cut));
    for (unsigned s = 0; s < 40 && link_between(net, 0, 1)->relay.via; s++) {
        assert_int_equal(write_to_all(net), 3); /* all the while */
        net_run(net, 1000);
    }
    assert_int_equal(link_between(net, 0, 1)->relay.via, 0);
    assert_int_equal(write_to_all(net), 3);
    net_delete(net);
}

TEST(test_another_relay_is_asked)
{
    struct net *net = net_formed(4, 4);
    struct op op = net_op(OP_PUT, "k", "v");
    bool is_through = false;

    op.consistency = CONSISTENCY_ALL;
    cut(net, 0, 1);
    cut(net, 2, 1); /* only the last reaches it */
    for (unsigned tries = 0; tries < 20 && !is_through; tries++) {
        is_through = net_do(net, 0, &op)->status == STATUS_OK && net->reply.acks == 4;
        net_run(net, 1000);
    }
    assert_true(is_through);
    assert_int_equal(link_between(net, 0, 1)->relay.via, id_prefix(node_self(net->peers[3].node)));
    net_delete(net);
}

/* The relay dies: the link ends at once at both sides, and another one takes its place. */
TEST(test_the_end_of_a_relay_is_noticed)
{
    struct net *net = net_formed(4, 3);
    uint64_t via;
    unsigned relay;

    cut(net, 0, 1);
    for (unsigned s = 0; s < 20 && !(link_between(net, 0, 1) && link_between(net, 0, 1)->relay.via);
         s++) {
        (void)node_link_for(net->peers[0].node, id_prefix(node_self(net->peers[1].node)));
        net_run(net, 1000);
    }
    assert_non_null(link_between(net, 0, 1));
    via = link_between(net, 0, 1)->relay.via;
    relay = via == id_prefix(node_self(net->peers[2].node)) ? 2 : 3;
    net_kill(net, relay);
    net_run(net, 10);
    assert_true(!link_between(net, 0, 1) || link_between(net, 0, 1)->relay.via != via);
    net_delete(net);
}

/* What was passed on once goes no further, and nobody speaks for another. */
TEST(test_B6_a_message_is_relayed_once)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[2].node;
    uint64_t ids[3];
    struct message message = {.kind = MESSAGE_RELAY};

    for (unsigned i = 0; i < 3; i++)
        ids[i] = id_prefix(node_self(net->peers[i].node));
    message.relay.to = ids[1];
    message.relay.from = 77;
    message.relay.bytes = slice_text("x");
    node->fx = &net->fx;
    node_relay_message(node, ids[0], &message);
    assert_int_equal(net_metric(net, 2, METRIC_MESH_RELAYED), 0);
    message.relay.from = ids[0];
    node_relay_message(node, ids[0], &message);
    assert_int_equal(net_metric(net, 2, METRIC_MESH_RELAYED), 1);
    effects_reset(&net->fx);
    net_delete(net);
}

#define READS 30u

/* Starts reads of the keys k0, k1, ... at a peer. */
static void read_keys(struct net *net, unsigned peer, enum consistency level, ticket asked[READS])
{
    for (unsigned i = 0; i < READS; i++) {
        char key[8];
        struct op get;

        (void)snprintf(key, sizeof(key), "k%u", i);
        get = net_op(OP_GET, key, NULL);
        get.consistency = level;
        asked[i] = net_ask(net, peer, &get);
    }
}

/* Peer 0 and the others dial each other during a network partition, and these attempts time out
 * after it has healed. The reads that wait for them are repeated, whether or not peer 0 owns the
 * key. */
TEST(test_D17_reads_outlast_a_dial_from_before_the_heal)
{
    struct net *net = net_formed(5, 3);
    ticket asked[READS];

    net_fill(net, 5, READS);
    net_run(net, 1000);
    for (unsigned i = 1; i < 5; i++)
        cut(net, 0, i);
    net_run(net, 2);
    for (unsigned i = 0; i < 5; i++)
        read_keys(net, i, CONSISTENCY_ALL, asked);
    net_run(net, 20);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 4800);
    read_keys(net, 0, CONSISTENCY_QUORUM, asked);
    net_run(net, 2000);
    for (unsigned i = 0; i < READS; i++)
        assert_true(net->answered[asked[i] % NET_ANSWERS] != 0);
    net_delete(net);
}
