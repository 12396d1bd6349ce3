/* host_h2_lane.c: a stream as a request of HTTP/1.1, and its answer as frames. Neither side is read
 * faster than the other takes it: what the client sends widens its window when it is in the lane,
 * and of an answer no more is read than the session wants. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "host_h2_impl.h"
#include "os/host_sys.h"
#include "core/host_watch.h"

#define READ_MIN 4096u /* bytes: for less nothing is read */
#define UP_MAX                                                                                     \
    (2u << 20)             /* bytes: a window, the head, and what stands around chunks of one byte \
                            */
#define CHUNK_LINE_MAX 16u /* bytes: "40000 CRLF" */

struct slice h2_lane_unread(const struct h2_lane *lane)
{
    return lane->down.size == 0
               ? SLICE_NONE
               : slice_of(lane->down.data + lane->taken, lane->down.size - lane->taken);
}

bool h2_lane_is_blocked(const struct h2_lane *lane)
{
    nghttp2_session *session = lane->conn->session;
    bool has_output = h2_lane_unread(lane).size > 0 || lane->is_ended ||
                      (lane->body.framing == PROXY_SIZED && lane->body.left == 0);

    return lane->is_answered && !lane->is_done && has_output &&
           (nghttp2_session_get_stream_remote_window_size(session, lane->id) <= 0 ||
            nghttp2_session_get_remote_window_size(session) <= 0);
}

static void lane_watch(struct h2_lane *lane)
{
    bool has_room = lane->down.size - lane->taken <= H2_DOWN_SIZE - READ_MIN;
    int events = (has_room && !lane->is_ended ? EV_READ : 0) | (lane->up.size > 0 ? EV_WRITE : 0);

    host_watch(lane->conn->h2->host->loop, &lane->io, events);
}

void h2_lane_reset(struct h2_lane *lane, uint32_t error)
{
    lane->is_reset = true;
    (void)nghttp2_submit_rst_stream(lane->conn->session, NGHTTP2_FLAG_NONE, lane->id, error);
}

/* --- the request */

/* Writes once. What is in the lane the client may replace by more. */
void h2_lane_push(struct h2_lane *lane)
{
    struct host_h2 *h2 = lane->conn->h2;
    ssize_t size = lane->up.size == 0 ? 0
                                      : host_sys_write(&h2->host->metrics, lane->io.fd,
                                                       lane->up.data, lane->up.size);

    if (size < 0 && errno != EAGAIN) /* reading tells why */
        size = (ssize_t)lane->up.size;
    if (size > 0)
        buffer_consume(&lane->up, (size_t)size);
    if (lane->up.size == 0) {
        buffer_clear(&lane->up, H2_KEEP_MAX);
        if (lane->owed > 0)
            (void)nghttp2_session_consume_stream(lane->conn->session, lane->id, lane->owed);
        h2->held -= lane->owed;
        lane->owed = 0;
    }
    lane_watch(lane);
}

void h2_lane_data(struct h2_lane *lane, struct slice bytes)
{
    struct host_h2 *h2 = lane->conn->h2;
    char line[CHUNK_LINE_MAX];
    int size = snprintf(line, sizeof line, "%zx\r\n", bytes.size);
    bool is_chunked = lane->request.is_chunked;

    if (lane->is_reset)
        (void)nghttp2_session_consume_stream(lane->conn->session, lane->id, bytes.size);
    if (bytes.size == 0 || lane->is_reset)
        return;
    if (h2->held + bytes.size > H2_HELD_MAX || (!is_chunked && bytes.size > lane->request.length) ||
        (is_chunked && !buffer_append(&lane->up, line, (size_t)size)) ||
        !buffer_append(&lane->up, bytes.data, bytes.size) ||
        (is_chunked && !buffer_append(&lane->up, "\r\n", 2))) {
        h2_lane_reset(lane, NGHTTP2_ENHANCE_YOUR_CALM);
        return;
    }
    if (!is_chunked)
        lane->request.length -= bytes.size;
    lane->owed += bytes.size;
    h2->held += bytes.size;
    h2_lane_push(lane);
}

void h2_lane_asked(struct h2_lane *lane, const struct h2_fields *trailers)
{
    enum status status = STATUS_OK;

    if (lane->is_reset)
        return;
    if (lane->request.is_chunked && trailers)
        status = h2_trailers_write(trailers, &lane->up);
    else if (lane->request.is_chunked)
        status = buffer_append(&lane->up, "0\r\n\r\n", 5) ? STATUS_OK : STATUS_MEMORY;
    else if (lane->request.length > 0)
        status = STATUS_BAD;
    if (status != STATUS_OK) {
        h2_lane_reset(lane, NGHTTP2_PROTOCOL_ERROR);
        return;
    }
    lane->is_asked = true;
    h2_lane_push(lane);
}

/* --- the answer */

static bool field_passes(const struct proxy_field *field)
{
    return field->known != PROXY_HOST && field->known != PROXY_HOP &&
           field->known != PROXY_CONNECTION && field->known != PROXY_CODING &&
           field->known != PROXY_UPGRADE;
}

nghttp2_nv h2_lane_field(struct slice name, struct slice value)
{
    return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name.data,
                        .namelen = name.size,
                        .value = (uint8_t *)(uintptr_t)value.data,
                        .valuelen = value.size};
}

/* The trailers of a chunked body. */
static bool lane_tell_trailers(struct h2_lane *lane, struct slice lines)
{
    SCRATCH nghttp2_nv fields[PROXY_FIELDS_MAX];
    struct slice name, value;
    size_t count = 0;

    while (count < PROXY_FIELDS_MAX && h2_trailers_next(&lines, &name, &value))
        fields[count++] = h2_lane_field(name, value);
    return nghttp2_submit_trailer(lane->conn->session, lane->id, fields, count) == 0;
}

/* Takes the next piece of the body, at most `max` bytes. */
static enum h2_piece lane_piece(struct h2_lane *lane, size_t max, struct slice *piece)
{
    struct slice bytes = h2_lane_unread(lane);

    if (lane->body.framing == PROXY_CHUNKED) {
        size_t size = bytes.size;
        enum h2_piece kind = h2_chunks_next(&lane->chunks, max, &bytes, piece);

        lane->taken += size - bytes.size;
        return kind;
    }
    *piece = slice_of(bytes.data, 0);
    if (lane->body.framing == PROXY_SIZED && lane->body.left == 0)
        return H2_END;
    if (bytes.size == 0)
        return lane->is_ended && lane->body.framing == PROXY_ENDLESS ? H2_END : H2_MORE;
    piece->size = bytes.size < max ? bytes.size : max;
    if (lane->body.framing == PROXY_SIZED) {
        piece->size = lane->body.left < piece->size ? (size_t)lane->body.left : piece->size;
        lane->body.left -= piece->size;
    }
    lane->taken += piece->size;
    return H2_DATA;
}

/* A trickle does not restart the write timeout, or one byte at a time could hold a stream open. */
static void lane_count_progress(struct h2_lane *lane, size_t size)
{
    struct h2_conn *conn = lane->conn;

    lane->progress += size;
    conn->progress += size;
    if (lane->progress >= H2_PROGRESS)
        lane->since = conn->h2->host->now;
    if (conn->progress >= H2_PROGRESS)
        conn->data_at = conn->h2->host->now;
    lane->progress %= H2_PROGRESS;
    conn->progress %= H2_PROGRESS;
}

/* The session has room for more of the answer. */
static ssize_t h2_on_wanted(nghttp2_session *session, int32_t id, uint8_t *into, size_t max,
                            uint32_t *flags, nghttp2_data_source *source, void *context)
{
    struct h2_lane *lane = source->ptr;
    enum h2_piece kind = H2_DATA;
    struct slice piece = SLICE_NONE;
    size_t size = 0;

    (void)session;
    (void)id;
    (void)context;
    while (size < max && (kind = lane_piece(lane, max - size, &piece)) == H2_DATA) {
        memcpy(into + size, piece.data, piece.size);
        size += piece.size;
    }
    lane_count_progress(lane, size);
    lane_watch(lane);
    if (kind == H2_MALFORMED)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    if (kind == H2_END) {
        lane->is_done = true;
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (piece.size > 0 && lane_tell_trailers(lane, piece))
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    } else if (size == 0) { /* half an answer must not look like a whole one */
        return lane->is_ended ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE : NGHTTP2_ERR_DEFERRED;
    }
    return (ssize_t)size;
}

nghttp2_data_provider h2_lane_body(struct h2_lane *lane)
{
    return (nghttp2_data_provider){.source = {.ptr = lane}, .read_callback = h2_on_wanted};
}

size_t h2_lane_fields(const struct proxy_head *head, nghttp2_nv *fields, size_t count)
{
    for (unsigned i = 0; i < head->count; i++)
        if (field_passes(&head->fields[i]))
            fields[count++] = h2_lane_field(head->fields[i].name, head->fields[i].value);
    return count;
}

/* Hands a head to the session. */
static bool lane_tell(struct h2_lane *lane, const struct proxy_head *head)
{
    nghttp2_session *session = lane->conn->session;
    const nghttp2_data_provider provider = h2_lane_body(lane);
    SCRATCH nghttp2_nv fields[PROXY_FIELDS_MAX + 1];
    size_t count;
    char status[12];

    snprintf(status, sizeof status, "%u", head->status);
    fields[0] = h2_lane_field(slice_text(":status"), slice_text(status));
    count = h2_lane_fields(head, fields, 1);
    if (head->status < 200)
        return head->status != 101 && nghttp2_submit_headers(session, NGHTTP2_FLAG_NONE, lane->id,
                                                             NULL, fields, count, NULL) == 0;
    lane->is_answered = true;
    lane->is_refusal = head->status >= 300;
    lane->is_last = head->is_closing;
    lane->body = proxy_body_of_answer(head, lane->request.is_head);
    lane->is_done = lane->body.is_done;
    return nghttp2_submit_response(session, lane->id, fields, count,
                                   lane->is_done ? NULL : &provider) == 0;
}

static void lane_answer(struct h2_lane *lane)
{
    SCRATCH struct proxy_head head;

    while (!lane->is_answered) {
        struct slice bytes = h2_lane_unread(lane);
        enum status status = bytes.size == 0 ? STATUS_INCOMPLETE : proxy_answer_read(&head, bytes);

        if (status == STATUS_INCOMPLETE && !lane->is_ended)
            return;
        if (status != STATUS_OK || !lane_tell(lane, &head)) {
            h2_lane_reset(lane, NGHTTP2_INTERNAL_ERROR);
            return;
        }
        lane->taken += head.size;
    }
    (void)nghttp2_session_resume_data(lane->conn->session, lane->id);
}

static void lane_read(struct h2_lane *lane)
{
    uint8_t *room;
    ssize_t size = -1;

    if (lane->taken > 0) {
        buffer_consume(&lane->down, lane->taken);
        lane->taken = 0;
    }
    room = buffer_reserve(&lane->down, H2_DOWN_SIZE - lane->down.size);
    if (room)
        size = host_sys_read(&lane->conn->h2->host->metrics, lane->io.fd, room,
                             H2_DOWN_SIZE - lane->down.size);
    if (size < 0 && room && errno == EAGAIN)
        return;
    lane->is_ended = size <= 0;
    lane->down.size += size > 0 ? (size_t)size : 0;
    if (lane->conn->is_call)
        h2_call_read(lane);
    else
        lane_answer(lane);
    lane_watch(lane);
}

/* --- lanes */

static void lane_on_event(struct ev_loop *loop, ev_io *watcher, int events)
{
    struct h2_lane *lane = watcher->data;
    struct h2_conn *conn = lane->conn;

    (void)loop;
    if (lane->id == 0 && !conn->is_call) { /* the other end has closed it */
        h2_lane_free(lane);
        return;
    }
    if (events & EV_WRITE)
        h2_lane_push(lane);
    if (events & EV_READ)
        lane_read(lane);
    h2_conn_soon(conn);
}

struct h2_lane *h2_lane_new(struct h2_conn *conn, int *other)
{
    struct host_h2 *h2 = conn->h2;
    struct h2_lane *lane;
    int ends[2];

    if (h2->lane_count == HOST_H2_LANES_MAX ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0)
        return NULL;
    lane = ends[0] < h2->files_max && ends[1] < h2->files_max ? calloc(1, sizeof *lane) : NULL;
    if (!lane) {
        close(ends[0]);
        close(ends[1]);
        return NULL;
    }
    lane->conn = conn;
    lane->since = h2->host->now;
    buffer_init(&lane->up, UP_MAX);
    buffer_init(&lane->down, H2_DOWN_SIZE);
    ev_io_init(&lane->io, lane_on_event, ends[0], EV_READ);
    ev_set_priority(&lane->io, HOST_PRIORITY_REST);
    lane->io.data = lane;
    list_push_front(&conn->idle, &lane->in_lanes);
    h2->lane_count++;
    *other = ends[1];
    return lane;
}

void h2_lane_free(struct h2_lane *lane)
{
    struct host_h2 *h2 = lane->conn->h2;

    ev_io_stop(h2->host->loop, &lane->io);
    close(lane->io.fd);
    list_remove(&lane->in_lanes);
    h2->held -= lane->owed;
    h2->lane_count--;
    buffer_close(&lane->up);
    buffer_close(&lane->down);
    free(lane);
}

/* A free one whose other end is open. */
static struct h2_lane *lane_take(struct h2_conn *conn)
{
    const struct host_h2_home *home = &conn->h2->home;
    struct h2_lane *made;
    int other;

    list_drain (struct h2_lane, lane, &conn->idle, in_lanes) {
        char byte;

        if (recv(lane->io.fd, &byte, 1, MSG_PEEK) < 0 && errno == EAGAIN) {
            list_push_front(&conn->idle, &lane->in_lanes);
            return lane;
        }
        h2_lane_free(lane);
    }
    made = h2_lane_new(conn, &other);
    if (!made && h2_lanes_reclaim(conn))
        made = h2_lane_new(conn, &other);
    if (made)
        home->serve(home->context, other, &conn->client);
    return made;
}

void h2_lane_ask(struct h2_conn *conn, int32_t id, bool is_whole)
{
    const nghttp2_nv too_large = h2_lane_field(slice_text(":status"), slice_text("431"));
    struct h2_lane *lane = lane_take(conn);
    enum status status = STATUS_MEMORY;

    if (lane)
        status = h2_request_write(&conn->fields, is_whole, &lane->request, &lane->up);
    if (status != STATUS_OK && status != STATUS_TOO_LARGE) {
        (void)nghttp2_submit_rst_stream(conn->session, NGHTTP2_FLAG_NONE, id,
                                        status == STATUS_BAD ? NGHTTP2_PROTOCOL_ERROR
                                                             : NGHTTP2_REFUSED_STREAM);
        return;
    }
    lane->id = id;
    lane->told = 0;
    lane->since = conn->h2->host->now;
    lane->is_asked = is_whole;
    lane->is_last = lane->is_ended = false;
    lane->is_answered = lane->is_done = lane->is_reset = status == STATUS_TOO_LARGE;
    lane->is_refusal = status == STATUS_TOO_LARGE;
    lane->chunks = (struct h2_chunks){.left = 0};
    list_remove(&lane->in_lanes);
    list_push_front(&conn->lanes, &lane->in_lanes);
    (void)nghttp2_session_set_stream_user_data(conn->session, id, lane);
    if (status == STATUS_TOO_LARGE)
        (void)nghttp2_submit_response(conn->session, id, &too_large, 1, NULL);
    else
        h2_lane_push(lane);
}

void h2_lane_leave(struct h2_lane *lane, bool is_whole)
{
    struct h2_conn *conn = lane->conn;

    if (!is_whole || !lane->is_asked || !lane->is_done || lane->is_last || lane->is_ended ||
        lane->up.size > 0 || lane->taken < lane->down.size) {
        h2_lane_free(lane);
        return;
    }
    lane->id = 0;
    lane->taken = 0;
    lane->since = conn->h2->host->now;
    buffer_clear(&lane->down, H2_KEEP_MAX);
    list_remove(&lane->in_lanes);
    list_push_front(&conn->idle, &lane->in_lanes);
    lane_watch(lane);
}
