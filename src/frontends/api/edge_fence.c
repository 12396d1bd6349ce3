/* edge_fence.c: starts the guarded writes of flow.h, and renders their errors. A write is fenced by
 * ?fence=NS/NAME:TOKEN or the same in If-Fence, and is guarded by date by If-Unmodified-Since. */
#include "edge_api_impl.h"

/* A client that may not read the lock must not be able to guess its tokens. */
static bool fence_may(struct edge_call *call, const struct flow_guard *fence)
{
    if (!call->token || ((edge_auth_granted(call->token) & TOKEN_READ) &&
                         token_covers(call->token, fence->ns, fence->name)))
        return true;
    return edge_refuse(call->fault, PROBLEM_FORBIDDEN,
                       "the parameter `fence` needs an API token that may read the lock");
}

static bool fence_split(struct edge_call *call, struct slice text, struct flow_guard *fence)
{
    size_t colon = text.size, slash = 0;
    uint64_t *token = &call->op->kv.fence.stamp;

    while (colon > 0 && text.data[colon - 1] != ':')
        colon--;
    while (slash < colon && text.data[slash] != '/')
        slash++;
    if (slash == 0 || slash + 2 >= colon ||
        !edge_decimal(slice_of(text.data + colon, text.size - colon), token) || *token == 0)
        return false;
    fence->lock = slice_of(text.data, colon - 1); /* decoded into the slot's text already */
    fence->ns = slice_of(text.data, slash);
    fence->name = slice_of(text.data + slash + 1, colon - slash - 2);
    return true;
}

bool edge_fence_parse(struct edge_call *call)
{
    struct slice text;
    struct flow_guard *fence;

    if (!edge_query_get(call, "fence", &text)) {
        if (!call->head->seen[EDGE_FIELD_IF_FENCE])
            return true;
        text = edge_call_copy(call, call->head->fields[EDGE_FIELD_IF_FENCE]);
    } else if (call->head->seen[EDGE_FIELD_IF_FENCE]) {
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "the parameter `fence` and the header If-Fence cannot be combined");
    }
    fence = edge_call_state(call, sizeof *fence);
    if (!fence)
        return false;
    if (!fence_split(call, text, fence))
        return edge_refuse(
            call->fault, PROBLEM_BAD_REQUEST,
            "a fence must have the form NS/NAME:TOKEN and name a lock that the client holds");
    if (call->slot->unmodified)
        return edge_refuse(
            call->fault, PROBLEM_BAD_REQUEST,
            "the parameter `fence` cannot be combined with If-Unmodified-Since: use If-Match");
    return edge_path_ns(call, fence->ns, &fence->ns) && edge_key_check(call->fault, fence->name) &&
           fence_may(call, fence);
}

enum edge_verdict edge_guard_write(struct edge_call *call, enum edge_verdict verdict)
{
    struct http_slot *slot = call->slot;
    struct flow_guard *guard = slot->route_data;

    if (verdict != VERDICT_OP || (!guard && !slot->unmodified))
        return verdict;
    if (!guard && !(guard = edge_call_state(call, sizeof *guard)))
        return VERDICT_FAULT;
    if (call->op->kind == OP_PUT) /* the body of any other write is not in the input buffer */
        call->op->kv.body = slice_of(slot->base.body.data, slot->base.body.size);
    slot->kind = call->op->kind;
    if (slot->unmodified)
        flow_guard_date(guard, call->op, slot->unmodified);
    else
        flow_guard_fence(guard, call->op);
    return edge_call_flow(call, &guard->flow);
}

enum edge_verdict edge_guard_only(struct edge_call *call, struct slice body)
{
    (void)body;
    return edge_guard_write(call, VERDICT_OP);
}

bool edge_fence_refuses(struct edge_answer *answer)
{
    const struct flow_guard *fence = answer->slot->route_data;
    struct edge_fault fault;
    char lock[200];

    if (!fence || fence->outcome == GUARD_NONE)
        return false;
    edge_text_copy(lock, sizeof lock, fence->lock);
    edge_fault_set(&fault, PROBLEM_PRECONDITION_FAILED,
                   fence->outcome == GUARD_LOST
                       ? "the token does not hold this lock any more: "
                       : "the key was already written with a later token of this lock: ",
                   lock, NULL);
    edge_fault_hint(&fault, "stop the work that the lock protects, then acquire the lock again",
                    NULL);
    edge_answer_fault(answer, &fault, NULL);
    return true;
}
