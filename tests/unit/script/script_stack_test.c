/* script_stack_test.c: errors, calls and waiting on another stack leave this one as it was. */
#include "test.h"
#include "script_room.h"

TEST(test_scripts_wait_inside_of_each_others_time)
{
    static const char TEXT[] = "local n = 0 for i = 1, 100 do pcall(error, 'x') "
                               "n = n + redis.call('X', i) end return n";
    struct script_input input = {.text = slice_text(TEXT)};
    struct script *scripts[8];

    for (unsigned i = 0; i < 8; i++) {
        scripts[i] = script_new(&input, &(struct script_limits){1000000, 1u << 20});
        assert_int_equal(script_resume(scripts[i], SLICE_NONE), SCRIPT_CALLING);
    }
    for (unsigned turn = 1; turn <= 100; turn++) {
        for (unsigned i = 0; i < 8; i++) {
            char reply[20];

            snprintf(reply, sizeof reply, ":%u\r\n", i);
            assert_int_equal(script_resume(scripts[i], slice_text(reply)),
                             turn < 100 ? SCRIPT_CALLING : SCRIPT_DONE);
        }
    }
    for (unsigned i = 0; i < 8; i++) {
        char wanted[20];

        snprintf(wanted, sizeof wanted, ":%u\r\n", 100 * i);
        assert_true(slice_equal(script_reply(scripts[i]), slice_text(wanted)));
        script_delete(scripts[i]);
    }
}

/* The deepest calls there are, and at their end what takes the most. */
TEST(test_the_deepest_calls_fit)
{
    static const char *const LAST[] = {
        "string.find(('a'):rep(8192), ('a?'):rep(4096))",
        "string.find(('a'):rep(8192), ('a-'):rep(4096))",
        "cjson.encode(deep)",
        "cjson.decode(('['):rep(1000) .. (']'):rep(1000))",
        "loadstring('return ' .. ('('):rep(190) .. '1' .. (')'):rep(190))",
        "loadstring(('a = function() '):rep(190) .. (' end'):rep(190))",
        "('x'):rep(5000):gsub('.', '%0%0')",
    };
    static uint8_t untouched[64u << 10];

    for (unsigned i = 0; i < sizeof LAST / sizeof LAST[0]; i++) {
        char text[1000];
        struct script_input input = {.text = {(const uint8_t *)text, 0}};
        struct script *script;

        snprintf(text, sizeof text,
                 "local deep, most, now = {}, 0, 0 for i = 1, 990 do deep = {deep} end "
                 "local function f() now = now + 1 most = math.max(most, now) "
                 "pcall(function() %s end) pcall(string.gsub, 'x', 'x', f) now = now - 1 end "
                 "f() return most",
                 LAST[i]);
        input.text = slice_text(text);
        script = script_new(&input, &(struct script_limits){100000000, 64u << 20});
        memset(script->stack->memory, 0xA5, sizeof untouched);
        memset(untouched, 0xA5, sizeof untouched);
        assert_int_equal(script_resume(script, SLICE_NONE), SCRIPT_DONE);
        assert_true(slice_has_prefix(script_reply(script), slice_text(":")));
        assert_memory_equal(script->stack->memory, untouched, sizeof untouched);
        script_delete(script);
    }
}
