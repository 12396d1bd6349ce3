/* host_proxy.h: what the files of the proxy share.
 *
 *   client --> unread --> up.out ----> server (an instance)
 *   client <-- down.out <-- unread <-- server
 *
 * Heads wait in `unread` until they are complete; bodies go straight to `out` and are checked where
 * they lie. While `out` is full its source is not read. */
#ifndef GOSSAMER_HOST_PROXY_H
#define GOSSAMER_HOST_PROXY_H

#include "core/host_room.h"
#include "host_backend.h"
#include "net/host_bind.h"
#include "net/host_h2.h"
#include "proxy.h"

struct ssl_st; /* of OpenSSL */

/* --- host_proxy_pipe.c: one direction */

/* A socket, and the TLS that is spoken there. */
struct host_proxy_end {
    struct metrics *metrics;
    int fd;
    struct ssl_st *ssl; /* owned; NULL: none */
};

#define HOST_PROXY_ROOM (32u << 10) /* bytes, with what stands before them */

struct host_proxy_room {
    struct host_proxy_room *next; /* while nobody uses it */
    uint32_t at;                  /* what is before it has left */
    uint32_t ready;               /* what is before it may leave */
    uint32_t size;                /* what is before it has come */
    uint8_t bytes[];
};
#define HOST_PROXY_BYTES (HOST_PROXY_ROOM - (uint32_t)sizeof(struct host_proxy_room))

/* Buffers that nobody uses now. */
struct host_proxy_rooms {
    struct host_proxy_room *free;
    unsigned count;
};

struct host_proxy_pipe {
    struct host_proxy_rooms *rooms;
    struct host_proxy_room *unread, *out; /* owned; NULL: empty */
    struct proxy_body body;
    bool is_kept;                /* `out` holds all since the head, also what has left */
    struct proxy_visit *visit;   /* takes in what passes; NULL: nobody does */
    struct proxy_filter *filter; /* owned: rewrites what leaves `out`; NULL: none */
    uint64_t sent;               /* bytes that have left, without the head that is counted off */
};

/* host_proxy_room returns the buffer at `*room`, or a new one there. NULL: no memory. */
struct host_proxy_room *host_proxy_room(struct host_proxy_rooms *rooms,
                                        struct host_proxy_room **room);
/* host_proxy_room_drop gives it back. */
void host_proxy_room_drop(struct host_proxy_rooms *rooms, struct host_proxy_room **room);
/* host_proxy_rooms_close frees those that nobody uses. */
void host_proxy_rooms_close(struct host_proxy_rooms *rooms);
/* host_proxy_pipe_close gives both buffers back. */
void host_proxy_pipe_close(struct host_proxy_pipe *pipe);

/* host_proxy_hear reads once into `unread`: as recv. EMSGSIZE: it is full. */
ssize_t host_proxy_hear(struct host_proxy_pipe *pipe, const struct host_proxy_end *from);
/* host_proxy_unread returns what waits there, and host_proxy_took goes behind a part of it. */
struct slice host_proxy_unread(const struct host_proxy_pipe *pipe);
void host_proxy_took(struct host_proxy_pipe *pipe, size_t size);
/* host_proxy_fill reads once of the body: as recv. EBADMSG: it is malformed. */
ssize_t host_proxy_fill(struct host_proxy_pipe *pipe, const struct host_proxy_end *from);
/* host_proxy_end takes note that nothing follows a body that ends with its connection. False: no
 * memory. */
bool host_proxy_end(struct host_proxy_pipe *pipe);
/* host_proxy_reset has a socket that is closed next say that what it sent is not all. */
void host_proxy_reset(int fd);
/* host_proxy_has_room tells whether more may come: of the body, or when it is done of what follows.
 */
bool host_proxy_has_room(const struct host_proxy_pipe *pipe);
/* host_proxy_left counts the bytes that may leave, and host_proxy_drain writes them and what it can
 * carry behind them. OK; CLOSED: the other side is gone; BAD: the
 * body is malformed, or there is no memory. */
size_t host_proxy_left(const struct host_proxy_pipe *pipe);
enum status host_proxy_drain(struct host_proxy_pipe *pipe, const struct host_proxy_end *to);

/* --- who is waited for: lists in the order of time, one for each patience */

enum host_proxy_wait {
    PROXY_WAIT_NEXT,    /* a client has no request */
    PROXY_WAIT_HEAD,    /* a request has begun */
    PROXY_WAIT_MOVE,    /* an exchange: no byte moves */
    PROXY_WAIT_ROUTE,   /* the same, on a route with its own timeout */
    PROXY_WAIT_LOGIN,   /* a request, until its password has been verified */
    PROXY_WAIT_TUNNEL,  /* two that speak another protocol: for ever */
    PROXY_WAIT_TURN,    /* a request, until an instance may take it */
    PROXY_WAIT_COPY,    /* same, for the answer that somebody else gets */
    PROXY_WAIT_LINGER,  /* a client that was told all still sends */
    PROXY_WAIT_CONNECT, /* an instance takes a connection */
    PROXY_WAIT_USE,     /* a connection to an instance that nobody uses */
    PROXY_WAITS
};

struct host_proxy_timed {
    struct list in_waits;
    instant since;
    enum host_proxy_wait wait;
};

struct host_proxy_server;

/* A client, and its request. */
struct host_proxy_client {
    ev_io io;
    struct host_proxy_end end;
    struct host_proxy_timed timed;
    struct host_proxy *proxy;
    struct host_proxy_server *server; /* NULL: none has the request */
    struct host_proxy_server *pinned; /* owned: its private connection while idle; or NULL */
    bool is_authenticated;            /* it has sent a login that applies to a connection */
    struct host_proxy_pipe up, down;
    struct proxy_client who;
    struct address from;
    struct host_origin origin;
    char text[ADDRESS_TEXT_MAX]; /* from, without its port */
    /* the request: */
    bool is_asking; /* it was read, and its answer has not left */
    instant began;
    bool is_head, is_http10, is_idempotent;
    struct proxy_target *inner; /* the proxy's `site` or `s3`, if it is for one of those */
    bool may_move;              /* another instance may be asked while this one is silent */
    uint64_t doubted;           /* catalog_name of one that was left so; 0: none was */
    bool is_answered;           /* the client has seen the beginning of the answer */
    bool is_closing;            /* the connection ends with this answer */
    bool is_shut;               /* the instance was told that no more comes */
    bool is_tunnel;             /* both speak another protocol */
    bool is_ended;              /* the client sends no more */
    bool is_known;              /* to speak HTTP/1.1 */
    bool is_lane;               /* a stream of HTTP/2: its connection is counted */
    bool is_foreign;            /* a proxy that we trust has to say first who the client is */
    bool is_told;               /* the client knows that the service of TCP says no more */
    uint16_t port;              /* of TCP; 0: it speaks HTTP */
    uint8_t protocol;           /* as in host_proxy_listener */
    bool is_lingering;
    struct proxy_tally *queue; /* counts it: no instance may take the request now; or NULL */
    unsigned tries;
    const struct proxy_target *last[2]; /* in vain; only compared */
    const char *why;                    /* the last of them failed */
    char cookie_path[256];              /* "": no cookie is told */
    struct proxy_visit visit;           /* at the cache */
    ev_io sink;                         /* of a background request: the other end of its socket */
    struct list in_page;                /* while it waits for what another one asks for */
    struct proxy_options options;       /* of its route */
    bool is_counted;                    /* the request has been charged to the rate limit */
    bool is_login_late;                 /* it has waited too long for its password check */
    size_t poured;                      /* bytes of the body of a copy that are in down.out */
    struct {                            /* for proxy.log */
        struct blob *line, *instance;   /* owned; line NULL: nothing is logged */
        instant since;
        unsigned status;
    } logged;
};

/* A connection to an instance. */
struct host_proxy_server {
    ev_io io;
    struct host_proxy_end end;
    struct host_proxy_timed timed;
    struct host_proxy *proxy;
    struct proxy_target *target;
    struct address to;      /* family 0: it is not a connection to an instance */
    uint64_t ports_version; /* when `to` was last found to be allowed (host_ports.h) */
    struct host_backend backend;
    struct host_h2_call call;
    struct host_proxy_client *client; /* NULL: it waits */
    struct host_proxy_client *owner;  /* the only client that may use it; NULL: any may */
    struct list in_idle;              /* or in the list of those that wait for a name */
    instant asked;
    instant heard;               /* when it was last known to be sending; 0: never */
    bool is_lost;                /* its machine is dead */
    int error;                   /* of connecting */
    bool is_connecting, is_used; /* used: it has answered before */
    bool is_sent;                /* a byte of the request has left */
    bool is_deaf;                /* it takes no more; perhaps it has said why */
    bool is_last;                /* it closes with this answer */
    bool is_failing;             /* its answer says that it cannot */
};

#define HOST_STREAMS_MAX 64u /* ports of routes of TCP at one peer, for each address */

struct host_proxy {
    struct host *host;
    struct proxy *table; /* owned */
    struct proxy_budget budget;
    struct proxy_target site; /* stands for the listener `site` of this peer */
    struct proxy_target s3;   /* the same for the listener `s3` */
    bool is_held;             /* it accepts no clients yet */
    struct host_proxy_rooms rooms;
    struct list names;
    unsigned name_count;
    const struct host_tls *certs; /* NULL: no listener speaks TLS */
    struct host_proxy_listener {
        ev_io io;
        bool is_tls;
        uint16_t port;    /* of a route of TCP; 0: it is for HTTP */
        uint8_t protocol; /* version of the PROXY protocol that its instances are spoken to in */
        uint8_t at;       /* index of its address */
        bool is_failing;  /* somebody else listens there */
    } listeners[HOST_CLIENTS_MAX], streams[HOST_STREAMS_MAX];
    struct address at[HOST_CLIENTS_MAX]; /* where streams listen */
    unsigned at_count;
    uint64_t streams_at; /* the change of the catalog that they show */
    ev_timer streams_look;
    ev_prepare streams_update;
    unsigned listener_count;
    uint32_t count, count_max;   /* of clients */
    struct host_origins origins; /* their connections by address */
    struct host_h2 *h2;
    struct host_backends backends;
    uint32_t server_count;
    uint32_t revalidations;               /* background requests in flight */
    uint16_t ports[2 * HOST_CLIENTS_MAX]; /* our own */
    unsigned port_count;
    int files_max;
    struct host_proxy_log *log;           /* owned; NULL: there is none */
    struct host_proxy_verifier *verifier; /* owned; NULL: no password is being verified */
    struct host_log_site failures;        /* limits the log lines about failed requests */
    ev_timer look;                        /* while there are connections */
    ev_timer next;                        /* never started: fed when one that waits may go on */
    struct list woken; /* clients who waited for an answer that is there, or will not come */
    struct list waits[PROXY_WAITS];
    uint64_t patience[PROXY_WAITS]; /* us */
    bool is_leaving;
    bool has_invalidated; /* `look` keeps running, so that the node can resend invalidations */
};

/* host_proxy_wait has a connection wait from now on; PROXY_WAITS: for nothing. */
void host_proxy_wait(struct host_proxy *proxy, struct host_proxy_timed *timed,
                     enum host_proxy_wait wait);
/* host_proxy_is_self tells whether an address is one where this peer itself listens: it trusts who
 * comes from its own machine. */
bool host_proxy_is_self(const struct host_proxy *proxy, const struct address *to);
/* host_proxy_trusts tells whether a client is a proxy that may say who is behind it. */
bool host_proxy_trusts(const struct host_proxy_client *client);
/* host_proxy_listen accepts clients at a socket; -1: at none. */
void host_proxy_listen(struct host_proxy *proxy, struct host_proxy_listener *listener, int fd);
/* host_proxy_free_place tells that an instance has one request less. */
void host_proxy_free_place(struct host_proxy *proxy);
/* host_proxy_watch changes what a socket is watched for. */
void host_proxy_watch(struct host_proxy *proxy, ev_io *io, int events);

/* --- host_proxy_client.c */

/* host_proxy_client_new takes over a socket; NULL without memory. */
struct host_proxy_client *host_proxy_client_new(struct host_proxy *proxy, int fd,
                                                const struct address *from, bool is_tls);
/* host_proxy_client_serve and _left are those of host_h2_home. */
void host_proxy_client_serve(void *context, int fd, const struct host_h2_client *client);
void host_proxy_client_left(void *context);
/* host_proxy_client_free ends the connection, and that to the instance if it has one. */
void host_proxy_client_free(struct host_proxy_client *client);
/* host_proxy_client_name says where a client comes from. */
void host_proxy_client_name(struct host_proxy_client *client, const struct address *from);
/* host_proxy_client_head reads the request once more that waits in client->up; false: it cannot be
 * sent again. */
bool host_proxy_client_head(const struct host_proxy_client *client, struct proxy_head *head);
/* host_proxy_client_answer takes the heads of an answer that wait in client->down. False: it is
 * none; `why`. */
bool host_proxy_client_answer(struct host_proxy_client *client, const char **why);
/* host_proxy_client_turn does whatever can be done now; the client may be gone afterwards. */
void host_proxy_client_turn(struct host_proxy_client *client);
/* host_proxy_client_late is called when its patience is over. */
void host_proxy_client_late(struct host_proxy_client *client);

/* --- host_proxy_respond.c */

/* host_proxy_client_tell responds in place of an instance. The text of a 502 describes an instance,
 * so it goes to the log, and the client gets a general message. */
void host_proxy_client_tell(struct host_proxy_client *client, unsigned status, const char *text);
/* host_proxy_failure_log logs why a request has failed, at most HOST_LOG_RATE times per second. */
void host_proxy_failure_log(struct host_proxy *proxy, const char *text);
/* host_proxy_client_respond sends the response that proxy_request_admit has chosen. */
void host_proxy_client_respond(struct host_proxy_client *client,
                               const struct proxy_admission *response);

/* --- host_proxy_login.c */

/* host_proxy_login_wait makes a client wait for a password check, and runs the client again after
 * each check that finishes. It returns false if the client cannot wait, or has waited too long. */
bool host_proxy_login_wait(struct host_proxy_client *client, const struct proxy_login *login);
/* host_proxy_login_close waits for the check that is running, if there is one. */
void host_proxy_login_close(struct host_proxy *proxy);

/* --- host_proxy_stream.c */

/* host_proxy_streams_open has routes of TCP listened for, host_proxy_streams_close ends that. */
void host_proxy_streams_open(struct host_proxy *proxy, const struct host_sockets *sockets);
void host_proxy_streams_close(struct host_proxy *proxy);
/* host_proxy_streams_has tells whether a port is one of them. */
bool host_proxy_streams_has(const struct host_proxy *proxy, uint16_t port);
/* host_proxy_stream_accept takes note of where a client has connected; it may be gone afterwards.
 */
void host_proxy_stream_accept(struct host_proxy_client *client,
                              const struct host_proxy_listener *listener);
/* host_proxy_stream_source reads who the client is. True: what follows is a request; false: there
 * is nothing to read now, or the client is gone. */
bool host_proxy_stream_source(struct host_proxy_client *client);
/* host_proxy_stream_stays tells whether the client may go on although the instance says no more. */
bool host_proxy_stream_stays(struct host_proxy_client *client);

/* --- host_proxy_cache.c */

/* host_proxy_cache_enter looks for an answer to a request. With WAIT the client is turned again
 * when it may go on. */
enum proxy_cached host_proxy_cache_enter(struct host_proxy_client *client, struct proxy_head *head);
/* host_proxy_cache_late has a client wait no longer. */
void host_proxy_cache_late(struct host_proxy_client *client);
/* host_proxy_cache_look does so where the one who gets the answer reads it slowly. */
void host_proxy_cache_look(struct host_proxy *proxy);
/* host_proxy_cache_next turns those who may go on. */
void host_proxy_cache_next(struct host_proxy *proxy);
/* host_proxy_cache_tell answers with the copy that was found. */
void host_proxy_cache_tell(struct host_proxy_client *client);
/* host_proxy_cache_pour puts more of its body into down.out. False: there is no more. */
bool host_proxy_cache_pour(struct host_proxy_client *client);
/* host_proxy_cache_saves does so when no instance answers; false: there is none, or it must not. */
bool host_proxy_cache_saves(struct host_proxy_client *client);
/* host_proxy_cache_answer sees the head of an instance's answer, which still waits in client->down.
 * True: the client gets a copy, and the head was taken. */
bool host_proxy_cache_answer(struct host_proxy_client *client, const struct proxy_head *head);
/* host_proxy_cache_leave ends what a request has to do with the cache; `is_whole`: its answer has
 * come to the end. */
void host_proxy_cache_leave(struct host_proxy_client *client, bool is_whole);

/* --- host_proxy_revalidate.c */

/* host_proxy_revalidate starts the background request for the stale response that `client` is about
 * to receive. If resources are short it does nothing, and a later request tries again. */
void host_proxy_revalidate(struct host_proxy_client *client, const struct proxy_head *head);
/* host_proxy_revalidate_end disconnects a background client. It ignores other clients. */
void host_proxy_revalidate_end(struct host_proxy_client *client);

/* --- host_proxy_log.c */

/* host_proxy_log_open begins proxy.log, if that is set; false: no memory. host_proxy_log_close
 * writes the rest. */
bool host_proxy_log_open(struct host_proxy *proxy);
void host_proxy_log_close(struct host_proxy *proxy);
/* host_proxy_log_flush hands over what was gathered. */
void host_proxy_log_flush(struct host_proxy *proxy);
/* host_proxy_log_begin notes a request, _head how it is answered (`size`: bytes of the head), and
 * _end writes its line. */
void host_proxy_log_begin(struct host_proxy_client *client, struct proxy_head *head);
void host_proxy_log_head(struct host_proxy_client *client, unsigned status, size_t size);
void host_proxy_log_end(struct host_proxy_client *client);

/* --- host_proxy_name.c */

#define HOST_PROXY_NAME_MAX 256 /* bytes of the name of a machine, with its zero */

/* host_proxy_name_find tells the address of a name. OK; INCOMPLETE: host_proxy_server_named
 * follows; MEMORY. */
enum status host_proxy_name_find(struct host_proxy *proxy, struct slice text,
                                 struct host_proxy_server *server,
                                 struct address *address) MUST_USE;
void host_proxy_names_close(struct host_proxy *proxy);

/* --- host_proxy_server.c */

/* host_proxy_server_named has a connection made to the machine whose name it waited for; family 0:
 * there is none. */
void host_proxy_server_named(struct host_proxy_server *server, const struct address *address);

/* host_proxy_queue has a request count among those that wait; NULL: it does not wait. */
void host_proxy_queue(struct host_proxy_client *client, struct proxy_tally *queue);
/* host_proxy_ask hands the request in client->up to an instance. */
void host_proxy_ask(struct host_proxy_client *client, struct proxy_head *head);
/* host_proxy_server_free ends a connection; `outcome` is that of its request, if it has one. */
void host_proxy_server_free(struct host_proxy_server *server, enum proxy_outcome outcome);
/* host_proxy_server_done takes the request from a connection whose answer is complete. */
void host_proxy_server_done(struct host_proxy_server *server);
/* host_proxy_server_lost tries the request of a connection elsewhere, or says `why` not. */
void host_proxy_server_lost(struct host_proxy_server *server, const char *why);
/* host_proxy_server_begins tells that an answer has begun. */
void host_proxy_server_begins(struct host_proxy_server *server);
/* host_proxy_server_doubt does so if the instance has answered nobody since the request came, and
 * there is another one. */
void host_proxy_server_doubt(struct host_proxy_server *server);
/* host_proxy_server_check ends the exchange if the machine of the instance is dead, and retries the
 * request if that is safe. The client may be gone afterwards. */
void host_proxy_server_check(struct host_proxy_server *server);
/* host_proxy_server_watch has the loop tell what the connection waits for. */
void host_proxy_server_watch(struct host_proxy_server *server);

/* --- host_proxy.c: clients of people's applications */

/* host_proxy_open takes over the sockets of proxy.listen, if there are any. False: no memory. */
bool host_proxy_open(struct host *host, const struct host_sockets *sockets);
void host_proxy_close(struct host_proxy *proxy);
/* host_proxy_spent hears what a client has asked for at all peers. */
void host_proxy_spent(struct host *host, const struct spent *row);
/* host_proxy_traffic is the edge's edge_traffic_at; `context` is the host. */
edge_traffic_at host_proxy_traffic;
/* host_proxy_tally is its edge_tally_at. */
edge_tally_at host_proxy_tally;
/* host_proxy_has_request returns whether a request or a TCP connection that began by that time is
 * still in progress. WebSockets do not count, because they never finish. The proxy may be NULL. */
bool host_proxy_has_request(struct host_proxy *proxy, instant began_by);
/* host_proxy_leave stops listening and lets clients go that ask for nothing; true when none is
 * left.
 */
bool host_proxy_leave(struct host_proxy *proxy);

/* host_proxy_hold stops or resumes accepting clients. The proxy may be NULL. */
void host_proxy_hold(struct host_proxy *proxy, bool is_held);

#endif
