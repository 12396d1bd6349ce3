/* node_repair_impl.h: what the files of repair offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_REPAIR_IMPL_H
#define GOSSAMER_NODE_REPAIR_IMPL_H

#include "node_repair.h"

/* node_conflicts.c */
void node_conflicts_reset(struct node *node);

/* node_recount.c */
void node_recount(struct node *node, uint32_t partition);

/* node_sizes.c */
/* node_sizes_lack tells whether a partition is not counted yet, node_sizes_counted that it is. */
bool node_sizes_lack(const struct node *node, uint32_t partition);
void node_sizes_counted(struct node *node, uint32_t partition);
/* The live content of a row: its bytes (0: none), and its crdt_object_gone. */
struct node_row_size {
    size_t bytes;
    uint64_t gone;
};
/* node_sizes_row records a change of a row. node_sizes_expired counts the key if that change has
 * removed or replaced an expired value. */
void node_sizes_expired(struct node *node, struct slice row_key, struct node_row_size before,
                        struct node_row_size after);
void node_sizes_row(struct node *node, struct slice row_key, struct node_row_size before,
                    struct node_row_size after);
/* The row of `sys` that a good stop leaves, and what the next start makes of it. */
void node_sizes_persist(struct node *node, struct store_row *row);
void node_sizes_kept(struct node *node, struct slice body);

#endif
