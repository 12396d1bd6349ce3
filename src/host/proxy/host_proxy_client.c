/* host_proxy_client.c: a client, and its requests one after the other.
 *
 *   next --head--> asking: body -> instance, answer -> client --all has left--> next, or the end
 */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "hash.h"
#include "host_proxy.h"
#include "net/host_tls.h"

#define UNSENT_MAX (128 << 10) /* bytes the kernel holds for a client that does not read them */
#define POURS_MAX 4u           /* buffers of a copy that are sent in one turn */

/* --- requests */

bool host_proxy_client_head(const struct host_proxy_client *client, struct proxy_head *head)
{
    const struct host_proxy_room *out = client->up.out;

    if (client->port > 0) {
        memset(head, 0, sizeof *head);
        return true;
    }
    if (!out || proxy_request_read(head, slice_of(out->bytes, out->ready)) != STATUS_OK)
        return false;
    head->route_name = client->options.route_name; /* the path or the host may be rewritten */
    return true;
}

/* Has an instance asked. */
static void client_ask(struct host_proxy_client *client, struct proxy_head *head)
{
    struct host_proxy_room *out = host_proxy_room(client->up.rooms, &client->up.out);
    SCRATCH uint8_t room[PROXY_HEAD_MAX], buffer[PROXY_SITE_TARGET_MAX];
    struct writer writer, lines = writer_over(room, sizeof room);
    struct writer target = writer_over(buffer, sizeof buffer);

    if (!out) {
        host_proxy_client_tell(client, 503, "this peer is out of memory");
        return;
    }
    client->inner = proxy_site_rewrite(client->proxy->table, head, &target) ? &client->proxy->site
                    : proxy_is_for_s3(client->proxy->table, head)           ? &client->proxy->s3
                                                                            : NULL;
    proxy_cache_ask(&client->visit, head, &lines);
    if (client->options.route_name != 0 && client->inner != &client->proxy->site) {
        proxy_options_apply(&client->options, head, &target);
        client->who.headers = blob_slice(client->options.request_headers);
    }
    client->who.lines = writer_done(&lines);
    writer = writer_over(out->bytes, HOST_PROXY_BYTES);
    proxy_request_write(head, &client->who, &writer);
    client->who.lines = client->who.headers = SLICE_NONE;
    out->ready = out->size = (uint32_t)writer.size;
    proxy_budget_asked(&client->proxy->budget);
    if (writer.is_full || target.is_full)
        host_proxy_client_tell(client, 431, "the request headers are too large to forward");
    else
        host_proxy_ask(client, head);
}

/* Applies the options of the request's route. With PROXY_VERIFY the client is waiting. */
static enum proxy_decision client_admit(struct host_proxy_client *client, struct proxy_head *head,
                                        struct proxy_admission *admission)
{
    struct host_proxy *proxy = client->proxy;
    struct proxy_ask ask = {.head = head,
                            .client = client->who.address,
                            .is_tls = client->who.is_tls,
                            .is_trusted = client->who.is_trusted,
                            .now = proxy->host->now};
    bool is_counted = client->is_counted || client->visit.page; /* a cache lookup is under way */
    enum proxy_decision decision =
        proxy_request_admit(proxy->table, &ask, is_counted, &client->options, admission);

    client->is_counted = true;
    if (decision != PROXY_FORWARD) /* it may have waited for a cache entry that it must not get */
        host_proxy_cache_leave(client, false);
    if (decision == PROXY_VERIFY && host_proxy_login_wait(client, &admission->login))
        return PROXY_VERIFY;
    if (client->timed.wait == PROXY_WAIT_LOGIN)
        host_proxy_wait(proxy, &client->timed, PROXY_WAIT_MOVE);
    if (decision != PROXY_VERIFY)
        return decision;
    admission->status = 503;
    admission->text = "too many passwords are waiting to be verified";
    admission->lines = slice_text("Retry-After: 1\r\n");
    return PROXY_RESPOND;
}

/* `own` is the response if the proxy sends it itself, and otherwise NULL. */
static void client_begin(struct host_proxy_client *client, struct proxy_head *head,
                         enum proxy_cached cached, const struct proxy_admission *own)
{
    bool needs_filter = proxy_filter_is_needed(&client->options);

    client->is_asking = true;
    client->began = client->proxy->host->now;
    client->is_counted = client->is_login_late = false;
    client->is_answered = client->is_tunnel = client->is_shut = false;
    client->is_head = slice_equal(head->method, slice_text("HEAD"));
    client->is_idempotent = proxy_is_idempotent(head);
    client->may_move = proxy_is_safe(head);
    client->doubted = 0;
    client->is_http10 = head->is_http10;
    client->is_closing |= head->is_closing || client->proxy->is_leaving;
    client->tries = 0;
    client->last[0] = client->last[1] = NULL;
    client->up.body = proxy_body_of_request(head);
    client->up.body.allowed = client->options.max_body;
    client->up.body.is_limited = client->options.max_body > 0;
    client->up.is_kept = true;
    host_proxy_log_begin(client, head);
    if (needs_filter)
        client->down.filter = proxy_filter_new(&client->options, client->is_head);
    if (needs_filter && !client->down.filter) {
        host_proxy_cache_leave(client, false);
        host_proxy_client_tell(client, 503, "this peer is out of memory");
    } else if (own) {
        host_proxy_client_respond(client, own);
    } else if (cached == PROXY_CACHE_HIT) {
        host_proxy_cache_tell(client);
    } else if (cached == PROXY_CACHE_ONLY) {
        host_proxy_cache_leave(client, false);
        host_proxy_client_tell(
            client, 504, "the response is not cached, and the request specified only-if-cached");
    } else {
        client_ask(client, head);
    }
}

/* Reads the next request. False: it has not come. */
static bool client_next(struct host_proxy_client *client)
{
    struct slice bytes = host_proxy_unread(&client->up);
    SCRATCH struct proxy_head head;
    SCRATCH struct proxy_admission admission;
    enum proxy_decision decision;
    enum proxy_cached cached;
    enum status status;

    if (!list_is_empty(&client->in_page))
        return false;
    status = bytes.size == 0 ? STATUS_INCOMPLETE : proxy_request_read(&head, bytes);
    if (status == STATUS_INCOMPLETE) {
        enum host_proxy_wait wait = bytes.size == 0 ? PROXY_WAIT_NEXT : PROXY_WAIT_HEAD;

        if (client->timed.wait != wait)
            host_proxy_wait(client->proxy, &client->timed, wait);
        return false;
    }
    if (status != STATUS_OK) {
        client->is_closing = true;
        client->is_head = false;
        client->up.body.is_done = false; /* what follows cannot be told apart */
        host_proxy_log_begin(client, &head);
        host_proxy_client_tell(client, head.refusal, head.fault);
        return true;
    }
    client->who.is_trusted = host_proxy_trusts(client);
    client->is_authenticated |= proxy_authenticates_connection(&head);
    decision = client_admit(client, &head, &admission);
    if (decision == PROXY_VERIFY)
        return false;
    cached = decision == PROXY_RESPOND ? PROXY_CACHE_ASK : host_proxy_cache_enter(client, &head);
    if (cached == PROXY_CACHE_WAIT)
        return false;
    client_begin(client, &head, cached, decision == PROXY_RESPOND ? &admission : NULL);
    host_proxy_took(&client->up, head.size);
    return true;
}

/* --- answers */

static bool answer_write(struct host_proxy_client *client, const struct proxy_head *head)
{
    struct host_proxy_server *server = client->server;
    struct host_proxy_room *out = host_proxy_room(client->down.rooms, &client->down.out);
    bool shows = host_config_number(client->proxy->host->config, SETTING_PROXY_SHOWS_INSTANCE) != 0;
    char cookie[PROXY_COOKIE_SIZE];
    struct proxy_told told = {.is_http10 = client->is_http10,
                              .is_closing = client->is_closing,
                              .is_tls = client->who.is_tls};
    uint8_t room[256];
    struct writer writer, lines = writer_over(room, sizeof room);

    if (!out)
        return false;
    proxy_cache_lines(&client->visit, client->proxy->host->now, &lines);
    told.lines = writer_done(&lines);
    if (shows)
        told.served_by = server->target->id;
    if (client->cookie_path[0] != 0) {
        proxy_cookie(server->target, cookie);
        told.cookie = slice_of(cookie, sizeof cookie);
        told.cookie_path = slice_text(client->cookie_path);
    }
    writer = writer_over(out->bytes + out->size, HOST_PROXY_BYTES - out->size);
    proxy_answer_write(head, &told, &writer);
    if (client->down.filter && writer.size >= PROXY_HEAD_MAX) /* the filter could not parse it */
        return false;
    host_proxy_log_head(client, head->status, writer.size);
    out->size += (uint32_t)writer.size;
    out->ready = out->size;
    return !writer.is_full;
}

/* What is known once the answer itself begins. */
static void answer_begin(struct host_proxy_client *client, const struct proxy_head *head)
{
    struct host_proxy_server *server = client->server;
    bool is_endless;

    client->is_answered = true;
    client->is_tunnel = head->status == 101;
    client->down.body = proxy_body_of_answer(head, client->is_head);
    client->down.body.is_plain = client->is_http10;
    is_endless = client->down.body.framing == PROXY_ENDLESS;
    client->down.body.is_cut = is_endless && !client->is_tunnel && !client->is_http10;
    client->is_closing |= (is_endless && !client->down.body.is_cut) || !client->up.body.is_done;
    if (client->is_tunnel)
        client->up.body = (struct proxy_body){.framing = PROXY_ENDLESS};
    client->up.is_kept = false; /* it is not sent again */
    if (client->up.out && client->up.out->at == client->up.out->size)
        host_proxy_room_drop(client->up.rooms, &client->up.out);
    server->is_last = head->is_closing;
    server->is_failing = head->status >= 502 && head->status <= 504;
    host_proxy_server_begins(server);
}

bool host_proxy_client_answer(struct host_proxy_client *client, const char **why)
{
    SCRATCH struct proxy_head head;

    while (!client->is_answered) {
        struct slice bytes = host_proxy_unread(&client->down);
        enum status status = bytes.size == 0 ? STATUS_INCOMPLETE : proxy_answer_read(&head, bytes);

        if (status == STATUS_INCOMPLETE)
            return true;
        *why = head.fault;
        if (status != STATUS_OK)
            return false;
        if (head.status >= 200 || head.status == 101)
            answer_begin(client, &head);
        if (client->is_answered && host_proxy_cache_answer(client, &head))
            return true;
        head.is_chunked |= client->is_answered && client->down.body.is_cut;
        *why = "its headers are too large to forward";
        if ((client->is_answered || !client->is_http10) && !answer_write(client, &head))
            return false;
        host_proxy_took(&client->down, head.size);
    }
    return true;
}

/* --- what moves */

/* Everything is said. What the client is still sending is read for a moment: a reset would eat the
 * answer. */
static void client_close(struct host_proxy_client *client)
{
    bool is_quiet = client->up.body.is_done && !client->up.unread;

    host_tls_socket_end(client->end.ssl);
    if (is_quiet || client->is_ended || shutdown(client->io.fd, SHUT_WR) != 0) {
        host_proxy_client_free(client);
        return;
    }
    client->is_lingering = true;
    host_proxy_pipe_close(&client->up);
    host_proxy_wait(client->proxy, &client->timed, PROXY_WAIT_LINGER);
    host_proxy_watch(client->proxy, &client->io, EV_READ);
}

static void client_refuse_body(struct host_proxy_client *client)
{
    if (client->up.body.is_too_large)
        host_proxy_client_tell(client, 413, "the request body is too large");
    else
        host_proxy_client_tell(client, 400, "invalid framing of the request body");
}

/* To the instance. */
static void client_move_up(struct host_proxy_client *client)
{
    struct host_proxy_server *server = client->server;
    size_t left;
    enum status status;

    if (!server || server->is_connecting || server->is_deaf)
        return;
    left = host_proxy_left(&client->up);
    status = host_proxy_drain(&client->up, &server->end);
    server->is_sent |= host_proxy_left(&client->up) != left || !client->up.is_kept;
    if (status == STATUS_BAD && !client->is_answered) {
        host_proxy_server_free(server, PROXY_LEFT);
        client->up.body.is_done = false;
        client_refuse_body(client);
    } else if (status != STATUS_OK) {
        server->is_deaf = true; /* reading tells the rest */
    } else if (client->is_tunnel && client->up.body.is_done && !client->is_shut &&
               host_proxy_left(&client->up) == 0) {
        client->is_shut = true;
        host_tls_socket_end(server->end.ssl);
        (void)shutdown(server->end.fd, SHUT_WR);
    }
}

/* To the client. False: it is gone. */
static bool client_move_down(struct host_proxy_client *client)
{
    enum status status = host_proxy_drain(&client->down, &client->end);

    for (unsigned i = 0; status == STATUS_OK && host_proxy_left(&client->down) == 0 &&
                         host_proxy_cache_pour(client) && i < POURS_MAX;
         i++)
        status = host_proxy_drain(&client->down, &client->end);
    if (status != STATUS_OK) { /* an answer that is malformed must not look complete */
        host_proxy_client_free(client);
        return false;
    }
    if (client->server && client->is_answered && client->down.body.is_done &&
        !host_proxy_stream_stays(client))
        host_proxy_server_done(client->server);
    if (!client->visit.is_told && client->is_answered && client->down.body.is_done)
        host_proxy_cache_leave(client, true);
    return true;
}

/* Of a body that nobody wants any more nothing is read until the answer has left. */
static bool client_reads(const struct host_proxy_client *client)
{
    return !client->is_ended && (client->server || client->up.body.is_done) &&
           host_proxy_has_room(&client->up);
}

static void client_watch(struct host_proxy_client *client)
{
    bool is_reading = client_reads(client);

    if (is_reading && host_tls_socket_waits(client->end.ssl))
        ev_feed_event(client->proxy->host->loop, &client->io, EV_READ);
    host_proxy_watch(client->proxy, &client->io,
                     (is_reading ? EV_READ : 0) |
                         (host_proxy_left(&client->down) > 0 ? EV_WRITE : 0));
    if (client->server)
        host_proxy_server_watch(client->server);
}

void host_proxy_client_turn(struct host_proxy_client *client)
{
    if (client->is_lingering)
        return;
    while (client->is_asking || client_next(client)) {
        if (client->queue) {
            client_watch(client);
            return;
        }
        client_move_up(client);
        if (!client_move_down(client))
            return;
        if (client->server || host_proxy_left(&client->down) > 0) {
            host_proxy_wait(client->proxy, &client->timed,
                            client->is_tunnel                ? PROXY_WAIT_TUNNEL
                            : client->options.timeout_ms > 0 ? PROXY_WAIT_ROUTE
                                                             : PROXY_WAIT_MOVE);
            client_watch(client);
            return;
        }
        host_proxy_log_end(client);
        if (client->is_closing) {
            client_close(client);
            return;
        }
        client->is_asking = false;
        proxy_filter_delete(client->down.filter);
        client->down.filter = NULL;
        proxy_options_close(&client->options);
        host_proxy_cache_leave(client, true);
        host_proxy_room_drop(client->up.rooms, &client->up.out);
    }
    if (client->is_ended)
        host_proxy_client_free(client);
    else
        client_watch(client);
}

/* --- reading */

/* Handles the end of the client's input, and returns false if that frees the client. A TCP client
 * may still want the response to a complete request, but an HTTP/2 stream has been cancelled. */
static bool client_end(struct host_proxy_client *client)
{
    client->is_ended = client->is_closing = true;
    if (client->is_tunnel || client->port > 0)
        client->up.body.is_done = true;
    if (client->is_asking && client->up.body.is_done && !client->queue && !client->is_lane)
        return true;
    host_proxy_client_free(client);
    return false;
}

static bool client_read(struct host_proxy_client *client)
{
    bool is_body = client->is_asking && !client->up.body.is_done;
    ssize_t size;

    if (client->is_lingering)
        host_proxy_room_drop(client->up.rooms, &client->up.unread);
    size = is_body && !client->is_lingering ? host_proxy_fill(&client->up, &client->end)
                                            : host_proxy_hear(&client->up, &client->end);
    if (size > 0 || (size < 0 && (errno == EAGAIN || errno == EMSGSIZE)))
        return true;
    if (size == 0 && !client->is_lingering)
        return client_end(client);
    if (size < 0 && errno == EBADMSG && !client->is_answered) {
        if (client->server)
            host_proxy_server_free(client->server, PROXY_LEFT);
        client_refuse_body(client);
        return true;
    }
    host_proxy_client_free(client);
    return false;
}

/* Whether the client speaks HTTP/2, or may yet; then it is nobody's here. */
static bool client_is_h2(struct host_proxy_client *client)
{
    struct host_proxy *proxy = client->proxy;
    struct slice bytes = host_proxy_unread(&client->up);
    enum status status = host_h2_is_on(proxy->host) ? host_h2_begins(bytes) : STATUS_BAD;
    const struct host_h2_client taken = {client->io.fd, client->end.ssl, client->from, NULL};

    client->is_known = status == STATUS_BAD;
    if (status != STATUS_OK)
        return status == STATUS_INCOMPLETE;
    ev_io_stop(proxy->host->loop, &client->io);
    client->io.fd = -1;
    client->end.ssl = NULL;
    proxy->count++;
    host_h2_take(proxy->h2, &taken, bytes);
    host_proxy_client_free(client);
    return true;
}

static void client_on_event(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct host_proxy_client *client = watcher->data;

    (void)loop;
    if (client->is_foreign && !host_proxy_stream_source(client))
        return;
    if (!(events & EV_READ) || !(client->is_lingering || client_reads(client)) ||
        client_read(client)) {
        if (client->is_known || !client_is_h2(client))
            host_proxy_client_turn(client);
    }
}

/* --- life */

void host_proxy_client_late(struct host_proxy_client *client)
{
    if (client->timed.wait == PROXY_WAIT_COPY) {
        host_proxy_cache_late(client);
    } else if (client->timed.wait == PROXY_WAIT_LOGIN) {
        client->is_login_late = true;
    } else if (client->timed.wait == PROXY_WAIT_HEAD) {
        client->is_closing = true;
        client->up.body.is_done = false;
        host_proxy_client_tell(client, 408,
                               "timed out reading the request headers (http.header_timeout)");
    } else if (client->queue) {
        host_proxy_queue(client, NULL);
        host_proxy_client_tell(client, 503,
                               "every instance has reached its limit of concurrent requests");
    } else if (client->timed.wait == PROXY_WAIT_MOVE && client->server && !client->is_answered) {
        host_proxy_server_free(client->server, PROXY_FAILED);
        host_proxy_client_tell(client, 504, "the instance did not respond in time (proxy.timeout)");
    } else if (client->timed.wait == PROXY_WAIT_ROUTE && client->server && !client->is_answered) {
        host_proxy_server_free(client->server, PROXY_FAILED);
        host_proxy_client_tell(client, 504,
                               "the instance did not respond within the route's timeout");
    } else {
        host_proxy_client_free(client);
        return;
    }
    host_proxy_client_turn(client);
}

/* Whether a client takes the end of its connection for that of the body. */
static bool ends_with_close(const struct proxy_body *body)
{
    return !body->is_done && !body->is_cut &&
           (body->framing == PROXY_ENDLESS || (body->framing == PROXY_CHUNKED && body->is_plain));
}

void host_proxy_client_free(struct host_proxy_client *client)
{
    struct host_proxy *proxy = client->proxy;

    if (client->is_answered && ends_with_close(&client->down.body))
        host_proxy_reset(client->io.fd); /* half an answer must not look like a whole one */
    if (client->server && client->is_tunnel && !client->up.body.is_done)
        host_proxy_reset(client->server->end.fd);
    if (client->server)
        host_proxy_server_free(client->server, PROXY_LEFT);
    if (client->pinned)
        host_proxy_server_free(client->pinned, PROXY_LEFT);
    host_proxy_queue(client, NULL);
    host_proxy_log_end(client);
    host_proxy_cache_leave(client, client->is_answered && client->down.body.is_done);
    host_proxy_wait(proxy, &client->timed, PROXY_WAITS);
    host_proxy_pipe_close(&client->up);
    host_proxy_pipe_close(&client->down);
    proxy_options_close(&client->options);
    ev_io_stop(proxy->host->loop, &client->io);
    host_tls_socket_delete(client->end.ssl);
    if (client->io.fd >= 0)
        close(client->io.fd);
    host_origin_remove(&client->origin);
    proxy->count -= !client->is_lane;
    metric_set(&proxy->host->metrics, METRIC_PROXY_CLIENTS, proxy->count);
    free(client);
}

void host_proxy_client_name(struct host_proxy_client *client, const struct address *from)
{
    struct address bare = *from;
    size_t size;

    client->from = *from;
    bare.port = 0;
    size = strlen(address_format(&bare, client->text)) - 2; /* without ":0" */
    client->who.address =
        from->family == 6 ? slice_of(client->text + 1, size - 2) : slice_of(client->text, size);
}

void host_proxy_client_serve(void *context, int fd, const struct host_h2_client *client)
{
    struct host_proxy *proxy = context;
    struct host_proxy_client *lane = host_proxy_client_new(proxy, fd, &client->from, false);

    if (!lane)
        return;
    lane->who.is_tls = client->ssl != NULL;
    lane->is_known = lane->is_lane = true;
    metric_set(&proxy->host->metrics, METRIC_PROXY_CLIENTS, --proxy->count);
}

void host_proxy_client_left(void *context)
{
    struct host_proxy *proxy = context;

    metric_set(&proxy->host->metrics, METRIC_PROXY_CLIENTS, --proxy->count);
}

struct host_proxy_client *host_proxy_client_new(struct host_proxy *proxy, int fd,
                                                const struct address *from, bool is_tls)
{
    struct host_proxy_client *client = calloc(1, sizeof *client);
    int on = 1, unsent = UNSENT_MAX;

    if (client && is_tls)
        client->end.ssl = host_tls_socket_new(
            proxy->certs, fd, host_h2_is_on(proxy->host) ? HOST_ALPN_HTTP : HOST_ALPN_HTTP1);
    if (!client || (is_tls && !client->end.ssl)) {
        free(client);
        close(fd);
        return NULL;
    }
    client->end.metrics = &proxy->host->metrics;
    client->end.fd = fd;
    client->who.is_tls = is_tls;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
    client->proxy = proxy;
    host_proxy_client_name(client, from);
    client->up.rooms = client->down.rooms = &proxy->rooms;
    client->up.body.is_done = client->down.body.is_done = true;
    list_init(&client->timed.in_waits);
    list_init(&client->in_page);
    client->timed.wait = PROXY_WAITS;
    ev_io_init(&client->io, client_on_event, fd, EV_READ);
    ev_set_priority(&client->io, HOST_PRIORITY_REST);
    client->io.data = client;
    ev_io_start(proxy->host->loop, &client->io);
    host_proxy_wait(proxy, &client->timed, PROXY_WAIT_NEXT);
    metric_set(&proxy->host->metrics, METRIC_PROXY_CLIENTS, ++proxy->count);
    return client;
}
