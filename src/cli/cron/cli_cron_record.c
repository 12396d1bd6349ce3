/* cli_cron_record.c: the key and the JSON format of a job's record. src/ui/cron.js reads it too. */
#include "cli_cron.h"

#include <inttypes.h>
#include <time.h>

#include "date.h"

#define RECORD_VERSION 1
#define RECORD_NUMBER_MAX 253402300799 /* the end of the year 9999 */

static const char *const state_names[] = {[CRON_RUNNING] = "running",
                                          [CRON_OK] = "ok",
                                          [CRON_FAILED] = "failed",
                                          [CRON_INTERRUPTED] = "interrupted",
                                          [CRON_RETURNED] = "returned"};

int cron_record_path(const char *name, char path[CLI_URL_MAX])
{
    const char *suffix = strrchr(name, '.');
    struct slice ns, key;

    if (!cli_split_key(name, &ns, &key))
        return cli_fail(CLI_USAGE, NULL, "expected NS/NAME, got \"%s\"", name);
    if (strlen(name) >= CRON_TEXT_MAX || cli_plain_size(slice_text(name)) < strlen(name) ||
        (suffix && strcmp(suffix, CRON_LOCK_SUFFIX) == 0))
        return cli_fail(CLI_USAGE, NULL,
                        "NS/NAME must be printable text of at most 255 bytes, and must not end "
                        "with " CRON_LOCK_SUFFIX);
    cli_url(path, "/v1/kv/", ns);
    cli_url_add_path(path, "/" CRON_PREFIX, key);
    return CLI_DONE;
}

json_t *cron_record_encode(const struct cron_job *job)
{
    json_t *runs = json_array();

    for (const struct cron_run *run = job->runs; run < job->runs + job->run_count; run++)
        if (json_array_append_new(
                runs, json_pack("{sI ss si sI sI ss ss so}", "tick", run->tick, "state",
                                state_names[run->state], "exit_code", run->exit_code, "started",
                                run->started, "ended", run->ended, "host", run->host, "runner",
                                run->runner, "token", json_sprintf("%" PRIu64, run->token))) != 0) {
            json_decref(runs);
            return NULL;
        }
    return json_pack("{si ss ss ss sI sI sI sI sI so}", "version", RECORD_VERSION, "id", job->id,
                     "schedule", job->schedule, "zone", job->zone, "max_delay", job->max_delay,
                     "next", job->next, "last", job->last, "failed", job->failed, "missed",
                     job->missed, "runs", runs);
}

static bool record_text(const json_t *object, const char *name, char *text, size_t capacity)
{
    const char *value = cli_string(object, name);

    return value && (size_t)snprintf(text, capacity, "%s", value) < capacity;
}

static bool record_number(const json_t *object, const char *name, json_int_t *number)
{
    const json_t *value = json_object_get(object, name);

    *number = json_integer_value(value);
    return json_is_integer(value) && *number >= 0 && *number <= RECORD_NUMBER_MAX;
}

static bool record_run(const json_t *json, struct cron_run *run)
{
    char state[CRON_NAME_MAX], token[CRON_NAME_MAX];

    if (!record_text(json, "state", state, sizeof(state)) ||
        !record_text(json, "token", token, sizeof(token)))
        return false;
    while (run->state < CRON_RETURNED && strcmp(state, state_names[run->state]) != 0)
        run->state++;
    run->exit_code = (int)cli_integer(json, "exit_code");
    return strcmp(state, state_names[run->state]) == 0 &&
           cli_number(token, UINT64_MAX, &run->token) && record_number(json, "tick", &run->tick) &&
           record_number(json, "started", &run->started) &&
           record_number(json, "ended", &run->ended) &&
           record_text(json, "host", run->host, sizeof(run->host)) &&
           record_text(json, "runner", run->runner, sizeof(run->runner));
}

bool cron_record_decode(struct slice text, struct cron_job *job)
{
    json_auto_t *json = json_loadb((const char *)text.data, text.size, 0, NULL);
    const json_t *runs = json_object_get(json, "runs");
    bool is_valid;

    memset(job, 0, sizeof(*job));
    is_valid = cli_integer(json, "version") == RECORD_VERSION &&
               record_text(json, "id", job->id, sizeof(job->id)) &&
               record_text(json, "schedule", job->schedule, sizeof(job->schedule)) &&
               record_text(json, "zone", job->zone, sizeof(job->zone)) &&
               record_number(json, "max_delay", &job->max_delay) &&
               record_number(json, "next", &job->next) && record_number(json, "last", &job->last) &&
               record_number(json, "failed", &job->failed) &&
               record_number(json, "missed", &job->missed) && json_is_array(runs) &&
               json_array_size(runs) <= CRON_RUNS_MAX;
    for (; is_valid && job->run_count < json_array_size(runs); job->run_count++)
        is_valid = record_run(json_array_get(runs, job->run_count), &job->runs[job->run_count]);
    return is_valid;
}

int64_t cron_record_now(const struct cli_reply *reply)
{
    uint64_t ms;

    (void)cli_reply_time(reply, &ms);
    return (int64_t)(ms / 1000);
}

const char *cron_record_time(int64_t time, char text[32])
{
    date_rfc3339((uint64_t)time * 1000, text);
    text[24] = 0;
    return text;
}
