/* resp_same_test.c: what Redis 7.0.15 answers, and so do three peers here: each row is a command
 * and the reply of redis-server to it, in this order, in an empty database. The commands of a row
 * may go to any peer. What differs on purpose stands in docs/reference/redis.md. */
#include "redis.h"

#define PEERS 3u

static uint16_t ports[PEERS];

static const struct {
    const char *words, *reply;
} rows[] = {
    /* numbers */
    {"SET k v", "+OK\r\n"},
    {"EXPIRE k -abc", "-ERR value is not an integer or out of range\r\n"},
    {"EXPIRE k 007", "-ERR value is not an integer or out of range\r\n"},
    {"EXPIRE k \"\"", "-ERR value is not an integer or out of range\r\n"},
    {"EXPIRE k ~5", "-ERR value is not an integer or out of range\r\n"},
    {"EXPIRE k 5x", "-ERR value is not an integer or out of range\r\n"},
    {"EXPIRE k +5", "-ERR value is not an integer or out of range\r\n"},
    {"PEXPIRE k 1.5", "-ERR value is not an integer or out of range\r\n"},
    {"EXPIRE k 9223372036854775807", "-ERR invalid expire time in 'expire' command\r\n"},
    {"EXPIRE k -9223372036854775807", "-ERR invalid expire time in 'expire' command\r\n"},
    {"PEXPIRE k 9223372036854775807", "-ERR invalid expire time in 'pexpire' command\r\n"},
    {"GET k", "$1\r\nv\r\n"},
    {"EXPIRE k 0", ":1\r\n"},
    {"EXISTS k", ":0\r\n"},
    {"SET k v", "+OK\r\n"},
    {"EXPIRE k -1", ":1\r\n"},
    {"EXISTS k", ":0\r\n"},
    {"INCRBY n \"\"", "-ERR value is not an integer or out of range\r\n"},
    {"INCRBY n 007", "-ERR value is not an integer or out of range\r\n"},
    {"INCRBY n -0", "-ERR value is not an integer or out of range\r\n"},
    {"INCRBY n +1", "-ERR value is not an integer or out of range\r\n"},
    {"DECRBY n \"\"", "-ERR value is not an integer or out of range\r\n"},
    {"EXISTS n", ":0\r\n"},
    {"INCRBY n 5", ":5\r\n"},
    {"INCRBY n -7", ":-2\r\n"},
    {"DECRBY n -9223372036854775808", "-ERR decrement would overflow\r\n"},
    {"INCRBY n 9223372036854775808", "-ERR value is not an integer or out of range\r\n"},
    {"GET n", "$2\r\n-2\r\n"},
    {"HINCRBY h n \"\"", "-ERR value is not an integer or out of range\r\n"},
    {"HINCRBY h n 01", "-ERR value is not an integer or out of range\r\n"},
    {"HINCRBY h n 5", ":5\r\n"},
    {"SET t v EX 07", "-ERR value is not an integer or out of range\r\n"},
    {"SET t v EX \"\"", "-ERR value is not an integer or out of range\r\n"},
    {"SET t v PX -1", "-ERR invalid expire time in 'set' command\r\n"},
    {"SET t v PX 0", "-ERR invalid expire time in 'set' command\r\n"},
    {"SET t v EX 9223372036854775807", "-ERR invalid expire time in 'set' command\r\n"},
    {"SETEX t 0 v", "-ERR invalid expire time in 'setex' command\r\n"},
    {"SETEX t x v", "-ERR value is not an integer or out of range\r\n"},
    {"SCAN 0 COUNT 010", "-ERR value is not an integer or out of range\r\n"},
    {"SCAN 0 COUNT x", "-ERR value is not an integer or out of range\r\n"},
    {"SCAN 0 COUNT 0", "-ERR syntax error\r\n"},
    {"SCAN x", "-ERR invalid cursor\r\n"},
    {"HELLO 03", "-ERR Protocol version is not an integer or out of range\r\n"},
    {"HELLO x", "-ERR Protocol version is not an integer or out of range\r\n"},
    {"HELLO 4", "-NOPROTO unsupported protocol version\r\n"},
    {"CLIENT SETNAME", "-ERR wrong number of arguments for 'client|setname' command\r\n"},
    {"CLIENT ID x", "-ERR wrong number of arguments for 'client|id' command\r\n"},
    /* ends */
    {"SET t v PX 500", "+OK\r\n"},
    {"SET t v EXAT 4000000000", "+OK\r\n"},
    {"EXPIRETIME t", ":4000000000\r\n"},
    {"PEXPIRETIME t", ":4000000000000\r\n"},
    {"SET t w KEEPTTL", "+OK\r\n"},
    {"EXPIRETIME t", ":4000000000\r\n"},
    {"SET t v", "+OK\r\n"},
    {"EXPIRETIME t", ":-1\r\n"},
    {"EXPIRETIME nothing", ":-2\r\n"},
    {"PEXPIRETIME nothing", ":-2\r\n"},
    {"PSETEX t 999950000 v", "+OK\r\n"},
    {"TTL t", ":9999"},
    {"SETEX t 999950 v", "+OK\r\n"},
    {"TTL t", ":9999"},
    {"SET t v EXAT 1", "+OK\r\n"},
    {"GET t", "$-1\r\n"},
    {"SET t v", "+OK\r\n"},
    {"EXPIREAT t 4000000001", ":1\r\n"},
    {"EXPIRETIME t", ":4000000001\r\n"},
    {"PEXPIREAT t 4000000002000", ":1\r\n"},
    {"EXPIRETIME t", ":4000000002\r\n"},
    {"EXPIREAT t 1", ":1\r\n"},
    {"GET t", "$-1\r\n"},
    {"SET t v", "+OK\r\n"},
    {"EXPIRE t 100 XX", ":0\r\n"},
    {"EXPIRE t 100 GT", ":0\r\n"},
    {"EXPIRE t 100 LT", ":1\r\n"},
    {"EXPIRE t 200 LT", ":0\r\n"},
    {"EXPIRE t 50 GT", ":0\r\n"},
    {"EXPIRE t 200 GT", ":1\r\n"},
    {"EXPIRE t 100 NX", ":0\r\n"},
    {"PEXPIRE t 999950000 xx gt", ":1\r\n"},
    {"TTL t", ":9999"},
    {"PERSIST t", ":1\r\n"},
    {"PERSIST t", ":0\r\n"},
    {"GETEX t", "$1\r\nv\r\n"},
    {"GETEX t EX 999950", "$1\r\nv\r\n"},
    {"TTL t", ":9999"},
    {"GETEX t PERSIST", "$1\r\nv\r\n"},
    {"TTL t", ":-1\r\n"},
    {"GETEX t EX 5 PX 5", "-ERR syntax error\r\n"},
    {"GETEX t NX", "-ERR syntax error\r\n"},
    {"GETEX t PXAT 1", "$1\r\nv\r\n"},
    {"GETEX t", "$-1\r\n"},
    /* options of SET */
    {"SET o 1 NX NX", "+OK\r\n"},
    {"SET o 2 XX XX", "+OK\r\n"},
    {"SET o 3 EX 500 EX 600", "+OK\r\n"},
    {"SET o 4 NX XX", "-ERR syntax error\r\n"},
    {"SET o 4 EX 5 PX 6", "-ERR syntax error\r\n"},
    {"SET o 4 KEEPTTL EX 5", "-ERR syntax error\r\n"},
    {"SET o 4 EX", "-ERR syntax error\r\n"},
    {"SET o 4 GT", "-ERR syntax error\r\n"},
    {"SET o 5 GET", "$1\r\n3\r\n"},
    {"SET o 6 NX GET", "$1\r\n5\r\n"},
    {"SET o 7 XX GET", "$1\r\n5\r\n"},
    {"SET o2 1 XX GET", "$-1\r\n"},
    {"SET o2 1 NX GET", "$-1\r\n"},
    {"SET o2 2 XX KEEPTTL", "+OK\r\n"},
    {"GETSET o 8", "$1\r\n7\r\n"},
    {"GETSET o3 9", "$-1\r\n"},
    {"GET o3", "$1\r\n9\r\n"},
    /* counters are strings */
    {"INCR c", ":1\r\n"},
    {"INCR c", ":2\r\n"},
    {"GETEX c EX 999950", "$1\r\n2\r\n"},
    {"TTL c", ":9999"},
    {"GETDEL c", "$1\r\n2\r\n"},
    {"EXISTS c", ":0\r\n"},
    {"GETDEL c", "$-1\r\n"},
    /* a key goes with its last member */
    {"SADD s x y", ":2\r\n"},
    {"SREM s x x", ":1\r\n"},
    {"SREM s x", ":0\r\n"},
    {"SREM s y", ":1\r\n"},
    {"EXISTS s", ":0\r\n"},
    {"TYPE s", "+none\r\n"},
    {"TTL s", ":-2\r\n"},
    {"GET s", "$-1\r\n"},
    {"STRLEN s", ":0\r\n"},
    {"SMEMBERS s", "*0\r\n"},
    {"SET s 1", "+OK\r\n"},
    {"SADD s a", "-WRONGTYPE "},
    {"DEL s", ":1\r\n"},
    {"SADD s a", ":1\r\n"},
    {"PERSIST s", ":0\r\n"},
    {"SETNX s 1", ":0\r\n"},
    {"SET s 1 NX", "$-1\r\n"},
    {"SREM s a", ":1\r\n"},
    {"SET s 1 XX", "$-1\r\n"},
    {"SETNX s 1", ":1\r\n"},
    {"DEL s", ":1\r\n"},
    {"SADD s a", ":1\r\n"},
    {"SREM s a", ":1\r\n"},
    {"HSET s f 1", ":1\r\n"},
    {"TYPE s", "+hash\r\n"},
    {"HDEL s f f", ":1\r\n"},
    {"TYPE s", "+none\r\n"},
    {"SADD s a", ":1\r\n"},
    {"SREM s a", ":1\r\n"},
    {"INCR s", ":1\r\n"},
    {"DEL s", ":1\r\n"},
    {"SADD s a", ":1\r\n"},
    {"SREM s a", ":1\r\n"},
    {"PFADD s x y z", ":1\r\n"},
    {"PFCOUNT s", ":3\r\n"},
    {"DEL s", ":1\r\n"},
    {"SADD s a", ":1\r\n"},
    {"SREM s a", ":1\r\n"},
    {"MSET s 1 s2 2", "+OK\r\n"},
    {"MGET s s2", "*2\r\n$1\r\n1\r\n$1\r\n2\r\n"},
    {"DEL s", ":1\r\n"},
    {"SADD s a", ":1\r\n"},
    {"SREM s a", ":1\r\n"},
    {"SET s v GET", "$-1\r\n"},
    {"GETSET s w", "$1\r\nv\r\n"},
    {"DEL s", ":1\r\n"},
    {"SADD s a", ":1\r\n"},
    {"SREM s a", ":1\r\n"},
    {"EXPIRE s 100", ":0\r\n"},
    {"GETDEL s", "$-1\r\n"},
    {"TOUCH s s2 s2 nothing", ":2\r\n"},
    /* hashes */
    {"HSET i n 1", ":1\r\n"},
    {"HSET i n 2 m 3", ":1\r\n"},
    {"HINCRBY i c 5", ":5\r\n"},
    {"HSET i c 6", ":0\r\n"},
    {"HGET i c", "$1\r\n6\r\n"},
    {"HSETNX i c 7", ":0\r\n"},
    {"HSETNX i d 7", ":1\r\n"},
    {"HSETNX i d 8", ":0\r\n"},
    {"HEXISTS i c", ":1\r\n"},
    {"HEXISTS i x", ":0\r\n"},
    {"HEXISTS nothing x", ":0\r\n"},
    {"HMGET i n x c", "*3\r\n$1\r\n2\r\n$-1\r\n$1\r\n6\r\n"},
    {"HMGET nothing a", "*1\r\n$-1\r\n"},
    {"HMSET i a 1 b", "-ERR wrong number of arguments for 'hmset' command\r\n"},
    {"HMSET i n 4 a 1", "+OK\r\n"},
    {"HKEYS i", "*5\r\n$1\r\na\r\n$1\r\nc\r\n$1\r\nd\r\n$1\r\nm\r\n$1\r\nn\r\n"},
    {"HVALS i", "*5\r\n$1\r\n1\r\n$1\r\n6\r\n$1\r\n7\r\n$1\r\n3\r\n$1\r\n4\r\n"},
    {"HDEL i n n a m c d x", ":5\r\n"},
    {"HKEYS i", "*0\r\n"},
    {"HGETALL i", "*0\r\n"},
    {"HLEN i", ":0\r\n"},
    {"EXISTS i", ":0\r\n"},
    {"HKEYS nothing", "*0\r\n"},
    /* keys */
    {"MSET img/1 a img/2 b doc/1 c", "+OK\r\n"},
    {"KEYS img/?", "*2\r\n$5\r\nimg/1\r\n$5\r\nimg/2\r\n"},
    {"KEYS [d]*", "*1\r\n$5\r\ndoc/1\r\n"},
    {"KEYS img/[^1]", "*1\r\n$5\r\nimg/2\r\n"},
    {"KEYS img*", "*2\r\n$5\r\nimg/1\r\n$5\r\nimg/2\r\n"},
    {"SCAN 0 MATCH img/1 TYPE string COUNT 1000", "*2\r\n$1\r\n0\r\n*1\r\n$5\r\nimg/1\r\n"},
    {"SCAN 0 MATCH img/* TYPE set COUNT 1000", "*2\r\n$1\r\n0\r\n*0\r\n"},
    {"TIME x", "-ERR wrong number of arguments for 'time' command\r\n"},
};

FIXTURE(setup)
{
    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++)
        ports[i] = redis_start(cluster_add(), "storage.engine=memory");
    cluster_await_full(PEERS);
    return 0;
}

/* A reply may go on behind what stands in the row: times pass. */
TEST(test_replies_are_those_of_redis)
{
    int fds[PEERS];
    unsigned wrong = 0;

    for (unsigned i = 0; i < PEERS; i++)
        fds[i] = redis_connect(ports[i]);
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *reply = redis_ask(fds[i % PEERS], rows[i].words);

        if (strncmp(reply, rows[i].reply, strlen(rows[i].reply)) == 0)
            continue;
        print_message("%s\n  redis: %s  here:  %s", rows[i].words, rows[i].reply, reply);
        wrong++;
    }
    assert_int_equal(wrong, 0);
    for (unsigned i = 0; i < PEERS; i++)
        close(fds[i]);
}

/* Clients send all of it in one piece: nothing between MULTI and EXEC may be carried out. */
TEST(test_a_transaction_is_refused_as_a_whole)
{
    static const char *const sent[] = {"MULTI",    "INCR m", "WHAT",
                                       "SET m2 v", "EXEC",   "EXISTS m m2"};
    char text[1024];
    size_t size = 0;
    int fd = redis_connect(ports[0]);
    const char *reply;

    for (unsigned i = 0; i < sizeof sent / sizeof sent[0]; i++)
        size += redis_spell(text + size, sizeof text - size, sent[i]);
    redis_send(fd, text, size);
    reply = redis_read(fd, "\r\n:0\r\n");
    assert_memory_equal(reply, "+OK\r\n-ERR not executed", 22);
    assert_non_null(strstr(reply, "\r\n-EXECABORT "));
    close(fd);
}

/* Others wait for each answer. */
TEST(test_a_transaction_ends_where_the_client_says)
{
    static const struct {
        const char *words, *reply;
    } steps[] = {{"EXEC", "-ERR EXEC without MULTI\r\n"},
                 {"DISCARD", "-ERR DISCARD without MULTI\r\n"},
                 {"MULTI", "+OK\r\n"},
                 {"MULTI", "-ERR MULTI calls can not be nested\r\n"},
                 {"EXEC", "*0\r\n"},
                 {"MULTI", "+OK\r\n"},
                 {"SET w 1", "-ERR not executed"},
                 {"DISCARD", "+OK\r\n"},
                 {"SET w 2 NX", "+OK\r\n"}};
    char text[64];
    int fd = redis_connect(ports[0]);

    for (unsigned i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        redis_send(fd, text, redis_spell(text, sizeof text, steps[i].words));
        assert_memory_equal(redis_read(fd, ""), steps[i].reply, strlen(steps[i].reply));
    }
    close(fd);
}

/* Redis says nothing to an array of nothing, and one version everywhere. */
TEST(test_small_things_of_the_protocol)
{
    int fd = redis_connect(ports[0]);

    redis_send(fd, "*0\r\n*-1\r\n", 9);
    assert_string_equal(redis_ask(fd, "PING"), "+PONG\r\n");
    assert_non_null(strstr(redis_ask(fd, "HELLO 2"), "\r\nversion\r\n$5\r\n7.0.0\r\n"));
    assert_non_null(strstr(redis_ask(fd, "INFO"), "redis_version:7.0.0\r\n"));
    close(fd);
}

/* A removal that is repeated at once may find an owner that has not heard of the first. */
TEST(test_what_is_gone_is_not_counted_again)
{
    char words[64];

    for (unsigned i = 0; i < 60; i++) {
        int fd = redis_connect(ports[i % PEERS]);

        snprintf(words, sizeof words, "SADD gone%u x y", i);
        assert_string_equal(redis_ask(fd, words), ":2\r\n");
        snprintf(words, sizeof words, "SREM gone%u x x", i);
        assert_string_equal(redis_ask(fd, words), ":1\r\n");
        close(fd);
    }
}

/* The key keeps its root row, so only its elements show that it is gone. */
TEST(test_an_emptied_set_is_not_listed_and_types_are_checked)
{
    static const char *const steps[][2] = {{"SADD e:set a b c d", ":4\r\n"},
                                           {"SREM e:set a b c", ":3\r\n"},
                                           {"KEYS e:*", "*1\r\n$5\r\ne:set\r\n"},
                                           {"HGET e:set f", "-WRONGTYPE"},
                                           {"SREM e:set d", ":1\r\n"},
                                           {"KEYS e:*", "*0\r\n"},
                                           {"SCAN 0 MATCH e:*", "*2\r\n$1\r\n0\r\n*0\r\n"},
                                           {"HMGET e:set f", "*1\r\n$-1\r\n"},
                                           {"PFADD e:hll a", ":1\r\n"},
                                           {"PFADD e:hll a", ":0\r\n"},
                                           {"SISMEMBER e:hll a", "-WRONGTYPE"},
                                           {"HEXISTS e:hll a", "-WRONGTYPE"}};
    int fd = redis_connect(ports[0]);

    for (unsigned i = 0; i < sizeof steps / sizeof steps[0]; i++)
        assert_memory_equal(redis_ask(fd, steps[i][0]), steps[i][1], strlen(steps[i][1]));
    close(fd);
}

TEST(test_one_of_concurrent_conditional_writes_wins)
{
    int fds[PEERS];
    char words[64], text[128];

    for (unsigned i = 0; i < PEERS; i++)
        fds[i] = redis_connect(ports[i]);
    for (unsigned key = 0; key < 10; key++) {
        unsigned winners = 0;

        snprintf(words, sizeof words, key % 2 ? "SETNX race%u 1" : "HSETNX race%u f 1", key);
        for (unsigned i = 0; i < PEERS; i++)
            redis_send(fds[i], text, redis_spell(text, sizeof text, words));
        for (unsigned i = 0; i < PEERS; i++)
            winners += strcmp(redis_read(fds[i], "\r\n"), ":1") == 0;
        assert_int_equal(winners, 1);
    }
    for (unsigned i = 0; i < PEERS; i++)
        close(fds[i]);
}

TEST_FILE(setup, cluster_down);
