/* consul_blocking_test.c: one peer with default limits holds as many blocking queries as its
 * limit allows, refuses the next one, and answers each when its result changes at another peer. */
#include <arpa/inet.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "bounds.h"
#include "cluster.h"
#include "proc.h"

#define FOLDERS 500u /* each has one query for its key, and one for its prefix */
#define SERVICES 16u
#define WINDOW 50u /* requests that the test has in flight */

static uint16_t ports[2];
static struct pollfd queries[NODE_WAITS_MAX];

FIXTURE(setup)
{
    char listen[2][48];
    struct rlimit files;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    cluster_open(0);
    for (unsigned i = 0; i < 2; i++) {
        /* With sanitizers on a slow machine, so many reads at once exceed the default timeout. */
        const char *const extras[] = {"--set", listen[i], "--set", "http.request_timeout=30s",
                                      NULL};

        ports[i] = proc_port();
        snprintf(listen[i], sizeof listen[i], "consul.listen=127.0.0.1:%u", ports[i]);
        peer_start_with(cluster_add(), extras);
    }
    cluster_await_full(2);
    return 0;
}

static int connect_to(unsigned peer)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(ports[peer])};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    return fd;
}

static void request(int fd, const char *method, const char *path, const char *body)
{
    assert_true(dprintf(fd, "%s %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s",
                        method, path, strlen(body), body) > 0);
}

/* Reads one response, which must contain `part`. Returns its index, or 0 if it has none. */
static unsigned long long response(int fd, const char *part)
{
    char text[4096] = "";
    const char *body = NULL, *index;
    size_t size = 0;

    while (!body || strlen(body + 4) < strtoul(strstr(text, "Content-Length: ") + 16, NULL, 10)) {
        ssize_t got;

        assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 60000), 1);
        got = read(fd, text + size, sizeof text - 1 - size);
        assert_true(got > 0);
        size += (size_t)got;
        body = strstr(text, "\r\n\r\n");
    }
    if (!strstr(text, part))
        fail_msg("no %s in %s", part, text);
    index = strstr(text, "X-Consul-Index: ");
    return index ? strtoull(index + 16, NULL, 10) : 0;
}

/* The queries are for distinct keys, for distinct prefixes, for services and for one shared key. */
static const char *query_path(unsigned number, unsigned long long index)
{
    static char path[96];

    if (number < 2 * FOLDERS)
        snprintf(path, sizeof path, "/v1/kv/f/%u/%s?index=%llu%s", number % FOLDERS,
                 number < FOLDERS ? "key" : "", index, number < FOLDERS ? "" : "&recurse");
    else if (number < 3 * FOLDERS)
        snprintf(path, sizeof path, "/v1/health/service/s%u?index=%llu", number % SERVICES, index);
    else
        snprintf(path, sizeof path, "/v1/kv/shared?index=%llu", index);
    return path;
}

static void hold_all(void)
{
    for (unsigned first = 0; first < NODE_WAITS_MAX; first += WINDOW) {
        unsigned end = first + WINDOW < NODE_WAITS_MAX ? first + WINDOW : NODE_WAITS_MAX;

        for (unsigned i = first; i < end; i++) {
            queries[i] = (struct pollfd){.fd = connect_to(1), .events = POLLIN};
            request(queries[i].fd, "GET", query_path(i, 0), "");
        }
        for (unsigned i = first; i < end; i++)
            request(queries[i].fd, "GET", query_path(i, response(queries[i].fd, "X-Consul-Index")),
                    "");
    }
}

static bool are_all_held(void *context)
{
    (void)context;
    return client_metric(&cluster.peers[1].client, "gossamer_watchers") == NODE_WAITS_MAX - FOLDERS;
}

static void change_all(void)
{
    int writers[WINDOW];
    char text[64];

    for (unsigned i = 0; i < WINDOW; i++)
        writers[i] = connect_to(0);
    for (unsigned i = 0; i < FOLDERS + WINDOW; i++) {
        snprintf(text, sizeof text, "/v1/kv/f/%u/key", i);
        if (i >= WINDOW)
            (void)response(writers[i % WINDOW], "true");
        if (i < FOLDERS)
            request(writers[i % WINDOW], "PUT", text, "new");
    }
    request(writers[0], "PUT", "/v1/kv/shared", "new");
    (void)response(writers[0], "true");
    for (unsigned i = 0; i < SERVICES; i++) {
        snprintf(text, sizeof text, "{\"Name\":\"s%u\",\"Tags\":[\"bmV3\"]}", i);
        request(writers[0], "PUT", "/v1/agent/service/register", text);
        (void)response(writers[0], " 200 ");
    }
    for (unsigned i = 0; i < WINDOW; i++)
        close(writers[i]);
}

TEST(test_queries_up_to_the_limit_are_held_and_woken)
{
    int extra;

    hold_all();
    cluster_await(are_all_held, NULL, 30, "all queries are held");
    extra = connect_to(1);
    request(extra, "GET", "/v1/kv/other?index=1", "");
    (void)response(extra, "too many blocking queries: it holds at most 6144");
    assert_int_equal(poll(queries, NODE_WAITS_MAX, 0), 0);
    change_all();
    for (unsigned i = 0; i < NODE_WAITS_MAX; i++) {
        (void)response(queries[i].fd, "\"bmV3\""); /* "new" in base64 */
        close(queries[i].fd);
    }
    close(extra);
}

TEST_FILE(setup, cluster_down);
