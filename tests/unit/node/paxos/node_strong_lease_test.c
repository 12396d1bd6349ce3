/* node_strong_lease_test.c: leases end when nobody renews them, and not before. */
#include "table_net.h"
#include "txn.h"

static bool is_held(struct net *net, unsigned peer)
{
    return table_get(net, peer, "a").result.total == 1;
}

static uint64_t ended(struct net *net)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < net->count; i++) {
        const uint64_t *values = node_metrics(net->peers[i].node)->values;

        assert_int_equal(values[METRIC_LEASE_TABLES], 0);
        sum += values[METRIC_LEASES_ENDED];
    }
    return sum;
}

TEST(test_a_lease_ends_when_nobody_renews_it)
{
    struct net *net = strong_net(3);

    assert_int_equal(table_lease(net, 0, TABLE_GRANT, 3000).result.ttl_ms, 3000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    assert_int_equal(table_put(net, 1, "b", "x", 0).status, STATUS_OK);
    net_run(net, 2800);
    assert_true(is_held(net, 2));
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(node_metrics(net->peers[i].node)->values[METRIC_LEASE_TABLES], 1);
    net_run(net, 600);
    assert_false(is_held(net, 2));
    assert_int_equal(ended(net), 1);
    for (unsigned i = 0; i < 3; i++) {
        const struct result_cluster *told =
            &net_do(net, i, &(struct op){.kind = OP_CLUSTER})->cluster;

        assert_true(told->leases_ended == 0 || told->lease_ended_s == 0);
    }
    assert_int_equal(table_get(net, 0, "b").result.total, 1);
    assert_true(table_lease(net, 0, TABLE_RENEW, 0).result.is_missing);
    net_delete(net);
}

TEST(test_who_renews_keeps_it)
{
    struct net *net = strong_net(3);

    (void)table_lease(net, 0, TABLE_GRANT, 3000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    for (unsigned i = 0; i < 10; i++) {
        net_run(net, 2000);
        assert_false(table_lease(net, i % 3, TABLE_RENEW, 0).result.is_missing);
    }
    assert_true(is_held(net, 2));
    net_delete(net);
}

/* Whoever owns the key ends it, the first one or not. */
TEST(test_a_lease_ends_while_an_owner_is_dead)
{
    for (unsigned dead = 0; dead < 3; dead++) {
        struct net *net = strong_net(3);

        (void)table_lease(net, 0, TABLE_GRANT, 3000);
        assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
        net_kill(net, dead);
        net_run(net, 8000);
        assert_false(is_held(net, (dead + 1) % 3));
        net_delete(net);
    }
}

/* An owner that stood still wakes up with an old renewal in mind, and its time is over. */
TEST(test_an_owner_that_slept_ends_no_lease)
{
    for (unsigned sleeper = 0; sleeper < 3; sleeper++) {
        struct net *net = strong_net(3);
        unsigned awake = (sleeper + 1) % 3;

        (void)table_lease(net, 0, TABLE_GRANT, 20000);
        assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
        net->peers[sleeper].sleeps_until = net->now + INSTANT_S(30);
        for (unsigned i = 0; i < 8; i++) {
            net_run(net, 4000);
            (void)table_lease(net, awake, TABLE_RENEW, 0);
        }
        assert_true(is_held(net, awake));
        net_delete(net);
    }
}

TEST(test_an_owner_that_misses_renewals_counts_no_expiry)
{
    struct net *net = strong_net(3);

    (void)table_lease(net, 0, TABLE_GRANT, 5000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    for (unsigned second = 0; second < 40; second++) {
        for (unsigned i = 0; i < 2; i++)
            net->cut[i][2] = net->cut[2][i] = second < 10;
        net_run(net, 1000);
        (void)table_lease(net, 0, TABLE_RENEW, 0);
    }
    assert_true(is_held(net, 2));
    assert_false(table_lease(net, 0, TABLE_REVOKE, 0).result.is_missing);
    net_run(net, 100);
    assert_int_equal(ended(net), 0);
    net_delete(net);
}

/* All have forgotten when they heard of the holder. */
TEST(test_a_start_gives_more_time)
{
    struct net *net = strong_net(3);

    (void)table_lease(net, 0, TABLE_GRANT, 5000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    net_run(net, 3000);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < 3; i++)
        net_boot(net, i);
    net_run(net, 4000);
    assert_true(is_held(net, 2)); /* he gets the whole time anew */
    net_delete(net);
}

/* Nobody has asked for the key since: who has just started finds the lease by itself. */
TEST(test_a_lease_ends_after_a_start_that_nobody_noticed)
{
    struct net *net = strong_net(3);

    (void)table_lease(net, 0, TABLE_GRANT, 5000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < 3; i++)
        net_boot(net, i);
    net_run(net, 15000);
    assert_false(is_held(net, 2));
    net_delete(net);
}

/* A peer that stops in good order reads no rows when it starts again, but those of partitions with
 * leases: nobody else may be left who counts. Whoever asks for the table has its owners look at it,
 * so nobody does before the end. */
TEST(test_a_good_stop_forgets_no_lease)
{
    struct net *net = strong_net(3);
    struct event stop = {.kind = EVENT_STOP};

    (void)table_lease(net, 0, TABLE_GRANT, 5000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    net_run(net, 3000);
    for (unsigned i = 0; i < 3; i++)
        net_step(net, &net->peers[i], &stop);
    net_run(net, 50);
    for (unsigned i = 0; i < 3; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < 3; i++)
        net_boot(net, i);
    net_run(net, 16000);
    assert_int_equal(net->traces[TRACE_SUMS_KEPT], 3);
    assert_false(is_held(net, 2));
    net_delete(net);
}

/* What ends makes a table larger for a while: others may still want to hear of it. */
TEST(test_a_lease_ends_in_a_full_namespace)
{
    struct net *net = strong_net(3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space.settings = {.set = SPACE_CONFLICT | SPACE_QUOTA,
                                       .conflict = CONFLICT_STRONG,
                                       .quota = 100}};

    (void)table_lease(net, 0, TABLE_GRANT, 5000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    assert_int_equal(table_put(net, 1, "b", "x", 0).status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(table_put(net, 1, "c", "x", 0).status, STATUS_QUOTA);
    assert_false(table_lease(net, 1, TABLE_RENEW, 0).result.is_missing);
    assert_true(is_held(net, 2));
    net_run(net, 7000);
    assert_false(is_held(net, 2));
    net_delete(net);
}

/* --- what happens to owners */

static struct net *with_lock(unsigned count)
{
    struct net *net = strong_net(count);

    (void)table_lease(net, 0, TABLE_GRANT, 30000);
    assert_int_equal(table_put(net, 1, "a", "x", 9).status, STATUS_OK);
    net_run(net, 100);
    return net;
}

/* Who owns the key counts the time of its lease. */
static unsigned counting(struct net *net)
{
    unsigned count = 0;

    for (unsigned i = 0; i < net->count; i++)
        count += net->peers[i].node && net_metric(net, i, METRIC_LEASE_TABLES) == 1;
    return count;
}

static void check_end(struct net *net, unsigned peer)
{
    assert_true(is_held(net, peer));
    net_run(net, 32000);
    assert_false(is_held(net, peer));
    net_delete(net);
}

TEST(test_a_wiped_owner_counts_again)
{
    struct net *net = with_lock(3);
    struct event opened = {.kind = EVENT_OPENED};

    net_kill(net, 2);
    store_memory_delete(net->peers[2].memory);
    net->peers[2].memory = store_memory_new(64u << 20);
    net_make(net, 2);
    opened.opened.boot_counter = ++net->peers[2].boots;
    opened.opened.actor = 4711;
    opened.opened.is_recovering = true;
    net_step(net, &net->peers[2], &opened);
    net_run(net, 15000);
    assert_int_equal(counting(net), 3);
    check_end(net, 0);
}

TEST(test_a_new_owner_counts)
{
    struct net *net = with_lock(4);
    struct op leave = {.kind = OP_LEAVE};
    unsigned leaver = 0;

    assert_int_equal(counting(net), 3);
    while (net_metric(net, leaver, METRIC_LEASE_TABLES) == 0)
        leaver++;
    assert_int_equal(net_do(net, leaver, &leave)->status, STATUS_OK);
    net_run(net, 10000);
    net_kill(net, leaver);
    assert_int_equal(counting(net), 3);
    check_end(net, (leaver + 1) % 4);
}

TEST(test_a_damaged_table_is_mended)
{
    struct net *net = with_lock(3);
    struct store memory = store_memory_ports(net->peers[1].memory);
    uint8_t room[STORE_KEY_SIZE_MAX], record[2048];
    struct store_row row = {
        .family = STORE_OBJ,
        .key = node_row_key(net->peers[0].node, slice_text(LOCKS), slice_text("k"), room)};
    struct store_pin pin = {0};

    net_kill(net, 1);
    assert_int_equal(memory.get(memory.context, STORE_OBJ, row.key, &pin), STATUS_OK);
    assert_true(pin.value.size <= sizeof(record));
    memcpy(record, pin.value.data, pin.value.size);
    row.value = slice_of(record, pin.value.size);
    memory.release(memory.context, &pin);
    record[row.value.size - 1] ^= 4;
    assert_int_equal(memory.apply(memory.context, &row, 1), STATUS_OK);
    net_boot(net, 1);
    net_run(net, 10000);
    assert_int_equal(net_metric(net, 1, METRIC_STORE_CORRUPT), 1);
    assert_int_equal(net_metric(net, 1, METRIC_STORE_MENDED), 1);
    assert_int_equal(counting(net), 3);
    check_end(net, 1);
}

TEST(test_every_peer_reports_the_time_that_is_left)
{
    struct net *net = strong_net(3);

    (void)table_lease(net, 0, TABLE_GRANT, 9000);
    net_run(net, 4000);
    for (unsigned i = 0; i < 3; i++)
        assert_in_range(table_lease(net, i, TABLE_REMAINING, 0).result.ttl_ms, 4800, 5000);
    (void)table_lease(net, 1, TABLE_RENEW, 0);
    assert_in_range(table_lease(net, 2, TABLE_REMAINING, 0).result.ttl_ms, 8800, 9000);
    net_run(net, 10000);
    assert_true(table_lease(net, 2, TABLE_REMAINING, 0).result.is_missing);
    net_delete(net);
}

TEST(test_the_end_of_a_lock_delay_is_not_counted)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_UPDATE, NULL);
    struct table_builder request;
    uint8_t buffer[512];

    table_build_begin(&request, buffer, sizeof(buffer));
    table_build_then(&request);
    for (uint64_t id = SESSIONS_DELAY_LEASE - 1; id <= SESSIONS_DELAY_LEASE; id++)
        table_build_op(&request,
                       &(struct table_op){.kind = TABLE_GRANT, .lease = id, .ttl_ms = 1000});
    table_build_else(&request);
    op.ns = slice_text(SESSIONS_NAMESPACE);
    op.kv.update = UPDATE_TABLE;
    op.kv.body = table_build_end(&request);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(ended(net), 1);
    net_delete(net);
}
