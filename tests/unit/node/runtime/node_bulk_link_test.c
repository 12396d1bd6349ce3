/* node_bulk_link_test.c: when large values use a second link, and what happens if they cannot. */
#include "net.h"

static struct node_peer *bulk_peer(struct net *net, unsigned viewer)
{
    return node_peer(net->peers[viewer].node, net->peers[!viewer].node->self);
}

/* Two peers whose main link is established. Every write needs both. */
static struct net *bulk_pair(void)
{
    struct net *net = net_formed(2, 2);

    assert_int_equal(net_put(net, 0, "small", "v")->status, STATUS_OK);
    assert_null(bulk_peer(net, 0)->bulk_out);
    return net;
}

static void bulk_put(struct net *net)
{
    static const uint8_t zeros[50000];
    struct op op = net_op(OP_PUT, "large", "");

    op.kv.body = slice_of(zeros, sizeof(zeros));
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
}

TEST(test_a_bulk_link_is_opened_on_demand_and_closed_when_idle)
{
    struct net *net = bulk_pair();
    struct node_link *link = bulk_peer(net, 1)->link;

    bulk_put(net);
    assert_non_null(bulk_peer(net, 0)->bulk_out);
    assert_non_null(bulk_peer(net, 1)->bulk_in);
    for (unsigned i = 0; i < 3; i++) {
        net_run(net, 41000);
        assert_int_equal(net_put(net, 0, "small", "v")->status, STATUS_OK);
    }
    assert_null(bulk_peer(net, 0)->bulk_out);
    assert_null(bulk_peer(net, 1)->bulk_in);
    assert_true(bulk_peer(net, 1)->link == link);
    net_delete(net);
}

TEST(test_a_refused_bulk_link_hands_its_messages_to_the_main_link)
{
    struct net *net = bulk_pair();

    for (unsigned i = 0; i < 16; i++) { /* half of links_max */
        struct event up = {.kind = EVENT_LINK_UP, .link = {.link = LINK_INBOUND | (0x7000u + i)}};

        net_step(net, &net->peers[1], &up);
    }
    bulk_put(net);
    assert_null(bulk_peer(net, 0)->bulk_out);
    net_run(net, 6000); /* the other connections time out */
    bulk_put(net);
    assert_null(bulk_peer(net, 0)->bulk_out);
    net_run(net, 30000);
    bulk_put(net);
    assert_non_null(bulk_peer(net, 0)->bulk_out);
    net_delete(net);
}

TEST(test_bulk_links_end_with_the_main_link)
{
    struct net *net = bulk_pair();
    struct event down = {.kind = EVENT_LINK_DOWN, .link = {.link = bulk_peer(net, 1)->link->id}};

    bulk_put(net);
    net_step(net, &net->peers[1], &down);
    assert_null(bulk_peer(net, 1)->bulk_in);
    net_delete(net);
}
