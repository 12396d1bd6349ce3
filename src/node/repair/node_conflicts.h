/* node_conflicts.h: keys of this peer with several values, by name (node_conflicts.c). */
#ifndef GOSSAMER_NODE_CONFLICTS_H
#define GOSSAMER_NODE_CONFLICTS_H

#include "bounds.h"
#include "types.h"

struct node_conflicts {
    struct node_conflict {
        struct blob *row;  /* owned: the key of its row */
        uint64_t since_ms; /* wall clock: when it was seen to have them */
        uint64_t until_ms; /* wall clock: from then on, clients see at most one value */
    } items[CONFLICTS_MAX];
    uint32_t count;
};

#endif
