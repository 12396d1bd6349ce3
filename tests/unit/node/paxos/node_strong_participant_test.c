/* node_strong_participant_test.c: which requests wait for a locked key, and what happens to its
 * lock. */
#include "gc_net.h"
#include "paxos/node_strong.h"
#include "strong_net.h"
#include "table.h"
#include "txn.h"

static uint8_t room[2048], told[64];
/* Nobody gives them up: they have not begun yet. */
static const struct dot FIRST = {7, (NET_WALL_MS + 60000) << 16},
                        SECOND = {8, (NET_WALL_MS + 60001) << 16};

static struct slice set_to(const char *text)
{
    static uint8_t steps[128];
    struct edit_step step[2] = {{.kind = EDIT_GET}, {.kind = EDIT_SET, .text = slice_text(text)}};
    struct writer out = writer_over(steps, sizeof(steps));

    edit_put(&out, &step[0]);
    edit_put(&out, &step[1]);
    return writer_done(&out);
}

static struct op asks(enum txn_step step, const struct dot *name, struct slice then)
{
    struct op op = strong_op(OP_UPDATE, NULL);
    struct txn_message ask = {.step = step, .name = *name, .is_then = true, .type = UPDATE_EDIT};
    struct writer out = writer_over(room, sizeof(room));

    ask.then = then;
    txn_message_put(&out, &ask);
    op.kv.update = UPDATE_TXN;
    op.kv.returns_value = true;
    op.kv.body = writer_done(&out);
    return op;
}

/* What the key says first. */
static int ask(struct net *net, unsigned peer, enum txn_step step, const struct dot *name)
{
    struct op op = asks(step, name, set_to("new"));

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    memcpy(told, net->reply.bodies[0], sizeof(told));
    return told[0];
}

static bool is_answered(const struct net *net, ticket asked)
{
    return net->answered[asked % NET_ANSWERS] > 0;
}

TEST(test_nobody_else_reads_or_changes_a_key_that_is_had)
{
    struct net *net = strong_net(5);
    struct op get = strong_op(OP_GET, NULL), put = strong_op(OP_PUT, "other");
    struct op take, done;
    ticket asked;

    assert_int_equal(strong_do(net, 0, OP_PUT, "old")->status, STATUS_OK);
    assert_int_equal(ask(net, 1, TXN_TRY_LOCK, &FIRST), TXN_LOCKED);
    assert_int_equal(told[1], 1); /* nothing was tested */
    assert_int_equal(ask(net, 2, TXN_TRY_LOCK, &SECOND), TXN_BUSY);
    asked = net_ask(net, 0, &get);
    assert_int_equal(net_ask(net, 3, &put), asked + 1);
    take = asks(TXN_LOCK, &SECOND, set_to("late"));
    assert_int_equal(net_ask(net, 4, &take), asked + 2);
    net_run(net, 30);
    for (ticket i = asked; i < asked + 3; i++)
        assert_false(is_answered(net, i));
    done = asks(TXN_APPLY, &FIRST, set_to("new"));
    (void)net_ask(net, 2, &done);
    net_run(net, 100);
    assert_true(is_answered(net, asked + 2)); /* the next one has it */
    done = asks(TXN_UNLOCK, &SECOND, SLICE_NONE);
    (void)net_ask(net, 2, &done);
    net_run(net, 100);
    assert_true(is_answered(net, asked) && is_answered(net, asked + 1));
    assert_int_equal(ask(net, 0, TXN_APPLY, &FIRST), TXN_FINISHED); /* it is done once */
    assert_string_equal(strong_do(net, 1, OP_GET, NULL)->bodies[0], "other");
    net_delete(net);
}

/* Every round of a waiting read takes a higher ballot, and so can defeat the round that unlocks. */
TEST(test_a_waiting_read_rarely_takes_a_ballot)
{
    struct net *net = strong_net(4);
    struct op get = strong_op(OP_GET, NULL), unlock;
    struct dot name = FIRST;
    unsigned ballots = 0, owner = 0;
    ticket reading = 0;

    assert_int_equal(strong_do(net, 0, OP_PUT, "old")->status, STATUS_OK);
    net_run(net, 20);
    for (unsigned peer = 0; peer < 4; peer++) {
        if (strong_version(net, peer) > 0)
            owner = peer;
        else
            name.actor = net->peers[peer].node->actor; /* the coordinator is alive */
    }
    assert_int_equal(ask(net, 0, TXN_TRY_LOCK, &name), TXN_LOCKED);
    for (unsigned peer = 0; peer < 4; peer++)
        reading = net_ask(net, peer, &get);
    net_run(net, 100);
    for (unsigned check = 0; check < 16; check++) {
        uint64_t promised = crdt_order_promised(strong_row(net, owner));

        net_run(net, 50);
        ballots += crdt_order_promised(strong_row(net, owner)) != promised;
    }
    assert_in_range(ballots, 0, 4);
    assert_false(is_answered(net, reading));
    unlock = asks(TXN_UNLOCK, &name, SLICE_NONE);
    (void)net_ask(net, 0, &unlock);
    net_run(net, 100);
    assert_true(is_answered(net, reading));
    net_delete(net);
}

/* The read began under another lock, so it would pass an ordinary lock that follows. */
TEST(test_a_read_waits_for_a_lock_that_has_deleted_the_value)
{
    struct net *net = strong_net(3);
    struct op get = strong_op(OP_GET, NULL), op = asks(TXN_LOCK, &SECOND, SLICE_NONE);
    uint8_t steps[2 * EDIT_STEP_SIZE];
    struct writer out = writer_over(steps, sizeof(steps));
    struct txn_message drop = {.step = TXN_LOCK, .name = SECOND, .type = UPDATE_EDIT};
    ticket reading;

    edit_put(&out, &(struct edit_step){.kind = EDIT_DELETE});
    edit_put(&out, &(struct edit_step){.kind = EDIT_ROLLBACK});
    drop.then = slice_of(steps, EDIT_STEP_SIZE);
    drop.other = slice_of(steps + EDIT_STEP_SIZE, EDIT_STEP_SIZE);
    assert_int_equal(strong_do(net, 0, OP_PUT, "old")->status, STATUS_OK);
    assert_int_equal(ask(net, 0, TXN_TRY_LOCK, &FIRST), TXN_LOCKED);
    out = writer_over(room, sizeof(room));
    txn_message_put(&out, &drop);
    op.kv.body = writer_done(&out);
    (void)net_ask(net, 0, &op);
    net_run(net, 10);
    reading = net_ask(net, 0, &get);
    net_run(net, 10);
    op = asks(TXN_UNLOCK, &FIRST, SLICE_NONE);
    (void)net_ask(net, 0, &op);
    net_run(net, 60);
    assert_true(is_answered(net, reading - 1) && crdt_object_is_dead(strong_row(net, 0), 0));
    op = asks(TXN_APPLY, &SECOND, drop.then);
    (void)net_ask(net, 0, &op);
    net_run(net, 100);
    assert_true(net->reply.ticket == reading && net->reply.status == STATUS_MISSING);
    net_delete(net);
}

TEST(test_who_lets_a_key_go_changes_nothing_that_clients_see)
{
    struct net *net = strong_net(3);
    uint64_t etag = strong_do(net, 0, OP_PUT, "old")->etag;

    assert_int_equal(ask(net, 1, TXN_TRY_LOCK, &FIRST), TXN_LOCKED);
    assert_int_equal(ask(net, 2, TXN_UNLOCK, &FIRST), TXN_FINISHED);
    assert_int_equal(strong_do(net, 2, OP_GET, NULL)->etag, etag);
    net_delete(net);
}

/* Whoever comes first decides, and that stays so when the record is gone. */
TEST(test_a_record_is_decided_once)
{
    struct net *net = strong_net(3);

    assert_int_equal(ask(net, 0, TXN_ABORT, &FIRST), TXN_FINISHED);
    assert_int_equal(ask(net, 1, TXN_COMMIT, &FIRST), TXN_FINISHED);
    assert_int_equal(ask(net, 2, TXN_COMMIT, &SECOND), TXN_COMMITTED);
    assert_int_equal(ask(net, 0, TXN_ABORT, &SECOND), TXN_COMMITTED);
    assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
    assert_int_equal(ask(net, 1, TXN_COMMIT, &SECOND), TXN_FINISHED);
    net_delete(net);
}

/* A table's tests decide for it, and either side may be what is done. */
TEST(test_a_table_has_two_sides)
{
    struct net *net = strong_net(3);
    struct table_condition test = {.range = {slice_text("a"), SLICE_NONE}, .field = TABLE_VERSION};
    struct table_op act = {.kind = TABLE_PUT, .range = {slice_text("a"), SLICE_NONE}};
    struct txn_message side = {.name = FIRST, .type = TYPE_TABLE};
    uint8_t request[512];
    struct table_builder asked;

    table_build_begin(&asked, request, sizeof(request));
    test.relation = TABLE_GREATER; /* it is there */
    table_build_if(&asked, &test);
    table_build_then(&asked);
    table_build_else(&asked);
    table_build_op(&asked, &act);
    side.then = table_build_end(&asked);
    for (side.step = TXN_TRY_LOCK; side.step <= TXN_APPLY; side.step += TXN_APPLY - TXN_TRY_LOCK) {
        struct op op = asks(TXN_TRY_LOCK, &FIRST, SLICE_NONE);
        struct writer out = writer_over(room, sizeof(room));

        txn_message_put(&out, &side);
        op.kv.body = writer_done(&out);
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.bodies[0][0],
                         side.step == TXN_TRY_LOCK ? TXN_LOCKED : TXN_APPLIED);
        assert_int_equal(net->reply.bodies[0][1], side.step == TXN_TRY_LOCK ? 0 : TABLE_THEN);
    }
    assert_int_equal(strong_do(net, 1, OP_GET, NULL)->status, STATUS_OK);
    net_delete(net);
}

/* The maker died, and nobody asks for the key any more: who collects does. */
TEST(test_a_deleted_key_that_a_dead_peer_had_is_collected)
{
    const struct dot dead = {7, (NET_WALL_MS + 6000) << 16}; /* just begun */
    struct net *net = strong_net(3);

    assert_int_equal(strong_do(net, 0, OP_PUT, "old")->status, STATUS_OK);
    assert_int_equal(strong_do(net, 1, OP_DELETE, NULL)->status, STATUS_OK);
    assert_int_equal(ask(net, 1, TXN_TRY_LOCK, &dead), TXN_LOCKED);
    net_run(net, 3000);
    assert_true(gc_left(net, 0) > 0);
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 30000);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(gc_left(net, i), 0);
    net_delete(net);
}

/* Collects all tombstones. */
static void collect(struct net *net)
{
    for (unsigned i = 0; i < net->count; i++)
        gc_on(net, i);
    net_run(net, 20000);
    for (unsigned i = 0; i < net->count; i++)
        assert_int_equal(gc_left(net, i), 0);
}

/* The requests get their ids before the GC round, and reach the key after it. */
TEST(test_garbage_collection_outdates_only_ids_up_to_those_it_drops)
{
    struct net *net = strong_net(3);
    struct dot early = {7, node_stamp(net->peers[0].node)}, late = {7, 0};
    struct op retry = strong_op(OP_PUT, "new");

    assert_int_equal(strong_do(net, 0, OP_PUT, "old")->status, STATUS_OK);
    assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
    net_run(net, 1000);
    late.stamp = node_stamp(net->peers[0].node);
    collect(net);
    retry.kv.is_again = true;
    retry.kv.once = early;
    assert_int_equal(net_do(net, 0, &retry)->outcome, OUTCOME_UNKNOWN);
    retry.kv.once = late;
    assert_int_equal(net_do(net, 0, &retry)->status, STATUS_OK);
    net_delete(net);
}

/* Each replica in turn has promised a ballot of which the others know nothing. */
TEST(test_all_replicas_remember_the_newest_row_that_any_has_dropped)
{
    for (unsigned peer = 0; peer < 3; peer++) {
        struct net *net = strong_net(3);
        struct node *node = net->peers[peer].node;
        struct message_prepare prepare = {
            .layout = node_layout(node), .ns = slice_text(LOCKS), .key = slice_text("k")};
        uint32_t partition = node_partition_of(node, prepare.ns, prepare.key);

        assert_int_equal(strong_do(net, 0, OP_PUT, "old")->status, STATUS_OK);
        assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
        net_run(net, 100);
        prepare.ballot = crdt_stamp_of(crdt_stamp_ms(node_stamp(node)) + 50);
        node->fx = &net->fx;
        node_strong_prepare(node, gc_id(net, (peer + 1) % 3), &(struct frame){0}, &prepare);
        gc_flush(net, peer);
        collect(net);
        for (unsigned i = 0; i < 3; i++)
            assert_true(sync_ballot(net->peers[i].node->sync, partition)->stamp >= prepare.ballot);
        net_delete(net);
    }
}
