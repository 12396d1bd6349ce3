/* host_origin.h: counts open client connections by IP address, for http.max_per_ip. */
#ifndef GOSSAMER_HOST_ORIGIN_H
#define GOSSAMER_HOST_ORIGIN_H

#include "list.h"
#include "types.h"

#define HOST_ORIGIN_CHAINS 1024u

/* Embedded in a connection. All zeros: it is not counted. */
struct host_origin {
    struct list in_chain;
    struct address address; /* without a port */
};

/* A hash table of connections. All zeros: empty. */
struct host_origins {
    struct list chains[HOST_ORIGIN_CHAINS];
};

/* host_origin_add counts a connection from an address; one from a Unix socket (family 0) is not
 * counted. host_origin_remove undoes that, and may be called for any connection. */
void host_origin_add(struct host_origins *origins, struct host_origin *origin,
                     const struct address *from);
void host_origin_remove(struct host_origin *origin);
/* host_origin_is_full returns whether an address has `max` connections already; 0: no limit. */
bool host_origin_is_full(struct host_origins *origins, const struct address *from, uint64_t max);

#endif
