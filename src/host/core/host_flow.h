/* host_flow.h: the daemon's internal client, which drives flows (flow.h) on the local node. */
#ifndef GOSSAMER_HOST_FLOW_H
#define GOSSAMER_HOST_FLOW_H

#include "flow.h"

struct host;

/* Is called exactly once for each flow, with its last result, or with NULL if the daemon stops
 * first. It may free the flow. */
typedef void host_flow_done(struct flow *flow, const struct result *result);

/* host_flow_run drives a flow whose first op is prepared. It does not change flow->context. */
void host_flow_run(struct host *host, struct flow *flow, host_flow_done *done);
/* host_flow_reply handles a result, or returns false if it belongs to an external client. */
bool host_flow_reply(struct host *host, ticket id, const struct result *result);
/* host_flow_close abandons all running flows. */
void host_flow_close(struct host *host);

#endif
