/* edge_certs.c: the routes under /v1/certificates. They run the flows of certs.h. */
#include <stdlib.h>

#include "certs.h"
#include "edge_http.h"

/* Returns the route's state, which begins with a flow. NULL: call->fault is set. */
static struct certs_flow *cert_flow(struct edge_call *call, size_t size)
{
    struct certs *certs = call->conn->edge->config.certs;
    struct certs_flow *flow = certs ? edge_call_state(call, size) : NULL;

    if (!certs)
        return edge_call_null(call, PROBLEM_NOT_IMPLEMENTED,
                              "this peer does not manage certificates");
    if (!flow)
        return NULL;
    certs_set_wall(certs, call->conn->edge->wall_ms);
    flow->certs = certs;
    return flow;
}

/* Returns whether the flow has succeeded. Otherwise it renders the error. */
static bool cert_check(struct edge_answer *answer, const struct result *result)
{
    const struct certs_flow *flow = answer->slot->route_data;

    if (flow->is_done)
        return true;
    if (!flow->error && result->status != STATUS_OK && result->status != STATUS_MISSING) {
        edge_answer_refuse(answer, result);
        return false;
    }
    edge_answer_problem(answer, NULL, flow->error ? PROBLEM_CONFLICT : PROBLEM_INTERNAL,
                        flow->error ? flow->error : "a stored certificate cannot be read", NULL);
    return false;
}

/* --- listing */

enum edge_verdict edge_certs_list(struct edge_call *call)
{
    struct certs_flow *flow = cert_flow(call, sizeof *flow);

    if (!flow || !edge_query_flag(call, "secrets", &call->slot->shows_secrets))
        return VERDICT_FAULT;
    if (call->slot->shows_secrets && !edge_auth_is_admin(call))
        return edge_call_fault(call, PROBLEM_FORBIDDEN, "this token lacks the scope admin");
    certs_sync(flow, false);
    call->slot->kind = OP_LIST;
    return edge_call_flow(call, &flow->flow);
}

struct cert_listing {
    json_t *by_name;
    const struct certs *exporter; /* NULL: no chains and keys are shown */
};

static void cert_show(void *context, const struct cert_view *view)
{
    const struct cert_listing *listing = context;
    static const char *const states[CERT_STATES] = {"valid", "expiring", "expired", "pending"};

    edge_json_put(listing->by_name, view->name,
                  json_pack("{s:s, s:s, s:s, s:o, s:o, s:s?, s:i, s:s?, s:o}", "name", view->name,
                            "source", view->is_manual ? "manual" : "acme", "state",
                            states[view->state], "not_before",
                            edge_json_time_or_null(view->not_before_ms), "not_after",
                            edge_json_time_or_null(view->not_after_ms), "issuer", view->issuer,
                            "failures", (int)view->failures, "error", view->error, "next_attempt",
                            edge_json_time_or_null(view->next_attempt_ms)));
    if (listing->exporter && view->chain[0]) {
        json_t *row = json_object_get(listing->by_name, view->name);

        edge_json_put(row, "chain", json_string(view->chain));
        edge_json_put(row, "key", certs_export_key(listing->exporter, view));
    }
}

static int cert_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void edge_certs_list_reply(struct edge_answer *answer, const struct result *result)
{
    struct certs *certs = ((struct certs_flow *)answer->slot->route_data)->certs;
    json_auto_t *by_name = NULL;
    json_t *rows, *row;
    const char **names, *name;
    size_t count = 0;

    if (!cert_check(answer, result))
        return;
    by_name = json_object();
    rows = json_array();
    certs_each(certs, cert_show,
               &(struct cert_listing){by_name, answer->slot->shows_secrets ? certs : NULL});
    names = malloc(json_object_size(by_name) * sizeof *names + 1);
    ensure(names);
    json_object_foreach (by_name, name, row)
        names[count++] = name;
    qsort(names, count, sizeof *names, cert_compare);
    for (size_t i = 0; i < count; i++)
        (void)json_array_append(rows, json_object_get(by_name, names[i]));
    free(names);
    edge_json_reply(answer, 200, NULL, json_pack("{s:o}", "certificates", rows));
}

/* --- adding */

enum edge_verdict edge_certs_add(struct edge_call *call)
{
    call->op->kind = call->slot->kind = OP_PUT;
    return cert_flow(call, sizeof(struct certs_add)) ? VERDICT_OP : VERDICT_FAULT;
}

enum edge_verdict edge_certs_add_body(struct edge_call *call, struct slice body)
{
    struct certs_add *add = call->slot->route_data;
    json_auto_t *request = edge_json_read(call, body);
    const char *chain, *key, *error;
    int is_authority = 0;

    if (!request)
        return VERDICT_FAULT;
    add->mode =
        json_is_true(json_object_get(request, "authority")) ? CERT_ADD_AUTHORITY : CERT_ADD_NAMES;
    error = json_unpack(request, "{s:s, s:s, s?b !}", "chain", &chain, "key", &key, "authority",
                        &is_authority) == 0
                ? certs_add(add, slice_text(chain), slice_text(key))
                : "the body must have `chain` and `key`, both as PEM text";
    if (error)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, error);
    return edge_call_flow(call, &add->base.flow);
}

void edge_certs_add_audit(struct edge_conn *conn, const struct http_slot *slot)
{
    const struct certs_add *add = slot->route_data;

    for (unsigned i = 0; i < add->facts.name_count; i++) {
        edge_audit_target(conn, slice_text(i > 0 ? ", " : ""));
        edge_audit_target(conn, slice_text(add->facts.names[i]));
    }
}

void edge_certs_add_reply(struct edge_answer *answer, const struct result *result)
{
    const struct certs_add *add = answer->slot->route_data;
    json_t *names;

    if (!cert_check(answer, result))
        return;
    names = json_array();
    for (unsigned i = 0; i < add->facts.name_count; i++)
        edge_json_add(names, json_string(add->facts.names[i]));
    edge_json_reply(answer, 200, NULL, json_pack("{s:o}", "names", names));
}

/* --- removing */

enum edge_verdict edge_certs_remove(struct edge_call *call)
{
    struct certs_flow *flow;
    struct slice name;

    if (!edge_path_key(call, call->parts[0], &name) || !(flow = cert_flow(call, sizeof *flow)))
        return VERDICT_FAULT;
    if (name.size > CERT_NAME_MAX)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "a name has at most 253 bytes");
    certs_remove(flow, name);
    call->slot->kind = OP_DELETE;
    return edge_call_flow(call, &flow->flow);
}

void edge_certs_remove_reply(struct edge_answer *answer, const struct result *result)
{
    const struct certs_flow *flow = answer->slot->route_data;

    if (!flow->is_done && (result->status == STATUS_OK || result->status == STATUS_NO_ORDER)) {
        edge_answer_problem(answer, NULL, PROBLEM_NOT_FOUND,
                            "there is no certificate for this name", NULL);
    } else if (cert_check(answer, result)) {
        edge_answer_no_content(answer, NULL);
    }
}
