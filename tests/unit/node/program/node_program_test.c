/* node_program_test.c: programs at their entry peer, and what they cost at a sequencer. */
#include "log/log_net.h"
#include "program/node_program_impl.h"

#define MANY(command) "for i = 1, 3000 do redis.call(" command ") end "
#define HAS_FIELD "return redis.call('hexists', 'h', 'f')"

static const char *run(struct net *net, unsigned peer, const char *source)
{
    struct op op = script_program(source, 0);

    assert_int_equal(net_do(net, peer, &op)->status, STATUS_OK);
    return script_result(&net->reply);
}

static void assert_idle(struct net *net)
{
    net_run(net, 100);
    for (unsigned i = 0; i < 3; i++) {
        const struct node_programs *all = net->peers[i].node->state.programs;

        assert_true(!all || (list_is_empty(&all->all) && all->size == 0));
    }
}

/* Each reads a counter, and creates the key that it names. So every repeated run needs a new key.
 */
TEST(test_programs_on_a_busy_key_all_commit_once)
{
    struct net *net = strong_net(3);
    struct op op =
        script_program("local n = (redis.call('get', 'n') or 0) + 1 redis.call('set', 'n', n) "
                       "return redis.call('incr', 'job' .. n)",
                       0);
    ticket asked[24];

    for (unsigned i = 0; i < 24; i++)
        asked[i] = net_ask(net, i % 3, &op);
    net_run(net, 5000);
    for (unsigned i = 0; i < 24; i++)
        assert_true(net->answered[asked[i] % NET_ANSWERS]);
    assert_string_equal(run(net, 0,
                            "local sum = 0 for i = 1, 30 do sum = sum + (redis.call('get', 'job' "
                            ".. i) or 0) ^ 2 end "
                            "return redis.call('get', 'n') * 100 + sum"),
                        ":2424\r\n");
    assert_idle(net);
    net_delete(net);
}

TEST(test_plain_writes_do_not_starve_a_program)
{
    for (unsigned writes = 0; writes < 2; writes++) {
        struct net *net = strong_net(3);
        struct op put = strong_op(OP_PUT, "1");
        struct op op =
            script_program(writes ? "redis.call('get', 'k') return redis.call('incr', 'b')"
                                  : "redis.call('get', 'k') return redis.call('exists', 'b') + 1",
                           0);

        net->kept = (struct net_reply){.status = STATUS_INCOMPLETE};
        net->kept.ticket = net_ask(net, 1, &op);
        for (unsigned ms = 0; ms < 300 && net->kept.status == STATUS_INCOMPLETE; ms++) {
            (void)net_ask(net, 0, &put);
            net_run(net, 1);
        }
        assert_int_equal(net->kept.status, STATUS_OK);
        assert_string_equal(script_result(&net->kept), ":1\r\n");
        net_delete(net);
    }
}

TEST(test_a_key_that_expires_while_it_is_locked_ends_the_conflict)
{
    struct net *net = strong_net(3);

    for (unsigned ms = 1; ms < 40; ms++) {
        struct op put = strong_op(OP_PUT, "1");
        struct op op = script_program("redis.call('incr', 'k') return redis.call('incr', 'b')", 0);

        put.kv.ttl_ms = ms;
        net->kept = (struct net_reply){.status = STATUS_INCOMPLETE};
        net->kept.ticket = net_ask(net, 1, &op);
        net_run(net, 3);
        (void)net_ask(net, 0, &put);
        net_run(net, 200);
        assert_int_equal(net->kept.status, STATUS_OK);
    }
    net_delete(net);
}

/* The reader's peer stalls at every moment of a read, for longer than the key's TTL. */
TEST(test_a_key_that_is_renewed_is_never_read_as_expired)
{
    for (unsigned i = 0; i < 16; i++) {
        struct net *net = strong_net(3);
        struct op renew = strong_op(OP_PUT, "1");
        struct op read =
            i % 2 ? strong_op(OP_GET, NULL) : script_program("return redis.call('exists', 'k')", 0);

        renew.kv.ttl_ms = 600;
        assert_int_equal(net_do(net, 0, &renew)->status, STATUS_OK);
        net->kept = (struct net_reply){.status = STATUS_INCOMPLETE};
        net->kept.ticket = net_ask(net, 2, &read);
        net_run(net, i / 2);
        net->peers[2].sleeps_until = net->now + INSTANT_MS(900);
        for (unsigned k = 0; k < 12; k++) {
            (void)net_ask(net, k % 2, &renew);
            net_run(net, 100);
        }
        assert_int_equal(net->kept.status, STATUS_OK);
        if (i % 2 == 0)
            assert_string_equal(script_result(&net->kept), ":1\r\n");
        net_delete(net);
    }
}

TEST(test_a_program_does_not_revive_a_field_that_was_seen_expired)
{
    for (unsigned ms = 0; ms < 10; ms++) {
        struct net *net = strong_net(3);
        struct op renew;
        bool was_seen;

        (void)run(net, 0,
                  "redis.call('hset', 'h', 'f', 1, 'g', 1) "
                  "redis.call('hpexpire', 'h', 100, 'fields', 1, 'f')");
        renew = script_program("redis.call('hget', 'h', 'f') for i = 1, 3000000 do end "
                               "return redis.call('hpersist', 'h', 'fields', 1, 'f')",
                               0);
        (void)net_ask(net, 2, &renew);
        net_run(net, ms);
        net->peers[2].sleeps_until = net->now + INSTANT_MS(400);
        net_run(net, 150);
        was_seen = strcmp(run(net, 0, HAS_FIELD), ":1\r\n") == 0;
        net_run(net, 1000);
        assert_string_equal(run(net, 0, HAS_FIELD), was_seen ? ":1\r\n" : ":0\r\n");
        net_delete(net);
    }
}

TEST(test_J8_a_listing_after_a_script_finds_its_keys)
{
    for (unsigned peer = 0; peer < 3; peer++) {
        struct net *net = strong_net(3);
        struct op list = {.kind = OP_LIST, .ns = slice_text(LOCKS), .timeout_ms = 200};

        for (unsigned i = 0; i < 3; i++)
            net->peers[i].sync_ms = 10;
        script_move(net, 1);
        assert_int_equal(net_do(net, peer, &list)->status, STATUS_OK);
        assert_int_equal(net->reply.items, 2);
        net_delete(net);
    }
}

TEST(test_a_cancelled_program_keeps_no_lock)
{
    for (unsigned ms = 0; ms < 40; ms += 2) {
        struct net *net = strong_net(3);
        struct op op = script_program(SCRIPT_MOVE, 0);
        ticket asked = net_ask(net, 1, &op);

        (void)net_ask(net, 2, &op);
        net_run(net, ms);
        net_step(net, &net->peers[1],
                 &(struct event){.kind = EVENT_CANCEL, .cancel.ticket = asked});
        net_run(net, 300);
        assert_idle(net);
        assert_int_equal(script_number(net, 0, "a"), -script_number(net, 0, "b"));
        net_delete(net);
    }
}

TEST(test_many_writes_of_one_key_keep_its_value_and_expiry)
{
    struct net *net = strong_net(3);

    (void)run(net, 0, "redis.call('set', 'k', 0, 'ex', 1000) redis.call('set', 'gone', 0)");
    (void)run(net, 1, MANY("'incr', 'k'") MANY("'incr', 'gone'") "redis.call('del', 'gone')");
    assert_string_equal(run(net, 2,
                            "return {redis.call('get', 'k'), math.ceil(redis.call('ttl', 'k') / "
                            "100), redis.call('exists', 'gone')}"),
                        "*3\r\n$4\r\n3000\r\n:10\r\n:0\r\n");
    assert_idle(net);
    net_delete(net);
}

TEST(test_overwritten_values_do_not_count_for_the_size_of_a_commit)
{
    struct net *net = strong_net(3);

    (void)run(net, 0,
              "local v = string.rep('x', 10000) for i = 1, 900 do "
              "redis.call('set', 'k', v .. i) redis.call('hset', 'h', 'f', v .. i) end");
    assert_string_equal(
        run(net, 1, "return redis.call('strlen', 'k') + redis.call('hstrlen', 'h', 'f')"),
        ":20006\r\n");
    net_delete(net);
}

TEST(test_programs_that_list_keys_do_not_starve_each_other)
{
    struct net *net = strong_net(3);
    const char *source =
        "redis.call('decr', 'a') redis.call('keys', 'a*') return redis.call('incr', 'b')";
    struct op op;

    (void)run(net, 0, "redis.call('mset', 'a', 0, 'b', 0)");
    op = script_program(source, 0);
    for (unsigned i = 0; i < 9; i++)
        (void)net_ask(net, i % 3, &op);
    net_run(net, 400);
    assert_idle(net);
    assert_int_equal(script_number(net, 0, "b"), 9);
    net_delete(net);
}

/* With five peers, some have no replica, and fetch the chunks. */
TEST(test_the_owners_repeat_a_random_choice_in_a_large_value)
{
    struct net *net = strong_net(5);

    (void)run(net, 0, MANY("'sadd', 's', string.rep('x', 50) .. i"));
    for (unsigned peer = 0; peer < 5; peer++) {
        (void)run(net, peer,
                  "for i = 1, 20 do redis.call('sadd', 's', 'new' .. i) redis.call('sadd', "
                  "'taken', redis.call('spop', 's')) "
                  "redis.call('srem', 's', 'new' .. i) end");
        assert_string_equal(run(net, (peer + 1) % 5, "return #redis.call('sinter', 's', 'taken')"),
                            ":0\r\n");
    }
    net_delete(net);
}

TEST(test_a_script_beyond_its_limits_changes_nothing)
{
    struct net *net = strong_net(3);

    assert_non_null(strstr(run(net, 0, "redis.call('set', 'a', 1) while true do end"), "-ERR"));
    assert_int_equal(script_number(net, 1, "a"), 0);
    assert_idle(net);
    net_delete(net);
}

TEST(test_a_script_never_sees_a_time_before_that_of_a_value)
{
    struct net *net = strong_net(3);
    struct op op = script_program(
        "local t = redis.call('time') t = t[1] * 1000000 + t[2] "
        "if t <= tonumber(redis.call('get', 'last') or 0) then redis.call('incr', 'a') end "
        "redis.call('set', 'last', string.format('%.0f', t)) redis.call('incr', 'b')",
        0);

    for (unsigned i = 0; i < 24; i++) {
        (void)net_ask(net, i % 3, &op);
        net_run(net, i % 7);
    }
    net_run(net, 5000);
    assert_int_equal(script_number(net, 0, "a"), 0);
    assert_int_equal(script_number(net, 0, "b"), 24);
    net_delete(net);
}

TEST(test_a_program_without_replicas_fails_as_unreachable)
{
    struct net *net = strong_net(3);
    struct op op = script_program(SCRIPT_MOVE, 0);

    net_kill(net, 1);
    net_kill(net, 2);
    net_run(net, 20000);
    assert_int_equal(net_do(net, 0, &op)->status, STATUS_UNREACHABLE);
    assert_int_equal(net->reply.outcome, OUTCOME_NOT_STORED);
    net_delete(net);
}

/* The script is applied to both keys or refused, and leaves no key locked. */
TEST(test_disks_that_fill_up_cannot_stop_a_committed_program)
{
    struct net *net = strong_net(3);
    struct op op;
    unsigned refused = 0;
    int64_t made = 0;

    for (unsigned ms = 0; ms < 30; ms += 2) {
        script_move(net, 0);
        net_run(net, 100);
        op = script_program(SCRIPT_MOVE, 0);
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
    assert_in_range(refused, 1, 14);
    net_delete(net);
}

/* Returns the rounds that a script takes at the sequencer after it has written five keys. */
static uint64_t rounds_of(struct log_net log, const char *end, uint8_t flags, const char *reply)
{
    char source[256];
    uint64_t before;
    struct op op;

    (void)snprintf(source, sizeof source, "for i = 1, 5 do redis.call('incr', 'k' .. i) end %s",
                   end);
    op = script_program(source, flags);
    op = (struct op){.kind = OP_UPDATE,
                     .is_brief = true,
                     .ns = op.ns,
                     .kv = {.update = UPDATE_PROGRAM,
                            .is_multi_row = true,
                            .returns_value = true,
                            .body = op.program.text}};
    net_run(log.net, 3000);
    before = counted(log.net, METRIC_ROUNDS_AGREED);
    assert_int_equal(net_do(log.net, log.owners[1], &op)->status, STATUS_OK);
    if (reply)
        assert_string_equal(script_result(&log.net->reply), reply);
    net_run(log.net, 2); /* an early reply arrives before the round has ended */
    return counted(log.net, METRIC_ROUNDS_AGREED) - before;
}

TEST(test_every_script_takes_one_round_at_the_sequencer)
{
    struct log_net log = log_net(3);

    (void)rounds_of(log, "", 0, NULL);
    assert_int_equal(rounds_of(log, "return 1", 0, ":1\r\n"), 1);
    assert_int_equal(rounds_of(log, "return redis.call('ping')", 0, "+PONG\r\n"), 1);
    assert_int_equal(
        rounds_of(log, "redis.call('set', 'k9', 1) return #redis.call('keys', 'k*')", 0, ":6\r\n"),
        1);
    assert_int_equal(rounds_of(log, "return redis.call('publish', 'c', 'm')", 0, ":0\r\n"), 1);
    assert_int_equal(rounds_of(log, "return redis.call('exists', 'k1')", PROGRAM_TRACKED, ":1\r\n"),
                     1);
    assert_int_equal(rounds_of(log, "return 1", PROGRAM_FULL, NULL), 0); /* it is refused */
    assert_idle(log.net);
    net_delete(log.net);
}
