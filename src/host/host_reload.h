/* host_reload.h: settings that change while the peer runs. */
#ifndef GOSSAMER_HOST_RELOAD_H
#define GOSSAMER_HOST_RELOAD_H

#include "edge.h"

/* host_reload is the edge's edge_configure; `context` is the host. */
edge_configure host_reload;

struct host;

/* host_reload_certificates reads the certificates whose files have changed. With `why`, it reads
 * all of them, and describes a failure there. A certificate that cannot be read stays as it was. */
void host_reload_certificates(struct host *host, char *why);

/* host_reload_warn_ignored warns of each setting that only applies to a new cluster or a new peer,
 * and differs from the value in effect. The peer must have joined. */
void host_reload_warn_ignored(struct host *host);

#endif
