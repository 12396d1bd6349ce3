/* node_barrier.h: the state of a reader that waits for barriers (scan/node_barrier.c). */
#ifndef GOSSAMER_NODE_BARRIER_H
#define GOSSAMER_NODE_BARRIER_H

#include <stdint.h>

#include "status.h"

#define BARRIER_ALL UINT32_MAX /* as the end of a range of partitions */

struct node_barrier {
    uint32_t open;      /* barriers in flight */
    uint32_t reach;     /* the namespaces that begin below this partition need no further barrier */
    enum status status; /* of the first one that has failed */
};

#endif
