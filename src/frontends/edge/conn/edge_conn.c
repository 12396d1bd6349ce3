/* edge_conn.c: the life of a client connection: its input, its output and its deadlines.
 *
 * Parsing is lazy. edge_conn_receive only stores bytes, and edge_conn_next parses one request at a
 * time, so back-pressure simply means not parsing. */
#include "edge_conn.h"
#include <stdlib.h>

/* Bytes reserved beyond the payload, so that most replies never grow. */
#define REPLY_OVERHEAD 1500

/* --- opening and closing */

struct edge_conn *edge_conn_new(struct edge *edge, enum edge_listener_id id, bool is_loopback,
                                instant now)
{
    const struct edge_protocol *protocol = edge->listeners[id].protocol;
    struct edge_conn *conn = calloc(1, protocol->conn_size);

    if (!conn)
        return NULL;
    conn->edge = edge;
    conn->listener = &edge->listeners[id];
    conn->protocol = conn->ring.protocol = protocol;
    conn->is_loopback = is_loopback;
    conn->is_fresh = true;
    conn->now = conn->since = conn->stall_since = now;
    buffer_init(&conn->input, EDGE_HEAD_MAX + RESP_LONG_COMMAND_MAX + EDGE_INPUT_SLACK * 2);
    buffer_init(&conn->output, EDGE_OUTPUT_MAX);
    if (protocol->open && !protocol->open(conn)) {
        free(conn);
        return NULL;
    }
    metric_add(edge->config.metrics[0], METRIC_HTTP_CONNECTIONS, 1);
    return conn;
}

void edge_conn_delete(struct edge_conn *conn)
{
    if (conn->audit)
        edge_audit_end(conn, AUDIT_UNKNOWN);
    edge_hold(conn->edge, conn->held, 0);
    conn->edge->subscribers -= conn->is_subscriber;
    metric_add(conn->edge->config.metrics[0], METRIC_HTTP_CONNECTIONS, UINT64_MAX);
    if (conn->protocol->close)
        conn->protocol->close(conn);
    edge_ring_close(&conn->ring);
    buffer_close(&conn->input);
    buffer_close(&conn->output);
    free(conn);
}

void edge_conn_trust(struct edge_conn *conn)
{
    conn->is_trusted = true;
}

void edge_conn_over_limit(struct edge_conn *conn, const char *reason)
{
    conn->limit_reason = reason;
}

void edge_conn_set_addresses(struct edge_conn *conn, const struct address *local,
                             const struct address *remote)
{
    conn->local = *local;
    conn->remote = *remote;
}

void edge_conn_close(struct edge_conn *conn)
{
    conn->phase = PHASE_CLOSED;
    conn->start = conn->input.size;
    if (conn->protocol->may_discard)
        return; /* requests in flight still point into the input */
    conn->start = 0;
    buffer_clear(&conn->input, 0);
}

void edge_conn_abort(struct edge_conn *conn)
{
    edge_conn_close(conn);
    conn->is_stream = false;
    edge_ring_close(&conn->ring);
    conn->start = conn->sent = 0;
    buffer_clear(&conn->input, 0);
    buffer_clear(&conn->output, 0);
    edge_hold(conn->edge, conn->held, 0);
    conn->held = 0;
}

void edge_conn_end(struct edge_conn *conn)
{
    if (conn->is_stream)
        edge_conn_abort(conn);
    else if (conn->phase != PHASE_CLOSED)
        conn->protocol->end(conn);
}

void edge_conn_break(struct edge_conn *conn)
{
    conn->is_broken = true;
    edge_conn_end(conn);
}

/* --- Most connections are idle most of the time, so they share a pool of allocations. */

static void conn_take_spare(struct edge_conn *conn)
{
    struct edge_spare *spare;

    if (conn->ring.capacity > 0 || conn->input.capacity > 0 || conn->output.capacity > 0 ||
        conn->edge->spare_count == 0)
        return;
    spare = &conn->edge->spares[--conn->edge->spare_count];
    if (spare->ring.protocol != conn->protocol)
        edge_ring_close(&spare->ring); /* its slots have another layout */
    conn->input = spare->input;
    conn->output = spare->output;
    conn->ring.slots = spare->ring.slots;
    conn->ring.capacity = spare->ring.capacity;
}

static void conn_give_spare(struct edge_conn *conn)
{
    struct edge *edge = conn->edge;
    struct edge_spare *spare;

    if (conn->phase != PHASE_HEAD || conn->protocol->may_discard ||
        conn->start < conn->input.size || conn->output.size > 0 || edge_ring_count(&conn->ring) > 0)
        return;
    edge_budget_trim(conn);
    conn->start = 0;
    if (edge->spare_count == EDGE_SPARES_MAX) {
        buffer_close(&conn->input);
        buffer_close(&conn->output);
        edge_ring_close(&conn->ring);
        return;
    }
    spare = &edge->spares[edge->spare_count++];
    *spare = (struct edge_spare){conn->input, conn->output, conn->ring};
    buffer_clear(&spare->input, EDGE_KEEP_MAX);
    buffer_init(&conn->input, spare->input.max);
    buffer_init(&conn->output, spare->output.max);
    conn->ring.slots = NULL;
    conn->ring.capacity = 0;
}

/* --- input */

/* Discards consumed input. Moving the rest pays if it is less than half, or if space is short. */
static void conn_compact(struct edge_conn *conn, size_t coming)
{
    struct buffer *input = &conn->input;

    if (conn->protocol->may_discard && edge_ring_count(&conn->ring) > 0 &&
        !conn->protocol->may_discard(conn, coming))
        return;
    if (conn->start == input->size)
        buffer_clear(input, EDGE_KEEP_MAX);
    else if (conn->start > input->size / 2 || coming > input->max - input->size)
        buffer_consume(input, conn->start);
    else
        return;
    conn->start = 0;
}

enum status edge_conn_receive(struct edge_conn *conn, instant now, struct slice bytes)
{
    conn->now = now;
    if (conn->phase == PHASE_CLOSED)
        return STATUS_CLOSED;
    conn->received = now;
    conn_take_spare(conn);
    if (conn->start == conn->input.size && conn->phase == PHASE_HEAD && bytes.size)
        conn->since = now; /* the first byte of a request */
    conn_compact(conn, bytes.size);
    conn->is_fresh = conn->is_fresh && !bytes.size;
    if (buffer_append(&conn->input, bytes.data, bytes.size))
        return STATUS_OK;
    edge_conn_abort(conn); /* the driver ignored back-pressure, or memory ran out */
    return STATUS_CLOSED;
}

struct slice edge_conn_unread(const struct edge_conn *conn)
{
    if (conn->start == conn->input.size)
        return SLICE_NONE; /* the buffer may be unallocated */
    return slice_of(conn->input.data + conn->start, conn->input.size - conn->start);
}

bool edge_conn_has_capacity(const struct edge_conn *conn)
{
    return conn->output.size - conn->sent <= EDGE_OUTPUT_HIGH && !conn->is_stream &&
           !(conn->protocol->is_blocked && conn->protocol->is_blocked(conn)) &&
           (conn->phase == PHASE_BODY ||
            edge_ring_count(&conn->ring) < conn->edge->config.pipeline_max);
}

bool edge_conn_next(struct edge_conn *conn, struct op *op, uint32_t *slot)
{
    edge_auth_enforce(conn);
    if (!conn->protocol->next(conn, op, slot))
        return false;
    op->writer = conn->writer;
    if (op->kind == OP_TOKENS || op->kind == OP_FORGET) /* it may end its own credential */
        conn->credential = (struct edge_credential){0};
    return true;
}

/* --- output */

void edge_conn_reply(struct edge_conn *conn, uint32_t slot, instant now,
                     const struct result *result)
{
    conn->now = now;
    edge_auth_enforce(conn);
    if (conn->protocol->push && conn->protocol->push(conn, result))
        return;
    if (slot - conn->ring.head >= edge_ring_count(&conn->ring))
        return; /* the connection has been aborted */
    ensure(edge_ring_at(&conn->ring, slot)->state == SLOT_OPEN);
    edge_budget_reply(conn, slot, result);
}

void edge_conn_flush(struct edge_conn *conn)
{
    if (!edge_ring_flush(&conn->ring, &conn->output))
        edge_conn_abort(conn);
}

static void conn_start_write_timer(struct edge_conn *conn)
{
    if (conn->output.size == 0) {
        conn->stall_since = conn->now;
        conn->has_progress = false;
    }
}

void edge_reply_begin(struct edge_conn *conn, uint32_t number, struct edge_reply *reply,
                      size_t size)
{
    struct edge_slot *slot = edge_ring_at(&conn->ring, number);
    struct buffer *target = number == conn->ring.head ? &conn->output : &slot->reply;

    conn_start_write_timer(conn);
    reply->slot = slot;
    reply->start = target->size;
    edge_out_begin(&reply->out, target, size + REPLY_OVERHEAD);
}

void edge_reply_end(struct edge_conn *conn, struct edge_reply *reply, bool is_more)
{
    if (!edge_out_end(&reply->out, reply->start)) {
        edge_conn_abort(conn);
        return;
    }
    if (reply->out.buffer->size == 0) /* the protocol wrote nothing */
        buffer_clear(reply->out.buffer, EDGE_KEEP_MAX);
    if (!is_more)
        reply->slot->state = SLOT_DONE;
    edge_conn_flush(conn);
}

/* Returns whether a subscriber has left too much unread: more than the limit, or more than its
 * share when the memory budget is used up. */
static bool conn_is_lagging(const struct edge_conn *conn)
{
    size_t unsent = conn->output.size - conn->sent;

    return unsent > LISTENER_OUTPUT_MAX ||
           (!edge_has_memory(conn->edge) && unsent > EDGE_BUDGET / 4 / conn->edge->subscribers);
}

bool edge_push_begin(struct edge_conn *conn, struct edge_out *out, size_t size)
{
    ensure(conn->is_subscriber);
    if (conn->phase == PHASE_CLOSED)
        return false;
    if (conn_is_lagging(conn)) {
        metric_add(conn->edge->config.metrics[0], METRIC_LISTENERS_CUT, 1);
        edge_conn_abort(conn);
        return false;
    }
    conn_start_write_timer(conn);
    edge_out_begin(out, &conn->output, size);
    return true;
}

void edge_push_end(struct edge_conn *conn, struct edge_out *out)
{
    if (edge_out_end(out, conn->output.size))
        edge_budget_update(conn);
    else
        edge_conn_abort(conn);
}

struct slice edge_conn_output(const struct edge_conn *conn)
{
    return conn->output.size
               ? slice_of(conn->output.data + conn->sent, conn->output.size - conn->sent)
               : SLICE_NONE;
}

void edge_conn_sent(struct edge_conn *conn, size_t size)
{
    ensure(size <= conn->output.size - conn->sent);
    conn->sent += size;
    conn->has_progress = conn->has_progress || size > 0;
    if (conn->sent == conn->output.size)
        buffer_clear(&conn->output, EDGE_KEEP_MAX);
    else if (conn->sent > conn->output.size / 2 && conn->sent > EDGE_OUTPUT_HIGH)
        buffer_consume(&conn->output, conn->sent);
    else
        return;
    conn->sent = 0;
    conn_give_spare(conn);
}

/* --- deadlines */

static instant conn_read_deadline(const struct edge_conn *conn)
{
    const struct edge_config *config = &conn->edge->config;

    if (conn->is_stream)
        return instant_add(conn->since, INSTANT_S(EDGE_BEAT_S));
    if (conn->phase == PHASE_CLOSED || conn->phase == PHASE_BATCH || !edge_conn_has_capacity(conn))
        return INSTANT_NEVER;
    if (conn->phase == PHASE_BODY || conn->start < conn->input.size)
        return conn->protocol->deadline(conn);
    if (conn->listener->is_long_lived) /* a request may be waiting for a time */
        return edge_ring_count(&conn->ring) ? conn->protocol->deadline(conn) : INSTANT_NEVER;
    if (conn->is_fresh)
        return instant_add(conn->since, config->header_timeout_us);
    if (edge_ring_count(&conn->ring) || conn->output.size)
        return INSTANT_NEVER;
    return instant_add(conn->since, config->idle_timeout_us);
}

static instant conn_write_deadline(const struct edge_conn *conn)
{
    return conn->output.size ? instant_add(conn->stall_since, conn->edge->config.write_timeout_us)
                             : INSTANT_NEVER;
}

static instant conn_credential_deadline(const struct edge_conn *conn)
{
    uint64_t expires_ms = conn->credential.expires_ms, wall_ms = conn->edge->wall_ms;

    if (expires_ms == 0)
        return INSTANT_NEVER;
    return instant_add(conn->now, expires_ms > wall_ms ? INSTANT_MS(expires_ms - wall_ms) : 0);
}

instant edge_conn_deadline(const struct edge_conn *conn)
{
    return instant_min(instant_min(conn_read_deadline(conn), conn_write_deadline(conn)),
                       conn_credential_deadline(conn));
}

void edge_conn_expire(struct edge_conn *conn, instant now)
{
    conn->now = now;
    edge_auth_enforce(conn);
    if (instant_is_due(conn_write_deadline(conn), now)) {
        if (!conn->has_progress) {
            edge_conn_abort(conn);
            return;
        }
        conn->has_progress = false;
        conn->stall_since = now;
    }
    if (instant_is_due(conn_read_deadline(conn), now))
        conn->protocol->expire(conn);
}

/* --- queries of the driver */

bool edge_conn_is_finished(const struct edge_conn *conn)
{
    return conn->phase == PHASE_CLOSED && edge_ring_count(&conn->ring) == 0;
}

bool edge_conn_wants_close(const struct edge_conn *conn)
{
    return edge_conn_is_finished(conn) && conn->output.size == 0;
}

bool edge_conn_wants_read(const struct edge_conn *conn)
{
    return conn->phase != PHASE_CLOSED && conn->protocol->wants_read(conn);
}

bool edge_conn_is_stream(const struct edge_conn *conn)
{
    return conn->is_stream;
}

unsigned edge_conn_pending(const struct edge_conn *conn)
{
    return conn->ring.open;
}

void edge_conn_show(const struct edge_conn *conn, struct edge_client *client)
{
    client->listener = conn->listener;
    client->requests = conn->ring.tail;
    client->open = conn->ring.open;
    client->unread = conn->input.size - conn->start;
    if (conn->protocol->partial)
        client->unread += conn->protocol->partial(conn);
    client->unsent = conn->output.size - conn->sent;
}
