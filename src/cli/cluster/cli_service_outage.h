/* cli_service_outage.h: warns when a command leaves a service without instances. */
#ifndef GOSSAMER_CLI_SERVICE_OUTAGE_H
#define GOSSAMER_CLI_SERVICE_OUTAGE_H

#include <stdbool.h>

struct cli;

/* cli_service_warn_outage warns if no instance can receive the requests of a service, or the writes
 * of one of its routes. `path` is the API path of one of its instances. With `only_if_routed`, a
 * service without routes gets no warning. Call it after the change, so that it also notices changes
 * that were made at the same time. */
void cli_service_warn_outage(const struct cli *cli, const char *path, bool only_if_routed);

#endif
