/* node_request_impl.h: functions that only the files of request share. */
#ifndef GOSSAMER_NODE_REQUEST_IMPL_H
#define GOSSAMER_NODE_REQUEST_IMPL_H

#include "node_request.h"

/* node_attempt.c */
enum attempt_effect {
    ATTEMPT_REPEATABLE, /* the write can run, because that undoes no other write */
    ATTEMPT_APPLIED,    /* the key has the write already */
    ATTEMPT_UNKNOWN,
};

/* Returns the attempt that the task has just written. */
struct node_attempt node_attempt_of(struct node *node, const struct node_task *task);
/* Returns the value that an earlier attempt of a conditional write has left in `object`, or NULL.
 */
const struct crdt_value *node_attempt_value(const struct node_task *task,
                                            const struct crdt_object *object);
struct slice node_attempt_encode(struct node *node, const struct node_task *task,
                                 const struct node_attempt *attempt);
/* Sets idempotency.earlier if `bytes`, a value of the task's record, is a later attempt. Returns
 * false if it is an attempt of another request. */
bool node_attempt_note(struct node_task *task, struct slice bytes, const struct hash16 *request);
/* Returns what became of that attempt. `object` must include a quorum read of the key. */
enum attempt_effect node_attempt_effect(struct node *node, const struct node_task *task,
                                        const struct crdt_object *object);

static inline bool node_op_removes(const struct op *op)
{
    return op->kind == OP_DELETE || op_is_update(op, UPDATE_REMOVE);
}

/* node_away.c */
/* node_away_send sends a task's operation to an owner, who has until `until`. */
bool node_away_send(struct node *node, struct node_task *task, uint64_t to, instant until);
/* Records that the owner of a forwarded task was silent, or that its link broke. */
void node_away_failed(struct node *node, struct node_task *task);
/* node_away_is_at tells whether a task is at a lost peer and at no other. */
bool node_away_is_at(struct node *node, struct node_task *task, uint64_t peer);
/* node_away_answered learns from an answer; false: it declines, and another may still answer. */
bool node_away_answered(struct node *node, struct node_task *task, uint64_t peer,
                        const struct message_op_reply *reply, bool is_declined);
/* node_away_patience tells when a task that was just sent is looked at again; node_away_hedge then
 * asks a second owner if it is a slow read. False: the turn of those that were asked is over. */
instant node_away_patience(const struct node *node, const struct node_task *task);
bool node_away_hedge(struct node *node, struct node_task *task);

/* node_ballot.c */
/* Returns whether an operation is a conditional write that needs a Paxos round of its own. */
static inline bool node_ballot_is_needed(const struct op *op)
{
    return op->condition != 0 && node_op_is_eventual_write(op) && !op->kv.retime &&
           !op->kv.evicts && !op->kv.is_emptied && !op->kv.only_type;
}
/* Queues the task for its key. Returns true if it is not first: it begins again later, or failed.
 */
bool node_ballot_waits(struct node *node, struct node_task *task);
/* Removes the task from that queue, if it is in it, and wakes the next one. */
void node_ballot_leave(struct node *node, struct node_task *task);
/* Discards the ballot of an earlier attempt, and what that has read. */
void node_ballot_reset(struct node_task *task);
/* Returns true if the write would succeed on `object`, but has no valid ballot. The task then gets
 * one and reads again, or has failed, and `object` is undefined. */
bool node_ballot_holds(struct node *node, struct node_task *task, struct crdt_object *object);
/* Calls node_coord_apply, with the task's ballot as the dot if it has one. */
enum status node_ballot_apply(struct node *node, struct node_task *task,
                              struct crdt_object *object);
/* Returns true if a phase has ended with a status that calls for a new ballot, and starts over. */
bool node_ballot_retries(struct node *node, struct node_task *task, enum status status);

/* node_condition.c */
void node_coord_refused(struct node *node, struct node_task *task, enum status status);
void node_coord_wrote(struct node *node, const struct node_task *task,
                      const struct crdt_object *object, struct node_outcome *outcome);

/* node_coord.c */
void node_coord_begin(struct node *node, struct node_task *task);
bool node_coord_put(struct node *node, struct node_task *task);

/* node_fence.c */
/* Gives the next attempt of a forwarded write its id and its limit. */
void node_fence_begin(struct node *node, struct node_task *task, uint64_t timeout_us);
/* Notes that the latest attempt may still run, or may have been stored. */
void node_fence_abandon(struct node_task *task);
/* Convert the task's attempts to and from the field of MESSAGE_OP. */
struct slice node_fence_encode(struct node *node, const struct node_task *task);
void node_fence_decode(struct node_task *task, struct slice bytes);
/* Stores the limit of the abandoned attempt, if any, in `object`. It fails like a merge. */
enum status node_fence_raise(const struct node_task *task, struct crdt_object *object);
/* Marks the value that was just written under coord.dot with its attempt, and makes `object`
 * discard the value of the abandoned one. It fails like a merge. */
enum status node_fence_replace(struct node *node, const struct node_task *task,
                               struct crdt_object *object);
/* Checks the write that the task has applied to `object`. STALE: it must not be stored, because its
 * attempt may have been abandoned; away.needed_stamp is set. */
enum status node_fence_admits(struct node *node, struct node_task *task,
                              const struct crdt_object *object);
/* Returns whether an abandoned attempt can still replace the write that a quorum has just stored.
 */
bool node_fence_endangers(const struct node *node, const struct node_task *task, uint8_t replicas);

/* node_forward.c */
bool node_forward_is_first(struct node *node, const struct node_task *task,
                           const struct place_owners *owners, uint8_t rank);
bool node_forward_was_tried(const struct node_task *task, uint64_t id8);
/* node_forward_to starts an attempt. The last one may take all of a short timeout. */
bool node_forward_to(struct node *node, struct node_task *task, uint64_t to, bool is_last);
/* node_forward_owners writes the owners that a task may still go to, the best first. */
uint8_t node_forward_owners(struct node *node, const struct node_task *task,
                            const struct place_owners *owners, uint64_t *ordered);
void node_forward(struct node *node, struct node_task *task, const struct place_owners *owners);
/* Marks the owner of a waiting task as silent if nothing has come from it. False: no change. */
bool node_forward_note_silence(struct node *node, const struct node_task *task);
void node_forward_expired(struct node *node, struct node_task *task);

/* node_hot.c */
/* node_hot_get answers a read that one owner's word is enough for (node_local_get) from a copy of
 * the row. False: an owner has to be asked. */
bool node_hot_get(struct node *node, const struct op *op, ticket asker, struct slice row_key);
/* node_hot_answered learns what an owner has answered: it keeps what is read, if the key is hot,
 * and gives up what was written. */
void node_hot_answered(struct node *node, const struct node_task *task,
                       const struct node_outcome *outcome);

/* node_idempotency.c */
/* Lets a forwarded write that has been applied and cannot be repeated outlast its attempt. No other
 * coordinator could record its result, so every retry would fail. */
void node_idempotency_wrote(struct node *node, struct node_task *task);
bool node_idempotency_holds(struct node *node, struct node_task *task);
const struct node_outcome *node_idempotency_closes(struct node *node, struct node_task *task,
                                                   const struct node_outcome *outcome);
void node_idempotency_heard(struct node *node, struct node_task *child,
                            const struct node_outcome *outcome);

/* node_keep.c */
/* Returns whether a PUT keeps the expiry or the metadata of the value that it replaces. */
bool node_keep_is_wanted(const struct op *op);
/* Sets the expiry and the metadata of the value that a PUT writes in place of `old`, which is NULL
 * for a new key. False: the metadata is too large. */
bool node_keep_apply(struct node *node, const struct op *op, const struct crdt_value *old,
                     struct crdt_value *value);

/* node_local.c */
void node_local_owners(struct node *node, struct node_task *task,
                       const struct place_owners *owners);
bool node_local_put(struct node *node, struct node_task *task);

/* node_locate.c */
bool node_locate_is_over(struct node *node, struct node_task *task, struct place_owners *owners);
void node_locate_again(struct node *node, struct node_task *task);

/* node_order.c */
enum status node_order_begin(struct node *node, struct node_task *task);
/* Tells whether a write was begun before the keys of its namespace had an order: it begins anew. */
bool node_order_is_late(const struct node *node, const struct node_task *task);
bool node_order_is_open(struct node *node, const struct node_task *task,
                        const struct quorum_output *done);
/* Notes the revision and the lock that a client's read found before it waits for a Paxos round. */
void node_order_note(struct node *node, struct node_task *task, const struct quorum_output *done);

/* node_quorum.c */
bool node_gc_is_apart(struct node *node, uint64_t request, const struct quorum_answer *answer);

/* node_record.c */
struct hash16 node_record_body(struct node *node, const struct node_task *task);
/* Returns the metadata of the task's record: a struct row_retry (rows.h) if the task has one, and
 * `value`, the object that the write returns, if it fits. */
struct slice node_record_meta(struct node *node, const struct node_task *task, struct slice value);
/* Returns the `value` in such metadata, or nothing. */
struct slice node_record_value(struct slice meta);
/* Returns whether a record with another hash is that of the task's request in another cluster. */
bool node_record_is_restored(const struct node_task *task, const struct crdt_value *stored);
void node_record_write(struct writer *out, const struct node_record *value);
bool node_record_read(struct slice bytes, struct node_record *value);
/* Returns whether the value `at` of an idempotency record still counts. */
bool node_record_is_live(const struct node *node, const struct crdt_object *record, uint16_t at);
bool node_record_keep(struct node_task *task, const struct node_outcome *outcome);
struct node_outcome *node_record_kept(struct node *node, const struct node_task *task);
bool node_idempotency_may_repeat(const struct op *op);

/* node_record_reply.c */
/* Sets `failure` to the part of an outcome's object that a retry must receive too. Returns false
 * unless the request is for a table or consists of Redis commands. */
bool node_record_failure(struct node *node, const struct op *op, struct slice object,
                         struct slice *failure);
bool node_record_is_unverified(struct node *node, const struct op *op,
                               const struct node_outcome *outcome);
struct slice node_record_reply(struct node *node, const struct node_record *done, bool is_table);

/* node_retry.c: schedules another attempt of a task that is about to fail; false: it must fail. */
bool node_retry(struct node *node, struct node_task *task, const struct node_outcome *outcome);

/* node_serve.c */
void node_task_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message);

/* node_session.c */
enum status node_session_read(struct node *node, struct node_task *task,
                              struct quorum_request *request, struct dot *dots);
enum status node_session_above(struct node *node, const struct op *op, uint64_t *above);
bool node_session_waits(struct node *node, struct node_task *task, enum status status);
bool node_session_elsewhere(struct node *node, struct node_task *task, enum status status);
bool node_session_restarts(struct node *node, struct node_task *task);
void node_session_next(struct node *node, struct node_task *task, const struct quorum_output *done,
                       struct node_outcome *outcome);
void node_session_replayed(struct node *node, struct node_task *task, struct dot dot,
                           struct node_outcome *outcome);

/* node_promise.c */
/* Returns the id of the task's row, and at least the highest ballot that was promised for it. */
uint64_t node_promise_row(const struct node *node, const struct node_task *task);
uint64_t node_promise_of(const struct node *node, const struct node_task *task);
/* Promises a ballot. OK: the task's `stored` handler is called in STEP_START when that is durable.
 * CONFLICT: the ballot is too low. READ_ONLY, OVERLOAD: it cannot be stored. */
enum status node_promise_make(struct node *node, struct node_task *task, uint64_t ballot);
/* Returns OK if a replica that holds `row` may accept a conditional write. */
enum status node_promise_admits(struct node *node, const struct node_task *task,
                                const struct crdt_object *row, const struct crdt_object *written);

/* node_sloppy.c */
void node_sloppy_request(struct node *node, struct node_task *task, struct quorum_request *request,
                         struct quorum_owner *room);
struct slice node_sloppy_ballot(struct node *node, const struct quorum_output *ask,
                                uint8_t room[SYNC_BALLOT_SIZE_MAX]);
enum status node_sloppy_admits(struct node *node, uint64_t peer, const struct message_put_obj *put,
                               bool *is_fallback);
void node_sloppy_took(struct node *node, const struct node_task *task);

/* node_traced.c */
bool node_is_traced(const struct hash16 *trace);
void node_traced_done(struct node *node, const struct hash16 *trace, instant started,
                      struct node_outcome *outcome);

/* node_sequencer.c */
/* Returns whether an operation is an eventual write whose reply depends on all earlier ones. */
bool node_is_sequenced(const struct node *node, const struct op *op);
/* The coordinator has made a write. Sets coord.sequenced if replicas must check it. */
void node_sequencer_wrote(struct node *node, struct node_task *task);
/* Returns whether a retry may merge the coordinator's `row` into the object that it has written.
 * That must not hide a conflict from the replicas. Uses object_b. */
bool node_sequencer_may_resend(struct node *node, const struct node_task *task,
                               const struct crdt_object *row);
/* Returns whether a replica that holds `row` may acknowledge a write. */
bool node_sequencer_admits(struct node *node, const struct node_task *task,
                           const struct crdt_object *row, const struct crdt_object *written);
/* Returns how many roots of collections this peer has deleted in the task's partition. */
uint32_t node_sequencer_root_deletes(const struct node *node, const struct node_task *task);
/* Sets coord.is_created for the delete of a collection's root. Of concurrent deletes that have
 * removed elements, the first to get here counts the key. So does one that finds another type in
 * `row`. UNKNOWN_OUTCOME: another peer has deleted the root, and may or may not have counted it. */
enum status node_sequencer_delete_root(struct node *node, struct node_task *task,
                                       const struct crdt_object *row);

/* node_update.c */
/* What the row at hand means for an update (node_update.c). */
enum node_update_next {
    UPDATE_WRITE,   /* go on as any write does */
    UPDATE_READ,    /* nothing is here: ask the others before a type is given */
    UPDATE_ELEMENT, /* the head is as it should be: now the row of the element */
};

bool node_update_is_repeatable(const struct op *op);
void node_update_reset(struct node_task *task);
void node_update_begin(const struct node *node, struct node_task *task);
/* Returns true if the task starts again, because its element's root may have been deleted. */
bool node_update_rechecks_root(struct node *node, struct node_task *task);
/* Returns whether the task is writing a root, while its condition is that the element is absent. */
bool node_update_defers_condition(const struct node_task *task);
void node_update_element(struct node *node, struct node_task *task);
enum node_update_next node_update_next(struct node *node, const struct node_task *task,
                                       enum status status, struct slice row);
enum status node_update_removal(struct node *node, const struct op *op,
                                const struct crdt_object *object,
                                const struct crdt_context *context, struct slice *removal);
enum status node_update_apply(struct node *node, struct node_task *task, struct crdt_object *object,
                              uint64_t above);
struct slice node_update_head_of(struct node *node, struct crdt_object *object);
bool node_update_commits_first(const struct node_task *task);
void node_update_commit(struct node *node, struct node_task *task, const struct hash16 *before);

/* node_verify.c */
void node_verify_show(struct node *node, const struct node_task *task, struct slice packed,
                      struct result *result);
void node_verify_begin(struct node *node, struct node_task *task);
bool node_verify_answered(struct node *node, uint64_t request, const struct quorum_answer *answer);

#endif
