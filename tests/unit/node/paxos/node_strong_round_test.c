/* node_strong_round_test.c: rounds make progress when links or disks are slow. */
#include "redis.h"
#include "strong_net.h"

static struct op put_of(size_t size, uint32_t timeout_ms)
{
    static const uint8_t body[4u << 20];
    struct op op = strong_op(OP_PUT, NULL);

    op.kv.body = slice_of(body, size);
    op.timeout_ms = timeout_ms;
    return op;
}

/* Each transfer takes 2.1 s, and two of the peers forward the write. */
TEST(test_the_default_timeout_covers_a_large_value)
{
    for (unsigned peer = 0; peer < 3; peer++) {
        struct net *net = strong_net(3);
        struct op op = put_of(4u << 20, 0);

        net->bytes_per_ms = 2000;
        assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
        assert_int_equal(counted(net, METRIC_ROUNDS_FAILED) + counted(net, METRIC_ROUNDS_REFUSED),
                         0);
        net_delete(net);
    }
}

TEST(test_a_long_timeout_is_enough_for_slow_disks)
{
    struct net *net = strong_net(3);
    struct op op = put_of(1, 50000);

    for (unsigned entry = 0; entry < 3; entry++) {
        ticket asked = net_ask(net, entry, &op);

        while (net->reply.ticket != asked) { /* all disks sync once in 2.5 s */
            net->peers[0].is_held = net->peers[1].is_held = net->peers[2].is_held = true;
            net_run(net, 2500);
            net->peers[0].is_held = net->peers[1].is_held = net->peers[2].is_held = false;
            net_run(net, 1);
        }
        assert_int_equal(net->reply.status, STATUS_OK);
    }
    net_delete(net);
}

TEST(test_a_long_timeout_is_enough_for_slow_links)
{
    struct net *net = strong_net(3);
    struct op op = put_of(1u << 19, 50000);

    net->bytes_per_ms = 150;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}

/* Each small change fails over to the next owner long before the row has been transferred. */
TEST(test_proposers_of_a_large_row_take_turns)
{
    struct net *net = strong_net(3);
    struct op put = put_of(2u << 20, 0), edit = strong_op(OP_UPDATE, NULL);
    const struct slice args[] = {slice_text("setrange"), slice_text("k"), slice_text("0"),
                                 slice_text("x")};
    struct buffer steps;
    ticket first;

    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    net->bytes_per_ms = 1500;
    buffer_init(&steps, 100);
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, 4));
    edit.kv.update = UPDATE_EDIT;
    edit.kv.body = slice_of(steps.data, steps.size);
    edit.timeout_ms = 20000;
    first = net->tickets + 1;
    for (unsigned i = 0; i < 30; i++) {
        (void)net_ask(net, i % 3, &edit);
        net_run(net, 300);
    }
    net_run(net, 20000);
    for (ticket asked = first; asked <= net->tickets; asked++)
        assert_int_not_equal(net->answered[asked % NET_ANSWERS], 0);
    buffer_close(&steps);
    net_delete(net);
}

/* Returns the peer that has a rank among the replicas of the key. The first is its proposer. */
static unsigned replica_at(struct net *net, unsigned rank)
{
    struct node *node = net->peers[0].node;
    struct node_id owners[REPLICAS_MAX];
    unsigned peer = 0;

    node_owners(node, node_partition_of(node, slice_text(LOCKS), slice_text("k")), owners);
    while (!id_equal(&owners[rank], node_self(net->peers[peer].node)))
        peer++;
    return peer;
}

TEST(test_a_write_at_all_needs_every_replica)
{
    for (unsigned run = 0; run < 2 * 2; run++) {
        struct net *net = strong_net(3);
        struct op op = strong_op(OP_PUT, "all");
        unsigned entry = replica_at(net, run % 2), last = replica_at(net, 2);
        ticket quorum;

        op.consistency = CONSISTENCY_ALL;
        op.timeout_ms = 5000;
        assert_int_equal(net_do(net, entry, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.acks, 3);
        net->peers[last].is_held = run < 2;
        net->peers[last].is_full = run >= 2;
        op.kv.body = slice_text("all, and longer");
        net->kept.ticket = net_ask(net, entry, &op);
        op = strong_op(OP_PUT, "quorum, and longer");
        quorum = net_ask(net, entry, &op);
        net_run(net, 50);
        assert_int_not_equal(net->answered[quorum % NET_ANSWERS], 0);
        net_run(net, 5000);
        assert_int_equal(net->kept.outcome, OUTCOME_PARTIAL);
        net_kill(net, last);
        net_run(net, 20000);
        op.consistency = CONSISTENCY_ALL;
        assert_int_equal(net_do(net, entry, &op)->status, STATUS_UNREACHABLE);
        assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
        net_delete(net);
    }
}
