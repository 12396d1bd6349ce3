/* redis_window_test.c: the entries that a command selects for another key. */
#include "redis_call.h"
#include "redis_zset.h"

/* Returns the selection of a command as text: each element, or each member and its score. */
static const char *selected(const char *line)
{
    static char text[200];
    const char *reply = call(line);
    struct reader in = reader_over(slice_of(strchr(reply, ' ') + 1, strtoul(reply + 1, NULL, 10)));
    size_t size = 0;

    assert_int_equal(reply[0], '$');
    text[0] = 0;
    for (struct slice key, item; redis_entry_take(&in, &key, &item).size > 0;)
        size += (size_t)(key.size > 0 ? snprintf(text + size, sizeof text - size, "%.*s=%.17g ",
                                                 (int)key.size, key.data,
                                                 zset_score(bytes_load_u64(item.data)))
                                      : snprintf(text + size, sizeof text - size, "%.*s ",
                                                 (int)item.size, item.data));
    assert_true(reader_is_done(&in));
    return text;
}

TEST(test_ranges)
{
    call_new();
    SAYS("ZADD k 1 a 2 b 3 c", ":3");
    assert_string_equal(selected("ZRANGED k 5 6"), "");
    SAYS("ZRANGED k 0 1 WITHSCORES", "-ERR syntax error");
    assert_string_equal(selected("ZRANGED k 1 -1"), "b=2 c=3 ");
}

TEST(test_lists)
{
    call_new();
    SAYS("RPUSH k 3 1 2", ":3");
    assert_string_equal(selected("SORTED k dv 0 2"), "3 2 ");
}

TEST(test_places)
{
    call_new();
    SAYS("GEOADD k 13.361389 38.115556 Palermo 15.087269 37.502669 Catania", ":2");
    SAYS("GEOSEARCHOF k FROMMEMBER Palermo BYRADIUS 1 km WITHDIST",
         "-ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    SAYS("GEOSEARCH k FROMMEMBER Palermo BYRADIUS 1 km STOREDIST", "-ERR syntax error");
    assert_string_equal(selected("GEOSEARCHOF k FROMMEMBER Palermo BYRADIUS 200 km ASC STOREDIST"),
                        "Palermo=0 Catania=166.27415156960032 ");
}
