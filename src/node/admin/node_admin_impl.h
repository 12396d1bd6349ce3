/* node_admin_impl.h: functions that only the files of admin share. */
#ifndef GOSSAMER_NODE_ADMIN_IMPL_H
#define GOSSAMER_NODE_ADMIN_IMPL_H

#include "node_admin.h"

/* node_canvas.c */
/* node_picture_ask fills in what is asked of the past, node_picture_show shows what all said. */
void node_picture_ask(struct node *node, const struct op *op, struct message_mesh *ask);
void node_picture_show(struct node *node, const struct node_task *task, struct result *result);

/* node_cluster.c */
/* How far apart copies were when they were last compared, over the live peers: partitions that
 * differed, and seconds since the comparison that is longest ago. */
void node_view_convergence(const struct node *node, uint32_t *differing, uint32_t *age_s);
void node_query_member(struct node *node, const struct swim_view *view,
                       struct result_member *member);

/* node_copies.c */
/* node_copies_follow brings up to date how many copies are there; node_copies_message: a peer asks
 * what we speak for, or tells what it does. */
void node_copies_follow(struct node *node);
void node_copies_message(struct node *node, uint64_t peer, const struct message_mesh *mesh);

/* node_events.c */
void node_events_show(struct node *node, struct result *result);

/* node_listeners.c */
/* node_listeners_ask spells the question of a client. node_listeners_tell says what this peer knows
 * of one, node_listeners_show what all do. */
struct slice node_listeners_ask(struct node *node, const struct op *op);
struct slice node_listeners_tell(struct node *node, struct slice question);
void node_listeners_show(struct node *node, const struct node_task *task, struct result *result);
/* node_listeners_op decodes a question. False: it is malformed. */
bool node_listeners_op(struct slice question, struct op *op);
/* node_listeners_total merges all reports into one, for a peer of another cell. */
struct slice node_listeners_total(struct node *node, const struct node_task *task);

/* node_mesh.c */
#define MESH_FACTS_MAX 262144u /* bytes of a report */

/* node_picture.c */
/* Bytes of each row in a picture of the mesh, of a key at least so many (node_picture.c). */
#define PICTURE_MEMBER 21u
#define PICTURE_FLOW 24u
#define PICTURE_KEY 11u
#define PICTURE_SAMPLE 28u
#define PICTURE_NOTE 34u
#define PICTURE_USAGE 28u

/* node_picture_tell says what this peer sees and does. */
struct slice node_picture_tell(struct node *node, const struct message_mesh *ask);

/* node_spaces.c */
/* node_spaces_tell says what this peer holds, node_spaces_show what all do. */
struct slice node_spaces_tell(struct node *node);
void node_spaces_show(struct node *node, const struct node_task *task, struct result *result);
/* node_spaces_total merges all reports into one, for a peer of another cell. */
struct slice node_spaces_total(struct node *node, const struct node_task *task);
/* node_spaces_once gives for what all copies that are there sum up to what one copy of each does.
 */
uint64_t node_spaces_once(const struct node *node, uint64_t sum, uint32_t replicas);
/* node_spaces_replicas returns how many replicas the keys of a namespace have. */
uint32_t node_spaces_replicas(struct node *node, struct slice ns);

/* node_view.c */
uint64_t node_own_incarnation(const struct node *node);

#endif
