/* host_order.c: makes the namespace of Redis clients strong while it has neither keys nor settings.
 * Every peer tries, as soon as it serves; that several do at once changes nothing.
 *
 *   not strong --ask--> made, or a peer was faster --> strong
 *                 |---> it has keys, or settings, and a second later still no order --> it stays
 *                 '---> too few peers, or one of an older version --> once more
 *
 * One that was strong and has lost its settings is looked after again. */
#include "host_order.h"

#include <stdlib.h>

#include "core/host_room.h"

#define TICKET_ORDER (UINT64_C(1) << 62) /* below those of host_services.c, above clients' */
#define SOON_S .05                       /* until the peer serves */
#define LATER_S 1.                       /* between two tries, and looks whether it still holds */
#define TRIES_QUIET 10u                  /* before the log says what it waits for */

struct host_order {
    struct host *host;
    ev_timer timer;
    struct slice ns; /* borrowed */
    bool is_asked, stays;
    unsigned refused; /* in a row, because of what is there */
    unsigned tries;   /* in a row, that failed otherwise */
};

static void order_ask(struct host_order *order)
{
    struct event event = {.kind = EVENT_REQUEST};
    struct op *op = &event.request.op;

    order->is_asked = true;
    event.request.ticket = TICKET_ORDER;
    op->kind = OP_SPACE_PUT;
    op->condition = CONDITION_ABSENT;
    op->ns = order->ns;
    op->space.settings =
        (struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
    host_step(order->host, &event);
}

void host_order_look(struct host_order *order)
{
    if (!node_is_ready(order->host->node))
        return;
    if (node_is_ordered(order->host->node, order->ns))
        order->refused = order->tries = order->stays = 0;
    else if (!order->is_asked && !order->stays)
        order_ask(order);
}

static void order_on_timer(struct ev_loop *loop, ev_timer *watcher, int events)
{
    struct host_order *order = watcher->data;

    (void)events;
    if (node_is_ready(order->host->node) && watcher->repeat < LATER_S) {
        watcher->repeat = LATER_S;
        ev_timer_again(loop, watcher);
    }
    host_order_look(order);
}

/* It is told to whoever reads the log, because their clients miss commands. */
static void order_stays(struct host_order *order, bool has_keys)
{
    const char *ns = (const char *)order->ns.data;

    order->stays = true;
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

bool host_order_told(struct host_order *order, ticket asked, const struct result *result)
{
    if (!order || asked != TICKET_ORDER)
        return false;
    order->is_asked = false;
    if (result->status == STATUS_OK)
        host_log(&order->host->log, LEVEL_INFO,
                 "the namespace %s for Redis clients is strong (resp.conflict)",
                 (const char *)order->ns.data);
    else if (result->status == STATUS_CONFLICT || result->status == STATUS_PRECONDITION)
        order->refused++;
    else if (++order->tries == TRIES_QUIET)
        host_log(&order->host->log, LEVEL_WARN,
                 "resp.conflict: Redis clients must wait until the namespace %s is created: %s",
                 (const char *)order->ns.data, status_text(result->status));
    if (order->refused > 1 && !node_is_ordered(order->host->node, order->ns))
        order_stays(order, result->status == STATUS_CONFLICT);
    return true;
}

bool host_order_is_due(const struct host_order *order, struct slice ns)
{
    return order && !order->stays && slice_equal(ns, order->ns) &&
           !node_is_ordered(order->host->node, ns);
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
