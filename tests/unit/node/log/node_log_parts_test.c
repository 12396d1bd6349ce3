/* node_log_parts_test.c: requests whose changes are too large for one tail. */
#include "log_net.h"

#define WRITE "for i = 1, 40 do redis.call('set', 'k' .. i, ('x'):rep(100)) end return 1"
#define COUNT                                                                                      \
    "local n = 0 for i = 1, 40 do n = n + redis.call('exists', 'k' .. i) end "                     \
    "return n + 100 * redis.call('get', 'earlier')"

static struct node_log *log_at(struct log_net log, unsigned rank)
{
    return node_log_find(log.net->peers[log.owners[rank]].node, slice_text(LOCKS));
}

/* Kills the sequencer, and restarts the other owners with empty caches. */
static void restart_cold(struct log_net log)
{
    net_kill(log.net, log.owners[0]);
    for (unsigned rank = 1; rank < 3; rank++) {
        net_kill(log.net, log.owners[rank]);
        net_boot(log.net, log.owners[rank]);
        log.net->peers[log.owners[rank]].is_cold = true;
    }
    net_run(log.net, 10000);
}

TEST(test_a_split_request_is_whole_or_absent_after_a_crash_at_any_moment)
{
    unsigned whole = 0, abandoned = 0;

    for (unsigned ms = 0; whole < 3; ms += 2) {
        struct log_net log = log_net(3);
        struct op op;
        bool has_parts;

        assert_true(ms < 200);
        log.net->peers[log.owners[0]].node->config.split_size = 1000;
        assert_string_equal(log_run(log, 0, "return redis.call('incr', 'earlier')"), ":1\r\n");
        op = log_program(WRITE);
        (void)net_ask(log.net, log.owners[0], &op);
        net_run(log.net, ms);
        has_parts = log_at(log, 0)->last.redo.next_page > 0;
        net_kill(log.net, log.owners[0]);
        if (strcmp(log_run(log, 1, COUNT), ":140\r\n") == 0) {
            whole++;
        } else {
            assert_string_equal(script_result(&log.net->reply), ":100\r\n");
            assert_int_equal(whole, 0);
            abandoned += has_parts;
        }
        assert_int_equal(log_barrier(log.net, log.owners[1]), whole > 0 ? 41 : 1);
        net_delete(log.net);
    }
    assert_true(abandoned > 1);
}

TEST(test_a_dump_above_any_row_is_restored)
{
    struct log_net log = log_net(3);

    assert_string_equal(log_run(log, 0,
                                "local r, v = redis.call, ('0123456'):rep(1300000) "
                                "r('set', 's', v) r('restore', 't', 0, r('dump', 's')) "
                                "return r('get', 't') == v"),
                        ":1\r\n");
    (void)log_run(log, 0, "for i = 1, 9000 do redis.call('rpush', 'l', i .. ('x'):rep(999)) end");
    assert_string_equal(log_run(log, 1,
                                "local r = redis.call r('restore', 'k', 0, r('dump', 'l')) "
                                "return r('lindex', 'k', -1) == 9000 .. ('x'):rep(999)"),
                        ":1\r\n");
    assert_int_equal(log_barrier(log.net, 0), 4);
    net_delete(log.net);
}

/* The strings fill the entry, so the row of the set follows in a later one. */
TEST(test_scattered_changes_are_replayed_without_their_chunks)
{
    struct log_net log = log_net(3);
    struct op op;

    (void)log_run(log, 0,
                  "for i = 1, 300 do local m = {} for j = 1, 1000 do m[j] = 2000 * i + 2 * j end "
                  "redis.call('sadd', 's', unpack(m)) end return 1");
    (void)log_barrier(log.net, 0);
    op = log_program(
        "for i = 1, 300 do local m = {} for j = 1, 1000 do m[j] = 2000 * i + 2 * j + 1 end "
        "redis.call('sadd', 's', unpack(m)) end "
        "for i = 1, 900 do redis.call('set', 'k' .. i, ('x'):rep(10000)) end");
    (void)net_ask(log.net, log.owners[0], &op);
    for (unsigned ms = 0; log_at(log, 0)->last.keys != 901; ms++) {
        assert_true(ms < NET_FOREVER);
        net_run(log.net, 1);
    }
    restart_cold(log);
    assert_string_equal(log_run(log, 1, "return redis.call('scard', 's')"), ":600000\r\n");
    assert_int_equal(log_barrier(log.net, log.owners[1]), 901);
    assert_int_not_equal(log_at(log, 1)->chunks_missed_at, 0);
    net_delete(log.net);
}

static void count_chunk(void *count, const uint8_t *)
{
    ++*(unsigned *)count;
}

TEST(test_changes_among_cold_chunks_do_not_each_become_a_chunk)
{
#define ADD(parity)                                                                                \
    "for i = 1, 4000 do redis.call('zadd', 'k', 2 * i + " parity ", ('x'):rep(40) .. " parity      \
    " .. i) end"
    struct log_net log = log_net(3);
    unsigned chunks = 0;

    (void)log_run(log, 0, ADD("0"));
    (void)log_barrier(log.net, 0);
    (void)log_run(log, 0, ADD("1"));
    restart_cold(log);
    assert_int_equal(log_barrier(log.net, log.owners[1]), 1);
    net_run(log.net, 1000);
    redis_list_chunks(strong_row(log.net, log.owners[1])->values[0].body, count_chunk, &chunks);
    assert_in_range(chunks, 1, 100);
    assert_string_equal(log_run(log, 1, "return redis.call('zcard', 'k')"), ":8000\r\n");
    net_delete(log.net);
}

TEST(test_a_request_that_meets_many_cold_chunks_stays_at_the_sequencer)
{
    struct log_net log = log_net(3);

    (void)log_run(log, 0,
                  "for i = 1, 4000 do redis.call('rpush', 'k' .. i % 100, ('x'):rep(1000)) end");
    (void)log_barrier(log.net, 0);
    restart_cold(log);
    (void)log_run(log, 1, "for i = 0, 99 do redis.call('llen', 'k' .. i) end");
    assert_string_equal(
        log_run(log, 1,
                "local n = 0 for i = 0, 99 do n = n + #redis.call('lindex', 'k' .. i, 0) end "
                "return n"),
        ":100000\r\n");
    net_delete(log.net);
}

/* The restarts make each chunk cold. The fields of the hash are found by their first chunks. */
TEST(test_an_element_above_any_row_is_kept_in_chunks)
{
#define LARGE "local r, v = redis.call, ('0123456'):rep(1300000) "
    static const char *const steps[] = {
        LARGE "return r('rpush', 'l', 'a', v, 'b') + r('hset', 'h', 'a', 1, 'b', v, 'c', 3) == 6",
        LARGE "r('rename', 'l', 'k') return r('hset', 'h', 'bb', 2) == 1",
        LARGE "return r('lpop', 'k') == 'a' and r('lmove', 'k', 'm', 'left', 'left') == v",
        LARGE "return r('hget', 'h', 'b') == v and r('lpop', 'm') == v and r('llen', 'k') == 1"};
    struct log_net log = log_net(3);

    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        assert_string_equal(log_run(log, 1, steps[i]), ":1\r\n");
        for (unsigned peer = 0; peer < 3; peer++) {
            net_kill(log.net, peer);
            net_boot(log.net, peer);
            log.net->peers[peer].is_cold = true;
            net_run(log.net, 3000);
        }
    }
    net_delete(log.net);
}
