/* node_rewind_test.c: the cluster recovers from clocks that were far ahead, or showed 1970. */
#include "history/history_net.h"
#include "room.h"
#include "service_net.h"
#include "paxos/strong_net.h"
#include "watch_net.h"

#define YEAR_MS 31536000000ull

static uint64_t true_ms(const struct net *net)
{
    return NET_WALL_MS + net->now / 1000u;
}

static void set_clocks(struct net *net, uint64_t ahead_ms)
{
    for (unsigned i = 0; i < net->count; i++)
        net->wall_ahead_ms[i] = ahead_ms;
    net_run(net, 5000);
}

static const struct result_cluster *status_of(struct net *net, unsigned index)
{
    return &net_do(net, index, &(struct op){.kind = OP_CLUSTER})->cluster;
}

static enum status open_snapshot(struct net *net, uint64_t id)
{
    return net_do(net, 0, &(struct op){.kind = OP_SNAPSHOT, .snapshot.id = id})->status;
}

static struct op route_op(uint8_t record[256])
{
    struct writer out = writer_over(record, 256);

    route_write(&(struct route){.service = slice_text("shop"), .path = slice_text("/")}, &out);
    return (struct op){.kind = OP_SERVICE,
                       .service = {.step = SERVICE_ROUTE,
                                   .id = slice_text("shop"),
                                   .is_enabled = true,
                                   .record = writer_done(&out)}};
}

TEST(test_a_peer_with_a_route_boots_in_1970)
{
    struct net *net = net_formed(1, 1);
    uint8_t record[256];
    struct op route = route_op(record);

    assert_int_equal(net_do(net, 0, &route)->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_kill(net, 0);
    net->wall_ahead_ms[0] = 0 - true_ms(net);
    net_boot(net, 0);
    net_run(net, 3000);
    assert_string_equal(net_value(net, 0, "k")->bodies[0], "v");
    assert_int_equal(net->peers[0].node->state.loop->overdue_runs, 0);
    net_delete(net);
}

/* A timer is set to the past at the instant in which it has fired. */
TEST(test_a_stuck_timer_slows_down_and_stops_nothing)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct event timer = {.kind = EVENT_TIMER};

    for (unsigned i = 0; i < 1100; i++) {
        net->now = node->now + 1;
        net_step(net, &net->peers[0], &timer);
        node->hooks->timers[SUBSYSTEM_PERSIST].fired = net->now;
        heap_set(&node->timers, &node->hooks->timers[SUBSYSTEM_PERSIST].in_timers, 0);
        node->state.loop->overdue_runs = i;
        net_step(net, &net->peers[0], &timer);
        assert_int_equal(node_deadline(node) - net->now, i + 1 < 1000 ? 1 : INSTANT_MS(1));
    }
    assert_int_equal(net->traces[TRACE_TIMER_SPINS], 1);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    net_run(net, 10);
    assert_int_equal(node->state.loop->overdue_runs, 0);
    net_delete(net);
}

TEST(test_a_fast_clock_that_boots_first_leaves_nothing_behind)
{
    struct net *net = strong_net(3);
    uint8_t record[256];
    struct op route = route_op(record);

    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    net->wall_ahead_ms[0] = YEAR_MS;
    net_boot(net, 0);
    net_run(net, 3000);
    assert_int_equal(net_do(net, 0, &route)->status, STATUS_UNREACHABLE);
    assert_int_not_equal(net_value(net, 0, "k")->status, STATUS_OK);
    net_boot(net, 1);
    net_boot(net, 2);
    net_run(net, 5000);
    assert_int_equal(net->traces[TRACE_CLOCK_REWOUND], 1);
    for (unsigned i = 0; i < 3; i++)
        assert_in_range(status_of(net, i)->stamps_ahead_ms, 50000, 60000);
    net_kill(net, 0); /* its stored promises must not be a year ahead either */
    net_boot(net, 0);
    net_run(net, 60000);
    assert_int_equal(net_do(net, 0, &route)->status, STATUS_OK);
    assert_int_equal(status_of(net, 1)->stamps_ahead_ms, 0);
    assert_true(crdt_stamp_ms(net->peers[0].node->state.persist->promised_before) <
                true_ms(net) + 15000);
    assert_int_equal(open_snapshot(net, 1), STATUS_OK);
    net_delete(net);
}

TEST(test_a_strong_key_gets_a_higher_revision_and_the_right_date)
{
    struct net *net = strong_net(3);
    uint64_t revision;

    set_clocks(net, YEAR_MS);
    revision = strong_do(net, 0, OP_PUT, "old")->revision;
    set_clocks(net, 0);
    assert_true(strong_do(net, 0, OP_PUT, "new")->revision > revision);
    assert_in_range(strong_do(net, 1, OP_GET, NULL)->modified_ms, true_ms(net) - 1000,
                    true_ms(net));
    net_delete(net);
}

/* A snapshot that was abandoned in the future ends. The history of that time is reported. */
TEST(test_snapshots_recover_although_a_history_is_on)
{
    struct net *net = strong_net(3);
    struct op history = {.kind = OP_SPACE_PUT,
                         .ns = slice_text("n"),
                         .space = {.has_history = true, .history_ms = 86400000}};
    struct op get = net_op(OP_GET, "k", NULL);

    assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
    set_clocks(net, YEAR_MS);
    net_run(net, 15000);
    assert_int_equal(open_snapshot(net, 1), STATUS_OK);
    get.at = net->reply.revision;
    assert_int_equal(net_do(net, 0, &get)->status, STATUS_MISSING);
    assert_true(net->peers[0].node->history.floor >= get.at);
    set_clocks(net, 0);
    net_run(net, 60000);
    assert_int_equal(net->peers[1].node->history.on_count, 1);
    assert_int_equal(open_snapshot(net, 2), STATUS_OK);
    assert_string_equal(status_of(net, 1)->future_history.text, "n");
    net_delete(net);
}

/* The clocks are behind for a moment, while the peers run or when they boot. */
TEST(test_the_past_stays_as_it_was_read)
{
    for (unsigned run = 0; run < 4; run++) {
        const char *ns = HISTORY_SPACES[run / 2];
        struct net *net = history_net();
        unsigned reboots = run % 2;
        uint64_t at;

        history_put(net, ns, "k", "old");
        at = history_moment(net);
        assert_int_equal(history_do(net, OP_GET, ns, "k", at)->status, STATUS_OK);
        net_run(net, 1500);
        for (unsigned i = 0; i < 3 * reboots; i++) {
            net_kill(net, i);
            net->wall_ahead_ms[i] = 0 - (uint64_t)600000;
        }
        for (unsigned i = 0; i < 3 * reboots; i++)
            net_boot(net, i);
        set_clocks(net, 0 - (uint64_t)600000);
        net_run(net, 10000);
        assert_int_equal(history_do(net, OP_GET, ns, "k", at)->status, STATUS_FUTURE);
        history_put(net, ns, "k", "new");
        history_put(net, ns, "added", "new");
        set_clocks(net, 0);
        assert_int_equal(history_do(net, OP_GET, ns, "added", at)->status, STATUS_MISSING);
        assert_string_equal(history_do(net, OP_GET, ns, "k", at)->bodies[0], "old");
        net_delete(net);
    }
}

TEST(test_a_dry_run_of_a_rollback_counts_as_a_read)
{
    struct net *net = history_net();
    struct op op = {.kind = OP_ROLLBACK, .ns = slice_text("strong"), .rollback.is_dry_run = true};

    history_put(net, "strong", "k", "old");
    op.at = history_moment(net);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(node_policy(net->peers[0].node, op.ns)->read, op.at);
    net_delete(net);
}

/* The clocks leap ahead while the peers run, or while they are down. */
TEST(test_a_read_under_fast_clocks_misdates_no_eventual_write)
{
    for (unsigned reboots = 0; reboots < 2; reboots++) {
        struct net *net = history_net();
        uint64_t at;

        history_put(net, "eventual", "k", "old");
        for (unsigned i = 0; i < 3 * reboots; i++) {
            net_kill(net, i);
            net->wall_ahead_ms[i] = 600000;
        }
        for (unsigned i = 0; i < 3 * reboots; i++)
            net_boot(net, i);
        set_clocks(net, 600000);
        at = crdt_stamp_of(true_ms(net) + 599000);
        assert_int_equal(history_do(net, OP_GET, "eventual", "k", at)->status, STATUS_OK);
        net_run(net, 1500);
        set_clocks(net, 0);
        net_run(net, 65000);
        history_put(net, "eventual", "k", "new");
        at = history_moment(net);
        assert_string_equal(history_do(net, OP_GET, "eventual", "k", at)->bodies[0], "new");
        net_delete(net);
    }
}

TEST(test_a_backup_learns_that_a_strong_history_is_misdated)
{
    struct net *net = history_net();
    struct op scan = {.kind = OP_SCAN, .scan = {.is_backup = true, .limit = 10}};
    uint64_t at;
    bool has_misdated = false;

    set_clocks(net, 600000);
    at = crdt_stamp_of(true_ms(net) + 599000);
    assert_int_equal(history_do(net, OP_GET, "strong", "k", at)->status, STATUS_MISSING);
    net_run(net, 1500);
    set_clocks(net, 0);
    net_run(net, 65000);
    assert_int_equal(open_snapshot(net, 1), STATUS_OK);
    scan.at = net->reply.revision;
    history_put(net, "strong", "k", "after the snapshot");
    for (; net_do(net, 0, &scan)->status == STATUS_OK && !has_misdated; scan.scan.partition++)
        has_misdated = net->reply.has_misdated;
    assert_true(has_misdated);
    net_delete(net);
}

TEST(test_a_misdated_version_is_not_taken_for_a_missing_key)
{
    struct net *net = history_net();
    uint64_t before, between;

    set_clocks(net, 600000);
    history_put(net, "eventual", "k", "misdated");
    set_clocks(net, 0);
    net_run(net, 65000);
    before = history_moment(net);
    history_put(net, "eventual", "k", "second");
    between = history_moment(net);
    history_put(net, "eventual", "k", "third");
    assert_int_equal(history_do(net, OP_GET, "eventual", "k", before)->status, STATUS_MISDATED);
    assert_string_equal(history_do(net, OP_GET, "eventual", "k", between)->bodies[0], "second");
    net_run(net, 490000); /* the wrong time is less than a minute away */
    history_put(net, "eventual", "k", "fourth");
    assert_int_equal(history_do(net, OP_GET, "eventual", "k", before)->status, STATUS_MISDATED);
    net_delete(net);
}

TEST(test_records_from_the_future_do_not_move_the_clocks_again)
{
    struct net *net = net_formed(3, 3);
    uint8_t record[256];
    struct op route = route_op(record);
    struct op space = {.kind = OP_SPACE_PUT,
                       .ns = slice_text("n"),
                       .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_LWW}};

    set_clocks(net, YEAR_MS);
    assert_int_equal(net_do(net, 0, &route)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &space)->status, STATUS_OK);
    service_put(net, 0, "web-1", CHECK_HTTP);
    set_clocks(net, 0);
    net_run(net, 65000);
    space.space.settings.conflict = CONFLICT_SIBLINGS;
    assert_int_equal(net_do(net, 1, &route)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &space)->status, STATUS_OK);
    net_kill(net, 2);
    net_boot(net, 2);
    net_run(net, 15000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(status_of(net, i)->stamps_ahead_ms, 0);
    assert_int_equal(open_snapshot(net, 1), STATUS_OK);
    net_delete(net);
}

TEST(test_health_reports_replace_those_from_the_future)
{
    struct net *net = net_formed(3, 3);

    set_clocks(net, YEAR_MS);
    service_put(net, 0, "web-1", CHECK_HTTP);
    net_run(net, 1000);
    set_clocks(net, 0);
    net->peers[0].finds = 2;
    net_run(net, 3000);
    assert_int_equal(service_health(net, 2, "web-1"), HEALTH_CRITICAL);
    net_delete(net);
}

TEST(test_watchers_miss_nothing_when_timestamps_fall)
{
    struct net *net = net_formed(3, 3);
    struct op resumed = watch_all;
    ticket asker;

    set_clocks(net, YEAR_MS);
    asker = watch_ready(net, 0, &watch_all);
    watch_run(net, 0, asker, 3000);
    net_put(net, 1, "a", "1");
    watch_run(net, 0, asker, 100);
    resumed.watch.cursor = watch_last(net, asker, "a")->cursor;
    memset(net->wall_ahead_ms, 0, sizeof(net->wall_ahead_ms));
    watch_run(net, 0, asker, 5000);
    net_put(net, 1, "b", "2");
    watch_run(net, 0, asker, 100);
    assert_string_equal(watch_last(net, asker, "b")->body, "2");
    asker = watch_ready(net, 2, &resumed);
    assert_int_equal(watch_told(net, 0, asker, WATCH_RESET, NULL), 1);
    net_delete(net);
}

/* The clocks are corrected while the peers run, or while they are down. */
TEST(test_a_cursor_from_wrong_clocks_stays_invalid_when_its_time_comes)
{
    for (unsigned reboots = 0; reboots < 2; reboots++) {
        struct net *net = net_formed(1, 1);
        struct op list = {.kind = OP_LIST, .ns = watch_all.ns}, resumed = watch_all;
        struct watch_cursor later;

        net_kill(net, 0);
        net_boot(net, 0);
        set_clocks(net, 100000);
        assert_int_equal(net->peers[0].node->clocks.rewinds, 0);
        resumed.watch.cursor = net_do(net, 0, &list)->cursor;
        for (unsigned i = 0; i < 2; i++) { /* the second boot must remember the correction */
            if (reboots || i > 0) {
                net_kill(net, 0);
                net->wall_ahead_ms[0] = 0;
                net_boot(net, 0);
            }
            set_clocks(net, 0);
            net_put(net, 0, "a", "1");
        }
        net_run(net, 65000);
        later = net_do(net, 0, &list)->cursor;
        net_run(net, 35000);
        assert_int_equal(watch_told(net, 0, watch_ready(net, 0, &resumed), WATCH_RESET, NULL), 1);
        resumed.watch.cursor = later;
        assert_int_equal(watch_told(net, 0, watch_ready(net, 0, &resumed), WATCH_RESET, NULL), 0);
        net_delete(net);
    }
}

/* While no majority is there, a clock jumps ahead and is then set to 1970. */
TEST(test_an_unconfirmed_time_continues_when_the_clock_is_set_back)
{
    struct net *net = net_formed(3, 3);

    net_run(net, 5000);
    net_kill(net, 1);
    net_kill(net, 2);
    set_clocks(net, YEAR_MS);
    set_clocks(net, 0 - true_ms(net));
    assert_in_range(net->peers[0].node->wall_ms, true_ms(net) - 2000, true_ms(net) + 1000);
    net_delete(net);
}
