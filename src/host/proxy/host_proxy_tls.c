/* host_proxy_tls.c: TLS for clients of services. Of several certificates each client is shown the
 * one for the name it asks for. OpenSSL reads and writes the socket itself: what it has read and
 * not given yet does not wake the loop, so whoever reads on has to ask for it. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <unistd.h>

#include "host_proxy.h"
#include "os/host_sys.h"
#include "net/host_tls_impl.h"

struct host_proxy_certs {
    struct host_log *log;
    unsigned count;
    struct host_tls *at[]; /* owned; the first is for clients that name nobody we know */
};

/* --- certificates */

static int certs_on_name(SSL *ssl, int *alert, void *context)
{
    const struct host_proxy_certs *certs = context;
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);

    (void)alert;
    for (unsigned i = 0; name && i < certs->count; i++) {
        X509 *cert = SSL_CTX_get0_certificate(certs->at[i]->context);

        if (X509_check_host(cert, name, 0, 0, NULL) == 1) {
            (void)SSL_set_SSL_CTX(ssl, certs->at[i]->context);
            break;
        }
    }
    return SSL_TLSEXT_ERR_OK;
}

static void certs_listen(struct host_proxy_certs *certs)
{
    (void)SSL_CTX_set_tlsext_servername_callback(certs->at[0]->context, certs_on_name);
    (void)SSL_CTX_set_tlsext_servername_arg(certs->at[0]->context, certs);
}

/* The key of "shop.crt" is "shop.key", or "privkey.pem" beside it, or in the same file. */
static void certs_key(const char *cert, char key[HOST_PATH_SIZE])
{
    const char *slash = strrchr(cert, '/'), *dot = strrchr(cert, '.');
    int stem = dot && (!slash || dot > slash) ? (int)(dot - cert) : (int)strlen(cert);

    snprintf(key, HOST_PATH_SIZE, "%.*s.key", stem, cert);
    if (access(key, F_OK) != 0)
        snprintf(key, HOST_PATH_SIZE, "%.*sprivkey.pem", slash ? (int)(slash - cert) + 1 : 0, cert);
    if (access(key, F_OK) != 0)
        snprintf(key, HOST_PATH_SIZE, "%s", cert);
}

void host_proxy_certs_close(struct host_proxy_certs *certs)
{
    for (unsigned i = 0; certs && i < certs->count; i++)
        host_tls_close(certs->at[i]);
    free(certs);
}

struct host_proxy_certs *host_proxy_certs_open(const struct host_config *config,
                                               struct host_log *log)
{
    const struct host_value *files = &config->values[SETTING_PROXY_CERTIFICATES];
    struct host_proxy_certs *certs =
        calloc(1, sizeof *certs + files->count * sizeof(struct host_tls *));

    if (!certs)
        return NULL;
    certs->log = log;
    for (unsigned i = 0; i < files->count; i++) {
        char key[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE];
        const struct host_tls_paths paths = {files->items[i], key, ""};
        enum status status;

        certs_key(files->items[i], key);
        status = host_tls_open(&certs->at[i], &paths, detail);
        host_log(log, status == STATUS_OK ? LEVEL_INFO : LEVEL_ERROR, "proxy.certificates: %s",
                 detail);
        if (status != STATUS_OK) {
            host_proxy_certs_close(certs);
            return NULL;
        }
        certs->count++;
    }
    if (certs->count > 0) {
        certs_listen(certs);
        return certs;
    }
    host_log(log, LEVEL_ERROR, "proxy.tls_listen needs proxy.certificates");
    host_proxy_certs_close(certs);
    return NULL;
}

void host_proxy_certs_look(struct host_proxy_certs *certs)
{
    for (unsigned i = 0; certs && i < certs->count; i++) {
        char detail[HOST_DETAIL_SIZE];
        enum status status;

        if (!host_tls_has_changed(certs->at[i]))
            continue;
        status = host_tls_reload(certs->at[i], detail);
        host_log(certs->log, status == STATUS_OK ? LEVEL_INFO : LEVEL_ERROR,
                 "proxy.certificates: %s%s", detail,
                 status == STATUS_OK ? "" : "; keeping the old certificate");
        certs_listen(certs);
    }
}

/* --- connections */

SSL *host_proxy_tls_new(const struct host_proxy_certs *certs, int fd)
{
    SSL *ssl = SSL_new(certs->at[0]->context);

    if (!ssl || SSL_set_fd(ssl, fd) != 1) {
        SSL_free(ssl);
        return NULL;
    }
    SSL_set_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_accept_state(ssl);
    return ssl;
}

/* What a call says in terms of recv and send. */
static ssize_t tls_result(SSL *ssl, int fd, int done, size_t size)
{
    static const char plain[] = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n"
                                "Content-Type: text/plain\r\nContent-Length: 35\r\n\r\n"
                                "This port speaks TLS: use https://\n";
    int error = done == 1 ? SSL_ERROR_NONE : SSL_get_error(ssl, done);

    if (error == SSL_ERROR_NONE)
        return (ssize_t)size;
    if (error == SSL_ERROR_ZERO_RETURN)
        return 0;
    if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_HTTP_REQUEST)
        (void)send(fd, plain, sizeof plain - 1, MSG_NOSIGNAL);
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EPROTO;
    return -1;
}

ssize_t host_proxy_tls_read(SSL *ssl, int fd, void *into, size_t size)
{
    size_t got = 0;
    int done;

    ERR_clear_error();
    done = SSL_read_ex(ssl, into, size, &got);
    return tls_result(ssl, fd, done, got);
}

ssize_t host_proxy_tls_write(SSL *ssl, int fd, const void *bytes, size_t size)
{
    size_t sent = 0;
    int done;

    ERR_clear_error();
    done = SSL_write_ex(ssl, bytes, size, &sent);
    return tls_result(ssl, fd, done, sent);
}

bool host_proxy_tls_waits(const SSL *ssl)
{
    return ssl && SSL_pending(ssl) > 0;
}

void host_proxy_tls_end(SSL *ssl)
{
    ERR_clear_error();
    if (ssl && SSL_is_init_finished(ssl))
        (void)SSL_shutdown(ssl);
}

void host_proxy_tls_delete(SSL *ssl)
{
    SSL_free(ssl);
}
