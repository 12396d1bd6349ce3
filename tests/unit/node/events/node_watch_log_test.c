/* node_watch_log_test.c: the last rows are found behind any stamp, and forgotten in their order. */
#include "watch_net.h"

static uint64_t add(struct node *node, const char *key)
{
    struct blob *row_key = blob_copy(slice_text(key));
    uint64_t stamp = node_watch_log_add(node, &(struct node_watch_row){.row_key = row_key});

    blob_drop(&row_key);
    return stamp;
}

TEST(test_rows_behind_a_stamp)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    const struct node_watch_row *row;
    uint64_t stamps[3], floor;

    node_watch_log_open(node);
    floor = node->state.watches->log.floor;
    assert_null(node_watch_log_next(node, floor));
    for (unsigned i = 0; i < 3; i++)
        stamps[i] = add(node, "k");
    assert_true(floor < stamps[0] && stamps[0] < stamps[1]);
    assert_int_equal(node_watch_log_next(node, floor)->stamp, stamps[0]);
    assert_int_equal(node_watch_log_next(node, stamps[0])->stamp, stamps[1]);
    row = node_watch_log_next(node, stamps[1]);
    assert_int_equal(row->stamp, stamps[2]);
    assert_null(node_watch_log_next(node, row->stamp));
    node_watch_log_restart(node);
    assert_null(node_watch_log_next(node, floor));
    assert_true(node->state.watches->log.floor > stamps[2]);
    net_delete(net);
}

TEST(test_the_oldest_go_first)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    uint64_t first, second;

    node_watch_log_open(node);
    first = add(node, "a");
    second = add(node, "b");
    for (unsigned i = 0; i < WATCH_LOG_MAX - 1; i++)
        (void)add(node, "c");
    assert_int_equal(node->state.watches->log.count, WATCH_LOG_MAX);
    assert_int_equal(node->state.watches->log.floor, first);
    assert_int_equal(node_watch_log_next(node, 0)->stamp, second);
    net_delete(net);
}

/* Nobody has watched for long: the memory is given back with the next commit. */
TEST(test_it_ends)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;

    node_watch_log_open(node);
    net_run(net, 50000);
    net_put(net, 0, "a", "1");
    assert_non_null(node->state.watches->log.rows);
    net_run(net, 20000);
    net_put(net, 0, "a", "1");
    assert_null(node->state.watches->log.rows);
    net_delete(net);
}
