/* cli_site_route.c: the route of a site. Writing it is what switches the site to a deployment.
 *
 * A peer's routes are only eventually consistent, but reads of files are linearizable. Every switch
 * is therefore also recorded in a file, which shows whether the peer's route is out of date. */
#include "cli_site.h"

#include <stdlib.h>
#include <unistd.h>

#define ROUTE_ID_PREFIX "site-"
#define ROUTE_POLL_US 100000

static int route_send(struct site *site, const char *method, const char *id, const char *body)
{
    char url[CLI_URL_MAX];
    struct cli_request request = {.method = method, .path = url};
    cli_reply_auto reply = {0};

    cli_url(url, "/v1/routes/", slice_text(id));
    if (body) {
        request.body = slice_text(body);
        request.type = "application/json";
    }
    return cli_file_ask(&site->client, &request, &reply, body ? 0 : 404);
}

int cli_site_route_read(struct site *site, bool must_be_free)
{
    char id[sizeof(ROUTE_ID_PREFIX) + SITE_HOST_MAX];
    cli_reply_auto reply = {0};
    int code = cli_file_ask(
        &site->client, &(struct cli_request){.method = "GET", .path = "/v1/routes"}, &reply, 0);
    json_auto_t *json = cli_reply_parse(&reply);
    json_t *route;
    size_t at;

    json_decref(site->route);
    site->route = NULL;
    site->is_id_taken = false;
    snprintf(id, sizeof(id), ROUTE_ID_PREFIX "%s", site->host);
    if (code == CLI_DONE && !json_is_array(json_object_get(json, "routes")))
        code = cli_not_a_peer("the response is not a list of routes");
    json_array_foreach (json_object_get(json, "routes"), at, route) {
        bool is_same = strcmp(cli_file_text(route, "host"), site->host) == 0 &&
                       strcmp(cli_file_text(route, "path"), "/") == 0;

        site->is_id_taken |= strcmp(cli_file_text(route, "id"), id) == 0;
        if (is_same && json_object_get(route, "deployment") && !site->route)
            site->route = json_incref(route);
        else if (must_be_free && code == CLI_DONE &&
                 (is_same || strcmp(cli_file_text(route, "id"), id) == 0))
            code = cli_fail(CLI_CONFLICT, "remove it with `gossamer route rm ID`",
                            "the route %s to the service %s is in the way of this site",
                            cli_file_text(route, "id"), cli_file_text(route, "service"));
    }
    return code;
}

const char *cli_site_live(const struct site *site)
{
    return cli_file_text(site->route, "deployment");
}

/* Leaves `id` empty if no switch is recorded. */
static int route_read_latest(struct site *site, char id[SITE_ID_SIZE + 1])
{
    cli_reply_auto reply = {0};
    int code = cli_site_ask(site, cli_site_name(site, SITE_LATEST, ""),
                            (struct cli_request){.method = "GET"}, &reply, 404);

    id[0] = 0;
    if (reply.status == 200 && site_is_id(buffer_slice(&reply.body)))
        snprintf(id, SITE_ID_SIZE + 1, "%.*s", (int)SITE_ID_SIZE, (const char *)reply.body.data);
    return code;
}

/* If the quota or the disks are full, the outdated record is deleted instead. */
static int route_write_latest(struct site *site, const char *id)
{
    struct cli_request request = {.method = "PUT", .type = "text/plain", .body = slice_text(id)};
    struct file_name name = cli_site_name(site, SITE_LATEST, "");
    struct cli_reply reply;
    int code = cli_site_ask(site, name, request, &reply, 507);

    cli_reply_close(&reply);
    return reply.status == 507 ? cli_file_delete(&site->client, &name) : code;
}

int cli_site_route_await(struct site *site, bool *is_current)
{
    double deadline_s = cli_now_s() + (double)site->client.cli->timeout_ms / 1000;

    for (;;) {
        char latest[SITE_ID_SIZE + 1];
        int code = route_read_latest(site, latest);
        bool agrees;

        if (code == CLI_DONE)
            code = cli_site_route_read(site, true);
        agrees = !latest[0] || strcmp(latest, cli_site_live(site)) == 0;
        *is_current = agrees && site->route;
        if (code != CLI_DONE || agrees || cli_now_s() >= deadline_s)
            return code;
        (void)usleep(ROUTE_POLL_US);
    }
}

/* A peer records a deletion only for a route that it knows. This function therefore first creates
 * a route that matches no request, unless a route of another kind has the id. */
static int route_delete_unknown(struct site *site)
{
    char id[sizeof(ROUTE_ID_PREFIX) + SITE_HOST_MAX], latest[SITE_ID_SIZE + 1], body[80];
    int code = route_read_latest(site, latest);

    if (code != CLI_DONE || !latest[0] || site->is_id_taken)
        return code;
    snprintf(id, sizeof(id), ROUTE_ID_PREFIX "%s", site->host);
    snprintf(body, sizeof(body), "{\"host\":\"%s.invalid\",\"service\":\"none\"}", latest);
    code = route_send(site, "PUT", id, body);
    return code == CLI_DONE ? route_send(site, "DELETE", id, NULL) : code;
}

int cli_site_route_delete(struct site *site)
{
    return site->route ? route_send(site, "DELETE", cli_file_text(site->route, "id"), NULL)
                       : route_delete_unknown(site);
}

/* Applies the options of `site deploy` to a route, as a PATCH would. Returns false without memory.
 */
static bool route_apply_options(const struct site *site, json_t *route)
{
    const char *const *flags = site->client.cli->options;
    json_t *headers = json_object_get(site->options, "response_headers"), *value, *given;
    json_auto_t *kept = NULL;
    const char *name, *other;

    for (unsigned i = 0; flags[OPTION_RESET_OPTIONS] && cli_route_option_field(i); i++)
        (void)json_object_del(route, cli_route_option_field(i));
    if (json_object_get(site->options, "https"))
        (void)json_object_del(route, "https_redirect");
    if (flags[OPTION_NO_HTTPS_REDIRECT] || json_is_null(json_object_get(site->options, "https")))
        (void)json_object_del(route, "https_port");
    kept = json_copy(json_object_get(route, "response_headers"));
    json_object_foreach (json_object_get(route, "response_headers"), name, value)
        json_object_foreach (headers, other, given)
            if (strcasecmp(name, other) == 0)
                (void)json_object_del(kept, name);
    (void)json_object_update_missing(headers, kept);
    return !site->options || json_object_update(route, site->options) == 0;
}

/* Reads the route that the marker of the latest switch records, or else the newest marker. *route
 * is NULL if none does. */
static int route_read_recorded(struct site *site, json_t **route)
{
    char latest[SITE_ID_SIZE + 1];
    json_auto_t *rows = json_array();
    json_t *row, *found = NULL;
    int code = route_read_latest(site, latest);
    size_t at;

    if (code == CLI_DONE)
        code = cli_site_deployments(site, rows, NULL);
    json_array_foreach (rows, at, row) {
        if (!found || strcmp(cli_file_text(row, "id"), latest) == 0)
            found = json_object_get(row, "route");
    }
    *route = json_incref(found);
    return code;
}

/* Makes the route to a deployment. If the site's route is missing, it starts from the recorded one,
 * so that a protected site never returns without its access rules. */
static int route_make(struct site *site, const char *deployment, json_t **route)
{
    json_auto_t *fields = json_incref(site->fields ? site->fields : site->route);
    int code = fields ? CLI_DONE : route_read_recorded(site, &fields);

    *route = fields ? json_copy(fields) : json_pack("{s:s}", "host", site->host);
    (void)json_object_del(*route, "id");
    (void)json_object_del(*route, "inherited");
    if (json_object_get(site->options, "basic_auth") && cli_site_has_users(*route, true))
        (void)json_object_del(*route, "basic_auth"); /* recorded without their passwords */
    if (code == CLI_DONE && site->options)
        code = cli_route_check_lists(site->client.cli, *route, site->options);
    if (code == CLI_DONE && site->options && cli_route_adds_deny(site->client.cli))
        code = cli_route_merge_deny(*route, site->options);
    if (code == CLI_DONE && (!route_apply_options(site, *route) ||
                             json_object_set_new(*route, "deployment", json_string(deployment))))
        code = cli_out_of_memory();
    return code;
}

static int route_put(struct site *site, const json_t *route)
{
    char id[sizeof(ROUTE_ID_PREFIX) + SITE_HOST_MAX], *body = json_dumps(route, JSON_COMPACT);
    int code;

    snprintf(id, sizeof(id), ROUTE_ID_PREFIX "%s", site->host);
    code = body ? route_send(site, "PUT", site->route ? cli_file_text(site->route, "id") : id, body)
                : cli_out_of_memory();
    free(body);
    return code;
}

static int route_write_deployment(struct site *site, const char *deployment)
{
    json_auto_t *route = NULL;
    int code = route_make(site, deployment, &route);

    if (code == CLI_DONE)
        code = route_put(site, route);
    return code;
}

/* Finds the remaining deployment that was switched to last. `id` is empty if there is none. */
static int route_find_newest(struct site *site, char id[SITE_ID_SIZE + 1])
{
    json_auto_t *rows = json_array();
    int code = cli_site_deployments(site, rows, NULL);
    size_t at = 0;

    while (strcmp(cli_file_text(json_array_get(rows, at), "state"), SITE_UPLOADING) == 0)
        at++;
    snprintf(id, SITE_ID_SIZE + 1, "%s", cli_file_text(json_array_get(rows, at), "id"));
    return code;
}

/* Replaces a route to a deleted deployment by one to the newest deployment, or deletes it. Routes
 * have no conditional writes, so this repeats until no other command has switched meanwhile. */
static int route_repair(struct site *site)
{
    struct file_name latest = cli_site_name(site, SITE_LATEST, "");
    char id[SITE_ID_SIZE + 1], written[SITE_ID_SIZE + 1] = "none";
    int code;

    while ((code = route_find_newest(site, id)) == CLI_DONE && strcmp(id, written) != 0) {
        code = cli_site_route_read(site, false);
        if (code == CLI_DONE)
            code = id[0] ? route_write_deployment(site, id) : cli_site_route_delete(site);
        if (code == CLI_DONE)
            code = id[0] ? route_write_latest(site, id) : cli_file_delete(&site->client, &latest);
        if (code != CLI_DONE)
            break;
        memcpy(written, id, sizeof(id));
    }
    return code;
}

int cli_site_route_repair_if_dead(struct site *site)
{
    int code = cli_site_route_read(site, false);
    struct file_name marker = cli_site_name(site, cli_site_live(site), "");

    return code == CLI_DONE && site->route && cli_file_is_missing(&site->client, &marker)
               ? route_repair(site)
               : code;
}

int cli_site_switch(struct site *site, struct site_marker *marker)
{
    struct file_name name = cli_site_name(site, marker->id, "");
    size_t missing;
    json_auto_t *route = NULL;
    int code = cli_site_inventory_check(site, marker->id, &missing);

    if (code != CLI_DONE)
        return code;
    if (missing > 0)
        return cli_fail(CLI_CONFLICT, "deploy again, or finish the restore of a complete backup",
                        "the deployment %s is incomplete (%zu missing), so the site is unchanged",
                        marker->id, missing);
    code = route_make(site, marker->id, &route);
    if (code != CLI_DONE)
        return code;
    if (cli_site_has_users(route, true))
        return cli_fail(
            CLI_CONFLICT,
            "deploy with --basic-auth, or with --reset-options to publish it without passwords",
            "the route of %s is missing, and only it had the passwords", site->host);
    (void)json_object_set_new(marker->json, "route", json_deep_copy(route));
    code = cli_site_marker_write(site, marker, SITE_SWITCHING);
    if (code == CLI_CONFLICT)
        return cli_fail(code, "run the command again",
                        "another command has changed or deleted the deployment %s", marker->id);
    if (code == CLI_DONE)
        code = route_put(site, route);
    if (code != CLI_DONE)
        return code;
    code = route_write_latest(site, marker->id);
    if (code != CLI_DONE)
        code = CLI_FAILURE; /* not to be taken for a conflict over the marker */
    else
        code = cli_site_marker_write(site, marker, SITE_READY);
    if (code != CLI_DONE && code != CLI_CONFLICT)
        return cli_fail(CLI_PARTIAL, NULL, "the deployment %s is live despite this error",
                        marker->id);
    if (!cli_file_is_missing(&site->client, &name))
        return CLI_DONE; /* a conflict means that another command has chosen it too */
    (void)route_repair(site);
    return cli_fail(CLI_CONFLICT, NULL, "the site was removed during this command");
}
