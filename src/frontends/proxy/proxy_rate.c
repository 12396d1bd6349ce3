/* proxy_rate.c: how many requests a client may make. Each peer has a bucket for each client and
 * route, and what others have poured in arrives a moment later (node_spent.c):
 *
 *   request --> level + 1 > burst? 429 : level + 1 --> told every quarter of a second
 *   level of all peers <-----------------------------------------'
 *
 * So a client that goes to several peers gets more for a moment, and then nothing until that has
 * leaked. What is told is poured in at once, though it was asked for one after the other, and so
 * the level of all is too high by what leaks in between: it may exceed the burst by so much. What a
 * client asks of this peer alone is known exactly. An IPv6 client has a whole network of addresses:
 * the first half of them counts. */
#include "hash.h"
#include "proxy_private.h"

#define LATE_US INSTANT_MS(500) /* so old is what others say, at most */
#define TELLS 16u /* times a client is told of in the second in which it uses up its rate */

/* Proxies write the client with or without a port, and IPv4 also as "::ffff:192.0.2.1". */
static uint64_t client_name(const struct proxy_route *route, const struct proxy_ask *ask)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    struct slice text = proxy_asker(ask);
    struct address address, bare = {.family = 4};
    char buffer[ADDRESS_TEXT_MAX];

    if (text.size == 0 || !memchr(text.data, ':', text.size) ||
        (!address_parse_host(text, &address) && !address_parse(text, &address)))
        return hash_xxh64(route->name, text.data, text.size);
    if (address.family == 6 && memcmp(address.ip, mapped, sizeof(mapped)) != 0)
        return hash_xxh64(route->name, address.ip, 8);
    memcpy(bare.ip, address.ip + (address.family == 6 ? sizeof(mapped) : 0), 4);
    (void)address_format(&bare, buffer);
    return hash_xxh64(route->name, buffer, strlen(buffer) - strlen(":0"));
}

/* Whether one request more is below `most`; else until when it is not. */
static bool level_has_room(uint64_t level, uint64_t most, uint32_t rate, uint32_t *seconds)
{
    if (level + BUCKET_REQUEST <= most)
        return true;
    *seconds = (uint32_t)((level + BUCKET_REQUEST - most) / rate / INSTANT_S(1)) + 1;
    return false;
}

struct rate_request {
    struct proxy *proxy;
    const struct proxy_ask *ask;
    uint32_t *seconds;
};

/* Counts a request against the rate of one route. False: the rate is exceeded. */
static bool rate_charge(const struct proxy_route *route, void *context)
{
    const struct rate_request *request = context;
    struct proxy *proxy = request->proxy;
    const struct proxy_ask *ask = request->ask;
    uint32_t *seconds = request->seconds;
    struct bucket *bucket;
    uint64_t level, most;
    instant own;

    if (route->route.rate == 0)
        return true;
    bucket = bucket_of(proxy->buckets, client_name(route, ask), route->route.rate, ask->now);
    level = bucket_level(bucket, ask->now);
    most = (uint64_t)route->route.burst * BUCKET_REQUEST;
    own = bucket->own > ask->now ? bucket->own : ask->now;
    if (!level_has_room((own - ask->now) * bucket->rate, most, bucket->rate, seconds) ||
        !level_has_room(level, most + LATE_US * bucket->rate, bucket->rate, seconds))
        return false;
    bucket->own = own + BUCKET_REQUEST / bucket->rate;
    bucket_set(bucket, level + BUCKET_REQUEST, ask->now);
    if (bucket->news == 0 && proxy->spent_count == PROXY_SPENT_MAX)
        return true; /* it is told of later */
    if (bucket->news++ == 0)
        proxy->spent[proxy->spent_count++] = bucket;
    return true;
}

bool proxy_rate_admits(struct proxy *proxy, const struct proxy_ask *ask, uint32_t *seconds)
{
    struct rate_request request = {proxy, ask, seconds};
    const struct proxy_search search = {.visit = rate_charge, .context = &request};

    return !proxy_refresh(proxy, ask->now) || !proxy->buckets ||
           proxy_routes_visit(proxy, ask->head, &search);
}

unsigned proxy_rate_tell(struct proxy *proxy, struct spent rows[PROXY_SPENT_MAX])
{
    uint64_t peers = catalog_peer_count(proxy->catalog);
    unsigned count = 0, kept = 0;

    pointer_each (struct bucket, bucket, proxy->spent, proxy->spent_count) {
        if (bucket->news == 0)
            continue; /* its place was taken */
        if (bucket->news * peers * TELLS * 60 < bucket->rate) {
            proxy->spent[kept++] = bucket; /* far from its limit, also if it asks all peers */
            continue;
        }
        rows[count++] =
            (struct spent){.name = bucket->name, .requests = bucket->news, .rate = bucket->rate};
        bucket->news = 0;
    }
    proxy->spent_count = kept;
    for (unsigned slot = 0; proxy->unsent_count > 0 && count < PROXY_SPENT_MAX; slot++)
        if (proxy->is_unsent[slot]) {
            proxy->is_unsent[slot] = false;
            proxy->unsent_count--;
            rows[count++] = (struct spent){.name = slot};
        }
    return count;
}

void proxy_rate_hear(struct proxy *proxy, const struct spent *row, instant now)
{
    struct bucket *bucket;

    if (row->rate == 0 && row->name == ROUTE_CACHE_ALL)
        for (unsigned slot = 0; slot < ROUTE_CACHE_SLOTS; slot++)
            proxy->invalidations[slot]++;
    else if (row->rate == 0)
        proxy->invalidations[row->name % ROUTE_CACHE_SLOTS]++;
    if (!proxy->buckets || row->rate == 0)
        return;
    bucket = bucket_of(proxy->buckets, row->name, row->rate, now);
    bucket_set(bucket, row->level + (uint64_t)bucket->news * BUCKET_REQUEST, now);
}
