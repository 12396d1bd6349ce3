#include "host_bind.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dns.h"
#include "ensure.h"
#include "hash.h"
#include "host_keep.h"
#include "host_socket.h"
#include "os/host_file.h"

#define SOCKET_DEFAULT "/run/gossamer/api.sock"
#define PORT_TRIES 16 /* a free TCP port may be taken for UDP: another one is drawn */

bool host_bind_is_listen(enum host_setting_id id)
{
    const char *last = strstr(host_setting(id)->key, "listen");

    return last && strcmp(last, "listen") == 0;
}

/* Returns the setting NAME.`part` of a listener, or -1 if it has none. */
static int host_bind_setting(enum edge_listener_id listener, const char *part)
{
    char key[64];

    snprintf(key, sizeof key, "%s.%s", edge_listener(listener)->name, part);
    return host_setting_find(key);
}

static enum host_setting_id host_bind_listen_setting(enum edge_listener_id listener)
{
    int id = host_bind_setting(listener, "listen");

    ensure(id >= 0);
    return (enum host_setting_id)id;
}

/* Returns whether NAME.tls has this value. An unset or absent setting has neither. */
static bool host_bind_tls_is(const struct host_config *config, enum edge_listener_id listener,
                             bool value)
{
    int id = host_bind_setting(listener, "tls");

    return id >= 0 && config->values[id].count > 0 && (config->values[id].number != 0) == value;
}

bool host_bind_has_tls(const struct host_config *config, enum edge_listener_id listener)
{
    return host_config_text(config, SETTING_HTTP_TLS_CERT_FILE)[0] != 0 &&
           !host_bind_tls_is(config, listener, false);
}

const char *host_bind_url(const struct host_sockets *sockets, unsigned index,
                          const struct host_config *config, char text[128])
{
    enum edge_listener_id listener = sockets->http_listener[index];
    char scheme[32];

    snprintf(scheme, sizeof scheme, "%s%s", edge_listener(listener)->scheme,
             host_bind_has_tls(config, listener) ? "s" : "");
    return host_bind_text(&sockets->http_at[index], scheme, text);
}

const char *host_bind_text(const struct host_endpoint *endpoint, const char *scheme, char text[128])
{
    char address[ADDRESS_TEXT_MAX];

    if (endpoint->path[0] != 0)
        snprintf(text, 128, "unix:%s", endpoint->path);
    else
        snprintf(text, 128, "%s://%s", scheme, address_format(&endpoint->address, address));
    return text;
}

/* Every text of the setting was parsed once already. */
static struct host_endpoint host_bind_endpoint(const struct host_value *value, unsigned index)
{
    struct host_endpoint endpoint;
    char why[HOST_WHY_SIZE];

    ensure(host_endpoint_parse(value->items[index], &endpoint, why));
    return endpoint;
}

/* Refuses to let clients in from beyond this machine without a token, or in the clear. */
static int host_bind_guard(const struct host_config *config, enum edge_listener_id listener,
                           bool has_token, struct host_log *log)
{
    enum host_setting_id id = host_bind_listen_setting(listener);
    const struct host_value *listen = &config->values[id];
    const char *key = host_setting(id)->key;
    bool is_plain_allowed = host_config_number(config, SETTING_HTTP_ALLOW_PLAINTEXT) != 0;
    bool has_tls = host_bind_has_tls(config, listener);
    char enable[64] = "";

    if (!has_tls && host_bind_tls_is(config, listener, true))
        return host_log_exit(log, HOST_EXIT_CONFIG,
                             "%s.tls requires http.tls.cert_file and http.tls.key_file",
                             edge_listener(listener)->name);
    if (host_bind_tls_is(config, listener, false))
        snprintf(enable, sizeof enable, "%s.tls: true, ", edge_listener(listener)->name);
    for (unsigned i = 0; i < listen->count; i++) {
        struct host_endpoint endpoint = host_bind_endpoint(listen, i);

        if (i == HOST_BIND_MAX)
            return host_log_exit(log, HOST_EXIT_CONFIG,
                                 "%s: cannot add %s: at most %u addresses are allowed", key,
                                 listen->items[i], HOST_BIND_MAX);
        if (endpoint.path[0] != 0 || address_is_loopback(&endpoint.address))
            continue;
        if (!has_token)
            return host_log_exit(
                log, HOST_EXIT_CONFIG,
                "refused for safety: %s %s would accept remote connections without a token. "
                "Listen on 127.0.0.1, or set http.admin_token_file",
                key, listen->items[i]);
        if (!has_tls && !is_plain_allowed)
            return host_log_exit(
                log, HOST_EXIT_CONFIG,
                "refused for safety: %s %s would accept remote connections without TLS. Set "
                "%shttp.tls.cert_file and http.tls.key_file, or http.allow_plaintext: true",
                key, listen->items[i], enable);
    }
    return HOST_EXIT_OK;
}

/* Refuses what is no IP address where only those are possible. */
static int host_bind_check_plain(const struct host_config *config, enum host_setting_id id,
                                 struct host_log *log)
{
    const struct host_value *listen = &config->values[id];

    for (unsigned i = 0; i < listen->count; i++)
        if (host_bind_endpoint(listen, i).path[0] != 0 || i == HOST_BIND_MAX)
            return host_log_exit(log, HOST_EXIT_CONFIG,
                                 "%s: cannot use %s: expected at most %u IP addresses",
                                 host_setting(id)->key, listen->items[i], HOST_BIND_MAX);
    return HOST_EXIT_OK;
}

/* Refuses addresses that peers cannot have, or cannot be reached at. */
static int host_bind_check_mesh(const struct host_config *config, struct host_log *log)
{
    const struct host_value *told = &config->values[SETTING_MESH_ADVERTISE];
    int status = host_bind_check_plain(config, SETTING_MESH_LISTEN, log);

    if (status != HOST_EXIT_OK)
        return status;
    for (unsigned i = 0; i < told->count; i++) {
        struct host_endpoint endpoint = host_bind_endpoint(told, i);

        if (endpoint.path[0] == 0 && !host_socket_is_any(&endpoint.address) &&
            i < SELF_ADDRESSES_MAX)
            continue;
        host_log(log, LEVEL_ERROR,
                 "mesh.advertise: cannot use %s: expected at most %d addresses that other peers "
                 "can reach",
                 told->items[i], SELF_ADDRESSES_MAX);
        return HOST_EXIT_CONFIG;
    }
    return HOST_EXIT_OK;
}

/* Names are public to whoever reaches the port, as in any DNS: there are no tokens to ask for. */
static int host_bind_check_dns(const struct host_config *config, struct host_log *log)
{
    const char *text = host_config_text(config, SETTING_DNS_DOMAIN);
    struct dns_domain domain;

    if (dns_domain_read(slice_text(text), &domain))
        return HOST_EXIT_OK;
    return host_log_exit(
        log, HOST_EXIT_CONFIG,
        "dns.domain: \"%s\" is not a valid domain of at most %u bytes, such as svc.example.net",
        text, DNS_DOMAIN_MAX - 2);
}

int host_bind_check(const struct host_config *config, bool has_token, struct host_log *log)
{
    const struct host_value *hosts = &config->values[SETTING_HTTP_HOSTS];
    int status;

    for (unsigned i = 0; i < hosts->count; i++) {
        if (strcmp(hosts->items[i], "*") == 0 && !has_token)
            return host_log_exit(log, HOST_EXIT_CONFIG,
                                 "refused for safety: http.hosts \"*\" needs "
                                 "http.admin_token_file");
    }
    status = host_bind_check_mesh(config, log);
    if (status == HOST_EXIT_OK)
        status = host_bind_check_plain(config, SETTING_DNS_LISTEN, log);
    if (status == HOST_EXIT_OK)
        status = host_bind_check_plain(config, SETTING_PROXY_LISTEN, log);
    if (status == HOST_EXIT_OK)
        status = host_bind_check_plain(config, SETTING_PROXY_TLS_LISTEN, log);
    if (status == HOST_EXIT_OK)
        status = host_bind_check_dns(config, log);
    for (unsigned i = 0; status == HOST_EXIT_OK && i < LISTENER_COUNT; i++)
        if (!edge_listener((enum edge_listener_id)i)->is_internal)
            status = host_bind_guard(config, (enum edge_listener_id)i, has_token, log);
    return status;
}

static int host_bind_fail(struct host_sockets *sockets, struct host_log *log, const char *what,
                          const char *text)
{
    int error = errno;

    host_log(log, LEVEL_ERROR, "%s: cannot listen on %s: %s%s", what, text, strerror(error),
             error == EADDRINUSE ? "; another process is using it (see `ss -tulpn`)" : "");
    host_bind_close(sockets);
    return HOST_EXIT_BIND;
}

/* One port for both: TCP first, then UDP at the same. */
static bool host_bind_pair(struct address *address, bool is_shared, int *tcp, int *udp)
{
    for (int i = 0; i < PORT_TRIES; i++) {
        struct address bound, same;

        *tcp = host_socket_open_as(address, SOCK_STREAM, is_shared, &bound);
        if (*tcp < 0)
            return false;
        *udp = host_socket_open_as(&bound, SOCK_DGRAM, is_shared, &same);
        if (*udp >= 0) {
            *address = bound;
            return true;
        }
        close(*tcp);
        if (address->port != 0)
            return false;
    }
    return false;
}

static int host_bind_mesh(struct host_sockets *sockets, const struct host_config *config,
                          struct host_log *log)
{
    const struct host_value *listen = &config->values[SETTING_MESH_LISTEN];

    for (unsigned i = 0; i < listen->count; i++) {
        sockets->mesh[i] = host_bind_endpoint(listen, i).address;
        if (!host_bind_pair(&sockets->mesh[i], false, &sockets->tcp[i], &sockets->udp[i]))
            return host_bind_fail(sockets, log, "mesh.listen", listen->items[i]);
        sockets->mesh_count++;
    }
    return HOST_EXIT_OK;
}

static int host_bind_dns(struct host_sockets *sockets, const struct host_config *config,
                         struct host_log *log)
{
    const struct host_value *listen = &config->values[SETTING_DNS_LISTEN];
    bool is_shared = host_config_number(config, SETTING_HTTP_SHARES_PORT) != 0;

    for (unsigned i = 0; i < listen->count; i++) {
        sockets->dns[i] = host_bind_endpoint(listen, i).address;
        if (!host_bind_pair(&sockets->dns[i], is_shared, &sockets->dns_tcp[i],
                            &sockets->dns_udp[i]))
            return host_bind_fail(sockets, log, "dns.listen", listen->items[i]);
        sockets->dns_count++;
    }
    return HOST_EXIT_OK;
}

static int host_bind_proxy(struct host_sockets *sockets, const struct host_config *config,
                           enum host_setting_id id, struct host_log *log)
{
    const struct host_value *listen = &config->values[id];
    bool is_shared = host_config_number(config, SETTING_HTTP_SHARES_PORT) != 0;

    for (unsigned i = 0; i < listen->count; i++) {
        const struct address address = host_bind_endpoint(listen, i).address;
        unsigned at = sockets->proxy_count;
        int fd = host_keep_open(&address, is_shared, &sockets->proxy[at], &sockets->has_inherited);

        if (fd < 0)
            return host_bind_fail(sockets, log, host_setting(id)->key, listen->items[i]);
        sockets->proxy_fd[at] = fd;
        sockets->proxy_is_tls[at] = id == SETTING_PROXY_TLS_LISTEN;
        sockets->proxy_count++;
    }
    return HOST_EXIT_OK;
}

static void host_bind_path(struct host_sockets *sockets, const char *path)
{
    struct host_endpoint endpoint = {0};
    int fd = -1;

    for (unsigned i = 0; i < sockets->http_count; i++)
        if (strcmp(sockets->http_at[i].path, path) == 0)
            return; /* http.listen names it */
    if (strlen(path) < sizeof endpoint.path)
        fd = host_socket_open_path(path);
    if (fd < 0)
        return;
    memcpy(endpoint.path, path, strlen(path));
    sockets->http[sockets->http_count] = fd;
    sockets->http_is_unix[sockets->http_count] = true;
    sockets->http_at[sockets->http_count++] = endpoint;
}

/* Sockets that exist whatever http.listen says: the admin socket, if its directory is writable and
 * no other peer has it, and a private one for each peer that shares its port. */
static void host_bind_paths(struct host_sockets *sockets, const struct host_config *config,
                            const char *admin_path)
{
    char directory[HOST_PATH_SIZE], path[HOST_PATH_SIZE];

    host_bind_path(sockets, admin_path);
    if (!host_config_number(config, SETTING_HTTP_SHARES_PORT))
        return;
    host_config_directory(config, directory);
    if (host_file_path(path, directory, "api.sock"))
        host_bind_path(sockets, path);
}

/* The addresses of one setting for clients. */
static int host_bind_clients(struct host_sockets *sockets, const struct host_config *config,
                             enum edge_listener_id listener, struct host_log *log)
{
    enum host_setting_id id = host_bind_listen_setting(listener);
    const struct host_value *listen = &config->values[id];
    bool is_shared = host_config_number(config, SETTING_HTTP_SHARES_PORT) != 0;

    for (unsigned i = 0; i < listen->count; i++) {
        struct host_endpoint endpoint = host_bind_endpoint(listen, i);
        bool is_unix = endpoint.path[0] != 0;
        int fd = -1;

        errno = EMFILE;
        if (i < HOST_BIND_MAX)
            fd = is_unix ? host_socket_open_path(endpoint.path)
                         : host_keep_open(&endpoint.address, is_shared, &endpoint.address,
                                          &sockets->has_inherited);
        if (fd < 0 && is_unix && errno == EADDRINUSE && is_shared)
            continue; /* a path is one peer's: it was there first */
        if (fd < 0)
            return host_bind_fail(sockets, log, host_setting(id)->key, listen->items[i]);
        sockets->http[sockets->http_count] = fd;
        sockets->http_is_unix[sockets->http_count] = is_unix;
        sockets->http_listener[sockets->http_count] = listener;
        sockets->http_at[sockets->http_count++] = endpoint;
    }
    return HOST_EXIT_OK;
}

static void host_bind_advertise(struct host_sockets *sockets, const struct host_config *config)
{
    const struct host_value *wanted = &config->values[SETTING_MESH_ADVERTISE];

    for (unsigned i = 0; i < wanted->count; i++)
        sockets->advertised[sockets->advertised_count++] = host_bind_endpoint(wanted, i).address;
    for (unsigned i = 0; wanted->count == 0 && i < sockets->mesh_count && i < SELF_ADDRESSES_MAX;
         i++)
        sockets->advertised[sockets->advertised_count++] = host_socket_advertise(&sockets->mesh[i]);
}

int host_bind(struct host_sockets *sockets, const struct host_config *config, struct host_log *log)
{
    return host_bind_with(sockets, config, SOCKET_DEFAULT, log);
}

int host_bind_with(struct host_sockets *sockets, const struct host_config *config,
                   const char *admin_path, struct host_log *log)
{
    int status;

    *sockets = (struct host_sockets){0};
    status = host_bind_check_mesh(config, log);
    if (status == HOST_EXIT_OK)
        status = host_bind_mesh(sockets, config, log);
    for (unsigned i = 0; status == HOST_EXIT_OK && i < LISTENER_COUNT; i++) {
        if (!edge_listener((enum edge_listener_id)i)->is_internal)
            status = host_bind_clients(sockets, config, (enum edge_listener_id)i, log);
        if (status == HOST_EXIT_OK && i == LISTENER_HTTP)
            host_bind_paths(sockets, config, admin_path);
    }
    if (status == HOST_EXIT_OK)
        status = host_bind_dns(sockets, config, log);
    if (status == HOST_EXIT_OK)
        status = host_bind_proxy(sockets, config, SETTING_PROXY_LISTEN, log);
    if (status == HOST_EXIT_OK)
        status = host_bind_proxy(sockets, config, SETTING_PROXY_TLS_LISTEN, log);
    if (status == HOST_EXIT_OK)
        host_bind_advertise(sockets, config);
    return status;
}

void host_bind_close(struct host_sockets *sockets)
{
    for (unsigned i = 0; i < sockets->mesh_count; i++) {
        close(sockets->udp[i]);
        close(sockets->tcp[i]);
    }
    for (unsigned i = 0; i < sockets->dns_count; i++) {
        close(sockets->dns_udp[i]);
        close(sockets->dns_tcp[i]);
    }
    for (unsigned i = 0; i < sockets->http_count; i++)
        close(sockets->http[i]);
    for (unsigned i = 0; i < sockets->proxy_count; i++)
        close(sockets->proxy_fd[i]);
    sockets->mesh_count = sockets->http_count = sockets->dns_count = sockets->proxy_count = 0;
}

bool host_bind_keep(const struct host_sockets *sockets)
{
    if (!host_keep_reset())
        return false;
    for (unsigned i = 0; i < sockets->http_count; i++)
        if (!sockets->http_is_unix[i])
            host_keep_store(sockets->http[i]);
    for (unsigned i = 0; i < sockets->proxy_count; i++)
        host_keep_store(sockets->proxy_fd[i]);
    return true;
}
