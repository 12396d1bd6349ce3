/* table_net.h: requests to a table in the small cluster of strong_net.h. */
#ifndef TEST_NODE_TABLE_NET_H
#define TEST_NODE_TABLE_NET_H

#include "strong_net.h"
#include "table.h"

struct table_told {
    enum status status;
    uint64_t etag; /* stands for the revision that the edge is told */
    struct table_reply reply;
    struct table_result result; /* the first one */
    struct table_entry entry;   /* its first entry */
};

/* Sends acts through a peer. `once` 0: a request of its own. */
NET_MAYBE struct table_told table_do_all(struct net *net, unsigned peer,
                                         const struct table_op *acts, unsigned count, uint64_t once)
{
    struct op op = strong_op(OP_UPDATE, NULL);
    struct table_told told = {0};
    struct table_builder ask;
    uint8_t room[512];

    table_build_begin(&ask, room, sizeof(room));
    table_build_then(&ask);
    for (unsigned i = 0; i < count; i++)
        table_build_op(&ask, &acts[i]);
    table_build_else(&ask);
    op.kv.update = UPDATE_TABLE;
    op.kv.body = table_build_end(&ask);
    op.kv.returns_value = true;
    op.kv.once = (struct dot){once ? 77 : 0, once};
    told.status = net_do(net, peer, &op)->status;
    told.etag = net->reply.etag;
    if (told.status != STATUS_OK ||
        !table_reply_open(slice_of(net->reply.bodies[0], sizeof(net->reply.bodies[0])),
                          &told.reply))
        return told;
    if (told.reply.count > 0 && table_reply_result(&told.reply, &told.result) &&
        told.result.count > 0)
        assert_true(table_reply_entry(&told.reply, &told.entry));
    return told;
}

NET_MAYBE struct table_told table_do(struct net *net, unsigned peer, const struct table_op *act,
                                     uint64_t once)
{
    return table_do_all(net, peer, act, 1, once);
}

NET_MAYBE struct table_told table_put(struct net *net, unsigned peer, const char *name,
                                      const char *value, uint64_t lease)
{
    struct table_op act = {.kind = TABLE_PUT,
                           .lease = lease,
                           .range = {slice_text(name), SLICE_NONE},
                           .value = slice_text(value)};

    return table_do(net, peer, &act, 0);
}

NET_MAYBE struct table_told table_get(struct net *net, unsigned peer, const char *name)
{
    struct table_op act = {.kind = TABLE_GET, .range = {slice_text(name), SLICE_NONE}};

    return table_do(net, peer, &act, 0);
}

NET_MAYBE struct table_told table_lease(struct net *net, unsigned peer, enum table_op_kind verb,
                                        uint32_t ttl_ms)
{
    struct table_op act = {.kind = verb, .lease = 9, .ttl_ms = ttl_ms};

    return table_do(net, peer, &act, 0);
}

#endif
