/* node_rollback_impl.h: what the files of node/restore share.
 *
 *   run       One OP_ROLLBACK. It lists the keys that may have changed, and starts a flow for each.
 *   past      The row of a key at the time to which the run returns.
 *   present   Its current row. */
#ifndef GOSSAMER_NODE_ROLLBACK_IMPL_H
#define GOSSAMER_NODE_ROLLBACK_IMPL_H

#include "chunk.h"
#include "files.h"
#include "node_rollback.h"

#define ROLLBACK_RUNS_MAX 32u      /* at one peer. The first is the job. */
#define ROLLBACK_KEYS_MAX 64u      /* in flight for one run: enough to fill a commit */
#define ROLLBACK_NAMED_MAX 10u     /* keys that a result names for each kind of change */
#define ROLLBACK_TIMEOUT_MS 10000u /* of one op */

/* The state of a flow between two of its ops. */
struct rollback_wait {
    enum { WAIT_READY, WAIT_RESULT, WAIT_TICK } state;
    instant failing_since; /* 0: the latest attempt has not failed */
};

/* What a row means to a client. */
struct rollback_row {
    bool is_live;            /* it has a value that has not expired */
    bool is_occupied;        /* it is live, or an empty table */
    bool is_collection;      /* a set or map, whose elements are rows of their own */
    bool is_held_lock;       /* a lock with a holder */
    bool is_in_transaction;  /* a transaction has locked the key */
    bool is_erased;          /* a strong key had a value, which S3 has deleted for good */
    uint64_t revision;       /* of a strong key */
    struct crdt_value value; /* the winner, or a tombstone */
};

/* The flow that rolls one key back. flow.context is the node. */
struct rollback_key {
    struct flow flow;
    const struct op *request; /* the OP_ROLLBACK */
    struct slice name;
    /* Outcome. */
    enum status status;
    enum rollback_change change; /* ROLLBACK_CHANGES: none */
    /* Private. */
    struct rollback_wait wait;
    uint64_t at;
    bool has_written; /* some attempt may have changed the key */
    bool is_same;     /* the past and the present row are equal, apart from any elements */
    unsigned conflicts;
    struct buffer past_bytes, present_bytes;
    struct rollback_row past, present; /* they point into those bytes */
    struct buffer rows;                /* for the next OP_RESTORE */
    struct buffer after;               /* the last element that was compared */
    bool has_more_elements;
    struct buffer chunks; /* the names of the chunks that the past row lists */
    size_t chunk_at;
    uint64_t chunk_mask; /* renames them */
    instant chunks_began;
    struct file_write *file; /* owned; NULL unless a large file is being written */
    uint8_t name_bytes[KEY_SIZE_MAX], chunk_row[CHUNK_ROW_MAX];
};

struct rollback_run {
    struct op op;
    struct blob *memory; /* of `op` */
    ticket asker;        /* waits for the end; 0: no client does */
    enum job_state state;
    bool is_cancelled;
    instant began, ended;
    struct result_rollback tally; /* without its names */
    struct buffer names;
    struct rollback_key *keys[ROLLBACK_KEYS_MAX]; /* owned */
    uint32_t key_count;
    /* The listing. */
    struct rollback_wait listing;
    struct buffer page; /* keys that may have changed: n x (size u16 | key) */
    size_t page_at;
    struct buffer after;
    bool is_last_page;
};

struct node_rollbacks {
    struct rollback_run *runs[ROLLBACK_RUNS_MAX]; /* owned; the job stays after its end */
    bool has_work;                                /* some flow may be able to continue */
};

/* --- node_rollback_job.c */

/* Counts a key that is finished. */
void rollback_count(struct rollback_run *run, const struct rollback_key *key);
/* Sends the state of a run to a client. */
void rollback_reply(struct node *node, const struct rollback_run *run, ticket asker);

/* --- node_rollback_key.c. The functions that return a bool do so like the step of a flow. */

/* Returns a flow without an op, or NULL if memory runs out. */
struct rollback_key *rollback_key_new(struct node *node, const struct op *request,
                                      struct slice name);
void rollback_key_delete(struct rollback_key *key);
/* Starts the flow, or its next attempt, which compares the rows again. */
bool rollback_key_start(struct rollback_key *key);
/* Prepares an op for the key, whose result goes to `step`. The caller completes it. */
struct op *rollback_key_op(struct rollback_key *key, enum op_kind kind, flow_step *step);
bool rollback_key_finish(struct rollback_key *key, enum status status);
/* Starts again, because the key has changed. */
bool rollback_key_again(struct rollback_key *key);
/* Writes a value of a strong key, if that is still as it was compared. */
bool rollback_key_write(struct rollback_key *key, const struct crdt_value *value, flow_step *step);
/* The last step after that write. */
bool rollback_key_written(struct flow *flow, const struct result *result);
/* Adds a row with one value to key->rows. */
bool rollback_key_add_value(struct rollback_key *key, struct slice name,
                            const struct crdt_value *value);

/* --- node_rollback_row.c */

/* Decodes a row. Returns false if it is invalid. */
bool rollback_row_read(struct node *node, struct slice bytes, struct rollback_row *row);
/* Returns whether a client can see no difference between a past row `a` and a present row `b`,
 * except for versions and Consul's LockIndex. */
bool rollback_rows_equal(struct node *node, struct slice a, struct slice b);
/* Returns a copy of the root of a large value in which the actor of each chunk's name is combined
 * with `mask` by XOR, or is 0 if that is. */
struct slice rollback_rename_chunks(struct node *node, struct slice body, uint64_t mask);

/* --- node_rollback_large.c */

/* Copies the chunks of the past value, and then writes the root that lists the copies. */
bool rollback_chunks_start(struct rollback_key *key);
/* Returns whether a value is the manifest of a large file. */
bool rollback_is_manifest(const struct crdt_value *value);
/* Returns whether a value is a file that file_revert can write again. */
bool rollback_is_file(const struct crdt_value *value);
/* Continues with a key that was such a file, or whose past or present value is a manifest. */
bool rollback_file_start(struct rollback_key *key);
void rollback_file_close(struct rollback_key *key);

#endif
