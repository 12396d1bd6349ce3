/* host_proxy_server.c: connections to instances. One that has answered waits for the next request;
 * the one used last is taken first, so that those too many grow old and are closed before the
 * instance closes them. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "host_proxy.h"
#include "net/host_conn.h"
#include "net/host_ports.h"
#include "net/host_reach.h"
#include "net/host_socket.h"
#include "net/host_tls.h"

/* An instance on a dead machine must also have been silent for this long, because its peer can fail
 * alone. */
#define LOST_SILENCE_US INSTANT_S(1)

/* --- life */

static void server_on_event(struct ev_loop *loop, ev_io *watcher, int events);

void host_proxy_server_free(struct host_proxy_server *server, enum proxy_outcome outcome)
{
    struct host_proxy *proxy = server->proxy;

    if (server->client) {
        if (!server->client->is_answered) /* part of a response header: the next must not join it */
            host_proxy_room_drop(&proxy->rooms, &server->client->down.unread);
        server->client->server = NULL;
        proxy_ended(server->target, outcome, proxy->host->now);
        host_proxy_free_place(proxy);
    }
    if (server->owner && server->owner->pinned == server)
        server->owner->pinned = NULL;
    server->target->connections--;
    metric_set(&proxy->host->metrics, METRIC_PROXY_INSTANCES, --proxy->server_count);
    list_remove(&server->in_idle);
    host_proxy_wait(proxy, &server->timed, PROXY_WAITS);
    ev_io_stop(proxy->host->loop, &server->io);
    host_backend_close(server);
    if (server->end.fd >= 0)
        close(server->end.fd);
    free(server);
}

/* Returns why the connection must not be used for the service of its instance, or NULL. */
static const char *server_refusal(struct host_proxy_server *server)
{
    struct host *host = server->proxy->host;
    const struct catalog_instance *instance =
        catalog_find(node_catalog(host->node), server->target->home, server->target->id);

    server->ports_version = host_ports_version(host->ports);
    return instance ? host_ports_refusal(host->ports, instance->service.name, &server->to)
                    : "has been removed";
}

/* Begins to connect; what fails at once is told when the loop comes to it. False: `why`. */
static bool server_connect(struct host_proxy_server *server, const struct address *to,
                           const char **why)
{
    struct host_proxy *proxy = server->proxy;
    struct sockaddr_storage name;
    int family = to->family == 6 ? AF_INET6 : AF_INET, on = 1, fd;
    socklen_t size = to->family == 0 ? 0 : host_socket_to(to, family, &name);

    *why = "has an address that cannot be resolved";
    if (size == 0)
        return false;
    *why = "is not on a machine of this cluster or in services.check_networks";
    if (!host_may_reach(proxy->host->config, node_catalog(proxy->host->node), to))
        return false;
    *why = "is this peer itself";
    if (host_proxy_is_self(proxy, to))
        return false;
    server->to = *to;
    if ((*why = server_refusal(server)))
        return false;
    *why = "cannot be reached: this peer is out of file descriptors";
    fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || fd >= proxy->files_max) {
        if (fd >= 0)
            close(fd);
        return false;
    }
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (connect(fd, (struct sockaddr *)&name, size) != 0 && errno != EINPROGRESS)
        server->error = errno;
    server->end.fd = fd;
    ev_io_set(&server->io, fd, EV_WRITE);
    ev_io_start(proxy->host->loop, &server->io);
    return true;
}

/* Connects to the listener `site` or `s3` through a socketpair. The proxy may occupy at most half
 * of the connections of the front end. */
static bool server_bridge(struct host_proxy_server *server, const char **why)
{
    struct host_proxy *proxy = server->proxy;

    *why = "cannot be reached: this peer has too many connections";
    if (proxy->site.connections + proxy->s3.connections > (proxy->count_max + 1) / 2)
        return false;
    server->end.fd = host_http_connect(proxy->host->http,
                                       server->target == &proxy->s3 ? LISTENER_S3 : LISTENER_SITE);
    if (server->end.fd < 0)
        return false;
    ev_io_set(&server->io, server->end.fd, EV_WRITE);
    ev_io_start(proxy->host->loop, &server->io);
    return true;
}

/* A connection that is being made; NULL: `why`. */
static struct host_proxy_server *server_new(const struct host_proxy_client *client,
                                            struct proxy_target *target,
                                            const struct host_backend_options *options,
                                            const char **why)
{
    struct host_proxy *proxy = client->proxy;
    struct host_proxy_server *server = calloc(1, sizeof *server);
    struct address to = target->address;
    enum status status = STATUS_OK;

    *why = "cannot be reached: this peer is out of memory";
    if (!server)
        return NULL;
    server->proxy = proxy;
    server->end = (struct host_proxy_end){&proxy->host->metrics, -1, NULL};
    server->target = target;
    server->is_connecting = true;
    target->connections++;
    metric_set(&proxy->host->metrics, METRIC_PROXY_INSTANCES, ++proxy->server_count);
    list_init(&server->in_idle);
    list_init(&server->timed.in_waits);
    server->timed.wait = PROXY_WAITS;
    ev_io_init(&server->io, server_on_event, -1, EV_WRITE);
    ev_set_priority(&server->io, HOST_PRIORITY_REST);
    server->io.data = server;
    host_proxy_wait(proxy, &server->timed, PROXY_WAIT_CONNECT);
    if (!host_backend_open(server, client, options, why))
        status = STATUS_BAD;
    else if (to.family == 0 && target->host.size > 0)
        status = host_proxy_name_find(proxy, target->host, server, &to);
    to.port = target->address.port;
    if (status == STATUS_INCOMPLETE ||
        (status == STATUS_OK &&
         (target == client->inner ? server_bridge(server, why) : server_connect(server, &to, why))))
        return server;
    host_proxy_server_free(server, PROXY_LEFT);
    return NULL;
}

void host_proxy_server_named(struct host_proxy_server *server, const struct address *address)
{
    struct host_proxy_client *client = server->client;
    struct address to = *address;
    const char *why;

    to.port = server->target->address.port;
    if (!server_connect(server, &to, &why))
        host_proxy_server_lost(server, why);
    host_proxy_client_turn(client);
}

/* Takes the newest idle connection with these options. A request that must not be sent twice gets
 * none that was closed meanwhile. */
static struct host_proxy_server *server_idle(struct proxy_target *target,
                                             const struct host_backend_options *options,
                                             bool is_careful)
{
    list_each_safe (struct host_proxy_server, server, &target->idle, in_idle) {
        if (!host_backend_matches(&server->backend, options))
            continue;
        if ((server->to.family == 0 ||
             server->ports_version == host_ports_version(server->proxy->host->ports) ||
             !server_refusal(server)) &&
            (!is_careful || host_backend_is_quiet(server))) {
            list_remove(&server->in_idle);
            host_proxy_wait(server->proxy, &server->timed, PROXY_WAITS);
            return server;
        }
        host_proxy_server_free(server, PROXY_LEFT);
    }
    return NULL;
}

/* An idle connection that this client may use, its private one if possible; NULL: there is none. */
static struct host_proxy_server *server_reuse(struct host_proxy_client *client,
                                              struct proxy_target *target,
                                              const struct host_backend_options *options)
{
    if (client->pinned && client->pinned->target == target &&
        host_backend_matches(&client->pinned->backend, options)) {
        list_push_front(&target->idle, &client->pinned->in_idle); /* taken again at once */
        client->pinned = NULL;
    }
    return server_idle(target, options, !client->is_idempotent);
}

/* An idle or a new connection of the kind that the route requires; NULL: `why`. */
static struct host_proxy_server *server_take(struct host_proxy_client *client,
                                             const struct proxy_head *head,
                                             const struct proxy_way *way, const char **why)
{
    SCRATCH struct host_backend_options options;
    struct host_proxy_server *server;

    host_backend_choose(client, head, way, &options);
    server = client->port ? NULL : server_reuse(client, way->target, &options);
    return server ? server : server_new(client, way->target, &options, why);
}

/* Keeps a connection for the next request: in the pool, or for its owner until that disconnects. */
static void server_keep(struct host_proxy_server *server)
{
    struct host_proxy_client *owner = server->owner;

    if (owner && owner->pinned)
        host_proxy_server_free(owner->pinned, PROXY_LEFT);
    if (owner)
        owner->pinned = server;
    else
        list_push_front(&server->target->idle, &server->in_idle);
    host_proxy_wait(server->proxy, &server->timed, owner ? PROXY_WAITS : PROXY_WAIT_USE);
    host_proxy_watch(server->proxy, &server->io, EV_READ);
}

/* --- requests */

/* Responds when no instance can get the request. Visitors learn nothing about the service. */
static void ask_refuse(struct host_proxy_client *client, enum proxy_verdict verdict,
                       const struct proxy_head *head, const struct proxy_way *way)
{
    const struct node *node = client->proxy->host->node;
    char text[768];

    if (verdict == PROXY_NO_ROUTE && !(node_is_ready(node) && node_knows_services(node))) {
        /* Browsers keep a 404, and crawlers count it. */
        host_proxy_client_tell(client, 503, "the server has just started; try again shortly");
    } else if (verdict == PROXY_NO_ROUTE) {
        snprintf(text, sizeof text, "no route matches %.*s",
                 (int)(head->host.size < 256 ? head->host.size : 256),
                 (const char *)head->host.data);
        host_proxy_client_tell(client, 404, text);
    } else if (client->tries > 0) {
        snprintf(text, sizeof text, "%.*s: an instance %s", (int)way->service.size,
                 (const char *)way->service.data, client->why);
        host_proxy_client_tell(client, 502, text);
    } else if (!node_knows_services(node)) {
        host_proxy_client_tell(client, 503, "the server has just started; try again shortly");
    } else {
        snprintf(text, sizeof text,
                 "%.*s has no healthy instance that matches the route and is not draining; see "
                 "`gossamer services`",
                 (int)way->service.size, (const char *)way->service.data);
        host_proxy_failure_log(client->proxy, text);
        host_proxy_client_tell(client, 503, "the service is temporarily unavailable");
    }
}

static void ask_remember(struct host_proxy_client *client, const struct proxy_target *target,
                         const char *why)
{
    client->last[1] = client->last[0];
    client->last[0] = target;
    client->why = why;
    client->tries++;
}

void host_proxy_queue(struct host_proxy_client *client, struct proxy_tally *queue)
{
    if (client->queue)
        client->queue->waiting--;
    client->queue = queue;
    if (queue)
        queue->waiting++;
}

void host_proxy_ask(struct host_proxy_client *client, struct proxy_head *head)
{
    struct host_proxy *proxy = client->proxy;
    struct host *host = proxy->host;
    struct proxy_ask ask = {
        .head = head, .client = client->who.address, .port = client->port, .now = host->now};

    if (client->inner && !client->inner->tally)
        client->inner->tally = proxy_tally_of(proxy->table, client->inner->id);
    for (;;) {
        struct host_proxy_server *server;
        struct proxy_way way = {.target = client->inner,
                                .service = client->inner ? client->inner->id : SLICE_NONE,
                                .cookie_path = slice_text("")};
        enum proxy_verdict verdict;
        const char *why = NULL;

        memcpy(ask.last, client->last, sizeof ask.last);
        ask.pinned = client->pinned ? client->pinned->target : NULL;
        verdict = client->inner ? PROXY_FOUND : proxy_choose(proxy->table, &ask, &way);
        if (verdict == PROXY_BUSY) {
            if (!client->queue)
                host_proxy_wait(proxy, &client->timed, PROXY_WAIT_TURN);
            host_proxy_queue(client, way.tally);
            return;
        }
        host_proxy_queue(client, NULL);
        if (verdict != PROXY_FOUND || client->tries == PROXY_TRIES_MAX) {
            ask_refuse(client, verdict, head, &way);
            return;
        }
        server = server_take(client, head, &way, &why);
        proxy_begun(way.target);
        if (!server) {
            proxy_ended(way.target, PROXY_FAILED, host->now);
            ask_remember(client, way.target, why);
            continue;
        }
        snprintf(client->cookie_path, sizeof client->cookie_path, "%.*s", (int)way.cookie_path.size,
                 (const char *)way.cookie_path.data);
        if (client->is_authenticated && proxy_authenticates_connection(head))
            server->owner = client;
        client->may_move &= way.is_hedged && !way.is_bound && !server->owner;
        server->client = client;
        server->asked = host->now;
        server->is_sent = server->is_deaf = server->is_last = server->is_failing = false;
        server->call.is_submitted = false;
        client->server = server;
        return;
    }
}

static struct proxy_try server_try(const struct host_proxy_server *server)
{
    const struct host_proxy_client *client = server->client;
    bool is_refused = server->backend.is_http2 && !server->call.conn && !server->call.is_submitted;

    return (struct proxy_try){.tries = client->tries + 1,
                              .is_sent = server->is_sent && !is_refused,
                              .is_idempotent = client->is_idempotent,
                              .is_whole = client->up.is_kept,
                              .is_lost = server->is_lost,
                              .is_answered =
                                  client->is_answered || host_proxy_unread(&client->down).size > 0};
}

static void ask_again(struct host_proxy_client *client, struct proxy_head *head)
{
    metric_add(&client->proxy->host->metrics, METRIC_PROXY_RETRIES, 1);
    if (client->up.out)
        client->up.out->at = 0;
    host_proxy_ask(client, head);
}

void host_proxy_server_lost(struct host_proxy_server *server, const char *why)
{
    struct host_proxy_client *client = server->client;
    struct proxy_target *target = server->target;
    /* It was closed while it waited: that says nothing of the instance. */
    bool is_stale = server->is_used && !server->is_lost;
    struct proxy_try made = server_try(server);
    SCRATCH struct proxy_head head;
    char text[512];

    if (server->backend.is_handshaking) { /* only the timeout ends a handshake from outside */
        host_backend_log_failure(server, "the handshake timed out");
        why = "did not complete the TLS handshake in time";
    }
    host_proxy_server_free(server, is_stale ? PROXY_LEFT : PROXY_FAILED);
    /* Whatever closed this connection has closed the idle ones too. */
    list_drain (struct host_proxy_server, other, &target->idle, in_idle)
        host_proxy_server_free(other, PROXY_LEFT);
    ask_remember(client, is_stale ? NULL : target, why);
    if (proxy_may_retry(&made, &client->proxy->budget) && host_proxy_client_head(client, &head)) {
        ask_again(client, &head);
        return;
    }
    snprintf(text, sizeof text, "the instance %.*s %s", (int)target->id.size,
             (const char *)target->id.data, why);
    host_proxy_client_tell(client, 502, text);
}

void host_proxy_server_doubt(struct host_proxy_server *server)
{
    struct host_proxy_client *client = server->client;
    struct host_proxy *proxy = client->proxy;
    struct proxy_target *target = server->target;
    struct proxy_try made = server_try(server);
    SCRATCH struct proxy_head head;
    struct proxy_ask ask = {.head = &head,
                            .client = client->who.address,
                            .last = {target, client->last[0]},
                            .now = proxy->host->now};
    struct proxy_way way;

    if (!client->may_move || target->spoke > server->asked ||
        !host_proxy_client_head(client, &head) ||
        proxy_choose(proxy->table, &ask, &way) != PROXY_FOUND ||
        !proxy_may_retry(&made, &proxy->budget))
        return;
    client->may_move = false; /* the same request could stop the next one */
    client->doubted = target->name;
    host_proxy_server_free(server, PROXY_LEFT);
    ask_remember(client, target, "did not respond (proxy.doubt_after)");
    ask_again(client, &head);
    host_proxy_client_turn(client);
}

void host_proxy_server_check(struct host_proxy_server *server)
{
    struct host_proxy_client *client = server->client;
    struct host_proxy *proxy = server->proxy;
    char text[512];

    if (host_proxy_left(&client->down) > 0) /* a slow client keeps the proxy from reading */
        server->heard = proxy->host->now;
    if (!instant_is_due(instant_add(server->heard, LOST_SILENCE_US), proxy->host->now) ||
        !proxy_is_lost(proxy->table, server->target, proxy->host->now))
        return;
    server->is_lost = true;
    if (!client->is_answered) {
        host_proxy_server_lost(server, "is on a machine that is down");
        host_proxy_client_turn(client);
        return;
    }
    snprintf(text, sizeof text, "the instance %.*s is on a machine that is down",
             (int)server->target->id.size, (const char *)server->target->id.data);
    host_proxy_failure_log(proxy, text);
    host_proxy_reset(client->io.fd); /* the client must not take the response for complete */
    host_proxy_server_free(server, PROXY_FAILED);
    host_proxy_client_free(client);
}

void host_proxy_server_done(struct host_proxy_server *server)
{
    struct host_proxy *proxy = server->proxy;
    struct host_proxy_client *client = server->client;
    enum proxy_outcome outcome = server->is_failing ? PROXY_FAILED : PROXY_ANSWERED;
    bool is_whole = client->up.body.is_done && host_proxy_left(&client->up) == 0;

    client->is_closing |= !client->up.body.is_done;
    if (!is_whole || server->is_deaf || server->is_last || client->is_tunnel ||
        client->down.unread || client->down.body.framing == PROXY_ENDLESS ||
        !server->target->is_live || proxy->is_leaving ||
        (server->end.ssl && host_tls_socket_waits(server->end.ssl))) {
        host_proxy_room_drop(client->down.rooms, &client->down.unread);
        host_proxy_server_free(server, outcome);
        return;
    }
    client->server = NULL;
    server->client = NULL;
    server->is_used = true;
    proxy_ended(server->target, outcome, proxy->host->now);
    host_proxy_free_place(proxy);
    server_keep(server);
}

/* --- events */

void host_proxy_server_watch(struct host_proxy_server *server)
{
    const struct host_proxy_client *client = server->client;
    bool is_writing = !server->is_deaf && host_proxy_left(&client->up) > 0;
    bool is_reading =
        host_proxy_has_room(&client->down) && !(client->port > 0 && client->down.body.is_done);

    if (server->is_connecting)
        return;
    host_proxy_watch(server->proxy, &server->io,
                     (is_reading ? EV_READ : 0) | (is_writing ? EV_WRITE : 0));
    if (is_reading && server->end.ssl && host_tls_socket_waits(server->end.ssl))
        ev_feed_event(server->proxy->host->loop, &server->io, EV_READ);
}

void host_proxy_server_begins(struct host_proxy_server *server)
{
    struct host *host = server->proxy->host;
    uint64_t patience = INSTANT_MS(host_config_number(host->config, SETTING_PROXY_DOUBT_AFTER));
    uint64_t name = server->client->doubted;
    struct proxy_target *doubted = name ? proxy_target_at(server->proxy->table, name) : NULL;

    if (server->client->is_tunnel && server->end.ssl)
        host_tls_client_allow_eof(server->end.ssl); /* WebSocket has its own closing handshake */
    proxy_answered(server->target, (uint32_t)(host->now - server->asked), host->now);
    metric_add(&host->metrics, METRIC_PROXY_ANSWERED, 1);
    if (!doubted || instant_is_due(instant_add(server->asked, patience), host->now))
        return; /* else what takes long here would have taken long there, too */
    proxy_begun(doubted);
    proxy_ended(doubted, PROXY_FAILED, host->now);
}

/* From now on both sides say what they want. */
static void server_is_stream(struct host_proxy_server *server)
{
    struct host_proxy_client *client = server->client;
    int on = 1;

    (void)setsockopt(server->end.fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    client->is_answered = client->is_tunnel = true;
    client->up.is_kept = false;
    host_proxy_server_begins(server);
}

/* Handles an event of a connection that is not established yet. Returns as host_backend_establish.
 */
static enum status server_establish(struct host_proxy_server *server, const char **why)
{
    socklen_t size = sizeof server->error;

    if (server->error == 0 && !server->backend.is_handshaking)
        (void)getsockopt(server->end.fd, SOL_SOCKET, SO_ERROR, &server->error, &size);
    if (server->error == 0)
        return host_backend_establish(server, why);
    *why = server->error == ECONNREFUSED ? "refuses connections" : "cannot be reached";
    return STATUS_CLOSED;
}

static void server_connected(struct host_proxy_server *server)
{
    struct host_proxy_client *client = server->client;
    const char *why;
    enum status status = server_establish(server, &why);

    if (status == STATUS_INCOMPLETE)
        return;
    if (status != STATUS_OK) {
        host_proxy_server_lost(server, why);
    } else {
        server->is_connecting = false;
        host_proxy_wait(server->proxy, &server->timed, PROXY_WAITS);
        if (client->port > 0)
            server_is_stream(server);
    }
    host_proxy_client_turn(client);
}

/* The instance has closed the connection, or that broke. False: the client is gone as well. */
static bool server_end(struct host_proxy_server *server, bool is_closed)
{
    struct host_proxy_client *client = server->client;

    if (!client->is_answered) {
        host_proxy_server_lost(server, "closed the connection without responding");
        return true;
    }
    if (is_closed && client->down.body.framing == PROXY_ENDLESS && host_proxy_end(&client->down))
        return true;
    host_proxy_server_free(server, PROXY_FAILED);
    host_proxy_client_free(client); /* half an answer must not look like a whole one */
    return false;
}

/* Logs why a read from a TLS connection has failed. An instance that closes an idle connection just
 * as it is reused is not worth a line. */
static void server_log_tls(struct host_proxy_server *server)
{
    char cause[HOST_TLS_CAUSE_SIZE];

    if (server->is_used && !server->client->is_answered)
        return;
    host_tls_client_explain(server->end.ssl, cause);
    host_backend_log_failure(server, cause);
}

static void server_read(struct host_proxy_server *server)
{
    struct host_proxy_client *client = server->client;
    const char *why = "";
    ssize_t size = client->is_answered ? host_proxy_fill(&client->down, &server->end)
                                       : host_proxy_hear(&client->down, &server->end);

    if (size < 0 && errno == EAGAIN)
        return;
    server->heard = server->proxy->host->now;
    if (size < 0 && errno == EPROTO && server->end.ssl)
        server_log_tls(server);
    if (size <= 0 && !server_end(server, size == 0))
        return;
    if (size > 0 && !host_proxy_client_answer(client, &why)) {
        char text[512];

        snprintf(text, sizeof text, "invalid response from %.*s: %s", (int)server->target->id.size,
                 (const char *)server->target->id.data, why);
        host_proxy_room_drop(client->down.rooms, &client->down.unread);
        host_proxy_server_free(server, PROXY_FAILED);
        host_proxy_client_tell(client, 502, text);
    }
    host_proxy_client_turn(client);
}

static void server_on_event(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_proxy_server *server = watcher->data;

    (void)loop;
    if (!server->client) {
        if (!host_backend_is_quiet(server)) /* it was closed while it waited */
            host_proxy_server_free(server, PROXY_LEFT);
    } else if (server->is_connecting) {
        server_connected(server);
    } else if (events & EV_READ) {
        server_read(server);
    } else {
        host_proxy_client_turn(server->client);
    }
}
