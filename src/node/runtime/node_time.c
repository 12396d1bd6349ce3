/* node_time.c: chooses the times of versions (node_history.h,
 * docs/internals/history.md#clocks). */
#include "node_core_impl.h"

#define FAR_MS (CRDT_CLOCK_AHEAD_MS + 2 * HISTORY_AHEAD_MS) /* no HLC follows another this far */

static bool time_is_ahead(const struct node *node, uint64_t time, uint64_t ms)
{
    return crdt_stamp_ms(time) > node->wall_ms + ms;
}

bool node_history_is_far(const struct node *node, uint64_t time)
{
    return time_is_ahead(node, time, FAR_MS);
}

void node_observe(struct node *node, uint64_t stamp)
{
    if (!node_history_is_far(node, stamp))
        crdt_clock_observe(&node->clock, node->wall_ms, stamp);
}

void node_order_date(const struct node *node, struct crdt_order *order)
{
    crdt_order_date(order, crdt_stamp_of(node->wall_ms), crdt_stamp_of(node->wall_ms + FAR_MS));
}

uint64_t node_history_latest(struct node *node)
{
    uint64_t time = node_stamp(node);

    if (time <= node->history.floor)
        time = node->history.floor + crdt_stamp_of(1);
    return node_history_is_far(node, time) ? crdt_stamp_of(node->wall_ms + FAR_MS) : time;
}

/* A history may begin ahead of the wall clock, and would not keep a version from before then. */
uint64_t node_history_floor(const struct node *node, struct slice ns)
{
    const struct history_policy *own = node_policy(node, ns);
    uint64_t floor = own && own->read > node->history.floor ? own->read : node->history.floor;

    return own && own->horizon > floor && !node_history_is_far(node, own->horizon) ? own->horizon
                                                                                   : floor;
}

/* The HLC orders a client's successive writes, but it may run ahead of the wall clock. */
uint64_t node_history_next_time(struct node *node, struct slice ns, uint64_t after)
{
    uint64_t time = node_stamp(node), floor = node_history_floor(node, ns);

    if (time_is_ahead(node, time, HISTORY_AHEAD_MS))
        time = crdt_stamp_of(node->wall_ms);
    after = after > floor ? after : floor;
    return time > after ? time : after + 1;
}

/* An eventual key has no order to keep, so it ignores a time that a wrong clock has left. The low
 * bits of the stamp's hash keep the times of concurrent writes apart. */
enum status node_history_date(const struct node *node, struct slice ns, struct crdt_object *object,
                              uint64_t before)
{
    uint64_t time = crdt_stamp_of(node->wall_ms), stamp, floor;
    const struct history_policy *own;
    enum status status;

    if (!node_history_is_on(node, ns))
        return STATUS_OK;
    own = node_policy(node, ns);
    stamp = crdt_object_time(object);
    if (own && time_is_ahead(node, own->read, 2 * HISTORY_AHEAD_MS)) /* the clocks went back */
        return crdt_object_note_time(object, (before > own->read ? before : own->read) + 1 +
                                                 crdt_etag(node->actor, stamp) % 1024);
    if (!time_is_ahead(node, stamp, HISTORY_AHEAD_MS))
        return STATUS_OK;
    if (before > time && !node_history_is_far(node, before))
        time = before;
    floor = node_history_floor(node, ns);
    if (floor > time && !node_history_is_far(node, floor))
        time = floor;
    time += 1 + crdt_etag(node->actor, stamp) % 1024;
    if (time >= stamp)
        return STATUS_OK;
    status = crdt_object_note_time(object, time);
    return status == STATUS_OK && node_history_is_far(node, before)
               ? crdt_object_note_misdated(object)
               : status;
}
