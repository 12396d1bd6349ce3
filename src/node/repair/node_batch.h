/* node_batch.h: rows of anti-entropy on their way in or out (node_sync.c). */
#ifndef GOSSAMER_NODE_BATCH_H
#define GOSSAMER_NODE_BATCH_H

#include "bytes.h"
#include "runtime/node_core.h"

#define NODE_BATCHES_MAX 288 /* batches of anti-entropy rows: 32 merged, 8 rounds of 32 given */

/* The intact rows that were just read for a comparison, so that they can be given without being
 * read again. Valid only while their EVENT_LOADED is handled. */
struct node_listed {
    const struct store_row *rows;
    uint32_t count;
    uint32_t gc; /* the partition's GC epoch when the read began */
};

/* One AE_ITEMS being merged, or one AE_FETCH being answered (is_give). */
struct node_batch {
    bool is_active, is_give;
    bool is_filled; /* every row was started */
    bool is_failed;
    bool is_partial;        /* is_give: the field of AE_ITEMS */
    uint32_t token;         /* of sync's merge; is_give: the asker's question */
    uint32_t round;         /* is_give: of the asker */
    uint32_t open;          /* rows not yet ended */
    uint64_t peer;          /* the other side */
    uint32_t gc, partition; /* number the rows were read under; is_give: when the first was */
    struct buffer items;
};

/* One round that takes over what a former owner offers. */
struct node_take {
    uint64_t peer; /* 0: none */
    uint64_t layout;
    uint32_t count;
    uint16_t partitions[HANDOFF_OFFERS_MAX]; /* ascending */
    uint32_t tokens[HANDOFF_OFFERS_MAX];
    bool is_done[HANDOFF_OFFERS_MAX];
};

struct node_rounds {
    struct node_take takes[SYNC_ROUNDS_MAX];
    struct node_batch batches[NODE_BATCHES_MAX];
    const struct node_listed *listed; /* NULL: none */
    instant paced_at;                 /* when the load of clients was last measured */
    uint64_t busy_us;                 /* node_busy_us then */
    uint32_t asked;                   /* node->asked then */
    uint64_t busy_percent;            /* the result */
    uint64_t taken;                   /* bytes of rows merged from other owners since the start */
};

#endif
