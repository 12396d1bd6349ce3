/* etcd_kv.c: /v3/kv/put, /v3/kv/deleterange and /v3/kv/compaction, and the acts of a transaction.
 */
#include "etcd_impl.h"

bool etcd_put_read(struct etcd_in *in, const json_t *object, struct table_op *act)
{
    bool wants_old, keeps_value, keeps_lease;

    *act = (struct table_op){.kind = TABLE_PUT};
    if (!etcd_field_range(in, object, &act->range) ||
        !etcd_field_bytes(in, object, "value", &act->value) ||
        !etcd_field_number(in, object, "lease", &act->lease) ||
        !etcd_field_flag(in, object, "prev_kv", &wants_old) ||
        !etcd_field_flag(in, object, "ignore_value", &keeps_value) ||
        !etcd_field_flag(in, object, "ignore_lease", &keeps_lease))
        return false;
    if (keeps_value && act->value.size > 0)
        return etcd_refuse(in, PROBLEM_BAD_REQUEST, "etcdserver: value is provided");
    if (keeps_lease && act->lease != 0)
        return etcd_refuse(in, PROBLEM_BAD_REQUEST, "etcdserver: lease is provided");
    act->range.to = SLICE_NONE;
    act->flags = (uint8_t)((wants_old ? TABLE_OLD : 0) | (keeps_value ? TABLE_KEEP_VALUE : 0) |
                           (keeps_lease ? TABLE_KEEP_LEASE : 0));
    return true;
}

/* Audits the deletion of a range. The ranges of one transaction share an entry. */
static void kv_audit(const struct edge_call *call, const struct table_range *range)
{
    struct edge_conn *conn = call->conn;

    edge_audit_next_target(conn, call->route->finish == etcd_delete ? "range.delete" : "range.txn",
                           http_conn(conn)->token);
    edge_audit_target(conn, range->from);
    edge_audit_target(conn, slice_text(" to "));
    edge_audit_target(conn, range->to);
}

bool etcd_delete_read(struct etcd_in *in, const json_t *object, struct table_op *act)
{
    bool wants_old;

    *act = (struct table_op){.kind = TABLE_DELETE};
    if (!etcd_field_range(in, object, &act->range) ||
        !etcd_field_flag(in, object, "prev_kv", &wants_old))
        return false;
    act->flags = wants_old ? TABLE_OLD : 0;
    if (act->range.to.size > 0)
        kv_audit(in->call, &act->range);
    else
        edge_audit_keys(in->call->conn, http_conn(in->call->conn)->token,
                        slice_text(in->call->edge->config.etcd_ns), 1);
    return true;
}

/* Asks for one act. What keeps a part of its entry needs one: there is a test for that. */
static enum edge_verdict kv_ask(struct edge_call *call, const struct table_op *act)
{
    struct table_condition test = {
        .range = act->range, .field = TABLE_VERSION, .relation = TABLE_GREATER};
    size_t size = 256 + 2 * act->range.from.size + act->range.to.size + act->value.size;
    struct etcd_ask *asked = etcd_ask_new(call, 1);
    buffer_auto room = {.max = ETCD_BODY_MAX * 2};
    struct table_builder ask;

    if (!asked)
        return VERDICT_FAULT;
    if (!buffer_reserve(&room, size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    asked->acts[0] = (struct etcd_act){.verb = act->kind, .wants_old = act->flags & TABLE_OLD};
    asked->then_count = 1;
    table_build_begin(&ask, room.data, size);
    if (act->flags & (TABLE_KEEP_VALUE | TABLE_KEEP_LEASE))
        table_build_if(&ask, &test);
    table_build_then(&ask);
    table_build_op(&ask, act);
    table_build_else(&ask);
    return etcd_ask_change(call, &ask);
}

/* A request that is one act, as `read` makes it. */
static enum edge_verdict kv_change(struct edge_call *call, struct slice body,
                                   bool (*read)(struct etcd_in *, const json_t *,
                                                struct table_op *))
{
    etcd_in_auto in;
    struct table_op act;

    return etcd_in_open(&in, call, body) && read(&in, in.json, &act) ? kv_ask(call, &act)
                                                                     : VERDICT_FAULT;
}

enum edge_verdict etcd_put(struct edge_call *call, struct slice body)
{
    return kv_change(call, body, etcd_put_read);
}

enum edge_verdict etcd_delete(struct edge_call *call, struct slice body)
{
    return kv_change(call, body, etcd_delete_read);
}

/* --- answers */

/* The entries of a result of GET, shown as a range. */
static void act_show_range(const struct edge *edge, const struct etcd_view *view,
                           struct table_reply *reply, const struct table_result *result,
                           json_t *into)
{
    SCRATCH struct table_entry entries[TABLE_ENTRIES_MAX];
    uint32_t count = 0;

    while (count < result->count && count < TABLE_ENTRIES_MAX &&
           table_reply_entry(reply, &entries[count]))
        count++;
    etcd_view_show(edge, view, entries, count, into);
}

void etcd_act_show(const struct edge *edge, const struct etcd_act *act, struct table_reply *reply,
                   json_t *into)
{
    struct table_result result;
    struct table_entry entry;

    if (!table_reply_result(reply, &result))
        return;
    if (result.kind == TABLE_GET) {
        act_show_range(edge, &act->view, reply, &result, into);
    } else if (result.kind == TABLE_PUT) {
        if (result.count > 0 && table_reply_entry(reply, &entry))
            edge_json_put(into, "prev_kv", etcd_entry(edge, &entry, true));
    } else if (result.kind == TABLE_DELETE) {
        etcd_number(into, "deleted", result.total);
        while (result.count-- > 0 && table_reply_entry(reply, &entry))
            etcd_append(into, "prev_kvs", etcd_entry(edge, &entry, true));
    }
}

bool etcd_reply_open(struct edge_answer *answer, const struct result *result,
                     struct table_reply *reply)
{
    if (etcd_has_failed(answer, result))
        return false;
    if (result->value_count == 0 || !table_reply_open(result->values[0].body, reply))
        etcd_error(answer, ETCD_LOST);
    else if (reply->outcome == TABLE_LEASE_GONE)
        etcd_error(answer, ETCD_LEASE_MISSING);
    else if (reply->outcome == TABLE_FULL)
        etcd_error(answer, ETCD_FULL);
    else
        return true;
    return false;
}

void etcd_change_reply(struct edge_answer *answer, const struct result *result)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);
    struct table_reply reply;
    json_t *body;

    if (!etcd_reply_open(answer, result, &reply))
        return;
    if (reply.outcome == TABLE_ELSE || (reply.outcome == TABLE_REPEATED && !reply.is_then)) {
        etcd_error(answer, ETCD_KEY_MISSING);
    } else if (reply.outcome == TABLE_REPEATED &&
               (ask->acts[0].wants_old || ask->acts[0].verb == TABLE_DELETE)) {
        etcd_error(answer, ETCD_LOST); /* It ran, but the old values and count are lost. */
    } else {
        body = etcd_document(answer->edge, result->revision);
        if (reply.count > 0)
            etcd_act_show(answer->edge, &ask->acts[0], &reply, body);
        etcd_send(answer, body);
    }
}

/* --- the past: a table forgets it by itself */

enum edge_verdict etcd_compact(struct edge_call *call, struct slice body)
{
    etcd_in_auto in;
    struct etcd_ask *ask = etcd_in_open(&in, call, body) ? etcd_ask_new(call, 0) : NULL;

    if (!ask || !etcd_field_number(&in, in.json, "revision", &ask->revision))
        return VERDICT_FAULT;
    return etcd_ask_read(call);
}

void etcd_compact_reply(struct edge_answer *answer, const struct result *result)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);

    if (etcd_has_failed(answer, result))
        return;
    if (ask->revision > result->revision)
        etcd_error(answer, ETCD_FUTURE);
    else
        etcd_send(answer, etcd_document(answer->edge, result->revision));
}
