/* proxy_option.c: prepares the options of a route for use, and copies them for each request. */
#include <stdlib.h>

#include "catalog_tree.h"
#include "proxy_private.h"

#define PREFIX_HEADER "X-Forwarded-Prefix"
#define PREFIX_SEARCH_MAX 1024u /* bytes; enough for 255 percent-encoded ones */

static struct slice without_trailing_slash(struct slice path)
{
    while (path.size > 0 && path.data[path.size - 1] == '/')
        path.size--;
    return path;
}

bool proxy_headers_have(struct slice headers, struct slice name)
{
    struct slice other, value;

    while (route_pair_next(&headers, &other, &value))
        if (proxy_is_same_name(other, name))
            return true;
    return false;
}

/* --- routes */

/* Appends the networks of a list to route->networks, and counts them. An invalid entry is an error,
 * because skipping it could admit a client. */
static bool networks_add(struct proxy_route *route, struct slice list, uint32_t *count)
{
    struct slice line;

    for (uint32_t added = 0; route_line_next(&list, &line); added++) {
        if (added == ROUTE_NETWORKS_MAX ||
            !route_network_parse(line, &route->networks[route->deny_count + route->allow_count]))
            return false;
        ++*count;
    }
    return true;
}

static bool networks_prepare(struct proxy_route *route, const struct route_tree *tree,
                             const struct route_node *node)
{
    struct route_ancestors counted = {.tree = tree, .node = node}, ancestors = counted;
    const struct route_node *other;
    size_t lists = 2;
    bool is_valid = true;

    if (route->route.allow.size + route->route.deny.size == 0)
        return true;
    while ((other = route_ancestors_next(&counted)))
        lists += other->route.deny.size > 0;
    route->networks = calloc(lists * ROUTE_NETWORKS_MAX, sizeof(*route->networks));
    if (!route->networks)
        return false;
    for (other = node; other && is_valid; other = route_ancestors_next(&ancestors))
        is_valid = networks_add(route, other->route.deny, &route->deny_count);
    if (!is_valid || !networks_add(route, route->route.allow, &route->allow_count))
        route->deny_count = route->allow_count = 0; /* empty lists admit no client */
    return true;
}

static bool headers_prepare(struct proxy_route *route)
{
    SCRATCH_WRITER(lines, ROUTE_FIELDS_MAX);
    const struct route *stored = &route->route;

    write_slice(&lines, stored->request_headers);
    if (stored->strips_prefix &&
        !proxy_headers_have(stored->request_headers, slice_text(PREFIX_HEADER)))
        proxy_put_field(&lines, PREFIX_HEADER ": ", without_trailing_slash(stored->path));
    if (lines.size > 0)
        route->request_headers = blob_copy(writer_done(&lines));
    if (stored->response_headers.size > 0)
        route->response_headers = blob_copy(stored->response_headers);
    return (lines.size == 0 || route->request_headers) &&
           (stored->response_headers.size == 0 || route->response_headers);
}

bool proxy_is_restricted(const struct route *route)
{
    return route->users.size + route->allow.size + route->deny.size > 0 || route->max_body > 0;
}

bool proxy_route_prepare(struct proxy_route *route, const struct route_tree *tree,
                         const struct route_node *node)
{
    const struct route *stored = &route->route;

    route->is_restricted = proxy_is_restricted(stored);
    route->has_options =
        route->is_restricted || stored->is_https || stored->redirects_to_https ||
        stored->strips_prefix || stored->compresses || stored->timeout_ms > 0 ||
        stored->connect_timeout_ms > 0 ||
        stored->redirect.size + stored->request_headers.size + stored->response_headers.size > 0;
    return networks_prepare(route, tree, node) && headers_prepare(route) &&
           proxy_redirect_prepare(route);
}

/* --- requests */

void proxy_options_open(struct proxy_options *options, const struct proxy_route *route,
                        const struct proxy_head *head)
{
    options->route_name = route->name;
    options->timeout_ms = route->route.timeout_ms;
    options->connect_timeout_ms = route->route.connect_timeout_ms;
    options->compresses = route->route.compresses;
    options->request_headers = blob_take(route->request_headers);
    options->response_headers = blob_take(route->response_headers);
    if (options->compresses) {
        struct slice tags = proxy_value(head, "if-none-match");

        options->coding = proxy_coding_accepted(head);
        options->has_weak_tag = tags.size > 0 && memmem(tags.data, tags.size, "W/\"", 3);
    }
}

void proxy_options_close(struct proxy_options *options)
{
    if (options->route_name == 0)
        return;
    blob_drop(&options->request_headers);
    blob_drop(&options->response_headers);
    *options = (struct proxy_options){0};
}

/* The rest of the target keeps its exact bytes. It must not contain an effective "..", which could
 * lead out of the prefix. */
bool proxy_prefix_find(const struct proxy_route *route, struct slice target, uint16_t *size)
{
    struct slice prefix = without_trailing_slash(blob_slice(route->path));

    *size = 0;
    if (prefix.size == 0)
        return true;
    if (proxy_has_parent_segment(target))
        return false;
    for (size_t end = prefix.size; end <= target.size && end <= PREFIX_SEARCH_MAX; end++) {
        SCRATCH_WRITER(path, PREFIX_SEARCH_MAX);

        if (end < target.size && target.data[end] != '/' && target.data[end] != '?')
            continue;
        (void)route_path_normalize(slice_of(target.data, end), false, &path);
        *size = (uint16_t)end;
        if (slice_equal(writer_done(&path), prefix))
            return true;
    }
    return false;
}

void proxy_options_apply(const struct proxy_options *options, struct proxy_head *head,
                         struct writer *target)
{
    struct slice rest = slice_of(head->target.data + options->prefix_size,
                                 head->target.size - options->prefix_size);

    head->route_name = options->route_name;
    if (options->prefix_size == 0)
        return;
    if (rest.size == 0 || rest.data[0] != '/')
        write_u8(target, '/');
    write_slice(target, rest);
    head->target = slice_of(target->data, target->size);
}
