/* sim_services.c: profile `services`: applications register at a peer of their machine, die, return
 * and are taken out, while peers crash and come back. They run on when their peer dies. In half of
 * the seeds the network is sound; in the others peers are cut off and stand still as well, and what
 * must hold is looked at when that is over.
 *
 *   A1  an application that answers is never taken for dead, by anybody who has been there for a
 *       while; one that does not is taken for dead within a few looks
 *   A2  what was taken out stays out, whoever slept meanwhile
 *   A3  when all is quiet, everybody knows the same
 *   A4  once a drain has ended, no peer that lives takes the instance for one that gets requests */
#include "sim_services.h"

#include <stdio.h>
#include <stdlib.h>

#include "catalog.h"

#define APPS 8u
#define PORT 1000u
#define THINK_US INSTANT_MS(1500)
#define APART_US INSTANT_S(12) /* a peer that starts stamps up to ten seconds ahead */
#define LOST_US INSTANT_S(4)
#define KNOWN_US INSTANT_S(3)  /* so long after a change everybody who is there has heard */
#define FOUND_US INSTANT_S(15) /* a death is noticed, others look twice */
#define AWAY_US INSTANT_S(20)  /* so long who returns may know nothing of one whose home is dead */

struct sim_app {
    uint32_t home;
    bool is_up;
    instant turned_at; /* when it last died or returned */
    bool is_in;        /* as the last operation has it */
    bool is_unsure;    /* nobody answered that */
    bool is_drained;   /* the last operation was a drain */
    instant told_at;
    ticket ticket;
    uint32_t node;
};

struct sim_services {
    struct prng rng, drains;
    struct sim_app apps[APPS];
    struct {
        instant since; /* 0: down */
        uint32_t boot;
    } up[SIM_PEERS_USUAL];
};

void sim_services_draw(uint64_t seed, struct sim_plan *plan)
{
    struct prng rng;

    prng_init(&rng, seed ^ 0x5e41ce5ull);
    plan->has_services = true;
    plan->peers = plan->hosts = (uint32_t)prng_between(&rng, 3, 8);
    plan->clients = 1;
    plan->late = plan->churn = plan->skew = 0;
    plan->crash = 2;
    plan->safety_s = 60;
    if (prng_chance(&rng, 1, 2))
        return;
    plan->is_calm = true;
    plan->pause = plan->cut = 0;
    plan->loss = plan->corrupt = plan->reset = plan->slow = plan->sync_fail = 0;
}

void sim_services_start(struct sim *sim)
{
    struct sim_services *services;

    if (!sim->plan.has_services)
        return;
    services = sim->services = calloc(1, sizeof(*services));
    ensure(services != NULL);
    prng_init(&services->rng, sim->seed ^ 0x5e41ce6ull);
    prng_init(&services->drains, sim->seed ^ 0x5e41ce7ull);
    for (uint32_t i = 0; i < APPS; i++) {
        services->apps[i] = (struct sim_app){
            .home = (uint32_t)prng_below(&services->rng, sim->node_count), .is_up = true};
        sim_after(sim, prng_below(&services->rng, THINK_US), SIM_APP, SLICE_NONE)->node = i;
    }
}

void sim_services_close(struct sim *sim)
{
    free(sim->services);
    sim->services = NULL;
}

/* --- what they ask */

static struct slice app_id(uint32_t index, char room[8])
{
    return slice_of(room, (size_t)snprintf(room, 8, "app-%u", index));
}

static struct slice app_record(uint32_t index, uint8_t *room, size_t size)
{
    struct service_check check = {.kind = CHECK_HTTP,
                                  .id = slice_text("up"),
                                  .target = slice_text("/"),
                                  .interval_ms = 1000,
                                  .timeout_ms = 500,
                                  .passes = 1,
                                  .fails = 2};
    struct writer out = writer_over(room, size);
    uint8_t checks[128];
    struct writer list = writer_over(checks, sizeof(checks));

    service_check_write(&check, &list);
    service_write(&(struct service){.name = slice_text(index % 2 ? "web" : "db"),
                                    .port = (uint16_t)(PORT + index),
                                    .weight = 1,
                                    .checks = writer_done(&list)},
                  &out);
    return writer_done(&out);
}

void sim_services_act(struct sim *sim, uint32_t index)
{
    struct sim_services *services = sim->services;
    struct sim_app *app = &services->apps[index];
    struct sim_node *peer =
        &sim->nodes[app->is_in ? prng_below(&services->rng, sim->node_count) : app->home];
    struct event request = {.kind = EVENT_REQUEST};
    struct op *op = &request.request.op;
    uint8_t record[512];
    char id[8];

    sim_after(sim, prng_between(&services->rng, THINK_US / 2, THINK_US * 2), SIM_APP, SLICE_NONE)
        ->node = index;
    if (app->ticket && sim->now > app->told_at + LOST_US) {
        app->ticket = 0; /* its peer died: it may have been heard */
        app->is_unsure = true;
    }
    if (sim->are_clients_on && prng_chance(&services->rng, 1, 12)) {
        app->is_up = !app->is_up;
        app->turned_at = sim->now;
    }
    if (!sim->are_clients_on || app->ticket || !peer->node || !node_is_ready(peer->node) ||
        (app->is_in && !app->is_unsure && !prng_chance(&services->rng, 1, 12)) ||
        (!sim->plan.is_calm && app->told_at > 0 && sim->now < app->told_at + APART_US))
        return;
    *op = (struct op){.kind = OP_SERVICE, .timeout_ms = 1500, .service.id = app_id(index, id)};
    app->is_drained = app->is_in && !app->is_unsure && prng_chance(&services->drains, 1, 2);
    op->service.step = app->is_drained ? SERVICE_DRAIN : app->is_in ? SERVICE_REMOVE : SERVICE_PUT;
    if (!app->is_in)
        op->service.record = app_record(index, record, sizeof(record));
    if (app->is_drained) {
        op->service.is_enabled = true;
        op->wait_ms = 2000;
    } else {
        app->is_in = !app->is_in;
    }
    app->told_at = sim->now;
    app->node = peer->index;
    request.request.ticket = app->ticket = ++sim->tickets;
    sim_step(sim, peer, &request);
}

/* --- looking at them */

void sim_services_look(struct sim *sim, struct sim_node *peer, const struct effect *effect)
{
    struct slice target = effect->check.target;
    struct sim_event *event;
    uint32_t port = 0;

    for (size_t i = 0; i < target.size; i++) /* http://IP:PORT/ */
        if (target.data[i] == ':')
            port = 0;
        else if (target.data[i] >= '0' && target.data[i] <= '9')
            port = port * 10 + target.data[i] - '0';
    ensure(sim->services && port >= PORT && port < PORT + APPS);
    event = sim_after(sim, prng_between(&sim->services->rng, 200, INSTANT_MS(20)), SIM_CHECKED,
                      SLICE_NONE);
    event->node = peer->index;
    event->boot = peer->boot;
    event->ticket = effect->check.number;
    event->link = port - PORT;
}

/* Requests end some time after the drain was heard. */
void sim_services_count(struct sim *sim, struct sim_node *peer, const struct effect *effect)
{
    struct event counted = {.kind = EVENT_COUNTED};
    struct sim_event *event;

    counted.counted.name = effect->count.name;
    counted.counted.marked = effect->count.marked;
    counted.counted.asker = effect->count.asker;
    counted.counted.requests = prng_chance(&sim->services->drains, 1, 2);
    event = sim_after(sim, 1, SIM_CHECKED, slice_of(&counted, sizeof(counted)));
    event->node = peer->index;
    event->boot = peer->boot;
}

void sim_services_found(struct sim *sim, struct sim_node *peer, const struct sim_event *event)
{
    const struct sim_app *app = &sim->services->apps[event->link];
    bool is_cut = sim->cut[peer->index][app->home] || sim->cut[app->home][peer->index];
    struct event checked = {.kind = EVENT_CHECKED};

    if (!peer->node || peer->boot != event->boot)
        return;
    if (event->bytes.size > 0) { /* it has counted */
        memcpy(&checked, event->bytes.data, sizeof(checked));
        sim_step(sim, peer, &checked);
        return;
    }
    checked.checked.number = event->ticket;
    checked.checked.health = app->is_up && !is_cut ? HEALTH_PASSING : HEALTH_CRITICAL;
    sim_step(sim, peer, &checked);
}

/* --- what must hold */

/* How a peer sees an application; -1: it does not know it. */
static int services_seen(const struct sim_node *viewer, uint32_t index)
{
    const struct catalog *catalog = node_catalog(viewer->node);
    char id[8];
    struct slice name = app_id(index, id);

    for (uint32_t i = 0; i < catalog_count(catalog); i++)
        if (slice_equal(catalog_at(catalog, i)->id, name))
            return (int)catalog_health(catalog, catalog_at(catalog, i));
    return -1;
}

static void services_judge(struct sim *sim, const struct sim_node *viewer, uint32_t index)
{
    const struct sim_app *app = &sim->services->apps[index];
    int seen = services_seen(viewer, index);

    if (app->ticket || app->is_unsure || app->told_at == 0 || sim->now < app->told_at + KNOWN_US)
        return;
    if (!app->is_in && seen >= 0)
        sim_fail(sim, "A2: peer-%u knows app-%u, which was taken out", viewer->index, index);
    else if (app->is_in && seen < 0)
        sim_fail(sim, "A2: peer-%u does not know app-%u, which registered at peer-%u at %.3f s",
                 viewer->index, index, app->home, (double)app->told_at / 1e6);
    else if (app->is_in && sim->now > app->turned_at + FOUND_US &&
             sim->now > app->told_at + FOUND_US && (seen == HEALTH_PASSING) != app->is_up)
        sim_fail(sim, "A1: peer-%u takes app-%u for %s", viewer->index, index,
                 app->is_up ? "dead, and it answers" : "well, and it does not answer");
}

static bool services_is_there(const struct sim *sim, uint32_t index, instant since)
{
    return sim->services->up[index].since > 0 && sim->services->up[index].since + since < sim->now;
}

static void services_drained(struct sim *sim, uint32_t index)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct catalog *catalog = sim->nodes[i].node &&
                                                sim->services->up[i].boot == sim->nodes[i].boot &&
                                                services_is_there(sim, i, KNOWN_US)
                                            ? node_catalog(sim->nodes[i].node)
                                            : NULL;
        char id[8];
        struct slice name = app_id(index, id);

        for (uint32_t k = 0; catalog && k < catalog_count(catalog); k++)
            if (slice_equal(catalog_at(catalog, k)->id, name) &&
                !(catalog_at(catalog, k)->flags & SERVICE_DRAINING))
                sim_fail(sim, "A4: peer-%u sends to app-%u, which was drained", i, index);
    }
}

void sim_services_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                        const struct result *result)
{
    for (uint32_t i = 0; sim->services && i < APPS; i++) {
        struct sim_app *app = &sim->services->apps[i];

        if (app->ticket != asked || app->node != peer->index)
            continue;
        if (sim->is_verbose)
            fprintf(stderr, "%10.6f app-%u at peer-%u: %s: %s\n", (double)sim->now / 1e6, i,
                    peer->index,
                    app->is_drained ? "drain"
                    : app->is_in    ? "register"
                                    : "remove",
                    status_text(result->status));
        app->ticket = 0;
        app->told_at = sim->now;
        app->is_unsure = result->status != STATUS_OK && result->status != STATUS_BUSY;
        if (app->is_drained && result->status == STATUS_OK && sim->plan.is_calm)
            services_drained(sim, i);
    }
}

void sim_check_services(struct sim *sim)
{
    struct sim_services *services = sim->services;

    for (uint32_t i = 0; services && i < sim->node_count; i++) {
        const struct sim_node *peer = &sim->nodes[i];

        if (!peer->node || !node_is_ready(peer->node))
            services->up[i].since = 0;
        else if (services->up[i].since == 0 || services->up[i].boot != peer->boot)
            services->up[i].since = sim->now;
        services->up[i].boot = peer->boot;
    }
    for (uint32_t i = 0; services && sim->plan.is_calm && i < sim->node_count; i++)
        for (uint32_t k = 0; k < APPS; k++)
            if (services_is_there(
                    sim, i,
                    services_is_there(sim, services->apps[k].home, KNOWN_US) ? KNOWN_US : AWAY_US))
                services_judge(sim, &sim->nodes[i], k);
}

void sim_services_final(struct sim *sim)
{
    for (uint32_t i = 0; sim->services && i < sim->node_count; i++) {
        const struct sim_node *viewer = &sim->nodes[i];

        for (uint32_t k = 0; viewer->node && k < APPS; k++)
            services_judge(sim, viewer, k);
        if (catalog_digest(node_catalog(viewer->node)) !=
            catalog_digest(node_catalog(sim->nodes[0].node)))
            sim_fail(sim, "A3: peer-%u and peer-0 know of different services", i);
    }
}
