/* node_watch_judge_test.c: when a watcher is live, and when it has to list again. */
#include "watch_net.h"

/* Two of three owners tell of all they take: nothing is missed while one is away. */
TEST(test_one_peer_may_be_missing)
{
    struct net *net = net_formed(5, 3);
    ticket asker = watch_ready(net, 0, &watch_all);

    net_kill(net, 2);
    watch_run(net, 0, asker, 8000);
    net_put(net, 1, "a", "1");
    net_boot(net, 2);
    watch_run(net, 0, asker, 8000);
    net_put(net, 2, "a", "2");
    watch_run(net, 0, asker, 100);
    assert_string_equal(watch_last(net, asker, "a")->body, "2");
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 0);
    net_delete(net);
}

/* Another one goes: what the first committed before it was heard again may be told by nobody. */
TEST(test_the_second_to_restart_costs_a_reset)
{
    struct net *net = net_formed(5, 3);
    ticket asker = watch_ready(net, 0, &watch_all);

    for (unsigned i = 1, count = 0; i < 5 && count < 2; i++) { /* two owners of one partition */
        if (!place_owns(net->peers[0].node->place, 0, net->peers[i].node->self))
            continue;
        count++;
        assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 0);
        net_kill(net, i);
        watch_run(net, 0, asker, 3000);
        net_boot(net, i);
        watch_run(net, 0, asker, 5000);
    }
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 1);
    assert_int_equal(watch_told(net, 0, asker, WATCH_READY, NULL), 1);
    net_put(net, 3, "a", "1");
    watch_run(net, 0, asker, 100);
    assert_string_equal(watch_last(net, asker, "a")->body, "1");
    net_delete(net);
}

/* The listing after a reset may use a replica that gets the value only later. */
TEST(test_a_value_is_reported_again_after_a_reset)
{
    struct net *net = net_formed(3, 3);
    ticket asker = watch_ready(net, 0, &watch_all);

    net->peers[2].is_full = true;
    assert_int_equal(net_put(net, 0, "a", "1")->status, STATUS_OK);
    watch_run(net, 0, asker, 100);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, "a"), 1);
    net->peers[0].node->state.watches->items[0]->is_lost = true; /* as after an overflow */
    watch_run(net, 0, asker, 2000);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 1);
    net->peers[2].is_full = false;
    watch_run(net, 0, asker, 60000);
    assert_int_equal(watch_told(net, 0, asker, WATCH_PUT, "a"), 2);
    net_delete(net);
}

TEST(test_nothing_is_promised_without_a_quorum)
{
    struct net *net = net_formed(3, 3);
    ticket asker;

    net_kill(net, 1);
    net_kill(net, 2);
    net_run(net, 5000);
    asker = net_ask(net, 0, &watch_all);
    watch_run(net, 0, asker, 5000);
    assert_int_equal(watch_told(net, 0, asker, WATCH_OPEN, NULL), 1);
    assert_int_equal(watch_told(net, 0, asker, WATCH_READY, NULL), 0);
    net_boot(net, 1);
    watch_run(net, 0, asker, 10000);
    assert_int_equal(watch_told(net, 0, asker, WATCH_READY, NULL), 1);
    net_delete(net);
}

/* --- cursors */

/* Where a watcher of peer 0 is after a change, and then it goes. */
static struct op leave(struct net *net)
{
    struct event cancel = {.kind = EVENT_CANCEL};
    struct op op = watch_all;
    ticket asker = watch_ready(net, 0, &watch_all);

    watch_run(net, 0, asker, 3000);
    net_put(net, 1, "a", "1");
    watch_run(net, 0, asker, 100);
    op.watch.cursor = watch_last(net, asker, "a")->cursor;
    assert_true(op.watch.cursor.stamp != 0);
    cancel.cancel.ticket = asker;
    net_step(net, &net->peers[0], &cancel);
    return op;
}

TEST(test_a_cursor_goes_on_at_another_peer)
{
    struct net *net = net_formed(5, 3);
    struct op op = leave(net);
    char key[8];
    ticket asker;

    net_fill(net, 5, 30);
    asker = watch_ready(net, 3, &op);
    watch_run(net, 3, asker, 200);
    for (unsigned i = 0; i < 30; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_non_null(watch_last(net, asker, key));
    }
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 0);
    net_delete(net);
}

/* Who was missing then and who is missing now are two: an owner of both may be left alone. */
TEST(test_gaps_before_and_behind_a_cursor_add_up)
{
    struct net *net = net_formed(5, 3);
    struct op op = leave(net);
    ticket asker;

    net_kill(net, 4);
    net_run(net, 3000);
    asker = watch_ready(net, 1, &op);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 0);
    op.watch.cursor.missing = 1;
    asker = watch_ready(net, 1, &op);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 1);
    net_delete(net);
}

TEST(test_a_cursor_of_other_keys_or_too_old_is_a_reset)
{
    struct net *net = net_formed(5, 3);
    struct op op = leave(net), other = op;
    ticket asker;

    other.watch.prefix = slice_text("b");
    asker = watch_ready(net, 1, &other);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 1);
    for (unsigned i = 0; i < 5; i++)
        node_watch_log_close(&net->peers[i].node->state.watches->log);
    asker = watch_ready(net, 1, &op);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 1);
    assert_int_equal(net->told[net->told_count - 2].reason, REASON_OLD);
    net_delete(net);
}

TEST(test_a_new_strong_namespace_resets_no_watch)
{
    struct net *net = net_formed(3, 3);
    ticket asker = watch_ready(net, 0, &watch_all);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("db3"),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    net_put(net, 2, "a", "1");
    watch_run(net, 0, asker, 6000);
    assert_string_equal(watch_last(net, asker, "a")->body, "1");
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 0);
    net_delete(net);
}

TEST(test_watches_go_on_while_a_failure_domain_is_silent)
{
    static const char *const hosts[] = {"a", "b", "c"};
    struct net *net = net_formed(6, 3);
    ticket before, after;

    for (unsigned i = 0; i < 6; i++) {
        net->peers[i].host = hosts[i % 3];
        net_kill(net, i);
        net_boot(net, i);
        net_run(net, 20000);
    }
    before = watch_ready(net, 0, &watch_all);
    net_kill(net, 2);
    net_kill(net, 5);
    watch_run(net, 0, before, 8000);
    after = watch_ready(net, 1, &watch_all);
    assert_int_equal(net_put(net, 3, "a", "1")->status, STATUS_OK);
    watch_run(net, 1, after, 100);
    assert_string_equal(watch_last(net, before, "a")->body, "1");
    assert_string_equal(watch_last(net, after, "a")->body, "1");
    assert_int_equal(watch_told(net, 0, before, WATCH_RESET, NULL), 0);
    net_delete(net);
}

TEST(test_a_watch_at_an_isolated_peer_is_silent)
{
    struct net *net = net_formed(3, 3);
    ticket asker = watch_ready(net, 0, &watch_all);

    watch_run(net, 0, asker, 11000);
    assert_int_equal(watch_told(net, 0, asker, WATCH_BEAT, NULL), 1);
    net_kill(net, 1);
    net_kill(net, 2);
    watch_run(net, 0, asker, 30000);
    assert_int_equal(watch_told(net, 0, asker, WATCH_BEAT, NULL), 1);
    net_delete(net);
}

TEST(test_a_cursor_does_not_advance_while_changes_may_be_missed)
{
    struct net *net = net_formed(5, 3);
    ticket asker = watch_ready(net, 0, &watch_all);
    uint64_t silent_from;

    net_kill(net, 3);
    net_kill(net, 4);
    silent_from = net->peers[0].node->clock.last;
    for (unsigned i = 0; i < 40; i++) {
        for (unsigned peer = 0; peer < 3; peer++)
            (void)node_stamp(net->peers[peer].node);
        watch_run(net, 0, asker, 1000);
    }
    assert_int_equal(net->told[net->told_count - 1].event, WATCH_BEAT);
    assert_true(crdt_stamp_ms(net->told[net->told_count - 1].cursor.stamp) <
                crdt_stamp_ms(silent_from) + 5000);
    net_delete(net);
}
