/* redis_run_command.c: runs one command or script of a program (redis_run.c). */
#include <stdlib.h>

#include "files.h"
#include "keyname.h"
#include "redis_run.h"
#include "txn.h"
#include "text.h"

#define STEP_WORK 50u /* units (script.h) of a step, besides its command */

static const struct run_command RUN_COMMANDS[] = {
#define COMMAND(name, arity, scope, join, first, width, ...)                                       \
    {name, arity, scope == SCOPE_WRITE, join, first, width},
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

/* Returns whether a command repeats one operation for each of its keys, like DEL or MSET. */
static bool run_has_parts(const struct run_command *command, uint32_t count)
{
    return command && command->join != JOIN_ONE && command->first == 1 && count > 1 &&
           (count - 1) % command->width == 0 && strcmp(command->name, "watch") != 0;
}

/* --- keys */

bool run_name(const struct redis_run *run, struct slice key, struct slice *name)
{
    uint8_t *buffer =
        keyname_is_key(key) ? NULL : run->call->alloc(run->call->context, KEY_SIZE_MAX);

    return keyname_of(key, buffer, name) && slice_has_prefix(*name, run->prefix) &&
           !(buffer && file_key_is_internal(*name));
}

void run_expect_key(struct redis_run *run, struct slice key)
{
    struct slice name;

    if (run_name(run, key, &name))
        run->keys->expect(run->keys->context, name);
}

void run_expect(struct redis_run *run, const struct slice *args, uint32_t count)
{
    const struct run_command *command = run_command_find(args[0]);
    unsigned at = redis_key_at(args[0]);

    if (run_has_parts(command, count))
        for (uint32_t i = 1; i < count; i += command->width)
            run_expect_key(run, args[i]);
    else if (at > 0 && at < count)
        run_expect_key(run, args[at]);
}

bool run_apply(struct redis_run *run, struct slice name, struct slice steps,
               struct edit_answer *answer)
{
    uint64_t work = run->cache->work;
    enum status status;
    struct reader in;

    if (run->work > run->work_max || !slice_has_prefix(name, run->prefix))
        return false;
    run->answers.size = 0;
    status = run->keys->apply(run->keys->context, name, steps, &run->answers);
    if (status != STATUS_OK && status != STATUS_NOT_MODIFIED) {
        run->status = status;
        return false;
    }
    run->writes += status == STATUS_OK;
    run->work += STEP_WORK + run->cache->work - work + (steps.size + run->answers.size) / 256;
    in = reader_over(buffer_slice(&run->answers));
    *answer = reader_left(&in) > 0 ? edit_take_answer(&in) : (struct edit_answer){0};
    return true;
}

static uint64_t run_seed(struct redis_run *run)
{
    return (run->call->seed + ++run->steps * UINT64_C(0x9E3779B97F4A7C15)) | 1;
}

/* Encodes the steps of a command on one key. They live as long as the value, which may point into
 * them. Returns an empty slice if they are too large. */
static struct slice run_encode(struct redis_run *run, const struct run_call *call)
{
    struct edit_step step = {.kind = EDIT_CALL,
                             .flags = call->is_resp3 ? EDIT_RESP3 : 0,
                             .number = (int64_t)run_seed(run)};
    struct slice name = call->args[0];
    bool defers = call->is_taking && !redis_word(name, "lpush") && !redis_word(name, "rpush");
    size_t head = (defers ? TXN_TICKET_SIZE : 0) + EDIT_STEP_SIZE;
    struct writer out;
    uint8_t *bytes;

    for (uint32_t i = 0; i < call->count; i++)
        step.text.size += REDIS_ARG_SIZE + call->args[i].size;
    if (head + step.text.size > VALUE_SIZE_MAX)
        return SLICE_NONE;
    bytes = run->call->alloc(run->call->context, head + step.text.size);
    step.text.data = bytes + head;
    out = writer_over(bytes, head);
    if (defers)
        txn_ticket_put(&out, (struct txn_ticket){TICKET_NEW, TICKET_DEFERS});
    edit_put(&out, &step); /* only the fixed fields fit */
    out = writer_over(bytes + head, step.text.size);
    redis_call_put(&out, call->args, call->count);
    if (call->builtin && redis_writes(name))
        redis_step_within(bytes + head - EDIT_STEP_SIZE, name, slice_text(call->builtin));
    return slice_of(bytes, head + step.text.size);
}

/* Runs a command whose only key is args[at]. */
static bool run_on_key(struct redis_run *run, const struct run_call *call, unsigned at,
                       struct slice *reply)
{
    struct edit_answer answer;
    struct slice name, steps;

    run->deletes += redis_word(call->args[0], "del") || redis_word(call->args[0], "unlink");
    if (at >= call->count || !run_name(run, call->args[at], &name) ||
        (call->is_read_only && redis_writes(call->args[0])) ||
        (run->deletes_limit > 0 && run->deletes >= run->deletes_limit))
        return false;
    steps = run_encode(run, call);
    if (steps.size == 0 || !run_apply(run, name, steps, &answer))
        return false;
    *reply = answer.text;
    return answer.kind == ANSWER_TEXT && !slice_equal(*reply, slice_text(ARITY_ERROR));
}

/* --- commands with several keys */

/* Runs MGET, MSET, DEL and the like. They are too frequent to start a built-in script. */
static bool run_parts(struct redis_run *run, const struct run_call *call,
                      const struct run_command *command, struct slice *reply)
{
    struct slice args[3] = {slice_text(command->name + (command->join != JOIN_SUM))}; /* m|get */
    struct redis_call out = {.reply = &run->text, .is_resp3 = call->is_resp3};
    struct run_call part = *call;
    int64_t sum = 0;

    part.args = args;
    part.count = 1u + command->width;
    run_expect(run, call->args, call->count);
    run->text.size = 0;
    if (command->join == JOIN_LIST)
        reply_list(&out, call->count - 1);
    for (uint32_t i = 1; i < call->count; i += command->width) {
        memcpy(args + 1, call->args + i, command->width * sizeof *args);
        if (!run_on_key(run, &part, 1, reply) ||
            (command->join != JOIN_LIST && reply->data[0] == '-'))
            return false;
        sum += slice_equal(*reply, slice_text(":1\r\n"));
        if (command->join == JOIN_LIST && reply->data[0] == '-')
            reply_null(&out); /* not a string */
        else if (command->join == JOIN_LIST && !buffer_append(&run->text, reply->data, reply->size))
            return false;
    }
    if (command->join == JOIN_SUM)
        reply_number(&out, sum);
    if (command->join == JOIN_OK)
        reply_text(&out, "+OK\r\n");
    *reply = buffer_slice(&run->text);
    return !out.is_too_long;
}

/* --- scripts */

bool run_is_publish(struct slice name)
{
    return redis_word(name, "publish") || redis_word(name, "spublish");
}

bool run_publish(struct redis_run *run, const struct run_call *call, enum program_kind kind)
{
    return call->count == 3 && call->args[1].size <= CHANNEL_SIZE_MAX && !call->is_read_only &&
           !(run->flags & PROGRAM_NO_PUBLISH) &&
           program_put_command(run->out, kind, 0, call->args, call->count);
}

/* Runs a command of a client's script, and records it for INFO. */
static bool run_script_call(struct redis_run *run, const struct script *script,
                            const struct run_call *call, struct slice *reply)
{
    const struct run_command *command = run_command_find(call->args[0]);

    *reply = slice_text(":0\r\n");
    if (run_is_publish(call->args[0])
            ? !script_call_is_ignored(script) || !run_publish(run, call, PROGRAM_MESSAGE)
            : !run_command(run, call, reply))
        return false;
    if (command)
        run->unit_calls[command - RUN_COMMANDS]++;
    run->has_unit_calls = true;
    return reply->data[0] != '-' || program_put_command(run->out, PROGRAM_FAILED_CALL, 0,
                                                        (struct slice[]){call->args[0], *reply}, 2);
}

/* A script that is running. */
struct run_frame {
    struct redis_run *run;
    const char *builtin;  /* its name; NULL: it is a client's */
    uint64_t charged;     /* of its own work, what run->work includes */
    bool is_taking;       /* as in struct run_call */
    bool has_failed_call; /* its last command has replied with an error */
};

static void run_charge(struct run_frame *frame, const struct script *script)
{
    frame->run->work += script_spent(script) - frame->charged;
    frame->charged = script_spent(script);
}

static bool run_execute(void *context, struct script *script, struct slice *reply)
{
    struct run_frame *frame = context;
    struct run_call call = {.is_resp3 = script_call_is_resp3(script),
                            .is_read_only = script_is_read_only(script),
                            .is_taking = frame->is_taking,
                            .builtin = frame->builtin};

    run_charge(frame, script);
    call.args = script_call(script, &call.count);
    if (frame->builtin ? !run_command(frame->run, &call, reply)
                       : !run_script_call(frame->run, script, &call, reply))
        return false;
    frame->has_failed_call = reply->data[0] == '-';
    return true;
}

/* Runs a script, and leaves its reply in run->text. */
static bool run_script(struct run_frame *frame, struct script_input input)
{
    static const struct script_limits limits = {OWNER_SCRIPT_STEPS, OWNER_SCRIPT_MEMORY};
    struct redis_run *run = frame->run;
    struct script *script;
    bool is_done;

    input.seed = run_seed(run);
    input.wall_ms = run->call->wall_ms;
    input.is_builtin = frame->builtin;
    input.code_cache = frame->builtin ? run->cache->builtin_code : run->cache->code;
    input.execute = run_execute;
    input.context = frame;
    script = run->work <= run->work_max ? script_new(&input, &limits) : NULL;
    if (!script)
        return false;
    is_done = script_resume(script, SLICE_NONE) == SCRIPT_DONE;
    run_charge(frame, script);
    run->text.size = 0;
    is_done =
        is_done && buffer_append(&run->text, script_reply(script).data, script_reply(script).size);
    script_delete(script);
    return is_done;
}

bool run_eval(struct redis_run *run, const struct script_input *input)
{
    struct run_frame frame = {.run = run};

    return run_script(&frame, *input) &&
           program_put(run->out, PROGRAM_REPLY, frame.has_failed_call, buffer_slice(&run->text));
}

/* Returns whether a built-in command lists keys or may block. */
static bool run_needs_front_end(const struct run_command *command, const struct run_call *call)
{
    const char *name = command->name;

    for (uint32_t i = 1; name[0] == 'x' && i < call->count; i++)
        if (redis_word(call->args[i], "block"))
            return true;
    return (name[0] == 'b' && strchr("lrz", name[1]) && !call->is_taking) ||
           strcmp(name, "keys") == 0 || strcmp(name, "scan") == 0 || strcmp(name, "exec") == 0;
}

/* Runs a command by its built-in script. It changes nothing if it replies with an error. */
static bool run_builtin(struct redis_run *run, const struct run_call *call,
                        const struct run_command *command, struct slice *reply)
{
    const struct slice names[] = {slice_text(command->name),
                                  slice_text(call->is_resp3 ? "3" : "2")};
    struct script_input input = {.text = redis_builtin_text(names[0]),
                                 .keys = names,
                                 .key_count = 2,
                                 .args = call->args + 1,
                                 .arg_count = call->count - 1,
                                 .is_resp3 = call->is_resp3};
    struct run_frame frame = {.run = run, .builtin = command->name, .is_taking = call->is_taking};
    uint32_t writes = run->writes;

    if (input.text.size == 0 || call->builtin || run_needs_front_end(command, call))
        return false;
    run->keys->mark(run->keys->context);
    if (!run_script(&frame, input))
        return false;
    *reply = buffer_slice(&run->text);
    if (reply->data[0] == '-') {
        run->keys->undo(run->keys->context);
        run->writes = writes;
    }
    return !call->is_taking || run->writes != writes;
}

static bool run_time(struct redis_run *run, struct slice *reply)
{
    const struct redis_edit edit = {.wall_ms = run->call->wall_ms, .clock = run->call->clock};
    struct redis_call out = {.edit = &edit, .reply = &run->text};

    run->text.size = 0;
    redis_reply_time(&out);
    *reply = buffer_slice(&run->text);
    return !out.is_too_long;
}

bool run_command(struct redis_run *run, const struct run_call *call, struct slice *reply)
{
    const struct run_command *command = run_command_find(call->args[0]);
    unsigned at = redis_key_at(call->args[0]);

    if (!command) /* perhaps an internal command */
        return at > 0 && run_on_key(run, call, at, reply);
    if (!redis_arity_fits(command->arity, call->count) || (call->is_read_only && command->writes))
        return false;
    if (run_has_parts(command, call->count) && (at == 0 || call->count > 2))
        return run_parts(run, call, command, reply);
    if (at == 2 || (at == 1 && command->width > 0 &&
                    (call->count == 2 || strcmp(command->name, "pfcount") != 0)))
        return run_on_key(run, call, at, reply);
    if (strcmp(command->name, "time") == 0)
        return run_time(run, reply);
    return run_builtin(run, call, command, reply);
}
