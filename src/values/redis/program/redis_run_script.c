/* redis_run_script.c: runs a client's script or function within a program, and checks the commands
 * that it calls as Redis 7.0 does. */
#include "redis_run.h"
#include "text.h"
#include "token.h"

#define WORK_PER_US 100u

/* Returns the error reply for a command that the script may not call, or NULL. */
static const char *script_refusal(struct redis_run *run, const struct run_call *call)
{
    const struct redis_command *command = call->command;
    bool uses_database;

    if (!command)
        return "-ERR Unknown command called from script\r\n";
    uses_database = !(command->flags & CMD_KEYLESS) && !redis_command_is(command, "select");
    if (run->head.flags & PROGRAM_NO_READ && command->reads)
        return "-NOPERM this token lacks the scope 'read'\r\n";
    if (run->head.flags & PROGRAM_NO_PUBLISH && command->flags & CMD_PUBLISHES)
        return "-NOPERM this token may not publish\r\n";
    if (run->script.is_elsewhere && uses_database)
        return "-ERR a script cannot use the keys of another database\r\n";
    if (!redis_arity_fits(command->arity, call->count))
        return "-ERR Wrong number of args calling command from script\r\n";
    if (command->writes && script_is_read_only(run->script.lua))
        return "-ERR Write commands are not allowed from read-only scripts.\r\n";
    if (run->head.flags & PROGRAM_FULL && !run->script.may_grow &&
        redis_may_grow(command->flags, call->args))
        return "-" REDIS_OOM "\r\n";
    /* It is not stopped after its first write. */
    run->script.may_grow |= command->writes && uses_database;
    return NULL;
}

/* A script may select another database, but not use it. */
static struct slice script_select(struct redis_run *run, struct slice name)
{
    int64_t number;

    if (!redis_integer(name, &number) && !slice_equal(name, run->keys->ns))
        return slice_text("-ERR a script cannot select another namespace\r\n");
    if (redis_integer(name, &number) && (number < 0 || number > DATABASE_LAST))
        return slice_text("-ERR DB index is out of range\r\n");
    run->script.is_elsewhere = redis_integer(name, &number) && number != run->head.database;
    return slice_text("+OK\r\n");
}

static bool script_command(struct redis_run *run, struct run_call *call, struct slice *reply)
{
    if (call->command->flags & CMD_PUBLISHES)
        return run_publish(run, call, PROGRAM_MESSAGE, !script_call_is_ignored(run->script.lua),
                           reply);
    if (redis_command_is(call->command, "select")) {
        *reply = script_select(run, call->args[1]);
        return true;
    }
    call->is_tracked = run->head.flags & PROGRAM_TRACKED && !call->command->writes;
    run->script.has_read |= call->is_tracked && call->command->key > 0;
    if (!run_command(run, call, reply))
        return false;
    if (slice_equal(*reply, slice_text(ARITY_ERROR)))
        *reply = slice_text("-ERR Wrong number of args calling command from script\r\n");
    return true;
}

static void script_charge(struct redis_run *run)
{
    run->work += script_spent(run->script.lua) - run->script.charged;
    run->script.charged = script_spent(run->script.lua);
}

/* Counts a call for INFO. Scripts use few kinds of commands, so the list is short. */
static bool script_count_call(struct redis_run *run, const struct redis_command *command)
{
    struct run_count *counts = (void *)run->counts.data;

    for (size_t i = 0; i < run->counts.size / sizeof *counts; i++)
        if (counts[i].command == command) {
            counts[i].current++;
            return true;
        }
    return buffer_append(&run->counts, &(struct run_count){command, 0, 1}, sizeof *counts) ||
           run_check(run, STATUS_OVERLOAD);
}

/* Runs the command that the script has called, and records it for INFO, MONITOR and SLOWLOG. */
static bool script_execute_call(void *context, struct script *script, struct slice *reply)
{
    struct redis_run *run = context;
    struct run_call call = {.is_resp3 = script_call_is_resp3(script)};
    const char *refusal;
    bool is_public;
    uint64_t work;

    script_charge(run);
    work = run->work;
    call.args = script_call(script, &call.count);
    call.command = redis_command_find(call.args[0]);
    is_public = call.command && !call.command->is_internal;
    refusal = script_refusal(run, &call);
    if (refusal)
        *reply = slice_text(refusal);
    else if (!script_command(run, &call, reply))
        return false;
    work = run->work - work;
    script_spend(script, work);
    run->script.charged += work;
    if (is_public && !script_count_call(run, call.command))
        return false;
    run->script.has_failed_call = reply->data[0] == '-';
    if (is_public && !refusal && work / WORK_PER_US >= run->head.trace_us &&
        run->out->size < run->out->max / 2)
        (void)program_put_command(run->out, PROGRAM_TRACE, work / WORK_PER_US, call.args,
                                  call.count);
    return !run->script.has_failed_call ||
           run_fits(run, program_put_command(run->out, PROGRAM_FAILED_CALL, refusal != NULL,
                                             (struct slice[]){call.args[0], *reply}, 2));
}

/* Finds the source of a script. The cache may already have dropped one that this program has. */
static bool script_find(struct redis_run *run, struct slice sha, struct slice *source)
{
    struct reader in = reader_over(run->call->steps);
    struct program_record record;

    if (redis_cache_find(run->cache, sha, source))
        return true;
    while (program_take(&in, &record))
        if (record.kind == PROGRAM_SOURCE && slice_has_prefix(record.text, sha)) {
            *source = slice_of(record.text.data + sha.size, record.text.size - sha.size);
            return true;
        }
    return run_stop(run, PROGRAM_NO_SOURCE, 0);
}

static bool script_start(struct redis_run *run, uint64_t number, const struct run_call *call)
{
    static const struct script_limits limits = {RESP_SCRIPT_STEPS, RESP_SCRIPT_MEMORY};
    struct script_input input = {.is_read_only = number & EVAL_READ_ONLY,
                                 .is_library = number & EVAL_FUNCTION,
                                 .key_count = (uint32_t)number,
                                 .is_resp3 = call->is_resp3,
                                 .wall_ms = run->call->wall_ms,
                                 .code_cache = run->cache->code,
                                 .slice_work = &run->keys->suspension->work,
                                 .execute = script_execute_call,
                                 .context = run};

    input.sha = call->args[0];
    input.function = input.is_library ? call->args[1] : SLICE_NONE;
    input.keys = call->args + 1 + input.is_library;
    input.args = input.keys + input.key_count;
    input.arg_count = call->count - 1 - input.is_library - input.key_count;
    run->script = (struct run_script){.may_grow = number & EVAL_ALLOWS_OOM};
    if (!script_find(run, call->args[0], &input.text))
        return false;
    input.seed = run_seed(run);
    run->script.lua = script_new(&input, &limits);
    return run_check(run, run->script.lua ? STATUS_OK : STATUS_OVERLOAD);
}

/* As in Redis 7.0, a script that reads any key is tracked for all keys that it declares. */
static bool script_track_keys(struct redis_run *run, uint64_t number, const struct run_call *call)
{
    struct slice name;

    for (uint32_t i = 1; run->script.has_read && i <= (uint32_t)number; i++)
        if (run_name(run, call->args[i + ((number & EVAL_FUNCTION) != 0)], &name) &&
            !program_put(run->out, PROGRAM_READ, 0, name))
            return false;
    return true;
}

bool run_eval(struct redis_run *run, uint64_t number, const struct run_call *call)
{
    struct run_script *script = &run->script;
    struct slice reply = SLICE_NONE;
    enum script_state state;
    bool has_fitted;

    if (script->lua ? script->is_calling && !script_execute_call(run, script->lua, &reply)
                    : !script_start(run, number, call))
        return false;
    state = script_resume(script->lua, reply);
    script->is_calling = state == SCRIPT_CALLING;
    script_charge(run);
    if (state == SCRIPT_CALLING)
        return false;
    if (state == SCRIPT_PAUSED)
        return run_check(run, STATUS_INCOMPLETE);
    if (state == SCRIPT_ABORTED) {
        (void)run_stop(run, PROGRAM_EXCEEDED, 0);
        run->stop.text = script_reply(script->lua);
        return false;
    }
    has_fitted =
        script_track_keys(run, number, call) &&
        program_put(run->out, PROGRAM_REPLY, script->has_failed_call, script_reply(script->lua));
    script_delete(script->lua);
    script->lua = NULL;
    return run_fits(run, has_fitted);
}
