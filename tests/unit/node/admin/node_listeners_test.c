/* node_listeners_test.c: who listens is told for all peers together. */
#include "channel_net.h"

static struct net *listening(void)
{
    struct net *net = net_formed(3, 3);

    (void)channel_listen(net, 0, 1, LISTEN_CHANNEL, "b");
    (void)channel_listen(net, 1, 1, LISTEN_CHANNEL, "a");
    (void)channel_listen(net, 1, 1, LISTEN_CHANNEL, "b");
    (void)channel_listen(net, 1, 1, LISTEN_PATTERN, "x*");
    (void)channel_listen(net, 2, 1, LISTEN_PATTERN, "x*");
    (void)channel_listen(net, 2, 1, LISTEN_SHARD, "s");
    return net;
}

TEST(test_names_are_told_once)
{
    struct net *net = listening();
    struct op op = {.kind = OP_CHANNELS};

    assert_int_equal(net_do(net, 2, &op)->channels, 2);
    assert_string_equal(net->reply.names[0], "a");
    assert_string_equal(net->reply.names[1], "b");
    assert_int_equal(net->reply.numbers[1], 2);
    op.channels.pattern = slice_text("[a]*");
    assert_int_equal(net_do(net, 0, &op)->channels, 1);
    op = (struct op){.kind = OP_CHANNELS, .channels.listen = LISTEN_PATTERN};
    assert_int_equal(net_do(net, 0, &op)->channels, 1);
    net_delete(net);
}

TEST(test_listeners_are_counted)
{
    struct net *net = listening();
    struct op op = {.kind = OP_CHANNELS, .channels.is_count = true};
    struct slice nobody = channel_name("none"), b = channel_name("b");
    uint8_t room[32];
    struct writer out = writer_over(room, sizeof(room));

    write_slice(&out, nobody);
    write_slice(&out, b);
    op.channels.names = writer_done(&out);
    assert_int_equal(net_do(net, 2, &op)->channels, 2);
    assert_string_equal(net->reply.names[0], "none");
    assert_int_equal(net->reply.numbers[0], 0);
    assert_int_equal(net->reply.numbers[1], 2);
    net_delete(net);
}

TEST(test_a_list_that_is_too_long_is_refused)
{
    struct net *net = listening();
    struct op op = {.kind = OP_CHANNELS};
    uint8_t names[4 + CHANNEL_SIZE_MAX] = {0};
    struct op subscribe = {.kind = OP_SUBSCRIBE,
                           .subscribe.is_subscribe = true,
                           .subscribe.subscriber = 2,
                           .subscribe.names = slice_of(names, sizeof(names))};

    names[2] = CHANNEL_SIZE_MAX >> 8; /* its size, big-endian */
    for (names[4] = 0; names[4] < 70; names[4]++)
        (void)net_ask(net, 1, &subscribe);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_TOO_LARGE);
    op.channels.pattern = slice_text("a");
    assert_int_equal(net_do(net, 0, &op)->channels, 1);
    net_delete(net);
}
