/* node_policies_test.c: snapshots after a clock error, or a change of their data. */
#include "history_net.h"

static const struct net_reply *open_after_error(struct net *net, uint64_t id, uint64_t ahead_ms)
{
    const struct op open = {
        .kind = OP_SNAPSHOT, .timeout_ms = 10000, .snapshot = {.id = id, .step = SNAPSHOT_OPEN}};
    struct node *wrong = net->peers[2].node;

    wrong->clock.last = crdt_stamp_of(wrong->wall_ms + ahead_ms);
    return net_do(net, 0, &open);
}

TEST(test_a_snapshot_is_later_than_every_write_or_is_refused)
{
    struct net *net = history_net();
    uint64_t latest = crdt_stamp_of(net->peers[2].node->wall_ms + 8000);

    assert_int_equal(open_after_error(net, 1, 8000)->status, STATUS_OK);
    assert_true(net->reply.revision > latest);
    /* It has waited, so that the writes that follow get their true times. */
    assert_true(crdt_stamp_ms(net->reply.revision) <= net->peers[0].node->wall_ms + 1000);
    assert_int_equal(open_after_error(net, 2, 86400000)->status, STATUS_FUTURE);
    net_delete(net);
}

TEST(test_restarts_do_not_add_up_to_a_clock_error)
{
    struct op open = {.kind = OP_SNAPSHOT, .snapshot = {.id = 1, .step = SNAPSHOT_OPEN}};
    struct net *net = net_formed(3, 3);

    for (unsigned i = 0; i < 12; i++) {
        net_kill(net, i % 3);
        net_boot(net, i % 3);
        net_run(net, 2000);
    }
    assert_int_equal(net_do(net, 0, &open)->status, STATUS_OK);
    assert_true(crdt_stamp_ms(net->reply.revision) <= net->peers[0].node->wall_ms + 11000);
    net_delete(net);
}

TEST(test_a_backup_gets_the_head_in_place_of_an_erased_version)
{
    struct net *net = history_net();
    struct op get = {.kind = OP_GET, .ns = slice_text("strong"), .key = slice_text("k")};
    struct op erase = {.kind = OP_PURGE, .ns = get.ns, .key = get.key};

    history_put(net, "strong", "k", "old");
    erase.purge.version.actor = net_do(net, 0, &get)->revision;
    get.at = open_after_error(net, 1, 100)->revision;
    history_put(net, "strong", "k", "new");
    erase.purge.version.stamp = get.at;
    assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &get)->status, STATUS_MISSING);
    get.kv.is_backup = true;
    assert_string_equal(net_do(net, 0, &get)->bodies[0], "new");
    net_delete(net);
}

TEST(test_deleting_a_strong_namespace_ends_a_snapshot)
{
    struct net *net = history_net();
    const struct op renew = {.kind = OP_SNAPSHOT, .snapshot = {.id = 1, .step = SNAPSHOT_RENEW}};
    const struct op delete = {
        .kind = OP_SPACE_DELETE, .ns = slice_text("strong"), .space.has_history = true};

    assert_int_equal(open_after_error(net, 1, 100)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &renew)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &renew)->status, STATUS_NO_HISTORY);
    net_delete(net);
}

TEST(test_a_snapshot_names_full_disks)
{
    struct net *net = history_net();

    for (unsigned i = 0; i < 3; i++)
        net->peers[i].commit = STATUS_NO_SPACE;
    net_run(net, 15000);
    assert_int_equal(open_after_error(net, 1, 0)->status, STATUS_NO_SPACE);
    net_delete(net);
}

TEST(test_the_past_is_read_without_a_replica_that_cannot_store_its_floor)
{
    for (unsigned full = 0; full < 3; full++) {
        struct net *net = history_net();
        uint64_t at;

        net->peers[full].commit = STATUS_NO_SPACE;
        net_run(net, 15000);
        history_put(net, "strong", "k", "old");
        at = history_moment(net);
        history_put(net, "strong", "k", "new");
        assert_int_equal(history_do(net, OP_GET, "strong", "k", at)->status, STATUS_OK);
        assert_string_equal(net->reply.bodies[0], "old");
        assert_int_equal(history_do(net, OP_LIST, "strong", "", at)->items, 1);
        net_delete(net);
    }
}

TEST(test_enabling_versioning_keeps_the_retention_and_creates_no_namespace)
{
    struct net *net = history_net();
    struct op enable = {.kind = OP_SPACE_PUT,
                        .condition = CONDITION_EXISTS,
                        .ns = slice_text("strong"),
                        .space = {.is_patch = true,
                                  .has_history = true,
                                  .is_history_default = true,
                                  .history_ms = HISTORY_FOREVER_MS}};

    assert_int_equal(net_do(net, 0, &enable)->status, STATUS_OK);
    assert_int_equal(node_policy(net->peers[0].node, enable.ns)->keep_ms, 3600000);
    enable.ns = slice_text("deleted");
    assert_int_equal(net_do(net, 0, &enable)->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_the_past_fails_for_lack_of_space_only_if_the_floor_is_refused)
{
    struct net *net = history_net();
    uint64_t at = history_moment(net);

    for (unsigned i = 0; i < 3; i++)
        net->peers[i].node->is_out_of_reserve = true;
    assert_int_equal(history_do(net, OP_LIST, "strong", "", at)->status, STATUS_OK);
    net->peers[1].commit = net->peers[2].commit = STATUS_NO_SPACE;
    net_run(net, 15000);
    at = history_moment(net);
    assert_int_equal(history_do(net, OP_LIST, "strong", "", at)->status, STATUS_NO_SPACE);
    net_delete(net);
}

TEST(test_a_paused_peer_does_not_move_the_horizon_by_an_old_retention)
{
    struct net *net = history_net();
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("eventual"),
                    .timeout_ms = 10000,
                    .space = {.history_ms = 3000, .has_history = true}};
    uint64_t moment;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 5000);
    net->peers[2].sleeps_until = net->now + INSTANT_S(20);
    net_run(net, 10000);
    op.space.history_ms = HISTORY_FOREVER_MS;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    history_put(net, "eventual", "k", "old");
    moment = history_moment(net);
    history_put(net, "eventual", "k", "new");
    net_run(net, 20000);
    assert_int_equal(history_do(net, OP_GET, "eventual", "k", moment)->status, STATUS_OK);
    assert_string_equal(net->reply.bodies[0], "old");
    net_delete(net);
}

TEST(test_a_peer_that_returns_does_not_complete_a_policy_again)
{
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("eventual"),
                    .timeout_ms = 10000,
                    .space = {.history_ms = HISTORY_FOREVER_MS, .has_history = true}};
    const struct history_policy *policy;
    uint64_t moment;

    net->peers[1].sleeps_until = net->now + INSTANT_MS(1500);
    (void)net_ask(net, 2, &op);
    net_run(net, 1200);
    assert_non_null(policy = node_policy(net->peers[2].node, op.ns));
    assert_true(policy->ack_count == 2 && !node_policy_is_complete(policy));
    net->peers[2].sleeps_until = net->now + INSTANT_S(20);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    history_put(net, "eventual", "k", "old");
    moment = history_moment(net);
    history_put(net, "eventual", "k", "new");
    net_run(net, 30000);
    assert_int_equal(history_do(net, OP_GET, "eventual", "k", moment)->status, STATUS_OK);
    assert_string_equal(net->reply.bodies[0], "old");
    net_delete(net);
}

/* A peer without the policy proposes versions without a time. Another peer's round may adopt one,
 * which then seems older than the snapshot. */
TEST(test_a_snapshot_reaches_a_peer_that_is_linked_but_considered_dead)
{
    const struct op open = {.kind = OP_SNAPSHOT, .snapshot = {.id = 1, .step = SNAPSHOT_OPEN}};
    struct net *net = net_formed(3, 3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("strong"),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    struct node *first = net->peers[0].node;
    uint64_t third = net->peers[2].node->self, at;
    const struct node_link *link;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (char key[] = "a"; *key <= 'z'; ++*key)
        history_put(net, "strong", key, "old");
    net->cut[0][2] = net->cut[2][0] = net->cut[1][2] = net->cut[2][1] = true;
    net_run(net, 20000);
    net->cut[0][2] = net->cut[2][0] = false;
    first->fx = &net->fx;
    link = node_link_for(first, third);
    net_step(net, &net->peers[0], &(struct event){.kind = EVENT_TIMER});
    while (link->state == LINK_DIALING || link->state == LINK_SHAKING)
        net_run(net, 1);
    net->peers[2].sleeps_until = net->now + INSTANT_MS(200);
    at = net_do(net, 0, &open)->revision;
    assert_true(link->state == LINK_READY && !node_peer_is_reachable(first, third));
    net_kill(net, 1);
    net_run(net, 1000);
    for (char key[] = "a"; *key <= 'z'; ++*key) {
        op = net_op(OP_PUT, key, "new");
        op.ns = slice_text("strong");
        (void)net_do(net, 2, &op);
        op = (struct op){.kind = OP_GET, .ns = op.ns, .key = op.key};
        assert_string_equal(net_do(net, 0, &op)->bodies[0], "new");
    }
    net_boot(net, 1);
    net_run(net, 10000);
    op.at = at;
    op.kv.is_backup = true;
    for (char key[] = "a"; *key <= 'z'; ++*key) {
        op.key = slice_text(key);
        assert_string_equal(net_do(net, 0, &op)->bodies[0], "old");
    }
    net_delete(net);
}

TEST(test_a_large_write_does_not_overtake_a_policy)
{
    static const uint8_t large[2 * FRAME_CHUNK_MAX];
    const struct op open = {.kind = OP_SNAPSHOT, .snapshot = {.id = 1, .step = SNAPSHOT_OPEN}};

    for (unsigned has_bulk_link = 0; has_bulk_link < 2; has_bulk_link++) {
        struct net *net = net_formed(2, 2);
        struct op put = net_op(OP_PUT, "k", "");
        link_id main = node_peer(net->peers[0].node, net->peers[1].node->self)->link->id;

        put.kv.body = slice_of(large, sizeof(large));
        if (has_bulk_link)
            assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
        net->bytes_per_ms = 1000000;
        for (unsigned i = 0; i < NET_LINKS; i++)
            for (unsigned side = 0; side < 2; side++)
                if (net->links[i].peer[side] == 0 && net->links[i].link[side] == main)
                    net->links[i].wires[!side].busy_until = net->now + INSTANT_MS(500);
        (void)net_ask(net, 0, &open);
        (void)net_ask(net, 0, &put);
        net_run(net, 100);
        assert_int_equal(net->peers[1].node->history.on_count, 1);
        net_delete(net);
    }
}

TEST(test_a_history_begins_after_a_write_that_a_fast_clock_has_dated)
{
    struct net *net = net_formed(3, 3);
    struct op on = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("eventual"),
                    .space = {.history_ms = HISTORY_FOREVER_MS, .has_history = true}};
    struct op put = net_op(OP_PUT, "k", "old");
    struct node *fast = net->peers[2].node;
    uint64_t written;

    net->wall_ahead_ms[2] = 900;
    net_run(net, 1000);
    written = fast->clock.last = crdt_stamp_of(fast->wall_ms + CRDT_CLOCK_AHEAD_MS);
    put.ns = on.ns;
    assert_int_equal(net_do(net, 2, &put)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &on)->status, STATUS_OK);
    assert_true(node_history_since(net->peers[0].node, on.ns) > written);
    net_delete(net);
}
