/* host_h2_impl.h: shared by the files of HTTP/2. */
#ifndef GOSSAMER_HOST_H2_IMPL_H
#define GOSSAMER_HOST_H2_IMPL_H

#include <nghttp2/nghttp2.h>

#include "h2.h"
#include "host_h2.h"
#include "list.h"
#include "proxy.h"

#define H2_STREAMS_MAX 128u      /* at once, of one client; browsers want 100 */
#define H2_WINDOW (256u << 10)   /* bytes a client may send on one stream before we took them */
#define H2_HELD_MAX (256u << 20) /* bytes of requests that nobody reads, of all clients */
#define H2_DOWN_SIZE (32u << 10) /* bytes of an answer that wait for the client */
#define H2_PROGRESS (64u << 10)  /* bytes that a blocked client must take per http.write_timeout */
#define H2_KEEP_MAX 1024u        /* bytes of room that a quiet connection keeps */
#define H2_LANE_US INSTANT_S(1)  /* a lane is kept so long for the next request */
#define H2_REST_US INSTANT_S(5)  /* so long a client that was answered may still send */
#define H2_NOTICE_US INSTANT_MS(500) /* requests that are on their way when we stop are served */

struct host_h2 {
    struct host *host;
    struct host_h2_home home;
    struct host_origins *origins; /* borrowed; NULL: connections are not counted */
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    struct list conns; /* the one that was idle first comes first */
    unsigned lane_count;
    size_t held;        /* bytes */
    instant reclaim_at; /* a search for lanes to reclaim failed, and is not repeated before this */
    int files_max;
    bool is_leaving;
    ev_timer look; /* while there are connections */
    uint8_t room[HOST_READ_SIZE];
};

struct h2_conn {
    ev_io io;
    ev_timer next; /* never started: fed when there may be something to say */
    struct host_h2 *h2;
    struct host_h2_client client;
    struct host_h2_call *call; /* borrowed; may be NULL */
    struct host_origin origin;
    nghttp2_session *session;
    struct list in_conns;
    struct list lanes, idle; /* those with a stream, and those without: the last used comes first */
    struct h2_fields fields; /* of the head that is being read */
    struct h2_ids ids;       /* the stream ids that the client has used */
    struct buffer out;
    size_t sent;      /* bytes of it */
    instant since;    /* it has had no stream, or has moved no byte */
    instant data_at;  /* when its streams together last completed H2_PROGRESS bytes of response */
    size_t progress;  /* bytes since then */
    int32_t head_id;  /* the stream whose header block is incomplete; 0: none */
    instant head_at;  /* when that block began */
    instant leave_at; /* when it is told the last stream we serve; 0: it was not told to leave */
    bool is_last;     /* no stream comes after those there are */
    bool is_call;     /* we are the client, and it has one lane */
    bool is_broken;   /* same: what was said is passed on, then it ends */
    bool is_lingering;
};

/* One stream after the other, each a request of HTTP/1.1. `up` is what goes to the other end of the
 * lane and `down` what comes from there; of a call these are the answer and the request. */
struct h2_lane {
    ev_io io;
    struct h2_conn *conn;
    struct list in_lanes;
    instant since; /* it has been idle, or its response has been blocked by flow control */
    int32_t id;    /* of the stream; 0: none */
    /* the request: */
    struct buffer up;
    size_t owed; /* bytes of its body in there */
    struct h2_message request;
    bool is_asked; /* all of it has come */
    bool is_reset; /* nothing more of it is wanted */
    /* the answer: */
    struct buffer down;
    size_t taken;    /* bytes of it */
    size_t progress; /* bytes sent towards the next H2_PROGRESS */
    struct proxy_body body;
    struct h2_chunks chunks;
    bool is_answered; /* its head is with the session */
    bool is_done;     /* and so is everything else */
    bool is_last;     /* the other end closes with this answer */
    bool is_ended;    /* it did */
    bool is_refusal;  /* its status is 300 or more: clients cease to send */
    instant told;     /* it has left before the end of the request; 0: it has not */
};

/* --- host_h2_conn.c */

/* h2_conn_callbacks has the library call the functions of this file. */
void h2_conn_callbacks(nghttp2_session_callbacks *callbacks);
/* h2_conn_hear takes bytes of the client. False: the connection is gone. */
bool h2_conn_hear(struct h2_conn *conn, struct slice bytes);
/* h2_conn_soon has it say what there is to say once all streams have had their turn: together. */
void h2_conn_soon(struct h2_conn *conn);
/* h2_conn_free ends it, and the requests of its streams. */
void h2_conn_free(struct h2_conn *conn);
/* h2_conn_on_event and h2_conn_on_next are called by the loop. */
void h2_conn_on_event(struct ev_loop *loop, ev_io *watcher, int events);
void h2_conn_on_next(struct ev_loop *loop, ev_timer *watcher, int events);

/* --- host_h2.c */

/* h2_conn_new makes a connection without a session; NULL without memory: then its socket is closed.
 */
struct h2_conn *h2_conn_new(struct host_h2 *h2, const struct host_h2_client *client);

/* h2_lanes_reclaim frees at least one stream's resources at the cost of a connection other than
 * `needy`: an idle lane, else the connection that has been stalled longest. False: there is none.
 */
bool h2_lanes_reclaim(struct h2_conn *needy);

/* --- host_h2_call.c */

/* h2_call_head passes on the head of an answer, or its trailers. */
void h2_call_head(struct h2_conn *conn, struct h2_lane *lane, bool is_whole);
/* h2_call_read takes what the lane wants to ask. */
void h2_call_read(struct h2_lane *lane);
/* h2_call_done ends an exchange with the error code of its stream. */
void h2_call_done(struct h2_lane *lane, uint32_t error);

/* --- host_h2_lane.c */

/* h2_lane_new adds a free one; its other end is `*other`. NULL: no memory, or no files. */
struct h2_lane *h2_lane_new(struct h2_conn *conn, int *other);
/* h2_lane_unread returns what came from the other end and was not taken. */
struct slice h2_lane_unread(const struct h2_lane *lane);
/* h2_lane_is_blocked returns whether a response waits for the client's flow-control window. */
bool h2_lane_is_blocked(const struct h2_lane *lane);
/* h2_lane_push writes what is to go there. */
void h2_lane_push(struct h2_lane *lane);
/* h2_lane_fields lists the fields of a head that go on, behind `count` others. */
size_t h2_lane_fields(const struct proxy_head *head, nghttp2_nv *fields, size_t count);
nghttp2_nv h2_lane_field(struct slice name, struct slice value);
/* h2_lane_body gives the session what comes from there as the body of a message. */
nghttp2_data_provider h2_lane_body(struct h2_lane *lane);
/* h2_lane_reset ends the stream; what it had is given back when the library says so. */
void h2_lane_reset(struct h2_lane *lane, uint32_t error);

/* h2_lane_ask hands the request in conn->fields to a lane. */
void h2_lane_ask(struct h2_conn *conn, int32_t id, bool is_whole);
/* h2_lane_data passes on a part of the body, and h2_lane_asked says that this was all; `trailers`
 * may be NULL. */
void h2_lane_data(struct h2_lane *lane, struct slice bytes);
void h2_lane_asked(struct h2_lane *lane, const struct h2_fields *trailers);
/* h2_lane_leave ends the use of a lane by its stream. */
void h2_lane_leave(struct h2_lane *lane, bool is_whole);
void h2_lane_free(struct h2_lane *lane);

#endif
