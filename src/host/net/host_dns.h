/* host_dns.h: what DNS over UDP (host_dns.c) and over TCP (host_dns_conn.c) share. */
#ifndef GOSSAMER_HOST_DNS_H
#define GOSSAMER_HOST_DNS_H

#include <sys/socket.h>
#include <sys/uio.h>

#include "core/host_room.h"
#include "dns.h"
#include "host_bind.h"
#include "list.h"
#include "prng.h"

#define HOST_DNS_BATCH 32u       /* datagrams per system call */
#define HOST_DNS_QUERY_MAX 1232u /* bytes; a question has 270, the rest is for what EDNS adds */
#define HOST_DNS_CONNS_MAX 256u  /* at once; the one that has been silent for longest gives way */
#define HOST_DNS_IDLE_US                                                                           \
    INSTANT_S(10) /* without a complete query (RFC 7766, 6.2.3: some seconds) */

/* Where a datagram was sent to, as the kernel tells it and wants to be told. */
union host_dns_control {
    struct cmsghdr head;
    uint8_t bytes[64];
};

struct host_dns {
    struct host *host;
    struct dns dns;
    struct prng prng;
    ev_io udp[HOST_BIND_MAX], tcp[HOST_BIND_MAX];
    unsigned count;    /* of each */
    int files_max;     /* descriptors from there on are not for clients */
    ev_timer look;     /* while there are connections: who is silent for too long */
    struct list conns; /* the one that has been silent for longest first */
    unsigned conn_count;
    struct mmsghdr messages[HOST_DNS_BATCH]; /* of datagrams, as the five below */
    struct iovec parts[HOST_DNS_BATCH];
    struct sockaddr_storage from[HOST_DNS_BATCH];
    union host_dns_control to[HOST_DNS_BATCH];
    uint8_t queries[HOST_DNS_BATCH][HOST_DNS_QUERY_MAX];
    uint8_t answers[HOST_DNS_BATCH][DNS_UDP_MAX];
    uint8_t answer[2 + DNS_TCP_MAX]; /* of a stream, with its size before it */
};

/* host_dns_ask makes the answer to a query; false: there is none. */
bool host_dns_ask(struct host_dns *dns, struct slice query, bool is_stream, struct writer *out);

/* host_dns_accept is the callback of sockets that listen; `data` is the host_dns. */
void host_dns_accept(struct ev_loop *loop, ev_io *watcher, int events);
/* host_dns_look is that of the timer. */
void host_dns_look(struct ev_loop *loop, ev_timer *watcher, int events);
/* host_dns_shed ends all connections. */
void host_dns_shed(struct host_dns *dns);

/* host_dns_open takes over the sockets of dns.listen, if there are any. False: no memory. */
bool host_dns_open(struct host *host, const struct host_sockets *sockets);
void host_dns_close(struct host_dns *dns);

#endif
