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

uint64_t node_history_now_ms(const struct node *node)
{
    return node->wall_ms + node->clocks.lead_ms;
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
    /* An HLC follows others only up to a limit, which depends on each peer's wall clock. */
    return time_is_ahead(node, time, CRDT_CLOCK_AHEAD_MS - 2 * HISTORY_AHEAD_MS)
               ? crdt_stamp_of(node->wall_ms + FAR_MS)
               : time;
}

/* A history may begin ahead of the wall clock, and would not keep a version from before then. */
uint64_t node_history_floor(const struct node *node, struct slice ns)
{
    const struct history_policy *own = node_policy(node, ns);
    uint64_t floor = own && own->read > node->history.floor ? own->read : node->history.floor;

    return own && own->horizon > floor && !node_history_is_far(node, own->horizon) ? own->horizon
                                                                                   : floor;
}

/* The HLC orders a client's successive writes, but a restart moves it ahead of all wall clocks. */
uint64_t node_history_next_time(struct node *node, struct slice ns, uint64_t after)
{
    uint64_t time = node_stamp(node), floor = node_history_floor(node, ns);

    if (crdt_stamp_ms(time) > node_history_now_ms(node))
        time = crdt_stamp_of(node_history_now_ms(node));
    after = after > floor ? after : floor;
    return time > after ? time : after + 1;
}

/* An eventual key has no order to keep, so it ignores a time that a wrong clock has left. The low
 * bits of the stamp's hash keep the times of concurrent writes apart. */
enum status node_history_date(const struct node *node, struct slice ns, struct crdt_object *object,
                              uint64_t before)
{
    uint64_t time = crdt_stamp_of(node_history_now_ms(node)), stamp, floor;
    const struct history_policy *own;
    enum status status;

    if (!node_history_is_on(node, ns))
        return STATUS_OK;
    own = node_policy(node, ns);
    stamp = crdt_object_time(object);
    if (own && time_is_ahead(node, own->read, 2 * HISTORY_AHEAD_MS)) /* the clocks went back */
        return crdt_object_note_time(object, (before > own->read ? before : own->read) + 1 +
                                                 crdt_etag(node->actor, stamp) % 1024);
    if (crdt_stamp_ms(stamp) <= node_history_now_ms(node))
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

/* --- raises the floor for a read of the past, and stores it (node_history.h). */

/* A floor that wrong clocks have left far ahead would date all later versions, and prevent
 * snapshots. */
static bool floor_is_void(const struct node *node, uint64_t floor)
{
    return node->clocks.is_known && node_history_is_far(node, floor);
}

static void floor_stored(struct node *node, const struct node_write *write, enum status status)
{
    struct node_history *history = &node->history;

    (void)write;
    history->is_floor_writing = false;
    history->is_floor_refused = status == STATUS_NO_SPACE;
    if (status != STATUS_OK)
        return;
    history->floor_saved = history->floor_written;
    node_history_save_floor(node);
}

void node_history_save_floor(struct node *node)
{
    struct node_history *history = &node->history;
    struct store_row *row;
    struct node_write *write;
    uint8_t body[8];

    /* No read with the right time was further ahead than an HLC can be. */
    if (node->phase == NODE_OPEN && floor_is_void(node, history->floor))
        history->floor = history->on_count ? crdt_stamp_of(node->wall_ms + CRDT_CLOCK_AHEAD_MS) : 0;
    if (history->floor_saved == history->floor || history->is_floor_writing || node->is_read_only ||
        node->phase != NODE_OPEN)
        return;
    row = effects_alloc(node->fx, sizeof(*row));
    bytes_store_u64(body, history->floor);
    node_persist_row(node, row, slice_text(NODE_SYS_FLOOR), slice_of(body, sizeof(body)));
    write = node_write_start(node, row, 1);
    if (write)
        write->done = floor_stored;
    history->is_floor_writing = write != NULL;
    history->floor_written = history->floor;
}

void node_history_raise(struct node *node, uint64_t time)
{
    if (time <= node->history.floor || time > CRDT_STAMP_MAX / 2 ||
        (node->phase == NODE_OPEN && floor_is_void(node, time)))
        return;
    node->history.floor = time;
    crdt_clock_observe(&node->clock, node->wall_ms, time);
    node_history_save_floor(node);
}

/* Commits are ordered, so a durable floor also means that all earlier changes are visible. */
enum status node_history_admits(struct node *node, struct slice ns, uint64_t time)
{
    if (time <= HISTORY_ANY_TIME)
        return STATUS_OK;
    if (!node_history_covers(node, ns, time))
        return STATUS_LAYOUT;
    node_history_raise(node, time);
    if (time <= node->history.floor_saved)
        return STATUS_OK;
    return node->history.is_floor_refused ? STATUS_NO_SPACE : STATUS_LAYOUT;
}
