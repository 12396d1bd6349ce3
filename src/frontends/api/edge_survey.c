/* edge_survey.c: the requests behind GET /v1/cluster. With check=true, a flow first looks for
 * problems that no single peer knows:
 *
 *   the jobs of all peers --> the namespaces --> the scheduled jobs of each strong one --> status
 *
 * No failure ends the flow early, because the status is needed most when requests fail. */
#include <stdio.h>

#include "date.h"
#include "edge_api_impl.h"

#define STEP_TIMEOUT_MS 1000u
#define CHECK_US INSTANT_S(3) /* after which no further namespace is read */
#define STUCK_MINUTES 5u
#define CRON_GRACE_S 5

static bool survey_finish(struct edge_survey *check)
{
    check->flow.step = NULL;
    return flow_continue(&check->flow, &(struct op){.kind = OP_CLUSTER});
}

/* --- scheduled jobs. Their records are defined in src/cli/cron/cli_cron_record.c. */

static void survey_cron(struct edge_survey *check, const struct result_item *item)
{
    json_auto_t *job =
        json_loadb((const char *)item->value.body.data, item->value.body.size, 0, NULL);
    json_int_t next = json_integer_value(json_object_get(job, "next"));
    json_int_t delay = json_integer_value(json_object_get(job, "max_delay"));
    json_int_t now = (json_int_t)(check->edge->wall_ms / 1000);
    struct slice ns = check->flow.op.ns, outcome = SLICE_NONE;
    char name[NS_SIZE_MAX + KEY_SIZE_MAX + 2], due[25] = "";
    json_t *run;
    size_t at;

    (void)snprintf(name, sizeof name, "%.*s/%.*s", (int)ns.size, (const char *)ns.data,
                   (int)(item->key.size - strlen(CRON_PREFIX)),
                   (const char *)item->key.data + strlen(CRON_PREFIX));
    json_array_foreach (json_object_get(job, "runs"), at, run) {
        struct slice state = edge_json_field(run, "state");

        if (!slice_equal(state, slice_text("running")) &&
            !slice_equal(state, slice_text("returned")))
            outcome = state;
    }
    if (outcome.size > 0 && !slice_equal(outcome, slice_text("ok")))
        edge_warnings_add(check->warnings, "cron-failed",
                          "see `gossamer cron list`, and the log of its runner",
                          "the last run of the scheduled job %s did not succeed", name);
    if (next <= 0 || next >= now || delay >= now - next - CRON_GRACE_S)
        return;
    date_rfc3339((uint64_t)next * 1000, due);
    edge_warnings_add(check->warnings, "cron-overdue",
                      "start a runner, or remove the job with `gossamer cron rm`; `gossamer cron "
                      "list` shows whether an earlier run has not ended",
                      "the scheduled job %s was due at %s, and has not started", name, due);
}

static flow_step survey_listed;

/* Lists the scheduled jobs of the next namespace, or those after a key. */
static bool survey_list(struct edge_survey *check, struct slice after)
{
    const json_t *ns = json_array_get(check->namespaces, check->listed);

    check->is_partial |= ns && check->flow.elapsed > CHECK_US;
    if (!ns || check->is_partial)
        return survey_finish(check);
    if (after.size > 0)
        memcpy(check->after, after.data, after.size);
    check->flow.step = survey_listed;
    return flow_continue(&check->flow,
                         &(struct op){.kind = OP_LIST,
                                      .timeout_ms = STEP_TIMEOUT_MS,
                                      .ns = edge_json_slice(ns),
                                      .list = {.prefix = slice_text(CRON_PREFIX),
                                               .after = slice_of(check->after, after.size),
                                               .with_values = true}});
}

static bool survey_listed(struct flow *flow, const struct result *result)
{
    struct edge_survey *check = (struct edge_survey *)flow;
    const struct result_list *page = &result->list;

    check->is_partial = result->status != STATUS_OK;
    if (check->is_partial)
        return survey_finish(check);
    array_each (const struct result_item, item, page->items, page->item_count)
        if (!item->value.is_tombstone && item->value.body.size > 0)
            survey_cron(check, item);
    if (page->is_truncated && page->item_count > 0)
        return survey_list(check, page->items[page->item_count - 1].key);
    check->listed++;
    return survey_list(check, SLICE_NONE);
}

/* Warns if the size limit of a history has cut it to less than its retention period. */
static void survey_history(struct edge_survey *check, const struct result_space *space)
{
    uint64_t reach_ms =
        check->edge->wall_ms > space->since_ms ? check->edge->wall_ms - space->since_ms : 0;
    uint64_t unit_ms = reach_ms < 120000 ? 1000 : reach_ms < 7200000 ? 60000 : 3600000;
    char reach[EDGE_NUMBER_TEXT], text[EDGE_NUMBER_TEXT];

    if (space->history_bytes == 0 || space->history_ms >= HISTORY_FOREVER_MS ||
        space->history_used < space->history_bytes / 4 * 3 || reach_ms >= space->history_ms / 8 * 7)
        return;
    edge_warnings_add(
        check->warnings, "history-short", "raise its `history_bytes`, or shorten its `history`",
        "the history of the namespace %.*s is at its size limit, and reaches back "
        "%s instead of %s",
        (int)space->name.size, (const char *)space->name.data,
        edge_duration_text(reach, reach_ms < unit_ms ? unit_ms : reach_ms - reach_ms % unit_ms),
        edge_history_text(text, space->history_ms));
}

static bool survey_namespaces(struct flow *flow, const struct result *result)
{
    struct edge_survey *check = (struct edge_survey *)flow;

    check->is_partial = result->status != STATUS_OK;
    array_each (const struct result_space, space, result->spaces.items,
                check->is_partial ? 0 : result->spaces.count) {
        if (space->full.conflict == CONFLICT_STRONG && space->name.data[0] != '_')
            edge_json_add(check->namespaces, edge_json_text(space->name));
        if (space->full.eviction == EVICTION_NONE && space->full.quota > 0 &&
            space->used >= space->full.quota - space->full.quota / 20)
            edge_warnings_add(check->warnings, "quota-full",
                              "delete keys, shorten its `history`, or raise its `quota_bytes`",
                              "the namespace %.*s has used 95 %% or more of its quota",
                              (int)space->name.size, (const char *)space->name.data);
        survey_history(check, space);
    }
    return survey_list(check, SLICE_NONE);
}

/* --- the jobs of the peers */

static bool survey_moves_data(const struct result_job *job)
{
    return job->kind != JOB_DELETE && job->kind != JOB_ROLLBACK && job->kind != JOB_MOVE;
}

/* Jobs that move data wait for each other, so they are stuck only if none of them advances. */
static bool survey_jobs(struct flow *flow, const struct result *result)
{
    struct edge_survey *check = (struct edge_survey *)flow;
    uint32_t count = result->status == STATUS_OK ? result->jobs.count : 0;
    bool is_stuck = true;

    array_each (const struct result_job, job, result->jobs.items, count)
        is_stuck &= !survey_moves_data(job) || job->since_s / 60 >= STUCK_MINUTES;
    array_each (const struct result_job, job, result->jobs.items, count) {
        char id[EDGE_JOB_ID_SIZE];

        if (job->state == JOB_FAILED)
            edge_warnings_add(check->warnings, "job-failed", "`gossamer jobs` shows why",
                              "the job %s has failed", edge_job_id(job, id));
        else if (job->state == JOB_PAUSED)
            edge_warnings_add(
                check->warnings, "job-paused",
                "run `gossamer jobs resume ID`, and check that rebalance.rate_max is not 0",
                "the job %s is paused", edge_job_id(job, id));
        else if (is_stuck && survey_moves_data(job))
            edge_warnings_add(
                check->warnings, "job-stuck",
                "start or forget the peers that are down, and free space on full disks",
                "the job %s has made no progress for %u minutes or more", edge_job_id(job, id),
                job->since_s / 60);
    }
    flow->step = survey_namespaces;
    return flow_continue(flow, &(struct op){.kind = OP_SPACE_LIST});
}

static void survey_close(void *state)
{
    struct edge_survey *check = state;

    json_decref(check->warnings);
    json_decref(check->namespaces);
}

enum edge_verdict edge_survey(struct edge_call *call)
{
    struct edge_survey *check = edge_call_state(call, sizeof *check);
    bool is_thorough = false;

    if (!check || !edge_query_flag(call, "check", &is_thorough))
        return VERDICT_FAULT;
    check->is_admin = edge_auth_is_admin(call);
    if (!is_thorough)
        return VERDICT_OP;
    call->slot->close = survey_close;
    check->edge = call->conn->edge;
    check->warnings = json_array();
    check->namespaces = json_array();
    check->flow = (struct flow){.step = survey_jobs, .op.kind = OP_JOBS};
    return edge_call_flow(call, &check->flow);
}
