/* redis_run_command.c: chooses how a command of a program runs, by its row in the command table,
 * and runs those with several keys. */
#include <stdlib.h>

#include "redis_run.h"
#include "text.h"

/* The limits of a script that cannot be suspended. Beyond them its unit is declined. */
#define DIRECT_SCRIPT_STEPS 1000000u /* instructions, and units of work: 10 ms */
#define DIRECT_SCRIPT_MEMORY (32u << 20)

static const struct run_command RUN_COMMANDS[] = {
#define COMMAND(name, arity, scope, flags, join, first, width, ...)                                \
    {name, arity, scope == SCOPE_READ, scope == SCOPE_WRITE, flags, join, width},
#include "redis_commands.def"
};
#define RUN_COMMAND_COUNT (sizeof RUN_COMMANDS / sizeof *RUN_COMMANDS)

const struct run_command *run_command_at(size_t index)
{
    return index < RUN_COMMAND_COUNT ? &RUN_COMMANDS[index] : NULL;
}

static int run_compare(const void *name, const void *command)
{
    return text_word_compare(*(const struct slice *)name,
                             ((const struct run_command *)command)->name);
}

const struct run_command *run_command_find(struct slice name)
{
    return bsearch(&name, RUN_COMMANDS, RUN_COMMAND_COUNT, sizeof *RUN_COMMANDS, run_compare);
}

bool redis_may_grow(unsigned flags, const struct slice *args)
{
    return flags & CMD_GROWS && (redis_key_at(args[0]) != 2 || redis_word(args[1], "create") ||
                                 redis_word(args[1], "createconsumer"));
}

void run_expect(struct redis_run *run, const struct run_call *call)
{
    unsigned at = redis_key_at(call->args[0]);

    if (call->command->flags & CMD_MULTI_KEY)
        for (uint32_t i = 1; i < call->count; i += call->command->width)
            run_expect_key(run, call->args[i]);
    else if (at > 0 && at < call->count)
        run_expect_key(run, call->args[at]);
}

/* --- commands with several keys. One that replies with an error changes nothing. */

/* Runs MGET, MSET, DEL and the like. They are too frequent to start a built-in script. */
static bool command_parts(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    const struct run_command *command = call->command;
    struct slice args[3] = {slice_text(command->name + (command->join != JOIN_SUM))}; /* m|get */
    struct redis_call out = {.reply = &run->text, .is_resp3 = call->is_resp3};
    struct run_call part = *call;
    int64_t sum = 0;

    *reply = slice_text("-ERR wrong number of arguments for 'mset' command\r\n");
    if ((call->count - 1) % command->width != 0)
        return true;
    part.args = args;
    part.count = 1u + command->width;
    run_expect(run, call);
    run->text.size = 0;
    if (command->join == JOIN_LIST)
        reply_list(&out, call->count - 1);
    for (uint32_t i = 1; i < call->count && !out.is_too_long; i += command->width) {
        memcpy(args + 1, call->args + i, command->width * sizeof *args);
        if (!run_on_key(run, &part, 1, reply))
            return false;
        sum += slice_equal(*reply, slice_text(":1\r\n"));
        if (command->join == JOIN_LIST && slice_has_prefix(*reply, slice_text("-WRONGTYPE")))
            reply_null(&out);
        else if (reply->data[0] == '-')
            return true;
        else if (command->join == JOIN_LIST)
            out.is_too_long |= !buffer_append(&run->text, reply->data, reply->size);
    }
    if (command->join == JOIN_SUM)
        reply_number(&out, sum);
    if (command->join == JOIN_OK)
        reply_text(&out, "+OK\r\n");
    *reply = buffer_slice(&run->text);
    return run_fits(run, !out.is_too_long);
}

struct script *run_script_new(struct redis_run *run, struct script_input *input)
{
    static const struct script_limits limits[] = {{DIRECT_SCRIPT_STEPS, DIRECT_SCRIPT_MEMORY},
                                                  {RESP_SCRIPT_STEPS, RESP_SCRIPT_MEMORY}};
    struct value_suspension *suspension = run->keys->suspension;
    struct script *script;

    if (run->work > run->work_max) {
        (void)run_stop(run, PROGRAM_DECLINED, 0);
        return NULL;
    }
    input->seed = run_seed(run);
    input->wall_ms = run->call->wall_ms;
    input->code_cache = input->is_builtin ? run->cache->builtin_code : run->cache->code;
    input->slice_work = suspension && !input->is_builtin ? &suspension->work : NULL;
    script = script_new(input, &limits[suspension != NULL]);
    if (script && suspension && input->is_builtin)
        script_allow(script, (SCRIPT_WORK_FACTOR - 1) * RESP_SCRIPT_STEPS);
    (void)run_check(run, script ? STATUS_OK : STATUS_OVERLOAD);
    return script;
}

/* A command that a built-in script implements. */
struct builtin {
    struct redis_run *run;
    const struct run_call *call;
};

/* A built-in script calls only commands with one key. */
static bool builtin_execute(void *context, struct script *script, struct slice *reply)
{
    const struct builtin *builtin = context;
    struct run_call call = *builtin->call;

    call.builtin = call.command->name;
    call.is_resp3 = script_call_is_resp3(script);
    call.args = script_call(script, &call.count);
    call.command = run_command_find(call.args[0]);
    return run_on_key(builtin->run, &call, 1, reply);
}

static bool command_builtin(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    const struct slice names[] = {slice_text(call->command->name),
                                  slice_text(call->is_resp3 ? "3" : "2")};
    struct script *script =
        run_script_new(run, &(struct script_input){.text = redis_builtin_text(names[0]),
                                                   .keys = names,
                                                   .key_count = 2,
                                                   .args = call->args + 1,
                                                   .arg_count = call->count - 1,
                                                   .is_resp3 = call->is_resp3,
                                                   .is_builtin = true,
                                                   .execute = builtin_execute,
                                                   .context = &(struct builtin){run, call}});
    enum script_state state = script ? script_resume(script, SLICE_NONE) : SCRIPT_CALLING;
    bool is_done = state != SCRIPT_CALLING;

    if (state == SCRIPT_ABORTED && !run->keys->suspension)
        is_done = run_stop(run, PROGRAM_DECLINED, 0);
    run->work += script ? script_spent(script) : 0;
    run->text.size = 0;
    is_done = is_done && run_fits(run, buffer_append(&run->text, script_reply(script).data,
                                                     script_reply(script).size));
    script_delete(script);
    *reply = buffer_slice(&run->text);
    return is_done;
}

/* --- any command */

static bool command_has_keys(const struct run_call *call)
{
    unsigned flags = call->command ? call->command->flags : 0;

    return flags & (CMD_BUILTIN | CMD_MULTI_KEY) &&
           (call->count > 2 || redis_key_at(call->args[0]) == 0);
}

static bool command_dispatch(struct redis_run *run, const struct run_call *call,
                             struct slice *reply)
{
    unsigned flags = call->command ? call->command->flags : 0, at;

    if (command_has_keys(call))
        return (flags & CMD_BUILTIN ? command_builtin : command_parts)(run, call, reply);
    if (flags & CMD_KEYLESS)
        return run_keyless(run, call, reply);
    if (flags & CMD_LISTS)
        return run_list(run, call, reply);
    at = redis_key_at(call->args[0]);
    *reply = slice_text("-ERR This Redis command is not allowed from script\r\n");
    return at == 0 || run_on_key(run, call, at, reply);
}

bool run_command(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    struct value_suspension *suspension = run->keys->suspension;
    bool may_undo = suspension || command_has_keys(call), is_done;
    struct run_progress before = run->progress;

    before.out = run->out->size;
    if (may_undo)
        run->keys->mark(run->keys->context);
    is_done = command_dispatch(run, call, reply);
    if (suspension && suspension->is_void) {
        run->stop.kind = 0;
        is_done = run_check(run, STATUS_COLD);
    }
    if (may_undo && (!is_done || (reply->data[0] == '-' && command_has_keys(call)))) {
        if (run->progress.writes != before.writes)
            run->keys->undo(run->keys->context);
        run->progress = before;
        run->out->size = before.out;
    }
    return is_done;
}
