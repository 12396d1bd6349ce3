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

/* node_take.c */
bool node_take_runs(struct node *node, uint64_t peer);

/* node_rounds.c */
/* Begins rounds of anti-entropy whose time has come. */
void node_sync_tick(struct node *node);
/* node_rows_told sums up what we and a peer both hold, for a PING or ACK to it; 0 while that
 * changes. node_rows_heard takes what a peer says: equal sums put off the next round with it. */
uint64_t node_rows_told(struct node *node, uint64_t peer);
/* A round of anti-entropy ended. */
void node_sync_done(struct node *node, const struct sync_output *done);

#endif
