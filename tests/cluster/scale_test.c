/* scale_test.c: of two peers that name a URL one calls it for a busy service, and the other when
 * that one is dead. */
#include "test.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster.h"
#include "proc.h"

static int listener;

FIXTURE(setup)
{
    uint16_t port = proc_port();
    struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct timeval patience = {.tv_sec = 60};
    char url[80];
    const char *const extras[] = {
        "--set", url, "--set", "services.scale_after=1s", "--set", "services.scale_pause=2s", NULL};

    listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience), 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(listener, 16), 0);
    snprintf(url, sizeof url, "services.scale_url=http://127.0.0.1:%u/0", port);
    cluster_open_with(1, extras);
    url[strlen(url) - 1] = '1';
    peer_start_with(cluster_add(), extras);
    peer_start(cluster_add()); /* it has nobody to call */
    cluster_await_full(3);
    return 0;
}

static unsigned put(const char *path, const char *body)
{
    const struct client_request request = {
        .method = "PUT", .path = path, .body = body, .body_size = strlen(body)};

    return client_ask(&cluster.peers[2].client, &request).status;
}

/* The next call; returns the index of the peer that made it. */
static unsigned take(const char *wanted)
{
    static const char answer[] = "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n";
    char text[4096];
    size_t size = 0;
    ssize_t more = 1;
    int fd = accept(listener, NULL, NULL);

    assert_true(fd >= 0);
    for (text[0] = 0; more > 0 && !strstr(text, "]}"); text[size] = 0) {
        more = recv(fd, text + size, sizeof text - 1 - size, 0);
        size += more > 0 ? (size_t)more : 0;
    }
    assert_non_null(strstr(text, wanted));
    assert_int_equal(send(fd, answer, strlen(answer), 0), strlen(answer));
    close(fd);
    return (unsigned)(text[strlen("POST /")] - '0');
}

TEST(test_one_peer_calls_and_the_next_one_when_it_is_dead)
{
    unsigned caller;

    assert_int_equal(put("/v1/services/shop/shop-1", "{\"port\":80}"), 201);
    assert_int_equal(put("/v1/services/shop/shop-1/load", "{\"load\":95}"), 200);
    caller = take("\"load\":95,\"band\":\"above\",\"healthy\":1,");
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(take("\"name\":\"shop\""), caller);
    peer_kill(&cluster.peers[caller]);
    assert_int_equal(put("/v1/services/shop/shop-1/load", "{\"load\":5}"), 200);
    assert_int_equal(take("\"load\":5,\"band\":\"below\""), 1 - caller);
}

TEST_FILE(setup, cluster_down);
