/* host_proxy.c: the proxy's listeners, and who has been waited for long enough. What to do with a
 * request is decided by proxy.h. */
#include "host_proxy.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "net/host_socket.h"
#include "os/host_files.h"
#include "os/host_network.h"
#include "os/host_sys.h"
#include "core/host_watch.h"
#include "os/host_secret.h"

#define ACCEPTS_MAX 16u            /* per turn and listener */
#define LAST_TURNS 64u             /* of them when a listener closes */
#define MISSES_MAX 32u             /* that wait still, and are looked at */
#define LOOK_S .25                 /* between two looks at who waits */
#define LEAVING_US INSTANT_MS(500) /* a client that is silent so long while we stop is let go */

/* --- waiting */

void host_proxy_wait(struct host_proxy *proxy, struct host_proxy_timed *timed,
                     enum host_proxy_wait wait)
{
    list_remove(&timed->in_waits);
    timed->wait = wait;
    timed->since = proxy->host->now;
    if (wait != PROXY_WAITS)
        list_push_back(&proxy->waits[wait], &timed->in_waits);
}

void host_proxy_watch(struct host_proxy *proxy, ev_io *io, int events)
{
    host_watch(proxy->host->loop, io, events);
}

static void proxy_late(struct host_proxy_timed *timed)
{
    struct host_proxy_server *server;

    if (timed->wait < PROXY_WAIT_CONNECT) {
        host_proxy_client_late(list_entry(timed, struct host_proxy_client, timed));
        return;
    }
    server = list_entry(timed, struct host_proxy_server, timed);
    if (timed->wait == PROXY_WAIT_USE) {
        host_proxy_server_free(server, PROXY_LEFT);
    } else {
        struct host_proxy_client *client = server->client;

        host_proxy_server_lost(server, "does not accept connections");
        host_proxy_client_turn(client);
    }
}

/* Those that wait have their turn. Some may wait for another service than that which has room. */
static void proxy_on_next(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_proxy *proxy = watcher->data;
    unsigned misses = 0;

    (void)loop;
    (void)events;
    host_proxy_cache_next(proxy);
    list_each_safe (struct host_proxy_client, client, &proxy->waits[PROXY_WAIT_TURN],
                    timed.in_waits) {
        SCRATCH struct proxy_head head;

        if (misses == MISSES_MAX)
            return;
        if (host_proxy_client_head(client, &head))
            host_proxy_ask(client, &head);
        misses += client->queue != NULL;
        if (!client->queue)
            host_proxy_client_turn(client);
    }
}

void host_proxy_free_place(struct host_proxy *proxy)
{
    if (!list_is_empty(&proxy->waits[PROXY_WAIT_TURN]))
        ev_feed_event(proxy->host->loop, &proxy->next, EV_CUSTOM);
}

/* Passes rate counts and cache invalidations to the node. The last event is not full, and may be
 * empty: it makes the node send the invalidations that other peers have not acknowledged. */
static void proxy_tell_spent(struct host_proxy *proxy)
{
    struct spent rows[PROXY_SPENT_MAX];
    struct event event;

    do {
        event = (struct event){.kind = EVENT_SPENT,
                               .spent = {rows, proxy_rate_tell(proxy->table, rows)}};
        for (unsigned i = 0; i < event.spent.count; i++)
            proxy->has_invalidated |= rows[i].rate == 0;
        if (event.spent.count > 0 || proxy->has_invalidated)
            host_step(proxy->host, &event);
    } while (event.spent.count == PROXY_SPENT_MAX);
}

void host_proxy_spent(struct host *host, const struct spent *row)
{
    if (host->proxy)
        proxy_rate_hear(host->proxy->table, row, host->now);
}

/* Requests that wait for an instance which may stand still. */
static void proxy_doubt(struct host_proxy *proxy, enum host_proxy_wait wait)
{
    uint64_t after = INSTANT_MS(host_config_number(proxy->host->config, SETTING_PROXY_DOUBT_AFTER));

    list_each_safe (struct host_proxy_client, client, &proxy->waits[wait], timed.in_waits) {
        if (after == 0 ||
            !instant_is_due(instant_add(client->timed.since, after), proxy->host->now))
            return;
        if (client->server && !client->is_answered)
            host_proxy_server_doubt(client->server);
    }
}

/* A dead machine closes no connections, so its exchanges would wait for their timeout. */
static void proxy_check_machines(struct host_proxy *proxy, enum host_proxy_wait wait)
{
    list_each_safe (struct host_proxy_client, client, &proxy->waits[wait], timed.in_waits)
        if (client->server)
            host_proxy_server_check(client->server);
}

/* A burst of requests queues up TLS handshakes at an instance. So the default timeout restarts
 * whenever the instance completes one, until `proxy.timeout` has passed. */
static uint64_t proxy_connect_timeout(const struct host_proxy *proxy,
                                      const struct host_proxy_server *server)
{
    uint64_t timeout = proxy->patience[PROXY_WAIT_CONNECT];
    uint64_t most = proxy->patience[PROXY_WAIT_MOVE];

    if (server->client && server->client->options.connect_timeout_ms > 0)
        return INSTANT_MS(server->client->options.connect_timeout_ms);
    if (server->target->shaken <= server->timed.since || most <= timeout)
        return timeout;
    return instant_min(timeout + server->target->shaken - server->timed.since, most);
}

/* How long a connection may wait, in microseconds. */
static uint64_t proxy_timeout(const struct host_proxy *proxy, struct host_proxy_timed *timed)
{
    if (timed->wait == PROXY_WAIT_ROUTE)
        return INSTANT_MS(list_entry(timed, struct host_proxy_client, timed)->options.timeout_ms);
    if (timed->wait == PROXY_WAIT_CONNECT)
        return proxy_connect_timeout(proxy, list_entry(timed, struct host_proxy_server, timed));
    return proxy->patience[timed->wait];
}

/* Handles the timeouts of one list. Where routes set timeouts, it is not sorted by deadline. */
static void proxy_expire(struct host_proxy *proxy, enum host_proxy_wait wait)
{
    struct list due;

    list_init(&due);
    list_each_safe (struct host_proxy_timed, timed, &proxy->waits[wait], in_waits) {
        if (instant_is_due(instant_add(timed->since, proxy_timeout(proxy, timed)),
                           proxy->host->now)) {
            list_remove(&timed->in_waits);
            list_push_back(&due, &timed->in_waits);
        } else if (wait != PROXY_WAIT_ROUTE && wait != PROXY_WAIT_CONNECT) {
            break;
        }
    }
    while (!list_is_empty(&due))
        proxy_late(list_entry(due.next, struct host_proxy_timed, in_waits));
}

static void proxy_on_look(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_proxy *proxy = watcher->data;

    (void)events;
    for (unsigned i = 0; i < PROXY_WAITS; i++)
        proxy_expire(proxy, (enum host_proxy_wait)i);
    proxy_check_machines(proxy, PROXY_WAIT_MOVE);
    proxy_check_machines(proxy, PROXY_WAIT_ROUTE);
    proxy_check_machines(proxy, PROXY_WAIT_TUNNEL);
    proxy_doubt(proxy, PROXY_WAIT_MOVE);
    proxy_doubt(proxy, PROXY_WAIT_ROUTE);
    host_proxy_log_flush(proxy);
    host_proxy_cache_look(proxy);
    proxy_tell_spent(proxy);
    proxy_panic(proxy->table,
                (unsigned)host_config_number(proxy->host->config, SETTING_PROXY_PANIC));
    host_proxy_free_place(proxy); /* perhaps there is a new instance */
    for (unsigned i = 0; i < proxy->listener_count; i++)
        ev_io_start(loop, &proxy->listeners[i].io);
    for (unsigned i = 0; i < HOST_STREAMS_MAX; i++)
        if (proxy->streams[i].port > 0 && proxy->streams[i].io.fd >= 0)
            ev_io_start(loop, &proxy->streams[i].io);
    if (proxy->count == 0 && proxy->server_count == 0 && !proxy->has_invalidated)
        ev_timer_stop(loop, watcher);
}

/* --- clients */

/* The client that has been silent for longest gives way. */
static bool proxy_make_place(struct host_proxy *proxy)
{
    uint32_t count = proxy->count;

    while (proxy->count == count && !list_is_empty(&proxy->waits[PROXY_WAIT_NEXT]))
        host_proxy_client_free(list_entry(proxy->waits[PROXY_WAIT_NEXT].next,
                                          struct host_proxy_client, timed.in_waits));
    return proxy->count < count || host_h2_yield(proxy->h2);
}

/* Serves a new connection, unless its address is over http.max_per_ip. A trusted proxy carries many
 * clients, and has no limit. */
static void proxy_admit(struct host_proxy_client *client,
                        const struct host_proxy_listener *listener)
{
    struct host_proxy *proxy = client->proxy;
    uint64_t max = host_config_number(proxy->host->config, SETTING_HTTP_MAX_PER_IP);

    if (max > 0 && !host_proxy_trusts(client) &&
        host_origin_is_full(&proxy->origins, &client->from, max)) {
        metric_add(&proxy->host->metrics, METRIC_PROXY_LIMITED, 1);
        host_proxy_client_free(client);
        return;
    }
    host_origin_add(&proxy->origins, &client->origin, &client->from);
    host_proxy_stream_accept(client, listener);
}

static void proxy_on_accept(struct ev_loop *loop, ev_io *watcher, int events)
{
    const struct host_proxy_listener *listener = (struct host_proxy_listener *)(void *)watcher;
    struct host_proxy *proxy = watcher->data;

    (void)events;
    if (!ev_is_active(&proxy->look))
        ev_timer_again(loop, &proxy->look);
    for (unsigned i = 0; i < ACCEPTS_MAX; i++) {
        struct host_proxy_client *client;
        struct sockaddr_storage storage;
        struct address from;
        int fd = -1;

        if (proxy->count >= proxy->count_max && !proxy_make_place(proxy)) {
            ev_io_stop(loop, watcher); /* they wait in the kernel until the next look */
            return;
        }
        fd = host_sys_accept(&proxy->host->metrics, watcher->fd, &storage);
        if (fd < 0 && host_files_are_out(errno))
            ev_io_stop(loop, watcher);
        if (fd < 0)
            return;
        from = host_socket_from(&storage);
        if (fd >= proxy->files_max)
            close(fd);
        else if ((client = host_proxy_client_new(proxy, fd, &from, listener->is_tls)))
            proxy_admit(client, listener);
    }
}

void host_proxy_listen(struct host_proxy *proxy, struct host_proxy_listener *listener, int fd)
{
    ev_io_init(&listener->io, proxy_on_accept, fd, EV_READ);
    listener->io.data = proxy;
    if (fd >= 0)
        ev_io_start(proxy->host->loop, &listener->io);
}

void host_proxy_hold(struct host_proxy *proxy, bool is_held)
{
    if (!proxy || proxy->is_held == is_held)
        return;
    proxy->is_held = is_held;
    for (unsigned i = 0; i < proxy->listener_count; i++)
        (is_held ? ev_io_stop : ev_io_start)(proxy->host->loop, &proxy->listeners[i].io);
}

/* --- who is who */

bool host_proxy_trusts(const struct host_proxy_client *client)
{
    const struct host_value *networks = &client->proxy->host->config->values[SETTING_PROXY_TRUSTED];
    struct host_network network;

    for (unsigned i = 0; i < networks->count; i++)
        if (host_network_parse(networks->items[i], &network) &&
            host_network_has(&network, &client->from))
            return true;
    return false;
}

bool host_proxy_is_self(const struct host_proxy *proxy, const struct address *to)
{
    const struct catalog_peer *self =
        catalog_peer(node_catalog(proxy->host->node), id_prefix(node_self(proxy->host->node)));

    if (!address_is_loopback(to) && !(self && memcmp(self->address.ip, to->ip, sizeof to->ip) == 0))
        return false;
    for (unsigned i = 0; i < proxy->port_count; i++)
        if (proxy->ports[i] == to->port)
            return true;
    return host_proxy_streams_has(proxy, to->port);
}

static void proxy_add_port(struct host_proxy *proxy, uint16_t port)
{
    if (port != 0 && proxy->port_count < sizeof proxy->ports / sizeof proxy->ports[0])
        proxy->ports[proxy->port_count++] = port;
}

/* --- life */

static void proxy_set_patience(struct host_proxy *proxy)
{
    const struct host_config *config = proxy->host->config;

    proxy->patience[PROXY_WAIT_NEXT] =
        INSTANT_MS(host_config_number(config, SETTING_HTTP_IDLE_TIMEOUT));
    proxy->patience[PROXY_WAIT_HEAD] =
        INSTANT_MS(host_config_number(config, SETTING_HTTP_HEADER_TIMEOUT));
    proxy->patience[PROXY_WAIT_MOVE] =
        INSTANT_MS(host_config_number(config, SETTING_PROXY_TIMEOUT));
    proxy->patience[PROXY_WAIT_TUNNEL] = INSTANT_NEVER;
    proxy->patience[PROXY_WAIT_TURN] = INSTANT_S(10);
    proxy->patience[PROXY_WAIT_LOGIN] = INSTANT_S(10);
    proxy->patience[PROXY_WAIT_COPY] = INSTANT_S(5);
    proxy->patience[PROXY_WAIT_LINGER] = INSTANT_S(1);
    proxy->patience[PROXY_WAIT_CONNECT] = INSTANT_S(2);
    proxy->patience[PROXY_WAIT_USE] =
        INSTANT_MS(host_config_number(config, SETTING_PROXY_IDLE_TIMEOUT));
}

/* The port for redirects to HTTPS: 443, unless all TLS listeners use other ports. */
static uint16_t proxy_tls_port(const struct host_sockets *sockets)
{
    uint16_t port = 0;

    for (unsigned i = 0; i < sockets->proxy_count; i++)
        if (sockets->proxy_is_tls[i] && (port == 0 || sockets->proxy[i].port == 443))
            port = sockets->proxy[i].port;
    return port > 0 ? port : 443;
}

bool host_proxy_open(struct host *host, const struct host_sockets *sockets)
{
    uint8_t seed[HASH_SEED_SIZE];
    struct host_proxy *proxy;
    struct host_h2_home home = {NULL, host_proxy_client_serve, host_proxy_client_left};

    if (sockets->proxy_count == 0)
        return true;
    proxy = host->proxy = calloc(1, sizeof *proxy);
    if (!proxy)
        return false;
    home.context = proxy;
    proxy->h2 = host_h2_new(host, &home);
    if (proxy->h2)
        host_h2_count_in(proxy->h2, &proxy->origins);
    proxy->host = host;
    host_random(seed, sizeof seed);
    proxy->table = proxy_new(node_catalog(host->node), seed);
    list_init(&proxy->woken);
    proxy->site = (struct proxy_target){.id = slice_text(SITE_SERVICE), .is_live = true};
    list_init(&proxy->site.idle);
    proxy->s3 = (struct proxy_target){.id = slice_text(S3_SERVICE), .is_live = true};
    list_init(&proxy->s3.idle);
    proxy->count_max = (uint32_t)host_config_number(host->config, SETTING_HTTP_MAX_CONNECTIONS);
    proxy->files_max = host_files_for_clients();
    for (unsigned i = 0; i < PROXY_WAITS; i++)
        list_init(&proxy->waits[i]);
    list_init(&proxy->names);
    proxy_set_patience(proxy);
    if (proxy->table) {
        proxy_panic(proxy->table, (unsigned)host_config_number(host->config, SETTING_PROXY_PANIC));
        proxy_https_port(proxy->table, proxy_tls_port(sockets));
    }
    ev_timer_init(&proxy->look, proxy_on_look, LOOK_S, LOOK_S);
    ev_timer_init(&proxy->next, proxy_on_next, 0., 0.);
    proxy->look.data = proxy->next.data = proxy;
    for (unsigned i = 0; i < sockets->http_count; i++)
        proxy_add_port(proxy, sockets->http_at[i].address.port);
    for (unsigned i = 0; i < sockets->proxy_count; i++) {
        struct host_proxy_listener *listener = &proxy->listeners[proxy->listener_count++];

        proxy_add_port(proxy, sockets->proxy[i].port);
        listener->is_tls = sockets->proxy_is_tls[i];
        host_proxy_listen(proxy, listener, sockets->proxy_fd[i]);
    }
    host_proxy_streams_open(proxy, sockets);
    proxy->certs = host->certs;
    return proxy->table && proxy->h2 && host_proxy_log_open(proxy);
}

struct edge_traffic host_proxy_traffic(void *context, uint64_t name)
{
    const struct host *host = context;
    const struct proxy_target *target =
        host->proxy ? proxy_target_at(host->proxy->table, name) : NULL;

    return target ? (struct edge_traffic){target->open, proxy_pace(target, host->now)}
                  : (struct edge_traffic){0};
}

bool host_proxy_tally(void *context, unsigned index, struct edge_tally *tally)
{
    const struct host *host = context;
    const struct proxy_tally *found = host->proxy ? proxy_tally(host->proxy->table, index) : NULL;

    if (!found)
        return false;
    *tally = (struct edge_tally){slice_text(found->service), found->answered, found->failed,
                                 found->us, found->waiting};
    return true;
}

static bool proxy_is_upgraded(const struct host_proxy_client *client)
{
    return client->is_tunnel && client->port == 0;
}

bool host_proxy_has_request(struct host_proxy *proxy, instant began_by)
{
    for (unsigned wait = PROXY_WAIT_MOVE; proxy && wait < PROXY_WAIT_LINGER; wait++)
        list_each (struct host_proxy_client, client, &proxy->waits[wait], timed.in_waits)
            if (client->is_asking && client->began <= began_by && !proxy_is_upgraded(client))
                return true;
    return false;
}

bool host_proxy_leave(struct host_proxy *proxy)
{
    if (!proxy)
        return true;
    while (proxy->listener_count > 0) { /* who waits to be accepted is: a close would reset them */
        ev_io *listener = &proxy->listeners[--proxy->listener_count].io;
        struct pollfd waiting = {.fd = listener->fd, .events = POLLIN};

        if (!proxy->host->keeps_sockets)
            host_socket_deafen(listener->fd);
        for (unsigned i = 0;
             !proxy->host->keeps_sockets && i < LAST_TURNS && poll(&waiting, 1, 0) == 1; i++)
            proxy_on_accept(proxy->host->loop, listener, EV_READ);
        ev_io_stop(proxy->host->loop, listener);
        close(listener->fd);
    }
    host_proxy_streams_close(proxy);
    if (proxy->h2)
        host_h2_leave(proxy->h2);
    proxy->is_leaving = true;
    if (proxy->host->is_stopping && !proxy->host->is_ending)
        proxy_tell_spent(proxy);
    proxy->patience[PROXY_WAIT_NEXT] = LEAVING_US;
    list_each_safe (struct host_proxy_client, client, &proxy->waits[PROXY_WAIT_TUNNEL],
                    timed.in_waits)
        if (proxy_is_upgraded(client))
            host_proxy_client_free(client);
    return proxy->count == 0;
}

void host_proxy_close(struct host_proxy *proxy)
{
    if (!proxy)
        return;
    (void)host_proxy_leave(proxy);
    host_h2_delete(proxy->h2);
    for (unsigned i = 0; i < PROXY_WAITS; i++)
        while (!list_is_empty(&proxy->waits[i])) {
            struct host_proxy_timed *timed =
                list_entry(proxy->waits[i].next, struct host_proxy_timed, in_waits);

            if (timed->wait < PROXY_WAIT_CONNECT)
                host_proxy_client_free(list_entry(timed, struct host_proxy_client, timed));
            else
                host_proxy_server_free(list_entry(timed, struct host_proxy_server, timed),
                                       PROXY_LEFT);
        }
    ev_timer_stop(proxy->host->loop, &proxy->look);
    ev_timer_stop(proxy->host->loop, &proxy->next); /* forgets that it was fed */
    host_proxy_login_close(proxy);
    host_proxy_log_close(proxy);
    host_proxy_names_close(proxy);
    host_tls_client_delete(proxy->backends.tls);
    host_proxy_rooms_close(&proxy->rooms);
    proxy_delete(proxy->table);
    free(proxy);
}
