/* sim_certs.c: the plan of the profile `certs` (sim_acme.h), and its peers. Each drives its
 * certificates as host_certs.c does, and may crash after any response of the authority. Clients
 * add routes with `https`, and list the certificates. */
#include <inttypes.h>

#include "sim_acme.h"

#define FILES_MAX (ACME_NAMES + 1)
#define SETTLE_US INSTANT_S(600) /* after failed validations, an order waits for minutes */

enum { CERTS_TICK = FRONT_EVENTS, CERTS_SYNC, CERTS_ORDER };

/* A flow whose next op is sent by an event. */
struct certs_run {
    struct flow *flow; /* NULL: none is running */
    ticket asked;      /* 0: no op is in flight */
    instant due;       /* of the event that continues it; 0: none */
};

struct certs_peer {
    struct certs_flow sync; /* its `certs` is NULL while the peer is down */
    struct certs_world *world;
    struct certs_run syncing, ordering;
    struct acme_action action;
    bool has_reply;
    struct acme_reply reply;
    struct acme_answers answers;
    uint64_t served[ACME_NAMES]; /* `not_before` of each certificate; it survives a crash */
    bool is_serving[ACME_NAMES];
    struct certs_file {
        char bytes[FRONT_TEXT_SIZE];
    } files[FILES_MAX];
};

struct certs_world {
    struct acme_authority authority;
    struct certs_peer peers[FRONT_PEERS_MAX];
    bool is_finished; /* no more ops are sent, so that the final checks of `all` see stable rows */
};

static struct certs_world *certs_world(const struct sim *sim)
{
    return sim->state ? ((const struct front *)sim->state)->clients[0].state : NULL;
}

/* --- what the module calls */

static void certs_on_serve(void *context, const char *name, struct slice chain, struct slice key)
{
    static struct cert_facts facts;
    struct certs_peer *own = context;
    struct sim *sim = own->world->authority.sim;
    unsigned index = (unsigned)(name[0] - '0');

    if (strcmp(name, "own.example") == 0)
        return; /* certs_ask_own */
    if (chain.size == 0 || ACME_CRYPTO.inspect(chain, key, &facts) ||
        strcmp(facts.names[0], name) != 0 || facts.not_before_ms < own->served[index])
        sim_fail(sim, "C1: a peer serves \"%.*s\" for %s", (int)chain.size, chain.data, name);
    sim->exercised[FEATURE_CERTIFICATES] += facts.not_before_ms > own->served[index];
    own->served[index] = facts.not_before_ms;
    own->is_serving[index] = true;
}

static void certs_on_challenge(void *context, const char *name, const uint8_t *digest)
{
    static const uint8_t none[CERT_DIGEST_SIZE];

    memcpy(((struct certs_peer *)context)->answers.digests[name[0] - '0'], digest ? digest : none,
           CERT_DIGEST_SIZE);
}

static void certs_on_account(void *context, struct slice thumbprint)
{
    struct acme_answers *answers = &((struct certs_peer *)context)->answers;

    (void)snprintf(answers->thumbprint, sizeof answers->thumbprint, "%.*s", (int)thumbprint.size,
                   thumbprint.data);
}

static bool certs_on_save(void *context, const char *name, struct slice bytes)
{
    unsigned index = name[0] == 'k' ? ACME_NAMES : (unsigned)(name[0] - '0');
    struct certs_file *file;

    if (index >= FILES_MAX)
        return true; /* certs_ask_own */
    file = &((struct certs_peer *)context)->files[index];
    file->bytes[0] = 0;
    front_add(file->bytes, "%.*s", (int)bytes.size, bytes.data);
    return true;
}

static void certs_on_log(void *context, bool is_warning, const char *text)
{
    const struct certs_peer *own = context;
    const struct sim *sim = own->world->authority.sim;

    if (sim->is_verbose)
        fprintf(stderr, "%10.6f peer-%td %s%s\n", (double)sim->now / 1e6, own - own->world->peers,
                is_warning ? "warning: " : "", text);
}

/* Returns the certificates of a running peer, which loads its files after a boot. */
static struct certs *certs_of(struct sim *sim, const struct sim_node *peer)
{
    struct certs_world *world = certs_world(sim);
    struct certs_peer *own = &world->peers[peer->index];

    if (!own->sync.certs) {
        own->world = world;
        own->sync.certs = certs_new(&(struct certs_config){
            ACME_CRYPTO, node_catalog(peer->node), node_keyring(peer->node),
            id_prefix(&peer->identity.id), "https://ca/directory", "", "", "",
            1 + (unsigned)(sim->seed % 3), own, certs_on_serve, certs_on_challenge,
            certs_on_account, certs_on_save, certs_on_log, NULL});
        ensure(own->sync.certs);
        world->authority.answers[peer->index] = &own->answers;
        for (unsigned i = 0; i < FILES_MAX; i++)
            ensure(!own->files[i].bytes[0] ||
                   certs_load(own->sync.certs, slice_text(own->files[i].bytes)));
        for (unsigned i = 0; i < ACME_NAMES; i++)
            if (own->served[i] && !own->is_serving[i])
                sim_fail(sim, "C1: peer-%u has lost name %u in a restart", peer->index, i);
    }
    certs_set_wall(own->sync.certs, node_wall(peer->node, sim_wall_ms(sim, peer)));
    return own->sync.certs;
}

/* --- the driver */

static void certs_schedule(struct sim *sim, uint32_t index, struct certs_run *run, uint64_t us)
{
    run->due = sim->now + us;
    front_schedule(sim->state, us,
                   (enum front_event)(run == &certs_world(sim)->peers[index].syncing ? CERTS_SYNC
                                                                                     : CERTS_ORDER),
                   index);
}

static void certs_perform(struct sim *sim, uint32_t index, struct acme_action action)
{
    struct certs_world *world = certs_world(sim);
    struct certs_peer *own = &world->peers[index];

    own->action = action;
    own->ordering.flow = action.flow;
    if (action.kind != ACME_IDLE)
        certs_schedule(sim, index, &own->ordering,
                       action.kind == ACME_HTTP ? prng_between(&world->authority.rng, 1, 100000)
                                                : 1 + INSTANT_MS(action.sleep_ms));
}

static void certs_send(struct sim *sim, struct sim_node *peer, struct certs_run *run)
{
    struct event event = {.kind = EVENT_REQUEST, .request.op = run->flow->op};

    event.request.ticket = run->asked = ++sim->tickets;
    sim_step(sim, peer, &event);
}

static void certs_continue(struct sim *sim, struct sim_node *peer)
{
    struct certs_world *world = certs_world(sim);
    struct certs_peer *own = &world->peers[peer->index];
    struct prng *rng = &world->authority.rng;

    if (own->ordering.flow) {
        certs_send(sim, peer, &own->ordering);
    } else if (own->action.kind != ACME_HTTP) {
        certs_perform(sim, peer->index, acme_continue(certs_of(sim, peer)));
    } else if (own->has_reply) {
        own->has_reply = false;
        certs_perform(sim, peer->index, acme_respond(certs_of(sim, peer), &own->reply.response));
    } else {
        acme_serve(&world->authority, &own->action, &own->reply);
        own->has_reply = true;
        certs_schedule(sim, peer->index, &own->ordering, prng_between(rng, 1, 100000));
        if (sim->is_faulty && sim->plan.crash && prng_chance(rng, 1, 15)) {
            sim_crash(sim, peer, false);
            sim_after(sim, prng_between(rng, 1, INSTANT_S(8)), SIM_BOOT, SLICE_NONE)->node =
                peer->index;
        }
    }
}

static void certs_tick(struct sim *sim, struct sim_node *peer)
{
    struct certs_peer *own = &certs_world(sim)->peers[peer->index];

    if (own->syncing.flow)
        return;
    (void)certs_of(sim, peer);
    if (node_is_ordered(peer->node, slice_text(CERTS_NAMESPACE))) {
        certs_sync(&own->sync, true);
        own->syncing.flow = &own->sync.flow;
        certs_send(sim, peer, &own->syncing);
    } else if (own->action.kind == ACME_IDLE && node_is_ready(peer->node)) {
        certs_perform(sim, peer->index, acme_start(own->sync.certs));
    }
}

static void certs_resume(struct sim *sim, struct sim_node *peer, struct certs_run *run)
{
    struct certs_peer *own = &certs_world(sim)->peers[peer->index];

    if (!run->due || run->due > sim->now)
        return; /* the peer has crashed since the event was scheduled */
    run->due = 0;
    if (peer->paused_until > sim->now)
        certs_schedule(sim, peer->index, run, peer->paused_until - sim->now);
    else if (run == &own->ordering)
        certs_continue(sim, peer);
    else if (run->flow)
        certs_send(sim, peer, run);
    else if (own->sync.is_done && own->action.kind == ACME_IDLE)
        certs_perform(sim, peer->index, acme_start(certs_of(sim, peer)));
}

static void certs_act(struct sim *sim, const struct sim_event *event)
{
    struct sim_node *peer = &sim->nodes[event->conn % FRONT_PEERS_MAX];
    struct certs_peer *own = &certs_world(sim)->peers[event->conn % FRONT_PEERS_MAX];

    if (event->direction < CERTS_TICK) {
        front_act(sim, event);
    } else if (certs_world(sim)->is_finished) {
        return;
    } else if (event->direction == CERTS_TICK) {
        front_schedule(sim->state, INSTANT_S(1), (enum front_event)CERTS_TICK, event->conn);
        if (peer->node && peer->paused_until <= sim->now)
            certs_tick(sim, peer);
    } else {
        certs_resume(sim, peer, event->direction == CERTS_SYNC ? &own->syncing : &own->ordering);
    }
}

static void certs_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                        const struct result *result)
{
    struct certs_peer *own = sim->state ? &certs_world(sim)->peers[peer->index] : NULL;
    struct certs_run *run = !own                          ? NULL
                            : asked == own->syncing.asked ? &own->syncing
                                                          : &own->ordering;

    if (!run || asked != run->asked) {
        front_reply(sim, peer, asked, result);
        return;
    }
    run->asked = 0;
    if (!flow_resume(run->flow, result, 0))
        run->flow = NULL;
    certs_schedule(sim, peer->index, run, 1);
}

static void certs_stop(struct certs_peer *own)
{
    certs_delete(own->sync.certs);
    own->sync.certs = NULL;
    own->syncing = own->ordering = (struct certs_run){0};
    own->action = (struct acme_action){0};
    own->answers = (struct acme_answers){0};
    own->has_reply = false;
    memset(own->is_serving, 0, sizeof own->is_serving);
}

static void certs_lost(struct sim *sim, const struct sim_node *peer)
{
    if (!sim->state)
        return;
    front_net_lost(sim->state, peer);
    certs_stop(&certs_world(sim)->peers[peer->index]);
}

static void certs_close(struct sim *sim)
{
    for (uint32_t i = 0; sim->state && i < FRONT_PEERS_MAX; i++)
        certs_stop(&certs_world(sim)->peers[i]);
    front_close(sim);
}

/* --- the clients and the checks */

static void certs_on_reply(struct front_client *client, uint32_t name,
                           const struct front_reply *reply)
{
    client->successes += reply->status / 100 == 2;
    if (!client->front->sim->are_clients_on)
        front_keep(client, name, reply);
}

static void certs_ask(struct front_client *client, uint32_t name)
{
    char route[FRONT_TEXT_SIZE] = "";

    front_add(route, "{\"host\":\"%u.example\",\"service\":\"a\",\"https\":true}", name);
    if (name < ACME_NAMES)
        front_http(client, FRONT_ON(certs_on_reply, name), route, "PUT /v1/routes/%u", name);
    else
        front_http(client, FRONT_ON(certs_on_reply, name), "", "GET /v1/certificates");
}

static void certs_next(struct front_client *client)
{
    certs_ask(client, (uint32_t)prng_below(&client->front->rng, 2 * ACME_NAMES));
}

/* Returns whether a running peer lacks a valid certificate; with `only_expired`, of a name for
 * which it has had one. */
static bool certs_lack(const struct sim *sim, bool only_expired)
{
    for (uint32_t i = 0; i < sim->node_count * ACME_NAMES; i++) {
        uint64_t served = certs_world(sim)->peers[i / ACME_NAMES].served[i % ACME_NAMES];

        if (sim->nodes[i / ACME_NAMES].node && (served || !only_expired) &&
            served + ACME_LIFETIME_MS <= sim_true_ms(sim, sim->now))
            return true;
    }
    return false;
}

static void certs_sample(struct sim *sim)
{
    if (!sim->state || !sim->plan.is_calm)
        return;
    if (certs_lack(sim, true))
        sim_fail(sim, "C2: a certificate has expired");
    acme_check_revoked(&certs_world(sim)->authority);
}

static bool certs_visit(void *sim, const struct store_row *row)
{
    if (memmem(row->value.data, row->value.size, ACME_SECRET, strlen(ACME_SECRET)) ||
        memmem(row->value.data, row->value.size, "UFJJVkFU", 8)) /* the same in base64 */
        sim_fail(sim, "C4: a disk holds a private key");
    return true;
}

/* Step 0 adds a certificate of the user's own, and the others delete it. */
static void certs_ask_own(struct front_client *client, uint32_t step)
{
    const struct sim *sim = client->front->sim;
    char body[FRONT_TEXT_SIZE] = "";

    front_add(body, "{\"chain\":\"own.example %" PRIx64 " %" PRIu64 "\",\"key\":\"k\"}",
              hash_xxh64(0, "k", 1), sim_wall_ms(sim, &sim->nodes[client->peer]));
    front_http(client, FRONT_ON(front_keep, step), step == 0 ? body : "",
               step == 0 ? "POST /v1/certificates" : "DELETE /v1/certificates/own.example");
}

static void certs_audit(struct front_client *client)
{
    struct sim *sim = client->front->sim;
    instant end = sim->now + SETTLE_US;
    const struct front_reply *reply;

    for (uint32_t name = 0; name < ACME_NAMES; name++)
        (void)front_await(client, certs_ask, name);
    if (sim->plan.is_calm)
        sim_samples(sim, sim->now + INSTANT_MS(ACME_LIFETIME_MS));
    while (!sim->failure[0] && certs_lack(sim, false) && sim->now < end)
        sim_samples(sim, sim->now + INSTANT_S(1));
    if (certs_lack(sim, false))
        sim_fail(sim, "C5: a peer has no valid certificate for a name");
    reply = front_await(client, certs_ask, ACME_NAMES);
    if (reply && (json_array_size(json_object_get(reply->value, "certificates")) != ACME_NAMES ||
                  strstr(reply->body, "pending")))
        sim_fail(sim, "C5: the list of certificates is %.150s", reply->body);
    for (uint32_t i = 0; i < sim->node_count; i++)
        sim_disk_each(&sim->nodes[i], STORE_OBJ, certs_visit, sim);
    for (uint32_t step = 0; step < 3 && sim->plan.is_calm; step++) {
        static const unsigned statuses[] = {200, 204, 404};

        reply = front_await(client, certs_ask_own, step);
        if (reply && reply->status != statuses[step])
            sim_fail(sim, "C5: a request for the user's own certificate got %.150s", reply->body);
    }
    certs_world(sim)->is_finished = true;
}

static const struct front_workload CERTS_HTTP = {"certs", FRONT_HTTP, sizeof(struct certs_world),
                                                 certs_next, certs_audit};

/* --- the plan */

static void certs_draw(uint64_t seed, struct sim_plan *plan)
{
    front_draw(seed * 64, plan);
    plan->replicas = plan->replicas == 1 ? 3 : plan->replicas;
    plan->safety_s = plan->is_calm ? 2 : 50;
    plan->fault_every_ms *= 3;
    plan->skew = 0;
}

static void certs_start(struct sim *sim)
{
    struct front *front = front_open(sim);
    struct acme_authority *authority;

    front->think_us += 300000;
    front->certs_of = certs_of;
    front_add_clients(front, &CERTS_HTTP, 2);
    acme_seed(sim->seed);
    authority = &certs_world(sim)->authority;
    authority->sim = sim;
    authority->is_busy = sim->seed % 2 == 0;
    authority->has_renewal_info = sim->seed % 5 < 3;
    prng_init(&authority->rng, sim->seed ^ 0xac3full);
    for (uint32_t i = 0; i < FRONT_PEERS_MAX; i++)
        front_schedule(front, prng_between(&authority->rng, 1, INSTANT_S(1)),
                       (enum front_event)CERTS_TICK, i);
}

const struct sim_profile SIM_CERTS = {.name = "certs",
                                      .draw = certs_draw,
                                      .start = certs_start,
                                      .run = front_run,
                                      .act = certs_act,
                                      .reply = certs_reply,
                                      .lost = certs_lost,
                                      .sample = certs_sample,
                                      .close = certs_close};
