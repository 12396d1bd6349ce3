/* cli_cron.h: scheduled jobs (docs/reference/cron.md). A job is a record in a strong key, and a
 * lock. A runner is one `gossamer cron` process. Times are seconds since 1970. */
#ifndef GOSSAMER_CLI_CRON_H
#define GOSSAMER_CLI_CRON_H

#include "cli_room.h"
#include "txn.h"

#define CRON_LOCK_SUFFIX ".lock" /* appended to that key, it names the job's lock */
#define CRON_TEXT_MAX 256        /* bytes of an expression or a zone name, with the final zero */
#define CRON_NAME_MAX 80         /* bytes of a host name, an id or a token, with the final zero */
#define CRON_RUNS_MAX 20         /* runs in a job's history */

/* --- schedules (cli_cron_schedule.c) */

enum cron_field { CRON_SECOND, CRON_MINUTE, CRON_HOUR, CRON_DAY, CRON_MONTH, CRON_WEEKDAY };
#define CRON_FIELDS 6

/* Returns how many seconds local time is ahead of UTC at an instant. */
typedef long cron_offset(int64_t time);

/* A parsed cron expression. */
struct cron_schedule {
    uint64_t fields[CRON_FIELDS]; /* bit N is set if the value N matches; Sunday is 0 */
    bool is_either_day;           /* a date matches by its day of month OR its day of week */
    cron_offset *offset;          /* the time zone; the caller sets it after parsing */
};

/* cron_schedule_parse reads an expression. It returns false and explains why in `error` if the
 * expression is invalid or never matches. */
bool cron_schedule_parse(const char *text, struct cron_schedule *schedule,
                         char error[CRON_TEXT_MAX]);
/* cron_schedule_next returns the first tick that is later than `after`. */
int64_t cron_schedule_next(const struct cron_schedule *schedule, int64_t after);

/* --- time zones (cli_cron_zone.c) */

/* cron_zone_select sets TZ to a zone of the system's database. It returns false, and changes
 * nothing, if there is no such zone. */
bool cron_zone_select(const char *name);
/* cron_zone_offset is the cron_offset of the selected zone. */
long cron_zone_offset(int64_t time);

/* --- decisions (cli_cron_job.c) */

enum cron_state {
    CRON_RUNNING,     /* the tick is claimed, and no result has been reported */
    CRON_OK,          /* the program exited with 0 */
    CRON_FAILED,      /* it exited with another code */
    CRON_INTERRUPTED, /* the runner lost the lock without reporting a result */
    CRON_RETURNED,    /* the runner did not start the program; the tick can be claimed again */
};

/* One claim of a tick. */
struct cron_run {
    json_int_t tick, started, ended; /* `ended` is 0 until the result is reported */
    uint64_t token;                  /* the fencing token of the lock */
    enum cron_state state;
    int exit_code;
    char host[CRON_NAME_MAX], runner[CRON_NAME_MAX];
};

/* The record of a job. */
struct cron_job {
    char id[CRON_NAME_MAX]; /* differs if the job is removed and created again */
    char schedule[CRON_TEXT_MAX], zone[CRON_TEXT_MAX];
    json_int_t max_delay;      /* how late a run may start */
    json_int_t next;           /* the earliest tick that is neither claimed nor missed */
    json_int_t last;           /* the latest tick that was ever claimed, or 0 */
    json_int_t failed, missed; /* totals; an interrupted run counts as failed */
    unsigned run_count;
    struct cron_run runs[CRON_RUNS_MAX]; /* in the order of their claims */
};

/* What a runner knows about itself. */
struct cron_runner {
    char host[CRON_NAME_MAX], id[CRON_NAME_MAX]; /* no other process ever has this id */
    uint64_t token;         /* of the lock, if the runner holds it and has not used it yet; or 0 */
    uint64_t started_token; /* of the latest run whose program it started, or 0 */
    int exit_code;          /* of that program */
};

enum cron_step {
    CRON_WAIT,  /* there is nothing to do before `next` */
    CRON_LOCK,  /* acquire the lock, read the record again, and decide again */
    CRON_WRITE, /* store the changed record */
    CRON_START, /* store it and, only if that is confirmed, start the last of its runs */
};

/* cron_job_step decides what a runner does at the time `now`, and changes the record accordingly.
 * The runner must not be running the program, and must store the record by compare-and-set. */
enum cron_step cron_job_step(struct cron_job *job, const struct cron_schedule *schedule,
                             const struct cron_runner *runner, int64_t now);
/* cron_job_reschedule sets `next` for a new schedule, so that no claimed tick comes again. */
void cron_job_reschedule(struct cron_job *job, const struct cron_schedule *schedule, int64_t now);

/* --- the stored form (cli_cron_record.c) */

/* cron_record_path writes the URL path of the record of the job NS/NAME. It prints an error and
 * returns CLI_USAGE if the name is invalid. */
int cron_record_path(const char *name, char path[CLI_URL_MAX]);
/* cron_record_encode returns the record as JSON, which the caller frees, or NULL. */
json_t *cron_record_encode(const struct cron_job *job);
/* cron_record_decode returns false if the text is not a record that this version understands. */
bool cron_record_decode(struct slice text, struct cron_job *job);
/* cron_record_now returns the time in the Date header of a reply, which a peer takes from the
 * majority of the cluster's clocks. Without a confirmed one, it returns this machine's time. */
int64_t cron_record_now(const struct cli_reply *reply);
/* cron_record_time formats a time as RFC 3339 and returns `text`. */
const char *cron_record_time(int64_t time, char text[32]);

/* --- commands */

int cli_cron(struct cli *cli);
int cli_cron_list(struct cli *cli);
int cli_cron_remove(struct cli *cli);

#endif
