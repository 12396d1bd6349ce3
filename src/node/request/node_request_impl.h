/* node_request_impl.h: what the files of request offer each other; each is explained where it is
 * defined. */
#ifndef GOSSAMER_NODE_REQUEST_IMPL_H
#define GOSSAMER_NODE_REQUEST_IMPL_H

#include "node_request.h"

/* The partition's number of a row that is restored: whoever does it wants it, whatever was
 * collected since. */
#define GC_RESTORED UINT32_MAX

/* Bytes of each row in a picture of the mesh, of a key at least so many (node_picture.c). */
#define PICTURE_MEMBER 21u
#define PICTURE_FLOW 24u
#define PICTURE_KEY 11u
#define PICTURE_SAMPLE 28u
#define PICTURE_NOTE 34u
#define PICTURE_USAGE 28u

/* One peer's or one subtree's part of a listing (node_page.c). */
struct node_page {
    enum status status;
    struct slice items;
    bool is_last, has_passed;
};

/* node_available.c */
/* Returns whether a peer is known to be recovering a partition. */
bool node_available_lacks(const struct node *node, uint64_t id8, uint32_t partition);
/* Returns a hash of who is recovering which partitions: the same at every peer, 0 if none is. */
uint64_t node_available_recovery(const struct node *node);
/* Returns whether a peer counts in reads of a partition: it is up, and not recovering it. */
bool node_available_reads(struct node *node, uint64_t id8, uint32_t partition);
void node_available_show(struct node *node, struct result_cluster *cluster);
/* A peer has sent the bitmap of the partitions that it is recovering; empty: none. */
void node_available_reported(struct node *node, uint64_t peer, struct slice partitions);

/* node_away.c */
/* node_away_send sends a task's operation to an owner, who has until `until`. */
bool node_away_send(struct node *node, struct node_task *task, uint64_t to, instant until);
/* node_away_failed: whoever it is at was silent, or its link broke. node_away_left: the answer is
 * not needed any more. */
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

/* node_balance.c */
/* node_balance_rank writes the order in which to ask peers for a task. */
void node_balance_rank(struct node *node, const struct node_task *task, const uint64_t *ids,
                       uint8_t count, uint8_t *order);
/* node_may_ask counts a question to an owner, and tells whether there is a budget for it. The other
 * two are quorum's: the same for its questions, and how they ended. */
bool node_may_ask(struct node *node, enum quorum_why why, bool is_read);

/* node_census.c */
const struct result_cell *node_census_cells(struct node *node, const struct node_task *task,
                                            uint32_t *count);
bool node_census_is_open(struct node *node, const struct node_task *task);
void node_census_ask(struct node *node, struct node_task *task);
bool node_census_goes_on(struct node *node, struct node_task *task);
void node_census_end(struct node *node, struct node_task *task);
void node_census_tell(struct node *node, struct node_task *task, uint32_t missing);

/* node_cluster.c */
void node_query_member(struct node *node, const struct swim_view *view,
                       struct result_member *member);

/* node_collect.c */
void node_collect_row(struct node *node, struct node_group *group, const struct result_item *item);
bool node_collect_step(struct node *node, struct node_group *group);
bool node_collect_show(struct node *node, struct node_group *group);

/* node_condition.c */
void node_coord_refused(struct node *node, struct node_task *task, enum status status);
void node_coord_wrote(struct node *node, const struct node_task *task,
                      const struct crdt_object *object, struct node_outcome *outcome);

/* node_canvas.c */
/* node_picture_ask fills in what is asked of the past, node_picture_show shows what all said. */
void node_picture_ask(struct node *node, const struct op *op, struct message_mesh *ask);
void node_picture_show(struct node *node, const struct node_task *task, struct result *result);

/* node_coord.c */
bool node_coord_reads_first(const struct node_task *task);
void node_coord_begin(struct node *node, struct node_task *task);
bool node_coord_put(struct node *node, struct node_task *task);
void node_coord_row(struct node *node, struct node_task *task, enum status status,
                    struct slice object);
bool node_gc_forgets(struct node *node, struct node_task *task, const struct crdt_object *row);

/* node_copies.c */
/* node_copies_follow brings up to date how many copies are there; node_copies_message: a peer asks
 * what we speak for, or tells what it does. */
void node_copies_follow(struct node *node);
void node_copies_message(struct node *node, uint64_t peer, const struct message_mesh *mesh);

/* node_erase.c */
/* node_erase_job tells of the last deletion; false: there was none. */
bool node_erase_job(struct node *node, struct result_job *job);
void node_erase_cancel(struct node *node);
void node_erase_pause(struct node *node, bool is_paused);
void node_erase_listed(struct node_group *group, const struct quorum_output *done);
bool node_erase_takes_over(struct node *node, struct node_group *group);
bool node_erase_step(struct node *node, struct node_group *group);
bool node_erase_rests(struct node *node, struct node_group *group);
/* node_erase_start begins a deletion. With op->wait_ms its client hears of the end, else the caller
 * tells it. */
enum status node_erase_start(struct node *node, const struct op *op, ticket asker);

/* node_erase_wait.c */
/* node_erase_tell tells who waits for a deletion how it ended, if somebody does. */
void node_erase_tell(struct node *node, const struct node_task *task, enum job_state state);
/* node_erase_goes_on answers a DELETE that outlives its request. */
void node_erase_goes_on(struct node *node, const struct node_task *task, bool is_later);
/* node_erase_later notes a deletion for when the present one has ended. False: too many wait. */
bool node_erase_later(struct node *node, const struct op *op, ticket asker);

/* node_events.c */
void node_events_show(struct node *node, struct result *result);

/* node_forward.c */
bool node_forward_is_first(struct node *node, const struct node_task *task,
                           const struct place_owners *owners, uint8_t rank);
bool node_forward_was_tried(const struct node_task *task, uint64_t id8);
bool node_forward_to(struct node *node, struct node_task *task, uint64_t to);
/* node_forward_owners writes the owners that a task may still go to, the best first. */
uint8_t node_forward_owners(struct node *node, const struct node_task *task,
                            const struct place_owners *owners, uint64_t *ordered);
void node_forward(struct node *node, struct node_task *task, const struct place_owners *owners);
void node_forward_expired(struct node *node, struct node_task *task);

/* node_gather.c */
/* Replies with the rows gathered so far as the last page. */
void node_gather_end(struct node *node, struct node_task *task);
uint32_t node_gather_last(struct node *node, uint32_t partition);
void node_gather(struct node *node, struct node_task *task, const struct quorum_output *done);

/* node_group.c */
void node_group_end(struct node *node, struct node_task *parent);
bool node_group_child(struct node *node, struct node_group *group, const struct op *op);
struct op node_group_op(const struct node_group *group, enum op_kind kind);
void node_group_finish(struct node *node, struct node_group *group);
void node_group_expired(struct node *node, struct node_task *parent);
struct node_group *node_group_of(struct node *node, unsigned index, uint32_t number);
void node_group_heard(struct node *node, struct node_group *group, const struct op *op,
                      const struct node_outcome *outcome);
void node_group_run(struct node *node, struct node_group *group);

/* node_head.c */
enum status node_head_decode(const struct node_task *task, struct slice row,
                             struct crdt_object *object);
enum status node_head_row(struct node *node, struct node_task *task, struct slice row_key,
                          struct slice *object);
bool node_task_merges(const struct node_task *task);

/* node_hot.c */
/* node_hot_get answers a read that one owner's word is enough for (node_local_get) from a copy of
 * the row. False: an owner has to be asked. */
bool node_hot_get(struct node *node, const struct op *op, ticket asker, struct slice row_key);
/* node_hot_answered learns what an owner has answered: it keeps what is read, if the key is hot,
 * and gives up what was written. */
void node_hot_answered(struct node *node, const struct node_task *task,
                       const struct node_outcome *outcome);

/* node_jobs.c */
void node_jobs_finish(struct node *node, struct node_task *task);

/* node_keys_ask.c */
void node_keys_look(struct node *node, struct node_task *task, bool is_over);

/* node_list.c */
bool node_list_asks_all(struct node *node, struct node_task *task);

/* node_local.c */
bool node_local_is_enough(const struct node *node, const struct op *op);
void node_local_owners(struct node *node, struct node_task *task,
                       const struct place_owners *owners);
bool node_local_put(struct node *node, struct node_task *task);
void node_local_stored(struct node *node, struct node_task *task, enum status status);

/* node_locate.c */
void node_locate(struct node *node, struct node_task *task);
bool node_locate_is_over(struct node *node, struct node_task *task, struct place_owners *owners);
void node_locate_again(struct node *node, struct node_task *task);

/* node_idempotency.c */
bool node_idempotency_holds(struct node *node, struct node_task *task);
const struct node_outcome *node_idempotency_closes(struct node *node, struct node_task *task,
                                                   const struct node_outcome *outcome);
void node_idempotency_heard(struct node *node, struct node_task *child,
                            const struct node_outcome *outcome);

/* node_order.c */
enum status node_order_begin(struct node *node, struct node_task *task);
/* Tells whether a write was begun before the keys of its namespace had an order: it begins anew. */
bool node_order_is_late(const struct node *node, const struct node_task *task);
bool node_order_is_open(struct node *node, const struct node_task *task,
                        const struct quorum_output *done);
/* Notes the revision and the lock that a client's read found before it waits for a Paxos round. */
void node_order_note(struct node *node, struct node_task *task, const struct quorum_output *done);

/* node_owners.c */
struct node_found *node_owners_found(struct node *node, uint32_t partition);
bool node_owners_known(struct node *node, uint32_t partition, struct place_owners *owners,
                       uint64_t *layout);
uint32_t node_located_last(struct node *node, uint32_t partition);
bool node_owner_may_answer(struct node *node, uint64_t id8);
void node_locate_forget(struct node *node, uint64_t prefix);

/* node_page.c */
void node_page_answer(struct node *node, uint64_t peer, uint64_t request,
                      const struct node_page *page);

/* node_pause.c */
void node_jobs_told(struct node *node, const struct message_jobs *told);

/* node_quorum.c */
bool node_gc_is_apart(struct node *node, uint64_t request, const struct quorum_answer *answer);

/* node_record.c */
struct hash16 node_record_body(struct node *node, const struct node_task *task);
struct slice node_record_row(const struct op *op, uint8_t room[NODE_RECORD_NAME_MAX]);
void node_record_write(struct writer *out, const struct node_record *value);
bool node_record_read(struct slice bytes, struct node_record *value);
bool node_record_keep(struct node_task *task, const struct node_outcome *outcome);
struct node_outcome *node_record_kept(struct node *node, const struct node_task *task);
bool node_idempotency_may_repeat(const struct op *op);
enum outcome node_idempotency_outcome(const struct op *op, const struct node_outcome *outcome);

/* node_replace.c */
#define PAGES_REPLACE 1u /* the number of every restore, for pages */
enum status node_replace(struct node *node, uint64_t number);

/* What a restore does with one row of an eventually consistent namespace. */
struct restore_plan {
    struct slice present, archived; /* encoded; `present` is empty if the owners have no row */
    uint64_t replace;               /* as in the op */
    /* Differs after each event that may hide a tombstone from a quorum read, and is the same for
     * repeated attempts otherwise. 0: there has been no such event. */
    uint64_t epoch;
    uint64_t stamp; /* not 0: a fresh timestamp, which a value needs to win by last writer wins */
    enum restore_step {
        RESTORE_WRITE, /* node->object_a is to be written */
        RESTORE_SAME,  /* the cluster has the archived values, or neither has any */
        RESTORE_KEEP,  /* the cluster has other values, which stay */
    } step;
};
/* Sets plan->step. OK; BAD; else as crdt_object_merge. Uses all three scratch objects. */
enum status node_restore_plan(struct node *node, struct restore_plan *plan);

/* node_replica.c */
void node_replica_show(struct node *node, struct node_task *task, enum status status,
                       struct slice object);
void node_replica_merge(struct node *node, struct node_task *task, enum status status,
                        struct slice row);

/* node_reply.c */
void node_value_show(const struct crdt_value *value, struct result_value *shown);
void node_reply_values(struct node *node, const struct op *op, struct slice bytes,
                       struct result *result);

/* node_restore.c */
/* The round about a row is over, and so is the task that asked for it. */
void node_restore_changed(struct node *node, struct node_task *change,
                          const struct node_outcome *outcome);
/* An owner has answered a scan with the GC epoch of its partition. */
void node_restore_epoch(struct node *node, uint64_t request, uint32_t gc);
void node_restore_begin(struct node *node, struct node_task *task);
bool node_rows_located(struct node *node, struct node_task *task);
void node_rows_begin(struct node *node, struct node_task *task);
void node_restore_ended(struct node *node, struct node_task *child, enum status status);

/* node_scan.c */
/* Marks the owners that a scan waited for in vain, so that the next scans ask them last. */
void node_scan_note_silent(struct node *node, const struct node_task *task,
                           const struct quorum_output *done);
void node_scan_begin(struct node *node, struct node_task *task);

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
struct slice node_session_same(struct node *node, const struct op *op);

/* node_settings.c */
void node_space_listed(struct node *node, struct node_task *task, const struct quorum_output *done);

/* node_sloppy.c */
void node_sloppy_request(struct node *node, struct node_task *task, struct quorum_request *request,
                         struct quorum_owner *room);
struct slice node_sloppy_ballot(struct node *node, const struct quorum_output *ask,
                                uint8_t room[SYNC_BALLOT_SIZE_MAX]);
enum status node_sloppy_admits(struct node *node, uint64_t peer, const struct message_put_obj *put,
                               bool *is_fallback);
void node_sloppy_took(struct node *node, const struct node_task *task);

/* node_span.c */
bool node_span_is_wide(const struct node *node, const struct node_task *task);
void node_span_begin(struct node *node, struct node_task *task,
                     struct quorum_list_request *request);
uint8_t node_span_of(const struct node *node, uint64_t to);
void node_span_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message_list *list);
void node_span_done(struct node *node, struct node_task *task, const struct quorum_output *done);

/* node_sweep.c */
bool node_group_after(struct node_group *group, struct slice path);
bool node_group_scan(struct node *node, struct node_group *group, uint32_t limit);
struct slice node_group_path(const struct node_group *group, struct slice name);
void node_group_scanned(struct node *node, const struct node_task *child,
                        const struct result *page);
bool node_sweep_step(struct node *node, struct node_group *group);
bool node_sweep_list(struct node *node, struct node_group *group);

/* node_task.c */
void node_task_row(struct node *node, struct node_task *task, enum status status,
                   struct slice object);

/* node_traced.c */
bool node_is_traced(const struct hash16 *trace);
/* Of the task with this request number; zero: it has none, or is gone. */
struct hash16 node_trace_of(struct node *node, uint64_t id);
void node_traced_done(struct node *node, const struct hash16 *trace, instant started,
                      struct node_outcome *outcome);

/* node_update.c */
bool node_update_is_repeatable(const struct op *op);
bool node_update_observes(const struct node_task *task);
void node_update_reset(struct node_task *task);
void node_update_begin(struct node_task *task);
void node_update_element(struct node *node, struct node_task *task);
enum node_update_next node_update_next(struct node *node, const struct node_task *task,
                                       enum status status, struct slice row);
enum status node_update_apply(struct node *node, struct node_task *task, struct crdt_object *object,
                              uint64_t above);
struct slice node_update_head_of(struct node *node, struct crdt_object *object);
bool node_update_commits_first(const struct node_task *task);
void node_update_commit(struct node *node, struct node_task *task, const struct hash16 *before);
void node_update_committed(struct node *node, struct node_task *task, enum status status);
void node_update_show(const struct crdt_object *object, struct result *result);

/* node_values.c */
void node_values_listed(struct node_group *group, const struct quorum_output *done);
void node_values_read(struct node *node, struct node_group *group, const struct op *read,
                      const struct node_outcome *outcome);
bool node_values_step(struct node *node, struct node_group *group);
bool node_values_show(struct node *node, struct node_group *group);

/* node_verify.c */
struct result_owner *node_verify_rows(const struct node_task *task, uint32_t *count);
void node_verify_show(struct node *node, const struct node_task *task, struct slice packed,
                      struct result *result);
void node_verify_finish(struct node *node, struct node_task *task);
void node_verify_begin(struct node *node, struct node_task *task);
bool node_verify_answered(struct node *node, uint64_t request, const struct quorum_answer *answer);
void node_lag_ask(struct node *node, const struct node_task *task, uint64_t to);

/* node_mesh.c */
/* node_mesh_finish shows what came. node_mesh_facts gives all of it, node_mesh_next what one peer
 * said; false: there is no more. Both live in the arena. */
void node_mesh_finish(struct node *node, struct node_task *task);
struct reader node_mesh_facts(struct node *node, const struct node_task *task);
bool node_mesh_next(struct reader *all, uint64_t *peer, struct reader *facts);

/* node_spaces.c */
/* node_spaces_tell says what this peer holds, node_spaces_show what all do. */
struct slice node_spaces_tell(struct node *node);
void node_spaces_show(struct node *node, const struct node_task *task, struct result *result);
/* node_listeners.c */
/* node_listeners_ask spells the question of a client. node_listeners_tell says what this peer knows
 * of one, node_listeners_show what all do. */
struct slice node_listeners_ask(struct node *node, const struct op *op);
struct slice node_listeners_tell(struct node *node, struct slice question);
void node_listeners_show(struct node *node, const struct node_task *task, struct result *result);

/* node_spaces_once gives for what all copies that are there sum up to what one copy of each does.
 */
uint64_t node_spaces_once(const struct node *node, uint64_t sum, uint32_t replicas);

/* node_pace.c */
/* node_pace_done counts a request of a client that was answered. */
void node_pace_done(struct node *node, const struct op *op, instant started, enum status status);
/* node_pace_mark gives the time that rates go by: what is in `now` and not in marks[0] came in it.
 * node_pace_rate makes a rate of a count: thousandths a second. node_pace_now gives those of
 * requests. */
uint64_t node_pace_mark(struct node *node);
uint32_t node_pace_rate(uint64_t count, uint64_t time_us);
struct mesh_sample node_pace_now(struct node *node, uint64_t time_us);

/* node_picture.c */
/* node_picture_tell says what this peer sees and does. */
struct slice node_picture_tell(struct node *node, const struct message_mesh *ask);

/* node_retry.c: schedules another attempt of a task that is about to fail; false: it must fail. */
bool node_retry(struct node *node, struct node_task *task, const struct node_outcome *outcome);

#endif
