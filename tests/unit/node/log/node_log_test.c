/* node_log_test.c: the sequencer commits in batches, and another owner continues its log. */
#include "log_net.h"
#include "redis_program.h"

TEST(test_many_keys_cost_one_round)
{
    struct log_net log = log_net(5);
    uint64_t rounds;

    log_increment(log.net, 0, 1);
    net_run(log.net, 200);
    for (unsigned peer = 0; peer < 5; peer++) {
        rounds = counted(log.net, METRIC_ROUNDS_AGREED);
        log_increment(log.net, peer, 40);
        net_run(log.net, 2); /* an early reply arrives before the round has ended */
        assert_int_equal(counted(log.net, METRIC_ROUNDS_AGREED), rounds + 1);
    }
    assert_int_equal(counted(log.net, METRIC_LOG_TAKEOVERS), 1);
    assert_int_equal(script_number(log.net, 3, "a39"), 5);
    assert_int_equal(log_barrier(log.net, 4), 41);
    net_delete(log.net);
}

/* A Paxos round of a `spread` namespace can raise a version without changing the value. */
TEST(test_a_change_replaces_a_moved_row_whose_version_is_above_its_revision)
{
    struct log_net log = log_net(3);
    uint8_t key[STORE_KEY_SIZE_MAX], meta[META_SIZE_MAX];
    struct slice row_key =
        node_row_key(log.net->peers[0].node, slice_text(LOCKS), slice_text("k"), key);
    static struct crdt_object object;
    static struct crdt_order order;
    uint64_t version;

    log_increment(log.net, 0, 1);
    net_run(log.net, 500);
    version = strong_version(log.net, 0) + crdt_stamp_of(60000);
    for (unsigned i = 0; i < 3; i++) {
        struct store store = store_memory_ports(log.net->peers[i].memory);
        struct store_row row = {.family = STORE_OBJ, .key = row_key};
        struct blob *bytes, *record;
        struct store_pin pin;

        net_kill(log.net, i);
        assert_int_equal(store.get(store.context, STORE_OBJ, row_key, &pin), STATUS_OK);
        row.value = pin.value;
        assert_true(node_row_decode(&row, &object));
        crdt_order_open(&object, &order);
        crdt_order_close(&object, &order, version, meta);
        bytes = node_object_blob(&object);
        store.release(store.context, &pin);
        record = store_record_write(STORE_OBJ, row_key, blob_slice(bytes));
        row.value = blob_slice(record);
        assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
        blob_drop(&record);
        blob_drop(&bytes);
    }
    for (unsigned i = 0; i < 3; i++)
        net_boot(log.net, i);
    net_run(log.net, 5000);
    log_increment(log.net, 0, 1);
    net_run(log.net, 500);
    assert_true(strong_version(log.net, 0) > version);
    net_delete(log.net);
}

TEST(test_a_round_from_before_a_move_starts_again_in_the_new_partition)
{
    struct log_net log = log_net(3);
    struct node *node = log.net->peers[log.owners[0]].node;
    struct op op = {.kind = OP_GET, .ns = slice_text(LOCKS), .key = slice_text("k")};
    struct prefix_cut cut = node_cut(node);
    struct node_task *task;

    node->fx = &log.net->fx;
    task = node_own_task(node, &op, node->now + INSTANT_S(2));
    task->hash_prefix = prefix_of_key(&cut, node->founding.hash_seed, 0, op.ns, op.key);
    node->above->propose(node, task);
    assert_int_equal(task->hash_prefix, node_key_prefix(node, op.ns, op.key));
    effects_reset(node->fx);
    net_delete(log.net);
}

TEST(test_every_peer_declines_a_barrier_of_a_spread_namespace)
{
    struct net *net = net_formed(4, 1);
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_BARRIER,
                    .ns = slice_text(LOCKS),
                    .key = slice_text(LOG_ANY_KEY)};
    struct op strong = {.kind = OP_SPACE_PUT,
                        .ns = op.ns,
                        .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    assert_int_equal(net_do(net, 0, &strong)->status, STATUS_OK);
    for (unsigned peer = 0; peer < 4; peer++)
        assert_int_equal(net_do(net, peer, &op)->status, STATUS_UNSUPPORTED);
    net_delete(net);
}

TEST(test_a_read_writes_nothing)
{
    struct log_net log = log_net(3);
    uint64_t commits;

    log_increment(log.net, 0, 1);
    net_run(log.net, 3000);
    net_freeze_sequences(log.net);
    commits = counted(log.net, METRIC_STORE_COMMITS);
    for (unsigned peer = 0; peer < 3; peer++) {
        assert_string_equal(strong_do(log.net, peer, OP_GET, NULL)->bodies[0], "1");
        assert_int_equal(log_barrier(log.net, peer), 2);
    }
    assert_int_equal(counted(log.net, METRIC_STORE_COMMITS), commits);
    net_delete(log.net);
}

TEST(test_a_forwarded_read_needs_no_round)
{
    struct log_net log = log_net(3);

    log_increment(log.net, log.owners[0], 1);
    net_run(log.net, 3000);
    for (unsigned rank = 0; rank < 3; rank++) {
        uint64_t reads = counted(log.net, METRIC_LOG_LOCAL_READS);

        assert_string_equal(strong_do(log.net, log.owners[rank], OP_GET, NULL)->bodies[0], "1");
        assert_int_equal(counted(log.net, METRIC_LOG_LOCAL_READS), reads + (rank > 0));
    }
    net_delete(log.net);
}

TEST(test_a_forwarded_read_waits_for_a_change_of_its_key)
{
    struct log_net log = log_net(3);
    struct op write, read = net_op(OP_GET, "k", NULL);
    ticket request;

    log_increment(log.net, log.owners[0], 1);
    net_run(log.net, 3000);
    for (unsigned peer = 0; peer < 3; peer++)
        log.net->peers[peer].is_held = true;
    write = log_increments(0);
    (void)net_ask(log.net, log.owners[0], &write);
    net_run(log.net, 10);
    read.ns = slice_text(LOCKS);
    request = net_ask(log.net, log.owners[1], &read);
    net_run(log.net, 50);
    assert_int_equal(log.net->answered[request % NET_ANSWERS], 0);
    read.key = slice_text("a0");
    assert_string_equal(net_do(log.net, log.owners[1], &read)->bodies[0], "1");
    net_delete(log.net);
}

TEST(test_a_blocked_client_is_woken_before_the_change_is_committed)
{
    struct log_net log = log_net(3);
    struct writer parts = writer_local(256);
    buffer_auto steps = {.max = 256};
    struct op wait = script_op(), write;
    ticket waiter, writer;

    log_increment(log.net, log.owners[0], 0);
    script_put_step(&steps, EDIT_IF_REVISION, 0);
    script_put_part(&parts, "a0", &steps);
    wait.kv.body = writer_done(&parts);
    wait.kv.txn.will_take = true;
    wait.wait_ms = 2000;
    waiter = net_ask(log.net, log.owners[1], &wait);
    net_run(log.net, 200);
    assert_int_equal(log.net->answered[waiter % NET_ANSWERS], 0);
    for (unsigned peer = 0; peer < 3; peer++)
        log.net->peers[peer].is_held = true;
    write = log_increments(1);
    writer = net_ask(log.net, log.owners[0], &write);
    net_run(log.net, 20);
    assert_int_not_equal(log.net->answered[waiter % NET_ANSWERS], 0);
    assert_int_equal(log.net->answered[writer % NET_ANSWERS], 0);
    net_delete(log.net);
}

TEST(test_a_read_counts_a_replica_that_is_still_storing_the_tail)
{
    for (unsigned slow = 1; slow < 3; slow++) {
        struct log_net log = log_net(3);

        log_increment(log.net, log.owners[0], 1);
        net_run(log.net, 200);
        log.net->peers[log.owners[slow]].is_held = true;
        log_increment(log.net, log.owners[0], 1);
        assert_int_equal(script_number(log.net, log.owners[0], "k"), 2);
        assert_int_equal(counted(log.net, METRIC_LOG_TAKEOVERS), 1);
        net_delete(log.net);
    }
}

TEST(test_a_write_that_is_only_in_the_tail_survives_the_sequencer)
{
    struct log_net log = log_net(3);

    log_increment(log.net, log.owners[1], 3);
    assert_int_equal(strong_version(log.net, log.owners[1]), 0);
    net_kill(log.net, log.owners[0]);
    assert_int_equal(script_number(log.net, log.owners[2], "a2"), 1);
    assert_int_equal(log_barrier(log.net, log.owners[2]), 4);
    net_delete(log.net);
}

TEST(test_a_retry_takes_effect_once_whenever_the_sequencer_dies)
{
    for (unsigned ms = 0; ms < 8; ms++) {
        struct log_net log = log_net(3);
        struct op op;

        log_increment(log.net, log.owners[2], 2);
        op = log_increments(2);
        log.net->kept.ticket = net_ask(log.net, log.owners[2], &op);
        net_run(log.net, ms);
        net_kill(log.net, log.owners[0]);
        net_run(log.net, 100);
        assert_int_not_equal(log.net->answered[log.net->kept.ticket % NET_ANSWERS], 0);
        assert_int_equal(script_number(log.net, log.owners[1], "a0"), 2);
        assert_int_equal(script_number(log.net, log.owners[1], "k"), 2);
        net_delete(log.net);
    }
}

TEST(test_a_reply_that_a_bulk_link_has_lost_is_sent_again)
{
    struct log_net log = log_net(3);
    struct net_peer *sequencer = &log.net->peers[log.owners[0]];
    struct net_peer *entry = &log.net->peers[log.owners[1]];
    struct op op = log_program("redis.call('incr', 'k') return string.rep('x', 100000)");
    struct event down = {.kind = EVENT_LINK_DOWN, .link.reason = STATUS_CLOSED};
    uint64_t takeovers;

    assert_int_equal(net_do(log.net, log.owners[1], &op)->status, STATUS_OK);
    net_run(log.net, 100);
    takeovers = counted(log.net, METRIC_LOG_TAKEOVERS);
    log.net->kept.ticket = net_ask(log.net, log.owners[1], &op);
    net_run(log.net, 2);
    down.link.link = node_peer(entry->node, sequencer->node->self)->bulk_in->id;
    net_step(log.net, entry, &down);
    net_run(log.net, 100); /* the sequencer has not noticed, and sends the reply there */
    assert_int_equal(log.net->answered[log.net->kept.ticket % NET_ANSWERS], 0);
    down.link.link = node_peer(sequencer->node, entry->node->self)->bulk_out->id;
    net_step(log.net, sequencer, &down);
    for (unsigned i = 0; i < 10; i++) { /* other requests show that it is alive */
        (void)log_barrier(log.net, log.owners[1]);
        net_run(log.net, 100);
    }
    assert_int_not_equal(log.net->answered[log.net->kept.ticket % NET_ANSWERS], 0);
    assert_int_equal(script_number(log.net, log.owners[1], "k"), 2);
    assert_int_equal(counted(log.net, METRIC_LOG_TAKEOVERS), takeovers);
    net_delete(log.net);
}

TEST(test_a_deposed_sequencer_does_not_answer_from_its_memory)
{
    struct log_net log = log_net(3);

    assert_int_equal(strong_do(log.net, log.owners[0], OP_PUT, "old")->status, STATUS_OK);
    log.net->peers[log.owners[0]].sleeps_until = log.net->now + INSTANT_MS(1500);
    assert_int_equal(strong_do(log.net, log.owners[2], OP_PUT, "new")->status, STATUS_OK);
    assert_string_equal(strong_do(log.net, log.owners[0], OP_GET, NULL)->bodies[0], "new");
    net_delete(log.net);
}

/* Small changes of large rows wait five seconds for their checkpoint. A read has made the first
 * owner the sequencer again by then, without changing the tail. */
TEST(test_the_checkpoints_of_a_substitute_do_not_depose_the_first_owner)
{
    struct log_net log = log_net(3);
    uint64_t before;

    (void)log_run(log, 0, "for i=1,100 do redis.call('SET','b'..i,('x'):rep(1200)) end return 1");
    (void)log_barrier(log.net, log.owners[0]);
    net_kill(log.net, log.owners[0]);
    (void)log_run(log, 1, "for i=1,100 do redis.call('EXPIRE','b'..i,1000) end return 1");
    before = net_metric(log.net, log.owners[1], METRIC_LOG_CHECKPOINTS);
    net_boot(log.net, log.owners[0]);
    net_run(log.net, 3000);
    assert_string_equal(log_run(log, 0, "return redis.call('EXISTS','b1')"), ":1\r\n");
    net_run(log.net, 7000);
    assert_int_equal(net_metric(log.net, log.owners[1], METRIC_LOG_CHECKPOINTS), before);
    assert_int_equal(net_metric(log.net, log.owners[0], METRIC_LOG_CHECKPOINTS), 100);
    assert_int_equal(net_metric(log.net, log.owners[0], METRIC_LOG_TAKEOVERS), 1);
    net_delete(log.net);
}

TEST(test_a_sequencer_that_missed_entries_reads_a_quorum)
{
    struct log_net log = log_net(3);
    uint64_t reads;

    log_increment(log.net, log.owners[0], 20);
    net_run(log.net, 100);
    net_kill(log.net, log.owners[0]);
    log_increment(log.net, log.owners[1], 20);
    net_run(log.net, 100);
    net_boot(log.net, log.owners[0]);
    net_run(log.net, 5);
    log_increment(log.net, log.owners[0], 20);
    assert_int_equal(script_number(log.net, log.owners[2], "a7"), 3);
    net_run(log.net, 10000); /* it now trusts its store again */
    reads = counted(log.net, METRIC_LOG_QUORUM_READS);
    log_increment(log.net, log.owners[0], 40);
    assert_int_equal(counted(log.net, METRIC_LOG_QUORUM_READS), reads);
    net_delete(log.net);
}

TEST(test_cold_rows_are_loaded_first)
{
    struct log_net log = log_net(3);

    log_increment(log.net, 0, 60);
    net_run(log.net, 3000);
    for (unsigned peer = 0; peer < 3; peer++) {
        log.net->peers[peer].is_cold = true;
        node_set_cache_limit(log.net->peers[peer].node, 0);
    }
    log_increment(log.net, 1, 60);
    assert_int_equal(script_number(log.net, 2, "a59"), 2);
    net_delete(log.net);
}

/* Runs a script at a sequencer whose keys "a0" to "a59" are cold, and have the value 1. */
static struct log_net run_cold_script(const char *text, instant *took)
{
    static const char sha[] = "0123456789012345678901234567890123456789";
    struct log_net log = log_net(3);
    struct op op = {.kind = OP_UPDATE,
                    .kv.update = UPDATE_PROGRAM,
                    .kv.is_multi_row = true,
                    .kv.returns_value = true,
                    .is_brief = true,
                    .ns = slice_text(LOCKS)};
    struct buffer program = {.max = 1000};
    struct slice name = slice_text(sha);

    log_increment(log.net, 0, 60);
    net_run(log.net, 615000); /* until the sequencer has closed the keys */
    log.net->peers[log.owners[0]].is_cold = true;
    node_set_cache_limit(log.net->peers[log.owners[0]].node, 0);
    node_cache_clear(log.net->peers[log.owners[0]].node);
    assert_true(program_put_head(
        &program, &(struct program_head){.deletes_max = UINT32_MAX, .trace_us = UINT32_MAX}));
    assert_true(program_put_source(&program, sha, slice_text(text)));
    assert_true(program_put_command(&program, PROGRAM_EVAL, 0, &name, 1));
    op.kv.body = slice_of(program.data, program.size);
    *took = log.net->now;
    assert_int_equal(net_do(log.net, log.owners[0], &op)->status, STATUS_OK);
    *took = log.net->now - *took;
    buffer_close(&program);
    return log;
}

TEST(test_cold_rows_that_a_script_computes_are_loaded_together)
{
    instant took;
    struct log_net log =
        run_cold_script("for i = 0, 59 do redis.call('INCR', 'a' .. i) end", &took);

    assert_in_range(took, 1, INSTANT_MS(30));
    assert_int_equal(script_number(log.net, 2, "a0"), 2);
    assert_int_equal(script_number(log.net, 2, "a59"), 2);
    net_delete(log.net);
}

TEST(test_wrong_guesses_about_cold_rows_are_bounded)
{
    instant took;
    struct log_net log =
        run_cold_script("for i = 0, 59 do if not redis.call('GET', 'a' .. i) then "
                        "for k = 1, 10 do redis.call('GET', i .. ':' .. k) end return end end",
                        &took);

    assert_in_range(net_metric(log.net, log.owners[0], METRIC_STORE_READ_DISK), 60, 300);
    net_delete(log.net);
}

static uint64_t tail_messages(struct log_net log, unsigned rank)
{
    return net_metric(log.net, log.owners[rank], METRIC_MESH_MESSAGES_IN);
}

TEST(test_the_slowest_owner_gets_tails_later_unless_it_is_needed)
{
    struct log_net log = log_net(3);
    const struct node_log *sequencer;
    unsigned fast, slow;
    uint64_t before;
    instant began;

    log_increment(log.net, log.owners[0], 0);
    log_increment(log.net, log.owners[0], 0);
    net_run(log.net, 500);
    sequencer = node_log_find(log.net->peers[log.owners[0]].node, slice_text(LOCKS));
    fast = sequencer->fast[0] == log.net->peers[log.owners[1]].node->self ? 1 : 2;
    slow = 3 - fast;
    before = tail_messages(log, slow);
    log_increment(log.net, log.owners[0], 0);
    assert_int_equal(tail_messages(log, slow), before);
    net_run(log.net, 500);
    assert_true(log_stores(log.net, log.owners[slow], "3"));
    log.net->peers[log.owners[fast]].is_held = true;
    began = log.net->now;
    log_increment(log.net, log.owners[0], 0);
    assert_in_range(log.net->now - began, INSTANT_MS(6), INSTANT_MS(16));
    began = log.net->now;
    log_increment(log.net, log.owners[0], 0);
    assert_in_range(log.net->now - began, 1, INSTANT_MS(5));
    net_delete(log.net);
}

/* Returns a cluster whose owner with this rank gets early replies. */
static struct log_net early_net(unsigned rank)
{
    struct log_net log = log_net(3);

    for (unsigned i = 0; i < 3; i++)
        log_increment(log.net, log.owners[rank], 0);
    net_run(log.net, 500);
    return log;
}

static instant increment_time(struct log_net log, unsigned rank)
{
    instant began = log.net->now;

    log_increment(log.net, log.owners[rank], 0);
    return log.net->now - began;
}

TEST(test_an_entry_peer_releases_a_reply_after_its_own_sync)
{
    for (unsigned rank = 1; rank < 3; rank++) {
        struct log_net log = early_net(rank);
        uint64_t early = counted(log.net, METRIC_LOG_EARLY_REPLIES);

        assert_int_equal(increment_time(log, rank), INSTANT_MS(3)); /* two messages and a sync */
        assert_int_equal(counted(log.net, METRIC_LOG_EARLY_REPLIES), early + 1);
        net_delete(log.net);
    }
}

TEST(test_an_early_reply_needs_a_second_disk)
{
    struct log_net log = early_net(1);
    struct op op = log_increments(0);
    uint32_t replies = log.net->peers[log.owners[1]].replies;

    log.net->peers[log.owners[1]].is_held = log.net->peers[log.owners[2]].is_held = true;
    (void)net_ask(log.net, log.owners[1], &op);
    net_run(log.net, 300);
    assert_int_equal(log.net->peers[log.owners[1]].replies, replies);
    log.net->peers[log.owners[2]].is_held = false;
    net_run(log.net, 100);
    assert_int_equal(log.net->peers[log.owners[1]].replies, replies + 1);
    assert_int_equal(log.net->peers[log.owners[1]].status, STATUS_OK);
    assert_int_equal(script_number(log.net, log.owners[0], "k"), 4);
    net_delete(log.net);
}

TEST(test_a_stalled_disk_of_the_entry_peer_delays_few_writes)
{
    struct log_net log = early_net(1);
    unsigned delayed = 0;

    log.net->peers[log.owners[1]].is_held = true;
    for (unsigned i = 0; i < 100; i++) {
        instant took = increment_time(log, 1);

        assert_in_range(took, 1, INSTANT_MS(20));
        delayed += took > INSTANT_MS(7);
    }
    assert_in_range(delayed, 1, 8);
    net_delete(log.net);
}

TEST(test_the_largest_values_follow_each_other)
{
    struct log_net log = log_net(3);
    uint8_t *large = malloc(VALUE_SIZE_MAX);
    struct op op = strong_op(OP_PUT, "");

    op.kv.body = slice_of(large, VALUE_SIZE_MAX);
    for (uint8_t i = 0; i < 2; i++) {
        memset(large, 'a' + i, VALUE_SIZE_MAX);
        assert_int_equal(net_do(log.net, log.owners[0], &op)->status, STATUS_OK);
    }
    net_run(log.net, 100);
    assert_true(slice_equal(strong_row(log.net, log.owners[2])->values[0].body, op.kv.body));
    free(large);
    net_delete(log.net);
}

TEST(test_consistency_all_reaches_every_row)
{
    struct log_net log = log_net(3);
    struct op op = strong_op(OP_PUT, "all");

    op.consistency = CONSISTENCY_ALL;
    assert_int_equal(net_do(log.net, 1, &op)->status, STATUS_OK);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_true(log_stores(log.net, peer, "all"));
    net_delete(log.net);
}

TEST(test_full_disks_refuse_new_data_and_take_deletes)
{
    struct log_net log = log_net(3);
    struct op op = log_increments(2);

    assert_int_equal(strong_do(log.net, 0, OP_PUT, "7")->status, STATUS_OK);
    for (unsigned peer = 0; peer < 3; peer++)
        log.net->peers[peer].is_full = true;
    assert_int_equal(net_do(log.net, 1, &op)->status, STATUS_NO_SPACE);
    assert_int_equal(log.net->reply.outcome, OUTCOME_NOT_STORED);
    assert_string_equal(strong_do(log.net, 2, OP_GET, NULL)->bodies[0], "7");
    assert_int_equal(strong_do(log.net, 2, OP_DELETE, NULL)->status, STATUS_OK);
    assert_int_equal(log_barrier(log.net, 0), 0);
    net_delete(log.net);
}

TEST(test_a_scan_of_another_namespace_skips_the_partitions_of_logs)
{
    struct log_net log = log_net(5);
    struct node *node = log.net->peers[0].node;
    struct op op = {.kind = OP_SCAN, .ns = slice_text("other"), .scan.is_onward = true};
    uint64_t requests = node->serial;

    op.scan.partition = place_class_first(node->place, 1) - 1;
    assert_int_equal(net_do(log.net, 0, &op)->status, STATUS_OK);
    assert_false(log.net->reply.is_truncated);
    assert_in_range(node->serial - requests, 1, 2);
    net_delete(log.net);
}

/* The first owner was down when the lock was taken, so the members ignore it. */
TEST(test_an_owner_that_a_lock_excludes_passes_its_requests_on)
{
    struct log_net log = log_net(3);
    struct op lock = {.kind = OP_NSLOCK, .nslock.names = slice_text(LOCKS)};
    struct op barrier = {
        .kind = OP_UPDATE, .kv.update = UPDATE_BARRIER, .is_brief = true, .ns = slice_text(LOCKS)};
    instant start;

    net_kill(log.net, log.owners[0]);
    net_run(log.net, 10000);
    assert_int_equal(net_do(log.net, log.owners[1], &lock)->status, STATUS_OK);
    barrier.lock = log.net->reply.lock;
    net_boot(log.net, log.owners[0]);
    net_run(log.net, 100);
    start = log.net->now;
    assert_int_equal(net_do(log.net, log.owners[1], &barrier)->status, STATUS_OK);
    assert_in_range(log.net->now - start, 0, INSTANT_MS(200));
    net_delete(log.net);
}

/* The lock is hidden from the first owner, as if its polls were slow. */
TEST(test_notices_do_not_keep_the_request_of_an_excluded_peer_waiting)
{
    struct log_net log = log_net(3);
    struct op lock = {.kind = OP_NSLOCK, .nslock.names = slice_text(LOCKS)};
    struct op barrier = {
        .kind = OP_UPDATE, .kv.update = UPDATE_BARRIER, .is_brief = true, .ns = slice_text(LOCKS)};
    struct op write = log_increments(0);
    ticket given;

    log.net->peers[log.owners[2]].sleeps_until = log.net->now + INSTANT_S(11);
    net_run(log.net, 10000);
    assert_int_equal(net_do(log.net, log.owners[0], &lock)->status, STATUS_OK);
    barrier.lock = log.net->reply.lock;
    assert_int_equal(net_do(log.net, log.owners[0], &barrier)->status, STATUS_OK);
    log.net->peers[log.owners[2]].sleeps_until = 0;
    given = net_ask(log.net, log.owners[2], &write);
    for (unsigned i = 0; log.net->reply.ticket != given; i++) {
        struct node *entry = log.net->peers[log.owners[2]].node;

        assert_in_range(i, 0, 50);
        node_forward_extend(entry, log.net->peers[log.owners[0]].node->self, write.ns,
                            INSTANT_S(1));
        net_run(log.net, 100);
    }
    net_delete(log.net);
}

TEST(test_an_excluded_owner_does_not_keep_outbidding_the_sequencer_that_needs_it)
{
    struct log_net log = log_net(3);
    struct op lock = {.kind = OP_NSLOCK, .nslock.names = slice_text(LOCKS)};
    struct op excluded = strong_op(OP_PUT, "value"), write = excluded;
    struct node *first;
    ticket asked = 0;

    net_kill(log.net, log.owners[0]);
    net_run(log.net, 10000);
    assert_int_equal(net_do(log.net, log.owners[1], &lock)->status, STATUS_OK);
    write.lock = log.net->reply.lock;
    net_boot(log.net, log.owners[0]);
    net_run(log.net, 100);
    first = log.net->peers[log.owners[0]].node;
    net_kill(log.net, log.owners[2]);
    log.net->delay_ms = 10;
    for (unsigned i = 0; i < 90; i++) {
        struct node_nslocks *locks = first->state.nslocks;

        first->state.nslocks = NULL;
        (void)net_ask(log.net, log.owners[0], &excluded);
        first->state.nslocks = locks;
        asked = i == 5 ? net_ask(log.net, log.owners[1], &write) : asked;
        net_run(log.net, 20);
    }
    assert_true(log.net->answered[asked % NET_ANSWERS] > 0);
    net_delete(log.net);
}

TEST(test_a_sequencer_keeps_its_log_when_another_strong_namespace_is_created)
{
    struct log_net log = log_net(3);
    struct op other = {.kind = OP_SPACE_PUT,
                       .ns = slice_text("other"),
                       .space.settings.placement = PLACEMENT_TOGETHER};
    struct node *sequencer = log.net->peers[log.owners[0]].node;
    uint64_t layout = place_layout(sequencer->place);

    log_increment(log.net, log.owners[1], 1);
    assert_int_equal(net_do(log.net, log.owners[2], &other)->status, STATUS_OK);
    log_increment(log.net, log.owners[1], 1);
    assert_true(place_layout(sequencer->place) != layout);
    assert_int_equal(counted(log.net, METRIC_LOG_TAKEOVERS), 1);
    assert_string_equal(strong_do(log.net, log.owners[2], OP_GET, NULL)->bodies[0], "2");
    net_delete(log.net);
}

/* Holds all disks for `ms` during each of three writes. Returns whether the entry peer has then
 * been asked to wait for the sequencer. */
static bool is_excused_after(unsigned ms)
{
    struct log_net log = log_net(3);
    struct node *entry = log.net->peers[log.owners[1]].node;
    struct op op = log_increments(1);
    bool is_excused;

    log_increment(log.net, log.owners[1], 1);
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned peer = 0; peer < 3; peer++)
            log.net->peers[peer].is_held = true;
        (void)net_ask(log.net, log.owners[1], &op);
        net_run(log.net, ms);
        for (unsigned peer = 0; peer < 3; peer++)
            log.net->peers[peer].is_held = false;
        net_run(log.net, 50);
    }
    is_excused =
        node_peer(entry, log.net->peers[log.owners[0]].node->self)->excused_until > entry->now;
    net_delete(log.net);
    return is_excused;
}

TEST(test_a_sequencer_whose_writes_are_late_sends_notices)
{
    assert_false(is_excused_after(200));
    assert_true(is_excused_after(850));
}

/* A checkpoint of a large key blocks the loop, and for longer each time as the key grows. */
TEST(test_growing_stalls_of_a_sequencer_cause_no_takeover)
{
    struct log_net log = log_net(3);
    struct op op = log_increments(1);

    log_increment(log.net, log.owners[1], 1);
    net_run(log.net, 2000);
    for (unsigned ms = 150; ms <= 1200; ms *= 2) {
        log_increment(log.net, log.owners[1], 1);
        log.net->peers[log.owners[0]].sleeps_until = log.net->now + INSTANT_MS(ms);
        assert_int_equal(net_do(log.net, log.owners[1], &op)->status, STATUS_OK);
        assert_int_equal(net_metric(log.net, log.owners[1], METRIC_LOG_TAKEOVERS), 0);
        assert_int_equal(net_metric(log.net, log.owners[2], METRIC_LOG_TAKEOVERS), 0);
    }
    net_delete(log.net);
}

TEST(test_a_write_outlasts_the_silence_that_a_frozen_sequencer_has_announced)
{
    struct log_net log = log_net(3);
    struct op op = log_increments(1);

    for (unsigned ms = 150; ms <= 1200; ms *= 2) {
        log_increment(log.net, log.owners[1], 1);
        log.net->peers[log.owners[0]].sleeps_until = log.net->now + INSTANT_MS(ms);
        log_increment(log.net, log.owners[1], 1);
    }
    log_increment(log.net, log.owners[1], 1);
    log.net->peers[log.owners[0]].sleeps_until = log.net->now + INSTANT_S(20);
    assert_int_equal(net_do(log.net, log.owners[1], &op)->status, STATUS_OK);
    net_delete(log.net);
}

TEST(test_slow_disks_cause_no_takeover)
{
    struct log_net log = log_net(3);
    struct op op = log_increments(1);
    ticket asked;

    log_increment(log.net, log.owners[1], 1);
    net_run(log.net, 2000);
    for (unsigned i = 0; i < 10; i++) {
        for (unsigned peer = 0; peer < 3; peer++)
            log.net->peers[peer].is_held = true;
        asked = net_ask(log.net, log.owners[1], &op);
        net_run(log.net, 900);
        assert_int_not_equal(log.net->reply.ticket, asked);
        for (unsigned peer = 0; peer < 3; peer++)
            log.net->peers[peer].is_held = false;
        net_run(log.net, 130);
        assert_int_equal(log.net->reply.ticket, asked);
    }
    assert_int_equal(counted(log.net, METRIC_LOG_TAKEOVERS), 1);
    net_delete(log.net);
}
