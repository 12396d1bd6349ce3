/* node_quarantine.h: what a node keeps about corrupt rows: where the scrubber is, what waits for
 * other owners, which sum is counted again. */
#ifndef GOSSAMER_NODE_QUARANTINE_H
#define GOSSAMER_NODE_QUARANTINE_H

#include "blob.h"
#include "bounds.h"
#include "heap.h"
#include "list.h"
#include "map.h"
#include "message.h"
#include "pool.h"
#include "types.h"

#include "runtime/node_core.h"

#define NODE_SYS_SUMS "sums/"     /* names of rows of `sys` (node_sums.c) */
#define NODE_QUARANTINED_MAX 1024 /* damaged rows known by name; more: in recovery */

/* A row in quarantine (node_quarantine.c). */
struct node_quarantined {
    struct list in_rows;
    struct blob *row_key;
    instant again; /* earliest next question to the others */
    bool is_asked;
    bool is_counted; /* what was written over it is in the sums */
    bool is_stuck;   /* others that were asked are in recovery */
    uint8_t corrupt_count;
    uint64_t corrupt[REPLICAS_MAX]; /* other owners whose copy is damaged as well */
    bool is_sized;                  /* the sizes of its namespace still include the damaged row */
};
struct node_quarantine {
    struct pool pool; /* of node_quarantined */
    struct list rows;
    uint32_t tasks;   /* under way */
    bool has_lost;    /* a strong key was damaged at most of its replicas */
    bool has_deleted; /* a damaged row; that loss has been reported */
};

/* node_scrub.c */
struct node_scrub {
    struct node_walk walk;
    instant until;       /* the cycle is to end by then */
    instant saved_at;    /* when its position was last stored */
    struct blob *saved;  /* owned: that row, as the start has read it */
    instant verified_at; /* when the last whole cycle or count ended; else that of the opening */
    uint64_t earlier_s;  /* it was so much earlier, before a restart */
};

/* The one partition whose sum is being counted, and those that wait (node_recount.c). */
struct node_recount {
    struct node_walk walk;
    uint32_t dead;  /* of those counted: nothing live in them */
    uint32_t split; /* same: siblings */
    uint64_t bytes;
    uint8_t unknown[PARTITION_MAP_SIZE]; /* not counted since the store was opened */
    uint8_t wanted[PARTITION_MAP_SIZE];
    uint32_t next; /* no partition below it is wanted */
};

#endif
