/* node_forget_test.c: who is dead for long is given up, by a majority and never too much at once;
 * its copies are made anew before anybody counts on them; it comes back as a newcomer. */
#include "net.h"
#include "room.h"

#define KEYS 40u
#define AFTER_MS 20000u

/* `count` peers that forget after AFTER_MS, with data, a while after their start. */
static struct net *forgetful(unsigned count, uint8_t replicas)
{
    static const char *const seeds[NET_PEERS] = {"", "0", "0", "0", "0"};
    struct net *net = net_new(count, replicas, seeds);
    char key[16];

    net->forget_after_ms = AFTER_MS;
    for (unsigned i = 0; i < count; i++) {
        net_kill(net, i); /* made anew with the setting */
        net_boot(net, i);
    }
    net_run(net, 3 * 8000);
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(node_place_state(net->peers[i].node), PLACE_ACTIVE);
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_put(net, i % count, key, "v")->status, STATUS_OK);
    }
    net_run(net, AFTER_MS);
    return net;
}

static void assert_keys(struct net *net, unsigned viewer)
{
    char key[16];

    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_string_equal(net_value(net, viewer, key)->bodies[0], "v");
    }
}

TEST(test_K12_the_dead_are_forgotten_and_replaced)
{
    struct net *net = forgetful(4, 3);
    uint64_t rows = 0;

    net_kill(net, 3);
    net_run(net, AFTER_MS - 2000);
    assert_int_equal(net_place(net, 0, 3), PLACE_ACTIVE); /* not a moment before */
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_place(net, i, 3), PLACE_OUT);
        rows += net->peers[i].node->keys;
    }
    assert_int_equal(net->traces[TRACE_FORGOTTEN], 1);
    assert_int_equal(rows, 3 * KEYS); /* three copies of each again */
    net_boot(net, 3);
    net_run(net, 30000);
    assert_int_equal(node_place_state(net->peers[3].node), PLACE_ACTIVE);
    rows = 0;
    for (unsigned i = 0; i < 4; i++)
        rows += net->peers[i].node->keys;
    assert_int_equal(rows, 3 * KEYS);
    assert_keys(net, 3);
    net_delete(net);
}

static uint64_t last_loss_ms(struct net *net, unsigned viewer)
{
    const struct history_policy *record =
        node_policy(net->peers[viewer].node, slice_text(HISTORY_LOSS_RECORD));

    return record ? crdt_stamp_ms(record->lost) : 0;
}

/* `backup --keep` relies on the record, through any peer and at any later time. */
TEST(test_a_peer_of_another_release_is_not_forgotten)
{
    struct net *net = forgetful(4, 3);
    struct address address = net_address(3);

    net_kill(net, 3);
    for (unsigned i = 0; i < 3; i++) {
        net->peers[i].node->fx = &net->fx;
        node_release_refuse(net->peers[i].node, &address);
    }
    net_run(net, 3 * AFTER_MS);
    assert_int_equal(net_place(net, 0, 3), PLACE_ACTIVE);
    net_delete(net);
}

TEST(test_a_loss_of_keys_is_remembered_by_all_peers)
{
    for (uint8_t replicas = 1; replicas <= 3; replicas += 2) {
        struct net *net = forgetful(4, replicas);
        struct op op = {.kind = OP_FORGET,
                        .forget.id = slice_of(net->peers[3].identity.id.bytes, NODE_ID_SIZE)};
        uint64_t lost_ms;

        net_kill(net, 3);
        net_run(net, 10000);
        net_kill(net, 2); /* it misses the announcement */
        assert_int_equal(last_loss_ms(net, 0), 0);
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        lost_ms = last_loss_ms(net, 0);
        assert_int_equal(lost_ms > 0, replicas == 1);
        net_run(net, 1000);
        net_kill(net, 0);
        net_kill(net, 1);
        for (unsigned i = 0; i < 3; i++)
            net_boot(net, i);
        net_run(net, 15000);
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(last_loss_ms(net, i), lost_ms);
        net_delete(net);
    }
}

static void forget_by_force(struct net *net, unsigned subject)
{
    struct op op = {.kind = OP_FORGET,
                    .forget = {.id = slice_of(net->peers[subject].identity.id.bytes, NODE_ID_SIZE),
                               .is_forced = true}};

    net_kill(net, subject);
    net_run(net, 10000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
}

static void set_clocks(struct net *net, uint64_t ahead_ms)
{
    for (unsigned i = 0; i < net->count; i++)
        net->wall_ahead_ms[i] = ahead_ms;
    net_run(net, 10000);
}

TEST(test_each_loss_is_recorded_although_the_clocks_go_back)
{
    const struct op once = {.kind = OP_SPACE_PUT,
                            .ns = slice_text("once"),
                            .space.settings = {.set = SPACE_REPLICAS, .replicas = 1}};
    struct net *net;
    uint64_t first_ms;

    net_cell_max = 16; /* so that every peer has some partitions of each class */
    net = net_formed(5, 5);
    net_cell_max = 0;
    set_clocks(net, 7200000);
    assert_int_equal(net_do(net, 0, &once)->status, STATUS_OK);
    set_clocks(net, 3600000);
    forget_by_force(net, 4);
    first_ms = last_loss_ms(net, 1);
    assert_true(first_ms > 0);
    set_clocks(net, 0);
    assert_int_equal(last_loss_ms(net, 1), first_ms);
    forget_by_force(net, 3);
    assert_true(last_loss_ms(net, 1) > first_ms);
    net_delete(net);
}

/* The removal waits for the peer that is down: with three peers, so that the remaining two can
 * compare their rows, and with four, so that the new owner can copy them. */
TEST(test_a_forgotten_peer_and_an_empty_store_are_a_loss)
{
    for (unsigned run = 0; run < 4; run++) {
        struct net *net = net_formed(3 + run % 2, 3);
        bool is_replaced = run >= 2; /* the removal finishes before the store is lost */

        net_fill(net, 3, 10);
        if (!is_replaced)
            net_kill(net, 1);
        forget_by_force(net, 2);
        net_run(net, 10000);
        assert_int_equal(last_loss_ms(net, 0), 0);
        if (is_replaced)
            net_kill(net, 1);
        store_memory_delete(net->peers[1].memory);
        net->peers[1].memory = store_memory_new(64u << 20);
        net_boot(net, 1);
        net_run(net, 15000);
        assert_false(net->peers[1].node->is_recovering);
        assert_int_equal(last_loss_ms(net, 0) > 0, !is_replaced);
        assert_int_equal(net->traces[TRACE_ROWS_LOST], !is_replaced);
        net_delete(net);
    }
}

TEST(test_forget_replies_when_its_record_is_stored)
{
    struct net *net = net_formed(2, 3);
    struct op op = {.kind = OP_FORGET,
                    .forget = {.id = slice_of(net->peers[1].identity.id.bytes, NODE_ID_SIZE),
                               .is_forced = true}};

    net_kill(net, 1);
    net_run(net, 30000);
    net->peers[0].commit = STATUS_NO_SPACE;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_NO_SPACE);
    net->peers[0].commit = STATUS_OK;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 100);
    assert_int_not_equal(net_place(net, 0, 1), PLACE_ACTIVE);
    net_delete(net);
}

TEST(test_K12_a_minority_forgets_nobody)
{
    struct net *net = forgetful(5, 2);

    for (unsigned i = 2; i < 5; i++)
        net_kill(net, i);
    net_run(net, 3 * AFTER_MS);
    for (unsigned i = 2; i < 5; i++)
        assert_int_equal(net_place(net, 0, i), PLACE_ACTIVE);
    assert_int_equal(net->traces[TRACE_FORGOTTEN], 0);
    net_boot(net, 2); /* a majority again, and its time begins now */
    net_run(net, AFTER_MS - 2000);
    assert_int_equal(net->traces[TRACE_FORGOTTEN], 0);
    net_delete(net);
}

TEST(test_K12_not_while_another_owner_is_dead)
{
    struct net *net = forgetful(5, 3);

    net_kill(net, 3);
    net_kill(net, 4);
    net_run(net, 3 * AFTER_MS); /* both own some partition: one sound owner would stay */
    assert_int_equal(net->traces[TRACE_FORGOTTEN], 0);
    assert_int_equal(net->peers[0].node->state.forget->wait, FORGET_OWNERS);
    net_boot(net, 3);
    net_run(net, 3 * AFTER_MS);
    assert_int_equal(net->traces[TRACE_FORGOTTEN], 1);
    assert_int_equal(net_place(net, 0, 4), PLACE_OUT);
    net_delete(net);
}

TEST(test_K12_not_below_as_many_hosts_as_replicas)
{
    struct net *net = forgetful(3, 3);

    net_kill(net, 2);
    net_run(net, 3 * AFTER_MS);
    assert_int_equal(net->traces[TRACE_FORGOTTEN], 0);
    assert_int_equal(net->peers[0].node->state.forget->wait, FORGET_HOSTS);
    net_delete(net);
}

TEST(test_K12_one_at_a_time)
{
    struct net *net = forgetful(5, 3);

    for (unsigned i = 0; i < 5; i++)
        net->peers[i].node->config.forget_every_ms = 3 * AFTER_MS;
    net_run(net, 2 * AFTER_MS); /* their starts are long ago */
    net_kill(net, 3);
    for (unsigned ms = 0; net->traces[TRACE_FORGOTTEN] == 0; ms++) {
        assert_true(ms < 2 * AFTER_MS);
        net_run(net, 1);
    }
    net_run(net, 10000);
    assert_int_equal(net_place(net, 0, 3), PLACE_OUT);
    net_kill(net, 4);
    net_run(net, 3 * AFTER_MS - 12000); /* it is dead for long enough */
    assert_int_equal(net_place(net, 0, 4), PLACE_ACTIVE);
    assert_int_equal(net->peers[0].node->state.forget->wait, FORGET_PACE);
    net_run(net, 12000);
    assert_int_equal(net->traces[TRACE_FORGOTTEN], 2);
    net_delete(net);
}

TEST(test_D1_nobody_moves_up_before_it_has_pulled)
{
    struct net *net = forgetful(4, 3);

    net_kill(net, 3);
    net_run(net, 8000);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_held = true; /* new owners pull, and cannot store */
    assert_int_equal(node_forget_now(net->peers[0].node, id_prefix(&net->peers[0].identity.id)),
                     STATUS_CONFLICT);
    net->peers[0].node->fx = &net->fx; /* as within a step */
    assert_int_equal(node_forget_now(net->peers[0].node, id_prefix(&net->peers[3].identity.id)),
                     STATUS_OK);
    effects_reset(&net->fx);
    net_run(net, 6000);
    assert_int_equal(net_place(net, 0, 3), PLACE_GONE);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_held = false;
    net_run(net, 15000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_place(net, i, 3), PLACE_OUT);
        assert_int_equal(net->peers[i].node->keys, KEYS);
    }
    assert_keys(net, 1);
    net_delete(net);
}

TEST(test_partitions_are_under_replicated_until_a_forgotten_peer_is_replaced)
{
    struct net *net = forgetful(4, 3);
    const struct op status = {.kind = OP_CLUSTER};

    net_kill(net, 3);
    for (unsigned ms = 0; ms < NET_FOREVER && net_place(net, 0, 3) != PLACE_GONE; ms++)
        net_run(net, 1);
    assert_true(net_do(net, 0, &status)->cluster.partitions_under > 0);
    net_run(net, 20000);
    assert_int_equal(net_do(net, 0, &status)->cluster.partitions_under, 0);
    net_delete(net);
}
