/* host_tls_client.h: TLS connections that this peer opens. The server's certificate is always
 * verified. After the handshake, use the socket mode functions of host_tls.h. */
#ifndef GOSSAMER_HOST_TLS_CLIENT_H
#define GOSSAMER_HOST_TLS_CLIENT_H

#include "status.h"
#include "types.h"

#define HOST_TLS_CAUSE_SIZE 192u /* bytes of the description of a failure, with its zero */

struct ssl_st;          /* of OpenSSL */
struct host_tls_client; /* a cache of parsed CA bundles */

/* What a server must prove, and the protocol that it must speak. */
struct host_tls_peer {
    struct slice name; /* a host name, which is also sent as SNI, or an IP address */
    struct slice ca;   /* trusted certificates as PEM text; empty: those of the system */
    bool is_http2;     /* the server must select h2 (ALPN); otherwise http/1.1 is offered */
};

/* host_tls_client_new returns NULL without memory. host_tls_client_delete accepts NULL, and
 * connections may outlive it. */
struct host_tls_client *host_tls_client_new(void);
void host_tls_client_delete(struct host_tls_client *client);

struct ssl_ctx_st;
/* host_tls_trust_system makes a context trust the system's CA certificates. False: no memory. */
bool host_tls_trust_system(struct ssl_ctx_st *context);

/* host_tls_client_begin returns a connection that has no socket yet. The caller frees it with
 * host_tls_socket_delete. NULL: `cause` (HOST_TLS_CAUSE_SIZE bytes) describes the failure. */
struct ssl_st *host_tls_client_begin(struct host_tls_client *client,
                                     const struct host_tls_peer *peer, char *cause);
/* host_tls_client_handshake continues the handshake on a connected socket. OK: the server is
 * verified; INCOMPLETE: call again when the socket is ready for writing (`*wants_write`) or
 * reading; BAD: `cause` describes the failure. */
enum status host_tls_client_handshake(struct ssl_st *ssl, int fd, bool *wants_write,
                                      char *cause) MUST_USE;
/* host_tls_client_explain describes why the last read or write has failed. It must be called before
 * any other TLS function. */
void host_tls_client_explain(const struct ssl_st *ssl, char *cause);
/* host_tls_client_allow_eof makes a close without close_notify a normal end of the stream. Use it
 * only if the protocol inside detects truncation. */
void host_tls_client_allow_eof(struct ssl_st *ssl);

#endif
