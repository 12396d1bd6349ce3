/* script_msgpack_test.c: beside Redis' own replies (msgpack.txt). */
#include "test.h"
#include "like_redis.h"

TEST(test_replies_are_those_of_redis)
{
    assert_like_redis("msgpack");
}

/* 0xC1 is no type. Each input has it within a table in a map, next to a number. */
TEST(test_an_unknown_type_is_an_error_at_any_depth)
{
    assert_string_equal(
        run_script("for _, bytes in ipairs{'\\129\\1\\220\\0\\1\\193', '\\129\\193\\195',"
                   "                       '\\129\\1\\146\\220\\0\\1\\193\\1'} do "
                   "  local ok, message = pcall(cmsgpack.unpack, bytes) "
                   "  assert(not ok and message:find('Bad data format'), message) "
                   "end return 1"),
        ":1\r\n");
}

TEST(test_the_string_nan_is_a_valid_key)
{
    assert_string_equal(run_script("return cmsgpack.unpack(cmsgpack.pack{nan = 7}).nan"), ":7\r\n");
}
