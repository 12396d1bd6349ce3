/* node_away_test.c: reads that were forwarded to an owner that is slow. Of four peers with three
 * replicas one is no owner of a key: it is the edge. */
#include "net.h"
#include "room.h"

static unsigned edge_of(struct net *net, const char *key)
{
    struct node_id owners[REPLICAS_MAX];
    struct node *node = net->peers[0].node;
    uint32_t partition = node_partition_of(node, slice_text("n"), slice_text(key));

    assert_int_equal(node_owners(node, partition, owners), 3);
    for (unsigned edge = 0; edge < net->count; edge++) {
        const struct node_id *self = node_self(net->peers[edge].node);

        if (!id_equal(&owners[0], self) && !id_equal(&owners[1], self) &&
            !id_equal(&owners[2], self))
            return edge;
    }
    fail_msg("every peer owns the key");
    return 0;
}

static uint64_t took_us(struct net *net, unsigned edge, const struct op *op)
{
    instant before = net->now;

    assert_int_equal(net_do(net, edge, op)->status, STATUS_OK);
    return net->now - before;
}

/* Whichever owner sleeps, a read is answered soon, and what it was asked in vain is accounted for.
 */
TEST(test_B5_a_slow_owner_is_outrun)
{
    struct net *net = net_formed(4, 3);
    unsigned edge = edge_of(net, "k");
    struct op op = net_op(OP_GET, "k", NULL);
    struct node *node = net->peers[edge].node;

    op.balance = BALANCE_RR; /* sends every third read to the one that sleeps */
    assert_int_equal(net_put(net, edge, "k", "v")->status, STATUS_OK);
    for (unsigned i = 0; i < 400; i++)
        (void)took_us(net, edge, &op); /* they pay for the hedges */
    assert_int_equal(net_metric(net, edge, METRIC_ASKED_HEDGE), 0);
    for (unsigned slow = 0; slow < 4; slow++) {
        uint64_t hedges = net_metric(net, edge, METRIC_ASKED_HEDGE);

        if (slow == edge)
            continue;
        net->peers[slow].sleeps_until = net->now + INSTANT_MS(100);
        for (unsigned i = 0; i < 3; i++) {
            assert_true(took_us(net, edge, &op) <= INSTANT_MS(25));
            for (uint8_t k = 0; k < net->reply.route_count; k++)
                assert_int_equal(net->reply.route[k] & ROLE_FAILED, 0);
        }
        /* The one that went there, and those whose coordinator asks there for a copy. */
        assert_in_range(net_metric(net, edge, METRIC_ASKED_HEDGE), hedges + 1, hedges + 3);
        net_run(net, 200);
    }
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(balance_in_flight(node->balance, id_prefix(node_self(net->peers[i].node))),
                         0);
    net_delete(net);
}

/* B4: what writes may be on its way twice only when the first owner is done with it. */
TEST(test_writes_are_not_hedged)
{
    struct net *net = net_formed(4, 3);
    unsigned edge = edge_of(net, "k");
    struct op read = net_op(OP_GET, "k", NULL), write = net_op(OP_PUT, "k", "w");

    assert_int_equal(net_put(net, edge, "k", "v")->status, STATUS_OK);
    for (unsigned i = 0; i < 100; i++)
        (void)took_us(net, edge, &read);
    for (unsigned i = 0; i < 4; i++)
        if (i != edge)
            net->peers[i].sleeps_until = net->now + INSTANT_MS(100);
    assert_true(took_us(net, edge, &write) >= INSTANT_MS(100));
    assert_int_equal(net_metric(net, edge, METRIC_ASKED_HEDGE), 0);
    net_delete(net);
}

/* An operation that times out leaves nothing behind that makes its owner look busy. */
TEST(test_silence_is_accounted_for)
{
    struct net *net = net_formed(4, 3);
    unsigned edge = edge_of(net, "k");
    struct op op = net_op(OP_UPDATE, "k", "");
    uint8_t argument[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    struct node *node = net->peers[edge].node;

    op.kv.update = UPDATE_COUNTER; /* may not be repeated: one owner has it to the end */
    op.kv.body = slice_of(argument, sizeof(argument));
    for (unsigned i = 0; i < 4; i++)
        net->cut[edge][i] = i != edge;
    assert_int_equal(net_do(net, edge, &op)->status, STATUS_DEADLINE);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(balance_in_flight(node->balance, id_prefix(node_self(net->peers[i].node))),
                         0);
    net_delete(net);
}
