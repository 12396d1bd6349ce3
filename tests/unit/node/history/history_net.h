/* history_net.h: three peers with history in a strong namespace and in an eventual one. */
#ifndef TEST_NODE_HISTORY_NET_H
#define TEST_NODE_HISTORY_NET_H

#include "gc_net.h"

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

/* Copies a row of the first peer. */
NET_MAYBE struct blob *history_row(struct net *net, const char *ns, struct slice name)
{
    const struct store ports = store_memory_ports(net->peers[0].memory);
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row, key = node_row_key(net->peers[0].node, slice_text(ns), name, buffer);
    struct store_pin pin = {0};
    struct blob *head;

    net_run(net, 100);
    assert_int_equal(ports.get(ports.context, STORE_OBJ, key, &pin), STATUS_OK);
    assert_int_equal(store_record_open(STORE_OBJ, key, pin.value, &row), STATUS_OK);
    head = blob_copy(row);
    ports.release(ports.context, &pin);
    return head;
}

NET_MAYBE struct blob *history_head(struct net *net, const char *ns)
{
    return history_row(net, ns, slice_text("k"));
}

#endif
