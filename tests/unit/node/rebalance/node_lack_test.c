/* node_lack_test.c: what is missing of one partition costs no other one its vote. */
#include "gc_net.h"

/* A key of another partition than `key`. */
static const char *elsewhere(struct net *net, const char *key)
{
    static char other[16];

    for (unsigned i = 0; i == 0 || gc_partition(net, other) == gc_partition(net, key); i++)
        (void)snprintf(other, sizeof(other), "other%u", i);
    return other;
}

TEST(test_D17_other_partitions_are_read_on)
{
    struct net *net = net_formed(3, 3);
    const char *other = elsewhere(net, "k");
    struct op lacking = net_op(OP_GET, "k", NULL), whole = net_op(OP_GET, other, NULL);

    lacking.consistency = whole.consistency = CONSISTENCY_QUORUM;
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, other, "v")->status, STATUS_OK);
    net_run(net, 100);
    net_kill(net, 2);
    net_run(net, 3000);
    node_lack(net->peers[1].node, gc_partition(net, "k"));
    assert_int_equal(net_do(net, 0, &whole)->status, STATUS_OK);
    assert_true(net_do(net, 0, &lacking)->status != STATUS_OK); /* one sound copy of three */
    assert_false(net->peers[1].node->is_recovering);
    net_boot(net, 2);
    net_run(net, 8000);
    assert_false(net->peers[1].node->is_lacking);
    assert_int_equal(net_do(net, 0, &lacking)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_lost_store_lacks_all)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[1].node;

    node_lack_all(node);
    for (uint32_t p = 0; p < place_partition_count(node->place); p++)
        assert_true(node_lacks(node, p));
    node_move_wake(node);
    net_run(net, 8000);
    assert_false(node->is_lacking);
    assert_false(node->is_recovering);
    assert_int_equal(net->traces[TRACE_RECOVERED], 1);
    net_delete(net);
}

static void make_strong(struct net *net, unsigned index)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("locks"),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    assert_int_equal(net_do(net, index, &op)->status, STATUS_OK);
    net_run(net, 100);
}

/* The layout all have; fails if they do not. */
static uint64_t layout_of(struct net *net)
{
    uint64_t layout = place_layout(net->peers[0].node->place);

    for (unsigned i = 1; i < net->count; i++)
        assert_true(place_layout(net->peers[i].node->place) == layout);
    return layout;
}

static uint32_t life_of(struct net *net, unsigned viewer, unsigned subject)
{
    return place_find(net->peers[viewer].node->place, net->peers[subject].node->self)->life;
}

/* The peer starts with an empty disk. */
static void lose_store(struct net *net, unsigned index)
{
    struct net_peer *peer = &net->peers[index];

    net_kill(net, index);
    store_memory_delete(peer->memory);
    peer->memory = store_memory_new(64u << 20);
    net_boot(net, index);
}

/* A recovering peer purges every partition in which a write has arrived before its GC epoch. */
TEST(test_a_purge_does_not_restart_a_recovery)
{
    struct net *net = net_formed(3, 3);
    uint32_t life;

    make_strong(net, 0);
    net_kill(net, 2);
    life = life_of(net, 0, 1);
    for (unsigned i = 0; i < 3; i++) {
        node_lack(net->peers[1].node, 7);
        node_move_wake(net->peers[1].node);
        net_run(net, 500);
        assert_int_equal(life_of(net, 0, 1), life + 1);
    }
    net_delete(net);
}

TEST(test_other_peers_know_at_once_that_a_peer_is_recovering)
{
    struct net *net = net_formed(3, 3);

    net_fill(net, 3, 10);
    lose_store(net, 2);
    net_run(net, 50);
    assert_true(node_available_lacks(net->peers[0].node, net->peers[2].node->self, 0));
    net_delete(net);
}

TEST(test_settings_can_change_while_a_peer_recovers)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[2].node;
    struct op op = {.kind = OP_SPACE_PUT, .space.is_patch = true};

    net_fill(net, 3, 10);
    for (unsigned run = 0; run < 2 * 3; run++) {
        char name[] = {(char)('a' + run), 0};

        node_lack_all(node);
        op.ns = slice_text(name);
        op.space.settings = (struct space_settings){
            .set = SPACE_CONFLICT, .conflict = run % 2 ? CONFLICT_STRONG : CONFLICT_LWW};
        op.space.changes = SPACE_CONFLICT;
        assert_int_equal(net_do(net, run / 2, &op)->status, STATUS_OK);
    }
    net_delete(net);
}

static const struct label *lost_rows(struct net *net)
{
    net_run(net, 8000);
    return &net_do(net, 0, &(struct op){.kind = OP_CLUSTER})->cluster.lost_rows;
}

TEST(test_the_loss_of_an_only_replica_is_reported_until_a_restart)
{
    for (uint8_t replicas = 1; replicas <= 2; replicas++) {
        struct net *net = net_formed(3, replicas);

        assert_int_equal(lost_rows(net)->size, 0);
        lose_store(net, 1);
        assert_int_equal(lost_rows(net)->size > 0, replicas == 1);
        assert_int_equal(net->traces[TRACE_ROWS_LOST], replicas == 1);
        net_kill(net, 1);
        net_boot(net, 1);
        assert_int_equal(lost_rows(net)->size, 0);
        net_delete(net);
    }
}

TEST(test_the_loss_of_most_replicas_is_reported)
{
    struct net *net = net_formed(3, 3);

    lose_store(net, 1);
    assert_int_equal(lost_rows(net)->size, 0);
    lose_store(net, 1);
    lose_store(net, 2);
    for (unsigned ms = 0; ms < NET_FOREVER && !net->peers[2].node->is_lacking; ms++)
        net_run(net, 1);
    net_kill(net, 0); /* so that both recoveries last for a few reports */
    net_run(net, 5000);
    net_boot(net, 0);
    assert_true(lost_rows(net)->size > 0);
    net_delete(net);
}

TEST(test_the_loss_is_reported_while_other_partitions_wait_for_a_dead_peer)
{
    const struct op once = {.kind = OP_SPACE_PUT,
                            .ns = slice_text("once"),
                            .space.settings = {.set = SPACE_REPLICAS, .replicas = 1}};
    struct net *net;

    net_cell_max = 16; /* so that every peer has some partitions of each class */
    net = net_formed(3, 3);
    net_cell_max = 0;
    assert_int_equal(net_do(net, 0, &once)->status, STATUS_OK);
    net_run(net, 8000);
    net_kill(net, 2);
    lose_store(net, 1);
    assert_true(lost_rows(net)->size > 0);
    assert_true(net->peers[1].node->is_recovering);
    net_delete(net);
}

TEST(test_a_lost_store_is_another_life_where_something_is_strong)
{
    struct net *net = net_formed(3, 3);
    struct op leave = {.kind = OP_LEAVE};
    uint64_t known[5] = {layout_of(net)};

    make_strong(net, 0);
    for (unsigned i = 1; i < 4; i++) {
        known[i] = layout_of(net);
        for (unsigned k = 0; k < i; k++)
            assert_true(known[i] != known[k]);
        lose_store(net, 1);
        net_run(net, 8000);
        assert_false(net->peers[1].node->is_lacking);
        for (unsigned viewer = 0; viewer < 3; viewer++)
            assert_int_equal(life_of(net, viewer, 1), i);
        assert_int_equal(life_of(net, 1, 0), 0);
    }
    assert_int_equal(net_do(net, 1, &leave)->status, STATUS_OK);
    net_run(net, 8000);
    assert_int_equal(net->peers[1].stops, 1);
    assert_int_equal(life_of(net, 0, 1), 3); /* and stays with its place */
    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 12000);
    assert_int_equal(net_place(net, 0, 1), PLACE_ACTIVE);
    assert_int_equal(life_of(net, 0, 1), 4); /* what it held went with it */
    net_delete(net);
}

/* Puts a record on the lists of all but the second peer, which wrote it and has forgotten it. */
static void remember(struct net *net, const struct place_record *record)
{
    for (unsigned i = 0; i < 3; i += 2) {
        assert_int_equal(place_merge(net->peers[i].node->place, record), STATUS_OK);
        node_lists_digest(net->peers[i].node);
    }
}

TEST(test_a_record_that_the_disk_lost_takes_no_life_back)
{
    struct net *net = net_formed(3, 3);
    struct place_record lost;

    make_strong(net, 0);
    lose_store(net, 1);
    net_run(net, 8000);
    lost = *place_find(net->peers[1].node->place, net->peers[1].node->self);
    assert_int_equal(lost.life, 1);
    lost.life = 0;
    lost.stamp += crdt_stamp_of(3600000);
    remember(net, &lost);
    net_run(net, 8000);
    (void)layout_of(net);
    assert_int_equal(life_of(net, 0, 1), 1);
    net_delete(net);
}

/* A change of place that our disk lost had the next stamp above the latest that was known. */
TEST(test_a_new_life_gives_no_stamp_again)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[1].node;
    struct place_record ahead = *place_find(node->place, node->self), lost;

    make_strong(net, 0);
    ahead.stamp += crdt_stamp_of(3600000);
    remember(net, &ahead);
    assert_int_equal(place_merge(node->place, &ahead), STATUS_OK);
    node_lists_digest(node);
    lost = ahead;
    lost.stamp++;
    lost.weight++;
    remember(net, &lost);
    node->is_life_due = true;
    node_move_wake(node);
    net_run(net, 8000);
    (void)layout_of(net);
    assert_int_equal(life_of(net, 0, 1), 1);
    net_delete(net);
}

/* It counts in the target set: what it promised there is lost as well. */
TEST(test_a_joiner_that_loses_its_store_begins_another_life)
{
    static const char *const seeds[] = {"", "0"};
    struct net *net = net_new(2, 1, seeds);

    net_opened(net, 0);
    net_run(net, 3000);
    make_strong(net, 0);
    net_fill(net, 1, 30);
    net->peers[1].is_held = true; /* it cannot store what it pulls */
    net_opened(net, 1);
    net_run(net, 3000);
    assert_int_equal(net_place(net, 0, 1), PLACE_JOINING);
    assert_int_equal(life_of(net, 0, 1), 0);
    lose_store(net, 1);
    net_run(net, 3000);
    assert_int_equal(net_place(net, 0, 1), PLACE_JOINING);
    assert_int_equal(life_of(net, 0, 1), 1);
    net->peers[1].is_held = false;
    net_run(net, 8000);
    assert_int_equal(net_place(net, 0, 1), PLACE_ACTIVE);
    assert_int_equal(life_of(net, 0, 1), 1);
    net_delete(net);
}

/* Whatever it has pulled, a peer counts only when its disk knows of its new life. */
TEST(test_nobody_counts_before_its_new_life_is_on_disk)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[1].node;
    uint32_t partition = gc_partition(net, "k");

    make_strong(net, 0);
    net->peers[1].is_held = true;
    node_lack(node, partition);
    node_move_wake(node);
    net_run(net, 8000);
    assert_int_equal(life_of(net, 0, 1), 1);
    assert_true(node_lacks(node, partition));
    net->peers[1].is_held = false;
    net_run(net, 3000);
    assert_false(node->is_lacking);
    assert_int_equal(life_of(net, 0, 1), 1);
    net_delete(net);
}

/* Without anything strong the layout is as ever. What was lost is told when there is, also after a
 * start in between. */
TEST(test_a_loss_is_told_when_it_matters)
{
    struct net *net = net_formed(3, 3);
    uint64_t layout = layout_of(net);

    lose_store(net, 1);
    net_run(net, 8000);
    assert_false(net->peers[1].node->is_lacking);
    node_lack(net->peers[2].node, 0);
    node_move_wake(net->peers[2].node);
    net_run(net, 8000);
    assert_false(net->peers[2].node->is_lacking);
    assert_true(layout_of(net) == layout);
    for (unsigned i = 1; i < 3; i++) {
        net_kill(net, i);
        net_boot(net, i);
        net_run(net, 3000);
    }
    assert_true(layout_of(net) == layout);
    make_strong(net, 0);
    net_run(net, 1000);
    (void)layout_of(net);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(life_of(net, 0, i), i > 0);
    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 3000);
    assert_int_equal(life_of(net, 0, 1), 1); /* told once */
    net_delete(net);
}
