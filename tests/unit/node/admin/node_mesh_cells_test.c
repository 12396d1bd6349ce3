/* node_mesh_cells_test.c: counts and cluster-wide lists in a cluster with cells. */
#include "cell_net.h"
#include "channel_net.h"

static const struct op sizes = {.kind = OP_SPACE_LIST, .space.with_sizes = true};
static const struct op settings = {.kind = OP_SPACE_LIST, .consistency = CONSISTENCY_QUORUM};

static void cut_other_cells(struct net *net, unsigned peer)
{
    for (unsigned i = 0; i < net->count; i++)
        net->cut[peer][i] = net->cut[i][peer] =
            !node_is_in_cell(net->peers[peer].node, &net->peers[i].identity.id);
}

TEST(test_K18_every_peer_counts_the_keys_of_all_cells)
{
    struct net *net = cell_net_parted();
    const struct op status = {.kind = OP_CLUSTER};

    net_run(net, 10000);
    for (unsigned i = 0; i < net->count; i++) {
        assert_int_equal(net_do(net, i, &sizes)->space_count, 1);
        assert_int_equal(net->reply.spaces[0].keys, CELL_KEYS);
        assert_false(net->reply.is_counting || net->reply.silent);
        (void)net_do(net, i, &status); /* it shows the counts that the previous one requested */
        net_run(net, 100);
        assert_int_equal(net_do(net, i, &status)->cluster.copies.full, CELL_KEYS);
        assert_false(net->reply.cluster.copies.is_about);
        assert_int_equal(net_do(net, i, &settings)->status, STATUS_OK);
    }
    cut_other_cells(net, 0);
    assert_int_equal(net_do(net, 0, &sizes)->status, STATUS_OK);
    assert_true(net->reply.is_counting && net->reply.silent > 0);
    assert_true(net_do(net, 0, &status)->cluster.copies.is_about);
    assert_int_equal(net_do(net, 0, &settings)->status, STATUS_UNREACHABLE);
    net_delete(net);
}

TEST(test_subscribers_of_all_cells_are_counted)
{
    struct net *net = cell_net_parted();
    struct op list = {.kind = OP_CHANNELS},
              count = {.kind = OP_CHANNELS, .channels.is_count = true};

    for (unsigned i = 0; i < net->count; i++)
        (void)channel_listen(net, i, 1, LISTEN_CHANNEL, "a");
    (void)channel_listen(net, cell_other(net, 0), 1, LISTEN_CHANNEL, "b");
    count.channels.names = channel_name("a");
    for (unsigned i = 0; i < net->count; i++) {
        assert_int_equal(net_do(net, i, &list)->channels, 2);
        assert_int_equal(net_do(net, i, &count)->numbers[0], net->count);
    }
    cut_other_cells(net, 0);
    assert_int_equal(net_do(net, 0, &count)->status, STATUS_UNREACHABLE);
    assert_true(net->reply.lacks_cell);
    net_delete(net);
}

TEST(test_indexes_and_history_from_before_the_split_end_in_all_cells)
{
    struct op index = {.kind = OP_INDEXES, .ns = slice_text("n"), .indexes.field = slice_text("a")};
    struct op history = {.kind = OP_SPACE_PUT,
                         .ns = slice_text("n"),
                         .space = {.history_ms = 3600000, .has_history = true}};
    struct net *net;

    net_cell_max = 4;
    net = net_formed(8, 1);
    assert_int_equal(net_do(net, 0, &index)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
    cell_await(net, 1);
    for (unsigned i = 0; i < net->count; i++) /* a new link would carry the lists too */
        for (unsigned k = 0; k < CELL_KEYS; k++)
            (void)net_value(net, i, cell_key(k));
    net_run(net, 100);
    index.indexes.is_drop = true;
    history.space.history_ms = 0;
    assert_int_equal(net_do(net, 0, &index)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
    net_run(net, 60000);
    for (unsigned i = 0; i < net->count; i++) {
        assert_int_equal(net_do(net, i, &index)->status, STATUS_MISSING);
        assert_int_equal(net->peers[i].node->history.on_count, 0);
    }
    index.indexes.is_drop = false;
    assert_int_equal(net_do(net, 0, &index)->status, STATUS_OK);
    net_delete(net);
}

static void put_all(struct net *net, const char *body)
{
    for (unsigned k = 0; k < 12; k++) {
        struct op op = net_op(OP_PUT, cell_key(k), body);

        op.ns = slice_text("n");
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    }
    net_run(net, 200);
}

TEST(test_history_from_before_the_split_is_read_by_key_but_not_listed)
{
    const struct op history = {.kind = OP_SPACE_PUT,
                               .ns = slice_text("n"),
                               .space = {.history_ms = 3600000, .has_history = true}};
    struct op past = {.kind = OP_GET, .ns = history.ns};
    struct net *net;

    net_cell_max = 4;
    net = net_formed(8, 1);
    assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
    put_all(net, "old");
    past.at = op_time_of(net->peers[0].node->wall_ms);
    cell_await(net, 1);
    put_all(net, "new");
    for (unsigned k = 0; k < 12; k++) {
        past.key = slice_text(cell_key(k));
        assert_string_equal(net_do(net, k % 8, &past)->bodies[0], "old");
    }
    past = (struct op){.kind = OP_LIST, .ns = history.ns, .at = past.at};
    assert_int_equal(net_do(net, 0, &past)->status, STATUS_UNSUPPORTED);
    net_delete(net);
}
