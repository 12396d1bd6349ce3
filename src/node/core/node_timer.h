/* node_timer.h: timers of a node. They lie in what they belong to, and in one heap by their time.
 */
#ifndef GOSSAMER_NODE_TIMER_H
#define GOSSAMER_NODE_TIMER_H

#include "heap.h"

/* What a timer of the node's own heap belongs to. */
enum node_timer_kind {
    TIMER_TASK,
    TIMER_LINK,
    TIMER_JOIN,
    TIMER_PERSIST,
    TIMER_SYNC,
    TIMER_MOVE,
    TIMER_HANDOFF,
    TIMER_GC,
    TIMER_FORGET,
    TIMER_MISPLACED,
    TIMER_SCRUB,
    TIMER_QUARANTINE,
    TIMER_COUNT,
    TIMER_HINT,
    TIMER_WATCH,
    TIMER_QUOTA,
    TIMER_SERVICE,
    TIMER_LEASE,
    TIMER_NSLOCK,
    TIMER_NOTIFY,
    TIMER_SQL,
    TIMER_LOG,
};
struct node_timer {
    struct heap_node in_timers;
    enum node_timer_kind kind;
    instant fired; /* when it last fired; it does not fire again until time has passed */
};

#endif
