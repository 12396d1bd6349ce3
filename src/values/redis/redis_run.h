/* redis_run.h: a program (redis_program.h) while the sequencer runs it. */
#ifndef GOSSAMER_REDIS_RUN_H
#define GOSSAMER_REDIS_RUN_H

#include "redis_program.h"
#include "redis_room.h"
#include "script.h"

/* What the value type keeps between calls (value_call.cache). */
struct redis_cache {
    /* Built-in scripts have their own code cache, because they run inside clients' scripts. */
    struct script_code_cache *code, *builtin_code;
    uint64_t work; /* units (script.h) that all edits have used */
    uint32_t source_count;
    size_t source_bytes;
    struct blob *sources[RESP_SCRIPTS_MAX]; /* the texts of PROGRAM_SOURCE records */
};

/* A row of redis_commands.def, as far as programs need it. */
struct run_command {
    const char *name;
    int arity;
    bool writes;
    enum run_join { JOIN_ONE, JOIN_SUM, JOIN_LIST, JOIN_OK } join;
    uint8_t first, width;
};

/* A command that is to run, and its caller. */
struct run_call {
    const struct slice *args;
    uint32_t count;
    bool is_resp3;
    bool is_read_only;
    bool is_taking;      /* it is a PROGRAM_TAKE, or a part of one */
    const char *builtin; /* the name of the built-in script that has called it, or NULL */
};

struct redis_run {
    const struct value_call *call;
    const struct value_keys *keys;
    struct redis_cache *cache;
    uint32_t flags, deletes_limit; /* of PROGRAM_HEAD */
    struct slice prefix;           /* of all keys that the client may use */
    struct buffer *out;            /* the records of the reply */
    struct buffer answers;         /* of the last step */
    struct buffer text;            /* a reply that is not one of those answers */
    enum status status;            /* the result of `keys` that has stopped the program */
    uint64_t steps;                /* so far; each gets another random seed */
    uint64_t work;                 /* units (script.h) so far */
    uint64_t work_max;             /* at which the current unit is declined */
    uint32_t writes;               /* steps that have changed a key, and were not undone */
    uint32_t deletes;              /* keys that DEL and UNLINK have named in the current unit */
    /* How often clients' scripts have called each row of run_command_at: in the finished units, and
     * in the current one. */
    uint32_t calls[RESP_COMMANDS_MAX], unit_calls[RESP_COMMANDS_MAX];
    bool has_unit_calls;
};

/* --- redis_run.c */
/* Implements value_ops.run. */
enum status redis_run(const struct value_call *call, const struct value_keys *keys,
                      struct buffer *reply);

/* --- redis_run_command.c. A function that returns false declines the current unit, or has set
 * run->status. A `reply` is valid until the next call. */
/* Returns a row of the command table, or NULL after the last one. */
const struct run_command *run_command_at(size_t index);
/* Returns the row of a name in any case, or NULL. */
const struct run_command *run_command_find(struct slice name);
/* Sets `name` to the row name of a key. Returns false if a program may not use that key. */
bool run_name(const struct redis_run *run, struct slice key, struct slice *name);
/* Announces the keys of a command to run->keys, as far as they are easy to find. */
void run_expect(struct redis_run *run, const struct slice *args, uint32_t count);
void run_expect_key(struct redis_run *run, struct slice key);
/* Applies encoded steps to a row, and returns their first answer. */
bool run_apply(struct redis_run *run, struct slice name, struct slice steps,
               struct edit_answer *answer);
/* Runs a command other than EVAL and PUBLISH. */
bool run_command(struct redis_run *run, const struct run_call *call, struct slice *reply);
/* Runs a client's script, and appends its records to the reply of the program. */
bool run_eval(struct redis_run *run, const struct script_input *input);
/* Appends a PUBLISH to the reply of the program, as a record of this kind. */
bool run_publish(struct redis_run *run, const struct run_call *call, enum program_kind kind);
bool run_is_publish(struct slice name);

/* --- redis_cache.c */
/* Returns the cache of a call, which is created if necessary. NULL: out of memory. */
struct redis_cache *redis_cache_of(const struct value_call *call);
void redis_cache_delete(void *cache);
/* Keeps the text of a PROGRAM_SOURCE, if memory allows. Other sources may be dropped. */
void redis_cache_learn(struct redis_cache *cache, struct slice text);
/* Sets `source` to the script with this SHA-1, valid until the next is learned. False: unknown. */
bool redis_cache_find(const struct redis_cache *cache, struct slice sha, struct slice *source);

#endif
