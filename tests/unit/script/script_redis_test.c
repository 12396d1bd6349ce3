/* script_redis_test.c: beside Redis' own replies (redis.txt). */
#include "test.h"
#include "bytes.h"
#include "like_redis.h"
#include "script.h"

TEST(test_replies_are_those_of_redis)
{
    assert_like_redis("redis");
}
