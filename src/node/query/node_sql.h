/* node_sql.h: SQL queries across the cluster, and secondary indexes (docs/internals/sql.md). The
 * module `sql` evaluates statements. This folder makes sure that each key counts exactly once. */
#ifndef GOSSAMER_NODE_SQL_H
#define GOSSAMER_NODE_SQL_H

#include "runtime/node_core.h"

/* --- node_sql.c */

/* Handles EVENT_WORKED. */
void node_sql_worked(struct node *node, const struct work *work);
/* Handles SQL_MAP, SQL_MAPPED and INDEXES. */
void node_sql_message(struct node *node, uint64_t peer, const struct frame *frame,
                      const struct message *message);
/* Returns the state, which is allocated on first use. */
struct node_sql *node_sql(struct node *node);

/* --- node_sql_run.c */

/* Handles OP_SQL. */
void node_sql_ask(struct node *node, const struct op *op, ticket asker);
void node_sql_cancel(struct node *node, ticket asker);
/* The client has received all rows so far. */
void node_sql_taken(struct node *node, ticket asker);

/* --- node_index.c */

#define NODE_SYS_INDEXES "indexes"

/* Handles OP_INDEXES. */
void node_index_begin(struct node *node, struct node_task *task);
/* Reads the row NODE_SYS_INDEXES. */
void node_index_load(struct node *node, struct slice key, struct slice body);

/* --- node_index_rows.c */

/* Returns the index rows that must be committed with a new version of a row. The array has space
 * for `reserved` other rows before them. NULL: there are none. */
struct store_row *node_index_rows(struct node *node, struct slice row_key, struct slice object,
                                  uint32_t reserved, uint32_t *count);
/* A write of the background passes has finished. */
void node_index_stored(struct node *node, enum status status);

#endif
