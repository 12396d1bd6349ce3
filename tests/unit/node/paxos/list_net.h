/* list_net.h: a small cluster with a Redis list that is stored in several chunks. */
#ifndef TEST_NODE_LIST_NET_H
#define TEST_NODE_LIST_NET_H

#include "redis.h"
#include "strong_net.h"

#define INSIDE 3000u
#define ITEMS 100u
#define ITEM_SIZE 150u

static uint8_t steps[512];

NET_MAYBE struct op list_op(const char *name, const char *one, const char *two)
{
    const struct slice args[] = {slice_text(name), slice_text("k"), slice_text(one),
                                 slice_text(two)};
    struct op op = strong_op(OP_UPDATE, NULL);
    uint8_t text[512];
    struct writer command = writer_over(text, sizeof(text)),
                  out = writer_over(steps, sizeof(steps));

    redis_call_put(&command, args, two[0] ? 4 : one[0] ? 3 : 2);
    edit_put(&out, &(struct edit_step){.kind = EDIT_CALL, .text = writer_done(&command)});
    op.kv.update = UPDATE_EDIT;
    op.kv.body = writer_done(&out);
    op.kv.returns_value = true;
    return op;
}

/* The reply. */
NET_MAYBE const char *list_do(struct net *net, unsigned peer, const char *name, const char *one,
                              const char *two)
{
    struct op op = list_op(name, one, two);
    const struct net_reply *reply = net_do(net, peer, &op);
    struct reader in = reader_over(slice_of(reply->bodies[0], sizeof(reply->bodies[0])));

    assert_int_equal(reply->status, STATUS_OK);
    return (const char *)edit_take_answer(&in).text.data;
}

NET_MAYBE const char *item(unsigned number)
{
    static char text[ITEM_SIZE + 1];

    (void)snprintf(text, sizeof(text), "%0*u", (int)ITEM_SIZE, number);
    return text;
}

NET_MAYBE void has_item(const char *reply, unsigned number)
{
    assert_memory_equal(reply, "$150\r\n", 6);
    assert_memory_equal(reply + 6, item(number), 80); /* as much as a reply keeps */
    assert_int_equal(strtoul(item(number), NULL, 10), number);
}

struct seen {
    unsigned live, dead;
};

NET_MAYBE bool see_page(void *context, const struct store_row *row)
{
    static struct crdt_object object;
    struct seen *seen = context;
    struct slice ns, name, body;
    uint64_t prefix;

    assert_int_equal(store_key_split(row->key, &prefix, &ns, &name), STATUS_OK);
    if (name.size < 4 || memcmp(name.data, "k\0\0P", 4) != 0)
        return true;
    assert_int_equal(store_record_open(STORE_OBJ, row->key, row->value, &body), STATUS_OK);
    assert_int_equal(crdt_object_decode(body, &object), STATUS_OK);
    *(object.values[0].kind == CRDT_VALUE ? &seen->live : &seen->dead) += 1;
    return true;
}

/* Pages that a peer holds. */
NET_MAYBE struct seen pages(struct net *net, unsigned peer)
{
    const struct store ports = store_memory_ports(net->peers[peer].memory);
    const struct store_range all = {
        .family = STORE_OBJ, .rows_max = SCAN_ROWS_MAX, .bytes_max = 1u << 30};
    struct seen seen = {0};

    assert_int_equal(ports.scan(ports.context, &all, see_page, &seen), STATUS_END);
    return seen;
}

/* Each peer pushes its items. */
NET_MAYBE struct net *filled(unsigned peers)
{
    struct net *net = strong_net(peers);

    for (unsigned i = 0; i < peers; i++)
        net->peers[i].node->config.chunks_inline_max = INSIDE;
    for (unsigned i = 0; i < ITEMS; i++)
        (void)list_do(net, i % peers, "rpush", item(i), "");
    net_run(net, 1000);
    assert_in_range(pages(net, 0).live, 2, 20);
    return net;
}

NET_MAYBE void is_whole(struct net *net)
{
    char rank[8];

    for (unsigned i = 0; i < ITEMS; i++) {
        (void)snprintf(rank, sizeof(rank), "%u", i);
        has_item(list_do(net, i % net->count, "lindex", rank, ""), i);
    }
}

/* Runs until the operation is acknowledged, and no further. */
NET_MAYBE void until_answered(struct net *net, const struct op *op)
{
    ticket asked = net_ask(net, 0, op);

    for (unsigned ms = 0; ms < NET_FOREVER && net->reply.ticket != asked; ms++) {
        net->now += INSTANT_MS(1);
        while (net->reply.ticket != asked && net_turn(net))
            ;
    }
    assert_int_equal(net->reply.status, STATUS_OK);
}

#endif
