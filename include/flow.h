/* flow.h: flows, which are procedures that consist of several ops (docs/internals/flows.md). A flow
 * takes the result of one op, and gives the next op or finishes. It knows no protocol, does no I/O
 * and reads no clock.
 *
 *   driver          the code that runs a flow's ops, one at a time: a connection, or the host
 *   outcome         what a finished flow reports, in fields of its own struct
 *   queue           the entries of a lock in order of arrival, which are stored in a table
 *   holder          a client whose entry is among the first `limit`; a semaphore has several
 *   waiter          any other client in the queue
 *   lease           the lifetime of an entry, which its client must renew
 *   fencing token   the revision at which an entry was added; it also identifies the entry
 *   note            a client's description of itself, such as the address of an elected leader
 *
 * Each kind of flow has a struct that begins with a `struct flow`. The caller clears it, sets its
 * parameters and calls a start function, which prepares the first op. A flow must not move, and
 * owns no other memory, so a driver may abandon it at any time. */
#ifndef GOSSAMER_FLOW_H
#define GOSSAMER_FLOW_H

#include "op.h"
#include "table.h"
#include "txn.h"

struct flow;

/* Handles the result of flow->op. Returns true if it has replaced flow->op by the next op. */
typedef bool flow_step(struct flow *flow, const struct result *result);

struct flow {
    flow_step *step; /* NULL: the flow finishes with the next result */
    struct op op;    /* the op to run now; its slices stay valid until the next step */
    instant elapsed; /* from the start of the flow to the latest result */
    void *
        context; /* the driver's state, for steps outside src/flows/flow, which know their driver */
    bool is_unsent; /* the flow holds back a write, which therefore has not been applied */
};

/* flow_resume passes the result of flow->op to the flow. It returns true if the driver must run
 * flow->op next, and false if the flow has finished. Every op gets the trace id of the first. */
static inline bool flow_resume(struct flow *flow, const struct result *result, instant elapsed)
{
    struct hash16 trace = flow->op.trace;
    bool continues;

    flow->elapsed = elapsed;
    continues = flow->step && flow->step(flow, result);
    flow->op.trace = trace;
    return continues;
}

/* flow_continue makes `op` the next op and returns true, so that a step can end with it. */
static inline bool flow_continue(struct flow *flow, const struct op *op)
{
    flow->op = *op;
    return true;
}

/* flow_is_committed returns whether a result is that of a transaction whose conditions held. */
static inline bool flow_is_committed(const struct result *result)
{
    struct txn_reply reply;

    return result->status == STATUS_OK && result->value_count > 0 &&
           txn_reply_open(result->values[0].body, &reply) && reply.is_then;
}

/* --- locks, semaphores and elections (docs/internals/tables.md#locks) */

#define LOCK_NOTE_MAX 1024u /* bytes */

struct lock_entry {
    uint64_t token;
    uint64_t changed;  /* the revision at which the note was written */
    uint64_t since_ms; /* the wall clock time of the request */
    uint64_t client;   /* lets a retry find the entry of an earlier attempt; 0: none */
    uint32_t limit;    /* how many clients may hold the lock at once */
    struct slice note; /* valid as long as the result that it was read from */
};

struct lock_queue {
    uint64_t revision; /* of the update; 0: the lock was only read */
    bool is_applied;   /* the result is that of an update whose conditions held */
    bool is_listed;    /* false: the update was a duplicate, whose result has no entries */
    uint32_t count, holders;
    struct lock_entry entries[TABLE_ENTRIES_MAX + 1];
};

/* flow_lock_queue decodes the queue in the result of any op of a lock flow. It returns STATUS_TYPE
 * if the key is not a lock, STATUS_TOO_LARGE if the queue is full, or the error of the op. */
enum status flow_lock_queue(const struct result *result, struct lock_queue *queue) MUST_USE;

enum lock_outcome {
    LOCK_FAILED,      /* `status` is the error, as of flow_lock_queue */
    LOCK_OK,          /* acquired, renewed, released or observed */
    LOCK_BUSY,        /* acquire: other clients still held the lock after `wait_ms` */
    LOCK_OTHER_LIMIT, /* acquire: the clients in the queue use `queue_limit` */
    LOCK_LOST,        /* renew: the entry was released, or its lease expired */
    LOCK_UNCHANGED,   /* observe: the caller knows `etag` already */
};

struct flow_lock {
    struct flow flow;
    /* Parameters. The first four are those of the client's `struct lock_entry`. */
    uint64_t token, since_ms, client;
    uint32_t limit, ttl_ms, wait_ms;
    bool keeps_entry; /* the entry stays after LOCK_BUSY, for a retry with the same `client` */
    uint16_t note_size;
    uint8_t note[LOCK_NOTE_MAX];
    /* Outcome. */
    enum lock_outcome outcome;
    enum status status;
    struct lock_entry
        entry; /* LOCK_BUSY: the first holder; renew: the client's. Token 0: unknown */
    uint32_t queue_limit;
    bool has_written; /* an update was applied and not undone, even if the flow has failed */
    uint64_t etag;    /* observe: a hash of the holders and their notes */
    /* Private. */
    struct op base; /* what all ops have in common */
    enum { LOCK_ENQUEUING, LOCK_READING, LOCK_RENEWING, LOCK_RELEASING } phase;
    instant renewed;    /* when this flow last sent an op that starts the lease anew, */
    bool has_renewed;   /* if it has */
    bool is_strong;     /* the namespace is known to support locks */
    uint8_t etag_count; /* how many of base.etags the caller knows */
    uint8_t request[LOCK_NOTE_MAX + 512]; /* the body of flow.op */
};

/* In these start functions, `base` names the lock and has the timeout of each op.
 *
 * flow_lock_acquire joins the queue and waits for at most `wait_ms`. It uses every parameter except
 * `token`, which it sets. */
void flow_lock_acquire(struct flow_lock *lock, const struct op *base);
/* flow_lock_renew renews the lease of `token`. It also replaces the TTL and the note, unless
 * `ttl_ms` or `note_size` is 0. */
void flow_lock_renew(struct flow_lock *lock, const struct op *base);
/* flow_lock_release removes the entry of `token`, and succeeds even if there is none. */
void flow_lock_release(struct flow_lock *lock, const struct op *base);
/* flow_lock_observe reads the queue, which is in the last result. If `base` has the current `etag`
 * in a CONDITION_NONE_MATCH, it waits for at most `wait_ms` until that changes. */
void flow_lock_observe(struct flow_lock *lock, const struct op *base);

/* --- guarded writes: a read decides whether, or on which condition, a write is sent */

enum guard_outcome {
    GUARD_NONE,  /* the last result, of the read or of the write, is the outcome */
    GUARD_LOST,  /* the fencing token does not hold the lock */
    GUARD_STALE, /* the key has been written with a later fencing token */
};

struct flow_guard {
    struct flow flow;
    struct slice lock, ns, name; /* parameters of a fenced write: "NS/NAME", and its two parts */
    enum guard_outcome outcome;
    struct op write;  /* private */
    uint64_t limit_s; /* private */
};

/* flow_guard_fence sends `write` if the token in write->kv.fence.stamp holds the lock. The slices
 * of `write` must outlive the flow, here and below. */
void flow_guard_fence(struct flow_guard *guard, const struct op *write);
/* flow_guard_date sends `write` so that it fails if flow_is_modified holds for the key's value. */
void flow_guard_date(struct flow_guard *guard, const struct op *write, uint64_t limit_s);
/* flow_is_modified returns whether a value may have been written at or after the second `limit_s`
 * since 1970. */
bool flow_is_modified(const struct result_value *value, uint64_t limit_s);

/* --- making an unused namespace strong */

enum strong_outcome {
    STRONG_CREATED,
    STRONG_RETRY,   /* the caller tries again later, unless the namespace has become strong */
    STRONG_OVERDUE, /* the same, after so many failures that the caller logs one warning */
    STRONG_REFUSED, /* the namespace has keys (STATUS_CONFLICT) or settings (STATUS_PRECONDITION) */
};

struct flow_strong {
    struct flow flow;
    enum strong_outcome outcome;
    unsigned refusals, failures; /* the caller resets them when it sees the namespace strong */
};

/* flow_strong_attempt starts one attempt. The caller does not clear `strong` between attempts. */
void flow_strong_attempt(struct flow_strong *strong, struct slice ns);

#endif
