/* redis_hash_test.c: fields of a hash. */
#include "redis_call.h"

TEST(test_fields)
{
    call_new();
    SAYS("hset k b 2 a 1", ":2");
    SAYS("hset k b 3 c 4", ":1");
    SAYS("hset k b 3 c", "-ERR wrong number of arguments for 'hset' command");
    SAYS("hget k b", "$1 3");
    SAYS("hmget k a x", "*2 $1 1 $-1");
    SAYS("hgetall k", "*6 $1 a $1 1 $1 b $1 3 $1 c $1 4");
    SAYS("hkeys k", "*3 $1 a $1 b $1 c");
    SAYS("hvals k", "*3 $1 1 $1 3 $1 4");
    SAYS("hlen k", ":3");
    SAYS("hstrlen k a", ":1");
    SAYS("hexists k x", ":0");
    SAYS("hsetnx k a 9", ":0");
    SAYS("hsetnx k d 9", ":1");
    SAYS("hdel k a b c x", ":3");
    SAYS("hdel k d", ":1");
    SAYS("exists k", ":0");
    SAYS("hget k a", "$-1");
}

TEST(test_numbers)
{
    call_new();
    SAYS("hincrby k n 5", ":5");
    SAYS("hincrbyfloat k n 0.5", "$3 5.5");
    SAYS("hincrby k n 1", "-ERR hash value is not an integer");
    SAYS("hset k t x", ":1");
    SAYS("hincrbyfloat k t 1", "-ERR hash value is not a float");
    SAYS("hset k t ''", ":0");
    SAYS("hincrbyfloat k t 1", "-ERR hash value is not a float");
    SAYS("hincrby k big 9223372036854775807", ":9223372036854775807");
    SAYS("hincrby k big 1", "-ERR increment or decrement would overflow");
}

TEST(test_some_of_them)
{
    call_new();
    SAYS("hrandfield k", "$-1");
    SAYS("hrandfield k 2", "*0");
    SAYS("hset k a 1 b 2", ":2");
    SAYS("hrandfield k 5 withvalues", "*4 $1 a $1 1 $1 b $1 2");
    SAYS("hscan k 0 match a*", "*2 $1 0 *2 $1 a $1 1");
    SAYS("hscan k x", "-ERR invalid cursor");
    SAYS("hscan k 0 count 0", "-ERR syntax error");
    call_protocol(3);
    SAYS("hgetall k", "%2 $1 a $1 1 $1 b $1 2");
}

TEST(test_hgetdel_and_novalues)
{
    call_new();
    SAYS("hset k a 1 b 2", ":2");
    SAYS("hscan k 0 novalues match *", "*2 $1 0 *2 $1 a $1 b");
    SAYS("hscan k 0 match novalues", "*2 $1 0 *0");
    SAYS("hscan k 0 noscores", "-ERR syntax error");
    assert_non_null(strstr(call("hgetdel k fields 2 a"), "-ERR numfields"));
    SAYS("hgetdel k fields 3 a x a", "*3 $1 1 $-1 $-1");
    SAYS("hgetdel k fields 1 b", "*1 $1 2");
    SAYS("exists k", ":0");
}
