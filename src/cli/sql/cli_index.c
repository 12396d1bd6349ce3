/* cli_index.c: secondary indexes. The peers build an index in the background, so interrupting
 * `index add` only stops the waiting. */
#include "cli_room.h"

#include <strings.h>
#include <unistd.h>

#define INDEX_POLL_US 250000
#define INDEX_LOG_S 10 /* between lines of progress, if standard error is not a terminal */

static int index_path(const struct cli *cli, char path[CLI_URL_MAX])
{
    cli_url(path, "/v1/indexes/", slice_text(cli->arguments[0]));
    cli_url_add(path, "/", slice_text(cli->arguments[1]));
    if (cli_url_is_full(path) || !cli->arguments[0][0] || !cli->arguments[1][0])
        return cli_fail(CLI_USAGE, cli->command->example, "expected a namespace and a field");
    return CLI_DONE;
}

/* Returns the index that the arguments name, or NULL. */
static const json_t *index_find(const struct cli *cli, const json_t *json)
{
    const char *field = cli->arguments[1] + (strncmp(cli->arguments[1], "$.", 2) ? 0 : 2);
    json_t *index;
    size_t at;

    json_array_foreach (json_object_get(json, "indexes"), at, index) {
        if (strcmp(CLI_TEXT(index, "ns"), cli->arguments[0]) == 0 &&
            strcasecmp(CLI_TEXT(index, "field"), field) == 0)
            return index;
    }
    return NULL;
}

static bool index_is_ready(const json_t *index)
{
    return cli_has_text(index, "state", "ready");
}

static int index_percent(const json_t *index)
{
    double share = json_number_value(json_object_get(index, "progress"));

    return index_is_ready(index) || share >= 1 ? 100 : share > 0 ? (int)(share * 100) : 0;
}

/* Replaces `json` and `reply` with newer responses until the index is ready. */
static int index_wait(const struct cli *cli, json_t **json, struct cli_reply *reply)
{
    bool is_terminal = isatty(STDERR_FILENO);
    double logged_s = cli_now_s();
    const json_t *index;

    while ((index = index_find(cli, *json)) && !index_is_ready(index)) {
        int code;

        if (is_terminal || cli_now_s() - logged_s >= INDEX_LOG_S) {
            fprintf(stderr, is_terminal ? "building %3d %%\r" : "building %d %%\n",
                    index_percent(index));
            logged_s = cli_now_s();
        }
        (void)usleep(INDEX_POLL_US);
        json_decref(*json);
        cli_reply_close(reply);
        code = cli_get_json(cli, "/v1/indexes", json, reply);
        if (code != CLI_DONE) {
            fputs("note: the peers continue to build the index; see `gossamer index ls`\n", stderr);
            return code;
        }
    }
    return index ? CLI_DONE
                 : cli_fail(CLI_NOT_FOUND, NULL, "the index was removed before it was ready");
}

/* Warns if the namespace or the field does not exist. That is no error, because an index may be
 * added before the documents. A query that fails for another reason proves nothing. */
static void index_check_names(const struct cli *cli)
{
    const char *ns = cli->arguments[0], *field = cli->arguments[1];
    json_auto_t *request =
        json_pack("{so}", "sql", json_sprintf("EXPLAIN SELECT \"%s\" FROM \"%s\"", field, ns));
    char *body = strchr(field, '"') ? NULL : json_dumps(request, JSON_COMPACT), space[32];
    cli_reply_auto reply = {0};
    json_auto_t *answer = NULL;
    const char *detail;

    if (body &&
        cli_ask(cli,
                &(struct cli_request){.method = "POST",
                                      .path = "/v1/sql?timeout=5s",
                                      .type = "application/json",
                                      .body = slice_text(body)},
                &reply) == CLI_DONE &&
        (reply.status == 200 || reply.status == 400))
        answer = cli_reply_parse(&reply);
    detail = reply.status == 200
                 ? json_string_value(json_array_get(json_object_get(answer, "warnings"), 0))
                 : cli_string(answer, "detail");
    if (detail && (detail = strstr(detail, "no such "))) {
        cli_paint(stderr, "yellow", "warning: ");
        cli_plain(stderr, slice_text(detail), false);
        if (reply.status == 400) {
            fputs("; ", stderr);
            cli_plain(stderr, slice_text(cli_text(answer, "hint", space)), false);
        }
        fputc('\n', stderr);
    }
    free(body);
}

int cli_index_add(struct cli *cli)
{
    char path[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    json_auto_t *json = NULL;
    int code = index_path(cli, path);

    if (code == CLI_DONE)
        code =
            cli_ask_json(cli, &(struct cli_request){.method = "PUT", .path = path}, &json, &reply);
    if (code == CLI_DONE)
        index_check_names(cli);
    if (code == CLI_DONE && !cli->options[OPTION_NO_WAIT])
        code = index_wait(cli, &json, &reply);
    if (code == CLI_DONE)
        code = cli_put_done(cli, &reply,
                            index_is_ready(index_find(cli, json))
                                ? "the index is ready"
                                : "building the index; `gossamer index ls` shows the progress");
    return code;
}

int cli_index_list(struct cli *cli)
{
    static const struct cli_column columns[] = {{"NAMESPACE", "ns", false},
                                                {"FIELD", "field", false},
                                                {"STATE", "state", false},
                                                {"PROGRESS", "percent", true}};
    json_auto_t *json = NULL;
    json_t *index;
    int code = cli_get_answer(cli, "/v1/indexes", &json);
    size_t at;

    if (!json)
        return code;
    json_array_foreach (json_object_get(json, "indexes"), at, index)
        (void)json_object_set_new(index, "percent", json_sprintf("%d %%", index_percent(index)));
    return cli_list(json_object_get(json, "indexes"), COLUMNS(columns),
                    "there are no indexes; create one with `gossamer index add NS FIELD`");
}

int cli_index_remove(struct cli *cli)
{
    char path[CLI_URL_MAX];
    int code = index_path(cli, path);

    if (code != CLI_DONE)
        return code;
    return cli_change(cli, &(struct cli_request){.method = "DELETE", .path = path},
                      "removed the index");
}
