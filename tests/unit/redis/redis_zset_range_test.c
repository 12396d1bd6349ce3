/* redis_zset_range_test.c: ranges of a sorted set, as redis-server tells them. */
#include "redis_call.h"

static void five(void)
{
    call_new();
    SAYS("ZADD z 1 a 2 b 3 c 4 d 5 e", ":5");
}

TEST(test_by_rank)
{
    five();
    SAYS("ZRANGE z 1 2", "*2 $1 b $1 c");
    SAYS("ZRANGE z -2 -1", "*2 $1 d $1 e");
    SAYS("ZRANGE z 3 1", "*0");
    SAYS("ZRANGE z 9 10", "*0");
    SAYS("ZRANGE z -9 0 WITHSCORES", "*2 $1 a $1 1");
    SAYS("ZRANGE z 0 1 REV", "*2 $1 e $1 d");
    SAYS("ZREVRANGE z 1 2 WITHSCORES", "*4 $1 d $1 4 $1 c $1 3");
    SAYS("ZRANGE z 0 1 LIMIT 1 -1", "*2 $1 a $1 b");
    SAYS("ZRANGE z 0 -1 LIMIT 0 1",
         "-ERR syntax error, LIMIT is only supported in combination with "
         "either BYSCORE or BYLEX");
    SAYS("ZRANGE z 0 x", "-ERR value is not an integer or out of range");
    call_protocol(3);
    SAYS("ZRANGE z 0 0 WITHSCORES", "*1 *2 $1 a ,1");
}

TEST(test_by_score)
{
    five();
    SAYS("ZRANGEBYSCORE z 2 3", "*2 $1 b $1 c");
    SAYS("ZRANGEBYSCORE z (2 (4", "*1 $1 c");
    SAYS("ZRANGEBYSCORE z (2 (2", "*0");
    SAYS("ZRANGEBYSCORE z 4 2", "*0");
    SAYS("ZRANGEBYSCORE z -inf +inf LIMIT 1 2", "*2 $1 b $1 c");
    SAYS("ZRANGEBYSCORE z -inf +inf LIMIT 4 -1", "*1 $1 e");
    SAYS("ZRANGEBYSCORE z -inf +inf LIMIT -1 2", "*0");
    SAYS("ZREVRANGEBYSCORE z +inf 2 LIMIT 1 2", "*2 $1 d $1 c");
    SAYS("ZRANGE z (5 2 BYSCORE REV WITHSCORES LIMIT 0 1", "*2 $1 d $1 4");
    SAYS("ZCOUNT z (1 inf", ":4");
    SAYS("ZCOUNT z 3 1", ":0");
    SAYS("ZCOUNT z a 1", "-ERR min or max is not a float");
    SAYS("ZRANGEBYSCORE z 1 2 REV", "-ERR syntax error");
}

TEST(test_by_name)
{
    call_new();
    SAYS("ZADD z 0 d 0 a 0 c 0 b", ":4");
    SAYS("ZRANGEBYLEX z - +", "*4 $1 a $1 b $1 c $1 d");
    SAYS("ZRANGEBYLEX z [b (d", "*2 $1 b $1 c");
    SAYS("ZRANGEBYLEX z (b [bb", "*0");
    SAYS("ZRANGEBYLEX z + -", "*0");
    SAYS("ZREVRANGEBYLEX z + [b LIMIT 1 1", "*1 $1 c");
    SAYS("ZRANGE z [c - BYLEX REV", "*3 $1 c $1 b $1 a");
    SAYS("ZLEXCOUNT z (a +", ":3");
    SAYS("ZLEXCOUNT z a +", "-ERR min or max not valid string range item");
    SAYS("ZRANGE z - + BYLEX WITHSCORES",
         "-ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    SAYS("ZREMRANGEBYLEX z [b [c", ":2");
    SAYS("ZRANGE z 0 -1", "*2 $1 a $1 d");
}

/* As redis-server 7.0 answers where scores differ. */
TEST(test_names_of_different_scores)
{
    call_new();
    SAYS("ZADD z 1 b 2 a 3 d 4 c", ":4");
    SAYS("ZRANGEBYLEX z [b +", "*4 $1 b $1 a $1 d $1 c");
    SAYS("ZRANGEBYLEX z [c +", "*2 $1 d $1 c");
    SAYS("ZREVRANGEBYLEX z + [b", "*2 $1 c $1 d");
    SAYS("ZRANGEBYLEX z - [a", "*0");
}

TEST(test_removing)
{
    five();
    SAYS("ZREMRANGEBYRANK z 9 10", ":0");
    SAYS("ZREMRANGEBYRANK z 0 0", ":1");
    SAYS("ZREMRANGEBYSCORE z (2 3", ":1");
    SAYS("ZRANGE z 0 -1", "*3 $1 b $1 d $1 e");
    SAYS("ZSCORE z c", "$-1");
    SAYS("ZREMRANGEBYSCORE z -inf inf", ":3");
    SAYS("EXISTS z", ":0");
}

/* Both orders hold over many boxes, and back to front too. */
TEST(test_many)
{
    char line[80], reply[80];

    call_new();
    for (int i = 0; i < 3000; i++) {
        snprintf(line, sizeof(line), "ZADD z %d member:%04d", i * 7919 % 3000 - 1500, i);
        SAYS(line, ":1");
    }
    for (int i = 0; i < 3000; i += 7) {
        int score = i * 7919 % 3000 - 1500;

        snprintf(line, sizeof(line), "ZRANK z member:%04d", i);
        snprintf(reply, sizeof(reply), ":%d", score + 1500);
        SAYS(line, reply);
        snprintf(line, sizeof(line), "ZCOUNT z (%d inf", score);
        snprintf(reply, sizeof(reply), ":%d", 1499 - score);
        SAYS(line, reply);
    }
    assert_non_null(strstr(call("ZREVRANGE z 0 -1"), "*3000 $11 member:"));
    SAYS("ZREMRANGEBYRANK z 100 2899", ":2800");
    SAYS("ZCARD z", ":200");
    SAYS("ZCOUNT z -1500 (-1400", ":100");
    SAYS("ZLEXCOUNT z - +", ":200");
}
