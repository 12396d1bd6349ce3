/* node_txn_rerun_test.c: scripts that fail validation run again while their keys stay locked. */
#include <ctype.h>

#include "paxos/script_net.h"

/* The client has gone when its script should run once more: the keys are free again soon. */
TEST(test_a_client_that_is_gone_keeps_no_key)
{
    struct net *net = strong_net(3);
    uint64_t revisions[2];
    struct op op;

    script_move(net, 1);
    (void)script_ask(net, 1, 0, &revisions[0]);
    (void)script_ask(net, 1, 1, &revisions[1]);
    script_move(net, 2);
    op = script_end(revisions);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.bodies[0][0], 0);
    net_run(net, 200);
    assert_int_equal(script_number(net, 0, "a"), -2);
    assert_int_equal(script_move(net, 0), 1);
    net_delete(net);
}

/* So are those that a peer had which died. */
TEST(test_a_dead_peer_keeps_no_key)
{
    struct net *net = strong_net(5);

    for (unsigned ms = 0; ms < 12; ms += 2) {
        uint64_t revisions[2];
        int64_t before = script_number(net, 1, "b"), after;
        struct op op;

        (void)script_ask(net, 0, 0, &revisions[0]);
        (void)script_ask(net, 0, 1, &revisions[1]);
        op = script_end(revisions);
        (void)net_ask(net, 0, &op);
        net_run(net, ms);
        net_kill(net, 0);
        script_move(net, 1);
        after = script_number(net, 2, "b");
        assert_in_range(after, before + 1, before + 2);
        assert_int_equal(script_number(net, 2, "a"), -after);
        net_boot(net, 0);
        net_run(net, 8000);
    }
    net_delete(net);
}

/* The part of a script for one key: an upper-case letter appends `mark`, a lower-case one reads. */
static void put_part(struct writer *out, char letter, const char *mark, uint64_t revision)
{
    const char key[] = {(char)tolower(letter), 0};
    const struct slice args[] = {slice_text(isupper(letter) ? "append" : "strlen"), slice_text(key),
                                 slice_text(mark)};
    struct buffer steps;

    buffer_init(&steps, 1000);
    if (revision)
        script_put_step(&steps, EDIT_IF_REVISION, revision);
    script_put_step(&steps, EDIT_CLOCK, 1000);
    if (!revision || isupper(letter))
        assert_true(redis_step_put(&steps, EDIT_CALL, false, args, isupper(letter) ? 3 : 2));
    if (!revision)
        script_put_step(&steps, EDIT_ROLLBACK, 0);
    script_put_part(out, key, &steps);
    buffer_close(&steps);
}

/* Runs a script at peer 1 and submits its end, without waiting for the result or running again. */
static ticket submit(struct net *net, const char *letters, const char *mark)
{
    uint64_t revisions[4];
    struct writer out;
    struct op op;

    for (unsigned i = 0; letters[i]; i++) {
        op = script_op(i == 0 ? SCRIPT_FIRST_QUERY : SCRIPT_QUERY);
        out = writer_over(script_room, sizeof(script_room));
        put_part(&out, letters[i], mark, 0);
        op.kv.body = writer_done(&out);
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        revisions[i] = net->reply.revision;
    }
    op = script_op(SCRIPT_COMMIT);
    out = writer_over(script_room, sizeof(script_room));
    for (unsigned i = 0; letters[i]; i++)
        put_part(&out, letters[i], mark, revisions[i]);
    op.kv.body = writer_done(&out);
    return net_ask(net, 1, &op);
}

static const char *text_of(struct net *net, enum op_kind kind, const char *key, const char *body)
{
    struct op op = net_op(kind, key, body);

    op.ns = slice_text(LOCKS);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    return net->reply.bodies[0];
}

/* Peer 1 has working copies of a, b and c, which all hold "0". */
static struct net *warm_net(void)
{
    struct net *net = strong_net(3);

    (void)submit(net, "ABC", "0");
    net_run(net, 1000);
    return net;
}

/* Leaves a transaction of peer 1 holding the key, which holds "x", for a script to run again. */
static void hold(struct net *net, const char *key, const char *letter)
{
    ticket stale;

    (void)text_of(net, OP_PUT, key, "x");
    stale = submit(net, letter, "-");
    while (net->reply.ticket != stale)
        net_run(net, 1);
    assert_int_equal(net->reply.bodies[0][0], 0);
}

TEST(test_a_script_on_keys_of_two_held_transactions_keeps_its_place)
{
    struct net *net = warm_net();

    hold(net, "a", "A");
    hold(net, "b", "B");
    (void)submit(net, "AB", "1");
    (void)submit(net, "B", "2");
    net_run(net, 1000);
    assert_string_equal(text_of(net, OP_GET, "a", NULL), "x1");
    assert_string_equal(text_of(net, OP_GET, "b", NULL), "x12");
    net_delete(net);
}

/* Script 2 reads b and waits for the transaction of script 1. Script 3 changes b and commits. */
TEST(test_a_waiting_script_is_not_committed_after_what_it_read_has_changed)
{
    struct net *net = warm_net();

    hold(net, "a", "A");
    (void)submit(net, "C", "1");
    (void)submit(net, "bC", "2");
    (void)submit(net, "AB", "3");
    net_run(net, 1000);
    assert_string_equal(text_of(net, OP_GET, "b", NULL), "03");
    assert_string_equal(text_of(net, OP_GET, "c", NULL), "01");
    (void)submit(net, "bC", "2");
    net_run(net, 1000);
    assert_string_equal(text_of(net, OP_GET, "c", NULL), "012");
    net_delete(net);
}

/* Returns for how many milliseconds peer 1 holds the locks for a script that never runs again. */
static uint64_t held_ms(struct net *net)
{
    uint64_t revisions[2];
    struct op op;
    instant begun;

    (void)script_ask(net, 1, 0, &revisions[0]);
    (void)script_ask(net, 1, 1, &revisions[1]);
    script_move(net, 2);
    op = script_end(revisions);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.bodies[0][0], 0);
    begun = net->now;
    (void)script_number(net, 0, "a");
    return (net->now - begun) / 1000;
}

TEST(test_late_scripts_get_more_time)
{
    struct net *net = strong_net(3);

    script_move(net, 1);
    for (unsigned i = 0; i < 6; i++) {
        uint64_t limit = 50u << (i < 4 ? i : 4);

        assert_in_range(held_ms(net), limit - 20, limit + 100);
    }
    net_run(net, 11000);
    assert_in_range(held_ms(net), 30, 150);
    net_delete(net);
}
