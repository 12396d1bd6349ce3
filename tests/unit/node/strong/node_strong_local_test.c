/* node_strong_local_test.c: Redis commands that the only replica runs without a Paxos round. */
#include "list_net.h"
#include "txn.h"

static enum status local_apply(void *context, const struct store_row *rows, uint32_t count)
{
    struct net_peer *peer = context;
    struct store memory = store_memory_ports(peer->memory);

    return peer->commit == STATUS_OK ? memory.apply(memory.context, rows, count) : peer->commit;
}

static struct net *local_net(unsigned count)
{
    struct net *net = strong_net(count);

    for (unsigned i = 0; i < count; i++) {
        net->peers[i].node->ports.store.apply = local_apply;
        net->peers[i].node->ports.store.is_immediate = true;
        net->peers[i].node->config.chunks_inline_max = INSIDE;
    }
    return net;
}

/* Runs a command, and returns whether it was answered within the step. */
static bool is_immediate(struct net *net, const char *name, const char *argument)
{
    struct op op = list_op(name, argument, "");
    ticket asked;
    bool is_answered;

    op.is_brief = true;
    asked = net_ask(net, 0, &op);
    is_answered = net->reply.ticket == asked;
    net_run(net, 20);
    return is_answered;
}

/* The loop outlasts a ballot, and every tenth write is a round. */
TEST(test_revisions_rise_whether_or_not_a_round_writes)
{
    struct net *net = local_net(1);
    uint64_t last = 0;

    for (unsigned i = 0; i < CRDT_BALLOT_VERSIONS; i++) {
        if (i % 10 == 9)
            (void)list_do(net, 0, "incr", "", "");
        else
            assert_true(is_immediate(net, "incr", ""));
        assert_true(crdt_order_revision(strong_row(net, 0)) > last);
        last = crdt_order_revision(strong_row(net, 0));
    }
    assert_string_equal(strong_do(net, 0, OP_GET, NULL)->bodies[0], "4096");
    net_delete(net);
}

TEST(test_a_key_with_other_replicas_needs_a_round)
{
    struct net *net = local_net(2);

    assert_false(is_immediate(net, "set", "v"));
    net_delete(net);
}

TEST(test_a_list_that_outgrows_its_row_gets_chunks)
{
    struct net *net = local_net(1);

    for (unsigned i = 0; i < ITEMS; i++)
        assert_true(is_immediate(net, "rpush", item(i)) || i > 10);
    assert_in_range(pages(net, 0).live, 2, 20);
    is_whole(net);
    net_delete(net);
}

TEST(test_a_command_waits_for_a_lock)
{
    struct net *net = local_net(1);
    struct op lock = list_op("set", "theirs", "");
    struct txn_message message = {.step = TXN_TRY_LOCK,
                                  .name = {7, node_stamp(net->peers[0].node)},
                                  .type = UPDATE_EDIT,
                                  .then = lock.kv.body};
    uint8_t bytes[256];
    struct writer out = writer_over(bytes, sizeof(bytes));

    txn_message_put(&out, &message);
    lock.kv.update = UPDATE_TXN;
    lock.kv.body = writer_done(&out);
    assert_int_equal(net_do(net, 0, &lock)->status, STATUS_OK);
    assert_false(is_immediate(net, "set", "ours"));
    net_delete(net);
}

TEST(test_a_failed_write_is_not_acknowledged)
{
    struct net *net = local_net(1);

    assert_true(is_immediate(net, "set", "old"));
    net->peers[0].commit = STATUS_NO_SPACE;
    assert_false(is_immediate(net, "set", "new"));
    assert_memory_equal(strong_row(net, 0)->values[0].body.data, "old", 3);
    net_delete(net);
}
