/* node_rollback.h: gives keys the values that they had at an earlier time, as new versions
 * (docs/internals/rollback.md). A rollback is a client of its own node: it consists of flows
 * (flow.h), whose ops take the same path as any other request. */
#ifndef GOSSAMER_NODE_ROLLBACK_H
#define GOSSAMER_NODE_ROLLBACK_H

#include "runtime/node_core.h"

/* --- node_rollback.c */

/* Handles an OP_ROLLBACK. */
void node_rollback_ask(struct node *node, const struct op *op, ticket asker);
/* Passes results to the flows, and their next ops to `start`. Returns false if there was nothing to
 * do. */
typedef void node_rollback_start(struct node *node, const struct op *op, ticket asker);
bool node_rollback_drive(struct node *node, node_rollback_start *start);
/* Cancels the job. The keys that are in flight are finished. */
void node_rollback_cancel(struct node *node);

/* --- node_rollback_job.c */

/* Describes the latest job for MESSAGE_JOBS. The result is empty if there was none. */
struct slice node_rollback_job_encode(struct node *node);
/* The inverse, except for the peer. `job` points into `bytes`. False: there is no job. */
bool node_rollback_job_decode(struct node *node, struct slice bytes, struct result_job *job);

#endif
