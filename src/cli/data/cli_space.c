/* cli_space.c: settings of namespaces. `set` changes those that it names, and keeps the rest. */
#include "cli_room.h"

#define NUMBER_MAX 1000000000000000ul /* of a quota: a petabyte */

static const struct cli_column space_columns[] = {
    {"NAMESPACE", "namespace", false},
    {"REPLICAS", "replicas", true},
    {"CONSISTENCY", "consistency", false},
    {"CONFLICT", "conflict", false},
    {"TTL", "ttl", false},
    {"BALANCE", "balance", false},
    {"QUOTA", "quota_bytes", true},
    {"USED", "used_bytes", true},
    {"EVICTION", "eviction", false},
    {"HISTORY", "history", false},
    {"PLACEMENT", "placement", false},
    {"KEYS", "keys", true},
    {"BYTES", "bytes", true},
};
#define COLUMNS_COUNTED 2 /* the last ones: of a list */
#define SPACES_NOTE                                                                                \
    "note: only namespaces with settings are listed; use --all to include the others\n"

static void space_note_counting(const json_t *shown)
{
    if (cli_is_true(shown, "counting"))
        fprintf(stderr, "note: the peers are still counting %s, so USED is too low\n",
                cli_string(shown, "namespace"));
}

int cli_space_path(const char *name, char path[CLI_URL_MAX])
{
    cli_url(path, "/v1/namespaces/", slice_text(name));
    if (!name[0] || cli_url_is_full(path))
        return cli_fail(CLI_USAGE, NULL, "invalid namespace \"%s\"", name);
    return CLI_DONE;
}

/* Adds the namespaces that hold keys and have no settings. Nobody keeps a list of them: it takes a
 * look at all partitions. */
static void space_find(const struct cli *cli, json_t *rows)
{
    unsigned percent;
    json_auto_t *names = cli_census(cli, &percent);
    json_t *row, *value;
    const char *name;
    size_t at;

    json_array_foreach (rows, at, row) {
        name = cli_string(row, "namespace");
        (void)json_object_del(names, name ? name : "");
    }
    json_object_foreach (names, name, value) {
        row = json_pack("{s:s}", "namespace", name);
        if (cli_census_count(cli, name, row))
            json_array_append(rows, row);
        json_decref(row);
    }
    if (percent < 100)
        fprintf(stderr,
                "note: scanned %u %% of the partitions; a small namespace without settings may be "
                "missing (use `--timeout 1m` to scan more)\n",
                percent);
}

static void space_count(const struct cli *cli, json_t *rows)
{
    json_t *row;
    size_t at;

    json_array_foreach (rows, at, row) {
        const char *name = cli_string(row, "namespace");

        if (name && strcmp(name, "_default") != 0)
            (void)cli_census_count(cli, name, row);
    }
    if (cli->options[OPTION_ALL])
        space_find(cli, rows);
    else
        fputs(SPACES_NOTE, stderr);
}

/* Lists them without the peers' counts, which `-o json` omits or which cannot be had. */
static int space_list_plain(const struct cli *cli)
{
    json_auto_t *json = NULL;
    int code = cli_get_answer(cli, "/v1/namespaces", &json);

    if (json) {
        space_count(cli, json_object_get(json, "namespaces"));
        code = cli_table(json_object_get(json, "namespaces"), COLUMNS(space_columns));
    }
    return code;
}

static int space_table(const struct cli *cli, const json_t *json)
{
    json_auto_t *rows = json_array();
    json_t *all = json_object_get(json, "namespaces"), *row;
    bool is_all = cli->options[OPTION_ALL] != NULL;
    bool is_truncated = cli_is_true(json, "truncated");
    size_t at;
    int code;

    json_array_foreach (all, at, row) {
        space_note_counting(row);
        if (is_all || json_array_size(json_object_get(row, "set")) > 0 ||
            json_object_get(row, "history_since"))
            (void)json_array_append(rows, row);
    }
    if (is_all && is_truncated)
        space_find(cli, rows);
    code =
        cli_list(rows, COLUMNS(space_columns),
                 is_all ? "there are no keys yet, and no namespace has settings"
                        : "no namespace has settings; use --all to list namespaces that have keys");
    if (!is_all && json_array_size(rows) > 0)
        fputs(SPACES_NOTE, stderr);
    if (cli_is_true(json, "counting") || cli_integer(json, "peers_silent") > 0)
        fputs("note: some peers are down, still counting or moving data, so the numbers are "
              "estimates\n",
              stderr);
    if (is_truncated)
        fputs(
            "note: a peer has more namespaces than it can count, so some numbers may be too low\n",
            stderr);
    return code;
}

int cli_space_list(struct cli *cli)
{
    bool is_plain = cli->is_json && !cli->options[OPTION_ALL];
    json_t *json = is_plain ? NULL : cli_census_counted(cli);
    int code;

    if (!json)
        return space_list_plain(cli);
    if (cli->is_json)
        return cli_put_json(json);
    code = space_table(cli, json);
    json_decref(json);
    return code;
}

/* What holds for a namespace that sets nothing, as most do. */
static int space_defaults(const struct cli *cli, json_t **json)
{
    int code = cli_get_json(cli, "/v1/namespaces/_default", json, NULL);

    if (code != CLI_DONE)
        return code;
    (void)json_object_set_new(*json, "namespace", json_string(cli->arguments[0]));
    (void)json_object_set_new(*json, "set", json_array());
    fprintf(stderr, "note: %s has no settings of its own: these are the defaults\n",
            cli->arguments[0]);
    return CLI_DONE;
}

static void space_note_change(const json_t *shown)
{
    if (json_object_get(shown, "moving"))
        fputs("note: the keys are moving to the new placement, and requests for them wait\n",
              stderr);
    if (json_object_get(shown, "replicas_next"))
        fprintf(stderr,
                "note: replicas is changing from %s to %s; `gossamer jobs --watch` shows the "
                "progress\n",
                CLI_TEXT(shown, "replicas"), CLI_TEXT(shown, "replicas_next"));
}

static void space_note_history(const json_t *shown)
{
    if (!json_is_string(json_object_get(shown, "history_since")))
        return;
    fprintf(stderr, "note: history reaches back to %s and uses about %s bytes (limit: %s)\n",
            cli_string(shown, "history_since"), CLI_TEXT(shown, "history_used_bytes"),
            json_is_integer(json_object_get(shown, "history_bytes"))
                ? CLI_TEXT(shown, "history_bytes")
                : "none");
}

int cli_space_show(struct cli *cli)
{
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = "GET", .path = path};
    cli_reply_auto reply = {0};
    json_auto_t *rows = NULL;
    json_t *json = NULL;
    int code = cli_space_path(cli->arguments[0], path);

    if (code == CLI_DONE)
        code = cli_ask(cli, &request, &reply);
    if (code == CLI_DONE && reply.status == 404)
        code = space_defaults(cli, &json);
    else if (code == CLI_DONE && reply.status >= 400)
        code = cli_problem(cli, &reply);
    else if (code == CLI_DONE)
        json = cli_reply_parse(&reply);
    if (code != CLI_DONE || cli->is_json)
        return code == CLI_DONE ? cli_put_json(json) : code;
    space_note_change(json);
    space_note_history(json);
    space_note_counting(json);
    rows = json_pack("[o]", json);
    return cli_table(rows, COLUMNS(space_columns) - COLUMNS_COUNTED);
}

int cli_space_del(struct cli *cli)
{
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = "DELETE", .path = path};
    int code = cli_space_path(cli->arguments[0], path);

    return code == CLI_DONE ? cli_change(cli, &request, "reset to the default settings") : code;
}

json_t *cli_space_own(const json_t *shown)
{
    json_t *own = json_object(), *name;
    size_t at;

    json_array_foreach (json_object_get(shown, "set"), at, name) {
        json_t *value = json_object_get(shown, json_string_value(name));

        /* a life that is set and has no end is shown as null */
        if (json_is_null(value))
            json_object_set_new(own, json_string_value(name), json_string("none"));
        else
            json_object_set(own, json_string_value(name), value);
    }
    if (json_object_get(own, "replicas") && json_object_get(shown, "replicas_next"))
        json_object_set(own, "replicas", json_object_get(shown, "replicas_next"));
    return own;
}

/* Adds NAME=VALUE to a patch. The value "default" resets the setting. */
static bool space_change(json_t *own, const char *word)
{
    const char *mark = strchr(word, '=');
    char name[40];
    unsigned long number;

    if (!mark || mark == word || (size_t)(mark - word) >= sizeof(name) || !mark[1])
        return false;
    memcpy(name, word, (size_t)(mark - word));
    name[mark - word] = 0;
    if (strcmp(mark + 1, "default") == 0)
        json_object_set_new(own, name, json_null());
    else if (strcmp(mark + 1, "true") == 0 || strcmp(mark + 1, "false") == 0)
        json_object_set_new(own, name, json_boolean(mark[1] == 't'));
    else if (cli_number(mark + 1, NUMBER_MAX, &number) ||
             (strstr(name, "_bytes") && cli_size(mark + 1, &number)))
        json_object_set_new(own, name, json_integer((json_int_t)number));
    else
        json_object_set_new(own, name, json_string(mark + 1));
    return true;
}

/* Applies a patch to the body of a PUT, in which null would keep the settings of the history. */
static void space_merge(json_t *own, json_t *patch)
{
    const char *name;
    json_t *value;

    json_object_foreach (patch, name, value) {
        if (!json_is_null(value))
            json_object_set(own, name, value);
        else if (strcmp(name, "history") == 0)
            json_object_set_new(own, name, json_string("off"));
        else if (strcmp(name, "history_bytes") == 0)
            json_object_set_new(own, name, json_integer(0));
        else
            json_object_del(own, name);
    }
}

int cli_space_patch(const struct cli *cli, const char *path, json_t *patch, bool is_forced,
                    struct cli_reply *reply)
{
    char url[CLI_URL_MAX + 16];
    bool is_strong;
    json_auto_t *shown = NULL, *own = NULL;
    int code;

    (void)snprintf(url, sizeof(url), "%s%s", path, is_forced ? "?force=true" : "");
    code = cli_ask_with_json(cli, "PATCH", url, patch, reply);
    if (code != CLI_DONE || reply->status != 501)
        return code;
    code = cli_get_optional(cli, path, 404, &shown);
    if (code != CLI_DONE)
        return code;
    own = cli_space_own(shown);
    is_strong = cli_has_text(own, "conflict", "strong");
    if (json_is_null(json_object_get(patch, "replicas")) ||
        (is_strong && json_is_null(json_object_get(patch, "conflict")))) {
        return cli_fail(CLI_USAGE, "specify a value",
                        "`replicas` and `conflict=strong` cannot be reset");
    }
    space_merge(own, patch);
    cli_reply_close(reply);
    return cli_ask_with_json(cli, "PUT", url, own, reply);
}

/* Decides whether a change that the peer refused goes ahead for the other namespaces too. */
static int space_confirm(const struct cli *cli, const char *detail)
{
    char command[CLI_SAY_MAX] = "to change them all, run: gossamer namespaces set";

    if (cli->options[OPTION_YES]) {
        fprintf(stderr, "note: %s\n", detail);
        return CLI_DONE;
    }
    if (cli_is_asked(cli))
        return cli_consent(cli, "Note that %s.", detail);
    for (unsigned i = 0; i <= cli->argument_count; i++)
        (void)snprintf(command + strlen(command), sizeof(command) - strlen(command), " %s",
                       i < cli->argument_count ? cli->arguments[i] : "--yes");
    return cli_fail(cli_exit_of_status(409), command, "nothing was changed: %s", detail);
}

/* Sends the settings, and once more with force=true if that is needed and confirmed. */
static int space_put(const struct cli *cli, const char *path, json_t *patch,
                     struct cli_reply *reply)
{
    int code = cli_space_patch(cli, path, patch, false, reply);
    json_auto_t *problem = cli_reply_parse(reply);
    const char *hint = cli_string(problem, "hint");
    const char *detail = cli_string(problem, "detail");

    if (code == CLI_DONE && reply->status == 409 && detail && hint && strstr(hint, "force=true")) {
        code = space_confirm(cli, detail);
        if (code == CLI_DONE) {
            cli_reply_close(reply);
            code = cli_space_patch(cli, path, patch, true, reply);
        } else if (cli->is_json) {
            (void)cli_put_body(reply);
        }
    }
    return code == CLI_DONE && reply->status >= 400 ? cli_problem(cli, reply) : code;
}

/* Returns whether a namespace is `together`, and a patch could change that without naming it. */
static bool space_may_become_spread(const struct cli *cli, const char *path, const json_t *patch)
{
    json_auto_t *shown = NULL;

    if (json_object_get(patch, "placement") || !json_object_get(patch, "conflict"))
        return false;
    shown = cli_ask_peer(cli, "", path);
    return cli_has_text(shown, "placement", "together");
}

static int space_send(const struct cli *cli, const char *path, json_t *patch)
{
    bool was_together = space_may_become_spread(cli, path, patch);
    char done[CLI_SAY_MAX];
    cli_reply_auto reply = {0};
    int code = space_put(cli, path, patch, &reply);
    json_auto_t *shown = cli_reply_parse(&reply);

    snprintf(done, sizeof(done), "changed the settings of %s", cli->arguments[0]);
    if (code == CLI_DONE)
        code = cli_put_done(cli, &reply, cli->is_json ? "set" : done);
    if (code == CLI_DONE)
        space_note_change(shown);
    if (code == CLI_DONE && was_together && cli_has_text(shown, "placement", "spread"))
        fprintf(stderr,
                "note: %s now has placement=spread, which makes scripts, transactions and "
                "pipelines slower\n",
                cli->arguments[0]);
    return code;
}

/* A ttl on _default reaches data whose clients never asked for an expiry. */
static int space_confirm_default_ttl(const struct cli *cli, const json_t *patch)
{
    static const char effect[] =
        "every namespace without a ttl of its own inherits this one, so Redis keys, Consul keys "
        "and small files that are written from now on expire too";
    const char *ttl = cli_string(patch, "ttl");

    if (strcmp(cli->arguments[0], "_default") != 0 || !ttl || strcmp(ttl, "none") == 0)
        return CLI_DONE;
    if (cli_is_asked(cli))
        return cli_consent(cli, "Note that %s.", effect);
    fprintf(stderr, "note: %s\n", effect);
    return cli_consent_possible(cli);
}

int cli_space_set(struct cli *cli)
{
    char path[CLI_URL_MAX];
    json_auto_t *patch = json_object();
    int code = cli_space_path(cli->arguments[0], path);

    for (unsigned i = 1; code == CLI_DONE && i < cli->argument_count; i++)
        if (!space_change(patch, cli->arguments[i]))
            code = cli_fail(CLI_USAGE, cli->command->example, "expected NAME=VALUE, got \"%s\"",
                            cli->arguments[i]);
    if (code == CLI_DONE)
        code = space_confirm_default_ttl(cli, patch);
    if (code == CLI_DONE)
        code = space_send(cli, path, patch);
    return code;
}
