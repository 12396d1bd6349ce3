/* node_retry_test.c: a short loss of the quorum does not reach the clients of strong keys. */
#include "redis.h"
#include "paxos/script_net.h"

/* Peer 0 loses its quorum, but not for long enough to declare anybody dead. */
static void restart_others(struct net *net)
{
    net_kill(net, 1);
    net_kill(net, 2);
    net_run(net, 300);
    net_boot(net, 1);
    net_boot(net, 2);
}

static bool is_answered(const struct net *net, ticket asked)
{
    return net->answered[asked % NET_ANSWERS] != 0;
}

TEST(test_requests_outlast_a_restart_of_the_others)
{
    struct net *net = strong_net(3);
    struct op put = strong_op(OP_PUT, "x"), get = strong_op(OP_GET, NULL);
    ticket asked[2];

    assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK);
    net_run(net, 6000);
    asked[0] = net_ask(net, 0, &put);
    asked[1] = net_ask(net, 0, &get);
    restart_others(net);
    net_run(net, 1700);
    assert_true(is_answered(net, asked[0]) && is_answered(net, asked[1]));
    net_delete(net);
}

/* A Redis command needs only a majority, even if its namespace has consistency=all. */
TEST(test_a_command_at_all_outlasts_a_restart_while_an_owner_is_dead)
{
    struct net *net = strong_net(3);
    struct slice args[] = {slice_text("INCR"), slice_text("k")};
    struct op edit = strong_op(OP_UPDATE, NULL);
    struct buffer steps;

    buffer_init(&steps, 100);
    assert_true(redis_step_put(&steps, EDIT_CALL, false, args, 2));
    edit.kv.update = UPDATE_EDIT;
    edit.kv.body = slice_of(steps.data, steps.size);
    edit.consistency = CONSISTENCY_ALL;
    edit.timeout_ms = 10000;
    net_kill(net, 2);
    net_run(net, 30000);
    net_kill(net, 1);
    net->kept.ticket = net_ask(net, 0, &edit);
    net_run(net, 300);
    net_boot(net, 1);
    net_run(net, 10000);
    assert_true(is_answered(net, net->kept.ticket));
    assert_int_equal(net->kept.status, STATUS_OK);
    buffer_close(&steps);
    net_delete(net);
}

TEST(test_requests_fail_at_once_when_the_owners_are_dead)
{
    struct net *net = strong_net(3);
    instant start;

    net_kill(net, 1);
    net_kill(net, 2);
    net_run(net, 30000);
    start = net->now;
    assert_int_equal(strong_do(net, 0, OP_PUT, "x")->status, STATUS_UNREACHABLE);
    assert_true(net->now - start < INSTANT_MS(100));
    net_delete(net);
}

/* Blocked peers count as dead at once. */
TEST(test_a_write_that_was_sent_waits_for_dead_owners)
{
    struct net *net = strong_net(3);
    struct op put = strong_op(OP_PUT, "x");
    struct op block = {.kind = OP_BLOCK, .block.peers = slice_text("peer-1,peer-2")};

    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    net_run(net, 6000);
    net->kept.ticket = net_ask(net, 0, &put);
    net_run(net, 1);
    assert_false(is_answered(net, net->kept.ticket));
    assert_int_equal(net_do(net, 0, &block)->status, STATUS_OK);
    net_run(net, 500);
    block.block.peers = slice_text("");
    assert_int_equal(net_do(net, 0, &block)->status, STATUS_OK);
    net_run(net, 3000);
    assert_true(is_answered(net, net->kept.ticket));
    assert_int_equal(net->kept.status, STATUS_OK);
    net_delete(net);
}

/* The peer stalls, or loses its quorum, at every moment of a script's transaction. The script is
 * committed once; its outcome is never unknown. */
TEST(test_a_script_learns_its_outcome)
{
    for (unsigned stalls = 0; stalls < 2; stalls++) {
        struct net *net = strong_net(3);
        int64_t committed = 0;

        for (unsigned ms = 0; ms < 24; ms += 2) {
            struct op op;
            ticket asked;

            script_move(net, 0);
            net_run(net, 100);
            op = script_program(SCRIPT_MOVE, 0);
            asked = net_ask(net, 0, &op);
            net_run(net, ms);
            if (stalls)
                net->peers[0].sleeps_until = net->now + INSTANT_S(6);
            else
                restart_others(net);
            net_run(net, 15000);
            assert_int_equal(net->reply.ticket, asked);
            assert_int_equal(net->reply.status, STATUS_OK);
            committed += 2;
            assert_int_equal(script_number(net, 1, "b"), committed);
        }
        net_delete(net);
    }
}
