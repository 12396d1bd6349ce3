/* node_recount_test.c: a partition is counted again while it is written to. */
#include "gc_net.h"
#include "room.h"

static void check_sums(struct net *net, bool are_equal)
{
    bool equal = true;

    for (uint32_t p = 0; p < 8; p++) {
        uint32_t rows[2];
        struct hash16 a = node_fingerprint(net->peers[0].node, p, &rows[0]);
        struct hash16 b = node_fingerprint(net->peers[1].node, p, &rows[1]);

        equal &= memcmp(&a, &b, sizeof(a)) == 0 && rows[0] == rows[1];
    }
    assert_int_equal(equal, are_equal);
}

TEST(test_sums_are_right_again_under_writes)
{
    struct net *net = net_formed(2, 3);
    struct node *node = net->peers[1].node;
    struct hash16 junk = {{7}}, none = {{0}};
    char key[16];

    for (unsigned i = 0; i < 40; i++) {
        (void)snprintf(key, sizeof(key), "k%02u", i);
        assert_int_equal(net_put(net, i % 2, key, "v")->status, STATUS_OK);
    }
    net_run(net, 100);
    check_sums(net, true);
    for (uint32_t p = 0; p < 8; p++) { /* what a damaged row leaves behind */
        sync_change(node->sync, p, 0, &none, &junk);
        node->keys++;
    }
    check_sums(net, false);
    node->fx = &net->fx;
    for (uint32_t p = 0; p < 8; p++)
        node_recount(node, p);
    for (uint32_t i = 0; i < net->fx.count; i++)
        net_effect(net, &net->peers[1], &net->fx.items[i]);
    effects_reset(&net->fx);
    for (unsigned i = 0; i < 60; i++) { /* old keys and new ones, while it counts */
        (void)snprintf(key, sizeof(key), "k%02u", i);
        assert_int_equal(net_put(net, i % 2, key, "w")->status, STATUS_OK);
    }
    net_run(net, 2000);
    assert_true(net->traces[TRACE_RECOUNTED] >= 8);
    check_sums(net, true);
    assert_int_equal(node->keys, 60);
    net_delete(net);
}

/* Returns how many milliseconds an empty store takes to count while `tasks` requests wait. */
static unsigned recount_empty_ms(unsigned tasks)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct node_task *task = tasks > 0 ? node_task_new(node, TASK_CLIENT) : NULL;
    unsigned ms = 0;

    node->fx = &net->fx;
    node_recount_all(node);
    gc_flush(net, 0);
    for (; ms < NET_FOREVER && !node_is_counted(node); ms++)
        net_run(net, 1);
    if (task)
        node_task_end(node, task);
    net_delete(net);
    return ms;
}

TEST(test_empty_partitions_are_counted_without_pauses_for_clients)
{
    assert_int_equal(recount_empty_ms(1), recount_empty_ms(0));
}

TEST(test_a_peer_that_is_counting_refuses_a_round_at_once)
{
    struct net *net = net_formed(2, 3);
    struct node *asker = net->peers[0].node, *counting = net->peers[1].node;

    net_fill(net, 2, 200);
    net_run(net, 1000);
    counting->fx = &net->fx;
    node_recount_all(counting);
    asker->fx = &net->fx;
    assert_int_equal(sync_pull(asker->sync, asker->now, counting->self, place_layout(asker->place)),
                     STATUS_OK);
    gc_flush(net, 0);
    net_run(net, 100);
    assert_false(sync_is_pulling(asker->sync));
    net_delete(net);
}

/* The store has applied the batch of a GC round, but the peer learns of that only after a recount.
 */
TEST(test_a_recount_waits_for_rows_that_are_being_collected)
{
    struct net *net = gc_formed(1);
    struct net_peer *peer = &net->peers[0];
    struct store memory = store_memory_ports(peer->memory);
    uint32_t partition = gc_partition(net, "k0"), rows;
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct store_row row = {.family = STORE_OBJ, .is_delete = true};

    row.key = node_row_key(peer->node, slice_text("n"), slice_text("k0"), buffer);
    gc_deleted(net, 1);
    gc_on(net, 0);
    for (unsigned ms = 0; ms < NET_FOREVER && !node_gc_is_dropping(peer->node, partition); ms++)
        net_run(net, 1);
    assert_true(node_gc_is_dropping(peer->node, partition));
    peer->is_held = true;
    assert_int_equal(memory.apply(memory.context, &row, 1), STATUS_OK);
    node_recount_want(peer->node, partition);
    net_run(net, 100);
    peer->is_held = false;
    net_run(net, 100);
    assert_false(node_recount_is_due(peer->node, partition));
    (void)node_fingerprint(peer->node, partition, &rows);
    assert_int_equal(rows, 0);
    assert_int_equal(gc_left(net, 0), 0);
    net_delete(net);
}

TEST(test_a_count_continues_soon_after_a_slow_read_of_a_small_page)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct node_task *task = node_task_new(node, TASK_CLIENT);

    net_fill(net, 1, 40);
    node->fx = &net->fx;
    node_recount_all(node);
    gc_flush(net, 0);
    for (unsigned ms = 0; ms < NET_FOREVER && !node->state.recount->walk.read; ms++)
        net_run(net, 1);
    assert_true(node->state.recount->walk.read);
    net->now += INSTANT_S(3600);
    net_run(net, 1000);
    assert_true(node_is_counted(node));
    node_task_end(node, task);
    net_delete(net);
}

TEST(test_a_count_repeats_a_page_that_could_not_be_read)
{
    struct net *net = net_formed(2, 2);

    net_fill(net, 2, 40);
    net->peers[0].scan_error = STATUS_IO;
    net->peers[0].node->fx = &net->fx;
    node_recount_all(net->peers[0].node);
    gc_flush(net, 0);
    net_run(net, 10000);
    assert_int_equal(net->peers[0].scan_error, STATUS_OK);
    assert_int_equal(net->peers[0].node->keys, 40);
    check_sums(net, true);
    net_delete(net);
}

TEST(test_an_io_error_at_the_start_stops_the_peer_and_loses_nothing)
{
    struct net *net = net_formed(3, 3);

    net_fill(net, 3, 10);
    net_kill(net, 0);
    net_kill(net, 1);
    net->peers[0].scan_error = STATUS_IO;
    net_boot(net, 0);
    net_run(net, 100);
    assert_int_equal(net->peers[0].stopped, STATUS_IO);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 3000);
    assert_false(node_is_recovering(net->peers[0].node));
    net_delete(net);
}
