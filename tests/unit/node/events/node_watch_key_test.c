/* node_watch_key_test.c: which keys are read, for whom, and to whom it is too much. */
#include "watch_net.h"

/* However many watch, a change is read as for one. */
TEST(test_watchers_share_reads)
{
    struct net *net = net_formed(5, 3);
    ticket askers[20];
    uint64_t reads;

    for (unsigned i = 0; i < 20; i++)
        askers[i] = watch_ready(net, 0, &watch_all);
    for (unsigned i = 0; i < 20; i++)
        watch_take(net, 0, askers[i]);
    reads = net->peers[0].node->state.watches->reads;
    net_put(net, 1, "a", "1");
    net_run(net, 100);
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(watch_told(net, 0, askers[i], WATCH_PUT, "a"), 1);
    assert_in_range(net->peers[0].node->state.watches->reads - reads, 1, 3);
    net_delete(net);
}

TEST(test_only_what_is_wanted)
{
    struct net *net = net_formed(3, 3);
    struct op op = watch_all, other = net_op(OP_PUT, "img/1", "x");
    ticket asker;

    op.watch.prefix = slice_text("img/");
    asker = watch_ready(net, 0, &op);
    other.ns = slice_text("m");
    (void)net_do(net, 1, &other);
    net_put(net, 1, "img", "x");
    net_put(net, 1, "img/2", "x");
    watch_run(net, 0, asker, 100);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, NULL), 1);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, "img/2"), 1);
    net_delete(net);
}

/* Who takes nothing has each key waiting once, and is told its last state. */
TEST(test_a_slow_client_gets_the_latest)
{
    struct net *net = net_formed(3, 3);
    ticket asker = watch_ready(net, 0, &watch_all);
    char key[8], body[8];

    watch_take(net, 0, asker);
    for (unsigned i = 0; i < 200; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i % 50);
        (void)snprintf(body, sizeof(body), "%u", i);
        net_put(net, i % 3, key, body);
    }
    assert_true(watch_told(net, 0, asker, WATCH_PUT, NULL) <= WATCH_AHEAD_MAX);
    watch_run(net, 0, asker, 200);
    assert_true(watch_told(net, 0, asker, WATCH_PUT, NULL) <= WATCH_AHEAD_MAX + 50);
    for (unsigned i = 150; i < 200; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i % 50);
        (void)snprintf(body, sizeof(body), "%u", i);
        assert_string_equal(watch_last(net, asker, key)->body, body);
    }
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 0);
    net_delete(net);
}

TEST(test_too_slow_is_a_reset)
{
    struct net *net = net_formed(1, 1);
    ticket asker = watch_ready(net, 0, &watch_all);

    watch_take(net, 0, asker);
    net_fill(net, 1, WATCH_KEYS_MAX + 100);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 0);
    watch_run(net, 0, asker, 100);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 1);
    net_put(net, 0, "last", "x");
    watch_run(net, 0, asker, 10);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, "last"), 1);
    net_delete(net);
}
