/* edge_conn.c: one client connection, whatever it speaks: bytes that came, the ring of requests in
 * work, answers in order. What the bytes mean is known to its protocol.
 *
 * Reading is lazy: receive only stores, next parses one request at a time, so back-pressure is
 * nothing but not parsing. */
#include <stdlib.h>
#include "edge_http.h"
#include "ensure.h"

struct edge_conn *edge_conn_open(struct edge *edge, const struct edge_protocol *protocol,
                                 instant now)
{
    struct edge_conn *conn = calloc(1, sizeof *conn);

    if (!conn)
        return NULL;
    conn->edge = edge;
    conn->protocol = protocol;
    conn->is_fresh = true;
    conn->now = conn->since = conn->stall_since = now;
    buffer_init(&conn->input, EDGE_HEAD_MAX + RESTORE_BODY_MAX + EDGE_INPUT_SLACK * 2);
    buffer_init(&conn->output, EDGE_OUTPUT_MAX);
    metric_add(edge->config.metrics[0], METRIC_HTTP_CONNECTIONS, 1);
    return conn;
}

void edge_conn_free(struct edge_conn *conn)
{
    edge_hold(conn->edge, conn->held, 0);
    conn->edge->listeners -= conn->is_listener;
    metric_add(conn->edge->config.metrics[0], METRIC_HTTP_CONNECTIONS, UINT64_MAX);
    edge_conn_drop_chunked(conn);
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

void edge_conn_drop_chunked(struct edge_conn *conn)
{
    if (conn->chunked)
        edge_body_close(conn->chunked);
    free(conn->chunked);
    conn->chunked = NULL;
}

void edge_conn_close(struct edge_conn *conn)
{
    conn->phase = PHASE_CLOSED;
    conn->start = conn->input.size;
    if (conn->protocol->lets_go)
        return; /* what is in work is still in there */
    conn->start = 0;
    buffer_clear(&conn->input, 0);
}

/* The client cannot be answered any more: drop everything that waits. */
void edge_conn_cut(struct edge_conn *conn)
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

/* Moving bytes costs; it pays when more than half of them are consumed, or when room is short. */
static void edge_conn_compact(struct edge_conn *conn, size_t coming)
{
    struct buffer *input = &conn->input;

    if (conn->protocol->lets_go && edge_ring_count(&conn->ring) > 0 &&
        !conn->protocol->lets_go(conn, coming))
        return;
    if (conn->start == input->size)
        buffer_clear(input, EDGE_KEEP_MAX);
    else if (conn->start > input->size / 2 || coming > input->max - input->size)
        buffer_consume(input, conn->start);
    else
        return;
    conn->start = 0;
}

static void edge_conn_wake(struct edge_conn *conn)
{
    struct edge_spare *spare;

    if (conn->ring.capacity > 0 || conn->input.capacity > 0 || conn->output.capacity > 0 ||
        conn->edge->spare_count == 0)
        return;
    spare = &conn->edge->spares[--conn->edge->spare_count];
    conn->input = spare->input;
    conn->output = spare->output;
    conn->ring.slots = spare->slots;
    conn->ring.capacity = spare->capacity;
}

/* Everything is answered and nothing more has come: most connections are like that most of the
 * time, and others can use what this one has. */
static void edge_conn_rest(struct edge_conn *conn)
{
    struct edge *edge = conn->edge;
    struct edge_spare spare;

    if (conn->phase != PHASE_HEAD || conn->protocol->lets_go || conn->start < conn->input.size ||
        conn->output.size > 0 || edge_ring_count(&conn->ring) > 0)
        return;
    edge_budget_trim(conn);
    spare = (struct edge_spare){conn->input, conn->output, conn->ring.slots, conn->ring.capacity};
    conn->start = 0;
    if (edge->spare_count == EDGE_SPARES_MAX) {
        buffer_close(&conn->input);
        buffer_close(&conn->output);
        edge_ring_close(&conn->ring);
        return;
    }
    buffer_clear(&spare.input, EDGE_KEEP_MAX);
    edge->spares[edge->spare_count++] = spare;
    buffer_init(&conn->input, spare.input.max);
    buffer_init(&conn->output, spare.output.max);
    conn->ring.slots = NULL;
    conn->ring.capacity = 0;
}

enum status edge_conn_receive(struct edge_conn *conn, instant now, struct slice bytes)
{
    conn->now = now;
    if (conn->phase == PHASE_CLOSED)
        return STATUS_CLOSED;
    edge_conn_wake(conn);
    if (conn->start == conn->input.size && conn->phase == PHASE_HEAD && bytes.size)
        conn->since = now; /* the first byte of a head */
    edge_conn_compact(conn, bytes.size);
    conn->is_fresh = conn->is_fresh && !bytes.size;
    if (buffer_append(&conn->input, bytes.data, bytes.size))
        return STATUS_OK;
    edge_conn_cut(conn); /* the driver went on reading, or no memory is left */
    return STATUS_CLOSED;
}

struct slice edge_conn_unread(const struct edge_conn *conn)
{
    if (conn->start == conn->input.size)
        return SLICE_NONE; /* perhaps nothing was ever allocated */
    return slice_of(conn->input.data + conn->start, conn->input.size - conn->start);
}

/* --- answers */

void edge_conn_flush(struct edge_conn *conn)
{
    if (!edge_ring_flush(&conn->ring, &conn->output))
        edge_conn_cut(conn);
    else if (conn->wants_continue && conn->ring.head == conn->number) {
        conn->wants_continue = false;
        if (conn->phase == PHASE_BODY)
            (void)buffer_append(&conn->output, "HTTP/1.1 100 Continue\r\n\r\n", 25);
    }
}

/* Ends an answer, or a part of one: counts it, marks its slot, moves what can leave. */
void edge_conn_finish(struct edge_conn *conn, struct edge_answer *answer, bool is_more)
{
    if (!edge_out_end(&answer->out, answer->start)) {
        edge_conn_cut(conn);
        return;
    }
    if (answer->out.buffer->size == 0) /* nothing of it is to be told after all */
        buffer_clear(answer->out.buffer, EDGE_KEEP_MAX);
    if (answer->status)
        edge_metrics_count(answer);
    if (!is_more)
        answer->slot->state = SLOT_DONE;
    edge_conn_flush(conn);
}

void edge_conn_answer(struct edge_conn *conn, uint32_t number, struct edge_answer *answer,
                      size_t size)
{
    answer->edge = conn->edge;
    answer->slot = edge_ring_at(&conn->ring, number);
    answer->now = conn->now;
    if (conn->output.size == 0) {
        conn->stall_since = conn->now;
        conn->is_moved = false;
    }
    edge_answer_begin(answer, edge_ring_target(&conn->ring, number, &conn->output), size);
}

/* Returns whether a listener has left too much unread: as much as one may, or more than its share
 * when the memory budget is used up. */
static bool edge_conn_is_deaf(const struct edge_conn *conn)
{
    size_t unsent = conn->output.size - conn->sent;

    return unsent > LISTENER_OUTPUT_MAX ||
           (!edge_has_memory(conn->edge) && unsent > EDGE_BUDGET / 4 / conn->edge->listeners);
}

bool edge_conn_say(struct edge_conn *conn, struct edge_out *out, size_t size)
{
    ensure(conn->is_listener);
    if (conn->phase == PHASE_CLOSED)
        return false;
    if (edge_conn_is_deaf(conn)) {
        metric_add(conn->edge->config.metrics[0], METRIC_LISTENERS_CUT, 1);
        edge_conn_cut(conn);
        return false;
    }
    if (conn->output.size == 0) {
        conn->stall_since = conn->now;
        conn->is_moved = false;
    }
    edge_out_begin(out, &conn->output, size);
    return true;
}

void edge_conn_said(struct edge_conn *conn, struct edge_out *out)
{
    if (edge_out_end(out, conn->output.size))
        edge_budget_update(conn);
    else
        edge_conn_cut(conn);
}

/* A problem for the request in hand; a closing one ends the reading. */
void edge_conn_refuse(struct edge_conn *conn, uint32_t number, const struct edge_fault *fault,
                      bool is_closing)
{
    struct edge_answer answer;

    if (is_closing) {
        edge_ring_at(&conn->ring, number)->is_last = true;
        metric_add(conn->edge->config.metrics[0], METRIC_DROP_HTTP, 1);
        edge_conn_close(conn);
    }
    edge_conn_answer(conn, number, &answer, 0);
    edge_answer_fault(&answer, fault, NULL);
    edge_conn_finish(conn, &answer, false);
}

/* Framing is lost or the head is too large: answer and read no more. */
enum edge_step edge_conn_reject(struct edge_conn *conn, enum edge_problem problem,
                                const char *detail)
{
    struct edge_fault fault;
    uint32_t number;

    edge_fault_set(&fault, problem, detail, NULL);
    if (!edge_ring_push(&conn->ring, &number))
        edge_conn_cut(conn);
    else
        edge_conn_refuse(conn, number, &fault, true);
    return STEP_AGAIN;
}

/* --- the door */

bool edge_is_strong(const struct edge *edge, struct slice ns)
{
    return edge->config.ordered && edge->config.ordered(edge->config.context, ns);
}

/* Back-pressure: nothing new is taken while too much is unsent or unanswered. */
bool edge_conn_has_room(const struct edge_conn *conn)
{
    return conn->output.size - conn->sent <= EDGE_OUTPUT_HIGH && !conn->is_stream &&
           !(conn->protocol->is_held && conn->protocol->is_held(conn)) &&
           (conn->phase == PHASE_BODY ||
            edge_ring_count(&conn->ring) < conn->edge->config.pipeline_max);
}

bool edge_conn_next(struct edge_conn *conn, struct op *op, uint32_t *slot)
{
    return conn->protocol->next(conn, op, slot);
}

void edge_conn_reply(struct edge_conn *conn, uint32_t slot, instant now,
                     const struct result *result)
{
    conn->now = now;
    if (conn->protocol->hear && conn->protocol->hear(conn, result))
        return;
    if (slot - conn->ring.head >= edge_ring_count(&conn->ring))
        return; /* the connection was cut meanwhile */
    ensure(edge_ring_at(&conn->ring, slot)->state == SLOT_OPEN);
    edge_budget_reply(conn, slot, result);
}

void edge_conn_end(struct edge_conn *conn)
{
    if (conn->is_stream)
        edge_conn_cut(conn);
    else if (conn->phase != PHASE_CLOSED)
        conn->protocol->end(conn);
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
    conn->is_moved = conn->is_moved || size > 0;
    if (conn->sent == conn->output.size)
        buffer_clear(&conn->output, EDGE_KEEP_MAX);
    else if (conn->sent > conn->output.size / 2 && conn->sent > EDGE_OUTPUT_HIGH)
        buffer_consume(&conn->output, conn->sent);
    else
        return;
    conn->sent = 0;
    edge_conn_rest(conn);
}

bool edge_conn_may_pause(const struct edge_conn *conn)
{
    return !conn->has_urgent_script;
}

bool edge_conn_wants_close(const struct edge_conn *conn)
{
    return conn->phase == PHASE_CLOSED && edge_ring_count(&conn->ring) == 0 &&
           conn->output.size == 0;
}

bool edge_conn_wants_read(const struct edge_conn *conn)
{
    return conn->phase != PHASE_CLOSED && conn->protocol->wants_read(conn);
}
