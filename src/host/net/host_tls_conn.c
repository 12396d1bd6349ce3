/* host_tls_conn.c: TLS connections. In memory mode, OpenSSL reads the received bytes in place, and
 * nothing more is encrypted until the socket has taken the previous output, so a slow reader costs
 * one piece. In socket mode, OpenSSL does the I/O. */
#include <errno.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "bytes.h"
#include "edge.h"
#include "host_tls_impl.h"

#define RECORD_HANDSHAKE 22u    /* the first byte of every client that speaks TLS */
#define PIECE_MAX (64u << 10)   /* bytes sealed at once: one write of the socket */
#define OUTPUT_MAX (128u << 10) /* bytes: a piece, its seals, and whatever the handshake says */
#define KEEP_MAX 1024u          /* bytes of room a quiet connection keeps */

struct host_tls_conn {
    struct host_tls *tls;
    SSL *ssl;
    const char *plaintext_error;
    struct buffer output;
    bool is_established; /* stays set during later handshake messages, such as a key update */
};

static int tls_out_write(BIO *bio, const char *data, size_t size, size_t *written)
{
    struct host_tls_conn *conn = BIO_get_data(bio);

    *written = size;
    return buffer_append(&conn->output, data, size) ? 1 : 0;
}

static long tls_out_control(BIO *bio, int command, long number, void *argument)
{
    (void)bio;
    (void)number;
    (void)argument;
    return command == BIO_CTRL_FLUSH;
}

BIO_METHOD *host_tls_out_method(void)
{
    BIO_METHOD *method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "output");

    if (method && BIO_meth_set_write_ex(method, tls_out_write) == 1 &&
        BIO_meth_set_ctrl(method, tls_out_control) == 1)
        return method;
    BIO_meth_free(method);
    return NULL;
}

struct host_tls_conn *host_tls_conn_new(struct host_tls *tls, const char *plaintext_error)
{
    struct host_tls_conn *conn = calloc(1, sizeof *conn);
    BIO *out = BIO_new(tls->out);

    if (conn)
        conn->ssl = SSL_new(tls->context);
    if (!conn || !conn->ssl || !out) {
        BIO_free(out);
        host_tls_conn_delete(conn);
        return NULL;
    }
    conn->tls = tls;
    conn->plaintext_error = plaintext_error;
    buffer_init(&conn->output, OUTPUT_MAX);
    BIO_set_data(out, conn);
    BIO_set_init(out, 1);
    SSL_set0_wbio(conn->ssl, out);
    SSL_set_accept_state(conn->ssl);
    return conn;
}

void host_tls_set_alpn(struct host_tls_conn *conn, const char *protocols)
{
    (void)SSL_set_app_data(conn->ssl, (uintptr_t)protocols);
}

bool host_tls_is_established(const struct host_tls_conn *conn)
{
    return conn->is_established;
}

void host_tls_conn_delete(struct host_tls_conn *conn)
{
    if (!conn)
        return;
    SSL_free(conn->ssl);
    buffer_close(&conn->output);
    free(conn);
}

enum status host_tls_receive(struct host_tls_conn *conn, struct slice *bytes)
{
    uint8_t *room = conn->tls->room;
    size_t size = 0, more = 0;
    BIO *in = NULL;

    if (!SSL_in_before(conn->ssl) || bytes->data[0] == RECORD_HANDSHAKE)
        in = BIO_new_mem_buf(bytes->data, (int)bytes->size);
    else if (conn->plaintext_error)
        (void)buffer_append(&conn->output, conn->plaintext_error, strlen(conn->plaintext_error));
    *bytes = slice_of(room, 0);
    if (!in)
        return STATUS_BAD;
    BIO_set_mem_eof_return(in, -1); /* its end is not the client's */
    SSL_set0_rbio(conn->ssl, in);
    ERR_clear_error();
    while (SSL_read_ex(conn->ssl, room + size, sizeof conn->tls->room - size, &more) == 1)
        size += more;
    conn->is_established |= size > 0 || SSL_is_init_finished(conn->ssl);
    *bytes = slice_of(room, size);
    switch (SSL_get_error(conn->ssl, 0)) {
    case SSL_ERROR_WANT_READ:
        return STATUS_OK;
    case SSL_ERROR_ZERO_RETURN:
        return STATUS_CLOSED;
    default:
        return STATUS_BAD;
    }
}

size_t host_tls_send(struct host_tls_conn *conn, struct slice plain)
{
    size_t size = plain.size < PIECE_MAX ? plain.size : PIECE_MAX;

    if (size == 0 || conn->output.size != 0)
        return 0;
    ERR_clear_error();
    return SSL_write_ex(conn->ssl, plain.data, size, &size) == 1 ? size : 0;
}

static bool tls_attach(SSL *ssl, int fd)
{
    SSL_set_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    return SSL_set_fd(ssl, fd) == 1;
}

SSL *host_tls_leave(struct host_tls_conn *conn, int fd)
{
    SSL *ssl = conn->ssl;

    if (conn->output.size > 0 &&
        send(fd, conn->output.data, conn->output.size, MSG_NOSIGNAL) != (ssize_t)conn->output.size)
        return NULL; /* a handshake fits into any socket */
    if (!tls_attach(ssl, fd))
        return NULL;
    conn->ssl = NULL;
    return ssl;
}

void host_tls_end(struct host_tls_conn *conn)
{
    host_tls_socket_end(conn->ssl);
}

struct slice host_tls_output(const struct host_tls_conn *conn)
{
    return buffer_slice(&conn->output);
}

void host_tls_sent(struct host_tls_conn *conn, size_t size)
{
    buffer_consume(&conn->output, size);
    if (conn->output.size == 0)
        buffer_clear(&conn->output, KEEP_MAX);
}

/* --- socket mode */

SSL *host_tls_socket_new(const struct host_tls *tls, int fd, const char *protocols)
{
    SSL *ssl = SSL_new(tls->set->context);

    if (!ssl || !tls_attach(ssl, fd)) {
        SSL_free(ssl);
        return NULL;
    }
    (void)SSL_set_app_data(ssl, (uintptr_t)protocols);
    SSL_set_accept_state(ssl);
    return ssl;
}

/* Translates the result of SSL_read_ex or SSL_write_ex into that of recv or send. */
static ssize_t tls_result(SSL *ssl, int fd, int done, size_t size)
{
    const char *not_tls = edge_listener(LISTENER_HTTP)->plaintext_error;
    int error = done == 1 ? SSL_ERROR_NONE : SSL_get_error(ssl, done);

    if (error == SSL_ERROR_NONE)
        return (ssize_t)size;
    if (error == SSL_ERROR_ZERO_RETURN)
        return 0;
    if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_HTTP_REQUEST)
        (void)send(fd, not_tls, strlen(not_tls), MSG_NOSIGNAL);
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EPROTO;
    return -1;
}

ssize_t host_tls_socket_read(SSL *ssl, int fd, void *into, size_t size)
{
    size_t got = 0, more;
    int done;

    ERR_clear_error();
    done = SSL_read_ex(ssl, into, size, &got);
    if (host_tls_is_challenge(ssl) && (done == 1 || SSL_is_init_finished(ssl))) {
        host_tls_socket_end(ssl); /* the handshake was the whole answer (RFC 8737, section 4) */
        return 0;
    }
    /* Records that were read ahead do not wake the loop. If one of them is an error or the end of
     * the stream, the next call reports it. */
    while (done == 1 && got < size && SSL_has_pending(ssl) &&
           SSL_read_ex(ssl, (uint8_t *)into + got, size - got, &more) == 1)
        got += more;
    return tls_result(ssl, fd, done, got);
}

ssize_t host_tls_socket_write(SSL *ssl, int fd, const void *bytes, size_t size)
{
    size_t sent = 0;
    int done;

    ERR_clear_error();
    done = SSL_write_ex(ssl, bytes, size, &sent);
    return tls_result(ssl, fd, done, sent);
}

bool host_tls_socket_waits(const SSL *ssl)
{
    return ssl && (SSL_pending(ssl) > 0 || (SSL_get_shutdown(ssl) & SSL_RECEIVED_SHUTDOWN) ||
                   (SSL_has_pending(ssl) && !SSL_want_read(ssl))); /* or a record is incomplete */
}

void host_tls_socket_end(SSL *ssl)
{
    ERR_clear_error();
    if (ssl && SSL_is_init_finished(ssl)) /* false after a fatal error, too */
        (void)SSL_shutdown(ssl);
}

void host_tls_socket_delete(SSL *ssl)
{
    SSL_free(ssl);
}
