/* host_proxy_pipe_test.c: bytes through one buffer, however they come and go. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "proxy/host_proxy.h"
#include "prng.h"

#define SIZE (300u << 10)

static struct host_proxy_rooms rooms;
static struct metrics metrics;

static void pair(int ends[2])
{
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
}

/* Chunks of all sizes, with what leaves the same as what comes. */
static size_t chunks(char *text)
{
    size_t size = 0;
    struct prng prng;

    prng_init(&prng, 1);
    while (size < SIZE) {
        unsigned chunk = 1 + (unsigned)prng_below(&prng, 9000);

        size += (size_t)snprintf(text + size, 16, "%x\r\n", chunk);
        memset(text + size, 'a' + (int)(chunk % 26), chunk);
        size += chunk;
        size += (size_t)snprintf(text + size, 16, "\r\n");
    }
    return size + (size_t)snprintf(text + size, 16, "0\r\n\r\n");
}

TEST(test_what_comes_leaves_however_slowly)
{
    char *text = malloc(SIZE + 20000), *got = malloc(SIZE + 20000 + 50000);
    size_t size = chunks(text), in = 0, out = 0;
    struct host_proxy_pipe pipe = {.rooms = &rooms, .body = {.framing = PROXY_CHUNKED}};
    int from[2], to[2];
    struct prng prng;

    prng_init(&prng, 2);
    pair(from);
    pair(to);
    while (out < size) {
        size_t piece = 1 + (size_t)prng_below(&prng, 50000);
        ssize_t done;

        done = send(from[0], text + in, size - in < piece ? size - in : piece, 0);
        in += done > 0 ? (size_t)done : 0;
        if (host_proxy_has_room(&pipe))
            assert_true(host_proxy_fill(&pipe, &(struct host_proxy_end){&metrics, from[1], NULL}) >
                            0 ||
                        errno == EAGAIN);
        assert_int_equal(host_proxy_drain(&pipe, &(struct host_proxy_end){&metrics, to[0], NULL}),
                         STATUS_OK);
        done = recv(to[1], got + out, 1 + (size_t)prng_below(&prng, 50000), 0);
        out += done > 0 ? (size_t)done : 0;
    }
    assert_true(pipe.body.is_done);
    assert_memory_equal(text, got, size);
    host_proxy_pipe_close(&pipe);
    for (unsigned i = 0; i < 2; i++) {
        close(from[i]);
        close(to[i]);
    }
    free(text);
    free(got);
}

TEST(test_what_follows_a_body_waits)
{
    struct host_proxy_pipe pipe = {.rooms = &rooms, .body = {.framing = PROXY_CHUNKED}};
    int from[2];

    pair(from);
    assert_int_equal(send(from[0], "1\r\na\r\n0\r\n\r\nGET /", 16, 0), 16);
    assert_int_equal(host_proxy_fill(&pipe, &(struct host_proxy_end){&metrics, from[1], NULL}), 16);
    assert_true(pipe.body.is_done);
    assert_int_equal(host_proxy_left(&pipe), 11);
    assert_true(slice_equal(host_proxy_unread(&pipe), slice_text("GET /")));
    assert_int_equal(send(from[0], " HTTP", 5, 0), 5);
    assert_int_equal(host_proxy_hear(&pipe, &(struct host_proxy_end){&metrics, from[1], NULL}), 5);
    assert_true(slice_equal(host_proxy_unread(&pipe), slice_text("GET / HTTP")));
    host_proxy_took(&pipe, 10);
    assert_null(pipe.unread);
    host_proxy_pipe_close(&pipe);
    close(from[0]);
    close(from[1]);
}

TEST(test_an_endless_body_leaves_in_chunks)
{
    struct host_proxy_pipe pipe = {.rooms = &rooms,
                                   .body = {.framing = PROXY_ENDLESS, .is_cut = true}};
    char got[64] = "";
    int from[2], to[2];

    pair(from);
    pair(to);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(send(from[0], "0123456789abcdefgh", i == 0 ? 18 : 3, 0), i == 0 ? 18 : 3);
        assert_true(host_proxy_fill(&pipe, &(struct host_proxy_end){&metrics, from[1], NULL}) > 0);
    }
    assert_false(pipe.body.is_done);
    assert_true(host_proxy_end(&pipe));
    assert_true(pipe.body.is_done);
    assert_int_equal(host_proxy_drain(&pipe, &(struct host_proxy_end){&metrics, to[0], NULL}),
                     STATUS_OK);
    assert_true(recv(to[1], got, sizeof got - 1, 0) > 0);
    assert_string_equal(got, "0012\r\n0123456789abcdefgh\r\n0003\r\n012\r\n0\r\n\r\n");
    host_proxy_pipe_close(&pipe);
    for (unsigned i = 0; i < 2; i++) {
        close(from[i]);
        close(to[i]);
    }
}

FIXTURE(teardown)
{
    host_proxy_rooms_close(&rooms);
    return 0;
}

TEST_FILE(NULL, teardown);
