/* resp_pubsub_test.c: Redis clients at three real peers that talk to each other through channels,
 * and hear of changes of keys. */
#include <time.h>

#include "redis.h"

#define PEERS 3u

static uint16_t ports[PEERS];

FIXTURE(setup)
{
    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++)
        ports[i] = redis_start(cluster_add(), "storage.engine=memory");
    cluster_await_full(PEERS);
    return 0;
}

static void hears(int fd, const char *text)
{
    assert_string_equal(redis_read(fd, text), "");
}

/* Sends a command whose answer is no reply to a command. */
static void listen_to(int fd, const char *words, const char *answer)
{
    char text[256];

    redis_send(fd, text, redis_spell(text, sizeof text, words));
    hears(fd, answer);
}

TEST(test_what_is_said_at_one_peer_is_heard_at_all)
{
    int listeners[PEERS], fd = redis_connect(ports[0]);

    for (unsigned i = 0; i < PEERS; i++) {
        listeners[i] = redis_connect(ports[i]);
        listen_to(listeners[i], "SUBSCRIBE news", "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
    }
    listen_to(listeners[2], "PSUBSCRIBE n*", "*3\r\n$10\r\npsubscribe\r\n$2\r\nn*\r\n:2\r\n");
    assert_string_equal(redis_ask(fd, "PUBLISH news hi"), ":4\r\n");
    for (unsigned i = 0; i < PEERS; i++)
        hears(listeners[i], i == 2
                                ? "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\nhi\r\n"
                                  "*4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$2\r\nhi\r\n"
                                : "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\nhi\r\n");
    assert_string_equal(redis_ask(fd, "PUBSUB NUMSUB news else"),
                        "*4\r\n$4\r\nnews\r\n:3\r\n$4\r\nelse\r\n:0\r\n");
    assert_string_equal(redis_ask(fd, "PUBSUB CHANNELS"), "*1\r\n$4\r\nnews\r\n");
    close(listeners[2]);
    for (unsigned i = 0; i < 100 && strcmp(redis_ask(fd, "PUBLISH news a"), ":2\r\n") != 0; i++)
        assert_true(i < 99);
    for (unsigned i = 0; i < PEERS - 1; i++)
        close(listeners[i]);
    close(fd);
}

/* In one piece: no answer is waited for. */
TEST(test_a_batch_arrives_in_order)
{
    enum { SAID = 500 };
    static char text[SAID * 64], expected[SAID * 64];
    int listener = redis_connect(ports[2]), fd = redis_connect(ports[1]);
    size_t size = 0, at = 0;

    listen_to(listener, "SUBSCRIBE c", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    for (unsigned i = 1000; i < 1000 + SAID; i++) {
        char words[32];

        snprintf(words, sizeof words, "PUBLISH c %u", i);
        size += redis_spell(text + size, sizeof text - size, words);
        at += (size_t)snprintf(expected + at, sizeof expected - at,
                               "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$4\r\n%u\r\n", i);
    }
    redis_send(fd, text, size);
    hears(listener, expected);
    close(listener);
    close(fd);
}

TEST(test_a_subscriber_that_is_cut_off_is_no_longer_counted)
{
    enum { SIZE = 500000, MOST = 48000000 / SIZE }; /* 32 MiB, and what the kernel holds */
    static char text[SIZE + 64];
    int listener = redis_connect(ports[0]), fd = redis_connect(ports[0]);
    size_t size = (size_t)snprintf(text, 64, "*3\r\n$7\r\nPUBLISH\r\n$3\r\nbig\r\n$%u\r\n", SIZE);
    unsigned counted = 0;

    memset(text + size, 'x', SIZE);
    memcpy(text + size + SIZE, "\r\n", 2);
    listen_to(listener, "SUBSCRIBE big", "*3\r\n$9\r\nsubscribe\r\n$3\r\nbig\r\n:1\r\n");
    do
        redis_send(fd, text, size + SIZE + 2);
    while (strcmp(redis_read(fd, "\r\n"), ":1") == 0 && ++counted < MOST);
    assert_in_range(counted, (32u << 20) / SIZE, MOST - 1);
    assert_string_equal(redis_ask(fd, "PUBSUB NUMSUB big"), "*2\r\n$3\r\nbig\r\n:0\r\n");
    close(listener);
    close(fd);
}

/* A listener, and another client. */
static int pair[2];

TEST(test_changes_of_keys_are_told)
{
    pair[0] = redis_connect(ports[2]);
    pair[1] = redis_connect(ports[0]);
    assert_string_equal(redis_ask(pair[0], "CONFIG SET notify-keyspace-events KEA"), "+OK\r\n");
    listen_to(pair[0], "PSUBSCRIBE __keyevent@0__:*",
              "*3\r\n$10\r\npsubscribe\r\n$16\r\n__keyevent@0__:*\r\n:1\r\n");
    assert_string_equal(redis_ask(pair[1], "SET cart 1"), "+OK\r\n");
    hears(pair[0], "*4\r\n$8\r\npmessage\r\n$16\r\n__keyevent@0__:*\r\n"
                   "$18\r\n__keyevent@0__:set\r\n$4\r\ncart\r\n");
    assert_string_equal(redis_ask(pair[1], "DEL cart"), ":1\r\n");
    hears(pair[0], "*4\r\n$8\r\npmessage\r\n$16\r\n__keyevent@0__:*\r\n"
                   "$18\r\n__keyevent@0__:del\r\n$4\r\ncart\r\n");
    close(pair[0]);
    close(pair[1]);
}

/* The last test: a peer does not wait for those who never say that they are done. */
TEST(test_a_stop_lets_listeners_go)
{
    int fd = redis_connect(ports[2]);
    struct timespec begun, ended;

    listen_to(fd, "SUBSCRIBE a", "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n");
    clock_gettime(CLOCK_MONOTONIC, &begun);
    assert_int_equal(peer_stop(&cluster.peers[2]), 0);
    clock_gettime(CLOCK_MONOTONIC, &ended);
    assert_true(ended.tv_sec - begun.tv_sec < 8);
    assert_string_equal(redis_read(fd, NULL), "");
    close(fd);
}

TEST_FILE(setup, cluster_down);
