/* script_ready_test.c: a machine that is used again is a new one to every script. */
#include <stdio.h>

#include "test.h"
#include "script_room.h"

static const struct script_limits BOUNDS = {1000000, 1u << 20};

static struct script *begin(struct script_code_cache *texts, const char *text)
{
    struct slice args[] = {slice_text("x")};
    struct script_input input = {
        .text = slice_text(text), .args = args, .arg_count = 1, .code_cache = texts};

    return script_new(&input, &BOUNDS);
}

static void assert_run(struct script_code_cache *texts, const char *text, const char *reply)
{
    struct script *script = begin(texts, text);

    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_DONE);
    assert_true(slice_equal(script_reply(script), slice_text(reply)));
    script_delete(script);
}

TEST(test_a_script_leaves_nothing_to_the_next)
{
    static const char LOOK[] =
        "return {getmetatable('').n == nil, math.abs(-1), #ARGV, type(redis.call)}";
    struct script_code_cache *texts = script_code_cache_new(1u << 20);

    for (unsigned i = 0; i < 3; i++) {
        assert_run(texts, "getmetatable('').n = 5 ARGV[2] = math.pi return getmetatable('').n",
                   ":5\r\n");
        assert_run(texts, LOOK, "*4\r\n:1\r\n:1\r\n:1\r\n$8\r\nfunction\r\n");
        assert_run(texts, "", "$-1\r\n");
    }
    script_code_cache_delete(texts);
}

/* Scripts that wait for a reply have machines of their own, in any order. */
TEST(test_scripts_that_wait_are_apart)
{
    static const char TEXT[] = "local a = {} for i = 1, 9000 do a[i] = i end "
                               "return redis.call('get', 'k') + #a";
    struct script_code_cache *texts = script_code_cache_new(1u << 20);
    struct script *scripts[3];

    for (unsigned turn = 0; turn < 2; turn++) {
        for (unsigned i = 0; i < 3; i++) {
            scripts[i] = begin(texts, TEXT);
            assert_int_equal(script_resume(scripts[i], SLICE_NONE), SCRIPT_CALLING);
        }
        if (turn == 1)
            script_code_cache_delete(texts);
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(script_resume(scripts[i], slice_text(":1\r\n")), SCRIPT_DONE);
            assert_true(slice_equal(script_reply(scripts[i]), slice_text(":9001\r\n")));
            script_delete(scripts[i]);
        }
    }
}

TEST(test_a_text_that_only_reads_stays_so)
{
    struct script_code_cache *texts = script_code_cache_new(1u << 20);
    const char *text = "#!lua flags=no-writes\nreturn 1";
    struct script_input input = {.text = slice_text("return 1"), .code_cache = texts};

    for (unsigned i = 0; i < 4; i++) {
        struct script *script = begin(texts, text);

        assert_true(script_is_read_only(script));
        script_delete(script);
        input.is_read_only = i % 2;
        script = script_new(&input, &BOUNDS);
        assert_int_equal(script_is_read_only(script), i % 2);
        script_delete(script);
    }
    script_code_cache_delete(texts);
}

/* Runs that collect garbage, add many strings or are aborted must not change later runs. */
TEST(test_every_run_from_a_snapshot_starts_alike)
{
    static const char *const ACTIONS[] = {
        "return 1",
        "collectgarbage()",
        "collectgarbage('step') collectgarbage('step')",
        "collectgarbage('stop') local t = {} for i = 1, 5000 do t[i] = 's' .. i end",
        "for i = 1, 5000 do local t = {'s' .. i} end",
        "getmetatable('').__index = nil return math.pi, struct.pack('b', 1)",
        "local function f() return 1 + f() end pcall(f)",
        "while true do pcall(error, {}) end",
        "pcall(table.sort, {1, 2}, function() redis.call('get', 'k') end)",
    };
    static uint8_t constants[256u << 10];
    struct script_code_cache *texts = script_code_cache_new(1u << 20);
    char text[1000];
    struct slice action;
    struct script_input input = {.args = &action, .arg_count = 1, .code_cache = texts};
    uint64_t work = 0;

    (void)snprintf(text, sizeof text,
                   "--%0500d\nlocal function f(s) return loadstring(s)() end f(ARGV[1]) "
                   "return cjson.encode({a = 1, b = ('x'):rep(3)})",
                   0);
    input.text = slice_text(text);
    for (unsigned i = 0; i < 2 + 2 * sizeof ACTIONS / sizeof *ACTIONS + 1; i++) {
        struct script *script;
        const uint8_t *area;

        action = slice_text(ACTIONS[i > 2 && i % 2 ? i / 2 - 1 : 0]);
        script = script_new(&input, &(struct script_limits){1000000, 8u << 20});
        area = script->memory.region + SCRIPT_REGION_SIZE;
        if (i == 2)
            memcpy(constants, area, script->memory.constant_size);
        if (i >= 2)
            assert_memory_equal(area, constants, script->memory.constant_size);
        (void)script_resume(script, SLICE_NONE);
        work = i == 2 ? script_spent(script) : work;
        if (i >= 2 && i % 2 == 0) {
            assert_int_equal(script_spent(script), work);
            assert_true(slice_equal(script_reply(script),
                                    slice_text("$17\r\n{\"a\":1,\"b\":\"xxx\"}\r\n")));
        }
        script_delete(script);
    }
    script_code_cache_delete(texts);
}

TEST(test_more_scripts_than_regions_can_wait)
{
    struct script_code_cache *texts = script_code_cache_new(1u << 20);
    struct script *scripts[40];
    char text[60], reply[20];

    for (unsigned round = 0; round < 3; round++) {
        for (unsigned i = 0; i < 40; i++) {
            (void)snprintf(text, sizeof text, "return redis.call('get', 'k') + %u", i % 7 + round);
            scripts[i] = begin(texts, text);
            assert_int_equal(script_resume(scripts[i], SLICE_NONE), SCRIPT_CALLING);
        }
        for (unsigned i = 0; i < 40; i++) {
            (void)snprintf(reply, sizeof reply, ":%u\r\n", i % 7 + round);
            assert_int_equal(script_resume(scripts[i], slice_text(":0\r\n")), SCRIPT_DONE);
            assert_true(slice_equal(script_reply(scripts[i]), slice_text(reply)));
            script_delete(scripts[i]);
        }
    }
    script_code_cache_delete(texts);
}

TEST(test_a_text_is_not_mistaken_for_a_sha)
{
    static const char SHA[] = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
    struct script_code_cache *texts = script_code_cache_new(1u << 20);
    struct script_input input = {
        .text = slice_text("return 1"), .sha = slice_text(SHA), .code_cache = texts};

    for (unsigned i = 0; i < 2; i++) {
        struct script *script = script_new(&input, &BOUNDS);

        assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_DONE);
        assert_true(slice_equal(script_reply(script), slice_text(":1\r\n")));
        script_delete(script);
        script = begin(texts, SHA);
        assert_true(slice_has_prefix(script_reply(script), slice_text("-ERR Error compiling")));
        script_delete(script);
    }
    script_code_cache_delete(texts);
}

/* The first run compiles the text, the second loads its bytecode, and the others use a snapshot. */
TEST(test_a_large_script_with_libraries_gets_a_snapshot)
{
    struct script_code_cache *texts = script_code_cache_new(1u << 20);
    char text[20000];
    size_t size = (size_t)snprintf(text, sizeof text, "local t = {}\n");
    uint64_t work[4];

    for (unsigned i = 0; i < 300; i++)
        size += (size_t)snprintf(text + size, sizeof text - size,
                                 "t[%u] = function(x) return x .. 'a%u' end\n", i, i);
    (void)snprintf(text + size, sizeof text - size,
                   "local s = cjson.encode(1 / 3) cjson.encode_number_precision(2) "
                   "return {s, pcall(function() cjson.x = t[7]('') end) or 0}");
    for (unsigned i = 0; i < 4; i++) {
        struct script *script = begin(texts, text);

        work[i] = script_spent(script);
        assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_DONE);
        assert_true(slice_equal(script_reply(script),
                                slice_text("*2\r\n$16\r\n0.33333333333333\r\n:0\r\n")));
        script_delete(script);
        assert_run(texts, "return 1", ":1\r\n");
    }
    assert_true(work[2] == work[3] && work[3] < work[1] / 20);
    script_code_cache_delete(texts);
}
