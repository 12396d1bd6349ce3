/* host_collector.c: starts a pass of the collector at intervals. Only peers that store records run
 * it, so a cluster without large files pays nothing. Every peer offers to apply the lifecycle rules
 * once an hour, and the first one of a day does so. */
#include "host_collector.h"

#include <stdlib.h>

#include "core/host_flow.h"
#include "core/host_room.h"
#include "files.h"
#include "list.h"
#include "os/host_secret.h"
#include "txn.h"

#define INTERVAL_MAX_MS 10000u /* between two passes; less if the grace period is shorter */
#define EXPIRE_FIRST_S 60.

struct host_collector {
    struct file_collect collect;
    struct host *host;
    struct file_expire expire;
    ev_timer timer, expire_timer;
    bool is_running, is_expiring;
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

static void collector_expired(struct flow *flow, const struct result *result)
{
    struct host_collector *collector = list_entry(flow, struct host_collector, expire.base.flow);
    struct metrics *metrics = &collector->host->metrics;

    (void)result;
    metric_add(metrics, METRIC_FILE_EXPIRED, collector->expire.deleted);
    metric_add(metrics, METRIC_FILE_COLLECT_FAILURES, collector->expire.base.outcome != FILE_OK);
    file_expire_close(&collector->expire);
    collector->is_expiring = false;
}

static void collector_on_expire_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_collector *collector = watcher->data;
    struct host *host = collector->host;

    (void)loop;
    (void)events;
    if (collector->is_expiring || !node_is_ready(host->node) ||
        node_wall_status(host->node, host->now, host->wall_ms) != STATUS_OK)
        return;
    collector->is_expiring = true;
    collector->expire = (struct file_expire){
        .base = {.config = host->files, .wall_ms = node_wall(host->node, host->wall_ms)}};
    host_random(&collector->expire.prng, sizeof collector->expire.prng);
    file_expire_start(&collector->expire);
    host_flow_run(host, &collector->expire.base.flow, collector_expired);
}

struct host_collector *host_collector_open(struct host *host)
{
    struct host_collector *collector = calloc(1, sizeof *collector);
    uint64_t ms = host->files.grace_ms < INTERVAL_MAX_MS ? host->files.grace_ms : INTERVAL_MAX_MS;
    double hour_s = (double)host->files.day_ms / 24000;

    if (!collector)
        return NULL;
    collector->host = host;
    ev_timer_init(&collector->timer, collector_on_timer, (double)ms / 1000, (double)ms / 1000);
    collector->timer.data = collector;
    ev_timer_start(host->loop, &collector->timer);
    ev_timer_init(&collector->expire_timer, collector_on_expire_timer,
                  hour_s < EXPIRE_FIRST_S ? hour_s : EXPIRE_FIRST_S, hour_s);
    collector->expire_timer.data = collector;
    ev_timer_start(host->loop, &collector->expire_timer);
    return collector;
}

void host_collector_close(struct host_collector *collector)
{
    if (collector) {
        ev_timer_stop(collector->host->loop, &collector->timer);
        ev_timer_stop(collector->host->loop, &collector->expire_timer);
    }
    free(collector);
}
