/* node_idempotency_test.c: a write with an idempotency key takes effect once, whoever is asked,
 * however often; what cannot be decided is said to be so. */
#include "room.h"
#include "paxos/strong_net.h"

static struct op keyed(enum op_kind kind, const char *key, const char *body, const char *once)
{
    struct op op = net_op(kind, key, body);

    op.idempotency = slice_text(once);
    op.timeout_ms = 1000;
    return op;
}

TEST(test_a_retry_anywhere_gets_the_first_result)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT, "k", "v", "key-1");
    uint64_t etag;

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_true(net->reply.is_created);
    etag = net->reply.etag;
    assert_int_equal(net_put(net, 1, "k", "newer")->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        assert_true(net->reply.etag == etag);
        assert_true(net->reply.is_created);
        assert_true(net->reply.context_size > 0);
    }
    assert_string_equal(net_value(net, 2, "k")->bodies[0], "newer"); /* not overwritten */
    assert_int_equal(net->reply.values, 1);
    assert_int_equal(net->traces[TRACE_ONCE_REPLAYED], 3);
    net_delete(net);
}

TEST(test_another_body_is_refused)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT, "k", "v", "key-1"), other = keyed(OP_PUT, "k", "w", "key-1");
    struct op elsewhere = keyed(OP_PUT, "j", "w", "key-1");

    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &other)->status, STATUS_MISMATCH);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    assert_string_equal(net_value(net, 2, "k")->bodies[0], "v");
    assert_int_equal(net_do(net, 1, &elsewhere)->status, STATUS_OK); /* keys are per resource */
    other.kind = OP_DELETE;
    other.kv.body = SLICE_NONE;
    assert_int_equal(net_do(net, 1, &other)->status, STATUS_MISMATCH);
    net_delete(net);
}

TEST(test_a_delete_counts_once)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_DELETE, "k", NULL, "del");

    (void)net_put(net, 0, "k", "v");
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    (void)net_put(net, 1, "k", "again");
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_string_equal(net_value(net, 0, "k")->bodies[0], "again");
    net_delete(net);
}

/* Two peers are asked at the same moment, and both look before either has claimed. */
TEST(test_two_at_once_write_once)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT, "k", "v", "key-1");
    ticket first, second;
    uint64_t etag = 0;
    unsigned answers = 0;

    op.timeout_ms = 5000;
    first = net_ask(net, 0, &op);
    second = net_ask(net, 1, &op);
    for (unsigned ms = 0; ms < 5000 && answers < 2; ms++) {
        ticket before = net->reply.ticket;

        net_run(net, 1);
        if (net->reply.ticket == before ||
            (net->reply.ticket != first && net->reply.ticket != second))
            continue;
        answers++;
        assert_int_equal(net->reply.status, STATUS_OK);
        assert_true(etag == 0 || etag == net->reply.etag);
        etag = net->reply.etag;
    }
    assert_true(answers > 0);
    net_run(net, 2000);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_true(net->reply.etag == etag);
    assert_int_equal(net_value(net, 0, "k")->values, 1);
    assert_true(net->traces[TRACE_ONCE_CONTENDED] > 0);
    net_delete(net);
}

/* The coordinator is lost between its claim and its write: nobody may decide for it. */
TEST(test_a_lost_coordinator_leaves_it_undecided_until_it_restarts)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT, "k", "v", "key-1");
    uint32_t writes = net->peers[0].writes;

    (void)net_ask(net, 0, &op);
    for (unsigned ms = 0; ms < 1000 && net->peers[0].writes == writes; ms++)
        net_run(net, 1);
    net_run(net, 1); /* the claim has left */
    net_kill(net, 0);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_DEADLINE);
    assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN);
    net_boot(net, 0);
    net_run(net, 20000);
    op.timeout_ms = 5000;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK); /* it acts on its claim no more */
    assert_string_equal(net_value(net, 2, "k")->bodies[0], "v");
    net_delete(net);
}

/* The coordinator is killed at each step in turn, also between its write and the record. */
TEST(test_a_retried_create_is_not_refused_because_of_its_own_value)
{
    for (unsigned ms = 0; ms < 16; ms++) {
        struct net *net = net_formed(3, 3);
        struct op op = keyed(OP_PUT, "k", "v", "key-1");

        op.condition = CONDITION_ABSENT;
        (void)net_ask(net, 0, &op);
        net_run(net, ms);
        net_kill(net, 0);
        net_boot(net, 0);
        net_run(net, 5000);
        if (net_do(net, 1, &op)->status != STATUS_OK)
            assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN);
        net_delete(net);
    }
}

TEST(test_a_refused_condition_may_be_tried_again)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT, "k", "v", "key-1"), gone = net_op(OP_DELETE, "k", NULL);

    (void)net_put(net, 0, "k", "old");
    op.condition = CONDITION_ABSENT;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_PRECONDITION);
    (void)net_do(net, 0, &gone);
    net_run(net, 100);
    assert_int_equal(net_do(net, 2, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_string_equal(net_value(net, 0, "k")->bodies[0], "v");
    net_delete(net);
}

TEST(test_it_passes_through_an_edge_and_is_not_listed)
{
    struct net *net = net_formed(3, 1);
    struct op op = keyed(OP_PUT, "k", "v", "key-1"), list = net_op(OP_LIST, "", NULL);
    uint64_t etag = 0;

    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
        assert_true(etag == 0 || etag == net->reply.etag);
        etag = net->reply.etag;
    }
    assert_int_equal(net_do(net, 0, &list)->items, 1);
    assert_string_equal(net->reply.names[0], "k");
    net_delete(net);
}

TEST(test_an_increment_counts_once)
{
    struct net *net = net_formed(3, 3);
    static const uint8_t five[8] = {0, 0, 0, 0, 0, 0, 0, 5};
    struct op op = keyed(OP_UPDATE, "hits", NULL, "key-1");

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(five, sizeof(five));
    op.kv.returns_value = true;
    for (unsigned i = 0; i < 6; i++) {
        assert_int_equal(net_do(net, i % 3, &op)->status, STATUS_OK);
        assert_int_equal(net->reply.number, 5);
    }
    op.idempotency = slice_text("key-2");
    assert_int_equal(net_do(net, 1, &op)->number, 10);
    op.idempotency = slice_text("key-1");
    assert_int_equal(net_do(net, 2, &op)->number, 5);
    net_delete(net);
}

static struct op increment(const char *once, bool is_strong)
{
    static const uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};
    struct op op = keyed(OP_UPDATE, "hits", NULL, once);

    if (is_strong)
        op.ns = slice_text(LOCKS);
    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, sizeof(one));
    op.kv.returns_value = true;
    return op;
}

static void delete_counter(struct net *net, const struct op *add)
{
    struct op gone = net_op(OP_DELETE, "hits", NULL);

    gone.ns = add->ns;
    gone.consistency = CONSISTENCY_ALL;
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
}

TEST(test_a_retried_increment_returns_its_own_value)
{
    for (unsigned is_strong = 0; is_strong < 2; is_strong++) {
        struct net *net = strong_net(5);
        struct op first = increment("a", is_strong), second = increment("b", is_strong);

        assert_int_equal(net_do(net, 0, &first)->number, 1);
        assert_int_equal(net_do(net, 1, &second)->number, 2);
        for (unsigned i = 0; i < 5; i++)
            assert_int_equal(net_do(net, i, &first)->number, 1);
        delete_counter(net, &first);
        for (unsigned i = 0; i < 5; i++) {
            assert_int_equal(net_do(net, i, &second)->status, STATUS_OK);
            assert_int_equal(net->reply.number, 2);
        }
        net_delete(net);
    }
}

/* A first attempt without `returns_value` leaves the same record as an older peer does. */
TEST(test_a_retry_without_a_recorded_value_is_never_reported_as_missing)
{
    for (unsigned is_strong = 0; is_strong < 2; is_strong++) {
        struct net *net = strong_net(5);
        struct op op = increment("a", is_strong);

        op.kv.returns_value = false;
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
        op.kv.returns_value = true;
        assert_int_equal(net_do(net, 1, &op)->number, 1);
        delete_counter(net, &op);
        for (unsigned i = 0; i < 5; i++) {
            assert_int_equal(net_do(net, i, &op)->status, STATUS_DEADLINE);
            assert_int_equal(net->reply.outcome, OUTCOME_UNKNOWN);
        }
        net_delete(net);
    }
}

TEST(test_a_retried_update_of_a_deleted_set_succeeds)
{
    static const uint8_t list[] = {0, 2, TYPE_SET, 'x', UPDATE_ADD, 0, 0, 0, 0};
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_UPDATE, "tags", NULL, "0123456789abcdef");
    struct op gone = net_op(OP_DELETE, "tags", NULL);

    op.kv.body = slice_of(list, sizeof(list));
    op.kv.is_multi_row = op.kv.returns_value = true;
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &gone)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_delete(net);
}

/* A map is deleted as a key or as a CRDT, or its field is removed, at owners and at other peers. */
TEST(test_a_retried_removal_keeps_the_elements_that_were_added_since)
{
    static const uint8_t list[] = {0, 3, TYPE_MAP, 'f', 0, UPDATE_REMOVE, 0, 0, 0, 0};

    for (unsigned run = 0; run < 15; run++) {
        uint8_t name[] = {'m', 0, TYPE_MAP, 'f', 0, TYPE_SET, 'a'};
        struct net *net = net_formed(5, 3);
        struct op removal = keyed(run < 10 ? OP_DELETE : OP_UPDATE, "m", NULL, "once");
        struct op add = net_op(OP_UPDATE, "m", NULL), get = net_op(OP_GET, "m", NULL);

        removal.kv.is_multi_row = run >= 5;
        removal.kv.body = run < 10 ? SLICE_NONE : slice_of(list, sizeof(list));
        add.key = get.key = slice_of(name, sizeof(name));
        add.kv.update = UPDATE_ADD;
        assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
        assert_int_equal(net_do(net, run % 5, &removal)->status, STATUS_OK);
        assert_int_equal(net_do(net, 0, &get)->status, STATUS_MISSING);
        name[6] = 'b';
        assert_int_equal(net_do(net, 0, &add)->status, STATUS_OK);
        for (unsigned peer = 0; peer < 5; peer++)
            assert_int_equal(net_do(net, peer, &removal)->status, STATUS_OK);
        assert_int_equal(net_do(net, 0, &get)->status, STATUS_OK);
        assert_int_equal(net_value(net, 0, "m")->status, STATUS_OK);
        net_delete(net);
    }
}

/* Both other replicas stall at each step of the first attempt in turn. */
TEST(test_a_claim_does_not_outlive_a_timeout)
{
    for (unsigned run = 0; run < 2 * 3 * 12; run++) {
        struct net *net = strong_net(3);
        struct op op = keyed(OP_PUT, "k", "v", "key-1");
        unsigned first = run / 2 % 3;

        op.ns = run % 2 ? slice_text(LOCKS) : op.ns;
        net_fill(net, 3, 3);
        (void)net_ask(net, first, &op);
        net_run(net, run / 6);
        net->peers[(first + 1) % 3].sleeps_until = net->peers[(first + 2) % 3].sleeps_until =
            net->now + INSTANT_MS(1500);
        net_run(net, 5000);
        assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
        net_delete(net);
    }
}

TEST(test_a_retry_is_recognized_in_a_namespace_with_a_ttl)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT, "k", "v", "key-1");
    struct op brief = {
        .kind = OP_SPACE_PUT, .ns = op.ns, .space.settings = {.set = SPACE_TTL, .ttl_ms = 9000}};

    assert_int_equal(net_do(net, 0, &brief)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_do(net, i, &op)->status, STATUS_OK);
    assert_int_equal(net->traces[TRACE_ONCE_REPLAYED], 2);
    net_delete(net);
}

/* While the coordinator is paused, a retry succeeds, and later writes evict the write's name. */
TEST(test_a_paused_coordinator_does_not_repeat_a_write_that_was_taken_over)
{
    for (unsigned first = 0; first < 3; first++) {
        struct net *net = strong_net(3);
        struct op op = keyed(OP_PUT, "k", "old", "key-1"), later = keyed(OP_PUT, "k", "new", "");
        struct op get = net_op(OP_GET, "k", NULL);
        unsigned other = (first + 1) % 3;

        op.ns = later.ns = get.ns = slice_text(LOCKS);
        assert_int_equal(net_do(net, first, &later)->status, STATUS_OK);
        op.timeout_ms = 30000;
        for (uint8_t i = 100; i < 112; i++) { /* each is at another step */
            op.idempotency = slice_of(&i, 1);
            (void)net_ask(net, first, &op);
            net_run(net, 1);
        }
        net->peers[first].sleeps_until = net->now + INSTANT_S(20);
        net_run(net, 5000);
        for (uint8_t i = 100; i < 112; i++) {
            op.idempotency = slice_of(&i, 1);
            assert_int_equal(net_do(net, other, &op)->status, STATUS_OK);
        }
        for (uint8_t i = 0; i < 80; i++) {
            later.idempotency = slice_of(&i, 1);
            assert_int_equal(net_do(net, other, &later)->status, STATUS_OK);
        }
        net->peers[first].sleeps_until = net->now;
        net_run(net, 3000);
        assert_string_equal(net_do(net, other, &get)->bodies[0], "new");
        net_delete(net);
    }
}

TEST(test_a_record_ends_after_ten_minutes)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT, "k", "v", "key-1");
    uint64_t etag;

    etag = net_do(net, 0, &op)->etag;
    net_run(net, 601000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_true(net->reply.etag != etag);
    net_delete(net);
}

/* The third peer adopts the time of the two whose clocks jump. */
TEST(test_a_jump_of_the_clocks_ends_no_record)
{
    struct net *net = net_formed(3, 3);
    struct op op = keyed(OP_PUT, "k", "v", "key-1");
    uint64_t etag = net_do(net, 0, &op)->etag;

    net->wall_ahead_ms[0] = net->wall_ahead_ms[1] = 3600000;
    net_run(net, 120000); /* garbage collection has had its chance */
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(net_do(net, i, &op)->etag, etag);
    net_run(net, 601000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    assert_true(net->reply.etag != etag);
    net_delete(net);
}

TEST(test_a_delete_with_a_key_works_on_full_disks)
{
    for (unsigned is_strong = 0; is_strong < 2; is_strong++) {
        struct net *net = strong_net(3);
        struct op put = keyed(OP_PUT, "k", "v", "key-1"),
                  gone = keyed(OP_DELETE, "k", NULL, "key-2");

        if (is_strong)
            put.ns = gone.ns = slice_text(LOCKS);
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_OK);
        for (unsigned i = 0; i < 3; i++)
            net->peers[i].is_full = true;
        net_run(net, 8000);
        put.idempotency = slice_text("key-3");
        assert_int_equal(net_do(net, 0, &put)->status, STATUS_NO_SPACE);
        assert_int_equal(net_do(net, 1, &gone)->status, STATUS_OK);
        assert_int_equal(net_do(net, 2, &gone)->status, STATUS_OK);
        assert_int_equal(net->traces[TRACE_ONCE_REPLAYED], 1);
        net_delete(net);
    }
}
