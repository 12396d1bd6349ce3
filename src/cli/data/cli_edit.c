/* cli_edit.c: a value in the editor of whoever sits there. It is written back only if nobody else
 * has written meanwhile; else the text stays in its file. */
#include "bounds.h"
#include "cli_room.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static const char EDITOR[] = "eval \"${VISUAL:-${EDITOR:-editor}} \\\"\\$1\\\"\"";

/* An editor that draws on the whole screen waits for ever where nobody sits. */
static bool edit_has_screen(void)
{
    static const char *const full[] = {"editor", "vi", "vim", "nvim", "nano"};
    const char *visual = getenv("VISUAL"), *editor = getenv("EDITOR");
    const char *name = visual && visual[0] ? visual : editor && editor[0] ? editor : full[0];
    size_t size = strcspn(name, " ");

    for (size_t i = size; i > 0; i--)
        if (name[i - 1] == '/') {
            name += i;
            size -= i;
            break;
        }
    for (size_t i = 0; i < sizeof(full) / sizeof(full[0]); i++)
        if (strlen(full[i]) == size && memcmp(full[i], name, size) == 0)
            return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
    return true;
}

/* Runs the editor; false after telling. */
static bool edit_run(const char *path)
{
    pid_t pid = fork();
    int status = -1;

    if (pid == 0) {
        (void)execl("/bin/sh", "sh", "-c", EDITOR, "sh", path, (char *)NULL);
        _exit(127);
    }
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    if (pid > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return true;
    (void)cli_fail(CLI_FAILURE, "set VISUAL or EDITOR to choose an editor", "the editor failed");
    return false;
}

static bool edit_save(int fd, const struct buffer *text)
{
    size_t done = 0;

    while (done < text->size) {
        ssize_t got = write(fd, text->data + done, text->size - done);

        if (got <= 0)
            break;
        done += (size_t)got;
    }
    return close(fd) == 0 && done == text->size;
}

int cli_editor(struct buffer *text, char path[CLI_EDIT_PATH])
{
    const char *room = getenv("TMPDIR");
    bool had_end = text->size == 0 || text->data[text->size - 1] == '\n';
    int fd;

    path[0] = 0;
    if (!edit_has_screen())
        return cli_fail(
            CLI_USAGE,
            "store a file with `gossamer set NS/KEY @FILE`, or set VISUAL to a graphical editor",
            "the editor needs a terminal");
    snprintf(path, CLI_EDIT_PATH, "%.200s/gossamer-XXXXXX", room && room[0] ? room : "/tmp");
    fd = mkstemp(path);
    if (fd < 0 || !edit_save(fd, text))
        return cli_fail(CLI_FAILURE, NULL, "cannot write %s: %s", path, strerror(errno));
    if (!edit_run(path))
        return CLI_FAILURE;
    buffer_close(text);
    buffer_init(text, CLI_BODY_MAX);
    if (!cli_read_file(path, text))
        return CLI_FAILURE;
    /* Editors end the last line, values often do not. */
    if (!had_end && text->size > 0 && text->data[text->size - 1] == '\n')
        text->size--;
    return CLI_DONE;
}

void cli_editor_end(const char *path, bool is_stored)
{
    if (path[0] && is_stored)
        (void)unlink(path);
    else if (path[0])
        fprintf(stderr, "your text was saved in %s\n", path);
}

/* `error` may be NULL. Numbers of any size and a byte order mark are accepted. */
static bool edit_is_json(struct slice text, json_error_t *error)
{
    struct slice body = slice_skip_bom(text);
    json_auto_t *json =
        json_loadb(body.size ? (const char *)body.data : "", body.size,
                   JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, error);

    return json != NULL;
}

int cli_editor_check(const struct cli *cli, const char *type, struct slice before,
                     struct slice text)
{
    const char *ending = strrchr(cli->arguments[0], '.');
    bool is_meant = (type && (strstr(type, "/json") || strstr(type, "+json"))) ||
                    (ending && strcmp(ending, ".json") == 0);
    json_error_t error;

    if (!is_meant || (before.size && !edit_is_json(before, NULL)) || edit_is_json(text, &error))
        return CLI_DONE;
    return cli_fail(CLI_USAGE, "to store it anyway, run `gossamer set NS/KEY @FILE`",
                    "nothing was stored: invalid JSON at line %d, column %d", error.line,
                    error.column);
}

int cli_rewrite(const struct cli *cli, const struct cli_request *request, const char *etag,
                const char *done)
{
    char path[CLI_URL_MAX + 60];
    struct cli_request asked = {.method = "HEAD", .path = path, .expected = 404};
    cli_reply_auto old = {0}, reply = {0};
    int code = CLI_DONE;

    if (etag) {
        etag += etag[0] == '"';
        snprintf(path, sizeof(path), "%s?sibling=%.11s", request->path, etag);
        code = cli_ask_checked(cli, &asked, &old);
    }
    if (code == CLI_DONE && old.status != 404) {
        snprintf(path, sizeof(path), "%s%s%s", request->path,
                 old.expires[0] ? "?expires="
                 : etag         ? "?ttl=none"
                                : "",
                 old.expires);
        asked = *request;
        asked.path = path;
        asked.fields = old.kept;
        code = cli_ask(cli, &asked, &reply);
    }
    if (code == CLI_DONE && (old.status == 404 || reply.status == 412))
        code = cli_fail(CLI_CONFLICT, "`gossamer get NS/KEY` shows the current value",
                        "nothing was stored: %s was changed by another client or has expired",
                        cli->arguments[0]);
    else if (code == CLI_DONE)
        code = reply.status >= 400 ? cli_problem(cli, &reply) : cli_put_done(cli, &reply, done);
    return code;
}

/* Writes what was edited, unless the value is no longer the one that was shown. */
static int edit_write(struct cli *cli, const char *path, const struct cli_reply *shown,
                      const struct buffer *text)
{
    struct cli_request request = {
        .method = "PUT",
        .path = path,
        .body = slice_of(text->size ? text->data : (const uint8_t *)"", text->size),
        .type = shown->status == 200 && shown->type[0] ? shown->type : "text/plain; charset=utf-8",
        .context = shown->context[0] ? shown->context : NULL,
        .if_match = shown->etag[0] ? shown->etag : NULL,
        .is_new = !shown->etag[0]};
    int code = cli_editor_check(cli, request.type,
                                shown->status == 200 ? buffer_slice(&shown->body) : SLICE_NONE,
                                request.body);

    return code == CLI_DONE ? cli_rewrite(cli, &request, request.if_match, "stored") : code;
}

/* Fails if the key is a small file, or if that cannot be determined. In /v1/files, only a plain
 * value has a dash in its entity tag. */
static int edit_refuse_file(const struct cli *cli)
{
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = "HEAD", .path = path};
    cli_reply_auto reply = {0};
    int code = cli_key_route(cli, "/v1/files/", path);

    if (code == CLI_DONE)
        code = cli_ask(cli, &request, &reply);
    if (code == CLI_DONE && reply.status >= 500)
        code = cli_problem(cli, &reply);
    if (code == CLI_DONE && reply.status == 200 && reply.etag[0] && !strchr(reply.etag, '-'))
        code = cli_fail(CLI_CONFLICT, "use `gossamer file get` and `gossamer file put`",
                        "%s is a file, and editing would turn it into a plain value",
                        cli->arguments[0]);
    return code;
}

int cli_edit(struct cli *cli)
{
    char path[CLI_URL_MAX], file[CLI_EDIT_PATH] = "";
    struct cli_request request = {.method = "GET", .path = path, .expected = 404};
    buffer_auto text = {.max = CLI_BODY_MAX};
    cli_reply_auto reply = {0};
    int code = cli_key_path(cli, path);

    if (code == CLI_DONE)
        code = cli_ask_checked(cli, &request, &reply);
    if (code == CLI_DONE && reply.siblings[0])
        code = cli_fail(CLI_CONFLICT, "gossamer resolve NS/KEY", "%s has %s conflicting values",
                        cli->arguments[0], reply.siblings);
    if (code == CLI_DONE && reply.status == 200)
        code = edit_refuse_file(cli);
    if (code == CLI_DONE && reply.status == 200)
        (void)buffer_append(&text, reply.body.data, reply.body.size);
    if (code == CLI_DONE)
        code = cli_editor(&text, file);
    if (code == CLI_DONE &&
        slice_equal(buffer_slice(&text),
                    reply.status == 200 ? buffer_slice(&reply.body) : SLICE_NONE))
        fputs("nothing was changed\n", stderr);
    else if (code == CLI_DONE)
        code = edit_write(cli, path, &reply, &text);
    cli_editor_end(file, code == CLI_DONE);
    return code;
}
