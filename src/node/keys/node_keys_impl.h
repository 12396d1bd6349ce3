/* node_keys_impl.h: what the files of keys offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_KEYS_IMPL_H
#define GOSSAMER_NODE_KEYS_IMPL_H

#include "node_keys.h"

/* node_expel.c */
void node_expel_learned(struct node *node, uint64_t id8);

/* node_invite.c */
/* A seat was read, or was to be taken. */
void node_invite_counted(struct node *node, struct node_task *task,
                         const struct node_outcome *outcome);
void node_invite_honoured(struct node *node, uint64_t peer, const struct seal_keyring *ring);

#endif
