/* node_local_test.c: writes that are over within the step that brings them, in a store that waits
 * for nothing, and what must go the ordinary way all the same. */
#include "net.h"
#include "room.h"

static enum status apply(void *context, const struct store_row *rows, uint32_t count)
{
    struct net_peer *peer = context;
    struct store memory = store_memory_ports(peer->memory);

    return peer->commit == STATUS_OK ? memory.apply(memory.context, rows, count) : peer->commit;
}

/* Peers in memory, as `--store memory` makes them. */
static struct net *immediate(unsigned count)
{
    struct net *net = net_formed(count, 3);

    for (unsigned i = 0; i < count; i++) {
        net->peers[i].node->ports.store.apply = apply;
        net->peers[i].node->ports.store.is_immediate = true;
    }
    net_freeze_sequences(net);
    return net;
}

static const struct net_reply *at_once(struct net *net, const struct op *op)
{
    ticket asked = net_ask(net, 0, op);

    assert_int_equal(net->reply.ticket, asked); /* no time has passed */
    return &net->reply;
}

TEST(test_a_write_of_the_only_owner_is_over_at_once)
{
    struct net *net = immediate(1);
    struct op put = net_op(OP_PUT, "k", "first"), list = net_op(OP_LIST, "", NULL);
    uint32_t writes = net->peers[0].writes;
    const struct net_reply *reply;
    char context[CONTEXT_SIZE_MAX];
    size_t size;
    uint64_t first, keys = net->peers[0].node->keys;

    reply = at_once(net, &put);
    assert_int_equal(reply->status, STATUS_OK);
    assert_true(reply->is_created);
    assert_int_equal(reply->acks, 1);
    assert_true(reply->etag != 0);
    assert_int_equal(reply->route_count, 1);
    assert_int_equal(reply->route[0], ROLE_EDGE | ROLE_COORD);
    first = reply->etag;
    size = reply->context_size;
    memcpy(context, reply->context, size);
    assert_int_equal(net_value(net, 0, "k")->etag, first);
    assert_string_equal(net->reply.bodies[0], "first");

    put.kv.body = slice_text("second");
    put.kv.context = slice_of(context, size);
    reply = at_once(net, &put);
    assert_int_equal(reply->status, STATUS_OK);
    assert_false(reply->is_created);
    assert_int_equal(net_value(net, 0, "k")->values, 1);
    assert_string_equal(net->reply.bodies[0], "second");

    /* Nothing was queued, and all that is counted or listed knows of it. */
    assert_int_equal(net->peers[0].writes, writes);
    assert_int_equal(net->peers[0].node->keys, keys + 1);
    assert_int_equal(net_do(net, 0, &list)->items, 1);
    net_delete(net);
}

TEST(test_what_cannot_be_done_at_once_is_told_by_the_ordinary_way)
{
    struct net *net = immediate(1);
    struct op put = net_op(OP_PUT, "k", "v");

    assert_int_equal(at_once(net, &put)->status, STATUS_OK);
    put.condition = CONDITION_ABSENT;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_PRECONDITION);
    put.condition = 0;
    net->peers[0].commit = STATUS_NO_SPACE;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_NO_SPACE);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    net->peers[0].commit = STATUS_OK;
    assert_string_equal(net_value(net, 0, "k")->bodies[0], "v");
    net_delete(net);
}

/* A delete is on its way to the store: a write that overtook it would be taken back by it. */
TEST(test_a_write_does_not_overtake_what_is_queued)
{
    struct net *net = immediate(1);
    struct op put = net_op(OP_PUT, "k", "old"), gone = net_op(OP_DELETE, "k", NULL);
    ticket deleted, written;

    assert_int_equal(at_once(net, &put)->status, STATUS_OK);
    net->peers[0].is_held = true;
    deleted = net_ask(net, 0, &gone);
    net_run(net, 5);
    assert_int_equal(store_pending_count(net->peers[0].node->pending), 1);
    put.kv.body = slice_text("new");
    written = net_ask(net, 0, &put);
    assert_int_not_equal(net->reply.ticket, written);
    net->peers[0].is_held = false;
    net_run(net, 100);
    assert_true(net->answered[deleted % NET_ANSWERS] != 0);
    assert_true(net->answered[written % NET_ANSWERS] != 0);
    assert_int_equal(net_value(net, 0, "k")->values, 1);
    assert_string_equal(net->reply.bodies[0], "new");
    net_delete(net);
}

TEST(test_where_others_own_the_key_they_are_asked)
{
    struct net *net = immediate(3);
    struct op put = net_op(OP_PUT, "k", "v");
    ticket asked = net_ask(net, 0, &put);

    assert_int_not_equal(net->reply.ticket, asked);
    net_run(net, 100);
    assert_int_equal(net->reply.ticket, asked);
    assert_int_equal(net->reply.status, STATUS_OK);
    assert_int_equal(net->reply.required, 2);
    net_delete(net);
}
