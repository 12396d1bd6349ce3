/* host_conn.h: what the sockets of clients (host_http.c) and the life of one of them (host_conn.c)
 * share. */
#ifndef GOSSAMER_HOST_CONN_H
#define GOSSAMER_HOST_CONN_H

#include "core/host_room.h"
#include "heap.h"
#include "host_admit.h"
#include "host_bind.h"
#include "host_h2.h"
#include "list.h"
#include "pool.h"

#define HOST_TICKETS_MAX 8192u /* requests in work; a power of two: the low bits of a ticket */
/* Requests that go through each stage together: enough for its code to pay its way into the
 * processor's cache, and few enough for what they touch to stay there. */
#define HOST_ASKED_MAX 16u

struct host_conn;
struct host_tls_conn;

/* A request in work. */
struct host_request {
    ticket ticket;
    uint32_t slot; /* of the edge */
    instant begun; /* 0: host_admit does not count it */
    size_t size;   /* bytes it brought */
    uint8_t group; /* host_admit_group */
    bool may_wait; /* it is a long poll or a subscription */
    struct host_conn *conn;
    struct list in_requests;
};

struct host_conn {
    ev_io io;
    struct heap_node in_deadlines; /* may be earlier than the deadline, never later */
    struct host_http *http;
    struct edge_conn *edge;
    struct host_tls_conn *tls; /* NULL: plain */
    size_t sealed;             /* bytes of the edge's output that wait in there */
    struct list requests;      /* its struct host_request */
    struct list in_conns, in_turn;
    struct list in_guests; /* there was no place for it */
    struct list in_unread; /* it waits for memory */
    struct host_waiter waiter;
    struct address from; /* family 0: this machine, through a file */
    uint64_t client;     /* hash of it, or 0 */
    struct host_origin origin;
    instant opened;
    uint64_t seen_requests; /* during a stop: how many requests it had sent at `seen_at` */
    instant seen_at;
    /* Where it came in, until it is known which HTTP it speaks. */
    const struct host_http_listener *door;
    bool is_paused;      /* it gives out no ops until its deadline, which is due */
    const char *refusal; /* NULL, or the limit_error to send when the TLS handshake ends */
    bool is_tls;
    bool is_long_lived; /* as its listener */
    bool is_lane;       /* a stream of HTTP/2: its connection is counted */
    bool is_ended;      /* the client sends no more */
    bool is_lingering;  /* we have said everything and only drain */
};

struct host_http_listener {
    ev_io io;
    bool is_unix;
    enum edge_listener_id id;
    bool has_tls;         /* its clients start with a TLS handshake */
    bool is_lane, is_tls; /* for streams of HTTP/2, and whether those came through TLS */
};

struct host_http {
    bool is_held; /* see host_http_hold */
    struct host *host;
    struct host_http_listener listeners[HOST_CLIENTS_MAX];
    unsigned listener_count;
    struct pool requests;
    uint64_t ticket_serial;
    struct heap deadlines;
    struct list conns;
    struct list heard;         /* clients that may have asked something; then they are in `dirty` */
    uint32_t heard_count;      /* of them, those that were read since the last were asked */
    struct list dirty;         /* to be flushed at the end of the turn */
    uint32_t count, count_max; /* without guests */
    instant patience;          /* until then a stop answers new requests; 0: nobody stops */
    instant disconnect_before; /* remote clients that connected earlier are let go; 0: none are */
    uint64_t tokens_version;   /* with which all connections were last checked */
    bool is_leaving;
    int files_max;      /* descriptors from there on are not for clients */
    uint32_t count_fit; /* clients there were when they had come so far */
    struct list guests; /* clients beyond them, each for one answer; the oldest first */
    uint32_t guest_count;
    instant guest_at;   /* the last one came */
    instant accept_at;  /* listeners rest until then; 0: they do not */
    char crowd[160];    /* why there are guests */
    struct list unread; /* clients whose large requests wait for memory, in order of arrival */
    struct host_conn *overdrawn; /* NULL, or the one that may exceed the memory budget */
    struct host_origins origins; /* connections by address, without guests and streams */
    struct host_h2 *h2;
    struct host_admit admit;
    struct event asked[HOST_ASKED_MAX]; /* what is done now */
    uint8_t room[HOST_READ_SIZE];
};

/* host_http_hear tells that a client was read. What a handful of them ask is done at once. */
void host_http_hear(struct host_http *http, struct host_conn *conn, bool is_read);
/* host_http_shed ends all connections at once; false when there were none. */
bool host_http_shed(struct host_http *http);

/* host_conn_new takes over the socket of a client that came from `from`; without memory it is
 * closed, and NULL returned. host_conn_free ends the connection: its requests are cancelled. */
struct host_conn *host_conn_new(struct host_http *http, int fd,
                                const struct host_http_listener *listener,
                                const struct address *from);
void host_conn_free(struct host_conn *conn);
/* host_conn_touch has it asked for requests and flushed, at the latest when the turn ends. */
void host_conn_touch(struct host_conn *conn);
/* host_conn_next makes the event for the next complete request, or for the cancellation of one that
 * a finished connection has left open. The event is valid until the next call. False: there is
 * none. With `is_refusing`, requests that host_admit counts are rejected here. */
bool host_conn_next(struct host_conn *conn, bool is_refusing, struct event *event);
/* host_conn_pump takes all of them, and does one after the other. */
void host_conn_pump(struct host_conn *conn, bool is_refusing);
/* host_conn_flush writes what there is to say, and watches for what comes next. */
void host_conn_flush(struct host_conn *conn);
/* host_conn_expire does what is due at its deadline. */
void host_conn_expire(struct host_conn *conn);
/* host_conn_deadline returns when the connection next times out, including its TLS handshake. */
instant host_conn_deadline(const struct host_conn *conn);

/* --- host_http.c: clients */

/* host_http_open takes over the listening sockets of clients. */
struct host_http *host_http_open(struct host *host, const struct host_sockets *sockets);
/* host_http_connect returns a socket that is connected to the listener `site` or `s3`, or -1. */
int host_http_connect(struct host_http *http, enum edge_listener_id id);
/* host_http_disconnect is an edge_disconnect. host_http_release continues it in each iteration. */
void host_http_disconnect(void *context);
void host_http_release(struct host_http *http);
/* host_http_close cancels what is left. */
void host_http_close(struct host_http *http);
/* host_http_reply gives a result to the connection that asked; ignored when it is gone. */
void host_http_reply(struct host_http *http, ticket number, const struct result *result);
/* host_http_pump does what clients ask for; false when there was nothing. */
bool host_http_pump(struct host_http *http);
/* host_http_flush writes the answers, one call per connection. */
void host_http_flush(struct host_http *http);
/* host_http_clients is the edge's edge_clients; `context` is the host. */
edge_clients host_http_clients;
/* host_http_closed is its edge_closed. */
edge_closed host_http_closed;
/* host_http_hold sets whether new clients are left waiting in the listen backlog. */
void host_http_hold(struct host_http *http, bool is_held);
/* host_http_expire ends what is too slow. host_http_deadline tells when that is next due. */
void host_http_expire(struct host_http *http);
instant host_http_deadline(const struct host_http *http);
/* host_http_has_request returns whether a request that began by that time is still in progress,
 * apart from streams and long polls. A stop calls it in every loop iteration, and a request counts
 * as begun when a call first sees it. */
bool host_http_has_request(struct host_http *http, instant began_by);
/* host_http_drain stops listening and closes idle connections; true when none is left. */
bool host_http_drain(struct host_http *http);

#endif
