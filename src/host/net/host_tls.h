/* host_tls.h: the TLS server of all listeners: certificates, their renewal, and connections.
 *
 * A connection is in one of two modes. In memory mode the caller moves the bytes, so it can batch
 * its reads and writes:
 *
 *   socket --read--> host_tls_receive --plain--> edge --output--> host_tls_send --sealed--> socket
 *
 * In socket mode, which the proxy and HTTP/2 use, OpenSSL reads and writes the socket itself. */
#ifndef GOSSAMER_HOST_TLS_H
#define GOSSAMER_HOST_TLS_H

#include <sys/types.h>

#include "status.h"
#include "types.h"

/* Bytes read from a socket that host_tls_receive takes at once. */
#define HOST_TLS_READ_MAX (64u << 10)

/* ALPN protocol lists in wire format, the preferred protocol first. */
#define HOST_ALPN_HTTP "\x02h2" HOST_ALPN_HTTP1
#define HOST_ALPN_HTTP1 "\x08http/1.1"
#define HOST_ALPN_NONE "" /* the client's offer is ignored */

/* The files of a certificate. With a NULL key, the key is looked for beside the certificate. With
 * an empty client_ca, clients need no certificate. */
struct host_tls_paths {
    const char *cert, *key, *client_ca; /* PEM */
};

struct ssl_st;        /* of OpenSSL */
struct host_tls;      /* the certificate new connections are shown, and what it was read from */
struct host_tls_conn; /* one connection */

/* --- host_tls.c */

/* host_tls_open reads the files; the key must be a file that only its owner may read. `detail`
 * (HOST_DETAIL_SIZE bytes) tells until when the certificate is valid, or what is wrong. OK;
 * PERMISSION; MISSING; BAD. */
enum status host_tls_open(struct host_tls **tls, const struct host_tls_paths *paths,
                          char *detail) MUST_USE;
/* host_tls_add is host_tls_open for a list of certificates that starts at `*first` (NULL: empty).
 * A client gets the first one that matches its server name (SNI), or else the first of all. */
enum status host_tls_add(struct host_tls **first, const struct host_tls_paths *paths,
                         char *detail) MUST_USE;
/* host_tls_next returns the next certificate of a list, or NULL. */
struct host_tls *host_tls_next(const struct host_tls *tls);
/* host_tls_close frees a whole list; every connection must have been deleted before. */
void host_tls_close(struct host_tls *tls);
/* host_tls_reload reads the files again. Connections that are open keep what they have; after
 * anything but OK new ones are shown the old certificate still. Returns as host_tls_open. */
enum status host_tls_reload(struct host_tls *tls, char *detail) MUST_USE;
/* host_tls_has_changed tells that the files are others than those read last, and the same as at the
 * last call: whoever replaces a pair is done. */
bool host_tls_has_changed(struct host_tls *tls);

/* --- host_tls_conn.c: memory mode */

/* host_tls_conn_new makes the server's side of a connection; NULL without memory. A client that
 * omits the handshake gets `plaintext_error`, which is borrowed and may be NULL. */
struct host_tls_conn *host_tls_conn_new(struct host_tls *tls, const char *plaintext_error);
void host_tls_conn_delete(struct host_tls_conn *conn);
/* host_tls_set_alpn replaces HOST_ALPN_HTTP with another list. Call it before the handshake. */
void host_tls_set_alpn(struct host_tls_conn *conn, const char *protocols);
/* host_tls_is_established returns whether the handshake has been completed. */
bool host_tls_is_established(const struct host_tls_conn *conn);
/* host_tls_receive replaces bytes as they were read (1 to HOST_TLS_READ_MAX) by what the client
 * said in them, maybe nothing; it lives until the next call for any connection. OK; CLOSED: the
 * client says no more; BAD: this is no TLS, or the client is refused: write the
 * output, then close. */
enum status host_tls_receive(struct host_tls_conn *conn, struct slice *bytes) MUST_USE;
/* host_tls_send seals the front of `plain` and returns how much; 0 while output waits. */
size_t host_tls_send(struct host_tls_conn *conn, struct slice plain);
/* host_tls_leave ends the use of memory: what is said from now on goes through the socket, as
 * host_tls_socket_read and _write do it. The caller owns what is returned; NULL: it is not
 * possible. */
struct ssl_st *host_tls_leave(struct host_tls_conn *conn, int fd);
/* host_tls_end says that nothing more will be sent. */
void host_tls_end(struct host_tls_conn *conn);
/* host_tls_output returns the bytes to be written; host_tls_sent drops the first `size` of them. */
struct slice host_tls_output(const struct host_tls_conn *conn);
void host_tls_sent(struct host_tls_conn *conn, size_t size);

/* --- host_tls_conn.c: socket mode */

/* host_tls_socket_new makes the server's side of a connection; NULL without memory. */
struct ssl_st *host_tls_socket_new(const struct host_tls *tls, int fd);
/* host_tls_socket_read and _write behave like recv and send. */
ssize_t host_tls_socket_read(struct ssl_st *ssl, int fd, void *into, size_t size);
ssize_t host_tls_socket_write(struct ssl_st *ssl, int fd, const void *bytes, size_t size);
/* host_tls_socket_waits returns whether decrypted bytes are pending. They do not wake the loop. */
bool host_tls_socket_waits(const struct ssl_st *ssl);
/* host_tls_socket_end sends close_notify, and _delete frees the connection. Both accept NULL. */
void host_tls_socket_end(struct ssl_st *ssl);
void host_tls_socket_delete(struct ssl_st *ssl);

#endif
