/* node_move_test.c: coming and going: who counts when, and that nothing is left behind. */
#include "net.h"
#include "room.h"

TEST(test_a_joiner_counts_only_after_it_has_pulled)
{
    static const char *const seeds[] = {"", "0"};
    struct net *net = net_new(2, 3, seeds);

    net_opened(net, 0);
    net_run(net, 3000);
    net_fill(net, 1, 40);
    net->peers[1].is_held = true; /* it pulls, and cannot store what it pulled */
    net_opened(net, 1);
    net_run(net, 8000);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_JOINING);
    net->peers[1].is_held = false;
    net_run(net, 8000);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_ACTIVE);
    assert_int_equal(net->peers[1].node->keys, 40);
    net_delete(net);
}

TEST(test_B9_a_leaver_hands_over_before_it_stops)
{
    struct net *net = net_formed(3, 1);
    struct op leave = {.kind = OP_LEAVE};
    char key[16];

    net_fill(net, 3, 30);
    assert_true(net->peers[2].node->keys > 0);
    assert_int_equal(net_do(net, 2, &leave)->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(net->traces[TRACE_HANDED_OVER], 1);
    assert_int_equal(net->peers[2].stops, 1);
    assert_int_equal(node_deadline(net->peers[2].node), INSTANT_NEVER);
    net_kill(net, 2);
    net_run(net, 3000);
    assert_int_equal(node_member_rank(net->peers[0].node, &net->peers[2].identity.id), RANK_LEFT);
    for (unsigned i = 0; i < 30; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_value(net, i % 2, key)->status, STATUS_OK);
    }
    net_delete(net);
}

TEST(test_a_leaver_waits_for_an_heir_that_cannot_store)
{
    struct net *net = net_formed(2, 1);
    struct op leave = {.kind = OP_LEAVE};

    net_fill(net, 1, 30);
    net->peers[0].is_held = true;
    (void)net_ask(net, 1, &leave);
    net_run(net, 10000);
    assert_int_equal(node_place_state(net->peers[1].node), PLACE_LEAVING);
    assert_int_equal(net->peers[1].stops, 0);
    net->peers[0].is_held = false;
    net_run(net, 10000);
    assert_int_equal(net->peers[1].stops, 1);
    assert_int_equal(net->peers[0].node->keys, 30);
    net_delete(net);
}

/* All three are told to leave before any knows of another. */
TEST(test_the_last_peer_stays)
{
    struct net *net = net_formed(3, 1);
    struct op leave = {.kind = OP_LEAVE};
    unsigned last = 3;
    char key[16];

    net_fill(net, 3, 30);
    for (unsigned i = 0; i < 3; i++)
        (void)net_ask(net, i, &leave);
    net_run(net, NET_FOREVER);
    for (unsigned i = 0; i < 3; i++)
        if (!net->peers[i].stops)
            last = i;
    assert_int_equal(net->peers[0].stops + net->peers[1].stops + net->peers[2].stops, 2);
    assert_int_equal(net->traces[TRACE_LEAVE_REFUSED], 1);
    assert_int_equal(net_do(net, last, &leave)->status, STATUS_CONFLICT);
    for (unsigned i = 0; i < 30; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_value(net, last, key)->status, STATUS_OK);
    }
    net_delete(net);
}

TEST(test_D11_a_peer_in_recovery_does_not_vote)
{
    struct net *net = net_formed(3, 3);
    struct op one = net_op(OP_GET, "k", NULL);

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_run(net, 100);
    node_lack_all(net->peers[1].node); /* as after a torn log */
    node_move_wake(net->peers[1].node);
    net->peers[1].is_cold = false;
    net_kill(net, 2);
    net_run(net, 1000); /* one other copy is not enough to be compared with */
    one.consistency = CONSISTENCY_QUORUM;
    assert_true(net_do(net, 0, &one)->status != STATUS_OK); /* one sound copy of three */
    net_boot(net, 2);
    net_run(net, 8000);
    assert_false(net->peers[1].node->is_recovering);
    assert_true(net->traces[TRACE_RECOVERED] > 0);
    assert_int_equal(net_do(net, 0, &one)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_D3_a_peer_that_was_away_is_brought_up_to_date)
{
    struct net *net = net_formed(3, 3);
    struct op gone = net_op(OP_DELETE, "k1", NULL), near = net_op(OP_GET, "k2", NULL);
    uint32_t rows;

    assert_int_equal(net_put(net, 0, "k1", "v")->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "k2", "v")->status, STATUS_OK);
    net_run(net, 100);
    net_kill(net, 2);
    net_run(net, 10000);
    assert_int_equal(net_put(net, 0, "k2", "newer")->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &gone)->status, STATUS_OK);
    net_boot(net, 2);
    net_run(net, 10000);
    for (uint32_t p = 0; p < 8; p++) {
        struct hash16 a = node_fingerprint(net->peers[0].node, p, &rows);
        struct hash16 b = node_fingerprint(net->peers[2].node, p, &rows);

        assert_memory_equal(&a, &b, sizeof(a));
    }
    assert_true(net->traces[TRACE_SYNC_REPAIRED] > 0);
    near.consistency = CONSISTENCY_ONE;
    assert_string_equal(net_do(net, 2, &near)->bodies[0], "newer"); /* its own copy */
    net_kill(net, 0);
    assert_string_equal(net_value(net, 2, "k2")->bodies[0], "newer");
    assert_int_equal(net_value(net, 2, "k1")->status, STATUS_MISSING);
    net_delete(net);
}

/* Hands a PUT_OBJ to a node, and tells whether it begins to store it. */
static bool stores(struct net *net, struct node *node, uint64_t from, const struct message *put)
{
    struct frame frame = {.request = 77};
    bool is_written = false;

    node->fx = &net->fx; /* as within a step */
    node_replica_asked(node, from, &frame, put);
    node_settle(node);
    for (uint32_t i = 0; i < net->fx.count; i++)
        is_written |= net->fx.items[i].kind == EFFECT_WRITE;
    effects_reset(&net->fx);
    return is_written;
}

TEST(test_K7_a_write_counted_under_another_layout_is_refused)
{
    struct net *net = net_formed(2, 3);
    struct node *node = net->peers[1].node;
    uint64_t from = id_prefix(node_self(net->peers[0].node));
    struct crdt_object *object = calloc(1, sizeof(*object));
    struct crdt_value value = {.kind = CRDT_VALUE};
    uint8_t room[256];
    struct writer out = writer_over(room, sizeof(room));
    struct message put = {.kind = MESSAGE_PUT_OBJ,
                          .put_obj = {.ns = slice_text("n"), .key = slice_text("k")}};

    assert_int_equal(crdt_object_write(object, NULL, 5, 10, &value), STATUS_OK);
    assert_int_equal(crdt_object_encode(object, &out), STATUS_OK);
    put.put_obj.object = writer_done(&out);
    put.put_obj.layout = node_layout(node) ^ 1;
    assert_false(stores(net, node, from, &put));
    assert_int_equal(pool_used(&node->tasks), 0);
    put.put_obj.layout = node_layout(node);
    assert_true(stores(net, node, from, &put));
    free(object);
    net_delete(net);
}
