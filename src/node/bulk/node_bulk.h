/* node_bulk.h: operations on many rows: listings, scans, restores, deletion by prefix, and groups,
 * which split a request into one child task for each row. */
#ifndef GOSSAMER_NODE_BULK_H
#define GOSSAMER_NODE_BULK_H

#include "request/node_request.h"
#include "node_erase.h"
#include "node_group.h"

/* --- node_barrier.c */

struct barrier_request {
    struct slice ns;      /* empty: every `together` namespace with a partition in the range */
    uint32_t from, until; /* a range of partitions; `until` is exclusive, or BARRIER_ALL */
    uint64_t closes;      /* later versions are dated after this time; 0: none */
    instant deadline;
    node_task_done *done; /* must call node_barrier_heard */
    uint64_t parent;
};

/* Sends the barriers that are needed. False: none is in flight, and barrier->status is final. */
bool node_barrier_send(struct node *node, struct node_barrier *barrier,
                       const struct barrier_request *request);
/* Records the outcome of one barrier, and ends its task. `barrier` is NULL if the reader has gone.
 * True: it was the last one, and barrier->status is final. */
bool node_barrier_heard(struct node *node, struct node_barrier *barrier, struct node_task *child,
                        const struct node_outcome *outcome);
/* Called before a task reads stored rows of its namespace, or of a range of partitions. True: the
 * task has failed, or begins again after its barriers. */
bool node_barrier_holds(struct node *node, struct node_task *task, uint32_t from, uint32_t until);

/* --- node_cover.c */

/* --- node_erase.c */

/* Starts a deletion by prefix, and describes the job in `result`. */
void node_erase_begin(struct node *node, const struct op *op, struct result *result);
/* Describes the most recent deletion. False: there was none. */
bool node_erase_job(struct node *node, struct result_job *job);
/* Cancels the running deletion. */
void node_erase_cancel(struct node *node);
/* Pauses or resumes the running deletion. */
void node_erase_pause(struct node *node, bool is_paused);

/* --- node_erase_wait.c */

/* Starts a deletion, and replies when it has finished or if another one is running. */
void node_erase_waited(struct node *node, const struct op *op, ticket asker);
/* Starts the oldest queued deletion if none is running. */
void node_erase_next(struct node *node);
/* Frees the queued deletions. */
void node_erase_forget(struct node *node);

/* --- node_fields.c */

/* Starts an operation on one row of a map, if it passes op.kv.field_check. */
void node_field_check(struct node *node, struct node_task *task);

/* --- node_group.c */

/* Frees a group. The outcomes of its remaining children are ignored. */
void node_group_free(struct node_group *group);
/* Runs a task as a group, or queues it until a group is free. */
void node_group_begin(struct node *node, struct node_task *parent);
/* Starts the oldest queued task if a group is free. The event loop calls this, to avoid recursion.
 */
bool node_group_next(struct node *node);
/* The timer of a group's parent is due. */
void node_group_expired(struct node *node, struct node_task *parent);
/* Called when a client's task is about to finish. True: it is a DELETE that found a collection, and
 * continues as a group that deletes the elements first. */
bool node_group_intercepts(struct node *node, struct node_task *task,
                           const struct node_outcome *outcome);

/* --- node_roots.c */

/* Queues a check of a collection whose root is deleted. */
void node_roots_note(struct node *node, struct slice ns, struct slice key);
/* Called each second: starts the checks that were queued before the previous call. */
void node_roots_tick(struct node *node);
/* Writes the root of a collection again. `type` is CRDT_SET or CRDT_MAP. */
void node_roots_restore(struct node *node, struct slice ns, struct slice key, uint8_t type);
void node_roots_close(struct node *node);

/* --- node_list.c */

/* Queries all peers for a page of keys. */
void node_list_begin(struct node *node, struct node_task *task);
/* Delivers the merged page of a listing, or its error. */
void node_list_done(struct node *node, struct node_task *task, const struct quorum_output *done);
/* Sends a listing's query to one peer, which may be this one. */
void node_list_send(struct node *node, const struct quorum_output *ask);
/* Returns false if `done` is the listing's result. Otherwise, it repeats or fails the task. */
bool node_list_repeats(struct node *node, struct node_task *task, const struct quorum_output *done);

/* Returns the cursor from which a watch continues after a page. */
struct watch_cursor node_list_cursor(const struct node *node, const struct node_task *task, const struct quorum_output *done);

/* --- node_names.c */

/* Returns whether a sequencer may answer a listing from its key index. */
bool node_names_serves(const struct node *node, const struct op *op);
void node_names_begin(struct node *node, struct node_task *task);

/* --- node_nslock_holder.c, node_nslock_lease.c: the lock on whole namespaces (node_nslock.h) */

/* Returns whether a request can lock its namespaces: see OP_NSLOCK. Only a change of settings can
 * lock an eventual one. */
enum status node_nslock_check(const struct node *node, const struct op *op);
/* Returns whether this peer still holds the lock `id`. */
bool node_nslock_is_held(struct node *node, uint64_t id);
/* Returns the value of op.kv.time for the deletions under the lock `id`. */
uint64_t node_nslock_time(struct node *node, uint64_t id);
/* Returns whether a lock would delay a client's scan of a namespace. */
bool node_nslock_blocks_scan(struct node *node, struct slice ns);
/* Sends new settings to the other members of a held lock. False: there are none. The frame's
 * `request` has the number of the member's lease. */
bool node_nslock_propose(struct node *node, uint64_t id, const struct message *message);
/* Makes the members of a held lock sync this peer's settings of the namespace. OK: a quorum has.
 * INCOMPLETE: call again later. NO_SPACE: too many full disks. UNREACHABLE: the lock is lost. */
enum status node_nslock_save(struct node *node, uint64_t id);
/* Returns whether this peer has the lease with this number, and it is not about to expire. */
bool node_nslock_has_lease(const struct node *node, uint64_t number);
/* Handles an OP_NSLOCK, an OP_LIST that asks for a snapshot, or an OP_ERASE under a lock. For a
 * change of a namespace's settings, it takes the lock and then starts the request with it. */
void node_nslock_ask(struct node *node, const struct op *op, ticket asker);
/* Delays a client's request that a lock blocks, or refuses one whose own lock is lost. False: the
 * request may start. */
bool node_nslock_intercepts(struct node *node, const struct op *op, ticket asker);
/* Makes the lock delay the requests for namespaces whose keys are moving, and start them after. */
void node_nslock_follow(struct node *node);
/* Returns whether a request is a program that must be declined, because a lazy flush admits only
 * requests that name their keys. */
bool node_nslock_declines(const struct node *node, const struct op *op);
void node_nslock_cancel(struct node *node, ticket asker);
/* Handles NSLOCK and NSLOCKED. */
void node_nslock_message(struct node *node, uint64_t peer, const struct message *message);
/* Returns whether a message must be ignored because its sender is no member of an exclusive lock.
 */
bool node_nslock_fences(const struct node *node, uint64_t peer, const struct message *message);
/* Logs a stored row for the snapshots that cover it. */
void node_nslock_stored(struct node *node, const struct node_write *write, struct slice row_key,
                        enum status status);
/* Advances all locks, and passes the requests that they no longer delay to `start`. */
typedef void node_nslock_start(struct node *node, const struct op *op, ticket asker);
void node_nslock_tick(struct node *node);
void node_nslocks_close(struct node *node);

/* --- node_page.c */

/* Handles a coordinator's query for a page of this peer's key index. */
void node_list_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message);
/* Continues such a query with rows from the disk. */
void node_list_loaded(struct node *node, struct node_read *read, const struct event *event);

/* --- node_restore.c, node_restore_row.c */

/* Continues the task of one row after its quorum read or write. */
void node_restore_done(struct node *node, struct node_task *child,
                       const struct quorum_output *done);
/* An owner has answered a scan with the GC epoch of its partition. */
void node_restore_epoch(struct node *node, uint64_t request, const struct message_scanned *scanned);
/* Validates the rows of a restore, and starts a task for each of them. */
void node_restore_begin(struct node *node, struct node_task *task);
/* Ends the task of one row, which is durable or has failed, and starts the next ones. */
void node_restore_ended(struct node *node, struct node_task *child, enum status status);
/* Starts or resumes the work on one restored or misplaced row. */
void node_restore_row(struct node *node, struct node_task *child);

/* --- node_scan.c */

/* Sends a scan's query to one owner, which may be this peer. */
void node_scan_send(struct node *node, const struct quorum_output *ask);
/* Delivers the merged page of a scan, or its error. */
void node_scan_done(struct node *node, struct node_task *task, const struct quorum_output *done);
/* Handles a coordinator's query for a page of this peer's rows. */
void node_scan_asked(struct node *node, uint64_t peer, const struct frame *frame,
                     const struct message *message);
/* Continues such a query with rows from the disk. */
void node_scan_loaded(struct node *node, struct node_read *read, const struct event *event);
/* Finishes a scan with outcome->page, for its client or its parent. */
void node_scan_reply(struct node *node, struct node_task *task, const struct node_outcome *outcome);
/* Returns whether a raw scan for a past time has withheld a head, because it is not final. */
bool node_scan_is_doubt(struct slice object);
/* Reads a page of rows from a quorum. */
void node_scan_begin(struct node *node, struct node_task *task);

/* --- node_span.c */

/* Replies with the page of a subtree of cells or with an error, and ends the task. */
void node_span_done(struct node *node, struct node_task *task, const struct quorum_output *done);

/* --- listings for other procedures */

/* The state of a task that lists keys. A procedure that does so begins its own state with it. */
struct task_listing {
    uint64_t began;   /* an HLC timestamp */
    uint64_t layout;  /* under which the peers were asked */
    int64_t ahead_ms; /* the correction of this peer's clock at that time */
    bool lacks_time;  /* the time is unknown, so the page includes expired values */
    bool is_wide;     /* of several cells */
    uint8_t span;     /* TASK_SPAN: the number of first bits that the keys share */
    bool asks_all;    /* for a past time, this attempt asks all replicas */
    bool asks_quorum; /* such an attempt has failed */
    bool is_probe;    /* it only checks that the peers know this peer's settings of the namespace */
};
#define LISTING(task) TASK_STATE(task, struct task_listing)

/* Asks for a page of a task's namespace. The task's `answered` handler receives it, and must first
 * call node_list_repeats. */
void node_list_page(struct node *node, struct node_task *task, struct op_list *list);

#endif
