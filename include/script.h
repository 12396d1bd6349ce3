/* script.h: the scripts that Redis clients send (EVAL), run as Redis 7 runs them: the same Lua, the
 * same functions, the same errors. Whoever starts one also answers its commands, at once or after
 * asking other machines:
 *
 *   struct script *script = script_new(&input, &bounds);
 *   enum script_state state = script_go(script, SLICE_NONE);
 *
 *   while (state == SCRIPT_CALLS)
 *       state = script_go(script, reply_to(script_call(script, &count), count));
 *   say(script_reply(script));
 *   script_delete(script);
 *
 * A script knows its input and nothing else: equal input and equal replies make equal commands. It
 * waits where it stands, also inside of pcall, an iterator, a comparison of table.sort or a
 * coroutine, and can be deleted at any time (docs/internals/scripts.md). */
#ifndef GOSSAMER_SCRIPT_H
#define GOSSAMER_SCRIPT_H

#include "types.h"

enum script_state {
    SCRIPT_DONE,  /* script_reply says what it returned, or which error ended it */
    SCRIPT_CALLS, /* script_call is a command that it wants the reply to */
    SCRIPT_OVER,  /* it was stopped beyond a bound; script_reply names the bound */
    /* It has used up its time slice. Let other work run, then call script_go with SLICE_NONE. */
    SCRIPT_PAUSED,
};

/* Units of work, about 10 ns each, that scripts do together before they pause. */
#define SCRIPT_SLICE 200000u
/* A script that can pause may do this many units of work for each instruction of its bound. Any
 * other script may do one. */
#define SCRIPT_WORK_FACTOR 5u

struct script_bounds {
    uint64_t instructions; /* of Lua's machine, which does about 100 in a microsecond */
    size_t memory;         /* bytes, also what is not collected yet; 65,536 are taken at first */
};

/* What scripts of the same text need not do again. Its owner passes it to each; one for all. */
struct script_texts;
/* script_texts_new makes one that keeps at most `max` bytes. NULL: no memory. */
struct script_texts *script_texts_new(size_t max);
/* script_texts_delete frees it; scripts that run do not need it any more. NULL is none. */
void script_texts_delete(struct script_texts *texts);

/* Nothing of it is needed once script_new has returned. */
struct script_input {
    struct slice text;
    const struct slice *keys, *args; /* KEYS and ARGV */
    uint32_t key_count, arg_count;
    uint64_t seed;              /* of math.random */
    uint64_t wall_ms;           /* when it begins; os.clock counts on from there */
    bool is_read_only;          /* EVAL_RO: see script_is_read_only */
    struct script_texts *texts; /* NULL: none */
    bool is_resp3;              /* its reply is for a client that has said HELLO 3 */
    /* Clients know no text of it: errors are told without the place. redis.tell(command, ...) ends
     * it and is its reply, byte for byte; after redis.list(n) the reply is a list of n such. */
    bool is_ours;
    /* NULL: it never pauses. Otherwise it adds its work to this counter, which must outlive it, and
     * pauses beyond SCRIPT_SLICE. The owner resets the counter in each loop iteration. */
    uint64_t *slice_work;
};

struct script;

/* script_new compiles the text and runs none of it. If the text is invalid, script_reply returns
 * Redis' error at once and the first script_go ends; otherwise the reply is empty. NULL: no memory.
 */
struct script *script_new(const struct script_input *input, const struct script_bounds *bounds);
/* script_go lets it run until it wants something or ends. `reply`: SLICE_NONE at first, then the
 * whole reply to its last command as RESP2 or RESP3; the bytes are not needed afterwards. Once it
 * has ended nothing happens. */
enum script_state script_go(struct script *script, struct slice reply);
/* script_spend adds work that the caller did for the script's last command. It counts when the
 * script resumes. */
void script_spend(struct script *script, uint64_t work);
/* script_allow raises its bound on work, but not that on instructions. */
void script_allow(struct script *script, uint64_t work);
/* script_call returns the command and its arguments, at least one; they live until script_go. A
 * command that does not exist, or that scripts may not use, is answered with an error like any. */
const struct slice *script_call(const struct script *script, uint32_t *count);
/* script_call_is_resp3 tells how that command is to be answered: as for a client that has said
 * HELLO 3 (redis.setresp), or as for any other. */
bool script_call_is_resp3(const struct script *script);
/* script_call_is_ignored returns whether the script discards the reply to that command, unless it
 * is an error: the call is a statement of its own. */
bool script_call_is_ignored(const struct script *script);
/* script_is_read_only tells whether commands that write are to be refused: the input says so, or
 * the script's own first line (#!lua flags=no-writes). */
bool script_is_read_only(const struct script *script);
/* script_reply returns its reply as bytes for the client, once it has ended; they live as long as
 * the script. */
struct slice script_reply(const struct script *script);
/* script_is_over returns whether it was stopped at a bound. */
bool script_is_over(const struct script *script);
/* script_size returns the bytes of memory that it holds, without its stack. */
size_t script_size(const struct script *script);
/* script_delete frees it, ended or not. NULL is none. */
void script_delete(struct script *script);

#endif
