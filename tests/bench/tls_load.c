/* tls_load.c: a closed-loop HTTPS load generator for proxy.py. It offers only TLS 1.3, X25519 and
 * AES-128-GCM, so that all servers do the same work, and prints the same JSON line as `load`.
 *
 *   tls_load PORT PID CONNECTIONS SECONDS keep|full|resume HOSTS
 *
 * `keep` reuses its connections. `full` and `resume` make one request per connection, and fail if
 * a handshake is of the other kind. Connections take turns through the names h0.bench.example,
 * h1.bench.example and so on. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "load.h"

#define EVENTS_MAX 256
#define WARM_NS 300000000u

struct client {
    SSL *ssl;
    SSL_SESSION *session; /* to resume; NULL: none yet */
    int fd;
    bool is_asking;
    uint64_t begun_ns;
    char name[32], input[4096];
    size_t size; /* bytes of `input` */
};

static struct load_options options = {.row = "tls", .depth = 1, .pid_count = 1};
static struct load_result result;
static SSL_CTX *context;
static bool keeps, resumes;
static unsigned hosts, opened;
static int epoll;

static void must(bool is_done, const char *what)
{
    if (is_done)
        return;
    fprintf(stderr, "tls_load: %s (errno: %s)\n", what, strerror(errno));
    ERR_print_errors_fp(stderr);
    exit(1);
}

/* Whether a call has succeeded; false if it must be repeated when more bytes have arrived. */
static bool client_did(const struct client *client, int done, const char *what)
{
    must(done > 0 || SSL_get_error(client->ssl, done) == SSL_ERROR_WANT_READ, what);
    return done > 0;
}

static void client_ask(struct client *client)
{
    char request[128];
    int size =
        snprintf(request, sizeof request, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", client->name);

    must(SSL_write(client->ssl, request, size) == size, "cannot write");
    client->is_asking = true;
    client->size = 0;
}

static void client_handshake(struct client *client)
{
    if (!client_did(client, SSL_connect(client->ssl), "the handshake failed"))
        return;
    must(SSL_session_reused(client->ssl) == (client->session != NULL), "a session was not resumed");
    client_ask(client);
}

static void client_open(struct client *client)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(options.ports[0]),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = client};
    int on = 1;

    if (!client->session)
        snprintf(client->name, sizeof client->name, "h%u.bench.example", opened++ % hosts);
    client->begun_ns = load_now();
    client->is_asking = false;
    client->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    must(connect(client->fd, (struct sockaddr *)&to, sizeof to) == 0, "cannot connect");
    client->ssl = SSL_new(context);
    must(client->ssl && BIO_socket_nbio(client->fd, 1) && SSL_set_fd(client->ssl, client->fd) &&
             SSL_set_tlsext_host_name(client->ssl, client->name) &&
             SSL_set_session(client->ssl, client->session) &&
             setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
             epoll_ctl(epoll, EPOLL_CTL_ADD, client->fd, &event) == 0,
         "cannot set up a connection");
    client_handshake(client);
}

static void client_reopen(struct client *client)
{
    if (resumes) {
        SSL_SESSION_free(client->session);
        client->session = SSL_get1_session(client->ssl);
    }
    (void)SSL_shutdown(client->ssl);
    SSL_free(client->ssl);
    close(client->fd);
    client_open(client);
}

static void client_receive(struct client *client)
{
    struct load_reply reply;

    do {
        int size = SSL_read(client->ssl, client->input + client->size,
                            (int)(sizeof client->input - client->size));

        if (!client_did(client, size, "cannot read"))
            return;
        client->size += (size_t)size;
    } while (!load_reply_find(client->input, client->size, false, &reply));
    result.requests++;
    result.good += reply.status == 200;
    result.statuses[reply.status < LOAD_STATUS_MAX ? reply.status : 0]++;
    load_latency_add(&result, load_now() - client->begun_ns);
    client->begun_ns = load_now();
    if (keeps && !reply.is_closing)
        client_ask(client);
    else
        client_reopen(client);
}

static void run(uint64_t duration_ns)
{
    struct epoll_event events[EVENTS_MAX];

    memset(&result, 0, sizeof result);
    load_sample_take(&options, &result.before);
    while (load_now() < result.before.time_ns + duration_ns) {
        int count = epoll_wait(epoll, events, EVENTS_MAX, 100);

        for (int i = 0; i < count; i++) {
            struct client *client = events[i].data.ptr;

            (client->is_asking ? client_receive : client_handshake)(client);
        }
    }
    load_sample_take(&options, &result.after);
}

int main(int argc, char **argv)
{
    static struct client clients[1024];

    must(argc == 7, "usage: tls_load PORT PID CONNECTIONS SECONDS keep|full|resume HOSTS");
    options.ports[0] = (uint16_t)strtoul(argv[1], NULL, 10);
    options.pids[0] = (int)strtol(argv[2], NULL, 10);
    options.connections = (uint32_t)strtoul(argv[3], NULL, 10);
    keeps = strcmp(argv[5], "keep") == 0;
    resumes = strcmp(argv[5], "resume") == 0;
    hosts = (unsigned)strtoul(argv[6], NULL, 10);
    must(options.connections <= sizeof clients / sizeof *clients && hosts > 0, "out of range");
    epoll = epoll_create1(EPOLL_CLOEXEC);
    context = SSL_CTX_new(TLS_client_method());
    must(context && SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) &&
             SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") &&
             SSL_CTX_set1_groups_list(context, "X25519"),
         "cannot set up TLS");
    for (uint32_t i = 0; i < options.connections; i++)
        client_open(&clients[i]);
    run(WARM_NS);
    run(strtoull(argv[4], NULL, 10) * 1000000000u);
    load_result_print(stdout, &options, &result);
    return 0;
}
