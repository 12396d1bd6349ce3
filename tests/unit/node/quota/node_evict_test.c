/* node_evict_test.c: what a namespace that evicts deletes, and what it keeps. */
#include "log/log_net.h"
#include "quota_net.h"

#define QUOTA 30000u

static struct op settings_op(enum eviction_policy policy, enum conflict_policy conflict)
{
    return (struct op){.kind = OP_SPACE_PUT,
                       .ns = slice_text("n"),
                       .space.settings = {.set = SPACE_QUOTA | SPACE_CONFLICT,
                                          .conflict = (uint8_t)conflict,
                                          .eviction = (uint8_t)policy,
                                          .quota = QUOTA}};
}

static struct net *cache_new(unsigned peers, enum eviction_policy policy,
                             enum conflict_policy conflict)
{
    struct net *net = net_formed(peers, 3);
    struct op op = settings_op(policy, conflict);

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    return net;
}

/* Writes 1,000 bytes to the key `prefix` + `number`, and lets 50 ms pass. */
static enum status cache_put(struct net *net, const char *prefix, unsigned number, bool has_ttl)
{
    static const uint8_t body[1000];
    char key[16];
    struct op op = {.kind = OP_PUT, .ns = slice_text("n"), .kv.body = slice_of(body, sizeof(body))};
    enum status status;

    (void)snprintf(key, sizeof(key), "%s%u", prefix, number);
    op.key = slice_text(key);
    op.kv.ttl_ms = has_ttl ? TTL_MAX_MS : 0;
    status = net_do(net, 0, &op)->status;
    net_run(net, 50);
    return status;
}

static unsigned cache_count(struct net *net, const char *prefix, unsigned from, unsigned until)
{
    unsigned count = 0;

    for (unsigned i = from; i < until; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "%s%u", prefix, i);
        count += net_value(net, 0, key)->status == STATUS_OK;
    }
    return count;
}

static void cache_fill(struct net *net, unsigned from, unsigned until)
{
    for (unsigned i = from; i < until; i++)
        assert_int_equal(cache_put(net, "k", i, true), STATUS_OK);
    net_run(net, 4000);
}

static uint64_t cache_evicted(struct net *net)
{
    uint64_t count = 0;

    for (unsigned i = 0; i < net->count; i++)
        count += net->peers[i].node ? net_metric(net, i, METRIC_KEYS_EVICTED) : 0;
    return count;
}

/* All reads go through one peer, so the other two learn of them only by messages. */
TEST(test_keys_that_are_read_stay)
{
    for (enum conflict_policy conflict = CONFLICT_SIBLINGS; conflict <= CONFLICT_STRONG;
         conflict++) {
        struct net *net = cache_new(3, EVICTION_ANY_KEY, conflict);
        unsigned left;

        for (unsigned i = 0; i < 6; i++)
            assert_int_equal(cache_put(net, "hot", i, false), STATUS_OK);
        for (unsigned i = 0; i < 100; i++) {
            assert_int_equal(cache_put(net, "k", i, false), STATUS_OK);
            assert_int_equal(cache_count(net, "hot", 0, 6), 6);
            net_run(net, 100);
        }
        net_run(net, 4000);
        assert_int_equal(cache_count(net, "k", 0, 50), 0);
        left = cache_count(net, "k", 0, 100) + cache_count(net, "hot", 0, 6);
        assert_in_range(left, 20, QUOTA / 1000);
        assert_int_equal(cache_evicted(net), 106 - left);
        net_delete(net);
    }
}

/* Two of the large values fit. Each lands at one peer, which may have no older key. */
TEST(test_large_values_are_evicted_in_order)
{
    static const uint8_t body[QUOTA * 2 / 5];
    struct net *net = cache_new(3, EVICTION_ANY_KEY, CONFLICT_STRONG);
    struct op list = {.kind = OP_LIST,
                      .ns = slice_text("n"),
                      .list = {.prefix = slice_text("large"), .limit = 10}};

    cache_fill(net, 0, 24);
    for (unsigned i = 0; i < 10; i++) {
        char key[16];
        struct op op = net_op(OP_PUT, "", NULL);

        op.key = slice_of(key, (size_t)snprintf(key, sizeof(key), "large%u", i));
        op.kv.body = slice_of(body, sizeof(body));
        assert_int_equal(net_do(net, i % 3, &op)->status, STATUS_OK);
        net_run(net, 8000);
        assert_int_equal(net_do(net, 0, &list)->items, i == 0 ? 1 : 2); /* which is not a use */
        assert_int_equal(net->reply.names[0][strlen("large")] - '0', i == 0 ? 0 : i - 1);
    }
    net_delete(net);
}

/* The last two values of each burst fit. The peers report at different times. */
TEST(test_a_burst_of_large_values_is_evicted_in_order)
{
    static const uint8_t body[QUOTA * 3 / 5];
    struct net *net = cache_new(3, EVICTION_ANY_KEY, CONFLICT_STRONG);
    struct op list = {.kind = OP_LIST, .ns = slice_text("n")};
    char key[16];

    for (unsigned i = 0; i < 3; i++)
        net->peers[i].node->state.quotas->sum_at += INSTANT_MS(330 * i);
    for (unsigned i = 100; i < 130; i++) {
        struct op op = net_op(OP_PUT, "", NULL);

        op.key = slice_of(key, (size_t)snprintf(key, sizeof(key), "%u", i));
        op.kv.body = slice_of(body, i % 3 == 2 ? sizeof(body) / 2 : sizeof(body));
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        net_run(net, i % 3 == 0 ? 12100 : 100);
        if (i % 3 != 0)
            continue;
        assert_int_equal(net_do(net, 0, &list)->items, 2);
        assert_int_equal(strtoul(net->reply.names[0], NULL, 10), i - 1);
    }
    net_delete(net);
}

TEST(test_nothing_is_evicted_without_a_policy_or_below_the_quota)
{
    struct net *net = cache_new(3, EVICTION_ANY_KEY, CONFLICT_SIBLINGS);
    struct op op = settings_op(EVICTION_NONE, CONFLICT_SIBLINGS);
    unsigned stored = 24;

    cache_fill(net, 0, stored);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 4000);
    while (cache_put(net, "k", stored, true) == STATUS_OK)
        assert_true(++stored < 60);
    net_run(net, 4000);
    assert_int_equal(cache_count(net, "k", 0, stored), stored);
    net_delete(net);
}

TEST(test_keys_without_a_ttl_stay_and_can_fill_the_namespace)
{
    struct net *net = cache_new(3, EVICTION_TTL_ONLY, CONFLICT_STRONG);
    unsigned kept = 0;

    cache_fill(net, 0, 50);
    while (cache_put(net, "kept", kept, false) == STATUS_OK) {
        assert_true(++kept < 40);
        net_run(net, 500);
    }
    net_run(net, 10000);
    assert_in_range(kept, 22, QUOTA / 1000 + 4);
    assert_int_equal(cache_count(net, "kept", 0, kept), kept);
    assert_in_range(cache_count(net, "k", 0, 50), 0, 2);
    net_delete(net);
}

TEST(test_a_key_that_lacks_a_ttl_only_briefly_fills_nothing)
{
    struct net *net = cache_new(1, EVICTION_TTL_ONLY, CONFLICT_STRONG);
    static const uint8_t body[QUOTA / 4];
    struct op put = {.kind = OP_PUT, .ns = slice_text("n"), .key = slice_text("k")};
    struct op erase = {.kind = OP_DELETE, .ns = put.ns, .key = put.key};

    put.kv.body = slice_of(body, sizeof(body));
    for (unsigned i = 0; i < 20; i++) {
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
        assert_int_equal(net_do(net, 0, &erase)->status, STATUS_OK);
    }
    net_delete(net);
}

TEST(test_a_scheduled_job_is_protected)
{
    struct net *net = cache_new(3, EVICTION_TTL_ONLY, CONFLICT_STRONG);

    assert_int_equal(cache_put(net, ".cron/job", 0, true), STATUS_OK);
    cache_fill(net, 0, 100);
    assert_int_equal(cache_count(net, ".cron/job", 0, 1), 1);
    net_delete(net);
}

TEST(test_a_key_with_a_consul_lock_is_protected)
{
    struct net *net = cache_new(3, EVICTION_ANY_KEY, CONFLICT_STRONG);
    struct op held = net_op(OP_PUT, "leader", "v");

    held.kv.meta = slice_of((const uint8_t[]){META_LOCK, 0, 1, 'x'}, 4);
    assert_int_equal(net_do(net, 0, &held)->status, STATUS_OK);
    cache_fill(net, 0, 100);
    assert_int_equal(net_value(net, 0, "leader")->status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_set_is_evicted_with_all_its_members)
{
    struct net *net = cache_new(3, EVICTION_ANY_KEY, CONFLICT_SIBLINGS);
    struct op add = {.kind = OP_UPDATE, .ns = slice_text("n"), .kv.update = UPDATE_ADD};
    struct op read = {.kind = OP_COLLECTION, .ns = add.ns, .key = slice_text("s")};

    for (char member = 'a'; member <= 'z'; member++) {
        add.key = slice_of((const char[]){'s', 0, 3, member}, 4);
        assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
    }
    assert_int_equal(net_do(net, 0, &read)->elements, 26);
    cache_fill(net, 0, 100);
    assert_int_equal(net_do(net, 0, &read)->status, STATUS_MISSING);
    assert_int_equal(cache_evicted(net), 101 - cache_count(net, "k", 0, 100));
    net_delete(net);
}

TEST(test_files_and_tables_are_protected)
{
    struct net *net = cache_new(1, EVICTION_ANY_KEY, CONFLICT_SIBLINGS);
    struct node *node = net->peers[0].node;
    struct op file = net_op(OP_PUT, "file", "v");
    struct crdt_object table = {.value_count = 1, .values = {{.kind = CRDT_TABLE}}};

    file.kv.meta = slice_of((const uint8_t[]){META_DESCRIPTION, 0, 1, 'x'}, 4);
    assert_int_equal(net_do(net, 0, &file)->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "\1\1files/chunk", "v")->status, STATUS_OK);
    cache_fill(net, 0, 100);
    assert_int_equal(net_value(net, 0, "file")->status, STATUS_OK);
    assert_int_equal(net_value(net, 0, "\1\1files/chunk")->status, STATUS_OK);
    assert_false(node_evict_allows(node, quota_at(net, 0)->evictor, slice_text("t"), &table));
    net_delete(net);
}

/* Garbage collection pauses, so the tombstones stay. They must not displace the keys. */
TEST(test_eviction_continues_while_a_replica_is_down)
{
    struct net *net = cache_new(3, EVICTION_ANY_KEY, CONFLICT_STRONG);

    net_kill(net, 2);
    net_run(net, 15000);
    cache_fill(net, 0, 300);
    assert_in_range(cache_count(net, "k", 0, 300), 20, QUOTA / 1000);
    net_boot(net, 2);
    net_run(net, 20000);
    assert_int_equal(cache_count(net, "k", 0, 200), 0);
    net_delete(net);
}

/* Another peer is cut off in each run, so one of them is the peer that makes the sums. */
/* During a move, a key is stored in two places for a while. */
TEST(test_a_move_evicts_nothing)
{
    struct net *net = cache_new(3, EVICTION_ANY_KEY, CONFLICT_STRONG);
    unsigned left = QUOTA / 1071;

    cache_fill(net, 0, left);
    for (unsigned i = 0; i < 24; i++) {
        struct op op = {.kind = OP_SPACE_PUT,
                        .ns = slice_text("n"),
                        .space = {.is_patch = true, .settings.is_moving = true}};

        op.space.settings.placement = i % 2 ? PLACEMENT_SPREAD : PLACEMENT_TOGETHER;
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        net_kill(net, 1 + i / 2 % 2); /* the move waits for it */
        net_run(net, 4000 + 170 * i);
        net_boot(net, 1 + i / 2 % 2);
        for (unsigned step = 0; step < 100; step++) {
            net_run(net, 100);
            assert_in_range(node_quota_used(net->peers[0].node, op.ns), 0, QUOTA);
        }
        assert_int_equal(net->peers[0].node->state.quotas->items[0].evictor->index.count, left);
        assert_int_equal(cache_count(net, "k", 0, left), left);
    }
    net_delete(net);
}

TEST(test_a_peer_that_was_cut_off_does_not_evict_by_old_settings)
{
    static const uint8_t body[QUOTA / 10];

    for (unsigned run = 0; run < 3 * 2; run++) {
        struct net *net = cache_new(3, EVICTION_ANY_KEY, CONFLICT_SIBLINGS);
        struct op op = settings_op(run % 2 ? EVICTION_ANY_KEY : EVICTION_NONE, CONFLICT_SIBLINGS);
        unsigned stale = run / 2, other = (stale + 1) % 3;

        cache_fill(net, 0, 20);
        for (unsigned i = 0; i < 3; i++)
            net->cut[stale][i] = net->cut[i][stale] = i != stale;
        net_run(net, 10000);
        op.space.settings.quota = 10 * QUOTA;
        assert_int_equal(net_do(net, other, &op)->status, STATUS_OK);
        net_run(net, 3000);
        op = net_op(OP_PUT, "", NULL);
        op.kv.body = slice_of(body, sizeof(body));
        for (char key = 'a'; key <= 'z'; key++) {
            op.key = slice_of(&key, 1);
            assert_int_equal(net_do(net, other, &op)->status, STATUS_OK);
        }
        memset(net->cut, 0, sizeof(net->cut));
        net_run(net, 15000);
        assert_int_equal(cache_evicted(net), 0);
        net_delete(net);
    }
}

TEST(test_stored_keys_are_found_even_if_the_index_is_too_small)
{
    struct net *net = net_formed(1, 3);
    struct op op = settings_op(EVICTION_ANY_KEY, CONFLICT_SIBLINGS);

    cache_fill(net, 0, 200);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_true(quota_at(net, 0)->evictor->index.capacity <= 64);
    quota_at(net, 0)->evictor->index.capacity_max = 64;
    net_run(net, 30000);
    assert_in_range(cache_count(net, "k", 0, 200), 20, QUOTA / 1000);
    net_delete(net);
}

TEST(test_a_peer_that_still_counts_its_rows_refuses_no_write)
{
    struct net *net = net_formed(1, 3);
    struct op op = settings_op(EVICTION_ANY_KEY, CONFLICT_SIBLINGS);

    net->peers[0].node->unknown_count++; /* as after a restart */
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    cache_fill(net, 0, 100);
    net_delete(net);
}

TEST(test_history_rules_out_eviction)
{
    struct net *net = net_formed(2, 3);
    struct op op = settings_op(EVICTION_ANY_KEY, CONFLICT_SIBLINGS);

    op.space.has_history = true;
    op.space.history_ms = 60000;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_BAD);
    net_delete(net);
}

TEST(test_the_index_finds_what_is_left_after_removals)
{
    struct evict_index index = {.capacity_max = 1024};

    for (uint64_t id = 1; id <= 768; id++)
        assert_non_null(node_evict_index_add(&index, id * id));
    assert_null(node_evict_index_add(&index, 2));
    for (uint64_t id = 1; id <= 768; id += 3)
        node_evict_index_remove(&index, node_evict_index_find(&index, id * id));
    for (uint64_t id = 1; id <= 768; id++)
        assert_int_equal(!node_evict_index_find(&index, id * id), id % 3 == 1);
    free(index.slots);
}

static struct net *together_cache_new(enum eviction_policy policy)
{
    struct net *net = net_formed(3, 3);
    struct op op = settings_op(policy, CONFLICT_STRONG);

    op.space.settings.placement = PLACEMENT_TOGETHER;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    return net;
}

/* LRU would evict the popular keys first, because all others are newer. */
TEST(test_lfu_keeps_keys_that_were_read_often)
{
    struct net *net = together_cache_new(EVICTION_ANY_LFU);

    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(cache_put(net, "hot", i, false), STATUS_OK);
    for (unsigned i = 0; i < 150; i++)
        assert_int_equal(cache_count(net, "hot", 0, 6), 6);
    cache_fill(net, 0, 100);
    assert_int_equal(cache_count(net, "hot", 0, 6), 6);
    assert_in_range(cache_count(net, "k", 0, 100), 12, QUOTA / 1000 - 6);
    net_delete(net);
}

TEST(test_volatile_ttl_evicts_the_earliest_expiry)
{
    static const uint8_t body[1000];
    struct net *net = together_cache_new(EVICTION_SOONEST);

    assert_int_equal(cache_put(net, "kept", 0, false), STATUS_OK);
    for (unsigned i = 0; i < 60; i++) {
        struct op op = net_op(OP_PUT, "", NULL);
        char key[16];

        op.key = slice_of(key, (size_t)snprintf(key, sizeof(key), "k%u", i));
        op.kv.body = slice_of(body, sizeof(body));
        op.kv.ttl_ms = (100 - i) * UINT64_C(60000);
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        net_run(net, 500);
    }
    net_run(net, 4000);
    assert_int_equal(cache_count(net, "kept", 0, 1) + cache_count(net, "k", 0, 10), 11);
    assert_in_range(cache_count(net, "k", 0, 60), 20, QUOTA / 1000);
    net_delete(net);
}

TEST(test_random_eviction_ignores_age)
{
    struct net *net = together_cache_new(EVICTION_TTL_RANDOM);

    assert_int_equal(cache_put(net, "kept", 0, false), STATUS_OK);
    cache_fill(net, 0, 100);
    assert_int_equal(cache_count(net, "kept", 0, 1), 1);
    assert_in_range(cache_count(net, "k", 0, 50), 4, 22);
    assert_in_range(cache_count(net, "k", 0, 100), 18, QUOTA / 1000);
    net_delete(net);
}

/* --- writers that are faster than eviction */

#define WRITERS 8u
#define LARGE_QUOTA 1000000u

/* Starts a script that creates 200 keys, which take about 4 % of LARGE_QUOTA. */
static ticket cache_burst(struct net *net, unsigned peer, unsigned number)
{
    char source[128];
    struct op op;

    (void)snprintf(source, sizeof source,
                   "for i = 1, 200 do redis.call('set', '%u-' .. i, string.rep('v', 100)) end",
                   number);
    op = log_program(source);
    return net_ask(net, peer, &op);
}

TEST(test_N7_fast_writers_wait_for_eviction_and_readers_do_not)
{
    struct op op = settings_op(EVICTION_ANY_KEY, CONFLICT_STRONG);
    ticket bursts[WRITERS] = {0};
    const struct node_quota *quota;
    struct log_net log;
    unsigned count = 0;
    instant asked;

    net_operations_max = 1024;
    log = log_net(3);
    net_operations_max = 64;
    op.ns = slice_text(LOCKS);
    op.space.settings.quota = LARGE_QUOTA;
    assert_int_equal(net_do(log.net, 0, &op)->status, STATUS_OK);
    net_run(log.net, 3000);
    quota = log.net->peers[log.owners[0]].node->state.quotas->items;
    log.net->delay_ms = 50; /* a writer waits for longer than its timeout */
    for (unsigned ms = 0; count < 80; ms++, net_run(log.net, 1)) {
        assert_true(ms < 200000); /* a write that has failed is never `answered` */
        assert_in_range(quota->part, 0, LARGE_QUOTA / 4 * 5);
        for (unsigned i = 0; i < WRITERS; i++)
            if (bursts[i] == 0 || log.net->answered[bursts[i] % NET_ANSWERS] != 0)
                bursts[i] = cache_burst(log.net, i % 3, count++);
    }
    asked = log.net->now;
    (void)log_run(log, 1, "return redis.call('get', 'k')");
    assert_in_range(log.net->now - asked, 0, INSTANT_MS(600));
    net_run(log.net, 30000);
    for (unsigned i = 0; i < WRITERS; i++)
        assert_true(log.net->answered[bursts[i] % NET_ANSWERS] != 0);
    assert_in_range(quota->part, LARGE_QUOTA / 10 * 9, LARGE_QUOTA);
    net_delete(log.net);
}
