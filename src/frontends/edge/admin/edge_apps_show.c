/* edge_apps_show.c: describes applications, and the environment in which they run. */
#include <stdlib.h>

#include "ca_bundle.h"
#include "catalog.h"
#include "edge_admin.h"

static json_t *apps_tokens(const struct edge *edge, struct slice name)
{
    const struct tokens *tokens = edge->config.tokens;
    json_t *list = json_array();

    for (uint32_t i = 0; tokens && i < tokens_count(tokens); i++)
        if (!tokens_at(tokens, i)->is_revoked && slice_equal(token_app(tokens_at(tokens, i)), name))
            edge_json_add(list, edge_token_json(tokens_at(tokens, i)));
    return list;
}

/* An interrupted removal leaves revoked tokens and the keys. A restore may bring only namespaces.
 */
bool edge_app_exists(const struct edge *edge, struct slice name)
{
    struct label keys = app_namespace(name, APP_KEYS), first = app_database(name, SLICE_NONE, 0);
    bool has_keys = edge_is_strong(edge, label_slice(&keys));
    const struct tokens *tokens = edge->config.tokens;

    for (uint32_t i = 0; tokens && i < tokens_count(tokens); i++)
        if (slice_equal(token_app(tokens_at(tokens, i)), name) &&
            (has_keys || !tokens_at(tokens, i)->is_revoked))
            return true;
    return has_keys && edge_is_strong(edge, label_slice(&first));
}

/* --- the environment */

/* Returns the port of a listener's first TCP address, or NULL if it has none. */
static const char *env_port(const struct edge *edge, const char *key)
{
    array_each (const struct edge_setting, setting, edge->config.settings,
                edge->config.setting_count)
        for (uint32_t i = 0; strcmp(setting->key, key) == 0 && i < setting->count; i++)
            if (strncmp(setting->items[i], "unix:", 5) != 0 && strrchr(setting->items[i], ':'))
                return strrchr(setting->items[i], ':') + 1;
    return NULL;
}

/* Returns the URL of a listener, or NULL if it is off. `user` may be empty. */
static json_t *env_url(const struct edge *edge, enum edge_listener_id id, const char *host,
                       const char *user)
{
    const struct edge_listener *listener = &edge->listeners[id];
    const char *port;
    bool is_tls;
    char key[32];

    (void)snprintf(key, sizeof key, "%s.tls", listener->name);
    is_tls = edge_setting_text(edge, "http.tls.cert_file").size > 0 &&
             !slice_equal(edge_setting_text(edge, key), slice_text("false"));
    (void)snprintf(key, sizeof key, "%s.listen", listener->name);
    port = env_port(edge, key);
    return port ? json_sprintf(strchr(host, ':') ? "%s%s://%s[%s]:%s%s" : "%s%s://%s%s:%s%s",
                               listener->scheme, is_tls ? "s" : "", user, host, port,
                               id == LISTENER_RESP ? "/0" : "")
                : NULL;
}

/* Returns the path of a file beside the peer's certificate, or NULL if that is not managed. */
static json_t *env_ca(const struct edge *edge, const char *file)
{
    struct slice folder = edge_setting_text(edge, "http.tls.cert_file");

    if (!slice_equal(edge_setting_text(edge, "http.tls.managed"), slice_text("true")))
        return NULL;
    while (folder.size > 0 && folder.data[folder.size - 1] != '/')
        folder.size--;
    return json_sprintf("%.*s%s", (int)folder.size, folder.data, file);
}

/* The variables must not affect how the application reaches other servers. So there are none for a
 * listener that is off, and those that replace the list of trusted CAs name the bundle. */
json_t *edge_app_environment(const struct edge *edge, const char *host, const struct token *token,
                             struct slice secret)
{
    char user[TOKEN_TEXT_SIZE + 16], id[APP_S3_ID_SIZE], key[APP_S3_SECRET_SIZE];
    struct label keys = app_namespace(token_app(token), APP_KEYS);
    json_t *s3 = env_url(edge, LISTENER_S3, host, "");
    json_t *consul = env_url(edge, LISTENER_CONSUL, host, "");

    (void)snprintf(user, sizeof user, "default:%.*s@", (int)secret.size, secret.data);
    app_s3_key(token, id, key);
    return EDGE_JSON(
        {"REDIS_URL", env_url(edge, LISTENER_RESP, host, user)}, {"AWS_ENDPOINT_URL_S3", s3},
        {"AWS_REGION", s3 ? json_string("us-east-1") : NULL},
        {"AWS_ACCESS_KEY_ID", s3 ? json_string(id) : NULL},
        {"AWS_SECRET_ACCESS_KEY", s3 ? json_string(key) : NULL},
        {"AWS_BUCKET", s3 ? edge_json_text(token_app(token)) : NULL},
        {"AWS_CA_BUNDLE", s3 ? env_ca(edge, APP_CA_BUNDLE) : NULL},
        {"GOSSAMER_ADDR", env_url(edge, LISTENER_HTTP, host, "")},
        {"GOSSAMER_TOKEN", edge_json_text(secret)}, {"GOSSAMER_NAMESPACE", edge_json_label(&keys)},
        {"GOSSAMER_CA", env_ca(edge, "ca.crt")}, {"CONSUL_HTTP_ADDR", consul},
        {"CONSUL_HTTP_TOKEN", consul ? edge_json_text(secret) : NULL},
        {"CONSUL_CACERT", consul ? env_ca(edge, "ca.crt") : NULL},
        {"NODE_EXTRA_CA_CERTS", env_ca(edge, "ca.crt")},
        {"SSL_CERT_FILE", env_ca(edge, APP_CA_BUNDLE)});
}

/* --- GET /v1/apps and /v1/apps/{name} */

enum edge_verdict edge_apps_list(struct edge_call *call)
{
    call->slot->filter = edge_call_copy(call, call->parts[0]);
    call->op->space.with_sizes = true;
    return VERDICT_OP;
}

static json_t *apps_routes(const struct catalog *catalog, struct slice name)
{
    json_t *list = json_array();

    for (uint32_t i = 0; catalog && i < catalog_routes(catalog); i++) {
        struct route route = route_read(&catalog_route(catalog, i)->service);

        if (service_name_compare(route.service, name) == 0)
            edge_json_add(list, EDGE_JSON({"id", edge_json_text(catalog_route(catalog, i)->id)},
                                          {"host", edge_json_text(route.host)},
                                          {"path", edge_json_text(route.path)}));
    }
    return list;
}

static json_t *apps_json(const struct edge *edge, struct slice name, const struct result *result)
{
    const struct catalog *catalog = edge->config.catalog;
    uint32_t at = catalog ? catalog_first(catalog, name) : 0;
    struct service_load load =
        catalog ? catalog_load_of(catalog, name, &at) : (struct service_load){0};
    json_t *spaces = json_array();
    uint64_t keys = 0, bytes = 0;

    array_each (const struct result_space, space, result->spaces.items, result->spaces.count) {
        if (!slice_equal(app_of(space->name), name))
            continue;
        edge_json_add(spaces, edge_space_json(edge, space, true));
        keys += space->keys;
        bytes += space->bytes;
    }
    return EDGE_JSON({"name", edge_json_text(name)}, {"keys", edge_json_number(keys)},
                     {"bytes", edge_json_number(bytes)}, {"namespaces", spaces},
                     {"tokens", apps_tokens(edge, name)}, {"routes", apps_routes(catalog, name)},
                     {"instances", json_integer(load.instances)},
                     {"healthy", json_integer(load.healthy)},
                     {"truncated", json_boolean(result->spaces.is_partial)});
}

/* Returns the smallest name after `last` that a token or a namespace suggests, or none. */
static struct slice apps_next(const struct edge *edge, const struct result *result,
                              struct slice last)
{
    const struct tokens *tokens = edge->config.tokens;
    uint32_t spaces = result->spaces.count, count = spaces + (tokens ? tokens_count(tokens) : 0);
    struct slice best = SLICE_NONE;

    for (uint32_t i = 0; i < count; i++) {
        struct slice name = i < spaces ? app_of(result->spaces.items[i].name)
                                       : token_app(tokens_at(tokens, i - spaces));

        if (slice_compare(name, last) > 0 && (best.size == 0 || slice_compare(name, best) < 0))
            best = name;
    }
    return best;
}

void edge_apps_reply(struct edge_answer *answer, const struct result *result)
{
    struct slice name = answer->slot->filter;
    json_t *list;

    if (name.size > 0 && !(app_is_name(name) && edge_app_exists(answer->edge, name))) {
        edge_answer_problem(answer, NULL, PROBLEM_NOT_FOUND,
                            "there is no application with this name",
                            "`gossamer app list` shows the applications");
        return;
    }
    if (name.size > 0) {
        edge_json_reply(answer, 200, result, apps_json(answer->edge, name, result));
        return;
    }
    list = json_array();
    while ((name = apps_next(answer->edge, result, name)).size > 0)
        if (edge_app_exists(answer->edge, name))
            edge_json_add(list, apps_json(answer->edge, name, result));
    edge_json_reply(answer, 200, result, EDGE_JSON({"apps", list}));
}
