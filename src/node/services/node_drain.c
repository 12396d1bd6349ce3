/* node_drain.c: who drains an instance may wait until no peer sends there any more. Every live peer
 * is asked, and asked again until it has heard of the drain and its last request has ended:
 *
 *   A                                            B
 *   |--- DRAIN name, marked ---------------------->|  COUNT --> driver
 *   |<-- DRAIN is_reply ---------------------------|  COUNTED: 0
 *
 * A peer that dies meanwhile sends nothing. With cells, one contact in each other subtree of cells
 * is asked too. It runs the same procedure for its subtree, and then replies for all of it. */
#include "node_service_impl.h"

#include <stdlib.h>

#define ASK_US INSTANT_MS(200)  /* between two questions to a peer */
#define CONTACT_US INSTANT_S(2) /* then another contact is asked, because this one may be dead */
#define DRAINS_MAX 64u          /* 16 KB each */

struct service_drain {
    struct list in_list;
    ticket asker;
    uint64_t name, marked; /* of the instance, and when it began to drain */
    instant until, ask_at, switch_at;
    uint64_t origin;         /* the peer of another cell that waits; 0: a client does */
    uint32_t quiet_subtrees; /* a bit for each subtree of cells that has replied */
    uint8_t bits;            /* it concerns the peers that share so many bits with this one */
    bool is_remote;          /* as in the message */
    uint32_t quiet_count;
    uint64_t quiet[CELL_MAX]; /* peers that send nothing there */
};

static struct service_drain *drain_add(struct node *node, uint64_t name, uint64_t marked)
{
    struct node_services *services = node->state.services;
    struct service_drain *drain =
        services->drain_count < DRAINS_MAX ? calloc(1, sizeof(*drain)) : NULL;

    if (!drain)
        return NULL;
    drain->name = name;
    drain->marked = marked;
    drain->switch_at = node->now + CONTACT_US;
    list_push_back(&services->drains, &drain->in_list);
    services->drain_count++;
    node_services_news(node);
    return drain;
}

bool node_drain_begin(struct node *node, const struct op *op, ticket asker,
                      const struct catalog_instance *instance)
{
    struct service_drain *drain =
        drain_add(node, catalog_name(instance->home, instance->id), instance->marked);

    if (!drain)
        return false;
    drain->asker = asker;
    drain->until = node->now + INSTANT_MS(op->wait_ms);
    return true;
}

/* Starts or prolongs the wait for this peer's subtree, on behalf of a peer of another cell. */
static void drain_forward(struct node *node, uint64_t peer, const struct message_drain *request)
{
    struct service_drain *drain = NULL;

    list_each (struct service_drain, other, &node->state.services->drains, in_list)
        if (other->origin == peer && other->name == request->name &&
            other->marked == request->marked)
            drain = other;
    if (!drain &&
        (!node_is_ready(node) || !(drain = drain_add(node, request->name, request->marked))))
        return;
    drain->origin = peer;
    drain->bits = (uint8_t)(request->span - 1);
    drain->is_remote = request->is_remote;
    drain->until = node->now + CONTACT_US;
}

static void drain_end(struct node *node, struct service_drain *drain)
{
    list_remove(&drain->in_list);
    node->state.services->drain_count--;
    free(drain);
}

static bool drain_is_quiet(const struct service_drain *drain, uint64_t id8)
{
    for (uint32_t i = 0; i < drain->quiet_count; i++)
        if (drain->quiet[i] == id8)
            return true;
    return false;
}

/* --- answers */

/* Asks the driver how many requests of ours are under way, once we know that there are no more to
 * come. */
static void drain_count(struct node *node, uint64_t asker, const struct message_drain *request)
{
    const struct catalog_instance *instance = catalog_named(node->catalog, request->name);
    struct effect *effect;

    /* A peer that has no copy of another cell's instance will receive it as draining. */
    if (instance ? !(instance->flags & SERVICE_DRAINING) || instance->marked < request->marked
                 : !request->is_remote) {
        if (instance && instance->is_remote)
            node_remote_refresh(node);
        return; /* it is asked again */
    }
    effect = effects_push(node->fx, EFFECT_COUNT);
    effect->count.name = request->name;
    effect->count.marked = request->marked;
    effect->count.asker = asker;
}

static void drain_heard(struct node *node, uint64_t peer, const struct message_drain *reply)
{
    struct list *drains = &node->state.services->drains;

    for (struct list *at = drains->next; at != drains; at = at->next) {
        struct service_drain *drain = list_entry(at, struct service_drain, in_list);

        if (drain->name != reply->name || drain->marked != reply->marked)
            continue;
        if (reply->span != 0 && reply->span == id8_prefix(peer, node->self) + 2)
            drain->quiet_subtrees |= 1u << (reply->span - 2);
        else if (!drain_is_quiet(drain, peer) && drain->quiet_count < CELL_MAX)
            drain->quiet[drain->quiet_count++] = peer;
    }
    node_services_news(node);
}

void node_drain_counted(struct node *node, const struct event *event)
{
    const struct message message = {
        .kind = MESSAGE_DRAIN,
        .drain = {.is_reply = true, .name = event->counted.name, .marked = event->counted.marked}};

    if (event->counted.requests > 0)
        return;
    if (event->counted.asker == node->self)
        drain_heard(node, node->self, &message.drain);
    else
        (void)node_send_plain(node, event->counted.asker, &message);
}

void node_drain_message(struct node *node, uint64_t peer, const struct message_drain *told)
{
    if (told->sender != 0)
        node_machine_message(node, peer, told);
    else if (told->is_reply)
        drain_heard(node, peer, told);
    else if (told->span != 0)
        drain_forward(node, peer, told);
    else
        drain_count(node, peer, told);
}

/* --- questions */

/* Asks a contact in each subtree of cells that has not replied. False: all have. */
static bool drain_ask_cells(struct node *node, struct service_drain *drain, bool is_due)
{
    const struct catalog_instance *instance = catalog_named(node->catalog, drain->name);
    struct message message = {.kind = MESSAGE_DRAIN,
                              .drain = {.name = drain->name, .marked = drain->marked}};
    bool switches = is_due && drain->switch_at <= node->now, is_open = false;

    message.drain.is_remote = drain->origin
                                  ? drain->is_remote
                                  : !instance || !catalog_is_shared(node->catalog, instance->home);
    for (unsigned bucket = drain->bits; bucket < node_cell_view(node); bucket++) {
        uint64_t contact;

        if (drain->quiet_subtrees >> bucket & 1)
            continue;
        is_open = true;
        if (switches)
            node_cell_contact_failed(node, bucket);
        message.drain.span = (uint8_t)(bucket + 2);
        if (is_due && (contact = node_cell_contact(node, bucket)))
            (void)node_send_plain(node, contact, &message);
    }
    if (switches)
        drain->switch_at = node->now + CONTACT_US;
    return is_open;
}

/* Asks everybody who lives and has not answered. False: there is nobody. */
static bool drain_ask(struct node *node, struct service_drain *drain)
{
    const struct message message = {
        .kind = MESSAGE_DRAIN,
        .drain = {.name = drain->name, .marked = drain->marked, .is_remote = drain->is_remote}};
    bool is_due = drain->ask_at <= node->now;
    bool is_open = node_cell_view(node) > 0 && drain_ask_cells(node, drain, is_due);

    if (!drain_is_quiet(drain, node->self)) {
        is_open = true;
        if (is_due)
            drain_count(node, node->self, &message.drain);
    }
    node_each_peer (node, TO_LIVE, id8) {
        if (id8_prefix(id8, node->self) < drain->bits || drain_is_quiet(drain, id8))
            continue;
        is_open = true;
        if (is_due)
            (void)node_send_plain(node, id8, &message);
    }
    if (is_due)
        drain->ask_at = node->now + ASK_US;
    return is_open;
}

static void drain_reply(struct node *node, const struct service_drain *drain, bool is_over)
{
    const struct node_outcome outcome = {.status = is_over ? STATUS_OK : STATUS_BUSY};
    const struct message reply = {.kind = MESSAGE_DRAIN,
                                  .drain = {.is_reply = true,
                                            .name = drain->name,
                                            .marked = drain->marked,
                                            .span = (uint8_t)(drain->bits + 1)}};

    if (drain->origin == 0)
        (void)node_reply_client(node, &(struct op){.kind = OP_SERVICE}, drain->asker, &outcome);
    else if (is_over)
        (void)node_send_plain(node, drain->origin, &reply);
}

instant node_drains_run(struct node *node)
{
    struct list *drains = &node->state.services->drains;
    instant next = INSTANT_NEVER;

    for (struct list *at = drains->next; at != drains;) {
        struct service_drain *drain = list_entry(at, struct service_drain, in_list);
        bool is_over = (drain->origin == 0 && !catalog_named(node->catalog, drain->name)) ||
                       !drain_ask(node, drain);

        at = at->next;
        if (is_over || drain->until <= node->now) {
            drain_reply(node, drain, is_over);
            drain_end(node, drain);
        } else {
            next = instant_min(next, instant_min(drain->ask_at, drain->until));
        }
    }
    return next;
}

void node_drain_cancel(struct node *node, ticket asker)
{
    struct list *drains = &node->state.services->drains;

    for (struct list *at = drains->next; at != drains;) {
        struct service_drain *drain = list_entry(at, struct service_drain, in_list);

        at = at->next;
        if (drain->origin == 0 && drain->asker == asker)
            drain_end(node, drain);
    }
}

void node_drains_close(struct node *node)
{
    struct list *drains = &node->state.services->drains, *link;

    while (drains->next && (link = list_pop_front(drains)))
        drain_end(node, list_entry(link, struct service_drain, in_list));
}
