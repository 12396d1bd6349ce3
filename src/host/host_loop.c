/* host_loop.c: the turn (docs/internals/architecture.md#the-event-loop).
 *
 *   poll -> check: clocks
 *        -> datagrams          EV_MAXPRI, drained with recvmmsg
 *        -> links of peers     1
 *        -> clients, store     0
 *        -> timer              EV_MINPRI: never before what waits in a socket
 *        -> prepare: effects are performed, everything is written, the timer is set
 *
 * libev 4.33 runs timers before I/O of equal priority, so a peer that was stalled would judge its
 * neighbours before it read their answers; hence the priorities. */
#include "host_loop.h"

#include <stdlib.h>

#include "host_members.h"
#include "host_shared.h"
#include "net/host_conn.h"
#include "net/host_link.h"
#include "net/host_udp.h"
#include "os/host_clock.h"
#include "os/host_memory.h"
#include "os/host_notify.h"
#include "proxy/host_proxy.h"

#define DRAIN_US INSTANT_MS(200)
#define CLOSING_US INSTANT_MS(1500) /* the last part of a stop, in which no client is accepted */
#define LONG_US INSTANT_S(1)        /* a request that has run so long may not finish in that time */
#define ROUNDS_MAX 16u              /* of events that effects cause at once, in one turn */
#define START_SECONDS 2.            /* until what only a start needs has run */
#define POLLED_US INSTANT_MS(10)    /* after a poll; later, unread messages look like silence */
#define TIMER_SKIPS_MAX 8u /* turns in a row the node's timer waits while datagrams flood in */

void host_refresh(struct host *host)
{
    uint64_t wall_us = host_clock_wall_us();

    host->now = host_clock_now();
    host->wall_ms = wall_us / 1000;
    host->wall_us = (uint16_t)(wall_us % 1000);
}

void host_step(struct host *host, struct event *event)
{
    event->now = host->now;
    event->wall_ms = host->wall_ms;
    event->wall_us = host->wall_us;
    node_step(host->node, event, &host->effects);
    if (host->is_recovering != node_is_recovering(host->node))
        host_storage_settle(host->storage, host->is_recovering); /* a restart begins with it */
    host->is_recovering = node_is_recovering(host->node);
}

void host_ask(struct host *host, struct event *events, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        host_step(host, &events[i]);
    host_effects_perform(host);
    if (host_storage_is_done(host->storage)) {
        host_poll_storage(host);
        host_effects_perform(host);
    }
    if (!host->is_sending)
        host_effects_reset(host);
}

void host_wake_loop(void *context)
{
    struct host *host = context;

    ev_async_send(host->loop, &host->wake);
}

void host_step_callback(void *context, struct event *event)
{
    host_step(context, event);
}

void host_poll_storage(struct host *host)
{
    uint32_t count =
        host_storage_poll(host->storage, HOST_COMPLETIONS_MAX, host_step_callback, host);

    if (count == HOST_COMPLETIONS_MAX)
        host_wake_loop(host); /* the rest comes in the next turn */
}

/* --- watchers */

static void host_on_check(struct ev_loop *loop, ev_check *watcher, int events)
{
    struct host *host = watcher->data;

    (void)loop;
    (void)events;
    host_refresh(host);
    host->timer_until = host->now + POLLED_US;
    edge_set_wall_us(host->edge, node_wall(host->node, host->wall_ms) * 1000 + host->wall_us);
    edge_set_wall_status(host->edge, node_wall_status(host->node, host->now, host->wall_ms),
                         host->wall_ms);
    metric_add(&host->metrics, METRIC_LOOP_TURNS, 1);
    host_memory_advise(host->wants_huge_pages);
}

static void host_on_wake(struct ev_loop *loop, ev_async *watcher, int events)
{
    (void)loop;
    (void)events;
    host_poll_storage(watcher->data);
}

static void host_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host *host = watcher->data;
    struct event event = {.kind = EVENT_TIMER};

    (void)loop;
    (void)events;
    host_http_expire(host->http);
    node_set_cache_limit(host->node, host_storage_row_cache(host->storage));
    host_usage(host);
    host_members_save(host);
    host_shared_poll(host);
    if (host_udp_is_behind(host->udp) && host->timer_skips++ < TIMER_SKIPS_MAX)
        return;
    host->timer_skips = 0;
    host->timer_until = 0;
    if (instant_is_due(node_deadline(host->node), host->now))
        host_step(host, &event);
}

static void host_on_watchdog(struct ev_loop *loop, ev_timer *watcher, int events)
{
    (void)loop;
    (void)watcher;
    (void)events;
    host_notify("WATCHDOG=1");
}

static void host_on_started(struct ev_loop *loop, ev_timer *watcher, int events)
{
    (void)loop;
    (void)watcher;
    (void)events;
    host_memory_started();
}

/* Waits for the next deadline, or not at all when work is left. */
static void host_set_timer(struct host *host)
{
    instant due = instant_min(node_deadline(host->node), host_http_deadline(host->http));
    double after = 0;

    if (host->is_stopping)
        due = instant_min(due, host->now < host->drained_at ? host->drained_at : host->stop_at);
    ev_timer_stop(host->loop, &host->timer);
    if (due == INSTANT_NEVER && !host->is_restless)
        return;
    if (!host->is_restless && due > host->now)
        after = (double)(due - host->now) / 1e6;
    ev_timer_set(&host->timer, after, 0.);
    ev_timer_start(host->loop, &host->timer);
}

/* Performs effects, and those of the events they cause, until it is quiet or the turn is full. */
static void host_settle(struct host *host)
{
    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        bool is_busy;

        host_effects_perform(host);
        if (host_storage_is_done(host->storage))
            host_poll_storage(host);
        is_busy = host_links_settle(host->links);
        is_busy |= host_http_pump(host->http);
        node_flush(host->node, &host->effects);
        if (!is_busy && host->performed == host->effects.count)
            return;
    }
    host->is_restless = true;
}

/* A write that was forwarded to this peer has an unknown outcome if the peer stops before replying.
 * So it first drains for long enough that its replies have made the other peers avoid it. */
static bool host_is_drained(struct host *host)
{
    if (host->drained_at == 0) {
        host->drained_at = instant_add(host->now, DRAIN_US);
        host->is_restless = true;
        host_step(host, &(struct event){.kind = EVENT_DRAIN});
    }
    return host->is_ended || host->now >= host->drained_at;
}

/* Clients are gone, or were waited for long enough: the node writes what its next start reads. */
static void host_last_step(struct host *host)
{
    struct event stop = {.kind = EVENT_STOP};

    if (host->is_ended || (host->is_ending && host->now >= host->stop_at)) {
        ev_break(host->loop, EVBREAK_ALL);
        return;
    }
    if (host->is_ending)
        return;
    host->is_ending = host->is_restless = true;
    host->stop_at = instant_add(host->now, HOST_STOP_US);
    host_step(host, &stop);
}

/* Returns whether a request is in progress that began before the stop, or that takes long. */
static bool host_has_long_request(struct host *host)
{
    instant told_at = host->stop_at - (HOST_STOP_US - CLOSING_US);
    instant began_by = host->now > told_at + LONG_US ? host->now - LONG_US : told_at;

    return host_http_has_request(host->http, began_by) ||
           host_proxy_has_request(host->proxy, began_by) || host->is_auditing;
}

/* A stop has two parts. The peer serves as usual while it waits for long requests, so that they do
 * not keep other clients waiting. Then it closes its listeners, and has CLOSING_US for the rest. */
static void host_stop_step(struct host *host)
{
    bool is_left;

    if (!host->is_closing && host->exit == HOST_EXIT_OK && !host->is_ended &&
        host->now < host->stop_at && host_has_long_request(host)) {
        (void)host_is_drained(host);
        return;
    }
    if (!host->is_closing)
        host->stop_at = instant_add(host->now, CLOSING_US);
    host->is_closing = true;
    is_left = host_proxy_leave(host->proxy);
    is_left &= host_http_drain(host->http);
    if ((host_is_drained(host) && is_left && !host->is_auditing) || host->now >= host->stop_at)
        host_last_step(host);
}

static void host_on_prepare(struct ev_loop *loop, ev_prepare *watcher, int events)
{
    struct host *host = watcher->data;

    (void)loop;
    (void)events;
    host->is_restless = false;
    host_settle(host);
    /* Requests set the timer to start their batch or round. That needs no further poll. */
    if (host->now < host->timer_until && instant_is_due(node_deadline(host->node), host->now) &&
        !host_udp_is_behind(host->udp)) {
        host_step(host, &(struct event){.kind = EVENT_TIMER});
        host_settle(host);
    }
    host_udp_flush(host->udp);
    host_links_flush(host->links); /* first, because a woken thread may take this core */
    host->is_restless |= host_storage_flush(host->storage);
    host_http_flush(host->http);
    if (host->performed == host->effects.count)
        host_effects_reset(host);
    else
        host->is_restless = true;
    host_http_release(host->http);
    if (host->is_stopping)
        host_stop_step(host);
    host_set_timer(host);
}

/* --- life */

static void host_watchdog_start(struct host *host)
{
    const char *text = getenv("WATCHDOG_USEC");
    double us = !text ? 0 : strtod(text, NULL);

    ev_timer_init(&host->watchdog, host_on_watchdog, us / 2e6, us / 2e6);
    if (us >= 1000)
        ev_timer_start(host->loop, &host->watchdog);
}

bool host_loop_open(struct host *host)
{
    host->loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
    if (!host->loop)
        return false;
    effects_init(&host->effects);
    ev_check_init(&host->check, host_on_check);
    ev_prepare_init(&host->prepare, host_on_prepare);
    ev_timer_init(&host->timer, host_on_timer, 0., 0.);
    ev_async_init(&host->wake, host_on_wake);
    ev_set_priority(&host->check, EV_MAXPRI);
    ev_set_priority(&host->timer, HOST_PRIORITY_TIMER);
    ev_set_priority(&host->wake, HOST_PRIORITY_REST);
    host->check.data = host->prepare.data = host->timer.data = host->wake.data = host;
    ev_async_start(host->loop, &host->wake);
    host_refresh(host);
    return true;
}

void host_loop_run(struct host *host)
{
    ev_check_start(host->loop, &host->check);
    ev_prepare_start(host->loop, &host->prepare);
    host_watchdog_start(host);
    ev_timer_init(&host->started, host_on_started, START_SECONDS, 0.);
    ev_timer_start(host->loop, &host->started);
    ev_run(host->loop, 0);
}

void host_loop_close(struct host *host)
{
    if (!host->loop)
        return;
    effects_close(&host->effects);
    ev_loop_destroy(host->loop);
    host->loop = NULL;
}

void host_stop(struct host *host, int status)
{
    if (host->is_stopping) {
        host->is_closing = true;
        host->stop_at = host->now;
        return;
    }
    host->is_stopping = true;
    host->exit = status;
    host->stop_at = instant_add(host->now, HOST_STOP_US - CLOSING_US);
    host_notify("STOPPING=1");
}
