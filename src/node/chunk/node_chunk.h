/* node_chunk.h: stores the chunks of large values, and deletes them when no value lists them
 * (docs/internals/order.md#large-values). It works for any value type (value_type.h).
 *
 *   chunk    An immutable piece of a value, stored in a row of its own (chunk.h). Its name is never
 *            reused, so the row needs no consensus: any copy is correct.
 *   root     The row of the key itself. It lists the chunks, and changes only in a Paxos round.
 *   orphan   A chunk that its root does not list, left by a crash or a failed delete.
 *
 * A Paxos round keeps a set of the chunks that it uses, and calls this module in the order below.
 * New chunks reach a quorum before the root that lists them, and old ones are deleted after a
 * quorum has accepted a root without them. So all chunks of the latest root exist, and a reader
 * that misses a chunk has an outdated root. */
#ifndef GOSSAMER_NODE_CHUNK_H
#define GOSSAMER_NODE_CHUNK_H

#include "runtime/node_core.h"

/* --- node_chunk.c: the chunks of a Paxos round */

enum chunks_progress {
    CHUNKS_NONE,    /* there is nothing to transfer */
    CHUNKS_PENDING, /* node_chunk_done will return the round */
    CHUNKS_DONE,    /* node_chunks_status has the result */
};

/* What became of the root that lists the new chunks. */
enum chunks_outcome {
    CHUNKS_CHOSEN,   /* a quorum has accepted it */
    CHUNKS_NOT_SENT, /* no acceptor has seen it */
    CHUNKS_UNKNOWN,  /* some acceptors may have it */
};

/* Returns the store through which the value type reads and creates the round's chunks. With
 * NULL for `round`, a change that needs or creates a chunk results in COLD. */
struct chunk_store *node_chunks_store(struct node *node, struct node_task *round);
/* Reads the chunks that the value type has missed from their owners. */
enum chunks_progress node_chunks_fetch(struct node *node, struct node_task *round,
                                       node_task_done *done);
/* Notes which chunks of the root `before` are not in the root that replaces it. */
void node_chunks_compare(struct node *node, struct node_task *round,
                         const struct crdt_object *before, const struct crdt_object *now);
/* Writes each new chunk to a quorum. */
enum chunks_progress node_chunks_write(struct node *node, struct node_task *round,
                                       node_task_done *done);
/* `done` must call this for each transfer. It ends the child task, and returns the round if that
 * can continue now, or NULL. */
struct node_task *node_chunk_done(struct node *node, struct node_task *child,
                                  const struct node_outcome *outcome);
enum status node_chunks_status(const struct node_task *round);
/* Returns how many chunks the round has read. */
uint32_t node_chunks_loaded(const struct node_task *round);
/* Returns whether a round lacks chunks, has changed none, and has had no failed transfer. */
bool node_chunks_are_missing(const struct node_task *round);
/* Returns whether the new chunks were created so long ago that they may have been deleted. */
bool node_chunks_are_old(const struct node *node, const struct node_task *round);
/* Ends an attempt of the round, and deletes the chunks that are certain to be unused. */
void node_chunks_finish(struct node *node, struct node_task *round, enum chunks_outcome outcome);
/* Moves the round's new and replaced chunks to a task of their own, which stands for the round in
 * the functions above. `holder` is NULL if there are none. False: no task is free. */
bool node_chunks_detach(struct node *node, struct node_task *round, struct node_task **holder);
/* These store chunks ahead of their root, a few at a time, for a `holder` that stands for the
 * round. The first returns OK if at most `most` are not stored yet, COLD, or why one has failed.
 * The second starts to write the new ones, and keeps only their names. */
enum status node_chunks_backlog(const struct node_task *holder, uint32_t most);
void node_chunks_send(struct node *node, struct node_task *holder);
/* Starts to read the chunks that the value type has missed, for node_chunk_get. The round
 * looks for them again when it next needs them. */
void node_chunks_prefetch(struct node *node, const struct node_task *round);
/* Ends and frees the holders in a list. */
void node_chunks_end(struct node *node, struct list *holders, enum chunks_outcome outcome);
void node_chunks_free(struct node_task *round);

/* --- node_chunk.c: outside a round */

/* Returns the bytes that a value may store in its root. */
uint32_t node_chunks_inline_max(const struct node *node);
/* Returns a reference to a chunk, or NULL if it is not in this peer's memory. */
struct blob *node_chunk_get(struct node *node, uint64_t hash_prefix, struct slice ns,
                            struct slice key, const uint8_t *name);
/* The chunks that a root lists, as a hash set that lasts for this step. */
struct chunk_names {
    const uint8_t **slots; /* NULL while the names are being counted */
    uint32_t count, mask;
};
struct chunk_names node_chunk_names(struct node *node, struct slice body);
bool node_chunk_is_listed(const struct chunk_names *names, const uint8_t *name);
/* Deletes those chunks named in suspects->kv.body that the root suspects->key does not list. */
void node_chunks_check(struct node *node, const struct op *suspects, uint64_t hash_prefix);
void node_chunks_close(struct node *node);

/* --- node_chunk_orphans.c */

/* Schedules a search for orphans in the partition of a key. */
void node_orphans_possible(struct node *node, uint64_t hash_prefix);
/* Returns whether a row is a chunk that has not been deleted. */
bool node_orphans_is_chunk(struct slice row_key, const struct crdt_object *object);
/* Does so if a row that was written, counted after a start, or scrubbed is a chunk. */
void node_orphans_seen(struct node *node, struct slice row_key, const struct crdt_object *object);
/* Searches consecutive rows that a GC round has read for orphans. `kept` carries the last root to
 * the next call; the caller owns it. */
void node_orphans_scan(struct node *node, const struct store_row *rows, uint32_t count,
                       struct blob **kept);

#endif
