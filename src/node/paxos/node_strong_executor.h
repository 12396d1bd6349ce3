/* node_strong_executor.h: what the sequencer's executor (node/program) shares with the rounds on
 * single keys. node_strong.h defines the terms. */
#ifndef GOSSAMER_NODE_STRONG_EXECUTOR_H
#define GOSSAMER_NODE_STRONG_EXECUTOR_H

#include "node_strong.h"
#include "events/node_channel.h"
#include "kv/node_request.h"

/* What the steps of an edit have answered, and the revision at which they did. */
struct strong_answers {
    struct buffer bytes;
    uint64_t revision;
    struct value_open **open; /* for the steps, as in struct value_call */
};
/* Applies the steps of a task to `object`, and appends their answers. `round` holds the chunks, and
 * may be NULL. OK: the row must be written. NOT_MODIFIED: there are only answers. */
enum status node_strong_run_steps(struct node *node, struct node_task *task,
                                  struct node_task *round, struct crdt_object *object,
                                  struct strong_answers *answers);
/* Returns the next version for the task's key in a log, which is above `floor`. */
uint64_t node_together_version(struct node *node, struct node_log *log,
                               const struct node_task *task, uint64_t floor);
/* Returns a timestamp above all that were garbage collected from the task's partition. */
uint64_t node_strong_collected(struct node *node, const struct node_task *task);
/* Checks a task's change from `before` to `after` against free disk space and the quota of its
 * namespace. Returns OK, NO_SPACE or QUOTA. */
enum status node_strong_admits(struct node *node, struct node_task *task,
                               const struct crdt_object *before, const struct crdt_object *after);
/* Returns whether another peer may also have received a change, or a version that includes it. */
bool node_strong_may_be_duplicated(const struct node_task *task);
/* Returns whether a change whose name is not listed is certain not to have been applied, if the
 * names up to `forgot` may be missing. Otherwise it sets the task's verdict. */
bool node_strong_is_new(struct node *node, struct node_task *task, uint64_t forgot);
/* Replies to a task whose change is committed. `common` has the counts of the replicas. */
void node_strong_reply_to(struct node *node, struct node_task *task,
                          const struct node_outcome *common);
/* Returns the round on a task's key, or NULL. */
struct node_task *node_strong_round(const struct node *node, const struct node_task *task);
/* Starts an attempt if any task is waiting. */
void node_round_start(struct node *node, struct node_task *round);
/* Wakes the tasks that wait for a change, except for those in the queue of consumers. */
void node_strong_unpark(struct node_task *round);
/* Notes the ticket of a request that is about to be applied, and returns the body to apply. If the
 * request must defer to a waiter, that body begins with a false condition. */
struct slice node_queue_screen(struct node *node, struct node_task *round,
                               const struct node_task *task, const struct crdt_object *object);
/* Wakes the next waiters after a request has been applied. */
void node_queue_applied(struct node *node, struct node_task *round,
                        const struct crdt_object *object, bool has_changed);
/* Allocates the state of node/paxos, which the other functions need. False: out of memory. */
bool node_strong_open(struct node *node);
bool node_strong_has_rounds(const struct node *node);

#endif
