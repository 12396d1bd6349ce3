/* host_ports.h: keeps the health checks and routes of an application away from the ports of other
 * services and of the peers (docs/internals/services.md#ports-of-applications). */
#ifndef GOSSAMER_HOST_PORTS_H
#define GOSSAMER_HOST_PORTS_H

#include "catalog.h"
#include "core/host_room.h"
#include "host_bind.h"

/* host_ports_open returns NULL without memory. host_ports_close accepts NULL. */
struct host_ports *host_ports_open(struct host *host, const struct host_sockets *sockets);
void host_ports_close(struct host_ports *ports);
/* host_ports_refusal returns why the peer must not connect to an address on behalf of a service, as
 * a phrase that begins with a verb, or NULL if it may. */
const char *host_ports_refusal(struct host_ports *ports, struct slice service,
                               const struct address *to);
/* host_ports_conflict returns the same for the address of an instance that is about to be
 * registered. Its context is the struct host. */
edge_port_conflict host_ports_conflict;
/* host_ports_version changes whenever host_ports_refusal may give another result. */
uint64_t host_ports_version(const struct host_ports *ports);

#endif
