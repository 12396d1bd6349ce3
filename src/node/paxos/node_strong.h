/* node_strong.h: makes a single key linearizable with CASPaxos (Rystsov 2018), which needs neither
 * a log nor a leader (docs/internals/order.md). It works for any value type (value_type.h).
 *
 *   acceptor   Every owner of the key. It stores one version of the value, and a promise.
 *   proposer   The owner that applies changes to the key. Any owner may propose.
 *   ballot     An HLC timestamp that identifies one proposer's attempt.
 *   prepare    Phase 1: the proposer asks for promises, and learns the latest version.
 *   promise    An acceptor's durable commitment to reject lower ballots.
 *   accept     Phase 2: the acceptors store the next version.
 *   version    A ballot plus a counter. It is chosen when a quorum has accepted it.
 *   revision   The last version that changed the value. Clients see only revisions.
 *   round      The task that runs both phases, for all requests that wait for the key.
 *   name       The unique id of a change. The row remembers recent names, to detect retries.
 *
 * This module calls node/chunk for the chunks of large values, and node/txn to recover transactions
 * that have left a key locked. Neither of them calls it. In a `together` namespace, node/log
 * replaces the two phases. */
#ifndef GOSSAMER_NODE_STRONG_H
#define GOSSAMER_NODE_STRONG_H

#include "chunk/node_chunk.h"
#include "log/node_log.h"
#include "txn/node_txn.h"

/* --- node_strong_round.c */

/* Queues a read or a change for the next Paxos round on its key. */
void node_strong_propose(struct node *node, struct node_task *task);
/* Runs the prepare phase for a new transaction record that this peer will propose, so that the
 * commit takes a single round trip. If this fails, the commit prepares as usual. */
void node_strong_prepare_record(struct node *node, struct slice ns, struct slice key);
/* Continues a round after a pause. */
void node_strong_resume(struct node *node, struct node_task *round);

/* --- node_strong_proposer.c */

/* These continue a round after its local row has been read, or written. */
void node_proposer_loaded(struct node *node, struct node_task *round, enum status status,
                          struct slice row);
void node_proposer_stored(struct node *node, struct node_task *round, enum status status);
/* Continues a round whose quorum read or write has finished. */
void node_strong_quorum_done(struct node *node, struct node_task *round,
                             const struct quorum_output *done);

/* --- node_strong_together.c */

/* Continues a round or a direct request that has waited for a log. */
void node_strong_logged(struct node *node, struct node_task *task,
                        const struct node_outcome *outcome);

/* --- node_strong_all.c */

/* Finishes the writes with consistency=all of an accept phase, which all replicas have answered or
 * which has timed out. */
void node_strong_spread(struct node *node, const struct quorum_output *spread);

/* --- node_strong_acceptor.c */

/* Handles a PREPARE message. */
void node_strong_prepare(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_prepare *prepare);
/* The local row has been read for a prepare, an accept or a repair. */
void node_strong_loaded(struct node *node, struct node_task *task, enum status status,
                        struct slice row);
/* The local write of a promise has finished. */
void node_strong_stored(struct node *node, struct node_task *task, enum status status);

/* --- node_strong_repair.c */

/* The other replicas have answered whether they hold a copy that this peer lacks. */
void node_strong_copy_checked(struct node *node, struct node_task *task,
                              const struct quorum_output *done);

/* --- node_strong_handover.c */

/* Returns the peer that should propose a change, or 0 for the key's first owner. */
uint64_t node_strong_proposer(struct node *node, const struct node_task *task);
/* The proposer has handed its ballot over to this peer, which may continue from `version`. */
void node_strong_take_over(struct node *node, const struct node_task *task, uint64_t version,
                           uint64_t layout);

/* --- node_strong_lease.c */

#endif
