/* node_strong_impl.h: what the files of node/paxos share. node_strong.h defines the terms. */
#ifndef GOSSAMER_NODE_STRONG_IMPL_H
#define GOSSAMER_NODE_STRONG_IMPL_H

#include "node_strong_executor.h"
#include "gc/node_gc.h"

#define ANSWERS_MAX (VALUE_SIZE_MAX - 32u) /* bytes; with their header they must fit in a value */
#define ATTEMPT_US INSTANT_S(2)            /* timeout of one phase of a round */
#define TRIES_MAX 3u /* retries of a round before changes that were never sent fail */

/* --- node_strong_round.c */

/* Queues a task for a round on its key, whose ballot will be above `floor`. */
void node_strong_enqueue(struct node *node, struct node_task *task, uint64_t floor);
/* Returns the deadline of a phase that begins now, and transfers `round->object`. */
instant node_round_deadline(const struct node *node, const struct node_task *round);
/* Backs off after a failed attempt. */
void node_round_retry(struct node *node, struct node_task *round, enum status status);
/* No task is ready. Ends the round, or pauses it if tasks wait for a lock or a change. Starts
 * recovery if the lock seems abandoned. */
void node_round_idle(struct node *node, struct node_task *round);
/* Moves the waiting tasks that match `filter` to the empty list `taken`. False: there are none. */
typedef bool round_filter(struct node *node, const struct node_task *task);
bool node_round_take(struct node *node, struct node_task *round, round_filter *filter,
                     struct list *taken);
/* Returns forwarded changes that another owner should propose by now. False: there are none. */
bool node_round_hand_back(struct node *node, struct node_task *round);

/* --- node_strong_proposer.c */

/* An unconfirmed clock could delete a live value, or give a new one a wrong expiry time. Returns
 * true if the attempt has ended for that reason. */
bool node_proposer_lacks_time(struct node *node, struct node_task *round);
/* Fetches the chunks that the waiting tasks have missed, if any, and starts the next attempt. */
void node_proposer_fetch(struct node *node, struct node_task *round);
/* Replies to the batch of a successful attempt, and starts the next. `done` is the result of the
 * accept phase, or NULL. */
void node_proposer_finish(struct node *node, struct node_task *round,
                          const struct node_outcome *outcome, const struct quorum_output *done);

/* --- node_strong_together.c */

/* Runs one attempt of a round in a `together` namespace. */
void node_together_attempt(struct node *node, struct node_task *round);
/* Finds out whether this peer is still the sequencer, and then starts the next attempt. */
void node_together_confirm(struct node *node, struct node_task *round);

/* --- node_strong_acceptor.c */

/* Returns a ballot that is at least as high as any promised for the row in node->object_a. */
uint64_t node_strong_promised(struct node *node, const struct node_task *task);
/* Stores a proposed version, which is decoded in node->object_b. */
enum status node_strong_accept(struct node *node, struct node_task *task, struct slice bytes,
                               const struct hash16 *before);

/* --- node_strong_repair.c */

/* Handles a copy with this version, which is decoded in object_b. The local row is in object_a.
 * False: a round has to repair the key. */
bool node_strong_repair(struct node *node, struct node_task *task, uint64_t version,
                        const struct hash16 *before);
/* Handles the failure of a round that was to repair this peer's row. */
void node_strong_copy_failed(struct node *node, struct node_task *task, enum status status);

/* --- node_strong_absent.c */

#define ABSENT_SLOTS 65536u
/* Returns a ballot that is at least as high as any promised for a row that is not stored. */
uint64_t node_strong_absent_promised(const struct node *node, const struct node_task *task);
/* Promises a higher ballot for such a row. False: the promise must be written into the row. */
bool node_strong_absent_promise(struct node *node, const struct node_task *task, uint64_t ballot);

/* --- node_strong_all.c */

/* Returns whether a task is a write with consistency=all, and a replica is known to be down. */
bool node_strong_lacks_replica(struct node *node, struct node_task *task);
/* Returns whether a task is such a write, which the round has applied without refusing it. */
bool node_strong_succeeds_at_all(const struct node_task *task);
/* Returns true if a task that a majority has accepted now waits for the other replicas. */
bool node_strong_awaits_all(struct node *node, struct node_task *task,
                            const struct quorum_output *done);

/* --- node_strong_apply.c */

/* Moves waiting tasks into the round's batch and applies them. Returns whether there is a new
 * version to be accepted, which is then in node->object_b and round->object. */
bool node_strong_apply(struct node *node, struct node_task *round);
/* Replies to the tasks of the batch, after a quorum has accepted or confirmed their version. */
void node_strong_reply(struct node *node, struct node_task *round,
                       const struct node_outcome *outcome, const struct quorum_output *done);
/* Puts the tasks that a lock has blocked at the front of the waiting tasks. */
void node_strong_unblock(struct node_task *round);

/* --- node_strong_edit.c, node_strong_table.c, node_strong_restore.c, node_strong_participant.c */

/* Each of these applies one kind of change to `object`, and sets the task's answer. OK: the row
 * must be written. NOT_MODIFIED: there is only an answer. */
enum status node_strong_edit(struct node *node, struct node_task *task, struct crdt_object *object);
enum status node_strong_table(struct node *node, struct node_task *task,
                              struct crdt_object *object);
enum status node_strong_restore(struct node *node, struct node_task *task,
                                struct crdt_object *object, const struct crdt_order *order);
enum status node_participant_apply(struct node *node, struct node_task *task,
                                   struct crdt_object *object, struct crdt_order *order);
/* Returns a task's answers if they are short enough to be stored in the row for retries. */
struct slice node_strong_short_answers(const struct node_task *task);
/* Gives a retry the answers of the first attempt. False: they are lost. */
bool node_strong_edit_replay(struct node_task *task, const struct crdt_once *known);
/* Returns false if a table request would mix a lock with an ordinary table. A transaction checks
 * this only when it locks the key, because a committed transaction must be applied. */
bool node_strong_table_admits(const struct crdt_object *object, struct slice request);
/* Answers a retried table request whose first reply is lost. */
void node_strong_table_replay(struct node_task *task, const struct crdt_once *known);
/* Returns whether a task must wait until the key is unlocked. */
bool node_participant_blocks(struct node *node, struct node_task *task,
                             const struct crdt_object *object, const struct crdt_order *order);
/* Returns whether a task waits for a change of the key that has not happened yet. */
bool node_participant_waits(struct node *node, struct node_task *task,
                            const struct crdt_object *object);

/* --- node_strong_queue.c; `object` is the key's current value */

/* Returns true if the task is the wait of a consumer, and has been taken out of the batch. The task
 * returns to the waiting tasks when it is to be answered. */
bool node_queue_holds(struct node *node, struct node_task *round, struct node_task *task,
                      const struct crdt_object *object);
/* Returns when a wait or the reservation expires, or INSTANT_NEVER if there is neither. */
instant node_queue_deadline(const struct node *node, const struct node_task *round);
/* Moves the last waiter to the waiting tasks, so that the round reads the key again. */
void node_queue_poll(struct node_task *round);

/* --- node_strong_time.c */

/* The version to which a round applies its batch. */
struct strong_base {
    uint64_t revision;
    bool is_chosen;             /* a quorum is known to have accepted it */
    bool is_changed;            /* the batch has made a new revision */
    const struct node_task *by; /* the last change that has; NULL: only an expiry */
};
/* Returns a time for a revision or a lock that the round proposes. */
uint64_t node_strong_next_time(struct node *node, struct node_task *round,
                               const struct crdt_order *order);
/* Returns whether an acceptor's history allows the version that a task proposes or delivers. */
bool node_strong_is_dated(const struct node *node, const struct node_task *task);
/* Returns whether a task closes the key up to a time that its next revision could still have. */
bool node_strong_must_wait(const struct node_task *task, const struct crdt_order *order);
void node_strong_close_key(struct node *node, const struct node_task *task,
                           struct crdt_order *order);
/* Returns whether a task must wait for the next round, so that history has each version. */
bool node_strong_ends_batch(const struct node *node, const struct node_task *round,
                            const struct strong_base *base, const struct node_task *task);
/* Gives the revision that a batch has made its time, and links it to the base. */
void node_strong_date(struct node *node, struct node_task *round, const struct strong_base *base,
                      struct crdt_order *order);

/* --- node_strong_lease.c */

struct table;
/* Fills in how long ago this owner saw each lease of a task's table renewed. */
void node_leases_elapsed(struct node *node, const struct node_task *task, struct table *table);

/* --- node_strong_file.c */

/* Returns false if a plain write would replace a manifest, and so leave its chunks behind. */
bool node_strong_file_admits(const struct op *op, const struct crdt_object *object);
/* Returns whether a write would store a large file or enable S3's versioning in a namespace with
 * `history_bytes`. */
bool node_strong_file_is_barred(const struct node *node, const struct op *op);
/* Returns whether a bulk delete of a manifest must wait for its garbage record, which this function
 * writes. The collector spares the chunks if the delete then fails. */
bool node_strong_file_blocks(struct node *node, struct node_task *task,
                             const struct crdt_object *object);

/* --- node_strong_space.c */

/* Returns whether too few replicas of a task's key have space for new data. */
bool node_strong_lacks_space(struct node *node, const struct node_task *task);
/* Returns whether the version that a round proposes may be stored on nearly full disks. */
bool node_strong_may_use_reserve(const struct node_task *round);
/* Returns whether a round is needed for more than to repair this peer's own copy. */
bool node_strong_has_client(const struct node_task *round);
/* Returns whether a round should try to answer from this peer's row without a promise, because
 * disks refused its earlier attempts. As for any read, a quorum must then show the same version. */
bool node_strong_only_reads(struct node *node, const struct node_task *round);
/* Names the full replicas in the outcome of a change that was refused with NO_SPACE. */
void node_strong_name_full(struct node *node, const struct node_task *task,
                           struct node_outcome *outcome);

/* --- node_strong_handover.c */

#define PROPOSER_SLOTS 131072u /* keys whose proposer is remembered */
#define YIELD_SLOTS 256u
struct strong_proposers {
    struct strong_proposer {
        uint64_t row;        /* the id of the row */
        uint64_t peer;       /* the proposer of the last version */
        uint64_t entry_peer; /* which forwarded the last change that this peer proposed */
        uint8_t moves;       /* how often the proposer has changed, up to MOVES_MAX */
    } keys[PROPOSER_SLOTS];
    struct strong_yield {
        uint64_t row, peer; /* attempts on the row wait for those of `peer` */
        instant until;
        instant lacks_quorum_until; /* too few acceptors have answered this peer's last prepare */
    } yields[YIELD_SLOTS];
};
/* Notes that `peer` has begun an attempt on a row of `size` bytes. */
void node_strong_note_promise(struct node *node, const struct node_task *task, uint64_t peer,
                              size_t size);
/* Notes that a round's prepare has reached no quorum, and that `peer` is trying to propose. */
void node_strong_note_no_quorum(struct node *node, const struct node_task *round);
void node_strong_note_rival(struct node *node, const struct node_task *task, uint64_t peer);
/* Returns whether a round should wait for another peer's attempt, instead of preempting it. */
bool node_strong_yields(struct node *node, const struct node_task *round);
/* Notes that `peer` has proposed a version of the task's key. */
void node_strong_note_proposer(struct node *node, const struct node_task *task, uint64_t peer);
/* Notes that another proposer competes for the key. Returns the time to add to the backoff. */
uint64_t node_strong_contended(struct node *node, const struct node_task *round);
/* Notes that this peer's version was chosen, and decides whether to hand the ballot over to the
 * peer that forwarded all changes of the batch. That peer learns of it from the replies. */
bool node_strong_hand_over(struct node *node, struct node_task *round);
/* Ends handovers of the round's key: its first owner proposes from now on. */
void node_strong_pin(struct node *node, const struct node_task *round);

/* --- node_strong_state.c */

/* A version that a quorum accepted from this peer. For a transaction record without a version, it
 * is the ballot that a quorum has promised. */
struct strong_chosen {
    uint64_t row, version, layout;
};
struct node_strong {
    struct map rounds;        /* row key -> TASK_ROUND */
    struct list awaiting_all; /* tasks: node_strong_all.c */
    struct strong_chosen
        *chosen; /* owned: the keys for which this peer can skip the prepare phase */
    uint32_t chosen_slots;
    uint32_t chosen_evicted; /* since the table was last enlarged */
    struct strong_proposers proposers;
};
/* These allocate the state at its first use. NULL: out of memory. */
struct node_strong *node_strong_state(struct node *node);
struct strong_proposers *node_strong_proposers(struct node *node);
/* Returns the slot of a round's key, which may hold another key, and the key's id in `row`. */
struct strong_chosen *node_strong_chosen(struct node *node, const struct node_task *round,
                                         uint64_t *row);
uint64_t node_strong_row_id(const struct node *node, const struct node_task *task);
/* Notes that `version` is chosen, and that this peer may continue under its ballot. */
void node_strong_set_chosen(struct node *node, const struct node_task *task, uint64_t version,
                            uint64_t layout);
/* Returns whether a slot lets this peer continue from `version` of a row, under the same ballot. */
bool node_strong_is_chosen(const struct node *node, const struct strong_chosen *chosen,
                           uint64_t row, uint64_t version);
/* Doubles the table of those slots while it evicts many keys, as far as the memory budget allows.
 */
void node_strong_grow_chosen(struct node *node);
/* Returns a new ballot above `floor`. */
uint64_t node_strong_ballot(struct node *node, uint64_t floor);
/* Returns whether this peer may act as an acceptor of the key: it has lost no promise for it. */
bool node_strong_may_vote(struct node *node, const struct node_task *task);

#endif
