/* script_test.c: the door: waiting for replies, bounds, and an end at any moment. */
#include "test.h"
#include "like_redis.h"
#include "bytes.h"

static const struct script_limits BOUNDS = {1000000, 4u << 20};

static struct script *begin(const char *text)
{
    struct script_input input = {.text = slice_text(text), .seed = 7};

    return script_new(&input, &BOUNDS);
}

TEST(test_commands_wait_for_their_replies)
{
    struct script *script = begin("return redis.call('GET', 'a') .. redis.call('GET', 'b')");
    uint32_t count;
    const struct slice *words;

    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_CALLING);
    words = script_call(script, &count);
    assert_int_equal(count, 2);
    assert_true(slice_equal(words[1], slice_text("a")));
    assert_int_equal(script_resume(script, slice_text("$1\r\nx\r\n")), SCRIPT_CALLING);
    assert_true(slice_equal(script_call(script, &count)[1], slice_text("b")));
    assert_int_equal(script_resume(script, slice_text("$1\r\ny\r\n")), SCRIPT_DONE);
    assert_true(slice_equal(script_reply(script), slice_text("$2\r\nxy\r\n")));
    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_DONE);
    script_delete(script);
}

TEST(test_many_run_beside_each_other)
{
    struct script *scripts[20];

    for (unsigned i = 0; i < 20; i++) {
        scripts[i] = begin("return pcall(redis.call, 'PING') and 5");
        assert_int_equal(script_resume(scripts[i], SLICE_NONE), SCRIPT_CALLING);
    }
    for (unsigned i = 0; i < 20; i += 2) {
        assert_int_equal(script_resume(scripts[i], slice_text("+PONG\r\n")), SCRIPT_DONE);
        assert_true(slice_equal(script_reply(scripts[i]), slice_text(":5\r\n")));
    }
    for (unsigned i = 0; i < 20; i++)
        script_delete(scripts[i]);
    script_delete(NULL);
}

TEST(test_what_is_beyond_a_bound_is_stopped)
{
    static const char *const TEXTS[] = {
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "while true do coroutine.wrap(function() end)() end",
        "table.sort({1, 2, 3}, function() while true do end end)",
        "local t = {} for i = 1, 20000 do t[i] = i end while true do table.insert(t, 1, 1) end",
        "local t = {} for i = 1, 20000 do t[i] = i end while true do table.sort(t) end",
        "local s = ('x'):rep(1e5) while true do s = s:sub(2) .. 'y' end",
        "local s = ('x'):rep(1e6) while true do s:find('y', 1, true) end",
        "local s = ('x'):rep(1e6) while true do redis.sha1hex(s) end",
    };
    static const char *const LARGE[] = {
        "local t = {} while true do t[#t + 1] = 'x' .. #t end",
        "local s = 'x' while true do s = s .. s end",
        "while true do pcall(string.rep, 'x', 1e9) end",
        "local t = {} for i = 1, 40 do t = {t, t} end return t",
        "return table.concat({}, 'x', 1, 0) .. string.rep(string.rep('x', 1e3), 1e6)",
    };
    unsigned pauses;

    for (unsigned i = 0; i < sizeof TEXTS / sizeof TEXTS[0]; i++)
        assert_string_equal(run_script(TEXTS[i]),
                            "-ERR the script needs more than 1000000 instructions\r\n");
    for (unsigned i = 0; i < sizeof LARGE / sizeof LARGE[0]; i++)
        assert_string_equal(run_script_within(LARGE[i], 50000000, &pauses),
                            "-ERR the script needs more than 8388608 bytes of memory\r\n");
}

TEST(test_a_script_pauses_in_a_large_reply_that_its_caller_has_freed)
{
    enum { COUNT = 50000 };
    uint64_t work = 0;
    struct script_input input = {.text = slice_text("return redis.call('X')[50000]"),
                                 .slice_work = &work};
    struct script *script = script_new(&input, &BOUNDS);
    char *reply = malloc(16 * COUNT);
    size_t size = (size_t)snprintf(reply, 16, "*%d\r\n", COUNT);

    for (int i = 1; i <= COUNT; i++)
        size += (size_t)snprintf(reply + size, 16, "$5\r\n%05d\r\n", i);
    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_CALLING);
    assert_int_equal(script_resume(script, slice_of(reply, size)), SCRIPT_PAUSED);
    memset(reply, 0, size);
    do
        work = 0;
    while (script_resume(script, SLICE_NONE) == SCRIPT_PAUSED);
    assert_true(slice_equal(script_reply(script), slice_text("$5\r\n50000\r\n")));
    script_delete(script);
    free(reply);
}

TEST(test_a_short_script_does_not_pause_when_others_have_used_the_slice)
{
    uint64_t work = 2 * SCRIPT_SLICE;
    struct script_input input = {.text = slice_text("return ('x'):rep(3)"), .slice_work = &work};
    struct script *script = script_new(&input, &BOUNDS);

    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_DONE);
    script_delete(script);
    input.text = slice_text("for i = 1, 20000 do end");
    script = script_new(&input, &BOUNDS);
    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_PAUSED);
    script_delete(script);
}

TEST(test_a_bound_below_the_least_is_told)
{
    struct script_input input = {.text = slice_text("return 1")};
    struct script *script = script_new(&input, &(struct script_limits){1000, 1000});

    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_ABORTED);
    assert_true(slice_has_prefix(script_reply(script), slice_text("-ERR the script needs more")));
    script_delete(script);
}

/* Deep calls, patterns and texts fit the stack or are errors. */
TEST(test_nothing_outgrows_the_stack)
{
    static const char *const TEXTS[] = {
        "local function f(s) return (s:gsub('.', f)) end return f('x')",
        "local function f() return coroutine.wrap(f)() end return f()",
        "return loadstring('return ' .. string.rep('(', 5000) .. '1')",
        "return loadstring('return ' .. string.rep('{', 5000))",
        "return loadstring(string.rep('a = function() ', 5000))",
        "return string.find(string.rep('a', 4000), string.rep('a?', 4000))",
        "return string.find('a', string.rep('a?', 400000))",
        "local t = {} for i = 1, 1e4 do t = {t} end return t",
        "local t = {} t.__index = function(a, k) return a[k] end return setmetatable(t, t).x",
        "return tostring(setmetatable({}, {__tostring = function(t) return tostring(t) end}))",
    };

    for (unsigned i = 0; i < sizeof TEXTS / sizeof TEXTS[0]; i++)
        assert_true(strlen(run_script(TEXTS[i])) > 0);
}

TEST(test_equal_input_gives_equal_replies)
{
    static const char TEXT[] = "local t = {} for i = 1, 50 do t['k' .. i * 7] = i end "
                               "local o = {math.random(1e9), os.clock()} "
                               "for k in pairs(t) do o[#o + 1] = k end return table.concat(o, ' ')";
    char first[4096];

    snprintf(first, sizeof first, "%s", run_script(TEXT));
    assert_string_equal(first, run_script(TEXT));
}

TEST(test_who_may_write)
{
    struct script *script = begin("#!lua flags=no-writes\nreturn redis.call('SET', 'a', 'b')");
    struct script_input input = {.text = slice_text("return 1"), .is_read_only = true};

    assert_true(script_is_read_only(script));
    script_delete(script);
    script = begin("redis.setresp(3) redis.call('PING')");
    assert_false(script_is_read_only(script));
    assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_CALLING);
    assert_true(script_call_is_resp3(script));
    script_delete(script);
    script = script_new(&input, &BOUNDS);
    assert_true(script_is_read_only(script));
    script_delete(script);
}

TEST(test_bytes_that_are_no_reply_are_an_error)
{
    static const char *const REPLIES[] = {"",
                                          "x",
                                          "+OK",
                                          "$5\r\nab\r\n",
                                          "*2\r\n:1\r\n",
                                          ":1\r\n:2\r\n",
                                          "$9223372036854775807\r\n",
                                          "*9999999999\r\n",
                                          "%1\r\n:1\r\n"};

    for (unsigned i = 0; i < sizeof REPLIES / sizeof REPLIES[0]; i++) {
        struct script *script = begin("return redis.pcall('X').err");

        assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_CALLING);
        assert_int_equal(script_resume(script, slice_text(REPLIES[i])), SCRIPT_DONE);
        assert_non_null(
            memmem(script_reply(script).data, script_reply(script).size, "cannot be read", 14));
        script_delete(script);
    }
}
