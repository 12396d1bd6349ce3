/* host_resolve.h: looks up host names without blocking the event loop. */
#ifndef GOSSAMER_HOST_RESOLVE_H
#define GOSSAMER_HOST_RESOLVE_H

#include <ev.h>
#include "types.h"

struct host_resolve; /* one running lookup */

/* Receives the distinct addresses that were found, in a later loop iteration. The lookup is freed
 * when this returns. */
typedef void host_resolved(void *context, const struct address *addresses, uint32_t count);

struct host_resolve_query {
    struct slice names;
    bool is_seeds; /* a comma-separated list of host[:port]; else one name, and the port is 0 */
    host_resolved *done;
    void *context;
};

/* host_resolve_start starts a lookup. Returns NULL without memory, a descriptor or a thread; seeds
 * need no thread, but then only their literal addresses are found. */
struct host_resolve *host_resolve_start(struct ev_loop *loop,
                                        const struct host_resolve_query *query);
/* host_resolve_cancel abandons a lookup without waiting for its thread. Accepts NULL. */
void host_resolve_cancel(struct host_resolve *resolve);
/* host_resolve_literal parses ip, ip:port, ip6 or [ip6]:port. The default port is 7440. Returns
 * false for a name. */
bool host_resolve_literal(struct slice text, struct address *address);

#endif
