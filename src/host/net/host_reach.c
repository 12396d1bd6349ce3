#include "host_reach.h"

#include <string.h>

#include "hash.h"
#include "os/host_network.h"

bool host_may_reach(const struct host_config *config, const struct catalog *catalog,
                    const struct address *to)
{
    const struct host_value *networks = &config->values[SETTING_SERVICES_CHECK_NETWORKS];

    if (address_is_loopback(to))
        return true;
    catalog_peer_each (peer, catalog)
        if (peer->address.family == to->family &&
            memcmp(peer->address.ip, to->ip, sizeof to->ip) == 0)
            return true;
    for (unsigned i = 0; i < networks->count; i++) {
        struct host_network network;

        if (host_network_parse(networks->items[i], &network) && host_network_has(&network, to))
            return true;
    }
    return false;
}
