/* node_strong_proposer_test.c: changes of a strong key are linearizable, through any peer. */
#include "strong_net.h"

static const struct net_reply *change(struct net *net, unsigned peer, enum op_kind kind,
                                      const char *body, uint64_t etag)
{
    struct op op = strong_op(kind, body);

    if (etag) {
        op.condition = CONDITION_MATCH;
        op.etags[op.etag_count++] = etag;
    }
    return net_do(net, peer, &op);
}

static const struct net_reply *get(struct net *net, unsigned peer)
{
    return change(net, peer, OP_GET, NULL, 0);
}

TEST(test_a_write_is_read_everywhere)
{
    struct net *net = strong_net(5);

    for (unsigned i = 0; i < 10; i++) {
        char body[8];

        (void)snprintf(body, sizeof(body), "v%u", i);
        assert_int_equal(change(net, i % 5, OP_PUT, body, 0)->status, STATUS_OK);
        assert_true(net->reply.is_created == (i == 0));
        assert_string_equal(get(net, (i + 1) % 5)->bodies[0], body);
        assert_int_equal(net->reply.values, 1);
    }
    assert_int_equal(change(net, 2, OP_DELETE, NULL, 0)->status, STATUS_OK);
    assert_int_equal(get(net, 3)->status, STATUS_MISSING);
    net_delete(net);
}

TEST(test_of_two_who_saw_the_same_one_writes)
{
    struct net *net = strong_net(3);
    uint64_t etag = change(net, 0, OP_PUT, "a", 0)->etag;

    assert_int_equal(get(net, 1)->etag, etag);
    assert_int_equal(change(net, 1, OP_PUT, "b", etag)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++) { /* also at who has to ask first */
        assert_int_equal(change(net, 2 - i, OP_PUT, "c", etag)->status, STATUS_PRECONDITION);
        assert_int_equal(net->reply.required, 2);
        net_kill(net, i);
        net_boot(net, i);
        net_run(net, 3000);
    }
    assert_string_equal(get(net, 0)->bodies[0], "b");
    net_delete(net);
}

TEST(test_many_at_once_count_each)
{
    struct net *net = strong_net(5);
    struct op op = strong_op(OP_UPDATE, NULL);
    uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};

    op.kv.update = UPDATE_COUNTER;
    op.kv.body = slice_of(one, 8);
    for (unsigned i = 0; i < 50; i++)
        (void)net_ask(net, i % 5, &op);
    net_run(net, 3000);
    op.kv.returns_value = true;
    assert_int_equal(net_do(net, 1, &op)->status, STATUS_OK);
    assert_int_equal(net->reply.number, 51);
    net_delete(net);
}

TEST(test_a_majority_goes_on)
{
    struct net *net = strong_net(3);

    assert_int_equal(change(net, 0, OP_PUT, "a", 0)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++) {
        char body[8];

        (void)snprintf(body, sizeof(body), "v%u", i);
        net_kill(net, i);
        assert_int_equal(change(net, (i + 1) % 3, OP_PUT, body, 0)->status, STATUS_OK);
        assert_string_equal(get(net, (i + 2) % 3)->bodies[0], body);
        net_boot(net, i);
        net_run(net, 10000);
        assert_string_equal(get(net, i)->bodies[0], body);
    }
    net_delete(net);
}

/* The only writer of a key is about to make its changes itself when others begin to write, too. */
TEST(test_rounds_are_counted)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "b");
    char key[8];

    assert_int_equal(change(net, 0, OP_PUT, "a", 0)->status, STATUS_OK);
    assert_int_equal(counted(net, METRIC_ROUNDS_AGREED), 1);
    assert_int_equal(counted(net, METRIC_ROUNDS_FAILED), 0);
    for (unsigned i = 0; i < 120; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i / 12);
        op.key = slice_text(key);
        if (i % 12 < 2)
            (void)net_do(net, i / 12 % 3, &op);
        else
            (void)net_ask(net, (i / 12 + 1 - i % 2) % 3, &op);
        net_run(net, 1);
    }
    net_run(net, 1000);
    assert_in_range(counted(net, METRIC_ROUNDS_REFUSED), 1, 100);
    net_kill(net, 0);
    net_kill(net, 1);
    assert_int_equal(change(net, 2, OP_PUT, "e", 0)->status, STATUS_UNREACHABLE);
    assert_true(counted(net, METRIC_ROUNDS_FAILED) > 0);
    net_delete(net);
}

/* Whoever stands still, first owner or not: the next one makes the change. */
TEST(test_an_owner_that_stands_still_is_passed_over_soon)
{
    for (unsigned sleeper = 0; sleeper < 3; sleeper++) {
        struct net *net = strong_net(3);
        struct op op = strong_op(OP_PUT, "a");
        instant begun = net->now;

        op.timeout_ms = 9000; /* a third of it is what others wait for */
        net->peers[sleeper].sleeps_until = INSTANT_NEVER;
        assert_int_equal(net_do(net, (sleeper + 1) % 3, &op)->status, STATUS_OK);
        assert_in_range(net->now - begun, 0, INSTANT_MS(1000));
        net->peers[sleeper].sleeps_until = 0;
        net_delete(net);
    }
}

/* Writes 40 new keys through peer 0, one every `apart_ms`. Returns how long after the first was
 * asked for the last was made. */
static instant change_many(struct net *net, unsigned apart_ms)
{
    instant begun = net->now, last = 0;
    ticket tickets[40];

    for (unsigned i = 0; i < 40; i++) {
        struct op op = strong_op(OP_PUT, "v");
        char key[24];

        (void)snprintf(key, sizeof(key), "k%u", (unsigned)net->tickets);
        op.key = slice_text(key);
        tickets[i] = net_ask(net, 0, &op);
        net_run(net, apart_ms);
    }
    for (unsigned i = 0; i < 40; i++) {
        while (net->answered[tickets[i] % NET_ANSWERS] < begun && net->now < begun + INSTANT_S(3))
            net_run(net, 1);
        assert_true(net->answered[tickets[i] % NET_ANSWERS] >= begun);
        if (net->answered[tickets[i] % NET_ANSWERS] > last)
            last = net->answered[tickets[i] % NET_ANSWERS];
    }
    return last - begun;
}

/* It is not dead for seconds. Who has waited for it once does not wait again, owner or not. */
TEST(test_an_owner_that_stands_still_costs_one_turn)
{
    for (unsigned count = 3; count <= 5; count += 2) {
        struct net *net = strong_net(count);
        uint64_t rounds;

        net->peers[2].sleeps_until = INSTANT_NEVER;
        assert_in_range(change_many(net, 12), INSTANT_MS(500), INSTANT_MS(950));
        assert_in_range(change_many(net, 0), 0, INSTANT_MS(100));
        net->peers[2].sleeps_until = net->now;
        net_run(net, 3000);
        rounds = net_metric(net, 2, METRIC_ROUNDS_AGREED);
        (void)change_many(net, 0);
        assert_true(net_metric(net, 2, METRIC_ROUNDS_AGREED) > rounds);
        net_delete(net);
    }
}

/* A client of Redis counts, and its peer stands still at some moment of that. */
TEST(test_a_peer_that_stood_still_finishes_what_it_began)
{
    static const uint8_t one[8] = {0, 0, 0, 0, 0, 0, 0, 1};

    for (unsigned turn = 0; turn < 5 * 6; turn++) {
        struct net *net = strong_net(5);
        struct op op = strong_op(OP_UPDATE, NULL);
        unsigned peer = turn % 5;
        ticket asked;

        op.kv.update = UPDATE_COUNTER;
        op.kv.body = slice_of(one, 8);
        op.is_brief = op.kv.returns_value = true;
        asked = net_ask(net, peer, &op);
        net_run(net, turn / 5);
        net->peers[peer].sleeps_until = net->now + INSTANT_S(12);
        net_run(net, 15000);
        assert_true(net->answered[asked % NET_ANSWERS] != 0);
        assert_int_equal(net_do(net, 0, &op)->number, 2);
        net_delete(net);
    }
}

/* What was agreed on, a delete, is an ordinary one once the namespace has no order any more. */
TEST(test_a_key_outlives_its_order)
{
    struct net *net = strong_net(3);
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_SIBLINGS}};

    assert_int_equal(change(net, 0, OP_PUT, "old", 0)->status, STATUS_OK);
    assert_int_equal(change(net, 1, OP_DELETE, NULL, 0)->status, STATUS_OK);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    net_run(net, 3000);
    assert_int_equal(get(net, 2)->status, STATUS_MISSING);
    assert_int_equal(change(net, 1, OP_PUT, "new", 0)->status, STATUS_OK);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(get(net, i)->status, STATUS_OK);
        assert_int_equal(net->reply.values, 1);
        assert_string_equal(net->reply.bodies[0], "new");
    }
    assert_int_equal(change(net, 2, OP_DELETE, NULL, 0)->status, STATUS_OK);
    assert_int_equal(get(net, 0)->status, STATUS_MISSING);
    net_delete(net);
}

/* It writes as before, hears of the order from an owner that does not take that, and begins anew.
 */
TEST(test_who_hears_late_of_an_order_keeps_it)
{
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};

    for (unsigned late = 0; late < 3; late++) {
        struct net *net = net_formed(3, 3);
        unsigned first = (late + 1) % 3;
        struct node *node = net->peers[first].node;

        net->cut[first][late] = net->cut[late][first] = true;
        node->fx = &net->fx; /* without the namespace lock, which would keep the late peer out */
        assert_int_equal(node_space_write(node, op.ns, &op.space.settings, false), STATUS_OK);
        net_step(net, &net->peers[first], &(struct event){.kind = EVENT_LINK_ROOM});
        net_run(net, 10);
        assert_false(node_is_ordered(net->peers[late].node, slice_text(LOCKS)));
        assert_int_equal(strong_do(net, late, OP_PUT, "a")->status, STATUS_OK);
        net_run(net, 100);
        assert_true(strong_version(net, late) > 1);
        net_delete(net);
    }
}

/* Who promised it may have forgotten that, or own the key no more. */
TEST(test_a_ballot_ends_with_its_layout)
{
    struct net *net = strong_net(3);
    struct op other = {.kind = OP_SPACE_PUT,
                       .ns = slice_text("other"),
                       .space.settings = {.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG}};
    uint64_t ballot;

    assert_int_equal(strong_do(net, 0, OP_PUT, "a")->status, STATUS_OK);
    net_run(net, 100);
    ballot = crdt_order_ballot(strong_version(net, 0));
    assert_int_equal(strong_do(net, 0, OP_PUT, "b")->status, STATUS_OK);
    net_run(net, 100);
    assert_true(crdt_order_ballot(strong_version(net, 0)) == ballot);
    assert_int_equal(net_do(net, 0, &other)->status, STATUS_OK);
    net_run(net, 1000);
    assert_int_equal(strong_do(net, 0, OP_PUT, "c")->status, STATUS_OK);
    net_run(net, 100);
    assert_true(crdt_order_ballot(strong_version(net, 0)) > ballot);
    net_delete(net);
}

/* The peer that made a change died before it told: who repeats the request is told instead. */
TEST(test_a_repeat_finds_what_a_dead_peer_did)
{
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_PUT, "a");
    int first = -1, phase = 0;

    op.idempotency = slice_text("key-1");
    op.condition = CONDITION_ABSENT;
    (void)net_ask(net, 0, &op);
    for (unsigned i = 0; i < 1000 && phase != ROUND_ACCEPT; i++) {
        net_run(net, 1);
        first = strong_round(net, &phase);
    }
    assert_in_range(first, 0, 2);
    for (unsigned i = 0; i < 100 && strong_version(net, ((unsigned)first + 1) % 3) <= 1; i++)
        net_run(net, 1);
    net_kill(net, (unsigned)first);
    net_run(net, 20000);
    assert_int_equal(net_do(net, ((unsigned)first + 1) % 3, &op)->status, STATUS_OK);
    assert_true(net->reply.is_created);
    op.idempotency = slice_text("key-2");
    assert_int_equal(net_do(net, ((unsigned)first + 1) % 3, &op)->status, STATUS_PRECONDITION);
    net_delete(net);
}
