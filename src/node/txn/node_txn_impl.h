/* node_txn_impl.h: what the files of node/txn share. node_txn.h defines the terms. */
#ifndef GOSSAMER_NODE_TXN_IMPL_H
#define GOSSAMER_NODE_TXN_IMPL_H

#include "node_txn.h"
#include "chunk/node_chunk.h"
#include "kv/node_request.h"

#define BACKGROUND_US INSTANT_S(5) /* timeout of messages without a client */
#define TXN_RECORD_FIXED 17u       /* bytes of a record before the request: branch | wall ms u64 */

/* The order matters: code compares phases with PHASE_BACK_OFF and PHASE_COMMIT. */
enum txn_phase {
    PHASE_QUEUED,   /* waits for another transaction of this peer */
    PHASE_READ,     /* reads all keys without locks */
    PHASE_LOCK,     /* tries to lock all keys */
    PHASE_BACK_OFF, /* waits for the lock of one key, and unlocks the keys after it */
    PHASE_RERUN,    /* holds all locks while its scripts run again */
    PHASE_COMMIT,   /* writes the record */
    PHASE_APPLY,    /* applies the changes, which unlocks the keys */
    PHASE_UNLOCK,   /* has aborted, and unlocks the keys */
    PHASE_RECOVER,  /* tries to write an abort into the record of a stuck transaction */
    PHASE_WAIT      /* waits until a key changes */
};

enum txn_purpose {
    FOR_CLIENT,     /* runs one request, or recovers a transaction */
    FOR_LOAD,       /* loads a working copy */
    FOR_VALIDATION, /* checks that what a read-only script has read is still current */
    FOR_SCRIPTS,    /* commits a batch of scripts */
};

/* A participant, as its coordinator sees it. The arrays are indexed by `is_then`. */
struct txn_key {
    struct txn_part part;
    uint32_t position;    /* of the part in the request */
    bool is_requested;    /* the lock was requested, so it may be held */
    bool is_locked;       /* the lock is held, and the next three fields are the vote */
    bool is_applied;      /* PHASE_APPLY: the message was sent, and has not failed */
    bool holds;           /* the conditions are true */
    enum status error[2]; /* why a branch cannot be applied */
    uint32_t sizes[2];    /* of each branch's answer */
    struct blob *answer;
    uint64_t observed; /* PHASE_READ: the revision plus 1. PHASE_APPLY: the new revision. */
    uint64_t absence;  /* PHASE_READ of a key without a revision: see key_read */
};

struct node_txn {
    uint64_t number;          /* identifies it at this peer */
    struct node_task *client; /* NULL: no client waits for it */
    enum txn_phase phase;
    enum txn_purpose purpose;
    struct list scripts;     /* FOR_VALIDATION, FOR_SCRIPTS */
    uint32_t awaited;        /* PHASE_RERUN: scripts that are still running */
    struct node_task *alarm; /* PHASE_RERUN: ends the phase */
    struct list queue;       /* transactions that wait for this one */
    struct list in_queue;    /* PHASE_QUEUED: in such a list, or in `ready` */
    uint64_t awaited_key;    /* PHASE_QUEUED: hash of the key that it waits for */
    instant admitted;        /* when it left the queue */
    struct dot name;
    uint64_t name_floor; /* its next name must have a later timestamp */
    uint64_t wall_ms;
    uint64_t time;   /* of the commit, if a key has history; otherwise 0 */
    uint64_t nslock; /* op.lock: the namespace lock under which it runs */
    uint32_t writer; /* as in struct op */
    struct blob *request;
    bool is_running;     /* txn_run is on the stack */
    uint8_t passes;      /* PHASE_READ: how often all keys have been read */
    bool has_changed;    /* PHASE_READ: a key differs from the last pass */
    bool is_unproven;    /* PHASE_READ: an absent key may have existed since the last pass */
    bool is_delete;      /* a large deletion, which has no record */
    bool is_optional;    /* it aborts instead of waiting for a lock */
    bool has_conflict;   /* a key is locked by another transaction, or a peer aborted this one */
    bool may_lose_lock;  /* an unlock has failed, and may still take effect at any time */
    bool has_progress;   /* PHASE_APPLY: a key has responded in this pass */
    bool is_repeated;    /* an earlier attempt with the same Idempotency-Key has committed */
    bool is_then;        /* all conditions are true */
    bool was_then;       /* is_repeated: they were true in that attempt */
    bool is_unknown;     /* the commit may or may not have reached the record */
    enum status status;  /* why it failed */
    size_t answers_size; /* PHASE_READ: bytes received in this pass */
    uint32_t busy;       /* the first key that another transaction has locked */
    uint32_t next;       /* the key that gets the next message */
    uint32_t in_flight;  /* messages without a response */
    uint32_t credit;     /* is_delete: messages that may be in flight beyond the minimum */
    uint32_t count;
    struct txn_key keys[]; /* sorted by namespace and key */
};

/* A working copy. node_txn_working_copy.c explains its three values. */
struct working_copy {
    struct blob *name; /* namespace 0 key */
    size_t ns_size;
    struct blob *base, *submitted, *current; /* encoded objects; NULL: not loaded */
    uint64_t revision;                       /* of `base` at the owners, or REVISION_UNKNOWN */
    /* Local versions of the three values. Equal versions mean equal contents. */
    uint64_t base_version, submitted_version, version;
    uint64_t expected;   /* scratch for node_script_is_serial */
    uint64_t txn;        /* number of the transaction that is committing it; 0: none */
    uint32_t pins;       /* finished scripts that use it and have no reply yet */
    uint32_t mark;       /* of the last traversal that visited it */
    bool is_loading;     /* it is being read from the owners */
    bool is_large;       /* it cannot be copied, so scripts send their commands to the owners */
    bool is_unconfirmed; /* `base` is from the local replica, and no quorum has confirmed it */
    instant read;
    enum status load_status;     /* of the latest load, which can fail at once */
    struct blob *replayed_steps; /* the writes of a running script, */
    struct blob *replayed;       /* and `current` after these writes */
    struct script_part *parts;   /* set by node_script_chain */
    struct list waiting;         /* tasks that wait until it is loaded */
    struct list in_used;
};
#define REVISION_UNKNOWN UINT64_MAX

/* All working copies and scripts of this peer. */
struct working_copies {
    struct map map;   /* name -> struct working_copy */
    struct list used; /* the same, least recently used first */
    size_t size;      /* bytes of all current values */
    uint64_t last_version;
    uint32_t last_mark;           /* each traversal takes a new mark */
    struct list scripts;          /* finished scripts that have no reply yet */
    struct list queue;            /* those of them that are in no transaction */
    struct list waiting_to_start; /* tasks: first queries that wait for a running script */
    uint32_t running;             /* scripts; more than one only if some waited for a load */
    instant last_query;           /* of a running script */
    struct node_task *alarm;      /* starts the next script if the running ones are silent */
    instant late_at;              /* when a script last missed the locks that were held for it */
    uint32_t hold_doublings;      /* of the time for which locks are held for a script */
};

/* A script that has finished running and waits for its commit. */
struct txn_script {
    struct list in_all, in_list;
    struct node_task *task; /* NULL: its client has timed out */
    struct blob *memory;    /* of the task; the steps point into it */
    bool writes;
    uint32_t count;
    struct script_part {
        struct working_copy *copy;
        struct slice steps;       /* empty: the key was only read */
        uint64_t read, wrote;     /* versions of the working copy before and after the script */
        struct script_part *next; /* set by node_script_chain */
    } parts[];
};

#define TXNS_MAX 8192u /* at once, including clients that wait for a change */
#define TXNS_STUCK 64u
#define TXNS_USERS 16384u
#define TXNS_LOCKS 1024u
struct node_txns {
    uint64_t serial;
    uint64_t hot; /* hash of the key that was last found locked */
    instant contended_at;
    struct txn_stuck {
        struct dot name;
        bool is_aborted; /* or it is complete; in both cases its locks may be removed */
    } stuck[TXNS_STUCK]; /* transactions that were recently found stuck, by hash */
    uint32_t count;
    struct working_copies *copies; /* owned; NULL until the first script */
    struct node_txn *all[TXNS_MAX];
    instant recovered_at; /* when a recovery was last started, */
    uint32_t recoveries;  /* and how many were at that instant */
    struct txn_user {
        uint64_t hash, txn; /* a key, and the number of the latest transaction admitted for it */
    } users[TXNS_USERS];
    struct list ready; /* admitted, and not started yet */
    bool is_starting;  /* the loop that starts them is on the stack */
    struct txn_lock {
        struct dot name; /* of a transaction */
        instant since;   /* when a request first waited for one of its locks here */
    } locks[TXNS_LOCKS];
    uint64_t rtt_us;   /* to the farthest live member */
    instant rtt_until; /* when that is computed again */
};

/* --- node_txn_coordinator.c */

/* Starts a new transaction by locking its keys, or by reading them. */
void node_txn_start(struct node *node, struct node_txn *txn);
void node_txn_start_read(struct node *node, struct node_txn *txn);
/* Handles the response of a participant or of the record. */
node_task_done node_txn_responded;
/* Continues a transaction with the given phase. */
void node_txn_enter(struct node *node, struct node_txn *txn, enum txn_phase phase);

/* --- node_txn_direct.c */

/* Returns true if a sequencer runs the client's transaction. `txn` is then freed. */
bool node_txn_send_direct(struct node *node, struct node_task *task, struct node_txn *txn);

/* --- node_txn_send.c */

/* Adjusts a large deletion's window to the latency of a response. The coordinator does not know
 * the sizes of the values, which the replicas may have to exchange. */
void node_txn_adjust_window(struct node *node, struct node_txn *txn, uint64_t latency_us);
/* Returns whether another message of the current phase should be sent now. */
bool node_txn_can_send(const struct node *node, const struct node_txn *txn);
void node_txn_send(struct node *node, struct node_txn *txn, struct txn_key *key);
/* Removes a consumer from the queues of all keys but `except`, which may be NULL. The keys may keep
 * the position of its ticket, unless the number is 0 (node_strong_queue.c). */
void node_txn_withdraw(struct node *node, const struct node_txn *txn, const struct txn_key *except,
                       struct txn_ticket own);

/* --- node_txn_state.c */

/* Allocates the module's state at its first use. NULL: out of memory. */
struct node_txns *node_txns(struct node *node);
/* Returns whether a client may start a transaction. The last slots are reserved for recovery. */
bool node_txn_has_capacity(const struct node *node);
/* Returns whether every peer could recover a transaction of so many keys. */
bool node_txn_is_recoverable(const struct node *node, uint32_t keys);
/* Creates a transaction. Returns NULL and sets `error` to BAD or OVERLOAD if that fails. */
struct node_txn *node_txn_new(struct node *node, struct slice request, enum status *error);
/* Replaces the request by one with the same keys in sorted order. False: out of memory. */
bool node_txn_refill(const struct node *node, struct node_txn *txn, struct slice request);
void node_txn_free(struct node *node, struct node_txn *txn);
/* Returns the transaction's key with the same name as `part`, or NULL. */
struct txn_key *node_txn_key(struct node_txn *txn, const struct txn_part *part);
/* Returns NULL if the transaction has finished. */
struct node_txn *node_txn_find(const struct node *node, uint64_t number);
/* Returns the time that the network adds to one transaction under contention. */
uint64_t node_txn_latency(struct node *node);
/* Restarts the default timeout of a client that is making progress in a queue. */
void node_txn_renew(struct node *node, struct node_task *task);
/* Returns the contents of a commit record, from which any peer can apply the transaction. */
struct slice node_txn_record_value(struct node *node, const struct node_txn *txn);
/* Returns the answers of all keys, in the order of the request. Empty: some are lost. */
struct slice node_txn_reply(struct node *node, const struct node_txn *txn);
void node_txn_delete_record(struct node *node, const struct node_txn *txn);
/* Notes that the `busy` key is contended. node_txn_hot returns the index of the key that was
 * recently contended, or the number of keys if there is none. */
void node_txn_note_contention(struct node *node, const struct node_txn *txn);
uint32_t node_txn_hot(struct node *node, const struct node_txn *txn);
/* Returns whether an optional transaction is likely to be better than separate writes. */
bool node_txn_is_worthwhile(const struct node *node, const struct node_txn *txn);
/* Returns whether a transaction consists of read-only steps, and so needs no locks. */
bool node_txn_is_read_only(const struct node *node, const struct node_txn *txn);

/* --- node_txn_queue.c */

/* Returns whether a running transaction of this peer uses one of the keys. */
bool node_txn_would_queue(const struct node *node, const struct node_txn *txn);
/* Queues a client's transaction behind one that uses the same key, or adds it to `ready`. */
void node_txn_enqueue(struct node *node, struct node_txn *txn);
/* Frees a transaction that has finished, and adds those that may run now to `ready`. */
void node_txn_dequeue(struct node *node, struct node_txn *txn);

/* --- node_txn_record.c */

/* The owners of a key as the member list shows them. All is 0 for a key of another cell. */
struct txn_owners {
    uint8_t quorum;    /* a majority of all */
    uint8_t reachable; /* not known to be down */
    bool is_first;     /* this peer is the first owner, which normally proposes all changes */
    bool has_spare;    /* a quorum is left if one owner fails */
};
struct txn_owners node_txn_owners(struct node *node, struct slice ns, struct slice key);
/* Returns how many replicas the record of a request needs, or 0 for the cluster's default. */
uint8_t node_txn_replicas(const struct node *node, struct slice request);
/* Gives a transaction a new name. If it `will_commit`, the name is chosen so that the record has a
 * reachable quorum and this peer is its proposer, and the record's prepare phase begins. */
void node_txn_name(struct node *node, struct node_txn *txn, bool will_commit);
/* Returns whether the name is that of a transaction of more than TXN_PARTS_MAX keys. */
bool node_txn_is_large(const struct dot *name);
/* Returns the namespace and key of a transaction's record. The key is written to `key`. */
struct txn_part node_txn_record(const struct dot *name, char key[TXN_RECORD_NAME]);

/* --- node_txn_idempotency.c */

/* Returns a client's request, with additional parts if it has an Idempotency-Key. */
struct slice node_txn_with_idempotency(struct node *node, struct node_task *task);
/* Returns whether a part is one of those. */
bool node_txn_is_idempotency(const struct txn_part *part);
/* Reads the result of the first attempt from the `answers` of such a part. Returns MISMATCH if the
 * Idempotency-Key was used for a different request. */
enum status node_txn_repeated(struct node *node, struct slice request, struct slice answers,
                              bool *is_then);

/* --- node_txn_recovery.c */

/* Returns whether this peer is applying the transaction. */
bool node_txn_is_applying(const struct node *node, const struct dot *name);
/* Notes that a transaction's record holds no commit, and never will. */
void node_txn_note_aborted(struct node *node, const struct dot *name);

/* --- node_txn_replica.c */

/* This peer's own replica of a key. */
struct txn_replica {
    struct blob *value; /* an encoded object, valid during the current event */
    uint64_t revision;
    bool is_stable; /* it is neither locked nor expired */
    bool has_chunks;
};

/* Returns false if there is no replica in memory from which a working copy can be made. */
bool node_replica_snapshot(struct node *node, const struct txn_part *part,
                           struct txn_replica *replica);
/* Returns a store that reads the chunks of a key from memory, and never creates any. */
struct chunk_store *node_replica_chunks(struct node *node, const struct txn_part *part);
/* Starts to read the chunk for which a command on this store has returned COLD. */
void node_replica_prefetch(const struct chunk_store *chunks);

/* --- node_txn_working_copy.c */

/* The first two return NULL if memory runs out, or if no script has run yet. */
struct working_copies *node_working_copies_new(struct node *node);
struct working_copies *node_working_copies(struct node *node);
void node_working_copies_close(struct node *node);
/* Returns the working copy of a key, and starts to load it if necessary. NULL: see `error`. */
struct working_copy *node_copy_open(struct node *node, const struct txn_part *part,
                                    enum status *error);
/* Returns the working copy of a key, or NULL if it has none. */
struct working_copy *node_copy_find(struct node *node, struct slice ns, struct slice key);
/* Returns the working copy of a transaction's key number `i`. */
struct working_copy *node_txn_copy(struct node *node, const struct node_txn *txn, uint32_t i);
/* Returns a part without steps that names the key. */
struct txn_part node_copy_part(const struct working_copy *copy);
/* Sets all three values from the `response` to a read of the key, or to a failed validation. */
void node_copy_load(struct node *node, struct working_copy *copy, struct slice response,
                    uint64_t revision);
void node_copy_reload(struct node *node, struct working_copy *copy, struct slice response);
/* Answers a script's query, and leaves the working copy unchanged. */
enum status node_copy_query(struct node *node, struct working_copy *copy, struct slice steps,
                            struct buffer *answers);
/* Applies steps to `current` as value_ops.apply does, but puts the result into `updated`. */
enum status node_copy_run(struct node *node, const struct working_copy *copy, struct slice steps,
                          struct buffer *answers, struct blob **updated);
/* Returns the steps with which key number `i` is locked. They validate the working copy, and
 * return the key's value if that fails. Empty: out of memory. */
struct slice node_copy_lock_steps(struct node *node, const struct node_txn *txn, uint32_t i);
/* A change moves through a working copy in these three steps: value -> current -> submitted ->
 * base. */
void node_copy_write(struct node *node, struct working_copy *copy, struct blob *value);
void node_copy_submit(struct working_copy *copy, uint64_t txn);
void node_copy_committed(struct working_copy *copy, uint64_t revision);
/* Adopts the chunks into which the owners have split a committed value, and replays `parts`. */
void node_copy_rechunk(struct node *node, struct working_copy *copy);
/* These discard the changes after `submitted`, the changes after `base`, and all three values. */
void node_copy_revert_to_submitted(struct node *node, struct working_copy *copy);
void node_copy_revert(struct node *node, struct working_copy *copy);
void node_copy_invalidate(struct node *node, struct working_copy *copy);
/* Frees the working copy of a key, unless it is in use. */
void node_copy_evict(struct node *node, struct slice ns, struct slice key);

/* --- node_txn_script.c */

/* Handles the end of a transaction FOR_LOAD or FOR_VALIDATION. */
void node_script_read_done(struct node *node, struct node_txn *txn);
/* Handles the timeout of a script or an alarm. Returns false for any other task. */
bool node_script_expired(struct node *node, struct node_task *task);

/* --- node_txn_batch.c */

/* These reply to a script's request with answers, or with an error. */
void node_script_reply(struct node *node, struct node_task *task, struct slice answers,
                       uint64_t revision);
void node_script_fail(struct node *node, struct node_task *task, enum status status,
                      enum outcome outcome);
/* Replies that a script has committed, or that it must run again, and frees it. */
void node_script_finish(struct node *node, struct txn_script *script, bool is_committed);
/* Replies to all scripts in a list with the result of their transaction, and frees them. */
void node_script_finish_all(struct node *node, struct list *scripts, enum status status,
                            enum outcome unless_ok);
void node_script_free(struct txn_script *script);
/* Returns NULL if the list is empty. */
struct txn_script *node_script_first(struct list *scripts);
/* Returns the working copies of `txn`, which may be NULL, followed by the others that the scripts
 * use. The array is valid during the current event. */
struct working_copy **node_script_copies(struct node *node, const struct node_txn *txn,
                                         const struct list *scripts, uint32_t *count);
/* Checks that running the scripts in list order, starting from the values that the owners will
 * validate, gives each script exactly the versions that it read and ends at the current working
 * copies. No transaction is built from scripts that fail this check. */
bool node_script_is_serial(const struct list *scripts, struct working_copy **copies,
                           uint32_t count);
/* Makes all scripts in the list run again, and reverts the working copies to the owners' values. */
void node_script_reject(struct node *node, struct list *scripts, struct working_copy **copies,
                        uint32_t count);
/* Sets `parts` of each working copy to the scripts' writes to it, in order. */
void node_script_chain(const struct list *scripts, struct working_copy **copies, uint32_t count);
/* Builds a transaction request from the scripts' writes. Empty: out of memory. */
struct slice node_script_request(struct node *node, const struct list *scripts,
                                 struct working_copy **copies, uint32_t count);
/* Returns whether a script uses a working copy that has this mark. */
bool node_script_is_marked(const struct txn_script *script, uint32_t mark);
/* Marks all working copies of such scripts in the queue, transitively. */
void node_script_mark_dependent(struct working_copies *copies, uint32_t mark);
/* Starts transactions for the queued scripts that need not wait for a running transaction. */
void node_script_start(struct node *node);
/* Replies to a read-only script after its keys have been read again. */
void node_script_validated(struct node *node, struct node_txn *txn);

/* --- node_txn_rerun.c */

/* Returns a task that only serves as a timer, or NULL if no task is free. */
struct node_task *node_script_alarm(struct node *node, uint64_t txn, uint64_t after);
void node_script_cancel_alarm(struct node *node, struct node_task **alarm);
/* All keys are locked, but validation has failed. Makes the scripts run again. */
void node_script_rerun(struct node *node, struct node_txn *txn);
/* Continues the transaction when they have all finished, or their time is up. */
void node_script_resume(struct node *node, struct node_txn *txn);
/* A transaction FOR_SCRIPTS has finished. Updates the working copies and replies to the scripts. */
void node_script_ended(struct node *node, struct node_txn *txn);

#endif
