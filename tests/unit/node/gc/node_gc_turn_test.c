/* node_gc_turn_test.c: a round begins when a row of a partition may be over, not before. */
#include "gc_net.h"

#include "gc/node_gc_impl.h"

#define MANY 16000 /* in eight partitions: two rounds each */

/* No tombstone is ever written: the time of expiry alone brings the round. */
TEST(test_T1_rows_that_only_expire_are_collected)
{
    struct net *net = gc_formed(3);
    struct op put = net_op(OP_PUT, "", "v");
    char key[16];

    put.kv.ttl_ms = 5000;
    for (unsigned i = 0; i < 20; i++) {
        (void)snprintf(key, sizeof(key), "e%u", i);
        put.key = slice_text(key);
        assert_int_equal(net_do(net, i % 3, &put)->status, STATUS_OK);
    }
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 1000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net->peers[i].node->keys, 20);
    net_run(net, 30000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net->peers[i].node->keys, 0);
    net_delete(net);
}

/* More rows of each partition than one round takes. Until they are collected nothing is sent about
 * them: no row is pulled, none repaired. */
TEST(test_T1_many_rows_that_expired_at_once)
{
    struct net *net = gc_formed(3);
    struct op put = net_op(OP_PUT, "", "v");
    char key[16];

    put.kv.ttl_ms = 3600000;
    for (unsigned i = 0; i < MANY; i++) {
        (void)snprintf(key, sizeof(key), "e%u", i);
        put.key = slice_text(key);
        assert_int_equal(net_do(net, i % 3, &put)->status, STATUS_OK);
    }
    for (unsigned i = 0; i < 3; i++)
        net->wall_ahead_ms[i] += put.kv.ttl_ms;
    net_run(net, 60000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net->peers[i].node->keys, MANY);
        assert_int_equal(net_metric(net, i, METRIC_SYNC_REPAIRED), 0);
        assert_int_equal(net_metric(net, i, METRIC_READ_REPAIRS), 0);
        gc_on(net, i);
    }
    net_run(net, 15000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net->peers[i].node->keys, 0);
    net_delete(net);
}

TEST(test_a_partition_is_due_at_its_earliest_row)
{
    struct net *net = gc_formed(1);
    struct node *node = net->peers[0].node;
    struct crdt_object *object = &node->object_a;
    struct crdt_value value = {.kind = CRDT_VALUE};
    uint8_t bounds[16];
    struct slice row_key = slice_of(bounds, 8);

    assert_true(store_key_partition(node->founding.partition_bits, 3, bounds));
    crdt_object_clear(object);
    assert_int_equal(crdt_object_write(object, NULL, 1, 1, &value), STATUS_OK);
    node_gc_note(node, row_key, object);
    assert_int_equal(node->state.gc->due[3], 0); /* it lives for ever */
    value.expires = node->wall_ms + 9000;
    assert_int_equal(crdt_object_write(object, NULL, 1, 2, &value), STATUS_OK);
    node_gc_note(node, row_key, object);
    value.expires = node->wall_ms + 5000;
    assert_int_equal(crdt_object_write(object, NULL, 1, 3, &value), STATUS_OK);
    node_gc_note(node, row_key, object);
    value.expires = node->wall_ms + 7000;
    assert_int_equal(crdt_object_write(object, NULL, 1, 4, &value), STATUS_OK);
    node_gc_note(node, row_key, object);
    assert_true(node->state.gc->due[3] == node->wall_ms + 5000);
    assert_false(node_gc_is_due(node, 3));
    node->wall_ms += 5000;
    assert_true(node_gc_is_due(node, 3));
    assert_false(node_gc_is_due(node, 4));
    net_delete(net);
}

TEST(test_many_tombstones_speed_up_rounds_while_another_namespace_has_history)
{
    struct net *net = gc_formed(3);
    struct node *node = net->peers[0].node;
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("other"),
                    .space = {.history_ms = 3600000, .has_history = true}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    gc_deleted(net, 300);
    node->config.gc_interval_ms = 1000;
    node->fx = &net->fx;
    node_gc_tick(node);
    assert_int_equal(node->hooks->timers[SUBSYSTEM_GC].in_timers.when, node->now + INSTANT_MS(20));
    gc_flush(net, 0);
    net_delete(net);
}

/* An owner other than the first would otherwise miss its turn, and wait 40 s for the next. */
TEST(test_a_round_with_a_stale_number_is_repeated_soon)
{
    struct net *net = gc_formed(3);
    uint32_t partition = gc_partition(net, "k0");
    uint64_t owners[REPLICAS_MAX], absent;

    gc_deleted(net, 1);
    net_run(net, 3000);
    assert_int_equal(node_gc_owners(net->peers[0].node, partition, owners, &absent), 3);
    for (unsigned i = 0; i < 3; i++) {
        struct sync *sync = net->peers[i].node->sync;
        struct sync_ballot ballot = *sync_ballot(sync, partition);

        ballot.number += gc_id(net, i) != owners[0];
        sync_ballot_set(sync, partition, &ballot);
        gc_on(net, i);
    }
    net_run(net, 2000);
    assert_true(net->traces[TRACE_GC_REFUSED] > 0);
    assert_int_equal(gc_left(net, 0), 0);
    net_delete(net);
}
