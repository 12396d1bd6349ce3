/* script.c: a script runs on a stack of its own and leaves it whenever it wants something, so the
 * caller goes on with other things meanwhile (docs/design/scripts.md#its-own-stack).
 *
 *   script_new   -> script_life: environment, text ... script_wait
 *   script_go    ->              the script runs   ... script_wait: a command, or the end
 *
 * What is beyond a bound is left where it stands and never entered again. */
#include "script_room.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define STEP 100 /* instructions between two looks at the bound */

struct script *script_of(lua_State *lua)
{
    void *script;

    lua_getallocf(lua, &script);
    return script;
}

void script_wait(struct script *script, enum script_state state)
{
    script->state = state;
    script_stack_leave(&script->stack);
}

_Noreturn void script_stop(struct script *script, uint64_t bound, const char *unit)
{
    int size = snprintf(script->last, sizeof script->last,
                        "-ERR the script needs more than %" PRIu64 " %s\r\n", bound, unit);

    script->reply = slice_of(script->last, (size_t)size);
    for (;;)
        script_wait(script, SCRIPT_OVER);
}

static void life_count(struct script *script, uint64_t steps)
{
    script->instructions += steps;
    if (script->instructions > script->instructions_max)
        script_stop(script, script->instructions_max, "instructions");
}

void script_step(struct script *script)
{
    life_count(script, 1);
}

void script_walk(struct script *script, size_t size)
{
    life_count(script, size / 64);
}

static void life_hook(lua_State *lua, lua_Debug *unused)
{
    (void)unused;
    life_count(script_of(lua), STEP);
}

/* The function that is the script has been pushed. */
static void life_run(struct script *script)
{
    lua_State *lua = script->lua;

    lua_pushcfunction(lua, script_error_handler);
    lua_insert(lua, -2);
    lua_sethook(lua, life_hook, LUA_MASKCOUNT, STEP);
    if (lua_pcall(lua, 0, 1, -2) == 0)
        script_say(script, lua);
    else
        script_say_failure(script, lua);
}

void script_live(struct script *script)
{
    bool is_sound = script_open(script);

    script->input = NULL;
    if (!is_sound)
        script->reply = slice_of(script->said.data, script->said.size);
    script_wait(script, SCRIPT_CALLS);
    if (is_sound)
        life_run(script);
    script->reply = slice_of(script->said.data, script->said.size);
    for (;;)
        script_wait(script, SCRIPT_DONE);
}

struct script *script_new(const struct script_input *input, const struct script_bounds *bounds)
{
    struct script *script = calloc(1, sizeof *script);

    if (!script || !script_ready_take(script, script_texts_ready(input->texts))) {
        free(script);
        return NULL;
    }
    if (!script_stack_init(script)) {
        script_ready_give(script);
        free(script);
        return NULL;
    }
    script->input = input;
    script->memory.max = bounds->memory;
    script->instructions_max = bounds->instructions;
    script->started_ms = input->wall_ms;
    script->random = input->seed;
    script->is_read_only = input->is_read_only;
    script->is_resp3 = input->is_resp3;
    script->is_ours = input->is_ours;
    script_stack_enter(&script->stack);
    return script;
}

enum script_state script_go(struct script *script, struct slice reply)
{
    if (script->state == SCRIPT_CALLS) {
        script->heard = reply;
        script_stack_enter(&script->stack);
    }
    return script->state;
}

const struct slice *script_call(const struct script *script, uint32_t *count)
{
    *count = script->call_size;
    return script->call;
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

void script_delete(struct script *script)
{
    if (!script)
        return;
    script_free_all(&script->memory);
    script_ready_give(script);
    script_stack_free(&script->stack);
    free(script);
}
