/* redis_aside_test.c: what a command makes for another key can be restored there. */
#include "redis_call.h"

/* Makes a new key of what a command has replied: a count and bytes. */
static void restore(const char *line, const char *count)
{
    struct slice args[] = {slice_text("RESTORE"), slice_text("k"), slice_text("0"), SLICE_NONE};
    const char *reply = call(line), *size = strchr(reply, '$') + 1;
    char bytes[2000];

    assert_memory_equal(reply, count, strlen(count));
    args[3] = slice_of(bytes, strtoul(size, NULL, 10));
    assert_in_range(args[3].size, 1, sizeof bytes);
    memcpy(bytes, strchr(size, ' ') + 1, args[3].size);
    call_new();
    assert_string_equal(call_bytes(args, 4), "+OK");
}

TEST(test_ranges)
{
    call_new();
    SAYS("ZADD k 1 a 2 b 3 c", ":3");
    SAYS("ZRANGED k 5 6", "*2 :0 $-1");
    SAYS("ZRANGED k 0 1 WITHSCORES", "-ERR syntax error");
    restore("ZRANGED k 1 -1", "*2 :2 ");
    SAYS("ZRANGE k 0 -1 WITHSCORES", "*4 $1 b $1 2 $1 c $1 3");
    SAYS("ZRANK k c", ":1");
}

TEST(test_lists)
{
    call_new();
    SAYS("RPUSH k 3 1 2", ":3");
    restore("SORTED k dv 0 2", "*2 :2 ");
    SAYS("LRANGE k 0 -1", "*2 $1 3 $1 2");
}

TEST(test_places)
{
    call_new();
    SAYS("GEOADD k 13.361389 38.115556 Palermo 15.087269 37.502669 Catania", ":2");
    SAYS("GEOSEARCHOF k FROMMEMBER Palermo BYRADIUS 1 km WITHDIST",
         "-ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    SAYS("GEOSEARCH k FROMMEMBER Palermo BYRADIUS 1 km STOREDIST", "-ERR syntax error");
    restore("GEOSEARCHOF k FROMMEMBER Palermo BYRADIUS 200 km STOREDIST", "*2 :2 ");
    SAYS("ZRANGE k 0 -1 WITHSCORES", "*4 $7 Palermo $1 0 $7 Catania $18 166.27415156960032");
}
