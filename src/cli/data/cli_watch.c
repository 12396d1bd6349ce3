/* cli_watch.c: changes of keys as they happen, one line each, until it is interrupted. If the
 * stream ends or falls silent, it resumes at the next address, and retries once a second. */
#include "cli_room.h"

#include <unistd.h>

#define QUIET_S 25L /* a live watch sends a line every 10 seconds */

struct watch {
    const struct cli *cli;
    char id[64];        /* of the last event */
    struct buffer line; /* what came of one */
    bool is_any;        /* something came on this connection */
};

/* "put  img/7  48213", or the event as it is. */
static void watch_line(struct watch *watch, const char *line, size_t size)
{
    json_auto_t *event = json_loadb(line, size, JSON_ALLOW_NUL, NULL);
    const char *id = cli_string(event, "id");

    watch->is_any |= event != NULL;
    if (id)
        snprintf(watch->id, sizeof(watch->id), "%s", id);
    if (event && watch->cli->is_json)
        printf("%.*s\n", (int)size, line);
    else if (event && json_object_get(event, "key"))
        printf("%-8s %s  %s\n", cli_string(event, "event"), cli_string(event, "key"),
               CLI_TEXT(event, json_object_get(event, "size") ? "size" : "reason"));
    else if (event && json_object_get(event, "reason"))
        fprintf(stderr, "some changes may be missing: list the keys again (%s)\n",
                cli_string(event, "reason"));
}

/* Takes what came; false: no memory. */
static bool watch_take(void *context, struct slice bytes)
{
    struct watch *watch = context;
    const char *end;
    size_t size;

    if (!buffer_append(&watch->line, bytes.data, bytes.size))
        return false;
    while (watch->line.size && (end = memchr(watch->line.data, '\n', watch->line.size))) {
        size = (size_t)(end - (const char *)watch->line.data);
        watch_line(watch, (const char *)watch->line.data, size);
        buffer_consume(&watch->line, size + 1);
    }
    return fflush(stdout) == 0;
}

static void watch_prepare(void *context, CURL *curl)
{
    (void)context;
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, QUIET_S);
}

static int watch_path(const struct watch *watch, char path[CLI_URL_MAX])
{
    const char *what = watch->cli->arguments[0], *slash = strchr(what, '/');
    struct slice ns = slice_of(what, slash ? (size_t)(slash - what) : strlen(what));

    cli_url(path, "/v1/watch/", ns);
    cli_url_add(path, "?prefix=", slice_text(slash ? slash + 1 : ""));
    cli_url_param(path, "since", watch->id[0] ? watch->id : NULL);
    if (cli_url_is_full(path) || ns.size == 0)
        return cli_fail(CLI_USAGE, watch->cli->command->example, "expected NS[/PREFIX], got \"%s\"",
                        what);
    return CLI_DONE;
}

int cli_watch(struct cli *cli)
{
    struct watch watch = {.cli = cli, .line.max = CLI_BODY_MAX};
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = "GET",
                                  .path = path,
                                  .accept = "application/x-ndjson",
                                  .prepare = watch_prepare,
                                  .take = watch_take,
                                  .taker = &watch};
    bool is_told = false;
    int code;

    do {
        cli_reply_auto reply = {0};

        if (watch.is_any) { /* it was there a moment ago */
            if (!is_told)
                fprintf(
                    stderr,
                    "lost the connection to the peer; the watch will resume when one responds\n");
            is_told = true;
            request.first++;
            sleep(1);
        }
        request.is_quiet = watch.is_any;
        code = watch_path(&watch, path);
        if (code != CLI_DONE)
            break;
        buffer_clear(&watch.line, 0);
        code = cli_ask(cli, &request, &reply);
        if (code == CLI_DONE && reply.status >= 400) {
            watch.is_any &= reply.status == 503; /* it is back, and not ready yet */
            if (!watch.is_any)
                code = cli_problem(cli, &reply);
        }
        is_told &= reply.status != 200;
    } while (watch.is_any && !ferror(stdout));
    buffer_close(&watch.line);
    return code;
}
