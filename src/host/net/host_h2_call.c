/* host_h2_call.c: the other way round: a request of HTTP/1.1 comes from a lane and goes to an
 * instance that speaks HTTP/2, the answer comes back. One at a time, so a connection that waits is
 * one that waits in HTTP/1.1. When anything is odd it ends, for what follows could be taken for a
 * request. */
#include <unistd.h>

#include "host_h2_impl.h"

#define WINDOW_MAX (1 << 20) /* bytes of an answer that may be on their way */

static void call_break(struct h2_lane *lane)
{
    lane->conn->is_broken = true;
    h2_conn_soon(lane->conn);
}

/* --- the request */

static bool call_ask(struct h2_lane *lane, const struct proxy_head *head)
{
    const nghttp2_data_provider body = h2_lane_body(lane);
    SCRATCH nghttp2_nv fields[PROXY_FIELDS_MAX + 5];
    size_t count = 4;

    fields[0] = h2_lane_field(slice_text(":method"), head->method);
    fields[1] =
        h2_lane_field(slice_text(":scheme"), slice_text(lane->conn->client.ssl ? "https" : "http"));
    fields[2] = h2_lane_field(slice_text(":path"), head->target);
    fields[3] = h2_lane_field(slice_text(":authority"), head->authority);
    count = h2_lane_fields(head, fields, count);
    lane->request = (struct h2_message){.is_head = slice_equal(head->method, slice_text("HEAD"))};
    lane->body = proxy_body_of_request(head);
    lane->chunks = (struct h2_chunks){.left = 0};
    lane->is_done = lane->body.is_done;
    lane->is_asked = lane->is_answered = false;
    if (lane->conn->call)
        lane->conn->call->is_submitted = true;
    lane->id = nghttp2_submit_request(lane->conn->session, NULL, fields, count,
                                      lane->is_done ? NULL : &body, lane);
    return lane->id > 0;
}

void h2_call_read(struct h2_lane *lane)
{
    SCRATCH struct proxy_head head;
    struct slice bytes = h2_lane_unread(lane);
    enum status status;

    if (lane->conn->is_broken)
        lane->taken = lane->down.size;
    if (lane->is_ended) { /* whoever asked is gone */
        buffer_clear(&lane->up, 0);
        call_break(lane);
        return;
    }
    if (lane->id != 0 && !lane->conn->is_broken) {
        (void)nghttp2_session_resume_data(lane->conn->session, lane->id);
        return;
    }
    status = bytes.size == 0 || lane->conn->is_broken ? STATUS_INCOMPLETE
                                                      : proxy_request_read(&head, bytes);
    if (status == STATUS_INCOMPLETE)
        return;
    if (status == STATUS_OK)
        lane->taken += head.size;
    if (status != STATUS_OK || !call_ask(lane, &head))
        call_break(lane);
}

/* --- the answer */

void h2_call_head(struct h2_conn *conn, struct h2_lane *lane, bool is_whole)
{
    enum status status;

    if (!lane)
        return;
    if (lane->is_answered) {
        h2_lane_asked(lane, &conn->fields);
        return;
    }
    status = h2_answer_write(&conn->fields, is_whole, &lane->request, &lane->up);
    if (status != STATUS_OK) {
        h2_lane_reset(lane, NGHTTP2_PROTOCOL_ERROR);
        return;
    }
    lane->is_answered = lane->request.status >= 200;
    lane->is_asked = is_whole;
    h2_lane_push(lane);
}

void h2_call_done(struct h2_lane *lane, uint32_t error)
{
    /* nghttp2 also reports this for the streams that a GOAWAY excludes (RFC 9113 section 8.7). */
    if (error == NGHTTP2_REFUSED_STREAM && lane->conn->call)
        lane->conn->call->is_submitted = false;
    lane->id = 0;
    if (error != NGHTTP2_NO_ERROR || !lane->is_asked || !lane->is_done ||
        lane->taken < lane->down.size)
        call_break(lane);
}

/* --- connections */

static bool call_begin(struct h2_conn *conn)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, H2_WINDOW}};
    const struct host_h2 *h2 = conn->h2;

    return nghttp2_session_client_new2(&conn->session, h2->callbacks, conn, h2->option) == 0 &&
           nghttp2_submit_settings(conn->session, NGHTTP2_FLAG_NONE, settings, 2) == 0 &&
           nghttp2_session_set_local_window_size(conn->session, NGHTTP2_FLAG_NONE, 0, WINDOW_MAX) ==
               0;
}

int host_h2_call(struct host_h2 *h2, int fd, struct ssl_st *ssl, struct host_h2_call *call)
{
    struct h2_conn *conn = h2_conn_new(h2, &(struct host_h2_client){.fd = fd, .ssl = ssl});
    struct h2_lane *lane = NULL;
    int other = -1;

    if (!conn)
        return -1;
    conn->is_call = true;
    conn->call = call;
    call->conn = conn;
    if (call_begin(conn))
        lane = h2_lane_new(conn, &other);
    if (!lane) {
        h2_conn_free(conn);
        return -1;
    }
    list_remove(&lane->in_lanes); /* it is never without use */
    list_push_back(&conn->lanes, &lane->in_lanes);
    ev_io_start(h2->host->loop, &lane->io);
    h2_conn_soon(conn);
    return other;
}

void host_h2_call_detach(struct host_h2_call *call)
{
    if (call->conn)
        call->conn->call = NULL;
    call->conn = NULL;
}
