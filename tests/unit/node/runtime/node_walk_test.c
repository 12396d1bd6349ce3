/* node_walk_test.c: the smallest count, which adds up the bytes of one partition. */
#include "gc_net.h"

static struct node_walk walk;
static uint64_t bytes;
static unsigned ends;

static bool count_row(struct node *node, const struct store_row *row)
{
    (void)node;
    bytes += node_walk_is_noted(&walk, row->key) ? 0 : row->key.size + row->value.size;
    return true;
}

static void count_noted(struct node *node, struct slice row_key, const struct walk_note *note)
{
    (void)node, (void)row_key;
    bytes += note->bytes;
}

static void count_end(struct node *node, enum status status)
{
    (void)node;
    assert_int_equal(status, STATUS_END);
    ends++;
}

static const struct walk_kind kind = {
    .family = STORE_OBJ, .rows_max = 3, .row = count_row, .end = count_end, .noted = count_noted};

static void start(struct net *net, uint32_t partition)
{
    bytes = ends = 0;
    net->peers[0].node->fx = &net->fx;
    node_walk_start(net->peers[0].node, &walk, &kind, partition, 0);
    gc_flush(net, 0);
}

TEST(test_a_walk_reads_each_row_once)
{
    struct net *net = net_formed(1, 1);

    net_fill(net, 1, 40);
    start(net, WALK_ALL);
    net_run(net, 1000);
    assert_int_equal(ends, 1);
    assert_int_equal(bytes, net->peers[0].node->bytes);
    node_walk_stop(net->peers[0].node, &walk);
    net_delete(net);
}

TEST(test_a_stopped_walk_ignores_its_page)
{
    struct net *net = net_formed(1, 1);

    net_fill(net, 1, 40);
    start(net, WALK_ALL);
    assert_non_null(walk.read);
    node_walk_stop(net->peers[0].node, &walk);
    net_run(net, 1000);
    assert_int_equal(bytes + ends, 0);
    net_delete(net);
}

/* The write has not reached the store, so the page shows the old row, which must count once. */
TEST(test_a_row_that_is_being_written_counts_as_it_was)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct op put = net_op(OP_PUT, "k", "a much longer value");

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net->peers[0].is_held = true;
    (void)net_ask(net, 0, &put);
    start(net, node_partition_of(node, put.ns, put.key));
    net_run(net, 100);
    assert_int_equal(ends, 1);
    assert_int_equal(net->traces[TRACE_RECOUNT_NOTED], 1);
    assert_int_equal(bytes, node->bytes);
    node_walk_stop(node, &walk);
    net->peers[0].is_held = false;
    net_run(net, 100);
    net_delete(net);
}
