/* resp_edit.c: commands in a namespace whose keys have one order. There the owner of a key carries
 * them out (redis.h), as one change, however many clients are at it; what it replies goes to the
 * client as it is. Elsewhere each type merges in its own way, and a command is one or two ops of a
 * table row (resp_kv.c, resp_type.c, resp_type.c, resp_kv.c). */
#include "redis.h"
#include "resp.h"

/* A plain GET is a read like any other, and commands about several keys are made of parts. */
bool resp_is_edit(const struct resp_call *call)
{
    const struct resp_command *command = call->command;

    return resp_is_ordered(call) && command->render != resp_value && command->width > 0 &&
           (command->join == JOIN_ONE || command->first > 1 ||
            call->count <= 1u + command->width) &&
           (!(command->flags & CMD_BUILTIN) || call->count == 2) &&
           redis_key_at(slice_text(command->name)) > 0;
}

bool resp_is_keyless_help(const struct resp_call *call)
{
    return call->count == 2 && resp_is_word(call->args[1], "help") &&
           redis_key_at(call->args[0]) == 2;
}

bool resp_lacks_key(struct resp_call *call)
{
    bool is_help =
        call->count > 2 && resp_is_word(call->args[1], "help") && redis_key_at(call->args[0]) == 2;

    if (!is_help && (call->count > 2 || redis_key_at(call->args[0]) < call->count))
        return false;
    (void)resp_wrong_arity(call, is_help ? "help" : "");
    return true;
}

bool resp_command_ask(struct resp_call *call, bool is_resp3, const struct slice *args,
                      uint32_t count)
{
    struct buffer *text = &call->slot->base.text;

    resp_steps_clear(text);
    if (!redis_step_put(text, EDIT_CALL, is_resp3, args, count))
        return false;
    resp_edit_ask(call, buffer_slice(text));
    return true;
}

/* A value of 8 MiB does not fit in an edit together with its command. SET then uses a plain PUT. */
static enum resp_verdict edit_too_large(struct resp_call *call)
{
    if (call->command->build != resp_set)
        return resp_fault(call, PROBLEM_TOO_LARGE, "the command exceeds the maximum size of 8 MiB");
    call->slot->resp.is_typed = true;
    call->slot->resp.is_edit = false;
    return resp_set(call);
}

RESP_BUILD(resp_edit)
{
    unsigned at = redis_key_at(slice_text(call->command->name));

    if (!resp_is_ordered(call))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "'", call->command->name,
                          "' needs a namespace with conflict=strong");
    if (at == 0 || (call->command->flags & CMD_BUILTIN && call->count > 2)) /* it has no program */
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    if (resp_is_keyless_help(call))
        return RESP_DONE;
    if (resp_lacks_key(call) || !resp_key(call, call->args[at]))
        return RESP_FAULT;
    if (!resp_command_ask(call, call->resp->is_resp3, call->args, call->count))
        return edit_too_large(call);
    return RESP_OP;
}

/* The key may hold a type that Redis does not have, as others have made it over HTTP: then the
 * command does what it does elsewhere. */
RESP_RENDER(resp_edited)
{
    struct reader in;

    if (!result)
        return resp_no_word(call);
    if (result->status == STATUS_TYPE && call->slot->resp.is_edit &&
        call->command->build != resp_edit) {
        call->slot->resp.is_typed = true;
        call->slot->resp.is_edit = false;
        call->slot->resp.step = UINT32_MAX; /* the next one is the first */
        return RESP_OP;
    }
    if (result->status != STATUS_OK || result->value_count == 0)
        return resp_refused(call, result);
    in = reader_over(result->values[0].body);
    edge_put_slice(call->out, edit_take_answer(&in).text);
    return RESP_DONE;
}

/* In an eventual namespace, PFCOUNT takes one key. */
RESP_BUILD(resp_pfcount)
{
    return call->count > 2 ? resp_edit(call) : resp_get(call);
}

/* GETRANGE reads a value like GET, where keys have no order. */
RESP_RENDER(resp_range)
{
    char number[EDGE_NUMBER_TEXT];
    struct slice text = SLICE_NONE;
    int64_t from, to;

    resp_args(call);
    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return resp_refused(call, result);
    if (result->status == STATUS_OK && !resp_value_text(result, number, &text))
        return resp_other_type(call, result);
    if (!resp_number(call, call->args[2], &from) || !resp_number(call, call->args[3], &to))
        return RESP_FAULT;
    return resp_reply_bulk(call, redis_substring(text, from, to));
}
