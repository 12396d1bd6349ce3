/* node_available_test.c: the reported availability is what requests get. */
#include "paxos/strong_net.h"

#define KEYS 40u

static void configure(struct net *net, const char *ns, struct space_settings settings)
{
    struct op op = {.kind = OP_SPACE_PUT, .ns = slice_text(ns), .space.settings = settings};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
}

/* The report of peer 0 about a namespace; all zero if it is fully available. */
static struct result_space_outage reported(struct net *net, const char *ns)
{
    struct node *node = net->peers[0].node;
    struct result result = {.kind = OP_READY};
    const struct result_outage *outage;

    node->fx = &net->fx;
    node_query_cluster(node, &result);
    outage = &result.view.cluster->outage;
    for (uint32_t i = 0; i < outage->space_count; i++)
        if (slice_equal(outage->spaces[i].ns, slice_text(ns)))
            return outage->spaces[i];
    return (struct result_space_outage){0};
}

/* Checks that no request fails, all do, or some do, as `count` of `partitions` predicts. */
static void expect_failures(struct net *net, enum op_kind kind, const char *ns, uint32_t count,
                            uint32_t partitions)
{
    unsigned failed = 0;
    char key[16];

    for (unsigned i = 0; i < KEYS; i++) {
        struct op op;

        (void)snprintf(key, sizeof(key), "k%u", i);
        op = net_op(kind, key, kind == OP_PUT ? "v" : NULL);
        op.ns = slice_text(ns);
        op.timeout_ms = 300;
        failed += net_do(net, 0, &op)->status != STATUS_OK && net->reply.status != STATUS_MISSING;
    }
    assert_int_equal(failed == 0, count == 0);
    assert_int_equal(failed == KEYS, count > 0 && count == partitions);
}

static void expect(struct net *net, const char *ns, bool is_readable, bool is_writable)
{
    struct result_space_outage outage = reported(net, ns);
    const char *asked = strcmp(ns, "_default") == 0 ? "n" : ns;

    assert_int_equal(outage.unreadable == 0, is_readable);
    assert_int_equal(outage.unwritable == 0, is_writable);
    expect_failures(net, OP_GET, asked, outage.unreadable, outage.partitions);
    expect_failures(net, OP_PUT, asked, outage.unwritable, outage.partitions);
}

static bool is_ready(struct net *net, unsigned peer)
{
    return net_do(net, peer, &(struct op){.kind = OP_READY})->status == STATUS_OK;
}

TEST(test_a_recovering_replica_does_not_count)
{
    struct net *net = strong_net(3);
    struct node *node = net->peers[1].node;

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_kill(net, 2);
    net_run(net, 20000);
    assert_true(is_ready(net, 0) && is_ready(net, 1));
    node->is_lacking = node->is_life_due = true;
    net_lack(node);
    net_run(net, 15000);
    assert_false(is_ready(net, 1));
    assert_false(is_ready(net, 0));
    assert_int_equal(net->reply.cluster.outage.recovering, 1);
    assert_int_equal(net_do(net, 0, &(struct op){.kind = OP_CLUSTER})->cluster.copies.single, 1);
    expect(net, "_default", false, true);
    expect(net, LOCKS, false, false);
    net_boot(net, 2);
    net_run(net, 60000);
    assert_true(is_ready(net, 0) && is_ready(net, 1));
    assert_int_equal(net->reply.cluster.outage.recovering, 0);
    net_delete(net);
}

TEST(test_the_report_of_a_peer_that_has_left_does_not_count)
{
    struct net *net = net_formed(4, 3);
    struct node *node = net->peers[0].node;
    uint64_t id8 = net->peers[3].node->self;
    uint8_t all[PARTITION_MAP_SIZE];

    (void)net_ask(net, 3, &(struct op){.kind = OP_LEAVE});
    for (unsigned ms = 0; net_place(net, 0, 3) != PLACE_OUT; ms++) {
        assert_true(ms < 60000);
        net_run(net, 1);
    }
    memset(all, 0xFF, sizeof(all));
    node->fx = &net->fx;
    node_available_reported(node, id8, &(struct message_mesh){.facts = {all, sizeof(all)}});
    assert_true(node_available_lacks(node, id8, 0));
    net_run(net, 1500);
    assert_false(node_available_lacks(node, id8, 0));
    net_delete(net);
}

TEST(test_a_strong_namespace_at_all_needs_every_replica)
{
    struct net *net = strong_net(3);

    configure(net, LOCKS,
              (struct space_settings){.set = SPACE_CONSISTENCY, .consistency = CONSISTENCY_ALL});
    net_kill(net, 2);
    net_run(net, 20000);
    expect(net, LOCKS, false, false);
    net_delete(net);
}

TEST(test_each_namespace_has_its_own_consistency_and_replicas)
{
    struct net *net = net_formed(5, 3);

    configure(net, "all",
              (struct space_settings){.set = SPACE_CONSISTENCY, .consistency = CONSISTENCY_ALL});
    configure(net, "one",
              (struct space_settings){.set = SPACE_CONSISTENCY, .consistency = CONSISTENCY_ONE});
    configure(net, "five", (struct space_settings){.set = SPACE_REPLICAS, .replicas = 5});
    configure(net, "sloppy", (struct space_settings){.set = SPACE_SLOPPY, .sloppy = SLOPPY_YES});
    net_kill(net, 4);
    net_run(net, 20000);
    assert_false(is_ready(net, 0));
    expect(net, "all", false, false);
    expect(net, "_default", true, true);
    net_kill(net, 3);
    net_run(net, 20000);
    expect(net, "_default", false, false);
    expect(net, "one", true, true);
    expect(net, "five", true, true);
    expect(net, "sloppy", false, true);
    assert_false(is_ready(net, 0));
    assert_int_equal(net->reply.cluster.outage.ownerless, 0);
    net_kill(net, 2);
    net_kill(net, 1);
    net_run(net, 20000);
    expect(net, "one", false, false);
    assert_false(is_ready(net, 0));
    assert_true(net->reply.cluster.outage.ownerless > 0);
    net_delete(net);
}

TEST(test_full_disks_do_not_count_for_writes)
{
    struct net *net = net_formed(3, 3);

    net->peers[2].is_full = true;
    net_run(net, 15000);
    assert_true(is_ready(net, 0));
    expect(net, "_default", true, true);
    net->peers[1].is_full = true;
    net_run(net, 15000);
    assert_false(is_ready(net, 0));
    expect(net, "_default", true, false);
    net->peers[1].is_full = false;
    net_run(net, 15000);
    assert_true(is_ready(net, 0));
    net_delete(net);
}

/* Reading an expired key takes a Paxos round. */
TEST(test_a_used_up_reserve_is_reported_when_strong_reads_fail)
{
    struct net *net = strong_net(3);
    struct op put = strong_op(OP_PUT, "v");

    put.kv.ttl_ms = 30000;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_full = true;
    net->peers[1].commit = STATUS_NO_SPACE;
    net_run(net, 15000);
    assert_true(reported(net, LOCKS).unwritable > 0);
    assert_int_equal(reported(net, LOCKS).unrepairable, 0);
    net->peers[2].commit = STATUS_NO_SPACE;
    net_run(net, 16000);
    assert_int_equal(reported(net, LOCKS).unrepairable, reported(net, LOCKS).partitions);
    assert_int_equal(reported(net, "_default").unrepairable, 0);
    assert_int_equal(strong_do(net, 0, OP_GET, NULL)->status, STATUS_NO_SPACE);
    net->peers[2].commit = STATUS_OK;
    net_run(net, 3000);
    assert_int_equal(reported(net, LOCKS).unrepairable, 0);
    assert_int_equal(strong_do(net, 0, OP_GET, NULL)->status, STATUS_MISSING);
    net_delete(net);
}

static uint32_t under_replicated(struct net *net, unsigned peer)
{
    assert_int_equal(net_do(net, peer, &(struct op){.kind = OP_CLUSTER})->status, STATUS_OK);
    return net->reply.cluster.partitions_under;
}

TEST(test_two_full_replicas_count_as_missing_copies_once_they_miss_a_write)
{
    struct net *net = net_formed(3, 3);
    struct op put = net_op(OP_PUT, "k", "v");

    net_run(net, 30000);
    net->peers[1].commit = net->peers[2].commit = STATUS_NO_SPACE;
    net_run(net, 15000);
    assert_int_equal(under_replicated(net, 0), 0);
    put.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    for (unsigned i = 0; i < 30; i++) {
        net_run(net, 3000);
        assert_true(under_replicated(net, i % 3) > 0);
    }
    net_delete(net);
}
