/* node_above.h: what core and the folders want of those above them. Nobody calls upwards: the room
 * itself fills this table once (node_above.c), with one function for each. */
#ifndef GOSSAMER_NODE_ABOVE_H
#define GOSSAMER_NODE_ABOVE_H

#include "crdt.h"
#include "effect.h"
#include "message.h"

struct node;
struct node_link;
struct node_outcome;
struct node_task;
struct node_write;

struct node_above {
    /* --- the ways of a task; core/node_tasks.c has a function for each, which all call */
    void (*begin)(struct node *node, struct node_task *task);
    void (*load)(struct node *node, struct node_task *task);
    void (*fail)(struct node *node, struct node_task *task, enum status status);
    void (*finish)(struct node *node, struct node_task *task, const struct node_outcome *outcome);
    struct result *(*reply)(struct node *node, const struct op *op, ticket asker,
                            const struct node_outcome *outcome);
    /* Reads the row of a task from its other owners; OK: the task hears how that ended. */
    enum status (*ask)(struct node *node, struct node_task *task);

    /* Keys with one order: a task waits until owners agree, a round goes on after a pause, a row is
     * here for a round, a promise or a version, and the store has spoken of it. */
    void (*agree)(struct node *node, struct node_task *task);
    /* Which owner should make a change; 0: the first one. */
    uint64_t (*agree_writer)(struct node *node, const struct node_task *task);
    /* The owner that made a change lets us go on from that version. */
    void (*agree_given)(struct node *node, const struct node_task *task, uint64_t version,
                        uint64_t layout);
    void (*agree_again)(struct node *node, struct node_task *round);
    void (*agree_row)(struct node *node, struct node_task *task, enum status status,
                      struct slice row);
    void (*agree_stored)(struct node *node, struct node_task *task, enum status status);
    /* An operation on a page of a large value has ended, and so does its task. */
    void (*agree_page)(struct node *node, struct node_task *task,
                       const struct node_outcome *outcome);
    /* Changes of several keys that are one: a part is answered, and the time of a client is up. */
    void (*txn_heard)(struct node *node, uint64_t number, uint32_t part,
                      const struct node_outcome *outcome);
    void (*txn_expired)(struct node *node, struct node_task *task);

    /* The search for orphaned chunks of large values: strong/node_strong_orphans.c */
    void (*chunk_seen)(struct node *node, struct slice row_key, const struct crdt_object *object);
    void (*chunks_scan)(struct node *node, const struct store_row *rows, uint32_t count,
                        struct blob **kept);

    /* --- what has happened */
    void (*traced)(struct node *node, const struct result_event *event); /* a trace point */
    /* A row is on its way to the disk, and then it is there, or not. The first may add to `write`,
     * the second ends what it holds. */
    void (*row_queued)(struct node *node, struct node_write *write, struct slice row_key,
                       const struct crdt_object *object);
    void (*row_stored)(struct node *node, struct node_write *write, struct slice row_key,
                       enum status status);
    /* A row was read after the store was opened. */
    void (*row_counted)(struct node *node, struct slice row_key, const struct crdt_object *object);
    /* A key did, of a watch that is no client's. */
    void (*key_changed)(struct node *node, uint64_t watch, const struct result *result);
    void (*spaces_changed)(struct node *node); /* settings of namespaces */
    void (*member_changed)(struct node *node, uint64_t id8);
    void (*peer_lost)(struct node *node, uint64_t id8, bool was_ready); /* the way to it */
    void (*message)(struct node *node, struct node_link *link, const struct frame *frame,
                    const struct message *message);
    void (*linked)(struct node *node, struct node_link *link); /* a link is established */
    /* A link to a seed is ready, or has ended. */
    void (*seed_linked)(struct node *node, struct node_link *link);
    void (*seed_failed)(struct node *node, enum status reason);
    /* A handshake ended early: perhaps for want of a key. */
    void (*link_refused)(struct node *node, const struct node_link *link);
    /* A guest has shown an invite in place of a key. Anything but OK closes the link. */
    enum status (*guest_came)(struct node *node, struct node_link *link, uint64_t id8);

    /* --- questions */
    /* In which partitions are tables with leases that this peer watches? Sets a bit for each. */
    void (*leases_mark)(struct node *node, uint8_t *partitions);
    uint64_t (*rows_told)(struct node *node, uint64_t peer); /* for a PING: node_rounds.c */
    /* Before a round of collection: is nothing missing here that somebody still has, and has
     * everybody followed the last change of classes? */
    bool (*is_owed_nothing)(struct node *node);
    bool (*are_classes_settled)(struct node *node);
    /* Are rows that we hold and do not own older than a drop? An owner says so: node_handoff.c */
    bool (*is_left_old)(struct node *node, uint64_t peer, uint32_t partition);
};

#endif
