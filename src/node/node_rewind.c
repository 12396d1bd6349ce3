/* node_rewind.c: sets the hybrid logical clock (HLC) back after a wrong wall clock has moved it far
 * into the future (docs/internals/versions.md#clock).
 *
 * The HLC follows the wall clock even while the time is unconfirmed, or while most clocks are
 * wrong. Left there, it would date all later writes in the future, and keep the HLCs of all other
 * peers a minute ahead. It returns to a minute after the confirmed time, as at a restart. No peer
 * with the right time has followed it any further, so it remains above every timestamp that such a
 * peer has issued for an ordinary write.
 *
 * A write stays above the earlier writes of its key, because it is issued above them in any case.
 * Whatever else relies on a rising HLC starts anew here. */
#include "node_room.h"
#include "gc/node_gc.h"
#include "events/node_watch.h"

void node_rewind(struct node *node)
{
    uint64_t last = node->clock.last;

    if (crdt_stamp_ms(last) <= node->wall_ms + CRDT_CLOCK_WRONG_MS || !node->clocks.is_known ||
        node->phase != NODE_OPEN)
        return;
    node->clock.last = crdt_stamp_of(node->wall_ms + CRDT_CLOCK_AHEAD_MS);
    node_rewind_note(node, last);
    node_actors_end(node);
    node_watch_rewound(node);
    seal_lower_floors(node->seal, crdt_stamp_of(node->wall_ms));
    if (node->history.newest_since < last)
        node->history.newest_since = last; /* versions up to then may have been retained */
    node_persist_clock(node);
    node_trace(node, TRACE_CLOCK_REWOUND, (crdt_stamp_ms(last) - node->wall_ms) / 1000, 0, 0);
}
