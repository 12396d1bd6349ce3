/* node_owed_test.c: after a move or the loss of a disk, garbage collection waits until all peers
 * have handed off their rows. */
#include "gc_net.h"

static void gc_on_all(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++)
        if (net->peers[i].node && net->peers[i].node->state.gc)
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
    assert_false(net->peers[owner].node->awaits_handoff);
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
    sync_change(node->sync, partition, 0, &none, &row);
    ask.hand_ask = (struct message_hand_ask){.layout = node_layout(node), .round = 5};
    for (unsigned i = 0; i < 2; i++) {
        node->fx = &net->fx;
        node_owed_message(node, asker->self, &ask);
        gc_flush(net, 1);
        net_run(net, 2000);
        assert_int_equal(node_peer(asker, node->self)->polls[POLL_OWED], i == 0 ? 0 : 5);
        if (i == 0)
            sync_change(node->sync, partition, 0, &row, &none);
    }
    net_delete(net);
}

#define KEYS 24u

static void weigh(struct net *net, uint16_t weight)
{
    struct op op = {.kind = OP_WEIGHT, .weight = {.peer = slice_text("peer-3"), .value = weight}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
}

/* Writes and deletes enough keys to put tombstones into every partition. */
static void delete_others(struct net *net)
{
    char key[16];

    for (unsigned i = 0; i < 4 * KEYS; i++) {
        (void)snprintf(key, sizeof(key), "gone%u", i);
        assert_int_equal(net_put(net, 0, key, "v")->status, STATUS_OK);
        gc_delete(net, 0, key);
    }
    net_run(net, 20000);
}

static void cut_off(struct net *net, unsigned peer)
{
    for (unsigned i = 0; i < net->count; i++)
        net->cut[i][peer] = net->cut[peer][i] = i != peer;
}

/* Five peers, of which peer 3 owns almost nothing. Peer 5 has not joined yet. */
static struct net *one_light(void)
{
    static const char *const seeds[] = {"", "0", "0", "0", "0", "0"};
    struct net *net = net_new(6, 3, seeds);

    for (unsigned i = 0; i < 5; i++)
        net_opened(net, i);
    net_run(net, 30000);
    gc_on_all(net);
    weigh(net, 1);
    net_run(net, 20000);
    return net;
}

static struct net *one_cut_off(void)
{
    struct net *net = one_light();

    cut_off(net, 4);
    net_run(net, 20000);
    return net;
}

/* A peer accepts writes for its partitions. Returns a bit for each key that it acknowledged. */
static uint32_t write_alone(struct net *net, unsigned peer)
{
    uint32_t acknowledged = 0;
    char key[16];

    for (unsigned i = 0; i < KEYS; i++) {
        struct op put;

        (void)snprintf(key, sizeof(key), "k%u", i);
        put = net_op(OP_PUT, key, "v");
        put.consistency = CONSISTENCY_ONE;
        acknowledged |= (uint32_t)(net_do(net, peer, &put)->status == STATUS_OK) << i;
    }
    return acknowledged;
}

static void expect_handed_off(struct net *net, unsigned peer, uint32_t acknowledged)
{
    unsigned moved = 0;
    char key[16];

    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 60000);
    for (unsigned i = 0; i < KEYS; i++) {
        if (!(acknowledged >> i & 1))
            continue;
        (void)snprintf(key, sizeof(key), "k%u", i);
        moved += !place_owns(net->peers[0].node->place, gc_partition(net, key), gc_id(net, peer));
        assert_int_equal(net_value(net, 0, key)->status, STATUS_OK);
    }
    assert_true(moved > 0);
    assert_int_equal(left(net), 0);
}

TEST(test_D1_a_write_of_an_unreachable_peer_survives_a_change_of_weight)
{
    struct net *net = one_cut_off();
    uint32_t acknowledged = write_alone(net, 4);

    weigh(net, 16384);
    net_run(net, 20000);
    assert_int_equal(net_place(net, 0, 3), PLACE_ACTIVE);
    for (unsigned i = 0; i < 4; i++) { /* the wait outlasts a restart */
        net_kill(net, i);
        net_boot(net, i);
        net_run(net, 5000);
    }
    gc_on_all(net);
    delete_others(net);
    expect_handed_off(net, 4, acknowledged);
    net_delete(net);
}

TEST(test_D1_a_write_of_an_unreachable_peer_survives_a_join)
{
    struct net *net = one_cut_off();
    uint32_t acknowledged = write_alone(net, 4);
    uint64_t absent;

    net->peers[5].node->config.weight = 16384;
    net->peers[5].node->config.gc_interval_ms = 20;
    net_opened(net, 5);
    net_run(net, 30000);
    assert_int_equal(net_place(net, 0, 5), PLACE_ACTIVE);
    delete_others(net);
    assert_true(node_tombstones(net->peers[5].node, &absent) > 0);
    assert_int_equal(absent, gc_id(net, 4));
    expect_handed_off(net, 4, acknowledged);
    net_delete(net);
}

/* Peer 4 has learned of the move, but its disk has not. */
TEST(test_D1_a_write_survives_when_a_power_loss_restores_the_old_placement)
{
    struct net *net = one_light();
    uint32_t acknowledged;

    net->peers[4].is_held = true;
    weigh(net, 16384);
    net_run(net, 20000);
    assert_int_equal(net_place(net, 4, 3), PLACE_ACTIVE);
    net_kill(net, 4);
    net->peers[4].is_held = false;
    cut_off(net, 4);
    net_boot(net, 4);
    net_run(net, 20000);
    acknowledged = write_alone(net, 4);
    delete_others(net);
    expect_handed_off(net, 4, acknowledged);
    net_delete(net);
}

/* With weight 0, one of three peers has nothing to copy. The others learn only how its move ended,
 * and may lose power as soon as they have stored that. */
TEST(test_D1_a_write_survives_a_move_that_the_other_replicas_did_not_see)
{
    for (unsigned has_power_loss = 0; has_power_loss < 2; has_power_loss++) {
        struct net *net = gc_formed(3);
        struct node *former = net->peers[2].node;
        uint32_t acknowledged;

        gc_on_all(net);
        cut_off(net, 2); /* as if just after it got permission to rebalance */
        acknowledged = write_alone(net, 2);
        former->fx = &net->fx;
        node_place_weigh(former, 0);
        node_place_begin(former);
        gc_flush(net, 2);
        net_run(net, 5000);
        assert_int_equal(net_place(net, 2, 2), PLACE_ACTIVE);
        for (unsigned i = 0; i < 2; i++) {
            struct node *node = net->peers[i].node;

            assert_false(place_is_moving(node->place));
            node->fx = &net->fx;
            node_place_received(
                node,
                node_place_message(node, place_find(former->place, former->self)).place.record);
            if (has_power_loss) /* before it has computed the new owners */
                node_wake(node, SUBSYSTEM_MOVE, INSTANT_NEVER);
            gc_flush(net, i);
        }
        net_run(net, 5);
        for (unsigned i = 0; i < 2 && has_power_loss; i++) {
            net_kill(net, i);
            net_boot(net, i);
        }
        net_run(net, 20000);
        gc_on_all(net);
        delete_others(net);
        expect_handed_off(net, 2, acknowledged);
        net_delete(net);
    }
}

TEST(test_partitions_that_did_not_move_do_not_wait)
{
    struct net *net = one_cut_off();
    struct node *node = net->peers[0].node;
    unsigned settled = 0, waiting = 0;

    weigh(net, 1000);
    net_run(net, 20000);
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        if (place_owns(node->place, p, node->self))
            *(node_owed_is_settled(node, p) ? &settled : &waiting) += 1;
    assert_true(settled > 0);
    assert_true(waiting > 0);
    net_delete(net);
}
