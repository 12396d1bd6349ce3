/* node_sequencer_test.c: replicas refuse the writes of two sequencers, and no others. */
#include "net.h"
#include "kv/node_request_impl.h"

static struct op increment(bool is_sequenced)
{
    static const uint8_t one[8] = {[7] = 1};
    struct op op = net_op(OP_UPDATE, "c", NULL);

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, sizeof(one));
    op.kv.returns_value = is_sequenced;
    return op;
}

TEST(test_plain_increments_do_not_disturb_sequenced_ones)
{
    struct net *net = net_formed(3, 3);
    const struct op plain = increment(false), sequenced = increment(true);

    for (unsigned i = 0; i < 30; i++) {
        (void)net_ask(net, i % 3, &sequenced);

        for (unsigned ms = 0; ms < 6; ms++) {
            for (unsigned peer = 0; peer < 3; peer++)
                (void)net_ask(net, peer, &plain);
            net_run(net, 1);
        }
        net_run(net, 100);
        for (unsigned peer = 0; peer < 3; peer++)
            assert_int_equal(net_metric(net, peer, METRIC_OP_UNKNOWN), 0);
    }
    assert_int_equal(net_value(net, 0, "c")->number, 30 * 19);
    net_delete(net);
}

static void add_total(struct crdt_object *object, struct dot dot, uint8_t buffer[CRDT_UPDATE_ROOM])
{
    const struct crdt_update update = {.type = CRDT_COUNTER, .arg = increment(true).kv.body};

    assert_int_equal(crdt_object_update(object, NULL, &dot, &update, buffer), STATUS_OK);
}

TEST(test_a_retry_fails_if_the_row_has_gained_the_write_of_another_actor)
{
    static uint8_t buffers[4][CRDT_UPDATE_ROOM];
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct crdt_object *row = &node->object_a;
    struct node_task task = {.kind = TASK_CLIENT, .coord.sequenced = {1, CRDT_COUNTER}};

    crdt_object_clear(row);
    add_total(row, (struct dot){2, 10}, buffers[0]);
    add_total(row, (struct dot){1, 11}, buffers[1]);
    task.object = node_object_blob(row);
    add_total(row, (struct dot){1, 12}, buffers[2]);
    assert_true(node_sequencer_may_resend(node, &task, row));
    add_total(row, (struct dot){2, 13}, buffers[3]);
    assert_false(node_sequencer_may_resend(node, &task, row));
    blob_drop(&task.object);
    net_delete(net);
}

TEST(test_a_peer_with_a_new_actor_counts_as_another_sequencer)
{
    static uint8_t buffers[2][CRDT_UPDATE_ROOM];
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct crdt_object *row = &node->object_a, *written = &node->object_b;
    struct node_task put = {.kind = TASK_PUT, .origin = 7, .replica.sequenced = {1, CRDT_COUNTER}};

    crdt_object_clear(row);
    crdt_object_clear(written);
    add_total(row, (struct dot){1, 10}, buffers[0]);
    assert_true(node_sequencer_admits(node, &put, written, row));
    put.replica.sequenced.actor = 2;
    add_total(written, (struct dot){2, 11}, buffers[1]);
    assert_false(node_sequencer_admits(node, &put, row, written));
    net_delete(net);
}

/* The add starts at each moment of the delete, and both go through each peer. */
TEST(test_a_member_that_survives_a_delete_has_a_root_when_both_have_returned)
{
    struct net *net = net_formed(4, 3);
    uint8_t name[] = "\2\0\3m";
    unsigned survivors = 0;

    for (unsigned i = 0; i < 120; i++, name[0]++) {
        struct op add = net_op(OP_UPDATE, "", NULL), delete = net_op(OP_DELETE, "", NULL);
        struct op get = net_op(OP_GET, "", NULL);
        bool has_member;

        name[3] = 'm';
        add.key = get.key = slice_of(name, 4);
        add.kv.update = UPDATE_ADD;
        delete.key = slice_of(name, 1);
        add.kv.returns_value = delete.kv.returns_value = true;
        assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
        name[3] = 'n';
        add.condition = i % 3 == 0 ? CONDITION_ABSENT | CONDITION_EXCLUSIVE : 0; /* a slow add */
        (void)net_ask(net, i % 4, &delete);
        net_run(net, i / 4);
        (void)net_ask(net, i / 2 % 4, &add);
        net_run(net, 100);
        has_member = net_do(net, 0, &get)->status == STATUS_OK;
        survivors += has_member;
        get.key = delete.key;
        assert_true(!has_member || net_do(net, 0, &get)->status == STATUS_OK);
    }
    assert_in_range(survivors, 110, 120); /* all but those that the first scan has seen */
    net_delete(net);
}

/* Races a DEL of a set that has a member or is empty with the steps of a SET that has found it
 * empty. Checks the DEL's reply, and returns whether it has removed the new value. */
static bool race_delete_with_set(struct net *net, unsigned round, bool has_member)
{
    const uint8_t name[] = {(uint8_t)(round + 1), 0, TYPE_SET, 'm'};
    struct op member = net_op(OP_UPDATE, "", NULL), delete = net_op(OP_DELETE, "", NULL);
    struct op clear = delete, put = net_op(OP_PUT, "", "v"), get = net_op(OP_GET, "", NULL);

    member.key = slice_of(name, 4);
    delete.key = clear.key = put.key = get.key = slice_of(name, 1);
    member.kv.returns_value = delete.kv.returns_value = clear.kv.returns_value = true;
    delete.kv.is_multi_row = true;
    clear.kv.only_type = TYPE_SET;
    member.kv.update = UPDATE_ADD;
    assert_int_equal(net_do(net, 0, &member)->status, STATUS_OK);
    member.kind = OP_DELETE;
    if (!has_member)
        assert_int_equal(net_do(net, 0, &member)->status, STATUS_OK);
    net_run(net, 20);
    net->kept = (struct net_reply){.ticket = net->tickets + 1, .status = STATUS_DEADLINE};
    (void)net_ask(net, round % 4, &delete);
    net_run(net, round / 4 % 15);
    (void)net_ask(net, round / 2 % 4, &clear);
    for (unsigned ms = 0; ms < 100 && net->answered[net->tickets % NET_ANSWERS] == 0; ms++)
        net_run(net, 1);
    (void)net_ask(net, round / 2 % 4, &put);
    net_run(net, 100);
    assert_true(net->answered[net->tickets % NET_ANSWERS] > 0);
    assert_int_equal(net->kept.status, STATUS_OK);
    if (net_do(net, 0, &get)->status == STATUS_OK) {
        assert_int_equal(!net->kept.is_created, has_member);
        return false;
    }
    assert_false(net->kept.is_created);
    return true;
}

TEST(test_a_delete_counts_a_set_or_the_value_that_replaces_it)
{
    struct net *net = net_formed(4, 3);
    unsigned removed = 0;

    for (unsigned i = 0; i < 120; i++)
        removed += race_delete_with_set(net, i, i >= 60);
    assert_in_range(removed, 1, 119);
    net_delete(net);
}

/* Peer 2 has missed the root, so it writes that again before the field. */
TEST(test_a_condition_on_a_field_does_not_apply_to_its_root)
{
    struct net *net = net_formed(3, 3);
    struct op op = net_op(OP_UPDATE, "", "v");

    op.kv.update = (enum update_kind)TYPE_REGISTER;
    op.key = slice_of("h\0\4a\0\7", 6);
    for (unsigned i = 0; i < 2; i++)
        net->cut[2][i] = net->cut[i][2] = true;
    net_run(net, 20000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    for (unsigned i = 0; i < 2; i++)
        net->cut[2][i] = net->cut[i][2] = false;
    op.key = slice_of("h\0\4b\0\7", 6);
    op.condition = CONDITION_ABSENT | CONDITION_EXCLUSIVE;
    while (net_do(net, 2, &op)->status == STATUS_UNREACHABLE)
        net_run(net, 10);
    assert_int_equal(net->reply.status, STATUS_OK);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_PRECONDITION);
    net_delete(net);
}

TEST(test_a_new_expiry_brings_back_no_value_that_is_replaced_or_deleted)
{
    struct net *net = net_formed(3, 3);
    char key[8];

    for (unsigned i = 0; i < 144; i++) {
        bool is_delete = i % 2;
        struct op expire, other;
        struct net_reply read;

        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(net_put(net, 0, key, "old")->status, STATUS_OK);
        net_run(net, 20);
        read = *net_value(net, 0, key);
        expire = net_op(OP_PUT, key, "old");
        expire.condition = CONDITION_MATCH;
        expire.etags[expire.etag_count++] = read.etag;
        expire.kv.context = slice_of(read.context, read.context_size);
        expire.kv.ttl_ms = 600000;
        expire.kv.retime = i < 72 ? RETIME_READ : RETIME_CURRENT;
        other = net_op(is_delete ? OP_DELETE : OP_PUT, key, is_delete ? NULL : "new");
        other.kv.returns_value = is_delete;
        (void)net_ask(net, i / 2 % 3, &expire);
        net_run(net, i / 18 % 4);
        (void)net_ask(net, i / 6 % 3, &other);
        net_run(net, 100);
        assert_int_equal(net_value(net, 0, key)->status, is_delete ? STATUS_MISSING : STATUS_OK);
        if (!is_delete)
            assert_string_equal(net->reply.bodies[0], "new");
    }
    net_delete(net);
}

TEST(test_an_unconditional_expiry_applies_to_the_current_value)
{
    struct net *net = net_formed(3, 3);
    struct op expire = net_op(OP_PUT, "k", "old"), delete = net_op(OP_DELETE, "k", NULL);

    assert_int_equal(net_put(net, 0, "k", "new")->status, STATUS_OK);
    expire.condition = CONDITION_MATCH;
    expire.etags[expire.etag_count++] = 1;
    expire.kv.ttl_ms = 600000;
    expire.kv.retime = RETIME_READ;
    assert_int_equal(net_do(net, 1, &expire)->status, STATUS_PRECONDITION);
    expire.kv.retime = RETIME_CURRENT;
    assert_int_equal(net_do(net, 1, &expire)->status, STATUS_OK);
    assert_string_equal(net_value(net, 2, "k")->bodies[0], "new");
    assert_true(net->reply.expires_ms > 0);
    assert_int_equal(net_do(net, 0, &delete)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &expire)->status, STATUS_MISSING);
    assert_int_equal(net_value(net, 2, "k")->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_a_conditional_expiry_of_a_counter_succeeds_once)
{
    struct net *net = net_formed(3, 3);
    const struct op add = increment(true);
    struct op expire = net_op(OP_UPDATE, "c", NULL);

    expire.kv.update = UPDATE_EXPIRY;
    expire.kv.ttl_ms = 600000;
    expire.kv.retime = RETIME_READ;
    expire.etag_count = 1;
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &add)->status, STATUS_OK);
        assert_int_equal(net_do(net, i, &expire)->status, i == 0 ? STATUS_OK : STATUS_PRECONDITION);
    }
    expire.etags[0] = net_value(net, 1, "c")->expires_ms;
    assert_int_equal(net_do(net, 2, &add)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &expire)->status, STATUS_OK);
    net_delete(net);
}

TEST(test_a_draining_peer_can_stop_without_failing_a_write)
{
    const struct op add = increment(true);

    for (unsigned peer = 0; peer < 3; peer++) {
        struct net *net = net_formed(3, 3);

        assert_int_equal(
            net_do(net, peer, &(struct op){.kind = OP_DRAIN, .drain.is_enabled = true})->status,
            STATUS_OK);
        assert_int_equal(net_do(net, (peer + 1) % 3, &add)->status, STATUS_OK);
        net_run(net, 10);
        net->peers[peer].sleeps_until = INSTANT_NEVER;
        assert_int_equal(net_do(net, (peer + 1) % 3, &add)->status, STATUS_OK);
        net_delete(net);
    }
}

TEST(test_only_one_of_two_deletes_that_removed_elements_counts_the_set)
{
    struct net *net = net_formed(1, 1);
    struct node *node = net->peers[0].node;
    struct crdt_object *row = &node->object_a;
    struct node_task task = {.kind = TASK_CLIENT, .hash_prefix = 1, .op.kv.has_removed = true};

    crdt_object_clear(row);
    assert_int_equal(crdt_object_write(row, NULL, 1, 1, &(struct crdt_value){.kind = CRDT_SET}),
                     STATUS_OK);
    assert_int_equal(node_sequencer_delete_root(node, &task, row), STATUS_OK);
    assert_false(task.coord.is_created);
    crdt_object_clear(row);
    assert_int_equal(node_sequencer_delete_root(node, &task, row), STATUS_OK);
    assert_true(task.coord.is_created);
    net_delete(net);
}

/* Returns the dot of the write that first stored the value of "k". */
static struct dot original_of_k(struct net *net, struct slice ns)
{
    const struct store ports = store_memory_ports(net->peers[0].memory);
    uint8_t buffer[STORE_KEY_SIZE_MAX];
    struct slice row, key = node_row_key(net->peers[0].node, ns, slice_text("k"), buffer);
    static struct crdt_object object;
    struct store_pin pin = {0};
    struct dot original;

    assert_int_equal(ports.get(ports.context, STORE_OBJ, key, &pin), STATUS_OK);
    assert_int_equal(store_record_open(STORE_OBJ, key, pin.value, &row), STATUS_OK);
    assert_int_equal(crdt_object_decode(row, &object), STATUS_OK);
    original = crdt_copy_original(&object.values[0]);
    ports.release(ports.context, &pin);
    return original;
}

/* A concurrent write that replaces the original must also replace this copy. */
TEST(test_a_value_with_a_new_expiry_names_its_original)
{
    struct net *net = net_formed(1, 1);
    struct op expire = net_op(OP_PUT, "k", "v");
    struct dot first;

    assert_int_equal(net_put(net, 0, "k", "v")->status, STATUS_OK);
    first = original_of_k(net, expire.ns);
    expire.kv.ttl_ms = 600000;
    expire.kv.retime = RETIME_CURRENT;
    assert_int_equal(net_do(net, 0, &expire)->status, STATUS_OK);
    assert_int_not_equal(net_value(net, 0, "k")->expires_ms, 0);
    assert_int_equal(original_of_k(net, expire.ns).stamp, first.stamp);
    net_delete(net);
}
