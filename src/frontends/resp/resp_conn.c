/* resp_conn.c: a Redis connection. It takes commands from the input and decides when each may
 * begin; resp_step.c runs them.
 *
 * Pipelined commands must take effect in the order in which they were sent, across keys too. So a
 * command begins only when all earlier ones are answered. Pipelines are fast where consecutive
 * commands can run as one op (resp_program.c). */
#include "resp.h"
#include "blob.h"
#include "redis.h"
#include <stdlib.h>

#define STRANGER_ARGS 10u   /* of a client that has yet to show a token: HELLO 3 AUTH ... */
#define STRANGER_SIZE 1024u /* bytes of each */
#define RING_KEEP 64u       /* slots kept when all are free, unless one has grown large */
#define ID_PEER_MASK 0xFFFFF00000000u /* bits of id8 in a client id, which stays below 2^53 */
#define HOLD_POLL_US INSTANT_MS(1)

/* --- input */

/* Returns whether a command (NULL: an unknown one) may begin. Only a PUBLISH need not wait, and
 * only for another PUBLISH: messages are delivered in the order in which they were handed to the
 * core. */
static bool resp_may_begin(const struct edge_conn *conn, const struct resp_command *command)
{
    const struct edge_ring *ring = &conn->ring;

    return edge_ring_count(ring) == 0 ||
           (command &&
            command->flags & resp_slot_at(ring, ring->head)->resp.command->flags & CMD_PUBLISHES);
}

/* Returns whether the command that has been parsed must wait while the peer learns the time. */
static bool resp_awaits_clock(const struct resp *resp)
{
    const struct resp_command *command = resp->last;

    return resp->base.edge->wall_status == STATUS_INCOMPLETE && command &&
           (command->scope != SCOPE_NONE || command->flags & CMD_EXEC ||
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
    resp_tell(conn, PROBLEM_TOO_LARGE, "", RESP_TOO_LARGE);
    return STEP_AGAIN;
}

static enum edge_step resp_step_command(struct edge_conn *conn)
{
    static const struct resp_command unknown;
    struct resp *resp = resp_of(conn);
    struct edge *edge = conn->edge;
    struct slice bytes = edge_conn_unread(conn);
    struct resp_bounds bounds = {edge->config.args_max, resp_command_max(edge),
                                 resp_command_max(edge)};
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
    resp->is_held = resp_wait_holds(resp, resp_peer(edge)->args, resp->parser.count);
    if (resp->is_held)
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
    resp->atomic = (struct resp_atomic){0};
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
            resp_program_close(resp);
            if (conn->ring.capacity > RING_KEEP || resp->is_heavy)
                resp_free_slots(&conn->ring);
            resp->is_heavy = false;
        }
        resp_message_flush(conn);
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
                 resp->multi != MULTI_MADE && !resp->program)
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

/* A command in flight gets its reply, because it may have taken an element or committed a script.
 * resp_reaches refuses its further ops. */
static void resp_revoke(struct edge_conn *conn, bool is_final)
{
    bool is_idle = conn->phase != PHASE_CLOSED && edge_ring_count(&conn->ring) == 0;
    struct resp_call call;

    if (is_idle && !is_final && !conn->is_subscriber)
        return;
    edge_conn_close(conn);
    resp_of(conn)->is_admin = false;
    if (is_idle) {
        resp_tell(conn, PROBLEM_UNAUTHENTICATED, "", "a valid token is required");
    } else if (resp_only_waits(resp_of(conn))) {
        call = resp_call_of(conn, conn->ring.head);
        resp_interrupt(&call, "-NOAUTH a valid token is required\r\n");
    }
}

static bool resp_wants_read(const struct edge_conn *conn)
{
    return edge_conn_has_capacity(conn) && !resp_of(conn)->is_ended &&
           conn->input.size - conn->start < resp_command_max(conn->edge);
}

static instant resp_deadline(const struct edge_conn *conn)
{
    uint64_t paced = (conn->input.size - conn->start) * (1000000 / EDGE_BODY_RATE_MIN);
    uint64_t least = conn->edge->config.header_timeout_us;

    if (edge_ring_count(&conn->ring) > 0)
        return INSTANT_NEVER; /* the input waits for an earlier command, and may be complete */
    if (resp_of(conn)->is_held)
        return conn->now + HOLD_POLL_US;
    return instant_add(conn->since, paced > least ? paced : least);
}

static void resp_expire(struct edge_conn *conn)
{
    if (resp_of(conn)->is_held)
        return; /* the driver calls resp_next now */
    if (edge_conn_unread(conn).size)
        (void)resp_reject(conn, "timed out while reading the command");
    else
        edge_conn_close(conn);
}

static size_t resp_held(const struct edge_conn *conn)
{
    return resp_queue_held(resp_of(conn)) + resp_program_held(resp_of(conn)) +
           resp_track_held(resp_of(conn)) + resp_of(conn)->pushes.size;
}

static bool resp_only_reads(const struct edge_conn *conn, uint32_t number)
{
    return resp_slot_at(&conn->ring, number)->resp.command->scope == SCOPE_READ &&
           !resp_program_writes(resp_of(conn));
}

static void resp_close(struct edge_conn *conn)
{
    struct resp *resp = resp_of(conn);

    resp_forget_all(resp);
    buffer_close(&resp->deletes);
    resp_program_close(resp);
    resp_track_close(resp);
    resp_monitor_set(resp, false);
    list_remove(&resp->in_redis);
    blob_drop(&resp->functions);
    blob_drop(&resp->op_room.value);
    buffer_close(&resp->pushes);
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
    buffer_init(&resp->deletes, VALUE_SIZE_MAX);
    buffer_init(&resp->pushes, LISTENER_OUTPUT_MAX);
    list_init(&resp->in_redis);
    list_push_back(&peer->redis, &resp->in_redis);
    resp_use(resp, slice_text(config->resp_ns));
    /* Ids differ between peers, so an id that is sent to the wrong peer names no client there. */
    resp->number = (config->id8 & ID_PEER_MASK) + ++peer->resp_clients;
    peer->stats.connections++;
    return true;
}

static void resp_release(struct edge_slot *slot)
{
    free(((struct resp_slot *)slot)->asked_for);
    free(((struct resp_slot *)slot)->channels);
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
    resp_shared_close(edge);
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
                                            .revoke = resp_revoke,
                                            .release = resp_release,
                                            .may_discard = resp_lets_go,
                                            .push = resp_message,
                                            .held = resp_held,
                                            .only_reads = resp_only_reads,
                                            .put_metrics = resp_counts_put};
