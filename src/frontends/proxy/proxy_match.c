/* proxy_match.c: which route a request takes. Paths are compared in normalized form, so a client
 * cannot avoid a route by spelling its path differently. The instance gets the path as it was sent,
 * because signatures and object keys depend on the exact bytes. */
#include <strings.h>

#include "proxy_private.h"

static bool is_same_ignoring_case(const uint8_t *a, const uint8_t *b, size_t size)
{
    return strncasecmp((const char *)a, (const char *)b, size) == 0;
}

static const struct proxy_route *route_named(const struct proxy *proxy, uint64_t name)
{
    for (uint32_t i = 0; i < proxy->route_count; i++)
        if (proxy->routes[i].name == name)
            return &proxy->routes[i];
    return NULL;
}

/* A redirect does not apply to its own destination, which would loop. */
static bool route_matches(const struct proxy_route *route, struct slice host, struct slice path)
{
    return route_path_matches(blob_slice(route->path), path) &&
           !proxy_redirect_covers(route, host, path);
}

static bool route_lacks_slash(const struct proxy_route *route, struct slice path)
{
    struct slice own = blob_slice(route->path);

    return route->route.strips_prefix && own.size == path.size + 1 && own.data[path.size] == '/' &&
           slice_has_prefix(own, path);
}

/* Returns the most specific route for a normalized path, or NULL. A route that strips "/app/" also
 * takes "/app", unless that path has a route of its own. */
static const struct proxy_route *route_find(const struct proxy *proxy, struct slice host,
                                            struct slice path)
{
    const struct proxy_route *folder = NULL;

    array_each (const struct proxy_route, route, proxy->routes, proxy->route_count) {
        if (!route_host_matches(route->route.host, host))
            continue;
        if (route_matches(route, host, path))
            return folder && blob_slice(route->path).size < path.size ? folder : route;
        if (!folder && route_lacks_slash(route, path))
            folder = route;
    }
    return folder;
}

const struct proxy_route *proxy_route_of(const struct proxy *proxy, struct proxy_head *head)
{
    SCRATCH_WRITER(path, PROXY_HEAD_MAX);
    struct slice host = proxy_host_trim(head->host);

    if (head->routed == proxy->changed)
        return head->route;
    head->routed = proxy->changed;
    if (head->route_name != 0)
        return head->route = route_named(proxy, head->route_name);
    (void)route_path_normalize(head->target, false, &path);
    return head->route = route_find(proxy, host, writer_done(&path));
}

/* --- other routes that an instance might read the path as */

/* The size of the first segment of a normalized path, with its leading slash. */
static size_t segment_size(struct slice path)
{
    const uint8_t *slash = memchr(path.data + 1, '/', path.size - 1);

    return slash ? (size_t)(slash - path.data) : path.size;
}

/* Whether the segments of `prefix` begin `path`, ignoring case. With `may_skip` other segments may
 * come before and between them. */
static bool segments_match(struct slice prefix, struct slice path, bool may_skip)
{
    while (prefix.size > 1 && path.size > 1) {
        size_t size = segment_size(path);

        if (size == segment_size(prefix) && is_same_ignoring_case(prefix.data, path.data, size))
            prefix = slice_of(prefix.data + size, prefix.size - size);
        else if (!may_skip)
            return false;
        path = slice_of(path.data + size, path.size - size);
    }
    return prefix.size == 0 || (prefix.size == 1 && (may_skip || path.size > 0));
}

bool proxy_has_parent_segment(struct slice target)
{
    SCRATCH uint8_t buffer[PROXY_HEAD_MAX];
    struct writer removed = writer_over(buffer, sizeof(buffer)), kept = removed;

    (void)route_path_normalize(target, false, &removed);
    (void)route_path_normalize(target, true, &kept);
    return removed.size != kept.size;
}

/* A request target, as an instance might read it. */
struct alias_path {
    struct slice normal, lenient;    /* the latter may be empty */
    bool is_ambiguous;               /* any of their segments might be dropped */
    const struct proxy_route *route; /* the one that the strictest reading selects, or NULL */
};

/* Returns the most specific route that a target matches byte for byte, or NULL. */
static const struct proxy_route *route_find_strictly(const struct proxy *proxy, struct slice host,
                                                     struct slice target, struct slice normal)
{
    const struct proxy_route *usual = route_find(proxy, host, normal);

    if (usual && route_lacks_slash(usual, normal) && proxy_path_is_below(normal, target))
        return usual;
    array_each (const struct proxy_route, route, proxy->routes, proxy->route_count)
        if (route_host_matches(route->route.host, host) &&
            proxy_path_is_below(blob_slice(route->path), target) &&
            (!route->destination || route_matches(route, host, normal)))
            return route;
    return NULL;
}

static struct alias_path alias_path_of(const struct proxy *proxy, const struct proxy_search *search,
                                       struct slice host, struct slice target,
                                       uint8_t buffers[2][PROXY_HEAD_MAX])
{
    struct writer path = writer_over(buffers[0], PROXY_HEAD_MAX);
    struct alias_path alias = {.is_ambiguous = route_path_normalize(target, false, &path)};
    bool is_lenient_ambiguous;

    alias.route = route_find_strictly(proxy, host, target, writer_done(&path));
    alias.lenient = proxy_path_lenient(target, buffers[1], &is_lenient_ambiguous);
    if (search->is_for_restrictions) {
        alias.is_ambiguous |= is_lenient_ambiguous;
    } else if (is_lenient_ambiguous) { /* a rate limit trusts the normal form of "/a/../b" */
        alias.lenient = SLICE_NONE;
        alias.route = route_find(proxy, host, writer_done(&path));
    }
    if (alias.is_ambiguous) {
        path = writer_over(buffers[0], PROXY_HEAD_MAX);
        (void)route_path_normalize(target, true, &path);
    }
    alias.normal = writer_done(&path);
    return alias;
}

/* Only the route of the strictest reading hides less specific ones. A more specific route may apply
 * in another reading, or because Express and ASP.NET ignore case. In an ambiguous path any segment
 * may be the one that ".." removes, so every route that could be left over may apply. A route for
 * an exact host does not hide the restrictions of a wildcard route with a longer path. */
static bool alias_matches(const struct proxy_search *search, const struct alias_path *alias,
                          const struct proxy_route *other)
{
    struct slice prefix = blob_slice(other->path);
    bool is_hidden =
        !alias->is_ambiguous && alias->route && other->rank <= alias->route->rank &&
        !(search->is_for_restrictions && prefix.size > blob_slice(alias->route->path).size);

    if (search->is_for_restrictions && prefix.size > 1 && prefix.data[prefix.size - 1] == '/')
        prefix.size--; /* many frameworks serve "/admin" and "/admin/" alike */
    return other == alias->route ||
           (!is_hidden && (segments_match(prefix, alias->normal, alias->is_ambiguous) ||
                           segments_match(prefix, alias->lenient, alias->is_ambiguous)));
}

/* Some PHP frameworks and IIS modules take the path from one of these headers. */
static bool head_overrides_path(const struct proxy_head *head)
{
    for (unsigned i = 0; i < head->count; i++)
        if (proxy_is_same_name(head->fields[i].name, slice_text("x-original-url")) ||
            proxy_is_same_name(head->fields[i].name, slice_text("x-rewrite-url")))
            return true;
    return false;
}

/* If the request's route strips its prefix, the instance receives a path that another route may
 * cover. Routes that lead to the instance's root do not count: the stripping route opens that. */
bool proxy_routes_visit(const struct proxy *proxy, struct proxy_head *head,
                        const struct proxy_search *search)
{
    const struct proxy_route *own = proxy_route_of(proxy, head);
    struct slice host = proxy_host_trim(head->host), target = head->target;
    bool is_any = search->is_for_restrictions && head_overrides_path(head);
    SCRATCH uint8_t buffers[2][2][PROXY_HEAD_MAX];
    struct alias_path sent, stripped = {0};
    uint16_t size;

    if (!own)
        return true;
    sent = alias_path_of(proxy, search, host, target, buffers[0]);
    if (own->route.strips_prefix && proxy_prefix_find(own, target, &size) && size < target.size)
        stripped = alias_path_of(proxy, search, host,
                                 slice_of(target.data + size, target.size - size), buffers[1]);
    array_each (const struct proxy_route, other, proxy->routes, proxy->route_count) {
        if (other == own || (other->service != own->service && other != sent.route) ||
            !(search->is_for_restrictions ? other->is_restricted : other->route.rate > 0) ||
            !route_host_matches(other->route.host, host))
            continue;
        if ((is_any || alias_matches(search, &sent, other) ||
             (stripped.normal.size > 0 && blob_slice(other->path).size > 1 &&
              !other->route.strips_prefix && alias_matches(search, &stripped, other))) &&
            !search->visit(other, search->context))
            return false;
    }
    return search->visit(own, search->context);
}
