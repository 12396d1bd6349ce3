/* node_program.h: the two sources of keys (value_type.h) on which a program runs
 * (docs/internals/scripts.md).
 *
 *   at the sequencer    In a `together` namespace, a program runs on open keys, and its changes
 *                       join one entry of the log (node_strong_direct.c).
 *   at the entry peer   In any strong namespace, it runs on working copies, which one transaction
 *                       validates and commits (node_program.c).
 *   working copy        A program's private copy of a key, with the steps that have changed it. */
#ifndef GOSSAMER_NODE_PROGRAM_H
#define GOSSAMER_NODE_PROGRAM_H

#include "runtime/node_core.h"

/* Starts a request as if a client had sent it. */
typedef void node_program_start(struct node *node, const struct op *op, ticket id);

/* Handles an OP_PROGRAM. */
void node_program_ask(struct node *node, const struct op *op, ticket asker);
/* Runs at the end of each step. It takes the results of the programs' own requests, and continues
 * those programs. Returns false if there was nothing to do. */
bool node_program_drive(struct node *node, node_program_start *start);

/* --- node_batch.c */

/* Adds a client's request to a batch, or returns false if it must be started by itself. */
bool node_batch_takes(struct node *node, const struct op *op, ticket asker);
/* Like node_program_drive, for batches. */
bool node_batch_drive(struct node *node, node_program_start *start);

/* --- node_strong_direct.c */

/* Runs a direct request (node_op_is_direct) at the sequencer. */
void node_direct_begin(struct node *node, struct node_task *task);
/* Continues it after it has waited for the log. */
node_task_done node_direct_logged;

#endif
