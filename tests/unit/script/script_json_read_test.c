/* script_json_read_test.c: beside Redis' own replies (json_read.txt). */
#include "test.h"
#include "like_redis.h"

TEST(test_replies_are_those_of_redis)
{
    assert_like_redis("json_read");
}
