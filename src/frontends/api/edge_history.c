/* edge_history.c: /v1/history lists the versions of a key, and purges a key with its versions. */
#include <inttypes.h>
#include <stdlib.h>

#include "edge_crdt.h"

#define VERSIONS_DEFAULT 100u

/* --- GET */

enum edge_verdict edge_history_list(struct edge_call *call)
{
    struct op *op = call->op;
    struct slice next;

    op->versions.limit = VERSIONS_DEFAULT;
    if (!edge_kv_target(call) || !edge_past_allows(call) ||
        !edge_query_number(call, "limit", LIST_LIMIT_DEFAULT, &op->versions.limit))
        return VERDICT_FAULT;
    op->condition = 0; /* the list has no entity tag */
    if (edge_query_get(call, "next", &next) && !edge_version_read(next, &op->versions.from))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the parameter `next` must be the cursor from the previous page");
    return VERDICT_OP;
}

static json_t *history_version(const struct result_version *version)
{
    const struct result_value *value = &version->value;
    struct slice type = edge_meta_find(value->meta, META_CONTENT_TYPE);
    json_t *object = json_object();

    edge_json_put(object, "version", edge_json_version(version->id));
    edge_json_put(object, "time",
                  version->id.stamp ? edge_json_time(op_time_ms(version->id.stamp)) : json_null());
    edge_json_put(object, "current", json_boolean(version->is_current));
    edge_json_put(object, "deleted", json_boolean(value->is_tombstone));
    edge_json_put(object, "token",
                  version->token.size ? edge_json_text(version->token) : json_null());
    if (version->writer)
        edge_json_put(object, "token_id", json_sprintf("%08" PRIx32, version->writer));
    if (version->id.actor)
        edge_json_put(object, "revision", edge_json_decimal(version->id.actor));
    if (value->is_tombstone)
        return object;
    edge_json_put(object, "type", json_string(edge_type_text(value->type)));
    edge_json_put(object, "size", json_integer(value->size));
    edge_json_put(object, "siblings", json_integer(version->siblings));
    if (type.size)
        edge_json_put(object, "content_type", edge_json_text(type));
    if (value->expires_ms)
        edge_json_put(object, "expires", edge_json_time(value->expires_ms));
    if (value->type == TYPE_COUNTER || value->type == TYPE_HLL)
        edge_json_put(object, "number", json_integer(version->number));
    return object;
}

void edge_history_reply(struct edge_answer *answer, const struct result *result)
{
    const struct dot *next = &result->versions.next;
    json_t *versions = json_array();

    for (uint32_t i = 0; i < result->versions.count; i++)
        edge_json_add(versions, history_version(&result->versions.items[i]));
    edge_json_reply(
        answer, 200, result,
        EDGE_JSON({"versions", versions},
                  {"next", next->actor || next->stamp ? edge_json_version(*next) : json_null()}));
}

/* --- DELETE. Any key may be a large file, or may have been one, whose chunks must go too. */

struct purge_request {
    struct edge_transfer transfer;
    struct file_purge purge;
};

static void purge_close(struct edge_transfer *transfer)
{
    file_purge_close(&((struct purge_request *)transfer)->purge);
}

static bool purge_step(struct flow *flow, const struct result *result)
{
    struct purge_request *request = (struct purge_request *)flow;

    return edge_transfer_resume(&request->transfer, &request->purge.base.flow, result);
}

enum edge_verdict edge_purge(struct edge_call *call)
{
    struct purge_request *request;

    if (!edge_kv_target(call))
        return VERDICT_FAULT;
    if (call->op->condition || call->op->session.size > 0 || call->head->seen[EDGE_FIELD_CONTEXT] ||
        call->head->seen[EDGE_FIELD_IF_UNMODIFIED_SINCE])
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "a purge cannot have a condition, a context or a session");
    if (!(request = calloc(1, sizeof *request)))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    request->transfer.close = purge_close;
    request->transfer.flow.step = purge_step;
    edge_file_prepare(call->edge, &request->purge.base, call->slot->ns, call->slot->key);
    file_purge_start(&request->purge);
    (void)edge_transfer_adopt(&request->transfer, &request->purge.base.flow);
    return edge_call_transfer(call, &request->transfer);
}

static void purge_fault(struct edge_fault *fault, const struct result *result)
{
    edge_fault_of_result(fault, result);
    if (result->status == STATUS_PRECONDITION) {
        edge_fault_set(fault, PROBLEM_LOCKED, "the key is a lock that is currently held", NULL);
    } else if (fault->problem == PROBLEM_QUORUM_UNREACHABLE) {
        edge_fault_set(fault, fault->problem,
                       "a purge needs all replicas of the key, and one is unreachable", NULL);
        edge_fault_hint(fault, "start the peers that are down, or forget them; then purge again",
                        NULL);
    } else if (fault->problem == PROBLEM_QUORUM_TIMEOUT) {
        edge_fault_set(fault, fault->problem,
                       "the purge needs all replicas of the key, and has not finished in time",
                       NULL);
        edge_fault_hint(fault, "repeat the request to continue it", NULL);
    }
}

void edge_purge_reply(struct edge_answer *answer, const struct result *result)
{
    const struct file_purge *purge = &((struct purge_request *)answer->slot->route_data)->purge;
    struct edge_fault fault;

    if (purge->base.outcome == FILE_OK) {
        edge_json_reply(answer, 200, result, json_pack("{s:b}", "purged", !purge->is_unchanged));
        return;
    }
    purge_fault(&fault, &purge->base.error);
    edge_answer_fault(answer, &fault, &purge->base.error);
}
