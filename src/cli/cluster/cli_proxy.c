/* cli_proxy.c: routes of the proxy. One that is added is called like its host and path, so that
 * adding it again changes it, and gets a number behind that when another one has the name. */
#include "cli_room.h"

#include <ctype.h>
#include <stdlib.h>

#include "catalog.h"

#define ROUTE_ATTEMPTS 100u
#define COLUMNS_USUAL 8u /* of routes; the others are for -o wide */

/* Adds the member "options" to each route: the names of its options, such as "https,compress". An
 * inherited one is followed by its source, as in "basic_auth(shop.example)". */
static void routes_summarize(const json_t *routes)
{
    for (size_t at = 0; at < json_array_size(routes); at++) {
        json_t *route = json_array_get(routes, at), *source;
        const char *field, *last = "";
        char names[1024] = "";

        for (unsigned i = 0; (field = cli_route_option_field(i)); last = field, i++) {
            const json_t *value = json_object_get(route, field);

            if (value && !json_is_false(value) && strcmp(field, last) != 0)
                (void)snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s%s",
                               names[0] ? "," : "", field);
        }
        json_object_foreach (json_object_get(route, "inherited"), field, source)
            (void)snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s%s(%s)",
                           names[0] ? "," : "", field,
                           json_is_string(source) ? json_string_value(source) : "");
        if (names[0])
            (void)json_object_set_new(route, "options", json_string(names));
    }
}

int cli_routes(struct cli *cli)
{
    static const struct cli_column columns[] = {
        {"ID", "id", false},
        {"HOST", "host", false},
        {"TCP", "tcp", true},
        {"PATH", "path", false},
        {"SERVICE", "service", false},
        {"POLICY", "policy", false},
        {"STICKY", "sticky", false},
        {"OPTIONS", "options", false},
        {"RATE", "rate", true},
        {"BURST", "burst", true},
        {"CACHE", "cache_bytes", true},
        {"MAX", "max_requests", true},
        {"KEY", "key", false},
        {"READS", "reads", false},
        {"WRITES", "writes", false},
        {"HEDGE", "hedge", false},
        {"PROXY", "proxy_protocol", true},
        {"REDIRECT", "redirect", false}}; /* from RATE on: -o wide */
    json_auto_t *json = NULL;
    int code = cli_get_answer(cli, "/v1/routes", &json);
    const json_t *routes = json_object_get(json, "routes");

    routes_summarize(routes);
    if (json)
        code = cli_list(routes, columns,
                        cli->is_wide ? sizeof(columns) / sizeof(columns[0]) : COLUMNS_USUAL,
                        "there are no routes; add one with `gossamer route add shop.example shop`");
    return code;
}

/* "/v1/routes/ID" */
static int route_path(struct slice id, char path[CLI_URL_MAX])
{
    cli_url(path, "/v1/routes/", id);
    return id.size > 0 && !cli_url_is_full(path) ? CLI_DONE
                                                 : cli_fail(CLI_USAGE, NULL, "invalid route id");
}

/* "shop.example", "shop.example-api", "any" */
static struct slice route_id(const struct cli *cli, char id[300])
{
    const char *host = cli->arguments[0], *path = cli->options[OPTION_PATH];
    size_t size;

    if (cli->options[OPTION_ID])
        return slice_text(cli->options[OPTION_ID]);
    if (cli->options[OPTION_TCP]) {
        (void)snprintf(id, 300, "tcp-%s", cli->options[OPTION_TCP]);
        return slice_text(id);
    }
    (void)snprintf(id, 300, "%s%s", strcmp(host, "*") == 0 ? "any" : host, path ? path : "");
    for (size = strlen(id); size > 1 && id[size - 1] == '/'; size--)
        continue;
    id[size] = 0;
    for (char *at = id; *at; at++)
        *at = (char)(*at == '/' ? '-' : tolower((unsigned char)*at)); /* hosts have no case */
    return slice_text(id);
}

/* Whether a route is for the same requests as the one that is to be added. */
static bool route_is_same(const struct cli *cli, const json_t *route)
{
    const char *path = cli->options[OPTION_PATH], *port = cli->options[OPTION_TCP];
    const char *host = cli_string(route, "host");
    unsigned long number;

    if (port)
        return cli_number(port, UINT16_MAX, &number) &&
               cli_integer(route, "tcp") == (json_int_t)number;
    return host && strcasecmp(host, cli->arguments[0]) == 0 &&
           strcmp(CLI_TEXT(route, "path"), path ? path : "/") == 0;
}

/* Returns a new reference to the route with an id, or NULL. A token that may change routes but not
 * list them gets the route from a dry run of an empty change. */
static json_t *route_named(const struct cli *cli, const json_t *routes, const char *id)
{
    json_auto_t *nothing = json_object(), *found = NULL;
    cli_reply_auto reply = {0};
    char path[CLI_URL_MAX];
    json_t *route;
    size_t at;

    json_array_foreach (routes, at, route)
        if (cli_has_text(route, "id", id))
            return json_incref(route);
    cli_url(path, "/v1/routes/", slice_text(id));
    cli_url_append(path, "?dry_run=true");
    if (!routes && cli_ask_with_json(cli, "PATCH", path, nothing, &reply) == CLI_DONE)
        found = cli_reply_parse(&reply);
    return cli_has_text(found, "id", id) ? json_incref(found) : NULL;
}

/* Returns whether the path of a route differs from --path only by a final slash. The route for
 * /api/ would then take all requests of that for /api, except those for /api itself. A redirect
 * from one to the other is intended. */
static bool route_is_twin(const struct cli *cli, const json_t *route)
{
    const char *path = cli->options[OPTION_PATH], *other = cli_string(route, "path");
    size_t size = 0;

    if (!path || !other || cli->options[OPTION_REDIRECT] || json_object_get(route, "redirect") ||
        strcasecmp(CLI_TEXT(route, "host"), cli->arguments[0]) != 0)
        return false;
    while (path[size] && path[size] == other[size])
        size++;
    return strcmp(path[size] ? path + size : other + size, "/") == 0 &&
           !(path[size] && other[size]);
}

/* Completes `id`, and sets `stored` to the route that has it, or to NULL. Two hosts and paths may
 * make one id: "/a/b" and "/a-b". The second gets the suffix "-2". */
static int route_find(const struct cli *cli, json_t *routes, char id[300], json_t **stored)
{
    json_auto_t *seen = routes ? json_copy(routes) : json_array();
    size_t size = strlen(id), at;
    const json_t *other;

    for (unsigned i = 2; (*stored = route_named(cli, routes, id)); i++) {
        if (route_is_same(cli, *stored))
            return CLI_DONE;
        (void)json_array_append_new(seen, *stored);
        (void)snprintf(id + size, 300 - size, "-%u", i);
    }
    json_array_foreach (seen, at, other)
        if (route_is_twin(cli, other))
            return cli_fail(CLI_CONFLICT,
                            "use that path to change the route, or choose an --id to add another",
                            "the route %s has the path %s, which differs only by the final slash",
                            CLI_TEXT(other, "id"), cli_string(other, "path"));
    return CLI_DONE;
}

/* Returns the fields for the arguments, or NULL if they are not UTF-8. */
static json_t *route_body(const struct cli *cli)
{
    const char *last = cli->arguments[cli->argument_count - 1];

    return cli->argument_count > 1
               ? json_pack("{s:s,s:s}", "host", cli->arguments[0], "service", last)
               : json_pack("{s:s}", cli->options[OPTION_REDIRECT] ? "host" : "service", last);
}

/* Whether `proxy.tcp_ports` of the peer that was asked, "5432" and "20000-20099", names a port. */
static bool route_is_open(const json_t *settings, unsigned long port)
{
    const json_t *setting = json_object_get(settings, "proxy.tcp_ports"), *item;
    size_t at;

    json_array_foreach (json_object_get(setting, "value"), at, item) {
        const char *text = json_string_value(item);
        char *end = NULL;
        unsigned long first = text ? strtoul(text, &end, 10) : 0;
        unsigned long last = text && *end == '-' ? strtoul(end + 1, NULL, 10) : first;

        if (port >= first && port <= last)
            return true;
    }
    return false;
}

static void route_warn_port(const struct cli *cli)
{
    const char *text = cli->options[OPTION_TCP];
    unsigned long port;
    json_auto_t *json = NULL;

    if (!text || !cli_number(text, UINT16_MAX, &port) ||
        cli_get_optional(cli, "/v1/config", CLI_ANY_STATUS, &json) != CLI_DONE)
        return;
    if (json && !route_is_open(json_object_get(json, "settings"), port))
        fprintf(stderr,
                "warning: this peer will not open port %lu, because it is not in proxy.tcp_ports\n",
                port);
}

static bool route_setting_is_empty(const json_t *config, const char *name)
{
    const json_t *setting = json_object_get(json_object_get(config, "settings"), name);
    const json_t *value = json_object_get(setting, "value");

    return setting && json_array_size(value) + json_string_length(value) == 0;
}

/* Returns whether a certificate that `cert add` stored covers a host, by name or by wildcard. */
static bool route_has_certificate(const struct cli *cli, const char *host)
{
    json_auto_t *json = cli_get_quietly(cli, "/v1/certificates");
    const char *parent = host + strcspn(host, ".");
    json_t *cert;
    size_t at;

    json_array_foreach (json_object_get(json, "certificates"), at, cert) {
        const char *name = cli_string(cert, "name");

        if (name && cli_has_text(cert, "source", "manual") &&
            !cli_has_text(cert, "state", "expired") &&
            (name[0] == '*' ? strcasecmp(name + 1, parent) : strcasecmp(name, host)) == 0)
            return true;
    }
    return false;
}

void cli_route_warn_https(const struct cli *cli, const char *host)
{
    json_auto_t *config = NULL;

    if (!cli->options[OPTION_HTTPS] ||
        cli_get_optional(cli, "/v1/config", CLI_ANY_STATUS, &config) != CLI_DONE)
        return;
    if (route_setting_is_empty(config, "proxy.tls_listen"))
        fputs("warning: this peer serves no HTTPS, because proxy.tls_listen is not set\n", stderr);
    if (route_setting_is_empty(config, "acme.directory") && !route_has_certificate(cli, host))
        fputs("warning: this peer orders no certificate, because acme.directory is not set\n",
              stderr);
}

/* Says what is taken and yet does nothing. */
static void route_warn(const struct cli *cli, const json_t *before)
{
    const char *service = cli->arguments[cli->argument_count - 1];
    const char *policy = cli->options[OPTION_POLICY];
    char url[CLI_URL_MAX];
    json_auto_t *json = NULL;
    json_t *instances;

    cli_route_warn_https(cli, cli->arguments[0]);
    if (cli->options[OPTION_KEY] &&
        strcmp(policy ? policy : CLI_TEXT(before, "policy"), "key") != 0)
        fprintf(stderr, "warning: --key has no effect without `--policy key`\n");
    if (cli->options[OPTION_REDIRECT] || strcmp(service, S3_SERVICE) == 0 ||
        cli_service_path(service, url) != CLI_DONE ||
        cli_get_optional(cli, url, CLI_ANY_STATUS, &json) != CLI_DONE)
        return;
    instances = json_object_get(json, "instances");
    if (json_is_array(instances) && json_array_size(instances) == 0)
        fprintf(stderr,
                "warning: %s has no instances yet; add one with `gossamer service add %s --port "
                "8080`\n",
                service, service);
}

static int route_check_arguments(const struct cli *cli)
{
    bool is_redirect = cli->options[OPTION_REDIRECT] != NULL;

    if (is_redirect && (cli->argument_count > 1 || cli->options[OPTION_TCP]))
        return cli_fail(CLI_USAGE, "use `gossamer route add HOST --redirect URL`",
                        "a route with --redirect has a host, but no service or TCP port");
    if (!is_redirect && (cli->argument_count == 1) != (cli->options[OPTION_TCP] != NULL))
        return cli_fail(CLI_USAGE, "to match every host, use `gossamer route add '*' SERVICE`",
                        "a route needs either a host or --tcp PORT");
    if (!cli->options[OPTION_TCP] && !cli_is_ascii(cli->arguments[0]))
        return cli_fail(
            CLI_USAGE,
            "use the Punycode form, such as xn--bcher-kva.example for b\303\274cher.example",
            "the host of a route must be ASCII");
    if (cli->options[OPTION_PATH] && strchr(cli->options[OPTION_PATH], '*'))
        return cli_fail(CLI_USAGE, "`--path /api` already matches /api/x; write a literal * as %2A",
                        "* in a path is not a wildcard");
    return CLI_DONE;
}

/* Sends a change, and repeats it while other changes of the route come first. */
static int route_change(const struct cli *cli, struct cli_request *request, const char *done)
{
    for (unsigned attempt = 1;; attempt++) {
        cli_reply_auto reply = {0};
        int code;

        request->expected = attempt < ROUTE_ATTEMPTS ? 412 : 0;
        code = cli_ask_checked(cli, request, &reply);
        if (code != CLI_DONE || reply.status != 412)
            return code == CLI_DONE ? cli_put_done(cli, &reply, done) : code;
    }
}

int cli_route_add(struct cli *cli)
{
    char path[CLI_URL_MAX], made[300] = "", done[400];
    struct slice id = route_id(cli, made);
    json_auto_t *known = NULL, *body = NULL, *stored = NULL;
    struct cli_request request = {.method = cli->options[OPTION_RESET_OPTIONS] ? "PUT" : "PATCH",
                                  .path = path};
    json_t *routes;
    int code = route_check_arguments(cli);

    if (code != CLI_DONE)
        return code;
    request.json = body = route_body(cli);
    code = body ? cli_route_options(cli, cli->options[OPTION_TCP] ? "" : cli->arguments[0], body)
                : CLI_DONE;
    if (code != CLI_DONE)
        return code;
    /* A token may be allowed to change routes, but not to read them. */
    code = cli_get_optional(cli, "/v1/routes", CLI_ANY_STATUS, &known);
    routes = json_object_get(known, "routes");
    if (code == CLI_DONE && cli->options[OPTION_ID]) {
        stored = route_named(cli, routes, cli->options[OPTION_ID]);
    } else if (code == CLI_DONE) {
        code = route_find(cli, routes, made, &stored);
        id = slice_text(made);
    }
    if (code == CLI_DONE)
        code = route_path(id, path);
    if (code == CLI_DONE && !body)
        code = cli_fail(CLI_USAGE, NULL, "host and service names must be valid UTF-8");
    if (code == CLI_DONE)
        code = cli_route_check_lists(cli, stored, body);
    if (code == CLI_DONE && cli_route_adds_deny(cli))
        cli_url_append(path, "?add_deny=true");
    (void)snprintf(done, sizeof(done),
                   "route %.*s is active on every reachable peer%s; see `gossamer routes`",
                   (int)id.size, (const char *)id.data,
                   cli->options[OPTION_TCP] ? " that has the port in proxy.tcp_ports" : "");
    if (code == CLI_DONE)
        code = route_change(cli, &request, done);
    if (code == CLI_DONE) {
        route_warn(cli, stored);
        route_warn_port(cli);
    }
    return code;
}

int cli_route_remove(struct cli *cli)
{
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = "DELETE", .path = path};
    int code = route_path(slice_text(cli->arguments[0]), path);

    return code == CLI_DONE ? cli_change(cli, &request, "removed") : code;
}
