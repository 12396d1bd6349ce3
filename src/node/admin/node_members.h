/* node_members.h: who watches the members of the cluster, or what happens at this peer
 * (node_members.c, node_events.c). */
#ifndef GOSSAMER_NODE_MEMBERS_H
#define GOSSAMER_NODE_MEMBERS_H

#include "op.h"

/* Tickets of requests that stay open. */
struct node_watchers {
    ticket tickets[NODE_WATCHERS_MAX];
    uint32_t count;
};

/* What happened lately: the newest at (count - 1) % EVENTS_MAX. */
struct node_events {
    struct result_event items[EVENTS_MAX];
    uint64_t count;
    struct node_watchers watchers;
};

#endif
