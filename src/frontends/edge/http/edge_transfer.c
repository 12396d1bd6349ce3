/* edge_transfer.c: drives transfers. The slot of a transfer is READING while it waits for the body,
 * READY while it has an op or waits for the client to read, and OPEN while the op is in flight. */
#include "edge_transfer.h"

#include <stdlib.h>

#include "edge_http.h"

/* A response continues when less than this is unsent. After it has written as much, a driver must
 * ask for further ops. */
#define UNSENT_MAX (64u << 10)
/* The rest of an unwanted body is read if it is this small. The client may not read the response
 * before it has sent all of it, and closing would then reset the connection. */
#define DISCARD_MAX (64u << 20)
#define PROGRESS_MIN (EDGE_BODY_RATE_MIN * EDGE_BODY_GRACE_S) /* bytes that extend the deadline */
#define RECHECKS_MAX 3u                                       /* attempts to read the access key */

enum edge_verdict edge_call_transfer(struct edge_call *call, struct edge_transfer *transfer)
{
    call->slot->route_data = call->slot->transfer = transfer;
    call->slot->flow = &transfer->flow;
    transfer->metrics = call->edge->config.metrics[0];
    metric_add(transfer->metrics, METRIC_FILE_REQUESTS, 1);
    return VERDICT_OP;
}

void edge_transfer_release(struct http_slot *slot)
{
    if (slot->transfer) {
        metric_add(slot->transfer->metrics, METRIC_FILE_REQUESTS, UINT64_MAX);
        slot->transfer->close(slot->transfer);
    }
    if (slot->close)
        slot->close(slot->route_data);
    free(slot->route_data);
    slot->close = NULL;
    slot->route_data = slot->transfer = NULL;
    slot->flow = NULL;
}

struct edge_transfer *edge_transfer_reading(const struct edge_conn *conn)
{
    if (conn->phase != PHASE_BODY || http_conn(conn)->is_discarding)
        return NULL;
    return http_slot_at(&conn->ring, conn->number)->transfer;
}

/* Puts the slot into the state that the transfer asks for. */
static void transfer_schedule(struct edge_conn *conn, struct http_slot *slot)
{
    struct edge_transfer *transfer = slot->transfer;

    if (transfer->wants_body && transfer->is_body_complete)
        transfer->end(transfer);
    slot->base.state = transfer->wants_body ? SLOT_READING : SLOT_READY;
    conn->ring.ready += !transfer->wants_body;
    if (!transfer->wants_body)
        return;
    conn->since = conn->now;
    transfer->progress = 0;
    http_conn(conn)->wants_continue = transfer->expects_continue;
    transfer->expects_continue = false;
    edge_conn_continue(conn);
}

void edge_transfer_begin(struct edge_conn *conn, const struct edge_head *head)
{
    struct http_slot *slot = http_slot_at(&conn->ring, conn->number);

    slot->asked = conn->now;
    slot->flow->op.trace = slot->trace;
    slot->transfer->is_body_complete = conn->phase != PHASE_BODY;
    slot->transfer->expects_continue =
        head->seen[EDGE_FIELD_EXPECT] && !head->is_http10 && edge_conn_unread(conn).size == 0;
    /* HTTP needs no 100 for an empty body, but without one botocore misreads the next response. */
    if (slot->transfer->expects_continue && slot->transfer->is_body_complete &&
        conn->ring.head == conn->number)
        edge_conn_put_continue(conn);
    transfer_schedule(conn, slot);
}

/* --- the request body */

static size_t transfer_offer(struct edge_conn *conn, struct edge_transfer *transfer,
                             struct slice bytes)
{
    size_t taken = bytes.size > 0 ? transfer->take(transfer, bytes) : 0;

    ensure(taken == bytes.size || !transfer->wants_body);
    transfer->progress += taken;
    if (transfer->progress >= PROGRESS_MIN) {
        transfer->progress = 0;
        conn->since = conn->now;
    }
    return taken;
}

/* These two return whether the whole body has been taken. */
static bool transfer_read_plain(struct edge_conn *conn, struct edge_transfer *transfer)
{
    struct slice bytes = edge_conn_unread(conn);
    uint64_t *left = &http_conn(conn)->body_left;
    size_t taken;

    bytes.size = bytes.size < *left ? bytes.size : (size_t)*left;
    taken = transfer_offer(conn, transfer, bytes);
    conn->start += taken;
    *left -= taken;
    return *left == 0;
}

static bool transfer_read_chunked(struct edge_conn *conn, struct edge_transfer *transfer)
{
    struct edge_body *body = http_conn(conn)->chunked;
    struct edge_fault fault;
    size_t used = 0;

    if (body->bytes.size == 0 &&
        edge_body_feed(body, edge_conn_unread(conn), &used) == STATUS_BAD) {
        edge_fault_set(&fault, body->problem, body->detail, NULL);
        edge_conn_refuse(conn, conn->number, &fault, true);
        return false;
    }
    conn->start += used;
    buffer_consume(&body->bytes,
                   transfer_offer(conn, transfer, slice_of(body->bytes.data, body->bytes.size)));
    return body->is_complete && body->bytes.size == 0;
}

enum edge_step edge_transfer_read(struct edge_conn *conn)
{
    struct http_slot *slot = http_slot_at(&conn->ring, conn->number);
    struct edge_transfer *transfer = slot->transfer;
    bool was_buffered = http_conn(conn)->chunked && http_conn(conn)->chunked->bytes.size > 0;
    bool is_complete;

    if (!transfer->wants_body)
        return STEP_WAIT;
    transfer->flow.elapsed = conn->now - slot->asked;
    slot->upload_us = conn->received > slot->asked ? conn->received - slot->asked : 0;
    is_complete = http_conn(conn)->chunked ? transfer_read_chunked(conn, transfer)
                                           : transfer_read_plain(conn, transfer);
    if (conn->phase != PHASE_BODY)
        return STEP_AGAIN;
    if (is_complete) {
        transfer->is_body_complete = true;
        conn->phase = slot->is_last ? PHASE_CLOSED : PHASE_HEAD;
        conn->since = conn->now;
    } else if (transfer->wants_body) {
        return was_buffered ? STEP_AGAIN : STEP_WAIT;
    }
    transfer_schedule(conn, slot);
    return STEP_AGAIN;
}

/* Handles the rest of a body when its request has been answered. */
static void transfer_drop_body(struct edge_conn *conn, struct http_slot *slot)
{
    struct http_conn *http = http_conn(conn);

    if (http->chunked || http->body_left > DISCARD_MAX || slot->transfer->expects_continue ||
        slot->is_last) {
        slot->is_last = true;
        edge_conn_close(conn);
        return;
    }
    http->is_discarding = true;
    http->body_size = http->body_left;
}

/* --- the access key */

bool edge_transfer_rechecks(const struct edge_conn *conn, struct edge_transfer *transfer,
                            struct op *op)
{
    transfer->is_rechecking = transfer->access.id.size > 0 && !transfer->is_rechecked &&
                              (transfer->failed_rechecks > 0 ||
                               !edge_lease_is_valid(conn->edge, &transfer->access.lease));
    transfer->is_rechecked = false;
    if (!transfer->is_rechecking)
        return false;
    transfer->access.lease = edge_lease_begin(conn->edge);
    *op = (struct op){.kind = OP_GET,
                      .consistency = CONSISTENCY_QUORUM,
                      .sloppy = SLOPPY_NO,
                      .ns = slice_text(S3_KEYS_NAMESPACE),
                      .key = transfer->access.id,
                      .kv.is_fresh = true};
    return true;
}

static void transfer_rechecked(struct edge_conn *conn, struct http_slot *slot,
                               const struct result *result)
{
    struct edge_transfer *transfer = slot->transfer;
    bool is_known = result->status == STATUS_OK || result->status == STATUS_MISSING;

    transfer->is_rechecked = is_known && result->value_count > 0 &&
                             !result->values[0].is_tombstone &&
                             result->values[0].etag == transfer->access.etag;
    transfer->failed_rechecks = is_known ? 0 : transfer->failed_rechecks + 1;
    if (is_known ? !transfer->is_rechecked : transfer->failed_rechecks == RECHECKS_MAX)
        edge_conn_abort(conn);
    else
        transfer_schedule(conn, slot);
}

/* --- the response */

bool edge_transfer_is_sending(const struct edge_conn *conn, uint32_t number)
{
    const struct edge_transfer *transfer = http_slot_at(&conn->ring, number)->transfer;

    return transfer && transfer->is_sending;
}

size_t edge_transfer_reserved(const struct edge_conn *conn)
{
    size_t reserved = 0;

    if (edge_ring_count(&conn->ring) > 0 && edge_transfer_is_sending(conn, conn->ring.head))
        reserved = http_slot_at(&conn->ring, conn->ring.head)->transfer->reserved;
    return reserved > conn->output.size ? reserved - conn->output.size : 0;
}

bool edge_transfer_may_run(const struct edge_conn *conn, uint32_t number)
{
    return !edge_transfer_is_sending(conn, number) ||
           (number == conn->ring.head && conn->output.size - conn->sent < UNSENT_MAX);
}

void edge_transfer_reply(struct edge_conn *conn, uint32_t number, const struct result *result)
{
    struct http_slot *slot = http_slot_at(&conn->ring, number);
    struct edge_transfer *transfer = slot->transfer;
    struct edge_answer answer;
    bool continues;

    conn->ring.open--;
    if (transfer->is_rechecking) {
        transfer_rechecked(conn, slot, result);
        return;
    }
    transfer->has_output = false;
    continues = flow_resume(&transfer->flow, result, conn->now - slot->asked);
    if (continues)
        transfer_schedule(conn, slot);
    if (continues && !transfer->has_output)
        return;
    if (!continues && !transfer->is_body_complete && conn->phase == PHASE_BODY)
        transfer_drop_body(conn, slot);
    transfer->is_sending = true;
    if (result->values && result->value_count > 0 && result->values->body.size > transfer->reserved)
        transfer->reserved = result->values->body.size;
    conn->since = conn->now;
    buffer_consume(&conn->output, conn->sent);
    conn->sent = 0;
    edge_conn_answer(conn, number, &answer, 0);
    slot->route->reply(&answer, result);
    if (!continues)
        edge_transfer_release(slot);
    edge_conn_finish(conn, &answer, continues);
}
