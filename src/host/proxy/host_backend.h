/* host_backend.h: the protocols of a connection to an instance: HTTP/1.1 or HTTP/2, with or
 * without TLS (docs/reference/backends.md). Implemented in host_proxy_backend.c. */
#ifndef GOSSAMER_HOST_BACKEND_H
#define GOSSAMER_HOST_BACKEND_H

#include "net/host_tls_client.h"
#include "os/host_log.h"
#include "proxy.h"

struct host_proxy_client;
struct host_proxy_server;

enum host_backend_protocol {
    BACKEND_DEFAULT, /* HTTP/1.1, unless the instance has a gRPC check without TLS on its port */
    BACKEND_HTTP1,
    BACKEND_HTTP2
};

/* The kind of connection that a request needs. Its slices are valid until the catalog changes. */
struct host_backend_options {
    enum host_backend_protocol protocol;
    bool is_tls;
    struct slice name, ca;          /* with TLS, as in struct host_tls_peer */
    char address[ADDRESS_TEXT_MAX]; /* holds `name` if that is the address of the instance */
};

/* The options with which a connection was opened, and the state of its handshake. */
struct host_backend {
    enum host_backend_protocol protocol;
    struct blob *name, *ca; /* owned; both are NULL without TLS */
    bool is_http2;          /* what `protocol` means for this instance */
    bool is_handshaking;    /* TCP is connected, but the instance is not verified yet */
};

/* The state that all connections of a proxy share. All zeros is the initial state. */
struct host_backends {
    struct host_tls_client *tls; /* owned; NULL until a route needs it */
    struct host_log_site logged; /* limits the rate of log lines */
};

/* host_backend_choose fills in the options for a request that goes to `way->target`. */
void host_backend_choose(const struct host_proxy_client *client, const struct proxy_head *head,
                         const struct proxy_way *way, struct host_backend_options *options);
/* host_backend_matches returns whether a connection was opened with these options. */
bool host_backend_matches(const struct host_backend *backend,
                          const struct host_backend_options *options);

/* host_backend_open prepares a new connection of `client`, which has no socket yet. False: `why`
 * completes the sentence "the instance ...". host_backend_close undoes it in either case. */
bool host_backend_open(struct host_proxy_server *server, const struct host_proxy_client *client,
                       const struct host_backend_options *options, const char **why);
void host_backend_close(struct host_proxy_server *server);
/* host_backend_establish is called when the socket has connected, and then for each of its events.
 * OK: `server->end` now carries HTTP/1.1; INCOMPLETE: the handshake continues; otherwise `why`. */
enum status host_backend_establish(struct host_proxy_server *server, const char **why) MUST_USE;
/* host_backend_is_quiet returns whether an idle connection is still open and has sent no data. */
bool host_backend_is_quiet(struct host_proxy_server *server);
/* host_backend_log_failure logs the cause of a TLS failure, at most HOST_LOG_RATE per second. */
void host_backend_log_failure(struct host_proxy_server *server, const char *cause);

#endif
