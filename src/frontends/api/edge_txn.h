/* edge_txn.h: tables over HTTP (docs/reference/tables.md): what the files of it share. */
#ifndef GOSSAMER_EDGE_TXN_H
#define GOSSAMER_EDGE_TXN_H

#include "edge_api_impl.h"
#include "table.h"

#define EDGE_TXN_ROOM (3 * TABLE_OPS_MAX * 64u + 64u)

/* edge_txn_number reads a number that may be text: JSON's are too small for revisions. */
bool edge_txn_number(const json_t *value, uint64_t *number);

/* edge_txn_data reads the field "data", or decodes "data_b64" into `bytes`. False: call->fault. */
bool edge_txn_data(struct edge_call *call, const json_t *part, struct buffer *bytes,
                   struct slice *data);
/* edge_txn_compile writes the request that a document describes for the table with the key `table`.
 * False: call->fault. */
bool edge_txn_compile(struct edge_call *call, struct slice table, const json_t *document,
                      struct writer *out);

/* --- replies (edge_txn.c) */
/* edge_txn_result says what came of the next act. edge_txn_refuse: why nothing was done. */
json_t *edge_txn_result(struct table_reply *reply);
void edge_txn_refuse(struct edge_answer *answer, enum table_outcome end,
                     const struct result *result);
/* edge_txn_mismatch says that the key holds no table. */
void edge_txn_mismatch(struct edge_answer *answer, const struct result *result);
/* edge_table_entries lists the entries whose names begin with `prefix`, edge_table_events what
 * happened to them after the revision `since`. */
json_t *edge_table_entries(const struct table *table, struct slice prefix);
json_t *edge_table_events(const struct table *table, struct slice prefix, uint64_t since);

#endif
