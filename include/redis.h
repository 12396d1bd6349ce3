/* redis.h: the Redis data types and their commands. A command is a pure function of one value, its
 * arguments and the time. Its reply is exactly the bytes that the client receives.
 *
 *   client -> edge/resp -> EDIT_CALL "LPUSH jobs a" -> the key's proposer -> redis_edit -> ":1\r\n"
 *
 * A string is a plain value. Lists, sets, hashes, sorted sets and streams have the kind CRDT_REDIS,
 * whose encoding redis_seq.c describes. The node uses them through `redis_value_type`. */
#ifndef GOSSAMER_REDIS_H
#define GOSSAMER_REDIS_H

#include "bytes.h"
#include "crdt.h"
#include "listen.h"
#include "value_type.h"

/* Redis values as the state machine of strong keys. */
extern const struct value_ops redis_value_type;

struct redis_edit {
    struct slice steps;
    struct chunk_store *chunks; /* NULL: the value is never split into chunks */
    uint64_t wall_ms;
    uint64_t default_expiry;   /* wall ms, for a new value without a time to live; 0: never */
    uint64_t seed;             /* for random choices */
    uint32_t plain_max;        /* as in struct value_call */
    struct key_events *events; /* receives the keyspace events; may be NULL */
    bool *was_absent;          /* set if a command found no value; may be NULL */
    uint64_t *expired_fields;  /* counts those that a change removes; may be NULL */
    struct value_open **open;  /* as in struct value_call */
    struct slice restored;     /* a body with chunks, which RESTORE takes in place of its payload */
    bool *lacks_large_entry;   /* set if a chunk of one is missing; may be NULL */
    uint64_t *work;            /* accumulates the work (script.h); may be NULL */
    /* Returns memory that lives as long as the object, and never NULL. */
    void *(*alloc)(void *context, size_t size);
    void *context;
};

/* redis_steps_are_valid returns whether the bytes are well-formed steps. */
bool redis_steps_are_valid(struct slice steps);
/* redis_steps_only_read returns whether the steps cannot change a value. */
bool redis_steps_only_read(struct slice steps);
/* redis_edit applies steps to an object, as value_ops.apply describes. */
enum status redis_edit(struct crdt_object *object, const struct dot *dot,
                       const struct redis_edit *edit, struct buffer *answers) MUST_USE;

/* --- commands */

/* The flags of a command in redis_commands.def. */
enum {
    CMD_GROWS = 1 << 0,          /* a full database refuses it (`denyoom` in Redis) */
    CMD_BUILTIN = 1 << 1,        /* it is composed of commands on one key */
    CMD_MULTI_KEY = 1 << 2,      /* it repeats one operation for each of its keys, like DEL */
    CMD_DELETES = 1 << 3,        /* it deletes the keys that it names */
    CMD_LISTS = 1 << 4,          /* it lists keys */
    CMD_KEYLESS = 1 << 5,        /* it uses no database, and may be in a script or transaction */
    CMD_PUBLISHES = 1 << 6,      /* its message is sent after the commit */
    CMD_SCRIPT = 1 << 7,         /* it runs a client's script, */
    CMD_BY_SHA = 1 << 8,         /* which it names by its SHA-1, */
    CMD_FUNCTION = 1 << 9,       /* or which is a function */
    CMD_EXEC = 1 << 10,          /* it runs the queued commands */
    CMD_UNQUEUED = 1 << 11,      /* it runs at once, even after MULTI */
    CMD_BLOCKS = 1 << 12,        /* it waits for an element; its last argument is the timeout, */
    CMD_TIMEOUT_FIRST = 1 << 13, /* or its first one */
    CMD_MOVES = 1 << 14,         /* it pushes the element for which it has waited */
    CMD_STREAMS = 1 << 15,       /* it reads streams, and waits if it has the option BLOCK */
    CMD_PUBLIC = 1 << 16,        /* it needs no token */
    CMD_LONG = 1 << 17,          /* it may have 64 MiB, like any command on one key */
};

#define REDIS_OOM "OOM command not allowed when used memory > 'maxmemory'."
/* Returns whether a full database refuses a command with these flags and valid arguments. */
bool redis_may_grow(unsigned flags, const struct slice *args);
/* Returns the cursor that continues a SCAN of a namespace after a row name. It is never 0, and Lua
 * and JavaScript keep it exact. */
uint64_t redis_cursor(struct slice ns, struct slice name);
/* redis_call_put encodes a command's name and arguments as the text of a step. */
void redis_call_put(struct writer *out, const struct slice *args, uint32_t count);
/* redis_step_put appends a command as a step. False: memory has run out, or `steps` is full. */
bool redis_step_put(struct buffer *steps, enum edit_kind kind, bool is_resp3,
                    const struct slice *args, uint32_t count) MUST_USE;
/* redis_step_report makes an encoded EDIT_CALL step report `event` in place of its own. */
void redis_step_report(uint8_t *step, enum key_event event);
/* redis_step_within does that if the step's `command` is a part of the command `whole`, which has
 * an event of its own: the DEL within RENAME is reported as rename_from. */
void redis_step_within(uint8_t *step, struct slice command, struct slice whole);
#define REDIS_ARG_SIZE 4u /* bytes that the encoding adds to each argument */
/* redis_key_at returns the index of a command's key argument, or 0 if this module does not
 * implement the command. */
unsigned redis_key_at(struct slice name);
/* redis_writes returns whether a command may change its key. */
bool redis_writes(struct slice name);
/* redis_list_chunks calls `visit` with the name of each chunk of a CRDT_REDIS value. */
void redis_list_chunks(struct slice body, void (*visit)(void *context, const uint8_t *name),
                       void *context);
bool redis_has_chunks(struct slice body);
/* redis_weight returns the bytes of all entries of a CRDT_REDIS value, including those in
 * chunks. */
uint64_t redis_weight(struct slice body);
/* Returns the earliest expiry of a field in a CRDT_REDIS value, in wall ms, or 0 if none has one.
 */
uint64_t redis_next_expiry(struct slice body);
/* redis_inline_chunks replaces `body` by an equal one without chunks. It returns OK, COLD, or
 * TOO_LARGE if the result would exceed `most` bytes. */
enum status redis_inline_chunks(const struct redis_edit *edit, struct slice *body,
                                size_t most) MUST_USE;
/* redis_show appends the contents of a CRDT_REDIS value as the RESP3 reply of LRANGE, SMEMBERS,
 * HGETALL, ZRANGE or XRANGE. It uses only the allocator and the time of `edit`. It returns false if
 * the value is too large, has chunks, or has a type that this version does not know. */
bool redis_show(struct slice body, const struct redis_edit *edit, struct buffer *reply) MUST_USE;
/* redis_type_name returns the reply of TYPE for a CRDT_REDIS value. */
const char *redis_type_name(struct slice body);

/* Returns the bytes that GETRANGE selects. Negative positions count from the end. */
struct slice redis_substring(struct slice text, int64_t from, int64_t to);

/* redis_arity_fits returns whether a command may have `count` arguments, including its name. An
 * arity of -n means at least n. */
static inline bool redis_arity_fits(int arity, uint32_t count)
{
    return arity > 0 ? count == (uint32_t)arity : count >= (uint32_t)-arity;
}

#endif
