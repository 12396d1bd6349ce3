/* catalog_tree.c: which access rules a route inherits (docs/internals/services.md#the-proxy).
 *
 * The ancestors of a route are those that would serve its requests without it. Deny lists add up,
 * and each other rule comes from the nearest ancestor that has it. A public route ends the search.
 * Nothing inherited is stored, so the order in which the routes were created does not matter. */
#include "catalog_tree.h"

#include <stdlib.h>

#include "text.h"

uint64_t route_rank(struct slice host, struct slice path)
{
    uint64_t host_rank = host.size > 0 && host.data[0] != '*' ? UINT32_MAX : host.size;

    return host_rank << 32 | path.size;
}

bool route_has_rule(const struct route *route, enum route_rule rule)
{
    const bool has[ROUTE_RULES] = {[ROUTE_RULE_USERS] = route->users.size > 0,
                                   [ROUTE_RULE_ALLOW] = route->allow.size > 0,
                                   [ROUTE_RULE_DENY] = route->deny.size > 0,
                                   [ROUTE_RULE_HTTPS] = route->redirects_to_https};

    return has[rule];
}

/* --- ancestors */

static bool tree_serves_plain_http(const struct route *route)
{
    return route->allows_http || (route->is_https && !route->redirects_to_https);
}

/* Returns whether `other` is for the host of `child`, or is a wildcard route that it depends on. A
 * route for a whole host replaces the wildcard routes, unless it leads to the same service. */
static bool tree_host_covers(const struct route_node *other, const struct route_node *child)
{
    return slice_equal(other->route.host, child->route.host) ||
           (route_host_matches(other->route.host, child->route.host) &&
            (child->path.size > 1 ||
             (child->route.deployment.size == 0 &&
              service_name_compare(other->route.service, child->route.service) == 0)));
}

/* Some servers ignore case, so the rules of /admin also apply to a route for /Admin/users. */
static bool tree_path_may_cover(struct slice prefix, struct slice path)
{
    if (prefix.size > path.size)
        return false;
    for (size_t i = 0; i < prefix.size; i++)
        if (text_lower(prefix.data[i]) != text_lower(path.data[i]))
            return false;
    return route_path_matches(slice_of(path.data, prefix.size), path);
}

static bool tree_is_candidate(const struct route_node *other, const struct route_node *node,
                              const struct route_node *last)
{
    return other != node && other->route.port == 0 && tree_host_covers(other, last);
}

const struct route_node *route_ancestors_next(struct route_ancestors *ancestors)
{
    const struct route_node *node = ancestors->node;
    const struct route_node *last = ancestors->last ? ancestors->last : node;

    if (last->route.is_public || node->route.port > 0)
        return NULL;
    while (ancestors->next < ancestors->tree->count) {
        const struct route_node *other = &ancestors->tree->nodes[ancestors->next++];

        if (!tree_is_candidate(other, node, last) || !tree_path_may_cover(other->path, node->path))
            continue;
        if (route_path_matches(other->path, node->path))
            ancestors->last = other;
        return other;
    }
    return NULL;
}

static void tree_take(struct route_node *node, const struct route_node *other, enum route_rule rule)
{
    if (!node->from[rule] && (rule == ROUTE_RULE_DENY || !route_has_rule(&node->route, rule)) &&
        route_has_rule(&other->route, rule))
        node->from[rule] = other;
}

/* The redirect to HTTPS belongs to a host, so it also comes from routes for other paths. */
static void tree_link_https(const struct route_tree *tree, struct route_node *node)
{
    const struct route_node *last = node; /* the farthest ancestor so far */

    if (tree_serves_plain_http(&node->route))
        return;
    array_each (const struct route_node, other, tree->nodes, tree->count) {
        if (!tree_is_candidate(other, node, last))
            continue;
        if (last->path.size <= 1 && tree_serves_plain_http(&last->route))
            return;
        tree_take(node, other, ROUTE_RULE_HTTPS);
        if (route_path_matches(other->path, node->path))
            last = other;
    }
}

static void tree_link(const struct route_tree *tree, struct route_node *node)
{
    struct route_ancestors ancestors = {.tree = tree, .node = node};
    const struct route_node *other;

    while ((other = route_ancestors_next(&ancestors)))
        for (enum route_rule rule = 0; rule < ROUTE_RULE_HTTPS; rule++)
            tree_take(node, other, rule);
    tree_link_https(tree, node);
}

/* --- the tree */

/* Of two routes for the same requests, a public one comes last, so that it hides no rules. */
static int tree_compare(const void *a, const void *b)
{
    const struct route_node *one = a, *other = b;

    if (one->rank != other->rank)
        return one->rank > other->rank ? -1 : 1;
    if (one->route.is_public != other->route.is_public)
        return one->route.is_public ? 1 : -1;
    return slice_compare(one->id, other->id);
}

static void tree_add(struct route_tree *tree, struct slice id, struct route route,
                     struct writer *paths)
{
    struct route_node *node = &tree->nodes[tree->count++];
    struct writer path = writer_over(paths->data + paths->size, route.path.size + 1);

    while (route.host.size > 1 && route.host.data[route.host.size - 1] == '.')
        route.host.size--;
    (void)route_path_normalize(route.path, false, &path);
    paths->size += path.size;
    *node = (struct route_node){.id = id, .route = route, .path = writer_done(&path)};
    node->rank = route_rank(route.host, node->path);
}

static void tree_link_all(struct route_tree *tree)
{
    bool has_rules = false;

    qsort(tree->nodes, tree->count, sizeof(*tree->nodes), tree_compare);
    array_each (const struct route_node, node, tree->nodes, tree->count)
        for (enum route_rule rule = 0; rule < ROUTE_RULES; rule++)
            has_rules |= route_has_rule(&node->route, rule);
    array_each (struct route_node, node, tree->nodes, tree->count)
        if (has_rules && node->route.port == 0)
            tree_link(tree, node);
}

struct route_tree *route_tree_new(const struct catalog *catalog, struct slice id,
                                  const struct route *changed)
{
    uint32_t count = catalog ? catalog_routes(catalog) : 0;
    size_t paths_size = changed ? changed->path.size + 1 : 0;
    struct route_tree *tree;
    struct writer paths;

    for (uint32_t i = 0; i < count; i++)
        paths_size += route_read(&catalog_route(catalog, i)->service).path.size + 1;
    tree = calloc(1, sizeof(*tree) + (count + 1) * sizeof(*tree->nodes) + paths_size);
    if (!tree)
        return NULL;
    paths = writer_over(&tree->nodes[count + 1], paths_size);
    for (uint32_t i = 0; i < count; i++) {
        const struct catalog_instance *stored = catalog_route(catalog, i);

        if (!slice_equal(stored->id, id))
            tree_add(tree, stored->id, route_read(&stored->service), &paths);
    }
    if (changed)
        tree_add(tree, id, *changed, &paths);
    tree_link_all(tree);
    return tree;
}

const struct route_node *route_tree_find(const struct route_tree *tree, struct slice id)
{
    array_each (const struct route_node, node, tree->nodes, tree->count)
        if (slice_equal(node->id, id))
            return node;
    return NULL;
}

struct route route_inherit(const struct route_node *node)
{
    const struct route_node *const *from = node->from;
    struct route route = node->route;

    if (from[ROUTE_RULE_USERS])
        route.users = from[ROUTE_RULE_USERS]->route.users;
    if (from[ROUTE_RULE_USERS] && route.rate == 0) { /* the rate limits password guessing */
        route.rate = from[ROUTE_RULE_USERS]->route.rate;
        route.burst = from[ROUTE_RULE_USERS]->route.burst;
    }
    if (from[ROUTE_RULE_ALLOW])
        route.allow = from[ROUTE_RULE_ALLOW]->route.allow;
    if (from[ROUTE_RULE_DENY] && route.deny.size == 0) /* route_ancestors_next finds all lists */
        route.deny = from[ROUTE_RULE_DENY]->route.deny;
    if (from[ROUTE_RULE_HTTPS]) {
        route.redirects_to_https = true;
        route.https_port = from[ROUTE_RULE_HTTPS]->route.https_port;
    }
    return route;
}
