/* node_mesh_test.c: a question to all peers at once: who is silent holds nobody up for long. */
#include "runtime/node_core.h"
#include "net.h"

static const struct op sizes = {.kind = OP_SPACE_LIST, .space.with_sizes = true};

TEST(test_who_is_silent_is_counted)
{
    struct net *net = net_formed(4, 3);
    instant begun;

    net_fill(net, 4, 10);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 0);
    net->peers[2].sleeps_until = net->now + INSTANT_MS(1500); /* it is not suspected yet */
    begun = net->now;
    assert_int_equal(net_do(net, 0, &sizes)->silent, 1);
    assert_int_equal(net->reply.space_count, 1);
    assert_true(net->now - begun <= INSTANT_MS(1100));
    net_run(net, 5000);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 0);
    net_delete(net);
}

TEST(test_one_peer_asks_nobody)
{
    struct net *net = net_formed(1, 3);

    net_fill(net, 1, 10);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 0);
    assert_int_equal(net->reply.spaces[0].keys, 10);
    net_delete(net);
}

/* An answer that nobody waits for any more is no answer to anything else. */
TEST(test_late_answers_are_dropped)
{
    struct net *net = net_formed(3, 3);

    net->peers[2].sleeps_until = net->now + INSTANT_MS(1300);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 1);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(net_do(net, 0, &sizes)->silent, 0);
    assert_int_equal(net->reply.spaces[0].keys, 1);
    net_delete(net);
}

static const struct op settings = {.kind = OP_SPACE_LIST, .consistency = CONSISTENCY_QUORUM};

/* Peer 0 has missed a change. Peer 2 has it, and does not pass it on by itself at once. */
TEST(test_a_quorum_read_has_the_latest_settings)
{
    struct net *net = net_formed(3, 3);
    struct op put = {.kind = OP_SPACE_PUT,
                     .ns = slice_text("app"),
                     .space = {.settings = {.set = SPACE_TTL, .ttl_ms = 60000},
                               .history_ms = 3600000,
                               .has_history = true}};

    assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK);
    net_run(net, 3000);
    net->cut[0][1] = net->cut[1][0] = true;
    put.space.history_ms *= 2;
    assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK);
    put.ns = slice_text("new");
    put.space.has_history = false;
    assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK);
    put.ns = slice_text("app");
    assert_int_equal(net_do(net, 0, &(struct op){.kind = OP_SPACE_LIST})->space_count, 1);

    assert_int_equal(net_do(net, 0, &settings)->status, STATUS_OK);
    assert_int_equal(net->reply.space_count, 2);
    assert_int_equal(node_policy(net->peers[0].node, put.ns)->keep_ms, put.space.history_ms);
    net_delete(net);
}

TEST(test_a_quorum_read_of_the_settings_needs_a_majority)
{
    struct net *net = net_formed(3, 3);

    net_kill(net, 1);
    assert_int_equal(net_do(net, 0, &settings)->status, STATUS_OK);
    net_kill(net, 2);
    assert_int_equal(net_do(net, 0, &settings)->status, STATUS_UNREACHABLE);
    net_delete(net);
}
