/* edge_s3_keys.c: the routes under /v1/s3/keys. The client chooses the id and the secret of an
 * access key, so it can keep those of another server. A secret is never shown again. */
#include "edge_api_impl.h"

#define ID_SIZE_MIN 3u
#define SECRET_SIZE_MIN 8u

/* Returns whether a text has a permitted size, and only visible ASCII other than `excluded`. */
static bool key_is_word(struct slice text, size_t size_min, const char *excluded)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] > '~' || strchr(excluded, text.data[i]))
            return false;
    return text.size >= size_min && text.size <= S3_KEY_SIZE_MAX;
}

static void key_op(struct edge_call *call, enum op_kind kind)
{
    edge_kv_kind(call, kind);
    call->op->ns = slice_text(S3_KEYS_NAMESPACE);
    call->op->consistency = CONSISTENCY_QUORUM;
    call->op->sloppy = SLOPPY_NO;
}

enum edge_verdict edge_s3_key(struct edge_call *call)
{
    bool is_put = call->head->method == EDGE_PUT;

    key_op(call, is_put ? OP_PUT : OP_DELETE);
    if (!key_is_word(call->parts[0], ID_SIZE_MIN, "/,=%"))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the id of an access key must be 3 to 128 visible ASCII characters "
                               "other than / , = %");
    call->op->key = call->slot->key = edge_call_copy(call, call->parts[0]);
    call->op->condition = is_put ? CONDITION_ABSENT : CONDITION_EXISTS;
    call->op->kv.ttl_ms = is_put ? TTL_MAX_MS : 0; /* not the TTL of _default */
    return VERDICT_OP;
}

enum edge_verdict edge_s3_key_body(struct edge_call *call, struct slice body)
{
    json_t *key = edge_json_read(call, body);
    const char *name = "", *secret = "", *bucket = NULL;
    struct buffer *stored = &call->slot->base.body;
    enum edge_verdict verdict = VERDICT_OP;
    int is_read_only = 0;

    if (!key)
        return VERDICT_FAULT;
    if (json_unpack(key, "{s:s, s:s, s?s, s?b !}", "name", &name, "secret_access_key", &secret,
                    "bucket", &bucket, "read_only", &is_read_only) != 0 ||
        strlen(name) > TOKEN_NAME_MAX || !name[0] || !edge_is_utf8(slice_text(name)))
        verdict = edge_call_fault(call, PROBLEM_BAD_REQUEST,
                                  "an access key needs a `name` of 1 to 64 bytes and a "
                                  "`secret_access_key`, and may have `bucket` and `read_only`");
    else if (!key_is_word(slice_text(secret), SECRET_SIZE_MIN, ""))
        verdict = edge_call_fault(call, PROBLEM_BAD_REQUEST,
                                  "the secret must be 8 to 128 visible ASCII characters");
    else if (bucket && !edge_ns_check(call->fault, slice_text(bucket)))
        verdict = VERDICT_FAULT;
    else if (!edge_json_dump(stored, key))
        verdict = edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    json_decref(key);
    call->op->kv.body = slice_of(stored->data, stored->size);
    return verdict;
}

static json_t *key_json(struct slice id, struct slice stored, uint64_t created_ms)
{
    json_t *key = json_loadb((const char *)stored.data, stored.size, 0, NULL);
    json_t *shown = json_pack(
        "{s:o, s:O?, s:O?, s:b, s:o}", "access_key_id", edge_json_text(id), "name",
        json_object_get(key, "name"), "bucket", json_object_get(key, "bucket"), "read_only",
        json_is_true(json_object_get(key, "read_only")), "created", edge_json_time(created_ms));

    json_decref(key);
    return shown;
}

void edge_s3_key_reply(struct edge_answer *answer, const struct result *result)
{
    const struct buffer *stored = &answer->slot->base.body;
    bool is_put = answer->slot->kind == OP_PUT;
    struct edge_fault fault;

    if (result->status == STATUS_PRECONDITION || result->status == STATUS_MISSING) {
        edge_fault_set(&fault, is_put ? PROBLEM_CONFLICT : PROBLEM_NOT_FOUND,
                       is_put ? "an access key with this id exists"
                              : "there is no access key with this id",
                       NULL);
        edge_answer_fault(answer, &fault, NULL);
    } else if (result->status != STATUS_OK) {
        edge_answer_refuse(answer, result);
    } else if (is_put) {
        edge_json_reply(answer, 201, result,
                        key_json(answer->slot->key, slice_of(stored->data, stored->size),
                                 answer->edge->wall_ms));
    } else {
        edge_answer_head(answer, 204);
        edge_answer_route(answer, result);
        edge_answer_no_store(answer);
        edge_answer_empty(answer);
    }
}

enum edge_verdict edge_s3_keys(struct edge_call *call)
{
    key_op(call, OP_LIST);
    call->op->list = (struct op_list){.limit = LIST_LIMIT_MAX, .with_values = true};
    return VERDICT_OP;
}

void edge_s3_keys_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *keys;

    if (result->status != STATUS_OK) {
        edge_answer_refuse(answer, result);
        return;
    }
    keys = json_array();
    for (uint32_t i = 0; i < result->list.item_count; i++) {
        const struct result_item *item = &result->list.items[i];

        (void)json_array_append_new(keys,
                                    key_json(item->key, item->value.body, item->value.modified_ms));
    }
    edge_json_reply(answer, 200, result,
                    json_pack("{s:o, s:b}", "keys", keys, "truncated", result->list.is_truncated));
}
