/* node_log_install_test.c: every replica gets the rows of the log, and can collect them. */
#include "gc_net.h"
#include "log_net.h"

static char text[4000];

static void put_version(struct net *net, unsigned peer, unsigned version)
{
    for (unsigned i = 0; i < sizeof text - 1; i++)
        text[i] = (char)('a' + (i * i / 7 + (i == version)) % 26);
    assert_int_equal(strong_do(net, peer, OP_PUT, text)->status, STATUS_OK);
}

TEST(test_a_small_change_sends_little)
{
    struct log_net log = log_net(3);
    uint64_t sent;

    put_version(log.net, log.owners[0], 0);
    net_run(log.net, 100);
    sent = counted(log.net, METRIC_MESH_BYTES_OUT);
    put_version(log.net, log.owners[0], 2000);
    (void)log_barrier(log.net, log.owners[0]);
    net_run(log.net, 15);
    assert_in_range(counted(log.net, METRIC_MESH_BYTES_OUT) - sent, 1, sizeof text);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_true(log_stores(log.net, peer, text));
    net_delete(log.net);
}

TEST(test_a_replica_without_the_base_reads_it_from_a_quorum)
{
    struct log_net log = log_net(3);

    net_kill(log.net, log.owners[2]);
    put_version(log.net, log.owners[0], 0);
    net_run(log.net, 100);
    net_boot(log.net, log.owners[2]);
    node_moves_pause(log.net->peers[log.owners[2]].node, true);
    net_kill(log.net, log.owners[1]);
    put_version(log.net, log.owners[0], 2000);
    (void)log_barrier(log.net, log.owners[0]);
    assert_true(log_stores(log.net, log.owners[2], text));
    net_delete(log.net);
}

/* Writes "k" in a tail that the slowest owner skips, and returns that owner. */
static unsigned skip_a_tail(struct log_net log, uint64_t *messages)
{
    struct op other = strong_op(OP_PUT, "v");
    const struct node_log *sequencer;
    unsigned slow;

    other.key = slice_text("other");
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(net_do(log.net, log.owners[0], &other)->status, STATUS_OK);
    net_run(log.net, 500);
    sequencer = node_log_find(log.net->peers[log.owners[0]].node, slice_text(LOCKS));
    slow = log.owners[sequencer->fast[0] == gc_id(log.net, log.owners[1]) ? 2 : 1];
    *messages = net_metric(log.net, slow, METRIC_MESH_MESSAGES_IN);
    assert_int_equal(strong_do(log.net, log.owners[0], OP_PUT, "skipped")->status, STATUS_OK);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(net_do(log.net, log.owners[0], &other)->status, STATUS_OK);
    assert_false(log_stores(log.net, slow, "skipped"));
    return slow;
}

TEST(test_a_gc_round_does_not_discard_a_delayed_tail)
{
    struct log_net log = log_net(3);
    uint64_t messages;
    unsigned slow = skip_a_tail(log, &messages);
    struct node *node = log.net->peers[slow].node;
    uint32_t partition = node_partition_of(node, slice_text(LOG_NAMESPACE), slice_text(LOCKS));
    struct sync_ballot ballot = *sync_ballot(node->sync, partition);

    ballot.number++;
    sync_ballot_set(node->sync, partition, &ballot);
    net_run(log.net, 40);
    assert_true(log_stores(log.net, slow, "skipped"));
    net_delete(log.net);
}

TEST(test_the_slowest_owner_installs_the_entries_of_skipped_tails)
{
    struct log_net log = log_net(3);
    uint64_t messages;
    unsigned slow = skip_a_tail(log, &messages);

    net_run(log.net, 40);
    assert_true(log_stores(log.net, slow, "skipped"));
    assert_in_range(net_metric(log.net, slow, METRIC_MESH_MESSAGES_IN) - messages, 1, 3);
    net_delete(log.net);
}

/* Returns a copy of a peer's committed row. */
static struct blob *copy_row(struct net *net, unsigned peer, const char *ns, const char *name)
{
    const struct store ports = store_memory_ports(net->peers[peer].memory);
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row,
        key = node_row_key(net->peers[peer].node, slice_text(ns), slice_text(name), buffer);
    struct store_pin pin = {0};
    struct blob *copy;

    assert_int_equal(ports.get(ports.context, STORE_OBJ, key, &pin), STATUS_OK);
    assert_int_equal(store_record_open(STORE_OBJ, key, pin.value, &row), STATUS_OK);
    copy = blob_keep(row);
    ports.release(ports.context, &pin);
    return copy;
}

TEST(test_a_skipped_entry_that_has_left_the_stored_tail_is_not_installed)
{
    for (unsigned has_left = 0; has_left < 2; has_left++) {
        struct log_net log = log_net(3);
        unsigned peer = log.owners[1];
        struct node *node = log.net->peers[peer].node;
        struct writer out = writer_over(text, sizeof text);
        struct op other = strong_op(OP_PUT, "v");
        struct message put = {.kind = MESSAGE_PUT_OBJ};
        struct blob *row, *tail;

        other.key = slice_text("other");
        assert_int_equal(net_do(log.net, log.owners[0], &other)->status, STATUS_OK);
        net_run(log.net, 500);
        row = copy_row(log.net, peer, LOCKS, "other");
        tail = copy_row(log.net, peer, LOG_NAMESPACE, LOCKS);
        write_u64(&out, node_log_find(node, other.ns)->stable - has_left);
        write_sized16(&out, slice_text("k"));
        write_u64(&out, node_log_inspect(blob_slice(row)).version);
        write_u64(&out, 0);
        write_u32(&out, 0);
        write_sized32(&out, blob_slice(row));
        put.put_obj = (struct message_put_obj){.layout = node_layout(node),
                                               .ns = slice_text(LOG_NAMESPACE),
                                               .key = other.ns,
                                               .object = blob_slice(tail),
                                               .skipped = writer_done(&out)};
        gc_hand(log.net, peer, log.owners[0], &put);
        net_run(log.net, 20);
        assert_int_equal(log_stores(log.net, peer, "v"), !has_left);
        blob_drop(&row);
        blob_drop(&tail);
        net_delete(log.net);
    }
}

TEST(test_the_last_entry_of_a_dead_sequencer_is_installed)
{
    struct log_net log = log_net(3);

    assert_int_equal(strong_do(log.net, log.owners[1], OP_PUT, "last")->status, STATUS_OK);
    net_kill(log.net, log.owners[0]);
    assert_false(log_stores(log.net, log.owners[1], "last"));
    net_run(log.net, 3000);
    assert_true(log_stores(log.net, log.owners[1], "last"));
    assert_true(log_stores(log.net, log.owners[2], "last"));
    net_delete(log.net);
}

TEST(test_deleted_and_expired_keys_are_collected)
{
    for (unsigned expires = 0; expires < 2; expires++) {
        struct log_net log = log_net(3);
        struct op op = strong_op(OP_PUT, "v");

        for (unsigned peer = 0; peer < 3; peer++) {
            log.net->peers[peer].node->config.gc_interval_ms = 200;
            node_gc_wake(log.net->peers[peer].node);
        }
        op.kv.ttl_ms = expires ? 500 : 0;
        assert_int_equal(net_do(log.net, 0, &op)->status, STATUS_OK);
        assert_int_equal(log_barrier(log.net, 1), 1);
        if (!expires)
            assert_int_equal(strong_do(log.net, 2, OP_DELETE, NULL)->status, STATUS_OK);
        net_run(log.net, 8000);
        for (unsigned peer = 0; peer < 3; peer++)
            assert_int_equal(strong_row(log.net, peer)->entry_count, 0);
        assert_int_equal(log_barrier(log.net, 1), 0);
        net_delete(log.net);
    }
}

TEST(test_a_row_is_kept_while_its_entry_is_in_the_tail)
{
    struct log_net log = log_net(3);
    struct node *node = log.net->peers[log.owners[1]].node;

    assert_int_equal(strong_do(log.net, 0, OP_PUT, "v")->status, STATUS_OK);
    (void)log_barrier(log.net, 0);
    net_run(log.net, 3);
    assert_true(node_log_keeps(node, slice_text(LOCKS), strong_version(log.net, log.owners[1])));
    net_run(log.net, 100);
    assert_false(node_log_keeps(node, slice_text(LOCKS), strong_version(log.net, log.owners[1])));
    net_delete(log.net);
}
