/* node_move.h: the door of move: who carries which partition where. Our own place on the list, what
 * follows from it for rows here and elsewhere, and peers that are given up. */
#ifndef GOSSAMER_NODE_MOVE_H
#define GOSSAMER_NODE_MOVE_H

#include "runtime/node_core.h"
#include "repair/node_repair.h"
#include "node_handoff.h"
#include "node_misplaced.h"

/* --- node_move.c */

/* Tells whether a partition has what it needs before this peer may leave `state`. */
bool node_move_is_whole(struct node *node, uint32_t partition, enum place_state state);
/* Only who owns something hands it over. A peer that is JOINING counts for nothing yet: as LEAVING
 * it would stand in base, with copies it has not pulled. CONFLICT: nobody else would hold the data.
 */
enum status node_leave(struct node *node);

/* --- node_cell.c */

/* A peer says which cell it is in. Tells whether it is on our list and we on its. While deletes are
 * on their way to the disk nothing may make us an owner (node_drop.c): we shall hear it again. */
bool node_cell_heard(struct node *node, uint64_t peer, const struct message_table *table);
/* Compares lists with other cells now and then, and looks whether ours has to split or merge. */
void node_cell_tick(struct node *node);

/* --- node_drop.c */

/* A write of a row has ended. */
void node_drop_stored(struct node *node, const struct node_write *done, struct slice row_key,
                      enum status status);

/* --- node_farewell.c */

/* The table of a peer: has it our record? It has what is in ranges that do not differ. */
void node_farewell_heard(struct node *node, uint64_t id8, uint64_t differs, struct slice places);

/* --- node_forget.c */

/* Called when a member is alive no more, and each second. */
void node_forget_watch(struct node *node);
/* A peer asks whether we agree to forget another. */
void node_forget_asked(struct node *node, uint64_t peer, const struct message_forget_ask *ask);
/* One agrees. */
void node_forget_acked(struct node *node, uint64_t peer, const struct message_forget_ack *ack);
/* `is_told`: an operator has decided, and answers for what only that peer held. */
void node_forget_put(struct node *node, uint64_t subject, bool is_told);
/* Tells whether most peers of the list are out of sight: perhaps it is we who are cut off, and
 * those who seem dead go on without us. */
bool node_forget_is_blind(struct node *node);
/* An operator forgets a dead peer and answers for what only it held. OK; MISSING: not on the list;
 * CONFLICT: it is not dead; NOT_READY. */
enum status node_forget_now(struct node *node, uint64_t id8);

/* --- node_gone.c */

/* swim asks: is a member that is away to keep its place in a full table? */
bool node_gone_is_missed(void *context, uint64_t id8);
/* A member gave its place in the table to another. */
void node_gone_member(struct node *node, uint64_t id8, struct slice id);
/* Called each second. */
void node_gone_watch(struct node *node);
/* What `sys` told at a start: all that was stamped before the newest of it. */
void node_gone_boot(struct node *node);

/* --- node_handoff.c */

/* Tells whether we hold rows of a partition that others own. */
bool node_handoff_is_left(struct node *node, uint32_t partition);
/* Offers everything anew: the store was opened again. */
void node_handoff_reset(struct node *node);
/* Tells whether a peer may pull a partition from us that neither of us shares. */
bool node_handoff_offers(void *context, uint64_t peer, uint16_t partition);
/* An owner holds what it was offered. */
void node_handoff_taken(struct node *node, uint64_t peer, const struct message_hand_taken *taken);

/* --- node_new_owner.c */

/* Tells whether this peer is to own a partition that it does not own in base. */
bool node_new_owner_gains(struct node *node);
/* Looks whether we have taken over the share of a peer that was given up. */
void node_new_owner_tick(struct node *node);

/* --- node_left.c */

/* An owner is ahead of us. True: all of them are that are there. What one said may change while
 * others speak, so all are asked together, and again after a while. */
bool node_gc_left_is_old(struct node *node, uint64_t peer, uint32_t partition);

/* --- node_lack.c */

/* Where something is strong and this peer lost promises, it begins another life on the list. */
void node_lack_follow(struct node *node);
/* Returns whether this process has found that rows were lost on all their replicas. */
bool node_has_lost_rows(const struct node *node);

/* --- node_marks.c */

/* Forgets everything: this peer's own part in the layout begins anew. */
void node_marks_reset(struct node *node);

/* --- node_owed.c */

/* Returns whether garbage collection of a partition need not wait for any peer's handoff. */
bool node_owed_is_settled(struct node *node, uint32_t partition);
/* A peer asks what may be missing there, or says that it has nothing of ours. */
void node_owed_message(struct node *node, uint64_t peer, const struct message *message);

/* --- node_sequence.c */

/* All of `sys` is read: catches up on the links that were established meanwhile. */
void node_sequence_booted(struct node *node);
/* A peer announces its sequence, or returns ours. */
void node_sequence_message(struct node *node, uint64_t id8, const struct message_sequence *message);

/* --- node_ownerless.c */

/* Makes some peers owners again if all owners have been forgotten. Call it once a second. */
void node_ownerless_tick(struct node *node);

/* --- node_place.c */

/* News of the placement list. */
void node_place_received(struct node *node, struct slice bytes);
/* Puts our own record in a new state. */
void node_place_set(struct node *node, enum place_state state);
/* Gives us another weight. */
void node_place_weigh(struct node *node, uint16_t weight);
/* Puts a change of a replication factor at the end of the queue. All zero withdraws ours. */
void node_place_resize(struct node *node, struct place_resize resize);
/* Host or zone were changed in the settings before this start: our place moves as that of a peer
 * does which is given another weight. Looked at each second, since all peers have to be able to
 * read it, and other moves of ours come first. */
void node_place_label(struct node *node);
/* A peer that belongs to a cluster and is not on its list asks for a share. */
void node_place_start(struct node *node);
/* All that goes by the cell follows the list. */
void node_cell_follow(struct node *node);

/* --- node_preview.c */

/* Tells what a change of peers would move, and changes nothing. */
void node_preview(struct node *node, const struct op *op, struct result *result);

/* --- node_resize.c */

/* Returns whether this peer may start a change of a replication factor. UNSUPPORTED: the cluster
 * has split into cells. BUSY: this peer is moving, or the class is
 * already changing. PERMISSION: too many peers are down. */
enum status node_resize_check(struct node *node, struct place_resize resize);
/* Returns the change that this peer coordinates, or all zero. */
struct place_resize node_resize_own(const struct node *node);
/* Cancels that change, if there is one. */
void node_resize_cancel(struct node *node);
/* Returns whether the current move changes the replication factor of this partition. */
bool node_resize_covers(const struct node *node, uint32_t partition);

/* --- node_misplaced.c */

/* Something may be astray: looks at all rows, soon. */
void node_misplaced_wake(struct node *node);
/* A misplaced row that was carried to its owners is there, or not. */
void node_misplaced_ended(struct node *node, struct node_task *child, enum status status);
void node_misplaced_reloaded(struct node *node, struct node_task *child, enum status status,
                             struct slice object);
/* Returns an unreachable peer for which the moving namespaces are waiting, or 0. */
uint64_t node_space_move_awaits(struct node *node);

/* --- node_swept.c */

/* The settings of namespaces changed, or were read: brings all that depends on classes up to
 * date. Written to disk at once, like a placement record: rows are counted under it. */
void node_classes_changed(struct node *node, const struct space_record *record, bool is_received);
/* Tells whether no peer holds a misplaced row any more, which could bring back what is collected;
 * else asks those that have not said so. */
bool node_classes_are_settled(struct node *node);
/* A question whether everybody has followed the last change of classes, or its answer. */
void node_classes_message(struct node *node, uint64_t peer, const struct message *message);

/* --- node_take.c */

/* This peer may have received a row that it does not own. */
void node_handoff_wake(struct node *node);
/* Returns whether a sweep has found no misplaced row since the replica classes last changed. */
bool node_misplaced_is_swept(const struct node *node);

/* --- node_move_jobs.c */
bool node_move_job_runs(struct node *node, enum job_kind kind);
/* Fills in the job of the kind `job->kind`. False: there is none. */
bool node_move_job(struct node *node, struct result_job *job);
/* Returns the peer whose move is the cause of a job. */
uint64_t node_move_job_peer(const struct node *node, enum job_kind kind);
/* Notes which jobs have begun or ended. */
void node_jobs_watch(struct node *node);
/* Returns whether this peer is taking rows from others. */
bool node_jobs_can_pause(struct node *node);

#endif
