/* host_socket.h: between our addresses and the system's, and sockets that listen. */
#ifndef GOSSAMER_HOST_SOCKET_H
#define GOSSAMER_HOST_SOCKET_H

#include <sys/socket.h>

#include "config/host_value.h"
#include "status.h"

/* host_socket_from turns a system address into ours; an IPv4 address seen through an IPv6 socket
 * becomes IPv4. Family 0 for anything that is neither. */
struct address host_socket_from(const struct sockaddr_storage *from);
/* host_socket_to writes the system's form for a socket of `family` (AF_INET, AF_INET6) and returns
 * its size, 0 when that socket cannot reach the address. */
socklen_t host_socket_to(const struct address *address, int family, struct sockaddr_storage *to);

/* host_socket_open binds a nonblocking socket: SOCK_DGRAM, or SOCK_STREAM that listens. An IPv6
 * socket for every address takes IPv4 as well; where the host has no IPv6 it becomes IPv4. Returns
 * the descriptor, and what it is bound to in *bound; -1 with errno. */
int host_socket_open(const struct address *address, int type, struct address *bound);
/* host_socket_open_as does the same. If `is_shared`, other processes of the same user may bind the
 * port as well; the kernel spreads connections and datagrams over them. */
int host_socket_open_as(const struct address *address, int type, bool is_shared,
                        struct address *bound);
/* host_socket_open_path listens at a Unix socket of mode 0660; a stale one is replaced. -1 with
 * errno; EADDRINUSE when somebody listens there. */
int host_socket_open_path(const char *path);
/* host_socket_deafen has the kernel take no new connections at a TCP socket that listens. Those
 * that wait can still be accepted; whoever comes now tries again a second later, when the socket is
 * closed, and meets the next process or another that shares the port. */
void host_socket_deafen(int fd);

/* host_socket_is_any returns whether an address is the wildcard address. */
bool host_socket_is_any(const struct address *address);
/* host_socket_advertise finds an address others can reach for one that is bound: itself, or that of
 * the first network interface, or loopback when there is no other. The port stays. */
struct address host_socket_advertise(const struct address *bound);

#endif
