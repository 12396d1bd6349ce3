/* node_txn.h: changes several strong keys atomically, by two-phase commit
 * (docs/internals/transactions.md). It works for any value type (value_type.h).
 *
 *   coordinator    The peer that runs a transaction: it locks every key, commits, and then applies
 *                  the changes, which unlocks the keys. This module is the coordinator.
 *   participant    A key of the transaction. Its lock is part of its replicated state.
 *   record         A separate key that stores the decision to commit or abort. The first decision
 *                  written to it is final.
 *   name           The unique id of a transaction, which its locks carry. It locates the record.
 *   recovery       Another peer finishes a transaction whose coordinator has failed.
 *
 * The coordinator sends each message (txn.h) as an ordinary update of one key, and so never calls
 * node/paxos. There, node_strong_participant.c handles the message inside a Paxos round, and the
 * proposer calls this module when a lock seems abandoned. */
#ifndef GOSSAMER_NODE_TXN_H
#define GOSSAMER_NODE_TXN_H

#include "runtime/node_core.h"
#include "txn.h"

#define TXN_RECORD_NAME 32u /* hexadecimal digits in the key of a record */

/* --- node_txn_coordinator.c */

/* Starts the transaction that a client has requested, or pauses it until the time is known. */
void node_txn_begin(struct node *node, struct node_task *task);
/* Handles the timeout of a task that belongs to a transaction. */
void node_txn_expired(struct node *node, struct node_task *task);
/* Returns the answers of a key whose conditions were false, in a transaction that holds its locks
 * (op.kv.txn.holds_locks). For any other key or transaction, the slice is empty. */
struct slice node_txn_vote(const struct node *node, uint64_t number, struct slice ns,
                           struct slice key);
/* Unlocks the keys of such a transaction, unless a request has resumed it. */
void node_txn_release(struct node *node, uint64_t number);

/* --- node_txn_state.c */

/* Adds to the default timeout of a request the time for its `keys`, for a large body, and for
 * waiting behind the transactions of other peers on a slow network. A timeout that the client has
 * set stays. */
void node_txn_add_time(struct node *node, struct node_task *task, uint32_t keys);
/* Returns the time that the network adds while every peer commits one transaction on a key. */
uint64_t node_txn_slack(struct node *node);
/* The time of a client has run out. Returns true if it gets more: it uses the Redis protocol, which
 * has no timeouts, and either this peer has just stalled or the outcome `is_pending`. */
bool node_txn_extend(struct node *node, struct node_task *task, bool is_pending);

/* --- node_txn_listing.c */

/* Repeats a listing after it has checked the transactions in `names`, an array of struct dot. */
void node_txn_await(struct node *node, struct node_task *listing, struct slice names);

/* --- node_txn_recovery.c */

/* Returns whether a transaction should be recovered after its lock has blocked a request for
 * `waited_us`. */
bool node_txn_is_stuck(struct node *node, const struct dot *name, uint64_t waited_us);
/* Returns whether the transaction that has locked a row may still be running for its client. */
bool node_txn_is_live(struct node *node, struct slice row_key, const struct crdt_object *locked);
/* Reports that a lock has blocked a large deletion. Its holder soon counts as stuck. */
void node_txn_wound(struct node *node, const struct dot *holder, uint64_t waited_us);
/* Applies a transaction if it has committed. Otherwise aborts it, and unlocks the given key. */
void node_txn_recover(struct node *node, const struct dot *name, struct slice ns, struct slice key);
/* Recovers the transaction whose record is stored under the given key. */
void node_txn_recover_record(struct node *node, struct slice ns, struct slice key);
/* Ends this peer's recovery of that transaction, because another peer has completed it. */
void node_txn_record_deleted(struct node *node, struct slice key);

/* --- node_txn_record.c */

/* Returns whether the peer with this clock actor chose the name of a transaction. */
bool node_txn_is_from(const struct dot *name, uint64_t actor);

#endif
