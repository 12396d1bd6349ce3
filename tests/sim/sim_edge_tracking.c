/* sim_edge_tracking.c: the workload of the profile `tracking`. Redis clients cache what they read,
 * and drop it when CLIENT TRACKING invalidates it. Each key is written only a few times, so that a
 * later write does not hide a missed invalidation. Clients with NOLOOP also increment keys, and
 * apply that to their cache, so they go wrong if their own change hides that of another client.
 *
 *   F24 when the writes and faults have ended, every value in the cache of a connected client is
 *       the current value of its key */
#include "sim_edge.h"

#define WRITES_PER_KEY 3u
#define OWN_INCREMENT 100000
#define KEYS_MAX (FRONT_IDS_MAX / WRITES_PER_KEY + 2)
#define DELIVERY_US INSTANT_S(8) /* after which every invalidation has arrived */

/* The ranks of the clients. The others write, and rank 0 also makes the final reads. */
enum { RANK_RESP3 = 1, RANK_OPTIN, RANK_BCAST, RANK_REDIRECT, RANK_SUBSCRIBER };

struct tracking_cache {
    uint32_t session;        /* of the connection that has filled it; 0: tracking is off */
    uint32_t target_session; /* RANK_REDIRECT: of the subscriber's connection */
    struct tracking_entry {
        bool is_cached;
        bool is_invalidated; /* since the last read was sent */
        int64_t value;
    } entries[KEYS_MAX];
};

struct tracking_state {
    struct tracking_cache caches[RANK_SUBSCRIBER];
    int64_t subscriber_id; /* CLIENT ID */
    uint32_t writes;
};

static struct tracking_cache *tracking_cache_of(const struct front_client *client)
{
    struct tracking_state *state = client->state;

    return &state->caches[client->rank == RANK_SUBSCRIBER ? RANK_REDIRECT : client->rank];
}

/* Returns whether a client may use its cache, which it discards when a connection is lost. */
static bool tracking_is_on(const struct front_client *client)
{
    const struct tracking_cache *cache = tracking_cache_of(client);
    const struct front_client *target = client + 1;

    return client->conn && cache->session == client->session &&
           (client->rank != RANK_REDIRECT ||
            (target->on_push && cache->target_session == target->session));
}

/* The last element of a push or a message is the list of keys, or null for all keys. */
static void tracking_on_invalidate(struct front_client *client, uint32_t tag,
                                   const struct front_reply *reply)
{
    static const struct tracking_entry dropped = {.is_invalidated = true};
    const json_t *keys = json_array_get(reply->value, json_array_size(reply->value) - 1);
    struct tracking_entry *entries = tracking_cache_of(client)->entries;

    (void)tag;
    for (uint32_t i = 0; json_is_null(keys) && i < KEYS_MAX; i++)
        entries[i] = dropped;
    for (size_t i = 0; i < json_array_size(keys); i++)
        entries[strtoul(front_text(json_array_get(keys, i)) + 1, NULL, 10)] = dropped;
}

static void tracking_on_id(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)tag;
    ((struct tracking_state *)client->state)->subscriber_id = front_number(reply->value);
}

static void tracking_on_start(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    client->must_close |= reply->outcome != FRONT_DONE;
    if (client->must_close)
        return;
    if (client->rank == RANK_SUBSCRIBER)
        client->on_push = tracking_on_invalidate;
    else
        *tracking_cache_of(client) = (struct tracking_cache){client->session, tag, {{0}}};
}

/* With REDIRECT, an invalidation can overtake the reply on the other connection. */
static void tracking_on_read(struct front_client *client, uint32_t key,
                             const struct front_reply *reply)
{
    struct tracking_entry *entry = &tracking_cache_of(client)->entries[key];
    const json_t *value =
        json_is_array(reply->value) ? json_array_get(reply->value, 0) : reply->value;

    if (reply->outcome != FRONT_DONE || (client->rank == RANK_REDIRECT && entry->is_invalidated))
        return;
    *entry = (struct tracking_entry){.is_cached = true, .value = front_number(value)};
    client->successes++;
}

static bool tracking_is_noloop(const struct front_client *client)
{
    return client->rank != RANK_REDIRECT && (client->front->sim->seed / 2 + client->rank) % 2;
}

static void tracking_on_increment(struct front_client *client, uint32_t key,
                                  const struct front_reply *reply)
{
    struct tracking_entry *entry = &tracking_cache_of(client)->entries[key];

    entry->is_cached &= reply->outcome == FRONT_DONE;
    entry->value += OWN_INCREMENT;
}

static void tracking_start(struct front_client *client)
{
    const struct tracking_state *state = client->state;
    const struct front_client *target = client + 1;

    client->on_resp3_push = tracking_on_invalidate;
    if (client->rank != RANK_REDIRECT) {
        front_resp(client, FRONT_IGNORE, "HELLO 3");
        front_resp(client, FRONT_ON(tracking_on_start, 0), "CLIENT TRACKING ON%s%s",
                   tracking_is_noloop(client) ? " NOLOOP" : "",
                   client->rank == RANK_OPTIN   ? " OPTIN"
                   : client->rank == RANK_BCAST ? " BCAST PREFIX t"
                                                : "");
    } else if (target->on_push && target->peer == client->peer) {
        front_resp(client, FRONT_ON(tracking_on_start, target->session),
                   "CLIENT TRACKING ON REDIRECT %lld", (long long)state->subscriber_id);
    } else {
        front_client_disconnect(client); /* it needs the peer of the subscriber */
    }
}

static void tracking_read(struct front_client *client, uint32_t key)
{
    static const char *const forms[][2] = {{"GET t", ""},
                                           {"MGET t", " t0"},
                                           {"EVAL return\tredis.call('GET',KEYS[1]) 1 t", ""},
                                           {"EVAL return\tredis.call('GET','t", "') 0"}};
    const char *const *form = forms[front_pick(client, FRONT_COUNT(forms))];
    struct tracking_entry *entry = &tracking_cache_of(client)->entries[key];

    if (entry->is_cached && tracking_is_noloop(client) && entry->value < OWN_INCREMENT) {
        front_resp(client, FRONT_ON(tracking_on_increment, key), "INCRBY t%u %d", key,
                   OWN_INCREMENT);
        return;
    }
    if (entry->is_cached) {
        client->successes++;
        return;
    }
    entry->is_invalidated = false;
    if (client->rank == RANK_OPTIN)
        front_resp(client, FRONT_IGNORE, "CLIENT CACHING YES");
    front_resp(client, FRONT_ON(tracking_on_read, key), "%s%u%s", form[0], key, form[1]);
}

static void tracking_write(struct front_client *client, uint32_t key, uint32_t value)
{
    switch (front_pick(client, 5)) {
    case 0:
        front_resp(client, FRONT_IGNORE, "DEL t%u", key);
        break;
    case 1:
        front_resp(client, FRONT_IGNORE, "MSET t%u %u t%u %u", key, value, key + 1, value);
        break;
    case 2:
        front_resp(client, FRONT_IGNORE, "SET t%u %u PX 300", key, value);
        break;
    default:
        front_resp(client, FRONT_IGNORE, "INCRBY t%u %u", key, value);
    }
}

static void tracking_next(struct front_client *client)
{
    struct tracking_state *state = client->state;
    uint32_t key = state->writes / WRITES_PER_KEY;

    if (client->rank == RANK_SUBSCRIBER) {
        if (client->on_push)
            return;
        front_resp(client, FRONT_ON(tracking_on_id, 0), "CLIENT ID");
        front_resp(client, FRONT_ON(tracking_on_start, 0), "SUBSCRIBE __redis__:invalidate");
    } else if (client->rank == 0 || client->rank > RANK_SUBSCRIBER) {
        ensure(state->writes < FRONT_IDS_MAX);
        tracking_write(client, key, ++state->writes);
    } else if (tracking_is_on(client)) {
        tracking_read(client, key);
    } else {
        tracking_start(client);
    }
}

static void tracking_ask(struct front_client *client, uint32_t key)
{
    front_resp(client, FRONT_ON(front_keep, 0), "GET t%u", key);
}

/* The first pause lets keys expire. A final read can cause an invalidation too, if it finds an
 * expired key, so the caches are checked after a second pause. */
static void tracking_audit(struct front_client *first)
{
    const struct tracking_state *state = first->state;
    struct sim *sim = first->front->sim;
    uint32_t count = state->writes / WRITES_PER_KEY + 1;
    int64_t *values = calloc(count, sizeof *values);

    ensure(values != NULL);
    sim_samples(sim, sim->now + INSTANT_S(1));
    for (uint32_t key = 0; key < count && !sim->failure[0]; key++) {
        const struct front_reply *reply = front_await(first, tracking_ask, key);

        values[key] = reply ? front_number(reply->value) : 0;
    }
    sim_samples(sim, sim->now + DELIVERY_US);
    for (const struct front_client *client = first + 1; client < first + RANK_SUBSCRIBER; client++)
        for (uint32_t key = 0; key < count && tracking_is_on(client); key++) {
            const struct tracking_entry *entry = &tracking_cache_of(client)->entries[key];

            if (entry->is_cached && entry->value != values[key])
                sim_fail(sim, "F24: client-%u caches %lld for t%u, whose value is %lld",
                         client->index, (long long)entry->value, key, (long long)values[key]);
        }
    free(values);
}

const struct front_workload FRONT_TRACKING = {"tracking", FRONT_RESP, sizeof(struct tracking_state),
                                              tracking_next, tracking_audit};
