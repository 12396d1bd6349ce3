/* node_job_test.c: commands on whole collections at a sequencer (redis_job.h). */
#include "log/log_net.h"
#include "paxos/list_net.h"

#define CALL "local r = redis.call "
#define FILL "for i = 1, 3000 do r('zadd', 'z', i % 7, 'member' .. i) end "
#define DIGEST(key) "redis.sha1hex(table.concat(r('zrange', '" key "', 0, -1, 'withscores'), ' '))"

static struct log_net job_net(void)
{
    struct log_net log = log_net(3);

    for (unsigned i = 0; i < 3; i++) {
        log.net->peers[i].node->config.chunks_inline_max = INSIDE;
        log.net->peers[i].node->config.stored_size_min = 16000;
    }
    return log;
}

/* Restarts all peers, so that every chunk must be read from a disk. */
static void make_cold(struct log_net log)
{
    (void)log_barrier(log.net, 0);
    for (unsigned i = 0; i < 3; i++) {
        net_kill(log.net, i);
        net_boot(log.net, i);
        log.net->peers[i].node->config.stored_size_min = 16000;
        log.net->peers[i].is_cold = true;
        net_run(log.net, 3000);
    }
}

TEST(test_a_large_key_of_each_type_is_copied_whole)
{
    static const char *const types[][2] = {
        {"r('rpush', 'a', i .. string.rep('x', i % 50))", "r('lrange', key, 0, -1)"},
        {"r('sadd', 'a', 'member' .. i)", "r('smembers', key)"},
        {"r('zadd', 'a', i % 7, 'member' .. i)", "r('zrange', key, 0, -1, 'withscores')"},
        {"r('hset', 'a', 'field' .. i, i) r('hexpire', 'a', 9000 + i, 'fields', 1, 'field' .. i)",
         "{r('hgetall', key), r('hexpiretime', key, 'fields', 1, 'field7')}"},
        {"r('xadd', 'a', i .. '-1', 'f', i) if i == 1 then r('xgroup', 'create', 'a', 'g', 0) end "
         "r('xreadgroup', 'group', 'g', 'c', 'streams', 'a', '>')",
         "r('xinfo', 'stream', key, 'full', 'count', 0)"}};

    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        struct log_net log = job_net();
        char source[500], before[100];

        (void)snprintf(source, sizeof source,
                       CALL "for i = 1, 2000 do %s end return r('expire', 'a', 7777)", types[i][0]);
        assert_string_equal(log_run(log, 0, source), ":1\r\n");
        (void)snprintf(source, sizeof source,
                       CALL "local key = r('exists', 'k') == 1 and 'k' or 'a' "
                            "return redis.sha1hex(cmsgpack.pack(%s, r('expiretime', key)))",
                       types[i][1]);
        (void)snprintf(before, sizeof before, "%s", log_run(log, 0, source));
        assert_int_equal(before[0], '$');
        make_cold(log);
        assert_string_equal(
            log_run(log, 1,
                    CALL "r('copy', 'a', 'b') r('rename', 'b', 'k') return r('exists', 'b')"),
            ":0\r\n");
        assert_true(pages(log.net, log.owners[0]).live > 8);
        assert_string_equal(log_run(log, 1, source), before);
        make_cold(log);
        assert_string_equal(log_run(log, 2, source), before);
        net_delete(log.net);
    }
}

/* The model adds the scores in Lua. The third set is so small that the others are searched. */
TEST(test_set_operations_agree_with_a_model)
{
    struct log_net log = job_net();

    (void)log_run(log, 0,
                  CALL "for i = 1, 9000 do r('zadd', 'a', i % 11, i * 2) end "
                       "for i = 1, 5000 do r('sadd', 'b', i * 3) end "
                       "for i = 1, 90 do r('zadd', 'c', -i, i * 166) end");
    for (unsigned i = 0; i < 6; i++) {
        static const char *const names[] = {"union", "inter", "diff"};
        char source[1000];

        if (i % 3 == 0)
            make_cold(log);
        (void)snprintf(
            source, sizeof source,
            CALL "local way, keys, model, seen, count = '%s', {%s, 'b'}, {}, {}, 0 "
                 "local stored = r('z' .. way .. 'store', 'k', #keys, unpack(keys)) "
                 "for n, key in ipairs(keys) do "
                 "  local all = key == 'b' and r('smembers', key) or r('zrange', key, 0, -1) "
                 "  for _, m in ipairs(all) do "
                 "    model[m] = (model[m] or 0) + (key == 'b' and 1 or r('zscore', key, m)) "
                 "    seen[m] = (seen[m] or 0) + (way == 'diff' and n or 1) end end "
                 "for m, score in pairs(model) do "
                 "  if way == 'union' or seen[m] == (way == 'diff' and 1 or #keys) then "
                 "    count = count + 1 assert(tonumber(r('zscore', 'k', m)) == score) end end "
                 "local listed = r('z' .. way, #keys, unpack(keys)) "
                 "for n, m in ipairs(r('zrange', 'k', 0, -1)) do assert(listed[n] == m) end "
                 "r('restore', 'valid', 0, r('dump', 'k'), 'replace') "
                 "return count > 0 and count == stored and count == #listed",
            names[i % 3],
            i < 3   ? "'a'"
            : i < 5 ? "'c', 'a'"
                    : "'c'");
        assert_string_equal(log_run(log, 1, source), ":1\r\n");
    }
    net_delete(log.net);
}

/* Each result spans several sorted runs. RESTORE checks the order of both sequences. */
TEST(test_a_large_selection_is_stored_in_chunks)
{
    static const char *const commands[][3] = {
        {"'zrangestore', 'k', 'z', 5, -5", "'zrange', 'z', 5, -5, 'withscores'",
         "'zrange', 'k', 0, -1, 'withscores'"},
        {"'geosearchstore', 'k', 'z', 'fromlonlat', 0, 0, 'byradius', 9999, 'km', 'desc'",
         "'zrange', 'z', 0, -1, 'withscores'", "'zrange', 'k', 0, -1, 'withscores'"},
        {"'sort', 'z', 'desc', 'store', 'k'", "'sort', 'z', 'desc'", "'lrange', 'k', 0, -1"},
        {"'sort', 'z', 'get', '#', 'get', '#', 'store', 'k'", "'sort', 'z', 'get', '#', 'get', '#'",
         "'lrange', 'k', 0, -1"}};

    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        struct log_net log = job_net();
        char source[600];

        (void)log_run(log, 0, CALL "for i = 1, 9000 do r('geoadd', 'z', i % 50, i % 47, i) end");
        make_cold(log);
        (void)snprintf(source, sizeof source, CALL "return r(%s) > 8000", commands[i][0]);
        assert_string_equal(log_run(log, 1, source), ":1\r\n");
        assert_true(pages(log.net, log.owners[0]).live > 8);
        log.net->peers[log.owners[0]].is_cold = false;
        assert_string_equal(log_run(log, 1, CALL "return r('restore', 'valid', 0, r('dump', 'k'))"),
                            "+OK\r\n");
        make_cold(log);
        (void)snprintf(source, sizeof source,
                       CALL "return table.concat(r(%s), ' ') == table.concat(r(%s), ' ')",
                       commands[i][1], commands[i][2]);
        assert_string_equal(log_run(log, 2, source), ":1\r\n");
        net_delete(log.net);
    }
}

TEST(test_a_rename_happens_once_whenever_the_sequencer_dies)
{
    for (unsigned ms = 1; ms < 30; ms += 5) {
        struct log_net log = job_net();
        struct op rename;
        char before[100];

        (void)snprintf(before, sizeof before, "%s",
                       log_run(log, 0, CALL FILL "return " DIGEST("z")));
        log.net->kept = (struct net_reply){.status = STATUS_INCOMPLETE};
        rename = log_program(CALL "return r('rename', 'z', 'k')");
        log.net->kept.ticket = net_ask(log.net, log.owners[1], &rename);
        net_run(log.net, ms);
        net_kill(log.net, log.owners[0]);
        net_run(log.net, 2000);
        assert_int_equal(log.net->kept.status, STATUS_OK);
        assert_string_equal(script_result(&log.net->kept), "+OK\r\n");
        assert_string_equal(log_run(log, 2, CALL "return r('exists', 'z') == 0 and " DIGEST("k")),
                            before);
        net_delete(log.net);
    }
}

TEST(test_a_copy_counts_once_towards_the_quota)
{
    struct log_net log = job_net();
    struct op op = {.kind = OP_SPACE_PUT,
                    .ns = slice_text(LOCKS),
                    .space = {.is_patch = true,
                              .changes_quota = true,
                              .settings = {.set = SPACE_QUOTA, .quota = 330000}}};

    (void)log_run(log, 0, CALL FILL);
    assert_int_equal(net_do(log.net, 0, &op)->status, STATUS_OK);
    net_run(log.net, 8000);
    assert_string_equal(log_run(log, 1, CALL "return r('copy', 'z', 'y')"), ":1\r\n");
    op = log_program(CALL "return r('copy', 'z', 'k')");
    assert_int_equal(net_do(log.net, log.owners[1], &op)->status, STATUS_QUOTA);
    net_run(log.net, 1000);
    assert_int_equal(pages(log.net, log.owners[0]).live, 0);
    assert_string_equal(log_run(log, 1, CALL "return r('exists', 'k')"), ":0\r\n");
    net_delete(log.net);
}
