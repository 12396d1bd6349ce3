/* node_traced_test.c: the id of a trace goes wherever its request goes, and nowhere else. */
#include "net.h"
#include "room.h"

#define TRACE_ID 0x4bf92f3577b34da6u

/* A peer that owns no copy of "k". */
static unsigned stranger(struct net *net)
{
    struct node *node = net->peers[0].node;
    struct node_id owners[REPLICAS_MAX];
    unsigned edge = 0;

    assert_int_equal(
        node_owners(node, node_partition_of(node, slice_text("n"), slice_text("k")), owners), 2);
    while (id_equal(&owners[0], node_self(net->peers[edge].node)) ||
           id_equal(&owners[1], node_self(net->peers[edge].node)))
        edge++;
    return edge;
}

TEST(test_every_peer_a_request_crosses_hears_its_trace)
{
    struct net *net = net_formed(3, 2);
    struct op op = net_op(OP_PUT, "k", "v");
    unsigned edge = stranger(net);

    assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK);
    assert_int_equal(net->traces[TRACE_REQUEST_CAME], 0);
    assert_int_equal(net->traces[TRACE_REQUEST_DONE], 0);
    bytes_store_u64(op.trace.bytes, TRACE_ID);
    assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK);
    assert_int_equal(net->traces[TRACE_REQUEST_CAME], 2); /* the coordinator, and its replica */
    assert_int_equal(net->traces[TRACE_REQUEST_DONE], 2); /* the coordinator, and the edge */
    assert_int_equal(net->traced[TRACE_REQUEST_CAME], TRACE_ID);
    assert_int_equal(net->traced[TRACE_REQUEST_DONE], TRACE_ID);
    assert_int_equal(net->reply.route_count, 3);
    for (uint8_t i = 0; i < 3; i++)
        assert_int_equal(net->reply.hops[i].took_us > 0, net->reply.route[i] != ROLE_EDGE);
    op = net_op(OP_LIST, "", "");
    bytes_store_u64(op.trace.bytes, TRACE_ID);
    assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK);
    assert_int_equal(net->traces[TRACE_REQUEST_CAME], 4);
    net_delete(net);
}

TEST(test_a_failure_names_its_trace)
{
    struct net *net = net_formed(3, 2);
    struct op op = net_op(OP_PUT, "k", "v");
    unsigned edge = stranger(net);

    bytes_store_u64(op.trace.bytes, TRACE_ID);
    for (unsigned i = 0; i < net->count; i++)
        net->cut[edge][i] = true;
    assert_true(net_do(net, edge, &op)->status != STATUS_OK);
    assert_int_equal(net->traces[TRACE_REQUEST_FAILED], 1);
    assert_int_equal(net->traced[TRACE_REQUEST_FAILED], TRACE_ID);
    net_delete(net);
}
