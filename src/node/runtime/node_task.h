/* node_task.h: a piece of work on one key, whoever asked for it: what every kind of it has, then
 * what only some have. */
#ifndef GOSSAMER_NODE_TASK_H
#define GOSSAMER_NODE_TASK_H

#include <stdalign.h>

#include "bytes.h"
#include "hash.h"
#include "list.h"
#include "op.h"

#include "node_barrier.h"
#include "node_history.h"
#include "node_outcome.h"
#include "node_timer.h"

enum node_task_kind {
    TASK_CLIENT,     /* a client of this peer; perhaps forwarded to an owner */
    TASK_OP,         /* another edge forwarded it to us: we coordinate */
    TASK_PUT,        /* a coordinator wants its object merged here */
    TASK_GET,        /* a coordinator wants to see our copy */
    TASK_MERGE,      /* a row pulled by anti-entropy */
    TASK_REPAIR,     /* a read found our own copy stale */
    TASK_GIVE,       /* an object another owner pulls from us */
    TASK_ROW,        /* a row that a client restores; `origin` is the task of the request */
    TASK_HINT,       /* a row that the owner `origin` lacks */
    TASK_RECORD,     /* a child that reads or writes an idempotency record or a chunk */
    TASK_QUARANTINE, /* a damaged row of ours is fetched from the others */
    TASK_SPAN,       /* a listing of a subtree of cells, for `origin` */
    TASK_SETTLE,     /* a row loses what all owners agreed to; `object` is the marks */
    TASK_ROUND,      /* a Paxos round on a strong key, at its proposer */
    TASK_PROMISE,    /* the prepare phase of such a round, at an acceptor */
    TASK_LOG,        /* reads or installs a row for the log of a `together` namespace */
};
enum node_task_step {
    STEP_START,       /* nothing has happened */
    STEP_LOAD,        /* waits for a cold row */
    STEP_READ,        /* quorum read runs */
    STEP_WRITE,       /* quorum write runs, or the local commit of a replica's merge */
    STEP_COMMIT,      /* a counter: the local commit runs, the quorum write follows it */
    STEP_LOCATE,      /* owners in another cell are looked for */
    STEP_AWAY,        /* forwarded, waits for OP_REPLY */
    STEP_PAUSE,       /* will be tried again */
    STEP_IDEMPOTENCY, /* waits for an operation on its record */
    STEP_LIST,        /* listing or lookup among all peers */
    STEP_GROUP,       /* children work on its rows */
    STEP_SCAN,        /* quorum reads a page of rows */
    STEP_ROUND,       /* waits for a TASK_ROUND on its key */
    STEP_BARRIER,     /* waits until earlier writes are in the stored rows */
};

/* The row of ours that a task replaces or shows, as it was. */
struct task_old {
    bool is_dead, is_split;       /* nothing in it is live; several values */
    bool is_volatile;             /* node_value_is_volatile */
    bool is_root;                 /* it is the live root of a set or map */
    bool is_locked;               /* by a transaction */
    bool has_chunks;              /* it is the root of a large collection */
    bool awaits_head, needs_body; /* the head is read first; that has not been enough */
    uint32_t size, headed;        /* its bytes without the key; the same if we have but its head */
    uint64_t revision;            /* of a key with one order; 0: it never had a value */
    uint64_t gone;                /* when nothing in it lives any more; 0: that was not looked at */
    /* In a namespace with history (node_retain.c): */
    struct retained *retained; /* valid only in the step that has loaded the row */
    struct version_row version_row;
    bool awaits_version_row;
    uint64_t copy_task; /* retains the copy once the head is stored; 0: none */
    /* For a retained row of a former replica: whether its key was purged since. */
    enum { RETURNING_UNKNOWN, RETURNING_LOADING, RETURNING_KEPT, RETURNING_PURGED } returning : 8;
};

/* One attempt of a forwarded eventual write (node_fence.c). */
struct task_attempt {
    struct dot id;
    uint64_t limit; /* the highest timestamp that it may write; 0: there is no such attempt */
};

/* Where an operation is that another owner runs for us (node_away.c). */
struct task_away {
    uint64_t to, too;             /* who has it; a slow read: a second one. 0: none */
    instant sent, sent_too;       /* when */
    instant turn_end;             /* until when nobody else gets it */
    uint64_t tried[REPLICAS_MAX]; /* owners it went to before */
    uint8_t tries, declines;      /* of them: owners that said no before anything was stored */
    link_id link;                 /* the main link to `to` when it was sent or queued */

    struct task_attempt attempt;        /* the latest one; TASK_OP: the one that this task runs */
    struct task_attempt abandoned;      /* the latest one that the entry peer no longer waits for */
    uint64_t needed_stamp;              /* for which a coordinator has found the limit too low */
    uint64_t tail_version, tail_layout; /* TASK_OP: from the entry peer's node_log_vouch */
    /* An early reply counts once this version of the log's tail is chosen, in `tail_layout`. */
    uint64_t early_version;
    struct blob *early; /* TASK_CLIENT: that reply, as a struct message_op_reply and its object */
};

/* The value of a write that replicas check for a second sequencer (node_sequencer.c). */
struct sequenced {
    uint64_t actor; /* CRDT_BALLOT_ACTOR: they check its ballot instead */
    uint8_t kind;   /* enum crdt_kind; 0: the write is not checked */
};

/* The Paxos round of a conditional write to an eventual key (node_ballot.c). */
struct task_ballot {
    uint64_t row;     /* identifies the queue that the task is in; 0: none */
    uint64_t stamp;   /* the ballot; 0: this attempt has none yet */
    uint64_t refused; /* the highest ballot for which a replica has refused a prepare */
    uint64_t layout;  /* in which the ballot is valid */
    instant since;    /* when it was chosen */
};

/* How far this peer is with an operation that it coordinates (node_coord.c). */
struct task_coord {
    bool is_behind_others;   /* a write reads first: node_trail.c, or a sequenced update */
    bool is_read_done;       /* the quorum read before a conditional write is over */
    bool is_settled;         /* and quorums held exactly `object` */
    bool is_written;         /* `object` holds our own new dot: a retry sends the same */
    bool is_sent;            /* and it has left: it may be stored somewhere */
    bool was_sent;           /* in a try before this one */
    bool is_root_sent;       /* the root of the element's collection may have been created */
    bool is_decided;         /* a Paxos round has committed `verdict` */
    bool has_siblings;       /* a replica has reported siblings with its acknowledgement */
    bool is_below_fence;     /* or a fence that this peer lacked, and that is above the write */
    bool is_second;          /* the value under `dot` is written again, to replace its siblings */
    bool is_retracted;       /* or deleted again, because the key has another type */
    bool is_alone;           /* STEP_WRITE: nobody else owns the row, quorum does not know of it */
    uint64_t alone;          /* the layout in which only this peer owns the row; 0: others do */
    uint64_t partition_hash; /* node_partition_hash when the local row was read */
    struct dot dot;          /* of the write; stamp 0: it makes none, what is there spreads */
    uint64_t expires;        /* of the value written: wall ms, 0 never */
    bool is_created, is_unchanged; /* as in struct node_outcome */
    struct sequenced sequenced;
    struct task_ballot ballot;
    struct blob *counted; /* what an increment first wrote; a retry may send a newer object */
    /* The following fields are for strong keys. */
    struct dot next;     /* the version that a round gives this change; timestamp 0: no round */
    enum status verdict; /* the result, which is final when a quorum has accepted that version */
    uint64_t handover, handover_layout; /* the version from which the entry peer may propose */
    bool is_quiet;      /* the change keeps the revision, as a lock or a lease renewal does */
    bool is_dry_run;    /* a transaction only tries the change */
    bool adds_data;     /* the change needs free disk space (node_strong_space.c) */
    uint32_t recorded;  /* a bulk delete: a hash of the key of the garbage record that is stored */
    instant record_at;  /* from then on, it may write that record (node_strong_file.c) */
    uint64_t accept_id; /* of the accept phase for which it awaits all replicas */
    instant parked_until; /* it waits for a change of the key until then; 0: it does not */
    struct task_wait {
        uint64_t ticket;   /* as in struct txn_ticket */
        uint64_t revision; /* at which the client found nothing */
        struct dot name;   /* of its transaction */
        instant check_at;  /* it is woken then, unless its group has read `revision`; 0: never */
        uint32_t group;    /* a hash of its consumer group in a stream; 0: it pops */
        uint8_t flags;     /* TICKET_* bits */
        uint8_t outcome;   /* enum txn_wait_outcome, if it were woken now */
        bool is_released;
    } wait; /* of a client that will consume the new data (node_strong_queue.c) */
    struct {
        bool is_known;
        uint64_t revision;
        struct dot lock;
    } first;          /* OP_GET: what its quorum read found (node_participant_blocks) */
    uint64_t wall_ms; /* the time of the transaction that it is part of; 0: now */

    bool is_head_checked;  /* OP_UPDATE of an element: its collection is there */
    uint32_t root_deletes; /* node_sequencer_root_deletes before that was checked */
    uint16_t path_size;    /* bytes of path cut off op.key while the head is looked at */
};

/* node_strong_proposer.c has a diagram of the phases. */
enum round_phase {
    ROUND_LOAD,          /* reads the local row */
    ROUND_PROMISE,       /* stores this peer's own promise */
    ROUND_PREPARE,       /* waits for the promises of a quorum */
    ROUND_PREPARED,      /* reads the local row again, before it applies the changes */
    ROUND_CONFIRM,       /* checks that a quorum has no later version */
    ROUND_FETCH_CHUNKS,  /* reads chunks that a change needs */
    ROUND_STORE_CHUNKS,  /* writes the chunks that the changes have created */
    ROUND_CHUNKS_STORED, /* reads the local row again, before it sends the version */
    ROUND_ACCEPT,        /* waits until a quorum has accepted the version */
    ROUND_BLOCKED        /* all tasks wait for a lock or for a change */
};

/* The right of a woken client to consume from a key before others (node_strong_queue.c). */
struct round_reservation {
    uint64_t ticket; /* 0: there is no reservation */
    struct dot name; /* of the client's wait */
    instant until;
    bool is_open; /* its holder has deferred, and later clients need not defer to it */
    bool is_used; /* the client's request has arrived, so the next change ends the reservation */
};

#define ROUND_RENEWALS 4u /* the lowest tickets; later waiters are back before these are served */

/* The state of a Paxos round (paxos/node_strong.h). Each of its tasks is in one of the lists. */
struct task_round {
    struct list waiting; /* for the next version */
    struct list batch;   /* applied to the version that is being proposed */
    struct list blocked; /* by the lock of a transaction */
    struct list parked;  /* until the key changes */
    struct list queue;   /* until they may consume from the key, sorted by ticket */
    struct round_reservation reserved;
    struct round_renewal {
        uint64_t ticket, name; /* of a waiter that has timed out; the timestamp of its name */
        instant until;         /* for which it keeps its position */
    } renewals[ROUND_RENEWALS];
    uint64_t last_ticket;   /* the highest that the queue has seen */
    instant queue_due;      /* no waiter times out or is checked before this */
    bool is_queue_quiet;    /* the key was empty, and its waiters only need a value or a timeout */
    bool has_groups;        /* a waiter of a consumer group has joined the queue */
    uint8_t misses;         /* consecutive reservations that have expired */
    struct dot lock_holder; /* the name of the transaction that holds the lock */
    instant blocked_since;
    instant expiring_since; /* when the expiry in events_revision was proposed */
    enum round_phase phase;
    uint64_t ballot, version;    /* the last ones that were used */
    uint64_t ballot_floor;       /* the next ballot must be higher */
    uint64_t layout;             /* in which the ballot is valid */
    struct round_chunks *chunks; /* of a large value; NULL: none */
    bool is_full;                /* replicas refused the last attempt for lack of space */
    bool is_unpromised;          /* this peer could not store its own promise of `ballot` */
    bool is_settled;             /* the version that the prepare has found is chosen */
    bool is_read_only;           /* this attempt has no ballot and refuses every change */
    uint64_t missed_chunk;       /* a hash of the last chunk name that no owner had */
    uint8_t tries;
    uint8_t batch_size; /* when the chunks of the version began to be written */
    uint8_t polls;      /* consecutive checks of the lock that only read the local row */
};

/* An attempt of an idempotent write that failed, but may have been stored (node_attempt.c). */
struct node_attempt {
    struct dot dot; /* stamp 0: there is none */
    uint32_t gc;    /* the partition's GC epoch at that time */
    bool is_exact;  /* otherwise its coordinator crashed, and `dot` is the lowest possible one */
};

/* An idempotent write and its record (node_idempotency.c). */
struct task_idempotency {
    enum node_idempotency phase;
    bool has_default_ttl; /* op.kv.ttl_ms is that of the namespace, and no part of the request */
    bool is_inherited;    /* op.kv.once is from the claim of another attempt */
    struct dot claim;     /* stamp 0: none */
    struct node_attempt earlier; /* the latest one in the record */
    struct hash16 name;          /* op.idempotency points here at the edge */
    struct blob *done;           /* the outcome to tell, while the record is written or read */
};

struct node;
struct node_task;
struct quorum_output;

/* Receives the outcome of a child task, and must end the child. */
typedef void node_task_done(struct node *node, struct node_task *child,
                            const struct node_outcome *outcome);

/* How a task continues after each thing that it can wait for. Each kind of task has a set of them
 * (node_dispatch.c). A procedure replaces some with its own, through task->handlers. */
struct task_handlers {
    void (*begin)(struct node *node, struct node_task *task); /* also after a pause */
    void (*loaded)(struct node *node, struct node_task *task, enum status status, struct slice row);
    void (*stored)(struct node *node, struct node_task *task, enum status status);
    void (*answered)(struct node *node, struct node_task *task, const struct quorum_output *done);
    /* The log of a `together` namespace has committed or failed (log/node_log.h). */
    void (*logged)(struct node *node, struct node_task *task, const struct node_outcome *outcome);
    void (*expired)(struct node *node, struct node_task *task);
    void (*fail)(struct node *node, struct node_task *task, enum status status);
    void (*finish)(struct node *node, struct node_task *task, const struct node_outcome *outcome);
};

/* Why an operation has been repeated (kv/node_retry.c, kv/node_session.c). */
struct task_retry {
    bool is_enabled;      /* for a child, which is then retried like a client's task */
    bool was_unreachable; /* an earlier attempt found no quorum */
    bool is_raised;       /* its session made the read stricter than was asked */
    bool is_behind;       /* and the owners that answered were behind the session */
    uint8_t waits;        /* for owners that were behind, or for the claim of another attempt */
};

/* The transactions whose locks a listing has found (txn/node_txn_listing.c). */
struct task_holders {
    struct buffer ignored; /* the names of those that had not committed */
    uint64_t until;        /* later ones began after the listing; 0: no lock was found yet */
    uint32_t reads;        /* of their records, in progress */
};

/* The keyspace events of a change of a strong key, which are sent when it has been chosen. */
struct task_events {
    struct blob *packed;
    uint64_t revision; /* of the last attempt that had events; TASK_ROUND: of an expiry */
    uint64_t first;    /* the revision of the first attempt that had events */
    uint64_t expired;  /* the revision of the expiry that this attempt replaces, or 0 */
};

/* TASK_MERGE, TASK_GIVE and TASK_ROW: a row that is being copied. */
struct task_row {
    uint16_t batch;        /* its index among the batches of anti-entropy; TASK_ROW: + 1, or 0 */
    bool is_last;          /* TASK_MERGE of a strong key: too few owners can agree */
    bool is_checked;       /* the same: the other replicas have been asked for their versions */
    bool is_chosen;        /* the same: a majority holds the version of the copy */
    bool is_carried;       /* TASK_ROW: misplaced */
    uint64_t carried_from; /* the prefix of the row key that it had */
    uint64_t kept_ms;      /* TASK_ROW: node_gc_kept_ms at its owners */
};

/* What a coordinator or a proposer has asked of this replica. */
struct task_replica {
    struct hash16 digest; /* TASK_GET: of the asker's copy */
    bool is_fallback;     /* TASK_PUT: this peer stores the write for an unreachable owner */
    bool has_siblings;    /* TASK_PUT: the merged row has values beside the write */
    bool is_below_fence;  /* TASK_PUT: the write is not later than the row's fence */
    struct sequenced sequenced;
    uint64_t ballot; /* TASK_PROMISE */
};

/* The state of the procedure that a task runs, which declares the type. It is zero at first. */
#define TASK_STATE_SIZE 64
#define TASK_STATE(task, type)                                                                     \
    ((type *)((uintptr_t)(task)->state +                                                           \
              0 * sizeof(char[sizeof(type) <= TASK_STATE_SIZE ? 1 : -1])))

#define DATED_NOTHING 1u

struct node_task {
    struct node_timer timer;              /* deadline, or the end of a pause or of one try */
    struct list in_load;                  /* waiting for the same cold row, or for a group */
    struct list in_named;                 /* a strong write with an id, or see task_ballot.row */
    const struct task_handlers *handlers; /* NULL, or any member NULL: those of its kind */
    alignas(8) uint8_t state[TASK_STATE_SIZE];
    enum node_task_kind kind;
    enum node_task_step step;
    uint64_t id;          /* request number of everything it sends; 0: a free place */
    uint64_t origin;      /* peer that asked, id8 */
    uint64_t request;     /* its request number */
    struct op op;         /* slices into memory */
    struct blob *memory;  /* ns, key, context, meta, body */
    struct blob *object;  /* encoded object: asked to merge, read by a quorum, or being written */
    uint64_t hash_prefix; /* of its row key */
    uint32_t gc;          /* number of the partition when `object` was read */
    instant started, deadline;
    uint8_t pauses;       /* because layouts differed */
    uint8_t locates;      /* STEP_LOCATE: the state of its lookup */
    bool is_parked;       /* see node_task_park */
    bool may_use_reserve; /* replicas store what it writes although their disks are nearly full */
    uint64_t dated;       /* TASK_ROUND, TASK_PUT: as in PUT_OBJ */
    struct past *past;    /* owned; NULL unless it reads the past */
    struct task_old old;
    struct task_events events;
    struct task_holders holders;
    union {
        struct { /* TASK_CLIENT, TASK_OP, TASK_RECORD, TASK_SPAN: an operation */
            ticket ticket;
            bool is_cancelled;
            uint8_t leads;        /* index + 1 of the group that it leads; 0: none */
            bool is_mixed;        /* a delete has found other types beside a set or map */
            uint64_t txn;         /* the transaction that a client waits for; 0: none */
            node_task_done *done; /* of a child task; NULL: the outcome goes to a client or peer */
            uint64_t parent;      /* for `done`: the number of what the child works for, */
            uint32_t part;        /* and which part of that it does */
            struct node_barrier barrier;
            struct task_retry retry;
            struct task_away away;
            struct task_coord coord;
            struct task_idempotency idempotency;
        };
        struct task_row row;
        struct task_replica replica;
        struct task_round round;
    };
};

/* Calls a handler of a task. The arguments are the handler's own, and begin with the node. */
#define node_task_call(task, step, ...)                                                            \
    ((task)->handlers && (task)->handlers->step ? (task)->handlers                                 \
                                                : &node->handlers[(task)->kind])                   \
        ->step(__VA_ARGS__)

#endif
