/* txn.h: the formats of transactions over several strong keys: a client's request and its reply,
 * and the messages of two-phase commit. src/node/txn/node_txn.h defines the terms.
 *
 *   request   n x part
 *   reply     then u8 | n x answer        with TXN_REPEATED in the first byte, there are no answers
 *
 * With op.kv.txn.is_drop, every part must delete its key. That is a large deletion, which has no
 * record. It fails with CONFLICT if another client may have seen a part of it.
 *
 * With op.kv.txn.holds_locks, the reply to a false condition has no answers. Only the node's own
 * programs use that (src/node/program).
 *
 * All functions are pure. Slices point into the bytes from which they were read. */
#ifndef GOSSAMER_TXN_H
#define GOSSAMER_TXN_H

#include "bytes.h"
#include "types.h"

#define TXN_PARTS_MAX 10000u /* keys; a transaction is aborted if it holds a lock for 3 s */
/* Keys of a script. With names of usual length, that many fill the 8 MiB of a request. */
#define TXN_SCRIPT_PARTS_MAX 50000u

/* One key of a transaction. If the conditions of all parts are true, each key applies the branch
 * `then`. Otherwise each applies `other`. */
struct txn_part {
    struct slice ns, key;
    uint8_t type; /* enum update_kind: UPDATE_EDIT or UPDATE_TABLE */
    /* UPDATE_EDIT: steps (edit.h), with the conditions first. UPDATE_TABLE: `then` is a request
     * (table.h) that has the conditions and both branches, and `other` is empty. */
    struct slice then, other;
};

/* txn_part_put appends a part. txn_part_take reads the next one, or returns false. */
void txn_part_put(struct writer *out, const struct txn_part *part);
bool txn_part_take(struct reader *in, struct txn_part *part);
/* txn_part_append appends a part to a buffer. False: the buffer is full, and unchanged. */
bool txn_part_append(struct buffer *parts, const struct txn_part *part);
/* txn_part_size returns the size of an encoded part. */
size_t txn_part_size(const struct txn_part *part);
/* txn_count returns the number of parts in a request, or 0 if it is malformed or has too many. */
uint32_t txn_count(struct slice request);

/* A reply that is read answer by answer, in the order of the parts. */
struct txn_reply {
    bool is_then;     /* all conditions were true */
    bool is_repeated; /* an earlier attempt has committed, and its answers are lost */
    struct reader in;
};
#define TXN_REPEATED 0x80u
/* txn_answer_put appends the answer of a key, txn_answer_take reads the next one. */
void txn_answer_put(struct writer *out, struct slice answer);
bool txn_reply_open(struct slice bytes, struct txn_reply *reply);
struct slice txn_answer_take(struct txn_reply *reply);

/* Transaction records and idempotency keys are stored in `_txn`, which has the cluster's number of
 * replicas, or in `_txn1` to `_txn7`, which have as many replicas as their names say. */
#define TXN_NAMESPACE "_txn"
/* txn_is_record returns whether a namespace is one of these. */
bool txn_is_record(struct slice ns);
/* txn_is_record_row returns whether a row is a record there, as opposed to an idempotency key. */
bool txn_is_record_row(struct slice ns, struct slice key);
/* txn_record_namespace returns the one with 1 to 7 replicas, or `_txn` for 0. */
struct slice txn_record_namespace(uint8_t replicas);
/* txn_record_replicas is the inverse; it returns 0 for every other namespace. */
uint8_t txn_record_replicas(struct slice ns);

/* Holds the records of files.h. It is strong, and is not backed up. */
#define FILES_NAMESPACE "_files"
/* Holds Consul's sessions and lock delays. It is strong, and is not backed up. */
#define SESSIONS_NAMESPACE "_sessions"
#define SESSIONS_DELAY_LEASE 2u /* the id of the leases there that time a lock delay */
/* Holds the audit log. It is not backed up, restored, listed or counted. */
#define AUDIT_NAMESPACE "_audit"
/* Holds loaded Redis scripts and SCAN cursors. It is not backed up, listed or counted either. */
#define RESP_NAMESPACE "_resp"
/* Holds the Redis functions of an application in the key "@NAME", and all others in "@". It is
 * strong, and is backed up. */
#define FUNCTIONS_NAMESPACE "_functions"
/* The records of applications (edge_apps.h). Its keys are strong. */
#define APPS_NAMESPACE "_apps"
/* The media type of the key of a large file, whose value is not the content. */
#define FILE_MANIFEST_TYPE "application/vnd.gossamer.manifest"
/* The keys of a bucket that begin with this are not files. It is the row name of "\0files/". */
#define FILE_RESERVED "\1\1files/"
/* The scheduled job NS/NAME is stored in the key NS/.cron/NAME. */
#define CRON_PREFIX ".cron/"

/* --- the queue of clients that wait to consume from a key (node_strong_queue.c) */

/* A client's position in the queue. It travels among the steps of its requests, as a condition that
 * is always true. */
struct txn_ticket {
    uint64_t number; /* chosen by the key's proposer; lower ones are served first; 0: no ticket */
    uint8_t flags;   /* TICKET_* bits */
};
#define TICKET_NEW ((uint64_t)INT64_MAX) /* the number of a client that has not waited yet */
/* An edit answers STOP if an earlier client waits. A wait ends when no earlier client is left. */
#define TICKET_DEFERS 1u
#define TICKET_RENEWS 4u    /* the client waits again if this wait times out */
#define TICKET_LEAVES 8u    /* a wait only gives up the ticket's claims, and ends at once */
#define TXN_TICKET_SIZE 16u /* bytes of the step */

/* txn_ticket_put appends the step. txn_ticket_find returns the highest ticket among steps. */
void txn_ticket_put(struct writer *out, struct txn_ticket own);
struct txn_ticket txn_ticket_find(struct slice steps);

/* The reply to a wait with `will_take` is one of these (u8) | ticket u64. */
enum txn_wait_outcome {
    WAIT_WOKEN,
    WAIT_NOT_NEEDED, /* the client was admitted as soon as it arrived */
    WAIT_TIMED_OUT,
    WAIT_QUEUED, /* it waited for other clients, but the key always had a value */
};

/* --- the messages of a coordinator to a participant, or to the record. Numbers are on the wire. */

enum txn_step {
    TXN_TRY_LOCK = 1, /* Lock the key, or fail if it is locked. */
    TXN_LOCK,         /* Lock the key, and wait if it is locked. */
    TXN_APPLY,        /* Apply the change and unlock. */
    TXN_UNLOCK,       /* Unlock without a change. */
    TXN_READ,         /* When the key is unlocked, answer the steps but discard their changes. */
    TXN_COMMIT,       /* To the record: commit. `then` has all that recovery needs. */
    TXN_ABORT,        /* To the record: abort, unless the transaction has committed. */
    /* Outside a transaction: respond when the key's revision differs from the one that `then`
     * tests, or after `wall_ms`. With `is_then`, also wait for a value, which the client will
     * consume; a `wall_ms` of 0 then withdraws the earlier wait of the same name. */
    TXN_WAIT,
    TXN_STEPS,
};
struct txn_message {
    enum txn_step step;
    struct dot name;  /* the unique id of the transaction */
    uint64_t wall_ms; /* the time at which expiry is evaluated */
    bool is_then;     /* TXN_APPLY: which branch */
    uint8_t type;     /* as in a part */
    uint64_t time;    /* TXN_APPLY: the commit time, if a key has history; otherwise 0 */
    struct slice then, other;
};
#define TXN_MESSAGE_SIZE 39u /* bytes of a message without its slices, at most */

/* txn_branch_put encodes the branch and the commit time, for a message or a transaction record. */
void txn_branch_put(struct writer *out, bool is_then, uint64_t time);
bool txn_branch_take(struct reader *in, uint64_t *time);

/* txn_message_put encodes a message. txn_message_take decodes one, or returns false. */
void txn_message_put(struct writer *out, const struct txn_message *message);
bool txn_message_take(struct slice bytes, struct txn_message *message);

/* The first byte of a response, and what follows it. */
enum txn_response {
    /* The vote: conditions true u8 | status u8 of `then`, of `other` | answer size u32 of `then`,
     * of `other`. If a condition among steps is false: the answers up to it | revision u64. */
    TXN_LOCKED = 1,
    TXN_BUSY,    /* TRY_LOCK: another transaction holds the lock. */
    TXN_APPLIED, /* APPLY: the answer. */
    TXN_VALUE,   /* READ: conditions true u8 | revision u64 | the answer. */
    /* APPLY, UNLOCK: the transaction does not hold the lock. COMMIT, ABORT: it was aborted, or its
     * record is deleted | u64: names up to this timestamp are too old. */
    TXN_FINISHED,
    TXN_COMMITTED, /* COMMIT, ABORT: it has committed. ABORT also returns the record. */
    TXN_DELETED,   /* LOCK of a large deletion: the key is locked and deleted | the answer. */
    TXN_LOCKED_AT, /* In a namespace with history: the commit time must be later than u64 | vote. */
};

#endif
