/* resp_program_encode.c: encodes a command, and those that follow it in the input, as a program.
 *
 * A later command is added only if it is certain to be valid and permitted. The first other one
 * ends the program, and gets its error when its turn comes. */
#include "resp_program.h"

#define INPUT_SIZE_MOST (256u << 10) /* bytes of input, after which no further unit is added */

struct encoder {
    struct resp_call call; /* the command that was read last */
    struct resp_program *program;
    struct buffer *out;
    size_t at;                          /* in the unread input, after that command */
    const struct resp_command *allowed; /* the last one that the client was found to be allowed */
    bool is_prepared;                   /* resp_script_prepare has seen the scripts of this unit */
};

bool resp_program_is_needed(const struct resp_call *call)
{
    unsigned flags = call->command->flags;

    if (call->command->build == resp_transfer)
        return flags & CMD_BUILTIN && !resp_transfer_names_database(call);
    return flags & CMD_SCRIPT || (flags & (CMD_BUILTIN | CMD_MULTI_KEY) &&
                                  (call->count > 2 || redis_key_at(call->args[0]) == 0));
}

static bool encode_fits(struct encoder *encoder, bool has_fitted)
{
    return has_fitted || edge_refuse(encoder->call.fault, PROBLEM_TOO_LARGE,
                                     "a transaction is limited to 64 MiB");
}

static bool encode_script(struct encoder *encoder)
{
    struct resp_call *call = &encoder->call;
    struct slice *args = resp_peer(call->conn->edge)->args;
    uint32_t from = call->command->flags & CMD_FUNCTION ? 1 : 2; /* this one takes the SHA-1 */
    uint64_t number;
    struct shared_script *script = resp_script_find(call, encoder->is_prepared, &number);

    if (!script ||
        (!script->is_sent && !encode_fits(encoder, program_put_source(encoder->out, script->sha,
                                                                      blob_slice(script->text)))))
        return false;
    script->is_sent = true;
    args[2] = args[1];
    args[from] = slice_of(script->sha, PROGRAM_SHA_SIZE);
    return encode_fits(encoder, program_put_command(encoder->out, PROGRAM_EVAL, number, args + from,
                                                    call->count - from));
}

/* Encodes a valid command. False: call->fault. */
static bool encode_command(struct encoder *encoder)
{
    struct resp_call *call = &encoder->call;

    if (call->command != encoder->allowed && (!resp_may(call) || resp_is_early(call)))
        return false;
    encoder->allowed = call->command;
    encoder->program->is_write |= call->command->scope == SCOPE_WRITE;
    if (call->command->flags & CMD_SCRIPT)
        return encode_script(encoder);
    return encode_fits(encoder,
                       program_put_command(encoder->out, PROGRAM_CALL, 0, call->args, call->count));
}

/* Returns whether a command of the input can be encoded without the checks of resp_begin. */
static bool encode_takes(const struct resp_call *call, bool is_in_block)
{
    const struct resp_command *command = call->command;
    unsigned at = command->width > 0 ? redis_key_at(call->args[0]) : 0;

    if (!redis_arity_fits(command->arity, call->count) ||
        (command->flags & CMD_MULTI_KEY && (call->count - 1) % command->width != 0) ||
        (is_in_block && command->flags & CMD_GROWS && resp_is_full(call->resp)))
        return false;
    if (at > 0)
        return at == 1 || (call->count > 2 && !resp_is_word(call->args[1], "help"));
    if (is_in_block)
        return resp_program_is_needed(call) || command->flags & CMD_KEYLESS;
    return resp_program_is_needed(call) && !resp_wait_is_possible(call);
}

/* Reads the next command of the input, and makes it a member. */
static bool encode_read(struct encoder *encoder)
{
    struct resp_program *program = encoder->program;

    if (program->count == PROGRAM_COMMANDS_MAX || !resp_read_ahead(&encoder->call, &encoder->at))
        return false;
    program->members[program->count++] =
        (struct program_member){encoder->call.command, encoder->call.count, (uint32_t)encoder->at};
    return true;
}

/* Encodes the commands in the input from after a MULTI up to its EXEC. */
static bool encode_block(struct encoder *encoder)
{
    size_t number_at = encoder->out->size + 1;
    uint64_t count = 0;

    /* Watched keys would apply to it. */
    if (encoder->call.count != 1 || encoder->call.resp->queue ||
        !program_put(encoder->out, PROGRAM_BLOCK, 0, SLICE_NONE))
        return false;
    for (; encode_read(encoder); count++) {
        if (encoder->call.command->flags & CMD_EXEC) {
            bytes_store_u64(encoder->out->data + number_at, count);
            return count > 0 && encoder->call.count == 1;
        }
        if (!encode_takes(&encoder->call, true) || !encode_command(encoder))
            return false;
    }
    return false;
}

/* Encodes a queued command, or else its reply: an error, or the text of a HELP. */
static bool encode_queued(struct encoder *encoder)
{
    struct resp_call *call = &encoder->call;
    buffer_auto reply = {.max = EDGE_KEEP_MAX};
    bool is_help = resp_is_keyless_help(call);
    struct edge_out out;

    if (!is_help && encode_command(encoder))
        return true;
    if (!is_help && call->fault->problem == PROBLEM_TOO_LARGE)
        return false;
    edge_out_begin(&out, &reply, REPLY_ROOM);
    call->out = &out;
    if (!is_help || resp_no_word(call) != RESP_DONE)
        resp_put_fault(&out, call->fault, NULL);
    call->out = NULL;
    return encode_fits(encoder, edge_out_end(&out, 0) && program_put(encoder->out, PROGRAM_REPLY, 0,
                                                                     buffer_slice(&reply)));
}

/* Encodes the watched keys and the queued commands of an EXEC. Only the entry peer can check a key
 * of another database. */
static bool encode_queue(struct encoder *encoder)
{
    const struct resp *resp = encoder->call.resp;
    struct reader in = reader_over(resp_queue_watched(resp));
    struct program_record watch;
    bool is_good = true;

    while (is_good && program_take(&in, &watch)) {
        struct slice name = slice_of(watch.text.data + 1, watch.text.size - 1);
        bool is_here = slice_equal(text_split(&name, 0), resp_ns(resp));

        encoder->program->is_local |= !is_here;
        is_good =
            program_put(encoder->out, PROGRAM_WATCH, watch.number, is_here ? name : watch.text);
    }
    if (!encode_fits(encoder, is_good && program_put(encoder->out, PROGRAM_BLOCK,
                                                     resp->queued + !resp->queued, SLICE_NONE)))
        return false;
    if (resp->queued == 0)
        return encode_fits(encoder,
                           program_put(encoder->out, PROGRAM_REPLY, 0, slice_text("*0\r\n")));
    for (size_t at = 0; is_good && resp_queue_read(&encoder->call, &at);)
        is_good = encode_queued(encoder);
    return is_good;
}

/* Encodes the unit that begins with the command that was read last. */
static bool encode_unit(struct encoder *encoder)
{
    const struct resp_call *call = &encoder->call;
    const struct resp_wait *wait = &encoder->program->wait;
    bool is_first = encoder->program->units == 0;

    if (call->command->render == resp_multi)
        return encode_block(encoder);
    if (is_first && call->command->flags & CMD_EXEC)
        return encode_queue(encoder);
    if (wait->until != 0) {
        encoder->program->is_write = call->command->scope == SCOPE_WRITE;
        return encode_fits(encoder, program_put_command(encoder->out, PROGRAM_TAKE,
                                                        wait->group ? 0 : wait->ticket.number,
                                                        call->args, call->count));
    }
    return ((is_first && encoder->is_prepared) || encode_takes(call, false)) &&
           encode_command(encoder);
}

static bool encode_head(struct encoder *encoder)
{
    struct resp_call *call = &encoder->call;
    const struct resp *resp = call->resp;
    const struct resp_peer *peer = resp_peer(call->conn->edge);
    int database = edge_database_number(call->conn->edge, label_slice(&resp->app), resp_ns(resp));
    struct label channels =
        resp->app.size > 0 ? app_channel_prefix(label_slice(&resp->app)) : (struct label){0};
    struct program_head head = {
        .flags = (resp->is_resp3 ? PROGRAM_RESP3 : 0) |
                 (resp_may_listen(call, SCOPE_WRITE) ? 0 : PROGRAM_NO_PUBLISH) |
                 (resp_may_also(call, SCOPE_READ) ? 0 : PROGRAM_NO_READ) |
                 (resp_is_full(resp) ? PROGRAM_FULL : 0) |
                 (call->slot->is_tracked ? PROGRAM_TRACKED : 0) |
                 (resp_is_noloop(resp) ? PROGRAM_NOLOOP : 0) |
                 resp_wait_flags(call, &encoder->program->wait),
        .database = database < 0 ? UINT8_MAX : (uint8_t)database,
        .deletes_max = call->conn->deleted_keys >= AUDIT_BULK_KEYS ? UINT32_MAX : AUDIT_BULK_KEYS,
        .trace_us =
            peer->monitors > 0 ? 0 : (uint32_t)instant_min((uint64_t)peer->slow_us, UINT32_MAX),
        .channels = label_slice(&channels)};

    if (!resp_key_prefix(call, &head.prefix))
        head.prefix = slice_of("", 1); /* no row name begins with this */
    return encode_fits(encoder, program_put_head(encoder->out, &head) &&
                                    buffer_append(encoder->out, encoder->program->cursors.data,
                                                  encoder->program->cursors.size));
}

bool resp_program_encode(struct resp_call *first, bool is_prepared)
{
    struct resp_program *program = first->resp->program;
    struct encoder encoder = {.call = *first,
                              .program = program,
                              .out = &first->slot->base.text,
                              .is_prepared = is_prepared};
    /* An entry of the audit log describes one command. */
    bool is_alone = program->is_alone || program->wait.until != 0 ||
                    first->command->flags & CMD_EXEC ||
                    first->conn->deleted_keys >= AUDIT_BULK_KEYS;
    uint32_t count = 1;
    size_t size = 0;

    buffer_clear(encoder.out, EDGE_KEEP_MAX);
    encoder.out->max = TRANSACTION_SIZE_MAX;
    program->members[0] = (struct program_member){first->command, first->count, 0};
    program->count = 1;
    program->units = 0;
    if (encode_head(&encoder))
        while (encode_unit(&encoder) && (size == 0 || encoder.out->size <= PROGRAM_DIRECT_MAX)) {
            program->units++;
            count = program->count;
            size = encoder.out->size;
            encoder.is_prepared = false;
            if (is_alone || size >= INPUT_SIZE_MOST || !encode_read(&encoder))
                break;
        }
    program->count = count;
    encoder.out->size = size;
    resp_args(first); /* reading the others has overwritten them */
    return program->units > 0;
}
