/* resp_program.c: scripts, EXEC blocks, commands with several keys and pipelines in a strong
 * namespace. They are one op, a program (redis_program.h), which runs at the sequencer of a
 * `together` namespace, and otherwise at this peer.
 *
 * Only the first command has a slot. The others stay in the input until the reply shows how many
 * have run, and the rest then begin the next program. If a program fails without any effect, its
 * units run one by one. */
#include "resp_program.h"

#include <stddef.h>
#include <stdlib.h>

#define PUBLISH_NO_MAJORITY "a message must reach a majority of the peers\r\n"
/* Replaces the reply of a script if one of its messages has failed. */
#define PUBLISH_UNCONFIRMED "-NOQUORUM unknown 0/0 the script has run, but " PUBLISH_NO_MAJORITY
#define PUBLISH_REPLY_SIZE 96u
#define TAKE_FAILURES_MAX 2u /* a blocking command tries again if its keys were busy */

/* --- starting */

void resp_program_close(struct resp *resp)
{
    if (!resp->program)
        return;
    if (resp->track)
        resp_track_end(resp, SLICE_NONE);
    resp_wait_close(resp, &resp->program->wait);
    buffer_close(&resp->program->cursors);
    buffer_close(&resp->program->reply);
    buffer_close(&resp->program->counts);
    free(resp->program);
    resp->program = NULL;
}

/* Returns whether the sequencer must answer a command. A GET may be a read of one replica. */
static bool program_needs_log(const struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;

    if (call->command->render != resp_value)
        return resp_is_edit(call);
    return !config->reads_one || !config->reads_one(config->context, resp_ns(call->resp));
}

/* Commands that need no program form one if there are several, or if their client has NOLOOP. So
 * does each command of a `together` namespace, because only programs change keys in place, share
 * requests, and can have replies that are too large for a message. */
bool resp_program_open(struct resp_call *first)
{
    struct resp *resp = first->resp;
    const struct resp_command *command = first->command;
    bool is_needed =
        command->flags & CMD_EXEC
            ? resp_exec_runs(first)
            : resp_is_ordered(first) &&
                  (resp->meets_long_string || resp_program_is_needed(first) || resp_is_long(first));
    bool is_avoided = resp->unbatched > 0 || first->conn->edge->wall_status != STATUS_OK ||
                      resp_peer(first->conn->edge)->was_isolated;
    bool is_alone = is_avoided || resp->is_declined || resp->track;
    bool is_multi = command->render == resp_multi && resp->multi == MULTI_NONE;
    bool is_together = resp_is_together(first), is_local = resp->is_declined || !is_together;
    bool is_single = is_together && !is_avoided && program_needs_log(first);
    bool is_wanted = resp_is_noloop(resp) || is_single
                         ? !is_avoided && command->width > 0
                         : !is_alone && edge_conn_unread(first->conn).size > 0 &&
                               (is_multi || command->width > 0);
    struct resp_program *program;

    resp->unbatched -= resp->unbatched > 0;
    resp->is_declined = resp->meets_long_string = false;
    if (resp->atomic.is_locking || (!is_needed && (!is_wanted || !resp_is_ordered(first))) ||
        !(program = resp->program = malloc(sizeof *program)))
        return false;
    memset(program, 0, offsetof(struct resp_program, members));
    program->is_needed = is_needed;
    program->is_alone = is_alone;
    program->is_local = is_local;
    list_init(&program->wait.in_moves);
    buffer_init(&program->cursors, VALUE_SIZE_MAX);
    buffer_init(&program->reply, EDGE_REPLY_MAX);
    buffer_init(&program->counts, SIZE_MAX / 2);
    if (is_needed ||
        (resp_program_encode(first, false) && (program->count > 1 || is_alone || is_single)))
        return true;
    first->slot->base.text.size = 0;
    resp_program_close(resp);
    return false;
}

bool resp_program_writes(const struct resp *resp)
{
    return resp->program && resp->program->is_write;
}

size_t resp_program_held(const struct resp *resp)
{
    const struct resp_program *program = resp->program;

    return program ? program->reply.size + program->wait.keys.size + program->wait.reply.size : 0;
}

/* Builds the op for the next message or cursor of a reply. Messages are sent after the commit,
 * because subscribers must find what the program has written. DONE: there is none. */
static enum resp_verdict program_ask_after(struct resp_call *call)
{
    struct resp_program *program = call->resp->program;
    struct reader in = reader_over(buffer_slice(&program->reply)), words;
    struct program_record record;

    for (in.at = program->reply_at; program_take(&in, &record);) {
        program->reply_at = in.at;
        if (record.kind == PROGRAM_CURSOR &&
            resp_shared_store_cursor(call, resp_shared_cursor(call, record.text)))
            return RESP_OP;
        if (record.kind != PROGRAM_PUBLISH && record.kind != PROGRAM_MESSAGE)
            continue;
        words = reader_over(record.text);
        *call->op = (struct op){.kind = OP_PUBLISH, .is_brief = true};
        call->op->publish.mode = record.kind == PROGRAM_MESSAGE ? PUBLISH_COMMITTED : PUBLISH_SEND;
        call->op->publish.listen = resp_is_word(read_slice(&words, read_u32(&words)), "spublish")
                                       ? LISTEN_SHARD
                                       : LISTEN_CHANNEL;
        call->op->publish.channel = read_slice(&words, read_u32(&words));
        call->op->publish.message = read_slice(&words, read_u32(&words));
        return RESP_OP;
    }
    return RESP_DONE;
}

/* Finds the scripts, and the cursor that the interpreter has asked for. DONE: all are known. */
static enum resp_verdict program_prepare(struct resp_call *call)
{
    struct resp_program *program = call->resp->program;
    unsigned flags = call->command->flags;
    struct slice key;
    enum status status = resp_shared_cursor_key(call, program->cursor, &key);

    if (status == STATUS_COLD) {
        resp_shared_fetch_cursor(call, program->cursor);
        return RESP_OP;
    }
    if (status != STATUS_OK && status != STATUS_MISSING)
        return resp_fault(call, PROBLEM_OVERLOADED,
                          "the cursor could not be looked up: ", status_text(status));
    if (program->cursor != 0 && !program_put(&program->cursors, PROGRAM_CURSOR, program->cursor,
                                             status == STATUS_OK ? key : SLICE_NONE))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    program->cursor = 0;
    if (flags & CMD_EXEC
            ? resp_queue_prepare(call)
            : flags & CMD_SCRIPT && resp_script_prepare(call, call->command, 0, call->args[1]))
        return RESP_OP;
    if (program->wait.until == 0 && resp_wait_is_possible(call) &&
        !resp_wait_open(call, &program->wait))
        return RESP_FAULT;
    return RESP_DONE;
}

RESP_BUILD(resp_program_ask)
{
    struct resp_program *program = call->resp->program;
    enum resp_verdict verdict;

    if (program->reply.size > 0)
        return program_ask_after(call);
    if (call->command->flags & CMD_EXEC)
        call->resp->multi = MULTI_MADE;
    if (program->units == 0 && !program->wait.is_waiting &&
        (verdict = program_prepare(call)) != RESP_DONE)
        return verdict;
    if (program->wait.is_waiting)
        return resp_wait_ask(call, &program->wait);
    if (program->units == 0 && !resp_program_encode(call, true))
        return RESP_FAULT;
    if (program->is_local && resp_atomic_is_better(call))
        return RESP_DONE;
    if (call->resp->track)
        resp_track_begin(call->resp, program->is_write);
    if (program->is_local) {
        call->op->kind = OP_PROGRAM;
        call->op->program.text = buffer_slice(&call->slot->base.text);
        return RESP_OP;
    }
    resp_edit_ask(call, buffer_slice(&call->slot->base.text));
    call->op->kv.update = UPDATE_PROGRAM;
    call->op->kv.is_multi_row = true;
    return RESP_OP;
}

/* --- replies */

/* The state of writing the replies of a program. */
struct program_output {
    struct resp_call *call;
    struct reader records;
    size_t counts_at;           /* in program->counts, of the next message */
    uint32_t done;              /* members that are answered */
    struct program_record stop; /* why the next unit has not run; kind 0: no reason was given */
};

/* Adds a record about the commands of scripts to the statistics of INFO. */
static void program_count_calls(struct edge *edge, const struct program_record *record)
{
    struct reader words = reader_over(record->text);
    bool is_failure = record->kind == PROGRAM_FAILED_CALL;
    const struct resp_command *command = resp_peer(edge)->find_command(
        is_failure ? read_slice(&words, read_u32(&words)) : record->text);
    struct resp_command_stats *stats = command ? resp_stats_of(edge, command, "") : NULL;

    if (stats) {
        stats->errors += is_failure;
        *(is_failure ? &stats->rejected : &stats->received) += record->number;
    }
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
        } else if (record->kind == PROGRAM_TRACE) {
            resp_trace_report(output->call, record);
        } else if (record->kind == PROGRAM_READ) {
            resp_track_read(output->call, record->text);
        } else if (record->kind >= PROGRAM_NO_SOURCE) {
            output->stop = *record;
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
        return members[output->done].command->flags & CMD_EXEC ? resp->queued : 0;
    EDGE_PUT(output->call->out, "+OK\r\n");
    for (output->done++; !(members[output->done].command->flags & CMD_EXEC); output->done++) {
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
    const struct program_member *member = &call->resp->program->members[output->done];
    const struct resp_command *command = member->command;
    struct resp_stats *stats = &resp_peer(call->conn->edge)->stats;
    int64_t hits;

    edge_put_slice(call->out, record->text);
    if (command->render == resp_is &&
        resp_integer(slice_of(record->text.data + 1, record->text.size - 3), &hits)) {
        stats->hits += (uint64_t)hits;
        stats->misses += member->words - 1 - (uint64_t)hits;
    } else {
        resp_stats_read(call->conn->edge, command, record->text);
    }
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
    if (call->command->flags & CMD_EXEC)
        resp_forget_all(call->resp);
    return RESP_DONE;
}

/* Has the first command planned again, and the units run one by one. None has had an effect. */
static enum resp_verdict program_restart(struct resp_call *call)
{
    call->resp->unbatched += call->resp->program->units;
    resp_program_close(call->resp);
    call->slot->base.text.size = 0;
    call->slot->must_restart = true;
    call->slot->resp.step = UINT32_MAX; /* the next step is the first */
    return RESP_OP;
}

/* Provides what the interpreter has lacked for the first unit, and sends the program again. */
static enum resp_verdict program_stopped(struct program_output *output)
{
    struct resp_call *call = output->call;
    struct resp_program *program = call->resp->program;
    const struct program_record *stop = &output->stop;

    if (stop->kind == PROGRAM_NO_SOURCE && !program->sends_sources &&
        call->command->render != resp_multi) {
        program->sends_sources = true;
    } else if (program->count > 1 || (!program->is_needed && stop->kind != PROGRAM_DECLINED)) {
        return program_restart(call);
    } else if (stop->kind == PROGRAM_NO_CURSOR) {
        program->cursor = stop->number;
    } else if (stop->kind == PROGRAM_UNAUDITED) {
        resp_audit_deletes(call, (uint32_t)stop->number);
    } else if (stop->kind == PROGRAM_EXCEEDED) {
        edge_put_slice(call->out, stop->text);
        output->done++;
        return program_end(output);
    } else if (stop->kind != PROGRAM_NO_SOURCE) {
        program->was_declined = !program->is_local && !program->has_returned && stop->kind == 0;
        program->is_local = true;
    }
    program->is_alone |= program->count == 1;
    program->units = 0;
    return RESP_OP;
}

static enum resp_verdict program_put_replies(struct resp_call *call, struct slice reply)
{
    struct program_output output = {.call = call, .records = reader_over(reply)};
    struct resp_program *program = call->resp->program;
    struct program_record record;

    while (program_take_reply(&output, &record) && output.done < program->count) {
        uint32_t count = program_begin_unit(&output);

        if (program->wait.until != 0)
            return resp_wait_tried(call, &program->wait, reply, &record);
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
    /* An interpreter that lacks one script usually lacks all. */
    for (unsigned i = 0; output.stop.kind == PROGRAM_NO_SOURCE && i < RESP_SCRIPTS_MAX; i++)
        resp_peer(call->conn->edge)->shared.scripts[i].is_sent = false;
    if (output.stop.kind == PROGRAM_DEFERRED)
        return resp_wait_tried(call, &program->wait, reply, &output.stop);
    call->resp->is_declined = output.done > 0 && output.stop.kind == PROGRAM_DECLINED;
    return output.done > 0 ? program_end(&output) : program_stopped(&output);
}

static void program_refuse(struct resp_call *call, const struct result *result)
{
    if (result->status == STATUS_PERMISSION)
        (void)resp_fault(call, PROBLEM_FORBIDDEN, "this token does not allow access to these keys");
    else if (result->status == STATUS_TOO_LARGE)
        (void)resp_fault(call, PROBLEM_TOO_LARGE,
                         "the command, script or transaction uses too many keys (50,000 are always "
                         "possible), changes more than 64 MiB (8 MiB with placement=spread), or "
                         "has too large a reply");
    else
        (void)resp_refused(call, result);
}

/* Handles a program that has no reply. */
static enum resp_verdict program_failed(struct resp_call *call, const struct result *result)
{
    struct resp_program *program = call->resp->program;
    struct program_output output = {.call = call};
    enum status status = result->status;
    struct result failure = *result;

    if (!program->is_write || status == STATUS_OBJECT_LOCK ||
        (result->outcome == OUTCOME_NONE && (status == STATUS_TYPE || status == STATUS_PERMISSION)))
        failure.outcome = OUTCOME_NOT_STORED;
    failure.is_final &= failure.outcome == OUTCOME_UNKNOWN;
    if (failure.outcome == OUTCOME_NOT_STORED && status != STATUS_DEADLINE &&
        status != STATUS_UNREACHABLE) {
        /* Only a sequencer can commit so much, and its reason to decline may have passed. */
        if (program->was_declined && status == STATUS_TOO_LARGE) {
            program->was_declined = program->is_local = false;
            program->has_returned = true;
            program->units = 0;
            return RESP_OP;
        }
        if (program->count > 1 ||
            (!program->is_needed && !(program->is_local && status == STATUS_TOO_LARGE)) ||
            resp_atomic_falls_back(call, status, program->is_local))
            return program_restart(call);
        if (!program->is_local && status != STATUS_QUOTA && status != STATUS_PERMISSION &&
            status != STATUS_TYPE)
            return program_stopped(&output);
    } else if (failure.outcome == OUTCOME_NOT_STORED && program->wait.until != 0 &&
               program->wait.failures++ < TAKE_FAILURES_MAX) {
        program->units = 0;
        return RESP_OP;
    }
    program_refuse(call, &failure);
    if (program->count == 1 && failure.outcome == result->outcome)
        return RESP_FAULT;
    for (; output.done < program->count; output.done++) {
        (void)program_begin_unit(&output);
        resp_put_fault(call->out, call->fault, &failure);
    }
    return program_end(&output);
}

static void program_note_published(struct buffer *counts, const struct result *result)
{
    char *text = (char *)counts->data + counts->size;

    counts->size += PUBLISH_REPLY_SIZE;
    if (result->status == STATUS_OK)
        (void)snprintf(text, PUBLISH_REPLY_SIZE, ":%lld\r\n", (long long)result->publish.receivers);
    else if (result->status == STATUS_UNREACHABLE || result->status == STATUS_DEADLINE)
        (void)snprintf(text, PUBLISH_REPLY_SIZE, "-NOQUORUM %s %u/%u " PUBLISH_NO_MAJORITY,
                       result->outcome == OUTCOME_UNKNOWN ? "unknown" : "not-stored", result->acks,
                       result->required);
    else
        (void)snprintf(text, PUBLISH_REPLY_SIZE, "-OVERLOADED the message was not published\r\n");
}

RESP_RENDER(resp_program_done)
{
    struct resp_program *program = call->resp->program;
    struct program_record record;
    size_t count = 0;

    if (program->reply.size > 0 && !result)
        return program_put_replies(call, buffer_slice(&program->reply));
    if (program->reply.size > 0) {
        program_note_published(&program->counts, result);
        return RESP_OP;
    }
    if (!result) /* resp_atomic_is_better */
        return program_restart(call);
    if (program->wait.is_waiting) {
        program->units = 0;
        return resp_wait_done(call, &program->wait, result);
    }
    if (call->resp->track)
        resp_track_end(call->resp, result->status == STATUS_OK && result->value_count > 0
                                       ? result->values[0].body
                                       : SLICE_NONE);
    if (result->status != STATUS_OK || result->value_count == 0)
        return program_failed(call, result);
    for (struct reader in = reader_over(result->values[0].body); program_take(&in, &record);)
        count += record.kind == PROGRAM_PUBLISH || record.kind == PROGRAM_MESSAGE ||
                 record.kind == PROGRAM_CURSOR;
    if (count == 0)
        return program_put_replies(call, result->values[0].body);
    if (buffer_reserve(&program->counts, count * PUBLISH_REPLY_SIZE) &&
        buffer_append(&program->reply, result->values[0].body.data, result->values[0].body.size))
        return RESP_OP;
    edge_conn_close(call->conn); /* the commands have run, so they must not run again */
    return resp_no_reply(call);
}
