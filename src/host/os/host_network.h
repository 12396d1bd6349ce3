/* host_network.h: networks as people write them: 10.0.0.0/8, fd00::/8, 192.0.2.7. */
#ifndef GOSSAMER_HOST_NETWORK_H
#define GOSSAMER_HOST_NETWORK_H

#include "types.h"

struct host_network {
    struct address address; /* its port means nothing */
    unsigned bits;          /* that all its addresses share */
};

/* host_network_parse reads one; false when it is none, or has bits beyond its size. */
bool host_network_parse(const char *text, struct host_network *network);
/* host_network_has tells whether an address is in it. */
bool host_network_has(const struct host_network *network, const struct address *address);

#endif
