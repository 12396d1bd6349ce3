/* consul_test.c: Consul's API of two real peers: a client waits at one, a service comes and goes at
 * the other. */
#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "proc.h"

#define WEB "{\"ID\":\"web-1\",\"Name\":\"web\",\"Port\":8080,\"Tags\":[\"v1\"]}"

static uint16_t ports[2];

FIXTURE(setup)
{
    char listen[2][48];

    cluster_open(0);
    for (unsigned i = 0; i < 2; i++) {
        const char *const extras[] = {"--set", listen[i], NULL};

        ports[i] = proc_port();
        snprintf(listen[i], sizeof listen[i], "consul.listen=127.0.0.1:%u", ports[i]);
        peer_start_with(cluster_add(), extras);
    }
    cluster_await_full(2);
    return 0;
}

/* Asks for the instances of web at the second peer, and waits for others than `index` stands for.
 */
static int held(unsigned long long index)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(ports[1])};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    char text[160];

    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    snprintf(
        text, sizeof text,
        "GET /v1/health/service/web?passing=true&index=%llu HTTP/1.1\r\nHost: localhost\r\n\r\n",
        index);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    return fd;
}

static bool is_answered(int fd, int ms)
{
    struct pollfd waiting = {.fd = fd, .events = POLLIN};

    return poll(&waiting, 1, ms) == 1;
}

/* The answer, and the index in it. */
static unsigned long long heard(int fd, const char *part)
{
    char text[8192];
    const char *index;
    ssize_t size;

    assert_true(is_answered(fd, 20000));
    size = read(fd, text, sizeof text - 1);
    assert_true(size > 0);
    text[size] = 0;
    close(fd);
    index = strstr(text, "X-Consul-Index: ");
    assert_non_null(index);
    if (!strstr(text, part))
        fail_msg("no %s in %s", part, text);
    return strtoull(index + 16, NULL, 10);
}

static unsigned change(const char *path, const char *body)
{
    struct client client = client_at(ports[0]);
    const struct client_request request = {
        .method = "PUT", .path = path, .body = body, .body_size = strlen(body)};
    unsigned status = client_ask(&client, &request).status;

    client_close(&client);
    return status;
}

TEST(test_a_new_cluster_keeps_keys_in_a_strong_namespace)
{
    struct client client = client_at(cluster.peers[1].http);
    const struct client_request strong = {.method = "GET", .path = "/v1/namespaces/consul-kv"};
    const struct client_request key = {.method = "GET", .path = "/v1/kv/consul-kv/leader"};

    assert_int_equal(change("/v1/kv/leader?cas=0", "me"), 200);
    assert_non_null(strstr(client_ask(&client, &strong).body, "\"strong\""));
    assert_string_equal(client_ask(&client, &key).body, "me");
    client_close(&client);
}

static unsigned long long index_of(const char *path, const char *field)
{
    struct client client = client_at(ports[1]);
    const struct client_request get = {.method = "GET", .path = path};
    const char *at = strstr(client_ask(&client, &get).body, field);
    unsigned long long index;

    assert_non_null(at);
    index = strtoull(at + strlen(field) + 2, NULL, 10);
    client_close(&client);
    return index;
}

TEST(test_a_key_keeps_its_create_index_until_it_is_deleted)
{
    static const char TXN[] = "{\"then\":[{\"put\":\"born\",\"data\":\"4\"}]}";
    const struct client_request others[] = {
        {.method = "PUT", .path = "/v1/kv/consul-kv/born", .body = "3", .body_size = 1},
        {.method = "POST", .path = "/v1/txn/consul-kv", .body = TXN, .body_size = sizeof TXN - 1}};
    const struct client_request gone = {.method = "DELETE", .path = "/v1/kv/consul-kv/born"};
    struct client client = client_at(cluster.peers[1].http);
    unsigned long long first, last;

    assert_int_equal(change("/v1/kv/born", "1"), 200);
    first = last = index_of("/v1/kv/born", "ModifyIndex");
    assert_int_equal(index_of("/v1/kv/born", "CreateIndex"), first);
    for (unsigned i = 0; i < 4; i++) {
        assert_in_range(i % 2 ? client_ask(&client, &others[i / 2]).status
                              : change("/v1/kv/born", "2"),
                        200, 204);
        assert_true(index_of("/v1/kv/born", "ModifyIndex") > last);
        last = index_of("/v1/kv/born", "ModifyIndex");
        assert_int_equal(index_of("/v1/kv/born", "CreateIndex"), first);
        assert_int_equal(index_of("/v1/kv/born?recurse", "CreateIndex"), first);
    }
    assert_int_equal(client_ask(&client, &gone).status, 204);
    assert_int_equal(change("/v1/kv/born", "5"), 200);
    assert_true(index_of("/v1/kv/born", "CreateIndex") > last);
    client_close(&client);
}

TEST(test_a_held_query_hears_of_another_peer)
{
    unsigned long long index = heard(held(0), "\r\n\r\n[]");
    int fd = held(index);

    assert_false(is_answered(fd, 300)); /* nobody has registered it: it is held all the same */
    assert_int_equal(change("/v1/agent/service/register", WEB), 200);
    index = heard(fd, "\"ID\":\"web-1\"");
    fd = held(index);
    assert_false(is_answered(fd, 300));
    assert_int_equal(change("/v1/agent/service/deregister/web-1", ""), 200);
    assert_true(heard(fd, "\r\n\r\n[]") > index);
}

TEST_FILE(setup, cluster_down);
