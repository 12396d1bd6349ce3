/* resp_conn.c: the way of a command through a connection. One that is a single op has a slot, as an
 * HTTP request has; one about many keys has several (resp_parts.c).
 *
 * Pipelined commands must take effect in the order in which they were sent, across keys too. So a
 * command begins only when all earlier ones are answered. Pipelines are fast where consecutive
 * commands can run as one op (resp_program.c, resp_batch.c). */
#include "hash.h"
#include "resp_run.h"
#include <stdlib.h>

#define STRANGER_ARGS 10u   /* of a client that has yet to show a token: HELLO 3 AUTH ... */
#define STRANGER_SIZE 1024u /* bytes of each */
#define RING_KEEP 64u       /* slots kept when all are free, unless one has grown large */
#define ID_PEER_MASK 0xFFFFF00000000u /* bits of id8 in a client id, which stays below 2^53 */
#define HOLD_US INSTANT_MS(100)       /* after a write, in which a read may wait for a move */
#define HOLD_POLL_US INSTANT_MS(1)
#define EVERY_KEY 0u /* of an op about more than one */
#define EVERY_ELEMENT 0u

/* --- answers */

static size_t resp_room(const struct result *result)
{
    return REPLY_ROOM + (result && result->value_count ? result->values[0].body.size : 0);
}

/* Tells whether the client has ended its input for so long that it has gone, and will not hear of a
 * long walk over keys: one that waits for an answer looks the same. */
static bool resp_is_alone(const struct edge_conn *conn)
{
    return resp_of(conn)->is_ended &&
           conn->now > instant_add(resp_of(conn)->ended, conn->edge->config.header_timeout_us);
}

/* Returns whether a command (NULL: an unknown one) is a blocking pop, such as BLMOVE or BZPOPMIN.
 */
static bool resp_is_blocking(const struct resp_command *command)
{
    return command && command->name && command->name[0] == 'b' && strchr("lrz", command->name[1]);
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
    return call->slot->resp.is_edit || call->resp->batch || call->resp->program ||
                   call->resp->atomic.way == WAY_TXN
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
    bool is_batch = call->resp->batch || call->resp->program;

    resp_slow_note(call);
    if (call->conn->audit)
        edge_audit_end(call->conn, verdict == RESP_FAULT ? AUDIT_FAILED : AUDIT_OK);
    resp_batch_close(call->resp);
    resp_program_close(call->resp);
    if (verdict == RESP_FAULT && call->resp->multi == MULTI_MADE)
        resp_forget_all(call->resp);
    if (call->resp->run)
        resp_run_end(call);
    if (call->command->scope == SCOPE_WRITE || call->command->render == resp_exec)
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
    if (verdict != RESP_FAULT && !is_batch)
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

    edge_reply_begin(conn, call->number, &answer, resp_room(result));
    call->out = &answer.out;
    if (call->resp->run && resp_wait_has_left(call)) { /* even if that op has failed */
        resp_finish(call, &answer, RESP_DONE, NULL);
        call->out = NULL;
        return;
    }
    if (resp_join(call) == JOIN_LIST && !call->slot->part)
        resp_put_count(call->out, 1);
    if (verdict != RESP_FAULT && call->resp->program)
        verdict = resp_program_done(call, result);
    else if (verdict != RESP_FAULT && call->resp->batch)
        verdict = resp_batched(call, result);
    else if (verdict != RESP_FAULT && call->resp->atomic.way == WAY_SIZES)
        verdict = resp_atomic_size_done(call, result);
    else if (verdict != RESP_FAULT && call->resp->atomic.way == WAY_TXN)
        verdict = resp_atomic_done(call, result);
    else if (verdict != RESP_FAULT && call->resp->atomic.way == WAY_LOCK)
        verdict = resp_atomic_lock_done(call, result);
    else if (verdict != RESP_FAULT && result && resp_has_failed_over(result))
        verdict = resp_no_reply(call);
    else if (verdict != RESP_FAULT)
        verdict = (call->slot->resp.is_edit ? resp_edited : call->command->render)(call, result);
    if (verdict == RESP_OP && !call->resp->program && resp_is_alone(conn))
        verdict = resp_fault(call, PROBLEM_REQUEST_TIMEOUT, "the client has disconnected");
    if (verdict == RESP_DONE && call->resp->run && !answer.out.is_full)
        verdict = resp_wait_leave(call, resp_reply_text(&answer));
    if (verdict == RESP_FAULT && call->fault->problem == PROBLEM_NOT_READY &&
        call->fault->detail[0] != '-') /* client libraries retry after this prefix */
        (void)resp_fault(call, PROBLEM_NOT_READY,
                         "-LOADING the peer is not ready: try again in a moment");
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

static void resp_interrupt(struct resp_call *call, const char *reply)
{
    struct edge_reply answer;

    call->conn->ring.open--;
    edge_reply_begin(call->conn, call->number, &answer, REPLY_ROOM);
    call->out = &answer.out;
    edge_put_text(call->out, reply);
    resp_finish(call, &answer, RESP_DONE, NULL);
}

static void resp_reply(struct edge_conn *conn, uint32_t number, const struct result *result)
{
    struct resp_call call = resp_call_of(conn, number);

    conn->ring.open--;
    conn->since = conn->now; /* idle time, and that of the next command, count from the answer */
    if (call.slot->resp.shared.op != SHARED_NONE) {
        resp_shared_hear(&call, result);
        resp_again(&call);
        return;
    }
    if (!resp_of(conn)->group && !resp_of(conn)->program &&
        resp_of(conn)->atomic.way != WAY_SIZES &&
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

    if (call->slot->resp.parts > 0 && call->resp->atomic.way != WAY_TXN &&
        call->resp->atomic.way != WAY_LOCK) {
        resp_parts_begin(call);
        return STEP_AGAIN;
    }
    conn->number = call->number;
    resp_op_reset(call);
    if (call->slot->resp.hollow == HOLLOW_ASKED || call->slot->resp.hollow == HOLLOW_CLEARED)
        verdict = resp_hollow_build(call);
    else if (call->resp->program)
        verdict = resp_program_ask(call);
    else if (call->resp->batch)
        verdict = resp_batch_ask(call);
    else if (call->resp->atomic.way == WAY_SIZES)
        verdict = resp_atomic_size_ask(call);
    else if (call->resp->atomic.way == WAY_TXN)
        verdict = resp_atomic_ask(call);
    else if (call->resp->atomic.way == WAY_LOCK)
        verdict = resp_atomic_lock_ask(call);
    else if (call->slot->resp.is_edit)
        verdict = resp_edit(call);
    else if (call->command->build)
        verdict = call->command->build(call);
    if (verdict == RESP_OP && !resp_reaches(call))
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
    call->slot->resp.is_edit = resp_is_edit(call);
    if (command->join != JOIN_ONE && !call->slot->resp.is_edit)
        parts = (call->count - command->first) / command->width;
    if (parts > 1 && call->slot->resp.count == 0 && !resp_keep(call)) {
        resp_render(call, RESP_FAULT, NULL);
        return STEP_AGAIN;
    }
    call->slot->resp.parts = parts > 1 ? parts : 0;
    resp_batch_open(call);
    if (call->slot->resp.parts == 0 || resp_atomic_begin(call))
        return resp_build(call);
    resp_render(call, RESP_FAULT, NULL);
    return STEP_AGAIN;
}

/* A slot whose last result was not the end. */
static enum edge_step resp_step_due(struct edge_conn *conn)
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

/* One that is too long is refused like any other mistake: those behind it are still understood. */
static bool resp_fits(struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    uint32_t most = config->resp_value_max ? config->resp_value_max : config->value_max;

    if (call->conn->start - call->slot->resp.at <= most)
        return true;
    for (uint32_t i = 0; i < call->count; i++)
        if (call->args[i].size > most)
            return edge_refuse(call->fault, PROBLEM_TOO_LARGE,
                               config->resp_value_max
                                   ? "an argument is longer than 8 MiB"
                                   : "an argument is longer than http.value_max");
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
        bool is_exec = command->render == resp_exec;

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

/* Returns whether a command is an EVAL whose first line has the flag no-writes. */
static bool resp_declares_no_writes(const struct slice *args, uint32_t count)
{
    return count > 1 && resp_is_word(args[0], "eval") && resp_script_has_flag(args[1], "no-writes");
}

/* Returns the number of keys that a command deletes by name. */
static uint32_t resp_deleted_keys(const struct resp_call *call)
{
    if (call->command->render == resp_exec)
        return call->resp->queued_deletes;
    return resp_is_delete(call->args[0]) ? call->count - 1 : 0;
}

/* A command of a transaction waits for EXEC. */
static void resp_wait_for_exec(struct resp_call *call)
{
    struct edge_reply answer;

    call->resp->queued++;
    call->resp->queued_deletes += resp_deleted_keys(call);
    call->resp->has_queued_write |=
        call->command->scope == SCOPE_WRITE && !resp_declares_no_writes(call->args, call->count);
    edge_reply_begin(call->conn, call->number, &answer, REPLY_ROOM);
    EDGE_PUT(&answer.out, "+QUEUED\r\n");
    resp_reply_end(call, &answer);
}

/* Returns whether a command (NULL: an unknown one) may begin. Only a PUBLISH need not wait, and
 * only for another PUBLISH: messages are delivered in the order in which they were handed to the
 * core. */
static bool resp_may_begin(const struct edge_conn *conn, const struct resp_command *command)
{
    const struct edge_ring *ring = &conn->ring;

    return edge_ring_count(ring) == 0 ||
           (command && command->render == resp_published &&
            resp_slot_at(ring, ring->head)->resp.command->render == resp_published);
}

/* Returns whether the command that has been parsed must wait for the end of CLIENT PAUSE. */
static bool resp_is_paused(const struct resp *resp, const struct slice *args, uint32_t count)
{
    const struct resp_peer *peer = resp_peer(resp->base.edge);
    const struct resp_command *command = resp->last;

    if (resp->base.now >= peer->paused_until || !command || resp_is_stranger(&resp->base) ||
        (command->arity > 0 ? count != (uint32_t)command->arity
                            : count < (uint32_t)-command->arity))
        return false;
    if (peer->pauses_reads)
        return command->render != resp_client && command->render != resp_auth;
    if (resp->multi != MULTI_NONE)
        return command->render == resp_exec && resp->has_queued_write;
    return (command->scope == SCOPE_WRITE && !resp_declares_no_writes(args, count)) ||
           command->build == resp_pfcount;
}

/* Returns whether the command that has been parsed must wait while the peer learns the time. */
static bool resp_awaits_clock(const struct resp *resp)
{
    const struct resp_command *command = resp->last;

    return resp->base.edge->wall_status == STATUS_INCOMPLETE && command &&
           (command->scope != SCOPE_NONE || command->render == resp_exec ||
            command->render == resp_time);
}

/* Makes the node ask for the time. The op has no slot, so its result is ignored. */
static enum edge_step resp_ask_clock(struct resp *resp)
{
    resp->is_held = true;
    if (resp->base.now < resp->clock_ask_at)
        return STEP_WAIT;
    resp->clock_ask_at = resp->base.now + HOLD_POLL_US;
    resp->base.number = resp->base.ring.head - 1;
    *resp->op = (struct op){.kind = OP_PAUSE};
    return STEP_OUT;
}

/* Records what CLIENT LIST, CLIENT REPLY and CLIENT PAUSE need to know of a new command. */
static void resp_note_command(struct resp_call *call)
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
        resp->has_queued_write = resp->has_queued_growth = false;
    }
    call->slot->is_silent = resp->reply == REPLY_SKIP;
    if (call->slot->is_silent)
        resp->reply = REPLY_ON;
    /* The commands behind it would share its fate in a batch. */
    if (resp->unbatched == 0 &&
        (call->slot->is_silent || call->conn->now < resp_peer(call->conn->edge)->paused_until))
        resp->unbatched = 1;
}

/* Begins a command whose arguments are here. */
static enum edge_step resp_begin(struct resp_call *call)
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
    if (is_in_multi) {
        resp_wait_for_exec(call);
        return STEP_AGAIN;
    }
    resp_audit_deletes(call, resp_deleted_keys(call));
    return resp_plan(call);
}

/* Answers an error to what has not been read as a command. */
static void resp_tell(struct edge_conn *conn, enum edge_problem problem, const char *kind,
                      const char *why)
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

/* What no command is: nothing behind it can be understood. */
static enum edge_step resp_reject(struct edge_conn *conn, const char *why)
{
    metric_add(conn->edge->config.metrics[0], METRIC_DROP_RESP, 1);
    edge_conn_close(conn);
    if (why) /* else a browser that was sent here, perhaps: it gets no answer */
        resp_tell(conn, PROBLEM_BAD_REQUEST, "Protocol error: ", why);
    return STEP_WAIT;
}

/* Rejects what the parser has refused. If an argument lacks its '$', the error shows what came. */
static enum edge_step resp_reject_input(struct edge_conn *conn, struct slice bytes)
{
    const struct resp_parser *parser = &resp_of(conn)->parser;
    char why[32];

    if (bytes.data[0] != '*' || parser->count == 0 || parser->at >= bytes.size ||
        bytes.data[parser->at] <= ' ' || bytes.data[parser->at] > '~' ||
        bytes.data[parser->at] == '$')
        return resp_reject(conn, parser->why);
    (void)snprintf(why, sizeof why, "expected '$', got '%c'", bytes.data[parser->at]);
    return resp_reject(conn, why);
}

/* A command that is too long to be kept is passed over, and refused at its end: a client that is
 * still sending would not hear of it. */
static enum edge_step resp_step_long(struct edge_conn *conn)
{
    struct resp *resp = resp_of(conn);
    struct slice bytes = edge_conn_unread(conn);
    enum status status = bytes.size ? resp_parse_skip(&resp->parser, bytes) : STATUS_INCOMPLETE;

    if (status == STATUS_BAD)
        return resp_reject(conn, resp->parser.why);
    if (resp->parser.at > 0)
        conn->since = conn->now;
    conn->start += resp->parser.at;
    resp->parser.at = 0;
    if (status == STATUS_INCOMPLETE && resp->is_ended)
        edge_conn_close(conn);
    if (status == STATUS_INCOMPLETE)
        return STEP_WAIT;
    resp->parser = (struct resp_parser){0};
    if (resp->multi == MULTI_EMPTY || resp->multi == MULTI_QUEUED)
        resp_refuse(resp);
    resp_tell(conn, PROBLEM_TOO_LARGE, "",
              "a command is limited to 8 MiB, and a value to http.value_max");
    return STEP_AGAIN;
}

static enum edge_step resp_step_command(struct edge_conn *conn)
{
    static const struct resp_command unknown;
    struct resp *resp = resp_of(conn);
    struct edge *edge = conn->edge;
    struct slice bytes = edge_conn_unread(conn);
    struct resp_bounds bounds = {edge->config.args_max, RESP_COMMAND_MAX, RESP_COMMAND_MAX};
    struct resp_call call;
    enum status status;
    enum edge_step step;

    if (resp_is_stranger(conn))
        bounds = (struct resp_bounds){STRANGER_ARGS, STRANGER_SIZE, RESP_COMMAND_MAX};
    status = bytes.size ? resp_parse(&resp->parser, bytes, &bounds, resp_peer(edge)->args)
                        : STATUS_INCOMPLETE;
    if (status == STATUS_INCOMPLETE && resp->is_ended)
        edge_conn_close(conn);
    if (status == STATUS_INCOMPLETE)
        return STEP_WAIT;
    if (status != STATUS_OK)
        return resp->parser.is_long ? STEP_AGAIN : resp_reject_input(conn, bytes);
    if (resp->parser.count == 0) {
        conn->start += resp->parser.at;
        resp->parser = (struct resp_parser){0};
        return STEP_AGAIN;
    }
    if (!resp->last || !resp_is_word(resp_peer(edge)->args[0], resp->last->name))
        resp->last = resp_command_find(resp_peer(edge)->args[0]);
    if (conn->is_broken && resp_is_blocking(resp->last))
        edge_conn_close(conn); /* the element would be lost */
    if (conn->phase == PHASE_CLOSED || !resp_may_begin(conn, resp->last))
        return STEP_WAIT;
    resp->is_paused = resp_is_paused(resp, resp_peer(edge)->args, resp->parser.count);
    resp->is_held = resp_wait_holds(resp, resp_peer(edge)->args, resp->parser.count);
    if (resp->is_paused || resp->is_held)
        return STEP_WAIT;
    if (resp_awaits_clock(resp))
        return resp_ask_clock(resp);
    if (!edge_ring_push(&conn->ring, &conn->number)) {
        edge_conn_abort(conn);
        return STEP_WAIT;
    }
    call = resp_call_of(conn, conn->number);
    call.command = resp->last ? resp->last : &unknown;
    call.slot->resp.command = call.command;
    call.slot->resp.at = conn->start;
    call.slot->asked = conn->now;
    resp->atomic.way = WAY_PARTS;
    resp->atomic.lock = 0;
    resp_args_at(&call, resp->parser.count);
    conn->start += resp->parser.at;
    resp->parser = (struct resp_parser){0};
    conn->since = conn->now;
    resp_note_command(&call);
    if (resp->track)
        resp_track_command(&call);
    step = resp_begin(&call);
    if (resp->track)
        resp_track_turn(resp);
    if (call.command != &unknown)
        resp_count(edge, call.command, resp->subcommand);
    return step;
}

/* --- the connection */

/* The numbering continues, because the op of an interrupted command may still be in flight. */
static void resp_free_slots(struct edge_ring *ring)
{
    uint32_t next = ring->tail;

    edge_ring_close(ring);
    ring->head = ring->tail = next;
}

static bool resp_next(struct edge_conn *conn, struct op *op, uint32_t *slot)
{
    struct resp *resp = resp_of(conn);
    enum edge_step step = STEP_AGAIN;

    resp->op = op;
    while (step == STEP_AGAIN) {
        if (edge_ring_count(&conn->ring) == 0) {
            resp->due = resp->parts = 0; /* the connection was cut, perhaps */
            if (resp->multi == MULTI_MADE)
                resp_forget_all(resp);
            resp_run_close(resp);
            resp_batch_close(resp);
            resp_program_close(resp);
            if (conn->ring.capacity > RING_KEEP || resp->is_heavy)
                resp_free_slots(&conn->ring);
            resp->is_heavy = false;
        }
        if (resp->track)
            resp_track_late(conn);
        /* All other clients wait for a deletion under the namespace lock, and its parts have no
         * replies that take memory. Only resp_parts.c limits how many of them are in flight. */
        if (conn->output.size - conn->sent > EDGE_OUTPUT_HIGH ||
            (conn->ring.open >= conn->edge->config.pipeline_max && !resp->atomic.lock))
            return false;
        if (resp->due)
            step = resp_step_due(conn);
        else if (resp->parts)
            step = resp_step_part(conn);
        else if (conn->phase != PHASE_CLOSED && edge_conn_has_capacity(conn) &&
                 resp->multi != MULTI_MADE && !resp->batch && !resp->program)
            step = resp->parser.is_long ? resp_step_long(conn) : resp_step_command(conn);
        else
            return false;
    }
    if (step != STEP_OUT)
        return false;
    *slot = conn->number;
    return true;
}

static void resp_end(struct edge_conn *conn)
{
    if (!resp_of(conn)->is_ended)
        resp_of(conn)->ended = conn->now;
    resp_of(conn)->is_ended = true; /* what is here already is still answered */
    if (conn->is_subscriber && edge_ring_count(&conn->ring) == 0 && conn->start == conn->input.size)
        edge_conn_close(conn); /* nothing is, and others would talk to it for ever */
    if (conn->is_broken && edge_ring_count(&conn->ring) > 0 &&
        resp_is_blocking(resp_slot_at(&conn->ring, conn->ring.head)->resp.command))
        edge_conn_abort(conn);
}

static bool resp_wants_read(const struct edge_conn *conn)
{
    return edge_conn_has_capacity(conn) && !resp_of(conn)->is_ended &&
           conn->input.size - conn->start < RESP_COMMAND_MAX;
}

static instant resp_deadline(const struct edge_conn *conn)
{
    uint64_t paced = (conn->input.size - conn->start) * (1000000 / EDGE_BODY_RATE_MIN);
    uint64_t least = conn->edge->config.header_timeout_us;

    if (edge_ring_count(&conn->ring) > 0)
        return INSTANT_NEVER; /* the input waits for an earlier command, and may be complete */
    if (resp_of(conn)->is_paused)
        return resp_peer(conn->edge)->paused_until;
    if (resp_of(conn)->is_held)
        return conn->now + HOLD_POLL_US;
    return instant_add(conn->since, paced > least ? paced : least);
}

static void resp_expire(struct edge_conn *conn)
{
    if (resp_of(conn)->is_paused || resp_of(conn)->is_held)
        return; /* the driver calls resp_next now */
    if (edge_conn_unread(conn).size)
        (void)resp_reject(conn, "timed out while reading the command");
    else
        edge_conn_close(conn);
}

static size_t resp_held(const struct edge_conn *conn)
{
    return resp_queue_held(resp_of(conn)) + resp_run_held(resp_of(conn)) +
           resp_track_held(resp_of(conn));
}

static bool resp_only_reads(const struct edge_conn *conn, uint32_t number)
{
    return resp_slot_at(&conn->ring, number)->resp.command->scope == SCOPE_READ &&
           !resp_batch_writes(resp_of(conn)) && !resp_program_writes(resp_of(conn));
}

static void resp_close(struct edge_conn *conn)
{
    struct resp *resp = resp_of(conn);

    resp_forget_all(resp);
    resp_run_close(resp);
    resp_batch_close(resp);
    resp_program_close(resp);
    resp_track_close(resp);
    list_remove(&resp->in_redis);
    free(resp->name);
    free(resp->spelled);
}

static bool resp_open(struct edge_conn *conn)
{
    const struct edge_config *config = &conn->edge->config;
    struct resp_peer *peer = resp_peer(conn->edge);
    struct resp *resp = resp_of(conn);

    if (!peer->args && !(peer->args = calloc(config->args_max, sizeof *peer->args)))
        return false;
    resp->born = conn->now;
    list_init(&resp->in_redis);
    list_push_back(&peer->redis, &resp->in_redis);
    resp->ns_size = (uint8_t)strlen(config->resp_ns);
    memcpy(resp->ns, config->resp_ns, resp->ns_size);
    /* Ids differ between peers, so an id that is sent to the wrong peer names no client there. */
    resp->number = (config->id8 & ID_PEER_MASK) + ++peer->resp_clients;
    peer->stats.connections++;
    return true;
}

static void resp_release(struct edge_slot *slot)
{
    free(((struct resp_slot *)slot)->asked_for);
}

static void *resp_start(struct edge *edge, const struct edge_listener *listener)
{
    struct resp_peer *peer = calloc(1, sizeof *peer);
    unsigned notify = 0;

    (void)listener;
    if (!peer)
        return NULL;
    list_init(&peer->redis);
    list_init(&peer->moves);
    peer->slow_us = RESP_SLOW_US;
    peer->slow_max = RESP_SLOW_MAX;
    peer->find_command = resp_command_find;
    peer->command_at = resp_command_at;
    peer->interrupt = resp_interrupt;
    if (edge->config.resp_notify)
        (void)resp_notify_read(slice_text(edge->config.resp_notify), &notify);
    peer->own_notify = notify;
    peer->notify = edge->config.shared_notify ? edge->config.shared_notify : &peer->own_notify;
    if (*peer->notify == EDGE_NOTIFY_UNSET)
        *peer->notify = notify;
    return peer;
}

static void resp_stop(struct edge *edge)
{
    resp_scripts_close(edge);
    resp_slow_close(edge);
    free(resp_peer(edge)->args);
    for (unsigned i = 0; i < RESP_SAMPLES; i++)
        buffer_close(&resp_peer(edge)->samples[i]);
}

const struct edge_protocol resp_protocol = {.conn_size = sizeof(struct resp),
                                            .slot_size = sizeof(struct resp_slot),
                                            .next = resp_next,
                                            .reply = resp_reply,
                                            .end = resp_end,
                                            .wants_read = resp_wants_read,
                                            .deadline = resp_deadline,
                                            .expire = resp_expire,
                                            .start = resp_start,
                                            .stop = resp_stop,
                                            .open = resp_open,
                                            .close = resp_close,
                                            .release = resp_release,
                                            .may_discard = resp_lets_go,
                                            .push = resp_message,
                                            .held = resp_held,
                                            .only_reads = resp_only_reads,
                                            .put_metrics = resp_counts_put};
