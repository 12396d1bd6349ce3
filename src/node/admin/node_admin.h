/* node_admin.h: views of this peer and of the cluster, and commands for operators. Nothing here is
 * on the path of a read or a write. */
#ifndef GOSSAMER_NODE_ADMIN_H
#define GOSSAMER_NODE_ADMIN_H

#include "bulk/node_bulk.h"
#include "node_cluster.h"
#include "node_jobs.h"
#include "node_members.h"

/* --- node_census.c */

/* Tells whether a question about the cluster concerns more than our own cell. */
bool node_census_is_wide(const struct node *node, const struct op *op);
/* Asks one peer of each cell about the cluster. */
void node_census_begin(struct node *node, struct node_task *task);
/* A question about our cell and those behind us, or the answer to one. */
void node_census_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_census *census);
/* Replies with what the cells have reported so far, and ends the task. */
void node_census_end(struct node *node, struct node_task *task);

/* --- node_events.c */

/* Records an event, and sends it to the clients that watch events. */
void node_events_add(struct node *node, const struct result_event *event);

/* --- node_jobs.c */

/* Notes since when each job runs; called each second. */
void node_jobs_watch(struct node *node);
/* Asks all peers what they are busy with, or tells them to pause. */
void node_jobs_begin(struct node *node, struct node_task *task);
/* A question about our part, or the answer of another. */
void node_jobs_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message *message);
/* Replies with the jobs that the peers have reported so far, and ends the task. */
void node_jobs_finish(struct node *node, struct node_task *task);

/* --- node_keys_ask.c */

/* A client's request, or that of another cell. Installing is safe whoever is missing. */
void node_keys_begin(struct node *node, struct node_task *task);
/* Tells those who asked which ring is on our disk. */
void node_keys_answer(struct node *node);
/* A peer asks which ring is on our disk, or tells which is on its own. */
void node_keys_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message_keys *keys);
/* Continues a keyring command after a peer has answered, or after its timer (`is_over`). */
void node_keys_look(struct node *node, struct node_task *task, bool is_over);

/* --- node_members.c */

/* A client hears no more of members, or of what happens. */
void node_watchers_cancel(struct node_watchers *watchers, ticket asker);
/* Something about a member changed: everybody who watches gets it as it is now. */
void node_watchers_member(struct node *node, uint64_t id8);
/* What there is now, and if the asker watches, more as it comes. */
void node_watchers_query(struct node *node, const struct op *op, ticket asker,
                         struct result *result);

/* --- node_mesh.c */

/* Tells whether a question is about what only all peers together know. */
bool node_mesh_asks_all(const struct node *node, const struct op *op);
/* Asks all others. */
void node_mesh_begin(struct node *node, struct node_task *task);
/* Such a question, or the answer to ours. */
void node_mesh_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message_mesh *mesh);
/* Replies with what the peers have reported so far, and ends the task. */
void node_mesh_finish(struct node *node, struct node_task *task);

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

/* --- node_settings.c */

/* Questions that need no other peer. `result` is already under way to the client. */
void node_space_query(struct node *node, const struct op *op, struct result *result);
/* Tells whether a request has to see first that the namespace is empty. */
bool node_space_asks_all(const struct node *node, const struct op *op);
/* Back to the defaults, or to other replicas. Keys that were written under other settings must not
 * change their meaning, nor their place, so the namespace has to be empty, and that is a listing.
 */
void node_space_change(struct node *node, struct node_task *task);
/* Continues a change of settings with the listing that it started. */
void node_space_listed(struct node *node, struct node_task *task, const struct quorum_output *done);

/* --- node_view.c */

/* Answers OP_HOT, OP_CONFLICTS and OP_GOSSIP. */
void node_view_work(struct node *node, const struct op *op, struct result *result);

/* --- node_weight.c */

/* A client asks for a weight of the peer that `key` names. */
void node_weight_begin(struct node *node, struct node_task *task);
/* An operator at another peer wants us to have another weight, or hears that we do. */
void node_weight_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message *message);

#endif
