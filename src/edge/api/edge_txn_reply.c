/* edge_txn_reply.c: what came of a transaction, and the entries and events of a table. Numbers of
 * 64 bits are text: JavaScript would round them. */
#include "edge_txn.h"

json_t *edge_txn_revision(uint64_t number)
{
    char text[EDGE_NUMBER_TEXT];

    return json_string(edge_text_number(text, number));
}

static json_t *txn_entry(const struct table_entry *entry)
{
    json_t *object = json_object();

    edge_json_bytes(object, "name", "name_b64", entry->name);
    edge_json_data(object, entry->value);
    edge_json_put(object, "created", edge_txn_revision(entry->created));
    edge_json_put(object, "changed", edge_txn_revision(entry->changed));
    edge_json_put(object, "version", json_integer(entry->version));
    if (entry->lease)
        edge_json_put(object, "lease", edge_txn_revision(entry->lease));
    return object;
}

/* --- a transaction */

json_t *edge_txn_result(struct table_reply *reply)
{
    static const char *const NAMES[] = {
        [TABLE_GET] = "get",     [TABLE_PUT] = "put",     [TABLE_DELETE] = "delete",
        [TABLE_GRANT] = "grant", [TABLE_RENEW] = "renew", [TABLE_REVOKE] = "revoke"};
    json_t *object = json_object(), *entries = json_array();
    struct table_result result;
    struct table_entry entry;

    if (!table_reply_result(reply, &result) || result.kind > TABLE_REVOKE)
        return object;
    edge_json_put(object, "did", json_string(NAMES[result.kind]));
    if (result.kind == TABLE_DELETE)
        edge_json_put(object, "deleted", json_integer(result.total));
    if (result.lease)
        edge_json_put(object, "lease", edge_txn_revision(result.lease));
    if (result.ttl_ms)
        edge_json_put(object, "ttl_ms", json_integer(result.ttl_ms));
    if (result.kind >= TABLE_GRANT)
        edge_json_put(object, "found", json_boolean(!result.is_missing));
    for (uint32_t i = 0; i < result.count && table_reply_entry(reply, &entry); i++)
        (void)json_array_append_new(entries, txn_entry(&entry));
    if (result.kind == TABLE_GET)
        edge_json_put(object, "entries", entries);
    else
        json_decref(entries);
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
    body = json_object();
    results = json_array();
    edge_json_put(body, "succeeded",
                  json_boolean(reply.outcome == TABLE_REPEATED ? reply.is_then : reply.outcome));
    edge_json_put(body, "revision", edge_txn_revision(reply.revision));
    if (reply.outcome == TABLE_REPEATED) /* it was done by an earlier try, whose answer got lost */
        edge_json_put(body, "repeated", json_true());
    for (uint16_t i = 0; i < reply.count; i++)
        (void)json_array_append_new(results, edge_txn_result(&reply));
    edge_json_put(body, "results", results);
    edge_json_reply(answer, 200, result, body);
}

void edge_txn_mismatch(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;

    if (result->types == 1u << TYPE_TABLE) {
        edge_fault_set(&fault, PROBLEM_TYPE_MISMATCH, "the key is a lock that is currently held",
                       NULL);
        edge_fault_hint(&fault, "use another key, or change this one through /v1/locks/", NULL);
    } else {
        edge_fault_set(&fault, PROBLEM_TYPE_MISMATCH, "the key holds a plain value, not a table",
                       NULL);
        edge_fault_hint(&fault, "use another key; `DELETE /v1/kv/NS/KEY` removes this one", NULL);
    }
    edge_answer_fault(answer, &fault, result);
}

/* --- reading */

static json_t *table_event(const struct table_event *event)
{
    json_t *object = event->is_delete ? json_object() : txn_entry(&event->entry);

    edge_json_put(object, "event", json_string(event->is_delete ? "delete" : "put"));
    if (event->is_delete)
        edge_json_bytes(object, "name", "name_b64", event->entry.name);
    edge_json_put(object, "revision", edge_txn_revision(event->revision));
    return object;
}

json_t *edge_table_events(const struct table *table, struct slice prefix, uint64_t since)
{
    json_t *events = json_array();

    for (uint32_t i = 0; i < table->event_count; i++)
        if (table->events[i].revision > since &&
            slice_has_prefix(table->events[i].entry.name, prefix))
            (void)json_array_append_new(events, table_event(&table->events[i]));
    return events;
}

json_t *edge_table_entries(const struct table *table, struct slice prefix)
{
    json_t *entries = json_array();

    for (uint32_t i = 0; i < table->entry_count; i++)
        if (slice_has_prefix(table->entries[i].name, prefix))
            (void)json_array_append_new(entries, txn_entry(&table->entries[i]));
    return entries;
}
