/* node_witness_test.c: subscribers are disconnected if they may have missed a message, and only
 * then. */
#include "cell_net.h"
#include "events/node_channel_impl.h"
#include "channel_net.h"

static bool is_dropped(const struct net *net, ticket subscriber)
{
    return channel_heard(net, subscriber, "", "") > 0;
}

/* Cuts or heals the network between two peers. Their connection breaks. */
static void set_cut(struct net *net, unsigned a, unsigned b, bool is_cut)
{
    struct node *node = net->peers[a].node;
    const struct node_peer *other = node_peer(node, net->peers[b].node->self);

    net->cut[a][b] = net->cut[b][a] = is_cut;
    if (is_cut && other->link) {
        link_id link = other->link->id;

        net_close(net, a, link);
        net_step(net, &net->peers[a], &(struct event){.kind = EVENT_LINK_DOWN, .link.link = link});
    }
}

static void restart(struct net *net, unsigned index)
{
    net_kill(net, index);
    net_run(net, 200);
    net_boot(net, index);
    net_run(net, 300);
}

TEST(test_a_gap_disconnects_only_those_subscribed_before_it)
{
    struct net *net = net_formed(3, 3);
    ticket early = channel_listen(net, 2, 1, LISTEN_CHANNEL, "a"), late;

    set_cut(net, 0, 2, true);
    assert_int_equal(channel_publish(net, 0, "a", "1"), 0);
    set_cut(net, 0, 2, false);
    net_run(net, 100);
    late = channel_listen(net, 2, 2, LISTEN_CHANNEL, "a");
    assert_false(is_dropped(net, early));
    (void)channel_publish(net, 0, "a", "2");
    assert_true(net->told[0].ticket == early && net->told[0].key[0] == 0);
    net_run(net, 15000);
    assert_false(is_dropped(net, late));
    assert_int_equal(channel_heard(net, late, "a", "2"), 1);
    net_delete(net);
}

TEST(test_a_witness_reports_the_last_message_of_a_dead_peer)
{
    for (unsigned forgets = 0; forgets < 2; forgets++) {
        struct net *net = net_formed(3, 3);
        ticket subscriber = channel_listen(net, 2, 1, LISTEN_SHARD, "a");

        net_run(net, 2000);
        set_cut(net, 0, 2, true);
        set_cut(net, 1, 2, true);
        (void)channel_publish(net, 0, "a", "1");
        net_kill(net, 0);
        if (forgets)
            restart(net, 1);
        set_cut(net, 1, 2, false);
        net_run(net, 15000);
        assert_true(is_dropped(net, subscriber));
        net_delete(net);
    }
}

TEST(test_a_minority_cannot_publish_and_keeps_no_subscribers)
{
    struct net *net = net_formed(3, 3);
    struct op op = channel_say("a", "1");
    ticket subscriber;

    set_cut(net, 0, 2, true);
    set_cut(net, 1, 2, true);
    assert_int_equal(net_do(net, 2, &op)->outcome, OUTCOME_UNKNOWN);
    net_run(net, 20000);
    assert_int_equal(net_do(net, 2, &op)->outcome, OUTCOME_NOT_STORED);
    op.publish.mode = PUBLISH_COUNT;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_UNREACHABLE);
    op.publish.mode = PUBLISH_COMMITTED;
    assert_int_equal(net_do(net, 2, &op)->outcome, OUTCOME_UNKNOWN);
    subscriber = channel_listen(net, 2, 1, LISTEN_PATTERN, "*");
    net_run(net, 7000);
    assert_true(is_dropped(net, subscriber));
    net_delete(net);
}

TEST(test_publish_waits_longer_for_a_slow_majority)
{
    struct net *net = net_formed(3, 3);

    net->peers[1].sleeps_until = net->peers[2].sleeps_until = net->now + INSTANT_MS(900);
    assert_int_equal(channel_publish(net, 0, "a", "1"), 0);
    net_delete(net);
}

TEST(test_joins_restarts_leaves_and_a_death_disconnect_no_subscriber)
{
    struct net *net = net_new(4, 3, (const char *[]){"", "0", "0", "0"});
    ticket first, second;

    net_opened(net, 0);
    net_run(net, 3000);
    first = channel_listen(net, 0, 1, LISTEN_CHANNEL, "a");
    (void)channel_publish(net, 0, "a", "x");
    for (unsigned i = 1; i < 4; i++)
        net_opened(net, i);
    net_run(net, 20000);
    second = channel_listen(net, 1, 1, LISTEN_CHANNEL, "a");
    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(channel_publish(net, i % 4, "a", "x"), 2);
        restart(net, 2 + i % 2);
    }
    (void)net_ask(net, 3, &(struct op){.kind = OP_LEAVE});
    net_run(net, 20000);
    assert_int_equal(net_place(net, 0, 3), PLACE_OUT);
    assert_int_equal(channel_publish(net, 2, "a", "x"), 2);
    net_kill(net, 2);
    net_run(net, 20000);
    assert_int_equal(channel_publish(net, 1, "a", "x"), 2);
    assert_false(is_dropped(net, first) || is_dropped(net, second));
    assert_int_equal(channel_heard(net, first, "a", "x"), 11);
    net_delete(net);
}

TEST(test_publish_fails_if_another_cell_does_not_confirm)
{
    struct net *net = cell_net_parted();
    struct op op = channel_say("a", "1");

    for (unsigned i = 1; i < 8; i++)
        if (!swim_find(net->peers[0].node->swim, net->peers[i].node->self))
            set_cut(net, 0, i, true);
    assert_int_equal(net_do(net, 0, &op)->outcome, OUTCOME_UNKNOWN);
    net_delete(net);
    net_cell_max = 0;
}

TEST(test_an_idle_stream_makes_way_for_a_new_one)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct message_publish publish = {.sequence = 1};

    (void)channel_listen(net, 0, 1, LISTEN_CHANNEL, "a");
    for (publish.stream = 1; publish.stream <= WITNESS_STREAMS_MAX; publish.stream++)
        assert_int_equal(node_witness_receive(node, &publish), STATUS_OK);
    net_run(net, 31000);
    assert_int_equal(node_witness_receive(node, &publish), STATUS_OK);
    assert_int_equal(node_witness_receive(node, &publish), STATUS_STALE);
    assert_int_equal(node->state.channels->streams.count, WITNESS_STREAMS_MAX);
    net_delete(net);
}
