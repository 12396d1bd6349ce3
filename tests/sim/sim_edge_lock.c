/* sim_edge_lock.c: HTTP clients that compete for one lock of /v1/locks. A holder renews the lock,
 * writes under its fencing token, and releases it. Sometimes it stalls until the lock has expired.
 * The other clients also try to delete the lock's key.
 *
 *   F10  two clients never hold the lock at the same time, and the tokens of its holders increase
 *   F11  a write with a token is refused once a greater token has been granted
 *
 * As docs/reference/locks.md prescribes, a holder counts the TTL from when it sent its last good
 * request. */
#include "sim_edge.h"

#define LOCK_PATH "/v1/locks/" FRONT_NS "/mutex"
#define TTL_US INSTANT_S(1)

enum lock_step { LOCK_IDLE, LOCK_GRANTED };

struct lock_holder {
    unsigned long long token;
    instant until; /* it may rely on the lock before this time */
};

struct lock_state {
    struct lock_holder holders[FRONT_CLIENTS_MAX];
    unsigned long long held;    /* the token of the latest client that could rely on the lock */
    unsigned long long granted; /* the greatest token that any client has received */
};

static struct lock_holder *lock_holder_of(struct front_client *client)
{
    return &((struct lock_state *)client->state)->holders[client->rank];
}

/* The lock has been granted or renewed. A late reply gives the client nothing to rely on. */
static void lock_confirm(struct front_client *client)
{
    struct lock_state *lock = client->state;
    struct lock_holder *holder = lock_holder_of(client);
    struct sim *sim = client->front->sim;

    holder->until = client->sent_at + TTL_US;
    if (holder->until <= sim->now)
        return;
    for (const struct lock_holder *other = lock->holders; other < lock->holders + FRONT_CLIENTS_MAX;
         other++)
        if (other != holder && other->until > sim->now)
            sim_fail(sim, "F10: the tokens %llu and %llu hold the lock at the same time",
                     other->token, holder->token);
    if (holder->token < lock->held)
        sim_fail(sim, "F10: token %llu holds the lock after token %llu", holder->token, lock->held);
    lock->held = holder->token;
    client->successes++;
}

static void lock_on_acquire(struct front_client *client, uint32_t tag,
                            const struct front_reply *reply)
{
    struct lock_state *lock = client->state;
    struct lock_holder *holder = lock_holder_of(client);

    (void)tag;
    if (reply->status != 201)
        return;
    holder->token = strtoull(front_text(json_object_get(reply->value, "token")), NULL, 10);
    if (holder->token == lock->granted)
        sim_fail(client->front->sim, "F10: token %llu was granted twice", holder->token);
    lock->granted = holder->token > lock->granted ? holder->token : lock->granted;
    client->step = LOCK_GRANTED;
    lock_confirm(client);
}

static void lock_on_renew(struct front_client *client, uint32_t tag,
                          const struct front_reply *reply)
{
    struct front *front = client->front;

    (void)tag;
    if (reply->status == 410 && lock_holder_of(client)->until > front->sim->now)
        sim_fail(front->sim, "F10: token %llu lost the lock before its TTL was over",
                 lock_holder_of(client)->token);
    if (reply->status == 200)
        lock_confirm(client);
    else
        client->step = LOCK_IDLE;
    client->rest_until =
        front->sim->now + (prng_chance(&front->rng, 1, 6) ? prng_below(&front->rng, 3 * TTL_US)
                                                          : prng_below(&front->rng, TTL_US / 10));
}

static void lock_on_write(struct front_client *client, uint32_t is_outdated,
                          const struct front_reply *reply)
{
    if (is_outdated && reply->status / 100 == 2)
        sim_fail(client->front->sim, "F11: token %llu wrote after a greater one had been granted",
                 lock_holder_of(client)->token);
}

/* The reply does not matter: F10 fails if the deletion has ended the lock. */
static void lock_on_delete(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    (void)client, (void)tag, (void)reply;
}

static void lock_next(struct front_client *client)
{
    const struct lock_state *lock = client->state;
    struct lock_holder *holder = lock_holder_of(client);
    uint64_t how = prng_below(&client->front->rng, 5);

    if (client->step == LOCK_IDLE && how == 4) {
        front_http(client, FRONT_ON(lock_on_delete, 0), "", "DELETE /v1/kv/" FRONT_NS "%s",
                   client->rank % 2 ? "/mutex\r\nIf-Match: *" : "?prefix=mutex&confirm=" FRONT_NS);
    } else if (client->step == LOCK_IDLE) {
        holder->until = 0;
        front_http(client, FRONT_ON(lock_on_acquire, 0), "client",
                   "POST " LOCK_PATH "?ttl=1s&wait=%ums", how == 0 ? 0u : 800u);
    } else if (how < 2) {
        front_http(client, FRONT_ON(lock_on_renew, 0), "", "PUT " LOCK_PATH "?token=%llu",
                   holder->token);
    } else if (how < 4) { /* to a shared key, or to one that has seen no other holder */
        front_http(client, FRONT_ON(lock_on_write, holder->token < lock->granted), "data",
                   "PUT /v1/kv/" FRONT_NS "/guarded%u?fence=" FRONT_NS "/mutex:%llu",
                   how == 2 ? 0 : client->index + 1, holder->token);
    } else {
        holder->until = 0;
        client->step = LOCK_IDLE;
        front_http(client, FRONT_IGNORE, "", "DELETE " LOCK_PATH "?token=%llu", holder->token);
    }
}

const struct front_workload FRONT_LOCK = {"lock", FRONT_HTTP, sizeof(struct lock_state), lock_next,
                                          NULL};
