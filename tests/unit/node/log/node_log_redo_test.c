/* node_log_redo_test.c: changes are committed in the redo log, and get their rows later. */
#include "chunk.h"
#include "gc_net.h"
#include "log_net.h"
#include "redis_program.h"
#include "text.h"

#define WORDS_MAX 10u
#define MEMBERS 3000u

/* Runs a command through a peer, and returns the start of its reply. */
[[gnu::format(printf, 3, 4)]] static const char *command(struct net *net, unsigned peer,
                                                         const char *format, ...)
{
    struct op op = {.kind = OP_UPDATE,
                    .kv = {.update = UPDATE_PROGRAM, .is_multi_row = true, .returns_value = true},
                    .is_brief = true,
                    .ns = slice_text(LOCKS)};
    buffer_auto program = {.max = 10000};
    struct slice words[WORDS_MAX], line;
    struct program_record record;
    static char text[4000];
    uint32_t count = 0;
    struct reader in;
    va_list arguments;

    va_start(arguments, format);
    line = slice_of(text, (size_t)vsnprintf(text, sizeof text, format, arguments));
    va_end(arguments);
    while (line.size > 0)
        words[count++] = text_split(&line, ' ');
    assert_true(program_put_head(
        &program, &(struct program_head){.deletes_max = UINT32_MAX, .trace_us = UINT32_MAX}));
    assert_true(program_put_command(&program, PROGRAM_CALL, 0, words, count));
    op.kv.body = buffer_slice(&program);
    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    in = reader_over(slice_of(net->reply.bodies[0], sizeof net->reply.bodies[0]));
    assert_true(program_take(&in, &record));
    (void)snprintf(text, sizeof text, "%.*s", (int)record.text.size - 2, record.text.data);
    return text;
}

static const struct log_redo *redo_of(struct log_net log, unsigned rank)
{
    return &node_log_find(log.net->peers[log.owners[rank]].node, slice_text(LOCKS))->redo;
}

static uint64_t time_now(struct log_net log)
{
    return op_time_of(NET_WALL_MS + log.net->now / 1000);
}

static void set_history(struct log_net log, uint64_t ms)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space = {.is_patch = true, .history_ms = ms, .has_history = true}};

    assert_int_equal(net_do(log.net, 0, &op)->status, STATUS_OK);
}

/* Creates a sorted set "k" that has several chunks. */
static struct log_net leaderboard(bool has_history)
{
    struct log_net log = log_net(3);

    if (has_history)
        set_history(log, 3600000);
    net_run(log.net, 3000);
    for (unsigned i = 0; i < MEMBERS; i += 3)
        command(log.net, log.owners[0], "ZADD k %u player:%040u %u player:%040u %u player:%040u", i,
                i, i + 1, i + 1, i + 2, i + 2);
    assert_int_equal(log_barrier(log.net, 0), 1);
    return log;
}

TEST(test_many_changes_of_a_key_share_one_row)
{
    struct log_net log = log_net(3);

    for (unsigned i = 1; i <= 200; i++)
        assert_int_equal(strtol(command(log.net, i % 3, "INCR k") + 1, NULL, 10), i);
    assert_int_equal(counted(log.net, METRIC_LOG_CHECKPOINTS), 0);
    assert_int_equal(script_number(log.net, 1, "k"), 200);
    net_run(log.net, 500);
    assert_int_equal(counted(log.net, METRIC_LOG_CHECKPOINTS), 1);
    for (unsigned peer = 0; peer < 3; peer++)
        assert_true(log_stores(log.net, peer, "200"));
    net_delete(log.net);
}

TEST(test_a_change_of_a_large_collection_costs_what_it_changes)
{
    struct log_net log = leaderboard(true);
    uint64_t checkpoints = counted(log.net, METRIC_LOG_CHECKPOINTS);

    for (unsigned i = 0; i < 100; i++) {
        command(log.net, 1, "ZINCRBY k 1 player:%040u", i * 29);
        net_run(log.net, 300);
    }
    assert_int_equal(counted(log.net, METRIC_LOG_CHECKPOINTS), checkpoints);
    assert_in_range(redo_of(log, 0)->dirty_size, 100, 100 * 200);
    net_delete(log.net);
}

/* Adds 1 to scores until the chunks of "k" are being written ahead, and returns how often. */
static unsigned increment_until_ahead(struct log_net log)
{
    struct op op = log_program("for i = 1, 500 do redis.call('zincrby', 'k', 1, 'top') end");
    const struct node_log *sequencer = node_log_find(log.net->peers[log.owners[0]].node, op.ns);

    for (unsigned count = 500;; count += 500) {
        ticket given = net_ask(log.net, log.owners[0], &op);

        for (; log.net->reply.ticket != given; net_run(log.net, 1))
            if (!list_is_empty(&sequencer->chunks_ahead))
                return count;
        assert_in_range(count, 0, 200000);
    }
}

TEST(test_a_busy_key_stays_dirty_until_its_chunks_are_stored)
{
    for (unsigned is_killed = 0; is_killed < 2; is_killed++) {
        struct log_net log = leaderboard(true);
        uint64_t checkpoints = counted(log.net, METRIC_LOG_CHECKPOINTS);
        unsigned count;

        log_run(log, 0, "for i = 1, 2000 do redis.call('zadd', 'k', i, 'new:' .. i) end");
        count = increment_until_ahead(log);
        assert_int_equal(counted(log.net, METRIC_LOG_CHECKPOINTS), checkpoints);
        if (!is_killed) {
            net_run(log.net, 50);
            assert_int_equal(counted(log.net, METRIC_LOG_CHECKPOINTS), checkpoints + 1);
            assert_int_equal(redo_of(log, 0)->dirty_count, 0);
        }
        net_kill(log.net, log.owners[0]);
        assert_in_range(
            strtol(log_run(log, 1, "return 0 + redis.call('zscore', 'k', 'top')") + 1, NULL, 10),
            count - 500 * is_killed, count);
        assert_string_equal(log_run(log, 1, "return #redis.call('zrange', 'k', 0, -1)"),
                            ":5001\r\n");
        net_delete(log.net);
    }
}

TEST(test_distant_changes_of_a_string_cost_what_they_change)
{
    struct log_net log = log_net(3);

    command(log.net, 0, "SETRANGE k 29999 @");
    net_run(log.net, 3000);
    for (unsigned i = 0; i < 20; i++) /* the last ten extend it */
        command(log.net, i % 3, "BITFIELD k SET u8 #%u 255 SET u8 #%u 3", i * 7, 29000 + i * 100);
    assert_in_range(redo_of(log, 0)->dirty_size, 20, 20 * 200);
    net_kill(log.net, log.owners[0]);
    assert_string_equal(command(log.net, log.owners[1], "STRLEN k"), ":30901");
    assert_string_equal(command(log.net, log.owners[1], "BITCOUNT k"), ":201");
    assert_string_equal(command(log.net, log.owners[1], "BITPOS k 1 29901"), ":239993");
    net_delete(log.net);
}

struct string_model {
    char text[16384];
    size_t size;
};

/* Appends a random command on the string "k" to the steps, and applies it to the model. */
static void put_string_command(struct buffer *steps, struct string_model *model, struct prng *prng)
{
    static char bytes[3000];
    uint64_t kind = model->size > 12000 ? 0 : prng_below(prng, 16);
    size_t size = prng_between(prng, 1, kind < 3 ? sizeof bytes : 40);
    size_t offset = kind == 0 ? 0 : kind % 2 ? model->size : prng_below(prng, model->size + 100);
    struct slice args[] = {slice_text(kind == 0 ? "set" : "append"), slice_text("k"),
                           slice_of(bytes, size), slice_of(bytes, size)};
    bool is_range = kind > 0 && kind % 2 == 0;
    char digits[24];

    memset(bytes, (int)prng_between(prng, 'a', 'z'), size);
    (void)snprintf(digits, sizeof digits, "%zu", offset);
    if (is_range) {
        args[0] = slice_text("setrange");
        args[2] = slice_text(digits);
    }
    assert_true(redis_step_put(steps, EDIT_CALL, false, args, 3 + is_range));
    if (kind == 0)
        *model = (struct string_model){0};
    memcpy(model->text + offset, bytes, size);
    model->size = offset + size > model->size ? offset + size : model->size;
}

static void assert_string_is(struct log_net log, unsigned rank, const struct string_model *model)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < model->size; i++)
        sum = (31 * sum + (uint8_t)model->text[i] + 1) % 1000000007;
    assert_int_equal(
        strtol(
            log_run(
                log, rank,
                "local s, sum = redis.call('GET', 'k') or '', 0 "
                "for i = 1, #s do sum = (31 * sum + s:byte(i) + 1) % 1000000007 end return sum") +
                1,
            NULL, 10),
        sum);
}

TEST(test_changes_of_a_string_in_place_are_logged_or_undone)
{
    static struct string_model model, next;
    struct log_net log = log_net(3);
    struct prng prng;

    set_history(log, 3600000);
    prng_init(&prng, 1);
    for (unsigned round = 1; round <= 240; round++) {
        struct writer out = writer_over(script_room, sizeof script_room);
        bool is_undone = prng_chance(&prng, 1, 3);
        buffer_auto steps = {.max = 20000};
        struct op op = script_op();

        next = model;
        for (uint64_t left = prng_between(&prng, 1, 3); left > 0; left--)
            put_string_command(&steps, &next, &prng);
        if (is_undone)
            script_put_step(&steps, EDIT_IF_REVISION, 2);
        else
            model = next;
        script_put_part(&out, "k", &steps);
        op.kv.body = writer_done(&out);
        assert_int_equal(net_do(log.net, log.owners[1], &op)->status, STATUS_OK);
        if (round % 30 == 0) /* the successor replays the changes */
            net_kill(log.net, log.owners[0]);
        assert_string_is(log, 1, &model);
        if (round % 30 == 0) {
            net_boot(log.net, log.owners[0]);
            net_run(log.net, 3000);
        }
    }
    net_delete(log.net);
}

TEST(test_a_script_changes_a_large_string_many_times_without_copying_it)
{
    struct log_net log = log_net(3);

    command(log.net, 0, "SETRANGE k 999999 @");
    (void)log_barrier(log.net, 0);
    net_kill(log.net, log.owners[0]); /* its successor starts from the row */
    assert_string_equal(log_run(log, 1,
                                "for i = 1, 1000 do redis.call('SETBIT', 'k', i * 7000, 1) end "
                                "return redis.call('BITCOUNT', 'k')"),
                        ":1001\r\n");
    net_delete(log.net);
}

TEST(test_small_changes_of_a_bitmap_of_megabytes_share_a_row)
{
    struct log_net log = log_net(3);
    struct op past = strong_op(OP_GET, NULL);
    uint64_t checkpoints;

    set_history(log, 3600000);
    net_run(log.net, 3000);
    command(log.net, 0, "SETRANGE k 7999999 @");
    (void)log_barrier(log.net, 0);
    checkpoints = counted(log.net, METRIC_LOG_CHECKPOINTS);
    for (unsigned i = 0; i < 20; i++) {
        command(log.net, 1, "SETRANGE k 0 version-%02u", i);
        net_run(log.net, 5);
        past.at = i == 7 ? time_now(log) : past.at;
        net_run(log.net, 5);
    }
    assert_int_equal(counted(log.net, METRIC_LOG_CHECKPOINTS), checkpoints);
    for (unsigned i = 0; i < 120; i++) /* together with the row, these exceed an entry */
        command(log.net, 1, "SETRANGE k %u %03900u", 100 + i * 4000, i);
    assert_int_equal(net_do(log.net, 2, &past)->status, STATUS_OK);
    assert_memory_equal(log.net->reply.bodies[0], "version-07", 10);
    net_delete(log.net);
}

TEST(test_a_renewed_key_outlives_the_expiry_of_its_row)
{
    struct log_net log = log_net(3);

    command(log.net, 0, "HSET k field value");
    command(log.net, 0, "PEXPIRE k 1000");
    (void)log_barrier(log.net, 0);
    command(log.net, 0, "PERSIST k");
    for (unsigned peer = 0; peer < 3; peer++)
        gc_on(log.net, peer);
    for (unsigned i = 0; i < 60; i++) { /* a busy key is not checkpointed */
        command(log.net, 0, "HINCRBY k n 1");
        net_run(log.net, 100);
    }
    net_kill(log.net, log.owners[0]);
    assert_string_equal(command(log.net, log.owners[1], "HLEN k"), ":2");
    net_delete(log.net);
}

TEST(test_a_new_sequencer_replays_the_redo)
{
    for (unsigned changes = 3; changes <= 300; changes *= 100) { /* without pages, and with them */
        struct log_net log = leaderboard(false);

        for (unsigned i = 0; i < changes; i++)
            command(log.net, log.owners[1], "ZINCRBY k 10000 player:%040u", i * 7);
        command(log.net, log.owners[1], "SET other 1");
        assert_int_equal(redo_of(log, 0)->extent.first_page < redo_of(log, 0)->extent.next_page,
                         changes > 3);
        net_kill(log.net, log.owners[0]);
        assert_int_equal(
            strtol(command(log.net, log.owners[1], "ZCOUNT k 10000 inf") + 1, NULL, 10), changes);
        assert_string_equal(command(log.net, log.owners[2], "ZCARD k"), ":3000");
        assert_int_equal(log_barrier(log.net, log.owners[2]), 2);
        net_delete(log.net);
    }
}

TEST(test_another_owner_empties_the_redo_of_a_dead_sequencer)
{
    struct log_net log = log_net(3);

    command(log.net, log.owners[0], "SET k kept");
    net_kill(log.net, log.owners[0]);
    net_run(log.net, 15000);
    assert_true(log_stores(log.net, log.owners[1], "kept"));
    assert_true(log_stores(log.net, log.owners[2], "kept"));
    net_delete(log.net);
}

/* The large key keeps the pages, which still have the first change of the deleted one. */
TEST(test_a_replay_does_not_revive_a_collected_key)
{
    struct log_net log = leaderboard(false);
    struct op op = {.kind = OP_DELETE, .ns = slice_text(LOCKS), .key = slice_text("gone")};
    uint64_t dropped = counted(log.net, METRIC_TOMBSTONES_DROPPED);

    command(log.net, 0, "ZINCRBY k 1 player:%040u", 1);
    for (unsigned peer = 0; peer < 3; peer++)
        gc_on(log.net, peer);
    command(log.net, 0, "SET gone 1");
    assert_int_equal(net_do(log.net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 20; i++) {
        command(log.net, 0, "ZINCRBY k 1 player:%040u", i);
        net_run(log.net, 1000);
    }
    assert_true(counted(log.net, METRIC_TOMBSTONES_DROPPED) > dropped);
    net_kill(log.net, log.owners[0]);
    assert_string_equal(command(log.net, log.owners[1], "EXISTS gone"), ":0");
    net_delete(log.net);
}

TEST(test_the_redo_and_the_open_keys_stay_within_their_memory)
{
    struct log_net log = log_net(3);
    struct node *sequencer = log.net->peers[log.owners[0]].node;

    sequencer->config.log_memory = 200000;
    for (unsigned i = 0; i < 2000; i++) {
        command(log.net, 1, "RPUSH list%u %0300u", i % 500, i);
        assert_in_range(sequencer->state.logs->memory, 1, 2 * sequencer->config.log_memory);
        assert_in_range(redo_of(log, 0)->extent.next_page - redo_of(log, 0)->extent.first_page, 0,
                        100);
    }
    assert_string_equal(command(log.net, 2, "LLEN list7"), ":4");
    net_run(log.net, 20000);
    assert_false(redo_of(log, 0)->extent.has_work);
    assert_in_range(sequencer->state.logs->memory, 1, sequencer->config.log_memory / 2);
    sequencer->config.log_memory = 1;
    net_run(log.net, 2000);
    assert_int_equal(sequencer->state.logs->memory, 0);
    net_delete(log.net);
}

TEST(test_a_busy_namespace_writes_a_few_rows_with_each_entry)
{
    struct log_net log = log_net(3);

    for (unsigned i = 0; i < 800; i += 4)
        command(log.net, log.owners[0], "MSET a%u 1 a%u 1 a%u 1 a%u 1", i, i + 1, i + 2, i + 3);
    for (instant end = log.net->now + INSTANT_S(13); log.net->now < end;) {
        uint64_t checkpoints = counted(log.net, METRIC_LOG_CHECKPOINTS);

        command(log.net, log.owners[0], "INCR k");
        assert_in_range(counted(log.net, METRIC_LOG_CHECKPOINTS) - checkpoints, 0, 8);
    }
    assert_in_range(counted(log.net, METRIC_LOG_CHECKPOINTS), 801, 802);
    net_delete(log.net);
}

TEST(test_a_successor_reads_compressed_pages_and_runs)
{
    struct log_net log = log_net(3);
    struct op past = {.kind = OP_GET, .ns = slice_text(LOCKS), .key = slice_text("k")};
    const struct history_policy *policy;

    set_history(log, 3600000);
    net_run(log.net, 3000);
    for (unsigned i = 0; i < 100; i++) {
        command(log.net, log.owners[0], "SET k %c%03000u", 'a' + i % 26, i);
        net_run(log.net, 2);
        past.at = i == 27 ? time_now(log) : past.at;
        net_run(log.net, 2);
    }
    net_kill(log.net, log.owners[0]);
    assert_int_equal(net_do(log.net, log.owners[1], &past)->status, STATUS_OK);
    assert_memory_equal(log.net->reply.bodies[0], "b000", 4);
    policy = node_policy(log.net->peers[log.owners[1]].node, past.ns);
    assert_in_range(policy->unmarked, 1, 100 * 3000 / 3 / 10);
    net_delete(log.net);
}

TEST(test_the_past_has_every_version_between_two_rows)
{
    struct log_net log = leaderboard(true);
    uint64_t times[20], checkpoints = counted(log.net, METRIC_LOG_CHECKPOINTS);

    for (unsigned i = 0; i < 20; i++) {
        net_run(log.net, 20);
        times[i] = time_now(log);
        net_run(log.net, 20);
        command(log.net, i % 3, i % 7 == 6 ? "DEL text" : "APPEND text %010u", i);
    }
    assert_int_equal(counted(log.net, METRIC_LOG_CHECKPOINTS), checkpoints);
    for (unsigned i = 0; i < 20; i++) {
        struct op op = {
            .kind = OP_GET, .ns = slice_text(LOCKS), .key = slice_text("text"), .at = times[i]};

        assert_int_equal(net_do(log.net, i % 3, &op)->status, i % 7 ? STATUS_OK : STATUS_MISSING);
        if (i % 7)
            assert_int_equal(strlen(log.net->reply.bodies[0]), 10 * (i % 7));
    }
    net_delete(log.net);
}

TEST(test_the_past_is_found_behind_the_rows_of_an_earlier_history)
{
    struct log_net log = leaderboard(true);
    struct op get = {.kind = OP_GET, .ns = slice_text(LOCKS), .key = slice_text("text")};

    for (unsigned i = 0; i < 40; i++) {
        command(log.net, 0, "SET text %u", i);
        (void)log_barrier(log.net, 0);
    }
    set_history(log, 0);
    net_run(log.net, 5);
    command(log.net, 0, "SET text undated");
    set_history(log, 3600000);
    command(log.net, 0, "SET text wanted");
    net_run(log.net, 5);
    get.at = time_now(log);
    net_run(log.net, 5);
    command(log.net, 0, "SET text later");
    assert_int_equal(net_do(log.net, 0, &get)->status, STATUS_OK);
    assert_string_equal(log.net->reply.bodies[0], "wanted");
    net_delete(log.net);
}

/* The expired keys make the listing take longer than the checkpoint. */
TEST(test_a_listing_has_a_key_that_is_installed_behind_it)
{
    struct log_net log = log_net(3);
    struct op list = {.kind = OP_LIST,
                      .ns = slice_text(LOCKS),
                      .is_brief = true,
                      .list = {.limit = 10, .is_names_only = true, .may_end_dead = true}};

    (void)log_run(log, 0, "for i=1,15000 do redis.call('SET','b'..i,1,'PX',1000) end return 1");
    (void)log_barrier(log.net, log.owners[0]);
    net_run(log.net, 1100);
    command(log.net, 0, "SET a 1");
    log.net->kept.ticket = net_ask(log.net, log.owners[0], &list);
    (void)log_barrier(log.net, log.owners[0]);
    assert_int_equal(log.net->answered[log.net->kept.ticket % NET_ANSWERS], 0);
    net_run(log.net, 100);
    assert_int_equal(log.net->kept.items, 1);
    net_delete(log.net);
}

TEST(test_a_rollback_of_one_large_key_suspends_the_limits_of_its_history)
{
    struct log_net log = leaderboard(true);
    struct op rollback = {.kind = OP_ROLLBACK, .ns = slice_text(LOCKS), .key = slice_text("k")};
    const struct history_policy *policy = node_policy(log.net->peers[0].node, rollback.ns);

    net_run(log.net, 20);
    rollback.at = time_now(log);
    net_run(log.net, 20);
    command(log.net, 1, "DEL k");
    assert_int_equal(policy->held, 0);
    assert_int_equal(net_do(log.net, 0, &rollback)->status, STATUS_OK);
    assert_int_not_equal(policy->held, 0);
    assert_string_equal(command(log.net, 2, "ZCARD k"), ":3000");
    net_delete(log.net);
}

static void keep_chunk_name(void *name, const uint8_t *listed)
{
    memcpy(name, listed, CHUNK_NAME_SIZE);
}

TEST(test_later_pages_of_a_backup_and_reads_of_chunks_cause_no_checkpoint)
{
    struct log_net log = leaderboard(true);
    struct op snapshot = {.kind = OP_SNAPSHOT, .snapshot = {.id = 1, .step = SNAPSHOT_OPEN}};
    struct op page = {.kind = OP_SCAN, .scan = {.is_backup = true, .limit = 1}};
    struct op chunk = {.kind = OP_GET, .ns = slice_text(LOCKS), .kv.past = PAST_LAST_VALUE};
    uint8_t name[CHUNK_NAME_SIZE], row[CHUNK_ROW_MAX];
    uint64_t checkpoints;

    redis_list_chunks(strong_row(log.net, 0)->values[0].body, keep_chunk_name, name);
    chunk.key = chunk_row(slice_text("k"), name, row);
    page.at = net_do(log.net, 0, &snapshot)->revision;
    page.scan.partition = node_partition_of(log.net->peers[0].node, chunk.ns, slice_text("k"));
    assert_int_equal(net_do(log.net, 0, &page)->status, STATUS_OK);
    command(log.net, 1, "ZINCRBY k 1 late");
    checkpoints = counted(log.net, METRIC_LOG_CHECKPOINTS);
    assert_int_equal(net_do(log.net, 0, &page)->status, STATUS_OK);
    assert_int_equal(net_do(log.net, 0, &chunk)->status, STATUS_OK);
    assert_int_equal(counted(log.net, METRIC_LOG_CHECKPOINTS), checkpoints);
    net_delete(log.net);
}

TEST(test_a_rollback_sees_changes_after_a_listing_of_its_time)
{
    struct log_net log = leaderboard(true);
    struct op list = {.kind = OP_LIST, .ns = slice_text(LOCKS)};
    struct op rollback = {.kind = OP_ROLLBACK, .ns = list.ns, .awaits_job = true};

    command(log.net, 0, "SET text good");
    net_run(log.net, 20);
    list.at = rollback.at = time_now(log);
    net_run(log.net, 20);
    assert_int_equal(net_do(log.net, 0, &list)->status, STATUS_OK);
    command(log.net, 1, "SET text bad");
    command(log.net, 1, "SET new bad");
    assert_int_equal(net_do(log.net, 0, &rollback)->status, STATUS_OK);
    assert_string_equal(command(log.net, 2, "GET text"), "$4\r\ngood");
    assert_string_equal(command(log.net, 2, "EXISTS new"), ":0");
    net_delete(log.net);
}

/* --- long scripts */

#define LONG_SCRIPT                                                                                \
    "redis.call('ZADD','k',-1,'first');for i=1,30000 do redis.call('DEL','a'..i,'b'..i) end;"      \
    "return redis.call('ZADD','k',-2,'last')"

/* Sends that script, and returns when the sequencer has paused it. */
static ticket start_long_script(struct log_net log, unsigned peer)
{
    static const char sha[] = "0123456789012345678901234567890123456789";
    struct op op = {.kind = OP_UPDATE,
                    .kv = {.update = UPDATE_PROGRAM, .is_multi_row = true, .returns_value = true},
                    .is_brief = true,
                    .ns = slice_text(LOCKS)};
    buffer_auto program = {.max = 10000};
    const struct slice name = slice_text(sha);
    ticket given;

    assert_true(program_put_head(
        &program, &(struct program_head){.deletes_max = UINT32_MAX, .trace_us = UINT32_MAX}));
    assert_true(program_put_source(&program, sha, slice_text(LONG_SCRIPT)));
    assert_true(program_put_command(&program, PROGRAM_EVAL, 0, &name, 1));
    op.kv.body = buffer_slice(&program);
    given = net_ask(log.net, peer, &op);
    for (unsigned i = 0; !node_log_find(log.net->peers[log.owners[0]].node, op.ns)->hold; i++) {
        assert_true(i < 100);
        net_run(log.net, 1);
    }
    return given;
}

TEST(test_a_long_script_holds_its_namespace_and_commits_once)
{
    struct log_net log = leaderboard(true);

    (void)start_long_script(log, log.owners[1]);
    assert_string_equal(command(log.net, log.owners[2], "ZCARD k"), ":3002");
    assert_int_equal(counted(log.net, METRIC_LOG_TAKEOVERS), 1);
    net_delete(log.net);
}

TEST(test_requests_do_not_time_out_while_a_script_makes_progress)
{
    struct log_net log = leaderboard(true);
    struct net_peer *sequencer = &log.net->peers[log.owners[0]];
    ticket given = start_long_script(log, log.owners[1]);
    instant began = log.net->now;

    while (log.net->reply.ticket != given) { /* each slice takes 100 ms */
        sequencer->sleeps_until = log.net->now + INSTANT_MS(100);
        net_run(log.net, 101);
    }
    assert_true(log.net->now > began + INSTANT_S(3));
    assert_int_equal(log.net->reply.status, STATUS_OK);
    assert_int_equal(counted(log.net, METRIC_LOG_TAKEOVERS), 1);
    net_delete(log.net);
}

TEST(test_a_paused_script_gets_the_rows_that_it_loads_without_free_memory)
{
    struct log_net log = log_net(3);
    struct net_peer *sequencer = &log.net->peers[log.owners[0]];

    for (unsigned i = 1; i <= 20; i++)
        command(log.net, 1, "SET a%u %u", i, i + 1);
    sequencer->node->config.log_memory = 1;
    net_run(log.net, 20000);
    sequencer->is_cold = true;
    assert_string_equal(
        log_run(log, 0, "local n=1;for i=1,20 do n=redis.call('GET','a'..n)or 0 end;return n+0"),
        ":21\r\n");
    net_delete(log.net);
}

static bool note_chunk(void *context, const struct store_row *row)
{
    struct slice ns, name;

    if (node_row_split(row->key, &ns, &name) && chunk_name_of_row(name))
        *(struct blob **)context = blob_keep(row->key);
    return !*(struct blob **)context;
}

static void lose_chunks(struct net *net, unsigned peer)
{
    const struct store store = store_memory_ports(net->peers[peer].memory);
    const struct store_range all = {
        .family = STORE_OBJ, .rows_max = UINT32_MAX, .bytes_max = UINT32_MAX};

    for (struct blob *key = NULL;
         store.scan(store.context, &all, note_chunk, &key) != STATUS_IO && key; blob_drop(&key)) {
        struct store_row row = {.family = STORE_OBJ, .is_delete = true, .key = blob_slice(key)};

        assert_int_equal(store.apply(store.context, &row, 1), STATUS_OK);
    }
    node_cache_clear(net->peers[peer].node);
}

/* Each attempt of the copy repeats steps that succeed, before it lacks the same chunk again. */
TEST(test_a_copy_that_lacks_a_chunk_releases_its_namespace)
{
    struct log_net log = leaderboard(false);
    struct op op = log_program("for i = 1, 3e6 do end return redis.call('copy', 'k', 'copy')");
    struct node *sequencer = log.net->peers[log.owners[1]].node;

    net_kill(log.net, log.owners[0]);
    assert_string_equal(command(log.net, log.owners[1], "EXISTS k copy"), ":1");
    lose_chunks(log.net, log.owners[1]);
    lose_chunks(log.net, log.owners[2]);
    (void)net_ask(log.net, log.owners[1], &op);
    net_run(log.net, 1000);
    assert_non_null(node_log_find(sequencer, op.ns)->hold);
    net_run(log.net, 1500);
    assert_null(node_log_find(sequencer, op.ns)->hold);
    net_delete(log.net);
}

TEST(test_a_paused_script_runs_again_at_the_next_sequencer)
{
    struct log_net log = leaderboard(true);
    ticket given = start_long_script(log, log.owners[1]);

    net_kill(log.net, log.owners[0]);
    while (log.net->reply.ticket != given)
        net_run(log.net, 1);
    assert_int_equal(log.net->reply.status, STATUS_OK);
    assert_string_equal(command(log.net, log.owners[2], "ZCARD k"), ":3002");
    net_delete(log.net);
}

TEST(test_a_paused_script_that_times_out_changes_nothing)
{
    struct log_net log = leaderboard(true);
    struct node *node = log.net->peers[log.owners[0]].node;
    struct node_task *task;

    (void)start_long_script(log, log.owners[0]);
    task = list_entry(node_log_find(node, slice_text(LOCKS))->hold->task.next, struct node_task,
                      in_load);
    heap_set(&node->timers, &task->timer.in_timers, task->deadline = node->now);
    net_run(log.net, 100);
    assert_int_equal(log.net->reply.status, STATUS_DEADLINE);
    assert_string_equal(command(log.net, log.owners[0], "ZCARD k"), ":3000");
    net_delete(log.net);
}
