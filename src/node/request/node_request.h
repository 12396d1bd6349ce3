/* node_request.h: the door of request: what clients and operators ask, from the first look at a key
 * to the answer. One operation is one task (node_task.c) here and at the owner that coordinates it.
 */
#ifndef GOSSAMER_NODE_REQUEST_H
#define GOSSAMER_NODE_REQUEST_H

#include "core/node_core.h"
#include "node_cluster.h"
#include "node_erase.h"
#include "node_group.h"
#include "node_hot.h"
#include "node_jobs.h"
#include "node_locate.h"
#include "node_members.h"
#include "node_pace.h"

/* --- node_balance.c */

/* quorum asks: may it put a question to one more owner? */
bool node_quorum_may_ask(void *context, enum quorum_why why);
/* quorum tells how a question to an owner ended, and how long it took. */
void node_quorum_ended(void *context, uint64_t to, enum quorum_end end, uint64_t took_us);

/* --- node_census.c */

/* Tells whether a question about the cluster concerns more than our own cell. */
bool node_census_is_wide(const struct node *node, const struct op *op);
/* Asks one peer of each cell about the cluster. */
void node_census_begin(struct node *node, struct node_task *task);
/* A question about our cell and those behind us, or the answer to one. */
void node_census_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message_census *census);

/* --- node_available.c */

/* Called once a second: reports to the other peers which partitions this one is recovering. */
void node_available_tick(struct node *node);
/* Returns in how many partitions of a namespace reads or writes with its default consistency fail.
 * An empty name stands for the namespaces without settings. */
uint32_t node_available_failing(struct node *node, struct slice ns);

/* --- node_cluster.c */

/* Adds the state of the cluster to a result. */
void node_query_cluster(struct node *node, struct result *result);
/* Adds the owners of a key. */
void node_query_owners(struct node *node, const struct op *op, struct result *result);
/* How far apart copies were when they were last compared, over the live peers: partitions that
 * differed, and seconds since the comparison that is longest ago. */
void node_view_convergence(const struct node *node, uint32_t *differing, uint32_t *age_s);
/* Counts a partition with these owners if it is under-replicated or moving. */
void node_view_count(struct node *node, const struct place_owners *owners,
                     struct node_counts *counts);

/* --- node_condition.c */

/* What quorum says of an operation, as it is told to whoever asked. */
void node_quorum_outcome(struct node *node, const struct quorum_output *done,
                         struct node_outcome *outcome);

/* --- node_coord.c */

/* Reads what the row of a task holds (NULL: there is none) into node->object_a, and notes what goes
 * when it is replaced. False: the row is damaged. */
bool node_coord_found(struct node *node, struct node_task *task, struct slice row_key,
                      const struct slice *row, struct hash16 *before);
/* Puts the task's own write into `object`. OK, or why it is refused. */
enum status node_coord_apply(struct node *node, struct node_task *task, struct crdt_object *object);

/* quorum has counted. `done` lives in the arena of this step. */
void node_coord_done(struct node *node, struct node_task *task, const struct quorum_output *done);

/* --- node_balance.c */

/* Puts the owners of a request in the order in which to ask them: this peer first, it has its copy
 * at hand. */
void node_balance_order(struct node *node, const struct node_task *task,
                        struct quorum_request *request, struct quorum_owner *owners);

/* --- node_mesh.c */

/* Tells whether a question is about what only all peers together know. */
bool node_mesh_asks_all(const struct node *node, const struct op *op);
/* Asks all others. */
void node_mesh_begin(struct node *node, struct node_task *task);
/* Such a question, or the answer to ours. */
void node_mesh_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message_mesh *mesh);

/* --- node_forward.c */

/* Tells whether every peer is an owner of the key, and so sees who writes it. */
bool node_forward_all_own(const struct node *node, const struct place_owners *owners);
/* Tells whether a change that waits for a round of ours should go to another owner instead. */
bool node_forward_returns(struct node *node, const struct node_task *task);

/* --- node_order.c */

/* Gives a change of ours a name that nobody has seen, above a stamp. */
void node_order_name(struct node *node, struct node_task *task, uint64_t above);

/* --- node_copies.c */

/* Adds how many keys have all their copies, as the others told last, and asks them again. */
void node_copies_show(struct node *node, struct result_copies *shown);
/* --- node_erase.c */

/* The answer is already under way to the client: it tells of the job as it is at the start. */
void node_erase_begin(struct node *node, const struct op *op, struct result *result);

/* --- node_erase_wait.c */

/* Answers when all is deleted, or that another deletion runs. */
void node_erase_waited(struct node *node, const struct op *op, ticket asker);
/* Begins the deletion that has waited longest, if none runs. */
void node_erase_next(struct node *node);
/* Forgets those that wait. */
void node_erase_forget(struct node *node);

/* --- node_events.c */

/* Remembers an event, and tells whoever watches. */
void node_events_add(struct node *node, const struct result_event *event);

/* --- node_forward.c */

/* The link to a peer broke, or never stood. What may have arrived there may still be done. */
void node_forward_lost(struct node *node, uint64_t peer, bool was_ready);
/* An owner has answered an operation that we forwarded. */
void node_forward_answered(struct node *node, uint64_t peer, const struct frame *frame,
                           const struct message *message);

/* --- node_group.c */

/* What a group held; its children answer to nobody. */
void node_group_free(struct node_group *group);
/* Has a group work on the task, now or when its turn comes. */
void node_group_begin(struct node *node, struct node_task *parent);
/* Starts the one that has waited longest, if a group is free. Not when the group before ends: many
 * that end at once would lie on the stack. */
bool node_group_next(struct node *node);

/* --- node_head.c */

/* Remembers what was committed last for a key, empty when it was deleted. */
void node_head_stored(struct node *node, struct slice row_key, struct blob *record);

/* --- node_hot.c */

/* Frees what is remembered of keys that are read much. */
void node_hot_close(struct node_hot *hot);
/* node_hot_seen is told of every request of a client, for node_hot_show. */
void node_hot_seen(struct node *node, const struct op *op);
/* node_hot_show tells which keys clients of this peer ask for most. */
void node_hot_show(struct node *node, struct result *result);

/* --- node_jobs.c */

/* Notes since when each job runs; called each second. */
void node_jobs_watch(struct node *node);
/* Asks all peers what they are busy with, or tells them to pause. */
void node_jobs_begin(struct node *node, struct node_task *task);
/* A question about our part, or the answer of another. */
void node_jobs_message(struct node *node, uint64_t peer, const struct frame *frame,
                       const struct message *message);

/* --- node_keys_ask.c */

/* A client's request, or that of another cell. Installing is safe whoever is missing. */
void node_keys_begin(struct node *node, struct node_task *task);
/* Tells those who asked which ring is on our disk. */
void node_keys_answer(struct node *node);
/* A peer asks which ring is on our disk, or tells which is on its own. */
void node_keys_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message_keys *keys);

/* --- node_list.c */

/* Begins a listing. */
void node_list_begin(struct node *node, struct node_task *task);
/* The page is complete, or cannot be. */
void node_list_done(struct node *node, struct node_task *task, const struct quorum_output *done);
/* quorum asks a peer for its page; perhaps it is this one. */
void node_list_send(struct node *node, const struct quorum_output *ask);

/* --- node_local.c */

/* Answers such a read, from a copy where others own the key. False: it has to go the ordinary way.
 */
bool node_local_get(struct node *node, const struct op *op, ticket asker);
/* Writes a value that nobody but this peer's own store has a say in, if that takes it at once. */
bool node_local_write(struct node *node, const struct op *op, ticket asker);

/* --- node_locate.c */

/* A lookup has ended among those nearest to the key. Who answered it lives; one that does not know
 * the owners all the same is followed by the next when the task begins anew. */
void node_locate_found(struct node *node, struct node_task *task, const struct kad_output *done);
/* A question about owners that we know, or the answer to ours. */
void node_locate_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message *message);

/* --- node_members.c */

/* A client hears no more of members, or of what happens. */
void node_watchers_cancel(struct node_watchers *watchers, ticket asker);
/* Something about a member changed: everybody who watches gets it as it is now. */
void node_watchers_member(struct node *node, uint64_t id8);
/* What there is now, and if the asker watches, more as it comes. */
void node_watchers_query(struct node *node, const struct op *op, ticket asker,
                         struct result *result);

/* --- node_owners.c */

/* The owners of a task's partition as quorum wants them. */
void node_coord_request(struct node *node, struct node_task *task, struct quorum_request *request,
                        struct quorum_owner *room);

/* Reads the row of a task from its owners, those first that answer soon. */
enum status node_owners_ask(struct node *node, struct node_task *task);

/* --- node_pace.c */

/* Ends a sample when its time is up; called each second. */
void node_pace_tick(struct node *node);
/* A member has another rank now. */
void node_pace_view(struct node *node, uint64_t id8, enum member_rank rank, uint64_t accuser);
/* A message came from a peer: perhaps it asks for a client. */
void node_pace_came(struct node *node, uint64_t id8, const struct frame *frame,
                    const struct message *message);

/* --- node_page.c */

/* A coordinator asks for a page of our index. */
void node_list_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message);
/* It was read. */
void node_list_loaded(struct node *node, struct node_read *read, const struct event *event);

/* --- node_quorum.c */

/* quorum wants an owner asked. */
void node_quorum_send(struct node *node, const struct quorum_output *ask);
/* An owner's answer to a part of an operation we coordinate. */
void node_quorum_answered(struct node *node, uint64_t peer, const struct frame *frame,
                          const struct message *message);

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

/* --- node_reply.c */

/* The answer to a client of this peer. Slices of the outcome live in this step's arena; the caller
 * may add to the result. */
struct result *node_work_reply(struct node *node, const struct op *op, ticket asker,
                               const struct node_outcome *outcome);

/* --- node_replace.c */

/* How long a restored chunk is safe from being deleted as an orphan. Older peers wait that long
 * for every chunk. */
#define PAGE_YOUNG_MS 3600000u
/* Returns the actor under which a restore writes the chunks of collections. */
uint64_t node_restored_chunk_actor(void);

/* --- node_restore.c */

/* MESSAGE_OP carries kv.archived of an UPDATE_RESTORE in place of entity tags, in this order. */
enum saved_field { SAVED_REVISION, SAVED_KIND, SAVED_REPLACES, SAVED_FIELDS };
/* Its answers when the key is left alone: it has the archived value, or another one. */
#define SAVED_SAME "same"
#define SAVED_KEPT "kept"

/* A quorum has written a row of a restored page, or has not. */
void node_restore_done(struct node *node, struct node_task *child,
                       const struct quorum_output *done);

/* --- node_scan.c */

/* quorum asks an owner for its page; perhaps it is this one. */
void node_scan_send(struct node *node, const struct quorum_output *ask);
/* The page is complete, or cannot be. */
void node_scan_done(struct node *node, struct node_task *task, const struct quorum_output *done);
/* A coordinator asks for a page of our rows. */
void node_scan_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message);
/* It was read. */
void node_scan_loaded(struct node *node, struct node_read *read, const struct event *event);

/* --- node_serve.c */

/* Another edge forwards an operation to us. */
void node_forward_arrived(struct node *node, const struct node_link *link,
                          const struct frame *frame, const struct message *message);

/* --- node_session.c */

/* Tells whether a request names no session or one of ours. */
bool node_session_is_good(struct node *node, const struct op *op);

/* --- node_settings.c */

/* Questions that need no other peer. `result` is already under way to the client. */
void node_space_query(struct node *node, const struct op *op, struct result *result);
/* Tells whether a request has to see first that the namespace is empty. */
bool node_space_asks_all(const struct node *node, const struct op *op);
/* Back to the defaults, or to other replicas. Keys that were written under other settings must not
 * change their meaning, nor their place, so the namespace has to be empty, and that is a listing.
 */
void node_space_change(struct node *node, struct node_task *task);

/* --- node_task.c */

/* Decides who coordinates. */
void node_work_begin(struct node *node, struct node_task *task);
/* The time of a task is up, or that of one try or pause. */
void node_task_expired(struct node *node, struct node_task *task);
/* Looks at the row a task needs and goes on, now or when it was read from disk. */
void node_work_load(struct node *node, struct node_task *task);
/* A cold row has come. What was queued meanwhile is newer than the disk. */
void node_task_loaded(struct node *node, struct node_task *task, enum status status,
                      struct slice object);
/* The store has spoken of a write of a task. */
void node_task_stored(struct node *node, uint64_t id, enum status status);
/* Ends a task of a client or an edge with its outcome. */
void node_work_finish(struct node *node, struct node_task *task,
                      const struct node_outcome *outcome);
/* Ends a task that cannot be done: whoever asked hears why. */
void node_work_fail(struct node *node, struct node_task *task, enum status status);

/* --- node_traced.c */

/* A message of an operation that is traced came: notes when. */
void node_traced_came(struct node *node, uint64_t peer, const struct message *message);

/* --- node_update.c */

/* Tells whether an op from outside is one this peer can carry out. */
bool node_update_is_sound(const struct op *op);
/* Tells whether both sides of a transaction's part are changes of its type. */
bool node_update_is_part(uint8_t type, struct slice then, struct slice other);

/* --- node_verify.c */

/* A peer asks for which owners we keep hints of a row. */
void node_lag_asked(struct node *node, uint64_t peer, const struct frame *frame,
                    const struct message_hint_ask *ask);
/* One tells. */
void node_lag_answered(struct node *node, uint64_t request, const struct message_hint_kept *kept);

/* --- node_weight.c */

/* A client asks for a weight of the peer that `key` names. */
void node_weight_begin(struct node *node, struct node_task *task);
/* An operator at another peer wants us to have another weight, or hears that we do. */
void node_weight_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message *message);

#endif
