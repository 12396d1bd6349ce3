/* redis_zset_test.c: what commands about members of a sorted set reply, as redis-server does. */
#include "redis_call.h"

TEST(test_scores)
{
    call_new();
    SAYS("ZADD z 2 b 1 a 2 b", ":2");
    SAYS("ZADD z 3 a 3 c", ":1");
    SAYS("ZADD z CH 4 a 3 c", ":1");
    SAYS("ZSCORE z a", "$1 4");
    SAYS("ZSCORE z x", "$-1");
    SAYS("ZMSCORE z b x", "*2 $1 2 $-1");
    SAYS("ZCARD z", ":3");
    SAYS("ZINCRBY z 0.5 b", "$3 2.5");
    SAYS("ZINCRBY z -1 new", "$2 -1");
    SAYS("ZREM z a new x", ":2");
    SAYS("ZREM z b c", ":2");
    SAYS("EXISTS z", ":0");
}

TEST(test_options)
{
    call_new();
    SAYS("ZADD z XX 1 a", ":0");
    SAYS("EXISTS z", ":0");
    SAYS("ZADD z 5 a", ":1");
    SAYS("ZADD z NX 9 a 1 b", ":1");
    SAYS("ZADD z XX CH 9 a 1 c", ":1");
    SAYS("ZADD z GT CH 8 a 2 b 7 d", ":2");
    SAYS("ZADD z LT CH 8 a 2 b", ":1");
    SAYS("ZADD z NX INCR 1 a", "$-1");
    SAYS("ZADD z GT INCR 0 a", "$-1");
    SAYS("ZADD z XX INCR 1 a", "$1 9");
    SAYS("ZADD z NX XX 1 a", "-ERR XX and NX options at the same time are not compatible");
    SAYS("ZADD z LT GT 1 a", "-ERR GT, LT, and/or NX options at the same time are not compatible");
    SAYS("ZADD z INCR 1 a 1 b", "-ERR INCR option supports a single increment-element pair");
    SAYS("ZADD z NX 1", "-ERR syntax error");
    SAYS("ZADD z 1 a b", "-ERR syntax error");
    SAYS("ZADD z 1 a b c", "-ERR value is not a valid float");
    SAYS("ZCARD z", ":3");
}

/* Scores are doubles: their order, their ends, and what is none. */
TEST(test_numbers)
{
    static const char *const none[] = {"", "nan", "1e400", "1e-400", "1x", "--1"};
    struct slice args[] = {slice_text("ZADD"), slice_text("z"), SLICE_NONE, slice_text("m")};

    call_new();
    SAYS("ZADD z 1e300 e -inf a -2.5 b +inf f -0 c 0.1 d", ":6");
    SAYS("ZRANGE z 0 -1 WITHSCORES", "*12 $1 a $4 -inf $1 b $4 -2.5 $1 c $1 0 $1 d $19 "
                                     "0.10000000000000001 $1 e $23 1.0000000000000001e+300 $1 f $3 "
                                     "inf");
    SAYS("ZINCRBY z -inf f", "-ERR resulting score is not a number (NaN)");
    for (size_t i = 0; i < sizeof(none) / sizeof(none[0]); i++) {
        args[2] = slice_text(none[i]);
        assert_string_equal(call_bytes(args, 4), "-ERR value is not a valid float");
    }
}

TEST(test_ranks_and_pops)
{
    call_new();
    SAYS("ZRANK z a", "$-1");
    SAYS("ZPOPMIN z", "*0");
    SAYS("ZADD z 1 b 1 a 0 c 5 d", ":4");
    SAYS("ZRANK z b", ":2");
    SAYS("ZREVRANK z b", ":1");
    SAYS("ZPOPMIN z", "*2 $1 c $1 0");
    SAYS("ZPOPMAX z 2", "*4 $1 d $1 5 $1 b $1 1");
    SAYS("ZPOPMAX z 0", "*0");
    SAYS("ZPOPMIN z -1", "-ERR value is out of range, must be positive");
    SAYS("ZPOPMIN z 1 2", "-ERR syntax error");
    SAYS("ZRANDMEMBER z 3 WITHSCORES", "*2 $1 a $1 1");
    SAYS("ZRANDMEMBER z 9223372036854775807 WITHSCORES", "-ERR value is out of range");
    SAYS("ZPOPMIN z 9", "*2 $1 a $1 1");
    SAYS("EXISTS z", ":0");
}

TEST(test_newer_protocol)
{
    call_new();
    call_protocol(3);
    SAYS("ZADD z INCR 1.5 a", ",1.5");
    SAYS("ZADD z 2 b", ":1");
    SAYS("ZADD z NX INCR 1 a", "_");
    SAYS("ZSCAN z 0", "*2 $1 0 *4 $1 a $3 1.5 $1 b $1 2");
    SAYS("ZRANDMEMBER z 9 WITHSCORES", "*2 *2 $1 a ,1.5 *2 $1 b ,2");
    SAYS("ZPOPMIN z", "*2 $1 a ,1.5");
    SAYS("ZPOPMIN z 1", "*1 *2 $1 b ,2");
}

TEST(test_scan)
{
    call_new();
    SAYS("ZADD z 100000000000000000 big 0.5 half -3 low", ":3");
    SAYS("ZSCAN z 0 MATCH *l*", "*2 $1 0 *4 $4 half $3 0.5 $3 low $2 -3");
    SAYS("ZSCAN z 0 MATCH big", "*2 $1 0 *2 $3 big $18 100000000000000000");
}

/* What DUMP gives is taken back, and nothing that only looks like it. */
TEST(test_restore)
{
    struct slice args[] = {slice_text("RESTORE"), slice_text("z"), slice_text("0"), SLICE_NONE};
    uint8_t copy[256];
    size_t size;

    call_new();
    SAYS("ZADD z 1 a 2 b", ":2");
    size = (size_t)strtoul(call("DUMP z") + 1, NULL, 10);
    assert_in_range(size, 1, sizeof(copy));
    memcpy(copy, strchr(call("DUMP z"), ' ') + 1, size);
    call_new();
    args[3] = slice_of(copy, size);
    assert_string_equal(call_bytes(args, 4), "+OK");
    SAYS("ZRANGE z 0 -1 WITHSCORES", "*4 $1 a $1 1 $1 b $1 2");
    for (size_t i = 0; i < size; i++) { /* whatever it is taken for, it can be read */
        call_new();
        copy[i] ^= 9;
        (void)call_bytes(args, 4);
        (void)call("ZRANGE z 0 -1 WITHSCORES");
        (void)call("ZRANGEBYLEX z - +");
        (void)call("ZPOPMAX z");
        copy[i] ^= 9;
    }
}

TEST(test_withscore_and_noscores)
{
    call_new();
    SAYS("zadd k 1.5 a 2 b", ":2");
    SAYS("zrank k a withscore", "*2 :0 $3 1.5");
    SAYS("zrevrank k a withscore", "*2 :1 $3 1.5");
    SAYS("zrank k x withscore", "*-1");
    SAYS("zrank k a withscores", "-ERR syntax error");
    SAYS("zscan k 0 noscores", "*2 $1 0 *2 $1 a $1 b");
}
