/* host_http.c: the sockets of clients: who is let in, when, and what all of them do at the end of a
 * turn. The front end owns the protocols. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "host_conn.h"
#include "host_socket.h"
#include "host_tls.h"
#include "os/host_clock.h"
#include "os/host_files.h"
#include "os/host_sys.h"

#define ACCEPTS_MAX 64u          /* per turn and listener */
#define LAST_TURNS 64u           /* of them when it is closed: the kernel holds 1,024 clients */
#define PATIENCE_US INSTANT_S(1) /* of a stop, with clients that ask on */
#define GUESTS_MAX 64u           /* clients without a place: probes, and those told so */
#define LOOKS_MAX 128u           /* clients looked at to find one that is idle */
#define CALM_US INSTANT_S(60)    /* without such clients: then the next ones are news again */
#define PAUSE_US INSTANT_MS(100) /* without descriptors a ready listener would spin the loop */

/* --- the turn */

/* Does one request of each client that has any, a handful together. False: nobody has. */
static bool host_http_ask(struct host_http *http)
{
    struct host_conn *asking[HOST_ASKED_MAX];
    uint32_t count = 0;
    struct list *at;

    while (count < HOST_ASKED_MAX && (at = list_pop_front(&http->heard))) {
        struct host_conn *conn = list_entry(at, struct host_conn, in_turn);

        list_push_back(&http->dirty, at);
        if (!conn->is_lingering && list_is_empty(&conn->waiter.in_waiting) &&
            host_conn_next(conn, false, &http->asked[count]))
            asking[count++] = conn;
    }
    if (count == 0)
        return false; /* host_ask could cause replies or writes, which the caller would overlook */
    host_ask(http->host, http->asked, count);
    for (uint32_t i = 0; i < count; i++)
        host_conn_touch(asking[i]); /* it may have more */
    return true;
}

static bool host_http_ask_all(struct host_http *http)
{
    bool is_busy = false;

    http->heard_count = 0;
    while (host_http_ask(http))
        is_busy = true;
    return is_busy;
}

void host_http_hear(struct host_http *http, struct host_conn *conn, bool is_read)
{
    host_conn_touch(conn);
    if (is_read) { /* libev reports the sockets of one iteration in reverse order of arrival */
        list_remove(&conn->in_turn);
        list_push_front(&http->heard, &conn->in_turn);
    }
    if (++http->heard_count == HOST_ASKED_MAX || host_admit_is_laden(conn->waiter.size))
        host_http_ask_all(http);
}

/* Makes the front end check the credentials of idle connections too. */
static void host_http_follow_tokens(struct host_http *http)
{
    uint64_t version = tokens_version(node_tokens(http->host->node));

    if (version == http->tokens_version)
        return;
    http->tokens_version = version;
    list_each (struct host_conn, conn, &http->conns, in_conns)
        host_conn_touch(conn);
}

bool host_http_pump(struct host_http *http)
{
    struct host_waiter *waiter;
    enum host_turn turn;
    bool is_busy = false;

    host_http_follow_tokens(http);
    http->admit.stalled_us = host_storage_stalled_us(http->host->storage);
    if (host_admit_wants_look(&http->admit, http->host->now))
        host_admit_look(&http->admit, http->host->now, host_clock_busy_us());
    while ((turn = host_admit_next(&http->admit, http->host->now, &waiter)) != HOST_TURN_NONE) {
        struct host_conn *conn = list_entry(waiter, struct host_conn, waiter);

        is_busy = true;
        if (turn == HOST_TURN_REFUSE && !edge_conn_is_uploading(conn->edge))
            host_conn_pump(conn, true);
        else if (turn == HOST_TURN_REFUSE &&
                 !host_admit_enter(&http->admit, waiter, http->host->now))
            continue; /* refusing one chunk would waste all earlier ones, so it waits again */
        host_http_hear(http, conn, false);
    }
    return host_http_ask_all(http) || is_busy;
}

/* --- accepting */

static void host_http_listen(struct host_http *http, bool is_on)
{
    for (unsigned i = 0; i < http->listener_count; i++) {
        if (is_on)
            ev_io_start(http->host->loop, &http->listeners[i].io);
        else
            ev_io_stop(http->host->loop, &http->listeners[i].io);
    }
}

void host_http_hold(struct host_http *http, bool is_held)
{
    if (http->is_held != is_held)
        host_http_listen(http, !is_held);
    http->is_held = is_held;
}

/* Says once for many what there is too little of. */
static void host_http_tell_crowd(struct host_http *http)
{
    bool is_new = http->guest_at == 0 || http->host->now > http->guest_at + CALM_US;

    http->guest_at = http->host->now;
    if (!is_new)
        return;
    if (http->count >= http->count_max)
        snprintf(http->crowd, sizeof http->crowd,
                 "%u clients are already connected, which is the limit set by http.max_connections",
                 http->count);
    else
        snprintf(http->crowd, sizeof http->crowd,
                 "%u clients are already connected, which is all that the open file limit allows "
                 "(ulimit -Hn, LimitNOFILE=)",
                 http->count);
    host_log(&http->host->log, LEVEL_WARN, "closing idle connections to accept new ones: %s",
             http->crowd);
}

static bool host_http_is_idle(const struct host_conn *conn)
{
    struct edge_client client = {.age_ms = 0};

    edge_conn_show(conn->edge, &client);
    return list_is_empty(&conn->requests) && client.unread == 0 && client.unsent == 0;
}

/* Ends the connection that would be the next to end because nobody uses it. False: the next one is
 * in use, so nearly all are. */
static bool host_http_make_place(struct host_http *http)
{
    for (unsigned i = 0; i < LOOKS_MAX && heap_deadline(&http->deadlines) != INSTANT_NEVER; i++) {
        struct heap_node *node = heap_first(&http->deadlines);
        struct host_conn *conn = list_entry(node, struct host_conn, in_deadlines);
        instant deadline = conn->is_lingering ? node->when : host_conn_deadline(conn);

        if (!list_is_empty(&conn->in_guests) || conn->is_lane) {
            heap_set(&http->deadlines, node, instant_add(http->host->now, PATIENCE_US));
        } else if (deadline > node->when) {
            heap_set(&http->deadlines, node, deadline); /* it was used since */
        } else if (conn->is_lingering || host_http_is_idle(conn)) {
            host_conn_free(conn);
            return true;
        } else {
            break;
        }
    }
    return host_h2_yield(http->h2);
}

/* There is no place for this one: it gets one answer. The oldest like it gives way. */
static void host_http_admit_guest(struct host_http *http, struct host_conn *conn, const char *why)
{
    http->count--;
    list_push_back(&http->guests, &conn->in_guests);
    edge_conn_over_limit(conn->edge, why);
    if (++http->guest_count > GUESTS_MAX)
        host_conn_free(list_entry(http->guests.next, struct host_conn, in_guests));
}

static void host_http_take(struct host_http *http, int fd,
                           const struct host_http_listener *listener, const struct address *from)
{
    static const char greedy[] =
        "this address has reached the connection limit set by http.max_per_ip";
    bool is_greedy = host_origin_is_full(
        &http->origins, from, host_config_number(http->host->config, SETTING_HTTP_MAX_PER_IP));
    const char *refusal = edge_listener(listener->id)->limit_error;
    bool is_full;
    struct host_conn *conn;

    if (fd >= http->files_max)
        http->count_fit = http->count;
    else if (http->count < http->count_fit / 2)
        http->count_fit = UINT32_MAX; /* perhaps others have fewer files now */
    is_full = is_greedy || http->count >= http->count_max || http->count >= http->count_fit;
    if (is_full && !is_greedy) { /* other clients do not give way to an address over its limit */
        host_http_tell_crowd(http);
        is_full = !host_http_make_place(http);
    }
    if (is_full && refusal && !listener->has_tls) {
        (void)host_sys_write(&http->host->metrics, fd, refusal, strlen(refusal));
        close(fd);
        return;
    }
    conn = host_conn_new(http, fd, listener, from);
    if (!conn)
        return;
    conn->refusal = is_full ? refusal : NULL;
    if (conn->tls && !edge_listener(listener->id)->routes)
        host_tls_set_alpn(conn->tls, HOST_ALPN_NONE);
    else if (conn->tls && (is_full || !host_h2_is_on(http->host))) /* a rejection is HTTP/1.1 */
        host_tls_set_alpn(conn->tls, HOST_ALPN_HTTP1);
    if (is_full)
        host_http_admit_guest(http, conn, is_greedy ? greedy : http->crowd);
    else
        host_origin_add(&http->origins, &conn->origin, &conn->from);
}

static void host_http_on_accept(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_http *http = watcher->data;
    const struct host_http_listener *listener = (struct host_http_listener *)(void *)watcher;

    (void)loop;
    (void)events;
    for (unsigned i = 0; i < ACCEPTS_MAX; i++) {
        struct sockaddr_storage storage = {0};
        struct address from;
        int fd = host_sys_accept(&http->host->metrics, watcher->fd, &storage);

        if (fd < 0 && host_files_are_out(errno)) {
            http->accept_at = instant_add(http->host->now, PAUSE_US);
            host_http_listen(http, false);
        }
        if (fd < 0)
            return;
        from = host_socket_from(&storage);
        host_http_take(http, fd, listener, &from);
    }
}

void host_http_flush(struct host_http *http)
{
    struct list now;

    list_take_all(&now, &http->dirty);
    list_drain (struct host_conn, conn, &now, in_turn)
        host_conn_flush(conn);
    http->host->is_restless |= host_admit_turn(&http->admit);
}

/* --- HTTP/2 */

/* Takes in a stream, which may do what its connection may. */
static void host_http_serve(void *context, int fd, const struct host_h2_client *client)
{
    struct host_http_listener door = *(const struct host_http_listener *)client->door;

    door.is_lane = true;
    door.has_tls = false;
    door.is_tls = client->ssl != NULL;
    (void)host_conn_new(context, fd, &door, &client->from);
}

static void host_http_left(void *context)
{
    struct host_http *http = context;

    http->count--;
}

/* --- connections from the proxy */

int host_http_connect(struct host_http *http, enum edge_listener_id id)
{
    static const struct host_http_listener site = {.id = LISTENER_SITE}, s3 = {.id = LISTENER_S3};
    int ends[2];

    if (http->host->is_ending || (http->count >= http->count_max && !host_http_make_place(http)) ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0)
        return -1;
    if (ends[0] >= http->files_max || ends[1] >= http->files_max)
        close(ends[0]);
    else if (host_conn_new(http, ends[0], id == LISTENER_S3 ? &s3 : &site, &(struct address){0}))
        return ends[1];
    close(ends[1]);
    return -1;
}

/* --- deadlines */

void host_http_expire(struct host_http *http)
{
    if (http->accept_at != 0 && instant_is_due(http->accept_at, http->host->now)) {
        http->accept_at = 0;
        host_http_listen(http, true);
    }
    while (instant_is_due(heap_deadline(&http->deadlines), http->host->now))
        host_conn_expire(list_entry(heap_first(&http->deadlines), struct host_conn, in_deadlines));
}

instant host_http_deadline(const struct host_http *http)
{
    instant due = heap_deadline(&http->deadlines);

    return http->accept_at == 0 ? due : instant_min(due, http->accept_at);
}

/* --- insight */

void host_http_clients(void *context, edge_visit *visit, void *visitor)
{
    const struct host *host = context;

    list_each (const struct host_conn, conn, &host->http->conns, in_conns) {
        struct edge_client client = {.from = conn->from,
                                     .is_tls = conn->is_tls,
                                     .age_ms = (host->now - conn->opened) / 1000u};

        edge_conn_show(conn->edge, &client);
        visit(visitor, &client);
    }
}

void host_http_closed(void *context, struct edge_conn *edge)
{
    struct host *host = context;

    list_each_safe (struct host_conn, conn, &host->http->conns, in_conns)
        if (conn->edge == edge)
            host_conn_touch(conn);
    host->is_restless = true; /* so that the next turn sees it */
}

/* --- life of the room */

/* Takes in everybody who waits to be accepted: closing the socket would reset them. */
static void host_http_close_listener(struct host_http *http, struct host_http_listener *listener)
{
    struct pollfd waiting = {.fd = listener->io.fd, .events = POLLIN};
    bool is_kept = http->host->keeps_sockets && !listener->is_unix; /* for the next process */

    if (!listener->is_unix && !is_kept)
        host_socket_deafen(listener->io.fd);
    for (unsigned i = 0; !http->is_held && !is_kept && i < LAST_TURNS && poll(&waiting, 1, 0) == 1;
         i++)
        host_http_on_accept(http->host->loop, &listener->io, EV_READ);
    ev_io_stop(http->host->loop, &listener->io);
    close(listener->io.fd);
}

/* Whether a client is asking, or about to: a request has come in part or waits in the kernel, or
 * the client itself came just now. */
static bool host_http_is_awaited(struct host_http *http, struct host_conn *conn)
{
    struct edge_client client = {.requests = 0};
    struct pollfd waiting = {.fd = conn->io.fd, .events = POLLIN};
    bool is_new = !instant_is_due(instant_add(conn->opened, PATIENCE_US), http->host->now);

    edge_conn_show(conn->edge, &client);
    if (client.unread != 0)
        return true;
    if (instant_is_due(http->patience, http->host->now))
        return false;
    if ((client.requests != 0 || !is_new) && poll(&waiting, 1, 0) != 1)
        return false;
    if (conn->in_deadlines.place == 0 || conn->in_deadlines.when > http->patience)
        heap_set(&http->deadlines, &conn->in_deadlines, http->patience); /* then we look again */
    return true;
}

/* A client is let go between two requests. Every answer tells it to come no more; who does not
 * listen, as Redis clients cannot, is answered for a moment and then what it has asked already. */
static void host_http_let_go(struct host_http *http, struct host_conn *conn)
{
    bool is_idle = !conn->is_paused && list_is_empty(&conn->requests) &&
                   edge_conn_output(conn->edge).size == 0;

    if (conn->is_lingering || edge_conn_is_stream(conn->edge) ||
        (is_idle && !host_http_is_awaited(http, conn))) {
        host_conn_free(conn);
    } else if (!is_idle && instant_is_due(http->patience, http->host->now)) {
        edge_conn_end(conn->edge);
        if (edge_conn_wants_close(conn->edge)) /* it only listened */
            host_conn_free(conn);
    }
}

static bool host_http_is_working(const struct host_conn *conn)
{
    if (conn->is_lingering || edge_conn_is_stream(conn->edge))
        return false;
    if (!list_is_empty(&conn->requests))
        return !list_entry(conn->requests.next, struct host_request, in_requests)->may_wait;
    return conn->is_paused || edge_conn_is_uploading(conn->edge) || !host_http_is_idle(conn);
}

bool host_http_has_request(struct host_http *http, instant began_by)
{
    bool is_found = false;

    list_each (struct host_conn, conn, &http->conns, in_conns) {
        struct edge_client client = {.requests = 0};

        edge_conn_show(conn->edge, &client);
        if (conn->seen_at == 0 || conn->seen_requests != client.requests)
            conn->seen_at = http->host->now;
        conn->seen_requests = client.requests;
        is_found |= conn->seen_at <= began_by && host_http_is_working(conn);
    }
    return is_found;
}

bool host_http_drain(struct host_http *http)
{
    if (!http->is_leaving) {
        http->is_leaving = true;
        http->patience = instant_add(http->host->now, PATIENCE_US);
        edge_leave(http->host->edge);
    }
    while (http->listener_count > 0)
        host_http_close_listener(http, &http->listeners[--http->listener_count]);
    host_h2_leave(http->h2);
    list_each_safe (struct host_conn, conn, &http->conns, in_conns)
        host_http_let_go(http, conn);
    return http->count + http->guest_count == 0;
}

void host_http_disconnect(void *context)
{
    struct host_http *http = ((struct host *)context)->http;

    http->disconnect_before = http->host->now + 1;
    if (!http->is_leaving)
        http->patience = instant_add(http->host->now, PATIENCE_US);
}

void host_http_release(struct host_http *http)
{
    bool is_any = false;

    if (http->disconnect_before == 0)
        return;
    list_each_safe (struct host_conn, conn, &http->conns, in_conns) {
        if (conn->opened >= http->disconnect_before || conn->from.family == 0 || conn->is_lane ||
            address_is_loopback(&conn->from))
            continue;
        is_any = true;
        host_http_let_go(http, conn);
    }
    if (!is_any)
        http->disconnect_before = 0;
}

bool host_http_shed(struct host_http *http)
{
    bool is_any = !list_is_empty(&http->conns);

    list_each_safe (struct host_conn, conn, &http->conns, in_conns)
        host_conn_free(conn);
    return is_any;
}

struct host_http *host_http_open(struct host *host, const struct host_sockets *sockets)
{
    struct host_http *http = calloc(1, sizeof *http);
    const struct host_h2_home home = {http, host_http_serve, host_http_left};

    if (!http)
        return NULL;
    http->host = host;
    http->count_max = (uint32_t)host_config_number(host->config, SETTING_HTTP_MAX_CONNECTIONS);
    host_admit_init(&http->admit, host_config_number(host->config, SETTING_BALANCE_QUEUE_MAX));
    http->files_max = host_files_for_clients();
    http->count_fit = UINT32_MAX;
    list_init(&http->conns);
    list_init(&http->guests);
    list_init(&http->unread);
    list_init(&http->heard);
    list_init(&http->dirty);
    http->h2 = host_h2_new(host, &home);
    if (!http->h2 ||
        pool_init(&http->requests, sizeof(struct host_request), HOST_TICKETS_MAX) != STATUS_OK ||
        heap_init(&http->deadlines, http->count_max + GUESTS_MAX + HOST_H2_LANES_MAX + 1) !=
            STATUS_OK) {
        pool_close(&http->requests);
        host_h2_delete(http->h2);
        free(http);
        return NULL;
    }
    host_h2_count_in(http->h2, &http->origins);
    http->listener_count = sockets->http_count;
    for (unsigned i = 0; i < http->listener_count; i++) {
        http->listeners[i].is_unix = sockets->http_is_unix[i];
        http->listeners[i].id = sockets->http_listener[i];
        http->listeners[i].has_tls = host->tls && !sockets->http_is_unix[i] &&
                                     host_bind_has_tls(host->config, sockets->http_listener[i]);
        ev_io_init(&http->listeners[i].io, host_http_on_accept, sockets->http[i], EV_READ);
        ev_set_priority(&http->listeners[i].io, HOST_PRIORITY_REST);
        http->listeners[i].io.data = http;
        ev_io_start(host->loop, &http->listeners[i].io);
    }
    return http;
}

void host_http_close(struct host_http *http)
{
    if (!http)
        return;
    host_http_drain(http);
    host_h2_delete(http->h2);
    host_http_shed(http);
    pool_close(&http->requests);
    heap_close(&http->deadlines);
    free(http);
}
