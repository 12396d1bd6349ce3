/* host_audit.c: runs the front end's flow for the audit log until no entry is waiting, and logs the
 * entries that are delayed or lost. */
#include "host_audit.h"

#include "core/host_flow.h"
#include "core/host_room.h"

#define PAUSE_S 0.1 /* between two flows, which limits how often a repeated entry is rewritten */
#define RETRY_S 1.  /* after a failure */

static void audit_on_timer(struct ev_loop *loop, ev_timer *watcher, int events);

static void audit_schedule(struct host *host, double seconds)
{
    host->is_auditing = true;
    ev_timer_init(&host->audit, audit_on_timer, seconds, 0.);
    host->audit.data = host;
    ev_timer_start(host->loop, &host->audit);
}

/* A peer that is stopping does not try again after a failure. */
static void audit_done(struct flow *flow, const struct result *result)
{
    struct host *host = flow->context;

    host->is_auditing = false;
    if (result && result->status == STATUS_OK)
        audit_schedule(host, PAUSE_S);
    else if (result && !host->is_stopping)
        audit_schedule(host, RETRY_S);
}

static void audit_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host *host = watcher->data;
    struct flow *flow = node_is_unused(host->node) ? NULL : edge_audit_flush(host->edge);

    (void)loop;
    (void)events;
    host->is_auditing = flow != NULL;
    if (flow) {
        flow->context = host;
        host_flow_run(host, flow, audit_done);
    } else if (edge_audit_defer(host->edge) && !host->is_stopping) {
        audit_schedule(host, PAUSE_S);
    }
}

void host_audit(void *context, enum edge_audit_event event, const char *entry)
{
    struct host *host = context;

    if (event == AUDIT_LOST)
        host_log(&host->log, LEVEL_WARN, "audit entry was not stored: %s", entry);
    else if (event == AUDIT_DELAYED)
        host_log(&host->log, LEVEL_INFO, "audit entry is waiting to be stored: %s", entry);
    else if (!host->is_auditing)
        audit_schedule(host, 0.);
}
