/* node_walk.h: reading the local store in the background, a page at a time
 * (docs/internals/architecture.md#walks).
 *
 *   walk    One pass over a family, or over a partition. It has a timer of its own, and leaves the
 *           disk to clients between pages.
 *   count   A walk whose result is exact although the partition is being written:
 *
 *             rows that it has passed         |   rows ahead of it
 *             a commit changes the result     |   a later page will show a commit
 *
 *           A page may or may not show a row that is being written. Such a row is noted, and is
 *           counted as it was last committed, whatever the page shows. */
#ifndef GOSSAMER_NODE_WALK_H
#define GOSSAMER_NODE_WALK_H

#include "node_state.h"

#define WALK_ALL UINT32_MAX /* as a partition: the whole family */

/* The committed state of a row that a count has noted. */
struct walk_note {
    struct hash16 fingerprint;
    bool is_dead, is_split, is_volatile;
    size_t bytes;    /* 0: there is no such row */
    uint64_t gone;   /* its crdt_object_gone */
    uint64_t ticket; /* of the write in flight that will replace it, or 0 */
};

struct walk_kind {
    enum store_family family;
    uint32_t rows_max, bytes_max; /* of a page; 0: SCAN_ROWS_MAX and 1 MiB */
    bool is_brief;                /* as in struct store_range */
    bool is_checking;             /* it empties the engine's caches, to read from the disk */
    /* False: the page ends before this row, which is read again after a pause. */
    bool (*row)(struct node *node, const struct store_row *row);
    /* STATUS_END, or the error of a page. node_walk_resume tries again after an error. */
    void (*end)(struct node *node, enum status status);
    /* Optional. Returns whether a page may be read now; by default, if the store is open. */
    bool (*may_read)(struct node *node);
    /* Optional. Returns the time between two pages; by default, it depends on the clients' load. */
    uint64_t (*pause)(struct node *node);
    /* Makes the walk a count. `row` must skip the rows for which node_walk_is_noted is true. */
    void (*noted)(struct node *node, struct slice row_key, const struct walk_note *note);
};

/* All zero is a walk that is not running. A subsystem may have one. */
struct node_walk {
    struct node_timer timer;
    const struct walk_kind *kind;
    bool is_running;
    bool is_stale;   /* the page in flight must be read again */
    bool is_pairing; /* the next page also compares rows with the key index; set by the owner */
    struct slice prefixes; /* borrowed; as in struct store_range; set by the owner */
    struct slice whole;    /* borrowed; if not empty, only this namespace's bodies are read */
    uint32_t partition;
    uint32_t pages;         /* read so far; its owner may reset that */
    struct blob *next;      /* the first key of the next page; NULL: the beginning */
    struct node_read *read; /* in flight */
    instant asked, rests_until;
    struct map notes; /* row key -> struct walk_note */
};

/* Starts a walk after `delay_us`, and after the pause that the previous one has earned. */
void node_walk_start(struct node *node, struct node_walk *walk, const struct walk_kind *kind,
                     uint32_t partition, uint64_t delay_us);
/* Reads the next page after `delay_us`, instead of when it was due. */
void node_walk_resume(struct node *node, struct node_walk *walk, uint64_t delay_us);
/* Abandons a walk, and frees its memory. Its callbacks may do this too. */
void node_walk_stop(struct node *node, struct node_walk *walk);
/* A `pause` of no time. */
uint64_t node_walk_at_once(struct node *node);

/* The owner of a count reports each commit: `write`, or NULL for garbage collection. It returns
 * whether the count has passed the row, so that the owner must apply the change to its result. */
bool node_walk_commit(struct node_walk *walk, uint32_t partition, struct slice row_key,
                      const struct node_write *write);
bool node_walk_is_noted(const struct node_walk *walk, struct slice row_key);

#endif
