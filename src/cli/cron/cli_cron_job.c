/* cli_cron_job.c: decides what a runner does with a job's record. It does no I/O.
 *
 * A runner claims a tick by advancing `next` and adding a run to the record, in one
 * compare-and-set. It starts the program only after that write is confirmed, so no tick starts
 * twice, whatever the clocks say. The lock only prevents overlaps and detects dead runners.
 *
 *   claim --> running --(another runner gets the lock)--> interrupted
 *                '------------------.------------------------'
 *                     its own runner reports: ok, failed or returned --> claim
 *
 * A runner that finds a claim of its own that it did not start, usually because the reply was
 * lost, returns the tick. No other runner can know that, so an interrupted run is not repeated. */
#include "cli_cron.h"

#define MISSED_PER_STEP 100000 /* bounds the time between reading and writing the record */

static bool run_is_failure(enum cron_state state)
{
    return state == CRON_FAILED || state == CRON_INTERRUPTED;
}

static void job_set_state(struct cron_job *job, struct cron_run *run, enum cron_state state)
{
    job->failed += run_is_failure(state) - run_is_failure(run->state);
    run->state = state;
}

/* Returns the index of the first run in this state, or `run_count`. */
static unsigned job_find(const struct cron_job *job, enum cron_state state)
{
    unsigned at = 0;

    while (at < job->run_count && job->runs[at].state != state)
        at++;
    return at;
}

static void job_drop(struct cron_job *job, unsigned at)
{
    job->run_count--;
    memmove(job->runs + at, job->runs + at + 1, (job->run_count - at) * sizeof(job->runs[0]));
}

/* Records what became of the runner's own claims. Returns whether anything changed. */
static bool job_report(struct cron_job *job, const struct cron_runner *runner, int64_t now)
{
    bool has_changed = false;

    for (struct cron_run *run = job->runs; run < job->runs + job->run_count; run++) {
        if ((run->state != CRON_RUNNING && run->state != CRON_INTERRUPTED) ||
            strcmp(run->runner, runner->id) != 0 || run->token < runner->started_token)
            continue;
        has_changed = true;
        if (run->token > runner->started_token) {
            job_set_state(job, run, CRON_RETURNED);
            continue;
        }
        job_set_state(job, run, runner->exit_code ? CRON_FAILED : CRON_OK);
        run->exit_code = runner->exit_code;
        run->ended = now;
    }
    return has_changed;
}

/* Counts the ticks before `earliest` as missed. Returns whether there were any. */
static bool job_skip(struct cron_job *job, const struct cron_schedule *schedule, int64_t earliest)
{
    json_int_t before = job->missed;

    for (unsigned at = job->run_count; at-- > 0;)
        if (job->runs[at].state == CRON_RETURNED && job->runs[at].tick < earliest) {
            job_drop(job, at);
            job->missed++;
        }
    for (; job->next < earliest && job->missed - before < MISSED_PER_STEP; job->missed++)
        job->next = cron_schedule_next(schedule, job->next);
    return job->missed > before;
}

/* Claims a returned tick, or else the next one. A full history keeps the latest runs in its newer
 * half, and prefers failures in its older half. */
static void job_claim(struct cron_job *job, const struct cron_schedule *schedule,
                      const struct cron_runner *runner, int64_t now)
{
    struct cron_run run = {.started = now, .token = runner->token, .state = CRON_RUNNING};
    unsigned returned = job_find(job, CRON_RETURNED), ok = job_find(job, CRON_OK);

    if (returned < job->run_count) {
        run.tick = job->runs[returned].tick;
        job_drop(job, returned);
    } else {
        run.tick = job->last = job->next;
        job->next = cron_schedule_next(schedule, job->next);
    }
    if (job->run_count == CRON_RUNS_MAX)
        job_drop(job, ok <= CRON_RUNS_MAX / 2 ? ok : 0);
    memcpy(run.host, runner->host, sizeof(run.host));
    memcpy(run.runner, runner->id, sizeof(run.runner));
    job->runs[job->run_count++] = run;
}

enum cron_step cron_job_step(struct cron_job *job, const struct cron_schedule *schedule,
                             const struct cron_runner *runner, int64_t now)
{
    bool has_changed = job_report(job, runner, now), is_due;
    unsigned running;

    has_changed |= job_skip(job, schedule, now - job->max_delay);
    if (job->next < now - job->max_delay)
        return CRON_WRITE;
    is_due = job->next <= now || job_find(job, CRON_RETURNED) < job->run_count;
    running = job_find(job, CRON_RUNNING);
    if (!is_due && running == job->run_count)
        return has_changed ? CRON_WRITE : CRON_WAIT;
    if (!runner->token)
        return has_changed ? CRON_WRITE : CRON_LOCK;
    if (running < job->run_count)
        job_set_state(job, &job->runs[running], CRON_INTERRUPTED);
    if (!is_due)
        return CRON_WRITE;
    job_claim(job, schedule, runner, now);
    return CRON_START;
}

void cron_job_reschedule(struct cron_job *job, const struct cron_schedule *schedule, int64_t now)
{
    job->next = cron_schedule_next(schedule, now > job->last ? now : job->last);
}
