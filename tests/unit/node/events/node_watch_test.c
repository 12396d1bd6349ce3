/* node_watch_test.c: what a watcher is told, how it ends, and GETs that wait. */
#include "watch_net.h"

TEST(test_changes_through_any_peer_are_told)
{
    struct net *net = net_formed(5, 3);
    ticket asker = watch_ready(net, 4, &watch_all);

    for (unsigned i = 0; i < 20; i++) {
        char key[8];

        (void)snprintf(key, sizeof(key), "k%u", i);
        net_put(net, i % 5, key, "x");
        watch_run(net, 4, asker, 5);
        assert_non_null(watch_last(net, asker, key));
        assert_int_equal(watch_last(net, asker, key)->event, WATCH_PUT);
        assert_string_equal(watch_last(net, asker, key)->body, "x");
    }
    net_delete(net);
}

TEST(test_who_is_cancelled_hears_nothing)
{
    struct net *net = net_formed(3, 3);
    struct event cancel = {.kind = EVENT_CANCEL};
    unsigned before;

    cancel.cancel.ticket = watch_ready(net, 0, &watch_all);
    net_step(net, &net->peers[0], &cancel);
    before = net->told_count;
    net_put(net, 1, "a", "1");
    net_run(net, 100);
    assert_int_equal(net->told_count, before);
    for (unsigned i = 0; i < 3; i++) /* and nobody goes on to tell us */
        assert_true(list_is_empty(&net->peers[i].node->state.watches->others));
    net_delete(net);
}

TEST(test_there_is_a_bound)
{
    struct net *net = net_formed(1, 1);

    for (unsigned i = 0; i < NODE_WATCHERS_MAX; i++) {
        net_ask(net, 0, &watch_all);
        assert_int_equal(net->reply.status, STATUS_OK);
    }
    net_ask(net, 0, &watch_all);
    assert_int_equal(net->reply.status, STATUS_OVERLOAD);
    net_delete(net);
}

/* A slow client goes away in the middle: what waited for it is told where it goes on. */
TEST(test_a_cursor_stays_behind_what_was_not_told)
{
    struct net *net = net_formed(3, 3);
    ticket first = watch_ready(net, 0, &watch_all), second;
    struct event cancel = {.kind = EVENT_CANCEL};
    struct op op = watch_all;
    char key[8];

    watch_take(net, 0, first);
    net_fill(net, 3, 100);
    net_run(net, 3000);
    watch_take(net, 0, first);
    net_run(net, 10);
    op.watch.cursor = net->told[net->told_count - 1].cursor;
    cancel.cancel.ticket = first;
    net_step(net, &net->peers[0], &cancel);
    second = watch_ready(net, 1, &op);
    watch_run(net, 1, second, 3000);
    assert_int_equal(watch_told(net, 0, second, WATCH_RESET, NULL), 0);
    for (unsigned i = 0; i < 100; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_true(watch_last(net, first, key) || watch_last(net, second, key));
    }
    net_delete(net);
}

/* Lists, writes, watches from where the listing began: returns how many `reset` came. */
static unsigned list_then_watch(struct net *net, const char *key, unsigned ms)
{
    struct op op = net_op(OP_LIST, "", NULL), watch = watch_all;
    struct event cancel = {.kind = EVENT_CANCEL};
    unsigned first = net->told_count;
    ticket asker;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    watch.watch.cursor = net->reply.cursor;
    assert_true(watch.watch.cursor.stamp > 0);
    net_run(net, ms);
    net_put(net, 1, key, "1");
    asker = watch_ready(net, 2, &watch);
    watch_run(net, 2, asker, 3000);
    cancel.cancel.ticket = asker;
    net_step(net, &net->peers[2], &cancel);
    first = watch_told(net, first, asker, WATCH_RESET, NULL);
    assert_true(first > 0 || watch_last(net, asker, key));
    return first;
}

TEST(test_a_listing_says_where_to_go_on)
{
    struct net *net = net_formed(5, 3);

    (void)list_then_watch(net, "a", 0); /* the peers learn who owns what: before is before */
    net_run(net, 70000);
    net_put(net, 3, "a", "2"); /* nobody remembers it, and nobody needs to */
    assert_int_equal(list_then_watch(net, "b", 100), 0);
    assert_int_equal(list_then_watch(net, "c", 100), 0);
    net_delete(net);
}

/* What was committed after the rows of that time were dropped may be anything. */
TEST(test_an_old_listing_costs_a_reset)
{
    struct net *net = net_formed(5, 3);

    (void)list_then_watch(net, "a", 0);
    assert_int_equal(list_then_watch(net, "b", 70000), 1);
    net_delete(net);
}

/* --- a GET that waits */

TEST(test_a_get_waits_for_a_value)
{
    struct net *net = net_formed(5, 3);
    struct op op = net_op(OP_GET, "a", NULL);
    ticket asker;

    op.wait_ms = 10000;
    asker = net_ask(net, 0, &op);
    net_run(net, 5000);
    net_put(net, 3, "b", "0");
    net_put(net, 3, "a", "1");
    net_run(net, 10);
    assert_int_equal(net->reply.ticket, asker);
    assert_string_equal(net->reply.bodies[0], "1");
    assert_int_equal(net->peers[0].node->state.watches->count, 0);
    net_delete(net);
}

TEST(test_a_get_waits_for_another_value)
{
    struct net *net = net_formed(5, 3);
    struct op op = net_op(OP_GET, "a", NULL);
    instant from;
    uint32_t replies;

    net_put(net, 1, "a", "1");
    op.wait_ms = 3200;
    op.condition = CONDITION_NONE_MATCH;
    op.etag_count = 1;
    op.etags[0] = net_value(net, 1, "a")->etag;
    from = net->now;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_NOT_MODIFIED); /* the time is over */
    assert_true(net->now - from >= INSTANT_MS(3000) && net->now - from < INSTANT_MS(3300));
    (void)net_ask(net, 2, &op);
    net_run(net, 1000);
    replies = net->peers[2].replies;
    net_put(net, 1, "a", "2");
    net_run(net, 50);
    assert_int_equal(net->peers[2].replies, replies + 1);
    assert_string_equal(net_do(net, 2, &op)->bodies[0], "2"); /* at once */
    net_delete(net);
}

/* --- a watch that waits: the first change, or the end of its time, is all it is told */

static void listed_then_waits(struct net *net, struct op *op)
{
    struct op list = net_op(OP_LIST, "", NULL);

    assert_int_equal(net_do(net, 2, &list)->status, STATUS_OK);
    op->watch.cursor = net->reply.cursor;
    (void)net_ask(net, 2, op);
}

TEST(test_a_watch_waits_for_one_change)
{
    struct net *net = net_formed(5, 3);
    struct op op = watch_all;
    uint32_t replies;

    net_put(net, 1, "a", "1");
    op.wait_ms = 3200;
    listed_then_waits(net, &op); /* the owners remember changes from here on: it is told soon */
    net_run(net, 1100);
    assert_int_equal(net->peers[2].node->state.watches->count, 0);
    listed_then_waits(net, &op);
    replies = net->peers[2].replies;
    net_run(net, 2900);
    assert_int_equal(net->peers[2].replies, replies);
    net_run(net, 400); /* its time is over */
    assert_int_equal(net->peers[2].replies, replies + 1);
    listed_then_waits(net, &op);
    replies = net->peers[2].replies;
    net_run(net, 1000);
    assert_int_equal(net->peers[2].replies, replies);
    net_put(net, 3, "b", "1");
    net_put(net, 3, "c", "1");
    net_run(net, 50);
    assert_int_equal(net->peers[2].replies, replies + 1);
    assert_int_equal(net->peers[2].node->state.watches->count, 0);
    net_delete(net);
}
