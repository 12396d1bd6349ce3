/* node_txn_queue_test.c: transactions on the same keys queue, also on a slow network. */
#include "paxos/script_net.h"
#include "txn/node_txn_impl.h"

/* Adds 1 to the keys a and b, as a Redis client would. */
static struct op add_to_both(uint32_t timeout_ms)
{
    struct op op = script_op();
    struct writer out = writer_over(script_room, sizeof(script_room));

    for (unsigned i = 0; i < 2; i++) {
        struct buffer steps;

        buffer_init(&steps, 1000);
        script_put_add(&steps, SCRIPT_KEYS[i], "1");
        script_put_part(&out, SCRIPT_KEYS[i], &steps);
        buffer_close(&steps);
    }
    op.kv.body = writer_done(&out);
    op.timeout_ms = timeout_ms;
    return op;
}

/* Three peers that have measured their distance. */
static struct net *slow_net(uint32_t one_way_ms)
{
    struct net *net = strong_net(3);

    for (net->delay_ms = 0; net->delay_ms < one_way_ms; net->delay_ms += 10)
        net_run(net, 3000);
    net_run(net, 20000);
    return net;
}

/* Sends `count` transactions at once through all peers. Returns when the last one was committed. */
static uint64_t burst_ms(struct net *net, unsigned count)
{
    struct op op = add_to_both(0);
    ticket first = net->tickets + 1;
    instant start = net->now, last = start;

    for (unsigned i = 0; i < count; i++)
        (void)net_ask(net, i % 3, &op);
    net_run(net, NET_FOREVER);
    for (unsigned i = 0; i < count; i++) {
        instant at = net->answered[(first + i) % NET_ANSWERS];

        assert_true(at > start);
        last = at > last ? at : last;
    }
    return (last - start) / 1000;
}

TEST(test_contending_transactions_all_commit_on_a_slow_network)
{
    for (uint32_t one_way_ms = 30; one_way_ms <= 80; one_way_ms += 50) {
        struct net *net = slow_net(one_way_ms);
        uint64_t alone, together;

        (void)burst_ms(net, 1);
        alone = burst_ms(net, 1);
        together = burst_ms(net, 24);
        assert_in_range(together, 2000, 24 * alone * 3 / 2);
        assert_int_equal(script_number(net, 0, "a"), 26);
        assert_int_equal(script_number(net, 0, "b"), 26);
        net_delete(net);
    }
}

/* More arrive than can be committed, and each has a deadline of its own. */
TEST(test_overload_with_deadlines_still_commits)
{
    struct net *net = slow_net(30);
    struct op op = add_to_both(1500);

    for (unsigned i = 0; i < 200; i++) {
        (void)net_ask(net, 0, &op);
        net_run(net, 100);
    }
    net_run(net, 5000);
    assert_in_range(script_number(net, 1, "a"), 25, 199);
    assert_int_equal(script_number(net, 1, "a"), script_number(net, 1, "b"));
    net_delete(net);
}

/* A queue that does not move extends no deadline. */
TEST(test_a_queue_without_a_quorum_fails_in_time)
{
    struct net *net = strong_net(3);
    struct op op = add_to_both(0);
    uint32_t replies = net->peers[0].replies;

    net->peers[1].sleeps_until = net->peers[2].sleeps_until = net->now + INSTANT_S(10);
    for (unsigned i = 0; i < 10; i++)
        (void)net_ask(net, 0, &op);
    net_run(net, 2500);
    assert_int_equal(net->peers[0].replies - replies, 10);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    net_run(net, 30000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(script_number(net, 1, "a"), 1);
    net_delete(net);
}

/* The lock is in the name of a live peer that does not release it. No client waits for long. */
TEST(test_clients_with_short_timeouts_free_an_abandoned_lock)
{
    struct net *net = strong_net(3);
    struct op lock = strong_op(OP_UPDATE, NULL), put = strong_op(OP_PUT, "x");
    uint8_t bytes[TXN_MESSAGE_SIZE];
    struct writer out = writer_over(bytes, sizeof(bytes));
    unsigned tries = 0;

    txn_message_put(&out, &(struct txn_message){
                              .step = TXN_TRY_LOCK,
                              .type = UPDATE_EDIT,
                              .name = {net->peers[0].node->actor, net->peers[0].node->clock.last}});
    for (unsigned peer = 0; peer < 3; peer++) {
        lock.kv.update = UPDATE_TXN;
        lock.kv.body = writer_done(&out);
        bytes_store_u64(bytes + 1, net->peers[peer].node->actor);
        assert_int_equal(net_do(net, 0, &lock)->status, STATUS_OK);
        put.timeout_ms = 400;
        for (tries = 0; net_do(net, 0, &put)->status != STATUS_OK; tries++) {
            assert_true(tries < 12);
            net_run(net, 200);
        }
    }
    net_delete(net);
}

/* If it failed earlier, an owner could grant the lock after the transaction had ended. */
TEST(test_a_request_for_a_lock_does_not_fail_before_its_deadline)
{
    unsigned failed = 0;

    for (unsigned peer = 0; peer < 4; peer++) {
        struct net *net = strong_net(4);
        const struct node *node = net->peers[peer].node;
        struct op op = strong_op(OP_UPDATE, NULL);
        uint8_t bytes[TXN_MESSAGE_SIZE];
        instant start = 0;

        op.kv.update = UPDATE_TXN;
        op.timeout_ms = 2000;
        for (enum txn_step step = TXN_TRY_LOCK; step <= TXN_LOCK; step++) {
            struct writer out = writer_over(bytes, sizeof(bytes));

            txn_message_put(&out,
                            &(struct txn_message){.step = step,
                                                  .type = UPDATE_EDIT,
                                                  .name = {node->actor, node->clock.last + step}});
            op.kv.body = writer_done(&out);
            start = net->now;
            (void)net_do(net, peer, &op);
        }
        if (net->reply.status != STATUS_OK) {
            assert_in_range((net->now - start) / 1000, 1950, 2100);
            failed++;
        }
        net_delete(net);
    }
    assert_true(failed > 0);
}

/* Reads a number while other requests are open; -1: another reply has overwritten this one. */
static int64_t read_amid(struct net *net, unsigned peer, const char *key)
{
    struct op op = net_op(OP_GET, key, NULL);
    ticket asked;

    op.ns = slice_text(LOCKS);
    asked = net_ask(net, peer, &op);
    for (unsigned ms = 0; net->answered[asked % NET_ANSWERS] == 0; ms++) {
        assert_true(ms < 250);
        net_run(net, 1);
    }
    return net->reply.ticket == asked ? strtoll(net->reply.bodies[0], NULL, 10) : -1;
}

/* The locks pass from one transaction to the next, so the keys are never unlocked. Both keys always
 * hold the same number, so no read may show less than the one before it. */
TEST(test_reads_finish_while_transactions_queue)
{
    struct net *net = strong_net(5);
    struct op op = add_to_both(0);
    int64_t last = 0;
    unsigned reads = 0;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 50; i++)
        (void)net_ask(net, i % 5, &op);
    for (; last < 51; reads++) {
        int64_t value = read_amid(net, reads % 5, SCRIPT_KEYS[reads % 2]);

        if (value < 0)
            continue;
        assert_in_range(value, last > 0 ? last : 1, last + 15);
        last = value;
    }
    net_delete(net);
}

/* Peers that start transactions in the same millisecond give them the same timestamp. */
TEST(test_no_live_transaction_is_aborted)
{
    struct net *net = slow_net(30);

    (void)burst_ms(net, 1);
    (void)burst_ms(net, 12);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_int_equal(net_metric(net, peer, METRIC_TXNS_HELPED), 0);
    net_delete(net);
}

TEST(test_a_plain_write_waits_its_turn_on_a_slow_network)
{
    struct net *net = slow_net(80);
    struct op op = add_to_both(0), put = net_op(OP_PUT, "a", "7");
    ticket first;

    put.ns = op.ns;
    (void)burst_ms(net, 1);
    for (unsigned i = 0; i < 24; i++)
        (void)net_ask(net, i % 3, &op);
    net_run(net, 5000);
    first = net->tickets + 1;
    for (unsigned i = 0; i < 20; i++) {
        (void)net_ask(net, i % 3, &put);
        net_run(net, 500);
    }
    net_run(net, 10000);
    for (unsigned i = 0; i < 20; i++)
        assert_true(net->answered[(first + i) % NET_ANSWERS] != 0);
    net_delete(net);
}

/* A probe that took seconds must not stretch the deadlines of a LAN. */
TEST(test_one_slow_probe_does_not_count_as_distance)
{
    struct net *net = strong_net(3);
    struct node *node = net->peers[0].node;
    struct swim_view *view =
        (struct swim_view *)(uintptr_t)swim_find(node->swim, net->peers[1].node->self);

    assert_non_null(node_txns(node));
    view->rtt_us = 500000;
    view->rtt_var_us = 1000000;
    assert_in_range(node_txn_latency(node), 0, INSTANT_MS(50));
    net_delete(net);
}
