/* node_cluster.h: what is remembered of the cluster's state (node_cluster.c). */
#ifndef GOSSAMER_NODE_CLUSTER_H
#define GOSSAMER_NODE_CLUSTER_H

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
    uint32_t unreadable, unwritable;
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
    uint64_t reported;               /* digest of our own last report; 0: it listed no partition */
    instant reported_at;             /* when it was sent */
    uint64_t covering[COVERING_MAX]; /* hashes of such sets (node_list.c) */
};

/* What a MESH is about. */
enum mesh_about {
    MESH_KEYS = 1,     /* by live copies: node_copies.c */
    MESH_SIZES = 2,    /* of namespaces: node_spaces.c */
    MESH_PICTURE = 3,  /* node_picture.c */
    MESH_CHANNELS = 4, /* node_listeners.c */
    MESH_LACKING = 9,  /* partitions that the sender is recovering: node_available.c */
};

/* Which partitions this peer speaks for, and how many of their copies are there. */
struct node_copies {
    uint64_t basis;              /* stands for what the rest follows from; 0: not made */
    instant asked;               /* when the others were, last */
    instant known;               /* when all had told, last; 0: never */
    uint64_t total;              /* keys, then */
    uint32_t spoken, live, lost; /* partitions: this peer speaks for; somebody does; nobody can */
    uint64_t copies, wanted;     /* of all partitions: those that are there, and all */
    uint8_t levels[(1u << PARTITION_BITS_MAX) / 4]; /* 2 bits: enum copies_level; 0: others' */
};

#endif
