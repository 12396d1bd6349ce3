/* node_time_test.c: a peer whose clock no other peer has confirmed. */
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
