/* cli_plan_agent.c: `gossamer backups run`, which takes the backups of the cluster's plan. It runs
 * on every machine, and polls the record of the latest attempt. When a backup is due, each agent
 * waits according to its peer's rank by name, so the first one that is alive takes it.
 *
 * There is no lock: two backups at once are harmless, whereas a lock would have to be available
 * for any backup to be taken. */
#include "cli_backup.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "date.h"

#define POLL_MS 1000
#define RANK_WAIT_S 5         /* for each peer that precedes this one */
#define HEARTBEAT_S 15        /* between two reports of a running attempt */
#define ABANDONED_MS 60000    /* without a report */
#define UNREPORTED_WAIT_S 600 /* after a backup whose outcome the peer could not store */
#define STALLED_S 900         /* without any use of the CPU, after which a command is given up */
#define HOUR_MS UINT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
#define OUTPUT_MAX 8192
#define ERROR_MAX 1000

/* --- when a backup is due */

/* Returns the id of the plan or of the request, whichever is later. Ids have a fixed length. */
static const char *agent_wanted(const json_t *state)
{
    const char *plan = cli_string(json_object_get(state, "plan"), "id");
    const char *request = cli_string(json_object_get(state, "request"), "id");

    return !plan ? "" : request && strcmp(request, plan) > 0 ? request : plan;
}

bool cli_plan_is_served(const json_t *state, const json_t *attempt)
{
    return cli_string(attempt, "serves") &&
           strcmp(cli_string(attempt, "serves"), agent_wanted(state)) >= 0;
}

static uint64_t agent_time(const json_t *object, const char *name)
{
    uint64_t ms = 0;

    return date_read_rfc3339(slice_text(CLI_TEXT(object, name)), &ms) ? ms : 0;
}

/* An attempt that is dated in the future must not suspend the backups. */
bool cli_plan_is_due(const json_t *state)
{
    const json_t *attempt = json_object_get(state, "attempt");
    uint64_t now_ms = agent_time(state, "now"), reported_ms = agent_time(attempt, "time");
    uint64_t age_ms = now_ms > reported_ms ? now_ms - reported_ms : 0;
    uint64_t started_ms = agent_time(attempt, "started");

    if (!json_is_object(json_object_get(state, "plan")))
        return false;
    if (started_ms > now_ms + HOUR_MS || reported_ms > now_ms + HOUR_MS)
        return true;
    if (cli_has_text(attempt, "state", "running"))
        return age_ms > ABANDONED_MS;
    if (!cli_plan_is_served(state, attempt))
        return true;
    if (!cli_has_text(attempt, "state", "ok"))
        return age_ms > HOUR_MS;
    return (now_ms + DAY_MS - BACKUP_DAILY_AT_MS) / DAY_MS >
           (started_ms + DAY_MS - BACKUP_DAILY_AT_MS) / DAY_MS;
}

/* Returns how many live peers precede this one, and sets its name in `attempt`. After a failure,
 * which may be that of its machine, a peer comes last. */
static unsigned agent_rank(const struct cli *cli, const json_t *last, json_t *attempt)
{
    json_auto_t *json = cli_get_quietly(cli, "/v1/members");
    json_t *member;
    unsigned rank = 0;
    size_t at;

    json_array_foreach (cli_by_name(json_object_get(json, "members"), "name"), at, member) {
        if (cli_is_true(member, "self")) {
            (void)json_object_set(attempt, "peer", json_object_get(member, "name"));
            break;
        }
        rank += cli_has_text(member, "state", "alive");
    }
    if (cli_has_text(last, "state", "failed") &&
        cli_has_text(last, "peer", CLI_TEXT(attempt, "peer")))
        rank = (unsigned)json_array_size(json_object_get(json, "members")) - 1;
    return rank < 10 ? rank : 10;
}

/* --- taking it */

static bool agent_report(const struct cli *cli, json_t *attempt, const char *state)
{
    cli_reply_auto reply = {0};

    (void)json_object_set_new(attempt, "state", json_string(state));
    return cli_ask_patiently(cli,
                             &(struct cli_request){
                                 .method = "PUT", .path = "/v1/backups/attempt", .json = attempt},
                             &reply) == CLI_DONE;
}

static void agent_export(const char *name, const char *value)
{
    if (value)
        (void)setenv(name, value, 1);
}

/* Becomes `gossamer WORDS`, with the plan's key on standard input. */
static void agent_exec(const struct cli *cli, const json_t *plan, const char **words, int out,
                       int errors)
{
    const char *key = cli_string(plan, "key"), *name;
    int in = memfd_create("key", 0);
    json_t *value;

    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    json_object_foreach (json_object_get(plan, "environment"), name, value)
        agent_export(name, json_string_value(value));
    agent_export("GOSSAMER_ADDR", cli->addresses);
    agent_export("GOSSAMER_TOKEN", cli->token);
    agent_export("GOSSAMER_CA", cli->options[OPTION_CA_FILE]);
    agent_export("GOSSAMER_CERT", cli->options[OPTION_CERT_FILE]);
    if (dprintf(in, "%s", key ? key : "") >= 0 && dup2(in, STDIN_FILENO) >= 0 &&
        dup2(out, STDOUT_FILENO) >= 0 && dup2(errors, STDERR_FILENO) >= 0)
        execv("/proc/self/exe", (char **)(uintptr_t)words);
    _exit(CLI_FAILURE);
}

/* Copies the end of a command's messages to the log, and its error to `attempt`. */
static void agent_note_error(json_t *attempt, int errors)
{
    char text[OUTPUT_MAX + 1] = "", *error;
    off_t size = lseek(errors, 0, SEEK_END);

    if (pread(errors, text, OUTPUT_MAX, size > OUTPUT_MAX ? size - OUTPUT_MAX : 0) > 0)
        fputs(text, stderr);
    error = strstr(text, "error: ");
    error = error ? error + strlen("error: ") : NULL;
    for (char *at = error; at && *at; at++)
        *at = (char)(*at == '\n' || at - error == ERROR_MAX ? 0 : *at < ' ' ? '?' : *at);
    if (!error || json_object_set_new(attempt, "error", json_string(error)) != 0)
        (void)json_object_set_new(attempt, "error", json_string("see the agent's log"));
}

/* Returns the status of a command. One that hangs, as on a dead file server, is killed. It may not
 * end even then, so it is reaped later. */
static int agent_await(const struct cli *cli, pid_t pid, json_t *attempt, int errors)
{
    double reported_s = cli_now_s(), worked_s = reported_s;
    struct timespec used = {0}, before;
    int status = 1;
    clockid_t clock;
    pid_t ended;

    while ((ended = waitpid(-1, &status, WNOHANG)) != pid && ended >= 0) {
        cli_sleep_ms(100);
        if (cli_now_s() < reported_s + HEARTBEAT_S)
            continue;
        before = used;
        if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0 ||
            used.tv_sec != before.tv_sec || used.tv_nsec != before.tv_nsec)
            worked_s = cli_now_s();
        if (cli_now_s() > worked_s + STALLED_S) {
            (void)kill(pid, SIGKILL);
            (void)dprintf(errors, "error: the backup made no progress\n");
            return 1;
        }
        (void)agent_report(cli, attempt, "running");
        reported_s = cli_now_s();
    }
    return status;
}

/* Runs `gossamer backup` in a process of its own, and notes the file that it names. */
static bool agent_command(const struct cli *cli, const json_t *plan, json_t *attempt,
                          const char *target, bool verifies)
{
    char keep[40];
    bool has_key = cli_string(plan, "key") != NULL;
    const char *words[] = {"gossamer",
                           "backup",
                           "-o",
                           "json",
                           verifies ? "--verify" : keep,
                           has_key ? "--key-file=/proc/self/fd/0" : "--no-encryption",
                           "--",
                           target,
                           NULL};
    int out = memfd_create("out", MFD_CLOEXEC), errors = memfd_create("errors", MFD_CLOEXEC);
    json_auto_t *json = NULL;
    int status;
    pid_t pid;

    snprintf(keep, sizeof(keep), "--keep=%s", CLI_TEXT(plan, "keep"));
    if ((pid = fork()) == 0)
        agent_exec(cli, plan, words, out, errors);
    status = pid > 0 ? agent_await(cli, pid, attempt, errors) : 1;
    if (lseek(out, 0, SEEK_SET) == 0 && (json = json_loadfd(out, 0, NULL)))
        (void)json_object_set(attempt, "file", json_object_get(json, "file"));
    if (status != 0)
        agent_note_error(attempt, errors);
    close(out);
    close(errors);
    return status == 0 && cli_string(attempt, "file");
}

/* Returns false if the outcome could not be reported. The plan is read again, because only this
 * request has its secrets, and it is audited. */
static bool agent_back_up(const struct cli *cli, json_t *attempt)
{
    json_auto_t *state = cli_get_quietly(cli, "/v1/backups?secrets=true");
    const json_t *plan = json_object_get(state, "plan");
    const char *destination = cli_string(plan, "destination");
    char path[ARCHIVE_PATH_MAX];
    bool is_done;

    if (!destination || !cli_plan_is_due(state))
        return state != NULL;
    (void)json_object_set_new(attempt, "serves", json_string(agent_wanted(state)));
    (void)json_object_set(attempt, "started", json_object_get(state, "now"));
    agent_report(cli, attempt, "running");
    snprintf(path, sizeof(path), "%s%s", destination,
             destination[strlen(destination) - 1] == '/' ? "" : "/");
    if (path[0] == '/')
        (void)mkdir(path, S_IRWXU);
    is_done = agent_command(cli, plan, attempt, path, false);
    if (is_done) {
        snprintf(path, sizeof(path), "%s", cli_string(attempt, "file"));
        is_done = agent_command(cli, plan, attempt, path, true);
    }
    fprintf(stderr, "%s: %s\n", is_done ? "verified" : "failed", path);
    return agent_report(cli, attempt, is_done ? "ok" : "failed");
}

int cli_plan_run(struct cli *cli)
{
    double due_s = 0; /* since when a backup has been due; 0: none is */

    for (bool was_reached = true;; cli_sleep_ms(POLL_MS)) {
        const struct cli_request request = {
            .method = "GET", .path = "/v1/backups", .is_quiet = !was_reached};
        json_auto_t *state = NULL, *attempt = json_object();
        cli_reply_auto reply = {0};
        int code = cli_ask(cli, &request, &reply);

        if (code == CLI_USAGE || (reply.status >= 400 && reply.status < 500))
            return code == CLI_USAGE ? code : cli_problem(cli, &reply);
        was_reached = code == CLI_DONE;
        state = reply.status == 200 ? cli_reply_parse(&reply) : NULL;
        due_s = !cli_plan_is_due(state) ? 0 : due_s > 0 ? due_s : cli_now_s();
        if (due_s > 0 &&
            cli_now_s() >=
                due_s + RANK_WAIT_S * agent_rank(cli, json_object_get(state, "attempt"), attempt))
            due_s = agent_back_up(cli, attempt) ? 0 : cli_now_s() + UNREPORTED_WAIT_S;
    }
}
