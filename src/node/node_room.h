/* node_room.h: what the files of the room itself offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_ROOM_H
#define GOSSAMER_NODE_ROOM_H

#include "membership/node_membership.h"
#include "program/node_program.h"

/* node_ask.c */
void node_ask(struct node *node, const struct op *op, ticket asker);

/* node_boot.c */
void node_opened(struct node *node, const struct event *event);

/* node_commit.c */
void node_stored(struct node *node, const struct event *event);

/* node_dispatch.c */
extern const struct task_handlers node_task_handlers[];

/* node_quorum_output.c */
void node_quorum_emit(void *context, const struct quorum_output *output);

/* node_message.c */
void node_message(struct node *node, struct node_link *link, const struct frame *frame,
                  const struct message *message);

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
