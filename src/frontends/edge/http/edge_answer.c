/* edge_answer.c: how HTTP responses enter the ordered output of a connection. */
#include "edge_http.h"

void edge_conn_answer(struct edge_conn *conn, uint32_t number, struct edge_answer *answer,
                      size_t size)
{
    struct edge_reply reply;

    edge_reply_begin(conn, number, &reply, size);
    *answer = (struct edge_answer){.edge = conn->edge,
                                   .slot = (struct http_slot *)reply.slot,
                                   .out = reply.out,
                                   .now = conn->now,
                                   .start = reply.start};
}

void edge_conn_finish(struct edge_conn *conn, struct edge_answer *answer, bool is_more)
{
    struct edge_reply reply = {&answer->slot->base, answer->out, answer->start};

    if (answer->status && !answer->out.is_full)
        edge_metrics_count(answer, conn->listener);
    if (conn->audit && !is_more && !answer->slot->part)
        edge_audit_end(conn, answer->status / 100 == 2 ? AUDIT_OK : AUDIT_FAILED);
    edge_reply_end(conn, &reply, is_more);
    edge_conn_continue(conn);
}

void edge_conn_put_continue(struct edge_conn *conn)
{
    (void)buffer_append(&conn->output, "HTTP/1.1 100 Continue\r\n\r\n", 25);
}

void edge_conn_continue(struct edge_conn *conn)
{
    if (!http_conn(conn)->wants_continue || conn->ring.head != conn->number)
        return;
    http_conn(conn)->wants_continue = false;
    if (conn->phase == PHASE_BODY)
        edge_conn_put_continue(conn);
}

void edge_conn_refuse(struct edge_conn *conn, uint32_t number, const struct edge_fault *fault,
                      bool is_closing)
{
    struct edge_answer answer;

    if (is_closing) {
        http_slot_at(&conn->ring, number)->is_last = true;
        metric_add(conn->edge->config.metrics[0], METRIC_DROP_HTTP, 1);
        edge_conn_close(conn);
    }
    edge_conn_answer(conn, number, &answer, 0);
    edge_answer_fault(&answer, fault, NULL);
    edge_conn_finish(conn, &answer, false);
}

enum edge_step edge_conn_reject(struct edge_conn *conn, enum edge_problem problem,
                                const char *detail)
{
    struct edge_fault fault;
    uint32_t number;

    edge_fault_set(&fault, problem, detail, NULL);
    if (!edge_ring_push(&conn->ring, &number))
        edge_conn_abort(conn);
    else
        edge_conn_refuse(conn, number, &fault, true);
    return STEP_AGAIN;
}
