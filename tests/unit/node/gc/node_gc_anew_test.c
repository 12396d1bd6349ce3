/* node_gc_anew_test.c: most owners are given up by hand, the rest collects, and they return. */
#include "gc_net.h"

static void forget(struct net *net, unsigned by, unsigned whom, bool is_forced, enum status status)
{
    struct op op = {.kind = OP_FORGET, .forget.is_forced = is_forced};

    op.forget.id = slice_of(net->peers[whom].identity.id.bytes, NODE_ID_SIZE);
    assert_int_equal(net_do(net, by, &op)->status, status);
}

/* Peer 0 is alone, and was told to forget both others. */
static struct net *alone(void)
{
    struct net *net = gc_formed(3);

    gc_deleted(net, 1);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 6000);
    assert_int_equal(gc_left(net, 0), 0); /* numbers are above 0 */
    assert_int_equal(net_put(net, 0, "deleted", "old")->status, STATUS_OK);
    net_run(net, 100);
    net->peers[0].is_held = true; /* it never comes to the disk of peer 0 */
    assert_int_equal(net_put(net, 1, "theirs", "kept")->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net->peers[0].is_held = false;
    net_boot(net, 0);
    net_run(net, 2000);
    gc_on(net, 0);
    for (unsigned i = 1; i < 3; i++)
        while (node_member_rank(net->peers[0].node, &net->peers[i].identity.id) != RANK_DEAD)
            net_run(net, 100);
    forget(net, 0, 1, false, STATUS_UNREACHABLE); /* it may be peer 0 who is cut off */
    forget(net, 0, 0, false, STATUS_CONFLICT);
    forget(net, 0, 1, true, STATUS_OK);
    forget(net, 0, 2, true, STATUS_OK);
    net_run(net, 15000);
    assert_int_equal(place_find(net->peers[0].node->place, gc_id(net, 1))->state, PLACE_OUT);
    return net;
}

TEST(test_D1_who_returns_brings_what_only_it_held)
{
    struct net *net = alone();

    assert_int_equal(net_value(net, 0, "theirs")->status, STATUS_MISSING);
    gc_delete(net, 0, "deleted");
    for (unsigned i = 0; i < 20; i++) { /* of a time in which the others had no say */
        assert_int_equal(net_put(net, 0, "new", "v")->status, STATUS_OK);
        gc_delete(net, 0, "new");
        net_run(net, 3000);
    }
    assert_int_equal(gc_left(net, 0), 1); /* of "deleted": somebody may still have it */
    net_boot(net, 1);
    net_boot(net, 2);
    net_run(net, 60000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(node_place_state(net->peers[i].node), PLACE_ACTIVE);
        assert_string_equal(net_value(net, i, "theirs")->bodies[0], "kept");
        assert_int_equal(net_value(net, i, "deleted")->status, STATUS_MISSING);
    }
    net_delete(net);
}

/* A GC round may begin before the peer has evaluated its layout. */
TEST(test_D4_tombstones_are_kept_for_forgotten_peers_from_the_start)
{
    struct net *net = alone();
    uint64_t kept_ms = node_gc_kept_ms(net->peers[0].node, 0);

    assert_true(kept_ms > 0);
    net_kill(net, 0);
    net_boot(net, 0);
    while (net->peers[0].node->phase != NODE_OPEN)
        net_run(net, 1);
    assert_int_equal(node_gc_kept_ms(net->peers[0].node, 0), kept_ms);
    net_delete(net);
}

TEST(test_D4_a_joining_peer_learns_which_empty_partitions_were_lost)
{
    static const char *const seeds[NET_PEERS] = {"", "0", "0"};
    struct net *net = net_new(3, 1, seeds);
    unsigned moved = 0;

    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net_boot(net, 0);
    net_boot(net, 1);
    net_run(net, 20000);
    net_kill(net, 1);
    net_run(net, 30000);
    forget(net, 0, 1, true, STATUS_OK);
    net_run(net, 15000);
    net_boot(net, 2);
    net_run(net, 30000);
    for (uint32_t p = 0; p < place_partition_count(net->peers[0].node->place); p++) {
        uint64_t kept_ms = node_gc_kept_ms(net->peers[0].node, p);

        if (!place_owns(net->peers[2].node->place, p, gc_id(net, 2)))
            continue;
        assert_int_equal(node_gc_kept_ms(net->peers[2].node, p), kept_ms);
        moved += kept_ms > 0;
    }
    assert_true(moved > 0);
    net_delete(net);
}

TEST(test_D4_a_peer_that_loses_its_disk_learns_which_empty_partitions_were_lost)
{
    struct net *net = net_formed(4, 2);
    unsigned lost = 0;

    for (unsigned i = 2; i < 4; i++)
        net_kill(net, i);
    net_run(net, 30000);
    for (unsigned i = 2; i < 4; i++)
        forget(net, 0, i, true, STATUS_OK);
    net_run(net, 15000);
    net_kill(net, 1);
    store_memory_delete(net->peers[1].memory);
    net->peers[1].memory = store_memory_new(64u << 20);
    net_boot(net, 1);
    net_run(net, 30000);
    for (uint32_t p = 0; p < place_partition_count(net->peers[0].node->place); p++) {
        uint64_t kept_ms = node_gc_kept_ms(net->peers[0].node, p);

        assert_int_equal(node_gc_kept_ms(net->peers[1].node, p), kept_ms);
        lost += kept_ms > 0;
    }
    assert_true(lost > 0);
    net_delete(net);
}

/* Returns three peers with one replica and 20 keys. Peer 2 is dead. */
static struct net *only_owner_dead(void)
{
    struct net *net = net_formed(3, 1);

    net_fill(net, 3, 20);
    net_kill(net, 2);
    while (node_member_rank(net->peers[0].node, &net->peers[2].identity.id) != RANK_DEAD)
        net_run(net, 100);
    return net;
}

/* Runs GC rounds in most partitions, starts peer 2, and returns how many of the keys exist. */
static unsigned only_owner_returns(struct net *net)
{
    unsigned found = 0;
    char key[16];

    for (unsigned i = 0; i < 2; i++)
        gc_on(net, i);
    for (unsigned i = 0; i < 200; i++) {
        (void)snprintf(key, sizeof(key), "other%u", i);
        assert_int_equal(net_put(net, 0, key, "v")->status, STATUS_OK);
        gc_delete(net, 0, key);
    }
    net_run(net, 15000);
    net_boot(net, 2);
    net_run(net, 60000);
    for (unsigned i = 0; i < 20; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        found += net_value(net, 0, key)->status == STATUS_OK;
    }
    net_delete(net);
    return found;
}

TEST(test_D1_the_only_owner_brings_its_keys_back)
{
    struct net *net = only_owner_dead();

    forget(net, 0, 2, true, STATUS_OK);
    net_run(net, 15000);
    assert_int_equal(only_owner_returns(net), 20);
}

TEST(test_D1_the_only_owner_is_awaited_after_a_full_disk_and_a_restart)
{
    struct net *net = only_owner_dead();

    net->peers[1].full_until = UINT_MAX;
    forget(net, 0, 2, true, STATUS_OK);
    net_run(net, 5000);
    net->peers[1].full_until = 0;
    net_run(net, 15000);
    net_kill(net, 1);
    net_boot(net, 1);
    net_run(net, 15000);
    assert_int_equal(only_owner_returns(net), 20);
}

TEST(test_D1_the_only_owner_is_awaited_by_a_new_owner_that_loses_its_disk)
{
    struct net *net = only_owner_dead();
    unsigned wiped = 0;
    char key[16];

    for (unsigned i = 0; i < 20; i++) {
        struct node *node = net->peers[0].node;
        struct op op;

        (void)snprintf(key, sizeof(key), "k%u", i);
        op = net_op(OP_GET, key, NULL);
        wiped += place_owns(node->place, node_partition_of(node, op.ns, op.key), gc_id(net, 1));
    }
    forget(net, 0, 2, true, STATUS_OK);
    net_run(net, 15000);
    net_kill(net, 1);
    store_memory_delete(net->peers[1].memory);
    net->peers[1].memory = store_memory_new(64u << 20);
    net_boot(net, 1);
    net_run(net, 30000);
    assert_int_equal(only_owner_returns(net), 20 - wiped);
}

/* Gives peer 0 the placement record in which peer `by` has finished forgetting peer `whom`. */
static void receive_forgotten(struct net *net, unsigned by, unsigned whom)
{
    struct node *node = net->peers[0].node;
    struct place_record record = *place_find(node->place, gc_id(net, whom));
    uint8_t buffer[PLACE_RECORD_SIZE_MAX];
    struct writer out = writer_over(buffer, sizeof(buffer));

    record.state = PLACE_OUT;
    record.by = gc_id(net, by);
    record.stamp = node->clock.last + 1;
    assert_int_equal(wire_place_encode(&record, &out), STATUS_OK);
    node->fx = &net->fx;
    node_place_received(node, writer_done(&out));
    gc_flush(net, 0);
}

TEST(test_D1_a_peer_that_misses_the_forget_of_an_only_owner_waits_for_it)
{
    struct net *net = net_formed(3, 1);
    uint32_t p = 0;

    while (!place_owns(net->peers[0].node->place, p, gc_id(net, 0)))
        p++;
    net_kill(net, 2);
    receive_forgotten(net, 1, 2);
    net_run(net, 1000);
    assert_true(node_gc_kept_ms(net->peers[0].node, p) > 0);
    net_delete(net);
}

/* When a network split heals, two owners can go from ACTIVE straight to OUT. They may hold the only
 * copies of a write, so tombstones from before that moment must stay until they return. */
TEST(test_D1_tombstones_stay_when_two_owners_were_forgotten_elsewhere)
{
    struct net *net = gc_formed(5);

    gc_deleted(net, 20);
    net_run(net, 100);
    net_kill(net, 3);
    net_kill(net, 4);
    uint64_t before = gc_left(net, 0);

    assert_true(before > 0);
    receive_forgotten(net, 1, 3);
    receive_forgotten(net, 1, 4);
    net_run(net, 15000);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 30000);
    assert_true(gc_left(net, 0) >= before);
    net_delete(net);
}

/* Only peer 2 knows of an epoch when it is forgotten: it has started a round while it was cut off,
 * or has voted for a peer that then crashed. The last run restarts it during its return. */
TEST(test_D4_a_forgotten_peer_is_outdated_in_spite_of_a_failed_round)
{
    for (unsigned run = 0; run < 3; run++) {
        struct net *net = gc_formed(3);
        const uint64_t owners[] = {gc_id(net, 0), gc_id(net, 1), gc_id(net, 2)};
        struct sync_ballot ballot =
            sync_ballot_promise(&(struct sync_ballot){0}, run == 0 ? 1 : 1000, owners, 3);
        struct node *node = net->peers[2].node;

        assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
        net_run(net, 100);
        net->cut[0][2] = net->cut[2][0] = net->cut[1][2] = net->cut[2][1] = true;
        ballot.confirmed = run == 0;
        node->fx = &net->fx;
        sync_ballot_set(node->sync, gc_partition(net, "k"), &ballot);
        node_gc_level_write(node, gc_partition(net, "k"));
        gc_flush(net, 2);
        net_run(net, 30000);
        net_kill(net, 2);
        forget(net, 0, 2, false, STATUS_OK);
        gc_delete(net, 0, "k");
        gc_on(net, 0);
        gc_on(net, 1);
        net_run(net, 30000);
        assert_int_equal(gc_left(net, 0), 0);
        memset(net->cut, 0, sizeof net->cut);
        net_boot(net, 2);
        net_run(net, 1500);
        if (run == 2) {
            assert_int_equal(node_place_state(net->peers[2].node), PLACE_OUT);
            net_kill(net, 2);
            net_boot(net, 2);
        }
        net_run(net, 60000);
        assert_int_equal(node_place_state(net->peers[2].node), PLACE_ACTIVE);
        assert_int_equal(net_value(net, 2, "k")->status, STATUS_MISSING);
        net_delete(net);
    }
}

TEST(test_D4_an_older_disk_does_not_take_past_removals_for_a_loss)
{
    struct net *net = gc_formed(5);

    net_kill(net, 3);
    net_kill(net, 4);
    node_outdated(net->peers[0].node, 0);
    receive_forgotten(net, 1, 3);
    receive_forgotten(net, 1, 4);
    assert_int_equal(net->peers[0].node->state.gc->unseen, 2);
    while (net->peers[0].node->state.gc->unseen > 0)
        net_run(net, 1);
    for (uint32_t p = 0; p < place_partition_count(net->peers[0].node->place); p++)
        assert_int_equal(sync_ballot(net->peers[0].node->sync, p)->begun, 0);
    net_delete(net);
}
