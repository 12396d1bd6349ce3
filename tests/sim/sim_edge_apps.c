/* sim_edge_apps.c: the profile `apps`. Two applications use the same key and channel names through
 * Redis and HTTP, and try each other's keys. An operator drains peers, which moves the sequencers
 * of their databases.
 *
 *   U12 an application receives only its own values and messages, and no request for the keys of
 *       another one succeeds
 *   U13 while peers drain, an INCR returns more than any that was acknowledged before it was sent
 *   U14 a token for an application's data ends at all peers if it was created before a removal
 *
 * A client belongs to the application `rank % APPS`, whose name is the value of its keys. */
#include "sim_edge.h"

#define APPS 2u
#define BRIEF_TOKENS 400u

static const char *const NAMES[APPS] = {"shop", "shop-2"};

struct apps_state {
    char tokens[APPS][80];
    int64_t acknowledged[APPS], sent[APPS]; /* the greatest result of INCR; their number */
    int64_t floors[FRONT_CLIENTS_MAX];      /* `acknowledged` when the client sent its INCR */
    uint32_t sessions[FRONT_CLIENTS_MAX];   /* in which the client has authenticated */
};

static struct apps_state *apps_state(const struct front_client *client)
{
    return client->front->clients[0].state;
}

static void apps_check_own(struct front_client *client, const char *value)
{
    if (value[0] && strcmp(value, NAMES[client->rank % APPS]) != 0)
        sim_fail(client->front->sim, "U12: %s received %s", NAMES[client->rank % APPS], value);
}

/* --- Redis */

static void apps_on_auth(struct front_client *client, uint32_t tag, const struct front_reply *reply)
{
    (void)tag;
    if (strcmp(front_text(reply->value), "OK") == 0)
        apps_state(client)->sessions[client->index] = client->session;
}

static void apps_on_get(struct front_client *client, uint32_t tag, const struct front_reply *reply)
{
    (void)tag;
    apps_check_own(client, front_text(reply->value));
}

static void apps_on_incr(struct front_client *client, uint32_t app, const struct front_reply *reply)
{
    struct apps_state *state = apps_state(client);
    int64_t count = json_integer_value(reply->value);

    if (!json_is_integer(reply->value))
        return;
    client->successes++;
    client->front->sim->exercised[FEATURE_APPLICATIONS]++;
    if (count <= state->floors[client->index] || count > state->sent[app])
        sim_fail(client->front->sim, "U13: INCR of %s returned %lld, expected %lld to %lld",
                 NAMES[app], (long long)count, (long long)state->floors[client->index] + 1,
                 (long long)state->sent[app]);
    if (count > state->acknowledged[app])
        state->acknowledged[app] = count;
}

static void apps_on_push(struct front_client *client, uint32_t tag, const struct front_reply *reply)
{
    (void)tag;
    if (strcmp(front_text(json_array_get(reply->value, 0)), "pmessage") == 0)
        apps_check_own(client, front_text(json_array_get(reply->value, 3)));
}

static void apps_next_redis(struct front_client *client)
{
    struct apps_state *state = apps_state(client);
    uint32_t app = client->rank % APPS;

    if (state->sessions[client->index] != client->session) {
        front_resp(client, FRONT_ON(apps_on_auth, 0), "AUTH %s", state->tokens[app]);
    } else if (client->rank >= 2 * APPS && !client->on_push) {
        client->on_push = apps_on_push;
        front_resp(client, FRONT_IGNORE, "PSUBSCRIBE *");
    } else if (client->rank < 2 * APPS) {
        state->floors[client->index] = state->acknowledged[app];
        state->sent[app]++;
        front_resp(client, FRONT_ON(apps_on_incr, app), "INCR count");
        front_resp(client, FRONT_ON(apps_on_get, 0), "GET owner");
        front_resp(client, FRONT_IGNORE, "SET owner %s", NAMES[app]);
        front_resp(client, FRONT_IGNORE, "PUBLISH news %s", NAMES[app]);
    }
}

/* --- HTTP */

static void apps_on_read(struct front_client *client, uint32_t app, const struct front_reply *reply)
{
    bool is_own = app == client->rank % APPS;

    client->successes += is_own && reply->status == 200;
    if (reply->status == 200)
        apps_check_own(client, reply->body);
    if (!is_own && (reply->status / 100 == 2 || reply->status == 404))
        sim_fail(client->front->sim, "U12: a request for a key of %s got %u", NAMES[app],
                 reply->status);
}

static void apps_next_http(struct front_client *client)
{
    uint32_t app = (uint32_t)prng_below(&client->front->rng, APPS), own = client->rank % APPS;

    front_http(client, FRONT_ON(apps_on_read, app), "",
               "%s /v1/kv/%s_db0/owner\r\nAuthorization: Bearer %s",
               app != own && prng_chance(&client->front->rng, 1, 2) ? "DELETE" : "GET", NAMES[app],
               apps_state(client)->tokens[own]);
}

/* --- the operator, who has the cluster's token */

static void apps_on_drain(struct front_client *client, uint32_t tag,
                          const struct front_reply *reply)
{
    (void)tag;
    client->successes += reply->status == 204;
    client->must_close = true; /* so that the next request may reach another peer */
    client->rest_until = client->front->sim->now + INSTANT_MS(100);
}

static void apps_next_drain(struct front_client *client)
{
    front_http(client, FRONT_ON(apps_on_drain, 0), "", "%s /v1/self/drain",
               prng_chance(&client->front->rng, 1, 3) ? "POST" : "DELETE");
}

static void apps_ask_token(struct front_client *client, uint32_t tag)
{
    front_http(client, FRONT_ON(front_keep, tag), "{\"name\":\"ops\",\"scopes\":[\"admin\"]}",
               "POST /v1/tokens");
}

static void apps_ask_app(struct front_client *client, uint32_t app)
{
    front_http(client, FRONT_ON(front_keep, app), "", "POST /v1/apps/%s", NAMES[app]);
}

static void apps_ask_end_history(struct front_client *client, uint32_t app)
{
    front_http(client, FRONT_ON(front_keep, app), "{\"history\":\"off\"}",
               "PATCH /v1/namespaces/%s_db0", NAMES[app]);
}

/* Applications keep history, and the final checks of `all` require that none is left. */
static void apps_end_history(struct front_client *client)
{
    for (uint32_t app = 0; app < APPS; app++)
        (void)front_await(client, apps_ask_end_history, app);
}

/* --- one operator adds and removes a third application, while others create tokens for its data */

struct brief_state {
    char tokens[BRIEF_TOKENS][TOKEN_TEXT_SIZE];
    uint32_t count, ended; /* the first `ended` were created before a removal that succeeded */
    bool is_added;
};

static void brief_on_token(struct front_client *client, uint32_t tag,
                           const struct front_reply *reply)
{
    struct brief_state *state = client->state;

    (void)tag;
    client->successes += reply->status == 201;
    client->must_close = true;
    client->rest_until = client->front->sim->now + INSTANT_MS(150);
    if (reply->status == 201 && state->count < BRIEF_TOKENS)
        (void)snprintf(state->tokens[state->count++], TOKEN_TEXT_SIZE, "%s",
                       front_text(json_object_get(reply->value, "token")));
}

/* `before` is 0 for an addition, and else one more than the number of tokens at the removal. */
static void brief_on_change(struct front_client *client, uint32_t before,
                            const struct front_reply *reply)
{
    struct brief_state *state = client->state;

    client->successes += reply->status / 100 == 2;
    client->must_close = true;
    client->rest_until = client->front->sim->now + INSTANT_MS(150);
    state->is_added = before == 0 || (reply->status != 204 && reply->status != 404);
    if (before > 0 && reply->status == 204)
        state->ended = before - 1;
}

static void brief_next(struct front_client *client)
{
    struct brief_state *state = client->state;

    if (client->rank > 0 && state->count < BRIEF_TOKENS)
        front_http(client, FRONT_ON(brief_on_token, 0),
                   "{\"name\":\"t\",\"scopes\":[\"read\"],\"prefix\":\"brief_kv\"}",
                   "POST /v1/tokens");
    else if (client->rank > 0)
        front_http(client, FRONT_ON(apps_on_drain, 0), "", "DELETE /v1/self/drain");
    else if (state->is_added)
        front_http(client, FRONT_ON(brief_on_change, state->count + 1), "",
                   "DELETE /v1/apps/brief?confirm=brief");
    else
        front_http(client, FRONT_ON(brief_on_change, 0), "{\"adopt\":true}", "POST /v1/apps/brief");
}

static void brief_audit(struct front_client *client)
{
    const struct brief_state *state = client->state;
    struct sim *sim = client->front->sim;

    sim_run(sim, sim->now + INSTANT_S(10)); /* the peers compare their lists */
    for (uint32_t peer = 0; peer < sim->node_count; peer++)
        for (uint32_t i = 0; sim->nodes[peer].node && i < state->ended; i++)
            if (tokens_find(node_tokens(sim->nodes[peer].node), slice_text(state->tokens[i]), 0))
                sim_fail(sim, "U14: peer-%u accepts token %u of a removed application", peer, i);
}

static const struct front_workload BRIEF = {"apps-brief", FRONT_HTTP, sizeof(struct brief_state),
                                            brief_next, brief_audit};

static const struct front_workload WORKLOADS[] = {
    {"apps-drain", FRONT_HTTP, sizeof(struct apps_state), apps_next_drain, apps_end_history},
    {"apps-http", FRONT_HTTP, 1, apps_next_http, NULL},
    {"apps-redis", FRONT_RESP, 1, apps_next_redis, NULL}};

/* A peer without its disk has no tokens, and so trusts its local clients. */
static void apps_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed, plan);
    plan->keeps_disks = true;
}

static void apps_start(struct sim *sim)
{
    /* The last APPS Redis clients subscribe. Within `all`, another part has the subscribers. */
    const uint32_t counts[] = {1, APPS, sim->part ? 2 * APPS : 3 * APPS};
    struct front *front = front_open(sim);
    const struct front_reply *reply;

    front->has_dialogs = true;
    front->is_clustered = false;
    for (uint32_t i = 0; i < FRONT_COUNT(WORKLOADS); i++)
        front_add_clients(front, &WORKLOADS[i], counts[i]);
    if (!sim->part)
        front_add_clients(front, &BRIEF, 4);
    front_make_strong(front);
    if ((reply = front_await(front->clients, apps_ask_token, 0)))
        (void)snprintf(sim->token, sizeof(sim->token), "%s",
                       front_text(json_object_get(reply->value, "token")));
    for (uint32_t app = 0; app < APPS && (reply = front_await(front->clients, apps_ask_app, app));
         app++)
        (void)snprintf(apps_state(front->clients)->tokens[app], sizeof(sim->token), "%s",
                       front_text(json_object_get(json_object_get(reply->value, "environment"),
                                                  "GOSSAMER_TOKEN")));
    sim_samples(sim, sim->now + INSTANT_S(3));
}

const struct sim_profile SIM_APPS = {.name = "apps",
                                     .draw = apps_draw,
                                     .start = apps_start,
                                     .run = front_run,
                                     .act = front_act,
                                     .reply = front_reply,
                                     .lost = front_lost,
                                     .close = front_close};
