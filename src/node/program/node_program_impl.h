/* node_program_impl.h: the state of a program at its entry peer. node_program.h has the terms. */
#ifndef GOSSAMER_NODE_PROGRAM_IMPL_H
#define GOSSAMER_NODE_PROGRAM_IMPL_H

#include "node_program.h"
#include "txn/node_txn.h"
#include "value_type.h"

#define PROGRAMS_MAX 8192u
#define PROGRAM_SIZE_MAX (192u << 20) /* bytes of memory for one program */
#define PROGRAM_REQUESTS_MAX 64u      /* in flight for one program */

/* The value of a working copy, and how much of its steps has led to it. */
struct copy_state {
    struct blob *object; /* encoded, and shared */
    size_t steps_size;
    uint32_t writes;
};

struct working_copy {
    struct node_program *program;
    struct blob *name; /* as the program has named it */
    struct slice ns, key;
    enum {
        COPY_WANTED, /* it is in program->wanted */
        COPY_LOADING,
        COPY_LOADED,
        COPY_DEFERRED, /* an earlier client waits for it */
        COPY_FOREIGN,  /* it has a type that programs cannot use */
    } state;
    struct txn_ticket ticket; /* of a blocking command; the owner may make it defer */
    struct blob *base;        /* the owners' value at `revision`, as an encoded object */
    uint64_t revision;
    struct copy_state now, marked;
    struct buffer steps;            /* the writes of this run */
    struct map chunks;              /* name -> struct blob; NULL data while it is being read */
    size_t chunks_size, swept_size; /* bytes: now, and after the last sweep */
    uint8_t retries;                /* of its load */
    bool is_used;                   /* this run has read it, or its lock is held */
    bool is_locked;                 /* its lock was taken before this run */
    bool is_outdated;               /* a chunk of `base` no longer exists */
    struct list in_queue;           /* in `wanted`, or in `touched` */
};

/* A request of a program to its own node. */
struct program_request {
    enum { REQUEST_FREE, REQUEST_LOAD, REQUEST_CHUNK, REQUEST_QUERY, REQUEST_COMMIT } kind;
    struct working_copy *copy;
    uint8_t chunk[CHUNK_NAME_SIZE];
};

struct node_program {
    uint32_t slot;
    struct op op; /* its slices point into `memory` */
    struct blob *memory;
    ticket asker;           /* 0: it has been answered or cancelled, or `task` is set */
    struct node_task *task; /* of a program at the sequencer, which only has queries here */
    struct dot once;        /* of that task, whose id changes with every pause */
    struct list in_all;
    struct list in_queue; /* in `ready` or `paused` of struct node_programs */

    /* --- requests */
    struct program_request requests[PROGRAM_REQUESTS_MAX];
    uint32_t in_flight;
    struct list wanted;          /* working copies to load */
    struct buffer wanted_chunks; /* n x struct program_request */
    struct blob *query;          /* to send, or in flight; encoded by node_program_query.c */
    bool is_query_sent;
    enum status query_status; /* of the last one */
    struct map answers;       /* encoded query -> struct blob */

    /* --- one run */
    struct value_suspension suspension;
    struct buffer reply;
    struct map copies;   /* name -> struct working_copy */
    struct list touched; /* those that have changed since the mark */
    struct date_clock clock;
    uint64_t wall_ms, seed;
    uint64_t chunk_count; /* names its new chunks */
    size_t size, counted; /* bytes of its copies and answers; its share of node_programs.size */
    instant stepped;      /* when its time slice began */
    bool is_paused;       /* that slice is over, and `wall_ms` stands still until it continues */
    bool has_read;        /* it has used a key, so `wall_ms` is fixed */
    bool is_time_early;   /* a key was loaded after the program had read the clock */
    bool is_finished;     /* the reply is complete, and the commit is next */
    bool discards;        /* the commit only validates what the run has read */

    /* --- the commit */
    bool locks;         /* it does not try a single edit, or a read without locks */
    bool sends_values;  /* the steps of its writes are too large for a commit */
    bool is_edit;       /* the commit in flight is a single edit */
    uint64_t txn;       /* the transaction that holds locks for it; 0: none */
    instant release_at; /* when those are released if it is still waiting; 0: it is not */
    uint32_t conflicts, retries, rewinds, lost_chunks;
};

struct node_programs {
    struct node_program *slots[PROGRAMS_MAX];
    uint32_t next_slot;
    struct list all;
    struct list ready;  /* they continue in this step */
    struct list paused; /* their time slice is over; one continues in each step */
    size_t size;
};

/* --- node_program.c */

/* Returns a program without work, or NULL if there are too many. */
struct node_program *node_program_new(struct node *node, const struct op *op);
void node_program_free(struct node *node, struct node_program *program);
/* Makes a program continue in this step. */
void node_program_wake(struct node *node, struct node_program *program);
/* Returns the common fields of a program's requests. */
struct op node_program_op(const struct node_program *program, enum op_kind kind);

/* --- node_program_copy.c */

/* Returns the source of keys of a program. It is valid for the current event. */
struct value_keys node_copies_source(struct node *node, struct node_program *program);
/* Builds the request that loads a working copy or a chunk. */
struct op node_copy_request(struct node *node, const struct program_request *request);
/* Takes its result. Returns false if the program must fail with that. */
bool node_copy_loaded(struct node *node, const struct program_request *request,
                      const struct result *result);
/* Takes the answers to the steps of node_copy_commit_steps, whose condition was false. */
void node_copy_refresh(struct node *node, struct working_copy *copy, struct slice answers);
/* Returns whether the key had a value when it was loaded. */
bool node_copy_exists(struct node *node, const struct working_copy *copy);
/* Returns when the value that was loaded expires, or with `of_part` the first of its parts does.
 * UINT64_MAX: never. */
uint64_t node_copy_expiry(struct node *node, const struct working_copy *copy, bool of_part);
/* Appends the steps that validate a working copy, and then repeat its writes unless the program
 * discards them. Returns false if they do not fit. */
bool node_copy_commit_steps(struct node *node, struct working_copy *copy, struct buffer *steps);
/* Discards all writes. The copies stay in use if their locks are held. */
void node_copies_rewind(struct node_program *program);
void node_copies_free(struct node_program *program);

/* --- node_program_query.c */

/* Implements value_keys.ask. COLD: program->query is to be sent. */
enum status node_query_ask(struct node *node, struct node_program *program,
                           const struct value_query *query, struct slice *answer);
/* The same for the task of a program at the sequencer, which begins again after COLD. */
enum status node_query_ask_direct(struct node *node, struct node_task *task,
                                  const struct value_query *query, struct slice *answer);
/* Returns that task, or NULL if it has ended. */
struct node_task *node_query_task(const struct node_program *program);
/* Frees the answers of such a task. */
void node_query_forget(struct node *node, const struct node_task *task);
/* These build the request for program->query, and take its result. */
struct op node_query_request(struct node *node, const struct node_program *program);
void node_query_answered(struct node *node, struct node_program *program,
                         const struct result *result);
void node_queries_clear(struct node_program *program);

#endif
