/* tls_test.c: a real peer that speaks TLS: values of 1 MiB, the tool, a client that forgot the s,
 * a certificate replaced under open connections, and one demanded of clients. */
#include <arpa/inet.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "test.h"
#include "cert.h"
#include "cluster.h"
#include "proc.h"
#include "redis.h"

#define BIG (1u << 20)
#define FILE_SIZE (32u << 20)

static struct peer *peer;
static uint16_t redis_port;
static char certs[SCRATCH_SIZE], ca_setting[SCRATCH_SIZE + 64];

/* --- a connection with TLS */

struct line {
    int fd;
    SSL *ssl;
};

/* Names a file of a pair; valid until the fourth next call. */
static const char *file(const char *name)
{
    static char paths[4][SCRATCH_SIZE + 32];
    static unsigned next;
    char *path = paths[next++ % 4];

    (void)snprintf(path, sizeof paths[0], "%s/%s", certs, name);
    return path;
}

/* Connects and shakes hands, trusting `trusted`.crt alone; `own` is the pair we show, NULL: none.
 */
static struct line line_open_at(uint16_t port, const char *trusted, const char *own)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    const struct timeval limit = {15, 0};
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct line line = {.fd = socket(AF_INET, SOCK_STREAM, 0)};
    char name[64];

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    (void)setsockopt(line.fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    assert_int_equal(SSL_CTX_set_alpn_protos(context, (const uint8_t *)"\x08http/1.1", 9), 0);
    (void)snprintf(name, sizeof name, "%s.crt", trusted);
    assert_int_equal(SSL_CTX_load_verify_file(context, file(name)), 1);
    if (own) {
        (void)snprintf(name, sizeof name, "%s.crt", own);
        assert_int_equal(SSL_CTX_use_certificate_file(context, file(name), SSL_FILETYPE_PEM), 1);
        (void)snprintf(name, sizeof name, "%s.key", own);
        assert_int_equal(SSL_CTX_use_PrivateKey_file(context, file(name), SSL_FILETYPE_PEM), 1);
    }
    line.ssl = SSL_new(context);
    SSL_CTX_free(context);
    SSL_set_fd(line.ssl, line.fd);
    if (connect(line.fd, (struct sockaddr *)&address, sizeof address) != 0 ||
        SSL_connect(line.ssl) != 1) {
        SSL_free(line.ssl);
        line.ssl = NULL;
    }
    return line;
}

static struct line line_open(const char *trusted, const char *own)
{
    return line_open_at(peer->http, trusted, own);
}

static void line_close(struct line *line)
{
    SSL_free(line->ssl);
    close(line->fd);
}

/* Sends a request and returns its status, 0 when no answer came; `body` of `*size` bytes becomes
 * the body of the answer. */
static unsigned line_ask(const struct line *line, const char *what, char *body, size_t *size)
{
    static char heard[FILE_SIZE + 8192];
    char head[512];
    const char *end = NULL, *length;
    size_t got = 0, more, wanted = SIZE_MAX;

    if (!line->ssl)
        return 0;
    (void)snprintf(head, sizeof head,
                   "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n", what, *size);
    if (SSL_write(line->ssl, head, (int)strlen(head)) <= 0 ||
        (*size != 0 && SSL_write(line->ssl, body, (int)*size) <= 0))
        return 0;
    while (got < wanted &&
           SSL_read_ex(line->ssl, heard + got, sizeof heard - 1 - got, &more) == 1) {
        got += more;
        heard[got] = 0;
        if (!end && (end = strstr(heard, "\r\n\r\n"))) {
            length = strcasestr(heard, "\r\nContent-Length: ");
            *size = length && length < end ? strtoul(length + 18, NULL, 10) : 0;
            wanted = (size_t)(end + 4 - heard) + *size;
        }
    }
    if (got < wanted)
        return 0;
    if (body)
        memcpy(body, end + 4, *size);
    return (unsigned)strtoul(heard + 9, NULL, 10);
}

static unsigned ask_once(const char *trusted, const char *own, const char *what)
{
    struct line line = line_open(trusted, own);
    size_t size = 0;
    unsigned status = line_ask(&line, what, NULL, &size);

    line_close(&line);
    return status;
}

/* --- the peer */

static bool trusts_served(void *trusted)
{
    return ask_once(trusted, NULL, "GET /readyz") == 200;
}

static const char *limits[] = {"http.max_per_ip=0", "http.header_timeout=10s"};

static void start(const char *client_ca)
{
    char cert[SCRATCH_SIZE + 64], key[SCRATCH_SIZE + 64], listen[48];
    const char *const extras[] = {"--set",
                                  cert,
                                  "--set",
                                  key,
                                  "--set",
                                  listen,
                                  "--set",
                                  "resp.tls=true",
                                  "--set",
                                  limits[0],
                                  "--set",
                                  limits[1],
                                  client_ca ? "--set" : NULL,
                                  ca_setting,
                                  NULL};

    redis_port = proc_port();
    (void)snprintf(listen, sizeof listen, "resp.listen=127.0.0.1:%u", redis_port);
    (void)snprintf(cert, sizeof cert, "http.tls.cert_file=%s", file("peer.crt"));
    (void)snprintf(key, sizeof key, "http.tls.key_file=%s", file("peer.key"));
    if (client_ca)
        (void)snprintf(ca_setting, sizeof ca_setting, "http.tls.client_ca_file=%s",
                       file(client_ca));
    peer_start_with(peer, extras);
}

/* Puts the pair `name` where the peer looks for its own. */
static void replace(const char *name)
{
    char from[64];

    (void)snprintf(from, sizeof from, "%s.key", name);
    assert_int_equal(rename(file(from), file("peer.key")), 0);
    (void)snprintf(from, sizeof from, "%s.crt", name);
    assert_int_equal(link(file(from), file("link.crt")), 0); /* the test still trusts it by name */
    assert_int_equal(rename(file("link.crt"), file("peer.crt")), 0);
}

FIXTURE(setup)
{
    (void)signal(SIGPIPE, SIG_IGN);
    scratch_make(certs);
    cert_make(certs, "first");
    cert_make(certs, "second");
    cert_make(certs, "client");
    cluster_open(0);
    peer = cluster_add();
    replace("first");
    start(NULL);
    cluster_await(trusts_served, "first", 20, "the peer serves with TLS");
    return 0;
}

FIXTURE(teardown)
{
    cluster_close();
    scratch_remove(certs);
    return 0;
}

/* --- tests */

TEST(test_values_of_a_mebibyte)
{
    static char said[BIG], heard[BIG];
    struct line line = line_open("first", NULL);
    size_t size = BIG;

    for (size_t i = 0; i < BIG; i++)
        said[i] = (char)(i * 2654435761u >> 13);
    memcpy(heard, said, BIG);
    assert_int_equal(line_ask(&line, "PUT /v1/kv/app/big", heard, &size), 201);
    for (unsigned i = 0; i < 3; i++) {
        memset(heard, 0, BIG);
        size = 0;
        assert_int_equal(line_ask(&line, "GET /v1/kv/app/big", heard, &size), 200);
        assert_int_equal(size, BIG);
        assert_memory_equal(heard, said, BIG);
    }
    line_close(&line);
}

/* The socket often takes only a part of a chunk's last record. Its rest must start the next read.
 */
TEST(test_a_download_continues_after_a_partial_write)
{
    static char content[FILE_SIZE];
    struct line line = line_open("first", NULL);
    size_t size = sizeof content;

    assert_int_equal(line_ask(&line, "PUT /v1/files/bucket/large", content, &size), 201);
    for (unsigned i = 0; i < 16; i++) {
        size = 0;
        assert_int_equal(line_ask(&line, "GET /v1/files/bucket/large", content, &size), 200);
        assert_int_equal(size, sizeof content);
    }
    line_close(&line);
}

/* Starts the tool with four words, trusting a certificate. */
static pid_t tool_start(const char *const words[4], const char *trusted)
{
    static char log[256];
    const char *argv[] = {cluster_tool(), words[0],    words[1],      words[2],
                          words[3],       "--ca-file", file(trusted), NULL};

    (void)snprintf(log, sizeof log, "%s/tool.log", cluster.directory);
    (void)unlink(log);
    return proc_start((char **)(uintptr_t)argv, log);
}

static int tool_run(const char *const words[4], const char *trusted)
{
    return proc_wait(tool_start(words, trusted), 20000);
}

static int tool(const char *scheme, const char *trusted)
{
    char addr[64];

    (void)snprintf(addr, sizeof addr, "--addr=%s127.0.0.1:%u", scheme, peer->http);
    return tool_run((const char *[]){"kv", "ls", "app", addr}, trusted);
}

static int tool_reload(const char *trusted)
{
    char addr[64];

    (void)snprintf(addr, sizeof addr, "https://127.0.0.1:%u", peer->http);
    return tool_run((const char *[]){"config", "reload", "--addr", addr}, trusted);
}

/* Copies Redis database 0 of the peer to its database 1. */
static int tool_copy(const char *from_scheme, const char *to_scheme, const char *trusted)
{
    char from[64], to[64];

    (void)snprintf(from, sizeof from, "%s://127.0.0.1:%u", from_scheme, redis_port);
    (void)snprintf(to, sizeof to, "%s://127.0.0.1:%u/1", to_scheme, redis_port);
    return tool_run((const char *[]){"redis", "copy", from, to}, trusted);
}

/* Whether the last run of the tool printed a text. */
static bool tool_printed(const char *text)
{
    char path[256], output[2048];
    FILE *log;

    (void)snprintf(path, sizeof path, "%s/tool.log", cluster.directory);
    log = fopen(path, "r");
    assert_non_null(log);
    output[fread(output, 1, sizeof output - 1, log)] = 0;
    fclose(log);
    return strstr(output, text) != NULL;
}

TEST(test_the_tool_trusts_whom_it_is_told)
{
    assert_int_equal(tool("https://", "first.crt"), 0);
    assert_int_equal(tool("", "first.crt"), 0);
    assert_int_equal(tool("", "second.crt"), 5);
    assert_int_equal(tool("https://", "second.crt"), 5);
    assert_true(tool_printed("pass its CA with --ca-file"));
    assert_int_equal(tool("https://", "missing.crt"), 5);
    assert_true(tool_printed("readable PEM file of certificates"));
    assert_false(tool_printed("is it running?"));
}

/* The test hangs up on the tool's first handshake, and only then starts the peer. */
TEST(test_health_waits_for_a_peer_with_tls)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(peer->http)};
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char addr[64];
    pid_t health;

    assert_int_equal(peer_stop(peer), 0);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    (void)setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 1), 0);
    (void)snprintf(addr, sizeof addr, "--addr=127.0.0.1:%u", peer->http);
    health = tool_start((const char *[]){"health", addr, "--wait", "20s"}, "first.crt");
    assert_int_equal(close(accept(listener, NULL, NULL)), 0);
    close(listener);
    start(NULL);
    assert_int_equal(proc_wait(health, 30000), 0);
}

TEST(test_rtt_uses_tls)
{
    char addr[64];

    (void)snprintf(addr, sizeof addr, "--addr=127.0.0.1:%u", peer->http);
    assert_int_equal(tool_run((const char *[]){"rtt", "-o", "json", addr}, "first.crt"), 0);
    assert_false(tool_printed("TLS"));
}

/* Two requests in HTTP/2, since both sides can. */
TEST(test_curl_speaks_http_1_0)
{
    static char url[64], ca[SCRATCH_SIZE + 32], log[256];
    char *const argv[] = {"curl", "-sSf", "--http1.0", "--cacert", ca, url, NULL};

    (void)snprintf(url, sizeof url, "https://127.0.0.1:%u/livez", peer->http);
    (void)snprintf(ca, sizeof ca, "%s", file("first.crt"));
    (void)snprintf(log, sizeof log, "%s/curl-1.0.log", cluster.directory);
    assert_int_equal(proc_wait(proc_start(argv, log), 20000), 0);
}

TEST(test_curl_speaks_http2)
{
    static char url[64], ca[SCRATCH_SIZE + 32], log[256];
    char *const argv[] = {"curl", "-sSf", "--cacert", ca, "-w", "%{http_version}", url, url, NULL};
    char said[64] = "";
    FILE *answers;

    (void)snprintf(url, sizeof url, "https://127.0.0.1:%u/livez", peer->http);
    (void)snprintf(ca, sizeof ca, "%s", file("first.crt"));
    (void)snprintf(log, sizeof log, "%s/curl.log", cluster.directory);
    assert_int_equal(proc_wait(proc_start(argv, log), 20000), 0);
    answers = fopen(log, "re");
    assert_non_null(answers);
    assert_true(fread(said, 1, sizeof said - 1, answers) > 0);
    (void)fclose(answers);
    assert_string_equal(said, "ok\n2ok\n2");
}

/* Runs a script in which $URL is the peer and $CA its certificate. */
static int shell(const char *script)
{
    char text[2048], log[256];

    (void)snprintf(text, sizeof text,
                   "set -eo pipefail; PATH=${BUILD:-build}:$PATH; export XDG_CONFIG_HOME=%s/home; "
                   "URL=https://127.0.0.1:%u CA=%s; %s",
                   certs, peer->http, file("first.crt"), script);
    (void)snprintf(log, sizeof log, "%s/shell.log", cluster.directory);
    return proc_wait(proc_start((char *const[]){"bash", "-xc", text, NULL}, log), 60000);
}

TEST(test_http2_can_be_switched_off)
{
    const char *limit = limits[0];

    assert_int_equal(peer_stop(peer), 0);
    limits[0] = "http.http2=false";
    start(NULL);
    cluster_await(trusts_served, "first", 20, "the peer serves with TLS");
    assert_int_equal(
        shell("test $(curl -so /dev/null --cacert $CA -w %{http_version} $URL/livez) = 1.1; "
              "! curl -sf --no-alpn --http2-prior-knowledge --cacert $CA $URL/livez -w "
              "%{http_version} | grep -x 2"),
        0);
    assert_int_equal(peer_stop(peer), 0);
    limits[0] = limit;
    start(NULL);
    cluster_await(trusts_served, "first", 20, "the peer serves with TLS");
}

TEST(test_a_login_is_used_unless_an_address_is_named)
{
    assert_int_equal(
        shell("if gossamer login $URL; then false; fi; test ! -e $XDG_CONFIG_HOME/gossamer; "
              "gossamer login $URL --ca-file $CA; gossamer set login/a 1; "
              "test $(stat -c %a $XDG_CONFIG_HOME/gossamer/login.json) = 600; "
              "if gossamer get login/a --addr $URL; then false; fi; "
              "gossamer logout; test ! -e $XDG_CONFIG_HOME/gossamer/login.json"),
        0);
}

TEST(test_plain_http_is_answered)
{
    assert_int_equal(client_get(&peer->client, "/livez").status, 400);
    client_close(&peer->client);
}

static void redis_expect(const struct line *line, const char *command, const char *wanted)
{
    char reply[64] = "";

    assert_true(SSL_write(line->ssl, command, (int)strlen(command)) > 0);
    assert_true(SSL_read(line->ssl, reply, sizeof reply - 1) > 0);
    assert_string_equal(reply, wanted);
}

TEST(test_redis_over_tls)
{
    static const char ping[] = "*1\r\n$4\r\nPING\r\n";
    struct line line = line_open_at(redis_port, "first", NULL);
    int plain = redis_connect(redis_port);
    const unsigned char *protocol;
    unsigned protocol_size;

    assert_non_null(line.ssl);
    SSL_get0_alpn_selected(line.ssl, &protocol, &protocol_size);
    assert_int_equal(protocol_size, 0);
    redis_expect(&line, ping, "+PONG\r\n");
    line_close(&line);
    redis_send(plain, ping, sizeof ping - 1);
    assert_string_equal(redis_read(plain, NULL), "-ERR this port requires TLS: use rediss://\r\n");
    close(plain);
}

TEST(test_redis_copy_over_tls)
{
    struct line line = line_open_at(redis_port, "first", NULL);
    static char set[BIG];

    (void)snprintf(set, sizeof set, "*3\r\n$3\r\nSET\r\n$4\r\nwide\r\n$900000\r\n%0900000d\r\n", 7);
    redis_expect(&line, set, "+OK\r\n");
    assert_int_equal(tool_copy("rediss", "rediss", "first.crt"), 0);
    redis_expect(&line, "SELECT 1\r\n", "+OK\r\n");
    redis_expect(&line, "GETRANGE wide 899998 -1\r\n", "$2\r\n07\r\n");
    line_close(&line);
    assert_int_equal(tool_copy("rediss", "rediss", "second.crt"), 5);
    assert_true(tool_printed("pass its CA with --ca-file"));
    assert_int_equal(tool_copy("redis", "rediss", "first.crt"), 5);
    assert_true(tool_printed("this port requires TLS"));
    assert_int_equal(tool_copy("rediss", "redis", "first.crt"), 5);
    assert_true(tool_printed("this port requires TLS"));
}

static bool has_refused_a_pair(void *context)
{
    FILE *log = fopen(peer->log, "re");
    char line[4096];
    bool is_told = false;

    (void)context;
    while (!is_told && fgets(line, sizeof line, log))
        is_told = strstr(line, "mismatch; keeping the old certificate") != NULL;
    (void)fclose(log);
    return is_told;
}

/* The old connection goes on, new ones see the new certificate; a pair that does not fit changes
 * nothing. */
TEST(test_the_certificate_is_replaced)
{
    struct line old = line_open("first", NULL);
    size_t size = 0;

    assert_int_equal(line_ask(&old, "GET /readyz", NULL, &size), 200);
    replace("second");
    cluster_await(trusts_served, "second", 10, "the new certificate is shown");
    assert_int_equal(ask_once("first", NULL, "GET /readyz"), 0);
    size = 0;
    assert_int_equal(line_ask(&old, "GET /readyz", NULL, &size), 200);
    line_close(&old);
    assert_int_equal(rename(file("client.key"), file("peer.key")), 0);
    assert_int_equal(kill(peer->pid, SIGHUP), 0);
    cluster_await(has_refused_a_pair, NULL, 10, "the key that does not fit is told");
    assert_int_equal(ask_once("second", NULL, "GET /readyz"), 200);
}

TEST(test_config_reload_reads_the_certificate)
{
    assert_int_equal(tool_reload("second.crt"), 8); /* the previous test left the wrong key */
    assert_true(tool_printed("mismatch; keeping the old certificate"));
    cert_make(certs, "renewed");
    replace("renewed");
    (void)ask_once("second", NULL, "POST /v1/config/reload"); /* fails if polling was faster */
    assert_int_equal(ask_once("renewed", NULL, "GET /readyz"), 200);
    assert_int_equal(tool_reload("renewed.crt"), 0);
}

TEST(test_a_certificate_is_demanded)
{
    struct line line;

    assert_int_equal(peer_stop(peer), 0);
    cert_make(certs, "third");
    cert_make(certs, "client");
    replace("third");
    start("client.crt");
    line = (struct line){0};
    for (uint64_t end = proc_now_ms() + 20000; !line.ssl && proc_now_ms() < end;) {
        line = line_open("third", "client");
        proc_pause(20);
    }
    assert_non_null(line.ssl);
    line_close(&line);
    assert_int_equal(ask_once("third", "client", "GET /livez"), 200);
    assert_int_equal(ask_once("third", NULL, "GET /livez"), 0);
    assert_int_equal(tool("https://", "third.crt"), 5);
    assert_true(tool_printed("pass a client certificate"));
    assert_int_equal(tool_copy("rediss", "rediss", "third.crt"), 5);
    assert_true(tool_printed("requires a client certificate"));
    cert_make(certs, "other");
    assert_int_equal(ask_once("third", "other", "GET /livez"), 0);
}

/* Opens a Redis connection, and keeps it if the reply to PING starts with `wanted`. */
static bool redis_replies(struct line *line, const char *wanted)
{
    char reply[64] = "";

    *line = line_open_at(redis_port, "third", NULL);
    if (line->ssl && SSL_write(line->ssl, "PING\r\n", 6) == 6 &&
        SSL_read(line->ssl, reply, sizeof reply - 1) > 0 &&
        strncmp(reply, wanted, strlen(wanted)) == 0)
        return true;
    line_close(line);
    return false;
}

static bool redis_is_served(void *line)
{
    return redis_replies(line, "+PONG");
}

TEST(test_limits_apply_to_redis_over_tls)
{
    struct line first, second;
    char reply[16];
    int stalled;

    assert_int_equal(peer_stop(peer), 0);
    limits[0] = "http.max_per_ip=1";
    limits[1] = "http.header_timeout=1s";
    start(NULL);
    cluster_await(redis_is_served, &first, 20, "the peer serves Redis");
    assert_true(redis_replies(&second, "-ERR max number of clients"));
    line_close(&second);
    stalled = redis_connect(redis_port);
    (void)setsockopt(stalled, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){15, 0},
                     sizeof(struct timeval));
    redis_send(stalled, "\x16\x03\x01", 3);
    assert_int_equal(read(stalled, reply, sizeof reply), 0);
    close(stalled);
    assert_int_equal(SSL_write(first.ssl, "PING\r\n", 6), 6); /* outlives the handshake limit */
    assert_int_equal(SSL_read(first.ssl, reply, sizeof reply), 7);
    line_close(&first);
}

/* Returns the status of a request to a port, 0 if there was no response. */
static unsigned status_at(uint16_t port, bool is_tls, const char *path)
{
    struct client plain = client_at(port);
    struct line line;
    char what[64];
    size_t size = 0;
    unsigned status;

    if (!is_tls) {
        status = client_get(&plain, path).status;
        client_close(&plain);
        return status;
    }
    (void)snprintf(what, sizeof what, "GET %s", path);
    line = line_open_at(port, "third", NULL);
    status = line_ask(&line, what, NULL, &size);
    line_close(&line);
    return status;
}

/* Both follow the certificate unless their own setting turns TLS off. */
TEST(test_consul_and_etcd_over_tls)
{
    static const struct {
        const char *setting;
        bool consul, etcd; /* have TLS */
    } rows[] = {{"consul.tls=false", false, true}, {"etcd.tls=false", true, false}};
    char cert[SCRATCH_SIZE + 64], key[SCRATCH_SIZE + 64], consul[48], etcd[48];

    (void)snprintf(cert, sizeof cert, "http.tls.cert_file=%s", file("peer.crt"));
    (void)snprintf(key, sizeof key, "http.tls.key_file=%s", file("peer.key"));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *const extras[] = {"--set", cert,    "--set", key,     "--set",
                                      consul,  "--set", etcd,    "--set", rows[i].setting,
                                      NULL};
        uint16_t consul_port = proc_port(), etcd_port = proc_port();

        (void)snprintf(consul, sizeof consul, "consul.listen=127.0.0.1:%u", consul_port);
        (void)snprintf(etcd, sizeof etcd, "etcd.listen=127.0.0.1:%u", etcd_port);
        assert_int_equal(peer_stop(peer), 0);
        peer_start_with(peer, extras);
        cluster_await(trusts_served, "third", 20, "the peer serves with TLS");
        assert_int_equal(status_at(consul_port, rows[i].consul, "/v1/catalog/datacenters"), 200);
        assert_int_equal(status_at(etcd_port, rows[i].etcd, "/version"), 200);
        assert_int_equal(status_at(rows[i].consul ? consul_port : etcd_port, false, "/"), 400);
    }
}

TEST_FILE(setup, teardown);
