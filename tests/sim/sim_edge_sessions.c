/* sim_edge_sessions.c: the profile `locks`. Consul clients create sessions and compete for one key,
 * with `acquire` or in a transaction. A holder renews its session, works under the lock, and then
 * releases the key, destroys the session, or just disappears. Other clients overwrite the key.
 *
 *   CL1  never two holders: no client acquires the key while another one may still rely on it
 *   CL2  a session exists, and keeps its key, for twice the TTL from its last renewal
 *   CL3  a transaction with check-session fails for a client that does not hold the key, and the
 *       keys of a transaction change together
 *   CL4  CL2 also holds for a session with passing checks, when another peer than its node rejoins
 *   F9  the key of a client that has disappeared becomes free
 *
 * With every fourth seed, each session depends on its node and on a service, and the only fault is
 * that the last peer is cut off until it considers the others dead.
 *
 * A holder counts from when it sent its request, and may rely on the lock until the lock delay
 * after the end of its session is over. */
#include "sim_edge.h"

#include "catalog.h"

#define KEY "/v1/kv/leader"
#define LIFE_US INSTANT_S(2)
#define DRIFT_PERCENT 2u /* the lock delay makes no allowance for fast clocks */

enum sessions_phase { PHASE_NONE, PHASE_READY, PHASE_WAITING, PHASE_HOLDING };

struct sessions_client {
    enum sessions_phase phase;
    char id[40];
    uint64_t delay_us;
    uint32_t node;        /* the peer at which the session was created */
    bool has_check;       /* the failure of a peer may end the session at any time */
    bool may_hold;        /* an attempt to acquire the key had no definite result */
    instant alive_until;  /* the session cannot end before */
    instant relies_until; /* no other client may acquire the key before; 0: it is no holder */
    long long index;      /* of the key, for a blocking query */
};

struct sessions_state {
    struct sessions_client clients[FRONT_CLIENTS_MAX];
    uint32_t serial;
};

static struct sessions_client *sessions_of(struct front_client *client)
{
    return &((struct sessions_state *)client->state)->clients[client->rank];
}

static instant sessions_delay_end(const struct sessions_client *own, instant end)
{
    return end + own->delay_us - (LIFE_US + own->delay_us) * DRIFT_PERCENT / 100;
}

static bool sessions_is_alive(struct front_client *client)
{
    return sessions_of(client)->alive_until > client->front->sim->now;
}

/* Leaves the session to expire. What the client could rely on remains promised. */
static void sessions_abandon(struct sessions_client *own)
{
    own->phase = PHASE_NONE;
}

/* The client has learned that it holds the key, or that its session lasts longer. */
static void sessions_rely(struct front_client *client)
{
    const struct sessions_state *state = client->state;
    struct sessions_client *own = sessions_of(client);
    struct sim *sim = client->front->sim;
    instant until = sessions_delay_end(own, own->alive_until);

    if (own->has_check || until <= sim->now)
        return;
    for (uint32_t i = 0; i < FRONT_CLIENTS_MAX; i++)
        if (i != client->rank && state->clients[i].relies_until > sim->now)
            sim_fail(sim, "CL1: client-%u and client-%u hold the lock at the same time", i,
                     client->rank);
    own->relies_until = until;
}

static void sessions_lost(struct front_client *client, const char *what)
{
    struct sim *sim = client->front->sim;

    if (sessions_is_alive(client))
        sim_fail(sim, "%s: client-%u lost its %s before the TTL was over",
                 sim->plan.has_rejoins ? "CL4" : "CL2", client->rank, what);
    sessions_abandon(sessions_of(client));
}

/* --- replies */

static void sessions_on_create(struct front_client *client, uint32_t tag,
                               const struct front_reply *reply)
{
    struct sessions_client *own = sessions_of(client);

    (void)tag;
    if (reply->status != 200)
        return;
    (void)snprintf(own->id, sizeof own->id, "%s", front_text(json_object_get(reply->value, "ID")));
    own->alive_until = own->has_check ? 0 : client->sent_at + LIFE_US;
    own->may_hold = false;
    own->phase = PHASE_READY;
}

static void sessions_on_renew(struct front_client *client, uint32_t tag,
                              const struct front_reply *reply)
{
    struct sessions_client *own = sessions_of(client);

    (void)tag;
    if (reply->status == 404)
        sessions_lost(client, "session");
    if (reply->status != 200 || own->has_check)
        return;
    own->alive_until = client->sent_at + LIFE_US;
    if (own->phase == PHASE_HOLDING)
        sessions_rely(client);
}

static void sessions_on_acquire(struct front_client *client, uint32_t tag,
                                const struct front_reply *reply)
{
    struct sessions_client *own = sessions_of(client);

    (void)tag;
    if (strstr(reply->body, "invalid session")) {
        sessions_lost(client, "session");
    } else if (reply->outcome != FRONT_DONE) {
        own->may_hold = true;
    } else if (reply->status == 200 && !json_is_false(reply->value)) {
        own->phase = PHASE_HOLDING;
        client->successes++;
        sessions_rely(client);
    } else if (own->phase == PHASE_HOLDING) {
        sessions_lost(client, "key");
    } else {
        own->phase = PHASE_WAITING;
        own->index = 0;
    }
}

static void sessions_on_read(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    struct sessions_client *own = sessions_of(client);
    const json_t *row = json_array_get(reply->value, 0);
    const char *holder = front_text(json_object_get(row, "Session"));

    (void)tag;
    if (reply->outcome != FRONT_DONE)
        return;
    own->index = front_number(json_object_get(row, "ModifyIndex"));
    if (own->phase == PHASE_HOLDING && strcmp(holder, own->id) != 0)
        sessions_lost(client, "key");
    else if (own->phase == PHASE_WAITING && (!holder[0] || strcmp(holder, own->id) == 0))
        own->phase = PHASE_READY;
}

/* A release without a result may still take effect, so the session cannot be used again. */
static void sessions_on_release(struct front_client *client, uint32_t tag,
                                const struct front_reply *reply)
{
    struct sessions_client *own = sessions_of(client);

    (void)tag;
    own->phase = reply->outcome == FRONT_DONE ? PHASE_READY : PHASE_NONE;
    if (json_is_false(reply->value))
        sessions_lost(client, "key");
}

static void sessions_on_work(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    const struct sessions_client *own = sessions_of(client);

    (void)tag;
    if (reply->status == 409 && own->phase == PHASE_HOLDING)
        sessions_lost(client, "key");
    else if (reply->status == 200 && own->phase != PHASE_HOLDING && !own->may_hold)
        sim_fail(client->front->sim, "CL3: client-%u wrote without the lock", client->rank);
}

static void sessions_on_pair(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    const json_t *results = json_object_get(reply->value, "Results");
    int64_t flags[2];

    (void)tag;
    for (size_t i = 0; i < 2; i++)
        flags[i] = front_number(
            json_object_get(json_object_get(json_array_get(results, i), "KV"), "Flags"));
    if (flags[0] != flags[1])
        sim_fail(client->front->sim, "CL3: client-%u read a part of a transaction: %s",
                 client->rank, reply->body);
}

/* Unlike FRONT_IGNORE, this keeps the connection after an error. */
static void sessions_on_info(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    (void)client;
    (void)tag;
    (void)reply;
}

/* --- requests */

/* Registers the client's service, makes its check pass, and adds that check to `session`. */
static void sessions_register(struct front_client *client, char *session)
{
    char body[FRONT_TEXT_SIZE] = "";

    front_add(body, "{\"Name\":\"s%u\",\"Check\":{\"TTL\":\"1h\"}}", client->rank);
    front_http(client, FRONT_IGNORE, body, "PUT /v1/agent/service/register");
    front_http(client, FRONT_IGNORE, "", "PUT /v1/agent/check/pass/service:s%u", client->rank);
    front_add(session, ",\"ServiceChecks\":[{\"ID\":\"service:s%u\"}]", client->rank);
}

/* The client takes a new session when nothing is promised to the old one any more. */
static void sessions_create(struct front_client *client)
{
    static const uint32_t delays_ms[] = {0, 0, 300, 1500};
    struct sessions_client *own = sessions_of(client);
    struct prng *rng = &client->front->rng;
    uint32_t delay_ms = delays_ms[prng_below(rng, FRONT_COUNT(delays_ms))];
    const struct sim *sim = client->front->sim;
    char body[FRONT_TEXT_SIZE] = "";

    if (own->relies_until > sim->now) {
        client->rest_until = own->relies_until;
        return;
    }
    own->delay_us = INSTANT_MS(delay_ms);
    own->node = client->peer;
    own->has_check = sim->plan.has_rejoins ? own->node == sim->node_count - 1 : client->rank == 5;
    front_add(body, "{\"TTL\":\"1s\",\"LockDelay\":\"%ums\",\"Behavior\":\"%s\"", delay_ms,
              prng_chance(rng, 1, 2) ? "release" : "delete");
    if (sim->plan.has_rejoins)
        sessions_register(client, body);
    else if (!own->has_check)
        front_add(body, ",\"Checks\":[]");
    front_add(body, "}");
    front_http(client, FRONT_ON(sessions_on_create, 0), body, "PUT /v1/session/create");
}

static void sessions_acquire(struct front_client *client)
{
    const char *id = sessions_of(client)->id;
    char body[FRONT_TEXT_SIZE] = "";

    front_add(body, "[{\"KV\":{\"Verb\":\"lock\",\"Key\":\"leader\",\"Session\":\"%s\"}}]", id);
    if (prng_chance(&client->front->rng, 1, 4))
        front_http(client, FRONT_ON(sessions_on_acquire, 0), body, "PUT /v1/txn");
    else
        front_http(client, FRONT_ON(sessions_on_acquire, 0), "x", "PUT " KEY "?acquire=%s", id);
}

static void sessions_work(struct front_client *client)
{
    uint32_t serial = ++((struct sessions_state *)client->state)->serial;
    char body[FRONT_TEXT_SIZE] = "";

    front_add(body, "[{\"KV\":{\"Verb\":\"check-session\",\"Key\":\"leader\",\"Session\":\"%s\"}}",
              sessions_of(client)->id);
    for (unsigned i = 0; i < 2; i++)
        front_add(body, ",{\"KV\":{\"Verb\":\"set\",\"Key\":\"pair/%u\",\"Flags\":%u}}", i, serial);
    front_add(body, "]");
    front_http(client, FRONT_ON(sessions_on_work, 0), body, "PUT /v1/txn");
}

static void sessions_leave(struct front_client *client, uint64_t how)
{
    struct sessions_client *own = sessions_of(client);
    instant now = client->front->sim->now;

    if (how < 5) {
        own->relies_until = 0;
        front_http(client, FRONT_ON(sessions_on_release, 0), "", "PUT " KEY "?release=%s", own->id);
        return;
    }
    sessions_abandon(own);
    if (how == 5)
        return;
    own->relies_until = instant_min(own->relies_until, sessions_delay_end(own, now));
    if (how == 6 && client->front->sim->plan.has_rejoins && client->peer == own->node) {
        front_http(client, FRONT_IGNORE, "", "PUT /v1/agent/check/fail/service:s%u", client->rank);
        client->rest_until = now + INSTANT_S(2);
        return;
    }
    front_http(client, FRONT_IGNORE, "", "PUT /v1/session/destroy/%s", own->id);
}

static void sessions_next(struct front_client *client)
{
    static const char pair[] = "[{\"KV\":{\"Verb\":\"get-or-empty\",\"Key\":\"pair/0\"}},"
                               "{\"KV\":{\"Verb\":\"get-or-empty\",\"Key\":\"pair/1\"}}]";
    struct sessions_client *own = sessions_of(client);
    const struct sim *sim = client->front->sim;
    uint64_t how = prng_below(&client->front->rng, 16);

    if (sim->plan.has_rejoins && client->peer == sim->node_count - 1 && how > 0) {
        /* Makes the rejoining peer judge a session of another client, also between bursts. */
        const struct sessions_state *state = client->state;
        const struct sessions_client *other = &state->clients[how % client->front->client_count];

        front_http(client, FRONT_ON(sessions_on_info, 0), "", "GET /v1/session/info/%s",
                   other->id[0] ? other->id : "none");
        client->rest_until = sim->now + INSTANT_MS(50);
        client->step = 1;
        return;
    }
    if (own->phase == PHASE_NONE)
        sessions_create(client);
    else if (how >= 14)
        front_http(client, FRONT_ON(sessions_on_renew, 0), "", "PUT /v1/session/renew/%s", own->id);
    else if (how == 13)
        sessions_work(client);
    else if (how == 12 && own->phase != PHASE_HOLDING)
        front_http(client, FRONT_ON(sessions_on_pair, 0), pair, "PUT /v1/txn");
    else if (how == 11 && own->phase != PHASE_READY)
        front_http(client, FRONT_IGNORE, "overwritten", "PUT " KEY);
    else if (own->phase == PHASE_HOLDING && how < 8)
        sessions_leave(client, how);
    else if (own->phase == PHASE_READY || how == 10)
        sessions_acquire(client);
    else if (own->phase == PHASE_WAITING && how < 2)
        front_http(client, FRONT_ON(sessions_on_read, 0), "", "GET " KEY "?index=%lld&wait=1200ms",
                   own->index);
    else
        front_http(client, FRONT_ON(sessions_on_read, 0), "", "GET " KEY "%s",
                   how == 9 ? "?recurse" : "");
    client->step = own->phase == PHASE_HOLDING || own->phase == PHASE_READY ? how % 4 != 0 : 0;
}

/* --- the profile */

static const struct front_workload SESSIONS = {"sessions", FRONT_CONSUL,
                                               sizeof(struct sessions_state), sessions_next, NULL};

static void sessions_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed, plan);
    plan->safety_s = 12;
    plan->has_rejoins = seed % 4 == 3;
    if (!plan->has_rejoins)
        return;
    plan->peers = plan->hosts = 3 + (uint32_t)(seed / 4 % 2);
    plan->replicas = 3;
    plan->network = PROFILE_LOCAL;
    plan->delay_min_us = 200;
    plan->loss = plan->corrupt = plan->reset = plan->slow = plan->sync_fail = plan->elastic = 0;
    plan->is_calm = false;
    plan->fault_every_ms = 1000;
    plan->safety_s = 30;
}

/* Cuts the last peer off. Once it considers all others dead, each call restores one of its links.
 */
static bool sessions_fault(struct sim *sim)
{
    uint32_t last = sim->node_count - 1, cut = 0, alive = 0;
    const struct catalog *catalog;

    if (!sim->plan.has_rejoins)
        return false;
    catalog = node_catalog(sim->nodes[last].node);
    for (uint32_t i = 0; i < catalog_peer_count(catalog); i++)
        alive += catalog_peer_at(catalog, i)->is_alive;
    while (cut < last && sim->cut[last][cut])
        cut++;
    if (cut == 0 && alive == sim->node_count)
        for (uint32_t i = 0; i < last; i++)
            sim->cut[last][i] = sim->cut[i][last] = true;
    else if (cut > 0 && (cut < last || alive == 1))
        sim->cut[last][cut - 1] = sim->cut[cut - 1][last] = false;
    return true;
}

static void sessions_start(struct sim *sim)
{
    struct front *front = front_open(sim);

    front->think_us += 20000;
    if (sim->plan.has_rejoins) {
        front->hang_ups = 0; /* the failure of a check must not overtake the next session */
        front->is_clustered = false;
    }
    front_add_clients(front, &SESSIONS, (uint32_t)prng_between(&front->rng, 3, 6));
    front_make_strong(front);
}

const struct sim_profile SIM_LOCKS = {.name = "locks",
                                      .draw = sessions_draw,
                                      .start = sessions_start,
                                      .run = front_run,
                                      .fault = sessions_fault,
                                      .act = front_act,
                                      .reply = front_reply,
                                      .lost = front_lost,
                                      .close = front_close};
