/* proxy_table.c: routes and instances as requests need them, made of the catalog whenever that has
 * changed. What is known of an instance by its answers outlives that. */
#include <stdlib.h>

#include "blob.h"
#include "proxy_private.h"

#define PANIC 50u /* per cent */

/* --- instances */

static struct slice target_key(const uint64_t *name)
{
    return slice_of(name, sizeof(*name));
}

static void target_delete(struct proxy_target *target)
{
    blob_drop(&target->bytes);
    free(target);
}

static struct proxy_target *target_new(struct proxy *proxy, uint64_t name, struct slice id)
{
    struct proxy_target *target = calloc(1, sizeof(*target));

    if (!target)
        return NULL;
    target->name = name;
    target->bytes = blob_copy(id);
    target->id = blob_slice(target->bytes);
    list_init(&target->idle);
    if (target->bytes && map_put(&proxy->targets, target_key(&name), target) == STATUS_OK)
        return target;
    target_delete(target);
    return NULL;
}

static struct proxy_target *target_take(struct proxy *proxy,
                                        const struct catalog_instance *instance, instant now)
{
    uint64_t name = catalog_name(instance->home, instance->id);
    struct proxy_target *target = map_get(&proxy->targets, target_key(&name));
    enum health health = catalog_health(proxy->catalog, instance);
    bool is_live;

    if (!target)
        target = target_new(proxy, name, instance->id);
    if (!target)
        return NULL;
    target->home = instance->home;
    target->address = catalog_address(proxy->catalog, instance);
    target->host = catalog_host(proxy->catalog, instance);
    target->weight = service_weight(&instance->service, health);
    target->tags = instance->service.tags;
    is_live =
        !(instance->flags & SERVICE_DRAINING) && target->weight > 0 && health != HEALTH_CRITICAL;
    if (is_live && !target->is_live && proxy->changed > 0)
        target->since = now; /* it comes to others: it has to warm up */
    target->is_live = is_live;
    return target;
}

/* Forgets those that nobody names any more, once their last connection is gone. */
static void targets_sweep(struct proxy *proxy)
{
    const struct map_entry *at;
    void *value;

    at = map_next(&proxy->targets, NULL, NULL, &value);
    while (at) {
        struct proxy_target *target = value;

        at = map_next(&proxy->targets, at, NULL, &value);
        target->is_live &= target->is_known;
        if (target->is_known || target->open > 0 || target->connections > 0)
            continue;
        (void)map_remove(&proxy->targets, target_key(&target->name));
        target_delete(target);
    }
}

/* --- services and routes */

static void table_clear(struct proxy *proxy)
{
    const struct map_entry *at = NULL;
    void *value;

    for (uint32_t i = 0; i < proxy->service_count; i++)
        free(proxy->services[i].targets);
    for (uint32_t i = 0; i < proxy->route_count; i++) {
        blob_drop(&proxy->routes[i].path);
        blob_drop(&proxy->routes[i].request_headers);
        blob_drop(&proxy->routes[i].response_headers);
        blob_drop(&proxy->routes[i].destination);
        free(proxy->routes[i].networks);
    }
    proxy->has_options = false;
    free(proxy->services);
    free(proxy->routes);
    proxy->services = NULL;
    proxy->routes = NULL;
    proxy->service_count = proxy->route_count = 0;
    while ((at = map_next(&proxy->targets, at, NULL, &value)))
        ((struct proxy_target *)value)->is_known = false;
    list_each (struct proxy_cache, cache, &proxy->caches, in_caches)
        cache->is_routed = false;
}

struct proxy_tally *proxy_tally_of(struct proxy *proxy, struct slice service)
{
    struct proxy_tally *tally = proxy->tallies;

    for (unsigned i = 0; i < proxy->tally_count; i++, tally++)
        if (service_name_compare(slice_text(tally->service), service) == 0)
            return tally;
    if (proxy->tally_count == PROXY_TALLIES)
        service = slice_text("(others)");
    if (proxy->tally_count <= PROXY_TALLIES) {
        memcpy(tally->service, service.data, service.size);
        proxy->tally_count++;
        return tally;
    }
    return tally - 1;
}

static bool service_fill(struct proxy *proxy, struct proxy_service *service, instant now)
{
    uint32_t first = catalog_first(proxy->catalog, service->name), end = first;

    while (end < catalog_count(proxy->catalog) &&
           service_name_compare(catalog_at(proxy->catalog, end)->service.name, service->name) == 0)
        end++;
    service->tally = proxy_tally_of(proxy, service->name);
    service->targets = calloc(end - first + 1, sizeof(struct proxy_target *));
    for (uint32_t i = first; service->targets && i < end; i++) {
        struct proxy_target *target = target_take(proxy, catalog_at(proxy->catalog, i), now);

        if (!target)
            return false;
        target->is_known = true;
        target->tally = service->tally;
        if (target->is_live)
            service->targets[service->count++] = target;
    }
    return service->targets != NULL;
}

/* Two routes can have the same normalized path; every peer must then prefer the same one, and
 * one with access rules of its own wins. */
static int route_compare(const void *a, const void *b)
{
    const struct proxy_route *one = a, *other = b;

    if (one->rank != other->rank)
        return one->rank > other->rank ? -1 : 1;
    if (one->has_own_rules != other->has_own_rules)
        return one->has_own_rules ? -1 : 1;
    if (one->route.path.size != other->route.path.size)
        return one->route.path.size < other->route.path.size ? -1 : 1;
    return (one->name > other->name) - (one->name < other->name);
}

static int route_compare_services(const void *a, const void *b)
{
    const struct proxy_route *one = a, *other = b;

    return service_name_compare(one->route.service, other->route.service);
}

static bool table_add_route(struct proxy *proxy, const struct route_tree *tree,
                            const struct route_node *node)
{
    const struct catalog_instance *instance = catalog_find(proxy->catalog, ROUTE_HOME, node->id);
    struct proxy_route *added = &proxy->routes[proxy->route_count++];
    struct route *route = &added->route;

    *route = route_inherit(node);
    added->rank = node->rank;
    added->has_own_rules = proxy_is_restricted(&node->route);
    added->path = blob_copy(node->path);
    added->name = catalog_name(instance->home, instance->id);
    if (route->cache > 0)
        added->cache = proxy_cache_of(proxy, instance, route->cache);
    if (added->cache)
        added->cache->is_immutable = route->deployment.size > 0;
    if (route->rate > 0 && !proxy->buckets)
        proxy->buckets = calloc(BUCKETS, sizeof(*proxy->buckets));
    return added->path && proxy_route_prepare(added, tree, node);
}

static bool table_add_services(struct proxy *proxy, instant now)
{
    struct proxy_service *service = NULL;

    qsort(proxy->routes, proxy->route_count, sizeof(*proxy->routes), route_compare_services);
    array_each (struct proxy_route, route, proxy->routes, proxy->route_count) {
        if (!service || service_name_compare(service->name, route->route.service) != 0) {
            service = &proxy->services[proxy->service_count++];
            service->name = route->route.service;
            if (!service_fill(proxy, service, now))
                return false;
        }
        route->service = proxy->service_count - 1;
        service->is_restricted |= route->is_restricted;
        proxy->has_options |= route->has_options;
    }
    return true;
}

static bool table_add_routes(struct proxy *proxy)
{
    struct route_tree *tree = route_tree_new(proxy->catalog, SLICE_NONE, NULL);
    bool is_added = tree != NULL;

    for (uint32_t i = 0; is_added && i < tree->count; i++)
        is_added = table_add_route(proxy, tree, &tree->nodes[i]);
    free(tree);
    return is_added;
}

static bool table_make(struct proxy *proxy, instant now)
{
    uint32_t count = catalog_routes(proxy->catalog);

    proxy->routes = calloc(count + 1, sizeof(*proxy->routes));
    proxy->services = calloc(count + 1, sizeof(*proxy->services));
    if (!proxy->routes || !proxy->services || !table_add_routes(proxy) ||
        !table_add_services(proxy, now))
        return false;
    qsort(proxy->routes, count, sizeof(*proxy->routes), route_compare);
    return true;
}

bool proxy_refresh(struct proxy *proxy, instant now)
{
    uint64_t changed = catalog_changed(proxy->catalog, SLICE_NONE);

    if (proxy->changed == changed)
        return true;
    table_clear(proxy);
    if (!table_make(proxy, now)) {
        table_clear(proxy);
        return false;
    }
    targets_sweep(proxy);
    proxy_caches_sweep(proxy);
    proxy->changed = changed;
    return true;
}

/* --- life */

struct proxy *proxy_new(const struct catalog *catalog, const uint8_t seed[HASH_SEED_SIZE])
{
    struct proxy *proxy = calloc(1, sizeof(*proxy));

    if (!proxy)
        return NULL;
    proxy->catalog = catalog;
    proxy->panic = PANIC;
    proxy->https_port = 443;
    map_init(&proxy->targets, 2 * (CATALOG_INSTANCES_MAX + CATALOG_REMOTE_MAX), seed);
    memcpy(proxy->seed, seed, sizeof(proxy->seed));
    memcpy(&proxy->draws, seed, sizeof(proxy->draws)); /* peers must not draw the same */
    list_init(&proxy->caches);
    return proxy;
}

void proxy_panic(struct proxy *proxy, unsigned percent)
{
    proxy->panic = percent;
}

void proxy_delete(struct proxy *proxy)
{
    if (!proxy)
        return;
    table_clear(proxy);
    targets_sweep(proxy);
    proxy_caches_sweep(proxy);
    map_close(&proxy->targets);
    free(proxy->buckets);
    free(proxy);
}

const struct proxy_tally *proxy_tally(const struct proxy *proxy, unsigned index)
{
    return index < proxy->tally_count ? &proxy->tallies[index] : NULL;
}

struct proxy_target *proxy_target_at(const struct proxy *proxy, uint64_t name)
{
    return map_get(&proxy->targets, target_key(&name));
}

/* Returns whether the peers at an IP address have failed. An instance may be registered at a peer
 * on another machine. */
static bool address_has_failed(const struct catalog *catalog, const struct address *address)
{
    bool has_failed = false;

    for (uint32_t i = 0; address->family != 0 && i < catalog_peer_count(catalog); i++) {
        const struct catalog_peer *peer = catalog_peer_at(catalog, i);

        if (memcmp(peer->address.ip, address->ip, sizeof(address->ip)) != 0)
            continue;
        if (peer->is_alive)
            return false;
        has_failed |= peer->is_failed && !peer->is_removed;
    }
    return has_failed;
}

bool proxy_is_lost(struct proxy *proxy, const struct proxy_target *target, instant now)
{
    const struct catalog_instance *instance;
    const struct catalog_peer *home;

    if (!proxy_refresh(proxy, now) || target->is_live)
        return false;
    instance = catalog_named(proxy->catalog, target->name);
    if (instance && catalog_health(proxy->catalog, instance) != HEALTH_CRITICAL)
        return false;
    home = catalog_peer(proxy->catalog, target->home);
    return (home && home->is_failed) || address_has_failed(proxy->catalog, &target->address);
}
