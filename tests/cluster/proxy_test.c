/* proxy_test.c: requests for a service through two real peers; routes and instances are told to the
 * first. The service is that one's own API: a server that keeps connections. */
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "test.h"

#include "cluster.h"
#include "proc.h"

#define BODY_SIZE 600000u

static struct client proxy, other; /* at the second peer, and at the first */

FIXTURE(setup)
{
    char listen[48];
    const char *const extras[] = {"--set", listen, NULL};

    other = client_at(proc_port());
    snprintf(listen, sizeof listen, "proxy.listen=127.0.0.1:%u", other.port);
    cluster_open_with(1, extras);
    proxy = client_at(proc_port());
    snprintf(listen, sizeof listen, "proxy.listen=127.0.0.1:%u", proxy.port);
    peer_start_with(cluster_add(), extras);
    cluster_await_full(2);
    return 0;
}

static unsigned tell(const char *method, const char *path, const char *body)
{
    const struct client_request request = {
        .method = method, .path = path, .body = body, .body_size = strlen(body)};

    return client_ask(&cluster.peers[0].client, &request).status;
}

static bool is_status(void *wanted)
{
    return client_get(&proxy, "/livez").status == *(unsigned *)wanted;
}

static void await_status(unsigned status)
{
    cluster_await(is_status, &status, 20, "another answer of the proxy");
}

TEST(test_requests_reach_a_service_through_any_peer)
{
    char body[64], *value = malloc(BODY_SIZE + 1);
    struct client_reply reply;

    memset(value, 'v', BODY_SIZE);
    value[BODY_SIZE] = 0;
    assert_int_equal(client_get(&proxy, "/livez").status, 404);
    snprintf(body, sizeof body, "{\"port\":%u}", cluster.peers[0].client.port);
    assert_int_equal(tell("PUT", "/v1/services/api/api-1", body), 201);
    assert_int_equal(tell("PUT", "/v1/routes/all", "{\"service\":\"api\"}"), 201);
    await_status(200);
    assert_in_range(client_put(&proxy, "/v1/kv/app/big", value, NULL).status, 200, 204);
    reply = client_get(&proxy, "/v1/kv/app/big");
    assert_int_equal(reply.status, 200);
    assert_int_equal(reply.body_size, BODY_SIZE);
    assert_memory_equal(reply.body, value, BODY_SIZE);
    assert_int_equal(tell("POST", "/v1/services/api/api-1/drain", ""), 200);
    await_status(503);
    assert_int_equal(tell("DELETE", "/v1/routes/all", ""), 204);
    await_status(404);
    free(value);
}

/* A service in this process, at a port that is free. */
static int service_open(const char *path)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof name;
    const struct timeval patience = {.tv_sec = 10};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char body[64];

    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&name, size), 0);
    assert_int_equal(listen(fd, 4), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&name, &size), 0);
    snprintf(body, sizeof body, "{\"port\":%u}", ntohs(name.sin_port));
    assert_int_equal(tell("PUT", path, body), 201);
    return fd;
}

/* Asks the first peer for a page, has the service say `text`, and returns what the client got. The
 * service then closes as it should, or resets its connection. */
static const char *exchange(int service, const char *text, bool is_reset)
{
    static const char request[] = "GET /page HTTP/1.1\r\nHost: a\r\n\r\n";
    static char got[1024];
    struct sockaddr_in name = {
        .sin_family = AF_INET, .sin_port = htons(other.port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const struct linger none = {is_reset, 0};
    const char *end = strrchr(text, '\n') + 1;
    int client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), server;
    size_t size = 0;
    ssize_t more;

    assert_int_equal(connect(client, (struct sockaddr *)&name, sizeof name), 0);
    assert_int_equal(send(client, request, strlen(request), 0), strlen(request));
    server = accept(service, NULL, NULL);
    assert_true(server >= 0); /* else nobody asked it */
    assert_true(recv(server, got, sizeof got, 0) > 0);
    assert_int_equal(send(server, text, strlen(text), 0), strlen(text));
    for (*got = 0; !strstr(got, end); got[size += (size_t)more] = 0)
        assert_true((more = recv(client, got + size, sizeof got - 1 - size, 0)) > 0);
    assert_int_equal(setsockopt(server, SOL_SOCKET, SO_LINGER, &none, sizeof none), 0);
    close(server);
    while (!strstr(got, "0\r\n\r\n") &&
           (more = recv(client, got + size, sizeof got - 1 - size, 0)) > 0)
        got[size += (size_t)more] = 0;
    close(client);
    return got;
}

TEST(test_an_answer_that_breaks_off_does_not_look_whole)
{
    static const char answer[] = "HTTP/1.1 200 OK\r\nCache-Control: max-age=60\r\n\r\npartial";
    int service = service_open("/v1/services/raw/raw-1");
    const char *got;

    assert_int_equal(tell("PUT", "/v1/routes/all", "{\"service\":\"raw\",\"cache_bytes\":1048576}"),
                     201);
    got = exchange(service, answer, true);
    assert_non_null(strstr(got, "partial"));
    assert_null(strstr(got, "0\r\n\r\n"));
    got = exchange(service, answer, false); /* the other one was not kept, so it is asked again */
    assert_non_null(strstr(got, "partial"));
    assert_non_null(strstr(got, "0\r\n\r\n"));
    assert_int_equal(tell("DELETE", "/v1/routes/all", ""), 204);
    close(service);
}

static bool is_limited(void *context)
{
    unsigned *answered = context, status = client_get(&proxy, "/livez").status;

    *answered += status != 429;
    return status == 429;
}

TEST(test_a_client_has_one_rate_at_all_peers)
{
    char body[64];
    unsigned answered = 0;

    snprintf(body, sizeof body, "{\"port\":%u}", cluster.peers[0].client.port);
    assert_in_range(tell("PUT", "/v1/services/api/api-2", body), 200, 201);
    assert_int_equal(tell("PUT", "/v1/routes/all", "{\"service\":\"api\",\"rate\":\"60/m\"}"), 201);
    await_status(200);
    while (client_get(&other, "/livez").status != 429) /* 502: that instance is the peer itself */
        answered++;
    assert_in_range(answered, 50, 70);
    answered = 0;
    cluster_await(is_limited, &answered, 20, "a peer that has heard of the other");
    assert_in_range(answered, 0, 40);
}

/* Sends a request through the first peer, has the service begin its response, and returns the
 * client's socket. */
static int begin_exchange(int service, const char *request, const char *response, int *server)
{
    struct sockaddr_in name = {
        .sin_family = AF_INET, .sin_port = htons(other.port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char got[1024];

    assert_int_equal(connect(client, (struct sockaddr *)&name, sizeof name), 0);
    assert_int_equal(send(client, request, strlen(request), 0), strlen(request));
    assert_true((*server = accept(service, NULL, NULL)) >= 0);
    assert_true(recv(*server, got, sizeof got, 0) > 0);
    assert_int_equal(send(*server, response, strlen(response), 0), strlen(response));
    assert_true(recv(client, got, sizeof got, 0) > 0);
    return client;
}

static bool is_draining(void *peer)
{
    struct client fresh = client_at(((struct peer *)peer)->http);
    unsigned status = client_get(&fresh, "/readyz").status;

    client_close(&fresh);
    assert_int_not_equal(status, 0);
    return status == 503;
}

TEST(test_a_stopping_peer_serves_new_clients_while_it_waits_for_a_download)
{
    struct peer *peer = &cluster.peers[0];
    int service = service_open("/v1/services/slow/slow-1"), servers[3], clients[3];
    char got[8];

    assert_int_equal(tell("PUT", "/v1/routes/slow", "{\"service\":\"slow\",\"host\":\"s\"}"), 201);
    clients[0] = begin_exchange(service, "GET / HTTP/1.1\r\nHost: s\r\n\r\n",
                                "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na", &servers[0]);
    clients[1] = begin_exchange(
        service, "GET / HTTP/1.1\r\nHost: s\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n",
        "HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n", &servers[1]);
    assert_int_equal(kill(peer->pid, SIGTERM), 0);
    cluster_await(is_draining, peer, 20, "a peer that is stopping");
    clients[2] = begin_exchange(service, "GET / HTTP/1.1\r\nHost: s\r\n\r\n",
                                "HTTP/1.1 204 No Content\r\n\r\n", &servers[2]);
    assert_int_equal(send(servers[0], "b", 1, 0), 1);
    assert_int_equal(recv(clients[0], got, sizeof got, 0), 1);
    assert_true(recv(clients[1], got, sizeof got, 0) <= 0);
    assert_int_equal(proc_wait(peer->pid, 20000), 0);
    peer->pid = 0;
    for (unsigned i = 0; i < 3; i++) {
        close(clients[i]);
        close(servers[i]);
    }
    close(service);
}

TEST_FILE(setup, cluster_down);
