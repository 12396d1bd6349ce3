/* host_shared.h: Redis' notify-keyspace-events, in memory that the peers of `--peers` share.
 *
 * These peers have one Redis port. A client that sends CONFIG SET to one of them therefore expects
 * it to apply to connections that have reached the others. */
#ifndef GOSSAMER_HOST_SHARED_H
#define GOSSAMER_HOST_SHARED_H

#include "core/host_room.h"

/* host_shared_create creates the memory in the supervisor, for its children to inherit. */
bool host_shared_create(void);
/* host_shared_map maps it until the process ends, or returns NULL if there is no supervisor. */
_Atomic unsigned *host_shared_map(void);
/* host_shared_poll applies another peer's change to this peer's existing subscriptions. */
void host_shared_poll(struct host *host);

#endif
