/* node_traced.c: requests that belong to a trace (W3C Trace Context). The id goes with every
 * question about them to other peers, and every peer they cross writes it into its log. What is not
 * traced carries nothing. */
#include "node_request_impl.h"

bool node_is_traced(const struct hash16 *trace)
{
    static const struct hash16 none;

    return memcmp(trace, &none, sizeof(none)) != 0;
}

struct hash16 node_trace_of(struct node *node, uint64_t id)
{
    const struct node_task *task = node_task_find(node, id);

    return task ? task->op.trace : (struct hash16){{0}};
}

static void traced_log(struct node *node, enum trace_code code, const struct hash16 *trace,
                       uint64_t what)
{
    if (node_is_traced(trace))
        node_trace(node, code, bytes_load_u64(trace->bytes), bytes_load_u64(trace->bytes + 8),
                   what);
}

void node_traced_came(struct node *node, uint64_t peer, const struct message *message)
{
    const struct hash16 *trace = message->kind == MESSAGE_OP        ? &message->op.trace
                                 : message->kind == MESSAGE_PUT_OBJ ? &message->put_obj.trace
                                 : message->kind == MESSAGE_GET_OBJ ? &message->get_obj.trace
                                 : message->kind == MESSAGE_LIST    ? &message->list.trace
                                 : message->kind == MESSAGE_SCAN    ? &message->scan.trace
                                                                    : NULL;

    if (trace)
        traced_log(node, TRACE_REQUEST_CAME, trace, peer);
}

/* A coordinator's time is that of all it did. */
void node_traced_done(struct node *node, const struct hash16 *trace, instant started,
                      struct node_outcome *outcome)
{
    uint64_t took = node->now - started;
    bool is_good = outcome->status == STATUS_OK || outcome->status == STATUS_MISSING;

    for (uint8_t i = 0; i < outcome->route_count; i++)
        if (outcome->route[i].id8 == node->self && (outcome->route[i].roles & ROLE_COORD))
            outcome->route[i].took_us = (uint32_t)took;
    traced_log(node, is_good ? TRACE_REQUEST_DONE : TRACE_REQUEST_FAILED, trace,
               is_good ? took : (uint64_t)outcome->status);
}
