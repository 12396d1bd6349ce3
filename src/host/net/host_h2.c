/* host_h2.c: the clients that speak HTTP/2, and who of them has been waited for long enough. */
#include "host_h2.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host_h2_impl.h"
#include "host_tls.h"
#include "os/host_files.h"

#define LOOK_S .25              /* between two looks at who waits */
#define LINGER_US INSTANT_S(1)  /* a client that was told all may still send */
#define STALLED_US INSTANT_S(1) /* a connection stalled this long gives way to new clients */
#define LOOKS_MAX 128u          /* clients looked at to find one that is idle */
#define CONN_WINDOW (16 << 20)  /* bytes a client may send on all streams before we read them */
#define OUT_MAX (128u << 10)    /* bytes: a full buffer and one frame more */

static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"; /* RFC 9113 section 3.4 */

bool host_h2_is_on(const struct host *host)
{
    return host_config_number(host->config, SETTING_HTTP_HTTP2) != 0;
}

enum status host_h2_begins(struct slice bytes)
{
    size_t size = bytes.size < sizeof preface - 1 ? bytes.size : sizeof preface - 1;

    if (size > 0 && memcmp(bytes.data, preface, size) != 0)
        return STATUS_BAD;
    return size == sizeof preface - 1 ? STATUS_OK : STATUS_INCOMPLETE;
}

/* --- time */

static bool conn_is_idle(const struct h2_conn *conn)
{
    return list_is_empty(&conn->lanes) && conn->out.size == 0 && !conn->is_lingering;
}

static void conn_leave(struct h2_conn *conn)
{
    if (conn->is_call)
        return;
    (void)nghttp2_submit_shutdown_notice(conn->session);
    conn->leave_at = instant_add(conn->h2->host->now, H2_NOTICE_US);
    h2_conn_soon(conn);
}

/* Says which stream was the last; it ends when that has its answer. */
static void conn_end(struct h2_conn *conn)
{
    conn->is_last = true;
    (void)nghttp2_submit_goaway(conn->session, NGHTTP2_FLAG_NONE,
                                nghttp2_session_get_last_proc_stream_id(conn->session),
                                NGHTTP2_NO_ERROR, NULL, 0);
    h2_conn_soon(conn);
}

/* Ends the streams of those who have their answer and do not cease to send. */
static void conn_look_told(struct h2_conn *conn)
{
    list_each (struct h2_lane, lane, &conn->lanes, in_lanes) {
        if (lane->told == 0 ||
            !instant_is_due(instant_add(lane->told, H2_REST_US), conn->h2->host->now))
            continue;
        lane->told = 0;
        h2_lane_reset(lane, NGHTTP2_NO_ERROR);
        h2_conn_soon(conn);
    }
}

/* Resets the streams whose response has hardly moved for http.write_timeout because the client
 * withholds its window. Streams that only wait their turn in the connection's window are spared. */
static void conn_look_blocked(struct h2_conn *conn)
{
    const struct host *host = conn->h2->host;
    uint64_t timeout = INSTANT_MS(host_config_number(host->config, SETTING_HTTP_WRITE_TIMEOUT));

    list_each (struct h2_lane, lane, &conn->lanes, in_lanes) {
        if (!h2_lane_is_blocked(lane))
            lane->since = host->now;
        else if (nghttp2_session_get_stream_remote_window_size(conn->session, lane->id) > 0 &&
                 conn->data_at > lane->since)
            lane->since = conn->data_at;
        if (!lane->is_reset && instant_is_due(instant_add(lane->since, timeout), host->now)) {
            h2_lane_reset(lane, NGHTTP2_CANCEL);
            h2_conn_soon(conn);
        }
    }
}

static bool conn_is_head_late(const struct h2_conn *conn)
{
    const struct host *host = conn->h2->host;
    uint64_t timeout = INSTANT_MS(host_config_number(host->config, SETTING_HTTP_HEADER_TIMEOUT));

    return conn->head_id != 0 && instant_is_due(instant_add(conn->head_at, timeout), host->now);
}

static void conn_look(struct h2_conn *conn)
{
    const struct host *host = conn->h2->host;
    instant now = host->now;
    bool is_stuck = conn->out.size > 0;
    uint64_t patience = INSTANT_MS(host_config_number(
        host->config, is_stuck ? SETTING_HTTP_WRITE_TIMEOUT : SETTING_HTTP_IDLE_TIMEOUT));

    while (!list_is_empty(&conn->idle)) { /* the oldest is the last */
        struct h2_lane *lane = list_entry(conn->idle.prev, struct h2_lane, in_lanes);

        if (!instant_is_due(instant_add(lane->since, H2_LANE_US), now))
            break;
        h2_lane_free(lane);
    }
    conn_look_told(conn);
    conn_look_blocked(conn);
    if (!conn->is_lingering && conn_is_head_late(conn)) {
        h2_conn_free(conn);
    } else if (conn->is_lingering || is_stuck) {
        if (instant_is_due(instant_add(conn->since, is_stuck ? patience : LINGER_US), now))
            h2_conn_free(conn);
    } else if (!conn->is_last &&
               (instant_is_due(conn->leave_at ? conn->leave_at : INSTANT_NEVER, now) ||
                (conn_is_idle(conn) && instant_is_due(instant_add(conn->since, patience), now)))) {
        conn_end(conn);
    }
}

static void h2_on_look(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_h2 *h2 = watcher->data;

    (void)events;
    list_each_safe (struct h2_conn, conn, &h2->conns, in_conns)
        if (!conn->is_call) /* whoever calls has a patience of his own */
            conn_look(conn);
    if (list_is_empty(&h2->conns))
        ev_timer_stop(loop, watcher);
}

/* --- clients */

static bool conn_begin(struct h2_conn *conn)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, H2_STREAMS_MAX},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, H2_WINDOW},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, H2_HEAD_MAX}};
    struct host_h2 *h2 = conn->h2;

    return nghttp2_session_server_new2(&conn->session, h2->callbacks, conn, h2->option) == 0 &&
           nghttp2_submit_settings(conn->session, NGHTTP2_FLAG_NONE, settings,
                                   sizeof settings / sizeof settings[0]) == 0 &&
           nghttp2_session_set_local_window_size(conn->session, NGHTTP2_FLAG_NONE, 0,
                                                 CONN_WINDOW) == 0;
}

struct h2_conn *h2_conn_new(struct host_h2 *h2, const struct host_h2_client *client)
{
    struct h2_conn *conn = calloc(1, sizeof *conn);

    if (!conn) {
        host_tls_socket_delete(client->ssl);
        close(client->fd);
        return NULL;
    }
    conn->h2 = h2;
    conn->client = *client;
    if (h2->origins)
        host_origin_add(h2->origins, &conn->origin, &client->from);
    conn->since = h2->host->now;
    h2_fields_open(&conn->fields);
    buffer_init(&conn->out, OUT_MAX);
    list_init(&conn->lanes);
    list_init(&conn->idle);
    list_push_back(&h2->conns, &conn->in_conns);
    ev_io_init(&conn->io, h2_conn_on_event, client->fd, EV_READ);
    ev_set_priority(&conn->io, HOST_PRIORITY_REST);
    ev_timer_init(&conn->next, h2_conn_on_next, 0., 0.);
    ev_set_priority(&conn->next, EV_MINPRI);
    conn->io.data = conn->next.data = conn;
    if (!ev_is_active(&h2->look))
        ev_timer_again(h2->host->loop, &h2->look);
    return conn;
}

void host_h2_take(struct host_h2 *h2, const struct host_h2_client *client, struct slice bytes)
{
    struct h2_conn *conn = h2_conn_new(h2, client);

    if (!conn) {
        h2->home.left(h2->home.context);
        return;
    }
    if (!conn_begin(conn)) {
        h2_conn_free(conn);
        return;
    }
    if (!h2_conn_hear(conn, bytes))
        return;
    ev_feed_event(h2->host->loop, &conn->io, EV_READ); /* TLS may hold more */
    if (h2->is_leaving)
        conn_leave(conn);
}

/* Since when a connection has had a response that the client does not take; or INSTANT_NEVER. */
static instant conn_stalled_since(const struct h2_conn *conn)
{
    instant since = conn->out.size > 0 ? conn->since : INSTANT_NEVER;

    list_each (const struct h2_lane, lane, &conn->lanes, in_lanes)
        if (lane->since < since && h2_lane_is_blocked(lane))
            since = lane->since;
    return since;
}

/* Closes the client connection that has been stalled longest, except `spared`. False: none is. */
static bool h2_close_stalled(struct host_h2 *h2, const struct h2_conn *spared)
{
    struct h2_conn *worst = NULL;
    instant oldest = INSTANT_NEVER;

    list_each (struct h2_conn, conn, &h2->conns, in_conns) {
        instant since = conn == spared || conn->is_call ? INSTANT_NEVER : conn_stalled_since(conn);

        if (since < oldest) {
            oldest = since;
            worst = conn;
        }
    }
    if (!worst || !instant_is_due(instant_add(oldest, STALLED_US), h2->host->now))
        return false;
    h2_conn_free(worst);
    return true;
}

bool h2_lanes_reclaim(struct h2_conn *needy)
{
    struct host_h2 *h2 = needy->h2;

    if (h2->host->now < h2->reclaim_at)
        return false;
    list_each (struct h2_conn, conn, &h2->conns, in_conns) {
        if (!list_is_empty(&conn->idle)) {
            h2_lane_free(list_entry(conn->idle.prev, struct h2_lane, in_lanes));
            return true;
        }
    }
    if (h2_close_stalled(h2, needy))
        return true;
    h2->reclaim_at = instant_add(h2->host->now, INSTANT_MS(50));
    return false;
}

bool host_h2_yield(struct host_h2 *h2)
{
    unsigned looks = 0;

    list_each_safe (struct h2_conn, conn, &h2->conns, in_conns) {
        if (conn_is_idle(conn)) {
            h2_conn_free(conn);
            return true;
        }
        if (++looks == LOOKS_MAX)
            break;
    }
    return h2_close_stalled(h2, NULL);
}

void host_h2_leave(struct host_h2 *h2)
{
    if (h2->is_leaving)
        return;
    h2->is_leaving = true;
    list_each_safe (struct h2_conn, conn, &h2->conns, in_conns)
        conn_leave(conn);
}

/* --- life */

struct host_h2 *host_h2_new(struct host *host, const struct host_h2_home *home)
{
    struct host_h2 *h2 = calloc(1, sizeof *h2);

    if (!h2)
        return NULL;
    h2->host = host;
    h2->home = *home;
    h2->files_max = host_files_for_clients();
    list_init(&h2->conns);
    ev_timer_init(&h2->look, h2_on_look, LOOK_S, LOOK_S);
    h2->look.data = h2;
    if (nghttp2_session_callbacks_new(&h2->callbacks) != 0 ||
        nghttp2_option_new(&h2->option) != 0) {
        host_h2_delete(h2);
        return NULL;
    }
    h2_conn_callbacks(h2->callbacks);
    nghttp2_option_set_no_auto_window_update(h2->option, 1);
    return h2;
}

void host_h2_count_in(struct host_h2 *h2, struct host_origins *origins)
{
    h2->origins = origins;
}

void host_h2_delete(struct host_h2 *h2)
{
    if (!h2)
        return;
    while (!list_is_empty(&h2->conns))
        h2_conn_free(list_entry(h2->conns.next, struct h2_conn, in_conns));
    ev_timer_stop(h2->host->loop, &h2->look);
    nghttp2_session_callbacks_del(h2->callbacks);
    nghttp2_option_del(h2->option);
    free(h2);
}
