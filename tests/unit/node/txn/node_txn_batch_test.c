/* node_txn_batch_test.c: scripts that wait go into one transaction. */
#include "paxos/script_net.h"

/* While the first one is being made seven others come to their ends. */
TEST(test_who_waits_goes_with_the_others)
{
    struct net *net = strong_net(3);
    ticket first;
    uint64_t made;

    script_move(net, 1);
    net_run(net, 1000);
    made = net_metric(net, 1, METRIC_TXNS);
    first = net->tickets + 1;
    for (unsigned i = 0; i < 8; i++) {
        uint64_t revisions[2];
        struct op op;

        assert_int_equal(script_ask(net, 1, 0, &revisions[0]), -2 - (int)i);
        assert_int_equal(script_ask(net, 1, 1, &revisions[1]), 2 + (int)i);
        op = script_end(revisions);
        (void)net_ask(net, 1, &op);
    }
    net_run(net, 1000);
    assert_true(net->tickets > first);
    assert_int_equal(script_number(net, 0, "a"), -9);
    assert_int_equal(script_number(net, 2, "b"), 9);
    assert_in_range(net_metric(net, 1, METRIC_TXNS) - made, 1, 4);
    net_delete(net);
}

/* A script that has only read costs no transaction, and hears if somebody was faster. */
TEST(test_who_only_reads_is_told_whether_it_holds)
{
    struct net *net = strong_net(3);
    uint64_t revisions[2], made;
    struct op op;

    script_move(net, 1);
    net_run(net, 1000);
    made = net_metric(net, 1, METRIC_TXNS);
    for (unsigned turn = 0; turn < 2; turn++) {
        (void)script_ask(net, 1, 0, &revisions[0]);
        (void)script_ask(net, 1, 1, &revisions[1]);
        if (turn == 1)
            script_move(net, 2);
        op = script_end_of(revisions, false);
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.bodies[0][0], turn == 0);
    }
    assert_int_equal(net_metric(net, 1, METRIC_TXNS), made);
    net_delete(net);
}
