/* node_gc_read_test.c: a round drops rows as it read them, and reads only its partition. */
#include "gc_net.h"

TEST(test_a_row_written_after_it_was_read_is_kept)
{
    struct net *net = gc_formed(1);
    struct node *node = net->peers[0].node;
    uint32_t partition = gc_partition(net, "k0");
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_row_key(node, slice_text("n"), slice_text("k0"), room);
    struct gc_round *round = node_gc_begin(node, partition, node->self);

    assert_non_null(round);
    assert_null(node_gc_begin(node, partition, node->self)); /* one round a partition */
    round->item_count = 2;
    round->items[0].prefix = bytes_load_u64(row_key.data);
    round->items[0].id = node_gc_row_id(node, row_key);
    round->items[1].prefix = round->items[0].prefix; /* another row of the same key */
    round->items[1].id = round->items[0].id + 1;
    node_gc_touch(node, partition, row_key);
    assert_true(round->items[0].is_kept);
    assert_false(round->items[1].is_kept);
    node_gc_end(node, round);
    assert_null(node_gc_round_of(node, partition));
    net_delete(net);
}

TEST(test_a_range_of_another_partition_is_none)
{
    struct net *net = gc_formed(1);
    struct node *node = net->peers[0].node;
    uint32_t partition = gc_partition(net, "k0");
    uint8_t room[STORE_KEY_SIZE_MAX], other[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_row_key(node, slice_text("n"), slice_text("k0"), room), strange;
    struct gc_round *round = node_gc_begin(node, partition, node->self);
    char key[16] = "x0";

    for (unsigned i = 1; gc_partition(net, key) == partition; i++)
        (void)snprintf(key, sizeof(key), "x%u", i);
    strange = node_row_key(node, slice_text("n"), slice_text(key), other);
    assert_true(node_gc_range_of(node, round, row_key, row_key));
    assert_false(node_gc_range_of(node, round, row_key, strange));
    assert_false(node_gc_range_of(node, round, strange, strange));
    assert_false(node_gc_range_of(node, round, SLICE_NONE, SLICE_NONE));
    node_gc_end(node, round);
    net_delete(net);
}

TEST(test_more_rows_than_a_round_takes_go_in_several)
{
    struct net *net = gc_formed(1);
    char key[16];

    for (unsigned i = 0; i < 60; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_put(net, 0, key, "v")->status, STATUS_OK);
        if (i % 3)
            gc_delete(net, 0, key);
    }
    net_run(net, 3000);
    gc_on(net, 0);
    net_run(net, 20000);
    assert_int_equal(gc_left(net, 0), 0);
    assert_int_equal(net->peers[0].node->keys, 20);
    net_delete(net);
}

/* A partition with more rows than a round reads: the next round goes on behind them. */
TEST(test_a_long_partition_is_read_in_parts)
{
    struct net *net = gc_formed(1);
    struct node *node = net->peers[0].node;
    uint32_t partition = gc_partition(net, "k0");
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct store_row row = {.key = node_row_key(node, slice_text("n"), slice_text("k0"), room)};
    struct gc_round *round = node_gc_begin(node, partition, node->self);
    struct event event = {
        .kind = EVENT_LOADED, .now = node->now, .wall_ms = node->wall_ms}; /* a page, and more */
    struct effects effects;

    effects_init(&effects);
    node->fx = &effects;
    event.loaded.status = STATUS_OK;
    event.loaded.rows = &row;
    event.loaded.count = 1;
    node_gc_range(node, round, NULL);
    round->pages = GC_PAGES_MAX - 1;
    node_gc_read(node, round);
    assert_int_equal(effects.count, 1);
    event.loaded.read = effects.items[0].read.read;
    node_step(node, &event, &effects);
    assert_null(node_gc_round_of(node, partition));
    assert_int_equal(node->state.gc->going, partition + 1);
    assert_true(slice_compare(slice_of(node->state.gc->after.bytes, node->state.gc->after.size),
                              row.key) > 0);
    effects_close(&effects);
    assert_int_equal(node_gc_due(node, partition), 1);
    gc_on(net, 0);
    net_run(net, 100); /* once the rest is read, the partition is not read all over again */
    assert_int_equal(node_gc_due(node, partition), 0);
    net_delete(net);
}

TEST(test_no_bytes_are_counted_after_everything_is_collected)
{
    struct net *net = gc_formed(3);
    uint64_t before = net->peers[0].node->bytes;

    assert_int_equal(net_put(net, 0, "k0", "a value that is longer than its tombstone")->status,
                     STATUS_OK);
    gc_delete(net, 0, "k0");
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 10000);
    assert_int_equal(net->peers[0].node->bytes, before);
    net_delete(net);
}

/* The round clears the partition's schedule and reads the disk before the new row is there. */
TEST(test_a_value_committed_after_a_gc_round_is_collected_when_it_expires)
{
    struct net *net = gc_formed(1);
    struct node *node = net->peers[0].node;
    uint32_t partition = gc_partition(net, "k0");
    struct op put = net_op(OP_PUT, "k0", "v");

    put.kv.ttl_ms = 5000;
    net->peers[0].is_held = true;
    (void)net_ask(net, 0, &put);
    net_run(net, 10);
    node_gc_due_whole(node, partition, 1);
    gc_on(net, 0);
    net_run(net, 500);
    assert_int_equal(node_gc_due(node, partition), 0);
    net->peers[0].is_held = false;
    net_run(net, 100);
    assert_int_equal(node->keys, 1);
    net_run(net, 15000);
    assert_int_equal(node->keys, 0);
    net_delete(net);
}
