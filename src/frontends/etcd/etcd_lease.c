/* etcd_lease.c: /v3/lease: leases of the table. An owner ends one that was not renewed for its
 * whole time (docs/internals/tables.md#leases). */
#include "etcd_impl.h"

/* Begins a request that names a lease; NULL: call->fault. */
static struct etcd_ask *lease_begin(struct edge_call *call, struct slice body)
{
    etcd_in_auto in;
    struct etcd_ask *ask = etcd_in_open(&in, call, body) ? etcd_ask_new(call, 1) : NULL;

    if (!ask || !etcd_field_number(&in, in.json, "ID", &ask->lease) ||
        !etcd_field_number(&in, in.json, "TTL", &ask->ttl_s) ||
        !etcd_field_flag(&in, in.json, "keys", &ask->wants_keys))
        return NULL; /* the slot keeps it */
    return ask;
}

/* --- granting */

enum edge_verdict etcd_grant(struct edge_call *call, struct slice body)
{
    struct etcd_ask *ask = lease_begin(call, body);
    struct table_op act = {.kind = TABLE_GRANT, .flags = TABLE_KEEP_LEASE};

    if (!ask)
        return VERDICT_FAULT;
    if ((int64_t)ask->ttl_s > ETCD_TTL_MAX_S)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, etcd_error_text(ETCD_TTL_LARGE));
    if ((int64_t)ask->ttl_s < ETCD_TTL_MIN_S)
        ask->ttl_s = ETCD_TTL_MIN_S;
    while (ask->lease == 0)
        ask->lease = prng_next(&call->edge->prng) & INT64_MAX;
    act.lease = ask->lease;
    act.ttl_ms = (uint32_t)ask->ttl_s * 1000;
    return etcd_ask_act(call, &act);
}

void etcd_grant_reply(struct edge_answer *answer, const struct result *result)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);
    struct table_result granted;
    struct table_reply reply;
    json_t *body;

    if (!etcd_reply_open(answer, result, &reply))
        return;
    if (reply.count > 0 && table_reply_result(&reply, &granted) && granted.total > 0) {
        etcd_error(answer, ETCD_LEASE_EXISTS);
    } else {
        body = etcd_document(answer->edge, result->revision);
        etcd_id(body, "ID", ask->lease);
        etcd_id(body, "TTL", ask->ttl_s);
        etcd_send(answer, body);
    }
}

/* --- renewing and revoking */

static enum edge_verdict lease_act(struct edge_call *call, struct slice body,
                                   enum table_op_kind verb)
{
    const struct etcd_ask *ask = lease_begin(call, body);

    if (!ask)
        return VERDICT_FAULT;
    return etcd_ask_act(call, &(struct table_op){.kind = verb, .lease = ask->lease});
}

enum edge_verdict etcd_renew(struct edge_call *call, struct slice body)
{
    return lease_act(call, body, TABLE_RENEW);
}

enum edge_verdict etcd_revoke(struct edge_call *call, struct slice body)
{
    return lease_act(call, body, TABLE_REVOKE);
}

/* A lease that has ended is told by a TTL that is not there. */
void etcd_renew_reply(struct edge_answer *answer, const struct result *result)
{
    struct table_result renewed = {0};
    struct table_reply reply;
    json_t *body;

    if (!etcd_reply_open(answer, result, &reply))
        return;
    if (reply.count == 0 || !table_reply_result(&reply, &renewed)) {
        etcd_error(answer, ETCD_LOST); /* It ran, but a missing TTL would mean expiry. */
        return;
    }
    body = etcd_document(answer->edge, result->revision);
    etcd_id(body, "ID", etcd_ask_of(answer->slot)->lease);
    etcd_number(body, "TTL", renewed.ttl_ms / 1000);
    etcd_send(answer, EDGE_JSON({"result", body}));
}

void etcd_revoke_reply(struct edge_answer *answer, const struct result *result)
{
    struct table_result revoked = {0};
    struct table_reply reply;

    if (!etcd_reply_open(answer, result, &reply))
        return;
    if (reply.count > 0 && table_reply_result(&reply, &revoked) && revoked.is_missing)
        etcd_error(answer, ETCD_LEASE_MISSING);
    else
        etcd_send(answer, etcd_document(answer->edge, result->revision));
}

/* --- looking */

enum edge_verdict etcd_lease(struct edge_call *call, struct slice body)
{
    return lease_begin(call, body) ? etcd_ask_read(call) : VERDICT_FAULT;
}

/* The owner has returned the remaining time. The table is read next, for the lease's keys. */
static bool remaining_next(struct flow *flow, const struct result *result)
{
    struct http_slot *slot = flow->context;
    struct etcd_ask *ask = etcd_ask_of(slot);
    struct table_reply reply;
    struct table_result remaining;

    if (result->status != STATUS_OK || result->value_count == 0 ||
        !table_reply_open(result->values[0].body, &reply) ||
        !table_reply_result(&reply, &remaining))
        return false;
    ask->ttl_s = remaining.ttl_ms / 1000;
    ask->next = NULL;
    ask->op = (struct op){.kind = OP_GET,
                          .timeout_ms = ask->op.timeout_ms,
                          .kv.is_fresh = true,
                          .ns = ask->op.ns,
                          .key = ask->op.key};
    return flow_continue(flow, &ask->op);
}

enum edge_verdict etcd_remaining(struct edge_call *call, struct slice body)
{
    struct etcd_ask *ask = lease_begin(call, body);

    if (!ask)
        return VERDICT_FAULT;
    ask->next = remaining_next;
    return etcd_ask_act(call, &(struct table_op){.kind = TABLE_REMAINING, .lease = ask->lease});
}

void etcd_lease_reply(struct edge_answer *answer, const struct result *result)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);
    SCRATCH struct table table;
    const struct table_lease *lease;
    json_t *body;

    if (etcd_has_failed(answer, result) || !etcd_table(result, &table))
        return;
    lease = table_lease_find(&table, ask->lease);
    body = etcd_document(answer->edge, result->revision);
    etcd_id(body, "ID", ask->lease);
    edge_json_put(body, "TTL",
                  lease ? json_sprintf("%u", (unsigned)ask->ttl_s) : json_string("-1"));
    if (lease)
        etcd_number(body, "grantedTTL", lease->ttl_ms / 1000);
    for (uint32_t i = 0; ask->wants_keys && i < table.entry_count; i++)
        if (table.entries[i].lease == ask->lease && ask->lease != 0)
            etcd_append(body, "keys", edge_json_base64(table.entries[i].name));
    etcd_send(answer, body);
}

void etcd_leases_reply(struct edge_answer *answer, const struct result *result)
{
    SCRATCH struct table table;
    json_t *body;

    if (etcd_has_failed(answer, result) || !etcd_table(result, &table))
        return;
    body = etcd_document(answer->edge, result->revision);
    for (uint32_t i = 0; i < table.lease_count; i++) {
        json_t *lease = json_object();

        etcd_id(lease, "ID", table.leases[i].id);
        etcd_append(body, "leases", lease);
    }
    etcd_send(answer, body);
}
