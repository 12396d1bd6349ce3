/* proxy_match.c: which route a request takes. Paths are compared in normalized form, so a client
 * cannot avoid a route by spelling its path differently. The instance gets the path as it was sent,
 * because signatures and object keys depend on the exact bytes. */
#include <strings.h>

#include "proxy_private.h"

static bool is_same_ignoring_case(const uint8_t *a, const uint8_t *b, size_t size)
{
    return strncasecmp((const char *)a, (const char *)b, size) == 0;
}

static bool host_matches(struct slice pattern, struct slice host)
{
    size_t size = pattern.size;

    if (size == 0)
        return true;
    if (pattern.data[0] == '*') { /* "*.example": ".example" and something before it */
        size--;
        return host.size > size &&
               is_same_ignoring_case(pattern.data + 1, host.data + host.size - size, size);
    }
    return size == host.size && is_same_ignoring_case(pattern.data, host.data, size);
}

/* "/api" is a prefix of "/api" and "/api/x", not of "/apis". */
static bool path_matches(struct slice prefix, struct slice path)
{
    return prefix.size <= 1 || (slice_has_prefix(path, prefix) &&
                                (path.size == prefix.size || prefix.data[prefix.size - 1] == '/' ||
                                 path.data[prefix.size] == '/'));
}

const struct proxy_route *proxy_route_of(const struct proxy *proxy, struct proxy_head *head)
{
    SCRATCH uint8_t buffer[PROXY_HEAD_MAX];
    struct writer path = writer_over(buffer, sizeof(buffer));
    struct slice host = proxy_host_trim(head->host);

    if (head->routed == proxy->changed)
        return head->route;
    head->routed = proxy->changed;
    head->route = NULL;
    (void)route_path_normalize(head->target, false, &path);
    for (uint32_t i = 0; i < proxy->route_count && !head->route; i++)
        if (host_matches(proxy->routes[i].route.host, host) &&
            path_matches(blob_slice(proxy->routes[i].path), writer_done(&path)))
            head->route = &proxy->routes[i];
    return head->route;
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

/* Express and ASP.NET ignore case, so a more specific route may apply. In an ambiguous path any
 * segment may be the one that ".." removes, so every route that could be left over may apply. */
bool proxy_routes_visit(const struct proxy *proxy, struct proxy_head *head,
                        bool (*visit)(const struct proxy_route *route, void *context),
                        void *context)
{
    const struct proxy_route *own = proxy_route_of(proxy, head);
    SCRATCH uint8_t buffer[PROXY_HEAD_MAX];
    struct writer path = writer_over(buffer, sizeof(buffer));
    bool is_ambiguous = route_path_normalize(head->target, false, &path);
    struct slice host = proxy_host_trim(head->host);

    if (!own)
        return true;
    if (is_ambiguous) {
        path = writer_over(buffer, sizeof(buffer));
        (void)route_path_normalize(head->target, true, &path);
    }
    for (uint32_t i = 0; i < proxy->route_count; i++) {
        const struct proxy_route *other = &proxy->routes[i];

        if (other != own && other->route.rate > 0 &&
            service_name_compare(other->route.service, own->route.service) == 0 &&
            (is_ambiguous || proxy_route_rank(other, own) < 0) &&
            host_matches(other->route.host, host) &&
            segments_match(blob_slice(other->path), writer_done(&path), is_ambiguous) &&
            !visit(other, context))
            return false;
    }
    return visit(own, context);
}
