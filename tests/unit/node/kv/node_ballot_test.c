/* node_ballot_test.c: conditional writes of eventual keys are atomic. */
#include "net.h"

/* A write with If-Match, or with If-None-Match: * if `etag` is 0. NULL deletes. */
static struct op swap(const char *body, uint64_t etag)
{
    struct op op = net_op(body ? OP_PUT : OP_DELETE, "k", body);

    op.condition = etag ? CONDITION_MATCH : CONDITION_ABSENT;
    op.etags[0] = etag;
    op.etag_count = etag != 0;
    return op;
}

static void cut(struct net *net, unsigned a, unsigned b, bool is_cut)
{
    net->cut[a][b] = net->cut[b][a] = is_cut;
}

static void isolate(struct net *net, unsigned peer, bool is_cut)
{
    cut(net, peer, (peer + 1) % 3, is_cut);
    cut(net, peer, (peer + 2) % 3, is_cut);
}

static unsigned sequencer(struct net *net)
{
    struct node *node = net->peers[0].node;
    struct op op = net_op(OP_GET, "k", NULL);
    uint64_t first = place_owners(node->place, node_partition_of(node, op.ns, op.key)).peers[0].id8;
    unsigned peer = 0;

    while (net->peers[peer].node->self != first)
        peer++;
    return peer;
}

/* Repeats a request while it times out, or the peers are not ready. */
static const struct net_reply *insist(struct net *net, unsigned peer, const struct op *op)
{
    for (unsigned i = 0; i < 20; i++) {
        enum status status = net_do(net, peer, op)->status;

        if (status != STATUS_DEADLINE && status != STATUS_UNREACHABLE && status != STATUS_NOT_READY)
            break;
        net_run(net, 500);
    }
    return &net->reply;
}

static void assert_only_value(struct net *net, const char *body)
{
    struct op read = net_op(OP_GET, "k", NULL);

    read.consistency = CONSISTENCY_ALL;
    assert_int_equal(insist(net, 0, &read)->status, STATUS_OK);
    assert_int_equal(net->reply.values, 1);
    assert_string_equal(net->reply.bodies[0], body);
}

/* Two of the peers hold no replica. Weaker levels are raised to a quorum. */
TEST(test_a_race_has_one_winner_at_every_level)
{
    struct net *net = net_formed(5, 3);
    uint64_t etag = 0;

    for (unsigned race = 0; race < 72; race++) {
        bool deletes = race % 3 == 2;
        char body[2] = "";
        unsigned winners = 0;

        for (unsigned i = 0; i < 5; i++) {
            char own[2] = {(char)('0' + i)};
            struct op op = swap(deletes ? NULL : own, etag);

            op.consistency = race % 2 ? CONSISTENCY_ONE : CONSISTENCY_DEFAULT;
            op.sloppy = race % 5 ? SLOPPY_DEFAULT : SLOPPY_YES;
            net->peers[i].status = STATUS_INCOMPLETE;
            (void)net_ask(net, i, &op);
        }
        net_run(net, 200);
        for (unsigned i = 0; i < 5; i++) {
            if (net->peers[i].status == STATUS_PRECONDITION)
                continue;
            assert_int_equal(net->peers[i].status, STATUS_OK);
            body[0] = (char)('0' + i);
            winners++;
        }
        assert_int_equal(winners, 1);
        assert_int_equal(net_value(net, 0, "k")->status, deletes ? STATUS_MISSING : STATUS_OK);
        etag = deletes ? 0 : net->reply.etag;
        if (!deletes)
            assert_string_equal(net->reply.bodies[0], body);
    }
    net_delete(net);
}

TEST(test_the_minority_takes_only_unconditional_writes)
{
    struct net *net = net_formed(3, 3);
    struct op op = swap("v", 0);

    isolate(net, 0, true);
    net_run(net, 10000);
    op.consistency = CONSISTENCY_ONE;
    assert_int_not_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    op.condition = 0;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}

/* The first write is interrupted after each millisecond in turn. Its sequencer is cut off, sleeps
 * or dies, and in one case the others restart. Wherever it got, it never shows beside a winner. */
TEST(test_an_interrupted_write_loses_to_its_successor)
{
    unsigned second_wins = 0;

    for (unsigned run = 0; run < 4 * 12; run++) {
        struct net *net = net_formed(3, 3);
        unsigned first = sequencer(net), other = (first + 1) % 3, how = run % 4;
        uint64_t etag = net_put(net, 0, "k", "old")->etag;
        struct op a = swap("a", etag), b = swap("b", etag);
        bool has_b_won;

        net->kept = (struct net_reply){.status = STATUS_INCOMPLETE};
        a.timeout_ms = 30000;
        net->kept.ticket = net_ask(net, first, &a);
        net_run(net, run / 4);
        if (how == 0)
            net->peers[first].sleeps_until = net->now + INSTANT_S(8);
        else if (how == 1)
            net_kill(net, first);
        else
            isolate(net, first, true);
        for (unsigned i = 0; how == 3 && i < 2; i++) {
            net_kill(net, (other + i) % 3);
            net_boot(net, (other + i) % 3);
        }
        has_b_won = insist(net, other, &b)->status == STATUS_OK;
        assert_true(has_b_won || net->reply.status == STATUS_PRECONDITION);
        isolate(net, first, false);
        if (how == 1)
            net_boot(net, first);
        net_run(net, 10000);
        assert_false(has_b_won && net->kept.status == STATUS_OK);
        assert_only_value(net, has_b_won ? "b" : "a");
        second_wins += has_b_won;
        net_delete(net);
    }
    assert_in_range(second_wins, 1, 4 * 12 - 1);
}

/* The entry peer loses the sequencer after each millisecond in turn, while a third peer takes the
 * value away. A failover would find the key absent again, and create it a second time. */
TEST(test_a_create_takes_effect_once)
{
    unsigned taken = 0;

    for (unsigned ms = 0; ms < 30; ms++) {
        struct net *net = net_formed(3, 3);
        unsigned first = sequencer(net), entry = (first + 1) % 3, other = (first + 2) % 3;
        struct op create = swap("job", 0);

        net->is_silent = true;
        (void)net_ask(net, entry, &create);
        net_run(net, ms);
        cut(net, entry, first, true);
        net_run(net, 50);
        if (net_value(net, other, "k")->status == STATUS_OK) {
            struct op take = swap(NULL, net->reply.etag);

            assert_int_equal(net_do(net, other, &take)->status, STATUS_OK);
            net_run(net, 10000);
            assert_int_equal(net_value(net, other, "k")->status, STATUS_MISSING);
            taken++;
        }
        net_delete(net);
    }
    assert_true(taken > 0);
}

TEST(test_a_promise_outlasts_a_restart)
{
    struct net *net = net_formed(3, 3);
    struct op op = swap("v", 0);
    unsigned first = sequencer(net);
    struct node_task task = {.op = op};
    uint64_t promised;

    assert_int_equal(net_do(net, first, &op)->status, STATUS_OK);
    node_task_hash(net->peers[first].node, &task);
    promised = node_promise_of(net->peers[first].node, &task);
    assert_int_equal(crdt_etag(CRDT_BALLOT_ACTOR, promised), net->reply.etag);
    net_kill(net, first);
    net_boot(net, first);
    net_run(net, 100);
    assert_int_equal(node_promise_of(net->peers[first].node, &task), promised);
    net_delete(net);
}

/* A retry succeeds or stays undecided. It never reports that its own value made it fail. */
TEST(test_a_retry_is_not_refused_because_of_its_first_attempt)
{
    unsigned successes = 0;

    for (unsigned ms = 0; ms < 30; ms++) {
        struct net *net = net_formed(3, 3);
        unsigned first = sequencer(net);
        struct op op = swap("v", 0);

        op.idempotency = slice_text("once");
        (void)net_ask(net, first, &op);
        net_run(net, ms);
        net_kill(net, first);
        if (insist(net, (first + 1) % 3, &op)->status == STATUS_OK)
            successes++;
        else
            assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN);
        net_boot(net, first);
        assert_only_value(net, "v");
        net_delete(net);
    }
    assert_in_range(successes, 24, 30);
}

TEST(test_unconditional_writes_do_not_starve_a_condition_that_stays_true)
{
    struct net *net = net_formed(3, 3);
    struct op plain = net_op(OP_PUT, "k", "plain"), op = net_op(OP_PUT, "k", "if it exists");

    (void)net_do(net, 0, &plain);
    op.condition = CONDITION_EXISTS;
    net->kept = (struct net_reply){.status = STATUS_INCOMPLETE};
    net->kept.ticket = net_ask(net, 1, &op);
    for (unsigned ms = 0; ms < 3000 && net->kept.status == STATUS_INCOMPLETE; ms++) {
        (void)net_ask(net, sequencer(net), &plain);
        net_run(net, 1);
    }
    assert_int_equal(net->kept.status, STATUS_OK);
    net_delete(net);
}
