/* node_turn_test.c: a move begins where most know of it, and everybody who waits as well. */
#include "net.h"
#include "room.h"

static void cut(struct net *net, unsigned a, unsigned b, bool is_cut)
{
    net->cut[a][b] = net->cut[b][a] = is_cut;
}

static void weigh(struct net *net, unsigned peer)
{
    char name[16];
    struct op op = {.kind = OP_WEIGHT, .weight.value = 1024};

    (void)snprintf(name, sizeof(name), "peer-%u", peer);
    op.weight.peer = slice_text(name);
    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    assert_int_equal(node_place_state(net->peers[peer].node), PLACE_WEIGHING);
}

static bool is_begun(struct net *net, unsigned peer)
{
    struct node *node = net->peers[peer].node;

    return place_find(node->place, node->self)->is_begun;
}

/* Gives a peer the placement record of another one, without the network. */
static void share_record(struct net *net, unsigned from, unsigned to)
{
    struct node *author = net->peers[from].node, *node = net->peers[to].node;
    uint8_t buffer[PLACE_RECORD_SIZE_MAX];
    struct writer out = writer_over(buffer, sizeof(buffer));

    assert_int_equal(wire_place_encode(place_find(author->place, author->self), &out), STATUS_OK);
    node->fx = &net->fx;
    node_place_received(node, writer_done(&out));
    effects_reset(&net->fx);
    node->fx = NULL;
}

/* With two replicas half of the peers would be enough to pull from. */
TEST(test_D11_neither_half_begins_a_move)
{
    struct net *net = net_formed(4, 2);

    for (unsigned i = 0; i < 4; i++)
        cut(net, i % 2, 2 + i / 2, true);
    weigh(net, 0);
    weigh(net, 2);
    net_run(net, 10000);
    assert_false(is_begun(net, 0) || is_begun(net, 2));
    for (unsigned i = 0; i < 4; i++)
        cut(net, i % 2, 2 + i / 2, false);
    net_run(net, 30000);
    assert_int_equal(node_place_state(net->peers[0].node), PLACE_ACTIVE);
    assert_int_equal(node_place_state(net->peers[2].node), PLACE_ACTIVE);
    net_delete(net);
}

/* Both have most of the others behind them, and do not hear each other. */
TEST(test_D11_who_waits_is_asked_too)
{
    struct net *net = net_formed(5, 3);

    for (unsigned i = 0; i < 5; i++) {
        cut(net, i, 3, i != 3);
        cut(net, i, 4, i != 4);
    }
    weigh(net, 3);
    weigh(net, 4);
    for (unsigned i = 0; i < 3; i++) {
        share_record(net, 3, i); /* or the faster one could rightly begin alone */
        share_record(net, 4, i);
        cut(net, i, 3, false);
        cut(net, i, 4, false);
    }
    net_run(net, 10000);
    assert_int_equal(node_place_of(net->peers[0].node, &net->peers[3].identity.id), PLACE_WEIGHING);
    assert_int_equal(node_place_of(net->peers[0].node, &net->peers[4].identity.id), PLACE_WEIGHING);
    assert_false(is_begun(net, 3) || is_begun(net, 4));
    cut(net, 3, 4, false);
    net_run(net, 30000);
    assert_int_equal(node_place_state(net->peers[3].node), PLACE_ACTIVE);
    assert_int_equal(node_place_state(net->peers[4].node), PLACE_ACTIVE);
    net_delete(net);
}
