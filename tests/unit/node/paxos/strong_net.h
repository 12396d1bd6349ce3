/* strong_net.h: a small cluster whose namespace "locks" has keys with one order. */
#ifndef TEST_NODE_STRONG_NET_H
#define TEST_NODE_STRONG_NET_H

#include "edit.h"
#include "net.h"

#define LOCKS "locks"

NET_MAYBE struct net *strong_net_of(unsigned count, uint8_t replicas)
{
    struct net *net = net_formed(count, replicas);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    return net;
}

NET_MAYBE struct net *strong_net(unsigned count)
{
    return strong_net_of(count, 3);
}

/* Five peers with three replicas by default, and `replicas` in the strong namespace. */
NET_MAYBE struct net *strong_net_wide(uint8_t replicas)
{
    struct net *net = net_formed(5, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space.settings = {.set = SPACE_CONFLICT | SPACE_REPLICAS,
                                       .conflict = CONFLICT_STRONG,
                                       .replicas = replicas}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    return net;
}

NET_MAYBE struct op strong_op(enum op_kind kind, const char *body)
{
    struct op op = net_op(kind, "k", body);

    op.ns = slice_text(LOCKS);
    return op;
}

NET_MAYBE const struct net_reply *strong_do(struct net *net, unsigned peer, enum op_kind kind,
                                            const char *body)
{
    struct op op = strong_op(kind, body);

    return net_do(net, peer, &op);
}

/* The row a peer has of the key; it is good until that changes. */
NET_MAYBE struct crdt_object *strong_row(struct net *net, unsigned peer)
{
    static struct crdt_object object;
    struct node *node = net->peers[peer].node;
    const struct store ports = store_memory_ports(net->peers[peer].memory);
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row, key = node_row_key(node, slice_text(LOCKS), slice_text("k"), room);
    struct store_pin pin = {0};

    crdt_object_clear(&object);
    if (ports.get(ports.context, STORE_OBJ, key, &pin) != STATUS_OK)
        return &object;
    assert_int_equal(store_record_open(STORE_OBJ, key, pin.value, &row), STATUS_OK);
    assert_int_equal(crdt_object_decode(row, &object), STATUS_OK);
    ports.release(ports.context, &pin);
    return &object;
}

NET_MAYBE uint64_t strong_version(struct net *net, unsigned peer)
{
    return crdt_order_version(strong_row(net, peer));
}

/* The sum of a metric over all peers. */
NET_MAYBE uint64_t counted(struct net *net, enum metric metric)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < net->count; i++)
        if (net->peers[i].node)
            sum += node_metrics(net->peers[i].node)->values[metric];
    return sum;
}

/* Finds who runs a round; -1: nobody. */
NET_MAYBE int strong_round(struct net *net, int *phase)
{
    for (unsigned peer = 0; peer < net->count; peer++) {
        struct node *node = net->peers[peer].node;

        for (uint32_t i = 0; node && i < node->tasks.capacity; i++) {
            const struct node_task *task = pool_at(&node->tasks, i);

            if (task->id == 0 || task->kind != TASK_ROUND)
                continue;
            *phase = (int)task->round.phase;
            return (int)peer;
        }
    }
    return -1;
}

#endif
