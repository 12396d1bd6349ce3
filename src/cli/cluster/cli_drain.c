/* cli_drain.c: `gossamer drain` empties a machine before it stops:
 *
 *   /readyz fails, and sequencers move --> its instances finish their requests --> clients of other
 *   machines are disconnected --> the other peers can do without it
 *
 * A restart of the peer, or `gossamer undrain`, undoes all of this. */
#include "cli_room.h"

#define WAIT_DEFAULT_MS 60000
#define DISCONNECT_WAIT_S 10
#define WHY_SIZE 200
#define DRAINING_TOO "another peer is draining too"

static int drain_send(const struct cli *cli, const char *path, struct cli_reply *reply)
{
    return cli_ask_checked(cli, &(struct cli_request){.method = "POST", .path = path}, reply);
}

static bool drain_is_serving(const json_t *instance)
{
    return !cli_has_text(instance, "health", "critical") && !cli_is_true(instance, "draining") &&
           !cli_is_true(instance, "maintenance");
}

static bool drain_is_served_elsewhere(const json_t *instances, const char *peer)
{
    json_t *instance;
    size_t at;

    json_array_foreach (instances, at, instance)
        if (!cli_has_text(instance, "peer", peer) && drain_is_serving(instance))
            return true;
    return false;
}

/* Drains the instances of one service at this peer, and sets `why` if one still has requests. The
 * last healthy ones keep serving, because their clients have no other. */
static int drain_service(const struct cli *cli, const json_t *service, const char *peer,
                         bool may_warn, char why[WHY_SIZE])
{
    json_t *instances = json_object_get(service, "instances"), *instance;
    int code = CLI_DONE;
    size_t at;

    json_array_foreach (instances, at, instance) {
        cli_reply_auto reply = {0};
        char path[CLI_URL_MAX];

        if (code != CLI_DONE || !cli_has_text(instance, "peer", peer))
            continue;
        if (!drain_is_served_elsewhere(instances, peer)) {
            if (may_warn && drain_is_serving(instance))
                fprintf(stderr, "warning: no other machine has a healthy instance of %s\n",
                        CLI_TEXT(service, "name"));
            break;
        }
        cli_url(path, "/v1/services/", slice_text(CLI_TEXT(service, "name")));
        cli_url_add(path, "/", slice_text(CLI_TEXT(instance, "id")));
        cli_url_append(path, "/drain?with_peer=true&wait=200ms");
        code = cli_ask(cli, &(struct cli_request){.method = "POST", .path = path}, &reply);
        if (reply.status != 200 && reply.status != 404)
            snprintf(why, WHY_SIZE, "the instance %.128s still has requests",
                     CLI_TEXT(instance, "id"));
    }
    return code;
}

static int drain_services(const struct cli *cli, const char *peer, bool may_warn,
                          char why[WHY_SIZE])
{
    json_auto_t *json = NULL;
    int code = cli_get_json(cli, "/v1/services", &json, NULL);
    json_t *service;
    size_t at;

    json_array_foreach (json_object_get(json, "services"), at, service)
        if (code == CLI_DONE)
            code = drain_service(cli, service, peer, may_warn, why);
    return code;
}

/* Sets `why` if one peer's list of members shows that the others cannot do without this peer. */
static void drain_check_members(const char *viewer, const json_t *view, char why[WHY_SIZE])
{
    json_t *member;
    size_t at;

    json_array_foreach (json_object_get(view, "members"), at, member) {
        const char *problem =
            !cli_has_text(member, "state", "alive") || cli_is_true(member, "blocked")
                ? "is unreachable"
            : cli_has_text(member, "place", "joining") ? "is still joining"
            : cli_integer(member, "hints") > 0         ? "has not received all writes yet"
                                                       : NULL;

        if (problem && !cli_has_text(member, "place", "out"))
            snprintf(why, WHY_SIZE, "%.64s %s, according to %.64s", CLI_TEXT(member, "name"),
                     problem, viewer);
    }
}

/* Sets `why` unless the other replicas have all writes and can form a quorum. */
static int drain_check_peers(const struct cli *cli, char why[WHY_SIZE])
{
    json_auto_t *views = NULL, *cluster = NULL;
    unsigned silent;
    int code = cli_each_peer(cli, "/v1/members", &views, &silent);
    const char *name;
    json_t *item;
    size_t at;

    if (code == CLI_DONE)
        code = cli_get_cluster(cli, false, &cluster, NULL);
    if (cli_integer(cluster, "recovering") > 0)
        snprintf(why, WHY_SIZE, "a peer is recovering its data");
    json_array_foreach (json_object_get(cluster, "warnings"), at, item)
        if (cli_has_text(item, "code", "disk-full") ||
            cli_has_text(item, "code", "reserve-used-up"))
            snprintf(why, WHY_SIZE, "%s", CLI_TEXT(item, "text"));
    json_object_foreach (views, name, item)
        drain_check_members(name, item, why);
    if (cli_integer(cluster, "others_draining") > 0)
        snprintf(why, WHY_SIZE, DRAINING_TOO);
    return code;
}

/* Warns of keys that need every replica, which no waiting changes. Returns whether there are any.
 */
static bool drain_warn_of_outage(const struct cli *cli)
{
    json_auto_t *cluster = cli_get_quietly(cli, "/v1/cluster");
    json_auto_t *json = cli_get_quietly(cli, "/v1/namespaces");
    const char *name = cli_integer(cluster, "size") < 3 || cli_integer(cluster, "replicas") < 3
                           ? "the cluster"
                           : NULL;
    json_t *space;
    size_t at;

    json_array_foreach (json_object_get(json, "namespaces"), at, space)
        if (!name &&
            (cli_integer(space, "replicas") < 3 || cli_has_text(space, "consistency", "all")))
            name = cli_string(space, "namespace");
    if (name)
        fprintf(stderr,
                "warning: %s has fewer than three replicas or needs all of them, so some requests "
                "fail while this peer is stopped\n",
                name);
    return name != NULL;
}

static bool drain_has_clients_since(const struct cli *cli, double since_s)
{
    double age_ms = (cli_now_s() - since_s) * 1000;
    json_auto_t *json = cli_get_quietly(cli, "/v1/debug/connections");
    json_t *client;
    size_t at;

    json_array_foreach (json_object_get(json, "connections"), at, client) {
        const char *from = cli_string(client, "from");

        if (from && strcmp(from, "unix") != 0 && strncmp(from, "127.", 4) != 0 &&
            strncmp(from, "[::1]", 5) != 0 && (double)cli_integer(client, "age_ms") > age_ms + 100)
            return true;
    }
    return false;
}

static int drain_disconnect(const struct cli *cli)
{
    const struct cli_request request = {.method = "POST", .path = "/v1/self/drain?disconnect=true"};
    double since_s = cli_now_s();
    cli_reply_auto reply = {0};
    int code = cli_ask(cli, &request, &reply);

    if (code == CLI_DONE && reply.status >= 400)
        return cli_problem(cli, &reply);
    while (code == CLI_DONE && drain_has_clients_since(cli, since_s)) {
        if (cli_now_s() > since_s + DISCONNECT_WAIT_S) {
            fputs("warning: some clients of other machines are still connected\n", stderr);
            break;
        }
        cli_sleep_ms(100);
    }
    return code;
}

static int drain_wait(const struct cli *cli, long wait_ms)
{
    double until_s = cli_now_s() + (double)wait_ms / 1000;
    char why[WHY_SIZE], shown[WHY_SIZE] = "";
    json_auto_t *self = NULL;
    int code = cli_get_json(cli, "/v1/self", &self, NULL);

    if (code == CLI_DONE)
        cli_plain_line(stderr, "draining ", slice_text(CLI_TEXT(self, "name")));
    for (bool is_first = true; code == CLI_DONE; is_first = false) {
        why[0] = 0;
        code = drain_check_peers(cli, why);
        if (code == CLI_DONE &&
            strcmp(why, DRAINING_TOO) != 0) /* it may have the other instances */
            code = drain_services(cli, CLI_TEXT(self, "name"), is_first, why);
        if (code == CLI_DONE && !why[0])
            return drain_disconnect(cli);
        if (code == CLI_DONE && cli_now_s() >= until_s)
            return cli_fail(CLI_PARTIAL, "repeat the command, or undo it with `gossamer undrain`",
                            "the peer is draining, but it is not safe to stop it: %s", why);
        if (strcmp(why, shown) != 0)
            cli_plain_line(stderr, "waiting: ", slice_text(why));
        memcpy(shown, why, sizeof(why));
        cli_sleep_ms(200);
    }
    return code;
}

int cli_drain(struct cli *cli)
{
    const char *wait = cli->options[OPTION_WAIT];
    bool waits = !cli->options[OPTION_NO_WAIT];
    cli_reply_auto reply = {0};
    long wait_ms = WAIT_DEFAULT_MS;
    int code;

    if (wait && !cli_duration_ms(wait, &wait_ms))
        return cli_fail(CLI_USAGE, CLI_SAY_TIME, "invalid duration \"%s\"", wait);
    code = drain_send(cli, "/v1/self/drain", &reply);
    if (code == CLI_DONE && waits)
        code = drain_wait(cli, wait_ms);
    if (code == CLI_DONE)
        code = cli_put_done(
            cli, &reply,
            !waits || cli->is_json
                ? "draining: /readyz now returns 503, so that clients use other peers"
            : drain_warn_of_outage(cli) ? "drained, until a restart or `gossamer undrain`"
                                        : "drained: it is safe to stop this peer; a restart or "
                                          "`gossamer undrain` ends that");
    return cli_warn_of_shared_port(cli, code);
}

int cli_undrain(struct cli *cli)
{
    return cli_warn_of_shared_port(
        cli,
        cli_change(cli, &(struct cli_request){.method = "DELETE", .path = "/v1/self/drain"},
                   cli->is_json ? "done"
                                : "no longer draining: /readyz returns 200 if the peer is ready"));
}
