/* watch_test.c: one peer is watched, others write, are killed and come back. Whatever the stream
 * told last of a key must be what a reader finds at the end. */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"

#define KEYS 200u
#define PATIENCE_S 30 /* an owner that is back may hold up reads for some seconds */

/* A client of /v1/watch that remembers what it was told last. */
struct watcher {
    int fd;
    char line[65536]; /* what came of one */
    size_t size;
    char id[64];                       /* of the last event */
    char etags[KEYS][CLIENT_ETAG_MAX]; /* "": deleted, or never heard of */
    unsigned ready, resets, events;
};

static struct watcher watcher;
static unsigned written;

static void watcher_line(struct watcher *w, const char *line)
{
    json_t *event = json_loads(line, 0, NULL);
    const char *name = json_string_value(json_object_get(event, "event"));
    const char *key = json_string_value(json_object_get(event, "key"));
    const char *etag = json_string_value(json_object_get(event, "etag"));
    const char *id = json_string_value(json_object_get(event, "id"));

    if (!event)
        return; /* the head, or an empty line */
    assert_non_null(name);
    if (id)
        snprintf(w->id, sizeof w->id, "%s", id);
    w->ready += strcmp(name, "ready") == 0;
    w->resets += strcmp(name, "reset") == 0;
    if (key) {
        snprintf(w->etags[strtoul(key + 1, NULL, 10) % KEYS], CLIENT_ETAG_MAX, "%s",
                 etag ? etag : "");
        w->events++;
    }
    json_decref(event);
}

/* Takes what there is; waits `ms` for the first byte. False: nothing came. */
static bool watcher_take(struct watcher *w, int ms)
{
    struct pollfd poller = {.fd = w->fd, .events = POLLIN};
    bool is_any = false;

    while (poll(&poller, 1, is_any ? 0 : ms) == 1) {
        ssize_t size = read(w->fd, w->line + w->size, sizeof w->line - w->size - 1);
        char *end;

        assert_true(size > 0); /* the stream never ends by itself */
        is_any = true;
        w->size += (size_t)size;
        w->line[w->size] = 0;
        while ((end = strchr(w->line, '\n'))) {
            *end = 0;
            watcher_line(w, w->line);
            w->size -= (size_t)(end + 1 - w->line);
            memmove(w->line, end + 1, w->size + 1);
        }
    }
    return is_any;
}

/* Watches through a peer, from where the watcher was. HTTP/1.0: lines without chunks. */
static void watcher_open(struct watcher *w, const struct peer *peer)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(peer->http)};
    char request[256];
    unsigned ready = w->ready;

    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    w->fd = socket(AF_INET, SOCK_STREAM, 0);
    w->size = 0;
    assert_int_equal(connect(w->fd, (struct sockaddr *)&to, sizeof to), 0);
    snprintf(request, sizeof request,
             "GET /v1/watch/w%s%s HTTP/1.0\r\nHost: localhost\r\n"
             "Accept: application/x-ndjson\r\n\r\n",
             w->id[0] ? "?since=" : "", w->id);
    assert_int_equal(write(w->fd, request, strlen(request)), (ssize_t)strlen(request));
    for (unsigned i = 0; i < 100 && w->ready == ready; i++)
        (void)watcher_take(w, 100);
    assert_int_equal(w->ready, ready + 1);
}

/* Writes and deletes through the peers that run, except the last. */
static void write_some(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        unsigned key = written * 7919u % KEYS;
        struct peer *peer = &cluster.peers[written++ % 4];
        struct client_request drop = {.method = "DELETE"};
        char path[32], value[32];

        snprintf(path, sizeof path, "/v1/kv/w/k%u", key);
        snprintf(value, sizeof value, "%u", written);
        drop.path = path;
        if (!peer->pid)
            continue;
        if (written % 5 == 0)
            (void)client_ask(&peer->client, &drop);
        else
            (void)client_put(&peer->client, path, value, NULL);
        (void)watcher_take(&watcher, 0);
    }
}

/* Reads every key as it is now, as soon as enough owners can tell: one was killed, and another may
 * still be on its way back. */
static void read_all(char etags[KEYS][CLIENT_ETAG_MAX])
{
    for (unsigned key = 0; key < KEYS; key++) {
        struct client_reply reply = {0};
        char path[32];

        snprintf(path, sizeof path, "/v1/kv/w/k%u", key);
        for (unsigned i = 0; i < PATIENCE_S * 50 && reply.status != 200 && reply.status != 404;
             i++) {
            (void)poll(NULL, 0, i ? 20 : 0);
            reply = client_get(&cluster.peers[0].client, path);
        }
        assert_true(reply.status == 200 || reply.status == 404);
        snprintf(etags[key], CLIENT_ETAG_MAX, "%s", reply.status == 200 ? reply.etag : "");
    }
}

static unsigned count_missed(char etags[KEYS][CLIENT_ETAG_MAX])
{
    unsigned missed = 0;

    for (unsigned key = 0; key < KEYS; key++)
        missed += strcmp(etags[key], watcher.etags[key]) != 0;
    return missed;
}

/* Nobody writes any more: the last events are what there is to read. */
static void nothing_is_missed(void)
{
    static char etags[KEYS][CLIENT_ETAG_MAX];

    read_all(etags);
    for (unsigned i = 0; i < PATIENCE_S * 10 && count_missed(etags) > 0; i++)
        (void)watcher_take(&watcher, 100);
    for (unsigned key = 0; key < KEYS; key++)
        if (strcmp(etags[key], watcher.etags[key]) != 0)
            print_error("k%u is \"%s\", told \"%s\"\n", key, etags[key], watcher.etags[key]);
    assert_int_equal(count_missed(etags), 0);
}

TEST(test_a_killed_peer_hides_nothing)
{
    watcher_open(&watcher, &cluster.peers[4]);
    write_some(300);
    peer_kill(&cluster.peers[1]);
    write_some(300);
    peer_start(&cluster.peers[1]);
    write_some(300);
    cluster_await_full(5);
    write_some(300);
    nothing_is_missed();
    assert_int_equal(watcher.resets, 0);
    assert_true(watcher.events > KEYS);
}

/* The second restart may hide something: the client is told to list, and misses nothing then. */
TEST(test_after_a_reset_nothing_is_missed)
{
    peer_kill(&cluster.peers[2]);
    write_some(200);
    peer_start(&cluster.peers[2]);
    cluster_await_full(5);
    for (unsigned i = 0; i < 100 && watcher.resets == 0; i++)
        (void)watcher_take(&watcher, 100);
    assert_int_equal(watcher.resets, 1);
    read_all(watcher.etags);
    write_some(300);
    nothing_is_missed();
    assert_int_equal(watcher.resets, 1);
}

/* The watched peer is killed: the client goes on at another one, where it was. */
TEST(test_the_cursor_goes_on_elsewhere)
{
    close(watcher.fd);
    watcher.id[0] = 0; /* from now on: every peer tells all */
    watcher_open(&watcher, &cluster.peers[4]);
    read_all(watcher.etags);
    write_some(300);
    (void)watcher_take(&watcher, 100);
    peer_kill(&cluster.peers[4]);
    close(watcher.fd);
    watcher.fd = -1; /* poll passes over it */
    write_some(400);
    watcher_open(&watcher, &cluster.peers[3]);
    write_some(100);
    nothing_is_missed();
    assert_int_equal(watcher.resets, 1);
    close(watcher.fd);
}

TEST_CLUSTER(5, NULL);
