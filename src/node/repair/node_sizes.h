/* node_sizes.h: how many keys and bytes of each namespace this peer holds (node_sizes.c). */
#ifndef GOSSAMER_NODE_SIZES_H
#define GOSSAMER_NODE_SIZES_H

#include "bounds.h"
#include "bytes.h"
#include "map.h"

#define SIZES_MAX 1024u /* namespaces that have a place of their own */
#define SIZES_FACTS_MAX (SIZES_MAX * (NS_SIZE_MAX + 17)) /* bytes of node_sizes_write */

/* What a namespace holds; counted amiss, less than nothing. */
struct node_size {
    uint8_t name_size;
    uint8_t name[NS_SIZE_MAX];
    int64_t keys, bytes;
    int64_t expiring;      /* keys with a TTL */
    uint64_t expiries_s;   /* the sum of their expiry times, in seconds since 1970 */
    int64_t volatile_keys; /* keys with parts that expire */
    /* Of each replica class, including tombstones. Damaged rows can make these too high. */
    int64_t rows[PREFIX_CLASSES];
};

struct node_sizes {
    struct map by_name;     /* to node_size, owned */
    struct node_size *last; /* that was asked for; NULL: none */
    struct node_size rest;  /* of namespaces that came when all places were taken */
};

#endif
