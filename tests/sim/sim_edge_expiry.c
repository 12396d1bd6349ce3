/* sim_edge_expiry.c: Redis clients that fill a small cache with short TTLs, so that several
 * proposers find a key expired at the same time, and others that subscribe to its events.
 *
 *   F22 a subscriber that stays connected receives one `expired` between two values of a key that
 *       is only set with NX. In a LAN without faults it stays connected. A key's first event is
 *       not compared, because its change may predate the subscription. */
#include "sim_edge.h"

#define EXPIRY_SUBSCRIBERS 2u
#define EXPIRY_KEYS 3u
#define EXPIRY_DETECT_US INSTANT_S(7)

struct expiry_state {
    struct expiry_subscriber {
        uint32_t subscriptions;
        char last[EXPIRY_KEYS]; /* the first letter of each key's last event; '?': its first */
        instant repeated;       /* when an event was that of its predecessor; 0: never */
    } subscribers[EXPIRY_SUBSCRIBERS];
    uint32_t missing[FRONT_CLIENTS_MAX]; /* the key that each client has not found */
};

static void expiry_on_event(struct front_client *client, uint32_t tag,
                            const struct front_reply *reply)
{
    struct expiry_subscriber *subscriber =
        &((struct expiry_state *)client->state)->subscribers[client->rank];
    const char *key = strchr(front_text(json_array_get(reply->value, 2)), ':') + 1;
    char *last = &subscriber->last[key[1] - '0'];
    char event = front_text(json_array_get(reply->value, 3))[0];

    (void)tag;
    if (event == *last && subscriber->repeated == 0)
        subscriber->repeated = client->front->sim->now;
    *last = *last ? event : (char)'?';
}

static void expiry_on_subscribe(struct front_client *client, uint32_t tag,
                                const struct front_reply *reply)
{
    struct expiry_subscriber *subscriber =
        &((struct expiry_state *)client->state)->subscribers[client->rank];

    (void)tag;
    client->must_close |= reply->outcome != FRONT_DONE;
    if (client->must_close)
        return;
    *subscriber = (struct expiry_subscriber){.subscriptions = subscriber->subscriptions + 1};
    client->on_push = expiry_on_event;
}

static void expiry_on_get(struct front_client *client, uint32_t key,
                          const struct front_reply *reply)
{
    ((struct expiry_state *)client->state)->missing[client->rank] = key;
    client->step = reply->outcome == FRONT_DONE && json_is_null(reply->value);
    client->successes += reply->outcome == FRONT_DONE;
}

static void expiry_next(struct front_client *client)
{
    const struct expiry_state *state = client->state;
    uint32_t key = (uint32_t)prng_below(&client->front->rng, EXPIRY_KEYS);

    if (client->rank < EXPIRY_SUBSCRIBERS) {
        if (client->on_push)
            return;
        front_resp(client, FRONT_IGNORE, "CONFIG SET notify-keyspace-events K$x");
        front_resp(client, FRONT_ON(expiry_on_subscribe, 0), "PSUBSCRIBE __keyspace@0__:*");
    } else if (client->step || client->rank == EXPIRY_SUBSCRIBERS) {
        front_resp(client, FRONT_IGNORE, "SET k%u 1 NX PX 100",
                   client->step ? state->missing[client->rank] : key);
        client->step = 0;
    } else {
        front_resp(client, FRONT_ON(expiry_on_get, key), "GET k%u", key);
    }
}

static void expiry_audit(struct front_client *first)
{
    struct sim *sim = first->front->sim;
    instant end = sim->now;

    sim_samples(sim, end + EXPIRY_DETECT_US);
    for (const struct front_client *client = first; client < first + EXPIRY_SUBSCRIBERS; client++) {
        const struct expiry_subscriber *subscriber =
            &((const struct expiry_state *)client->state)->subscribers[client->rank];

        if (client->on_push && subscriber->repeated > 0 && subscriber->repeated <= end)
            sim_fail(sim, "F22: client-%u has received the same event twice in a row at %.6f",
                     client->index, (double)subscriber->repeated / 1e6);
        if (sim->plan.is_calm && sim->plan.network != PROFILE_WAN && first->front->hang_ups == 0 &&
            (!client->on_push || subscriber->subscriptions > 1))
            sim_fail(sim, "F22: client-%u was disconnected although nothing has failed",
                     client->index);
    }
}

const struct front_workload FRONT_EXPIRY = {"expiry", FRONT_RESP, sizeof(struct expiry_state),
                                            expiry_next, expiry_audit};
