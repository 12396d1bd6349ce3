/* edge_rollback.c: POST /v1/rollback/NS (docs/how-to/undo.md). */
#include "edge_api_impl.h"
#include "keyname.h"

#define ROLLBACK_FIELDS "to version key key_b64 prefix prefix_b64 dry_run wait"

/* What a request keeps until its body has arrived. */
struct rollback_request {
    struct token token;
    bool has_token;
    uint8_t name[KEY_SIZE_MAX]; /* the key or the prefix */
};

/* A rollback reveals the names of keys and copies their values, so it needs both scopes. */
enum edge_verdict edge_rollback(struct edge_call *call)
{
    struct rollback_request *request;

    if (!edge_call_ns(call) ||
        (call->token &&
         !edge_auth_permits(SCOPE_READ, edge_auth_granted(call->token), call->fault)))
        return VERDICT_FAULT;
    call->op->rollback = (struct op_rollback){0};
    request = edge_call_state(call, sizeof *request);
    if (!request)
        return VERDICT_FAULT;
    request->has_token = call->token != NULL;
    if (call->token)
        request->token = *call->token;
    return VERDICT_OP;
}

static enum edge_verdict rollback_check_fields(struct edge_call *call, json_t *body)
{
    const char *name;
    const json_t *value;
    unsigned names = 0;

    json_object_foreach (body, name, value) {
        bool is_flag = strcmp(name, "dry_run") == 0 || strcmp(name, "wait") == 0;

        if (!edge_words_have(ROLLBACK_FIELDS, slice_text(name)))
            return edge_call_fault(
                call, PROBLEM_BAD_REQUEST,
                "the body has an unknown field; the fields are: " ROLLBACK_FIELDS);
        if (is_flag ? !json_is_boolean(value) : !json_is_string(value))
            return edge_call_fault(call, PROBLEM_BAD_REQUEST, "`", name, "` must be ",
                                   is_flag ? "true or false" : "a string");
        names += strncmp(name, "key", 3) == 0 || strncmp(name, "prefix", 6) == 0;
    }
    if (names > 1)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "give either `key` or `prefix`");
    if (!json_object_get(body, "to") == !json_object_get(body, "version"))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "give either `to` or `version`");
    return VERDICT_OP;
}

/* Reads a key or a prefix from one of two fields, if either is there. */
static enum edge_verdict rollback_read_name(struct edge_call *call, const json_t *plain,
                                            const json_t *coded, struct slice *name)
{
    struct rollback_request *request = call->slot->route_data;
    struct slice key = edge_json_slice(plain);
    buffer_auto decoded = {.max = EDGE_JSON_SIZE_MAX};
    enum edge_verdict verdict = VERDICT_OP;

    if (coded && !edge_base64_plain(&decoded, edge_json_slice(coded), &key))
        verdict = edge_call_fault(call, PROBLEM_BAD_REQUEST, "invalid base64 in the body");
    else if (key.size > 0 && !keyname_of(key, request->name, name))
        verdict = edge_call_fault(call, PROBLEM_BAD_REQUEST, "a key may have at most 1024 bytes");
    else if (key.size > 0)
        name->data = memmove(request->name, name->data, name->size);
    return verdict;
}

static enum edge_verdict rollback_read(struct edge_call *call, json_t *body)
{
    const json_t *key = json_object_get(body, "key"), *key_b64 = json_object_get(body, "key_b64");
    const json_t *to = json_object_get(body, "to"), *version = json_object_get(body, "version");
    struct op *op = call->op;

    if (rollback_check_fields(call, body) != VERDICT_OP ||
        rollback_read_name(call, key, key_b64, &op->key) != VERDICT_OP ||
        rollback_read_name(call, json_object_get(body, "prefix"),
                           json_object_get(body, "prefix_b64"),
                           &op->rollback.prefix) != VERDICT_OP ||
        (to && !edge_time_read(call, "to", edge_json_slice(to), &op->at)))
        return VERDICT_FAULT;
    if ((key || key_b64 || version) && op->key.size == 0)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               version ? "`version` requires `key`" : "the key is empty");
    if (version && !edge_version_read(edge_json_slice(version), &op->rollback.version))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "`version` must be an id from GET /v1/history/NS/KEY");
    op->rollback.is_dry_run = json_is_true(json_object_get(body, "dry_run"));
    op->awaits_job =
        json_is_true(json_object_get(body, "wait")) || op->rollback.is_dry_run || op->key.size > 0;
    return VERDICT_OP;
}

enum edge_verdict edge_rollback_body(struct edge_call *call, struct slice text)
{
    const struct rollback_request *request = call->slot->route_data;
    json_auto_t *body = edge_json_read(call, text);
    enum edge_verdict verdict = body ? rollback_read(call, body) : VERDICT_FAULT;

    if (verdict == VERDICT_OP && request->has_token &&
        !token_covers(&request->token, call->op->ns, op_key_prefix(call->op)))
        return edge_call_fault(call, PROBLEM_FORBIDDEN,
                               "this token is limited to certain keys, and does not allow access "
                               "to these keys");
    call->slot->key = call->op->key;
    return verdict;
}

/* --- results */

static const char *rollback_error(const struct result_rollback *rollback)
{
    if (rollback->status == STATUS_NO_HISTORY)
        return "the history no longer reaches back to that time";
    if (rollback->status == STATUS_MISSING)
        return "the history does not have this version, or some of its chunks";
    if (rollback->status == STATUS_PRECONDITION)
        return "clients kept changing the key";
    if (rollback->status == STATUS_TYPE)
        return "a version of a set or map does not include its elements; roll back to a time";
    return status_text(rollback->status);
}

void edge_rollback_describe(json_t *job, const struct result_rollback *rollback)
{
    static const char *const changes[ROLLBACK_CHANGES] = {"restored", "overwritten", "deleted",
                                                          "skipped", "failed"};
    struct reader in = reader_over(rollback->names);
    json_t *examples = json_array();

    edge_json_put(job, "to", edge_json_time_or_null(rollback->to_ms));
    edge_json_put(job, "checked", edge_json_number(rollback->checked));
    for (unsigned i = 0; i < ROLLBACK_CHANGES; i++)
        edge_json_put(job, changes[i], edge_json_number(rollback->counts[i]));
    while (reader_left(&in) > 0) {
        unsigned change = read_u8(&in);
        struct slice name = read_slice(&in, read_u16(&in));
        json_t *example;

        if (in.is_bad || change >= ROLLBACK_CHANGES || name.size > KEY_SIZE_MAX)
            break;
        example = json_pack("{s:s}", "change", changes[change]);
        edge_json_key(example, name);
        edge_json_add(examples, example);
    }
    edge_json_put(job, "examples", examples);
    if (rollback->status != STATUS_OK)
        edge_json_put(job, "error", json_string(rollback_error(rollback)));
}

/* Explains why a rollback that had started did not finish. */
static void rollback_fault(struct edge_fault *fault, const struct result *result, bool is_one_key)
{
    const struct result_job *job = result->jobs.items;
    char changed[EDGE_NUMBER_TEXT], failed[EDGE_NUMBER_TEXT];
    bool is_conflict = job->state == JOB_CANCELLED || result->status == STATUS_PRECONDITION ||
                       result->status == STATUS_UNSUPPORTED ||
                       (result->status == STATUS_MISSING && !is_one_key);
    enum edge_problem problem = is_conflict ? PROBLEM_CONFLICT : fault->problem;
    const char *reason =
        job->state == JOB_CANCELLED ? "it was cancelled" : rollback_error(job->rollback);

    if (is_one_key)
        edge_fault_set(fault, problem, "the key was not rolled back: ", reason, NULL);
    else
        edge_fault_set(fault, problem, "the rollback is incomplete, after ",
                       edge_text_number(changed, job->done), " keys with changes and ",
                       edge_text_number(failed, job->rollback->counts[ROLLBACK_FAILED]),
                       " failures: ", reason, NULL);
}

void edge_rollback_reply(struct edge_answer *answer, const struct result *result)
{
    const struct result_job *job = result->jobs.count > 0 ? result->jobs.items : NULL;
    bool is_one_key = answer->slot->key.size > 0;
    struct edge_fault fault;

    if (job && result->status == STATUS_OK &&
        !(is_one_key && job->rollback->counts[ROLLBACK_SKIPPED] > 0)) {
        edge_job_reply(answer, result);
        return;
    }
    edge_fault_of_result(&fault, result);
    if (result->status == STATUS_OK)
        edge_fault_set(&fault, PROBLEM_CONFLICT,
                       "the key is a scheduled job, is or was a held lock, or has lost that "
                       "version through S3",
                       NULL);
    else if (job)
        rollback_fault(&fault, result, is_one_key);
    else if (result->status == STATUS_CONFLICT)
        edge_fault_set(&fault, PROBLEM_CONFLICT,
                       "this peer is already running a rollback; see `gossamer jobs`", NULL);
    else if (result->status == STATUS_BAD)
        edge_fault_set(&fault, PROBLEM_BAD_REQUEST, "this key is reserved for files", NULL);
    edge_answer_fault(answer, &fault, result);
}
