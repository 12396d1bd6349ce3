/* redis_stream_claim_test.c: what is pending is taken over, in the replies that redis-server 7.0
 * gives. */
#include "redis_call.h"

TEST(test_claim)
{
    call_new();
    SAYS("XCLAIM s g bob 0 1-1", "-NOGROUP No such key 's' or consumer group 'g'");
    SAYS("XADD s 1-1 a 1", "$3 1-1");
    SAYS("XADD s 2-1 a 2", "$3 2-1");
    SAYS("XADD s 3-1 a 3", "$3 3-1");
    SAYS("XADD s 4-1 a 4", "$3 4-1");
    SAYS("XGROUP CREATE s g 0", "+OK");
    SAYS("XREADGROUPOF s g bob COUNT 3 >",
         "*1 *2 $1 s *3 *2 $3 1-1 *2 $1 a $1 1 *2 $3 2-1 *2 $1 a $1 2 *2 $3 3-1 *2 $1 a $1 3");
    SAYS("XCLAIM s g amy 5000 1-1", "*0");
    SAYS("XCLAIM s g amy 0 1-1 4-1", "*1 *2 $3 1-1 *2 $1 a $1 1");
    SAYS("XCLAIM s g amy 0 2-1 JUSTID IDLE 60000 RETRYCOUNT 7", "*1 $3 2-1");
    SAYS("XCLAIM s g amy 0 4-1 FORCE JUSTID", "*1 $3 4-1");
    SAYS("XPENDING s g", "*4 :4 $3 1-1 $3 4-1 *2 *2 $3 amy $1 3 *2 $3 bob $1 1");
    SAYS("XPENDING s g IDLE 50000 - + 9", "*1 *4 $3 2-1 $3 amy :60000 :7");
    SAYS("XCLAIM s g amy x 1-1", "-ERR Invalid min-idle-time argument for XCLAIM");
    SAYS("XCLAIM s g amy 0 1-1 IDLE x", "-ERR Invalid IDLE option argument for XCLAIM");
    SAYS("XCLAIM s g amy 0 1-1 FOO", "-ERR Unrecognized XCLAIM option 'FOO'");
    SAYS("XDEL s 1-1", ":1");
    SAYS("XCLAIM s g bob 0 1-1", "*0");
    SAYS("XPENDING s g", "*4 :3 $3 2-1 $3 4-1 *2 *2 $3 amy $1 2 *2 $3 bob $1 1");
    SAYS("XCLAIM s g bob 0 LASTID 9-9", "*0");
    SAYS("XREADGROUPOF s g bob >", "*-1");
}

TEST(test_autoclaim)
{
    call_new();
    SAYS("XADD s 1-1 a 1", "$3 1-1");
    SAYS("XADD s 2-1 a 2", "$3 2-1");
    SAYS("XADD s 3-1 a 3", "$3 3-1");
    SAYS("XADD s 4-1 a 4", "$3 4-1");
    SAYS("XGROUP CREATE s g 0", "+OK");
    SAYS("XAUTOCLAIM s g amy 0 -", "*3 $3 0-0 *0 *0");
    SAYS("XREADGROUPOF s g bob >", "*1 *2 $1 s *4 *2 $3 1-1 *2 $1 a $1 1 *2 $3 2-1 *2 $1 a $1 2 *2 "
                                   "$3 3-1 *2 $1 a $1 3 *2 $3 4-1 *2 $1 a $1 4");
    SAYS("XDEL s 2-1", ":1");
    SAYS("XAUTOCLAIM s g amy 5000 -", "*3 $3 0-0 *0 *1 $3 2-1");
    SAYS("XAUTOCLAIM s g amy 0 - COUNT 2",
         "*3 $3 4-1 *2 *2 $3 1-1 *2 $1 a $1 1 *2 $3 3-1 *2 $1 a $1 3 *0");
    SAYS("XAUTOCLAIM s g amy 0 3-1 JUSTID", "*3 $3 0-0 *2 $3 3-1 $3 4-1 *0");
    SAYS("XAUTOCLAIM s g amy 0 (3-1 COUNT 1 JUSTID", "*3 $3 0-0 *1 $3 4-1 *0");
    SAYS("XAUTOCLAIM s g amy 0 - COUNT 0", "-ERR COUNT must be > 0");
    SAYS("XAUTOCLAIM s g amy x -", "-ERR Invalid min-idle-time argument for XAUTOCLAIM");
    SAYS("XAUTOCLAIM s g amy 0 - FOO", "-ERR syntax error");
    SAYS("XAUTOCLAIM s x amy 0 -", "-NOGROUP No such key 's' or consumer group 'x'");
    SAYS("XPENDING s g", "*4 :3 $3 1-1 $3 4-1 *1 *2 $3 amy $1 3");
}
