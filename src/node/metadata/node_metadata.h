/* node_metadata.h: what operators store about the cluster: the settings of namespaces, API tokens,
 * and expelled peers. All of it is in replicated lists (runtime/node_replicated.h). */
#ifndef GOSSAMER_NODE_METADATA_H
#define GOSSAMER_NODE_METADATA_H

#include "nslock/node_nslock.h"

/* --- node_expel.c */

/* OK; MISSING: nobody knows the peer; CONFLICT: it is this one; NOT_READY; FULL. */
enum status node_expel(struct node *node, const struct node_id *id);
/* Whoever is expelled has no place. It may have taken one through a peer that had not heard. */
void node_expel_watch(struct node *node);

/* --- node_settings_show.c */

/* Answers a read of namespace settings from this peer's copy. */
void node_space_query(struct node *node, const struct op *op, struct result *result);

/* --- node_settings_change.c */

/* Changes or resets settings. A change that affects the meaning or placement of keys is made only
 * if a listing finds the namespace empty. */
void node_space_change(struct node *node, struct node_task *task);
/* Stores settings, through node_space_change if that involves other peers. */
void node_space_put(struct node *node, struct node_task *task);

/* --- node_tokens.c */

/* Lists, makes or revokes tokens, as an operator asks. */
void node_tokens_begin(struct node *node, struct node_task *task);

/* --- node_backups.c */
/* Runs an OP_BACKUPS. */
void node_backups_begin(struct node *node, struct node_task *task);

#endif
