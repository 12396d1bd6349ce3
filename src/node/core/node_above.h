/* node_above.h: the calls from a folder to one above it, other than the steps of a task (struct
 * task_handlers). Each has one receiver, which node_above.c names. They are exceptions to the
 * layering: before adding one, try to move the callee down, or to use a child task. */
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
    /* --- from request to consensus, which itself is built on request */
    /* The coordinator hands an operation on a strong key to the proposer. */
    void (*propose)(struct node *node, struct node_task *task);
    /* A replica hands a write of a strong key to the acceptor, with the present row. */
    void (*accept)(struct node *node, struct node_task *task, enum status status, struct slice row);
    /* Returns the owner that should propose a change; 0: the first one. */
    uint64_t (*proposer)(struct node *node, const struct node_task *task);
    /* The owner that made a change lets this peer continue from that version. */
    void (*take_over)(struct node *node, const struct node_task *task, uint64_t version,
                      uint64_t layout);

    /* A task that has waited for the log of a `together` namespace continues: log/node_log.h */
    void (*logged)(struct node *node, struct node_task *task, const struct node_outcome *outcome);
    /* Returns whether garbage collection must keep a version of a key in such a namespace. */
    bool (*log_keeps)(struct node *node, struct slice ns, uint64_t version);
    /* Returns true if a log keeps the message with its tail, and sends it later. */
    bool (*log_delays)(struct node *node, uint64_t to, const struct frame *head,
                       const struct message_put_obj *put);

    /* A transaction that has just started will write its record through this peer. */
    void (*prepare_record)(struct node *node, struct slice ns, struct slice key);
    /* Returns whether the transaction that has locked a row may still be running. */
    bool (*is_txn_live)(struct node *node, const struct crdt_object *locked);

    /* Returns whether this peer still holds a namespace lock: bulk/node_nslock_holder.c */
    bool (*holds_nslock)(struct node *node, uint64_t id);

    /* The search for orphaned chunks of large values: chunk/node_chunk_orphans.c */
    void (*chunk_seen)(struct node *node, struct slice row_key, const struct crdt_object *object);
    void (*chunks_scan)(struct node *node, const struct store_row *rows, uint32_t count,
                        struct blob **kept);

    /* Returns the entries of secondary indexes to commit with a row: sql/node_index_rows.c */
    struct store_row *(*index_rows)(struct node *node, struct slice row_key, struct slice object,
                                    uint32_t reserved, uint32_t *count);
    /* Garbage collection has removed a row, or tried to: sql/node_sql.c */
    void (*row_collected)(struct node *node, struct slice row_key, uint32_t partition,
                          bool is_dropped);
    /* Returns whether the rows of a partition are being counted: repair/node_recount.c */
    bool (*is_recounting)(const struct node *node, uint32_t partition);
    /* It has removed an expired key or a retained version: repair/node_sizes.c */
    void (*live_collected)(struct node *node, struct slice row_key, uint32_t partition,
                           size_t bytes, uint64_t gone);

    /* --- notifications */
    void (*row_corrupt)(struct node *node, const struct node_task *task); /* on loading its row */
    void (*traced)(struct node *node, const struct result_event *event);  /* a trace point */
    /* A write of a row was queued, or has finished. The second call frees what `write` holds. */
    void (*row_queued)(struct node *node, struct node_write *write, struct slice row_key,
                       const struct crdt_object *object);
    void (*row_stored)(struct node *node, struct node_write *write, struct slice row_key,
                       enum status status);
    /* The root of a set or map is being deleted at this replica. */
    void (*root_deleted)(struct node *node, struct slice ns, struct slice key);
    /* A row was read after the store was opened. */
    void (*row_counted)(struct node *node, struct slice row_key, const struct crdt_object *object);
    /* A key of an internal watch has changed. */
    void (*key_changed)(struct node *node, uint64_t watch, const struct result *result);
    void (*spaces_changed)(struct node *node); /* settings of namespaces */
    void (*history_lost)(struct node *node);
    bool (*has_counted_expiry)(const struct node *node, struct slice ns, uint32_t partition,
                               uint64_t gone_ms);
    /* Sends a namespace's history policy to a peer, if it has one. */
    void (*policy_send)(struct node *node, uint64_t peer, struct slice ns);
    void (*member_changed)(struct node *node, uint64_t id8);
    void (*peer_lost)(struct node *node, uint64_t id8, link_id unsent); /* see node_peer_lost */
    void (*message)(struct node *node, struct node_link *link, const struct frame *frame,
                    const struct message *message);
    void (*linked)(struct node *node, struct node_link *link); /* a link is established */
    /* A link to a seed is ready, or has ended. */
    void (*seed_linked)(struct node *node, struct node_link *link);
    void (*seed_failed)(struct node *node, enum status reason);
    /* A handshake has failed, perhaps because of an unknown key. */
    void (*link_refused)(struct node *node, const struct node_link *link);
    /* A joining peer has presented an invite. Any status but OK closes the link. */
    enum status (*guest_came)(struct node *node, struct node_link *link, uint64_t id8);

    /* --- queries of background work about other background work */
    /* Sets a bit for each partition in which this peer tracks leases. */
    void (*leases_mark)(struct node *node, uint8_t *partitions);
    /* Returns whether a peer is recovering a partition: request/node_available.c */
    bool (*lacks)(const struct node *node, uint64_t id8, uint32_t partition);
    bool (*recovers)(const struct node *node, uint64_t id8); /* any partition */
    uint64_t (*rows_told)(struct node *node, uint64_t peer); /* for a PING: node_rounds.c */
    uint64_t (*conflict_count)(const struct node *node);     /* for an ACK: node_conflicts.c */
    /* Before a GC round: no rows are still to arrive, and all peers use the latest classes. */
    bool (*is_owed_nothing)(struct node *node, uint32_t partition);
    bool (*are_classes_settled)(struct node *node);
    /* Returns whether enough owners report that our leftover rows predate a GC drop. */
    bool (*is_left_old)(struct node *node, uint64_t peer, uint32_t partition);
};

#endif
