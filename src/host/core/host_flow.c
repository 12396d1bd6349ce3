/* host_flow.c: drives the daemon's own flows. Each op gets a new request id, whose highest bit
 * distinguishes it from the ids of external clients. */
#include "host_flow.h"

#include <stdlib.h>

#include "ensure.h"
#include "host_room.h"

#define ID_INTERNAL (UINT64_C(1) << 63)

struct host_flow {
    struct host_flow *next;
    struct flow *flow; /* borrowed */
    host_flow_done *done;
    instant started;
    ticket id; /* of the op in flight */
};

static void host_flow_send(struct host *host, struct host_flow *run)
{
    struct event event = {.kind = EVENT_REQUEST, .request.op = run->flow->op};

    event.request.ticket = run->id = ID_INTERNAL | ++host->flow_serial;
    host_step(host, &event);
}

static void host_flow_finish(struct host_flow **link, const struct result *result)
{
    struct host_flow *run = *link;

    *link = run->next;
    run->done(run->flow, result);
    free(run);
}

void host_flow_run(struct host *host, struct flow *flow, host_flow_done *done)
{
    struct host_flow *run = malloc(sizeof *run);

    ensure(run);
    *run =
        (struct host_flow){.next = host->flows, .flow = flow, .done = done, .started = host->now};
    host->flows = run;
    host_flow_send(host, run);
}

bool host_flow_reply(struct host *host, ticket id, const struct result *result)
{
    struct host_flow **link = &host->flows;

    if (!(id & ID_INTERNAL))
        return false;
    while (*link && (*link)->id != id)
        link = &(*link)->next;
    if (*link && flow_resume((*link)->flow, result, host->now - (*link)->started))
        host_flow_send(host, *link);
    else if (*link)
        host_flow_finish(link, result);
    return true;
}

void host_flow_close(struct host *host)
{
    while (host->flows)
        host_flow_finish(&host->flows, NULL);
}
