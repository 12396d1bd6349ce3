/* host_order.h: keys of Redis clients get one order in a cluster that has none yet (resp.conflict).
 */
#ifndef GOSSAMER_HOST_ORDER_H
#define GOSSAMER_HOST_ORDER_H

#include "op.h"

struct host;
struct host_order;

/* The values of resp.conflict. */
enum { RESP_CONFLICT_NONE, RESP_CONFLICT_STRONG, RESP_CONFLICT_AUTO };

/* Returns whether resp.conflict is `auto` in a cluster of an earlier release. Takes the struct
 * host. */
bool host_order_is_off(void *context);
/* host_order_open begins to see to resp.namespace; NULL: nobody wants it, or no memory.
 * host_order_close ends it; NULL is allowed, here and below. */
struct host_order *host_order_open(struct host *host);
void host_order_close(struct host_order *order);
/* host_order_check asks the node, if there is anything to ask; a timer does it. */
void host_order_check(struct host_order *order);
/* host_order_is_due tells whether a namespace may still get one order: until then no command may
 * use it. */
bool host_order_is_due(const struct host_order *order, struct slice ns);

#endif
