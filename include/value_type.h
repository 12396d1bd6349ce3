/* value_type.h: the state machine of a strong key. Consensus, chunks and transactions treat values
 * and commands as opaque bytes, and use this interface for everything that depends on their
 * meaning. src/values/redis implements it.
 *
 * A change is a list of steps (edit.h), among which are the commands of the type. All functions are
 * deterministic and do no I/O, so a transaction can try a change first and apply it later. */
#ifndef GOSSAMER_VALUE_TYPE_H
#define GOSSAMER_VALUE_TYPE_H

#include "chunk.h"
#include "date.h"
#include "edit.h"
#include "status.h"

struct crdt_object;
struct dot;
struct key_events;
/* An open value: a decoded collection that stays in memory, and is changed in place. */
struct value_open;

#define VALUE_INLINED_MAX (1u << 20) /* bytes of a chunked value that a plain read returns */

/* All that a change may depend on, apart from the value. */
struct value_call {
    struct slice steps;
    struct chunk_store *chunks; /* NULL: the value is never split into chunks */
    uint64_t wall_ms;
    struct date_clock *clock;  /* the time that commands report; NULL: they report `wall_ms` */
    uint64_t default_expiry;   /* wall ms, for a new value without a time to live; 0: never */
    uint64_t seed;             /* for random choices */
    uint32_t plain_max;        /* bytes of a string above which it is split into chunks; 0: 8 MiB */
    struct key_events *events; /* receives the keyspace events of the change; may be NULL */
    bool *was_absent;          /* set if a command found no value; may be NULL */
    uint64_t *expired_parts;   /* counts the expired parts that a change removes; may be NULL */
    struct value_open **open;  /* NULL: the change decodes and encodes the value */
    void **cache;              /* belongs to the type, and is NULL at first; it changes no result */
    /* Returns memory that lives as long as the object, and never NULL. */
    void *(*alloc)(void *context, size_t size);
    void *context;
};

/* What a program can ask besides the values of keys. */
struct value_query {
    enum value_query_kind {
        /* The names with the prefix `name`, after `after`. The answer is is_truncated u8 |
         * count u32 | n x (size u16 | name). A truncated one continues after its last name, which
         * is not a key if it is not counted. */
        QUERY_NAMES,
        QUERY_SUBSCRIBERS, /* of the channel `name`, at all peers. The answer is a u32. */
        QUERY_SHARD_SUBSCRIBERS,
    } kind;
    uint32_t limit; /* of names; there may be fewer */
    struct slice name, after;
};

/* The state of a program that waits for a key, or for its next time slice. */
struct value_suspension {
    void *state;   /* belongs to the type; NULL: the program has not begun, or has ended */
    uint64_t work; /* in this time slice (script.h); the caller resets it */
    size_t size;   /* bytes of memory that `state` holds */
    bool is_void;  /* since the last mark, a key that is not loaded was taken for absent */
    bool has_job;  /* it is in the middle of a command on whole collections, or on a large entry */
};

/* A source of keys: a namespace, as a program sees it. */
struct value_keys {
    struct slice ns;
    /* Applies steps to a private copy of a key, like value_ops.apply, and appends their answers.
     * After a result other than OK and NOT_MODIFIED, the program must stop and return it. Unless
     * `is_direct`, a key of another namespace can be named as 0 | namespace | 0 | key. */
    enum status (*apply)(void *context, struct slice key, struct slice steps,
                         struct buffer *answers);
    /* Announces that the program is likely to use a key, so that several are loaded together. */
    void (*expect)(void *context, struct slice key);
    /* Remembers the state of all keys, and returns to the state that was remembered last. */
    void (*mark)(void *context);
    void (*undo)(void *context);
    /* Sets `answer`, which lasts for the current event. Results other than OK are as above. */
    enum status (*ask)(void *context, const struct value_query *query, struct slice *answer);
    struct value_suspension *suspension;
    void *context;
    bool is_direct; /* the keys are those of a sequencer, and not copies at the client's peer */
    /* Starts to store a new chunk, which a later step may list in the key's body, and sets its
     * name. Without `bytes`, it returns COLD until all are stored. Results are as for `apply`. It
     * is meant for values above `stored_size_min` bytes, and may be NULL. */
    enum status (*store)(void *context, struct slice key, struct slice bytes,
                         uint8_t name[CHUNK_NAME_SIZE]);
    uint32_t stored_size_min;
};

/* The revisions of a key before and after a program. They are 0 if it was never written. */
struct value_used {
    struct slice name;
    uint64_t before, after;
};

/* A program with one command. The commands of programs with equal heads can follow one head. */
struct value_command {
    struct slice head, text;
    bool writes;
};

/* A `body` is that of a value of this `kind`, or empty. */
struct value_ops {
    uint8_t kind; /* enum crdt_kind. The commands also work on plain values (CRDT_VALUE). */

    /* Returns whether the steps are well-formed. The other functions require that. */
    bool (*is_valid)(struct slice steps);
    bool (*is_read_only)(struct slice steps);
    /* Applies all steps to an object of at most one value, as one write under `dot`, and appends
     * their answers. The object changes only if the result is OK.
     *   NOT_MODIFIED  the steps were answered and changed nothing
     *   COLD          a chunk is not in memory: fetch it and call again
     *   TYPE          the value has another type
     *   TOO_LARGE     the answers do not fit
     * Other results are those of crdt_object_write. */
    enum status (*apply)(struct crdt_object *object, const struct dot *dot,
                         const struct value_call *call, struct buffer *answers);
    /* Runs the program `call->steps`, which may use any keys, and appends its reply. `call` has no
     * chunks or events. The caller keeps the changes only if the result is OK.
     *   NOT_MODIFIED  there is a reply, but the changes must be discarded
     *   MISSING       unless `is_direct`: the client will wait, so the reply needs no validation
     *   INCOMPLETE    its time slice is over
     *   PERMISSION    it has used a key that its client may not use
     *   TOO_LARGE     its reply does not fit
     *   BAD           it is malformed
     * Other results are those of `keys`. COLD and INCOMPLETE leave a state in the suspension: the
     * caller then calls again with the same steps, keys and reply, or calls `abandon`. */
    enum status (*run)(const struct value_call *call, const struct value_keys *keys,
                       struct buffer *reply);
    void (*abandon)(struct value_suspension *suspension);
    /* Returns whether the reply of a program is to list the keys that it has used. The caller then
     * appends each after the commit, except those with expired parts, which a write also removes.
     * One that does not fit is left out. */
    bool (*wants_used)(struct slice program);
    void (*put_used)(struct buffer *reply, const struct value_used *used);
    /* Returns whether a program is a single command on one key, which may share a program. */
    bool (*is_one_command)(struct slice program, struct value_command *command);
    /* Takes the reply to the next such command from that of a program. Empty: it has not run. */
    struct slice (*take_reply)(struct reader *in);
    /* Returns the size of a value's contents, including its chunks. */
    uint64_t (*weight)(struct slice body);
    /* Returns the earliest expiry of a part of the value, such as a hash field, or 0. Commands do
     * not see expired parts, but only a write or EDIT_EXPIRE removes them. */
    uint64_t (*next_expiry)(struct slice body);

    bool (*has_chunks)(struct slice body);
    void (*list_chunks)(struct slice body, void (*visit)(void *context, const uint8_t *name),
                        void *context);
    /* Replaces `body` by an equal one without chunks. Returns OK, COLD, or TOO_LARGE if it would
     * exceed `size_max`. */
    enum status (*inline_chunks)(const struct value_call *call, struct slice *body,
                                 size_t size_max);

    /* With `call->open`, `apply` opens a collection if `*open` is NULL, and changes it in place.
     * The object's body is then only a summary, which `weight` and `next_expiry` accept. The
     * changes are pending until `commit` or `rollback`, one of which must follow within the step.
     * In the following functions, `open` may be NULL. */

    /* Returns a savepoint. NULL stands for the last commit. */
    const void *(*savepoint)(const struct value_open *open);
    void (*rollback)(struct value_open *open, const void *savepoint);
    /* Returns the pending changes, encoded for `replay`. */
    struct slice (*changes)(const struct value_open *open);
    void (*commit)(struct value_open *open);
    /* Lets steps change the string `body` in place, in `text`. That must outlive `*open`, and is
     * unused unless it holds `body`. */
    void (*lend)(struct value_open **open, struct slice body, struct buffer *text);
    /* Returns what they have written there and is pending: n x (offset | size | bytes), with
     * varints. */
    struct slice (*patches)(const struct value_open *open);
    /* Applies and commits such changes, without reading any chunk. `body` is the collection before
     * them, or empty, and is replaced by a summary. False: they do not fit that collection, and
     * `*call->open` must be closed. */
    bool (*replay)(const struct value_call *call, struct slice changes, struct slice *body);
    /* Returns the whole body for which a summary stands. With `call->chunks`, a large collection
     * moves entries into new chunks, as far as it can without the missing ones. */
    struct slice (*encode)(const struct value_call *call, struct slice summary);
    /* Reads the chunks that `encode` may have to rewrite, and returns whether none is missing. */
    bool (*load)(const struct value_call *call);
    /* Returns the size of that body if no entries move, and the bytes of memory in use. */
    size_t (*encoded_size)(const struct value_open *open);
    size_t (*memory)(const struct value_open *open);
    void (*close)(struct value_open *open);

    void (*free_cache)(void *cache);
};

#endif
