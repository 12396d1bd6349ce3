/* host_keep.h: listening sockets that outlive a restart. The peer leaves them in systemd's file
 * descriptor store, and gets them back at its next start (sd_listen_fds(3)). Clients that connect
 * in between wait in the kernel. The mesh is not kept, so that other peers notice the stop at once.
 */
#ifndef GOSSAMER_HOST_KEEP_H
#define GOSSAMER_HOST_KEEP_H

#include "message.h"

/* host_keep_open returns the inherited socket that listens at an address, or else a new one, as
 * host_socket_open_as does. */
int host_keep_open(const struct address *address, bool is_shared, struct address *bound,
                   bool *has_inherited);
/* host_keep_reset closes the inherited sockets that are not used, and empties the store. It returns
 * false if there is no store. */
bool host_keep_reset(void);
void host_keep_store(int fd);

#endif
