/* together_net.h: a cluster whose namespace LOCKS has placement=together. */
#ifndef TEST_NODE_TOGETHER_NET_H
#define TEST_NODE_TOGETHER_NET_H

#include "nslock/node_nslock.h"
#include "paxos/script_net.h"

/* With history, unless `history_ms` is 0. */
NET_MAYBE struct net *together_net(unsigned count, uint64_t history_ms)
{
    struct net *net = net_formed(count, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space = {.settings.placement = PLACEMENT_TOGETHER,
                              .history_ms = history_ms,
                              .has_history = history_ms > 0}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    return net;
}

/* Returns the index of the owner with this rank. The first one is the sequencer. */
NET_MAYBE unsigned together_owner(struct net *net, unsigned rank)
{
    struct node *node = net->peers[net->peers[0].node ? 0 : 1].node;
    struct place_owners owners;
    uint32_t first, count;
    unsigned peer = 0;

    node_space_partitions(node, slice_text(LOCKS), &first, &count);
    owners = place_owners(node->place, first);
    while (!net->peers[peer].node || net->peers[peer].node->self != owners.peers[rank].id8)
        peer++;
    return peer;
}

/* Without a body, it deletes the key. Afterwards, the change is only in the tail of the log. */
NET_MAYBE void together_write(struct net *net, unsigned peer, const char *key, const char *body)
{
    struct op op = strong_op(body ? OP_PUT : OP_DELETE, body);

    op.key = slice_text(key);
    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
}

/* Returns a transaction that deletes the key `from`, and creates the key `to` in `to_ns`. */
NET_MAYBE struct op together_move(const char *from, const char *to_ns, const char *to)
{
    const struct slice del[] = {slice_text("del"), slice_text(from)};
    struct writer out = writer_over(script_room, sizeof(script_room));
    struct txn_part part = {.ns = slice_text(to_ns), .key = slice_text(to), .type = UPDATE_EDIT};
    struct op op = script_op();
    struct buffer steps;

    buffer_init(&steps, 1000);
    assert_true(redis_step_put(&steps, EDIT_CALL, false, del, 2));
    script_put_part(&out, from, &steps);
    steps.size = 0;
    script_put_add(&steps, to, "1");
    part.then = slice_of(steps.data, steps.size);
    txn_part_put(&out, &part);
    buffer_close(&steps);
    op.kv.body = writer_done(&out);
    return op;
}

/* Runs a listing at the second owner, while the sequencer's client keeps renaming the key "m" and a
 * number, `*moves`. Returns whether the listing has taken the namespace lock. */
NET_MAYBE bool together_list_moving(struct net *net, const struct op *list, unsigned *moves)
{
    unsigned sequencer = together_owner(net, 0), reader = together_owner(net, 1);
    bool has_locked = false;
    ticket move = 0;

    net->kept = (struct net_reply){.ticket = net_ask(net, reader, list), .status = STATUS_COLD};
    for (unsigned ms = 0; net->kept.status == STATUS_COLD; ms++, net_run(net, 1)) {
        const struct node_nslocks *locks = net->peers[reader].node->state.nslocks;
        char from[16], to[16];
        struct op op;

        assert_true(ms < NET_FOREVER);
        has_locked |= locks && !list_is_empty(&locks->holders);
        if (move != 0 && net->answered[move % NET_ANSWERS] == 0)
            continue;
        /* The names alternate between both ends of the order. */
        snprintf(from, sizeof from, "%c%u", *moves % 2 ? 'a' : 'm', *moves);
        ++*moves;
        snprintf(to, sizeof to, "%c%u", *moves % 2 ? 'a' : 'm', *moves);
        op = together_move(from, LOCKS, to);
        move = net_ask(net, sequencer, &op);
    }
    net_run(net, 100);
    assert_int_equal(net->kept.status, STATUS_OK);
    return has_locked;
}

#endif
