/* edge_apps_show.c: describes applications, and the environment in which they run. */
#include <stdlib.h>

#include "ca_bundle.h"
#include "catalog.h"
#include "edge_apps.h"

static json_t *apps_tokens(const struct edge *edge, struct slice name)
{
    const struct tokens *tokens = edge->config.tokens;
    json_t *list = json_array();

    for (uint32_t i = 0; tokens && i < tokens_count(tokens); i++)
        if (!tokens_at(tokens, i)->is_revoked && slice_equal(token_app(tokens_at(tokens, i)), name))
            edge_json_add(list, edge_token_json(tokens_at(tokens, i)));
    return list;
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

struct apps_listing {
    struct flow flow;
    json_t *records;   /* owned; their texts by name */
    struct slice name; /* of the one application to show, or empty */
    bool has_sizes;
};

static void apps_close(void *state)
{
    json_decref(((struct apps_listing *)state)->records);
}

static bool apps_listed(struct flow *flow, const struct result *result)
{
    struct apps_listing *listing = (struct apps_listing *)flow;
    char name[APP_NAME_MAX + 1];

    if (result->status != STATUS_OK || flow->op.kind != OP_LIST)
        return false;
    array_each (const struct result_item, item, result->list.items, result->list.item_count)
        edge_json_put(listing->records, edge_text_copy(name, sizeof name, item->key),
                      edge_json_text(item->value.body));
    return flow_continue(
        flow, &(struct op){.kind = OP_SPACE_LIST,
                           .space = {.with_sizes = listing->has_sizes, .app = listing->name}});
}

enum edge_verdict edge_apps_list(struct edge_call *call)
{
    struct apps_listing *listing = edge_call_state(call, sizeof *listing);
    int sizes = edge_query_choice(call, "sizes", "false true");

    if (!listing || sizes == -2)
        return VERDICT_FAULT;
    listing->has_sizes = sizes != 0;
    call->slot->close = apps_close;
    listing->name = call->slot->filter = edge_call_copy(call, call->parts[0]);
    listing->records = json_object();
    listing->flow.step = apps_listed;
    listing->flow.op = (struct op){.kind = OP_LIST,
                                   .consistency = CONSISTENCY_QUORUM,
                                   .ns = slice_text(APPS_NAMESPACE),
                                   .list = {.limit = LIST_LIMIT_MAX, .with_values = true}};
    return edge_call_flow(call, &listing->flow);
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

/* Returns NULL if there is no such application. */
static json_t *apps_json(const struct edge *edge, const json_t *records, struct slice name,
                         const struct result *result)
{
    struct label key = label_make(name);
    struct app_record record =
        app_record_of(edge, name, edge_json_slice(json_object_get(records, key.text)));
    const struct catalog *catalog = edge->config.catalog;
    uint32_t at = catalog ? catalog_first(catalog, name) : 0;
    struct service_load load =
        catalog ? catalog_load_of(catalog, name, &at) : (struct service_load){0};
    json_t *spaces = record.state == APP_REMOVED ? NULL : json_array();
    uint64_t keys = 0, bytes = 0;

    if (!spaces)
        return NULL;
    array_each (const struct result_space, space, result->spaces.items, result->spaces.count) {
        if (!slice_equal(app_of(space->name), name))
            continue;
        edge_json_add(spaces, edge_space_json(edge, space, true));
        keys += space->keys;
        bytes += space->bytes;
    }
    return EDGE_JSON(
        {"name", edge_json_text(name)}, {"state", json_string(app_state_text(record.state))},
        {"created", edge_json_time(record.created_ms)}, {"keys", edge_json_number(keys)},
        {"bytes", edge_json_number(bytes)}, {"namespaces", spaces},
        {"tokens", apps_tokens(edge, name)}, {"routes", apps_routes(catalog, name)},
        {"instances", json_integer(load.instances)}, {"healthy", json_integer(load.healthy)},
        {"truncated", json_boolean(result->spaces.is_partial)});
}

/* Returns the smallest name after `last` that a record, a token or a namespace has, or none. */
static struct slice apps_next(const struct edge *edge, json_t *records, const struct result *result,
                              struct slice last)
{
    const struct tokens *tokens = edge->config.tokens;
    uint32_t spaces = result->spaces.count, count = spaces + (tokens ? tokens_count(tokens) : 0);
    struct slice best = SLICE_NONE;
    const char *key;
    json_t *record;

    json_object_foreach (records, key, record)
        if (slice_compare(slice_text(key), last) > 0 &&
            (best.size == 0 || slice_compare(slice_text(key), best) < 0))
            best = slice_text(key);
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
    json_t *records = ((struct apps_listing *)answer->slot->route_data)->records, *list, *app;
    struct slice name = answer->slot->filter;

    if (name.size > 0) {
        if (app_is_name(name) && (app = apps_json(answer->edge, records, name, result)))
            edge_json_reply(answer, 200, result, app);
        else
            edge_answer_problem(answer, NULL, PROBLEM_NOT_FOUND,
                                "there is no application with this name",
                                "`gossamer app list` shows the applications");
        return;
    }
    list = json_array();
    while ((name = apps_next(answer->edge, records, result, name)).size > 0)
        if ((app = apps_json(answer->edge, records, name, result)))
            edge_json_add(list, app);
    edge_json_reply(answer, 200, result, EDGE_JSON({"apps", list}));
}
