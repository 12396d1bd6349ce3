/* resp_cache_test.c: three real peers as a Redis cache, with eviction and with large strings. */
#include "redis.h"

#define PEERS 3u

static uint16_t ports[PEERS];

static bool is_strong(void *context)
{
    struct peer *peer = context;
    json_t *space = client_json(&peer->client, "/v1/namespaces/default");
    const char *conflict = json_string_value(json_object_get(space, "conflict"));
    bool is_it = conflict && strcmp(conflict, "strong") == 0;

    json_decref(space);
    return is_it;
}

FIXTURE(setup)
{
    /* With one replica, a slow machine cannot make proposers compete for a value of 8 MiB. */
    static const char body[] = "{\"conflict\":\"strong\",\"replicas\":1}";
    struct client_request request = {"PUT", "/v1/namespaces/default",
                                     "Content-Type: application/json\r\n", body, sizeof body - 1};

    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++)
        ports[i] = redis_start(cluster_add(), "http.request_timeout=15s"); /* for sanitizers */
    cluster_await_full(PEERS);
    assert_int_equal(client_ask(&cluster.peers[0].client, &request).status / 100, 2);
    for (unsigned i = 0; i < PEERS; i++)
        cluster_await(is_strong, &cluster.peers[i], 20, "the namespace is strong");
    return 0;
}

/* Sends a command with one more argument of `size` bytes. */
static void send_large(int fd, const char *words, size_t size)
{
    char text[512], *value = calloc(1, size);
    size_t length = redis_spell(text, sizeof text, words);

    assert_true(value && text[1] < '9' && text[2] == '\r');
    text[1]++;
    length += (size_t)snprintf(text + length, sizeof text - length, "$%zu\r\n", size);
    redis_send(fd, text, length);
    redis_send(fd, value, size);
    free(value);
    redis_send(fd, "\r\n", 2);
}

static const char *ask_large(int fd, const char *words, size_t size)
{
    send_large(fd, words, size);
    redis_send(fd, "ECHO end\r\n", 10);
    return redis_read(fd, REDIS_END);
}

TEST(test_strings_of_8_mib)
{
    static const char *const databases[] = {"SELECT eventual", "SELECT 0"};
    int fd = redis_connect(ports[0]);

    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(redis_ask(fd, databases[i]), "+OK\r\n");
        assert_string_equal(ask_large(fd, "SETEX big 100", 8u << 20), "+OK\r\n");
        assert_string_equal(ask_large(fd, "SET big", (8u << 20) + 1),
                            "-ERR an argument is longer than 8 MiB\r\n");
        assert_string_equal(redis_ask(fd, "STRLEN big"), ":8388608\r\n");
    }
    redis_send(fd, "MULTI\r\nSET small 1\r\n", 20);
    send_large(fd, "SET big", (8u << 20) - 4096);
    assert_string_equal(redis_ask(fd, "EXEC"), "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n");
    assert_string_equal(
        ask_large(fd, "EVAL return~redis.call('set',KEYS[1],ARGV[1]) 1 big", (8u << 20) - 4096),
        "+OK\r\n");
    assert_string_equal(redis_ask(fd, "DEL big small"), ":2\r\n");
    close(fd);
}

/* Reads a reply that consists of `head` and a string of 8 MiB. */
static void expect_large(int fd, const char *head)
{
    size_t size = strlen(head) + (8u << 20) + 2;
    char *reply = malloc(size);

    assert_int_equal(recv(fd, reply, strlen(head), MSG_WAITALL), strlen(head));
    assert_memory_equal(reply, head, strlen(head));
    assert_int_equal(recv(fd, reply, size - strlen(head), MSG_WAITALL), size - strlen(head));
    free(reply);
}

TEST(test_a_string_of_8_mib_replaces_a_list_and_is_returned_whole)
{
    int fd = redis_connect(ports[0]);

    assert_string_equal(redis_ask(fd, "RPUSH big x"), ":1\r\n");
    assert_string_equal(ask_large(fd, "SET big", 8u << 20), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "EVAL return~#redis.call('get',KEYS[1]) 2 big other"),
                        ":8388608\r\n");
    redis_send(fd, "MULTI\r\nDEL other\r\nGET big\r\nEXEC\r\n", 33);
    expect_large(fd, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:0\r\n$8388608\r\n");
    redis_send(fd, "GETDEL big\r\n", 12);
    expect_large(fd, "$8388608\r\n");
    assert_string_equal(redis_ask(fd, "EXISTS big"), ":0\r\n");
    close(fd);
}

/* `redis-cli --raw DUMP` appends a newline. A script with two keys runs on copies of them. */
TEST(test_restore_refuses_a_changed_payload)
{
#define SCRIPT "EVAL return~redis.pcall('restore',KEYS[1],0,redis.call('dump',KEYS[1])"
    static const char refusal[] = "-ERR DUMP payload version or checksum are wrong\r\n";
    int fd = redis_connect(ports[0]);

    assert_string_equal(redis_ask(fd, "SET d text"), "+OK\r\n");
    assert_string_equal(redis_ask(fd, SCRIPT "..'x','replace') 1 d"), refusal);
    assert_string_equal(redis_ask(fd, SCRIPT ":sub(1,-2),'replace') 2 d other"), refusal);
    assert_string_equal(redis_ask(fd, SCRIPT ",'replace') 2 d other"), "+OK\r\n");
    assert_string_equal(redis_ask(fd, "GETDEL d"), "$4\r\ntext\r\n");
    close(fd);
}

/* Asking for the list would be a use of it, so this counts the keys. */
static bool has_two_keys(void *context)
{
    return strcmp(redis_ask(*(int *)context, "DBSIZE"), ":2\r\n") == 0;
}

TEST(test_a_large_list_is_evicted_whole)
{
    int fd = redis_connect(ports[1]), events = redis_connect(ports[2]);

    assert_string_equal(redis_ask(events, "CONFIG SET notify-keyspace-events Ee"), "+OK\r\n");
    redis_send(events, "SUBSCRIBE __keyevent@0__:evicted\r\n", 34);
    (void)redis_read(events, ":1\r\n");
    assert_string_equal(redis_ask(fd, "MSET a 1 b 2"), "+OK\r\n");
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(ask_large(fd, "RPUSH list", 40000)[0], ':');
    assert_string_equal(redis_ask(fd, "EXPIRE list 1000"), ":1\r\n");
    assert_string_equal(redis_ask(fd, "CONFIG SET maxmemory 100kb maxmemory-policy volatile-lru"),
                        "+OK\r\n");
    assert_string_equal(redis_ask(fd, "CONFIG GET maxmemory*"),
                        "*4\r\n$9\r\nmaxmemory\r\n$6\r\n102400\r\n"
                        "$16\r\nmaxmemory-policy\r\n$12\r\nvolatile-lru\r\n");
    assert_non_null(strstr(redis_read(events, "list\r\n"), "evicted"));
    cluster_await(has_two_keys, &fd, 20, "the list is evicted");
    assert_string_equal(redis_ask(fd, "LLEN list"), ":0\r\n");
    assert_string_equal(redis_ask(fd, "EXISTS a b"), ":2\r\n");
    assert_true(is_strong(&cluster.peers[1]));
    close(fd);
    close(events);
}

TEST_FILE(setup, cluster_down);
