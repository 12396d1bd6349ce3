/* host_run.c: the life of one peer, from settings to exit status. The order of a start is that of
 * docs/internals/storage.md#opening: lock -> identity -> boot record -> store -> everything else;
 * no packet and no write before the boot record is durable. */
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "checks/host_check.h"
#include "checks/host_otlp.h"
#include "checks/host_scale.h"
#include "checks/host_services.h"
#include "core/host_flow.h"
#include "core/host_room.h"
#include "field.h"
#include "hash.h"
#include "host_absence.h"
#include "host_audit.h"
#include "host_authority.h"
#include "host_members.h"
#include "host_loop.h"
#include "host_certs.h"
#include "host_collector.h"
#include "host_order.h"
#include "host_reload.h"
#include "host_setup.h"
#include "host_shared.h"
#include "host_warnings.h"
#include "net/host_bind.h"
#include "net/host_conn.h"
#include "net/host_dns.h"
#include "net/host_link.h"
#include "net/host_ports.h"
#include "net/host_resolve.h"
#include "net/host_tls.h"
#include "net/host_udp.h"
#include "os/host_cipher.h"
#include "os/host_clock.h"
#include "os/host_entropy.h"
#include "os/host_files.h"
#include "os/host_memory.h"
#include "os/host_notify.h"
#include "os/host_secret.h"
#include "place.h"
#include "proxy/host_proxy.h"
#include "storage/host_keyring.h"

#define TABLES_MAX 2u /* partition tables kept: base and target */

static void host_trace(void *context, enum trace_code code, uint64_t a, uint64_t b, uint64_t c)
{
    struct host *host = context;
    uint64_t numbers[3] = {a, b, c};

    host_log_trace(&host->log, host->wall_ms, code, numbers);
    if (code == TRACE_SERVICE_HEALTH)
        host_services_trace(host, c);
}

/* --- the steps of a start; each returns HOST_EXIT_OK or the status to leave with */

static int host_start_directory(struct host *host)
{
    char path[HOST_PATH_SIZE], detail[HOST_DETAIL_SIZE] = "";
    enum status status;
    int exit;

    host_config_directory(host->config, path);
    if ((exit = host_authority_check(host, path)) != HOST_EXIT_OK)
        return exit;
    status = host_directory_open(&host->directory, path, detail);
    if (status != STATUS_OK)
        return host_log_exit(&host->log, host_setup_exit(status), "%s", detail);
    return host_setup_keys(host, host_keyring_open);
}

/* The memory engine forgets: after its first start, rows may be missing that others counted on. */
static int host_start_storage(struct host *host, bool *is_recovering)
{
    struct host_storage_config config = host_setup_storage(host);
    char detail[HOST_DETAIL_SIZE] = "";
    enum status status = host_storage_open(&host->storage, &config, is_recovering, detail);
    bool was_long_absent;

    if (status != STATUS_OK)
        return host_log_exit(&host->log, host_setup_exit(status), "cannot open the store: %s",
                             detail);
    host_log_opened(host, *is_recovering, detail);
    *is_recovering |= config.is_memory && host->directory.boot.counter > 1;
    /* A peer that has former members at its first start has lost its boot counter. */
    if (*is_recovering || host->directory.boot.counter == 1) {
        status = host_members_load(host);
        if (status != STATUS_OK && status != STATUS_MISSING)
            return host_setup_exit(status);
        host->are_seeds_volatile |= status == STATUS_OK && config.is_memory;
        *is_recovering |= status == STATUS_OK;
    }
    status = host_absence_check(host, &was_long_absent);
    *is_recovering |= was_long_absent;
    return status == STATUS_OK ? HOST_EXIT_OK : host_setup_exit(status);
}

static int host_start_node(struct host *host, const struct host_sockets *sockets)
{
    struct cipher cipher = host_cipher();
    struct node_config config;
    struct node_ports ports = {
        .store = host_storage_ports(host->storage),
        .entropy = host_entropy(),
        .trace = {.emit = host_trace, .context = host},
    };
    enum status status;

    host->tables = place_cache_new(TABLES_MAX);
    if (!host->tables)
        return HOST_EXIT_FAILURE;
    config = host_setup_node(host, sockets);
    status = node_new(&host->node, &config, &ports);
    host->log.node = host->node;
    if (status == STATUS_OK) {
        node_cipher_set(host->node, &cipher);
        return HOST_EXIT_OK;
    }
    return host_log_exit(&host->log, HOST_EXIT_FAILURE, "cannot initialize the peer: %s",
                         status_text(status));
}

/* The sockets are taken over by the three that use them. */
static int host_start_rooms(struct host *host, struct host_sockets *sockets, const char *token)
{
    struct edge_config config = host_setup_edge(host, token);
    bool is_whole;

    config.configure = host_reload;
    config.audit = host_audit;
    config.warnings = host_warnings;
    config.ports = host_ports_conflict;
    config.shared_notify = host->shared_notify = host_shared_map();
    host->edge = edge_new(&config);
    host->udp = host_udp_open(host, sockets->udp, sockets->mesh_count);
    host->links = host_links_open(host, sockets->tcp, sockets->mesh_count, HOST_LINKS_MAX);
    sockets->mesh_count = 0;
    host->http = host_http_open(host, sockets);
    is_whole = host_proxy_open(host, sockets);
    sockets->proxy_count = 0;
    sockets->http_count = 0;
    is_whole &= host_dns_open(host, sockets);
    sockets->dns_count = 0;
    if (!is_whole || !host->edge || !host->udp || !host->links || !host->http)
        return host_log_exit(&host->log, HOST_EXIT_FAILURE, "out of memory");
    host_setup_traces(host);
    return HOST_EXIT_OK;
}

/* --- what a start tells */

static void host_tell_mesh(struct host *host, const struct host_sockets *sockets)
{
    char text[ADDRESS_TEXT_MAX];
    bool is_set = host_config_is_set(host->config, SETTING_MESH_ADVERTISE);

    for (unsigned i = 0; i < sockets->mesh_count; i++)
        host_log(&host->log, LEVEL_INFO, "listening for the mesh at %s, UDP and TCP (mesh.listen)",
                 address_format(&sockets->mesh[i], text));
    for (unsigned i = 0; i < sockets->advertised_count; i++)
        host_log(&host->log, LEVEL_INFO, "advertising %s to other peers (%s)",
                 address_format(&sockets->advertised[i], text),
                 is_set ? "mesh.advertise" : "change it with mesh.advertise");
}

static void host_tell(struct host *host, const struct host_sockets *sockets)
{
    bool is_memory = host_config_number(host->config, SETTING_STORAGE_ENGINE) == 1;
    char text[128], id[2 * NODE_ID_SIZE + 1] = "";

    field_put_hex(host->directory.identity.id.bytes, NODE_ID_SIZE, id);
    host_log(&host->log, LEVEL_INFO, "gossamerd %s, peer %s, id %s", GOSSAMER_VERSION,
             host->log.peer.text, id);
    host_log(&host->log, LEVEL_INFO, "store %s, data directory %s",
             is_memory ? "memory (not persistent)" : "rocksdb", host->directory.path);
    host_tell_mesh(host, sockets);
    for (unsigned i = 0; i < sockets->http_count; i++)
        host_log(&host->log, LEVEL_INFO, "listening for clients at %s (%s.listen)",
                 host_bind_url(sockets, i, host->config, text),
                 edge_listener(sockets->http_listener[i])->name);
    for (unsigned i = 0; i < sockets->dns_count; i++)
        host_log(&host->log, LEVEL_INFO,
                 "serving DNS at %s for .%s, UDP and TCP (dns.listen, dns.domain)",
                 address_format(&sockets->dns[i], text),
                 host_config_text(host->config, SETTING_DNS_DOMAIN));
    for (unsigned i = 0; i < sockets->proxy_count; i++)
        host_log(&host->log, LEVEL_INFO,
                 "proxy listening for clients of services at %s://%s (proxy.%slisten)",
                 sockets->proxy_is_tls[i] ? "https" : "http",
                 address_format(&sockets->proxy[i], text), sockets->proxy_is_tls[i] ? "tls_" : "");
    if (host_config_number(host->config, SETTING_HTTP_UI) != 0)
        host_log(&host->log, LEVEL_INFO, "serving the web UI at /ui/ on http.listen (http.ui)");
    if (host->seeds[0] != 0)
        host_log(&host->log, LEVEL_INFO, "joining through %s (mesh.seeds)", host->seeds);
}

/* --- life */

static bool host_can_serve(struct host *host)
{
    return node_is_ready(host->node) && !tokens_are_stale(node_tokens(host->node)) &&
           (!host->has_inherited ||
            (node_knows_services(host->node) && !node_is_isolated(host->node) &&
             node_wall_status(host->node, host->now, host->wall_ms) == STATUS_OK));
}

/* Whoever starts what needs us waits for this. A peer that finds no others tells it all the same:
 * they may be started after it. */
static void host_on_turn(struct ev_loop *loop, ev_prepare *watcher, int events)
{
    struct host *host = watcher->data;
    bool is_early;

    (void)events;
    if (host->ready_at != 0 &&
        (host_can_serve(host) || instant_is_due(host->ready_at, host->now))) {
        host_notify("READY=1");
        host->ready_at = 0;
    }
    /* Until the tokens are read and up to date, the peer could accept a revoked one. Clients
     * that have waited through a restart wait a little longer, rather than get an error. */
    is_early =
        (host->has_inherited && host->ready_at != 0) || tokens_are_stale(node_tokens(host->node));
    host_http_hold(host->http, is_early || !node_is_booted(host->node));
    host_proxy_hold(host->proxy, is_early);
    if (is_early || host->ready_at != 0 || !node_is_joined(host->node))
        return;
    host_reload_warn_ignored(host);
    ev_prepare_stop(loop, watcher);
}

static void host_ready_start(struct host *host)
{
    host->ready_at = instant_add(host->now, HOST_READY_US);
    ev_prepare_init(&host->ready, host_on_turn);
    host->ready.data = host;
    ev_prepare_start(host->loop, &host->ready);
}

static int host_start_services(struct host *host)
{
    host->checks = host_checks_open(&(struct host_check_config){.loop = host->loop,
                                                                .catalog = node_catalog(host->node),
                                                                .config = host->config,
                                                                .ports = host->ports,
                                                                .done = host_step_callback,
                                                                .context = host});
    host->services = host_services_open(host);
    host->order = host_order_open(host);
    host->collector = host_collector_open(host);
    host->scale = host_scale_open(host);
    host->otlp = host_otlp_open(host);
    return host->checks && host->services && host->collector ? HOST_EXIT_OK : HOST_EXIT_FAILURE;
}

static int host_start(struct host *host, struct host_sockets *sockets, char *token)
{
    bool is_recovering = false;
    struct label machine;
    int exit = host_setup_token(host->config, token, &host->log);

    if (exit == HOST_EXIT_OK)
        exit = host_bind_check(host->config, token[0] != 0, &host->log);
    if (exit == HOST_EXIT_OK)
        exit = host_authority_open(host);
    if (exit == HOST_EXIT_OK)
        exit = host_setup_tls(host);
    if (exit == HOST_EXIT_OK)
        exit = host_setup_log(host->config, &host->log);
    if (exit == HOST_EXIT_OK)
        exit = host_start_directory(host);
    if (exit == HOST_EXIT_OK && !host_loop_open(host))
        exit = HOST_EXIT_FAILURE;
    if (exit == HOST_EXIT_OK)
        exit = host_bind(sockets, host->config, &host->log);
    if (exit == HOST_EXIT_OK) {
        host->keeps_sockets =
            !host_config_number(host->config, SETTING_HTTP_SHARES_PORT) && host_bind_keep(sockets);
        host->has_inherited = sockets->has_inherited;
        exit = host_start_storage(host, &is_recovering);
    }
    if (exit != HOST_EXIT_OK)
        return exit;
    host_setup_names(host, &host->log.peer, &machine);
    host_tell(host, sockets);
    exit = host_start_node(host, sockets);
    if (exit == HOST_EXIT_OK && !(host->ports = host_ports_open(host, sockets)))
        exit = HOST_EXIT_FAILURE;
    if (exit == HOST_EXIT_OK)
        exit = host_certs_open(host, sockets);
    if (exit == HOST_EXIT_OK)
        exit = host_start_rooms(host, sockets, token);
    if (exit == HOST_EXIT_OK)
        exit = host_start_services(host);
    if (exit != HOST_EXIT_OK)
        return exit;
    host_refresh(host);
    host_opened(host, is_recovering);
    return HOST_EXIT_OK;
}

static void host_end(struct host *host)
{
    host_dns_close(host->dns);
    host_proxy_close(host->proxy);
    host_http_close(host->http);
    host_tls_close(host->tls);
    host_tls_close(host->certs);
    host_resolve_cancel(host->resolve);
    host_checks_close(host->checks);
    host_ports_close(host->ports);
    host_scale_close(host->scale);
    host_otlp_close(host->otlp);
    host_flow_close(host);
    host_certs_close(host);
    host_authority_close(host);
    host_services_close(host->services);
    host_order_close(host->order);
    host_collector_close(host->collector);
    host_udp_close(host->udp);
    host_links_close(host->links);
    if (host->loop)
        effects_reset(&host->effects); /* pins go back before the store does */
    host_storage_stop_work(host->storage);
    edge_delete(host->edge);
    host->log.node = NULL;
    node_delete(host->node);
    host_storage_close(host->storage);
    if (host->tables)
        place_cache_delete(host->tables);
    host_loop_close(host);
    if (host->directory.path[0] != 0)
        host_directory_close(&host->directory);
    seal_keyring_wipe(&host->keyring);
    free(host->seeds);
}

int host_run(struct host_config *config)
{
    struct host *host;
    struct host_sockets sockets = {0};
    char token[HOST_TOKEN_SIZE] = "";
    int exit;

    host_memory_start();
    host_files_raise();
    host = calloc(1, sizeof *host);
    if (!host)
        return HOST_EXIT_FAILURE;
    /* A core file would hold the cluster key; nobody else may look into the process either. */
    prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    umask(077);
    host->config = config;
    host->directory.lock = -1;
    host->seeds = host_setup_seeds(config);
    host->wall_ms = host_clock_wall_ms();
    host_log_init(&host->log, stderr,
                  (enum trace_level)host_config_number(config, SETTING_LOG_LEVEL),
                  (enum host_log_format)host_config_number(config, SETTING_LOG_FORMAT));
    exit = !host->seeds ? HOST_EXIT_FAILURE : host_start(host, &sockets, token);
    if (exit == HOST_EXIT_OK) {
        host_signals_start(host);
        host_ready_start(host);
        host_absence_start(host);
        host_loop_run(host);
        host_absence_note(host);
        host_signals_stop(host);
        exit = host->exit;
        host_log(&host->log, LEVEL_INFO, "stopped");
    }
    host_bind_close(&sockets);
    host_end(host);
    host_wipe(token, sizeof token);
    free(host);
    return exit;
}
