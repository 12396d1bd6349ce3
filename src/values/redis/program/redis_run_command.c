/* redis_run_command.c: chooses how a command of a program runs, by its row in the command table,
 * and runs those with several keys. */
#include "redis_run.h"

bool redis_may_grow(unsigned flags, const struct slice *args)
{
    return flags & CMD_GROWS && (redis_key_at(args[0]) != 2 || redis_word(args[1], "create") ||
                                 redis_word(args[1], "createconsumer"));
}

void run_expect(struct redis_run *run, const struct run_call *call)
{
    unsigned at = call->command->key;

    if (call->command->flags & CMD_MULTI_KEY)
        for (uint32_t i = 1; i < call->count; i += call->command->width)
            run_expect_key(run, call->args[i]);
    else if (at > 0 && at < call->count)
        run_expect_key(run, call->args[at]);
}

/* --- commands with several keys. One that replies with an error changes nothing. */

/* Runs MGET, MSET, DEL and the like. */
static bool command_parts(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    const struct redis_command *command = call->command;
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

/* --- any command */

static bool command_has_keys(const struct run_call *call)
{
    return call->command->flags & (CMD_BUILTIN | CMD_MULTI_KEY) &&
           (call->count > 2 || call->command->key == 0);
}

static bool command_dispatch(struct redis_run *run, const struct run_call *call,
                             struct slice *reply)
{
    unsigned flags = call->command->flags, at = call->command->key;

    if (command_has_keys(call))
        return (flags & CMD_BUILTIN ? run_composed : command_parts)(run, call, reply);
    if (flags & CMD_KEYLESS)
        return run_keyless(run, call, reply);
    if (flags & CMD_LISTS)
        return run_list(run, call, reply);
    *reply = slice_text("-ERR This Redis command is not allowed from script\r\n");
    return at == 0 || run_on_key(run, call, at, reply);
}

bool run_command(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    struct run_progress before = run->progress;
    bool is_done;

    before.out = run->out->size;
    run->keys->mark(run->keys->context);
    is_done = command_dispatch(run, call, reply);
    if (run->keys->suspension->is_void) {
        run->stop.kind = 0;
        is_done = run_check(run, STATUS_COLD);
    }
    if (is_done || run->keys->suspension->is_void || run->status == STATUS_TYPE)
        run_job_end(run);
    if (!is_done || (reply->data[0] == '-' && command_has_keys(call))) {
        if (run->progress.writes != before.writes)
            run->keys->undo(run->keys->context);
        run->progress = before;
        if (!run->job) /* a job does not open its keys again */
            run->out->size = before.out;
    }
    return is_done;
}
