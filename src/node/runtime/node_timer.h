/* node_timer.h: a timer is embedded in the struct that it belongs to. All are in one heap. */
#ifndef GOSSAMER_NODE_TIMER_H
#define GOSSAMER_NODE_TIMER_H

#include "heap.h"

struct node;
struct node_timer {
    struct heap_node in_timers;
    void (*fire)(struct node *node, struct node_timer *timer);
    instant fired; /* when it last fired; it does not fire again until time has passed */
};

#endif
