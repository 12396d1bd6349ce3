/* node_restore.h: writes the rows of an archive to their owners (docs/internals/storage.md). */
#ifndef GOSSAMER_NODE_RESTORE_H
#define GOSSAMER_NODE_RESTORE_H

#include "collections/node_collections.h"

/* --- node_restore_row.c */

/* Starts or resumes the work on one restored or misplaced row. */
void node_restore_row(struct node *node, struct node_task *child);
/* Continues the task of one row after its quorum read or write. */
void node_restore_done(struct node *node, struct node_task *child,
                       const struct quorum_output *done);

/* --- node_restore.c */

/* Validates the rows of a restore, and starts a task for each of them. */
void node_restore_begin(struct node *node, struct node_task *task);
/* Ends the task of one row, which is durable or has failed, and starts the next ones. */
void node_restore_ended(struct node *node, struct node_task *child, enum status status);

#endif
