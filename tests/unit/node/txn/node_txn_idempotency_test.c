/* node_txn_idempotency_test.c: the part that makes a transaction take effect once. */
#include "paxos/strong_net.h"
#include "txn/node_txn_impl.h"

/* What the part's key would hold after one side, as answers to its first step. */
static struct slice held(const struct txn_part *part, bool is_then, uint8_t *room, size_t size)
{
    struct reader in = reader_over(is_then ? part->then : part->other);
    struct writer out = writer_over(room, size);
    struct edit_step step;

    do
        step = edit_take(&in);
    while (step.kind != EDIT_SET);
    edit_put_answer(&out, &(struct edit_answer){.kind = ANSWER_TEXT, .text = step.text});
    return writer_done(&out);
}

TEST(test_the_part_tells_which_side_was_done_of_which_request)
{
    struct net *net = strong_net(3);
    struct node *node = net->peers[0].node;
    struct node_task task = {.kind = TASK_CLIENT,
                             .op = {.kind = OP_UPDATE,
                                    .kv.update = UPDATE_TXN,
                                    .ns = slice_text(LOCKS),
                                    .idempotency = slice_text("order-7")}};
    struct txn_part first = {.ns = slice_text(LOCKS), .key = slice_text("a"), .type = UPDATE_EDIT};
    struct effects fx = {0};
    uint8_t room[64], answers[64];
    struct writer out = writer_over(room, sizeof(room));
    struct txn_part part;
    struct reader in;
    bool was_then;

    txn_part_put(&out, &first);
    task.op.kv.body = writer_done(&out);
    effects_init(&fx);
    node->fx = &fx;
    in = reader_over(node_txn_with_idempotency(node, &task));
    assert_true(txn_part_take(&in, &part) && !node_txn_is_idempotency(&part));
    assert_true(txn_part_take(&in, &part) && node_txn_is_idempotency(&part));
    assert_false(txn_part_take(&in, &part));
    assert_true(part.key.size != TXN_RECORD_NAME); /* its owners do not take it for a record */
    for (int side = 0; side < 2; side++) {
        struct slice told = held(&part, side, answers, sizeof(answers));

        assert_int_equal(node_txn_repeated(node, task.op.kv.body, told, &was_then), STATUS_OK);
        assert_int_equal(was_then, side);
        assert_int_equal(node_txn_repeated(node, SLICE_NONE, told, &was_then), STATUS_MISMATCH);
    }
    assert_int_equal(task.op.idempotency.size, 0);
    assert_int_equal(node_txn_with_idempotency(node, &task).size, task.op.kv.body.size);
    effects_close(&fx);
    net_delete(net);
}

static struct op set_once(const char *key, const char *idempotency)
{
    static uint8_t room[128];
    uint8_t bytes[64];
    struct writer steps = writer_over(bytes, sizeof(bytes)), out = writer_over(room, sizeof(room));
    struct txn_part part = {.ns = slice_text(LOCKS), .key = slice_text(key), .type = UPDATE_EDIT};

    edit_put(&steps, &(struct edit_step){.kind = EDIT_SET, .text = slice_text("x")});
    part.then = writer_done(&steps);
    txn_part_put(&out, &part);
    return (struct op){.kind = OP_UPDATE,
                       .kv.update = UPDATE_TXN,
                       .kv.is_multi_row = true,
                       .kv.returns_value = true,
                       .ns = part.ns,
                       .idempotency = slice_text(idempotency),
                       .kv.body = writer_done(&out)};
}

/* Sends twelve requests, each with an idempotency key of its own. */
static void send_all(struct net *net, unsigned peer, char group, bool is_repeated)
{
    for (char i = 0; i < 12; i++) {
        const char key[] = {group, (char)('a' + i), 0};
        struct op op = set_once(key, key);

        assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
        assert_int_equal(((uint8_t)net->reply.bodies[0][0] & TXN_REPEATED) != 0, is_repeated);
    }
}

TEST(test_keys_have_as_many_replicas_as_the_data)
{
    struct net *net = strong_net_wide(5);

    send_all(net, 0, 'a', false);
    net_kill(net, 3);
    net_kill(net, 4);
    net_run(net, 20000);
    send_all(net, 1, 'a', true);
    send_all(net, 1, 'b', false);
    send_all(net, 2, 'b', true);
    net_delete(net);
}

/* By that clock, the record of the first attempt has expired. */
TEST(test_a_peer_that_starts_with_a_wrong_clock_does_not_repeat_a_transaction)
{
    for (unsigned is_cut = 0; is_cut < 2; is_cut++) {
        struct net *net = strong_net(3);
        struct op op = set_once("k", "order-7"), later = net_op(OP_PUT, "k", "later");

        later.ns = op.ns;
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        assert_int_equal(net_do(net, 1, &later)->status, STATUS_OK);
        net_kill(net, 0);
        net->wall_ahead_ms[0] = 3600000;
        net->cut[0][1] = net->cut[0][2] = net->cut[1][0] = net->cut[2][0] = is_cut;
        net_boot(net, 0);
        for (unsigned ms = 0; net_do(net, 0, &op)->status != STATUS_OK; ms++) {
            assert_true(ms < 30000);
            if (ms == 3)
                memset(net->cut, 0, sizeof(net->cut));
            net_run(net, 1);
        }
        later = net_op(OP_GET, "k", NULL);
        later.ns = op.ns;
        assert_string_equal(net_do(net, 1, &later)->bodies[0], "later");
        net_delete(net);
    }
}

TEST(test_a_jump_of_all_clocks_does_not_repeat_a_transaction)
{
    struct net *net = strong_net(3);
    struct op op = set_once("k", "order-7"), later = net_op(OP_PUT, "k", "later");

    later.ns = op.ns;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &later)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net->wall_ahead_ms[i] = 3600000;
    net_run(net, 120000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    later.kind = OP_GET;
    assert_string_equal(net_do(net, 1, &later)->bodies[0], "later");
    net_delete(net);
}
