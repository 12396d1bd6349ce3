/* node_broadcast.h: sending to all peers, and waiting for their replies
 * (docs/internals/architecture.md#broadcasts).
 *
 *   audience    The peers of this cell that a message goes to. It never includes this peer.
 *   subtree     The cells whose ids first differ from this peer's at one bit, the subtree's
 *               `bucket`. One contact there asks the others and replies for all, so no peer needs a
 *               list of cells.
 *   broadcast   One question, for which a task waits until all have replied or its time is up.
 *   poll        A question that is repeated in the background until each peer has said yes. */
#ifndef GOSSAMER_NODE_BROADCAST_H
#define GOSSAMER_NODE_BROADCAST_H

#include "node_state.h"

enum audience {
    TO_LIVE,      /* members that are alive or suspected */
    TO_REACHABLE, /* those of them that are not blocked */
    TO_PLACED,    /* those of these that are on the placement list */
};

/* Returns the next peer of an audience, or 0. `at` starts at 0. */
uint64_t node_next_peer(struct node *node, enum audience audience, uint64_t *at);
#define node_each_peer(node, audience, id8)                                                        \
    for (uint64_t id8##_at = 0, id8; (id8 = node_next_peer(node, audience, &id8##_at)) != 0;)
/* Sends a message over links, and expects no reply. */
void node_send_each(struct node *node, enum audience audience, const struct message *message);
/* Announces a change to the live members, by datagram where there is no link. The digests on pings
 * repair what is lost. */
void node_send_all(struct node *node, const struct message *message);

/* --- broadcasts */

struct broadcast_kind {
    uint64_t wait_us; /* for the replies, at most; 0: until the task's deadline */
    /* Sends the question with node_broadcast_send. `span` is 0 for a member, and bucket + 2 for a
     * contact. `question` is the one of node_broadcast_start, and NULL in a retry. If `ask` is
     * NULL, that message is sent as it is, and the scope must have no subtrees. */
    bool (*ask)(struct node *node, struct node_task *task, uint64_t to, unsigned span,
                const struct message *question);
    /* Must end the task, or start or extend the broadcast. */
    void (*finish)(struct node *node, struct node_task *task);
    /* Optional. Returns whether this peer's own part is missing; see node_broadcasts_check. */
    bool (*waits)(struct node *node);
    /* Optional. Chooses the contact of a subtree, which is then asked only once. */
    uint64_t (*contact)(struct node *node, unsigned bucket);
};

#define BROADCAST_NO_MEMBERS UINT8_MAX

struct broadcast_scope {
    uint8_t near;        /* it asks the reachable members that share so many first bits with it, */
    uint8_t from, depth; /* and the subtrees with from <= bucket < depth */
};

/* The state of the task, or the beginning of that. */
struct node_broadcast {
    const struct broadcast_kind *kind;
    struct broadcast_scope scope;
    uint32_t open, silent; /* members that may still reply, and that could not be asked */
    uint32_t pending,
        missing;   /* bits: subtrees that may still reply, and that have not succeeded */
    uint32_t used; /* bytes of task->object: n x (id8 | size u32 | reply) */
};
#define BROADCAST(task) TASK_STATE(task, struct node_broadcast)

/* Asks everyone in the scope. A silent subtree is asked again, through another contact. Without a
 * task, it does not wait for the replies. */
void node_broadcast_start(struct node *node, struct node_task *task,
                          const struct broadcast_kind *kind, struct broadcast_scope scope,
                          const struct message *question);
void node_broadcast_extend(struct node *node, struct node_task *task, uint64_t wait_us);
bool node_broadcast_send(struct node *node, const struct node_task *task, uint64_t to,
                         const struct message *question);
/* Returns the time that a contact has for its subtree. */
uint64_t node_broadcast_patience(const struct node *node, const struct node_task *task);

/* Returns the task that waits for replies with this request number, or NULL. */
struct node_task *node_broadcast_find(struct node *node, const struct broadcast_kind *kind,
                                      uint64_t request);
/* Returns whether it waits for the subtree of a contact. */
bool node_broadcast_awaits(const struct node *node, const struct node_task *task, uint64_t contact);
/* Returns the number of subtrees in `pending` or `missing`. */
uint32_t node_broadcast_count(uint32_t subtrees);
/* Keeps a reply, which may also be this peer's own, for `finish`. */
void node_broadcast_keep(struct node_task *task, uint64_t peer, struct slice reply);
/* These count a reply, and call `finish` after the last one. */
void node_broadcast_member_replied(struct node *node, struct node_task *task);
void node_broadcast_subtree_replied(struct node *node, struct node_task *task, uint64_t contact,
                                    bool is_ok);
/* Asks another contact of the same subtree instead. False: there is no time left for that. */
bool node_broadcast_retry(struct node *node, struct node_task *task, uint64_t contact);
/* `waits` may have become false. */
void node_broadcasts_check(struct node *node, const struct broadcast_kind *kind);

/* Return the replies that were kept, and read the next one. False: there is none. */
struct reader node_broadcast_replies(struct node *node, const struct node_task *task);
bool node_broadcast_next(struct reader *all, uint64_t *peer, struct reader *reply);
/* Returns whether they include a majority of the placement list, as far as that is in scope. */
bool node_broadcast_has_majority(struct node *node, const struct node_task *task);

/* --- polls. `number` identifies the question, and is not 0. */

/* Returns whether a peer has said yes. This peer always has. */
bool node_poll_agrees(struct node *node, uint64_t id8, enum node_poll poll, uint64_t number);
void node_poll_heard(struct node *node, uint64_t id8, enum node_poll poll, uint64_t number);
/* Returns whether all peers with a share have said yes, and asks the others once a second. */
bool node_poll_all(struct node *node, enum node_poll poll, uint64_t number,
                   const struct message *ask, instant *ask_at);

#endif
