/* node_gc.h: the door of gc: rows nobody needs any more, which all owners of a partition drop at
 * once or not at all (node_gc.c), and the names under which this peer writes (node_actor.c). */
#ifndef GOSSAMER_NODE_GC_H
#define GOSSAMER_NODE_GC_H

#include "runtime/node_core.h"

/* --- node_gc.c */

/* A message about a round, or about numbers. */
void node_gc_message(struct node *node, uint64_t peer, const struct message *message);
/* Starts a search for expired keys if one is due, and continues it with a page of rows. */
void node_gc_expiry_tick(struct node *node);

/* --- node_actor.c */

/* The dot of a new write of the task's row, above the stamp `above`. */
struct dot node_actor_dot(struct node *node, const struct node_task *task, uint64_t above);
/* This peer may have lost a row of the partition, or what it wrote to it. */
void node_actor_end(struct node *node, uint32_t partition);
/* Does the same for all partitions, because the timestamps of this peer are about to fall. */
void node_actors_end(struct node *node);
/* Tells whether an actor wrote in this opening of the store. */
bool node_actor_is_ours(const struct node *node, uint32_t partition, uint64_t actor);

/* --- node_gc_anew.c */

/* An owner is OUT by another's word, and this peer saw nothing of its going. */
void node_gc_unseen(struct node *node);
/* All owners were forgotten, so any of them may hold the only copy of an acknowledged write. */
void node_gc_all_unseen(struct node *node);
/* Returns the number of forgotten peers that may still return. */
uint32_t node_gc_awaited(const struct node *node);
/* Lowers this peer's GC epochs to those of its last votes. The owners may not know of its failed
 * rounds, and may have used the same epochs to drop tombstones. A restart repeats this, because it
 * loads the placement list after the epochs. */
void node_gc_was_forgotten(struct node *node);
/* The layout changed. */
void node_gc_anew(struct node *node);
/* The only replica of a partition has lost its data, and with it any record of forgotten owners. */
void node_gc_anew_lost(struct node *node, uint32_t partition);
/* Returns whether the effects of these two calls are on disk. If not, the tick writes them. */
bool node_gc_anew_is_saved(const struct node *node);
void node_gc_anew_tick(struct node *node);
/* Returns whether a forgotten peer may still return. */
bool node_gc_is_awaiting(const struct node *node);

/* --- node_gc_drop.c */

/* A row of `sys` read at the start. A purge that was cut short leaves rows missing. */
void node_gc_boot_row(struct node *node, struct slice key, struct slice body);

/* --- node_gc_history.c */

/* Notes a row that is being written, in case history needs it. Returns whether it is a tombstone
 * that history holds, which needs no round until the horizon moves. */
bool node_gc_note_history(struct node *node, uint32_t partition, struct slice row_key,
                          const struct crdt_object *object);
/* Returns whether a row is a retained version that no policy needs any more. A replica may drop
 * such a row by itself, and does not fetch it from others. */
bool node_gc_is_expired_version(struct node *node, struct slice ns, struct slice name,
                                const struct crdt_object *object);
/* Notes a row that another replica lacks. It will refuse an expired version, so that is dropped. */
void node_gc_note_given(struct node *node, uint32_t partition, struct slice row_key,
                        struct slice bytes);
/* Schedules rounds where namespaces with these bits (node_history_bit) have such rows. */
void node_gc_release_history(struct node *node, uint64_t namespaces);
/* Assumes that every partition has some, because they were not noted before a start. */
void node_gc_recall_history(struct node *node);

/* --- node_gc_level.c */

/* The number of the last round in the partition of a key. */
uint32_t node_gc_number_of(struct node *node, struct slice ns, struct slice key);
/* Returns the time before which the writes of a partition leave tombstones that are not collected,
 * because a forgotten peer may return; 0: there is none. */
uint64_t node_gc_kept_ms(const struct node *node, uint32_t partition);
/* Tells whether older rows of a partition are being dropped. */
bool node_gc_purges(struct node *node, uint32_t partition);
/* The same for the partition of a key. */
bool node_gc_is_purging(struct node *node, uint64_t hash_prefix);
/* Returns whether a partition has an old GC epoch, and such partitions are being purged. */
bool node_gc_awaits_purge(const struct node *node, uint32_t partition);
/* Returns whether rows of a partition are being deleted. A recount would miss that, so the two
 * exclude each other. */
bool node_gc_is_dropping(struct node *node, uint32_t partition);
/* Tells a peer what holds here. Who has more answers with that. */
void node_gc_level_send(struct node *node, uint64_t peer, uint32_t partition);
/* Tells whether a copy read under `gc` may bring back what is gone; `peer` hears what holds here.
 */
bool node_gc_is_stale(struct node *node, uint64_t peer, uint64_t hash_prefix, uint32_t gc);
/* Writes how far a partition is to the disk. */
void node_gc_level_write(struct node *node, uint32_t partition);
/* Another owner tells what it has of a partition. A former owner hears it as well, when it offers
 * what it has left: rows that may have been dropped since are of no use to anybody. */
void node_gc_heard(struct node *node, uint64_t peer, uint32_t partition, struct slice bytes,
                   const struct hash16 *held);

/* --- node_gc_read.c */

/* Stands for a row, among peers and in tables. */
uint64_t node_gc_row_id(const struct node *node, struct slice row_key);
/* A row of the partition is being written, or was just committed. */
void node_gc_touch(struct node *node, uint32_t partition, struct slice row_key);
/* Records that a row is being written. If it is a strong key, it is kept for two seconds. */
void node_gc_written(struct node *node, struct slice row_key, const struct crdt_object *object);

/* --- node_gc_round.c */

/* The store was reopened: nothing that was read or promised in memory holds any more. */
void node_gc_reset(struct node *node);

/* --- node_gc_settle.c */

/* Makes a round read the rows with a hash prefix from a wall clock time on; 0: never. The second
 * function does the same for all rows of a partition. */
void node_gc_due_by(struct node *node, uint64_t hash_prefix, uint64_t due);
void node_gc_due_whole(struct node *node, uint32_t partition, uint64_t due);
/* Makes the next round read them. The count of dead rows decides when that begins. */
void node_gc_note_dead(struct node *node, uint64_t hash_prefix);
/* Schedules the round that a row of the partition will need, and returns its time, or 0. */
uint64_t node_gc_note(struct node *node, struct slice row_key, const struct crdt_object *object);
/* The row of a TASK_SETTLE was read: takes from it what all owners agreed to. */
void node_gc_settle_row(struct node *node, struct node_task *task, enum status status,
                        struct slice row);
/* Wall ms at which rows of a partition may be over, 0: none will be. A round that is cut short has
 * forgotten when, and not found it again. */
uint64_t node_gc_due(struct node *node, uint32_t partition);
/* The same as an earlier process left it. */
void node_gc_due_put(struct node *node, uint32_t partition, uint64_t due);

/* --- node_gc_turn.c */

/* Begins rounds whose time has come, gives up those that nobody answers. */
void node_gc_tick(struct node *node);

#endif
