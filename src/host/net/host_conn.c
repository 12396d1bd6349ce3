/* host_conn.c: one client. Its bytes go to the edge and the edge's go back, through TLS where that
 * is spoken; each request gets a ticket that finds its way back to a connection and a slot. */
#include "host_conn.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "hash.h"
#include "host_socket.h"
#include "host_tls.h"
#include "os/host_clock.h"
#include "os/host_sys.h"
#include "core/host_watch.h"

#define LINGER_US INSTANT_S(1)       /* how long we read what a refused client is still sending */
#define EXPIRE_STEP_US INSTANT_MS(1) /* the same connection is not looked at more often */
#define CLAIM_MIN (16u << 10)        /* bytes of a request that are read even without memory */
/* With this many unsent bytes, the front end may hold back further output. */
#define REFLUSH_SIZE (64u << 10)
/* Bytes the kernel holds for a client that does not read them: its memory is for all of them. */
#define UNSENT_MAX (128 << 10)
/* Seconds of silence before TCP keepalive probes a long-lived client. */
#define SILENT_S 300

/* --- tickets */

/* The small ops of an upload count with its chunk, which follows without being admitted again. */
static size_t host_request_size(const struct host_conn *conn, const struct op *op)
{
    struct edge_client client;

    if (!edge_conn_is_uploading(conn->edge))
        return op_is_kv(op)             ? op->kv.body.size
               : op->kind == OP_PROGRAM ? op->program.text.size
               : op->kind == OP_RESTORE ? op->restore.rows.size
                                        : 0;
    edge_conn_show(conn->edge, &client);
    return client.unread;
}

static struct host_request *host_request_new(struct host_conn *conn, uint32_t slot,
                                             const struct op *op)
{
    struct host_http *http = conn->http;
    struct host_request *request = pool_take(&http->requests);

    if (!request)
        return NULL;
    if (host_admit_counts(op)) {
        request->begun = http->host->now;
        request->size = host_request_size(conn, op);
        request->group = conn->waiter.group = host_admit_group(op);
        host_admit_begin(&http->admit, request->group, request->size);
    }
    request->ticket =
        ++http->ticket_serial * HOST_TICKETS_MAX + pool_index(&http->requests, request);
    request->slot = slot;
    request->may_wait = op_may_wait(op) || op->kind == OP_SUBSCRIBE;
    request->conn = conn;
    list_push_back(&conn->requests, &request->in_requests);
    return request;
}

static void host_request_end(struct host_http *http, struct host_request *request)
{
    if (request->begun != 0)
        host_admit_end(&http->admit, request->group, request->size,
                       request->begun == http->host->now);
    list_remove(&request->in_requests);
    request->ticket = 0;
    pool_give(&http->requests, request);
}

static struct host_request *host_request_find(struct host_http *http, ticket number)
{
    struct host_request *request = pool_at(&http->requests, (uint32_t)(number % HOST_TICKETS_MAX));

    return number != 0 && request->ticket == number ? request : NULL;
}

/* Ends the oldest open request, and makes the event that cancels it. False: there is none. */
static bool host_request_cancel(struct host_conn *conn, struct event *event)
{
    struct host_request *request;

    if (list_is_empty(&conn->requests))
        return false;
    request = list_entry(conn->requests.next, struct host_request, in_requests);
    event->kind = EVENT_CANCEL;
    event->cancel.ticket = request->ticket;
    host_request_end(conn->http, request);
    return true;
}

/* Cancels all open requests. A write that has already been sent continues. */
static void host_request_cancel_all(struct host_conn *conn)
{
    for (struct event event = {0}; host_request_cancel(conn, &event);) {
        host_step(conn->http->host, &event);
        conn->http->host->is_restless = true;
    }
}

/* --- memory for what clients send */

/* Lets the first waiting client check again, if it would now be read. */
static void host_conn_wake(struct host_http *http)
{
    if (list_is_empty(&http->unread) || (http->overdrawn && !edge_has_memory(http->host->edge)))
        return;
    host_conn_touch(list_entry(http->unread.next, struct host_conn, in_unread));
    http->host->is_restless = true;
}

/* Returns whether to read from a client. Large requests wait while the memory budget is used up.
 * One at a time may exceed it, or requests that have partly arrived would all wait for each other.
 */
static bool host_conn_may_read(struct host_conn *conn)
{
    struct host_http *http = conn->http;
    bool has_memory = edge_has_memory(http->host->edge);
    bool is_reading = edge_conn_wants_read(conn->edge) && list_is_empty(&conn->waiter.in_waiting);
    struct edge_client client = {.unread = 0};
    bool is_large;

    if (!has_memory)
        edge_conn_show(conn->edge, &client);
    is_large = is_reading && client.unread > CLAIM_MIN;
    if (has_memory || (http->overdrawn == conn && !is_large && list_is_empty(&conn->requests)))
        http->overdrawn = NULL;
    if (is_large && !has_memory && !http->overdrawn)
        http->overdrawn = conn;
    if (is_large && !has_memory && http->overdrawn != conn) {
        if (list_is_empty(&conn->in_unread))
            list_push_back(&http->unread, &conn->in_unread);
        return false;
    }
    list_remove(&conn->in_unread);
    host_conn_wake(http);
    return is_reading;
}

/* --- life of a connection */

void host_conn_touch(struct host_conn *conn)
{
    list_remove(&conn->in_turn);
    list_push_back(&conn->http->heard, &conn->in_turn);
}

void host_conn_free(struct host_conn *conn)
{
    struct host_http *http = conn->http;

    ev_io_stop(http->host->loop, &conn->io);
    if (conn->io.fd >= 0)
        close(conn->io.fd);
    host_request_cancel_all(conn);
    if (list_is_empty(&conn->in_guests))
        http->count -= !conn->is_lane;
    else
        http->guest_count--;
    heap_remove(&http->deadlines, &conn->in_deadlines);
    list_remove(&conn->in_guests);
    list_remove(&conn->in_unread);
    list_remove(&conn->in_conns);
    host_origin_remove(&conn->origin);
    list_remove(&conn->in_turn);
    list_remove(&conn->waiter.in_waiting);
    edge_conn_delete(conn->edge);
    host_tls_conn_delete(conn->tls);
    if (http->overdrawn == conn)
        http->overdrawn = NULL;
    free(conn);
    host_conn_wake(http);
}

static instant host_conn_handshake_deadline(const struct host_conn *conn)
{
    const struct host_config *config = conn->http->host->config;

    if (!conn->tls || host_tls_is_established(conn->tls))
        return INSTANT_NEVER;
    return conn->opened + INSTANT_MS(host_config_number(config, SETTING_HTTP_HEADER_TIMEOUT));
}

instant host_conn_deadline(const struct host_conn *conn)
{
    return instant_min(edge_conn_deadline(conn->edge), host_conn_handshake_deadline(conn));
}

static void host_conn_schedule(struct host_conn *conn)
{
    instant deadline = host_conn_deadline(conn);
    bool is_in = conn->in_deadlines.place != 0;

    if (deadline != INSTANT_NEVER && (!is_in || deadline < conn->in_deadlines.when))
        heap_set(&conn->http->deadlines, &conn->in_deadlines, deadline);
}

/* The bytes that can be written now. With TLS the edge's are sealed first, a piece at a time; they
 * stay the edge's until the socket has taken the piece, so that it knows who reads nothing. */
static struct slice host_conn_output(struct host_conn *conn)
{
    struct slice output = edge_conn_output(conn->edge);

    if (!conn->tls)
        return output;
    if (host_tls_output(conn->tls).size == 0)
        conn->sealed = host_tls_send(conn->tls, output);
    return host_tls_output(conn->tls);
}

static void host_conn_sent(struct host_conn *conn, size_t size)
{
    size_t left = edge_conn_output(conn->edge).size; /* none if the edge gave up */

    if (conn->tls) {
        host_tls_sent(conn->tls, size);
        if (host_tls_output(conn->tls).size != 0)
            return;
        size = conn->sealed < left ? conn->sealed : left;
        conn->sealed = 0;
    }
    edge_conn_sent(conn->edge, size);
}

/* Says that this is all, or a client with TLS could not tell it from a cut. */
static void host_conn_say_end(struct host_conn *conn)
{
    struct slice last;

    if (!conn->tls)
        return;
    host_tls_end(conn->tls);
    last = host_tls_output(conn->tls);
    if (last.size != 0)
        (void)host_sys_write(&conn->http->host->metrics, conn->io.fd, last.data, last.size);
}

/* Everything is said. What the client is still sending is read for a moment: a reset would eat our
 * answer. False: the connection is gone. */
static bool host_conn_linger(struct host_conn *conn)
{
    host_conn_say_end(conn);
    if (conn->is_ended || shutdown(conn->io.fd, SHUT_WR) != 0) {
        host_conn_free(conn);
        return false;
    }
    host_request_cancel_all(conn);
    conn->is_lingering = true;
    list_remove(&conn->in_unread);
    heap_set(&conn->http->deadlines, &conn->in_deadlines,
             instant_add(conn->http->host->now, LINGER_US));
    host_watch(conn->http->host->loop, &conn->io, EV_READ);
    return true;
}

/* --- requests */

/* There is too much to do: the answer is ours to give. Not a part of the loop that calls it, which
 * would clear this result for every request. */
static __attribute__((noinline)) void host_conn_refuse(struct host_conn *conn, uint32_t slot,
                                                       const struct op *op)
{
    bool is_write = op->kind == OP_PUT || op->kind == OP_DELETE || op->kind == OP_UPDATE;
    struct result result = {.kind = op->kind,
                            .status = STATUS_OVERLOAD,
                            .outcome = is_write ? OUTCOME_NOT_STORED : OUTCOME_NONE};

    edge_conn_reply(conn->edge, slot, conn->http->host->now, &result);
    metric_add(&conn->http->host->metrics, METRIC_REJECTED, 1);
}

bool host_conn_next(struct host_conn *conn, bool is_refusing, struct event *event)
{
    uint32_t slot;

    event->kind = EVENT_REQUEST;
    while (!conn->is_paused && edge_conn_next(conn->edge, &event->request.op, &slot)) {
        struct host_request *request = NULL;

        conn->waiter.size = 0;
        if (event->request.op.kind == OP_PAUSE) { /* until the next loop iteration */
            conn->is_paused = true;
            heap_set(&conn->http->deadlines, &conn->in_deadlines, conn->http->host->now);
        }
        /* The client of a blocking query expects to wait, so time in the queue does no harm. */
        if (!is_refusing || !host_admit_counts(&event->request.op) ||
            edge_conn_is_polling(conn->edge, slot))
            request = host_request_new(conn, slot, &event->request.op);
        if (request) {
            event->request.ticket = request->ticket;
            event->request.op.client = conn->client;
            return true;
        }
        host_conn_refuse(conn, slot, &event->request.op);
    }
    return edge_conn_is_finished(conn->edge) && host_request_cancel(conn, event);
}

void host_conn_pump(struct host_conn *conn, bool is_refusing)
{
    SCRATCH struct event event;

    while (host_conn_next(conn, is_refusing, &event))
        host_ask(conn->http->host, &event, 1);
}

void host_http_reply(struct host_http *http, ticket number, const struct result *result)
{
    struct host_request *request = host_request_find(http, number);
    struct host_conn *conn;

    if (!request)
        return;
    conn = request->conn;
    edge_conn_reply(conn->edge, request->slot, http->host->now, result);
    if (!result->is_more)
        host_request_end(http, request);
    host_conn_touch(conn);
}

/* --- reading */

static bool host_conn_write(struct host_conn *conn);

/* Whether the client speaks HTTP/2, or may yet; then it is nobody's here. */
static bool host_conn_is_h2(struct host_conn *conn)
{
    struct host_http *http = conn->http;
    struct slice bytes = edge_conn_unread(conn->edge);
    enum status status = host_h2_is_on(http->host) ? host_h2_begins(bytes) : STATUS_BAD;
    struct host_h2_client client = {.fd = conn->io.fd, .from = conn->from, .door = conn->door};

    if (status == STATUS_BAD)
        conn->door = NULL;
    if (status != STATUS_OK)
        return status == STATUS_INCOMPLETE;
    if (conn->tls)
        client.ssl = host_tls_leave(conn->tls, client.fd);
    if (list_is_empty(&conn->in_guests) && !conn->tls == !client.ssl) {
        ev_io_stop(http->host->loop, &conn->io);
        conn->io.fd = -1;
        http->count++;
        host_h2_take(http->h2, &client, bytes);
    } else {
        host_tls_socket_delete(client.ssl);
    }
    host_conn_free(conn);
    return true;
}

/* Takes what was read to the edge; nothing is the end of what the client sends. */
static void host_conn_take(struct host_conn *conn, struct slice bytes)
{
    enum status status = bytes.size == 0 ? STATUS_CLOSED : STATUS_OK;
    /* A full read is in the middle of a large body, where only an upload can start an op. */
    bool may_wait = bytes.size < HOST_READ_SIZE || edge_conn_is_uploading(conn->edge);
    struct edge_client client = {.unread = 0};

    conn->is_ended |= bytes.size == 0;
    conn->waiter.size += bytes.size;
    if (conn->tls && bytes.size != 0)
        status = host_tls_receive(conn->tls, &bytes);
    if (status == STATUS_BAD) {
        host_conn_linger(conn); /* with what there is to say about it */
        return;
    }
    if (conn->refusal && host_tls_is_established(conn->tls)) {
        if (host_conn_write(conn)) { /* the end of the handshake */
            (void)host_tls_send(conn->tls, slice_text(conn->refusal));
            host_conn_linger(conn);
        }
        return;
    }
    if (bytes.size != 0 && edge_conn_receive(conn->edge, conn->http->host->now, bytes) != STATUS_OK)
        conn->is_ended = false; /* it reads nothing more; what it says is flushed, then closed */
    if (conn->door && bytes.size != 0 && host_conn_is_h2(conn))
        return;
    if (conn->waiter.size > CLAIM_MIN) { /* much of it may have been answered by the edge */
        edge_conn_show(conn->edge, &client);
        conn->waiter.size = client.unread;
    }
    if (status == STATUS_OK && may_wait &&
        !host_admit_enter(&conn->http->admit, &conn->waiter, conn->http->host->now))
        return;
    if (status == STATUS_CLOSED) {
        host_conn_pump(conn, false);
        edge_conn_end(conn->edge);
    }
    host_http_hear(conn->http, conn, true);
}

/* Handles a failed read or write. A Redis client may close without waiting for its replies, so the
 * commands that have arrived still run. False: the connection is gone. */
static bool host_conn_broken(struct host_conn *conn)
{
    if (!conn->is_long_lived || conn->is_lingering) {
        host_conn_free(conn);
        return false;
    }
    conn->is_ended = true;
    edge_conn_break(conn->edge);
    host_conn_touch(conn);
    conn->http->host->is_restless = true;
    return true;
}

static void host_conn_read(struct host_conn *conn)
{
    struct host_http *http = conn->http;
    ssize_t size = host_sys_read(&http->host->metrics, conn->io.fd, http->room, HOST_READ_SIZE);

    if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
        return;
    if (size < 0 || (size == 0 && conn->is_lingering)) {
        (void)host_conn_broken(conn);
        return;
    }
    if (!conn->is_lingering)
        host_conn_take(conn, slice_of(http->room, (size_t)size));
}

static void host_conn_on_event(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_conn *conn = watcher->data;

    (void)loop;
    if (events & EV_WRITE)
        host_conn_touch(conn);
    if ((events & EV_READ) && list_is_empty(&conn->waiter.in_waiting))
        host_conn_read(conn);
    else if (events & EV_READ)
        host_watch(conn->http->host->loop, &conn->io,
                   conn->io.events & EV_WRITE); /* until it has had its turn */
}

/* --- writing */

/* All that was said on a stream is with the client: whoever says it may go on. */
static void host_conn_taken(struct host_conn *conn)
{
    if (!edge_conn_is_stream(conn->edge) || edge_conn_output(conn->edge).size != 0 ||
        list_is_empty(&conn->requests))
        return;

    struct event event = {.kind = EVENT_TAKEN};

    event.cancel.ticket = list_entry(conn->requests.prev, struct host_request, in_requests)->ticket;
    host_step(conn->http->host, &event);
    conn->http->host->is_restless = true; /* what it says to peers leaves with the next turn */
}

/* Writes once. False: the connection is gone. */
static bool host_conn_write(struct host_conn *conn)
{
    struct slice output = host_conn_output(conn);
    size_t unsent = edge_conn_output(conn->edge).size; /* with TLS, `output` is a part of it */
    ssize_t size;

    if (output.size == 0)
        return true;
    size = host_sys_write(&conn->http->host->metrics, conn->io.fd, output.data, output.size);
    if (size < 0 && errno != EAGAIN && errno != EWOULDBLOCK) {
        host_conn_sent(conn, output.size); /* discard the replies */
        return host_conn_broken(conn);
    }
    if (size <= 0)
        return true;
    host_conn_sent(conn, (size_t)size);
    host_conn_taken(conn);
    if (unsent >= REFLUSH_SIZE) {
        host_conn_touch(conn);
        conn->http->host->is_restless |= (size_t)size == output.size;
    }
    return true;
}

void host_conn_flush(struct host_conn *conn)
{
    size_t unsent;
    bool is_reading;

    if (conn->is_lingering || !host_conn_write(conn))
        return;
    (void)edge_conn_account(conn->edge);
    unsent = edge_conn_output(conn->edge).size;
    if (unsent == 0 && edge_conn_wants_close(conn->edge)) {
        host_conn_linger(conn);
        return;
    }
    if (conn->tls)
        unsent += host_tls_output(conn->tls).size;
    is_reading = host_conn_may_read(conn);
    host_watch(conn->http->host->loop, &conn->io,
               (is_reading ? EV_READ : 0) | (unsent != 0 ? EV_WRITE : 0));
    host_conn_schedule(conn);
}

/* --- life */

void host_conn_expire(struct host_conn *conn)
{
    struct host_http *http = conn->http;
    instant now = http->host->now, deadline;

    if (conn->is_lingering || instant_is_due(host_conn_handshake_deadline(conn), now)) {
        host_conn_free(conn);
        return;
    }
    conn->is_paused = false;
    if (list_is_empty(&conn->waiter.in_waiting) || !edge_conn_is_uploading(conn->edge))
        edge_conn_expire(conn->edge, now); /* otherwise the delay is not the client's */
    deadline = host_conn_deadline(conn);
    if (deadline != INSTANT_NEVER && deadline < now + EXPIRE_STEP_US)
        deadline = now + EXPIRE_STEP_US;
    heap_set(&http->deadlines, &conn->in_deadlines, deadline);
    host_conn_touch(conn);
}

/* The two that know what the bytes mean; false without memory. Whoever may open a Unix socket may
 * do everything, and needs no TLS. */
static bool host_conn_init(struct host_conn *conn, struct host *host,
                           const struct host_http_listener *listener, bool is_loopback)
{
    if (listener->has_tls)
        conn->tls = host_tls_conn_new(host->tls, edge_listener(listener->id)->plaintext_error);
    if (listener->has_tls && !conn->tls)
        return false;
    conn->edge = edge_conn_new(host->edge, listener->id, is_loopback, host->now);
    if (conn->edge && listener->is_unix)
        edge_conn_trust(conn->edge);
    return conn->edge != NULL;
}

/* Reports both ends of the connection to the front end. */
static void host_conn_reached(struct edge_conn *conn, int fd, const struct address *from)
{
    struct sockaddr_storage name;
    socklen_t size = sizeof name;

    if (getsockname(fd, (struct sockaddr *)&name, &size) == 0) {
        struct address here = host_socket_from(&name);

        edge_conn_set_addresses(conn, &here, from);
    }
}

struct host_conn *host_conn_new(struct host_http *http, int fd,
                                const struct host_http_listener *listener,
                                const struct address *from)
{
    struct host_conn *conn = calloc(1, sizeof *conn);
    bool is_loopback = listener->is_unix || address_is_loopback(from);
    int on = 1, unsent = UNSENT_MAX, silent_s = SILENT_S;

    if (!conn || !host_conn_init(conn, http->host, listener, is_loopback)) {
        if (conn)
            host_tls_conn_delete(conn->tls);
        free(conn);
        close(fd);
        return NULL;
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
    conn->is_long_lived = edge_listener(listener->id)->is_long_lived;
    if (conn->is_long_lived) {
        setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &silent_s, sizeof silent_s);
    }
    if (conn->is_long_lived || listener->id == LISTENER_CONSUL)
        host_conn_reached(conn->edge, fd, from);
    else
        edge_conn_set_addresses(conn->edge, &(struct address){0}, from);
    conn->http = http;
    conn->opened = http->host->now;
    if (!listener->is_unix) {
        conn->from = *from;
        conn->client = hash_xxh64(0, from->ip, sizeof from->ip);
    }
    list_init(&conn->requests);
    list_init(&conn->in_turn);
    list_init(&conn->in_guests);
    list_init(&conn->in_unread);
    list_init(&conn->waiter.in_waiting);
    conn->waiter.is_patient = listener->id == LISTENER_RESP;
    list_push_back(&http->conns, &conn->in_conns);
    ev_io_init(&conn->io, host_conn_on_event, fd, EV_READ);
    ev_set_priority(&conn->io, HOST_PRIORITY_REST);
    conn->io.data = conn;
    ev_io_start(http->host->loop, &conn->io);
    host_conn_schedule(conn);
    conn->is_lane = listener->is_lane;
    conn->is_tls = conn->tls || listener->is_tls;
    if (!conn->is_lane && edge_listener(listener->id)->routes)
        conn->door = listener;
    http->count += !conn->is_lane;
    return conn;
}
