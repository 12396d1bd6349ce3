/* node_log.h: the replicated log of a `together` namespace (docs/internals/log.md). One owner
 * executes all requests in order, commits their changes in batches, and writes the rows later.
 *
 *   sequencer   The owner that executes. Any owner becomes the sequencer when it gets a request.
 *   entry       The changes and rows that came while the previous entry was being committed.
 *   tail        The last two entries. It is the value of a CASPaxos register in LOG_NAMESPACE.
 *   chosen      The older entry of the tail, which is committed. The other one is `proposed`.
 *   install     To write the rows of a chosen entry into a replica's store.
 *   trust       The sequencer's knowledge that its store has all earlier entries of a partition.
 *   change      What one request has done to one key.
 *   part        An entry with a piece of the changes of a later one, which are too many for a tail.
 *   redo log    The committed changes that no row has yet, and the replies for retries.
 *   dirty       Said of a key with such changes.
 *   checkpoint  To add the row of a dirty key to an entry.
 *
 * A request calls node_log_admit, node_log_open for each key, node_log_commit, and
 * node_log_await_commit, all in one step unless it holds the log. A round on one row uses
 * node_log_get and node_log_put instead. What they read may be uncommitted, so they must reveal
 * nothing before then. A waiting task continues in its handler `logged`, with one of these
 * statuses:
 *
 *   OK      the changes are committed, and the reads were current
 *   COLD    the task has not run, and may try again now
 *   other   the log has failed; the changes may or may not be committed */
#ifndef GOSSAMER_NODE_LOG_H
#define GOSSAMER_NODE_LOG_H

#include "runtime/node_core.h"

#define LOG_CHANGES_SIZE_MAX (VALUE_SIZE_MAX + 16384u) /* that a checkpoint may add to an entry */
/* Bytes of the changes of one request. They have more framing than its commands. */
#define LOG_COMMIT_SIZE_MAX (2 * TRANSACTION_SIZE_MAX)
#define LOG_KEYS_UNKNOWN UINT64_MAX

struct node_log;

/* --- node_logs.c, node_log.c, node_log_entry.c, node_log_request.c */

/* Returns the log of a `together` namespace, or NULL if memory has run out. */
struct node_log *node_log_of(struct node *node, struct slice ns);
/* Returns a hash that changes with the layout, unless that change concerns only other namespaces.
 */
uint64_t node_log_placement(struct node *node, const struct node_log *log);
/* Returns whether this peer is the sequencer, as far as it knows. */
bool node_log_is_leading(struct node *node, const struct node_log *log);
/* OK: the task may run now. COLD: it waits, for example until this peer has taken over. */
enum status node_log_admit(struct node *node, struct node_log *log, struct node_task *task);
/* Admits only barriers for a few seconds, or until the layout changes. A barrier with LOG_PAUSE_KEY
 * asks for that, so that no entry is half installed when the namespace leaves its log. */
void node_log_pause(struct node *node, struct node_log *log);
/* Returns a version above all earlier ones and above `floor`. The caller may use the next
 * CRDT_ONCE_MAX + 1 versions too. */
uint64_t node_log_version(const struct node *node, struct node_log *log, uint64_t floor);
/* Returns a timestamp from before this peer took over. */
uint64_t node_log_since(const struct node_log *log);
/* Returns the number of keys with a value, or LOG_KEYS_UNKNOWN. */
uint64_t node_log_keys(const struct node_log *log);
/* Returns whether the replicas have just refused an entry for lack of space. */
bool node_log_is_full(const struct node *node, const struct node_log *log);

struct log_write {
    struct slice key;
    struct slice before; /* from node_log_get */
    struct blob *row;
    struct node_task *chunks; /* from node_chunks_detach, or NULL; the log takes it over */
    uint32_t writer;          /* as in struct op */
    bool adds_data;           /* it needs free disk space */
};
/* Adds a row to the open entry. */
void node_log_put(struct node *node, struct node_log *log, const struct log_write *write);
/* Makes a task wait until all changes so far are committed. */
void node_log_await_commit(struct node *node, struct node_log *log, struct node_task *task);
/* Makes a task wait until a majority has installed their rows. If `time` is not 0, later changes
 * are dated after it. With LOG_PAST_KEY, those later ones need not get rows. */
void node_log_await_install(struct node *node, struct node_log *log, struct node_task *task,
                            uint64_t time);

/* The change function of the register, for a task with UPDATE_LOG. Returns the value that replaces
 * `found`, or an empty slice if the round only has to confirm that one. */
struct slice node_log_propose(struct node *node, struct node_task *round, struct node_task *task,
                              struct slice found);

/* Gets the latest row of a key, which is empty if there is none, and lasts for this step. False:
 * it is being loaded. */
bool node_log_get(struct node *node, struct node_log *log, struct slice key, struct slice *row);
/* Makes a task wait for the row that node_log_get or node_log_open has last missed. */
void node_log_await_row(struct node *node, struct node_log *log, struct node_task *task);

/* --- node_log_request.c: keys that are changed in place */

/* The current version of a key. */
struct log_value {
    struct crdt_value value; /* as clients see it, but a collection's body may be a summary */
    bool exists;             /* there is a value or a tombstone */
    uint64_t time;           /* as in struct crdt_order */
    struct value_open *open; /* owned; for value_call.open */
    struct blob *row, *meta; /* they hold what `value` points to, unless that is in `body` */
    struct buffer body;
};

struct log_key {
    struct log_value now;
    uint64_t hash_prefix;
    uint64_t version; /* of its row or of its last change; the next revision must be higher */
    uint64_t closed;  /* the next change must be dated after this */
    bool needs_round; /* it is locked, or is from before the namespace was strong */
};

/* Returns a key, which lasts until node_log_release. NULL: it is being loaded. */
struct log_key *node_log_open(struct node *node, struct node_log *log, struct slice name);
/* Discards the pending changes of a key's open value, when a request has finished with it. */
void node_log_release(struct node *node, struct node_log *log, struct log_key *key);

struct log_reply {
    enum status status;
    struct slice bytes;
    uint64_t forgotten; /* LOG_REQUEST_FORGOTTEN: the ids up to this timestamp are */
};
struct log_update {
    struct log_key *key;
    const struct crdt_value *value; /* its stamp is the new revision */
};
struct log_commit {
    const struct log_update *updates;
    uint32_t count;
    uint32_t writer; /* as in struct op */
    uint64_t time;   /* 0: the namespace has no history */
    bool adds_data;  /* it needs free disk space */
    struct dot id;   /* of the request */
    struct log_reply reply;
};
/* Adds the changes and the reply of a request to one entry. False: they are too large. */
bool node_log_commit(struct node *node, struct node_log *log, const struct log_commit *commit);

/* --- node_log_confirm.c: requests that change nothing, and need not wait for a commit */

/* Returns the version of this peer's tail, for a request that it forwards, or 0. */
uint64_t node_log_vouch(struct node *node, struct slice ns, uint64_t sequencer);
/* Returns whether that version shows that this peer was the sequencer when the request began. */
bool node_log_is_confirmed(struct node *node, const struct node_log *log,
                           const struct node_task *task);
/* These return whether the current version of a key is committed. */
bool node_log_key_is_committed(const struct node_log *log, const struct log_key *key);
bool node_log_row_is_committed(const struct node_log *log, struct slice key, uint64_t version);
/* Returns the outcome with which a confirmed request that has read only such keys continues. */
struct node_outcome node_log_confirmation(struct node *node);

/* --- node_log_early.c: replies that their entry peer holds until it has accepted their entry */

/* Returns true if a task must wait with its early reply for node_forward_release. */
bool node_log_holds_reply(struct node *node, struct node_task *task);
/* Handles the sequencer's notice that the entry was committed without this peer. */
void node_log_committed(struct node *node, const struct message_op_reply *notice);

/* --- node_log_hold.c: requests that take longer than a step */

/* A paused request. It keeps its open keys, and no other request of its namespace runs. */
struct log_hold {
    struct list task;  /* empty if that has ended, for example by a timeout */
    size_t size;       /* bytes of memory */
    size_t input_size; /* bytes of the request, which its commit may copy several times */
    /* Continues the request, which may pause again. Without `task`, it only releases its keys. */
    void (*resume)(struct node *node, struct log_hold *hold, struct node_task *task);
};
/* Pauses a request for a time, or until a row has been loaded. False: the paused requests of this
 * peer would need too much memory. */
bool node_log_hold(struct node *node, struct node_log *log, struct log_hold *hold,
                   uint64_t pause_us);
/* Notifies the entry peers that the log is making progress, so that their requests keep waiting. */
void node_log_keep_alive(struct node *node, struct node_log *log);
/* Returns whether a direct request that adds data must wait until eviction has caught up. If so,
 * node_log_admit queues it once its coord.adds_data is set. */
bool node_log_awaits_eviction(struct node *node, struct node_log *log,
                              const struct node_task *task);
/* Counts the work of a request (script.h) towards its namespace's share of this loop iteration. */
void node_log_charge(struct node *node, struct node_log *log, uint64_t work);

/* --- node_log_run.c: the versions between two rows of a key */

struct log_run_query {
    struct dot last; /* the revision and the time of a version */
    uint64_t at;     /* later versions are skipped, but never the first */
    uint32_t limit;
    bool omits_bodies;
};
/* Returns the versions of a retained row from `last` backwards, which last for this step, and sets
 * their count. That is 0 if the row does not have `last`, or is damaged. */
const struct version *node_log_run_versions(struct node *node, const struct version *row,
                                            const struct log_run_query *query, uint32_t *count);

/* --- node_log_names.c: listings without values, which are barriers with a body */

/* Returns that body. It lasts for this step. */
struct slice node_log_names_request(struct node *node, const struct op_list *list);
/* Decodes the reply into a result that lasts for this step. False: it is malformed. */
bool node_log_names_reply(struct node *node, const struct op_list *request, struct slice reply,
                          struct result_list *list);
/* Runs an admitted listing, and sets its answer, or the verdict UNSUPPORTED. The task then waits as
 * in node_log_await_commit. */
void node_log_names(struct node *node, struct node_log *log, struct node_task *task);
void node_log_names_loaded(struct node *node, struct node_read *read, const struct event *event);

/* --- node_log_count.c */

void node_log_locks_loaded(struct node *node, struct node_read *read, const struct event *event);

/* --- node_log_replies.c: detects the retries of requests that have no row to hold their id */

enum log_request { LOG_REQUEST_NEW, LOG_REQUEST_ANSWERED, LOG_REQUEST_FORGOTTEN };
/* Looks up op->kv.once, and drops the replies that op->kv.over releases. */
enum log_request node_log_find_reply(struct node *node, struct node_log *log, const struct op *op,
                                     struct log_reply *reply);

/* --- node_log_delay.c */

/* Returns true if the log keeps a message with its tail, and sends it later. */
bool node_log_delays(struct node *node, uint64_t to, const struct frame *head,
                     const struct message_put_obj *put);

/* --- node_log_install.c */

/* Starts to install the chosen entry of a tail that `task` is writing in place of `old`. A TASK_PUT
 * has the field `skipped` of its message in op.kv.meta. */
void node_log_install(struct node *node, const struct node_task *task, struct slice old,
                      struct slice tail, uint64_t version);
/* Returns true if a finished write is that of a tail. Its task then continues with
 * node_task_stored when the rows are installed too. */
bool node_log_tail_stored(struct node *node, uint64_t task, enum status status);
/* Returns whether this peer has just accepted a tail in the current layout. It then needs no repair
 * of that register, which would depose the sequencer. */
bool node_log_is_followed(struct node *node, struct slice ns);
/* Returns whether garbage collection must keep a version, because it might be installed again. */
bool node_log_keeps(struct node *node, struct slice ns, uint64_t version);
/* Reads the stored tails, and has those installed that a sequencer has left behind. */
void node_logs_tick(struct node *node);

/* --- node_log_task.c: the handlers of TASK_LOG */

void node_log_loaded(struct node *node, struct node_task *task, enum status status,
                     struct slice row);
void node_log_answered(struct node *node, struct node_task *task, const struct quorum_output *done);
/* Ends the installation of a row. It is in node_log_install.c. */
void node_log_item_done(struct node *node, struct node_task *task, enum status status);

/* --- node_log_trust.c */

void node_log_digests(struct node *node, uint64_t peer, const struct message_log_digests *message);

#endif
