/* script_string_test.c: beside Redis' own replies (string.txt). */
#include "test.h"
#include "like_redis.h"

TEST(test_replies_are_those_of_redis)
{
    assert_like_redis("string");
}
