/* node_strong_space_test.c: strong keys on full disks. */
#include "gc_net.h"
#include "list_net.h"
#include "txn.h"

static void restart_all(struct net *net)
{
    net_run(net, 2000);
    for (unsigned i = 0; i < net->count; i++)
        net_kill(net, i);
    for (unsigned i = 0; i < net->count; i++)
        net_boot(net, i);
    net_run(net, 20000);
    for (unsigned i = 0; i < net->count; i++)
        net->peers[i].node->config.chunks_inline_max = INSIDE;
}

static void set_full(struct net *net, unsigned count, bool is_full)
{
    for (unsigned i = 0; i < count; i++)
        net->peers[i].is_full = is_full;
}

static void is_refused(struct net *net, unsigned peer, const struct op *op)
{
    assert_int_equal(net_do(net, peer, op)->status, STATUS_NO_SPACE);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
}

/* Each peer is the full one in turn, so once it is the proposer. It stores nothing at all. */
TEST(test_one_full_disk_of_three_stops_no_key)
{
    for (unsigned full = 0; full < 3; full++) {
        struct net *net = filled(3);

        restart_all(net);
        net->peers[full].commit = STATUS_NO_SPACE;
        for (unsigned i = 0; i < 30; i++)
            assert_int_equal(strtoul(list_do(net, i % 3, "rpush", item(i), "") + 1, NULL, 10),
                             ITEMS + i + 1);
        net->peers[full].commit = STATUS_OK;
        is_whole(net);
        net_delete(net);
    }
}

TEST(test_a_list_is_read_trimmed_and_deleted_on_full_disks)
{
    for (unsigned peers = 1; peers <= 3; peers += 2) {
        struct net *net = filled(peers);

        restart_all(net);
        set_full(net, peers, true);
        is_whole(net);
        for (unsigned i = 1; i < ITEMS; i += 2) /* this rewrites chunks */
            assert_memory_equal(list_do(net, 0, "lrem", "0", item(i)), ":1", 2);
        assert_memory_equal(list_do(net, 0, "expire", "600", ""), ":1", 2);
        has_item(list_do(net, 0, "lindex", "10", ""), 20);
        assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
        for (unsigned i = 0; i < peers; i++)
            gc_on(net, i);
        net_run(net, 30000);
        for (unsigned i = 0; i < peers; i++)
            assert_int_equal(net->peers[i].node->keys, 0);
        net_delete(net);
    }
}

/* The first refusal comes from the disks, later ones from what gossip says about them. */
TEST(test_new_data_is_refused_until_there_is_space)
{
    struct net *net = strong_net(3);
    struct op same_size = strong_op(OP_PUT, "b");

    assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
    set_full(net, 3, true);
    for (unsigned i = 0; i < 6; i++) {
        is_refused(net, i % 3, &same_size);
        assert_string_equal(strong_do(net, i % 3, OP_GET, NULL)->bodies[0], "a");
        net_run(net, 500);
    }
    set_full(net, 3, false);
    net_run(net, 3000);
    assert_int_equal(net_do(net, 1, &same_size)->status, STATUS_OK);
    net_delete(net);
}

/* The one replica that has space must not carry new data into the reserve of the others. */
TEST(test_two_full_disks_of_three_take_no_new_data)
{
    struct net *net = filled(3);

    set_full(net, 2, true);
    net_run(net, 10000);
    for (unsigned peer = 0; peer < 3; peer++) {
        struct op push = list_op("rpush", "x", "");

        is_refused(net, peer, &push);
        assert_memory_equal(list_do(net, peer, "llen", "", ""), ":100", 4);
    }
    net_delete(net);
}

TEST(test_a_list_is_read_when_nothing_can_be_written)
{
    for (unsigned peers = 1; peers <= 3; peers += 2) {
        struct net *net = filled(peers);
        struct op pop;

        restart_all(net);
        for (unsigned i = 0; i < peers; i++)
            net->peers[i].commit = STATUS_NO_SPACE;
        pop = list_op("lpop", "", "");
        is_refused(net, 0, &pop);
        is_whole(net);
        net_delete(net);
    }
}

/* The promise of another proposer is often queued behind this peer's own. The store then reports
 * the first as unknown instead of refused, which must not reach a client. */
TEST(test_competing_reads_on_full_disks_never_report_a_storage_failure)
{
    struct net *net = strong_net(3);
    struct op get = strong_op(OP_GET, NULL);

    assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
    net_kill(net, 2);
    assert_int_equal(strong_do(net, 0, OP_PUT, "b")->status, STATUS_OK);
    net_kill(net, 1);
    net_boot(net, 2);
    net->peers[2].commit = STATUS_NO_SPACE;
    net->peers[2].sync_ms = 3;
    net_run(net, 20000);
    for (unsigned ms = 0; ms < 5000; ms++) {
        if (ms % 17 < 2)
            (void)net_ask(net, 2 * (ms % 17), &get);
        net_run(net, 1);
        assert_int_not_equal(net->peers[0].status, STATUS_UNKNOWN_OUTCOME);
        assert_int_not_equal(net->peers[2].status, STATUS_UNKNOWN_OUTCOME);
    }
    net_delete(net);
}

/* Returns a write of a value that has Consul's lock, held by a session unless that is 0. */
static struct op locked_put(const char *value, uint8_t session)
{
    static uint8_t meta[3 + 23] = {META_LOCK};
    struct op op = strong_op(OP_PUT, value);
    struct writer out = writer_over(meta + 1, 2);

    write_u16(&out, 23);
    meta[4] = session;
    op.kv.meta = slice_of(meta, sizeof meta);
    return op;
}

TEST(test_CL1_a_key_keeps_its_fencing_token_when_it_is_acquired)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "c");

    op.kv.fence = (struct dot){5, 9};
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    op = locked_put("d", 1);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    op.kv.fence = (struct dot){5, 8}; /* the key has kept its fencing token */
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_PRECONDITION);
    net_delete(net);
}

TEST(test_a_held_key_takes_only_an_explicit_ttl)
{
    struct net *net = strong_net(3);
    struct op op = locked_put("a", 1), get = strong_op(OP_GET, NULL);

    op.kv.ttl_ms = 500; /* acquiring removes any expiry */
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 1000);
    assert_int_equal(net_do(net, 1, &get)->status, STATUS_OK);
    op = strong_op(OP_PUT, "b");
    op.kv.ttl_ms = 500;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    net_run(net, 1000);
    assert_int_equal(net_do(net, 1, &get)->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_consul_lock_is_released_on_full_disks)
{
    struct net *net = strong_net(3);
    struct op op = locked_put("a", 1);

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    set_full(net, 3, true);
    op = locked_put("larger", 0);
    is_refused(net, 0, &op);
    op = locked_put("b", 0);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    op = locked_put("b", 2);
    is_refused(net, 2, &op);
    op = strong_op(OP_PUT, "a");
    op.ns = slice_text(SESSIONS_NAMESPACE);
    op.key = slice_text("session/1");
    is_refused(net, 0, &op);
    op.key = slice_text("delay/1");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}
