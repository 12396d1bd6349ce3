/* resp_script.c: SCRIPT, and the arguments of EVAL and FCALL, which run as programs. A client sends
 * the text of a script, or names a cached one by its SHA-1 (resp_shared.c). */
#include "resp_program.h"
#include "script.h"

/* --- SCRIPT LOAD text, SCRIPT EXISTS sha ..., SCRIPT SHOW sha, SCRIPT FLUSH [ASYNC|SYNC] */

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

/* --- EVAL and FCALL */

/* Returns whether a script begins with a `#!` line that has this flag. */
static bool script_has_flag(struct slice text, const char *flag)
{
    const uint8_t *end =
        slice_has_prefix(text, slice_text("#!")) ? memchr(text.data, '\n', text.size) : NULL;

    return end && memmem(text.data, (size_t)(end - text.data), flag, strlen(flag));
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
    if (command->flags & CMD_FUNCTION)
        return script_prepare_function(call, word);
    return resp_shared_prepare(call, index, word,
                               command->flags & CMD_BY_SHA ? USE_EVALSHA : USE_EVAL);
}

static struct shared_script *script_find_function(struct resp_call *call, bool is_prepared,
                                                  uint64_t *number)
{
    struct blob *row = is_prepared ? call->resp->functions : resp_shared_functions(call);
    struct resp_function function;

    (void)resp_fault(call, PROBLEM_NOT_FOUND, "Function not found");
    if (!resp_function_find(blob_slice(row), call->args[1], &function))
        return NULL;
    (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                     "Can not execute a script with write flag using *_ro command.");
    if (!(function.flags & SCRIPT_NO_WRITES) && call->command->scope == SCOPE_READ)
        return NULL;
    *number |= EVAL_FUNCTION | (function.flags & SCRIPT_NO_WRITES ? EVAL_READ_ONLY : 0) |
               (function.flags & SCRIPT_ALLOW_OOM ? EVAL_ALLOWS_OOM : 0);
    return resp_shared_learn(call->conn->edge, function.code);
}

static struct shared_script *script_find_text(struct resp_call *call, bool is_prepared,
                                              uint64_t *number)
{
    bool is_sha = call->command->flags & CMD_BY_SHA;
    struct shared_script *script =
        is_prepared
            ? (is_sha ? resp_shared_find : resp_shared_learn)(call->conn->edge, call->args[1])
            : resp_shared_ready(call, call->args[1], is_sha ? USE_EVALSHA : USE_EVAL);

    if (!script) {
        (void)resp_fault(call, PROBLEM_NOT_FOUND, "-NOSCRIPT No matching script. Please use EVAL.");
        return NULL;
    }
    *number |= (call->command->scope == SCOPE_READ ? EVAL_READ_ONLY : 0) |
               (script_has_flag(blob_slice(script->text), "allow-oom") ? EVAL_ALLOWS_OOM : 0);
    return script;
}

/* EVAL text number-of-keys key ... argument ... */
struct shared_script *resp_script_find(struct resp_call *call, bool is_prepared, uint64_t *number)
{
    bool is_function = call->command->flags & CMD_FUNCTION;
    struct shared_script *script;
    int64_t keys;

    if (!resp_number(call, call->args[2], &keys)) {
        if (is_function)
            (void)resp_fault(call, PROBLEM_BAD_REQUEST, "Bad number of keys provided");
        return NULL;
    }
    if (keys < 0 || keys > (int64_t)call->count - 3) {
        (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                         keys < 0 ? "Number of keys can't be negative"
                                  : "Number of keys can't be greater than number of args");
        return NULL;
    }
    *number = (uint64_t)keys;
    script = (is_function ? script_find_function : script_find_text)(call, is_prepared, number);
    if (!script || *number & (EVAL_READ_ONLY | EVAL_ALLOWS_OOM) || !resp_is_full(call->resp) ||
        !slice_has_prefix(blob_slice(script->text), slice_text("#!")) ||
        script_has_flag(blob_slice(script->text), "no-writes"))
        return script;
    (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                     "-" REDIS_OOM " The script lacks the flag allow-oom.");
    return NULL;
}

/* Refuses a script that has no program. */
RESP_BUILD(resp_eval)
{
    if (resp_is_ordered(call))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    if (!(call->command->flags & CMD_FUNCTION) && !resp_script_find(call, true, &(uint64_t){0}))
        return RESP_FAULT;
    return resp_fault(call, PROBLEM_NOT_IMPLEMENTED,
                      "scripts need a namespace with conflict=strong");
}
