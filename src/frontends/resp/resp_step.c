/* resp_step.c: the steps of one command: check it, build its ops and write its reply. A command
 * that is a single op has a slot, as an HTTP request has; one about many keys has several
 * (resp_parts.c). */
#include "blob.h"
#include "hash.h"
#include "resp.h"

#define HOLD_US INSTANT_MS(100) /* after a write, in which a read may wait for a move */
#define EVERY_KEY 0u            /* of an op about more than one */
#define EVERY_ELEMENT 0u

/* --- answers */

/* Tells whether the client has ended its input for so long that it has gone, and will not hear of a
 * long walk over keys: one that waits for an answer looks the same. */
static bool resp_is_alone(const struct edge_conn *conn)
{
    return resp_of(conn)->is_ended &&
           conn->now > instant_add(resp_of(conn)->ended, conn->edge->config.header_timeout_us);
}

void resp_again(struct resp_call *call)
{
    call->slot->base.state = SLOT_READING;
    call->slot->resp.is_due = true;
    call->resp->due++;
}

/* The owner of a key replies to all of a command. */
static enum resp_join resp_join(const struct resp_call *call)
{
    return call->slot->resp.is_edit || call->resp->program ||
                   (call->resp->atomic.is_locking && call->command->join == JOIN_LIST)
               ? JOIN_ONE
               : call->command->join;
}

static struct slice resp_reply_text(const struct edge_reply *answer)
{
    size_t size = edge_out_size(&answer->out) - answer->start;

    return size > 0 ? slice_of(answer->out.buffer->data + answer->start, size) : SLICE_NONE;
}

void resp_reply_end(struct resp_call *call, struct edge_reply *answer)
{
    struct edge *edge = call->conn->edge;
    struct slice text = resp_reply_text(answer);
    bool is_error = text.size > 0 && text.data[0] == '-';
    /* The confirmations of SUBSCRIBE and its relatives are pushes, which are always sent. */
    bool is_push = call->command->render == resp_subscribed && !is_error;

    if (is_error && !call->slot->has_counted_error)
        resp_stats_error(edge, text);
    if (call->command->name) {
        struct resp_command_stats *stats =
            resp_stats_of(edge, call->command, call->resp->subcommand);
        uint64_t took_us = call->slot->is_patient ? 0 : call->conn->now - call->slot->asked;
        unsigned bucket = 0;

        stats->errors += is_error;
        stats->took_us += took_us;
        while (bucket < 31 && took_us > 1ull << bucket)
            bucket++;
        stats->durations[bucket]++;
    }
    if (text.size > 0 && !is_push && (call->slot->is_silent || call->resp->reply == REPLY_OFF))
        answer->out.at -= text.size;
    edge_reply_end(call->conn, answer, false);
}

/* Returns whether the connection is closed in place of an error, so that a cluster client looks for
 * another peer. Further commands are redirected (resp_is_redirected). */
static bool resp_must_fail_over(const struct resp_call *call)
{
    struct resp_peer *peer = resp_peer(call->conn->edge);

    if (call->fault->problem != PROBLEM_QUORUM_TIMEOUT &&
        call->fault->problem != PROBLEM_QUORUM_UNREACHABLE)
        return false;
    peer->was_isolated = resp_is_isolated(call->conn->edge);
    return peer->was_isolated;
}

static void resp_finish(struct resp_call *call, struct edge_reply *answer,
                        enum resp_verdict verdict, const struct result *result)
{
    enum resp_join join = resp_join(call);
    bool is_program = call->resp->program;

    resp_slow_note(call);
    if (call->conn->audit)
        edge_audit_end(call->conn, verdict == RESP_FAULT ? AUDIT_FAILED : AUDIT_OK);
    buffer_clear(&call->resp->deletes, 0);
    resp_program_close(call->resp);
    blob_drop(&call->resp->functions);
    if (verdict == RESP_FAULT && call->resp->multi == MULTI_MADE)
        resp_forget_all(call->resp);
    if (call->command->scope == SCOPE_WRITE || call->command->flags & CMD_EXEC)
        call->resp->hold_until = call->conn->now + HOLD_US;
    if (verdict == RESP_FAULT) {
        answer->out.at = answer->out.buffer->data + answer->start;
        if (resp_must_fail_over(call))
            edge_conn_close(call->conn);
        else
            resp_put_fault(call->out, call->fault, result);
    } else if (join == JOIN_SUM) {
        resp_put_number(call->out, call->slot->resp.number);
    } else if (join == JOIN_OK) {
        EDGE_PUT(call->out, "+OK\r\n");
    }
    /* As in Redis, the commands behind a blocked one do not run if the client has gone. */
    if (call->resp->is_ended && resp_is_blocking(call->command) &&
        (verdict == RESP_FAULT || edge_out_size(&answer->out) - answer->start <= strlen("*-1\r\n")))
        edge_conn_close(call->conn);
    if (verdict != RESP_FAULT && call->command->render == resp_flushed)
        resp_track_flushed(call->conn->edge);
    if (verdict != RESP_FAULT && !is_program)
        resp_stats_read(call->conn->edge, call->command, resp_reply_text(answer));
    resp_reply_end(call, answer);
}

/* Returns whether an eventual write was sent to a second replica. The first may have stored it too,
 * and that copy can outlive a later removal, so the write cannot be reported as finished. */
static bool resp_has_failed_over(const struct result *result)
{
    return result->is_repeat && (result->kind == OP_PUT || result->kind == OP_UPDATE) &&
           (result->status == STATUS_OK || result->status == STATUS_MISSING);
}

/* Writes the reply to a command or part, unless a further step comes first. */
static void resp_render(struct resp_call *call, enum resp_verdict verdict,
                        const struct result *result)
{
    struct edge_conn *conn = call->conn;
    struct edge_reply answer;

    edge_reply_begin(conn, call->number, &answer,
                     REPLY_ROOM +
                         (result && result->value_count ? result->values[0].body.size : 0));
    call->out = &answer.out;
    if (resp_join(call) == JOIN_LIST && !call->slot->part)
        resp_put_count(call->out, 1);
    if (verdict != RESP_FAULT && call->resp->program)
        verdict = resp_program_done(call, result);
    else if (verdict != RESP_FAULT && call->resp->atomic.is_locking)
        verdict = resp_atomic_lock_done(call, result);
    else if (verdict != RESP_FAULT && result && resp_has_failed_over(result))
        verdict = resp_no_reply(call);
    else if (verdict != RESP_FAULT)
        verdict = (call->slot->resp.is_edit ? resp_edited : call->command->render)(call, result);
    if (verdict == RESP_OP && !call->resp->program && resp_is_alone(conn))
        verdict = resp_fault(call, PROBLEM_REQUEST_TIMEOUT, "the client has disconnected");
    call->resp->is_heavy |= call->slot->base.text.size > EDGE_KEEP_MAX;
    if (verdict == RESP_OP) {
        call->slot->resp.step++;
        call->slot->resp.hollow = HOLLOW_UNSEEN;
        resp_again(call);
        answer.out.buffer->size = answer.start; /* nothing of what was written counts */
    } else if (call->slot->part) {
        resp_end_part(call, &answer, verdict == RESP_DONE, result);
    } else {
        resp_finish(call, &answer, verdict, result);
    }
    call->out = NULL;
}

/* A set or a hash was in the way. Not a part of resp_reply, which would clear `shown` each time. */
static __attribute__((noinline)) void resp_hear(struct resp_call *call, const struct result *result)
{
    struct result shown;

    if (resp_hollow_hears(call, &result, &shown))
        resp_again(call);
    else
        resp_render(call, RESP_DONE, result);
}

void resp_interrupt(struct resp_call *call, const char *reply)
{
    struct edge_reply answer;

    call->conn->ring.open--;
    edge_reply_begin(call->conn, call->number, &answer, REPLY_ROOM);
    call->out = &answer.out;
    edge_put_text(call->out, reply);
    resp_finish(call, &answer, RESP_DONE, NULL);
}

void resp_reply(struct edge_conn *conn, uint32_t number, const struct result *result)
{
    struct resp_call call = resp_call_of(conn, number);

    conn->ring.open--;
    conn->since = conn->now; /* idle time, and that of the next command, count from the answer */
    if (call.slot->resp.shared.op != SHARED_NONE) {
        resp_shared_hear(&call, result);
        if (call.slot->resp.shared.last_op != SHARED_GET_FUNCTIONS || call.resp->functions) {
            resp_again(&call);
            return;
        }
        if (call.command->flags & CMD_EXEC) /* none of its commands runs */
            resp_forget_all(call.resp);
        resp_render(
            &call,
            resp_fault(&call, PROBLEM_OVERLOADED, "the functions could not be read: try again"),
            NULL);
        return;
    }
    if (resp_of(conn)->deletes.size == 0 && !resp_of(conn)->program &&
        (call.slot->resp.hollow != HOLLOW_UNSEEN || (result->types & RESP_COLLECTIONS)))
        resp_hear(&call, result);
    else
        resp_render(&call, RESP_DONE, result);
}

/* --- commands */

/* Records what an op touches: a whole key, or one element of it. The parts of one command run
 * concurrently unless they touch the same. */
static void resp_lock(struct edge_resp_work *work, const struct op *op, bool is_write)
{
    struct slice name = op->kind == OP_PUBLISH ? op->publish.channel : op->key;
    const uint8_t *end = name.size ? memchr(name.data, 0, name.size) : NULL;
    size_t size = end ? (size_t)(end - name.data) : name.size;

    work->is_write = is_write;
    work->key = size ? hash_xxh64(0, name.data, size) : EVERY_KEY;
    work->element = end ? hash_xxh64(0, end, name.size - size) : EVERY_ELEMENT;
}

static bool resp_overlaps(const struct edge_resp_work *a, const struct edge_resp_work *b)
{
    if (!a->is_write && !b->is_write)
        return false;
    if (a->key == EVERY_KEY || b->key == EVERY_KEY)
        return true;
    return a->key == b->key &&
           (a->element == b->element || a->element == EVERY_ELEMENT || b->element == EVERY_ELEMENT);
}

/* Returns whether a part has to wait for an earlier part of its command. */
static bool resp_waits(const struct resp_call *call)
{
    for (uint32_t i = call->number - call->slot->part; i != call->number; i++) {
        const struct resp_slot *slot = resp_slot_at(&call->conn->ring, i);

        if ((slot->base.state == SLOT_OPEN || slot->resp.is_due) &&
            resp_overlaps(&slot->resp, &call->slot->resp))
            return true;
    }
    return false;
}

/* Takes a step of a command or part. WAIT: it cannot begin yet. */
enum edge_step resp_build(struct resp_call *call)
{
    struct edge_conn *conn = call->conn;
    enum resp_verdict verdict = RESP_DONE;

    if (call->slot->resp.parts > 0 && !call->resp->atomic.is_locking) {
        resp_parts_begin(call);
        return STEP_AGAIN;
    }
    conn->number = call->number;
    resp_op_reset(call);
    if (call->slot->resp.hollow == HOLLOW_ASKED || call->slot->resp.hollow == HOLLOW_CLEARED)
        verdict = resp_hollow_build(call);
    else if (call->resp->program)
        verdict = resp_program_ask(call);
    else if (call->resp->atomic.is_locking)
        verdict = resp_atomic_lock_ask(call);
    else if (call->slot->resp.is_edit)
        verdict = resp_edit(call);
    else if (call->command->build)
        verdict = call->command->build(call);
    if (verdict == RESP_OP && !(resp_reaches(call) && resp_scope_channels(call)))
        verdict = RESP_FAULT;
    if (verdict != RESP_OP) {
        resp_render(call, verdict, NULL);
        return STEP_AGAIN;
    }
    if (!call->slot->resp.is_begun) {
        resp_lock(&call->slot->resp, call->op, call->command->scope == SCOPE_WRITE);
        if (resp_waits(call))
            return STEP_WAIT;
        call->slot->resp.is_begun = true;
    }
    call->slot->base.state = SLOT_OPEN;
    conn->ring.open++;
    return STEP_OUT;
}

/* Chooses how a valid command runs, and takes its first step. */
static enum edge_step resp_plan(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    uint32_t parts = 1;

    call->slot->must_restart = false;
    if (resp_program_open(call))
        return resp_build(call);
    if (call->slot->is_tracked && command->scope == SCOPE_READ && !(command->flags & CMD_SCRIPT))
        resp_track_arguments(call);
    call->slot->resp.is_edit = resp_is_edit(call);
    if (command->join != JOIN_ONE && !call->slot->resp.is_edit)
        parts = (call->count - command->first) / command->width;
    if (parts > 1 && call->slot->resp.count == 0 && !resp_keep(call)) {
        resp_render(call, RESP_FAULT, NULL);
        return STEP_AGAIN;
    }
    call->slot->resp.parts = parts > 1 ? parts : 0;
    call->resp->atomic.is_locking &= parts > 1;
    return resp_build(call);
}

enum edge_step resp_step_due(struct edge_conn *conn)
{
    uint32_t number = conn->ring.head;
    struct resp_call call;
    enum edge_step step;

    while (!resp_slot_at(&conn->ring, number)->resp.is_due)
        number++;
    resp_of(conn)->due--;
    call = resp_call_of(conn, number);
    call.slot->resp.is_due = false;
    resp_args(&call);
    step = call.slot->must_restart ? resp_plan(&call) : resp_build(&call);
    if (step == STEP_WAIT)
        resp_again(&call);
    return step;
}

/* Clients tell by these words that a server lacks a command. */
static bool resp_unknown(struct resp_call *call)
{
    char name[64], args[160], *end = args;

    *end = 0;
    for (uint32_t i = 1; i < call->count && end - args < 96; i++) {
        *end++ = '\'';
        edge_text_copy(end, sizeof args - 4 - (size_t)(end - args), call->args[i]);
        end += strlen(end);
        memcpy(end, "' ", 3);
        end += 2;
    }
    edge_text_copy(name, sizeof name, call->args[0]);
    return edge_refuse(call->fault, PROBLEM_NOT_FOUND, "unknown command '", name,
                       "', with args beginning with: ", args);
}

#define ARG_FRAMING_MAX 16u /* bytes that RESP adds to an argument */

bool resp_is_long(const struct resp_call *call)
{
    size_t size = 0;

    for (uint32_t i = 0; i < call->count; i++)
        size += ARG_FRAMING_MAX + call->args[i].size;
    return size > VALUE_SIZE_MAX &&
           (call->command->flags & (CMD_LONG | CMD_SCRIPT) || resp_is_edit(call)) &&
           resp_is_together(call);
}

/* One that is too long is refused like any other mistake: those behind it are still understood. */
static bool resp_fits(struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    uint32_t most = config->resp_value_max ? config->resp_value_max : config->value_max;

    if (call->conn->start - call->slot->resp.at <= most)
        return true;
    if (config->resp_value_max && resp_is_long(call))
        most = STRING_SIZE_MAX;
    else if (call->conn->start - call->slot->resp.at > RESP_COMMAND_MAX)
        return edge_refuse(call->fault, PROBLEM_TOO_LARGE, RESP_TOO_LARGE);
    for (uint32_t i = 0; i < call->count; i++)
        if (call->args[i].size > most)
            return edge_refuse(call->fault, PROBLEM_TOO_LARGE,
                               !config->resp_value_max ? "an argument is longer than http.value_max"
                               : most == STRING_SIZE_MAX ? "an argument is longer than 64 MiB"
                                                         : "an argument is longer than 8 MiB");
    return true;
}

/* Checks a command before it is carried out. False: call->fault. */
static bool resp_is_sound(struct resp_call *call)
{
    const struct resp_command *command = call->command;

    if (!command->name)
        return resp_unknown(call);
    if (command->arity > 0 ? call->count != (uint32_t)command->arity
                           : call->count < (uint32_t)-command->arity ||
                                 (command->join != JOIN_ONE && !resp_is_edit(call) &&
                                  (call->count - command->first) % command->width != 0)) {
        bool is_exec = command->flags & CMD_EXEC;

        if (is_exec)
            resp_forget_all(call->resp);
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           is_exec ? "-EXECABORT Transaction discarded because of: " : "",
                           "wrong number of arguments for '", command->name, "' command");
    }
    return resp_may(call) && resp_hears(call) && resp_fits(call) && !resp_is_early(call) &&
           !(resp_peer(call->conn->edge)->was_isolated &&
             resp_is_redirected(call, resp_first_key(call)));
}

/* Returns the number of keys that a command deletes by name. */
static uint32_t resp_deleted_keys(const struct resp_call *call)
{
    if (call->command->flags & CMD_EXEC)
        return call->resp->queued_deletes;
    return call->command->flags & CMD_DELETES ? call->count - 1 : 0;
}

/* A command of a transaction waits for EXEC. */
static void resp_wait_for_exec(struct resp_call *call)
{
    struct edge_reply answer;

    call->resp->queued++;
    call->resp->queued_deletes += resp_deleted_keys(call);
    edge_reply_begin(call->conn, call->number, &answer, REPLY_ROOM);
    EDGE_PUT(&answer.out, "+QUEUED\r\n");
    resp_reply_end(call, &answer);
}

void resp_note_command(struct resp_call *call)
{
    struct resp *resp = call->resp;
    const char *next = call->count > 1 && call->command->name && call->command->width == 0
                           ? resp_subcommands(call->command)
                           : NULL;

    resp->subcommand[0] = 0;
    for (size_t size; next && *next && !resp->subcommand[0]; next += size + (next[size] == ' ')) {
        size = strcspn(next, " ");
        edge_text_copy(resp->subcommand, sizeof resp->subcommand, slice_of(next, size));
        if (!resp_is_word(call->args[1], resp->subcommand))
            resp->subcommand[0] = 0;
    }
    if (resp->multi == MULTI_NONE) {
        resp->queued = resp->queued_deletes = 0;
        resp->has_queued_growth = false;
    }
    call->slot->is_silent = resp->reply == REPLY_SKIP;
    if (call->slot->is_silent)
        resp->reply = REPLY_ON;
    /* The commands behind it would share its fate in a program, and MONITOR would miss them. */
    if (resp->unbatched == 0 &&
        (call->slot->is_silent || resp_peer(call->conn->edge)->monitors > 0))
        resp->unbatched = 1;
}

enum edge_step resp_begin(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    bool is_in_multi = resp_is_in_multi(call);

    if (!resp_is_sound(call) || (is_in_multi && !resp_queue(call))) {
        if (call->resp->multi == MULTI_EMPTY || call->resp->multi == MULTI_QUEUED)
            resp_refuse(call->resp);
        if (command->name)
            resp_stats_of(call->conn->edge, command, call->resp->subcommand)->rejected++;
        resp_render(call, RESP_FAULT, NULL);
        return STEP_AGAIN;
    }
    if (resp_peer(call->conn->edge)->monitors > 0)
        resp_monitor_feed(call, false);
    if (is_in_multi) {
        resp_wait_for_exec(call);
        return STEP_AGAIN;
    }
    resp_audit_deletes(call, resp_deleted_keys(call));
    return resp_plan(call);
}

void resp_tell(struct edge_conn *conn, enum edge_problem problem, const char *kind, const char *why)
{
    static const struct resp_command none;
    struct resp_slot *slot = (struct resp_slot *)edge_ring_push(&conn->ring, &conn->number);
    struct resp_call call;

    if (!slot) {
        edge_conn_abort(conn);
        return;
    }
    slot->resp.command = &none;
    call = resp_call_of(conn, conn->number);
    resp_render(&call, resp_fault(&call, problem, kind, why), NULL);
}
