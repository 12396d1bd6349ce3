/* node_strong.h: the door of strong: keys with one order of changes, on which their owners agree
 * (docs/internals/order.md). What a request is, and how it is answered, is known below. */
#ifndef GOSSAMER_NODE_STRONG_H
#define GOSSAMER_NODE_STRONG_H

#include "core/node_core.h"

/* --- node_strong.c */

/* Has a task wait until owners agree on its change, or on what there is. */
void node_strong_agree(struct node *node, struct node_task *task);
/* Goes on with a round after a pause. */
void node_strong_again(struct node *node, struct node_task *round);
/* What a round asked of the owners has been done, or cannot be. */
void node_strong_done(struct node *node, struct node_task *round, const struct quorum_output *done);
/* An operation on a page of a large value has ended, and so does its task. */
void node_strong_page(struct node *node, struct node_task *child,
                      const struct node_outcome *outcome);
/* Frees what is remembered of such keys. */
void node_strong_close(struct node *node);

/* --- node_strong_orphans.c */

/* A row is written, counted after a start, or scrubbed. If it is a chunk, a GC round will check
 * that its collection references it. */
void node_orphans_seen(struct node *node, struct slice row_key, const struct crdt_object *object);
/* Searches consecutive rows that a GC round has read for orphaned chunks. `kept` carries the last
 * collection's root to the next call; the caller owns it. */
void node_orphans_scan(struct node *node, const struct store_row *rows, uint32_t count,
                       struct blob **kept);

/* --- node_strong_lease.c */

/* A row is written here, or was read after a start: notes the leases in it. */
void node_leases_seen(struct node *node, struct slice row_key, const struct crdt_object *object);
/* Fills in how long ago this owner saw each lease of a task's table renewed. */
struct table;
void node_leases_elapsed(struct node *node, const struct node_task *task, struct table *table);
/* Sets the bits of partitions with tables that have leases. */
void node_leases_mark(struct node *node, uint8_t *partitions);
/* Ends those that were not renewed in time. */
void node_leases_tick(struct node *node);
/* Frees what is remembered of them. */
void node_leases_close(struct node *node);

/* --- node_txn.c */

/* A client wants changes of several keys made as one. */
void node_txn_begin(struct node *node, struct node_task *task);
/* A script over several keys asks something, or is over (txn.h). */
void node_script_begin(struct node *node, struct node_task *task);
/* Adds to the default timeout of a request the time for its `keys`, and for waiting behind the
 * transactions of other peers on a slow network. A timeout that the client has set stays. */
void node_txn_allow(struct node *node, struct node_task *task, uint32_t keys);
/* The time of such a client is up. */
void node_txn_expired(struct node *node, struct node_task *task);
/* An owner has answered what a transaction asked about a part. */
void node_txn_heard(struct node *node, uint64_t number, uint32_t part,
                    const struct node_outcome *outcome);
/* Frees what there is of them. */
void node_txns_close(struct node *node);

/* --- node_strong_writer.c */

/* Which owner should make a change; 0: the first one. */
uint64_t node_strong_writer(struct node *node, const struct node_task *task);
/* The owner that made a change lets us go on from that version. */
void node_strong_given(struct node *node, const struct node_task *task, uint64_t version,
                       uint64_t layout);

/* --- node_strong_vote.c */

/* Another owner asks for our promise. */
void node_strong_asked(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message_prepare *ask);
/* The row of such a key is here for a task: a round, a promise, a version that came. */
void node_strong_row(struct node *node, struct node_task *task, enum status status,
                     struct slice row);
/* The store has spoken of a write of a round or a promise. */
void node_strong_stored(struct node *node, struct node_task *task, enum status status);

#endif
