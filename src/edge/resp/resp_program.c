/* resp_program.c: scripts, EXEC blocks, commands with several keys and pipelines in a `together`
 * namespace. They travel to the sequencer as one op, a program (redis_program.h).
 *
 * Only the first command has a slot. The others stay in the input until the reply shows how many
 * have run, and the rest then begin the next program. If a program fails without any effect, its
 * units run one by one. A unit that fails even alone runs as in any other strong namespace. */
#include <stddef.h>
#include <stdlib.h>

#include "resp_program.h"

/* --- starting */

static bool program_is_possible(struct resp_call *first)
{
    const struct edge *edge = first->conn->edge;
    const struct resp *resp = first->resp;

    /* The sequencer does not report which keys a script has read, or refuse commands by name. */
    return edge->config.together &&
           edge->config.together(edge->config.context, slice_of(resp->ns, resp->ns_size)) &&
           !resp->track && edge->wall_status == STATUS_OK && !resp_peer(edge)->was_isolated &&
           !resp_is_full(resp) && resp_may_also(first, SCOPE_READ);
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
    return (resp_program_takes(first) || resp_program_takes_blocking(first)) &&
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
        !resp_program_encode(first)) {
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
    struct reader in = reader_over(slice_of(program->reply.data, program->reply.size));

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
        if (is_exec
                ? resp_queue_prepare(call)
                : call->command->build == resp_eval &&
                      resp_shared_prepare(call, 0, call->args[1],
                                          call->command->name[4] == 's' ? USE_EVALSHA : USE_EVAL))
            return RESP_OP;
        if (!resp_program_encode(call))
            return RESP_DONE;
    }
    if (is_exec)
        call->resp->multi = MULTI_MADE;
    resp_edit_ask(call, slice_of(text->data, text->size));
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
            edge_put_text(call->out, call->resp->is_resp3 ? "_\r\n" : "*-1\r\n");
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

    if (!program->is_write || (result->status == STATUS_TYPE && result->outcome == OUTCOME_NONE))
        failure.outcome = OUTCOME_NOT_STORED;
    if (failure.outcome == OUTCOME_NOT_STORED &&
        (program->is_blocking ||
         (result->status != STATUS_DEADLINE && result->status != STATUS_UNREACHABLE)))
        return program_restart(call, program->units == 1);
    (void)resp_refused(call, &failure);
    if (program->count == 1)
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
                   : program_put_replies(call, slice_of(program->reply.data, program->reply.size));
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
