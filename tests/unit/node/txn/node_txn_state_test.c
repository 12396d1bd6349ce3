/* node_txn_state_test.c: a read of several keys takes no locks, and still sees a consistent
 * snapshot. */
#include "txn/node_txn_impl.h"
#include "paxos/strong_net.h"
#include "txn.h"

static const char *const KEYS[] = {"k", "l", "m"};

/* One step for each key. */
static struct op all_of(enum edit_kind kind, const char *text)
{
    static uint8_t room[1024];
    struct edit_step step = {.kind = kind, .text = slice_text(text)};
    struct writer out = writer_over(room, sizeof(room));
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_TXN,
                    .kv.is_multi_row = true,
                    .kv.returns_value = true,
                    .ns = slice_text(LOCKS)};

    for (unsigned i = 0; i < 3; i++) {
        uint8_t bytes[128];
        struct writer steps = writer_over(bytes, sizeof(bytes));
        struct txn_part part = {.ns = op.ns, .key = slice_text(KEYS[i]), .type = UPDATE_EDIT};

        edit_put(&steps, &step);
        part.then = writer_done(&steps);
        txn_part_put(&out, &part);
    }
    op.kv.body = writer_done(&out);
    return op;
}

/* Reads all keys, and tells what they hold if it is the same. */
static char seen(struct net *net, unsigned peer)
{
    struct op op = all_of(EDIT_GET, "");
    struct txn_reply reply;
    char text = 0;

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    assert_true(
        txn_reply_open(slice_of(net->reply.bodies[0], sizeof(net->reply.bodies[0])), &reply));
    for (unsigned i = 0; i < 3; i++) {
        struct reader in = reader_over(txn_answer_take(&reply));
        struct edit_answer answer = edit_take_answer(&in);

        assert_int_equal(answer.kind, ANSWER_TEXT);
        assert_int_equal(answer.text.size, 1);
        assert_true(i == 0 || (char)answer.text.data[0] == text);
        text = (char)answer.text.data[0];
    }
    return text;
}

TEST(test_who_only_reads_writes_nothing)
{
    struct net *net = strong_net(3);
    struct op op = all_of(EDIT_SET, "x");
    uint64_t version, made;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 1000);
    version = strong_version(net, 0);
    made = net_metric(net, 1, METRIC_TXNS);
    assert_int_equal(seen(net, 1), 'x');
    net_run(net, 1000);
    assert_int_equal(strong_version(net, 0), version);
    assert_int_equal(net_metric(net, 1, METRIC_TXNS), made);
    net_delete(net);
}

/* While writers change all keys again and again, a reader never sees a part of a change. */
TEST(test_a_reader_sees_one_moment)
{
    struct net *net = strong_net(5);
    struct op op = all_of(EDIT_SET, "a");
    unsigned changes = 0;
    char last;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    last = seen(net, 1);
    for (unsigned round = 0; round < 150; round++) {
        const char text[] = {(char)('a' + round % 26), 0};
        char now;

        op = all_of(EDIT_SET, text);
        (void)net_ask(net, round % 5, &op);
        net_run(net, round % 7);
        now = seen(net, round % 4);
        changes += now != last;
        last = now;
    }
    assert_true(changes > 50);
    net_delete(net);
}
