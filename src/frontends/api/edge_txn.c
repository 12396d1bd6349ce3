/* edge_txn.c: POST /v1/txn/{ns}/{table...}: entries of a table are looked at and changed in one
 * step (docs/reference/tables.md). The document becomes a request as table.h spells them:
 *
 *   {"if":   [{"name":"stock", "version":3}],
 *    "then": [{"put":"stock", "data":"9"}, {"delete":"cart/7/", "prefix":true}],
 *    "else": [{"get":"stock"}]} */
#include <stdlib.h>

#include "edge_txn.h"

/* The document on its way into a request. */
struct txn_in {
    struct edge_call *call;
    struct slice table; /* its key */
    struct table_builder ask;
    struct buffer bytes; /* what was base64 */
    bool has_grant;      /* in the present list */
};

bool edge_txn_number(const json_t *value, uint64_t *number)
{
    if (json_is_string(value))
        return json_string_length(value) > 0 && edge_decimal(edge_json_slice(value), number);
    *number = (uint64_t)json_integer_value(value);
    return json_is_integer(value) && json_integer_value(value) >= 0;
}

/* Fields that a part has beside those its kind knows are mistakes. */
static bool txn_knows(struct txn_in *in, const json_t *part, const char *fields)
{
    const char *name = edge_json_unknown(part, fields);
    char told[40];

    if (!name)
        return true;
    (void)edge_call_fault(in->call, PROBLEM_BAD_REQUEST, "the field \"",
                          edge_text_copy(told, sizeof told, slice_text(name)),
                          "\" is not allowed here");
    edge_fault_hint(in->call->fault, "allowed fields: ", fields, NULL);
    return false;
}

bool edge_txn_data(struct edge_call *call, const json_t *part, struct buffer *bytes,
                   struct slice *data)
{
    const json_t *code = json_object_get(part, "data_b64"), *text = json_object_get(part, "data");

    buffer_clear(bytes, EDGE_KEEP_MAX);
    *data = edge_json_field(part, "data");
    if (json_is_number(text))
        return edge_call_invalid(call, "`data` must be a string: put the number in quotes", NULL);
    if ((code != NULL) == (text != NULL) || (text && !json_is_string(text)))
        return edge_call_invalid(
            call, "give the value either as a string in \"data\" or as base64 in \"data_b64\"",
            NULL);
    if (code && !edge_base64_plain(bytes, edge_json_field(part, "data_b64"), data))
        return edge_call_invalid(call, "data_b64 is not padded base64", NULL);
    return true;
}

/* The entry, or with "prefix" all that begin so. `room`: TABLE_NAME_MAX bytes. */
static bool txn_range(struct txn_in *in, const json_t *part, const char *field,
                      struct table_range *range, uint8_t *room)
{
    struct slice name = edge_json_field(part, field);
    bool is_prefix = json_is_true(json_object_get(part, "prefix"));

    if (!json_is_string(json_object_get(part, field)) || name.size > TABLE_NAME_MAX ||
        (name.size == 0 && !is_prefix))
        return edge_call_invalid(in->call, "an entry name must have 1 to 1024 bytes", NULL);
    *range = is_prefix ? table_range_of(name, room) : (struct table_range){name, SLICE_NONE};
    return true;
}

/* --- tests */

static const struct {
    const char *name;
    enum table_field field;
} TXN_FIELDS[] = {{"version", TABLE_VERSION},
                  {"created", TABLE_CREATED},
                  {"changed", TABLE_CHANGED},
                  {"lease", TABLE_LEASE}};

static bool txn_relation(struct txn_in *in, const json_t *part, struct table_condition *test)
{
    static const char *const WORDS[] = {"=", "!=", "<", ">"};
    const json_t *is = json_object_get(part, "is");

    if (!is)
        return true;
    for (unsigned i = 0; i < 4; i++)
        if (json_is_string(is) && strcmp(json_string_value(is), WORDS[i]) == 0) {
            test->relation = (enum table_relation)i;
            return true;
        }
    return edge_call_invalid(in->call, "\"is\" must be one of = != < >", NULL);
}

static bool txn_test(struct txn_in *in, const json_t *part)
{
    struct table_condition test = {.field = TABLE_VERSION};
    const json_t *exists = json_object_get(part, "exists"), *value;
    uint8_t room[TABLE_NAME_MAX];
    unsigned count = json_is_boolean(exists);

    if (!txn_knows(in, part, "name prefix exists data data_b64 version created changed lease is") ||
        !txn_range(in, part, "name", &test.range, room) || !txn_relation(in, part, &test))
        return false;
    if (exists && test.relation != TABLE_EQUAL)
        return edge_call_invalid(in->call, "`exists` can only be compared with =", NULL);
    if (json_is_boolean(exists))
        test.relation = json_is_true(exists) ? TABLE_GREATER : TABLE_EQUAL;
    for (unsigned i = 0; i < sizeof TXN_FIELDS / sizeof *TXN_FIELDS; i++) {
        value = json_object_get(part, TXN_FIELDS[i].name);
        if (!value)
            continue;
        count++;
        test.field = TXN_FIELDS[i].field;
        if (!edge_txn_number(value, &test.number))
            return edge_call_invalid(
                in->call, "versions, revisions and leases must be numbers, with or without quotes",
                NULL);
    }
    if (json_object_get(part, "data") || json_object_get(part, "data_b64")) {
        count++;
        test.field = TABLE_VALUE;
        if (!edge_txn_data(in->call, part, &in->bytes, &test.value))
            return false;
    }
    if (exists && !json_is_boolean(exists))
        return edge_call_invalid(in->call, "`exists` must be true or false, without quotes", NULL);
    if (count != 1)
        return edge_call_invalid(in->call, "a condition must compare exactly one field",
                                 "exists, data, data_b64, version, created, changed or lease");
    table_build_if(&in->ask, &test);
    return true;
}

/* --- acts */

/* A lease by its number; "new": the one that this request grants. */
static bool txn_lease(struct txn_in *in, const json_t *value, struct table_op *act)
{
    if (!value)
        return true;
    if (json_is_string(value) && strcmp(json_string_value(value), "new") == 0) {
        if (!in->has_grant)
            return edge_call_invalid(
                in->call,
                "the lease \"new\" requires an earlier `grant` operation in the same request",
                "{\"grant\":\"10s\"}");
        act->flags |= TABLE_SEQUENTIAL;
    } else if (!edge_txn_number(value, &act->lease) || act->lease == 0)
        return edge_call_invalid(in->call, "a lease must be a number or \"new\"", NULL);
    return true;
}

static bool txn_put(struct txn_in *in, const json_t *part, struct table_op *act, uint8_t *room)
{
    act->kind = TABLE_PUT;
    return txn_knows(in, part, "put data data_b64 lease") &&
           txn_range(in, part, "put", &act->range, room) &&
           edge_txn_data(in->call, part, &in->bytes, &act->value) &&
           txn_lease(in, json_object_get(part, "lease"), act);
}

static bool txn_get(struct txn_in *in, const json_t *part, struct table_op *act, uint8_t *room)
{
    act->kind = TABLE_GET;
    return txn_knows(in, part, "get prefix") && txn_range(in, part, "get", &act->range, room);
}

static bool txn_delete(struct txn_in *in, const json_t *part, struct table_op *act, uint8_t *room)
{
    struct edge_conn *conn = in->call->conn;

    act->kind = TABLE_DELETE;
    if (!txn_knows(in, part, "delete prefix") || !txn_range(in, part, "delete", &act->range, room))
        return false;
    if (!json_is_true(json_object_get(part, "prefix"))) {
        edge_audit_keys(conn, http_conn(conn)->token, in->call->op->ns, 1);
        return true;
    }
    edge_audit_next_target(conn, "prefix.txn", http_conn(conn)->token);
    edge_audit_target(conn, in->call->op->ns);
    edge_audit_target(conn, slice_text("/"));
    edge_audit_target(conn, in->table);
    edge_audit_target(conn, slice_text("/"));
    edge_audit_target(conn, edge_json_field(part, "delete"));
    return true;
}

static bool txn_grant(struct txn_in *in, const json_t *part, struct table_op *act, uint8_t *room)
{
    uint64_t ttl;

    (void)room;
    act->kind = TABLE_GRANT;
    act->flags = TABLE_SEQUENTIAL;
    if (!txn_knows(in, part, "grant"))
        return false;
    if (!edge_duration_ms(edge_json_field(part, "grant"), &ttl) || ttl < TABLE_TTL_MIN_MS ||
        ttl > TABLE_TTL_MAX_MS)
        return edge_call_invalid(in->call, "a lease must last from 1s to 7d", NULL);
    act->ttl_ms = (uint32_t)ttl;
    in->has_grant = true;
    return true;
}

static bool txn_renew(struct txn_in *in, const json_t *part, struct table_op *act, uint8_t *room)
{
    const json_t *renew = json_object_get(part, "renew");

    (void)room;
    act->kind = renew ? TABLE_RENEW : TABLE_REVOKE;
    return txn_knows(in, part, renew ? "renew" : "revoke") &&
           txn_lease(in, renew ? renew : json_object_get(part, "revoke"), act) &&
           (!(act->flags & TABLE_SEQUENTIAL) ||
            edge_call_invalid(in->call, "the lease \"new\" cannot be renewed or revoked", NULL));
}

static bool txn_act(struct txn_in *in, const json_t *part)
{
    static const struct {
        const char *name;
        bool (*read)(struct txn_in *in, const json_t *part, struct table_op *act, uint8_t *room);
    } VERBS[] = {{"put", txn_put},     {"get", txn_get},     {"delete", txn_delete},
                 {"grant", txn_grant}, {"renew", txn_renew}, {"revoke", txn_renew}};
    struct table_op act = {.kind = TABLE_GET};
    uint8_t room[TABLE_NAME_MAX];

    for (unsigned i = 0; i < sizeof VERBS / sizeof *VERBS; i++) {
        if (!json_object_get(part, VERBS[i].name))
            continue;
        if (!VERBS[i].read(in, part, &act, room))
            return false;
        table_build_op(&in->ask, &act);
        return true;
    }
    return edge_call_invalid(
        in->call, "an operation must be `put`, `get`, `delete`, `grant`, `renew` or `revoke`",
        "{\"put\":\"name\",\"data\":\"value\"}");
}

/* --- the document */

static bool txn_list(struct txn_in *in, const json_t *list,
                     bool (*read)(struct txn_in *, const json_t *))
{
    const json_t *part;
    size_t i;

    if (list && (!json_is_array(list) || json_array_size(list) > TABLE_OPS_MAX))
        return edge_call_invalid(
            in->call, "`if`, `then` and `else` must be lists of up to 128 objects", NULL);
    json_array_foreach (list, i, part) {
        if (!json_is_object(part))
            return edge_call_invalid(
                in->call, "`if`, `then` and `else` must be lists of up to 128 objects", NULL);
        if (!read(in, part))
            return false;
    }
    return true;
}

static bool txn_read(struct txn_in *in, const json_t *document)
{
    if (!txn_knows(in, document, "if then else") ||
        !txn_list(in, json_object_get(document, "if"), txn_test))
        return false;
    table_build_then(&in->ask);
    if (!txn_list(in, json_object_get(document, "then"), txn_act))
        return false;
    table_build_else(&in->ask);
    in->has_grant = false;
    return txn_list(in, json_object_get(document, "else"), txn_act) &&
           (!in->ask.out.is_full || edge_call_invalid(in->call, "the request is too long", NULL));
}

bool edge_txn_compile(struct edge_call *call, struct slice table, const json_t *document,
                      struct writer *out)
{
    struct txn_in in = {.call = call, .table = table};
    bool is_good;

    buffer_init(&in.bytes, VALUE_SIZE_MAX);
    table_build_begin(&in.ask, out->data + out->size, out->capacity - out->size);
    is_good = txn_read(&in, document);
    buffer_close(&in.bytes);
    out->size += table_build_end(&in.ask).size;
    return is_good;
}

enum edge_verdict edge_txn(struct edge_call *call)
{
    edge_kv_kind(call, OP_UPDATE);
    call->op->kv.update = UPDATE_TABLE;
    call->op->kv.returns_value = true;
    return edge_kv_target(call) ? VERDICT_OP : VERDICT_FAULT;
}

enum edge_verdict edge_txn_body(struct edge_call *call, struct slice body)
{
    size_t size = body.size + EDGE_TXN_ROOM; /* numbers and lengths take more than in the text */
    json_auto_t *document = edge_json_read(call, body);
    struct writer out;
    bool is_good;

    if (!document)
        return VERDICT_FAULT;
    call->slot->route_data = malloc(size);
    out = writer_over(call->slot->route_data, call->slot->route_data ? size : 0);
    is_good = edge_txn_compile(call, call->op->key, document, &out);
    call->op->kv.body = writer_done(&out);
    return is_good ? VERDICT_OP : VERDICT_FAULT;
}

/* --- what came of a transaction, and the entries and events of a table. Numbers of
 * 64 bits are text: JavaScript would round them. */

static json_t *txn_entry(const struct table_entry *entry)
{
    json_t *object = json_object();

    edge_json_bytes(object, "name", "name_b64", entry->name);
    edge_json_data(object, entry->value);
    edge_json_put(object, "created", edge_json_decimal(entry->created));
    edge_json_put(object, "changed", edge_json_decimal(entry->changed));
    edge_json_put(object, "version", json_integer(entry->version));
    if (entry->lease)
        edge_json_put(object, "lease", edge_json_decimal(entry->lease));
    return object;
}

/* --- a transaction */

json_t *edge_txn_result(struct table_reply *reply)
{
    static const char *const NAMES[] = {[TABLE_GET] = "get",       [TABLE_PUT] = "put",
                                        [TABLE_DELETE] = "delete", [TABLE_GRANT] = "grant",
                                        [TABLE_RENEW] = "renew",   [TABLE_REVOKE] = "revoke"};
    json_auto_t *entries = json_array();
    json_t *object = json_object();
    struct table_result result;
    struct table_entry entry;

    if (!table_reply_result(reply, &result) || result.kind > TABLE_REVOKE)
        return object;
    edge_json_put(object, "did", json_string(NAMES[result.kind]));
    if (result.kind == TABLE_DELETE)
        edge_json_put(object, "deleted", json_integer(result.total));
    if (result.lease)
        edge_json_put(object, "lease", edge_json_decimal(result.lease));
    if (result.ttl_ms)
        edge_json_put(object, "ttl_ms", json_integer(result.ttl_ms));
    if (result.kind >= TABLE_GRANT)
        edge_json_put(object, "found", json_boolean(!result.is_missing));
    for (uint32_t i = 0; i < result.count && table_reply_entry(reply, &entry); i++)
        edge_json_add(entries, txn_entry(&entry));
    if (result.kind == TABLE_GET)
        edge_json_put(object, "entries", json_incref(entries));
    return object;
}

void edge_txn_refuse(struct edge_answer *answer, enum table_outcome end,
                     const struct result *result)
{
    struct edge_fault fault;

    if (end == TABLE_LEASE_GONE)
        edge_fault_set(&fault, PROBLEM_CONFLICT,
                       "a lease in the request has expired or was revoked", NULL);
    else
        edge_fault_set(&fault, PROBLEM_TOO_LARGE,
                       "a table holds at most 1,000 entries and 256 KiB; a response is limited to "
                       "1 MiB for a table and 8 MiB for a transaction",
                       NULL);
    edge_answer_fault(answer, &fault, result);
}

void edge_txn_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *body, *results;
    bool is_repeated;
    struct table_reply reply;

    if (result->status == STATUS_TYPE) {
        edge_txn_mismatch(answer, result);
        return;
    }
    if (result->status != STATUS_OK || result->value_count == 0 ||
        !table_reply_open(result->values[0].body, &reply)) {
        edge_answer_refuse(answer, result);
        return;
    }
    if (reply.outcome == TABLE_LEASE_GONE || reply.outcome == TABLE_FULL) {
        edge_txn_refuse(answer, reply.outcome, result);
        return;
    }
    results = json_array();
    for (uint16_t i = 0; i < reply.count; i++)
        edge_json_add(results, edge_txn_result(&reply));
    is_repeated =
        reply.outcome == TABLE_REPEATED; /* done by an earlier try, whose answer got lost */
    body = json_object();
    edge_json_put(body, "succeeded", json_boolean(is_repeated ? reply.is_then : reply.outcome));
    edge_json_put(body, "revision", edge_json_decimal(reply.revision));
    if (is_repeated)
        edge_json_put(body, "repeated", json_true());
    edge_json_put(body, "results", results);
    edge_json_reply(answer, 200, result, body);
}

void edge_txn_mismatch(struct edge_answer *answer, const struct result *result)
{
    if (result->types == 1u << TYPE_TABLE)
        edge_answer_problem(answer, result, PROBLEM_TYPE_MISMATCH,
                            "the key is a lock that is currently held",
                            "use another key, or change this one through /v1/locks/");
    else
        edge_answer_problem(answer, result, PROBLEM_TYPE_MISMATCH,
                            "the key holds a plain value, not a table",
                            "use another key; `DELETE /v1/kv/NS/KEY` removes this one");
}

/* --- reading */

static json_t *table_event(const struct table_event *event)
{
    json_t *object = event->is_delete ? json_object() : txn_entry(&event->entry);

    edge_json_put(object, "event", json_string(event->is_delete ? "delete" : "put"));
    if (event->is_delete)
        edge_json_bytes(object, "name", "name_b64", event->entry.name);
    edge_json_put(object, "revision", edge_json_decimal(event->revision));
    return object;
}

json_t *edge_table_events(const struct table *table, struct slice prefix, uint64_t since)
{
    json_t *events = json_array();

    for (uint32_t i = 0; i < table->event_count; i++)
        if (table->events[i].revision > since &&
            slice_has_prefix(table->events[i].entry.name, prefix))
            edge_json_add(events, table_event(&table->events[i]));
    return events;
}

json_t *edge_table_entries(const struct table *table, struct slice prefix)
{
    json_t *entries = json_array();

    for (uint32_t i = 0; i < table->entry_count; i++)
        if (slice_has_prefix(table->entries[i].name, prefix))
            edge_json_add(entries, txn_entry(&table->entries[i]));
    return entries;
}
