/* host_order.c: runs flow_strong_attempt for the namespace of Redis clients, as soon as the peer
 * serves and then once a second, and logs the outcome. It starts again if a strong namespace loses
 * its settings. */
#include "host_order.h"

#include <stdlib.h>

#include "core/host_flow.h"
#include "core/host_room.h"

#define SOON_S .05 /* between two checks whether the peer serves */
#define LATER_S 1. /* between two attempts, or two checks that the namespace is still strong */

struct host_order {
    struct flow_strong strong;
    struct host *host;
    ev_timer timer;
    struct slice ns; /* borrowed */
    bool is_running, is_refused;
};

/* The operator must be told, because Redis clients lack many commands. */
static void order_refused(struct host_order *order, bool has_keys)
{
    const char *ns = (const char *)order->ns.data;

    order->is_refused = true;
    if (has_keys)
        host_log(&order->host->log, LEVEL_WARN,
                 "the namespace %s already has keys, so `resp.conflict: strong` was not applied "
                 "and many Redis commands will be refused. To enable them, copy the keys to a new "
                 "namespace with `gossamer namespaces convert %s NEW`, then set `resp.namespace: "
                 "NEW` on all peers",
                 ns, ns);
    else
        host_log(&order->host->log, LEVEL_WARN,
                 "the namespace %s already has settings, so `resp.conflict: strong` was not "
                 "applied and many Redis commands will be refused. To enable them, run `gossamer "
                 "namespaces set %s conflict=strong`",
                 ns, ns);
}

static void order_done(struct flow *flow, const struct result *result)
{
    struct host_order *order = (struct host_order *)flow;
    enum strong_outcome outcome = result ? order->strong.outcome : STRONG_RETRY;

    order->is_running = false;
    if (outcome == STRONG_CREATED)
        host_log(&order->host->log, LEVEL_INFO,
                 "the namespace %s for Redis clients is strong (resp.conflict)",
                 (const char *)order->ns.data);
    else if (outcome == STRONG_OVERDUE)
        host_log(&order->host->log, LEVEL_WARN,
                 "resp.conflict: Redis clients must wait until the namespace %s is created: %s",
                 (const char *)order->ns.data, status_text(result->status));
    else if (outcome == STRONG_REFUSED && !node_is_ordered(order->host->node, order->ns))
        order_refused(order, result->status == STATUS_CONFLICT);
}

bool host_order_is_off(void *context)
{
    const struct host *host = context;

    return host_config_number(host->config, SETTING_RESP_CONFLICT) == RESP_CONFLICT_AUTO &&
           node_has_eventual_redis(host->node);
}

void host_order_check(struct host_order *order)
{
    if (!node_is_ready(order->host->node) || host_order_is_off(order->host))
        return;
    if (node_is_ordered(order->host->node, order->ns)) {
        order->strong.refusals = order->strong.failures = 0;
        order->is_refused = false;
    } else if (!order->is_running && !order->is_refused) {
        order->is_running = true;
        flow_strong_attempt(&order->strong, order->ns);
        host_flow_run(order->host, &order->strong.flow, order_done);
    }
}

static void order_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_order *order = watcher->data;

    (void)events;
    if (node_is_ready(order->host->node) && watcher->repeat < LATER_S) {
        watcher->repeat = LATER_S;
        ev_timer_again(loop, watcher);
    }
    host_order_check(order);
}

bool host_order_is_due(const struct host_order *order, struct slice ns)
{
    return order && !order->is_refused && slice_equal(ns, order->ns) &&
           !node_is_ordered(order->host->node, ns) && !host_order_is_off(order->host);
}

struct host_order *host_order_open(struct host *host)
{
    struct host_order *order;

    if (host_config_number(host->config, SETTING_RESP_CONFLICT) == 0 ||
        host->config->values[SETTING_RESP_LISTEN].count == 0)
        return NULL;
    order = calloc(1, sizeof *order);
    if (!order)
        return NULL;
    order->host = host;
    order->ns = slice_text(host_config_text(host->config, SETTING_RESP_NAMESPACE));
    ev_timer_init(&order->timer, order_on_timer, SOON_S, SOON_S);
    order->timer.data = order;
    ev_timer_start(host->loop, &order->timer);
    return order;
}

void host_order_close(struct host_order *order)
{
    if (!order)
        return;
    ev_timer_stop(order->host->loop, &order->timer);
    free(order);
}
