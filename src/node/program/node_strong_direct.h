/* node_strong_direct.h: one run of a direct request (node_strong_direct.c), and its private copies
 * of keys (node_strong_copy.c). */
#ifndef GOSSAMER_NODE_STRONG_DIRECT_H
#define GOSSAMER_NODE_STRONG_DIRECT_H

#include "node_program_impl.h"
#include "paxos/node_strong_executor.h"

/* The value of a key as clients see it. */
struct direct_value {
    struct crdt_value value;
    bool exists; /* there is a value or a tombstone */
    bool is_changed;
};

struct direct_key {
    struct slice name;
    struct log_key *key; /* NULL: its row is being loaded */
    uint64_t hash_prefix;
    struct direct_value first, marked, now;
    uint32_t mark;         /* to which `marked` and `savepoint` belong */
    const void *savepoint; /* of the open value */
    struct direct_key *next_changed;
    struct value_open *open; /* owned; it stands for that of a key that is taken for absent */
    struct round_chunks *chunks;
    bool is_loaded, has_expired;
};

/* It is stored in the arena of the step, like its keys and their values. */
struct direct {
    struct log_hold hold;
    struct effects_chunk *arena; /* owned while it is paused */
    struct node *node;
    struct node_log *log;
    struct node_task *task;
    struct node_task *step;  /* stands for the request on one key */
    struct node_task *round; /* stands for that key's round, and holds its chunks */
    struct value_call call;
    struct value_suspension suspension;
    struct buffer reply;
    bool has_paused;
    const struct map_entry *kept; /* the last key that node_direct_trim has kept */
    size_t keys_max;              /* in this time slice */
    struct map keys;              /* name -> struct direct_key */
    struct direct_key *blocked;   /* it needs a round first */
    struct direct_key *lacking;   /* it needs chunks */
    instant lacking_since;     /* since when steps have lacked chunks and found no new one, or 0 */
    struct list holders;       /* tasks with the chunks that it has created, for one key each */
    bool is_storing;           /* it waits for them */
    bool is_missing;           /* a row is being loaded */
    bool has_asked, is_asking; /* it has had a query; it waits for the answer to one */
    bool awaits_eviction;      /* it has run, but the namespace is too far above its quota */
    bool has_failed;           /* it has met a failure of other peers, which may pass */
    bool is_void;              /* the run has taken such a row for absent */
    enum status status;        /* why the run cannot finish */
    uint32_t mark;
    struct direct_key *changed; /* the first of the keys that have changed since that mark */
    struct buffer events;       /* n x (key size u16 | key | revision u64 | size u32 | events) */
    size_t marked_events;
    size_t write_size;
    uint64_t time; /* the changes must be dated after this */
};

#define VOID_RUNS_MAX 6u /* they may take an expensive branch, and find only one row each */

/* Returns whether a request waits for a row or a chunk without giving up the work that it has done.
 */
static inline bool node_direct_is_long(const struct direct *direct)
{
    return direct->has_paused || direct->suspension.has_job ||
           (direct->task->op.kv.update == UPDATE_PROGRAM &&
            direct->task->retry.waits >= VOID_RUNS_MAX);
}

/* Makes an object of a value. */
void node_direct_object(const struct direct_value *value, struct crdt_object *object);
/* Makes direct->step and direct->round stand for a key. */
void node_direct_select(struct direct *direct, const struct direct_key *key);
/* These five implement struct value_keys. Their context is a struct direct. */
void node_direct_expect(void *context, struct slice name);
enum status node_direct_apply(void *context, struct slice name, struct slice steps,
                              struct buffer *out);
enum status node_direct_store(void *context, struct slice name, struct slice bytes,
                              uint8_t chunk[CHUNK_NAME_SIZE]);
void node_direct_mark(void *context);
void node_direct_undo(void *context);
/* Checks the changes against the quota and the disks, and prepares their commit. */
enum status node_direct_prepare(struct direct *direct, struct log_commit *commit);
/* Drops the unchanged keys of a paused request. They cannot change while it holds the log. */
void node_direct_trim(struct direct *direct);
/* Rolls back the changes that were not committed. */
void node_direct_release(struct direct *direct);
/* Frees the copies. */
void node_direct_close(struct direct *direct);
/* Appends the revisions of each key to the reply of a program that has finished. */
void node_direct_put_used(const struct direct *direct, struct buffer *reply);
/* Keeps the keyspace events with the task until the commit. Expiries come first. */
void node_direct_keep_events(struct direct *direct);
/* Sends those events after the commit. */
void node_direct_send_events(struct node *node, struct node_task *task);

#endif
