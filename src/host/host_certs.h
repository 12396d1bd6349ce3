/* host_certs.h: drives the certificates of the proxy (certs.h) in the daemon. */
#ifndef GOSSAMER_HOST_CERTS_H
#define GOSSAMER_HOST_CERTS_H

#include "core/host_room.h"
#include "net/host_bind.h"

/* host_certs_open sets host->certificates, and serves the certificates that are in the data
 * directory. Call it after the node exists and before the front end. It returns an exit status. */
int host_certs_open(struct host *host, const struct host_sockets *sockets);
/* host_certs_close follows host_flow_close. */
void host_certs_close(struct host *host);
/* host_certs_leave makes host_certs_close delete the certificates in the data directory. */
void host_certs_leave(struct host *host);
/* host_certs_gauges updates the metrics. */
void host_certs_gauges(struct host *host);

#endif
