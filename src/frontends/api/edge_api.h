/* edge_api.h: the door of api: which route a request takes, and what is answered there. */
#ifndef GOSSAMER_EDGE_API_H
#define GOSSAMER_EDGE_API_H

#include "http/edge_http.h"

/* The routes of Gossamer's own API (edge_route.c). */
extern const struct edge_routes edge_api_routes;

/* --- edge_route.c */
/* edge_call_begin decides from the head; afterwards the head is not needed any more. */
enum edge_verdict edge_call_begin(struct edge_call *call);
/* Returns false, and sets edge->fault, if the request's Gossamer-Deadline has passed. */
bool edge_is_in_time(struct edge *edge, const struct http_slot *slot);
/* Gives a request with a Gossamer-Deadline a fixed default timeout, because its client does not
 * know http.request_timeout. */
void edge_limit_timeout(const struct http_slot *slot, struct op *op);

/* --- edge_audit_routes.c */
/* edge_audit_action returns the action as which a route of Gossamer's API is audited, or NULL. */
const char *edge_audit_action(const struct edge_route *route);
/* edge_audit_request begins the audit of a complete and valid request, if it needs one. */
void edge_audit_request(struct edge_conn *conn, const struct http_slot *slot);

/* --- edge_batch.c */
/* edge_batch_begin refuses a body that is no list of operations, or begins the answer; from then on
 * edge_batch_step gives them out one by one, and WAITs while one on the same key is out. */
enum edge_step edge_batch_begin(struct edge_conn *conn, struct slice body);
enum edge_step edge_batch_step(struct edge_conn *conn);
/* edge_batch_close tells that the connection ends behind this batch. */
void edge_batch_close(struct edge_batch *batch);
/* edge_batch_delete frees it; NULL is none. */
void edge_batch_delete(struct edge_batch *batch);

/* --- edge_traces.c */
/* edge_trace_draw: this request is sampled; the next one is chosen. */
void edge_trace_draw(struct edge *edge, struct http_slot *slot);
/* edge_trace_is_due tells whether an answer that is about to be rendered belongs to a trace;
 * edge_trace_keep remembers it afterwards. */
static inline bool edge_trace_is_due(const struct edge_answer *answer)
{
    const struct http_slot *slot = answer->slot;

    return slot->asked && !slot->is_patient &&
           (slot->has_trace ||
            answer->now - slot->asked >= http_peer(answer->edge)->traces.slow_us);
}
void edge_trace_keep(const struct edge_answer *answer, const struct result *result);

#endif
