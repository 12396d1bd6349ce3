/* script_say_test.c: beside Redis' own replies (say.txt). */
#include "test.h"
#include "like_redis.h"

TEST(test_replies_are_those_of_redis)
{
    assert_like_redis("say");
}

#define RAISING "setmetatable({}, {__index = function() error('ran') end})"

TEST(test_no_metamethod_runs_after_the_script_has_ended)
{
    assert_string_equal(run_script("return {verbatim_string = " RAISING "}"), "*0\r\n");
    assert_memory_equal(run_script("error(" RAISING ")"), "-ERR unknown error", 18);
}
