/* host_reach.h: where this peer connects because a registration says so. */
#ifndef GOSSAMER_HOST_REACH_H
#define GOSSAMER_HOST_REACH_H

#include "catalog.h"
#include "config/host_config.h"

/* host_may_reach tells whether an address is on this machine, is a machine of the cluster, or is in
 * services.check_networks: whoever may register could otherwise have peers call anything. */
bool host_may_reach(const struct host_config *config, const struct catalog *catalog,
                    const struct address *to);

#endif
