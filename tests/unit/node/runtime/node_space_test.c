/* node_space_test.c: settings of namespaces reach every peer, outlive it, and are acted on. */
#include "edit.h"
#include "txn.h"
#include "nslock/node_nslock.h"
#include "cell_net.h"
#include "room.h"

static const struct net_reply *space_set(struct net *net, unsigned index, const char *ns,
                                         struct space_settings settings)
{
    struct op op = {.kind = OP_SPACE_PUT, .ns = slice_text(ns), .space.settings = settings};

    return net_do(net, index, &op);
}

static enum status space_do(struct net *net, unsigned index, enum op_kind kind, const char *ns)
{
    struct op op = {.kind = kind, .ns = slice_text(ns)};

    return net_do(net, index, &op)->status;
}

static struct space_settings holds(struct net *net, unsigned index, const char *ns)
{
    struct space_settings settings;

    node_space_settings(net->peers[index].node, slice_text(ns), &settings);
    return settings;
}

static const struct space_settings lww = {.set = SPACE_CONFLICT, .conflict = CONFLICT_LWW};
static const struct space_settings strong = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
static const struct space_settings brief = {.set = SPACE_TTL, .ttl_ms = 2000};

TEST(test_settings_reach_everybody_and_who_comes_later)
{
    static const char *const seeds[] = {"", "0", "0"};
    struct net *net = net_new(3, 3, seeds);

    net_opened(net, 0);
    net_opened(net, 1);
    net_run(net, 10000);
    assert_int_equal(space_do(net, 0, OP_SPACE_GET, "n"), STATUS_MISSING);
    assert_int_equal(space_do(net, 0, OP_SPACE_GET, "_default"), STATUS_OK); /* something holds */
    assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
    assert_true(net->reply.is_created);
    net_run(net, 100);
    assert_int_equal(holds(net, 1, "n").conflict, CONFLICT_LWW);
    assert_int_equal(holds(net, 1, "m").conflict, CONFLICT_SIBLINGS);
    assert_int_equal(space_do(net, 1, OP_SPACE_GET, "n"), STATUS_OK);
    net_opened(net, 2); /* was not there when it was told */
    net_run(net, 10000);
    assert_int_equal(holds(net, 2, "n").conflict, CONFLICT_LWW);
    assert_true(node_digest(net->peers[2].node) == node_digest(net->peers[0].node));
    net_delete(net);
}

TEST(test_cut_sides_agree_on_the_newest)
{
    struct net *net = net_formed(3, 3);

    net->cut[2][0] = net->cut[2][1] = net->cut[0][2] = net->cut[1][2] = true;
    assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
    net_run(net, 500);
    assert_int_equal(space_set(net, 2, "n", brief)->status, STATUS_OK);
    assert_int_equal(space_set(net, 2, "m", lww)->status, STATUS_OK);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(holds(net, i, "n").conflict, CONFLICT_SIBLINGS);
        assert_true(holds(net, i, "n").ttl_ms == 2000);
        assert_int_equal(holds(net, i, "m").conflict, CONFLICT_LWW);
    }
    net_delete(net);
}

TEST(test_a_peer_has_the_missed_settings_when_its_first_request_succeeds)
{
    for (unsigned cut_s = 5; cut_s < 11; cut_s++) {
        struct net *net = net_formed(3, 3);

        assert_int_equal(space_set(net, 0, "n", brief)->status, STATUS_OK);
        net_run(net, 100);
        net->cut[2][0] = net->cut[2][1] = net->cut[0][2] = net->cut[1][2] = true;
        net_run(net, 1000 * cut_s);
        assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
        memset(net->cut, 0, sizeof(net->cut));
        for (unsigned ms = 0; net_value(net, 2, "k")->status != STATUS_MISSING; ms++) {
            assert_true(ms < 30000);
            net_run(net, 1);
        }
        assert_int_equal(holds(net, 2, "n").conflict, CONFLICT_LWW);
        net_delete(net);
    }
}

/* Of several peers that make a new namespace strong at the same moment, one succeeds. */
TEST(test_settings_for_a_namespace_that_has_none)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .condition = CONDITION_ABSENT,
                    .ns = slice_text("new"),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    struct net *net = net_formed(3, 3);
    ticket asked[3];
    unsigned created = 0;

    for (unsigned i = 0; i < 3; i++)
        asked[i] = net_ask(net, i, &op);
    net_run(net, 3000);
    for (unsigned i = 0; i < 3; i++) {
        created += net->answered[asked[i] % NET_ANSWERS] > 0;
        assert_true(node_is_ordered(net->peers[i].node, op.ns));
        assert_int_equal(net_do(net, i, &op)->status, STATUS_PRECONDITION);
    }
    assert_int_equal(created, 1);
    assert_int_equal(space_set(net, 0, "other", lww)->status, STATUS_OK);
    op.ns = slice_text("other");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_PRECONDITION);
    assert_int_equal(holds(net, 0, "other").conflict, CONFLICT_LWW);
    assert_int_equal(space_do(net, 0, OP_SPACE_DELETE, "other"), STATUS_OK);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}

/* The second change begins while the lock of the first waits for a reply on a slow link. */
TEST(test_Q8_concurrent_changes_do_not_undo_each_other)
{
    struct op order = {.kind = OP_SPACE_PUT, .ns = slice_text("new"), .space.settings = strong};
    struct op single = order;

    single.space.settings = (struct space_settings){.set = SPACE_REPLICAS, .replicas = 1};
    for (unsigned run = 0; run < 32; run++) {
        struct net *net = net_formed(5, 3);
        unsigned first = run % 2;
        const struct node *node = net->peers[first].node;

        net->bytes_per_ms = 1u << 20;
        (void)net_ask(net, first, &order);
        while (!node->state.nslocks ||
               list_entry(node->state.nslocks->holders.next, struct nslock_holder, link)->poll < 2)
            net_run(net, 1);
        for (unsigned at = 0; at < NET_LINKS; at++)
            for (unsigned side = 0; side < 2; side++)
                if (net->links[at].peer[side] == first && net->links[at].peer[1 - side] == 4)
                    net->links[at].wires[side].busy_until = net->now + INSTANT_MS(4 + run / 2);
        net_run(net, 2);
        (void)net_ask(net, 1 - first, &single);
        net_run(net, 2000);
        assert_int_equal(holds(net, 2, "new").conflict, CONFLICT_STRONG);
        assert_int_equal(holds(net, 2, "new").replicas, 1);
        net_delete(net);
    }
}

/* The holder of the lock is cut off, paused or has slow links, at each step of a move in turn. */
TEST(test_Q8_a_failed_move_does_not_take_effect_later)
{
    struct op move = {.kind = OP_SPACE_PUT,
                      .ns = slice_text("new"),
                      .space.settings = {.set = SPACE_REPLICAS, .replicas = 1}};
    struct op put = net_op(OP_PUT, "k", "v");

    put.ns = move.ns;
    for (unsigned run = 0; run < 3 * 14; run++) {
        struct net *net = net_formed(3, 3);
        uint8_t replicas;

        net->bytes_per_ms = 1u << 20;
        (void)net_ask(net, 0, &move);
        net_run(net, run / 3);
        net->cut[0][1] = net->cut[1][0] = net->cut[0][2] = net->cut[2][0] = run % 3 == 0;
        if (run % 3 == 1)
            net->peers[0].sleeps_until = net->now + INSTANT_MS(4100);
        for (unsigned at = 0; run % 3 == 2 && at < 2 * NET_LINKS; at++)
            if (net->links[at / 2].peer[1 - at % 2] == 0)
                net->links[at / 2].wires[at % 2].busy_until = net->now + INSTANT_MS(4100);
        net_run(net, 4000);
        replicas = holds(net, 1, "new").replicas;
        memset(net->cut, 0, sizeof(net->cut));
        (void)net_do(net, 1, &put); /* a move that starts again must now fail */
        net_run(net, 20000);
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(holds(net, i, "new").replicas, replicas);
        net_delete(net);
    }
}

/* The peer that deletes a locked bucket is cut off at each step in turn. */
TEST(test_a_failed_deletion_leaves_the_history_and_the_object_lock)
{
    struct op lock = {
        .kind = OP_SPACE_PUT,
        .ns = slice_text("vault"),
        .space = {.settings = strong, .has_history = true, .history_ms = HISTORY_FOREVER_MS}};
    const struct op delete = {.kind = OP_SPACE_DELETE,
                              .ns = lock.ns,
                              .honors_object_lock = true,
                              .space.has_history = true};
    unsigned deleted = 0;

    for (unsigned run = 0; run < 24; run++) {
        struct net *net = net_formed(3, 3);
        bool stays;

        lock.space.locks_objects = false;
        assert_int_equal(net_do(net, 1, &lock)->status, STATUS_OK);
        lock.space.locks_objects = true;
        assert_int_equal(net_do(net, 1, &lock)->status, STATUS_OK);
        net->bytes_per_ms = 1u << 20;
        (void)net_ask(net, 0, &delete);
        net_run(net, run);
        net->cut[0][1] = net->cut[1][0] = net->cut[0][2] = net->cut[2][0] = true;
        net_run(net, 20000);
        stays = space_do(net, 1, OP_SPACE_GET, "vault") == STATUS_OK;
        deleted += !stays;
        if (!stays) /* the name is free, although its history may not have been discarded */
            assert_int_equal(space_set(net, 1, "vault", strong)->status, STATUS_OK);
        memset(net->cut, 0, sizeof(net->cut));
        net_run(net, 20000);
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(node_history_is_locked(net->peers[i].node, lock.ns), stays);
            assert_int_equal(node_history_is_set(net->peers[i].node, lock.ns), stays);
        }
        net_delete(net);
    }
    assert_in_range(deleted, 1, 23);
}

/* The peer that deletes a bucket is paused at each step in turn. */
TEST(test_a_paused_deletion_leaves_the_history_of_the_next_bucket)
{
    const struct op create = {
        .kind = OP_SPACE_PUT,
        .ns = slice_text("again"),
        .space = {.settings = strong, .has_history = true, .history_ms = HISTORY_FOREVER_MS}};
    const struct op delete = {.kind = OP_SPACE_DELETE, .ns = create.ns, .space.has_history = true};
    struct op put = net_op(OP_PUT, "k", "v");

    put.ns = create.ns;
    for (unsigned run = 0; run < 24; run++) {
        struct net *net = net_formed(3, 3);

        assert_int_equal(net_do(net, 1, &create)->status, STATUS_OK);
        net->bytes_per_ms = 1u << 20;
        (void)net_ask(net, 0, &delete);
        net_run(net, run);
        net->peers[0].sleeps_until = net->now + INSTANT_S(30);
        net_run(net, 20000);
        assert_int_equal(net_do(net, 1, &create)->status, STATUS_OK);
        assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK); /* a late deletion must fail */
        net_run(net, 30000);
        for (unsigned i = 0; i < 3; i++)
            assert_true(node_history_is_set(net->peers[i].node, create.ns));
        net_delete(net);
    }
}

static struct op space_patch(const char *ns, struct space_settings settings)
{
    return (struct op){.kind = OP_SPACE_PUT,
                       .ns = slice_text(ns),
                       .space = {.settings = settings, .changes = settings.set, .is_patch = true}};
}

TEST(test_Q8_concurrent_patches_both_take_effect)
{
    for (unsigned run = 0; run < 16; run++) {
        const char *ns = run % 2 ? "n" : "_default";
        struct op first = space_patch(ns, lww), second = space_patch(ns, brief);
        struct net *net = net_formed(3, 3);

        assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
        (void)net_ask(net, 0, &first);
        net_run(net, run / 2);
        assert_int_equal(net_do(net, 1, &second)->status, STATUS_OK);
        net_run(net, 200);
        assert_int_equal(holds(net, 2, "n").conflict, CONFLICT_LWW);
        assert_int_equal(holds(net, 2, "n").ttl_ms, brief.ttl_ms);
        net_delete(net);
    }
}

TEST(test_Q8_a_patch_keeps_a_change_that_its_peer_has_missed)
{
    for (unsigned moves = 0; moves < 2; moves++) {
        struct op first = space_patch("n", brief), second = space_patch("n", moves ? strong : lww);
        struct net *net = net_formed(3, 3);

        net->cut[2][0] = net->cut[2][1] = net->cut[0][2] = net->cut[1][2] = true;
        assert_int_equal(net_do(net, 0, &first)->status, STATUS_OK);
        memset(net->cut, 0, sizeof(net->cut));
        for (unsigned ms = 0; net_do(net, 2, &second)->status != STATUS_OK; ms++) {
            assert_true(ms < 5000); /* its links are being restored */
            net_run(net, 1);
        }
        net_run(net, 200);
        assert_int_equal(holds(net, 1, "n").conflict, second.space.settings.conflict);
        assert_int_equal(holds(net, 1, "n").ttl_ms, brief.ttl_ms);
        net_delete(net);
    }
}

TEST(test_a_strong_namespace_neither_inherits_stale_reads_nor_is_reset)
{
    struct space_settings one = {.set = SPACE_CONSISTENCY, .consistency = CONSISTENCY_ONE};
    struct op reset = space_patch("n", (struct space_settings){0});
    struct net *net = net_formed(1, 3);

    assert_int_equal(space_set(net, 0, "n", strong)->status, STATUS_OK);
    assert_int_equal(space_set(net, 0, "_default", one)->status, STATUS_OK);
    assert_int_equal(holds(net, 0, "m").consistency, CONSISTENCY_ONE);
    assert_int_equal(holds(net, 0, "n").consistency, CONSISTENCY_QUORUM);
    assert_int_equal(space_set(net, 0, "n", one)->status, STATUS_OK);
    assert_int_equal(holds(net, 0, "n").consistency, CONSISTENCY_ONE);
    reset.space.changes = SPACE_CONFLICT;
    assert_int_equal(net_do(net, 0, &reset)->status, STATUS_TYPE);
    net_delete(net);
}

TEST(test_a_change_that_cannot_be_saved_is_reported)
{
    struct net *net = net_formed(1, 3);

    net->peers[0].node->is_out_of_reserve = true;
    assert_int_equal(space_set(net, 0, "n", brief)->status, STATUS_NO_SPACE);
    assert_int_equal(holds(net, 0, "n").ttl_ms, brief.ttl_ms);
    assert_int_equal(space_set(net, 0, "n", strong)->status, STATUS_NO_SPACE);
    net_delete(net);
}

TEST(test_Q8_a_patch_is_acknowledged_when_a_quorum_has_synced_it)
{
    for (unsigned moves = 0; moves < 2; moves++) {
        struct op patch = space_patch("n", moves ? strong : lww);
        struct net *net = net_formed(3, 3);

        for (unsigned i = 1; i < 3; i++)
            net->peers[i].sync_ms = 200;
        assert_int_equal(net_do(net, 0, &patch)->status, STATUS_OK);
        for (unsigned i = 0; i < 3; i++)
            net_kill(net, i);
        net_boot(net, 1);
        net_boot(net, 2);
        net_run(net, 10000);
        assert_int_equal(holds(net, 1, "n").conflict, patch.space.settings.conflict);
        net_delete(net);
    }
}

static void crash_after(struct net *net, unsigned peers, const struct op *op)
{
    for (unsigned i = 0; i < peers; i++)
        net->peers[i].sync_ms = 200;
    assert_int_equal(net_do(net, 0, op)->status, STATUS_OK);
    for (unsigned i = 0; i < peers; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < peers; i++)
        net_boot(net, i);
    net_run(net, 10000);
}

TEST(test_Q8_a_put_and_a_delete_survive_a_crash)
{
    for (unsigned way = 0; way < 4; way++) {
        unsigned peers = way & 1 ? 3 : 1;
        struct op put = {.kind = OP_SPACE_PUT, .ns = slice_text("n")};
        struct net *net = net_formed(peers, 3);

        put.space.settings = way & 2 ? strong : lww;
        crash_after(net, peers, &put);
        assert_int_equal(holds(net, 0, "n").conflict, put.space.settings.conflict);
        crash_after(net, peers, &(struct op){.kind = OP_SPACE_DELETE, .ns = put.ns});
        assert_int_equal(net_do(net, 0, &(struct op){.kind = OP_SPACE_GET, .ns = put.ns})->status,
                         STATUS_MISSING);
        net_delete(net);
    }
}

TEST(test_a_put_replies_with_its_own_settings)
{
    for (unsigned is_deleted = 0; is_deleted < 2; is_deleted++) {
        struct op put = {.kind = OP_SPACE_PUT, .ns = slice_text("n"), .space.settings = lww};
        struct op next = {.kind = is_deleted ? OP_SPACE_DELETE : OP_SPACE_PUT, .ns = put.ns};
        struct net *net = net_formed(1, 3);

        net->peers[0].sync_ms = 200;
        net->kept.ticket = net_ask(net, 0, &put);
        assert_int_equal(net_do(net, 0, &next)->status, STATUS_OK);
        assert_int_equal(net->kept.status, STATUS_OK);
        assert_string_equal(net->kept.spaces[0].name, "n");
        assert_int_equal(net->kept.spaces[0].set, lww.set);
        net_delete(net);
    }
}

TEST(test_a_namespace_gets_one_replica_while_a_peer_is_down)
{
    struct op patch =
        space_patch("n", (struct space_settings){.set = SPACE_REPLICAS, .replicas = 1});
    struct net *net = net_formed(3, 3);

    net_kill(net, 2);
    net_run(net, 30000);
    assert_int_equal(net_do(net, 0, &patch)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_patch_needs_a_quorum_of_disks_with_space)
{
    for (unsigned full = 1; full <= 2; full++) {
        struct op patch = space_patch("n", brief);
        struct net *net = net_formed(3, 3);

        for (unsigned i = 1; i <= full; i++)
            net->peers[i].commit = STATUS_NO_SPACE;
        net_run(net, 10000);
        assert_int_equal(net_do(net, 0, &patch)->status, full == 1 ? STATUS_OK : STATUS_NO_SPACE);
        net_delete(net);
    }
}

TEST(test_settings_outlive_the_process)
{
    struct net *net = net_formed(1, 3);

    assert_int_equal(space_set(net, 0, "_default", brief)->status, STATUS_OK);
    assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
    assert_int_equal(space_set(net, 0, "gone", lww)->status, STATUS_OK);
    assert_int_equal(space_do(net, 0, OP_SPACE_DELETE, "gone"), STATUS_OK);
    net_run(net, 10);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 3000);
    assert_int_equal(holds(net, 0, "n").conflict, CONFLICT_LWW);
    assert_true(holds(net, 0, "n").ttl_ms == 2000);
    assert_int_equal(holds(net, 0, "gone").conflict, CONFLICT_SIBLINGS);
    assert_int_equal(space_do(net, 0, OP_SPACE_GET, "gone"), STATUS_MISSING);
    net_delete(net);
}

/* A time to live that nobody named, through an edge that forwards. */
TEST(test_values_get_the_life_of_their_namespace)
{
    struct net *net = net_formed(3, 1);
    struct op own = net_op(OP_PUT, "own", "v");

    assert_int_equal(space_set(net, 0, "n", brief)->status, STATUS_OK);
    net_run(net, 100);
    own.kv.ttl_ms = 60000;
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_put(net, i, "k", "v")->status, STATUS_OK);
        assert_true(net->reply.expires_ms > 0);
    }
    assert_int_equal(net_do(net, 1, &own)->status, STATUS_OK);
    net_run(net, 2100);
    assert_int_equal(net_value(net, 1, "k")->status, STATUS_MISSING);
    assert_int_equal(net_value(net, 1, "own")->status, STATUS_OK);
    net_delete(net);
}

TEST(test_the_consistency_of_the_namespace)
{
    struct net *net = net_formed(3, 3);
    struct op put = net_op(OP_PUT, "k", "v");

    assert_int_equal(
        space_set(net, 0, "n", (struct space_settings){.set = SPACE_CONSISTENCY, .consistency = 1})
            ->status,
        STATUS_OK);
    net_run(net, 100);
    net->cut[0][1] = net->cut[0][2] = net->cut[1][0] = net->cut[2][0] = true;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    assert_int_equal(net->reply.required, 1);
    assert_int_equal(net_value(net, 0, "k")->status, STATUS_OK);
    put.consistency = CONSISTENCY_QUORUM; /* what a request names wins */
    assert_true(net_do(net, 0, &put)->status != STATUS_OK);
    net_delete(net);
}

/* Two sides write, both are heard, one value is left, the same everywhere; a delete wins as well.
 */
TEST(test_of_concurrent_writes_the_newest_stays)
{
    struct net *net = net_formed(3, 3);
    struct op put = net_op(OP_PUT, "k", "early"), all = net_op(OP_GET, "k", NULL);
    struct op gone = net_op(OP_DELETE, "d", NULL), list = {.kind = OP_LIST, .ns = slice_text("n")};

    all.kv.has_siblings = true;
    put.consistency = gone.consistency = CONSISTENCY_ONE;
    assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
    net_run(net, 100);
    for (unsigned i = 0; i < 3; i++)
        for (unsigned j = 0; j < 3; j++)
            net->cut[i][j] = i != j;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    put.key = slice_text("d");
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    net_run(net, 50);
    put.key = slice_text("k");
    put.kv.body = slice_text("middle");
    assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK);
    net_run(net, 50);
    put.kv.body = slice_text("late");
    assert_int_equal(net_do(net, 2, &put)->status, STATUS_OK);
    gone.kv.context = SLICE_NONE;
    put.key = slice_text("d");
    assert_int_equal(net_do(net, 2, &put)->status, STATUS_OK);
    assert_int_equal(net_do(net, 2, &gone)->status, STATUS_OK);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &all)->status, STATUS_OK);
        assert_int_equal(net->reply.values, 1);
        assert_string_equal(net->reply.bodies[0], "late");
        assert_int_equal(net_value(net, i, "d")->status, STATUS_MISSING);
        assert_int_equal(net_do(net, i, &list)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 1);
    }
    net_delete(net);
}

TEST(test_a_namespace_with_keys_keeps_its_settings)
{
    struct net *net = net_formed(3, 1);
    struct op gone = net_op(OP_DELETE, "k", NULL);

    assert_int_equal(space_do(net, 0, OP_SPACE_DELETE, "n"), STATUS_MISSING);
    assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
    net_run(net, 100);
    assert_int_equal(space_set(net, 1, "n", lww)->status, STATUS_OK);
    assert_false(net->reply.is_created);
    assert_int_equal(net_put(net, 1, "k", "v")->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(space_do(net, i, OP_SPACE_DELETE, "n"), STATUS_CONFLICT);
    assert_int_equal(net_do(net, 1, &gone)->status, STATUS_OK);
    assert_int_equal(space_do(net, 2, OP_SPACE_DELETE, "n"), STATUS_OK);
    net_run(net, 100);
    assert_int_equal(holds(net, 1, "n").conflict, CONFLICT_SIBLINGS);
    assert_int_equal(space_do(net, 1, OP_SPACE_DELETE, "n"), STATUS_MISSING);
    assert_int_equal(space_do(net, 1, OP_SPACE_LIST, ""), STATUS_OK);
    net_delete(net);
}

TEST(test_what_cannot_be_done_is_refused)
{
    struct net *net = net_formed(1, 3);
    char name[16];

    assert_int_equal(
        space_set(net, 0, "n", (struct space_settings){.set = SPACE_REPLICAS, .replicas = 3})
            ->status,
        STATUS_OK);
    for (unsigned i = 1; i < NAMESPACES_MAX; i++) {
        (void)snprintf(name, sizeof(name), "n%u", i);
        assert_int_equal(space_set(net, 0, name, lww)->status, STATUS_OK);
    }
    assert_int_equal(space_set(net, 0, "more", lww)->status, STATUS_FULL);
    assert_int_equal(space_do(net, 0, OP_SPACE_DELETE, "n7"), STATUS_OK);
    assert_int_equal(space_set(net, 0, "more", lww)->status, STATUS_OK);
    assert_int_equal(space_set(net, 0, "n7", lww)->status, STATUS_FULL);
    net_delete(net);
}

static bool is_strong(struct net *net, unsigned index, const char *key, size_t size)
{
    return node_space_is_strong(net->peers[index].node, slice_text("n"),
                                slice_of((const uint8_t *)key, size));
}

/* Set and taken away only while there are no keys. Each time the layout is a new one. */
TEST(test_a_namespace_is_strong_from_its_first_key)
{
    struct net *net = net_formed(3, 3);
    struct place *place = net->peers[2].node->place;
    uint64_t plain = place_layout(place), layout;
    struct op gone = net_op(OP_DELETE, "k", NULL);

    assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    assert_int_equal(space_set(net, 0, "n", strong)->status, STATUS_CONFLICT);
    net_run(net, 100);
    assert_false(is_strong(net, 2, "k", 1));
    assert_true(place_layout(place) == plain); /* as ever where nothing is strong */
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    assert_int_equal(space_set(net, 0, "n", strong)->status, STATUS_OK);
    assert_int_equal(space_set(net, 0, "_default", strong)->status, STATUS_UNSUPPORTED);
    net_run(net, 100);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(is_strong(net, i, "k", 1));
        assert_false(is_strong(net, i, "set\0a", 5));
        assert_int_equal(holds(net, i, "n").conflict, CONFLICT_STRONG);
        assert_true(place_layout(net->peers[i].node->place) == place_layout(place));
    }
    layout = place_layout(place);
    assert_true(layout != plain);
    assert_int_equal(space_do(net, 1, OP_SPACE_GET, "n"), STATUS_OK);
    assert_int_equal(space_set(net, 1, "n", strong)->status, STATUS_OK); /* said again */
    assert_int_equal(space_set(net, 1, "n", brief)->status, STATUS_OK);  /* not named: it stays */
    net_run(net, 100);
    assert_true(is_strong(net, 2, "k", 1));
    assert_true(place_layout(place) == layout);
    assert_int_equal(space_set(net, 1, "n", lww)->status, STATUS_OK);
    net_run(net, 100);
    assert_false(is_strong(net, 2, "k", 1));
    assert_true(place_layout(place) != layout && place_layout(place) != plain);
    net_delete(net);
}

/* No quorum is left that would take writes as before, when somebody is told. */
TEST(test_nobody_is_told_strong_before_most_know)
{
    struct net *net = net_formed(3, 3);

    for (unsigned times = 0; times < 2; times++) {
        assert_int_equal(space_set(net, 0, "n", strong)->status, STATUS_OK);
        assert_true(net->reply.is_created == (times == 0));
        assert_in_range(is_strong(net, 1, "k", 1) + is_strong(net, 2, "k", 1), 1, 2);
        net_run(net, 100);
    }
    for (unsigned i = 1; i < 3; i++)
        net->cut[0][i] = net->cut[i][0] = true;
    assert_int_not_equal(space_set(net, 0, "n", strong)->status, STATUS_OK);
    net_delete(net);
}

/* Who has not heard of it exchanges no rows with those who have, and takes it away from nobody. */
TEST(test_what_is_strong_outlives_a_cut_and_a_start)
{
    struct net *net = net_formed(3, 3);
    const struct space_settings one = {.set = SPACE_REPLICAS, .replicas = 1};
    struct op put = net_op(OP_PUT, "k", "v");

    net->cut[2][0] = net->cut[2][1] = net->cut[0][2] = net->cut[1][2] = true;
    assert_int_equal(space_set(net, 0, "n", strong)->status, STATUS_OK);
    net_run(net, 500);
    assert_int_equal(space_set(net, 2, "n", brief)->status, STATUS_OK);
    assert_false(is_strong(net, 2, "k", 1));
    assert_true(place_layout(net->peers[2].node->place) != place_layout(net->peers[0].node->place));
    put.timeout_ms = 500;
    assert_true(net_do(net, 2, &put)->status != STATUS_OK);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 20000);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(is_strong(net, i, "k", 1));
        assert_true(holds(net, i, "n").ttl_ms == 2000);
    }
    assert_int_equal(space_set(net, 1, "n", one)->status, STATUS_OK); /* keeps it strong */
    net_run(net, 100);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 3000);
    assert_true(is_strong(net, 0, "k", 1));
    assert_int_equal(holds(net, 0, "n").replicas, 1);
    assert_int_equal(space_do(net, 0, OP_SPACE_DELETE, "n"), STATUS_OK);
    net_run(net, 100);
    assert_false(is_strong(net, 1, "k", 1));
    net_delete(net);
}

/* A restart moves the HLC ahead, and the second coordinator has seen neither that nor the value. */
TEST(test_an_lww_write_replaces_an_earlier_one_with_a_later_timestamp)
{
    for (unsigned is_delete = 0; is_delete < 2; is_delete++) {
        struct net *net = net_formed(3, 3);
        struct op gone = net_op(OP_DELETE, "k", NULL);

        assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
        net_fill(net, 3, 3);
        net_run(net, 100);
        net->cut[0][2] = net->cut[1][2] = true;
        net->peers[0].node->clock.last += crdt_stamp_of(4000);
        assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
        if (is_delete)
            assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
        memset(net->cut, 0, sizeof(net->cut));
        assert_int_equal(net_put(net, 2, "k", "new")->status, STATUS_OK);
        assert_int_equal(net_value(net, 0, "k")->status, STATUS_OK);
        assert_string_equal(net->reply.bodies[0], "new");
        net_delete(net);
    }
}

/* Rows of elements merge by the rules of their type, whatever the namespace says. */
TEST(test_elements_are_not_collapsed)
{
    struct net *net = net_formed(1, 3);
    struct node *node = net->peers[0].node;

    assert_int_equal(space_set(net, 0, "n", lww)->status, STATUS_OK);
    assert_true(node_space_is_lww(node, slice_text("n"), slice_text("set")));
    assert_false(node_space_is_lww(node, slice_text("n"), slice_of("set\0a", 5)));
    assert_false(node_space_is_lww(node, slice_text("m"), slice_text("set")));
    net_delete(net);
}

TEST(test_Q8_a_patch_survives_a_concurrent_switch_to_strong)
{
    struct net *net = net_formed(3, 3);

    for (unsigned run = 0; run < 20; run++) {
        char ns[] = {(char)('a' + run), 0};
        struct op move = space_patch(ns, strong), change = space_patch(ns, brief);

        move.key = slice_text("v3"); /* as in the requests of the etcd front end */
        (void)net_ask(net, 0, &move);
        net_run(net, run);
        assert_int_equal(net_do(net, 1, &change)->status, STATUS_OK);
        net_run(net, 200);
        assert_int_equal(holds(net, 2, ns).conflict, CONFLICT_STRONG);
        assert_int_equal(holds(net, 2, ns).ttl_ms, brief.ttl_ms);
    }
    net_delete(net);
}

TEST(test_a_patch_needs_a_quorum_although_cells_rule_out_the_lock)
{
    for (unsigned is_default = 0; is_default < 2; is_default++) {
        struct space_settings one = {.set = SPACE_CONSISTENCY, .consistency = CONSISTENCY_ONE};
        struct op patch = space_patch(is_default ? "_default" : "n", one);
        struct net *net = cell_net_parted();

        assert_int_equal(net_do(net, 0, &patch)->status, STATUS_OK);
        net_run(net, 3000);
        assert_int_equal(holds(net, 1, "n").consistency, CONSISTENCY_ONE);
        for (unsigned i = 1; i < net->count; i++)
            net->cut[0][i] = net->cut[i][0] = true;
        assert_int_equal(node_nslock_check(net->peers[0].node, &patch), STATUS_NO_ORDER);
        assert_int_equal(net_do(net, 0, &patch)->status, STATUS_DEADLINE);
        net_delete(net);
    }
    net_cell_max = 0;
}

TEST(test_object_lock_permits_steps_that_only_read)
{
    struct op op = {
        .kind = OP_SPACE_PUT,
        .ns = slice_text("vault"),
        .space = {.settings = strong, .has_history = true, .history_ms = HISTORY_FOREVER_MS}};
    struct net *net = net_formed(3, 3);

    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    op.space.locks_objects = true;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    for (unsigned run = 0; run < 4; run++) {
        struct writer steps = writer_local(64);
        buffer_auto parts = {.max = 256};

        edit_put(&steps, &(struct edit_step){.kind = run & 1 ? EDIT_DELETE : EDIT_GET});
        op = (struct op){
            .kind = OP_UPDATE,
            .ns = op.ns,
            .key = slice_text("k"),
            .kv = {.update = UPDATE_EDIT, .returns_value = true, .body = writer_done(&steps)}};
        if (run & 2) {
            assert_true(txn_part_append(
                &parts, &(struct txn_part){op.ns, op.key, UPDATE_EDIT, op.kv.body, SLICE_NONE}));
            op.key = SLICE_NONE;
            op.kv.update = UPDATE_TXN;
            op.kv.is_multi_row = true;
            op.kv.body = buffer_slice(&parts);
        }
        assert_int_equal(net_do(net, 1, &op)->status, run & 1 ? STATUS_OBJECT_LOCK : STATUS_OK);
    }
    net_delete(net);
}
