/* etcd_test.c: etcd's JSON gateway of three real peers, as Patroni asks it: a race for the leader's
 * key through two peers, a watch at the third, and a leader that is gone. */
#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define PEERS 3u
#define LEADER "L3NlcnZpY2UvYS9sZWFkZXI=" /* /service/a/leader */
#define ALL "\"key\":\"L3NlcnZpY2UvYS8=\",\"range_end\":\"L3NlcnZpY2UvYTA=\""

static uint16_t ports[PEERS];

FIXTURE(setup)
{
    char listen[PEERS][48];

    cluster_open(0);
    for (unsigned i = 0; i < PEERS; i++) {
        const char *const extras[] = {"--set", listen[i], NULL};

        ports[i] = proc_port();
        snprintf(listen[i], sizeof listen[i], "etcd.listen=127.0.0.1:%u", ports[i]);
        peer_start_with(cluster_add(), extras);
    }
    cluster_await_full(PEERS);
    return 0;
}

/* Asks a peer; the document is to be given back with json_decref. */
static json_t *ask(unsigned peer, const char *path, const char *body)
{
    struct client client = client_at(ports[peer]);
    const struct client_request request = {
        .method = "POST", .path = path, .body = body, .body_size = strlen(body)};
    struct client_reply reply = client_ask(&client, &request);
    json_t *json = json_loadb(reply.body, reply.body_size, 0, NULL);

    client_close(&client);
    if (reply.status != 200)
        fail_msg("%s: %u %.*s", path, reply.status, (int)reply.body_size, reply.body);
    assert_non_null(json);
    return json;
}

/* Puts the leader's key if nobody has. True: this one is the leader. */
static bool race(unsigned peer, const char *lease)
{
    char body[512];
    json_t *json;
    bool is_won;

    snprintf(body, sizeof body,
             "{\"compare\":[{\"target\":\"CREATE\",\"create_revision\":0,\"key\":\"" LEADER "\"}],"
             "\"success\":[{\"request_put\":{\"key\":\"" LEADER "\",\"value\":\"cDE=\","
             "\"lease\":\"%s\"}}]}",
             lease);
    json = ask(peer, "/v3/kv/txn", body);
    is_won = json_is_true(json_object_get(json, "succeeded"));
    json_decref(json);
    return is_won;
}

static void grant(unsigned peer, char lease[32])
{
    json_t *json = ask(peer, "/v3/lease/grant", "{\"TTL\": 3}");

    snprintf(lease, 32, "%s", json_string_value(json_object_get(json, "ID")));
    json_decref(json);
}

static bool renew(unsigned peer, const char *lease)
{
    char body[64];
    json_t *json;
    bool is_there;

    snprintf(body, sizeof body, "{\"ID\":\"%s\"}", lease);
    json = ask(peer, "/v3/lease/keepalive", body);
    is_there = json_object_get(json_object_get(json, "result"), "TTL") != NULL;
    json_decref(json);
    return is_there;
}

/* --- a watch */

static int watch(unsigned peer, const char *revision)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(ports[peer])};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    char body[256], text[512];

    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    snprintf(body, sizeof body,
             "{\"create_request\":{" ALL ",\"start_revision\":\"%s\",\"filters\":[]}}", revision);
    snprintf(text, sizeof text,
             "POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s",
             strlen(body), body);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    return fd;
}

/* Reads on until `part` has come. */
static void hear(int fd, const char *part)
{
    static char text[65536];
    size_t size = 0;

    text[0] = 0;
    while (!strstr(text, part)) {
        struct pollfd waiting = {.fd = fd, .events = POLLIN};
        ssize_t got = 0;

        if (poll(&waiting, 1, 15000) == 1)
            got = read(fd, text + size, sizeof text - 1 - size);
        if (got <= 0)
            fail_msg("no %s in %s", part, text);
        size += (size_t)got;
        text[size] = 0;
    }
}

/* A client goes on with these addresses only. */
TEST(test_the_members_are_those_listeners)
{
    json_t *json = ask(1, "/v3/cluster/member/list", "{}"), *member;
    char url[48];
    size_t at;

    assert_int_equal(json_array_size(json_object_get(json, "members")), PEERS);
    for (unsigned i = 0; i < PEERS; i++) {
        unsigned found = 0;

        snprintf(url, sizeof url, "http://127.0.0.1:%u", ports[i]);
        json_array_foreach (json_object_get(json, "members"), at, member) {
            const json_t *urls = json_object_get(member, "clientURLs");

            found += strcmp(json_string_value(json_array_get(urls, 0)), url) == 0;
        }
        assert_int_equal(found, 1);
    }
    json_decref(json);
}

TEST(test_one_leader_and_the_next)
{
    char first[32], second[32], revision[32];
    json_t *json;
    int fd;

    grant(0, first);
    grant(1, second);
    assert_true(race(0, first));
    assert_false(race(1, second));

    json = ask(2, "/v3/kv/range", "{" ALL ",\"serializable\":true}");
    assert_int_equal(json_array_size(json_object_get(json, "kvs")), 1);
    snprintf(revision, sizeof revision, "%s",
             json_string_value(json_object_get(json_object_get(json, "header"), "revision")));
    json_decref(json);
    fd = watch(2, revision);
    hear(fd, "\"created\":true}}\n");

    for (unsigned i = 0; i < 5; i++) { /* longer than the lease lasts by itself */
        usleep(1000000);
        assert_true(renew(i % PEERS, first));
        assert_true(renew(1, second));
    }
    assert_false(race(1, second));
    hear(fd, "{\"type\":\"DELETE\",\"kv\":{\"key\":\"" LEADER "\""); /* nobody renews it now */
    grant(1, second);
    assert_true(race(1, second));
    hear(fd, "\"value\":\"cDE=\"");
    assert_false(renew(0, first));
    close(fd);
}

TEST_FILE(setup, cluster_down);
