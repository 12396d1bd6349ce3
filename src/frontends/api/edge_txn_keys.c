/* edge_txn_keys.c: POST /v1/txn/{ns}: keys of a strong namespace, and entries of its tables, change
 * in one step (docs/reference/transactions.md):
 *
 *   {"if":   [{"name":"a", "data":"10"}, {"table":"orders", "name":"7", "exists":false}],
 *    "then": [{"put":"a", "data":"9"}, {"table":"orders", "put":"7", "data":"chair"}],
 *    "else": [{"get":"a"}]}
 *
 * The document falls into one for each key or table, in the same words. Those of tables are
 * compiled by edge_txn.c, those of keys become steps (edit.h). */
#include <stdlib.h>

#include "edge_txn.h"
#include "edit.h"
#include "redis.h"
#include "txn.h"

#define PART_ROOM 256u               /* bytes that a key or an act takes beside those of its text */
#define KEYS_MAX (3 * TABLE_OPS_MAX) /* each condition and each act may name another */

/* The acts in the order of the request, as the key or table that each is about. */
struct keys_order {
    uint16_t count[2], part[2][TABLE_OPS_MAX]; /* `else` first */
    enum edit_kind did[2][TABLE_OPS_MAX];
    bool is_table[KEYS_MAX];
    struct writer out; /* over the bytes behind this */
};

/* --- one document for each key or table */

/* The name of the key, or NULL. */
static const char *keys_named(const json_t *item)
{
    static const char *const FIELDS[] = {"name", "put", "get", "delete"};
    const char *name = NULL;

    for (unsigned i = 0; i < 4 && !name; i++)
        name = json_string_value(json_object_get(item, FIELDS[i]));
    return name;
}

/* Finds the document of an item, or begins it: {"at": its number, "if": [], ...}. */
static json_t *keys_document(struct edge_call *call, json_t *documents, const json_t *item,
                             bool is_table)
{
    const char *name =
        is_table ? json_string_value(json_object_get(item, "table")) : keys_named(item);
    char id[KEY_SIZE_MAX + 2] = {is_table ? 't' : 'k'};
    json_t *document;

    if (!name) {
        (void)edge_call_invalid(
            call,
            "each condition or operation must name a key, or a \"table\" and one of its entries",
            "{\"put\":\"key\",\"data\":\"value\"}");
        return NULL;
    }
    if (!edge_key_check(call->fault, slice_text(name)))
        return NULL;
    memcpy(id + 1, name, strlen(name));
    document = json_object_get(documents, id);
    if (!document) {
        document = json_pack("{s:i, s:s, s:[], s:[], s:[]}", "at", (int)json_object_size(documents),
                             "id", id, "if", "then", "else");
        (void)json_object_set_new(documents, id, document);
    }
    return document;
}

static bool keys_sort(struct edge_call *call, json_t *documents, const json_t *whole,
                      struct keys_order *order)
{
    static const char *const LISTS[] = {"else", "then", "if"};
    const json_t *item;
    size_t i;

    for (unsigned list = 0; list < 3; list++) {
        const json_t *items = json_object_get(whole, LISTS[list]);

        if (items && (!json_is_array(items) || json_array_size(items) > TABLE_OPS_MAX))
            return edge_call_invalid(
                call, "`if`, `then` and `else` must be lists of up to 128 objects", NULL);
        json_array_foreach (items, i, item) {
            bool is_table = json_object_get(item, "table") != NULL;
            json_t *copy, *document = keys_document(call, documents, item, is_table);

            if (!document)
                return false;
            copy = json_copy((json_t *)(uintptr_t)item);
            (void)json_object_del(copy, "table");
            edge_json_add(json_object_get(document, LISTS[list]), copy);
            if (list == 2)
                continue;
            order->did[list][order->count[list]] = json_object_get(item, "put")   ? EDIT_SET
                                                   : json_object_get(item, "get") ? EDIT_GET
                                                                                  : EDIT_DELETE;
            order->part[list][order->count[list]++] =
                (uint16_t)json_integer_value(json_object_get(document, "at"));
        }
    }
    return true;
}

/* --- a key as steps */

static bool keys_test(struct edge_call *call, const json_t *item, struct buffer *bytes,
                      struct edit_step *step)
{
    const json_t *exists = json_object_get(item, "exists");
    const json_t *revision = json_object_get(item, "revision");
    uint64_t number = 0;

    if (edge_json_unknown(item, "name exists revision data data_b64") ||
        json_object_size(item) != 2)
        return edge_call_invalid(call, "a condition on a key must compare exactly one field",
                                 "exists, data, data_b64 or revision");
    if (exists) {
        step->kind = EDIT_IF_EXISTS;
        step->flags = json_is_true(exists) ? 0 : EDIT_NX;
        return json_is_boolean(exists) ||
               edge_call_invalid(call, "`exists` must be true or false", NULL);
    }
    if (revision) {
        step->kind = EDIT_IF_REVISION;
        if (!edge_txn_number(revision, &number) || number > INT64_MAX)
            return edge_call_invalid(call, "a revision must be a number, with or without quotes",
                                     NULL);
        step->number = (int64_t)number;
        if (number == 0) /* absent, whether or not a tombstone is left */
            *step = (struct edit_step){.kind = EDIT_IF_EXISTS, .flags = EDIT_NX};
        return true;
    }
    step->kind = EDIT_IF_TEXT;
    return edge_txn_data(call, item, bytes, &step->text);
}

static bool keys_is_permanent(const json_t *item)
{
    return slice_equal(edge_json_field(item, "ttl"), slice_text("none"));
}

/* Appends a step that removes the default TTL of the namespace. */
static void keys_persist(struct writer *out)
{
    const struct slice args[] = {slice_text("persist"), SLICE_NONE}; /* the part names the key */
    struct writer command = writer_local(16);

    redis_call_put(&command, args, 2);
    edit_put(out, &(struct edit_step){
                      .kind = EDIT_CALL, .flags = EDIT_QUIET, .text = writer_done(&command)});
}

static bool keys_act(struct edge_call *call, const json_t *item, struct buffer *bytes,
                     struct edit_step *step)
{
    uint64_t ttl;

    if (json_object_get(item, "put")) {
        step->kind = EDIT_SET;
        if (json_object_get(item, "ttl") && !keys_is_permanent(item)) {
            step->flags = EDIT_TTL;
            if (!edge_duration_ms(edge_json_field(item, "ttl"), &ttl) || ttl < TTL_MIN_MS ||
                ttl > TTL_MAX_MS)
                return edge_call_invalid(
                    call, "`ttl` must be none, or a duration such as 2h of at least 1s", NULL);
            step->number = (int64_t)ttl;
        }
        if (!edge_json_unknown(item, "put data data_b64 ttl"))
            return edge_txn_data(call, item, bytes, &step->text);
    }
    step->kind = json_object_get(item, "get") ? EDIT_GET : EDIT_DELETE;
    if (json_object_get(item, "delete"))
        edge_audit_keys(call->conn, http_conn(call->conn)->token, call->op->ns, 1);
    return !edge_json_unknown(item, "get delete") ||
           edge_call_invalid(call, "an operation on a key must be `put`, `get` or `delete`",
                             "{\"put\":\"key\",\"data\":\"value\"}, optionally with \"ttl\"");
}

static bool keys_steps(struct edge_call *call, const json_t *items, bool is_test,
                       struct writer *out)
{
    buffer_auto bytes = {.max = VALUE_SIZE_MAX};
    const json_t *item;
    bool is_good = true;
    size_t i;

    json_array_foreach (items, i, item) {
        struct edit_step step = {.kind = EDIT_GET};

        is_good = is_good && (is_test ? keys_test : keys_act)(call, item, &bytes, &step);
        if (is_good)
            edit_put(out, &step);
        if (is_good && keys_is_permanent(item))
            keys_persist(out);
    }
    return is_good;
}

/* --- the request */

/* Writes the part of a key or table; its slices lie in front of it, in the same room. */
static bool keys_part(struct edge_call *call, const json_t *document, struct writer *work,
                      struct txn_part *part)
{
    const char *id = json_string_value(json_object_get(document, "id"));
    json_auto_t *whole = json_copy((json_t *)(uintptr_t)document);
    size_t from = work->size;
    bool is_good;

    *part = (struct txn_part){.ns = call->op->ns, .key = slice_text(id + 1), .type = UPDATE_EDIT};
    (void)json_object_del(whole, "at");
    (void)json_object_del(whole, "id");
    if (id[0] == 't') {
        part->type = TYPE_TABLE;
        is_good = edge_txn_compile(call, part->key, whole, work);
    } else {
        is_good = keys_steps(call, json_object_get(whole, "if"), true, work) &&
                  keys_steps(call, json_object_get(whole, "then"), false, work);
    }
    part->then = slice_of(work->data + from, work->size - from);
    from = work->size;
    if (id[0] == 'k')
        is_good = is_good && keys_steps(call, json_object_get(whole, "else"), false, work);
    part->other = slice_of(work->data + from, work->size - from);
    return is_good && (!work->is_full || edge_call_invalid(call, "the request is too long", NULL));
}

static bool keys_request(struct edge_call *call, json_t *documents, size_t size,
                         struct keys_order *order)
{
    void *room = malloc(size);
    struct writer work = writer_over(room, room ? size : 0);
    struct txn_part part;
    bool is_good = json_object_size(documents) > 0 ||
                   edge_call_invalid(call, "the transaction is empty", NULL);
    const char *id;
    json_t *document;
    unsigned at = 0;

    json_object_foreach (documents, id, document) {
        if (!is_good)
            break;
        order->is_table[at++] = id[0] == 't';
        work.size = 0;
        is_good = keys_part(call, document, &work, &part);
        txn_part_put(&order->out, &part);
    }
    free(room);
    return is_good;
}

enum edge_verdict edge_txn_keys(struct edge_call *call)
{
    edge_kv_kind(call, OP_UPDATE);
    call->op->kv.update = UPDATE_TXN;
    call->op->kv.is_multi_row = call->op->kv.returns_value = true;
    return edge_call_ns(call) && edge_kv_common(call) ? VERDICT_OP : VERDICT_FAULT;
}

enum edge_verdict edge_txn_keys_body(struct edge_call *call, struct slice body)
{
    size_t size = body.size + (3 * TABLE_OPS_MAX + 1) * PART_ROOM;
    json_auto_t *whole = edge_json_read(call, body), *documents = json_object();
    struct keys_order *order = calloc(1, sizeof *order + 2 * size);
    bool is_good = whole && documents && order;

    call->slot->route_data = order;
    if (is_good)
        order->out = writer_over(order + 1, 2 * size);
    is_good = is_good &&
              (!edge_json_unknown(whole, "if then else") ||
               edge_call_invalid(call, "allowed fields: if then else", NULL)) &&
              keys_sort(call, documents, whole, order) &&
              keys_request(call, documents, size, order);
    if (is_good)
        call->op->kv.body = writer_done(&order->out);
    return is_good ? VERDICT_OP : VERDICT_FAULT;
}

/* --- the reply */

static json_t *keys_result(enum edit_kind did, struct reader *in)
{
    struct edit_answer answer = edit_take_answer(in);
    json_t *object = json_object();

    edge_json_put(object, "did",
                  json_string(did == EDIT_SET   ? "put"
                              : did == EDIT_GET ? "get"
                                                : "delete"));
    if (did == EDIT_GET)
        edge_json_put(object, "found", json_boolean(answer.kind == ANSWER_TEXT));
    if (answer.kind == ANSWER_TEXT)
        edge_json_data(object, answer.text);
    if (did == EDIT_DELETE)
        edge_json_put(object, "deleted", json_integer(answer.number));
    return object;
}

/* The answers of keys and tables, each of which is read as far as its acts have been told. */
struct keys_answers {
    struct reader keys[KEYS_MAX];
    struct table_reply tables[KEYS_MAX];
};

static json_t *keys_results(const struct keys_order *order, struct txn_reply *reply)
{
    struct keys_answers *answers = calloc(1, sizeof *answers);
    json_t *results = json_array();
    bool side = reply->is_then;

    for (uint32_t i = 0; answers && i < KEYS_MAX && reader_left(&reply->in) > 0; i++) {
        struct slice answer = txn_answer_take(reply);

        answers->keys[i] = reader_over(answer);
        if (order->is_table[i])
            (void)table_reply_open(answer, &answers->tables[i]);
    }
    for (uint16_t i = 0; answers && i < order->count[side]; i++) {
        uint16_t part = order->part[side][i];

        edge_json_add(results, order->is_table[part]
                                   ? edge_txn_result(&answers->tables[part])
                                   : keys_result(order->did[side][i], &answers->keys[part]));
    }
    free(answers);
    return results;
}

void edge_txn_keys_reply(struct edge_answer *answer, const struct result *result)
{
    const struct keys_order *order = answer->slot->route_data;
    struct txn_reply reply;
    json_t *body;

    if (result->status == STATUS_CONFLICT || result->status == STATUS_TOO_LARGE) {
        edge_txn_refuse(answer, result->status == STATUS_CONFLICT ? TABLE_LEASE_GONE : TABLE_FULL,
                        result);
        return;
    }
    if (result->status != STATUS_OK || result->value_count == 0 ||
        !txn_reply_open(result->values[0].body, &reply)) {
        edge_answer_refuse(answer, result);
        return;
    }
    body = json_object();
    edge_json_put(body, "succeeded", json_boolean(reply.is_then));
    if (reply.is_repeated) /* it was done by an earlier try, whose answer got lost */
        edge_json_put(body, "repeated", json_true());
    edge_json_put(body, "results", reply.is_repeated ? json_array() : keys_results(order, &reply));
    edge_json_reply(answer, 200, result, body);
}
