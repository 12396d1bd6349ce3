/* host_otlp.h: traced requests go to a collector of OpenTelemetry. */
#ifndef GOSSAMER_HOST_OTLP_H
#define GOSSAMER_HOST_OTLP_H

#include "core/host_room.h"

struct host_otlp;

/* host_otlp_open begins to send what is traced to `trace.otlp_url`; NULL: there is none, or no
 * memory. host_otlp_close ends it; NULL is allowed. */
struct host_otlp *host_otlp_open(struct host *host);
void host_otlp_close(struct host_otlp *otlp);

#endif
