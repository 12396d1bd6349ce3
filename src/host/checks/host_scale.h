/* host_scale.h: calling somebody when a service needs more instances, or fewer. */
#ifndef GOSSAMER_HOST_SCALE_H
#define GOSSAMER_HOST_SCALE_H

#include "core/host_room.h"

/* host_scale_open watches the load of services if services.scale_url is set. NULL: it is not, or
 * there is no memory. */
struct host_scale *host_scale_open(struct host *host);
void host_scale_close(struct host_scale *scale);
/* host_scale_look does so now; by itself it does once a second. */
void host_scale_look(struct host_scale *scale);

#endif
