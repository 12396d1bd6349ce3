/* cli_admin.c: commands that change the peer, and the raw request. */
#include "cli_room.h"

/* Sends a change and prints `done`. JSON output has the fixed word that scripts expect. */
static int admin_change(struct cli *cli, const struct cli_request *request, const char *done)
{
    return cli_change(cli, request, cli->is_json ? "done" : done);
}

/* {"name":["a","b"]}, or whatever `list` is. */
static int admin_list(struct cli *cli, struct cli_request *request, const char *name, json_t *list,
                      const char *done)
{
    json_auto_t *body = json_pack("{s:o}", name, list);

    request->json = body;
    return body ? admin_change(cli, request, done) : CLI_FAILURE;
}

/* Says who goes with how much, and who stays. */
static int leave_consent(struct cli *cli)
{
    json_auto_t *self = NULL, *cluster = NULL;
    int code;

    if (!cli_is_asked(cli))
        return CLI_DONE;
    code = cli_get_json(cli, "/v1/self", &self, NULL);
    if (code == CLI_DONE)
        code = cli_get_json(cli, "/v1/cluster", &cluster, NULL);
    if (code == CLI_DONE)
        code =
            cli_consent(cli,
                        "%s will hand over its %s keys and stop. %lld peers will remain; each "
                        "key has %s replicas.",
                        CLI_TEXT(self, "name"), CLI_TEXT(json_object_get(self, "store"), "keys"),
                        (long long)cli_integer(json_object_get(cluster, "members"), "active") - 1,
                        CLI_TEXT(cluster, "replicas"));
    return code;
}

int cli_leave(struct cli *cli)
{
    struct cli_request request = {.method = "POST", .path = "/v1/cluster/leave"};
    int code = leave_consent(cli);

    if (code != CLI_DONE)
        return code;
    return cli_change(cli, &request, "leaving: the peer will hand over its data and then stop");
}

int cli_rejoin(struct cli *cli)
{
    struct cli_request request = {.method = "POST", .path = "/v1/self/rejoin"};

    return cli_change(cli, &request, "rejoining; see `gossamer members`");
}

int cli_block(struct cli *cli)
{
    struct cli_request request = {.method = "PUT", .path = "/v1/self/block"};
    json_t *peers = json_array();
    const char *text = cli->arguments[0];

    while (*text) {
        size_t size = strcspn(text, ",");

        if (size)
            json_array_append_new(peers, json_stringn(text, size));
        text += size + (text[size] == ',');
    }
    return admin_list(cli, &request, "peers", peers, "blocked; undo it with `gossamer unblock`");
}

int cli_unblock(struct cli *cli)
{
    struct cli_request request = {.method = "DELETE", .path = "/v1/self/block"};

    return admin_change(cli, &request, "no peers are blocked now");
}

/* A line per setting that changed, or will. */
static void admin_settings(const json_t *body, const char *name, const char *what)
{
    const json_t *list = json_object_get(body, name), *key;
    size_t at;

    json_array_foreach (list, at, key)
        printf("%s %s\n", json_string_value(key), what);
}

static int admin_configure(struct cli *cli, const struct cli_request *request)
{
    json_auto_t *body = NULL;
    int code = cli_answer(cli, request, &body);

    admin_settings(body, "applied", "has changed");
    admin_settings(body, "needs_restart", "will change at the next restart");
    if (body && !json_object_get(body, "problem") &&
        json_array_size(json_object_get(body, "applied")) == 0 &&
        json_array_size(json_object_get(body, "needs_restart")) == 0)
        fputs("no settings changed\n", stderr);
    if (json_object_get(body, "problem")) {
        (void)fprintf(stderr, "problem: %s\n", cli_string(body, "problem"));
        code = code == CLI_DONE ? CLI_PARTIAL : code;
    }
    return cli_warn_of_shared_port(cli, code);
}

int cli_config_reload(struct cli *cli)
{
    return admin_configure(cli,
                           &(struct cli_request){.method = "POST", .path = "/v1/config/reload"});
}

int cli_log_level(struct cli *cli)
{
    char path[64];

    if (strlen(cli->arguments[0]) > 8 || strpbrk(cli->arguments[0], "/?#%& "))
        return cli_fail(CLI_USAGE, cli->command->example, "invalid log level \"%s\"",
                        cli->arguments[0]);
    (void)snprintf(path, sizeof(path), "/v1/config/log_level?level=%s", cli->arguments[0]);
    return admin_configure(cli, &(struct cli_request){.method = "PUT", .path = path});
}

int cli_curl(struct cli *cli)
{
    const char *method = cli->options[OPTION_METHOD], *data = cli->options[OPTION_DATA];
    struct cli_request request = {.method = method ? method
                                            : data ? "POST"
                                                   : "GET",
                                  .path = cli->arguments[0]};
    cli_reply_auto reply = {0};
    int code;

    if (request.path[0] != '/' || strlen(request.path) > CLI_URL_MAX - 300)
        return cli_fail(CLI_USAGE, cli->command->example, "invalid path \"%s\"", request.path);
    if (data) {
        request.body = slice_text(data);
        request.type = data[0] == '{' ? "application/json" : "text/plain; charset=utf-8";
    }
    code = cli_ask(cli, &request, &reply);
    if (code == CLI_DONE) {
        code = cli_put_body(&reply);
        if (reply.status >= 400)
            code = cli_exit_of_status(reply.status);
    }
    return code;
}
