/* node_evict.h: eviction of the least recently used keys, for a namespace that has a quota and an
 * eviction policy (docs/internals/namespaces.md#eviction). Only this folder uses it.
 *
 *   node_evict_index.c   a hash table of this peer's keys, with their sizes and times of last use
 *   node_evict_keys.c    keeps that index up to date with the store
 *   node_evict_use.c     reports each use of a key to the peer that would evict it
 *   node_evict_share.c   decides how much each peer evicts
 *   node_evict.c         chooses keys and deletes them
 *   node_evict_policy.c  decides which keys are protected
 *
 * The index only influences which keys are chosen. Safety depends on node_evict_permits alone. */
#ifndef GOSSAMER_NODE_EVICT_H
#define GOSSAMER_NODE_EVICT_H

#include "runtime/node_core.h"

#define EVICT_SLOTS_MAX (1u << 22) /* of an index: 96 MiB for 3 million keys */
#define EVICT_VICTIMS_MAX 512u     /* evictions in flight per namespace */
#define EVICT_USES_MAX 512u        /* ids in one message */
#define EVICT_TICK_US INSTANT_MS(10)
#define EVICT_PREFIX_MASK (UINT64_MAX << (64 - 8 * HASH_PREFIX_SIZE))

struct node_quota;

enum evict_state {
    EVICT_NO_ROOT, /* only elements or chunks of the key are stored here */
    EVICT_PINNED,  /* the policy protects the key */
    EVICT_ALLOWED
};

/* A key that this peer stores. */
struct evict_entry {
    uint64_t id;    /* node_evict_id; 0: the slot is free */
    uint64_t bytes; /* of all its rows */
    uint32_t used;  /* node_evict_clock at its last use, or another rank (node_evict_use.c) */
    uint8_t state;  /* enum evict_state */
    bool is_victim; /* its eviction is in flight */
};

/* A hash table with linear probing. All zero, except for capacity_max, it is empty. */
struct evict_index {
    struct evict_entry *slots; /* owned */
    uint32_t count;
    uint32_t capacity, capacity_max; /* powers of two */
};

/* An eviction in flight. Its key is read and then deleted, and the local rows disappear last. */
struct evict_victim {
    uint64_t id;     /* of the key; 0: the slot is free */
    uint64_t ticket; /* of the read; the delete is identified by it too */
    instant until;   /* when the slot is freed at the latest */
    bool is_deleted; /* it only waits for the local rows to disappear */
};

/* The eviction state of one namespace. */
struct evictor {
    enum eviction_policy policy;
    uint8_t ns[NS_SIZE_MAX], ns_size;
    bool is_active;  /* all peers support it, and the namespace has no history and is not moving */
    bool is_partial; /* the index was full, so it is only a sample of the keys */
    bool is_emptied; /* the next count must fill the index again */
    struct evict_index index;
    uint32_t cursor;       /* the slot at which the next sample begins */
    uint64_t *pinned;      /* owned: the bytes of protected keys in each partition */
    uint64_t pinned_total; /* in the cell, at the last sum */
    bool has_sum;
    uint64_t summed, summed_part; /* the last sum of the cell, and this peer's bytes in it */
    uint64_t cut;                 /* how much of summed_part this peer should evict */
    uint32_t longest_idle;        /* ticks: the idle time of the oldest key in that sum */
    instant summed_at;
    instant retry_at;   /* no key is chosen before this */
    instant busy_until; /* a moment after evictions were last in flight */
    struct evict_victim victims[EVICT_VICTIMS_MAX];
    uint64_t uses[EVICT_USES_MAX]; /* ids that have not been reported yet */
    uint32_t use_count;
    instant uses_due;
};

/* A change of a row, in the bytes that count toward the quota. */
struct quota_row {
    struct slice key; /* the row key */
    uint32_t partition;
    size_t before, after;
    bool is_evictable;
    uint64_t expires_ms; /* of its new value; 0: never */
};

/* Returns the time in ticks. It wraps around, so only differences are meaningful. */
static inline uint32_t node_evict_clock(const struct node *node)
{
    return (uint32_t)(node->now / EVICT_TICK_US);
}

static inline struct slice node_evict_ns(const struct evictor *evictor)
{
    return slice_of(evictor->ns, evictor->ns_size);
}

/* --- node_evict_index.c. Adding or removing an entry invalidates pointers to all entries. */

/* Returns the entry with an id, or NULL. */
struct evict_entry *node_evict_index_find(const struct evict_index *index, uint64_t id);
/* Adds an entry for an id that has none. NULL: the index is full, or there is no memory. */
struct evict_entry *node_evict_index_add(struct evict_index *index, uint64_t id);
void node_evict_index_remove(struct evict_index *index, struct evict_entry *entry);

/* --- node_evict_keys.c */

/* Returns the id of the key that a row belongs to: its row prefix, followed by more hash bits. */
uint64_t node_evict_id(uint64_t prefix, struct slice row_name);
uint32_t node_evict_partition(const struct node *node, uint64_t id);
/* Changes an entry. It is removed if it has neither a root nor bytes. */
void node_evict_update(const struct node *node, struct evictor *evictor, struct evict_entry *entry,
                       enum evict_state state, uint64_t bytes);
/* Indexes a row that has been committed or collected. */
void node_evict_changed(struct node *node, struct node_quota *quota, const struct quota_row *row);
/* Indexes a live row that the count of stored rows has found. */
void node_evict_found(struct node *node, struct evictor *evictor, const struct quota_row *row,
                      const struct crdt_object *object);
/* Returns the bytes of protected keys in the partitions that this peer reports. */
uint64_t node_evict_pinned(const struct node *node, const struct evictor *evictor);
/* Reads the store again if a partial index has run low. */
void node_evict_refill(struct node *node, struct evictor *evictor);

/* --- node_evict_use.c */

/* Returns `used` for a new entry, whose key was last used at the tick `used`. */
uint32_t node_evict_rank(struct node *node, const struct evictor *evictor, uint32_t used,
                         uint64_t expires_ms);
/* Sends the uses that are waiting. */
void node_evict_uses_send(struct node *node, struct node_quota *quota);
void node_evict_uses_received(struct node *node, struct node_quota *quota, struct slice ids);

/* --- node_evict_policy.c */

/* Returns whether the policy allows the eviction of a key that holds `object`. */
bool node_evict_allows(const struct node *node, const struct evictor *evictor, struct slice key,
                       const struct crdt_object *object);

/* --- node_evict_share.c */

/* Sets how much each peer should evict: `cut` in quota->told, and in `sum` for this peer. On entry,
 * `idle` and `next` of the sum are those of this peer. */
void node_evict_divide(const struct node *node, struct node_quota *quota, struct message_used *sum);
/* Returns how many bytes this peer should evict, including those in flight. */
uint64_t node_evict_excess(const struct node *node, const struct node_quota *quota);
/* Returns the present idle time of the oldest key in the last sum. */
uint32_t node_evict_longest_idle(const struct node *node, const struct evictor *evictor);
/* Returns whether a key should be evicted by a peer that has yet to evict `excess` bytes. */
bool node_evict_is_due(const struct node *node, const struct node_quota *quota,
                       const struct evict_entry *entry, uint64_t excess);

/* --- node_evict.c */

/* NULL: there is no memory. */
struct evictor *node_evict_new(const struct node *node, struct slice ns,
                               enum eviction_policy policy);
void node_evict_delete(struct evictor *evictor);
/* Schedules node_evict_tick. */
void node_evict_wake(struct node *node, const struct evictor *evictor);
/* Receives the size of the namespace in the whole cell. */
void node_evict_summed(struct node *node, struct node_quota *quota, const struct message_used *sum);
/* Adds this peer's protected bytes and its next key to the report of its size. */
void node_evict_report(const struct node *node, struct evictor *evictor, struct message_used *part);
/* Starts the evictions that are due. */
void node_evict_tick(struct node *node, struct node_quota *quota);
/* Continues the eviction in slot `at` whose row has been read, if there is such an eviction. */
void node_evict_loaded(struct node *node, struct node_read *read, const struct event *event);

#endif
