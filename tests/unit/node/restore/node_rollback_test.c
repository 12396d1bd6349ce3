/* node_rollback_test.c: previews, prefixes and refusals of a rollback. */
#include "hint_net.h"
#include "history/history_net.h"

static enum status roll_back(struct net *net, const char *ns, uint64_t at, bool is_dry_run)
{
    struct op op = {.kind = OP_ROLLBACK,
                    .ns = slice_text(ns),
                    .at = at,
                    .awaits_job = true,
                    .rollback = {.prefix = slice_text("a/"), .is_dry_run = is_dry_run}};

    return net_do(net, net->peers[1].node ? 1 : 0, &op)->status;
}

TEST(test_only_a_real_run_changes_keys_and_only_under_its_prefix)
{
    struct net *net = history_net();

    for (unsigned i = 0; i < 2; i++) {
        const char *ns = HISTORY_SPACES[i];
        uint64_t then;

        history_put(net, ns, "a/deleted", "old");
        history_put(net, ns, "a/changed", "old");
        history_put(net, ns, "b/changed", "old");
        then = history_moment(net);
        assert_int_equal(history_do(net, OP_DELETE, ns, "a/deleted", 0)->status, STATUS_OK);
        history_put(net, ns, "a/changed", "new");
        history_put(net, ns, "a/created", "new");
        history_put(net, ns, "b/changed", "new");
        assert_int_equal(roll_back(net, ns, then, true), STATUS_OK);
        assert_string_equal(history_do(net, OP_GET, ns, "a/changed", 0)->bodies[0], "new");
        assert_int_equal(roll_back(net, ns, then, false), STATUS_OK);
        assert_string_equal(history_do(net, OP_GET, ns, "a/deleted", 0)->bodies[0], "old");
        assert_string_equal(history_do(net, OP_GET, ns, "a/changed", 0)->bodies[0], "old");
        assert_int_equal(history_do(net, OP_GET, ns, "a/created", 0)->status, STATUS_MISSING);
        assert_string_equal(history_do(net, OP_GET, ns, "b/changed", 0)->bodies[0], "new");
    }
    net_delete(net);
}

/* Sends a request for the eventual key `name` that only one peer has to carry out. */
static const struct net_reply *at_one(struct net *net, unsigned peer, enum op_kind kind,
                                      struct slice name)
{
    struct op op = {
        .kind = kind, .consistency = CONSISTENCY_ONE, .ns = slice_text("eventual"), .key = name};

    op.kv.update = kind == OP_UPDATE ? UPDATE_ADD : 0;
    return net_do(net, peer, &op);
}

/* As after an interrupted attempt, only the last peer has undone a write, an add and a delete. */
TEST(test_U10_a_past_state_that_only_a_minority_has_is_written_again)
{
    const struct slice created = slice_text("a/new"), deleted = slice_text("a/old");
    const struct slice member = slice_of("a/s\0\3m", 6);
    struct net *net = history_net();
    uint64_t then;

    hint_no_rounds_at_all(net);
    assert_int_equal(at_one(net, 0, OP_PUT, deleted)->status, STATUS_OK);
    assert_int_equal(at_one(net, 0, OP_UPDATE, slice_of("a/s\0\3n", 6))->status, STATUS_OK);
    then = history_moment(net);
    assert_int_equal(at_one(net, 0, OP_PUT, created)->status, STATUS_OK);
    assert_int_equal(at_one(net, 0, OP_UPDATE, member)->status, STATUS_OK);
    assert_int_equal(at_one(net, 0, OP_DELETE, deleted)->status, STATUS_OK);
    net_run(net, 100);
    net->cut[2][0] = net->cut[2][1] = true;
    assert_int_equal(at_one(net, 2, OP_DELETE, created)->status, STATUS_OK);
    assert_int_equal(at_one(net, 2, OP_DELETE, member)->status, STATUS_OK);
    assert_int_equal(at_one(net, 2, OP_PUT, deleted)->status, STATUS_OK);
    net->cut[2][0] = net->cut[2][1] = false;
    assert_int_equal(roll_back(net, "eventual", then, false), STATUS_OK);
    net_kill(net, 2);
    assert_int_equal(history_do(net, OP_GET, "eventual", "a/new", 0)->status, STATUS_MISSING);
    assert_int_equal(history_do(net, OP_GET, "eventual", "a/old", 0)->status, STATUS_OK);
    assert_int_equal(at_one(net, 1, OP_GET, member)->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_time_outside_the_history_is_refused)
{
    struct net *net = history_net();
    uint64_t now = history_moment(net), minute = crdt_stamp_of(60000);

    assert_int_equal(roll_back(net, "strong", now - minute, false), STATUS_NO_HISTORY);
    assert_int_equal(roll_back(net, "strong", now + minute, false), STATUS_FUTURE);
    assert_int_equal(roll_back(net, "other", now, false), STATUS_NO_HISTORY);
    net_delete(net);
}

static void forget(struct net *net, unsigned index)
{
    struct op op = {.kind = OP_FORGET,
                    .forget = {.id = slice_of(net->peers[index].identity.id.bytes, NODE_ID_SIZE),
                               .is_forced = true}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 10000);
}

TEST(test_a_key_that_was_lost_with_its_history_and_restored_is_not_deleted)
{
    for (unsigned i = 0; i < 2; i++) {
        struct net *net = history_net();
        struct op put = net_op(OP_PUT, "a/lost", "old");
        const char *ns = HISTORY_SPACES[i];
        uint64_t before, after;

        history_put(net, ns, "a/kept", "old");
        net_run(net, 100);
        net_kill(net, 0);
        net_run(net, 10000);
        put.ns = slice_text(ns);
        assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK);
        before = op_time_of(net->peers[1].node->wall_ms + 100);
        net_kill(net, 1);
        net_kill(net, 2);
        net_boot(net, 0);
        net_run(net, 30000);
        forget(net, 1);
        forget(net, 2);
        after = history_moment(net);
        history_put(net, ns, "a/lost", "restored");
        history_put(net, ns, "a/kept", "new");
        net_kill(net, 0);
        net_boot(net, 0);
        net_run(net, 30000);
        assert_int_equal(roll_back(net, ns, before, false), STATUS_NO_HISTORY);
        assert_int_equal(history_do(net, OP_GET, ns, "a/lost", before)->status, STATUS_NO_HISTORY);
        assert_string_equal(history_do(net, OP_GET, ns, "a/lost", 0)->bodies[0], "restored");
        assert_int_equal(roll_back(net, ns, after, false), STATUS_OK);
        assert_string_equal(history_do(net, OP_GET, ns, "a/kept", 0)->bodies[0], "old");
        assert_int_equal(history_do(net, OP_GET, ns, "a/lost", 0)->status, STATUS_MISSING);
        net_delete(net);
    }
}

/* Two peers recover at once. After a crash, they still have every acknowledged version. */
TEST(test_history_is_lost_with_empty_or_damaged_stores_but_not_in_a_crash)
{
    enum { CRASHED, EMPTIED, DAMAGED };

    for (unsigned cause = CRASHED; cause <= DAMAGED; cause++) {
        struct net *net = history_net();
        uint64_t then = history_moment(net);

        for (unsigned i = 1; i < 3; i++) {
            struct event opened = {
                .kind = EVENT_OPENED,
                .opened = {.is_recovering = true, .is_damaged = cause == DAMAGED}};

            net_kill(net, i);
            if (cause == EMPTIED) {
                store_memory_delete(net->peers[i].memory);
                net->peers[i].memory = store_memory_new(64u << 20);
            }
            net_make(net, i);
            opened.opened.boot_counter = ++net->peers[i].boots;
            opened.opened.actor = 100 + i;
            net_step(net, &net->peers[i], &opened);
        }
        net_run(net, 30000);
        assert_int_equal(roll_back(net, "strong", then, false),
                         cause == CRASHED ? STATUS_OK : STATUS_NO_HISTORY);
        net_delete(net);
    }
}

TEST(test_each_damage_of_the_only_replica_moves_the_start_of_the_history)
{
    struct net *net = net_formed(1, 1);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("eventual"),
                    .space = {.history_ms = 3600000, .has_history = true}};

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    for (unsigned i = 0; i < 3; i++) { /* the first time, the log was only cut short */
        uint64_t then = history_moment(net);
        struct event opened = {.kind = EVENT_OPENED,
                               .opened = {++net->peers[0].boots, 100 + i, true, i > 0}};

        net_step(net, &net->peers[0], &opened);
        net_run(net, 10000);
        assert_int_equal(history_do(net, OP_GET, "eventual", "k", then)->status,
                         i > 0 ? STATUS_NO_HISTORY : STATUS_MISSING);
    }
    net_delete(net);
}

TEST(test_forgetting_a_minority_loses_no_history)
{
    struct net *net = history_net();
    uint64_t then = history_moment(net);

    net_kill(net, 1); /* it only restarts */
    net_kill(net, 2);
    net_run(net, 30000);
    forget(net, 2);
    net_boot(net, 1);
    net_run(net, 30000);
    history_put(net, "strong", "a/created", "new");
    assert_int_equal(roll_back(net, "strong", then, false), STATUS_OK);
    assert_int_equal(history_do(net, OP_GET, "strong", "a/created", 0)->status, STATUS_MISSING);
    net_delete(net);
}

/* A rollback keeps the LockIndex, so a key that differs only in that is not written. */
TEST(test_a_lock_index_is_not_rolled_back)
{
    struct net *net = history_net();
    uint8_t meta[3 + 23 + 3 + 8] = {META_LOCK, 0, 23, [25] = 1, META_CREATED, 0, 8};
    struct op op = {.kind = OP_PUT,
                    .ns = slice_text("strong"),
                    .key = slice_text("a/lock"),
                    .kv = {.body = slice_text("free"), .meta = slice_of(meta, sizeof meta)}};
    uint64_t then, etag;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    then = history_moment(net);
    meta[25] = 2;
    etag = net_do(net, 0, &op)->etag;
    assert_int_equal(roll_back(net, "strong", then, false), STATUS_OK);
    assert_int_equal(history_do(net, OP_GET, "strong", "a/lock", 0)->etag, etag);
    net_delete(net);
}

TEST(test_a_key_that_a_consul_session_holds_is_skipped)
{
    struct net *net = history_net();
    uint8_t meta[3 + 23] = {META_LOCK, [4] = 1};
    struct writer length = writer_over(meta + 1, 2);
    struct op op = {.kind = OP_PUT,
                    .ns = slice_text("strong"),
                    .key = slice_text("a/lock"),
                    .kv = {.body = slice_text("held"), .meta = slice_of(meta, sizeof meta)}};
    uint64_t then;

    write_u16(&length, 23);
    history_put(net, "strong", "a/lock", "free");
    then = history_moment(net);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(roll_back(net, "strong", then, false), STATUS_OK);
    assert_string_equal(history_do(net, OP_GET, "strong", "a/lock", 0)->bodies[0], "held");
    net_delete(net);
}

static void increment(struct net *net, unsigned peer, const char *key)
{
    static const uint8_t one[8] = {[7] = 1};
    struct op op = {.kind = OP_UPDATE,
                    .ns = slice_text("eventual"),
                    .key = slice_text(key),
                    .kv = {.update = (uint8_t)TYPE_COUNTER, .body = slice_of(one, sizeof(one))}};

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
}

TEST(test_the_removal_of_a_counter_does_not_win_against_the_restored_value)
{
    static const char *const keys[] = {"a/0", "a/1", "a/2", "a/3", "a/4", "a/5", "a/6", "a/7"};
    struct net *net = history_net();
    struct op lww = {.kind = OP_SPACE_PUT,
                     .ns = slice_text("eventual"),
                     .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_LWW}};
    uint64_t then;

    assert_int_equal(net_do(net, 0, &lww)->status, STATUS_OK);
    for (unsigned i = 0; i < 8; i++)
        history_put(net, "eventual", keys[i], "old");
    then = history_moment(net);
    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(history_do(net, OP_DELETE, "eventual", keys[i], 0)->status, STATUS_OK);
        increment(net, 0, keys[i]);
    }
    assert_int_equal(roll_back(net, "eventual", then, false), STATUS_OK);
    for (unsigned i = 0; i < 8; i++)
        assert_int_equal(history_do(net, OP_GET, "eventual", keys[i], 0)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_counter_stays_in_the_history_after_repeated_rollbacks_to_one_time)
{
    struct net *net = history_net();
    uint64_t first, second, between;

    for (unsigned i = 0; i < net->count; i++)
        gc_on(net, i);
    increment(net, 0, "a/n");
    first = history_moment(net);
    increment(net, 0, "a/n");
    second = history_moment(net);
    for (unsigned round = 0; round < 3; round++) {
        assert_int_equal(roll_back(net, "eventual", first, false), STATUS_OK);
        between = history_moment(net);
        assert_int_equal(roll_back(net, "eventual", second, false), STATUS_OK);
        assert_int_equal(history_do(net, OP_GET, "eventual", "a/n", between)->number, 1);
        net_run(net, 10000); /* the version vector is pruned */
    }
    net_delete(net);
}

TEST(test_concurrent_rollbacks_to_different_times_do_not_add_up_a_counter)
{
    struct net *net = history_net();
    struct op op = {.kind = OP_ROLLBACK, .ns = slice_text("eventual"), .awaits_job = true};
    uint64_t times[2];

    increment(net, 0, "a/n");
    for (unsigned i = 0; i < 2; i++)
        times[i] = history_moment(net);
    net->delay_ms = 10;
    for (unsigned lead_ms = 0; lead_ms < 60; lead_ms += 10) { /* with some, the writes cross */
        increment(net, 0, "a/n");
        increment(net, 0, "a/n");
        for (unsigned i = 0; i < 2; i++) {
            op.at = times[i];
            (void)net_ask(net, 1 - i, &op);
            net_run(net, i == 0 ? lead_ms : 2000);
        }
        assert_int_equal(history_do(net, OP_GET, "eventual", "a/n", 0)->number, 1);
    }
    net_delete(net);
}

TEST(test_a_version_that_only_a_returning_replica_has_is_not_mistaken_for_another)
{
    struct net *net = net_formed(3, 3);
    struct op on = {.kind = OP_SPACE_PUT,
                    .ns = slice_text("n"),
                    .space = {.has_history = true, .history_ms = 3600000}};
    struct op op = {.kind = OP_ROLLBACK, .ns = on.ns, .key = slice_text("k"), .awaits_job = true};
    static struct crdt_object first;
    struct blob *row;

    history_put(net, "n", "k", "first");
    row = history_head(net, "n");
    assert_int_equal(crdt_object_decode(blob_slice(row), &first), STATUS_OK);
    op.rollback.version.stamp = crdt_object_time(&first);
    blob_drop(&row);
    net_kill(net, 2);
    net_run(net, 20000);
    history_put(net, "n", "k", "second");
    assert_int_equal(net_do(net, 0, &on)->status, STATUS_OK);
    net_run(net, 3000);
    history_put(net, "n", "k", "third");
    net_boot(net, 2);
    net_run(net, 30000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_MISSING);
    assert_string_equal(history_do(net, OP_GET, "n", "k", 0)->bodies[0], "third");
    net_delete(net);
}
