/* node_balance_test.c: whose policy counts, and that it decides who coordinates and who is asked
 * for a copy. Of four peers with three replicas one is no owner of a key: it forwards. */
#include "net.h"
#include "room.h"

#define READS 9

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

/* Reads a key READS times through `edge`; the most and the fewest that one owner coordinated. */
static void spread(struct net *net, unsigned edge, const struct op *op, uint64_t *most,
                   uint64_t *fewest)
{
    uint64_t before[NET_PEERS];

    for (unsigned i = 0; i < net->count; i++)
        before[i] = net_metric(net, i, METRIC_OP_OK);
    for (unsigned i = 0; i < READS; i++)
        assert_int_equal(net_do(net, edge, op)->status, STATUS_OK);
    *most = 0;
    *fewest = READS;
    for (unsigned i = 0; i < net->count; i++) {
        uint64_t count = net_metric(net, i, METRIC_OP_OK) - before[i];

        if (i == edge)
            continue;
        *most = count > *most ? count : *most;
        *fewest = count < *fewest ? count : *fewest;
    }
}

TEST(test_a_request_goes_before_its_namespace)
{
    struct net *net = net_formed(4, 3);
    unsigned edge = edge_of(net, "k");
    struct op op = net_op(OP_GET, "k", NULL);
    struct op space = {.kind = OP_SPACE_PUT,
                       .ns = slice_text("n"),
                       .space.settings = {.set = SPACE_BALANCE, .balance = BALANCE_KEY_HASH}};
    uint64_t most, fewest;

    assert_int_equal(net_put(net, edge, "k", "v")->status, STATUS_OK);
    op.balance = BALANCE_RR;
    spread(net, edge, &op, &most, &fewest);
    assert_int_equal(most, READS / 3);
    assert_int_equal(fewest, READS / 3);
    assert_int_equal(net_metric(net, edge, METRIC_PICKS_RR), READS);

    assert_int_equal(net_do(net, edge, &space)->status, STATUS_OK);
    net_run(net, 100);
    op.balance = BALANCE_DEFAULT;
    spread(net, edge, &op, &most, &fewest);
    assert_int_equal(most, READS);
    assert_int_equal(net_metric(net, edge, METRIC_PICKS_KEY_HASH), READS);
    op.balance = BALANCE_RR;
    spread(net, edge, &op, &most, &fewest);
    assert_int_equal(most, READS / 3);
    net_delete(net);
}

/* The coordinator goes by it as well when it asks for a second copy. */
TEST(test_the_policy_travels_with_the_request)
{
    struct net *net = net_formed(4, 3);
    unsigned edge = edge_of(net, "k");
    struct op op = net_op(OP_GET, "k", NULL);
    uint64_t picks = 0;

    assert_int_equal(net_put(net, edge, "k", "v")->status, STATUS_OK);
    op.balance = BALANCE_RANDOM;
    assert_int_equal(net_do(net, edge, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < net->count; i++)
        picks += net_metric(net, i, METRIC_PICKS_RANDOM);
    assert_int_equal(picks, 2);
    net_delete(net);
}
