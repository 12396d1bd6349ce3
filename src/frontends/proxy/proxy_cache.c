/* proxy_cache.c: answers that are kept, in memory and by size: who was of no use for longest goes
 * first. */
#include <stdlib.h>

#include "hash.h"
#include "proxy_private.h"

#define PAGES_MAX (1u << 24) /* of one cache; its bytes are less long before */
#define COPIES_MAX 32u       /* of one URL: each request looks at them */

/* --- copies */

/* Makes room by what nobody has used for longest. False: what is taken in fills it. */
bool proxy_cache_make_room(struct proxy_cache *cache)
{
    struct list *oldest;

    while (cache->used > cache->size && (oldest = list_pop_front(&cache->recent)))
        proxy_copy_forget(list_entry(oldest, struct proxy_copy, in_recent));
    return cache->used <= cache->size;
}

static bool is_same_way(const struct proxy_copy *a, const struct proxy_copy *b)
{
    return slice_equal(blob_slice(a->vary), blob_slice(b->vary)) &&
           slice_equal(blob_slice(a->asked), blob_slice(b->asked));
}

void proxy_copy_keep(struct proxy_copy *copy)
{
    struct proxy_page *page = copy->page;
    unsigned count = 0;

    if (copy->is_spoilt || copy->changes != page->changes || !page->cache->is_routed)
        return;
    list_each_safe (struct proxy_copy, other, &page->copies, in_copies)
        if (other->is_mark || (!copy->is_mark && is_same_way(copy, other)) || ++count == COPIES_MAX)
            proxy_copy_forget(other);
    proxy_copy_fit(copy);
    copy->holders++;
    list_push_front(&page->copies, &copy->in_copies);
    list_push_back(&page->cache->recent, &copy->in_recent);
    proxy_copy_count(copy, true);
    (void)proxy_cache_make_room(page->cache);
}

void proxy_copy_forget(struct proxy_copy *copy)
{
    if (list_is_empty(&copy->in_copies))
        return;
    list_remove(&copy->in_copies);
    list_remove(&copy->in_recent);
    proxy_copy_count(copy, false);
    proxy_copy_drop(copy);
}

void proxy_copy_used(struct proxy_copy *copy)
{
    if (list_is_empty(&copy->in_recent))
        return;
    list_remove(&copy->in_recent);
    list_push_back(&copy->page->cache->recent, &copy->in_recent);
}

/* --- pages */

struct proxy_page *proxy_page_hold(struct proxy_cache *cache, struct slice key, uint64_t url_hash)
{
    struct proxy_page *page = map_get(&cache->pages, key);

    if (!page) {
        page = calloc(1, sizeof(*page));
        if (!page)
            return NULL;
        page->cache = cache;
        list_init(&page->copies);
        list_init(&page->waiting);
        page->key = blob_copy(key);
        page->slot = url_hash % ROUTE_CACHE_SLOTS;
        if (!page->key || map_put(&cache->pages, key, page) != STATUS_OK) {
            blob_drop(&page->key);
            free(page);
            return NULL;
        }
    }
    page->holders++;
    return page;
}

static void cache_end(struct proxy_cache *cache)
{
    if (cache->is_routed || cache->pages.count > 0)
        return;
    list_remove(&cache->in_caches);
    map_close(&cache->pages);
    free(cache);
}

void proxy_page_drop(struct proxy_page *page)
{
    struct proxy_cache *cache = page->cache;

    if (--page->holders > 0)
        return;
    (void)map_remove(&cache->pages, blob_slice(page->key));
    blob_drop(&page->key);
    free(page);
    cache_end(cache);
}

static void page_forget_copies(struct proxy_page *page)
{
    list_each_safe (struct proxy_copy, copy, &page->copies, in_copies)
        proxy_copy_forget(copy);
}

void proxy_page_empty(struct proxy_page *page)
{
    page->changes++;
    page_forget_copies(page);
}

void proxy_page_heed(struct proxy_page *page)
{
    const uint64_t *counts = page->cache->proxy->invalidations;
    uint64_t count = counts[page->slot];

    if (count == page->heeded || page->cache->is_immutable) /* no write can change a site */
        return;
    if (page->is_asked) { /* that request must still wake its waiters, and they come here again */
        page_forget_copies(page);
        return;
    }
    page->heeded = count;
    proxy_page_empty(page);
}

void proxy_page_tell(const struct proxy_page *page)
{
    struct proxy *proxy = page->cache->proxy;

    proxy->invalidations[page->slot]++;
    proxy->unsent_count += !proxy->is_unsent[page->slot];
    proxy->is_unsent[page->slot] = true;
}

/* --- caches */

struct proxy_cache *proxy_cache_of(struct proxy *proxy, const struct catalog_instance *route,
                                   uint64_t size)
{
    uint64_t name = catalog_name(route->home, route->id);
    struct proxy_cache *cache;

    list_each (struct proxy_cache, other, &proxy->caches, in_caches) {
        cache = other;
        if (cache->route == name && cache->stamp == route->stamp) {
            cache->is_routed = true;
            return cache;
        }
    }
    cache = calloc(1, sizeof(*cache));
    if (!cache)
        return NULL;
    cache->proxy = proxy;
    cache->route = name;
    cache->stamp = route->stamp;
    cache->is_routed = true;
    cache->size = size;
    map_init(&cache->pages, PAGES_MAX, proxy->seed);
    list_init(&cache->recent);
    list_push_back(&proxy->caches, &cache->in_caches);
    return cache;
}

/* Forgets everything; the cache itself stays while somebody holds a page. */
static void cache_empty(struct proxy_cache *cache)
{
    bool is_routed = cache->is_routed;

    cache->is_routed = true; /* it must not end below us */
    list_drain (struct proxy_copy, copy, &cache->recent, in_recent)
        proxy_copy_forget(copy);
    cache->is_routed = is_routed;
    cache_end(cache);
}

void proxy_caches_sweep(struct proxy *proxy)
{
    list_each_safe (struct proxy_cache, cache, &proxy->caches, in_caches)
        if (!cache->is_routed)
            cache_empty(cache);
}

uint64_t proxy_cached_bytes(const struct proxy *proxy)
{
    uint64_t bytes = 0;

    list_each (struct proxy_cache, cache, &proxy->caches, in_caches)
        bytes += cache->used;
    return bytes;
}
