/* edge_call.c: everything that is decided about a request from its head alone, in one order:
 * through which name it came, what it expects, which route it takes and who sends it, how large it
 * is. */
#include <strings.h>
#include "edge_api_impl.h"

/* How many bytes of body the request may bring. */
static uint64_t edge_call_body_max(const struct edge_call *call)
{
    if (call->route && call->route->body_max)
        return call->route->body_max;
    return call->edge->config.value_max;
}

static bool edge_call_expects(const struct edge_call *call)
{
    const struct edge_head *head = call->head;
    struct slice expect = head->fields[EDGE_FIELD_EXPECT];

    if (!head->seen[EDGE_FIELD_EXPECT] || head->is_http10)
        return true;
    return expect.size == 12 && strncasecmp((const char *)expect.data, "100-continue", 12) == 0;
}

/* Whoever looks after a peer is heard when it is full, too. */
static bool edge_call_has_place(const struct edge_call *call)
{
    return !call->limit_reason || (call->route && (call->route->scope == SCOPE_NONE ||
                                                   call->route->scope == SCOPE_METRICS));
}

enum edge_verdict edge_call_begin(struct edge_call *call)
{
    const struct edge_head *head = call->head;
    enum edge_verdict verdict;
    char max[EDGE_NUMBER_TEXT];

    call->slot->is_head = head->method == EDGE_HEAD;
    call->slot->is_http10 = head->is_http10;
    call->slot->site = call->site;
    call->slot->is_source =
        head->method == EDGE_GET &&
        slice_equal(head->fields[EDGE_FIELD_ACCEPT], slice_text("text/event-stream"));
    if (head->seen[EDGE_FIELD_ORIGIN])
        edge_cors_read(call);
    call->slot->instance = edge_call_copy(call, head->path);
    call->slot->coding = edge_coding_asked(head->fields[EDGE_FIELD_ACCEPT_ENCODING]);
    call->slot->wants_msgpack = edge_msgpack_is_named(head->fields[EDGE_FIELD_ACCEPT]);
    call->slot->sends_msgpack = (head->is_chunked || head->length) &&
                                edge_msgpack_is_named(head->fields[EDGE_FIELD_CONTENT_TYPE]);
    edge_trace_read(call->slot, head->fields[EDGE_FIELD_TRACEPARENT]);
    if (!head->is_foreign && !edge_auth_host(call))
        return VERDICT_FAULT;
    if (!edge_call_expects(call))
        return edge_call_fault(call, PROBLEM_EXPECTATION_FAILED,
                               "the Expect header must be 100-continue");
    verdict = edge_route_call(call);
    if (!edge_call_has_place(call)) {
        metric_add(call->edge->config.metrics[0], METRIC_REJECTED, 1);
        return edge_call_fault(call, PROBLEM_OVERLOADED, call->limit_reason);
    }
    if (head->length <= edge_call_body_max(call))
        return verdict;
    return edge_call_fault(call, PROBLEM_TOO_LARGE, "this route takes at most ",
                           edge_text_number(max, edge_call_body_max(call)), " bytes of body");
}
