/* host_bind.h: every socket the daemon listens at, opened before anything else is made so that an
 * address in use is found early. */
#ifndef GOSSAMER_HOST_BIND_H
#define GOSSAMER_HOST_BIND_H

#include "config/host_config.h"
#include "message.h"
#include "os/host_log.h"

#define HOST_BIND_MAX 4u /* listeners of one kind; no reason but a bound */
#define HOST_CLIENTS_MAX (LISTENER_COUNT * HOST_BIND_MAX + 2u) /* and two implicit sockets */

struct host_sockets {
    int udp[HOST_BIND_MAX], tcp[HOST_BIND_MAX]; /* of the mesh, in pairs on one port */
    struct address mesh[HOST_BIND_MAX];
    unsigned mesh_count;
    int http[HOST_CLIENTS_MAX]; /* of clients, those of http.listen first */
    bool http_is_unix[HOST_CLIENTS_MAX];
    enum edge_listener_id http_listener[HOST_CLIENTS_MAX];
    struct host_endpoint http_at[HOST_CLIENTS_MAX]; /* with the port that was bound */
    unsigned http_count;
    int dns_udp[HOST_BIND_MAX], dns_tcp[HOST_BIND_MAX]; /* in pairs on one port, too */
    struct address dns[HOST_BIND_MAX];
    unsigned dns_count;
    int proxy_fd[HOST_CLIENTS_MAX]; /* of proxy.listen, then of proxy.tls_listen */
    bool proxy_is_tls[HOST_CLIENTS_MAX];
    struct address proxy[HOST_CLIENTS_MAX];
    unsigned proxy_count;
    struct address advertised[SELF_ADDRESSES_MAX];
    unsigned advertised_count;
    bool has_inherited; /* some come from the previous process (host_keep.h) */
};

/* host_bind_check refuses what is unsafe: clients beyond this machine without a token, or without
 * encryption unless that is allowed. HOST_EXIT_OK or HOST_EXIT_CONFIG, with a line that names the
 * remedy. */
int host_bind_check(const struct host_config *config, bool has_token, struct host_log *log);
/* host_bind opens every socket and finds the addresses to advertise. HOST_EXIT_OK, HOST_EXIT_BIND
 * or HOST_EXIT_CONFIG with a line that says why; nothing is left open then. */
int host_bind(struct host_sockets *sockets, const struct host_config *config, struct host_log *log);
/* host_bind_with is host_bind with another path in place of /run/gossamer/api.sock. */
int host_bind_with(struct host_sockets *sockets, const struct host_config *config,
                   const char *admin_path, struct host_log *log);
/* host_bind_keep makes the sockets of clients and of the proxy outlive a restart (host_keep.h). It
 * returns false if the service manager cannot do that. */
bool host_bind_keep(const struct host_sockets *sockets);
/* host_bind_close closes what nobody has taken over: set the counts to 0 when they are. */
void host_bind_close(struct host_sockets *sockets);
/* host_bind_is_listen returns whether a setting lists addresses to listen on. */
bool host_bind_is_listen(enum host_setting_id id);
/* host_bind_has_tls returns whether the TCP sockets of a listener use TLS: a certificate is
 * configured, and its setting NAME.tls is not false. Unix sockets never use TLS. */
bool host_bind_has_tls(const struct host_config *config, enum edge_listener_id listener);
/* host_bind_url writes the URL of a client socket into `text` (128 bytes) and returns it. */
const char *host_bind_url(const struct host_sockets *sockets, unsigned index,
                          const struct host_config *config, char text[128]);
/* host_bind_text writes an endpoint for people into `text` (128 bytes) and returns it; `scheme` is
 * that of its URL. */
const char *host_bind_text(const struct host_endpoint *endpoint, const char *scheme,
                           char text[128]);

#endif
