/* cli_erase.c: deletes all keys that begin with a prefix, and stays until they are gone. The work
 * is the peer's: it goes on when the tool is interrupted. */
#include "cli_room.h"

#include <string.h>
#include <unistd.h>

#define ERASE_LOG_S 10 /* between lines of progress, if standard error is not a terminal */

/* /v1/kv/NS?confirm=NS&prefix=PREFIX of NS or NS/PREFIX. */
static int erase_path(const struct cli *cli, bool awaits, char path[CLI_URL_MAX])
{
    const char *text = cli->arguments[0];
    struct slice ns = slice_of(text, strcspn(text, "/"));

    cli_url(path, "/v1/kv/", ns);
    cli_url_add(path, awaits ? "?await=true&confirm=" : "?confirm=", ns);
    cli_url_add(path, "&prefix=", slice_text(text + ns.size + (text[ns.size] == '/')));
    if (cli_url_is_full(path) || ns.size == 0)
        return cli_fail(CLI_USAGE, cli->command->example, "expected NS/PREFIX, got \"%s\"", text);
    return CLI_DONE;
}

/* NS and NS/ have no prefix. */
static bool erase_is_all(const char *text)
{
    const char *slash = strchr(text, '/');

    return !slash || !slash[1];
}

/* Counts what would go, as far as one page of a listing does. */
static int erase_consent(const struct cli *cli)
{
    const char *text = cli->arguments[0];
    struct slice ns = slice_of(text, strcspn(text, "/"));
    char path[CLI_URL_MAX];
    json_auto_t *page = NULL;
    json_t *items;
    int code;

    if (!cli_is_asked(cli))
        return CLI_DONE;
    cli_url(path, "/v1/kv/", ns);
    cli_url_add(path, "?limit=1000&prefix=", slice_text(text + ns.size + (text[ns.size] == '/')));
    code = cli_get_json(cli, path, &page, NULL);
    items = json_object_get(page, "items");
    if (code == CLI_DONE && json_array_size(items) > 0)
        code = cli_consent(cli, "This will delete %s%zu keys%s %s, starting with %s.",
                           json_is_string(json_object_get(page, "next")) ? "more than " : "",
                           json_array_size(items),
                           erase_is_all(text) ? ", the whole namespace" : " with the prefix", text,
                           CLI_TEXT(json_array_get(items, 0), "key"));
    return code;
}

/* Returns whether the token may not list jobs, for example because it is limited to a prefix. */
static bool erase_cannot_poll(const struct cli *cli)
{
    struct cli_request request = {.method = "GET", .path = "/v1/jobs", .is_quiet = true};
    cli_reply_auto reply = {0};

    return cli_ask(cli, &request, &reply) == CLI_DONE && reply.status == 403;
}

/* Starts the job and returns its first state, or its last if the token cannot list jobs. */
static int erase_begin(const struct cli *cli, json_t **job, struct cli_reply *reply)
{
    char path[CLI_URL_MAX];
    bool awaits = erase_cannot_poll(cli);
    struct cli_request request = {.method = "DELETE", .path = path, .prepare = cli_no_timeout};
    int code = erase_path(cli, awaits, path);

    if (code == CLI_DONE)
        code = cli_consent_possible(cli);
    if (code == CLI_DONE)
        code = erase_consent(cli);
    if (code != CLI_DONE)
        return code;
    code = cli_ask_checked(cli, &request, reply);
    if (code != CLI_DONE && reply->status == 0)
        return cli_fail(code, "run the same command again to continue",
                        "the deletion has not started or was lost, so keys may remain");
    if (code == CLI_DONE)
        *job = cli_reply_parse(reply);
    return code;
}

/* Replaces `job` by its current state. All deletions at a peer have the same id. */
static int erase_look(const struct cli *cli, json_t **job, struct cli_reply *reply)
{
    char path[CLI_URL_MAX];
    json_auto_t *before = *job;
    bool is_same;
    int code;

    (void)snprintf(path, sizeof(path), "/v1/jobs/%s", CLI_TEXT(before, "id"));
    *job = NULL;
    cli_reply_close(reply);
    code = cli_get_json(cli, path, job, reply);
    is_same = json_equal(json_object_get(*job, "prefix"), json_object_get(before, "prefix"));
    if (code == CLI_DONE && is_same)
        return CLI_DONE;
    return cli_fail(CLI_PARTIAL, "run the same command again to continue",
                    "lost track of the job%s, so keys may remain",
                    code == CLI_DONE ? " because the peer has started another one" : "");
}

int cli_kv_erase(struct cli *cli)
{
    bool is_terminal = isatty(STDERR_FILENO);
    cli_reply_auto reply = {0};
    json_auto_t *job = NULL;
    unsigned seconds = 0;
    int code = erase_begin(cli, &job, &reply);

    while (code == CLI_DONE &&
           (cli_has_text(job, "state", "running") || cli_has_text(job, "state", "paused"))) {
        const char *note = cli_has_text(job, "state", "paused") ? " (paused)" : "";

        if (is_terminal)
            fprintf(stderr, "\r%s keys%-9s", CLI_TEXT(job, "done"), note);
        else if (!cli->is_json && seconds++ % ERASE_LOG_S == 0)
            fprintf(stderr, "deleting: %s keys so far%s\n", CLI_TEXT(job, "done"), note);
        sleep(1);
        code = erase_look(cli, &job, &reply);
    }
    if (code == CLI_DONE && cli->is_json)
        code = cli_put_body(&reply);
    else if (code == CLI_DONE)
        fprintf(stderr, "%sdeleted %s keys with the prefix %s\n", is_terminal ? "\r" : "",
                CLI_TEXT(job, "done"), cli->arguments[0]);
    if (code == CLI_DONE && !cli->is_json && cli_integer(job, "skipped") > 0)
        fprintf(stderr, "held locks left in place: %s; `gossamer locks NS` lists them\n",
                CLI_TEXT(job, "skipped"));
    if (code == CLI_DONE && !cli_has_text(job, "state", "done"))
        code = cli_fail(CLI_PARTIAL, "run the same command again to continue",
                        "the job %s before all keys were deleted",
                        cli_has_text(job, "state", "cancelled") ? "was cancelled" : "failed");
    return code;
}
