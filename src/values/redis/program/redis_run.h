/* redis_run.h: the interpreter of programs (redis_program.h), which runs every script, EXEC block
 * and command with several keys. It reaches keys only through a source (struct value_keys).
 *
 * A function that returns false has interrupted the current unit, and has set either `status` or
 * `stop`. A `reply` is valid until the next command runs. */
#ifndef GOSSAMER_REDIS_RUN_H
#define GOSSAMER_REDIS_RUN_H

#include "redis_program.h"
#include "redis_table.h"
#include "script.h"

/* What the value type keeps between calls (value_call.cache). */
struct redis_cache {
    struct script_code_cache *code;
    uint64_t work;          /* units (script.h) that all edits have used */
    struct slice restored;  /* as in struct redis_edit, while such a RESTORE runs */
    bool lacks_large_entry; /* as in struct redis_edit, in the current time slice */
    uint32_t source_count;
    size_t source_bytes;
    struct blob *sources[RESP_SCRIPTS_MAX]; /* the texts of PROGRAM_SOURCE records */
};

/* A command that is to run, and its caller. */
struct run_call {
    const struct redis_command *command; /* NULL for a script */
    const struct redis_command *whole;   /* the composed command of which it is a part, or NULL */
    const struct slice *args;
    uint32_t count;
    bool is_resp3;
    bool is_tracked; /* the keys that it reads get a PROGRAM_READ */
    bool is_taking;  /* it is a PROGRAM_TAKE, or a part of one */
    uint64_t ticket; /* of that */
};

/* The counters that are set back together with the changes of a command. */
struct run_progress {
    uint32_t writes;  /* steps that have changed a key */
    uint32_t deletes; /* keys that DEL and UNLINK have named in the current unit */
    size_t written;   /* bytes of redis_run.written */
    size_t out;       /* bytes of the reply; only in a saved copy */
};

/* How often clients' scripts have called a command. */
struct run_count {
    const struct redis_command *command;
    uint32_t finished, current; /* in the finished units, and in the current one */
};

/* The client's script that is running. */
struct run_script {
    struct script *lua;   /* owned; NULL: none is */
    uint64_t charged;     /* of its own work, what redis_run.work includes */
    bool is_calling;      /* its last command was interrupted, and must run again */
    bool has_failed_call; /* its last command has replied with an error */
    bool has_read;        /* it has read a key */
    bool may_grow;        /* it has written, or has the flag allow-oom */
    bool is_elsewhere;    /* it has selected another database, and may use no key */
};

struct redis_run {
    const struct value_call *call;
    const struct value_keys *keys;
    struct redis_cache *cache;
    struct program_head head;
    struct buffer *out;    /* the records of the reply */
    struct buffer answers; /* of the last step */
    struct buffer text;    /* a reply that is not one of those answers */
    struct buffer written; /* n x (size u16 | row name), once for each run of writes to a key */
    struct buffer cursors; /* the PROGRAM_CURSOR records of the program and of its reply */
    struct buffer counts;  /* n x struct run_count */
    struct buffer decoded; /* the commands of the program, each followed by its arguments */
    size_t decoded_at;     /* the offset of the one that has run last */
    size_t announced_at;   /* and of the first one whose keys are not announced */
    enum status status;
    struct program_record stop; /* kind 0: none */
    struct reader rest;         /* the units that have not begun */
    struct reader unit;         /* the records of the current one that have not finished */
    struct run_progress progress, before_unit;
    bool is_block, has_begun;
    bool is_composing; /* the current step is a part of a command */
    bool will_wait;    /* a blocking pop has taken nothing so far, and may wait */
    struct run_script script;
    struct compose_job *job; /* owned; of the current command, or NULL (redis_job.h) */
    uint64_t steps;          /* so far; each gets another random seed */
    uint64_t work;           /* units (script.h) so far */
};

/* --- redis_run.c */
/* These implement value_ops.run and value_ops.abandon. */
enum status redis_run(const struct value_call *call, const struct value_keys *keys,
                      struct buffer *reply);
void redis_run_abandon(struct value_suspension *suspension);

/* Interrupts the current unit. */
static inline bool run_stop(struct redis_run *run, enum program_kind reason, uint64_t number)
{
    run->stop = (struct program_record){.kind = reason, .number = number};
    return false;
}

/* Interrupts the program unless a status is OK. */
static inline bool run_check(struct redis_run *run, enum status status)
{
    run->status = status;
    return status == STATUS_OK;
}

/* Interrupts the program unless something has fitted into the reply. */
static inline bool run_fits(struct redis_run *run, bool has_fitted)
{
    return has_fitted || (run->keys->is_direct ? run_stop(run, PROGRAM_DECLINED, 0)
                                               : run_check(run, STATUS_TOO_LARGE));
}

/* --- redis_run_key.c: commands on one key */
/* Sets `name` to the row name of a key. Returns false if the key is invalid. */
bool run_name(const struct redis_run *run, struct slice key, struct slice *name);
/* Announces a key to the source. */
void run_expect_key(struct redis_run *run, struct slice key);
/* Applies encoded steps to a row, and returns their first answer. */
bool run_apply(struct redis_run *run, struct slice name, struct slice steps,
               struct edit_answer *answer);
/* Returns whether a reply is nil or empty. */
bool run_is_nothing(struct slice reply);
/* Runs a command whose only key is args[at]. */
bool run_on_key(struct redis_run *run, const struct run_call *call, unsigned at,
                struct slice *reply);
/* Returns a seed for random choices, which is not 0. */
uint64_t run_seed(struct redis_run *run);

/* --- redis_run_keyless.c */
/* Runs a command with CMD_KEYLESS, other than PUBLISH. */
bool run_keyless(struct redis_run *run, const struct run_call *call, struct slice *reply);
/* Appends a PUBLISH to the reply of the program, as a record of this kind, unless `reply` is an
 * error. It has the number of subscribers only if `counts` is set. */
bool run_publish(struct redis_run *run, const struct run_call *call, enum program_kind kind,
                 bool counts, struct slice *reply);

/* --- redis_run_list.c */
/* Runs KEYS or SCAN. */
bool run_list(struct redis_run *run, const struct run_call *call, struct slice *reply);

/* --- redis_run_command.c */
/* Announces the keys of a command, as far as they are easy to find. */
void run_expect(struct redis_run *run, const struct run_call *call);
/* Runs any command other than a script and PUBLISH. If it is interrupted and the program can be
 * suspended, it has changed nothing, and may run again. */
bool run_command(struct redis_run *run, const struct run_call *call, struct slice *reply);

/* --- redis_compose.c */
/* Runs a command with CMD_BUILTIN, which is composed of commands on one key. */
bool run_composed(struct redis_run *run, const struct run_call *call, struct slice *reply);

/* --- redis_job.c */
/* Frees run->job, if there is one. */
void run_job_end(struct redis_run *run);
/* Returns the bytes of memory that it holds. */
size_t run_job_size(const struct redis_run *run);

/* --- redis_run_script.c */
/* Starts or continues the script of a PROGRAM_EVAL, and appends its records to the reply. */
bool run_eval(struct redis_run *run, uint64_t number, const struct run_call *call);

/* --- redis_cache.c */
/* Returns the cache of a call, which is created if necessary. NULL: out of memory. */
struct redis_cache *redis_cache_of(const struct value_call *call);
void redis_cache_delete(void *cache);
/* Keeps the text of a PROGRAM_SOURCE, if memory allows. Other sources may be dropped. */
void redis_cache_learn(struct redis_cache *cache, struct slice text);
/* Sets `source` to the script with this SHA-1, valid until the next is learned. False: unknown. */
bool redis_cache_find(const struct redis_cache *cache, struct slice sha, struct slice *source);

#endif
