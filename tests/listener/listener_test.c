/* listener_test.c: a daemon that was built with one more listener (line/) serves it like the
 * built-in ones, although no source file of the product was changed. */
#include <arpa/inet.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "test.h"
#include "cluster.h"
#include "cert.h"
#include "proc.h"

static struct peer *peer;
static uint16_t port;
static bool has_certificate;

/* Sends `text` on a new connection, ends the input, and returns all that the peer replies. */
static const char *exchange(uint16_t to, bool is_tls, const char *text)
{
    static char reply[1 << 18];
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(to), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    int fd = socket(AF_INET, SOCK_STREAM, 0), size = 0, got = 0, length = (int)strlen(text);

    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){15, 0}, sizeof(struct timeval));
    SSL_set_fd(ssl, fd);
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) == 0)
        got = is_tls ? SSL_connect(ssl) == 1 && SSL_write(ssl, text, length) == length &&
                           SSL_shutdown(ssl) >= 0
                     : write(fd, text, strlen(text)) == length && shutdown(fd, SHUT_WR) == 0;
    while (got > 0) {
        int space = (int)sizeof reply - 1 - size;

        got = is_tls ? SSL_read(ssl, reply + size, space)
                     : (int)read(fd, reply + size, (size_t)space);
        size += got > 0 ? got : 0;
    }
    reply[size] = 0;
    SSL_free(ssl);
    SSL_CTX_free(context);
    close(fd);
    return reply;
}

/* Returns whether the response to an HTTP GET contains `wanted`. */
static bool http_has(const char *path, const char *wanted)
{
    char request[128];

    (void)snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", path);
    return strstr(exchange(peer->http, has_certificate, request), wanted) != NULL;
}

static bool is_ready(void *context)
{
    (void)context;
    return http_has("/readyz", "HTTP/1.1 200");
}

/* Starts a new cluster of one peer, with one further setting. */
static void start(bool with_certificate, const char *setting)
{
    char listen[48], cert[SCRATCH_SIZE + 64], key[SCRATCH_SIZE + 64];
    const char *extras[] = {"--set", listen, "--set", setting, "--set", "line.namespace=notes",
                            "--set", cert,   "--set", key,     NULL};

    (void)signal(SIGPIPE, SIG_IGN);
    cluster_open(0);
    peer = cluster_add();
    port = proc_port();
    has_certificate = with_certificate;
    cert_make(cluster.directory, "peer");
    (void)snprintf(listen, sizeof listen, "line.listen=127.0.0.1:%u", port);
    (void)snprintf(cert, sizeof cert, "http.tls.cert_file=%s/peer.crt", cluster.directory);
    (void)snprintf(key, sizeof key, "http.tls.key_file=%s/peer.key", cluster.directory);
    if (!with_certificate)
        extras[6] = NULL;
    peer_start_with(peer, extras);
    cluster_await(is_ready, NULL, 20, "the peer is ready");
}

static void assert_serves(bool is_tls)
{
    char tag[64];

    assert_string_equal(exchange(port, is_tls, "GET k\nSET k two words\nDROP k\nGET k\n"),
                        "MISSING\nOK\nERROR unknown command\nVALUE two words\n");
    assert_true(http_has("/v1/kv/notes/k", "\r\n\r\ntwo words"));
    assert_true(http_has("/metrics", "\ngossamer_line_requests_total 4\n"));
    assert_true(http_has("/v1/debug/connections", "\"line\":"));
    (void)snprintf(tag, sizeof tag, "%s://127.0.0.1:%u", is_tls ? "lines" : "line", port);
    assert_true(http_has("/v1/members", tag));
}

TEST_WITH(test_without_tls, NULL, cluster_down)
{
    start(false, "line.tls=false");
    assert_serves(false);
}

TEST_WITH(test_with_tls, NULL, cluster_down)
{
    start(true, "line.tls=true");
    assert_serves(true);
    assert_string_equal(exchange(port, false, "GET k\n"), "ERROR use TLS\n");
}

TEST_WITH(test_without_tls_while_http_has_it, NULL, cluster_down)
{
    start(true, "line.tls=false");
    assert_serves(false);
}
