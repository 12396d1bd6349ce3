/* edge_s3.c: the routes under /v1/s3, for what an operator sets up for S3 clients. */
#include "edge_admin.h"

/* --- access keys. The client chooses the id and the secret, so it can keep those of another
 * server. Only a backup requests secrets. */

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

/* The stored key has the first of its buckets in `bucket` too. */
static bool key_read_buckets(struct edge_call *call, json_t *key)
{
    json_t *one = json_object_get(key, "bucket"), *all = json_object_get(key, "buckets"), *name;
    size_t at;

    if (!all && one)
        (void)json_object_set_new(key, "buckets", all = json_pack("[O]", one));
    if (all && (json_array_size(all) < 1 || json_array_size(all) > S3_KEY_BUCKETS_MAX ||
                (one && !json_equal(one, json_array_get(all, 0)))))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "a key can have 1 to 16 `buckets`, and `bucket` must be the first");
    json_array_foreach (all, at, name)
        if (!edge_ns_check(call->fault, edge_json_slice(name)))
            return false;
    if (all)
        (void)json_object_set(key, "bucket", json_array_get(all, 0));
    return true;
}

enum edge_verdict edge_s3_key_body(struct edge_call *call, struct slice body)
{
    json_auto_t *key = edge_json_read(call, body);
    const char *name = "", *secret = "";
    json_t *ignored, *privileged = json_false();
    struct buffer *stored = &call->slot->base.body;
    int is_read_only = 0;

    if (!key)
        return VERDICT_FAULT;
    if (json_unpack(key, "{s:s, s:s, s?o, s?o, s?b, s?o !}", "name", &name, "secret_access_key",
                    &secret, "bucket", &ignored, "buckets", &ignored, "read_only", &is_read_only,
                    "privileged", &privileged) != 0 ||
        !(json_is_boolean(privileged) || json_is_null(privileged)) ||
        strlen(name) > TOKEN_NAME_MAX || !name[0] || !edge_is_utf8(slice_text(name)))
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "an access key needs a `name` of 1 to 64 bytes and a "
            "`secret_access_key`, and may have `buckets`, `read_only` and `privileged`");
    if (!key_is_word(slice_text(secret), SECRET_SIZE_MIN, ""))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "the secret must be 8 to 128 visible ASCII characters");
    if (!key_read_buckets(call, key))
        return VERDICT_FAULT;
    (void)json_object_set(key, "privileged", privileged);
    if (!edge_json_dump(stored, key))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    call->op->kv.body = slice_of(stored->data, stored->size);
    return VERDICT_OP;
}

static json_t *key_json(const struct edge_answer *answer, struct slice id, struct slice stored,
                        uint64_t created_ms)
{
    json_auto_t *key = json_loadb((const char *)stored.data, stored.size, 0, NULL);
    json_t *bucket = json_object_get(key, "bucket"), *buckets = json_object_get(key, "buckets");

    if (json_object_get(key, "created_ms")) /* the removal of an application has changed it */
        created_ms = (uint64_t)json_integer_value(json_object_get(key, "created_ms"));
    return json_pack("{s:o, s:O?, s:O?, s:o?, s:b, s:O?, s:o, s:O*}", "access_key_id",
                     edge_json_text(id), "name", json_object_get(key, "name"), "bucket", bucket,
                     "buckets", buckets ? json_incref(buckets) : json_pack("[O]", bucket),
                     "read_only", json_is_true(json_object_get(key, "read_only")), "privileged",
                     json_object_get(key, "privileged"), "created", edge_json_time(created_ms),
                     "secret_access_key",
                     answer->slot->shows_secrets ? json_object_get(key, "secret_access_key")
                                                 : NULL);
}

void edge_s3_key_reply(struct edge_answer *answer, const struct result *result)
{
    const struct buffer *stored = &answer->slot->base.body;
    bool is_put = answer->slot->kind == OP_PUT;

    if (result->status == STATUS_PRECONDITION || result->status == STATUS_MISSING) {
        edge_answer_problem(answer, NULL, is_put ? PROBLEM_CONFLICT : PROBLEM_NOT_FOUND,
                            is_put ? "an access key with this id exists"
                                   : "there is no access key with this id",
                            NULL);
    } else if (result->status != STATUS_OK) {
        edge_answer_refuse(answer, result);
    } else if (is_put) {
        edge_json_reply(answer, 201, result,
                        key_json(answer, answer->slot->key, slice_of(stored->data, stored->size),
                                 answer->edge->wall_ms));
    } else {
        edge_answer_no_content(answer, result);
    }
}

enum edge_verdict edge_s3_keys(struct edge_call *call)
{
    key_op(call, OP_LIST);
    call->op->list = (struct op_list){.limit = LIST_LIMIT_MAX, .with_values = true};
    return edge_query_flag(call, "secrets", &call->slot->shows_secrets) ? VERDICT_OP
                                                                        : VERDICT_FAULT;
}

void edge_s3_keys_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *keys = json_array();

    array_each (const struct result_item, item, result->list.items, result->list.item_count)
        edge_json_add(keys, key_json(answer, item->key, item->value.body, item->value.modified_ms));
    edge_json_reply(answer, 200, result,
                    json_pack("{s:o, s:b}", "keys", keys, "truncated", result->list.is_truncated));
}

/* --- the policy of a bucket */

static bool bucket_is_known(struct edge_call *call)
{
    return edge_call_ns(call) &&
           (edge_bucket_mark(call->edge, call->slot->ns) != BUCKET_NO ||
            edge_refuse(call->fault, PROBLEM_NOT_FOUND,
                        "there is no such bucket; `bucket=true` makes a namespace one"));
}

enum edge_verdict edge_s3_policy(struct edge_call *call)
{
    enum edge_method method = call->head->method;

    edge_kv_kind(call, method == EDGE_PUT ? OP_PUT : method == EDGE_DELETE ? OP_DELETE : OP_GET);
    call->op->key = slice_text(FILE_POLICY_KEY);
    call->op->consistency = CONSISTENCY_QUORUM;
    call->op->sloppy = SLOPPY_NO;
    call->op->honors_object_lock = true; /* a policy cannot remove a version */
    return bucket_is_known(call) && (call->op->kind == OP_GET || edge_condition_parse(call))
               ? VERDICT_OP
               : VERDICT_FAULT;
}

enum edge_verdict edge_s3_policy_body(struct edge_call *call, struct slice body)
{
    json_auto_t *policy = edge_json_read(call, body);
    struct buffer *stored = &call->slot->base.body;
    const char *reason;

    if (!policy)
        return VERDICT_FAULT;
    if (!edge_json_dump(stored, policy))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory for the request");
    if ((reason = edge_policy_check(buffer_slice(stored), call->slot->ns)))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, reason);
    call->op->kv.body = buffer_slice(stored);
    call->op->kv.needs_strong = true;
    file_put_permanently(call->op);
    return VERDICT_OP;
}

void edge_s3_policy_reply(struct edge_answer *answer, const struct result *result)
{
    bool is_found = result->value_count > 0 && !result->values[0].is_tombstone;

    if (result->status != STATUS_MISSING && edge_answer_failure(answer, result))
        return;
    if (answer->slot->kind != OP_GET) {
        edge_answer_no_content(answer, result);
        return;
    }
    edge_answer_uncached(answer, 200, result);
    EDGE_PUT(&answer->out, "Content-Type: application/json\r\n");
    if (is_found) {
        EDGE_PUT(&answer->out, "ETag: ");
        edge_put_etag(&answer->out, result->values[0].etag, "");
        EDGE_PUT(&answer->out, "\r\n");
    }
    edge_answer_body(answer, is_found
                                 ? result->values[0].body
                                 : slice_text("{\"Version\":\"2012-10-17\",\"Statement\":[]}"));
}

/* --- Object Lock, which a restore enables after it has written the objects */

static void lock_close(void *state)
{
    file_flow_close(&((struct file_versioning *)state)->base);
}

enum edge_verdict edge_s3_lock(struct edge_call *call)
{
    struct file_versioning *versioning;

    if (!bucket_is_known(call))
        return VERDICT_FAULT;
    if (edge_bucket_serves_clients(call->edge, call->slot->ns))
        return edge_call_fault(call, PROBLEM_CONFLICT,
                               "this namespace belongs to Redis, etcd or Consul clients");
    if (!(versioning = edge_call_state(call, sizeof *versioning)))
        return VERDICT_FAULT;
    call->slot->close = lock_close;
    call->slot->kind = OP_SPACE_PUT;
    edge_file_prepare(call->edge, &versioning->base, call->slot->ns, SLICE_NONE);
    versioning->wanted = VERSIONING_ENABLED;
    versioning->wants_lock = true;
    file_versioning_start(versioning);
    return edge_call_flow(call, &versioning->base.flow);
}

void edge_s3_lock_reply(struct edge_answer *answer, const struct result *result)
{
    const struct file_versioning *versioning = answer->slot->route_data;
    struct edge_fault fault;

    if (versioning->base.outcome == FILE_OK) {
        edge_answer_no_content(answer, result);
        return;
    }
    edge_file_fault(&fault, &versioning->base);
    edge_answer_fault(answer, &fault, NULL);
}
