/* host_services.h: services that are registered by files (services.dir). */
#ifndef GOSSAMER_HOST_SERVICES_H
#define GOSSAMER_HOST_SERVICES_H

#include "op.h"

struct host;
struct host_services;

/* host_services_open reads the files as soon as the peer takes registrations; NULL without memory.
 */
struct host_services *host_services_open(struct host *host);
void host_services_close(struct host_services *services);
/* host_services_read reads them again: what is new or changed is registered, what is in no file any
 * more is taken out. NULL: they are not open yet. */
void host_services_read(struct host_services *services);
/* host_services_check reads them and registers nothing; it needs config and log of the host. False:
 * the log says everything that is wrong. */
bool host_services_check(struct host *host);
/* host_services_problem says what was wrong with the files at the last reading; empty: nothing. */
const char *host_services_problem(const struct host_services *services);
/* host_services_trace logs how an instance is, by its catalog_name: whoever checked it found news.
 */
void host_services_trace(struct host *host, uint64_t name);

#endif
