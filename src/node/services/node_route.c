/* node_route.c: changes a proxy route without undoing a change that another peer has accepted
 * (docs/internals/services.md#route-changes).
 *
 *   exchange --> write --> exchange --> reply
 *
 * In an exchange, this peer sends its version of the route to the reachable members of its cell,
 * and merges theirs. The first one reveals that a patch was derived from an old version. The second
 * one reveals that a concurrent patch has overwritten this change. A member that is silent delays
 * the change, but does not prevent it, so routes can be changed on both sides of a partition.
 *
 *   message   id size u16 | id | entry size u32 | entry | n x (base u64 | timestamp u64)
 *
 * The pairs describe the sender's patches in progress. Each has overwritten, without seeing it, any
 * change whose timestamp is between the two. */
#include "node_service_impl.h"

#define EXCHANGE_US INSTANT_MS(500) /* how long a silent member is awaited */

struct task_route {
    struct node_broadcast broadcast;
    instant deadline;     /* of the request; an exchange shortens that of the task */
    uint64_t base, stamp; /* of the version that it has replaced, and of its own; 0 before that */
    bool is_overwritten;
};
#define ROUTE(task) TASK_STATE(task, struct task_route)

static void route_exchanged(struct node *node, struct node_task *task);
static const struct broadcast_kind route_exchange_kind = {.wait_us = EXCHANGE_US,
                                                          .finish = route_exchanged};

static bool route_has_written(const struct node_task *task, struct slice id)
{
    return task->id != 0 && task->op.kind == OP_SERVICE && task->op.service.step == SERVICE_ROUTE &&
           ROUTE(task)->stamp != 0 && slice_equal(task->op.service.id, id);
}

/* Returns a question or a reply. */
static struct message route_message(struct node *node, struct slice id)
{
    const struct catalog_instance *known = catalog_find(node->catalog, ROUTE_HOME, id);
    struct slice entry =
        known ? node_replicated_message(node, SUBSYSTEM_SERVICES, known).entry.body : SLICE_NONE;
    struct writer out =
        effects_writer(node->fx, 6 + id.size + entry.size + 16u * pool_used(&node->tasks));

    write_sized16(&out, id);
    write_sized32(&out, entry);
    pool_each (const struct node_task, task, &node->tasks) {
        if (route_has_written(task, id) && task->op.service.known_change) {
            write_u64(&out, ROUTE(task)->base);
            write_u64(&out, ROUTE(task)->stamp);
        }
    }
    return (struct message){
        .kind = MESSAGE_ENTRY,
        .entry = {.list = slice_text(SERVICE_LIST_PREFIX), .body = writer_done(&out)}};
}

static void route_note_patch(struct node *node, struct slice id, uint64_t base, uint64_t stamp)
{
    pool_each (struct node_task, task, &node->tasks)
        if (route_has_written(task, id) && base < ROUTE(task)->stamp && ROUTE(task)->stamp < stamp)
            ROUTE(task)->is_overwritten = true;
}

void node_route_poll(struct node *node, uint64_t peer, const struct frame *frame, struct slice body)
{
    struct reader in = reader_over(body);
    struct slice id = read_slice(&in, read_u16(&in)), entry = read_slice(&in, read_u32(&in));
    struct node_task *task;

    if (in.is_bad)
        return;
    if (entry.size > 0)
        node_services_merge(node, peer, entry);
    while (reader_left(&in) >= 16) {
        uint64_t base = read_u64(&in);

        route_note_patch(node, id, base, read_u64(&in));
    }
    if (!(frame->flags & FRAME_REPLY)) {
        const struct message reply = route_message(node, id);

        (void)node_send(
            node, peer,
            &(struct frame){.flags = FRAME_REPLY, .priority = 1, .request = frame->request},
            &reply);
    } else if ((task = node_broadcast_find(node, &route_exchange_kind, frame->request))) {
        node_broadcast_member_replied(node, task);
    }
}

static void route_exchange(struct node *node, struct node_task *task)
{
    const struct message question = route_message(node, task->op.service.id);

    node_broadcast_start(node, task, &route_exchange_kind, (struct broadcast_scope){0}, &question);
}

static void route_stored(struct node *node, struct node_task *task, enum status status)
{
    if (status == STATUS_OK)
        route_exchange(node, task);
    else
        node_services_stored(node, task, status);
}

/* Writes the route. If that succeeds, route_stored is called once it is durable. */
static enum status route_write_entry(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.stored = route_stored,
                                                  .expired = node_services_expired};
    const struct op_service *service = &task->op.service;
    const struct catalog_instance *known = catalog_find(node->catalog, ROUTE_HOME, service->id);
    struct message_service change = {.id = service->id, .record = service->record};
    bool is_missing = !known || known->flags & SERVICE_GONE;
    enum status status;

    if (service->known_change && service->known_change != (known ? known->stamp : 1))
        return STATUS_PRECONDITION;
    if (!service->is_enabled && is_missing)
        return STATUS_MISSING;
    ROUTE(task)->base = known ? known->stamp : 0;
    ROUTE(task)->is_overwritten = false;
    if (!service->is_enabled)
        change = node_service_message(known);
    change.home = ROUTE_HOME;
    change.stamp = SERVICE_NOW;
    change.flags = (uint8_t)(service->is_enabled ? 0 : SERVICE_GONE);
    task->coord.is_created |= is_missing;
    task->handlers = &handlers;
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    status = node_services_change(node, &change, task->id);
    ROUTE(task)->stamp = change.stamp;
    return status;
}

/* A change that was overwritten is written again. A patch then fails, because its base is old. */
static void route_exchanged(struct node *node, struct node_task *task)
{
    /* After a stall of this peer, the replies may be waiting to be read. */
    bool has_stalled = node->now >= task->deadline + EXCHANGE_US / 5;
    enum status status;

    task->deadline = ROUTE(task)->deadline;
    if (ROUTE(task)->stamp != 0 && !ROUTE(task)->is_overwritten && !has_stalled)
        node_services_stored(node, task, STATUS_OK);
    else if (node->now >= task->deadline)
        node_services_stored(node, task, STATUS_DEADLINE);
    else if (has_stalled)
        route_exchange(node, task);
    else if ((status = route_write_entry(node, task)) != STATUS_OK)
        node_services_stored(node, task, status);
}

void node_route_begin(struct node *node, struct node_task *task)
{
    ROUTE(task)->deadline = task->deadline;
    if (node_clock_check(node, &task->op) != STATUS_OK)
        node_services_stored(node, task, STATUS_UNREACHABLE);
    else if (task->op.service.known_change && !node_knows_services(node))
        node_services_stored(node, task, STATUS_NOT_READY); /* the route may still be unknown */
    else
        route_exchange(node, task);
}
