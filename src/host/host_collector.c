/* host_collector.c: starts a pass of the collector at intervals. Only peers that store records run
 * it, so a cluster without large files pays nothing. */
#include "host_collector.h"

#include <stdlib.h>

#include "core/host_flow.h"
#include "core/host_room.h"
#include "files.h"
#include "txn.h"

#define INTERVAL_MAX_MS 10000u /* between two passes; less if the grace period is shorter */

struct host_collector {
    struct file_collect collect;
    struct host *host;
    ev_timer timer;
    bool is_running;
};

static void collector_done(struct flow *flow, const struct result *result)
{
    struct host_collector *collector = (struct host_collector *)flow;
    struct metrics *metrics = &collector->host->metrics;

    (void)result;
    metric_add(metrics, METRIC_FILE_CHUNKS_COLLECTED, collector->collect.deleted);
    metric_add(metrics, METRIC_FILE_COLLECT_FAILURES, collector->collect.base.outcome != FILE_OK);
    file_collect_close(&collector->collect);
    collector->is_running = false;
}

static void collector_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_collector *collector = watcher->data;
    struct host *host = collector->host;

    (void)loop;
    (void)events;
    if (collector->is_running || !node_is_ready(host->node) ||
        !node_may_store(host->node, slice_text(FILES_NAMESPACE)))
        return;
    collector->is_running = true;
    collector->collect = (struct file_collect){
        .base = {.config = host->files, .wall_ms = node_wall(host->node, host->wall_ms)}};
    file_collect_start(&collector->collect);
    host_flow_run(host, &collector->collect.base.flow, collector_done);
}

struct host_collector *host_collector_open(struct host *host)
{
    struct host_collector *collector = calloc(1, sizeof *collector);
    uint64_t ms = host->files.grace_ms < INTERVAL_MAX_MS ? host->files.grace_ms : INTERVAL_MAX_MS;

    if (!collector)
        return NULL;
    collector->host = host;
    ev_timer_init(&collector->timer, collector_on_timer, (double)ms / 1000, (double)ms / 1000);
    collector->timer.data = collector;
    ev_timer_start(host->loop, &collector->timer);
    return collector;
}

void host_collector_close(struct host_collector *collector)
{
    if (collector)
        ev_timer_stop(collector->host->loop, &collector->timer);
    free(collector);
}
