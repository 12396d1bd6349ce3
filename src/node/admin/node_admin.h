/* node_admin.h: views of this peer and of the cluster, and commands for operators. Nothing here is
 * on the path of a read or a write. */
#ifndef GOSSAMER_NODE_ADMIN_H
#define GOSSAMER_NODE_ADMIN_H

#include "scan/node_bulk.h"
#include "node_cluster.h"
#include "node_members.h"

/* --- node_jobs.c */

/* Queries all peers for their jobs, or pauses, resumes or cancels jobs. */
void node_jobs_begin(struct node *node, struct node_task *task);
/* Handles another peer's query for jobs, or the reply to ours. */
void node_jobs_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message *message);

/* --- node_members.c */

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

/* --- node_view.c */

/* Answers OP_HOT, OP_CONFLICTS and OP_GOSSIP. */
void node_view_work(struct node *node, const struct op *op, struct result *result);

/* --- node_weight.c */

/* Changes the weight of a peer, which may be another one. */
void node_weight_begin(struct node *node, struct node_task *task);
/* Handles another peer's request to change our weight, or the reply to ours. */
void node_weight_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message *message);

/* --- node_cluster.c */

/* Adds the state of this cell to a result. */
void node_query_cluster(struct node *node, struct result *result);

/* --- node_copies.c */

/* Adds how many keys of this cell have all their copies, as the others told last, and asks them
 * again. */
void node_copies_show(struct node *node, struct result_copies *shown);

#endif
