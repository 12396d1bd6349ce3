/* overload_test.c: more clients than a real peer has descriptors for at its start, and more than it
 * can answer in time. Some are refused and told when
 * to come again, whoever asks for its health is heard, and when they are gone all is as before. */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define CROWD 500u
/* A peer admits as many requests as it completes in 20 ms, and rejects none while it has idle time.
 * So a request must take it far more than 20 ms / CROWD, and far longer than it takes this test. */
#define REQUEST "GET /v1/kv/app?prefix=listed HTTP/1.1\r\nHost: localhost\r\n\r\n"
#define LISTED 200u
#define ANSWER "HTTP/1.1 "

static struct pollfd crowd[CROWD];
static unsigned heard[CROWD]; /* characters of ANSWER read last */

FIXTURE(setup)
{
    const char *const extras[] = {"--set", "balance.queue_max=1ms", NULL};
    struct rlimit before, few;

    cluster_open(0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    few = before;
    few.rlim_cur = CROWD / 4;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0); /* the peer has it from us */
    peer_start_with(cluster_add(), extras);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    cluster_await_full(1);
    return 0;
}

static void ask(unsigned i)
{
    assert_int_equal(send(crowd[i].fd, REQUEST, strlen(REQUEST), MSG_NOSIGNAL), strlen(REQUEST));
}

/* Reads what has come, and asks once more for each answer that begins in it. True: one of them says
 * when to come again. */
static bool hear(unsigned i)
{
    static char text[1 << 16];
    ssize_t size = recv(crowd[i].fd, text, sizeof text - 1, MSG_DONTWAIT);

    assert_true(size > 0);
    text[size] = 0;
    for (ssize_t at = 0; at < size; at++) {
        heard[i] = text[at] == ANSWER[heard[i]] ? heard[i] + 1 : text[at] == ANSWER[0];
        if (heard[i] == strlen(ANSWER)) {
            heard[i] = 0;
            ask(i);
        }
    }
    return strstr(text, "\r\nRetry-After: ") && strstr(text, "/problems/overloaded");
}

static void gather(const struct peer *peer)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(peer->http)};

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    for (unsigned i = 0; i < CROWD; i++) {
        crowd[i] =
            (struct pollfd){.fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), .events = POLLIN};
        assert_int_equal(connect(crowd[i].fd, (struct sockaddr *)&address, sizeof address), 0);
    }
}

/* Clients that ask nothing leave the store the descriptors that it needs for its files. */
TEST(test_idle_clients)
{
    struct peer *peer = &cluster.peers[0];
    static char value[100001];
    char path[40];

    memset(value, 'v', sizeof value - 1);
    gather(peer);
    for (unsigned i = 0; i < 200; i++) {
        snprintf(path, sizeof path, "/v1/kv/app/large-%u", i);
        assert_int_equal(client_put(&peer->client, path, value, NULL).status, 201);
    }
    assert_true(proc_is_running(peer->pid));
    for (unsigned i = 0; i < CROWD; i++)
        close(crowd[i].fd);
}

/* The peer may reject it until it has worked through the requests of the closed connections. */
static bool takes_a_write(void *context)
{
    struct peer *peer = context;
    unsigned status = client_put(&peer->client, "/v1/kv/app/key", "value", NULL).status;

    assert_true(status == 201 || status == 503);
    return status == 201;
}

TEST(test_overload)
{
    struct peer *peer = &cluster.peers[0];
    uint64_t end = proc_now_ms() + 60000;
    bool is_refused = false;
    char path[40];

    for (unsigned i = 0; i < LISTED; i++) {
        snprintf(path, sizeof path, "/v1/kv/app/listed-%u", i);
        assert_int_equal(client_put(&peer->client, path, "value", NULL).status, 201);
    }
    gather(peer);
    for (unsigned i = 0; i < CROWD; i++)
        ask(i);
    while (!is_refused && proc_now_ms() < end) {
        assert_true(poll(crowd, CROWD, 20000) > 0);
        for (unsigned i = 0; i < CROWD; i++)
            is_refused |= crowd[i].revents && hear(i);
    }
    assert_true(is_refused);
    assert_int_equal(client_get(&peer->client, "/readyz").status, 200);
    assert_true(client_metric(&peer->client, "gossamer_admission_rejected_total") > 0);
    for (unsigned i = 0; i < CROWD; i++)
        close(crowd[i].fd);
    cluster_await(takes_a_write, peer, 30, "the overload has ended");
}

TEST_FILE(setup, cluster_down);
