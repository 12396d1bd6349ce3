/* node_barrier_test.c: readers of stored rows see the writes that are only in the tail of a log. */
#include "gc_net.h"
#include "log/log_net.h"
#include "paxos/table_net.h"
#include "together_net.h"

#define HOUR_MS 3600000
#define NS {(const uint8_t *)LOCKS, sizeof(LOCKS) - 1}

static const struct op LIST = {.kind = OP_LIST, .ns = NS};
static const struct op PROGRAM = {.kind = OP_UPDATE, .ns = NS, .kv.update = UPDATE_PROGRAM};

static const struct net_reply *succeed(struct net *net, unsigned peer, const struct op *op)
{
    assert_int_equal(net_do(net, peer, op)->status, STATUS_OK);
    return &net->reply;
}

/* Returns the present, and lets it become the past. */
static uint64_t moment(struct net *net)
{
    uint64_t time = op_time_of(net->peers[0].node->wall_ms);

    net_run(net, 1);
    return time;
}

static const char *read_at(struct net *net, unsigned peer, uint64_t at)
{
    struct op get = strong_op(OP_GET, NULL);

    get.at = at;
    return succeed(net, peer, &get)->bodies[0];
}

/* Returns how many rows of LOCKS a scan of all partitions finds. */
static unsigned scan_all(struct net *net, unsigned peer, uint64_t at)
{
    struct op scan = {.kind = OP_SCAN, .at = at, .scan = {.is_onward = true, .is_backup = at != 0}};
    unsigned count = 0;

    do {
        struct reader in;
        struct row row;

        scan.scan.partition = succeed(net, peer, &scan)->partition;
        in = reader_over(slice_of(net->packed, net->packed_size));
        while (row_read(&in, &row) == STATUS_OK)
            count += slice_equal(row.ns, slice_text(LOCKS));
    } while (net->reply.is_truncated);
    return count;
}

TEST(test_a_listing_shows_the_last_write_even_if_the_sequencer_has_died)
{
    struct net *net = together_net(5, 0);
    unsigned sequencer = together_owner(net, 0);

    for (unsigned peer = 0; peer < 5; peer++) {
        together_write(net, peer, "k", peer % 2 ? NULL : "v");
        assert_int_equal(succeed(net, (peer + 1) % 5, &LIST)->items, peer % 2 == 0);
    }
    together_write(net, sequencer, "last", "v");
    net_kill(net, sequencer);
    assert_int_equal(succeed(net, (sequencer + 1) % 5, &LIST)->items, 2);
    net_delete(net);
}

TEST(test_a_replica_that_lags_behind_does_not_depose_the_sequencer)
{
    for (unsigned rank = 1; rank < 3; rank++) {
        struct net *net = together_net(3, 0);
        unsigned sequencer = together_owner(net, 0);

        net->peers[together_owner(net, rank)].commit = STATUS_NO_SPACE;
        together_write(net, sequencer, "k", "v");
        for (unsigned i = 0; i < 6; i++)
            assert_int_equal(succeed(net, i % 3, &LIST)->items, 1);
        assert_int_equal(net_metric(net, sequencer, METRIC_LOG_TAKEOVERS), 1);
        net_delete(net);
    }
}

TEST(test_a_scan_of_whole_partitions_covers_every_namespace)
{
    struct net *net = together_net(3, 0);
    struct op other = {.kind = OP_SPACE_PUT, .space.settings.placement = PLACEMENT_TOGETHER};
    struct op scan = {.kind = OP_SCAN, .scan.is_onward = true};
    static const char *const names[] = {"a", "b", "c", "d", "e", "f"};

    for (unsigned i = 0; i < 6; i++) {
        other.ns = slice_text(names[i]);
        (void)succeed(net, 0, &other);
    }
    net_run(net, 1000);
    for (unsigned i = 0; i < 6; i++) {
        struct op put = net_op(OP_PUT, "k", "v");
        struct reader in;
        struct row row;
        uint32_t count;
        bool is_found = false;

        put.ns = slice_text(names[i]);
        node_space_partitions(net->peers[0].node, put.ns, &scan.scan.partition, &count);
        (void)succeed(net, 0, &put);
        (void)succeed(net, 1, &scan);
        in = reader_over(slice_of(net->packed, net->packed_size));
        while (row_read(&in, &row) == STATUS_OK)
            is_found |= slice_equal(row.ns, put.ns);
        assert_true(is_found);
    }
    net_delete(net);
}

TEST(test_queries_and_sizes_count_the_last_write)
{
    struct net *net = together_net(3, 0);
    struct op query = {.kind = OP_SQL,
                       .sql.body = slice_text("{\"sql\":\"SELECT count(*) FROM " LOCKS "\"}")};
    struct op sizes = {.kind = OP_SPACE_LIST, .space.with_sizes = true};

    together_write(net, 0, "a", "{}");
    net_run(net, 100);
    together_write(net, 0, "b", "{}");
    assert_string_equal(succeed(net, 1, &query)->bodies[0], "[2]\n");
    together_write(net, 0, "c", "{}");
    assert_string_equal(succeed(net, 1, &sizes)->spaces[0].name, LOCKS);
    assert_int_equal(net->reply.spaces[0].keys, 3);
    net_delete(net);
}

/* A new namespace changes the layout, after which a barrier makes an idle log take over again. */
TEST(test_the_sizes_of_one_application_leave_the_other_logs_alone)
{
    struct net *net = together_net(3, 0);
    struct op create = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("shop_db0"),
                        .space.settings.placement = PLACEMENT_TOGETHER};
    struct op sizes = {.kind = OP_SPACE_LIST,
                       .space = {.with_sizes = true, .app = slice_text("shop")}};
    struct op put = net_op(OP_PUT, "k", "v");
    unsigned sequencer = together_owner(net, 0);
    uint64_t takeovers;

    together_write(net, 0, "a", "v");
    net_run(net, 1000);
    (void)succeed(net, 0, &create);
    net_run(net, 1000);
    put.ns = create.ns;
    (void)succeed(net, 0, &put);
    takeovers = net_metric(net, sequencer, METRIC_LOG_TAKEOVERS);
    assert_string_equal(succeed(net, 1, &sizes)->spaces[1].name, "shop_db0");
    assert_int_equal(net->reply.spaces[1].keys, 1);
    assert_true(net->reply.spaces[1].is_exact);
    assert_false(net->reply.spaces[0].is_exact);
    assert_int_equal(net_metric(net, sequencer, METRIC_LOG_TAKEOVERS), takeovers);
    net_delete(net);
}

TEST(test_a_namespace_with_a_write_in_its_tail_is_not_empty)
{
    struct net *net = together_net(3, 0);
    struct op spread = {
        .kind = OP_SPACE_PUT, .ns = NS, .space.settings.placement = PLACEMENT_SPREAD};

    together_write(net, 0, "k", "v");
    assert_int_equal(net_do(net, 1, &spread)->status, STATUS_CONFLICT);
    together_write(net, 0, "k", NULL);
    (void)succeed(net, 1, &spread);
    net_delete(net);
}

TEST(test_an_erase_job_finds_the_last_write)
{
    struct net *net = together_net(3, 0);
    struct op erase = {.kind = OP_ERASE, .ns = NS, .awaits_job = true};

    together_write(net, 0, "k", "v");
    (void)succeed(net, 1, &erase);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->status, STATUS_MISSING);
    net_delete(net);
}

/* --- history */

TEST(test_the_past_includes_the_last_write_and_stays_as_it_was_read)
{
    struct net *net = together_net(3, HOUR_MS);
    unsigned sequencer = together_owner(net, 0), reader = together_owner(net, 1);
    uint64_t then;

    together_write(net, sequencer, "k", "first");
    together_write(net, sequencer, "k", "second");
    assert_string_equal(read_at(net, reader, moment(net)), "second");

    /* The reader's clock is ahead of the sequencer's. */
    net->wall_ahead_ms[reader] = 500;
    net_run(net, 100);
    then = op_time_of(net->peers[sequencer].node->wall_ms + 400);
    assert_string_equal(read_at(net, reader, then), "second");
    together_write(net, sequencer, "k", "third");
    assert_string_equal(read_at(net, reader, then), "second");
    net_delete(net);
}

/* In a `spread` namespace, each key would need a round that closes it. */
TEST(test_reading_the_past_without_a_replica_writes_no_rows)
{
    struct net *net = together_net(3, HOUR_MS);
    unsigned sequencer = together_owner(net, 0);
    uint64_t then, version;

    net_kill(net, together_owner(net, 2));
    together_write(net, sequencer, "k", "v");
    net_run(net, 100);
    then = op_time_of(net->peers[sequencer].node->wall_ms - 1);
    version = strong_version(net, sequencer);
    assert_string_equal(read_at(net, sequencer, then), "v");
    net_run(net, 100);
    assert_int_equal(strong_version(net, sequencer), version);
    net_delete(net);
}

/* One entry has two versions of a key, and consistency=all sends the later one ahead. The replicas
 * retain the earlier one as a copy, which needs the current GC epoch. */
TEST(test_every_version_in_an_entry_is_retained)
{
    struct net *net = together_net(3, HOUR_MS);
    struct op versions = {.kind = OP_VERSIONS, .ns = NS, .key = slice_text("k")};
    struct op purge = {.kind = OP_PURGE, .ns = NS, .key = versions.key};
    struct op move = together_move("other", LOCKS, "k"), put = strong_op(OP_PUT, "2");
    unsigned sequencer = together_owner(net, 0);

    together_write(net, 0, "k", "1");
    (void)succeed(net, 0, &purge);
    for (unsigned peer = 0; peer < 3; peer++)
        gc_on(net, peer);
    net_run(net, 15000);
    assert_true(net->traces[TRACE_GC_DROPPED] > 0);
    put.consistency = CONSISTENCY_ALL;
    (void)net_ask(net, sequencer, &move);
    (void)succeed(net, sequencer, &put);
    net_run(net, 500);
    versions.versions.limit = 10;
    (void)succeed(net, 0, &versions);
    net_delete(net);
}

TEST(test_the_first_version_names_its_writer_without_a_retained_row)
{
    struct net *net = together_net(3, HOUR_MS);
    struct op versions = {.kind = OP_VERSIONS, .ns = NS, .key = slice_text("k")};
    struct op add = log_increments(0);
    uint64_t rows;

    together_write(net, 0, "other", "1");
    net_run(net, 2000);
    rows = net->peers[0].node->keys;
    versions.versions.limit = 10;
    for (add.writer = 1; add.writer <= 3; add.writer++) {
        (void)succeed(net, 0, &add);
        assert_int_equal(succeed(net, 1, &versions)->items, add.writer);
        for (unsigned i = 0; i < add.writer; i++)
            assert_int_equal(net->reply.numbers[i], add.writer - i);
        net_run(net, 2000);
        assert_int_equal(net->peers[0].node->keys, rows + add.writer);
    }
    net_delete(net);
}

TEST(test_a_read_of_the_past_names_full_disks)
{
    struct net *net = together_net(3, HOUR_MS);
    struct op list = LIST;

    net->peers[1].commit = net->peers[2].commit = STATUS_NO_SPACE;
    net_run(net, 15000);
    list.at = moment(net);
    assert_int_equal(net_do(net, 0, &list)->status, STATUS_NO_SPACE);
    net_delete(net);
}

TEST(test_a_rollback_and_a_purge_include_the_last_write)
{
    struct net *net = together_net(3, HOUR_MS);
    struct op rollback = {.kind = OP_ROLLBACK, .ns = NS, .awaits_job = true};
    struct op purge = {.kind = OP_PURGE, .ns = NS, .key = slice_text("secret")};
    struct op get = {.kind = OP_GET, .ns = NS, .key = purge.key};

    together_write(net, 0, "k", "old");
    net_run(net, 100);
    rollback.at = moment(net);
    together_write(net, 0, "k", "new");
    (void)succeed(net, 1, &rollback);
    assert_string_equal(read_at(net, 2, 0), "old");

    together_write(net, 0, "secret", "v");
    get.at = moment(net);
    (void)succeed(net, 1, &purge);
    assert_int_equal(net_do(net, 2, &get)->status, STATUS_MISSING);
    get.at = 0;
    assert_int_equal(net_do(net, 2, &get)->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_backup_has_the_writes_before_its_snapshot_and_no_later_one)
{
    struct net *net = together_net(3, 0);
    struct op open = {.kind = OP_SNAPSHOT, .snapshot = {.id = 1, .step = SNAPSHOT_OPEN}};
    uint64_t at;

    together_write(net, 0, "a", "v");
    at = succeed(net, 1, &open)->revision;
    together_write(net, 0, "b", "v");
    together_write(net, 0, "c", "v");
    assert_int_equal(scan_all(net, 1, at), 1);
    assert_int_equal(scan_all(net, 1, 0), 3);
    net_delete(net);
}

/* Otherwise it could commit a version before that time which the replicas have not shown. */
TEST(test_the_sequencer_learns_the_time_of_a_read_before_any_replica_answers)
{
    struct net *net = together_net(3, HOUR_MS);
    const struct node *sequencer = net->peers[together_owner(net, 0)].node;
    unsigned reader = together_owner(net, 1);
    struct op get = strong_op(OP_GET, NULL);

    together_write(net, 0, "k", "v");
    net_run(net, 100);
    get.at = moment(net);
    (void)net_ask(net, reader, &get);
    while (net->peers[reader].node->history.floor < get.at) {
        assert_true(net->now < INSTANT_MS(NET_FOREVER));
        net_run(net, 1);
    }
    assert_true(sequencer->history.floor >= get.at);
    net_delete(net);
}

/* --- restores */

static const struct net_reply *restore(struct net *net, struct slice rows)
{
    return succeed(net, 0, &(struct op){.kind = OP_RESTORE, .restore.rows = rows});
}

TEST(test_a_lock_is_restored_through_the_log_unless_it_was_released)
{
    const struct table_op lock[] = {
        {.kind = TABLE_GRANT, .flags = TABLE_SEQUENTIAL, .ttl_ms = 5000},
        {.kind = TABLE_PUT, .flags = TABLE_SEQUENTIAL}};
    const struct table_op holders = {.kind = TABLE_GET,
                                     .range = {slice_text("0"), slice_text("1")}};
    struct op scan = {.kind = OP_SCAN, .ns = NS, .scan.is_onward = true};
    struct net *from = together_net(3, 0), *into = together_net(3, 0);
    struct blob *rows;
    uint32_t count;

    assert_int_equal(table_do_all(from, 1, lock, 2, 0).status, STATUS_OK);
    node_space_partitions(from->peers[0].node, scan.ns, &scan.scan.partition, &count);
    assert_int_equal(succeed(from, 0, &scan)->items, 1);
    rows = blob_copy(slice_of(from->packed, from->packed_size));

    net_run(into, 100);
    assert_int_equal(restore(into, blob_slice(rows))->rows_known, 0);
    assert_int_equal(table_do(into, 2, &holders, 0).result.total, 1);
    assert_true(net_metric(into, together_owner(into, 0), METRIC_LOG_ENTRIES) > 0);

    net_run(from, 7000);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(table_do(from, 2, &holders, 0).result.total, 0);
        assert_int_equal(restore(from, blob_slice(rows))->rows_known, 1);
        assert_int_equal(table_do(from, 2, &holders, 0).result.total, 0);
        for (unsigned k = 0; k < 3; k++)
            gc_on(from, k);
        net_run(from, 20000); /* the row is collected meanwhile */
    }
    blob_drop(&rows);
    net_delete(from);
    net_delete(into);
}

TEST(test_a_backup_from_the_future_does_not_move_the_versions_of_a_log)
{
    struct op scan = {.kind = OP_SCAN, .ns = NS, .scan.is_onward = true};
    struct net *from = together_net(3, 0), *into = together_net(3, 0);
    uint32_t count;

    for (unsigned i = 0; i < 3; i++)
        from->wall_ahead_ms[i] = HOUR_MS;
    net_run(from, 5000);
    together_write(from, 0, "k", "v");
    node_space_partitions(from->peers[0].node, scan.ns, &scan.scan.partition, &count);
    assert_int_equal(succeed(from, 0, &scan)->items, 1);
    assert_int_equal(restore(into, slice_of(from->packed, from->packed_size))->rows_known, 0);
    assert_int_equal(strong_do(into, 0, OP_GET, NULL)->status, STATUS_OK);
    assert_true(crdt_stamp_ms(into->reply.revision) <= into->peers[0].node->wall_ms + HOUR_MS / 2);
    net_delete(from);
    net_delete(into);
}

/* --- the namespace lock */

TEST(test_F15_a_query_that_has_waited_for_a_lock_sees_its_deletions)
{
    struct net *net = together_net(3, 0);
    struct op lock = {.kind = OP_NSLOCK, .nslock.names = NS}, delete = strong_op(OP_DELETE, NULL);
    struct op query = {.kind = OP_SQL,
                       .sql.body = slice_text("{\"sql\":\"SELECT count(*) FROM " LOCKS "\"}")};

    together_write(net, 0, "k", "{}");
    lock.lock = delete.lock = succeed(net, 0, &lock)->lock;
    net->kept.ticket = net_ask(net, 1, &query);
    net_run(net, 50);
    (void)succeed(net, 0, &delete);
    (void)succeed(net, 0, &lock);
    net_run(net, 200);
    assert_string_equal(net->kept.bodies[0], "[0]\n");
    net_delete(net);
}

TEST(test_a_snapshot_under_the_lock_sees_one_instant)
{
    struct net *net = together_net(3, 0);
    struct op snapshot = {
        .kind = OP_LIST, .consistency = CONSISTENCY_ALL, .ns = NS, .list.is_snapshot = true};
    unsigned moves = 0;

    together_write(net, 0, "m0", "1");
    for (unsigned i = 0; i < 5; i++) {
        assert_true(together_list_moving(net, &snapshot, &moves));
        assert_int_equal(net->kept.items, 1);
    }
    net_delete(net);
}

TEST(test_a_program_waits_for_a_lock_and_is_declined_during_a_flush)
{
    struct net *net = together_net(3, 0);
    struct op erase = {.kind = OP_ERASE, .ns = NS, .awaits_job = true};
    struct op lock = {.kind = OP_NSLOCK, .nslock.names = NS};

    together_write(net, 0, "k", "v");
    lock.nslock.prefix = slice_text("k");
    erase.lock = succeed(net, 0, &lock)->lock;
    net->kept = (struct net_reply){.ticket = net_ask(net, 1, &PROGRAM), .status = STATUS_COLD};
    net_run(net, 200);
    assert_int_equal(net->kept.status, STATUS_COLD);
    (void)net_ask(net, 0, &erase);
    net_run(net, 200);
    assert_int_equal(net->kept.status, STATUS_UNSUPPORTED);
    assert_int_equal(net->kept.outcome, OUTCOME_NOT_STORED);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->status, STATUS_MISSING);
    net_delete(net);
}

/* The holder cannot reach the sequencer, which still has a majority with the third peer. */
TEST(test_a_sequencer_that_is_no_member_of_a_lock_commits_nothing)
{
    struct net *net = together_net(3, 0);
    unsigned sequencer = together_owner(net, 0), third = together_owner(net, 2);
    struct message poll = {.kind = MESSAGE_NSLOCK,
                           .nslock = {.id = 1, .poll = 1, .mode = NSLOCK_EXCLUSIVE, .names = NS}};
    struct op put = strong_op(OP_PUT, "w");
    uint8_t members[16];

    together_write(net, sequencer, "k", "v");
    net_run(net, 100);
    bytes_store_u64(members, net->peers[together_owner(net, 1)].node->self);
    bytes_store_u64(members + 8, net->peers[third].node->self);
    poll.nslock.members = slice_of(members, sizeof(members));
    for (unsigned rank = 1; rank < 3; rank++) {
        struct node *member = net->peers[together_owner(net, rank)].node;

        member->fx = &net->fx;
        node_nslock_message(member, member->self, &poll);
        member->fx = NULL;
        effects_reset(&net->fx);
    }
    put.timeout_ms = 1000;
    assert_int_not_equal(net_do(net, sequencer, &put)->status, STATUS_OK);
    net_delete(net);
}
