/* node_admin.h: views of this peer and of the cluster, and commands for operators. Nothing here is
 * on the path of a read or a write. */
#ifndef GOSSAMER_NODE_ADMIN_H
#define GOSSAMER_NODE_ADMIN_H

#include "bulk/node_bulk.h"
#include "node_cluster.h"
#include "node_members.h"

/* --- node_census.c */

/* Returns whether a status query concerns other cells. */
bool node_census_is_wide(const struct node *node, const struct op *op);
/* Queries one peer of each cell for its status. */
void node_census_begin(struct node *node, struct node_task *task);
/* Handles a status query for a subtree of cells, or the reply to one. */
void node_census_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_census *census);

/* --- node_events.c */

/* Records an event, and sends it to the clients that watch events. */
void node_events_add(struct node *node, const struct result_event *event);

/* --- node_jobs.c */

/* Queries all peers for their jobs, or pauses, resumes or cancels jobs. */
void node_jobs_begin(struct node *node, struct node_task *task);
/* Handles another peer's query for jobs, or the reply to ours. */
void node_jobs_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message *message);

/* --- node_keys_ask.c */

/* Starts a keyring command. */
void node_keys_begin(struct node *node, struct node_task *task);
/* Reports the saved keyring to the peers that are waiting for it. */
void node_keys_answer(struct node *node);
/* Handles a peer's query for our saved keyring, or its report of its own. */
void node_keys_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message_keys *keys);

/* --- node_members.c */

/* Stops a client's stream of members or events. */
void node_watchers_cancel(struct node_watchers *watchers, ticket asker);
/* Sends the new state of a member to all clients that watch members. */
void node_watchers_member(struct node *node, uint64_t id8);
/* Adds the current members or events, and registers the client if it asks for a stream. */
void node_watchers_query(struct node *node, const struct op *op, ticket asker,
                         struct result *result);

/* --- node_mesh.c */

/* Returns whether a query needs a report from every peer. */
bool node_mesh_asks_all(const struct node *node, const struct op *op);
/* Sends such a query to all other peers. */
void node_mesh_begin(struct node *node, struct node_task *task);
/* The same for a query about namespaces. Their sizes are requested after barriers. */
void node_spaces_begin(struct node *node, struct node_task *task);
/* Handles such a query, or the reply to ours. */
void node_mesh_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message_mesh *mesh);

/* --- node_query.c */

/* Describes this peer. */
void node_query_self(struct node *node, const struct op *op, struct result *result);
/* Describes the cluster, and updates the gauges. */
void node_query_status(struct node *node, const struct op *op, struct result *result);
/* Describes this peer and the cluster. The status is an error unless both can serve requests. */
void node_query_ready(struct node *node, const struct op *op, struct result *result);

/* --- node_ring.c */

/* Describes each peer's share of the partitions. */
void node_ring(struct node *node, const struct op *op, struct result *result);

/* --- node_settings_show.c, node_settings_change.c */

/* Answers a read of namespace settings from this peer's copy. */
void node_space_query(struct node *node, const struct op *op, struct result *result);
/* Stores settings, through node_space_change if that involves other peers. */
void node_space_put(struct node *node, struct node_task *task);
/* Changes or resets settings. A change that affects the meaning or placement of keys is made only
 * if a listing finds the namespace empty. */
void node_space_change(struct node *node, struct node_task *task);

/* --- node_view.c */

/* Answers OP_HOT, OP_CONFLICTS and OP_GOSSIP. */
void node_view_work(struct node *node, const struct op *op, struct result *result);

/* --- node_weight.c */

/* Changes the weight of a peer, which may be another one. */
void node_weight_begin(struct node *node, struct node_task *task);
/* Handles another peer's request to change our weight, or the reply to ours. */
void node_weight_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message *message);

#endif
