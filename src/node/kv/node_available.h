/* node_available.h: the cached availability of partitions (node_available.c). */
#ifndef GOSSAMER_NODE_AVAILABLE_H
#define GOSSAMER_NODE_AVAILABLE_H

#include "bounds.h"
#include "types.h"

#define POLICY_COUNT 9u /* 3 consistency levels x 3 kinds of writes (node_available.c) */

/* Partitions that lack owners. */
struct node_counts {
    uint32_t unavailable, under, moving;
};

/* Partitions in which reads and writes fail. */
struct node_failing {
    uint32_t unreadable, unwritable, unrepairable;
};

/* Cached availability of all partitions (node_available.c). */
struct node_availability {
    uint64_t basis; /* hash of everything that the counts depend on; 0: not counted */
    struct node_counts counts;
    uint32_t ownerless;      /* partitions of which no replica can be read */
    struct node_failing any; /* in at least one namespace */
    struct node_failing failing[REPLICAS_MAX + 1][POLICY_COUNT]; /* by replica class and policy */
    uint32_t unavailable[REPLICAS_MAX + 1][POLICY_COUNT];        /* in which reads or writes fail */
};

#endif
