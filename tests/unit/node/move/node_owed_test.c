/* node_owed_test.c: a peer that lost its disk gives no vote for a collection before every other has
 * told that it keeps nothing that may be missing. */
#include "gc_net.h"

static void gc_on_all(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++)
        if (net->peers[i].node)
            gc_on(net, i);
}

/* Begins as a node does when it is refilled. */
static void refilled(struct net *net, unsigned index)
{
    net->peers[index].node->fx = &net->fx;
    node_owed_begin(net->peers[index].node);
    gc_flush(net, index);
}

static uint64_t left(struct net *net)
{
    uint64_t count = 0;

    for (unsigned i = 0; i < net->count; i++)
        count += net->peers[i].node ? gc_left(net, i) : 0;
    return count;
}

TEST(test_D1_no_word_while_a_peer_was_not_heard)
{
    struct net *net = net_formed(4, 3);
    unsigned other = 0, owner;

    net_run(net, 2000);
    while (place_owns(net->peers[0].node->place, gc_partition(net, "k0"), gc_id(net, other)))
        other++;
    owner = (other + 1) % 4;
    gc_deleted(net, 1);
    net_run(net, 3000);
    net_kill(net, other); /* it owns nothing of it */
    gc_on_all(net);
    refilled(net, owner);
    net_run(net, 10000);
    assert_int_equal(left(net), 3);
    net_kill(net, owner); /* a restart does not forget it */
    net_boot(net, owner);
    net_run(net, 1000);
    gc_on_all(net);
    net_run(net, 10000);
    assert_int_equal(left(net), 3);
    net_boot(net, other);
    net_run(net, 20000);
    assert_int_equal(left(net), 0);
    assert_int_equal(net->peers[owner].node->owed->round, 0);
    net_delete(net);
}

TEST(test_who_has_rows_of_ours_left_is_silent)
{
    struct net *net = gc_formed(4);
    struct message ask = {.kind = MESSAGE_HAND_ASK};
    struct node *node = net->peers[1].node, *asker = net->peers[0].node;
    struct hash16 none = {{0}}, row = {{1}};
    uint32_t partition = 0;

    while (place_owns(node->place, partition, node->self) ||
           !place_owns(node->place, partition, asker->self))
        partition++;
    sync_change(node->sync, partition, &none, &row);
    ask.hand_ask = (struct message_hand_ask){.layout = node_layout(node), .round = 5};
    for (unsigned i = 0; i < 2; i++) {
        node->fx = &net->fx;
        node_owed_message(node, asker->self, &ask);
        gc_flush(net, 1);
        net_run(net, 2000);
        assert_int_equal(node_peer(asker, node->self)->said[SAID_OWED], i == 0 ? 0 : 5);
        if (i == 0)
            sync_change(node->sync, partition, &row, &none);
    }
    net_delete(net);
}
