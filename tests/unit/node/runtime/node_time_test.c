/* node_time_test.c: the times of versions, after restarts and with wrong clocks. */
#include "history/history_net.h"

TEST(test_a_disputed_clock_dates_neither_a_read_nor_a_write)
{
    struct net *net = history_net();
    struct op put = net_op(OP_PUT, "k", "new");
    const struct op open = {.kind = OP_SNAPSHOT, .snapshot = {.step = SNAPSHOT_OPEN, .id = 1}};
    uint64_t then;

    history_put(net, "strong", "k", "old");
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net->wall_ahead_ms[0] = 50000;
    net_boot(net, 0);
    net_boot(net, 1);
    net_run(net, 5000);
    then = history_moment(net);
    assert_int_equal(history_do(net, OP_GET, "strong", "k", then)->status, STATUS_UNREACHABLE);
    assert_int_equal(history_do(net, OP_ROLLBACK, "strong", "k", then)->status, STATUS_UNREACHABLE);
    assert_int_equal(net_do(net, 0, &open)->status, STATUS_FUTURE);
    put.ns = slice_text("eventual");
    put.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_UNREACHABLE);
    net_delete(net);
}

/* Checks that a read of the present shows a write that has just been acknowledged. */
static void write_and_read_now(struct net *net, unsigned number)
{
    char body[16];

    snprintf(body, sizeof(body), "v%u", number);
    for (unsigned i = 0; i < 2; i++) {
        const struct net_reply *reply;

        history_put(net, HISTORY_SPACES[i], "k", body);
        reply = history_do(net, OP_GET, HISTORY_SPACES[i], "k",
                           op_time_of(net->peers[0].node->wall_ms));
        assert_int_equal(reply->status, STATUS_OK);
        assert_string_equal(reply->bodies[0], body);
    }
}

static struct net *restarted_net(void)
{
    struct net *net = history_net();

    history_put(net, "strong", "k", "old");
    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 300);
    assert_true(crdt_stamp_ms(net->peers[0].node->clock.last) > net->peers[0].node->wall_ms + 300);
    return net;
}

TEST(test_a_restart_dates_no_write_in_the_future)
{
    struct net *net = restarted_net();

    for (unsigned i = 0; i < 25; i++) {
        write_and_read_now(net, i);
        net_run(net, 100);
    }
    net_delete(net);
}

TEST(test_a_backup_after_a_restart_dates_no_write_in_the_future)
{
    const struct op open = {
        .kind = OP_SNAPSHOT, .timeout_ms = 20000, .snapshot = {.step = SNAPSHOT_OPEN, .id = 1}};
    struct net *net = restarted_net();
    const struct net_reply *reply = net_do(net, 0, &open);

    assert_int_equal(reply->status, STATUS_OK);
    assert_true(crdt_stamp_ms(reply->revision) <= net->peers[0].node->wall_ms);
    net_delete(net);
}

TEST(test_a_write_is_dated_after_one_that_a_slightly_fast_clock_has_dated)
{
    struct net *net = history_net();
    struct op first = net_op(OP_PUT, "first", "1");
    uint64_t before;

    net->wall_ahead_ms[1] = 600;
    net_run(net, 10000);
    first.ns = slice_text("eventual");
    before = op_time_of(net->peers[0].node->wall_ms + 400);
    assert_int_equal(net_do(net, 1, &first)->status, STATUS_OK);
    history_put(net, "eventual", "second", "2");
    net_run(net, 1000);
    assert_int_equal(history_do(net, OP_GET, "eventual", "first", before)->status, STATUS_MISSING);
    assert_int_equal(history_do(net, OP_GET, "eventual", "second", before)->status, STATUS_MISSING);
    net_delete(net);
}
