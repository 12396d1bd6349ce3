/* host_authority.h: http.tls.managed, with which a peer issues its own certificate from the
 * cluster's CA (docs/internals/certificates.md#the-clusters-authority). */
#ifndef GOSSAMER_HOST_AUTHORITY_H
#define GOSSAMER_HOST_AUTHORITY_H

#include "core/host_room.h"

/* host_authority_check refuses to found a cluster in an empty data directory if the machine has
 * the CA of another one, because it has then lost its disk. It returns an exit status. */
int host_authority_check(struct host *host, const char *directory);
/* host_authority_open must precede host_setup_tls. If the peer has no certificate yet, it writes a
 * self-signed one, so that the listeners can start. It returns an exit status. */
int host_authority_open(struct host *host);
/* host_authority_set passes on the CA's certificate and key, or that it has been removed. */
void host_authority_set(struct host *host, struct slice chain, struct slice key);
/* host_authority_tick creates the CA, or renews the peer's certificate, if that is due. */
void host_authority_tick(struct host *host);
/* host_authority_close must follow host_flow_close. */
void host_authority_close(struct host *host);

#endif
