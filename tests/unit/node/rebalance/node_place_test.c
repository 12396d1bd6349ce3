/* node_place_test.c: a peer's own record on the placement list: who may change it, from what to
 * what, and who is told. */
#include "net.h"
#include "room.h"

static struct place_record own_record(struct net *net, unsigned peer)
{
    struct node *node = net->peers[peer].node;

    return *place_find(node->place, node->self);
}

/* Lets a peer hear a record of itself, as it comes from another in a comparison of tables. */
static void tell(struct net *net, unsigned peer, const struct place_record *record)
{
    struct node *node = net->peers[peer].node;
    uint8_t room[PLACE_RECORD_SIZE_MAX];
    struct writer out = writer_over(room, sizeof(room));

    assert_int_equal(wire_place_encode(record, &out), STATUS_OK);
    node->fx = &net->fx;
    node_place_received(node, writer_done(&out));
    effects_reset(&net->fx);
    node->fx = NULL;
}

TEST(test_a_joiner_that_leaves_never_counts)
{
    static const char *const seeds[] = {"", "0"};
    struct net *net = net_new(2, 1, seeds);
    struct op leave = {.kind = OP_LEAVE};
    char key[16];

    net_opened(net, 0);
    net_run(net, 3000);
    net_fill(net, 1, 30);
    net->peers[1].is_held = true; /* it pulls, and cannot store what it pulled */
    net_opened(net, 1);
    net_run(net, 5000);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_JOINING);
    (void)net_ask(net, 1, &leave);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_OUT);
    assert_int_equal(net->reply.status, STATUS_OK);
    for (unsigned i = 0; i < 30; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_value(net, 0, key)->status, STATUS_OK);
    }
    net_run(net, 3000);
    assert_int_equal(net->peers[1].stops, 1);
    net_delete(net);
}

/* One line for each state a peer comes to, whatever else changes in its record meanwhile. */
TEST(test_each_state_of_a_peer_is_said_once)
{
    struct net *net = net_formed(2, 1);

    /* Each of the two: peer-0 is active, peer-1 joins, peer-1 is active. */
    assert_int_equal(net->traces[TRACE_PLACE_CHANGED], 2 * 3);
    assert_in_range(net->traces[TRACE_LAYOUT_CHANGED], 2 * 3 + 1, 100);
    net_delete(net);
}

TEST(test_a_leaver_answers_before_it_hands_over)
{
    struct net *net = net_formed(2, 1);
    struct op leave = {.kind = OP_LEAVE};
    char key[8];

    for (unsigned i = 0; i < 8; i++) { /* some of them are peer 1's to hand over */
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_put(net, 0, key, "v")->status, STATUS_OK);
    }
    net->peers[0].is_held = true;
    for (unsigned i = 0; i < 2; i++) { /* asked again it goes on */
        ticket asked = net_ask(net, 1, &leave);

        assert_int_equal(net->reply.ticket, asked);
        assert_int_equal(net->reply.status, STATUS_OK);
        net_run(net, 500);
        assert_int_equal(node_place_state(net->peers[1].node), PLACE_LEAVING);
    }
    net->peers[0].is_held = false;
    net_run(net, 5000);
    assert_int_equal(net->peers[1].stops, 1);
    net_delete(net);
}

TEST(test_a_peer_that_is_out_stays_out_when_asked_again)
{
    struct net *net = net_formed(2, 1);
    struct op leave = {.kind = OP_LEAVE};

    assert_int_equal(net_do(net, 1, &leave)->status, STATUS_OK);
    for (unsigned i = 0; i < 100 && node_place_state(net->peers[1].node) != PLACE_OUT; i++)
        net_run(net, 20);
    assert_int_equal(net->peers[1].stops, 0);
    (void)net_ask(net, 1, &leave);
    assert_int_equal(net->reply.status, STATUS_OK);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_OUT);
    net_run(net, 3000);
    assert_int_equal(net->peers[1].stops, 1);
    net_delete(net);
}

TEST(test_K7_a_record_from_a_clock_far_ahead_is_replaced)
{
    struct net *net = net_formed(2, 1);
    struct op leave = {.kind = OP_LEAVE};
    struct place_record record = own_record(net, 1);

    record.stamp = crdt_stamp_of(NET_WALL_MS + 100ull * 365 * 86400 * 1000); /* a hundred years */
    record.by = net->peers[0].node->self;
    tell(net, 1, &record);
    assert_int_equal(net_do(net, 1, &leave)->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(net->peers[1].stops, 1);
    record.stamp = UINT64_MAX; /* nothing could follow that */
    tell(net, 0, &record);
    assert_true(place_find(net->peers[0].node->place, id_prefix(&record.id))->stamp != UINT64_MAX);
    net_delete(net);
}

TEST(test_a_peer_that_forgot_its_leaving_joins_again)
{
    struct net *net = net_formed(2, 1);
    struct place_record record = own_record(net, 1);

    record.state = PLACE_OUT; /* the crash came before this was on its disk */
    record.stamp += 1u << 20;
    tell(net, 1, &record);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_JOINING);
    net_run(net, 8000);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_ACTIVE);
    net_delete(net);
}

TEST(test_another_weight_does_not_move_base_at_once)
{
    struct net *net = net_formed(2, 1);
    char key[16];

    net_fill(net, 1, 40);
    net_run(net, 2000); /* the lists are on disk */
    net_kill(net, 1);
    net_make(net, 1);
    net->peers[1].node->config.weight = 16384;
    net->peers[1].is_held = true; /* nothing is pulled meanwhile */
    net_opened(net, 1);
    net_run(net, 3000);
    for (unsigned i = 0; i < 40; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_value(net, 0, key)->status, STATUS_OK);
    }
    net_delete(net);
}

TEST(test_D11_a_peer_whose_store_was_lost_does_not_vote)
{
    struct net *net = net_formed(3, 3);
    struct net_peer *peer = &net->peers[1];

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_run(net, 2000);
    net_kill(net, 1);
    store_memory_delete(peer->memory);
    peer->memory = store_memory_new(64u << 20);
    peer->boots = 0; /* the counter was in the store: it begins as it did at first */
    peer->is_held = true;
    net_boot(net, 1);
    net_run(net, 1000);
    assert_int_equal(node_place_state(peer->node), PLACE_ACTIVE);
    assert_true(node_is_recovering(peer->node));
    peer->is_held = false;
    net_run(net, 8000);
    assert_false(node_is_recovering(peer->node));
    assert_int_equal(peer->node->keys, 1);
    net_delete(net);
}

/* Records come one by one. With only its own on the list a peer would be the one owner there is. */
TEST(test_D11_a_peer_whose_store_was_lost_waits_for_the_whole_list)
{
    struct net *net = net_formed(3, 3);
    struct net_peer *peer = &net->peers[1];
    struct place_record own = own_record(net, 1);
    struct op get = net_op(OP_GET, "k", NULL);

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_kill(net, 1);
    store_memory_delete(peer->memory);
    peer->memory = store_memory_new(64u << 20);
    net_boot(net, 1);
    while (!peer->node->is_founded)
        net_run(net, 1);
    tell(net, 1, &own);
    assert_int_equal(place_count(peer->node->place), 1);
    (void)net_ask(net, 1, &get);
    assert_int_equal(net->reply.status, STATUS_NOT_READY);
    assert_true(node_is_recovering(peer->node));
    net_run(net, 8000);
    assert_false(node_is_recovering(peer->node));
    assert_int_equal(net_do(net, 1, &get)->status, STATUS_OK);
    net_delete(net);
}
