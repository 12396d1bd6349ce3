/* node_repair_impl.h: what the files of repair offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_REPAIR_IMPL_H
#define GOSSAMER_NODE_REPAIR_IMPL_H

#include "node_repair.h"

/* node_conflicts.c */
void node_conflicts_reset(struct node *node);

/* node_quarantine.c */
/* A count has found that a row is damaged now. If it cannot be repaired by itself, it is deleted,
 * and the peer recovers as after the loss of a block. */
void node_quarantine_found(struct node *node, struct slice row_key);
/* Returns whether the sizes include a damaged row with this key. Afterwards they count as
 * corrected. */
bool node_quarantine_take_size(struct node *node, struct slice row_key);

/* node_recount.c */
void node_recount(struct node *node, uint32_t partition);
/* Returns whether any partition is being counted, or waits for that. */
bool node_recount_has_work(const struct node *node);
/* Applies a change from the journal to the digests and counts. */
void node_recount_replay(struct node *node, const struct node_write *change, struct slice row_key);

/* node_sizes.c */
/* A row: whether it exists, the bytes of its live content, and its crdt_object_gone. */
struct node_row_size {
    bool exists;
    size_t bytes;
    uint64_t gone;
    bool is_volatile; /* node_value_is_volatile */
};
/* node_sizes_row records a change of a row. node_sizes_expired counts the key if that change has
 * removed or replaced an expired value. */
void node_sizes_expired(struct node *node, struct slice row_key, struct node_row_size before,
                        struct node_row_size after);
void node_sizes_row(struct node *node, struct slice row_key, struct node_row_size before,
                    struct node_row_size after);
/* Encode the counts for a checkpoint, and restore them. False: they are malformed. */
struct slice node_sizes_save(struct node *node);
bool node_sizes_load(struct node *node, struct slice saved);

/* node_sums.c */
/* Writes no more checkpoints until all rows are counted, because a damaged row has an unknown size.
 */
void node_sums_void(struct node *node);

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
