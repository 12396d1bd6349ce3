/* script_room.h: what the files of this room share. A script has a machine of Lua, memory and a
 * stack of its own; all three go with it, whatever it was doing. */
#ifndef GOSSAMER_SCRIPT_ROOM_H
#define GOSSAMER_SCRIPT_ROOM_H

#include <lua.h>
#include <lauxlib.h>
#include <setjmp.h>
#include <ucontext.h>
#include "bytes.h"
#include "hash.h"
#include "script.h"
#include "script_lua.h"

#define SCRIPT_CLASSES 32u /* sizes of small blocks, 16 bytes apart */

#define SCRIPT_REGION_SIZE 65536u
#define SCRIPT_DECIMAL_SIZE 20u /* bytes of the longest int64_t in decimal */

struct script_block;
struct script_pool;
struct script_ready;

/* Memory that is freed all at once. */
struct script_memory {
    /* The region that it began with (script_ready.c): a variable area of SCRIPT_REGION_SIZE bytes,
     * then a constant area for strings and bytecode. */
    uint8_t *region;
    size_t constant_size;        /* bytes that are used in the constant area */
    size_t constant_max;         /* its capacity */
    bool is_opening;             /* large blocks come from the region, too */
    bool is_constant;            /* new blocks come from the constant area */
    size_t size, max;            /* bytes taken of the system, and how many may be */
    struct script_block *blocks; /* all of them */
    uint8_t *fresh;              /* where the next small block comes from */
    size_t fresh_size;           /* bytes there */
    void *spare[SCRIPT_CLASSES]; /* small blocks that were given back */
};

/* Bytes that grow, in a script's memory. */
struct script_text {
    uint8_t *data;
    size_t size, capacity;
};

/* A stack of its own (script_stack.c). */
struct script_stack {
    ucontext_t context;      /* enters the stack for the first time */
    jmp_buf start;           /* where a script begins */
    jmp_buf inside, outside; /* where the script and its caller continue */
    struct script *script;   /* the one that uses the stack */
    bool is_entered;         /* `start` is set */
    const void *caller; /* the stack that it is entered from; for sanitizers, as the next three */
    size_t caller_size;
    void *saved_inside, *saved_outside;
    alignas(16) uint8_t memory[];
};

/* What cjson's functions are told; numbers are whole, as Lua gives them. */
enum script_invalid { SCRIPT_INVALID_REFUSED, SCRIPT_INVALID_WRITTEN, SCRIPT_INVALID_NULL };
struct script_json {
    int is_sparse_object; /* else an array with too many holes is an error */
    int ratio, safe;      /* so many times its values, and so long, may it be */
    int encode_levels, decode_levels;
    int precision;       /* digits of a number */
    int invalid;         /* enum script_invalid: what becomes of inf and nan */
    int is_invalid_read; /* numbers that JSON has not */
};
#define SCRIPT_LEVELS_MAX 1000         /* tables in tables: each takes calls */
#define SCRIPT_EMPTY_ARRAY ((void *)1) /* cjson.empty_array */

struct script {
    enum script_state state;
    bool is_read_only;
    bool is_resp3;            /* the client's protocol */
    bool is_library;          /* script_input */
    bool is_loading;          /* the top level of that library is running */
    bool is_describing;       /* and no function is called afterwards */
    bool is_call_resp3;       /* the script's */
    struct script_pool *pool; /* that `stack` and `ready` return to, or NULL */
    struct script_stack *stack;
    struct script_memory memory;
    struct script_ready *ready;
    struct script_json json;
    lua_State *lua;
    const struct script_input *input; /* while script_new runs */
    char name[2 * SHA1_SIZE + 1];     /* SHA-1 of its text */
    uint64_t instructions, instructions_max;
    uint64_t work, work_max; /* instructions, and what happens inside them and in libraries */
    uint64_t work_due;       /* when script_check_work is called next */
    uint64_t work_shared;    /* how much of `work` was added to *slice_work */
    uint64_t work_resumed;   /* `work` when it began, or last paused */
    uint64_t *slice_work;    /* script_input */
    bool is_borrowing;       /* it reads its caller's bytes, so it cannot pause */
    uint8_t *heard_copy;     /* owned; of a large reply, which it may pause in */
    bool is_stepping;        /* script_cost.c: the hook checks every instruction */
    uint32_t longest_chain;  /* script_cost.c: of colliding keys; 0: all are short */
    uint64_t started_ms;
    uint64_t random;          /* state of math.random */
    const struct slice *call; /* the command it wants */
    uint32_t call_size;
    bool is_call_ignored;
    script_execute *execute; /* script_input */
    void *context;
    struct slice heard;         /* the reply to it */
    struct script_text said;    /* its own reply, while it is written */
    struct slice reply;         /* the same, when it has ended */
    char last[120];             /* what is said of one that was stopped */
    struct script_text scratch; /* what a function of the libraries is writing */
};

/* Returns the script that a Lua state belongs to. */
static inline struct script *script_of(lua_State *lua)
{
    return vm_thread_of(lua)->global->script;
}

/* --- script.c */

/* script_wait gives the word to the caller of script_resume; it returns when that calls again. */
void script_wait(struct script *script, enum script_state state);
/* Has the command in script->call executed, and sets script->heard. */
void script_wait_for_reply(struct script *script);
/* script_stop ends the script for good, where it stands: it was beyond `bound`, so many of `unit`.
 */
_Noreturn void script_stop(struct script *script, uint64_t bound, const char *unit);

/* script_live is the whole of a script, on its own stack; it does not return. */
_Noreturn void script_live(struct script *script);

/* script_check_work stops a script that has done too much work, or pauses it. */
void script_check_work(struct script *script);
/* script_work counts units of work of about 10 ns. The script may pause or stop there. */
static inline void script_work(struct script *script, uint64_t units)
{
    script->work += units;
    if (script->work > script->work_due)
        script_check_work(script);
}
/* script_count counts instructions, which are work too. script_step counts one, and script_walk one
 * for each 64 bytes that a function reads. */
void script_count(struct script *script, uint64_t instructions);
void script_step(struct script *script);
void script_walk(struct script *script, size_t size);

/* --- script_cost.c */

/* script_cost_begin starts counting the instructions of a Lua thread. */
void script_cost_begin(lua_State *lua);
/* script_cost_string is called with every new string of more than 256 bytes. */
void script_cost_string(lua_State *lua, struct slice text);

/* --- script_match.c */

#define SCRIPT_CAPTURES_MAX 32u

/* A text and a pattern, and what it captured at the last place. */
struct script_match {
    lua_State *lua;
    struct script *script;
    const uint8_t *text, *text_end, *pattern, *pattern_end; /* a zero byte follows each */
    unsigned count;
    struct slice captures[SCRIPT_CAPTURES_MAX];
};

/* script_match_at returns the end of the match that begins at `at`; NULL: there is none. */
const uint8_t *script_match_at(struct script_match *match, const uint8_t *at);
/* script_match_push pushes a capture, counted from 0; the first of none is the whole match. */
void script_match_push(const struct script_match *match, unsigned i, struct slice whole);

/* --- script_string.c: functions of `string` */

int script_string_find(lua_State *lua);
int script_string_match(lua_State *lua);
int script_string_gmatch(lua_State *lua);
int script_string_gsub(lua_State *lua);

/* --- script_stack.c */

/* Allocates a stack, or returns NULL. The caller may free or restart it whenever it is outside. */
struct script_stack *script_stack_new(void);
/* Calls script_live on the stack, and returns when the script leaves it. */
void script_stack_start(struct script_stack *stack, struct script *script);
/* script_stack_enter continues where the script has called script_stack_leave. */
void script_stack_enter(struct script_stack *stack);
void script_stack_leave(struct script_stack *stack);

/* --- script_intern.c */

/* Grows the table of strings so that a typical script does not have to. */
void script_intern_reserve(lua_State *lua);

/* --- script_memory.c */

/* script_allocate is lua_Alloc. Beyond the bound it does not return: the script is stopped. */
void *script_allocate(void *script, void *old, size_t old_size, size_t size);
/* script_free_all frees everything that was allocated. */
void script_free_all(struct script_memory *memory);
/* script_put* append to a text. */
void script_put(struct script *script, struct script_text *text, struct slice bytes);
void script_put_byte(struct script *script, struct script_text *text, uint8_t byte);
void script_put_format(struct script *script, struct script_text *text, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Writes the decimal digits and sign of a number at the end of `buffer`, and returns them. */
struct slice script_decimal(int64_t number, uint8_t buffer[static SCRIPT_DECIMAL_SIZE]);
/* Returns whether a number is an integer other than -0, and smaller in magnitude than `limit`. */
bool script_is_whole(double number, double limit);

/* --- script_ready.c */

/* Creates a pool, or returns NULL. It is freed after script_pool_drop, once no script uses it. */
struct script_pool *script_pool_new(void);
void script_pool_drop(struct script_pool *pool);
/* Gives the script a region and a stack, from the pool unless that is NULL. Returns false if memory
 * runs out. In either case, script_ready_give returns them. */
bool script_ready_take(struct script *script, struct script_pool *pool);
void script_ready_give(struct script *script);
/* Restores the snapshot that has the script's code, or the one that has only the libraries. Returns
 * false if there is none. script_ready_begin then prepares the memory for a new Lua state. */
bool script_ready_load(struct script *script, bool has_code);
void script_ready_begin(struct script *script);
/* Saves the Lua state as one of those snapshots, if all of it is in the region. */
void script_ready_keep(struct script *script, bool has_code);
/* Must be called before anything changes an object in the constant area. */
void script_ready_touch(struct script *script);

/* --- the environment: each sets a global */

int script_open_redis(lua_State *lua);   /* script_redis.c */
int script_open_bit(lua_State *lua);     /* script_bit.c */
int script_open_json(lua_State *lua);    /* script_json.c */
int script_json_decode(lua_State *lua);  /* script_json_read.c: the function cjson.decode */
int script_open_msgpack(lua_State *lua); /* script_msgpack.c */
int script_open_struct(lua_State *lua);  /* script_struct.c */
/* script_open makes the machine, with all of them, KEYS and ARGV, and pushes the function that the
 * script is; false: its reply says why there is none (script_open.c). */
bool script_open(struct script *script);

/* script_load makes a function of a text and pushes it; false: it pushes why not (script_open.c).
 */
bool script_load(lua_State *lua, struct slice text, const char *name);
/* script_compile pushes the function that the script is; false: its reply says why there is none
 * (script_first.c). */
bool script_compile(struct script *script);

/* Parses the first line of a library, and removes it from `text`. False: the reply is an error. */
bool script_library_header(struct script *script, struct slice *text, struct slice *name);
/* Returns the bit of a word of SCRIPT_FLAG_NAMES, or 0. */
unsigned script_flag(struct slice word);
/* Returns whether a library or function may have this name. */
bool script_name_is_valid(struct slice name);
#define SCRIPT_NAME_RULE                                                                           \
    " names can only contain letters, numbers, or underscores(_) and must be at least one "        \
    "character long, and at most 255"
/* Makes the table on top of the stack read-only, and a read of an absent field an error. */
void script_seal(lua_State *lua);

/* --- script_library.c */

/* Runs a library. The stack has its chunk, the name of the function to call or of the library to
 * describe, the keys and the arguments. */
void script_library_run(struct script *script);

/* --- script_code_cache.c */

/* Returns the pool of a code cache, or NULL if the cache is NULL. */
struct script_pool *script_code_cache_pool(const struct script_code_cache *texts);

/* script_code_cache_load pushes the function of a text that was compiled before, and sets its
 * SHA-1. False: it was not. */
bool script_code_cache_load(struct script *script, uint8_t sha[SHA1_SIZE]);
/* script_code_cache_keep remembers the function at the top. */
void script_code_cache_keep(struct script *script, const uint8_t sha[SHA1_SIZE]);

/* --- script_redis.c */

/* script_hex writes a hash in hexadecimal, zero-terminated. */
void script_hex(const uint8_t sha[SHA1_SIZE], char hex[2 * SHA1_SIZE + 1]);
/* script_error_handler is what lua_pcall calls with an error: it becomes a table that says where
 * it arose. script_say_failure makes a reply of such a table, which is at the top. */
int script_error_handler(lua_State *lua);
void script_say_failure(struct script *script, lua_State *lua);

/* --- replies */

/* script_push_reply pushes a reply as scripts see it; false: the bytes are none (script_hear.c). */
bool script_push_reply(lua_State *lua, struct slice bytes, bool is_resp3);
/* script_say writes the value at the top to the script's reply, and takes it away (script_say.c).
 */
void script_say(struct script *script, lua_State *lua);
/* script_say_error writes an error; ends of lines in it become spaces. */
void script_say_error(struct script *script, struct slice text);

#endif
