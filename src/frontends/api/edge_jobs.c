/* edge_jobs.c: long work as people see it, and the weight of a peer, which makes some. */
#include <stdlib.h>

#include "edge_api_impl.h"

#define WEIGHT_MAX 64u

/* --- jobs */

enum edge_verdict edge_named(struct edge_call *call)
{
    call->slot->filter = edge_call_copy(call, call->parts[0]); /* empty: all */
    return VERDICT_OP;
}

/* slot->wanted is the id of the client's token, or 0. */
enum edge_verdict edge_job_read(struct edge_call *call)
{
    struct slice prefix;

    if (edge_query_get(call, "prefix", &prefix))
        call->slot->prefix = edge_call_copy(call, prefix);
    call->slot->wanted = call->token ? token_id(call->token) : 0;
    return edge_named(call);
}

static const char *job_kind_name(enum job_kind kind)
{
    static const char *const names[] = {[JOB_JOIN] = "join",         [JOB_LEAVE] = "leave",
                                        [JOB_WEIGH] = "weigh",       [JOB_INHERIT] = "inherit",
                                        [JOB_REFILL] = "refill",     [JOB_HAND_OFF] = "hand-off",
                                        [JOB_DELETE] = "delete",     [JOB_REPLICAS] = "replicas",
                                        [JOB_ROLLBACK] = "rollback", [JOB_MOVE] = "move"};

    return names[kind];
}

/* A job is named by its kind and its peer, which becomes the op's key. JOB_KINDS: by neither. */
static enum job_kind job_named(struct edge_call *call)
{
    struct slice id = call->slot->filter = edge_call_copy(call, call->parts[0]);

    for (unsigned kind = 0; kind < JOB_KINDS; kind++) {
        struct slice name = slice_text(job_kind_name((enum job_kind)kind));

        if (id.size <= name.size || !slice_has_prefix(id, name) || id.data[name.size] != '-')
            continue;
        call->op->jobs.peer = slice_of(id.data + name.size + 1, id.size - name.size - 1);
        return (enum job_kind)kind;
    }
    return JOB_KINDS;
}

enum edge_verdict edge_job_cancel(struct edge_call *call)
{
    enum job_kind kind = job_named(call);

    if (kind == JOB_MOVE)
        return edge_call_fault(call, PROBLEM_CONFLICT,
                               "a move cannot be cancelled: move the keys back when it has ended");
    if (kind != JOB_DELETE && kind != JOB_REPLICAS && kind != JOB_ROLLBACK)
        return edge_call_fault(
            call, PROBLEM_CONFLICT,
            "only a bulk deletion, a rollback or a change of `replicas` can be cancelled: "
            "the other jobs maintain the replicas");
    call->op->jobs.cancels_deletion = kind == JOB_DELETE;
    call->op->jobs.cancels_rollback = kind == JOB_ROLLBACK;
    call->op->jobs.cancels_resize = kind == JOB_REPLICAS;
    return VERDICT_OP;
}

/* Who leaves gives: others take, each at its own pace. */
enum edge_verdict edge_job_change(struct edge_call *call)
{
    enum job_kind kind = job_named(call);

    if (kind == JOB_KINDS)
        return edge_call_fault(call, PROBLEM_NOT_FOUND, "no such job is running");
    if (kind == JOB_ROLLBACK)
        return edge_call_fault(call, PROBLEM_CONFLICT,
                               "a rollback cannot be paused: cancel it, and run it again later");
    if (kind == JOB_MOVE)
        return edge_call_fault(
            call, PROBLEM_CONFLICT,
            "a move cannot be paused: its namespace is unavailable until it ends");
    if (kind == JOB_LEAVE || kind == JOB_HAND_OFF)
        return edge_call_fault(
            call, PROBLEM_CONFLICT,
            "a transfer cannot be paused at the sending peer: pause it at the receivers");
    call->op->jobs.order = kind == JOB_DELETE ? JOB_DELETION_RUNS : JOB_MOVES_RUN;
    call->op->jobs.needed_kind = kind == JOB_DELETE ? 0 : (uint8_t)(1 + kind);
    return VERDICT_OP;
}

/* {"state":"paused"} or "running". */
enum edge_verdict edge_job_change_body(struct edge_call *call, struct slice body)
{
    json_auto_t *json = edge_json_read(call, body);
    const char *state = json_string_value(json_object_get(json, "state"));
    bool is_paused = state && strcmp(state, "paused") == 0;
    bool is_good =
        json_object_size(json) == 1 && (is_paused || (state && strcmp(state, "running") == 0));

    if (!json)
        return VERDICT_FAULT;
    if (!is_good)
        return edge_call_fault(
            call, PROBLEM_BAD_REQUEST,
            "the body must be {\"state\":\"paused\"} or {\"state\":\"running\"}");
    if (is_paused)
        call->op->jobs.order =
            call->op->jobs.order == JOB_DELETION_RUNS ? JOB_DELETION_PAUSES : JOB_MOVES_PAUSE;
    return VERDICT_OP;
}

const char *edge_job_id(const struct result_job *job, char id[EDGE_JOB_ID_SIZE])
{
    struct slice name =
        job->kind == JOB_MOVE ? job->about : slice_of(job->name.text, job->name.size);

    snprintf(id, EDGE_JOB_ID_SIZE, "%s-%.*s", job_kind_name(job->kind), (int)name.size,
             (const char *)name.data);
    return id;
}

static json_t *job_json(const struct result_job *job)
{
    static const char *const states[] = {[JOB_RUNNING] = "running", [JOB_WAITING] = "waiting",
                                         [JOB_PAUSED] = "paused",   [JOB_DONE] = "done",
                                         [JOB_FAILED] = "failed",   [JOB_CANCELLED] = "cancelled"};
    json_t *object = json_object();
    uint64_t left = job->total > job->done ? job->total - job->done : 0;
    /* With all bytes copied and partitions unfinished, the job waits for another peer. */
    bool has_eta = job->total && job->rate && (left > 0 || job->parts_done == job->parts_total);
    bool counts_keys =
        job->kind == JOB_DELETE || job->kind == JOB_ROLLBACK || job->kind == JOB_MOVE;
    char id[EDGE_JOB_ID_SIZE];

    edge_json_put(object, "id", json_string(edge_job_id(job, id)));
    edge_json_put(object, "kind", json_string(job_kind_name(job->kind)));
    edge_json_put(object, "state", json_string(states[job->state]));
    edge_json_put(object, "peer", edge_json_label(&job->name));
    edge_json_put(object, "of", edge_json_label(&job->of));
    edge_json_put(object, "done", edge_json_number(job->done));
    edge_json_put(object, "total", job->total ? edge_json_number(job->total) : json_null());
    edge_json_put(object, "unit", json_string(counts_keys ? "keys" : "bytes"));
    edge_json_put(object, "rate", edge_json_number(job->rate));
    edge_json_put(object, "eta_s", has_eta ? edge_json_number(left / job->rate) : json_null());
    edge_json_put(object, "running_s", edge_json_number(job->since_s));
    if (counts_keys)
        edge_json_put(object, "prefix", edge_json_text(job->about));
    else
        edge_json_put(object, "partitions",
                      EDGE_JSON({"done", json_integer(job->parts_done)},
                                {"total", json_integer(job->parts_total)}));
    if (job->kind == JOB_DELETE)
        edge_json_put(object, "skipped", edge_json_number(job->skipped));
    if (counts_keys && job->rollback)
        edge_rollback_describe(object, job->rollback);
    return object;
}

/* Refuses an order for the job `replicas-PEER`, because that peer did not reply. */
static void jobs_refuse_stalled(struct edge_answer *answer, const struct result *result)
{
    char id[EDGE_JOB_ID_SIZE];
    const char *dash = strchr(edge_text_copy(id, sizeof(id), answer->slot->filter), '-');
    const char *peer = dash ? dash + 1 : id;
    struct edge_fault fault;

    edge_fault_set(&fault, PROBLEM_CONFLICT, "the job cannot be changed, because its coordinator ",
                   peer, " is down or does not reply", NULL);
    edge_fault_hint(&fault, "start ", peer, " and retry, or remove it with `gossamer forget ", peer,
                    "`, which cancels the job", NULL);
    edge_answer_fault(answer, &fault, result);
}

/* Returns whether a job may be shown. A limited token sees only the jobs on its own keys. */
static bool job_is_shown(const struct edge_answer *answer, const struct result_job *job)
{
    const struct http_slot *slot = answer->slot;
    struct slice key = job->about, ns = SLICE_NONE;
    const struct token *token;

    if (slot->prefix.size > 0 && !slice_equal(slot->prefix, job->about))
        return false;
    if (slot->wanted == 0)
        return true;
    if (job->kind == JOB_DELETE || job->kind == JOB_ROLLBACK)
        ns = text_split(&key, '/');
    token = tokens_find_id(answer->edge->config.tokens, slot->wanted);
    return token && edge_auth_covers(answer->edge, token, ns, key);
}

/* A peer remembers only its latest deletion and rollback, and only in memory. */
static void jobs_refuse_unknown(struct edge_answer *answer, const struct result *result)
{
    struct slice id = answer->slot->filter;

    if (result->is_one_cell)
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND,
                            "no such job is running in this peer's cell; ask the peer that "
                            "started it, because the job may not have finished",
                            NULL);
    else if (slice_has_prefix(id, slice_text("delete-")) ||
             slice_has_prefix(id, slice_text("rollback-")))
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND,
                            "the job is unknown or was lost, and may not have finished: its peer "
                            "has restarted, does not reply, or has started another job",
                            "repeat the request that started the job");
    else
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND, "no such job is running", NULL);
}

void edge_jobs_reply(struct edge_answer *answer, const struct result *result)
{
    struct slice wanted = answer->slot->filter;
    json_auto_t *jobs = json_array();
    char id[EDGE_JOB_ID_SIZE];

    if (result->status == STATUS_UNREACHABLE) {
        jobs_refuse_stalled(answer, result);
        return;
    }
    if (edge_answer_failure(answer, result))
        return;
    for (uint32_t i = 0; i < result->jobs.count; i++)
        if (job_is_shown(answer, &result->jobs.items[i]) &&
            (!wanted.size ||
             slice_equal(wanted, slice_text(edge_job_id(&result->jobs.items[i], id)))))
            edge_json_add(jobs, job_json(&result->jobs.items[i]));
    if (!wanted.size)
        edge_json_reply(answer, 200, result,
                        EDGE_JSON({"jobs", json_incref(jobs)},
                                  {"peers_silent", json_integer(result->silent_count)},
                                  {"one_cell", result->is_one_cell ? json_true() : NULL}));
    else if (json_array_size(jobs) > 0)
        edge_json_reply(answer, 200, result, json_incref(json_array_get(jobs, 0)));
    else
        jobs_refuse_unknown(answer, result);
}

void edge_job_reply(struct edge_answer *answer, const struct result *result)
{
    char id[EDGE_JOB_ID_SIZE];

    if (result->kind == OP_ROLLBACK && result->jobs.items[0].state != JOB_RUNNING) {
        edge_json_reply(answer, 200, result, job_json(&result->jobs.items[0]));
        return;
    }
    edge_answer_head(answer, 202);
    edge_answer_route(answer, result);
    edge_put_texts(&answer->out, "Location: /v1/jobs/", edge_job_id(result->jobs.items, id),
                   "?prefix=", NULL); /* because a later job has the same id */
    edge_put_escaped(&answer->out, result->jobs.items[0].about);
    edge_put_text(&answer->out, "\r\n");
    edge_answer_no_store(answer);
    edge_answer_json(answer, job_json(&result->jobs.items[0]));
}

/* Reports that the job is running, or with `await`, how it has ended. */
void edge_erase_reply(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;

    if (result->status == STATUS_CONFLICT) {
        edge_answer_problem(answer, result, PROBLEM_CONFLICT,
                            "this peer is already running a bulk deletion",
                            "use another peer, or wait for the deletion to finish; `GET /v1/jobs` "
                            "shows its progress");
    } else if (result->status != STATUS_OK && result->jobs.count > 0) {
        bool is_cancelled = result->jobs.items[0].state == JOB_CANCELLED;
        char done[EDGE_NUMBER_TEXT];

        edge_fault_of_result(&fault, result);
        edge_fault_set(&fault, is_cancelled ? PROBLEM_CONFLICT : fault.problem, "the deletion ",
                       is_cancelled ? "was cancelled" : "failed", " after ",
                       edge_text_number(done, result->jobs.items[0].done),
                       " keys, so keys may remain", NULL);
        edge_fault_hint(&fault, "repeat the request to continue", NULL);
        edge_answer_fault(answer, &fault, result);
    } else if (result->jobs.count > 0 && result->jobs.items[0].state == JOB_DONE) {
        edge_json_reply(answer, 200, result, job_json(&result->jobs.items[0]));
    } else if (result->status != STATUS_OK || result->jobs.count == 0) {
        edge_answer_refuse(answer, result);
    } else {
        edge_job_reply(answer, result);
    }
}

/* --- weight */

enum edge_verdict edge_weight(struct edge_call *call)
{
    call->op->weight.peer = edge_call_copy(call, call->parts[0]);
    return VERDICT_OP;
}

/* A decimal number as jansson spells it, in 1/256; false when it is no multiple, or above 64. */
bool edge_weight_parse(struct slice text, uint16_t *weight)
{
    uint64_t number = 0, scale = 1;
    bool is_fraction = false;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '.' && !is_fraction) {
            is_fraction = true;
            continue;
        }
        if (text.data[i] < '0' || text.data[i] > '9' || number > 1000000000)
            return false; /* a sign, an exponent, or more digits than 1/256 has */
        number = number * 10 + (uint64_t)(text.data[i] - '0');
        scale *= is_fraction ? 10 : 1;
    }
    *weight = (uint16_t)(number * 256 / scale);
    return number * 256 % scale == 0 && number <= WEIGHT_MAX * scale && text.size > 0;
}

/* {"weight": 1.5}: from 0 to 64 in steps of 1/256. */
enum edge_verdict edge_weight_body(struct edge_call *call, struct slice body)
{
    json_auto_t *json = edge_json_read(call, body);
    const json_t *value = json_object_get(json, "weight");
    char *text = json_is_number(value) ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
    bool is_good = text && json_object_size(json) == 1 &&
                   edge_weight_parse(slice_text(text), &call->op->weight.value);

    free(text);
    if (!json)
        return VERDICT_FAULT;
    if (is_good)
        return VERDICT_OP;
    return edge_call_fault(
        call, PROBLEM_BAD_REQUEST,
        "the body must be {\"weight\": N}, with N from 0 to 64 in steps of 1/256");
}

void edge_weight_reply(struct edge_answer *answer, const struct result *result)
{
    static const struct edge_refusal refusals[] = {
        {STATUS_PRECONDITION, PROBLEM_CONFLICT,
         "the peer cannot reach a majority of the cluster, so no data would move",
         "retry when `gossamer members` shows the other peers as alive"},
        {STATUS_MISSING, PROBLEM_NOT_FOUND, "no member has this name or id", NULL},
        {STATUS_CONFLICT, PROBLEM_CONFLICT,
         "the peer is joining, leaving or changing the number of replicas, or no other peer would "
         "be "
         "left to store the data",
         NULL},
        {0}};

    if (!edge_answer_listed(answer, result, refusals))
        edge_json_reply(answer, 202, result, json_pack("{s:s}", "state", "weighing"));
}
