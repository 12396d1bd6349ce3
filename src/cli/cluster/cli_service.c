/* cli_service.c: the services people run: what there is, and what one does with an instance. Which
 * service an id belongs to the tool finds out, for people know the id. */
#include "cli_room.h"
#include "cli_service_outage.h"

#include <stdlib.h>
#include <unistd.h>

#include "hash.h"

#define WAIT_S 5     /* of one question for changes; below the usual --timeout */
#define LOOKS_MAX 4u /* at a new instance, a second each: until its checks say something */

/* --- what there is */

/* The first thing that is wrong with an instance, or "". */
static const char *service_why(const json_t *instance, char room[128])
{
    const char *reason = cli_string(instance, "reason");
    json_t *check;
    size_t at;

    (void)snprintf(room, 128, "%s", reason ? reason : "");
    json_array_foreach (json_object_get(instance, "checks"), at, check) {
        if (!room[0] && !cli_has_text(check, "health", "passing"))
            (void)snprintf(room, 128, "%s: %s", CLI_TEXT(check, "id"), CLI_TEXT(check, "output"));
    }
    return room;
}

static const char *service_state(const json_t *instance, char room[32])
{
    if (cli_is_true(instance, "maintenance"))
        return "maintenance";
    if (cli_is_true(instance, "draining"))
        return "draining";
    return cli_text(instance, "health", room);
}

static void service_rows(const json_t *service, json_t *rows)
{
    json_t *instance;
    size_t at;

    json_array_foreach (json_object_get(service, "instances"), at, instance) {
        char address[320], tags[128], why[128], room[2][32];

        (void)snprintf(address, sizeof(address), "%s:%s", cli_string(instance, "address"),
                       CLI_TEXT(instance, "port"));
        (void)cli_join_strings(json_object_get(instance, "tags"), ",", tags, sizeof(tags));
        (void)json_array_append_new(rows,
                                    json_pack("{s:O,s:O,s:O,s:O*,s:s,s:s,s:s,s:s}", "service",
                                              json_object_get(instance, "service"), "id",
                                              json_object_get(instance, "id"), "peer",
                                              json_object_get(instance, "peer"), "load",
                                              json_object_get(instance, "load"), "address", address,
                                              "state", service_state(instance, room[1]), "tags",
                                              tags, "why", service_why(instance, why)));
    }
}

static int service_table(const json_t *shown)
{
    static const struct cli_column columns[] = {
        {"SERVICE", "service", false}, {"ID", "id", false},       {"PEER", "peer", false},
        {"ADDRESS", "address", false}, {"STATE", "state", false}, {"LOAD", "load", true},
        {"TAGS", "tags", false},       {"WHY", "why", false}};
    const json_t *services = json_object_get(shown, "services");
    json_auto_t *rows = json_array();
    json_t *service;
    size_t at;

    service_rows(shown, rows); /* of one */
    json_array_foreach (services, at, service)
        service_rows(service, rows);
    return cli_list(
        rows, COLUMNS(columns),
        "no services are registered; add one with `gossamer service add web --port 8080`");
}

bool cli_is_ascii(const char *text)
{
    while (*text && !(*text & 0x80))
        text++;
    return !*text;
}

int cli_service_path(const char *name, char path[CLI_URL_MAX])
{
    cli_url(path, name ? "/v1/services/" : "/v1/services", slice_text(name ? name : ""));
    if (name && (!name[0] || strlen(path) > CLI_URL_MAX - 100)) /* callers append a query */
        return cli_fail(CLI_USAGE, NULL, "invalid service name \"%s\"", name);
    return CLI_DONE;
}

int cli_services(struct cli *cli)
{
    char path[CLI_URL_MAX];
    int code = cli_service_path(cli->argument_count ? cli->arguments[0] : NULL, path);
    bool is_watch = cli->options[OPTION_WATCH] != NULL;
    size_t size = strlen(path);
    json_int_t known = -1;

    while (code == CLI_DONE) {
        cli_reply_auto reply = {0};
        json_auto_t *json = NULL;
        json_int_t changed;

        code = cli_get_json(cli, path, &json, &reply);
        changed = cli_integer(json, "changed");
        if (code == CLI_DONE && changed != known) {
            if (is_watch && !cli->is_json && isatty(STDOUT_FILENO))
                printf("\033[H\033[J");
            code = cli->is_json ? cli_put_body(&reply) : service_table(json);
            (void)fflush(stdout);
            if (cli_is_true(json, "partial"))
                fprintf(stderr, "warning: another cell did not answer, so its instances may be "
                                "missing or outdated\n");
        }
        if (!is_watch || ferror(stdout))
            break;
        known = changed;
        (void)snprintf(path + size, CLI_URL_MAX - size, "?wait=%ds&since=%lld", WAIT_S,
                       (long long)known);
    }
    return code;
}

/* --- one instance */

/* Who names a service is told its instances. */
static int service_missing(const json_t *services, const char *given)
{
    char hint[300] = "`gossamer services` lists all services";
    size_t at, i, size = 0;
    json_t *service, *instance;

    json_array_foreach (services, at, service) {
        const char *name = cli_string(service, "name");

        if (!name || strcmp(name, given) != 0)
            continue;
        json_array_foreach (json_object_get(service, "instances"), i, instance) {
            if (size < sizeof(hint))
                size += (size_t)snprintf(hint + size, sizeof(hint) - size, "%s%s",
                                         i ? ", " : "its instances are ", CLI_TEXT(instance, "id"));
        }
    }
    return cli_fail(CLI_NOT_FOUND, hint, "there is no instance \"%s\"", given);
}

/* The name of the service that has an instance ID, or ID@PEER; NULL: none has. Of several the one
 * at that peer; `is_clear`: it is no guess. */
static const char *service_of(const json_t *services, struct slice id, const char *peer,
                              bool *is_clear)
{
    const char *name = NULL;
    const json_t *service, *instance;
    size_t at, i;

    *is_clear = true;
    json_array_foreach (services, at, service) {
        json_array_foreach (json_object_get(service, "instances"), i, instance) {
            const char *text = cli_string(instance, "id");
            const char *home = cli_string(instance, "peer");
            const char *other = cli_string(service, "name");

            if (!text || !other || !slice_equal(id, slice_text(text)))
                continue;
            if (peer && home && strcmp(peer, home) == 0)
                return other;
            *is_clear &= peer || !name || strcmp(name, other) == 0;
            name = other;
        }
    }
    return name;
}

/* The path of an instance, from its ID or ID@PEER, and behind it what is asked of it. */
static int service_find(const struct cli *cli, const char *what, char path[CLI_URL_MAX])
{
    const char *given = cli->arguments[0], *mark = strrchr(given, '@');
    struct slice id = slice_of(given, mark ? (size_t)(mark - given) : strlen(given));
    json_auto_t *json = NULL;
    int code = cli_get_json(cli, "/v1/services", &json, NULL);
    const json_t *services = json_object_get(json, "services");
    bool is_clear;
    const char *name = service_of(services, id, mark ? mark + 1 : NULL, &is_clear);

    if (code == CLI_DONE && !name)
        code = service_missing(services, given);
    else if (code == CLI_DONE && !is_clear)
        code =
            cli_fail(CLI_CONFLICT, CLI_SAY_PEER, "several services have an instance \"%s\"", given);
    cli_url(path, "/v1/services/", slice_text(name ? name : ""));
    cli_url_add(path, "/", id);
    cli_url_append(path, what);
    cli_url_param(path, "peer", mark ? mark + 1 : NULL);
    return code;
}

int cli_service_change(struct cli *cli, const char *method, const char *what, const char *done)
{
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = method, .path = path};
    int code = service_find(cli, what, path);

    return code == CLI_DONE ? cli_change(cli, &request, done) : code;
}

/* Takes an instance out of service, and warns if no other can take its requests. */
static int service_withdraw(struct cli *cli, const char *method, const char *what, const char *done)
{
    char path[CLI_URL_MAX];
    struct cli_request request = {.method = method, .path = path};
    int code = service_find(cli, what, path);

    code = code == CLI_DONE ? cli_change(cli, &request, done) : code;
    if (code == CLI_DONE)
        cli_service_warn_outage(cli, path, strcmp(method, "DELETE") == 0);
    return code;
}

int cli_service_remove(struct cli *cli)
{
    return service_withdraw(cli, "DELETE", "", "removed");
}

/* Tells of peers that do not answer: those of them that run may go on sending. */
static int service_drained(const struct cli *cli)
{
    json_auto_t *json = NULL;
    json_t *member;
    char names[200] = "", room[32];
    size_t at, size = 0;
    int code = cli_get_optional(cli, "/v1/members", 403, &json); /* not for an application */

    json_array_foreach (json_object_get(json, "members"), at, member) {
        const char *state = cli_text(member, "state", room);
        bool is_silent = strcmp(state, "dead") == 0 || strcmp(state, "suspect") == 0;

        if (is_silent && !cli_has_text(member, "place", "forgotten") && size < sizeof(names) - 1)
            size += (size_t)snprintf(names + size, sizeof(names) - size, "%s%s", size ? ", " : "",
                                     CLI_TEXT(member, "name"));
    }
    if (code == CLI_DONE && names[0])
        return cli_fail(CLI_PARTIAL, "if a peer is gone for good, run `gossamer forget PEER`",
                        "drained, but these peers did not respond and may still send requests to "
                        "the instance: %s",
                        names);
    return code;
}

/* Returns when no peer has a request there any more, or when --timeout is over. */
int cli_service_drain(struct cli *cli)
{
    char path[CLI_URL_MAX], what[48];
    struct cli_request request = {.method = "POST", .path = path};
    long wait_ms = cli->timeout_ms < 2000L * WAIT_S ? cli->timeout_ms / 2 : 1000L * WAIT_S;
    long left_ms = cli->timeout_ms;
    struct cli_reply reply = {.status = 202};
    int code;

    wait_ms = wait_ms < 10 ? 10 : wait_ms;
    (void)snprintf(what, sizeof(what), "/drain?wait=%ldms", wait_ms);
    code = service_find(cli, what, path);
    for (bool is_told = false; code == CLI_DONE && reply.status == 202;) {
        json_auto_t *json = NULL;

        code = cli_ask_json(cli, &request, &json, &reply);
        cli_reply_close(&reply);
        if (code == CLI_DONE && !is_told)
            cli_service_warn_outage(cli, path, false);
        if (code == CLI_DONE && reply.status == 202 && !is_told)
            fprintf(stderr,
                    "the instance receives no new requests; waiting for active ones to finish\n");
        is_told = true;
        left_ms -= wait_ms;
        if (code == CLI_DONE && reply.status == 202 && cli->options[OPTION_TIMEOUT] && left_ms <= 0)
            return cli_fail(CLI_PARTIAL, "to stop draining, run `gossamer service resume`",
                            "the instance still has active requests and continues to drain");
    }
    if (code == CLI_DONE)
        code = cli_service_change(cli, "POST", "/drain",
                                  "drained: no reachable peer sends requests to the instance");
    return code == CLI_DONE ? service_drained(cli) : code;
}

int cli_service_resume(struct cli *cli)
{
    char path[CLI_URL_MAX], why[128];
    struct cli_request request = {.method = "DELETE", .path = path};
    cli_reply_auto reply = {0};
    json_auto_t *instance = NULL;
    bool is_critical;
    int code =
        cli_service_change(cli, "DELETE", "/maintenance",
                           "maintenance is off: health checks determine the instance's state");

    code = code == CLI_DONE ? service_find(cli, "/drain", path) : code;
    code = code == CLI_DONE ? cli_ask_json(cli, &request, &instance, &reply) : code;
    is_critical = cli_has_text(instance, "health", "critical");
    if (code == CLI_DONE)
        code = cli_put_done(cli, &reply,
                            is_critical ? "draining is off"
                                        : "draining is off: the instance can receive requests");
    if (code == CLI_DONE && is_critical)
        fprintf(stderr,
                "warning: the instance is critical, and gets no requests until it is healthy%s%s\n",
                service_why(instance, why)[0] ? ": " : "", why);
    return code;
}

/* `what` with the text of --reason as a parameter. */
static const char *service_reason(const struct cli *cli, const char *what, const char *name,
                                  char text[1024])
{
    struct writer out = writer_over(text, 1023);

    write_slice(&out, slice_text(what));
    if (cli->options[OPTION_REASON]) {
        write_u8(&out, strchr(what, '?') ? '&' : '?');
        write_slice(&out, slice_text(name));
        write_u8(&out, '=');
        cli_escape(&out, slice_text(cli->options[OPTION_REASON]), false);
    }
    text[out.size] = 0;
    return text;
}

int cli_service_hold(struct cli *cli)
{
    char what[1024];

    return service_withdraw(
        cli, "POST", service_reason(cli, "/maintenance", "reason", what),
        "in maintenance: the instance is critical until you run `gossamer service resume`");
}

int cli_service_beat(struct cli *cli)
{
    const char *state = cli->argument_count > 1 ? cli->arguments[1] : "passing";
    char what[1024], path[64];

    if (strcmp(state, "passing") != 0 && strcmp(state, "warning") != 0 &&
        strcmp(state, "critical") != 0)
        return cli_fail(CLI_USAGE, cli->command->example,
                        "invalid state \"%s\": must be passing, warning or critical", state);
    (void)snprintf(path, sizeof(path), "/health?state=%s", state);
    return cli_service_change(cli, "PUT", service_reason(cli, path, "output", what), "reported");
}

/* --- a new one */

static void service_option(const struct cli *cli, json_t *object, enum cli_option option,
                           const char *name)
{
    const char *text = cli->options[option];
    unsigned long number;

    if (text && cli_number(text, 1000000, &number))
        (void)json_object_set_new(object, name, json_integer((json_int_t)number));
    else if (text)
        (void)json_object_set_new(object, name, json_string(text));
}

static json_t *service_checks(const struct cli *cli)
{
    static const struct {
        enum cli_option option;
        const char *name;
    } kinds[] = {{OPTION_HTTP_CHECK, "http"},
                 {OPTION_TCP_CHECK, "tcp"},
                 {OPTION_GRPC_CHECK, "grpc"},
                 {OPTION_TTL_CHECK, "ttl"}};
    json_t *checks = json_array();

    for (unsigned i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        const char *text = cli->options[kinds[i].option];
        json_auto_t *check = json_object();

        (void)json_object_set_new(check, kinds[i].name,
                                  text && text[0] ? json_string(text) : json_true());
        if (kinds[i].option != OPTION_TTL_CHECK)
            service_option(cli, check, OPTION_INTERVAL, "interval");
        if (text)
            (void)json_array_append(checks, check);
    }
    return checks;
}

/* Whether what stands in the body can be sent in JSON. */
static bool service_is_text(const struct cli *cli)
{
    static const enum cli_option texts[] = {OPTION_ADDRESS, OPTION_TAGS, OPTION_HTTP_CHECK,
                                            OPTION_TCP_CHECK};

    for (unsigned i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        if (cli->options[texts[i]] && !text_is_utf8(slice_text(cli->options[texts[i]])))
            return false;
    return true;
}

/* The instance that was added, as it is now; NULL: not all its checks have looked at it. */
static const json_t *service_looked(const json_t *service, const json_t *added)
{
    const json_t *instance, *check;
    size_t at, i;

    json_array_foreach (json_object_get(service, "instances"), at, instance) {
        if (!json_equal(json_object_get(instance, "id"), json_object_get(added, "id")) ||
            !json_equal(json_object_get(instance, "peer"), json_object_get(added, "peer")))
            continue;
        json_array_foreach (json_object_get(instance, "checks"), i, check) {
            if (!cli_has_text(check, "kind", "ttl") &&
                json_string_length(json_object_get(check, "output")) == 0)
                return NULL;
        }
        return instance;
    }
    return NULL;
}

/* Whether an instance came with what its checks said before it was registered again. */
static bool service_is_old(const json_t *added)
{
    const json_t *check;
    bool is_old = false;
    size_t at;

    json_array_foreach (json_object_get(added, "checks"), at, check)
        is_old |= json_string_length(json_object_get(check, "output")) > 0;
    return is_old;
}

/* Says what the first looks at an instance have found since it was registered. */
static void service_look(const struct cli *cli, const json_t *added)
{
    char path[CLI_URL_MAX], why[128], room[32];
    bool is_known = false, is_old = service_is_old(added);
    size_t size;

    if (json_array_size(json_object_get(added, "checks")) == 0 ||
        cli_service_path(cli->arguments[0], path) != CLI_DONE)
        return;
    size = strlen(path);
    for (unsigned i = 0; i < LOOKS_MAX && !is_known; i++) {
        json_auto_t *service = NULL;
        int code = cli_get_json(cli, path, &service, NULL);
        const json_t *found = service_looked(service, added);

        is_known = found && (i > 0 || !is_old);
        if (is_known)
            fprintf(stderr, "health check result: %s%s%s\n", service_state(found, room),
                    service_why(found, why)[0] ? ": " : "", why);
        (void)snprintf(path + size, CLI_URL_MAX - size, "?wait=1s&since=%lld",
                       (long long)cli_integer(service, "changed"));
        if (code != CLI_DONE)
            return;
    }
    if (!is_known)
        fprintf(stderr, "no health check result yet; see `gossamer services %s`\n",
                cli->arguments[0]);
}

/* Returns whether a network such as 10.0.0.0/8, or a single address, contains `address`. */
static bool service_network_has(const char *network, const struct address *address)
{
    size_t size = strcspn(network, "/");
    unsigned long bits = network[size] ? strtoul(network + size + 1, NULL, 10) : ULONG_MAX;
    struct address first;

    if (!address_parse_host(slice_of(network, size), &first) || first.family != address->family)
        return false;
    for (size_t i = 0; i < bits && i < 8 * sizeof(first.ip); i++)
        if ((first.ip[i / 8] ^ address->ip[i / 8]) & (0x80 >> i % 8))
            return false;
    return true;
}

/* Returns whether the peer is known to refuse connections to an IP address (see host_reach.c). */
static bool service_is_out_of_reach(const struct cli *cli, const struct address *address)
{
    json_auto_t *config = cli_get_quietly(cli, "/v1/config");
    json_auto_t *members = cli_get_quietly(cli, "/v1/members");
    json_t *item,
        *networks = json_object_get(json_object_get(config, "settings"), "services.check_networks");
    struct address mesh;
    size_t at;

    json_array_foreach (json_object_get(networks, "value"), at, item)
        if (json_is_string(item) && service_network_has(json_string_value(item), address))
            return false;
    json_array_foreach (json_object_get(members, "members"), at, item)
        if (address_parse(slice_text(CLI_TEXT(item, "mesh")), &mesh) &&
            mesh.family == address->family && memcmp(mesh.ip, address->ip, sizeof(mesh.ip)) == 0)
            return false;
    return networks && members;
}

static void service_warn_reach(const struct cli *cli)
{
    const char *text = cli->options[OPTION_ADDRESS];
    struct address address;

    if (text && address_parse_host(slice_text(text), &address) && !address_is_loopback(&address) &&
        service_is_out_of_reach(cli, &address))
        fprintf(stderr,
                "warning: the proxy and health checks will not connect to %s, because it is not a "
                "machine of the cluster; add its network to services.check_networks on all peers\n",
                text);
}

int cli_service_add(struct cli *cli)
{
    const char *port = cli->options[OPTION_PORT], *id = cli->options[OPTION_ID];
    char path[CLI_URL_MAX], made[300], done[400];
    int code = cli_service_path(cli->arguments[0], path);
    json_auto_t *added = NULL, *body = json_object();
    const struct cli_request request = {
        .method = cli->options[OPTION_RESET_OPTIONS] ? "PUT" : "PATCH", .path = path, .json = body};

    (void)snprintf(made, sizeof(made), "%s%s%s", cli->arguments[0], port ? "-" : "",
                   port ? port : "");
    if (code == CLI_DONE && !id && !cli_is_ascii(made))
        code = cli_fail(CLI_USAGE, NULL, "an instance id must be ASCII: specify one with --id");
    id = id ? id : made;
    if (code == CLI_DONE)
        cli_url_add(path, "/", slice_text(id));
    service_option(cli, body, OPTION_PORT, "port");
    service_option(cli, body, OPTION_ADDRESS, "address");
    service_option(cli, body, OPTION_WEIGHT, "weight");
    if (cli->options[OPTION_TAGS])
        (void)json_object_set_new(body, "tags", cli_comma_list(cli->options[OPTION_TAGS]));
    (void)json_object_set_new(body, "checks", service_checks(cli));
    if (code == CLI_DONE && cli->options[OPTION_INTERVAL] &&
        json_array_size(json_object_get(body, "checks")) == 0)
        code = cli_fail(CLI_USAGE, NULL, "--interval needs the check that it applies to");
    if (code == CLI_DONE && (!body || !service_is_text(cli)))
        code = cli_fail(CLI_USAGE, NULL, "tags, addresses and checks must be valid UTF-8");
    (void)snprintf(done, sizeof(done), "%s is registered with this peer; see `gossamer services`",
                   id);
    if (code == CLI_DONE)
        code = cli_answer(cli, &request, &added);
    if (added) {
        fprintf(stderr, "%s\n", done);
        service_warn_reach(cli);
    }
    if (added && !cli->options[OPTION_NO_WAIT])
        service_look(cli, added);
    return code;
}
