/* cli_history.c: `gossamer history` lists the versions of a key, and `gossamer purge` erases them.
 */
#include "cli_room.h"
#include "txn.h"

#define PAGE_MAX 100ul
#define PURGE_ATTEMPTS_MAX 100u
#define PURGE_TIMEOUT_MS 3600000 /* a large file takes a request per chunk at the peer */
#define QUERY_MAX 200            /* bytes */

static const struct cli_column history_columns[] = {{"TIME", "time", false},
                                                    {"TYPE", "type", false},
                                                    {"SIZE", "size", true},
                                                    {"TOKEN", "token", false},
                                                    {"VERSION", "version", false}};

/* Appends the page after the one in `page`, or the first if that is NULL, and replaces `page`. */
static int history_read(const struct cli *cli, unsigned long limit, json_t **page, json_t *versions)
{
    const char *next = cli_string(*page, "next");
    char path[CLI_URL_MAX + QUERY_MAX], patience[CLI_PATIENCE_MAX];
    int code = cli_key_route(cli, "/v1/history/", path);

    if (code != CLI_DONE)
        return code;
    (void)snprintf(path + strlen(path), QUERY_MAX, "?limit=%lu%s%.64s%s",
                   limit < PAGE_MAX ? limit : PAGE_MAX, next ? "&next=" : "", next ? next : "",
                   cli_patience(cli, '&', patience));
    json_decref(*page);
    *page = NULL;
    code = cli_get_json(cli, path, page, NULL);
    (void)json_array_extend(versions, json_object_get(*page, "versions"));
    return code;
}

/* Without this note, a key that has a single version would look as if it had never changed. */
static void history_note_off(const struct cli *cli)
{
    char ns[200], path[CLI_URL_MAX];
    struct cli_request request = {.method = "GET", .path = path, .is_quiet = true};
    cli_reply_auto reply = {0};
    json_auto_t *shown = NULL;

    (void)snprintf(ns, sizeof ns, "%.*s", (int)strcspn(cli->arguments[0], "/"), cli->arguments[0]);
    if (cli_space_path(ns, path) == CLI_DONE && cli_ask(cli, &request, &reply) == CLI_DONE &&
        reply.status == 200)
        shown = cli_reply_parse(&reply);
    if (reply.status == 404 || (shown && !json_object_get(shown, "history_since")))
        fprintf(stderr,
                "note: %s keeps no history; `gossamer namespaces set %s history=7d` turns it on\n",
                ns, ns);
}

static int history_show(const struct cli *cli, json_t *versions, bool has_more)
{
    json_t *version;
    size_t at;
    int code;

    json_array_foreach (versions, at, version) {
        const char *content = cli_string(version, "content_type");

        if (content && strcmp(content, FILE_MANIFEST_TYPE) == 0) { /* its size is the manifest's */
            (void)json_object_set_new(version, "type", json_string("file"));
            (void)json_object_del(version, "size");
        }
        if (json_is_integer(json_object_get(version, "number")))
            (void)json_object_set_new(version, "type",
                                      json_sprintf("%s (%lld)", cli_string(version, "type"),
                                                   cli_integer(version, "number")));
        if (cli_is_true(version, "deleted"))
            (void)json_object_set_new(version, "type", json_string("deleted"));
        if (json_is_null(json_object_get(version, "token")) && json_object_get(version, "token_id"))
            (void)json_object_set(version, "token", json_object_get(version, "token_id"));
    }
    cli_table_whole(true); /* a shortened id would be useless */
    code = cli_list(versions, COLUMNS(history_columns), "the key has no versions");
    if (has_more)
        fputs("note: there are older versions; see --limit\n", stderr);
    else if (json_array_size(versions) <= 1)
        history_note_off(cli);
    return code;
}

int cli_history(struct cli *cli)
{
    unsigned long limit = PAGE_MAX;
    json_auto_t *page = NULL, *versions = NULL;
    json_t *next;
    int code;

    if (cli->options[OPTION_LIMIT] &&
        (!cli_number(cli->options[OPTION_LIMIT], 1000000, &limit) || limit == 0))
        return cli_fail(CLI_USAGE, "use a number from 1 to 1000000", "invalid number \"%s\"",
                        cli->options[OPTION_LIMIT]);
    versions = json_array();
    do {
        code = history_read(cli, limit - json_array_size(versions), &page, versions);
        next = json_object_get(page, "next");
    } while (code == CLI_DONE && json_is_string(next) && json_array_size(versions) < limit);
    if (code == CLI_DONE)
        code = cli->is_json
                   ? cli_put_json(json_pack("{s:O, s:O?}", "versions", versions, "next", next))
                   : history_show(cli, versions, json_is_string(next));
    return code;
}

/* --- purge */

/* A key with a long history takes several requests, each of which continues the previous one. */
static int purge_send(const struct cli *cli, const char *path)
{
    struct cli_request request = {.method = "DELETE", .path = path};
    struct cli_reply reply = {0};
    char done[CLI_URL_MAX];
    json_t *body = NULL;
    unsigned attempts = 0;
    int code;

    do {
        if (attempts++ > 0)
            fputs("note: the purge has not finished yet; continuing\n", stderr);
        json_decref(body);
        cli_reply_close(&reply);
        code = cli_ask(cli, &request, &reply);
        body = cli_reply_parse(&reply);
    } while (code == CLI_DONE && cli_has_text(body, "type", "/problems/quorum-timeout") &&
             attempts < PURGE_ATTEMPTS_MAX);
    (void)snprintf(done, sizeof done, "%s %s",
                   attempts > 1 || cli_is_true(body, "purged") ? "purged" : "nothing to purge:",
                   cli->arguments[0]);
    if (code == CLI_DONE)
        code = reply.status >= 400 ? cli_problem(cli, &reply) : cli_put_done(cli, &reply, done);
    json_decref(body);
    cli_reply_close(&reply);
    return code;
}

int cli_purge(struct cli *cli)
{
    char path[CLI_URL_MAX];
    int code = cli_key_route(cli, "/v1/history/", path);

    if (code == CLI_DONE)
        code = cli_consent_possible(cli);
    if (code == CLI_DONE)
        code = cli_consent(cli,
                           "This erases %s and all its earlier versions. It cannot be rolled back.",
                           cli->arguments[0]);
    if (code != CLI_DONE)
        return code;
    if (!cli->options[OPTION_TIMEOUT])
        cli->timeout_ms = PURGE_TIMEOUT_MS;
    return purge_send(cli, path);
}
