/* host_h2.h: clients that speak HTTP/2. Each stream speaks HTTP/1.1 with the code that serves
 * everybody else, through a pair of sockets of this process, a lane:
 *
 *   client <--frames, TLS--> connection <--lane--> host_conn.c or host_proxy_client.c
 *                                       <--lane-->
 *
 * So there is one way through the house. A lane that is free is used again. Instances that speak
 * nothing else are spoken to likewise: a connection has one lane there, and a request at a time. */
#ifndef GOSSAMER_HOST_H2_H
#define GOSSAMER_HOST_H2_H

#include "core/host_room.h"
#include "host_origin.h"

#define HOST_H2_LANES_MAX 4096u /* of all clients of one kind */

struct ssl_st; /* of OpenSSL */

/* A connection that turned out to speak HTTP/2. */
struct host_h2_client {
    int fd;
    struct ssl_st *ssl; /* owned; NULL: none */
    struct address from;
    const void *door; /* where it came in; for whoever serves it */
};

/* Who serves its streams. */
struct host_h2_home {
    void *context;
    /* serve takes over the other end of a lane: a client that speaks HTTP/1.1 in clear. */
    void (*serve)(void *context, int fd, const struct host_h2_client *client);
    /* left tells that a connection has ended. */
    void (*left)(void *context);
};

/* The state of a connection to an HTTP/2 server that HTTP/1.1 cannot express. */
struct host_h2_call {
    struct h2_conn *conn; /* NULL: it has been closed */
    bool
        is_submitted; /* a request was sent and not refused; the caller clears it before the next */
};

struct host_h2;

/* host_h2_is_on returns whether new connections may use HTTP/2. */
bool host_h2_is_on(const struct host *host);
/* host_h2_begins tells whether a client speaks HTTP/2, by its first bytes: OK; BAD: it does not;
 * INCOMPLETE. */
enum status host_h2_begins(struct slice bytes) MUST_USE;

/* host_h2_new; NULL without memory. host_h2_delete ends all connections. */
struct host_h2 *host_h2_new(struct host *host, const struct host_h2_home *home);
void host_h2_delete(struct host_h2 *h2);
/* host_h2_count_in has connections counted in `origins`, which must outlive `h2`. */
void host_h2_count_in(struct host_h2 *h2, struct host_origins *origins);
/* host_h2_take takes over a connection, and what was read from it. */
void host_h2_take(struct host_h2 *h2, const struct host_h2_client *client, struct slice bytes);
/* host_h2_call takes over a connection to an HTTP/2 server, with its established TLS (NULL: none).
 * It returns a socket that speaks HTTP/1.1; closing that ends the connection. -1: no memory.
 * The connection updates `call` until host_h2_call_detach. */
int host_h2_call(struct host_h2 *h2, int fd, struct ssl_st *ssl, struct host_h2_call *call);
void host_h2_call_detach(struct host_h2_call *call);
/* host_h2_yield closes the connection that has been idle longest, or else stalled longest. False:
 * there is none. */
bool host_h2_yield(struct host_h2 *h2);
/* host_h2_leave tells all clients to come no more; they are let go when their answers are with
 * them. */
void host_h2_leave(struct host_h2 *h2);

#endif
