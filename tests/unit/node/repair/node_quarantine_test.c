/* node_quarantine_test.c: rows that failed their checksum: not served, not counted, mended from the
 * other owners, whoever finds them. */
#include "gc_net.h"
#include "paxos/strong_net.h"
#include "room.h"

/* Flips a bit of a stored record. */
static void damage(struct net *net, unsigned index, enum store_family family, struct slice key)
{
    struct store memory = store_memory_ports(net->peers[index].memory);
    struct store_row row = {.family = family, .key = key};
    struct store_pin pin = {0};
    uint8_t record[512];

    assert_int_equal(memory.get(memory.context, family, key, &pin), STATUS_OK);
    assert_true(pin.value.size <= sizeof(record));
    memcpy(record, pin.value.data, pin.value.size);
    row.value = slice_of(record, pin.value.size);
    memory.release(memory.context, &pin);
    record[row.value.size - 1] ^= 4;
    assert_int_equal(memory.apply(memory.context, &row, 1), STATUS_OK);
}

static struct slice object_key(struct net *net, const char *key, uint8_t *room)
{
    return node_row_key(net->peers[0].node, slice_text("n"), slice_text(key), room);
}

static bool is_sound(struct net *net, unsigned index, enum store_family family, struct slice key)
{
    struct store memory = store_memory_ports(net->peers[index].memory);
    struct store_pin pin = {0};
    struct slice body;
    bool is_ok = memory.get(memory.context, family, key, &pin) == STATUS_OK &&
                 store_record_open(family, key, pin.value, &body) == STATUS_OK;

    memory.release(memory.context, &pin);
    return is_ok;
}

/* What a node says of its partitions is what its rows add up to. */
static void check_sums(struct net *net)
{
    for (uint32_t p = 0; p < 8; p++) {
        uint32_t rows[2];
        struct hash16 a = node_fingerprint(net->peers[0].node, p, &rows[0]);
        struct hash16 b = node_fingerprint(net->peers[1].node, p, &rows[1]);

        assert_memory_equal(&a, &b, sizeof(a));
        assert_int_equal(rows[0], rows[1]);
    }
}

static void fill(struct net *net)
{
    char key[16];

    for (unsigned i = 0; i < 20; i++) {
        (void)snprintf(key, sizeof(key), "k%02u", i);
        assert_int_equal(net_put(net, i % net->count, key, "v")->status, STATUS_OK);
    }
    net_run(net, 200);
}

TEST(test_D13_a_row_found_by_a_read_is_mended)
{
    struct net *net = net_formed(3, 3);
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice key = object_key(net, "k03", room);
    struct op one = net_op(OP_GET, "k03", NULL);

    fill(net);
    damage(net, 1, STORE_OBJ, key);
    node_cache_clear(net->peers[1].node);
    one.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 1, &one)->status, STATUS_OK);
    assert_string_equal(net->reply.bodies[0], "v");
    net_run(net, 500);
    assert_true(is_sound(net, 1, STORE_OBJ, key));
    assert_int_equal(net_metric(net, 1, METRIC_STORE_CORRUPT), 1);
    assert_int_equal(net_metric(net, 1, METRIC_STORE_MENDED), 1);
    assert_int_equal(net_metric(net, 1, METRIC_STORE_BAD), 0);
    check_sums(net);
    net_delete(net);
}

TEST(test_what_is_written_over_it_counts_once_the_others_were_asked)
{
    struct net *net = net_formed(3, 3);
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice key = object_key(net, "k03", room);
    struct op read = net_op(OP_GET, "k03", NULL);

    fill(net);
    damage(net, 1, STORE_OBJ, key);
    net_kill(net, 2);
    net_run(net, 3000);
    node_cache_clear(net->peers[1].node);
    assert_int_equal(net_put(net, 0, "k03", "newer")->status, STATUS_OK);
    net_run(net, 3000);
    assert_true(is_sound(net, 1, STORE_OBJ, key)); /* and yet: peer 2 may know more */
    assert_true(node_row_is_quarantined(net->peers[1].node, key));
    for (unsigned i = 0; i < 2; i++) /* neither with our copy nor with one that we show */
        assert_true(net_do(net, i, &read)->status != STATUS_OK);
    assert_true(node_is_recovering(net->peers[1].node)); /* also after a restart */
    net_boot(net, 2);
    net_run(net, 8000);
    assert_false(node_row_is_quarantined(net->peers[1].node, key));
    assert_string_equal(net_value(net, 1, "k03")->bodies[0], "newer");
    check_sums(net);
    net_delete(net);
}

TEST(test_a_row_nobody_else_has_goes)
{
    struct net *net = net_formed(3, 3);
    uint8_t room[STORE_KEY_SIZE_MAX], name[STORE_KEY_SIZE_MAX];
    struct slice index = store_key_idx(slice_text("n"), slice_text("ghost"), name);
    struct store_row rows[2] = {{.family = STORE_OBJ, .value = slice_text("never acknowledged")},
                                {.family = STORE_IDX, .key = index}};
    struct store memory = store_memory_ports(net->peers[1].memory);
    struct op read = net_op(OP_GET, "ghost", NULL);

    fill(net);
    rows[0].key = object_key(net, "ghost", room);
    assert_int_equal(memory.apply(memory.context, rows, 2), STATUS_OK);
    assert_int_equal(net_do(net, 1, &read)->status, STATUS_MISSING);
    net_run(net, 500);
    assert_int_equal(net_metric(net, 1, METRIC_STORE_BAD), 0);
    for (unsigned i = 0; i < 2; i++) {
        struct store_pin pin = {0};

        assert_int_equal(memory.get(memory.context, rows[i].family, rows[i].key, &pin),
                         STATUS_MISSING);
    }
    check_sums(net);
    net_delete(net);
}

TEST(test_a_row_damaged_at_two_owners_comes_from_the_third)
{
    struct net *net = net_formed(3, 3);
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice key = object_key(net, "k03", room);
    struct op one = net_op(OP_GET, "k03", NULL);

    fill(net);
    one.consistency = CONSISTENCY_ONE;
    for (unsigned i = 0; i < 2; i++) {
        damage(net, i, STORE_OBJ, key);
        node_cache_clear(net->peers[i].node);
    }
    for (unsigned i = 0; i < 2; i++)
        assert_string_equal(net_do(net, i, &one)->bodies[0], "v");
    net_run(net, 8000);
    for (unsigned i = 0; i < 2; i++)
        assert_true(is_sound(net, i, STORE_OBJ, key));
    assert_string_equal(net_value(net, 0, "k03")->bodies[0], "v");
    net_delete(net);
}

TEST(test_a_strong_key_recovers_whichever_of_its_replicas_are_damaged)
{
    static const struct {
        uint8_t peers, damaged;
    } cases[] = {{3, 1}, {3, 2}, {3, 3}, {2, 1}, {2, 2}};

    for (unsigned c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        struct net *net = strong_net(cases[c].peers);
        uint8_t buffer[STORE_KEY_SIZE_MAX];
        struct slice key =
            node_row_key(net->peers[0].node, slice_text(LOCKS), slice_text("k"), buffer);
        const struct net_reply *read;

        assert_int_equal(strong_do(net, 0, OP_PUT, "v")->status, STATUS_OK);
        net_run(net, 3000);
        for (unsigned i = 0; i < cases[c].damaged; i++) {
            damage(net, i, STORE_OBJ, key);
            node_cache_clear(net->peers[i].node);
        }
        for (unsigned i = 0; i < cases[c].peers; i++)
            (void)strong_do(net, i, OP_GET, NULL);
        net_run(net, 20000);
        read = strong_do(net, 0, OP_GET, NULL);
        assert_int_equal(read->status,
                         cases[c].damaged < cases[c].peers ? STATUS_OK : STATUS_MISSING);
        assert_int_equal(net_do(net, 0, &(struct op){.kind = OP_CLUSTER})->cluster.lost_rows.size >
                             0,
                         cases[c].damaged > 1);
        assert_int_equal(strong_do(net, 1, OP_PUT, "w")->status, STATUS_OK);
        net_run(net, 3000);
        for (unsigned i = 0; i < cases[c].peers; i++)
            assert_true(is_sound(net, i, STORE_OBJ, key));
        net_delete(net);
    }
}

TEST(test_an_only_copy_is_lost_until_it_is_written_again)
{
    struct net *net = net_formed(1, 3);
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice key = object_key(net, "k03", room);
    struct op read = net_op(OP_GET, "k03", NULL);

    fill(net);
    damage(net, 0, STORE_OBJ, key);
    node_cache_clear(net->peers[0].node);
    assert_true(net_do(net, 0, &read)->status != STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(net_put(net, 0, "k03", "again")->status, STATUS_OK);
    net_run(net, 3000);
    assert_string_equal(net_value(net, 0, "k03")->bodies[0], "again");
    net_delete(net);
}

/* A block the engine refuses: what is on its way is let through, then the store is opened again. */
TEST(test_a_block_that_cannot_be_read_reopens_the_store)
{
    struct net *net = net_formed(3, 3);
    struct node *node = net->peers[1].node;
    struct event loaded = {.kind = EVENT_LOADED};

    fill(net);
    node->config.scrub_period_s = 1;
    node_scrub_start(node);
    for (unsigned ms = 0; ms < 2000 && !node->state.scrub->walk.read; ms++) {
        struct event timer = {.kind = EVENT_TIMER};

        net->now += INSTANT_MS(1);
        net_step(net, &net->peers[1], &timer);
    }
    assert_true(node->state.scrub->walk.read);
    loaded.loaded.read = node->state.scrub->walk.read->ticket;
    loaded.loaded.status = STATUS_CORRUPT;
    net_step(net, &net->peers[1], &loaded);
    assert_int_equal(net->peers[1].reopens, 1);
    assert_true(node->is_read_only);
    net_opened(net, 1);
    assert_false(node->is_read_only);
    net_delete(net);
}

TEST(test_D13_more_corrupt_rows_than_the_quarantine_holds_start_a_recovery)
{
    struct net *net = net_formed(3, 3);
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    char key[16];

    fill(net);
    net->peers[1].node->fx = &net->fx;
    for (unsigned i = 0; i <= NODE_QUARANTINED_MAX; i++) {
        assert_false(net->peers[1].node->is_recovering);
        (void)snprintf(key, sizeof(key), "k%02u", i);
        if (i < 20)
            damage(net, 1, STORE_OBJ, object_key(net, key, buffer));
        node_row_quarantine(net->peers[1].node, object_key(net, key, buffer));
    }
    assert_true(net->peers[1].node->is_recovering);
    gc_flush(net, 1);
    net_run(net, 100);
    assert_int_equal(net->peers[1].reopens, 1);
    net_step(net, &net->peers[1],
             &(struct event){.kind = EVENT_OPENED,
                             .opened = {.boot_counter = ++net->peers[1].boots, .actor = 100}});
    net_run(net, 60000);
    assert_false(node_is_recovering(net->peers[1].node));
    assert_true(is_sound(net, 1, STORE_OBJ, object_key(net, "k03", buffer)));
    check_sums(net);
    net_delete(net);
}

TEST(test_a_repaired_row_is_counted_once)
{
    struct net *net = net_formed(3, 3);
    uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice key = object_key(net, "k03", room);
    struct op all = net_op(OP_GET, "k03", NULL);
    int64_t keys, expiring;

    fill(net);
    damage(net, 1, STORE_OBJ, key);
    node_cache_clear(net->peers[1].node);
    all.consistency = CONSISTENCY_ALL;
    (void)net_do(net, 1, &all);
    net_run(net, 3000);
    assert_true(is_sound(net, 1, STORE_OBJ, key));
    assert_true(node_count_keys(net->peers[1].node, &keys, &expiring));
    assert_int_equal(keys, 20);
    assert_int_equal(net->peers[1].node->bytes, net->peers[0].node->bytes);
    net_delete(net);
}

TEST(test_two_peers_recover_from_more_damage_than_the_quarantine_holds)
{
    const unsigned count = NODE_QUARANTINED_MAX + 100;
    struct net *net = net_formed(3, 3);
    uint8_t room[STORE_KEY_SIZE_MAX];
    char name[16];

    net_fill(net, 3, count);
    net_run(net, 200);
    for (unsigned peer = 0; peer < 2; peer++) {
        net_kill(net, peer);
        for (unsigned i = 0; i < count; i++) {
            (void)snprintf(name, sizeof(name), "k%u", i);
            damage(net, peer, STORE_OBJ,
                   node_row_key(net->peers[2].node, slice_text("n"), slice_text(name), room));
        }
        net_void_checkpoint(net, peer);
        net_boot(net, peer);
    }
    for (unsigned ms = 0; ms < 2 * NET_FOREVER && (ms < 2000 || net->peers[0].node->is_recovering ||
                                                   net->peers[0].node->keys < count);
         ms += 100) {
        for (unsigned peer = 0; peer < 2; peer++)
            if (net->peers[peer].node->is_read_only)
                net_opened(net, peer);
        net_run(net, 100);
    }
    assert_int_equal(net->peers[0].node->keys, count);
    assert_int_equal(net_value(net, 0, "k7")->status, STATUS_OK);
    net_delete(net);
}
