/* line.c: a minimal listener, as an example (docs/internals/edge.md#adding-a-listener). Requests
 * and replies are lines. It has no command for a token, so it serves only clients that need none.
 *
 *   SET key value   -->  OK
 *   GET key         -->  VALUE value, or MISSING
 *   any failure     -->  ERROR reason */
#include <stdlib.h>
#include "conn/edge_conn.h"

#define LINE_SIZE_MAX 4096u

struct line_peer {
    struct slice ns;
    uint64_t requests;
};

struct line_conn {
    struct edge_conn base;
    bool is_ended; /* the client sends no more */
};

static void line_answer(struct edge_conn *conn, uint32_t number, const char *word,
                        struct slice text)
{
    struct edge_reply reply;

    edge_reply_begin(conn, number, &reply, text.size);
    edge_put_text(&reply.out, word);
    edge_put_slice(&reply.out, text);
    EDGE_PUT(&reply.out, "\n");
    edge_reply_end(conn, &reply, false);
}

/* Returns the text before the first `separator`, or all of it, and leaves the rest in `text`. */
static struct slice line_take(struct slice *text, char separator)
{
    const uint8_t *end = memchr(text->data, separator, text->size);
    struct slice first = slice_of(text->data, end ? (size_t)(end - text->data) : text->size);
    size_t used = first.size + (end != NULL);

    *text = slice_of(text->data + used, text->size - used);
    return first;
}

/* Makes the op for a line. If it cannot, it sets edge->fault. */
static bool line_parse(struct edge_conn *conn, struct slice line, struct op *op)
{
    struct edge *edge = conn->edge;
    struct line_peer *peer = edge->states[LISTENER_LINE];
    struct slice verb = line_take(&line, ' '), key = line_take(&line, ' ');
    bool is_set = slice_equal(verb, slice_text("SET"));
    bool is_allowed =
        conn->is_trusted || (conn->is_loopback && !edge_auth_is_required(&edge->config));

    peer->requests++;
    if (!is_set && !slice_equal(verb, slice_text("GET"))) {
        edge_fault_set(&edge->fault, PROBLEM_BAD_REQUEST, "unknown command", NULL);
        return false;
    }
    *op = (struct op){.kind = is_set ? OP_PUT : OP_GET, .ns = peer->ns, .key = key};
    if (is_set)
        op->kv.body = line;
    return edge_auth_permits(is_set ? SCOPE_WRITE : SCOPE_READ, is_allowed ? TOKEN_ALL : 0,
                             &edge->fault) &&
           edge_key_check(&edge->fault, key);
}

static bool line_next(struct edge_conn *conn, struct op *op, uint32_t *number)
{
    while (conn->phase != PHASE_CLOSED && edge_conn_has_capacity(conn)) {
        struct slice input = edge_conn_unread(conn), line;
        struct edge_slot *slot;

        if (input.size == 0 || !memchr(input.data, '\n', input.size)) {
            if (((struct line_conn *)conn)->is_ended || input.size >= LINE_SIZE_MAX)
                edge_conn_close(conn);
            return false;
        }
        line = line_take(&input, '\n');
        conn->start += line.size + 1;
        slot = edge_ring_push(&conn->ring, number);
        if (!slot) {
            edge_conn_abort(conn);
            return false;
        }
        if (line_parse(conn, line, op)) {
            slot->state = SLOT_OPEN;
            conn->ring.open++;
            return true;
        }
        line_answer(conn, *number, "ERROR ", slice_text(conn->edge->fault.detail));
    }
    return false;
}

static void line_reply(struct edge_conn *conn, uint32_t number, const struct result *result)
{
    conn->ring.open--;
    conn->since = conn->now;
    if (result->status == STATUS_MISSING)
        line_answer(conn, number, "MISSING", SLICE_NONE);
    else if (result->status != STATUS_OK)
        line_answer(conn, number, "ERROR ", slice_text(status_text(result->status)));
    else if (result->kind == OP_PUT)
        line_answer(conn, number, "OK", SLICE_NONE);
    else if (result->value_count == 1)
        line_answer(conn, number, "VALUE ", result->values[0].body);
    else
        line_answer(conn, number, "ERROR ", slice_text("the key has several values"));
}

static void line_end(struct edge_conn *conn)
{
    ((struct line_conn *)conn)->is_ended = true;
}

/* Requests run one at a time, so a GET sees the SET before it. */
static bool line_is_blocked(const struct edge_conn *conn)
{
    return conn->ring.open > 0;
}

static bool line_wants_read(const struct edge_conn *conn)
{
    return !((const struct line_conn *)conn)->is_ended && edge_conn_has_capacity(conn);
}

static instant line_deadline(const struct edge_conn *conn)
{
    return instant_add(conn->since, conn->edge->config.header_timeout_us);
}

static void *line_start(struct edge *edge, const struct edge_listener *listener)
{
    struct line_peer *peer = calloc(1, sizeof *peer);

    (void)listener;
    if (peer)
        peer->ns = edge_setting_text(edge, "line.namespace");
    return peer;
}

static void line_put_metrics(struct edge_out *out, const struct edge *edge)
{
    const struct line_peer *peer = edge->states[LISTENER_LINE];

    EDGE_PUT(out, "gossamer_line_requests_total ");
    edge_put_number(out, peer->requests);
    EDGE_PUT(out, "\n");
}

const struct edge_protocol line_protocol = {.conn_size = sizeof(struct line_conn),
                                            .slot_size = sizeof(struct edge_slot),
                                            .next = line_next,
                                            .reply = line_reply,
                                            .end = line_end,
                                            .wants_read = line_wants_read,
                                            .deadline = line_deadline,
                                            .expire = edge_conn_close,
                                            .start = line_start,
                                            .is_blocked = line_is_blocked,
                                            .put_metrics = line_put_metrics};
