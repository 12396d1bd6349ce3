/* node_cluster.h: what is remembered of the cluster's state (node_cluster.c). */
#ifndef GOSSAMER_NODE_CLUSTER_H
#define GOSSAMER_NODE_CLUSTER_H

#include "bounds.h"
#include "types.h"

/* Which partitions this peer speaks for, and how many of their copies are there. */
struct node_copies {
    uint64_t basis;              /* stands for what the rest follows from; 0: not made */
    instant asked;               /* when the others were, last */
    instant known;               /* when all had told, last; 0: never */
    uint64_t total;              /* keys, then */
    uint32_t spoken, live, lost; /* partitions: this peer speaks for; somebody does; nobody can */
    uint64_t copies, wanted;     /* of all partitions: those that are there, and all */
    uint8_t levels[(1u << PARTITION_BITS_MAX) / 4]; /* 2 bits: enum copies_level; 0: others' */
    uint64_t own; /* this peer's live rows when `total` was known */
};

#endif
