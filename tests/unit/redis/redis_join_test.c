/* redis_join_test.c: members of several keys are joined as redis-server 7.0 does it. */
#include "redis_call.h"

#define KEYS 3u
static struct slice keys[KEYS]; /* what JOINS told of them */
static char rooms[KEYS][2000];

/* Keeps the members of the key in a place. */
static void keep_members(unsigned place, const char *name)
{
    char words[64];
    const char *reply;

    snprintf(words, sizeof words, "JOINS k %s", name);
    reply = call(words);
    keys[place] = slice_of(rooms[place], strtoul(reply + 1, NULL, 10));
    assert_in_range(keys[place].size, 1, sizeof rooms[place]);
    memcpy(rooms[place], strchr(reply, ' ') + 1, keys[place].size);
}

/* Does so with a key that a command makes. */
static void keep(unsigned place, const char *line, const char *name)
{
    call_new();
    (void)call(line);
    keep_members(place, name);
}

/* Joins the first `count` of them. */
static void joined(const char *name, unsigned count, const char *options, const char *reply)
{
    struct slice args[20] = {slice_text("JOINED"), slice_text("k"), slice_text(name)};
    char digits[8];
    uint32_t at = 4;

    snprintf(digits, sizeof digits, "%u", count);
    args[3] = slice_text(digits);
    for (unsigned i = 0; i < count; i++)
        args[at++] = keys[i];
    for (size_t size; *options; options += size + (options[size] == ' ')) {
        size = strcspn(options, " ");
        args[at++] = slice_of(options, size);
    }
    assert_string_equal(call_bytes(args, at), reply);
}

TEST(test_sets)
{
    keep(0, "SADD k a b c d", "sunion");
    keep(1, "SADD k c d e", "sunion");
    keep(2, "SADD k d f", "sunion");
    joined("sunion", 3, "", "*6 $1 a $1 b $1 c $1 d $1 e $1 f");
    joined("sinter", 2, "", "*2 $1 c $1 d");
    joined("sinter", 3, "", "*1 $1 d");
    joined("sdiff", 3, "", "*2 $1 a $1 b");
    joined("sintercard", 2, "", ":2");
    joined("sintercard", 2, "LIMIT 1", ":1");
    joined("sunion", 2, "WEIGHTS 1 2", "-ERR syntax error");
    joined("nothing", 2, "", "-ERR syntax error");
    keys[1] = SLICE_NONE;
    joined("sunion", 2, "", "*4 $1 a $1 b $1 c $1 d");
    joined("sinter", 2, "", "*0");
    joined("sinterstore", 2, "", "*2 :0 $-1");
    keys[1] = slice_text("no value");
    joined("sinter", 2, "", "-ERR the payload was not produced by DUMP");
    call_new();
    SAYS("JOINS k sunion", "$-1");
    SAYS("ZADD k 1 a", ":1");
    SAYS("JOINS k sunion", "-WRONGTYPE Operation against a key holding the wrong kind of value");
}

TEST(test_sorted_sets)
{
    keep(0, "ZADD k 1 a 2 b inf c", "zunion");
    keep(1, "ZADD k 10 b -inf c 5 d", "zunion");
    keep(2, "SADD k b", "zunion");
    joined("zunion", 2, "", "*4 $1 c $1 a $1 d $1 b");
    joined("zunion", 3, "WITHSCORES", "*8 $1 c $1 0 $1 a $1 1 $1 d $1 5 $1 b $2 13");
    joined("zinter", 2, "WITHSCORES AGGREGATE MIN", "*4 $1 c $4 -inf $1 b $1 2");
    joined("zinter", 2, "WITHSCORES AGGREGATE MAX", "*4 $1 b $2 10 $1 c $3 inf");
    joined("zunion", 2, "WEIGHTS 0 0.5 WITHSCORES",
           "*8 $1 c $4 -inf $1 a $1 0 $1 d $3 2.5 $1 b $1 5");
    joined("zdiff", 2, "WITHSCORES", "*2 $1 a $1 1");
    joined("zintercard", 3, "", ":1");
    joined("zunion", 2, "WEIGHTS 1 x", "-ERR weight value is not a float");
    joined("zunion", 2, "AGGREGATE AVG", "-ERR syntax error");
    joined("zdiff", 2, "AGGREGATE SUM", "-ERR syntax error");
    joined("zunionstore", 2, "WITHSCORES", "-ERR syntax error");
    joined("zintercard", 2, "LIMIT -1", "-ERR LIMIT can't be negative");
    call_protocol(3);
    joined("zdiff", 2, "WITHSCORES", "*1 *2 $1 a ,1");
}

/* One is searched, the other walked through. */
TEST(test_of_different_sizes)
{
    char line[20];

    call_new();
    for (unsigned i = 0; i < 200; i++) {
        snprintf(line, sizeof line, "SADD k %u", i);
        (void)call(line);
    }
    keep_members(0, "sinter");
    keep(1, "SADD k 7 x 150", "sinter");
    joined("sinter", 2, "", "*2 $3 150 $1 7");
    keep(1, "SADD k 7 x", "sinter");
    joined("sintercard", 2, "", ":1");
}
