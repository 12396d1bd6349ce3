/* cli_rollback.c: previews a rollback, starts it and follows its job. The peer does the work, so it
 * continues if the tool is interrupted. */
#include "cli_room.h"

#include <string.h>
#include <time.h>
#include <unistd.h>

#define POLL_FIRST_MS 20
#define POLL_MS 500
#define LOG_S 10. /* between lines of progress, if standard error is not a terminal */

struct rollback {
    const struct cli *cli;
    const char *target; /* NS, NS/PREFIX or NS/KEY */
    char path[CLI_URL_MAX];
    json_t *body;
    json_t *job; /* the latest response */
};

static const struct {
    const char *field, *future;
} CHANGES[] = {{"restored", "restore"},
               {"overwritten", "overwrite"},
               {"deleted", "delete"},
               {"skipped", "skip"},
               {"failed", "unreadable"}};
#define CHANGE_COUNT (sizeof CHANGES / sizeof *CHANGES)

static long long rollback_count(const struct rollback *rollback, const char *field)
{
    return cli_integer(rollback->job, field);
}

static bool rollback_is(const struct rollback *rollback, const char *state)
{
    return cli_has_text(rollback->job, "state", state);
}

/* --- the request */

static int rollback_parse(struct rollback *rollback)
{
    const struct cli *cli = rollback->cli;
    const char *key = cli->options[OPTION_KEY], *to = cli->options[OPTION_TO];
    const char *version = cli->options[OPTION_VERSION], *name;
    char utc[CLI_TIME_SIZE];
    struct slice ns;

    if (!key != (cli->argument_count == 1))
        return cli_fail(CLI_USAGE, cli->command->example,
                        "give either NS[/PREFIX] or --key NS/KEY");
    if (!to == !version || (version && !key))
        return cli_fail(CLI_USAGE, cli->command->example,
                        "give --to TIME, or --version ID together with --key");
    rollback->target = key ? key : cli->arguments[0];
    ns = slice_of(rollback->target, strcspn(rollback->target, "/"));
    name = rollback->target + ns.size + (rollback->target[ns.size] == '/');
    cli_url(rollback->path, "/v1/rollback/", ns);
    if (cli_url_is_full(rollback->path) || ns.size == 0 || (key && !name[0]))
        return cli_fail(CLI_USAGE, cli->command->example, "expected %s, got \"%s\"",
                        key ? "NS/KEY" : "NS[/PREFIX]", rollback->target);
    if (to && cli_time(to, utc) != CLI_DONE)
        return CLI_USAGE;
    (void)json_object_set_new(rollback->body, to ? "to" : "version",
                              json_string(to ? utc : version));
    if (!text_is_utf8(slice_text(name)))
        return cli_fail(CLI_USAGE, "for other keys, use `key_b64` of POST /v1/rollback/NS",
                        "the key or prefix must be UTF-8");
    (void)json_object_set_new(rollback->body, key ? "key" : "prefix", json_string(name));
    return CLI_DONE;
}

/* A preview reads every changed key, which takes as long as it takes unless --timeout is given. */
static int rollback_post(struct rollback *rollback, bool is_dry_run)
{
    struct cli_request request = {
        .method = "POST",
        .path = rollback->path,
        .json = rollback->body,
        .prepare = rollback->cli->options[OPTION_TIMEOUT] ? NULL : cli_no_timeout};

    (void)json_object_set_new(rollback->body, "dry_run", json_boolean(is_dry_run));
    if (!rollback->body)
        return cli_out_of_memory();
    json_decref(rollback->job);
    return cli_ask_json(rollback->cli, &request, &rollback->job, NULL);
}

/* --- output */

static void rollback_print_names(const struct rollback *rollback, FILE *to, const char *change)
{
    json_t *examples = json_object_get(rollback->job, "examples"), *example;
    long long shown = 0;
    size_t at;

    json_array_foreach (examples, at, example) {
        const json_t *key = json_object_get(example, "key");

        if (!cli_has_text(example, "change", change))
            continue;
        cli_plain_line(to, "  ", slice_of(json_string_value(key), json_string_length(key)));
        shown++;
    }
    if (shown < rollback_count(rollback, change))
        fprintf(to, "  and %lld more\n", rollback_count(rollback, change) - shown);
}

static void rollback_print_preview(const struct rollback *rollback, FILE *to)
{
    for (size_t i = 0; i < CHANGE_COUNT; i++) {
        long long count = rollback_count(rollback, CHANGES[i].field);

        if (count == 0)
            continue;
        fprintf(to, "%s: %lld %s\n", CHANGES[i].future, count, count == 1 ? "key" : "keys");
        rollback_print_names(rollback, to, CHANGES[i].field);
    }
    if (rollback_count(rollback, "done") == 0)
        fputs("nothing to roll back\n", to);
}

static int rollback_report(const struct rollback *rollback)
{
    if (rollback->cli->is_json)
        (void)cli_put_json(json_incref(rollback->job));
    else
        printf("%lld restored, %lld overwritten, %lld deleted\n",
               rollback_count(rollback, "restored"), rollback_count(rollback, "overwritten"),
               rollback_count(rollback, "deleted"));
    fflush(stdout);
    if (rollback_count(rollback, "skipped") > 0)
        fprintf(
            stderr,
            "note: %lld keys were skipped: held locks or leases, scheduled jobs, files of sites, "
            "or versions that S3 has deleted\n",
            rollback_count(rollback, "skipped"));
    if (rollback_is(rollback, "done"))
        return CLI_DONE;
    if (rollback_count(rollback, "failed") > 0)
        fputs("failed:\n", stderr);
    rollback_print_names(rollback, stderr, "failed");
    return cli_fail(
        CLI_PARTIAL, "it is safe to run the rollback again", "the rollback is incomplete: %s",
        rollback_is(rollback, "cancelled") ? "it was cancelled" : CLI_TEXT(rollback->job, "error"));
}

/* --- the job */

static bool rollback_same_field(const json_t *a, const json_t *b, const char *field)
{
    return json_equal(json_object_get(a, field), json_object_get(b, field));
}

static int rollback_poll(struct rollback *rollback)
{
    char path[CLI_URL_MAX];
    json_t *job;
    int code;

    (void)snprintf(path, sizeof(path), "/v1/jobs/%s", CLI_TEXT(rollback->job, "id"));
    code = cli_get_json(rollback->cli, path, &job, NULL);
    if (code != CLI_DONE || !rollback_same_field(job, rollback->job, "to") ||
        !rollback_same_field(job, rollback->job, "prefix")) {
        json_decref(job);
        return cli_fail(CLI_PARTIAL, "check `gossamer jobs`; it is safe to run the rollback again",
                        "lost track of the job%s, so the rollback may be incomplete",
                        code == CLI_DONE ? " because the peer has started another one" : "");
    }
    json_decref(rollback->job);
    rollback->job = job;
    return CLI_DONE;
}

static int rollback_follow(struct rollback *rollback)
{
    bool is_terminal = isatty(STDERR_FILENO);
    double logged_s = cli_now_s();
    long pause_ms = POLL_FIRST_MS;
    int code = CLI_DONE;

    while (code == CLI_DONE && rollback_is(rollback, "running")) {
        if (is_terminal || cli_now_s() - logged_s >= LOG_S) {
            fprintf(stderr, "rolling back: %lld keys checked, %lld changed%c",
                    rollback_count(rollback, "checked"), rollback_count(rollback, "done"),
                    is_terminal ? '\r' : '\n');
            logged_s = cli_now_s();
        }
        cli_sleep_ms(pause_ms);
        pause_ms = 2 * pause_ms < POLL_MS ? 2 * pause_ms : POLL_MS;
        code = rollback_poll(rollback);
    }
    if (is_terminal)
        fputs("\033[K", stderr);
    return code;
}

/* A token that is limited to a prefix may not list jobs, so its request waits for the end. */
static int rollback_run(struct rollback *rollback)
{
    json_auto_t *jobs =
        rollback->cli->options[OPTION_KEY] ? NULL : cli_ask_peer(rollback->cli, "", "/v1/jobs");
    int code;

    (void)json_object_set_new(rollback->body, "wait", json_boolean(!jobs));
    code = rollback_post(rollback, false);
    if (code == CLI_DONE)
        code = rollback_follow(rollback);
    return code == CLI_DONE ? rollback_report(rollback) : code;
}

static int rollback_preview(struct rollback *rollback)
{
    int code = rollback_post(rollback, true);

    if (code != CLI_DONE)
        return code;
    if (rollback->cli->is_json)
        code = cli_put_json(json_incref(rollback->job));
    else
        rollback_print_preview(rollback, stdout);
    return rollback_is(rollback, "done") ? code : CLI_PARTIAL;
}

static int rollback_confirm_and_run(struct rollback *rollback)
{
    const struct cli *cli = rollback->cli;
    int code = cli_consent_possible(cli);

    if (code == CLI_DONE && cli_is_asked(cli)) {
        code = rollback_post(rollback, true);
        if (code != CLI_DONE)
            return code;
        rollback_print_preview(rollback, stderr);
        if (rollback_count(rollback, "done") == 0 && rollback_is(rollback, "done"))
            return rollback_report(rollback);
        code = cli_consent(cli, "This will change %lld keys of %s.",
                           rollback_count(rollback, "done"), rollback->target);
    }
    return code == CLI_DONE ? rollback_run(rollback) : code;
}

int cli_rollback(struct cli *cli)
{
    struct rollback rollback = {.cli = cli, .body = json_object()};
    int code = rollback_parse(&rollback);

    if (code == CLI_DONE)
        code = cli->options[OPTION_DRY_RUN] ? rollback_preview(&rollback)
                                            : rollback_confirm_and_run(&rollback);
    json_decref(rollback.body);
    json_decref(rollback.job);
    return code;
}
