/* node_ownerless_test.c: the two sides of a network partition forget each other, and then meet. */
#include "gc_net.h"
#include "paxos/strong_net.h"

#define PEERS 4u
#define KEYS 20u

static void split(struct net *net)
{
    for (unsigned i = 0; i < PEERS; i++)
        for (unsigned j = 0; j < PEERS; j++)
            net->cut[i][j] = i % 2 != j % 2;
    net_run(net, 30000);
}

static void forget(struct net *net, unsigned by, unsigned peer)
{
    struct op op = {.kind = OP_FORGET, .forget.is_forced = true};

    op.forget.id = slice_of(net->peers[peer].identity.id.bytes, NODE_ID_SIZE);
    assert_int_equal(net_do(net, by, &op)->status, STATUS_OK);
}

static void forget_other_side(struct net *net, unsigned by)
{
    for (unsigned i = !by; i < PEERS; i += 2)
        forget(net, by, i);
}

static const char *key_of(unsigned side, unsigned number)
{
    static char key[16];

    (void)snprintf(key, sizeof(key), "side%u-%u", side, number);
    return key;
}

static void write_keys(struct net *net, unsigned side)
{
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(net_put(net, side, key_of(side, i), "v")->status, STATUS_OK);
}

/* Runs GC rounds on one side, so that the other side's rows appear to be outdated. */
static void collect(struct net *net, unsigned side)
{
    gc_on(net, side);
    gc_on(net, side + 2);
    for (unsigned round = 0; round < 3; round++) {
        for (unsigned i = KEYS; i < 5 * KEYS; i++) {
            assert_int_equal(net_put(net, side, key_of(side, i), "v")->status, STATUS_OK);
            gc_delete(net, side, key_of(side, i));
        }
        net_run(net, 10000);
        assert_int_equal(gc_left(net, side), 0);
    }
}

static uint64_t last_loss(struct net *net, unsigned peer)
{
    const struct history_policy *record =
        node_policy(net->peers[peer].node, slice_text(HISTORY_LOSS_RECORD));

    return record ? crdt_stamp_ms(record->lost) : 0;
}

static void heal(struct net *net)
{
    uint64_t healed_ms = net->peers[0].node->wall_ms;

    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 90000);
    for (unsigned i = 0; i < PEERS; i++) {
        assert_int_equal(node_place_state(net->peers[i].node), PLACE_ACTIVE);
        assert_true(last_loss(net, i) >= healed_ms);
    }
    assert_int_equal(net->traces[TRACE_OWNERLESS], 1);
}

TEST(test_D18_both_sides_keep_their_writes)
{
    for (unsigned collects = 0; collects < 2; collects++) {
        struct net *net = net_formed(PEERS, 2);

        split(net);
        forget_other_side(net, 0);
        forget_other_side(net, 1);
        net_run(net, 90000);
        write_keys(net, 0);
        write_keys(net, 1);
        collect(net, collects);
        heal(net);
        for (unsigned side = 0; side < 2; side++)
            for (unsigned i = 0; i < 5 * KEYS; i++)
                assert_int_equal(net_value(net, i % PEERS, key_of(side, i))->status,
                                 i < KEYS ? STATUS_OK : STATUS_MISSING);
        net_delete(net);
    }
}

static enum status strong_key(struct net *net, unsigned peer, enum op_kind kind, unsigned number)
{
    struct op op = strong_op(kind, kind == OP_PUT ? "v" : NULL);

    op.key = slice_text(key_of(0, number));
    return net_do(net, peer, &op)->status;
}

/* No peer has all keys. Each peer is the smaller side once, whatever its id. */
TEST(test_D18_the_larger_side_keeps_its_strong_keys)
{
    for (unsigned alone = 0; alone < PEERS; alone++) {
        struct net *net = strong_net_of(PEERS, 2);
        unsigned other = (alone + 1) % PEERS;

        for (unsigned i = 0; i < KEYS; i++)
            assert_int_equal(strong_key(net, other, OP_PUT, i), STATUS_OK);
        for (unsigned i = 0; i < PEERS; i++)
            net->cut[i][alone] = net->cut[alone][i] = i != alone;
        net_run(net, 30000);
        forget(net, other, alone);
        for (unsigned i = 1; i < PEERS; i++)
            forget(net, alone, (alone + i) % PEERS);
        net_run(net, 60000);
        for (unsigned i = KEYS; i < 2 * KEYS; i++)
            assert_int_equal(strong_key(net, other, OP_PUT, i), STATUS_OK);
        heal(net);
        for (unsigned i = 0; i < 2 * KEYS; i++)
            assert_int_equal(strong_key(net, i % PEERS, OP_GET, i), STATUS_OK);
        net_delete(net);
    }
}

/* Peers 0 to 2 are one side and peer 3 the other. Peer 4 joins the first, and peer 5 the second. */
TEST(test_D18_the_larger_side_keeps_its_strong_keys_although_the_sides_have_grown)
{
    static const char *const seeds[] = {"", "0", "0", "0", "0", "3"};

    for (unsigned grown = 1; grown <= 3; grown++) {
        struct net *net = net_new(6, 2, seeds);
        struct op strong = {.kind = OP_SPACE_PUT,
                            .ns = slice_text(LOCKS),
                            .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

        for (unsigned i = 0; i < PEERS; i++)
            net_opened(net, i);
        net_run(net, 30000);
        assert_int_equal(net_do(net, 0, &strong)->status, STATUS_OK);
        for (unsigned i = 0; i < 6; i++)
            for (unsigned j = 0; j < 6; j++)
                net->cut[i][j] = (i == 3 || i == 5) != (j == 3 || j == 5);
        net_run(net, 30000);
        forget(net, 0, 3);
        for (unsigned i = 0; i < 3; i++)
            forget(net, 3, i);
        for (unsigned i = 0; i < 2; i++)
            if (grown >> i & 1)
                net_opened(net, PEERS + i);
        net_run(net, 60000);
        assert_int_equal(net_place(net, 0, 4), grown & 1 ? PLACE_ACTIVE : 0);
        assert_int_equal(net_place(net, 3, 5), grown & 2 ? PLACE_ACTIVE : 0);
        for (unsigned i = 0; i < KEYS; i++)
            assert_int_equal(strong_key(net, 0, OP_PUT, i), STATUS_OK);
        heal(net);
        for (unsigned i = 0; i < KEYS; i++)
            assert_int_equal(strong_key(net, i % PEERS, OP_GET, i), STATUS_OK);
        net_delete(net);
    }
}

TEST(test_D18_peers_that_store_nothing_do_not_take_over)
{
    for (unsigned empty = 0; empty < 2; empty++) {
        struct net *net = net_formed(PEERS, 2);

        for (unsigned i = empty; i < PEERS; i += 2) {
            struct op op = {.kind = OP_WEIGHT};
            char name[16];

            (void)snprintf(name, sizeof(name), "peer-%u", i);
            op.weight.peer = slice_text(name);
            assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
            net_run(net, 30000);
        }
        write_keys(net, 0);
        split(net);
        forget_other_side(net, 0);
        forget_other_side(net, 1);
        net_run(net, 30000);
        heal(net);
        assert_int_equal(net_value(net, 0, key_of(0, 0))->status, STATUS_OK);
        net_delete(net);
    }
}

/* One side has not finished its removals, because its peers cannot reach each other. */
TEST(test_D18_a_peer_that_is_still_being_removed_takes_over)
{
    struct net *net = gc_formed(PEERS);

    split(net);
    forget_other_side(net, 0);
    net_run(net, 15000);
    write_keys(net, 0);
    net->cut[1][3] = net->cut[3][1] = true;
    forget_other_side(net, 1);
    net_run(net, 3000);
    assert_int_equal(net_place(net, 1, 0), PLACE_GONE);
    heal(net);
    for (unsigned i = 0; i < KEYS; i++)
        assert_int_equal(net_value(net, i % PEERS, key_of(0, i))->status, STATUS_OK);
    net_delete(net);
}

/* Peer 0 has received only a part of the placement list, in which nobody is an owner. */
TEST(test_an_incomplete_list_makes_no_owner)
{
    struct net *net = gc_formed(PEERS);
    struct node *node = net->peers[0].node;

    for (unsigned i = 1; i < PEERS; i++)
        net_kill(net, i);
    for (unsigned i = PEERS; i-- > 0;) {
        struct place_record record = *place_find(node->place, gc_id(net, i));
        uint8_t buffer[PLACE_RECORD_SIZE_MAX];
        struct writer out = writer_over(buffer, sizeof(buffer));

        record.state = PLACE_OUT;
        record.by = 1;
        record.stamp = node->clock.last + 1;
        assert_int_equal(wire_place_encode(&record, &out), STATUS_OK);
        node->fx = &net->fx;
        node_place_received(node, writer_done(&out));
        gc_flush(net, 0);
    }
    net_run(net, 60000);
    assert_int_equal(node_place_state(node), PLACE_OUT);
    assert_true(net_do(net, 0, &(struct op){.kind = OP_CLUSTER})->cluster.partitions_unavailable);
    net_delete(net);
}
