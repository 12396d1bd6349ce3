/* table_private.h: what the files of table offer each other. */
#ifndef GOSSAMER_TABLE_PRIVATE_H
#define GOSSAMER_TABLE_PRIVATE_H

#include "table.h"

/* table.c: an entry as values and replies hold it; TABLE_ENTRY_SIZE bytes beside name and value. */
#define TABLE_ENTRY_SIZE 34u
void table_entry_write(const struct table_entry *entry, struct writer *out);
struct table_entry table_entry_read(struct reader *in);

/* table_request.c: reading a request. */
struct table_condition table_condition_read(struct reader *in);
struct table_op table_op_read(struct reader *in);

#endif
