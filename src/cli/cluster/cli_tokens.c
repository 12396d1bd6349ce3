/* cli_tokens.c: API tokens: list, add, revoke. A secret goes to stdout once, alone, so that a
 * script can keep it. */
#include "cli_room.h"

#include <string.h>

static const struct cli_column token_columns[] = {
    {"ID", "id", false},         {"NAME", "name", false},       {"SCOPES", "scopes", false},
    {"PREFIX", "prefix", false}, {"EXPIRES", "expires", false}, {"CREATED", "created", false}};

int cli_tokens_list(struct cli *cli)
{
    json_auto_t *json = NULL;
    json_t *token;
    size_t at;
    int code = cli_get_answer(cli, "/v1/tokens", &json);

    json_array_foreach (json_object_get(json, "tokens"), at, token) {
        char text[64];

        (void)cli_join_strings(json_object_get(token, "scopes"), ",", text, sizeof(text));
        (void)json_object_set_new(token, "scopes", json_string(text));
    }
    if (json)
        code = cli_list(json_object_get(json, "tokens"), COLUMNS(token_columns),
                        "there are no tokens; create one with `gossamer token add ops admin`");
    return code;
}

/* A prefix is no pattern: a star would stand for itself, and the token open nothing. */
static int token_prefix(const struct cli *cli)
{
    const char *prefix = cli->argument_count > 2 ? cli->arguments[2] : "";
    size_t size = strlen(prefix);
    char hint[200];

    if (size == 0 || prefix[size - 1] != '*')
        return CLI_DONE;
    (void)snprintf(hint, sizeof(hint), "gossamer token add %.40s %.40s %.*s", cli->arguments[0],
                   cli->arguments[1], (int)(size < 100 ? size - 1 : 100), prefix);
    return cli_fail(CLI_USAGE, hint,
                    "* is not a wildcard in a prefix: \"%s\" would match a literal *", prefix);
}

/* Names need not be unique, which allows rotation but prevents revoking by name. */
static void token_note_namesakes(const struct cli *cli, const json_t *created)
{
    json_auto_t *json = cli_ask_peer(cli, "", "/v1/tokens");
    json_t *other;
    size_t at;

    json_array_foreach (json_object_get(json, "tokens"), at, other) {
        if (strcmp(CLI_TEXT(other, "name"), cli->arguments[0]) == 0 &&
            !json_equal(json_object_get(other, "id"), json_object_get(created, "id")))
            fprintf(
                stderr,
                "note: token %s has the same name and remains valid; revoke either one by its id\n",
                CLI_TEXT(other, "id"));
    }
}

int cli_tokens_add(struct cli *cli)
{
    struct cli_request request = {.method = "POST", .path = "/v1/tokens"};
    json_auto_t *json = NULL, *body = NULL;
    int code = token_prefix(cli);

    if (code != CLI_DONE)
        return code;
    body = json_pack("{s:s,s:o}", "name", cli->arguments[0], "scopes",
                     cli_comma_list(cli->arguments[1]));
    if (cli->argument_count > 2)
        (void)json_object_set_new(body, "prefix", json_string(cli->arguments[2]));
    if (cli->options[OPTION_TTL])
        (void)json_object_set_new(body, "ttl", json_string(cli->options[OPTION_TTL]));
    if (!body)
        return cli_fail(CLI_USAGE, NULL, "the name and the prefix must be valid UTF-8");
    request.json = body;
    code = cli_answer(cli, &request, &json);
    if (json) {
        printf("%s\n", cli_string(json, "token"));
        fprintf(stderr, "created token %s; its secret will not be shown again\n",
                cli_string(json, "id"));
        token_note_namesakes(cli, json);
        if (cli->argument_count == 2 && strstr(cli->arguments[1], "write"))
            fputs("note: this token can also change the proxy's routes; one with a prefix cannot\n",
                  stderr);
    }
    return code;
}

static bool token_is_id(const char *text)
{
    return strlen(text) == 16 && strspn(text, "0123456789abcdef") == 16;
}

/* The id of the only token with a name. CLI_USAGE or so: told already. */
static int token_find(const struct cli *cli, const char *name, char id[17])
{
    json_auto_t *json = NULL;
    json_t *one;
    unsigned count = 0;
    int code = cli_get_json(cli, "/v1/tokens", &json, NULL);
    size_t at;

    json_array_foreach (json_object_get(json, "tokens"), at, one) {
        const char *named = cli_string(one, "name");
        const char *its = cli_string(one, "id");

        if (named && its && strcmp(named, name) == 0 && token_is_id(its)) {
            snprintf(id, 17, "%s", its);
            count++;
        }
    }
    if (code != CLI_DONE || count == 1)
        return code;
    return cli_fail(CLI_USAGE, "`gossamer token list` shows the ids",
                    count ? "several tokens are named \"%s\"" : "there is no token \"%s\"", name);
}

int cli_tokens_revoke(struct cli *cli)
{
    char path[CLI_URL_MAX], id[17];
    json_auto_t *json = NULL;
    int code = CLI_DONE;
    bool is_last;

    if (token_is_id(cli->arguments[0]))
        snprintf(id, sizeof(id), "%s", cli->arguments[0]);
    else
        code = token_find(cli, cli->arguments[0], id);
    if (code == CLI_DONE)
        code = cli_consent(cli, "Clients that use token %s will be refused from now on.",
                           cli->arguments[0]);
    if (code != CLI_DONE)
        return code;
    (void)snprintf(path, sizeof(path), "/v1/tokens/%s", id);
    is_last =
        json_array_size(json_object_get(json = cli_get_quietly(cli, "/v1/tokens"), "tokens")) == 1;
    code = cli_change(cli, &(struct cli_request){.method = "DELETE", .path = path}, "revoked");
    if (is_last && (code == CLI_DONE || code == CLI_PARTIAL))
        fputs("note: that was the last token, and clients still need one. To create another, use "
              "the admin socket, or restart a peer with http.admin_token_file\n",
              stderr);
    return code;
}

int cli_tokens_off(struct cli *cli)
{
    int code = cli_consent(cli, "Clients on the machine of a peer without http.admin_token_file "
                                "will have full access, without a token.");

    return code != CLI_DONE ? code
                            : cli_change(cli,
                                         &(struct cli_request){.method = "DELETE",
                                                               .path = "/v1/tokens?confirm=off"},
                                         "only peers with http.admin_token_file need a token now");
}
