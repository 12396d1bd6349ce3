/* sim_edge_audit.c: the profile `audit`. Clients set routes and delete files through HTTP, delete
 * prefixes through Consul, and flush a database or delete many keys through Redis, while each peer
 * stores its audit entries as the daemon does.
 *
 *   U9  the log counts every request that a peer has received, unless that peer has crashed before
 *       it could store the entry, and no request that was never sent
 *
 * A route, folder or prefix is named by its number below TARGETS. The database has the number 0. */
#include "flow.h"
#include "sim_edge.h"

#define TARGETS 4u           /* so few that entries keep their target, and are often rewritten */
#define AUDITED_NS "audited" /* of its own, because the clients empty it */
#define TICK_US 100000u

enum { AUDIT_TICK = FRONT_EVENTS };

struct audit_state {
    uint32_t sent[TARGETS];
    uint32_t owed[TARGETS]; /* acknowledged, and no longer only in the memory of a peer */
    struct audit_peer {
        uint32_t waiting[TARGETS]; /* acknowledged since the peer last had nothing to store */
        struct flow *flow;
        ticket asked; /* 0: no op is in flight */
    } peers[FRONT_PEERS_MAX];
    uint32_t boots[FRONT_CLIENTS_MAX]; /* of each client's peer, when its request was sent */
    uint32_t sessions[FRONT_CLIENTS_MAX];
    char next[64]; /* the query for the following page of the final read */
};

/* All workloads use the state of the first. */
static struct audit_state *audit_state(const struct front *front)
{
    return front->clients[0].state;
}

/* --- clients */

static void audit_on_reply(struct front_client *client, uint32_t target,
                           const struct front_reply *reply)
{
    struct audit_state *state = audit_state(client->front);
    const struct sim_node *peer = &client->front->sim->nodes[client->peer];

    if (reply->outcome != FRONT_DONE)
        return;
    client->successes++;
    if (peer->node && peer->boot == state->boots[client->index])
        state->peers[client->peer].waiting[target]++;
}

static void audit_next(struct front_client *client)
{
    struct audit_state *state = audit_state(client->front);
    enum front_protocol protocol = client->workload->protocol;
    uint32_t target =
        protocol == FRONT_RESP ? 0 : (uint32_t)prng_between(&client->front->rng, 1, TARGETS - 1);
    struct front_request on = FRONT_ON(audit_on_reply, target);
    bool is_by_name = prng_below(&client->front->rng, 2) == 0;
    char route[FRONT_TEXT_SIZE] = "";

    front_add(route, "{\"host\":\"audited%u.example\",\"service\":\"a\"}", target);
    if (state->sessions[client->index] != client->session)
        state->boots[client->index] = client->front->sim->nodes[client->peer].boot;
    state->sessions[client->index] = client->session;
    state->sent[target]++;
    if (protocol == FRONT_RESP && is_by_name)
        front_resp(client, on, "DEL a b c d e f g h i j");
    else if (protocol == FRONT_RESP)
        front_resp(client, on, "FLUSHDB");
    else if (protocol == FRONT_CONSUL)
        front_http(client, on, "", "DELETE /v1/kv/%u?recurse", target);
    else if (is_by_name)
        front_http(client, on, "", "DELETE /v1/files/" AUDITED_NS "/%u/file", target);
    else
        front_http(client, on, route, "PUT /v1/routes/audited%u", target);
}

/* --- the writer of each peer */

static void audit_tick(struct sim *sim, struct sim_node *peer)
{
    struct audit_state *state = audit_state(sim->state);
    struct audit_peer *own = &state->peers[peer->index];
    struct edge *edge = front_net_edge(sim->state, peer->index);
    struct event event = {.kind = EVENT_REQUEST};

    front_schedule(sim->state, own->flow ? TICK_US / 20 : TICK_US, (enum front_event)AUDIT_TICK,
                   peer->index);
    if (!edge || own->asked || peer->paused_until > sim->now)
        return;
    if (own->flow || (own->flow = edge_audit_flush(edge))) {
        event.request.op = own->flow->op;
        event.request.ticket = own->asked = ++sim->tickets;
        sim_step(sim, peer, &event);
        return;
    }
    for (uint32_t i = 0; i < TARGETS; i++) {
        state->owed[i] += own->waiting[i];
        own->waiting[i] = 0;
    }
}

static void audit_act(struct sim *sim, const struct sim_event *event)
{
    if (event->direction == AUDIT_TICK)
        audit_tick(sim, &sim->nodes[event->conn]);
    else
        front_act(sim, event);
}

static void audit_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                        const struct result *result)
{
    struct audit_peer *own = sim->state ? &audit_state(sim->state)->peers[peer->index] : NULL;

    if (!own || asked != own->asked) {
        front_reply(sim, peer, asked, result);
        return;
    }
    own->asked = 0;
    if (!flow_resume(own->flow, result, 0))
        own->flow = NULL;
}

static void audit_lost(struct sim *sim, const struct sim_node *peer)
{
    if (!sim->state)
        return;
    front_net_lost(sim->state, peer);
    audit_state(sim->state)->peers[peer->index] = (struct audit_peer){0};
}

/* --- the final read, in small pages */

static void audit_ask(struct front_client *client, uint32_t tag)
{
    front_http(client, FRONT_ON(front_keep, tag), "", "GET /v1/audit?limit=5%s",
               audit_state(client->front)->next);
}

static void audit_check(struct front_client *client)
{
    struct sim *sim = client->front->sim;
    struct audit_state *state = audit_state(client->front);
    int64_t logged[TARGETS] = {0};
    const char *next;

    sim_samples(sim, sim->now + INSTANT_S(5));
    do {
        const struct front_reply *reply = front_await(client, audit_ask, 0);
        json_t *entry;
        size_t at;

        if (!reply)
            return;
        json_array_foreach (json_object_get(reply->value, "entries"), at, entry) {
            const char *digit = strpbrk(front_text(json_object_get(entry, "target")), "123");

            logged[digit ? *digit - '0' : 0] += front_number(json_object_get(entry, "count"));
        }
        next = front_text(json_object_get(reply->value, "next"));
        (void)snprintf(state->next, sizeof state->next, "&next=%s", next);
    } while (next[0]);
    for (uint32_t i = 0; i < TARGETS; i++) {
        for (uint32_t peer = 0; peer < sim->node_count; peer++)
            state->owed[i] += state->peers[peer].waiting[i];
        sim->exercised[FEATURE_AUDIT_LOG] += (uint64_t)logged[i];
        if (logged[i] < state->owed[i] || logged[i] > state->sent[i])
            sim_fail(sim, "U9: the log counts %lld requests for target %u, expected %u to %u",
                     (long long)logged[i], i, state->owed[i], state->sent[i]);
    }
}

static const struct front_workload AUDIT_WORKLOADS[] = {
    {"audit-http", FRONT_HTTP, sizeof(struct audit_state), audit_next, audit_check},
    {"audit-consul", FRONT_CONSUL, 1, audit_next, NULL},
    {"audit-redis", FRONT_RESP, 1, audit_next, NULL}};

/* A clock that jumps by a year would expire the entries, and a wiped disk can lose any write. */
static void audit_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed, plan);
    plan->skew = 0;
    plan->keeps_disks = true;
}

static void audit_start(struct sim *sim)
{
    static const char *const strong[] = {AUDITED_NS, NULL};
    struct front *front = front_open(sim);

    front->ns = AUDITED_NS;
    front->strong = strong;
    front->think_us = 4 * front->think_us + 200000;
    for (uint32_t i = 0; i < FRONT_COUNT(AUDIT_WORKLOADS); i++)
        front_add_clients(front, &AUDIT_WORKLOADS[i], i == 0 ? 2 : 1);
    front_make_strong(front);
    for (uint32_t i = 0; i < sim->node_count; i++)
        front_schedule(front, TICK_US, (enum front_event)AUDIT_TICK, i);
}

const struct sim_profile SIM_AUDIT = {.name = "audit",
                                      .draw = audit_draw,
                                      .start = audit_start,
                                      .run = front_run,
                                      .act = audit_act,
                                      .reply = audit_reply,
                                      .lost = audit_lost,
                                      .close = front_close};
