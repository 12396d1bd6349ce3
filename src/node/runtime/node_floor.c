/* node_floor.c: raises the floor for a read of the past, and stores it (node_history.h). */
#include "node_core_impl.h"

/* A floor that wrong clocks have left far ahead would date all later versions, and prevent
 * snapshots. While a history is on, older peers keep such a floor and reject versions below it. */
static bool floor_is_void(const struct node *node, uint64_t floor)
{
    return node->clocks.is_known && node_history_is_far(node, floor) &&
           (node->history.on_count == 0 || node_is_upgraded(node));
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
