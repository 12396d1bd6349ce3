/* resp_program.c: scripts, EXEC blocks, commands with several keys and pipelines in a `together`
 * namespace. They travel to the sequencer as one op, a program (redis_program.h).
 *
 * Only the first command has a slot. The others stay in the input until the reply shows how many
 * have run, and the rest then begin the next program. If a program fails without any effect, its
 * units run one by one. A unit that fails even alone runs as in any other strong namespace. */
#include <stddef.h>
#include <stdlib.h>

#include "resp_run.h"
#include "redis.h"

#define PROGRAM_COMMANDS_MAX 1024u
#define INPUT_SIZE_MOST (256u << 10) /* bytes of input, after which no further unit is added */
#define PROGRAM_SIZE_MAX (2u << 20)
#define ARGS_MAX 8192u /* of one command */

struct resp_program {
    bool is_alone;        /* the commands after the first one are not to be added */
    bool is_write;        /* a command may write */
    bool is_blocking;     /* it is the first attempt of a blocking command */
    bool sends_sources;   /* the sequencer lacks a script of the first unit */
    uint32_t units;       /* 0: the program has not been encoded yet */
    uint32_t count;       /* of `members` */
    struct buffer reply;  /* a copy of the sequencer's, if it has messages to publish */
    size_t message_at;    /* the offset in `reply` after the message that is in flight */
    struct buffer counts; /* the reply to each published message, in PUBLISH_REPLY_SIZE bytes */
    /* The commands that were taken from the input, including MULTI and EXEC. */
    struct program_member {
        const struct resp_command *command;
        uint32_t end; /* of its bytes, counted from the first unread one */
    } members[PROGRAM_COMMANDS_MAX];
};

/* --- encoding. A program takes only commands that are certain to be valid and permitted. The first
 * other one ends it, and gets its error when its turn comes. */

struct encoder {
    struct resp_call call; /* the command that was read last */
    struct resp_program *program;
    struct buffer *out;
    size_t at;                          /* in the unread input, after that command */
    const struct resp_command *allowed; /* the last one that the client was found to be allowed */
    bool is_prepared;                   /* resp_shared_prepare has seen the scripts of this unit */
};

/* Returns whether a command with a valid number of arguments can be in a program. */
static bool program_takes(const struct resp_call *call)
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

/* Returns whether a blocking command first tries to get an element by a program of its own. */
static bool program_takes_blocking(const struct resp_call *call)
{
    const struct resp_command *command = call->command;
    uint64_t us;

    /* The first op of BLPOP pops from its first key anyway. */
    if (command->build == resp_take ? call->count == 3
                                    : command->build != resp_run || program_takes(call))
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

/* Returns the library of an FCALL as a cached script, and sets `kind`. NULL: there is none, or the
 * function may not be called in this way. */
static struct shared_script *encode_find_function(const struct encoder *encoder,
                                                  enum program_kind *kind)
{
    const struct resp_call *call = &encoder->call;
    struct blob *row = encoder->is_prepared ? call->resp->functions : resp_shared_functions(call);
    struct resp_function function;

    if (!resp_function_find(blob_slice(row), call->args[1], &function))
        return NULL;
    *kind = function.flags & SCRIPT_NO_WRITES ? PROGRAM_FCALL_RO : PROGRAM_FCALL;
    return *kind == PROGRAM_FCALL && call->command->scope == SCOPE_READ
               ? NULL
               : resp_shared_learn(call->conn->edge, function.code);
}

static bool encode_script(struct encoder *encoder)
{
    const struct resp_call *call = &encoder->call;
    struct slice *args = resp_peer(call->conn->edge)->args;
    enum program_kind kind = call->command->scope == SCOPE_READ ? PROGRAM_EVAL_RO : PROGRAM_EVAL;
    uint32_t from = resp_is_fcall(call->command) ? 1 : 2; /* the argument that takes the SHA-1 */
    struct shared_script *script =
        from == 1 ? encode_find_function(encoder, &kind) : encode_find_script(encoder);
    int64_t keys;

    if (!script || !resp_integer(args[2], &keys) || keys < 0 || keys > (int64_t)call->count - 3)
        return false;
    if ((!script->is_sent || (encoder->program->sends_sources && encoder->program->units == 0)) &&
        !program_put_source(encoder->out, script->sha, blob_slice(script->text)))
        return false;
    script->is_sent = true;
    args[2] = args[1];
    args[from] = slice_of(script->sha, PROGRAM_SHA_SIZE);
    return program_put_command(encoder->out, kind, (uint64_t)keys, args + from, call->count - from);
}

static bool encode_command(struct encoder *encoder, bool is_in_block)
{
    struct resp_call *call = &encoder->call;
    const struct resp_command *command = call->command;

    if (!redis_arity_fits(call->command->arity, call->count) ||
        !(program_takes(call) ||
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
    if (is_first && program_takes_blocking(call)) {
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
                           (resp_may_listen(call, SCOPE_WRITE) ? 0 : PROGRAM_NO_PUBLISH),
                       prefix);
}

/* Encodes the program of `first` and the following commands into the text of its slot. Returns
 * false if `first` cannot be in a program, or is just as fast without one. */
static bool program_encode(struct resp_call *first)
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

/* --- starting */

static bool program_is_possible(struct resp_call *first)
{
    const struct edge *edge = first->conn->edge;
    const struct resp *resp = first->resp;

    /* The sequencer does not report the keys or commands of a script, or refuse commands by name.
     */
    return resp_is_together(first) && !resp->track && edge->wall_status == STATUS_OK &&
           !resp_peer(edge)->was_isolated && !resp_is_full(resp) && !resp_is_traced(edge) &&
           resp_may_also(first, SCOPE_READ);
}

/* Returns whether a program is worth trying for a command. */
static bool program_may_begin(const struct resp_call *first, bool is_alone)
{
    const struct resp *resp = first->resp;
    const struct resp_command *command = first->command;

    if (command->render == resp_exec)
        return resp->multi == MULTI_QUEUED && !resp_watch_has_expired(first) &&
               !resp_queue_watches_elsewhere(resp);
    if (command->render == resp_multi)
        return resp->multi == MULTI_NONE && !is_alone;
    return (program_takes(first) || program_takes_blocking(first)) &&
           !(is_alone && (command->render == resp_value || resp_is_edit(first)));
}

void resp_program_close(struct resp *resp)
{
    if (!resp->program)
        return;
    buffer_close(&resp->program->reply);
    buffer_close(&resp->program->counts);
    free(resp->program);
    resp->program = NULL;
}

bool resp_program_open(struct resp_call *first)
{
    struct resp *resp = first->resp;
    bool is_alone = resp->unbatched > 0 || edge_conn_unread(first->conn).size == 0;
    bool was_declined = resp->is_declined;
    struct resp_program *program;

    resp->is_declined = false;
    if (was_declined && resp->unbatched == 0)
        resp->unbatched = 1; /* the commands after it can be in a program again */
    if (was_declined || !program_is_possible(first) || !program_may_begin(first, is_alone) ||
        !(program = resp->program = malloc(sizeof *program)))
        return false;
    memset(program, 0, offsetof(struct resp_program, members));
    program->is_alone = resp->unbatched > 0;
    buffer_init(&program->reply, EDGE_REPLY_MAX);
    buffer_init(&program->counts, SIZE_MAX / 2);
    /* Scripts are encoded later, because they may have to be fetched first. */
    if (first->command->build != resp_eval && first->command->render != resp_exec &&
        !program_encode(first)) {
        resp_program_close(resp);
        return false;
    }
    resp->unbatched -= resp->unbatched > 0;
    return true;
}

bool resp_program_writes(const struct resp *resp)
{
    return resp->program && resp->program->is_write;
}

/* Reads on to the next message of a reply. Returns false if there is none. */
static bool program_next_message(struct reader *in, struct program_record *record)
{
    while (program_take(in, record))
        if (record->kind == PROGRAM_PUBLISH || record->kind == PROGRAM_MESSAGE)
            return true;
    return false;
}

static struct reader program_unpublished(const struct resp_program *program)
{
    struct reader in = reader_over(buffer_slice(&program->reply));

    in.at = program->message_at;
    return in;
}

static enum resp_verdict program_ask_publish(struct resp_call *call)
{
    struct reader in = program_unpublished(call->resp->program), words;
    struct program_record record;
    struct slice args[3];

    (void)program_next_message(&in, &record);
    call->resp->program->message_at = in.at;
    words = reader_over(record.text);
    for (unsigned i = 0; i < 3; i++)
        args[i] = read_slice(&words, read_u32(&words));
    resp_publish_ask(call, args);
    call->op->publish.mode = record.kind == PROGRAM_MESSAGE ? PUBLISH_COMMITTED : PUBLISH_SEND;
    return RESP_OP;
}

RESP_BUILD(resp_program_ask)
{
    const struct resp_program *program = call->resp->program;
    const struct buffer *text = &call->slot->base.text;
    bool is_exec = call->command->render == resp_exec;

    if (program->reply.size > 0)
        return program_ask_publish(call);
    if (program->units == 0) {
        if (is_exec ? resp_queue_prepare(call)
                    : call->command->build == resp_eval &&
                          resp_script_prepare(call, call->command, 0, call->args[1]))
            return RESP_OP;
        if (!program_encode(call))
            return RESP_DONE;
    }
    if (is_exec)
        call->resp->multi = MULTI_MADE;
    resp_edit_ask(call, buffer_slice(text));
    call->op->kv.update = UPDATE_PROGRAM;
    call->op->kv.is_multi_row = true;
    return RESP_OP;
}

/* --- replies */

/* The state of writing the replies of a program. */
struct program_output {
    struct resp_call *call;
    struct reader records;
    size_t counts_at;       /* in program->counts, of the next message */
    uint32_t done;          /* members that are answered */
    enum program_kind stop; /* why the next unit has not run; 0: no reason was given */
};

/* Adds a record about the commands of scripts to the statistics of INFO. */
static void program_count_calls(struct edge *edge, const struct program_record *record)
{
    struct reader words = reader_over(record->text);
    bool is_failure = record->kind == PROGRAM_FAILED_CALL;
    const struct resp_command *command = resp_peer(edge)->find_command(
        is_failure ? read_slice(&words, read_u32(&words)) : record->text);

    if (command && is_failure)
        resp_stats_of(edge, command, "")->errors++;
    else if (command)
        resp_stats_of(edge, command, "")->received += record->number;
    if (is_failure)
        resp_stats_error(edge, read_slice(&words, read_u32(&words)));
}

/* Takes the record that answers the next command, and sets its text to the reply for the client.
 * Returns false if no further command has run. */
static bool program_take_reply(struct program_output *output, struct program_record *record)
{
    const struct buffer *counts = &output->call->resp->program->counts;
    bool is_unconfirmed = false;

    while (program_take(&output->records, record)) {
        if (record->kind == PROGRAM_PUBLISH || record->kind == PROGRAM_MESSAGE) {
            record->text = slice_text((const char *)counts->data + output->counts_at);
            output->counts_at += PUBLISH_REPLY_SIZE;
            is_unconfirmed |= record->kind == PROGRAM_MESSAGE && record->text.data[0] == '-';
        } else if (record->kind == PROGRAM_CALLS || record->kind == PROGRAM_FAILED_CALL) {
            program_count_calls(output->call->conn->edge, record);
        } else if (record->kind == PROGRAM_NO_SOURCE || record->kind == PROGRAM_DECLINED) {
            output->stop = record->kind;
        }
        if (is_unconfirmed && record->kind == PROGRAM_REPLY)
            *record = (struct program_record){PROGRAM_REPLY, 0, slice_text(PUBLISH_UNCONFIRMED)};
        if (record->kind == PROGRAM_REPLY || record->kind == PROGRAM_PUBLISH ||
            record->kind == PROGRAM_ABORTED)
            return true;
    }
    return false;
}

/* If the next unit is a block, writes the replies that precede that of its EXEC, and returns its
 * number of commands. Otherwise returns 0. */
static uint32_t program_begin_unit(struct program_output *output)
{
    const struct resp *resp = output->call->resp;
    const struct program_member *members = resp->program->members;
    uint32_t count = 0;

    if (members[output->done].command->render != resp_multi)
        return members[output->done].command->render == resp_exec ? resp->queued : 0;
    EDGE_PUT(output->call->out, "+OK\r\n");
    for (output->done++; members[output->done].command->render != resp_exec; output->done++) {
        EDGE_PUT(output->call->out, "+QUEUED\r\n");
        count++;
    }
    return count;
}

/* Writes the reply of a command that is a unit by itself, and counts it for INFO. */
static void program_put_reply(const struct program_output *output,
                              const struct program_record *record)
{
    struct resp_call *call = output->call;
    const struct resp_command *command = call->resp->program->members[output->done].command;

    edge_put_slice(call->out, record->text);
    resp_stats_read(call->conn->edge, command, record->text);
    if (output->done == 0) { /* resp_reply_end counts the first */
        call->slot->has_counted_error = record->number;
    } else if (slice_has_prefix(record->text, slice_text("-"))) {
        resp_stats_of(call->conn->edge, command, "")->errors++;
        if (!record->number)
            resp_stats_error(call->conn->edge, record->text);
    }
}

/* Consumes the input of the members that are answered. */
static enum resp_verdict program_end(const struct program_output *output)
{
    struct resp_call *call = output->call;
    const struct resp_program *program = call->resp->program;

    for (uint32_t i = 1; i < output->done; i++)
        resp_count(call->conn->edge, program->members[i].command, "");
    if (call->conn->phase != PHASE_CLOSED) /* closing has consumed all input */
        call->conn->start += program->members[output->done - 1].end;
    if (call->command->render == resp_exec)
        resp_forget_all(call->resp);
    return RESP_DONE;
}

/* Has the first command planned again, because the program has had no effect. */
static enum resp_verdict program_restart(struct resp_call *call, bool is_declined)
{
    struct resp *resp = call->resp;

    resp->is_declined = is_declined;
    resp->unbatched += is_declined ? resp->program->is_alone : resp->program->units;
    if (resp->multi == MULTI_MADE)
        resp->multi = MULTI_QUEUED;
    resp_program_close(resp);
    call->slot->base.text.size = 0;
    call->slot->must_restart = true;
    call->slot->resp.step = UINT32_MAX; /* the next step is the first */
    return RESP_OP;
}

/* Forgets which scripts were sent. A sequencer that lacks one usually lacks all. */
static void program_resend_sources(struct edge *edge)
{
    for (unsigned i = 0; i < RESP_SCRIPTS_MAX; i++)
        resp_peer(edge)->shared.scripts[i].is_sent = false;
}

static enum resp_verdict program_put_replies(struct resp_call *call, struct slice reply)
{
    struct program_output output = {.call = call, .records = reader_over(reply)};
    struct resp_program *program = call->resp->program;
    struct program_record record;

    while (program_take_reply(&output, &record) && output.done < program->count) {
        uint32_t count = program_begin_unit(&output);

        if (record.kind == PROGRAM_ABORTED) {
            edge_put_text(call->out, resp_null_array(call->resp));
        } else if (count == 0) {
            program_put_reply(&output, &record);
        } else {
            resp_put_count(call->out, count);
            do
                edge_put_slice(call->out, record.text);
            while (--count > 0 && program_take_reply(&output, &record));
        }
        output.done++;
    }
    if (output.stop == PROGRAM_NO_SOURCE)
        program_resend_sources(call->conn->edge);
    if (output.done > 0) {
        call->resp->is_declined = output.stop == PROGRAM_DECLINED;
        return program_end(&output);
    }
    if (output.stop != PROGRAM_NO_SOURCE || program->sends_sources)
        return program_restart(call, true);
    program->sends_sources = true;
    program->units = 0;
    return RESP_OP;
}

/* Handles a program that has no reply. */
static enum resp_verdict program_failed(struct resp_call *call, const struct result *result)
{
    const struct resp_program *program = call->resp->program;
    struct program_output output = {.call = call};
    struct result failure = *result;

    if (!program->is_write || result->status == STATUS_OBJECT_LOCK ||
        (result->status == STATUS_TYPE && result->outcome == OUTCOME_NONE))
        failure.outcome = OUTCOME_NOT_STORED;
    if (failure.outcome == OUTCOME_NOT_STORED &&
        (program->is_blocking ||
         (result->status != STATUS_DEADLINE && result->status != STATUS_UNREACHABLE)))
        return program_restart(call, program->units == 1);
    (void)resp_refused(call, &failure);
    if (program->count == 1 && failure.outcome == result->outcome)
        return RESP_FAULT;
    for (; output.done < program->count; output.done++) {
        (void)program_begin_unit(&output);
        resp_put_fault(call->out, call->fault, &failure);
    }
    return program_end(&output);
}

/* Prepares to publish the messages of a reply. Returns false if memory runs out. */
static bool program_keep(struct resp_program *program, struct slice reply, size_t messages)
{
    return buffer_reserve(&program->counts, messages * PUBLISH_REPLY_SIZE) &&
           buffer_append(&program->reply, reply.data, reply.size);
}

RESP_RENDER(resp_program_done)
{
    struct resp_program *program = call->resp->program;
    struct program_record record;
    size_t messages = 0;
    struct reader in;

    if (!result)
        return program_restart(call, true);
    if (program->reply.size > 0) {
        resp_publish_reply(result, (char *)program->counts.data + program->counts.size);
        program->counts.size += PUBLISH_REPLY_SIZE;
        in = program_unpublished(program);
        return program_next_message(&in, &record)
                   ? RESP_OP
                   : program_put_replies(call, buffer_slice(&program->reply));
    }
    if (result->status != STATUS_OK || result->value_count == 0)
        return program_failed(call, result);
    for (in = reader_over(result->values[0].body); program_next_message(&in, &record);)
        messages++;
    if (messages == 0)
        return program_put_replies(call, result->values[0].body);
    if (program_keep(program, result->values[0].body, messages))
        return RESP_OP;
    edge_conn_close(call->conn); /* the commands have run, so they must not run again */
    return resp_no_reply(call);
}
