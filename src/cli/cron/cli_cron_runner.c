/* cli_cron_runner.c: the loop of `gossamer cron`. It reads the job's record, lets cron_job_step()
 * decide, and carries out the decision. After any failure it starts over with a new read. */
#include "cli_cron.h"
#include "data/cli_lock.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define MAX_DELAY_MS 60000      /* the default of --max-delay */
#define POLL_MS 10000           /* between reads of the record while no tick is due */
#define RETRY_MS 1000           /* after a failure, or while another runner holds the lock */
#define REPORT_TRIES 3          /* to store a result before the lock is released */
#define REFUSALS_MAX 3          /* 401s in a row from each peer before the runner exits */
#define RECORD_TTL "?ttl=3650d" /* the longest possible; it overrides the namespace's ttl */

/* The state of this process. */
struct cron {
    const struct cli *cli;
    const char *name;
    struct cli lock_cli; /* the same options, with the lock's name as the first argument */
    struct cli_lock lock;
    unsigned address_count; /* the lock's first peers, which are those in --addr */
    char lock_name[CRON_TEXT_MAX + 16], path[CLI_URL_MAX];
    char *own_zone; /* TZ as the program gets it, or NULL */
    struct cron_runner runner;
    struct cron_job wanted; /* the settings on the command line, and the job's id once known */
    struct cron_job job;    /* the record as it was last read, with the changes decided since */
    struct cron_schedule schedule; /* of `job` */
    char etag[48];                 /* of `job`; empty if there is no record */
    int64_t now;                   /* the cluster's time at that read */
    long logged;       /* the HTTP status of the last logged failure; 0: no reply; -1: none */
    unsigned refusals; /* responses with status 401 since any other response */
    bool is_joined;    /* the job exists, and its settings were accepted */
    int exit_code;     /* nonzero after a fatal error */
};

static volatile sig_atomic_t cron_is_stopping;

static void cron_on_signal(int number)
{
    if (number != SIGUSR1 && number != SIGUSR2)
        cron_is_stopping = true;
}

static void cron_handle_signals(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2};
    struct sigaction action = {.sa_handler = cron_on_signal}, before;

    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        if (numbers[i] != SIGHUP ||
            (sigaction(SIGHUP, NULL, &before) == 0 && before.sa_handler != SIG_IGN)) /* nohup */
            (void)sigaction(numbers[i], &action, NULL);
}

static void cron_sleep(int64_t ms)
{
    if (!cron_is_stopping && ms > 0)
        cli_sleep_ms(ms);
}

/* --- the record */

/* Sends a request, with failover. Returns its status if that is 2xx or the expected one. Otherwise
 * it logs the failure once and returns 0. After startup, only a token that the peers keep refusing
 * is fatal. */
static long cron_ask(struct cron *cron, const struct cli_request *request, const char *query,
                     struct cli_reply *reply)
{
    long timeout_ms = cron->lock_cli.timeout_ms;
    long status = cli_lock_ask(&cron->lock, request, query, timeout_ms, reply) ? 0 : reply->status;
    bool is_expected = status && (status / 100 == 2 || status == request->expected);

    cron->refusals = status == 401 ? cron->refusals + 1 : status ? 0 : cron->refusals;
    /* A read supplies the time, and a wrong one would run ticks early or skip them. */
    if (is_expected && !(reply->clock[0] && strcmp(request->method, "GET") == 0))
        return status;
    if (is_expected)
        status = 503;
    if (status != cron->logged && is_expected)
        (void)cli_fail(0, NULL, "the peer's clock is unconfirmed; retrying");
    else if (status != cron->logged && !status)
        (void)cli_fail(0, NULL, "no peer responds at %s; retrying", cron->cli->addresses);
    else if (status != cron->logged)
        (void)cli_problem(cron->cli, reply);
    if (!cron->is_joined && status / 100 == 4 && status != 408)
        cron->exit_code = cli_fail(
            cli_exit_of_status(status), NULL,
            "a runner needs a strong namespace, and read and write access to the prefix %.*s",
            (int)(strlen(cron->lock_name) - strlen(CRON_LOCK_SUFFIX)), cron->lock_name);
    if (cron->refusals >= REFUSALS_MAX * cron->lock.peer_count)
        cron->exit_code = cli_fail(CLI_REFUSED, "start the runner again with a valid token",
                                   "the peers no longer accept this runner's token");
    cron->logged = status;
    cron->lock.peer = (cron->lock.peer + 1) % cron->lock.peer_count;
    return 0;
}

/* Parses the schedule of a job and selects its time zone. */
static int cron_interpret(const struct cron_job *job, struct cron_schedule *schedule)
{
    char error[CRON_TEXT_MAX];

    if (!cron_schedule_parse(job->schedule, schedule, error))
        return cli_fail(CLI_USAGE, NULL, "cannot use the schedule \"%s\": %s", job->schedule,
                        error);
    if (!cron_zone_select(job->zone))
        return cli_fail(CLI_USAGE, "use a name such as Europe/Berlin; the package tzdata has them",
                        "unknown time zone \"%s\"", job->zone);
    schedule->offset = cron_zone_offset;
    return CLI_DONE;
}

/* Reads the record, which may be absent only at startup. Returns false after any failure. */
static bool cron_read(struct cron *cron)
{
    const struct cli_request request = {.method = "GET", .path = cron->path, .expected = 404};
    cli_reply_auto reply = {0};
    long status = cron_ask(cron, &request, "", &reply);
    bool exists = status == 200;

    cron->now = cron_record_now(&reply);
    snprintf(cron->etag, sizeof(cron->etag), "%s", exists ? reply.etag : "");
    if (exists && !cron_record_decode(buffer_slice(&reply.body), &cron->job))
        cron->exit_code =
            cli_fail(CLI_FAILURE, "upgrade this program, or run `gossamer cron rm NS/NAME`",
                     "the record of %s has an unknown format", cron->name);
    else if (status && cron->is_joined && (!exists || strcmp(cron->job.id, cron->wanted.id) != 0))
        cron->exit_code = cli_fail(CLI_NOT_FOUND, NULL, "the job %s was removed", cron->name);
    else if (exists)
        cron->exit_code = cron_interpret(&cron->job, &cron->schedule);
    return status && !cron->exit_code;
}

/* Stores the record unless it has changed since the read. If this returns false, the write may
 * still have been applied: even a 412 can answer a retry whose first attempt succeeded. */
static bool cron_write(struct cron *cron)
{
    json_auto_t *json = cron_record_encode(&cron->job);
    char *text = json_dumps(json, JSON_COMPACT);
    const struct cli_request request = {.method = "PUT",
                                        .path = cron->path,
                                        .body = slice_text(text ? text : ""),
                                        .type = "application/json",
                                        .if_match = cron->etag[0] ? cron->etag : NULL,
                                        .is_new = !cron->etag[0],
                                        .expected = 412};
    cli_reply_auto reply = {0};
    bool is_stored = text && cron_ask(cron, &request, RECORD_TTL, &reply) / 100 == 2;

    if (is_stored)
        cron->logged = -1;
    free(text);
    return is_stored;
}

/* --- startup */

/* Releases the lock with a token that no holder has. That changes nothing, but is refused if the
 * namespace is not strong or the API token may not write. */
static bool cron_probe(struct cron *cron)
{
    cli_reply_auto reply = {0};
    long status = cron_ask(cron, &(struct cli_request){.method = "DELETE"}, "?token=1", &reply);

    return status != 0;
}

/* Creates the job, checks that it has the wanted settings, or replaces those that are given. */
static bool cron_join(struct cron *cron)
{
    const char *const *options = cron->cli->options;
    struct cron_job *job = &cron->job, *wanted = &cron->wanted;
    struct cron_schedule schedule;
    bool is_same;

    if (!cron_probe(cron) || !cron_read(cron))
        return false;
    if (cron->etag[0] && options[OPTION_REPLACE] && !options[OPTION_ZONE])
        memcpy(wanted->zone, job->zone, sizeof(wanted->zone));
    if (cron->etag[0] && options[OPTION_REPLACE] && !options[OPTION_MAX_DELAY])
        wanted->max_delay = job->max_delay;
    if (cron_interpret(wanted, &schedule) != CLI_DONE)
        return false;
    is_same = cron->etag[0] && strcmp(job->zone, wanted->zone) == 0 &&
              memcmp(schedule.fields, cron->schedule.fields, sizeof(schedule.fields)) == 0 &&
              schedule.is_either_day == cron->schedule.is_either_day;
    if (is_same && job->max_delay == wanted->max_delay)
        return true;
    if (cron->etag[0] && !options[OPTION_REPLACE]) {
        cron->exit_code =
            cli_fail(CLI_CONFLICT, "use the same settings, or change them with --replace",
                     "%s exists with other settings: '%s' --zone %s --max-delay %llds", cron->name,
                     job->schedule, job->zone, job->max_delay);
        return false;
    }
    if (!cron->etag[0])
        *job = *wanted;
    memcpy(job->schedule, wanted->schedule, sizeof(job->schedule));
    memcpy(job->zone, wanted->zone, sizeof(job->zone));
    job->max_delay = wanted->max_delay;
    if (!is_same)
        cron_job_reschedule(job, &schedule, cron->now);
    return cron_write(cron);
}

/* Searches as execvp() does, so that a misspelled program is noticed before its first tick. */
static bool cron_is_runnable(const char *program)
{
    const char *at = strchr(program, '/') ? "" : getenv("PATH") ? getenv("PATH") : "/bin:/usr/bin";

    for (size_t size;; at += size + 1) {
        char path[CLI_URL_MAX];
        struct stat about;

        size = strcspn(at, ":");
        snprintf(path, sizeof(path), "%.*s%s%s", (int)size, at, size ? "/" : "", program);
        if (stat(path, &about) == 0 && S_ISREG(about.st_mode) && access(path, X_OK) == 0)
            return true;
        if (!at[size])
            return false;
    }
}

static int cron_parse_settings(const struct cli *cli, struct cron_job *wanted)
{
    const char *zone = cli->options[OPTION_ZONE], *delay = cli->options[OPTION_MAX_DELAY];
    long delay_ms = MAX_DELAY_MS;

    if (delay && (!cli_duration_ms(delay, &delay_ms) || delay_ms < 1000))
        return cli_fail(CLI_USAGE, CLI_SAY_TIME, "--max-delay must be from 1s to 7d");
    wanted->max_delay = delay_ms / 1000;
    if (snprintf(wanted->schedule, CRON_TEXT_MAX, "%s", cli->arguments[1]) >= CRON_TEXT_MAX ||
        snprintf(wanted->zone, CRON_TEXT_MAX, "%s", zone ? zone : "UTC") >= CRON_TEXT_MAX)
        return cli_fail(CLI_USAGE, NULL, "the schedule or the time zone is too long");
    return cron_interpret(wanted, &(struct cron_schedule){0});
}

static int cron_open(struct cron *cron, const struct cli *cli)
{
    struct cli_peer peers[CLI_ADDRESSES_MAX];
    int ns_size = (int)strcspn(cron->name, "/");
    uint64_t random;

    if (cron_record_path(cron->name, cron->path) != CLI_DONE ||
        cron_parse_settings(cli, &cron->wanted) != CLI_DONE ||
        !cli_peers_parse(cli->addresses, peers))
        return CLI_USAGE;
    if (!cron_is_runnable(cli->arguments[2]))
        return cli_fail(LOCK_EXIT_NONE, NULL, "%s is not an executable program", cli->arguments[2]);
    if (getrandom(&random, sizeof(random), 0) != sizeof(random))
        return cli_fail(CLI_FAILURE, NULL, "cannot get random bytes");
    snprintf(cron->runner.id, CRON_NAME_MAX, "%d-%016" PRIx64, (int)getpid(), random);
    memcpy(cron->wanted.id, cron->runner.id, CRON_NAME_MAX);
    (void)gethostname(cron->runner.host, CRON_NAME_MAX - 1);
    cron->runner.host[cli_plain_size(slice_text(cron->runner.host))] = 0;
    snprintf(cron->lock_name, sizeof(cron->lock_name), "%.*s/" CRON_PREFIX "%s" CRON_LOCK_SUFFIX,
             ns_size, cron->name, cron->name + ns_size + 1);
    cron->lock_cli = *cli;
    cron->lock_cli.arguments[0] = cron->lock_name;
    if (cli_lock_open(&cron->lock, &cron->lock_cli) != CLI_DONE)
        return CLI_USAGE;
    if (cron->lock_cli.timeout_ms > cron->lock.ttl_ms / 4 + 250) /* leaves time for a failover */
        cron->lock_cli.timeout_ms = cron->lock.ttl_ms / 4 + 250;
    cron->lock.wait_ms = 0;
    cron->lock.words = cron->runner.host;
    cron->address_count = cron->lock.peer_count;
    return CLI_DONE;
}

/* --- ticks */

/* Also forgets the peers that the lock has learned. A runner that cannot reach the addresses in
 * --addr should not claim ticks, because its program probably needs the same addresses. */
static void cron_unlock(struct cron *cron)
{
    if (cron->lock.token[0])
        cli_lock_release(&cron->lock);
    cron->runner.token = 0;
    cron->lock.peer_count = cron->address_count;
    cron->lock.peer %= cron->address_count;
}

/* Runs the program for the claimed tick, unless this runner is stopping or has lost the lock. */
static void cron_start(struct cron *cron)
{
    const struct cron_run *run = &cron->job.runs[cron->job.run_count - 1];
    bool is_fresh = cli_lock_now() - atomic_load(&cron->lock.sent) < cron->lock.ttl_ms / 3;
    bool is_ended = false;
    char tick[32];

    if ((!is_fresh && cli_lock_renew(&cron->lock) != LOCK_IS_HELD) || cron_is_stopping)
        return;
    snprintf(tick, sizeof(tick), "%lld", run->tick);
    (void)setenv("GOSSAMER_CRON", cron->name, 1);
    (void)setenv("GOSSAMER_CRON_TICK", tick, 1);
    (void)(cron->own_zone ? setenv("TZ", cron->own_zone, 1) : unsetenv("TZ"));
    cron->runner.started_token = run->token;
    cron->runner.exit_code = cli_under_run(&cron->lock, cron->cli->arguments + 2, &is_ended);
    if (is_ended)
        cron_is_stopping = true;
    fprintf(stderr, "%s: the run for %s exited with %d\n", cron->name,
            cron_record_time(run->tick, tick), cron->runner.exit_code);
}

/* Reads the record, decides, and stores the changes. Returns false after any failure. */
static bool cron_decide(struct cron *cron, enum cron_step *step)
{
    json_int_t missed;

    if (!cron_read(cron))
        return false;
    missed = cron->job.missed;
    *step = cron_job_step(&cron->job, &cron->schedule, &cron->runner, cron->now);
    if ((*step == CRON_WRITE || *step == CRON_START) && !cron_write(cron))
        return false;
    if (cron->job.missed > missed)
        fprintf(stderr, "%s: missed %lld tick(s) that could not start within --max-delay\n",
                cron->name, cron->job.missed - missed);
    return true;
}

/* Claims a tick while holding the lock, runs the program and reports the result. A result that
 * cannot be stored now is reported by a later step. */
static bool cron_run_locked(struct cron *cron)
{
    enum cron_step step = CRON_WAIT;
    bool is_done =
        cli_number(cron->lock.token, UINT64_MAX, &cron->runner.token) && cron_decide(cron, &step);

    cron->runner.token = 0;
    if (step != CRON_START)
        return is_done;
    if (is_done)
        cron_start(cron);
    for (unsigned i = 0; i < REPORT_TRIES && !cron->exit_code && !cron_decide(cron, &step); i++) {
    }
    return is_done;
}

/* Returns how long to sleep. This machine's clock only supplies the fraction of the second. */
static int64_t cron_pause_ms(const struct cron *cron)
{
    int64_t left_ms = (cron->job.next - cron->now) * 1000, fraction_ms;
    struct timespec local;

    (void)clock_gettime(CLOCK_REALTIME, &local);
    fraction_ms = (local.tv_sec - cron->now) * 1000 + local.tv_nsec / 1000000;
    if (left_ms <= 0)
        return RETRY_MS;
    left_ms -= fraction_ms < 0 ? 0 : fraction_ms > 950 ? 950 : fraction_ms;
    return left_ms < POLL_MS ? left_ms : POLL_MS;
}

/* Takes one step, and returns how long to sleep before the next one. */
static int64_t cron_advance(struct cron *cron)
{
    enum cron_step step;

    if (!cron_decide(cron, &step))
        return RETRY_MS;
    if (step == CRON_WAIT)
        cron->logged = -1;
    if (step != CRON_LOCK)
        return step == CRON_WAIT ? cron_pause_ms(cron) : 0;
    switch (cli_lock_take(&cron->lock, NULL)) {
    case LOCK_IS_HELD:
        return cron_run_locked(cron) ? 0 : RETRY_MS;
    case LOCK_IS_BUSY:
        return cron_pause_ms(cron);
    case LOCK_IS_FAILED: /* the lock has logged the reason, such as a full disk */
        return POLL_MS;
    case LOCK_IS_LOST:
    case LOCK_IS_SILENT:
        break;
    }
    return RETRY_MS;
}

static void cron_loop(struct cron *cron)
{
    char next[32];

    while (!(cron->is_joined = cron_join(cron))) {
        if (cron->exit_code || cron_is_stopping)
            return;
        cron_sleep(RETRY_MS);
    }
    memcpy(cron->wanted.id, cron->job.id, CRON_NAME_MAX);
    fprintf(stderr, "%s: the next run is at %s\n", cron->name,
            cron_record_time(cron->job.next, next));
    while (!cron->exit_code && !cron_is_stopping) {
        int64_t pause_ms = cron_advance(cron);

        cron_unlock(cron);
        cron_sleep(cron->exit_code ? 0 : pause_ms);
    }
}

int cli_cron(struct cli *cli)
{
    const char *own_zone = getenv("TZ");
    struct cron cron = {.cli = cli, .name = cli->arguments[0], .logged = -1};

    cron.own_zone = own_zone ? strdup(own_zone) : NULL;
    cron.exit_code = cron_open(&cron, cli);
    if (!cron.exit_code) {
        cron_handle_signals();
        cron_loop(&cron);
    }
    free(cron.own_zone);
    return cron.exit_code;
}
