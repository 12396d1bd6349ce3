/* cli_apply_route.c: routes. This file knows only the fields that identify a route. It compares the
 * stored route with the result of a dry run, in which the peer has filled in the defaults. */
#include "cli_apply.h"

#include <ctype.h>

#include "catalog.h"
#include "files/cli_file.h"

#define MATCH_MAX 600 /* bytes: a host and a path */

/* Writes the requests that a route matches, as "shop.example/api" or "tcp-5432". */
static const char *route_match(const json_t *route, char text[MATCH_MAX])
{
    const char *host = cli_file_text(route, "host"), *path = cli_file_text(route, "path");
    struct writer out = writer_over(text, MATCH_MAX - 1);

    if (json_object_get(route, "tcp")) {
        (void)snprintf(text, MATCH_MAX, "tcp-%s", CLI_TEXT(route, "tcp"));
        return text;
    }
    for (host = host[0] ? host : "*"; *host && strcmp(host, ".") != 0; host++)
        write_u8(&out, (uint8_t)tolower((unsigned char)*host));
    (void)route_path_normalize(slice_text(path[0] ? path : "/"), false, &out);
    text[out.size] = 0;
    return text;
}

static bool route_is_same_match(const json_t *a, const json_t *b)
{
    char one[MATCH_MAX], other[MATCH_MAX];

    return strcmp(route_match(a, one), route_match(b, other)) == 0;
}

json_t *cli_apply_route_find(const struct apply *apply, const json_t *route)
{
    const char *id;
    json_t *known;

    json_object_foreach (apply->routes, id, known) {
        if (route_is_same_match(known, route))
            return known;
    }
    return NULL;
}

int cli_apply_routes_read(struct apply *apply)
{
    json_auto_t *json = NULL;
    json_t *route;
    int code = cli_get_json(apply->cli, "/v1/routes", &json, NULL);
    size_t at;

    if (code == CLI_DONE && !json_is_array(json_object_get(json, "routes")))
        code = cli_not_a_peer("the response is not a list of routes");
    apply->routes = json_object();
    json_array_foreach (json_object_get(json, "routes"), at, route) {
        (void)json_object_del(route, "inherited"); /* it is not a setting */
        (void)json_object_set(apply->routes, cli_file_text(route, "id"), route);
    }
    return code;
}

/* --- planning */

/* Returns the first entry that has an id, or that asks for it in the file; NULL: there is none. */
static const struct apply_entry *route_owner(const struct apply *apply, const char *id)
{
    array_each (const struct apply_entry, entry, apply->entries, apply->count) {
        const char *wanted = entry->kind == APPLY_ROUTE ? cli_apply_text(entry, "id") : NULL;

        if (strcmp(wanted ? wanted : entry->id, id) == 0)
            return entry;
    }
    return NULL;
}

/* A route without an id replaces the one for the same requests, unless that is a site. Otherwise it
 * is named after its host and path, as by `gossamer route add`. */
static void route_name(const struct apply *apply, struct apply_entry *entry)
{
    const json_t *known = cli_apply_route_find(apply, entry->fields);
    char match[MATCH_MAX], id[SERVICE_ID_MAX + 1];
    size_t size;

    if (known && !json_object_get(known, "deployment") &&
        !route_owner(apply, cli_file_text(known, "id"))) {
        (void)snprintf(entry->id, sizeof(entry->id), "%s", cli_file_text(known, "id"));
        return;
    }
    (void)route_match(entry->fields, match);
    (void)snprintf(id, sizeof(id), "%s%.110s", strncmp(match, "*/", 2) == 0 ? "any" : "",
                   match + (strncmp(match, "*/", 2) == 0));
    size = strlen(id);
    size -= size > 1 && id[size - 1] == '/';
    id[size] = 0;
    for (char *at = id; *at; at++)
        *at = (char)(*at == '/' || !isgraph((unsigned char)*at) ? '-' : tolower(*at));
    for (unsigned i = 2; json_object_get(apply->routes, id) || route_owner(apply, id); i++)
        (void)snprintf(id + size, sizeof(id) - size, "-%u", i);
    (void)snprintf(entry->id, sizeof(entry->id), "%s", id);
}

int cli_apply_route_compare(const struct apply *apply, struct apply_entry *entry)
{
    char url[CLI_URL_MAX];
    int code;

    cli_url(url, "/v1/routes/", slice_text(entry->id));
    entry->before = json_incref(json_object_get(apply->routes, entry->id));
    code = cli_apply_passwords(apply, entry);
    code = code == CLI_DONE ? cli_apply_validate(apply, entry, url, &entry->after) : code;
    if (code == CLI_DONE && !json_is_object(entry->after))
        return cli_fail(CLI_FAILURE, NULL, "the response of the peer is not a route");
    return code;
}

int cli_apply_route_plan(const struct apply *apply, struct apply_entry *entry)
{
    const char *id = cli_apply_text(entry, "id");

    if (strchr(cli_file_text(entry->fields, "path"), '*'))
        return cli_apply_fail(apply, cli_apply_line(entry, "path"),
                              "* in a path is not a wildcard; /api already matches /api/x");
    if (!json_object_get(entry->fields, "id"))
        route_name(apply, entry);
    else if (id && id[0] && cli_is_ascii(id) && cli_file_is_relative(id))
        (void)snprintf(entry->id, sizeof(entry->id), "%s", id);
    else
        return cli_apply_fail(apply, cli_apply_line(entry, "id"),
                              "a route id must be 1 to 128 visible ASCII characters");
    memcpy(entry->name, entry->id, sizeof(entry->name));
    (void)json_object_del(entry->fields, "id");
    (void)json_object_del(entry->fallbacks, "id");
    return cli_apply_route_compare(apply, entry);
}

int cli_apply_routes_prune(struct apply *apply)
{
    const char *id;
    json_t *route;

    json_object_foreach (apply->routes, id, route) {
        bool is_site = json_object_get(route, "deployment") != NULL;
        struct apply_entry *entry;

        if (route_owner(apply, id))
            continue;
        entry = cli_apply_add(apply, is_site ? APPLY_SITE : APPLY_ROUTE, 0);
        if (!entry)
            return cli_out_of_memory();
        (void)snprintf(entry->id, sizeof(entry->id), "%s", id);
        (void)snprintf(entry->name, sizeof(entry->name), "%s",
                       is_site ? cli_file_text(route, "host") : id);
        entry->before = json_incref(route);
    }
    return CLI_DONE;
}

int cli_apply_route_check(const struct apply *apply, const struct apply_entry *entry)
{
    char match[MATCH_MAX];
    const char *id;
    json_t *known;

    for (const struct apply_entry *other = apply->entries; other < entry; other++) {
        if (other->kind == APPLY_NAMESPACE)
            continue;
        if (route_is_same_match(other->after, entry->after))
            return cli_apply_fail(apply, entry->line, "the %s on line %u already serves %s",
                                  cli_apply_kind(other), other->line,
                                  route_match(entry->after, match));
        if (strcmp(other->id, entry->id) == 0)
            return cli_apply_fail(apply, entry->line, "the %s on line %u already has the id %s",
                                  cli_apply_kind(other), other->line, entry->id);
    }
    json_object_foreach (apply->routes, id, known) {
        if (route_is_same_match(known, entry->after) && !route_owner(apply, id))
            return cli_apply_fail(
                apply, entry->line,
                "the cluster's route %s already serves %s; remove it, or use --prune", id,
                route_match(known, match));
    }
    return CLI_DONE;
}

/* --- changing */

int cli_apply_route_put(const struct apply *apply, const struct apply_entry *entry)
{
    char url[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    int code;

    cli_url(url, "/v1/routes/", slice_text(entry->id));
    code = cli_ask_with_json(apply->cli, "PUT", url, entry->fields, &reply);
    if (code == CLI_DONE && reply.status >= 300)
        code = cli_problem(apply->cli, &reply);
    return code;
}

int cli_apply_route_remove(const struct apply *apply, const char *id)
{
    const json_t *route = json_object_get(apply->routes, id);
    char url[CLI_URL_MAX];
    cli_reply_auto reply = {0};
    int code;

    if (!route)
        return CLI_DONE;
    cli_url(url, "/v1/routes/", slice_text(id));
    code = cli_ask(apply->cli, &(struct cli_request){.method = "DELETE", .path = url}, &reply);
    if (code == CLI_DONE && reply.status >= 300 && reply.status != 404)
        code = cli_problem(apply->cli, &reply);
    if (code == CLI_DONE && json_object_get(route, "deployment"))
        code = cli_apply_site_offline(apply, cli_file_text(route, "host"));
    (void)json_object_del(apply->routes, id);
    return code;
}
