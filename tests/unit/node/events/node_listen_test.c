/* node_listen_test.c: who listens to what at one peer. */
#include "channel_net.h"

TEST(test_each_name_is_counted_once)
{
    struct net *net = net_formed(1, 1);
    ticket ann = channel_listen(net, 0, 1, LISTEN_CHANNEL, "news");

    assert_int_equal(net->reply.channels, 1);
    assert_string_equal(net->reply.names[0], "news");
    assert_int_equal(net->reply.numbers[0], 1);
    (void)channel_listen(net, 0, 1, LISTEN_CHANNEL, "news");
    assert_int_equal(net->reply.numbers[0], 1);
    (void)channel_listen(net, 0, 1, LISTEN_PATTERN, "n*");
    assert_int_equal(net->reply.numbers[0], 2);
    (void)channel_listen(net, 0, 1, LISTEN_SHARD, "news");
    assert_int_equal(net->reply.numbers[0], 1); /* counted apart */
    assert_int_equal(channel_publish(net, 0, "news", "hi"), 2);
    assert_int_equal(channel_heard(net, ann, "news", "hi"), 1);
    assert_int_equal(channel_heard(net, ann, "n*", "hi"), 1);
    net_delete(net);
}

TEST(test_who_ends_hears_no_more)
{
    struct net *net = net_formed(1, 1);
    ticket ann = channel_listen(net, 0, 1, LISTEN_CHANNEL, "a");
    ticket bob = channel_listen(net, 0, 2, LISTEN_CHANNEL, "a");

    (void)channel_listen(net, 0, 1, LISTEN_CHANNEL, "b");
    channel_leave(net, 0, 1, LISTEN_CHANNEL, "a");
    assert_int_equal(net->reply.numbers[0], 1);
    assert_int_equal(channel_publish(net, 0, "a", "1"), 1);
    assert_int_equal(channel_heard(net, ann, "a", "1"), 0);
    assert_int_equal(channel_heard(net, bob, "a", "1"), 1);
    channel_leave(net, 0, 1, LISTEN_CHANNEL, NULL);
    assert_int_equal(net->reply.channels, 1);
    assert_string_equal(net->reply.names[0], "b");
    assert_int_equal(net->reply.number, 0);
    assert_int_equal(channel_publish(net, 0, "b", "1"), 0);
    (void)channel_listen(net, 0, 1, LISTEN_CHANNEL, "b"); /* under the ticket it has */
    assert_int_equal(channel_publish(net, 0, "b", "2"), 1);
    assert_int_equal(channel_heard(net, ann, "b", "2"), 1);
    net_delete(net);
}

TEST(test_a_client_that_has_gone_is_forgotten)
{
    struct net *net = net_formed(1, 1);
    struct event event = {.kind = EVENT_CANCEL};

    event.cancel.ticket = channel_listen(net, 0, 1, LISTEN_CHANNEL, "a");
    (void)channel_listen(net, 0, 1, LISTEN_PATTERN, "*");
    net_step(net, &net->peers[0], &event);
    assert_int_equal(channel_publish(net, 0, "a", "1"), 0);
    net_delete(net);
}

/* What stands before the first wildcard is looked at first: it must not decide too much. */
TEST(test_patterns_are_those_of_redis)
{
    static const struct {
        const char *pattern, *name;
        bool fits;
    } rows[] = {{"*", "a", true},
                {"a", "a", true},
                {"a", "ab", false},
                {"ab", "a", false},
                {"a*", "a", true},
                {"a?", "a", false},
                {"h[ae]llo", "hallo", true},
                {"\\*", "*", true},
                {"\\*", "a", false},
                {"user.*.out", "user.7.out", true}};
    struct net *net = net_formed(1, 1);

    for (unsigned i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)channel_listen(net, 0, 1, LISTEN_PATTERN, rows[i].pattern);
        assert_int_equal(channel_publish(net, 0, rows[i].name, "x"), rows[i].fits);
        channel_leave(net, 0, 1, LISTEN_PATTERN, rows[i].pattern);
    }
    net_delete(net);
}

/* A client of many names, a name of many clients: each finds its own. */
TEST(test_many_of_both)
{
    struct net *net = net_formed(1, 1);
    char name[8];

    for (unsigned i = 0; i < 300; i++) {
        (void)snprintf(name, sizeof(name), "c%u", i);
        (void)channel_listen(net, 0, 1, LISTEN_CHANNEL, name);
        (void)channel_listen(net, 0, 2 + i, LISTEN_CHANNEL, "all");
    }
    (void)channel_listen(net, 0, 1, LISTEN_CHANNEL, "all");
    assert_int_equal(net->reply.numbers[0], 301);
    assert_int_equal(channel_publish(net, 0, "all", "x"), 301);
    channel_leave(net, 0, 1, LISTEN_CHANNEL, "all");
    channel_leave(net, 0, 7, LISTEN_CHANNEL, "all");
    assert_int_equal(channel_publish(net, 0, "all", "x"), 299);
    assert_int_equal(channel_publish(net, 0, "c299", "x"), 1);
    net_delete(net);
}

TEST(test_there_is_an_end_of_room)
{
    struct net *net = net_formed(1, 1);

    for (unsigned i = 1; i <= LISTENERS_MAX; i++)
        (void)channel_listen(net, 0, i, LISTEN_CHANNEL, "a");
    assert_int_equal(net->reply.status, STATUS_OK);
    (void)channel_listen(net, 0, LISTENERS_MAX + 1, LISTEN_CHANNEL, "a");
    assert_int_equal(net->reply.status, STATUS_OVERLOAD);
    (void)channel_listen(net, 0, 1, LISTEN_CHANNEL, "b");
    assert_int_equal(net->reply.status, STATUS_OK);
    net_delete(net);
}
