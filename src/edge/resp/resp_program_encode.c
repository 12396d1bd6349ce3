/* resp_program_encode.c: turns consecutive commands of a client into a program (resp_program.c).
 * It takes only commands that are certain to be valid and permitted. The first other one ends the
 * program, and gets its error when its turn comes. */
#include "resp_program.h"

#define INPUT_SIZE_MOST (256u << 10) /* bytes of input, after which no further unit is added */
#define PROGRAM_SIZE_MAX (2u << 20)
#define ARGS_MAX 8192u /* of one command */

struct encoder {
    struct resp_call call; /* the command that was read last */
    struct resp_program *program;
    struct buffer *out;
    size_t at;                          /* in the unread input, after that command */
    const struct resp_command *allowed; /* the last one that the client was found to be allowed */
    bool is_prepared;                   /* resp_shared_prepare has seen the scripts of this unit */
};

bool resp_program_takes(const struct resp_call *call)
{
    const struct resp_command *command = call->command;
    unsigned at = command->width > 0 ? redis_key_at(call->args[0]) : 0;

    if (call->count > ARGS_MAX)
        return false;
    if (at > 0)
        return at == 1 || (call->count > 2 && !resp_is_word(call->args[1], "help"));
    if (command->build == resp_run) /* but not BLMOVE and the like */
        return command->name[0] != 'b' || command->name[1] == 'i';
    return command->build == resp_eval || command->render == resp_value_or_null ||
           (command->build == resp_mset && call->count % 2 == 1);
}

bool resp_program_takes_blocking(const struct resp_call *call)
{
    const struct resp_command *command = call->command;
    uint64_t us;

    /* The first op of BLPOP pops from its first key anyway. */
    if (command->build == resp_take ? call->count == 3
                                    : command->build != resp_run || resp_program_takes(call))
        return false;
    return call->count <= ARGS_MAX && !call->resp->is_ended &&
           resp_seconds(call->args[strstr(command->name, "mpop") ? 1 : call->count - 1], &us);
}

/* Returns the script of an EVAL or EVALSHA, or NULL. */
static struct shared_script *encode_find_script(const struct encoder *encoder)
{
    const struct resp_call *call = &encoder->call;
    bool is_sha = call->command->name[4] == 's';

    if (!encoder->is_prepared)
        return resp_shared_ready(call, call->args[1], is_sha ? USE_EVALSHA : USE_EVAL);
    return (is_sha ? resp_shared_find : resp_shared_learn)(call->conn->edge, call->args[1]);
}

static bool encode_script(struct encoder *encoder)
{
    const struct resp_call *call = &encoder->call;
    struct slice *args = resp_peer(call->conn->edge)->args;
    struct shared_script *script = encode_find_script(encoder);
    int64_t keys;

    if (!script || !resp_integer(args[2], &keys) || keys < 0 || keys > (int64_t)call->count - 3)
        return false;
    if ((!script->is_sent || (encoder->program->sends_sources && encoder->program->units == 0)) &&
        !program_put_source(encoder->out, script->sha, blob_slice(script->text)))
        return false;
    script->is_sent = true;
    args[2] = slice_of(script->sha, PROGRAM_SHA_SIZE);
    return program_put_command(encoder->out,
                               call->command->scope == SCOPE_READ ? PROGRAM_EVAL_RO : PROGRAM_EVAL,
                               (uint64_t)keys, args + 2, call->count - 2);
}

static bool encode_command(struct encoder *encoder, bool is_in_block)
{
    struct resp_call *call = &encoder->call;
    const struct resp_command *command = call->command;

    if (!resp_has_arity(call) ||
        !(resp_program_takes(call) ||
          (is_in_block && (command->render == resp_published || command->render == resp_time))))
        return false;
    if (command != encoder->allowed && (!resp_may(call) || resp_is_early(call)))
        return false;
    encoder->allowed = command;
    encoder->program->is_write |= command->scope == SCOPE_WRITE;
    return command->build == resp_eval
               ? encode_script(encoder)
               : program_put_command(encoder->out, PROGRAM_CALL, 0, call->args, call->count);
}

/* Reads the next command of the input, and makes it a member. */
static bool encode_read(struct encoder *encoder)
{
    struct resp_program *program = encoder->program;

    if (program->count == PROGRAM_COMMANDS_MAX || !resp_read_ahead(&encoder->call, &encoder->at))
        return false;
    program->members[program->count++] =
        (struct program_member){encoder->call.command, (uint32_t)encoder->at};
    return true;
}

/* Encodes the commands in the input from after a MULTI up to its EXEC. */
static bool encode_block(struct encoder *encoder)
{
    size_t number_at = encoder->out->size + 1;
    uint64_t count = 0;

    if (encoder->call.count != 1 || !program_put(encoder->out, PROGRAM_BLOCK, 0, SLICE_NONE))
        return false;
    for (; encode_read(encoder); count++) {
        if (encoder->call.command->render == resp_exec) {
            bytes_store_u64(encoder->out->data + number_at, count);
            return count > 0 && encoder->call.count == 1;
        }
        if (!encode_command(encoder, true))
            return false;
    }
    return false;
}

/* Encodes the watched keys and the commands that are queued for an EXEC. */
static bool encode_queue(struct encoder *encoder)
{
    const struct resp *resp = encoder->call.resp;
    bool is_good = program_put(encoder->out, PROGRAM_BLOCK, resp->queued, SLICE_NONE);
    struct slice name;
    uint64_t revision;

    for (uint32_t at = 0; is_good && resp_queue_watched(resp, &at, &name, &revision);)
        is_good = program_put(encoder->out, PROGRAM_WATCH, revision, name);
    for (size_t at = 0; is_good && resp_queue_read(&encoder->call, &at);)
        is_good = encode_command(encoder, true);
    return is_good;
}

/* Encodes the unit that begins with the command that was read last. */
static bool encode_unit(struct encoder *encoder)
{
    const struct resp_call *call = &encoder->call;
    bool is_first = encoder->program->units == 0;

    encoder->is_prepared = is_first && call->command->render != resp_multi;
    if (call->command->render == resp_exec)
        return is_first && encode_queue(encoder);
    if (call->command->render == resp_multi) /* watched keys would apply to it */
        return !call->resp->queue && encode_block(encoder);
    if (is_first && resp_program_takes_blocking(call)) {
        encoder->program->is_write = encoder->program->is_blocking = true;
        return program_put_command(encoder->out, PROGRAM_TAKE, 0, call->args, call->count);
    }
    if (!is_first && call->count > AUDIT_BULK_KEYS && resp_is_delete(call->args[0]))
        return false;
    return encode_command(encoder, false);
}

static bool encode_head(struct encoder *encoder, bool is_audited)
{
    struct resp_call *call = &encoder->call;
    struct slice prefix;

    return resp_key_prefix(call, &prefix) &&
           program_put(encoder->out, PROGRAM_HEAD,
                       (call->resp->is_resp3 ? PROGRAM_RESP3 : 0) |
                           (is_audited ? 0 : (uint64_t)AUDIT_BULK_KEYS << PROGRAM_DELETES_SHIFT) |
                           (resp_may_for_all(call, SCOPE_WRITE) ? 0 : PROGRAM_NO_PUBLISH),
                       prefix);
}

bool resp_program_encode(struct resp_call *first)
{
    struct resp_program *program = first->resp->program;
    struct encoder encoder = {.call = *first, .program = program, .out = &first->slot->base.text};
    bool is_exec = first->command->render == resp_exec;
    /* An entry of the audit log describes one command. */
    bool is_audited = first->conn->deleted_keys >= AUDIT_BULK_KEYS;
    bool is_one_key = resp_is_edit(first) || first->command->render == resp_value;
    uint32_t count = 1;
    size_t size = 0;

    buffer_clear(encoder.out, EDGE_KEEP_MAX);
    encoder.out->max = PROGRAM_SIZE_MAX;
    program->members[0] = (struct program_member){first->command, 0};
    program->count = 1;
    if (encode_head(&encoder, is_audited))
        while (encode_unit(&encoder)) {
            program->units++;
            count = program->count;
            size = encoder.out->size;
            if (program->is_alone || program->is_blocking || is_exec || is_audited ||
                encoder.at >= INPUT_SIZE_MOST || !encode_read(&encoder))
                break;
        }
    program->count = count;
    if (is_one_key && program->units == 1)
        program->units = 0;
    encoder.out->size = program->units > 0 ? size : 0;
    resp_args(first); /* reading the others has overwritten them */
    return program->units > 0;
}
