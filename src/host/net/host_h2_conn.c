/* host_h2_conn.c: one client. Its bytes go to the library that knows frames, and the library's go
 * back; what it says of streams goes to their lanes. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "host_h2_impl.h"
#include "host_tls.h"
#include "os/host_sys.h"
#include "core/host_watch.h"

#define READS_MAX 4u         /* per event */
#define OUT_SIZE (64u << 10) /* bytes that are written at once */

/* --- what the library says */

static struct h2_lane *lane_of(nghttp2_session *session, int32_t id)
{
    return nghttp2_session_get_stream_user_data(session, id);
}

static int h2_on_begin_frame(nghttp2_session *session, const nghttp2_frame_hd *frame, void *context)
{
    struct h2_conn *conn = context;

    if (frame->type != NGHTTP2_HEADERS || conn->is_call ||
        h2_ids_use(&conn->ids, (uint32_t)frame->stream_id))
        return 0;
    return nghttp2_session_terminate_session(session, NGHTTP2_PROTOCOL_ERROR) == 0
               ? 0
               : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int h2_on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *context)
{
    struct h2_conn *conn = context;

    (void)session;
    conn->head_id = frame->hd.stream_id;
    conn->head_at = conn->h2->host->now;
    h2_fields_clear(&conn->fields);
    return 0;
}

static int h2_on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                        size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                        void *context)
{
    struct h2_conn *conn = context;

    (void)session;
    (void)frame;
    (void)flags;
    h2_fields_add(&conn->fields, slice_of(name, name_size), slice_of(value, value_size));
    return 0;
}

static int h2_on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *context)
{
    struct h2_conn *conn = context;
    bool is_end = frame->hd.flags & NGHTTP2_FLAG_END_STREAM;
    bool is_head = frame->hd.type == NGHTTP2_HEADERS;
    struct h2_lane *lane = lane_of(session, frame->hd.stream_id);

    conn->head_id = 0; /* no frame can come inside a header block */
    if (is_head && conn->is_call)
        h2_call_head(conn, lane, is_end);
    else if (is_head && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
        h2_lane_ask(conn, frame->hd.stream_id, is_end);
    else if (lane && is_end && (is_head || frame->hd.type == NGHTTP2_DATA))
        h2_lane_asked(lane, is_head ? &conn->fields : NULL);
    if (conn->is_call && is_end &&
        nghttp2_session_get_stream_local_close(session, frame->hd.stream_id) == 0)
        (void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                        NGHTTP2_NO_ERROR); /* the rest is of no use */
    return 0;
}

/* The window of the connection is wide open: a stream that nobody reads stops only itself. */
static int h2_on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *bytes,
                      size_t size, void *context)
{
    struct h2_lane *lane = lane_of(session, id);

    (void)flags;
    (void)context;
    (void)nghttp2_session_consume_connection(session, size);
    if (lane)
        h2_lane_data(lane, slice_of(bytes, size));
    return 0;
}

/* Whoever has its answer need not send the rest of its request (RFC 9113 section 8.1). But clients
 * lose a refusal when a reset comes right behind it. Behind a success it does: else
 * curl 7.88 never ends. */
static int h2_on_sent(nghttp2_session *session, const nghttp2_frame *frame, void *context)
{
    const struct h2_conn *conn = context;
    bool is_message = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    struct h2_lane *lane = lane_of(session, frame->hd.stream_id);

    if (!is_message || conn->is_call || !lane || !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM) ||
        nghttp2_session_get_stream_remote_close(session, frame->hd.stream_id) != 0)
        return 0;
    if (lane->is_refusal)
        lane->told = conn->h2->host->now;
    else
        h2_lane_reset(lane, NGHTTP2_NO_ERROR);
    return 0;
}

static int h2_on_close(nghttp2_session *session, int32_t id, uint32_t error, void *context)
{
    struct h2_conn *conn = context;
    struct h2_lane *lane = lane_of(session, id);

    if (id == conn->head_id)
        conn->head_id = 0;
    if (lane && conn->is_call)
        h2_call_done(lane, error);
    else if (lane)
        h2_lane_leave(lane, error == NGHTTP2_NO_ERROR);
    if (list_is_empty(&conn->lanes)) {
        conn->since = conn->h2->host->now;
        list_remove(&conn->in_conns);
        list_push_back(&conn->h2->conns, &conn->in_conns);
    }
    return 0;
}

void h2_conn_callbacks(nghttp2_session_callbacks *callbacks)
{
    nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks, h2_on_begin_frame);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, h2_on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, h2_on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, h2_on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, h2_on_data);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, h2_on_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, h2_on_close);
}

/* --- bytes */

static ssize_t conn_read(struct h2_conn *conn, void *into, size_t size)
{
    const struct host_h2_client *client = &conn->client;

    return client->ssl ? host_tls_socket_read(client->ssl, client->fd, into, size)
                       : host_sys_read(&conn->h2->host->metrics, client->fd, into, size);
}

/* Writes once. False: the client is gone. */
static bool conn_write(struct h2_conn *conn)
{
    const struct host_h2_client *client = &conn->client;
    const uint8_t *bytes = conn->out.data + conn->sent;
    size_t left = conn->out.size - conn->sent;
    ssize_t size = client->ssl ? host_tls_socket_write(client->ssl, client->fd, bytes, left)
                               : host_sys_write(&conn->h2->host->metrics, client->fd, bytes, left);

    if (size < 0)
        return errno == EAGAIN;
    conn->since = conn->h2->host->now;
    conn->sent += (size_t)size;
    if (conn->sent == conn->out.size) {
        conn->sent = 0;
        buffer_clear(&conn->out, H2_KEEP_MAX);
    }
    return true;
}

/* Gathers frames, since most are small. */
static bool conn_gather(struct h2_conn *conn)
{
    while (conn->out.size < OUT_SIZE) {
        const uint8_t *bytes;
        ssize_t size = nghttp2_session_mem_send(conn->session, &bytes);

        if (size <= 0)
            return size == 0;
        if (!buffer_append(&conn->out, bytes, (size_t)size))
            return false;
    }
    return true;
}

static void conn_watch(struct h2_conn *conn)
{
    host_watch(conn->h2->host->loop, &conn->io, EV_READ | (conn->out.size > 0 ? EV_WRITE : 0));
}

/* Everything is said. What the client is still sending is read for a moment: a reset would eat the
 * end of the last answer. */
static void conn_linger(struct h2_conn *conn)
{
    host_tls_socket_end(conn->client.ssl);
    if (shutdown(conn->client.fd, SHUT_WR) != 0) {
        h2_conn_free(conn);
        return;
    }
    conn->is_lingering = true;
    conn->since = conn->h2->host->now;
    conn_watch(conn);
}

/* Whether the lane of a call has all that came. */
static bool conn_is_passed_on(const struct h2_conn *conn)
{
    return list_is_empty(&conn->lanes) ||
           list_entry(conn->lanes.next, struct h2_lane, in_lanes)->up.size == 0;
}

/* An instance that says no more is gone when what it said is passed on. */
static void conn_break(struct h2_conn *conn)
{
    ev_io_stop(conn->h2->host->loop, &conn->io);
    conn->is_broken = true;
    h2_conn_soon(conn);
}

void h2_conn_soon(struct h2_conn *conn)
{
    ev_feed_event(conn->h2->host->loop, &conn->next, EV_CUSTOM);
}

void h2_conn_on_next(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct h2_conn *conn = watcher->data;
    bool is_moving;

    (void)loop;
    (void)events;
    if (conn->is_broken && conn_is_passed_on(conn)) {
        h2_conn_free(conn);
        return;
    }
    if (conn->is_lingering || conn->is_broken)
        return;
    do {
        bool is_good = conn_gather(conn);

        is_moving = conn->out.size > 0;
        if (!is_good || (is_moving && !conn_write(conn))) {
            h2_conn_free(conn);
            return;
        }
    } while (is_moving && conn->out.size == 0);
    if (conn->out.size > 0 || nghttp2_session_want_read(conn->session))
        conn_watch(conn);
    else if (conn->is_call)
        conn_break(conn);
    else
        conn_linger(conn);
}

bool h2_conn_hear(struct h2_conn *conn, struct slice bytes)
{
    if (nghttp2_session_mem_recv(conn->session, bytes.data, bytes.size) < 0) {
        h2_conn_free(conn);
        return false;
    }
    h2_conn_soon(conn);
    return true;
}

void h2_conn_on_event(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct h2_conn *conn = watcher->data;
    uint8_t *room = conn->h2->room;

    for (unsigned i = 0; (events & EV_READ) && i < READS_MAX; i++) {
        ssize_t size = conn_read(conn, room, HOST_READ_SIZE);

        if (size < 0 && errno == EAGAIN)
            break;
        if (size <= 0 && conn->is_call) {
            conn_break(conn);
            return;
        }
        if (size <= 0) {
            h2_conn_free(conn);
            return;
        }
        if (!conn->is_lingering && !h2_conn_hear(conn, slice_of(room, (size_t)size)))
            return;
        if (!host_tls_socket_waits(conn->client.ssl))
            break;
    }
    if (host_tls_socket_waits(conn->client.ssl)) /* the loop would not tell */
        ev_feed_event(loop, watcher, EV_READ);
    if (events & EV_WRITE)
        h2_conn_soon(conn);
}

void h2_conn_free(struct h2_conn *conn)
{
    struct host_h2 *h2 = conn->h2;
    struct list *link;

    while ((link = list_pop_front(&conn->lanes)) || (link = list_pop_front(&conn->idle)))
        h2_lane_free(list_entry(link, struct h2_lane, in_lanes));
    ev_io_stop(h2->host->loop, &conn->io);
    ev_timer_stop(h2->host->loop, &conn->next); /* forgets that it was fed */
    nghttp2_session_del(conn->session);
    host_tls_socket_delete(conn->client.ssl);
    close(conn->client.fd);
    list_remove(&conn->in_conns);
    host_origin_remove(&conn->origin);
    h2_fields_close(&conn->fields);
    buffer_close(&conn->out);
    if (conn->call)
        host_h2_call_detach(conn->call);
    if (!conn->is_call)
        h2->home.left(h2->home.context);
    free(conn);
}
