/* edge_serve.c: HTTP on a connection, from bytes to requests and from results to answers.
 *
 *      HEAD ---head complete---> BODY ---body complete---> HEAD (next request)
 *        |                        |
 *        | framing lost, Connection: close, end of input
 *        v                        v
 *      CLOSED: nothing more is read; what was asked is answered, then the driver closes
 *
 * Answers of this room (problems, /livez) take a slot like all others and therefore leave in order.
 */
#include <stdlib.h>
#include "api/edge_api.h"

/* --- order */

/* Returns whether a request in flight only reads a key of a namespace that is not strong. */
static bool serve_is_weak_read(const struct edge_conn *conn, const struct http_slot *slot)
{
    return slot->kind == OP_GET && !http_conn(conn)->site && !slot->flow && slot->ns.size > 0 &&
           !edge_is_strong(conn->edge, slot->ns);
}

/* Returns whether the next pipelined request has to wait for earlier ones. Only safe requests may
 * run in parallel (RFC 9112 section 9.3.2), and linearizable reads must not be reordered either. A
 * long poll runs alone, because the next request replaces the credential of the connection. */
static bool serve_is_held(const struct edge_conn *conn)
{
    struct slice next = edge_conn_unread(conn);
    bool is_safe;

    if (conn->phase != PHASE_HEAD || next.size == 0 || conn->ring.open + conn->ring.ready == 0)
        return false;
    is_safe =
        slice_has_prefix(next, slice_text("GET ")) || slice_has_prefix(next, slice_text("HEAD "));
    for (uint32_t i = conn->ring.head; is_safe && i != conn->ring.tail; i++) {
        const struct http_slot *slot = http_slot_at(&conn->ring, i);

        is_safe =
            slot->base.state == SLOT_DONE || (serve_is_weak_read(conn, slot) && !slot->is_patient);
    }
    return !is_safe;
}

/* --- flows */

static void serve_make_ready(struct edge_conn *conn, struct http_slot *slot)
{
    slot->base.state = SLOT_READY;
    conn->ring.open--;
    conn->ring.ready++;
}

/* Passes a result to the request's flow. Returns false if the result is the request's last. */
static bool serve_flow_resume(struct edge_conn *conn, struct http_slot *slot,
                              const struct result *result)
{
    if (!slot->flow || slot->confirmed_kind)
        return false;
    slot->flow->context = slot; /* slots move when the ring grows */
    if (!flow_resume(slot->flow, result, conn->now - slot->asked))
        return false;
    serve_make_ready(conn, slot);
    return true;
}

/* Takes the next op of the oldest flow that has one. Returns false if there is none. */
static bool serve_flow_next(struct edge_conn *conn, struct op *op, uint32_t *number)
{
    struct edge_ring *ring = &conn->ring;
    struct http_slot *slot;

    if (ring->ready == 0)
        return false;
    for (*number = ring->head; (slot = http_slot_at(ring, *number))->base.state != SLOT_READY;)
        ++*number;
    if (!edge_transfer_may_run(conn, *number))
        return false;
    if (slot->confirmed_kind)
        *op = (struct op){.kind = OP_TOKENS, .tokens.step = TOKENS_CONFIRM};
    else if (!slot->transfer || !edge_transfer_rechecks(conn, slot->transfer, op))
        *op = slot->flow->op;
    slot->base.state = SLOT_OPEN;
    ring->ready--;
    ring->open++;
    return true;
}

/* --- revocations. A request that has revoked a credential ends with a confirmation by all peers.
 * Its route then renders a plain success. */

static bool serve_revokes(const struct op *op)
{
    if (op->kind == OP_TOKENS)
        return op->tokens.step == TOKENS_REVOKE || op->tokens.step == TOKENS_RELEASE;
    return op->kind == OP_FORGET
               ? op->forget.expels
               : op->kind == OP_DELETE && slice_equal(op->ns, slice_text(S3_KEYS_NAMESPACE));
}

/* Returns the result to render, which may be `success`, or NULL if the confirmation comes first. */
static const struct result *serve_confirm(struct edge_conn *conn, struct http_slot *slot,
                                          const struct result *result, struct result *success)
{
    if (slot->confirmed_kind) {
        *success = (struct result){.kind = slot->confirmed_kind};
        slot->unconfirmed =
            result->status == STATUS_OK ? result->tokens.unconfirmed : slice_text("other-peers");
        return success;
    }
    if (result->status != STATUS_OK || (result->kind == OP_TOKENS && result->tokens.items))
        return result;
    slot->confirmed_kind = result->kind;
    serve_make_ready(conn, slot);
    return NULL;
}

/* --- answers */

static void serve_local(struct edge_conn *conn, uint32_t number)
{
    struct edge_answer answer;

    edge_audit_request(conn, http_slot_at(&conn->ring, number));
    edge_conn_answer(conn, number, &answer, 0);
    answer.slot->route->reply(&answer, NULL);
    edge_conn_finish(conn, &answer, false);
}

static size_t serve_room(const struct result *result)
{
    size_t room = result->context.size + result->session.size;

    if (result->kind == OP_GET && result->value_count)
        room += result->values[0].body.size + result->values[0].meta.size;
    return room;
}

static void serve_reply(struct edge_conn *conn, uint32_t number, const struct result *result)
{
    struct http_slot *slot = http_slot_at(&conn->ring, number);
    struct edge_answer answer;
    struct result success;
    bool is_traced;

    if (slot->transfer) {
        edge_transfer_reply(conn, number, result);
        return;
    }
    if (!conn->is_stream && serve_is_held(conn))
        conn->since = conn->now; /* the wait was not the client's fault */
    if (slot->is_begun && conn->output.size - conn->sent > EDGE_WATCH_HIGH) {
        edge_conn_abort(conn);
        return;
    }
    if (serve_flow_resume(conn, slot, result)) {
        edge_conn_flush(conn); /* what a stream has said; the next op comes now */
        return;
    }
    if (slot->revokes && !(result = serve_confirm(conn, slot, result, &success)))
        return;
    if (slot->is_begun)
        edge_conn_flush(conn); /* or its end does */
    conn->ring.open -= !result->is_more;
    conn->is_stream = result->is_more;
    if (conn->is_stream || (conn->phase == PHASE_HEAD && conn->start == conn->input.size))
        conn->since = conn->now; /* idle time counts from the answer */
    edge_conn_answer(conn, number, &answer, serve_room(result));
    is_traced = edge_trace_is_due(&answer);
    if (is_traced)
        edge_trace_make(conn->edge, answer.slot);
    if (!slot->route->refuse || !slot->route->refuse(&answer, result))
        slot->route->reply(&answer, result);
    if (is_traced)
        edge_trace_keep(&answer, result);
    edge_conn_finish(conn, &answer, result->is_more);
}

/* --- heads */

static void serve_drop_chunked(struct edge_conn *conn)
{
    if (http_conn(conn)->chunked)
        edge_body_close(http_conn(conn)->chunked);
    free(http_conn(conn)->chunked);
    http_conn(conn)->chunked = NULL;
}

/* One empty line before the request line is skipped (RFC 9112 section 2.2). False: wait. */
static bool serve_skip_line(struct edge_conn *conn)
{
    struct slice bytes = edge_conn_unread(conn);

    if (http_conn(conn)->is_line_skipped || http_conn(conn)->scan.at || !bytes.size ||
        bytes.data[0] != '\r')
        return bytes.size > 0;
    if (bytes.size < 2)
        return false;
    if (bytes.data[1] != '\n')
        return true; /* the scan refuses it */
    http_conn(conn)->is_line_skipped = true;
    conn->start += 2;
    return bytes.size > 2;
}

static bool serve_finish_op(struct edge_conn *conn, struct http_slot *slot, struct slice body)
{
    struct edge_call call = {.edge = conn->edge,
                             .conn = conn,
                             .slot = slot,
                             .route = slot->route,
                             .site = http_conn(conn)->site,
                             .op = &http_conn(conn)->op,
                             .fault = &conn->edge->fault,
                             .is_loopback = conn->is_loopback,
                             .is_trusted = conn->is_trusted};

    return slot->route->finish(&call, body) != VERDICT_FAULT;
}

/* The request's body is complete (or it has none): the op is ready, or refused after all. */
static enum edge_step serve_complete(struct edge_conn *conn, struct slice body)
{
    struct http_slot *slot = http_slot_at(&conn->ring, conn->number);

    conn->phase = slot->is_last ? PHASE_CLOSED : PHASE_HEAD;
    conn->since = conn->now;
    if (!edge_is_in_time(conn->edge, slot) ||
        (slot->route->finish && !serve_finish_op(conn, slot, body))) {
        edge_conn_refuse(conn, conn->number, &conn->edge->fault, false);
        return STEP_AGAIN;
    }
    edge_limit_timeout(slot, &http_conn(conn)->op);
    if (slot->is_dry_run && slot->kind != OP_SPACE_PUT) { /* the core checks those */
        serve_local(conn, conn->number);
        return STEP_AGAIN;
    }
    if (slot->is_stream &&
        http_conn(conn)->is_ended) { /* a stream would never notice that the client left */
        conn->ring.tail--;
        edge_conn_close(conn);
        return STEP_WAIT;
    }
    if (slot->is_batch)
        return edge_batch_begin(conn, body);
    if (http_peer(conn->edge)->traces.left && --http_peer(conn->edge)->traces.left == 0)
        edge_trace_draw(conn->edge, slot);
    http_conn(conn)->op.trace = slot->trace;
    slot->is_patient = slot->is_stream || op_may_wait(&http_conn(conn)->op);
    if (slot->flow)
        slot->flow->op.trace = slot->trace;
    else /* the route of a flow sets the kind, because a write may begin with a read */
        slot->kind = http_conn(conn)->op.kind;
    edge_audit_request(conn, slot);
    slot->base.state = SLOT_OPEN;
    slot->asked = conn->now;
    conn->is_stream = slot->is_stream;
    conn->ring.open++;
    return STEP_OUT;
}

/* Announces that the body may come, unless it is here or earlier answers are missing. */
static void serve_continue(struct edge_conn *conn, const struct edge_head *head)
{
    if (!head->seen[EDGE_FIELD_EXPECT] || head->is_http10)
        return;
    if (edge_conn_unread(conn).size >= (head->is_chunked ? 1 : head->length))
        return;
    http_conn(conn)->wants_continue = true;
    edge_conn_flush(conn);
    edge_conn_continue(conn);
}

static bool serve_begin_body(struct edge_conn *conn, const struct edge_head *head,
                             bool is_discarding)
{
    uint64_t max = conn->edge->config.value_max;

    conn->phase = PHASE_BODY;
    http_conn(conn)->is_discarding = is_discarding;
    http_conn(conn)->body_left = http_conn(conn)->body_size = head->length;
    if (!head->is_chunked)
        return true;
    if (!is_discarding && http_slot_at(&conn->ring, conn->number)->route->body_max)
        max = http_slot_at(&conn->ring, conn->number)->route->body_max;
    if (edge_transfer_reading(conn))
        max = SIZE_MAX;
    http_conn(conn)->chunked = calloc(1, sizeof *http_conn(conn)->chunked);
    if (http_conn(conn)->chunked)
        edge_body_begin(http_conn(conn)->chunked, &http_peer(conn->edge)->parser, max,
                        !is_discarding);
    return http_conn(conn)->chunked != NULL;
}

static enum edge_step serve_begin_transfer(struct edge_conn *conn, const struct edge_head *head)
{
    conn->phase = http_slot_at(&conn->ring, conn->number)->is_last ? PHASE_CLOSED : PHASE_HEAD;
    edge_audit_request(conn, http_slot_at(&conn->ring, conn->number));
    if ((head->is_chunked || head->length) && !serve_begin_body(conn, head, false))
        edge_conn_abort(conn);
    else
        edge_transfer_begin(conn, head);
    return STEP_AGAIN;
}

/* Goes on behind a head that was answered at once, by a problem or by this room itself. */
static void serve_answered(struct edge_conn *conn, const struct edge_head *head, bool is_last)
{
    if (conn->phase == PHASE_CLOSED)
        return;
    if (is_last)
        edge_conn_close(conn); /* whether the body follows is the client's guess */
    else if ((head->is_chunked || head->length) && !serve_begin_body(conn, head, true))
        edge_conn_abort(conn);
}

static bool serve_is_local(const struct edge_conn *conn)
{
    return conn->is_loopback || (conn->remote.family != 0 && memcmp(conn->remote.ip, conn->local.ip,
                                                                    sizeof(conn->local.ip)) == 0);
}

static enum edge_step serve_request(struct edge_conn *conn, size_t head_size)
{
    struct edge_head *head = &http_peer(conn->edge)->head;
    bool has_body = head->is_chunked || head->length, is_last;
    struct edge_fault *fault = &conn->edge->fault;
    struct edge_call call = {.edge = conn->edge,
                             .conn = conn,
                             .head = head,
                             .head_bytes = slice_of(edge_conn_unread(conn).data, head_size),
                             .site = http_conn(conn)->site,
                             .op = &http_conn(conn)->op,
                             .fault = fault,
                             .limit_reason = conn->limit_reason,
                             .is_loopback = conn->is_loopback,
                             .is_local = serve_is_local(conn),
                             .is_trusted = conn->is_trusted};
    enum edge_verdict verdict;

    call.slot = (struct http_slot *)edge_ring_push(&conn->ring, &conn->number);
    http_conn(conn)->op = (struct op){.kind = OP_GET};
    if (!call.slot || !buffer_reserve(&call.slot->base.text, 3 * head_size + 256)) {
        edge_conn_abort(conn);
        return STEP_AGAIN;
    }
    conn->credential = (struct edge_credential){0};
    verdict = edge_call_begin(&call);
    is_last = head->is_closing || conn->limit_reason ||
              (verdict != VERDICT_OP && has_body && head->seen[EDGE_FIELD_EXPECT]);
    call.slot->is_last = is_last;
    http_conn(conn)->token = call.token ? token_id(call.token) : 0;
    conn->deleted_keys = 0;
    conn->writer = call.token ? token_writer(call.token) : 0;
    serve_drop_chunked(conn);
    conn->start += head_size;
    http_conn(conn)->scan = (struct edge_scan){0};
    http_conn(conn)->is_line_skipped = false;
    conn->since = conn->now;
    if (verdict == VERDICT_OP && call.slot->transfer)
        return serve_begin_transfer(conn, head);
    if (verdict == VERDICT_OP && !has_body)
        return serve_complete(conn, SLICE_NONE);
    if (verdict == VERDICT_OP && serve_begin_body(conn, head, false)) {
        serve_continue(conn, head);
        return STEP_AGAIN;
    }
    if (verdict == VERDICT_OP)
        edge_conn_abort(conn);
    else if (verdict == VERDICT_LOCAL)
        serve_local(conn, conn->number);
    else
        edge_conn_refuse(conn, conn->number, fault, fault->problem == PROBLEM_TOO_LARGE);
    serve_answered(conn, head, is_last);
    if (verdict != VERDICT_FAULT || !call.token || conn->edge->wall_status != STATUS_INCOMPLETE)
        return STEP_AGAIN;
    /* This makes the node ask for the time. The op has no slot, so its result is ignored. */
    http_conn(conn)->op = (struct op){.kind = OP_PAUSE};
    conn->number = conn->ring.head - 1;
    return STEP_OUT;
}

static enum edge_step serve_step_head(struct edge_conn *conn)
{
    struct edge_head *head = &http_peer(conn->edge)->head;
    struct slice bytes;
    enum status status;

    if (!serve_skip_line(conn))
        return STEP_WAIT;
    bytes = edge_conn_unread(conn);
    if (http_conn(conn)->scan.at == 0 && edge_head_again(head, &http_conn(conn)->scan, bytes))
        return serve_request(conn, http_conn(conn)->scan.at);
    status = edge_scan_feed(&http_conn(conn)->scan, bytes.data, bytes.size);
    if (status == STATUS_INCOMPLETE)
        return STEP_WAIT;
    if (status != STATUS_OK)
        return edge_conn_reject(conn, http_conn(conn)->scan.problem, http_conn(conn)->scan.detail);
    bytes.size = http_conn(conn)->scan.at;
    if (edge_head_parse(head, &http_conn(conn)->scan, bytes, &http_peer(conn->edge)->parser) !=
        STATUS_OK)
        return edge_conn_reject(conn, head->problem, head->detail);
    return serve_request(conn, bytes.size);
}

/* --- bodies */

static enum edge_step serve_step_chunked(struct edge_conn *conn)
{
    struct edge_fault fault;
    size_t used;
    enum status status = edge_body_feed(http_conn(conn)->chunked, edge_conn_unread(conn), &used);

    conn->start += used;
    if (status == STATUS_INCOMPLETE)
        return STEP_WAIT;
    if (status == STATUS_OK && http_conn(conn)->is_discarding)
        conn->phase = PHASE_HEAD;
    else if (status == STATUS_OK)
        return serve_complete(conn, buffer_slice(&http_conn(conn)->chunked->bytes));
    else if (http_conn(conn)->is_discarding)
        edge_conn_close(conn);
    else {
        edge_fault_set(&fault, http_conn(conn)->chunked->problem, http_conn(conn)->chunked->detail,
                       NULL);
        edge_conn_refuse(conn, conn->number, &fault, true);
    }
    return STEP_AGAIN;
}

static enum edge_step serve_step_body(struct edge_conn *conn)
{
    struct slice bytes = edge_conn_unread(conn);

    if (edge_transfer_reading(conn))
        return edge_transfer_read(conn);
    if (http_conn(conn)->chunked)
        return serve_step_chunked(conn);
    if (http_conn(conn)->is_discarding) {
        size_t skipped = bytes.size < http_conn(conn)->body_left
                             ? bytes.size
                             : (size_t)http_conn(conn)->body_left;

        conn->start += skipped;
        http_conn(conn)->body_left -= skipped;
        if (http_conn(conn)->body_left)
            return STEP_WAIT;
        conn->phase = PHASE_HEAD;
        conn->since = conn->now;
        return STEP_AGAIN;
    }
    if (bytes.size < http_conn(conn)->body_left)
        return STEP_WAIT;
    bytes.size = (size_t)http_conn(conn)->body_left;
    conn->start += bytes.size;
    return serve_complete(conn, bytes);
}

/* Handles the end of input. */
static void serve_end(struct edge_conn *conn)
{
    const struct edge_transfer *transfer = edge_transfer_reading(conn);

    if (serve_is_held(conn) || (transfer && !(transfer->wants_body && http_conn(conn)->is_ended))) {
        http_conn(conn)->is_ended = true; /* requests that have arrived are still answered */
        return;
    }
    if (conn->phase == PHASE_BATCH) {
        edge_batch_close(http_conn(conn)->batch);
        return;
    }
    if (conn->phase == PHASE_BODY && !http_conn(conn)->is_discarding)
        conn->ring.tail--; /* it will never be complete, so it is never answered */
    edge_conn_close(conn);
}

static bool serve_next(struct edge_conn *conn, struct op *op, uint32_t *slot)
{
    while (!serve_flow_next(conn, op, slot)) {
        enum edge_step step;

        if (conn->phase == PHASE_CLOSED || !edge_conn_has_capacity(conn))
            return false;
        step = conn->phase == PHASE_HEAD   ? serve_step_head(conn)
               : conn->phase == PHASE_BODY ? serve_step_body(conn)
                                           : edge_batch_step(conn);
        if (step == STEP_WAIT && http_conn(conn)->is_ended && conn->phase <= PHASE_BODY)
            serve_end(conn);
        if (step == STEP_WAIT)
            return false;
        if (step == STEP_OUT) {
            *op = http_conn(conn)->op;
            *slot = conn->number;
            break;
        }
    }
    if (serve_revokes(op))
        http_slot_at(&conn->ring, *slot)->revokes = true;
    return true;
}

static bool serve_wants_read(const struct edge_conn *conn)
{
    size_t ahead = conn->edge->config.value_max;

    /* A route that takes more than a value has said so before its body was begun. */
    if (conn->phase == PHASE_BODY && !http_conn(conn)->is_discarding &&
        http_conn(conn)->body_left > ahead)
        ahead = http_conn(conn)->body_left;
    if (edge_transfer_reading(conn))
        ahead = 0;
    return conn->phase != PHASE_BATCH && !http_conn(conn)->is_ended &&
           (conn->is_stream || edge_conn_has_capacity(conn)) &&
           conn->input.size - conn->start < EDGE_HEAD_MAX + ahead + EDGE_INPUT_SLACK;
}

/* --- deadlines */

static uint64_t serve_received(const struct edge_conn *conn)
{
    if (http_conn(conn)->chunked)
        return http_conn(conn)->chunked->size;
    return http_conn(conn)->is_discarding ? http_conn(conn)->body_size - http_conn(conn)->body_left
                                          : conn->input.size - conn->start;
}

/* A head has a deadline; a body must keep up a rate after its grace. */
static instant serve_deadline(const struct edge_conn *conn)
{
    const struct edge_transfer *transfer = edge_transfer_reading(conn);
    uint64_t paced;

    if (conn->phase != PHASE_BODY)
        return instant_add(conn->since, conn->edge->config.header_timeout_us);
    if (transfer && !transfer->wants_body)
        return INSTANT_NEVER;
    paced = transfer ? 0 : serve_received(conn) * (1000000 / EDGE_BODY_RATE_MIN);
    return instant_add(conn->since,
                       paced > INSTANT_S(EDGE_BODY_GRACE_S) ? paced : INSTANT_S(EDGE_BODY_GRACE_S));
}

/* The stream was quiet for so long that somebody in between might think it dead. */
static void serve_beat(struct edge_conn *conn)
{
    uint32_t number = conn->ring.tail - 1; /* nothing comes behind it */
    struct edge_answer answer;

    conn->since = conn->now;
    if (!http_slot_at(&conn->ring, number)->is_begun || http_slot_at(&conn->ring, number)->is_mute)
        return;
    edge_conn_answer(conn, number, &answer, 0);
    edge_stream_beat(&answer);
    edge_conn_finish(conn, &answer, true);
}

static void serve_expire(struct edge_conn *conn)
{
    struct edge_fault fault;

    if (conn->is_stream) {
        serve_beat(conn);
    } else if (conn->phase == PHASE_HEAD && conn->start < conn->input.size) {
        edge_conn_reject(conn, PROBLEM_REQUEST_TIMEOUT,
                         "the request headers did not arrive in time");
    } else if (conn->phase == PHASE_BODY && !http_conn(conn)->is_discarding) {
        http_slot_at(&conn->ring, conn->number)->asked = 0; /* the wait is not latency */
        edge_fault_set(&fault, PROBLEM_REQUEST_TIMEOUT,
                       "the body arrived at less than 1000 bytes per second", NULL);
        edge_conn_refuse(conn, conn->number, &fault, true);
    } else {
        edge_conn_close(conn);
    }
}

/* --- state */

static void *serve_start(struct edge *edge, const struct edge_listener *listener)
{
    struct http_peer *peer = calloc(1, listener->routes->state_size);
    struct writer writer;

    if (!peer || listener->routes != &edge_api_routes)
        return peer;
    peer->traces.slow_us = INSTANT_NEVER;
    date_http(0, peer->date);
    writer = writer_over(peer->common, sizeof peer->common);
    write_slice(&writer, slice_text("\r\nX-Content-Type-Options: nosniff\r\nGossamer-Served-By: "));
    write_bytes(&writer, edge->config.name.text, edge->config.name.size);
    write_slice(&writer, slice_text("\r\n"));
    peer->common_size = writer.size;
    return peer;
}

static bool serve_open(struct edge_conn *conn)
{
    if (conn->listener->routes != &edge_api_routes)
        http_conn(conn)->site = conn->listener->routes;
    return true;
}

static void serve_close(struct edge_conn *conn)
{
    edge_batch_delete(http_conn(conn)->batch);
    serve_drop_chunked(conn);
}

static void serve_release(struct edge_slot *base)
{
    edge_transfer_release((struct http_slot *)base);
}

static size_t serve_partial(const struct edge_conn *conn)
{
    const struct edge_transfer *transfer = edge_transfer_reading(conn);

    if (conn->phase != PHASE_BODY)
        return 0;
    return (http_conn(conn)->chunked ? http_conn(conn)->chunked->bytes.size : 0) +
           (transfer ? transfer->held : 0);
}

static size_t serve_held(const struct edge_conn *conn)
{
    return serve_partial(conn) + edge_transfer_reserved(conn) +
           (http_conn(conn)->batch ? http_conn(conn)->body_size : 0);
}

const struct edge_protocol http_protocol = {.conn_size = sizeof(struct http_conn),
                                            .slot_size = sizeof(struct http_slot),
                                            .next = serve_next,
                                            .reply = serve_reply,
                                            .end = serve_end,
                                            .wants_read = serve_wants_read,
                                            .deadline = serve_deadline,
                                            .expire = serve_expire,
                                            .start = serve_start,
                                            .open = serve_open,
                                            .close = serve_close,
                                            .release = serve_release,
                                            .is_blocked = serve_is_held,
                                            .partial = serve_partial,
                                            .held = serve_held,
                                            .is_reserved = edge_transfer_is_sending};

bool edge_conn_is_polling(const struct edge_conn *conn, uint32_t slot)
{
    return conn->protocol == &http_protocol && http_slot_at(&conn->ring, slot)->is_stream &&
           http_slot_at(&conn->ring, slot)->flow;
}

bool edge_conn_is_uploading(const struct edge_conn *conn)
{
    return conn->protocol == &http_protocol && edge_transfer_reading(conn);
}
