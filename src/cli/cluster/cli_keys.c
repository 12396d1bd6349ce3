/* cli_keys.c: the cluster's keys: which there are, who has them, the steps of a rotation, and
 * invites for who has none. */
#include "cli_room.h"

#include <string.h>

static const struct cli_column member_columns[] = {{"MEMBER", "name", false},
                                                   {"STATE", "state", false}};
static const struct cli_column cell_columns[] = {
    {"OTHER CELL", "bits", false}, {"ANSWERED", "answered", false}, {"MISSING", "missing", true}};

/* Names the keys of `after` that are not in `before`, with the next step of a rotation. */
static void keys_name_new(const json_t *before, const json_t *after)
{
    json_t *key, *old;
    size_t at, i;

    json_array_foreach (json_object_get(after, "keys"), at, key) {
        const char *id = cli_string(key, "id");
        bool is_new = id != NULL;

        json_array_foreach (json_object_get(before, "keys"), i, old)
            is_new &= !json_equal(json_object_get(key, "id"), json_object_get(old, "id"));
        if (is_new)
            fprintf(stderr, "added key %s; to encrypt with it, run `gossamer keys use %s`\n", id,
                    id);
    }
}

/* Sends a request, and shows the keys and the members that have acknowledged them. Returns
 * CLI_PARTIAL if some have not. `before` is an earlier response to compare with, or NULL. */
static int keys_ask(struct cli *cli, const char *method, const char *path, const json_t *before)
{
    struct cli_request request = {.method = method, .path = path};
    cli_reply_auto reply = {0};
    json_t *json, *key;
    int code = cli_ask_json(cli, &request, &json, &reply);
    bool is_complete = cli_is_true(json, "complete");
    size_t at;

    if (code == CLI_DONE && cli->is_json) {
        code = cli_put_body(&reply);
    } else if (code == CLI_DONE) {
        json_array_foreach (json_object_get(json, "keys"), at, key)
            printf("key %s%s\n", CLI_TEXT(key, "id"),
                   cli_is_true(key, "primary") ? "  primary" : "");
        code = cli_table(cli_by_name(json_object_get(json, "members"), "name"),
                         COLUMNS(member_columns));
        if (json_array_size(json_object_get(json, "cells")) > 0)
            code = cli_table(json_object_get(json, "cells"), COLUMNS(cell_columns));
    }
    fflush(stdout);
    if (code == CLI_DONE && before)
        keys_name_new(before, json);
    if (code == CLI_DONE && !is_complete) {
        fprintf(stderr, "not every member has acknowledged these encryption keys yet; see "
                        "`gossamer keys list`\n");
        code = CLI_PARTIAL;
    }
    json_decref(json);
    return code;
}

static int keys_step(struct cli *cli, const char *method, const char *end)
{
    char path[CLI_URL_MAX];
    const char *id = cli->arguments[0];

    if (strlen(id) != 4 || strspn(id, "0123456789abcdef") != 4)
        return cli_fail(CLI_USAGE, cli->command->example, "invalid key id \"%s\"", id);
    (void)snprintf(path, sizeof(path), "/v1/cluster/keys/%s%s%s", id, end,
                   cli->options[OPTION_FORCE] ? "?force=true" : "");
    return keys_ask(cli, method, path, NULL);
}

int cli_keys_list(struct cli *cli)
{
    return keys_ask(cli, "GET", "/v1/cluster/keys", NULL);
}

int cli_keys_add(struct cli *cli)
{
    json_auto_t *before = cli->is_json ? NULL : cli_ask_peer(cli, "", "/v1/cluster/keys");

    return keys_ask(cli, "POST", "/v1/cluster/keys", before);
}

int cli_keys_use(struct cli *cli)
{
    return keys_step(cli, "PUT", "/use");
}

int cli_keys_remove(struct cli *cli)
{
    int code =
        cli_consent(cli, "Peers and backups that have only key %s will be locked out permanently.",
                    cli->arguments[0]);

    if (code != CLI_DONE)
        return code;
    return keys_step(cli, "DELETE", "");
}

/* The token alone goes to standard output: gossamerd --join "$(gossamer invite)" */
int cli_invite(struct cli *cli)
{
    const char *ttl = cli->options[OPTION_TTL], *uses = cli->options[OPTION_USES];
    unsigned long count = 1;
    json_auto_t *json = NULL, *body = NULL;
    int code;

    if (uses && !cli_number(uses, 1000000, &count))
        return cli_fail(CLI_USAGE, cli->command->example, "invalid number of uses \"%s\"", uses);
    body =
        json_pack("{s:o*, s:I}", "ttl", json_string(ttl ? ttl : "1h"), "uses", (json_int_t)count);
    code = cli_answer(
        cli, &(struct cli_request){.method = "POST", .path = "/v1/cluster/invite", .json = body},
        &json);
    if (json)
        (void)puts(CLI_TEXT(json, "token"));
    return code;
}
