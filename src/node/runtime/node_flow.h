/* node_flow.h: what passes from another peer to this one, counted since the start. */
#ifndef GOSSAMER_NODE_FLOW_H
#define GOSSAMER_NODE_FLOW_H

#include <stdint.h>

/* Each may begin anew at 0. */
struct node_flow {
    uint32_t reads, writes; /* questions for clients that it asked us */
    uint32_t moved;         /* bytes of rows that came because data moves */
    uint32_t mended;        /* rows that we lacked, or had older */
};

/* The flow now, and as it was at three moments (kv/node_pace.c). */
struct node_flows {
    struct node_flow now, marks[2], sample;
};

#endif
