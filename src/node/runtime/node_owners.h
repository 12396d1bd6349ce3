/* node_owners.h: the cache of owners in other cells, which kv/node_locate.c fills. */
#ifndef GOSSAMER_NODE_OWNERS_H
#define GOSSAMER_NODE_OWNERS_H

#include "place.h"
#include "types.h"

#define NODE_FOUND_MAX 256u /* ranges of partitions that are remembered; no reason but a bound */

struct node_found {
    uint32_t first, last; /* partitions with the same owners */
    struct place_owners owners;
    uint64_t layout; /* that of their cell */
    instant until;   /* 0: nothing is here */
};

#endif
