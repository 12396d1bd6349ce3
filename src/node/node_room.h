/* node_room.h: what the files of the room itself offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_ROOM_H
#define GOSSAMER_NODE_ROOM_H

#include "keys/node_keys.h"

/* node_ask.c */
void node_ask(struct node *node, const struct op *op, ticket asker);

/* node_boot.c */
void node_opened(struct node *node, const struct event *event);
void node_founding_adopt(struct node *node, const struct founding_record *record);

/* node_commit.c */
void node_stored(struct node *node, const struct event *event);

/* node_compare.c */
void node_table_received(struct node *node, const struct swim_from *sender,
                         const struct message *message);

/* node_datagram.c */
void node_datagram(struct node *node, const struct event *event);

/* node_dispatch.c */
extern const struct task_handlers node_task_handlers[];

/* node_gossip.c, node_overlay.c, node_quorum_output.c: the outputs of modules */
void node_swim_emit(void *context, const struct swim_output *output);
void node_kad_emit(void *context, const struct kad_output *output);
void node_quorum_emit(void *context, const struct quorum_output *output);

/* node_join.c */
void node_join_later(struct node *node);
void node_join_start(struct node *node);
void node_join_seeds(struct node *node, const struct event *event);
void node_join_failed(struct node *node, enum status reason);
void node_join_linked(struct node *node, struct node_link *link);
void node_join_check(struct node *node, struct node_link *link);
void node_join_booted(struct node *node);
void node_join_ask(struct node *node, uint64_t id8);
void node_join_message(struct node *node, struct node_link *link, const struct message *message);

/* node_message.c */
bool node_record_received(struct node *node, const struct swim_from *from, struct slice bytes,
                          uint64_t *id8);
void node_peer_message(struct node *node, const struct swim_from *sender,
                       const struct message *message);
void node_message(struct node *node, struct node_link *link, const struct frame *frame,
                  const struct message *message);

/* node_overlay.c */
void node_overlay_message(struct node *node, uint64_t peer, const struct address *from,
                          const struct message *message);
void node_overlay_send(struct node *node, const struct kad_output *send);
struct slice node_overlay_nearest(struct node *node, uint64_t id8);
void node_overlay_begin(struct node *node, struct node_task *task);
void node_overlay_step(struct node *node, const struct kad_output *step);
void node_overlay_done(struct node *node, const struct kad_output *done);
void node_overlay_ask(struct node *node, uint64_t id8, const struct address *address);
void node_overlay_meet(struct node *node, const struct contact *contact);
/* node_overlay_is_watched tells whether swim holds a contact for alive. */
bool node_overlay_is_watched(void *context, const struct node_id *id);

/* node_pipeline.c */
/* Runs a local batch (txn.h). */
void node_pipeline_begin(struct node *node, struct node_task *task);

/* node_rejoin.c */
enum status node_rejoin(struct node *node);
void node_join_remembered(struct node *node);
void node_join_keep(struct node *node, struct slice key, struct slice seeds);
enum status node_join_through(struct node *node, struct slice seeds);

/* node_join.c */
uint32_t node_silent_seeds(const struct node *node);
void node_gossip_show(struct node *node, const struct op *op, struct result *result);

/* node_rooms.c */
bool node_rooms_found(struct node *node);

/* --- node_rewind.c */

/* Sets the HLC back if it is far ahead of the confirmed time. */
void node_rewind(struct node *node);

/* node.c */
struct node_loop {
    instant expired;       /* when the timers last ran */
    uint32_t overdue_runs; /* consecutive runs that left a timer due at once */
};

/* Handles what has been deferred in this step. */
void node_settle(struct node *node);

#endif
