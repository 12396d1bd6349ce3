/* node_hint_impl.h: what the files of hint offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_HINT_IMPL_H
#define GOSSAMER_NODE_HINT_IMPL_H

#include "node_hint.h"

/* node_hint.c */
void node_hint_add(struct node *node, const struct hint_row *row);
void node_hint_lose(struct node *node, struct hint *hint, bool is_lost);

/* node_hint_give.c */
void node_hint_give(struct node *node, struct hint_owner *owner);

/* node_hint_keep.c */
void node_hint_gone(struct node *node, uint64_t owner, struct slice row_key);
bool node_hint_may_have_row(const struct node *node, const struct hint *hint);
void node_hint_save(struct node *node);
void node_hint_load(struct node *node);

/* node_lag.c */
uint64_t node_lag_since(const struct node *node, uint64_t made_ms);

#endif
