/* resp_test.c: Redis clients at three real peers. Every command of the table, each through another
 * peer than the one before; what they wrote over HTTP and the other way round; and H13: bytes of a
 * browser, lengths that are only claimed, commands before AUTH. */
#include "redis.h"

#define PEERS 3u

static uint16_t ports[PEERS + 1]; /* the last: a cluster of one, in memory */
static int redis[PEERS];          /* a connection to each */

FIXTURE(setup)
{
    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++)
        ports[i] = redis_start(cluster_add(), "storage.engine=rocksdb");
    cluster_await_full(PEERS);
    return 0;
}

/* --- every command */

/* A reply begins with the text, or has it somewhere if that begins with "...". */
static const struct step {
    const char *words, *reply;
} steps[] = {
    {"PING", "+PONG\r\n"},
    {"SET a 1", "+OK\r\n"},
    {"GET a", "$1\r\n1\r\n"},
    {"SET a 2 NX", "$-1\r\n"},
    {"SET a 3 XX EX 100", "+OK\r\n"},
    {"TTL a", ":100\r\n"},
    {"PEXPIRE a 99999", ":1\r\n"}, /* a quick peer would still have all 100000 */
    {"SET a 4 KEEPTTL", "+OK\r\n"},
    {"PTTL a", ":99"},
    {"PERSIST a", ":1\r\n"},
    {"TTL a", ":-1\r\n"},
    {"EXPIRE a 500", ":1\r\n"},
    {"TTL a", ":500\r\n"},
    {"PEXPIRE a 90000", ":1\r\n"},
    {"TTL a", ":90\r\n"},
    {"SETNX a 5", ":0\r\n"},
    {"STRLEN a", ":1\r\n"},
    {"GETDEL a", "$1\r\n4\r\n"},
    {"GET a", "$-1\r\n"},
    {"MSET a 1 b 22 c 333", "+OK\r\n"},
    {"MGET a nothing c", "*3\r\n$1\r\n1\r\n$-1\r\n$3\r\n333\r\n"},
    {"EXISTS a b nothing a", ":3\r\n"},
    {"DEL a nothing b", ":2\r\n"},
    {"UNLINK c", ":1\r\n"},
    {"SETEX e 100 v", "+OK\r\n"},
    {"PSETEX e 100000 w", "+OK\r\n"},
    {"EXPIREAT e 4000000000", ":1\r\n"},
    {"PEXPIREAT e 4000000001000", ":1\r\n"},
    {"EXPIRETIME e", ":4000000001\r\n"},
    {"PEXPIRETIME e", ":4000000001000\r\n"},
    {"GETEX e PERSIST", "$1\r\nw\r\n"},
    {"GETSET e x", "$1\r\nw\r\n"},
    {"TOUCH e nothing", ":1\r\n"},
    {"DEL e", ":1\r\n"},
    {"INCR hits", ":1\r\n"},
    {"INCRBY hits 9", ":10\r\n"},
    {"DECR hits", ":9\r\n"},
    {"DECRBY hits 20", ":-11\r\n"},
    {"GET hits", "$3\r\n-11\r\n"},
    {"SET hits 1", "-WRONGTYPE "},
    {"SADD s a b c", ":3\r\n"},
    {"SADD s c d", ":1\r\n"},
    {"SREM s a nothing", ":1\r\n"},
    {"SMEMBERS s", "*3\r\n$1\r\nb\r\n$1\r\nc\r\n$1\r\nd\r\n"},
    {"SISMEMBER s b", ":1\r\n"},
    {"SISMEMBER s a", ":0\r\n"},
    {"SCARD s", ":3\r\n"},
    {"TYPE s", "+set\r\n"},
    {"HSET h f 1 g 2", ":2\r\n"},
    {"HSET h f 3", ":0\r\n"},
    {"HGET h f", "$1\r\n3\r\n"},
    {"HINCRBY h n 5", ":5\r\n"},
    {"HINCRBY h f 5", "-WRONGTYPE "},
    {"HGETALL h", "*6\r\n$1\r\nf\r\n$1\r\n3\r\n$1\r\ng\r\n$1\r\n2\r\n$1\r\nn\r\n$1\r\n5\r\n"},
    {"HDEL h f n nothing", ":2\r\n"},
    {"HLEN h", ":1\r\n"},
    {"HMSET h m 1", "+OK\r\n"},
    {"HSETNX h m 2", ":0\r\n"},
    {"HSETNX s m 2", "-WRONGTYPE "},
    {"HEXISTS h m", ":1\r\n"},
    {"HMGET h m nothing", "*2\r\n$1\r\n1\r\n$-1\r\n"},
    {"HKEYS h", "*2\r\n$1\r\ng\r\n$1\r\nm\r\n"},
    {"HVALS h", "*2\r\n$1\r\n2\r\n$1\r\n1\r\n"},
    {"PFADD u x y z", ":1\r\n"},
    {"PFCOUNT u", ":3\r\n"},
    {"DBSIZE", ":4\r\n"},
    {"KEYS hi*", "*1\r\n$4\r\nhits\r\n"},
    {"SCAN 0 MATCH h* COUNT 100", "*2\r\n$1\r\n0\r\n*2\r\n$1\r\nh\r\n$4\r\nhits\r\n"},
    {"DEL s h u hits", ":4\r\n"},
    {"DBSIZE", ":0\r\n"},
    {"MSET f1 1 f2 2 f3 3", "+OK\r\n"},
    {"SADD f4 a b", ":2\r\n"},
    {"FLUSHDB", "+OK\r\n"},
    {"KEYS *", "*0\r\n"},
    {"CLIENT SETNAME me", "+OK\r\n"},
    {"TIME", "*2\r\n"},
    {"SET a hello", "+OK\r\n"},
    {"GETRANGE a 1 -2", "$3\r\nell\r\n"},
    {"APPEND a 1", "-ERR "}, /* these want a strong namespace: resp_strong_test.c */
    {"SETRANGE a 1 1", "-ERR "},
    {"INCRBYFLOAT a 1", "-ERR "},
    {"WATCH a", "-ERR "},
    {"UNWATCH", "+OK\r\n"},
    {"EVAL return~1 0", "-ERR "},
    {"EVALSHA x 0", "-NOSCRIPT "},
    {"SCRIPT EXISTS x", "*1\r\n:0\r\n"},
    {"DEL a", ":1\r\n"},
    {"EXEC", "-ERR EXEC without MULTI\r\n"},
    {"DISCARD", "-ERR DISCARD without MULTI\r\n"},
    {"COMMAND COUNT", ":"},
    {"COMMAND DOCS get", "*2\r\n$3\r\nget\r\n"},
    {"CONFIG GET sa*", "*2\r\n$4\r\nsave\r\n"},
    {"CLUSTER INFO", "...cluster_enabled:0"},
    {"ASKING", "+OK\r\n"},
    {"READONLY", "+OK\r\n"},
    {"READWRITE", "+OK\r\n"},
    {"INFO", "...redis_version:"},
    {"INFO keyspace", "...# Keyspace"},
    {"SET a hello", "+OK\r\n"},
    {"RANDOMKEY", "$1\r\na\r\n"},
    {"MEMORY USAGE a", ":"},
    {"WAIT 1 0", ":"}, /* these two depend on the cluster; see resp_around_test.c */
    {"WAITAOF 2 0 0", "-ERR "},
    {"MOVE a 1", "-ERR "},
    {"SWAPDB 0 1", "-ERR "},
    {"SLOWLOG LEN", ":"},
    {"ACL WHOAMI", "$7\r\ndefault\r\n"},
    {"LATENCY LATEST", "*0\r\n"},
    {"MEMORY STATS", "*4\r\n"},
    {"MONITOR", "+OK\r\n"},
    {"ROLE", "*3\r\n$6\r\nmaster"},
    {"SENTINEL GET-MASTER-ADDR-BY-NAME any", "*2\r\n$9\r\n127.0.0.1\r\n"},
    {"SENTINEL REPLICAS any", "*"},
    {"FLUSHALL", "+OK\r\n"},
    {"SHUTDOWN", "-ERR unknown command 'SHUTDOWN', "},
    {"PUBLISH a 1", ":0\r\n"}, /* who listens: resp_pubsub_test.c */
    {"SPUBLISH a 1", ":0\r\n"},
    {"PUBSUB NUMPAT", ":0\r\n"},
    {"UNSUBSCRIBE a", "*3\r\n$11\r\nunsubscribe\r\n$1\r\na\r\n:0\r\n"},
    {"PUNSUBSCRIBE a", "*3\r\n$12\r\npunsubscribe\r\n$1\r\na\r\n:0\r\n"},
    {"SUNSUBSCRIBE a", "*3\r\n$12\r\nsunsubscribe\r\n$1\r\na\r\n:0\r\n"},
    {"HELLO 3", "%7\r\n"},
    {"SELECT other", "+OK\r\n"},
    {"RESET", "+RESET\r\n"},
};

/* Tells whether a command is one for strong namespaces alone; resp_strong_test.c asks those. */
static bool is_for_strong(const char *name)
{
    char words[64];
    int fd = redis_connect(ports[0]);
    bool is_it;

    snprintf(words, sizeof words, "COMMAND DOCS %s", name);
    is_it = strstr(redis_ask(fd, words), "strong namespaces") != NULL;
    close(fd);
    return is_it;
}

/* Fails unless some peer has counted each command of the table; AUTH has a test of its own. */
static void assert_all_asked(void)
{
    static const char row[] = "\ngossamer_resp_commands_total{command=\"";
    char *text = strdup(client_get(&cluster.peers[0].client, "/metrics").body);
    unsigned rows = 0;
    char name[32];

    for (char *at = text; (at = strstr(at, row)); rows++) {
        int64_t count = 0;

        *strchr(++at, ' ') = 0;
        for (unsigned i = 0; i < PEERS; i++)
            count += client_metric(&cluster.peers[i].client, at);
        snprintf(name, sizeof name, "%.*s", (int)strcspn(at + sizeof row - 2, "\""),
                 at + sizeof row - 2);
        if (count == 0 && strcmp(name, "auth") != 0 && !is_for_strong(name))
            fail_msg("%s was never asked", name);
        at += strlen(at) + 1;
    }
    free(text);
    assert_in_range(rows, 66, 256);
}

/* Asks for every step, each through the next of the connections. */
static void ask_all(const int *fds, unsigned count)
{
    for (unsigned i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        const char *expected = steps[i].reply;
        const char *reply = redis_ask(fds[i % count], steps[i].words);
        bool is_inside = strncmp(expected, "...", 3) == 0;

        if (is_inside ? !strstr(reply, expected + 3)
                      : strncmp(reply, expected, strlen(expected)) != 0)
            fail_msg("%s at peer %u of %u:\n%s", steps[i].words, i % count + 1, count, reply);
    }
}

/* Version 3 lets a client that listens go on. */
static void listen_to_all(int fd)
{
    assert_memory_equal(redis_ask(fd, "HELLO 3"), "%7", 2);
    assert_string_equal(redis_ask(fd, "SUBSCRIBE a"), ">3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n");
    assert_string_equal(redis_ask(fd, "PSUBSCRIBE a"),
                        ">3\r\n$10\r\npsubscribe\r\n$1\r\na\r\n:2\r\n");
    assert_string_equal(redis_ask(fd, "SSUBSCRIBE a"),
                        ">3\r\n$10\r\nssubscribe\r\n$1\r\na\r\n:1\r\n");
}

static bool is_ready(void *context)
{
    struct peer *peer = context;

    return client_get(&peer->client, "/readyz").status == 200;
}

TEST(test_every_command_through_another_peer)
{
    for (unsigned i = 0; i < PEERS; i++)
        redis[i] = redis_connect(ports[i]);
    ask_all(redis, PEERS);
    listen_to_all(redis[1]);
    assert_int_equal(client_metric(&cluster.peers[0].client, "gossamer_http_connections"), 2);
    redis_send(redis[0], "*1\r\n$5\r\nMULTI\r\n*1\r\n$4\r\nEXEC\r\n", 29);
    assert_string_equal(redis_read(redis[0], "*0\r\n"), "+OK\r\n");
    redis_send(redis[0], "*1\r\n$4\r\nQUIT\r\n", 14);
    assert_string_equal(redis_read(redis[0], NULL), "+OK\r\n");
    for (unsigned i = 0; i < PEERS; i++)
        close(redis[i]);
    assert_all_asked();
}

/* There writes are over within the step that brings them. */
TEST(test_every_command_at_one_peer_in_memory)
{
    struct peer *peer = cluster_add();
    int fd;

    peer_knows(peer, NULL);
    ports[PEERS] = redis_start(peer, "storage.engine=memory");
    assert_true(peer_answers(peer));
    cluster_await(is_ready, peer, 20, "the peer in memory is ready");
    fd = redis_connect(ports[PEERS]);
    ask_all(&fd, 1);
    close(fd);
    peer_kill(peer);
}

/* --- one database with HTTP */

TEST(test_http_sees_the_same)
{
    int fd = redis_connect(ports[1]);
    json_t *set;

    assert_string_equal(redis_ask(fd, "SADD team ann bob"), ":2\r\n");
    set = client_json(&cluster.peers[2].client, "/v1/crdt/default/team");
    assert_int_equal(json_array_size(json_object_get(set, "value")), 2);
    json_decref(set);
    assert_int_equal(client_put(&cluster.peers[0].client, "/v1/kv/app/k", "by http", NULL).status,
                     201);
    assert_string_equal(redis_ask(fd, "SELECT app"), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "GET k"), "$7\r\nby http\r\n");
    close(fd);
}

static void update_field(const char *update)
{
    char body[128];
    struct client_request request = {
        .method = "POST", .path = "/v1/crdt/default/mixed", .body = body};

    request.body_size =
        (size_t)snprintf(body, sizeof body, "{\"map\":{\"update\":{\"f\":%s}}}", update);
    assert_int_equal(client_ask(&cluster.peers[0].client, &request).status, 204);
}

TEST(test_redis_and_http_agree_on_a_field_with_several_types)
{
    int fd = redis_connect(ports[1]);
    json_t *map;

    assert_string_equal(redis_ask(fd, "HINCRBY mixed f 5"), ":5\r\n");
    update_field("{\"flag\":true}");
    assert_string_equal(redis_ask(fd, "HMGET mixed f f"), "*2\r\n$-1\r\n$-1\r\n");
    assert_string_equal(redis_ask(fd, "HGETALL mixed"), "*0\r\n");
    assert_string_equal(redis_ask(fd, "HSETNX mixed f a"), ":0\r\n");
    assert_non_null(
        strstr(redis_ask(fd, "HINCRBY mixed f 1"), "-WRONGTYPE The field holds a flag"));
    assert_string_equal(redis_ask(fd, "HSET mixed f b"), ":1\r\n");
    assert_string_equal(redis_ask(fd, "HGET mixed f"), "$1\r\nb\r\n");
    assert_string_equal(redis_ask(fd, "HLEN mixed"), ":1\r\n");
    update_field("{\"mvregister\":{\"set\":\"c\"}}");
    assert_string_equal(redis_ask(fd, "HEXISTS mixed f"), ":0\r\n");
    assert_non_null(strstr(redis_ask(fd, "HSET mixed f d"), "-WRONGTYPE "));
    assert_string_equal(redis_ask(fd, "HDEL mixed f"), ":0\r\n"); /* as for HEXISTS */
    update_field("{\"set\":{\"add\":[\"x\",\"y\",\"z\"]}}");
    assert_string_equal(redis_ask(fd, "HGET mixed f"), "$-1\r\n");
    assert_string_equal(redis_ask(fd, "HSET mixed f e g h"), ":2\r\n");
    assert_string_equal(redis_ask(fd, "HGET mixed f"), "$1\r\ne\r\n");
    assert_string_equal(redis_ask(fd, "HDEL mixed f"), ":1\r\n");
    map = client_json(&cluster.peers[2].client, "/v1/crdt/default/mixed");
    assert_int_equal(json_object_size(json_object_get(map, "value")), 1);
    json_decref(map);
    close(fd);
}

TEST(test_an_update_that_overflows_halfway_names_the_cause)
{
    const char *body =
        "{\"map\":{\"update\":{\"a\":{\"counter\":{\"add\":1}},\"f\":{\"counter\":{\"add\":1}}}}}";
    struct client_request request = {.method = "POST",
                                     .path = "/v1/crdt/default/large",
                                     .body = body,
                                     .body_size = strlen(body)};
    int fd = redis_connect(ports[1]);
    struct client_reply reply;

    assert_string_equal(redis_ask(fd, "HINCRBY large f 9223372036854775807"),
                        ":9223372036854775807\r\n");
    reply = client_ask(&cluster.peers[0].client, &request);
    assert_int_equal(reply.status, 500);
    assert_non_null(strstr(reply.body, "some elements were changed, and another was refused"));
    close(fd);
}

/* A batch in one piece: each command sees what those before it did. */
TEST(test_a_batch_is_as_one_after_the_other)
{
    char text[32768];
    size_t size = 0;
    int fd = redis_connect(ports[0]);
    const char *reply;

    for (unsigned i = 0; i < 200; i++) {
        size += redis_spell(text + size, sizeof text - size, "INCR batch");
        size += redis_spell(text + size, sizeof text - size, "GET batch");
    }
    size += redis_spell(text + size, sizeof text - size, "ECHO end");
    redis_send(fd, text, size);
    reply = redis_read(fd, REDIS_END);
    for (unsigned i = 1; i <= 200; i++) {
        char expected[48];
        int length = snprintf(expected, sizeof expected, ":%u\r\n$%u\r\n%u\r\n", i,
                              i < 10    ? 1
                              : i < 100 ? 2
                                        : 3,
                              i);

        assert_memory_equal(reply, expected, (size_t)length);
        reply += length;
    }
    close(fd);
}

static bool has_counted_all(void *context)
{
    return strstr(redis_ask(*(int *)context, "GET unread"), "\r\n100\r\n");
}

TEST(test_commands_run_although_their_client_has_closed)
{
    int fd = redis_connect(ports[0]);
    char text[100 * 32];
    size_t size = 0;

    for (unsigned i = 0; i < 100; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, "INCR unread\r\nGET other\r\n");
    redis_send(fd, text, size);
    close(fd);
    fd = redis_connect(ports[1]);
    cluster_await(has_counted_all, &fd, 30, "all increments");
    close(fd);
}

TEST(test_commands_as_lines)
{
    static const char lines[] = "SET typed 'a b'\r\n\nGET typed\n";
    int fd = redis_connect(ports[0]);

    redis_send(fd, lines, sizeof lines - 1);
    assert_string_equal(redis_read(fd, "a b\r\n"), "+OK\r\n$3\r\n");
    close(fd);
}

/* --- H13 */

TEST(test_H13_what_is_no_command)
{
    static const char browser[] = "POST / HTTP/1.1\r\nHost: localhost\r\n\r\nSET a 1\r\n";
    static const char bomb[] = "*1000\r\n$1000000000\r\n";
    int fd = redis_connect(ports[0]);

    redis_send(fd, browser, sizeof browser - 1);
    assert_string_equal(redis_read(fd, NULL), "");
    close(fd);
    fd = redis_connect(ports[0]);
    redis_send(fd, bomb, sizeof bomb - 1);
    assert_memory_equal(redis_read(fd, NULL), "-ERR Protocol error: ", 21);
    close(fd);
    assert_int_equal(client_get(&cluster.peers[0].client, "/v1/kv/default/a").status, 404);
}

/* The last test: from the first token on everybody needs one. */
TEST(test_H13_no_command_before_AUTH)
{
    static const char body[] = "{\"name\":\"app\",\"scopes\":[\"admin\"]}";
    struct client_request request = {"POST", "/v1/tokens", "Content-Type: application/json\r\n",
                                     body, sizeof body - 1};
    struct client_reply made = client_ask(&cluster.peers[0].client, &request);
    json_t *json = json_loadb(made.body, made.body_size, 0, NULL);
    char words[128];
    int fd = redis_connect(ports[0]);

    assert_int_equal(made.status, 201);
    snprintf(words, sizeof words, "AUTH %s", json_string_value(json_object_get(json, "token")));
    json_decref(json);
    assert_memory_equal(redis_ask(fd, "GET k"), "-NOAUTH ", 8);
    assert_memory_equal(redis_ask(fd, "AUTH gos_wrong"), "-WRONGPASS ", 11);
    assert_string_equal(redis_ask(fd, words), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "GET k"), "$-1\r\n");
    close(fd);
}

TEST_FILE(setup, cluster_down);
