/* history_net.h: three peers with history in a strong namespace and in an eventual one. */
#ifndef TEST_NODE_HISTORY_NET_H
#define TEST_NODE_HISTORY_NET_H

#include "net.h"

static const char *const HISTORY_SPACES[] = {"strong", "eventual"};

NET_MAYBE struct net *history_net(void)
{
    struct net *net = net_formed(3, 3);

    for (unsigned i = 0; i < 2; i++) {
        struct op op = {.kind = OP_SPACE_PUT,
                        .ns = slice_text(HISTORY_SPACES[i]),
                        .space = {.history_ms = 3600000, .has_history = true}};

        if (i == 0)
            op.space.settings =
                (struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    }
    net_run(net, 3000);
    return net;
}

/* Sends a request to the first peer. `at` is 0 for the present. */
NET_MAYBE const struct net_reply *history_do(struct net *net, enum op_kind kind, const char *ns,
                                             const char *key, uint64_t at)
{
    struct op op = {.kind = kind, .ns = slice_text(ns), .key = slice_text(key), .at = at};

    return net_do(net, 0, &op);
}

NET_MAYBE void history_put(struct net *net, const char *ns, const char *key, const char *body)
{
    struct op op = net_op(OP_PUT, key, body);

    op.ns = slice_text(ns);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
}

/* Returns a time between the previous request and the next one. */
NET_MAYBE uint64_t history_moment(struct net *net)
{
    uint64_t time;

    net_run(net, 200);
    time = op_time_of(net->peers[0].node->wall_ms);
    net_run(net, 200);
    return time;
}

#endif
