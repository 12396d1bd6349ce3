/* node_publish_test.c: what is said through one peer is heard at all of them, once and in order. */
#include "cell_net.h"
#include "channel_net.h"

#define PEERS 4u

TEST(test_all_peers_hear)
{
    struct net *net = net_formed(PEERS, 3);
    ticket listeners[PEERS];

    for (unsigned i = 1; i < PEERS; i++)
        listeners[i] = channel_listen(net, i, 1, LISTEN_CHANNEL, "news");
    (void)channel_listen(net, 1, 2, LISTEN_PATTERN, "n*");
    assert_int_equal(channel_publish(net, 0, "news", "hi"), PEERS);
    assert_int_equal(net->reply.silent, 0);
    for (unsigned i = 1; i < PEERS; i++)
        assert_int_equal(channel_heard(net, listeners[i], "news", "hi"), 1);
    assert_int_equal(channel_publish(net, 3, "else", "hi"), 0);
    net_delete(net);
}

/* No answer is waited for: many are on their way at a time, large and small, through all peers.
 * Each listener hears all that was said through one peer, once, in the order in which it was. */
TEST(test_each_message_once_and_in_order)
{
    enum { SAID = 60 };
    static char large[200000];
    struct net *net = net_formed(PEERS, 3);
    ticket listeners[PEERS];
    unsigned heard[PEERS][PEERS] = {{0}}; /* by whom, through whom */

    memset(large, '.', sizeof(large));
    for (unsigned i = 0; i < PEERS; i++)
        listeners[i] = channel_listen(net, i, 1, LISTEN_CHANNEL, "news");
    for (unsigned i = 0; i < SAID; i++)
        for (unsigned through = 0; through < PEERS; through++) {
            char text[16];
            struct op op = channel_say("news", text);

            (void)snprintf(text, sizeof(text), "%u:%u;", through, i);
            op.publish.message = slice_text(text);
            if (i % 7 == 3) { /* of several frames */
                memcpy(large, text, strlen(text));
                op.publish.message = slice_of(large, sizeof(large));
            }
            (void)net_ask(net, through, &op);
            if (i % 5 == 0)
                net_run(net, 1);
        }
    net_run(net, 100);
    for (unsigned i = 0; i < net->told_count; i++) {
        unsigned by = 0, through, number;

        while (listeners[by] != net->told[i].ticket)
            assert_true(++by < PEERS);
        assert_int_equal(sscanf(net->told[i].body, "%u:%u;", &through, &number), 2);
        assert_int_equal(number, heard[by][through]++);
    }
    for (unsigned by = 0; by < PEERS; by++)
        for (unsigned through = 0; through < PEERS; through++)
            assert_int_equal(heard[by][through], SAID);
    net_delete(net);
}

TEST(test_who_is_silent_is_not_waited_for)
{
    struct net *net = net_formed(3, 3);
    instant begun;

    (void)channel_listen(net, 1, 1, LISTEN_CHANNEL, "a");
    (void)channel_listen(net, 2, 1, LISTEN_CHANNEL, "a");
    net->peers[2].sleeps_until = net->now + INSTANT_MS(1500);
    begun = net->now;
    assert_int_equal(channel_publish(net, 0, "a", "1"), 1);
    assert_int_equal(net->reply.silent, 1);
    assert_true(net->now - begun <= INSTANT_MS(500));
    net_run(net, 2000);
    assert_int_equal(channel_publish(net, 0, "a", "2"), 2);
    net_delete(net);
}

/* A peer that does not read holds those up who say much, before it costs the link to it. */
TEST(test_too_much_for_one_peer_is_refused)
{
    static char large[4 << 20];
    struct net *net = net_formed(2, 2);
    struct op op = channel_say("a", "");
    unsigned said = 0;

    op.publish.message = slice_of(large, sizeof(large));
    (void)channel_publish(net, 0, "a", "1"); /* the link stands */
    net->peers[1].sleeps_until = net->now + INSTANT_MS(1000);
    while (net_ask(net, 0, &op) != net->reply.ticket)
        assert_true(++said < 20);
    assert_int_equal(net->reply.status, STATUS_OVERLOAD);
    assert_int_equal(said, PUBLISH_AHEAD_MAX / sizeof(large));
    op = channel_say("a", "late");
    op.publish.mode = PUBLISH_COUNT; /* a script is refused before its commit, and never after it */
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OVERLOAD);
    op.publish.mode = PUBLISH_COMMITTED;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    op.publish.mode = PUBLISH_SEND;
    net_run(net, 3000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_all_cells_hear_once)
{
    struct net *net = cell_net_parted();
    ticket listeners[8];

    for (unsigned i = 0; i < 8; i++)
        listeners[i] = channel_listen(net, i, 1, LISTEN_CHANNEL, "news");
    for (unsigned through = 0; through < 8; through++) {
        char text[2] = {(char)('a' + through), 0};

        assert_int_equal(channel_publish(net, through, "news", text), 8);
        for (unsigned i = 0; i < 8; i++)
            assert_int_equal(channel_heard(net, listeners[i], "news", text), 1);
    }
    net_delete(net);
    net_cell_max = 0;
}

TEST(test_counting_subscribers_sends_nothing)
{
    struct net *net = net_formed(2, 1);
    ticket listener = channel_listen(net, 1, 1, LISTEN_CHANNEL, "news");
    struct op op = {.kind = OP_PUBLISH,
                    .publish.listen = LISTEN_CHANNEL,
                    .publish.mode = PUBLISH_COUNT,
                    .publish.channel = slice_text("news")};

    (void)channel_listen(net, 0, 2, LISTEN_PATTERN, "n*");
    (void)channel_listen(net, 1, 2, LISTEN_PATTERN, "n*");
    (void)channel_listen(net, 0, 3, LISTEN_PATTERN, "x*");
    (void)channel_listen(net, 1, 4, LISTEN_SHARD, "news");
    assert_int_equal(net_do(net, 0, &op)->number, 3);
    op.publish.listen = LISTEN_SHARD;
    assert_int_equal(net_do(net, 0, &op)->number, 1);
    net_run(net, 50);
    for (unsigned i = 0; i < net->told_count; i++)
        assert_false(net->told[i].ticket == listener && strcmp(net->told[i].key, "news") == 0);
    net_delete(net);
}
