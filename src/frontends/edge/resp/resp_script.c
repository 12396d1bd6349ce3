/* resp_script.c: EVAL and its kind. A script about one key is run by its owner, as one change
 * (redis_script.c); any other, or one that asks for more than it said, here (resp_run.c).
 *
 * A client sends the text of a script, or names a cached one by its SHA-1 (resp_shared.c). */
#include "blob.h"
#include "redis.h"
#include "resp_run.h"
#include "script.h"

/* --- built-in scripts */

bool resp_builtin_input(const struct resp_call *call, struct slice names[2],
                        struct script_input *input)
{
    const struct resp_command *command = call->command;

    if (!command || (redis_key_at(call->args[0]) > 0 && call->count == 2))
        return false; /* DEL of one key is what DEL of many is made of */
    names[0] = slice_text(command->name);
    names[1] = slice_text(input->is_resp3 ? "3" : "2");
    input->text = redis_builtin_text(names[0]);
    input->is_builtin = true;
    input->keys = names;
    input->key_count = 2;
    input->args = call->args + 1;
    input->arg_count = call->count - 1;
    return input->text.size > 0;
}

/* --- SCRIPT LOAD text, SCRIPT EXISTS sha ..., SCRIPT SHOW sha, SCRIPT FLUSH [ASYNC|SYNC] */

void resp_scripts_close(struct edge *edge)
{
    resp_shared_close(edge);
    script_code_cache_delete(resp_peer(edge)->texts);
    resp_peer(edge)->texts = NULL;
}

/* Compiles the text without running it. Returns NULL if memory runs out. */
static struct script *script_compile(const struct resp_call *call)
{
    static const struct script_limits bounds = {RESP_SCRIPT_STEPS, RESP_SCRIPT_MEMORY};

    return script_new(&(struct script_input){.text = call->args[2]}, &bounds);
}

static bool script_is_load(const struct resp_call *call)
{
    return resp_is_word(call->args[1], "load") && call->count == 3;
}

static bool script_is_exists(const struct resp_call *call)
{
    return resp_is_word(call->args[1], "exists") && call->count > 2;
}

static bool script_is_show(const struct resp_call *call)
{
    return resp_is_word(call->args[1], "show") && call->count == 3;
}

static bool script_is_flush(const struct resp_call *call)
{
    return resp_is_word(call->args[1], "flush") &&
           (call->count == 2 || (call->count == 3 && (resp_is_word(call->args[2], "async") ||
                                                      resp_is_word(call->args[2], "sync"))));
}

/* For LOAD, resp.number is 1 once the text has compiled. */
RESP_BUILD(resp_script_build)
{
    struct edge_resp_work *work = &call->slot->resp;

    if (script_is_load(call) && work->number == 0) {
        struct script *script = script_compile(call);

        work->number = script && script_reply(script).size == 0;
        script_delete(script);
    }
    if (work->number != 0 && resp_shared_prepare(call, 0, call->args[2], USE_LOAD))
        return RESP_OP;
    for (uint32_t i = work->shared.next;
         (script_is_exists(call) || script_is_show(call)) && i + 2 < call->count; i++)
        if (resp_shared_prepare(call, i, call->args[i + 2], USE_EXISTS))
            return RESP_OP;
    return script_is_flush(call) && resp_shared_flush(call) ? RESP_OP : RESP_DONE;
}

static enum resp_verdict script_put_load_error(struct resp_call *call)
{
    struct script *script = script_compile(call);
    bool has_error = script && script_reply(script).size > 0;

    if (has_error)
        edge_put_slice(call->out, script_reply(script));
    script_delete(script);
    return has_error ? RESP_DONE : resp_fault(call, PROBLEM_OVERLOADED, "no memory");
}

RESP_RENDER(resp_script)
{
    struct edge *edge = call->conn->edge;
    enum status status = call->slot->resp.shared.status;

    (void)result;
    if (script_is_load(call)) {
        if (call->slot->resp.number == 0)
            return script_put_load_error(call);
        resp_put_text(call->out, resp_shared_learn(edge, call->args[2])->sha);
    } else if (script_is_exists(call)) {
        resp_put_count(call->out, call->count - 2);
        for (uint32_t i = 2; i < call->count; i++)
            resp_put_number(call->out, resp_shared_find(edge, call->args[i]) != NULL);
    } else if (script_is_show(call)) {
        if (!resp_shared_find(edge, call->args[2]))
            return resp_fault(call, PROBLEM_NOT_FOUND, "-NOSCRIPT No matching script.");
        resp_put_bulk(call->out, blob_slice(resp_shared_find(edge, call->args[2])->text));
    } else if (script_is_flush(call)) {
        if (status != STATUS_OK)
            return resp_fault(call, PROBLEM_OVERLOADED,
                              "the flush could not be stored for all peers: ", status_text(status));
        script_code_cache_delete(resp_peer(edge)->texts);
        resp_peer(edge)->texts = NULL;
        EDGE_PUT(call->out, "+OK\r\n");
    } else if (resp_is_word(call->args[1], "kill") && call->count == 2) {
        return resp_fault(call, PROBLEM_BAD_REQUEST, RESP_NOT_BUSY);
    } else if (resp_is_word(call->args[1], "flush") && call->count == 3) {
        return resp_fault(call, PROBLEM_BAD_REQUEST, "SCRIPT FLUSH only support SYNC|ASYNC option");
    } else {
        return resp_no_word(call);
    }
    return RESP_DONE;
}

/* --- carrying them out */

bool resp_script_has_flag(struct slice text, const char *flag)
{
    const uint8_t *end =
        slice_has_prefix(text, slice_text("#!")) ? memchr(text.data, '\n', text.size) : NULL;

    return end && memmem(text.data, (size_t)(end - text.data), flag, strlen(flag));
}

/* Returns whether a command of a script depends on the selected database. */
static bool script_uses_database(const struct resp_command *command)
{
    return command->render != resp_select && command->render != resp_ping &&
           command->render != resp_echo && command->render != resp_time &&
           command->render != resp_published && command->render != resp_replicas;
}

bool resp_script_may_call(struct resp_call *here, struct resp_run *run, bool is_read_only)
{
    const struct resp_command *command = here->command;
    const char *error = NULL;

    if (!resp_may_in_script(here))
        return false;
    if (run->is_elsewhere && (!command || script_uses_database(command)))
        error = "a script cannot use the keys of another database";
    else if (!command)
        error = redis_key_at(here->args[0]) ? NULL : "Unknown command called from script";
    else if (!redis_arity_fits(command->arity, here->count))
        error = "Wrong number of args calling command from script";
    else if (is_read_only && (command->render == resp_published || redis_writes(here->args[0])))
        error = "Write commands are not allowed from read-only scripts.";
    else if (!run->may_grow && resp_is_full(here->resp) && resp_may_grow(command, here->args))
        error = "-" RESP_OOM;
    else /* as in Redis, a script is not stopped after its first write */
        run->may_grow |= command->scope == SCOPE_WRITE && script_uses_database(command);
    return !error || edge_refuse(here->fault, PROBLEM_BAD_REQUEST, error);
}

void resp_script_count(struct resp_call *call, struct resp_run *run, struct slice reply)
{
    struct edge *edge = call->conn->edge;
    uint32_t count;
    const struct resp_command *command =
        resp_peer(edge)->find_command(script_call(run->stack[run->depth - 1], &count)[0]);
    bool is_error = reply.data[0] == '-';

    if (command) {
        struct resp_command_stats *stats = resp_stats_of(edge, command, "");

        stats->received++;
        stats->rejected += run->is_rejected;
        stats->errors += is_error;
    }
    if (is_error)
        resp_stats_error(edge, reply);
    call->slot->has_counted_error = is_error;
    if (command && !run->is_rejected)
        resp_trace_keep(call, run);
}

/* Takes the client's libraries from the cache, unless that is old or lacks the function. */
static bool script_prepare_function(struct resp_call *call, struct slice name)
{
    struct resp *resp = call->resp;
    struct resp_function function;

    if (call->slot->resp.shared.has_functions)
        return false;
    if (!resp->functions && resp_shared_functions(call))
        resp->functions = blob_take(resp_shared_functions(call));
    if (resp_function_find(blob_slice(resp->functions), name, &function))
        return false;
    resp_shared_fetch_functions(call);
    return true;
}

bool resp_script_prepare(struct resp_call *call, const struct resp_command *command, uint32_t index,
                         struct slice word)
{
    if (resp_is_fcall(command))
        return script_prepare_function(call, word);
    return resp_shared_prepare(call, index, word, command->name[4] == 's' ? USE_EVALSHA : USE_EVAL);
}

/* Sets the library and function of an FCALL. False: call->fault. */
static bool script_find_function(struct resp_call *call, struct script_input *input)
{
    struct resp_function function;

    if (!resp_function_find(blob_slice(call->resp->functions), call->args[1], &function))
        return edge_refuse(call->fault, PROBLEM_NOT_FOUND, "Function not found");
    input->text = function.code;
    input->is_library = true;
    input->function = function.name;
    input->is_read_only = function.flags & SCRIPT_NO_WRITES;
    input->allows_oom = function.flags & SCRIPT_ALLOW_OOM;
    return input->is_read_only || call->command->scope != SCOPE_READ ||
           edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "Can not execute a script with write flag using *_ro command.");
}

/* Sets the text of an EVAL or EVALSHA. False: call->fault. */
static bool script_find_text(struct resp_call *call, struct script_input *input)
{
    bool is_named = call->command->name[4] == 's';
    const struct shared_script *known =
        (is_named ? resp_shared_find : resp_shared_learn)(call->conn->edge, call->args[1]);

    if (!known)
        return edge_refuse(call->fault, PROBLEM_NOT_FOUND,
                           "-NOSCRIPT No matching script. Please use EVAL.");
    input->text = is_named ? blob_slice(known->text) : call->args[1];
    input->is_read_only = call->command->scope == SCOPE_READ;
    return true;
}

/* EVAL text number-of-keys key ... argument ... */
bool resp_script_input(struct resp_call *call, struct script_input *input)
{
    bool is_fcall = resp_is_fcall(call->command);
    int64_t keys;

    if (call->count < 3)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "wrong number of arguments");
    if (!resp_number(call, call->args[2], &keys))
        return is_fcall &&
               edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "Bad number of keys provided");
    if (keys < 0 || keys > (int64_t)call->count - 3)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           keys < 0 ? "Number of keys can't be negative"
                                    : "Number of keys can't be greater than number of args");
    if (!(is_fcall ? script_find_function : script_find_text)(call, input))
        return false;
    if (slice_has_prefix(input->text, slice_text("#!")) && !input->is_read_only &&
        !input->allows_oom && !resp_script_has_flag(input->text, "no-writes") &&
        !resp_script_has_flag(input->text, "allow-oom") && resp_is_full(call->resp))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "-" RESP_OOM " The script lacks the flag allow-oom.");
    input->keys = call->args + 3;
    input->key_count = (uint32_t)keys;
    input->args = call->args + 3 + keys;
    input->arg_count = call->count - 3 - (uint32_t)keys;
    return true;
}

RESP_BUILD(resp_eval)
{
    struct buffer *text = &call->slot->base.text;
    struct slice *args = resp_peer(call->conn->edge)->args;
    struct script_input input = {.is_resp3 = call->resp->is_resp3};

    if (call->slot->resp.is_run)
        return resp_run(call);
    if (resp_is_ordered(call) && resp_script_prepare(call, call->command, 0, call->args[1]))
        return RESP_OP;
    if ((resp_is_ordered(call) || !resp_is_fcall(call->command)) &&
        !resp_script_input(call, &input))
        return RESP_FAULT;
    if (!resp_is_ordered(call))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED,
                          "scripts need a namespace with conflict=strong");
    /* The owner of a key does not know the client's token, so it cannot refuse to read. Nor
     * does it refuse single commands in a full database. */
    call->slot->resp.is_run = input.key_count != 1 || input.is_read_only || input.is_library ||
                              !resp_may_also(call, SCOPE_READ) || resp_is_full(call->resp) ||
                              resp_is_traced(call->conn->edge);
    if (call->slot->resp.is_run)
        return resp_run(call);
    if (!resp_key(call, call->args[3]))
        return RESP_FAULT;
    resp_track_key(call, call->op->key);
    resp_steps_clear(text);
    args[2] = input.text; /* the step has the text in place of the number of keys */
    if (!redis_step_put(text, EDIT_SCRIPT, call->resp->is_resp3, args + 2, call->count - 2))
        return resp_fault(call, PROBLEM_TOO_LARGE, "the command exceeds the maximum size of 8 MiB");
    resp_edit_ask(call, buffer_slice(text));
    return RESP_OP;
}

RESP_RENDER(resp_evaled)
{
    struct reader in;

    if (call->slot->resp.is_run)
        return resp_ran(call, result);
    call->slot->resp.is_run = result->status == STATUS_OBJECT_LOCK; /* it may only read */
    if (call->slot->resp.is_run)
        return RESP_OP;
    if (result->status == STATUS_OK && result->value_count > 0) {
        in = reader_over(result->values[0].body);
        call->slot->resp.is_run = edit_take_answer(&in).kind == ANSWER_NOT_LOCAL;
        if (call->slot->resp.is_run)
            return RESP_OP;
    }
    return resp_edited(call, result);
}
