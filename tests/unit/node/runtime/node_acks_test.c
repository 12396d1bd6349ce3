/* node_acks_test.c: what one commit made durable is acknowledged in one message. */
#include "net.h"
#include "room.h"

#define WRITES 6u

/* The store of a peer has taken all that is on its way there, and no turn has ended since. */
static void store_all(struct net *net, struct net_peer *peer)
{
    struct node *node = peer->node;

    for (uint32_t i = 0; i < node->writes.capacity; i++) {
        const struct node_write *write = pool_at(&node->writes, i);
        struct event stored = {
            .kind = EVENT_STORED, .now = net->now, .wall_ms = NET_WALL_MS + net->now / 1000u};

        stored.stored.write = write->ticket;
        if (write->ticket != 0)
            node_step(node, &stored, &net->fx);
    }
}

TEST(test_one_message_acknowledges_all_of_a_turn)
{
    static const char *const keys[WRITES] = {"a", "b", "c", "d", "e", "f"};
    struct net *net = net_formed(3, 3);
    struct net_peer *owner = &net->peers[1];
    ticket first = net->tickets + 2;
    uint64_t sent;

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK); /* all links stand */
    net_run(net, 100);
    owner->is_held = true;
    for (unsigned i = 0; i < WRITES; i++) {
        struct op op = net_op(OP_PUT, keys[i], "v");

        op.consistency = CONSISTENCY_ALL;
        assert_int_equal(net_ask(net, 0, &op), first + i);
    }
    net_run(net, 20);
    sent = net_metric(net, 1, METRIC_MESH_MESSAGES_OUT);
    store_all(net, owner);
    node_flush(owner->node, &net->fx);
    assert_int_equal(net_metric(net, 1, METRIC_MESH_MESSAGES_OUT) - sent, 1);
    for (uint32_t i = 0; i < net->fx.count; i++)
        net_effect(net, owner, &net->fx.items[i]);
    effects_reset(&net->fx);
    for (unsigned i = 0; i < WRITES; i++)
        assert_int_equal(net->answered[first + i], 0);
    net_run(net, 20);
    for (unsigned i = 0; i < WRITES; i++)
        assert_int_not_equal(net->answered[first + i], 0);
    net_delete(net);
}
