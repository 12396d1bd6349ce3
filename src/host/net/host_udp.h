/* host_udp.h: the UDP sockets of the mesh. */
#ifndef GOSSAMER_HOST_UDP_H
#define GOSSAMER_HOST_UDP_H

#include "core/host_room.h"

/* host_udp_open takes over `count` bound sockets. NULL without memory. */
struct host_udp *host_udp_open(struct host *host, const int *sockets, unsigned count);
void host_udp_close(struct host_udp *udp);
/* host_udp_send queues a datagram; the bytes must live until host_udp_flush. */
void host_udp_send(struct host_udp *udp, const struct address *to, struct slice bytes);
void host_udp_flush(struct host_udp *udp);
/* host_udp_is_behind tells that datagrams were left in a socket in this turn. */
bool host_udp_is_behind(const struct host_udp *udp);

#endif
