/* sim_discovery.c: profile `discovery`. Instances and routes are registered, looked up and removed
 * while cells split and merge as in the profile `cells`. A third of the peers read their catalogs
 * directly, as DNS and the proxy do. After the faults:
 *
 *   A5  every peer has every route, and a lookup at any peer finds the instances of all cells, with
 *       the health that their own cell reports; a new registration or removal shows within seconds
 *   K18 every peer counts the keys of all cells, each once */
#include <stdio.h>
#include <stdlib.h>

#include "catalog.h"
#include "sim.h"

#define KEYS 24u
#define NAMES 12u /* ids of instances, and of routes */
#define THINK_US INSTANT_MS(400)
#define SPREAD_US INSTANT_S(4) /* for a change to reach all cells */
#define SETTLE_S 60u           /* for the periodic comparisons, and for copies after a merge */

struct discovery {
    struct prng rng;
    ticket ticket; /* of the request that discovery_ask waits for; 0: it was answered */
    enum status status;
    bool is_complete; /* the reply covers all cells, and is no estimate */
    uint64_t keys;
};

static void discovery_draw(uint64_t seed, struct sim_plan *plan)
{
    sim_cells_draw(seed, plan);
    plan->clients = 1;
    plan->has_spaces = plan->has_watchers = plan->empties = false;
    plan->replicas = 2;
    plan->safety_s = 40;
}

static void discovery_configure(const struct sim_node *peer, struct node_config *config)
{
    config->reads_catalog = peer->index % 3 == 0;
}

/* --- requests */

static void discovery_send(struct sim *sim, struct sim_node *peer, const struct op *op)
{
    struct event request = {.kind = EVENT_REQUEST};

    request.request.ticket = ++sim->tickets;
    request.request.op = *op;
    sim_step(sim, peer, &request);
}

static void discovery_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                            const struct result *result)
{
    struct discovery *state = sim->state;

    (void)peer;
    if (!state || asked != state->ticket)
        return;
    state->ticket = state->keys = 0;
    state->status = result->status;
    state->is_complete = result->status == STATUS_OK && !result->lacks_cell;
    if (result->kind != OP_SPACE_LIST || !state->is_complete)
        return;
    state->is_complete = !result->spaces.is_counting && result->silent_count == 0;
    for (uint32_t i = 0; i < result->spaces.count; i++)
        if (slice_equal(result->spaces.items[i].name, slice_text("counted")))
            state->keys = result->spaces.items[i].keys;
}

/* Repeats a request until it has a complete answer. A contact may have left the cluster. */
static void discovery_ask(struct sim *sim, struct sim_node *peer, const struct op *op,
                          const char *invariant)
{
    struct discovery *state = sim->state;

    for (unsigned tries = 0; tries < 20 && !sim->failure[0]; tries++) {
        instant end = sim->now + INSTANT_S(30);

        state->is_complete = false;
        state->ticket = sim->tickets + 1;
        discovery_send(sim, peer, op);
        while (state->ticket && sim->now < end && !sim->failure[0])
            sim_run(sim, sim->now + INSTANT_MS(10));
        if (state->is_complete)
            return;
        sim_samples(sim, sim->now + INSTANT_S(1));
    }
    if (!sim->failure[0])
        sim_fail(sim, "%s: peer-%u has no complete answer to op %d: %s", invariant, peer->index,
                 (int)op->kind, status_text(state->status));
}

/* Builds a change of an instance or route. Instances have no checks, so they are healthy exactly
 * while their peer is alive. */
static struct op discovery_change(enum service_step step, const char *id, uint8_t record[256])
{
    struct writer out = writer_over(record, 256);

    if (step == SERVICE_ROUTE)
        route_write(&(struct route){.service = slice_text(id), .host = slice_text(id)}, &out);
    else
        service_write(&(struct service){.name = slice_text(id), .port = 80, .weight = 1}, &out);
    return (struct op){
        .kind = OP_SERVICE,
        .service = {
            .step = step, .id = slice_text(id), .record = writer_done(&out), .is_enabled = true}};
}

static struct op discovery_lookup(const char *name)
{
    return (struct op){
        .kind = OP_SERVICE,
        .service = {.step = SERVICE_WAIT, .name = slice_text(name), .is_global = true}};
}

static bool discovery_is_member(const struct sim_node *peer)
{
    return peer->node && node_is_ready(peer->node);
}

static void discovery_act(struct sim *sim, const struct sim_event *event)
{
    static const enum service_step steps[] = {SERVICE_PUT,   SERVICE_PUT,   SERVICE_REMOVE,
                                              SERVICE_ROUTE, SERVICE_ROUTE, SERVICE_WAIT};
    struct discovery *state = sim->state;
    struct sim_node *peer = &sim->nodes[prng_below(&state->rng, sim->node_count)];
    enum service_step step = steps[prng_below(&state->rng, sizeof(steps) / sizeof(steps[0]))];
    uint8_t record[256];
    char id[16];
    struct op op;

    (void)event;
    if (!sim->is_faulty)
        return;
    (void)sim_after(sim, prng_below(&state->rng, THINK_US), SIM_PROFILE, SLICE_NONE);
    (void)snprintf(id, sizeof(id), "app-%u", (unsigned)prng_below(&state->rng, NAMES));
    op = step == SERVICE_WAIT ? discovery_lookup(id) : discovery_change(step, id, record);
    op.service.is_enabled = prng_chance(&state->rng, 2, 3);
    if (discovery_is_member(peer))
        discovery_send(sim, peer, &op);
}

/* The keys and one instance exist before the first split. */
static void discovery_start(struct sim *sim)
{
    struct discovery *state = sim->state = calloc(1, sizeof(*state));
    uint8_t record[256];
    struct op op;
    char key[16];

    ensure(state != NULL);
    prng_init(&state->rng, sim->seed ^ 0xd15c0ull);
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i);
        op = (struct op){.kind = OP_PUT,
                         .ns = slice_text("counted"),
                         .key = slice_text(key),
                         .kv.body = slice_text("v")};
        discovery_ask(sim, &sim->nodes[0], &op, "LIVE");
    }
    op = discovery_change(SERVICE_PUT, "early", record);
    discovery_ask(sim, &sim->nodes[0], &op, "LIVE");
    (void)sim_after(sim, 1, SIM_PROFILE, SLICE_NONE);
}

/* --- A5 */

/* Checks that `viewer` knows the routes of `source` and the instances of its cell, and no others
 * from that cell. */
static void discovery_compare(struct sim *sim, const struct sim_node *viewer,
                              const struct sim_node *source)
{
    const struct catalog *seen = node_catalog(viewer->node), *truth = node_catalog(source->node);

    for (uint32_t i = 0; i < catalog_routes(truth) && !sim->failure[0]; i++) {
        const struct catalog_instance *route = catalog_route(truth, i);
        const struct catalog_instance *other = catalog_find(seen, ROUTE_HOME, route->id);

        if (!other || other->stamp != route->stamp)
            sim_fail(sim, "A5: peer-%u lacks the route %.*s of peer-%u", viewer->index,
                     (int)route->id.size, route->id.data, source->index);
    }
    for (uint32_t i = 0; i < catalog_count(truth) && !sim->failure[0]; i++) {
        const struct catalog_instance *own = catalog_at(truth, i);
        const struct catalog_instance *copy = catalog_find(seen, own->home, own->id);

        if (!own->is_remote && (!copy || copy->stamp != own->stamp ||
                                catalog_health(seen, copy) != catalog_health(truth, own)))
            sim_fail(sim, "A5: peer-%u does not see the instance %.*s as peer-%u does",
                     viewer->index, (int)own->id.size, own->id.data, source->index);
    }
    for (uint32_t i = 0; i < catalog_count(seen) && !sim->failure[0]; i++) {
        const struct catalog_instance *copy = catalog_at(seen, i);
        const struct catalog_instance *own = catalog_find(truth, copy->home, copy->id);

        if (catalog_is_local(truth, copy->home) && (!own || own->flags & SERVICE_GONE))
            sim_fail(sim, "A5: peer-%u lists the instance %.*s, which peer-%u does not have",
                     viewer->index, (int)copy->id.size, copy->id.data, source->index);
    }
}

static void discovery_check_catalogs(struct sim *sim, const char *name, bool must_exist)
{
    const struct op all = discovery_lookup("");

    for (uint32_t i = 0; i < sim->node_count && !sim->failure[0]; i++) {
        struct sim_node *viewer = &sim->nodes[i];
        const struct catalog *catalog;
        uint32_t at = 0;

        if (!discovery_is_member(viewer))
            continue;
        if (i % 3 != 0 || !node_knows_other_cells(viewer->node))
            discovery_ask(sim, viewer, &all, "A5");
        for (uint32_t k = 0; k < sim->node_count; k++)
            if (discovery_is_member(&sim->nodes[k]))
                discovery_compare(sim, viewer, &sim->nodes[k]);
        catalog = node_catalog(viewer->node);
        at = catalog_first(catalog, slice_text(name));
        if (!sim->failure[0] &&
            catalog_load_of(catalog, slice_text(name), &at).healthy != must_exist)
            sim_fail(sim, "A5: peer-%u %s the service %s", i, must_exist ? "lacks" : "still has",
                     name);
    }
}

static void discovery_final(struct sim *sim)
{
    const struct op sizes = {.kind = OP_SPACE_LIST, .space.with_sizes = true};
    struct discovery *state = sim->state;
    uint8_t record[256];
    struct op op;

    sim_samples(sim, sim->now + INSTANT_S(SETTLE_S));
    discovery_check_catalogs(sim, "early", true);
    op = discovery_change(SERVICE_REMOVE, "early", record);
    discovery_ask(sim, &sim->nodes[0], &op, "A5");
    op = discovery_change(SERVICE_PUT, "late", record);
    discovery_ask(sim, &sim->nodes[1], &op, "A5");
    sim_samples(sim, sim->now + SPREAD_US);
    discovery_check_catalogs(sim, "late", true);
    discovery_check_catalogs(sim, "early", false);
    for (uint32_t i = 0; i < sim->node_count && !sim->failure[0]; i++) {
        if (!discovery_is_member(&sim->nodes[i]))
            continue;
        discovery_ask(sim, &sim->nodes[i], &sizes, "K18");
        if (!sim->failure[0] && state->keys != KEYS)
            sim_fail(sim, "K18: peer-%u counts %llu of %u keys", i, (unsigned long long)state->keys,
                     KEYS);
    }
}

static void discovery_close(struct sim *sim)
{
    free(sim->state);
    sim->state = NULL;
}

const struct sim_profile SIM_DISCOVERY = {.name = "discovery",
                                          .draw = discovery_draw,
                                          .configure = discovery_configure,
                                          .start = discovery_start,
                                          .act = discovery_act,
                                          .reply = discovery_reply,
                                          .final = discovery_final,
                                          .close = discovery_close};
