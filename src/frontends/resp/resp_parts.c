/* resp_parts.c: commands about many keys, outside of transactions. Each part is an op of its own
 * and has a slot; in front of them stands the aggregate reply, which stays shut until each has
 * answered: then the whole answer leaves, or one error instead of it.
 *
 *   MGET a b c     slots  [aggregate 3 left] [a] [b] [c]      aggregate: *3, parts: their values
 *   DEL a b        slots  [aggregate 2 left] [a] [b]          aggregate: :2, parts: nothing
 *
 * Of many thousand parts a few hundred have slots at a time. What they have said moves into the
 * aggregate when all of them are answered, and the next ones take their place. In a strong
 * namespace this happens only for WATCH, and under the lock of resp_atomic.c. */
#include "resp.h"

#define PARTS_NEAR 256u /* that have slots */

/* What parts have written is not wanted any more. */
static void parts_forget(struct edge_conn *conn, uint32_t number)
{
    for (uint32_t i = number + 1; i != conn->ring.tail && resp_slot_at(&conn->ring, i)->part; i++)
        if (resp_slot_at(&conn->ring, i)->base.reply.capacity > 0)
            buffer_clear(&resp_slot_at(&conn->ring, i)->base.reply, 0);
}

/* Replaces the reply of a command by the error in call->fault. */
static void parts_fail(struct resp_call *call, struct resp_slot *aggregate,
                       const struct result *result)
{
    struct edge_out out;

    aggregate->resp.is_failed = true;
    buffer_clear(&aggregate->base.text, EDGE_KEEP_MAX);
    edge_out_begin(&out, &aggregate->base.text, EDGE_DETAIL_MAX);
    resp_put_fault(&out, call->fault, result);
    (void)edge_out_end(&out, 0);
}

/* Moves the replies of the parts into the aggregate, and frees their slots. False: the connection
 * was aborted. */
static bool parts_gather(struct edge_conn *conn, uint32_t number)
{
    struct resp_slot *aggregate = resp_slot_at(&conn->ring, number);

    aggregate->base.text.max = EDGE_REPLY_MAX;
    for (uint32_t i = number + 1; i != conn->ring.tail; i++) {
        struct buffer *held = &resp_slot_at(&conn->ring, i)->base.reply;

        if (!buffer_append(&aggregate->base.text, held->data, held->size)) {
            edge_conn_abort(conn);
            return false;
        }
        buffer_clear(held, 0);
    }
    conn->ring.tail = number + 1;
    resp_of(conn)->near = 0;
    return true;
}

/* Writes the error of a command. If some parts of a write succeeded, the error says so, and does
 * not claim that nothing was stored. */
static void parts_put_error(const struct resp_call *call, struct edge_out *out)
{
    const struct slice not_stored = slice_text("-NOQUORUM not-stored");
    struct slice error = buffer_slice(&call->slot->base.text);
    size_t from = 0;

    if (!call->resp->atomic.has_written || error.size < 2) {
        edge_put_slice(out, error);
        return;
    }
    if (slice_has_prefix(error, not_stored)) {
        EDGE_PUT(out, "-NOQUORUM unknown");
        from = not_stored.size;
    }
    edge_put(out, error.data + from, error.size - from - 2);
    EDGE_PUT(out, RESP_PARTLY_DONE "\r\n");
}

/* Counts the hits and misses of the parts, and drops their replies if the client wants none. */
static void parts_conclude(struct resp_call *call)
{
    const struct edge_resp_work *work = &call->slot->resp;
    const struct edge_ring *ring = &call->conn->ring;
    struct edge *edge = call->conn->edge;

    if (!work->is_failed && call->command->render == resp_is) {
        resp_peer(edge)->stats.hits += (uint64_t)work->number;
        resp_peer(edge)->stats.misses += work->parts - (uint64_t)work->number;
    } else if (!work->is_failed && call->command->build == resp_get) {
        for (uint32_t i = call->number; i != ring->tail; i++) {
            const struct edge_slot *slot = edge_ring_at(ring, i);
            const struct buffer *text = i == call->number ? &slot->text : &slot->reply;

            resp_stats_read(edge, call->command, buffer_slice(text));
        }
    }
    if (call->slot->is_silent || call->resp->reply == REPLY_OFF)
        parts_forget(call->conn, call->number);
}

/* All parts have answered. */
static void parts_end(struct edge_conn *conn, uint32_t number)
{
    struct resp_call call = resp_call_of(conn, number);
    const struct edge_resp_work *work = &call.slot->resp;
    struct edge_reply answer;

    if (!work->is_failed && call.resp->atomic.lock) { /* it is released first */
        call.resp->atomic.is_locking = true;
        if (parts_gather(conn, number))
            resp_again(&call);
        return;
    }
    if (work->is_failed)
        parts_forget(conn, number);
    edge_reply_begin(conn, number, &answer, REPLY_ROOM + call.slot->base.text.size);
    if (work->is_failed) {
        parts_put_error(&call, &answer.out);
    } else if (call.command->join == JOIN_SUM) {
        resp_put_number(&answer.out, work->number);
    } else if (call.command->join == JOIN_LIST) {
        resp_put_count(&answer.out, work->parts);
        edge_put(&answer.out, call.slot->base.text.data, call.slot->base.text.size);
    } else {
        EDGE_PUT(&answer.out, "+OK\r\n");
    }
    resp_slow_note(&call);
    if (conn->audit)
        edge_audit_end(conn, work->is_failed ? AUDIT_FAILED : AUDIT_OK);
    parts_conclude(&call);
    resp_reply_end(&call, &answer);
}

void resp_parts_begin(struct resp_call *call)
{
    struct edge_resp_work *work = &call->slot->resp;

    buffer_clear(&call->slot->base.text, EDGE_KEEP_MAX);
    work->left = call->resp->parts = work->parts;
    work->number = 0;
    work->size = 0;
    call->resp->part = call->resp->near = 0;
}

/* One part has answered; what it wrote waits behind the aggregate. */
void resp_end_part(struct resp_call *call, struct edge_reply *answer, bool is_good,
                   const struct result *result)
{
    struct edge_conn *conn = call->conn;
    uint32_t number = call->number - call->slot->part;
    struct resp_slot *aggregate = resp_slot_at(&conn->ring, number);
    bool is_first = false;

    /* A later part that may have been applied overrides the `not-stored` of an earlier one. */
    if (call->command->scope == SCOPE_WRITE)
        call->resp->atomic.has_written |=
            is_good || (aggregate->resp.is_failed && result &&
                        (result->outcome != OUTCOME_NOT_STORED || call->slot->resp.step > 0));
    aggregate->resp.number += call->slot->resp.number;
    aggregate->resp.size += edge_out_size(&answer->out) - answer->start;
    if (is_good && aggregate->resp.size > EDGE_REPLY_MAX)
        is_good = resp_too_large(call) == RESP_DONE;
    if (!is_good && !aggregate->resp.is_failed) {
        is_first = true;
        parts_fail(call, aggregate, result);
    }
    if (aggregate->resp.is_failed)
        answer->out.at = answer->out.buffer->data + answer->start;
    edge_reply_end(conn, answer, false);
    if (edge_ring_count(&conn->ring) == 0)
        return; /* it was cut */
    if (is_first)
        parts_forget(conn, number);
    else if (aggregate->resp.is_failed)
        buffer_clear(&call->slot->base.reply, 0);
    if (--aggregate->resp.left == 0)
        parts_end(conn, number);
}

/* Tells whether the next part of a list has to wait, because those before it are large, or nobody
 * knows how large they are. */
static bool parts_are_full(const struct edge_conn *conn, const struct edge_resp_work *aggregate)
{
    return aggregate->command->join == JOIN_LIST && conn->ring.open >= BATCH_READS_MAX &&
           (aggregate->left == aggregate->parts || aggregate->size > EDGE_OUTPUT_HIGH);
}

/* The answer is an error already: what would only be read for it is not asked for. */
static void parts_leave_rest(struct edge_conn *conn, uint32_t number,
                             struct edge_resp_work *aggregate)
{
    aggregate->left -= aggregate->parts - resp_of(conn)->part;
    aggregate->parts = resp_of(conn)->part;
    resp_of(conn)->parts = 0;
    if (aggregate->left == 0)
        parts_end(conn, number);
}

/* Makes room for further parts when all that have slots are answered. */
static enum edge_step parts_fold(struct edge_conn *conn, uint32_t number)
{
    struct resp_slot *aggregate = resp_slot_at(&conn->ring, number);

    if (aggregate->resp.left > aggregate->resp.parts - resp_of(conn)->part)
        return STEP_WAIT;
    (void)parts_gather(conn, number);
    return STEP_AGAIN;
}

enum edge_step resp_step_part(struct edge_conn *conn)
{
    struct resp *resp = resp_of(conn);
    uint32_t aggregate = conn->ring.tail - 1 - resp->near, number;
    struct edge_resp_work *work = &resp_slot_at(&conn->ring, aggregate)->resp;
    struct resp_slot *slot;
    struct resp_call call;
    enum edge_step step;

    if (parts_are_full(conn, work))
        return STEP_WAIT;
    if (work->is_failed && work->command->join == JOIN_LIST) {
        parts_leave_rest(conn, aggregate, work);
        return STEP_AGAIN;
    }
    if (resp->near == PARTS_NEAR)
        return parts_fold(conn, aggregate);
    slot = (struct resp_slot *)edge_ring_push(&conn->ring, &conn->number);
    number = conn->number;
    if (!slot) {
        edge_conn_abort(conn);
        return STEP_AGAIN;
    }
    slot->part = ++resp->near;
    slot->asked = conn->now;
    slot->resp.command = resp_slot_at(&conn->ring, aggregate)->resp.command;
    resp_args_part(conn, aggregate, number);
    if (++resp->part == resp->parts)
        resp->parts = 0;
    call = resp_call_of(conn, number);
    resp_args(&call);
    step = resp_build(&call);
    if (step == STEP_WAIT) {
        work = &resp_slot_at(&conn->ring, aggregate)->resp;
        work->at = slot->resp.at;
        resp->parts = work->parts;
        resp->part--;
        resp->near--;
        conn->ring.tail--;
    }
    return step;
}
