/* host_proxy_backend.c: puts TLS and HTTP/2 between the proxy and an instance. The rest of the
 * proxy always reads and writes HTTP/1.1 at `server->end`:
 *
 *   HTTP/1.1:  end -------------------------------------- TCP or TLS --> instance
 *   HTTP/2:    end -- socketpair --> host_h2_call.c ----- TCP or TLS --> instance
 *
 * No byte of a request is sent before the certificate is verified, so after a failed handshake any
 * request can be retried at another instance. */

#include <errno.h>
#include <sys/socket.h>

#include "hash.h"
#include "host_proxy.h"
#include "net/host_tls.h"

#define BACKEND_NO_MEMORY "cannot be reached: this peer is out of memory"
#define BACKEND_NO_TLS "cannot be reached over TLS" /* the cause is logged separately */

/* --- options */

/* Whether the request asks for another protocol, such as WebSocket. It is the forwarded request
 * that counts, because the proxy removes an upgrade to h2c. */
static bool backend_is_upgrade(const struct host_proxy_client *client)
{
    SCRATCH struct proxy_head forwarded;

    return host_proxy_client_head(client, &forwarded) && forwarded.is_upgrade;
}

/* The host name with which an instance has registered, or else its address as text. */
static struct slice backend_default_name(const struct proxy_target *target,
                                         char text[ADDRESS_TEXT_MAX])
{
    struct address bare = target->address;
    size_t size;

    if (bare.family == 0)
        return target->host;
    bare.port = 0;
    size = strlen(address_format(&bare, text)) - strlen(":0");
    return bare.family == 6 ? slice_of(text + 1, size - strlen("[]")) : slice_of(text, size);
}

void host_backend_choose(const struct host_proxy_client *client, const struct proxy_head *head,
                         const struct proxy_way *way, struct host_backend_options *options)
{
    const struct route_backend *route = way->backend;

    options->protocol = route && route->is_http2 ? BACKEND_HTTP2 : BACKEND_DEFAULT;
    if (head->is_upgrade && backend_is_upgrade(client))
        options->protocol = BACKEND_HTTP1; /* HTTP/2 has no Upgrade header */
    options->is_tls = route && route->is_tls;
    if (!options->is_tls)
        return;
    options->ca = route->ca;
    options->name =
        route->name.size > 0 ? route->name : backend_default_name(way->target, options->address);
}

bool host_backend_matches(const struct host_backend *backend,
                          const struct host_backend_options *options)
{
    if (backend->protocol != options->protocol || !backend->name != !options->is_tls)
        return false;
    return !options->is_tls || (slice_equal(blob_slice(backend->name), options->name) &&
                                slice_equal(blob_slice(backend->ca), options->ca));
}

/* --- connections */

void host_backend_log_failure(struct host_proxy_server *server, const char *cause)
{
    struct host *host = server->proxy->host;
    struct host_log_site *logged = &server->proxy->backends.logged;
    struct slice id = server->target->id, name = blob_slice(server->backend.name);
    uint64_t second = host->now / INSTANT_S(1);

    if (logged->second != second)
        *logged = (struct host_log_site){.second = second};
    if (logged->count == HOST_LOG_RATE)
        return;
    logged->count++;
    host_log(&host->log, LEVEL_WARN, "proxy: TLS to instance %.*s as %.*s: %s", (int)id.size,
             (const char *)id.data, (int)name.size, (const char *)name.data, cause);
}

static bool backend_is_http2(const struct host_proxy_server *server)
{
    const struct catalog_instance *instance;

    if (server->backend.protocol != BACKEND_DEFAULT)
        return server->backend.protocol == BACKEND_HTTP2;
    instance = catalog_named(node_catalog(server->proxy->host->node), server->target->name);
    return instance && service_speaks_http2(&instance->service);
}

bool host_backend_open(struct host_proxy_server *server, const struct host_proxy_client *client,
                       const struct host_backend_options *options, const char **why)
{
    struct host_backends *shared = &server->proxy->backends;
    struct host_backend *backend = &server->backend;
    char cause[HOST_TLS_CAUSE_SIZE];

    backend->protocol = options->protocol;
    backend->is_http2 = client->port == 0 && backend_is_http2(server);
    if (!options->is_tls)
        return true;
    if (!shared->tls)
        shared->tls = host_tls_client_new();
    backend->name = blob_copy(options->name);
    backend->ca = blob_copy(options->ca);
    *why = BACKEND_NO_MEMORY;
    if (!shared->tls || !backend->name || !backend->ca)
        return false;
    server->end.ssl = host_tls_client_begin(
        shared->tls, &(struct host_tls_peer){options->name, options->ca, backend->is_http2}, cause);
    if (server->end.ssl)
        return true;
    host_backend_log_failure(server, cause);
    *why = BACKEND_NO_TLS;
    return false;
}

void host_backend_close(struct host_proxy_server *server)
{
    if (server->end.ssl && !server->client) /* an aborted request must not appear to end normally */
        host_tls_socket_end(server->end.ssl);
    host_tls_socket_delete(server->end.ssl);
    host_h2_call_detach(&server->call);
    blob_drop(&server->backend.name);
    blob_drop(&server->backend.ca);
}

static enum status backend_handshake(struct host_proxy_server *server)
{
    char cause[HOST_TLS_CAUSE_SIZE];
    bool wants_write;
    enum status status =
        host_tls_client_handshake(server->end.ssl, server->end.fd, &wants_write, cause);

    server->backend.is_handshaking = status == STATUS_INCOMPLETE;
    if (status == STATUS_INCOMPLETE)
        host_proxy_watch(server->proxy, &server->io, wants_write ? EV_WRITE : EV_READ);
    else if (status != STATUS_OK)
        host_backend_log_failure(server, cause);
    else
        server->target->shaken = server->proxy->host->now;
    return status;
}

/* Hands the socket and its TLS over to the HTTP/2 client. False: resources are exhausted. */
static bool backend_translate(struct host_proxy_server *server)
{
    ev_io_stop(server->proxy->host->loop, &server->io);
    server->end.fd =
        host_h2_call(server->proxy->h2, server->end.fd, server->end.ssl, &server->call);
    server->end.ssl = NULL;
    if (server->end.fd < 0)
        return false;
    ev_io_set(&server->io, server->end.fd, EV_WRITE);
    return true;
}

enum status host_backend_establish(struct host_proxy_server *server, const char **why)
{
    enum status status = server->end.ssl ? backend_handshake(server) : STATUS_OK;

    *why = BACKEND_NO_TLS;
    if (status != STATUS_OK || !server->backend.is_http2)
        return status;
    *why = "cannot be reached: this peer has too many HTTP/2 streams, or is out of memory";
    return backend_translate(server) ? STATUS_OK : STATUS_MEMORY;
}

/* With TLS, a readable socket may hold only a session ticket or a key update. */
bool host_backend_is_quiet(struct host_proxy_server *server)
{
    const struct host_proxy_end *end = &server->end;
    char byte;
    ssize_t size = end->ssl ? host_tls_socket_read(end->ssl, end->fd, &byte, 1)
                            : recv(end->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);

    return size < 0 && errno == EAGAIN;
}
