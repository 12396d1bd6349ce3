/* node_collections.h: requests that run as a group of child tasks, one for each row: updates, reads
 * and deletions of sets and maps, listings with values, and deletions by prefix. */
#ifndef GOSSAMER_NODE_COLLECTIONS_H
#define GOSSAMER_NODE_COLLECTIONS_H

#include "scan/node_bulk.h"
#include "node_erase.h"
#include "node_group.h"

/* --- node_erase.c */

/* Describes the most recent deletion. False: there was none. */
bool node_erase_job(struct node *node, struct result_job *job);
/* Cancels the running deletion. */
void node_erase_cancel(struct node *node);
/* Pauses or resumes the running deletion. */
void node_erase_pause(struct node *node, bool is_paused);

/* --- node_erase_wait.c */

/* Starts a deletion by prefix. It replies once later writes are safe from the job, or with
 * op->awaits_job when the job has finished. CONFLICT: another job is running. */
void node_erase_begin(struct node *node, const struct op *op, ticket asker);

/* --- node_fields.c */

/* Returns the body of an update that removes every row that could hide the row `name`. */
struct slice node_field_removals(struct node *node, struct slice name);
/* Starts an operation on one row of a map, if it passes op.kv.field_check. */
void node_field_check(struct node *node, struct node_task *task);

/* --- node_group.c */

/* Runs a task as a group, or queues it until a group is free. */
void node_group_begin(struct node *node, struct node_task *parent);
/* Starts the oldest queued task if a group is free. The event loop calls this, to avoid recursion.
 */
bool node_group_next(struct node *node);
/* The timer of a group's parent is due. */
void node_group_expired(struct node *node, struct node_task *parent);
/* Called when a client's task is about to finish. True: it is a DELETE that found a collection, and
 * continues as a group that deletes the elements first. */
bool node_group_intercepts(struct node *node, struct node_task *task,
                           const struct node_outcome *outcome);
void node_group_heard(struct node *node, struct node_task *child,
                      const struct node_outcome *outcome);

#endif
