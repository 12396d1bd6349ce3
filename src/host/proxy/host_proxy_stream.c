/* host_proxy_stream.c: services that speak another protocol than HTTP, each at a port of its own. A
 * route names the port, and every peer that may (proxy.tcp_ports) listens there while it is in the
 * table. Both sides may say that they are done while the other goes on. */
#include <errno.h>
#include <netinet/in.h>
#include <unistd.h>

#include "host_proxy.h"
#include "net/host_socket.h"
#include "os/host_network.h"

#define LOOK_S 1. /* between two attempts to listen on a port that is in use */

/* --- ports */

static bool port_is_allowed(const struct host_proxy *proxy, uint16_t port)
{
    const struct host_value *ports = &proxy->host->config->values[SETTING_PROXY_TCP_PORTS];
    uint16_t first, last;

    for (unsigned i = 0; i < ports->count; i++)
        if (host_ports_parse(ports->items[i], &first, &last) && port >= first && port <= last)
            return true;
    return false;
}

static void stream_close(struct host_proxy *proxy, struct host_proxy_listener *listener)
{
    if (listener->port == 0)
        return;
    ev_io_stop(proxy->host->loop, &listener->io);
    if (listener->io.fd >= 0)
        close(listener->io.fd);
    listener->port = 0;
}

/* Tries to listen; what the other process at the port says is told once. */
static void stream_listen(struct host_proxy *proxy, struct host_proxy_listener *listener)
{
    struct address address = proxy->at[listener->at], bound;
    int fd;

    address.port = listener->port;
    fd = host_socket_open(&address, SOCK_STREAM, &bound);
    if (fd < 0 && !listener->is_failing)
        host_log(&proxy->host->log, LEVEL_WARN, "proxy: cannot listen on port %u for a route: %s",
                 address.port, strerror(errno));
    listener->is_failing = fd < 0;
    host_proxy_listen(proxy, listener, fd);
}

static void stream_open(struct host_proxy *proxy, const struct proxy_port *port, uint8_t at)
{
    struct host_proxy_listener *listener = proxy->streams;

    while (listener->port > 0)
        if (++listener == proxy->streams + HOST_STREAMS_MAX)
            return;
    *listener =
        (struct host_proxy_listener){.port = port->port, .protocol = port->protocol, .at = at};
    stream_listen(proxy, listener);
}

static bool has_port(const struct proxy_port *ports, unsigned count, uint16_t port)
{
    for (unsigned i = 0; i < count; i++)
        if (ports[i].port == port)
            return true;
    return false;
}

/* Brings the listeners up to date with the table. */
static void streams_follow(struct host_proxy *proxy)
{
    struct proxy_port ports[HOST_STREAMS_MAX];
    unsigned count = proxy_ports(proxy->table, proxy->host->now, ports, HOST_STREAMS_MAX);

    for (unsigned i = 0; i < HOST_STREAMS_MAX; i++)
        if (!has_port(ports, count, proxy->streams[i].port))
            stream_close(proxy, &proxy->streams[i]);
    for (unsigned i = 0; i < count; i++) {
        bool is_open = false;

        for (unsigned k = 0; k < HOST_STREAMS_MAX; k++)
            if (proxy->streams[k].port == ports[i].port) {
                proxy->streams[k].protocol = ports[i].protocol;
                is_open = true;
            }
        for (uint8_t k = 0; k < proxy->at_count && !is_open; k++)
            if (port_is_allowed(proxy, ports[i].port))
                stream_open(proxy, &ports[i], k);
    }
}

static void streams_on_prepare(struct ev_loop *loop, ev_prepare *watcher, int events)
{
    struct host_proxy *proxy = watcher->data;
    uint64_t changed = catalog_changed(node_catalog(proxy->host->node), SLICE_NONE);

    (void)loop;
    (void)events;
    if (changed != proxy->streams_at)
        streams_follow(proxy);
    proxy->streams_at = changed;
}

static void streams_on_look(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_proxy *proxy = watcher->data;

    (void)loop;
    (void)events;
    for (unsigned i = 0; i < HOST_STREAMS_MAX; i++)
        if (proxy->streams[i].port > 0 && proxy->streams[i].is_failing)
            stream_listen(proxy, &proxy->streams[i]);
}

void host_proxy_streams_open(struct host_proxy *proxy, const struct host_sockets *sockets)
{
    for (unsigned i = 0; i < sockets->proxy_count; i++) { /* each address once */
        bool is_known = false;

        for (unsigned k = 0; k < proxy->at_count; k++)
            is_known |= memcmp(proxy->at[k].ip, sockets->proxy[i].ip, sizeof proxy->at[k].ip) == 0;
        if (!is_known)
            proxy->at[proxy->at_count++] = sockets->proxy[i];
    }
    ev_timer_init(&proxy->streams_look, streams_on_look, 0., LOOK_S);
    ev_prepare_init(&proxy->streams_update, streams_on_prepare);
    proxy->streams_look.data = proxy->streams_update.data = proxy;
    if (proxy->host->config->values[SETTING_PROXY_TCP_PORTS].count == 0)
        return;
    ev_timer_start(proxy->host->loop, &proxy->streams_look);
    ev_prepare_start(proxy->host->loop, &proxy->streams_update);
}

void host_proxy_streams_close(struct host_proxy *proxy)
{
    ev_prepare_stop(proxy->host->loop, &proxy->streams_update);
    ev_timer_stop(proxy->host->loop, &proxy->streams_look);
    for (unsigned i = 0; i < HOST_STREAMS_MAX; i++)
        stream_close(proxy, &proxy->streams[i]);
}

bool host_proxy_streams_has(const struct host_proxy *proxy, uint16_t port)
{
    for (unsigned i = 0; i < HOST_STREAMS_MAX; i++)
        if (port > 0 && proxy->streams[i].port == port)
            return true;
    return false;
}

/* --- clients */

static void stream_begin(struct host_proxy_client *client)
{
    const struct proxy_ask ask = {
        .client = client->who.address, .port = client->port, .now = client->proxy->host->now};
    SCRATCH struct proxy_head none;
    int on = 1;

    if (!proxy_port_admits(client->proxy->table, &ask)) {
        metric_add(&client->proxy->host->metrics, METRIC_PROXY_REFUSED, 1);
        host_proxy_client_free(client);
        return;
    }
    memset(&none, 0, sizeof none);
    (void)setsockopt(client->io.fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    client->is_asking = client->up.is_kept = true;
    client->began = client->proxy->host->now;
    client->up.body = client->down.body = (struct proxy_body){.framing = PROXY_ENDLESS};
    if (client->protocol > 0) {
        struct host_proxy_room *out = host_proxy_room(client->up.rooms, &client->up.out);
        struct sockaddr_storage name = {0};
        socklen_t size = sizeof name;
        struct address to = {0};
        struct writer writer;

        if (getsockname(client->io.fd, (struct sockaddr *)&name, &size) == 0)
            to = host_socket_from(&name);
        if (out) {
            writer = writer_over(out->bytes, HOST_PROXY_BYTES);
            proxy_source_write(client->protocol, &client->from, &to, &writer);
            out->ready = out->size = (uint32_t)writer.size;
        }
    }
    host_proxy_ask(client, &none);
    host_proxy_client_turn(client);
}

void host_proxy_stream_accept(struct host_proxy_client *client,
                              const struct host_proxy_listener *listener)
{
    const struct host_config *config = client->proxy->host->config;

    client->port = listener->port;
    client->protocol = listener->protocol;
    client->is_known = listener->port > 0;
    client->is_foreign =
        host_config_number(config, SETTING_PROXY_ACCEPTS) != 0 && host_proxy_trusts(client);
    if (client->port > 0 && !client->is_foreign)
        stream_begin(client);
}

/* The sender sends all of it at once: a part of it is none. */
bool host_proxy_stream_source(struct host_proxy_client *client)
{
    uint8_t room[PROXY_SOURCE_MAX];
    ssize_t got = recv(client->io.fd, room, sizeof room, MSG_PEEK);
    struct address from;
    size_t size = 0;

    if (got < 0 && errno == EAGAIN)
        return false;
    if (got <= 0 || proxy_source_read(slice_of(room, (size_t)got), &from, &size) != STATUS_OK ||
        recv(client->io.fd, room, size, 0) != (ssize_t)size) {
        host_proxy_client_free(client);
        return false;
    }
    client->is_foreign = false;
    if (from.family != 0)
        host_proxy_client_name(client, &from);
    if (client->port == 0)
        return true;
    stream_begin(client);
    return false;
}

bool host_proxy_stream_stays(struct host_proxy_client *client)
{
    if (client->port == 0 || client->server->is_deaf || client->is_shut)
        return false;
    if (!client->is_told && host_proxy_left(&client->down) == 0) {
        client->is_told = true;
        (void)shutdown(client->io.fd, SHUT_WR);
    }
    return true;
}
