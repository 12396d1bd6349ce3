/* host_h2_call_test.c: a request of HTTP/1.1 becomes one of HTTP/2 and, since the same house takes
 * that in, one of HTTP/1.1 again; the answer comes back the same way.
 *
 *   here --lane--> call --frames--> connection --lane--> there
 */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "net/host_h2_impl.h"

#define TURNS 300u
#define BIG (3u << 20)

static struct host host;
static struct host_h2 *h2;
static struct host_h2_call call;
static int here, there; /* -1: none yet */

static void serve(void *context, int fd, const struct host_h2_client *client)
{
    (void)context;
    (void)client;
    assert_int_equal(there, -1);
    there = fd;
}

static void left(void *context)
{
    (void)context;
}

FIXTURE(setup)
{
    const struct host_h2_home home = {NULL, serve, left};
    int ends[2];

    host.config = host_config_new();
    host.loop = ev_loop_new(EVFLAG_AUTO);
    host.now = 1000;
    there = -1;
    h2 = host_h2_new(&host, &home);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends), 0);
    here = host_h2_call(h2, ends[0], NULL, &call);
    assert_true(here >= 0);
    host_h2_take(h2, &(struct host_h2_client){.fd = ends[1]}, SLICE_NONE);
    return 0;
}

FIXTURE(teardown)
{
    host_h2_delete(h2);
    close(here);
    if (there >= 0)
        close(there);
    ev_loop_destroy(host.loop);
    host_config_delete(host.config);
    return 0;
}

static void move(void)
{
    for (unsigned i = 0; i < TURNS; i++)
        ev_run(host.loop, EVRUN_NOWAIT);
}

/* Says something at one end, and wants to hear it at the other. */
static void passes(int from, const int *to, const char *said, const char *wanted)
{
    char heard[4096];
    ssize_t size;

    assert_int_equal(send(from, said, strlen(said), MSG_NOSIGNAL), strlen(said));
    move();
    size = recv(*to, heard, sizeof heard - 1, MSG_DONTWAIT);
    heard[size > 0 ? size : 0] = 0;
    assert_string_equal(heard, wanted);
}

static bool is_closed(int fd)
{
    char byte;

    return recv(fd, &byte, 1, MSG_DONTWAIT) == 0;
}

TEST_ANEW(test_what_goes_through_stays_the_same)
{
    passes(here, &there, "GET /a?b HTTP/1.1\r\nHost: c\r\nTE: trailers\r\nConnection: TE\r\n\r\n",
           "GET /a?b HTTP/1.1\r\nHost: c\r\nte: trailers\r\nConnection: te\r\n\r\n");
    passes(there, &here,
           "HTTP/1.1 103 Early Hints\r\nA: b\r\n\r\n"
           "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
           "3\r\none\r\n0\r\nGrpc-Status: 0\r\n\r\n",
           "HTTP/1.1 103 \r\na: b\r\n\r\n"
           "HTTP/1.1 200 \r\nTransfer-Encoding: chunked\r\n\r\n"
           "3\r\none\r\n0\r\ngrpc-status: 0\r\n\r\n");
    passes(here, &there,
           "POST / HTTP/1.1\r\nHost: c\r\nTransfer-Encoding: chunked\r\n\r\n"
           "2\r\nup\r\n0\r\nX-End: 1\r\n\r\n",
           "POST / HTTP/1.1\r\nHost: c\r\nTransfer-Encoding: chunked\r\n\r\n"
           "2\r\nup\r\n0\r\nx-end: 1\r\n\r\n");
    passes(there, &here, "HTTP/1.1 204 No Content\r\n\r\n", "HTTP/1.1 204 \r\n\r\n");
    passes(here, &there, "HEAD / HTTP/1.1\r\nHost: c\r\n\r\n",
           "HEAD / HTTP/1.1\r\nHost: c\r\n\r\n");
    passes(there, &here, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n",
           "HTTP/1.1 200 \r\nContent-Length: 9\r\n\r\n");
    assert_false(is_closed(here));
}

/* More than all buffers hold: it has to wait on the way. */
TEST_ANEW(test_a_large_body_arrives)
{
    static uint8_t said[BIG], heard[BIG];
    char head[128], got[128];
    size_t sent = 0, size = 0;

    for (size_t i = 0; i < BIG; i++)
        said[i] = (uint8_t)(i * 2654435761u >> 13);
    snprintf(head, sizeof head, "PUT / HTTP/1.1\r\nHost: c\r\nContent-Length: %u\r\n\r\n", BIG);
    assert_int_equal(send(here, head, strlen(head), 0), strlen(head));
    move();
    assert_int_equal(recv(there, got, sizeof got, 0), strlen(head));
    while (size < BIG) {
        ssize_t more = send(here, said + sent, BIG - sent, MSG_NOSIGNAL);

        sent += more > 0 ? (size_t)more : 0;
        ev_run(host.loop, EVRUN_NOWAIT);
        more = recv(there, heard + size, BIG - size, 0);
        size += more > 0 ? (size_t)more : 0;
    }
    assert_memory_equal(said, heard, BIG);
}

TEST_ANEW(test_half_an_answer_ends_the_connection)
{
    passes(here, &there, "GET / HTTP/1.1\r\nHost: c\r\n\r\n", "GET / HTTP/1.1\r\nHost: c\r\n\r\n");
    passes(there, &here, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf",
           "HTTP/1.1 200 \r\nContent-Length: 9\r\n\r\nhalf");
    shutdown(there, SHUT_WR);
    move();
    assert_true(is_closed(here));
}

TEST_ANEW(test_who_goes_away_ends_the_request)
{
    passes(here, &there, "GET / HTTP/1.1\r\nHost: c\r\n\r\n", "GET / HTTP/1.1\r\nHost: c\r\n\r\n");
    shutdown(here, SHUT_WR);
    move();
    assert_true(is_closed(there));
}

/* What is left of a body must not be read as a request. */
TEST_ANEW(test_nothing_follows_an_answer_that_came_too_early)
{
    passes(here, &there, "PUT / HTTP/1.1\r\nHost: c\r\nContent-Length: 90\r\n\r\n",
           "PUT / HTTP/1.1\r\nHost: c\r\nContent-Length: 90\r\n\r\n");
    passes(there, &here, "HTTP/1.1 413 No\r\nContent-Length: 0\r\n\r\n",
           "HTTP/1.1 413 \r\nContent-Length: 0\r\n\r\n");
    close(there);
    there = -1;
    (void)send(here, "GET /b HTTP/1.1\r\nHost: c\r\n\r\n", 28, MSG_NOSIGNAL);
    move();
    assert_int_equal(there, -1);
    assert_true(is_closed(here));
}
