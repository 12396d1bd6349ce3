/* edge_proxy.c: the routes of the proxy as JSON: which requests go to which service. They lie in
 * the catalog of services, so every peer has them. */
#include "edge_api_impl.h"

#include <stdlib.h>

#include "catalog_tree.h"

#define ROUTE_TEXT_MAX 255  /* bytes of a host, a path and the name of a field */
#define CACHE_MIN (1 << 20) /* bytes; less keeps no usual page */
#define CACHE_MAX (INT64_C(1) << 40)
#define SITE_CACHE (64u << 20) /* bytes, unless the route of a site sets cache_bytes */
#define RATE_MAX 1000000

/* --- inherited rules */

static const char *const proxy_rule_fields[ROUTE_RULES] = {[ROUTE_RULE_USERS] = "basic_auth",
                                                           [ROUTE_RULE_ALLOW] = "allow",
                                                           [ROUTE_RULE_DENY] = "deny",
                                                           [ROUTE_RULE_HTTPS] = "https_redirect"};

static bool proxy_is_same_match(const struct route_node *one, const struct route_node *other)
{
    return one && other && slice_equal(one->route.host, other->route.host) &&
           slice_equal(one->path, other->path);
}

/* A request's change of one route. `old` and `new` are NULL if the route does not exist. */
struct proxy_change {
    const struct route_tree *before, *after;
    const struct route_node *old, *new;
    const json_t *fields; /* of the request, including those that are null */
};

/* Returns whether a change only removes a rule from the route `source`, which stays in place. */
static bool proxy_drops_rule(const struct proxy_change *change, const struct route_node *source,
                             enum route_rule rule)
{
    return source == change->old && proxy_is_same_match(source, change->new) &&
           !route_has_rule(&change->new->route, rule);
}

/* Returns whether a change asks to lift the rule of `source` for the routes below. A request that
 * merely omits the field does not. */
static bool proxy_is_lifted(const struct proxy_change *change, const struct route_node *source,
                            enum route_rule rule)
{
    if (source == change->old)
        return proxy_drops_rule(change, source, rule) &&
               json_object_get(change->fields, proxy_rule_fields[rule]);
    return change->new && change->new->route.is_public;
}

/* Returns whether a route's own deny list or an inherited one has an entry. */
static bool proxy_denies(const struct route_tree *tree, const struct route_node *node,
                         struct slice network)
{
    struct route_ancestors ancestors = {.tree = tree, .node = node};
    struct slice line;

    for (; node; node = route_ancestors_next(&ancestors))
        for (struct slice list = node->route.deny; route_line_next(&list, &line);)
            if (slice_equal(line, network))
                return true;
    return false;
}

/* Returns whether the route `now` still inherits a deny list from `source`, or has its entries. */
static bool proxy_keeps_deny(const struct route_tree *after, const struct route_node *now,
                             const struct route_node *source)
{
    struct route_ancestors ancestors = {.tree = after, .node = now};
    const struct route_node *other;
    struct slice line;

    while ((other = route_ancestors_next(&ancestors)))
        if (other->route.deny.size > 0 && slice_equal(other->id, source->id))
            return true;
    for (struct slice list = source->route.deny; route_line_next(&list, &line);)
        if (!proxy_denies(after, now, line))
            return false;
    return true;
}

/* Returns the route whose rule `node` would lose as a side effect of a change, or NULL. */
static const struct route_node *proxy_lost_source(const struct proxy_change *change,
                                                  const struct route_node *node,
                                                  enum route_rule rule)
{
    struct route_ancestors ancestors = {.tree = change->before, .node = node};
    const struct route_node *source = node->from[rule], *from;
    const struct route_node *now = source ? route_tree_find(change->after, node->id) : NULL;

    if (!proxy_is_same_match(node, now))
        return NULL;
    if (rule == ROUTE_RULE_DENY) {
        while ((source = route_ancestors_next(&ancestors)))
            if (source->route.deny.size > 0 && !proxy_is_lifted(change, source, rule) &&
                !proxy_keeps_deny(change->after, now, source))
                return source;
        return NULL;
    }
    from = now->from[rule];
    if (route_has_rule(&now->route, rule) || proxy_is_lifted(change, source, rule) ||
        (from && (from == change->new || slice_equal(from->id, source->id))))
        return NULL;
    return source;
}

/* Refuses a change that ends an inherited access rule as a side effect. */
static bool proxy_keeps_rules(struct edge_call *call, const struct proxy_change *change)
{
    char heir[SERVICE_ID_MAX + 1], text[SERVICE_ID_MAX + 1];

    array_each (const struct route_node, node, change->before->nodes, change->before->count)
        for (enum route_rule rule = 0; rule < ROUTE_RULE_HTTPS; rule++) {
            const struct route_node *source = proxy_lost_source(change, node, rule);

            if (!source)
                continue;
            (void)edge_refuse(call->fault, PROBLEM_CONFLICT, "the route \"",
                              edge_text_copy(heir, sizeof heir, node->id), "\" would lose the `",
                              proxy_rule_fields[rule], "` that it inherits from \"",
                              edge_text_copy(text, sizeof text, source->id), "\"");
            edge_fault_hint(
                call->fault,
                proxy_drops_rule(change, source, rule)
                    ? "repeat the rule, or open both routes with --unset or a null field"
                    : "first remove the route that inherits, give it the rule itself, "
                      "or open it with --public",
                NULL);
            return false;
        }
    return true;
}

/* Refuses to give the route `id` the host and path of another. Two peers may have accepted such
 * routes concurrently, and those can still be changed. */
static bool proxy_is_unique(struct edge_call *call, const struct route_tree *before,
                            const struct route_tree *after, struct slice id)
{
    const struct route_node *new = route_tree_find(after, id);
    char text[SERVICE_ID_MAX + 1];

    if (proxy_is_same_match(route_tree_find(before, id), new))
        return true;
    array_each (const struct route_node, other, before->nodes, before->count)
        if (proxy_is_same_match(other, new))
            return edge_refuse(call->fault, PROBLEM_CONFLICT, "the route \"",
                               edge_text_copy(text, sizeof text, other->id),
                               "\" has this host and path: change or remove that route");
    return true;
}

/* Checks the request's change against the other routes. A removal has no `route` or `fields`. */
static bool proxy_may_change(struct edge_call *call, const struct route *route,
                             const json_t *fields)
{
    const struct catalog *catalog = call->edge->config.catalog;
    struct slice id = call->op->service.id;
    struct route_tree *before = route_tree_new(catalog, SLICE_NONE, NULL);
    struct route_tree *after = route_tree_new(catalog, id, route);
    struct proxy_change change = {.before = before, .after = after, .fields = fields};
    bool is_allowed;

    if (before && after) {
        change.old = route_tree_find(before, id);
        change.new = route_tree_find(after, id);
        is_allowed = proxy_is_unique(call, before, after, id) && proxy_keeps_rules(call, &change);
    } else {
        is_allowed = edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory");
    }
    free(before);
    free(after);
    return is_allowed;
}

/* --- requests. slot->has_values means that the response may show the secrets of a route. A client
 * that can change routes could send the requests to itself anyway. */

enum edge_verdict edge_proxy_list(struct edge_call *call)
{
    call->slot->key = edge_call_copy(call, call->parts[0]);
    call->slot->has_values = edge_auth_may_write(call);
    call->op->service.step = SERVICE_WAIT; /* fails while the catalog may be incomplete */
    return VERDICT_OP;
}

static enum edge_verdict proxy_change(struct edge_call *call, bool is_on)
{
    struct slice id = call->parts[0];

    edge_kv_kind(call, OP_SERVICE);
    if (id.size > SERVICE_ID_MAX || !text_is_visible(id))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "a route id must be 1 to 128 visible ASCII characters; "
                               "percent-encode a non-ASCII path, or choose an id with --id");
    call->slot->key = call->op->service.id = edge_call_copy(call, id);
    call->op->service.step = SERVICE_ROUTE;
    call->op->service.is_enabled = is_on;
    call->slot->has_values = true;
    return VERDICT_OP;
}

enum edge_verdict edge_proxy_put(struct edge_call *call)
{
    if (!edge_query_bool(call, "dry_run", &call->slot->is_dry_run) ||
        !edge_query_bool(call, "add_deny", &call->slot->adds_deny))
        return VERDICT_FAULT;
    return proxy_change(call, true);
}

enum edge_verdict edge_proxy_remove(struct edge_call *call)
{
    enum edge_verdict verdict = proxy_change(call, false);

    return verdict == VERDICT_OP && !proxy_may_change(call, NULL, NULL) ? VERDICT_FAULT : verdict;
}

/* --- the body of a PUT; each returns NULL, or what the field would have to be */

/* A host without its port, in lower case where it lies: the names of hosts have no case. */
static const char *proxy_host(struct slice text, struct slice *host)
{
    static const char wanted[] = "a host such as shop.example, or *.example, without a port";
    struct slice rest = text;
    uint8_t *bytes = (uint8_t *)(uintptr_t)text.data;

    if (slice_equal(text, slice_text("*")))
        return NULL; /* any */
    if (slice_has_prefix(text, slice_text("*.")))
        rest = slice_of(text.data + 2, text.size - 2);
    else if (text.data[0] == '[' && text.data[text.size - 1] == ']')
        rest = slice_of(text.data + 1, text.size - 2);
    for (size_t i = 0; i < text.size; i++)
        bytes[i] = text_lower(bytes[i]);
    for (size_t i = 0; i < rest.size; i++)
        if (!strchr("abcdefghijklmnopqrstuvwxyz0123456789-._~%", rest.data[i]) &&
            !(rest.data[i] == ':' && text.data[0] == '[' && rest.data != text.data))
            return wanted;
    *host = text;
    return rest.size > 0 ? NULL : wanted;
}

/* "100/s" or "10/m": so many at once, too, unless `burst` says more. */
static const char *proxy_rate(struct slice text, struct route *route)
{
    static const char wanted[] = "a request rate per client, such as 100/s or 10/m";
    uint64_t number;

    (void)text_take_digits(&text, &number);
    if (number == 0 || number > RATE_MAX ||
        (!slice_equal(text, slice_text("/s")) && !slice_equal(text, slice_text("/m"))))
        return wanted;
    route->rate = (uint32_t)(text.data[1] == 's' ? number * 60 : number);
    route->burst = route->burst ? route->burst : (uint32_t)number;
    return NULL;
}

static const char *proxy_number(const char *name, const json_t *value, struct route *route)
{
    static const struct {
        const char *name;
        json_int_t least, most;
        const char *wanted;
    } rows[] = {
        {"max_requests", 1, UINT16_MAX, "a number from 1 to 65535"},
        {"burst", 1, RATE_MAX, "a number from 1 to 1000000"},
        {"tcp", 1, UINT16_MAX, "a port, from 1 to 65535"},
        {"proxy_protocol", 1, 2, "version 1 or 2"},
        {"cache_bytes", CACHE_MIN, CACHE_MAX, "a number of bytes from 1048576 (1 MiB) to 1 TiB"}};
    json_int_t number = json_integer_value(value);

    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(name, rows[i].name) != 0)
            continue;
        if (number < rows[i].least || number > rows[i].most)
            return rows[i].wanted;
        if (i == 0)
            route->max = (uint16_t)number;
        else if (i == 1)
            route->burst = (uint32_t)number;
        else if (i == 2)
            route->port = (uint16_t)number;
        else if (i == 3)
            route->proxy_protocol = (uint8_t)number;
        else
            route->cache = (uint64_t)number;
        return NULL;
    }
    return "removed; the valid fields are host, path, service and the others that the schema "
           "RouteUpdate in the OpenAPI document lists";
}

static const char *proxy_text(const char *name, struct slice text, struct route *route)
{
    if (text.size == 0 && strcmp(name, "rate") == 0)
        return proxy_rate(slice_text(""), route); /* a number alone */
    if (text.size == 0 || text.size > ROUTE_TEXT_MAX || field_plain_size(text) < text.size)
        return "1 to 255 visible ASCII characters; percent-encode others";
    if (strcmp(name, "host") == 0)
        return proxy_host(text, &route->host);
    if (strcmp(name, "rate") == 0)
        return proxy_rate(text, route);
    if (strcmp(name, "policy") == 0)
        return route_policy_read(text, &route->policy)
                   ? NULL
                   : "one of least_conn, round_robin, weighted, latency, client, key, random, "
                     "first";
    if (strcmp(name, "service") == 0) {
        route->service = text;
        return service_name_is_good(text) ? NULL : "the name of a service";
    }
    if (strcmp(name, "deployment") == 0) {
        route->deployment = text;
        return site_is_id(text) ? NULL : "the id of a deployment: 16 lowercase hex digits";
    }
    if (strcmp(name, "path") == 0) {
        route->path = text;
        return text.data[0] == '/' && !memchr(text.data, '?', text.size)
                   ? NULL
                   : "a path that starts with /";
    }
    if (strcmp(name, "key") == 0)
        route->key = text;
    else if (strcmp(name, "reads") == 0)
        route->reads = text;
    else
        route->writes = text;
    return NULL;
}

/* Returns whether a field is an option, which null removes. */
static bool proxy_is_optional(const char *name)
{
    return edge_proxy_option_is(name) ||
           edge_words_have("policy key reads writes rate burst max_requests cache_bytes "
                           "proxy_protocol sticky hedge",
                           slice_text(name));
}

static const char *proxy_field(const char *name, const json_t *value, struct route *route)
{
    static const char *const texts[] = {"host", "rate",  "policy", "service",   "path",
                                        "key",  "reads", "writes", "deployment"};

    if (strcmp(name, "sticky") == 0 || strcmp(name, "hedge") == 0) {
        *(strcmp(name, "hedge") == 0 ? &route->is_hedged : &route->is_sticky) = json_is_true(value);
        return json_is_boolean(value) ? NULL : "true or false";
    }
    for (unsigned i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (strcmp(name, texts[i]) == 0)
            return proxy_text(name, edge_json_slice(value), route);
    return proxy_number(name, value, route);
}

/* Completes the route of a site. Returns NULL, or why it cannot be one. */
static const char *proxy_site(struct route *route, bool has_host)
{
    if ((route->service.size > 0 && !slice_equal(route->service, slice_text(SITE_SERVICE))) ||
        !slice_equal(route->path, slice_text("/")) || route->port > 0 || route->max > 0 ||
        route->key.size + route->reads.size + route->writes.size > 0 || route->is_sticky ||
        route->is_hedged || route->policy != ROUTE_LEAST_CONN)
        return "a route with `deployment` cannot have a path, a service or options for load "
               "balancing";
    if (!has_host)
        return "a route with `deployment` needs a `host`, which may be `*`; PUT replaces the whole "
               "route";
    if (route->host.size > 0 && !site_is_host(route->host))
        return "the host of a site must be a DNS name of at most 120 bytes, without a trailing dot";
    route->service = slice_text(SITE_SERVICE);
    route->cache = route->cache > 0 ? route->cache : SITE_CACHE;
    return NULL;
}

/* What a route cannot be at once; NULL: it can. */
static const char *proxy_clash(const struct route *route)
{
    bool is_http = route->host.size > 0 || !slice_equal(route->path, slice_text("/")) ||
                   route->rate > 0 || route->cache > 0 || route->is_sticky || route->is_hedged ||
                   route->reads.size > 0 || route->policy == ROUTE_KEY;

    if (route->service.size == 0)
        return "a route needs a service, a deployment or a redirect; PUT replaces the whole route";
    if (slice_equal(route->service, slice_text(S3_SERVICE)) &&
        (route->port > 0 || !slice_equal(route->path, slice_text("/"))))
        return "a route to " S3_SERVICE " needs a host of its own, without a path or a TCP port";
    if (route->port > 0 && is_http)
        return "a TCP route cannot have the fields `host`, `path`, `key`, `reads`, `rate`, "
               "`cache_bytes`, `hedge` or `sticky`";
    if (route->port == 0 && route->proxy_protocol > 0)
        return "`proxy_protocol` is only for TCP routes: HTTP routes use X-Forwarded-For";
    return route->burst > 0 && route->rate == 0 ? "burst requires rate" : NULL;
}

static json_t *proxy_json(const struct catalog_instance *instance, bool shows_secrets)
{
    struct route route = route_read(&instance->service);
    json_t *object = json_object();

    edge_json_put(object, "id", edge_json_text(instance->id));
    if (route.port > 0)
        edge_json_put(object, "tcp", json_integer(route.port));
    else
        edge_json_put(object, "host",
                      edge_json_text(route.host.size ? route.host : slice_text("*")));
    if (route.port == 0)
        edge_json_put(object, "path", edge_json_text(route.path));
    edge_json_put(object, "service", edge_json_text(route.service));
    edge_json_put(object, "policy", json_string(route_policy_text(route.policy)));
    if (route.deployment.size > 0)
        edge_json_put(object, "deployment", edge_json_text(route.deployment));
    if (route.key.size > 0)
        edge_json_put(object, "key", edge_json_text(route.key));
    if (route.reads.size > 0)
        edge_json_put(object, "reads", edge_json_text(route.reads));
    if (route.writes.size > 0)
        edge_json_put(object, "writes", edge_json_text(route.writes));
    if (route.max > 0)
        edge_json_put(object, "max_requests", json_integer(route.max));
    if (route.cache > 0)
        edge_json_put(object, "cache_bytes", json_integer((json_int_t)route.cache));
    if (route.rate > 0) {
        edge_json_put(object, "rate",
                      route.rate % 60 == 0 ? json_sprintf("%u/s", route.rate / 60)
                                           : json_sprintf("%u/m", route.rate));
        edge_json_put(object, "burst", json_integer(route.burst));
    }
    if (route.proxy_protocol > 0)
        edge_json_put(object, "proxy_protocol", json_integer(route.proxy_protocol));
    if (route.is_hedged)
        edge_json_put(object, "hedge", json_true());
    edge_json_put(object, "sticky", json_boolean(route.is_sticky));
    edge_proxy_options_put(&route, shows_secrets, object);
    return object;
}

/* --- PATCH */

/* Adds the stored headers that a patch does not name, and removes those that it sets to null. */
static void proxy_keep_headers(json_t *stored, json_t *headers)
{
    const char *name, *other;
    json_t *value, *given;
    void *next;

    json_object_foreach (stored, name, value) {
        bool is_named = false;

        json_object_foreach (headers, other, given)
            is_named |= service_name_compare(slice_text(name), slice_text(other)) == 0;
        if (!is_named)
            (void)json_object_set(headers, name, value);
    }
    json_object_foreach_safe (headers, next, name, value) {
        if (json_is_null(value))
            (void)json_object_del(headers, name);
    }
}

/* Removes the stored fields that a patch makes meaningless, or that only show a default. */
static void proxy_drop_dependents(json_t *stored, const struct route *route, const json_t *patch)
{
    static const char *const needs[][2] = {
        {"https_redirect", "https"},      {"https_port", "https"},
        {"https_port", "https_redirect"}, {"burst", "rate"},
        {"redirect_status", "redirect"},  {"backend_name", "backend_tls"},
        {"backend_ca", "backend_tls"}};

    for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++) {
        const json_t *value = json_object_get(patch, needs[i][1]);

        if (json_is_null(value) || json_is_false(value))
            (void)json_object_del(stored, needs[i][0]);
    }
    if (json_object_get(patch, "rate") &&
        (route->burst == route->rate || route->burst * 60 == route->rate))
        (void)json_object_del(stored, "burst");
    if (json_is_true(json_object_get(patch, "https"))) /* which asks for the redirect too */
        (void)json_object_del(stored, "https_redirect");
    if (json_is_string(json_object_get(patch, "redirect")) || route->redirect.size > 0)
        (void)json_object_del(stored, "service");
    if (json_object_get(patch, "service")) {
        (void)json_object_del(stored, "redirect");
        (void)json_object_del(stored, "redirect_status");
    }
    (void)json_object_del(stored, "id");
}

/* Adds the entries of a stored list that a given list lacks. */
static void proxy_keep_entries(const json_t *stored, json_t *given)
{
    json_t *entry;
    size_t at;

    json_array_foreach (stored, at, entry) {
        size_t i = 0;

        while (i < json_array_size(given) && !json_equal(json_array_get(given, i), entry))
            i++;
        if (i == json_array_size(given))
            (void)json_array_append(given, entry);
    }
}

/* Completes a patch with the stored fields. The node refuses it if the route changes meanwhile. */
static bool proxy_keep_fields(struct edge_call *call, json_t *patch)
{
    static const char *const lists[] = {"request_headers", "response_headers"};
    const struct catalog *catalog = call->edge->config.catalog;
    const struct catalog_instance *known =
        catalog ? catalog_find(catalog, ROUTE_HOME, call->op->service.id) : NULL;
    json_auto_t *stored = NULL;
    struct route route;

    call->op->service.known_change = known ? known->stamp : 1;
    if (!known || known->flags & SERVICE_GONE)
        return true;
    route = route_read(&known->service);
    stored = proxy_json(known, true);
    proxy_drop_dependents(stored, &route, patch);
    if (call->slot->adds_deny)
        proxy_keep_entries(json_object_get(stored, "deny"), json_object_get(patch, "deny"));
    for (size_t i = 0; i < 2; i++) {
        json_t *headers = json_object_get(patch, lists[i]);

        proxy_keep_headers(json_object_get(stored, lists[i]), headers);
        if (json_is_object(headers) && json_object_size(headers) == 0)
            (void)json_object_set_new(patch, lists[i], json_null());
    }
    return json_object_update_missing(patch, stored) == 0 ||
           edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory");
}

/* --- the whole body. A field that is null is not set. */

enum edge_verdict edge_proxy_body(struct edge_call *call, struct slice body)
{
    json_auto_t *given = edge_json_read(call, body); /* the route points into it */
    json_auto_t *json = json_object();
    json_t *value;
    struct route route = {.path = slice_text("/")};
    struct buffer *echo = &call->slot->base.body;
    struct edge_proxy_lists lists = {0};
    struct writer out = writer_local(SERVICE_RECORD_MAX);
    const char *name, *wrong, *clash;
    char field[40], port[8];

    if (!given || (call->slot->route->methods == EDGE_PATCH && !proxy_keep_fields(call, given)))
        return VERDICT_FAULT;
    json_object_foreach (given, name, value) {
        if ((json_is_null(value) && proxy_is_optional(name)) || strcmp(name, "inherited") == 0)
            continue;
        (void)json_object_set(json, name, value);
        wrong = edge_proxy_option_is(name) ? edge_proxy_option_read(name, value, &route, &lists)
                                           : proxy_field(name, value, &route);
        if (wrong)
            return edge_call_fault(call, PROBLEM_BAD_REQUEST, "the field \"",
                                   edge_text_copy(field, sizeof field, slice_text(name)),
                                   "\" must be ", wrong);
    }
    clash = route.deployment.size > 0 ? proxy_site(&route, json_object_get(json, "host")) : NULL;
    clash = clash ? clash : edge_proxy_options_finish(json, &route);
    clash = clash ? clash : proxy_clash(&route);
    if (route.port > 0) {
        (void)snprintf(port, sizeof port, ":%u", route.port);
        route.host = slice_text(port); /* so that it differs from others, and is none of HTTP */
    }
    route_write(&route, &out);
    if (clash)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, clash);
    if (!call->slot->is_dry_run && !proxy_may_change(call, &route, given))
        return VERDICT_FAULT;
    if (out.is_full)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "a route is limited to 15 KiB");
    if (!buffer_append(echo, out.data, out.size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    call->op->service.record = slice_of(echo->data, echo->size);
    return VERDICT_OP;
}

/* --- answers */

/* Returns a stored route with the field "inherited". */
static json_t *proxy_json_shown(const struct route_tree *tree,
                                const struct catalog_instance *instance, bool shows_secrets)
{
    const struct route_node *node = route_tree_find(tree, instance->id);
    json_t *object = proxy_json(instance, shows_secrets);
    json_auto_t *inherited = json_object();

    for (enum route_rule rule = 0; rule < ROUTE_RULES; rule++)
        if (node->from[rule])
            edge_json_put(inherited, proxy_rule_fields[rule], edge_json_text(node->from[rule]->id));
    if (json_object_size(inherited) > 0)
        edge_json_put(object, "inherited", json_incref(inherited));
    return object;
}

/* Shows the record of the request, which the catalog does not have, or no longer has. */
static void proxy_record_reply(struct edge_answer *answer, const struct result *result)
{
    const struct buffer *record = &answer->slot->base.body;
    struct catalog_instance instance = {.id = answer->slot->key};
    bool is_valid = service_read(slice_of(record->data, record->size), &instance.service);

    edge_json_reply(answer, result && result->is_created ? 201 : 200, result,
                    is_valid ? proxy_json(&instance, true) : NULL);
}

void edge_proxy_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    const struct catalog_instance *instance =
        catalog ? catalog_find(catalog, ROUTE_HOME, answer->slot->key) : NULL;
    bool is_change = !(answer->slot->route->methods & EDGE_SAFE);
    struct slice written = buffer_slice(&answer->slot->base.body);
    struct edge_fault fault;

    if (instance &&
        (instance->flags & SERVICE_GONE || (is_change && !slice_equal(instance->record, written))))
        instance = NULL;
    if (answer->slot->is_dry_run) {
        proxy_record_reply(answer, NULL);
    } else if (result->status != STATUS_OK && result->status != STATUS_MISSING) {
        edge_fault_of_result(&fault, result);
        if (result->status == STATUS_FULL)
            edge_fault_set(&fault, PROBLEM_CONFLICT,
                           "the cluster has 1024 routes, which is the limit", NULL);
        if (result->status == STATUS_PRECONDITION)
            edge_fault_set(&fault, PROBLEM_PRECONDITION_FAILED,
                           "another request has just changed this route; repeat this one", NULL);
        edge_answer_fault(answer, &fault, result);
    } else if (instance) {
        struct route_tree *tree = route_tree_new(catalog, SLICE_NONE, NULL);

        edge_json_reply(answer, result->is_created ? 201 : 200, result,
                        tree ? proxy_json_shown(tree, instance, answer->slot->has_values) : NULL);
        free(tree);
    } else if (is_change && written.size > 0) {
        proxy_record_reply(answer, result);
    } else if (result->status == STATUS_MISSING || !is_change) {
        edge_answer_problem(answer, result, PROBLEM_NOT_FOUND, "there is no route with this id",
                            "`GET /v1/routes` lists all routes");
    } else {
        edge_answer_no_content(answer, result);
    }
}

void edge_proxy_list_reply(struct edge_answer *answer, const struct result *result)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    struct route_tree *tree = route_tree_new(catalog, SLICE_NONE, NULL);
    json_t *routes = tree ? json_array() : NULL;

    for (uint32_t i = 0; tree && i < tree->count; i++)
        edge_json_add(routes,
                      proxy_json_shown(tree, catalog_route(catalog, i), answer->slot->has_values));
    edge_json_reply(answer, 200, result, tree ? EDGE_JSON({"routes", routes}) : NULL);
    free(tree);
}
