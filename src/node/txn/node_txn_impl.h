/* node_txn_impl.h: what the files of node/txn share. node_txn.h defines the terms. */
#ifndef GOSSAMER_NODE_TXN_IMPL_H
#define GOSSAMER_NODE_TXN_IMPL_H

#include "node_txn.h"
#include "kv/node_request.h"

#define BACKGROUND_US INSTANT_S(5) /* timeout of messages without a client */
#define TXN_RECORD_FIXED 17u       /* bytes of a record before the request: branch | wall ms u64 */

/* The order matters: code compares phases with PHASE_BACK_OFF and PHASE_COMMIT. */
enum txn_phase {
    PHASE_QUEUED,   /* waits for another transaction of this peer */
    PHASE_READ,     /* reads all keys without locks */
    PHASE_LOCK,     /* tries to lock all keys */
    PHASE_BACK_OFF, /* waits for the lock of one key, and unlocks the keys after it */
    PHASE_HOLD,     /* keeps all locks for a request that resumes it */
    PHASE_COMMIT,   /* writes the record */
    PHASE_APPLY,    /* applies the changes, which unlocks the keys */
    PHASE_UNLOCK,   /* has aborted, and unlocks the keys */
    PHASE_RECOVER,  /* tries to write an abort into the record of a stuck transaction */
    PHASE_WAIT      /* waits until a key changes */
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
    uint64_t observed; /* PHASE_READ: the revision plus 1. PHASE_APPLY: the new one, or 0. */
    uint64_t absence;  /* PHASE_READ of a key without a revision: see key_read */
};

struct node_txn {
    uint64_t number;          /* identifies it at this peer */
    struct node_task *client; /* NULL: no client waits for it */
    enum txn_phase phase;
    struct list queue;    /* transactions that wait for this one */
    struct list in_queue; /* PHASE_QUEUED: in such a list, or in `ready` */
    uint64_t awaited_key; /* PHASE_QUEUED: hash of the key that it waits for */
    instant admitted;     /* when it left the queue */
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
    bool holds_locks;    /* as in struct op */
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
/* Makes a new transaction take the name, the locks and the number of one in PHASE_HOLD, which is
 * freed. Returns false, and changes nothing, unless it has all keys of that one. */
bool node_txn_inherit(struct node *node, struct node_txn *txn, struct node_txn *held);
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
/* Returns whether a transaction consists of read-only steps, and so needs no locks. */
bool node_txn_is_read_only(const struct node *node, const struct node_txn *txn);

/* --- node_txn_queue.c */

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
/* The inverse. Returns false if `key` is not that of a record. */
bool node_txn_record_name(struct slice key, struct dot *name);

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

#endif
