/* node_available.h: the cached availability of partitions (node_available.c). */
#ifndef GOSSAMER_NODE_AVAILABLE_H
#define GOSSAMER_NODE_AVAILABLE_H

#include "bounds.h"
#include "types.h"

#define POLICY_COUNT 9u  /* 3 consistency levels x 3 kinds of writes (node_available.c) */
#define LACKING_MAX 8u   /* recovering peers whose partitions are remembered */
#define COVERING_MAX 16u /* sets of peers remembered to have a quorum of every partition */
#define PARTITION_MAP_SIZE ((1u << PARTITION_BITS_MAX) / 8)

/* Partitions that lack owners. */
struct node_counts {
    uint32_t unavailable, under, moving;
};

/* Partitions in which reads and writes fail. */
struct node_failing {
    uint32_t unreadable, unwritable, unrepairable;
};

/* The partitions that another peer reported to be recovering. */
struct node_lacking {
    uint64_t peer;   /* id8 */
    uint64_t digest; /* of `partitions` */
    instant until;   /* the report expires; in the past: the slot is free */
    uint8_t partitions[PARTITION_MAP_SIZE];
};

/* Cached availability of all partitions (node_available.c). */
struct node_availability {
    uint64_t basis; /* hash of everything that the counts depend on; 0: not counted */
    struct node_counts counts;
    uint32_t ownerless;      /* partitions of which no replica can be read */
    struct node_failing any; /* in at least one namespace */
    struct node_failing failing[REPLICAS_MAX + 1][POLICY_COUNT]; /* by replica class and policy */
    uint32_t unavailable[REPLICAS_MAX + 1][POLICY_COUNT];        /* in which reads or writes fail */
    struct node_lacking lacking[LACKING_MAX];
    uint8_t
        lagging[PARTITION_MAP_SIZE]; /* partitions in which this peer is stuck at an old GC epoch */
    uint64_t lagging_digest;         /* 0: there are none */
    uint64_t reported;               /* digest of our own last report; 0: it listed no partition */
    instant reported_at;             /* when it was sent */
    uint64_t covering[COVERING_MAX]; /* hashes of such sets (node_list.c) */
};

#endif
