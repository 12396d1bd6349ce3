/* redis_stream_test.c: what belongs to one group or consumer of a stream is nobody else's. */
#include <stdio.h>

#include "redis_call.h"

#define ENTRIES 600

static char line[128];
#define LINE(...) (snprintf(line, sizeof line, __VA_ARGS__), call(line))

static void fill(void)
{
    call_new();
    for (int i = 1; i <= ENTRIES; i++)
        LINE("XADD s %d-1 n %d", i, i);
    SAYS("XGROUP CREATE s a 0", "+OK");
    SAYS("XGROUP CREATE s b 0", "+OK");
    for (int i = 0; i < ENTRIES / 2; i++) { /* in turn */
        (void)call("XREADGROUPOF s a bob COUNT 1 >");
        (void)call("XREADGROUPOF s a bobby COUNT 1 >");
        (void)call("XREADGROUPOF s b bob COUNT 2 >");
    }
}

TEST(test_consumers)
{
    fill();
    SAYS("XPENDING s a", "*4 :600 $3 1-1 $5 600-1 *2 *2 $3 bob $3 300 *2 $5 bobby $3 300");
    SAYS("XPENDING s b", "*4 :600 $3 1-1 $5 600-1 *1 *2 $3 bob $3 600");
    for (int i = 1; i <= ENTRIES; i += 3)
        assert_string_equal(LINE("XACK s a %d-1", i), ":1");
    SAYS("XPENDING s a", "*4 :400 $3 2-1 $5 600-1 *2 *2 $3 bob $3 200 *2 $5 bobby $3 200");
    SAYS("XGROUP DELCONSUMER s a bob", ":200");
    SAYS("XPENDING s a", "*4 :200 $3 2-1 $5 600-1 *1 *2 $5 bobby $3 200");
    SAYS("XREADGROUPOF s a bob 0", "*1 *2 $1 s *0");
    SAYS("XPENDING s b", "*4 :600 $3 1-1 $5 600-1 *1 *2 $3 bob $3 600");
}

TEST(test_groups_with_one_name)
{
    fill();
    SAYS("XGROUP DESTROY s a", ":1");
    SAYS("XGROUP CREATE s a 0", "+OK");
    SAYS("XPENDING s a", "*4 :0 $-1 $-1 *-1");
    SAYS("XINFO CONSUMERS s a", "*0");
    SAYS("XREADGROUPOF s a bob COUNT 1 >", "*1 *2 $1 s *1 *2 $3 1-1 *2 $1 n $1 1");
    SAYS("XPENDING s a", "*4 :1 $3 1-1 $3 1-1 *1 *2 $3 bob $1 1");
    SAYS("XPENDING s b", "*4 :600 $3 1-1 $5 600-1 *1 *2 $3 bob $3 600");
}

/* What was given out can be removed from the stream, and stays pending until it is looked at. */
TEST(test_removed_entries)
{
    fill();
    SAYS("XTRIM s MAXLEN ~ 10", ":500");
    SAYS("XTRIM s MAXLEN 10", ":90");
    SAYS("XAUTOCLAIM s b eve 0 - COUNT 1", "*3 $3 2-1 *0 *1 $3 1-1");
    (void)call("XAUTOCLAIM s b eve 0 - COUNT 10000");
    SAYS("XPENDING s b", "*4 :10 $5 591-1 $5 600-1 *1 *2 $3 eve $2 10");
}
