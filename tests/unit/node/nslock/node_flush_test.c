/* node_flush_test.c: requests during a lazy flush. */
#include "nslock/node_nslock.h"
#include "files.h"
#include "rows.h"
#include "paxos/script_net.h"

#define FLUSH_KEYS 2000u

static const struct op FLUSH_LOCK = {.kind = OP_NSLOCK,
                                     .nslock.names = {(const uint8_t *)LOCKS, sizeof(LOCKS) - 1}};

static enum status flush_do(struct net *net, unsigned peer, enum op_kind kind, const char *key)
{
    struct op op = strong_op(kind, kind == OP_PUT ? "v" : NULL);

    op.key = slice_text(key);
    return net_do(net, peer, &op)->status;
}

static const struct nslock_holder *flush_holder(const struct net *net)
{
    return list_entry(net->peers[0].node->state.nslocks->holders.next, struct nslock_holder, link);
}

static void flush_fill(struct net *net, unsigned count)
{
    char key[16];

    for (unsigned i = 0; i < count; i++) {
        snprintf(key, sizeof key, "k%04u", i);
        assert_int_equal(flush_do(net, 0, OP_PUT, key), STATUS_OK);
    }
}

/* Locks the namespace at peer 0, and returns the request that flushes it. */
static struct op flush_lock(struct net *net)
{
    struct op erase = {.kind = OP_ERASE, .ns = slice_text(LOCKS), .awaits_job = true};

    assert_int_equal(net_do(net, 0, &FLUSH_LOCK)->status, STATUS_OK);
    erase.lock = net->reply.lock;
    return erase;
}

static struct op flush_prepare(struct net *net)
{
    flush_fill(net, FLUSH_KEYS);
    return flush_lock(net);
}

TEST(test_F15_clients_use_a_namespace_during_its_flush)
{
    struct net *net = strong_net(3);
    struct op erase = flush_prepare(net);
    struct op list = {.kind = OP_LIST, .ns = slice_text(LOCKS)};

    (void)net_ask(net, 1, &FLUSH_LOCK); /* it must not block the clients while it waits */
    (void)net_ask(net, 0, &erase);
    assert_int_equal(flush_do(net, 1, OP_GET, "k1999"), STATUS_MISSING);
    assert_int_equal(flush_do(net, 2, OP_PUT, "k1998"), STATUS_OK);
    assert_int_equal(flush_do(net, 0, OP_GET, "k1998"), STATUS_OK);
    assert_false(flush_holder(net)->is_flushed);
    while (!flush_holder(net)->is_flushed)
        net_run(net, 1);
    net_run(net, 5000); /* both locks end, because their clients are idle */
    assert_int_equal(flush_do(net, 1, OP_GET, "k1998"), STATUS_OK);
    assert_int_equal(net_do(net, 1, &list)->items, 1);
    net_delete(net);
}

/* Returns how many keys with this prefix a listing shows. */
static unsigned flush_count(struct net *net, const char *prefix)
{
    struct op list = {.kind = OP_LIST, .ns = slice_text(LOCKS), .list.prefix = slice_text(prefix)};

    assert_int_equal(net_do(net, 1, &list)->status, STATUS_OK);
    return net->reply.items;
}

TEST(test_an_interrupted_flush_of_a_bucket_leaves_the_chunks_of_its_files)
{
    struct net *net = strong_net(3);
    struct op erase;

    assert_int_equal(flush_do(net, 0, OP_PUT, FILE_RESERVED "chunk"), STATUS_OK);
    erase = flush_prepare(net);
    (void)net_ask(net, 0, &erase);
    net_run(net, 20);
    net_kill(net, 0);
    net_run(net, 10000);
    assert_int_equal(flush_count(net, "k0000"), 0);
    assert_int_equal(flush_count(net, "k1999"), 1);
    assert_int_equal(flush_count(net, FILE_RESERVED), 1);

    net_boot(net, 0);
    net_run(net, 10000);
    erase = flush_lock(net);
    assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    net_run(net, 5000);
    assert_int_equal(flush_count(net, ""), 0);
    net_delete(net);
}

#define MARKER FILE_RESERVED "0123456789abcdef0123456789abcdef/"

/* An upload that still has its marker after an interruption can commit. */
TEST(test_a_chunk_is_deleted_only_after_the_marker_of_its_upload)
{
    unsigned between = 0;

    for (unsigned ms = 0; ms < 15; ms++) {
        struct net *net = strong_net(3);
        struct op erase;
        bool has_marker, has_chunk;

        assert_int_equal(flush_do(net, 0, OP_PUT, MARKER "00000000"), STATUS_OK);
        assert_int_equal(flush_do(net, 0, OP_PUT, MARKER), STATUS_OK);
        erase = flush_lock(net);
        (void)net_ask(net, 0, &erase);
        net_run(net, ms);
        net_kill(net, 0);
        net_run(net, 10000);
        has_marker = flush_do(net, 1, OP_GET, MARKER) == STATUS_OK;
        has_chunk = flush_do(net, 1, OP_GET, MARKER "00000000") == STATUS_OK;
        assert_true(has_chunk || !has_marker);
        between += has_chunk && !has_marker;
        net_delete(net);
    }
    assert_true(between > 0);
}

TEST(test_a_download_does_not_make_a_flush_delete_its_chunk_early)
{
    struct net *net = strong_net(3);
    struct op erase;

    assert_int_equal(flush_do(net, 0, OP_PUT, MARKER "00000000"), STATUS_OK);
    erase = flush_prepare(net);
    (void)net_ask(net, 0, &erase);
    assert_int_equal(flush_do(net, 1, OP_GET, "k1998"), STATUS_MISSING);
    assert_int_equal(flush_do(net, 1, OP_GET, MARKER "00000000"), STATUS_OK);
    net_kill(net, 0);
    net_run(net, 10000);
    assert_int_equal(flush_count(net, "k1999"), 1);
    assert_int_equal(flush_count(net, MARKER), 1);
    net_delete(net);
}

TEST(test_only_a_flush_of_the_whole_bucket_deletes_chunks)
{
    for (unsigned run = 0; run < 4; run++) {
        struct net *net = strong_net(3);
        struct op erase = {.kind = OP_ERASE, .ns = slice_text(LOCKS), .awaits_job = true};
        struct op lock = FLUSH_LOCK;
        bool is_locked = run & 1, is_whole = run & 2;

        assert_int_equal(flush_do(net, 0, OP_PUT, MARKER), STATUS_OK);
        assert_int_equal(flush_do(net, 0, OP_PUT, MARKER "00000000"), STATUS_OK);
        assert_int_equal(flush_do(net, 0, OP_PUT, FILE_RESERVED "notes"), STATUS_OK);
        lock.nslock.prefix = erase.erase.prefix = slice_text(is_whole ? "" : FILE_RESERVED);
        erase.lock = is_locked ? net_do(net, 0, &lock)->lock : 0;
        assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
        net_run(net, 5000);
        assert_int_equal(flush_count(net, ""), is_locked && is_whole ? 0 : 2);
        net_delete(net);
    }
}

/* The bucket has five replicas, and the garbage records of its files have three. */
TEST(test_a_file_stays_while_its_record_cannot_be_written)
{
    const uint8_t meta[] = {META_DESCRIPTION, 0, 35, [37] = 1}; /* ends with the flag "chunked" */
    uint8_t manifest[] = {1, [30] = 1, [34] = 1}; /* one extent of one byte, with its id at 7 */
    struct op five = {.kind = OP_SPACE_PUT,
                      .ns = slice_text(LOCKS),
                      .space.settings = {.set = SPACE_REPLICAS, .replicas = 5}};
    struct op file = strong_op(OP_PUT, NULL), erase;
    struct net *net = strong_net(5);
    instant began;

    assert_int_equal(net_do(net, 0, &five)->status, STATUS_OK);
    file.kv.meta = slice_of(meta, sizeof meta);
    file.kv.body = slice_of(manifest, sizeof manifest);
    file.key = slice_of(&manifest[7], 1);
    for (manifest[7] = 'a'; manifest[7] <= 'z'; manifest[7]++)
        assert_int_equal(net_do(net, 0, &file)->status, STATUS_OK);
    net_kill(net, 3);
    net_kill(net, 4);
    net_run(net, 10000);
    erase = flush_lock(net);
    began = net->now;
    assert_int_equal(net_do(net, 0, &erase)->status, STATUS_DEADLINE);
    assert_true(net->now - began < INSTANT_S(11));
    net_run(net, 5000);
    assert_in_range(flush_count(net, ""), 1, 25);
    net_delete(net);
}

TEST(test_a_repeated_deletion_also_removes_the_keys_behind_the_running_one)
{
    const struct op erase = {.kind = OP_ERASE, .ns = slice_text(LOCKS)};
    struct net *net = strong_net(3);

    flush_fill(net, FLUSH_KEYS);
    assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    net_run(net, 200);
    assert_int_equal(flush_do(net, 1, OP_PUT, "a"), STATUS_OK);
    assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    assert_true(net->peers[0].node->state.erase->done > 0);
    net_run(net, 10000);
    assert_int_equal(flush_count(net, ""), 0);
    assert_int_equal(net->peers[0].node->state.erase->task, 0);
    net_delete(net);
}

TEST(test_F15_a_chunk_that_is_written_during_a_flush_stays)
{
    struct net *net = strong_net(3);
    struct op erase = flush_prepare(net);

    (void)net_ask(net, 0, &erase);
    assert_int_equal(flush_do(net, 1, OP_GET, "k1999"), STATUS_MISSING);
    assert_int_equal(flush_do(net, 2, OP_PUT, FILE_RESERVED "chunk"), STATUS_OK);
    assert_false(flush_holder(net)->is_flushed);
    net_run(net, 10000);
    assert_int_equal(flush_count(net, ""), 1);
    net_delete(net);
}

/* The write under the lock stands for one at a member whose lease has expired. */
TEST(test_F15_a_flush_deletes_no_key_twice)
{
    struct net *net = strong_net(3);
    struct op erase = flush_prepare(net), put = strong_op(OP_PUT, "new");

    (void)net_ask(net, 0, &erase);
    assert_int_equal(flush_do(net, 1, OP_GET, "k1999"), STATUS_MISSING);
    net_run(net, 30);
    put.key = slice_text("k0000");
    put.condition = CONDITION_ABSENT;
    put.lock = erase.lock;
    assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    assert_int_equal(flush_do(net, 1, OP_GET, "k0000"), STATUS_OK);
    assert_false(flush_holder(net)->is_flushed);
    net_delete(net);
}

TEST(test_F15_a_paused_holder_stops_deleting)
{
    struct net *net = strong_net(3);
    struct op erase = flush_prepare(net);
    char key[16];

    (void)net_ask(net, 0, &erase);
    assert_int_equal(flush_do(net, 1, OP_GET, "k1999"), STATUS_MISSING);
    net_run(net, 20);
    net->peers[0].sleeps_until = net->now + INSTANT_S(40);
    net_run(net, 10000);
    for (unsigned i = 0; i < FLUSH_KEYS; i++) {
        snprintf(key, sizeof key, "k%04u", i);
        assert_int_equal(flush_do(net, 1, OP_PUT, key), STATUS_OK);
    }
    assert_true(net->now < net->peers[0].sleeps_until);
    net_run(net, 40000);
    for (unsigned i = 0; i < FLUSH_KEYS; i++) {
        snprintf(key, sizeof key, "k%04u", i);
        assert_int_equal(flush_do(net, 1, OP_GET, key), STATUS_OK);
    }
    net_delete(net);
}

/* Other requests of Redis clients start again when their peer resumes. */
TEST(test_F15_a_deletion_under_the_lock_ends_with_a_pause)
{
    struct net *net = strong_net(3);
    struct op drop = strong_op(OP_DELETE, NULL);

    assert_int_equal(flush_do(net, 0, OP_PUT, "k"), STATUS_OK);
    drop.lock = net_do(net, 0, &FLUSH_LOCK)->lock;
    drop.is_brief = true;
    net->is_silent = net->cut[0][1] = net->cut[1][0] = net->cut[0][2] = net->cut[2][0] = true;
    (void)net_ask(net, 0, &drop);
    net->peers[0].sleeps_until = net->now + INSTANT_S(6);
    net_run(net, 5000);
    assert_int_equal(flush_do(net, 1, OP_PUT, "k"), STATUS_OK);
    memset(net->cut, 0, sizeof(net->cut));
    net_run(net, 10000);
    assert_int_equal(flush_do(net, 1, OP_GET, "k"), STATUS_OK);
    net_delete(net);
}

TEST(test_F15_a_transaction_aborts_when_its_lock_is_lost)
{
    struct net *net = strong_net(3);
    struct op txn = script_op();
    struct writer out = writer_over(script_room, sizeof(script_room));
    struct buffer steps = {.max = 1000};

    script_put_add(&steps, "a", "1");
    script_put_part(&out, "a", &steps);
    buffer_close(&steps);
    txn.kv.body = writer_done(&out);
    txn.lock = net_do(net, 0, &FLUSH_LOCK)->lock;
    (void)net_ask(net, 0, &txn);
    net->peers[0].sleeps_until = net->now + INSTANT_S(6);
    net_run(net, 5000);
    assert_int_equal(flush_do(net, 1, OP_GET, "b"), STATUS_MISSING); /* the lease has expired */
    net_run(net, 10000);
    assert_int_equal(flush_do(net, 1, OP_GET, "a"), STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_deletion_finds_the_keys_of_a_transaction_whose_coordinator_has_died)
{
    for (unsigned ms = 0; ms < 25; ms++) {
        struct net *net = strong_net(3);
        struct op txn = script_op();
        struct op erase = {.kind = OP_ERASE, .ns = slice_text(LOCKS), .awaits_job = true};
        struct writer out = writer_over(script_room, sizeof(script_room));
        struct buffer steps = {.max = 1000};

        script_put_add(&steps, "a", "1");
        script_put_part(&out, "a", &steps);
        script_put_part(&out, "b", &steps);
        buffer_close(&steps);
        txn.kv.body = writer_done(&out);
        (void)net_ask(net, 2, &txn);
        net_run(net, ms);
        net_kill(net, 2);
        assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
        net_run(net, 10000);
        assert_int_equal(flush_do(net, 1, OP_GET, "a"), STATUS_MISSING);
        assert_int_equal(flush_do(net, 1, OP_GET, "b"), STATUS_MISSING);
        net_delete(net);
    }
}

TEST(test_a_deletion_completes_a_failed_delete_that_only_one_replica_has)
{
    const struct op erase = {.kind = OP_ERASE, .ns = slice_text(LOCKS), .awaits_job = true};
    struct net *net = strong_net(3);

    flush_fill(net, 600);
    net->is_silent = net->cut[0][1] = net->cut[1][0] = net->cut[0][2] = net->cut[2][0] = true;
    for (unsigned i = 0; i < 10; i++) {
        struct op drop = strong_op(OP_DELETE, NULL);
        char key[16];

        snprintf(key, sizeof key, "k%04u", i);
        drop.key = slice_text(key);
        drop.timeout_ms = 20;
        assert_int_not_equal(net_do(net, 0, &drop)->status, STATUS_OK);
    }
    net_kill(net, 0);
    memset(net->cut, 0, sizeof(net->cut));
    net_boot(net, 0);
    while (flush_do(net, 0, OP_GET, "k0599") != STATUS_OK)
        net_run(net, 10);
    assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    assert_int_equal(net->peers[0].node->state.erase->done, 0); /* it has seen only tombstones */
    net_kill(net, 0);
    net_run(net, 10000);
    assert_int_equal(flush_count(net, ""), 0);
    net_delete(net);
}

TEST(test_a_backup_waits_for_the_lock)
{
    struct net *net = strong_net(3);
    struct op scan = {.kind = OP_SCAN, .timeout_ms = 500};

    assert_int_equal(net_do(net, 1, &scan)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &FLUSH_LOCK)->status, STATUS_OK);
    assert_true(net_do(net, 1, &scan)->is_nslock);
    scan = (struct op){.kind = OP_SNAPSHOT, .snapshot.id = 1, .timeout_ms = 200};
    assert_true(net_do(net, 1, &scan)->is_nslock);
    net_delete(net);
}

TEST(test_a_peer_without_the_lease_can_neither_scan_nor_query)
{
    struct net *net = strong_net(3);
    struct message scan = {.kind = MESSAGE_SCAN, .scan.is_backup = true};
    const struct message map = {.kind = MESSAGE_SQL_MAP, .sql_map.ns = slice_text(LOCKS)};
    const struct node *member = net->peers[1].node;
    uint64_t holder = net->peers[0].node->self, outsider = net->peers[2].node->self;

    net->is_silent = net->cut[0][2] = net->cut[2][0] = true;
    assert_int_equal(net_do(net, 0, &FLUSH_LOCK)->status, STATUS_OK);
    assert_true(node_nslock_fences(member, outsider, &scan));
    assert_true(node_nslock_fences(member, outsider, &map));
    assert_false(node_nslock_fences(member, holder, &scan));
    scan.scan.ns = slice_text("other");
    assert_false(node_nslock_fences(member, outsider, &scan));
    net_delete(net);
}

TEST(test_a_peer_without_the_lease_is_refused_before_its_timeout)
{
    const struct op ops[] = {strong_op(OP_GET, NULL),
                             {.kind = OP_LIST, .ns = slice_text(LOCKS)},
                             {.kind = OP_SCAN, .ns = slice_text(LOCKS)}};

    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        struct net *net = strong_net(3);
        struct op op = ops[i];
        instant began;

        net->is_silent = net->cut[0][2] = net->cut[2][0] = true;
        assert_int_equal(net_do(net, 0, &FLUSH_LOCK)->status, STATUS_OK);
        net->cut[0][2] = net->cut[2][0] = false; /* the next poll has not reached peer 2 yet */
        op.timeout_ms = 10000;
        began = net->now;
        assert_int_not_equal(net_do(net, 2, &op)->status, STATUS_DEADLINE);
        assert_true(net->now - began < NSLOCK_LEASE_US);
        net_delete(net);
    }
}

TEST(test_a_restore_waits_for_the_lock)
{
    struct net *net = strong_net(3);
    uint8_t buffer[64];
    struct writer rows = writer_over(buffer, sizeof buffer);
    struct op restore = {.kind = OP_RESTORE, .timeout_ms = 200};

    row_write(&rows, &(struct row){slice_text(LOCKS), slice_text("k"), slice_text("not decoded")});
    restore.restore.rows = writer_done(&rows);
    assert_int_equal(net_do(net, 0, &FLUSH_LOCK)->status, STATUS_OK);
    assert_true(net_do(net, 1, &restore)->is_nslock);
    net_delete(net);
}

TEST(test_F15_a_query_waits_for_a_flush)
{
    struct net *net = strong_net(3);
    struct op erase,
        count = {.kind = OP_SQL,
                 .sql.body = slice_text("{\"sql\":\"SELECT count(*) FROM " LOCKS "\"}")};

    flush_fill(net, 600);
    erase = flush_lock(net);
    (void)net_ask(net, 0, &erase);
    assert_int_equal(flush_do(net, 1, OP_GET, "k0599"), STATUS_MISSING);
    assert_int_equal(net_do(net, 1, &count)->status, STATUS_OK);
    assert_string_equal(net->reply.bodies[0], "[0]\n");
    net_delete(net);
}

static const char *const PAST_KEYS[] = {"k0000", "k0001", "k0150", "k0299"};

/* Checks that each time since `from` shows all of these keys or none, and that both cases occur. */
static void assert_past_is_whole(struct net *net, uint64_t from)
{
    uint64_t until = net->peers[0].node->wall_ms + 2;
    unsigned seen = 0;

    net_run(net, 3000);
    for (uint64_t ms = from; ms <= until; ms++) {
        struct op get = {.kind = OP_GET, .ns = slice_text(LOCKS), .at = op_time_of(ms)};
        unsigned found = 0;

        for (unsigned i = 0; i < 4; i++) {
            get.key = slice_text(PAST_KEYS[i]);
            found += net_do(net, i % 3, &get)->status == STATUS_OK;
        }
        seen |= 1u << found;
    }
    assert_int_equal(seen, 1u << 0 | 1u << 4);
}

TEST(test_Y3_deletions_under_a_lock_have_one_time)
{
    for (unsigned is_flush = 0; is_flush < 2; is_flush++) {
        struct net *net = strong_net(3);
        struct op history = {
            .kind = OP_SPACE_PUT,
            .ns = slice_text(LOCKS),
            .space = {.is_patch = true, .has_history = true, .history_ms = 3600000}};
        struct op erase, drop = strong_op(OP_DELETE, NULL);
        uint64_t from;

        assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
        net_run(net, 12000);
        flush_fill(net, 300);
        net_run(net, 10);
        assert_int_equal(flush_do(net, 0, OP_GET, "k0299"), STATUS_OK); /* wall_ms is current now */
        from = net->peers[0].node->wall_ms - 5;
        erase = flush_lock(net);
        drop.lock = erase.lock;
        for (unsigned i = 0; !is_flush && i < 4; i++) {
            drop.key = slice_text(PAST_KEYS[i]);
            assert_int_equal(net_do(net, 0, &drop)->status, STATUS_OK);
            net_run(net, 10);
        }
        assert_true(!is_flush || net_do(net, 0, &erase)->status == STATUS_OK);
        assert_past_is_whole(net, from);
        net_delete(net);
    }
}

TEST(test_a_delayed_request_ends_at_its_timeout)
{
    struct net *net = strong_net(3);
    struct op put = strong_op(OP_PUT, "v");
    instant began;

    assert_int_equal(net_do(net, 0, &FLUSH_LOCK)->status, STATUS_OK);
    began = net->now;
    net_kill(net, 0);
    assert_int_equal(net_do(net, 1, &put)->status, STATUS_OVERLOAD);
    assert_true(net->reply.is_nslock);
    assert_true(net->now - began <= INSTANT_MS(net->peers[1].node->config.request_timeout_ms + 5));
    assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK); /* the lease has expired */
    net_delete(net);
}

TEST(test_a_lost_lock_is_reported_as_such)
{
    struct net *net = strong_net(3);
    struct op unlock = FLUSH_LOCK;

    unlock.lock = net_do(net, 0, &FLUSH_LOCK)->lock;
    net_kill(net, 1);
    assert_int_equal(net_do(net, 0, &unlock)->status, STATUS_UNREACHABLE);
    assert_true(net->reply.is_nslock);
    net_delete(net);
}

TEST(test_a_holder_does_not_wait_for_a_member_that_has_left)
{
    struct net *net = strong_net(4);
    struct op unlock = FLUSH_LOCK, get = strong_op(OP_GET, NULL);
    instant left;

    get.lock = unlock.lock = net_do(net, 0, &FLUSH_LOCK)->lock;
    assert_int_equal(net_do(net, 3, &(struct op){.kind = OP_LEAVE})->status, STATUS_OK);
    while (node_rank(net->peers[0].node, net->peers[3].node->self) != RANK_LEFT) {
        assert_int_equal(net_do(net, 0, &get)->status, STATUS_MISSING); /* keeps the lock */
        net_run(net, 10);
    }
    net_kill(net, 3);
    left = net->now;
    assert_int_equal(net_do(net, 0, &unlock)->status, STATUS_UNREACHABLE);
    assert_true(net->now < left + INSTANT_S(1));
    net_delete(net);
}

TEST(test_of_two_holders_that_fence_each_other_one_keeps_its_lock)
{
    struct net *net = strong_net(5);
    unsigned working = 0;

    net->is_silent = net->cut[0][1] = net->cut[1][0] = true;
    (void)net_ask(net, 0, &FLUSH_LOCK);
    (void)net_ask(net, 1, &FLUSH_LOCK);
    net_run(net, 1500);
    for (unsigned peer = 0; peer < 2; peer++)
        list_each (struct nslock_holder, holder, &net->peers[peer].node->state.nslocks->holders,
                   link)
            working += holder->phase == NSLOCK_WORKING;
    assert_int_equal(working, 1);
    net_delete(net);
}

TEST(test_few_large_values_are_deleted_at_once)
{
    static const uint8_t value[1u << 20];
    struct net *net = strong_net(1);
    struct op put = strong_op(OP_PUT, NULL), erase;
    char key[16];

    put.kv.body = slice_of(value, sizeof value);
    for (unsigned i = 0; i < 40; i++) {
        snprintf(key, sizeof key, "k%02u", i);
        put.key = slice_text(key);
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    }
    erase = flush_lock(net);
    (void)net_ask(net, 0, &erase);
    for (; !flush_holder(net)->is_flushed; net_run(net, 1)) {
        const struct pool *tasks = &net->peers[0].node->tasks;
        unsigned deleting = 0;

        for (uint32_t i = 0; i < tasks->capacity; i++) {
            const struct node_task *task = pool_at(tasks, i);

            deleting += task->id != 0 && task->op.kind == OP_DELETE && task->op.lock != 0;
        }
        assert_in_range(deleting, 0, 17);
    }
    net_delete(net);
}
