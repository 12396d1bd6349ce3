/* node_replica_test.c: what a peer answers as an owner that another one asks. */
#include "net.h"

TEST(test_D1_owners_agree_on_the_layout_first)
{
    static const char *const seeds[] = {"", "0"};
    struct net *net = net_new(2, 2, seeds);
    struct node *node = net->peers[0].node;
    uint64_t layout;

    assert_int_equal(node_replica_admits(node, 1, 0), STATUS_NOT_READY);
    net_opened(net, 0);
    net_run(net, 3000);
    layout = place_layout(node->place);
    node->fx = &net->fx; /* as within a step */
    assert_int_equal(node_replica_admits(node, 1, layout), STATUS_OK);
    assert_int_equal(node_replica_admits(node, 1, layout + 1), STATUS_LAYOUT);
    effects_reset(&net->fx);
    node->fx = NULL;
    net_delete(net);
}

/* An acknowledgement means that the row outlives the process. */
TEST(test_D1_what_is_acknowledged_is_durable)
{
    struct net *net = net_formed(2, 2);
    struct op put = net_op(OP_PUT, "k", "v");
    ticket asked;

    put.consistency = CONSISTENCY_ALL;
    net->peers[1].is_held = true;
    asked = net_ask(net, 0, &put);
    net_run(net, 500);
    assert_true(net->reply.ticket != asked);
    net->peers[1].is_held = false;
    net_run(net, 100);
    assert_int_equal(net->reply.ticket, asked);
    assert_int_equal(net->reply.status, STATUS_OK);
    net_delete(net);
}

/* Whoever may lack what it once acknowledged takes writes and does not count in reads. */
TEST(test_S5_a_copy_in_doubt_is_not_shown)
{
    struct net *net = net_formed(2, 2);
    struct op get = net_op(OP_GET, "k", NULL), put = net_op(OP_PUT, "k", "w");
    struct node *doubtful = net->peers[1].node;

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    get.consistency = put.consistency = CONSISTENCY_ALL;
    assert_int_equal(net_do(net, 0, &get)->status, STATUS_OK);
    node_lack_all(doubtful);
    doubtful->state.move->marks_layout = 0; /* nothing says that it has compared itself */
    assert_int_equal(net_do(net, 0, &get)->status, STATUS_UNREACHABLE);
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    net_delete(net);
}
