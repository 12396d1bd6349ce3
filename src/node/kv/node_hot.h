/* node_hot.h: the keys that clients of this peer ask for most, and copies of those others own. */
#ifndef GOSSAMER_NODE_HOT_H
#define GOSSAMER_NODE_HOT_H

#include "runtime/node_core.h"

#define HOT_KEYS 256u

/* One place of the table counts one key. */
struct hot_key {
    struct blob *row; /* owned: the key of its row; NULL: the place is free */
    uint32_t reads;   /* of late: halved each second */
    instant halved;
    instant
        written; /* when a write of it through this peer ended: what was asked for before is old */
    struct blob *object;           /* owned: the copy; NULL: none */
    instant asked;                 /* when its owner was */
    uint8_t acks, required, total; /* of that answer */
};

struct node_hot {
    struct hot_key keys[HOT_KEYS];  /* read here, owned elsewhere */
    struct hot_key asked[HOT_KEYS]; /* counted for people; without copies */
    uint32_t seen;                  /* requests that node_hot_seen was told of */
};

#endif
