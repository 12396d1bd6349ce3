/* edge_backup_plan.c: the routes under /v1/backups. They store the plan for daily backups and what
 * has become of it. `gossamer backups run` carries the plan out. */
#include "edge_admin.h"

#define KEEP_DEFAULT 14
#define KEEP_MAX 1000000

static const char *const RECORDS[BACKUP_RECORDS] = {"plan", "request", "attempt", "verified"};

enum edge_verdict edge_backups_get(struct edge_call *call)
{
    return edge_query_flag(call, "secrets", &call->slot->shows_secrets) ? VERDICT_OP
                                                                        : VERDICT_FAULT;
}

enum edge_verdict edge_backups_put(struct edge_call *call)
{
    unsigned record = 0, count = call->head->method == EDGE_PUT ? BACKUP_RECORDS : 1;

    while (record < count && !slice_equal(call->parts[0], slice_text(RECORDS[record])))
        record++;
    if (record == count)
        return edge_call_fault(call, PROBLEM_NOT_FOUND,
                               "the records are plan, request, attempt and verified; only the plan "
                               "can be deleted");
    call->op->backups = (struct op_backups){.is_write = true, .record = (enum backup_record)record};
    return VERDICT_OP;
}

static bool plan_has_credentials(const json_t *variables)
{
    return json_object_get(variables, "AWS_ACCESS_KEY_ID") &&
           json_object_get(variables, "AWS_SECRET_ACCESS_KEY") &&
           (json_object_get(variables, "AWS_ENDPOINT_URL") ||
            json_object_get(variables, "AWS_ENDPOINT_URL_S3"));
}

/* Completes a plan. Returns NULL, or what is wrong with it. */
static const char *plan_check(json_t *plan)
{
    const char *destination = "", *key = NULL, *name;
    json_int_t keep = KEEP_DEFAULT;
    json_t *variables = NULL, *value;

    if (json_unpack(plan, "{s:s, s?I, s?s, s?o !}", "destination", &destination, "keep", &keep,
                    "key", &key, "environment", &variables) != 0)
        return "a plan needs a `destination`, and may have `keep`, `key` and `environment`";
    if (destination[0] != '/' && (strncmp(destination, "s3://", 5) != 0 || !destination[5]))
        return "the destination must be an absolute path, or s3://BUCKET/PREFIX";
    if (keep < 1 || keep > KEEP_MAX)
        return "`keep` must be a number of backups from 1 to 1000000";
    if (key && (strlen(key) != 64 || strspn(key, "0123456789abcdefABCDEF") != 64))
        return "the key must be 64 hexadecimal digits";
    if (variables && (!json_is_object(variables) || edge_json_unknown(variables, BACKUP_VARIABLES)))
        return "`environment` may have only " BACKUP_VARIABLES;
    json_object_foreach (variables, name, value)
        if (!json_is_string(value))
            return "the values of `environment` must be strings";
    if (destination[0] != '/' && !plan_has_credentials(variables))
        return "a backup to S3 needs AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
    edge_json_put(plan, "keep", json_integer(keep));
    return NULL;
}

enum edge_verdict edge_backups_body(struct edge_call *call, struct slice body)
{
    struct op_backups *write = &call->op->backups;
    struct buffer *stored = &call->slot->base.body;
    json_auto_t *json = body.size > 0 ? edge_json_read(call, body) : json_object();
    const char *wrong = json && write->record == BACKUP_PLAN ? plan_check(json) : NULL;

    if (!json)
        return VERDICT_FAULT;
    if (write->record == BACKUP_VERIFIED &&
        !date_read_rfc3339(edge_json_slice(json_object_get(json, "time")), &write->taken_ms))
        wrong = "`time` must be the time of the backup in RFC 3339";
    if (wrong)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, wrong);
    if (!edge_json_dump(stored, json) || stored->size > BACKUP_RECORD_MAX)
        return edge_call_fault(call, PROBLEM_TOO_LARGE, "a record is limited to 8 KiB");
    write->body = buffer_slice(stored);
    return VERDICT_OP;
}

static json_t *backups_json(const struct edge_answer *answer, const struct result_backup *stored)
{
    json_t *record = json_loadb((const char *)stored->body.data, stored->body.size, 0, NULL);

    if (!record)
        return json_null();
    edge_json_put(record, "id", edge_json_u64(stored->stamp));
    edge_json_put(record, "time", edge_json_time(stored->time_ms));
    if (json_object_get(record, "destination"))
        edge_json_put(record, "encrypted", json_boolean(json_object_get(record, "key")));
    if (!answer->slot->shows_secrets) {
        (void)json_object_del(record, "key");
        (void)json_object_del(record, "environment");
    }
    return record;
}

void edge_backups_reply(struct edge_answer *answer, const struct result *result)
{
    json_t *body;

    if (edge_answer_failure(answer, result))
        return;
    body = json_object();
    for (unsigned i = 0; i < BACKUP_RECORDS; i++)
        edge_json_put(body, RECORDS[i], backups_json(answer, &result->backups[i]));
    edge_json_put(body, "now", edge_json_time(answer->edge->wall_ms));
    edge_json_reply(answer, 200, result, body);
}
