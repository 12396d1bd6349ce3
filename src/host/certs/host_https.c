/* host_https.c: a blocking HTTP/1.1 client over TLS, with one connection for each request. The
 * thread and the event loop share the request, and whichever finishes last frees it. */
#include "host_https.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/http.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net/host_tls_client.h"
#include "proxy.h"
#include "text.h"

#define CONNECT_MS 3000 /* to each address */

struct host_https {
    struct host_https_config config;
    ev_async finished;
    pthread_mutex_t lock;
    bool is_abandoned; /* by the loop; under the lock, like the next */
    bool is_finished;
    /* The thread's, until it has finished. */
    char *ca_file, *host, *port;
    time_t deadline;
    struct buffer out, in;
    struct proxy_head head;
    struct acme_response response;
    char error[CERT_ERROR_MAX];
};

static void https_free(struct host_https *request)
{
    (void)pthread_mutex_destroy(&request->lock);
    OPENSSL_free(request->host);
    OPENSSL_free(request->port);
    free(request->ca_file);
    buffer_close(&request->out);
    buffer_close(&request->in);
    free(request);
}

static bool https_fail(struct host_https *request, const char *what, const char *why)
{
    (void)snprintf(request->error, sizeof request->error, "%s:%s: %s: %s",
                   request->host ? request->host : "", request->port ? request->port : "", what,
                   why ? why : "unknown error");
    request->response = (struct acme_response){.body = slice_text(request->error)};
    return false;
}

/* --- on the thread */

static void https_set_timeout(int fd, long ms)
{
    struct timeval timeout = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};

    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
}

static int https_connect(struct host_https *request)
{
    struct addrinfo *all = NULL;
    int fd = -1, error = getaddrinfo(request->host, request->port,
                                     &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all);

    if (error != 0) {
        (void)https_fail(request, "cannot resolve the name", gai_strerror(error));
        return -1;
    }
    for (const struct addrinfo *at = all; at && fd < 0; at = at->ai_next) {
        fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        https_set_timeout(fd, CONNECT_MS);
        if (fd >= 0 && connect(fd, at->ai_addr, at->ai_addrlen) == 0)
            break;
        error = errno == EINPROGRESS ? ETIMEDOUT : errno;
        if (fd >= 0)
            close(fd);
        fd = -1;
    }
    freeaddrinfo(all);
    if (fd < 0)
        (void)https_fail(request, "cannot connect", strerrordesc_np(error));
    https_set_timeout(fd, ACME_TIMEOUT_MS);
    return fd;
}

static bool https_shake(struct host_https *request, SSL *ssl, int fd)
{
    uint8_t ip[16];
    bool is_ip = inet_pton(AF_INET, request->host, ip) || inet_pton(AF_INET6, request->host, ip);

    if (SSL_set_fd(ssl, fd) && SSL_set1_host(ssl, request->host) &&
        (is_ip ||
         SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, request->host)) &&
        SSL_connect(ssl) == 1)
        return true;
    if (SSL_get_verify_result(ssl) != X509_V_OK)
        return https_fail(request, "its certificate is not trusted (see acme.ca_file)",
                          X509_verify_cert_error_string(SSL_get_verify_result(ssl)));
    return https_fail(request, "the TLS handshake has failed",
                      ERR_peek_error() ? ERR_reason_error_string(ERR_peek_error()) : "no response");
}

/* Appends to request->in. False: the connection has ended, or the time is up. */
static bool https_read(struct host_https *request, SSL *ssl)
{
    uint8_t bytes[4096];
    size_t size;

    return time(NULL) <= request->deadline && SSL_read_ex(ssl, bytes, sizeof bytes, &size) == 1 &&
           buffer_append(&request->in, bytes, size);
}

/* Reads the response. The decoded body follows the header section in request->in. */
static bool https_receive(struct host_https *request, SSL *ssl)
{
    struct proxy_head *head = &request->head;
    struct buffer *in = &request->in;
    enum status status = STATUS_INCOMPLETE;
    struct proxy_body body;
    size_t end, taken, kept;

    while (status == STATUS_INCOMPLETE && https_read(request, ssl))
        status = proxy_answer_read(head, buffer_slice(in));
    if (status != STATUS_OK)
        return https_fail(request, "no valid response",
                          status == STATUS_BAD ? head->fault
                                               : "it has timed out or closed the connection");
    body = proxy_body_of_answer(head, false);
    body.is_plain = true;
    end = head->size;
    while (proxy_body_pass(&body, in->data + end, in->size - end, &taken, &kept)) {
        memmove(in->data + end + kept, in->data + end + taken, in->size - end - taken);
        in->size -= taken - kept;
        end += kept;
        if (!body.is_done && https_read(request, ssl))
            continue;
        if (!body.is_done && !(body.framing == PROXY_ENDLESS && SSL_get_shutdown(ssl)))
            break;
        if (proxy_answer_read(head, slice_of(in->data, end)) != STATUS_OK) /* `in` has moved */
            break;
        request->response =
            (struct acme_response){head->status, slice_of(in->data + head->size, end - head->size),
                                   proxy_field_find(head, slice_text("replay-nonce")),
                                   proxy_field_find(head, slice_text("location")),
                                   proxy_field_find(head, slice_text("retry-after"))};
        return true;
    }
    return https_fail(request, "no valid response", "its body is incomplete or too large");
}

static void https_exchange(struct host_https *request)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = NULL;
    size_t size;
    int fd = -1;

    if (!context || !(request->ca_file[0] ? SSL_CTX_load_verify_file(context, request->ca_file)
                                          : host_tls_trust_system(context))) {
        (void)https_fail(request, "cannot read the certificates of acme.ca_file", request->ca_file);
    } else if ((fd = https_connect(request)) >= 0) {
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
        (void)SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
        if (!(ssl = SSL_new(context)))
            (void)https_fail(request, "cannot connect", "out of memory");
        else if (https_shake(request, ssl, fd)) {
            (void)SSL_write_ex(ssl, request->out.data, request->out.size, &size);
            (void)https_receive(request, ssl);
        }
        close(fd);
    }
    SSL_free(ssl);
    SSL_CTX_free(context);
}

static void *https_run(void *context)
{
    struct host_https *request = context;
    bool is_abandoned;

    if (!request->error[0])
        https_exchange(request);
    OPENSSL_thread_stop();
    (void)pthread_mutex_lock(&request->lock);
    request->is_finished = true;
    is_abandoned = request->is_abandoned;
    if (!is_abandoned)
        ev_async_send(request->config.loop, &request->finished);
    (void)pthread_mutex_unlock(&request->lock);
    if (is_abandoned)
        https_free(request);
    return NULL;
}

/* --- on the loop */

void host_https_cancel(struct host_https *request)
{
    bool is_finished;

    if (!request)
        return;
    (void)pthread_mutex_lock(&request->lock);
    ev_async_stop(request->config.loop, &request->finished);
    request->is_abandoned = true;
    is_finished = request->is_finished;
    (void)pthread_mutex_unlock(&request->lock);
    if (is_finished)
        https_free(request);
}

static void https_on_finished(struct ev_loop *loop, ev_async *watcher, int events)
{
    struct host_https *request = watcher->data;

    (void)loop;
    (void)events;
    request->config.done(request->config.context, &request->response);
    host_https_cancel(request);
}

static bool https_write(struct host_https *request, const char *url, struct slice body)
{
    const char *authority = url + strlen("https://"), *path = authority + strcspn(authority, "/");
    char head[4096];
    int size, is_tls = 0;

    if (!text_is_visible(slice_text(url)) ||
        !OSSL_HTTP_parse_url(url, &is_tls, NULL, &request->host, &request->port, NULL, NULL, NULL,
                             NULL) ||
        !is_tls)
        return false;
    if (request->host[0] == '[') { /* an IPv6 address */
        memmove(request->host, request->host + 1, strlen(request->host));
        request->host[strcspn(request->host, "]")] = 0;
    }
    size = snprintf(head, sizeof head,
                    "%s %s HTTP/1.1\r\nHost: %.*s\r\nUser-Agent: gossamer/" GOSSAMER_VERSION
                    "\r\nConnection: close\r\n%sContent-Length: %zu\r\n\r\n",
                    body.size > 0 ? "POST" : "GET", path[0] ? path : "/", (int)(path - authority),
                    authority, body.size > 0 ? "Content-Type: application/jose+json\r\n" : "",
                    body.size);
    return size < (int)sizeof head && buffer_append(&request->out, head, (size_t)size) &&
           buffer_append(&request->out, body.data, body.size);
}

struct host_https *host_https_start(const struct host_https_config *config, const char *url,
                                    struct slice body)
{
    struct host_https *request = calloc(1, sizeof *request);
    pthread_t thread;

    if (!request)
        return NULL;
    request->config = *config;
    request->ca_file = strdup(config->ca_file);
    request->deadline = time(NULL) + ACME_TIMEOUT_MS / 1000;
    request->in.max = request->out.max = PROXY_HEAD_MAX + ACME_RESPONSE_MAX;
    (void)pthread_mutex_init(&request->lock, NULL);
    if (!https_write(request, url, body))
        (void)https_fail(request, "not a valid https URL", url);
    ERR_clear_error();
    ev_async_init(&request->finished, https_on_finished);
    request->finished.data = request;
    ev_async_start(config->loop, &request->finished);
    if (request->ca_file && pthread_create(&thread, NULL, https_run, request) == 0) {
        (void)pthread_detach(thread);
        return request;
    }
    request->is_finished = true;
    host_https_cancel(request);
    return NULL;
}

bool host_https_has_roots(const char *ca_file)
{
    X509_STORE *store = X509_STORE_new();
    bool has_roots = store && X509_STORE_load_file(store, ca_file) == 1;

    X509_STORE_free(store);
    ERR_clear_error();
    return has_roots;
}
