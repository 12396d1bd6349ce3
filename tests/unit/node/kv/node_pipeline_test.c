/* node_pipeline_test.c: local batches on a single peer with a disk. */
#include "paxos/strong_net.h"
#include "txn.h"

/* Returns a batch with one part for each letter of `keys`: a PUT of "new" that expires after a
 * minute. */
static struct op batch_op(const char *keys)
{
    static uint8_t bytes[1024];
    struct writer out = writer_over(bytes, sizeof(bytes));
    struct op op = net_op(OP_UPDATE, "", "new");
    struct txn_part part = {.ns = op.ns, .type = TXN_PART_PUT, .then = op.kv.body};
    uint8_t expiry[16] = {0};

    bytes_store_u64(expiry, 60000);
    part.other = slice_of(expiry, sizeof(expiry));
    for (; *keys; keys++) {
        part.key = slice_of(keys, 1);
        txn_part_put(&out, &part);
    }
    op.key = SLICE_NONE;
    op.kv.update = UPDATE_TXN;
    op.kv.body = writer_done(&out);
    op.is_brief = op.kv.returns_value = op.kv.is_multi_row = op.kv.txn.is_local = true;
    return op;
}

TEST(test_a_batch_is_one_write_and_sees_its_own_rows)
{
    struct net *net = net_formed(1, 3);
    struct op op = batch_op("kakbk");
    uint32_t writes = net->peers[0].writes;
    ticket asked = net_ask(net, 0, &op);

    assert_int_equal(net->peers[0].writes, writes + 1);
    assert_int_not_equal(net->reply.ticket, asked);
    net_run(net, 20);
    assert_int_equal(net->reply.ticket, asked);
    assert_int_equal(net_value(net, 0, "k")->values, 1);
    assert_string_equal(net_value(net, 0, "b")->bodies[0], "new");
    net_delete(net);
}

TEST(test_reads_wait_for_the_commit)
{
    struct net *net = net_formed(1, 3);
    struct op op = batch_op("ab"), get = net_op(OP_GET, "a", NULL);
    uint32_t replies;

    (void)net_put(net, 0, "a", "old");
    replies = net->peers[0].replies;
    net->peers[0].is_held = true;
    (void)net_ask(net, 0, &op);
    (void)net_ask(net, 0, &get);
    net_run(net, 100);
    assert_int_equal(net->peers[0].replies, replies);
    net->peers[0].is_held = false;
    net_run(net, 20);
    assert_int_equal(net->peers[0].replies, replies + 2);
    assert_string_equal(net->reply.bodies[0], "new");
    assert_int_not_equal(net->reply.expires_ms, 0);
    net_delete(net);
}

TEST(test_a_batch_ends_before_a_row_that_another_request_writes)
{
    struct net *net = net_formed(1, 3);
    struct op op = batch_op("abc"), put = net_op(OP_PUT, "b", "theirs");

    (void)net_ask(net, 0, &put);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_string_equal(net_value(net, 0, "a")->bodies[0], "new");
    assert_string_equal(net_value(net, 0, "b")->bodies[0], "theirs");
    assert_int_equal(net_value(net, 0, "c")->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_peer_of_a_cluster_runs_no_part)
{
    struct net *net = net_formed(2, 3);
    struct op op = batch_op("ab");

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net_value(net, 0, "a")->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_strong_namespace_runs_no_part)
{
    struct net *net = strong_net(1);
    struct op op = batch_op("ab");

    op.ns = slice_text(LOCKS);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net_value(net, 0, "a")->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_failed_commit_reports_whether_rows_may_be_stored)
{
    struct net *net = net_formed(1, 3);
    struct op op = batch_op("ka");

    net->peers[0].is_full = true;
    assert_int_equal(net_do(net, 0, &op)->outcome, OUTCOME_NOT_STORED);
    net->peers[0].is_full = false;
    net_run(net, 20000);
    assert_int_equal(net_value(net, 0, "k")->status, STATUS_MISSING);
    net->peers[0].commit = STATUS_UNKNOWN_OUTCOME;
    assert_int_equal(net_do(net, 0, &op)->outcome, OUTCOME_UNKNOWN);
    net_delete(net);
}

TEST(test_a_client_waits_ten_seconds_for_a_stalled_disk)
{
    struct net *net = net_formed(1, 3);
    struct op op = batch_op("ka");
    ticket asked;

    net->peers[0].is_held = true;
    asked = net_ask(net, 0, &op);
    net_run(net, 9000);
    assert_int_not_equal(net->reply.ticket, asked);
    net_run(net, 3000);
    assert_int_equal(net->reply.ticket, asked);
    assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN);
    net->peers[0].is_held = false;
    assert_string_equal(net_value(net, 0, "k")->bodies[0], "new");
    net_delete(net);
}
