/* proxy_choose.c: which instance gets a request.
 *
 * Of those that may, the policy leaves the cheapest, and these have their turn one after the other,
 * each as often as its weight says. Who has just come gets little for a while: its caches are cold.
 * Who fails is left out for a while, unless so many fail that it says more about us than them. */
#include "field.h"
#include "hash.h"
#include "proxy_private.h"

#define FAILS_MAX 3u            /* in a row */
#define EJECTED_US INSTANT_S(1) /* the first time; each next one twice as long */
#define EJECTED_DOUBLINGS 5u
#define WARM_US INSTANT_S(10) /* until a newcomer gets its share */
#define COLD 26u              /* of 256: what it gets at first */
#define STALE_US INSTANT_S(1) /* what an instance took so long ago is believed by half */
#define PEAK_US INSTANT_S(5)  /* a slow answer counts for so long, whatever comes behind it */
#define PACE_US INSTANT_S(10) /* over which requests a second are counted */
#define PACE 65536u           /* one request */

/* --- instances */

static bool is_ejected(const struct proxy_target *target, instant now)
{
    return target->fails >= FAILS_MAX && target->ejected_until > now;
}

/* Its share of the requests, in 1/256 of a weight. */
static uint64_t target_share(const struct proxy_target *target, instant now, bool is_weighted)
{
    uint64_t weight = is_weighted ? target->weight : 1, age = now - target->since;

    if (target->since == 0 || age >= WARM_US)
        return weight * 256;
    return weight * (COLD + (256 - COLD) * age / WARM_US);
}

/* What an answer takes there; of who was not asked lately less and less, so that it is tried. */
static uint64_t target_latency(const struct proxy_target *target, instant now, uint64_t usual)
{
    uint64_t age = target->open > 0 ? 0 : (now - target->heard) / STALE_US;

    if (target->latency_us == 0)
        return usual;
    return age > 16 ? 1 : (target->latency_us >> age) + 1;
}

struct choice {
    const struct proxy_service *service;
    const struct route *route;
    const struct proxy_ask *ask;
    struct slice tag; /* that an instance has to have; empty: any may be asked */
    uint32_t max;     /* requests that an instance may have; 0: any number */
    bool is_calm;     /* who fails is left out */
    uint64_t usual;   /* latency of those that are known */
    uint64_t key;     /* hash, of ROUTE_CLIENT and ROUTE_KEY */
};

static bool has_tag(const struct proxy_target *target, struct slice tag)
{
    const struct service service = {.tags = target->tags};

    return tag.size == 0 || service_has_tag(&service, tag);
}

static bool is_candidate(const struct choice *choice, const struct proxy_target *target)
{
    const struct proxy_ask *ask = choice->ask;

    return target != ask->last[0] && target != ask->last[1] && has_tag(target, choice->tag) &&
           (choice->max == 0 || target->open < choice->max) &&
           !(choice->is_calm && is_ejected(target, ask->now));
}

static uint64_t target_cost(const struct choice *choice, const struct proxy_target *target)
{
    instant now = choice->ask->now;

    switch (choice->route->policy) {
    case ROUTE_LEAST_CONN:
        return ((uint64_t)target->open << 24) / target_share(target, now, true);
    case ROUTE_LATENCY:
        return (target_latency(target, now, choice->usual) * (target->open + 1) << 16) /
               target_share(target, now, true);
    case ROUTE_CLIENT:
    case ROUTE_KEY: /* the lowest hash: of those that stay, nobody's clients move */
        return hash_xxh64(choice->key, &target->name, sizeof(target->name));
    case ROUTE_ROUND_ROBIN:
    case ROUTE_WEIGHTED:
    case ROUTE_RANDOM:
    case ROUTE_FIRST:
    case ROUTE_POLICIES:
        break;
    }
    return 0;
}

/* Of two that chance draws the one with less to do: nobody is flooded by all peers at once. */
static struct proxy_target *choice_draw(const struct choice *choice)
{
    const struct proxy_service *service = choice->service;
    struct proxy_target *drawn[2] = {NULL, NULL};
    uint64_t least[2] = {UINT64_MAX, UINT64_MAX};
    instant now = choice->ask->now;

    pointer_each (struct proxy_target, target, service->targets, service->count) {
        uint64_t lot = hash_xxh64(choice->key, &target->name, sizeof(target->name));
        unsigned place = lot < least[0] ? 0 : 1;

        if (!is_candidate(choice, target) || lot >= least[1])
            continue;
        if (place == 0) {
            least[1] = least[0];
            drawn[1] = drawn[0];
        }
        least[place] = lot;
        drawn[place] = target;
    }
    return drawn[1] && ((uint64_t)drawn[1]->open << 24) / target_share(drawn[1], now, true) <
                           ((uint64_t)drawn[0]->open << 24) / target_share(drawn[0], now, true)
               ? drawn[1]
               : drawn[0];
}

/* The next ones stay idle, and can be stopped, while the first have room (`max`). */
static struct proxy_target *choice_first(const struct choice *choice)
{
    for (uint32_t i = 0; i < choice->service->count; i++)
        if (is_candidate(choice, choice->service->targets[i]))
            return choice->service->targets[i];
    return NULL;
}

/* The cheapest; of several the one whose turn it is. */
static struct proxy_target *choice_make(const struct choice *choice)
{
    const struct proxy_service *service = choice->service;
    bool is_weighted = choice->route->policy != ROUTE_ROUND_ROBIN;
    struct proxy_target *best = NULL;
    uint64_t least = UINT64_MAX;
    int64_t all = 0;

    if (choice->route->policy == ROUTE_RANDOM)
        return choice_draw(choice);
    if (choice->route->policy == ROUTE_FIRST)
        return choice_first(choice);
    for (uint32_t i = 0; i < service->count; i++)
        if (is_candidate(choice, service->targets[i])) {
            uint64_t cost = target_cost(choice, service->targets[i]);

            least = cost < least ? cost : least;
        }
    pointer_each (struct proxy_target, target, service->targets, service->count) {
        int64_t share;

        if (!is_candidate(choice, target) || target_cost(choice, target) != least)
            continue;
        share = (int64_t)target_share(target, choice->ask->now, is_weighted);
        target->turn += share;
        all += share;
        if (!best || target->turn > best->turn)
            best = target;
    }
    if (best)
        best->turn -= all;
    return best;
}

static uint64_t choice_key(const struct route *route, const struct proxy_ask *ask)
{
    const struct proxy_head *head = ask->head;
    SCRATCH_WRITER(url, PROXY_HEAD_MAX);
    struct slice key = ask->client;

    if (route->policy == ROUTE_KEY && route->key.size > 0) {
        key = proxy_field_find(head, route->key);
        for (unsigned i = 0; !key.data && i < head->count; i++)
            if (proxy_is_same_name(head->fields[i].name, route->key))
                key = head->fields[i].value;
    } else if (route->policy == ROUTE_KEY) {
        (void)route_path_normalize(head->target, false, &url);
        write_slice(&url, proxy_query(head));
        key = writer_done(&url);
    }
    return hash_xxh64(0, key.data, key.size);
}

/* The instance that a request gets, by the policy of its route; NULL: there is none. */
static struct proxy_target *proxy_pick(struct proxy *proxy, const struct proxy_service *service,
                                       const struct route *route, const struct proxy_ask *ask)
{
    struct choice choice = {
        .service = service, .route = route, .ask = ask, .tag = route->writes, .max = route->max};
    struct proxy_target *target;
    uint32_t failing = 0, known = 0;

    for (uint32_t i = 0; i < service->count; i++) {
        failing += is_ejected(service->targets[i], ask->now);
        known += service->targets[i]->latency_us > 0;
        choice.usual += service->targets[i]->latency_us;
    }
    choice.usual = known ? choice.usual / known : 0;
    if (proxy_is_safe(ask->head))
        choice.tag = route->reads;
    choice.is_calm = failing * 100 <= service->count * proxy->panic;
    if (route->policy == ROUTE_CLIENT || route->policy == ROUTE_KEY)
        choice.key = choice_key(route, ask);
    if (route->policy == ROUTE_RANDOM)
        choice.key = ++proxy->draws;
    target = choice_make(&choice);
    if (target)
        return target;
    choice.is_calm = false; /* better one that failed than none */
    target = choice_make(&choice);
    choice.tag = route->writes; /* who takes writes can read, too */
    return target || !proxy_is_safe(ask->head) ? target : choice_make(&choice);
}

/* --- cookies */

void proxy_cookie(const struct proxy_target *target, char text[PROXY_COOKIE_SIZE])
{
    uint8_t name[PROXY_COOKIE_SIZE / 2];

    bytes_store_u64(name, target->name);
    field_put_hex(name, sizeof(name), text);
}

/* Whether a cookie of the request names an instance; there may be one for each path. */
static bool cookie_names(const struct proxy_head *head, const struct proxy_target *target)
{
    char wanted[sizeof(PROXY_COOKIE_NAME) + PROXY_COOKIE_SIZE] = PROXY_COOKIE_NAME "=";

    proxy_cookie(target, wanted + sizeof(PROXY_COOKIE_NAME));
    for (unsigned i = 0; i < head->count; i++)
        if (head->fields[i].known == PROXY_COOKIE &&
            memmem(head->fields[i].value.data, head->fields[i].value.size, wanted, sizeof(wanted)))
            return true;
    return false;
}

/* The instance that the client should stay with, if it may get the request: the one that its
 * private connection leads to, else the one that its cookie names. */
static struct proxy_target *bound_target(const struct proxy_service *service,
                                         const struct route *route, const struct proxy_ask *ask)
{
    struct choice choice = {.service = service,
                            .ask = ask,
                            .tag = proxy_is_safe(ask->head) ? route->reads : route->writes,
                            .max = route->max,
                            .is_calm = true};

    for (uint32_t i = 0; ask->pinned && i < service->count; i++)
        if (service->targets[i] == ask->pinned && is_candidate(&choice, ask->pinned))
            return service->targets[i];
    if (!route->is_sticky || !proxy_value(ask->head, "cookie").data)
        return NULL;
    for (uint32_t i = 0; i < service->count; i++)
        if (is_candidate(&choice, service->targets[i]) &&
            cookie_names(ask->head, service->targets[i]))
            return service->targets[i];
    return NULL;
}

/* --- the door */

/* Whether there would be an instance if it had fewer requests. */
static bool is_busy(const struct proxy_service *service, const struct route *route,
                    const struct proxy_ask *ask)
{
    const struct choice choice = {.ask = ask, .tag = route->writes};

    for (uint32_t i = 0; route->max > 0 && i < service->count; i++)
        if (is_candidate(&choice, service->targets[i]))
            return true;
    return false;
}

static const struct proxy_route *route_of_port(const struct proxy *proxy, uint16_t port)
{
    for (uint32_t i = 0; i < proxy->route_count; i++)
        if (proxy->routes[i].route.port == port)
            return &proxy->routes[i];
    return NULL;
}

unsigned proxy_ports(struct proxy *proxy, instant now, struct proxy_port *ports, unsigned max)
{
    unsigned count = 0;

    for (uint32_t i = 0; proxy_refresh(proxy, now) && i < proxy->route_count && count < max; i++) {
        const struct route *route = &proxy->routes[i].route;

        if (route->port > 0)
            ports[count++] = (struct proxy_port){route->port, route->proxy_protocol};
    }
    return count;
}

enum proxy_verdict proxy_choose(struct proxy *proxy, const struct proxy_ask *ask,
                                struct proxy_way *way)
{
    const struct proxy_route *found = NULL;
    const struct proxy_service *service;

    *way = (struct proxy_way){0};
    if (proxy_refresh(proxy, ask->now))
        found = ask->port ? route_of_port(proxy, ask->port) : proxy_route_of(proxy, ask->head);
    if (!found)
        return PROXY_NO_ROUTE;
    service = &proxy->services[found->service];
    way->service = service->name;
    way->tally = service->tally;
    way->backend = &found->route.backend;
    way->is_hedged = found->route.is_hedged;
    way->target = bound_target(service, &found->route, ask);
    way->is_bound = way->target != NULL;
    if (way->target)
        return PROXY_FOUND;
    way->target = proxy_pick(proxy, service, &found->route, ask);
    if (found->route.is_sticky && (proxy_is_safe(ask->head) || found->route.writes.size == 0))
        way->cookie_path = found->route.path;
    if (way->target)
        return PROXY_FOUND;
    return is_busy(service, &found->route, ask) ? PROXY_BUSY : PROXY_NO_INSTANCE;
}

/* --- what is learned */

void proxy_begun(struct proxy_target *target)
{
    target->open++;
}

/* The latency is a peak that wears off. An instance that stands still now and then answers most
 * requests at once: by an average it would get the next ones, too. */
void proxy_answered(struct proxy_target *target, uint32_t us, instant now)
{
    uint64_t known = target->latency_us, age = now - target->heard;

    us = us > 0 ? us : 1;
    target->spoke = now;
    target->tally->us += us;
    if (known > us && age < PEAK_US) {
        uint64_t less = (known - us) * age / PEAK_US;

        if (less == 0)
            return; /* too little to be counted: until the next answer it is more */
        us = (uint32_t)(known - less);
    }
    target->latency_us = us;
    target->heard = now;
}

/* Requests wear off as time goes by: where they come evenly PACE_US full of them are left. */
static uint64_t paced_left(const struct proxy_target *target, instant now)
{
    uint64_t age = now - target->ended;

    return age < PACE_US ? target->paced - target->paced * age / PACE_US : 0;
}

uint32_t proxy_pace(const struct proxy_target *target, instant now)
{
    return (uint32_t)((paced_left(target, now) * INSTANT_S(1) / PACE_US + PACE / 2) / PACE);
}

void proxy_ended(struct proxy_target *target, enum proxy_outcome outcome, instant now)
{
    target->open--;
    if (outcome != PROXY_LEFT) {
        target->paced = paced_left(target, now) + PACE;
        target->ended = now;
    }
    target->tally->answered += outcome == PROXY_ANSWERED;
    target->tally->failed += outcome == PROXY_FAILED;
    if (outcome == PROXY_ANSWERED)
        target->fails = target->ejections = 0;
    if (outcome != PROXY_FAILED || is_ejected(target, now))
        return;
    if (target->fails < FAILS_MAX)
        target->fails++;
    if (target->fails < FAILS_MAX)
        return;
    target->ejected_until = now + (EJECTED_US << target->ejections);
    if (target->ejections < EJECTED_DOUBLINGS)
        target->ejections++;
}
