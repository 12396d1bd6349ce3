/* cli_cron_list.c: `gossamer cron list` and `gossamer cron rm`. */
#include "cli_cron.h"

static struct cron_run *list_running(struct cron_job *job)
{
    struct cron_run *run = job->run_count ? &job->runs[job->run_count - 1] : NULL;

    return run && run->state == CRON_RUNNING ? run : NULL;
}

/* A record still says "running" if all runners have died. This marks the run as interrupted if it
 * has lost its lock, and a later read of the record shows no result. */
static int list_check_running(const struct cli *cli, const char *name, struct cron_job *job)
{
    char path[CLI_URL_MAX], lock_path[CLI_URL_MAX + 16];
    uint64_t token = list_running(job)->token, holder = 0;
    struct cli_reply reply;
    json_auto_t *lock = NULL;
    json_t *first;
    int code = cron_record_path(name, path);

    if (code != CLI_DONE)
        return code;
    snprintf(lock_path, sizeof(lock_path), "/v1/locks/%s" CRON_LOCK_SUFFIX,
             path + strlen("/v1/kv/"));
    code = cli_get_json(cli, lock_path, &lock, &reply);
    first = json_array_get(json_object_get(lock, "holders"), 0);
    (void)cli_number(CLI_TEXT(first, "token"), UINT64_MAX, &holder);
    cli_reply_close(&reply);
    if (code != CLI_DONE || holder == token)
        return code;
    code = cli_ask(cli, &(struct cli_request){.method = "GET", .path = path}, &reply);
    if (code == CLI_DONE && reply.status != 200)
        code = cli_problem(cli, &reply);
    else if (code == CLI_DONE && cron_record_decode(buffer_slice(&reply.body), job) &&
             list_running(job) && list_running(job)->token == token) {
        list_running(job)->state = CRON_INTERRUPTED;
        job->failed++;
    }
    cli_reply_close(&reply);
    return code;
}

/* Replaces the times of a record with text, and adds the columns about its latest run. */
static void list_format(json_t *row, const struct cron_job *job)
{
    const json_t *last = json_array_get(json_object_get(row, "runs"), job->run_count - 1);
    char text[32];

    (void)json_object_set_new(row, "next", json_string(cron_record_time(job->next, text)));
    if (last) {
        const struct cron_run *run = &job->runs[job->run_count - 1];

        (void)json_object_set_new(row, "tick", json_string(cron_record_time(run->tick, text)));
        (void)json_object_set_new(row, "host", json_string(run->host));
        (void)json_object_set_new(row, "result",
                                  run->state == CRON_FAILED
                                      ? json_sprintf("exit %d", run->exit_code)
                                      : json_string(CLI_TEXT(last, "state")));
    }
}

/* Adds a row for one listed key, unless the key is a lock. */
static int list_add(const struct cli *cli, const char *ns, const json_t *item, int64_t now,
                    json_t *rows)
{
    char name[CLI_URL_MAX], text[32];
    const char *key = cli_text(item, "key", text), *slash = strchr(key, '/');
    struct cron_job job;
    json_t *row;
    int code;

    if (!slash || cli_has_text(item, "type", "table"))
        return CLI_DONE;
    snprintf(name, sizeof(name), "%s%s", ns, slash);
    if (!cron_record_decode(slice_text(cli_text(item, "data", text)), &job)) {
        (void)json_array_append_new(rows, json_pack("{ss ss}", "job", name, "state", "unreadable"));
        return CLI_DONE;
    }
    code = list_running(&job) ? list_check_running(cli, name, &job) : CLI_DONE;
    row = cron_record_encode(&job);
    (void)json_object_set_new(row, "job", json_string(name));
    (void)json_object_set_new(row, "state",
                              json_string(list_running(&job)               ? "running"
                                          : job.next + job.max_delay < now ? "overdue"
                                                                           : "waiting"));
    if (!cli->is_json)
        list_format(row, &job);
    (void)json_array_append_new(rows, row);
    return code;
}

/* Adds the jobs of NS[/PREFIX]. */
static int list_namespace(const struct cli *cli, const char *what, json_t *rows)
{
    char ns[CRON_TEXT_MAX], path[CLI_URL_MAX], next[CLI_NEXT_MAX] = "";
    size_t size = strcspn(what, "/"), i;
    int code;

    if (size == 0)
        return cli_fail(CLI_USAGE, NULL, "expected NS[/PREFIX], got \"%s\"", what);
    snprintf(ns, sizeof(ns), "%.*s", (int)size, what);
    do {
        cli_reply_auto reply = {0};
        json_auto_t *page = NULL;
        json_t *item;
        const char *cursor;

        cli_url(path, "/v1/kv/", slice_text(ns));
        cli_url_add(path, "?values=true&prefix=" CRON_PREFIX,
                    slice_text(what + size + (what[size] == '/')));
        cli_url_param(path, "next", next[0] ? next : NULL);
        code = cli_get_json(cli, path, &page, &reply);
        json_array_foreach (json_object_get(page, "items"), i, item) {
            if (code == CLI_DONE)
                code = list_add(cli, ns, item, cron_record_now(&reply), rows);
        }
        cursor = cli_string(page, "next");
        snprintf(next, sizeof(next), "%s", cursor ? cursor : "");
    } while (code == CLI_DONE && next[0]);
    return code;
}

static int list_all(const struct cli *cli, json_t *rows)
{
    json_auto_t *json = NULL;
    json_t *space;
    int code = cli_get_json(cli, "/v1/namespaces", &json, NULL);
    char text[32];
    size_t i;

    json_array_foreach (json_object_get(json, "namespaces"), i, space) {
        const char *ns = cli_text(space, "namespace", text);

        if (code == CLI_DONE && ns[0] != '_' && cli_has_text(space, "conflict", "strong"))
            code = list_namespace(cli, ns, rows);
    }
    return code;
}

int cli_cron_list(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"JOB", "job", false},       {"STATE", "state", false},       {"LAST", "tick", false},
        {"RESULT", "result", false}, {"NEXT", "next", false},         {"FAILED", "failed", true},
        {"MISSED", "missed", true},  {"SCHEDULE", "schedule", false}, {"ZONE", "zone", false},
        {"HOST", "host", false}};
    json_auto_t *rows = json_array();
    int code =
        cli->argument_count ? list_namespace(cli, cli->arguments[0], rows) : list_all(cli, rows);

    if (code == CLI_DONE && cli->is_json)
        code = cli_put_json(json_pack("{sO}", "jobs", rows));
    else if (code == CLI_DONE)
        code = cli_list(rows, COLUMNS(columns), "there are no scheduled jobs");
    return code;
}

int cli_cron_remove(struct cli *cli)
{
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = "DELETE", .path = path, .if_match = "*"};
    cli_reply_auto reply = {0};
    int code = cron_record_path(cli->arguments[0], path);

    if (code != CLI_DONE)
        return code;
    code = cli_ask(cli, &request, &reply);
    if (code == CLI_DONE && (reply.status == 412 || reply.status == 404))
        code = cli_fail(CLI_NOT_FOUND, "`gossamer cron list` shows the jobs", "no such job: %s",
                        cli->arguments[0]);
    else if (code == CLI_DONE && reply.status >= 400)
        code = cli_problem(cli, &reply);
    else if (code == CLI_DONE)
        code = cli_put_done(cli, &reply, "removed the job; its runners will exit");
    return code;
}
