/* Checks against servers of the test's own. Each answers every request with one text. */
#include "test.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include "bytes.h"
#include "cert.h"
#include "hash.h"
#include "scratch.h"
#include "checks/host_check.h"
#include "net/host_socket.h"
#include "config/host_yaml.h"

struct server {
    int listens;
    uint16_t port;
    const char *answer;
    size_t answer_size; /* 0: it is a text, and the server speaks HTTP/1.1 */
    char request[4096]; /* the last one */
    pthread_t thread;
};

/* Whether frames of HTTP/2 (9 bytes and a payload each) hold the end of a request. */
static bool is_asked_in_frames(const char *bytes, size_t size)
{
    const uint8_t *at = (const uint8_t *)bytes + 24; /* behind the preface */
    const uint8_t *end = (const uint8_t *)bytes + size;

    for (; at + 9 <= end; at += 9 + (at[1] << 8 | at[2]))
        if (at[3] == 0 && (at[4] & 1) && at + 9 + at[2] <= end)
            return true;
    return false;
}

static bool server_has_heard(const struct server *server, size_t size)
{
    return server->answer_size > 0 ? is_asked_in_frames(server->request, size)
                                   : memmem(server->request, size, "\r\n\r\n", 4) != NULL;
}

static void *server_run(void *context)
{
    struct server *server = context;
    int fd;

    while ((fd = accept(server->listens, NULL, NULL)) >= 0) {
        size_t size = 0;
        ssize_t more = 1;

        while (more > 0 && !server_has_heard(server, size)) {
            more = read(fd, server->request + size, sizeof server->request - 1 - size);
            size += more > 0 ? (size_t)more : 0;
        }
        server->request[size] = 0;
        more = (ssize_t)(server->answer_size ? server->answer_size : strlen(server->answer));
        if (size > 0)
            (void)!write(fd, server->answer, (size_t)more); /* it may have heard enough */
        while (server->answer_size && read(fd, (char[64]){0}, 64) > 0)
            ; /* a reset would eat the answer */
        close(fd);
    }
    return NULL;
}

/* `server` says what is answered. */
static void server_open_with(struct server *server, struct in_addr address, void *(*run)(void *))
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = address};
    socklen_t size = sizeof at;

    server->listens = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(server->listens, (struct sockaddr *)&at, size), 0);
    assert_int_equal(listen(server->listens, 16), 0);
    assert_int_equal(getsockname(server->listens, (struct sockaddr *)&at, &size), 0);
    server->port = ntohs(at.sin_port);
    assert_int_equal(pthread_create(&server->thread, NULL, run, server), 0);
}

static void server_open(struct server *server, struct in_addr address)
{
    server_open_with(server, address, server_run);
}

static void server_start_at(struct server *server, const char *answer, struct in_addr address)
{
    *server = (struct server){.answer = answer};
    server_open(server, address);
}

static void server_start(struct server *server, const char *answer)
{
    server_start_at(server, answer, (struct in_addr){htonl(INADDR_LOOPBACK)});
}

/* It takes no connections any more, and its port stays ours. */
static void server_deafen(struct server *server)
{
    shutdown(server->listens, SHUT_RDWR);
    pthread_join(server->thread, NULL);
}

static void server_stop(struct server *server)
{
    server_deafen(server);
    close(server->listens);
}

/* A driver of checks, and what came of the last one. */
struct world {
    struct ev_loop *loop;
    struct catalog *catalog;
    struct host_config *config;
    struct host_checks *checks;
    unsigned count;
    uint64_t number;
    enum health health;
    char output[1024];
};

static void world_told(void *context, struct event *event)
{
    struct world *world = context;

    assert_int_equal(event->kind, EVENT_CHECKED);
    world->count++;
    world->number = event->checked.number;
    world->health = (enum health)event->checked.health;
    snprintf(world->output, sizeof world->output, "%.*s", (int)event->checked.output.size,
             event->checked.output.data);
    ev_break(world->loop, EVBREAK_ALL);
}

static void world_open(struct world *world)
{
    *world = (struct world){.loop = ev_loop_new(EVBACKEND_EPOLL),
                            .catalog = catalog_new(),
                            .config = host_config_new()};
    world->checks = host_checks_open(&(struct host_check_config){.loop = world->loop,
                                                                 .catalog = world->catalog,
                                                                 .config = world->config,
                                                                 .done = world_told,
                                                                 .context = world});
    assert_non_null(world->checks);
}

static void world_close(struct world *world)
{
    host_checks_close(world->checks);
    host_config_delete(world->config);
    catalog_delete(world->catalog);
    ev_loop_destroy(world->loop);
}

static void look(struct world *world, const char *target, const char *method, const char *headers)
{
    struct effect effect = {.kind = EFFECT_CHECK};
    unsigned before = world->count;

    effect.check.number = world->number + 1;
    effect.check.target = slice_text(target);
    effect.check.method = slice_text(method);
    effect.check.headers = slice_text(headers);
    effect.check.timeout_ms = 5000;
    host_check_begin(world->checks, &effect, SLICE_NONE);
    assert_int_equal(world->count, before); /* the node is not to hear it while it asks */
    ev_run(world->loop, 0);
    assert_int_equal(world->count, before + 1);
    assert_int_equal(world->number, effect.check.number);
}

static enum health answered(struct world *world, const char *answer)
{
    struct server server;
    char target[80];

    server_start(&server, answer);
    snprintf(target, sizeof target, "http://127.0.0.1:%u/health", server.port);
    look(world, target, "", "");
    server_stop(&server);
    return world->health;
}

TEST(test_the_status_says_how_good_it_is)
{
    struct world world;

    world_open(&world);
    assert_int_equal(answered(&world, "HTTP/1.1 200 OK\r\n\r\nall\r\nwell\x01\n"), HEALTH_PASSING);
    assert_string_equal(world.output, "HTTP/1.1 200 OK all well");
    assert_int_equal(answered(&world, "HTTP/1.1 204 No Content\r\n\r\n"), HEALTH_PASSING);
    assert_int_equal(answered(&world, "HTTP/1.1 429 Slow down\r\n\r\n"), HEALTH_WARNING);
    assert_int_equal(answered(&world, "HTTP/1.1 500 Oh\r\n\r\n"), HEALTH_CRITICAL);
    assert_string_equal(world.output, "HTTP/1.1 500 Oh");
    assert_int_equal(answered(&world, "SSH-2.0-x\r\n"), HEALTH_CRITICAL);
    world_close(&world);
}

TEST(test_half_an_answer_is_none)
{
    struct world world;

    world_open(&world);
    assert_int_equal(answered(&world, "HTTP/1.1 200 OK\r\nContent-Le"), HEALTH_CRITICAL);
    assert_string_equal(world.output,
                        "the connection closed before the response headers were complete");
    assert_int_equal(answered(&world, "HTTP/1.1 200 OK\r\nServer: x\r\n"), HEALTH_CRITICAL);
    assert_int_equal(answered(&world, "HTTP/1.1 200 O"), HEALTH_CRITICAL);
    assert_int_equal(answered(&world, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nwell"),
                     HEALTH_CRITICAL);
    assert_int_equal(
        answered(&world, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n9\r\nwell"),
        HEALTH_CRITICAL);
    assert_int_equal(answered(&world, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
                                      "4\r\nwell\r\n0\r\nX-Sum: 1\r\n\r\n"),
                     HEALTH_PASSING);
    world_close(&world);
}

TEST(test_a_redirect_is_not_followed)
{
    struct server inner;
    struct world world;
    char answer[160];

    world_open(&world);
    server_start(&inner, "HTTP/1.1 200 OK\r\n\r\nsecret");
    snprintf(answer, sizeof answer, "HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:%u/\r\n\r\n",
             inner.port);
    assert_int_equal(answered(&world, answer), HEALTH_CRITICAL);
    assert_string_equal(inner.request, "");
    server_stop(&inner);
    world_close(&world);
}

/* Runs a check that follows redirects, against a server that redirects to `location`. */
static void redirected(struct world *world, const char *method, unsigned status,
                       const char *location)
{
    struct server server;
    char answer[200], target[80];

    snprintf(answer, sizeof answer, "HTTP/1.1 %u Moved\r\nLocation: %s\r\n\r\n", status, location);
    server_start(&server, answer);
    snprintf(target, sizeof target, "http://127.0.0.1:%u/", server.port);
    look(world, target, method, CHECK_FOLLOW_HEADER);
    server_stop(&server);
}

TEST(test_a_consul_check_follows_redirects)
{
    struct server inner;
    struct world world;
    char location[80];

    world_open(&world);
    server_start(&inner, "HTTP/1.1 200 OK\r\n\r\nup");
    snprintf(location, sizeof location, "http://127.0.0.1:%u/next", inner.port);
    redirected(&world, "POST", 302, location);
    assert_int_equal(world.health, HEALTH_PASSING);
    assert_memory_equal(inner.request, "GET /next ", 10);
    assert_non_null(strstr(inner.request, "Sec-Fetch-Site: cross-site"));
    assert_null(strstr(inner.request, "Redirects"));
    redirected(&world, "POST", 307, location);
    assert_memory_equal(inner.request, "POST /next ", 11);
    redirected(&world, "", 302, "/loop");
    assert_int_equal(world.health, HEALTH_CRITICAL);
    snprintf(location, sizeof location, "ftp://127.0.0.1:%u/", inner.port);
    redirected(&world, "", 302, location);
    assert_non_null(strstr(world.output, "ftp"));
    server_stop(&inner);
    world_close(&world);
}

struct tls_server {
    struct server server;
    SSL_CTX *context;
};

static void *tls_server_run(void *context)
{
    struct tls_server *tls = context;
    int fd;

    while ((fd = accept(tls->server.listens, NULL, NULL)) >= 0) {
        SSL *ssl = SSL_new(tls->context);

        SSL_set_fd(ssl, fd);
        if (SSL_accept(ssl) == 1 &&
            SSL_read(ssl, tls->server.request, sizeof tls->server.request - 1) > 0)
            (void)SSL_write(ssl, tls->server.answer, (int)strlen(tls->server.answer));
        SSL_free(ssl);
        close(fd);
    }
    return NULL;
}

TEST(test_a_self_signed_certificate_passes_only_without_verification)
{
    struct tls_server tls = {.server.answer = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n",
                             .context = SSL_CTX_new(TLS_server_method())};
    char directory[SCRATCH_SIZE], text[SCRATCH_SIZE + 16];
    struct world world;

    signal(SIGPIPE, SIG_IGN);
    scratch_make(directory);
    cert_make(directory, "own");
    snprintf(text, sizeof text, "%s/own.crt", directory);
    assert_int_equal(SSL_CTX_use_certificate_file(tls.context, text, SSL_FILETYPE_PEM), 1);
    snprintf(text, sizeof text, "%s/own.key", directory);
    assert_int_equal(SSL_CTX_use_PrivateKey_file(tls.context, text, SSL_FILETYPE_PEM), 1);
    world_open(&world);
    server_open_with(&tls.server, (struct in_addr){htonl(INADDR_LOOPBACK)}, tls_server_run);
    snprintf(text, sizeof text, "https://127.0.0.1:%u/", tls.server.port);
    look(&world, text, "", "X-Note: " CHECK_INSECURE_HEADER);
    assert_int_equal(world.health, HEALTH_CRITICAL);
    assert_non_null(strstr(world.output, "certificate"));
    look(&world, text, "", CHECK_FOLLOW_HEADER CHECK_INSECURE_HEADER);
    assert_int_equal(world.health, HEALTH_PASSING);
    server_stop(&tls.server);
    assert_null(strstr(tls.server.request, "Verify"));
    world_close(&world);
    SSL_CTX_free(tls.context);
    scratch_remove(directory);
}

TEST(test_of_a_long_answer_the_beginning_counts)
{
    size_t size = 1u << 20;
    char *answer = malloc(size + 1);
    struct world world;

    assert_non_null(answer);
    memset(answer, 'x', size);
    answer[size] = 0;
    memcpy(answer, "HTTP/1.1 200 OK\r\n\r\n", 19);
    world_open(&world);
    assert_int_equal(answered(&world, answer), HEALTH_PASSING);
    assert_true(strlen(world.output) <= 512);
    world_close(&world);
    free(answer);
}

TEST(test_method_and_headers_are_sent_and_ours_cannot_be_replaced)
{
    struct server server;
    struct world world;
    char target[80];

    world_open(&world);
    server_start(&server, "HTTP/1.1 200 OK\r\n\r\n");
    snprintf(target, sizeof target, "http://127.0.0.1:%u/a?b=c", server.port);
    look(&world, target, "POST", "X-Probe: yes\r\nSec-Fetch-Site: same-origin\r\nHost: shop\r\n");
    server_stop(&server);
    assert_int_equal(world.health, HEALTH_PASSING);
    assert_memory_equal(server.request, "POST /a?b=c HTTP/1.1\r\n", 22);
    assert_non_null(strstr(server.request, "\r\nX-Probe: yes\r\n"));
    assert_non_null(strstr(server.request, "\r\nHost: shop\r\n"));
    assert_non_null(strstr(server.request, "\r\nSec-Fetch-Site: cross-site\r\n"));
    assert_null(strstr(server.request, "same-origin"));
    world_close(&world);
}

static unsigned descriptors(void)
{
    DIR *files = opendir("/proc/self/fd");
    unsigned count = 0;

    while (readdir(files))
        count++;
    closedir(files);
    return count;
}

TEST(test_a_connection_is_enough_for_tcp_and_is_closed)
{
    struct server server;
    struct world world;
    unsigned before = 0;
    char target[80];

    world_open(&world);
    server_start(&server, "");
    snprintf(target, sizeof target, "127.0.0.1:%u", server.port);
    for (unsigned i = 0; i < 5; i++) {
        look(&world, target, "", "");
        assert_int_equal(world.health, HEALTH_PASSING);
        before = i == 0 ? descriptors() : before;
    }
    assert_true(descriptors() <= before + 1); /* the server's, which may not have ended yet */
    server_deafen(&server);
    look(&world, target, "", "");
    assert_int_equal(world.health, HEALTH_CRITICAL);
    close(server.listens);
    world_close(&world);
}

/* Looks at a server of ours at the address of this machine that others see, which is no loopback.
 */
static void look_outside(struct world *world, const struct server *server,
                         const struct address *address)
{
    struct address at = *address;
    char text[ADDRESS_TEXT_MAX], target[ADDRESS_TEXT_MAX + 16];

    at.port = server->port;
    snprintf(target, sizeof target, "http://%s/", address_format(&at, text));
    look(world, target, "", "");
}

TEST(test_only_machines_of_the_cluster_are_reached)
{
    const struct address any = {.family = 4, .port = 1};
    struct address outside = host_socket_advertise(&any);
    struct catalog_peer peer = {.id8 = 1, .address = outside};
    struct server server;
    struct world world;
    struct in_addr at;
    char network[INET_ADDRSTRLEN], location[80];

    if (outside.family != 4 || address_is_loopback(&outside))
        skip(); /* there is nothing but loopback here */
    memcpy(&at, outside.ip, sizeof at);
    server_start_at(&server, "HTTP/1.1 200 OK\r\n\r\n", at);
    world_open(&world);
    look_outside(&world, &server, &outside);
    assert_int_equal(world.health, HEALTH_CRITICAL);
    assert_non_null(strstr(world.output, "is not a machine of this cluster"));
    assert_non_null(strstr(world.output, "services.check_networks"));
    assert_non_null(inet_ntop(AF_INET, &at, network, sizeof network));
    snprintf(location, sizeof location, "http://%s:%u/", network, server.port);
    redirected(&world, "", 302, location);
    assert_non_null(strstr(world.output, "is not a machine of this cluster"));
    assert_string_equal(server.request, "");
    host_config_set(world.config, SETTING_SERVICES_CHECK_NETWORKS, network, "test");
    look_outside(&world, &server, &outside);
    assert_int_equal(world.health, HEALTH_PASSING);
    world_close(&world);
    world_open(&world);
    assert_true(catalog_meet(world.catalog, &peer));
    look_outside(&world, &server, &outside);
    assert_int_equal(world.health, HEALTH_PASSING);
    world_close(&world);
    server_stop(&server);
}

TEST(test_only_http_is_spoken)
{
    struct server server;
    struct world world;
    char target[80];

    world_open(&world);
    server_start(&server, "220 ready\r\n");
    snprintf(target, sizeof target, "ftp://127.0.0.1:%u/", server.port);
    look(&world, target, "", "");
    assert_int_equal(world.health, HEALTH_CRITICAL);
    assert_non_null(strstr(world.output, "rotocol"));
    server_stop(&server);
    assert_string_equal(server.request, "");
    world_close(&world);
}

/* Frames: settings; a head with :status 200, which is number 8 of HPACK's table; the message; a
 * head with grpc-status. */
#define SETTINGS "\0\0\0\4\0\0\0\0\0"
#define HEAD "\0\0\1\1\4\0\0\0\1\x88"
#define STATUS(digit) "\0\0\x0f\1\5\0\0\0\1\0\x0bgrpc-status\1" digit
#define SERVING SETTINGS HEAD "\0\0\7\0\0\0\0\0\1\0\0\0\0\2\x08\1" STATUS("0")
#define NOT_SERVING SETTINGS HEAD "\0\0\7\0\0\0\0\0\1\0\0\0\0\2\x08\2" STATUS("0")
#define NOT_FOUND SETTINGS HEAD STATUS("5")

/* Asks after the service shop.Cart. */
static enum health called(struct world *world, const char *answer, size_t size)
{
    struct server server = {.answer = answer, .answer_size = size};
    char target[80];

    server_open(&server, (struct in_addr){htonl(INADDR_LOOPBACK)});
    snprintf(target, sizeof target, "http://127.0.0.1:%u/shop.Cart", server.port);
    look(world, target, CHECK_GRPC_METHOD, "");
    server_stop(&server);
    assert_non_null(
        memmem(server.request, sizeof server.request, "\0\0\0\0\x0b\x0a\x09shop.Cart", 16));
    return world->health;
}

TEST(test_an_application_says_by_grpc_how_it_is)
{
    struct world world;

    world_open(&world);
    assert_int_equal(called(&world, SERVING, sizeof SERVING - 1), HEALTH_PASSING);
    assert_string_equal(world.output, "SERVING");
    assert_int_equal(called(&world, NOT_SERVING, sizeof NOT_SERVING - 1), HEALTH_CRITICAL);
    assert_string_equal(world.output, "NOT_SERVING");
    assert_int_equal(called(&world, NOT_FOUND, sizeof NOT_FOUND - 1), HEALTH_CRITICAL);
    assert_memory_equal(world.output, "grpc-status 5", 13);
    world_close(&world);
}

/* The name server of this test is silent until the check has been answered. */
static sem_t is_asked, answered_already;

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **found)
{
    (void)name;
    (void)service;
    (void)hints;
    (void)found;
    sem_post(&is_asked);
    sem_wait(&answered_already);
    sem_post(&answered_already); /* for the next lookup */
    return EAI_AGAIN;
}

TEST(test_a_silent_name_server_does_not_hold_the_loop)
{
    struct effect effect = {.kind = EFFECT_CHECK};
    struct world world;
    char target[160] = "http://"; /* and this machine's name */

    sem_init(&is_asked, 0, 0);
    sem_init(&answered_already, 0, 0);
    world_open(&world);
    assert_int_equal(gethostname(target + 7, sizeof target - 8), 0);
    effect.check.target = slice_text(target);
    /* On a busy machine, a short timeout can pass before the lookup begins. */
    for (effect.check.timeout_ms = 1; sem_trywait(&is_asked) != 0; effect.check.timeout_ms *= 2) {
        assert_true(effect.check.timeout_ms < 60000);
        host_check_begin(world.checks, &effect, SLICE_NONE);
        ev_run(world.loop, 0);
        assert_int_equal(world.health, HEALTH_CRITICAL);
    }
    world_close(&world);
    sem_post(&answered_already);
}
