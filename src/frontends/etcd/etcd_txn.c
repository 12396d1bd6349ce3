/* etcd_txn.c: /v3/kv/txn: one request to the table, with what each act needs for its answer. */
#include "etcd_impl.h"

/* What is read of a transaction before it is written down. */
struct txn {
    struct etcd_in in;
    struct etcd_ask *asked;
    struct table_builder ask;
    struct table_op acts[TABLE_OPS_MAX]; /* of the part at hand */
};

static bool txn_test(struct txn *txn, const json_t *compare)
{
    static const char *const fields[] = {"version", "create_revision", "mod_revision", "value",
                                         "lease"};
    static const enum table_field ours[] = {TABLE_VERSION, TABLE_CREATED, TABLE_CHANGED,
                                            TABLE_VALUE, TABLE_LEASE};
    static const enum table_relation relations[] = {TABLE_EQUAL, TABLE_GREATER, TABLE_LESS,
                                                    TABLE_NOT_EQUAL};
    struct table_condition test = {0};
    uint8_t target, relation;

    if (!etcd_field_range(&txn->in, compare, &test.range) ||
        !etcd_field_word(&txn->in, etcd_field(compare, "target"), "VERSION CREATE MOD VALUE LEASE",
                         &target) ||
        !etcd_field_word(&txn->in, etcd_field(compare, "result"), "EQUAL GREATER LESS NOT_EQUAL",
                         &relation))
        return false;
    test.field = ours[target];
    test.relation = relations[relation];
    if (test.field == TABLE_VALUE
            ? !etcd_field_bytes(&txn->in, compare, fields[target], &test.value)
            : !etcd_field_number(&txn->in, compare, fields[target], &test.number))
        return false;
    /* The number follows the field and the relation, which take one byte each. */
    if (test.field == TABLE_CREATED || test.field == TABLE_CHANGED)
        txn->asked->compared[txn->asked->compared_count++] = (uint32_t)txn->ask.out.size + 2;
    table_build_if(&txn->ask, &test);
    return true;
}

static bool txn_get(struct txn *txn, const json_t *object, struct table_op *act,
                    struct etcd_view *view)
{
    *act = (struct table_op){.kind = TABLE_GET};
    if (!etcd_field_range(&txn->in, object, &act->range) || !etcd_view_read(&txn->in, object, view))
        return false;
    if (view->revision != 0)
        return etcd_refuse(&txn->in, PROBLEM_NOT_IMPLEMENTED,
                           "a transaction cannot read at an earlier revision");
    return true;
}

/* {"request_put": {...}} and its siblings */
static bool txn_act(struct txn *txn, const json_t *request, struct table_op *act,
                    struct etcd_act *shown)
{
    const json_t *get = etcd_field(request, "request_range");
    const json_t *put = etcd_field(request, "request_put");
    const json_t *delete = etcd_field(request, "request_delete_range");
    bool is_good = false;

    if (get)
        is_good = txn_get(txn, get, act, &shown->view);
    else if (put)
        is_good = etcd_put_read(&txn->in, put, act);
    else if (delete)
        is_good = etcd_delete_read(&txn->in, delete, act);
    else
        return etcd_refuse(&txn->in, PROBLEM_NOT_IMPLEMENTED,
                           "a transaction supports request_range, request_put and "
                           "request_delete_range, but not nested transactions");
    if (is_good && act->flags & (TABLE_KEEP_VALUE | TABLE_KEEP_LEASE))
        return etcd_refuse(&txn->in, PROBLEM_NOT_IMPLEMENTED,
                           "ignore_value and ignore_lease are not supported in transactions");
    shown->verb = act->kind;
    shown->wants_old = act->flags & TABLE_OLD;
    return is_good;
}

/* Tells whether a key is put twice, or put and deleted: the order would count. */
static bool txn_is_mixed(const struct table_op *acts, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        for (unsigned k = 0; k < count; k++)
            if (i != k && acts[i].kind == TABLE_PUT && acts[k].kind != TABLE_GET &&
                table_range_has(&acts[k].range, acts[i].range.from))
                return true;
    return false;
}

static bool txn_part(struct txn *txn, const json_t *requests, struct etcd_act *shown)
{
    size_t count = json_array_size(requests);

    for (size_t i = 0; i < count; i++)
        if (!txn_act(txn, json_array_get(requests, i), &txn->acts[i], &shown[i]))
            return false;
    if (txn_is_mixed(txn->acts, (unsigned)count))
        return etcd_refuse(&txn->in, PROBLEM_BAD_REQUEST,
                           "etcdserver: duplicate key given in txn request");
    for (size_t i = 0; i < count; i++)
        table_build_op(&txn->ask, &txn->acts[i]);
    return true;
}

static enum edge_verdict txn_read(struct txn *txn, struct edge_call *call, const json_t *json)
{
    const json_t *compare = etcd_field(json, "compare");
    const json_t *success = etcd_field(json, "success"), *failure = etcd_field(json, "failure");
    size_t tests = json_array_size(compare);

    if (!etcd_field_is_list(&txn->in, json, "compare") ||
        !etcd_field_is_list(&txn->in, json, "success") ||
        !etcd_field_is_list(&txn->in, json, "failure"))
        return VERDICT_FAULT;
    if (tests > TABLE_OPS_MAX || json_array_size(success) > TABLE_OPS_MAX ||
        json_array_size(failure) > TABLE_OPS_MAX)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "etcdserver: too many operations in txn request");
    txn->asked =
        etcd_ask_new(call, (unsigned)(json_array_size(success) + json_array_size(failure)));
    if (!txn->asked)
        return VERDICT_FAULT;
    txn->asked->then_count = (uint16_t)json_array_size(success);
    txn->asked->else_count = (uint16_t)json_array_size(failure);
    for (size_t i = 0; i < tests; i++)
        if (!txn_test(txn, json_array_get(compare, i)))
            return VERDICT_FAULT;
    table_build_then(&txn->ask);
    if (!txn_part(txn, success, txn->asked->acts))
        return VERDICT_FAULT;
    table_build_else(&txn->ask);
    if (!txn_part(txn, failure, txn->asked->acts + txn->asked->then_count))
        return VERDICT_FAULT;
    return etcd_ask_change(call, &txn->ask);
}

enum edge_verdict etcd_txn(struct edge_call *call, struct slice body)
{
    enum edge_verdict verdict = VERDICT_FAULT;
    size_t size = 4 * body.size + 256; /* the shortest test or act has a quarter of its size */
    buffer_auto room = {.max = 4 * ETCD_BODY_MAX + 256};
    SCRATCH struct txn txn;

    if (etcd_in_open(&txn.in, call, body) &&
        (buffer_reserve(&room, size) ||
         etcd_refuse(&txn.in, PROBLEM_OVERLOADED, "out of memory"))) {
        table_build_begin(&txn.ask, room.data, size);
        verdict = txn_read(&txn, call, txn.in.json);
    }
    etcd_in_close(&txn.in);
    return verdict;
}

/* --- the answer */

/* A result is in an object of its own, with the revision. */
static json_t *txn_response(const struct edge *edge, const struct etcd_act *act,
                            struct table_reply *reply, uint64_t revision)
{
    const char *name = act->verb == TABLE_GET   ? "response_range"
                       : act->verb == TABLE_PUT ? "response_put"
                                                : "response_delete_range";
    json_t *body = json_object(), *header = json_object();

    etcd_revision(edge, header, "revision", revision);
    edge_json_put(body, "header", header);
    if (reply->outcome != TABLE_REPEATED)
        etcd_act_show(edge, act, reply, body);
    return EDGE_JSON({name, body});
}

/* Tells whether the results of what was done before can be told all the same. */
static bool txn_is_told(const struct etcd_act *acts, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (acts[i].verb != TABLE_PUT || acts[i].wants_old)
            return false;
    return true;
}

void etcd_txn_reply(struct edge_answer *answer, const struct result *result)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);
    const struct etcd_act *acts = ask->acts;
    json_t *body;
    struct table_reply reply;
    unsigned count;

    if (!etcd_reply_open(answer, result, &reply))
        return;
    count = reply.is_then ? ask->then_count : ask->else_count;
    acts += reply.is_then ? 0 : ask->then_count;
    if (reply.outcome == TABLE_REPEATED && !txn_is_told(acts, count)) {
        etcd_error(answer, ETCD_LOST);
        return;
    }
    body = etcd_document(answer->edge, result->revision);
    if (reply.is_then)
        edge_json_put(body, "succeeded", json_true());
    for (unsigned i = 0; i < count; i++)
        etcd_append(body, "responses",
                    txn_response(answer->edge, &acts[i], &reply, result->revision));
    etcd_send(answer, body);
}
