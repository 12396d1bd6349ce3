/* node_above.h: the calls from a folder to one above it, other than the handlers of tasks and the
 * hooks of subsystems. Each has one receiver, which node_rooms.c names. They are exceptions to
 * the layering: before adding one, try to move the callee down, or to use a hook or a child task.
 */
#ifndef GOSSAMER_NODE_ABOVE_H
#define GOSSAMER_NODE_ABOVE_H

#include "effect.h"
#include "message.h"

struct node;
struct node_link;
struct node_task;

struct node_above {
    /* --- from requests to consensus, which itself is built on requests */
    /* The coordinator hands an operation on a strong key to the proposer. */
    void (*propose)(struct node *node, struct node_task *task);
    /* The proposer hands a direct request to the sequencer's executor. */
    void (*run_direct)(struct node *node, struct node_task *task);
    /* A replica hands a write of a strong key to the acceptor, with the present row. */
    void (*accept)(struct node *node, struct node_task *task, enum status status, struct slice row);
    /* Returns the owner that should propose a change; 0: the first one. */
    uint64_t (*proposer)(struct node *node, const struct node_task *task);
    /* The owner that made a change lets this peer continue from that version. */
    void (*take_over)(struct node *node, const struct node_task *task, uint64_t version,
                      uint64_t layout);
    /* A transaction that has just started will write its record through this peer. */
    void (*prepare_record)(struct node *node, struct slice ns, struct slice key);
    /* A listing has found locks of these transactions, and is repeated when it may pass them. */
    void (*await_txns)(struct node *node, struct node_task *listing, struct slice names);
    /* Returns true if a log keeps the message with its tail, and sends it later. */
    bool (*log_delays)(struct node *node, uint64_t to, const struct frame *head,
                       const struct message_put_obj *put);
    /* Returns the version of this peer's tail of a log, for a request that it forwards, or 0. */
    uint64_t (*log_vouch)(struct node *node, struct slice ns, uint64_t sequencer);
    /* Returns true if a log holds a task with an early reply. */
    bool (*log_holds_reply)(struct node *node, struct node_task *task);

    /* --- from the store and from locks */
    /* Returns the entries of secondary indexes to commit with a row, or NULL. */
    struct store_row *(*index_rows)(struct node *node, struct slice row_key, struct slice object,
                                    uint32_t reserved, uint32_t *count);

    /* A namespace lock starts a request that it has delayed, as a client would. */
    void (*ask)(struct node *node, const struct op *op, ticket asker);

    /* --- from links */
    void (*message)(struct node *node, struct node_link *link, const struct frame *frame,
                    const struct message *message);
    /* A joining peer has presented an invite. Any status but OK closes the link. */
    enum status (*guest_came)(struct node *node, struct node_link *link, uint64_t id8);
};

#endif
