/* cli_jobs.c: long work of the cluster: what moves, how far it is, how long it still takes. */
#include "cli_room.h"

#include <stdlib.h>
#include <unistd.h>

#define BAR_WIDTH 24
#define WATCH_TERMINAL_S 1
#define WATCH_LINES_S 10

/* 12.3 MiB; "-" for what is not known. */
static const char *jobs_size(const json_t *value, char room[32])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    double size = json_number_value(value);
    unsigned unit = 0;

    while (size >= 1024 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        size /= 1024;
        unit++;
    }
    snprintf(room, 32, unit ? "%.1f %s" : "%.0f %s", size, units[unit]);
    return json_is_number(value) ? room : "-";
}

/* What a job counts: bytes, or keys. */
static const char *jobs_amount(const json_t *job, const char *name, char room[32])
{
    if (!cli_has_text(job, "unit", "keys"))
        return jobs_size(json_object_get(job, name), room);
    if (!json_is_integer(json_object_get(job, name)))
        return "-";
    snprintf(room, 32, "%lld keys", (long long)cli_integer(job, name));
    return room;
}

/* A deletion is still shown when it has ended. */
static bool jobs_is_open(const json_t *job)
{
    return cli_has_text(job, "state", "running") || cli_has_text(job, "state", "waiting") ||
           cli_has_text(job, "state", "paused");
}

static const char *jobs_time(const json_t *value, char room[32])
{
    long long s = json_integer_value(value);

    if (!json_is_integer(value))
        snprintf(room, 32, "-");
    else if (s < 120)
        snprintf(room, 32, "%lld s", s);
    else if (s < 7200)
        snprintf(room, 32, "%lld min", s / 60);
    else
        snprintf(room, 32, "%lld h", s / 3600);
    return room;
}

static int jobs_table(const json_t *jobs)
{
    static const struct cli_column columns[] = {
        {"JOB", "id", false},   {"STATE", "state", false},          {"OF", "of", false},
        {"DONE", "done", true}, {"TOTAL", "total", true},           {"RATE", "rate", true},
        {"LEFT", "left", true}, {"PARTITIONS", "partitions", true},
    };
    json_t *rows = json_array(), *job;
    size_t at;
    int code;

    json_array_foreach (jobs, at, job) {
        const json_t *partitions = json_object_get(job, "partitions");
        char room[4][32], rate[40], parts[72] = "-";

        if (cli_integer(partitions, "total") > 0)
            snprintf(parts, sizeof(parts), "%s/%s", CLI_TEXT(partitions, "done"),
                     CLI_TEXT(partitions, "total"));
        snprintf(rate, sizeof(rate), "%s/s", jobs_amount(job, "rate", room[0]));
        json_array_append_new(
            rows,
            json_pack("{s:O,s:O,s:O,s:s,s:s,s:s,s:s,s:s}", "id", json_object_get(job, "id"),
                      "state", json_object_get(job, "state"), "of", json_object_get(job, "of"),
                      "done", jobs_amount(job, "done", room[1]), "total",
                      jobs_amount(job, "total", room[2]), "rate", rate, "left",
                      jobs_time(json_object_get(job, "eta_s"), room[3]), "partitions", parts));
    }
    code = cli_list(rows, COLUMNS(columns), "no data transfers or bulk deletes are in progress");
    json_decref(rows);
    return code;
}

/* One line: a bar, what is done, rate and time left. */
static void jobs_bar(const json_t *job, bool is_terminal)
{
    static const char full[] = "########################", none[] = "                        ";
    const json_t *partitions = json_object_get(job, "partitions");
    long long done = cli_integer(partitions, "done");
    long long total = cli_integer(partitions, "total");
    int filled = total > 0 ? (int)(done * BAR_WIDTH / total) : 0;
    char room[5][32];

    fprintf(stderr, "%-24s [%.*s%.*s] %s / %s  %s/s  %s left  (%s)%s\n", CLI_TEXT(job, "id"),
            filled, full, BAR_WIDTH - filled, none, jobs_amount(job, "done", room[1]),
            jobs_amount(job, "total", room[2]), jobs_amount(job, "rate", room[3]),
            jobs_time(json_object_get(job, "eta_s"), room[4]), cli_string(job, "state"),
            is_terminal ? "\033[K" : "");
}

void cli_jobs_summary(const struct cli *cli)
{
    json_auto_t *json = cli_ask_peer(cli, "", "/v1/jobs");
    json_t *job;
    size_t at;

    json_array_foreach (json_object_get(json, "jobs"), at, job) {
        const json_t *eta = json_object_get(job, "eta_s");
        char text[3][32];

        if (!jobs_is_open(job))
            continue;
        cli_print("job         %s is %s: %s of %s", CLI_TEXT(job, "id"), cli_string(job, "state"),
                  jobs_amount(job, "done", text[0]), jobs_amount(job, "total", text[1]));
        if (json_is_integer(eta) && cli_has_text(job, "state", "running"))
            cli_print(", about %s left", jobs_time(eta, text[2]));
        putchar('\n');
    }
}

/* Fails if a deletion or rollback that was open in `before` is not among `jobs`. Unlike other jobs,
 * those stay listed when they have ended. */
static int jobs_check_lost(const json_t *before, const json_t *jobs)
{
    json_t *old, *job;
    size_t at, other;

    json_array_foreach (before, at, old) {
        bool is_lost = jobs_is_open(old) && (cli_has_text(old, "kind", "delete") ||
                                             cli_has_text(old, "kind", "rollback"));

        json_array_foreach (jobs, other, job)
            is_lost &= !json_equal(json_object_get(old, "id"), json_object_get(job, "id")) ||
                       !json_equal(json_object_get(old, "prefix"), json_object_get(job, "prefix"));
        if (is_lost)
            return cli_fail(CLI_PARTIAL, "repeat the command that started the job",
                            "the job %s for %s was lost, and may not have finished",
                            CLI_TEXT(old, "id"), CLI_TEXT(old, "prefix"));
    }
    return CLI_DONE;
}

/* Until nothing is left: on a terminal the lines are drawn over each second. */
static int jobs_watch(struct cli *cli)
{
    bool is_terminal = isatty(STDERR_FILENO);
    size_t lines = 0, at, open;
    json_auto_t *before = NULL;

    for (;;) {
        cli_reply_auto reply = {0};
        json_auto_t *json = NULL;
        json_t *jobs, *job;
        int code = cli_get_json(cli, "/v1/jobs", &json, &reply);

        if (code == CLI_DONE && cli->is_json)
            (void)cli_put_body(&reply);
        (void)fflush(stdout);
        jobs = json_object_get(json, "jobs");
        if (is_terminal && lines > 0)
            fprintf(stderr, "\033[%zuA\033[J", lines);
        lines = cli->is_json ? 0 : json_array_size(jobs);
        for (at = 0; at < lines && (job = json_array_get(jobs, at)); at++)
            jobs_bar(job, is_terminal);
        open = 0;
        json_array_foreach (jobs, at, job)
            open += jobs_is_open(job);
        if (code == CLI_DONE)
            code = jobs_check_lost(before, jobs);
        json_decref(before);
        before = json_incref(jobs);
        if (code != CLI_DONE || open == 0 || ferror(stdout))
            return code;
        sleep(is_terminal ? WATCH_TERMINAL_S : WATCH_LINES_S);
    }
}

int cli_jobs(struct cli *cli)
{
    cli_reply_auto reply = {0};
    json_auto_t *json = NULL;
    int code;

    if (cli->options[OPTION_WATCH])
        return jobs_watch(cli);
    code = cli_get_json(cli, "/v1/jobs", &json, &reply);
    if (code == CLI_DONE && cli->is_json)
        code = cli_put_body(&reply);
    else if (code == CLI_DONE)
        code = jobs_table(json_object_get(json, "jobs"));
    if (cli_is_true(json, "one_cell"))
        fprintf(stderr, "the cluster has several cells; these are the jobs of this peer's cell\n");
    if (cli_integer(json, "peers_silent") > 0)
        fprintf(stderr, "%lld peers did not respond\n",
                (long long)cli_integer(json, "peers_silent"));
    return code;
}

/* The peer accepts an order for a job that has ended, and replies with that job's last state. */
static int jobs_change(struct cli *cli, struct cli_request *request, const char *done)
{
    char path[CLI_URL_MAX], text[32];
    cli_reply_auto reply = {0};
    const char *state;
    json_auto_t *job = NULL;
    int code;

    if (strlen(cli->arguments[0]) > 100 || strpbrk(cli->arguments[0], "/?#% "))
        return cli_fail(CLI_USAGE, cli->command->example, "invalid job id \"%s\"",
                        cli->arguments[0]);
    (void)snprintf(path, sizeof(path), "/v1/jobs/%s", cli->arguments[0]);
    request->path = path;
    code = cli_ask_json(cli, request, &job, &reply);
    state = cli_text(job, "state", text);
    if (code == CLI_DONE && !jobs_is_open(job) &&
        (strcmp(request->method, "DELETE") != 0 || strcmp(state, "cancelled") != 0))
        code = cli_fail(CLI_CONFLICT, NULL, "the job has already ended (%s)", state);
    else if (code == CLI_DONE)
        code = cli_put_done(cli, &reply, done);
    return code;
}

int cli_jobs_pause(struct cli *cli)
{
    struct cli_request request = {.method = "PATCH",
                                  .type = "application/json",
                                  .body = slice_text("{\"state\":\"paused\"}")};

    return jobs_change(cli, &request, "paused until it is resumed or the peer restarts");
}

int cli_jobs_resume(struct cli *cli)
{
    struct cli_request request = {.method = "PATCH",
                                  .type = "application/json",
                                  .body = slice_text("{\"state\":\"running\"}")};

    return jobs_change(cli, &request, "resumed");
}

int cli_jobs_cancel(struct cli *cli)
{
    struct cli_request request = {.method = "DELETE"};

    if (slice_has_prefix(slice_text(cli->arguments[0]), slice_text("replicas-")))
        return jobs_change(cli, &request, "cancelled; the previous number of replicas stays");
    return jobs_change(cli, &request, "cancelled; deletes already in flight will finish");
}

int cli_weight(struct cli *cli)
{
    char path[CLI_URL_MAX], body[64], *end;
    struct cli_request request = {.method = "PUT", .path = path, .type = "application/json"};
    double weight = strtod(cli->arguments[1], &end);

    if (*end || end == cli->arguments[1] || weight < 0 || weight > 64)
        return cli_fail(CLI_USAGE, cli->command->example,
                        "invalid weight \"%s\": must be from 0 to 64", cli->arguments[1]);
    if (strlen(cli->arguments[0]) > 64 || strpbrk(cli->arguments[0], "/?#% "))
        return cli_fail(CLI_USAGE, cli->command->example, "invalid peer \"%s\"", cli->arguments[0]);
    (void)snprintf(path, sizeof(path), "/v1/members/%s/weight", cli_peer_name(cli->arguments[0]));
    (void)snprintf(body, sizeof(body), "{\"weight\":%.10g}", weight);
    request.body = slice_text(body);
    return cli_change(
        cli, &request,
        "changing the weight; run `gossamer jobs` to see the progress of the data transfer");
}

/* --- what if */

/* The peer that a text names: its name, or the beginning of its id. */
static json_t *preview_peer(json_t *peers, const char *text, size_t size)
{
    json_t *peer;
    size_t at;

    json_array_foreach (peers, at, peer) {
        const char *name = cli_string(peer, "peer");
        const char *id = cli_string(peer, "id");

        if ((name && strlen(name) == size && memcmp(name, text, size) == 0) ||
            (id && size >= 8 && strncmp(id, text, size < strlen(id) ? size : strlen(id)) == 0))
            return peer;
    }
    return NULL;
}

/* Takes who goes, or would store nothing, from the peers that hold data. */
static void preview_take(json_t *peers, const char *change)
{
    bool is_weight = strncmp(change, "weight=", 7) == 0;

    if (!is_weight && strncmp(change, "remove=", 7) != 0)
        return;
    for (change += 7; *change; change += *change == ',') {
        size_t size = strcspn(change, is_weight ? ":," : ",");
        json_t *peer = preview_peer(peers, change, size);
        double weight = change[size] == ':' ? strtod(change + size + 1, NULL) : 0;

        if (peer)
            (void)json_object_set_new(peer, "partitions", json_integer(weight > 0));
        change += strcspn(change, ",");
    }
}

/* With fewer peers than copies nothing moves, and every key has a copy less. */
static void preview_lost(const struct cli *cli)
{
    json_auto_t *ring = cli_ask_peer(cli, "", "/v1/ring");
    json_t *peer;
    json_auto_t *cluster = cli_ask_peer(cli, "", "/v1/cluster");
    json_t *peers = json_object_get(ring, "peers");
    long long wanted = cli_integer(cluster, "replicas");
    long long before = 0, after = 0;
    size_t at;

    json_array_foreach (peers, at, peer)
        before += cli_integer(peer, "partitions") > 0;
    for (unsigned i = 0; i < cli->argument_count; i++) {
        preview_take(peers, cli->arguments[i]);
        if (strncmp(cli->arguments[i], "add=", 4) == 0)
            after += strtol(cli->arguments[i] + 4, NULL, 10);
    }
    json_array_foreach (peers, at, peer)
        after += cli_integer(peer, "partitions") > 0;
    before = before < wanted ? before : wanted;
    if (after < before)
        printf("every key would have %lld %s instead of %lld: there are not enough other peers\n",
               after, after == 1 ? "copy" : "copies", before);
}

int cli_ring_preview(struct cli *cli)
{
    static const struct cli_column columns[] = {{"FROM", "from", false},
                                                {"TO", "to", false},
                                                {"PARTITIONS", "partitions", true},
                                                {"BYTES", "bytes", true}};
    char path[CLI_URL_MAX] = "/v1/ring/preview?", size[32];
    json_auto_t *json = NULL;
    int code;

    for (unsigned i = 0; i < cli->argument_count; i++) {
        size_t name = strcspn(cli->arguments[i], "=");

        cli_url_add(path, i > 0 ? "&" : "", slice_of(cli->arguments[i], name));
        cli_url_add(path, "=",
                    slice_text(cli->arguments[i] + name + (cli->arguments[i][name] != 0)));
    }
    code = cli_get_answer(cli, path, &json);
    if (json) {
        code = cli_table(json_object_get(json, "moves"), COLUMNS(columns));
        printf("%s would move, %.1f %% of all copies\n",
               jobs_size(json_object_get(json, "bytes"), size),
               100 * json_number_value(json_object_get(json, "share")));
        preview_lost(cli);
    }
    return code;
}
