/* edge_budget.c: one budget for the memory that all clients make a peer hold
 * (docs/internals/security.md#memory). A connection is measured, rather than each allocation
 * counted, so nothing can be forgotten when memory is freed. */
#include "edge_conn.h"

#define BUDGET_FREE (128u << 10) /* bytes; a connection that holds less does not count */
/* Bytes of a reply, or of lasting state, that are never refused. */
#define BUDGET_SMALL (32u << 10)

static size_t budget_measure(const struct edge_conn *conn)
{
    size_t held = conn->input.size + conn->output.size;

    for (uint32_t i = conn->ring.head; i != conn->ring.tail; i++) {
        const struct edge_slot *slot = edge_ring_at(&conn->ring, i);

        held += slot->text.size + slot->body.size + slot->reply.size;
    }
    return held + (conn->protocol->held ? conn->protocol->held(conn) : 0);
}

void edge_budget_update(struct edge_conn *conn)
{
    size_t held = budget_measure(conn);

    held = held > BUDGET_FREE ? held : 0;
    edge_hold(conn->edge, conn->held, held);
    conn->held = held;
}

void edge_budget_trim(struct edge_conn *conn)
{
    if (edge_ring_count(&conn->ring) > 0 || conn->phase != PHASE_HEAD)
        return;
    for (uint32_t i = 0; i < conn->ring.capacity; i++) {
        buffer_clear(&edge_ring_cell(&conn->ring, i)->body, EDGE_KEEP_MAX);
        buffer_clear(&edge_ring_cell(&conn->ring, i)->text, EDGE_KEEP_MAX);
    }
    if (conn->start == conn->input.size && conn->input.capacity > BUDGET_FREE) {
        buffer_close(&conn->input);
        conn->start = 0;
    }
}

bool edge_has_memory(const struct edge *edge)
{
    return edge->held < EDGE_BUDGET;
}

void edge_hold(struct edge *edge, size_t before, size_t now)
{
    edge->held += now - before;
}

/* Replies to writes cannot be refused, because the write has happened. */
size_t edge_conn_account(struct edge_conn *conn)
{
    size_t before = conn->held;

    edge_budget_trim(conn);
    edge_budget_update(conn);
    if (conn->held > before && conn->edge->held > EDGE_BUDGET + EDGE_BUDGET / 4 &&
        conn->output.size - conn->sent > BUDGET_FREE) {
        metric_add(conn->edge->config.metrics[0], METRIC_REJECTED, 1);
        edge_conn_abort(conn);
        edge_budget_update(conn);
    }
    return conn->held;
}

/* Lasting state leaves a quarter to requests and replies, which end by themselves. */
bool edge_budget_keeps(struct edge_conn *conn, size_t kept, size_t more)
{
    if (kept + more <= BUDGET_SMALL)
        return true;
    edge_budget_update(conn);
    if (conn->edge->held + more <= EDGE_BUDGET - EDGE_BUDGET / 4)
        return true;
    metric_add(conn->edge->config.metrics[0], METRIC_REJECTED, 1);
    return edge_refuse(
        &conn->edge->fault, PROBLEM_OVERLOADED,
        "client requests are using too much memory at this peer: try again later, or "
        "send smaller requests");
}

static bool budget_only_read(const struct edge_conn *conn, uint32_t slot,
                             const struct result *result)
{
    return result->kind == OP_GET || result->kind == OP_LIST || result->kind == OP_COLLECTION ||
           (conn->protocol->only_reads && conn->protocol->only_reads(conn, slot));
}

/* Not inlined, because its caller would clear the result for every reply. */
static __attribute__((noinline)) void budget_refuse(struct edge_conn *conn, uint32_t slot,
                                                    enum op_kind kind)
{
    const struct result refusal = {.kind = kind,
                                   .status = STATUS_OVERLOAD,
                                   .outcome =
                                       kind == OP_UPDATE ? OUTCOME_NOT_STORED : OUTCOME_NONE};

    metric_add(conn->edge->config.metrics[0], METRIC_REJECTED, 1);
    conn->protocol->reply(conn, slot, &refusal);
}

void edge_budget_reply(struct edge_conn *conn, uint32_t slot, const struct result *result)
{
    size_t size = 0;

    for (uint32_t i = 0; result->values && i < result->value_count; i++)
        size += result->values[i].body.size;
    for (uint32_t i = 0; result->kind == OP_LIST && i < result->list.item_count; i++)
        size += result->list.items[i].key.size + result->list.items[i].value.body.size;
    if (size <= BUDGET_SMALL || result->is_more || !budget_only_read(conn, slot, result)) {
        conn->protocol->reply(conn, slot, result);
        return;
    }
    if (conn->edge->held + size <= EDGE_BUDGET ||
        (conn->protocol->is_reserved && conn->protocol->is_reserved(conn, slot)))
        conn->protocol->reply(conn, slot, result);
    else
        budget_refuse(conn, slot, result->kind);
    edge_budget_update(conn);
}
