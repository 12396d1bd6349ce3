/* node_service_wait.c: who waits until something of a service changes. It is no task: thousands may
 * wait for hours, and keep nothing but a ticket and a name. */
#include "node_service_impl.h"

#include <stdlib.h>

#define WAITS_MAX 8192u /* held queries of one peer: 200 bytes each */

struct service_wait {
    struct heap_node in_waits; /* until when */
    struct list in_list;
    ticket asker;
    uint64_t known;    /* the change it knows of */
    struct blob *name; /* owned; empty: any service */
};

static void wait_end(struct node *node, struct service_wait *wait, bool is_told)
{
    const struct node_outcome outcome = {.status = STATUS_OK};
    const struct op op = {.kind = OP_SERVICE};

    heap_remove(&node->services->waits, &wait->in_waits);
    list_remove(&wait->in_list);
    if (is_told)
        (void)node_reply_client(node, &op, wait->asker, &outcome);
    blob_drop(&wait->name);
    free(wait);
}

void node_service_wait(struct node *node, const struct op *op, ticket asker)
{
    struct node_outcome outcome = {.status = STATUS_OK};
    bool is_blind = catalog_all(node->catalog) == 0 && !node_is_ready(node);
    struct service_wait *wait;

    if (is_blind)
        outcome.status = STATUS_NOT_READY; /* what it does not know may exist */
    if (is_blind || catalog_changed(node->catalog, op->service.name) != op->service.known_change ||
        op->wait_ms == 0) {
        (void)node_reply_client(node, op, asker, &outcome);
        return;
    }
    wait = node->services->waits.count < WAITS_MAX ? calloc(1, sizeof(*wait)) : NULL;
    if (!wait) {
        outcome.status = STATUS_OVERLOAD;
        (void)node_reply_client(node, op, asker, &outcome);
        return;
    }
    wait->asker = asker;
    wait->known = op->service.known_change;
    wait->name = blob_keep(op->service.name);
    list_push_back(&node->services->waiting, &wait->in_list);
    heap_set(&node->services->waits, &wait->in_waits, node->now + INSTANT_MS(op->wait_ms));
    node_services_news(node); /* the timer may have to come earlier */
}

void node_service_cancel(struct node *node, ticket asker)
{
    node_drain_cancel(node, asker);
    for (struct list *at = node->services->waiting.next; at != &node->services->waiting;) {
        struct service_wait *wait = list_entry(at, struct service_wait, in_list);

        at = at->next;
        if (wait->asker == asker)
            wait_end(node, wait, false);
    }
}

instant node_service_waits_run(struct node *node)
{
    for (struct list *at = node->services->waiting.next; at != &node->services->waiting;) {
        struct service_wait *wait = list_entry(at, struct service_wait, in_list);

        at = at->next;
        if (wait->in_waits.when <= node->now ||
            catalog_changed(node->catalog, blob_slice(wait->name)) != wait->known)
            wait_end(node, wait, true);
    }
    return heap_deadline(&node->services->waits);
}

bool node_service_waits_new(struct node *node)
{
    list_init(&node->services->waiting);
    list_init(&node->services->drains);
    return heap_init(&node->services->waits, WAITS_MAX) == STATUS_OK;
}

void node_service_waits_close(struct node *node)
{
    while (node->services->waiting.next && !list_is_empty(&node->services->waiting))
        wait_end(node, list_entry(node->services->waiting.next, struct service_wait, in_list),
                 false);
    heap_close(&node->services->waits);
}
