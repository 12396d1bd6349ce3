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

/* Names in a set, and likewise its challenges. */
#define HOST_TLS_NAMES_MAX 65536u

/* ALPN protocol lists in wire format, the preferred protocol first. */
#define HOST_ALPN_HTTP "\x02h2" HOST_ALPN_HTTP1
#define HOST_ALPN_HTTP1 HOST_ALPN_HTTP11 "\x08http/1.0"
#define HOST_ALPN_HTTP11 "\x08http/1.1"
#define HOST_ALPN_NONE "" /* the client's offer is ignored */

/* The files of a certificate. With a NULL key, the key is looked for beside the certificate. With
 * an empty client_ca, clients need no certificate. */
struct host_tls_paths {
    const char *cert, *key, *client_ca; /* PEM */
};

/* A certificate chain and its private key, as PEM text. */
struct host_tls_pem {
    struct slice chain, key;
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
/* host_tls_new creates the proxy's set of certificates, initially empty; NULL without memory. */
struct host_tls *host_tls_new(void);
/* host_tls_add is host_tls_open for the set `*first`, which it creates if that is NULL. The files
 * of a set form a list. */
enum status host_tls_add(struct host_tls **first, const struct host_tls_paths *paths,
                         char *detail) MUST_USE;
/* host_tls_has_files returns false for a set to which host_tls_add has added nothing. Such a set
 * must not be reloaded. */
bool host_tls_has_files(const struct host_tls *tls);
/* Gets the times between which a certificate is valid, and returns its file. NULL: it has none. */
const char *host_tls_validity(const struct host_tls *tls, uint64_t *from_ms, uint64_t *until_ms);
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

/* --- host_tls_set.c: the proxy's certificates by name
 *
 * `tls` is a set from host_tls_new or host_tls_add. The client's server name (SNI) selects the
 * certificate of that name, else that of its wildcard, else the first file that matches, else the
 * first file. If there is none, the handshake ends with an alert. */

/* host_tls_put sets or replaces the certificate of `name`: a lower-case DNS name, or
 * "*.example.org". Open connections keep their certificate. A challenge certificate (RFC 8737) is
 * kept separately and shown only to clients that offer the protocol acme-tls/1; their connections
 * carry no data. The arguments are copied. After an error, which `detail` (HOST_DETAIL_SIZE bytes)
 * explains, the old certificate stays. OK; BAD; FULL beyond HOST_TLS_NAMES_MAX; MEMORY. */
enum status host_tls_put(struct host_tls *tls, struct slice name, struct host_tls_pem pem,
                         bool is_challenge, char *detail) MUST_USE;
/* host_tls_drop removes the certificate of `name`, if there is one. */
void host_tls_drop(struct host_tls *tls, struct slice name, bool is_challenge);

/* --- host_tls_ticket.c: session resumption, for the proxy only */

/* host_tls_rotate replaces the key of session tickets when `now_s` has entered another hour, and
 * erases the key before the previous one. Call it regularly. */
void host_tls_rotate(struct host_tls *tls, uint64_t now_s);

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

/* host_tls_socket_new makes the server's side of a connection for a set, which offers
 * the ALPN `protocols`. NULL: no memory. */
struct ssl_st *host_tls_socket_new(const struct host_tls *tls, int fd, const char *protocols);
/* host_tls_socket_read and _write behave like recv and send. */
ssize_t host_tls_socket_read(struct ssl_st *ssl, int fd, void *into, size_t size);
ssize_t host_tls_socket_write(struct ssl_st *ssl, int fd, const void *bytes, size_t size);
/* host_tls_socket_waits returns whether data, or the end of the stream, has already been taken from
 * the socket. The caller must then read without waiting for the loop. */
bool host_tls_socket_waits(const struct ssl_st *ssl);
/* host_tls_socket_end sends close_notify, and _delete frees the connection. Both accept NULL. */
void host_tls_socket_end(struct ssl_st *ssl);
void host_tls_socket_delete(struct ssl_st *ssl);

#endif
