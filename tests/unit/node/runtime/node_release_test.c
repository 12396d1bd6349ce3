/* node_release_test.c: a peer with another PEER_PROTOCOL is refused and reported. */
#include "net.h"

#define LINK (LINK_INBOUND | 77777)

static struct label refused(struct net *net)
{
    return net_do(net, 0, &(struct op){.kind = OP_CLUSTER})->cluster.other_release;
}

static bool is_named(struct net *net, unsigned index)
{
    struct label name = refused(net);

    return label_equal(&name, &net->peers[index].node->config.name);
}

/* Peer 0 accepts a connection from the address of peer 1, and reads the start of a preamble. */
static void connect_with(struct net *net, const char *magic, unsigned protocol)
{
    uint8_t preamble[8] = {[4] = (uint8_t)protocol};
    struct event up = {.kind = EVENT_LINK_UP, .link = {.link = LINK, .address = net_address(1)}};
    struct event bytes = {.kind = EVENT_STREAM,
                          .stream = {.link = LINK, .bytes = slice_of(preamble, sizeof(preamble))}};

    memcpy(preamble, magic, 4);
    net_step(net, &net->peers[0], &up);
    net_step(net, &net->peers[0], &bytes);
    assert_null(node_link_find(net->peers[0].node, LINK));
}

static void send_datagram(struct net *net, uint16_t key_id)
{
    const uint8_t packet[64] = {0xc1, 0, (uint8_t)(key_id >> 8), (uint8_t)key_id};
    struct event event = {
        .kind = EVENT_DATAGRAM,
        .datagram = {.from = net_address(1), .bytes = slice_of(packet, sizeof(packet))}};

    net_step(net, &net->peers[0], &event);
}

TEST(test_earlier_and_later_releases_are_refused_and_logged_once)
{
    struct net *net = net_formed(3, 3);

    connect_with(net, "GET ", PEER_PROTOCOL - 1);
    assert_int_equal(refused(net).size, 0);
    connect_with(net, "GSMR", PEER_PROTOCOL - 1);
    assert_true(is_named(net, 1));
    net_run(net, 60000);
    assert_int_equal(refused(net).size, 0);
    connect_with(net, "GSMR", PEER_PROTOCOL + 1);
    assert_true(is_named(net, 1));
    assert_int_equal(net->traces[TRACE_OTHER_RELEASE], 1);
    net_delete(net);
}

TEST(test_the_warning_ends_when_the_peer_returns_with_this_release)
{
    struct net *net = net_formed(3, 3);
    uint16_t key_id = net->peers[0].node->keyring.keys[0].id;

    net_kill(net, 1);
    send_datagram(net, key_id ^ 1);
    assert_int_equal(refused(net).size, 0);
    send_datagram(net, key_id);
    assert_true(refused(net).size > 0);
    net_boot(net, 1);
    net_run(net, 3000);
    assert_int_equal(refused(net).size, 0);
    net_delete(net);
}
