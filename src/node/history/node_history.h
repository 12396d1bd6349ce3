/* node_history.h: history as clients see it (docs/internals/history.md): the policies that turn it
 * on, reads at a past time, lists of versions, and their removal. runtime/node_history.h defines
 * the terms.
 *
 * All of it is built from scans, which raise the floor of the replicas that answer. A head is
 * final at a time if no version up to that time can still be added to it. */
#ifndef GOSSAMER_NODE_PAST_H
#define GOSSAMER_NODE_PAST_H

#include "scan/node_bulk.h"

/* --- node_policies.c */

/* Changes the policy of a namespace; a `keep_ms` of 0 turns it off. OK; FULL; UNSUPPORTED: the
 * cluster has cells. */
enum status node_policy_set(struct node *node, struct slice name, uint64_t keep_ms,
                            uint64_t bytes_max);
/* Enables or disables Object Lock in an existing policy. Call node_policy_set next, which publishes
 * that together with the new settings. */
void node_policy_lock(struct node *node, struct slice name, bool is_locked);
/* Discards the history of a namespace, and starts it again if it is on. */
void node_policy_restart(struct node *node, struct slice name);
/* Keeps the horizon where it is, for a rollback that is running. Call it every second. */
void node_policy_hold(struct node *node, struct slice name);
/* Makes the running backups fail. */
void node_snapshots_end(struct node *node);
/* Takes the next step to complete a policy. Returns true if it is off, or if its quorums have
 * stored that it is complete. */
bool node_policy_confirm(struct node *node, struct slice name);
/* Starts or continues an OP_SNAPSHOT. */
void node_snapshot_begin(struct node *node, struct node_task *task);

/* --- node_past.c */

/* Returns whether a request reads the past, lists versions, or removes them. */
bool node_past_handles(const struct op *op);
/* Records that a client has read its namespace at op->at, so that later writes are dated after it.
 */
void node_past_note_read(struct node *node, const struct op *op);
/* Starts such a request, or its next attempt. */
void node_past_begin(struct node *node, struct node_task *task);

#endif
