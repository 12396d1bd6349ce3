/* node_quota.h: the door of quota: what namespaces with a quota hold and take
 * (docs/internals/namespaces.md#quotas).
 *
 *   rows of this peer   node_quota_count.c  counted once after a start, then kept up by commits
 *   rows of the cell    node_quota_sum.c    each partition told by one of its owners, each second
 *   a write             node_quota.c        is it more than there is room for?
 *   eviction            node_evict.h        deletes the least recently used keys instead
 *
 * Where no namespace has a quota there is nothing of all this. */
#ifndef GOSSAMER_NODE_QUOTA_H
#define GOSSAMER_NODE_QUOTA_H

#include "runtime/node_core.h"

#define QUOTA_BITS_SIZE ((1u << PARTITION_BITS_MAX) / 8)

/* What another peer speaks for, and which owners it goes by. */
struct quota_told {
    uint64_t bytes, basis;
    uint64_t pinned; /* of `bytes`, those that may not be evicted */
    uint64_t summed; /* `bytes` when the last sum was made */
    uint64_t cut;    /* how much of `summed` the peer should evict */
    uint64_t next;   /* bytes of the key that it would evict next; 0: it has none */
    uint32_t idle;   /* ticks since that key was used */
    bool has_part;   /* the peer has reported `bytes` at least once */
};

/* Bytes are those of a row key and its record, for each row once. */
struct node_quota {
    uint64_t name;   /* place_spaces_name_hash */
    uint64_t limit;  /* of all cells */
    uint64_t used;   /* in our cell: as last heard, and what went through us since */
    uint64_t part;   /* of that: in partitions this peer speaks for */
    uint64_t *bytes; /* owned: in each partition, as this peer holds it */
    struct quota_told
        *told;       /* owned: by place in node->peers, where this peer adds up; NULL: not */
    uint64_t found;  /* so far, in the partition that is being counted */
    bool is_counted; /* else `bytes` and `part` say nothing yet */
    bool is_summed;  /* this peer adds up, and has all parts */
    bool is_moving;  /* its rows are being copied, so no sums are made */
    bool has_total;  /* else `used` holds only this peer's recent writes */

    struct evictor *evictor; /* owned; NULL: the namespace does not evict */
};

struct node_quotas {
    struct node_quota items[QUOTAS_MAX];
    uint32_t count;
    /* node_quota_sum.c */
    instant sum_at;                /* next word to the others */
    uint64_t basis;                /* what `ours` follows from; 0: it is to be made */
    uint8_t ours[QUOTA_BITS_SIZE]; /* partitions this peer speaks for */
    /* node_quota_count.c */
    bool is_due; /* a namespace was added: all is counted */
    struct node_walk walk;
    uint8_t wanted[QUOTA_BITS_SIZE]; /* partitions to count */
};

/* --- node_quota.c */

/* node_quota_follow brings the quotas up to date with the settings. */
void node_quota_follow(struct node *node);
/* node_quota_reset forgets them, with all that was counted. */
void node_quota_reset(struct node *node);
bool node_has_quotas(const struct node *node);
/* node_quota_used tells how much a namespace holds in the whole cluster, as far as we know. */
uint64_t node_quota_used(const struct node *node, struct slice ns);
/* Returns whether a namespace has a quota, and this peer has no total for it yet. */
bool node_quota_is_counting(const struct node *node, struct slice ns);
/* Returns whether a namespace can grow by `bytes` without exceeding its quota, if it has one. */
bool node_quota_has_space(const struct node *node, struct slice ns, uint64_t bytes);
/* Adds the limit and the usage to a result with STATUS_QUOTA. Leaves other results alone. */
void node_quota_show(const struct node *node, struct slice ns, struct result *result);
/* node_quota_data tells how much clients have put into an object: it grows with what they add, and
 * not with the clocks around it. */
uint64_t node_quota_data(const struct crdt_object *object);
/* Checks a write that makes `object` of a row that held `data`. The value grows by at least `grown`
 * bytes, which may be in chunks outside the row. QUOTA: it adds data, and that does not fit. */
enum status node_quota_admits(struct node *node, const struct node_task *task,
                              const struct crdt_object *object, uint64_t data, uint64_t grown);

/* --- node_quota_count.c */

/* Counts a write of a row that has been committed. */
void node_quota_stored(struct node *node, const struct node_write *write, struct slice row_key,
                       enum status status);
/* Counts a row that garbage collection has removed. `is_dead`: it was a tombstone. */
void node_quota_collected(struct node *node, const struct node_collected *collected);
/* node_quota_recount has a partition counted again: a row in it is damaged. */
void node_quota_recount(struct node *node, uint32_t partition);

/* --- node_quota_sum.c */

/* A peer tells what namespaces use of its partitions. */
void node_quota_message(struct node *node, uint64_t peer, const struct message_used *used);
/* The peer that adds up what has a name. */
uint64_t node_quota_home(struct node *node, uint64_t name);

/* --- node_evict_policy.c */

/* Returns whether the eviction `op` may delete a key that now holds `object`. The coordinator or
 * proposer checks this in the same step in which it writes the tombstone. */
bool node_evict_permits(const struct node *node, const struct op *op,
                        const struct crdt_object *object);
/* Returns whether a stored row looks like a key that may be evicted. It only selects candidates. */
bool node_evict_permits_row(const struct node *node, struct slice row_key,
                            const struct crdt_object *object);

/* --- node_evict_share.c */

/* Returns whether writes that add data should wait until this peer has evicted more. `unstored`
 * is the size of the accepted writes that are not in its rows yet. */
bool node_evict_is_behind(const struct node *node, struct slice ns, uint64_t unstored);

/* --- node_evict_use.c */

/* Records that a request has used its key, if the namespace evicts. */
void node_evict_note_use(struct node *node, const struct op *op);

#endif
