/* node_txn_delete_test.c: a deletion without a record is isolated, or its client gets an error. */
#include "gc_net.h"
#include "paxos/script_net.h"

#define KEY_COUNT 80u /* more than a deletion locks at once */

static const char *key_name(unsigned index)
{
    static const char *const first[] = {"a", "b", "c", "none"};
    static char name[16];

    (void)snprintf(name, sizeof name, "z%02u", index);
    return index < 4 ? first[index] : name;
}

/* A transaction that runs DEL, or INCR, on the first `count` keys. */
static struct op each_of(const char *command, unsigned count)
{
    struct op op = script_op();
    struct writer out = writer_over(script_room, sizeof script_room);

    for (unsigned i = 0; i < count; i++) {
        const struct slice args[] = {slice_text(command), slice_text(key_name(i))};
        struct buffer steps;

        buffer_init(&steps, 1000);
        assert_true(redis_step_put(&steps, EDIT_CALL, false, args, 2));
        script_put_part(&out, key_name(i), &steps);
        buffer_close(&steps);
    }
    op.kv.body = writer_done(&out);
    op.kv.txn.is_drop = strcmp(command, "del") == 0;
    return op;
}

static enum status run(struct net *net, unsigned peer, const char *command, unsigned count)
{
    struct op op = each_of(command, count);

    return net_do(net, peer, &op)->status;
}

static void wait_for(struct net *net, ticket asked)
{
    for (unsigned ms = 0; net->answered[asked % NET_ANSWERS] == 0; ms++) {
        assert_in_range(ms, 0, 20000);
        net_run(net, 1);
    }
}

/* Returns whether some peer has a row of the key that is both deleted and locked. */
static bool is_dropped(struct net *net, const char *name)
{
    for (unsigned i = 0; i < net->count; i++) {
        static struct crdt_object object;
        uint8_t buffer[STORE_KEY_SIZE_MAX];
        struct node *node = net->peers[i].node;
        const struct store ports = store_memory_ports(net->peers[i].memory);
        struct slice row, key = node_row_key(node, slice_text(LOCKS), slice_text(name), buffer);
        struct store_pin pin = {0};
        bool is_found;

        if (ports.get(ports.context, STORE_OBJ, key, &pin) != STATUS_OK)
            continue;
        assert_int_equal(store_record_open(STORE_OBJ, key, pin.value, &row), STATUS_OK);
        assert_int_equal(crdt_object_decode(row, &object), STATUS_OK);
        is_found = crdt_order_is_locked(&object) && crdt_object_is_dead(&object, 0);
        ports.release(ports.context, &pin);
        if (is_found)
            return true;
    }
    return false;
}

/* Starts a deletion at peer 0 and returns when it has locked the key "a". */
static ticket begin(struct net *net)
{
    struct op op = each_of("del", 3);
    ticket asked = net_ask(net, 0, &op);

    for (unsigned ms = 0; !is_dropped(net, "a"); ms++) {
        assert_in_range(ms, 0, 100);
        net_run(net, 1);
    }
    return asked;
}

TEST(test_keys_of_any_type_are_deleted_and_counted_on_full_disks)
{
    struct net *net = strong_net(3);
    struct op add = strong_op(OP_UPDATE, NULL);
    const uint8_t one[8] = {[7] = 1};
    struct txn_reply reply;

    assert_int_equal(run(net, 0, "incr", 2), STATUS_OK);
    add.key = slice_text("c");
    add.kv.update = UPDATE_COUNTER;
    add.kv.body = slice_of(one, sizeof one);
    assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].is_full = true;
    assert_int_equal(run(net, 1, "del", 4), STATUS_OK);
    assert_true(
        txn_reply_open(slice_of(net->reply.bodies[0], 1 + 4 * (8 + EDIT_ANSWER_SIZE)), &reply));
    for (unsigned i = 0; i < 4; i++) {
        struct reader in = reader_over(txn_answer_take(&reply));

        assert_memory_equal(edit_take_answer(&in).text.data, i < 3 ? ":1" : ":0", 2);
    }
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(script_number(net, 2, key_name(i)), 0);
    net_delete(net);
}

/* The coordinator stalls. A reader must wait, and when it breaks the lock the deletion fails. */
TEST(test_a_broken_lock_fails_the_deletion)
{
    struct net *net = strong_net(3);
    struct op get = strong_op(OP_GET, NULL);
    ticket deleting, reading;

    assert_int_equal(run(net, 0, "incr", 3), STATUS_OK);
    deleting = begin(net);
    net->peers[0].sleeps_until = net->now + INSTANT_MS(4500);
    get.key = slice_text("a");
    reading = net_ask(net, 1, &get);
    net_run(net, 50);
    assert_int_not_equal(net->reply.ticket, reading);
    net_run(net, 4000);
    assert_true(net->reply.ticket == reading && net->reply.status == STATUS_MISSING);
    net_run(net, 10000);
    assert_int_equal(net->reply.ticket, deleting);
    assert_int_equal(net->reply.status, STATUS_CONFLICT);
    assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN);
    net_delete(net);
}

TEST(test_garbage_collection_breaks_only_an_abandoned_lock)
{
    struct net *net = strong_net(3);

    assert_int_equal(run(net, 0, "incr", 3), STATUS_OK);
    (void)begin(net);
    net_kill(net, 0);
    net_boot(net, 0);
    net_run(net, 3000);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 30000);
    assert_true(is_dropped(net, "a"));
    net_run(net, 60000);
    assert_false(is_dropped(net, "a"));
    net_delete(net);
}

/* Whatever the timing, both succeed well before a waiter would break a lock. */
TEST(test_a_deadlock_is_resolved_in_favour_of_the_deletion)
{
    struct net *net = strong_net(5);

    for (unsigned i = 0; i < 25; i++) {
        struct op op = each_of("incr", 4);
        ticket writing = net_ask(net, i % 5, &op);
        instant began = net->now;

        net_run(net, i / 10);
        assert_int_equal(run(net, (i + 1 + i / 5 % 4) % 5, "del", 4), STATUS_OK);
        wait_for(net, writing);
        assert_in_range(net->now - began, 0, INSTANT_MS(1000));
        for (unsigned k = 1; k < 4; k++)
            assert_int_equal(script_number(net, 0, key_name(k)),
                             script_number(net, 0, key_name(0)));
        net_run(net, 1500);
    }
    assert_true(counted(net, METRIC_TXNS_HELPED) > 0);
    net_delete(net);
}

static enum status enable_history(struct net *net)
{
    struct op history = {.kind = OP_SPACE_PUT,
                         .ns = slice_text(LOCKS),
                         .space = {.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG},
                                   .history_ms = 3600000,
                                   .has_history = true}};

    return net_do(net, 1, &history)->status;
}

/* With history, the replicas exchange each value. All of them at once would time out. */
TEST(test_a_deletion_adapts_to_the_bandwidth)
{
    static const uint8_t value[20000];
    struct net *net = strong_net(3);
    struct op put = strong_op(OP_PUT, NULL), del = each_of("del", KEY_COUNT);
    ticket deleting;

    assert_int_equal(enable_history(net), STATUS_OK);
    net_run(net, 5000);
    put.kv.body = slice_of(value, sizeof value);
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        put.key = slice_text(key_name(i));
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
    }
    net->bytes_per_ms = 200;
    deleting = net_ask(net, 0, &del);
    wait_for(net, deleting);
    assert_int_equal(net->reply.status, STATUS_OK);
    net_delete(net);
}

/* The coordinator stalls after its first keys, and the history begins before it locks the rest. */
TEST(test_the_past_never_shows_half_of_a_deletion)
{
    struct net *net = strong_net(3);
    struct op get = strong_op(OP_GET, NULL), del;
    unsigned found = 0, refused = 0;
    ticket deleting;

    assert_int_equal(run(net, 0, "incr", KEY_COUNT), STATUS_OK);
    del = each_of("del", KEY_COUNT);
    deleting = net_ask(net, 0, &del);
    net->peers[0].sleeps_until = net->now + INSTANT_MS(1800);
    assert_int_equal(enable_history(net), STATUS_OK);
    net_run(net, 2);
    get.at = op_time_of(net->peers[1].node->wall_ms);
    assert_true(net->now < net->peers[0].sleeps_until);
    wait_for(net, deleting);
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        get.key = slice_text(key_name(i));
        found += net_do(net, 1, &get)->status == STATUS_OK;
        refused += net->reply.status == STATUS_NO_HISTORY;
    }
    assert_true(found > 0 && refused > 0 && found + refused == KEY_COUNT);
    net_delete(net);
}
