/* node_service_wait.c: who waits until something of a service changes. It is no task: thousands may
 * wait for hours, and keep nothing but a ticket and a name. */
#include "node_service_impl.h"

#include <stdlib.h>

/* After a change, each awaited service is looked up. The pause before the next comparison is this
 * long for each, so that comparisons take a small, constant share of the time. */
#define COMPARE_US 10u

struct service_wait {
    struct heap_node in_waits; /* until when */
    struct list in_list;
    ticket asker;
    uint64_t known;    /* the change it knows of */
    struct blob *name; /* owned; empty: any service */
    bool is_global;    /* as in op_service */
};

static void wait_end(struct node *node, struct service_wait *wait, bool is_told)
{
    struct node_services *services = node->state.services;
    const struct node_outcome outcome = {.status = STATUS_OK};
    const struct op op = {.kind = OP_SERVICE};
    struct list *waits = map_get(&services->awaited, blob_slice(wait->name));

    heap_remove(&services->waits, &wait->in_waits);
    list_remove(&wait->in_list);
    if (waits && list_is_empty(waits))
        free(map_remove(&services->awaited, blob_slice(wait->name)));
    (void)map_remove(&services->waiters, slice_of(&wait->asker, sizeof(wait->asker)));
    node->wait_count--;
    services->remote.follower_count -= wait->is_global;
    if (is_told && wait->is_global)
        node_remote_lookup(node, blob_slice(wait->name), wait->asker, false);
    else if (is_told)
        (void)node_reply_client(node, &op, wait->asker, &outcome);
    blob_drop(&wait->name);
    free(wait);
}

/* Adds a wait to both indexes. Returns false if memory runs out. */
static bool wait_index(struct node_services *services, struct service_wait *wait)
{
    struct list *waits = map_get(&services->awaited, blob_slice(wait->name));

    if (!waits) {
        waits = malloc(sizeof(*waits));
        if (!waits || map_put(&services->awaited, blob_slice(wait->name), waits) != STATUS_OK) {
            free(waits);
            return false;
        }
        list_init(waits);
    }
    list_push_back(waits, &wait->in_list);
    return map_put(&services->waiters, slice_of(&wait->asker, sizeof(wait->asker)), wait) ==
           STATUS_OK;
}

/* Holds a request. Returns false at the limit, or if memory runs out. */
static bool wait_add(struct node *node, const struct op *op, ticket asker)
{
    struct service_wait *wait = node->wait_count < NODE_WAITS_MAX ? calloc(1, sizeof(*wait)) : NULL;

    if (!wait)
        return false;
    node->wait_count++;
    wait->asker = asker;
    wait->is_global = op->service.is_global;
    node->state.services->remote.follower_count += wait->is_global;
    wait->known = op->service.known_change;
    wait->name = blob_keep(op->service.name);
    list_init(&wait->in_list);
    if (!wait_index(node->state.services, wait)) {
        wait_end(node, wait, false);
        return false;
    }
    heap_set(&node->state.services->waits, &wait->in_waits, node->now + INSTANT_MS(op->wait_ms));
    node_services_news(node); /* the timer may have to come earlier */
    return true;
}

void node_service_wait(struct node *node, const struct op *op, ticket asker)
{
    struct node_outcome outcome = {.status = STATUS_OK};

    if (!node_knows_services(node)) {
        outcome.status = STATUS_NOT_READY; /* what it does not know may exist */
    } else if (op->wait_ms > 0 &&
               catalog_changed(node->catalog, op->service.name) == op->service.known_change) {
        if (wait_add(node, op, asker))
            return;
        outcome.status = STATUS_OVERLOAD;
    } else if (op->service.is_global) {
        node_remote_lookup(node, op->service.name, asker, true);
        return;
    }
    (void)node_reply_client(node, op, asker, &outcome);
}

void node_service_cancel(struct node *node, ticket asker)
{
    struct service_wait *wait =
        map_get(&node->state.services->waiters, slice_of(&asker, sizeof(asker)));

    node_drain_cancel(node, asker);
    node_remote_cancel(node, asker);
    if (wait)
        wait_end(node, wait, false);
}

/* Answers the waits for one service that began before its last change. */
static void waits_answer(struct node *node, struct list *waits, uint64_t changed)
{
    for (bool is_last = false; !is_last;) {
        struct service_wait *wait = list_entry(waits->next, struct service_wait, in_list);

        if (wait->known == changed)
            return;
        is_last = waits->next == waits->prev;
        wait_end(node, wait, true);
    }
}

static void waits_compare(struct node *node)
{
    struct node_services *services = node->state.services;
    struct slice name;
    void *value;
    const struct map_entry *at = map_next(&services->awaited, NULL, &name, &value);

    services->compared = catalog_changed(node->catalog, SLICE_NONE);
    services->compare_from = node->now + (instant)services->awaited.count * COMPARE_US;
    while (at) {
        uint64_t changed = catalog_changed(node->catalog, name);
        struct list *waits = value;

        at = map_next(&services->awaited, at, &name, &value);
        waits_answer(node, waits, changed);
    }
}

instant node_service_waits_run(struct node *node)
{
    struct node_services *services = node->state.services;
    struct heap_node *first;

    while ((first = heap_first(&services->waits)) && first->when <= node->now)
        wait_end(node, list_entry(first, struct service_wait, in_waits), true);
    if (services->compared != catalog_changed(node->catalog, SLICE_NONE)) {
        if (node->now < services->compare_from)
            return instant_min(services->compare_from, heap_deadline(&services->waits));
        waits_compare(node);
    }
    return heap_deadline(&services->waits);
}

bool node_service_waits_new(struct node *node)
{
    uint8_t seed[HASH_SEED_SIZE] = "waits";

    bytes_store_u64(seed + 8, node->epoch);
    map_init(&node->state.services->waiters, NODE_WAITS_MAX, seed);
    map_init(&node->state.services->awaited, NODE_WAITS_MAX, seed);
    list_init(&node->state.services->drains);
    return heap_init(&node->state.services->waits, NODE_WAITS_MAX) == STATUS_OK;
}

void node_service_waits_close(struct node *node)
{
    struct heap_node *first;

    while ((first = heap_first(&node->state.services->waits)))
        wait_end(node, list_entry(first, struct service_wait, in_waits), false);
    heap_close(&node->state.services->waits);
}
