/* node_misplaced.h: classes of replicas at this node, and rows of another class than the present
 * one of their namespace: misplaced rows (docs/internals/namespaces.md#classes). */
#ifndef GOSSAMER_NODE_MISPLACED_H
#define GOSSAMER_NODE_MISPLACED_H

#include "runtime/node_core.h"

struct node_misplaced {
    uint64_t swept; /* version that was complete when a sweep last ended with nothing left */
    bool is_due;    /* a sweep has to begin (again): something changed */
    bool is_sweeping, is_failed;
    uint32_t serial;           /* of the sweep: names it in carries */
    uint32_t open;             /* rows being carried, those of anti-entropy too */
    struct node_walk walk;     /* of the sweep */
    uint8_t only[NS_SIZE_MAX]; /* for walk.whole */
    instant ask_at;            /* not before, whether the others have swept */
};

#endif
