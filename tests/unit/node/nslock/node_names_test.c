/* node_names_test.c: listings and counts from the key index of a sequencer. */
#include "scan/together_net.h"
#include "log/node_log.h"
#include "txn.h"

#define NS {(const uint8_t *)LOCKS, sizeof(LOCKS) - 1}

static const struct op SNAPSHOT = {.kind = OP_LIST, .ns = NS, .list.is_snapshot = true};
static const struct op COUNT = {
    .kind = OP_LIST, .ns = NS, .list = {.is_snapshot = true, .is_count = true}};

static struct net *names_net(unsigned peers, unsigned keys)
{
    struct net *net = together_net(peers, 0);
    struct op put = strong_op(OP_PUT, "v");
    char key[16];

    for (unsigned i = 0; i < keys; i++) {
        snprintf(key, sizeof key, "k%05u", i);
        put.key = slice_text(key);
        if (i % 16 == 15 || i + 1 == keys || i == 0)
            assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
        else
            (void)net_ask(net, 0, &put);
    }
    net_run(net, 200);
    return net;
}

static const struct net_reply *names_do(struct net *net, unsigned peer, const struct op *op)
{
    assert_int_equal(net_do(net, peer, op)->status, STATUS_OK);
    return &net->reply;
}

/* Writes an index row at the sequencer, or deletes it. */
static void names_damage(struct net *net, const char *key, bool is_lost)
{
    const struct net_peer *peer = &net->peers[together_owner(net, 0)];
    const struct store ports = store_memory_ports(peer->memory);
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct store_row row = {.family = STORE_IDX,
                            .is_delete = is_lost,
                            .key = store_key_listed(node_row_key(peer->node, slice_text(LOCKS),
                                                                 slice_text(key), buffer))};

    assert_int_equal(ports.apply(ports.context, &row, 1), STATUS_OK);
}

TEST(test_F14_a_walk_of_several_steps_sees_one_instant_without_the_lock)
{
    struct net *net = names_net(4, 9000);
    unsigned moves = 0;

    together_write(net, 0, "m0", "1");
    for (unsigned i = 0; i < 4; i++) {
        assert_false(together_list_moving(net, i % 2 ? &COUNT : &SNAPSHOT, &moves));
        assert_int_equal(i % 2 ? net->kept.number : net->kept.items, 9001);
    }
    assert_true(moves > 12);
    net_delete(net);
}

TEST(test_pages_merge_the_index_with_the_entries)
{
    struct net *net = names_net(3, 100);
    struct op page = {.kind = OP_LIST, .ns = NS, .list = {.limit = 3, .is_names_only = true}};
    struct op expiring = strong_op(OP_PUT, "v");

    expiring.key = slice_text("k00010");
    expiring.kv.ttl_ms = 10;
    (void)names_do(net, 0, &expiring);
    net_run(net, 100);
    together_write(net, 0, "k00011", NULL);
    together_write(net, 0, "k00012x", "v");
    page.list.prefix = slice_text("k0001");
    assert_int_equal(names_do(net, 1, &page)->items, 3);
    assert_true(net->reply.is_truncated);
    assert_int_equal(net->reply.cursor.stamp, 0); /* an ordinary listing would have one */
    assert_string_equal(net->reply.names[0], "k00012");
    assert_string_equal(net->reply.names[1], "k00012x");
    assert_string_equal(net->reply.names[2], "k00013");
    page.list.after = slice_text("k00016");
    assert_int_equal(names_do(net, 2, &page)->items, 3);
    assert_false(net->reply.is_truncated);
    assert_int_equal(net->reply.cursor.stamp, 0);
    assert_string_equal(net->reply.names[2], "k00019");
    assert_int_equal(names_do(net, 2, &COUNT)->number, 99);
    net_delete(net);
}

TEST(test_a_large_namespace_is_counted_without_reading_it)
{
    struct net *net = names_net(3, 10001);
    uint64_t reads = net_metric(net, together_owner(net, 0), METRIC_STORE_READ_DISK);

    together_write(net, 0, "last", "v");
    assert_int_equal(names_do(net, 1, &COUNT)->number, 10002);
    assert_int_equal(net_metric(net, together_owner(net, 0), METRIC_STORE_READ_DISK), reads);
    net_delete(net);
}

TEST(test_a_sequencer_that_has_missed_entries_does_not_list_its_own_index)
{
    struct net *net = names_net(3, 3);
    unsigned first = together_owner(net, 0), second = together_owner(net, 1);
    struct op page = {.kind = OP_LIST, .ns = NS, .list.is_names_only = true};

    net_kill(net, first);
    together_write(net, second, "missed", "v");
    net_run(net, 100);
    net_boot(net, first);
    while (net_do(net, first, &page)->status == STATUS_NOT_READY)
        net_run(net, 1);
    for (unsigned i = 0; i < 20; i++) {
        assert_int_equal(names_do(net, first, &page)->items, 4);
        assert_int_equal(names_do(net, first, &SNAPSHOT)->items, 4);
    }
    net_delete(net);
}

TEST(test_a_page_does_not_cross_all_expired_keys)
{
    struct net *net = names_net(3, 0);
    struct op put = strong_op(OP_PUT, "v");
    struct op page = {
        .kind = OP_LIST, .ns = NS, .list = {.may_end_dead = true, .is_names_only = true}};
    char key[16];

    put.kv.ttl_ms = 60000;
    for (unsigned i = 0; i < 4 * SCAN_ROWS_MAX; i++) {
        put.key = slice_of(key, (size_t)snprintf(key, sizeof key, "k%05u", i));
        (void)names_do(net, 0, &put);
    }
    for (unsigned peer = 0; peer < 3; peer++)
        net->peers[peer].node->config.gc_interval_ms = 0;
    net_run(net, 61000);
    net->delay_ms = 200;
    assert_true(names_do(net, together_owner(net, 0), &page)->is_truncated);
    assert_int_equal(net->reply.items, 1); /* the key after which it continues */
    net_delete(net);
}

/* Every read of the index takes 40 ms here. */
TEST(test_a_walk_may_take_longer_than_the_default_timeout)
{
    struct net *net = names_net(3, 16 * SCAN_ROWS_MAX);
    struct op timed = SNAPSHOT;

    net->delay_ms = 40;
    for (unsigned peer = 0; peer < 3; peer++)
        net->peers[peer].node->config.request_timeout_ms = timed.timeout_ms = 600;
    for (unsigned peer = 0; peer < 3; peer++) {
        assert_int_equal(names_do(net, peer, &SNAPSHOT)->items, 16 * SCAN_ROWS_MAX);
        assert_int_equal(net_metric(net, peer, METRIC_LOG_TAKEOVERS),
                         peer == together_owner(net, 0));
        net_run(net, 2000);
    }
    assert_int_equal(net_do(net, 0, &timed)->status, STATUS_DEADLINE);
    net_delete(net);
}

TEST(test_a_damaged_index_is_not_relied_on)
{
    struct net *net = names_net(3, 3);
    struct op page = {.kind = OP_LIST, .ns = NS, .list.is_names_only = true};

    together_write(net, 0, "k00000", NULL);
    net_run(net, 100);
    names_damage(net, "k00000", false); /* as its repair writes it */
    assert_int_equal(names_do(net, 0, &page)->items, 2);
    names_damage(net, "k00000", true);
    names_damage(net, "k00001", true);
    assert_int_equal(names_do(net, 0, &SNAPSHOT)->items, 2);
    net_delete(net);
}

/* A transaction over two namespaces locks the key "k", which does not exist, and is abandoned. */
static void names_lock(struct net *net)
{
    struct txn_message lock = {.step = TXN_TRY_LOCK, .type = UPDATE_EDIT};
    struct op op = strong_op(OP_UPDATE, NULL);
    struct writer out = writer_over(script_room, sizeof(script_room));
    struct buffer steps;

    buffer_init(&steps, 1000);
    script_put_add(&steps, "k", "1");
    lock.name = (struct dot){7, crdt_stamp_of(net->peers[0].node->wall_ms)};
    lock.wall_ms = net->peers[0].node->wall_ms;
    lock.then = slice_of(steps.data, steps.size);
    txn_message_put(&out, &lock);
    buffer_close(&steps);
    op.kv = (struct op_kv){.update = UPDATE_TXN, .returns_value = true, .body = writer_done(&out)};
    (void)names_do(net, 0, &op);
    net_run(net, 100);
    assert_true(crdt_order_is_locked(strong_row(net, 0)));
}

TEST(test_F14_a_locked_key_is_not_listed_as_existing)
{
    struct net *net = names_net(3, 1);
    struct op page = {.kind = OP_LIST, .ns = NS, .list.is_names_only = true};

    names_lock(net);
    assert_int_equal(names_do(net, 1, &page)->items, 1);
    assert_int_equal(names_do(net, 1, &SNAPSHOT)->items, 1);
    net_delete(net);
}

static void names_move(struct net *net, enum placement placement)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = NS,
                    .space = {.is_patch = true,
                              .settings = {.placement = (uint8_t)placement, .is_moving = true}}};

    (void)names_do(net, 0, &op);
    net_run(net, 2000);
}

/* Returns the sequencer's number of keys, after it had time to count them. */
static uint64_t names_counted(struct net *net)
{
    together_write(net, 0, "k00000", "v");
    net_run(net, 2000);
    return node_log_keys(node_log_of(net->peers[together_owner(net, 0)].node, slice_text(LOCKS)));
}

TEST(test_F14_a_lock_that_a_move_has_brought_is_noticed)
{
    struct net *net = names_net(3, 1);
    struct op page = {.kind = OP_LIST, .ns = NS, .list.is_names_only = true};

    names_move(net, PLACEMENT_SPREAD);
    names_lock(net);
    names_move(net, PLACEMENT_TOGETHER);
    assert_int_equal(names_counted(net), LOG_KEYS_UNKNOWN);
    assert_int_equal(names_do(net, 1, &page)->items, 1);
    together_write(net, 0, "k", "v");
    assert_int_equal(names_counted(net), 2);
    assert_int_equal(names_do(net, 1, &page)->items, 2);
    assert_int_equal(net->reply.cursor.stamp, 0); /* from the index again */
    net_delete(net);
}
