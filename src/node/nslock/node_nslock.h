/* node_nslock.h: a leased lock on whole strong namespaces (docs/internals/namespace-lock.md). It
 * makes deletions of any size atomic, and listings linearizable. It also keeps any namespace empty
 * while its settings change.
 *
 *   holder   The peer whose client has requested the lock (node_nslock_holder.c).
 *   lease    What each peer remembers of a lock, in memory only (node_nslock_lease.c).
 *   member   A peer on whose lease the holder relies. The members are a quorum of every partition.
 *   poll     A numbered request of the holder to all peers. It also renews their leases.
 *   clean    During a flush, a key whose old value is deleted. A member requests keys in an
 * NSLOCKED with poll 0. The holder announces their digests in the same way, with `is_drained`.
 *
 * No result depends on a clock: after its work, the holder polls all members once more, and fails
 * or starts again if one of them has lost its lease. */
#ifndef GOSSAMER_NODE_NSLOCK_H
#define GOSSAMER_NODE_NSLOCK_H

#include "collections/node_collections.h"

/* --- node_nslock_lease.c */

/* Returns whether a request is a program that must be declined, because a lazy flush admits only
 * requests that name their keys. */
bool node_nslock_declines(const struct node *node, const struct op *op);
/* Returns whether a lock would delay a client's scan of a namespace. */
bool node_nslock_blocks_scan(struct node *node, struct slice ns);
/* Delays a client's request that a lock blocks, or refuses one whose own lock is lost. False: the
 * request may start. */
bool node_nslock_intercepts(struct node *node, const struct op *op, ticket asker);
/* Returns whether a message must be refused because its sender is no member of an exclusive lock.
 */
bool node_nslock_fences(const struct node *node, uint64_t peer, const struct message *message);
/* Returns whether this peer has the lease with this number, and it is not about to expire. */
bool node_nslock_has_lease(const struct node *node, uint64_t number);
/* Handles NSLOCK and NSLOCKED. */
void node_nslock_message(struct node *node, uint64_t peer, const struct message *message);

/* --- node_names.c */

/* Returns whether a sequencer may answer a listing from its key index. */
bool node_names_serves(const struct node *node, const struct op *op);
void node_names_begin(struct node *node, struct node_task *task);

/* --- node_nslock_holder.c */

/* Returns the value of op.kv.time for the deletions under the lock `id`. */
uint64_t node_nslock_time(struct node *node, uint64_t id);
/* Returns whether this peer still holds the lock `id`. */
bool node_nslock_is_held(struct node *node, uint64_t id);
/* Sends new settings to the other members of a held lock. False: there are none. The frame's
 * `request` has the number of the member's lease. */
bool node_nslock_propose(struct node *node, uint64_t id, const struct message *message);
/* Makes the members of a held lock sync this peer's settings of the namespace. OK: a quorum has.
 * INCOMPLETE: call again later. NO_SPACE: too many full disks. UNREACHABLE: the lock is lost. */
enum status node_nslock_save(struct node *node, uint64_t id);
/* Returns whether a request can lock its namespaces: see OP_NSLOCK. Only a change of settings can
 * lock an eventual one. */
enum status node_nslock_check(const struct node *node, const struct op *op);
/* Handles an OP_NSLOCK, an OP_LIST that asks for a snapshot, or an OP_ERASE under a lock. For a
 * change of a namespace's settings, it takes the lock and then starts the request with it. */
void node_nslock_ask(struct node *node, const struct op *op, ticket asker);

#endif
