/* channel_net.h: clients that listen and talk, in the small world of net.h. What they hear is in
 * net->told. */
#ifndef TEST_CHANNEL_NET_H
#define TEST_CHANNEL_NET_H

#include "net.h"

/* One name, as an op carries it. It lives until the next but seven. */
NET_MAYBE struct slice channel_name(const char *name)
{
    static uint8_t rooms[8][128];
    static unsigned next;
    struct writer out = writer_over(rooms[next++ % 8], sizeof(rooms[0]));

    write_u32(&out, (uint32_t)strlen(name));
    write_slice(&out, slice_text(name));
    assert_false(out.is_full);
    return writer_done(&out);
}

/* The client of this number begins to listen, or ends; returns the ticket. */
NET_MAYBE ticket channel_listen(struct net *net, unsigned index, uint64_t client,
                                enum listen_kind kind, const char *name)
{
    struct op op = {.kind = OP_SUBSCRIBE,
                    .subscribe.is_subscribe = true,
                    .subscribe.listen = kind,
                    .subscribe.subscriber = client,
                    .subscribe.names = channel_name(name)};

    return net_ask(net, index, &op);
}

NET_MAYBE void channel_leave(struct net *net, unsigned index, uint64_t client,
                             enum listen_kind kind, const char *name)
{
    struct op op = {.kind = OP_SUBSCRIBE, .subscribe.listen = kind, .subscribe.subscriber = client};

    if (name)
        op.subscribe.names = channel_name(name);
    (void)net_ask(net, index, &op);
}

NET_MAYBE struct op channel_say(const char *channel, const char *body)
{
    return (struct op){.kind = OP_PUBLISH,
                       .publish.channel = slice_text(channel),
                       .publish.message = slice_text(body)};
}

/* Says something, and returns how many heard it. */
NET_MAYBE int64_t channel_publish(struct net *net, unsigned index, const char *channel,
                                  const char *body)
{
    struct op op = channel_say(channel, body);

    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
    return net->reply.number;
}

/* How often a client heard something; `by` is the channel, or the pattern that fits. */
NET_MAYBE unsigned channel_heard(const struct net *net, ticket listener, const char *by,
                                 const char *body)
{
    unsigned count = 0;

    for (unsigned i = 0; i < net->told_count; i++)
        count += net->told[i].ticket == listener && strcmp(net->told[i].key, by) == 0 &&
                 strcmp(net->told[i].body, body) == 0;
    return count;
}

#endif
