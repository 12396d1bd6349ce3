/* node_attempt_test.c: the retry of an eventual write that has failed undoes no later write. */
#include "gc_net.h"

static struct op keyed(enum op_kind kind)
{
    struct op op = net_op(kind, "k", kind == OP_PUT ? "first" : NULL);

    op.idempotency = slice_text("key-1");
    op.timeout_ms = 1000;
    return op;
}

/* Returns a cluster in which `op` has failed, although two replicas have stored it. */
static struct net *stored_partly(struct op *op)
{
    struct net *net = net_formed(3, 3);
    struct op first;

    assert_int_equal(net_put(net, 0, "k", "old")->status, STATUS_OK);
    op->consistency = CONSISTENCY_ALL;
    /* Without a context, or with a condition, a DELETE would already fail in its read. */
    first = *op;
    first.condition = 0;
    first.kv.context = slice_of(net->reply.context, net->reply.context_size);
    net->peers[2].sleeps_until = net->now + INSTANT_MS(1500);
    assert_int_equal(net_do(net, 0, &first)->outcome, OUTCOME_PARTIAL);
    return net;
}

static void collect(struct net *net)
{
    for (unsigned i = 0; i < 3; i++)
        gc_on(net, i);
    net_run(net, 20000);
}

static void assert_holds(struct net *net, const char *value)
{
    assert_int_equal(net_value(net, 2, "k")->status, STATUS_OK);
    assert_int_equal(net->reply.values, 1);
    assert_string_equal(net->reply.bodies[0], value);
}

TEST(test_a_retry_keeps_a_later_write)
{
    for (unsigned run = 0; run < 2 * 3; run++) {
        struct op op = keyed(run % 2 ? OP_PUT : OP_DELETE);
        struct net *net = stored_partly(&op);

        assert_int_equal(net_put(net, 1, "k", "later")->status, STATUS_OK);
        net_run(net, 1000);
        assert_int_equal(net_do(net, run / 2, &op)->status, STATUS_OK);
        assert_holds(net, "later");
        net_delete(net);
    }
}

TEST(test_a_retry_succeeds_only_when_enough_replicas_have_the_write)
{
    struct op op = keyed(OP_PUT);
    struct net *net = stored_partly(&op);

    net->peers[2].sleeps_until = net->now + INSTANT_MS(1500);
    assert_int_not_equal(net_do(net, 1, &op)->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_holds(net, "first");
    net_delete(net);
}

TEST(test_a_retry_does_not_bring_back_a_collected_key)
{
    struct op op = keyed(OP_PUT), removal = net_op(OP_DELETE, "k", NULL);
    struct net *net = stored_partly(&op);

    assert_int_equal(net_do(net, 1, &removal)->status, STATUS_OK);
    collect(net);
    assert_int_equal(net_do(net, 1, &op)->outcome, OUTCOME_UNKNOWN);
    assert_int_equal(net_value(net, 2, "k")->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_the_retry_of_a_collected_delete_keeps_a_new_value)
{
    struct op op = keyed(OP_DELETE);
    struct net *net = stored_partly(&op);

    collect(net);
    assert_int_equal(net_put(net, 1, "k", "later")->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &op)->outcome, OUTCOME_UNKNOWN);
    assert_holds(net, "later");
    net_delete(net);
}

/* The coordinator is killed at each step in turn. */
TEST(test_a_retry_after_a_crash_keeps_a_later_write)
{
    for (unsigned run = 0; run < 2 * 16; run++) {
        struct net *net = net_formed(3, 3);
        struct op op = keyed(OP_PUT);
        bool is_replaced;

        (void)net_ask(net, 0, &op);
        net_run(net, run / 2);
        net_kill(net, 0);
        net_boot(net, 0);
        net_run(net, 20000);
        is_replaced = run % 2 && net_value(net, 1, "k")->status == STATUS_OK;
        if (is_replaced)
            assert_int_equal(net_put(net, 1, "k", "later")->status, STATUS_OK);
        if (net_do(net, 2, &op)->status != STATUS_OK)
            assert_true(is_replaced && net->reply.outcome == OUTCOME_UNKNOWN);
        assert_holds(net, is_replaced ? "later" : "first");
        net_delete(net);
    }
}

TEST(test_a_retry_after_a_crash_does_not_bring_back_a_collected_key)
{
    unsigned deleted = 0;

    for (unsigned ms = 0; ms < 16; ms++) {
        struct net *net = net_formed(3, 3);
        struct op op = keyed(OP_PUT), removal = net_op(OP_DELETE, "k", NULL);

        (void)net_ask(net, 0, &op);
        net_run(net, ms);
        net_kill(net, 0);
        net_boot(net, 0);
        net_run(net, 5000);
        if (net_value(net, 1, "k")->status == STATUS_OK) {
            assert_int_equal(net_do(net, 1, &removal)->status, STATUS_OK);
            collect(net);
            (void)net_do(net, 2, &op);
            assert_int_equal(net_value(net, 1, "k")->status, STATUS_MISSING);
            deleted++;
        }
        net_delete(net);
    }
    assert_true(deleted > 0);
}

/* The third replica stalls at each step in turn. */
TEST(test_a_retry_does_not_bring_back_a_deleted_set)
{
    unsigned partial = 0;

    for (unsigned ms = 0; ms < 20; ms++) {
        struct net *net = net_formed(3, 3);
        struct op op = keyed(OP_UPDATE), removal = net_op(OP_DELETE, "k", NULL);

        op.key = slice_of("k\0\3m", 4);
        op.kv.update = UPDATE_ADD;
        op.consistency = CONSISTENCY_ALL;
        net->kept.ticket = net_ask(net, 0, &op);
        net_run(net, ms);
        net->peers[2].sleeps_until = net->now + INSTANT_MS(1500);
        net_run(net, 3000);
        if (net->kept.outcome == OUTCOME_PARTIAL &&
            net_do(net, 1, &(struct op){.kind = OP_GET, .ns = op.ns, .key = op.key})->status ==
                STATUS_OK) {
            removal.kv.is_emptied = true;
            assert_int_equal(net_do(net, 1, &removal)->status, STATUS_OK);
            assert_int_equal(net_do(net, 1, &op)->outcome, OUTCOME_UNKNOWN);
            assert_int_equal(net_value(net, 1, "k")->status, STATUS_MISSING);
            partial++;
        }
        net_delete(net);
    }
    assert_true(partial > 0);
}

TEST(test_a_delete_is_retried_after_a_crash)
{
    for (unsigned ms = 0; ms < 16; ms++) {
        struct net *net = net_formed(3, 3);
        struct op op = keyed(OP_DELETE);

        assert_int_equal(net_put(net, 1, "k", "old")->status, STATUS_OK);
        (void)net_ask(net, 0, &op);
        net_run(net, ms);
        net_kill(net, 0);
        net_boot(net, 0);
        net_run(net, 20000);
        assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
        assert_int_equal(net_value(net, 1, "k")->status, STATUS_MISSING);
        net_delete(net);
    }
}

TEST(test_another_request_is_not_taken_for_the_retry)
{
    struct op op = keyed(OP_PUT), other = op;
    struct net *net = stored_partly(&op);

    net_run(net, 1000);
    other.kv.body = slice_text("other");
    assert_int_equal(net_do(net, 1, &other)->status, STATUS_MISMATCH);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_holds(net, "first");
    net_delete(net);
}

/* An old context leaves the same siblings as a coordinator that has missed a value. */
TEST(test_a_retry_replaces_what_its_first_attempt_has_missed)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT), first = op;
    uint8_t context[CONTEXT_SIZE_MAX];

    assert_int_equal(net_put(net, 0, "k", "older")->status, STATUS_OK);
    memcpy(context, net->reply.context, net->reply.context_size);
    first.kv.context = slice_of(context, net->reply.context_size);
    first.consistency = CONSISTENCY_ALL;
    assert_int_equal(net_put(net, 1, "k", "missed")->status, STATUS_OK);
    net->peers[2].sleeps_until = net->now + INSTANT_MS(1500);
    assert_int_equal(net_do(net, 0, &first)->outcome, OUTCOME_PARTIAL);
    net_run(net, 1000);
    assert_int_equal(net_value(net, 2, "k")->values, 2);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_holds(net, "first");
    net_delete(net);
}

/* The coordinator is paused past its timeout at each step in turn. */
TEST(test_a_write_is_retried_after_a_pause_of_its_coordinator)
{
    for (unsigned ms = 0; ms < 16; ms++) {
        struct net *net = net_formed(3, 3);
        struct op op = keyed(OP_PUT);

        net_fill(net, 3, 3);
        (void)net_ask(net, 0, &op);
        net_run(net, ms);
        net->peers[0].sleeps_until = net->now + INSTANT_S(3);
        net_run(net, 20000);
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        assert_holds(net, "first");
        net_delete(net);
    }
}

/* Another peer stalls at each step in turn, for longer than one attempt of a forwarded write. */
TEST(test_an_increment_survives_a_stalled_coordinator)
{
    for (unsigned run = 0; run < 3 * 30; run++) {
        struct net *net = net_formed(3, 3);
        struct op op = keyed(OP_UPDATE);

        op.kv.update = UPDATE_COUNTER;
        op.kv.body = slice_of("\0\0\0\0\0\0\0\1", 8);
        op.kv.returns_value = true;
        (void)net_ask(net, run % 3, &op);
        net_run(net, run / 3);
        net->peers[(run + 1) % 3].sleeps_until = net->now + INSTANT_MS(500);
        net_run(net, 1500);
        assert_int_equal(net_do(net, run % 3, &op)->status, STATUS_OK);
        assert_int_equal(net_value(net, 0, "k")->number, 1);
        net_delete(net);
    }
}
