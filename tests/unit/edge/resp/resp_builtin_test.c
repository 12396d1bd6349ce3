/* resp_builtin_test.c: composed commands reply as redis-server 7.0 does. */
#include "resp_owner.h"

static void assert_replies(const char *const (*rows)[2])
{
    for (int is_together = 0; is_together < 2; is_together++) {
        struct owner *owner = is_together ? owner_open_together() : owner_open();

        for (size_t i = 0; rows[i][0]; i++)
            owner_says(owner, rows[i][0], rows[i][1]);
        assert_int_equal(owner->programs > 0, is_together);
        owner_close(owner);
    }
}

TEST(test_sorted_sets)
{
    static const char *const rows[][2] = {
        {"ZADD a 1 x 2 y", ":2\r\n"},
        {"ZADD b 3 y", ":1\r\n"},
        {"ZUNION 2 a b WITHSCORES", "*4\r\n$1\r\nx\r\n$1\r\n1\r\n$1\r\ny\r\n$1\r\n5\r\n"},
        {"ZINTERSTORE c 2 a b WEIGHTS 2 1", ":1\r\n"},
        {"ZSCORE c y", "$1\r\n7\r\n"},
        {"ZDIFFSTORE c 2 b a", ":0\r\n"},
        {"EXISTS c", ":0\r\n"},
        {"ZINTERCARD 2 a b LIMIT 5", ":1\r\n"},
        {"ZUNION 0 a", "-ERR at least 1 input key is needed for 'zunion' command\r\n"},
        {"ZUNION x a", "-ERR value is not an integer or out of range\r\n"},
        {"ZUNION 3 a b", "-ERR syntax error\r\n"},
        {"ZINTERCARD 3 a b", "-ERR syntax error\r\n"},
        {"SINTERCARD 3 a b", "-ERR Number of keys can't be greater than number of args\r\n"},
        {"SINTERCARD 1 a LIMIT", "-ERR syntax error\r\n"},
        {"ZRANGESTORE c a 0 0", ":1\r\n"},
        {"ZRANGE c 0 -1", "*1\r\n$1\r\nx\r\n"},
        {"GEOADD g 13.361389 38.115556 Palermo", ":1\r\n"},
        {"GEORADIUS g 15 37 200 km STORE c", ":1\r\n"},
        {"ZCARD c", ":1\r\n"},
        {"GEORADIUS g 15 37 200 km", "*1\r\n$7\r\nPalermo\r\n"},
        {"GEOSEARCHSTORE c none FROMLONLAT 15 37 BYRADIUS 200 km", ":0\r\n"},
        {"EXISTS c", ":0\r\n"},
        {NULL, NULL},
    };

    assert_replies(rows);
}

TEST(test_set_operations)
{
    static const char *const rows[][2] = {
        {"SADD a a b c d", ":4\r\n"},
        {"SADD b c d e", ":3\r\n"},
        {"SADD c d f", ":2\r\n"},
        {"SUNION c b", "*4\r\n$1\r\nc\r\n$1\r\nd\r\n$1\r\ne\r\n$1\r\nf\r\n"},
        {"SINTER a b c", "*1\r\n$1\r\nd\r\n"},
        {"SDIFF a b c", "*2\r\n$1\r\na\r\n$1\r\nb\r\n"},
        {"SINTERCARD 2 a b", ":2\r\n"},
        {"SINTERCARD 2 a b LIMIT 1", ":1\r\n"},
        {"SUNIONSTORE a a none b", ":5\r\n"},
        {"SINTER a none", "*0\r\n"},
        {"ZADD x 1 a 2 b inf c", ":3\r\n"},
        {"ZADD y 10 b -inf c 5 d", ":3\r\n"},
        {"SUNION a x", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"},
        {"ZUNION 2 x y", "*4\r\n$1\r\nc\r\n$1\r\na\r\n$1\r\nd\r\n$1\r\nb\r\n"},
        {"ZUNIONSTORE z 3 x y a", ":5\r\n"},
        {"ZMSCORE z b c e", "*3\r\n$2\r\n13\r\n$1\r\n1\r\n$1\r\n1\r\n"},
        {"ZINTER 2 x y WITHSCORES AGGREGATE MIN",
         "*4\r\n$1\r\nc\r\n$4\r\n-inf\r\n$1\r\nb\r\n$1\r\n2\r\n"},
        {"ZINTER 2 x y WITHSCORES AGGREGATE MAX",
         "*4\r\n$1\r\nb\r\n$2\r\n10\r\n$1\r\nc\r\n$3\r\ninf\r\n"},
        {"ZUNIONSTORE z 2 x y WEIGHTS 0 0.5", ":4\r\n"},
        {"ZMSCORE z a c d", "*3\r\n$1\r\n0\r\n$4\r\n-inf\r\n$3\r\n2.5\r\n"},
        {"ZDIFF 2 x y WITHSCORES", "*2\r\n$1\r\na\r\n$1\r\n1\r\n"},
        {"ZUNION 2 x y WEIGHTS 1 x", "-ERR weight value is not a float\r\n"},
        {"ZUNION 2 x y AGGREGATE AVG", "-ERR syntax error\r\n"},
        {"ZDIFF 2 x y AGGREGATE SUM", "-ERR syntax error\r\n"},
        {"ZUNIONSTORE z 2 x y WITHSCORES", "-ERR syntax error\r\n"},
        {"ZINTERCARD 2 x y LIMIT -1", "-ERR LIMIT can't be negative\r\n"},
        {NULL, NULL},
    };

    assert_replies(rows);
}

TEST(test_texts)
{
    static const char *const rows[][2] = {
        {"SET a foof", "+OK\r\n"},
        {"SET b f", "+OK\r\n"},
        {"BITOP AND c a b", ":4\r\n"},
        {"BITOP XOR c b b none", ":1\r\n"},
        {"BITOP OR c none", ":0\r\n"},
        {"EXISTS c", ":0\r\n"},
        {"BITOP NOT c a b", "-ERR BITOP NOT must be called with a single source key.\r\n"},
        {"BITOP NOR c a b", "-ERR syntax error\r\n"},
        {"LCS a b", "$1\r\nf\r\n"},
        {"LCS a b LEN", ":1\r\n"},
        {"RPUSH l 1", ":1\r\n"},
        {"LCS a l", "-ERR The specified keys must contain string values\r\n"},
        {"PFADD h 1 2", ":1\r\n"},
        {"PFADD i 2 3", ":1\r\n"},
        {"PFCOUNT h i", ":3\r\n"},
        {"PFMERGE j h i", "+OK\r\n"},
        {"PFCOUNT j", ":3\r\n"},
        {"PFCOUNT a l", "-WRONGTYPE Key is not a valid HyperLogLog string value.\r\n"},
        {NULL, NULL},
    };

    assert_replies(rows);
}

TEST(test_sort)
{
    static const char *const rows[][2] = {
        {"RPUSH l 3 1 2", ":3\r\n"},
        {"SET w1 9", "+OK\r\n"},
        {"SET w2 8", "+OK\r\n"},
        {"SET w3 7", "+OK\r\n"},
        {"HSET h1 name one", ":1\r\n"},
        {"SORT l", "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n"},
        {"SORT l DESC LIMIT 0 1", "*1\r\n$1\r\n3\r\n"},
        {"SORT l DESC ASC LIMIT 0 1", "*1\r\n$1\r\n1\r\n"},
        {"SORT l BY w* LIMIT 1 2 GET # GET h*->name",
         "*4\r\n$1\r\n2\r\n$-1\r\n$1\r\n1\r\n$3\r\none\r\n"},
        {"SORT l BY none GET w* STORE m", ":3\r\n"},
        {"LRANGE m 0 -1", "*3\r\n$1\r\n7\r\n$1\r\n9\r\n$1\r\n8\r\n"},
        {"SORT l STORE m", ":3\r\n"},
        {"LINDEX m 0", "$1\r\n1\r\n"},
        {"SORT none STORE m", ":0\r\n"},
        {"EXISTS m", ":0\r\n"},
        {"SORT_RO l STORE m", "-ERR syntax error\r\n"},
        {"SORT l LIMIT 0 x", "-ERR value is not an integer or out of range\r\n"},
        {NULL, NULL},
    };

    assert_replies(rows);
}

TEST(test_no_list_is_not_no_string)
{
    static const char *const rows[][2] = {
        {"LMPOP 2 a b LEFT", "*-1\r\n"},
        {"ZMPOP 2 a b MIN", "*-1\r\n"},
        {"XREAD STREAMS a b 0 0", "*-1\r\n"},
        {"XGROUP CREATE x g 0 MKSTREAM", "+OK\r\n"},
        {"XGROUP CREATE y g 0 MKSTREAM", "+OK\r\n"},
        {"XREADGROUP GROUP g c STREAMS x y > >", "*-1\r\n"},
        {"LMOVE a b LEFT LEFT", "$-1\r\n"},
        {"EVAL return~redis.call('lmpop',2,'a','b','left') 0", "$-1\r\n"},
        {"MULTI", "+OK\r\n"},
        {"BLPOP a b 0", "+QUEUED\r\n"},
        {"BZPOPMIN a b 0", "+QUEUED\r\n"},
        {"BLMOVE a b LEFT LEFT 0", "+QUEUED\r\n"},
        {"EXEC", "*3\r\n*-1\r\n*-1\r\n$-1\r\n"},
        {NULL, NULL},
    };

    assert_replies(rows);
}

TEST(test_an_error_undoes_the_earlier_parts)
{
    static const char *const rows[][2] = {
        {"RPUSH l x", ":1\r\n"},
        {"SADD s x", ":1\r\n"},
        {"LMOVE l s LEFT LEFT",
         "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"},
        {"SMOVE s l x", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"},
        {"EXISTS l s", ":2\r\n"},
        {NULL, NULL},
    };

    assert_replies(rows);
}

TEST(test_counts_are_integers)
{
    static const char *const rows[][2] = {
        {"LMPOP 0x1 l LEFT", "-ERR numkeys should be greater than 0\r\n"},
        {"LMPOP 1 l LEFT COUNT 1.5", "-ERR count should be greater than 0\r\n"},
        {"LMPOP 9223372036854775807 l LEFT", "-ERR syntax error\r\n"},
        {"ZUNION 01 a", "-ERR value is not an integer or out of range\r\n"},
        {"MSETEX 2147483647 a 1", "-ERR syntax error\r\n"},
        {NULL, NULL},
    };

    assert_replies(rows);
}

TEST(test_streams)
{
    static const char *const rows[][2] = {
        {"XADD x 1-0 f v", "$3\r\n1-0\r\n"},
        {"XADD x 2-0 f v", "$3\r\n2-0\r\n"},
        {"XREAD COUNT 2 COUNT 1 STREAMS none x 0 0",
         "*1\r\n*2\r\n$1\r\nx\r\n*1\r\n*2\r\n$3\r\n1-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n"},
        {"XREAD COUNT 1 COUNT 1", "-ERR syntax error\r\n"},
        {"XGROUP CREATE x g 1", "+OK\r\n"},
        {"XREADGROUP GROUP g c STREAMS x >",
         "*1\r\n*2\r\n$1\r\nx\r\n*1\r\n*2\r\n$3\r\n2-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n"},
        {"XDEL x 2", ":1\r\n"},
        {"XREADGROUP GROUP g c STREAMS x 0",
         "*1\r\n*2\r\n$1\r\nx\r\n*1\r\n*2\r\n$3\r\n2-0\r\n*-1\r\n"},
        {NULL, NULL},
    };

    assert_replies(rows);
}

TEST(test_msetex_sets_all_keys_or_none)
{
    for (int is_together = 0; is_together < 2; is_together++) {
        struct owner *owner = is_together ? owner_open_together() : owner_open();

        owner_says(owner, "MSETEX 2 a 1 b 2 EX 50 NX", ":1\r\n");
        owner_says(owner, "MSETEX 2 c 3 b 4 NX", ":0\r\n");
        owner_says(owner, "MSETEX 2 b 4 c 3 XX", ":0\r\n");
        owner_says(owner, "MSETEX 1 b 5 XX KEEPTTL", ":1\r\n");
        owner_says(owner, "MSETEX 1 a 6 NX EX 0",
                   "-ERR invalid expire time in 'msetex' command\r\n");
        owner_says(owner, "MSETEX 2 a 6", "-ERR syntax error\r\n");
        owner_says(owner, "MSETEX 1 a 6 EX", "-ERR syntax error\r\n");
        owner_says(owner, "MGET a b c", "*3\r\n$1\r\n1\r\n$1\r\n5\r\n$-1\r\n");
        owner_says(owner, "TTL b", ":50\r\n");
        owner_says(owner, "COMMAND GETKEYS MSETEX 2 a 1 b 2 NX", "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
        owner_close(owner);
    }
}
