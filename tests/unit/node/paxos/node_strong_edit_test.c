/* node_strong_edit_test.c: steps through all peers at once, repeated ones, and where they are
 * refused. */
#include "gc_net.h"
#include "redis.h"
#include "runtime/node_value.h"
#include "kv/node_request.h"
#include "script_net.h"
#include "table.h"

static uint8_t steps[256];

/* One command about the key. */
static struct op edit_op(const char *name, const char *argument)
{
    const struct slice args[] = {slice_text(name), slice_text("k"), slice_text(argument)};
    struct op op = strong_op(OP_UPDATE, NULL);
    uint8_t text[256];
    struct writer command = writer_over(text, sizeof(text)),
                  out = writer_over(steps, sizeof(steps));

    redis_call_put(&command, args, argument[0] ? 3 : 2);
    edit_put(&out, &(struct edit_step){.kind = EDIT_CALL, .text = writer_done(&command)});
    op.kv.update = UPDATE_EDIT;
    op.kv.body = writer_done(&out);
    op.kv.returns_value = true;
    return op;
}

static struct edit_answer answer_of(const struct net_reply *reply)
{
    struct reader in = reader_over(slice_of(reply->bodies[0], sizeof(reply->bodies[0])));

    assert_int_equal(reply->status, STATUS_OK);
    return edit_take_answer(&in);
}

static int64_t number_of(const struct net_reply *reply)
{
    struct edit_answer answer = answer_of(reply);

    assert_int_equal(answer.text.data[0], ':');
    return strtoll((const char *)answer.text.data + 1, NULL, 10);
}

TEST(test_all_peers_count)
{
    struct net *net = strong_net(5);
    struct op op = edit_op("incr", "");

    (void)strong_do(net, 0, OP_PUT, "5");
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(number_of(net_do(net, i % 5, &op)), 6 + i);
    assert_string_equal(strong_do(net, 3, OP_GET, NULL)->bodies[0], "25");
    net_delete(net);
}

TEST(test_who_repeats_gets_the_first_answer)
{
    struct net *net = strong_net(5);
    struct op op = edit_op("incrby", "100");

    op.kv.once = (struct dot){77, 1000};
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(number_of(net_do(net, i, &op)), 100);
    op.kv.once.stamp = 2000;
    assert_int_equal(number_of(net_do(net, 1, &op)), 200);
    net_delete(net);
}

/* The answer was too long to be kept, and went with who gave it. Nothing is added twice. */
TEST(test_a_lost_answer_is_unknown)
{
    static char text[CRDT_ANSWERS_MAX + 1];
    struct net *net = strong_net(3);
    struct op op;

    memset(text, 't', sizeof(text) - 1);
    (void)strong_do(net, 0, OP_PUT, text);
    op = edit_op("get", "");
    op.kv.once = (struct dot){77, 3000};
    op.kv.is_again = true; /* even after a failover, a read leaves no name behind */
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    op = edit_op("getset", "x");
    op.kv.once = (struct dot){77, 3000};
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_memory_equal(net->reply.bodies[0] + 5, "$2048\r\nttt", 10);
    for (unsigned peer = 0; peer < 3; peer++) { /* the proposer, and peers that forward */
        instant start = net->now;

        assert_int_equal(net_do(net, peer, &op)->outcome, OUTCOME_UNKNOWN);
        assert_true(net->now - start < INSTANT_MS(100)); /* a retry would not help */
    }
    assert_string_equal(strong_do(net, 2, OP_GET, NULL)->bodies[0], "x");
    net_delete(net);
}

TEST(test_where_it_is_refused)
{
    static const uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_UPDATE, NULL);

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, sizeof(one));
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    op = edit_op("incr", "");
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &op)->status, STATUS_TYPE);
        assert_int_equal(net->reply.types, 1u << TYPE_COUNTER);
    }
    op.ns = slice_text("default");
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_NO_ORDER);
    net_delete(net);
}

/* A job was gone when the owner that had taken it out of its list stood still. */
TEST(test_who_repeats_a_pop_gets_its_element)
{
    static char job[200];
    struct net *net = strong_net(3);
    struct op op;

    memset(job, 'j', sizeof(job) - 1);
    op = edit_op("rpush", job);
    assert_int_equal(number_of(net_do(net, 0, &op)), 1);
    op = edit_op("lpop", "");
    op.kv.once = (struct dot){77, 3000};
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(answer_of(net_do(net, i, &op)).text.size, sizeof(job) - 1 + 8);
    net_delete(net);
}

/* What WATCH does to a key without a row. */
TEST(test_a_held_tombstone_is_collected_late)
{
    struct net *net = strong_net(3);
    struct op op = edit_op("get", "");
    struct writer out = writer_over(steps, sizeof(steps));
    uint64_t revision;

    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    edit_put(&out, &(struct edit_step){.kind = EDIT_SET});
    edit_put(&out, &(struct edit_step){.kind = EDIT_DELETE, .flags = EDIT_TTL, .number = 20000});
    op.kv.body = writer_done(&out);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    net_run(net, 500);
    revision = crdt_order_revision(strong_row(net, 0));
    assert_true(revision > 1);
    net_run(net, 18000);
    assert_int_equal(strong_do(net, 2, OP_GET, "")->status, STATUS_MISSING);
    assert_int_equal(crdt_order_revision(strong_row(net, 0)), revision);
    net_run(net, 15000);
    assert_int_equal(strong_row(net, 0)->entry_count, 0);
    net_delete(net);
}

/* Reads do not change the version, so that cannot be their only seed. */
TEST(test_each_request_draws_anew)
{
    struct net *net = strong_net(3);
    unsigned seen = 0;
    struct op op;

    for (char member[] = "a"; member[0] <= 'd'; member[0]++) {
        op = edit_op("sadd", member);
        assert_int_equal(number_of(net_do(net, 0, &op)), 1);
    }
    op = edit_op("srandmember", "");
    for (unsigned i = 0; i < 60; i++)
        seen |= 1u << (answer_of(net_do(net, 0, &op)).text.data[4] - 'a');
    assert_int_equal(seen, 15);
    net_delete(net);
}

/* MGET relies on this to notice a key that was set and deleted between its two passes. */
TEST(test_a_tombstone_is_kept_after_the_clocks_step_back)
{
    struct net *net = strong_net(3);

    for (unsigned i = 0; i < 3; i++) {
        gc_on(net, i);
        net->wall_ahead_ms[i] = 120000;
    }
    net_run(net, 5000);
    assert_int_equal(strong_do(net, 0, OP_PUT, "v")->status, STATUS_OK);
    memset(net->wall_ahead_ms, 0, sizeof(net->wall_ahead_ms));
    net_run(net, 5000);
    assert_int_equal(strong_do(net, 0, OP_DELETE, NULL)->status, STATUS_OK);
    net_run(net, 1900);
    assert_true(crdt_order_revision(strong_row(net, 0)) > 1);
    net_run(net, 10000);
    assert_int_equal(strong_row(net, 0)->entry_count, 0);
    net_delete(net);
}

TEST(test_a_retry_of_a_failed_request_fails)
{
    struct net *net = strong_net(3);
    struct op op = edit_op("incr", "");
    struct writer out = writer_over(steps, sizeof(steps));

    (void)strong_do(net, 0, OP_PUT, "word");
    op.idempotency = slice_text("error");
    for (unsigned peer = 0; peer < 3; peer++) {
        assert_true(slice_has_prefix(answer_of(net_do(net, peer, &op)).text, slice_text("-ERR")));
        (void)strong_do(net, 0, OP_PUT, "1"); /* a new request would succeed now */
    }
    edit_put(&out, &(struct edit_step){.kind = EDIT_IF_TEXT, .text = slice_text("2")});
    edit_put(&out, &(struct edit_step){.kind = EDIT_DELETE});
    op.kv.body = writer_done(&out);
    op.idempotency = slice_text("condition");
    for (unsigned peer = 0; peer < 3; peer++) {
        assert_int_equal(answer_of(net_do(net, peer, &op)).kind, ANSWER_STOP);
        (void)strong_do(net, 0, OP_PUT, "2");
    }
    net_delete(net);
}

/* Returns the status that a client gets for a replayed outcome with this reply and context. */
static enum status replayed(struct net *net, enum update_kind update, struct slice reply,
                            const char *context)
{
    struct node_task task = {
        .op = {.kind = OP_UPDATE, .kv.update = update, .idempotency = slice_text("key")}};
    struct node_outcome outcome = {.context = slice_text(context)};
    enum status status;

    node_task_answer(&task, reply, 1);
    outcome.object = blob_slice(task.object);
    status = node_idempotency_closes(net->peers[0].node, &task, &outcome)->status;
    blob_drop(&task.object);
    return status;
}

TEST(test_a_success_that_an_older_peer_recorded_is_unknown)
{
    struct net *net = strong_net(3);
    struct op op = edit_op("incr", "");

    assert_int_equal(replayed(net, UPDATE_EDIT, SLICE_NONE, "older"), STATUS_DEADLINE);
    for (unsigned is_then = 0; is_then < 2; is_then++) {
        uint8_t buffer[TABLE_REPEATED_SIZE];
        struct writer out = writer_over(buffer, sizeof(buffer));

        table_reply_repeated(5, is_then, &out);
        assert_int_equal(replayed(net, UPDATE_TABLE, writer_done(&out), "older"),
                         is_then ? STATUS_OK : STATUS_DEADLINE);
    }
    op.idempotency = slice_text("key");
    for (unsigned peer = 0; peer < 3; peer++)
        assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    assert_string_equal(strong_do(net, 0, OP_GET, NULL)->bodies[0], "1");
    net_delete(net);
}

/* The retry reads the counter in an internal task, which has to wait for a Paxos round. */
TEST(test_a_retried_counter_update_returns_the_value)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_UPDATE, NULL);
    uint8_t one[8];

    bytes_store_u64(one, 1);
    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, sizeof(one));
    op.kv.returns_value = true;
    op.idempotency = slice_text("key");
    for (unsigned peer = 0; peer < 3; peer++) {
        assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.number, 1);
    }
    net_delete(net);
}
