/* node_membership_impl.h: what only the files of membership share. */
#ifndef GOSSAMER_NODE_MEMBERSHIP_IMPL_H
#define GOSSAMER_NODE_MEMBERSHIP_IMPL_H

#include "node_membership.h"

/* node_invite.c */
/* A seat was read, or was to be taken. */
void node_invite_counted(struct node *node, struct node_task *task,
                         const struct node_outcome *outcome);
void node_invite_honoured(struct node *node, uint64_t peer, const struct seal_keyring *ring);
extern const struct broadcast_kind node_keys_broadcast;

/* node_overlay.c */
void node_overlay_message(struct node *node, uint64_t peer, const struct address *from,
                          const struct message *message);
struct slice node_overlay_nearest(struct node *node, uint64_t id8);
void node_overlay_ask(struct node *node, uint64_t id8, const struct address *address);

/* node_keys_ask.c */
/* Starts a keyring command for the subtrees of cells from bit `from` on. */
void node_keys_start(struct node *node, struct node_task *task, uint8_t from);

/* node_join.c */
void node_join_later(struct node *node);
void node_join_start(struct node *node);
void node_join_ask(struct node *node, uint64_t id8);
uint32_t node_silent_seeds(const struct node *node);

/* node_rejoin.c */
void node_join_remember(struct node *node, const struct address *address);
void node_join_remembered(struct node *node);
void node_join_keep(struct node *node, struct slice key, struct slice seeds);

/* node_twin.c: handle SWIM_OVERTOOK and SWIM_YIELD. */
void node_twin_overtaken(struct node *node, uint64_t boot_counter);
void node_twin_lost(struct node *node, const struct address *address);

/* node_census.c */
const struct result_cell *node_census_cells(struct node *node, const struct node_task *task,
                                            uint32_t *count);
bool node_census_ask(struct node *node, struct node_task *task, uint64_t to, unsigned span,
                     const struct message *question);
void node_census_tell(struct node *node, struct node_task *task, uint32_t missing);

#endif
