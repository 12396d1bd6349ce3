/* host_setup_check.h: validates a configuration without starting a peer. */
#ifndef GOSSAMER_HOST_SETUP_CHECK_H
#define GOSSAMER_HOST_SETUP_CHECK_H

#include "config/host_config.h"
#include "os/host_log.h"

/* host_setup_check says everything for which a start would be refused before it touches anything:
 * settings that do not go together, files that are missing or open to others, data of another kind.
 * `config check` hears of files of services as well, without which a start goes on. HOST_EXIT_OK,
 * or the first status to leave with. */
int host_setup_check(struct host_config *config, struct host_log *log, bool is_start);

#endif
