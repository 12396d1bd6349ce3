/* host_demo_ask.c: the demo asks its peers as any client does, over HTTP. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "host_demo.h"
#include "os/host_clock.h"

#define METRICS_SIZE (256u << 10)
#define KEYS 100u /* that the traffic writes, again and again */

static int demo_connect(uint16_t port)
{
    const struct sockaddr_in name = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const struct timeval patience = {.tv_sec = 1};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&name, sizeof name) == 0)
        return fd;
    if (fd >= 0)
        close(fd);
    return -1;
}

/* Sends a request to 127.0.0.1 and writes the body of the answer as text; returns its
 * status, 0: none came within a second. */
static int demo_ask(uint16_t port, const char *request, char *body, size_t size)
{
    int fd = demo_connect(port), status = 0;
    size_t got = 0;
    ssize_t one = 1;
    char *end;

    body[0] = 0;
    if (fd < 0)
        return 0;
    if (send(fd, request, strlen(request), MSG_NOSIGNAL) == (ssize_t)strlen(request))
        while (one > 0 && got < size - 1) {
            one = recv(fd, body + got, size - 1 - got, 0);
            got += one > 0 ? (size_t)one : 0;
        }
    close(fd);
    body[got] = 0;
    if (strncmp(body, "HTTP/1.1 ", 9) == 0)
        status = (int)strtol(body + 9, NULL, 10);
    end = strstr(body, "\r\n\r\n");
    if (end)
        memmove(body, end + 4, strlen(end + 4) + 1);
    return end ? status : 0;
}

/* Adds up the rows of a metric that begin so. */
static long demo_sum(const char *metrics, const char *name)
{
    const char *at = metrics;
    long sum = 0;

    while ((at = strstr(at, name))) {
        const char *space = strchr(at, ' ');

        if ((at == metrics || at[-1] == '\n') && space)
            sum += strtol(space, NULL, 10);
        at += strlen(name);
    }
    return sum;
}

static bool demo_get(uint16_t port, const char *path, char *body, size_t size)
{
    char request[200];

    snprintf(request, sizeof request,
             "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n", path);
    return demo_ask(port, request, body, size) == 200;
}

void demo_look(struct demo_peer *peer, uint64_t since_us)
{
    static char text[METRICS_SIZE];
    struct demo_facts facts = {0};

    facts.is_known = peer->pid != 0 && demo_get(peer->http, "/metrics", text, sizeof text);
    if (facts.is_known) {
        facts.alive = demo_sum(text, "gossamer_members{state=\"alive\"}");
        facts.keys = demo_sum(text, "gossamer_keys ");
        facts.requests = demo_sum(text, "gossamer_http_requests_total{");
        facts.lacking = demo_sum(text, "gossamer_partitions{state=\"under_replicated\"}");
        facts.unavailable = demo_sum(text, "gossamer_partitions{state=\"unavailable\"}");
        peer->has_served = true;
        peer->has_joined = peer->has_joined || demo_get(peer->http, "/readyz", text, sizeof text);
    }
    if (facts.is_known && peer->facts.is_known && since_us > 0)
        peer->rate = (facts.requests - peer->facts.requests) * 1000000 / (long)since_us;
    peer->facts = facts;
}

void demo_cut(struct demo *demo, unsigned at, bool is_cut)
{
    char names[200] = "", request[500], answer[1000];

    for (unsigned i = 0; i < DEMO_PEERS; i++)
        if (i != at)
            snprintf(names + strlen(names), sizeof names - strlen(names), "%s\"peer-%u\"",
                     names[0] ? "," : "", i + 1);
    snprintf(request, sizeof request,
             "%s /v1/self/block HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
             "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s%s%s",
             is_cut ? "PUT" : "DELETE", is_cut ? strlen(names) + 12 : 0,
             is_cut ? "{\"peers\":[" : "", is_cut ? names : "", is_cut ? "]}" : "");
    if (demo_ask(demo->peers[at].http, request, answer, sizeof answer) / 100 == 2)
        demo->peers[at].is_cut = is_cut;
}

/* A peer that takes part, `turn` peers behind the first. */
static unsigned demo_active(const struct demo *demo, unsigned turn)
{
    for (unsigned i = 0; i < DEMO_PEERS; i++) {
        const struct demo_peer *peer = &demo->peers[(turn + i) % DEMO_PEERS];

        if (peer->pid != 0 && peer->facts.is_known && !peer->is_cut)
            return (turn + i) % DEMO_PEERS;
    }
    return DEMO_PEERS;
}

void demo_try(struct demo *demo, unsigned number)
{
    struct demo_traffic *traffic = &demo->traffic;
    unsigned from = demo_active(demo, number), to;
    char request[300], answer[2000], value[40], path[40];
    instant begun = host_clock_now();

    if (from == DEMO_PEERS)
        return;
    to = demo_active(demo, from + 1);
    snprintf(value, sizeof value, "number %u", number);
    snprintf(request, sizeof request,
             "PUT /v1/kv/demo/key-%02u HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
             "Content-Type: text/plain\r\nContent-Length: %zu\r\n\r\n%s",
             number % KEYS, strlen(value), value);
    traffic->from = from;
    traffic->to = to;
    if (demo_ask(demo->peers[from].http, request, answer, sizeof answer) / 100 != 2) {
        traffic->failed++;
        return;
    }
    snprintf(path, sizeof path, "/v1/kv/demo/key-%02u", number % KEYS);
    if (!demo_get(demo->peers[to].http, path, answer, sizeof answer))
        traffic->failed++;
    else if (strcmp(answer, value) != 0)
        traffic->wrong++;
    else
        traffic->good++;
    traffic->took_us = host_clock_now() - begun;
}
