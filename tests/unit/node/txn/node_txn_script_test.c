/* node_txn_script_test.c: scripts over several keys run on drafts, follow each other, and change
 * all of their keys at one moment, whatever others do meanwhile. */
#include "paxos/script_net.h"

TEST(test_scripts_of_one_peer_follow_each_other)
{
    struct net *net = strong_net(3);

    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(script_move(net, 1), 1);
    assert_int_equal(script_number(net, 0, "a"), -5);
    assert_int_equal(script_number(net, 2, "b"), 5);
    net_delete(net);
}

/* Another peer has changed the keys: the second try has them. */
TEST(test_who_was_late_is_made_at_once_then)
{
    struct net *net = strong_net(3);

    for (unsigned i = 0; i < 9; i++)
        assert_in_range(script_move(net, i % 3), 1, 2);
    assert_int_equal(script_number(net, 0, "a"), -9);
    assert_int_equal(script_number(net, 2, "b"), 9);
    net_delete(net);
}

/* What a script asks or says first about a key, with one step. */
static struct op script_about(enum script_step step, const char *key, enum edit_kind kind,
                              uint64_t number)
{
    struct op op = script_op(step);
    struct writer out = writer_over(script_room, sizeof(script_room));
    struct buffer steps;

    buffer_init(&steps, 100);
    script_put_step(&steps, kind, number);
    script_put_part(&out, key, &steps);
    buffer_close(&steps);
    op.kv.body = writer_done(&out);
    return op;
}

/* One that had to wait for a draft comes back while another runs. His end is not that one's: or
 * with every such end there would be more who get in each other's way. */
TEST(test_a_script_begins_when_nobody_runs)
{
    struct net *net = strong_net(3);
    uint64_t revisions[2];
    ticket late, next;
    struct op op;

    script_move(net, 1);
    net->peers[1].is_cold = true; /* its own copy is not at hand */
    op = script_about(SCRIPT_FIRST_QUERY, "new", EDIT_GET, 0);
    late = net_ask(net, 1, &op);
    assert_int_not_equal(net->reply.ticket, late);
    (void)script_ask(net, 1, 0, &revisions[0]);
    for (unsigned ms = 0; ms < 100 && net->reply.ticket != late; ms++)
        net_run(net, 1);
    assert_int_equal(net->reply.ticket, late);
    op = script_about(SCRIPT_COMMIT, "new", EDIT_IF_REVISION, net->reply.revision);
    (void)net_ask(net, 1, &op);
    op = script_about(SCRIPT_FIRST_QUERY, "b", EDIT_GET, 0);
    next = net_ask(net, 1, &op);
    assert_int_not_equal(net->reply.ticket, next);
    (void)script_ask(net, 1, 1, &revisions[1]);
    op = script_end(revisions);
    (void)net_ask(net, 1, &op);
    assert_int_equal(net->reply.ticket, next);
    net_delete(net);
}

/* The listing has too little time to wait for locked keys. */
TEST(test_a_listing_behind_a_script_finds_what_it_made)
{
    for (unsigned peer = 0; peer < 3; peer++) {
        struct net *net = strong_net(3);
        struct op list = {.kind = OP_LIST, .ns = slice_text(LOCKS)};

        list.timeout_ms = 200;
        for (unsigned i = 0; i < 3; i++)
            net->peers[i].sync_ms = 10;
        (void)script_move(net, 1);
        assert_int_equal(net_do(net, peer, &list)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 2);
        net_delete(net);
    }
}

/* An older peer answers a script while its keys are still locked. */
TEST(test_a_listing_waits_for_locked_keys)
{
    struct net *net = strong_net(3);
    struct op list = {.kind = OP_LIST, .ns = slice_text(LOCKS)}, op;
    uint64_t revisions[2];

    (void)script_ask(net, 1, 0, &revisions[0]);
    (void)script_ask(net, 1, 1, &revisions[1]);
    for (unsigned i = 0; i < 3; i++)
        net->peers[i].sync_ms = 10;
    op = script_end(revisions);
    (void)net_ask(net, 1, &op);
    net_run(net, 25);
    assert_int_equal(net_do(net, 1, &list)->status, STATUS_OK);
    assert_int_equal(net->reply.items, 2);
    net_delete(net);
}

TEST(test_a_script_that_goes_on_asking_keeps_its_turn)
{
    struct net *net = strong_net(3);
    uint64_t revision;
    ticket next;
    struct op op;

    script_move(net, 1);
    (void)script_ask(net, 1, 0, &revision);
    op = script_about(SCRIPT_FIRST_QUERY, "b", EDIT_GET, 0);
    next = net_ask(net, 1, &op);
    for (unsigned i = 0; i < 10; i++) {
        net_run(net, 4);
        (void)script_ask(net, 1, 1, &revision);
    }
    assert_int_equal(net->answered[next % NET_ANSWERS], 0);
    net_run(net, 20);
    assert_int_not_equal(net->answered[next % NET_ANSWERS], 0);
    net_delete(net);
}

/* Scripts about one key run at its owner, many of them in the same millisecond. */
TEST(test_scripts_at_the_owner_see_different_times)
{
    const struct slice args[] = {
        slice_text(
            "local t = redis.call('TIME') t = t[1] * 1000000 + t[2] "
            "local last, count = string.match(redis.call('GET', KEYS[1]) or '0 0', '(%d+) (%d+)') "
            "count = count + (t > tonumber(last) and 1 or 0) "
            "redis.call('SET', KEYS[1], string.format('%.0f %d', t, count))"),
        slice_text("k")};
    struct net *net = strong_net(3);
    struct op op = strong_op(OP_UPDATE, NULL);
    struct buffer steps;

    buffer_init(&steps, 1000);
    assert_true(redis_step_put(&steps, EDIT_SCRIPT, false, args, 2));
    op.kv.update = UPDATE_EDIT;
    op.kv.body = slice_of(steps.data, steps.size);
    for (unsigned i = 0; i < 12; i++)
        (void)net_ask(net, i % 3, &op);
    net_run(net, 1000);
    assert_string_equal(strchr(strong_do(net, 0, OP_GET, NULL)->bodies[0], ' '), " 12");
    buffer_close(&steps);
    net_delete(net);
}

/* The disks fill up at every moment of a script's transaction. It is applied to both keys or
 * refused, and leaves no key locked. */
TEST(test_disks_that_fill_up_cannot_stop_a_committed_transaction)
{
    for (uint8_t replicas = 1; replicas <= 3; replicas += 2) {
        struct net *net = strong_net_of(3, replicas);
        unsigned refused = 0;
        int64_t made = 0;

        for (unsigned ms = 0; ms < 12; ms++) {
            uint64_t revisions[2];
            struct op op;

            script_move(net, 0);
            net_run(net, 100);
            (void)script_ask(net, 0, 0, &revisions[0]);
            (void)script_ask(net, 0, 1, &revisions[1]);
            op = script_end(revisions);
            (void)net_ask(net, 0, &op);
            net_run(net, ms);
            for (unsigned peer = 0; peer < 3; peer++)
                net->peers[peer].is_full = true;
            net_run(net, 1500);
            assert_true(net->reply.status == STATUS_OK || net->reply.status == STATUS_NO_SPACE);
            refused += net->reply.status != STATUS_OK;
            made += 1 + (net->reply.status == STATUS_OK);
            assert_int_equal(script_number(net, 1, "a"), -made);
            assert_int_equal(script_number(net, 2, "b"), made);
            for (unsigned peer = 0; peer < 3; peer++)
                net->peers[peer].is_full = false;
            net_run(net, 15000);
        }
        assert_in_range(refused, 1, 11);
        net_delete(net);
    }
}

TEST(test_a_read_only_script_can_ask_for_the_locks)
{
    struct net *net = strong_net(3);
    struct op put = strong_op(OP_PUT, "7"), op;
    uint64_t revisions[2];
    ticket reader, writer;

    put.key = slice_text("a");
    (void)script_move(net, 0);
    for (unsigned locks = 0; locks < 2; locks++) {
        net_run(net, 1000);
        (void)script_ask(net, 0, 0, &revisions[0]);
        (void)script_ask(net, 0, 1, &revisions[1]);
        assert_int_equal(net_do(net, 1, &put)->status, STATUS_OK);
        op = script_end_of(revisions, false);
        op.kv.txn.locks_reads = locks;
        assert_int_equal(net_do(net, 0, &op)->bodies[0][0], 0);
        assert_int_equal(script_ask(net, 0, 0, &revisions[0]), 6);
        (void)script_ask(net, 0, 1, &revisions[1]);
        writer = net_ask(net, 1, &put); /* it waits if the keys are locked for the second try */
        net_run(net, 20);
        assert_int_equal(net->reply.ticket == writer, !locks);
        op = script_end_of(revisions, false);
        op.kv.txn.locks_reads = locks;
        reader = net_ask(net, 0, &op);
        net_run(net, 100);
        assert_true(net->answered[reader % NET_ANSWERS] && net->answered[writer % NET_ANSWERS]);
    }
    for (unsigned tries = 0; tries == 0 || net->reply.bodies[0][0] == 0; tries++) {
        assert_true(tries < 2);
        (void)script_ask(net, 0, 0, &revisions[0]);
        (void)script_ask(net, 0, 1, &revisions[1]);
        op = script_end_of(revisions, false);
        op.kv.txn.locks_reads = true;
        assert_int_equal(net_do(net, 0, &op)->status, STATUS_OK);
    }
    net_delete(net);
}

TEST(test_a_script_without_replicas_fails_as_unreachable_and_not_as_overloaded)
{
    struct net *net = strong_net(5);
    struct op op = script_op(SCRIPT_QUERY);
    struct buffer steps;
    unsigned failed = 0;

    for (unsigned i = 1; i < 5; i++)
        net_kill(net, i);
    net_run(net, 20000);
    for (char key[] = "a"; key[0] < 'k'; key[0]++) {
        struct writer out = writer_over(script_room, sizeof(script_room));

        buffer_init(&steps, 1000);
        script_put_add(&steps, key, "1");
        script_put_step(&steps, EDIT_ROLLBACK, 0);
        script_put_part(&out, key, &steps);
        buffer_close(&steps);
        op.kv.body = writer_done(&out);
        if (net_do(net, 0, &op)->status != STATUS_OK) /* the local replica may answer */
            assert_int_equal(net->reply.status, STATUS_UNREACHABLE);
        failed += net->reply.status != STATUS_OK;
    }
    assert_true(failed > 0);
    net_delete(net);
}
