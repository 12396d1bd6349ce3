/* node_misplaced_test.c: namespaces with replicas of their own: as many peers hold their keys, rows
 * of before a change are carried to where they are kept now, and nothing is collected before
 * everybody has done so. */
#include "gc_net.h"

#include "log/node_log.h"

static enum status set_replicas(struct net *net, unsigned index, const char *ns, uint8_t replicas)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(ns),
                    .space.settings = {.set = SPACE_REPLICAS, .replicas = replicas}};
    enum status status = net_do(net, index, &op)->status;

    net_run(net, 200);
    return status;
}

static bool holds(struct net *net, unsigned index, struct slice row_key)
{
    struct store store = store_memory_ports(net->peers[index].memory);
    struct store_pin pin;

    if (store.get(store.context, STORE_OBJ, row_key, &pin) != STATUS_OK)
        return false;
    store.release(store.context, &pin);
    return true;
}

static unsigned holders(struct net *net, struct slice row_key)
{
    unsigned count = 0;

    for (unsigned i = 0; i < net->count; i++)
        count += holds(net, i, row_key);
    return count;
}

static struct slice row_of(struct net *net, const char *key, uint8_t room[STORE_KEY_SIZE_MAX])
{
    return node_row_key(net->peers[0].node, slice_text("n"), slice_text(key), room);
}

TEST(test_as_many_peers_hold_a_key)
{
    struct net *net = net_formed(5, 3);
    uint8_t room[STORE_KEY_SIZE_MAX];

    for (uint8_t replicas = 1; replicas <= 5; replicas++) {
        assert_int_equal(set_replicas(net, replicas % 5, "n", replicas), STATUS_OK);
        assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
        net_run(net, 100);
        assert_int_equal(holders(net, row_of(net, "k", room)), replicas);
        for (unsigned i = 0; i < 5; i++)
            assert_string_equal(net_value(net, i, "k")->bodies[0], "v");
        assert_int_equal(set_replicas(net, 1, "n", replicas), STATUS_OK); /* said again */
        gc_delete(net, 3, "k");
    }
    assert_int_equal(set_replicas(net, 0, "_default", 3), STATUS_OK);
    net_delete(net);
}

TEST(test_other_settings_keep_the_replicas)
{
    struct net *net = net_formed(3, 3);
    struct op brief = {.kind = OP_SPACE_PUT,
                       .ns = slice_text("n"),
                       .space.settings = {.set = SPACE_TTL, .ttl_ms = 60000}};
    struct op gone = {.kind = OP_SPACE_DELETE, .ns = slice_text("n")};

    assert_int_equal(set_replicas(net, 0, "n", 2), STATUS_OK);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &brief)->status, STATUS_OK);
    net_run(net, 100);
    assert_int_equal(node_class(net->peers[2].node, slice_text("n")), 2);
    assert_string_equal(net_value(net, 2, "k")->bodies[0], "v");
    assert_int_equal(net_do(net, 1, &gone)->status, STATUS_CONFLICT);
    gc_delete(net, 0, "k");
    assert_int_equal(net_do(net, 1, &gone)->status, STATUS_OK);
    net_run(net, 100);
    assert_int_equal(node_class(net->peers[2].node, slice_text("n")), 0);
    net_delete(net);
}

/* What is left of before, here tombstones, goes to the owners of now; nobody keeps a misplaced row.
 */
TEST(test_rows_of_before_are_carried)
{
    struct net *net = net_formed(5, 3);
    uint8_t before[STORE_KEY_SIZE_MAX], now[STORE_KEY_SIZE_MAX];
    struct slice was, is;

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    gc_delete(net, 0, "k");
    net_run(net, 100);
    was = row_of(net, "k", before);
    assert_int_equal(holders(net, was), 3);
    assert_int_equal(set_replicas(net, 0, "n", 5), STATUS_OK);
    net_run(net, 3000);
    is = row_of(net, "k", now);
    assert_false(slice_equal(is, was));
    assert_int_equal(holders(net, was), 0);
    assert_int_equal(holders(net, is), 5);
    assert_true(net->traces[TRACE_STRAY_CARRIED] >= 3);
    assert_int_equal(net_value(net, 4, "k")->status, STATUS_MISSING);
    net_delete(net);
}

/* A peer that was away at the change holds what the tombstone deletes: it must not go before. */
TEST(test_nothing_is_collected_before_all_have_swept)
{
    struct net *net = net_formed(5, 3);
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct node_id owners[REPLICAS_MAX];
    unsigned away = 0;

    for (unsigned i = 0; i < 5; i++)
        gc_on(net, i);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_run(net, 100);
    assert_int_equal(node_owners(net->peers[0].node, gc_partition(net, "k"), owners), 3);
    while (away == 0 || !holds(net, away, row_of(net, "k", room)))
        away++;
    for (unsigned i = 0; i < 5; i++)
        net->cut[i][away] = net->cut[away][i] = i != away;
    net_run(net, 20);
    gc_delete(net, 0, "k");
    assert_int_equal(set_replicas(net, 0, "n", 1), STATUS_OK);
    net_run(net, 8000);
    assert_true(holders(net, row_of(net, "k", room)) >= 1);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 30000);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(net_value(net, i, "k")->status, STATUS_MISSING);
        assert_int_equal(node_class(net->peers[i].node, slice_text("n")), 1);
        assert_true(node_misplaced_is_clean(net->peers[i].node));
    }
    assert_int_equal(holders(net, row_of(net, "k", room)), 0); /* collected at last */
    net_delete(net);
}

TEST(test_rows_without_another_replica_outlast_the_loss_of_their_settings)
{
    for (unsigned run = 0; run < 4; run++) {
        struct net *net = net_formed(3, 3);
        char key[16];

        if (run & 1) /* or else the peer knows of no other class */
            assert_int_equal(set_replicas(net, 0, "other", 2), STATUS_OK);
        assert_int_equal(set_replicas(net, 0, "n", 1), STATUS_OK);
        net_fill(net, 3, 30);
        net_run(net, 3000);
        for (unsigned i = 0; i < 3; i++) {
            for (unsigned j = 0; j < 3; j++)
                net->cut[i][j] = net->cut[j][i] = i != j;
            net_restart_without(net, i, slice_text("space/n"));
            net_run(net, run & 2 ? 30000 : 200);
            memset(net->cut, 0, sizeof(net->cut));
            net_run(net, 30000);
        }
        for (unsigned i = 0; i < 30; i++) {
            (void)snprintf(key, sizeof(key), "k%u", i);
            assert_int_equal(net_value(net, 0, key)->status, STATUS_OK);
        }
        net_delete(net);
    }
}

/* --- moving the keys of a strong namespace to another placement */

#define MOVED_KEYS 80u

static struct op move_op(enum placement placement)
{
    return (struct op){.kind = OP_SPACE_PUT,
                       .ns = slice_text("n"),
                       .space = {.is_patch = true,
                                 .settings = {.placement = (uint8_t)placement, .is_moving = true}}};
}

static enum status move_to(struct net *net, enum placement placement)
{
    struct op op = move_op(placement);

    return net_do(net, 0, &op)->status;
}

static bool is_moving(struct net *net, unsigned index)
{
    return node_space_is_moving(net->peers[index].node, slice_text("n"));
}

static struct net *strong_filled(unsigned peers, uint8_t replicas, unsigned keys)
{
    struct net *net = net_formed(peers, replicas);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("n"),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_fill(net, peers, keys);
    return net;
}

static void expect_moved(struct net *net, bool is_together)
{
    char key[16];

    for (unsigned i = 0; i < net->count; i++) {
        assert_false(is_moving(net, i));
        assert_int_equal(node_is_together(net->peers[i].node, slice_text("n")), is_together);
    }
    for (unsigned i = 0; i < MOVED_KEYS; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_value(net, i % net->count, key)->status, STATUS_OK);
    }
}

/* The restart makes each acceptor refuse all earlier ballots for the rows that it lacks. */
TEST(test_a_move_survives_a_crash_of_all_peers)
{
    for (uint8_t replicas = 1; replicas <= 3; replicas += 2) {
        struct net *net = strong_filled(4, replicas, MOVED_KEYS);

        for (unsigned i = 0; i < 2; i++) {
            assert_int_equal(move_to(net, i ? PLACEMENT_SPREAD : PLACEMENT_TOGETHER), STATUS_OK);
            assert_true(is_moving(net, 0));
            for (unsigned peer = 0; peer < net->count; peer++)
                net_kill(net, peer);
            for (unsigned peer = 0; peer < net->count; peer++)
                net_boot(net, peer);
            net_run(net, 15000);
            expect_moved(net, i == 0);
        }
        net_delete(net);
    }
}

TEST(test_requests_wait_until_every_peer_has_moved_its_keys)
{
    struct net *net = strong_filled(4, 3, MOVED_KEYS);
    struct op del = net_op(OP_DELETE, "k0", ""), list = {.kind = OP_LIST, .ns = slice_text("n")};
    uint64_t keys = 0;
    ticket waiting;

    net_kill(net, 3);
    net_run(net, 20000);
    assert_int_equal(move_to(net, PLACEMENT_TOGETHER), STATUS_RECOVERING);
    net_boot(net, 3);
    net_run(net, 5000);
    assert_int_equal(move_to(net, PLACEMENT_TOGETHER), STATUS_OK);
    net_kill(net, 3);
    assert_int_equal(net_value(net, 1, "k1")->status, STATUS_OVERLOAD);
    assert_int_equal(net_do(net, 2, &list)->status, STATUS_OVERLOAD);
    assert_int_equal(net_do(net, 1, &(struct op){.kind = OP_CLUSTER})->status, STATUS_OK);
    assert_int_equal(net->reply.cluster.moving_space.size, 1);
    assert_int_equal(move_to(net, PLACEMENT_SPREAD), STATUS_BUSY);
    del.timeout_ms = 20000;
    waiting = net_ask(net, 1, &del);
    net_boot(net, 3);
    net->peers[3].is_cold = true;
    net_run(net, 15000);
    assert_int_not_equal(net->answered[waiting % NET_ANSWERS], 0);
    assert_int_equal(net_value(net, 3, "k0")->status, STATUS_MISSING);
    assert_int_equal(net_put(net, 3, "k0", "again")->status, STATUS_OK);
    expect_moved(net, true);
    net_run(net, 2000);
    for (unsigned i = 0; i < net->count; i++) {
        struct node_log *log = node_log_of(net->peers[i].node, slice_text("n"));

        keys += node_log_is_leading(net->peers[i].node, log) ? node_log_keys(log) : 0;
    }
    assert_int_equal(keys, MOVED_KEYS);
    net_delete(net);
}

static void await_move(struct net *net, unsigned index)
{
    for (unsigned ms = 0; is_moving(net, index); ms++, net_run(net, 1))
        assert_true(ms < NET_FOREVER);
}

/* The disk of each peer in turn stalls for a second. Some new owner has no old copy of the key, and
 * so nothing to move itself. */
TEST(test_every_replica_has_the_keys_when_a_move_ends)
{
    struct net *net = strong_filled(6, 3, 1);
    struct op get = net_op(OP_GET, "k0", NULL);

    get.consistency = CONSISTENCY_ONE;
    get.timeout_ms = 5000;
    for (unsigned move = 0; move < 2 * net->count; move++) {
        struct op op = move_op(move % 2 ? PLACEMENT_SPREAD : PLACEMENT_TOGETHER);
        unsigned slow = move / 2;

        (void)net_ask(net, 0, &op);
        for (unsigned ms = 0; !is_moving(net, slow); ms++, net_run(net, 1))
            assert_true(ms < NET_FOREVER);
        net_run(net, 3);
        net->peers[slow].is_held = true;
        net->kept = (struct net_reply){.ticket = net_ask(net, slow, &get), .status = STATUS_COLD};
        net_run(net, 1000);
        net->peers[slow].is_held = false;
        net_run(net, 3000);
        assert_int_equal(net->kept.status, STATUS_OK);
    }
    net_delete(net);
}

TEST(test_one_full_disk_does_not_stop_a_move)
{
    struct net *net = strong_filled(3, 3, MOVED_KEYS);

    assert_int_equal(move_to(net, PLACEMENT_TOGETHER), STATUS_OK);
    net->peers[2].is_full = true;
    net_run(net, 5000);
    expect_moved(net, true);
    net_delete(net);
}

TEST(test_a_long_poll_waits_through_a_move)
{
    struct net *net = strong_filled(4, 3, MOVED_KEYS);
    struct op poll = net_op(OP_GET, "new", NULL);

    for (unsigned is_stalled = 0; is_stalled < 2; is_stalled++) {
        poll.wait_ms = is_stalled ? 1000 : 20000;
        poll.key = slice_text(is_stalled ? "never" : "new");
        net->kept = (struct net_reply){.ticket = net_ask(net, 1, &poll), .status = STATUS_COLD};
        net_run(net, 100);
        assert_int_equal(move_to(net, is_stalled ? PLACEMENT_SPREAD : PLACEMENT_TOGETHER),
                         STATUS_OK);
        net_kill(net, 3);
        net_run(net, 5000);
        assert_int_equal(net->kept.status, is_stalled ? STATUS_OVERLOAD : STATUS_COLD);
        assert_int_equal(net->kept.is_nslock, is_stalled);
        net_boot(net, 3);
        await_move(net, 1);
        assert_int_equal(net_put(net, 1, "new", "value")->status, STATUS_OK);
        net_run(net, 3000);
        if (!is_stalled)
            assert_string_equal(net->kept.bodies[0], "value");
    }
    net_delete(net);
}

TEST(test_a_move_that_waits_for_a_peer_is_reported_and_delays_no_operator)
{
    struct net *net = strong_filled(4, 3, MOVED_KEYS);
    struct op degraded = {.kind = OP_SCAN, .scan = {.is_degraded_only = true, .is_onward = true}};
    struct op snapshot = {.kind = OP_SNAPSHOT, .snapshot = {.id = 1, .step = SNAPSHOT_OPEN}};
    struct op past = net_op(OP_GET, "k1", NULL);
    struct label absent = node_peer_name(net->peers[0].node, gc_id(net, 3));

    assert_int_equal(net_put(net, 0, "k1", "old")->status, STATUS_OK);
    assert_int_equal(move_to(net, PLACEMENT_TOGETHER), STATUS_OK);
    net_kill(net, 3);
    net_run(net, 20000);
    assert_true(label_equal(&net_do(net, 1, &(struct op){.kind = OP_CLUSTER})->cluster.move_awaits,
                            &absent));
    assert_int_equal(net_do(net, 1, &(struct op){.kind = OP_JOBS})->job_count, 1);
    assert_true(net->reply.jobs[0].kind == JOB_MOVE && net->reply.jobs[0].state == JOB_WAITING);
    assert_true(label_equal(&net->reply.jobs[0].of, &absent));
    assert_int_equal(net_do(net, 1, &degraded)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &snapshot)->status, STATUS_OK);
    past.at = net->reply.revision;
    past.kv.is_backup = true;
    net_boot(net, 3);
    net_run(net, 15000);
    expect_moved(net, true);
    assert_int_equal(net_put(net, 0, "k1", "new")->status, STATUS_OK);
    assert_string_equal(net_do(net, 2, &past)->bodies[0], "old");
    net_delete(net);
}
