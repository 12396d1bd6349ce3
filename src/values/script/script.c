/* script.c: a script runs on a stack of its own and leaves it whenever it wants something, so the
 * caller goes on with other things meanwhile (docs/internals/scripts.md#separate-stacks).
 *
 *   script_new   -> script_life: environment, text ... script_wait
 *   script_resume    ->              the script runs   ... script_wait: a command, or the end
 *
 * What is beyond a bound is left where it stands and never entered again. */
#include "script_room.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define CHECK_WORK 5000u        /* units between two checks, and the least between two pauses */
#define BORROWED_MAX (8u << 10) /* bytes of a reply that is parsed without a pause */

void script_wait(struct script *script, enum script_state state)
{
    script->state = state;
    script_stack_leave(script->stack);
}

_Noreturn void script_stop(struct script *script, uint64_t bound, const char *unit)
{
    int size = snprintf(script->last, sizeof script->last,
                        "-ERR the script needs more than %" PRIu64 " %s\r\n", bound, unit);

    script->reply = slice_of(script->last, (size_t)size);
    for (;;)
        script_wait(script, SCRIPT_ABORTED);
}

/* Adds its newest work to that of all scripts in this loop iteration. */
static void life_share(struct script *script)
{
    if (script->slice_work)
        *script->slice_work += script->work - script->work_shared;
    script->work_shared = script->work;
}

void script_check_work(struct script *script)
{
    if (script->work > script->work_max)
        script_stop(script, script->instructions_max, "instructions");
    life_share(script);
    script->work_due = script->work + CHECK_WORK;
    if (script->slice_work && *script->slice_work > SCRIPT_SLICE && !script->is_borrowing &&
        script->work - script->work_resumed >= CHECK_WORK) {
        script->work_resumed = script->work;
        script_wait(script, SCRIPT_PAUSED);
    }
}

void script_count(struct script *script, uint64_t instructions)
{
    script->instructions += instructions;
    if (script->instructions > script->instructions_max)
        script_stop(script, script->instructions_max, "instructions");
    script_work(script, instructions);
}

void script_step(struct script *script)
{
    script_count(script, 1);
}

void script_walk(struct script *script, size_t size)
{
    script_count(script, size / 64);
}

void script_spend(struct script *script, uint64_t work)
{
    script->work += work;
}

uint64_t script_spent(const struct script *script)
{
    return script->work;
}

/* The function that is the script has been pushed. */
static void life_run(struct script *script)
{
    lua_State *lua = script->lua;

    lua_pushcfunction(lua, script_error_handler);
    lua_insert(lua, -2);
    script_cost_begin(lua);
    if (lua_pcall(lua, 0, 1, -2) == 0)
        script_say(script, lua);
    else
        script_say_failure(script, lua);
}

void script_live(struct script *script)
{
    bool is_sound = script_open(script);

    script->input = NULL;
    script->is_borrowing = false;
    script->work_resumed = script->work;
    if (!is_sound)
        script->reply = slice_of(script->said.data, script->said.size);
    script_wait(script, SCRIPT_CALLING);
    if (is_sound && script->is_library)
        script_library_run(script);
    else if (is_sound)
        life_run(script);
    script->reply = slice_of(script->said.data, script->said.size);
    for (;;)
        script_wait(script, SCRIPT_DONE);
}

struct script *script_new(const struct script_input *input, const struct script_limits *bounds)
{
    struct script *script = calloc(1, sizeof *script);

    if (!script)
        return NULL;
    script->input = input;
    if (!script_ready_take(script, script_code_cache_pool(input->code_cache))) {
        script_delete(script);
        return NULL;
    }
    script->memory.max = bounds->memory;
    script->instructions_max = bounds->instructions;
    script->slice_work = input->slice_work;
    script->work_max = bounds->instructions * (input->slice_work ? SCRIPT_WORK_FACTOR : 1);
    script->is_borrowing = true;
    script->started_ms = input->wall_ms;
    script->random = input->seed;
    script->is_read_only = input->is_read_only;
    script->is_resp3 = input->is_resp3;
    script->is_library = input->is_library;
    script->is_describing = input->is_library && input->function.size == 0;
    script->execute = input->execute;
    script->context = input->context;
    script_stack_start(script->stack, script);
    return script;
}

/* The caller's bytes are gone after a pause, so a reply that takes long to parse is copied. */
static void life_take_reply(struct script *script, struct slice reply)
{
    free(script->heard_copy);
    script->heard_copy =
        script->slice_work && reply.size > BORROWED_MAX ? malloc(reply.size) : NULL;
    script->heard = reply;
    script->is_borrowing = reply.size > 0 && !script->heard_copy;
    if (script->heard_copy)
        script->heard.data = memcpy(script->heard_copy, reply.data, reply.size);
}

void script_wait_for_reply(struct script *script)
{
    struct slice reply;

    if (script->execute && script->execute(script->context, script, &reply))
        life_take_reply(script, reply);
    else
        script_wait(script, SCRIPT_CALLING);
}

enum script_state script_resume(struct script *script, struct slice reply)
{
    if (script->state == SCRIPT_CALLING)
        life_take_reply(script, reply);
    if (script->state == SCRIPT_CALLING || script->state == SCRIPT_PAUSED) {
        script_stack_enter(script->stack);
        life_share(script);
    }
    return script->state;
}

const struct slice *script_call(const struct script *script, uint32_t *count)
{
    *count = script->call_size;
    return script->call;
}

bool script_call_is_ignored(const struct script *script)
{
    return script->is_call_ignored;
}

bool script_call_is_resp3(const struct script *script)
{
    return script->is_call_resp3;
}

bool script_is_read_only(const struct script *script)
{
    return script->is_read_only;
}

struct slice script_reply(const struct script *script)
{
    return script->reply;
}

bool script_is_aborted(const struct script *script)
{
    return script->state == SCRIPT_ABORTED;
}

size_t script_size(const struct script *script)
{
    return script->memory.size + (script->heard_copy ? script->heard.size : 0);
}

void script_delete(struct script *script)
{
    if (!script)
        return;
    free(script->heard_copy);
    script_free_all(&script->memory);
    script_ready_give(script);
    free(script);
}
