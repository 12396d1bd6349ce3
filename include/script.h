/* script.h: the Lua interpreter for the scripts that Redis clients send with EVAL. It has the same
 * Lua version, library functions and error messages as Redis 7 (docs/internals/scripts.md).
 *
 * This module does not execute Redis commands. When a script calls one, the script is suspended and
 * the caller supplies the reply, either immediately or after a request to other peers:
 *
 *   struct script *script = script_new(&input, &limits);
 *   enum script_state state = script_resume(script, SLICE_NONE);
 *
 *   while (state == SCRIPT_CALLING) {
 *       const struct slice *args = script_call(script, &count);
 *
 *       state = script_resume(script, execute(args, count));
 *   }
 *   send_to_client(script_reply(script));
 *   script_delete(script);
 *
 * A script can be suspended anywhere, even inside pcall, an iterator, a comparison function of
 * table.sort or a coroutine, and it can be deleted while it is suspended. Scripts are
 * deterministic: the same input and the same replies always produce the same commands.
 *
 * This interface uses the following terms:
 *
 *   script       One execution of a Lua program, with its own Lua state and C stack.
 *   instruction  One instruction of the Lua virtual machine. About 100 run in a microsecond.
 *   work         An estimate of CPU time in units of about 10 ns, used instead of a clock. It
 *                covers instructions, library functions and the script's Redis commands.
 *   time slice   The work that all scripts together may do in one iteration of the event loop.
 *   code cache   Bytecode and initialized Lua states from earlier scripts, which let a script with
 *                the same text start faster. It is not the script cache that EVALSHA reads. */
#ifndef GOSSAMER_SCRIPT_H
#define GOSSAMER_SCRIPT_H

#include "types.h"

/* The reason why script_resume returned. */
enum script_state {
    /* The script has finished. script_reply returns its result or the error that it raised. */
    SCRIPT_DONE,
    /* The script is waiting for the reply to the command that script_call returns. */
    SCRIPT_CALLING,
    /* The script exceeded a limit. script_reply returns an error that names the limit. */
    SCRIPT_ABORTED,
    /* The time slice is used up. Let other work run, then call script_resume with SLICE_NONE. */
    SCRIPT_PAUSED,
};

/* The length of the time slice, in units of work. */
#define SCRIPT_SLICE 200000u
/* The work limit of a script that can pause is its instruction limit times this factor. The work
 * limit of any other script equals its instruction limit. */
#define SCRIPT_WORK_FACTOR 5u

/* A script that exceeds one of these limits is aborted. */
struct script_limits {
    /* The maximum number of instructions. It also determines the work limit. */
    uint64_t instructions;
    /* The maximum memory in bytes, including uncollected garbage. Every script needs 64 KiB. */
    size_t memory;
};

/* The flags of a function in a library. Their bits are stored, in the order of these names. */
#define SCRIPT_FLAG_NAMES                                                                          \
    "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"
#define SCRIPT_NO_WRITES 1u
#define SCRIPT_ALLOW_OOM 2u
#define SCRIPT_NAME_MAX 255u /* bytes of the name of a library or function */

/* A code cache. Any number of scripts can share one. */
struct script_code_cache;
/* Creates a code cache that keeps at most `max` bytes of bytecode and script text. The initialized
 * Lua states do not count toward `max`. Returns NULL if memory runs out. */
struct script_code_cache *script_code_cache_new(size_t max);
/* Frees a code cache, which may be NULL. Scripts that were started with it can continue to run. */
void script_code_cache_delete(struct script_code_cache *cache);

struct script;

/* Executes the command that script_call returns, on the script's own stack. Returns true and sets
 * `reply`, or returns false to suspend the script with SCRIPT_CALLING. */
typedef bool script_execute(void *context, struct script *script, struct slice *reply);

/* Describes the script to run. Except for `slice_work` and `context`, nothing that this structure
 * points to needs to remain valid after script_new has returned. */
struct script_input {
    struct slice text; /* This is the Lua source code. */
    /* The SHA-1 of the text in hexadecimal, if the caller knows it. The code cache then compares
     * this instead of the text. */
    struct slice sha;
    const struct slice *keys, *args; /* These become the Lua arrays KEYS and ARGV. */
    uint32_t key_count, arg_count;
    /* The text is a library, as for FUNCTION LOAD. The script runs its top level, and then calls
     * the registered `function` with the keys and arguments. If `function` is empty, the reply is
     * instead an error or this description, in which a name is size u16 | bytes:
     *   library name | functions x (name | flags u8 | is described u8 | size u32 | description) */
    bool is_library;
    struct slice function;
    bool allows_oom;   /* The function has that flag. Only the caller uses this field. */
    uint64_t seed;     /* This seeds math.random. */
    uint64_t wall_ms;  /* os.clock starts at this time and advances with the instruction count. */
    bool is_read_only; /* The client used EVAL_RO or EVALSHA_RO; see script_is_read_only. */
    struct script_code_cache *code_cache; /* If this is NULL, nothing is cached. */
    bool is_resp3; /* The script's own reply is encoded in RESP3 instead of RESP2. */
    /* The counter of the work done in the current time slice, or NULL if the script must never
     * pause. The script adds its work to the counter and pauses when the counter exceeds
     * SCRIPT_SLICE. The counter must outlive the script; reset it in each loop iteration. */
    uint64_t *slice_work;
    /* If this is set, commands go here first. That saves two switches of the stack. */
    script_execute *execute;
    void *context;
};

/* Creates a script and compiles its text, but does not run it. Returns NULL if memory runs out. If
 * compilation fails, script_reply returns the error immediately and the first script_resume
 * finishes the script. Otherwise script_reply returns an empty slice for now. */
struct script *script_new(const struct script_input *input, const struct script_limits *limits);
/* Runs the script until it calls a command, pauses, finishes or is aborted. After SCRIPT_CALLING,
 * `reply` is the command's complete reply in RESP2 or RESP3, and is needed only during this call.
 * Otherwise pass SLICE_NONE. If the script has finished or was aborted, only returns its state. */
enum script_state script_resume(struct script *script, struct slice reply);
/* Charges the script for the work that the caller did to execute its last command. The work limit
 * is checked after the script resumes. */
void script_spend(struct script *script, uint64_t work);
/* Returns the work that the script has done, including that of script_spend. */
uint64_t script_spent(const struct script *script);
/* Returns the command that the script is waiting for, as an array of the name and the arguments,
 * and stores the array's length, at least 1, in `count`. The array is valid until the next
 * script_resume. To reject an unknown or forbidden command, resume with an error reply. */
const struct slice *script_call(const struct script *script, uint32_t *count);
/* Returns true if the script expects the reply to that command in RESP3, as it does after
 * redis.setresp(3), and false if it expects RESP2. */
bool script_call_is_resp3(const struct script *script);
/* Returns true if the script discards the reply to that command unless it is an error. This is the
 * case when the call is a Lua statement by itself. */
bool script_call_is_ignored(const struct script *script);
/* Returns true if the caller must reject the script's write commands, because the input has
 * `is_read_only` set or the script's first line declares `#!lua flags=no-writes`. */
bool script_is_read_only(const struct script *script);
/* Returns the encoded reply for the client, once the script has finished or was aborted. The bytes
 * are valid until script_delete. */
struct slice script_reply(const struct script *script);
/* Returns true if the script was aborted because it exceeded a limit. */
bool script_is_aborted(const struct script *script);
/* Returns the number of bytes of memory that the script holds, not counting its C stack. */
size_t script_size(const struct script *script);
/* Frees a script in any state. `script` may be NULL. */
void script_delete(struct script *script);

#endif
