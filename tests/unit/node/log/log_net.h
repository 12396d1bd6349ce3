/* log_net.h: a small cluster whose namespace LOCKS has placement=together. */
#ifndef TEST_NODE_LOG_NET_H
#define TEST_NODE_LOG_NET_H

#include "log/node_log_impl.h"
#include "paxos/script_net.h"

struct log_net {
    struct net *net;
    unsigned owners[3]; /* the sequencer first */
};

NET_MAYBE struct log_net log_net(unsigned count)
{
    struct log_net log = {.net = net_formed(count, 3)};
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space.settings.placement = PLACEMENT_TOGETHER};
    struct node *node = log.net->peers[0].node;
    struct place_owners owners;

    assert_int_equal(net_do(log.net, 0, &op)->status, STATUS_OK);
    net_run(log.net, 3000);
    owners = place_owners(node->place, node_partition_of(node, op.ns, slice_text("k")));
    for (unsigned peer = 0; peer < count; peer++) {
        int rank = place_owners_find(&owners, log.net->peers[peer].node->self);

        if (rank >= 0)
            log.owners[rank] = peer;
    }
    return log;
}

/* A transaction that increments "k" and the keys "a0", "a1" and so on. */
NET_MAYBE struct op log_increments(unsigned count)
{
    struct op op = script_op();
    struct writer out = writer_over(script_room, sizeof script_room);

    for (unsigned i = 0; i <= count; i++) {
        struct buffer steps;
        char key[16];

        (void)snprintf(key, sizeof key, i < count ? "a%u" : "k", i);
        buffer_init(&steps, 1000);
        script_put_add(&steps, key, "1");
        script_put_part(&out, key, &steps);
        buffer_close(&steps);
    }
    op.kv.body = writer_done(&out);
    return op;
}

NET_MAYBE void log_increment(struct net *net, unsigned peer, unsigned count)
{
    struct op op = log_increments(count);

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
}

/* A script that runs at the sequencer. */
NET_MAYBE struct op log_program(const char *source)
{
    struct op op = script_program(source, 0);

    return (struct op){.kind = OP_UPDATE,
                       .is_brief = true,
                       .ns = op.ns,
                       .kv = {.update = UPDATE_PROGRAM,
                              .is_multi_row = true,
                              .returns_value = true,
                              .body = op.program.text}};
}

/* Runs it through the owner with this rank, and returns its reply. */
NET_MAYBE const char *log_run(struct log_net log, unsigned rank, const char *source)
{
    struct op op = log_program(source);

    assert_int_equal(net_do(log.net, log.owners[rank], &op)->status, STATUS_OK);
    return script_result(&log.net->reply);
}

/* Returns the number of keys that a barrier reports. */
NET_MAYBE uint64_t log_barrier(struct net *net, unsigned peer)
{
    struct op op = {
        .kind = OP_UPDATE, .kv.update = UPDATE_BARRIER, .is_brief = true, .ns = slice_text(LOCKS)};

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    return net->reply.revision;
}

/* Returns whether a peer's stored row of "k" has this value. */
NET_MAYBE bool log_stores(struct net *net, unsigned peer, const char *text)
{
    const struct crdt_object *row = strong_row(net, peer);

    return row->value_count == 1 && slice_equal(row->values[0].body, slice_text(text));
}

#endif
