/* node_core_impl.h: what the files of core offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_CORE_IMPL_H
#define GOSSAMER_NODE_CORE_IMPL_H

#include "node_core.h"

#define NODE_NEAR 16u       /* slots for the peers that are looked up most often */
#define NODE_BLOCKED_MAX 64 /* peers on the block list: a test cluster */

/* What the engine itself refused (node_store.c). */
struct node_damage {
    bool is_found;  /* it is opened again once commits are through */
    unsigned count; /* openings for that reason, in a short time */
    instant at;     /* the latest */
};

struct node_io {
    uint8_t map_seed[HASH_SEED_SIZE]; /* random, so that clients cannot make keys collide */
    struct pool reads;
    struct map read_by_key; /* the reads of single rows */
    uint64_t write_ticket, read_ticket;
    uint64_t busy_us; /* node_busy_us */
    uint32_t parked;  /* tasks */
    struct node_journal journal;
    bool is_reopening;
    struct node_damage damage;
    struct {
        struct store_cache *rows, *metadata; /* owned (node_cache.c) */
        struct map large;                    /* row key -> struct cache_large */
        struct list used;                    /* the same, the least recently used first */
        uint64_t large_size, limit;          /* bytes of those, and of all three */
    } cache;
    void *value_cache; /* owned: value_call.cache */
};

/* The last peer that was refused because it runs another release. */
struct node_release {
    struct address from;
    struct label name;   /* of the member, or else its address */
    instant warn_until;  /* the status warns until then */
    instant quiet_until; /* no further log line before then */
};

struct node_net {
    struct map link_by_id, peer_by_id;
    struct node_peer *near[NODE_NEAR]; /* the last one looked up, by the end of its id8 */
    link_id link_next;
    struct list packed;  /* links with frames that wait for node_flush */
    struct list relayed; /* links that other peers relay */
    bool is_trailing;    /* some peer has a `trail_at`: node_trail.c */
    bool has_met_self;   /* an inbound link has shown this peer's own identity */
    uint64_t blocked[NODE_BLOCKED_MAX];
    uint32_t blocked_count;
    struct node_release release;
};

#define PERSIST_SPACES 16u

struct node_persist {
    bool is_dirty;             /* the lists have changed since they were written */
    uint64_t hlc_limit_ms;     /* the stored limit of the HLC, at which a restart begins */
    uint64_t incarnation_kept; /* a restart goes above it */
    /* Bounds for all promises about absent rows (node_strong_absent.c): of earlier starts, the
     * durable one, and the latest that was written. */
    uint64_t promised_before, promised_synced, promised_limit;
    uint64_t changes[SYNCED_LISTS], synced[SYNCED_LISTS]; /* applied, and durable */
    uint64_t changed_spaces[PERSIST_SPACES]; /* a ring: name hashes of the latest changes */
};

/* node_acks.c */
void node_acks_send(struct node *node, struct node_link *link);

/* node_bulk_link.c */
struct node_link *node_bulk_link_for(struct node *node, struct node_link *link,
                                     const struct message *message);
bool node_bulk_link_may_open(const struct node *node);
void node_bulk_link_ended(struct node *node, struct node_link *link, struct node_peer *peer);

/* node_cache.c: like node_row_get, but returns only the metadata if the task needs no more. */
enum status node_head_row(struct node *node, struct node_task *task, struct slice row_key,
                          struct slice *object);

/* node_late.c */
/* A record came that was sent at `sent` of the sender's clock. */
void node_late_heard(struct node_late *late, instant now, uint64_t sent);

/* node_layout.c */
void node_place_tell(struct node *node, uint64_t id8, const struct place_record *record);

/* node_link.c */
struct node_link *node_link_new(struct node *node, link_id id, enum node_link_state state);

/* node_read.c: keeps the rows that are being read out of the cache. */
void node_reads_outdate(struct node *node);

/* node_relay.c */
void node_relay_bytes(struct node *node, const struct node_link *link, struct slice bytes);
void node_relay_end(struct node *node, const struct node_link *link);
struct node_link *node_link_for(struct node *node, uint64_t id8);
void node_relay_ended(struct node *node, struct node_link *link);
void node_relay_lost(struct node *node, uint64_t id8);

/* node_retain.c */
/* Returns whether the task may overwrite a head whose versions are retained. */
bool node_retain_applies(const struct node *node, const struct node_task *task);
/* Notes the head that such a task has loaded. COLD: the row `cold` must be read first, and passed
 * to node_retain_found. */
enum status node_retain_prepare(struct node *node, struct node_task *task, struct slice head,
                                struct slice *cold);
void node_retain_found(struct node *node, struct node_task *task, struct slice row_key,
                       enum status status, struct slice row);
/* Queues the retained row of the head that `next` replaces. NOT_MODIFIED: none is needed. */
enum status node_retain(struct node *node, const struct node_task *task, struct slice bytes,
                        const struct crdt_object *next);
/* Returns whether a task merges a retained row from a peer that is not a replica. It must first
 * pass the head of that key to node_retain_check. */
bool node_retain_is_returning(struct node *node, const struct node_task *task);
void node_retain_check(struct node *node, struct node_task *task, enum status status,
                       struct slice root);
/* Updates node_history's `newest` after a write of `next`, which is NULL if the write has failed.
 */
void node_retain_written(struct node *node, const struct node_task *task,
                         const struct crdt_object *next, bool is_retained);
/* Queues one row like node_write_object, but retains nothing (node_store.c). */
enum status node_write_row(struct node *node, struct node_task *task, struct slice bytes,
                           const struct crdt_object *object, const struct hash16 *before);
void node_retain_changed(struct node *node, struct slice row_key);

/* node_send.c */
void node_send_bytes(struct node *node, const struct node_link *link, struct slice bytes);
bool node_send_open(struct node *node, struct node_link *link);
void node_send_queued(struct node *node, struct node_link *from, struct node_link *link);
bool node_send_frame(struct node *node, struct node_link *link, struct slice plain);

/* node_large.c */
bool node_send_large(struct node *node, struct node_link *link, const struct frame *head,
                     const struct message *message);

/* node_store.c */
/* node_full_try writes a row of ours once more, the way a client's value would be. */
void node_full_try(struct node *node, const struct store_row *row);

/* node_tasks.c */
bool node_task_merges(const struct node_task *task);

/* node_peer.c */
void node_peers_show(struct node *node, struct result_cluster *status);

#endif
