/* node_counter_test.c: deleting a counter or a collection that other peers change. */
#include "net.h"
#include "kv/node_request.h"

static const struct slice COUNTERS[] = {{(const uint8_t *)"c", 1},
                                        {(const uint8_t *)"m\0\4c\0\5", 6}};

static void add(struct net *net, unsigned peer, struct slice name, uint64_t delta)
{
    struct op op = net_op(OP_UPDATE, "", NULL);
    uint8_t arg[8];

    bytes_store_u64(arg, delta);
    op.key = name;
    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(arg, sizeof(arg));
    op.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    net_run(net, 50);
}

static const struct net_reply *get(struct net *net, struct slice name)
{
    struct op op = net_op(OP_GET, "", NULL);

    op.key = name;
    op.kv.has_siblings = true;
    op.consistency = CONSISTENCY_ALL;
    return net_do(net, 0, &op);
}

static struct net *counted_to_111(struct slice name)
{
    struct net *net = net_formed(3, 3);

    add(net, 0, name, 1);
    add(net, 1, name, 10);
    add(net, 2, name, 100);
    return net;
}

static void isolate_last(struct net *net, bool is_cut)
{
    for (unsigned i = 0; i < 2; i++)
        net->cut[2][i] = net->cut[i][2] = is_cut;
    net_run(net, 20000);
}

TEST(test_only_the_concurrent_increment_survives_a_delete)
{
    for (unsigned i = 0; i < 2; i++) {
        struct net *net = counted_to_111(COUNTERS[i]);
        struct op delete = net_op(OP_DELETE, i == 0 ? "c" : "m", NULL);

        isolate_last(net, true);
        add(net, 2, COUNTERS[i], 1000);
        for (unsigned peer = 0; peer < 2; peer++)
            assert_int_equal(net_do(net, peer, &delete)->status, STATUS_OK);
        assert_int_equal(net_put(net, 0, i == 0 ? "c" : "m", "x")->status, STATUS_OK);
        assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
        add(net, 0, COUNTERS[i], 20000);
        isolate_last(net, false);
        assert_int_equal(get(net, COUNTERS[i])->number, 21000);
        add(net, 2, COUNTERS[i], 1);
        assert_int_equal(get(net, COUNTERS[i])->number, 21001);
        net_delete(net);
    }
}

TEST(test_a_delete_with_an_old_context_leaves_the_whole_counter)
{
    struct net *net = counted_to_111(COUNTERS[0]);
    const struct net_reply read = *get(net, COUNTERS[0]);
    struct op delete = net_op(OP_DELETE, "c", NULL);

    add(net, 1, COUNTERS[0], 1000);
    delete.kv.context = slice_of(read.context, read.context_size);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_PRECONDITION);
    assert_int_equal(get(net, COUNTERS[0])->number, 1111);
    delete.condition = CONDITION_MATCH;
    delete.etags[delete.etag_count++] = net->reply.etag;
    delete.kv.context = SLICE_NONE;
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(get(net, COUNTERS[0])->status, STATUS_MISSING);
    assert_int_equal(net->reply.expires_ms, 0);
    net_delete(net);
}

TEST(test_a_counter_field_is_not_removed_with_an_old_context)
{
    struct net *net = counted_to_111(COUNTERS[1]);
    const struct net_reply read = *get(net, COUNTERS[1]);
    struct op remove = net_op(OP_UPDATE, "", NULL);

    add(net, 1, COUNTERS[1], 1000);
    remove.key = COUNTERS[1];
    remove.kv.update = UPDATE_REMOVE;
    remove.kv.context = slice_of(read.context, read.context_size);
    assert_int_equal(net_do(net, 0, &remove)->status, STATUS_PRECONDITION);
    assert_int_equal(get(net, COUNTERS[1])->number, 1111);
    net_delete(net);
}

static struct op increment(void)
{
    static const uint8_t one[8] = {[7] = 1};
    struct op op = net_op(OP_UPDATE, "c", NULL);

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, sizeof(one));
    op.kv.returns_value = true;
    return op;
}

TEST(test_an_increment_returns_its_value_although_the_counter_expires_meanwhile)
{
    struct net *net = net_formed(3, 3);
    struct op op = increment();

    op.kv.ttl_ms = 1;
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.number, 1);
        net_run(net, 50);
    }
    net_delete(net);
}

/* Peer 2 misses the delete. Each name is tried, so that peer 2 is the first owner of some. */
TEST(test_an_update_sees_a_delete_that_its_coordinator_has_missed)
{
    struct net *net = net_formed(3, 3);
    uint8_t name[] = "a\0\3m";

    for (unsigned i = 0; i < 16; i++, name[0]++) {
        struct op op = net_op(OP_UPDATE, "", NULL), delete = net_op(OP_DELETE, "", NULL);
        bool is_hll = i % 2;

        delete.key = slice_of(name, 1);
        op.key = slice_of(name, is_hll ? 1 : 4);
        op.kv.update = is_hll ? UPDATE_HLL : UPDATE_ADD;
        op.kv.body = is_hll ? slice_of("\0\1x", 3) : SLICE_NONE;
        op.kv.returns_value = i % 4 == 0;
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        isolate_last(net, true);
        assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
        for (unsigned peer = 0; peer < 2; peer++)
            net->cut[2][peer] = net->cut[peer][2] = false;
        while (net_do(net, 2, &op)->status != STATUS_OK)
            net_run(net, 10);
        assert_true(net->reply.is_created);
        assert_int_equal(get(net, delete.key)->types, 1u << (is_hll ? TYPE_HLL : TYPE_SET));
    }
    net_delete(net);
}

/* The first add leaves the root at its coordinator only. */
TEST(test_an_add_writes_a_root_that_no_quorum_has)
{
    struct net *net = net_formed(3, 3);
    uint8_t name[] = "a\0\3m";

    for (unsigned i = 0; i < 9; i++, name[0]++) {
        struct op op = net_op(OP_UPDATE, "", NULL);
        unsigned copies = 0;

        op.key = slice_of(name, 4);
        op.kv.update = UPDATE_ADD;
        op.consistency = CONSISTENCY_ONE;
        isolate_last(net, true);
        assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
        for (unsigned peer = 0; peer < 2; peer++)
            net->cut[2][peer] = net->cut[peer][2] = false;
        op.consistency = CONSISTENCY_QUORUM;
        op.kv.returns_value = true;
        while (net_do(net, 2, &op)->status != STATUS_OK)
            net_run(net, 10);
        op = net_op(OP_GET, "", NULL);
        op.key = slice_of(name, 1);
        op.consistency = CONSISTENCY_ONE;
        for (unsigned peer = 0; peer < 3; peer++)
            copies += net_do(net, peer, &op)->status == STATUS_OK;
        assert_in_range(copies, 2, 3);
    }
    net_delete(net);
}

TEST(test_a_delete_reports_an_emptied_set_as_absent)
{
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_UPDATE, "", NULL), delete = net_op(OP_DELETE, "s", NULL);

    op.key = slice_of("s\0\3m", 4);
    for (unsigned is_emptied = 0; is_emptied < 2; is_emptied++) {
        op.kv.update = UPDATE_ADD;
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        op.kv.update = UPDATE_REMOVE;
        if (is_emptied)
            assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        assert_int_equal(net_do(net, 2, &delete)->status, STATUS_OK);
        assert_int_equal(net->reply.is_created, is_emptied);
    }
    net_delete(net);
}

TEST(test_a_draining_peer_does_not_start_a_second_sequence)
{
    for (unsigned draining = 0; draining < 3; draining++) {
        struct net *net = net_formed(3, 3);
        const struct op op = increment();
        unsigned coordinators = 0;

        net->peers[draining].node->is_draining = true;
        for (unsigned i = 0; i < 3; i++) { /* its replies show that it is draining */
            assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
            net_run(net, 10);
        }
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
            coordinators += (net->reply.route[0] & ROLE_COORD) != 0;
        }
        assert_int_equal(coordinators, 1);
        net_delete(net);
    }
}

TEST(test_a_frozen_replica_fails_only_one_increment_of_a_peer)
{
    for (unsigned frozen = 0; frozen < 3; frozen++) {
        struct net *net = net_formed(3, 3);
        const struct op op = increment();

        assert_int_equal(net_do(net, (frozen + 1) % 3, &op)->status, STATUS_OK);
        net->peers[frozen].sleeps_until = net->now + INSTANT_S(60);
        (void)net_do(net, (frozen + 1) % 3, &op);
        assert_int_equal(net_do(net, (frozen + 1) % 3, &op)->status, STATUS_OK);
        net_delete(net);
    }
}

TEST(test_increments_are_sequenced_by_a_replica_that_has_space)
{
    struct net *net = net_formed(4, 3);
    const struct op op = increment();
    int64_t expected = 0;

    for (unsigned full = 0; full < 4; full++) {
        for (unsigned i = 0; i < 4; i++)
            net->peers[i].is_full = i == full;
        net_run(net, 15000);
        for (unsigned i = 0; i < 4; i++) {
            assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
            assert_int_equal(net->reply.number, ++expected);
        }
    }
    for (unsigned i = 0; i < 4; i++)
        net->peers[i].is_full = true;
    net_run(net, 15000);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(net_do(net, i, &op)->status, STATUS_NO_SPACE);
    net_delete(net);
}

TEST(test_a_full_replica_coordinates_no_write)
{
    struct net *net = net_formed(4, 3);

    for (unsigned full = 0; full < 4; full++) {
        for (unsigned i = 0; i < 4; i++)
            net->peers[i].is_full = i == full;
        net_run(net, 15000);
        for (unsigned i = 0; i < 16; i++) {
            assert_int_equal(net_put(net, i % 4, "k", "v")->status, STATUS_OK);
            for (unsigned hop = 0; hop < net->reply.route_count; hop++)
                assert_false(
                    net->reply.route[hop] & ROLE_COORD &&
                    label_equal(&net->reply.hops[hop].name, &net->peers[full].node->config.name));
        }
    }
    net_delete(net);
}

static void expire(struct net *net, uint32_t ttl_ms)
{
    struct op op = net_op(OP_UPDATE, "c", NULL);

    op.kv.update = UPDATE_EXPIRY;
    op.kv.ttl_ms = ttl_ms;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
}

/* The isolated peer increments without knowing the TTL. Bit 0: the others count on after the
 * expiry. Bit 1: they have removed the TTL in time. */
TEST(test_an_expiry_removes_what_was_counted_before_it)
{
    for (unsigned variant = 0; variant < 4; variant++) {
        struct net *net = counted_to_111(COUNTERS[0]);
        int64_t expected = 1000 + (variant & 1 ? 20000 : 0) + (variant & 2 ? 111 : 0);

        isolate_last(net, true);
        expire(net, 2000);
        if (variant & 2)
            expire(net, 0);
        net_run(net, 3000);
        add(net, 2, COUNTERS[0], 1000);
        if (variant & 1)
            add(net, 0, COUNTERS[0], 20000);
        isolate_last(net, false);
        assert_int_equal(get(net, COUNTERS[0])->number, expected);
        for (unsigned peer = 0; peer < 3; peer++) {
            add(net, peer, COUNTERS[0], 1);
            assert_int_equal(get(net, COUNTERS[0])->number, ++expected);
        }
        net_delete(net);
    }
}

TEST(test_a_map_exists_again_if_a_field_survives_its_delete)
{
    struct net *net = counted_to_111(COUNTERS[1]);
    struct op delete = net_op(OP_DELETE, "m", NULL);

    isolate_last(net, true);
    add(net, 2, COUNTERS[1], 1000);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    isolate_last(net, false);
    assert_int_equal(get(net, slice_text("m"))->types, 1u << TYPE_MAP);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    net_run(net, 5000);
    assert_int_equal(get(net, COUNTERS[1])->status, STATUS_MISSING);
    assert_int_equal(get(net, slice_text("m"))->status, STATUS_MISSING);
    net_delete(net);
}

/* Both sides set a TTL, and only the first is over when they meet. */
TEST(test_a_later_ttl_deletes_nothing_before_its_time)
{
    struct net *net = counted_to_111(COUNTERS[0]);
    struct op op = net_op(OP_UPDATE, "c", NULL);

    isolate_last(net, true);
    expire(net, 200);
    net_run(net, 1000);
    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of("\0\0\0\0\0\0\0\5", 8);
    op.kv.ttl_ms = 3600000;
    op.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    isolate_last(net, false);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(get(net, COUNTERS[0])->number, 5 + i);
        add(net, 2 * (i % 2), COUNTERS[0], 1);
    }
    net_delete(net);
}

TEST(test_a_field_is_not_hidden_behind_a_concurrent_value)
{
    struct net *net = counted_to_111(COUNTERS[1]);
    struct op delete = net_op(OP_DELETE, "m", NULL);

    isolate_last(net, true);
    add(net, 2, COUNTERS[1], 1000);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(net_put(net, 0, "m", "x")->status, STATUS_OK);
    isolate_last(net, false);
    assert_int_equal(get(net, slice_text("m"))->types, 1u << TYPE_MAP | 1u << TYPE_VALUE);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(get(net, COUNTERS[1])->status, STATUS_MISSING);
    net_delete(net);
}

/* The totals carry the first TTL. The last TTL is the newest, but is set after the second is over.
 */
TEST(test_a_counter_keeps_counting_exactly_after_concurrent_ttls)
{
    struct net *net = counted_to_111(COUNTERS[0]);
    struct op op = net_op(OP_UPDATE, "c", NULL);

    expire(net, 3600000);
    for (unsigned peer = 0; peer < 3; peer++)
        add(net, peer, COUNTERS[0], 1000);
    isolate_last(net, true);
    expire(net, 200);
    net_run(net, 1000);
    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of("\0\0\0\0\0\0\0\5", 8);
    op.kv.ttl_ms = 3600000;
    op.consistency = CONSISTENCY_ONE;
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    isolate_last(net, false);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(get(net, COUNTERS[0])->number, 5 + i);
        add(net, i % 3, COUNTERS[0], 1);
    }
    net_delete(net);
}

TEST(test_a_set_is_deleted_together_with_a_concurrent_field)
{
    struct net *net = counted_to_111(COUNTERS[1]);
    struct op delete = net_op(OP_DELETE, "m", NULL), member = net_op(OP_UPDATE, "", NULL);

    isolate_last(net, true);
    add(net, 2, COUNTERS[1], 1000);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    member.key = slice_of("m\0\3a", 4);
    member.kv.update = UPDATE_ADD;
    assert_int_equal(net_do(net, 0, &member)->status, STATUS_OK);
    isolate_last(net, false);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(get(net, COUNTERS[1])->status, STATUS_MISSING);
    net_delete(net);
}

/* Copies a peer's row of the counter. */
static struct slice row_of(struct net *net, unsigned peer, uint8_t bytes[512])
{
    const struct store ports = store_memory_ports(net->peers[peer].memory);
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row,
        key = node_row_key(net->peers[peer].node, slice_text("n"), COUNTERS[0], buffer);
    struct store_pin pin = {0};

    assert_int_equal(ports.get(ports.context, STORE_OBJ, key, &pin), STATUS_OK);
    assert_int_equal(store_record_open(STORE_OBJ, key, pin.value, &row), STATUS_OK);
    assert_in_range(row.size, 1, 512);
    memcpy(bytes, row.data, row.size);
    ports.release(ports.context, &pin);
    return slice_of(bytes, row.size);
}

/* The archive holds a counter that a delete has reduced to 1,000. */
TEST(test_a_restore_keeps_the_archived_value_and_a_concurrent_increment)
{
    struct net *net = counted_to_111(COUNTERS[0]);
    struct node *node = net->peers[0].node;
    struct op delete = net_op(OP_DELETE, "c", NULL);
    struct restore_plan plan = {.replace = 7};
    uint8_t rows[3][512];
    int64_t value;

    isolate_last(net, true);
    add(net, 2, COUNTERS[0], 1000);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    isolate_last(net, false);
    plan.archived = row_of(net, 0, rows[0]);
    add(net, 2, COUNTERS[0], 20000);
    plan.present = row_of(net, 0, rows[1]);
    add(net, 2, COUNTERS[0], 5);
    node->fx = &net->fx;
    assert_int_equal(node_restore_plan(node, &plan), STATUS_OK);
    assert_int_equal(crdt_object_decode(row_of(net, 2, rows[2]), &node->object_b), STATUS_OK);
    assert_int_equal(crdt_object_merge(&node->object_a, &node->object_b), STATUS_OK);
    assert_int_equal(crdt_counter_value(&node->object_a, &value), STATUS_OK);
    assert_int_equal(value, 1005);
    net_delete(net);
}
