/* node_sums_test.c: what a peer that stops in good order leaves to its next start, and what one
 * that died leaves. */
#include "net.h"
#include "room.h"

#define PARTITIONS 8u

static void check_equal(struct net *net, unsigned a, unsigned b)
{
    for (uint32_t p = 0; p < PARTITIONS; p++) {
        uint32_t rows[2];
        struct hash16 sums[2] = {node_fingerprint(net->peers[a].node, p, &rows[0]),
                                 node_fingerprint(net->peers[b].node, p, &rows[1])};

        assert_memory_equal(&sums[0], &sums[1], sizeof(sums[0]));
        assert_int_equal(rows[0], rows[1]);
    }
}

static struct net *filled(unsigned keys)
{
    struct net *net = net_formed(2, 3);
    char key[16];

    for (unsigned i = 0; i < keys; i++) {
        (void)snprintf(key, sizeof(key), "k%02u", i);
        assert_int_equal(net_put(net, i % 2, key, "v")->status, STATUS_OK);
    }
    net_run(net, 200);
    return net;
}

static void stop(struct net *net, unsigned index)
{
    struct event event = {.kind = EVENT_STOP};
    uint32_t stops = net->peers[index].stops;

    net_step(net, &net->peers[index], &event);
    net_run(net, 50);
    assert_int_equal(net->peers[index].stops, stops + 1);
    net_kill(net, index);
    net_run(net, 10);
}

/* Boots, and runs until the peer is open: the reads of `sys` are over. */
static void boot_open(struct net *net, unsigned index)
{
    net_boot(net, index);
    for (unsigned i = 0; i < 100 && net->peers[index].node->phase != NODE_OPEN; i++)
        net_run(net, 1);
    assert_int_equal(net->peers[index].node->phase, NODE_OPEN);
}

TEST(test_sums_of_a_good_stop_are_taken_over)
{
    struct net *net = filled(40);
    uint64_t bytes = net->peers[1].node->bytes;

    stop(net, 1);
    boot_open(net, 1);
    assert_int_equal(net->traces[TRACE_SUMS_KEPT], 1);
    assert_int_equal(node_uncounted(net->peers[1].node), 0);
    assert_int_equal(net->peers[1].node->keys, 40);
    assert_int_equal(net->peers[1].node->bytes, bytes);
    check_equal(net, 0, 1);
    net_delete(net);
}

TEST(test_a_start_after_a_crash_replays_the_journal)
{
    struct net *net = filled(40);
    struct op delete = net_op(OP_DELETE, "k01", NULL);

    for (unsigned life = 1; life <= 3; life++) {
        uint64_t bytes;

        net_fill(net, 2, 100 * life); /* through several checkpoints */
        assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
        net_run(net, 100);
        bytes = net->peers[1].node->bytes;
        net_kill(net, 1);
        net_run(net, 10);
        boot_open(net, 1);
        assert_int_equal(net->traces[TRACE_SUMS_KEPT], life);
        assert_int_equal(node_uncounted(net->peers[1].node), 0);
        assert_int_equal(net->peers[1].node->bytes, bytes);
        check_equal(net, 0, 1);
        net_run(net, 3000);
    }
    net_delete(net);
}

static void restart_uncounted(struct net *net)
{
    net_kill(net, 1);
    net_run(net, 10);
    net_void_checkpoint(net, 1);
    boot_open(net, 1);
    assert_int_equal(node_uncounted(net->peers[1].node),
                     place_partition_max(net->peers[1].node->place));
}

static bool keep_last(void *context, const struct store_row *row)
{
    memcpy(context, row->key.data, row->key.size);
    return true;
}

TEST(test_a_damaged_journal_means_to_count)
{
    struct net *net = filled(10);
    struct store memory = store_memory_ports(net->peers[1].memory);
    struct store_range all = {.family = STORE_JOURNAL, .rows_max = 100, .bytes_max = UINT32_MAX};
    uint8_t key[16];
    struct store_row row = {
        .family = STORE_JOURNAL, .key = slice_of(key, sizeof(key)), .value = slice_text("junk")};

    net_kill(net, 1);
    assert_int_equal(memory.scan(memory.context, &all, keep_last, key), STATUS_END);
    assert_int_equal(memory.apply(memory.context, &row, 1), STATUS_OK);
    boot_open(net, 1);
    assert_int_equal(net->traces[TRACE_SUMS_KEPT], 0);
    net_run(net, 3000);
    check_equal(net, 0, 1);
    net_delete(net);
}

/* Nobody who was not counted is compared, and who waits for it learns nothing. */
TEST(test_who_is_not_counted_is_not_compared)
{
    struct net *net = filled(40);
    struct node *node;

    restart_uncounted(net);
    node = net->peers[1].node;
    node_walk_stop(node, &node->state.recount->walk);
    node->state.recount->walk.is_running = true; /* a page that never comes */
    net_run(net, 5000);
    assert_true(node_uncounted(node) > 0);
    assert_false(node_is_counted(node));
    assert_int_equal(net_put(net, 1, "served", "v")->status, STATUS_OK);
    list_each (struct node_peer, peer, &net->peers[0].node->peer_list,
               in_peers) /* no round with it came to its end */
        assert_true(peer->synced_at < net->now - INSTANT_S(4));
    node->state.recount->walk.is_running = false;
    node_recount_want(node, node->state.recount->walk.partition);
    net_run(net, 5000);
    assert_int_equal(node_uncounted(node), 0);
    check_equal(net, 0, 1);
    net_delete(net);
}

TEST(test_a_good_stop_while_counting_keeps_nothing)
{
    struct net *net = filled(10);
    struct event event = {.kind = EVENT_STOP};

    restart_uncounted(net);
    net_step(net, &net->peers[1], &event);
    assert_int_equal(net->peers[1].stops, 1);
    net_kill(net, 1);
    net_run(net, 10);
    boot_open(net, 1);
    assert_int_equal(node_uncounted(net->peers[1].node),
                     place_partition_max(net->peers[1].node->place));
    net_delete(net);
}
