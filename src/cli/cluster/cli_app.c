/* cli_app.c: `gossamer app`. The peer does the work (edge_apps.c). Only the environment file goes
 * to standard output, so that it can be redirected. */
#include "cli_room.h"

#include <strings.h>
#include <unistd.h>

#include "cli_environment.h"

#define ENVIRONMENT_MAX (1u << 20) /* bytes of a file */

static void app_path(const struct cli *cli, const char *end, char path[CLI_URL_MAX])
{
    cli_url(path, "/v1/apps/", SLICE_NONE);
    cli_url_add(path, "", slice_text(cli->arguments[0][0] ? cli->arguments[0] : " "));
    cli_url_append(path, end);
    cli_url_param(path, "address", cli->options[OPTION_ADDRESS]);
}

/* Sends a request that creates credentials, and prints them with the other lines of `old`. */
static int app_print_environment(const struct cli *cli, const char *end, const json_t *body,
                                 struct slice old)
{
    char path[CLI_URL_MAX];
    json_auto_t *json = NULL;
    int code;

    app_path(cli, end, path);
    code =
        cli_answer(cli, &(struct cli_request){.method = "POST", .path = path, .json = body}, &json);
    if (json)
        cli_environment_print(json_object_get(json, "environment"), old);
    fflush(stdout);
    if (json && old.size > 0)
        return code;
    if (json && !cli->options[OPTION_ADDRESS])
        fputs("the URLs name 127.0.0.1; for an application without a peer on its machine, use "
              "--address\n",
              stderr);
    if (strncmp(CLI_TEXT(json_object_get(json, "environment"), "REDIS_URL"), "rediss:", 7) == 0)
        fputs("for Celery, append ?ssl_cert_reqs=required to REDIS_URL\n", stderr);
    return code;
}

/* `route add` would replace another service's route. */
static int app_check_host(const struct cli *cli, const char *host)
{
    json_auto_t *json = NULL;
    int code = cli_get_json(cli, "/v1/routes", &json, NULL);
    json_t *route;
    size_t at;

    if (!host[0] || !text_is_alnum(slice_text(host), "-._*"))
        return cli_fail(CLI_USAGE, "give a name such as shop.example, without a scheme or a port",
                        "invalid host \"%s\"", host);
    json_array_foreach (json_object_get(json, "routes"), at, route)
        if (strcasecmp(CLI_TEXT(route, "host"), host) == 0 && cli_has_text(route, "path", "/") &&
            !cli_has_text(route, "service", cli->arguments[0]))
            return cli_fail(CLI_CONFLICT, "see `gossamer routes`; nothing was changed",
                            "%s already leads to %s", host, CLI_TEXT(route, "service"));
    return code;
}

/* The route gets a certificate if the peer can order one. */
static int app_add_route(const struct cli *cli, const char *host)
{
    json_auto_t *config = cli_get_quietly(cli, "/v1/config");
    json_t *acme = json_object_get(json_object_get(config, "settings"), "acme.directory");
    struct cli route = *cli;

    route.arguments[0] = host;
    route.arguments[1] = cli->arguments[0];
    route.argument_count = 2;
    route.is_json = false;
    if (json_string_length(json_object_get(acme, "value")) > 0 && !strchr(host, '*'))
        route.options[OPTION_HTTPS] = "";
    return cli_route_add(&route) == CLI_DONE
               ? CLI_DONE
               : cli_fail(CLI_PARTIAL, "add it with `gossamer route add HOST NAME`",
                          "the application was created, but its route was not");
}

int cli_app_add(struct cli *cli)
{
    const char *quota = cli->options[OPTION_QUOTA];
    json_auto_t *body = json_pack("{s:s*, s:b}", "history", cli->options[OPTION_HISTORY], "adopt",
                                  cli->options[OPTION_FORCE] != NULL);
    unsigned long bytes = 0;
    int code = CLI_DONE;

    if (!body || (quota && (!cli_size(quota, &bytes) || bytes < 1000000)))
        return cli_fail(CLI_USAGE, "write them as in `--quota 10GB --history 7d`",
                        "invalid --quota or --history; a quota is at least 1MB");
    if (quota)
        (void)json_object_set_new(body, "quota_bytes", json_integer((json_int_t)bytes));
    array_each (const struct cli_given, given, cli->given, cli->given_count)
        if (code == CLI_DONE && given->option == OPTION_HOST)
            code = app_check_host(cli, given->value);
    if (code == CLI_DONE)
        code = app_print_environment(cli, "", body, SLICE_NONE);
    if (code == CLI_DONE)
        fprintf(stderr, "created the application %s; its secrets will not be shown again\n",
                cli->arguments[0]);
    array_each (const struct cli_given, given, cli->given, cli->given_count)
        if (code == CLI_DONE && given->option == OPTION_HOST)
            code = app_add_route(cli, given->value);
    return code;
}

/* Reads the file that --save will replace, which must be this application's. */
static int app_read_saved(const struct cli *cli, struct buffer *old)
{
    const char *path = cli->options[OPTION_SAVE], *name = cli->arguments[0];
    struct slice ns;

    if (!path || access(path, F_OK) != 0)
        return CLI_DONE;
    if (!cli_read_file(path, old))
        return CLI_FAILURE;
    ns = cli_environment_value(buffer_slice(old), "GOSSAMER_NAMESPACE");
    if (old->size == 0 || (!cli->is_json && slice_equal(text_split(&ns, '_'), slice_text(name))))
        return CLI_DONE;
    return cli_fail(CLI_CONFLICT, "choose another name, or remove the file first",
                    "%s exists, and is not an environment file with GOSSAMER_NAMESPACE=%s_kv; "
                    "nothing was changed",
                    path, name);
}

/* Returns the host of a URL in `buffer`, or NULL. */
static const char *app_host(struct slice url, char buffer[CLI_URL_MAX])
{
    snprintf(buffer, CLI_URL_MAX, "%.*s", (int)url.size, (const char *)url.data);
    char *host = strstr(buffer, "://");

    if (!host)
        return NULL;
    host += 3 + (host[3] == '[');
    host[strcspn(host, host[-1] == '[' ? "]" : ":/")] = 0;
    return host;
}

int cli_app_rotate(struct cli *cli)
{
    buffer_auto old = {.max = ENVIRONMENT_MAX};
    struct cli rotation = *cli;
    char path[CLI_URL_MAX];
    int code;

    if (cli->options[OPTION_FINISH]) {
        app_path(cli, "/rotate?finish=true", path);
        return cli_change(cli, &(struct cli_request){.method = "POST", .path = path},
                          "only the newest credentials are valid now");
    }
    code = app_read_saved(cli, &old);
    if (old.size > 0 && !cli->options[OPTION_ADDRESS])
        rotation.options[OPTION_ADDRESS] =
            app_host(cli_environment_value(buffer_slice(&old), "GOSSAMER_ADDR"), path);
    if (code == CLI_DONE)
        code = app_print_environment(&rotation, "/rotate", NULL, buffer_slice(&old));
    if (code == CLI_DONE)
        fprintf(
            stderr,
            "the older credentials stay valid until you run `gossamer app rotate %s --finish`\n",
            cli->arguments[0]);
    return code;
}

int cli_app_remove(struct cli *cli)
{
    char path[CLI_URL_MAX];
    json_auto_t *app = NULL;
    int code;

    app_path(cli, "", path);
    code = cli_get_json(cli, path, &app, NULL);
    if (code == CLI_DONE)
        code = cli_consent_possible(cli);
    if (code == CLI_DONE)
        code = cli_consent(cli,
                           "This deletes about %s keys of %s with their history, and its "
                           "credentials, routes and instances.",
                           CLI_TEXT(app, "keys"), cli->arguments[0]);
    if (code != CLI_DONE)
        return code;
    cli_url_param(path, "confirm", cli->arguments[0]);
    return cli_change(
        cli, &(struct cli_request){.method = "DELETE", .path = path, .prepare = cli_no_timeout},
        "removed");
}

/* Adds the members that the tables show. */
static void app_summarize(json_t *app)
{
    json_auto_t *hosts = json_array();
    json_t *route;
    char text[512];
    size_t at;

    json_array_foreach (json_object_get(app, "routes"), at, route)
        (void)json_array_append_new(
            hosts, json_sprintf("%s%s", CLI_TEXT(route, "host")[0] ? CLI_TEXT(route, "host") : "*",
                                cli_has_text(route, "path", "/") ? "" : CLI_TEXT(route, "path")));
    if (json_array_size(hosts) > 0)
        (void)json_object_set_new(app, "hosts",
                                  json_string(cli_join_strings(hosts, ",", text, sizeof(text))));
    (void)json_object_set_new(
        app, "token_count",
        json_integer((json_int_t)json_array_size(json_object_get(app, "tokens"))));
}

static const struct cli_column app_columns[] = {
    {"NAME", "name", false},          {"KEYS", "keys", true},       {"BYTES", "bytes", true},
    {"INSTANCES", "instances", true}, {"HEALTHY", "healthy", true}, {"TOKENS", "token_count", true},
    {"STATE", "state", false},        {"HOSTS", "hosts", false}};

static void app_warn_if_truncated(const json_t *app)
{
    if (cli_is_true(app, "truncated"))
        fputs("note: a peer has more namespaces than it can count, so keys and bytes may be too "
              "low\n",
              stderr);
}

int cli_app_list(struct cli *cli)
{
    json_auto_t *json = NULL;
    int code = cli_get_answer(cli, "/v1/apps", &json);
    json_t *app;
    size_t at;

    json_array_foreach (json_object_get(json, "apps"), at, app)
        app_summarize(app);
    app_warn_if_truncated(json_array_get(json_object_get(json, "apps"), 0));
    return json ? cli_list(json_object_get(json, "apps"), COLUMNS(app_columns),
                           "there are no applications; create one with `gossamer app add shop`")
                : code;
}

int cli_app_show(struct cli *cli)
{
    static const struct cli_column spaces[] = {
        {"NAMESPACE", "namespace", false}, {"KEYS", "keys", true},
        {"BYTES", "bytes", true},          {"QUOTA", "quota_bytes", true},
        {"HISTORY", "history", false},     {"SINCE", "history_since", false}};
    static const struct cli_column tokens[] = {
        {"TOKEN", "id", false}, {"NAME", "name", false}, {"CREATED", "created", false}};
    json_auto_t *app = NULL, *rows = NULL;
    char path[CLI_URL_MAX];
    int code;

    app_path(cli, "", path);
    code = cli_get_answer(cli, path, &app);
    if (!app)
        return code;
    app_summarize(app);
    app_warn_if_truncated(app);
    rows = json_pack("[O]", app);
    (void)cli_table(rows, COLUMNS(app_columns));
    putchar('\n');
    (void)cli_table(json_object_get(app, "namespaces"), COLUMNS(spaces));
    putchar('\n');
    return cli_list(json_object_get(app, "tokens"), COLUMNS(tokens),
                    "it has no credentials; create some with `gossamer app rotate`");
}
