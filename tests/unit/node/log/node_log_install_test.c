/* node_log_install_test.c: every replica gets the rows of the log, and can collect them. */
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
