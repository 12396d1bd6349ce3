/* node_chunk_orphans_test.c: no chunk outlives its collection, and none goes before it. The
 * scrubber is off. */
#include "gc_net.h"
#include "paxos/list_net.h"
#include "chunk/node_chunk.h"

static void collect(struct net *net, unsigned ms)
{
    for (unsigned i = 0; i < net->count; i++)
        gc_on(net, i);
    net_run(net, ms);
}

static void is_empty(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++) {
        assert_int_equal(pages(net, i).live, 0);
        assert_int_equal(net->peers[i].node->keys, 0);
    }
}

static void crash_all(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < net->count; i++)
        net_boot(net, i);
}

/* The time is shorter than that after which a chunk can be taken for an orphan. */
TEST(test_an_expired_list_that_nobody_reads_leaves_nothing)
{
    for (unsigned peers = 1; peers <= 3; peers += 2) {
        struct net *net = filled(peers);

        assert_memory_equal(list_do(net, 0, "expire", "1", ""), ":1", 2);
        collect(net, 3000);
        assert_int_equal(pages(net, 0).live, 0);
        collect(net, 20000);
        is_empty(net);
        net_delete(net);
    }
}

TEST(test_chunks_go_when_their_deletion_failed)
{
    struct net *net = filled(1);
    struct op op = strong_op(OP_DELETE, NULL);

    collect(net, 30000);
    until_answered(net, &op);
    net->peers[0].commit = STATUS_NO_SPACE;
    net_run(net, 3000);
    net->peers[0].commit = STATUS_OK;
    assert_true(pages(net, 0).live > 0);
    net_run(net, 40000);
    is_empty(net);
    net_delete(net);
}

/* No tombstone is written here that could start a GC round. */
TEST(test_chunks_of_a_replaced_list_go_after_a_crash)
{
    struct net *net = filled(3);
    struct op op = list_op("set", "small", "");

    collect(net, 30000);
    until_answered(net, &op);
    crash_all(net);
    net_run(net, 5000);
    assert_true(pages(net, 0).live > 0);
    collect(net, 40000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net->peers[i].node->keys, 1);
    assert_memory_equal(list_do(net, 1, "get", "", ""), "$5\r\nsmall", 9);
    net_delete(net);
}

/* Once they are checked, a list at rest causes no more work. */
TEST(test_referenced_chunks_stay_without_a_round)
{
    struct net *net = filled(3);
    unsigned live = pages(net, 0).live;
    uint64_t version = strong_version(net, 0), rows;

    collect(net, 90000);
    rows = net->rows_wanted;
    net_run(net, 30000);
    assert_int_equal(net->rows_wanted, rows);
    assert_int_equal(pages(net, 0).live, live);
    assert_int_equal(strong_version(net, 0), version);
    is_whole(net);
    net_delete(net);
}

/* A check that finds a chunk unreferenced must also keep its writer from referencing it later. */
TEST(test_a_check_writes_a_version)
{
    struct net *net = filled(3);
    struct op check = strong_op(OP_GET, "0123456789abcdef");
    uint64_t prefix = node_key_prefix(net->peers[0].node, check.ns, check.key);

    for (unsigned i = 0; i < 6; i++) {
        unsigned peer = i / 2; /* the second time, it needs no new ballot */
        uint64_t version = strong_version(net, peer);

        net->peers[peer].node->fx = &net->fx;
        node_chunks_check(net->peers[peer].node, &check, prefix);
        gc_flush(net, peer);
        net_run(net, 100);
        assert_true(strong_version(net, peer) > version);
    }
    is_whole(net);
    net_delete(net);
}
