/* node_request.h: operations on one key. The entry peer coordinates an operation or forwards it to
 * an owner; the coordinator reads and writes at a quorum; replicas merge what it sends. An
 * operation is one task at each of these peers (node_task.c). */
#ifndef GOSSAMER_NODE_REQUEST_H
#define GOSSAMER_NODE_REQUEST_H

#include "runtime/node_core.h"
#include "node_available.h"
#include "node_hot.h"
#include "node_pace.h"
#include "node_promise.h"
#include "txn.h"

/* Returns whether an operation is the given message of two-phase commit. */
static inline bool node_op_is_step(const struct op *op, enum txn_step step)
{
    struct txn_message message;

    return op_is_update(op, UPDATE_TXN) && txn_message_take(op->kv.body, &message) &&
           message.step == step;
}

/* Returns the time that a timeout allows for sending so many bytes: a second for each MiB, and
 * nothing below 256 KiB. */
static inline uint64_t node_transfer_us(size_t bytes)
{
    return (bytes >> 18) * INSTANT_MS(250);
}

/* --- node_available.c */

/* Returns in how many partitions of a namespace reads or writes with its default consistency fail.
 * An empty name stands for the namespaces without settings. */
uint32_t node_available_failing(struct node *node, struct slice ns);
/* Counts a partition with these owners if it is moving or under-replicated: one of its replicas is
 * down, has yet to be replaced, is recovering, or misses writes because its disk is full. */
void node_view_count(struct node *node, uint32_t partition, const struct place_owners *owners,
                     struct node_counts *counts);
/* Returns whether a peer counts in reads of a partition: it is up, and not recovering it. */
bool node_available_reads(struct node *node, uint64_t id8, uint32_t partition);
/* Adds the counts of unavailable, under-replicated and moving partitions. */
void node_available_show(struct node *node, struct result_cluster *cluster);

/* --- node_condition.c */

/* What quorum says of an operation, as it is told to whoever asked. */
void node_quorum_outcome(struct node *node, const struct quorum_output *done,
                         struct node_outcome *outcome);

/* --- node_coord.c */

/* Reads what the row of a task holds (NULL: there is none) into node->object_a, and notes what goes
 * when it is replaced. False: the row is damaged. */
bool node_coord_found(struct node *node, struct node_task *task, struct slice row_key,
                      const struct slice *row, struct hash16 *before);
/* Adds the creation of the key to the metadata of `new`, which replaces the live value `old`, if
 * either has META_CREATED. It also keeps the key's META_LOCK. A key loses its expiry when it is
 * acquired, and does not take the namespace's `default_expiry` while it is held. `old` is NULL for
 * a new key (node_created.c). */
void node_created_keep(struct node *node, const struct crdt_value *old, struct crdt_value *new,
                       uint64_t default_expiry);
/* Returns the Consul session that holds the lock on a value, or an empty slice. */
struct slice node_created_holder(const struct crdt_value *value);
/* Prepares the value `past` of a restore or rollback to replace `present`, which may be a
 * tombstone. It gets the present holder, if any, and the higher LockIndex. It becomes a tombstone
 * if it was to be deleted at the end of a session that no longer holds it. */
void node_created_restore(struct node *node, const struct crdt_value *present,
                          struct crdt_value *past);
/* Applies the task's write to `object`. Returns STATUS_OK, or the reason for refusing it. */
enum status node_coord_apply(struct node *node, struct node_task *task, struct crdt_object *object);
/* quorum has counted. `done` lives in the arena of this step. */
void node_coord_done(struct node *node, struct node_task *task, const struct quorum_output *done);
/* Continues an operation with the coordinator's own copy of the row. */
void node_coord_row(struct node *node, struct node_task *task, enum status status,
                    struct slice object);

/* --- node_forward.c */

/* Tells whether every peer is an owner of the key, and so sees who writes it. */
bool node_forward_all_own(const struct node *node, const struct place_owners *owners);
/* Tells whether a change that waits for a round of ours should go to another owner instead. */
bool node_forward_returns(struct node *node, const struct node_task *task);
/* Returns a direct request to the first owner, after this peer was deposed as the sequencer. If it
 * stayed, the two would keep deposing each other. False: there is no better owner. */
bool node_forward_yields(struct node *node, struct node_task *task);
/* Restarts the default timeout of the requests that wait for a long request at a sequencer, which
 * may be silent for `excused_us` from now. */
void node_forward_extend(struct node *node, uint64_t sequencer, struct slice ns,
                         uint64_t excused_us);
/* Finishes a task with the early reply that it has held. */
void node_forward_release(struct node *node, struct node_task *task);
/* Fails over after a link to a peer has failed. Only the requests that were queued on the link
 * `unsent` cannot arrive: a request may be on an earlier link, or already on the next one. */
void node_forward_lost(struct node *node, uint64_t peer, link_id unsent);
/* An owner has answered an operation that we forwarded. */
void node_forward_answered(struct node *node, uint64_t peer, const struct frame *frame,
                           const struct message *message);

/* --- node_hot.c */

/* Counts a client's request towards the keys that node_hot_show lists. */
void node_hot_seen(struct node *node, const struct op *op);
/* Lists the keys that this peer's clients request most. */
void node_hot_show(struct node *node, struct result *result);

/* --- node_local.c */

/* Answers such a read, from a copy where others own the key. False: it has to go the ordinary way.
 */
bool node_local_get(struct node *node, const struct op *op, ticket asker);
/* Writes a value that nobody but this peer's own store has a say in, if that takes it at once. */
bool node_local_write(struct node *node, const struct op *op, ticket asker);
/* Returns whether the peer's state allows node_local_set. */
bool node_local_may_write(struct node *node, struct slice ns);
/* Applies an eventual PUT to a row that is free and cached, and writes it: at once if the store is
 * in memory, or else queued. `outcome` may be NULL. False: nothing is written. */
bool node_local_set(struct node *node, struct node_task *task, struct node_outcome *outcome);
/* The coordinator's own write was committed, or has failed. */
void node_local_stored(struct node *node, struct node_task *task, enum status status);

/* --- node_locate.c */

/* A lookup has ended among those nearest to the key. Who answered it lives; one that does not know
 * the owners all the same is followed by the next when the task begins anew. */
void node_locate_found(struct node *node, struct node_task *task, const struct kad_output *done);
/* A question about owners that we know, or the answer to ours. */
void node_locate_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message *message);
/* Returns whether the owners of a task's rows are known. If not, it locates them and the task
 * begins again. */
bool node_rows_located(struct node *node, struct node_task *task);

/* --- node_order.c */

/* Gives a change of ours a name that nobody has seen, above a stamp. */
void node_order_name(struct node *node, struct node_task *task, uint64_t above);

/* --- node_pace.c */

/* A message came from a peer: perhaps it asks for a client. */
void node_pace_came(struct node *node, uint64_t id8, const struct frame *frame,
                    const struct message *message);
/* Counts a client's request that was answered. */
void node_pace_done(struct node *node, const struct op *op, instant started, enum status status);
/* Advances the marks, and returns the microseconds over which current rates are measured. */
uint64_t node_pace_mark(struct node *node);
/* Converts a count to thousandths per second. */
uint32_t node_pace_rate(uint64_t count, uint64_t time_us);
/* Returns the current request rates and latencies. */
struct mesh_sample node_pace_now(struct node *node, uint64_t time_us);

/* --- node_quorum.c */

/* quorum wants an owner asked. */
void node_quorum_send(struct node *node, const struct quorum_output *ask);
/* An owner's answer to a part of an operation we coordinate. */
void node_quorum_answered(struct node *node, uint64_t peer, const struct frame *frame,
                          const struct message *message);

/* --- node_replace.c */

/* How long a restored chunk is safe from being deleted as an orphan. */
#define CHUNK_YOUNG_MS 3600000u
#define PAGES_REPLACE 1u /* the number of every restore, for pages */
/* What a restore does with one row of an eventually consistent namespace. */
struct restore_plan {
    struct slice present, archived; /* encoded; `present` is empty if the owners have no row */
    uint64_t replace;               /* as in the op */
    /* Differs after each event that may hide a tombstone from a quorum read, and is the same for
     * repeated attempts otherwise. 0: there has been no such event. */
    uint64_t epoch;
    uint64_t kept_ms; /* no such event can hide the tombstone of an older write (node_gc_kept_ms) */
    uint64_t stamp;   /* not 0: a fresh timestamp, which a value needs to win by last writer wins */
    bool is_moving;   /* even such a tombstone may be on its way from another partition */
    bool is_foreign;  /* as in the op */
    bool has_history; /* a row that is written becomes a new version */
    enum restore_step {
        RESTORE_WRITE, /* node->object_a is to be written */
        RESTORE_SAME,  /* the cluster has the archived values, or neither has any */
        RESTORE_KEEP,  /* the cluster has other values, which stay */
    } step;
};
/* MESSAGE_OP carries kv.archived of an UPDATE_RESTORE in place of entity tags, in this order. */
enum saved_field { SAVED_REVISION, SAVED_KIND, SAVED_REPLACES, SAVED_FOREIGN, SAVED_FIELDS };
/* Its answers when the key is left alone: it has the archived value, or another one. */
#define SAVED_SAME "same"
#define SAVED_KEPT "kept"

/* The partition's number of a row that is restored: whoever does it wants it, whatever was
 * collected since. */
#define GC_RESTORED UINT32_MAX

/* Returns the actor under which a restore writes the chunks of collections. */
uint64_t node_restored_chunk_actor(void);
/* Makes node->object_a a row that supersedes it and has the values of node->object_b. `number`
 * identifies the restore. */
enum status node_replace(struct node *node, uint64_t number);
/* Sets plan->step. OK; BAD; else as crdt_object_merge. Uses all three scratch objects. */
enum status node_restore_plan(struct node *node, struct restore_plan *plan);

/* --- node_replica.c */

/* What the asker's layout makes of its question. */
enum status node_replica_admits(struct node *node, uint64_t peer, uint64_t layout);
/* Tells whoever waits for a row to be stored how it went, and ends the task. */
void node_replica_stored(struct node *node, struct node_task *task, enum status status);
/* A coordinator wants a row merged here, or wants to see it. */
void node_replica_asked(struct node *node, uint64_t peer, const struct frame *frame,
                        const struct message *message);
/* A quorum read found our copy stale. */
void node_repair_local(struct node *node, const struct quorum_output *repair);
/* Replies to a coordinator with our copy of the row, and ends the task. */
void node_replica_show(struct node *node, struct node_task *task, enum status status,
                       struct slice object);
/* Continues a read after the ballot that it carried has been stored as a promise. */
void node_replica_promised(struct node *node, struct node_task *task, enum status status);
/* Merges the task's object into our copy of the row. */
void node_replica_merge(struct node *node, struct node_task *task, enum status status,
                        struct slice row);

/* --- node_serve.c */

/* Another edge forwards an operation to us. */
void node_forward_arrived(struct node *node, struct node_link *link, const struct frame *frame,
                          const struct message *message);

/* --- node_session.c */

/* Tells whether a request names no session or one of ours. */
bool node_session_is_good(struct node *node, const struct op *op);

/* --- node_task.c */

/* Prepares an attempt of any operation. False: the task has failed, or waits for the clock. */
bool node_request_prepare(struct node *node, struct node_task *task);
/* Coordinates an operation on one key here, or forwards it to an owner. */
void node_request_route(struct node *node, struct node_task *task);
/* Handles the timer of a task that waits for another peer. True: the task tries a different peer.
 */
bool node_request_fails_over(struct node *node, struct node_task *task);
/* Schedules another attempt of a client's task if its outcome calls for one. False: it is final. */
bool node_request_repeats(struct node *node, struct node_task *task,
                          const struct node_outcome *outcome);
/* Delivers the final outcome to the client, the entry peer or the task's completion function. */
void node_request_finish(struct node *node, struct node_task *task,
                         const struct node_outcome *outcome);
/* Finishes an operation with an error, and works out whether a write may have been stored. */
void node_request_fail(struct node *node, struct node_task *task, enum status status);

/* --- node_traced.c */

/* A message of an operation that is traced came: notes when. */
void node_traced_came(struct node *node, uint64_t peer, const struct message *message);
/* Of the task with this request number; zero: it has none, or is gone. */
struct hash16 node_trace_of(struct node *node, uint64_t id);

/* --- node_update.c */

/* Tells whether an op from outside is one this peer can carry out. */
bool node_update_is_sound(const struct node *node, const struct op *op);
/* Tells whether both sides of a transaction's part are changes of its type. */
bool node_update_is_part(const struct node *node, uint8_t type, struct slice then,
                         struct slice other);
/* The local commit of a counter has finished; the quorum write follows if it succeeded. */
void node_update_committed(struct node *node, struct node_task *task, enum status status);

/* --- node_verify.c */

/* Adds the owners of a key. */
void node_query_owners(struct node *node, const struct op *op, struct result *result);
/* A peer asks for which owners we keep hints of a row. */
void node_lag_asked(struct node *node, uint64_t peer, const struct frame *frame,
                    const struct message_hint_ask *ask);
/* One tells. */
void node_lag_answered(struct node *node, uint64_t request, const struct message_hint_kept *kept);

/* --- node_idempotency.c, node_record.c */

/* Returns the row name of a write's idempotency record. */
struct slice node_record_row(const struct op *op, uint8_t room[NODE_RECORD_NAME_MAX]);
/* Returns whether such a row holds the result of its write. */
bool node_record_is_done(struct node *node, struct slice row);
/* Returns the timestamp of a new id for a strong write, above `above` and all earlier ones. */
uint64_t node_order_next(struct node *node, uint64_t above);
const struct node_pace *node_pace(const struct node *node);

/* --- node_digest.c */

void node_digest_begin(struct node *node, const struct op *op, ticket asker);
/* Handles EVENT_WORKED. False: it is other work. */
bool node_digest_worked(struct node *node, const struct work *work);

#endif
