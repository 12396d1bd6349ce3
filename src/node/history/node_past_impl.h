/* node_past_impl.h: what the files of node/history share. */
#ifndef GOSSAMER_NODE_PAST_IMPL_H
#define GOSSAMER_NODE_PAST_IMPL_H

#include "node_history.h"

#define PAST_OPEN_MAX 32u /* children of one request */

/* --- node_past.c */

/* Returns a request for a child: of the task's key and time, with its consistency and trace. */
struct op node_past_op(const struct node_task *task, enum op_kind kind);
/* Starts a child of `task`. If it cannot, the task's status says so. */
void node_past_child(struct node *node, struct node_task *task, const struct op *op,
                     node_task_done *done, uint32_t part);
/* Counts a child that has finished, records its error, and returns its parent, or NULL if that has
 * ended. The caller ends the child. */
struct node_task *node_past_parent(struct node *node, const struct node_task *child,
                                   const struct node_outcome *outcome);
/* Finishes a task with the error of a child, if there is one and no child is in flight. */
bool node_past_fails(struct node *node, struct node_task *task);
/* Has `step` start children for past->rows from past->at on, until `limit` are in flight or it
 * returns false. Returns whether all have succeeded. After an error, it finishes the task. */
bool node_past_run(struct node *node, struct node_task *task, uint32_t limit,
                   bool (*step)(struct node *node, struct node_task *task));
/* Sets the name after which the next scan of a key continues. */
void node_past_continue(struct past *past, const struct result_scan *page);

/* --- node_past_key.c, node_past_page.c, node_purge.c */

void node_past_key_begin(struct node *node, struct node_task *task);
void node_past_page_begin(struct node *node, struct node_task *task);
void node_purge_begin(struct node *node, struct node_task *task);

/* --- node_past_chunks.c */

/* Finishes an OP_GET with the version that it has found. */
void node_past_finish(struct node *node, struct node_task *task, struct slice object);

/* --- node_versions.c */

/* Adds a version to the result of an OP_VERSIONS. False: the page is full. */
bool node_versions_add(struct node *node, struct node_task *task, const struct version *version);
/* Takes the writers of the latest additions from the retained row of an earlier version. */
void node_versions_note_writer(struct node_task *task, const struct crdt_object *row);
/* Replies, and ends the task. `next` is the first version of the next page, or NULL. */
void node_versions_reply(struct node *node, struct node_task *task, const struct dot *next);

#endif
