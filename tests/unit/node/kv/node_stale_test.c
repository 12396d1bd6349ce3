/* node_stale_test.c: a write whose coordinator has missed the previous write of the key. */
#include "net.h"

#define STALE 2 /* cannot reach peer 0, which coordinates the previous write */

static struct net *with_a_stale_peer(void)
{
    struct net *net = net_formed(3, 3);

    net_run(net, 30000); /* a peer that has just started reads a quorum before every write */
    return net;
}

static void cut(struct net *net)
{
    net->wall_ahead_ms[0] = 500;
    net->is_silent = net->cut[0][STALE] = net->cut[STALE][0] = true;
}

static struct op update(struct slice name, enum update_kind kind, struct slice arg)
{
    struct op op = net_op(OP_UPDATE, "", NULL);

    op.key = name;
    op.kv.update = kind;
    op.kv.body = arg;
    return op;
}

static struct op increment(void)
{
    static const uint8_t one[8] = {[7] = 1};

    return update(slice_text("k"), UPDATE_COUNTER, slice_of(one, sizeof(one)));
}

TEST(test_a_put_replaces_a_value_that_it_has_missed)
{
    struct net *net = with_a_stale_peer();

    cut(net);
    assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
    assert_int_equal(net_put(net, STALE, "k", "new")->status, STATUS_OK);
    assert_int_equal(net_value(net, 1, "k")->values, 1);
    assert_string_equal(net->reply.bodies[0], "new");
    net_delete(net);
}

TEST(test_a_put_replaces_a_tombstone_that_it_has_missed)
{
    struct net *net = with_a_stale_peer();
    struct op removal = net_op(OP_DELETE, "k", NULL), read = net_op(OP_GET, "k", NULL);

    assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
    net_run(net, 100);
    cut(net);
    assert_int_equal(net_do(net, 0, &removal)->status, STATUS_OK);
    assert_int_equal(net_put(net, STALE, "k", "new")->status, STATUS_OK);
    read.kv.has_siblings = true;
    assert_int_equal(net_do(net, 1, &read)->values, 1);
    assert_string_equal(net->reply.bodies[0], "new");
    net_delete(net);
}

static void delay_messages(struct net *net, unsigned from, unsigned to)
{
    net->bytes_per_ms = 1000000;
    for (unsigned i = 0; i < NET_LINKS; i++)
        for (unsigned side = 0; side < 2; side++)
            if (net->links[i].peer[side] == to && net->links[i].peer[!side] == from)
                net->links[i].wires[side].busy_until = net->now + INSTANT_MS(200);
}

/* Starts a PUT of "A" at all replicas, and delays its message to peer 2. Peer 1 then reads it, and
 * leaves the causal context in `context`. */
static struct net *with_a_late_put(bool is_lww, uint8_t *context, size_t *size)
{
    struct net *net = with_a_stale_peer();
    struct op lww = {.kind = OP_SPACE_PUT,
                     .ns = slice_text("n"),
                     .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_LWW}};
    struct op put = net_op(OP_PUT, "k", "A");

    if (is_lww)
        assert_int_equal(net_do(net, 0, &lww)->status, STATUS_OK);
    net_fill(net, 3, 9);
    put.consistency = CONSISTENCY_ALL;
    if (!is_lww)
        delay_messages(net, 0, 2);
    net->kept.ticket = net_ask(net, 0, &put);
    delay_messages(net, 0, 2); /* under last-writer-wins, after it has sent its read */
    net_run(net, 20);
    assert_string_equal(net_value(net, 1, "k")->bodies[0], "A");
    memcpy(context, net->reply.context, *size = net->reply.context_size);
    return net;
}

/* Peer 2 receives the later writes before the PUT. */
TEST(test_a_put_does_not_undo_writes_that_have_replaced_it)
{
    for (unsigned is_lww = 0; is_lww < 2; is_lww++) {
        uint8_t context[CONTEXT_SIZE_MAX];
        struct op later = net_op(OP_PUT, "k", "B");
        struct net *net = with_a_late_put(is_lww, context, &later.kv.context.size);

        later.kv.context.data = context;
        assert_int_equal(net_do(net, 1, &later)->status, STATUS_OK);
        later.kv.body = slice_text("C");
        assert_int_equal(net_do(net, 1, &later)->status, STATUS_OK);
        net_run(net, 1000);
        assert_true(net->answered[net->kept.ticket % NET_ANSWERS] != 0);
        assert_string_equal(net_value(net, 1, "k")->bodies[0], "C");
        net_delete(net);
    }
}

/* Peer 2 has a newer, concurrent value when the PUT arrives, and has not yet seen the delete. */
TEST(test_a_put_that_meets_a_concurrent_write_stays_deleted)
{
    for (unsigned is_lww = 0; is_lww < 2; is_lww++) {
        uint8_t context[CONTEXT_SIZE_MAX];
        struct op removal = net_op(OP_DELETE, "k", NULL), other = net_op(OP_PUT, "k", "B");
        struct net *net = with_a_late_put(is_lww, context, &removal.kv.context.size);

        removal.kv.context.data = context;
        other.consistency = CONSISTENCY_ONE;
        delay_messages(net, 1, 2);
        assert_int_equal(net_do(net, 1, &removal)->status, STATUS_OK);
        net_run(net, 10);
        assert_int_equal(net_do(net, 2, &other)->status, STATUS_OK);
        net_run(net, 1000);
        assert_true(net->answered[net->kept.ticket % NET_ANSWERS] != 0);
        assert_string_equal(net_value(net, 1, "k")->bodies[0], "B");
        net_delete(net);
    }
}

/* Until the second write, the other peers take "old" for the current value. */
TEST(test_a_new_expiry_does_not_undo_such_a_put)
{
    for (unsigned ms = 0; ms < 8; ms++) {
        struct net *net = with_a_stale_peer();
        struct op put = net_op(OP_PUT, "k", "new"), expire = net_op(OP_PUT, "k", "old");

        cut(net);
        assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
        expire.kv.ttl_ms = 600000;
        expire.kv.retime = RETIME_CURRENT;
        (void)net_ask(net, STALE, &put);
        net_run(net, ms);
        (void)net_ask(net, 1, &expire);
        net_run(net, 3000);
        assert_string_equal(net_value(net, 1, "k")->bodies[0], "new");
        net_delete(net);
    }
}

/* The acknowledgement of the first write is delayed. Meanwhile the expiry is changed at peer 1,
 * which has both values, or at peer 0, which has only the old one and sends it late. */
TEST(test_a_new_expiry_between_the_two_writes_of_a_put_does_not_undo_it)
{
    for (unsigned at = 0; at < 2; at++) {
        struct net *net = with_a_stale_peer();
        struct op put = net_op(OP_PUT, "k", "new"), expire = net_op(OP_PUT, "k", "old");
        uint64_t before = net->peers[STALE].node->clock.last;

        cut(net);
        net->peers[0].node->clock.last = crdt_stamp_of(net->peers[0].node->wall_ms + 2000);
        assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
        net->peers[STALE].node->clock.last = before; /* "old" must have the later timestamp */
        expire.kv.ttl_ms = 600000;
        expire.kv.retime = RETIME_CURRENT;
        expire.consistency = CONSISTENCY_ONE;
        delay_messages(net, 1, STALE);
        (void)net_ask(net, STALE, &put);
        net_run(net, 150);
        delay_messages(net, 0, 1);
        net->peers[0].node->clock.last += crdt_stamp_of(1000);
        assert_int_equal(net_do(net, at, &expire)->status, STATUS_OK);
        net_run(net, 3000);
        assert_string_equal(net_value(net, 1, "k")->bodies[0], "new");
        net_delete(net);
    }
}

TEST(test_a_put_is_refused_for_a_type_that_it_has_missed)
{
    struct net *net = with_a_stale_peer();
    const struct op add = increment();

    cut(net);
    assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
    assert_int_equal(net_put(net, STALE, "k", "v")->status, STATUS_TYPE);
    assert_int_equal(net_value(net, 1, "k")->types, 1u << TYPE_COUNTER);
    net_delete(net);
}

TEST(test_a_put_that_the_history_has_kept_is_not_reported_as_refused)
{
    struct net *net = with_a_stale_peer();
    const struct op add = increment(),
                    history = {.kind = OP_SPACE_PUT,
                               .ns = slice_text("n"),
                               .space = {.history_ms = 3600000, .has_history = true}};

    assert_int_equal(net_do(net, 0, &history)->status, STATUS_OK);
    cut(net);
    assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
    assert_int_equal(net_put(net, STALE, "k", "v")->outcome, OUTCOME_UNKNOWN);
    assert_int_equal(net_put(net, STALE, "k", "v")->status, STATUS_TYPE);
    assert_int_equal(net_value(net, 1, "k")->types, 1u << TYPE_COUNTER);
    net_delete(net);
}

TEST(test_a_put_is_not_refused_for_a_type_that_was_deleted)
{
    struct net *net = with_a_stale_peer();
    const struct op add = increment(), delete = net_op(OP_DELETE, "k", NULL);

    assert_int_equal(net_do(net, STALE, &add)->status, STATUS_OK);
    cut(net);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(net_put(net, STALE, "k", "v")->status, STATUS_OK);
    net_delete(net);
}

TEST(test_an_add_writes_a_root_that_was_deleted)
{
    struct net *net = with_a_stale_peer();
    const struct op add = update(slice_of("k\0\3m", 4), UPDATE_ADD, SLICE_NONE);
    const struct op delete = net_op(OP_DELETE, "k", NULL);

    assert_int_equal(net_do(net, STALE, &add)->status, STATUS_OK);
    cut(net);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(net_do(net, STALE, &add)->status, STATUS_OK);
    assert_int_equal(net_value(net, 1, "k")->types, 1u << TYPE_SET);
    net_delete(net);
}

TEST(test_disabling_a_flag_replaces_an_enable_that_it_has_missed)
{
    struct net *net = with_a_stale_peer();
    const struct op on = update(slice_text("k"), UPDATE_FLAG, slice_of("\1", 1));
    const struct op off = update(slice_text("k"), UPDATE_FLAG, slice_of("\0", 1));

    assert_int_equal(net_do(net, STALE, &off)->status, STATUS_OK);
    cut(net);
    assert_int_equal(net_do(net, 0, &on)->status, STATUS_OK);
    assert_int_equal(net_do(net, STALE, &off)->status, STATUS_OK);
    assert_int_equal(net_value(net, 1, "k")->number, 0);
    net_delete(net);
}

TEST(test_an_increment_is_refused_for_a_value_that_it_has_missed)
{
    struct net *net = with_a_stale_peer();
    const struct op add = increment();

    cut(net);
    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    assert_int_equal(net_do(net, STALE, &add)->status, STATUS_TYPE);
    net_delete(net);
}

TEST(test_a_new_expiry_does_not_undo_a_delete_that_it_has_missed)
{
    struct net *net = with_a_stale_peer();
    struct op expire = net_op(OP_PUT, "k", "v"), get = net_op(OP_GET, "k", NULL);
    const struct op delete = net_op(OP_DELETE, "k", NULL);

    expire.kv.ttl_ms = 600000;
    expire.kv.retime = RETIME_CURRENT;
    expire.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_put(net, STALE, "k", "v")->status, STATUS_OK);
    cut(net);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(net_do(net, STALE, &expire)->status, STATUS_OK);
    assert_int_equal(net_do(net, STALE, &get)->status, STATUS_MISSING);
    net_delete(net);
}

/* A write that keeps the expiry reads a quorum first. Meanwhile the other one is sent, and fails
 * here. */
TEST(test_a_write_does_not_discard_one_whose_local_commit_has_failed)
{
    struct net *net = with_a_stale_peer();
    struct op plain = net_op(OP_PUT, "k", "a"), keeping = net_op(OP_PUT, "k", "b");
    struct op get = net_op(OP_GET, "k", NULL);
    struct net_reply read;

    assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
    read = *net_value(net, 0, "k");
    plain.kv.context = keeping.kv.context = slice_of(read.context, read.context_size);
    keeping.kv.expires_ms = OP_EXPIRES_KEPT;
    net->peers[0].commit = STATUS_UNKNOWN_OUTCOME;
    (void)net_ask(net, 0, &keeping);
    (void)net_ask(net, 0, &plain);
    net_run(net, 100);
    get.kv.has_siblings = true;
    assert_int_equal(net_do(net, 1, &get)->values, 2);
    net_delete(net);
}

/* The peer is asked in each millisecond while it learns the placement and recovers. */
TEST(test_a_peer_that_has_lost_its_disk_reports_no_key_as_missing)
{
    for (unsigned peers = 3; peers <= 5; peers += 2) {
        struct net *net = net_formed(peers, 3);
        struct net_peer *wiped = &net->peers[1];

        net_fill(net, peers, 8);
        net_kill(net, 1);
        store_memory_delete(wiped->memory);
        wiped->memory = store_memory_new(64u << 20);
        wiped->boots = 0;
        net_boot(net, 1);
        for (unsigned ms = 0; ms < 2000; ms++) {
            char key[] = {'k', (char)('0' + ms % 8), 0};

            assert_int_not_equal(net_value(net, 1, key)->status, STATUS_MISSING);
            net_run(net, 1);
        }
        assert_int_equal(net->reply.status, STATUS_OK);
        net_delete(net);
    }
}
