/* script_redis_test.c: beside Redis' own replies (redis.txt). */
#include "test.h"
#include "bytes.h"
#include "like_redis.h"
#include "script.h"

TEST(test_replies_are_those_of_redis)
{
    assert_like_redis("redis");
}

/* Runs a script of ours, whose commands are all answered alike. */
static void assert_tells(const char *text, const char *reply)
{
    static const struct script_limits bounds = {100000, 10u << 20};
    const struct script_input input = {
        .text = slice_text(text), .is_builtin = true, .is_resp3 = true};
    struct script *script = script_new(&input, &bounds);
    enum script_state state = script_resume(script, SLICE_NONE);

    while (state == SCRIPT_CALLING) {
        assert_true(script_call_is_resp3(script));
        state = script_resume(script, slice_text(",1.50\r\n"));
    }
    assert_true(slice_equal(script_reply(script), slice_text(reply)));
    script_delete(script);
}

TEST(test_replies_that_are_handed_on)
{
    assert_tells("redis.tell('GET', 'a') return 7", ",1.50\r\n");
}
