/* node_sql.h: SQL queries across the cluster, and secondary indexes (docs/internals/sql.md). The
 * module `sql` evaluates statements. This folder makes sure that each key counts exactly once. */
#ifndef GOSSAMER_NODE_SQL_H
#define GOSSAMER_NODE_SQL_H

#include "core/node_core.h"

/* --- node_sql.c */

/* Continues all queries and indexes. Everything else only records what has happened. */
void node_sql_tick(struct node *node);
/* Handles EVENT_WORKED. */
void node_sql_worked(struct node *node, const struct work *work);
/* Handles SQL_MAP, SQL_MAPPED and INDEXES. */
void node_sql_message(struct node *node, uint64_t peer, const struct frame *frame,
                      const struct message *message);
/* The link to a peer was lost, or established. */
void node_sql_lost(struct node *node, uint64_t id8, link_id unsent);
/* A write or removal of a row has finished, with any status. */
void node_sql_stored(struct node *node, struct slice row_key, uint32_t partition, bool is_dropped);
/* The store was opened again, and may hold other rows than before. */
void node_sql_reopened(struct node *node);
/* Frees everything. The driver has stopped all work. */
void node_sql_close(struct node *node);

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
